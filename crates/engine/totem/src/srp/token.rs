//! Token handling: validate it, hold it, retransmit, send, request missing frames and forward it.
//!
//! Source: `spec/totem.md` §6.

use super::hold::{BATCH_FRAMES, RingView};
use super::{Event, GatherReason, Output, Srp, State, Suspicion, Timer};
use crate::Bytes;
use crate::seq;
use crate::sort_queue::SORT_QUEUE_SIZE;
use crate::wire::{self, Kind, McastHeader, Message, Token, seal_mcast};
use base::{NodeId, Time};
use std::time::Duration;

/// Spare buffers are released after this much time without messages. Under load they are kept,
/// because getting memory from the kernel for each large message costs more than sending it.
const IDLE_AFTER: Duration = Duration::from_millis(500);
/// A frame that this node can repeat in smaller packets has arrived after this time.
const OWN_SIZE_TIME: Duration = Duration::from_secs(1);

impl Srp {
    pub(super) fn on_token(&mut self, now: Time, token: Token) {
        if self.discard_tokens || !matches!(self.state, State::Operational | State::Recovery) {
            return;
        }
        // Drop foreign and duplicate tokens before they affect idle detection. (Upstream counts an
        // idle rotation first, and drops them afterwards.)
        if token.ring_id != self.ring_id || seq::le(token.token_seq, self.rotation.token_seq) {
            return;
        }
        // `seq` never decreases. A second token with a lower one would reuse sequence numbers, and
        // both tokens would keep circulating.
        if seq::lt(token.seq, self.rotation.last_seq) || !self.is_plausible(&token) {
            self.stats.rx_msg_dropped += 1;
            return;
        }
        self.rotation.token_seq = token.token_seq;
        self.early.token_returned(now);
        self.timers.cancel(Timer::EarlyRetransmit);
        self.timers.cancel(Timer::RequestToken);
        if self.state == State::Operational {
            self.merge_guard.count_round();
            self.visited_at = Some(now);
        }
        if self.is_measuring() {
            self.delays.token_received(now, self.config.hold, self.config.token);
        }
        self.count_idle_rotation(now, &token);
        self.hold(now, token);
    }

    /// Performs this node's part of the rotation and forwards the token.
    pub(super) fn process_token(&mut self, now: Time, mut token: Token) {
        if self.state == State::Operational {
            self.store.free_messages(token.aru, self.rotation.last_aru);
        }

        let last_aru = std::mem::replace(&mut self.rotation.last_aru, token.aru);
        let waiting = match self.state {
            State::Recovery => self.recovery.outgoing.len(),
            State::Operational | State::Gather | State::Commit => self.send.backlog(),
        };
        let mut allowed = self.rotation.flow_control(&mut token, waiting, &self.config);
        if !token.rtr.is_empty() {
            self.note_loss(now);
        }
        let retransmitted = self.retransmit(&mut token, &mut allowed);
        // Send nothing new if the frames of one more rotation might not fit into the sort queue.
        let horizon = self
            .store
            .last_released()
            .wrapping_add(SORT_QUEUE_SIZE)
            .wrapping_sub(allowed)
            .wrapping_sub(self.config.window_size);
        if seq::lt(horizon, token.seq) {
            allowed = 0;
        }
        self.store.request_missing(&mut token, self.state, &self.config);
        let sent = retransmitted + self.send_new(now, &mut token, allowed);
        self.rotation.account(&mut token, sent);
        if self.rotation.update_token_aru(
            &mut token,
            last_aru,
            self.store.aru,
            self.me,
            &self.config,
        ) && self.rotation.has_waited_for_transport(now, self.receive_grace)
        {
            self.fail_to_receive(now);
            return;
        }
        if self.rotation.is_stuck(now, &self.config) {
            self.outputs.push_back(Output::Suspect(Suspicion::Size));
            if self.rotation.has_waited_for_transport(now, OWN_SIZE_TIME) {
                self.outputs.push_back(Output::Suspect(Suspicion::SizeOfPeer));
            }
            // The member that answers the request may be one whose packets stay too large.
            let missing = self.store.queue(self.state).get(token.aru.wrapping_add(1));
            self.outputs.extend(missing.cloned().map(Output::Multicast));
        }

        token.token_seq = token.token_seq.wrapping_add(1);
        let is_silent = self.rotation.is_silent(&token, &self.config);
        let recovered =
            self.state == State::Recovery && self.recovery.on_token(&mut token, is_silent);
        self.token_times.note(now, now, token.backlog);
        self.store_token(&Message::Token(token), Kind::Token);
        if recovered {
            self.enter_operational(now);
        }
        let hold_elsewhere = self.ring_view().longest_hold_elsewhere();
        self.forward_token(now, hold_elsewhere);
        if self.is_measuring() {
            self.delays.token_forwarded(now, hold_elsewhere);
        }
        self.hold.must_request_token =
            !self.is_rep() && self.rotation.seq_unchanged > 0 && sent == 0;
        if self.state == State::Operational {
            self.store.deliver_contiguous(self.store.high_seq, &mut self.delivery);
        }
        match self.config.heartbeat() {
            Some(timeout) => self.timers.set(Timer::Heartbeat, now + timeout),
            None => self.timers.cancel(Timer::Heartbeat),
        }
    }

