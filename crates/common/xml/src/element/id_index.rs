//! Finds a child by its id without reading its siblings.
//!
//! A node's history has one child for each resource, and each result changes one of them. Reading
//! every sibling's id costs two cache misses each. The index is one array of hashes instead.

use super::Node;

/// The hash of each child's id, by position.
#[derive(Clone, Default)]
pub(super) struct IdIndex {
    hashes: Vec<u32>,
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

impl IdIndex {
    /// Fewer children are searched without an index.
    pub(super) const CHILDREN_MIN: usize = 32;

    pub(super) fn push(&mut self, node: &Node) {
        self.hashes.push(hash_of(node));
    }

    pub(super) fn set(&mut self, at: usize, node: &Node) {
        self.hashes[at] = hash_of(node);
    }

    pub(super) fn remove(&mut self, at: usize) {
        self.hashes.remove(at);
    }

    /// The first position from `from` on at which a child may have this id.
    pub(super) fn candidate(&self, id: &str, from: usize) -> Option<usize> {
        // Without an early exit, the compiler compares a whole chunk at once.
        const CHUNK: usize = 32;
        let wanted = hash(id);
        let has = |chunk: &[u32]| chunk.iter().fold(false, |has, hash| has | (*hash == wanted));
        let rest = self.hashes.get(from..)?;
        let chunk = rest.chunks(CHUNK).position(has)?;
        let within = rest[chunk * CHUNK..].iter().position(|hash| *hash == wanted)?;
        Some(from + chunk * CHUNK + within)
    }
}
