//! Digests: MD5 over the *one-line form* of an element, that is, its XML without indentation or
//! text nodes, as Pacemaker writes it.
//!
//! Nodes compare digests of their CIBs, and the scheduler compares parameter digests with the
//! history, so the text must match Pacemaker's exactly. Pacemaker 2.1.8 changed how special
//! characters are escaped, so input with such characters has two digests. Either one is accepted
//! ([`is_v1`], [`is_v2`], [`ParameterDigest::matches`]).
//!
//! Source: `spec/cib.md` §7.1 and §7.3, `spec/versions.md` §3.4 and §5.4.

use std::fmt::Write as _;

use md5::{Digest as _, Md5};
use xml::{Element, Node};

use crate::feature_set::FeatureSet;

/// Attributes that record the last write. They differ between nodes, so v2 digests omit them.
const UNSTABLE: [&str; 5] =
    ["crm-debug-origin", "cib-last-written", "update-origin", "update-client", "update-user"];

/// How special characters are escaped before hashing.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Escaping {
    /// Pacemaker 2.1.7 and earlier.
    Old,
    /// Pacemaker 2.1.8 and later.
    New,
}

impl Escaping {
    pub fn of(set: FeatureSet) -> Escaping {
        if set.has_new_digest_escaping() { Escaping::New } else { Escaping::Old }
    }

    /// The escaping for the element's `crm_feature_set`; `Old` if that is missing.
    pub fn of_writer(element: &Element) -> Escaping {
        FeatureSet::of(element).map_or(Escaping::Old, Escaping::of)
    }
}

/// The v1 digest, used for files. It hashes a space, the document and a newline.
pub fn v1(element: &Element, escaping: Escaping) -> String {
    V1.sum(element, escaping).0
}

/// The v2 digest with the old escaping, used for patches, full copies and pings.
pub fn v2(element: &Element) -> String {
    V2.sum(element, Escaping::Old).0
}

/// The v2 digest with the given escaping.
pub fn v2_as(element: &Element, escaping: Escaping) -> String {
    V2.sum(element, escaping).0
}

/// Whether this is the element's v1 digest, in either escaping.
pub fn is_v1(element: &Element, digest: &str) -> bool {
    V1.is_sum(element, digest)
}

/// Whether this is the element's v2 digest, in either escaping.
pub fn is_v2(element: &Element, digest: &str) -> bool {
    V2.is_sum(element, digest)
}

/// The v2 digest including the attributes that record the last write. The scheduler uses it to
/// recognise a repeated input.
pub fn v2_unfiltered(element: &Element) -> String {
    hex(&canonical(element))
}

/// The MD5 of a text, 32 lower-case hex digits.
pub fn md5_hex(text: &str) -> String {
    hex(text)
}

/// The digest that a node of that feature set computes for patches and full copies.
pub fn for_feature_set(element: &Element, set: FeatureSet) -> String {
    Form::of(set).sum(element, Escaping::of(set)).0
}

/// Like [`for_feature_set`], but `None` if the two escapings give different digests. The sender
/// then omits the digest: some receivers would reject it, but all accept a message without one.
pub fn common(element: &Element, set: FeatureSet) -> Option<String> {
    let (digest, is_common) = Form::of(set).sum(element, Escaping::Old);
    is_common.then_some(digest)
}

/// Verifies the digest of a patch or full copy. Both escapings are accepted, because every node
/// reports the DC's feature set rather than its own.
pub fn is_for_feature_set(element: &Element, set: FeatureSet, digest: &str) -> bool {
    Form::of(set).is_sum(element, digest)
}

/// The one-line form in the old escaping.
pub fn canonical(element: &Element) -> String {
    let mut writer = Writer::new(&[], Escaping::Old);
    writer.element(element);
    writer.text
}

/// The digest of an operation's parameters, as recorded in the history.
///
/// The node that ran the operation may use a different escaping from the DC. Mistaking that for a
/// parameter change would restart the resource.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ParameterDigest {
    /// The digest in [`Escaping::Old`].
    old: String,
    /// The digest in [`Escaping::New`]; `None` if equal to `old`.
    new: Option<String>,
}

