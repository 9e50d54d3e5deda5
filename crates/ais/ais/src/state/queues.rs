//! Message queues: opening, sending, receiving and replying.
//!
//! Source: `spec/ais.md` §6.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use super::context::Context;
use super::groups::{Candidate, Groups};
use super::queue::{Queue, cost};
use super::registry::Registry;
use crate::error::Error;
use crate::ids::{Bytes, Call, ClientId, Handle, Id, Stamp};
use crate::limits;
use crate::protocol::events::LOWEST_PRIORITY;
use crate::protocol::queues::{Message, QueueAttributes, QueueCommand, QueueQuery, Received};
use crate::protocol::{Notice, Outcome, Reply};

wire! {
    /// What a request waits for.
    enum Wait {
        Message { queue: Id } = 0,
        Reply { requester: Id } = 1,
    }
}

wire! {
    #[derive(Default)]
    pub(super) struct Queues {
        registry: Registry<Queue>,
        groups: Groups,
        calls: BTreeMap<Call, Wait>,
        /// The senders that wait for a reply, by the id that the receiver replies to. Each has the
        /// size of its buffer for the reply.
        requesters: BTreeMap<Id, (Call, u64)>,
        /// The sum of `cost` over all queued messages.
        bytes: u64,
    }
}

fn check(message: &Message) -> Result<(), Error> {
    Error::InvalidParam.when(message.priority > LOWEST_PRIORITY)?;
    Error::NameTooLong.when(message.sender.len() > limits::NAME_LEN)?;
    Error::TooBig.when(message.data.len() > limits::MESSAGE_LEN)
}

impl Queues {
    /// Returns `None` if the request waits.
    pub fn apply(
        &mut self,
        context: &mut Context<'_>,
        call: Call,
        command: QueueCommand,
    ) -> Result<Option<Reply>, Error> {
        let resolve = |number| self.registry.resolve(call.client.handle(number));
        match command {
            QueueCommand::Open { handle, name, create, notifies, empties } => {
                let id = self.find_or_create(context, name, create)?;
                self.open(call.client.handle(handle), id, notifies, empties)?;
                self.announce(context, call.client.handle(handle));
                return Ok(Some(Reply::Opened(id)));
            }
            QueueCommand::Unlink { name } => {
                let id = self.registry.unlink(&name)?;
                self.groups.remove_everywhere(context, &name);
                self.retire(context, id);
            }
            QueueCommand::SetRetention { handle, retention } => {
                let object = self.registry.get_mut(resolve(handle)?)?;
                Error::BadOperation
                    .when(object.name().is_none() || object.value.attributes.is_persistent)?;
                object.value.attributes.retention = retention;
            }
            QueueCommand::SetThresholds { handle, thresholds } => {
                self.registry.get_mut(resolve(handle)?)?.value.set_thresholds(thresholds)?;
            }
            QueueCommand::Send { to, message, reply_capacity } => {
                return self.send(context, call, &to, message, reply_capacity);
            }
            QueueCommand::Get { handle, capacity } => {
                let id = resolve(handle)?;
                let queue = &mut self.registry.get_mut(id)?.value;
                let reply = receive(queue, capacity, &mut self.bytes);
                if reply.is_none() {
                    queue.getters.push_back((call, capacity));
                    self.calls.insert(call, Wait::Message { queue: id });
                }
                return Ok(reply);
            }
            QueueCommand::Interrupt { handle } => {
                let id = resolve(handle)?;
                Error::NotExist.when(self.fail_getters(context, id, Error::Interrupt) == 0)?;
            }
            QueueCommand::Reply { requester, message } => {
                check(&message)?;
                let (waiting, capacity) =
                    *self.requesters.get(&requester).ok_or(Error::NotExist)?;
                Error::NoSpace.when(message.data.len() as u64 > capacity)?;
                self.cancel(&(waiting..=waiting));
                let received = Received { message, sent: context.now, requester: None };
                context.reply(waiting, Ok(Reply::Message(received)));
            }
            QueueCommand::CreateGroup { name, policy } => self.groups.create(name, policy)?,
            QueueCommand::DeleteGroup { name } => self.groups.delete(context, name)?,
            QueueCommand::Insert { group, queue } => {
                self.registry.find(&queue)?;
                self.groups.insert(context, group, queue)?;
            }
            QueueCommand::Remove { group, queue } => self.groups.remove(context, group, &queue)?,
        }
        Ok(Some(Reply::Done))
    }

