//! Message framing over TCP: a 40-byte header, then NUL-terminated XML, optionally
//! bzip2-compressed.
//!
//! A pure codec. The peer is untrusted, so a [`Decoder`] rejects a message as soon as its header
//! announces more than the limit, and buffers only bytes that have actually arrived.
//!
//! Source: `spec/pacemaker-cluster.md` §17.2.

use crate::frame::{MAX_TEXT, decompress, text_of};

/// The header size in bytes.
pub const HEADER_LEN: usize = 40;

/// The magic number that starts a frame. It also shows the sender's byte order.
const MAGIC: u32 = 0xBADA_DBBD;

/// The version of the frame that we send.
const VERSION: u32 = 1;

/// An invalid frame. The stream cannot be decoded any further.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum RemoteFrameError {
    /// The frame does not start with the magic number.
    #[error(
        "the peer does not use Pacemaker's remote protocol (check the port and the TLS setting)"
    )]
    Magic,
    /// The lengths in the header contradict each other.
    #[error("a message header has inconsistent lengths")]
    Header,
    /// The message exceeds this connection's size limit.
    #[error("a message of {len} bytes exceeds the limit of {limit} bytes")]
    TooBig {
        /// What the header announces.
        len: usize,
        /// What is allowed.
        limit: usize,
    },
    /// The compressed body is corrupt, or the peer is not yet allowed to use compression.
    #[error("a compressed message is corrupt, or was sent before the login")]
    Packed,
    /// The body is not NUL-terminated UTF-8.
    #[error("a message is not NUL-terminated UTF-8 text")]
    Text,
}

/// Frames a text. `id` is the message's sequence number on its connection.
///
/// In TLS the first [`HEADER_LEN`] bytes must be a record of their own: Pacemaker 2.1.5 loses any
/// bytes that follow the header in the same record (found by experiment).
pub fn encode(id: u64, text: &str) -> Vec<u8> {
    let plain = text.len() + 1;
    let mut bytes = Vec::with_capacity(HEADER_LEN + plain);
    let word = |number: usize| u32::try_from(number).unwrap_or(u32::MAX).to_ne_bytes();
    // Magic number, version, id, flags, then the four fields of `Header`.
    bytes.extend_from_slice(&MAGIC.to_ne_bytes());
    bytes.extend_from_slice(&VERSION.to_ne_bytes());
    bytes.extend_from_slice(&id.to_ne_bytes());
    bytes.extend_from_slice(&0_u64.to_ne_bytes());
    bytes.extend_from_slice(&word(HEADER_LEN + plain));
    bytes.extend_from_slice(&word(HEADER_LEN));
    bytes.extend_from_slice(&word(0));
    bytes.extend_from_slice(&word(plain));
    bytes.extend_from_slice(text.as_bytes());
    bytes.push(0);
    bytes
}

/// The sizes in a frame's header, in bytes.
struct Header {
    /// The length of header and body.
    total: usize,
    /// Where the body begins.
    offset: usize,
    /// The length of the compressed body; 0 if it is not compressed.
    packed: usize,
    /// The length of the uncompressed text, including its NUL.
    plain: usize,
}

/// Splits a byte stream into messages.
#[derive(Debug)]
pub struct Decoder {
    bytes: Vec<u8>,
    /// Where the next message begins in `bytes`.
    start: usize,
    limit: usize,
    packed_allowed: bool,
}

impl Decoder {
    /// A decoder for unauthenticated peers. It accepts only uncompressed messages of at most
    /// `limit` bytes, including the header.
    pub fn strict(limit: usize) -> Decoder {
        Decoder { bytes: Vec::new(), start: 0, limit, packed_allowed: false }
    }

    /// A decoder for authenticated peers, with the global size limit.
    pub fn trusting() -> Decoder {
        let mut decoder = Decoder::strict(0);
        decoder.trust();
        decoder
    }

    /// Allows large and compressed messages. Call once the peer is authenticated.
    pub fn trust(&mut self) {
        self.limit = MAX_TEXT;
        self.packed_allowed = true;
    }

