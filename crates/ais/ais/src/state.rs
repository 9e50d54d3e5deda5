//! The replicated state. Equal operations in equal order give equal states on all nodes.

mod checkpoints;
pub(crate) mod context;
mod events;
mod groups;
mod locks;
pub(crate) mod protection;
mod queue;
mod queues;
mod registry;
pub(crate) mod sessions;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::Arc;

use base::NodeId;

use crate::error::Error;
use crate::ids::{Bytes, Call, ClientId, Handle, Id, Session, Stamp, calls_of};
use crate::protocol::checkpoints::Attributes;
use crate::protocol::events::Event;
use crate::protocol::locks::{LockList, Owner};
use crate::protocol::{Command, Level, Outcome, Query, Reply};
use checkpoints::Checkpoints;
use context::{Claim, Context, Effect, Observer};
use events::Events;
use locks::Locks;
use protection::{Assignments, Protection, ProtectionGroup};
use queues::Queues;
use sessions::{Fencing, Membership, Sessions};

wire! {
    /// What a daemon asks all replicas to do. Clients are identified by their serial numbers.
    pub(crate) enum Operation {
        Command { client: u64, request_id: u64, command: Command } = 0,
        /// The request has timed out. It is withdrawn if it still waits.
        Cancel { client: u64, request_id: u64 } = 1,
        Disconnect { client: u64 } = 2,
        /// Makes the state agree with the open objects and the locks of the daemon's clients, which
        /// are listed by client and handle.
        Restore(BTreeMap<(u64, u64), Claim>) = 3,
        /// The state of fencing according to the daemon's node.
        Report(Fencing) = 4,
        /// Removes what has expired by the time of this operation.
        Expire = 5,
        /// The HA states of all AMF components on the daemon's node.
        Assign(Assignments) = 6,
    }
}

wire! {
    #[derive(Default)]
    struct Services {
        locks: Locks,
        checkpoints: Checkpoints,
        events: Events,
        queues: Queues,
        protection: Protection,
    }
}

wire! {
    #[derive(Default)]
    pub(crate) struct State {
        /// Whether a client has ever sent a command.
        is_used: bool,
        last_id: Id,
        sessions: Sessions,
        services: Services,
    }
}

impl State {
    /// Starts a new quorate membership.
    pub fn enter(
        &mut self,
        observer: &mut Observer,
        level: Level,
        now: Stamp,
        membership: Membership,
    ) {
        let context = &mut Context { now, level, last_id: &mut self.last_id, observer };
        let interrupted = self.sessions.enter(now, membership);
        // Pause granting, so that withdrawing one lost daemon's request does not grant the lock to
        // another lost daemon.
        self.services.locks.set_paused(context, true);
        for session in interrupted {
            self.services.cancel(context, &calls_of(&session.clients()));
            self.services.protection.replace(context, session, Assignments::new());
        }
        self.services.locks.set_paused(context, !self.sessions.may_grant());
        self.services.checkpoints.free_empty_stores(context);
    }

    pub fn apply(
        &mut self,
        observer: &mut Observer,
        level: Level,
        now: Stamp,
        from: Session,
        op: Operation,
    ) {
        let context = &mut Context { now, level, last_id: &mut self.last_id, observer };
        let services = &mut self.services;
        let client = |serial| ClientId { session: from, serial };
        match op {
            Operation::Command { client: serial, request_id, command } => {
                self.is_used = true;
                let call = Call { client: client(serial), request_id };
                let first = context.observer.effects.len();
                match services.apply(context, call, command).transpose() {
                    // The client needs the new handle before any notice about it.
                    Some(outcome @ Ok(Reply::Opened(_))) => {
                        let notices = context.observer.effects.split_off(first);
                        context.reply(call, outcome);
                        context.observer.effects.extend(notices);
                    }
                    Some(outcome) => context.reply(call, outcome),
                    None => context.emit(from, Effect::Waiting(call)),
                }
            }
            Operation::Cancel { client: serial, request_id } => {
                let call = Call { client: client(serial), request_id };
                if services.cancel(context, &(call..=call)) {
                    context.reply(call, Err(Error::Timeout));
                } else {
                    context.emit(from, Effect::NotWaiting(call));
                }
            }
            Operation::Disconnect { client: serial } => {
                services.disconnect(context, &(client(serial)..=client(serial)));
            }
            Operation::Restore(claims) => {
                let may_adopt = self.sessions.restored(from);
                let claims = claims.into_iter();
                let claims =
                    claims.map(|((serial, number), claim)| (client(serial).handle(number), claim));
                let lost = services.restore(context, from, claims.collect(), may_adopt);
                context.emit(from, Effect::Restored { lost });
                services.repeat_notices(context, &from.clients());
            }
            Operation::Report(fencing) => self.sessions.report(now, from, fencing),
            Operation::Assign(assignments) => {
                services.protection.replace(context, from, assignments)
            }
            Operation::Expire => {
                for session in self.sessions.expire(now) {
                    services.disconnect(context, &session.clients());
                }
                services.checkpoints.expire(context);
                services.events.expire(now);
                services.queues.expire(context);
            }
        }
        services.locks.set_paused(context, !self.sessions.may_grant());
    }

    /// When [`Operation::Expire`] has an effect next.
    pub fn next_expiry(&self) -> Option<Stamp> {
        let Services { checkpoints, events, queues, .. } = &self.services;
        let services = [checkpoints.next_expiry(), events.next_expiry(), queues.next_expiry()];
        services.into_iter().chain([self.sessions.next_expiry()]).flatten().min()
    }

