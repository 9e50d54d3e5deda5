//! The events of the cluster: the recorded ones, and new ones as they happen.

use std::collections::{HashSet, VecDeque};
use std::time::Duration;

use admin::history::timeline;
pub use admin::history::timeline::Timeline;
use events::{Collection, Event, EventData, EventId, Filter};
use status::model::Model;
use tokio::sync::broadcast::Receiver;

use crate::auth::Caller;
use crate::error::{Error, ErrorKind, Result};
use crate::snapshot::Visible;
use crate::state::{AppState, LiveEvent, blocking};

fn unreadable(why: impl std::fmt::Display) -> Error {
    Error::new(ErrorKind::Busy, format!("Cannot read the journal of events: {why}."))
        .with_help("Retry. If the error persists, run `quorate timeline` as root on this node.")
}

/// The matching events of all nodes, oldest first. Waits up to 5 s for an unresponsive node.
pub async fn list(state: &AppState, caller: &Caller, filter: Filter) -> Result<Timeline> {
    let visible = state.visible(caller).await?;
    let work = move |state: &AppState, _: &_| {
        let backend = state.backend();
        let mut all = if backend.cib.is_local() {
            timeline::read(&filter).map_err(unreadable)?
        } else {
            let mut collection = Collection::new(&filter);
            collection.add_journal(&backend.journal).map_err(unreadable)?;
            Timeline { events: collection.into_events(), unreachable: Vec::new() }
        };
        all.events = all.events.into_iter().filter_map(|event| shown(event, &visible)).collect();
        all.unreachable.retain(|it| visible.is_complete || visible.model.node(&it.node).is_some());
        Ok(all)
    };
    state.compute(work).await
}

/// An event without secrets; `None` if it names something that the caller may not see.
pub fn shown(mut event: Event, visible: &Visible) -> Option<Event> {
    if !visible.is_complete {
        event = restricted(event, &visible.model)?;
    }
    visible.secrets.redact_event(&mut event);
    Some(event)
}

/// The part of an event that is about the nodes and resources in `model`.
fn restricted(mut event: Event, model: &Model) -> Option<Event> {
    let is_known = |name: &str| {
        model.node(name).is_some() || model.resource(scheduler::text::base_id(name)).is_some()
    };
    // No default, so that each new kind needs a decision.
    match &mut event.data {
        // The text of a problem or an alert, and a decision's reasons, may name any resource.
        EventData::Problem { .. } | EventData::ProblemOver { .. } => return None,
        EventData::Alert { says, .. } => *says = None,
        EventData::Decision { steps, ran, .. } => {
            ran.iter_mut().for_each(|it| it.nodes.retain(|node| is_known(node)));
            steps.iter_mut().for_each(|step| step.reason = None);
            event.text = format!("{} planned a transition.", event.node);
        }
        EventData::Settled { running, down } => {
            running.retain(|node, _| is_known(node));
            running.values_mut().chain([down]).for_each(|all| all.retain(|id| is_known(id)));
            event.text = event.data.sentence(&event.node);
        }
        EventData::Quorum { members, .. } => {
            members.retain(|node| is_known(node));
            event.text = event.data.sentence(&event.node);
        }
        EventData::Node { .. }
        | EventData::Dc { .. }
        | EventData::Link { .. }
        | EventData::Obstacle { .. }
        | EventData::EngineExit { .. }
        | EventData::Action { .. }
        | EventData::Fencing { .. }
        | EventData::Resource { .. }
        | EventData::Change { .. }
        | EventData::Discarded { .. }
        | EventData::TokenLost { .. }
        | EventData::UncleanStart { .. }
        | EventData::DaemonEnded { .. }
        | EventData::Paused { .. }
        | EventData::Unresponsive { .. }
        | EventData::Responsive { .. }
        | EventData::RanTwice { .. }
        | EventData::Cleanup { .. }
        | EventData::ClockStep { .. }
        | EventData::Other => {}
    }
    let is_shown = event.nodes().into_iter().chain(event.resources()).all(is_known);
    is_shown.then_some(event)
}

/// An item of a [`Subscription`].
#[derive(Clone, Debug, PartialEq)]
pub enum Item {
    Event(Box<Event>),
    /// Events were lost. The client must read the state again.
    Reset,
}

