//! Which partitions the manual promises quorum, whatever the witness and the engines say.
//!
//! The facts are the nodes that run, their CIBs, their paths to the witness, and its `Ledger`. A
//! refusal changes none of them. A decision for other nodes does, so `witness_lease` checks each one.

use std::collections::BTreeMap;
use std::time::Duration;

use base::Time;
use status::partition::configuration_version;
use witness::wire::Ring;

use super::cluster::Cluster;
use super::coverage::{Exception, Rare};
use super::facts::{Claim, Facts, Nodes, claim, has_joined, heavy_loss, reaches_witness, ring_of};
use super::mix::{Votes, millis, seconds};
use super::receipts::Version;
use crate::node::Seen;
use crate::rule::Rule;

const fn exception(when: &'static str) -> Exception {
    Exception { rule: Rule::ServiceDown, when }
}

const COUNTS_DIFFER: Exception = exception("the nodes count their votes differently during a job");
const NEVER_MET: Exception = exception("with two_node, the engine has not met the other one");
const NO_WITNESS: Exception =
    exception("the partition needs a new vote, and lacks the witness, its disk or a client");
const NEVER_WHOLE: Exception = exception("the witness has not yet seen all nodes together");
const LEFT_BEHIND: Exception = exception("other nodes have had quorum by the witness's last vote");
const VOTE_UNUSED: Exception =
    exception("the witness has chosen other nodes, which have not used the vote");
const NOT_SEEN: Exception = exception("the witness has not seen the nodes rejoin with Pacemaker");
const CHANGE_MISSED: Exception = exception("half of the nodes or fewer have missed a change");

const RIVAL_STALLS: Exception =
    exception("heavy loss stalls the ring of other nodes, so they cannot give up the vote");

const EXCEPTIONS: [Exception; 9] = [
    RIVAL_STALLS,
    COUNTS_DIFFER,
    NEVER_MET,
    NO_WITNESS,
    NEVER_WHOLE,
    LEFT_BEHIND,
    VOTE_UNUSED,
    NOT_SEEN,
    CHANGE_MISSED,
];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Standing {
    Deserves,
    TooSmall,
    Excused(Exception),
}

#[derive(Default)]
pub(super) struct Entitlement {
    /// The nodes that have been in each ring that the witness has chosen, since it saw them rejoin.
    current: Nodes,
    /// Since when each other node has been in a position to become current.
    catching_up: BTreeMap<usize, Time>,
    /// How far the ledger has been read: its enrolment, and the number of decisions.
    read: (u32, usize),
    /// Whether the last chosen ring has had quorum.
    is_vote_used: bool,
    /// With `two_node`, the nodes whose engine has been in a working ring with the other one.
    met: Nodes,
}

/// The longest time until a client that reaches the witness has its answer. The witness drops the
/// old connection after 1.2 timeouts, and waits as long again for rivals. `timeout` is twice the token
/// timeout, and at least 3 s.
pub(super) fn answer_time(cluster: &Cluster) -> Duration {
    millis((cluster.timeouts.token * 2).max(3000)) * 12 / 5 + seconds(3)
}

pub(super) fn version(cluster: &Cluster, at: usize) -> Version {
    configuration_version(cluster.hosts[at].document().unwrap_or(&cluster.hosts[at].disk))
}

pub(super) fn ring_id(cluster: &Cluster, at: usize) -> Option<Ring> {
    cluster.world.nodes[at]
        .srp()
        .map(|it| it.ring_id())
        .map(|it| Ring { node: it.rep.0, seq: it.seq })
}

/// The number of nodes and how they count, in the files of a partition.
pub(super) fn votes_of(cluster: &Cluster, nodes: &Nodes) -> (usize, Votes) {
    cluster.setups[nodes.first().copied().unwrap_or_default()].votes
}

/// Whether the partition has quorum with the witness's vote, and only with it.
pub(super) fn needs_vote(cluster: &Cluster, nodes: &Nodes) -> bool {
    claim(cluster, nodes) == Claim::Perhaps && votes_of(cluster, nodes).1 != Votes::TwoNode
}

