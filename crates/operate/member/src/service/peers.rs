//! What a node service has received from the others.

use std::collections::BTreeMap;

use base::NodeId;

use crate::job::{Rank, StepResult};
use crate::message::Report;
use crate::nodes::Peer;

#[derive(Debug, Default)]
pub(super) struct Peers {
    pub ring: Vec<NodeId>,
    /// The services that have reported, and are still in the group.
    present: Vec<Peer>,
    /// A verdict is final, so it counts even after its node has left.
    reports: BTreeMap<NodeId, Report>,
}

impl Peers {
    /// Returns whether it is the first report of that process.
    pub fn on_report(&mut self, from: Peer, report: Report) -> bool {
        self.reports.insert(from.node, report);
        let is_new = !self.present.contains(&from);
        self.present.extend(is_new.then_some(from));
        is_new
    }

    /// Returns whether a service is among the processes.
    pub fn on_left(&mut self, left: &[Peer]) -> bool {
        let count = self.present.len();
        self.present.retain(|it| !left.contains(it));
        self.present.len() < count
    }

    pub fn has(&self, node: NodeId) -> bool {
        self.present.iter().any(|it| it.node == node)
    }

    pub fn is_any_ahead(&self, rank: Rank) -> bool {
        self.reports.iter().any(|(node, report)| report.rank > rank && self.has(*node))
    }

    pub fn report(&self, node: NodeId, rank: Rank) -> Option<&Report> {
        self.reports.get(&node).filter(|it| it.rank == rank)
    }

    pub fn verdict(&self, node: NodeId, rank: Rank) -> Option<&StepResult> {
        self.report(node, rank)?.verdict.as_ref()
    }
}