impl ParameterDigest {
    /// The digest of parameters, which must be sorted by name.
    pub fn of<'a>(params: impl Iterator<Item = (&'a str, &'a str)> + Clone) -> ParameterDigest {
        let sum = |escaping| {
            let mut writer = Writer::new(&[], escaping);
            writer.text.push_str(" <parameters");
            params.clone().for_each(|(name, value)| writer.attribute(name, value));
            writer.text.push_str("/>\n");
            (hex(&writer.text), writer.is_common)
        };
        let (old, is_common) = sum(Escaping::Old);
        ParameterDigest { old, new: (!is_common).then(|| sum(Escaping::New).0) }
    }

    /// The digest in the given escaping.
    pub fn escaped(&self, escaping: Escaping) -> &str {
        match (escaping, &self.new) {
            (Escaping::New, Some(new)) => new,
            _ => &self.old,
        }
    }

    /// Whether a recorded digest matches in either escaping.
    pub fn matches(&self, recorded: &str) -> bool {
        recorded == self.old || self.new.as_deref() == Some(recorded)
    }
}

/// A digest format: the prefix, the suffix and the omitted attributes.
struct Form {
    before: &'static str,
    without: &'static [&'static str],
    after: &'static str,
}

const V1: Form = Form { before: " ", without: &[], after: "\n" };
const V2: Form = Form { before: "", without: &UNSTABLE, after: "" };

impl Form {
    /// The format for patches and full copies.
    fn of(set: FeatureSet) -> Form {
        if set < FeatureSet::new(3, 0, 5) { V1 } else { V2 }
    }

    /// The digest, and whether it is the same in both escapings.
    fn sum(&self, element: &Element, escaping: Escaping) -> (String, bool) {
        let mut writer = Writer::new(self.without, escaping);
        writer.hasher = Some(Md5::new());
        writer.text.reserve(2 * CHUNK_SIZE);
        writer.text.push_str(self.before);
        writer.element(element);
        writer.text.push_str(self.after);
        let mut hasher = writer.hasher.unwrap_or_default();
        hasher.update(writer.text.as_bytes());
        (hex::encode(hasher.finalize()), writer.is_common)
    }

    fn is_sum(&self, element: &Element, digest: &str) -> bool {
        let (old, is_common) = self.sum(element, Escaping::Old);
        old.eq_ignore_ascii_case(digest)
            || !is_common && self.sum(element, Escaping::New).0.eq_ignore_ascii_case(digest)
    }
}

fn hex(text: &str) -> String {
    hex::encode(Md5::digest(text.as_bytes()))
}

/// Text is hashed in pieces of about this size, so that it stays in the processor's cache.
const CHUNK_SIZE: usize = 1 << 15;

/// Writes the one-line form.
struct Writer<'a> {
    /// Output that has not been hashed yet.
    text: String,
    /// Consumes `text` in chunks. If `None`, all output stays in `text`.
    hasher: Option<Md5>,
    without: &'a [&'a str],
    escaping: Escaping,
    /// Both escapings have given the same output so far.
    is_common: bool,
}

impl Writer<'_> {
    fn new<'a>(without: &'a [&'a str], escaping: Escaping) -> Writer<'a> {
        Writer { text: String::new(), hasher: None, without, escaping, is_common: true }
    }

    fn element(&mut self, element: &Element) {
        if let Some(hasher) = &mut self.hasher
            && self.text.len() > CHUNK_SIZE
        {
            hasher.update(self.text.as_bytes());
            self.text.clear();
        }
        self.text.push('<');
        self.text.push_str(element.name());
        for (name, value) in element.attrs() {
            if !self.without.contains(&name) {
                self.attribute(name, value);
            }
        }
        // Text is left out. In the old form, the closing tag still shows that there was some.
        let is_text = |node: &Node| matches!(node, Node::Text(_));
        let has_only_text = !element.nodes().is_empty() && element.nodes().iter().all(is_text);
        self.is_common &= !has_only_text;
        if element.nodes().is_empty() || has_only_text && self.escaping == Escaping::New {
            self.text.push_str("/>");
            return;
        }
        self.text.push('>');
        for node in element.nodes() {
            match node {
                Node::Element(child) => self.element(child),
                Node::Text(_) => {}
                Node::Comment(text) => {
                    self.text.push_str("<!--");
                    self.text.push_str(text);
                    self.text.push_str("-->");
                }
            }
        }
        self.text.push_str("</");
        self.text.push_str(element.name());
        self.text.push('>');
    }

    fn attribute(&mut self, name: &str, value: &str) {
        self.text.push(' ');
        self.text.push_str(name);
        self.text.push_str("=\"");
        let is_plain = |byte: &u8| PLAIN[usize::from(*byte)];
        let plain_end = value.bytes().position(|byte| !is_plain(&byte)).unwrap_or(value.len());
        // Most values need no escaping.
        let (plain, special) = value.split_at(plain_end);
        self.text.push_str(plain);
        if !special.is_empty() {
            self.is_common &= has_one_escaping(special);
            match self.escaping {
                Escaping::Old => escape_old(special, &mut self.text),
                Escaping::New => escape_new(special, &mut self.text),
            }
        }
        self.text.push('"');
    }
}

