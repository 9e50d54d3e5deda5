//! Parses nodes, defaults, tags, fencing topologies, ACLs and raw XML.

use xml::Element;

use super::attrs::{attr_list, description, pairs, starts_implicit_list};
use super::{Cursor, DefaultsKind, Definition, FencingLevel, SyntaxError, object, rule};

pub(super) fn node(cursor: &mut Cursor<'_>) -> Result<Definition, SyntaxError> {
    cursor.require_args(1)?;
    let mut element = Element::new("node");
    if let Some(id) = cursor.eat_prefix(&["$id="]) {
        element.set("id", id.trim_end_matches(':'));
    } else if let Some(id) = cursor.peek().and_then(|word| word.strip_suffix(':')) {
        element.set("id", id);
        cursor.take();
    }
    let word = cursor.expect("uname[:type]")?;
    let (uname, kind) = match word.rsplit_once(':') {
        Some((uname, kind @ ("member" | "normal" | "remote" | "ping"))) => (uname, Some(kind)),
        Some(_) => return Err(cursor.fail("Expected uname[:type]")),
        None => (word, None),
    };
    if !element.has("id") {
        element.set("id", uname);
    }
    element.set("uname", uname);
    if let Some(kind) = kind {
        element.set("type", kind);
    }
    description(cursor, &mut element);
    if starts_implicit_list(cursor) {
        element.push(attr_list(cursor, "instance_attributes")?);
    }
    while let Some(word) = cursor.peek() {
        let tag = match word.to_ascii_lowercase().as_str() {
            "attributes" => "instance_attributes",
            "utilization" => "utilization",
            _ => break,
        };
        cursor.take();
        element.push(attr_list(cursor, tag)?);
    }
    cursor.finish()?;
    object(element)
}

pub(super) fn defaults(
    cursor: &mut Cursor<'_>,
    kind: DefaultsKind,
) -> Result<Definition, SyntaxError> {
    cursor.require_args(1)?;
    let mut set = Element::new(kind.set_name());
    if let Some(id) = cursor.eat_prefix(&["$id="]) {
        set.set("id", id.trim_end_matches(':'));
    } else if let Some(id) = cursor.peek().and_then(|word| word.strip_suffix(':')) {
        set.set("id", id);
        cursor.take();
    } else if let Some(word) = cursor.peek().filter(|word| !word.contains('=')) {
        // Some guides omit the colon after the set's id.
        let is_name = !word.eq_ignore_ascii_case("rule") && !word.starts_with(['$', '@']);
        let is_option = is_name && kind.options().any(|setting| setting.name == word);
        if is_option {
            return Err(cursor.fail(format!("Expected a value: {word}=…")));
        }
        if is_name && cursor.peek_at(1).is_none() {
            return Err(cursor.fail("Expected at least one name-value pair"));
        }
        if is_name {
            set.set("id", word);
            cursor.take();
        } else {
            set.set("id", kind.default_id());
        }
    } else {
        set.set("id", kind.default_id());
    }
    if let Some(score) = cursor.eat_prefix(&["score="]).filter(|_| kind != DefaultsKind::Property) {
        set.set("score", score);
    }
    while cursor.eat("rule") {
        set.push(rule::rule(cursor)?);
    }
    pairs(cursor, &mut set)?;
    cursor.finish()?;
    if set.is_leaf() {
        return Err(cursor.fail("Expected at least one name-value pair"));
    }
    Ok(Definition::Defaults { kind, set })
}

pub(super) fn tag(cursor: &mut Cursor<'_>) -> Result<Definition, SyntaxError> {
    cursor.require_args(2)?;
    let id = cursor.expect_new_id()?.trim_end_matches(':');
    let mut element = Element::new("tag").with("id", id);
    while let Some(word) = cursor.take() {
        element.push(Element::new("obj_ref").with("id", word));
    }
    object(element)
}

