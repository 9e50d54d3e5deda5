//! A replicated key-value store. It is an AIS checkpoint whose section ids are the keys, so C
//! programs can open it by its name with `libSaCkpt`.

use std::collections::VecDeque;
use std::os::fd::BorrowedFd;
use std::time::Duration;

use ais::protocol::checkpoints::{
    CheckpointCommand, CheckpointQuery, CheckpointStatus, Condition, SectionChange, SectionInfo,
    Swap, Target, revision,
};
use ais::protocol::{Command, Notice, Outcome, Query, Reply, Request, Topic};
use ais::{Bytes, Error, Stamp, limits};

use crate::connection::{Connection, nanos};

/// Maps a missing store or key to `None`.
fn optional<T>(result: Result<T, Error>) -> Result<Option<T>, Error> {
    match result {
        Err(Error::NotExist) => Ok(None),
        other => other.map(Some),
    }
}

/// Checks the length of a key with the values that accompany it.
fn check_len(key: &[u8], values: usize) -> Result<(), Error> {
    Error::TooBig.when(key.len() + values > limits::REQUEST_LEN)
}

/// A key with its value.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "some names need no comment")]
pub struct Entry {
    pub key: Vec<u8>,
    pub value: Vec<u8>,
    /// A number that rises with each change of the value, for [`Condition::Revision`].
    pub revision: u64,
    /// When the key is deleted.
    pub expires: Option<Stamp>,
}

impl From<SectionInfo> for Entry {
    fn from(SectionInfo { id, data, updated, expires, .. }: SectionInfo) -> Entry {
        let (key, value) = (id.0, data.unwrap_or_default().0);
        let expires = Some(expires).filter(|at| *at != Stamp::NEVER);
        Entry { key, value, revision: revision(updated), expires }
    }
}

impl Connection {
    /// The names and sizes of all stores and checkpoints.
    pub fn stores(&self) -> Result<Vec<(Bytes, CheckpointStatus)>, Error> {
        match self.call(&Request::Query(Query::Stores))? {
            Reply::Stores(stores) => Ok(stores),
            _ => Err(Error::Library),
        }
    }

    /// Lists a checkpoint's sections whose ids start with `prefix`. They are fetched page by page.
    pub fn sections(
        &self,
        target: &Target,
        prefix: &[u8],
        with_data: bool,
    ) -> Result<Vec<SectionInfo>, Error> {
        let mut all: Vec<SectionInfo> = Vec::new();
        loop {
            let (target, after) = (target.clone(), all.last().map(|last| last.id.clone()));
            match self.query(CheckpointQuery::List {
                target,
                prefix: prefix.into(),
                after,
                with_data,
            })? {
                Reply::Sections(page) if !page.is_empty() => all.extend(page),
                _ => return Ok(all),
            }
        }
    }

    /// Reads up to `len` bytes of a section. More than 1 MiB is read in pieces, and other clients
    /// can change the section between them.
    pub fn read_section(
        &self,
        target: &Target,
        id: &Bytes,
        offset: u64,
        len: u64,
    ) -> Result<Vec<u8>, Error> {
        let mut all = Vec::new();
        loop {
            let (target, id, done) = (target.clone(), id.clone(), all.len() as u64);
            let (offset, len) = (offset.saturating_add(done), len.saturating_sub(done));
            let Reply::Data(piece) =
                self.query(CheckpointQuery::Read { target, id, offset, len })?
            else {
                return Err(Error::Library);
            };
            all.extend_from_slice(&piece);
            if (piece.len() as u64) < limits::READ_LEN {
                return Ok(all);
            }
        }
    }

    /// Reads from a checkpoint.
    pub fn query(&self, query: CheckpointQuery) -> Outcome {
        self.call(&Request::Query(Query::Checkpoint(query)))
    }
}

/// A named key-value store. It exists while it has keys.
///
/// A read reflects every change that any node acknowledged before the read began. Without quorum it
/// returns this node's last state, which [`Connection::is_fresh`] detects.
pub struct Store {
    connection: Connection,
    name: Bytes,
}

impl Store {
    /// Connects to the daemon of this node.
    ///
    /// # Errors
    /// As [`Connection::open`].
    pub fn open(name: impl AsRef<[u8]>) -> Result<Store, Error> {
        Error::NameTooLong.when(name.as_ref().len() > limits::NAME_LEN)?;
        Ok(Store { connection: Connection::open()?, name: name.as_ref().into() })
    }

