//! Repeats a token, or the request for it, as soon as it is overdue.
//!
//! Upstream repeats a token after `token_retransmit`, a quarter of the token timeout. Each lost
//! token thus blocks the ring for that long, although a rotation takes a millisecond. Every Totem
//! node drops a duplicate token, so repeating it early costs only the packet.

use super::{Output, Srp, State, Suspicion, Timer};
use crate::wire::{self, Kind, Message};
use base::Time;
use std::time::Duration;

/// A token is overdue after this many mean rotations, and at least after [`OVERDUE_MIN`].
const OVERDUE_ROTATIONS: u32 = 8;
const OVERDUE_MIN: Duration = Duration::from_millis(100);
/// After a loss, the first repetition follows after this part of that time.
const AFTER_LOSS_DIVISOR: u32 = 10;
/// How long a loss is remembered.
const LOSS_MEMORY: Duration = Duration::from_secs(30);
/// The shortest time between two [`Suspicion::Loss`].
const SUSPICION_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(super) struct Early {
    /// When a token or frame was last missing.
    loss_at: Option<Time>,
    /// When the stored token was last sent.
    sent_at: Time,
    /// The time until its next repetition.
    interval: Duration,
    /// When the token was first sent, and whether another member may hold it.
    forwarded: (Time, bool),
    /// The moving mean of the rotations without a hold.
    rotation: Duration,
}

impl Early {
    fn overdue(&self) -> Duration {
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
}

impl Srp {
    /// Sends the stored token for the first time. Another member may hold it for `hold`.
    pub(super) fn forward_token(&mut self, now: Time, hold: Duration) {
        self.send_stored_token();
        if self.new_memb.len() < 2 {
            return;
        }
        let early = &mut self.early;
        (early.sent_at, early.forwarded) = (now, (now, !hold.is_zero()));
        early.interval = match early.has_loss(now) {
            true => early.overdue() / AFTER_LOSS_DIVISOR,
            false => early.overdue() + hold,
        };
        self.timers.set(Timer::EarlyRetransmit, now + early.interval);
        self.token_due = now + early.overdue() + hold;
    }

    pub(super) fn retransmit_early(&mut self, now: Time) {
        if self.state == State::Gather || self.hold.has_token() {
            return;
        }
        self.send_stored_token();
        if now >= self.token_due {
            self.note_loss(now);
        }
        let early = &mut self.early;
        (early.sent_at, early.interval) = (now, (early.interval * 2).min(early.overdue()));
        self.timers.set(Timer::EarlyRetransmit, now + early.interval);
    }

    /// A member waits for the token, which may be lost while the ring is idle.
    pub(super) fn retransmit_for_request(&mut self, now: Time) {
        if self.state == State::Operational && now.since(self.early.sent_at) >= self.early.overdue()
        {
            self.retransmit_early(now);
        }
    }

    /// This node has a message to send, and the token is elsewhere.
    pub(super) fn await_token(&mut self, now: Time) {
        if self.state == State::Operational && !self.timers.is_running(Timer::RequestToken) {
            self.timers.set(Timer::RequestToken, now + self.early.overdue());
        }
    }

    /// Asks all members, because the request to the representative or the token may be lost.
    pub(super) fn repeat_token_request(&mut self, now: Time) {
        if self.state != State::Operational || self.hold.has_token() {
            return;
        }
        self.stats.token_hold_cancel_tx += 1;
        let message = Message::HoldCancel { ring_id: self.ring_id };
        let packet = wire::encode(&self.own_header(Kind::HoldCancel), &message);
        self.outputs.push_back(Output::Multicast(packet.into()));
        self.note_loss(now);
        self.retransmit_for_request(now);
        self.await_token(now);
    }

    pub(super) fn note_loss(&mut self, now: Time) {
        if self.early.loss_at.is_none_or(|at| now.since(at) >= SUSPICION_INTERVAL) {
            self.early.loss_at = Some(now);
            self.outputs.push_back(Output::Suspect(Suspicion::Loss));
        }
    }
}