    fn find_or_create(
        &mut self,
        context: &mut Context<'_>,
        name: Bytes,
        create: Option<QueueAttributes>,
    ) -> Result<Id, Error> {
        let Some(attributes) = create else { return self.registry.find(&name) };
        Error::TooBig.when(attributes.sizes.iter().any(|size| *size > limits::PRIORITY_AREA))?;
        let Ok(id) = self.registry.find(&name) else {
            let queue = Queue::new(attributes);
            return self.registry.create(context.next_id(), name, queue, limits::QUEUES);
        };
        let object = self.registry.get(id)?;
        Error::Busy.when(!object.openers().is_empty())?;
        let found = object.value.attributes;
        Error::Exist.when(found != QueueAttributes { retention: found.retention, ..attributes })?;
        Ok(id)
    }

    pub fn open(
        &mut self,
        handle: Handle,
        id: Id,
        notifies: bool,
        empties: bool,
    ) -> Result<(), Error> {
        Error::Busy.when(!self.registry.get(id)?.openers().is_empty())?;
        self.registry.open(handle, id)?;
        let queue = &mut self.registry.get_mut(id)?.value;
        (queue.closed, queue.notifies) = (None, notifies);
        if empties {
            self.bytes = self.bytes.saturating_sub(queue.clear());
        }
        Ok(())
    }

    /// Sends a queue's reader one notice for each queued message, if it has asked for notices.
    pub fn announce(&self, context: &mut Context<'_>, handle: Handle) {
        let object = self.registry.resolve(handle).and_then(|id| self.registry.get(id));
        let queue = object.map(|object| &object.value).ok().filter(|queue| queue.notifies);
        for _ in queue.into_iter().flat_map(Queue::messages) {
            context.notify(handle.client, Notice::Received { handle: handle.number });
        }
    }

    fn send(
        &mut self,
        context: &mut Context<'_>,
        call: Call,
        to: &Bytes,
        message: Message,
        reply_capacity: Option<u64>,
    ) -> Result<Option<Reply>, Error> {
        check(&message)?;
        let registry = &self.registry;
        let named = |name: &Bytes| registry.get(registry.find(name)?);
        let names = if self.groups.info(to).is_ok() {
            self.groups.select(to, |name| {
                let object = named(name).ok().filter(|object| object.value.accepts(&message))?;
                let reader = object.openers().first().map(|handle| handle.client.session.node);
                let is_local = reader == Some(call.client.session.node);
                Some(Candidate { is_local, room: object.value.room_for(&message)? })
            })?
        } else {
            named(to)?.value.room_for(&message).ok_or(Error::QueueFull)?;
            vec![to.clone()]
        };
        let total = self.bytes + cost(&message) * names.len() as u64;
        Error::NoResources.when(total > limits::MESSAGE_BYTES)?;
        self.bytes = total;
        let requester = reply_capacity.map(|capacity| {
            let requester = context.next_id();
            self.requesters.insert(requester, (call, capacity));
            self.calls.insert(call, Wait::Reply { requester });
            requester
        });
        let received = Received { message, sent: context.now, requester };
        for name in &names {
            self.deliver(context, self.registry.find(name)?, received.clone())?;
        }
        Ok(requester.is_none().then_some(Reply::Done))
    }

