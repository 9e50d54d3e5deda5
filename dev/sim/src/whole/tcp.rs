//! The TCP connections between one node and the witness. A broken path holds segments back.

use std::collections::VecDeque;
use std::time::Duration;

use base::Time;
use witness::server::Id;

use super::receipts::Receipts;

pub(super) enum Segment {
    Open,
    Data(Vec<u8>),
    /// Also the answer to a segment of an unknown connection.
    Close,
}

pub(super) struct Pipe {
    latency: Duration,
    segments: VecDeque<(Time, Id, Segment)>,
}

impl Pipe {
    pub fn push(&mut self, now: Time, id: Id, segment: Segment) {
        self.segments.push_back((now + self.latency, id, segment));
    }

    pub fn next(&self) -> Option<Time> {
        self.segments.front().map(|(at, ..)| *at)
    }

    pub fn pop(&mut self, now: Time) -> Option<(Id, Segment)> {
        self.segments.pop_front_if(|(at, ..)| *at <= now).map(|(_, id, segment)| (id, segment))
    }

    /// The sender has lost its power.
    pub fn clear(&mut self) {
        self.segments.clear();
    }
}

pub(super) struct Path {
    pub to_witness: Pipe,
    pub to_node: Pipe,
    pub is_cut: bool,
    pub receipts: Receipts,
    last_id: Id,
}

impl Path {
    pub fn new(at: usize, latency: Duration) -> Path {
        let pipe = || Pipe { latency, segments: VecDeque::new() };
        Path {
            to_witness: pipe(),
            to_node: pipe(),
            is_cut: false,
            receipts: Receipts::default(),
            last_id: at as Id,
        }
    }

    pub fn open(&mut self, now: Time) -> Id {
        self.last_id += 1 << 8;
        self.to_witness.push(now, self.last_id, Segment::Open);
        self.last_id
    }

    /// A firewall resets the latest connection, for one end or the other.
    pub fn reset(&mut self, now: Time, at_witness: bool) {
        let pipe = if at_witness { &mut self.to_witness } else { &mut self.to_node };
        pipe.push(now, self.last_id, Segment::Close);
    }
}

/// The host that has opened a connection.
pub(super) fn host_of(id: Id) -> usize {
    id as usize & 0xff
}
