//! An index of an element's children. It avoids quadratic searches in updates with thousands of
//! children.

use std::collections::BTreeMap;

use xml::{Element, Node};

/// Updates with fewer children search for each of them. A batch of results is below this.
pub(super) const MANY: usize = 64;

/// The position of the first child with a given name, name and `id`, or name and `id-ref`.
#[derive(Debug, Default)]
pub(super) struct Index {
    by_name: BTreeMap<String, Entry>,
}

#[derive(Debug, Default)]
struct Entry {
    first: Option<usize>,
    by_id: BTreeMap<String, usize>,
    by_ref: BTreeMap<String, usize>,
}

impl Index {
    pub(super) fn new(parent: &Element) -> Index {
        let mut index = Index::default();
        for (at, node) in parent.nodes().iter().enumerate() {
            if let Node::Element(child) = node {
                index.add(at, child);
            }
        }
        index
    }

    /// Indexes a child that is new or has gained attributes.
    pub(super) fn add(&mut self, at: usize, child: &Element) {
        if !self.by_name.contains_key(child.name()) {
            self.by_name.insert(child.name().to_owned(), Entry::default());
        }
        let Some(entry) = self.by_name.get_mut(child.name()) else { return };
        entry.first = Some(entry.first.map_or(at, |first| first.min(at)));
        let keys = [(&mut entry.by_id, child.id()), (&mut entry.by_ref, child.get("id-ref"))];
        for (map, key) in keys {
            let Some(key) = key else { continue };
            match map.get_mut(key) {
                Some(first) => *first = at.min(*first),
                None => {
                    map.insert(key.to_owned(), at);
                }
            }
        }
    }

    /// Finds the child to merge `child` into: by name and id, by name and `id-ref` if it has no id,
    /// or else by name alone.
    pub(super) fn counterpart(&self, child: &Element) -> Option<usize> {
        let entry = self.by_name.get(child.name())?;
        match (child.id(), child.get("id-ref")) {
            (Some(id), _) => entry.by_id.get(id).copied(),
            (None, Some(id_ref)) => entry.by_ref.get(id_ref).copied(),
            (None, None) => entry.first,
        }
    }

    /// Whether a child has the object's name and, if the object has one, its id.
    pub(super) fn has(&self, object: &Element) -> bool {
        self.by_name.get(object.name()).is_some_and(|entry| match object.id() {
            Some(id) => entry.by_id.contains_key(id),
            None => entry.first.is_some(),
        })
    }
}
