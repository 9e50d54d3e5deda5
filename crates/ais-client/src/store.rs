//! A replicated key-value store. It is an AIS checkpoint whose section ids are the keys, so C
//! programs can open it by its name with `libSaCkpt`.

use std::collections::VecDeque;
use std::os::fd::BorrowedFd;
use std::time::Duration;

use ais::protocol::checkpoints::{
    CheckpointCommand, CheckpointQuery, SectionChange, SectionInfo, Target,
};
use ais::protocol::{Command, Notice, Outcome, Query, Reply, Request, Topic};
use ais::{Bytes, Error, limits};

use crate::connection::{Connection, nanos};

/// Maps a missing store or key to `None`.
fn optional<T>(result: Result<T, Error>) -> Result<Option<T>, Error> {
    match result {
        Err(Error::NotExist) => Ok(None),
        other => other.map(Some),
    }
}

impl Connection {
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

/// A named key-value store. The first [`put`](Self::put) creates it.
///
/// A read reflects every change that any node acknowledged before the read began. Without quorum it
/// returns this node's last state.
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
        let (name, id, data) = (self.name.clone(), key.as_ref().into(), value.as_ref().into());
        let put = CheckpointCommand::Put { name, id, data, lifetime: nanos(lifetime) };
        self.connection.change(Command::Checkpoint(put)).map(drop)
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
        let sections = optional(self.connection.sections(&self.target(), prefix.as_ref(), true))?;
        let entry = |section: SectionInfo| (section.id.0, section.data.unwrap_or_default().0);
        Ok(sections.into_iter().flatten().map(entry).collect())
    }

    /// Follows the keys with a prefix, starting with a [`Change::Put`] for each that exists.
    pub fn watch(&self, prefix: impl AsRef<[u8]>) -> Result<Watch, Error> {
        let (store, prefix) = (Store::open(&*self.name)?, Bytes::from(prefix.as_ref()));
        let topic = Topic::Sections { name: self.name.clone(), prefix: prefix.clone() };
        store.connection.call(&Request::Watch(topic))?;
        let mut watch = Watch { store, prefix, backlog: VecDeque::new() };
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
    backlog: VecDeque<Change>,
}

impl Watch {
    fn read_all(&mut self) -> Result<(), Error> {
        let entries = self.store.list(&*self.prefix)?;
        self.backlog.extend(entries.into_iter().map(|(key, value)| Change::Put { key, value }));
        Ok(())
    }

    /// Waits for the next change. Returns `None` after the timeout.
    pub fn receive(&mut self, timeout: Option<Duration>) -> Result<Option<Change>, Error> {
        if let Some(change) = self.backlog.pop_front() {
            return Ok(Some(change));
        }
        Ok(match self.store.connection.notice(timeout)? {
            None => None,
            Some(Notice::Section { id, data: None, .. }) => Some(Change::Delete { key: id.0 }),
            Some(Notice::Section { id, data: Some(data), .. }) => {
                Some(Change::Put { key: id.0, value: data.0 })
            }
            Some(_) => self.read_all().map(|()| Some(Change::Reset))?,
        })
    }

    /// A descriptor that becomes readable when another change arrives. Poll it only after
    /// [`receive`](Self::receive) has returned `None`: it does not signal buffered changes.
    pub fn fd(&self) -> BorrowedFd<'_> {
        self.store.connection.fd()
    }
}
