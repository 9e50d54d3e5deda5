//! What has happened to each node, as far as it still affects where and when a service can run.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use base::Time;

use super::cluster::{Cluster, Event};
use super::commands::is_unmanaged;
use super::facts::{Nodes, can_fence, configuration, has_joined, ring_of};
use super::faults::Fault;
use super::goals::Goal;
use super::mix::{FAILURE_TIMEOUT, NoQuorum, Older, SERVICE};
use super::records::{Doubts, Probes, knows_maintenance};
use crate::stack::agents::AgentFault;
use crate::stack::steps::Step;

/// What may slow down the cluster's work on a node. A calm ring ends it.
#[derive(Default)]
pub(super) struct Slowness {
    /// The members of its ring that have hung, which may include itself.
    pub hung: Nodes,
    pub devices_hung: bool,
    /// By resource and action.
    pub agents: BTreeMap<(String, String), AgentFault>,
}

#[derive(Default)]
pub(super) struct Past {
    /// The nodes that an administrator has stopped, and that have not joined again.
    pub stopped: Nodes,
    /// Those of them on which the stop has left resources running. Without a monitor, the cluster
    /// cannot know that one of these has crashed.
    pub left_active: Nodes,
    /// Those of them whose stop no other fencer could hear of or expect, because the administrator
    /// has done without a common majority.
    pub unheard: Nodes,
    /// The nodes that have had quorum since their resources became unmanaged.
    announced: Nodes,
    /// The members that hang, and have done so while others joined the DC.
    pub missed_join: Nodes,
    /// The resources whose failure on a node was reported, and that have not started there since.
    pub unrecovered: BTreeSet<(usize, String)>,
    pub probes: Probes,
    pub doubts: Doubts,
    /// For each goal, the nodes that have had it since a calm ring last did.
    hosts: BTreeMap<(&'static str, bool), Nodes>,
    /// The goals that a stopped node may have had. They have not been met since its return.
    locks: BTreeSet<(Goal, usize)>,
    /// When a node's daemons last died or hung, so that an action there may have failed.
    interrupted: BTreeMap<usize, Time>,
    pub slowness: BTreeMap<usize, Slowness>,
    /// Since the last calm ring, when a ring first and last lacked a working device for some node.
    pub unfenced: Option<(Time, Time)>,
}

fn key(goal: Goal) -> (&'static str, bool) {
    (goal.id(), goal == Goal::Promoted)
}

/// Whether nodes may fence although none of them was in the last ring with quorum, or could store
/// what it heard there without Pacemaker.
fn lets_outdated_nodes_fence(cluster: &Cluster) -> bool {
    cluster.mix.no_quorum == NoQuorum::Ignore || cluster.mix.older != Older::None
}

impl Past {
    pub fn on_fault(&mut self, now: Time, fault: &Fault) {
        if let Fault::DaemonKilled(at, _) = *fault {
            self.interrupted.insert(at, now);
        }
        self.probes.on_fault(fault);
        self.doubts.on_fault(fault);
    }

    pub fn on_event(&mut self, at: usize, event: &Event) {
        match event {
            Event::Reset(_) => _ = self.interrupted.remove(&at),
            Event::Executor(id, Step::ReportsFailure(_)) => {
                _ = self.unrecovered.insert((at, id.clone()))
            }
            Event::Starts(id) => _ = self.unrecovered.remove(&(at, id.clone())),
            _ => {}
        }
        self.probes.on_event(at, event);
        self.doubts.on_event(at, event);
    }

    pub fn on_calm(&mut self, cluster: &Cluster, ring: &Nodes, goals: &[Goal]) {
        self.probes.on_calm(cluster, ring);
        self.slowness.retain(|at, _| !ring.contains(at));
        self.unfenced = self.unfenced.filter(|_| ring.len() < cluster.mix.nodes);
        for goal in goals.iter().filter(|it| !matches!(it, Goal::Instance(_))) {
            if goal.is_met(cluster, ring) {
                let hosts = ring.iter().copied().filter(|at| goal.is_met_on(cluster, *at));
                self.hosts.insert(key(*goal), hosts.collect());
            }
        }
    }

