//! Reassembles the messages received on one channel of a connection.

use super::{FrameError, HEADER_LEN, Layout, MAX_TEXT, VERSION, decode, flags, text_of, word};
use crate::frame::Frame;

/// Decodes frames and joins multipart messages.
#[derive(Debug, Default)]
pub struct Inbox {
    layout: Layout,
    partial: Option<Partial>,
    /// The id of a message that was rejected: its remaining parts are ignored.
    rejected: Option<i32>,
}

/// An incomplete multipart message.
#[derive(Debug)]
struct Partial {
    id: i32,
    /// The flags of the first part.
    flags: u32,
    /// The number of the part that must come next.
    next: u16,
    text: Vec<u8>,
}

/// One frame of [`Layout::Parts`].
struct Part<'a> {
    id: i32,
    flags: u32,
    number: u16,
    /// Without the final NUL.
    text: &'a [u8],
}

impl Inbox {
    /// Creates an inbox for a channel with this layout.
    pub fn new(layout: Layout) -> Inbox {
        Inbox { layout, ..Inbox::default() }
    }

    /// The layout of the channel.
    pub fn layout(&self) -> Layout {
        self.layout
    }

    /// Decodes the next frame, of either layout. Returns `None` if the message has more parts.
    ///
    /// # Errors
    /// The frame is invalid. A multipart message is then dropped entirely, with a single error.
    pub fn take(&mut self, bytes: &[u8]) -> Result<Option<Frame>, FrameError> {
        if Layout::of(bytes).unwrap_or(self.layout) == Layout::Whole {
            return decode(bytes).map(Some);
        }
        let joined = part_of(bytes).and_then(|part| self.join(&part));
        if joined.is_err() {
            self.partial = None;
            self.rejected = Some(Layout::Parts.id_and_flags(bytes).0);
        }
        joined
    }

    fn join(&mut self, part: &Part<'_>) -> Result<Option<Frame>, FrameError> {
        if part.number == 0 {
            self.rejected = None;
            let Part { id, flags, .. } = *part;
            self.partial = Some(Partial { id, flags, next: 0, text: Vec::new() });
        } else if self.rejected == Some(part.id) {
            return Ok(None);
        }
        let partial = self
            .partial
            .take()
            .filter(|partial| (partial.id, partial.next) == (part.id, part.number));
        let mut partial = partial.ok_or(FrameError::Order(part.number))?;
        let length = partial.text.len() + part.text.len() + 1;
        if length > MAX_TEXT {
            return Err(FrameError::Length(length));
        }
        partial.text.reserve_exact(part.text.len() + 1);
        partial.text.extend_from_slice(part.text);
        if part.flags & flags::PART != 0 && part.flags & flags::LAST_PART == 0 {
            partial.next = partial.next.checked_add(1).ok_or(FrameError::Order(part.number))?;
            self.partial = Some(partial);
            return Ok(None);
        }
        partial.text.push(0);
        let flags = partial.flags & !(flags::PART | flags::LAST_PART);
        Ok(Some(Frame { id: partial.id, flags, text: text_of(partial.text)? }))
    }
}

/// Parses a frame of [`Layout::Parts`]. After libqb's header, it has the body length (offset 24),
/// flags (28), version (32) and part number (34).
fn part_of(bytes: &[u8]) -> Result<Part<'_>, FrameError> {
    let short = |wanted| FrameError::Short { got: bytes.len(), wanted };
    let (head, body) = bytes.split_at_checked(HEADER_LEN).ok_or_else(|| short(HEADER_LEN))?;
    if head[32] != VERSION {
        return Err(FrameError::Version(head[32]));
    }
    let size = word(head, 24) as usize;
    match body.split_last() {
        _ if size == 0 || size < body.len() => Err(FrameError::Length(size)),
        Some((0, text)) if size == body.len() => Ok(Part {
            id: word(head, 0) as i32,
            flags: word(head, 28),
            number: u16::from_ne_bytes([head[34], head[35]]),
            text,
        }),
        Some(_) if size == body.len() => Err(FrameError::Text),
        _ => Err(short(HEADER_LEN.saturating_add(size))),
    }
}

#[cfg(test)]
mod tests {
    use super::super::{DEFAULT_BUFFER, Letter};
    use super::*;

    fn bytes(hex: &str) -> Vec<u8> {
        let digits: Vec<u8> = hex.bytes().filter(u8::is_ascii_hexdigit).collect();
        let byte =
            |pair: &[u8]| u8::from_str_radix(std::str::from_utf8(pair).unwrap(), 16).unwrap();
        digits.chunks(2).map(byte).collect()
    }

    fn in_parts(id: i32, flags: u32, text: &str) -> Vec<Vec<u8>> {
        Letter::new(id, flags, text).fit(Layout::Parts, DEFAULT_BUFFER).unwrap().to_vec()
    }

