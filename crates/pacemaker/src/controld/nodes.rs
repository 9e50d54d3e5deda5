//! The controller's record of each cluster node: its state, join phase and expected state.
//! The records also match node losses with fencing results.
//!
//! Fencing a node causes three events from different sources: the node leaves the ring, the fencer
//! reports the result, and the node rejoins. They arrive in any order, and a fast node rejoins
//! before the other two. Without a record, a late loss would look like a new failure and cause a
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

/// A node's progress through the join protocol, as seen by the DC.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum Phase {
    /// Request rejected.
    Nack = -1,
    #[default]
    None = 0,
    /// Offer sent.
    Welcomed = 1,
    /// Request accepted.
    Integrated = 2,
    /// Acknowledgement sent.
    Finalized = 3,
    /// Confirmation received.
    Confirmed = 4,
}

/// The `expected` attribute of a `<node_state>`. Losing a node that is expected down is not a
/// failure.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Expected {
    Member,
    Down,
    Pending,
    Nack,
}

impl Expected {
    pub fn as_str(self) -> &'static str {
        match self {
            Expected::Member => "member",
            Expected::Down => "down",
            Expected::Pending => "pending",
            Expected::Nack => "nack",
        }
    }
}

impl Default for NodeState {
    fn default() -> NodeState {
        NodeState::Up { lost: None }
    }
}

#[derive(Debug, Default)]
struct Node {
    state: NodeState,
    phase: Phase,
    expected: Option<Expected>,
    /// Its controller exited and may restart until then before the node counts as failed.
    grace_until: Option<Time>,
    /// Its CIB could not be fetched, so its join requests are rejected until it leaves.
    sync_failed: bool,
    /// When the latest fencing result arrived.
    fenced_at: Option<Time>,
    /// When a result arrived that may predate the latest rejoin.
    outlived_at: Option<Time>,
    rejoined_at: Option<Time>,
}

#[derive(Debug, Default)]
pub struct Nodes {
    nodes: BTreeMap<NodeId, Node>,
    /// Since its controller started, this node may have run resources without the others.
    ran_alone: bool,
}

impl Nodes {
    fn node(&mut self, id: NodeId) -> &mut Node {
        self.nodes.entry(id).or_default()
    }

    pub fn phase(&self, id: NodeId) -> Phase {
        self.nodes.get(&id).map_or(Phase::None, |node| node.phase)
    }

    /// A phase can only advance by one step or be reset.
    pub fn set_phase(&mut self, id: NodeId, phase: Phase) {
        let node = self.node(id);
        if phase <= Phase::None || phase as i8 == node.phase as i8 + 1 {
            node.phase = phase;
        }
    }

    pub fn count(&self, phase: Phase) -> usize {
        self.nodes.values().filter(|node| node.phase == phase).count()
    }

    pub fn reset_phases(&mut self, select: impl Fn(Phase) -> bool) {
        for node in self.nodes.values_mut().filter(|node| select(node.phase)) {
            node.phase = Phase::None;
        }
    }

    pub fn expected(&self, id: NodeId) -> Option<Expected> {
        self.nodes.get(&id)?.expected
    }

    pub fn set_expected(&mut self, id: NodeId, expected: Expected) {
        self.node(id).expected = Some(expected);
    }

    pub fn expect_down_if_unknown(&mut self, id: NodeId) {
        self.node(id).expected.get_or_insert(Expected::Down);
    }

    pub fn sync_failed(&self, id: NodeId) -> bool {
        self.nodes.get(&id).is_some_and(|node| node.sync_failed)
    }

    pub fn set_sync_failed(&mut self, id: NodeId, failed: bool) {
        self.node(id).sync_failed = failed;
    }

    pub fn start_grace(&mut self, id: NodeId, until: Time) {
        self.node(id).grace_until = Some(until);
    }

    /// Returns whether the node was in a grace period.
    pub fn end_grace(&mut self, id: NodeId) -> bool {
        self.node(id).grace_until.take().is_some()
    }

    pub fn is_restarting(&self, id: NodeId) -> bool {
        self.nodes.get(&id).is_some_and(|node| node.grace_until.is_some())
    }

    pub fn any_restarting(&self) -> bool {
        self.next_deadline().is_some()
    }

    /// The nodes whose grace period has expired.
    pub fn overdue(&self, now: Time) -> Vec<NodeId> {
        let is_due = |node: &Node| node.grace_until.is_some_and(|end| end <= now);
        self.nodes.iter().filter(|(_, node)| is_due(node)).map(|(id, _)| *id).collect()
    }

    pub fn next_deadline(&self) -> Option<Time> {
        self.nodes.values().filter_map(|node| node.grace_until).min()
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
        let state = &mut self.node(node).state;
        if !matches!(state, NodeState::Gone { .. }) {
            let fenced = *state == NodeState::FencedButMember;
            *state = NodeState::Gone { since: now, fenced };
        }
    }

    /// Whether the node is gone and a fencing is known to be the cause.
    pub fn is_fenced(&self, node: NodeId) -> bool {
        matches!(
            self.nodes.get(&node).map(|node| node.state),
            Some(NodeState::Gone { fenced: true, .. })
        )
    }

