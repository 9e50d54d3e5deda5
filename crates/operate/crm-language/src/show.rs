//! Renders CIB elements in the crm language (`spec/crmsh.md` §6).
//!
//! [`object`] renders one element. Anything that cannot be expressed is printed as `xml <…`, so
//! that showing, editing and reloading never loses information.

mod constraint;
mod other;
mod render;

use std::collections::BTreeSet;

use xml::{Element, Node};

use crate::equivalence::{is_empty_set, is_equivalent, placeholder, with_placeholders};
use crate::grammar::{AgentResolver, DefaultsKind, Definition};
use crate::ids;
use crate::text;
use crate::words::quote;
pub use render::render;

/// Line continuation between the parts of an object.
pub const BREAK: &str = " \\\n\t";

/// Renders one object, preceded by its comments. Ids of child elements are shown only if they are
/// referenced.
pub fn object(
    element: &Element,
    referenced: &BTreeSet<&str>,
    agents: &dyn AgentResolver,
) -> String {
    let from_definition = |definition| match definition {
        Definition::Object { mut element, members } => {
            members.iter().for_each(|member| element.push(placeholder(member)));
            Some(element)
        }
        _ => None,
    };
    as_text(to_crm_syntax(&without_ids(element, referenced)), element, agents, from_definition)
        .unwrap_or_else(|| as_xml(element))
}

/// All ids that are referred to in a configuration.
pub fn referenced(configuration: &Element) -> BTreeSet<&str> {
    configuration.descendants().filter_map(|element| element.get("id-ref")).collect()
}

/// A copy of an object without unreferenced child ids and without empty sets.
fn without_ids(element: &Element, referenced: &BTreeSet<&str>) -> Element {
    let mut copy = element.clone();
    for child in copy.children_mut() {
        child.for_each_mut(&mut |part| {
            // The ids of a bundle's port and storage mappings are part of the crm syntax.
            let is_mapping = part.name().ends_with("-mapping");
            if ids::takes_id(part.name())
                && !is_mapping
                && !part.id().is_some_and(|id| referenced.contains(id))
            {
                part.unset("id");
            }
        });
    }
    let is_shown =
        |node: &Node| !matches!(node, Node::Element(e) if is_empty_set(e) && !e.has("id"));
    copy.for_each_mut(&mut |part| part.nodes_mut().retain(is_shown));
    copy
}

/// Returns `text`, preceded by the element's comments, only if parsing it gives an equivalent
/// element. Otherwise the caller falls back to XML. `from_definition` extracts the element to
/// compare from the parsed definition.
fn as_text(
    text: Option<String>,
    element: &Element,
    agents: &dyn AgentResolver,
    from_definition: impl Fn(Definition) -> Option<Element>,
) -> Option<String> {
    let comments = text::comments_in(element);
    let text =
        text.filter(|_| !has_control_chars(element)).map(|text| prepend_comments(&comments, &text));
    let reads_back = |text: &String| {
        let definitions = text::definitions(text, agents).ok();
        let one = definitions.filter(|all| all.len() == 1).and_then(|mut all| all.pop());
        one.and_then(&from_definition)
            .is_some_and(|parsed| is_equivalent(&with_placeholders(element), &parsed))
    };
    text.filter(reads_back)
}

/// Prepends comment lines to `text`.
fn prepend_comments(comments: &[String], text: &str) -> String {
    let mut lines = comments.join("\n");
    if !lines.is_empty() {
        lines.push('\n');
    }
    lines + text
}

/// Whether any value has control characters, which only XML can escape.
fn has_control_chars(element: &Element) -> bool {
    element.descendants().any(|e| e.attrs().any(|(_, value)| value.chars().any(char::is_control)))
}

fn to_crm_syntax(element: &Element) -> Option<String> {
    match element.name() {
        "primitive" | "template" => primitive(element),
        "group" => container(element, "group"),
        "clone" => container(element, "clone"),
        "master" => container(element, "ms"),
        "bundle" => other::bundle(element),
        "node" => node(element),
        "tag" => {
            let members: Vec<&str> = element.children().filter_map(Element::id).collect();
            Some(format!("tag {} {}", element.id()?, members.join(" ")))
        }
        "rsc_location" => constraint::location(element),
        "rsc_colocation" => constraint::colocation(element),
        "rsc_order" => constraint::order(element),
        "rsc_ticket" => constraint::ticket(element),
        "acl_role" => other::role(element),
        "acl_target" | "acl_group" => {
            let roles: Vec<&str> = element.children_named("role").filter_map(Element::id).collect();
            Some(format!("{} {}{BREAK}{}", element.name(), element.id()?, roles.join(" ")))
        }
        "alert" => other::alert(element),
        _ => None,
    }
}

/// Whether an element name is that of a resource.
pub fn is_resource(name: &str) -> bool {
    matches!(name, "primitive" | "group" | "clone" | "master" | "bundle")
}

