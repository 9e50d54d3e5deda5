//! The XML parser.
//!
//! Most of a document is simple tags and white space, which [`plain`](crate::plain) reads in one
//! pass. All other tokens, including malformed ones, go to [`quick_xml`]. No other module uses that
//! crate.

use std::borrow::Cow;
use std::sync::Arc;

use base::limits::DEPTH_MAX;
use ecow::EcoString;
use quick_xml::Reader;
use quick_xml::errors::{Error, IllFormedError};
use quick_xml::events::{BytesStart, Event};

use crate::attrs::{Attrs, Packer};
use crate::element::{Element, Node};
use crate::plain::{self, begins_name, name_for_xml};

/// A malformed or unsupported document.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("line {line}, column {column}: {what}")]
pub struct ParseError {
    /// 1-based line.
    pub line: u32,
    /// 1-based column, in bytes.
    pub column: u32,
    /// What was expected or found.
    pub what: Malformed,
}

/// What is wrong with a document. The tools have libxml2's wording for the named kinds.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum Malformed {
    #[error("the document ends inside `<{0}>`; its end tag is missing")]
    Unclosed(String),
    #[error("expected `</{expected}>`, but `</{found}>` was found")]
    WrongEndTag { expected: String, found: String },
    #[error("unknown entity `&{0};`; write `&` as `&amp;`")]
    UnknownEntity(String),
    #[error("a second root element")]
    SecondRoot,
    #[error("text outside the root element")]
    TextOutsideRoot,
    #[error("{0}")]
    Other(String),
}

impl<T: Into<String>> From<T> for Malformed {
    fn from(what: T) -> Malformed {
        Malformed::Other(what.into())
    }
}

/// A parsed document and the number of characters that had to be escaped.
#[derive(Debug)]
pub struct Parsed {
    /// The root element.
    pub root: Element,
    /// The number of illegal XML characters, literal or as references, that were replaced with
    /// octal escapes ([`base::text::for_xml`]).
    pub escaped_count: usize,
}

/// Parses a document: one root element, optionally preceded by a declaration and comments.
///
/// Text that is only white space is dropped; all other text inside elements is kept.
///
/// # Errors
/// Malformed XML, a DTD, an unknown entity, nesting deeper than
/// [`DEPTH_MAX`](base::limits::DEPTH_MAX), or empty input.
pub fn parse(text: &str) -> Result<Element, ParseError> {
    parse_counting_escapes(text).map(|parsed| parsed.root)
}

/// Like [`parse`], but also counts the illegal characters that were escaped.
///
/// # Errors
/// As [`parse`].
pub fn parse_counting_escapes(text: &str) -> Result<Parsed, ParseError> {
    // Do not sanitize input that is obviously not XML.
    if !text.trim_start_matches(['\u{feff}', ' ', '\t', '\n', '\r']).starts_with('<') {
        return build(text, Characters::Sanitize);
    }
    let escaped_count = base::text::count_illegal_xml_chars(text);
    let mut parsed = build(&base::text::for_xml(text), Characters::Sanitize)?;
    parsed.escaped_count += escaped_count;
    Ok(parsed)
}

/// Parses a document and keeps what older versions of Quorate stored and signed: illegal XML
/// characters, and carriage returns in comments. Use this only to verify a digest; otherwise use
/// [`parse`].
///
/// # Errors
/// As [`parse`].
pub fn parse_unsanitized(text: &str) -> Result<Element, ParseError> {
    build(text, Characters::Keep).map(|parsed| parsed.root)
}

/// How to handle characters that a tree must not contain.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Characters {
    Sanitize,
    Keep,
}

