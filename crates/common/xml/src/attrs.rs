//! The attributes of an element, packed into one string.
//!
//! A status section has millions of attributes with the same few dozen names and short values. As
//! pairs of strings they would be several times the size of the document they came from; packed,
//! an element's attributes are one allocation, smaller than their text was. Each attribute is
//!
//! 1. one character, the *code* of its name: the name's index in [`KNOWN`] plus one. Any other name
//!    has the code 0, followed by the length of the name and the name;
//! 2. the length of the value, then the value.
//!
//! A length below 127 is one character; a longer one is the character 127 and five characters of
//! seven bits each, lowest bits first. The result is valid UTF-8, and equal attribute lists give
//! equal strings.

use std::borrow::Cow;

use ecow::EcoString;

use crate::plain::name_for_xml;

/// Common attribute names. This list affects only speed and memory use.
const KNOWN: &[&str] = &[
    "id",
    "rsc",
    "crmd",
    "join",
    "kind",
    "mode",
    "name",
    "node",
    "role",
    "then",
    "type",
    "class",
    "epoch",
    "first",
    "image",
    "index",
    "score",
    "uname",
    "value",
    "id-ref",
    "in_ccm",
    "target",
    "ticket",
    "call-id",
    "dc-uuid",
    "enabled",
    "long-id",
    "network",
    "on-fail",
    "on_node",
    "op-type",
    "options",
    "rc-code",
    "timeout",
    "expected",
    "interval",
    "last-run",
    "position",
    "priority",
    "provider",
    "replicas",
    "requires",
    "rsc-role",
    "template",
    "with-rsc",
    "attribute",
    "container",
    "exec-time",
    "influence",
    "op-digest",
    "op-status",
    "operation",
    "boolean-op",
    "queue-time",
    "sequential",
    "admin_epoch",
    "description",
    "exit-reason",
    "have-quorum",
    "num_updates",
    "require-all",
    "router_node",
    "start-delay",
    "symmetrical",
    "then-action",
    "update-user",
    "first-action",
    "on_node_uuid",
    "CRM_meta_name",
    "operation_key",
    "shutdown-lock",
    "update-client",
    "update-origin",
    "validate-with",
    "with-rsc-role",
    "last-rc-change",
    "migrate_source",
    "migrate_target",
    "transition-key",
    "crm_feature_set",
    "CRM_meta_on_node",
    "CRM_meta_timeout",
    "cib-last-written",
    "crm-debug-origin",
    "op-force-restart",
    "op-secure-digest",
    "op-secure-params",
    "transition-magic",
    "CRM_meta_interval",
    "op-restart-digest",
    "resource-discovery",
    "CRM_meta_on_node_uuid",
    "CRM_meta_op_target_rc",
    "internal_operation_key",
];

/// Log2 of the size of [`SLOTS`], large enough to make collisions rare.
const SLOT_BITS: u32 = 10;

/// A multiplicative hash of a name's length and three of its characters. Names over 255 bytes hash
/// to an arbitrary slot, which is harmless because the caller compares the name.
const fn slot_of(name: &[u8], factor: u32) -> usize {
    let Some(last) = name.len().checked_sub(1) else { return 0 };
    let hash_input =
        u32::from_le_bytes([name.len() as u8, name[0], name[name.len() / 3], name[last]]);
    (hash_input.wrapping_mul(factor) >> (u32::BITS - SLOT_BITS)) as usize
}

/// A perfect hash: the first factor that gives each known name its own slot, and the resulting
/// table of name codes. Empty slots are 0.
const PERFECT_HASH: (u32, [u8; 1 << SLOT_BITS]) = {
    let mut factor = 0x9e37_79b1;
    'factors: loop {
        let mut codes = [0; 1 << SLOT_BITS];
        let mut at = 0;
        while at < KNOWN.len() {
            let slot = slot_of(KNOWN[at].as_bytes(), factor);
            if codes[slot] != 0 {
                factor = factor.wrapping_add(0x6a09_e666);
                continue 'factors;
            }
            at += 1;
            codes[slot] = at as u8;
        }
        break (factor, codes);
    }
};
const FACTOR: u32 = PERFECT_HASH.0;
static SLOTS: [u8; 1 << SLOT_BITS] = PERFECT_HASH.1;

