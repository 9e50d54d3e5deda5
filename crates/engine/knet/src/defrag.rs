//! Reassembles fragments. Memory is limited to 32 incomplete messages per peer; a new message
//! evicts the one that has gone longest without a new fragment.
//!
//! Source: `spec/knet.md` §4.4.

use crate::dedupe::{Bitmap, Window};
use crate::wire::{DataHeader, MESSAGE_MAX};
use base::Time;

/// Maximum number of incomplete messages per peer.
const BUFFERS: usize = 32;
/// Compressed data may slightly exceed the maximum message size.
const SIZE_MAX: usize = MESSAGE_MAX + 1024;

/// An incomplete message.
#[derive(Debug)]
struct Buffer {
    seq: u16,
    /// When the last new fragment arrived.
    touched: Time,
    /// How many fragments the message has.
    fragments: u8,
    /// The length of every fragment but the last, once one has arrived.
    size: Option<usize>,
    /// The last fragment, kept apart until the others' length is known.
    last: Option<Vec<u8>>,
    /// Bit n is set if fragment n has arrived.
    got: [u64; 4],
    /// How many fragments have arrived.
    count: u8,
    bytes: Vec<u8>,
}

/// The incomplete messages of one peer.
#[derive(Debug, Default)]
pub struct Defrag {
    buffers: Vec<Buffer>,
}

impl Defrag {
    /// Drops all incomplete messages.
    pub fn clear(&mut self) {
        self.buffers.clear();
    }

    /// Drops incomplete messages that are too far behind the newest sequence number.
    pub fn expire(&mut self, window: &Window) {
        self.buffers.retain(|buffer| window.is_recent(buffer.seq, BUFFERS as u16 + 1));
    }

    /// The number of incomplete messages.
    pub fn len(&self) -> usize {
        self.buffers.len()
    }

    /// Whether there are no incomplete messages.
    pub fn is_empty(&self) -> bool {
        self.buffers.is_empty()
    }

    /// Adds a fragment, and returns the message if it is now complete.
    pub fn add_fragment(
        &mut self,
        now: Time,
        window: &mut Window,
        header: &DataHeader,
        data: &[u8],
    ) -> Option<Vec<u8>> {
        let at = match self.buffers.iter().position(|buffer| buffer.seq == header.seq) {
            Some(at) => at,
            None => {
                if !window.is_new(header.seq, Bitmap::Started) {
                    // The message was evicted and can no longer be completed.
                    return None;
                }
                window.mark(header.seq, Bitmap::Started);
                self.begin(now, header)
            }
        };
        let done = self.buffers[at].add(now, header, data);
        match done {
            Progress::Incomplete => None,
            Progress::Whole => Some(self.buffers.swap_remove(at).bytes),
            Progress::Contradiction => {
                self.buffers.swap_remove(at);
                None
            }
        }
    }

    /// Creates the buffer for a new message and returns its index.
    fn begin(&mut self, now: Time, header: &DataHeader) -> usize {
        if self.buffers.len() >= BUFFERS {
            let oldest = self.buffers.iter().enumerate().min_by_key(|(_, buffer)| buffer.touched);
            if let Some(oldest) = oldest.map(|(at, _)| at) {
                self.buffers.swap_remove(oldest);
            }
        }
        self.buffers.push(Buffer {
            seq: header.seq,
            touched: now,
            fragments: header.fragments,
            size: None,
            last: None,
            got: [0; 4],
            count: 0,
            bytes: Vec::new(),
        });
        self.buffers.len() - 1
    }
}

enum Progress {
    Incomplete,
    Whole,
    /// The fragments disagree in number or length, or the message is too large.
    Contradiction,
}

