//! The rules about who may be fenced, and about what fencing proves.

use std::collections::BTreeMap;

use base::Time;

use super::availability::Availability;
use super::cluster::{Cause, Cluster, Event};
use super::coverage::{Exception, Rare};
use super::facts::{Claim, Facts, Nodes, claim, membership_time, names, reaches_witness, ring_of};
use super::faults::Fault;
use super::mix::{Fencing, NoQuorum};
use super::past::Past;
use crate::rule::Rule;

const fn healthy(when: &'static str) -> Exception {
    Exception { rule: Rule::HealthyFenced, when }
}

const LOSES_QUORUM: Exception =
    healthy("nodes reset themselves without quorum, and the healthy ones lack the votes");
const MAY_LOSE: Exception = healthy("the network is cut, and the healthy nodes are not a majority");
const IGNORES_QUORUM: Exception = healthy("with `no-quorum-policy=ignore`, the network is cut");

/// To the other nodes, that is the same as a power cut while they were off.
pub(super) const fn unheard(rule: Rule) -> Exception {
    let when = "sbd was stopped in a maintenance that had no quorum, or outdated nodes may fence";
    Exception { rule, when }
}

pub(super) struct FencingRules {
    /// The nodes that have had a fault of their own since they were last in a calm cluster.
    suspects: Nodes,
    /// Those of them that have had no fault themselves, each with the reason.
    exposed: BTreeMap<usize, Exception>,
    /// The targets of an administrator's requests.
    requested: Nodes,
    /// For each fenced node, the survivors that it has not rejoined.
    survivors: Vec<Nodes>,
    /// When each fencer last had nothing to do.
    idle_at: Vec<Time>,
}

fn resets_itself(cluster: &Cluster) -> bool {
    cluster.mix.fencing == Fencing::Watchdog || cluster.mix.no_quorum == NoQuorum::Suicide
}

/// Whether the network separates two nodes that are on. The ring may then split anywhere.
fn has_cut(cluster: &Cluster) -> bool {
    let network = &cluster.world.network;
    let on = || cluster.all().filter(|it| cluster.machines[*it].is_on());
    on().any(|a| network.sick.is_some_and(|it| it.node == a) || on().any(|b| network.blocked[a][b]))
}

impl FencingRules {
    pub fn new(nodes: usize) -> FencingRules {
        FencingRules {
            suspects: (0..nodes).collect(),
            exposed: BTreeMap::new(),
            requested: Nodes::new(),
            survivors: vec![Nodes::new(); nodes],
            idle_at: vec![Time::ZERO; nodes],
        }
    }

    pub fn on_fault(&mut self, cluster: &Cluster, fault: &Fault) {
        // The fault may end a ring that no `check` has seen.
        self.follow_rejoins(cluster);
        let mix = &cluster.mix;
        match *fault {
            // Its vote ends with the connection.
            Fault::ConnectionReset(at) if !mix.has_leases(at) && resets_itself(cluster) => {
                cluster.all().for_each(|it| self.expose(it, LOSES_QUORUM))
            }
            Fault::Pair(a, b) => self.suspects.extend([a, b]),
            Fault::Split { ref side, .. } => self.suspects.extend(side),
            Fault::Fence(at) => {
                self.suspects.insert(at);
                self.requested.insert(at);
            }
            // The others may fence the node before the next `check`.
            Fault::Loss(at, _) | Fault::DaemonKilled(at, _) | Fault::EngineKilled(at) => {
                self.suspects.insert(at);
            }
            _ => {}
        }
    }

    pub fn on_calm(&mut self, ring: &Nodes) {
        self.suspects.retain(|at| !ring.contains(at));
        self.exposed.retain(|at, _| !ring.contains(at));
        self.requested.clear();
    }

    fn expose(&mut self, at: usize, why: Exception) {
        if self.suspects.insert(at) {
            self.exposed.insert(at, why);
        }
    }

    /// Finds the nodes that may be reset without a fault of their own.
    fn follow_healthy(&mut self, cluster: &Cluster, availability: &Availability) {
        let healthy: Nodes = cluster.all().filter(|at| !self.suspects.contains(at)).collect();
        let is_majority = healthy.len() * 2 > cluster.mix.nodes;
        let has_votes = match is_majority {
            true => {
                claim(cluster, &healthy) == Claim::Quorum
                    || healthy.iter().all(|at| reaches_witness(cluster, *at))
            }
            false => availability.deserves_quorum(cluster, &healthy),
        };
        let has_rival = has_cut(cluster);
        for &at in &healthy {
            if !has_votes && resets_itself(cluster) {
                self.expose(at, LOSES_QUORUM);
            } else if has_rival && !(is_majority && has_votes) {
                self.expose(at, MAY_LOSE);
            } else if has_rival && cluster.mix.no_quorum == NoQuorum::Ignore {
                self.expose(at, IGNORES_QUORUM);
            }
        }
    }

