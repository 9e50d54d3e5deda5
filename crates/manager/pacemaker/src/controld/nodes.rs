//! The controller's record of each cluster node. Changes of the peer cache, quorum notifications,
//! join steps and fencing results go in, and [`NodeEvent`](events::NodeEvent)s come out. No other
//! module changes a record.
//!
//! [`state`] has the states of a node, [`events`] decides whether a node has failed, and
//! [`node_state`] describes a record for the CIB.

pub(super) mod events;
pub(super) mod node_state;
pub(super) mod state;
#[cfg(test)]
mod tests;
mod timestamps;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use base::{NodeId, Time};

use crate::cluster::peers::{Peer, PeerCache, State as PeerState};
use state::{FencingEffect, FencingResult, LATE_RESULT_WINDOW, NodeState};
use timestamps::MembershipTimes;

/// One fencing result can arrive twice within this time: as the reply to our request and as a
/// notification.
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

/// A step of the join protocol between the DC and one node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum JoinStep {
    /// The node announced itself, so its join starts from the beginning.
    Announced,
    Offered,
    Accepted,
    Rejected,
    /// Its CIB could not be fetched.
    SyncFailed,
    Acknowledged,
    /// It left between its request and the acknowledgement.
    Missed,
    Confirmed,
    /// Its confirmation belongs to another round.
    Outdated,
}

/// The `expected` attribute of a `<node_state>`. Losing a node that is expected down is not a
/// failure.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Expected {
    Member,
    Down,
    Pending,
    Nack,
}

#[derive(Debug, Default)]
struct Node {
    state: NodeState,
    phase: Phase,
    expected: Option<Expected>,
    /// Its CIB could not be fetched, so its join requests are rejected until it leaves.
    sync_failed: bool,
    /// Its controller has not appeared since it last entered the ring. Starts may wait for its probes.
    is_pending: bool,
    /// When the latest fencing result arrived.
    fenced_at: Option<Time>,
    /// When a fencing result arrived that may predate the node's latest rejoin.
    outlived_at: Option<Time>,
    rejoined_at: Option<Time>,
}

impl Node {
    /// A phase can only advance by one step.
    fn advance(&mut self, phase: Phase) {
        if phase as i8 == self.phase as i8 + 1 {
            self.phase = phase;
        }
    }
}

#[derive(Debug, Default)]
pub struct Nodes {
    nodes: BTreeMap<NodeId, Node>,
    times: MembershipTimes,
    /// Nodes whose controller left in the CPG membership change being handled.
    leaving: Vec<NodeId>,
    /// The names of fenced nodes that the next DC has to mark as down. Their ids may be unknown.
    unrecorded: BTreeSet<String>,
    /// Since its controller started, this node may have run resources without the others.
    ran_alone: bool,
}

impl Nodes {
    fn node(&mut self, id: NodeId) -> &mut Node {
        self.nodes.entry(id).or_default()
    }

    // --- membership and quorum ----------------------------------------------------------------

    /// Records which controllers leave in the current CPG membership change, before the change of
    /// each peer is handled.
    pub fn set_leaving(&mut self, nodes: &[NodeId]) {
        nodes.clone_into(&mut self.leaving);
    }

    pub fn is_leaving(&self, id: NodeId) -> bool {
        self.leaving.contains(&id)
    }

    /// The node, or its controller, left.
    pub fn lost(&mut self, now: Time, id: NodeId) {
        self.ran_alone = true;
        let node = self.node(id);
        node.state = node.state.left(now);
    }

    /// The target of a fencing request is absent, although this controller may have seen no loss. If
    /// it joins before the result arrives, no further loss follows.
    pub fn note_absent(&mut self, now: Time, id: NodeId) {
        let node = self.node(id);
        if let NodeState::Member { .. } = node.state {
            node.state = node.state.left(now);
        }
    }

    fn rejoined(&mut self, now: Time, id: NodeId) {
        let node = self.node(id);
        node.rejoined_at = Some(now);
        node.state = node.state.rejoined();
    }

    /// A quorum notification has been applied to `peers`. Inactive nodes leave the join round.
    pub fn ring_changed(&mut self, peers: &PeerCache) {
        for peer in peers.iter().filter(|peer| !peer.is_active()) {
            self.node(peer.id).phase = Phase::None;
        }
    }

    /// The node announced a shutdown or was ordered to shut down, or another controller recorded
    /// its fencing.
    pub fn expect_down(&mut self, id: NodeId) {
        self.node(id).expected = Some(Expected::Down);
    }

    fn is_expected_down(&self, id: NodeId) -> bool {
        self.nodes.get(&id).is_some_and(|node| node.expected == Some(Expected::Down))
    }

    pub fn is_restarting(&self, id: NodeId) -> bool {
        self.nodes.get(&id).is_some_and(|node| node.state.restart_deadline().is_some())
    }

