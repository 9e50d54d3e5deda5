//! The rules that a service runs if it can, also during a fault, and that the status says so if it
//! does not.

use std::collections::BTreeMap;
use std::time::Duration;

use base::Time;
use status::partition::configuration_version;
use status::problems::{Kind, Level, headline};
use xml::Element;

use super::cib_jobs::{keeps_off, may_end_standby};
use super::cluster::Cluster;
use super::commands::{Setting, TURN_TIMEOUT_S, is_unmanaged};
use super::coverage::Rare;
use super::facts::{Claim, Facts, Nodes, claim, membership_time, names, reaches_witness, ring_of};
use super::mix::{BOUND, Fencing, SERVICE, seconds};
use super::report::status;
use crate::rule::Rule;
use crate::stack::power::host_of;

/// `dc-deadtime`, the monitor's interval, and 5 s for the join and the agents.
const MANAGER_TIME: Duration = seconds(35);
const STATUS_INTERVAL: Duration = seconds(10);

#[derive(Default)]
pub(super) struct Availability {
    /// The nodes that have been in every partition with quorum since it was last calm.
    current: Nodes,
    /// The sequence number of the ring that the witness has stored.
    leased_ring: u64,
    /// When each service last ran, or was not meant to.
    content_at: BTreeMap<&'static str, Time>,
    /// The problems that each node's status has last shown, and when.
    statuses: BTreeMap<usize, (Time, Vec<status::problems::Problem>)>,
}

/// The stated timeouts from a fault to the recovery. A device fences one node at a time.
pub(super) fn recovery_time(cluster: &Cluster) -> Duration {
    let fencings =
        if cluster.mix.fencing == Fencing::Watchdog { 2 } else { cluster.mix.nodes as u32 };
    membership_time(cluster) * 2
        + cluster.mix.fencing_time(&cluster.timeouts) * fencings
        + MANAGER_TIME
}

fn configuration(cluster: &Cluster, at: usize) -> &Element {
    cluster.hosts[at].document().unwrap_or(&cluster.hosts[at].disk)
}

fn is_wanted(cib: &Element, service: &str) -> bool {
    service != SERVICE || !Setting::Disabled.is_on(cib)
}

/// The nodes of a partition that the configuration lets start a service.
fn places(cluster: &Cluster, nodes: &Nodes, service: &str) -> Nodes {
    let mut places = nodes.clone();
    for cib in nodes.iter().map(|at| configuration(cluster, *at)) {
        let is_blocked = !is_wanted(cib, service)
            || cluster.all().any(|at| is_unmanaged(cib, service, at))
            || service == SERVICE && Setting::InvalidParameter.is_on(cib);
        let is_in_standby = |at| Setting::Standby(at).is_on(cib) && !may_end_standby(cib, at);
        places.retain(|at| {
            !(is_blocked || is_in_standby(*at) || service == SERVICE && keeps_off(cib, *at))
        });
    }
    places.retain(|at| {
        let machine = &cluster.machines[*at];
        (service != BOUND || cluster.mix.only_node == Some(*at))
            && !machine.condition.is_stopped
            && machine.pacemaker_at <= cluster.now()
    });
    places
}

/// Whether the configuration forbids the partition to go on without some node, as in Pacemaker. The
/// status must still say so.
fn must_wait(cluster: &Cluster, nodes: &Nodes, service: &str) -> bool {
    // Without `node-pending-timeout`, the DC waits for the probes of a member without Pacemaker.
    let is_pending = |state: &Element| {
        let at = state.get("uname").and_then(host_of).filter(|at| nodes.contains(at));
        let is_probed =
            state.descendants().any(|it| it.name() == "lrm_resource" && it.id() == Some(service));
        !is_probed && at.is_some_and(|at| cluster.machines[at].condition.is_stopped)
    };
    let mut states = nodes
        .iter()
        .filter_map(|at| cluster.hosts[*at].document()?.child("status"))
        .flat_map(Element::children);
    // `shutdown-lock` keeps the history of absent nodes, and only fencing ends it.
    let mix = &cluster.mix;
    let is_locked = mix.shutdown_lock && mix.fencing == Fencing::None && nodes.len() < mix.nodes;
    is_locked || states.any(is_pending)
}

impl Availability {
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

