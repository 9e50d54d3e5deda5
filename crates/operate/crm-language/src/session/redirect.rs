//! Updates constraints when a resource moves into or out of a container.

use std::collections::BTreeSet;

use xml::{Element, Node};

use super::index::REFERENCES;
use super::keyword_of;

/// Makes the constraints on `from` refer to `to`, except those whose id is in `defined`. Returns
/// one message per change.
pub(super) fn redirect(
    constraints: &mut Element,
    from: &str,
    to: &[String],
    defined: &BTreeSet<String>,
) -> Vec<String> {
    let mut notes = Vec::new();
    let mut redundant: BTreeSet<String> = BTreeSet::new();
    for constraint in constraints.children_mut() {
        let id = constraint.id().unwrap_or("").to_owned();
        if defined.contains(&id) || !replace_reference(constraint, from, to) {
            continue;
        }
        let keyword = keyword_of(constraint.name());
        if is_redundant(constraint) {
            // The container itself orders its members and keeps them together.
            notes.push(format!("hanging {keyword}:{id} deleted"));
            redundant.insert(id);
        } else {
            let has_sets = constraint.child("resource_set").is_some();
            let named = if has_sets { to } else { &to[..to.len().min(1)] };
            notes.push(format!("modified {keyword}:{id} from {from} to {}", named.join(" ")));
        }
    }
    constraints.retain_children(|one| !one.id().is_some_and(|id| redundant.contains(id)));
    notes
}

/// Replaces `from` in one constraint. Returns whether it occurred.
fn replace_reference(constraint: &mut Element, from: &str, to: &[String]) -> bool {
    let mut touched = false;
    // An attribute holds only one id. If `to` has the members of a deleted group, use the first:
    // the others were colocated with it and ordered after it.
    if let Some(first) = to.first() {
        for name in REFERENCES {
            if constraint.get(name) == Some(from) {
                constraint.set(name, first.as_str());
                touched = true;
            }
        }
    }
    // A resource may appear only once across the sets of a constraint.
    let mut seen: BTreeSet<String> = BTreeSet::new();
    let names = |set: &Element| set.children().any(|one| one.id() == Some(from));
    if constraint.children_named("resource_set").any(names) {
        touched = true;
        for set in constraint.children_mut().filter(|child| child.name() == "resource_set") {
            let old = std::mem::take(set.nodes_mut());
            for node in old {
                let id = match node {
                    Node::Element(one) => one.id().unwrap_or("").to_owned(),
                    other => {
                        set.nodes_mut().push(other);
                        continue;
                    }
                };
                let ids = if id == from { to.to_vec() } else { vec![id] };
                for id in ids {
                    if seen.insert(id.clone()) {
                        set.push(Element::new("resource_ref").with("id", id));
                    }
                }
            }
        }
        constraint.retain_children(|child| child.name() != "resource_set" || !child.is_leaf());
    }
    touched
}

/// Whether a constraint is between a resource and itself.
fn is_redundant(constraint: &Element) -> bool {
    if !matches!(constraint.name(), "rsc_order" | "rsc_colocation") {
        return false;
    }
    let named: Vec<&str> = REFERENCES.iter().filter_map(|name| constraint.get(name)).collect();
    let in_sets = constraint.children_named("resource_set").flat_map(Element::children);
    let all: BTreeSet<&str> = named.into_iter().chain(in_sets.filter_map(Element::id)).collect();
    all.len() < 2
}