    /// Adds received bytes. Then call [`next`](Self::next) until it returns `None`, so that at most
    /// one message stays buffered.
    pub fn push(&mut self, bytes: &[u8]) {
        if self.start > 0 {
            self.bytes.drain(..self.start);
            self.start = 0;
        }
        self.bytes.extend_from_slice(bytes);
    }

    /// The number of buffered bytes.
    pub fn held(&self) -> usize {
        self.bytes.len() - self.start
    }

    /// The next complete message.
    ///
    /// # Errors
    /// The frame is invalid or too large. Nothing can be read after that.
    #[allow(clippy::should_implement_trait)]
    pub fn next(&mut self) -> Result<Option<String>, RemoteFrameError> {
        let waiting = self.bytes.get(self.start..).unwrap_or(&[]);
        // Check the magic number before the header is complete: a peer that uses another protocol
        // may already be waiting for a reply.
        if let Some(magic) = word(waiting, 0, false)
            && magic != MAGIC
            && magic.swap_bytes() != MAGIC
        {
            return Err(RemoteFrameError::Magic);
        }
        let Some(head) = waiting.get(..HEADER_LEN) else { return Ok(None) };
        let header = read_header(head)?;
        let len = header.total.max(header.plain);
        if len > self.limit {
            return Err(RemoteFrameError::TooBig { len, limit: self.limit });
        }
        if header.packed > 0 && !self.packed_allowed {
            return Err(RemoteFrameError::Packed);
        }
        let Some(message) = waiting.get(..header.total) else { return Ok(None) };
        let body = message.get(header.offset..).unwrap_or(&[]);
        let text = if header.packed == 0 {
            body.to_vec()
        } else {
            decompress(body, header.plain).ok_or(RemoteFrameError::Packed)?
        };
        let text = text_of(text).map_err(|_| RemoteFrameError::Text)?;
        self.start += header.total;
        if self.start == self.bytes.len() {
            self.bytes.clear();
            self.start = 0;
            // Release the memory of a large message.
            self.bytes.shrink_to(64 * 1024);
        }
        Ok(Some(text))
    }
}

fn word(bytes: &[u8], at: usize, swapped: bool) -> Option<u32> {
    let four: [u8; 4] = bytes.get(at..at.checked_add(4)?)?.try_into().ok()?;
    let number = u32::from_ne_bytes(four);
    Some(if swapped { number.swap_bytes() } else { number })
}

