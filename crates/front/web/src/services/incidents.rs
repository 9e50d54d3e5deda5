//! Groups events into incidents. An incident is a failure and the events that follow it closely.

use std::collections::BTreeMap;

use events::{ActionResult, At, Event, EventData, Filter, NodeState};
use scheduler::text::base_id;

use super::timeline;
use crate::auth::Caller;
use crate::error::{Error, Result};
use crate::model::{Incident, Time};
use crate::state::AppState;

/// Events at most this far apart belong to the same incident.
const GAP_MS: i64 = 60_000;

/// The incidents that ended at or after `since`, newest first.
pub async fn list(state: &AppState, caller: &Caller, since: Option<Time>) -> Result<Vec<Incident>> {
    // An incident may have begun before `since`, so all events are needed.
    let events = timeline::list(state, caller, Filter::default()).await?.events;
    let recent = |incident: &Incident| since.is_none_or(|since| incident.until >= since);
    Ok(of_events(&events).into_iter().rev().filter(recent).collect())
}

pub async fn get(state: &AppState, caller: &Caller, id: &str) -> Result<Incident> {
    let found = list(state, caller, None).await?.into_iter().find(|it| it.id == id);
    found.ok_or_else(|| Error::unknown("incident", id, []))
}

/// The node that is at fault, if the event is a failure.
fn failed_node(event: &Event) -> Option<&str> {
    match &event.data {
        EventData::Node { state: NodeState::Lost }
        | EventData::Action { result: ActionResult::Failed | ActionResult::Timeout, .. } => {
            Some(&event.node)
        }
        EventData::Fencing { target, action, .. } if action != "on" => Some(target),
        _ => None,
    }
}

fn is_loss(event: &Event) -> bool {
    matches!(event.data, EventData::Node { state: NodeState::Lost })
}

fn is_fencing(event: &Event) -> bool {
    matches!(&event.data, EventData::Fencing { action, .. } if action != "on")
}

/// Returns the incidents, oldest first. `events` must be in causal order.
pub fn of_events(events: &[Event]) -> Vec<Incident> {
    let mut groups: Vec<Vec<&Event>> = Vec::new();
    for event in events {
        let continues = |group: &&mut Vec<&Event>| {
            let is_near = |last: &&Event| event.at.0.saturating_sub(last.at.0) <= GAP_MS;
            // The loss of a node starts a new incident unless this one already has a loss or
            // fencing. Otherwise the headline would name only an earlier resource failure.
            let is_new = is_loss(event) && !group.iter().any(|it| is_loss(it) || is_fencing(it));
            group.last().is_some_and(is_near) && !is_new
        };
        match (&event.data, groups.last_mut().filter(continues)) {
            (
                EventData::Problem { .. } | EventData::ProblemOver { .. } | EventData::Alert { .. },
                _,
            ) => {}
            (_, Some(group)) => group.push(event),
            (_, None) if failed_node(event).is_some() => groups.push(vec![event]),
            (_, None) => {}
        }
    }
    groups.iter().filter_map(|group| summarize(group)).collect()
}

fn summarize(group: &[&Event]) -> Option<Incident> {
    let first = group.first()?;
    let mut nodes: Vec<String> =
        group.iter().filter_map(|event| failed_node(event)).map(str::to_owned).collect();
    nodes.sort();
    nodes.dedup();
    Some(Incident {
        id: first.id.to_string(),
        headline: first.text.clone(),
        since: Time::from_ms(first.at.0),
        until: Time::from_ms(group.iter().map(|event| event.at.0).max()?),
        nodes,
        away_s: downtimes(group),
        events: group.len(),
    })
}

/// The seconds from each resource's failure, its stop or the loss of its node until its next start.
/// `None` if it did not start again.
fn downtimes(group: &[&Event]) -> BTreeMap<String, Option<f64>> {
    let mut lost: BTreeMap<&str, At> = BTreeMap::new();
    let mut down_since: BTreeMap<&str, At> = BTreeMap::new();
    let mut away: BTreeMap<String, Option<f64>> = BTreeMap::new();
    for event in group {
        match &event.data {
            EventData::Node { state: NodeState::Lost } => drop(lost.insert(&event.node, event.at)),
            EventData::Node { state: NodeState::Online } => drop(lost.remove(event.node.as_str())),
            // A clone instance that only stops does not make its service unavailable.
            EventData::Decision { steps, .. } => {
                for step in steps.iter().filter(|step| step.action != "stop") {
                    let at = step.from.as_deref().and_then(|node| lost.get(node));
                    if let (Some(resource), Some(at)) = (&step.resource, at) {
                        down_since.entry(base_id(resource)).or_insert(*at);
                    }
                }
            }
            EventData::Action { resource, task, result, .. } => {
                let id = base_id(resource);
                if *result != ActionResult::Ok || task == "stop" {
                    down_since.entry(id).or_insert(event.at);
                } else if matches!(task.as_str(), "start" | "promote" | "migrate_from")
                    && let Some(since) = down_since.remove(id)
                {
                    let seconds = event.at.0.saturating_sub(since.0).max(0) as f64 / 1000.0;
                    let total = away.entry(id.to_owned()).or_default();
                    *total = Some(total.unwrap_or(0.0) + seconds);
                }
            }
            _ => {}
        }
    }
    away.extend(down_since.into_keys().map(|id| (id.to_owned(), None)));
    away
}