/// The bytes that neither escaping changes.
const PLAIN: [bool; 256] = {
    let mut table = [false; 256];
    let mut byte = b' ';
    while byte < 0x7f {
        table[byte as usize] = !matches!(byte, b'<' | b'>' | b'"' | b'\'' | b'&');
        byte += 1;
    }
    table
};

/// Splits a value at its first non-ASCII character.
fn split_ascii(value: &str) -> (&str, &str) {
    value.split_at(value.bytes().position(|byte| !byte.is_ascii()).unwrap_or(value.len()))
}

/// Escaping stops at the first non-ASCII character. This upstream quirk is part of the format.
fn escape_old(value: &str, out: &mut String) {
    let (ascii, rest) = split_ascii(value);
    for c in ascii.chars() {
        match c {
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '"' => out.push_str("&quot;"),
            '\'' => out.push_str("&apos;"),
            '&' => out.push_str("&amp;"),
            '\t' => out.push_str("    "),
            '\n' => out.push_str("\\n"),
            '\r' => out.push_str("\\r"),
            c if c.is_ascii_control() => {
                // Writing to a String cannot fail.
                let _ = write!(out, "\\{:03o}", u32::from(c));
            }
            _ => out.push(c),
        }
    }
    out.push_str(rest);
}

fn escape_new(value: &str, out: &mut String) {
    for c in value.chars() {
        match c {
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '"' => out.push_str("&quot;"),
            '&' => out.push_str("&amp;"),
            c if c.is_ascii_control() => {
                // Writing to a String cannot fail.
                let _ = write!(out, "&#x{:02X};", u32::from(c));
            }
            _ => out.push(c),
        }
    }
}

/// Whether both escapings have the same result.
fn has_one_escaping(value: &str) -> bool {
    let (ascii, rest) = split_ascii(value);
    !ascii.bytes().any(|byte| byte == b'\'' || byte.is_ascii_control())
        && !rest.bytes().any(|b| matches!(b, b'<' | b'>' | b'"' | b'&') || b.is_ascii_control())
}

#[cfg(test)]
mod tests {
    use super::*;

    const EMPTY: &str = r#"<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0"><configuration><crm_config/><nodes/><resources/><constraints/></configuration><status/></cib>"#;

    /// A value of the parameter `fake`, and its digest in the old and the new escaping.
    const PARAMETERS: [(&str, &str, &str); 4] = [
        ("abc", "6379a44c170e955c6bf4d011edba09ba", "6379a44c170e955c6bf4d011edba09ba"),
        ("it's", "4e9bbf1c872f78a4ddd6a0f9c00a7766", "c1b4c5023554bec42ca6ffd39399bcef"),
        ("a\tb", "fda5bac64f68fe6f6a83c9311a81bc80", "20b88504bf5dae4eeeee7ddc5b3655c0"),
        ("x&<y>", "b0452e421bca73a3eee3c600842364f3", "b0452e421bca73a3eee3c600842364f3"),
    ];

    #[test]
    fn the_vectors_of_the_specification() {
        let mut cib = xml::parse(EMPTY).unwrap();
        assert_eq!(v1(&cib, Escaping::Old), "a072cbbb8cf0bc0a4c9214043d46f53d");
        assert_eq!(v2(&cib), "2322e0c31d4a16bd152401aef7db04d8");
        cib.set("cib-last-written", "now");
        assert_eq!(v2(&cib), "2322e0c31d4a16bd152401aef7db04d8");
        cib.unset("cib-last-written");
        cib.retain_children(|child| child.name() != "status");
        assert_eq!(v1(&cib, Escaping::Old), "55fc7cfe3bc67816603b65dec8aae81c");
        assert_eq!(md5_hex(""), "d41d8cd98f00b204e9800998ecf8427e");
    }

