//! The send queue and its fill levels. Messages are packed into frames only when the token arrives,
//! so that frames are as full as possible.
//!
//! Source: `spec/totem.md` §8.3, §8.5.

use super::FRAME_HEADER;
use super::rope::Rope;
use std::collections::VecDeque;

/// If fewer bytes than this are left in a frame, no fragment is started in it.
const SMALLEST_FRAGMENT: usize = 16;

/// A message of at most this many frames is short: it is sent within one token visit if possible.
const SHORT_FRAMES: usize = 4;

/// Whether the send queue accepts a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Admission {
    /// Accepted; the message needs this many queue slots. A slot holds one frame.
    Room(usize),
    /// The queue is full; retry later.
    Full,
    /// The message is larger than the whole queue.
    TooBig,
}

/// How full the queue is, with upstream's hysteresis between the bands.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum QueueLevel {
    /// Below 30 %.
    #[default]
    Low,
    /// 41 to 49 %.
    Good,
    /// 61 to 69 %.
    High,
    /// 75 % and above.
    Critical,
}

impl QueueLevel {
    /// The new level when the queue is `percent` full.
    pub fn next(self, percent: i64) -> QueueLevel {
        match percent {
            75.. => QueueLevel::Critical,
            ..30 => QueueLevel::Low,
            41..=49 => QueueLevel::Good,
            61..=69 => QueueLevel::High,
            _ => self,
        }
    }
}

/// The messages that wait for the token, in sending order.
#[derive(Debug)]
pub struct SendQueue {
    max_frame: usize,
    data: Rope,
    lengths: VecDeque<usize>,
    /// Bytes of the first message already sent. They stay in `data` until the whole message is
    /// sent, so that it can be restarted.
    head_sent: usize,
    /// The number of the fragment that ended the previous frame; 0 if the next frame starts with a
    /// new message.
    continuation: u8,
    rest: Rest,
}

/// How the remainder of a partly sent message is packed. See [`SendQueue::membership_changed`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Rest {
    /// It may share a frame with later messages.
    Shared,
    /// It is split over at least two frames.
    Cut,
    /// No message follows it in its last frame.
    Alone,
}

impl SendQueue {
    /// An empty queue for frames of at most `max_frame` bytes.
    pub fn new(max_frame: usize) -> SendQueue {
        SendQueue {
            max_frame: max_frame.max(FRAME_HEADER + 2 + SMALLEST_FRAGMENT),
            data: Rope::default(),
            lengths: VecDeque::new(),
            head_sent: 0,
            continuation: 0,
            rest: Rest::Shared,
        }
    }

    /// Appends a message: its group header, and its payload, which is not copied if it is long.
    pub fn push(&mut self, header: &[u8], payload: Vec<u8>) {
        self.lengths.push_back(header.len() + payload.len());
        self.data.extend(header);
        self.data.push(payload);
    }

    /// Moves all messages of `other` to the end. A partly sent message starts over.
    pub fn append(&mut self, other: &mut SendQueue) {
        self.data.append(&mut other.data);
        self.lengths.append(&mut other.lengths);
        other.head_sent = 0;
        other.continuation = 0;
    }

    /// Releases unused capacity.
    pub(crate) fn shrink(&mut self) {
        self.data.shrink();
        self.lengths.shrink_to_fit();
    }

    /// Prepares for new members, which lack the start of a partly sent message.
    ///
    /// After an unexpected fragment, upstream's receiver discards frames up to one that ends with a
    /// complete message or a first fragment. It then waits for a frame that starts with a new
    /// message. Upstream sends such a frame after every large message, but we fill our frames, so
    /// an upstream node could lose dozens of consecutive large messages. The remainder is therefore
    /// sent in at least two frames, with no other message in the last one. The first of them makes
    /// such a receiver start discarding, and the last one makes it stop. The frame after that
    /// starts with a new message.
    pub fn membership_changed(&mut self) {
        self.rest = if self.head_sent > 0 { Rest::Cut } else { Rest::Shared };
    }

    /// Whether there is nothing to send.
    pub fn is_empty(&self) -> bool {
        self.lengths.is_empty()
    }

    /// Messages waiting.
    pub fn len(&self) -> usize {
        self.lengths.len()
    }

    /// An estimate of the frames needed for the queued messages.
    pub fn frames(&self) -> usize {
        let bytes = self.data.len() - self.head_sent + 2 * self.lengths.len();
        bytes.div_ceil(self.max_frame - FRAME_HEADER)
    }

