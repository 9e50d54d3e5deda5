//! Pacemaker's IPC framing: a libqb header, Pacemaker's own header fields, and one XML text.
//!
//! A pure codec: bytes in, text out, and back. There are two [`Layout`]s. Up to Pacemaker 3.0.0 a
//! message that does not fit into the connection's buffer is compressed; later releases send it in
//! parts, which an [`Inbox`] joins. Both sides of a connection use the layout of its first message.
//!
//! Source: `spec/pacemaker-ipc.md` §1.

use std::io::Read;

use bzip2::Compression;
use bzip2::read::{BzDecoder, BzEncoder};

mod inbox;

pub use inbox::Inbox;

/// The header size in bytes.
pub const HEADER_LEN: usize = 40;

/// The default buffer of servers and clients (`PCMK_ipc_buffer`).
pub const DEFAULT_BUFFER: usize = qb::ipc::wire::PART_MAX as usize;

/// The smallest buffer that `PCMK_ipc_buffer` may ask for: libqb's own handshake must fit.
pub const MIN_BUFFER: usize = 12_336;

/// The maximum size of a text after decompression. Upstream has no limit, which lets a hostile
/// client make a server allocate gigabytes with a few bytes.
pub const MAX_TEXT: usize = base::limits::TEXT_MAX;

/// Protocol version in the header; receivers refuse higher ones.
pub const VERSION: u8 = 1;

/// Text bytes per part of a long message. A part and its header fill the buffer exactly.
const PART_TEXT: usize = DEFAULT_BUFFER - HEADER_LEN - 1;

/// How the messages of a connection are laid out.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Layout {
    /// Pacemaker up to 3.0.0: each message is whole; a long one is compressed.
    #[default]
    Whole,
    /// Pacemaker from 3.0.1 on: a long message is sent in parts, uncompressed.
    Parts,
}

impl Layout {
    /// Detects a connection's layout from its first message; `None` if it is not recognized.
    pub fn of(first: &[u8]) -> Option<Layout> {
        // The version byte is at offset 36 in `Whole`, and at offset 32 in `Parts`.
        match (first.get(36)?, first.get(32)?) {
            (&VERSION, _) => Some(Layout::Whole),
            (0, &VERSION) => Some(Layout::Parts),
            _ => None,
        }
    }

    /// The offset of the flags in the header.
    fn flags_at(self) -> usize {
        match self {
            Layout::Whole => 32,
            Layout::Parts => 28,
        }
    }

    /// Reads the id and flags from the header. Works even if the text is invalid.
    pub fn id_and_flags(self, message: &[u8]) -> (i32, u32) {
        (word(message, 0) as i32, word(message, self.flags_at()))
    }
}

/// Bits of the header's `flags` (§1.3).
pub mod flags {
    /// The body is bzip2.
    pub const COMPRESSED: u32 = 0x0000_0001;
    /// The message comes through a Pacemaker Remote proxy.
    pub const PROXIED: u32 = 0x0000_0100;
    /// The sender of the request waits for a response on the response channel.
    pub const CLIENT_RESPONSE: u32 = 0x0000_0200;
    /// The message is on the event channel.
    pub const SERVER_EVENT: u32 = 0x0001_0000;
    /// Upstream's internal ownership flag, which leaks onto the wire.
    pub const SERVER_FREE: u32 = 0x0002_0000;
    /// An event that carries a response, for proxied clients.
    pub const PROXIED_RELAY_RESPONSE: u32 = 0x0004_0000;
    /// A part of a long message ([`Layout::Parts`](super::Layout::Parts)).
    pub const PART: u32 = 0x0008_0000;
    /// The last part. Set in addition to [`PART`].
    pub const LAST_PART: u32 = 0x0010_0000;
}

/// A receive buffer for the next message. One that has held a large message is given up, because
/// a daemon would keep its memory until it exits.
pub fn reusable(buffer: Vec<u8>) -> Vec<u8> {
    if buffer.capacity() > DEFAULT_BUFFER { Vec::new() } else { buffer }
}

/// A decoded message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Frame {
    /// libqb's message id: a response carries the request's.
    pub id: i32,
    /// See [`flags`].
    pub flags: u32,
    /// The XML text, without its final NUL.
    pub text: String,
}

