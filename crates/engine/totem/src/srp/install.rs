//! Installs a new ring once its members agree.
//!
//! In COMMIT, the commit token collects how far each member has received and delivered the messages
//! of its old ring. In RECOVERY, the members exchange the old messages that some of them missed.
//! Entering OPERATIONAL delivers those messages and the two configuration changes (transitional and
//! regular). *Survivors* are the members of our old ring that are also in the new one.
//!
//! Source: `spec/totem.md` §5.5, §5.6.

use super::deliver::Item;
use super::{ConfigChange, ConfigKind, Event, Output, Recovery, SavedRing, Srp, State, Timer};
use crate::wire::{CommitEntry, CommitToken, Kind, MCAST_LEN, Message, Token};
use crate::{RingId, seq};
use base::{NodeId, Time};
use std::time::Duration;

impl Srp {
    pub(super) fn create_commit_token(&mut self, now: Time) {
        self.event(Event::CreatingCommitToken);
        let mut members = self.gathering.candidates();
        members.sort();
        members.dedup();
        // Like upstream, advance the ring sequence number by 4 for each ring.
        let token = CommitToken {
            ring_id: RingId { rep: self.me, seq: self.gathering.highest_ring_seq.wrapping_add(4) },
            entries: vec![CommitEntry::default(); members.len()],
            members,
            ..CommitToken::default()
        };
        self.enter_commit(now, token);
    }

    fn enter_commit(&mut self, now: Time, mut token: CommitToken) {
        if self.saved.is_none() {
            self.old_ring_id = self.ring_id;
            let saved = SavedRing { aru: self.store.aru, high_seq: self.store.high_seq };
            self.saved = Some(saved);
            self.event(Event::SavingState { aru: saved.aru, high_seq: saved.high_seq });
        }
        let aru = self.saved.map_or(self.store.aru, |saved| saved.aru);
        self.new_memb = token.members.clone();
        let index = token.memb_index as usize;
        let Some(own) = token.entries.get_mut(index) else { return };
        let received_all = self.store.aru == self.store.high_seq;
        *own = CommitEntry {
            ring_id: self.old_ring_id,
            aru,
            high_delivered: self.store.high_delivered(),
            received_flg: u32::from(received_all),
        };
        // A member of our old ring whose `aru` is below another's lacks messages.
        let filled = &mut token.entries[..=index];
        let old_ring = self.old_ring_id;
        let high_aru =
            filled.iter().filter(|e| e.ring_id == old_ring).map(|e| e.aru).max().unwrap_or(aru);
        for entry in filled.iter_mut().filter(|e| e.ring_id == old_ring && e.aru < high_aru) {
            entry.received_flg = 0;
        }
        token.memb_index += 1;

        for timer in [Timer::Join, Timer::SendJoin, Timer::Consensus] {
            self.timers.cancel(timer);
        }
        self.ring_id = token.ring_id;
        self.gathering.highest_ring_seq = token.ring_id.seq;
        self.event(Event::StoringRingSeq(token.ring_id.seq));
        self.outputs.push_back(Output::Persist { ring_seq: token.ring_id.seq });
        self.event(Event::EnteringCommit);
        self.state = State::Commit;
        self.stats.commit_entered += 1;
        self.send_commit_token(now, token);
        self.start_token_timers(now);
    }

    /// Forwards the commit token and keeps a copy.
    pub(super) fn send_commit_token(&mut self, now: Time, mut token: CommitToken) {
        token.token_seq = token.token_seq.wrapping_add(1);
        self.stats.memb_commit_token_tx += 1;
        self.store_token(&Message::Commit(token), Kind::Commit);
        self.forward_token(now, Duration::ZERO);
    }