    pub fn follow(&mut self, cluster: &Cluster, goals: &[Goal]) {
        let now = cluster.now();
        self.probes.follow(cluster);
        self.doubts.follow(cluster);
        self.stopped.retain(|at| {
            !has_joined(cluster, *at)
                || !cluster.is_quorate(*at)
                || cluster.machines[*at].pacemakerd.as_ref().is_some_and(|it| it.is_stopping())
        });
        self.stopped.extend(cluster.all().filter(|at| cluster.machines[*at].condition.is_stopped));
        self.stopped.retain(|at| *at < cluster.mix.nodes);
        self.left_active.retain(|at| self.stopped.contains(at));
        for at in cluster.all() {
            if !is_unmanaged(configuration(cluster, at), SERVICE, at) {
                self.announced.remove(&at);
            } else if cluster.responds(at) && cluster.is_quorate(at) {
                self.announced.insert(at);
            }
            let running = &cluster.hosts[at].running;
            let is_left = cluster.machines[at].has_stopped_cleanly
                && !(running.resources().is_empty() && running.crashed().is_empty());
            if is_left && self.left_active.insert(at) {
                let is_heard = ring_of(cluster, at).iter().any(|it| cluster.responds(*it));
                let is_expected = cluster.all().all(|it| knows_maintenance(cluster, it, at));
                let is_chosen = !self.announced.contains(&at) || lets_outdated_nodes_fence(cluster);
                self.unheard.extend((!is_heard && !is_expected && is_chosen).then_some(at));
            }
        }
        self.unheard.retain(|at| self.left_active.contains(at));
        self.locks.retain(|(goal, _)| !goal.is_met(cluster, &cluster.all().collect()));
        for &at in &self.stopped {
            let hosted = Vec::from_iter(goals.iter().filter(|it| self.may_host(**it, at)));
            self.locks.extend(hosted.into_iter().map(|it| (*it, at)));
        }
        self.missed_join.retain(|at| cluster.hangs(*at));
        for (at, host) in cluster.hosts.iter().enumerate() {
            if cluster.hangs(at) {
                for member in ring_of(cluster, at) {
                    if member != at && cluster.responds(member) && !has_joined(cluster, member) {
                        self.missed_join.insert(at);
                    }
                    self.slowness.entry(member).or_default().hung.insert(at);
                }
                self.interrupted.insert(at, now);
            }
            let slowness = self.slowness.entry(at).or_default();
            slowness.devices_hung |= host.devices_hang;
            for (resource, action, fault) in host.running.faults() {
                slowness.agents.insert((resource.to_owned(), action.to_owned()), fault);
            }
            if !host.unreachable_devices.is_empty() && cluster.responds(at) {
                let ring = ring_of(cluster, at);
                let lacks_device = |target| !can_fence(cluster, &ring, target);
                if cluster.all().any(lacks_device) {
                    self.unfenced = Some((self.unfenced.map_or(now, |it| it.0), now));
                }
            }
            let is_busy = |id: &str| {
                host.agent_calls().any(|it| it.1.resource == id && it.1.action != "monitor")
            };
            for goal in goals.iter().filter(|it| it.is_met_on(cluster, at) || is_busy(it.id())) {
                self.hosts.entry(key(*goal)).or_default().insert(at);
            }
        }
    }

    /// Whether the cluster may count this node as the one that has the goal.
    pub fn may_host(&self, goal: Goal, at: usize) -> bool {
        match goal {
            Goal::Instance(own) => own == at,
            _ => self.hosts.get(&key(goal)).is_some_and(|it| it.contains(&at)),
        }
    }

    /// Whether `shutdown-lock` would hold the goal for this node. It does until the next start there.
    pub fn may_lock(&self, goal: Goal, at: usize) -> bool {
        self.locks.contains(&(goal, at))
    }

    /// The age of the last failure of one of these actions that the cluster may have counted.
    fn failure_age(
        &self,
        cluster: &Cluster,
        at: usize,
        id: &str,
        actions: &[&str],
    ) -> Option<Duration> {
        let failures = cluster.hosts[at].running.failures();
        let real = failures.filter(|it| it.0 == id && actions.contains(&it.1)).map(|it| it.2);
        Some(cluster.now().since(real.chain(self.interrupted.get(&at).copied()).max()?))
    }

    /// Whether one of these actions has failed on a node, and that failure has not expired.
    pub fn has_failed(&self, cluster: &Cluster, at: usize, id: &str, actions: &[&str]) -> bool {
        self.failure_age(cluster, at, id, actions)
            .is_some_and(|age| !cluster.mix.expires || age <= FAILURE_TIMEOUT)
    }

    /// Whether a stop has failed on a node. That never expires while the node awaits fencing.
    pub fn has_failed_stop(&self, cluster: &Cluster, at: usize, id: &str) -> bool {
        self.failure_age(cluster, at, id, &["stop"]).is_some()
    }

    /// Whether the nodes must not rely on this node's sbd.
    pub fn may_be_unwatched(&self, cluster: &Cluster, at: usize) -> bool {
        cluster.mix.has_sbd() && (self.left_active.contains(&at) || self.doubts.contains(at))
    }

    pub fn was_interrupted(&self, at: usize) -> bool {
        self.interrupted.contains_key(&at)
    }
}
