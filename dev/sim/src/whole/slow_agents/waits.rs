//! [`Rule::RecoveryWaits`]: when the DC must act although a slow action runs.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use base::Time;
use pacemaker::controld::fsm::State;
use scheduler::held::is_stopping;
use scheduler::summary::Item;
use scheduler::{Input, PlanOptions};

use super::{Action, RESOURCES, Task};
use crate::rule::Rule;
use crate::stack::power::host_of;
use crate::stack::steps::{self, Answer, Step};
use crate::whole::cluster::{Cluster, Event};
use crate::whole::coverage::Exception;
use crate::whole::facts::{Nodes, has_joined};
use crate::whole::faults::{Fault, Planned};
use crate::whole::mix::{SERVICE, seconds};

const fn exception(when: &'static str) -> Exception {
    Exception { rule: Rule::RecoveryWaits, when }
}

const NEW_QUORUM: Exception = exception("the DC has had quorum for less than 5 s");
const FROZEN: Exception = exception("Pacemaker on a member is frozen, or restarts a daemon");
const OTHER_ACTION: Exception = exception("the DC also waits for fencing or another resource");
const IDLE: Exception = exception("the DC is idle, so it waits for no action");
const OWN_ACTION: Exception = exception("the service's own start or stop is slow or hangs");
const BACKOFF: Exception = exception("ten actions have failed, each within 70 s of the last");
const STOP_FIRST: Exception = exception("a member that is to be fenced still stops a resource");
const DEVICE: Exception =
    exception("a device has failed since all nodes last joined, or sbd has stopped");

/// A DC that has gained quorum waits for more nodes, also without a slow action.
const QUORUM_DELAY: Duration = seconds(5);
/// For the DC to find an action slow, and for a join.
const REACTION_TIME: Duration = seconds(2);
/// After so many failures, the DC delays the next attempt by up to a minute.
const ATTEMPTS: u32 = 10;
const BACKOFF_MAX: Duration = seconds(70);

/// What a DC has to do apart from the slow resources.
struct Due {
    what: &'static str,
    has_begun: bool,
    /// Why it may wait.
    excuses: Vec<(Exception, bool)>,
}

#[derive(Default)]
pub(super) struct Waits {
    /// Since when each node has had quorum.
    quorate: BTreeMap<usize, Time>,
    /// After repeated failures of a device, the DC gives up until the target or a device changes.
    has_device_failed: bool,
    /// The number of failed actions in a series, and the time of the last.
    failures: (u32, Time),
}

impl Waits {
    pub fn on_event(&mut self, now: Time, event: &Event) {
        if let Event::Executor(_, Step::Ends(task, Answer::Failed | Answer::Rejected)) = event
            && *task != steps::Task::Check
        {
            self.failures = (self.recent_failures(now) + 1, now);
        }
    }

    fn recent_failures(&self, now: Time) -> u32 {
        if now.since(self.failures.1) <= BACKOFF_MAX { self.failures.0 } else { 0 }
    }

    pub fn follow(&mut self, cluster: &Cluster, active: &[Planned], rings: &[Nodes]) {
        self.quorate.retain(|at, _| cluster.is_quorate(*at));
        for at in cluster.all().filter(|at| cluster.is_quorate(*at)) {
            self.quorate.entry(at).or_insert(cluster.now());
        }
        let is_whole = rings.iter().any(|it| it.len() == cluster.hosts.len())
            && cluster.all().all(|at| has_joined(cluster, at))
            && cluster
                .hosts
                .iter()
                .any(|it| it.controller().is_some_and(|it| it.state() == State::Idle));
        self.has_device_failed = self.has_device_failed && !is_whole
            || active
                .iter()
                .any(|it| matches!(it.fault, Fault::DevicesFail(_) | Fault::DevicesHang(_)));
    }

    /// Checks a ring in which this slow action runs.
    pub fn check(&self, cluster: &mut Cluster, ring: &Nodes, slow: &Action) {
        let Some(Due { what, has_begun, excuses }) = self.due(cluster, ring) else { return };
        let is_excused = excuses.into_iter().any(|(it, holds)| cluster.found.excuses(it, holds));
        if cluster.found.applies(Rule::RecoveryWaits, !is_excused) && !has_begun {
            let what = format!("{what} waits for {}", slow.describe());
            cluster.found.lasts(Rule::RecoveryWaits, Time::ZERO, REACTION_TIME, what);
        }
    }

    fn due(&self, cluster: &Cluster, ring: &Nodes) -> Option<Due> {
        let now = cluster.now();
        let dc = ring.iter().map(|at| &cluster.hosts[*at]).find(|it| it.is_dc())?;
        let (state, transition) = dc.controller().map(|it| (it.state(), it.transition()))?;
        let cib = Arc::new(dc.document()?.clone());
        let input =
            Input { now: dc.clock.at(now).unix_seconds, ..Input::default() }.in_cluster(&cib);
        let plan = scheduler::schedule(&cib, PlanOptions { input, ..PlanOptions::default() });
        let targets = Vec::from_iter(plan.changes.iter().filter_map(|it| match it {
            Item::Node { task, node, .. } if task.starts_with("Fence") => Some(host_of(node)),
            _ => None,
        }));
        let recovers = |it: &Item| matches!(it, Item::Rsc(it) if it.rsc == SERVICE && !it.blocked);
        let (what, mut excuses) = if !targets.is_empty() {
            let members = || targets.iter().flatten().filter(|at| ring.contains(at));
            let has_stop = |at: &usize| {
                cluster.hosts[*at].agent_calls().any(|(_, call)| is_stopping(&call.action))
            };
            // A member is fenced after its stops, and the DC after the other members.
            let awaits_stop = members().count() == targets.len() && members().any(has_stop);
            let is_unwatched =
                |at: &usize| cluster.machines.get(*at).is_some_and(|it| it.has_stopped_cleanly);
            let has_failed = self.has_device_failed
                || cluster.mix.has_sbd() && targets.iter().flatten().any(is_unwatched);
            ("fencing", vec![(STOP_FIRST, awaits_stop), (DEVICE, has_failed)])
        } else if plan.changes.iter().any(recovers) {
            // A new DC awaits the actions of an earlier one, but does not list them.
            let is_busy = ring.iter().flat_map(|at| cluster.hosts[*at].faulty_calls()).any(|it| {
                it.resource == SERVICE && Task::ALL.iter().any(|task| task.name() == it.action)
            });
            (SERVICE, vec![(OWN_ACTION, is_busy)])
        } else {
            return None;
        };
        let works = |at: &usize| {
            cluster.responds(*at) && cluster.hosts[*at].controller().is_some()
                || cluster.machines[*at].has_stopped_cleanly
        };
        let awaited =
            Vec::from_iter(transition.into_iter().flat_map(|it| it.1).map(|it| it.resource()));
        let is_slow = |id: &Option<&str>| id.is_some_and(|id| RESOURCES.contains(&id));
        // Fencing belongs to no resource.
        let has_begun = awaited.contains(&targets.is_empty().then_some(SERVICE));
        excuses.extend([
            (OTHER_ACTION, !has_begun && !awaited.iter().all(is_slow)),
            (NEW_QUORUM, self.quorate.get(&dc.at).is_some_and(|it| now.since(*it) < QUORUM_DELAY)),
            (FROZEN, !ring.iter().all(works)),
            (IDLE, state == State::Idle),
            (BACKOFF, state == State::PolicyEngine && self.recent_failures(now) >= ATTEMPTS),
        ]);
        Some(Due { what, has_begun, excuses })
    }
}
