//! Escapes text for XML and for terminals.
//!
//! Values from command lines, files, agents and the network may contain any character. XML 1.0
//! cannot represent most control characters ([`for_xml`]), and terminals interpret them
//! ([`escape_for_terminal`]). In both cases each byte of such a character becomes a backslash and
//! three octal digits, such as `\033`. This matches the observed behaviour of Pacemaker's tools.

use std::borrow::Cow;

/// Appends bytes as octal numbers.
fn push_octal(out: &mut String, bytes: &[u8]) {
    for byte in bytes {
        out.push('\\');
        for shift in [6, 3, 0] {
            out.push(char::from(b'0' + (byte >> shift & 7)));
        }
    }
}

/// Applies `escape` to each character for which `needs_escape` is true.
fn escaped(
    text: &str,
    needs_escape: impl Fn(char) -> bool,
    escape: impl Fn(&mut String, char),
) -> Cow<'_, str> {
    let Some(first) = text.find(&needs_escape) else { return Cow::Borrowed(text) };
    let mut out = String::with_capacity(text.len() + 16);
    out.push_str(&text[..first]);
    for c in text[first..].chars() {
        if needs_escape(c) { escape(&mut out, c) } else { out.push(c) }
    }
    Cow::Owned(out)
}

fn push_octal_char(out: &mut String, c: char) {
    push_octal(out, c.encode_utf8(&mut [0; 4]).as_bytes());
}

/// Whether XML 1.0 allows a character, literally or as a reference (§2.2).
pub const fn is_xml_char(c: char) -> bool {
    matches!(c, '\t' | '\n' | '\r' | ' '..='\u{fffd}' | '\u{1_0000}'..)
}

/// A fast check, run on every document, for characters that are illegal in XML. It tests single
/// bytes, so false positives are possible.
fn may_need_escaping(text: &str) -> bool {
    // Fixed-size chunks with no early exit let the compiler vectorize the loop.
    text.as_bytes().chunks(256).any(|piece| {
        piece.iter().fold(false, |found, byte| {
            let control = *byte < b' ' && !matches!(*byte, b'\t' | b'\n' | b'\r');
            // 0xef is the first byte of U+FFFE and U+FFFF in UTF-8.
            found | control | (*byte == 0xef)
        })
    })
}

/// Escapes characters that are illegal in XML. Tabs and newlines are legal and are kept.
pub fn for_xml(text: &str) -> Cow<'_, str> {
    if !may_need_escaping(text) {
        return Cow::Borrowed(text);
    }
    escaped(text, |c| !is_xml_char(c), push_octal_char)
}

/// How many characters of a text [`for_xml`] replaces.
pub fn count_illegal_xml_chars(text: &str) -> usize {
    if may_need_escaping(text) { text.chars().filter(|c| !is_xml_char(*c)).count() } else { 0 }
}

/// Converts bytes to text, replacing invalid UTF-8 with octal escapes.
pub fn from_bytes(bytes: &[u8]) -> Cow<'_, str> {
    if let Ok(text) = str::from_utf8(bytes) {
        return Cow::Borrowed(text);
    }
    let mut out = String::with_capacity(bytes.len() + 16);
    for chunk in bytes.utf8_chunks() {
        out.push_str(chunk.valid());
        push_octal(&mut out, chunk.invalid());
    }
    Cow::Owned(out)
}

/// Whether a terminal interprets a character instead of displaying it: C0 and C1 controls, and
/// bidirectional text controls.
pub const fn is_terminal_control(c: char) -> bool {
    matches!(
        c,
        '\0'..='\x1f' | '\x7f'..='\u{9f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}'
    )
}

/// Escapes a value for display on one line, using `\n`, `\r`, `\t`, and octal escapes for other
/// control characters.
pub fn escape_for_terminal(value: &str) -> Cow<'_, str> {
    escaped(value, is_terminal_control, |out, c| match c {
        '\n' => out.push_str("\\n"),
        '\r' => out.push_str("\\r"),
        '\t' => out.push_str("\\t"),
        other => push_octal_char(out, other),
    })
}