    /// The underlying connection.
    pub fn connection(&self) -> &Connection {
        &self.connection
    }

    fn target(&self) -> Target {
        Target::Name(self.name.clone())
    }

    /// Sets a key. It returns once every responding daemon of this partition has the value.
    ///
    /// # Errors
    /// [`Error::InvalidParam`] for an empty or overlong key, [`Error::TooBig`] for more than about
    /// 1 MiB, and [`Error::NoResources`] if the stores are full.
    pub fn put(&self, key: impl AsRef<[u8]>, value: impl AsRef<[u8]>) -> Result<(), Error> {
        self.put_for(key, value, None)
    }

    /// Like [`put`](Self::put), but the key is deleted after its lifetime.
    pub fn put_for(
        &self,
        key: impl AsRef<[u8]>,
        value: impl AsRef<[u8]>,
        lifetime: Option<Duration>,
    ) -> Result<(), Error> {
        check_len(key.as_ref(), value.as_ref().len())?;
        let (name, id, data) = (self.name.clone(), key.as_ref().into(), value.as_ref().into());
        let put = CheckpointCommand::Put { name, id, data, lifetime: nanos(lifetime) };
        self.connection.change(Command::Checkpoint(put)).map(drop)
    }

    /// Sets a key if all conditions hold, or deletes it if `value` is `None`. Returns whether they
    /// held.
    ///
    /// # Errors
    /// As [`put`](Self::put). [`Error::NotExist`] if the key to delete does not exist, and
    /// [`Error::Version`] while a node runs the daemon of release 0.2.0.
    pub fn swap(
        &self,
        key: impl AsRef<[u8]>,
        conditions: &[Condition],
        value: Option<&[u8]>,
        lifetime: Option<Duration>,
    ) -> Result<bool, Error> {
        check_len(key.as_ref(), value.map_or(0, <[u8]>::len))?;
        let (name, id, data) = (self.name.clone(), key.as_ref().into(), value.map(Bytes::from));
        let swap =
            Swap { name, id, conditions: conditions.to_vec(), data, lifetime: nanos(lifetime) };
        match self.connection.change(Command::Swap(swap)) {
            Err(Error::Exist) => Ok(false),
            other => other.map(|_| true),
        }
    }

    /// Sets a key to a value of any size. A large one is sent in pieces, which readers can see.
    pub fn put_in_pieces(
        &self,
        key: &[u8],
        value: &[u8],
        lifetime: Option<Duration>,
    ) -> Result<(), Error> {
        const PIECE: usize = 512 << 10;
        self.put_for(key, &value[..value.len().min(PIECE)], lifetime)?;
        for (at, data) in value.chunks(PIECE).enumerate().skip(1) {
            let change = SectionChange::Write { offset: (at * PIECE) as u64, data: data.into() };
            let write =
                CheckpointCommand::Section { target: self.target(), id: key.into(), change };
            self.connection.change(Command::Checkpoint(write))?;
        }
        Ok(())
    }

    /// The value of a key together with its revision.
    pub fn entry(&self, key: impl AsRef<[u8]>) -> Result<Option<Entry>, Error> {
        // Of all keys that start with this one, the key itself comes first.
        let (target, prefix) = (self.target(), key.as_ref().into());
        let query = CheckpointQuery::List { target, prefix, after: None, with_data: true };
        let Some(Reply::Sections(page)) = optional(self.connection.query(query))? else {
            return Ok(None);
        };
        Ok(page.into_iter().next().filter(|first| *first.id == *key.as_ref()).map(Entry::from))
    }

    /// The value of a key.
    pub fn get(&self, key: impl AsRef<[u8]>) -> Result<Option<Vec<u8>>, Error> {
        optional(self.connection.read_section(&self.target(), &key.as_ref().into(), 0, u64::MAX))
    }

    /// Deletes a key. Returns whether it existed.
    pub fn delete(&self, key: impl AsRef<[u8]>) -> Result<bool, Error> {
        let (target, id) = (self.target(), key.as_ref().into());
        let delete = CheckpointCommand::Section { target, id, change: SectionChange::Delete };
        Ok(optional(self.connection.change(Command::Checkpoint(delete)))?.is_some())
    }