/// One caller's stream of live events. It adds no load on the daemons.
pub struct Subscription {
    state: AppState,
    caller: Caller,
    filter: Filter,
    backlog: VecDeque<LiveEvent>,
    /// The ids of the initial backlog. These events are skipped if `live_events` delivers them too.
    sent: HashSet<EventId>,
    live_events: Receiver<LiveEvent>,
}

/// Subscribes to the events after `filter.after`, or else to those from now on.
pub async fn subscribe(state: &AppState, caller: &Caller, filter: Filter) -> Result<Subscription> {
    let live_events = state.live_events().subscribe();
    let journal = state.backend().journal.clone();
    let start = filter.after.or(filter.since.map(|_| EventId::default()));
    let is_resumed = filter.after.is_some();
    let missed = blocking(move || {
        let Some(after) = start else { return Ok(Vec::new()) };
        if !is_resumed {
            let all = Filter::default();
            let mut collection = Collection::new(&all);
            collection.add_journal(&journal).map_err(unreadable)?;
            return Ok(collection
                .into_events()
                .into_iter()
                .map(|it| LiveEvent::Event(it.into()))
                .collect());
        }
        let missed = journal.follow(Some(after)).and_then(|mut it| it.wait(Duration::ZERO));
        Ok(match missed.map_err(unreadable)? {
            events::JournalUpdate::Events(all) => {
                all.into_iter().map(|it| LiveEvent::Event(it.into())).collect()
            }
            events::JournalUpdate::Reset => vec![LiveEvent::Reset],
        })
    });
    let backlog = VecDeque::from(missed.await?);
    let id = |it: &LiveEvent| if let LiveEvent::Event(event) = it { Some(event.id) } else { None };
    let sent = backlog.iter().filter_map(id).collect();
    // `after` must not filter live events: concurrent events of other nodes may arrive later with a
    // smaller id.
    let filter = Filter { after: None, ..filter };
    Ok(Subscription {
        state: state.clone(),
        caller: caller.clone(),
        filter,
        backlog,
        sent,
        live_events,
    })
}

impl Subscription {
    /// The next item; `None` if the client has fallen too far behind and must subscribe again.
    /// Cancelling the call loses no event.
    pub async fn next(&mut self) -> Option<Item> {
        loop {
            if self.backlog.is_empty() {
                match self.live_events.recv().await.ok()? {
                    LiveEvent::Event(event) if self.sent.remove(&event.id) => continue,
                    other => self.backlog.push_back(other),
                }
            }
            let visible = self.state.visible(&self.caller).await.ok()?;
            let LiveEvent::Event(event) = self.backlog.pop_front()? else {
                return Some(Item::Reset);
            };
            if self.filter.matches(&event)
                && let Some(event) = shown(Event::clone(&event), &visible)
            {
                return Some(Item::Event(Box::new(event)));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::snapshot::{Readings, Snapshot};

    #[test]
    fn lists_omit_what_acls_hide() {
        let cib = "<cib><configuration><nodes><node id='1' uname='n1'/></nodes><resources>\
            <primitive id='web' class='lsb' type='x'/></resources></configuration><status/></cib>";
        let model = Snapshot::new(Readings::of_cib(xml::parse(cib).unwrap(), "n1")).model;
        for (kind, kept) in
            [("settled", r#"{"n1":["web"]}"#), ("quorum", r#"["n1"]"#), ("alert", "pager")]
        {
            let text = if kind == "alert" { "" } else { "hidden" };
            let event = json!({
                "id": EventId::default(), "at": "2027-01-01T00:00:00.000Z", "node": "n1",
                "kind": kind, "text": text, "quorate": true, "members": ["n1", "hidden"],
                "running": {"n1": ["web", "hidden"], "hidden": []}, "down": ["hidden"],
                "alert": "pager", "delivered": true, "says": "hidden is down",
            });
            let event = serde_json::from_str(&event.to_string()).unwrap();
            let text = json!(restricted(event, &model)).to_string();
            assert!(text.contains(kept) && !text.contains("hidden"), "{text}");
        }
    }
}
