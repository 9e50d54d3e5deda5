//! Requests and replies of the lock service.

use std::collections::BTreeSet;

use base::NodeId;

use crate::ids::{Bytes, Id};

wire! {
    #[derive(Copy)]
    pub enum Mode {
        Shared = 1,
        Exclusive = 2,
    }
}

impl Mode {
    pub fn conflicts_with(self, other: Mode) -> bool {
        self == Mode::Exclusive || other == Mode::Exclusive
    }
}

wire! {
    /// The properties of a lock.
    #[derive(Copy)]
    pub struct Terms {
        /// The handle of the lock resource: the object that is locked, not a cluster resource.
        pub resource: u64,
        pub mode: Mode,
        /// The lock remains, as an *orphan*, if its holder closes the resource or ends without
        /// unlocking it. Only [`LockCommand::Purge`] releases an orphan.
        pub becomes_orphan: bool,
        /// The holder gets a notice for each request that waits for the lock.
        pub reports_waiters: bool,
    }
}

wire! {
    /// What a request does if the lock is not free.
    #[derive(Copy)]
    pub enum Queueing {
        /// It fails with [`LockStatus::NotQueued`].
        Never = 0,
        /// It waits, and its client can still release other locks.
        Asynchronous = 1,
        /// It waits and blocks its client, so it can be part of a deadlock.
        Blocking = 2,
    }
}

wire! {
    pub enum LockCommand {
        Open { handle: u64, name: Bytes, create: bool } = 0,
        /// Requests a lock under the id `lock`, which the client chooses. If the request has to
        /// wait, the holders receive `signal`, an arbitrary value, in their notice.
        Acquire { lock: u64, terms: Terms, queueing: Queueing, signal: u64 } = 1,
        /// Releases a lock, or withdraws the request for it.
        Release { lock: u64 } = 2,
        /// Releases the orphans of a resource.
        Purge { resource: u64 } = 3,
    }
}

wire! {
    #[derive(Copy)]
    pub enum LockStatus {
        /// `token` is the fencing token: it is greater than that of every earlier grant.
        Granted { token: Id } = 1,
        Deadlock = 2,
        NotQueued = 3,
        /// The request has `becomes_orphan` and conflicts with an orphan.
        Orphaned = 4,
        /// The client released the lock, or closed its resource, while the request waited.
        Withdrawn = 5,
        /// The client already holds an exclusive lock through the same resource handle.
        DuplicateExclusive = 6,
    }
}

wire! {
    #[derive(Copy)]
    pub enum LockState {
        Held { token: Id } = 0,
        Waiting = 1,
        Orphaned = 2,
    }
}

wire! {
    #[derive(Copy)]
    pub struct Owner {
        pub node: NodeId,
        /// `None` if that node's daemon does not report it.
        pub pid: Option<u32>,
        /// Its daemon has left the membership, and its locks are not released yet.
        pub is_lost: bool,
    }
}

wire! {
    pub struct LockInfo {
        pub name: Bytes,
        pub mode: Mode,
        pub state: LockState,
        /// `None` for an orphan.
        pub owner: Option<Owner>,
    }
}

wire! {
    pub struct LockList {
        /// By name. For each name first the holders, then the requests in their order.
        pub locks: Vec<LockInfo>,
        /// The nodes whose fencing delays locks.
        pub awaited: BTreeSet<NodeId>,
    }
}