/// Like [`escape_for_terminal`], but keeps tabs.
pub fn escape_line(line: &str) -> Cow<'_, str> {
    escaped(
        line,
        |c| is_terminal_control(c) && c != '\t',
        |out, c| match c {
            '\n' => out.push_str("\\n"),
            '\r' => out.push_str("\\r"),
            other => push_octal_char(out, other),
        },
    )
}

/// Like [`escape_for_terminal`], but keeps tabs and newlines.
pub fn escape_lines(text: &str) -> Cow<'_, str> {
    escaped(text, |c| is_terminal_control(c) && !matches!(c, '\n' | '\t'), push_octal_char)
}

/// The system's text for an error, without Rust's suffix `(os error N)`.
pub fn strerror(error: &impl std::fmt::Display) -> String {
    error.to_string().split(" (os error").next().unwrap_or_default().to_owned()
}

/// Quotes a word for a POSIX shell, if it needs quotes.
pub fn shell_word(word: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "_-.,:/=+@%".contains(c);
    match !word.is_empty() && word.chars().all(is_plain) {
        true => word.to_owned(),
        false => format!("'{}'", word.replace('\'', r"'\''")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn illegal_xml_characters_become_octal() {
        for (text, want) in [
            ("plain", "plain"),
            ("\x1b[31mred", "\\033[31mred"),
            ("a\tb\nc\rd", "a\tb\nc\rd"),
            ("\0\x01\x08\x0b\x0c\x0e\x1f ", "\\000\\001\\010\\013\\014\\016\\037 "),
            ("caf\u{e9}\x1b", "caf\u{e9}\\033"),
            (
                "\u{fffd}\u{fffe}\u{ffff}\u{1_0000}",
                "\u{fffd}\\357\\277\\276\\357\\277\\277\u{1_0000}",
            ),
            ("\x7f\u{85}", "\x7f\u{85}"),
            ("\u{ff21}", "\u{ff21}"),
        ] {
            assert_eq!(for_xml(text), want, "{text:?}");
            assert_eq!(count_illegal_xml_chars(text) > 0, want != text, "{text:?}");
            // Escaping is idempotent.
            assert_eq!(for_xml(want), want, "{text:?}");
        }
    }

    #[test]
    fn escaped_output_is_always_legal() {
        for c in '\0'..=char::MAX {
            let text = format!("{c}{c}");
            assert_eq!(for_xml(&text) == text, is_xml_char(c), "{c:?}");
            assert!(for_xml(&text).chars().all(is_xml_char), "{c:?}");
            assert!(!escape_for_terminal(&text).chars().any(char::is_control), "{c:?}");
        }
    }

    #[test]
    fn invalid_utf8_becomes_octal() {
        for (bytes, want) in [
            (&b"caf\xc3\xa9"[..], "caf\u{e9}"),
            (b"caf\xe9!", "caf\\351!"),
            (b"\xed\xa0\x80", "\\355\\240\\200"),
            (b"a\xf0\x9f", "a\\360\\237"),
            (b"", ""),
        ] {
            assert_eq!(from_bytes(bytes), want);
        }
    }

    #[test]
    fn terminal_controls_are_escaped() {
        for (text, value, lines) in [
            ("plain caf\u{e9}", "plain caf\u{e9}", "plain caf\u{e9}"),
            ("\x1b]0;x\x07", "\\033]0;x\\007", "\\033]0;x\\007"),
            ("a\tb\nc\rd", "a\\tb\\nc\\rd", "a\tb\nc\\015d"),
            ("\u{9b}2J\x7f", "\\302\\2332J\\177", "\\302\\2332J\\177"),
            ("\u{202e}x", "\\342\\200\\256x", "\\342\\200\\256x"),
        ] {
            assert_eq!(
                (escape_for_terminal(text).as_ref(), escape_lines(text).as_ref()),
                (value, lines)
            );
        }
    }
}