/// For each name code, the usual text in a tag (` name="`) and its length.
static IN_TAG: [([u8; IN_TAG_MAX], u8); KNOWN.len() + 1] = {
    let mut all = [([0; IN_TAG_MAX], 0); KNOWN.len() + 1];
    let mut at = 0;
    while at < KNOWN.len() {
        let name = KNOWN[at].as_bytes();
        let (text, length) = &mut all[at + 1];
        text[0] = b' ';
        let mut slot = 0;
        while slot < name.len() {
            text[slot + 1] = name[slot];
            slot += 1;
        }
        text[slot + 1] = b'=';
        text[slot + 2] = b'"';
        *length = name.len() as u8 + 3;
        at += 1;
    }
    all
};
/// Large enough for the longest known name.
const IN_TAG_MAX: usize = 28;

/// Marks a long length, which is stored in the next five characters.
const LONG: u8 = 127;

/// The code of a known name, or 0. Inlined so that it is evaluated at compile time for literals.
#[inline(always)]
pub(crate) fn code_of(name: &str) -> u8 {
    let code = SLOTS[slot_of(name.as_bytes(), FACTOR)];
    let known = usize::from(code).checked_sub(1).and_then(|slot| KNOWN.get(slot));
    if known.is_some_and(|known| *known == name) { code } else { 0 }
}

/// Appends an ASCII character. The mask lets the compiler omit UTF-8 encoding.
#[inline(always)]
fn push_ascii(packed: &mut String, character: u8) {
    packed.push(char::from(character & 0x7f));
}

#[inline(always)]
fn push_length(packed: &mut String, length: usize) {
    if length < LONG as usize {
        push_ascii(packed, length as u8);
    } else {
        push_long_length(packed, length);
    }
}

#[cold]
fn push_long_length(packed: &mut String, length: usize) {
    push_ascii(packed, LONG);
    for shift in [0, 7, 14, 21, 28] {
        push_ascii(packed, (length >> shift) as u8);
    }
}

/// Decodes the length at `at`. Returns it and the offset of the data that follows.
fn read_length(packed: &str, at: usize) -> (usize, usize) {
    let bytes = packed.as_bytes();
    match bytes.get(at) {
        None => (0, at),
        Some(&LONG) => {
            let digits = bytes.get(at + 1..at + 6).unwrap_or_default();
            let length = digits.iter().rev().fold(0, |sum, digit| sum << 7 | usize::from(*digit));
            (length, at + 6)
        }
        Some(short) => (usize::from(*short), at + 1),
    }
}

/// Appends an attribute; `code` is the code of its name.
#[inline]
fn push_attr(packed: &mut String, code: u8, name: &str, value: &str) {
    push_ascii(packed, code);
    if code == 0 {
        push_length(packed, name.len());
        packed.push_str(name);
    }
    push_length(packed, value.len());
    packed.push_str(value);
}

/// The offsets in the packed text of an attribute's start, its value and its end.
#[derive(Clone, Copy)]
struct Span {
    from: usize,
    value: usize,
    end: usize,
}

#[derive(Clone, PartialEq, Eq, Default)]
pub(crate) struct Attrs {
    packed: String,
    count: u32,
}

