//! Event channels and their *retained* events, which are kept for later subscribers. Each node
//! filters events for its own subscribers.
//!
//! Source: `spec/ais.md` §4.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::Arc;

use base::NodeId;

use super::context::Context;
use super::registry::Registry;
use crate::error::Error;
use crate::ids::{Bytes, ClientId, Handle, Id, Stamp, handles_of};
use crate::limits;
use crate::protocol::events::{Content, Event, EventCommand, LOWEST_PRIORITY, RESERVED_IDS};
use crate::protocol::{Notice, Outcome, Reply};

wire! {
    #[derive(Default)]
    struct Channel {
        /// By event id.
        retained: BTreeMap<u64, Arc<Event>>,
    }
}

fn pattern_bytes(content: &Content) -> usize {
    content.patterns.iter().map(|pattern| pattern.len()).sum()
}

/// The bytes that a retained event counts towards [`limits::RETAINED_BYTES`]. Each pattern counts
/// 24 bytes in addition to its content.
fn cost(content: &Content) -> u64 {
    let lists = size_of::<u64>() * 3 * content.patterns.len();
    (pattern_bytes(content) + lists + content.publisher.len() + content.data.len()) as u64
        + limits::OVERHEAD
}

fn expiry(event: &Event) -> Stamp {
    event.published.after(event.content.retention)
}

wire! {
    #[derive(Default)]
    pub(super) struct Events {
        channels: Registry<Channel>,
        /// The lower half of each node's last event id.
        counters: BTreeMap<NodeId, u32>,
        /// For each retained event: when it expires, its channel's id and its own id.
        expiry: BTreeSet<(Stamp, (Id, u64))>,
        /// The sum of `cost` over all retained events.
        bytes: u64,
    }
}

impl Events {
    pub fn apply(
        &mut self,
        context: &mut Context<'_>,
        client: ClientId,
        command: EventCommand,
    ) -> Outcome {
        match command {
            EventCommand::Open { handle, name, create } => {
                return self.open(context, client.handle(handle), name, create).map(Reply::Opened);
            }
            EventCommand::Unlink { name } => {
                let id = self.channels.unlink(&name)?;
                self.retire(context.now, id);
            }
            EventCommand::Publish { handle, content } => {
                return self.publish(context, client.handle(handle), content).map(Reply::Number);
            }
            EventCommand::ClearRetention { handle, event } => {
                let channel = self.channels.resolve(client.handle(handle))?;
                Error::InvalidParam.when(event <= RESERVED_IDS.into())?;
                self.discard(channel, event).ok_or(Error::NotExist)?;
            }
        }
        Ok(Reply::Done)
    }

    fn open(
        &mut self,
        context: &mut Context<'_>,
        handle: Handle,
        name: Bytes,
        create: bool,
    ) -> Result<Id, Error> {
        let id = match self.channels.find(&name) {
            Err(_) if create => self.channels.create(
                context.next_id(),
                name,
                Channel::default(),
                limits::OBJECTS,
            )?,
            found => found?,
        };
        self.channels.open(handle, id).map(|()| id)
    }

    /// Opens the channel `id` again after a partition. If it is gone, opens or creates one with its
    /// name.
    pub fn reopen(
        &mut self,
        context: &mut Context<'_>,
        handle: Handle,
        id: Id,
        name: Bytes,
    ) -> Result<(), Error> {
        self.channels.open(handle, id).or_else(|_| self.open(context, handle, name, true).map(drop))
    }

    fn publish(
        &mut self,
        context: &mut Context<'_>,
        handle: Handle,
        content: Content,
    ) -> Result<u64, Error> {
        let at = self.channels.resolve(handle)?;
        Error::InvalidParam.when(content.priority > LOWEST_PRIORITY)?;
        Error::NameTooLong.when(content.publisher.len() > limits::NAME_LEN)?;
        Error::TooBig.when(content.patterns.len() > limits::PATTERNS)?;
        Error::TooBig.when(content.data.len().max(pattern_bytes(&content)) > limits::EVENT_LEN)?;
        let channel = self.channels.get_mut(at)?;
        let retained = &mut channel.value.retained;
        let is_full = retained.len() >= limits::RETAINED_EVENTS
            || self.bytes + cost(&content) > limits::RETAINED_BYTES;
        Error::NoResources.when(content.retention > 0 && is_full)?;

        let node = handle.client.session.node;
        let counter = self.counters.entry(node).or_default();
        let id = loop {
            *counter = counter.wrapping_add(1).max(RESERVED_IDS + 1);
            let id = u64::from(node.0) << 32 | u64::from(*counter);
            if !retained.contains_key(&id) {
                break id;
            }
        };
        let serial = context.next_id();
        let event = Arc::new(Event { id, serial, published: context.now, content });
        if event.content.retention > 0 {
            self.bytes += cost(&event.content);
            self.expiry.insert((expiry(&event), (at, id)));
            retained.insert(id, event.clone());
        }
        for opener in channel.openers().range(handles_of(&context.observer.session.clients())) {
            let (handle, event) = (opener.number, event.clone());
            // The client's daemon replaces the 0 with the subscription that matches.
            context.notify(opener.client, Notice::Event { handle, subscription: 0, event });
        }
        Ok(id)
    }

    fn discard(&mut self, channel: Id, id: u64) -> Option<()> {
        let event = self.channels.get_mut(channel).ok()?.value.retained.remove(&id)?;
        self.forget(channel, &event);
        Some(())
    }

    /// Updates `bytes` and `expiry` for a retained event that was removed.
    fn forget(&mut self, channel: Id, event: &Event) {
        self.bytes = self.bytes.saturating_sub(cost(&event.content));
        self.expiry.remove(&(expiry(event), (channel, event.id)));
    }

    pub fn close(&mut self, now: Stamp, handle: Handle) -> Option<()> {
        self.channels.close(handle).map(|id| self.retire(now, id))
    }

    /// Removes a channel if it is unlinked and has no handles.
    fn retire(&mut self, now: Stamp, id: Id) {
        if self.channels.retire(id, now, i64::MAX)
            && let Some(channel) = self.channels.remove(id)
        {
            channel.value.retained.values().for_each(|event| self.forget(id, event));
        }
    }

    pub fn next_expiry(&self) -> Option<Stamp> {
        self.expiry.first().map(|(at, _)| *at)
    }

    pub fn expire(&mut self, now: Stamp) {
        while self.next_expiry().is_some_and(|at| at <= now)
            && let Some((_, (channel, id))) = self.expiry.pop_first()
        {
            self.discard(channel, id);
        }
    }

    pub fn handles(&self, clients: &RangeInclusive<ClientId>) -> impl Iterator<Item = Handle> {
        self.channels.handles(clients)
    }

    /// The retained events of an open channel, in the order of their publication.
    pub fn retained(&self, handle: Handle) -> Vec<Arc<Event>> {
        let channel = self.channels.resolve(handle).and_then(|id| self.channels.get(id));
        let events = channel.into_iter().flat_map(|channel| channel.value.retained.values());
        let mut events: Vec<_> = events.cloned().collect();
        events.sort_by_key(|event| event.serial);
        events
    }
}
