//! The record of an incident: what failed, how the cluster reacted, and each service's downtime.
//!
//! It is derived from events alone, so the terminal, the page, the API, the metrics and alerts agree.
//! `axis` puts the events on one time axis, `partitions` drops the view of nodes that were cut off,
//! and `tracker` follows the services through the rest. `cause` finds out why each node failed, and
//! `missed` whether a fencing hit its target.

mod axis;
mod cause;
mod finding;
mod missed;
mod partitions;
mod remaining;
#[cfg(test)]
mod tests;
mod text;
mod tracker;
mod twice;

use std::collections::BTreeMap;

use events::{At, Event, EventData};
use serde::Serialize;
use utoipa::ToSchema;

use crate::model::Time;
use crate::problems::{LostNode, Outage};
use crate::words;
pub use cause::{CauseKind, IncidentCause};
pub use remaining::still_wrong;
pub use text::{input_at, span, time_of_day};
pub use twice::{RanTwice, ran_twice};

/// Failures that belong together, and their consequences.
#[derive(Clone, Debug, Default, PartialEq, Serialize, ToSchema)]
pub struct Incident {
    /// The id of its first event.
    pub id: String,
    /// What happened first.
    pub headline: String,
    /// The top-level group that has failed. Null if a node or another resource has.
    pub service: Option<String>,
    /// What failed, what moved and for how long it was down, in a few sentences.
    pub summary: String,
    /// The last sign of life of what failed first.
    pub since: Time,
    /// The time of its last event.
    pub until: Time,
    /// False while the cluster has not done all that it decided.
    pub finished: bool,
    /// The nodes that were lost or fenced, or on which an action failed.
    pub nodes: Vec<String>,
    pub failures: Vec<IncidentFailure>,
    pub fencing: Vec<IncidentFencing>,
    /// Why each node was lost or fenced, or why a healthy resource was stopped. A node adds its own
    /// records when it returns.
    pub causes: Vec<IncidentCause>,
    /// The steps that the scheduler planned.
    pub decisions: Vec<String>,
    /// The first scheduler input, as `NODE:NAME`.
    pub transition: Option<String>,
    /// The services that were down. A clone is down while no instance runs, a promotable one while
    /// none is promoted.
    pub services: Vec<Downtime>,
    /// Like `services`, with each top-level group in place of its parts. It is down while any is.
    pub by_service: Vec<Downtime>,
    /// The services that were still down from earlier incidents, which count their downtime.
    pub down_before: Vec<String>,
    /// The services that went down during this incident, but count in another.
    pub down_meanwhile: Vec<String>,
    /// `down_s` of each service.
    pub away_s: BTreeMap<String, Option<f64>>,
    /// The last configuration change, if it was made in the hour before.
    pub change: Option<String>,
    /// What is wrong now. Null except for the latest incident.
    pub still_wrong: Option<Vec<String>>,
    /// The number of events. `/events?since=…&until=…` lists them.
    pub events: usize,
    /// The time of the first event on the clock that recorded it.
    #[serde(skip)]
    pub first_recorded: At,
    /// The time of the last event on the clock that recorded it. It differs from `until` after a
    /// clock step.
    #[serde(skip)]
    pub last_recorded: At,
    /// When `transition` was planned, on the clock of its DC.
    #[serde(skip)]
    pub transition_at: Option<At>,
    /// The top-level group of each resource in `down_before` and `down_meanwhile` that has one.
    #[serde(skip)]
    pub groups: BTreeMap<String, String>,
}

words! {
    /// `reset`: the node went down, and no other node noticed it. `action`: an operation failed.
    /// `ran_twice`: a resource ran on several nodes at once; there is one entry for each of them.
    /// `stopped`: the scheduler stopped, moved or demoted a healthy resource without an order.
    FailureKind { Lost = "lost", Reset = "reset", NoQuorum = "no_quorum", Action = "action",
        RanTwice = "ran_twice", Stopped = "stopped", }
}

#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
pub struct IncidentFailure {
    pub kind: FailureKind,
    pub node: String,
    pub resource: Option<String>,
    /// The top-level group of `resource`.
    pub service: Option<String>,
    /// The operation. For the kind `stopped`: `stop`, `move` or `demote`.
    pub task: Option<String>,
    /// The last sign of life.
    pub since: Time,
    /// The result of the operation, with the agent's exit reason.
    pub outcome: Option<String>,
    /// Whether a watchdog reset the node. Null until it has started again, or if it cannot know.
    pub watchdog: Option<bool>,
    /// Whether a lost node has joined again.
    pub back: bool,
}

