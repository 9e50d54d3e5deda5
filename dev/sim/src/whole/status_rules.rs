//! The rules that the status and the alerts are true: about a service that stays down or runs twice,
//! and about a job that hangs.

use std::collections::BTreeMap;
use std::time::Duration;

use base::Time;
use pacemaker::pacemakerd::Daemon;
use status::problems::{Cause, Kind, Level, Problem, Subject};

use super::alerts::Alerts;
use super::cluster::Cluster;
use super::commands::{Setting, TURN_TIMEOUT_S, is_unmanaged};
use super::coverage::{Exception, Rare};
use super::facts::{Facts, Nodes, has_joined, heavy_loss, membership_time, names, ring_of};
use super::goals::Goal;
use super::mix::seconds;
use super::obstacles::Obstacle;
use super::report::{exchange_records, status};
use crate::rule::Rule;
use crate::stack::document::{CLONE, CLONED};
use crate::stack::power::host_of;

/// A status that was true is read again after this time.
const STATUS_INTERVAL: Duration = seconds(10);
/// For a result to reach the CIB, and for the DC to react.
const STATUS_DELAY: Duration = seconds(5);
/// "A problem is found … within a minute", and is read a second time.
const ALERT_TIME: Duration = seconds(65);
/// "The level changes to `act` … once a failure has kept a service down for two minutes."
const WAIT_TIME: Duration = seconds(120);
const MONITOR_INTERVAL: Duration = seconds(10);

const UNKNOWN: Exception = Exception {
    rule: Rule::StatusUntrue,
    when: "it says that no monitor runs on the service's last node, not that the service is down",
};
const RETRYING: Exception = Exception {
    rule: Rule::StatusUntrue,
    when: "the failures have expired, and it reports the next attempt",
};
const UNNOTICED: Exception = Exception {
    rule: Rule::StatusUntrue,
    when: "one daemon hangs on a node, and its pacemakerd has not restarted it yet",
};
const JOINING: Exception = Exception {
    rule: Rule::StatusUntrue,
    when: "it names the hung member for which a join waits, and also a cause from before the join",
};
const LOSSY: Exception = Exception {
    rule: Rule::StatusUntrue,
    when: "heavy loss keeps the CIB outdated, so it reports the service with an earlier cause",
};
const UNMANAGED: Exception =
    Exception { rule: Rule::AlertMissing, when: "the service or a node is in maintenance" };

#[derive(Default)]
pub(super) struct StatusRules {
    /// The problems that each node's status has last shown, and when.
    statuses: BTreeMap<usize, (Time, Vec<Problem>)>,
    /// When the status of a node was last true about a service.
    true_at: BTreeMap<(usize, String), Time>,
    alerts: Alerts,
    /// Since when each goal has been wanted and missed.
    down_since: BTreeMap<Goal, Time>,
    /// Since when a node's status has demanded action for it.
    urgent_since: BTreeMap<(Goal, usize), Time>,
}

fn lists(problem: &Problem, service: &str) -> bool {
    problem.unavailable.iter().any(|id| id == service)
}

/// Whether a cause in the status is this obstacle.
fn is_cause(cause: &Cause, obstacle: Obstacle) -> bool {
    match (cause, obstacle) {
        (
            Cause::Probe(node) | Cause::Stop(node),
            Obstacle::AwaitsProbe(at) | Obstacle::Hangs(at),
        )
        | (Cause::Stop(node) | Cause::Offline(node), Obstacle::PacemakerStopped(at))
        | (Cause::Offline(node), Obstacle::Away(at) | Obstacle::Hangs(at))
        | (Cause::Fencing(node), Obstacle::CannotFence(at))
        | (Cause::Lock(node), Obstacle::ShutdownLock(at))
        | (Cause::Standby(node), Obstacle::Standby(at))
        | (Cause::Failure(node), Obstacle::Failed(at) | Obstacle::StopFailed(at)) => {
            host_of(node) == Some(at)
        }
        (Cause::Resource(id), Obstacle::Needs(other)) => {
            id == other || (id.as_str(), other) == (CLONE, CLONED)
        }
        (Cause::Failure(_), Obstacle::InvalidParameter)
        | (Cause::Maintenance(_), Obstacle::Unmanaged)
        | (Cause::Configuration, Obstacle::Banned(_)) => true,
        _ => false,
    }
}

