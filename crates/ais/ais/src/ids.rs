//! Identifiers, byte strings and times.

use std::fmt;
use std::ops::{Deref, RangeInclusive};

use base::{NodeId, Time};

use crate::wire::{self, Wire};

/// A name, a key or data. None of them has to be text.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Bytes(pub Vec<u8>);

impl Deref for Bytes {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.0
    }
}

impl From<&[u8]> for Bytes {
    fn from(bytes: &[u8]) -> Bytes {
        Bytes(bytes.to_vec())
    }
}

impl From<&str> for Bytes {
    fn from(text: &str) -> Bytes {
        text.as_bytes().into()
    }
}

impl fmt::Debug for Bytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "\"{}\"", self.0.escape_ascii())
    }
}

impl Wire for Bytes {
    fn put(&self, out: &mut Vec<u8>) {
        wire::put_bytes(self, out);
    }

    fn take(input: &mut &[u8]) -> Option<Self> {
        wire::take_bytes(input).map(Bytes)
    }
}

/// A duration in nanoseconds. `i64::MAX` is unlimited.
pub type Nanos = i64;

/// A wall clock time, in nanoseconds since 1970.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Stamp(pub i64);

impl Stamp {
    pub const NEVER: Stamp = Stamp(i64::MAX);

    pub fn after(self, span: Nanos) -> Stamp {
        Stamp(self.0.saturating_add(span))
    }
}

impl Wire for Stamp {
    fn put(&self, out: &mut Vec<u8>) {
        self.0.put(out);
    }

    fn take(input: &mut &[u8]) -> Option<Self> {
        i64::take(input).map(Stamp)
    }
}

/// The current time on the monotonic clock and on the wall clock.
#[derive(Clone, Copy, Debug, Default)]
pub struct Clock {
    pub mono: Time,
    pub wall: Stamp,
}

/// Identifies an object or a grant of a lock. Later ids are greater.
pub type Id = u64;

wire! {
    /// A process in the CPG group.
    #[derive(Copy, PartialOrd, Ord)]
    pub struct Process {
        pub node: NodeId,
        pub pid: u32,
    }
}

wire! {
    /// One run of a daemon, identified by its start time. A process id would not be unique after a
    /// reboot.
    #[derive(Copy, PartialOrd, Ord)]
    pub(crate) struct Session {
        pub node: NodeId,
        pub started: Stamp,
    }
}

wire! {
    /// A connection to one of the daemons.
    #[derive(Copy, PartialOrd, Ord)]
    pub(crate) struct ClientId {
        pub session: Session,
        /// The number that the daemon has given this client.
        pub serial: u64,
    }
}

wire! {
    /// An open object or a lock. The client chooses the number.
    #[derive(Copy, PartialOrd, Ord)]
    pub(crate) struct Handle {
        pub client: ClientId,
        pub number: u64,
    }
}

wire! {
    /// A request that awaits its reply. The client's daemon numbers it; that number is not the
    /// call number on the client's socket.
    #[derive(Copy, PartialOrd, Ord)]
    pub(crate) struct Call {
        pub client: ClientId,
        pub request_id: u64,
    }
}

/// Linux has no wider process ids.
const PID_BITS: u32 = 22;
/// Marks a client's number that ends with a process id.
const HAS_PID: u64 = 1 << 61;

/// The number of a daemon's `count`th client. It includes the process id, so that all nodes can
/// list the process that holds a lock. The result is below 2⁶².
pub fn client_serial(count: u64, pid: u32) -> u64 {
    HAS_PID | ((count << PID_BITS) % HAS_PID) | (u64::from(pid) % (1 << PID_BITS))
}

impl Session {
    /// All clients that this daemon can have.
    pub(crate) fn clients(self) -> RangeInclusive<ClientId> {
        ClientId { session: self, serial: 0 }..=ClientId { session: self, serial: u64::MAX }
    }
}

impl ClientId {
    /// The process id that [`client_serial`] has included.
    pub(crate) fn pid(self) -> Option<u32> {
        let pid = (self.serial % (1 << PID_BITS)) as u32;
        (self.serial & HAS_PID != 0 && pid != 0).then_some(pid)
    }

    pub(crate) fn handle(self, number: u64) -> Handle {
        Handle { client: self, number }
    }
}

/// All handles that these clients can have.
pub(crate) fn handles_of(clients: &RangeInclusive<ClientId>) -> RangeInclusive<Handle> {
    clients.start().handle(0)..=clients.end().handle(u64::MAX)
}

/// All calls that these clients can make.
pub(crate) fn calls_of(clients: &RangeInclusive<ClientId>) -> RangeInclusive<Call> {
    Call { client: *clients.start(), request_id: 0 }..=Call {
        client: *clients.end(),
        request_id: u64::MAX,
    }
}
