//! The rules for the revert, from "Rules of the trial" in `docs/reference.md`.

use std::collections::BTreeMap;
use std::time::Duration;

use base::Time;
use plans::ClusterSnapshot;
use xml::Element;

use super::change::{Change, has_failures, places, trial_of, version};
use super::peace::Peace;
use crate::rule::{Behaviour, Rule};
use crate::stack::steps::{Answer, Step, Task};
use crate::whole::cluster::{Cluster, Event};
use crate::whole::commands::{Setting, is_unmanaged};
use crate::whole::coverage::Exception;
use crate::whole::facts::{has_joined, ring_of};
use crate::whole::mix::{SERVICE, seconds};

const MUST: Rule = Rule::MustAct(Behaviour::Revert);
const MAY: Rule = Rule::MayAct(Behaviour::Revert);

const WAS_DOWN: Exception =
    Exception { rule: MUST, when: "the service was down or had failed before the broken change" };
const PLANNED: Exception = Exception {
    rule: MUST,
    when: "the broken change leaves the service no node, as its plan says",
};
const UNTRIED: Exception = Exception {
    rule: MUST,
    when: "a fault or a setting keeps the cluster from starting the service",
};
const STOPPED: Exception = Exception {
    rule: MUST,
    when: "an administrator has stopped the service, or the old configuration has no node for it",
};
const DISTURBED: Exception =
    Exception { rule: MUST, when: "a fault lasts, or a node is away; the trial must not end" };
const FAILED_STOP: Exception = Exception { rule: Rule::RevertHarms, when: "a stop has failed" };

/// From the end of a start to its record in the CIB.
const NOTICE_TIME: Duration = seconds(2);
/// "At once": for the stop of the service, and the delay of a node that takes the job over.
const REVERT_TIME: Duration = seconds(15);

/// A change that was put on trial.
#[derive(Clone, Copy)]
struct Applied {
    at: Time,
    /// Why the service need not run after it.
    excuse: Option<Exception>,
}

#[derive(Default)]
pub(super) struct Revert {
    /// By version.
    applied: BTreeMap<Option<u32>, Applied>,
    /// By node: since when the service has run without a request to stop it.
    running: BTreeMap<usize, Time>,
    /// By node: when an agent last rejected a parameter of the service.
    rejected: BTreeMap<usize, Time>,
}

fn is_stopped(cib: &Element) -> bool {
    Setting::Disabled.is_on(cib) || Setting::InvalidParameter.is_on(cib)
}

impl Revert {
    pub fn on_event(&mut self, cluster: &Cluster, at: usize, event: &Event) {
        let step = match event {
            Event::Executor(id, step) if id == SERVICE => step,
            Event::Reset(_) | Event::PacemakerStarted => {
                self.rejected.remove(&at);
                self.running.remove(&at);
                return;
            }
            _ => return,
        };
        match step {
            Step::Ends(Task::Monitor(_), Answer::Ok) => {
                self.running.entry(at).or_insert(cluster.now());
            }
            Step::Ends(_, Answer::Rejected) => {
                self.rejected.insert(at, cluster.now());
                self.running.remove(&at);
            }
            Step::Requested(_) | Step::ReportsFailure(_) => _ = self.running.remove(&at),
            _ => {}
        }
    }

    pub fn on_apply(
        &mut self,
        cluster: &Cluster,
        at: usize,
        snapshot: &ClusterSnapshot,
        cib: &Element,
    ) {
        let now = cluster.now();
        let is_steady = |it: &usize| {
            has_joined(cluster, *it)
                && cluster.runs(*it, SERVICE)
                && self.running.get(it).is_some_and(|since| now.since(*since) >= NOTICE_TIME)
        };
        let runs = ring_of(cluster, at).iter().any(is_steady) && !has_failures(&snapshot.cib);
        // A correction continues the trial that it replaces.
        let first = trial_of(&snapshot.cib).and_then(|_| self.applied.get(&version(&snapshot.cib)));
        let has_place = places(cluster, at, cib, SERVICE).iter().any(|it| has_joined(cluster, *it));
        let excuse = match runs || first.is_some_and(|it| it.excuse.is_none()) {
            false => Some(WAS_DOWN),
            true => (!has_place || is_stopped(cib)).then_some(PLANNED),
        };
        self.applied.insert(version(cib), Applied { at: now, excuse });
    }

