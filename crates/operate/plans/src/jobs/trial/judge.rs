//! Decides whether a change has stopped a service.
//!
//! The change is to blame if an action of an affected service has failed, or if a simulation shows
//! that only the revert lets a service run again.

use std::collections::BTreeSet;

use admin::idle::DcState;
use agents::ExecStatus;
use cib::history::Entry;
use cib::merge;
use scheduler::whatif::{Placement, Settled};
use status::jobs::Job;
use status::model::{Failure, NodeState, Resource, ResourceState};
use xml::Element;

use super::Trial;
use super::scope::{self, Run};
use crate::jobs::snapshot::Count;
use crate::{ClusterSnapshot, NotRunning, prediction};

/// A service that fails this often counts as not running, even between its restarts.
const FAILURES_MAX: i32 = 3;

/// A failure of an affected service since the change.
pub(super) struct Failed<'a> {
    pub failure: &'a Failure,
    pub run: Run,
    count: i32,
    has_timed_out: bool,
}

impl Failed<'_> {
    /// A final failure does not repeat: the service moves, and may run well on another node.
    fn repeats(&self) -> bool {
        !self.failure.is_final && self.count >= FAILURES_MAX
    }

    fn is_stop(&self) -> bool {
        self.failure.task == "stop"
    }
}

/// The state of a trial's services at one moment.
pub(super) struct Judge<'a> {
    trial: &'a Trial,
    snapshot: &'a ClusterSnapshot,
    pub failed: Vec<Failed<'a>>,
    /// The services that do not run as expected, for any reason.
    lost: Vec<(&'a Count, &'a Resource)>,
}

