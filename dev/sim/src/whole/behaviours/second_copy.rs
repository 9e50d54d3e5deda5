//! The rules for the stop of a second copy, from "systemd units" in `docs/reference.md`.
//!
//! A node must stop a unit that was started by hand while the service runs elsewhere. Without a
//! request of the controller, it may stop nothing else.

use std::collections::BTreeMap;
use std::time::Duration;

use agents::Call;
use base::Time;

use super::Round;
use crate::rule::{Behaviour, Rule};
use crate::stack::agents::Gap;
use crate::stack::steps::{Answer, Step, Task};
use crate::whole::cluster::{Cluster, Event};
use crate::whole::commands::is_unmanaged;
use crate::whole::coverage::Exception;
use crate::whole::faults::Fault;
use crate::whole::host_events::adopt_copy;
use crate::whole::mix::{SERVICE, seconds};

const MUST: Rule = Rule::MustAct(Behaviour::SecondCopy);
const MAY: Rule = Rule::MayAct(Behaviour::SecondCopy);

const NOT_CALM: Exception =
    Exception { rule: MUST, when: "the ring has not dealt with a fault yet" };
const AGENT_FAILS: Exception =
    Exception { rule: MUST, when: "the agent has a fault on one of the two nodes" };
const SILENT: Exception = Exception {
    rule: MUST,
    when: "systemd has not answered on the node, so the limit is that of a retry",
};

/// "At once": for the check of the unit, the question to the CIB manager, and the stop.
const REACTION_TIME: Duration = seconds(2);
/// A copy that had to stay, or whose stop has failed, is checked again after this time.
const RETRY_TIME: Duration = seconds(60);
/// Checks that got no answer are repeated at growing intervals.
const AFTER_SILENCE: Duration = seconds(20);

/// Why a copy must stay.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Bar {
    Unmanaged,
    /// It is the only one.
    Alone,
}

#[derive(Default)]
struct Host {
    /// The stops that the controller has requested, and that have not begun.
    requested_stops: u32,
    is_in_own_stop: bool,
    own_stop_failed: Option<Time>,
    /// Whether it had a copy in the last round.
    had_copy: bool,
    silent_at: Option<Time>,
    /// Since when the copy must stay.
    barred: Option<(Bar, Time)>,
    /// Since when the copy must be stopped, and the limit for that.
    owed: Option<(Time, Duration)>,
}

#[derive(Default)]
pub(super) struct SecondCopy {
    hosts: BTreeMap<usize, Host>,
}

/// Only a calm ring is sure to have the state of the service in its CIB.
fn bar(cluster: &Cluster, at: usize, is_calm: bool) -> Option<Bar> {
    let cib = cluster.hosts[at].document().filter(|_| cluster.responds(at))?;
    // A copy that stayed during the cluster's start would make the service run twice.
    let is_start = |call: &Call| call.resource == SERVICE && call.action == "start";
    let holds = |it: &usize| {
        let host = &cluster.hosts[*it];
        cluster.runs(*it, SERVICE)
            || host.running.crashed().contains(SERVICE)
            || host.faulty_calls().any(is_start)
    };
    let holders = Vec::from_iter(cluster.all().filter(holds));
    let is_frozen = |it: &usize| is_unmanaged(cib, SERVICE, *it);
    if is_frozen(&at) || is_calm && holders.iter().any(is_frozen) {
        Some(Bar::Unmanaged)
    } else {
        (is_calm && holders.is_empty()).then_some(Bar::Alone)
    }
}

impl Host {
    fn check_own_stop(&self, cluster: &mut Cluster, at: usize) {
        let now = cluster.now();
        let barred = self.barred.filter(|(was, since)| {
            now.since(*since) > REACTION_TIME && bar(cluster, at, true) == Some(*was)
        });
        let fault = match barred {
            _ if cluster.runs(at, SERVICE) => "although the cluster runs it there",
            Some((Bar::Unmanaged, _)) => "although it is unmanaged or in maintenance",
            Some((Bar::Alone, _)) => "although it runs on no other node",
            None if self.own_stop_failed.is_some_and(|it| now.since(it) < RETRY_TIME) => {
                "less than a minute after a failed attempt"
            }
            None => return,
        };
        cluster.found.report(MAY, format!("n{} stops {SERVICE} by itself, {fault}", at + 1));
    }

