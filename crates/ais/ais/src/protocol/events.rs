//! Requests and notices of the event service.

use crate::ids::{Bytes, Id, Nanos, Stamp};

/// The channel on which each daemon delivers the cluster's own events. Clients cannot publish on
/// it.
pub const CLUSTER_CHANNEL: &str = "quorate";

pub(crate) fn is_cluster_channel(name: &[u8]) -> bool {
    name == CLUSTER_CHANNEL.as_bytes()
}

/// The least important priority; 0 is the most important.
pub const LOWEST_PRIORITY: u8 = 3;

/// The id of the event that reports lost events.
pub const LOST_ID: u64 = 1;

/// Published events have greater ids than this.
pub const RESERVED_IDS: u32 = 1000;

wire! {
    /// The part of an event that its publisher sets.
    pub struct Content {
        /// The byte strings that the subscribers' filters test.
        pub patterns: Vec<Bytes>,
        pub priority: u8,
        /// How long later subscribers still receive the event.
        pub retention: Nanos,
        pub publisher: Bytes,
        pub data: Bytes,
    }
}

impl Default for Content {
    fn default() -> Content {
        Content {
            patterns: Vec::new(),
            priority: LOWEST_PRIORITY,
            retention: 0,
            publisher: Bytes::default(),
            data: Bytes::default(),
        }
    }
}

wire! {
    pub struct Event {
        /// The publisher's node id in the upper 32 bits, and a counter in the lower ones.
        pub id: u64,
        /// Rises in the order of publication.
        pub serial: Id,
        pub published: Stamp,
        pub content: Content,
    }
}

impl Event {
    /// The event that takes the place of lost ones. Its pattern and publisher are those of OpenAIS,
    /// including the typo in `EVENT_SERIVCE`.
    pub(crate) fn lost(now: Stamp) -> Event {
        let content = Content {
            patterns: vec!["SA_EVT_LOST_EVENT_PATTERN\0".into()],
            priority: 0,
            publisher: "EVENT_SERIVCE".into(),
            ..Content::default()
        };
        Event { id: LOST_ID, serial: 0, published: now, content }
    }
}

wire! {
    /// A condition for one of an event's patterns: a subscription's first filter tests the first
    /// pattern, and so on.
    pub enum Filter {
        Prefix(Bytes) = 1,
        Suffix(Bytes) = 2,
        Exact(Bytes) = 3,
        All = 4,
    }
}

/// Whether an event passes the filters. Surplus filters and patterns are ignored.
pub(crate) fn passes(filters: &[Filter], event: &Event) -> bool {
    filters.iter().zip(&event.content.patterns).all(|(filter, pattern)| match filter {
        Filter::Prefix(text) => pattern.starts_with(text),
        Filter::Suffix(text) => pattern.ends_with(text),
        Filter::Exact(text) => pattern == text,
        Filter::All => true,
    })
}

wire! {
    pub enum EventCommand {
        Open { handle: u64, name: Bytes, create: bool } = 0,
        Unlink { name: Bytes } = 1,
        /// Replies with the event's id.
        Publish { handle: u64, content: Content } = 2,
        ClearRetention { handle: u64, event: u64 } = 3,
    }
}