pub(super) fn fencing(cursor: &mut Cursor<'_>) -> Result<Definition, SyntaxError> {
    cursor.require_args(1)?;
    let mut levels: Vec<FencingLevel> = Vec::new();
    let mut target: Vec<(String, String)> = Vec::new();
    let mut index = 0;
    while let Some(word) = cursor.take() {
        let new_target = if let Some(attribute) = word.strip_prefix("attr:") {
            let Some((name, value)) = attribute.split_once('=') else {
                return Err(cursor.fail("Expected attr:NAME=VALUE"));
            };
            vec![("target-attribute".into(), name.into()), ("target-value".into(), value.into())]
        } else if let Some(pattern) = word.strip_prefix("pattern:") {
            vec![("target-pattern".into(), pattern.into())]
        } else if let Some(node) = word.strip_suffix(':') {
            vec![("target".into(), node.into())]
        } else {
            index += 1;
            levels.push(FencingLevel { target: target.clone(), index, devices: word.into() });
            continue;
        };
        target = new_target;
        index = 0;
    }
    if levels.is_empty() {
        return Err(cursor.fail("Expected at least one fencing device"));
    }
    Ok(Definition::Fencing { levels, comments: Vec::new() })
}

pub(super) fn acl_subject(cursor: &mut Cursor<'_>) -> Result<Definition, SyntaxError> {
    cursor.require_args(2)?;
    let id = cursor.expect_new_id()?;
    let mut element = Element::new(cursor.keyword().to_ascii_lowercase()).with("id", id);
    while let Some(role) = cursor.take() {
        element.push(Element::new("role").with("id", role));
    }
    object(element)
}

pub(super) fn acl_role(cursor: &mut Cursor<'_>) -> Result<Definition, SyntaxError> {
    cursor.require_args(2)?;
    let id = cursor.expect_new_id()?;
    let mut element = Element::new("acl_role").with("id", id);
    description(cursor, &mut element);
    while let Some(right) = cursor.take() {
        let right = right.to_ascii_lowercase();
        if !matches!(right.as_str(), "read" | "write" | "deny") {
            return Err(cursor.fail(format!("Expected read, write or deny, found `{right}`")));
        }
        let mut any = false;
        // `attribute:…` may precede or follow the element type that it applies to.
        let mut attribute: Option<String> = None;
        while let Some(word) = cursor.peek().filter(|w| !matches!(*w, "read" | "write" | "deny")) {
            let named = word.strip_prefix("attribute:").or_else(|| word.strip_prefix("attr:"));
            if let Some(name) = named.map(str::to_owned) {
                let of_type = element
                    .children_mut()
                    .last()
                    .filter(|last| any && last.has("object-type") && !last.has("attribute"));
                match of_type {
                    Some(permission) => permission.set("attribute", name),
                    None if attribute.is_none() => attribute = Some(name),
                    None => break,
                }
                cursor.take();
                continue;
            }
            let mut permission = Element::new("acl_permission").with("kind", right.as_str());
            acl_spec(word, &mut permission).map_err(|message| cursor.fail(message))?;
            if permission.has("object-type")
                && let Some(name) = attribute.take()
            {
                permission.set("attribute", name);
            }
            cursor.take();
            element.push(permission);
            any = true;
        }
        if attribute.is_some() {
            return Err(cursor.fail("attribute is only valid in combination with tag: or type:"));
        }
        if !any {
            return Err(cursor.fail(format!(
                "Expected a target such as xpath:PATH, ref:ID or tag:TYPE after `{right}`"
            )));
        }
    }
    object(element)
}

