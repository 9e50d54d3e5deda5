//! The invariants that are checked after every event.
//!
//! | rule | invariant |
//! |---|---|
//! | [`Rule::ActiveTwice`] | a primitive runs, or a clone is promoted, on at most one node |
//! | [`Rule::StartedUnfenced`] | a lost node's resources are recovered only after it is fenced |
//! | [`Rule::FencedTwice`] | a node is fenced at most once per fault |
//! | [`Rule::RunsWithoutQuorum`] | a node without quorum stops its resources |
//! | [`Rule::ChangeLost`] | an acknowledged change persists while a majority holds it |
//! | [`Rule::RestartedForNothing`] | unrelated changes cause no resource actions |
//! | [`Rule::TransitionStorm`] | each event causes a bounded number of transitions |
//! | [`Rule::TransitionStuck`] | a transition ends without the DC's timeouts |
//! | [`Rule::NotRecovered`] | the DC does not stay idle after a monitored resource has crashed |
//!
//! Unlike the daemons, the checker has the true power state and resource locations.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use base::Time;

use super::Cluster;
use super::admin::has_change;
use super::check::promoted;
use super::document::{CLONED, FAR, WITHIN};
use super::fenced::Report;
use crate::rule::{Rule, Violation};

/// How long after the last fault a node without quorum may run resources. It covers an action in
/// flight (its timeout plus 60 s of `cluster-delay`), an election, a join, scheduling and slow
/// stops.
const STOP_TIMEOUT: Duration = Duration::from_secs(135);
/// Limit on scheduler runs per external event.
const PLANS_MAX: u32 = 60;

/// A fault less than this long before a successful fencing may still justify another one.
const RECENT: Duration = Duration::from_secs(60);

/// The longest delay between a host's join and an agent start that takes the join into account.
const JOIN_LATENCY: Duration = Duration::from_secs(1);

/// One node's view of a lost peer.
#[derive(Clone, Debug, Default)]
struct Loss {
    /// What ran there.
    resources: BTreeSet<String>,
    /// A fencer has confirmation that the node is off.
    is_confirmed: bool,
}

/// A device powered a host off.
#[derive(Clone, Debug)]
struct FenceRecord {
    at: Time,
    /// Where the agent ran.
    by: usize,
    /// The hosts that know of this fencing.
    known_to: BTreeSet<usize>,
    /// The agent has returned its result.
    is_reported: bool,
}

#[derive(Debug, Default)]
pub(super) struct Invariants {
    /// Some rules only hold with fencing.
    fencing: bool,
    /// Keyed by observer and lost host.
    losses: BTreeMap<(usize, usize), Loss>,
    /// Per host, the times of faults for which it has not been fenced yet.
    reasons: BTreeMap<usize, Vec<Time>>,
    now: Time,
    /// The last fencing of each host.
    fencings: BTreeMap<usize, FenceRecord>,
    /// When the membership of each host's partition last changed.
    last_disturbed: BTreeMap<usize, Time>,
    /// When two hosts last joined the same partition.
    last_merged: BTreeMap<(usize, usize), Time>,
    /// Hosts whose CIB manager died with the only copy of the status. They cannot pass earlier
    /// fencing results on to nodes that join.
    without_status: BTreeSet<usize>,
    /// Acknowledged changes that a majority has held ever since.
    changes: BTreeSet<String>,
    /// Scheduler runs since the last external event.
    plans: u32,
    total_plans: u32,
    n_fencings: BTreeMap<usize, u32>,
    violations: Vec<Violation>,
    /// The rule and subject (such as a resource or host) of each violation reported so far.
    reported_rules: BTreeSet<(Rule, String)>,
}

impl Invariants {
    pub(super) fn new(fencing: bool) -> Invariants {
        Invariants { fencing, ..Invariants::default() }
    }

    /// Takes the violations found so far.
    pub(super) fn take(&mut self) -> Vec<Violation> {
        std::mem::take(&mut self.violations)
    }

    pub(super) fn report_violation(&mut self, rule: Rule, at: Time, subject: &str, what: String) {
        // Report a persistent violation only once.
        if self.reported_rules.insert((rule, subject.to_owned())) {
            self.violations.push(Violation { rule, at, what });
        }
    }

    /// Records an external event, which resets the transition count.
    pub(super) fn on_external_event(&mut self) {
        self.plans = 0;
    }

    /// Records a scheduler run.
    pub(super) fn planned(&mut self, at: Time, host: &str) {
        self.plans += 1;
        self.total_plans += 1;
        if self.plans > PLANS_MAX {
            let what = format!(
                "the scheduler has run {} times since the last fault or change, last on {host}; \
                 the limit is {PLANS_MAX}",
                self.plans
            );
            self.report_violation(Rule::TransitionStorm, at, "", what);
        }
    }

