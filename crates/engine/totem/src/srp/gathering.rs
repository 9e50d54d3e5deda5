//! The state of the membership agreement: known nodes, failed nodes and nodes that agree.
//!
//! Source: `spec/totem.md` §5.2 to §5.4.

use crate::Config;
use crate::wire::{Join, MAX_PROCESSORS};
use base::{NodeId, Time};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The join interval doubles, but only up to this fraction of the consensus timeout. Without the
/// back-off, 32 nodes waiting for one dead node exchange half a million messages.
const JOIN_INTERVAL_DIVISOR: u32 = 8;

/// The largest accepted jump of the ring sequence number: a billion rings.
const RING_SEQ_JUMP_MAX: u64 = 1 << 32;

pub(super) fn join_interval_max(config: &Config) -> Duration {
    (config.consensus / JOIN_INTERVAL_DIVISOR).max(config.join)
}

fn add(list: &mut Vec<NodeId>, node: NodeId) {
    if !list.contains(&node) && list.len() < MAX_PROCESSORS {
        list.push(node);
    }
}

fn same_set(a: &[NodeId], b: &[NodeId]) -> bool {
    let set = |list: &[NodeId]| list.iter().copied().collect::<BTreeSet<_>>();
    set(a) == set(b)
}

fn subset(part: &[NodeId], whole: &[NodeId]) -> bool {
    part.iter().all(|node| whole.contains(node))
}

#[derive(Debug)]
pub(super) struct Gathering {
    me: NodeId,
    /// All known nodes ("processors" in Totem), including the failed ones.
    pub(super) proc_list: Vec<NodeId>,
    pub(super) failed_list: Vec<NodeId>,
    /// Nodes whose join message had the same two lists as ours.
    pub(super) consensus: BTreeSet<NodeId>,
    /// This node missed frames for more than `fail_recv_const` rotations.
    failed_to_recv: bool,
    join_interval: Duration,
    rng: StdRng,
    /// Members that sent a leave message.
    pub(super) leavers: BTreeSet<NodeId>,
    /// Members that have sent from another ring, and so may have restarted.
    pub(super) in_other_ring: BTreeSet<NodeId>,
    /// The latest failed list of each node whose list this node does not adopt.
    foreign_failed: BTreeMap<NodeId, Vec<NodeId>>,
    /// The consensus timeout begins at this time at the earliest.
    pub(super) consensus_from: Time,
    /// The end of the one wait after a pause that each change of the membership allows.
    pub(super) listens_until: Option<Time>,
    pub(super) highest_ring_seq: u64,
}

impl Gathering {
    pub(super) fn new(me: NodeId, ring_seq: u64, seed: u64) -> Gathering {
        Gathering {
            me,
            proc_list: vec![me],
            failed_list: Vec::new(),
            consensus: BTreeSet::new(),
            failed_to_recv: false,
            join_interval: Duration::ZERO,
            rng: StdRng::seed_from_u64(seed),
            leavers: BTreeSet::new(),
            in_other_ring: BTreeSet::new(),
            foreign_failed: BTreeMap::new(),
            consensus_from: Time::ZERO,
            listens_until: None,
            highest_ring_seq: ring_seq,
        }
    }

    pub(super) fn start(&mut self, config: &Config) {
        self.add_processor(self.me);
        self.join_interval = config.join;
        self.reset_consensus();
    }

    /// Resets the lists to the members of the ring that has formed.
    pub(super) fn finish(&mut self, members: &[NodeId]) {
        self.proc_list = members.to_vec();
        self.failed_list.clear();
        self.consensus.clear();
        self.in_other_ring.clear();
        self.foreign_failed.clear();
        self.consensus_from = Time::ZERO;
        self.listens_until = None;
    }

    pub(super) fn processors(&self) -> &[NodeId] {
        &self.proc_list
    }

    pub(super) fn add_processor(&mut self, node: NodeId) {
        add(&mut self.proc_list, node);
    }

    pub(super) fn has_failed_nodes(&self) -> bool {
        !self.failed_list.is_empty()
    }

    /// A random delay below `limit`, which must not be zero.
    pub(super) fn join_delay(&mut self, limit: Duration) -> Duration {
        self.rng.random_range(Duration::ZERO..limit)
    }

    pub(super) fn next_join_interval(&mut self, config: &Config) -> Duration {
        self.join_interval = (self.join_interval * 2).clamp(config.join, join_interval_max(config));
        self.join_interval
    }

    pub(super) fn join_message(&self, ring_seq: u64) -> Join {
        Join {
            system_from: self.me,
            ring_seq,
            proc_list: self.proc_list.clone(),
            failed_list: self.failed_list.clone(),
        }
    }

    /// A leave message is a join message whose failed list ends with the sender.
    pub(super) fn leave_message(&mut self, ring_seq: u64) -> Join {
        self.failed_list.retain(|id| *id != self.me);
        self.failed_list.push(self.me);
        let mut join = self.join_message(ring_seq);
        join.proc_list.retain(|id| *id != self.me);
        join
    }

