//! Tracks which messages all members have received. A *position* is a message's sequence number in
//! the order of delivery.
//!
//! The engine delivers a message to its sender before the other nodes have it. If the sender is
//! then cut off, they never get it. A result is therefore released only after all members confirm
//! it.

use std::collections::BTreeMap;

use crate::ids::Process;

pub(super) struct Receipts {
    own: Process,
    /// The position that each member has confirmed to the group.
    confirmed: BTreeMap<Process, u64>,
    /// The position that this daemon has last sent.
    reported: u64,
}

impl Receipts {
    pub fn new(own: Process, members: impl Iterator<Item = Process>) -> Receipts {
        Receipts { own, confirmed: members.map(|member| (member, 0)).collect(), reported: 0 }
    }

    pub fn record(&mut self, from: Process, position: u64) {
        self.confirmed.entry(from).and_modify(|confirmed| *confirmed = position);
    }

    /// The position that all members have received, given this daemon's own.
    pub fn stable(&self, received: u64) -> u64 {
        let others = self.confirmed.iter().filter(|(member, _)| **member != self.own);
        others.map(|(_, position)| *position).fold(received, u64::min)
    }

    /// Whether this daemon has to confirm `received` now. Records it as confirmed.
    pub fn take_due(&mut self, received: u64) -> bool {
        self.confirmed.len() > 1 && std::mem::replace(&mut self.reported, received) < received
    }

    /// The members that have not confirmed a position.
    pub fn missing(&self, position: u64) -> Vec<Process> {
        let behind = self.confirmed.iter().filter(|(_, confirmed)| **confirmed < position);
        behind.map(|(member, _)| *member).collect()
    }
}