/// Renders an element as `xml …`, preceded by its comments.
fn as_xml(element: &Element) -> String {
    let comments = text::comments_in(element);
    let mut element = element.clone();
    element.nodes_mut().retain(|node| !matches!(node, Node::Comment(_)));
    element.for_each_mut(&mut |element| {
        for node in element.nodes_mut() {
            if let Node::Comment(text) = node
                && text.contains('\n')
            {
                // A raw newline would end the definition.
                let words: Vec<&str> = text.split_whitespace().collect();
                *text = format!(" {} ", words.join(" ")).into();
            }
        }
    });
    let text = element.to_pretty();
    let lines: Vec<&str> = text.trim_end().lines().collect();
    prepend_comments(&comments, &format!("xml {}", lines.join(" \\\n")))
}

/// Renders a set of defaults: `property ID: \`, then one pair per line.
pub fn defaults(
    set: &Element,
    kind: DefaultsKind,
    referenced: &BTreeSet<&str>,
    agents: &dyn AgentResolver,
) -> String {
    let from_definition = |definition| match definition {
        Definition::Defaults { kind: parsed_kind, set } if parsed_kind == kind => Some(set),
        _ => None,
    };
    let mut whole = set.clone();
    if kind != DefaultsKind::Property {
        // In XML, only the enclosing section distinguishes resource and operation defaults.
        whole = Element::new(kind.section()).with_child(whole);
        text::prepend(&mut whole, &text::comments_in(set));
        whole.for_each_mut(&mut |element| {
            if element.name() == kind.set_name() {
                element.nodes_mut().retain(|node| !matches!(node, Node::Comment(_)));
            }
        });
    }
    as_text(options(&without_ids(set, referenced), kind.keyword()), set, agents, from_definition)
        .unwrap_or_else(|| as_xml(&whole))
}

fn options(set: &Element, keyword: &str) -> Option<String> {
    let mut text = format!("{keyword} {}:", set.id().unwrap_or(""));
    if let Some(score) = set.get("score") {
        text.push_str(&format!(" score={score}"));
    }
    for rule in set.children_named("rule") {
        text.push_str(BREAK);
        text.push_str(&constraint::rule(rule, set.id().unwrap_or(""))?);
    }
    for pair in set.children_named("nvpair") {
        text.push_str(BREAK);
        text.push_str(&nvpair(pair, set.id().unwrap_or("")));
    }
    Some(text)
}

/// Renders the whole fencing topology as one definition. The targets are omitted if all nodes have
/// the same devices.
fn levels(topology: &Element, node_names: &[&str]) -> String {
    let mut targets: Vec<(String, Vec<&str>)> = Vec::new();
    let mut levels: Vec<&Element> = topology.children_named("fencing-level").collect();
    levels.sort_by_key(|level| level.get("index").and_then(|i| i.parse::<u32>().ok()));
    for level in levels {
        let name = if let Some(node) = level.get("target") {
            format!("{node}:")
        } else if let Some(pattern) = level.get("target-pattern") {
            format!("pattern:{pattern}")
        } else {
            format!(
                "attr:{}={}",
                level.get("target-attribute").unwrap_or(""),
                level.get("target-value").unwrap_or("")
            )
        };
        let devices = level.get("devices").unwrap_or("");
        match targets.iter_mut().find(|(target, _)| *target == name) {
            Some((_, all)) => all.push(devices),
            None => targets.push((name, vec![devices])),
        }
    }
    let same = targets.windows(2).all(|two| two[0].1 == two[1].1);
    let all_nodes = node_names.len() == targets.len()
        && node_names.iter().all(|node| targets.iter().any(|(t, _)| *t == format!("{node}:")));
    if same
        && all_nodes
        && let Some((_, devices)) = targets.first()
    {
        return format!("fencing_topology {}", devices.join(" "));
    }
    let parts: Vec<String> =
        targets.iter().map(|(target, devices)| format!("{target} {}", devices.join(" "))).collect();
    format!("fencing_topology{BREAK}{}", parts.join(BREAK))
}

/// `name=value`, with `$id:` when the id is not the one that would be generated.
fn nvpair(pair: &Element, set_id: &str) -> String {
    if let Some(reference) = pair.get("id-ref") {
        return match pair.get("name") {
            Some(name) => format!("@{reference}:{name}"),
            None => format!("@{reference}"),
        };
    }
    let name = pair.get("name").unwrap_or("");
    let Some(value) = pair.get("value") else { return name.to_owned() };
    let value = quote(value);
    let generated = format!("{set_id}-{name}").replace('#', ".");
    match pair.id() {
        Some(id) if id != generated => format!("${id}:{name}={value}"),
        _ => format!("{name}={value}"),
    }
}

/// Renders a list such as `params a=1 b=2`, with `$id=` and rules if needed.
fn attr_list(set: &Element, keyword: &str, generated_id: &str) -> Option<String> {
    if let Some(reference) = set.get("id-ref") {
        return Some(format!("{keyword} $id-ref={reference}"));
    }
    let mut text = keyword.to_owned();
    let id = set.id().unwrap_or(generated_id);
    if id != generated_id {
        text.push_str(&format!(" $id={}", quote(id)));
    }
    if let Some(score) = set.get("score") {
        text.push_str(&format!(" {score}:"));
    }
    for rule in set.children_named("rule") {
        text.push(' ');
        text.push_str(&constraint::rule(rule, id)?);
    }
    for pair in set.children_named("nvpair") {
        text.push(' ');
        text.push_str(&nvpair(pair, id));
    }
    Some(text)
}

