//! Checkpoints: named sets of sections, each with an id, data and an expiration time.
//!
//! Source: `spec/ais.md` §3.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Bound, RangeInclusive};

use super::context::Context;
use super::registry::Registry;
use crate::error::Error;
use crate::ids::{Bytes, ClientId, Handle, Id, Nanos, Stamp};
use crate::limits;
use crate::protocol::checkpoints::{
    Attributes, CheckpointCommand, CheckpointQuery, CheckpointStatus, Condition, REVISION_STEP,
    SectionChange, SectionInfo, Swap, Target, flags, revision,
};
use crate::protocol::{Level, Notice, Outcome, Reply};

/// A reply to `CheckpointQuery::List` ends once it has this many bytes.
const PAGE_BYTES: u64 = 256 << 10;

wire! {
    struct Section {
        data: Bytes,
        expires: Stamp,
        updated: Stamp,
    }
}

impl Section {
    fn describe(&self, id: &Bytes, with_data: bool) -> SectionInfo {
        let Section { expires, updated, .. } = *self;
        let data = with_data.then(|| self.data.clone());
        SectionInfo { id: id.clone(), size: self.data.len() as u64, expires, updated, data }
    }
}

/// The bytes that a section counts towards [`limits::CHECKPOINT_BYTES`].
fn cost(id: &[u8], len: usize) -> u64 {
    (id.len() + len) as u64 + limits::OVERHEAD
}

wire! {
    struct Checkpoint {
        attributes: Attributes,
        /// False until `Activate` if the attributes require that command.
        is_usable: bool,
        /// By section id. A checkpoint with `max_sections` 1 has only the *default section*, whose
        /// id is empty.
        sections: BTreeMap<Bytes, Section>,
    }
}

impl Checkpoint {
    fn status(&self) -> CheckpointStatus {
        CheckpointStatus {
            attributes: self.attributes,
            sections: self.sections.len() as u64,
            bytes: self.sections.values().map(|section| section.data.len() as u64).sum(),
        }
    }

    fn section(&self, id: &Bytes) -> Result<&Section, Error> {
        self.sections.get(id).filter(|_| self.is_usable).ok_or(Error::NotExist)
    }

    fn check_size(&self, len: u64) -> Result<(), Error> {
        Error::InvalidParam.when(len > self.attributes.max_section_size)
    }

    fn check_new(&self, id: &Bytes) -> Result<(), Error> {
        let Attributes { max_sections, max_id_size, .. } = self.attributes;
        Error::NotExist.when(!self.is_usable)?;
        Error::Exist.when(max_sections == 1 || self.sections.contains_key(id))?;
        Error::InvalidParam
            .when(id.len() as u64 > max_id_size.min(limits::SECTION_ID_LEN as u64))?;
        Error::NoSpace.when(self.sections.len() >= max_sections as usize)
    }

    /// An unused id of at most 8 bytes.
    fn generate_id(&self, start: Id) -> Result<Bytes, Error> {
        let len = self.attributes.max_id_size.clamp(1, 8) as usize;
        let numbers = (0..=self.sections.len() as u64).map(|n| start.wrapping_add(n));
        let mut ids = numbers.map(|number| Bytes::from(&number.to_le_bytes()[..len]));
        ids.find(|id| !self.sections.contains_key(id)).ok_or(Error::NoSpace)
    }
}

wire! {
    #[derive(Default)]
    pub(super) struct Checkpoints {
        registry: Registry<Checkpoint>,
        /// The sections that expire: the time, the checkpoint's id and the section's id.
        expiry: BTreeSet<(Stamp, (Id, Bytes))>,
        /// The sum of `cost` over all sections.
        bytes: u64,
    }
}

