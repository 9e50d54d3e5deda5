//! Adds ordered resources that crash, and start or stop slowly. Checks the rules for concurrent
//! transitions: [`Rule::RecoveryWaits`] says when the DC must act during a slow action, and
//! [`Rule::OrderBroken`] when it may.
//!
//! The group of `db` and `app` starts after `disk`, and so does `vm`. [`SERVICE`] is independent.

#[cfg(test)]
mod departure_tests;
#[cfg(test)]
mod tests;
mod waits;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use base::Time;
use generate::parts::{element, list, ruled_location};
use rand::RngExt;
use rand::rngs::StdRng;

use self::waits::Waits;
use super::cluster::{Cluster, Event};
use super::commands::{has_failed_stop, is_unmanaged};
use super::coverage::{Exception, Rare};
use super::driver::{Driver, Judged};
use super::facts::{Facts, Nodes, has_joined, ring_of};
use super::faults::{Fault, Planned};
use super::goals::{Goal, Need};
use super::mix::{SERVICE, millis, pick, seconds};
use crate::rule::Rule;
use crate::stack::agents::AgentFault;
use crate::stack::document::dummy;
use crate::stack::steps::{self, Step};

const RESOURCES: [&str; 4] = ["disk", "db", "app", "vm"];
/// The first starts before the second, and stops after it.
const ORDERED: [(&str, &str); 4] = [("disk", "db"), ("db", "app"), ("disk", "app"), ("disk", "vm")];
/// Below the actions' timeout.
const DELAY_MAX_MS: u32 = 14_000;

const fn exception(when: &'static str) -> Exception {
    Exception { rule: Rule::OrderBroken, when }
}

/// A DC does not know what a node has begun in another partition, or with an earlier controller.
const APART: Exception =
    exception("an action was requested before the controllers of both nodes had joined one DC");
