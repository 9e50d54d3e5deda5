//! Adds ordered resources that crash, and start or stop slowly. Checks [`Rule::OrderBroken`] and
//! [`Rule::RecoveryWaits`].
//!
//! The group of `db` and `app` starts after `disk`, and so does `vm`. [`SERVICE`] is independent.

#[cfg(test)]
mod departure_tests;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use base::Time;
use generate::parts::{element, list, ruled_location};
use pacemaker::controld::fsm::State;
use rand::RngExt;
use rand::rngs::StdRng;
use scheduler::held::is_stopping;
use scheduler::summary::Item;
use scheduler::{Input, PlanOptions};

use super::cluster::{Cluster, Event};
use super::commands::{Setting, has_failed_stop, is_unmanaged};
use super::coverage::Rare;
use super::driver::Driver;
use super::facts::{Facts, Nodes, has_joined, ring_of};
use super::faults::{Fault, Planned};
use super::goals::{Goal, Need};
use super::mix::{SERVICE, millis, pick, seconds};
use crate::rule::Rule;
use crate::stack::agents::AgentFault;
use crate::stack::document::dummy;
use crate::stack::power::host_of;

const RESOURCES: [&str; 4] = ["disk", "db", "app", "vm"];
/// The first starts before the second, and stops after it.
const ORDERED: [(&str, &str); 4] = [("disk", "db"), ("db", "app"), ("disk", "app"), ("disk", "vm")];
/// Below the actions' timeout.
const DELAY_MAX_MS: u32 = 14_000;
/// A DC does not know what a node has begun in another partition, or with an earlier controller.
/// After this time, all of that has ended.
const KNOWN_AFTER: Duration = seconds(20);
/// A DC that has gained quorum waits for more nodes, also without a slow action.
const QUORUM_DELAY: Duration = seconds(5);
/// For the DC to find an action slow, and for a join.
const REACTION_TIME: Duration = seconds(2);
/// Clocks that differ by more have been stepped.
const CLOCK_TOLERANCE_S: i64 = 5;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Task {
    Start,
    Stop,
}

impl Task {
    const ALL: [Task; 2] = [Task::Start, Task::Stop];