    fn deserves_quorum(&self, cluster: &Cluster, nodes: &Nodes) -> bool {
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

    fn follow_quorum(&mut self, cluster: &mut Cluster, facts: &Facts) {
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

    /// `disturbed` is the time of the last fault. Until `excused`, agents or devices may fail.
    pub fn check(&mut self, cluster: &mut Cluster, facts: &Facts, disturbed: Time, excused: Time) {
        self.follow_quorum(cluster, facts);
        let (now, from) = (cluster.now(), disturbed.max(excused));
        for service in cluster.mix.services() {
            if let Some(at) = cluster
                .all()
                .find(|at| cluster.runs(*at, service) && cluster.machines[*at].is_awake())
            {
                self.content_at.insert(service, now);
                count_sick_host(cluster, service, at);
                continue;
            }
            self.check_recovery(cluster, facts, service, from);
            let since = self.content_at.get(service).map_or(from, |at| from.max(*at));
            if now.since(since) > recovery_time(cluster) {
                self.check_status(cluster, service);
            }
        }
        if !cluster.has_jobs {
            self.check_job(cluster, disturbed);
        }
    }

    fn check_recovery(&self, cluster: &mut Cluster, facts: &Facts, service: &str, from: Time) {
        let deserving = facts.partitions.iter().filter(|it| self.deserves_quorum(cluster, it));
        let can_run = |nodes: &&Nodes| {
            !places(cluster, nodes, service).is_empty()
                && !must_wait(cluster, nodes, service)
                && nodes.iter().all(|at| cluster.hosts[*at].frozen_until <= cluster.now())
        };
        let Some(nodes) = deserving.chain(facts.quorate_rings(cluster)).find(can_run).cloned()
        else {
            return;
        };
        let what = format!("{service} is down although {} could run it", names(&nodes));
        let is_only_excluded = !nodes.is_disjoint(&facts.excluded)
            && nodes.len() == cluster.mix.nodes
            && cluster.hosts.iter().all(|it| !it.is_fencing() && it.running.crashed().is_empty());
        if is_only_excluded {
            let limit = membership_time(cluster) + seconds(10);
            cluster.found.lasts(
                Rule::ExclusionHarms,
                from,
                limit,
                format!("{what} without the exclusion of {}", names(&facts.excluded)),
            );
        }
        let limit = recovery_time(cluster);
        cluster.found.lasts(Rule::ServiceDown, from, limit, what);
    }

    fn read_status(&mut self, cluster: &mut Cluster, at: usize) -> &[status::problems::Problem] {
        let (now, known) = (cluster.now(), self.statuses.entry(at).or_default());
        if now.since(known.0) >= STATUS_INTERVAL {
            *known = (now, status(cluster, at).unwrap_or_default());
        }
        &known.1
    }

    fn check_status(&mut self, cluster: &mut Cluster, service: &str) {
        for at in cluster.all() {
            let cib = configuration(cluster, at);
            if !cluster.responds(at) || !is_wanted(cib, service) {
                continue;
            }
            // No monitor runs then, and the status says so.
            let is_unwatched = cluster.all().any(|it| is_unmanaged(cib, service, it));
            cluster.found.reach(Rare::StatusChecked, true);
            let problems = self.read_status(cluster, at);
            let reassures = match problems.first().map(|it| it.level) {
                Some(Level::Act) => false,
                Some(Level::Watch) => {
                    !is_unwatched
                        && problems.iter().all(|it| !it.unavailable.iter().any(|id| id == service))
                }
                Some(Level::Wait) | None => true,
            };
            if reassures {
                let what = format!(
                    "{service} stays down, and n{} advises nothing: \"{}\"",
                    at + 1,
                    headline(problems)
                );
                cluster.found.lasts(Rule::StatusUntrue, Time::ZERO, STATUS_INTERVAL * 2, what);
            }
        }
    }

    fn check_job(&mut self, cluster: &mut Cluster, disturbed: Time) {
        let has_job =
            |at: &usize| cluster.responds(*at) && Setting::Turn.is_on(configuration(cluster, *at));
        let Some(at) = cluster.all().find(has_job) else { return };
        let is_reported =
            self.read_status(cluster, at).iter().any(|it| it.kind == Kind::PlannedWorkStuck);
        cluster.found.reach(Rare::JobOverdue, is_reported);
        if !is_reported {
            let limit = seconds(TURN_TIMEOUT_S) * 3 + STATUS_INTERVAL * 2;
            cluster.found.lasts(
                Rule::JobStuck,
                disturbed,
                limit,
                format!("n{} does not report the turn as stuck", at + 1),
            );
        }
    }
}

fn count_sick_host(cluster: &mut Cluster, service: &str, at: usize) {
    let is_sick =
        cluster.verdicts(at).iter().any(|it| it.place.node as usize == at + 1 && it.stalls >= 2);
    if is_sick && cluster.mix.may_exclude() {
        let is_only = places(cluster, &cluster.all().collect(), service) == Nodes::from([at]);
        let is_unmanaged = is_unmanaged(configuration(cluster, at), service, at);
        cluster.found.reach(Rare::SickOnlyNode, is_only);
        cluster.found.reach(Rare::SickInMaintenance, is_unmanaged);
    }
}
