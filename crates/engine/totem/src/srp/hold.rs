//! Decides how long this node holds the token before processing it.
//!
//! On a fast network a rotation takes tens of microseconds. A token that never pauses keeps a CPU
//! busy on every member and delays other programs. It is held while any of these applies:
//!
//! - *Back-off.* While no node sends, the representative holds the token for as long as the ring
//!   has been idle. After `seqno_unchanged_const` idle rotations it holds it for `hold`. A node
//!   with messages requests the token with a hold cancel message.
//! - *Batching.* A node that is flooded by its clients holds the token until enough messages are
//!   queued.
//! - *Flow control.* Clients cannot keep up with the deliveries: see `Srp::set_token_delay`.
//!
//! To other members, the holder just appears busy. Each delay must be justified by a benchmark,
//! which is named at its constant.

use super::send::SendSide;
use crate::Config;
use crate::wire::Token;
use base::Time;
use std::time::Duration;

/// The longest back-off before `seqno_unchanged_const` is reached. Upstream nodes do not request
/// the token until then, so they may wait this long. (`quorate bench engine udpu:3`, 20 messages
/// per second per node: half the CPU time compared with 1 ms.)
const BACK_OFF_MAX: Duration = Duration::from_millis(20);

/// Minimum rotation time per member during a flood, since every visit has a fixed cost.
/// (`quorate bench engine udpu:8 ordinary`, floods of 1 KiB; three-node rings do not need it.)
const BATCH_ROTATION: Duration = Duration::from_micros(100);
/// This many of our own messages in flight count as a flood. During a flood, the daemon also
/// batches client requests. (`quorate bench engine udpu:3`, messages of 64 B.)
const FLOOD_THRESHOLD: usize = 8;
/// How long the flood state lasts after a queued message last reached [`FLOOD_THRESHOLD`].
const FLOOD_LINGER: Duration = Duration::from_millis(5);
/// Batching ends when this many frames are queued.
pub(super) const BATCH_FRAMES: usize = 12;

#[derive(Debug, Default)]
pub(super) struct Hold {
    token: Option<Token>,
    /// When the token was last forwarded.
    sent_at: Time,
    /// When the token's `seq` last advanced, which means that a member has sent.
    silent_since: Time,
    back_off_until: Time,
    /// The minimum interval between forwarding the token twice, for flow control.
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

impl RingView<'_> {
    /// How long the representative may hold the token before it returns to this node. The
    /// representative's count of idle rotations can be up to two ahead of this node's.
    pub(super) fn longest_hold_elsewhere(&self) -> Duration {
        if self.is_rep {
            Duration::ZERO
        } else if self.idle_rotations.saturating_add(2) > self.config.seqno_unchanged_const {
            self.config.hold
        } else if self.idle_rotations > 0 {
            BACK_OFF_MAX.min(self.config.hold)
        } else {
            Duration::ZERO
        }
    }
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

    pub(super) fn has_token(&self) -> bool {
        self.token.is_some()
    }

    /// When the held token must be processed.
    pub(super) fn held_until(&self, now: Time, ring: &RingView<'_>) -> Time {
        let has_backlog = ring.send.backlog() > 0;
        let back_off_until = if has_backlog { Time::ZERO } else { self.back_off_until };
        let is_batching = ring.is_operational
            && self.is_flooded(now)
            && !ring.send.waiting_trans_ack()
            && ring.send.backlog() < BATCH_FRAMES;
        let rotation = if is_batching { Self::batch_rotation(ring) } else { Duration::ZERO };
        back_off_until.max(self.sent_at + rotation.max(self.flow_control_delay(ring)))
    }

    /// Only an operational ring accepts new messages, so a delay in RECOVERY would help no client.
    fn flow_control_delay(&self, ring: &RingView<'_>) -> Duration {
        if !ring.is_operational {
            return Duration::ZERO;
        }
        let members = u32::try_from(ring.members).unwrap_or(u32::MAX).max(1);
        self.token_delay.min(ring.config.token / 2 / members)
    }

    fn batch_rotation(ring: &RingView<'_>) -> Duration {
        let members = u32::try_from(ring.members).unwrap_or(u32::MAX);
        // The token must not appear lost, even in a large ring with short timeouts.
        BATCH_ROTATION.saturating_mul(members).min(ring.config.token_retransmit / 2)
    }

    /// How long the representative holds a token that has just arrived, if the ring is idle.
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
            // The first idle rotation is not delayed: it confirms that all members have all
            // messages.
            self.silence(now).min(BACK_OFF_MAX).min(ring.config.hold)
        } else {
            Duration::ZERO
        }
    }

    pub(super) fn note_activity(&mut self, now: Time) {
        self.silent_since = now;
    }

    /// Time since the token's `seq` last advanced.
    pub(super) fn silence(&self, now: Time) -> Duration {
        now.since(self.silent_since)
    }

    pub(super) fn note_queued(&mut self, now: Time) {
        self.in_flight += 1;
        if self.in_flight >= FLOOD_THRESHOLD {
            self.flooded_until = now + FLOOD_LINGER;
        }
    }

    pub(super) fn note_own_delivery(&mut self) {
        self.in_flight = self.in_flight.saturating_sub(1);
    }

    /// After a rotation without messages, only the queued ones are still in flight.
    pub(super) fn recount_in_flight(&mut self, send: &SendSide) {
        self.in_flight = send.queued_messages();
    }
}
