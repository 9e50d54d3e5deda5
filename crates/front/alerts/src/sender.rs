//! The background process of an alert: reads the incidents and problems, agrees with the other nodes
//! on what to send, and delivers it. It runs on each node while the controller does, because some
//! problems, such as a failed link, run no alert program and show on only one node.

use std::collections::BTreeSet;
use std::ops::ControlFlow::{self, Break, Continue};
use std::thread::sleep;
use std::time::{Duration, Instant};

use admin::history::timeline;
use admin::source::CibLocation;
use base::Time;
use events::{At, Draft, EventData, Filter, Journal, JournalUpdate};
use pacemaker_client::attrd::{Attrd, Update, Which};
use programs::background::Trigger;
use programs::wait;
use status::View;
use status::alerts::ledger::{Claim, Decision, Ledger};
use status::alerts::{AFTER_FAILURE, DELAY, Reading, Sender, Subscription};
use status::incident::{self, Incident};
use status::problems::{Kind, Problem};

use crate::config::{Alert, Entry, Name};
use crate::message::{Content, Message, OpenProblem};
use crate::saved::Saved;
use crate::undelivered::{Retry, Undelivered};

/// The client name for connections to the cluster's daemons.
const TOOL: &str = "quorate-alert";
/// The least time between two repeats of the open problems. Each idle round has one.
const REPEAT: Duration = Duration::from_secs(45);
/// The time for a claim to reach the other nodes.
const CLAIM_TIME: Duration = Duration::from_secs(1);
const RETRY_DELAYS_S: [u64; 3] = [5, 30, 120];
/// The number of nodes that store the ledger. One is not enough, because a node's attributes are
/// lost when it leaves.
const COPIES: usize = 3;

struct Process {
    core: Sender,
    started: Instant,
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
    let mut process =
        Process { core: Sender::new(Time::ZERO), started: Instant::now(), repeated: None };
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
            process.core.on_event(process.now());
        }
        if process.now() >= process.core.next_deadline() {
            let result = process.round(name, saved);
            // Reading a full journal takes about 20 MB.
            qb::heap::trim();
            match result {
                Ok(Continue(())) => {}
                Ok(Break(())) => return,
                Err(why) => {
                    record(name, &Err(why), &[]);
                    process.core.retry_at(process.now() + AFTER_FAILURE);
                }
            }
        }
    }
    trigger.clear();
}

impl Process {
    fn now(&self) -> Time {
        Time::ZERO + self.started.elapsed()
    }

    /// Sends a message if one is due. `Break` ends the sender.
    fn round(&mut self, name: &Name, saved: &mut Saved) -> Result<ControlFlow<()>, String> {
        // Reading fails while this node shuts down. That is not an error.
        let Ok((view, problems)) = admin::problems::read(&CibLocation::local(), TOOL) else {
            // It also fails while a daemon restarts, and the repeats must continue after that.
            self.core.retry_at(self.now() + DELAY);
            let repeats = self.repeated.is_some_and(|it| it.0.elapsed() < AFTER_FAILURE);
            return Ok(if repeats { Continue(()) } else { Break(()) });
        };
        let entries = Entry::all(&view.cib);
        let Some(entry) = entries.iter().find(|entry| entry.name().as_ref() == Ok(name)) else {
            saved.set(&Ledger::default());
            return Ok(Break(()));
        };
        let (alert, node) = (entry.parse()?, local_node(&view));
        let subscription = Subscription {
            name: &name.to_string(),
            levels: &alert.levels,
            incidents_since: alert.incidents_since,
            receiver: alert.target.receiver(),
        };
        let reading = Reading {
            node: &node,
            view: &view,
            problems: &problems,
            now: self.now(),
            at: At::now(),
        };
        let journal = || timeline::read_masked(&Filter::default()).unwrap_or_default().events;
        let Some(mut selection) = self.core.select(&subscription, &reading, journal) else {
            return Ok(Continue(()));
        };
        complete(&mut selection.incidents, &view, &problems);
        let store = Store { attribute: format!("quorate-alert-{name}"), view: &view };
        // The attribute manager may be restarting, so retry.
        let Ok(before) = store.read() else {
            self.core.retry_at(self.now() + DELAY);
            return Ok(Continue(()));
        };
        let mut ledger = before.clone().restore(saved.get(), subscription.receiver);
        // Reading the journals may have taken seconds.
        let reading = Reading { now: self.now(), at: At::now(), ..reading };
        let decision = self.core.decide(&subscription, &reading, &selection, &mut ledger);
        saved.set(&ledger);
        match decision {
            Decision::Send(claim) => {
                if !send(name, &alert, &store, saved, ledger, &claim)? {
                    self.core.on_undelivered(self.now());
                }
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
        Ok(Continue(()))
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
            if result.is_ok() {
                self.core.on_reachable();
            }
        }
    }
}

/// Adds what is still wrong to the latest incident of each message.
fn complete(incidents: &mut [Incident], view: &View, problems: &[Problem]) {
    let mut services = BTreeSet::new();
    for last in incidents.iter_mut().rev().filter(|it| services.insert(it.service.clone())) {
        last.still_wrong = Some(admin::history::incident::still_wrong(last, view));
    }
    let Some(last) = incidents.iter_mut().max_by_key(|it| it.service.is_none()) else { return };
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