const UNMANAGED: Exception = exception("the other resource is in maintenance");
/// The resource then counts as active.
const FAILED_STOP: Exception = exception("the stop of the other resource has failed");
const OTHER_COPY: Exception = exception("the stop has ended one of two copies");
const REQUESTED: Exception = exception("an administrator has requested the fencing");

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
    /// When the executor got the request.
    requested: Time,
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
    /// Why the latest action of a resource orders nothing.
    unordered: BTreeMap<&'static str, Exception>,
    /// The latest request for each node, resource and task.
    requests: BTreeMap<(usize, &'static str, Task), Time>,
    /// For two nodes, or twice the same: since when their controllers have been in one ring.
    together: BTreeMap<(usize, usize), Time>,
    /// How many events the engines had seen when `together` was last updated.
    seen: usize,
    joined: Nodes,
    /// The targets of an administrator's requests, until the cluster is calm.
    to_fence: Nodes,
    /// When each fencer last had nothing to do.
    fencer_idle_at: BTreeMap<usize, Time>,
    waits: Waits,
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
        let events = std::mem::take(&mut cluster.events);
        events.iter().for_each(|(at, event)| self.follow_event(cluster, *at, event));
        cluster.events = events;
        // A ring may split and merge between two rounds.
        let seen = cluster.world.nodes.iter().map(|it| it.seen().len()).sum();
        if std::mem::replace(&mut self.seen, seen) != seen {
            self.together.retain(|(a, b), _| is_member(cluster, *a, *b));
        }
        for at in cluster.all().filter(|at| cluster.hosts[*at].controller().is_none()) {
            self.together.retain(|pair, _| pair.0 != at && pair.1 != at);
        }
        let calls =
            cluster.hosts.iter().flat_map(|host| host.agent_calls().map(|it| (host.at, it)));
        let running = calls.filter_map(|(at, (end, call))| {
            let task = Task::ALL.into_iter().find(|it| it.name() == call.action)?;
            let resource = RESOURCES.into_iter().find(|it| *it == call.resource)?;
            let requested = *self.requests.get(&(at, resource, task))?;
            let action = Action { at, resource, task, requested, end };
            // The next request may already wait.
            let known = self.running.iter().find(|it| action == Action { requested, ..**it });
            Some(known.copied().unwrap_or(action))
        });
        let running = running.collect();
        let before = std::mem::replace(&mut self.running, running);
        for action in self.running.clone().into_iter().filter(|it| !before.contains(it)) {
            cluster.log(format_args!("{} begins", action.describe()));
            self.forget_unordered(cluster);
            self.check_order(cluster, &action);
            self.last.insert(action.resource, action);
            self.unordered.remove(action.resource);
            self.delays.remove(&(action.resource, action.task));
            self.set_delays(cluster);
        }
    }

    fn on_fault(&mut self, planned: &Planned) {
        if let Fault::Fence(at) = planned.fault {
            self.to_fence.insert(at);
        }
    }

    fn before_round(&mut self, cluster: &mut Cluster, judged: &Judged) {
        self.to_fence.retain(|_| !judged.is_calm);
        self.waits.follow_judge(cluster, judged);
    }

    fn on_round(&mut self, cluster: &mut Cluster, active: &[Planned]) {
        self.set_delays(cluster);
        self.forget_unordered(cluster);
        let Facts { mut rings, partitions, .. } = Facts::read(cluster);
        self.follow_members(cluster, &rings);
        let idle = cluster.all().filter(|at| !cluster.hosts[*at].is_fencing());
        self.fencer_idle_at.extend(idle.map(|at| (at, cluster.now())));
        self.waits.follow(cluster, active, &rings);
        rings.retain(|it| partitions.contains(it));
        cluster.found.applies(Rule::RecoveryWaits, false);
        for ring in &rings {
            if let Some(slow) = self.slow(cluster).find(|it| ring.contains(&it.at)) {
                self.waits.check(cluster, ring, slow);
            }
        }
        let is_known = |it: &Action| self.are_together(cluster, it.at, it.at, it.requested);
        let has_known = self.running.iter().any(is_known);
        cluster.found.applies(Rule::OrderBroken, has_known);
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

    fn follow_event(&mut self, cluster: &mut Cluster, at: usize, event: &Event) {
        let now = cluster.now();
        self.waits.on_event(cluster, at, event);
        let state = match event {
            Event::Executor(id, Step::Requested(task)) => {
                let task = match task {
                    steps::Task::Start => Task::Start,
                    steps::Task::Stop => Task::Stop,
                    _ => return,
                };
                let resource = RESOURCES.into_iter().find(|it| it == id);
                return self.requests.extend(resource.map(|it| ((at, it, task), now)));
            }
            Event::Fences(target) => return self.check_fencing(cluster, at, *target),
            Event::Starts(id) if id == SERVICE => Rare::RecoveryPasses,
            Event::ReportsFenced(_) => Rare::FencingPasses,
            _ => return,
        };
        let is_known = |it: &Action| self.are_together(cluster, at, it.at, it.requested);
        let is_reached = self.slow(cluster).any(is_known);
        cluster.found.reach(state, is_reached);
    }

    /// The cluster leaves a resource in maintenance alone, also if it stops what that needs.
    fn forget_unordered(&mut self, cluster: &Cluster) {
        for cib in cluster.hosts.iter().filter(|it| it.is_dc()).filter_map(|it| it.document()) {
            for (id, last) in &self.last {
                if is_unmanaged(cib, id, last.at) {
                    self.unordered.insert(id, UNMANAGED);
                } else if last.task == Task::Stop && has_failed_stop(cib, id) {
                    self.unordered.insert(id, FAILED_STOP);
                }
            }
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
        self.together.retain(|(a, b), _| is_member(cluster, *a, *b));
        for ring in rings {
            let joined = Vec::from_iter(ring.iter().copied().filter(|at| has_joined(cluster, *at)));
            if ring.iter().filter(|at| cluster.hosts[**at].is_dc()).count() == 1 {
                for pair in joined.iter().flat_map(|a| joined.iter().map(|b| (*a, *b))) {
                    self.together.entry(pair).or_insert(cluster.now());
                }
            }
        }
    }

    fn are_together(&self, cluster: &Cluster, a: usize, b: usize, since: Time) -> bool {
        self.together.get(&(a, b)).is_some_and(|it| *it <= since) && is_member(cluster, a, b)
    }

    /// Checks the moment at which `action` begins.
    fn check_order(&self, cluster: &mut Cluster, action: &Action) {
        // A stop ends only its own copy. Another one counts until the cluster stops it, too.
        let has_other_copy = |cluster: &Cluster, stop: &Action| {
            cluster.hosts.iter().any(|host| {
                cluster.runs(host.at, stop.resource)
                    || host.at != stop.at && host.running.crashed().contains(stop.resource)
            })
        };
        let is_apart = |cluster: &mut Cluster, other: &Action| {
            let since = other.requested.min(action.requested);
            let is_known = self.are_together(cluster, action.at, other.at, since);
            cluster.found.excuses(APART, !is_known)
        };
        let overlaps = |it: &&Action| {
            *it != action && (it.is_ordered_with(action) || action.is_ordered_with(it))
        };
        if let Some(it) = self.running.iter().filter(overlaps).find(|it| !is_apart(cluster, it)) {
            let what = format!("{} begins during {}", action.describe(), it.describe());
            cluster.found.report(Rule::OrderBroken, what);
        }
        for last in self.last.values() {
            let is_swapped = match (action.task, last.task) {
                (Task::Start, Task::Stop) => ORDERED.contains(&(last.resource, action.resource)),
                (Task::Stop, Task::Start) => {
                    ORDERED.contains(&(action.resource, last.resource))
                        && cluster.runs(last.at, last.resource)
                }
                _ => false,
            };
            let is_one_of_two = last.task == Task::Stop && has_other_copy(cluster, last);
            let unordered = self.unordered.get(last.resource);
            if is_swapped
                && !cluster.found.excuses(OTHER_COPY, is_one_of_two)
                && !unordered.is_some_and(|it| cluster.found.excuses(*it, true))
                && !is_apart(cluster, last)
            {
                let what = format!(
                    "{} begins although {} was the last action of that resource",
                    action.describe(),
                    last.describe()
                );
                cluster.found.report(Rule::OrderBroken, what);
            }
        }
    }

    /// A member is fenced only after its stops. The fencing of a lost node goes on if it returns.
    fn check_fencing(&self, cluster: &mut Cluster, by: usize, target: usize) {
        let began = self.fencer_idle_at.get(&by).copied().unwrap_or(Time::ZERO);
        let is_cut_short = |it: &&Action| {
            (it.at, it.task) == (target, Task::Stop)
                && it.end > cluster.now()
                && self.are_together(cluster, by, target, it.requested.min(began))
        };
        if let Some(stop) = self.running.iter().find(is_cut_short)
            && !cluster.found.excuses(REQUESTED, self.to_fence.contains(&target))
        {
            let what = format!("n{} fences a member during {}", by + 1, stop.describe());
            cluster.found.report(Rule::OrderBroken, what);
        }
    }
}

/// Whether `a` has `b` in its ring.
fn is_member(cluster: &Cluster, a: usize, b: usize) -> bool {
    ring_of(cluster, a).contains(&b)
}