impl Checkpoints {
    pub fn apply(
        &mut self,
        context: &mut Context<'_>,
        client: ClientId,
        command: CheckpointCommand,
    ) -> Outcome {
        match command {
            CheckpointCommand::Open { handle, name, create } => {
                let id = match (self.find(&name, create), create) {
                    (Err(Error::NotExist), Some(attributes)) => {
                        self.create(context, name, attributes)?
                    }
                    (found, _) => found?,
                };
                return self.open(client.handle(handle), id).map(|()| Reply::Opened(id));
            }
            CheckpointCommand::Unlink { name } => {
                let id = self.registry.find(&name)?;
                self.report_deletion(context, id);
                self.registry.unlink(&name)?;
                self.retire(context, id);
            }
            CheckpointCommand::SetRetention { checkpoint, retention } => {
                let object = self.registry.get_mut(checkpoint)?;
                Error::BadOperation.when(object.name().is_none())?;
                object.value.attributes.retention = retention;
                self.retire(context, checkpoint);
            }
            CheckpointCommand::Activate { checkpoint } => {
                let checkpoint = &mut self.registry.get_mut(checkpoint)?.value;
                Error::BadOperation.when(!checkpoint.attributes.needs_activation())?;
                checkpoint.is_usable = true;
            }
            CheckpointCommand::Synchronize { checkpoint } => {
                let checkpoint = &self.registry.get(checkpoint)?.value;
                Error::BadOperation.when(checkpoint.attributes.flags & flags::ALL_REPLICAS != 0)?;
                Error::NotExist.when(!checkpoint.is_usable)?;
            }
            CheckpointCommand::Section { target, id, change } => {
                return self.change(context, self.locate(&target)?, id, change);
            }
            CheckpointCommand::Put { name, id, data, lifetime } => {
                self.put(context, name, id, data, lifetime)?;
            }
        }
        Ok(Reply::Done)
    }

    /// Sets a key, and creates its store if necessary.
    fn put(
        &mut self,
        context: &mut Context<'_>,
        name: Bytes,
        id: Bytes,
        data: Bytes,
        lifetime: Nanos,
    ) -> Outcome {
        Error::InvalidParam.when(id.is_empty())?;
        let store = match self.registry.find(&name) {
            Ok(store) => store,
            Err(_) => self.create(context, name, Attributes::STORE)?,
        };
        let expires = context.now.after(lifetime);
        if self.registry.get(store)?.value.sections.contains_key(&id) {
            self.change(context, store, id.clone(), SectionChange::Overwrite(data))?;
            return self.change(context, store, id, SectionChange::Expire(expires));
        }
        let created = self.change(context, store, id, SectionChange::Create { data, expires });
        self.free_if_empty(context, store);
        created
    }

    pub fn swap(
        &mut self,
        context: &mut Context<'_>,
        Swap { name, id, conditions, data, lifetime }: Swap,
        is_token_held: impl Fn(Id) -> bool,
    ) -> Outcome {
        let store = self.registry.find(&name);
        let section = store.and_then(|store| self.registry.get(store)?.value.section(&id)).ok();
        let holds = |condition: &Condition| match condition {
            Condition::Absent => section.is_none(),
            Condition::Value(value) => section.is_some_and(|it| it.data == *value),
            Condition::Revision(number) => {
                section.is_some_and(|it| revision(it.updated) == *number)
            }
            Condition::Token(token) => is_token_held(*token),
        };
        Error::InvalidParam.when(conditions.len() > limits::CONDITIONS)?;
        Error::Exist.when(!conditions.iter().all(holds))?;
        match data {
            Some(data) => self.put(context, name, id, data, lifetime).map(|_| Reply::Done),
            None => self.change(context, store?, id, SectionChange::Delete),
        }
    }

    /// Removes a key-value store without keys, unless it is open. The next `Put` creates it again.
    fn free_if_empty(&mut self, context: &mut Context<'_>, id: Id) {
        let is_unused = self.registry.get(id).is_ok_and(|object| {
            let Checkpoint { attributes, sections, .. } = &object.value;
            *attributes == Attributes::STORE && sections.is_empty() && object.openers().is_empty()
        });
        if is_unused && context.level >= Level::SECOND {
            self.remove(context, id);
        }
    }

    /// Removes the stores that were emptied while a daemon of a lower level was a member.
    pub fn free_empty_stores(&mut self, context: &mut Context<'_>) {
        self.registry.ids().into_iter().for_each(|id| self.free_if_empty(context, id));
    }

    pub fn list(&self) -> Vec<(Bytes, CheckpointStatus)> {
        self.registry
            .named()
            .map(|(name, checkpoint)| (name.clone(), checkpoint.status()))
            .collect()
    }

    /// Finds a checkpoint. Its attributes must equal `expected`, except for the retention time.
    pub fn find(&self, name: &Bytes, expected: Option<Attributes>) -> Result<Id, Error> {
        let id = self.registry.find(name)?;
        let found = self.registry.get(id)?.value.attributes;
        let differs = |other| found != Attributes { retention: found.retention, ..other };
        Error::Exist.when(expected.is_some_and(differs)).map(|()| id)
    }

    pub fn open(&mut self, handle: Handle, id: Id) -> Result<(), Error> {
        self.registry.open(handle, id)
    }