    fn was_rejected(&self, cluster: &Cluster, at: usize, applied: Applied, age: Duration) -> bool {
        let is_since = |it: &Time| *it > applied.at && cluster.now().since(*it) >= age;
        ring_of(cluster, at).iter().any(|it| self.rejected.get(it).is_some_and(is_since))
    }

    /// Checks any write. It must not keep a change that has stopped the service.
    pub fn on_write(
        &self,
        cluster: &mut Cluster,
        at: usize,
        snapshot: &ClusterSnapshot,
        cib: &Element,
        peace: Peace,
    ) {
        let is_kept = trial_of(&snapshot.cib).is_some()
            && trial_of(cib).is_none()
            && Change::of(cib).is_broken;
        let Some(applied) = self.applied.get(&version(cib)).copied().filter(|_| is_kept) else {
            return;
        };
        let is_frozen = cluster.all().any(|it| is_unmanaged(cib, SERVICE, it));
        let is_untried = !self.was_rejected(cluster, at, applied, NOTICE_TIME)
            && (is_frozen || peace.since > applied.at);
        let has_no_place = places(cluster, at, cib, SERVICE).is_empty();
        if !applied.excuse.is_some_and(|it| cluster.found.excuses(it, true))
            && !cluster.found.excuses(UNTRIED, is_untried)
            && !cluster.found.excuses(STOPPED, Setting::Disabled.is_on(cib) || has_no_place)
        {
            let what = format!("n{} keeps a change with which {SERVICE} cannot start", at + 1);
            cluster.found.report(MUST, what);
        }
    }

    /// The cluster has decided to go back to `cib`.
    pub fn on_revert(
        &self,
        cluster: &mut Cluster,
        at: usize,
        snapshot: &ClusterSnapshot,
        cib: &Element,
    ) {
        let Some(service) = snapshot.model.resource(SERVICE) else { return };
        let by = format!("the revert by n{}", at + 1);
        let runs = ring_of(cluster, at).iter().any(|it| cluster.runs(*it, SERVICE));
        let has_failed_stop = service.failures.iter().any(|it| it.task == "stop");
        if runs && !cluster.found.excuses(FAILED_STOP, has_failed_stop) {
            let is_healthy = service.failures.is_empty() && snapshot.idle_for.is_some();
            if places(cluster, at, cib, SERVICE).is_empty() {
                cluster
                    .found
                    .report(Rule::RevertHarms, format!("{by} leaves no node for {SERVICE}"));
            } else if is_healthy {
                cluster
                    .found
                    .report(Rule::RevertHarms, format!("{by} restarts the healthy {SERVICE}"));
            }
        }
        // Without a failure, only a ban or a start that does not end can be the change's fault.
        let is_starting = cluster.hosts.iter().any(|host| {
            let mut calls = host.agent_calls().map(|it| it.1).chain(host.faulty_calls());
            calls.any(|it| it.resource == SERVICE && it.action == "start")
        });
        if service.failures.is_empty() && Change::of(&snapshot.cib).banned.is_none() && !is_starting
        {
            cluster.found.report(MAY, format!("{by} takes back a change that has stopped nothing"));
        }
    }

    pub fn check_round(&self, cluster: &mut Cluster, peace: Peace) {
        let tried = |at: usize| {
            let cib = cluster.hosts[at].document()?;
            let applied = self.applied.get(&version(cib)).copied()?;
            trial_of(cib).filter(|it| !it.is_reverted())?;
            Some((at, applied, Change::of(cib).is_broken, is_stopped(cib)))
        };
        let tried = cluster.all().find_map(tried);
        let is_good = tried.is_some_and(|(_, _, is_broken, _)| !is_broken);
        cluster.found.applies(MAY, is_good);
        cluster.found.applies(Rule::RevertHarms, tried.is_some());
        let is_owed = tried.is_some_and(|(at, applied, is_broken, is_stopped)| {
            is_broken
                && !is_stopped
                && applied.excuse.is_none()
                && self.was_rejected(cluster, at, applied, Duration::ZERO)
        });
        if cluster.found.applies(MUST, is_owed) && !cluster.found.excuses(DISTURBED, !peace.lasts) {
            let what = format!("a change with which {SERVICE} cannot start is not reverted");
            cluster.found.lasts(MUST, peace.since, REVERT_TIME, what);
        }
    }
}
