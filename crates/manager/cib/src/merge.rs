//! Three-way merge of concurrent configuration changes.
//!
//! The inputs are the document as it was read (`read`), the edited copy (`wanted`) and the current
//! document (`now`). The result is the current document with the edits applied, or a list of
//! [`Conflict`]s. Conflicts are never resolved automatically. The two *sides* are `wanted` ("ours")
//! and `now` ("theirs").
//!
//! Elements are matched by id regardless of location, so a resource that one side moves into a
//! group keeps a parameter that the other side sets. Elements without an id are matched by name and
//! parent, and options (nvpairs) by name within their set. Only `configuration` and the schema name
//! are merged; the status and version counters are taken from `now`.

mod conflict;
mod index;
mod order;
mod references;

use std::collections::{BTreeMap, BTreeSet};

use xml::{Element, Node};

use crate::version::CibVersion;
use crate::{diff, schema};
use conflict::describe;
pub use conflict::{Conflict, Deletion};
use index::{Entry, Index, Key};

/// Merges what changed from `read` to `wanted` into `now`.
///
/// # Errors
/// All conflicts. These include dangling references and schema violations that neither side has
/// alone, such as a new constraint on a resource that the other side deleted.
pub fn merge(read: &Element, wanted: &Element, now: &Element) -> Result<Element, Vec<Conflict>> {
    let configuration = |cib: &Element| cib.child("configuration").cloned().unwrap_or_default();
    let (r, w, n) = (configuration(read), configuration(wanted), configuration(now));
    let mut result = now.clone();
    if wanted.get("validate-with") != read.get("validate-with")
        && let Some(schema) = wanted.get("validate-with")
    {
        result.set("validate-with", schema);
    }
    if diff::same(&r, &w) {
        return Ok(result);
    }
    if diff::same(&r, &n) {
        *result.child_or_new("configuration") = w;
        return Ok(result);
    }
    let merged = Merge::new(&r, &w, &n).run()?;
    *result.child_or_new("configuration") = merged;
    let mut conflicts = references::dangling(&result, wanted, now, read);
    if conflicts.is_empty()
        && let Err(problems) = schema::validate(&result)
        && schema::validate(now).is_ok()
        && schema::validate(wanted).is_ok()
    {
        conflicts = problems.into_iter().map(Conflict::Invalid).collect();
    }
    if conflicts.is_empty() { Ok(result) } else { Err(conflicts) }
}

/// The patch from `now` to the result of [`merge`], or `None` if they are equal. It applies only to
/// the version of `now`, so the CIB manager rejects it if another change came first.
///
/// The CIB manager sets the counters; the patch only needs a higher target version.
pub fn patch(now: &Element, merged: &Element) -> Option<Element> {
    let mut patch = diff::diff_significant(now, merged)?;
    let next = CibVersion::of(now).num_updates.saturating_add(1);
    if let Some(target) = patch.at_mut(&["version", "target"]) {
        target.set("num_updates", next.to_string());
    }
    Some(patch)
}

/// Whether an element only holds others: it has no id, or is a set of nvpairs. Creating it on both
/// sides, or deleting it on one and adding to it on the other, is not a conflict.
fn is_container(element: &Element) -> bool {
    element.id().is_none()
        || matches!(
            element.name(),
            "cluster_property_set" | "instance_attributes" | "meta_attributes" | "utilization"
        ) && !element.has("id-ref")
}

/// Whether the position of `child` is significant in an element named `parent`.
fn order_matters(parent: &str, child: &Node) -> bool {
    let Node::Element(child) = child else { return false };
    match parent {
        "group" => child.name() == "primitive",
        "resource_set" => child.name() == "resource_ref",
        "rsc_order" | "rsc_colocation" | "rsc_ticket" => child.name() == "resource_set",
        _ => false,
    }
}

/// Compares two elements, ignoring children, attribute order and the id of an option.
fn same_tag(a: &Element, b: &Element) -> bool {
    let attrs = |element: &Element| -> BTreeMap<String, String> {
        let counts = |name: &str| name != "id" || element.name() != "nvpair";
        let attrs = element.attrs().filter(|(name, _)| counts(name));
        attrs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
    };
    a.name() == b.name() && attrs(a) == attrs(b)
}