fn keyword_of(set: &str) -> Option<&'static str> {
    Some(match set {
        "instance_attributes" => "params",
        "meta_attributes" => "meta",
        "utilization" => "utilization",
        _ => return None,
    })
}

/// The id that would be generated for a set that follows `earlier` sets with the same element name:
/// `OWNER-NAME`, then `OWNER-NAME-0`, `OWNER-NAME-1` and so on.
fn set_id(owner: &str, name: &str, earlier: usize) -> String {
    match earlier {
        0 => format!("{owner}-{name}"),
        n => format!("{owner}-{name}-{}", n - 1),
    }
}

/// Renders an element's attribute lists in document order.
fn attr_lists(element: &Element, parts: &mut Vec<String>) -> Option<()> {
    for (at, child) in element.children().enumerate() {
        if keyword_of(child.name()).is_some() {
            parts.push(attr_list_at(element, at, child)?);
        }
    }
    Some(())
}

/// Renders the attribute set `set`, which is child number `at` of `element`.
fn attr_list_at(element: &Element, at: usize, set: &Element) -> Option<String> {
    let earlier = element.children().take(at).filter(|child| child.name() == set.name()).count();
    let generated = set_id(element.id().unwrap_or(""), set.name(), earlier);
    attr_list(set, keyword_of(set.name())?, &generated)
}

fn primitive(element: &Element) -> Option<String> {
    let id = element.id()?;
    let keyword = if element.name() == "template" { "rsc_template" } else { "primitive" };
    let agent = match element.get("template") {
        Some(template) => format!("@{template}"),
        None => {
            let (class, kind) = (element.get("class")?, element.get("type")?);
            match element.get("provider") {
                Some("heartbeat") if class == "ocf" => kind.to_owned(),
                Some(provider) => format!("{class}:{provider}:{kind}"),
                None => format!("{class}:{kind}"),
            }
        }
    };
    let mut head = format!("{keyword} {id} {agent}");
    push_description(element, &mut head);
    let mut parts = vec![head];
    for (at, operations) in element.children().enumerate() {
        if operations.name() != "operations" {
            parts.push(attr_list_at(element, at, operations)?);
        } else if let Some(reference) = operations.get("id-ref") {
            parts.push(format!("operations $id-ref={reference}"));
        } else if let Some(id) = operations.id() {
            parts.push(format!("operations $id={}", quote(id)));
        }
        for op in operations.children_named("op") {
            parts.push(operation(op, id)?);
        }
    }
    Some(parts.join(BREAK))
}

fn push_description(element: &Element, text: &mut String) {
    if let Some(description) = element.get("description") {
        text.push_str(&format!(" description={}", quote(description)));
    }
}

fn operation(op: &Element, resource: &str) -> Option<String> {
    let name = op.get("name")?;
    let mut text = format!("op {name}");
    let generated = format!("{resource}-{name}-{}", op.get("interval").unwrap_or("0"));
    let id = op.id().unwrap_or(&generated);
    if id != generated {
        text.push_str(&format!(" $id={}", quote(id)));
    }
    for (attr, value) in op.attrs() {
        if !matches!(attr, "name" | "id") {
            text.push_str(&format!(" {attr}={}", quote(value)));
        }
    }
    for (set, keyword) in [("instance_attributes", "op_params"), ("meta_attributes", "op_meta")] {
        for (earlier, list) in op.children_named(set).enumerate() {
            text.push_str(BREAK);
            text.push_str(&attr_list(list, keyword, &set_id(id, set, earlier))?);
        }
    }
    Some(text)
}

fn container(element: &Element, keyword: &str) -> Option<String> {
    let members: Vec<&str> = element
        .children()
        .filter(|child| is_resource(child.name()))
        .filter_map(Element::id)
        .collect();
    let mut head = format!("{keyword} {} {}", element.id()?, members.join(" "));
    push_description(element, &mut head);
    let mut parts = vec![head];
    attr_lists(element, &mut parts)?;
    Some(parts.join(BREAK))
}

/// Renders a node. The ids of its attribute sets are never shown: Pacemaker's tools generate
/// `nodes-ID` and crmsh `UNAME-instance_attributes` for the same set.
fn node(element: &Element) -> Option<String> {
    let (id, uname) = (element.id()?, element.get("uname")?);
    let mut head =
        if id == uname { format!("node {uname}") } else { format!("node {id}: {uname}") };
    if let Some(kind) = element.get("type") {
        head.push_str(&format!(":{kind}"));
    }
    push_description(element, &mut head);
    let mut parts = vec![head];
    for (name, keyword) in [("instance_attributes", "attributes"), ("utilization", "utilization")] {
        for set in element.children_named(name).filter(|set| !set.is_leaf()) {
            parts.push(attr_list(set, keyword, set.id().unwrap_or(""))?);
        }
    }
    Some(parts.join(BREAK))
}
