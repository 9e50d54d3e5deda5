//! Renders the whole configuration, or some of its objects, in the order of `configure show`.

use std::collections::BTreeMap;

use xml::{Element, Node};

use super::{as_xml, defaults, levels, object, prepend_comments, referenced};
use crate::equivalence::is_equivalent;
use crate::grammar::{AgentResolver, DefaultsKind};
use crate::session::{EditError, Session, outer_comments};
use crate::text;

/// Renders the given objects (default: all) as `show` does. Fails if the document has no
/// configuration section.
pub fn render(
    session: &Session,
    wanted: &[String],
    agents: &dyn AgentResolver,
) -> Result<String, EditError> {
    let configuration = session.configuration().ok_or(EditError::NoConfiguration)?;
    let referenced = referenced(configuration);
    let mut lines: Vec<String> = Vec::new();
    let is_wanted = |id: &str| wanted.is_empty() || wanted.iter().any(|w| w == id);
    let outer = comments_between(configuration);
    let with_comments = |element: &Element, text: String| {
        let comments = element.id().and_then(|id| outer.get(id));
        comments.map_or(text.clone(), |comments| prepend_comments(comments, &text))
    };
    let one = |element: &Element| {
        let names = [element.id(), element.get("uname").filter(|_| element.name() == "node")];
        let is_selected = names.into_iter().flatten().any(is_wanted);
        is_selected.then(|| with_comments(element, object(element, &referenced, agents)))
    };
    lines.extend(in_order(configuration).into_iter().filter_map(one));
    if let Some(topology) = configuration.child("fencing-topology").filter(|t| !t.is_leaf())
        && is_wanted("fencing_topology")
    {
        lines.push(fencing(session, topology, agents));
    }
    let constraints = configuration.child("constraints");
    let tickets = sorted(constraints.into_iter().flat_map(|all| all.children_named("rsc_ticket")));
    lines.extend(tickets.into_iter().filter_map(one));
    for kind in [DefaultsKind::Property, DefaultsKind::Resources, DefaultsKind::Operations] {
        let sets = configuration.child(kind.section()).into_iter().flat_map(Element::children);
        for set in sets.filter(|set| set.name() == kind.set_name() && !set.is_leaf()) {
            if set.id().is_some_and(is_wanted) || wanted.iter().any(|w| w == kind.keyword()) {
                lines.push(with_comments(set, defaults(set, kind, &referenced, agents)));
            }
        }
    }
    for section in ["acls", "alerts"] {
        let objects = configuration.child(section).into_iter().flat_map(Element::children);
        for element in objects.filter(|element| element.id().is_some_and(is_wanted)) {
            lines.push(with_comments(element, object(element, &referenced, agents)));
        }
    }
    let mut text = lines.join("\n");
    if !text.is_empty() {
        text.push('\n');
    }
    Ok(text)
}

/// Renders the fencing topology, as XML if the crm syntax would lose information.
fn fencing(session: &Session, topology: &Element, agents: &dyn AgentResolver) -> String {
    let text = levels(topology, &session.node_names());
    let text = prepend_comments(&text::comments_in(topology), &text);
    let reparsed = text::definitions(&text, agents).ok().and_then(|mut all| all.pop());
    match reparsed.map(|definition| session.topology_of(definition)) {
        Some(Some(reparsed)) if is_equivalent(topology, &reparsed) => text,
        _ => as_xml(topology),
    }
}

/// The comments that precede each object in its section, by object id.
fn comments_between(configuration: &Element) -> BTreeMap<String, Vec<String>> {
    let mut all = BTreeMap::new();
    for section in configuration.children() {
        for (at, node) in section.nodes().iter().enumerate() {
            let Node::Element(element) = node else { continue };
            let comments = outer_comments(section, at);
            if let Some(id) = element.id().filter(|_| !comments.is_empty()) {
                all.insert(id.to_owned(), comments);
            }
        }
    }
    // Comments in the topology are rendered with the topology, not with its levels.
    for level in configuration.child("fencing-topology").into_iter().flat_map(Element::children) {
        all.remove(level.id().unwrap_or(""));
    }
    all
}

/// Objects in the order of `show`: by kind, then by id, with nodes in document order. Excludes
/// ticket constraints, which are printed later.
fn in_order(configuration: &Element) -> Vec<&Element> {
    let mut objects: Vec<&Element> = Vec::new();
    if let Some(nodes) = configuration.child("nodes") {
        objects.extend(nodes.children_named("node"));
    }
    let resources: Vec<&Element> =
        configuration.child("resources").map(|all| all.descendants().collect()).unwrap_or_default();
    for kind in ["template", "primitive", "bundle", "group", "master", "clone"] {
        objects.extend(sorted(resources.iter().copied().filter(|e| e.name() == kind)));
    }
    if let Some(tags) = configuration.child("tags") {
        objects.extend(sorted(tags.children_named("tag")));
    }
    if let Some(constraints) = configuration.child("constraints") {
        objects.extend(sorted(constraints.children().filter(|e| e.name() != "rsc_ticket")));
    }
    objects
}

fn sorted<'a>(elements: impl Iterator<Item = &'a Element>) -> Vec<&'a Element> {
    let mut found: Vec<&Element> = elements.collect();
    found.sort_by_key(|element| element.id().unwrap_or(""));
    found
}
