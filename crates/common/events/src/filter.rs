//! Selects events.

use crate::event::{At, Event, Kind};
use crate::id::EventId;

/// An event must meet every condition. Within a list one match is enough, and an empty list
/// matches everything.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Filter {
    /// Only greater ids.
    pub after: Option<EventId>,
    /// Only at or after this time.
    pub since: Option<At>,
    /// Only at or before this time.
    pub until: Option<At>,
    pub nodes: Vec<String>,
    pub resources: Vec<String>,
    pub kinds: Vec<Kind>,
}

impl Filter {
    pub fn matches(&self, event: &Event) -> bool {
        let any = |wanted: &[String], found: fn(&Event) -> Vec<&str>| {
            wanted.is_empty() || found(event).iter().any(|name| wanted.iter().any(|w| w == name))
        };
        self.after.is_none_or(|after| event.id > after)
            && self.since.is_none_or(|since| event.at >= since)
            && self.until.is_none_or(|until| event.at <= until)
            && (self.kinds.is_empty() || self.kinds.contains(&event.kind()))
            && any(&self.nodes, Event::nodes)
            && any(&self.resources, Event::resources)
    }

    /// A lower bound for the ids of matching events. `since` gives one because the time in an id is
    /// never earlier than its event's time.
    pub(crate) fn first_id(&self) -> EventId {
        let since = self.since.map(|since| EventId::first_at(since.0));
        since.max(self.after).unwrap_or_default()
    }
}
