//! Decides when an alert reads the problems and incidents, and which of them it sends. The crate
//! `alerts` does the I/O.

pub mod ledger;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use base::Time;
use events::{At, Event, EventData};

use crate::View;
use crate::incident::{self, Incident};
use crate::problems::{Level, OUTAGE_MAX_S, Problem};
use ledger::{Decision, Due, Ledger, Receiver};

/// The wait after an event. The cluster solves most problems within this time.
pub const DELAY: Duration = Duration::from_secs(10);
/// The wait while the problems are still changing, or an incident is not over.
const RECHECK: Duration = Duration::from_secs(2);
/// After so many readings that differ, a message waits no longer.
const RECHECKS_MAX: u32 = 3;
/// The wait without an event, and after a message that could not be delivered.
const IDLE: Duration = Duration::from_secs(60);
pub const AFTER_FAILURE: Duration = Duration::from_secs(900);
/// A problem that the cluster is solving is sent only if it lasts this long.
const WAIT_LASTED: Duration = Duration::from_secs(60);
/// An incident is sent this long after its first event, even if the cluster is still recovering.
const UNFINISHED_MAX_MS: i64 = OUTAGE_MAX_S * 1000;
/// An incident may begin while the journals are read. One that lies further in the future comes from
/// another clock, and is sent at once.
const READING_MAX_MS: i64 = 10_000;
/// Older incidents are not sent.
const INCIDENT_AGE_MAX_MS: u64 = 3_600_000;
/// The limit on the incidents of one message.
const INCIDENTS_MAX: usize = 5;
/// The limit on the incidents that wait for their messages. The newest are kept.
const UNSENT_MAX: usize = 50;

/// What an alert sends.
pub struct Subscription<'a> {
    pub name: &'a str,
    pub levels: &'a [Level],
    /// `None` if it sends no incidents.
    pub incidents_since: Option<At>,
    pub receiver: Receiver,
}

/// One reading of the cluster on the local `node`.
pub struct Reading<'a> {
    pub node: &'a str,
    pub view: &'a View,
    pub problems: &'a [Problem],
    pub now: Time,
    pub at: At,
}

/// The state of one alert on one node. At each deadline, read the cluster, and call
/// [`select`](Self::select) and then [`decide`](Self::decide).
pub struct Sender {
    deadline: Time,
    /// When each problem was first seen, by its id and level.
    seen: BTreeMap<(String, Level), Time>,
    rechecks: u32,
    /// Whether the journals had no incident to send when they were last read, and no event followed.
    is_journal_done: bool,
    /// When a message could not be delivered, unless an event followed.
    failed_at: Option<Time>,
}

/// The incidents to send now.
pub struct Selection {
    pub incidents: Vec<Incident>,
    /// Whether another incident is not over yet.
    is_waiting: bool,
}

impl Sender {
    pub fn new(now: Time) -> Sender {
        let (deadline, seen) = (now + DELAY, BTreeMap::new());
        Sender { deadline, seen, rechecks: 0, is_journal_done: false, failed_at: None }
    }

    pub fn next_deadline(&self) -> Time {
        self.deadline
    }

    /// Call it if a round has ended early.
    pub fn retry_at(&mut self, time: Time) {
        self.deadline = time;
    }

    /// Call it when the cluster has recorded an event.
    pub fn on_event(&mut self, now: Time) {
        self.deadline = self.deadline.min(now + DELAY);
        (self.is_journal_done, self.failed_at) = (false, None);
    }

    pub fn on_undelivered(&mut self, now: Time) {
        (self.deadline, self.failed_at) = (now + IDLE, Some(now));
    }

    /// Call it when the receiver accepts a message again.
    pub fn on_reachable(&mut self) {
        self.failed_at = None;
    }

    /// Returns `None` if the problems must be read again first: a new one may last only a moment.
    /// `journal` reads the events of all nodes.
    pub fn select(
        &mut self,
        alert: &Subscription<'_>,
        reading: &Reading<'_>,
        journal: impl FnOnce() -> Vec<Event>,
    ) -> Option<Selection> {
        if self.note(reading) {
            self.deadline = reading.now + RECHECK;
            return None;
        }
        // A partition without quorum does not know what the other nodes did.
        let is_wanted = reading.view.sched.quorate && !self.is_journal_done;
        let mut incidents = Vec::new();
        if let Some(since) = alert.incidents_since.filter(|_| is_wanted) {
            incidents = unsent(&journal(), alert.name, since, reading.at);
            self.is_journal_done = incidents.is_empty();
            incidents.drain(..incidents.len().saturating_sub(UNSENT_MAX));
        }
        let count = incidents.len();
        incidents.retain(|it| is_ready(it, reading.is_busy(), reading.at));
        Some(Selection { is_waiting: incidents.len() < count, incidents })
    }