    /// Whether token delays are recorded now.
    fn is_measuring(&self) -> bool {
        self.state == State::Operational && self.memb.len() > 1
    }

    /// Whether members of this ring could have written the token. Members never send more than the
    /// others can store. Only the node in `aru_addr` raises `aru`, so a non-member there would
    /// stall the ring.
    fn is_plausible(&self, token: &Token) -> bool {
        // Other members may have released more frames than this node.
        token.seq.wrapping_sub(self.store.last_released()) <= SORT_QUEUE_SIZE * 2
            && (token.aru_addr == 0 || self.new_memb.contains(&NodeId(token.aru_addr)))
    }

    /// Counts idle rotations, in which the token's `seq` did not change.
    fn count_idle_rotation(&mut self, now: Time, token: &Token) {
        self.note_idle(now, token.seq != self.rotation.last_seq);
        if token.seq == self.rotation.last_seq {
            // Announce this ring to other rings, unless a member sends a message first.
            if !self.timers.is_running(Timer::Merge) {
                self.timers.set(Timer::Merge, now + self.config.merge);
            }
            self.rotation.seq_unchanged = self.rotation.seq_unchanged.saturating_add(1);
            self.hold.recount_in_flight(&self.send);
        } else {
            self.timers.cancel(Timer::Merge);
            self.hold.note_activity(now);
            self.rotation.seq_unchanged = 0;
        }
        self.rotation.last_seq = token.seq;
    }

    /// Retransmits the requested frames that this node has.
    fn retransmit(&mut self, token: &mut Token, allowed: &mut u32) -> u32 {
        if token.rtr.is_empty() {
            return 0;
        }
        self.event(Event::RetransmitList(token.rtr.iter().map(|item| item.seq).collect()));
        let queue = self.store.queue(self.state);
        let mut sent = 0;
        let outputs = &mut self.outputs;
        let (ring_id, last) = (self.ring_id, token.seq);
        token.rtr.retain(|item| {
            // No member would ever remove a request for a frame that was never sent or is already
            // released.
            let is_plausible = seq::le(item.seq, last) && queue.in_range(item.seq);
            if item.ring_id != ring_id || !is_plausible {
                return false;
            }
            let Some(packet) = queue.get(item.seq).filter(|_| sent < *allowed) else {
                return true;
            };
            outputs.push_back(Output::Multicast(packet.clone()));
            sent += 1;
            false
        });
        *allowed -= sent;
        self.stats.mcast_retx += u64::from(sent);
        sent
    }

    /// Numbers and sends up to `allowed` queued frames.
    fn send_new(&mut self, now: Time, token: &mut Token, allowed: u32) -> u32 {
        let recovering = self.state == State::Recovery;
        let mut sent = 0;
        while sent < allowed {
            let (packet, encapsulated) = if recovering {
                (self.recovery.outgoing.pop_front(), McastHeader::ENCAPSULATED)
            } else {
                let frame = self.send.next_frame(allowed - sent, &mut self.store.pool);
                (frame, McastHeader::PLAIN)
            };
            let Some(mut packet) = packet else { break };
            token.seq = token.seq.wrapping_add(1);
            let mcast = McastHeader {
                system_from: self.me,
                seq: token.seq,
                this_seqno: self.this_seqno,
                ring_id: self.ring_id,
                node_id: 0,
                guarantee: 0,
            };
            self.this_seqno = self.this_seqno.wrapping_add(1);
            seal_mcast(&mut packet, encapsulated, &mcast);
            let packet = Bytes::from(packet);
            self.store.queue_mut(self.state).insert(token.seq, packet.clone());
            self.outputs.push_back(Output::Multicast(packet));
            sent += 1;
        }
        if sent > 0 {
            self.stats.mcast_tx += u64::from(sent);
            self.store.high_seq = token.seq;
            if recovering {
                self.timers.set(Timer::TokenRetransmit, now + self.config.token_retransmit);
            }
        }
        self.store.update_aru(self.state);
        sent
    }

    fn fail_to_receive(&mut self, now: Time) {
        self.event(Event::FailedToReceive);
        self.gathering.fail_to_receive();
        self.abort_recovery();
        self.enter_gather(now, GatherReason::FailedToReceive);
    }

    /// (Re)starts the timers for token loss, the token warning and token retransmission.
    pub(super) fn start_token_timers(&mut self, now: Time) {
        self.timers.set(Timer::TokenLoss, now + self.config.token);
        if self.config.token_warning > 0 {
            let span = self.config.token * self.config.token_warning / 100;
            self.timers.set(Timer::TokenWarning, now + span);
        }
        if self.state != State::Gather {
            self.timers.set(Timer::TokenRetransmit, now + self.config.token_retransmit);
        }
    }

    /// Whether this node's messages are piling up, so that the caller should batch client requests.
    pub fn is_flooded(&self, now: Time) -> bool {
        self.state == State::Operational && self.hold.is_flooded(now)
    }

