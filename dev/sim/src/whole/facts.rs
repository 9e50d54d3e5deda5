//! What is true at one moment, whatever the nodes believe.

use std::time::Duration;

use pacemaker::controld::fsm::State;
use xml::Element;

use super::cluster::Cluster;
use super::mix::{Fencing, Votes, millis};
pub(super) use super::nodes::{Nodes, names};
use crate::node::Seen;

/// The members that a node's engine has.
pub(super) fn ring_of(cluster: &Cluster, at: usize) -> Nodes {
    cluster.engine(at).into_iter().flat_map(|it| it.members()).map(|id| id.0 as usize - 1).collect()
}

pub(super) fn configuration(cluster: &Cluster, at: usize) -> &Element {
    cluster.hosts[at].document().unwrap_or(&cluster.hosts[at].disk)
}

pub(super) fn has_joined(cluster: &Cluster, at: usize) -> bool {
    cluster.responds(at)
        && cluster.hosts[at].controller().is_some_and(|it| {
            matches!(
                it.state(),
                State::Idle | State::NotDc | State::PolicyEngine | State::TransitionEngine
            )
        })
}

pub(super) fn reaches_witness(cluster: &Cluster, at: usize) -> bool {
    cluster.witness.is_reached_by(at) && cluster.machines[at].voter.is_some()
}

/// Whether a node's engine has been in a ring with another node since its start.
fn has_met_other(cluster: &Cluster, at: usize) -> bool {
    let mut seen = cluster.world.nodes[at].seen().iter();
    seen.any(|it| matches!(it, Seen::Config(ring) if ring.members.len() > 1))
}

/// Whether these nodes have a working way to fence the target, which may be one of them.
pub(super) fn can_fence(cluster: &Cluster, nodes: &Nodes, target: usize) -> bool {
    let has_device = |at: &usize| {
        cluster.responds(*at)
            && !cluster.hangs(*at)
            && !cluster.machines[*at].condition.is_stopped
            && cluster.hosts[*at].unreachable_devices.is_empty()
    };
    match cluster.mix.fencing {
        Fencing::None => false,
        Fencing::Power(_) => nodes.iter().any(has_device),
        Fencing::PowerEach(_) => nodes.iter().filter(|at| **at != target).any(has_device),
        Fencing::Watchdog | Fencing::SbdDisk => true,
    }
}

/// The node that loses so many packets that it is neither reachable nor gone.
pub(super) fn heavy_loss(cluster: &Cluster) -> Option<usize> {
    cluster.world.network.sick.filter(|it| it.loss[0] > 50).map(|it| it.node)
}

/// From a fault to the new membership with its quorum.
pub(super) fn membership_time(cluster: &Cluster) -> Duration {
    millis(
        cluster.timeouts.detection
            + if cluster.mix.has_witness() { cluster.timeouts.witness_sync } else { 0 },
    )
}

pub(super) struct Facts {
    /// The sets of running nodes that all reach each other, and no other node.
    pub partitions: Vec<Nodes>,
    /// The rings on which all their members agree, and which work.
    pub rings: Vec<Nodes>,
    /// The nodes that are leaving the ring or kept out of it because they are sick.
    pub excluded: Nodes,
    /// For each node, those with which it can exchange packets without heavy loss.
    reached: Vec<Nodes>,
}

impl Facts {
    pub fn read(cluster: &Cluster) -> Facts {
        let network = &cluster.world.network;
        let runs = |at: usize| cluster.machines[at].is_awake() && cluster.engine(at).is_some();
        let reached = |a: usize| -> Nodes {
            cluster
                .all()
                .filter(|&b| runs(a) && runs(b) && !network.blocked[a][b] && !network.blocked[b][a])
                .collect()
        };
        let reached: Vec<Nodes> = cluster.all().map(reached).collect();
        let working_ring = |at: usize| {
            let node = &cluster.world.nodes[at];
            let works = node.synced()
                && node.srp().is_some_and(|it| it.state() == totem::State::Operational);
            Some(ring_of(cluster, at))
                .filter(|ring| works && ring.is_subset(&reached[at]))
                .unwrap_or_default()
        };
        let mut partitions = agreed(&reached);
        let lossy = heavy_loss(cluster);
        partitions.retain(|nodes| lossy.is_none_or(|it| !nodes.contains(&it)));
        let rings = agreed(&cluster.all().map(working_ring).collect::<Vec<_>>());
        let mut reached = reached;
        reached.iter_mut().for_each(|nodes| nodes.retain(|at| Some(*at) != lossy));
        let verdicts = cluster.all().flat_map(|at| cluster.verdicts(at));
        let out = verdicts
            .filter(|it| matches!(it.state, health::State::Leaving | health::State::Excluded));
        Facts {
            partitions,
            rings,
            reached,
            excluded: out.map(|it| it.place.node as usize - 1).collect(),
        }
    }