fn build(text: &str, characters: Characters) -> Result<Parsed, ParseError> {
    let mut builder = Builder {
        text,
        resolver: Resolver { characters, escaped_count: 0 },
        at: 0,
        lines: LineCounter { text: text.as_bytes(), at: 0, line: 1, line_start: 0 },
        packer: Packer::default(),
        open: Vec::new(),
        content: String::new(),
        root: None,
    };
    while builder.at < text.len() {
        let position = builder.at;
        builder.step().map_err(|error| {
            let at = error.at.map_or(position, |at| position + at);
            error_at(text, at, error.what)
        })?;
    }
    if let Some(unclosed) = builder.open.last() {
        let what = Malformed::Unclosed(unclosed.name().into());
        return Err(error_at(text, text.len(), what));
    }
    let escaped_count = builder.resolver.escaped_count;
    let root = builder.root;
    let root = root.ok_or_else(|| {
        let what = match text.trim().is_empty() {
            true => "the document is empty",
            false => "expected an element, found none",
        };
        error_at(text, text.len(), what.into())
    })?;
    Ok(Parsed { root, escaped_count })
}

/// An error in a token, with an optional offset from the token's start.
struct TokenError {
    what: Malformed,
    at: Option<usize>,
}

impl<T: Into<Malformed>> From<T> for TokenError {
    fn from(what: T) -> TokenError {
        TokenError { what: what.into(), at: None }
    }
}

/// The message of a `quick_xml` error, without its generic prefix.
fn error_text(error: &Error) -> String {
    match error {
        Error::IllFormed(error) => error.to_string(),
        other => other.to_string(),
    }
}

/// The parser's state.
struct Builder<'a> {
    text: &'a str,
    resolver: Resolver,
    /// Where the next token begins.
    at: usize,
    lines: LineCounter<'a>,
    packer: Packer,
    /// Unclosed elements, outermost first.
    open: Vec<Element>,
    /// Text since the last tag or comment.
    content: String,
    root: Option<Element>,
}