/// An error in encoding or decoding a frame.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum FrameError {
    /// Fewer bytes than the header announces or needs.
    #[error("message of {got} bytes is shorter than the {wanted} its header needs")]
    Short {
        /// Bytes received.
        got: usize,
        /// Bytes required.
        wanted: usize,
    },
    /// The protocol version is too new.
    #[error("IPC protocol version {0} is not supported; upgrade Quorate")]
    Version(u8),
    /// The announced length of the text is zero or beyond [`MAX_TEXT`].
    #[error("an IPC message has the invalid length {0}")]
    Length(usize),
    /// The compressed body is corrupt, or its length differs from the header's.
    #[error("a compressed IPC message is corrupt")]
    Compressed,
    /// The text is not NUL-terminated or not valid UTF-8.
    #[error("an IPC message is not NUL-terminated UTF-8 text")]
    Text,
    /// A part does not follow the one before it.
    #[error("part {0} of an IPC message arrived out of order")]
    Order(u16),
    /// The message does not fit into the connection's buffer, not even compressed.
    #[error("message of {len} bytes does not fit into a buffer of {max} bytes")]
    TooBig {
        /// Bytes after compression.
        len: usize,
        /// The connection's maximum message size.
        max: usize,
    },
}

/// Puts a text into a frame of [`Layout::Whole`], for a connection whose maximum message size is
/// `max_send` bytes.
///
/// # Errors
/// [`FrameError::TooBig`] if even the compressed form does not fit.
pub fn encode(id: i32, flags: u32, text: &str, max_send: usize) -> Result<Vec<u8>, FrameError> {
    let mut letter = Letter::new(id, flags, text);
    letter.fit(Layout::Whole, max_send)?;
    Ok(letter.packed.or(letter.plain).unwrap_or_default())
}

/// An outgoing message, which may be sent on several connections. Each encoding (plain, compressed,
/// multipart) is built on first use and cached.
#[derive(Debug)]
pub struct Letter<'a> {
    id: i32,
    flags: u32,
    text: &'a str,
    plain: Option<Vec<u8>>,
    packed: Option<Vec<u8>>,
    parts: Vec<Vec<u8>>,
}

impl<'a> Letter<'a> {
    /// Wraps a text without encoding it yet.
    pub fn new(id: i32, flags: u32, text: &'a str) -> Letter<'a> {
        Letter { id, flags, text, plain: None, packed: None, parts: Vec::new() }
    }

    /// Encodes the text for a connection with this layout and maximum message size. The frames must
    /// be sent in order, with nothing else on the channel between them.
    ///
    /// # Errors
    /// [`FrameError::TooBig`] if it does not fit in any form.
    pub fn fit(&mut self, layout: Layout, max_send: usize) -> Result<&[Vec<u8>], FrameError> {
        match layout {
            Layout::Whole => self.whole(max_send).map(std::slice::from_ref),
            Layout::Parts => self.in_parts(max_send),
        }
    }

    fn whole(&mut self, max_send: usize) -> Result<&Vec<u8>, FrameError> {
        let (id, text) = (self.id, self.text);
        let plain_len = text.len() + 1;
        if HEADER_LEN + plain_len < max_send {
            let flags = self.flags & !flags::COMPRESSED;
            return Ok(self.plain.get_or_insert_with(|| {
                let mut bytes = header(id, flags, plain_len, 0, plain_len);
                bytes.extend_from_slice(text.as_bytes());
                bytes.push(0);
                bytes
            }));
        }
        let flags = self.flags | flags::COMPRESSED;
        let bytes = self.packed.get_or_insert_with(|| {
            let packed = compress(text);
            let mut bytes = header(id, flags, plain_len, packed.len(), packed.len());
            bytes.extend_from_slice(&packed);
            bytes
        });
        if bytes.len() > max_send {
            return Err(FrameError::TooBig { len: bytes.len(), max: max_send });
        }
        Ok(bytes)
    }

    fn in_parts(&mut self, max_send: usize) -> Result<&[Vec<u8>], FrameError> {
        if self.parts.is_empty() {
            self.parts = parts(self.id, self.flags & !flags::COMPRESSED, self.text);
        }
        // The first is the longest.
        match self.parts.first().map_or(0, Vec::len) {
            len if len > max_send => Err(FrameError::TooBig { len, max: max_send }),
            _ => Ok(&self.parts),
        }
    }
}

/// Splits a text into frames of [`Layout::Parts`]. After libqb's header, each has the body length
/// (offset 24), flags (28), version (32) and part number (34).
fn parts(id: i32, flags: u32, text: &str) -> Vec<Vec<u8>> {
    let text = text.as_bytes();
    // A text that fills its last part is followed by an empty one.
    let last = text.len() / PART_TEXT;
    let flags_of = |number: usize| match number {
        0 if last == 0 => flags,
        number if number == last => flags | flags::PART | flags::LAST_PART,
        _ => flags | flags::PART,
    };
    (0..=last)
        .map(|number| {
            let begin = number * PART_TEXT;
            let part = text.get(begin..text.len().min(begin + PART_TEXT)).unwrap_or_default();
            let mut bytes = qb_header(id, part.len() + 1);
            bytes.extend_from_slice(&(part.len() as u32 + 1).to_ne_bytes());
            bytes.extend_from_slice(&flags_of(number).to_ne_bytes());
            bytes.extend_from_slice(&[VERSION, 0]);
            bytes.extend_from_slice(&(number as u16).to_ne_bytes());
            bytes.extend_from_slice(&[0; 4]);
            bytes.extend_from_slice(part);
            bytes.push(0);
            bytes
        })
        .collect()
}

/// libqb's header, common to both layouts: id, total size and error code, each padded to 8 bytes.
/// Reserves capacity for the rest of the frame.
fn qb_header(id: i32, body: usize) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(HEADER_LEN + body);
    bytes.extend_from_slice(&id.to_ne_bytes());
    bytes.extend_from_slice(&[0; 4]);
    bytes.extend_from_slice(&((HEADER_LEN + body) as i32).to_ne_bytes());
    bytes.extend_from_slice(&[0; 12]);
    bytes
}