/// Sets what a permission applies to. `word` is `xpath:…`, `ref:…`, `tag:…` or a shortcut such as
/// `meta:RSC` (`spec/crmsh.md` §4.2).
fn acl_spec(word: &str, permission: &mut Element) -> Result<(), String> {
    let (head, rest) = word.split_once(':').map_or((word, None), |(head, rest)| (head, Some(rest)));
    let owner_and_name =
        rest.map(|rest| rest.split_once(':').map_or((rest, None), |(o, n)| (o, Some(n))));
    let named = |set: &str, (owner, name): (&str, Option<&str>)| {
        let pair = name.map_or(String::new(), |name| format!("/nvpair[@name='{name}']"));
        format!("//primitive[@id='{owner}']/{set}{pair}")
    };
    let xpath = match (head, rest, owner_and_name) {
        ("xpath", Some(path), _) => path.to_owned(),
        ("ref" | "reference", Some(id), _) => {
            permission.set("reference", id);
            return Ok(());
        }
        ("tag" | "type", Some(tag), _) => {
            let (tag, attribute) = tag.split_once(':').unwrap_or((tag, ""));
            permission.set("object-type", tag);
            if !attribute.is_empty() {
                permission.set("attribute", attribute);
            }
            return Ok(());
        }
        ("meta", _, Some(at)) => named("meta_attributes", at),
        ("params", _, Some(at)) => named("instance_attributes", at),
        ("utilization", _, Some(at)) => named("utilization", at),
        ("location", Some(rsc), _) => {
            format!("//rsc_location[@id='cli-prefer-{rsc}' and @rsc='{rsc}']")
        }
        ("property", name, _) => {
            let pair = name.map_or(String::new(), |name| format!("/nvpair[@name='{name}']"));
            format!("//crm_config/cluster_property_set{pair}")
        }
        ("nodeattr", name, _) => {
            let pair = name.map_or(String::new(), |name| format!("/nvpair[@name='{name}']"));
            format!("//nodes/node/instance_attributes{pair}")
        }
        ("nodeutil", None, _) => "//nodes/node/utilization".to_owned(),
        // crmsh looks for `uname` in `utilization`, where it matches nothing.
        ("nodeutil", Some(name), _) => format!("//nodes/node[@uname='{name}']/utilization"),
        ("node", None, _) => "//nodes/node".to_owned(),
        ("node", Some(name), _) => format!("//nodes/node[@uname='{name}']"),
        ("status", None, _) => "/cib/status".to_owned(),
        ("cib", None, _) => "/cib".to_owned(),
        _ => {
            return Err(format!(
                "Expected xpath:, ref:, tag: or a shortcut such as meta:RSC, found `{word}`"
            ));
        }
    };
    permission.set("xpath", xpath);
    Ok(())
}

/// Parses `xml <element …>`. The words are joined again with spaces. Any quotes that were removed
/// when the line was split only enclosed the XML, and are not restored.
pub(super) fn raw_xml(cursor: &mut Cursor<'_>) -> Result<Definition, SyntaxError> {
    cursor.require_args(1)?;
    let mut text = String::new();
    while let Some(word) = cursor.take() {
        if !text.is_empty() {
            text.push(' ');
        }
        text.push_str(word);
    }
    let element = xml::parse(&text).map_err(|error| cursor.fail(error.to_string()))?;
    let unknown =
        |element: &Element| cursor.fail(format!("Element {} not recognized", element.name()));
    // Resource and operation defaults use the same element; only the enclosing section differs.
    let kinds = [DefaultsKind::Resources, DefaultsKind::Operations];
    if let Some(kind) = kinds.into_iter().find(|kind| kind.section() == element.name()) {
        let mut sets = element.children();
        return match (sets.next(), sets.next()) {
            (Some(set), None) if set.name() == kind.set_name() && set.id().is_some() => {
                Ok(Definition::Defaults { kind, set: set.clone() })
            }
            _ => Err(unknown(&element)),
        };
    }
    match element.name() {
        "meta_attributes" if element.id().is_some() => {
            let kind = match element.id() {
                Some(id) if id == DefaultsKind::Operations.default_id() => DefaultsKind::Operations,
                _ => DefaultsKind::Resources,
            };
            Ok(Definition::Defaults { kind, set: element })
        }
        "cluster_property_set" if element.id().is_some() => {
            Ok(Definition::Defaults { kind: DefaultsKind::Property, set: element })
        }
        "fencing-topology" => object(element),
        name if crate::session::section_of(name).is_some() && element.id().is_some() => {
            object(element)
        }
        _ => Err(unknown(&element)),
    }
}
