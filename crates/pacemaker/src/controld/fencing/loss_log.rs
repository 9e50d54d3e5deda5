//! Which loss of a node belongs to which fencing.
//!
//! A fenced node is told of three times, by different messengers: the ring loses it, the fencer
//! says that it was fenced, and it comes back. They arrive in any order; a quick node is a member
//! again before either of the others is heard. Without a ledger the late one of them is taken for
//! something new: a loss for another failure, which has the node shot again, or the fencer's word
//! for the death of a node that has long come back.
//!
//! Where the order leaves a doubt, the answer is the safe one: a loss counts as fenced only if the
//! fencing is certain to be the cause.

use std::collections::BTreeMap;
use std::time::Duration;

use base::{NodeId, Time};

/// How long after a loss the word of a fencing may still be about it, although the node is back.
/// Longer than any switch takes.
const LATE_RESULT_WINDOW: Duration = Duration::from_secs(600);

/// How a node stands, as far as fencing is concerned.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum NodeState {
    /// It takes part. `lost`: it was lost then and came back without anybody saying why.
    Up { lost: Option<Time> },
    /// It was fenced, but the ring has not missed it yet.
    FencedButMember,
    /// It is gone.
    Gone { since: Time, fenced: bool },
}

/// What a fencing means for what is known of the node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FencingEffect {
    /// It is down.
    Down,
    /// It was, and has come back since.
    AlreadyRejoined,
}

/// The end of one fencing may be told twice within this time: as the answer to our request, and as
/// news for everybody.
const DUPLICATE_WINDOW: Duration = Duration::from_secs(1);

/// The books.
#[derive(Debug, Default)]
pub struct NodeLossLog {
    nodes: BTreeMap<NodeId, NodeState>,
    /// When it was told last that a node was fenced.
    fenced_at: BTreeMap<NodeId, Time>,
    /// When a fencing ended that its target had outlived.
    outlived: BTreeMap<NodeId, Time>,
    /// When each node came back last.
    rejoined_at: BTreeMap<NodeId, Time>,
    /// Since its controller started, this node may have run resources without the others.
    ran_alone: bool,
}

impl NodeLossLog {
    fn state(&mut self, node: NodeId) -> &mut NodeState {
        self.nodes.entry(node).or_insert(NodeState::Up { lost: None })
    }

    /// This node may have run resources on its own: it became the DC, or its controller was
    /// started again beside them.
    pub fn note_ran_alone(&mut self) {
        self.ran_alone = true;
    }

    /// Whether the fencing of this very node belongs to its earlier life, so that there is nothing
    /// left to be stopped. `unseen`: our fencer was not there when it began. A node that was cut off
    /// at the time has not seen it either, and must obey.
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

    /// The node takes part again.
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

    /// Whether the node has come back in the time that a fencing may take.
    pub fn rejoined_recently(&self, now: Time, node: NodeId) -> bool {
        self.rejoined_at.get(&node).is_some_and(|at| now.since(*at) < LATE_RESULT_WINDOW)
    }

    /// The fencer says that the node was switched off or reset. `outlived`: whether that may have been
    /// before the node came back last, and so says nothing about a loss since then. Where it is not
    /// said, the news means what the answer meant that came with it.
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

    /// Loses the node; whether that is explained.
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
        // Its controller left before; now the whole node does: still the same loss.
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
