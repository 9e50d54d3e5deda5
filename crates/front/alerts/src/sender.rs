//! The background process of an alert: reads the problems, agrees with the other nodes on what to
//! send, and delivers it.

use std::thread::sleep;
use std::time::{Duration, Instant};

use admin::source::CibLocation;
use events::{At, Draft, EventData};
use pacemaker_client::attrd::{Attrd, Update, Which};
use status::View;
use status::problems::Level;

use crate::config::{Alert, Entry, Name};
use crate::ledger::{Decision, Ledger};
use crate::message::{Content, Message};
use crate::trigger::Trigger;

/// The client name for connections to the cluster's daemons.
const TOOL: &str = "quorate-alert";
/// The wait before each reading of the problems. The cluster solves most problems within this time,
/// and those cause no message.
const DELAY: Duration = Duration::from_secs(10);
/// The time for a claim to reach the other nodes.
const CLAIM_TIME: Duration = Duration::from_secs(1);
const RETRY_DELAYS_S: [u64; 3] = [5, 30, 120];
/// For how long after an event the sender keeps polling the problems while the cluster is still
/// solving one. Polling is needed because not every change of the problems raises an event.
const POLLING_TIME: Duration = Duration::from_secs(600);
/// The number of nodes that store the ledger. One is not enough, because a node's attributes are
/// lost when it leaves.
const COPIES: usize = 3;

/// When to read the problems again, if no event arrives earlier.
enum Next {
    Never,
    /// After [`DELAY`].
    Soon,
    At(At),
}

/// Reads the problems and sends messages, until only a new event could require another one.
pub fn run(name: &Name, trigger: &Trigger) {
    let mut last_event = Instant::now();
    loop {
        sleep(DELAY);
        if trigger.is_set() {
            last_event = Instant::now();
            trigger.clear();
        }
        let next = round(name).unwrap_or_else(|why| {
            record(name, &Err(why));
            Next::Never
        });
        match next {
            Next::Soon if last_event.elapsed() < POLLING_TIME => {}
            Next::Soon | Next::Never => return,
            Next::At(time) => {
                while At::now() < time && !trigger.is_set() {
                    sleep(Duration::from_secs(1));
                }
            }
        }
    }
}

/// Reads the problems once, and sends a message if any began or ended.
fn round(name: &Name) -> Result<Next, String> {
    // Reading fails while this node shuts down. That is not an error.
    let Ok((view, problems)) = admin::problems::read(&CibLocation::local(), TOOL) else {
        return Ok(Next::Never);
    };
    let entries = Entry::all(&view.cib);
    let Some(entry) = entries.iter().find(|entry| entry.name().as_ref() == Ok(name)) else {
        return Ok(Next::Never);
    };
    let alert = entry.parse()?;
    let store = Store { attribute: format!("quorate-alert-{name}"), view: &view };
    // The attribute manager may be restarting, so retry.
    let Ok(before) = store.read() else { return Ok(Next::Soon) };
    let mut ledger = before.clone();
    let node = local_node(&view);
    ledger.take_over(|other| other == node || view.has_joined(other));
    let claim = match ledger.decide(&problems, &alert.levels, &node, At::now().0) {
        Decision::Send(claim) => claim,
        Decision::Nothing if problems.iter().any(|p| p.level == Level::Wait) => {
            return Ok(Next::Soon);
        }
        Decision::Nothing => return Ok(Next::Never),
        Decision::Hold { until_ms } => {
            if ledger != before {
                store.write(&ledger)?;
            }
            return Ok(Next::At(At(until_ms)));
        }
    };
    store.write(&ledger)?;
    sleep(CLAIM_TIME);
    // If the other nodes' claims cannot be read, send anyway: a duplicate is better than no
    // message.
    let changes = store.read().unwrap_or(ledger).confirm(&claim);
    if changes.is_empty() {
        return Ok(Next::Soon);
    }
    let message = message(&view, &alert, Content::ProblemChanges(changes));
    let attempt = || {
        let result = alert.target.deliver(&message);
        record(name, &result.clone().map(|()| message.headline()));
        result.is_ok()
    };
    let conclude = if retry(attempt, sleep) { Ledger::complete } else { Ledger::release };
    // The cluster may have stopped on this node in the meantime.
    let Ok(mut ledger) = store.read() else { return Ok(Next::Soon) };
    conclude(&mut ledger, &claim, At::now().0);
    store.write(&ledger)?;
    Ok(Next::Soon)
}

/// Repeats `attempt` until it succeeds or the retries are used up.
fn retry(mut attempt: impl FnMut() -> bool, mut wait: impl FnMut(Duration)) -> bool {
    attempt()
        || RETRY_DELAYS_S.into_iter().any(|delay| {
            wait(Duration::from_secs(delay));
            attempt()
        })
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
pub fn record(name: &Name, result: &Result<String, String>) {
    let (Ok(says) | Err(says)) = result;
    let data = EventData::Alert {
        alert: name.to_string(),
        delivered: result.is_ok(),
        says: Some(says.clone()),
        incidents: Vec::new(),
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
             the next node, fencing or resource event"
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
    fn a_delivery_is_retried_after_5_30_and_120_seconds() {
        for (succeeds_at, expected) in [(1, &[][..]), (3, &[5, 30]), (9, &[5, 30, 120])] {
            let (mut attempts, mut waited) = (0, Vec::new());
            let attempt = || {
                attempts += 1;
                attempts == succeeds_at
            };
            assert_eq!(retry(attempt, |delay| waited.push(delay.as_secs())), succeeds_at < 5);
            assert_eq!(waited, expected);
        }
    }
}