/// Whether a problem gives this obstacle as its cause. The advice is for the first cause.
fn blames(problem: &Problem, obstacle: Obstacle) -> bool {
    if let Some(cause) = problem.causes.first() {
        return is_cause(cause, obstacle);
    }
    let node = match &problem.subject {
        Subject::Node(name) => host_of(name),
        _ => None,
    };
    match (problem.kind, obstacle) {
        (Kind::NoQuorum, Obstacle::NoQuorum)
        | (
            Kind::Maintenance | Kind::NodeMaintenance | Kind::ResourceUnmanaged,
            Obstacle::Unmanaged,
        )
        | (Kind::NodeLost, Obstacle::Unmanaged)
        | (Kind::NoDc, Obstacle::NoDc | Obstacle::Hangs(_))
        | (Kind::DaemonDown, Obstacle::Hangs(_))
        | (Kind::ResourceBlocked, Obstacle::StopFailed(_)) => true,
        (Kind::NodeLost, Obstacle::CannotFence(at) | Obstacle::StopFailed(at))
        | (Kind::NodeUnresponsive, Obstacle::Hangs(at) | Obstacle::CannotFence(at))
        | (Kind::NodeUnresponsive, Obstacle::PacemakerStopped(at) | Obstacle::AwaitsProbe(at)) => {
            node == Some(at)
        }
        // It quotes the failure from which the cluster is recovering.
        (
            Kind::ResourceStopped | Kind::NotPromoted | Kind::ResourceFailed,
            Obstacle::Failed(_) | Obstacle::InvalidParameter,
        ) => problem.reason.is_some(),
        _ => false,
    }
}

/// Whether a problem says that the cluster does not learn of a crash.
fn is_about_monitors(problem: &Problem) -> bool {
    use Kind::{Maintenance, NodeMaintenance, ResourceUnmanaged};
    matches!(problem.kind, Maintenance | NodeMaintenance | ResourceUnmanaged) || is_hang(problem)
}

fn is_hang(problem: &Problem) -> bool {
    matches!(problem.kind, Kind::NodeUnresponsive | Kind::DaemonDown)
}

/// Whether a fault keeps the CIB of a node from showing the truth about a service.
fn is_outdated(cluster: &mut Cluster, at: usize, problems: &[Problem], service: &str) -> bool {
    let (ring, is_listed) = (ring_of(cluster, at), problems.iter().any(|it| lists(it, service)));
    // The other nodes watch only the controller, and `HungDaemon` limits the time.
    let is_unnoticed = ring.iter().any(|it| {
        *it != at
            && [Daemon::Based, Daemon::Execd]
                .into_iter()
                .any(|daemon| cluster.hosts[*it].hangs(daemon))
    });
    let is_joining = ring.iter().any(|it| cluster.hosts[*it].is_dc() && !has_joined(cluster, *it))
        && ring.iter().any(|it| cluster.hangs(*it))
        && problems.iter().any(is_hang);
    let is_lossy = heavy_loss(cluster).is_some_and(|it| ring.contains(&it));
    cluster.found.excuses(UNNOTICED, is_unnoticed)
        || cluster.found.excuses(JOINING, is_listed && is_joining)
        || cluster.found.excuses(LOSSY, is_listed && is_lossy)
}

/// What is wrong with a status while a service is down.
fn untruth(
    cluster: &mut Cluster,
    problems: &[Problem],
    service: &str,
    obstacles: &[Obstacle],
) -> Option<String> {
    let is_true = |problem: &&Problem| obstacles.iter().any(|it| blames(problem, *it));
    let Some(own) = problems.iter().find(|it| lists(it, service)) else {
        let is_unknown = problems.iter().filter(is_true).any(is_about_monitors);
        return (!cluster.found.excuses(UNKNOWN, is_unknown)).then(|| "does not report it".into());
    };
    // With no obstacle, `ServiceDown` decides.
    if obstacles.is_empty() || is_true(&own) {
        return None;
    }
    // The repeated failures of a group list it while it recovers.
    let is_planned = own.causes.is_empty()
        && matches!(own.kind, Kind::ResourceStopped | Kind::NotPromoted | Kind::ResourceFailed);
    // The problem of the service that it needs may include it, or have the same cause. A fencing
    // that still runs is a true cause, too.
    let is_fencing = (own.kind == Kind::NodeLost || matches!(own.causes[..], [Cause::Fencing(_)]))
        && cluster.hosts.iter().any(|it| it.is_fencing());
    let shares_cause = |other: &Problem| {
        is_planned || is_fencing || !own.causes.is_empty() && other.causes == own.causes
    };
    let follows = |it: &Obstacle| match *it {
        Obstacle::Needs(id) => {
            lists(own, id) || problems.iter().any(|it| lists(it, id) && shares_cause(it))
        }
        _ => false,
    };
    // The CIB shows what the DC would do, and another problem says why it does not.
    let waits = is_planned && problems.iter().filter(is_true).any(is_hang);
    let fails = |it: &Obstacle| matches!(it, Obstacle::Failed(_) | Obstacle::InvalidParameter);
    let is_fine = obstacles.iter().any(follows)
        || waits
        || cluster
            .found
            .excuses(RETRYING, is_planned && cluster.mix.expires && obstacles.iter().any(fails));
    (!is_fine).then(|| format!("blames {} {:?} instead of {obstacles:?}", own.id, own.causes))
}

