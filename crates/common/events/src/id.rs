//! Event ids, and the hybrid logical clock that issues them.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// Crockford's base 32, whose digits sort like their values.
const DIGITS: &[u8; 32] = b"0123456789ABCDEFGHJKMNPQRSTVWXYZ";
const TICK_DIGITS: usize = 12;
const ORIGIN_DIGITS: usize = 6;
/// A tick has Unix time in milliseconds in its upper bits, and a counter in this many lower bits.
const COUNTER_BITS: u32 = 10;
const TICK_MAX: u64 = (1 << (5 * TICK_DIGITS)) - 1;

/// Identifies an event in the whole cluster. An effect has a greater id than its cause, also when
/// the nodes' clocks differ. The text form sorts in the same order.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[serde(into = "String", try_from = "String")]
pub struct EventId {
    /// The time of the recording node's [`Clock`].
    pub(crate) tick: u64,
    /// A hash of the recording node's name.
    pub(crate) origin: u64,
}

impl EventId {
    /// The length of the text form.
    pub const LENGTH: usize = TICK_DIGITS + 1 + ORIGIN_DIGITS;

    /// Identifies the node that recorded the event, and whose clock gave its time.
    pub fn recorder(self) -> u64 {
        self.origin
    }

    /// Whether the node of this name recorded the event.
    pub fn is_from(self, node: &str) -> bool {
        self.origin == Clock::new(node).latest.origin
    }

    /// The smallest id that a clock issues at this Unix time, in milliseconds.
    pub(crate) fn first_at(wall_ms: i64) -> EventId {
        // Limit the time to half of the range, so that a wrong clock leaves room for later ids.
        let wall = u64::try_from(wall_ms).unwrap_or(0).min(TICK_MAX >> (COUNTER_BITS + 1));
        EventId { tick: wall << COUNTER_BITS, origin: 0 }
    }
}

impl fmt::Display for EventId {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let digits = |value: u64, count: usize| {
            (0..count).rev().map(move |at| char::from(DIGITS[(value >> (5 * at) & 31) as usize]))
        };
        let text = digits(self.tick, TICK_DIGITS).chain(['-']);
        out.pad(&text.chain(digits(self.origin, ORIGIN_DIGITS)).collect::<String>())
    }
}

/// The text is not an event id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InvalidId;

impl fmt::Display for InvalidId {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("invalid event id; expected one like 01JFS0Q6Z400-7K2M4Q")
    }
}

impl std::error::Error for InvalidId {}

impl FromStr for EventId {
    type Err = InvalidId;

    fn from_str(text: &str) -> Result<EventId, InvalidId> {
        let number = |text: &str, count: usize| {
            let digit =
                |value: u64, byte: u8| Some(value << 5 | DIGITS.binary_search(&byte).ok()? as u64);
            (text.len() == count)
                .then(|| text.bytes().try_fold(0, digit))
                .flatten()
                .ok_or(InvalidId)
        };
        let (tick, origin) = text.split_once('-').ok_or(InvalidId)?;
        Ok(EventId { tick: number(tick, TICK_DIGITS)?, origin: number(origin, ORIGIN_DIGITS)? })
    }
}

impl From<EventId> for String {
    fn from(id: EventId) -> String {
        id.to_string()
    }
}

impl TryFrom<String> for EventId {
    type Error = InvalidId;

    fn try_from(text: String) -> Result<EventId, InvalidId> {
        text.parse()
    }
}

/// Issues ids that follow the wall clock, but always exceed every id issued or observed before.
#[derive(Clone, Debug)]
pub struct Clock {
    latest: EventId,
}

impl Clock {
    /// The clock of the named node.
    pub fn new(node: &str) -> Clock {
        // FNV-1a. Unlike the standard library's hasher, its result is the same in every release.
        let step = |hash: u32, byte: u8| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
        // Keep 30 bits, which fit into `ORIGIN_DIGITS` digits.
        let origin = u64::from(node.bytes().fold(0x811c_9dc5, step) >> 2);
        Clock { latest: EventId { tick: 0, origin } }
    }

    /// Makes all later ids greater than `id`.
    pub fn observe(&mut self, id: EventId) {
        self.latest.tick = self.latest.tick.max(id.tick);
    }

    /// An id with this node's origin and the greatest tick that was issued or observed so far.
    pub fn latest(&self) -> EventId {
        self.latest
    }

    /// Like [`Clock::issue`], for a process that writes while the node's recorder may run. It skips
    /// the ids that the recorder would issue next, because readers drop a second event with an id.
    pub(crate) fn issue_apart(&mut self, wall_ms: i64) -> EventId {
        self.latest.tick = (self.issue(wall_ms).tick + (1 << (COUNTER_BITS - 1))).min(TICK_MAX);
        self.latest
    }

    /// A new id. `wall_ms` is Unix time in milliseconds.
    pub fn issue(&mut self, wall_ms: i64) -> EventId {
        let wall = EventId::first_at(wall_ms).tick;
        self.latest.tick = (self.latest.tick + 1).max(wall).min(TICK_MAX);
        self.latest
    }
}
