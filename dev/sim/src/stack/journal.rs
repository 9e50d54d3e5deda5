//! A host's journal of events: the shipped observer and recorder, with a disk that loses nothing.
//!
//! It has the events from which the status derives outages and lost nodes. Those about changes, silent
//! nodes, single fence devices and resources that ran twice are missing.

use events::recorder::Recorder;
use events::signs::Signs;
use events::{At, Record};
use pacemaker::journal::observer::Observer;

use super::clock::Clock;

#[derive(Default)]
pub(crate) struct Journal {
    /// They run in the controller.
    pub(super) cores: Option<(Observer, Recorder)>,
    pub(crate) records: Vec<Record>,
    /// The messages for the other recorders.
    pub(crate) unsent: Vec<Vec<u8>>,
    pub(super) signs: Signs,
    /// The last sign of life and the seconds until the next, until the controller exits in an orderly way.
    pub(super) alive: Option<(At, u32)>,
    pub(crate) was_reset: bool,
}

pub(crate) fn wall_time(clock: Clock, now: base::Time) -> At {
    At(clock.at(now).unix_seconds * 1000 + (now.as_millis() % 1000).cast_signed())
}
