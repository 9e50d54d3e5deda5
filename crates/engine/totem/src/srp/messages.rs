//! Queues messages from the layer above for sending, and accepts frames from other members.
//!
//! Source: `spec/totem.md` §6.4, §6.5, §8.5, §8.6.

use super::{Event, Guarantee, Output, Srp, State};
use crate::pg::{Admission, QueueLevel, group_header};
use crate::wire::{self, Header, Kind, McastHeader, Message};
use base::{NodeId, Time};

impl Srp {
    /// Queues a message to a group. It comes back as [`Output::Deliver`] on every member, this
    /// one included. [`Admission::Room`] means it is queued, and `payload` was taken; otherwise
    /// nothing happened.
    pub fn multicast(
        &mut self,
        now: Time,
        _guarantee: Guarantee,
        group: &[u8],
        payload: &mut Vec<u8>,
    ) -> Admission {
        let header = group_header(group);
        let admission = self.admit(header.len() + payload.len());
        if let Admission::Room(_) = admission {
            self.send.active_queue().push(&header, std::mem::take(payload));
            self.hold.note_queued(now);
            self.request_token(now);
        }
        admission
    }

    /// Whether a message of `size` bytes would be accepted now.
    pub fn admit(&self, size: usize) -> Admission {
        self.send.admit(size, &self.config)
    }

    /// Reserves room for a request that is about to be handled; pair with
    /// [`release`](Self::release) of the same number of slots.
    pub fn reserve(&mut self, size: usize) -> Admission {
        self.send.reserve(size, &self.config)
    }

    /// Gives reserved slots back.
    pub fn release(&mut self, slots: usize) {
        self.send.release(slots);
    }

    /// Slots reserved (`stats.pg.msg_reserved`).
    pub fn reserved(&self) -> usize {
        self.send.reserved()
    }

    /// Free slots of the queue that is in use (`stats.pg.msg_queue_avail`).
    pub fn queue_available(&self) -> usize {
        self.send.queue_available(&self.config)
    }

    /// The queue's fill level, for flow control of clients. It has hysteresis, so call this after
    /// every operation that may have changed the queue.
    pub fn queue_level(&mut self) -> QueueLevel {
        self.send.queue_level(&self.config)
    }

    /// Whether application messages are held back because the services are still synchronising
    /// after a membership change. [`trans_ack`](Self::trans_ack) ends this.
    pub fn waiting_trans_ack(&self) -> bool {
        self.send.waiting_trans_ack()
    }

    /// The synchronisation of the services is complete: application messages flow again.
    pub fn trans_ack(&mut self, now: Time) {
        let was_assembling = self.delivery.finish_sync();
        if !self.send.waiting_trans_ack() && !was_assembling {
            return;
        }
        self.event(Event::WaitingTransAck(false));
        if self.send.finish_sync() {
            self.request_token(now);
        }
    }

    /// Processes the token if this node holds it, or requests it if the representative may be
    /// holding it.
    fn request_token(&mut self, now: Time) {
        if self.hold.has_token() {
            return self.release_token_if_due(now);
        }
        self.await_token(now);
        if std::mem::take(&mut self.hold.must_request_token) {
            self.stats.token_hold_cancel_tx += 1;
            let message = Message::HoldCancel { ring_id: self.ring_id };
            let to = self.ring_id.rep;
            let packet = wire::encode(&Header::own(Kind::HoldCancel, self.me, to.0), &message);
            self.outputs.push_back(Output::Unicast { to, packet: packet.into() });
        }
    }

    pub(super) fn on_mcast(&mut self, now: Time, from: NodeId, mcast: &McastHeader, packet: &[u8]) {
        if mcast.ring_id != self.ring_id {
            self.on_foreign_mcast(now, mcast);
            return;
        }
        // Each sender gets a reassembly buffer, so forged sender ids could exhaust memory.
        if !self.new_memb.contains(&from) {
            self.stats.rx_msg_dropped += 1;
            return;
        }
        let is_expected = match self.state {
            State::Operational | State::Recovery => true,
            State::Gather => self.ring_id == self.old_ring_id,
            State::Commit => false,
        };
        let is_stored = is_expected && self.store.receive(self.state, mcast.seq, packet);
        if is_stored && self.state == State::Operational {
            self.store.deliver_contiguous(self.store.high_seq, &mut self.delivery);
        }
    }
}