    fn check_copy(&mut self, cluster: &mut Cluster, at: usize, round: &Round<'_>) {
        let (now, is_new) = (cluster.now(), !std::mem::replace(&mut self.had_copy, true));
        let is_calm = round.calm.is_some_and(|it| it.contains(&at));
        let mut ring = round.facts.quorate_rings(cluster).filter(|it| it.contains(&at)).flatten();
        let holder = ring.find(|it| cluster.runs(**it, SERVICE)).copied();
        drop(ring);
        let is_silent = self.silent_at.is_some_and(|it| now.since(it) < AFTER_SILENCE);
        let is_faulty = |node: usize| {
            let is_its =
                |fault: &Fault| matches!(*fault, Fault::Agent(it, SERVICE, ..) if it == node);
            round.active.iter().any(|it| is_its(&it.fault))
                || cluster.hosts[node].faulty_calls().any(|it| it.resource == SERVICE)
        };
        let has_fault = holder.into_iter().chain([at]).any(is_faulty);
        let is_owed = holder.is_some_and(|it| cluster.responds(it))
            && cluster.responds(at)
            && bar(cluster, at, true).is_none()
            && !cluster.found.excuses(AGENT_FAILS, has_fault)
            && !cluster.found.excuses(NOT_CALM, !is_calm);
        if !cluster.found.applies(MUST, is_owed) {
            self.owed = None;
            return;
        }
        if self.owed.is_some_and(|it| it.1 == REACTION_TIME) && is_silent {
            self.owed = None;
        }
        let (since, limit) = *self.owed.get_or_insert_with(|| {
            let is_prompt = is_new && !cluster.found.excuses(SILENT, is_silent);
            (now, if is_prompt { REACTION_TIME } else { RETRY_TIME + REACTION_TIME })
        });
        // A retry that meets a silent systemd is repeated a minute later.
        if now.since(since.max(self.silent_at.unwrap_or(since))) > limit {
            let limit = limit.as_secs();
            let what = format!("for more than {limit} s, n{} keeps a copy of {SERVICE}", at + 1);
            cluster.found.report(MUST, what);
        }
    }
}

impl super::Rules for SecondCopy {
    fn on_event(&mut self, cluster: &mut Cluster, at: usize, event: &Event) {
        let step = match event {
            Event::Executor(id, step) if id == SERVICE => *step,
            Event::PacemakerStarted => {
                self.hosts.remove(&at);
                return;
            }
            _ => return,
        };
        let host = self.hosts.entry(at).or_default();
        match step {
            Step::Requested(Task::Stop) => host.requested_stops += 1,
            Step::Begins(Task::Stop) => {
                host.is_in_own_stop = host.requested_stops == 0;
                host.requested_stops = host.requested_stops.saturating_sub(1);
                if cluster.found.applies(MAY, host.is_in_own_stop) {
                    host.check_own_stop(cluster, at);
                }
            }
            Step::Ends(Task::Stop, answer) => {
                let has_failed = host.is_in_own_stop && answer != Answer::Ok;
                host.own_stop_failed = has_failed.then(|| cluster.now());
                host.had_copy &= answer != Answer::Ok;
                host.owed.take_if(|_| answer == Answer::Ok);
                adopt_copy(cluster);
            }
            Step::Ends(Task::Probe | Task::Monitor(_), _) => adopt_copy(cluster),
            _ => {}
        }
    }

    fn on_round(&mut self, cluster: &mut Cluster, round: &Round<'_>) {
        cluster.found.applies(MUST, false);
        if !cluster.mix.has_unit {
            return;
        }
        adopt_copy(cluster);
        for at in cluster.all() {
            let (now, host) = (cluster.now(), self.hosts.entry(at).or_default());
            let bar = bar(cluster, at, round.calm.is_some_and(|it| it.contains(&at)));
            if host.barred.map(|it| it.0) != bar {
                host.barred = bar.map(|it| (it, now));
            }
            let running = &cluster.hosts[at].running;
            if running.gaps.get(SERVICE) == Some(&Gap::Silence) {
                host.silent_at = Some(now);
            }
            if running.has_copy(SERVICE) {
                cluster.found.applies(MAY, bar.is_some());
                host.check_copy(cluster, at, round);
            } else {
                (host.had_copy, host.owed) = (false, None);
            }
        }
    }
}
