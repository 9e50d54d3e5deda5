//! Part of the upgrade from schema 2.10 to 3.0: expands references to attribute sets so that each
//! use can be rewritten separately, then restores those that still match their original.
//!
//! Source: `spec/cib.md` §12.2, §12.4.

use xml::{Element, Node};

use super::message::Log;

/// The id prefix of copied sets and their contents.
const COPY_PREFIX: &str = "_cibtr-2_";

fn is_set(element: &Element) -> bool {
    matches!(element.name(), "cluster_property_set" | "instance_attributes" | "meta_attributes")
}

/// Replaces every reference by a copy of the set it names; `None` if one is dangling or ambiguous.
pub(super) fn expand(cib: &Element) -> Option<Element> {
    fn walk(all: &Element, element: &mut Element) -> Option<()> {
        for child in element.children_mut() {
            match child.get("id-ref").filter(|_| is_set(child)) {
                Some(id) => {
                    let id = id.to_owned();
                    let name = child.name().to_owned();
                    let mut targets = all
                        .descendants()
                        .filter(|other| other.name() == name && other.id() == Some(id.as_str()));
                    let target = targets.next()?;
                    if targets.next().is_some() {
                        return None;
                    }
                    *child = copy(target, &id);
                }
                None => walk(all, child)?,
            }
        }
        Some(())
    }
    let mut expanded = cib.clone();
    let configuration = expanded.child_mut("configuration")?;
    walk(cib, configuration)?;
    Some(expanded)
}

fn copy(target: &Element, id: &str) -> Element {
    let mut copy = target.clone();
    for child in copy.children_mut() {
        child.for_each_mut(&mut |element| {
            if element.name() != "resource_ref"
                && let Some(own) = element.id().map(str::to_owned)
            {
                element.set("id", format!("_{COPY_PREFIX}{id}__{own}"));
            }
        });
    }
    copy.set("id", format!("{COPY_PREFIX}{id}"));
    copy
}

/// Turns copies that still equal their originals back into references.
pub(super) fn collapse(cib: &mut Element, log: &mut Log) {
    fn walk(all: &Element, element: &mut Element, log: &mut Log) {
        for child in element.children_mut() {
            let origin = child.id().and_then(|id| id.strip_prefix(COPY_PREFIX)).map(str::to_owned);
            match origin.filter(|_| is_set(child)) {
                Some(id) => {
                    let original = all.descendants().find(|other| {
                        other.name() == child.name() && other.id() == Some(id.as_str())
                    });
                    match original {
                        None => log.debug(format!(
                            "{}: original element pointed to with @id-ref ({id}) disappeared \
                             during upgrade",
                            child.name()
                        )),
                        Some(original) if same_content(original, child) => {
                            *child = Element::new(child.name()).with("id-ref", id);
                        }
                        Some(_) => {}
                    }
                }
                None => walk(all, child, log),
            }
        }
    }
    let all = cib.clone();
    walk(&all, cib, log);
}

/// Compares two elements, ignoring ids.
fn same_content(a: &Element, b: &Element) -> bool {
    let attrs = |element: &Element| -> Vec<(String, String)> {
        let others = element.attrs().filter(|(name, _)| *name != "id");
        others.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
    };
    let elements = |element: &Element| -> Vec<Element> {
        let elements = element.nodes().iter().filter_map(|node| match node {
            Node::Element(child) => Some(Element::clone(child)),
            Node::Text(_) | Node::Comment(_) => None,
        });
        elements.collect()
    };
    let (a_children, b_children) = (elements(a), elements(b));
    a.name() == b.name()
        && attrs(a) == attrs(b)
        && a_children.len() == b_children.len()
        && a_children.iter().zip(&b_children).all(|(a, b)| same_content(a, b))
}
