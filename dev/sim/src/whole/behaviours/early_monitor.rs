//! The rules for early monitors, from "An event runs the monitor" in `docs/recovery.md`.
//!
//! A monitor must run at once after a crash that the host reports. It may leave its interval only
//! for that, and may fail only if its agent says so. So neither a command that is half done nor a
//! question without an answer stops a service.

use std::collections::BTreeMap;
use std::time::Duration;

use agents::watch::Change;
use base::Time;
use pacemaker::pacemakerd::Daemon as Child;
use xml::Element;

use super::Round;
use crate::rule::{Behaviour, Rule};
use crate::stack::steps::{Answer, Step, Task};
use crate::whole::cluster::{Cluster, Event};
use crate::whole::commands::is_unmanaged;
use crate::whole::coverage::Exception;
use crate::whole::faults::{Fault, Planned};
use crate::whole::mix::{SERVICE, millis, seconds};

const MUST: Rule = Rule::MustAct(Behaviour::EarlyMonitor);
const MAY: Rule = Rule::MayAct(Behaviour::EarlyMonitor);

const FREQUENT: Exception = Exception { rule: MUST, when: "it is the third crash in 10 s" };
const RESTARTING: Exception =
    Exception { rule: MUST, when: "a daemon of the node was killed in the last 10 s" };
const RECENT: Duration = seconds(10);

/// "At once": for the messages between the executor, the controller and the CIB manager.
const REACTION_TIME: Duration = seconds(1);
/// While the node stops another resource.
const STOP_DELAY: Duration = seconds(1);
/// The monitor's timeout of 20 s, less the time between two polls.
const PENDING_MIN: Duration = seconds(17);

#[derive(Clone, Copy)]
struct Run {
    interval: Duration,
    end: Time,
    answer: Answer,
}

/// What a reported crash allows.
#[derive(Clone, Copy)]
struct Permit {
    /// The agent may still have seen a process, so its end allows a second run.
    runs: u8,
    not_before: Time,
}

/// The recurring monitor of one resource on one host.
#[derive(Default)]
struct Monitor {
    /// The interval that was last requested.
    interval: Option<Duration>,
    /// The last run, unless the controller has sent a request since.
    last: Option<Run>,
    /// Whether the controller has sent a request since the last run began.
    is_requested: bool,
    /// When the current run was requested, or began. Its polls belong to it.
    began: Time,
    /// The answer of the last run.
    answer: Option<Answer>,
    /// For a crash while the configuration allowed an early run, and for one while it did not.
    permit: Option<Permit>,
    barred_permit: Option<Permit>,
    crashes: Vec<Time>,
    /// The time of a crash that no action has followed yet, and the limit for that.
    owed: Option<(Time, Duration)>,
}

#[derive(Default)]
pub(super) struct EarlyMonitor {
    monitors: BTreeMap<(usize, String), Monitor>,
    /// By host: when a daemon was last killed, and when a stop was last requested.
    killed: BTreeMap<usize, Time>,
    stopped: BTreeMap<usize, Time>,
}

/// Whether the node's own CIB says that the monitor keeps its interval.
fn is_barred(cluster: &Cluster, at: usize, id: &str) -> bool {
    let Some(cib) = cluster.hosts[at].document() else { return true };
    let resource = cib.at(&["configuration", "resources"]).and_then(|it| it.find_id(id));
    let mut ops = resource.into_iter().flat_map(Element::descendants);
    is_unmanaged(cib, id, at)
        || ops.any(|op| {
            op.get("name") == Some("monitor")
                && matches!(op.get("on-fail"), Some("fence" | "block" | "restart-container"))
        })
}

fn works(cluster: &Cluster, at: usize) -> bool {
    let host = &cluster.hosts[at];
    cluster.responds(at) && host.controller().is_some() && !host.hangs(Child::Execd)
}

fn is_within(time: Option<&Time>, span: Duration, now: Time) -> bool {
    time.is_some_and(|it| now.since(*it) <= span)
}

impl Monitor {
    /// The last run, if it has found the resource running and the next is not due.
    fn resting(&self, now: Time) -> Option<Run> {
        self.last.filter(|it| it.answer == Answer::Ok && now <= it.end + it.interval)
    }

    fn on_begin(&mut self, cluster: &mut Cluster, at: usize, id: &str, interval: Duration) {
        let now = cluster.now();
        let is_early = |it: &Run| {
            it.interval == interval && it.answer != Answer::Pending && now < it.end + interval
        };
        if let Some(last) = self.last.filter(is_early) {
            let permit =
                self.permit.or_else(|| self.barred_permit.filter(|_| !is_barred(cluster, at, id)));
            let fault = match permit {
                Some(it) if now < it.not_before => Some("while the node stops another resource"),
                Some(_) => None,
                None if self.barred_permit.is_some() => Some("although it must keep its interval"),
                None => Some("without a crash"),
            };
            if let Some(fault) = fault {
                let ms = (last.end + interval).since(now).as_millis();
                let what = format!("n{} runs the monitor of {id} {ms} ms early, {fault}", at + 1);
                cluster.found.report(MAY, what);
            }
        }
        if !std::mem::take(&mut self.is_requested) && self.answer != Some(Answer::Pending) {
            self.began = now;
        }
        for permit in [&mut self.permit, &mut self.barred_permit] {
            *permit = permit.filter(|it| it.runs > 1).map(|it| Permit { runs: it.runs - 1, ..it });
        }
    }

