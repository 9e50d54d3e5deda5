//! Turns ordered frames into ordered messages and configuration changes.
//!
//! Frames are unpacked one at a time, as the caller polls. After a membership change, the services
//! synchronise, and their frames go to separate, *transitional* assemblers. A delivered message may
//! complete the synchronisation, which changes the assemblers that the next frame goes to.
//!
//! Source: `spec/totem.md` §6.5, §8.4.

use super::hold::Hold;
use super::send::SendSide;
use super::{ConfigChange, Delivery, Event, Output, Stats};
use crate::Bytes;
use crate::pg::{Assembler, split_message};
use crate::wire::{Header, MCAST_LEN};
use base::NodeId;
use std::collections::{BTreeMap, VecDeque};

#[derive(Debug)]
pub(super) enum Item {
    /// A multicast packet of the ring.
    Frame(Bytes),
    Config(ConfigChange),
    /// A log event that must keep its position among the deliveries.
    Event(Event),
    /// Queue new messages ahead of the old ones until the synchronisation is complete.
    QueueTransitional,
    /// Use the transitional assemblers until the synchronisation is complete.
    AssembleTransitional,
}

#[derive(Debug)]
pub(super) struct DeliveryQueue {
    me: NodeId,
    items: VecDeque<Item>,
    /// Outputs from the last unpacked item that have not been polled yet.
    ready: VecDeque<Output>,
    pub(super) assemblers: BTreeMap<NodeId, Assembler>,
    trans_assemblers: BTreeMap<NodeId, Assembler>,
    assembling_trans: bool,
}

impl DeliveryQueue {
    pub(super) fn new(me: NodeId) -> DeliveryQueue {
        DeliveryQueue {
            me,
            items: VecDeque::new(),
            ready: VecDeque::new(),
            assemblers: BTreeMap::new(),
            trans_assemblers: BTreeMap::new(),
            assembling_trans: true,
        }
    }

    pub(super) fn push(&mut self, item: Item) {
        self.items.push_back(item);
    }

    /// Switches back to the normal assemblers. Returns false if they were in use already.
    pub(super) fn finish_sync(&mut self) -> bool {
        std::mem::take(&mut self.assembling_trans)
    }

    pub(super) fn shrink(&mut self) {
        self.items.shrink_to_fit();
        self.ready.shrink_to_fit();
    }

    pub(super) fn poll_output(
        &mut self,
        send: &mut SendSide,
        hold: &mut Hold,
        stats: &mut Stats,
    ) -> Option<Output> {
        loop {
            if let Some(output) = self.ready.pop_front() {
                return Some(output);
            }
            match self.items.pop_front()? {
                Item::Frame(packet) => self.unpack_frame(&packet, hold, stats),
                Item::Config(change) => {
                    for node in &change.left {
                        self.assemblers.remove(node);
                        self.trans_assemblers.remove(node);
                    }
                    return Some(Output::Config(change));
                }
                Item::Event(event) => return Some(Output::Event(event)),
                Item::QueueTransitional => send.start_sync(),
                Item::AssembleTransitional => {
                    self.assembling_trans = true;
                    self.ready.push_back(Output::Event(Event::WaitingTransAck(true)));
                }
            }
        }
    }

    fn unpack_frame(&mut self, packet: &Bytes, hold: &mut Hold, stats: &mut Stats) {
        let Ok(header) = Header::decode(packet) else { return };
        let from = NodeId(header.nodeid);
        let assemblers =
            if self.assembling_trans { &mut self.trans_assemblers } else { &mut self.assemblers };
        let mut messages = Vec::new();
        let frame = packet.slice(MCAST_LEN..packet.len());
        match assemblers.entry(from).or_default().feed(&frame, header.order, &mut messages) {
            Ok(true) => {}
            Ok(false) => {
                self.ready.push_back(Output::Event(Event::FragmentMismatch { from }));
            }
            Err(why) => {
                stats.rx_msg_dropped += 1;
                self.ready.push_back(Output::Event(Event::BadFrame { from, why }));
            }
        }
        for message in messages {
            let Some((groups, payload)) = split_message(&message, header.order) else {
                stats.rx_msg_dropped += 1;
                continue;
            };
            let foreign_order = header.order.is_foreign();
            if from == self.me {
                hold.note_own_delivery();
            }
            self.ready.push_back(Output::Deliver(Delivery {
                from,
                groups,
                payload,
                foreign_order,
            }));
        }
    }
}