    /// The expected digests come from Pacemaker's `cibadmin`: `old_v1` from `--md5-sum` of 2.1.5,
    /// `new_v1` from `--md5-sum` of 3.0.0, and `new_v2` from `--md5-sum-versioned` of 3.0.0.
    #[test]
    fn digests_match_old_and_new_cibadmin() {
        for (text, old_v1, new_v1, new_v2) in [
            (
                "<a x='plain'/>",
                Some("315e48870227791be4fed22adf303f6e"),
                "315e48870227791be4fed22adf303f6e",
                "a50494c7ddc57c5b7016f75402451627",
            ),
            (
                "<a x='a&lt;b&gt;c&amp;d&quot;e'/>",
                Some("7d40d47080daeb6079852e3a7695f714"),
                "7d40d47080daeb6079852e3a7695f714",
                "584529cf57786cb765a67d3c2b60a167",
            ),
            (
                "<a x=\"it's\"/>",
                None,
                "f6280d2c3060336c959a53ff9ea8e162",
                "52423652078203f61bbc5f147d7c7188",
            ),
            (
                "<a x='t&#9;b&#10;c&#13;d'/>",
                None,
                "f7067fd9746a53826ae2ba236fa509c8",
                "0f35125c4e635278a375ea51b18785e6",
            ),
            (
                "<a x='\u{e9}&lt;b&quot;&#9;'/>",
                None,
                "252ed6cb6ca5c460167648b56aaec60b",
                "453a6345ef99ff3cc1c0401b0dfed4ba",
            ),
            (
                "<a x='&#127;'/>",
                None,
                "d3df52ad6ec55971a26783466c953bd1",
                "44eec42466a843b6a5d617e05713bb76",
            ),
            // Only the presence of text affects the old digest. The new one ignores text.
            (
                "<a>text</a>",
                Some("4ab05ac931cd768ebbbe07713cd548d2"),
                "36f3fe87323978c81376fbe84b315483",
                "f019ee9a03978aff9f9b78d0ddf3edb7",
            ),
            (
                "<a>text<b/></a>",
                Some("10ef483059e04670f54c3cf811408522"),
                "10ef483059e04670f54c3cf811408522",
                "0f8e470e6d975c75e0900e1323426794",
            ),
            (
                "<a x='plain'><!-- c&c --></a>",
                Some("bfec74d35fbb7e92065b77c731a9c6d6"),
                "bfec74d35fbb7e92065b77c731a9c6d6",
                "a8b0af1af4765d4295cd179e48ad307a",
            ),
        ] {
            let element = xml::parse(text).unwrap();
            let old = v1(&element, Escaping::Old);
            assert_eq!(v1(&element, Escaping::New), new_v1, "{text}");
            assert_eq!(v2_as(&element, Escaping::New), new_v2, "{text}");
            assert!(old_v1.is_none_or(|expected| expected == old), "{text}: {old}");
            assert!(is_v1(&element, &old) && is_v1(&element, new_v1), "{text}");
            assert!(is_v2(&element, &v2(&element)) && is_v2(&element, new_v2), "{text}");
            assert!(!is_v2(&element, new_v1), "{text}");
            let expected = (old == new_v1).then(|| new_v2.to_owned());
            assert_eq!(common(&element, FeatureSet::MAX), expected, "{text}");
        }
    }

    /// The old digests come from a resource history of Pacemaker 2.1.5, the new ones from
    /// `crm_resource --digests` of 3.0.0.
    #[test]
    fn parameter_digests_match_pacemaker() {
        for (value, old, new) in PARAMETERS {
            let digest = ParameterDigest::of([("fake", value)].into_iter());
            assert_eq!(digest.escaped(Escaping::Old), old, "{value:?}");
            assert_eq!(digest.escaped(Escaping::New), new, "{value:?}");
            assert!(digest.matches(old) && digest.matches(new) && !digest.matches(""), "{value:?}");
        }
        let none = ParameterDigest::of([].into_iter());
        assert_eq!(none.escaped(Escaping::New), "f2317cad3d54cec5d7d7aa7d0bf35cf8");
    }

    #[test]
    fn the_old_escaping_is_the_one_of_2_1_5() {
        for (value, expected) in [
            ("plain", "plain"),
            ("a'b\"c<d>e&f", "a&apos;b&quot;c&lt;d&gt;e&amp;f"),
            ("a\tb\nc\rd", "a    b\\nc\\rd"),
            ("\u{1}\u{7f}", "\\001\\177"),
            ("a'\u{e9}'\n", "a&apos;\u{e9}'\n"),
        ] {
            let mut out = String::new();
            escape_old(value, &mut out);
            assert_eq!(out, expected, "{value:?}");
        }
    }
}