/// The header of [`Layout::Whole`]. After libqb's header, it has the uncompressed length (offset
/// 24), the compressed length or 0 (28), flags (32) and version (36). `body` is the length sent.
fn header(id: i32, flags: u32, plain: usize, packed: usize, body: usize) -> Vec<u8> {
    let mut bytes = qb_header(id, body);
    bytes.extend_from_slice(&(plain as u32).to_ne_bytes());
    bytes.extend_from_slice(&(packed as u32).to_ne_bytes());
    bytes.extend_from_slice(&flags.to_ne_bytes());
    bytes.extend_from_slice(&[VERSION, 0, 0, 0]);
    bytes
}

/// Decodes a frame of [`Layout::Whole`]. Bytes after the announced body are ignored.
///
/// # Errors
/// The frame is invalid. No input causes a panic.
pub fn decode(bytes: &[u8]) -> Result<Frame, FrameError> {
    let short = |wanted| FrameError::Short { got: bytes.len(), wanted };
    let Some((head, body)) = bytes.split_at_checked(HEADER_LEN) else {
        return Err(short(HEADER_LEN));
    };
    if head[36] > VERSION {
        return Err(FrameError::Version(head[36]));
    }
    let plain = word(head, 24) as usize;
    let packed = word(head, 28) as usize;
    if plain == 0 || plain > MAX_TEXT {
        return Err(FrameError::Length(plain));
    }
    let text = if packed == 0 {
        body.get(..plain).ok_or_else(|| short(HEADER_LEN.saturating_add(plain)))?.to_vec()
    } else {
        let packed_body =
            body.get(..packed).ok_or_else(|| short(HEADER_LEN.saturating_add(packed)))?;
        decompress(packed_body, plain).ok_or(FrameError::Compressed)?
    };
    Ok(Frame { id: word(head, 0) as i32, flags: word(head, 32), text: text_of(text)? })
}

fn word(head: &[u8], at: usize) -> u32 {
    head.get(at..at + 4).map_or(0, |four| u32::from_ne_bytes([four[0], four[1], four[2], four[3]]))
}

pub(crate) fn text_of(mut bytes: Vec<u8>) -> Result<String, FrameError> {
    if bytes.pop() != Some(0) {
        return Err(FrameError::Text);
    }
    // Truncate at an embedded NUL, as receivers written in C do.
    if let Some(end) = bytes.iter().position(|byte| *byte == 0) {
        bytes.truncate(end);
    }
    String::from_utf8(bytes).map_err(|_| FrameError::Text)
}

/// Compresses a text and its final NUL with bzip2, with upstream's block size. CPG messages use the
/// same compression.
pub fn compress(text: &str) -> Vec<u8> {
    let mut input = text.as_bytes().chain(&[0_u8][..]);
    let mut packed = Vec::new();
    // Reading from memory cannot fail; an empty result would be refused by every receiver.
    if BzEncoder::new(&mut input, Compression::new(4)).read_to_end(&mut packed).is_err() {
        packed.clear();
    }
    packed
}

