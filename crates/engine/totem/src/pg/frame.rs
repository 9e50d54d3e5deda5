//! The frame format: a header, a list of lengths, and the pieces (messages or fragments). Source:
//! `spec/totem.md` §8.1.

use crate::wire::Order;
use std::ops::Range;

/// Bytes before the lengths.
pub const FRAME_HEADER: usize = 8;

/// Why a frame is invalid.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum FrameError {
    /// Shorter than the header and its list of lengths.
    #[error("frame is too short")]
    TooShort,
    /// The lengths do not add up to the size of the frame.
    #[error("frame lengths do not match its size")]
    BadLength,
}

/// A parsed frame.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Frame<'a> {
    /// Fragment number of the last piece; 0 if that piece completes its message.
    pub fragmented: u8,
    /// Fragment number that the first piece continues; 0 if that piece starts a message.
    pub continuation: u8,
    /// The validated lengths, in wire format.
    lengths: &'a [u8],
    order: Order,
}

impl<'a> Frame<'a> {
    /// Parses a frame in the sender's byte order.
    pub fn parse(data: &'a [u8], order: Order) -> Result<Frame<'a>, FrameError> {
        if data.len() < FRAME_HEADER {
            return Err(FrameError::TooShort);
        }
        let count = usize::from(order.get_u16([data[6], data[7]]));
        let lengths =
            data.get(FRAME_HEADER..FRAME_HEADER + 2 * count).ok_or(FrameError::TooShort)?;
        let frame = Frame { fragmented: data[4], continuation: data[5], lengths, order };
        let end = frame.pieces().last().map_or(FRAME_HEADER, |piece| piece.end);
        if end == data.len() { Ok(frame) } else { Err(FrameError::BadLength) }
    }

    /// How many pieces it has.
    pub fn count(&self) -> usize {
        self.lengths.len() / 2
    }

    /// The byte range of each piece within the frame.
    pub fn pieces(&self) -> impl Iterator<Item = Range<usize>> + 'a {
        let order = self.order;
        let mut at = FRAME_HEADER + self.lengths.len();
        self.lengths.chunks_exact(2).map(move |pair| {
            let start = at;
            at += usize::from(order.get_u16([pair[0], pair[1]]));
            start..at
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lengths_must_add_up() {
        let good = [0, 0, 0, 0, 0, 0, 2, 0, 1, 0, 2, 0, b'a', b'b', b'c'];
        let frame = Frame::parse(&good, Order::Little).unwrap();
        assert_eq!(frame.pieces().collect::<Vec<_>>(), [12..13, 13..15]);
        assert_eq!(Frame::parse(&good[..14], Order::Little), Err(FrameError::BadLength));
        assert_eq!(Frame::parse(&good[..10], Order::Little), Err(FrameError::TooShort));
        assert_eq!(Frame::parse(&good[..7], Order::Little), Err(FrameError::TooShort));
        assert_eq!(Frame::parse(&good, Order::Big), Err(FrameError::TooShort));
    }
}