    pub fn is_used(&self) -> bool {
        self.is_used
    }

    pub fn may_grant(&self) -> bool {
        self.sessions.may_grant()
    }

    /// The nodes whose fencing delays locks.
    pub fn awaited(&self) -> BTreeSet<NodeId> {
        self.sessions.awaited()
    }

    pub fn query(&self, client: ClientId, query: &Query) -> Outcome {
        match query {
            Query::Checkpoint(query) => self.services.checkpoints.query(query),
            Query::Queue(query) => self.services.queues.query(client, query),
            Query::Locks { prefix } => {
                let locks = self.services.locks.list(prefix, |client| Owner {
                    node: client.session.node,
                    pid: client.pid(),
                    is_lost: !self.sessions.is_present(client.session),
                });
                Ok(Reply::Locks(LockList { locks, awaited: self.awaited() }))
            }
            Query::Stores => Ok(Reply::Stores(self.services.checkpoints.list())),
        }
    }

    pub fn find_checkpoint(&self, name: &Bytes, expected: Option<Attributes>) -> Result<Id, Error> {
        self.services.checkpoints.find(name, expected)
    }

    pub fn protection_group(&self, csi: &Bytes) -> Option<&ProtectionGroup> {
        self.services.protection.group(csi)
    }

    pub fn retained_events(&self, channel: Handle) -> Vec<Arc<Event>> {
        self.services.events.retained(channel)
    }
}

impl Services {
    /// Returns `None` if the request waits.
    fn apply(
        &mut self,
        context: &mut Context<'_>,
        call: Call,
        command: Command,
    ) -> Result<Option<Reply>, Error> {
        match command {
            Command::Close { handle } => {
                self.close(context, call.client.handle(handle));
                Ok(Some(Reply::Done))
            }
            Command::Lock(command) => self.locks.apply(context, call, command),
            Command::Checkpoint(command) => {
                self.checkpoints.apply(context, call.client, command).map(Some)
            }
            Command::Event(command) => self.events.apply(context, call.client, command).map(Some),
            Command::Queue(command) => self.queues.apply(context, call, command),
            Command::Swap(swap) => self
                .checkpoints
                .swap(context, swap, |token| self.locks.is_token_held(token))
                .map(Some),
        }
    }

    fn cancel(&mut self, context: &mut Context<'_>, calls: &RangeInclusive<Call>) -> bool {
        self.locks.cancel(context, calls) | self.queues.cancel(calls)
    }

    fn close(&mut self, context: &mut Context<'_>, handle: Handle) {
        self.locks.close(context, handle);
        self.checkpoints.close(context, handle);
        self.events.close(context.now, handle);
        self.queues.close(context, handle);
    }

    fn handles(&self, clients: &RangeInclusive<ClientId>) -> BTreeSet<Handle> {
        (self.locks.handles(clients))
            .chain(self.checkpoints.handles(clients))
            .chain(self.events.handles(clients))
            .chain(self.queues.handles(clients))
            .collect()
    }

    fn disconnect(&mut self, context: &mut Context<'_>, clients: &RangeInclusive<ClientId>) {
        self.cancel(context, &calls_of(clients));
        self.handles(clients).into_iter().for_each(|handle| self.close(context, handle));
    }

    /// Repeats the notices of waiting lock requests and queued messages, because a node that was
    /// cut off has missed them.
    fn repeat_notices(&self, context: &mut Context<'_>, clients: &RangeInclusive<ClientId>) {
        self.locks.locks_of(clients).for_each(|lock| self.locks.report_next_waiter(context, lock));
        self.queues.handles(clients).for_each(|queue| self.queues.announce(context, queue));
    }

    /// Makes the state agree with a daemon's claims: the open objects and the locks of its clients.
    /// Claimed locks that the state lacks are added only if `may_adopt`. Returns the client and the
    /// number of each lock that is lost.
    fn restore(
        &mut self,
        context: &mut Context<'_>,
        session: Session,
        claims: BTreeMap<Handle, Claim>,
        may_adopt: bool,
    ) -> Vec<(ClientId, u64)> {
        let clients = session.clients();
        self.cancel(context, &calls_of(&clients));
        let open = self.handles(&clients);
        for handle in open.iter().filter(|handle| !claims.contains_key(handle)) {
            self.close(context, *handle);
        }
        let locks: Vec<Handle> = self.locks.locks_of(&clients).collect();
        for lock in locks.into_iter().filter(|lock| !claims.contains_key(lock)) {
            self.locks.drop_lock(context, lock);
        }
        let mut locks = Vec::new();
        for (handle, claim) in claims.into_iter().filter(|(handle, _)| !open.contains(handle)) {
            // If the object is gone, requests with this handle fail from now on.
            let _ = match claim {
                Claim::Lock { terms, token } => {
                    locks.push((handle, terms, token));
                    Ok(())
                }
                Claim::Resource { name } => self.locks.open(context, handle, name, true).map(drop),
                Claim::Checkpoint(id) => self.checkpoints.open(handle, id),
                Claim::Channel { id, name } => self.events.reopen(context, handle, id, name),
                Claim::Queue { id, notifies } => self.queues.open(handle, id, notifies, false),
            };
        }
        let mut lost = Vec::new();
        for (lock, terms, token) in locks {
            *context.last_id = token.max(*context.last_id);
            let is_held = self.locks.is_held(lock, token)
                || may_adopt && self.locks.adopt(lock, terms, token).is_some();
            if !is_held {
                lost.push((lock.client, lock.number));
            }
        }
        lost
    }
}
