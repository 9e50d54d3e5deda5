//! Compares elements by meaning, so that showing and reloading an object leaves it unchanged.

use std::collections::BTreeSet;

use xml::{Element, Node};

use crate::ids;
use crate::show::is_resource;
use crate::text;

/// Element name of the placeholder that replaces a resource inside its container.
const MEMBER: &str = "member";

/// A copy of `element` with each nested resource replaced by a placeholder.
pub(crate) fn apart(element: &Element) -> Element {
    let mut own = element.clone();
    for child in own.nodes_mut() {
        if let Node::Element(member) = child
            && is_resource(member.name())
        {
            *child = Node::Element(mark(member.id().unwrap_or("")).into());
        }
    }
    own
}

/// Creates the placeholder for a resource.
pub(crate) fn mark(id: &str) -> Element {
    Element::new(MEMBER).with("id", id)
}

/// The resource id, if `element` is a placeholder.
pub(crate) fn marked(element: &Element) -> Option<&str> {
    element.id().filter(|_| element.name() == MEMBER)
}

/// Whether a parsed definition is equivalent to an existing element. Both must use
/// [placeholders](with_placeholders).
pub(crate) fn says_the_same(old: &Element, typed: &Element) -> bool {
    let mut new = typed.clone();
    keep_ids(old, &mut new);
    ids::fill(&mut new, &mut BTreeSet::new());
    normal(old) == normal(&new)
}

/// Gives each child of `new` that has no id the id of its counterpart in `old`. Child ids are
/// rarely shown and other tools generate different ones, so they cannot be regenerated.
pub(crate) fn keep_ids(old: &Element, new: &mut Element) {
    let mut left: Vec<&Element> = old.children().collect();
    let mut twins: Vec<Option<&Element>> = vec![None; new.children().count()];
    // Match equal children first, then children with the same key.
    for is_twin in [is_equal, is_about_the_same] {
        for (twin, child) in twins.iter_mut().zip(new.children()) {
            if twin.is_none()
                && !child.has("id-ref")
                && let Some(at) = left.iter().position(|old| is_twin(old, child))
            {
                *twin = Some(left.remove(at));
            }
        }
    }
    for (twin, child) in twins.into_iter().zip(new.children_mut()) {
        let Some(twin) = twin else { continue };
        if !child.has("id")
            && let Some(id) = twin.id()
        {
            child.set("id", id);
        }
        keep_ids(twin, child);
    }
}

fn may_be_twins(old: &Element, new: &Element) -> bool {
    old.name() == new.name() && !old.has("id-ref") && (!new.has("id") || new.id() == old.id())
}

fn is_equal(old: &Element, new: &Element) -> bool {
    let says = |element: &Element, other: &Element| {
        element.attrs().filter(|(name, _)| *name != "id").all(|(n, v)| other.get(n) == Some(v))
    };
    may_be_twins(old, new) && says(old, new) && says(new, old) && {
        let (mut old, mut new) = (old.children(), new.children());
        old.clone().count() == new.clone().count()
            && old.by_ref().zip(new.by_ref()).all(|(old, new)| is_equal(old, new))
    }
}

fn is_about_the_same(old: &Element, new: &Element) -> bool {
    let by: &[&str] = match new.name() {
        "nvpair" => &["name"],
        "op" => &["name", "interval", "role"],
        // Fencing levels have no key, so they match only if equal.
        "fencing-level" => return false,
        _ => &[],
    };
    may_be_twins(old, new) && by.iter().all(|name| old.get(name) == new.get(name))
}

/// Whether this is an empty attribute set, as left by `crm_resource --delete-parameter`.
pub(crate) fn is_hollow(element: &Element) -> bool {
    matches!(element.name(), "instance_attributes" | "meta_attributes" | "utilization")
        && element.is_leaf()
        && element.attrs().all(|(name, _)| name == "id")
}

/// A canonical form that ignores attribute order, the order of children with different names,
/// comment layout and empty sets.
fn normal(element: &Element) -> Element {
    let mut copy = Element::new(element.name());
    let mut attrs: Vec<(&str, &str)> = element.attrs().collect();
    attrs.sort_unstable();
    for (name, value) in attrs {
        copy.set(name, value);
    }
    let mut children: Vec<Element> =
        element.children().filter(|child| !is_hollow(child)).map(normal).collect();
    if element.name() == "fencing-topology" {
        children.sort_by(|a, b| a.id().cmp(&b.id()));
    }
    children.sort_by(|a, b| a.name().cmp(b.name()));
    for child in children {
        copy.push(child);
    }
    copy.push_text(element.text());
    let comments = text::comments_in(element).join("\n");
    if !comments.is_empty() {
        let words: Vec<&str> = comments.split_whitespace().collect();
        copy.nodes_mut().push(Node::Comment(words.join(" ").into()));
    }
    copy
}
