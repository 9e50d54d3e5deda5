//! Parses `location`, `colocation`, `order` and `rsc_ticket`.

use xml::Element;

use super::score::{TypedScore, parse_score, typed_score};
use super::set::{self, Member, Resources, resources};
use super::{Cursor, Definition, SyntaxError, object, rule};

pub(super) fn location(cursor: &mut Cursor<'_>) -> Result<Definition, SyntaxError> {
    cursor.require_args(2)?;
    let id = cursor.expect_new_id()?;
    let mut element = Element::new("rsc_location").with("id", id);
    let resource = cursor.expect("resource")?;
    if resource == "{" {
        set::in_braces(cursor)?.into_iter().for_each(|set| element.push(set));
    } else if let Some(pattern) = resource.strip_prefix('/').and_then(|rest| rest.strip_suffix('/'))
    {
        element.set("rsc-pattern", pattern);
    } else {
        element.set("rsc", resource);
    }
    while let Some((name, value)) = cursor.peek().and_then(|word| word.split_once('=')) {
        let name = name.trim_start_matches('$');
        if !matches!(name, "role" | "resource-discovery" | "description") {
            return Err(cursor.fail(format!("Unknown arguments: {name}={value}")));
        }
        element.set(name, value);
        cursor.take();
    }
    if cursor.eat("rule") {
        element.push(rule::rule(cursor)?);
        while cursor.eat("rule") {
            element.push(rule::rule(cursor)?);
        }
    } else {
        let expected = "expected <score>: <node> or <rule> [<rule> ...]";
        let Some(score) = cursor.peek().and_then(|word| word.strip_suffix(':')) else {
            return Err(cursor.fail(expected));
        };
        match typed_score(score, cursor)? {
            TypedScore::Score(score) => element.set("score", score),
            TypedScore::Attribute(name) => element.set("score-attribute", name),
        }
        cursor.take();
        match cursor.take() {
            Some(node) => element.set("node", node),
            None => return Err(cursor.fail(expected)),
        }
        if let Some(role) = cursor.eat_prefix(&["role=", "$role="]) {
            element.set("role", role);
        }
    }
    cursor.finish()?;
    object(element)
}

/// Stores a member in a constraint. The last three arguments are the names of the attributes for
/// its id, for a `:role` or `:action` suffix, and for a numeric suffix (a clone instance).
fn set_member(
    element: &mut Element,
    member: &Member,
    resource: &str,
    qualifier: &str,
    instance: &str,
) {
    element.set(resource, member.resource.as_str());
    match member.qualifier.as_deref() {
        Some(number) if number.bytes().all(|b| b.is_ascii_digit()) => element.set(instance, number),
        Some(word) => element.set(qualifier, word),
        None => {}
    }
}

fn check_role(cursor: &Cursor<'_>, member: &Member) -> Result<(), SyntaxError> {
    let Some(role) = member.qualifier.as_deref() else { return Ok(()) };
    if set::ROLES.contains(&role) || role.bytes().all(|b| b.is_ascii_digit()) {
        return Ok(());
    }
    Err(cursor.fail(format!("Invalid role '{role}' for '{}'", member.resource)))
}

pub(super) fn colocation(cursor: &mut Cursor<'_>) -> Result<Definition, SyntaxError> {
    cursor.require_args(2)?;
    let id = cursor.expect_new_id()?;
    let mut element = Element::new("rsc_colocation").with("id", id);
    let Some(score) = cursor.peek().and_then(|word| word.strip_suffix(':')) else {
        return Err(cursor.fail("Expected <score>:"));
    };
    match typed_score(score, cursor)? {
        TypedScore::Score(score) => element.set("score", score),
        TypedScore::Attribute(name) => element.set("score-attribute", name),
    }
    cursor.take();
    match resources(cursor, "role")? {
        Resources::Pair(dependent, primary) => {
            check_role(cursor, &dependent)?;
            check_role(cursor, &primary)?;
            set_member(&mut element, &dependent, "rsc", "rsc-role", "rsc-instance");
            set_member(&mut element, &primary, "with-rsc", "with-rsc-role", "with-rsc-instance");
        }
        Resources::Sets(sets) => sets.into_iter().for_each(|set| element.push(set)),
        Resources::One(_) => return Err(too_few(cursor, "role")),
    }
    if let Some(name) = cursor.eat_prefix(&["node-attribute="]) {
        element.set("node-attribute", name);
    }
    cursor.finish()?;
    object(element)
}

pub(super) fn order(cursor: &mut Cursor<'_>) -> Result<Definition, SyntaxError> {
    cursor.require_args(2)?;
    let id = cursor.expect_new_id()?;
    let mut element = Element::new("rsc_order").with("id", id);
    if let Some(kind) = cursor.peek().and_then(|word| word.strip_suffix(':')) {
        let known = ["Mandatory", "Optional", "Serialize"]
            .into_iter()
            .find(|known| kind.eq_ignore_ascii_case(known));
        cursor.take();
        match (known, parse_score(kind)) {
            (Some(kind), _) => element.set("kind", kind),
            (None, TypedScore::Score(score)) => {
                element.set("kind", if score == "0" { "Optional" } else { "Mandatory" });
            }
            (None, TypedScore::Attribute(_)) => {
                return Err(cursor.fail(format!("Invalid kind: {kind}")));
            }
        }
    }
    let found = resources(cursor, "action")?;
    if let Some(value) = cursor.eat_prefix(&["symmetrical="]) {
        // The schema also accepts these, so they stay as typed.
        let is_digit = matches!(value, "0" | "1");
        element.set(
            "symmetrical",
            if is_digit { value.into() } else { cursor.boolean(value)?.to_string() },
        );
    }
    match found {
        Resources::Pair(first, then) => {
            set_member(&mut element, &first, "first", "first-action", "first-instance");
            set_member(&mut element, &then, "then", "then-action", "then-instance");
        }
        Resources::Sets(sets) => sets.into_iter().for_each(|set| element.push(set)),
        Resources::One(_) => return Err(too_few(cursor, "action")),
    }
    cursor.finish()?;
    object(element)
}

fn too_few(cursor: &Cursor<'_>, qualifier: &str) -> SyntaxError {
    cursor.fail(format!("Expected <rsc>[:<{qualifier}>] <rsc>[:<{qualifier}>] | resource_sets"))
}

pub(super) fn ticket(cursor: &mut Cursor<'_>) -> Result<Definition, SyntaxError> {
    cursor.require_args(3)?;
    let id = cursor.expect_new_id()?;
    let mut element = Element::new("rsc_ticket").with("id", id);
    let Some(ticket) = cursor.peek().and_then(|word| word.strip_suffix(':')) else {
        return Err(cursor.fail("Expected <ticket>:"));
    };
    element.set("ticket", ticket);
    cursor.take();
    if cursor.peek().is_none_or(|word| word.contains('=')) {
        return Err(cursor.fail("Expected <rsc>[:<role>] | resource_sets"));
    }
    let found = resources(cursor, "role")?;
    if let Some(policy) = cursor.eat_prefix(&["loss-policy="]) {
        element.set("loss-policy", policy);
    }
    match found {
        Resources::One(only) => {
            check_role(cursor, &only)?;
            set_member(&mut element, &only, "rsc", "rsc-role", "rsc-instance");
        }
        Resources::Pair(a, b) => {
            set::build(vec![a, b], set::SetOptions::default(), "role")
                .into_iter()
                .for_each(|set| element.push(set));
        }
        Resources::Sets(sets) => sets.into_iter().for_each(|set| element.push(set)),
    }
    cursor.finish()?;
    object(element)
}