/// Whether the vote of one member counts for all. A member that was refused cannot know whether that
/// came before or after the other one's vote, so it needs a new answer.
fn shares_vote(cluster: &Cluster, nodes: &Nodes) -> bool {
    nodes.iter().all(|at| {
        let refused = cluster.witness.paths[*at].receipts.refused;
        let is_refused = refused.is_some() && refused == ring_id(cluster, *at);
        cluster.mix.has_leases(*at)
            && (!is_refused || reaches_witness(cluster, *at))
            && cluster.machines[*at].voter.is_some()
            && !cluster.setups[*at].has_mixed_votes
    })
}

/// Whether a member has received the vote for the ring that these nodes still have.
pub(super) fn holds_lease(cluster: &Cluster, nodes: &Nodes) -> bool {
    let Some((ring, members)) = &cluster.witness.ledger.granted else { return false };
    members == nodes
        && shares_vote(cluster, nodes)
        && nodes.iter().all(|at| ring_id(cluster, *at) == Some(*ring))
        && nodes.iter().any(|at| cluster.witness.paths[*at].receipts.granted == Some(*ring))
}

/// A client that reports a version which no CIB has had must not outdate the others.
fn newest(cluster: &Cluster) -> Version {
    let real = cluster.witness.paths.iter().map(|it| it.receipts.highest_version).max();
    cluster.witness.ledger.newest.min(real.unwrap_or_default())
}

impl Entitlement {
    pub fn deserves_quorum(&self, cluster: &Cluster, nodes: &Nodes) -> bool {
        self.standing(cluster, nodes) == Standing::Deserves
    }

    pub fn current(&self) -> &Nodes {
        &self.current
    }

    /// Call it in each round, before [`Entitlement::deserves_quorum`].
    pub fn on_round(&mut self, cluster: &mut Cluster, facts: &Facts) {
        self.follow_decisions(cluster);
        self.follow_rejoins(cluster, facts);
        self.follow_meetings(cluster, facts);
        self.count(cluster, facts);
    }

    fn standing(&self, cluster: &Cluster, nodes: &Nodes) -> Standing {
        match claim(cluster, nodes) {
            Claim::Quorum => Standing::Deserves,
            Claim::None => Standing::TooSmall,
            Claim::Unknown => Standing::Excused(COUNTS_DIFFER),
            Claim::Perhaps if needs_vote(cluster, nodes) => {
                self.obstacle(cluster, nodes).map_or(Standing::Deserves, Standing::Excused)
            }
            Claim::Perhaps if nodes.is_subset(&self.met) => Standing::Deserves,
            Claim::Perhaps => Standing::Excused(NEVER_MET),
        }
    }

    /// Why a partition that needs the vote does not get it.
    fn obstacle(&self, cluster: &Cluster, nodes: &Nodes) -> Option<Exception> {
        if holds_lease(cluster, nodes) {
            return None;
        }
        let is_stalled = |at: &usize| !nodes.contains(at) && ring_of(cluster, *at).len() > 1;
        if heavy_loss(cluster).as_ref().is_some_and(is_stalled) {
            return Some(RIVAL_STALLS);
        }
        let reaching: Nodes =
            nodes.iter().copied().filter(|at| reaches_witness(cluster, *at)).collect();
        let holders = cluster.witness.ledger.holders().map(|it| &it.members);
        let is_majority = nodes.len() * 2 > votes_of(cluster, nodes).0;
        let is_heir = |at: &usize| {
            self.current.contains(at) && (is_majority || version(cluster, *at) >= newest(cluster))
        };
        let has_all_holders = holders.is_some_and(|it| it.is_subset(nodes));
        if has_all_holders || nodes.iter().any(is_heir) {
            let is_served = reaching == *nodes
                || shares_vote(cluster, nodes)
                    && reaching.iter().any(|at| has_all_holders || is_heir(at));
            return (!is_served).then_some(NO_WITNESS);
        }
        Some(match holders {
            _ if !nodes.is_disjoint(&self.current) => CHANGE_MISSED,
            None => NEVER_WHOLE,
            Some(holders) if !holders.is_disjoint(nodes) => NOT_SEEN,
            Some(_) if self.is_vote_used => LEFT_BEHIND,
            Some(_) => VOTE_UNUSED,
        })
    }

