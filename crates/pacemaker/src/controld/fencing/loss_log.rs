//! Matches node losses with fencing results.
//!
//! Fencing a node causes three events from different sources: the node leaves the ring, the fencer
//! reports the result, and the node rejoins. They arrive in any order, and a fast node rejoins
//! before the other two. Without this log, a late loss would look like a new failure and cause a
//! second fencing, and a late result would mark a running node as down.
//!
//! In doubt, the safe answer wins: a loss counts as fenced only if fencing certainly caused it.

use std::collections::BTreeMap;
use std::time::Duration;

use base::{NodeId, Time};

/// How long after a loss a fencing result may still refer to it although the node has rejoined.
/// Longer than any fence device takes.
const LATE_RESULT_WINDOW: Duration = Duration::from_secs(600);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum NodeState {
    /// A member. `lost` is the time of an earlier loss that no fencing result has explained.
    Up {
        lost: Option<Time>,
    },
    /// Fenced, but still in the ring.
    FencedButMember,
    Gone {
        since: Time,
        fenced: bool,
    },
}

/// What a fencing result means for the node's current state.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FencingEffect {
    Down,
    AlreadyRejoined,
}

/// One result can arrive twice within this time: as the reply to our request and as a notification.
const DUPLICATE_WINDOW: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub struct NodeLossLog {
    nodes: BTreeMap<NodeId, NodeState>,
    /// When the latest fencing result arrived.
    fenced_at: BTreeMap<NodeId, Time>,
    /// When a result arrived that may predate the node's latest rejoin.
    outlived: BTreeMap<NodeId, Time>,
    rejoined_at: BTreeMap<NodeId, Time>,
    /// Since its controller started, this node may have run resources without the others.
    ran_alone: bool,
}

impl NodeLossLog {
    fn state(&mut self, node: NodeId) -> &mut NodeState {
        self.nodes.entry(node).or_insert(NodeState::Up { lost: None })
    }

    /// Notes that this node may have run resources on its own: it became DC, or its controller was
    /// restarted while they were running.
    pub fn note_ran_alone(&mut self) {
        self.ran_alone = true;
    }

    /// Whether this node was fenced before it started, so that nothing needs stopping. `unseen`
    /// means that the local fencer did not see the operation begin. That is also true of a node
    /// that was partitioned at the time, and such a node must still stop.
    pub fn predates_start(&self, unseen: bool) -> bool {
        unseen && !self.ran_alone
    }

    /// The node, or its controller, left.
    pub fn lost(&mut self, now: Time, node: NodeId) {
        self.ran_alone = true;
        let state = self.state(node);
        if !matches!(state, NodeState::Gone { .. }) {
            let fenced = *state == NodeState::FencedButMember;
            *state = NodeState::Gone { since: now, fenced };
        }
    }

    /// Whether the node is gone and a fencing is known to be the cause.
    pub fn is_fenced(&self, node: NodeId) -> bool {
        matches!(self.nodes.get(&node), Some(NodeState::Gone { fenced: true, .. }))
    }

    pub fn rejoined(&mut self, now: Time, node: NodeId) {
        self.rejoined_at.insert(node, now);
        let state = self.state(node);
        *state = match *state {
            NodeState::Up { lost } => NodeState::Up { lost },
            NodeState::Gone { since, fenced: false } => NodeState::Up { lost: Some(since) },
            NodeState::FencedButMember | NodeState::Gone { fenced: true, .. } => {
                NodeState::Up { lost: None }
            }
        };
    }

    /// Whether the node rejoined within [`LATE_RESULT_WINDOW`].
    pub fn rejoined_recently(&self, now: Time, node: NodeId) -> bool {
        self.rejoined_at.get(&node).is_some_and(|at| now.since(*at) < LATE_RESULT_WINDOW)
    }

