//! The list of an element's children.
//!
//! A node's history has one child for each resource, and each result makes a new version of that
//! list. A long list is therefore kept in chunks, which the versions share: an edit copies one
//! chunk, and a comparison skips the others.

use std::fmt;
use std::slice;
use std::sync::Arc;

use super::Node;
use super::id_index::IdIndex;

/// The most children in one chunk.
const CHUNK: usize = 64;

/// The children of an element, with text and comments.
#[derive(Clone)]
pub struct Nodes(Form);

#[derive(Clone)]
enum Form {
    Flat(Vec<Node>),
    Indexed(Box<Indexed>),
}

#[derive(Clone)]
struct Indexed {
    /// None of them is empty.
    chunks: Vec<Chunk>,
    ids: IdIndex,
    /// The child that was last lent for editing. Its id may have changed since.
    lent: Option<usize>,
    /// The list has, or has had, text or a comment.
    is_mixed: bool,
}

#[derive(Clone)]
struct Chunk {
    /// The position of its first child in the list.
    start: usize,
    nodes: Arc<Vec<Node>>,
}

impl Indexed {
    fn new(nodes: Vec<Node>) -> Indexed {
        let ids = IdIndex::new(&nodes);
        let mut list = Indexed { chunks: Vec::new(), ids, lent: None, is_mixed: false };
        nodes.into_iter().for_each(|node| list.push_to_chunks(node));
        list
    }

    fn len(&self) -> usize {
        self.chunks.last().map_or(0, |last| last.start + last.nodes.len())
    }

    /// The number of the chunk that holds a position, and the position within that chunk.
    fn locate(&self, at: usize) -> Option<(usize, usize)> {
        let number = self.chunks.partition_point(|chunk| chunk.start <= at).checked_sub(1)?;
        let chunk = &self.chunks[number];
        (at - chunk.start < chunk.nodes.len()).then_some((number, at - chunk.start))
    }

    fn push(&mut self, node: Node) {
        self.ids.push(&node);
        self.push_to_chunks(node);
    }

    fn push_to_chunks(&mut self, node: Node) {
        self.is_mixed |= !matches!(node, Node::Element(_));
        let start = self.len();
        match self.chunks.last_mut().filter(|last| last.nodes.len() < CHUNK) {
            Some(last) => Arc::make_mut(&mut last.nodes).push(node),
            None => self.chunks.push(Chunk { start, nodes: Arc::new(vec![node]) }),
        }
    }

    /// Reads the id of the lent child again.
    fn take_back(&mut self) {
        if let Some(at) = self.lent.take()
            && let Some((number, within)) = self.locate(at)
        {
            self.ids.set(at, &self.chunks[number].nodes[within]);
        }
    }

    fn get_mut(&mut self, at: usize) -> Option<&mut Node> {
        let (number, within) = self.locate(at)?;
        self.take_back();
        self.lent = Some(at);
        Arc::make_mut(&mut self.chunks[number].nodes).get_mut(within)
    }

    fn remove(&mut self, at: usize) -> Option<Node> {
        let (number, within) = self.locate(at)?;
        self.take_back();
        self.ids.remove(at);
        let node = Arc::make_mut(&mut self.chunks[number].nodes).remove(within);
        self.chunks[number + 1..].iter_mut().for_each(|later| later.start -= 1);
        if self.chunks[number].nodes.is_empty() {
            self.chunks.remove(number);
        }
        Some(node)
    }
}

impl Nodes {
    /// The list of an element without children.
    pub const NONE: &Nodes = &Nodes(Form::Flat(Vec::new()));

    /// The number of children.
    pub fn len(&self) -> usize {
        match &self.0 {
            Form::Flat(nodes) => nodes.len(),
            Form::Indexed(list) => list.len(),
        }
    }

    /// True if there are no children.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The child at a position.
    #[inline]
    pub fn get(&self, at: usize) -> Option<&Node> {
        self.adjacent(at).first()
    }