    /// Builds the next frame in the empty `buffer`, after `headroom` zero bytes for the headers.
    /// Returns `None` if the queue is empty. `frames_left` is the number of frames, including this
    /// one, still allowed at this token visit. A short message (see `SHORT_FRAMES`) is only started
    /// if it fits into these frames or is the first in its frame, because a node that joins in the
    /// middle of a message cannot deliver it.
    pub fn next_frame(
        &mut self,
        headroom: usize,
        frames_left: u32,
        buffer: impl FnOnce() -> Vec<u8>,
    ) -> Option<Vec<u8>> {
        if self.lengths.is_empty() {
            return None;
        }
        let mut bytes = 0;
        let mut fragmented = 0;
        let mut finished = 0;
        // The length of the last piece, if its message continues in the next frame.
        let mut cut = None;
        let mut offset = self.head_sent;
        for &len in &self.lengths {
            let left = len - offset;
            let used = FRAME_HEADER + 2 * (finished + 1) + bytes;
            let mut space = self.max_frame.saturating_sub(used).min(usize::from(u16::MAX));
            if self.rest == Rest::Cut {
                self.rest = Rest::Alone;
                space = space.min((left - 1).max(1));
            }
            if left > space {
                let first = finished == 0;
                let per_frame = self.max_frame - FRAME_HEADER - 2;
                let short = left <= SHORT_FRAMES * per_frame;
                let frames_needed = (left - space).div_ceil(per_frame) + 1;
                let fits_token_visit = frames_needed <= frames_left as usize;
                if !first && (space < SMALLEST_FRAGMENT || (short && !fits_token_visit)) {
                    break;
                }
                // A message's first fragment is number 1, where receivers resume after a gap. Later
                // fragments count up and skip 0.
                fragmented = match (first, self.continuation) {
                    (false, _) | (true, 0 | u8::MAX) => 1,
                    (true, previous) => previous + 1,
                };
                cut = Some(space);
                bytes += space;
                break;
            }
            bytes += left;
            finished += 1;
            offset = 0;
            if self.rest == Rest::Alone {
                self.rest = Rest::Shared;
                break;
            }
        }
        let count = finished + usize::from(cut.is_some());
        let size = headroom + FRAME_HEADER + 2 * count + bytes;
        let mut out = buffer();
        out.reserve_exact(size);
        out.resize(headroom, 0);
        out.extend_from_slice(&[0, 0, 0, 0, fragmented, self.continuation]);
        out.extend_from_slice(&(count as u16).to_ne_bytes());
        let mut offset = self.head_sent;
        for len in self.lengths.iter().take(finished) {
            out.extend_from_slice(&((len - offset) as u16).to_ne_bytes());
            offset = 0;
        }
        if let Some(len) = cut {
            out.extend_from_slice(&(len as u16).to_ne_bytes());
        }
        self.data.copy(self.head_sent, bytes, &mut out);
        let done: usize = self.lengths.drain(..finished).sum();
        self.head_sent = self.head_sent + bytes - done;
        self.data.advance(done);
        self.continuation = fragmented;
        Some(out)
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Assembler, Frame};
    use super::*;
    use crate::Bytes;
    use crate::wire::Order;

    fn frames(queue: &mut SendQueue) -> Vec<Vec<u8>> {
        let all: Vec<_> = std::iter::from_fn(|| queue.next_frame(0, 9, Vec::new)).collect();
        assert!(all.iter().all(|frame| frame.len() <= queue.max_frame));
        all
    }

    #[test]
    fn messages_round_trip() {
        for max in [64, 100, 1410, 65446] {
            let mut queue = SendQueue::new(max);
            let mut sent = Vec::new();
            for n in 0..400usize {
                let len = (n * n * 7919) % if n % 13 == 0 { 90_000 } else { 150 };
                let body: Vec<u8> = (0..len).map(|i| (i * 31 + n) as u8).collect();
                let (a, b) = body.split_at(len / 3);
                queue.push(a, b.to_vec());
                sent.push(body);
            }
            let estimate = queue.frames();
            let frames = frames(&mut queue);
            assert!(queue.is_empty() && queue.data.len() == 0);
            assert!(estimate <= frames.len() + 1 && frames.len() < estimate * 3 / 2 + 2);
            let mut assembler = Assembler::default();
            let mut got = Vec::new();
            for frame in frames {
                assembler.feed(&Bytes::from(frame), Order::NATIVE, &mut got).unwrap();
            }
            assert_eq!(got.len(), sent.len());
            assert!(got.iter().zip(&sent).all(|(a, b)| **a == **b));
        }
    }