    fn follow_decisions(&mut self, cluster: &Cluster) {
        let ledger = &cluster.witness.ledger;
        if self.read.0 != ledger.enrolment {
            (self.read, self.current) = ((ledger.enrolment, 0), Nodes::new());
        }
        for (index, decision) in ledger.decisions.iter().enumerate().skip(self.read.1) {
            let members = &decision.winner.members;
            self.current = if index == 0 { members.clone() } else { &self.current & members };
            self.catching_up.retain(|at, _| members.contains(at));
            self.is_vote_used = false;
        }
        self.read.1 = ledger.decisions.len();
        self.is_vote_used |= ledger.holders().is_some_and(|holders| {
            let uses =
                |at: &usize| cluster.is_quorate(*at) && ring_id(cluster, *at) == Some(holders.ring);
            holders.members.iter().any(|at| uses(at) && cluster.world.nodes[*at].synced())
        });
    }

    /// A node is current once the witness has had the time to see it in a ring that deserves the
    /// vote, with that ring's configuration.
    fn follow_rejoins(&mut self, cluster: &Cluster, facts: &Facts) {
        let is_enrolled = cluster.witness.ledger.holders().is_some();
        let mut candidates = Nodes::new();
        for ring in facts.rings.iter().filter(|it| !it.is_subset(&self.current)) {
            let is_whole = ring.len() == votes_of(cluster, ring).0
                && ring.iter().all(|at| reaches_witness(cluster, *at));
            let is_seen = |at: &&usize| {
                reaches_witness(cluster, **at)
                    && has_joined(cluster, **at)
                    && version(cluster, **at) >= newest(cluster)
            };
            // Only a current node's Pacemaker can pass the configuration on.
            let has_source = self.current.is_empty()
                || ring.intersection(&self.current).any(|at| has_joined(cluster, *at));
            if (is_enrolled || is_whole) && has_source && self.deserves_quorum(cluster, ring) {
                candidates.extend(ring.difference(&self.current).filter(is_seen));
            }
        }
        self.catching_up.retain(|at, _| candidates.contains(at));
        for at in candidates {
            let since = *self.catching_up.entry(at).or_insert(cluster.now());
            if cluster.now().since(since) > answer_time(cluster) {
                self.current.insert(at);
            }
        }
    }

    fn follow_meetings(&mut self, cluster: &Cluster, facts: &Facts) {
        self.met.extend(facts.rings.iter().filter(|it| it.len() == 2).flatten());
        self.met.retain(|at| {
            let is_pair = |it: &Seen| matches!(it, Seen::Config(ring) if ring.members.len() > 1);
            cluster.setups[*at].votes.1 == Votes::TwoNode
                && cluster.engine(*at).is_some()
                && cluster.world.nodes[*at].seen().iter().any(is_pair)
        });
    }

    /// An exception is used only while no partition has or deserves quorum.
    fn count(&self, cluster: &mut Cluster, facts: &Facts) {
        let mut standings =
            Vec::from_iter(facts.partitions.iter().map(|it| self.standing(cluster, it)));
        if standings.contains(&Standing::Deserves) || facts.quorate_rings(cluster).next().is_some()
        {
            standings.clear();
        }
        for exception in EXCEPTIONS {
            cluster.found.excuses(exception, standings.contains(&Standing::Excused(exception)));
        }
        let is_outdated = !self.current.is_empty()
            && self.current.iter().all(|at| !cluster.machines[*at].is_on());
        for ring in &facts.rings {
            let is_quorate = ring.iter().any(|at| cluster.is_quorate(*at));
            let connected = ring.iter().filter(|at| reaches_witness(cluster, **at)).count();
            let (needs_vote, all) = (needs_vote(cluster, ring), cluster.mix.nodes);
            let found = &mut cluster.found;
            found.reach(Rare::WitnessDecides, needs_vote && is_quorate);
            found.reach(Rare::LastNode, all > 2 && ring.len() == 1 && is_quorate);
            let is_half = ring.len() * 2 == all;
            found.reach(Rare::HalfConnected, is_half && (1..ring.len()).contains(&connected));
            found.reach(Rare::OutdatedFirst, needs_vote && connected > 0 && is_outdated);
        }
    }
}
