//! Shared and exclusive locks on named resources, granted in the order of their requests.
//!
//! Source: `spec/ais.md` §5.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::RangeInclusive;

use super::context::Context;
use super::registry::Registry;
use crate::error::Error;
use crate::ids::{Bytes, Call, ClientId, Handle, Id, handles_of};
use crate::limits;
use crate::protocol::locks::{
    LockCommand, LockInfo, LockState, LockStatus, Mode, Owner, Queueing, Terms,
};
use crate::protocol::{Notice, Reply};

wire! {
    struct Holder {
        terms: Terms,
        token: Id,
    }
}

wire! {
    struct Waiter {
        lock: Handle,
        terms: Terms,
        call: Call,
        signal: u64,
        is_blocking: bool,
    }
}

wire! {
    #[derive(Default)]
    struct Resource {
        holders: BTreeMap<Handle, Holder>,
        /// The modes of the locks that remain after their holders closed the resource or ended.
        orphans: Vec<Mode>,
        queue: VecDeque<Waiter>,
    }
}

impl Resource {
    /// Whether a held or orphaned lock conflicts with `mode`. All holders have the same mode, so
    /// checking the first suffices.
    fn is_held_against(&self, mode: Mode) -> bool {
        let held = self.holders.values().next().map(|holder| holder.terms.mode);
        held.is_some_and(|held| held.conflicts_with(mode)) || self.is_orphaned_against(mode)
    }

    fn is_orphaned_against(&self, mode: Mode) -> bool {
        self.orphans.first().is_some_and(|held| held.conflicts_with(mode))
    }

    /// The clients that a request waits for if `ahead` requests precede it.
    fn blockers(&self, mode: Mode, ahead: usize) -> impl Iterator<Item = ClientId> {
        let holders = self.holders.iter().map(|(lock, holder)| (lock, holder.terms));
        let waiters = self.queue.iter().take(ahead).filter(|waiter| waiter.is_blocking);
        holders
            .chain(waiters.map(|waiter| (&waiter.lock, waiter.terms)))
            .filter(move |(_, terms)| terms.mode.conflicts_with(mode))
            .map(|(lock, _)| lock.client)
    }
}

/// Notifies a holder of a request that waits for its lock.
fn report_waiter(context: &mut Context<'_>, lock: Handle, terms: Terms, waiter: &Waiter) {
    let (held, requested) = (terms.mode, waiter.terms.mode);
    if terms.reports_waiters && held.conflicts_with(requested) {
        let notice = Notice::Waiter { lock: lock.number, signal: waiter.signal, held, requested };
        context.notify(lock.client, notice);
    }
}

wire! {
    #[derive(Default)]
    pub(super) struct Locks {
        resources: Registry<Resource>,
        /// The resource of each granted or waiting lock.
        locks: BTreeMap<Handle, Id>,
        /// The lock of each waiting request.
        calls: BTreeMap<Call, Handle>,
        /// The number of orphaned locks of all resources.
        orphans: u64,
        /// All requests wait, because the state may lack locks that another node holds.
        is_paused: bool,
    }
}

impl Locks {
    /// Returns `None` if the request waits.
    pub fn apply(
        &mut self,
        context: &mut Context<'_>,
        call: Call,
        command: LockCommand,
    ) -> Result<Option<Reply>, Error> {
        let handle = |number| call.client.handle(number);
        match command {
            LockCommand::Open { handle: number, name, create } => {
                return self
                    .open(context, handle(number), name, create)
                    .map(Reply::Opened)
                    .map(Some);
            }
            LockCommand::Acquire { lock, terms, queueing, signal } => {
                let is_blocking = queueing == Queueing::Blocking;
                let waiter = Waiter { lock: handle(lock), terms, call, signal, is_blocking };
                return Ok(self.acquire(context, waiter, queueing)?.map(Reply::Lock));
            }
            LockCommand::Release { lock } => {
                let id = self.remove(context, handle(lock)).ok_or(Error::NotExist)?;
                self.grant(context, id);
            }
            LockCommand::Purge { resource } => {
                let id = self.resources.resolve(handle(resource))?;
                let orphans = std::mem::take(&mut self.resources.get_mut(id)?.value.orphans);
                self.orphans = self.orphans.saturating_sub(orphans.len() as u64);
                self.grant(context, id);
            }
        }
        Ok(Some(Reply::Done))
    }

    pub fn open(
        &mut self,
        context: &mut Context<'_>,
        handle: Handle,
        name: Bytes,
        create: bool,
    ) -> Result<Id, Error> {
        Error::BadHandle.when(self.resources.resolve(handle).is_ok())?;
        let id = match self.resources.find(&name) {
            Err(_) if create => self.resources.create(
                context.next_id(),
                name,
                Resource::default(),
                limits::LOCKS,
            )?,
            found => found?,
        };
        self.resources.open(handle, id).map(|()| id)
    }

