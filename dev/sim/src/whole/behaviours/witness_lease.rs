//! The rules for the witness's lease, from `docs/witness.md`.
//!
//! The witness must give its vote to a partition that deserves it, and that ring must keep it. It
//! may give it only to the heirs of the last holders, after these have lost it, and after its disk
//! has the decision. A node may count only a vote that its ring has got.

#[cfg(test)]
mod tests;

use std::time::Duration;

use base::Time;

use super::{Round, Rules};
use crate::rule::{Behaviour, Rule};
use crate::whole::cluster::Cluster;
use crate::whole::coverage::Exception;
use crate::whole::entitlement::{
    Entitlement, answer_time, holds_lease, needs_vote, ring_id, version, votes_of,
};
use crate::whole::facts::{Claim, Nodes, claim, names, reaches_witness, ring_of};
use crate::whole::mix::{millis, seconds};
use crate::whole::receipts::Version;
use crate::whole::witness::ledger::{Decision, Reported};

const MUST: Rule = Rule::MustAct(Behaviour::WitnessLease);
const MAY: Rule = Rule::MayAct(Behaviour::WitnessLease);

const BARRED: Exception = Exception {
    rule: MUST,
    when: "with sbd and without leases, a node that has lost the vote waits for its watchdog",
};
const MIXED_VOTES: Exception =
    Exception { rule: MAY, when: "an engine may count without the witness during a job" };

/// For a client that has restarted, and for the members to share the vote.
const RESUME_TIME: Duration = seconds(2);
/// "The revision reaches the witness some seconds after a change at most."
const REVISION_TIME: Duration = seconds(3);

#[derive(Default)]
pub(super) struct WitnessLease {
    entitlement: Entitlement,
    /// How far the ledger has been checked: its enrolment, and the number of decisions.
    checked: (u32, usize),
    /// The version of a calm ring that reaches the witness, and since when it has had it.
    reporting: Option<(Version, Time)>,
    /// The witness has had the time to store this version, and a holder still has it.
    known: Version,
    /// The nodes on which an administrator has forced quorum, until the witness has answered.
    forced: Nodes,
}

impl Rules for WitnessLease {
    fn on_round(&mut self, cluster: &mut Cluster, round: &Round<'_>) {
        self.forced.extend(
            cluster.all().filter(|at| cluster.witness.paths[*at].receipts.forced.is_some()),
        );
        self.check_decisions(cluster);
        self.entitlement.on_round(cluster, round.facts);
        self.follow_version(cluster, round);
        self.check_votes(cluster, round);
        self.check_service(cluster, round);
        self.forced.retain(|at| cluster.witness.paths[*at].receipts.forced.is_some());
    }
}

impl WitnessLease {
    fn check_decisions(&mut self, cluster: &mut Cluster) {
        let ledger = &cluster.witness.ledger;
        if self.checked.0 != ledger.enrolment {
            (self.checked, self.known) = ((ledger.enrolment, 0), Version::default());
        }
        let mut current = self.entitlement.current().clone();
        let mut faults = Vec::from_iter(ledger.too_early.clone());
        for (index, decision) in ledger.decisions.iter().enumerate().skip(self.checked.1) {
            let previous = index.checked_sub(1).map(|it| &ledger.decisions[it].winner);
            let members = &decision.winner.members;
            let why = self.objection(cluster, decision, previous, &current);
            faults.extend(why.map(|why| format!("the witness chooses {}, {why}", names(members))));
            current = &current & members;
        }
        self.checked.1 = ledger.decisions.len();
        if let Some((_, members)) = ledger.granted.as_ref().filter(|_| ledger.holders().is_none())
            && needs_vote(cluster, members)
        {
            faults.push(format!("{} gets the vote without a lease on the disk", names(members)));
        }
        faults.into_iter().for_each(|what| cluster.found.report(MAY, what));
    }

    /// Why the witness must not choose this ring after `previous`.
    fn objection(
        &self,
        cluster: &Cluster,
        decision: &Decision,
        previous: Option<&Reported>,
        current: &Nodes,
    ) -> Option<String> {
        let winner = &decision.winner;
        let (members, all) = (&winner.members, votes_of(cluster, &winner.members).0);
        let is_majority = |it: &Reported| it.members.len() * 2 > all;
        let claim = claim(cluster, members);
        if members.is_empty() {
            return Some("a ring that no client reports".into());
        } else if matches!(claim, Claim::Quorum | Claim::Unknown) || members.is_subset(&self.forced)
        {
            return None;
        }
        let Some(previous) = previous else {
            return Some("before it has seen all nodes together".into());
        };
        let is_later = |it: &Reported| {
            it.ring.seq > previous.ring.seq
                || previous.members.iter().all(|at| it.connected.contains_key(at))
        };
        let is_heir = |it: &Reported, at: &usize| {
            let has_newest = it.connected[at].is_none_or(|it| it >= decision.newest);
            current.contains(at) && (is_majority(it) || has_newest)
        };
        let is_better = |it: &&Reported| {
            let is_full_half = it.members.len() * 2 == all && it.is_complete();
            (is_majority(it) || is_full_half && !winner.is_complete())
                && !is_majority(winner)
                && is_later(it)
                && it.connected.keys().any(|at| is_heir(it, at))
        };
        let has_all_holders = previous.members.is_subset(members);
        let is_old = |it: &Option<Version>| it.is_some_and(|it| it < self.known);
        Some(if members.is_disjoint(&previous.members) {
            format!("while the lease of {} may last", names(&previous.members))
        } else if !is_later(winner) {
            "a ring that has ended".into()
        } else if claim == Claim::None && !has_all_holders {
            "less than half of the nodes".into()
        } else if !has_all_holders && !is_majority(winner) && winner.connected.values().all(is_old)
        {
            format!("which lacks version {:?} of the configuration", self.known)
        } else {
            format!(
                "although {} comes first",
                names(&decision.rivals.iter().find(is_better)?.members)
            )
        })
    }