    fn create(
        &mut self,
        context: &mut Context<'_>,
        name: Bytes,
        attributes: Attributes,
    ) -> Result<Id, Error> {
        let is_usable = !attributes.needs_activation();
        let checkpoint = Checkpoint { attributes, is_usable, sections: BTreeMap::new() };
        let id = self.registry.create(context.next_id(), name, checkpoint, limits::OBJECTS)?;
        if attributes.max_sections == 1 {
            let section =
                Section { data: Bytes::default(), expires: Stamp::NEVER, updated: context.now };
            self.store(context, id, Bytes::default(), section);
        }
        Ok(id)
    }

    fn locate(&self, target: &Target) -> Result<Id, Error> {
        match target {
            Target::Id(id) => Ok(*id),
            Target::Name(name) => self.registry.find(name),
        }
    }

    fn change(
        &mut self,
        context: &mut Context<'_>,
        checkpoint_id: Id,
        mut id: Bytes,
        change: SectionChange,
    ) -> Outcome {
        let checkpoint = &self.registry.get(checkpoint_id)?.value;
        // The revision must rise even if the writer's clock is behind that of the last writer.
        let last = checkpoint.sections.get(&id).filter(|_| context.level >= Level::SECOND);
        let updated =
            last.map_or(context.now, |it| it.updated.after(REVISION_STEP).max(context.now));
        let reserve = |old: u64, new: u64| {
            Error::NoResources.when(new > old && new - old > self.free_bytes())
        };
        match change {
            SectionChange::Create { data, expires } => {
                if id.is_empty() {
                    id = checkpoint.generate_id(context.next_id())?;
                }
                checkpoint.check_new(&id)?;
                checkpoint.check_size(data.len() as u64)?;
                reserve(0, cost(&id, data.len()))?;
                self.store(context, checkpoint_id, id.clone(), Section { data, expires, updated });
                return Ok(Reply::Data(id));
            }
            SectionChange::Delete => {
                Error::InvalidParam.when(id.is_empty())?;
                checkpoint.section(&id)?;
                self.delete(context, checkpoint_id, &id);
            }
            SectionChange::Expire(expires) => {
                Error::InvalidParam.when(id.is_empty())?;
                checkpoint.section(&id)?;
                let section = self.take(checkpoint_id, &id).ok_or(Error::NotExist)?;
                self.insert(checkpoint_id, id, Section { expires, ..section });
            }
            SectionChange::Write { offset, data } => {
                let old = checkpoint.section(&id)?.data.len();
                let end = offset.saturating_add(data.len() as u64);
                checkpoint.check_size(end)?;
                reserve(old as u64, end)?;
                let mut section = self.take(checkpoint_id, &id).ok_or(Error::NotExist)?;
                section.data.0.resize(old.max(end as usize), 0);
                section.data.0[offset as usize..end as usize].copy_from_slice(&data);
                self.store(context, checkpoint_id, id, Section { updated, ..section });
            }
            SectionChange::Overwrite(data) => {
                let old = checkpoint.section(&id)?.data.len();
                checkpoint.check_size(data.len() as u64)?;
                reserve(old as u64, data.len() as u64)?;
                let section = self.take(checkpoint_id, &id).ok_or(Error::NotExist)?;
                self.store(context, checkpoint_id, id, Section { data, updated, ..section });
            }
        }
        Ok(Reply::Done)
    }

    fn free_bytes(&self) -> u64 {
        limits::CHECKPOINT_BYTES.saturating_sub(self.bytes)
    }

    /// Only this and [`Self::take`] add or remove single sections, so `bytes` and `expiry` stay
    /// correct.
    fn insert(&mut self, checkpoint_id: Id, id: Bytes, section: Section) {
        let Ok(object) = self.registry.get_mut(checkpoint_id) else { return };
        self.bytes += cost(&id, section.data.len());
        if section.expires != Stamp::NEVER {
            self.expiry.insert((section.expires, (checkpoint_id, id.clone())));
        }
        object.value.sections.insert(id, section);
    }

    fn take(&mut self, checkpoint_id: Id, id: &Bytes) -> Option<Section> {
        let section = self.registry.get_mut(checkpoint_id).ok()?.value.sections.remove(id)?;
        self.forget(checkpoint_id, id.clone(), &section);
        Some(section)
    }

    /// Updates `bytes` and `expiry` for a section that was removed.
    fn forget(&mut self, checkpoint_id: Id, id: Bytes, section: &Section) {
        self.bytes = self.bytes.saturating_sub(cost(&id, section.data.len()));
        self.expiry.remove(&(section.expires, (checkpoint_id, id)));
    }

    fn store(&mut self, context: &mut Context<'_>, checkpoint_id: Id, id: Bytes, section: Section) {
        self.report(context, checkpoint_id, &id, Some(&section));
        self.insert(checkpoint_id, id, section);
    }

