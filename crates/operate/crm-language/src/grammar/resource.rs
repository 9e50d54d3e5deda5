//! Parses `primitive`, `rsc_template`, `group`, `clone`, `ms` and `monitor`.

use cib::settings::{CLONE, GROUP, PRIMITIVE};
use xml::Element;

use super::attrs::{attr_list, description, nvpair, starts_implicit_list};
use super::{AgentResolver, Cursor, Definition, SyntaxError, object};

/// XML attributes of `<op>`. Any other pair after `op NAME` is a parameter of the operation.
pub const OP_ATTRIBUTES: &[&str] = &[
    "description",
    "enabled",
    "id",
    "interval",
    "interval-origin",
    "on-fail",
    "record-pending",
    "requires",
    "role",
    "start-delay",
    "timeout",
];

pub(super) fn primitive(
    cursor: &mut Cursor<'_>,
    resolver: &dyn AgentResolver,
) -> Result<Definition, SyntaxError> {
    cursor.require_args(2)?;
    let is_template = cursor.keyword().eq_ignore_ascii_case("rsc_template");
    let id = cursor.expect_new_id()?;
    let mut element =
        Element::new(if is_template { "template" } else { "primitive" }).with("id", id);
    let agent = cursor.expect("resource type")?;
    if let Some(template) = agent.strip_prefix('@').filter(|_| !is_template) {
        element.set("template", template);
    } else {
        let unknown = || cursor.fail(format!("Unknown resource type: {agent}"));
        let (class, provider, kind) = split_agent(agent, resolver).ok_or_else(unknown)?;
        element.set("class", class);
        if let Some(provider) = provider {
            element.set("provider", provider);
        }
        element.set("type", kind);
    }
    description(cursor, &mut element);
    // The `operations` element, and the index at which to insert it.
    let mut operations: Option<(usize, Element)> = None;
    if starts_implicit_list(cursor) {
        element.push(attr_list(cursor, "instance_attributes")?);
    }
    while let Some(word) = cursor.take() {
        match word.to_ascii_lowercase().as_str() {
            "params" => element.push(attr_list(cursor, "instance_attributes")?),
            "meta" => element.push(attr_list(cursor, "meta_attributes")?),
            "utilization" => element.push(attr_list(cursor, "utilization")?),
            "operations" => {
                let at = element.nodes().len();
                let (_, operations) =
                    operations.get_or_insert_with(|| (at, Element::new("operations")));
                if let Some(id) = cursor.eat_prefix(&["$id="]) {
                    operations.set("id", id);
                } else if let Some(id) = cursor.eat_prefix(&["$id-ref="]) {
                    operations.set("id-ref", id);
                }
            }
            "op" => {
                let op = op(cursor)?;
                let at = element.nodes().len();
                operations.get_or_insert_with(|| (at, Element::new("operations"))).1.push(op);
            }
            _ if word.starts_with("description=") => {
                element.set("description", &word["description=".len()..]);
            }
            _ => return Err(cursor.fail(format!("Unknown arguments: {word}"))),
        }
    }
    if let Some((at, operations)) = operations {
        element.nodes_mut().insert(at, xml::Node::Element(operations.into()));
    }
    object(element)
}

/// Parses `class:provider:type`, `class:type` or `type` into `(class, provider, type)`. Only OCF
/// has providers. An incomplete name that matches no installed agent defaults to `ocf:heartbeat`.
fn split_agent(
    agent: &str,
    resolver: &dyn AgentResolver,
) -> Option<(String, Option<String>, String)> {
    let parts: Vec<&str> = agent.split(':').collect();
    if parts.iter().any(|part| part.is_empty()) {
        return None;
    }
    match parts[..] {
        [class, provider, kind] => Some((class.into(), Some(provider.into()), kind.into())),
        [class, kind] if class != "ocf" => Some((class.into(), None, kind.into())),
        [_, kind] => Some(
            resolver
                .resolve_agent(agent)
                .unwrap_or_else(|| ("ocf".into(), Some("heartbeat".into()), kind.into())),
        ),
        [kind] => Some(
            resolver
                .resolve_agent(kind)
                .unwrap_or_else(|| ("ocf".into(), Some("heartbeat".into()), kind.into())),
        ),
        _ => None,
    }
}