    /// Records a successful fencing. `outlived` says whether it may predate the node's latest
    /// rejoin and thus not cover a later loss. With `None`, a notification inherits the value of
    /// the reply just before it.
    pub fn fenced(&mut self, now: Time, node: NodeId, outlived: Option<bool>) -> FencingEffect {
        match outlived {
            Some(true) => self.outlived.insert(node, now),
            Some(false) => self.outlived.remove(&node),
            None => None,
        };
        let is_duplicate = self
            .fenced_at
            .insert(node, now)
            .is_some_and(|before| now.since(before) < DUPLICATE_WINDOW);
        let is_old = self.outlived.get(&node).is_some_and(|at| now.since(*at) < DUPLICATE_WINDOW);
        let state = self.state(node);
        let (next, verdict) = match *state {
            NodeState::Gone { .. } if is_old => (*state, FencingEffect::AlreadyRejoined),
            NodeState::Up { .. } if is_duplicate => (*state, FencingEffect::AlreadyRejoined),
            NodeState::Up { lost: Some(lost) } if now.since(lost) < LATE_RESULT_WINDOW => {
                (NodeState::Up { lost: None }, FencingEffect::AlreadyRejoined)
            }
            NodeState::Up { .. } | NodeState::FencedButMember => {
                (NodeState::FencedButMember, FencingEffect::Down)
            }
            NodeState::Gone { since, .. } => {
                (NodeState::Gone { since, fenced: true }, FencingEffect::Down)
            }
        };
        *state = next;
        verdict
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const N: NodeId = NodeId(2);

    fn at(seconds: u64) -> Time {
        Time::from_millis(seconds * 1000)
    }

    /// Records a loss and returns whether fencing explains it.
    fn lose(loss_log: &mut NodeLossLog, seconds: u64) -> bool {
        loss_log.lost(at(seconds), N);
        loss_log.is_fenced(N)
    }

    #[test]
    fn a_fencing_explains_the_loss_that_follows() {
        let mut loss_log = NodeLossLog::default();
        assert_eq!(loss_log.fenced(at(10), N, None), FencingEffect::Down);
        assert!(lose(&mut loss_log, 12));
        loss_log.rejoined(at(15), N);
        assert!(!lose(&mut loss_log, 20), "the next loss is a new one");
    }

    #[test]
    fn a_fencing_explains_the_loss_before_it() {
        let mut loss_log = NodeLossLog::default();
        assert!(!lose(&mut loss_log, 12));
        assert_eq!(loss_log.fenced(at(13), N, None), FencingEffect::Down);
        // The controller left earlier and now the node does; this is the same loss.
        assert!(lose(&mut loss_log, 14));
        loss_log.rejoined(at(15), N);
        assert!(!lose(&mut loss_log, 20));
    }

    #[test]
    fn a_node_that_is_back_already_is_not_down() {
        let mut loss_log = NodeLossLog::default();
        loss_log.lost(at(12), N);
        loss_log.rejoined(at(15), N);
        assert_eq!(loss_log.fenced(at(15), N, None), FencingEffect::AlreadyRejoined);
        assert!(!lose(&mut loss_log, 16), "it was up: this is a failure");
        loss_log.rejoined(at(15), N);
        assert_eq!(loss_log.fenced(at(17), N, None), FencingEffect::AlreadyRejoined);
        assert_eq!(loss_log.fenced(at(30), N, None), FencingEffect::Down, "a separate fencing");
    }

    #[test]
    fn a_duplicate_fencing_result_is_ignored() {
        let mut loss_log = NodeLossLog::default();
        loss_log.lost(at(12), N);
        assert_eq!(loss_log.fenced(at(15), N, None), FencingEffect::Down);
        assert_eq!(loss_log.fenced(at(15), N, None), FencingEffect::Down);
        loss_log.rejoined(at(15), N);
        assert_eq!(loss_log.fenced(at(15), N, None), FencingEffect::AlreadyRejoined);
        assert!(!lose(&mut loss_log, 16));
    }

    #[test]
    fn only_a_node_that_never_ran_alone_ignores_its_own_fencing() {
        assert!(NodeLossLog::default().predates_start(true));
        assert!(!NodeLossLog::default().predates_start(false));
        let mut loss_log = NodeLossLog::default();
        loss_log.lost(at(1), N);
        assert!(!loss_log.predates_start(true));
        let mut loss_log = NodeLossLog::default();
        loss_log.note_ran_alone();
        assert!(!loss_log.predates_start(true));
    }

    #[test]
    fn an_old_loss_explains_nothing() {
        let mut loss_log = NodeLossLog::default();
        loss_log.lost(at(12), N);
        loss_log.rejoined(at(15), N);
        assert_eq!(loss_log.fenced(at(4000), N, None), FencingEffect::Down);
    }

    #[test]
    fn a_reboot_unnoticed_by_the_ring_does_not_cover_a_later_loss() {
        let mut loss_log = NodeLossLog::default();
        loss_log.fenced(at(10), N, None);
        loss_log.rejoined(at(15), N);
        assert!(!lose(&mut loss_log, 60));
    }
}
