//! Delays merging after a ring has formed, so that two rings cannot keep breaking each other up.

use crate::Config;
use base::Time;
use std::time::Duration;

/// Members become operational within one round of the token of each other.
const SETTLE_ROUNDS: u8 = 2;

#[derive(Debug, Default)]
pub(super) struct MergeGuard {
    /// Token rotations since the ring became operational, up to [`SETTLE_ROUNDS`].
    rounds: u8,
    ignore_foreign_for: Duration,
    ignore_foreign_until: Time,
}

impl MergeGuard {
    pub(super) fn reset_rounds(&mut self) {
        self.rounds = 0;
    }

    pub(super) fn count_round(&mut self) {
        self.rounds = self.rounds.saturating_add(1).min(SETTLE_ROUNDS);
    }

    /// Whether the token has been round since this node became operational, so that every other
    /// member is operational too.
    ///
    /// Until then strangers are not listened to: to gather for one now would throw those back who
    /// are still recovering, with their list of failed nodes not yet forgotten, and the stranger
    /// on it. Two large rings that form side by side would do that to each other for ever.
    /// Strangers repeat themselves, so nothing is lost. (Upstream reacts at once.)
    pub(super) fn allows_merge(&self, now: Time, members: usize) -> bool {
        now >= self.ignore_foreign_until && (members < 2 || self.rounds >= SETTLE_ROUNDS)
    }

    /// A ring that came of giving up on somebody listens to no strangers for a moment.
    ///
    /// Two nodes that give up on each other tell each other so, form rings of their own and forget.
    /// Only then do the messages arrive: first one that invites, then one that rejects. Who gathers for
    /// the first takes the second at its word, gives up in turn, and has sent the same two messages
    /// itself. Where packets always take equally long that goes on for ever, and with little jitter for
    /// long. It ends when one side is deaf for as long as the echo takes, there and back. Nobody knows
    /// how long that is: `join` at first, and each time that it was not enough, twice as long.
    pub(super) fn start_ignoring(&mut self, now: Time, config: &Config) {
        // Timeouts take longer than this; so soon again, it was a message that made us give up.
        let is_echo = now < self.ignore_foreign_until + config.consensus;
        let longer = if is_echo { self.ignore_foreign_for * 2 } else { Duration::ZERO };
        self.ignore_foreign_for = longer.max(config.join).min(config.token);
        self.ignore_foreign_until = now + self.ignore_foreign_for;
    }
}
