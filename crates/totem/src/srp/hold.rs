//! Token hold: when the token stays here for a while before it is used.
//!
//! On a fast network a token is round in some ten microseconds. One that always goes on keeps the
//! processors of all members busy, and programs that share them wait. It is held for three reasons, and
//! goes on as soon as none is left:
//!
//! - *Back-off.* While nobody speaks the representative holds it, each time for as long as the silence
//!   has lasted; once the ring is idle by the protocol's measure (`seqno_unchanged_const` rounds) for
//!   `hold`. Who wants it calls (hold cancel).
//! - *Gathering.* A node whose own messages pour in holds it until enough of them wait.
//! - *A brake.* Programs cannot take their messages as fast as the ring brings them: [`Srp::set_token_delay`].
//!
//! Other members see a holder that is busy for a moment, as any holder may be. What each wait is good
//! for is shown by the measurement named beside it; what none needs has no place here.

use super::send::SendSide;
use crate::Config;
use crate::wire::Token;
use base::Time;
use std::time::Duration;

/// The longest back-off of a ring that is not yet idle by the protocol's measure. Upstream's members
/// call for the token only when it is, so they may wait for this. (`quorate bench engine udpu:3`, 20
/// messages a second from each: half the processor time of a rest of 1 ms.)
const BACK_OFF_MAX: Duration = Duration::from_millis(20);

/// Shortest rotation while messages pour in, for each member: every visit costs each of them some work.
/// (`quorate bench engine udpu:8 ordinary`, floods of 1 KiB; rings of three do not need it.)
const BATCH_ROTATION: Duration = Duration::from_micros(100);
/// So many own messages under way are a flood (which the shell asks for, too: `udpu:3`, 64 B) …
const FLOOD_THRESHOLD: usize = 8;
/// … and for so long after.
const FLOOD_LINGER: Duration = Duration::from_millis(5);
/// Frames that are worth a visit.
pub(super) const BATCH_FRAMES: usize = 12;

/// What a node knows of its reasons to hold the token.
#[derive(Debug, Default)]
pub(super) struct Hold {
    /// The token that is here.
    token: Option<Token>,
    /// When the last one left.
    sent_at: Time,
    /// Since when nobody has spoken, as far as the token told.
    silent_since: Time,
    /// The end of the back-off.
    back_off_until: Time,
    token_delay: Duration,
    /// Own messages queued and not delivered yet.
    in_flight: usize,
    flooded_until: Time,
    /// The representative may be holding the token: request it when a message is queued.
    pub(super) must_request_token: bool,
}

/// The parts of the ring's state that decide how long the token is held.
pub(super) struct RingView<'a> {
    pub(super) config: &'a Config,
    pub(super) send: &'a SendSide,
    pub(super) members: usize,
    pub(super) is_rep: bool,
    pub(super) is_operational: bool,
    pub(super) idle_rotations: u32,
}

impl Hold {
    pub(super) fn is_flooded(&self, now: Time) -> bool {
        now < self.flooded_until
    }

    /// Returns whether a held token may now be due earlier.
    pub(super) fn set_token_delay(&mut self, token_delay: Duration) -> bool {
        std::mem::replace(&mut self.token_delay, token_delay) > token_delay && self.has_token()
    }

    pub(super) fn put_token(&mut self, token: Token, back_off_until: Time) {
        self.token = Some(token);
        self.back_off_until = back_off_until;
    }

    pub(super) fn take_token(&mut self, now: Time) -> Option<Token> {
        let token = self.token.take()?;
        self.sent_at = now;
        Some(token)
    }

    pub(super) fn discard_token(&mut self) {
        self.token = None;
        self.must_request_token = false;
    }

    pub(super) fn cancel_back_off(&mut self, now: Time) {
        self.back_off_until = now;
    }

    /// Whether the token is held here.
    pub(super) fn has_token(&self) -> bool {
        self.token.is_some()
    }

    pub(super) fn held_until(&self, now: Time, ring: &RingView<'_>) -> Time {
        let is_wanted = ring.send.backlog() > 0;
        let back_off_until = if is_wanted { Time::ZERO } else { self.back_off_until };
        let is_batching = ring.is_operational
            && self.is_flooded(now)
            && !ring.send.waiting_trans_ack()
            && ring.send.backlog() < BATCH_FRAMES;
        let rotation = if is_batching { Self::batch_rotation(ring) } else { Duration::ZERO };
        back_off_until.max(self.sent_at + rotation.max(self.token_delay))
    }

    fn batch_rotation(ring: &RingView<'_>) -> Duration {
        let members = u32::try_from(ring.members).unwrap_or(u32::MAX);
        // Nobody may think it lost, however large the ring and short its timeouts.
        BATCH_ROTATION.saturating_mul(members).min(ring.config.token_retransmit / 2)
    }

    /// How long the representative holds a token that came just now and brings nothing.
    pub(super) fn back_off(&self, now: Time, token: &Token, ring: &RingView<'_>) -> Duration {
        let idle = ring.idle_rotations;
        let has_work = !token.rtr.is_empty() || token.backlog > 0 || token.aru != token.seq;
        if !ring.is_rep || (ring.config.cancel_token_hold_on_retransmit && !token.rtr.is_empty()) {
            Duration::ZERO
        } else if idle > ring.config.seqno_unchanged_const {
            ring.config.hold
        } else if !ring.is_operational || has_work {
            Duration::ZERO
        } else if ring.members == 1 && idle > 0 {
            ring.config.hold
        } else if idle > 1 {
            // The first idle round tells everybody that all have everything.
            self.silence(now).min(BACK_OFF_MAX).min(ring.config.hold)
        } else {
            Duration::ZERO
        }
    }

    /// The token tells that somebody spoke.
    pub(super) fn note_activity(&mut self, now: Time) {
        self.silent_since = now;
    }

    /// For how long nobody has spoken, as far as the token told.
    pub(super) fn silence(&self, now: Time) -> Duration {
        now.since(self.silent_since)
    }

    /// A message was queued.
    pub(super) fn note_queued(&mut self, now: Time) {
        self.in_flight += 1;
        if self.in_flight >= FLOOD_THRESHOLD {
            self.flooded_until = now + FLOOD_LINGER;
        }
    }

    /// A message of ours came back.
    pub(super) fn note_own_delivery(&mut self) {
        self.in_flight = self.in_flight.saturating_sub(1);
    }

    /// Nothing was sent for a rotation: what is under way is what waits here.
    pub(super) fn recount_in_flight(&mut self, send: &SendSide) {
        self.in_flight = send.queued_messages();
    }
}