    fn deliver(
        &mut self,
        context: &mut Context<'_>,
        id: Id,
        received: Received,
    ) -> Result<(), Error> {
        let object = self.registry.get_mut(id)?;
        let reader = object.openers().first().copied();
        let queue = &mut object.value;
        queue.push(received);
        if let Some(reader) = reader.filter(|_| queue.notifies) {
            context.notify(reader.client, Notice::Received { handle: reader.number });
        }
        while let Some((call, capacity)) = queue.getters.front().copied()
            && let Some(reply) = receive(queue, capacity, &mut self.bytes)
        {
            queue.getters.pop_front();
            self.calls.remove(&call);
            context.reply(call, Ok(reply));
        }
        Ok(())
    }

    /// Ends the waiting requests of a queue. Returns their number.
    fn fail_getters(&mut self, context: &mut Context<'_>, id: Id, error: Error) -> usize {
        let Ok(object) = self.registry.get_mut(id) else { return 0 };
        let getters = std::mem::take(&mut object.value.getters);
        for (call, _) in &getters {
            self.calls.remove(call);
            context.reply(*call, Err(error));
        }
        getters.len()
    }

    /// Withdraws the waiting requests among `calls` without a reply. Returns whether any waited.
    pub fn cancel(&mut self, calls: &RangeInclusive<Call>) -> bool {
        let mut has_waited = false;
        for (call, wait) in self.calls.extract_if(calls.clone(), |_, _| true) {
            has_waited = true;
            match wait {
                Wait::Reply { requester } => drop(self.requesters.remove(&requester)),
                Wait::Message { queue } => {
                    if let Ok(object) = self.registry.get_mut(queue) {
                        object.value.getters.retain(|(other, _)| *other != call);
                    }
                }
            }
        }
        has_waited
    }

    pub fn close(&mut self, context: &mut Context<'_>, handle: Handle) -> Option<()> {
        let id = self.registry.close(handle)?;
        self.fail_getters(context, id, Error::BadHandle);
        self.registry.get_mut(id).ok()?.value.closed = Some(context.now);
        self.retire(context, id);
        Some(())
    }

    /// If the queue is closed, starts its retention timer or removes it.
    fn retire(&mut self, context: &mut Context<'_>, id: Id) {
        let Ok(attributes) = self.registry.get(id).map(|object| object.value.attributes) else {
            return;
        };
        let retention = if attributes.is_persistent { i64::MAX } else { attributes.retention };
        if self.registry.retire(id, context.now, retention) {
            self.remove(context, id);
        }
    }

    fn remove(&mut self, context: &mut Context<'_>, id: Id) {
        let Some(mut object) = self.registry.remove(id) else { return };
        self.bytes = self.bytes.saturating_sub(object.value.clear());
        if let Some(name) = object.name() {
            self.groups.remove_everywhere(context, name);
        }
    }

    pub fn next_expiry(&self) -> Option<Stamp> {
        self.registry.next_expiry()
    }

    pub fn expire(&mut self, context: &mut Context<'_>) {
        self.registry.expired(context.now).into_iter().for_each(|id| self.remove(context, id));
    }

    pub fn handles(&self, clients: &RangeInclusive<ClientId>) -> impl Iterator<Item = Handle> {
        self.registry.handles(clients)
    }

    pub fn query(&self, client: ClientId, query: &QueueQuery) -> Outcome {
        let queue = |id| self.registry.get(id).map(|object| &object.value);
        Ok(match query {
            QueueQuery::Status { name } => {
                Reply::QueueStatus(queue(self.registry.find(name)?)?.status())
            }
            QueueQuery::Thresholds { handle } => Reply::Thresholds(
                queue(self.registry.resolve(client.handle(*handle))?)?.thresholds(),
            ),
            QueueQuery::Group { name } => Reply::Group(self.groups.info(name)?.clone()),
        })
    }
}

/// Takes the next message and subtracts its cost from `total`. A message with more than `capacity`
/// bytes stays queued, and the reply is its size. `None` if the queue is empty.
fn receive(queue: &mut Queue, capacity: u64, total: &mut u64) -> Option<Reply> {
    let len = queue.messages().next()?.data.len() as u64;
    if len > capacity {
        return Some(Reply::TooLarge(len));
    }
    let received = queue.pop()?;
    *total = total.saturating_sub(cost(&received.message));
    Some(Reply::Message(received))
}
