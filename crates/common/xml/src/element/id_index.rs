//! Finds a child by its id without reading its siblings.
//!
//! A node's history has one child for each resource, and each result changes one of them. One patch
//! may change all of them.

use std::sync::Arc;

use super::Node;

/// The hashes of the children's ids. Versions of a list share it until their ids differ.
#[derive(Clone)]
pub(super) struct IdIndex(Arc<Tables>);

#[derive(Clone)]
struct Tables {
    /// Sorted by serial number, too, because a list grows only at its end.
    by_position: Vec<Entry>,
    /// The same entries, sorted.
    by_hash: Vec<Entry>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Entry {
    hash: u32,
    /// Unlike the position, it stays the same when an earlier child is removed.
    serial: usize,
}

/// FNV-1a. A collision only costs a comparison.
fn hash(id: &str) -> u32 {
    id.bytes().fold(0x811c_9dc5, |sum, byte| (sum ^ u32::from(byte)).wrapping_mul(0x0100_0193))
}

fn hash_of(node: &Node) -> u32 {
    match node {
        Node::Element(element) => element.id().map_or(0, hash),
        Node::Text(_) | Node::Comment(_) => 0,
    }
}

impl Tables {
    /// Where an entry is, or belongs, in `by_hash`.
    fn rank(&self, entry: Entry) -> usize {
        self.by_hash.partition_point(|other| *other < entry)
    }
}

impl IdIndex {
    /// Fewer children are searched without an index.
    pub(super) const CHILDREN_MIN: usize = 32;

    pub(super) fn new(nodes: &[Node]) -> IdIndex {
        let entry = |(serial, node)| Entry { hash: hash_of(node), serial };
        let by_position: Vec<Entry> = nodes.iter().enumerate().map(entry).collect();
        let mut by_hash = by_position.clone();
        by_hash.sort_unstable();
        IdIndex(Arc::new(Tables { by_position, by_hash }))
    }

    pub(super) fn push(&mut self, node: &Node) {
        let tables = Arc::make_mut(&mut self.0);
        let serial = tables.by_position.last().map_or(0, |last| last.serial + 1);
        let entry = Entry { hash: hash_of(node), serial };
        tables.by_position.push(entry);
        tables.by_hash.insert(tables.rank(entry), entry);
    }

    pub(super) fn set(&mut self, at: usize, node: &Node) {
        let old = self.0.by_position[at];
        let new = Entry { hash: hash_of(node), ..old };
        if new != old {
            let tables = Arc::make_mut(&mut self.0);
            tables.by_position[at] = new;
            tables.by_hash.remove(tables.rank(old));
            tables.by_hash.insert(tables.rank(new), new);
        }
    }

    pub(super) fn remove(&mut self, at: usize) {
        let tables = Arc::make_mut(&mut self.0);
        let entry = tables.by_position.remove(at);
        tables.by_hash.remove(tables.rank(entry));
    }

    /// The first position from `from` on at which a child may have this id.
    pub(super) fn candidate(&self, id: &str, from: usize) -> Option<usize> {
        let Tables { by_position, by_hash } = &*self.0;
        let wanted = Entry { hash: hash(id), serial: by_position.get(from)?.serial };
        let found = by_hash.get(self.0.rank(wanted)).filter(|found| found.hash == wanted.hash)?;
        Some(by_position.partition_point(|entry| entry.serial < found.serial))
    }
}