    /// Whether enough frames are queued for the next token visit.
    pub fn has_full_batch(&self) -> bool {
        self.send.backlog() >= BATCH_FRAMES
    }

    /// Sets how long a member that misses a frame waits for the transport to find a smaller MTU,
    /// before it leaves the ring with "FAILED TO RECEIVE".
    pub fn set_receive_grace(&mut self, grace: Duration) {
        self.receive_grace = grace;
    }

    /// Sets the minimum interval at which this node forwards the token; 0 disables it. The value is
    /// capped so that the token is not considered lost even if all members delay it. It does not
    /// apply while a ring forms.
    pub fn set_token_delay(&mut self, token_delay: Duration) {
        if self.hold.set_token_delay(token_delay) {
            self.timers.set(Timer::TokenHold, Time::ZERO);
        }
    }

    /// Holds a token that has just arrived, or processes it now if there is no reason to wait.
    pub(super) fn hold(&mut self, now: Time, token: Token) {
        let back_off = self.hold.back_off(now, &token, &self.ring_view());
        self.hold.put_token(token, now + back_off);
        self.start_token_timers(now);
        self.release_token_if_due(now);
    }

    fn ring_view(&self) -> RingView<'_> {
        RingView {
            config: &self.config,
            send: &self.send,
            members: self.memb.len(),
            is_rep: self.is_rep(),
            is_operational: self.state == State::Operational,
            idle_rotations: self.rotation.seq_unchanged,
        }
    }

    /// Processes the held token if its hold time has ended.
    pub(super) fn release_token_if_due(&mut self, now: Time) {
        if !self.hold.has_token() {
            return;
        }
        let until = self.hold.held_until(now, &self.ring_view());
        if until > now {
            self.timers.cancel(Timer::Heartbeat);
            self.timers.set(Timer::TokenHold, until);
        } else {
            self.release_token(now);
        }
    }

    /// Processes the held token now. Returns false if there is none.
    pub(super) fn release_token(&mut self, now: Time) -> bool {
        self.timers.cancel(Timer::TokenHold);
        let Some(token) = self.hold.take_token(now) else { return false };
        self.process_token(now, token);
        true
    }

    /// Another member requests the token.
    pub(super) fn on_hold_cancel(&mut self, now: Time) {
        self.rotation.seq_unchanged = 0;
        self.hold.cancel_back_off(now);
        self.retransmit_for_request(now);
        self.release_token_if_due(now);
    }

    /// Releases spare buffers and emits [`Output::Idle`] after [`IDLE_AFTER`] without messages.
    /// `is_busy` is whether any member has sent since the token's last visit.
    pub(super) fn note_idle(&mut self, now: Time, is_busy: bool) {
        if is_busy {
            self.is_idle = false;
        } else if !self.is_idle && self.hold.silence(now) >= IDLE_AFTER {
            self.is_idle = true;
            self.release_buffers();
            self.outputs.push_back(Output::Idle);
        }
    }

    /// Whether [`Output::Idle`] has been emitted since the last message. If not, it will be once
    /// the ring is idle.
    pub fn is_idle(&self) -> bool {
        self.is_idle
    }

    fn release_buffers(&mut self) {
        self.store.shrink();
        self.send.shrink();
        self.delivery.shrink();
        self.outputs.shrink_to_fit();
    }
}

/// The repetitions that [`Early`](super::Early) times.
impl Srp {
    /// Sends the stored token for the first time. Another member may hold it for `hold`.
    pub(super) fn forward_token(&mut self, now: Time, hold: Duration) {
        self.send_stored_token();
        if self.new_memb.len() < 2 {
            return;
        }
        let repeat_at = self.early.forwarded(now, hold, self.config.token_retransmit);
        self.timers.set(Timer::EarlyRetransmit, repeat_at);
        self.token_due = now + self.early.overdue() + hold;
    }

    pub(super) fn retransmit_early(&mut self, now: Time) {
        if self.state == State::Gather || self.hold.has_token() {
            return;
        }
        self.send_stored_token();
        if now >= self.token_due {
            self.note_loss(now);
        }
        self.timers.set(Timer::EarlyRetransmit, self.early.repeated(now));
    }

    /// A member waits for the token, which may be lost while the ring is idle.
    pub(super) fn retransmit_for_request(&mut self, now: Time) {
        if self.state == State::Operational && self.early.is_overdue(now) {
            self.retransmit_early(now);
        }
    }

    /// This node has a message to send, and the token is elsewhere.
    pub(super) fn await_token(&mut self, now: Time) {
        if self.state == State::Operational && !self.timers.is_running(Timer::RequestToken) {
            self.timers.set(Timer::RequestToken, self.early.requested(now));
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
        self.timers.set(Timer::RequestToken, self.early.request_repeated(now));
    }

    pub(super) fn note_loss(&mut self, now: Time) {
        if self.early.note_loss(now) {
            self.outputs.push_back(Output::Suspect(Suspicion::Loss));
        }
    }
}