impl Buffer {
    fn add(&mut self, now: Time, header: &DataHeader, data: &[u8]) -> Progress {
        if header.fragments != self.fragments {
            return Progress::Contradiction;
        }
        let (word, bit) = (usize::from(header.nth) / 64, 1 << (header.nth % 64));
        if self.got[word] & bit != 0 {
            return Progress::Incomplete;
        }
        let before_last = usize::from(self.fragments) - 1;
        if header.nth == self.fragments {
            self.last = Some(data.to_vec());
        } else {
            let size = *self.size.get_or_insert(data.len());
            if size != data.len() || size == 0 || size * before_last > SIZE_MAX {
                return Progress::Contradiction;
            }
            if self.bytes.is_empty() {
                // Reserve space for all fragments to avoid reallocating.
                self.bytes.reserve_exact((size * usize::from(self.fragments)).min(SIZE_MAX));
            }
            let start = (usize::from(header.nth) - 1) * size;
            if self.bytes.len() < start + size {
                self.bytes.resize(start + size, 0);
            }
            self.bytes[start..start + size].copy_from_slice(data);
        }
        self.got[word] |= bit;
        self.count += 1;
        self.touched = now;
        if self.count < self.fragments {
            return Progress::Incomplete;
        }
        // The last fragment is not compared with `size`, so a corrupt one may be longer than the
        // others. Only the total size is checked.
        match self.last.take() {
            Some(last) if self.bytes.len() + last.len() <= SIZE_MAX => {
                self.bytes.extend_from_slice(&last);
                Progress::Whole
            }
            _ => Progress::Contradiction,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn header(seq: u16, fragments: u8, nth: u8) -> DataHeader {
        DataHeader { seq, compress: 0, broadcast: true, fragments, nth, channel: 0 }
    }

    fn at(millis: u64) -> Time {
        Time::from_millis(millis)
    }

    #[test]
    fn reordered_and_duplicate_fragments_reassemble() {
        let message: Vec<u8> = (0..250u8).collect();
        let parts: Vec<&[u8]> = message.chunks(100).collect();
        for order in [[1, 2, 3], [3, 2, 1], [2, 3, 1], [3, 1, 2]] {
            let (mut defrag, mut window) = (Defrag::default(), Window::default());
            let mut done = None;
            for nth in order {
                assert_eq!(done, None);
                let data = parts[usize::from(nth) - 1];
                done = defrag.add_fragment(at(1), &mut window, &header(7, 3, nth), data);
                if done.is_none() {
                    let again = defrag.add_fragment(at(1), &mut window, &header(7, 3, nth), data);
                    assert_eq!(again, None);
                }
            }
            assert_eq!(done.as_deref(), Some(message.as_slice()));
            assert!(defrag.is_empty());
        }
    }

    #[test]
    fn memory_is_bounded_and_evicted_messages_stay_dropped() {
        let (mut defrag, mut window) = (Defrag::default(), Window::default());
        for seq in 1..=100u16 {
            let none = defrag.add_fragment(at(seq.into()), &mut window, &header(seq, 2, 1), b"ab");
            assert_eq!(none, None);
        }
        assert_eq!(defrag.len(), BUFFERS);
        assert_eq!(defrag.add_fragment(at(200), &mut window, &header(1, 2, 2), b"c"), None);
        assert_eq!(defrag.add_fragment(at(200), &mut window, &header(1, 2, 1), b"ab"), None);
        let last = defrag.add_fragment(at(200), &mut window, &header(100, 2, 2), b"c");
        assert_eq!(last.as_deref(), Some(b"abc".as_slice()));
    }

    #[test]
    fn contradicting_fragments_end_a_message() {
        // Each fragment is (number of fragments, fragment number, length).
        for (first, second) in [
            ((3, 1, 100), (3, 2, 99)),
            ((3, 1, 100), (4, 2, 100)),
            ((255, 1, 60_000), (255, 2, 60_000)),
            ((2, 1, 0), (2, 2, 10)),
        ] {
            let (mut defrag, mut window) = (Defrag::default(), Window::default());
            for (fragments, nth, len) in [first, second] {
                let data = vec![0; len];
                let part = header(9, fragments, nth);
                assert_eq!(defrag.add_fragment(at(1), &mut window, &part, &data), None);
            }
            assert!(defrag.is_empty(), "{first:?} {second:?}");
        }
    }
}
