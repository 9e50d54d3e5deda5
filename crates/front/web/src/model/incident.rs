//! Failures that belong together, and their consequences.

use std::collections::BTreeMap;

use serde::Serialize;
use utoipa::ToSchema;

use super::Time;

#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
pub struct Incident {
    /// The id of its first event.
    pub id: String,
    /// The text of its first event.
    pub headline: String,
    pub since: Time,
    /// The time of its last event.
    pub until: Time,
    /// The nodes that were lost or fenced, or on which an action failed.
    pub nodes: Vec<String>,
    /// How long each affected resource was unavailable; null if it did not start again.
    pub away_s: BTreeMap<String, Option<f64>>,
    /// The number of events. `/events?since=…&until=…` lists them.
    pub events: usize,
}
