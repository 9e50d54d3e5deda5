//! Sets of nodes, by their indexes.

use std::collections::BTreeSet;

pub(super) type Nodes = BTreeSet<usize>;

pub(super) fn names(nodes: &Nodes) -> String {
    Vec::from_iter(nodes.iter().map(|at| format!("n{}", at + 1))).join("+")
}