impl StatusRules {
    /// Call it in every round. The faults have been as they are since `from`.
    pub fn on_round(&mut self, cluster: &mut Cluster, facts: &Facts, goals: &[Goal], from: Time) {
        exchange_records(cluster);
        self.alerts.on_round(cluster);
        cluster.found.applies(Rule::StatusUntrue, false);
        for goal in goals.iter().filter(|it| !matches!(it, Goal::Instance(_))) {
            self.check_twice(cluster, facts, *goal, from);
            self.check_alert(cluster, *goal, from);
        }
        if !cluster.has_jobs {
            self.check_job(cluster, from);
        }
    }

    /// Call it in each round in which a service has been down past its deadline. `obstacles_of` gives
    /// the true obstacles in the partition of a node.
    pub fn check(
        &mut self,
        cluster: &mut Cluster,
        service: &str,
        obstacles_of: &dyn Fn(&Cluster, usize) -> Vec<Obstacle>,
    ) {
        let now = cluster.now();
        for at in cluster.all() {
            if !cluster.responds(at) {
                continue;
            }
            let obstacles = obstacles_of(cluster, at);
            if obstacles.contains(&Obstacle::Disabled) {
                continue;
            }
            cluster.found.reach(Rare::StatusChecked, true);
            cluster.found.applies(Rule::StatusUntrue, true);
            let key = (at, service.to_owned());
            if self.true_at.get(&key).is_some_and(|it| now.since(*it) < STATUS_INTERVAL) {
                continue;
            }
            let problems = self.read(cluster, at, Duration::ZERO);
            let untruth = untruth(cluster, problems, service, &obstacles);
            match untruth.filter(|_| !is_outdated(cluster, at, problems, service)) {
                None => _ = self.true_at.insert(key, now),
                Some(untruth) => {
                    cluster.log(format_args!("n{}: {}", at + 1, status::problems::text(problems)));
                    let what =
                        format!("{service} stays down, and the status of n{} {untruth}", at + 1);
                    cluster.found.lasts(Rule::StatusUntrue, Time::ZERO, STATUS_DELAY, what);
                }
            }
        }
    }

    /// A status that is at most `age` old.
    fn read(&mut self, cluster: &mut Cluster, at: usize, age: Duration) -> &[Problem] {
        let (now, known) = (cluster.now(), self.statuses.entry(at).or_default());
        if now.since(known.0) > age {
            *known = (now, status(cluster, at).unwrap_or_default());
        }
        &known.1
    }

    fn check_twice(&mut self, cluster: &mut Cluster, facts: &Facts, goal: Goal, from: Time) {
        for ring in &facts.rings {
            let hosts: Nodes =
                ring.iter().copied().filter(|at| goal.is_met_on(cluster, *at)).collect();
            if hosts.len() < 2 {
                continue;
            }
            // Without Pacemaker on one of them, the status can only warn.
            let is_known = hosts.iter().all(|at| has_joined(cluster, *at));
            for at in Vec::from_iter(ring.iter().copied().filter(|at| cluster.responds(*at))) {
                cluster.found.applies(Rule::StatusUntrue, true);
                let warns = |it: &Problem| match it.kind {
                    Kind::MultipleActive => it.subject == Subject::Resource(goal.id().into()),
                    Kind::FencingDisabled => !is_known,
                    _ => !is_known && it.level != Level::Watch,
                };
                if !self.read(cluster, at, seconds(2)).iter().any(warns) {
                    let what = format!(
                        "{goal} runs on {}, and n{} does not say so",
                        names(&hosts),
                        at + 1
                    );
                    cluster.found.lasts(
                        Rule::StatusUntrue,
                        from,
                        MONITOR_INTERVAL + STATUS_DELAY,
                        what,
                    );
                }
            }
        }
    }

