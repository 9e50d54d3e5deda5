//! Detects the encoding of input and decodes it.
//!
//! The encoding comes from a byte-order mark or the XML declaration, and defaults to UTF-8 (XML
//! 1.0, appendix F).

use std::io::{self, Read};

use base::limits::{TEXT_MAX, megabytes};
use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};

/// Why bytes cannot be read as text.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InputError {
    /// The input exceeds the size limit.
    #[error("input is too large: more than {}", megabytes(TEXT_MAX))]
    TooLong,
    /// The input starts with NUL bytes.
    #[error("not a text file: it starts with zero (NUL) bytes")]
    Binary,
    /// The XML declaration names an unknown encoding.
    #[error(
        "line 1: the document declares the unknown encoding \"{0}\"; declare the one it is saved in, \
         or save it as UTF-8"
    )]
    Unknown(String),
    /// A byte is invalid in the document's encoding.
    #[error(
        "line {line}, column {column}: the byte 0x{byte:02x} is not valid {encoding}; {advice}"
    )]
    InvalidByte {
        /// 1-based line.
        line: usize,
        /// 1-based column, in bytes.
        column: usize,
        /// The first invalid byte.
        byte: u8,
        /// The detected encoding.
        encoding: &'static str,
        /// How to fix the document.
        advice: &'static str,
    },
}

/// Advice for [`InputError::InvalidByte`]: this one for UTF-8, the next for other encodings.
const UNDECLARED: &str = "save the document as UTF-8, or declare its encoding in the first line: \
                          <?xml version=\"1.0\" encoding=\"ISO-8859-1\"?>";
const DECLARED: &str = "save the document in the encoding that its first line declares";

impl From<InputError> for io::Error {
    fn from(error: InputError) -> io::Error {
        io::Error::new(io::ErrorKind::InvalidData, error)
    }
}

/// Reads a file, pipe or decompressor to the end, up to the size limit. Binary input is rejected
/// after the first bytes.
///
/// # Errors
/// I/O errors, or [`InputError::TooLong`] and [`InputError::Binary`] wrapped as `InvalidData`.
pub fn read_bytes(mut reader: impl Read) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    reader.by_ref().take(4).read_to_end(&mut bytes)?;
    if bytes.starts_with(&[0, 0]) {
        return Err(InputError::Binary.into());
    }
    let rest = TEXT_MAX - bytes.len();
    reader.take(rest as u64 + 1).read_to_end(&mut bytes)?;
    if bytes.len() > TEXT_MAX {
        return Err(InputError::TooLong.into());
    }
    Ok(bytes)
}

/// Combines [`read_bytes`] and [`decode`].
///
/// # Errors
/// I/O errors, or an [`InputError`] wrapped as `InvalidData`.
pub fn read(reader: impl Read) -> io::Result<String> {
    Ok(decode(read_bytes(reader)?)?)
}

/// Decodes bytes and strips the byte-order mark. Input without a mark or declaration is UTF-8,
/// whether or not it is XML.
///
/// # Errors
/// The encoding is unknown, or a byte is invalid in it.
pub fn decode(bytes: Vec<u8>) -> Result<String, InputError> {
    let (encoding, mark) = encoding_of(&bytes)?;
    if encoding == UTF_8 {
        return utf8(bytes, mark);
    }
    // An odd trailing byte in UTF-16 means that the file is truncated.
    match encoding.decode_without_bom_handling_and_without_replacement(&bytes[mark..]) {
        Some(text) => Ok(text.into_owned()),
        None => Err(invalid_byte(
            &bytes,
            first_invalid_offset(encoding, &bytes, mark),
            encoding,
            DECLARED,
        )),
    }
}

fn utf8(mut bytes: Vec<u8>, mark: usize) -> Result<String, InputError> {
    if mark > 0 {
        bytes.drain(..mark);
    }
    String::from_utf8(bytes).map_err(|error| {
        let at = error.utf8_error().valid_up_to();
        invalid_byte(error.as_bytes(), at, UTF_8, UNDECLARED)
    })
}

fn invalid_byte(
    bytes: &[u8],
    at: usize,
    encoding: &'static Encoding,
    advice: &'static str,
) -> InputError {
    let before = &bytes[..at.min(bytes.len())];
    let line_start = memchr::memrchr(b'\n', before).map_or(0, |end| end + 1);
    InputError::InvalidByte {
        line: 1 + memchr::memchr_iter(b'\n', before).count(),
        column: 1 + before.len() - line_start,
        byte: bytes.get(at).copied().unwrap_or_default(),
        encoding: encoding.name(),
        advice,
    }
}

/// The offset of the first byte that is invalid in the encoding.
fn first_invalid_offset(encoding: &'static Encoding, bytes: &[u8], mark: usize) -> usize {
    let fits = |end: &usize| {
        let part = bytes.get(mark..*end).unwrap_or_default();
        encoding
            .new_decoder_without_bom_handling()
            .decode_to_string_without_replacement(
                part,
                &mut String::with_capacity(3 * part.len() + 16),
                false,
            )
            .0
            == encoding_rs::DecoderResult::InputEmpty
    };
    // Every prefix of a valid prefix is valid, so binary search finds the longest one.
    let (mut good, mut bad) = (mark, bytes.len());
    while good + 1 < bad {
        let middle = good.midpoint(bad);
        if fits(&middle) { good = middle } else { bad = middle }
    }
    good
}