    /// Records a resource action after an unrelated change.
    pub(super) fn on_needless_action(&mut self, host: &str, action: &str, resource: &str) {
        let what = format!(
            "{host}: {action} of {resource} after a change that does not affect {resource}"
        );
        self.report_violation(Rule::RestartedForNothing, self.now, resource, what);
    }

    /// Records a fault that justifies fencing the host once.
    pub(super) fn allow_fencing(&mut self, host: usize) {
        self.reasons.entry(host).or_default().push(self.now);
    }

    pub(super) fn set_time(&mut self, now: Time) {
        self.now = now;
    }

    /// How often a host was fenced.
    pub(super) fn fencings(&self, host: usize) -> u32 {
        self.n_fencings.get(&host).copied().unwrap_or_default()
    }

    /// The total number of scheduler runs.
    pub(super) fn total_plans(&self) -> u32 {
        self.total_plans
    }
}

/// The hosts in the same partition as `host`, including itself.
fn neighbours(partitions: &[Option<usize>], host: usize) -> BTreeSet<usize> {
    (0..partitions.len()).filter(|other| partitions[*other] == partitions[host]).collect()
}

/// The hosts' partitions before and after a change.
pub(super) struct Repartition<'a> {
    pub(super) before: &'a [Option<usize>],
    pub(super) after: &'a [Option<usize>],
    /// What ran on each host before.
    pub(super) running: &'a [BTreeSet<String>],
    /// Whether each host's fencer is busy.
    pub(super) fencing: &'a [bool],
    /// The host whose fencing caused the change.
    pub(super) fenced: Option<usize>,
}

impl Invariants {
    /// Records a split or merge of partitions.
    pub(super) fn on_repartition(&mut self, now: Time, change: &Repartition<'_>) {
        let Repartition { before, after, running, fencing, fenced } = change;
        let hosts = before.len();
        let together = |partitions: &[Option<usize>], a: usize, b: usize| {
            partitions[a].is_some() && partitions[a] == partitions[b]
        };
        let old = self.losses.clone();
        for observer in (0..hosts).filter(|host| after[*host].is_some()) {
            let is_new = before[observer].is_none();
            for lost in (0..hosts).filter(|host| *host != observer) {
                let key = (observer, lost);
                if together(after, observer, lost) {
                    self.losses.remove(&key);
                    continue;
                }
                if is_new || together(before, observer, lost) {
                    let resources = running[lost].clone();
                    self.losses.insert(key, Loss { resources, is_confirmed: false });
                }
                // Nodes that merge share their fencing results.
                let is_known = (0..hosts).any(|other| {
                    together(after, observer, other)
                        && !together(before, observer, other)
                        && !together(before, other, lost)
                        && old.get(&(other, lost)).is_some_and(|loss| loss.is_confirmed)
                });
                if is_known && let Some(loss) = self.losses.get_mut(&key) {
                    loss.is_confirmed = true;
                }
            }
        }
        for host in 0..hosts {
            let meets =
                |other: &usize| !together(before, host, *other) && together(after, host, *other);
            self.last_merged.extend((0..hosts).filter(meets).map(|other| ((host, other), now)));
            let has_lost =
                |other: usize| together(before, host, other) && !together(after, host, other);
            if (0..hosts).any(|other| other != host && has_lost(other) && Some(other) != *fenced)
                && Some(host) != *fenced
            {
                self.allow_fencing(host);
            }
            let changed = (0..hosts)
                .any(|other| together(before, host, other) != together(after, host, other));
            if changed {
                self.last_disturbed.insert(host, now);
            }
        }
        let parted = |a: usize, b: usize| together(before, a, b) && !together(after, a, b);
        // Only the originator knows the progress of a multi-step operation.
        if (0..hosts).any(|a| fencing[a] && (0..hosts).any(|b| parted(a, b))) {
            self.on_originator_contact_lost();
        }
        // A partition of newly started hosts has no record of earlier fencing.
        for partition in after.iter().flatten() {
            let members = || (0..hosts).filter(|host| after[*host] == Some(*partition));
            let has_booted = members().any(|host| before[host].is_none());
            if has_booted
                && members().all(|h| before[h].is_none() || self.without_status.remove(&h))
            {
                for host in (0..hosts).filter(|host| after[*host] != Some(*partition)) {
                    self.allow_fencing(host);
                }
            }
        }
    }

