//! The open objects and the locks of one client, according to the replies that it has received.
//!
//! These are its *claims*. After a partition the replicated state may differ from them. It is then
//! corrected to match them, except for objects that are gone and locks that were released.

use std::collections::{BTreeMap, BTreeSet};

use crate::error::Error;
use crate::ids::Bytes;
use crate::limits;
use crate::protocol::checkpoints::CheckpointCommand;
use crate::protocol::events::EventCommand;
use crate::protocol::locks::{LockCommand, LockStatus, Terms};
use crate::protocol::queues::QueueCommand;
use crate::protocol::{Command, Outcome, Reply};
use crate::state::context::Claim;

/// How a request changes the ledger if it succeeds. `Read` is a query, and `Check` a
/// `Request::CheckFresh`. `Write` and `Other` are commands that do not change the ledger.
pub(super) enum Intent {
    Resource { handle: u64, name: Bytes },
    Checkpoint { handle: u64 },
    Channel { handle: u64, name: Bytes },
    Queue { handle: u64, notifies: bool },
    Lock { lock: u64, terms: Terms },
    Unlock { lock: u64 },
    Close,
    Read,
    Check,
    Write,
    Other,
}

impl Intent {
    pub fn of(command: &Command) -> Intent {
        match command {
            Command::Close { .. } => Intent::Close,
            Command::Lock(LockCommand::Open { handle, name, .. }) => {
                Intent::Resource { handle: *handle, name: name.clone() }
            }
            Command::Lock(LockCommand::Acquire { lock, terms, .. }) => {
                Intent::Lock { lock: *lock, terms: *terms }
            }
            Command::Lock(LockCommand::Release { lock }) => Intent::Unlock { lock: *lock },
            Command::Checkpoint(CheckpointCommand::Open { handle, .. }) => {
                Intent::Checkpoint { handle: *handle }
            }
            Command::Event(EventCommand::Open { handle, name, .. }) => {
                Intent::Channel { handle: *handle, name: name.clone() }
            }
            Command::Queue(QueueCommand::Open { handle, notifies, .. }) => {
                Intent::Queue { handle: *handle, notifies: *notifies }
            }
            _ if command.is_write() => Intent::Write,
            _ => Intent::Other,
        }
    }

    /// The outcome of a request that was in progress when its node lost quorum or had to discard
    /// its results. Restoring the claims later completes a close or an unlock, and reverts an open
    /// or a lock request. Any other command may or may not have been applied.
    pub fn interrupted(&self) -> Outcome {
        match self {
            Intent::Close | Intent::Unlock { .. } => Ok(Reply::Done),
            Intent::Write | Intent::Other => Err(Error::Timeout),
            _ => Err(Error::TryAgain),
        }
    }
}

#[derive(Default)]
pub(super) struct Ledger {
    /// Each open object, or `None` while it is being opened.
    objects: BTreeMap<u64, Option<Claim>>,
    /// Each lock's terms, and its fencing token once it is granted.
    locks: BTreeMap<u64, (Terms, Option<u64>)>,
    /// The handles of the cluster's own channel, which is not replicated.
    cluster_channels: BTreeSet<u64>,
}

impl Ledger {
    fn check_unused(&self, number: u64) -> Result<(), Error> {
        let is_used = self.objects.contains_key(&number) || self.locks.contains_key(&number);
        Error::BadHandle.when(is_used || self.cluster_channels.contains(&number))
    }

    fn check_new_object(&self, handle: u64) -> Result<(), Error> {
        self.check_unused(handle)?;
        Error::NoResources.when(self.objects.len() + self.cluster_channels.len() >= limits::HANDLES)
    }

    /// Checks the client's limits and reserves the handle.
    pub fn begin(&mut self, intent: &Intent, max_locks: usize) -> Result<(), Error> {
        match *intent {
            Intent::Resource { handle, .. }
            | Intent::Checkpoint { handle }
            | Intent::Channel { handle, .. }
            | Intent::Queue { handle, .. } => {
                self.check_new_object(handle)?;
                self.objects.insert(handle, None);
            }
            Intent::Lock { lock, terms } => {
                self.check_unused(lock)?;
                Error::NoResources.when(self.locks.len() >= max_locks)?;
                self.locks.insert(lock, (terms, None));
            }
            Intent::Unlock { lock } => drop(self.locks.remove(&lock).ok_or(Error::NotExist)?),
            Intent::Close | Intent::Read | Intent::Check | Intent::Write | Intent::Other => {}
        }
        Ok(())
    }

    /// Records the outcome of a request for which [`Self::begin`] was called.
    pub fn end(&mut self, intent: Intent, outcome: &Outcome) {
        let id = if let Ok(Reply::Opened(id)) = outcome { Some(*id) } else { None };
        let (handle, claim) = match intent {
            Intent::Resource { handle, name } => (handle, id.map(|_| Claim::Resource { name })),
            Intent::Checkpoint { handle } => (handle, id.map(Claim::Checkpoint)),
            Intent::Channel { handle, name } => (handle, id.map(|id| Claim::Channel { id, name })),
            Intent::Queue { handle, notifies } => {
                (handle, id.map(|id| Claim::Queue { id, notifies }))
            }
            Intent::Lock { lock, .. } => {
                match (outcome, self.locks.get_mut(&lock)) {
                    (Ok(Reply::Lock(LockStatus::Granted { token })), Some(entry)) => {
                        entry.1 = Some(*token);
                    }
                    _ => self.forget_lock(lock),
                }
                return;
            }
            Intent::Unlock { .. }
            | Intent::Close
            | Intent::Read
            | Intent::Check
            | Intent::Write
            | Intent::Other => return,
        };
        // A handle that the client has closed in the meantime stays closed.
        if self.objects.remove(&handle).is_some() && claim.is_some() {
            self.objects.insert(handle, claim);
        }
    }

    pub fn forget_lock(&mut self, lock: u64) {
        self.locks.remove(&lock);
    }

    /// Removes a handle and the locks that were taken through it. Returns whether the replicated
    /// state has the handle, too.
    pub fn close(&mut self, handle: u64) -> Result<bool, Error> {
        if self.cluster_channels.remove(&handle) {
            return Ok(false);
        }
        self.objects.remove(&handle).ok_or(Error::BadHandle)?;
        self.locks.retain(|_, (terms, _)| terms.resource != handle);
        Ok(true)
    }

    pub fn open_cluster_channel(&mut self, handle: u64) -> Result<(), Error> {
        self.check_new_object(handle)?;
        self.cluster_channels.insert(handle);
        Ok(())
    }

    pub fn cluster_channels(&self) -> &BTreeSet<u64> {
        &self.cluster_channels
    }

    /// The handles of the replicated channels.
    pub fn channels(&self) -> impl Iterator<Item = u64> {
        let objects = self.objects.iter();
        objects.filter(|(_, claim)| matches!(claim, Some(Claim::Channel { .. }))).map(|(at, _)| *at)
    }

    pub fn is_channel(&self, handle: u64) -> bool {
        matches!(self.objects.get(&handle), Some(Some(Claim::Channel { .. })))
            || self.cluster_channels.contains(&handle)
    }

    pub fn claims(&self) -> impl Iterator<Item = (u64, Claim)> {
        let objects = self.objects.iter().filter_map(|(at, claim)| Some((*at, claim.clone()?)));
        objects.chain(self.locks.iter().filter_map(|(lock, (terms, token))| {
            Some((*lock, Claim::Lock { terms: *terms, token: (*token)? }))
        }))
    }
}