impl Builder<'_> {
    /// Consumes the next token.
    fn step(&mut self) -> Result<(), TokenError> {
        let position = self.at;
        if self.content.is_empty() {
            self.at = plain::skip_space(self.text, position);
            if self.at > position {
                return Ok(());
            }
        }
        if let Some(tag) = plain::start_tag(self.text, position, &mut self.packer) {
            self.at = tag.end;
            let attrs = self.packer.take();
            return self.start(position, tag.name, tag.empty, |_, _| Ok(attrs));
        }
        self.packer.clear();
        if let Some(element) = self.open.last()
            && let Some(end) = plain::end_tag(self.text, position, element.name())
        {
            self.at = end;
            self.end();
            return Ok(());
        }
        let rest = &self.text[position..];
        match rest.find(['<', '&']) {
            Some(0) => self.slow_path_token(rest),
            end => {
                let length = end.unwrap_or(rest.len());
                self.at += length;
                self.add_text(&normalize_newlines(&rest[..length]))
            }
        }
    }

    /// Consumes a token that begins with `<` or `&` and that the fast path does not handle.
    fn slow_path_token(&mut self, rest: &str) -> Result<(), TokenError> {
        let position = self.at;
        let mut reader = Reader::from_str(rest);
        // This reader sees a single token, so it cannot match end tags.
        reader.config_mut().check_end_names = false;
        reader.config_mut().allow_unmatched_ends = true;
        let event = reader.read_event().map_err(|error| TokenError {
            what: error_text(&error).into(),
            at: Some(reader.error_position() as usize),
        })?;
        self.at += reader.buffer_position() as usize;
        match event {
            Event::Start(ref tag) | Event::Empty(ref tag) => {
                let name = tag.name();
                let empty = matches!(event, Event::Empty(_));
                self.start(position, name.as_ref(), empty, |packer, resolver| {
                    read_attrs(tag, packer, resolver)
                })
            }
            Event::End(ref tag) => {
                let name = tag.name();
                let found: &str = name.as_ref();
                let expected = self.open.last().map(Element::name);
                if expected == Some(found) {
                    self.end();
                    return Ok(());
                }
                let found = found.to_owned();
                let error = match expected.map(str::to_owned) {
                    Some(expected) => Malformed::WrongEndTag { expected, found },
                    None => IllFormedError::UnmatchedEndTag(found).to_string().into(),
                };
                Err(error.into())
            }
            Event::Text(ref raw) => self.add_text(&normalize_newlines(raw)),
            Event::CData(ref raw) => self.add_text(&normalize_newlines(raw)),
            Event::GeneralRef(ref name) => {
                let name: &str = name;
                let resolved = self.resolver.resolve(name)?;
                self.add_text(&resolved)
            }
            Event::Comment(ref raw) => {
                let text = match self.resolver.characters {
                    Characters::Sanitize => normalize_newlines(raw),
                    Characters::Keep => Cow::Borrowed(&**raw),
                };
                self.end_text();
                if let Some(parent) = self.open.last_mut() {
                    parent.nodes_mut().push(Node::Comment(text.into()));
                }
                Ok(())
            }
            Event::DocType(_) => {
                Err("document type declarations are not accepted; remove the <!DOCTYPE>".into())
            }
            Event::Decl(_) | Event::PI(_) | Event::Eof => Ok(()),
        }
    }

    /// Handles the start tag or empty element at `position`.
    fn start(
        &mut self,
        position: usize,
        name: &str,
        empty: bool,
        attrs: impl FnOnce(&mut Packer, &mut Resolver) -> Result<Attrs, Malformed>,
    ) -> Result<(), TokenError> {
        if self.root.is_some() && self.open.is_empty() {
            return Err(Malformed::SecondRoot.into());
        }
        if self.open.len() >= DEPTH_MAX {
            return Err(format!("elements are nested more than {DEPTH_MAX} levels deep").into());
        }
        if !begins_name(name) || *name_for_xml(name) != *name {
            return Err(format!("`{name}` is not a valid element name").into());
        }
        self.end_text();
        let mut element = Element::new(name);
        element.set_attrs(attrs(&mut self.packer, &mut self.resolver)?);
        let (line, column) = self.lines.location_of(position);
        element.set_location(line, column);
        self.open.push(element);
        if empty {
            self.end();
        }
        Ok(())
    }

    /// Closes the innermost open element.
    fn end(&mut self) {
        self.end_text();
        let Some(element) = self.open.pop() else { return };
        match self.open.last_mut() {
            Some(parent) => parent.push(Arc::new(element)),
            None => self.root = Some(element),
        }
    }

    fn add_text(&mut self, text: &str) -> Result<(), TokenError> {
        if !self.open.is_empty() {
            self.content.push_str(text);
        } else if !text.trim_start_matches('\u{feff}').trim().is_empty() {
            return Err(Malformed::TextOutsideRoot.into());
        }
        Ok(())
    }

    /// Adds the collected text to the innermost open element, unless it is only white space.
    fn end_text(&mut self) {
        if self.content.is_empty() {
            return;
        }
        if let Some(parent) = self.open.last_mut()
            && !self.content.trim().is_empty()
        {
            parent.push_text(self.content.as_str());
        }
        self.content.clear();
    }
}

/// Normalizes line endings to `\n` (XML 1.0 §2.11).
fn normalize_newlines(raw: &str) -> Cow<'_, str> {
    if memchr::memchr(b'\r', raw.as_bytes()).is_none() {
        return Cow::Borrowed(raw);
    }
    Cow::Owned(raw.replace("\r\n", "\n").replace('\r', "\n"))
}

/// Reads the attributes of a tag that the fast path does not handle.
fn read_attrs(
    tag: &BytesStart<'_>,
    packer: &mut Packer,
    resolver: &mut Resolver,
) -> Result<Attrs, Malformed> {
    for attr in tag.attributes() {
        let attr = attr.map_err(|error| error.to_string())?;
        let key: &str = attr.key.as_ref();
        if !begins_name(key) {
            return Err(format!("`{key}` is not a valid attribute name").into());
        }
        packer.push(key, &resolver.unescape_attr(&attr.value)?);
    }
    Ok(packer.take())
}

/// Expands entity and character references.
struct Resolver {
    characters: Characters,
    /// The number of references to illegal characters.
    escaped_count: usize,
}

