//! What the witness stores about a cluster: the ring that has the vote, and who may inherit it.
//!
//! The vote passes only to a ring with a member of the previous one, which has thereby ended. So a
//! lease runs as long as its ring, and depends on no clock.
//!
//! Source: `spec/witness.md` §8.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::partition::{Partition, Report};
use crate::wire::{Algorithm, Revision, Ring};

/// The default is the lease of a cluster that has just enrolled.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Lease {
    pub ring: Ring,
    /// Empty until all nodes have connected together. Until then, one may use another witness.
    pub members: BTreeSet<u32>,
    /// The members that missed an earlier lease, and are not known to have received the CIB since.
    pub newcomers: BTreeSet<u32>,
    /// The highest numbers that the other members have reported.
    pub newest: Revision,
}

impl Lease {
    /// The lease for a cluster of which the witness has no record.
    pub(crate) fn first(partition: &Partition<'_>) -> Lease {
        Lease { ring: partition.ring, members: partition.members.clone(), ..Lease::default() }
    }

    pub(crate) fn is_held_by(&self, partition: &Partition<'_>) -> bool {
        (self.ring, &self.members) == (partition.ring, partition.members)
    }

    pub(crate) fn is_within(&self, partition: &Partition<'_>) -> bool {
        !self.members.is_empty() && self.members.is_subset(partition.members)
    }

    /// Whether the partition may have the vote next.
    pub(crate) fn admits(&self, algorithm: Algorithm, partition: &Partition<'_>) -> bool {
        // A paused node reports a ring that has ended long ago. The numbers are not needed if all
        // holders report, so a cluster whose numbers have started again recovers.
        let is_later = partition.ring.seq > self.ring.seq
            || self.members.iter().all(|node| partition.client(*node).is_some());
        // A change at the moment of a split may have reached only a minority. Without a witness, the
        // majority would go on, too.
        let is_heir = |it: &&Report| {
            self.is_current(it)
                || partition.is_majority()
                    && self.members.contains(&it.node)
                    && !self.newcomers.contains(&it.node)
        };
        let has_heir = self.is_within(partition)
            || !algorithm.needs_vote(partition.size(), partition.configured.len())
            || partition.clients.iter().any(is_heir);
        self.is_held_by(partition) || partition.is_whole() || (is_later && has_heir)
    }

    /// A client without leases reports no revision, so its membership must do.
    fn is_current(&self, client: &Report) -> bool {
        let has_cib = |own: Revision| {
            // Changes without quorum raise the version, too.
            let has_missed_ring = (1..self.newest.last_quorum).contains(&own.last_quorum);
            own.version >= self.newest.version
                && !(has_missed_ring && self.newcomers.contains(&client.node))
        };
        self.members.contains(&client.node) && client.revision.is_none_or(has_cib)
    }

    /// The lease after the partition has got or kept the vote.
    pub(crate) fn passed_to(&self, partition: &Partition<'_>) -> Lease {
        if self.members.is_empty() && !partition.is_whole() && !partition.is_forced() {
            return self.clone();
        }
        let mut next = Lease::first(partition);
        let heirs = &(&self.members - &self.newcomers) & partition.members;
        if !heirs.is_empty() {
            (next.newcomers, next.newest) = (partition.members - &heirs, self.newest);
        }
        next.note_revisions(partition);
        for client in &partition.clients {
            if next.is_current(client) {
                next.newcomers.remove(&client.node);
            }
        }
        next.note_revisions(partition);
        next
    }

    /// The numbers fall only if no member can have the old ones, as after a restore from a backup.
    fn note_revisions(&mut self, partition: &Partition<'_>) {
        let heirs = self.members.difference(&self.newcomers);
        let revisions = heirs.map(|node| partition.client(*node).and_then(|it| it.revision));
        let highest = |a: Revision, b: Revision| Revision {
            version: a.version.max(b.version),
            last_quorum: a.last_quorum.max(b.last_quorum),
        };
        self.newest =
            revisions.map(|it| it.unwrap_or(self.newest)).fold(Revision::default(), highest);
    }
}
