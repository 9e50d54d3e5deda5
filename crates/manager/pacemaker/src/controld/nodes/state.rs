//! The state of one cluster node, and how each event changes it.
//!
//! Fencing a node causes three events from different sources: the node leaves the ring, the fencer
//! reports the result, and the node rejoins. They arrive in any order, and a fast node rejoins
//! before the other two. Without this state, a late loss would look like a new failure and cause a
//! second fencing, and a late result would mark a running node as down.
//!
//! For safety, a loss counts as fenced only if fencing certainly caused it.

use std::time::Duration;

use base::Time;

/// How long after a loss a fencing result may still refer to it although the node has rejoined.
/// Longer than any fence device takes.
pub(super) const LATE_RESULT_WINDOW: Duration = Duration::from_secs(600);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum NodeState {
    /// No loss is known. `lost` is the time of an earlier loss that no fencing has explained.
    Member { lost: Option<Time> },
    /// Its controller exited while the node stayed in the ring. pacemakerd restarts the controller
    /// and the resources keep running, so the node counts as lost only after `until`.
    Restarting { since: Time, until: Time, fenced: bool },
    /// The node or its controller left, and resources may still be running there.
    Lost { since: Time },
    /// The fencer has reported success, but the loss that the fencing causes is still to come.
    BeingFenced,
    /// The node left and was fenced.
    Down { since: Time },
}

/// What a fencing result means for the node's current state.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FencingEffect {
    Down,
    AlreadyRejoined,
}

/// How a successful fencing result relates to earlier events.
#[derive(Clone, Copy, Debug)]
pub(super) struct FencingResult {
    /// The same result has just arrived by another path.
    pub is_duplicate: bool,
    /// It may predate the node's latest rejoin.
    pub is_old: bool,
}

impl Default for NodeState {
    fn default() -> NodeState {
        NodeState::Member { lost: None }
    }
}

impl NodeState {
    /// The end of the grace period, if the node's controller is restarting.
    pub(super) fn restart_deadline(self) -> Option<Time> {
        match self {
            NodeState::Restarting { until, .. } => Some(until),
            _ => None,
        }
    }

    /// The node, or its controller, left.
    pub(super) fn left(self, now: Time) -> NodeState {
        match self {
            NodeState::Member { .. } => NodeState::Lost { since: now },
            NodeState::BeingFenced => NodeState::Down { since: now },
            NodeState::Restarting { .. } | NodeState::Lost { .. } | NodeState::Down { .. } => self,
        }
    }

    /// The controller that has just left may return before `until`.
    pub(super) fn grace_started(self, until: Time) -> NodeState {
        match self.grace_ended() {
            NodeState::Lost { since } => NodeState::Restarting { since, until, fenced: false },
            NodeState::Down { since } => NodeState::Restarting { since, until, fenced: true },
            present => present,
        }
    }

    pub(super) fn grace_ended(self) -> NodeState {
        match self {
            NodeState::Restarting { since, fenced: false, .. } => NodeState::Lost { since },
            NodeState::Restarting { since, fenced: true, .. } => NodeState::Down { since },
            other => other,
        }
    }

    /// The node is in the ring and its controller runs.
    pub(super) fn rejoined(self) -> NodeState {
        let lost = match self {
            NodeState::Member { lost } => lost,
            NodeState::Lost { since } => Some(since),
            NodeState::Restarting { since, fenced, .. } => (!fenced).then_some(since),
            NodeState::BeingFenced | NodeState::Down { .. } => None,
        };
        NodeState::Member { lost }
    }

    /// The fencer reported success.
    pub(super) fn fenced(self, now: Time, result: FencingResult) -> (NodeState, FencingEffect) {
        match self {
            NodeState::Member { .. } if result.is_duplicate => {
                (self, FencingEffect::AlreadyRejoined)
            }
            NodeState::Member { lost: Some(lost) } if now.since(lost) < LATE_RESULT_WINDOW => {
                (NodeState::Member { lost: None }, FencingEffect::AlreadyRejoined)
            }
            // Its controller has started during the fencing, so no loss needs to follow.
            NodeState::Member { .. } if result.is_old => (self, FencingEffect::AlreadyRejoined),
            NodeState::Member { .. } | NodeState::BeingFenced => {
                (NodeState::BeingFenced, FencingEffect::Down)
            }
            _ if result.is_old => (self, FencingEffect::AlreadyRejoined),
            NodeState::Restarting { since, until, .. } => {
                (NodeState::Restarting { since, until, fenced: true }, FencingEffect::Down)
            }
            NodeState::Lost { since } | NodeState::Down { since } => {
                (NodeState::Down { since }, FencingEffect::Down)
            }
        }
    }
}
