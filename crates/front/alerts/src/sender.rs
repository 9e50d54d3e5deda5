//! The background process of an alert: reads the incidents and problems, agrees with the other nodes
//! on what to send, and delivers it. It runs on each node while the controller does, because some
//! problems, such as a failed link, run no alert program and show on only one node.

use std::collections::{BTreeMap, BTreeSet};
use std::thread::sleep;
use std::time::{Duration, Instant};

use admin::history::timeline;
use admin::source::CibLocation;
use events::{At, Draft, Event, EventData, Filter, Journal, JournalUpdate};
use pacemaker_client::attrd::{Attrd, Update, Which};
use programs::wait;
use status::View;
use status::incident::{self, Incident};
use status::problems::{Kind, Level, OUTAGE_MAX_S, Problem};

use crate::config::{Alert, Entry, Name};
use crate::ledger::{Claim, Decision, Due, Ledger};
use crate::message::{Content, Message, OpenProblem};
use crate::saved::Saved;
use crate::trigger::Trigger;
use crate::undelivered::{Retry, Undelivered};

/// The client name for connections to the cluster's daemons.
const TOOL: &str = "quorate-alert";
/// The wait after an event. The cluster solves most problems within this time.
const DELAY: Duration = Duration::from_secs(10);
/// The wait while the problems are still changing, or an incident is not over.
const RECHECK: Duration = Duration::from_secs(2);
/// After so many readings that differ, a message waits no longer.
const RECHECKS_MAX: u32 = 3;
/// The wait without an event, and after a message that could not be delivered.
const IDLE: Duration = Duration::from_secs(60);
const AFTER_FAILURE: Duration = Duration::from_secs(900);
/// The least time between two repeats of the open problems. Each idle round has one.
const REPEAT: Duration = Duration::from_secs(45);
/// A problem that the cluster is solving is sent only if it lasts this long.
const WAIT_LASTED: Duration = Duration::from_secs(60);
/// An incident is sent this long after its first event, even if the cluster is still recovering.
const UNFINISHED_MAX_MS: i64 = OUTAGE_MAX_S * 1000;
/// Older incidents are not sent.
const INCIDENT_AGE_MAX_MS: u64 = 3_600_000;
const INCIDENTS_MAX: usize = 5;
/// The time for a claim to reach the other nodes.
const CLAIM_TIME: Duration = Duration::from_secs(1);
const RETRY_DELAYS_S: [u64; 3] = [5, 30, 120];
/// The number of nodes that store the ledger. One is not enough, because a node's attributes are
/// lost when it leaves.
const COPIES: usize = 3;

/// What a sender keeps from one reading to the next.
#[derive(Default)]
struct Sender {
    /// When each problem was first seen, by its id and level.
    seen: BTreeMap<(String, Level), Instant>,
    rechecks: u32,
    /// Whether the journals had no incident to send when they were last read, and no event followed.
    is_journal_done: bool,
    /// When a message could not be delivered, unless an event followed.
    failed_at: Option<Instant>,
    /// When the open problems were last repeated, and whether that succeeded.
    repeated: Option<(Instant, bool)>,
}

/// Reads the problems and sends messages, until the alert is removed or the cluster stops here.
pub fn run(name: &Name, trigger: &Trigger) {
    let path = base::paths::PACEMAKER_STATE.path().join(format!("alert-{name}.json"));
    let on_error = |error| {
        let why = format!(
            "cannot write {}: {error}; the end of a problem may not be sent after a restart of \
             the cluster. Check the free space",
            path.display()
        );
        record(name, &Err(why), &[]);
    };
    std::thread::scope(|scope| serve(name, trigger, &mut Saved::open(&path, scope, on_error)));
}

fn serve(name: &Name, trigger: &Trigger, saved: &mut Saved) {
    let (mut sender, mut due) = (Sender::default(), Instant::now() + DELAY);
    let mut follower = Journal::local().follow(None).ok();
    let has_controller = || base::paths::EVENTS_SOCKET.path().exists();
    let had_controller = has_controller();
    let has_stopped = || had_controller && !has_controller();
    while !has_stopped() {
        let second = Duration::from_secs(1);
        let has_event = match follower.as_mut().map(|it| it.wait(second)) {
            Some(Ok(JournalUpdate::Events(all))) => {
                all.iter().any(|it| it.kind() != events::Kind::Alert)
            }
            Some(Ok(JournalUpdate::Reset)) => true,
            Some(Err(_)) | None => {
                wait::until_true(second, second, has_stopped);
                false
            }
        };
        if has_event || trigger.is_set() {
            trigger.clear();
            (due, sender.is_journal_done) = (due.min(Instant::now() + DELAY), false);
            sender.failed_at = None;
        }
        if Instant::now() >= due {
            let next = sender.round(name, saved).unwrap_or_else(|why| {
                record(name, &Err(why), &[]);
                Some(AFTER_FAILURE)
            });
            let Some(wait) = next else { return };
            due = Instant::now() + wait;
        }
    }
    trigger.clear();
}