fn same_tree(a: &Element, b: &Element) -> bool {
    same_tag(a, b)
        && a.children().count() == b.children().count()
        && a.children().zip(b.children()).all(|(a, b)| same_tree(a, b))
}

fn same_node(a: &Node, b: &Node) -> bool {
    match (a, b) {
        (Node::Element(a), Node::Element(b)) => same_tag(a, b),
        (a, b) => a == b,
    }
}

/// A merged node without its children, and where it belongs.
struct Merged {
    node: Node,
    parent: Key,
}

struct Merge<'a> {
    read: Index<'a>,
    wanted: Index<'a>,
    now: Index<'a>,
    /// The XML nodes that the result will contain.
    surviving: BTreeMap<Key, Merged>,
    conflicts: BTreeMap<Key, Conflict>,
}

impl<'a> Merge<'a> {
    fn new(read: &'a Element, wanted: &'a Element, now: &'a Element) -> Merge<'a> {
        Merge {
            read: Index::new(read),
            wanted: Index::new(wanted),
            now: Index::new(now),
            surviving: BTreeMap::new(),
            conflicts: BTreeMap::new(),
        }
    }

    fn run(mut self) -> Result<Element, Vec<Conflict>> {
        let keys: BTreeSet<Key> =
            self.wanted.entries.keys().chain(self.now.entries.keys()).cloned().collect();
        for key in &keys {
            self.merge_node(key);
        }
        for key in &keys {
            self.ensure_parent(key);
        }
        let mut root = Element::new("configuration");
        let mut placed = 0;
        self.build("", &mut root, &mut placed);
        if self.conflicts.is_empty() && placed != self.surviving.len() {
            self.report_cycle();
        }
        if self.conflicts.is_empty() { Ok(root) } else { Err(self.outermost()) }
    }

    /// Merges one node, except for its position among its siblings.
    fn merge_node(&mut self, key: &Key) {
        let sides = (self.read.get(key), self.wanted.get(key), self.now.get(key));
        let (node, parent) = match sides {
            (_, None, None) => return,
            (None, Some(only), None) | (None, None, Some(only)) => {
                (only.node.clone(), only.parent.clone())
            }
            (Some(read), None, Some(kept)) => {
                if !same_node(read.node, kept.node) || read.parent != kept.parent {
                    self.report_deletion(key, Deletion::Ours);
                }
                return;
            }
            (Some(read), Some(kept), None) => {
                if !same_node(read.node, kept.node) || read.parent != kept.parent {
                    self.report_deletion(key, Deletion::Theirs);
                }
                return;
            }
            (read, Some(wanted), Some(now)) => {
                let old = read.map(|read| &read.parent);
                let parent = if Some(&wanted.parent) == old || wanted.parent == now.parent {
                    now.parent.clone()
                } else if Some(&now.parent) == old {
                    wanted.parent.clone()
                } else {
                    let moved = Conflict::Moved {
                        place: describe_node(now.node),
                        ours: self.wanted.describe(&wanted.parent),
                        theirs: self.now.describe(&now.parent),
                    };
                    self.conflicts.insert(key.clone(), moved);
                    return;
                };
                let node = match (wanted.node, now.node) {
                    (Node::Element(wanted), Node::Element(now)) => {
                        let read = read.and_then(Entry::element);
                        let created_twice = read.is_none()
                            && !(is_container(wanted) && is_container(now))
                            && wanted.name() != "nvpair"
                            && !same_tree(wanted, now);
                        let merged = if created_twice {
                            Err(Conflict::CreatedTwice {
                                place: describe(now),
                                ours: Box::new(Element::clone(wanted)),
                                theirs: Box::new(Element::clone(now)),
                            })
                        } else {
                            let place = self.now.owner(key);
                            merge_tag(read, wanted, now, &place)
                        };
                        match merged {
                            Ok(element) => Node::Element(element.into()),
                            Err(conflict) => {
                                self.conflicts.insert(key.clone(), conflict);
                                return;
                            }
                        }
                    }
                    (_, now) => now.clone(),
                };
                (node, parent)
            }
        };
        self.surviving.insert(key.clone(), Merged { node: without_children(node), parent });
    }

    /// One side deleted what the other changed. Reports the outermost deleted element.
    fn report_deletion(&mut self, key: &Key, by: Deletion) {
        let (kept, deleting) = match by {
            Deletion::Ours => (&self.now, &self.wanted),
            Deletion::Theirs => (&self.wanted, &self.now),
        };
        let mut reported = key.clone();
        let mut at = key.clone();
        while let Some(entry) = kept.get(&at).filter(|_| deleting.get(&at).is_none()) {
            if entry.element().is_some_and(|element| !is_container(element)) {
                reported.clone_from(&at);
            }
            at.clone_from(&entry.parent);
        }
        let Some(element) = kept.get(&reported).and_then(Entry::element) else { return };
        let conflict = if element.name() == "nvpair" {
            let value = element.get("value").map(str::to_owned);
            let read = self.read.get(&reported).and_then(Entry::element);
            let (ours, theirs) = match by {
                Deletion::Ours => (None, value),
                Deletion::Theirs => (value, None),
            };
            Conflict::Value {
                place: kept.owner(&reported),
                name: element.get("name").unwrap_or("").to_owned(),
                read: read.and_then(|read| read.get("value")).map(str::to_owned),
                ours,
                theirs,
            }
        } else {
            Conflict::Deleted { place: describe(element), by, changed: Box::new(element.clone()) }
        };
        self.conflicts.insert(reported, conflict);
    }

    /// Ensures that a surviving node has a parent. A deleted container is restored; any other
    /// deleted parent is a conflict.
    fn ensure_parent(&mut self, key: &Key) {
        let mut at = key.clone();
        while let Some(parent) = self.surviving.get(&at).map(|merged| merged.parent.clone()) {
            if parent.is_empty() || self.surviving.contains_key(&parent) {
                return;
            }
            let (by, kept) = match (self.wanted.get(&parent), self.now.get(&parent)) {
                (None, Some(kept)) => (Deletion::Ours, kept),
                (Some(kept), None) => (Deletion::Theirs, kept),
                // The parent has a conflict of its own.
                _ => return,
            };
            if kept.element().is_none_or(|element| !is_container(element)) {
                return self.report_deletion(&parent, by);
            }
            let merged =
                Merged { node: without_children(kept.node.clone()), parent: kept.parent.clone() };
            self.surviving.insert(parent.clone(), merged);
            at = parent;
        }
    }

    /// Adds the children of `key` to `element`, recursively, and counts them in `placed`.
    fn build(&mut self, key: &str, element: &mut Element, placed: &mut usize) {
        for child in self.order(key, element.name()) {
            let Some(merged) = self.surviving.get(&child) else { continue };
            *placed += 1;
            let mut node = merged.node.clone();
            if let Node::Element(element) = &mut node {
                self.build(&child, std::sync::Arc::make_mut(element), placed);
            }
            element.nodes_mut().push(node);
        }
    }

    /// The surviving children of an element, in order. Below, `strict` selects the children whose
    /// order is significant (`Some(true)`), the others (`Some(false)`), or all (`None`).
    fn order(&mut self, key: &str, name: &str) -> Vec<Key> {
        let list = |index: &'_ Index<'a>, strict: Option<bool>| -> Vec<Key> {
            let survives = |child: &&Key| {
                self.surviving.get(*child).is_some_and(|merged| {
                    merged.parent == key
                        && strict.is_none_or(|strict| strict == order_matters(name, &merged.node))
                })
            };
            index.children(key).iter().filter(survives).cloned().collect()
        };
        // The error holds our order and, as a fallback, their order with our additions.
        let merged = |strict: Option<bool>| {
            let lists = [&self.read, &self.wanted, &self.now].map(|index| list(index, strict));
            let [read, wanted, now] =
                lists.each_ref().map(|list| list.iter().map(String::as_str).collect::<Vec<_>>());
            order::merge(&read, &wanted, &now)
                .ok_or_else(|| (lists[1].clone(), order::append(&now, &wanted)))
        };
        if let Ok(all) = merged(None) {
            return all;
        }
        // Both sides changed the order. That is a conflict only if the order is significant.
        let mut all = merged(Some(false)).unwrap_or_else(|(_, theirs)| theirs);
        match merged(Some(true)) {
            Ok(members) => all.extend(members),
            Err((ours, theirs)) => {
                let names = |keys: &[Key], index: &Index<'a>| {
                    keys.iter().map(|key| index.describe(key)).collect::<Vec<_>>()
                };
                let conflict = Conflict::Order {
                    place: self.now.describe(key),
                    ours: names(&ours, &self.wanted),
                    theirs: names(&theirs, &self.now),
                };
                self.conflicts.insert(key.to_owned(), conflict);
            }
        }
        all
    }

