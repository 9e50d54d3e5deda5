//! Counters carried from one token visit to the next, and the flow control based on them.
//!
//! Source: `spec/totem.md` §6.

use super::FirstNumbers;
use crate::wire::Token;
use crate::{Config, seq};
use base::{NodeId, Time};
use std::time::Duration;

/// A frame is stuck once it has been requested this often.
const STUCK_REQUESTS: u32 = 10;

#[derive(Debug, Default)]
pub(super) struct Rotation {
    /// The hop counter of the last accepted token, to detect duplicates.
    pub(super) token_seq: u32,
    /// The token's `aru` ("all received up to") when it last arrived.
    pub(super) last_aru: u32,
    /// The token's `seq` when it last arrived.
    pub(super) last_seq: u32,
    /// Consecutive rotations without a new message.
    pub(super) seq_unchanged: u32,
    /// Consecutive rotations in which a member lagged and the token's `aru` did not advance.
    aru_count: u32,
    stuck_since: Option<Time>,
    /// Frames sent at the previous visit (`my_trc` in the specification).
    last_sent: u32,
    /// Frames queued at the previous visit (`my_pbl`).
    last_backlog: u32,
    /// Frames queued at this visit (`my_cbl`).
    backlog: u32,
}

impl Rotation {
    /// Prepares for the first token of a new ring.
    pub(super) fn restart(&mut self, first: FirstNumbers) {
        *self = Rotation {
            token_seq: first.token.wrapping_sub(1),
            last_aru: first.message,
            last_seq: first.message,
            ..Rotation::default()
        };
    }

    /// Whether no member has sent for `seqno_unchanged_const` rotations and no retransmission is
    /// pending.
    pub(super) fn is_silent(&self, token: &Token, config: &Config) -> bool {
        self.seq_unchanged >= config.seqno_unchanged_const && token.rtr.is_empty()
    }

    /// Returns how many frames this node may send at this visit. `waiting` frames are queued.
    pub(super) fn flow_control(
        &mut self,
        token: &mut Token,
        waiting: usize,
        config: &Config,
    ) -> u32 {
        // `fcc` (frames sent in the last rotation) and `backlog` are sums over all members. Each
        // member only adds the change of its own share, so a wrong sum stays wrong and may block
        // all senders. On a silent ring the other members' shares are known to be zero.
        if self.is_silent(token, config) {
            (token.fcc, token.backlog) = (self.last_sent, self.last_backlog);
        }
        let window = config.window_size;
        let sent = u32::try_from(token.fcc.cast_signed()).unwrap_or(0);
        let mut allowed = config.max_messages.min(window.saturating_sub(sent));
        self.backlog = u32::try_from(waiting).unwrap_or(u32::MAX);
        let total = token.backlog.wrapping_add(self.backlog).wrapping_sub(self.last_backlog);
        if total != 0 {
            let share = u64::from(window) * u64::from(self.last_backlog) / u64::from(total);
            if share > 0 {
                allowed = allowed.min(u32::try_from(share).unwrap_or(u32::MAX));
            }
        }
        allowed
    }

    /// Writes our part of the flow control sums into the token.
    pub(super) fn account(&mut self, token: &mut Token, sent: u32) {
        token.fcc = token.fcc.wrapping_add(sent).wrapping_sub(self.last_sent);
        token.backlog = token.backlog.wrapping_add(self.backlog).wrapping_sub(self.last_backlog);
        self.last_sent = sent;
        self.last_backlog = self.backlog;
    }

    /// Whether a member still lacks a frame that it has requested many times.
    pub(super) fn is_stuck(&mut self, now: Time, config: &Config) -> bool {
        let is_stuck = self.aru_count >= config.miss_count_const.saturating_add(STUCK_REQUESTS);
        self.stuck_since = self.stuck_since.or(Some(now)).filter(|_| is_stuck);
        is_stuck
    }

    pub(super) fn has_waited_for_transport(&self, now: Time, grace: Duration) -> bool {
        now.since(self.stuck_since.unwrap_or(now)) >= grace
    }

    /// Updates the token's `aru`. Returns true if this node has lagged for more than
    /// `fail_recv_const` rotations.
    pub(super) fn update_token_aru(
        &mut self,
        token: &mut Token,
        last_aru: u32,
        own_aru: u32,
        me: NodeId,
        config: &Config,
    ) -> bool {
        let me = me.0;
        if seq::lt(own_aru, token.aru) || token.aru_addr == me || token.aru_addr == 0 {
            token.aru = own_aru;
            token.aru_addr = if token.aru == token.seq { 0 } else { me };
        }
        if token.aru == last_aru && token.aru_addr != 0 {
            self.aru_count = self.aru_count.saturating_add(1);
        } else {
            self.aru_count = 0;
        }
        self.aru_count > config.fail_recv_const && token.aru_addr == me
    }
}