    /// The keys with a prefix and their values, sorted by key. A long list is read in several
    /// steps, so it can mix older and newer values.
    pub fn list(&self, prefix: impl AsRef<[u8]>) -> Result<Vec<(Vec<u8>, Vec<u8>)>, Error> {
        Ok(self.entries(prefix)?.into_iter().map(|entry| (entry.key, entry.value)).collect())
    }

    /// Like [`list`](Self::list), with revisions and expiration times.
    pub fn entries(&self, prefix: impl AsRef<[u8]>) -> Result<Vec<Entry>, Error> {
        let sections = optional(self.connection.sections(&self.target(), prefix.as_ref(), true))?;
        Ok(sections.into_iter().flatten().map(Entry::from).collect())
    }

    /// Follows the keys with a prefix, starting with a [`Change::Put`] for each that exists.
    pub fn watch(&self, prefix: impl AsRef<[u8]>) -> Result<Watch, Error> {
        self.start_watch(prefix.as_ref().into(), None)
    }

    /// Like [`watch`](Self::watch), and [`Watch::revision`] is known for every `Put`.
    ///
    /// # Errors
    /// [`Error::Version`] if this node runs the daemon of release 0.2.0.
    pub fn watch_revisions(&self, prefix: impl AsRef<[u8]>) -> Result<Watch, Error> {
        let (name, prefix) = (self.name.clone(), Bytes::from(prefix.as_ref()));
        self.start_watch(prefix.clone(), Some(Topic::Revisions { name, prefix }))
    }

    fn start_watch(&self, prefix: Bytes, revisions: Option<Topic>) -> Result<Watch, Error> {
        let store = Store::open(&*self.name)?;
        let sections = Topic::Sections { name: self.name.clone(), prefix: prefix.clone() };
        for topic in revisions.into_iter().chain([sections]) {
            store.connection.call(&Request::Watch(topic))?;
        }
        let mut watch = Watch { store, prefix, backlog: VecDeque::new(), revision: None };
        watch.read_all().map(|()| watch)
    }
}

/// A change of a watched key.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "some names need no comment")]
pub enum Change {
    Put {
        key: Vec<u8>,
        value: Vec<u8>,
    },
    Delete {
        key: Vec<u8>,
    },
    /// Changes were missed. Discard all keys: a `Put` follows for each that exists.
    Reset,
}

/// The changes of some keys, in the order in which all nodes apply them.
pub struct Watch {
    store: Store,
    prefix: Bytes,
    backlog: VecDeque<Entry>,
    revision: Option<u64>,
}

impl Watch {
    fn read_all(&mut self) -> Result<(), Error> {
        self.backlog.extend(self.store.entries(&*self.prefix)?);
        Ok(())
    }

    /// Waits for the next change. Returns `None` after the timeout.
    pub fn receive(&mut self, timeout: Option<Duration>) -> Result<Option<Change>, Error> {
        if let Some(Entry { key, value, revision, .. }) = self.backlog.pop_front() {
            self.revision = Some(revision);
            return Ok(Some(Change::Put { key, value }));
        }
        self.revision = None;
        let mut notice = self.store.connection.notice(timeout)?;
        // The daemon queues a revision together with its change.
        while let Some(Notice::Revision { revision, .. }) = notice {
            self.revision = Some(revision);
            notice = self.store.connection.notice(timeout)?;
        }
        Ok(match notice {
            None => None,
            Some(Notice::Section { id, data: None, .. }) => Some(Change::Delete { key: id.0 }),
            Some(Notice::Section { id, data: Some(data), .. }) => {
                Some(Change::Put { key: id.0, value: data.0 })
            }
            Some(_) => self.read_all().map(|()| Some(Change::Reset))?,
        })
    }

    /// The revision of the [`Change::Put`] that [`receive`](Self::receive) has just returned.
    pub fn revision(&self) -> Option<u64> {
        self.revision
    }

    /// A descriptor that becomes readable when another change arrives. Poll it only after
    /// [`receive`](Self::receive) has returned `None`: it does not signal buffered changes.
    pub fn fd(&self) -> BorrowedFd<'_> {
        self.store.connection.fd()
    }
}