    pub(super) fn on_commit_token(&mut self, now: Time, token: CommitToken) {
        if !self.gathering.is_plausible_ring_seq(token.ring_id.seq) {
            self.stats.rx_msg_dropped += 1;
            return;
        }
        self.event(Event::CommitTokenReceived);
        let complete = token.memb_index as usize == token.members.len();
        match self.state {
            State::Operational => {}
            State::Gather => {
                let mut expected = self.gathering.candidates();
                expected.sort();
                let is_our_turn = token.members.get(token.memb_index as usize) == Some(&self.me);
                let is_valid = token.ring_id.rep != NodeId(0)
                    && token.members.is_sorted_by(|a, b| a < b)
                    && token.members == expected;
                if is_our_turn && is_valid && token.ring_id.seq > self.ring_id.seq {
                    self.enter_commit(now, token);
                }
            }
            State::Commit => {
                if complete && token.ring_id == self.ring_id && token.members == self.new_memb {
                    self.enter_recovery(now, token);
                }
            }
            State::Recovery => {
                if self.is_rep()
                    && token.ring_id == self.ring_id
                    && !self.recovery.initial_token_sent()
                    // Otherwise it is a copy from the first rotation.
                    && token.token_seq != self.recovery.commit_token_seq
                {
                    self.send_initial_token(now);
                }
            }
        }
    }

    pub(super) fn enter_recovery(&mut self, now: Time, token: CommitToken) {
        self.discard_tokens = false;
        self.store.start_recovery(self.first.message);
        self.recovery = Recovery::default();
        self.recovery.commit_token_seq = token.token_seq;
        self.rotation.restart(self.first);

        self.trans_memb = self
            .memb
            .iter()
            .copied()
            .filter(|node| {
                token.members.iter().position(|id| id == node).is_some_and(|at| {
                    token.entries.get(at).is_some_and(|e| e.ring_id == self.old_ring_id)
                })
            })
            .collect();
        for (index, node) in self.trans_memb.clone().into_iter().enumerate() {
            self.event(Event::TransMember { index, node });
        }
        for (index, (node, entry)) in token.members.iter().zip(&token.entries).enumerate() {
            self.event(Event::Position {
                index,
                node: *node,
                ring_id: entry.ring_id,
                aru: entry.aru,
                high_delivered: entry.high_delivered,
                received: entry.received_flg,
            });
        }
        self.originate_old_messages(&token);
        self.outputs.push_back(Output::Processors(token.members.len()));
        self.send_commit_token(now, token);

        self.hold.must_request_token = false;
        self.start_token_timers(now);
        self.event(Event::EnteringRecovery);
        self.state = State::Recovery;
        self.stats.recovery_entered += 1;
    }

    /// Queues every old message that one of the survivors may lack.
    fn originate_old_messages(&mut self, token: &CommitToken) {
        let Some(saved) = self.saved else { return };
        let trans = || {
            token.members.iter().zip(&token.entries).filter(|(node, entry)| {
                self.trans_memb.contains(node) && entry.ring_id == self.old_ring_id
            })
        };
        if trans().all(|(_, entry)| entry.received_flg != 0) {
            self.event(Event::NoRecoveryNeeded);
            return;
        }
        let low = trans().map(|(_, entry)| entry.aru).fold(saved.high_seq, seq::min);
        if saved.high_seq == low {
            self.event(Event::NoRecoveryNeeded);
            return;
        }
        let queued: Vec<Vec<u8>> = self
            .store
            .queue(State::Operational)
            .range(low, saved.high_seq)
            .map(|(_, packet)| {
                let mut wrapped = Vec::with_capacity(MCAST_LEN + packet.len());
                wrapped.resize(MCAST_LEN, 0);
                wrapped.extend_from_slice(packet);
                wrapped
            })
            .collect();
        let first = low.wrapping_add(1);
        self.event(Event::CopyingOldMessages { first, last: saved.high_seq });
        self.event(Event::OriginatedInRecovery(queued.len()));
        self.recovery.outgoing.extend(queued);
    }

    /// The representative sends the new ring's first token after two rotations of the commit token.
    pub(super) fn send_initial_token(&mut self, now: Time) {
        self.event(Event::InitialToken);
        let token = Token {
            seq: self.first.message,
            token_seq: self.first.token,
            // Counts as below sequence number 0: see the `seq` module.
            aru: self.first.message.wrapping_sub(1),
            aru_addr: self.me.0,
            ring_id: self.ring_id,
            retrans_flg: self.recovery.note_initial_token(),
            ..Token::default()
        };
        self.stats.orf_token_tx += 1;
        self.store_token(&Message::Token(token), Kind::Token);
        self.forward_token(now, Duration::ZERO);
        self.start_token_timers(now);
    }

