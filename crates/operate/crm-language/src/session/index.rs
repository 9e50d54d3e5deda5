//! An index of a document's objects by id, which avoids a full search for every definition.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Deref, DerefMut};

use xml::{Element, Node};

use super::section_of;
use crate::ids;

/// Attributes of constraints that name resources.
pub const REFERENCES: [&str; 4] = ["rsc", "with-rsc", "first", "then"];

/// A document with a cached index. Any mutable access invalidates the index.
#[derive(Debug, Clone)]
pub struct Document {
    cib: Element,
    index: Option<Index>,
}

impl Document {
    pub fn new(cib: Element) -> Document {
        Document { cib, index: None }
    }

    /// Takes the index, building it if necessary. The caller updates it along with the document and
    /// then restores it.
    pub fn take_index(&mut self) -> Index {
        self.index.take().unwrap_or_else(|| Index::of(&self.cib))
    }

    /// Restores the index after [`take_index`](Document::take_index).
    pub fn restore_index(&mut self, index: Index) {
        self.index = Some(index);
    }
}

impl Deref for Document {
    type Target = Element;

    fn deref(&self) -> &Element {
        &self.cib
    }
}

impl DerefMut for Document {
    fn deref_mut(&mut self) -> &mut Element {
        self.index = None;
        &mut self.cib
    }
}

/// The ids and objects of a document.
#[derive(Debug, Clone)]
pub struct Index {
    /// All ids in use, including those of the elements inside objects.
    pub ids: BTreeSet<String>,
    objects: BTreeMap<String, Object>,
    /// Ids that constraints refer to. May include stale entries.
    constrained: BTreeSet<String>,
}

/// An indexed object. Cluster nodes are not indexed.
#[derive(Debug, Clone)]
pub struct Object {
    name: String,
    /// The position at which a top-level object was added to its section. Removals may have lowered
    /// the actual position.
    position: Option<usize>,
}

impl Object {
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Whether the object is a direct child of its section.
    pub fn is_top(&self) -> bool {
        self.position.is_some()
    }
}

impl Index {
    pub fn of(cib: &Element) -> Index {
        let mut index =
            Index { ids: ids::taken(cib), objects: BTreeMap::new(), constrained: BTreeSet::new() };
        for section in cib.child("configuration").into_iter().flat_map(Element::children) {
            let are_defaults = matches!(section.name(), "rsc_defaults" | "op_defaults");
            for (at, node) in section.nodes().iter().enumerate() {
                let Node::Element(top) = node else { continue };
                index.note_references(top);
                for element in top.descendants() {
                    let is_top = std::ptr::eq(element, top.as_ref());
                    let is_object =
                        element.name() != "node" && section_of(element.name()).is_some();
                    if is_object || (is_top && are_defaults) {
                        index.insert(element, is_top.then_some(at));
                    }
                }
            }
        }
        index
    }

    /// The first object with that id.
    pub fn object(&self, id: &str) -> Option<&Object> {
        self.objects.get(id)
    }

    /// The current position of a top-level object in its section.
    pub fn position_of(&self, section: &Element, id: &str) -> Option<usize> {
        let nodes = section.nodes();
        let last = self.objects.get(id)?.position?.min(nodes.len().checked_sub(1)?);
        let is_at =
            |at: usize| matches!(nodes.get(at), Some(Node::Element(e)) if e.id() == Some(id));
        // Search from both ends: members usually move into containers in order, or soon after being
        // defined.
        (0..=last).find_map(|n| [last - n, n].into_iter().find(|at| is_at(*at)))
    }

    /// Whether a constraint may refer to this id.
    pub fn is_constrained(&self, id: &str) -> bool {
        self.constrained.contains(id)
    }

    /// Records that a resource moved into a container, which inherits its constraints.
    pub fn record_move(&mut self, member: &str, container: &str) {
        if let Some(object) = self.objects.get_mut(member) {
            object.position = None;
        }
        if self.constrained.contains(member) {
            self.constrained.insert(container.to_owned());
        }
    }

    /// Makes the ids in `old`, an element that is being replaced, available again.
    pub fn release_ids(&mut self, old: &Element) {
        for id in old.descendants().filter_map(Element::id) {
            self.ids.remove(id);
        }
    }

    /// Records an object at this position in its section.
    pub fn add(&mut self, element: &Element, position: usize) {
        self.ids.extend(ids::taken(element));
        self.note_references(element);
        if element.name() != "node" {
            self.insert(element, Some(position));
        }
    }

    fn note_references(&mut self, element: &Element) {
        if section_of(element.name()) != Some("constraints") {
            return;
        }
        let named = REFERENCES.iter().filter_map(|name| element.get(name));
        let in_sets = element.descendants().filter(|inner| inner.name() == "resource_ref");
        let all = named.chain(in_sets.filter_map(Element::id));
        self.constrained.extend(all.map(str::to_owned));
    }

    fn insert(&mut self, element: &Element, position: Option<usize>) {
        let Some(id) = element.id() else { return };
        let object = || Object { name: element.name().to_owned(), position };
        self.objects.entry(id.to_owned()).or_insert_with(object);
    }
}
