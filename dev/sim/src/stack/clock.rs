//! The hosts' wall clocks.

use base::{Now, Time};

/// The wall clock time at virtual time zero.
const EPOCH: i64 = 1_780_000_000;

/// One host's wall clock. It keeps running while the host is off.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Clock {
    /// The sum of its steps, in seconds.
    offset: i64,
}

impl Clock {
    pub(crate) fn step(&mut self, seconds: i64) {
        self.offset += seconds;
    }

    pub(crate) fn at(self, mono: Time) -> Now {
        Now { mono, unix_seconds: EPOCH + (mono.as_millis() / 1000).cast_signed() + self.offset }
    }
}