    /// Abandons a ring that did not become operational, and restores the old ring's counters.
    pub(super) fn abort_recovery(&mut self) {
        if self.state != State::Recovery {
            return;
        }
        if let Some(saved) = self.saved {
            self.store.aru = saved.aru;
            self.store.high_seq = saved.high_seq;
            self.event(Event::RestoringState { aru: saved.aru, high_seq: saved.high_seq });
        }
    }

    pub(super) fn enter_operational(&mut self, now: Time) {
        let old = self.saved.take();
        self.event(Event::ResettingState);
        let mut old_high = old.map_or(self.store.high_seq, |saved| saved.high_seq);
        let last_recovered = self.store.move_recovered(&mut old_high, self.old_ring_id, &self.memb);

        // Deliver the old ring's messages up to the first gap.
        self.store.deliver_contiguous(old_high, &mut self.delivery);
        let minus = |a: &[NodeId], b: &[NodeId]| -> Vec<NodeId> {
            a.iter().copied().filter(|id| !b.contains(id)).collect()
        };
        let left = minus(&self.memb, &self.trans_memb);
        let joined = minus(&self.new_memb, &self.trans_memb);
        self.delays.ring_formed(now, left.is_empty());
        let was_blocked = |at: Time| now.since(at) >= self.config.token * 9 / 10;
        let was_stalled = self.visited_at.take().is_some_and(was_blocked);
        if was_stalled {
            self.outputs.push_back(Output::Stalled);
        }
        self.memb = self.new_memb.clone();
        self.delivery.push(Item::Config(ConfigChange {
            kind: ConfigKind::Transitional,
            ring_id: self.ring_id,
            members: self.trans_memb.clone(),
            left: left.clone(),
            joined: Vec::new(),
        }));
        self.delivery.push(Item::QueueTransitional);
        self.send.membership_changed();
        // After a gap, deliver only the survivors' messages. Those of other nodes may depend on the
        // lost message.
        self.store.deliver_survivors(old_high, &self.trans_memb, &mut self.delivery);
        self.delivery.push(Item::AssembleTransitional);
        self.delivery.push(Item::Config(ConfigChange {
            kind: ConfigKind::Regular,
            ring_id: self.ring_id,
            members: self.memb.clone(),
            left: Vec::new(),
            joined: joined.clone(),
        }));

        self.store.finish_recovery(last_recovered);
        self.recovery.outgoing.clear();
        self.rotation.last_aru = self.first.message;
        self.merge_guard.has_failed_merge = false;
        if self.gathering.has_failed_nodes() {
            self.merge_guard.start_ignoring(now, &self.config, was_stalled);
            if was_stalled && self.memb.len() > 1 && joined.is_empty() && left.is_empty() {
                self.merge_guard.note_failed_merge(now, &self.config);
            }
        }
        self.gathering.finish(&self.new_memb);

        self.event(Event::EnteringOperational);
        let left_unannounced: Vec<NodeId> =
            left.iter().copied().filter(|id| !self.gathering.leavers.contains(id)).collect();
        // Logged after the services' lines about the change, as upstream does.
        let formed = Event::NewMembership {
            ring_id: self.ring_id,
            joined,
            left,
            failed: left_unannounced.clone(),
        };
        self.delivery.push(Item::Event(formed));
        if !left_unannounced.is_empty() {
            self.delivery.push(Item::Event(Event::LeaveMessageMissing(left_unannounced)));
        }
        self.gathering.leavers.clear();
        self.state = State::Operational;
        self.merge_guard.reset_rounds();
        self.old_ring_id = self.ring_id;
        self.restart_pause(now);
        self.stats.operational_entered += 1;
        self.stats.continuous_gather = 0;
    }
}