    #[test]
    fn fragments_are_numbered_from_one() {
        let mut queue = SendQueue::new(64);
        queue.push(&[], vec![1; 120]);
        queue.push(&[], vec![2; 60]);
        let numbers: Vec<_> = frames(&mut queue)
            .iter()
            .map(|f| Frame::parse(f, Order::NATIVE).unwrap())
            .map(|f| (f.continuation, f.fragmented, f.count()))
            .collect();
        assert_eq!(numbers, [(0, 1, 1), (1, 2, 1), (2, 1, 2), (1, 0, 1)]);
    }

    /// A model of upstream's receiver: after an unexpected fragment, it discards frames up to one
    /// numbered 0 or 1, then waits for a frame that starts a message. Source: `spec/totem.md` §8.4
    /// and the log of Debian's corosync.
    fn upstream_delivers(frames: &[Vec<u8>]) -> usize {
        let (mut is_discarding, mut last, mut delivered) = (false, 0, 0);
        for frame in frames {
            let frame = Frame::parse(frame, Order::NATIVE).unwrap();
            if is_discarding {
                is_discarding = frame.fragmented > 1;
            } else if frame.continuation == last {
                last = frame.fragmented;
                delivered += frame.count() - usize::from(frame.fragmented != 0);
            } else {
                is_discarding = true;
            }
        }
        delivered
    }

    #[test]
    fn joining_mid_message_loses_only_that_message() {
        for sent_before in 1..12 {
            let mut queue = SendQueue::new(200);
            for n in 0..9 {
                queue.push(&[], vec![n; 1000]);
            }
            for _ in 0..sent_before {
                queue.next_frame(0, 9, Vec::new).unwrap();
            }
            let waiting = queue.len() - usize::from(queue.head_sent > 0);
            queue.membership_changed();
            assert_eq!(upstream_delivers(&frames(&mut queue)), waiting, "after {sent_before}");
        }
    }

    #[test]
    fn a_short_message_is_not_begun_with_the_last_frame() {
        let mut queue = SendQueue::new(64);
        queue.push(&[], vec![1; 20]);
        queue.push(&[], vec![2; 40]);
        let last = queue.next_frame(0, 1, Vec::new).unwrap();
        assert_eq!((last.len(), last[4]), (8 + 2 + 20, 0));
        let mut queue = SendQueue::new(64);
        queue.push(&[], vec![1; 20]);
        queue.push(&[], vec![2; 40]);
        let cut = queue.next_frame(0, 2, Vec::new).unwrap();
        assert_eq!((cut.len(), cut[4]), (64, 1), "its end fits the second frame");
    }

    #[test]
    fn fragment_numbers_skip_zero() {
        let mut queue = SendQueue::new(40);
        queue.push(&[], vec![7; 40 * 300]);
        let all = frames(&mut queue);
        let cuts: Vec<u8> = all.iter().map(|f| f[4]).collect();
        assert_eq!(cuts.iter().filter(|c| **c == 0).count(), 1);
        assert_eq!(cuts.last(), Some(&0));
        assert!(all.windows(2).all(|pair| pair[0][4] == pair[1][5]));
    }

    #[test]
    fn moving_restarts_a_half_sent_message() {
        let mut a = SendQueue::new(64);
        let mut b = SendQueue::new(64);
        b.push(&[], vec![9; 100]);
        assert!(b.next_frame(45, 9, Vec::new).is_some_and(|frame| frame.len() == 45 + 64));
        a.append(&mut b);
        assert!(b.is_empty());
        let total: usize = frames(&mut a).iter().map(|f| f.len() - 10).sum();
        assert_eq!(total, 100);
    }

    #[test]
    fn levels_have_hysteresis() {
        let mut level = QueueLevel::Low;
        for (percent, expected) in [
            (10, QueueLevel::Low),
            (35, QueueLevel::Low),
            (45, QueueLevel::Good),
            (55, QueueLevel::Good),
            (65, QueueLevel::High),
            (72, QueueLevel::High),
            (80, QueueLevel::Critical),
            (72, QueueLevel::Critical),
            (0, QueueLevel::Low),
        ] {
            level = level.next(percent);
            assert_eq!(level, expected, "{percent}");
        }
    }
}