    /// The headers were recorded from clients of Pacemaker 3.0.0 and 3.0.3. Each belongs to a
    /// registration with a body of 101 bytes.
    #[test]
    fn the_first_message_determines_the_layout() {
        let text =
            format!("<cib_command cib_op=\"register\" cib_clientname=\"{}\"/>", "x".repeat(50));
        assert_eq!(text.len() + 1, 0x65);
        let shared = "01000000 00000000 8d000000 00000000 00000000 00000000";
        for (layout, own) in [
            (Layout::Whole, "65000000 00000000 00020000 01000000"),
            (Layout::Parts, "65000000 00020000 01000000 00000000"),
        ] {
            let mut recorded = bytes(&format!("{shared} {own}"));
            recorded.extend_from_slice(text.as_bytes());
            recorded.push(0);
            assert_eq!(Layout::of(&recorded), Some(layout));
            assert_eq!(layout.id_and_flags(&recorded), (1, 0x200));
            let frame = Frame { id: 1, flags: 0x200, text: text.clone() };
            assert_eq!(Inbox::new(layout).take(&recorded), Ok(Some(frame)));
            let mut letter = Letter::new(1, 0x200, &text);
            assert_eq!(letter.fit(layout, DEFAULT_BUFFER).unwrap(), [recorded]);
        }
        assert_eq!(Layout::of(&[0; 40]), None);
        assert_eq!(Layout::of(&[1; 36]), None);
    }

    /// Sizes, flags and numbers are those of a recorded request of Pacemaker 3.0.3.
    #[test]
    fn a_long_text_goes_in_parts_that_fill_the_buffer() {
        let text = "x".repeat(2 * 131_031 + 87_359);
        let parts = in_parts(9, 0x200, &text);
        let fields: Vec<_> = parts
            .iter()
            .map(|part| (part.len(), word(part, 8), word(part, 24), word(part, 28), word(part, 32)))
            .collect();
        assert_eq!(
            fields,
            [
                (131_072, 131_072, 131_032, 0x8_0200, 1),
                (131_072, 131_072, 131_032, 0x8_0200, 0x1_0001),
                (87_400, 87_400, 87_360, 0x18_0200, 0x2_0001),
            ]
        );
        let mut inbox = Inbox::new(Layout::Parts);
        assert_eq!(inbox.take(&parts[0]), Ok(None));
        assert_eq!(inbox.take(&parts[1]), Ok(None));
        let frame = inbox.take(&parts[2]).unwrap().unwrap();
        assert_eq!((frame.id, frame.flags, frame.text == text), (9, 0x200, true));
    }

    #[test]
    fn every_length_near_a_boundary_arrives() {
        for (length, number) in [
            (0, 1),
            (131_030, 1),
            (131_031, 2),
            (131_032, 2),
            (262_061, 2),
            (262_062, 3),
            (262_063, 3),
        ] {
            let text = "y".repeat(length);
            let parts = in_parts(1, 0, &text);
            assert_eq!(parts.len(), number, "{length}");
            assert!(parts.iter().all(|part| part.len() <= DEFAULT_BUFFER));
            let mut inbox = Inbox::new(Layout::Parts);
            let got: Vec<_> = parts.iter().filter_map(|part| inbox.take(part).unwrap()).collect();
            assert_eq!(got, [Frame { id: 1, flags: 0, text }]);
        }
    }

    #[test]
    fn a_message_that_lacks_a_part_is_rejected_once() {
        let long = "z".repeat(500_000);
        let (lost, next) = (in_parts(1, 0, &long), in_parts(2, 0, &long));
        let mut inbox = Inbox::new(Layout::Parts);
        assert_eq!(inbox.take(&lost[0]), Ok(None));
        assert_eq!(inbox.take(&lost[2]), Err(FrameError::Order(2)));
        assert_eq!(inbox.take(&lost[3]), Ok(None));
        // Decoding resumes with the next message, even after an unfinished one.
        assert_eq!(inbox.take(&lost[0]), Ok(None));
        assert_eq!(inbox.take(&next[1]), Err(FrameError::Order(1)));
        let got: Vec<_> = next.iter().filter_map(|part| inbox.take(part).unwrap()).collect();
        assert!(got.len() == 1 && got[0].text == long);
    }

    #[test]
    fn a_part_has_exactly_the_length_that_it_announces() {
        let good = in_parts(1, 0, "<a/>").remove(0);
        let take = |bytes: &[u8]| Inbox::new(Layout::Parts).take(bytes);
        assert!(take(&good).is_ok());
        for cut in 0..good.len() {
            assert!(take(&good[..cut]).is_err(), "cut at {cut}");
        }
        let with = |at: usize, value: u8| {
            let mut bytes = good.clone();
            bytes[at] = value;
            take(&bytes)
        };
        assert_eq!(with(24, 4), Err(FrameError::Length(4)));
        assert_eq!(with(24, 0), Err(FrameError::Length(0)));
        assert_eq!(with(24, 6), Err(FrameError::Short { got: 45, wanted: 46 }));
        assert_eq!(with(32, 2), Err(FrameError::Version(2)));
        assert_eq!(with(34, 1), Err(FrameError::Order(1)));
        assert_eq!(with(44, b'x'), Err(FrameError::Text));
    }
}