    /// The children in order.
    #[inline]
    pub fn iter(&self) -> Iter<'_> {
        let (front, chunks): (&[Node], &[Chunk]) = match &self.0 {
            Form::Flat(nodes) => (nodes, &[]),
            Form::Indexed(list) => (&[], &list.chunks),
        };
        Iter { front: front.iter(), chunks: chunks.iter(), back: [].iter() }
    }

    /// How many children from `at` on are unchanged in `other`, from `other_at` on. An element is
    /// unchanged if both lists share it; text or a comment, if it is equal and has not moved.
    pub fn unchanged_from(&self, at: usize, other: &Nodes, other_at: usize) -> usize {
        let is_unchanged = |pair: &(&Node, &Node)| match pair {
            (Node::Element(own), Node::Element(theirs)) => Arc::ptr_eq(own, theirs),
            (own, theirs) => at == other_at && own == theirs,
        };
        let may_skip = at == other_at || matches!(&self.0, Form::Indexed(list) if !list.is_mixed);
        let mut count = 0;
        loop {
            let (own, theirs) = (self.adjacent(at + count), other.adjacent(other_at + count));
            let unchanged = if may_skip && std::ptr::eq(own, theirs) {
                own.len()
            } else {
                own.iter().zip(theirs).take_while(is_unchanged).count()
            };
            count += unchanged;
            if unchanged == 0 || unchanged < own.len().min(theirs.len()) {
                return count;
            }
        }
    }

    /// The children from a position to the end of its chunk.
    #[inline]
    fn adjacent(&self, at: usize) -> &[Node] {
        match &self.0 {
            Form::Flat(nodes) => nodes.get(at..).unwrap_or(&[]),
            Form::Indexed(list) => {
                list.locate(at).map_or(&[], |(number, within)| &list.chunks[number].nodes[within..])
            }
        }
    }

    /// See [`Element::index_children`](super::Element::index_children).
    pub(super) fn build_index(&mut self) {
        if let Form::Flat(nodes) = &mut self.0
            && nodes.len() >= IdIndex::CHILDREN_MIN
        {
            self.0 = Form::Indexed(Box::new(Indexed::new(std::mem::take(nodes))));
        }
    }

    /// The first position from `from` on at which a child may have this id.
    pub(super) fn candidate(&self, id: &str, from: usize) -> Option<usize> {
        match &self.0 {
            Form::Flat(nodes) => (from < nodes.len()).then_some(from),
            Form::Indexed(list) => {
                let lent = list.lent.filter(|lent| *lent >= from);
                list.ids.candidate(id, from).into_iter().chain(lent).min()
            }
        }
    }

    /// All children, to edit. Drops the index.
    pub(super) fn flat(&mut self) -> &mut Vec<Node> {
        if let Form::Indexed(list) = &mut self.0 {
            let mut nodes = Vec::with_capacity(list.len());
            for chunk in std::mem::take(&mut list.chunks) {
                nodes.extend(Arc::unwrap_or_clone(chunk.nodes));
            }
            self.0 = Form::Flat(nodes);
        }
        match &mut self.0 {
            Form::Flat(nodes) => nodes,
            Form::Indexed(_) => unreachable!("the list has just become flat"),
        }
    }

    pub(super) fn get_mut(&mut self, at: usize) -> Option<&mut Node> {
        match &mut self.0 {
            Form::Flat(nodes) => nodes.get_mut(at),
            Form::Indexed(list) => list.get_mut(at),
        }
    }

    pub(super) fn remove(&mut self, at: usize) -> Option<Node> {
        match &mut self.0 {
            Form::Flat(nodes) => (at < nodes.len()).then(|| nodes.remove(at)),
            Form::Indexed(list) => list.remove(at),
        }
    }

    pub(super) fn push(&mut self, node: Node) {
        match &mut self.0 {
            Form::Flat(nodes) => {
                if nodes.is_empty() {
                    // Most elements never get a second child.
                    nodes.reserve_exact(1);
                }
                nodes.push(node);
            }
            Form::Indexed(list) => list.push(node),
        }
    }
}

impl Default for Nodes {
    fn default() -> Nodes {
        Nodes(Form::Flat(Vec::new()))
    }
}

impl PartialEq for Nodes {
    fn eq(&self, other: &Nodes) -> bool {
        self.len() == other.len() && self.iter().eq(other)
    }
}

impl fmt::Debug for Nodes {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_list().entries(self).finish()
    }
}

impl std::ops::Index<usize> for Nodes {
    type Output = Node;

    fn index(&self, at: usize) -> &Node {
        &self.adjacent(at)[0]
    }
}

impl<'a> IntoIterator for &'a Nodes {
    type Item = &'a Node;
    type IntoIter = Iter<'a>;

    fn into_iter(self) -> Iter<'a> {
        self.iter()
    }
}