impl Sender {
    /// Sends a message if one is due. Returns the time until the next round; `None` ends the sender.
    fn round(&mut self, name: &Name, saved: &mut Saved) -> Result<Option<Duration>, String> {
        // Reading fails while this node shuts down. That is not an error.
        let Ok((view, problems)) = admin::problems::read(&CibLocation::local(), TOOL) else {
            // It also fails while a daemon restarts, and the repeats must continue after that.
            return Ok(self.repeated.filter(|it| it.0.elapsed() < AFTER_FAILURE).map(|_| DELAY));
        };
        let entries = Entry::all(&view.cib);
        let Some(entry) = entries.iter().find(|entry| entry.name().as_ref() == Ok(name)) else {
            saved.set(&Ledger::default());
            return Ok(None);
        };
        let alert = entry.parse()?;
        if self.note(&problems) {
            return Ok(Some(RECHECK));
        }
        let is_busy = problems.iter().any(|problem| problem.level == Level::Wait);
        let mut incidents = self.unsent_incidents(name, &alert, &view);
        let now = At::now();
        let is_ready = |it: &Incident| is_ready(it, is_busy, now);
        let is_waiting = !incidents.iter().all(is_ready);
        incidents.retain(is_ready);
        complete(&mut incidents, &view, &problems);
        // What an incident leaves behind goes into its message.
        let is_selected = |it: &Problem| {
            let seen = self.seen.get(&(it.id.clone(), it.level));
            alert.levels.contains(&it.level)
                && match it.level {
                    Level::Act => true,
                    Level::Wait => {
                        !it.is_routine() && seen.is_some_and(|at| at.elapsed() >= WAIT_LASTED)
                    }
                    Level::Watch => !is_waiting,
                }
        };
        let store = Store { attribute: format!("quorate-alert-{name}"), view: &view };
        // The attribute manager may be restarting, so retry.
        let Ok(before) = store.read() else { return Ok(Some(DELAY)) };
        let (receiver, node) = (alert.target.receiver(), local_node(&view));
        let mut ledger = before.clone().restore(saved.get(), receiver);
        ledger.take_over(receiver, |other| other == node || view.has_joined(other));
        let due = Due { receiver, is_selected: &is_selected, incidents: &incidents };
        let next = if is_waiting {
            RECHECK
        } else if is_busy {
            DELAY
        } else {
            IDLE
        };
        self.failed_at.take_if(|at| at.elapsed() >= AFTER_FAILURE);
        let decision = match self.failed_at {
            Some(_) => Decision::Nothing,
            None => ledger.decide(&problems, &due, &node, At::now().0),
        };
        saved.set(&ledger);
        match decision {
            Decision::Send(claim) => {
                let is_sent = send(name, &alert, &store, saved, ledger, &claim)?;
                self.failed_at = (!is_sent).then(Instant::now);
            }
            Decision::Hold { until_ms } if ledger != before => {
                store.write(&ledger)?;
                let until = incident::time_of_day(until_ms);
                record(
                    name,
                    &Err(format!("the hourly limit holds a message back until {until}")),
                    &[],
                );
            }
            Decision::Hold { .. } | Decision::Nothing => {}
        }
        if alert.target.needs_repeats() {
            self.repeat(name, &alert, &view, &saved.get(), &problems);
        }
        Ok(Some(if self.failed_at.is_some() { IDLE } else { next }))
    }

    /// Repeats the open problems. Every node does so without a claim: the receiver merges them.
    fn repeat(
        &mut self,
        name: &Name,
        alert: &Alert,
        view: &View,
        ledger: &Ledger,
        problems: &[Problem],
    ) {
        let open = Vec::from_iter(ledger.open(&local_node(view)).map(|(id, reported)| {
            let current = problems.iter().find(|it| it.id == *id).cloned();
            OpenProblem { id: id.clone(), reported: reported.clone(), current }
        }));
        if open.is_empty() || self.repeated.is_some_and(|it| it.0.elapsed() < REPEAT) {
            return;
        }
        let message = message(view, alert, Content::StillOpen(open));
        let result =
            alert.target.deliver(&message).map(|_| message.headline()).map_err(|it| it.why);
        let before = self.repeated.replace((Instant::now(), result.is_ok()));
        // One event a minute would fill the journal.
        if before.is_none_or(|it| it.1) != result.is_ok() {
            record(name, &result, &[]);
            self.failed_at.take_if(|_| result.is_ok());
        }
    }

