//! Keeps sent and received frames by sequence number until every member has them.
//!
//! Source: `spec/totem.md` §6.

use super::State;
use super::deliver::{DeliveryQueue, Item};
use crate::pool::Pool;
use crate::sort_queue::SortQueue;
use crate::wire::{MAX_RTR, MCAST_LEN, McastHeader, RtrItem, Token};
use crate::{Config, RingId, seq};
use base::NodeId;

/// How far beyond `aru` to scan for missing messages. This is far more than one token can request.
const MISSING_SCAN: u32 = 1024;

#[derive(Debug, Default)]
pub(super) struct FrameStore {
    /// Frames of the last operational ring.
    regular: SortQueue,
    /// Frames of the ring that is in RECOVERY.
    recovery: SortQueue,
    high_delivered: u32,
    last_released: u32,
    /// "All received up to": no frame up to this number is missing on this node.
    pub(super) aru: u32,
    /// The highest sequence number sent or received.
    pub(super) high_seq: u32,
    pub(super) pool: Pool,
}

impl FrameStore {
    pub(super) fn high_delivered(&self) -> u32 {
        self.high_delivered
    }

    pub(super) fn last_released(&self) -> u32 {
        self.last_released
    }

    pub(super) fn queue(&self, state: State) -> &SortQueue {
        if state == State::Recovery { &self.recovery } else { &self.regular }
    }

    pub(super) fn queue_mut(&mut self, state: State) -> &mut SortQueue {
        if state == State::Recovery { &mut self.recovery } else { &mut self.regular }
    }

    /// Stores a received frame. Returns false if it is a duplicate or out of range.
    pub(super) fn receive(&mut self, state: State, number: u32, packet: &[u8]) -> bool {
        let queue = self.queue(state);
        if !queue.in_range(number) || queue.contains(number) {
            return false;
        }
        let packet = self.pool.copy_of(packet);
        self.queue_mut(state).insert(number, packet);
        self.high_seq = seq::max(self.high_seq, number);
        self.update_aru(state);
        true
    }

    /// Advances `aru` to the next gap.
    pub(super) fn update_aru(&mut self, state: State) {
        while self.queue(state).contains(self.aru.wrapping_add(1)) {
            self.aru = self.aru.wrapping_add(1);
        }
    }

    /// Delivers frames up to `last` or the first gap.
    pub(super) fn deliver_contiguous(&mut self, last: u32, delivery: &mut DeliveryQueue) {
        while self.high_delivered != last {
            let next = self.high_delivered.wrapping_add(1);
            let Some(packet) = self.regular.get(next) else { break };
            delivery.push(Item::Frame(packet.clone()));
            self.high_delivered = next;
        }
    }

    /// Delivers the remaining frames up to `last`, skipping gaps and frames of nodes that left.
    pub(super) fn deliver_survivors(
        &mut self,
        last: u32,
        survivors: &[NodeId],
        delivery: &mut DeliveryQueue,
    ) {
        for (_, packet) in self.regular.range(self.high_delivered, last) {
            let survivor = McastHeader::of_packet(packet)
                .is_some_and(|(_, mcast)| survivors.contains(&mcast.system_from));
            if survivor {
                delivery.push(Item::Frame(packet.clone()));
            }
        }
        self.high_delivered = last;
    }

    /// Releases the frames that all members have and this node has delivered.
    pub(super) fn free_messages(&mut self, token_aru: u32, last_aru: u32) {
        let all_have = seq::min(seq::min(token_aru, last_aru), self.high_delivered);
        if seq::lt(self.last_released, all_have) {
            let pool = &mut self.pool;
            self.regular.release(all_have, |packet| pool.recycle(packet));
            self.last_released = self.regular.released();
        }
    }

    /// Requests retransmission of frames that have been missing for `miss_count_const` rotations.
    pub(super) fn request_missing(&mut self, token: &mut Token, state: State, config: &Config) {
        let mut number = self.aru;
        let queue = self.queue_mut(state);
        let horizon = number.wrapping_add(MISSING_SCAN);
        while seq::lt(number, token.seq) && number != horizon && token.rtr.len() < MAX_RTR {
            number = number.wrapping_add(1);
            if !queue.in_range(number) {
                break;
            }
            if queue.contains(number) || queue.miss(number) < config.miss_count_const {
                continue;
            }
            if !token.rtr.iter().any(|item| item.seq == number) {
                token.rtr.push(RtrItem { ring_id: token.ring_id, seq: number });
            }
        }
    }

    pub(super) fn start_recovery(&mut self, first: u32) {
        self.recovery = SortQueue::new(first);
        (self.aru, self.high_seq, self.last_released) = (first, first, first);
    }

    /// Moves recovered frames of our old ring into the regular queue. Raises `old_high`, the old
    /// ring's highest sequence number, to cover them. Returns the new ring's sequence number of the
    /// last recovery frame.
    ///
    /// Another member may already be operational and sending new messages. Recovery therefore ends
    /// at the last *encapsulated* frame, not at the last stored one.
    pub(super) fn move_recovered(
        &mut self,
        old_high: &mut u32,
        old_ring: RingId,
        old_members: &[NodeId],
    ) -> u32 {
        let mut last = self.recovery.released();
        let mut moved = Vec::new();
        for (number, packet) in self.recovery.range(last, self.aru) {
            let Some((header, _)) = McastHeader::of_packet(packet) else { continue };
            if header.encapsulated != McastHeader::ENCAPSULATED {
                continue;
            }
            last = number;
            let inner = packet.slice(MCAST_LEN..packet.len());
            if let Some((header, old)) = McastHeader::of_packet(&inner)
                && old.ring_id == old_ring
                && old_members.contains(&NodeId(header.nodeid))
            {
                moved.push((old.seq, inner));
            }
        }
        for (number, packet) in moved {
            if self.regular.insert(number, packet) {
                *old_high = seq::max(*old_high, number);
            }
        }
        last
    }

    /// Makes the recovery queue the regular queue.
    pub(super) fn finish_recovery(&mut self, last_recovered: u32) {
        self.regular = std::mem::take(&mut self.recovery);
        self.regular.release(last_recovered, drop);
        self.high_delivered = last_recovered;
        self.last_released = last_recovered;
    }

    pub(super) fn shrink(&mut self) {
        self.pool.clear();
        self.regular.shrink();
        self.recovery.shrink();
    }
}
