//! What the layer above asks: send this, may I, how full is it; the synchronisation is done; tell
//! me when the token has passed. Source: `spec/totem.md` §6.4, §8.5, §8.6.

use super::{Event, Guarantee, Output, Srp};
use crate::pg::{Admission, QueueLevel, SendQueue, group_header};
use crate::wire::{self, Header, Kind, MCAST_LEN, Message};
use base::Time;

/// Frame overhead that admission reckons with (upstream's constant).
const ADMISSION_OVERHEAD: usize = 24;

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
            self.active_queue().push(&header, std::mem::take(payload));
            self.note_queued(now);
            self.want_token(now);
        }
        admission
    }

    /// Whether a message of `size` bytes would be taken now.
    pub fn admit(&self, size: usize) -> Admission {
        let mtu = self.config.net_mtu;
        let per_frame = mtu.saturating_sub(ADMISSION_OVERHEAD).max(1);
        let limit = (self.config.queue_slots().saturating_sub(3)) * per_frame;
        if size >= limit {
            return Admission::TooBig;
        }
        let needed = size / per_frame + 1;
        if needed > self.queue_available() { Admission::Full } else { Admission::Room(needed) }
    }

    /// Reserves room for a request that is about to be handled; pair with
    /// [`release`](Self::release) of the same number of slots.
    pub fn reserve(&mut self, size: usize) -> Admission {
        let admission = self.admit(size);
        if let Admission::Room(slots) = admission {
            self.reserved += slots;
        }
        admission
    }

    /// Gives reserved slots back.
    pub fn release(&mut self, slots: usize) {
        self.reserved = self.reserved.saturating_sub(slots);
    }

    /// Slots reserved (`stats.pg.msg_reserved`).
    pub fn reserved(&self) -> usize {
        self.reserved
    }

    /// Free slots of the queue that is in use (`stats.pg.msg_queue_avail`).
    pub fn queue_available(&self) -> usize {
        let queue = if self.waiting_trans_ack { &self.trans_queue } else { &self.normal_queue };
        self.config.queue_slots().saturating_sub(queue.frames() + 2)
    }

    /// How full the queue is, for the clients' flow control. Ask after each call that may have
    /// changed it: the answer remembers the last one.
    pub fn queue_level(&mut self) -> QueueLevel {
        let slots = self.config.queue_slots() as i64;
        let free = self.queue_available() as i64 - self.reserved as i64;
        self.level = self.level.next(100 - free * 100 / slots.max(1));
        self.level
    }

    /// Whether messages are held back until the synchronisation is complete.
    pub fn waiting_trans_ack(&self) -> bool {
        self.waiting_trans_ack
    }

    /// The synchronisation of the services is complete: application messages flow again.
    pub fn trans_ack(&mut self, now: Time) {
        if !self.waiting_trans_ack && !self.assembling_trans {
            return;
        }
        self.waiting_trans_ack = false;
        self.assembling_trans = false;
        self.event(Event::WaitingTransAck(false));
        // What the services still had to say must not wait for the next change of membership.
        self.normal_queue.append(&mut self.trans_queue);
        if !self.normal_queue.is_empty() {
            self.want_token(now);
        }
    }

    pub(super) fn active_queue(&mut self) -> &mut SendQueue {
        if self.waiting_trans_ack { &mut self.trans_queue } else { &mut self.normal_queue }
    }

    /// How many frames the token will find. A new ring stops application messages at once, even
    /// before the shell has polled that far.
    pub(super) fn backlog(&self) -> usize {
        let held_back = self.waiting_trans_ack || self.trans_pending;
        if held_back { self.trans_queue.frames() } else { self.normal_queue.frames() }
    }

    /// The next frame to be sent, with room for its headers.
    pub(super) fn next_frame(&mut self, frames_left: u32) -> Option<Vec<u8>> {
        let held_back = self.waiting_trans_ack || self.trans_pending;
        let queue = if held_back { &mut self.trans_queue } else { &mut self.normal_queue };
        queue.next_frame(MCAST_LEN, frames_left, || self.pool.take())
    }

    /// There is something for the token to do: use it if it is here, call for it if it may rest.
    fn want_token(&mut self, now: Time) {
        if self.has_token() {
            self.go_on(now);
        } else if std::mem::take(&mut self.must_call) {
            self.stats.token_hold_cancel_tx += 1;
            let message = Message::HoldCancel { ring_id: self.ring_id };
            let to = self.ring_id.rep;
            let packet = wire::encode(&Header::own(Kind::HoldCancel, self.me, to.0), &message);
            self.outputs.push_back(Output::Unicast { to, packet: packet.into() });
        }
    }
}