    /// "A cluster that is completely down sends no alerts", so a sender must have run meanwhile.
    fn check_alert(&mut self, cluster: &mut Cluster, goal: Goal, from: Time) {
        let (now, service) = (cluster.now(), goal.id());
        let cibs = || cluster.hosts.iter().filter_map(|it| it.document());
        let is_disabled =
            goal == Goal::of(super::mix::SERVICE) && cibs().any(|it| Setting::Disabled.is_on(it));
        cluster.found.applies(Rule::AlertMissing, false);
        if is_disabled || goal.is_met(cluster, &cluster.all().collect()) {
            self.down_since.remove(&goal);
            return self.urgent_since.retain(|it, _| it.0 != goal);
        }
        let since = *self.down_since.entry(goal).or_insert(now);
        if now.since(since) < MONITOR_INTERVAL {
            return;
        }
        let limit = MONITOR_INTERVAL + membership_time(cluster) + WAIT_TIME + ALERT_TIME;
        let mut is_sent = self.alerts.named.get(service).is_some_and(|it| *it >= since);
        let mut is_due = false;
        for at in cluster.all() {
            let Some(started) = self.alerts.runs_since(at).filter(|_| cluster.responds(at)) else {
                continue;
            };
            // An alert may have ended together with a problem of the last reading.
            let is_overdue = |since: &Time| now.since(*since) > ALERT_TIME && !is_sent;
            let open = &self.alerts.open;
            let must_read = self.urgent_since.get(&(goal, at)).is_some_and(is_overdue)
                && self
                    .statuses
                    .get(&at)
                    .is_some_and(|it| it.1.iter().all(|it| !open.contains(&it.id)));
            self.read(cluster, at, if must_read { Duration::ZERO } else { STATUS_INTERVAL });
            let concerns = |it: &&Problem| lists(it, service) || it.kind == Kind::NodeUnresponsive;
            let problems = Vec::from_iter(self.statuses[&at].1.iter().filter(concerns));
            is_sent |= problems.iter().any(|it| self.alerts.open.contains(&it.id));
            if problems.iter().any(|it| it.needs_action()) {
                let urgent = *self.urgent_since.entry((goal, at)).or_insert(now);
                is_due |= now.since(urgent.max(started).max(from)) > ALERT_TIME;
            } else {
                self.urgent_since.remove(&(goal, at));
            }
            is_due |= now.since(since.max(started).max(from)) > limit;
        }
        let mut cibs = cluster.hosts.iter().filter_map(|it| it.document());
        let is_unmanaged =
            is_due && cibs.any(|cib| cluster.all().any(|at| is_unmanaged(cib, service, at)));
        if cluster.found.applies(Rule::AlertMissing, is_due)
            && !cluster.found.excuses(UNMANAGED, is_unmanaged && !is_sent)
            && !is_sent
        {
            let what = format!(
                "{goal} has been down for {} s, and no alert says so",
                now.since(since).as_secs()
            );
            cluster.found.report(Rule::AlertMissing, what);
        }
    }

    fn check_job(&mut self, cluster: &mut Cluster, from: Time) {
        let has_job = |at: &usize| {
            cluster.responds(*at)
                && cluster.hosts[*at].document().is_some_and(|it| Setting::Turn.is_on(it))
        };
        let Some(at) = cluster.all().find(has_job) else { return };
        let problems = self.read(cluster, at, STATUS_INTERVAL);
        let is_reported = problems.iter().any(|it| it.kind == Kind::PlannedWorkStuck);
        cluster.found.reach(Rare::JobOverdue, is_reported);
        if !is_reported {
            let limit = seconds(TURN_TIMEOUT_S) * 3 + STATUS_INTERVAL * 2;
            let what = format!("n{} does not report the turn as stuck", at + 1);
            cluster.found.lasts(Rule::JobStuck, from, limit, what);
        }
    }
}

#[cfg(test)]
mod tests;