impl Attrs {
    /// Names and values in their order.
    pub(crate) fn iter(&self) -> Iter<'_> {
        Iter { packed: &self.packed, at: 0, left: self.count as usize }
    }

    #[inline]
    fn find(&self, name: &str) -> Option<Span> {
        self.find_coded(code_of(name), name)
    }

    #[inline(never)]
    fn find_coded(&self, code: u8, name: &str) -> Option<Span> {
        let bytes = self.packed.as_bytes();
        let mut at = 0;
        while let Some(found) = bytes.get(at) {
            let from = at;
            at += 1;
            // Nearly all attributes have a known name and a short value.
            if let Some(length) = bytes.get(at)
                && (*found != 0 && *length != LONG)
            {
                at += 1 + usize::from(*length);
                if *found == code {
                    return Some(Span { from, value: from + 2, end: at });
                }
                continue;
            }
            let mut same = *found == code;
            if *found == 0 {
                let (length, start) = read_length(&self.packed, at);
                at = start + length;
                same = code == 0 && bytes.get(start..at) == Some(name.as_bytes());
            }
            let (length, value) = read_length(&self.packed, at);
            at = value + length;
            if same {
                return Some(Span { from, value, end: at });
            }
        }
        None
    }

    #[inline]
    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        let span = self.find(name)?;
        self.packed.get(span.value..span.end)
    }

    /// Updates an attribute in place or appends it. Name and value are sanitized for XML.
    pub(crate) fn set(&mut self, name: &str, value: &str) {
        let value = &*base::text::for_xml(value);
        let code = code_of(name);
        let name = if code == 0 { name_for_xml(name) } else { Cow::Borrowed(name) };
        let (code, name) = (if code == 0 { code_of(&name) } else { code }, &*name);
        match self.find_coded(code, name) {
            None => self.push(name, value),
            Some(span) => {
                let mut new = String::with_capacity(name.len() + value.len() + 8);
                push_attr(&mut new, code, name, value);
                self.packed.replace_range(span.from..span.end, &new);
            }
        }
    }

    /// Appends an attribute without checking for duplicates.
    fn push(&mut self, name: &str, value: &str) {
        push_attr(&mut self.packed, code_of(name), name, value);
        self.count += 1;
    }

    /// Removes an attribute and returns its value.
    pub(crate) fn unset(&mut self, name: &str) -> Option<EcoString> {
        let span = self.find(name)?;
        let value = self.packed.get(span.value..span.end).map(EcoString::from);
        self.packed.replace_range(span.from..span.end, "");
        self.count -= 1;
        value
    }

    /// Keeps the attributes for which `keep(name, value)` holds.
    pub(crate) fn retain(&mut self, mut keep: impl FnMut(&str, &str) -> bool) {
        *self = self.iter().filter(|(name, value)| keep(name, value)).collect();
    }

    /// Sorts by name, bytewise.
    pub(crate) fn sort(&mut self) {
        let mut all: Vec<(&str, &str)> = self.iter().collect();
        all.sort_by_key(|(name, _)| *name);
        *self = all.into_iter().collect();
    }
}

impl<'a> FromIterator<(&'a str, &'a str)> for Attrs {
    /// The names must be unique.
    fn from_iter<T: IntoIterator<Item = (&'a str, &'a str)>>(attrs: T) -> Attrs {
        let mut new = Attrs::default();
        for (name, value) in attrs {
            new.push(name, value);
        }
        new.packed.shrink_to_fit();
        new
    }
}

impl std::fmt::Debug for Attrs {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_map().entries(self.iter()).finish()
    }
}

/// See [`Attrs::iter`].
#[derive(Clone)]
pub(crate) struct Iter<'a> {
    packed: &'a str,
    at: usize,
    left: usize,
}

impl<'a> Iterator for Iter<'a> {
    type Item = (&'a str, &'a str);

    fn next(&mut self) -> Option<Self::Item> {
        let code = *self.packed.as_bytes().get(self.at)?;
        let mut at = self.at + 1;
        let name = match usize::from(code).checked_sub(1) {
            Some(slot) => *KNOWN.get(slot)?,
            None => {
                let (length, start) = read_length(self.packed, at);
                at = start + length;
                self.packed.get(start..at)?
            }
        };
        let (length, start) = read_length(self.packed, at);
        self.at = start + length;
        self.left = self.left.saturating_sub(1);
        Some((name, self.packed.get(start..self.at)?))
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.left, Some(self.left))
    }
}

impl ExactSizeIterator for Iter<'_> {}

/// Packs attributes during parsing, reusing one buffer for all tags.
#[derive(Default)]
pub(crate) struct Packer {
    packed: String,
    count: u32,
    /// The known names seen in this tag, as a bit set indexed by code.
    seen: [u64; 2],
    /// The code of the latest name in this tag; 0 before the first.
    last: u8,
    next: Successors,
}

/// For each name code, the code that followed it most recently.
struct Successors([u8; 128]);

impl Default for Successors {
    fn default() -> Successors {
        Successors([0; 128])
    }
}

impl Packer {
    /// Predicts the next attribute from earlier tags, which nearly always saves the name lookup. If
    /// `text` starts with the predicted ` name="`, returns the name's code and that prefix's
    /// length.
    #[inline]
    pub(crate) fn expected(&self, text: &[u8]) -> Option<(u8, usize)> {
        let code = *self.next.0.get(usize::from(self.last))?;
        let (wanted, length) = IN_TAG.get(usize::from(code))?;
        let length = usize::from(*length);
        (code != 0 && text.get(..length)? == wanted.get(..length)?).then_some((code, length))
    }

    /// Adds an attribute, or returns false for a duplicate. The name is sanitized here; the value
    /// must be sanitized already.
    pub(crate) fn push(&mut self, name: &str, value: &str) -> bool {
        let name = name_for_xml(name);
        self.push_coded(code_of(&name), &name, value)
    }