impl<'a> Judge<'a> {
    pub fn new(trial: &'a Trial, snapshot: &'a ClusterSnapshot) -> Judge<'a> {
        let since_change = |(run, entry): (Run, &Element)| {
            let service =
                snapshot.model.resource(&run.resource).filter(|it| trial.affects(&it.id))?;
            let on_node = service.failures.iter().filter(|it| it.node == run.node);
            let failure = on_node.max_by_key(|it| (it.at, it.task == "stop"))?;
            let old = trial.failures.iter().find(|it| it.0 == run.resource && it.1 == run.node);
            let count = failure.count.saturating_sub(old.map_or(0, |it| it.2));
            let is_new = match &trial.scope {
                Some(scope) => !scope.earlier.contains(&run),
                None => old.is_none() || count > 0,
            };
            // A health check gives up just before its timeout.
            let has_timed_out =
                Entry(entry).status() == Some(ExecStatus::Timeout) || service.is_health_check();
            is_new.then_some(Failed { failure, run, count, has_timed_out })
        };
        let failed = scope::failed(&snapshot.cib).filter_map(since_change).collect();
        let mut judge = Judge { trial, snapshot, failed, lost: Vec::new() };
        let services =
            trial.expected.iter().filter_map(|it| Some((it, snapshot.enabled(&it.resource)?)));
        judge.lost = services.filter(|(expected, it)| judge.is_lost(expected, it)).collect();
        judge
    }

    fn failures_of(&self, id: &str) -> impl Iterator<Item = &Failed<'a>> {
        self.failed.iter().filter(move |it| it.run.resource == id)
    }

    fn is_lost(&self, expected: &Count, service: &Resource) -> bool {
        // A former primary often needs a repair after any restart. A revert would only add another.
        let was_promoted = |it: &Failed<'_>| {
            let place = (service.id.clone(), it.run.node.clone());
            self.trial.scope.as_ref().is_some_and(|scope| scope.promoted.contains(&place))
        };
        let now = Count::of(service);
        now.is_down_compared_with(expected)
            || (self.failures_of(&service.id))
                .any(|it| it.repeats() || now.running < expected.running && !was_promoted(it))
    }

    /// Whether waiting for the other nodes' attempts would get them fenced, take a timeout each, or
    /// never end.
    pub fn is_urgent(&self) -> bool {
        let mut of_lost = self.lost.iter().flat_map(|it| self.failures_of(&it.1.id));
        self.failed.iter().any(Failed::is_stop)
            || of_lost.any(|it| it.repeats() || it.has_timed_out && it.failure.task == "start")
    }

    /// Whether a service stays down after its failure, while the DC is busy with services that the
    /// change does not affect.
    pub fn is_stalled(&self) -> bool {
        // The cluster does not stop a failed instance that it does not manage.
        let rests = |it: &Resource| {
            it.next.is_empty() && (!it.managed || Count::of(it).running == it.instances.len())
        };
        self.snapshot.dc == DcState::Busy
            && self.lost.iter().any(|it| self.failures_of(&it.1.id).next().is_some())
            && self.snapshot.services().filter(|it| self.trial.affects(&it.id)).all(rests)
    }

    pub fn has_lost(&self) -> bool {
        !self.lost.is_empty()
    }

    /// An affected service that runs, but whose agent has not allowed a promotion yet.
    pub fn unpromoted(&self) -> Option<&'a str> {
        let waits = |(expected, service): &&(&Count, &Resource)| {
            let now = Count::of(service);
            self.trial.affects(&service.id)
                && now.running > 0
                && now.is_down_compared_with(expected)
        };
        self.lost.iter().find(waits).map(|it| it.1.id.as_str())
    }

    /// A node whose Pacemaker has yet to start, while a new service waits for its probes there.
    pub fn awaited_node(&self) -> Option<&'a str> {
        let waits = self.lost.iter().any(|it| self.trial.added.contains(&it.1.id));
        let node = self.snapshot.model.nodes.iter().find(|it| it.state == NodeState::Joining)?;
        (waits && self.failed.is_empty()).then_some(&node.name)
    }

    /// Whether the DC has yet to start an affected service.
    pub fn is_starting(&self) -> bool {
        self.lost.iter().any(|(_, it)| self.trial.affects(&it.id) && !it.next.is_empty())
    }

    /// The services that the change affects or has stopped, and that do not run.
    pub fn still_lost(&self) -> Vec<NotRunning> {
        let is_ours =
            |id: &str| self.trial.affects(id) || self.trial.lost.iter().any(|it| it.resource == id);
        self.lost
            .iter()
            .filter(|it| is_ours(&it.1.id))
            .map(|it| self.snapshot.explain(it.1))
            .collect()
    }

    /// The services that the change has stopped, and the CIB without it. `None` if the change
    /// should stay. With `is_late`, a start that has not ended counts as failed.
    pub fn revert(&self, is_late: bool) -> Option<(Vec<NotRunning>, Element)> {
        if !self.has_lost() && !self.is_urgent() {
            return None;
        }
        let (trial, snapshot) = (self.trial, self.snapshot);
        let reverted = trial.reverted(&snapshot.cib)?;
        let runs = self.failed.iter().map(|it| &it.run).chain(&trial.to_clear);
        let without = trial.simulate(snapshot, reverted.clone(), runs).state.placement();
        let with = prediction::settled(snapshot.cib.clone(), &[], snapshot.now).state.placement();
        let runs = |expected: &Count, placement: &Placement| {
            !Count::planned(&expected.resource, placement).is_down_compared_with(expected)
        };
        // A start that has not begun may wait for fencing, which is not the change's fault.
        let affected = snapshot.services().filter(|it| trial.affects(&it.id));
        let mut instances = affected.flat_map(|it| &it.instances);
        let hangs = is_late && instances.any(|it| it.state == ResourceState::Starting);
        let is_blamed = |(expected, service): &&(&Count, &Resource)| {
            trial.scope.is_none()
                || self.failures_of(&service.id).next().is_some()
                || trial.added.contains(&service.id) && self.failed.is_empty()
                || runs(expected, &without) && (hangs || !runs(expected, &with))
        };
        let mut blamed: BTreeSet<&str> =
            self.lost.iter().filter(is_blamed).map(|it| it.1.id.as_str()).collect();
        let has_stop = self.failed.iter().any(Failed::is_stop);
        blamed.extend(self.failed.iter().filter(|it| it.is_stop()).map(|it| &*it.run.resource));
        // The old configuration may need a node that has failed since.
        let is_doomed = |it: &Count| self.is_urgent() && blamed.contains(&*it.resource);
        let older = trial.expected.iter().filter(|it| !trial.added.contains(&it.resource));
        let kept = older.filter(|it| runs(it, &with) && !is_doomed(it)).count();
        let harms = trial.expected.iter().filter(|it| runs(it, &without)).count() < kept;
        let lost = snapshot
            .services()
            .filter(|it| blamed.contains(&*it.id))
            .map(|it| snapshot.explain(it));
        (has_stop || !blamed.is_empty() && !harms).then(|| (lost.collect(), reverted))
    }
}

impl Trial {
    fn affects(&self, id: &str) -> bool {
        self.scope.as_ref().is_none_or(|it| it.affected.contains(id))
    }

    /// `None` if a later change conflicts.
    pub(super) fn reverted(&self, cib: &Element) -> Option<Element> {
        let (mut after, before) = (xml::parse(&self.after).ok()?, xml::parse(&self.before).ok()?);
        if self.stopping {
            self.disable_added(&mut after);
        }
        let unmarked = self.stops().map(|it| it.unmarked(cib));
        let mut reverted = merge::merge(&after, &before, unmarked.as_ref().unwrap_or(cib)).ok()?;
        Trial::confine(cib, &mut reverted);
        Some(reverted)
    }

    /// Simulates `cib` as if these actions had not failed, and the agents worked as before.
    pub(super) fn simulate<'a>(
        &self,
        snapshot: &ClusterSnapshot,
        mut cib: Element,
        failed: impl Iterator<Item = &'a Run>,
    ) -> Settled {
        self.scope.iter().for_each(|it| it.restore_attributes(&mut cib));
        let cleared = Vec::from_iter(failed.map(|it| (&*it.resource, &*it.node)));
        prediction::settled(cib, &cleared, snapshot.now)
    }
}