/// Reverses [`compress`]: exactly `plain` bytes, the final NUL included.
pub fn decompress(packed: &[u8], plain: usize) -> Option<Vec<u8>> {
    if plain > MAX_TEXT {
        return None;
    }
    let mut text = Vec::new();
    // One byte more than announced, to notice a text that is longer.
    BzDecoder::new(packed).take(plain as u64 + 1).read_to_end(&mut text).ok()?;
    (text.len() == plain).then_some(text)
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    #[test]
    fn the_captured_register_request_is_reproduced() {
        let text = "<cib_command t=\"cib\" cib_op=\"register\" cib_clientname=\"x\" \
                    cib_callopt=\"4096\"/>";
        let bytes = encode(1, flags::CLIENT_RESPONSE, text, DEFAULT_BUFFER).unwrap();
        assert_eq!(bytes.len(), HEADER_LEN + text.len() + 1);
        assert_eq!(bytes[..8], [1, 0, 0, 0, 0, 0, 0, 0]);
        assert_eq!(bytes[8] as usize, bytes.len());
        assert_eq!(bytes[24] as usize, text.len() + 1);
        assert_eq!(bytes[28..40], [0, 0, 0, 0, 0, 2, 0, 0, 1, 0, 0, 0]);
        let frame = decode(&bytes).unwrap();
        assert_eq!(frame, Frame { id: 1, flags: 0x200, text: text.into() });
    }

    #[test]
    fn large_messages_are_compressed_or_rejected() {
        let text = format!("<a b=\"{}\"/>", "x".repeat(300_000));
        let bytes = encode(7, 0, &text, DEFAULT_BUFFER).unwrap();
        assert!(bytes.len() < 1000);
        let frame = decode(&bytes).unwrap();
        assert_eq!((frame.id, frame.flags & 1, frame.text == text), (7, 1, true));

        let mut rng = StdRng::seed_from_u64(1);
        let noise: String =
            (0..400_000).map(|_| char::from(rng.random_range(b' '..b'z'))).collect();
        assert!(matches!(encode(1, 0, &noise, DEFAULT_BUFFER), Err(FrameError::TooBig { .. })));
    }

    #[test]
    fn the_encoding_depends_on_the_buffer_size() {
        let text = format!("<a b=\"{}\"/>", "x".repeat(300_000));
        let mut letter = Letter::new(7, flags::SERVER_EVENT, &text);
        let small = letter.fit(Layout::Whole, DEFAULT_BUFFER).unwrap()[0].clone();
        let large = letter.fit(Layout::Whole, 512 * 1024).unwrap()[0].clone();
        assert!(small.len() < 1000 && large.len() > 300_000);
        assert_eq!(decode(&small).unwrap().text, decode(&large).unwrap().text);
        assert_eq!(decode(&large).unwrap().flags, flags::SERVER_EVENT);
        assert!(matches!(letter.fit(Layout::Whole, 50), Err(FrameError::TooBig { .. })));
        assert_eq!(letter.fit(Layout::Whole, DEFAULT_BUFFER).unwrap(), [small]);
    }

    #[test]
    fn broken_frames_are_refused() {
        let good = encode(1, 0, "<a/>", DEFAULT_BUFFER).unwrap();
        for cut in 0..good.len() {
            assert!(decode(&good[..cut]).is_err(), "cut at {cut}");
        }
        let with = |at: usize, value: u8| {
            let mut bytes = good.clone();
            bytes[at] = value;
            decode(&bytes)
        };
        assert_eq!(with(36, 2), Err(FrameError::Version(2)));
        assert_eq!(with(24, 0), Err(FrameError::Length(0)));
        assert_eq!(with(44, b'x'), Err(FrameError::Text));
        assert_eq!(with(28, 3), Err(FrameError::Compressed));
        // A decompression bomb: the body is larger than announced.
        let mut bomb = encode(1, 0, &"<a/>".repeat(100_000), DEFAULT_BUFFER).unwrap();
        bomb[24..28].copy_from_slice(&10_u32.to_ne_bytes());
        assert_eq!(decode(&bomb), Err(FrameError::Compressed));
    }

    #[test]
    fn random_bytes_never_panic() {
        let mut rng = StdRng::seed_from_u64(1);
        let mut next = || rng.random::<u64>();
        for _ in 0..2000 {
            let len = (next() % 200) as usize;
            let mut bytes: Vec<u8> = (0..len).map(|_| next() as u8).collect();
            if len > 37 {
                bytes[36] = 1;
                bytes[26] = 0;
                bytes[27] = 0;
            }
            let _ = decode(&bytes);
        }
    }
}
