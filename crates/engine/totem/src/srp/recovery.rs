//! The progress of RECOVERY, in which members exchange the old ring's missing messages.
//!
//! Source: `spec/totem.md` §5.6.

use crate::seq;
use crate::wire::Token;
use std::collections::VecDeque;

#[derive(Debug, Default)]
pub(super) struct Recovery {
    /// The hop counter of the commit token that began the recovery.
    pub(super) commit_token_seq: u32,
    /// Encapsulated frames of the old ring that this node has yet to send.
    pub(super) outgoing: VecDeque<Vec<u8>>,
    initial_token_sent: bool,
    /// The token's `seq` once no member had old frames left to send. All members must receive up to
    /// this number before the new ring is installed.
    install_seq: u32,
    /// Consecutive token visits at which the token's `aru` had reached `install_seq`.
    rotation_counter: u32,
    /// Consecutive token visits with `retrans_flg` clear: no member had old frames to send.
    retrans_flg_count: u32,
    /// This node set the token's `retrans_flg`.
    set_retrans_flg: bool,
}

impl Recovery {
    pub(super) fn initial_token_sent(&self) -> bool {
        self.initial_token_sent
    }

    /// Records that the ring's first token is being sent, and returns its `retrans_flg`.
    pub(super) fn note_initial_token(&mut self) -> u32 {
        self.initial_token_sent = true;
        self.set_retrans_flg = !self.outgoing.is_empty();
        u32::from(self.set_retrans_flg)
    }

    /// Updates the token before it is forwarded. Returns true when recovery is complete.
    /// `is_silent` means that no member has sent for `seqno_unchanged_const` rotations and no
    /// retransmission is pending.
    pub(super) fn on_token(&mut self, token: &mut Token, is_silent: bool) -> bool {
        if !self.outgoing.is_empty() {
            if token.retrans_flg == 0 {
                token.retrans_flg = 1;
                self.set_retrans_flg = true;
            }
        } else if (token.retrans_flg == 1 && self.set_retrans_flg) || is_silent {
            // Normally only the node that set the flag clears it, so a corrupted flag would keep
            // the ring in RECOVERY. On a silent ring no member has anything left to send, and any
            // node may clear it.
            token.retrans_flg = 0;
            self.set_retrans_flg = false;
        }
        if token.retrans_flg == 0 {
            self.retrans_flg_count += 1;
        } else {
            self.retrans_flg_count = 0;
        }
        if self.retrans_flg_count == 2 {
            self.install_seq = token.seq;
        }
        if self.retrans_flg_count >= 3 && seq::le(self.install_seq, token.aru) {
            self.rotation_counter += 1;
        } else {
            self.rotation_counter = 0;
        }
        let complete = self.rotation_counter == 2;
        if complete {
            self.rotation_counter = 0;
            self.retrans_flg_count = 0;
        }
        complete
    }
}
