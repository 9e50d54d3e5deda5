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
//! - *A brake.* Programs cannot take their messages as fast as the ring brings them: [`Srp::set_brake`].
//!
//! Other members see a holder that is busy for a moment, as any holder may be. What each wait is good
//! for is shown by the measurement named beside it; what none needs has no place here.

use super::{Srp, State, Timer};
use crate::wire::Token;
use base::Time;
use std::time::Duration;

/// The longest back-off of a ring that is not yet idle by the protocol's measure. Upstream's members
/// call for the token only when it is, so they may wait for this. (`quorate bench engine udpu:3`, 20
/// messages a second from each: half the processor time of a rest of 1 ms.)
const BACK_OFF: Duration = Duration::from_millis(20);

/// Shortest rotation while messages pour in, for each member: every visit costs each of them some work.
/// (`quorate bench engine udpu:8 ordinary`, floods of 1 KiB; rings of three do not need it.)
const ROTATION: Duration = Duration::from_micros(100);
/// So many own messages under way are a flood (which the shell asks for, too: `udpu:3`, 64 B) …
const FLOOD: usize = 8;
/// … and for so long after.
const MEMORY: Duration = Duration::from_millis(5);
/// Frames that are worth a visit.
const WORTHWHILE: usize = 12;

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
    rests_until: Time,
    brake: Duration,
    /// Own messages queued and not delivered yet.
    under_way: usize,
    flooded_until: Time,
}

impl Srp {
    /// Whether this node's messages pile up: it pays to take many requests at once.
    pub fn is_flooded(&self, now: Time) -> bool {
        self.state == State::Operational && now < self.hold.flooded_until
    }

    /// Whether enough waits for the next visit of the token.
    pub fn has_worthwhile_backlog(&self) -> bool {
        self.backlog() >= WORTHWHILE
    }

    /// From now on the token leaves here at most once in `brake` (0: as fast as it can), but often
    /// enough that nobody thinks it lost, even if all members brake.
    pub fn set_brake(&mut self, brake: Duration) {
        let members = u32::try_from(self.memb.len()).unwrap_or(u32::MAX).max(1);
        let brake = brake.min(self.config.token / 2 / members);
        if std::mem::replace(&mut self.hold.brake, brake) > brake && self.has_token() {
            self.timers.set(Timer::TokenHold, Time::ZERO);
        }
    }

    /// A token came that is to be used here.
    pub(super) fn hold(&mut self, now: Time, token: Token) {
        self.hold.rests_until = now + self.back_off(now, &token);
        self.hold.token = Some(token);
        self.start_token_timers(now);
        self.go_on(now);
    }

    /// Whether the token is held here.
    pub(super) fn has_token(&self) -> bool {
        self.hold.token.is_some()
    }

    /// Uses the token, if it is here and nothing holds it any longer.
    pub(super) fn go_on(&mut self, now: Time) {
        if self.hold.token.is_none() {
            return;
        }
        let until = self.held_until(now);
        if until > now {
            self.timers.cancel(Timer::Heartbeat);
            self.timers.set(Timer::TokenHold, until);
        } else {
            self.let_go(now);
        }
    }

    /// Uses the token, if it is here.
    pub(super) fn let_go(&mut self, now: Time) -> bool {
        self.timers.cancel(Timer::TokenHold);
        let token = self.hold.token.take();
        let is_here = token.is_some();
        if let Some(token) = token {
            self.hold.sent_at = now;
            self.use_token(now, token);
        }
        is_here
    }

    /// The ring is another one.
    pub(super) fn forget_token(&mut self) {
        self.timers.cancel(Timer::TokenHold);
        self.hold.token = None;
    }

    fn held_until(&self, now: Time) -> Time {
        let is_wanted = self.backlog() > 0;
        let rests_until = if is_wanted { Time::ZERO } else { self.hold.rests_until };
        let gathers =
            self.is_flooded(now) && !self.waiting_trans_ack && !self.has_worthwhile_backlog();
        let rotation = if gathers { self.gathering_rotation() } else { Duration::ZERO };
        rests_until.max(self.hold.sent_at + rotation.max(self.hold.brake))
    }

    fn gathering_rotation(&self) -> Duration {
        let members = u32::try_from(self.memb.len()).unwrap_or(u32::MAX);
        // Nobody may think it lost, however large the ring and short its timeouts.
        ROTATION.saturating_mul(members).min(self.config.token_retransmit / 2)
    }

    /// How long the representative holds a token that came just now and brings nothing.
    fn back_off(&self, now: Time, token: &Token) -> Duration {
        let idle = self.my_seq_unchanged;
        let has_work = !token.rtr.is_empty() || token.backlog > 0 || token.aru != token.seq;
        if !self.is_rep() || (self.config.cancel_token_hold_on_retransmit && !token.rtr.is_empty())
        {
            Duration::ZERO
        } else if idle > self.config.seqno_unchanged_const {
            self.config.hold
        } else if self.state != State::Operational || has_work {
            Duration::ZERO
        } else if self.memb.len() == 1 && idle > 0 {
            self.config.hold
        } else if idle > 1 {
            // The first idle round tells everybody that all have everything.
            self.silence(now).min(BACK_OFF).min(self.config.hold)
        } else {
            Duration::ZERO
        }
    }

    /// Somebody calls for the token.
    pub(super) fn on_hold_cancel(&mut self, now: Time) {
        self.my_seq_unchanged = 0;
        self.hold.rests_until = now;
        self.go_on(now);
    }

    /// The token tells that somebody spoke.
    pub(super) fn note_word(&mut self, now: Time) {
        self.hold.silent_since = now;
    }

    /// For how long nobody has spoken, as far as the token told.
    pub(super) fn silence(&self, now: Time) -> Duration {
        now.since(self.hold.silent_since)
    }

    /// A message was queued.
    pub(super) fn note_queued(&mut self, now: Time) {
        self.hold.under_way += 1;
        if self.hold.under_way >= FLOOD {
            self.hold.flooded_until = now + MEMORY;
        }
    }

    /// A message of ours came back.
    pub(super) fn note_own_delivery(&mut self) {
        self.hold.under_way = self.hold.under_way.saturating_sub(1);
    }

    /// Nothing was sent for a rotation: what is under way is what waits here.
    pub(super) fn recount_under_way(&mut self) {
        self.hold.under_way = self.normal_queue.len() + self.trans_queue.len();
    }
}
