//! Turns changes of the peer cache into node events. This file decides whether a node has failed.

use std::time::Duration;

use base::{NodeId, Now};

use super::state::NodeState;
use super::{Expected, Nodes, Phase};
use crate::cluster::peers::{Change, Peer, PeerChange, State as PeerState};

/// How long a member has to restart its controller. Pacemaker's controller announces itself after
/// about 1 s, Quorate's after 0.1 s.
pub const GRACE: Duration = Duration::from_millis(2000);

/// An executed action of the current transition that takes a node down.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DownAction {
    Fencing,
    Shutdown { id: i32, is_confirmed: bool },
}

/// The state of this controller, as far as it affects what a peer's change means.
#[derive(Clone, Copy, Debug, Default)]
pub struct Circumstances {
    pub is_dc: bool,
    /// This controller is exiting, so it does not act on changes of other controllers.
    pub is_stopping: bool,
    /// The peer is this node.
    pub is_own: bool,
    pub down_action: Option<DownAction>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NodeEvent {
    /// The node is in the ring and its controller runs. If `has_returned` is false, it was already
    /// active and only its name has become known.
    Active { has_returned: bool },
    /// The node joined or left the ring.
    RingChanged { was: Option<PeerState> },
    /// Its controller started or exited. If `node_left` is false, the node's transient attributes
    /// are still valid.
    ControllerChanged { node_left: bool },
    /// No controller is restarting any more.
    RestartsEnded,
    /// What the change means for the node's resources. This is the last event of a change.
    PresenceChanged(PresenceChange),
}

/// How a node or its controller has arrived or left. For a departure, it gives the reason.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PresenceChange {
    /// The node or its controller appeared.
    Appeared,
    /// Only its controller exited, and it has [`GRACE`] to restart.
    Restarting,
    /// It left while the transition fences it. The fencer's result decides.
    AwaitsFencing,
    /// It left because the transition shuts it down. `completes` is the id of the action to
    /// confirm; it is set once both the node and its controller are gone.
    ShutDown { completes: Option<i32> },
    /// It left because it was fenced.
    Fenced,
    /// It left unexpectedly.
    Failed,
}

impl Nodes {
    /// Records a change of a peer and returns the resulting events.
    pub fn peer_changed(
        &mut self,
        now: Now,
        change: &PeerChange,
        local: Circumstances,
    ) -> Vec<NodeEvent> {
        let PeerChange { peer, what } = change;
        let (id, is_member) = (peer.id, peer.state == Some(PeerState::Member));
        self.times.changed(now, change);
        if !peer.online {
            self.node(id).sync_failed = false;
        }
        if peer.is_active() || is_member && matches!(what, Change::State(_)) {
            self.node(id).is_pending = !peer.is_active();
        }
        let mut events = Vec::new();
        let Some(name) = &peer.name else { return events };
        // `what` holds the previous value: `Online(true)` means that the controller has exited.
        let was_restarting = self.is_restarting(id);
        if peer.is_active() {
            self.rejoined(now.mono, id);
            events.push(NodeEvent::Active { has_returned: *what != Change::Name });
        } else if matches!(what, Change::State(Some(PeerState::Member)) | Change::Online(true)) {
            self.lost(now.mono, id);
        }
        let appeared = match *what {
            // The peer has dropped the offer, which was addressed to its former name.
            Change::Name if peer.is_active() && self.phase(id) == Phase::Welcomed => {
                self.node(id).phase = Phase::None;
                true
            }
            Change::Name => return events,
            Change::State(was) => {
                if is_member {
                    self.unrecorded.remove(name);
                }
                events.push(NodeEvent::RingChanged { was });
                is_member
            }
            Change::Online(_) => {
                if peer.online && !local.is_dc {
                    // In case this node becomes DC: the peer is expected to be up until it
                    // announces a shutdown or is fenced.
                    self.node(id).expected = Some(Expected::Member);
                }
                let node_left = peer.went_down || !is_member || self.is_expected_down(id);
                events.push(NodeEvent::ControllerChanged { node_left });
                if local.is_stopping || local.is_own && !peer.online {
                    return events;
                }
                peer.online
            }
        };
        if peer.online || !is_member {
            if was_restarting && self.end_grace(id) {
                events.push(NodeEvent::RestartsEnded);
            }
        } else if *what == Change::Online(true)
            && !self.is_expected_down(id)
            && local.down_action.is_none()
        {
            let node = self.node(id);
            node.state = node.state.grace_started(now.mono + GRACE);
            node.phase = Phase::None;
            events.push(NodeEvent::PresenceChanged(PresenceChange::Restarting));
            return events;
        }
        let presence = if appeared { PresenceChange::Appeared } else { self.departed(peer, local) };
        events.push(NodeEvent::PresenceChanged(presence));
        events
    }

    /// Ends a node's grace period. Returns whether no other controller is restarting.
    pub fn end_grace(&mut self, id: NodeId) -> bool {
        let node = self.node(id);
        node.state = node.state.grace_ended();
        !self.any_restarting()
    }

    /// Decides why a node or its controller left. On the DC, the node also leaves the join round.
    pub fn departed(&mut self, peer: &Peer, local: Circumstances) -> PresenceChange {
        let node = self.node(peer.id);
        let presence = match (local.down_action, node.state) {
            (Some(DownAction::Fencing), _) => PresenceChange::AwaitsFencing,
            (Some(DownAction::Shutdown { .. }), _) if peer.online => {
                return PresenceChange::ShutDown { completes: None };
            }
            (Some(DownAction::Shutdown { id, is_confirmed }), _) => {
                let is_gone = peer.state != Some(PeerState::Member);
                PresenceChange::ShutDown { completes: (is_gone && !is_confirmed).then_some(id) }
            }
            (None, NodeState::Down { .. }) if !node.is_pending => PresenceChange::Fenced,
            (None, _) => PresenceChange::Failed,
        };
        if local.is_dc {
            node.phase = Phase::None;
            if matches!(presence, PresenceChange::ShutDown { .. }) {
                node.expected = Some(Expected::Down);
            } else if presence == PresenceChange::AwaitsFencing
                && node.expected == Some(Expected::Down)
                && !matches!(node.state, NodeState::Down { .. })
            {
                // Its shutdown has not finished, so only a fencing result may mark it down.
                node.expected = Some(Expected::Member);
            }
        }
        presence
    }
}