    /// Returns whether to read the problems again before sending any: one may last only a moment.
    fn note(&mut self, problems: &[Problem]) -> bool {
        let now: BTreeSet<_> = problems.iter().map(|it| (it.id.clone(), it.level)).collect();
        let has_new = now.iter().any(|it| it.1 == Level::Act && !self.seen.contains_key(it));
        let before = std::mem::take(&mut self.seen);
        let since =
            |it| before.get(&it).copied().map_or((it.clone(), Instant::now()), |at| (it, at));
        self.seen = now.into_iter().map(since).collect();
        self.rechecks = if has_new && self.rechecks < RECHECKS_MAX { self.rechecks + 1 } else { 0 };
        self.rechecks > 0
    }

    fn unsent_incidents(&mut self, name: &Name, alert: &Alert, view: &View) -> Vec<Incident> {
        // A partition without quorum does not know what the other nodes did.
        let is_wanted = view.sched.quorate && !self.is_journal_done;
        let Some(since) = alert.incidents_since.filter(|_| is_wanted) else { return Vec::new() };
        let events = timeline::read_masked(&Filter::default()).unwrap_or_default().events;
        let mut unsent = unsent(&events, &name.to_string(), since, At::now());
        self.is_journal_done = unsent.is_empty();
        unsent.truncate(INCIDENTS_MAX);
        unsent
    }
}

/// Whether to send the incident now. `is_busy` means that the cluster is solving a problem.
fn is_ready(incident: &Incident, is_busy: bool, now: At) -> bool {
    let is_quiet = now.0 - incident.last_recorded.0 >= 1000;
    !is_busy && incident.finished && is_quiet
        || !(0..UNFINISHED_MAX_MS).contains(&(now.0 - incident.first_recorded.0))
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

/// Adds to the latest incident what is still wrong.
fn complete(incidents: &mut [Incident], view: &View, problems: &[Problem]) {
    let Some(last) = incidents.last_mut() else { return };
    last.still_wrong = Some(admin::history::incident::still_wrong(last, view));
    if problems.iter().any(|problem| problem.includes(Kind::QuorumAtRisk)) {
        last.summary += " No vote is left to spare.";
    }
}

/// Publishes a claim, and sends what no other node has claimed. Returns false if delivery failed.
#[expect(clippy::disallowed_methods, reason = "claims and retries have prescribed delays")]
fn send(
    name: &Name,
    alert: &Alert,
    store: &Store<'_>,
    saved: &mut Saved,
    ledger: Ledger,
    claim: &Claim,
) -> Result<bool, String> {
    store.write(&ledger)?;
    sleep(CLAIM_TIME);
    // If the other nodes' claims cannot be read, send anyway: a duplicate is better than no
    // message.
    let ledger = store.read().unwrap_or(ledger);
    let changes = ledger.confirm(claim);
    if changes.is_empty() {
        return Ok(true);
    }
    let incidents = changes.incidents.clone();
    let message = message(store.view, alert, Content::ProblemChanges(changes));
    let attempt = || {
        let rejected = alert
            .target
            .deliver(&message)
            .inspect_err(|it| record(name, &Err(it.why.clone()), &[]))?;
        record(name, &Ok(message.headline()), &incidents);
        rejected.into_iter().for_each(|why| record(name, &Err(why), &[]));
        Ok(())
    };
    let is_sent = retry(attempt, sleep);
    // The cluster may have stopped on this node in the meantime.
    let shared = store.read();
    let is_running = shared.is_ok();
    let mut ledger = shared.unwrap_or_default().merge(ledger);
    let conclude = if is_sent { Ledger::complete } else { Ledger::release };
    conclude(&mut ledger, claim, At::now().0);
    saved.set(&ledger);
    if is_running {
        store.write(&ledger)?;
    }
    Ok(is_sent)
}

/// Repeats `attempt` until it succeeds or the retries are used up.
fn retry(
    mut attempt: impl FnMut() -> Result<(), Undelivered>,
    mut wait: impl FnMut(Duration),
) -> bool {
    let mut delays = RETRY_DELAYS_S.into_iter().map(Duration::from_secs);
    loop {
        match (attempt().map_err(|it| it.retry), delays.next()) {
            (Ok(()), _) => return true,
            (Err(Retry::NotBefore(asked)), Some(delay)) => wait(delay.max(asked)),
            (Err(_), _) => return false,
        }
    }
}

fn local_node(view: &View) -> String {
    view.live.as_ref().and_then(|live| live.node.clone()).unwrap_or_else(base::paths::host_name)
}

pub fn message(view: &View, alert: &Alert, content: Content) -> Message {
    Message {
        cluster: view.sched.options.cluster_name.as_deref().unwrap_or("cluster").to_owned(),
        node: local_node(view),
        quorate: view.sched.quorate,
        at: At::now(),
        link: alert.link.clone(),
        content,
    }
}

/// Adds the result of a delivery to the journal of events: the headline sent, or the error.
pub fn record(name: &Name, result: &Result<String, String>, incidents: &[Incident]) {
    let (Ok(says) | Err(says)) = result;
    let data = EventData::Alert {
        alert: name.to_string(),
        delivered: result.is_ok(),
        says: Some(says.clone()),
        incidents: incidents.iter().filter_map(|it| it.id.parse().ok()).collect(),
    };
    if let Err(error) = events::append(Draft::new(data)) {
        eprintln!(
            "quorate alert: cannot write to the journal of events: {error}; `quorate timeline` \
             will not show this result of alert {name}. Writing needs free disk space, and the \
             user root or hacluster"
        );
    }
}

/// Keeps the ledger in a private node attribute, which all nodes of the partition can read. Unlike
/// a change of the CIB, writing it neither needs quorum nor starts a transition.
struct Store<'a> {
    attribute: String,
    view: &'a View,
}