    pub fn check(&mut self, cluster: &mut Cluster, facts: &Facts, availability: &Availability) {
        self.suspects
            .extend(cluster.all().filter(|at| !cluster.responds(*at) || cluster.hangs(*at)));
        self.follow_healthy(cluster, availability);
        let (nodes, suspects) = (cluster.mix.nodes, self.suspects.len());
        cluster.found.applies(Rule::HealthyFenced, suspects < cluster.hosts.len());
        cluster.found.reach(Rare::OneOfTwoProtected, nodes == 2 && suspects == 1);
        if let Some(at) = facts.excluded.difference(&self.suspects).next() {
            cluster
                .found
                .report(Rule::HealthyFenced, format!("the healthy n{} is excluded", at + 1));
        }
        for at in cluster.all() {
            // A frozen fencer reports results late.
            if !cluster.hosts[at].is_fencing()
                && !cluster.hangs(at)
                && !cluster.machines[at].condition.is_paused
            {
                self.idle_at[at] = cluster.now();
            }
        }
        self.follow_rejoins(cluster);
    }

    fn follow_rejoins(&mut self, cluster: &Cluster) {
        for at in cluster.all() {
            let ring = ring_of(cluster, at);
            if ring.intersection(&self.survivors[at]).any(|it| ring_of(cluster, *it) == ring) {
                self.survivors[at].clear();
            }
        }
    }

    pub fn on_event(&mut self, cluster: &mut Cluster, past: &Past, at: usize, event: &Event) {
        match *event {
            Event::StopFailed => {
                cluster.found.reach(Rare::StopFailed, true);
                self.suspects.insert(at);
            }
            Event::Booted => {
                let is_cut_off =
                    self.survivors[at].iter().any(|it| cluster.world.network.blocked[at][*it]);
                cluster.found.reach(Rare::BootInSplit, is_cut_off);
            }
            Event::Reset(cause) => {
                if let Some(why) = self.exposed.remove(&at) {
                    cluster.found.excuses(why, cause != Cause::Fault);
                }
                if self.suspects.insert(at) && cause != Cause::Fault {
                    cluster.found.report(
                        Rule::HealthyFenced,
                        format!("the healthy n{} is reset: {cause:?}", at + 1),
                    );
                }
                self.survivors.iter_mut().for_each(|it| _ = it.remove(&at));
            }
            Event::Fences(target) => self.check_target(cluster, at, target),
            Event::ReportsFenced(target) if target < cluster.mix.nodes => {
                self.check_result(cluster, past, at, target)
            }
            _ => {}
        }
    }

    fn check_target(&self, cluster: &mut Cluster, by: usize, target: usize) {
        let ring = ring_of(cluster, by);
        if ring.is_empty()
            || ring.contains(&target)
            || self.requested.contains(&target)
            || cluster.mix.no_quorum == NoQuorum::Ignore
        {
            return;
        }
        let what = format!("{} fences n{}", names(&ring), target + 1);
        if ring.iter().all(|at| self.survivors[*at].contains(&target)) {
            cluster.found.report(Rule::SurvivorFenced, format!("{what}, which had fenced it"));
        } else if !self.suspects.contains(&target) && ring.len() * 2 < cluster.mix.nodes {
            cluster.found.report(Rule::MajorityFenced, format!("{what} of the healthy majority"));
        }
    }

    fn check_result(&mut self, cluster: &mut Cluster, past: &Past, at: usize, target: usize) {
        // A node can run nothing from its reset to the start of Pacemaker.
        // A fencer that has started meanwhile has not seen the operation begin.
        let fencers = cluster.all().filter(|it| *it == at || cluster.responds(*it));
        let began = fencers.map(|it| self.idle_at[it]).min();
        // The result waits for the ring that the reset has broken.
        let started = cluster.machines[target].pacemaker_at;
        let was_reset = Some(started + membership_time(cluster)) >= began;
        let running = cluster.hosts[target].running.resources();
        let is_unheard = cluster.mix.has_sbd() && past.unheard.contains(&target);
        if !was_reset
            && !running.is_empty()
            && !cluster.found.excuses(unheard(Rule::FencedAlive), is_unheard)
        {
            let what = format!(
                "n{} reports n{} as fenced, which still runs {running:?}",
                at + 1,
                target + 1
            );
            cluster.found.report(Rule::FencedAlive, what);
        }
        let ring = ring_of(cluster, at);
        if cluster.is_quorate(at) && !ring.contains(&target) && !cluster.is_quorate(target) {
            self.survivors[target] =
                ring.into_iter().filter(|it| cluster.machines[*it].is_on()).collect();
        }
    }
}
