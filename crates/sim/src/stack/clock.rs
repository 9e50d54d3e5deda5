//! The hosts' wall clock.

use base::Time;

/// The wall clock time at virtual time zero.
const EPOCH: u64 = 1_780_000_000;

/// Seconds since 1970.
pub(super) fn epoch_at(now: Time) -> u64 {
    EPOCH + now.as_millis() / 1000
}