    /// `ledger` is the merged copy of all nodes.
    pub fn decide(
        &mut self,
        alert: &Subscription<'_>,
        reading: &Reading<'_>,
        selection: &Selection,
        ledger: &mut Ledger,
    ) -> Decision {
        let (node, now, receiver) = (reading.node, reading.now, alert.receiver);
        ledger.take_over(receiver, |other| other == node || reading.view.has_joined(other));
        self.failed_at.take_if(|at| now.since(*at) >= AFTER_FAILURE);
        let unsent = selection.incidents.iter().filter(|it| !ledger.has_incident(it, reading.at.0));
        let (incidents, has_more) = next_message(unsent);
        self.deadline = now
            + match (self.failed_at, selection.is_waiting || has_more, reading.is_busy()) {
                (None, true, _) => RECHECK,
                (None, false, true) => DELAY,
                _ => IDLE,
            };
        if self.failed_at.is_some() {
            return Decision::Nothing;
        }
        // What an incident leaves behind goes into its message.
        let is_selected = |it: &Problem| {
            let seen = self.seen.get(&(it.id.clone(), it.level));
            alert.levels.contains(&it.level)
                && match it.level {
                    Level::Act => true,
                    Level::Wait => {
                        !it.is_routine() && seen.is_some_and(|at| now.since(*at) >= WAIT_LASTED)
                    }
                    Level::Watch => !selection.is_waiting,
                }
        };
        let due = Due { receiver, is_selected: &is_selected, incidents: &incidents };
        ledger.decide(reading.problems, &due, node, reading.at.0)
    }

    /// Returns whether to read the problems again before sending any.
    fn note(&mut self, reading: &Reading<'_>) -> bool {
        let all = BTreeSet::from_iter(reading.problems.iter().map(|it| (it.id.clone(), it.level)));
        let has_new = all.iter().any(|it| it.1 == Level::Act && !self.seen.contains_key(it));
        let before = std::mem::take(&mut self.seen);
        for problem in all {
            let since = before.get(&problem).copied().unwrap_or(reading.now);
            self.seen.insert(problem, since);
        }
        self.rechecks = if has_new && self.rechecks < RECHECKS_MAX { self.rechecks + 1 } else { 0 };
        self.rechecks > 0
    }
}

impl Reading<'_> {
    /// Whether the cluster is solving a problem.
    fn is_busy(&self) -> bool {
        self.problems.iter().any(|problem| problem.level == Level::Wait)
    }
}

/// The incidents of the next message, and whether others remain. Each service gets a message of its
/// own, after the one about nodes and other resources.
fn next_message<'a>(unsent: impl Iterator<Item = &'a Incident>) -> (Vec<Incident>, bool) {
    let all = Vec::from_iter(unsent);
    let first = all.iter().min_by_key(|it| it.service.is_some()).map(|it| &it.service);
    let next = all.iter().filter(|it| Some(&it.service) == first).take(INCIDENTS_MAX);
    let next = Vec::from_iter(next.map(|it| (*it).clone()));
    let has_more = next.len() < all.len();
    (next, has_more)
}

/// Whether to send the incident now. `is_busy` means that the cluster is solving a problem.
fn is_ready(incident: &Incident, is_busy: bool, now: At) -> bool {
    let is_quiet = now.0 - incident.last_recorded.0 >= 1000;
    !is_busy && incident.finished && is_quiet
        || !(-READING_MAX_MS..UNFINISHED_MAX_MS).contains(&(now.0 - incident.first_recorded.0))
}

/// The recent incidents that the alert has not reported, oldest first.
fn unsent(events: &[Event], name: &str, since: At, now: At) -> Vec<Incident> {
    let reported = events.iter().flat_map(|event| match &event.data {
        EventData::Alert { alert, delivered: true, incidents, .. } if alert == name => {
            &incidents[..]
        }
        _ => &[],
    });
    let reported: BTreeSet<String> = reported.map(ToString::to_string).collect();
    let mut all = incident::all(events);
    all.retain(|it| {
        let is_recent = it.last_recorded.0.abs_diff(now.0) < INCIDENT_AGE_MAX_MS;
        // The clock may have been set back since the alert was added.
        is_recent && (it.last_recorded >= since || now < since) && !reported.contains(&it.id)
    });
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_service_gets_its_own_message_after_that_of_a_node() {
        let of = |name: &str| Incident {
            service: (!name.is_empty()).then(|| name.into()),
            ..Incident::default()
        };
        let (mut unsent, mut messages) = (Vec::from(["db", "dns", "", "db"].map(of)), Vec::new());
        loop {
            let (next, has_more) = next_message(unsent.iter());
            unsent.retain(|it| !next.contains(it));
            messages.push((next[0].service.clone().unwrap_or_default(), next.len()));
            if !has_more {
                break;
            }
        }
        assert_eq!(messages, [(String::new(), 1), ("db".into(), 2), ("dns".into(), 1)]);
    }

    #[test]
    fn an_incident_is_sent_after_two_minutes_although_its_attempts_continue() {
        let at = |seconds: i64| At(seconds * 1000);
        let incident =
            Incident { first_recorded: at(100), last_recorded: at(210), ..Incident::default() };
        assert!(!is_ready(&incident, true, at(219)));
        assert!(is_ready(&incident, true, at(220)));
    }

    #[test]
    fn an_incident_that_begins_during_the_reading_waits_for_its_end() {
        let incident = Incident {
            first_recorded: At(60_500),
            last_recorded: At(60_900),
            ..Incident::default()
        };
        assert!(!is_ready(&incident, false, At(60_000)));
        assert!(is_ready(&incident, false, At(0)));
    }
}
