//! Cluster-wide locks with fencing tokens.

use std::collections::{BTreeSet, VecDeque};
use std::os::fd::BorrowedFd;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ais::protocol::locks::{LockCommand, LockList, LockStatus, Mode, Queueing, Terms};
use ais::protocol::{Command, Notice, Query, Reply, Request, Topic};
use ais::{Bytes, Error};

use crate::connection::{Connection, lock, nanos, next_number};

/// A lock is taken on a named *lock resource*, which must be opened first. This many stay open
/// after their lock is released, which saves a round trip on the next lock.
const IDLE_MAX: usize = 16;

/// How long to wait for a lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wait {
    /// Fail with [`Error::Busy`] if the lock is not free.
    Never,
    /// Fail with [`Error::Timeout`] after this time.
    For(Duration),
    /// Wait until the lock is granted.
    Indefinitely,
}

#[derive(Default)]
struct Health {
    lacks_quorum: bool,
    /// The ids of the locks that the cluster released while this node was cut off.
    lost: BTreeSet<u64>,
}

struct Shared {
    connection: Connection,
    health: Mutex<Health>,
    /// The name and handle of each open lock resource without a lock, most recently used first.
    idle: Mutex<VecDeque<(Bytes, u64)>>,
}

/// A connection to the lock service.
///
/// Deadlock detection treats it as one thread. Give independent threads their own connections.
pub struct Locks(Arc<Shared>);

impl Locks {
    /// Connects to the daemon of this node.
    ///
    /// # Errors
    /// As [`Connection::open`].
    pub fn connect() -> Result<Locks, Error> {
        let connection = Connection::open()?;
        connection.call(&Request::Watch(Topic::Health))?;
        Ok(Locks(Arc::new(Shared { connection, health: Mutex::default(), idle: Mutex::default() })))
    }

    /// Takes a lock that excludes all others on this name.
    ///
    /// # Errors
    /// [`Error::Busy`] or [`Error::Timeout`] as `wait` describes, and [`Error::Busy`] if waiting
    /// would cause a deadlock.
    pub fn exclusive(&self, name: impl AsRef<[u8]>, wait: Wait) -> Result<Held, Error> {
        self.acquire(name.as_ref().into(), Mode::Exclusive, wait)
    }

    /// Takes a lock that excludes only exclusive ones.
    ///
    /// # Errors
    /// As [`exclusive`](Self::exclusive).
    pub fn shared(&self, name: impl AsRef<[u8]>, wait: Wait) -> Result<Held, Error> {
        self.acquire(name.as_ref().into(), Mode::Shared, wait)
    }

    /// The held and the requested locks of all nodes whose names start with `prefix`.
    pub fn list(&self, prefix: impl AsRef<[u8]>) -> Result<LockList, Error> {
        let query = Query::Locks { prefix: prefix.as_ref().into() };
        match self.0.connection.call(&Request::Query(query))? {
            Reply::Locks(list) => Ok(list),
            _ => Err(Error::Library),
        }
    }

    /// The underlying connection.
    pub fn connection(&self) -> &Connection {
        &self.0.connection
    }

    fn acquire(&self, name: Bytes, mode: Mode, wait: Wait) -> Result<Held, Error> {
        let resource = self.0.open(&name)?;
        let terms = Terms { resource, mode, becomes_orphan: false, reports_waiters: false };
        let (queueing, timeout) = match wait {
            Wait::Never => (Queueing::Never, None),
            Wait::For(timeout) => (Queueing::Blocking, Some(timeout)),
            Wait::Indefinitely => (Queueing::Blocking, None),
        };
        let lock = next_number();
        let command = Command::Lock(LockCommand::Acquire { lock, terms, queueing, signal: 0 });
        match self.0.connection.call(&Request::Change { command, timeout: nanos(timeout) }) {
            Ok(Reply::Lock(LockStatus::Granted { token })) => {
                Ok(Held { shared: self.0.clone(), name, resource, lock, token })
            }
            other => {
                self.0.keep_open(name, resource);
                Err(other.err().unwrap_or(Error::Busy))
            }
        }
    }
}

impl Shared {
    fn open(&self, name: &Bytes) -> Result<u64, Error> {
        let mut idle = lock(&self.idle);
        let at = idle.iter().position(|(other, _)| other == name);
        if let Some((_, handle)) = at.and_then(|at| idle.remove(at)) {
            return Ok(handle);
        }
        drop(idle);
        let (handle, name) = (next_number(), name.clone());
        self.connection.change(Command::Lock(LockCommand::Open { handle, name, create: true }))?;
        Ok(handle)
    }

    fn keep_open(&self, name: Bytes, handle: u64) {
        let mut idle = lock(&self.idle);
        idle.push_front((name, handle));
        let surplus = (idle.len() > IDLE_MAX).then(|| idle.pop_back()).flatten();
        drop(idle);
        surplus.into_iter().for_each(|(_, handle)| self.close(handle));
    }

    fn close(&self, handle: u64) {
        // It fails only if the connection has ended, which closes everything.
        let _ = self.connection.change(Command::Close { handle });
    }
}

/// A granted lock. Dropping it releases the lock.
#[must_use = "the lock is released when this value is dropped"]
pub struct Held {
    shared: Arc<Shared>,
    name: Bytes,
    resource: u64,
    lock: u64,
    token: u64,
}

impl Held {
    /// The fencing token: a number that is greater than that of every earlier grant. Storage that
    /// rejects requests with a lower token than it has seen is safe from an earlier holder.
    pub fn token(&self) -> u64 {
        self.token
    }

    /// Checks that the lock can still be relied on.
    ///
    /// # Errors
    /// [`Error::TryAgain`] while this node has no quorum: other nodes may release the lock.
    /// [`Error::NotExist`] if they have done so, and [`Error::Library`] if the daemon has ended.
    pub fn check(&self) -> Result<(), Error> {
        let mut health = lock(&self.shared.health);
        while let Some(notice) = self.shared.connection.notice(Some(Duration::ZERO))? {
            match notice {
                Notice::Quorum(is_quorate) => health.lacks_quorum = !is_quorate,
                Notice::LockLost { lock } => drop(health.lost.insert(lock)),
                _ => {}
            }
        }
        Error::NotExist.when(health.lost.contains(&self.lock))?;
        Error::TryAgain.when(health.lacks_quorum)
    }

    /// Readable when the result of [`check`](Self::check) may have changed for a lock of this
    /// connection.
    pub fn fd(&self) -> BorrowedFd<'_> {
        self.shared.connection.fd()
    }
}

impl Drop for Held {
    fn drop(&mut self) {
        match self.shared.connection.change(Command::Lock(LockCommand::Release { lock: self.lock }))
        {
            Ok(_) => self.shared.keep_open(std::mem::take(&mut self.name), self.resource),
            // Closing works without quorum, and releases the lock once quorum returns.
            Err(_) => self.shared.close(self.resource),
        }
        lock(&self.shared.health).lost.remove(&self.lock);
    }
}