    pub fn any_restarting(&self) -> bool {
        self.next_deadline().is_some()
    }

    /// The nodes whose controller has not restarted within [`GRACE`](events::GRACE).
    pub fn overdue(&self, now: Time) -> Vec<NodeId> {
        let is_due = |node: &Node| node.state.restart_deadline().is_some_and(|end| end <= now);
        self.nodes.iter().filter(|(_, node)| is_due(node)).map(|(id, _)| *id).collect()
    }

    pub fn next_deadline(&self) -> Option<Time> {
        self.nodes.values().filter_map(|node| node.state.restart_deadline()).min()
    }

    // --- joins --------------------------------------------------------------------------------

    /// Whether a node has left, and this controller does not know what its resource manager did. It
    /// may run resources, so the CIB's record must stay, or `startup-fencing` must apply.
    pub fn is_unknown(&self, peer: &Peer) -> bool {
        peer.state == Some(PeerState::Lost)
            && self.nodes.get(&peer.id).is_none_or(|it| it.expected.is_none())
    }

    /// The DC starts a new round.
    pub fn round_started(&mut self) {
        self.nodes.values_mut().for_each(|node| node.phase = Phase::None);
    }

    pub fn join_step(&mut self, id: NodeId, step: JoinStep) {
        let node = self.node(id);
        match step {
            JoinStep::Announced => node.phase = Phase::None,
            JoinStep::Offered => node.phase = Phase::Welcomed,
            JoinStep::Accepted => {
                node.advance(Phase::Integrated);
                node.expected = Some(Expected::Member);
            }
            JoinStep::Rejected => {
                node.phase = Phase::Nack;
                node.expected = Some(Expected::Nack);
            }
            JoinStep::SyncFailed => node.sync_failed = true,
            JoinStep::Acknowledged => {
                node.advance(Phase::Finalized);
                node.expected = Some(Expected::Member);
            }
            JoinStep::Missed => node.expected = Some(Expected::Pending),
            JoinStep::Confirmed => node.advance(Phase::Confirmed),
            JoinStep::Outdated => node.phase = Phase::Nack,
        }
    }

    /// Removes the nodes that have not answered their offer from this round.
    pub fn offers_expired(&mut self) {
        for node in self.nodes.values_mut().filter(|node| node.phase == Phase::Welcomed) {
            node.phase = Phase::None;
        }
    }

    /// This node accepted `id` as its DC.
    pub fn dc_accepted(&mut self, id: NodeId, is_leaving: bool) {
        self.node(id).expected = Some(if is_leaving { Expected::Down } else { Expected::Member });
    }

    pub fn phase(&self, id: NodeId) -> Phase {
        self.nodes.get(&id).map_or(Phase::None, |node| node.phase)
    }

    pub fn count(&self, phase: Phase) -> usize {
        self.nodes.values().filter(|node| node.phase == phase).count()
    }

    pub fn sync_failed(&self, id: NodeId) -> bool {
        self.nodes.get(&id).is_some_and(|node| node.sync_failed)
    }

    // --- fencing ------------------------------------------------------------------------------

    /// Records a successful fencing. `outlived` says whether it may predate the node's latest
    /// rejoin and thus not cover a later loss. With `None`, a notification inherits the value of
    /// the reply just before it.
    pub fn fenced(&mut self, now: Time, node: NodeId, outlived: Option<bool>) -> FencingEffect {
        let node = self.node(node);
        if let Some(outlived) = outlived {
            node.outlived_at = outlived.then_some(now);
        }
        let is_recent = |at| now.since(at) < DUPLICATE_WINDOW;
        let result = FencingResult {
            is_duplicate: node.fenced_at.replace(now).is_some_and(is_recent),
            is_old: node.outlived_at.is_some_and(is_recent),
        };
        let (state, effect) = node.state.fenced(now, result);
        node.state = state;
        effect
    }

    /// This controller records a fenced node as down, without waiting for its controller to leave.
    pub fn mark_down(&mut self, peers: &mut PeerCache, id: NodeId, name: &str) {
        peers.set_fenced(id, name);
        let node = self.node(id);
        node.phase = Phase::None;
        node.expected = Some(Expected::Down);
    }

    /// A node was fenced while no DC could record it.
    pub fn add_unrecorded(&mut self, name: String) {
        self.unrecorded.insert(name);
    }

    /// Call when a DC exists again.
    pub fn take_unrecorded(&mut self) -> BTreeSet<String> {
        std::mem::take(&mut self.unrecorded)
    }

    /// Whether the node rejoined within [`LATE_RESULT_WINDOW`].
    pub fn rejoined_recently(&self, now: Time, node: NodeId) -> bool {
        self.nodes
            .get(&node)
            .and_then(|node| node.rejoined_at)
            .is_some_and(|at| now.since(at) < LATE_RESULT_WINDOW)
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
}