    /// [`push`](Self::push) with the [code](code_of) of the name.
    pub(crate) fn push_coded(&mut self, code: u8, name: &str, value: &str) -> bool {
        let (half, bit) = (usize::from(code >> 6 & 1), 1 << (code & 63));
        let seen = if code == 0 {
            Iter { packed: &self.packed, at: 0, left: 0 }.any(|(other, _)| other == name)
        } else {
            self.seen[half] & bit != 0
        };
        if seen {
            return false;
        }
        self.seen[half] |= bit;
        if let Some(next) = self.next.0.get_mut(usize::from(self.last)) {
            *next = code;
        }
        self.last = code;
        push_attr(&mut self.packed, code, name, value);
        self.count += 1;
        true
    }

    /// Removes and returns the attributes added since the last call.
    pub(crate) fn take(&mut self) -> Attrs {
        let attrs = Attrs { packed: self.packed.as_str().to_owned(), count: self.count };
        self.clear();
        attrs
    }

    /// Discards the attributes added since the last [`Packer::take`].
    pub(crate) fn clear(&mut self) {
        self.packed.clear();
        (self.count, self.seen, self.last) = (0, [0; 2], 0);
    }
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    #[test]
    fn known_names_have_codes_of_their_own() {
        for (slot, name) in KNOWN.iter().enumerate() {
            assert_eq!(usize::from(code_of(name)), slot + 1, "{name}");
        }
        assert!(KNOWN.len() < usize::from(LONG));
        for name in ["", "x", "ids", "crm_feature_sey", "a name that is longer than any known one"]
        {
            assert_eq!(code_of(name), 0, "{name}");
        }
    }

    #[test]
    fn a_name_that_is_sanitized_to_a_known_one_is_that_one() {
        let mut attrs = Attrs::default();
        attrs.set("in_ccm", "false");
        attrs.set("in^ccm", "true");
        assert_eq!(Vec::from_iter(attrs.iter()), [("in_ccm", "true")]);
        let mut packer = Packer::default();
        assert!(packer.push("in^ccm", "true") && !packer.push("in_ccm", "false"));
        assert_eq!(packer.take(), attrs);
    }

    #[test]
    fn packed_attributes_behave_like_a_list_of_pairs() {
        let names =
            ["id", "name", "x", "\u{e9}t\u{e9}", "", "crm_feature_set", "long-name-of-mine"];
        let values =
            ["", "1", "caf\u{e9}", &"v".repeat(126), &"w".repeat(127), &"\u{e9}".repeat(9000)];
        let (mut packed, mut plain) = (Attrs::default(), Vec::<(&str, &str)>::new());
        let mut rng = StdRng::seed_from_u64(1);
        let mut below = |bound: usize| rng.random_range(0..bound);
        for _ in 0..3000 {
            let (name, value) = (names[below(names.len())], values[below(values.len())]);
            let slot = plain.iter().position(|(other, _)| *other == name);
            match (below(8), slot) {
                (0, _) => {
                    let old = slot.map(|slot| plain.remove(slot).1);
                    assert_eq!(packed.unset(name).as_deref(), old);
                }
                (1, _) => {
                    packed.retain(|_, v| v.len() != value.len());
                    plain.retain(|(_, v)| v.len() != value.len());
                }
                (2, _) => {
                    packed.sort();
                    plain.sort();
                }
                (_, Some(slot)) => {
                    packed.set(name, value);
                    plain[slot].1 = value;
                }
                (_, None) => {
                    packed.set(name, value);
                    plain.push((name, value));
                }
            }
            assert_eq!(packed.iter().collect::<Vec<_>>(), plain);
            assert_eq!(packed.iter().len(), plain.len());
            assert_eq!(packed, plain.iter().copied().collect());
            for name in names {
                let wanted = plain.iter().find(|(other, _)| *other == name).map(|(_, v)| *v);
                assert_eq!(packed.get(name), wanted);
            }
        }
    }

    #[test]
    fn packer_rejects_duplicate_attributes() {
        let mut packer = Packer::default();
        assert!(packer.push("id", "1") && packer.push("x", "2"));
        assert!(!packer.push("id", "3") && !packer.push("x", "4"));
        assert_eq!(packer.take().iter().collect::<Vec<_>>(), [("id", "1"), ("x", "2")]);
        assert!(packer.push("id", "3"));
        assert_eq!(packer.take().get("id"), Some("3"));
    }
}