    /// Reports a cycle: the sides moved two elements into each other.
    fn report_cycle(&mut self) {
        let parent = |key: &Key| self.surviving.get(key).map(|merged| &merged.parent);
        // Elements below the cycle are not placed either, but no side need have moved them.
        let in_cycle = self.surviving.iter().find(|(key, _)| {
            let [ours, theirs] = [&self.wanted, &self.now].map(|it| it.get(key).map(|e| &e.parent));
            let ancestors = std::iter::successors(parent(key), |at| parent(at));
            ours != theirs && ancestors.take(self.surviving.len()).any(|at| at == *key)
        });
        if let Some((key, merged)) = in_cycle {
            let conflict = Conflict::Moved {
                place: describe_node(&merged.node),
                ours: self
                    .wanted
                    .get(key)
                    .map_or_else(String::new, |e| self.wanted.describe(&e.parent)),
                theirs: self
                    .now
                    .get(key)
                    .map_or_else(String::new, |e| self.now.describe(&e.parent)),
            };
            let key = key.clone();
            self.conflicts.insert(key, conflict);
        }
    }

    /// The conflicts, except those inside an element that conflicts as a whole.
    fn outermost(self) -> Vec<Conflict> {
        let whole = |conflict: &Conflict| {
            matches!(conflict, Conflict::CreatedTwice { .. } | Conflict::Deleted { .. })
        };
        let is_inside = |key: &Key| {
            [&self.wanted, &self.now].into_iter().any(|index| {
                let mut at = index.get(key).map(|entry| &entry.parent);
                while let Some(key) = at {
                    if self.conflicts.get(key).is_some_and(whole) {
                        return true;
                    }
                    at = index.get(key).map(|entry| &entry.parent);
                }
                false
            })
        };
        let outermost = self.conflicts.iter().filter(|(key, _)| !is_inside(key));
        outermost.map(|(_, conflict)| conflict.clone()).collect()
    }
}

