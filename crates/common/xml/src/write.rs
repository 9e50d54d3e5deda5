//! Serializes a tree, byte for byte as Pacemaker does.

use std::borrow::Cow;
use std::fmt::{self, Write as _};

use crate::element::{Element, Node};

/// Escapes an attribute value for double quotes, as libxml2 does.
pub fn escape_attr(value: &str, out: &mut String) {
    escape(value, out, true);
}

/// Escapes text between tags, as libxml2 does.
pub fn escape_text(text: &str, out: &mut String) {
    escape(text, out, false);
}

fn escape(text: &str, out: &mut String, in_attr: bool) {
    let mut plain_from = 0;
    for (at, byte) in text.bytes().enumerate() {
        let replacement = match byte {
            b'&' => "&amp;",
            b'<' => "&lt;",
            b'>' => "&gt;",
            b'"' if in_attr => "&quot;",
            b'\n' if in_attr => "&#10;",
            b'\t' if in_attr => "&#9;",
            b'\r' => "&#13;",
            b'\t' | b'\n' | b' '..=b'~' => continue,
            // A continuation byte, or the first byte of a character that needs no escaping.
            0x80..=0xc1 | 0xc3..=0xe1 | 0xe3..=0xee | 0xf0.. => continue,
            // ASCII controls, and the first bytes of all other characters that may need escaping.
            0..b' ' | 0x7f | 0xc2 | 0xe2 | 0xef => {
                let Some(c) = text[at..].chars().next().filter(|c| needs_escape(*c)) else {
                    continue;
                };
                out.push_str(&text[plain_from..at]);
                push_escaped(c, out);
                plain_from = at + c.len_utf8();
                continue;
            }
        };
        out.push_str(&text[plain_from..at]);
        out.push_str(replacement);
        plain_from = at + 1;
    }
    out.push_str(&text[plain_from..]);
}

/// Whether a character is a terminal control or illegal in XML.
fn needs_escape(c: char) -> bool {
    base::text::is_terminal_control(c) || !base::text::is_xml_char(c)
}

/// Writes terminal controls as character references, since documents are shown on terminals.
/// Illegal XML characters, which an [`Element`] never contains, become octal escapes.
fn push_escaped(c: char, out: &mut String) {
    if base::text::is_xml_char(c) {
        // Writing to a String cannot fail.
        let _ = write!(out, "&#{};", u32::from(c));
    } else {
        out.push_str(&base::text::for_xml(c.encode_utf8(&mut [0; 4])));
    }
}

impl Element {
    /// Serializes on one line, without white space between tags. Used for messages and digests.
    pub fn to_text(&self) -> String {
        let mut out = String::new();
        self.write_compact(&mut out);
        out
    }

    /// Serializes for display, with one tag per line, two-space indentation and a final newline.
    /// XML does not expand references in comments, so terminal controls there become octal escapes.
    pub fn to_pretty(&self) -> String {
        let mut out = String::new();
        self.write_pretty(&mut out, 0);
        out
    }

    /// Like [`to_pretty`](Self::to_pretty), but keeps comments unchanged, because a file's signature
    /// covers them.
    pub fn to_stored(&self) -> String {
        let mut out = String::new();
        self.write_indented(&mut out, 0, base::text::for_xml);
        out
    }

    fn write_tag(&self, out: &mut String) {
        out.push('<');
        out.push_str(self.name());
        for (name, value) in self.attrs() {
            out.push(' ');
            out.push_str(name);
            out.push_str("=\"");
            escape_attr(value, out);
            out.push('"');
        }
    }

    /// Appends [`to_text`](Self::to_text)'s form to `out`.
    pub fn write_compact(&self, out: &mut String) {
        self.write_tag(out);
        if self.nodes().is_empty() {
            out.push_str("/>");
            return;
        }
        out.push('>');
        for node in self.nodes() {
            match node {
                Node::Element(child) => child.write_compact(out),
                Node::Text(text) => escape_text(text, out),
                Node::Comment(text) => write_comment(&base::text::for_xml(text), out),
            }
        }
        self.write_end(out);
    }

    /// Appends [`to_pretty`](Self::to_pretty)'s form to `out`, indented by `depth` levels.
    pub fn write_pretty(&self, out: &mut String, depth: usize) {
        self.write_indented(out, depth, base::text::escape_lines);
    }

