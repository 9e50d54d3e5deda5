//! The parser's fast path: reads simple tags in one pass.
//!
//! A plain start tag is `<name attribute="value" ...>` or `.../>`, with only [`is_plain`]
//! characters in the names, white space before each attribute, no attribute twice, and no `&` or
//! control character below U+0020 in the values. For any other input, valid or not, [`start_tag`]
//! returns `None` and the caller falls back to the full parser.

use std::borrow::Cow;

use crate::attrs::{Packer, code_of};

/// Whether a byte is an ASCII character that names may contain. Unlike XML 1.0, this includes `#`,
/// for attributes such as `#health`.
const fn is_plain(byte: u8) -> bool {
    matches!(byte, b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'_' | b'-' | b':' | b'.' | b'#')
}

/// White space of XML.
const fn is_space(byte: u8) -> bool {
    matches!(byte, b' ' | b'\t' | b'\n' | b'\r')
}

/// Searches eight bytes at a time, for attributes, which make up most of a document. Each function
/// sets the high bit of the first matching byte, and of no earlier byte.
mod word {
    const ONES: u64 = u64::MAX / 255;
    const HIGHEST: u64 = ONES << 7;

    /// Bytes below `limit`, which is at most 128.
    pub(super) fn below(word: u64, limit: u8) -> u64 {
        word.wrapping_sub(ONES * limit as u64) & !word & HIGHEST
    }

    /// Bytes equal to `byte`.
    pub(super) fn equal(word: u64, byte: u8) -> u64 {
        below(word ^ (ONES * byte as u64), 1)
    }
}

/// The offset of the first byte from `at` that `test` matches, testing eight bytes at a time.
#[inline]
fn find(bytes: &[u8], mut at: usize, test: impl Fn(u64) -> u64) -> Option<usize> {
    let mut rest = bytes.get(at..)?;
    loop {
        let (word, last) = match rest.split_first_chunk() {
            Some((word, behind)) => {
                rest = behind;
                (*word, false)
            }
            None => {
                let mut word = [0; 8];
                word[..rest.len()].copy_from_slice(rest);
                (word, true)
            }
        };
        let found = test(u64::from_le_bytes(word));
        if found != 0 {
            let found = at + found.trailing_zeros() as usize / 8;
            return (found < bytes.len()).then_some(found);
        }
        if last {
            return None;
        }
        at += word.len();
    }
}

/// Finds the end of the value that starts at `at`. `None` if it contains `&` or a control
/// character such as a newline; the full parser handles those.
#[inline]
fn value_end(bytes: &[u8], mut at: usize, quote: u8) -> Option<usize> {
    loop {
        // Quotes, `&` and newlines are all below this limit, and few other characters are.
        at = find(bytes, at, |word| word::below(word, b'\'' + 1))?;
        match bytes[at] {
            byte if byte == quote => return Some(at),
            b'&' | 0..b' ' => return None,
            _ => at += 1,
        }
    }
}

/// A start tag, or an empty element.
pub(crate) struct Tag<'a> {
    pub(crate) name: &'a str,
    pub(crate) empty: bool,
    /// The offset after the tag.
    pub(crate) end: usize,
}

/// Reads the start tag at `at` and adds its attributes to the packer. `None` if the tag is not
/// plain; the packer may then hold some of the attributes.
pub(crate) fn start_tag<'a>(text: &'a str, at: usize, packer: &mut Packer) -> Option<Tag<'a>> {
    let bytes = text.as_bytes();
    if *bytes.get(at)? != b'<' {
        return None;
    }
    let length = bytes[at + 1..].iter().position(|byte| !is_plain(*byte))?;
    let name_end = at + 1 + length;
    let name = text.get(at + 1..name_end)?;
    if !begins_name(name) {
        return None;
    }
    let mut at = name_end;
    loop {
        // Try the attribute that the packer predicts from earlier tags. Its name is one of the
        // common ones, which are stored as a code, so the name argument stays empty.
        if let Some((code, length)) = bytes.get(at..).and_then(|rest| packer.expected(rest)) {
            let end = value_end(bytes, at + length, b'"')?;
            if !packer.push_coded(code, "", text.get(at + length..end)?) {
                return None;
            }
            at = end + 1;
            continue;
        }
        let from = at + bytes[at..].iter().position(|byte| !is_space(*byte))?;
        match bytes[from] {
            b'>' => return Some(Tag { name, empty: false, end: from + 1 }),
            b'/' if bytes.get(from + 1) == Some(&b'>') => {
                return Some(Tag { name, empty: true, end: from + 2 });
            }
            _ => {}
        }
        // Stop at the end of the tag to avoid quadratic scanning.
        let equals = find(bytes, from, |word| {
            word::equal(word, b'=') | word::equal(word, b'>') | word::below(word, b' ' + 1)
        })?;
        let quote = match (bytes[equals], bytes.get(equals + 1)?) {
            (b'=', quote @ (b'"' | b'\'')) => *quote,
            _ => return None,
        };
        let value_end = value_end(bytes, equals + 2, quote)?;
        let (name, value) = (text.get(from..equals)?, text.get(equals + 2..value_end)?);
        // Only common names have a code other than 0, and they need no check.
        let code = code_of(name);
        let good_name = code != 0 || (name.bytes().all(is_plain) && begins_name(name));
        if from == at || !good_name || !packer.push_coded(code, name, value) {
            return None;
        }
        at = value_end + 1;
    }
}

