//! What one client watches and subscribes to, and the notices that result.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::mailbox::{Delivery, Mailbox};
use crate::error::Error;
use crate::ids::{Id, Stamp};
use crate::limits;
use crate::protocol::events::{Event, Filter, LOST_ID, passes};
use crate::protocol::queues::GroupChange;
use crate::protocol::{Notice, Topic};
use crate::wire;

/// The subscriptions of one open channel.
#[derive(Default)]
struct Subscriber {
    /// By subscription id.
    filters: BTreeMap<u32, Vec<Filter>>,
    /// The serials of the latest retained events that it has received. Retained events are offered
    /// again after each new subscription or partition, and must not be delivered twice.
    seen: BTreeSet<Id>,
}

impl Subscriber {
    /// The id of the first subscription that matches the event.
    fn matching(&self, event: &Event) -> Option<u32> {
        let mut all = self.filters.iter();
        all.find(|(_, filters)| event.id == LOST_ID || passes(filters, event)).map(|(id, _)| *id)
    }
}

/// Whether a client that watches `topic` gets `notice`.
fn covers(topic: &Topic, notice: &Notice) -> bool {
    match (topic, notice) {
        (Topic::Members, Notice::Members { .. })
        | (Topic::Health, Notice::Quorum(_) | Notice::LockLost { .. })
        | (Topic::Sections { .. }, Notice::SectionsMissed) => true,
        (Topic::Group(watched), Notice::Group { name, .. })
        | (Topic::Protection(watched), Notice::Protection { csi: name, .. }) => watched == name,
        (Topic::Sections { name: watched, prefix }, Notice::Section { name, id, .. })
        | (Topic::Revisions { name: watched, prefix }, Notice::Revision { name, id, .. }) => {
            watched == name && id.starts_with(prefix)
        }
        _ => false,
    }
}

#[derive(Default)]
pub(super) struct Interests {
    topics: BTreeSet<Topic>,
    /// By channel handle.
    subscribers: BTreeMap<u64, Subscriber>,
    pub mailbox: Mailbox,
}

impl Interests {
    /// Returns whether the topic is new.
    pub fn watch(&mut self, topic: Topic) -> Result<bool, Error> {
        Error::NoResources.when(self.topics.len() >= limits::HANDLES)?;
        Error::TooBig.when(wire::encode(&topic).len() > limits::EVENT_LEN)?;
        Ok(self.topics.insert(topic))
    }

    pub fn unwatch(&mut self, topic: &Topic) -> Result<(), Error> {
        Error::NotExist.when(!self.topics.remove(topic))?;
        let topics = &self.topics;
        self.mailbox.retain_notices(|notice| {
            matches!(notice, Notice::SectionsMissed)
                || !covers(topic, notice)
                || topics.iter().any(|other| covers(other, notice))
        });
        Ok(())
    }

    pub fn topics(&self) -> impl Iterator<Item = &Topic> {
        self.topics.iter()
    }

    /// Queues a notice if the client watches its topic.
    pub fn offer(&mut self, notice: &Arc<Notice>) {
        if self.topics.iter().any(|topic| covers(topic, notice)) {
            self.mailbox.push(notice.clone());
        }
        if let Notice::Group { name, change: GroupChange::Deleted } = &**notice {
            self.topics.remove(&Topic::Group(name.clone()));
        }
    }

    pub fn subscribe(&mut self, handle: u64, id: u32, filters: Vec<Filter>) -> Result<(), Error> {
        let count: usize = self.subscribers.values().map(|other| other.filters.len()).sum();
        Error::NoResources.when(count >= limits::HANDLES)?;
        Error::TooBig.when(filters.len() > limits::PATTERNS)?;
        Error::TooBig.when(wire::encode(&filters).len() > limits::EVENT_LEN)?;
        let subscriber = self.subscribers.entry(handle).or_default();
        Error::Exist.when(subscriber.filters.contains_key(&id))?;
        subscriber.filters.insert(id, filters);
        Ok(())
    }

    pub fn unsubscribe(&mut self, handle: u64, id: u32) -> Result<(), Error> {
        let subscriber = self.subscribers.get_mut(&handle).ok_or(Error::NotExist)?;
        subscriber.filters.remove(&id).ok_or(Error::NotExist)?;
        self.mailbox.retain_events(|delivery| {
            if (delivery.handle, delivery.subscription) != (handle, id) {
                return true;
            }
            let other = subscriber.matching(&delivery.event);
            delivery.subscription = other.unwrap_or(id);
            if other.is_none() {
                subscriber.seen.remove(&delivery.event.serial);
            }
            other.is_some()
        });
        Ok(())
    }

    /// Queues an event if a subscription of this open channel matches.
    pub fn offer_event(&mut self, now: Stamp, handle: u64, event: Arc<Event>) {
        let Some(subscriber) = self.subscribers.get_mut(&handle) else { return };
        let Some(subscription) = subscriber.matching(&event) else { return };
        if event.content.retention > 0 && !subscriber.seen.insert(event.serial) {
            return;
        }
        if subscriber.seen.len() > 2 * limits::RETAINED_EVENTS {
            subscriber.seen.pop_first();
        }
        self.mailbox.push_event(now, Delivery { handle, subscription, event });
    }

    /// Reports that events on this open channel may have been missed.
    pub fn report_gap(&mut self, now: Stamp, handle: u64) {
        let subscriber = self.subscribers.get(&handle);
        if let Some(id) = subscriber.and_then(|subscriber| subscriber.filters.keys().next()) {
            self.mailbox.report_lost_events(now, handle, *id);
        }
    }

    pub fn close(&mut self, closed: u64) {
        if self.subscribers.remove(&closed).is_some() {
            self.mailbox.retain_events(|delivery| delivery.handle != closed);
        }
        self.mailbox.retain_notices(|notice| *notice != Notice::Received { handle: closed });
    }
}