impl Resolver {
    /// Unescapes and normalizes an attribute value. Literal tabs and newlines become spaces (XML
    /// 1.0 §3.3.3); references such as `&#10;` keep their character.
    fn unescape_attr(&mut self, raw: &str) -> Result<EcoString, Malformed> {
        if !raw.bytes().any(|b| matches!(b, b'&' | b'\t' | b'\n' | b'\r')) {
            return Ok(raw.into());
        }
        let mut value = EcoString::with_capacity(raw.len());
        let mut rest = raw;
        while let Some(at) = rest.find(['&', '\t', '\n', '\r']) {
            value.push_str(&rest[..at]);
            let found = rest.as_bytes()[at];
            rest = &rest[at + 1..];
            if found == b'\r' && rest.starts_with('\n') {
                // CRLF counts as one newline.
            } else if found != b'&' {
                value.push(' ');
            } else {
                let end = rest
                    .find(';')
                    .ok_or("an `&` without `;` in an attribute value; write `&` as `&amp;`")?;
                value.push_str(&self.resolve(&rest[..end])?);
                rest = &rest[end + 1..];
            }
        }
        value.push_str(rest);
        Ok(value)
    }

    /// Expands one of XML's five predefined entities, or a character reference.
    fn resolve(&mut self, name: &str) -> Result<EcoString, Malformed> {
        let named = match name {
            "lt" => '<',
            "gt" => '>',
            "amp" => '&',
            "quot" => '"',
            "apos" => '\'',
            _ => match character(name) {
                Some(c) if base::text::is_xml_char(c) || self.characters == Characters::Keep => c,
                Some(c) => {
                    self.escaped_count += 1;
                    return Ok(base::text::for_xml(c.encode_utf8(&mut [0; 4])).as_ref().into());
                }
                None => return Err(Malformed::UnknownEntity(name.into())),
            },
        };
        Ok(EcoString::from(named))
    }
}

/// Decodes a character reference such as `#27` or `#x1b`.
fn character(reference: &str) -> Option<char> {
    let number = reference.strip_prefix('#')?;
    let (digits, radix) = match number.strip_prefix('x') {
        Some(hex) => (hex, 16),
        None => (number, 10),
    };
    // `from_str_radix` accepts a sign, but XML does not.
    let code = digits.bytes().all(|byte| byte.is_ascii_alphanumeric()).then_some(digits)?;
    char::from_u32(u32::from_str_radix(code, radix).ok()?)
}

/// Converts increasing byte offsets to lines and columns.
struct LineCounter<'a> {
    text: &'a [u8],
    at: usize,
    line: u32,
    line_start: usize,
}

impl LineCounter<'_> {
    /// Line and column of a position.
    fn location_of(&mut self, position: usize) -> (u32, u32) {
        let end = position.min(self.text.len());
        if let Some(passed) = self.text.get(self.at..end) {
            for end in memchr::memchr_iter(b'\n', passed) {
                self.line += 1;
                self.line_start = self.at + end + 1;
            }
            self.at = end;
        }
        (self.line, u32::try_from(end - self.line_start + 1).unwrap_or(u32::MAX))
    }
}