/// If the end tag of `name` is at `at`, returns the offset after it.
pub(crate) fn end_tag(text: &str, at: usize, name: &str) -> Option<usize> {
    let rest = text.as_bytes().get(at..)?.strip_prefix(b"</")?;
    let behind = rest.strip_prefix(name.as_bytes())?;
    (behind.first() == Some(&b'>')).then_some(at + 2 + name.len() + 1)
}

/// Skips white space if a tag follows it; otherwise returns `at`.
pub(crate) fn skip_space(text: &str, at: usize) -> usize {
    let bytes = text.as_bytes();
    let Some(rest) = bytes.get(at..) else { return at };
    let length = rest.iter().take_while(|byte| is_space(**byte)).count();
    match &rest[length..] {
        // Text may continue after `<!` (such as CDATA) or `<?`, so the space may be part of it.
        [b'<', next, ..] if !matches!(next, b'!' | b'?') => at + length,
        _ => at,
    }
}

/// Whether `text` starts like a name (XML 1.0 §2.3): not with a digit, dot or dash.
/// It does not check for illegal characters; [`name_for_xml`] replaces those.
pub(crate) fn begins_name(text: &str) -> bool {
    !matches!(text.as_bytes().first(), None | Some(b'0'..=b'9' | b'.' | b'-'))
}

/// Replaces characters that are illegal in XML names with `_`. Daemons send resource parameters as
/// attributes, and users can give parameters any name. Non-ASCII letters are not validated.
pub(crate) fn name_for_xml(name: &str) -> Cow<'_, str> {
    let fits = |c: char| !c.is_ascii() || is_plain(c as u8);
    if name.bytes().all(|byte| !byte.is_ascii() || is_plain(byte)) {
        Cow::Borrowed(name)
    } else {
        Cow::Owned(name.chars().map(|c| if fits(c) { c } else { '_' }).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_plain_tags_take_the_fast_path() {
        for (text, wanted) in [
            ("<a>", Some((false, 3, ""))),
            ("<a/> ", Some((true, 4, ""))),
            ("<a b='1'\n  c=\"it's <\" >x", Some((false, 23, "b=1 c=it's < "))),
            ("<a b='1' b='2'/>", None),
            ("<a b='1'c='2'/>", None),
            ("<a b='&lt;'/>", None),
            ("<a b='1\n2'/>", None),
            ("<a b = '1'/>", None),
            ("<a b/>", None),
            ("<a 1='1'/>", None),
            ("<a / >", None),
            ("<1a/>", None),
            ("<a b='1'", None),
            ("<a b=c d='1'/>", None),
            ("<a <b c='1'/>", None),
            ("<a b='123456789' \u{e9}='1'/>", None),
            ("<a b='12345678\u{e9}' id=''/>", Some((true, 25, "b=12345678\u{e9} id= "))),
            ("</a>", None),
            ("<!--a-->", None),
            ("x", None),
            ("", None),
        ] {
            let mut packer = Packer::default();
            let found = start_tag(text, 0, &mut packer).map(|tag| {
                assert_eq!(tag.name, "a");
                let attrs = packer.take();
                let attrs = attrs.iter().map(|(name, value)| format!("{name}={value} "));
                (tag.empty, tag.end, attrs.collect::<String>())
            });
            let wanted = wanted.map(|(empty, end, attrs)| (empty, end, attrs.to_owned()));
            assert_eq!(found, wanted, "{text:?}");
        }
    }

    #[test]
    fn end_tags_and_white_space() {
        assert_eq!(end_tag("x</ab>", 1, "ab"), Some(6));
        for text in ["</abc>", "</a>", "</ab >", "<ab>", "</ab"] {
            assert_eq!(end_tag(text, 0, "ab"), None, "{text}");
        }
        assert_eq!(skip_space("> \n <a", 1), 4);
        for text in [" <!--", " <?", " a", " &", "  ", "a"] {
            assert_eq!(skip_space(text, 0), 0, "{text}");
        }
    }
}
