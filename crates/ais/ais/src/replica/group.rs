//! Follows the CPG group and the ring, and gives each round an id that all members agree on. A
//! *round* lasts from one change of the membership or of quorum to the next.

use std::collections::BTreeSet;

use base::NodeId;

use crate::ids::Process;
use crate::wire;

wire! {
    /// A ring of the engine.
    pub struct Ring {
        /// Greater than the number of every earlier ring of its members.
        pub number: u64,
        pub members: BTreeSet<NodeId>,
    }
}

#[derive(Default)]
pub(super) struct Group {
    ring: Option<Ring>,
    processes: BTreeSet<Process>,
    /// The processes that are still in the CPG group, but are ignored because they did not respond.
    excluded: BTreeSet<Process>,
    /// The number of rounds since the last join or new ring. Every member has seen that event, so
    /// all have the same count.
    rounds: u64,
}

impl Group {
    /// Returns false if nothing has changed.
    pub fn set_processes(&mut self, processes: BTreeSet<Process>) -> bool {
        if processes == self.processes {
            return false;
        } else if processes.is_subset(&self.processes) {
            self.rounds += 1;
            self.excluded.retain(|process| processes.contains(process));
        } else {
            self.forget_rounds();
        }
        self.processes = processes;
        true
    }

    /// Returns false if nothing has changed.
    pub fn set_ring(&mut self, ring: Ring) -> bool {
        let is_new = self.ring.as_ref() != Some(&ring);
        if is_new {
            self.ring = Some(ring);
            self.forget_rounds();
        }
        is_new
    }

    /// A process that joins has no record of earlier rounds and exclusions.
    fn forget_rounds(&mut self) {
        self.rounds = 0;
        self.excluded.clear();
    }

    /// Begins another round, without the `excluded` members.
    pub fn restart(&mut self, excluded: impl IntoIterator<Item = Process>) {
        self.rounds += 1;
        self.excluded.extend(excluded);
    }

    /// The id of the current round. `None` until there is a ring and `process` is a member.
    pub fn round(&self, process: Process) -> Option<u64> {
        let ring = self.ring.clone().filter(|_| self.is_member(process))?;
        Some(wire::hash(self.rounds, &wire::encode(&(ring, self.processes.clone()))))
    }

    pub fn ring_number(&self) -> u64 {
        self.ring.as_ref().map_or(0, |ring| ring.number)
    }

    pub fn ring_nodes(&self) -> impl Iterator<Item = NodeId> {
        self.ring.iter().flat_map(|ring| &ring.members).copied()
    }

    pub fn members(&self) -> impl Iterator<Item = Process> {
        self.processes.difference(&self.excluded).copied()
    }

    pub fn is_member(&self, process: Process) -> bool {
        self.processes.contains(&process) && !self.excluded.contains(&process)
    }

    /// The nodes in the ring on which no daemon runs.
    pub fn without_daemon(&self) -> BTreeSet<NodeId> {
        let has_process =
            |node: &NodeId| self.processes.iter().any(|process| process.node == *node);
        self.ring_nodes().filter(|node| !has_process(node)).collect()
    }

    /// The nodes whose daemon is excluded.
    pub fn excluded_nodes(&self) -> BTreeSet<NodeId> {
        self.excluded.iter().map(|process| process.node).collect()
    }
}
