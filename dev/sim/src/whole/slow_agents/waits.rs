//! [`Rule::RecoveryWaits`]: when the DC must act although a slow action runs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use base::Time;
use scheduler::held::is_stopping;

use super::{Action, RESOURCES};
use crate::rule::Rule;
use crate::stack::steps::{self, Answer, Step};
use crate::whole::cluster::{Cluster, Event};
use crate::whole::commands::is_unmanaged;
use crate::whole::coverage::Exception;
use crate::whole::driver::Judged;
use crate::whole::facts::{Nodes, can_fence, configuration, has_joined};
use crate::whole::faults::{Fault, Planned};
use crate::whole::mix::{SERVICE, seconds};

const fn exception(when: &'static str) -> Exception {
    Exception { rule: Rule::RecoveryWaits, when }
}

const NEW_QUORUM: Exception = exception("the DC has had quorum for less than 5 s");
const FROZEN: Exception = exception("Pacemaker on a member is frozen, or restarts a daemon");
const OTHER_ACTION: Exception = exception("fencing or the agent of a third resource runs");
const BACKOFF: Exception = exception("ten actions have failed, each within 70 s of the last");
const STOP_FIRST: Exception = exception("a member that is to be fenced still stops a resource");
const DEVICE: Exception =
    exception("a device has failed since all nodes were last calm, or sbd may have stopped");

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
    /// Two nodes that had joined one ring. The second has neither shut down nor been fenced since.
    watched: BTreeSet<(usize, usize)>,
    /// The nodes on which a stop has failed since their last reset.
    failed_stops: Nodes,
    /// The nodes whose executor has reported the crash of the service.
    reported: Nodes,
    is_service_owed: bool,
    has_unwatched: bool,
}

fn is_shutting_down(cluster: &Cluster, at: usize) -> bool {
    cluster.machines[at].pacemakerd.as_ref().is_some_and(|it| it.is_stopping())
}

impl Waits {
    pub fn on_event(&mut self, cluster: &Cluster, at: usize, event: &Event) {
        let now = cluster.now();
        match event {
            Event::Executor(id, Step::ReportsFailure(_)) if id == SERVICE => {
                _ = self.reported.insert(at)
            }
            Event::Starts(id) if id == SERVICE => self.reported.clear(),
            // The failed stop of a second copy gets no node fenced.
            Event::StopFailed if !cluster.hosts[at].running.has_copy(SERVICE) => {
                _ = self.failed_stops.insert(at)
            }
            Event::ReportsFenced(target) => self.watched.retain(|it| it.1 != *target),
            Event::Reset(_) => _ = self.failed_stops.remove(&at),
            _ => {}
        }
        if let Event::Executor(_, Step::Ends(task, Answer::Failed | Answer::Rejected)) = event
            && *task != steps::Task::Check
        {
            self.failures = (self.recent_failures(now) + 1, now);
        }
    }

    fn recent_failures(&self, now: Time) -> u32 {
        if now.since(self.failures.1) <= BACKOFF_MAX { self.failures.0 } else { 0 }
    }

    pub fn follow_judge(&mut self, cluster: &Cluster, judged: &Judged) {
        let can_host = |at: &usize| cluster.responds(*at) && !is_shutting_down(cluster, *at);
        self.is_service_owed = judged.owing.iter().any(can_host);
        self.has_unwatched = judged.has_unwatched;
        if judged.is_calm {
            self.has_device_failed &= !cluster.all().all(|at| has_joined(cluster, at));
            self.failed_stops.clear();
        }
    }

    pub fn follow(&mut self, cluster: &Cluster, active: &[Planned], rings: &[Nodes]) {
        for ring in rings {
            let joined = Vec::from_iter(ring.iter().copied().filter(|at| has_joined(cluster, *at)));
            self.watched.extend(joined.iter().flat_map(|a| joined.iter().map(|b| (*a, *b))));
        }
        self.watched.retain(|(by, at)| {
            cluster.hosts[*by].controller().is_some()
                && !cluster.machines[*at].has_stopped_cleanly
                && !is_shutting_down(cluster, *at)
        });
        self.reported.retain(|at| !cluster.runs(*at, SERVICE));
        self.quorate.retain(|at, _| cluster.is_quorate(*at));
        for at in cluster.all().filter(|at| cluster.is_quorate(*at)) {
            self.quorate.entry(at).or_insert(cluster.now());
        }
        self.has_device_failed |= active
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

    /// The nodes that this DC must fence.
    fn targets(&self, cluster: &Cluster, ring: &Nodes, dc: usize) -> Nodes {
        let is_due = |at: &usize| match ring.contains(at) {
            true => self.failed_stops.contains(at),
            false => self.watched.contains(&(dc, *at)),
        };
        let is_managed = |at: &usize| !is_unmanaged(configuration(cluster, dc), SERVICE, *at);
        cluster
            .all()
            .filter(is_due)
            .filter(is_managed)
            .filter(|at| can_fence(cluster, ring, *at))
            .collect()
    }

    fn due(&self, cluster: &Cluster, ring: &Nodes) -> Option<Due> {
        let now = cluster.now();
        let hosts = || ring.iter().map(|at| &cluster.hosts[*at]);
        let dc = hosts().find(|it| it.is_dc())?.at;
        let quorate_since = *self.quorate.get(&dc)?;
        let calls =
            || hosts().flat_map(|it| it.agent_calls().map(|it| it.1).chain(it.faulty_calls()));
        let is_fencing = hosts().any(|it| it.is_fencing());
        let targets = self.targets(cluster, ring, dc);
        let is_noticed = |at: &usize| {
            self.reported.contains(at) || !cluster.hosts[*at].running.crashed().contains(SERVICE)
        };
        let (what, has_begun, mut excuses) = if !targets.is_empty() {
            let has_stop = |at: &usize| {
                cluster.hosts[*at].agent_calls().any(|(_, call)| is_stopping(&call.action))
            };
            // A member is fenced after its stops, and the DC after the other members.
            let awaits_stop = targets.is_subset(ring) && targets.iter().any(has_stop);
            ("fencing", is_fencing, vec![(STOP_FIRST, awaits_stop)])
        } else if self.is_service_owed && ring.iter().all(is_noticed) {
            (SERVICE, calls().any(|it| it.resource == SERVICE), Vec::new())
        } else {
            return None;
        };
        let works = |at: &usize| {
            cluster.responds(*at)
                && !cluster.hangs(*at)
                && cluster.hosts[*at].controller().is_some()
                || cluster.machines[*at].has_stopped_cleanly
        };
        let has_other = is_fencing || calls().any(|it| !RESOURCES.contains(&it.resource.as_str()));
        let may_fence = !targets.is_empty() || ring.len() < cluster.mix.nodes;
        excuses.extend([
            (OTHER_ACTION, !has_begun && has_other),
            (DEVICE, may_fence && (self.has_device_failed || self.has_unwatched)),
            (NEW_QUORUM, now.since(quorate_since) < QUORUM_DELAY),
            (FROZEN, !ring.iter().all(works)),
            (BACKOFF, self.recent_failures(now) >= ATTEMPTS),
        ]);
        Some(Due { what, has_begun, excuses })
    }
}