impl Store<'_> {
    fn error(error: impl std::fmt::Display) -> String {
        format!(
            "cannot store in pacemaker-attrd which problems were reported: {error}; retrying after \
             the next event"
        )
    }

    /// Each node that stores the ledger, with its copy as JSON.
    fn copies(&self, attrd: &mut Attrd) -> Result<Vec<(String, String)>, String> {
        let values = attrd.query(&self.attribute, None).map_err(Store::error)?.unwrap_or_default();
        Ok(values.into_iter().filter_map(|(node, value)| Some((node, value?))).collect())
    }

    fn read(&self) -> Result<Ledger, String> {
        let copies = self.copies(&mut Attrd::connect(TOOL).map_err(Store::error)?)?;
        let ledgers = copies.iter().filter_map(|(_, text)| serde_json::from_str(text).ok());
        Ok(ledgers.fold(Ledger::default(), Ledger::merge))
    }

    fn write(&self, ledger: &Ledger) -> Result<(), String> {
        let mut attrd = Attrd::connect(TOOL).map_err(Store::error)?;
        let text = serde_json::to_string(ledger).map_err(|error| error.to_string())?;
        let sched = &self.view.sched;
        let online = sched
            .node_order
            .iter()
            .copied()
            .filter(|node| sched.nodes[*node].online && !sched.is_remote_kind(*node));
        let mut holders: Vec<String> =
            online.take(COPIES).map(|node| sched.nodes[node].name.to_string()).collect();
        if holders.is_empty() {
            holders.push(local_node(self.view));
        }
        let copies = self.copies(&mut attrd)?;
        let former = copies.iter().map(|(node, _)| node).filter(|node| !holders.contains(node));
        let values = holders.iter().map(|node| (node, Some(text.as_str())));
        for (node, value) in values.chain(former.map(|node| (node, None))) {
            let update = Update { value, node: Some(node), is_private: true, ..Update::default() };
            attrd.update(Which::Name(&self.attribute), &update).map_err(Store::error)?;
        }
        attrd.settle(DELAY).map_err(Store::error)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_incident_is_sent_after_two_minutes_although_its_attempts_continue() {
        let at = |seconds: i64| At(seconds * 1000);
        let incident =
            Incident { first_recorded: at(100), last_recorded: at(210), ..Incident::default() };
        assert!(!is_ready(&incident, true, at(219)));
        assert!(is_ready(&incident, true, at(220)));
    }

    #[test]
    fn a_delivery_is_retried_after_5_30_and_120_seconds_or_as_the_receiver_asks() {
        let after = |seconds| Retry::NotBefore(Duration::from_secs(seconds));
        for (succeeds_at, asked, expected) in [
            (1, after(0), &[][..]),
            (3, after(0), &[5, 30]),
            (9, after(0), &[5, 30, 120]),
            (9, after(60), &[60, 60, 120]),
            (9, Retry::Useless, &[]),
        ] {
            let (mut attempts, mut waited) = (0, Vec::new());
            let attempt = || {
                attempts += 1;
                (attempts == succeeds_at)
                    .then_some(())
                    .ok_or(Undelivered { why: String::new(), retry: asked })
            };
            assert_eq!(retry(attempt, |delay| waited.push(delay.as_secs())), succeeds_at < 5);
            assert_eq!(waited, expected);
        }
    }
}
