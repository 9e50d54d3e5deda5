//! Whether a partition has a right to quorum.

use status::partition::configuration_version;

use super::cluster::Cluster;
use super::coverage::Rare;
use super::facts::{Claim, Facts, Nodes, claim, reaches_witness, ring_of};
use super::obstacles::configuration;

#[derive(Default)]
pub(super) struct Entitlement {
    /// The nodes that have been in every partition with quorum since it was last calm.
    current: Nodes,
    /// The sequence number of the ring that the witness has stored.
    leased_ring: u64,
}

impl Entitlement {
    /// A witness with leases must have seen that a node has rejoined.
    pub fn on_calm(&mut self, cluster: &Cluster, ring: &Nodes) {
        let is_seen = ring.iter().any(|at| reaches_witness(cluster, *at));
        let counts =
            |at: &usize| cluster.responds(*at) && (is_seen || !cluster.mix.has_leases(*at));
        self.current.extend(ring.iter().copied().filter(counts));
    }

    /// A node that is off misses the change, even if the ring has not noticed its loss.
    pub fn on_change(&mut self, cluster: &Cluster, at: usize) {
        if cluster.is_quorate(at) {
            self.current.retain(|it| cluster.hosts[*it].document().is_some());
        }
    }

    pub fn deserves_quorum(&self, cluster: &Cluster, nodes: &Nodes) -> bool {
        match claim(cluster, nodes) {
            Claim::Quorum => true,
            Claim::Perhaps => {
                nodes.iter().all(|at| reaches_witness(cluster, *at))
                    && !nodes.is_disjoint(&self.current)
            }
            Claim::Unknown | Claim::None => false,
        }
    }

    /// The witness cannot know whether its vote has reached nodes that fail at that moment.
    fn follow_lease(&mut self, cluster: &Cluster) {
        let lease = cluster.witness.lease();
        let holders: Nodes = lease.members.iter().map(|id| *id as usize - 1).collect();
        let has_failed = |at: &usize| {
            !cluster.machines[*at].is_awake()
                || !reaches_witness(cluster, *at)
                || ring_of(cluster, *at) != holders
        };
        if std::mem::replace(&mut self.leased_ring, lease.ring.seq) != lease.ring.seq
            && holders.iter().all(has_failed)
        {
            self.current.retain(|at| holders.contains(at));
        }
    }

    /// A job's write can reach some nodes just before a power cut, without any acknowledgement.
    fn follow_versions(&mut self, cluster: &Cluster) {
        let version = |at: &usize| configuration_version(configuration(cluster, *at));
        let newest = self.current.iter().map(version).max();
        self.current.retain(|at| cluster.machines[*at].is_on() || Some(version(at)) == newest);
    }

    pub fn follow_quorum(&mut self, cluster: &mut Cluster, facts: &Facts) {
        self.follow_lease(cluster);
        if cluster.has_jobs {
            self.follow_versions(cluster);
        }
        for ring in &facts.rings {
            let quorate = ring.iter().filter(|at| cluster.is_quorate(**at)).count();
            // A partition that can use the vote must not lose it to one that cannot.
            let has_better = || {
                facts.partitions.iter().any(|it| {
                    it.is_disjoint(ring)
                        && it.len() >= ring.len()
                        && self.deserves_quorum(cluster, it)
                })
            };
            if quorate == ring.len() || quorate > 0 && !has_better() {
                self.current.retain(|at| ring.contains(at));
            }
            let connected = ring.iter().filter(|at| reaches_witness(cluster, **at)).count();
            let needs_vote = cluster.mix.has_witness() && claim(cluster, ring) == Claim::Perhaps;
            let is_outdated = !self.current.is_empty()
                && self.current.iter().all(|at| !cluster.machines[*at].is_on());
            let (all, found) = (cluster.mix.nodes, &mut cluster.found);
            found.reach(Rare::WitnessDecides, needs_vote && quorate > 0);
            found.reach(Rare::LastNode, all > 2 && ring.len() == 1 && quorate > 0);
            found.reach(
                Rare::HalfConnected,
                ring.len() * 2 == all && (1..ring.len()).contains(&connected),
            );
            found.reach(Rare::OutdatedFirst, needs_vote && connected > 0 && is_outdated);
            found.reach(
                Rare::ExcludedNeeded,
                quorate == 0 && !facts.excluded.is_empty() && ring.is_disjoint(&facts.excluded),
            );
        }
    }
}
