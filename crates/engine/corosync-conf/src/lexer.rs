//! Classifies the lines of `corosync.conf`: section start, section end, key and value, or blank.
//!
//! Each line has one element, and there is no quoting. The checks run in upstream's order: a line
//! with both `{` and `:` starts a section. Old tutorials put ` # …` or ` // …` after a value. Such
//! a comment is dropped with a warning, whereas upstream makes it part of the value and usually
//! fails.
//!
//! Source: `spec/corosync-conf-and-tools.md` §1.

/// Longest line in bytes, without its newline.
pub const LINE_MAX: usize = 510;

#[derive(Debug, PartialEq, Eq, Clone)]
pub enum Line {
    /// Empty or a comment.
    Blank,
    /// `name {`.
    Open(String),
    /// `key: value`.
    Pair(String, Vec<u8>),
    /// `}`.
    Close,
}

/// Why a line cannot be read.
#[derive(Debug, PartialEq, Eq, Clone, Copy, thiserror::Error)]
pub enum LineError {
    /// More than 510 bytes.
    #[error("Line too long")]
    TooLong,
    /// The line contains NUL bytes, which suggests UTF-16.
    #[error("the file is saved as UTF-16, or is not a text file; save it as UTF-8")]
    NotText,
    /// `{` without a name.
    #[error("Missing section name before opening bracket '{{'")]
    NoSectionName,
    #[error("Extra characters after opening bracket '{{'")]
    ExtraAfterOpen,
    #[error("Extra characters before or after closing bracket '}}'")]
    ExtraAtClose,
    /// Not a section start, a section end or `key: value`.
    #[error("Line is not opening or closing section or key value")]
    Unknown,
}

/// Classifies a line, and returns whether a trailing comment was dropped.
pub fn lex(raw: &[u8]) -> Result<(Line, bool), LineError> {
    if raw.contains(&0) {
        return Err(LineError::NotText);
    }
    // Skip the byte order mark that some editors write.
    let raw = raw.strip_prefix("\u{feff}".as_bytes()).unwrap_or(raw);
    if raw.len() > LINE_MAX {
        return Err(LineError::TooLong);
    }
    let raw = raw.strip_suffix(b"\r").unwrap_or(raw);
    let trimmed = trim(raw);
    if trimmed.is_empty() || trimmed[0] == b'#' || trimmed.starts_with(b"//") {
        return Ok((Line::Blank, false));
    }
    let (text, had_comment) = without_trailing_comment(trimmed);
    classify(text).map(|line| (line, had_comment))
}

fn classify(text: &[u8]) -> Result<Line, LineError> {
    if let Some(at) = text.iter().position(|c| *c == b'{') {
        let mut name = trim(&text[..at]);
        while let [rest @ .., b':' | b'{' | b' ' | b'\t'] = name {
            name = rest;
        }
        if name.is_empty() {
            return Err(LineError::NoSectionName);
        }
        if !trim(&text[at + 1..]).is_empty() {
            return Err(LineError::ExtraAfterOpen);
        }
        return Ok(Line::Open(String::from_utf8_lossy(name).into_owned()));
    }
    if let Some(at) = text.iter().position(|c| *c == b':') {
        let key = String::from_utf8_lossy(trim(&text[..at])).into_owned();
        return Ok(Line::Pair(key, trim(&text[at + 1..]).to_vec()));
    }
    if text.contains(&b'}') {
        return if text == b"}" { Ok(Line::Close) } else { Err(LineError::ExtraAtClose) };
    }
    Err(LineError::Unknown)
}

/// Drops ` # …` and ` // …`, and returns whether there was such a comment.
fn without_trailing_comment(text: &[u8]) -> (&[u8], bool) {
    for at in 1..text.len() {
        // 0xc2 0xa0 is a no-break space.
        if !matches!(text[..at], [.., b' ' | b'\t'] | [.., 0xc2, 0xa0]) {
            continue;
        }
        if text[at] == b'#' || text[at..].starts_with(b"//") {
            return (trim(&text[..at]), true);
        }
    }
    (text, false)
}

/// Strips blanks, tabs, and the no-break spaces that come with text copied from web pages.
fn trim(mut text: &[u8]) -> &[u8] {
    loop {
        text = match text {
            [b' ' | b'\t', rest @ ..] | [0xc2, 0xa0, rest @ ..] => rest,
            [rest @ .., b' ' | b'\t'] | [rest @ .., 0xc2, 0xa0] => rest,
            _ => return text,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rand::rngs::StdRng;
    use rand::{RngExt, SeedableRng};

    fn pair(key: &str, value: &str) -> Line {
        Line::Pair(key.into(), value.into())
    }

    #[test]
    fn each_kind_of_line_is_recognised() {
        let cases: &[(&str, Result<Line, LineError>)] = &[
            ("", Ok(Line::Blank)),
            ("  # totem {", Ok(Line::Blank)),
            ("totem {", Ok(Line::Open("totem".into()))),
            ("totem: {", Ok(Line::Open("totem".into()))),
            ("\ttotem{\r", Ok(Line::Open("totem".into()))),
            (" {", Err(LineError::NoSectionName)),
            ("totem { version: 2", Err(LineError::ExtraAfterOpen)),
            ("version: 2", Ok(pair("version", "2"))),
            ("logfile:/a:b", Ok(pair("logfile", "/a:b"))),
            ("name:", Ok(pair("name", ""))),
            ("\u{a0}\u{a0} token:\u{a0}3000\u{a0} ", Ok(pair("token", "3000"))),
            ("totem\u{a0}{", Ok(Line::Open("totem".into()))),
            ("}", Ok(Line::Close)),
            ("}}", Err(LineError::ExtraAtClose)),
            ("nonsense", Err(LineError::Unknown)),
            ("\u{feff}totem {", Ok(Line::Open("totem".into()))),
            ("t\0o\0t\0e\0m\0", Err(LineError::NotText)),
        ];
        for (text, wanted) in cases {
            assert_eq!(lex(text.as_bytes()).map(|found| found.0), *wanted, "{text:?}");
        }
        assert_eq!(lex(&[b'a'; 511]), Err(LineError::TooLong));
        assert_eq!(lex(&[b'a'; 510]), Err(LineError::Unknown));
    }

    #[test]
    fn trailing_comments_are_dropped() {
        for (text, wanted) in [
            ("version: 2   #图腾", pair("version", "2")),
            ("secauth: on //Whether", pair("secauth", "on")),
            ("service { //Define", Line::Open("service".into())),
            ("} # end", Line::Close),
        ] {
            assert_eq!(lex(text.as_bytes()), Ok((wanted, true)), "{text:?}");
        }
        assert_eq!(lex(b"url: http://x"), Ok((pair("url", "http://x"), false)));
        // The last byte of `à` is also that of a no-break space.
        assert_eq!(lex("name: voilà#1".as_bytes()), Ok((pair("name", "voilà#1"), false)));
        assert_eq!(lex("name: a\u{a0}#1".as_bytes()), Ok((pair("name", "a"), true)));
        assert_eq!(lex(b"tags: a#b"), Ok((pair("tags", "a#b"), false)));
    }

    #[test]
    fn random_bytes_never_panic() {
        let mut rng = StdRng::seed_from_u64(1);
        for len in 0..600 {
            let line: Vec<u8> =
                (0..len % 520).map(|_| b" \t{}:#/a\xff\x00"[rng.random_range(0..10)]).collect();
            let _ = lex(&line);
        }
    }
}