    pub(super) fn has_same_lists(&self, join: &Join) -> bool {
        same_set(&join.proc_list, &self.proc_list) && same_set(&join.failed_list, &self.failed_list)
    }

    pub(super) fn lacks_processors_of(&self, join: &Join) -> bool {
        !subset(&join.proc_list, &self.proc_list)
    }

    /// Ring sequence numbers only grow, by four per ring, and are stored on disk. Without this
    /// check, a single forged packet could exhaust them permanently.
    pub(super) fn is_plausible_ring_seq(&self, ring_seq: u64) -> bool {
        ring_seq.saturating_sub(self.highest_ring_seq) <= RING_SEQ_JUMP_MAX
    }

    /// Merges a join message's lists into ours. Returns whether ours changed.
    ///
    /// The failed list is ignored unless the sender is in `members`, our last ring. An ignored list
    /// does not count as a change. Otherwise two nodes with different lists would answer each
    /// other's join messages indefinitely.
    pub(super) fn merge_lists(&mut self, join: &Join, members: &[NodeId]) -> bool {
        let has_new_nodes = !subset(&join.proc_list, &self.proc_list)
            || !subset(&join.failed_list, &self.failed_list);
        if !has_new_nodes || self.failed_list.contains(&join.system_from) {
            return false;
        }
        let before = (self.proc_list.len(), self.failed_list.len());
        for node in &join.proc_list {
            add(&mut self.proc_list, *node);
        }
        if join.failed_list.contains(&self.me) {
            add(&mut self.failed_list, join.system_from);
        } else if members.contains(&join.system_from) {
            // Only trust the failed list of a member of our ring.
            for node in &join.failed_list {
                add(&mut self.failed_list, *node);
            }
        }
        before != (self.proc_list.len(), self.failed_list.len())
    }

    /// The members of the next ring: known nodes that have not failed.
    pub(super) fn candidates(&self) -> Vec<NodeId> {
        self.proc_list.iter().copied().filter(|id| !self.failed_list.contains(id)).collect()
    }

    pub(super) fn consensus_agreed(&self) -> bool {
        self.candidates().iter().all(|id| self.consensus.contains(id))
    }

    pub(super) fn note_agreement(&mut self, node: NodeId) {
        if self.proc_list.contains(&node) {
            self.consensus.insert(node);
        }
    }

    pub(super) fn reset_consensus(&mut self) {
        self.consensus = BTreeSet::from([self.me]);
    }

    /// Called on consensus. Returns whether this node creates the commit token. A node that failed
    /// to receive forms a ring of its own.
    pub(super) fn conclude(&mut self) -> bool {
        if std::mem::take(&mut self.failed_to_recv) {
            self.proc_list = vec![self.me];
            self.failed_list.clear();
        }
        self.candidates().iter().min() == Some(&self.me)
    }

    /// The candidates that have not agreed.
    pub(super) fn unresponsive(&self) -> Vec<NodeId> {
        self.candidates().into_iter().filter(|node| !self.consensus.contains(node)).collect()
    }

    /// Call it for a join message whose failed list this node does not adopt.
    pub(super) fn note_foreign_list(&mut self, join: &Join) {
        if self.proc_list.contains(&join.system_from) {
            self.foreign_failed.insert(join.system_from, join.failed_list.clone());
        }
    }

    /// Whether [`note_foreign_list`](Self::note_foreign_list) has a list of this node.
    pub(super) fn has_list_of(&self, node: NodeId) -> bool {
        self.foreign_failed.contains_key(&node)
    }

    /// The smallest part of the `silent` nodes without which another of them agrees.
    ///
    /// Two nodes of other rings that do not reach each other list each other as failed, so neither
    /// agrees with this node. If it failed both, every merge would end with the same small rings.
    /// All nodes must choose the same part, so the higher id loses a tie.
    pub(super) fn compromise(&self, silent: &[NodeId]) -> Option<Vec<NodeId>> {
        let lists = silent.iter().filter_map(|node| self.foreign_failed.get(node));
        let lists = lists.filter(|failed| subset(&self.failed_list, failed));
        lists
            .map(|all| {
                Vec::from_iter(all.iter().copied().filter(|it| !self.failed_list.contains(it)))
            })
            .filter(|more| !more.is_empty() && subset(more, silent))
            .min_by_key(|more| (more.len(), Reverse(more.iter().max().copied())))
    }

    pub(super) fn fail(&mut self, node: NodeId) {
        add(&mut self.failed_list, node);
    }

    pub(super) fn fail_to_receive(&mut self) {
        self.failed_to_recv = true;
        if !self.failed_list.contains(&self.me) {
            self.failed_list.push(self.me);
        }
    }
}
