//! This daemon's messages on their way to the group, with flow control.

use std::collections::VecDeque;

use super::message::{Message, add_header};
use crate::wire;

/// The bytes that may be sent but not yet confirmed by all members. This bounds what a slow daemon
/// makes its engine buffer, and leaves most of each token rotation to other groups.
const WINDOW: usize = 256 << 10;
/// The bytes of a snapshot in one message.
const PIECE: usize = 64 << 10;
/// The bytes that a message counts towards `WINDOW` in addition to its length.
const OVERHEAD: usize = 256;

#[derive(Default)]
pub(super) struct Outbox {
    /// Messages that are not subject to flow control.
    control: VecDeque<Vec<u8>>,
    /// Operations that have not been applied yet. The first `sent` were sent in this round.
    operations: VecDeque<Vec<u8>>,
    sent: usize,
    /// The bytes of these operations.
    backlog: usize,
    /// A snapshot to send, and how much of it is sent.
    snapshot: Option<(Vec<u8>, usize)>,
    /// Whether a piece of the snapshot goes before the next operation.
    is_snapshot_next: bool,
    /// For each unconfirmed message: the bytes that it counts towards `WINDOW`, and its position in
    /// the group's order once it was delivered.
    unconfirmed: VecDeque<(usize, Option<u64>)>,
    /// The sum of the bytes in `unconfirmed`.
    in_flight: usize,
}

impl Outbox {
    pub fn send_control(&mut self, round: u64, message: &Message) {
        self.control.push_back(add_header(round, &wire::encode(message)));
    }

    pub fn send_operation(&mut self, message: &Message) {
        let bytes = wire::encode(message);
        self.backlog += bytes.len();
        self.operations.push_back(bytes);
    }

    pub fn backlog(&self) -> usize {
        self.backlog
    }

    pub fn send_snapshot(&mut self, snapshot: Vec<u8>) {
        self.snapshot = Some((snapshot, 0));
    }

    /// Begins a round. Members ignore messages of earlier rounds, so operations are sent again.
    pub fn rewind(&mut self) {
        let (operations, backlog) = (std::mem::take(&mut self.operations), self.backlog);
        *self = Outbox { operations, backlog, ..Outbox::default() };
    }

    pub fn discard_operations(&mut self) {
        self.operations.clear();
        (self.sent, self.backlog) = (0, 0);
    }

    /// Records the delivery of this daemon's next operation or piece of a snapshot.
    pub fn delivered(&mut self, position: u64, is_operation: bool) {
        let next = self.unconfirmed.partition_point(|(_, position)| position.is_some());
        if let Some(entry) = self.unconfirmed.get_mut(next) {
            entry.1 = Some(position);
        }
        if is_operation && self.sent > 0 {
            self.backlog -= self.operations.pop_front().map_or(0, |bytes| bytes.len());
            self.sent -= 1;
        }
    }

    /// Records that all members have received the messages up to the position `stable`.
    pub fn confirmed(&mut self, stable: u64) {
        while let Some((cost, _)) =
            self.unconfirmed.pop_front_if(|(_, position)| position.is_some_and(|at| at <= stable))
        {
            self.in_flight -= cost;
        }
    }

    pub fn next_control(&mut self) -> Option<Vec<u8>> {
        self.control.pop_front()
    }

    /// The next operation or piece. They alternate, so a transfer does not stop the clients.
    pub fn next_data(&mut self, round: u64) -> Option<Vec<u8>> {
        if self.in_flight >= WINDOW {
            return None;
        }
        let operation = self.operations.get(self.sent);
        let bytes = match operation.filter(|_| !self.is_snapshot_next || self.snapshot.is_none()) {
            Some(operation) => {
                self.sent += 1;
                self.is_snapshot_next = true;
                add_header(round, operation)
            }
            None => {
                self.is_snapshot_next = false;
                add_header(round, &wire::encode(&self.next_piece()?))
            }
        };
        self.in_flight += bytes.len() + OVERHEAD;
        self.unconfirmed.push_back((bytes.len() + OVERHEAD, None));
        Some(bytes)
    }

    fn next_piece(&mut self) -> Option<Message> {
        let (snapshot, start) = self.snapshot.take()?;
        let end = snapshot.len().min(start + PIECE);
        let (data, is_last) = (snapshot[start..end].into(), end == snapshot.len());
        self.snapshot = (!is_last).then_some((snapshot, end));
        Some(Message::Piece { data, is_last })
    }
}
