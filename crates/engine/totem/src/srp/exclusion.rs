//! Keeps a sick node out of the ring, and keeps it from getting healthy nodes excluded.
//!
//! Totem trusts the failed list of every member. A node that misses join messages lists the healthy
//! nodes that sent them. So the caller says which nodes the transport has trouble with, and these
//! are marked as failed first. To the other members, all of this looks like an ordinary failure.

use super::{GatherReason, Srp, State, Timer};
use crate::Bytes;
use crate::wire::{self, Header, Join, Kind, Message};
use base::{NodeId, Time};
use std::collections::BTreeMap;

/// How often the leave message is sent, since the path is known to be bad.
const LEAVE_COPIES: usize = 3;

/// What the caller knows and wants about the other nodes.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Standing {
    /// The nodes to which the path has failed recently, or is silent.
    pub doubted: Vec<NodeId>,
    /// The nodes that must not be members.
    pub barred: Vec<NodeId>,
    /// This node forms a ring of its own, and sends nothing to the others.
    pub is_isolated: bool,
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

impl Srp {
    /// Replaces what is known about the other nodes. Forms a new ring if a member must go.
    pub fn set_standing(&mut self, now: Time, standing: Standing) {
        if standing.is_isolated && !self.exclusion.standing.is_isolated {
            let proc_list = self.memb.iter().copied().filter(|id| *id != self.me).collect();
            let (system_from, ring_seq) = (self.me, self.ring_id.seq);
            let leave = Join { system_from, ring_seq, proc_list, failed_list: vec![self.me] };
            let header = Header { nodeid: 0, ..self.own_header(Kind::Join) };
            let packet = Bytes::from(wire::encode(&header, &Message::Join(leave)));
            self.exclusion.farewell = vec![packet; LEAVE_COPIES];
        }
        self.exclusion.standing = standing;
        if self.gathering.candidates().into_iter().any(|node| self.is_barred(node)) {
            self.abort_recovery();
            self.enter_gather(now, GatherReason::Exclusion);
            self.drain_loopback(now);
        }
    }

    pub(super) fn is_barred(&self, node: NodeId) -> bool {
        let standing = &self.exclusion.standing;
        node != self.me && (standing.is_isolated || standing.barred.contains(&node))
    }

    pub(super) fn fail_barred_nodes(&mut self) {
        for node in self.gathering.candidates() {
            if self.is_barred(node) {
                self.gathering.fail(node);
            }
        }
    }

    /// If a doubted node lists as failed a node that is evidently well, the sender is the one that
    /// has failed. The result is the same as if it had listed this node.
    pub(super) fn review_join(&mut self, now: Time, is_leave: bool, join: &mut Join) {
        let Exclusion { standing: Standing { doubted, .. }, joined_at, .. } = &mut self.exclusion;
        let memory = self.config.token + self.config.consensus;
        joined_at.retain(|node, at| *node != join.system_from && now.since(*at) < memory);
        let is_well = |node: &NodeId| {
            joined_at.contains_key(node)
                && !doubted.contains(node)
                && !self.gathering.failed_list.contains(node)
        };
        if doubted.contains(&join.system_from) && join.failed_list.iter().any(is_well) {
            join.failed_list = vec![self.me];
        }
        if !is_leave && self.state != State::Operational && joined_at.len() < wire::MAX_PROCESSORS {
            joined_at.insert(join.system_from, now);
        }
    }

    /// Marks the nodes that have not agreed as failed; the doubted ones alone, if there are any.
    /// Returns false if the consensus timeout was extended instead.
    pub(super) fn fail_unresponsive(&mut self, now: Time) -> bool {
        let mut silent = self.gathering.unresponsive();
        let doubted = &self.exclusion.standing.doubted;
        if silent.iter().any(|node| doubted.contains(node)) {
            silent.retain(|node| doubted.contains(node));
            // Two nodes that cannot reach each other time out together. If some members heard one
            // first and some the other, both would be excluded.
            let yields =
                self.gathering.candidates().len() > 3 && silent.iter().all(|it| *it < self.me);
            if yields && !std::mem::replace(&mut self.exclusion.has_yielded, true) {
                self.timers.set(Timer::Consensus, now + self.config.join);
                return false;
            }
        }
        silent.into_iter().for_each(|node| self.gathering.fail(node));
        true
    }
}