/// The fencing of one node.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
pub struct IncidentFencing {
    pub target: String,
    /// `reboot` or `off`.
    pub action: String,
    /// The devices that succeeded. Empty for a watchdog, and if an administrator confirmed it.
    pub devices: Vec<String>,
    /// When it succeeded; null if it has not.
    pub at: Option<Time>,
    pub failed_attempts: u32,
    /// True if no success is recorded, and it is no longer needed.
    pub abandoned: bool,
    /// Whether the node has reported, after its next boot, that it went down during the fencing.
    pub went_down: bool,
    /// Whether the node has joined again.
    pub back: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
pub struct Downtime {
    pub resource: String,
    /// Where it ran before, as far as the events show it.
    pub from: Vec<String>,
    /// Where it ran afterwards. Empty if it is still down, or was disabled or removed.
    pub to: Vec<String>,
    /// The seconds from its last sign of life until it ran again, or was disabled or removed; null
    /// while it is down.
    pub down_s: Option<f64>,
    /// Less than `down_s` after a failed monitor: the service failed at an unknown time between two
    /// runs of the monitor. Also if its node hung, or if it was found running without a start.
    pub at_least_s: Option<f64>,
    /// True if no last sign of life is recorded, so that the downtime counts from the detection.
    pub from_detection: bool,
    /// While it is down: the beginning of its [`Outage`], which may lie in an earlier incident.
    #[serde(skip)]
    pub down_since: Option<Time>,
}

/// The incidents, oldest first. `events` must be in causal order.
pub fn all(events: &[Event]) -> Vec<Incident> {
    let (mut axis, mut tracker) =
        (axis::Axis::default(), tracker::Tracker::new(first_groups(events)));
    let mut evidence = cause::Evidence::default();
    for (event, is_cut_off) in events.iter().zip(partitions::cut_off(events)) {
        let time = axis.place(event);
        evidence.push(event, time);
        if !is_cut_off {
            tracker.push(event, time);
        }
    }
    tracker.into_incidents(&evidence)
}

/// The group of each resource in the first decision that names one. A failure precedes the decision
/// about it, which may be the first.
fn first_groups(events: &[Event]) -> BTreeMap<String, String> {
    let ran = events.iter().rev().flat_map(|event| match &event.data {
        EventData::Decision { ran, .. } => &ran[..],
        _ => &[],
    });
    let groups = ran.filter_map(|it| Some((&it.resource, it.service.as_ref()?)));
    BTreeMap::from_iter(groups).into_iter().map(|(id, group)| (id.clone(), group.clone())).collect()
}

/// The nodes that were lost or fenced in these incidents and have not returned.
pub fn lost_nodes(incidents: &[Incident]) -> Vec<LostNode> {
    let mut lost = Vec::new();
    for incident in incidents.iter().rev() {
        let failed_fencings = |node: &str| {
            let fencing = incident.fencing.iter().find(|it| it.target == node);
            fencing.map_or(0, |it| it.failed_attempts as usize)
        };
        let failures = incident.failures.iter();
        lost.extend(failures.filter(|it| it.kind == FailureKind::Lost && !it.back).map(|it| {
            LostNode {
                node: it.node.clone(),
                since: it.since,
                is_fenced: incident.has_fenced(&it.node),
                was_lost: true,
                failed_fencings: failed_fencings(&it.node),
            }
        }));
        let fenced =
            incident.fencing.iter().filter(|it| !it.back && !incident.has_lost(&it.target));
        lost.extend(fenced.filter_map(|it| {
            Some(LostNode {
                node: it.target.clone(),
                since: it.at?,
                is_fenced: true,
                was_lost: false,
                failed_fencings: failed_fencings(&it.target),
            })
        }));
    }
    lost
}

/// The services that have not run again since these incidents.
pub fn outages(incidents: &[Incident]) -> Vec<Outage> {
    let all = incidents.iter().flat_map(|incident| {
        incident.services.iter().filter_map(|it| {
            let (resource, since) = (it.resource.clone(), it.down_since?);
            Some(Outage { resource, since, last_event: incident.until })
        })
    });
    all.collect()
}

impl Incident {
    fn has_lost(&self, node: &str) -> bool {
        self.failures.iter().any(|it| it.kind == FailureKind::Lost && it.node == node)
    }

    fn has_fenced(&self, node: &str) -> bool {
        self.fencing.iter().any(|it| it.target == node && it.at.is_some())
    }

    /// Whether a service has not run again since.
    pub fn has_open_downtime(&self) -> bool {
        self.services.iter().any(|it| it.down_s.is_none())
    }
}
