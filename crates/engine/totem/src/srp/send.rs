//! The two send queues and their admission control.
//!
//! After a membership change the services synchronise through the transitional queue, while
//! application messages wait in the normal queue. Source: `spec/totem.md` §6.4, §8.5, §8.6.

use crate::Config;
use crate::pg::{Admission, QueueLevel, SendQueue};
use crate::pool::Pool;
use crate::wire::MCAST_LEN;

/// The frame overhead assumed by admission control (upstream's constant).
const ADMISSION_OVERHEAD: usize = 24;

#[derive(Debug)]
pub(super) struct SendSide {
    normal_queue: SendQueue,
    trans_queue: SendQueue,
    /// The services are synchronising, so `trans_queue` is in use.
    waiting_trans_ack: bool,
    /// A new ring has formed, but the caller has not polled the configuration change yet.
    trans_pending: bool,
    /// Queue slots reserved for requests that are being handled. Starts at 1, as upstream's does.
    reserved: usize,
    level: QueueLevel,
}

impl SendSide {
    pub(super) fn new(max_frame: usize) -> SendSide {
        SendSide {
            normal_queue: SendQueue::new(max_frame),
            trans_queue: SendQueue::new(max_frame),
            waiting_trans_ack: true,
            trans_pending: false,
            reserved: 1,
            level: QueueLevel::default(),
        }
    }

    pub(super) fn admit(&self, size: usize, config: &Config) -> Admission {
        let mtu = config.net_mtu;
        let per_frame = mtu.saturating_sub(ADMISSION_OVERHEAD).max(1);
        // Upstream's limit: one slot less than an empty queue has available.
        let limit = (config.queue_slots().saturating_sub(3)) * per_frame;
        if size >= limit {
            return Admission::TooBig;
        }
        let needed = size / per_frame + 1;
        if needed > self.queue_available(config) {
            Admission::Full
        } else {
            Admission::Room(needed)
        }
    }

    pub(super) fn reserve(&mut self, size: usize, config: &Config) -> Admission {
        let admission = self.admit(size, config);
        if let Admission::Room(slots) = admission {
            self.reserved += slots;
        }
        admission
    }

    pub(super) fn release(&mut self, slots: usize) {
        self.reserved = self.reserved.saturating_sub(slots);
    }

    pub(super) fn reserved(&self) -> usize {
        self.reserved
    }

    pub(super) fn queue_available(&self, config: &Config) -> usize {
        let queue = if self.waiting_trans_ack { &self.trans_queue } else { &self.normal_queue };
        // Upstream also counts two slots as unavailable.
        config.queue_slots().saturating_sub(queue.frames() + 2)
    }

    pub(super) fn queue_level(&mut self, config: &Config) -> QueueLevel {
        let slots = config.queue_slots() as i64;
        let free = self.queue_available(config) as i64 - self.reserved as i64;
        self.level = self.level.next(100 - free * 100 / slots.max(1));
        self.level
    }

    pub(super) fn waiting_trans_ack(&self) -> bool {
        self.waiting_trans_ack
    }

    pub(super) fn has_unsent(&self) -> bool {
        !self.normal_queue.is_empty() || !self.trans_queue.is_empty()
    }

    pub(super) fn active_queue(&mut self) -> &mut SendQueue {
        if self.waiting_trans_ack { &mut self.trans_queue } else { &mut self.normal_queue }
    }

    /// Frames ready for the next token visit. A new ring blocks application messages immediately,
    /// even before the caller has polled the change.
    pub(super) fn backlog(&self) -> usize {
        let held_back = self.waiting_trans_ack || self.trans_pending;
        if held_back { self.trans_queue.frames() } else { self.normal_queue.frames() }
    }

    /// The next frame to be sent, with room for its headers.
    pub(super) fn next_frame(&mut self, frames_left: u32, pool: &mut Pool) -> Option<Vec<u8>> {
        let held_back = self.waiting_trans_ack || self.trans_pending;
        let queue = if held_back { &mut self.trans_queue } else { &mut self.normal_queue };
        queue.next_frame(MCAST_LEN, frames_left, || pool.take())
    }

    pub(super) fn queued_messages(&self) -> usize {
        self.normal_queue.len() + self.trans_queue.len()
    }

    pub(super) fn membership_changed(&mut self) {
        self.trans_pending = true;
        self.normal_queue.membership_changed();
        self.trans_queue.membership_changed();
    }

    pub(super) fn start_sync(&mut self) {
        self.waiting_trans_ack = true;
        self.trans_pending = false;
    }

    /// Switches back to the normal queue. Returns whether it has messages to send.
    pub(super) fn finish_sync(&mut self) -> bool {
        self.waiting_trans_ack = false;
        // Unsent service messages must not be left until the next membership change.
        self.normal_queue.append(&mut self.trans_queue);
        !self.normal_queue.is_empty()
    }

    pub(super) fn shrink(&mut self) {
        self.normal_queue.shrink();
        self.trans_queue.shrink();
    }
}