/// See [`Nodes::iter`].
#[derive(Clone)]
pub struct Iter<'a> {
    front: slice::Iter<'a, Node>,
    /// The chunks between `front` and `back`.
    chunks: slice::Iter<'a, Chunk>,
    back: slice::Iter<'a, Node>,
}

impl<'a> Iterator for Iter<'a> {
    type Item = &'a Node;

    #[inline]
    fn next(&mut self) -> Option<&'a Node> {
        self.front.next().or_else(|| {
            let Some(chunk) = self.chunks.next() else { return self.back.next() };
            self.front = chunk.nodes.iter();
            self.front.next()
        })
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        let chunks = self.chunks.as_slice();
        let between = (chunks.first().zip(chunks.last()))
            .map_or(0, |(first, last)| last.start + last.nodes.len() - first.start);
        let len = self.front.len() + between + self.back.len();
        (len, Some(len))
    }
}

impl DoubleEndedIterator for Iter<'_> {
    #[inline]
    fn next_back(&mut self) -> Option<Self::Item> {
        self.back.next_back().or_else(|| {
            let Some(chunk) = self.chunks.next_back() else { return self.front.next_back() };
            self.back = chunk.nodes.iter();
            self.back.next_back()
        })
    }
}

impl ExactSizeIterator for Iter<'_> {}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Element;

    fn child(n: usize) -> Element {
        Element::new("r").with("id", format!("r{}", n % 70))
    }

    fn list(children: usize) -> Element {
        (0..children).map(child).fold(Element::new("a"), Element::with_child)
    }

    fn edit(parent: &mut Element, step: usize) {
        let at = step * 37 % parent.nodes().len();
        match step % 7 {
            0 | 1 => parent.push(child(step)),
            // Now and then a whole chunk goes.
            2 if step % 100 == 2 => (0..2 * CHUNK).for_each(|_| drop(parent.remove_node(9))),
            2 => drop(parent.remove_node(at)),
            3 | 4 => parent.child_at_mut(at).into_iter().for_each(|it| *it = child(step)),
            5 if step.is_multiple_of(9) => parent.nodes_mut().reverse(),
            5 if step % 3 == 1 && step > 300 => parent.push_comment("c"),
            5 => parent.child_or_new("r").set("id", "r3"),
            _ => parent.child_with_id_mut("r", "r5").into_iter().for_each(|it| it.set("id", "r6")),
        }
    }

    #[test]
    fn an_indexed_list_behaves_like_a_flat_one() {
        let (mut indexed, mut flat) = (list(400), list(400));
        for step in 0..900 {
            indexed.index_children();
            let (old_indexed, old_flat) = (indexed.clone(), flat.clone());
            edit(&mut indexed, step);
            edit(&mut flat, step);
            assert_eq!(old_indexed, old_flat, "{step}");
            let (own, plain) = (indexed.nodes(), flat.nodes());
            assert!(
                own == plain && own.iter().enumerate().rev().eq(plain.iter().enumerate().rev())
            );
            assert!((0..=own.len()).all(|at| own.get(at) == plain.get(at)), "{step}");
            for id in (0..71).map(|n| format!("r{n}")) {
                assert!(indexed.positions_of("r", &id).eq(flat.positions_of("r", &id)), "{step}");
            }
            for (at, shift) in (0..own.len()).step_by(29).flat_map(|at| [(at, 0), (at, 1)]) {
                assert_eq!(
                    own.unchanged_from(at, old_indexed.nodes(), at + shift),
                    plain.unchanged_from(at, old_flat.nodes(), at + shift),
                    "{step}"
                );
            }
        }
    }

    #[test]
    fn an_edit_of_a_long_list_copies_one_chunk() {
        let mut old = list(5000);
        old.index_children();
        let edits: [fn(&mut Element); 3] = [
            |list| list.child_at_mut(2500).unwrap().set("a", "1"),
            |list| drop(list.remove_node(2500)),
            |list| list.push(child(0)),
        ];
        for (edit, unchanged) in edits.into_iter().zip([2500, 2500, 5000]) {
            let mut new = old.clone();
            edit(&mut new);
            let copied = old.shared_children().filter(|it| Arc::strong_count(it) > 1).count();
            assert!((1..=CHUNK).contains(&copied), "{copied}");
            assert_eq!(new.nodes().unchanged_from(0, old.nodes(), 0), unchanged);
        }
    }
}