fn op(cursor: &mut Cursor<'_>) -> Result<Element, SyntaxError> {
    let name = cursor.expect("an operation name after `op`")?;
    let mut op = Element::new("op").with("name", name);
    let mut params: Option<Element> = None;
    if let Some(id) = cursor.eat_prefix(&["$id="]) {
        op.set("id", id);
    }
    while let Some((name, value)) = cursor.peek().and_then(|word| word.split_once('=')) {
        if name.starts_with('$') {
            break;
        }
        // After a parameter, `id` is one, too.
        if OP_ATTRIBUTES.contains(&name) && (name != "id" || params.is_none()) {
            if params.is_some() {
                return Err(cursor.fail(format!(
                    "Attribute order error: {name} must appear before any instance attribute"
                )));
            }
            op.set(name, value);
            cursor.take();
        } else if let Some(pair) = nvpair(cursor)? {
            params.get_or_insert_with(|| Element::new("instance_attributes")).push(pair);
        }
    }
    if let Some(params) = params {
        op.push(params);
    }
    loop {
        if cursor.eat("op_params") {
            op.push(attr_list(cursor, "instance_attributes")?);
        } else if cursor.eat("op_meta") {
            op.push(attr_list(cursor, "meta_attributes")?);
        } else {
            break;
        }
    }
    if !op.has("interval") {
        op.set("interval", "0");
    }
    Ok(op)
}

pub(super) fn group(cursor: &mut Cursor<'_>) -> Result<Definition, SyntaxError> {
    cursor.require_args(2)?;
    let id = cursor.expect_new_id()?;
    let mut element = Element::new("group").with("id", id);
    let mut members: Vec<String> = Vec::new();
    while let Some(word) =
        cursor.peek().filter(|word| !word.contains('=') && !is_list_keyword(word))
    {
        if members.iter().any(|member| member == word) {
            return Err(cursor.fail(format!("child {word} listed more than once in group {id}")));
        }
        members.push(word.to_owned());
        cursor.take();
    }
    container_lists(cursor, &mut element)?;
    Ok(Definition::Object { element, members })
}

pub(super) fn clone(cursor: &mut Cursor<'_>, tag: &str) -> Result<Definition, SyntaxError> {
    cursor.require_args(2)?;
    let id = cursor.expect_new_id()?;
    let mut element = Element::new(tag).with("id", id);
    let member = cursor.expect_id()?.to_owned();
    container_lists(cursor, &mut element)?;
    Ok(Definition::Object { element, members: vec![member] })
}

fn is_list_keyword(word: &str) -> bool {
    ["params", "meta"].iter().any(|keyword| word.eq_ignore_ascii_case(keyword))
}

/// Parses the attribute lists of a group or clone. Known meta-attributes that are given without
/// `meta` are still stored as meta-attributes. crmsh stores them as parameters, where the cluster
/// ignores them.
fn container_lists(cursor: &mut Cursor<'_>, element: &mut Element) -> Result<(), SyntaxError> {
    description(cursor, element);
    if starts_implicit_list(cursor) {
        let mut params = attr_list(cursor, "instance_attributes")?;
        let is_meta = |pair: &Element| {
            let mut known = [CLONE, GROUP, PRIMITIVE].into_iter().flatten();
            known.any(|setting| pair.get("name") == Some(setting.name))
        };
        let mut meta = Element::new("meta_attributes");
        params.children().filter(|pair| is_meta(pair)).for_each(|pair| meta.push(pair.clone()));
        params.retain_children(|pair| !is_meta(pair));
        let is_needed = |set: &Element| !set.is_leaf() || set.has("id-ref");
        [params, meta].into_iter().filter(is_needed).for_each(|set| element.push(set));
    }
    loop {
        if cursor.eat("params") {
            element.push(attr_list(cursor, "instance_attributes")?);
        } else if cursor.eat("meta") {
            element.push(attr_list(cursor, "meta_attributes")?);
        } else if cursor.peek().is_some_and(|word| word.starts_with("description=")) {
            description(cursor, element);
        } else {
            return cursor.finish();
        }
    }
}

pub(super) fn monitor(cursor: &mut Cursor<'_>) -> Result<Definition, SyntaxError> {
    cursor.require_args(2)?;
    let target = cursor.expect_id()?;
    let (resource, role) = match target.split_once(':') {
        Some((resource, role)) => (resource, Some(role)),
        None => (target, None),
    };
    let times = cursor.expect("interval[:timeout]")?;
    let mut op = Element::new("op").with("name", "monitor");
    let (interval, timeout) = match times.split_once(':') {
        Some((interval, timeout)) => (interval, Some(timeout)),
        None => (times, None),
    };
    op.set("interval", interval);
    if let Some(timeout) = timeout {
        op.set("timeout", timeout);
    }
    if let Some(role) = role {
        op.set("role", role);
    }
    cursor.finish()?;
    Ok(Definition::Monitor { resource: resource.to_owned(), op })
}