fn without_children(mut node: Node) -> Node {
    if let Node::Element(element) = &mut node {
        std::sync::Arc::make_mut(element).clear_children();
    }
    node
}

fn describe_node(node: &Node) -> String {
    match node {
        Node::Element(element) => describe(element),
        Node::Text(text) | Node::Comment(text) => text.to_string(),
    }
}

/// Merges an element's name and each of its attributes. `place` describes the object that the
/// element is part of, for conflict messages.
fn merge_tag(
    read: Option<&Element>,
    wanted: &Element,
    now: &Element,
    place: &str,
) -> Result<Element, Conflict> {
    // `None` is a conflict; `Some(None)` means that the attribute is unset.
    let pick = |read: Option<&str>, ours: Option<&str>, theirs: Option<&str>| {
        if ours == read || ours == theirs {
            Some(theirs.map(str::to_owned))
        } else if theirs == read {
            Some(ours.map(str::to_owned))
        } else {
            None
        }
    };
    let is_option = now.name() == "nvpair";
    let value_conflict = |name: &str, get: &dyn Fn(&Element) -> Option<String>| Conflict::Value {
        place: if is_option { place.to_owned() } else { describe(now) },
        name: if is_option { now.get("name").unwrap_or(name).to_owned() } else { name.to_owned() },
        read: read.and_then(get),
        ours: get(wanted),
        theirs: get(now),
    };
    let mut merged = now.clone();
    let kind =
        pick(read.map(Element::name), Some(wanted.name()), Some(now.name())).ok_or_else(|| {
            value_conflict("the XML element name", &|element| Some(element.name().to_owned()))
        })?;
    merged.rename(kind.unwrap_or_default());
    let names: BTreeSet<&str> = wanted.attrs().chain(now.attrs()).map(|(name, _)| name).collect();
    for name in names {
        let value = pick(read.and_then(|read| read.get(name)), wanted.get(name), now.get(name));
        match value {
            Some(Some(value)) => merged.set(name, value),
            Some(None) => {
                merged.unset(name);
            }
            None if is_option && name == "id" => {}
            None => {
                return Err(value_conflict(name, &|element| element.get(name).map(str::to_owned)));
            }
        }
    }
    Ok(merged)
}

#[cfg(test)]
mod tests;