    /// Records that an agent, started on `by` at `begun`, turned off the host's last power supply.
    pub(super) fn on_fenced(
        &mut self,
        partitions: &[Option<usize>],
        by: usize,
        begun: Time,
        host: usize,
    ) {
        let now = self.now;
        let here = neighbours(partitions, by);
        let reasons = self.reasons.entry(host).or_default();
        let is_justified = !reasons.is_empty();
        if is_justified {
            reasons.remove(0);
        }
        // A node that missed the first fencing may request another.
        if let Some(last) = self.fencings.get(&host)
            && !is_justified
            && here.iter().all(|other| *other == host || last.known_to.contains(other))
        {
            let how = if last.is_reported { "" } else { " (whose result is not known yet)" };
            let what = format!(
                "n{} is fenced again, with no new fault since its fencing at {:.3} s{how}",
                host + 1,
                last.at.as_millis() as f64 / 1000.0,
            );
            self.report_violation(Rule::FencedTwice, now, &host.to_string(), what);
        }
        // If the host rejoined around the agent's start, the result does not show whether the power
        // was cut before or after the join. The host could be alive, and must be fenced again.
        if self.last_merged.get(&(by, host)).is_some_and(|at| *at + JOIN_LATENCY > begun) {
            self.allow_fencing(host);
        }
        *self.n_fencings.entry(host).or_default() += 1;
        self.fencings.insert(host, FenceRecord { at: now, by, known_to: here, is_reported: false });
    }

    /// Records that the results of this host's fence agents are lost, so other nodes may repeat
    /// their actions. A busy fencer may also have been the originator of an operation.
    pub(super) fn agent_results_lost(&mut self, host: usize, is_fencer_busy: bool) {
        let unreported = |(target, fenced): (&usize, &mut FenceRecord)| {
            let is_unreported =
                fenced.by == host && !std::mem::replace(&mut fenced.is_reported, true);
            is_unreported.then_some(*target)
        };
        let targets: Vec<usize> = self.fencings.iter_mut().filter_map(unreported).collect();
        targets.into_iter().for_each(|target| self.allow_fencing(target));
        if is_fencer_busy {
            self.on_originator_contact_lost();
        }
    }

    /// A host restarts without a membership change. If it was alone, the record of earlier fencing
    /// is lost, and it must fence the absent nodes as after any other start.
    pub(super) fn on_reset(&mut self, partitions: &[Option<usize>], host: usize) {
        let is_alone = neighbours(partitions, host).len() == 1;
        for target in (0..partitions.len()).filter(|target| is_alone || *target == host) {
            self.allow_fencing(target);
        }
    }

    /// Records that a host's CIB manager died. If the host was alone, the CIB's status is lost.
    pub(super) fn status_lost(&mut self, partitions: &[Option<usize>], host: usize) {
        if neighbours(partitions, host).len() == 1 {
            self.without_status.insert(host);
        }
    }

    /// An originator lost contact with the peer that executes its step. The step continues while
    /// another peer repeats it, so each lost node may be fenced once more.
    fn on_originator_contact_lost(&mut self) {
        let lost: BTreeSet<usize> = self.losses.keys().map(|(_, lost)| *lost).collect();
        lost.into_iter().for_each(|host| self.allow_fencing(host));
    }

    /// Records the result of a fence agent that ended on `host`.
    pub(super) fn reported(&mut self, partitions: &[Option<usize>], host: usize, report: Report) {
        let fenced = self.fencings.get_mut(&report.target);
        if let Some(fenced) = fenced.filter(|fenced| fenced.by == host && fenced.at >= report.begun)
        {
            fenced.is_reported = true;
            fenced.known_to = neighbours(partitions, host);
        }
        if report.is_good {
            // The fencing resolves older faults. For recent ones, a node that lost its originator
            // may have requested another.
            let reasons = self.reasons.entry(report.target).or_default();
            reasons.retain(|since| report.begun.since(*since) < RECENT);
            self.confirmed(partitions, host, report.target);
        } else {
            self.allow_fencing(report.target);
        }
    }

    /// Records that the partition of `host` knows that `target` is off.
    pub(super) fn confirmed(&mut self, partitions: &[Option<usize>], host: usize, target: usize) {
        for ((observer, lost), loss) in &mut self.losses {
            if *lost == target && partitions[*observer] == partitions[host] {
                loss.is_confirmed = true;
            }
        }
    }

