//! Keeps a sick node out of the ring, and keeps it from getting healthy nodes excluded.
//!
//! Totem trusts the failed list of every member. A node that misses join messages lists the healthy
//! nodes that sent them. So the caller says which nodes the transport has trouble with, and these
//! are marked as failed first. To the other members, all of this looks like an ordinary failure.

use crate::Bytes;
use crate::wire::{self, Join};
use base::{NodeId, Time};
use std::collections::BTreeMap;
use std::time::Duration;

/// How often the leave message is sent, since the path is known to be bad.
pub(super) const LEAVE_COPIES: usize = 3;

/// What the caller knows and wants about the other nodes.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Standing {
    /// The nodes to which the path has failed recently, or is silent.
    pub doubted: Vec<NodeId>,
    /// While this node is known to lose packets, the nodes that have answered it recently.
    pub blameless: Vec<NodeId>,
    /// The nodes that must not be members.
    pub barred: Vec<NodeId>,
    /// Whether this node itself is excluded.
    pub contact: Contact,
    /// Whether this node's ring has no quorum, so that the loss of a member does no harm.
    pub lacks_quorum: bool,
}

/// How this node treats all other nodes.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Contact {
    /// It merges with any ring that it finds.
    #[default]
    Normal,
    /// It forms a ring of its own, and sends nothing.
    Isolated,
    /// It announces its ring, but merges only when a join message lists it. An attempt to merge with
    /// nodes that bar it would only end in another ring of its own.
    Waiting,
}

impl Standing {
    pub(super) fn is_isolated(&self) -> bool {
        self.contact == Contact::Isolated
    }

    pub(super) fn is_waiting(&self) -> bool {
        self.contact == Contact::Waiting
    }
}

#[derive(Debug, Default)]
pub(super) struct Exclusion {
    pub(super) standing: Standing,
    /// When each node last sent a join message.
    joined_at: BTreeMap<NodeId, Time>,
    /// The consensus timeout has been extended for a node with a lower id.
    pub(super) has_yielded: bool,
    /// The leave messages that an isolated node has yet to send.
    pub(super) farewell: Vec<Bytes>,
}

impl Exclusion {
    /// Whether the sender is doubted, and lists as failed a node that is evidently well: one that
    /// has sent a join message within `memory`, and is not in `failed`.
    pub(super) fn blames_healthy_node(
        &mut self,
        now: Time,
        memory: Duration,
        join: &Join,
        failed: &[NodeId],
    ) -> bool {
        let (doubted, joined_at) = (&self.standing.doubted, &mut self.joined_at);
        joined_at.retain(|node, at| *node != join.system_from && now.since(*at) < memory);
        let is_well = |node: &NodeId| {
            joined_at.contains_key(node) && !doubted.contains(node) && !failed.contains(node)
        };
        doubted.contains(&join.system_from) && join.failed_list.iter().any(is_well)
    }

    pub(super) fn note_join(&mut self, now: Time, sender: NodeId) {
        if self.joined_at.len() < wire::MAX_PROCESSORS {
            self.joined_at.insert(sender, now);
        }
    }
}