fn read_header(head: &[u8]) -> Result<Header, RemoteFrameError> {
    let magic = word(head, 0, false).ok_or(RemoteFrameError::Header)?;
    let swapped = match magic {
        MAGIC => false,
        other if other.swap_bytes() == MAGIC => true,
        _ => return Err(RemoteFrameError::Magic),
    };
    let number = |at| word(head, at, swapped).map_or(0, |number| number as usize);
    let header =
        Header { total: number(24), offset: number(28), packed: number(32), plain: number(36) };
    let body = if header.packed > 0 { header.packed } else { header.plain };
    let fits = header.plain > 0
        && header.offset >= HEADER_LEN
        && header.offset.checked_add(body) == Some(header.total);
    if fits { Ok(header) } else { Err(RemoteFrameError::Header) }
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    const LOGIN: &str =
        "<cib_command op=\"authenticate\" user=\"u\" password=\"p\" hidden=\"password\"/>";

    /// The first message of Debian's `cibadmin` on a clear-text port.
    #[test]
    fn the_captured_header_is_reproduced() {
        let text = "x".repeat(86);
        let bytes = encode(1, &text);
        let captured = [
            0xbd, 0xdb, 0xda, 0xba, 1, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0,
            0x7f, 0, 0, 0, 0x28, 0, 0, 0, 0, 0, 0, 0, 0x57, 0, 0, 0,
        ];
        assert_eq!(bytes[..HEADER_LEN], captured);
        assert_eq!(bytes.last(), Some(&0));
    }

    #[test]
    fn fragmented_messages_are_decoded() {
        let texts = [LOGIN, "<a/>", "<b>\u{e4}</b>"];
        let stream: Vec<u8> =
            texts.iter().zip(1..).flat_map(|(text, id)| encode(id, text)).collect();
        for step in 1..stream.len() {
            let mut decoder = Decoder::strict(4096);
            let mut got = Vec::new();
            for part in stream.chunks(step) {
                decoder.push(part);
                while let Some(text) = decoder.next().unwrap() {
                    got.push(text);
                }
            }
            assert_eq!(got, texts, "in steps of {step}");
            assert_eq!(decoder.held(), 0);
        }
    }

    #[test]
    fn the_other_byte_order_is_read() {
        let mut bytes = encode(3, "<a/>");
        for range in [0..4, 4..8, 8..16, 16..24, 24..28, 28..32, 32..36, 36..40] {
            bytes[range].reverse();
        }
        let mut decoder = Decoder::strict(4096);
        decoder.push(&bytes);
        assert_eq!(decoder.next(), Ok(Some("<a/>".into())));
    }

    fn packed(text: &str, plain: usize) -> Vec<u8> {
        let body = crate::frame::compress(text);
        let mut bytes = encode(1, "");
        bytes.truncate(HEADER_LEN);
        bytes[24..28].copy_from_slice(&((HEADER_LEN + body.len()) as u32).to_ne_bytes());
        bytes[32..36].copy_from_slice(&(body.len() as u32).to_ne_bytes());
        bytes[36..40].copy_from_slice(&(plain as u32).to_ne_bytes());
        bytes.extend_from_slice(&body);
        bytes
    }

    #[test]
    fn compression_needs_trust_and_bombs_are_rejected() {
        let text = "<a/>".repeat(1000);
        let good = packed(&text, text.len() + 1);
        let next = |decoder: &mut Decoder, bytes: &[u8]| {
            decoder.push(bytes);
            decoder.next()
        };
        assert_eq!(next(&mut Decoder::trusting(), &good), Ok(Some(text.clone())));
        assert_eq!(next(&mut Decoder::strict(100_000), &good), Err(RemoteFrameError::Packed));
        let bomb = packed(&text, 10);
        assert_eq!(next(&mut Decoder::trusting(), &bomb), Err(RemoteFrameError::Packed));
    }

    #[test]
    fn invalid_frames_are_rejected_at_the_header() {
        let limit = 1000;
        let with = |at: usize, number: u32| {
            let mut bytes = encode(1, LOGIN);
            bytes.truncate(HEADER_LEN);
            bytes[at..at + 4].copy_from_slice(&number.to_ne_bytes());
            let mut decoder = Decoder::strict(limit);
            decoder.push(&bytes);
            decoder.next()
        };
        assert_eq!(with(0, 0x0003_0116), Err(RemoteFrameError::Magic));
        for (at, number) in [(24, 0), (28, 0), (28, 39), (36, 0), (36, 5), (32, 7)] {
            assert_eq!(with(at, number), Err(RemoteFrameError::Header), "{at} {number}");
        }
        let big = encode(1, &"x".repeat(limit));
        let mut decoder = Decoder::strict(limit);
        decoder.push(&big[..HEADER_LEN]);
        assert!(matches!(decoder.next(), Err(RemoteFrameError::TooBig { .. })));
        // For example, a browser or a port scanner.
        let mut decoder = Decoder::strict(limit);
        decoder.push(b"GET / HTTP/1.0\r\n");
        assert_eq!(decoder.next(), Err(RemoteFrameError::Magic));
    }

    #[test]
    fn random_bytes_never_panic() {
        let mut rng = StdRng::seed_from_u64(1);
        let mut next = || rng.random::<u64>();
        for round in 0..2000 {
            let mut bytes = encode(1, LOGIN);
            let n = bytes.len() as u64;
            for _ in 0..=round % 4 {
                let at = (next() % n) as usize;
                bytes[at] = next() as u8;
            }
            let mut decoder = if round % 2 == 0 { Decoder::trusting() } else { Decoder::strict(9) };
            for part in bytes.chunks(1 + (next() % 50) as usize) {
                decoder.push(part);
                while let Ok(Some(_)) = decoder.next() {}
            }
        }
    }
}