    fn delete(&mut self, context: &mut Context<'_>, checkpoint_id: Id, id: &Bytes) {
        self.report(context, checkpoint_id, id, None);
        self.take(checkpoint_id, id);
        self.free_if_empty(context, checkpoint_id);
    }

    /// Notifies the clients on this node that watch the checkpoint. `section` is `None` for a
    /// deletion.
    fn report(
        &self,
        context: &mut Context<'_>,
        checkpoint_id: Id,
        id: &Bytes,
        section: Option<&Section>,
    ) {
        if let Some(name) = self.registry.get(checkpoint_id).ok().and_then(|object| object.name())
            && context.observer.watched.contains_key(name)
        {
            if let Some(revision) = section.map(|section| revision(section.updated)) {
                context.broadcast(Notice::Revision {
                    name: name.clone(),
                    id: id.clone(),
                    revision,
                });
            }
            let (name, id, data) = (name.clone(), id.clone(), section.map(|it| it.data.clone()));
            context.broadcast(Notice::Section { name, id, data });
        }
    }

    fn report_deletion(&self, context: &mut Context<'_>, checkpoint_id: Id) {
        let ids = self
            .registry
            .get(checkpoint_id)
            .into_iter()
            .flat_map(|object| object.value.sections.keys());
        ids.for_each(|id| self.report(context, checkpoint_id, id, None));
    }

    pub fn close(&mut self, context: &mut Context<'_>, handle: Handle) -> Option<()> {
        self.registry.close(handle).map(|id| self.retire(context, id))
    }

    /// If the checkpoint has no handles, either removes it or starts its retention timer.
    fn retire(&mut self, context: &mut Context<'_>, id: Id) {
        let retention = self.registry.get(id).map_or(0, |object| object.value.attributes.retention);
        if self.registry.retire(id, context.now, retention) {
            self.remove(context, id);
        }
        self.free_if_empty(context, id);
    }

    fn remove(&mut self, context: &mut Context<'_>, checkpoint_id: Id) {
        self.report_deletion(context, checkpoint_id);
        let Some(object) = self.registry.remove(checkpoint_id) else { return };
        object
            .value
            .sections
            .into_iter()
            .for_each(|(id, section)| self.forget(checkpoint_id, id, &section));
    }

    pub fn next_expiry(&self) -> Option<Stamp> {
        self.expiry.first().map(|(at, _)| *at).into_iter().chain(self.registry.next_expiry()).min()
    }

    pub fn expire(&mut self, context: &mut Context<'_>) {
        while self.expiry.first().is_some_and(|(at, _)| *at <= context.now)
            && let Some((_, (checkpoint_id, id))) = self.expiry.pop_first()
        {
            self.delete(context, checkpoint_id, &id);
        }
        self.registry.expired(context.now).into_iter().for_each(|id| self.remove(context, id));
    }

    pub fn handles(&self, clients: &RangeInclusive<ClientId>) -> impl Iterator<Item = Handle> {
        self.registry.handles(clients)
    }

    pub fn query(&self, query: &CheckpointQuery) -> Outcome {
        let get = |target| Ok::<_, Error>(&self.registry.get(self.locate(target)?)?.value);
        match query {
            CheckpointQuery::Status(target) => Ok(Reply::CheckpointStatus(get(target)?.status())),
            CheckpointQuery::Read { target, id, offset, len } => {
                let data = &get(target)?.section(id)?.data;
                let rest = usize::try_from(*offset).ok().and_then(|offset| data.get(offset..));
                let rest = rest.ok_or(Error::InvalidParam)?;
                let len = (*len).min(rest.len() as u64).min(limits::READ_LEN);
                Ok(Reply::Data(rest[..len as usize].into()))
            }
            CheckpointQuery::Describe { target, id } => {
                Ok(Reply::Sections(vec![get(target)?.section(id)?.describe(id, false)]))
            }
            CheckpointQuery::List { target, prefix, after, with_data } => {
                let checkpoint = get(target)?;
                Error::NotExist.when(!checkpoint.is_usable)?;
                let start = after.as_ref().map_or(Bound::Included(prefix), Bound::Excluded);
                let (mut page, mut bytes) = (Vec::new(), 0);
                for (id, section) in checkpoint.sections.range((start, Bound::Unbounded)) {
                    if !id.starts_with(prefix) || bytes >= PAGE_BYTES {
                        break;
                    }
                    bytes += cost(id, if *with_data { section.data.len() } else { 0 });
                    page.push(section.describe(id, *with_data));
                }
                Ok(Reply::Sections(page))
            }
        }
    }
}