    /// The largest sets of nodes that all reach each other, and have enough votes of their own.
    pub fn majorities(&self, cluster: &Cluster) -> Vec<Nodes> {
        let of_bits = |bits: u32| cluster.all().filter(|at| bits >> at & 1 == 1).collect::<Nodes>();
        let all: Vec<Nodes> = (1u32..1 << self.reached.len())
            .filter(|bits| bits.count_ones() as usize * 2 > cluster.mix.nodes)
            .map(of_bits)
            .filter(|nodes| nodes.iter().all(|at| nodes.is_subset(&self.reached[*at])))
            .filter(|nodes| claim(cluster, nodes) == Claim::Quorum)
            .collect();
        let is_largest =
            |nodes: &&Nodes| all.iter().all(|it| it == *nodes || !it.is_superset(nodes));
        all.iter().filter(is_largest).cloned().collect()
    }

    pub fn quorate_rings(&self, cluster: &Cluster) -> impl Iterator<Item = &Nodes> {
        self.rings.iter().filter(|ring| ring.iter().all(|at| cluster.is_quorate(*at)))
    }
}

/// The sets that each of their own nodes has.
fn agreed(of_each: &[Nodes]) -> Vec<Nodes> {
    let is_agreed = |(at, set): &(usize, &Nodes)| {
        set.first() == Some(at) && set.iter().all(|it| of_each[*it] == **set)
    };
    of_each.iter().enumerate().filter(is_agreed).map(|(_, set)| set.clone()).collect()
}

/// What the manual promises a partition of some size.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Claim {
    Quorum,
    /// With the witness's vote, or with `two_node` after both nodes have met.
    Perhaps,
    /// Its nodes count differently during a job.
    Unknown,
    None,
}

pub(super) fn claim(cluster: &Cluster, nodes: &Nodes) -> Claim {
    let (size, (all, votes)) = (nodes.len(), cluster.setups[*nodes.first().unwrap_or(&0)].votes);
    let has_mixed_votes = nodes.iter().any(|at| cluster.setups[*at].has_mixed_votes);
    let has_client = nodes.iter().any(|at| cluster.setups[*at].device.is_some());
    let has_met = |at: &usize| has_met_other(cluster, *at);
    match votes {
        _ if nodes.iter().any(|at| cluster.setups[*at].votes != (all, votes)) => Claim::Unknown,
        Votes::Lms if size * 2 < all && has_mixed_votes => Claim::Unknown,
        // One of the two files has `two_node`, so a node that boots waits for the other.
        _ if all == 2 && has_mixed_votes && !nodes.iter().all(has_met) => Claim::Unknown,
        // The clients vote until the removal of the witness is final, also after a reboot.
        Votes::Majority if size * 2 == all && has_mixed_votes && has_client => Claim::Unknown,
        Votes::Lms if size < all => Claim::Perhaps,
        _ if size * 2 > all => Claim::Quorum,
        Votes::TwoNode | Votes::Ffsplit if size * 2 == all => Claim::Perhaps,
        _ => Claim::None,
    }
}

/// Whether these nodes have quorum after the other members of their ring have left.
pub(super) fn surely_keep_quorum(cluster: &Cluster, others: &Nodes) -> bool {
    match claim(cluster, others) {
        Claim::Quorum => true,
        Claim::Perhaps => {
            !cluster.mix.has_witness() || others.iter().all(|at| reaches_witness(cluster, *at))
        }
        Claim::Unknown | Claim::None => false,
    }
}
