//! Reassembles one sender's messages from their fragments.
//!
//! Fragments are missing if this node joined in the middle of a message. Delivery then resumes with
//! the first complete message. Upstream drops slightly more: it also skips the first usable frame.
//!
//! Source: `spec/totem.md` §8.4.

use super::MAX_MESSAGE;
use super::frame::{Frame, FrameError};
use crate::Bytes;
use crate::wire::Order;

/// A complete message.
pub type Assembled = Bytes;

/// The state for one sender.
#[derive(Clone, Debug, Default)]
pub struct Assembler {
    /// The fragments received so far of the incomplete message.
    partial: Vec<u8>,
    /// The fragment number that the next frame must continue.
    last_fragment: u8,
    /// Length of the last reassembled message, used as a capacity hint for the next.
    size_hint: usize,
}

impl Assembler {
    /// Appends the messages that a frame completes to `out`. Returns `Ok(false)` if a fragment was
    /// dropped because the start of its message is missing.
    pub fn feed(
        &mut self,
        frame: &Bytes,
        order: Order,
        out: &mut Vec<Assembled>,
    ) -> Result<bool, FrameError> {
        let parsed = Frame::parse(frame, order)?;
        let is_in_sequence = parsed.continuation == self.last_fragment;
        if !is_in_sequence {
            self.partial.clear();
        }
        self.last_fragment = parsed.fragmented;
        let last = parsed.count().wrapping_sub(1);
        let mut has_start = is_in_sequence || parsed.continuation == 0;
        for (index, piece) in parsed.pieces().enumerate() {
            let is_continued = index == last && parsed.fragmented != 0;
            if index == 0 && parsed.continuation != 0 {
                if has_start {
                    self.partial.extend_from_slice(&frame[piece]);
                    if self.partial.len() > MAX_MESSAGE {
                        self.partial = Vec::new();
                        has_start = false;
                    } else if !is_continued {
                        self.size_hint = self.partial.len();
                        out.push(Bytes::from(std::mem::take(&mut self.partial)));
                    }
                }
                if is_continued && !has_start {
                    // The rest of this message will be dropped too.
                    self.last_fragment = 0;
                }
            } else if is_continued {
                self.partial.reserve(self.size_hint);
                self.partial.extend_from_slice(&frame[piece]);
            } else {
                out.push(frame.slice(piece));
            }
        }
        Ok(is_in_sequence || parsed.continuation == 0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Builds a frame. The two numbers are the fields of [`Frame`] with the same names.
    fn frame(continuation: u8, fragmented: u8, pieces: &[&[u8]]) -> Bytes {
        let mut data = vec![0, 0, 0, 0, fragmented, continuation];
        data.extend_from_slice(&(pieces.len() as u16).to_ne_bytes());
        for piece in pieces {
            data.extend_from_slice(&(piece.len() as u16).to_ne_bytes());
        }
        data.extend(pieces.concat());
        Bytes::from(data)
    }

    fn run(frames: &[Bytes]) -> Vec<Vec<u8>> {
        let mut assembler = Assembler::default();
        let mut out = Vec::new();
        for frame in frames {
            assembler.feed(frame, Order::NATIVE, &mut out).unwrap();
        }
        out.iter().map(|m| m.to_vec()).collect()
    }

    #[test]
    fn fragments_are_reassembled() {
        let got = run(&[
            frame(0, 1, &[b"one", b"tw"]),
            frame(1, 1, &[b"o", b"thr"]),
            frame(1, 0, &[b"ee"]),
        ]);
        assert_eq!(got, [b"one".to_vec(), b"two".to_vec(), b"three".to_vec()]);
    }

    #[test]
    fn after_a_gap_the_first_whole_message_is_delivered() {
        // Joined in the middle of a long message.
        let got = run(&[
            frame(4, 5, &[b"lost"]),
            frame(5, 0, &[b"lost", b"kept"]),
            frame(0, 0, &[b"next"]),
        ]);
        assert_eq!(got, [b"kept".to_vec(), b"next".to_vec()]);
        // The sender restarted its message.
        let got = run(&[frame(0, 1, &[b"half"]), frame(0, 0, &[b"whole"])]);
        assert_eq!(got, [b"whole".to_vec()]);
        // An unexpected fragment number.
        let got =
            run(&[frame(0, 1, &[b"half"]), frame(7, 1, &[b"tail", b"a"]), frame(1, 0, &[b"b"])]);
        assert_eq!(got, [b"ab".to_vec()]);
    }

    #[test]
    fn an_endless_message_is_dropped() {
        let chunk = vec![0u8; 60_000];
        let mut frames = vec![frame(0, 1, &[&chunk])];
        for n in 1..30 {
            frames.push(frame(n, n + 1, &[&chunk]));
        }
        frames.push(frame(30, 0, &[&chunk, b"after"]));
        assert_eq!(run(&frames), [b"after".to_vec()]);
    }
}