    fn acquire(
        &mut self,
        context: &mut Context<'_>,
        waiter: Waiter,
        queueing: Queueing,
    ) -> Result<Option<LockStatus>, Error> {
        let Waiter { lock, terms, .. } = waiter;
        let id = self.resources.resolve(lock.client.handle(terms.resource))?;
        Error::BadHandle.when(self.locks.contains_key(&lock))?;
        Error::NoResources.when(self.locks.len() + self.orphans as usize >= limits::LOCKS)?;
        let resource = &self.resources.get(id)?.value;
        let is_duplicate = resource.holders.first_key_value().is_some_and(|(held, holder)| {
            (held.client, holder.terms.resource) == (lock.client, terms.resource)
                && (holder.terms.mode, terms.mode) == (Mode::Exclusive, Mode::Exclusive)
        });
        let is_free =
            !self.is_paused && resource.queue.is_empty() && !resource.is_held_against(terms.mode);
        if is_duplicate {
            return Ok(Some(LockStatus::DuplicateExclusive));
        } else if terms.becomes_orphan && resource.is_orphaned_against(terms.mode) {
            return Ok(Some(LockStatus::Orphaned));
        } else if !is_free && queueing == Queueing::Never {
            return Ok(Some(LockStatus::NotQueued));
        } else if !is_free && waiter.is_blocking && self.would_deadlock(resource, &waiter) {
            return Ok(Some(LockStatus::Deadlock));
        }
        self.locks.insert(lock, id);
        let resource = &mut self.resources.get_mut(id)?.value;
        if is_free {
            let token = context.next_id();
            resource.holders.insert(lock, Holder { terms, token });
            return Ok(Some(LockStatus::Granted { token }));
        }
        for (held, holder) in &resource.holders {
            report_waiter(context, *held, holder.terms, &waiter);
        }
        self.calls.insert(waiter.call, lock);
        resource.queue.push_back(waiter);
        Ok(None)
    }

    /// Whether the request would wait for another client that waits for the requester.
    fn would_deadlock(&self, resource: &Resource, request: &Waiter) -> bool {
        let requester = request.lock.client;
        if self.locks_of(&(requester..=requester)).next().is_none() {
            return false;
        }
        let blockers = resource.blockers(request.terms.mode, usize::MAX);
        let mut seen: BTreeSet<ClientId> = blockers.filter(|client| *client != requester).collect();
        let mut open: Vec<ClientId> = seen.iter().copied().collect();
        while let Some(client) = open.pop() {
            for (_, lock) in self.calls_of(&(client..=client)) {
                let Some(resource) = self.resource_of(lock) else { continue };
                let mut queue = resource.queue.iter().enumerate();
                let found = queue.find(|(_, waiter)| waiter.lock == lock && waiter.is_blocking);
                let Some((ahead, waiter)) = found else { continue };
                let blockers = resource.blockers(waiter.terms.mode, ahead);
                open.extend(blockers.filter(|blocker| seen.insert(*blocker)));
                if seen.contains(&requester) {
                    return true;
                }
            }
        }
        false
    }

    fn resource_of(&self, lock: Handle) -> Option<&Resource> {
        Some(&self.resources.get(*self.locks.get(&lock)?).ok()?.value)
    }

    /// Grants the requests at the head of a resource's queue.
    fn grant(&mut self, context: &mut Context<'_>, id: Id) {
        let Ok(resource) = self.resources.get_mut(id).map(|object| &mut object.value) else {
            return;
        };
        let mut granted = Vec::new();
        while !self.is_paused
            && resource.queue.front().is_some_and(|next| !resource.is_held_against(next.terms.mode))
            && let Some(Waiter { lock, terms, call, .. }) = resource.queue.pop_front()
        {
            let token = context.next_id();
            resource.holders.insert(lock, Holder { terms, token });
            self.calls.remove(&call);
            context.reply(call, Ok(Reply::Lock(LockStatus::Granted { token })));
            granted.push((lock, terms));
        }
        // Notify the new holders of the next waiter: some unlock only when they get that notice.
        if let Some(next) = resource.queue.front() {
            granted.into_iter().for_each(|(lock, terms)| report_waiter(context, lock, terms, next));
        }
    }

    /// Removes a granted or waiting lock. Returns its resource.
    fn remove(&mut self, context: &mut Context<'_>, lock: Handle) -> Option<Id> {
        let id = self.locks.remove(&lock)?;
        let resource = &mut self.resources.get_mut(id).ok()?.value;
        if resource.holders.remove(&lock).is_none() {
            let at = resource.queue.iter().position(|waiter| waiter.lock == lock)?;
            let call = resource.queue.remove(at)?.call;
            if self.calls.remove(&call).is_some() {
                context.reply(call, Ok(Reply::Lock(LockStatus::Withdrawn)));
            }
        }
        Some(id)
    }

    /// Withdraws the waiting requests among `calls` without a reply. Returns whether any waited.
    pub fn cancel(&mut self, context: &mut Context<'_>, calls: &RangeInclusive<Call>) -> bool {
        let locks: Vec<_> = self.calls.extract_if(calls.clone(), |_, _| true).collect();
        // Grant only afterwards, so that none of these requests is granted.
        let ids: Vec<Id> =
            locks.iter().filter_map(|(_, lock)| self.remove(context, *lock)).collect();
        ids.into_iter().for_each(|id| self.grant(context, id));
        !locks.is_empty()
    }

