//! Repeats a token, or the request for it, as soon as it is overdue.
//!
//! Upstream repeats a token after `token_retransmit`, a quarter of the token timeout. Each lost
//! token thus blocks the ring for that long, although a rotation takes a millisecond. Every Totem
//! node drops a duplicate token, so repeating it early costs only the packet.

use base::Time;
use std::time::Duration;

/// A token is overdue after this many mean rotations, and at least after [`OVERDUE_MIN`].
const OVERDUE_ROTATIONS: u32 = 8;
const OVERDUE_MIN: Duration = Duration::from_millis(100);
/// After a loss, the first repetition follows after this part of that time.
const AFTER_LOSS_DIVISOR: u32 = 10;
/// How long a loss is remembered.
const LOSS_MEMORY: Duration = Duration::from_secs(30);
/// The shortest time between two reports of a loss.
const SUSPICION_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(super) struct Early {
    /// When a token or frame was last missing.
    loss_at: Option<Time>,
    /// When the stored token was last sent.
    sent_at: Time,
    /// The last wait between its repetitions; zero before the first.
    token_wait: Duration,
    /// The same for the request.
    request_wait: Duration,
    /// When the token was first sent, and whether another member may hold it.
    forwarded: (Time, bool),
    /// The moving mean of the rotations without a hold.
    rotation: Duration,
}

impl Early {
    pub(super) fn overdue(&self) -> Duration {
        (self.rotation * OVERDUE_ROTATIONS).max(OVERDUE_MIN)
    }

    fn has_loss(&self, now: Time) -> bool {
        self.loss_at.is_some_and(|at| now.since(at) < LOSS_MEMORY)
    }

    pub(super) fn token_returned(&mut self, now: Time) {
        let (since, may_be_held) = self.forwarded;
        if !may_be_held {
            // The limit keeps one outage from delaying the repetitions after it.
            let took = now.since(since).min(self.overdue() / 4);
            self.rotation = (self.rotation * 15 + took) / 16;
        }
    }

    /// The token was sent for the first time. Returns when to repeat it.
    ///
    /// After a rotation of over `stall`, the next member may have taken its link to this node down.
    /// It drops the token until the link is up again, and little of its token timeout is left.
    pub(super) fn forwarded(&mut self, now: Time, hold: Duration, stall: Duration) -> Time {
        let is_at_risk = self.has_loss(now) || now.since(self.forwarded.0) > stall;
        (self.sent_at, self.forwarded) = (now, (now, !hold.is_zero()));
        self.token_wait = Duration::ZERO;
        if is_at_risk { self.repeated(now) } else { now + self.overdue() + hold }
    }

    /// The token was sent again. Returns when to repeat it next.
    pub(super) fn repeated(&mut self, now: Time) -> Time {
        (self.sent_at, self.token_wait) = (now, self.wait_after(self.token_wait));
        now + self.token_wait
    }

    /// This node begins to wait for the token. Returns when to repeat its request.
    pub(super) fn requested(&mut self, now: Time) -> Time {
        self.request_wait = Duration::ZERO;
        now + self.overdue()
    }

    /// The request was sent again. Returns when to repeat it next.
    pub(super) fn request_repeated(&mut self, now: Time) -> Time {
        self.request_wait = self.wait_after(self.request_wait);
        now + self.request_wait
    }

    /// A link that has lost one packet may lose the next, so the first waits are short. The longest
    /// allows ten repetitions in half a second, for a link that loses a fifth of its packets.
    fn wait_after(&self, last: Duration) -> Duration {
        (last * 2).clamp(self.overdue() / AFTER_LOSS_DIVISOR, self.overdue() / 2)
    }

    pub(super) fn is_overdue(&self, now: Time) -> bool {
        now.since(self.sent_at) >= self.overdue()
    }

    /// Returns whether to report this loss.
    pub(super) fn note_loss(&mut self, now: Time) -> bool {
        let is_new = self.loss_at.is_none_or(|at| now.since(at) >= SUSPICION_INTERVAL);
        if is_new {
            self.loss_at = Some(now);
        }
        is_new
    }
}
