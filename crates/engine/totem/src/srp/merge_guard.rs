//! Delays merging after a ring has formed, so that two rings cannot keep breaking each other up.

use crate::Config;
use base::Time;
use std::time::Duration;

/// Token visits after which all members are operational; they are at most one rotation apart.
const SETTLE_ROUNDS: u8 = 2;
/// Enough for a witness's vote and one exchange of reports.
const AFTER_FAILED_MERGE: Duration = Duration::from_secs(2);

#[derive(Debug, Default)]
pub(super) struct MergeGuard {
    /// Token rotations since the ring became operational, up to [`SETTLE_ROUNDS`].
    rounds: u8,
    ignore_foreign_for: Duration,
    ignore_foreign_until: Time,
    /// The last merge has ended with the same members.
    pub(super) has_failed_merge: bool,
}

impl MergeGuard {
    pub(super) fn reset_rounds(&mut self) {
        self.rounds = 0;
    }

    pub(super) fn count_round(&mut self) {
        self.rounds = self.rounds.saturating_add(1).min(SETTLE_ROUNDS);
    }

    /// Whether messages from non-members may start a merge. The token must first complete a
    /// rotation, which shows that all members are operational.
    ///
    /// Gathering earlier would interrupt members that are still recovering and still list the other
    /// node as failed. Two large rings that form at the same time could do that to each other
    /// indefinitely. Non-members repeat their messages, so waiting loses nothing. (Upstream reacts
    /// immediately.)
    pub(super) fn allows_merge(&self, now: Time, members: usize) -> bool {
        now >= self.ignore_foreign_until && (members < 2 || self.rounds >= SETTLE_ROUNDS)
    }

    /// Starts a period of ignoring non-members after a ring has formed by excluding a node.
    ///
    /// Two nodes that mark each other as failed form separate rings and clear their lists. Then the
    /// delayed join messages arrive: first one that includes the receiver, then one that lists it
    /// as failed. The receiver gathers for the first, marks the sender as failed for the second,
    /// and so sends the same two messages back. With constant latency this never ends. It stops
    /// when one side ignores the other for a round trip. That time is unknown, so the period starts
    /// at `join` and doubles whenever it was too short.
    ///
    /// After a lost token the ring runs for at least a quarter of the token timeout, so that its
    /// members can exchange what they know about the cause.
    pub(super) fn start_ignoring(&mut self, now: Time, config: &Config, was_stalled: bool) {
        // An exclusion within one consensus timeout of the last period cannot come from that
        // timeout. A delayed message caused it, so the period was too short.
        let is_echo = now < self.ignore_foreign_until + config.consensus;
        let longer = if is_echo { self.ignore_foreign_for * 2 } else { Duration::ZERO };
        self.ignore_foreign_for = longer.max(config.join).min(config.token);
        let least = if was_stalled { config.token / 4 } else { Duration::ZERO };
        self.ignore_foreign_until = now + self.ignore_foreign_for.max(least);
    }

    /// Extends that period after a merge has ended with the same members. The next one will probably
    /// fail, too, and the ring delivers nothing until a witness has voted.
    pub(super) fn note_failed_merge(&mut self, now: Time, config: &Config) {
        self.has_failed_merge = true;
        let until = now + AFTER_FAILED_MERGE.min(config.token);
        self.ignore_foreign_until = self.ignore_foreign_until.max(until);
    }
}