    fn write_indented(
        &self,
        out: &mut String,
        depth: usize,
        escape_comment: fn(&str) -> Cow<'_, str>,
    ) {
        indent(out, depth);
        self.write_tag(out);
        if self.nodes().is_empty() {
            out.push_str("/>\n");
            return;
        }
        if self.nodes().iter().all(|node| matches!(node, Node::Text(_))) {
            out.push('>');
            escape_text(&self.text(), out);
            self.write_end(out);
            out.push('\n');
            return;
        }
        out.push_str(">\n");
        for node in self.nodes() {
            match node {
                Node::Element(child) => child.write_indented(out, depth + 1, escape_comment),
                Node::Text(text) => {
                    indent(out, depth + 1);
                    escape_text(text.trim(), out);
                    out.push('\n');
                }
                Node::Comment(text) => {
                    indent(out, depth + 1);
                    write_comment(&escape_comment(text), out);
                    out.push('\n');
                }
            }
        }
        indent(out, depth);
        self.write_end(out);
        out.push('\n');
    }

    fn write_end(&self, out: &mut String) {
        out.push_str("</");
        out.push_str(self.name());
        out.push('>');
    }
}

fn write_comment(text: &str, out: &mut String) {
    out.push_str("<!--");
    out.push_str(text);
    out.push_str("-->");
}

fn indent(out: &mut String, depth: usize) {
    for _ in 0..depth {
        out.push_str("  ");
    }
}

impl fmt::Display for Element {
    /// [`to_text`](Element::to_text)'s form.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.to_text())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parse;

    #[test]
    fn control_characters_become_references_or_octal_escapes() {
        for (value, attr, text) in [
            ("a\tb\nc\rd", "a&#9;b&#10;c&#13;d", "a\tb\nc&#13;d"),
            ("\u{7f}\u{9b}2J\u{a0}", "&#127;&#155;2J\u{a0}", "&#127;&#155;2J\u{a0}"),
            (
                "\u{1b}\u{ffff}\u{ff21}",
                "\\033\\357\\277\\277\u{ff21}",
                "\\033\\357\\277\\277\u{ff21}",
            ),
            ("\u{202e}x\u{2014}", "&#8238;x\u{2014}", "&#8238;x\u{2014}"),
            ("\u{e9}\u{1f600}<", "\u{e9}\u{1f600}&lt;", "\u{e9}\u{1f600}&lt;"),
        ] {
            let (mut in_attr, mut in_text) = (String::new(), String::new());
            escape_attr(value, &mut in_attr);
            escape_text(value, &mut in_text);
            assert_eq!((in_attr.as_str(), in_text.as_str()), (attr, text), "{value:?}");
        }
    }

    #[test]
    fn every_character_that_xml_can_hold_survives_a_round_trip() {
        let all: Vec<char> = ('\0'..=char::MAX).filter(|c| base::text::is_xml_char(*c)).collect();
        assert_eq!(all.len(), 0x11_0000 - 0x800 - 29 - 2);
        for some in all.chunks(1000) {
            let value: String = some.iter().collect();
            let value = format!("x{value}y");
            let mut element = Element::new("a").with("b", &value);
            element.push_text(value.as_str());
            let read = parse(&element.to_text()).unwrap();
            assert_eq!((read.get("b"), read.text().as_str()), (Some(&*value), &*value));
            let commented = parse(&format!("<a><!--{value}--></a>")).unwrap();
            assert_eq!(parse(&commented.to_text()).unwrap(), commented);
            assert_eq!(parse(&commented.to_stored()).unwrap(), commented);
        }
    }

    #[test]
    fn shown_and_new_comments_have_no_terminal_controls() {
        let read = parse("<a><!--\u{9b}2J--></a>").unwrap();
        assert_eq!(read.to_pretty(), "<a>\n  <!--\\302\\2332J-->\n</a>\n");
        let mut built = Element::new("a");
        built.push_comment("\u{9b}\r\u{1b}\u{ffff}\n");
        assert_eq!(built.to_text(), "<a><!--\\302\\233\\015\\033\\357\\277\\277\n--></a>");
        assert_eq!(parse(&built.to_text()).unwrap(), built);
    }

    #[test]
    fn text_survives_a_round_trip() {
        let text = "<a x=\"&lt;&quot;&#10;\"><b/><c>t &amp; u</c><!-- k --></a>";
        let tree = parse(text).unwrap();
        assert_eq!(tree.to_text(), text);
        assert_eq!(parse(&tree.to_pretty()).unwrap(), tree);
        assert_eq!(
            tree.to_pretty(),
            "<a x=\"&lt;&quot;&#10;\">\n  <b/>\n  <c>t &amp; u</c>\n  <!-- k -->\n</a>\n"
        );
    }
}
