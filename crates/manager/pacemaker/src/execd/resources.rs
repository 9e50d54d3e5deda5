//! The executor's registered resources, indexed by deadline.
//!
//! Scanning thousands of resources for the next deadline would be too slow. Instead, mutable access
//! marks a resource as dirty, and only dirty resources are re-indexed.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use agents::class::AgentName;
use base::Time;

use super::command::Cmd;
use super::event_state::EventState;
use super::unit_state::UnitState;

/// What is known about a fence device's state, for probes.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) enum DeviceState {
    /// Never started here.
    #[default]
    Inactive,
    /// Started here.
    Active,
    /// The connection to the fencer was lost after the device was started.
    Unknown,
}

/// A resource with its queue.
#[derive(Debug)]
pub(super) struct Resource {
    pub(super) agent: AgentName,
    /// Cancel a client's recurring actions when it disconnects.
    pub(super) drop_recurring: bool,
    pub(super) active: Option<Cmd>,
    pub(super) pending: VecDeque<Cmd>,
    /// Recurring actions that are waiting for their next run.
    pub(super) recurring: Vec<Cmd>,
    pub(super) device: DeviceState,
    pub(super) unit: UnitState,
    pub(super) events: EventState,
    /// The resource's current key in the deadline index.
    indexed_at: Option<Time>,
}

impl Resource {
    pub(super) fn new(agent: AgentName, drop_recurring: bool) -> Resource {
        Resource {
            agent,
            drop_recurring,
            active: None,
            pending: VecDeque::new(),
            recurring: Vec::new(),
            device: DeviceState::Inactive,
            unit: UnitState::Settled,
            events: EventState::default(),
            indexed_at: None,
        }
    }

    /// When the running action times out or the next action may start.
    fn due(&self) -> Option<Time> {
        let waiting = self.recurring.iter().map(|cmd| cmd.not_before.unwrap_or_default());
        let (late, first) = match &self.active {
            Some(cmd) => (cmd.deadline, None),
            None => (None, self.pending.front()),
        };
        let first = first.map(|cmd| cmd.not_before.unwrap_or_default());
        let copy = self.events.standby.as_ref().and_then(|it| it.due());
        let monitors = self.recurring.iter().chain(self.pending.front());
        let crashes = monitors.filter_map(|cmd| cmd.crash?.report_at);
        waiting.chain(late).chain(first).chain(copy).chain(crashes).min()
    }
}

/// All resources by their ids.
#[derive(Debug, Default)]
pub(super) struct Resources {
    all: BTreeMap<String, Resource>,
    by_deadline: BTreeSet<(Time, String)>,
    /// Resources that may have changed since they were indexed.
    dirty: BTreeSet<String>,
}

impl Resources {
    pub(super) fn contains(&self, id: &str) -> bool {
        self.all.contains_key(id)
    }

    pub(super) fn get(&self, id: &str) -> Option<&Resource> {
        self.all.get(id)
    }

    pub(super) fn get_mut(&mut self, id: &str) -> Option<&mut Resource> {
        let found = self.all.get_mut(id)?;
        if !self.dirty.contains(id) {
            self.dirty.insert(id.to_owned());
        }
        Some(found)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&String, &Resource)> {
        self.all.iter()
    }

    pub(super) fn insert(&mut self, id: &str, resource: Resource) {
        self.remove(id);
        self.all.insert(id.to_owned(), resource);
    }

    pub(super) fn remove(&mut self, id: &str) -> Option<Resource> {
        let resource = self.all.remove(id)?;
        if let Some(time) = resource.indexed_at {
            self.by_deadline.remove(&(time, id.to_owned()));
        }
        Some(resource)
    }

    pub(super) fn next_deadline(&self) -> Option<Time> {
        let dirty = self.dirty.iter().filter_map(|id| self.all.get(id)?.due());
        let indexed_at = self.by_deadline.iter().find(|(_, id)| !self.dirty.contains(id));
        dirty.chain(indexed_at.map(|(time, _)| *time)).min()
    }

    /// The resources whose deadline has passed.
    pub(super) fn due(&mut self, now: Time) -> Vec<String> {
        for id in std::mem::take(&mut self.dirty) {
            let Some(resource) = self.all.get_mut(&id) else { continue };
            let due = resource.due();
            if due == resource.indexed_at {
                continue;
            }
            if let Some(time) = std::mem::replace(&mut resource.indexed_at, due) {
                self.by_deadline.remove(&(time, id.clone()));
            }
            self.by_deadline.extend(due.map(|time| (time, id)));
        }
        let due = self.by_deadline.iter().take_while(|(time, _)| *time <= now);
        due.map(|(_, id)| id.clone()).collect()
    }
}
