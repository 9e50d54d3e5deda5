//! The CPG messages among the daemons. Each belongs to one *round*, which lasts from one change of
//! the membership or of quorum to the next.

use std::collections::BTreeSet;

use base::NodeId;

use crate::ids::{Bytes, Stamp};
use crate::members::Presence;
use crate::protocol::{Level, VERSION};
use crate::state::Operation;
use crate::state::sessions::Fencing;
use crate::wire::{self, Wire};

wire! {
    /// Identifies a state by the history that produced it. Greater versions are newer.
    #[derive(Copy, Default, PartialOrd, Ord)]
    pub struct Version {
        /// The number of the ring in which it last had quorum.
        ring: u64,
        /// The number of steps so far: quorate rounds, operations and pieces of snapshots.
        position: u64,
        /// A hash of these steps. It distinguishes partitions that have received different
        /// messages.
        history: u64,
    }
}

impl Version {
    pub(super) fn position(self) -> u64 {
        self.position
    }

    /// The version after one more step, which `mark` identifies.
    pub(super) fn next(self, mark: u64) -> Version {
        let history = wire::hash(self.history, &mark.to_le_bytes());
        Version { position: self.position.saturating_add(1), history, ..self }
    }

    pub(super) fn in_ring(self, ring: u64) -> Version {
        Version { ring, ..self }
    }
}

wire! {
    /// What each daemon sends at the start of a round.
    pub(super) struct Status {
        /// When the daemon started.
        pub started: Stamp,
        pub now: Stamp,
        pub is_quorate: bool,
        pub has_quorum_provider: bool,
        /// The version of its state, if it has one.
        pub version: Option<Version>,
        /// The version after the last message that it received. Greater than `version` if a state
        /// transfer to this daemon was interrupted.
        pub received: Version,
        /// Whether a client has ever changed its state.
        pub is_used: bool,
        /// Whether it has just started or has discarded results, and has yet to report what its
        /// clients hold.
        pub was_reset: bool,
        pub fencing: Fencing,
        /// The nodes in the engine's node list.
        pub configured: BTreeSet<NodeId>,
        pub presence: Presence,
    }
}

wire! {
    /// A state as it was when it could last acknowledge writes. Greater ones have more of them.
    #[derive(Copy, Default, PartialOrd, Ord)]
    pub(super) struct Settled {
        pub is_used: bool,
        pub version: Version,
    }
}

wire! {
    /// The part of a status that daemons of [`Level::FIRST`] neither send nor read. It precedes the
    /// status as a [`Message::Piece`], which they ignore until they have all statuses.
    #[derive(Copy)]
    pub(super) struct Supplement {
        pub level: Level,
        pub settled: Settled,
        pub is_stopping: bool,
    }
}

impl Supplement {
    pub fn to_message(self) -> Message {
        Message::Piece { data: Bytes(wire::encode(&self)), is_last: false }
    }

    /// Ignores the fields that a higher level may append.
    pub fn from_piece(mut data: &[u8]) -> Option<Supplement> {
        Supplement::take(&mut data)
    }
}

wire! {
    pub(super) enum Message {
        Status(Box<Status>) = 0,
        /// The sender's quorum, node list or identity has changed, so a new round begins.
        Restart = 1,
        Operation { stamp: Stamp, operation: Operation } = 2,
        /// A piece of a snapshot: the encoded state as it was at the start of the round. Before its
        /// sender's status, it is a [`Supplement`].
        Piece { data: Bytes, is_last: bool } = 3,
        /// The sender has received everything up to this position.
        Received { position: u64 } = 4,
        /// Excludes the daemons whose status, or confirmation of this position, is missing.
        Exclude { position: u64 } = 5,
        /// Shows its sender that the ring delivers messages.
        Probe = 6,
    }
}

/// Adds the header to an encoded message.
pub(super) fn add_header(round: u64, message: &[u8]) -> Vec<u8> {
    [&[VERSION], &round.to_le_bytes()[..], message].concat()
}

/// Returns a message and its round.
pub(super) fn split_header(mut bytes: &[u8]) -> Option<(u64, Message)> {
    u8::take(&mut bytes).filter(|version| *version == VERSION)?;
    wire::decode(bytes)
}

/// Whether a message is the last piece of a snapshot.
pub fn ends_transfer(bytes: &[u8]) -> bool {
    matches!(split_header(bytes), Some((_, Message::Piece { is_last: true, .. })))
}