    fn on_failure(&self, cluster: &mut Cluster, at: usize, id: &str) {
        let fault = match self.answer {
            Some(Answer::Ok) => "although its agent has found it running",
            Some(Answer::Pending) if cluster.now().since(self.began) < PENDING_MIN => {
                "before the monitor's timeout, although its agent has no answer yet"
            }
            _ => return,
        };
        cluster.found.report(MAY, format!("n{} reports {id} as failed {fault}", at + 1));
    }
}

impl EarlyMonitor {
    fn on_change(&mut self, cluster: &mut Cluster, at: usize, id: &str, change: Change) {
        let (now, host) = (cluster.now(), &cluster.hosts[at]);
        let is_stopping =
            host.agent_calls().any(|(_, it)| it.action == "stop" && it.resource != id);
        let is_busy = host.agent_calls().map(|it| it.1).chain(host.faulty_calls()).any(|it| {
            it.resource == id || matches!(it.action.as_str(), "stop" | "demote" | "migrate_to")
        });
        let is_monitoring = host.agent_calls().any(|(_, it)| it.resource == id);
        let is_hanging = host.faulty_calls().any(|it| it.resource == id);
        let monitor = self.monitors.entry((at, id.to_owned())).or_default();
        let is_resting = monitor.resting(now).is_some() && !is_hanging;
        cluster.found.applies(MAY, is_resting);
        let runs = match change {
            Change::ProcessEnded => 2,
            Change::UnitFailed => 1,
            Change::UnitActive | Change::UnitInactive => return,
        };
        let is_barred = is_barred(cluster, at, id);
        let permit = if is_barred { &mut monitor.barred_permit } else { &mut monitor.permit };
        let waits = is_stopping && !is_monitoring && !is_hanging && permit.is_none();
        *permit = Some(Permit { runs, not_before: if waits { now + STOP_DELAY } else { now } });
        monitor.crashes.retain(|it| now.since(*it) < RECENT);
        monitor.crashes.push(now);
        if is_resting
            && !is_barred
            && !cluster.runs(at, id)
            && works(cluster, at)
            && !cluster.found.excuses(FREQUENT, monitor.crashes.len() > 2)
            && !cluster.found.excuses(RESTARTING, is_within(self.killed.get(&at), RECENT, now))
        {
            // The stop of a fence device runs no agent.
            let may_wait = is_busy || is_within(self.stopped.get(&at), STOP_DELAY, now);
            let limit = REACTION_TIME + if may_wait { STOP_DELAY } else { millis(0) };
            monitor.owed.get_or_insert((now, limit));
            cluster.found.applies(MUST, true);
        }
    }

    fn on_step(&mut self, cluster: &mut Cluster, at: usize, id: &str, step: Step) {
        let now = cluster.now();
        let monitor = self.monitors.entry((at, id.to_owned())).or_default();
        match step {
            Step::Changes(change) => return self.on_change(cluster, at, id, change),
            Step::Begins(Task::Check) | Step::Ends(Task::Check, _) => return,
            // The monitor with a new interval may have been requested first.
            Step::Requested(Task::Cancel(old)) if monitor.interval != Some(old) => return,
            Step::Requested(task) => {
                self.stopped.extend((task == Task::Stop).then_some((at, now)));
                (monitor.last, monitor.is_requested) = (None, true);
                if let Task::Monitor(interval) = task {
                    monitor.interval = Some(interval);
                    if monitor.answer != Some(Answer::Pending) {
                        monitor.began = now;
                    }
                }
            }
            Step::Begins(Task::Monitor(interval)) => monitor.on_begin(cluster, at, id, interval),
            Step::Ends(Task::Monitor(interval), answer) => {
                let is_current = !monitor.is_requested && monitor.interval == Some(interval);
                monitor.last = is_current.then_some(Run { interval, end: now, answer });
                monitor.answer = Some(answer);
                cluster.found.applies(MAY, answer == Answer::Pending);
            }
            Step::ReportsFailure(Task::Monitor(_)) => monitor.on_failure(cluster, at, id),
            Step::Begins(_) | Step::Ends(..) | Step::ReportsFailure(_) => {}
        }
        check_delay(cluster, at, id, monitor.owed.take());
    }
}

fn check_delay(cluster: &mut Cluster, at: usize, id: &str, owed: Option<(Time, Duration)>) {
    if let Some((_, limit)) = owed.filter(|(since, limit)| cluster.now().since(*since) > *limit) {
        let limit = limit.as_secs();
        let what = format!("n{} runs no monitor within {limit} s of the crash of {id}", at + 1);
        cluster.found.report(MUST, what);
    }
}

impl super::Rules for EarlyMonitor {
    fn on_fault(&mut self, cluster: &mut Cluster, planned: &Planned) {
        if let Fault::DaemonKilled(at, _) = planned.fault {
            self.killed.insert(at, cluster.now());
            self.monitors.entry((at, SERVICE.into())).or_default().owed = None;
        }
    }

    fn on_event(&mut self, cluster: &mut Cluster, at: usize, event: &Event) {
        match event {
            Event::Executor(id, step) => self.on_step(cluster, at, id, *step),
            Event::PacemakerStarted => self.monitors.retain(|key, _| key.0 != at),
            _ => {}
        }
    }

    fn on_round(&mut self, cluster: &mut Cluster, _round: &Round<'_>) {
        cluster.found.applies(MUST, false);
        for ((at, id), monitor) in &mut self.monitors {
            monitor.owed.take_if(|_| !works(cluster, *at) || is_barred(cluster, *at, id));
            check_delay(cluster, *at, id, monitor.owed);
        }
    }
}