fn error_at(text: &str, position: usize, what: Malformed) -> ParseError {
    let before = &text.as_bytes()[..position.min(text.len())];
    let line = 1 + before.iter().filter(|b| **b == b'\n').count();
    let column = 1 + before.iter().rev().take_while(|b| **b != b'\n').count();
    ParseError { line: line as u32, column: column as u32, what }
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    #[test]
    fn a_document_is_read() {
        let root = parse(
            "<?xml version=\"1.0\"?>\n<!-- hi -->\n<cib epoch='1'>\n  <a x=\"1 &lt; 2&#10;\"/>\n  \
             <t>a &amp; b</t>\n</cib>\n",
        )
        .unwrap();
        assert_eq!(root.name(), "cib");
        assert_eq!(root.get("epoch"), Some("1"));
        assert_eq!(root.child("a").unwrap().get("x"), Some("1 < 2\n"));
        assert_eq!(root.child("t").unwrap().text(), "a & b");
        assert_eq!(root.nodes().len(), 2);
        let t = root.child("t").unwrap();
        assert_eq!((t.line(), t.column()), (Some(5), Some(3)));
    }

    #[test]
    fn malformed_documents_are_rejected() {
        for text in [
            "",
            "  ",
            "<a>",
            "<a></b>",
            "<a/><b/>",
            "<a/>text",
            "text<a/>",
            "<!DOCTYPE a [<!ENTITY x 'y'>]><a>&x;</a>",
            "<a>&nope;</a>",
            "<a b='&nope;'/>",
            "<a b='1' b='2'/>",
            "<a b=1/>",
            "<a>&#xd800;</a>",
            "<a>&#+65;</a>",
        ] {
            assert!(parse(text).is_err(), "{text:?}");
        }
        let deep = "<a>".repeat(600) + &"</a>".repeat(600);
        assert!(parse(&deep).is_err());
    }

    #[test]
    fn illegal_characters_are_escaped_everywhere() {
        for (text, want, escaped_count) in [
            ("<a b='\u{1b}[31mred'/>", "<a b=\"\\033[31mred\"/>", 1),
            ("<a b='&#27;&#x1B;'/>", "<a b=\"\\033\\033\"/>", 2),
            ("<a>caf\u{e9}\u{1}&#0;</a>", "<a>caf\u{e9}\\001\\000</a>", 2),
            ("<a><![CDATA[\u{ffff}]]></a>", "<a>\\357\\277\\277</a>", 1),
            ("<a b='&#9;&#10;&#13;'/>", "<a b=\"&#9;&#10;&#13;\"/>", 0),
        ] {
            let parsed = parse_counting_escapes(text).unwrap();
            assert_eq!(
                (parsed.root.to_text().as_str(), parsed.escaped_count),
                (want, escaped_count),
                "{text:?}"
            );
            assert_eq!(parse(want).unwrap(), parsed.root, "{text:?}");
        }
        let kept = parse_unsanitized("<a b='\u{1b}&#27;'/>").unwrap();
        assert_eq!(kept.get("b"), Some("\u{1b}\u{1b}"));
    }

    #[test]
    fn crlf_is_normalized() {
        let text = "<?xml version=\"1.0\"?>\r\n<a\r\n  b='1\r\n2'>\r\n  x\r\ny&#13;\r</a>\r\n";
        let root = parse(text).unwrap();
        assert_eq!((root.get("b"), root.text().as_str()), (Some("1 2"), "\n  x\ny\r\n"));
        let text = "<a><!--x\r\ny\r--></a>";
        assert_eq!(parse(text).unwrap().nodes()[0], Node::Comment("x\ny\n".into()));
        assert_eq!(parse_unsanitized(text).unwrap().nodes()[0], Node::Comment("x\r\ny\r".into()));
    }

    #[test]
    fn random_texts_never_panic() {
        let words = [
            "<",
            ">",
            "/",
            "</",
            "/>",
            "a",
            "b",
            " ",
            "=",
            "'",
            "\"",
            "&",
            ";",
            "amp",
            "#",
            "x41",
            "<!--",
            "-->",
            "<![CDATA[",
            "]]>",
            "<?",
            "?>",
            "<!DOCTYPE",
            "[",
            "]",
            "\n",
            "\u{e9}",
            "<a>",
            "</a>",
            "<a b='c'/>",
            "xmlns:",
            ":",
            "\0",
        ];
        let mut rng = StdRng::seed_from_u64(1);
        let mut below = |bound: usize| rng.random_range(0..bound);
        let mut read = 0;
        for _ in 0..60_000 {
            let len = 1 + below(12);
            let text: String = (0..len).map(|_| words[below(words.len())]).collect();
            if let Ok(element) = parse(&text) {
                // Every accepted document must round-trip.
                assert_eq!(parse(&element.to_text()).as_ref(), Ok(&element), "{text:?}");
                read += 1;
            }
        }
        assert!(read > 100, "only {read} were documents");
    }
}