/// The encoding of a document, and the length of its byte-order mark.
fn encoding_of(bytes: &[u8]) -> Result<(&'static Encoding, usize), InputError> {
    if let Some(marked) = Encoding::for_bom(bytes) {
        return Ok(marked);
    }
    // UTF-16 without a byte-order mark: the position of `<` gives the byte order.
    match bytes {
        [b'<', 0, ..] => return Ok((UTF_16LE, 0)),
        [0, b'<', ..] => return Ok((UTF_16BE, 0)),
        _ => {}
    }
    let Some(name) = declared(bytes) else { return Ok((UTF_8, 0)) };
    match Encoding::for_label(name) {
        // The declaration was readable as ASCII, so the file has been converted from UTF-16.
        Some(wide) if wide == UTF_16LE || wide == UTF_16BE => Ok((UTF_8, 0)),
        Some(encoding) => Ok((encoding, 0)),
        None => Err(InputError::Unknown(base::text::from_bytes(name).into_owned())),
    }
}

/// The encoding that the XML declaration names.
fn declared(bytes: &[u8]) -> Option<&[u8]> {
    let rest = bytes.trim_ascii_start().strip_prefix(b"<?xml")?;
    let declaration = &rest[..memchr::memchr(b'>', &rest[..rest.len().min(256)])?];
    let at = memchr::memmem::find(declaration, b"encoding")?;
    let value = declaration[at + 8..].trim_ascii_start().strip_prefix(b"=")?.trim_ascii_start();
    let (quote, value) = value.split_first()?;
    let end = memchr::memchr(*quote, value)?;
    matches!(quote, b'"' | b'\'').then_some(&value[..end])
}

#[cfg(test)]
mod tests {
    use super::*;

    const NAME: &str = "caf\u{e9} \u{20ac}";

    fn declaring(encoding: &str) -> String {
        format!("<?xml version=\"1.0\" encoding=\"{encoding}\"?>\r\n<a b=\"{NAME}\"/>\r\n")
    }

    fn wide(text: &str, bytes_of: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(bytes_of).collect()
    }

    #[test]
    fn documents_are_read_as_marked_and_declared() {
        let latin = |encoding: &str| {
            let text = declaring(encoding);
            let (bytes, _, lossy) = encoding_rs::WINDOWS_1252.encode(&text);
            assert!(!lossy);
            bytes.into_owned()
        };
        let utf16 = declaring("UTF-16");
        let marked = |text: &str| format!("\u{feff}{text}");
        for (what, bytes) in [
            ("UTF-8", declaring("UTF-8").into_bytes()),
            ("undeclared", format!("<a b=\"{NAME}\"/>").into_bytes()),
            ("with a mark", marked(&declaring("utf-8")).into_bytes()),
            ("windows-1252", latin("windows-1252")),
            ("latin1", latin("ISO-8859-1")),
            ("UTF-16LE", wide(&marked(&utf16), u16::to_le_bytes)),
            ("UTF-16BE", wide(&marked(&utf16), u16::to_be_bytes)),
            ("UTF-16LE without a mark", wide(&utf16, u16::to_le_bytes)),
            ("UTF-16BE without a mark", wide(&utf16, u16::to_be_bytes)),
            ("converted, with a stale declaration", utf16.clone().into_bytes()),
        ] {
            let text = decode(bytes).unwrap_or_else(|error| panic!("{what}: {error}"));
            assert!(!text.starts_with('\u{feff}'), "{what}");
            assert_eq!(crate::parse(&text).unwrap().get("b"), Some(NAME), "{what}");
        }
    }

    #[test]
    fn binary_and_endless_input_is_rejected() {
        let refusal = |bytes: &mut dyn Read| {
            let error = read(bytes).unwrap_err();
            (error.kind(), error.to_string())
        };
        let (kind, message) = refusal(&mut io::repeat(0));
        assert!(kind == io::ErrorKind::InvalidData && message.contains("zero"), "{message}");
        let (kind, message) = refusal(&mut io::repeat(b' '));
        assert!(kind == io::ErrorKind::InvalidData && message.contains("256 MB"), "{message}");
        assert_eq!(read(&b"<a/>"[..]).unwrap(), "<a/>");
        assert_eq!(read(&b""[..]).unwrap(), "");
    }

    #[test]
    fn decoding_errors_give_position_and_advice() {
        for (bytes, parts) in [
            (
                &b"<a>\n<b c='caf\xe9'/></a>"[..],
                &["line 2, column 10", "0xe9", "UTF-8", "encoding=\"ISO-8859-1\""][..],
            ),
            (b"<?xml version='1.0' encoding='klingon'?><a/>", &["klingon", "UTF-8"]),
            (
                b"<?xml version='1.0' encoding='Shift_JIS'?>\n<a b='\x81'/>",
                &["line 2, column 8", "Shift_JIS"],
            ),
        ] {
            let message = decode(bytes.to_vec()).unwrap_err().to_string();
            for part in parts {
                assert!(message.contains(part), "{part}: {message}");
            }
        }
    }
}
