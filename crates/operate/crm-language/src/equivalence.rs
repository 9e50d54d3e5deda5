//! Compares elements by meaning, so that showing and reloading an object leaves it unchanged.

use std::collections::BTreeSet;

use xml::{Element, Node};

use crate::ids;
use crate::show::is_resource;
use crate::text;

/// Element name of the placeholder that replaces a resource inside its container.
const MEMBER: &str = "member";

/// A copy of `element` with each nested resource replaced by a placeholder.
pub(crate) fn with_placeholders(element: &Element) -> Element {
    let mut own = element.clone();
    for child in own.nodes_mut() {
        if let Node::Element(member) = child
            && is_resource(member.name())
        {
            *child = Node::Element(placeholder(member.id().unwrap_or("")).into());
        }
    }
    own
}

pub(crate) fn placeholder(id: &str) -> Element {
    Element::new(MEMBER).with("id", id)
}

/// The resource id, if `element` is a placeholder.
pub(crate) fn placeholder_id(element: &Element) -> Option<&str> {
    element.id().filter(|_| element.name() == MEMBER)
}

/// Whether a parsed definition is equivalent to an existing element. Both must use
/// [placeholders](with_placeholders).
pub(crate) fn is_equivalent(old: &Element, typed: &Element) -> bool {
    let mut new = typed.clone();
    keep_ids(old, &mut new);
    ids::fill(&mut new, &mut BTreeSet::new());
    canonical(old) == canonical(&new)
}

/// Copies ids from the children of `old` to the matching children of `new` that have none. `show`
/// omits most child ids, and generating them again would change those that other tools chose.
pub(crate) fn keep_ids(old: &Element, new: &mut Element) {
    let mut left: Vec<&Element> = old.children().collect();
    let mut counterparts: Vec<Option<&Element>> = vec![None; new.children().count()];
    // Match equal children first, then children with the same key.
    for is_match in [is_equal, has_same_key] {
        for (counterpart, child) in counterparts.iter_mut().zip(new.children()) {
            if counterpart.is_none()
                && !child.has("id-ref")
                && let Some(at) = left.iter().position(|old| is_match(old, child))
            {
                *counterpart = Some(left.remove(at));
            }
        }
    }
    for (counterpart, child) in counterparts.into_iter().zip(new.children_mut()) {
        let Some(counterpart) = counterpart else { continue };
        if !child.has("id")
            && let Some(id) = counterpart.id()
        {
            child.set("id", id);
        }
        keep_ids(counterpart, child);
    }
}

fn may_match(old: &Element, new: &Element) -> bool {
    old.name() == new.name() && !old.has("id-ref") && (!new.has("id") || new.id() == old.id())
}

/// Whether two elements are equal, apart from ids that `new` omits.
fn is_equal(old: &Element, new: &Element) -> bool {
    let is_subset = |element: &Element, other: &Element| {
        element.attrs().filter(|(name, _)| *name != "id").all(|(n, v)| other.get(n) == Some(v))
    };
    may_match(old, new) && is_subset(old, new) && is_subset(new, old) && {
        let (mut old, mut new) = (old.children(), new.children());
        old.clone().count() == new.clone().count()
            && old.by_ref().zip(new.by_ref()).all(|(old, new)| is_equal(old, new))
    }
}

/// Whether two elements agree in the attributes that identify them, such as an nvpair's name.
fn has_same_key(old: &Element, new: &Element) -> bool {
    let by: &[&str] = match new.name() {
        "nvpair" => &["name"],
        "op" => &["name", "interval", "role"],
        // Fencing levels have no key, so they match only if equal.
        "fencing-level" => return false,
        _ => &[],
    };
    may_match(old, new) && by.iter().all(|name| old.get(name) == new.get(name))
}

/// Whether this is an empty attribute set, as left by `crm_resource --delete-parameter`.
pub(crate) fn is_empty_set(element: &Element) -> bool {
    matches!(element.name(), "instance_attributes" | "meta_attributes" | "utilization")
        && element.is_leaf()
        && element.attrs().all(|(name, _)| name == "id")
}

/// A canonical form that ignores attribute order, the order of children with different names,
/// comment layout and empty sets.
fn canonical(element: &Element) -> Element {
    let mut copy = Element::new(element.name());
    let mut attrs: Vec<(&str, &str)> = element.attrs().collect();
    attrs.sort_unstable();
    for (name, value) in attrs {
        copy.set(name, value);
    }
    let mut children: Vec<Element> =
        element.children().filter(|child| !is_empty_set(child)).map(canonical).collect();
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