    fn follow_version(&mut self, cluster: &Cluster, round: &Round<'_>) {
        let holders = cluster.witness.ledger.holders().map(|it| &it.members);
        let reports = |at: &usize| reaches_witness(cluster, *at) && cluster.mix.has_leases(*at);
        let ring = round.calm.filter(|it| Some(*it) == holders && it.iter().all(reports));
        // An outdated node may have counted changes without quorum.
        let is_source =
            |at: &&usize| cluster.responds(**at) && self.entitlement.current().contains(at);
        let running = ring.into_iter().flatten().filter(is_source);
        let reported = running.map(|at| version(cluster, *at)).min();
        if self.reporting.map(|it| it.0) != reported {
            self.reporting = reported.map(|it| (it, cluster.now()));
        }
        if let Some((version, since)) = self.reporting
            && cluster.now().since(since) > REVISION_TIME
        {
            self.known = version;
        }
        let best = holders.into_iter().flatten().map(|at| version(cluster, *at)).max();
        self.known = self.known.min(best.unwrap_or_default());
    }

    /// Whether the clients and the engines count only the votes that they have got.
    fn check_votes(&self, cluster: &mut Cluster, round: &Round<'_>) {
        for at in cluster.all() {
            if let Some(ring) = cluster.witness.paths[at].receipts.unearned {
                let what =
                    format!("n{} casts a vote that ring {:x} does not have", at + 1, ring.seq);
                cluster.found.report(MAY, what);
            }
        }
        cluster.found.applies(MAY, cluster.setups.iter().any(|it| it.device.is_some()));
        let granted = cluster.witness.ledger.granted.as_ref().map(|it| it.0);
        for ring in &round.facts.rings {
            let lacks_grant =
                |at: &&usize| cluster.is_quorate(**at) && ring_id(cluster, **at) != granted;
            let Some(at) = ring.iter().find(lacks_grant).copied() else { continue };
            let is_mixed = ring.iter().any(|at| cluster.setups[*at].has_mixed_votes);
            if needs_vote(cluster, ring)
                && ring.is_disjoint(&self.forced)
                && !cluster.found.excuses(MIXED_VOTES, is_mixed)
            {
                let what = format!("n{} has quorum in {} without the vote", at + 1, names(ring));
                cluster.found.report(MAY, what);
            }
        }
    }

    /// Whether the holders keep the vote, and their heirs get it.
    fn check_service(&self, cluster: &mut Cluster, round: &Round<'_>) {
        let is_owed = |nodes: &&Nodes| {
            needs_vote(cluster, nodes)
                && nodes.iter().all(|at| ring_of(cluster, *at) == **nodes)
                && self.entitlement.deserves_quorum(cluster, nodes)
        };
        let owed = Vec::from_iter(round.facts.partitions.iter().filter(is_owed));
        cluster.found.applies(MUST, !owed.is_empty());
        // Of two partitions that deserve it, the decision leaves one.
        for nodes in owed {
            if nodes.iter().all(|at| cluster.is_quorate(*at) && cluster.world.nodes[*at].synced()) {
                continue;
            } else if round.facts.rings.contains(nodes) && holds_lease(cluster, nodes) {
                let what = format!("{} has the lease, but no quorum", names(nodes));
                cluster.found.lasts(MUST, Time::ZERO, RESUME_TIME, what);
                continue;
            }
            let may_be_barred = |at: &usize| {
                !cluster.mix.has_leases(*at) && cluster.setups[*at].watchdog_s.is_some()
            };
            let mut limit = answer_time(cluster);
            if cluster.found.excuses(BARRED, nodes.iter().any(may_be_barred)) {
                let timeouts = cluster.timeouts;
                limit += seconds(timeouts.watchdog_s + 5) + millis(timeouts.witness);
            }
            let what = format!("{} deserves the vote, and has no quorum", names(nodes));
            cluster.found.lasts(MUST, round.disturbed, limit, what);
        }
    }
}