    /// Checks a resource start on `host` against [`Rule::StartedUnfenced`].
    pub(super) fn started(&mut self, now: Time, host: usize, resource: &str) {
        // Each node has its own instance of a clone.
        if !self.fencing || resource == CLONED {
            return;
        }
        let unfenced = self.losses.iter().find(|((observer, _), loss)| {
            *observer == host && !loss.is_confirmed && loss.resources.contains(resource)
        });
        if let Some(((_, lost), _)) = unfenced {
            let what = format!(
                "n{} starts {resource}, which ran on the lost node n{}, before that node's \
                 fencing is confirmed",
                host + 1,
                lost + 1
            );
            self.report_violation(Rule::StartedUnfenced, now, resource, what);
        }
    }
}

impl Cluster {
    /// Checks the invariants that depend on the current state.
    pub(super) fn check_invariants(&mut self) {
        self.check_active_twice();
        for at in 0..self.hosts.len() {
            let host = &self.hosts[at];
            if host.daemons.is_none()
                || host.running.resources().is_empty()
                || self.engine.is_quorate(at)
            {
                continue;
            }
            let last_disturbed =
                self.invariants.last_disturbed.get(&at).copied().unwrap_or(Time::ZERO);
            let last_disturbed = last_disturbed.max(host.frozen_until);
            if self.now.since(last_disturbed) > STOP_TIMEOUT && !host.running.has_faults() {
                let what = format!(
                    "{} has had no quorum for {} s and still runs {:?}",
                    host.name,
                    self.now.since(last_disturbed).as_secs(),
                    host.running.resources()
                );
                self.invariants.report_violation(
                    Rule::RunsWithoutQuorum,
                    self.now,
                    &at.to_string(),
                    what,
                );
            }
        }
    }

    fn check_active_twice(&mut self) {
        if !self.invariants.fencing {
            return;
        }
        for (at, host) in self.hosts.iter().enumerate() {
            for resource in host.running.resources().iter().filter(|id| *id != CLONED) {
                let others = self.hosts[at + 1..].iter();
                let twin = others
                    .filter(|other| other.running.resources().contains(resource))
                    .map(|other| other.name.as_str())
                    .chain(self.remotes.runs(resource))
                    .next();
                if let Some(twin) = twin {
                    let what = format!("{resource} runs on {} and on {twin}", host.name);
                    self.invariants.report_violation(Rule::ActiveTwice, self.now, resource, what);
                }
            }
        }
        if promoted(&self.hosts, &self.remotes).nth(1).is_some() {
            let places: Vec<&str> = promoted(&self.hosts, &self.remotes).collect();
            let what = format!("{CLONED} is promoted on {}", places.join(" and on "));
            self.invariants.report_violation(Rule::ActiveTwice, self.now, CLONED, what);
        }
        for resource in [FAR, WITHIN] {
            let places: Vec<&str> = self.remotes.runs(resource).collect();
            if places.len() > 1 {
                let what = format!("{resource} runs on {}", places.join(" and on "));
                self.invariants.report_violation(Rule::ActiveTwice, self.now, resource, what);
            }
        }
    }

    /// Starts tracking an acknowledged change if a majority has it. Otherwise it may validly be
    /// lost.
    pub(super) fn acknowledged(&mut self, id: String) {
        let holders = self
            .hosts
            .iter()
            .filter(|host| host.document().is_some_and(|cib| has_change(cib, &id)))
            .count();
        if holders * 2 > self.hosts.len() {
            self.invariants.changes.insert(id);
        }
    }

    /// Reports acknowledged changes that no host has. Stops tracking those that only a minority
    /// will hold once `dying` is down.
    pub(super) fn check_changes(&mut self, dying: Option<usize>) {
        let changes = std::mem::take(&mut self.invariants.changes);
        for id in changes {
            let has = |at: usize| self.hosts[at].document().is_some_and(|cib| has_change(cib, &id));
            let holders = (0..self.hosts.len()).filter(|at| Some(*at) != dying && has(*at)).count();
            let was_there = holders > 0 || dying.is_some_and(has);
            if !was_there {
                let what = format!("the acknowledged change {id} is gone from every node");
                self.invariants.report_violation(Rule::ChangeLost, self.now, &id, what);
            } else if dying.is_none() || holders * 2 > self.hosts.len() {
                self.invariants.changes.insert(id);
            }
        }
    }

    /// The final check that every host has all tracked changes.
    pub(super) fn changes_missing(&self) -> Vec<String> {
        let mut missing = Vec::new();
        for id in &self.invariants.changes {
            for host in &self.hosts {
                if !host.document().is_some_and(|cib| has_change(cib, id)) {
                    missing.push(format!("{} lacks the acknowledged change {id}", host.name));
                }
            }
        }
        missing
    }
}
