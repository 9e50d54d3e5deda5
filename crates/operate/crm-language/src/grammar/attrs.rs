//! Parses attribute lists such as `params`, `meta`, `utilization` and `attributes`.

use xml::Element;

use super::rule;
use super::score::{TypedScore, parse_score};
use super::{Cursor, SyntaxError};

/// Words that end an attribute list unless they are followed by `=`.
const KEYWORDS: &[&str] = &[
    "and",
    "attributes",
    "docker",
    "meta",
    "network",
    "op",
    "op_meta",
    "op_params",
    "operations",
    "or",
    "params",
    "podman",
    "primitive",
    "rkt",
    "rule",
    "select",
    "storage",
    "to",
    "utilization",
];

/// Parses a possibly empty list into an element named `tag`: an optional `$id=` or `$id-ref=`, an
/// optional score, rules, pairs, and names without a value. Stops at any other word.
pub fn attr_list(cursor: &mut Cursor<'_>, tag: &str) -> Result<Element, SyntaxError> {
    let mut set = Element::new(tag);
    if let Some(id) = cursor.eat_prefix(&["$id-ref="]) {
        set.set("id-ref", id);
        return Ok(set);
    }
    if let Some(id) = cursor.eat_prefix(&["$id="]) {
        set.set("id", id);
    }
    if let Some(word) = cursor.peek()
        && let Some(score) = word.strip_suffix(':')
        && let TypedScore::Score(score) = parse_score(score)
    {
        cursor.take();
        set.set("score", score);
    }
    while cursor.eat("rule") {
        set.push(rule::rule(cursor)?);
    }
    pairs(cursor, &mut set)?;
    Ok(set)
}

/// Adds pairs, and names without a value, to `set`. Stops at any other word.
pub fn pairs(cursor: &mut Cursor<'_>, set: &mut Element) -> Result<(), SyntaxError> {
    loop {
        if let Some(pair) = nvpair(cursor)? {
            set.push(pair);
        } else if let Some(name) = cursor.peek().filter(|word| is_bare_name(word)) {
            set.push(Element::new("nvpair").with("name", name));
            cursor.take();
        } else {
            return Ok(());
        }
    }
}

fn is_bare_name(word: &str) -> bool {
    word.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_')
        && word.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '_' | '-' | '.'))
        && !KEYWORDS.iter().any(|keyword| word.eq_ignore_ascii_case(keyword))
}

/// Consumes the next word if it is `name=value`, `$id:name=value` or `@id[:name]`. In
/// `$name=value`, the name is also the id.
pub fn nvpair(cursor: &mut Cursor<'_>) -> Result<Option<Element>, SyntaxError> {
    let Some(word) = cursor.peek() else { return Ok(None) };
    if let Some(reference) = word.strip_prefix('@').filter(|rest| !rest.is_empty()) {
        cursor.take();
        let (id, name) = match reference.split_once(':') {
            Some((id, name)) => (id, Some(name)),
            None => (reference, None),
        };
        let mut pair = Element::new("nvpair").with("id-ref", id);
        if let Some(name) = name {
            pair.set("name", name);
        }
        return Ok(Some(pair));
    }
    let Some((name, value)) = word.split_once('=') else { return Ok(None) };
    let (id, name) = match name.strip_prefix('$') {
        None | Some("id" | "id-ref" | "role") => (None, name),
        Some(rest) => {
            rest.split_once(':').map_or((Some(rest), rest), |(id, name)| (Some(id), name))
        }
    };
    if name.is_empty() {
        return Err(cursor.fail("Expected at least one name-value pair"));
    }
    if name.starts_with('$') {
        return Ok(None);
    }
    cursor.take();
    let mut pair = Element::new("nvpair").with("name", name).with("value", value);
    if let Some(id) = id {
        pair.set("id", id);
    }
    Ok(Some(pair))
}

/// Whether the next word starts an attribute list whose keyword was omitted.
pub fn starts_implicit_list(cursor: &Cursor<'_>) -> bool {
    cursor.peek().is_some_and(|word| {
        word.starts_with("$id") || (word.contains('=') && !word.starts_with("description="))
    })
}

/// Consumes an optional `description=…` and stores it in the element.
pub fn description(cursor: &mut Cursor<'_>, element: &mut Element) {
    if let Some(text) = cursor.eat_prefix(&["description="]) {
        element.set("description", text);
    }
}