    /// Closes a resource, and releases or orphans the locks that were taken through it.
    pub fn close(&mut self, context: &mut Context<'_>, handle: Handle) -> Option<()> {
        let id = self.resources.close(handle)?;
        let resource = &mut self.resources.get_mut(id).ok()?.value;
        let mut locks = Vec::new();
        for (lock, holder) in resource.holders.range(handles_of(&(handle.client..=handle.client))) {
            if holder.terms.resource == handle.number {
                locks.push(*lock);
                if holder.terms.becomes_orphan {
                    resource.orphans.push(holder.terms.mode);
                    self.orphans += 1;
                }
            }
        }
        let waiters = resource.queue.iter();
        let own =
            waiters.filter(|waiter| waiter.lock.client.handle(waiter.terms.resource) == handle);
        locks.extend(own.map(|waiter| waiter.lock));
        for lock in locks {
            self.remove(context, lock);
        }
        self.grant(context, id);
        let object = self.resources.get(id).ok()?;
        if object.openers().is_empty() && object.value.orphans.is_empty() {
            self.resources.remove(id);
        }
        Some(())
    }

    pub fn set_paused(&mut self, context: &mut Context<'_>, is_paused: bool) {
        if std::mem::replace(&mut self.is_paused, is_paused) && !is_paused {
            self.resources.ids().into_iter().for_each(|id| self.grant(context, id));
        }
    }

    /// Releases a lock that its client no longer holds, according to its daemon's report after a
    /// partition.
    pub fn drop_lock(&mut self, context: &mut Context<'_>, lock: Handle) {
        if let Some(id) = self.remove(context, lock) {
            self.grant(context, id);
        }
    }

    /// Notifies the holder of a lock of the first request that waits for it.
    pub fn report_next_waiter(&self, context: &mut Context<'_>, lock: Handle) {
        if let Some(resource) = self.resource_of(lock)
            && let (Some(holder), Some(next)) =
                (resource.holders.get(&lock), resource.queue.front())
        {
            report_waiter(context, lock, holder.terms, next);
        }
    }

    pub fn is_held(&self, lock: Handle, token: Id) -> bool {
        let holder = self.resource_of(lock).and_then(|resource| resource.holders.get(&lock));
        holder.is_some_and(|holder| holder.token == token)
    }

    /// Whether the lock that was granted with this token is still held.
    pub fn is_token_held(&self, token: Id) -> bool {
        let mut holders =
            self.resources.named().flat_map(|(_, resource)| resource.holders.values());
        holders.any(|holder| holder.token == token)
    }

    pub fn list(&self, prefix: &[u8], owner: impl Fn(ClientId) -> Owner) -> Vec<LockInfo> {
        let mut list = Vec::new();
        for (name, resource) in self.resources.named().filter(|(name, _)| name.starts_with(prefix))
        {
            let held = resource.holders.iter().map(|(lock, Holder { terms, token })| {
                (terms.mode, LockState::Held { token: *token }, Some(lock.client))
            });
            let orphaned = resource.orphans.iter().map(|mode| (*mode, LockState::Orphaned, None));
            let waiting = resource.queue.iter();
            let waiting =
                waiting.map(|it| (it.terms.mode, LockState::Waiting, Some(it.lock.client)));
            list.extend(held.chain(orphaned).chain(waiting).map(|(mode, state, client)| {
                LockInfo { name: name.clone(), mode, state, owner: client.map(&owner) }
            }));
        }
        list
    }

    /// Adds a lock that another partition granted, unless a conflicting lock is newer. Older
    /// conflicting locks are removed, because that partition must have released them.
    pub fn adopt(&mut self, lock: Handle, terms: Terms, token: Id) -> Option<()> {
        let id = self.resources.resolve(lock.client.handle(terms.resource)).ok()?;
        let resource = &mut self.resources.get_mut(id).ok()?.value;
        let conflicts = |holder: &Holder| holder.terms.mode.conflicts_with(terms.mode);
        if self.locks.contains_key(&lock)
            || resource.holders.values().any(|holder| conflicts(holder) && holder.token > token)
        {
            return None;
        }
        for (released, _) in resource.holders.extract_if(.., |_, holder| conflicts(holder)) {
            self.locks.remove(&released);
        }
        resource.holders.insert(lock, Holder { terms, token });
        self.locks.insert(lock, id);
        Some(())
    }

    pub fn handles(&self, clients: &RangeInclusive<ClientId>) -> impl Iterator<Item = Handle> {
        self.resources.handles(clients)
    }

    pub fn locks_of(&self, clients: &RangeInclusive<ClientId>) -> impl Iterator<Item = Handle> {
        self.locks.range(handles_of(clients)).map(|(lock, _)| *lock)
    }

    fn calls_of(
        &self,
        clients: &RangeInclusive<ClientId>,
    ) -> impl Iterator<Item = (Call, Handle)> + use<'_> {
        self.calls.range(crate::ids::calls_of(clients)).map(|(call, lock)| (*call, *lock))
    }
}