    fn name(self) -> &'static str {
        match self {
            Task::Start => "start",
            Task::Stop => "stop",
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Action {
    at: usize,
    resource: &'static str,
    task: Task,
    end: Time,
}

impl Action {
    fn describe(&self) -> String {
        format!("the {} of {} on n{}", self.task.name(), self.resource, self.at + 1)
    }

    /// Nothing orders a start and the stop of what needs it, or the stops of two copies.
    fn is_ordered_with(&self, then: &Action) -> bool {
        match (self.task, then.task) {
            (Task::Stop, Task::Stop) if self.resource == then.resource => false,
            _ if self.resource == then.resource => true,
            (Task::Start, Task::Stop) => false,
            _ => ORDERED.contains(&(self.resource, then.resource)),
        }
    }
}

#[derive(Default)]
pub(super) struct SlowAgents {
    /// Each applies to the next such action.
    delays: BTreeMap<(&'static str, Task), Duration>,
    running: Vec<Action>,
    /// The latest action of each resource.
    last: BTreeMap<&'static str, Action>,
    /// For two nodes, or twice the same: since when both have run Pacemaker in one ring.
    together: BTreeMap<(usize, usize), Time>,
    /// The latest process id of each node. It changes when a daemon restarts.
    pids: BTreeMap<usize, u32>,
    joined: Nodes,
    /// Since when each node has had quorum.
    quorate: BTreeMap<usize, Time>,
    /// After repeated failures, the DC delays further attempts.
    may_fencing_fail: bool,
    may_service_fail: bool,
}

impl Driver for SlowAgents {
    fn prepare(&mut self, cluster: &mut Cluster) {
        let [disk, db, app, vm] = RESOURCES.map(|id| dummy(id, &["monitor 3s 20s"]));
        let resources = [disk, list("group", [db, app]).with("id", "shop"), vm];
        let orders = ["shop", "vm"].map(|then| {
            element("rsc_order", &[("id", &format!("o-{then}")), ("first", "disk"), ("then", then)])
        });
        let is_remote = [("attribute", "#kind"), ("operation", "ne"), ("value", "cluster")];
        let bans = ["disk", "shop", "vm"].map(|id| {
            ruled_location(&format!("l-{id}"), id, &[("score", "-INFINITY")], &is_remote)
        });
        let mut document = cluster.hosts[0].disk.clone();
        let configuration = Arc::make_mut(&mut document).child_or_new("configuration");
        resources.into_iter().for_each(|it| configuration.child_or_new("resources").push(it));
        for constraint in orders.into_iter().chain(bans) {
            configuration.child_or_new("constraints").push(constraint);
        }
        cluster.hosts.iter_mut().for_each(|host| host.disk = document.clone());
    }

    fn goals(&self) -> Vec<Goal> {
        let needs =
            [None, Some(Need::After("disk")), Some(Need::With("db")), Some(Need::After("disk"))];
        RESOURCES.into_iter().zip(needs).map(|(id, need)| Goal::Runs(id, need)).collect()
    }

    fn draw(&mut self, cluster: &mut Cluster, random: &mut StdRng) {
        let crashing = pick(random, &[&RESOURCES[..], &[SERVICE; 2]].concat());
        if crashing != SERVICE {
            self.delays.clear();
            for resource in [crashing, pick(random, &RESOURCES)] {
                let delay = millis(random.random_range(200..DELAY_MAX_MS));
                self.delays.insert((resource, pick(random, &Task::ALL)), delay);
            }
        }
        self.crash(cluster, crashing);
    }

    fn on_event(&mut self, cluster: &mut Cluster) {
        let calls =
            cluster.hosts.iter().flat_map(|host| host.agent_calls().map(|it| (host.at, it)));
        let running = calls.filter_map(|(at, (end, call))| {
            let task = Task::ALL.into_iter().find(|it| it.name() == call.action)?;
            let resource = RESOURCES.into_iter().find(|it| *it == call.resource)?;
            Some(Action { at, resource, task, end })
        });
        let before = std::mem::replace(&mut self.running, running.collect());
        for action in self.running.clone().into_iter().filter(|it| !before.contains(it)) {
            cluster.log(format_args!("{} begins", action.describe()));
            self.forget_unordered(cluster);
            if let Some(fault) = self.broken_order(cluster, &action) {
                let what = format!("{} begins {fault}", action.describe());
                cluster.found.report(Rule::OrderBroken, what);
            }
            self.last.insert(action.resource, action);
            self.delays.remove(&(action.resource, action.task));
            self.set_delays(cluster);
        }
        for (at, event) in &cluster.events {
            let state = match event {
                Event::Starts(id) if id == SERVICE => Rare::RecoveryPasses,
                Event::ReportsFenced(_) => Rare::FencingPasses,
                _ => continue,
            };
            let is_reached = self.slow(cluster).any(|it| self.are_together(cluster, *at, it.at));
            cluster.found.reach(state, is_reached);
        }
    }

    fn on_round(&mut self, cluster: &mut Cluster, active: &[Planned]) {
        self.set_delays(cluster);
        self.may_fencing_fail |= active
            .iter()
            .any(|it| matches!(it.fault, Fault::DevicesFail(_) | Fault::DevicesHang(_)));
        self.may_service_fail |=
            active.iter().any(|it| matches!(it.fault, Fault::Agent(.., AgentFault::Fails)));
        self.forget_unordered(cluster);
        let Facts { mut rings, partitions, .. } = Facts::read(cluster);
        self.follow_members(cluster, &rings);
        rings.retain(|it| partitions.contains(it));
        for what in Vec::from_iter(rings.iter().filter_map(|it| self.needless_wait(cluster, it))) {
            cluster.found.lasts(Rule::RecoveryWaits, Time::ZERO, REACTION_TIME, what);
        }
        let slow = BTreeSet::from_iter(self.slow(cluster).map(|it| it.resource));
        let has_crashed =
            |id: &str| cluster.hosts.iter().any(|it| it.running.crashed().contains(id));
        let waits = ORDERED.iter().any(|(first, then)| has_crashed(first) && slow.contains(then));
        let joined = cluster.all().filter(|at| has_joined(cluster, *at)).collect();
        let before = std::mem::replace(&mut self.joined, joined);
        cluster.found.reach(Rare::JoinPasses, !slow.is_empty() && !self.joined.is_subset(&before));
        cluster.found.reach(Rare::OrderedCrash, waits);
        cluster.found.reach(Rare::TwoSlowActions, slow.len() > 1);
    }
}

impl SlowAgents {
    fn crash(&mut self, cluster: &mut Cluster, resource: &str) {
        cluster.log(format_args!("FAULT {resource} crashes; slow: {:?}", self.delays));
        self.set_delays(cluster);
        cluster.hosts.iter_mut().for_each(|host| _ = host.running.kill(resource));
        cluster.events.push((0, Event::JobActs));
    }

    /// The cluster leaves a resource in maintenance alone, also if it stops what that needs.
    /// After a failed stop, the resource counts as active.
    fn forget_unordered(&mut self, cluster: &Cluster) {
        for cib in cluster.hosts.iter().filter(|it| it.is_dc()).filter_map(|it| it.document()) {
            self.last.retain(|id, it| {
                !(is_unmanaged(cib, id, it.at) || it.task == Task::Stop && has_failed_stop(cib, id))
            });
        }
    }

    fn set_delays(&self, cluster: &mut Cluster) {
        for key in RESOURCES.into_iter().flat_map(|id| Task::ALL.map(|task| (id, task))) {
            let fault = self.delays.get(&key).copied().map(AgentFault::Slow);
            for host in &mut cluster.hosts {
                host.running.set_fault(key.0, key.1.name(), fault);
            }
        }
    }

    /// The actions that will take at least another second.
    fn slow(&self, cluster: &Cluster) -> impl Iterator<Item = &Action> + use<'_> {
        let soon = cluster.now() + seconds(1);
        self.running.iter().filter(move |it| soon < it.end)
    }

    fn follow_members(&mut self, cluster: &Cluster, rings: &[Nodes]) {
        self.quorate.retain(|at, _| cluster.is_quorate(*at));
        for at in cluster.all().filter(|at| cluster.is_quorate(*at)) {
            self.quorate.entry(at).or_insert(cluster.now());
        }
        let is_steady = |at: &usize| {
            let pid = cluster.hosts[*at].next_pid;
            self.pids.insert(*at, pid) == Some(pid) && cluster.hosts[*at].controller().is_some()
        };
        let steady: Nodes = cluster.all().filter(is_steady).collect();
        self.together.retain(|(a, b), _| {
            steady.contains(a) && steady.contains(b) && is_member(cluster, *a, *b)
        });
        for ring in rings.iter().map(|it| it & &steady) {
            for pair in ring.iter().flat_map(|a| ring.iter().map(|b| (*a, *b))) {
                self.together.entry(pair).or_insert(cluster.now());
            }
        }
    }

    fn are_together(&self, cluster: &Cluster, a: usize, b: usize) -> bool {
        is_member(cluster, a, b)
            && [a, b].iter().all(|at| self.pids.get(at) == Some(&cluster.hosts[*at].next_pid))
            && self.together.get(&(a, b)).is_some_and(|it| cluster.now().since(*it) > KNOWN_AFTER)
    }

    /// Says what is wrong with the moment at which `action` begins.
    fn broken_order(&self, cluster: &Cluster, action: &Action) -> Option<String> {
        let is_known = |it: &&Action| *it != action && self.are_together(cluster, action.at, it.at);
        let mut running = self.running.iter().filter(is_known);
        if let Some(it) =
            running.find(|it| it.is_ordered_with(action) || action.is_ordered_with(it))
        {
            return Some(format!("during {}", it.describe()));
        }
        // A stop ends only its own copy. Another one counts until the cluster stops it, too.
        let has_other_copy = |stop: &Action| {
            cluster.hosts.iter().any(|host| {
                cluster.runs(host.at, stop.resource)
                    || host.at != stop.at && host.running.crashed().contains(stop.resource)
            })
        };
        let is_swapped = |it: &&Action| match (action.task, it.task) {
            (Task::Start, Task::Stop) => {
                ORDERED.contains(&(it.resource, action.resource)) && !has_other_copy(it)
            }
            (Task::Stop, Task::Start) => {
                ORDERED.contains(&(action.resource, it.resource))
                    && cluster.runs(it.at, it.resource)
            }
            _ => false,
        };
        let last = self.last.values().filter(is_known).find(is_swapped)?;
        Some(format!("although {} was the last action of that resource", last.describe()))
    }

    /// What the DC of a ring could do for [`SERVICE`], if it only waits for a slow action.
    fn needless_wait(&self, cluster: &Cluster, ring: &Nodes) -> Option<String> {
        let slow = self.slow(cluster).find(|it| ring.contains(&it.at))?;
        let dc = ring.iter().map(|at| &cluster.hosts[*at]).find(|it| it.is_dc())?;
        let running = dc.controller()?.transition().into_iter().flat_map(|it| it.1);
        let running = Vec::from_iter(running.map(|it| it.resource()));
        let is_unrelated = |id: &Option<&str>| id.is_some_and(|id| RESOURCES.contains(&id));
        let works = |at: &usize| cluster.responds(*at) && cluster.hosts[*at].controller().is_some();
        let is_new = |since: &Time| cluster.now().since(*since) < QUORUM_DELAY;
        let has_other_reason = match dc.controller()?.state() {
            State::Idle => true,
            State::PolicyEngine => self.may_service_fail,
            _ => false,
        };
        // A new DC awaits the actions of an earlier one, but does not list them.
        let is_busy = ring.iter().flat_map(|at| cluster.hosts[*at].faulty_calls()).any(|call| {
            call.resource == SERVICE && Task::ALL.iter().any(|it| it.name() == call.action)
        });
        if has_other_reason
            || self.quorate.get(&dc.at).is_some_and(is_new)
            || !running.iter().all(is_unrelated)
            || !ring.iter().all(works)
        {
            return None;
        }
        let time_of = |at: usize| cluster.hosts[at].clock.at(cluster.now()).unix_seconds;
        let input = Input { now: time_of(dc.at), ..Input::default() };
        let cib = Arc::new(dc.document()?.clone());
        // Under a DC whose clock is ahead, a fatal failure can expire before it is counted. The
        // stop then erases its record, and even an idle DC would not plan again.
        let may_forget = Setting::InvalidParameter.is_on(&cib)
            && ring.iter().any(|at| time_of(dc.at) - time_of(*at) > CLOCK_TOLERANCE_S);
        let plan = scheduler::schedule(&cib, PlanOptions { input, ..PlanOptions::default() });
        let targets = Vec::from_iter(plan.changes.iter().filter_map(|it| match it {
            Item::Node { task, node, .. } if task.starts_with("Fence") => Some(host_of(node)),
            _ => None,
        }));
        let members = || targets.iter().flatten().filter(|at| ring.contains(at));
        let has_stop = |at: &usize| {
            cluster.hosts[*at].agent_calls().any(|(_, call)| is_stopping(&call.action))
        };
        // A member is fenced after its stops, and the DC after the other members.
        let awaits_stop = members().count() == targets.len() && members().any(has_stop);
        let recovers = |it: &Item| matches!(it, Item::Rsc(it) if it.rsc == SERVICE && !it.blocked);
        let what = match !targets.is_empty() {
            true => (!self.may_fencing_fail && !awaits_stop).then_some("fencing")?,
            false => {
                (plan.changes.iter().any(recovers) && !is_busy && !may_forget).then_some(SERVICE)?
            }
        };
        Some(format!("{what} waits for {}", slow.describe()))
    }
}

/// Whether `a` has `b` in its ring.
fn is_member(cluster: &Cluster, a: usize, b: usize) -> bool {
    ring_of(cluster, a).contains(&b)
}