    pub fn rejoined(&mut self, now: Time, node: NodeId) {
        self.node(node).rejoined_at = Some(now);
        let state = &mut self.node(node).state;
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
        self.nodes
            .get(&node)
            .and_then(|node| node.rejoined_at)
            .is_some_and(|at| now.since(at) < LATE_RESULT_WINDOW)
    }

    /// Records a successful fencing. `outlived` says whether it may predate the node's latest
    /// rejoin and thus not cover a later loss. With `None`, a notification inherits the value of
    /// the reply just before it.
    pub fn fenced(&mut self, now: Time, node: NodeId, outlived: Option<bool>) -> FencingEffect {
        let node = self.node(node);
        if let Some(outlived) = outlived {
            node.outlived_at = outlived.then_some(now);
        }
        let is_recent = |at| now.since(at) < DUPLICATE_WINDOW;
        let is_duplicate = node.fenced_at.replace(now).is_some_and(is_recent);
        let is_old = node.outlived_at.is_some_and(is_recent);
        let state = &mut node.state;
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

/// The cluster node that holds, or last held, a remote node's connection.
#[derive(Debug)]
pub(super) struct ConnectionHost {
    pub name: String,
    pub lost_at: Option<Time>,
}

#[cfg(test)]
mod tests {
    use super::*;

    const N: NodeId = NodeId(2);

    fn at(seconds: u64) -> Time {
        Time::from_millis(seconds * 1000)
    }

    /// Records a loss and returns whether fencing explains it.
    fn lose(nodes: &mut Nodes, seconds: u64) -> bool {
        nodes.lost(at(seconds), N);
        nodes.is_fenced(N)
    }

    #[test]
    fn a_fencing_explains_the_loss_that_follows() {
        let mut nodes = Nodes::default();
        assert_eq!(nodes.fenced(at(10), N, None), FencingEffect::Down);
        assert!(lose(&mut nodes, 12));
        nodes.rejoined(at(15), N);
        assert!(!lose(&mut nodes, 20), "the next loss is a new one");
    }

    #[test]
    fn a_fencing_explains_the_loss_before_it() {
        let mut nodes = Nodes::default();
        assert!(!lose(&mut nodes, 12));
        assert_eq!(nodes.fenced(at(13), N, None), FencingEffect::Down);
        // The controller left earlier and now the node does; this is the same loss.
        assert!(lose(&mut nodes, 14));
        nodes.rejoined(at(15), N);
        assert!(!lose(&mut nodes, 20));
    }

    #[test]
    fn a_node_that_is_back_already_is_not_down() {
        let mut nodes = Nodes::default();
        nodes.lost(at(12), N);
        nodes.rejoined(at(15), N);
        assert_eq!(nodes.fenced(at(15), N, None), FencingEffect::AlreadyRejoined);
        assert!(!lose(&mut nodes, 16), "it was up: this is a failure");
        nodes.rejoined(at(15), N);
        assert_eq!(nodes.fenced(at(17), N, None), FencingEffect::AlreadyRejoined);
        assert_eq!(nodes.fenced(at(30), N, None), FencingEffect::Down, "a separate fencing");
    }

    #[test]
    fn a_duplicate_fencing_result_is_ignored() {
        let mut nodes = Nodes::default();
        nodes.lost(at(12), N);
        assert_eq!(nodes.fenced(at(15), N, None), FencingEffect::Down);
        assert_eq!(nodes.fenced(at(15), N, None), FencingEffect::Down);
        nodes.rejoined(at(15), N);
        assert_eq!(nodes.fenced(at(15), N, None), FencingEffect::AlreadyRejoined);
        assert!(!lose(&mut nodes, 16));
    }

    #[test]
    fn only_a_node_that_never_ran_alone_ignores_its_own_fencing() {
        assert!(Nodes::default().predates_start(true));
        assert!(!Nodes::default().predates_start(false));
        let mut nodes = Nodes::default();
        nodes.lost(at(1), N);
        assert!(!nodes.predates_start(true));
        let mut nodes = Nodes::default();
        nodes.note_ran_alone();
        assert!(!nodes.predates_start(true));
    }

    #[test]
    fn an_old_loss_explains_nothing() {
        let mut nodes = Nodes::default();
        nodes.lost(at(12), N);
        nodes.rejoined(at(15), N);
        assert_eq!(nodes.fenced(at(4000), N, None), FencingEffect::Down);
    }

    #[test]
    fn a_reboot_unnoticed_by_the_ring_does_not_cover_a_later_loss() {
        let mut nodes = Nodes::default();
        nodes.fenced(at(10), N, None);
        nodes.rejoined(at(15), N);
        assert!(!lose(&mut nodes, 60));
    }

    #[test]
    fn phases_advance_one_by_one() {
        let mut nodes = Nodes::default();
        let node = NodeId(1);
        nodes.set_phase(node, Phase::Integrated);
        assert_eq!(nodes.phase(node), Phase::None);
        nodes.set_phase(node, Phase::Welcomed);
        nodes.set_phase(node, Phase::Integrated);
        assert_eq!((nodes.phase(node), nodes.count(Phase::Integrated)), (Phase::Integrated, 1));
        nodes.set_phase(node, Phase::None);
        assert_eq!(nodes.phase(node), Phase::None);
    }
}
