//! Finds a child by its id without reading its siblings.
//!
//! A node's history has one child for each resource, and each result changes one of them. Reading
//! every sibling's id costs two cache misses each. The index is one array of hashes instead.

use super::Node;

/// The hash of each child's id, by position.
#[derive(Clone, Debug)]
pub(super) struct IdIndex {
    hashes: Vec<u32>,
    /// The child that was last lent for editing. Its id may have changed since.
    lent: Option<usize>,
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

    pub(super) fn new(nodes: &[Node]) -> IdIndex {
        IdIndex { hashes: nodes.iter().map(hash_of).collect(), lent: None }
    }

    pub(super) fn push(&mut self, node: &Node) {
        self.hashes.push(hash_of(node));
    }

    /// Call before the child at `at` is edited.
    pub(super) fn lend(&mut self, nodes: &[Node], at: usize) {
        if let Some(before) = self.lent.replace(at) {
            self.hashes[before] = hash_of(&nodes[before]);
        }
    }

    /// Call before the child at `at` is removed.
    pub(super) fn remove(&mut self, nodes: &[Node], at: usize) {
        self.lend(nodes, at);
        self.lent = None;
        self.hashes.remove(at);
    }

    /// The first position from `from` on at which a child may have this id.
    pub(super) fn candidate(&self, id: &str, from: usize) -> Option<usize> {
        // Without an early exit, the compiler compares a whole chunk at once.
        const CHUNK: usize = 32;
        let wanted = hash(id);
        let has = |chunk: &[u32]| chunk.iter().fold(false, |has, hash| has | (*hash == wanted));
        let rest = self.hashes.get(from..)?;
        let found = rest.chunks(CHUNK).position(has).and_then(|chunk| {
            let within = rest[chunk * CHUNK..].iter().position(|hash| *hash == wanted)?;
            Some(from + chunk * CHUNK + within)
        });
        found.into_iter().chain(self.lent.filter(|lent| *lent >= from)).min()
    }
}

#[cfg(test)]
mod tests {
    use crate::Element;

    #[test]
    fn the_index_follows_every_edit() {
        let child = |n: usize| Element::new("r").with("id", format!("r{}", n % 70));
        let mut parent = (0..100).map(child).fold(Element::new("a"), Element::with_child);
        for step in 0..600 {
            parent.index_children();
            let at = step * 37 % parent.nodes().len();
            match step % 7 {
                0 | 1 => parent.push(child(step)),
                2 => drop(parent.remove_node(at)),
                3 | 4 => parent.child_at_mut(at).into_iter().for_each(|it| *it = child(step)),
                5 if step % 3 == 0 => parent.nodes_mut().reverse(),
                5 if step % 3 == 1 => parent.push_comment("c"),
                5 => parent.child_or_new("r").set("id", "r3"),
                _ => parent
                    .child_with_id_mut("r", "r5")
                    .into_iter()
                    .for_each(|it| it.set("id", "r6")),
            }
            let plain = crate::parse(&parent.to_text()).unwrap();
            for id in (0..71).map(|n| format!("r{n}")) {
                assert!(parent.positions_of("r", &id).eq(plain.positions_of("r", &id)), "{step}");
            }
        }
    }
}
