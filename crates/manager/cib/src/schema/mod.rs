//! Validates a CIB against any schema version: elements, attributes, value types, unique ids and
//! references.
//!
//! One [`table`] covers all versions. Rules that involve several attributes are in [`conditions`].
//! Unlike upstream's RELAX NG errors, each message gives the element, its id and line, and what was
//! expected.
//!
//! Source: `spec/cib.md` §3, §11.

mod change;
mod conditions;
pub mod relaxng;
mod table;
mod types;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::OnceLock;

use hashbrown::HashMap;
use xml::{Element, Node};

use crate::feature_set::FeatureSet;

pub use change::{is_known_valid, remember_valid, validate_after};

/// A schema version, encoded as major * 100 + minor.
pub type Version = u16;

/// The upper bound of an open-ended version range.
const UP: Version = Version::MAX;

/// The names of the schemas that Pacemaker 2.1.5 supports, oldest first. A document may also name a
/// later one; see [`version_of`].
pub fn known() -> impl DoubleEndedIterator<Item = &'static str> {
    let is_known = |name: &str| version_of(name).is_some_and(|version| version <= DEFAULT);
    let names = table::SCHEMA_NAMES.iter().copied();
    names.filter(move |name| *name != NEXT && is_known(name))
}

/// Upstream's name for the development schema. Treated as an alias of [`DEFAULT`].
const NEXT: &str = "pacemaker-next";

/// All versions, oldest first.
pub const VERSIONS: [Version; 26] = [
    100, 102, 103, 200, 201, 202, 203, 204, 205, 206, 207, 208, 209, 210, 300, 301, 302, 303, 304,
    305, 306, 307, 308, 309, 310, 400,
];

/// The newest version that Pacemaker 2.1.5 supports. Daemons and new documents use it so that peers
/// and third-party tools can read them.
pub const DEFAULT: Version = 309;

/// The newest supported version. Files may be upgraded to it.
pub const NEWEST: Version = 400;

/// The newest version that all nodes support, given the oldest node's feature set.
pub fn newest_for(oldest: FeatureSet) -> Version {
    if oldest < FeatureSet::new(3, 19, 5) {
        DEFAULT
    } else if oldest < FeatureSet::new(3, 20, 0) {
        310
    } else {
        NEWEST
    }
}

/// Parses a schema name; `None` for `none` and unknown names.
pub fn version_of(name: &str) -> Option<Version> {
    if name == NEXT {
        return Some(DEFAULT);
    }
    let (major, minor) = name.strip_prefix("pacemaker-")?.split_once('.')?;
    let number = |digits: &str| {
        let plain =
            !digits.is_empty() && digits.len() < 3 && digits.bytes().all(|b| b.is_ascii_digit());
        plain.then(|| digits.parse::<u16>().ok()).flatten()
    };
    let version = number(major)? * 100 + number(minor)?;
    VERSIONS.contains(&version).then_some(version)
}

pub fn name_of(version: Version) -> String {
    format!("pacemaker-{}.{}", version / 100, version % 100)
}

/// A sort key for schema names: unknown names are lowest, `none` is highest.
pub fn index_of(name: &str) -> u16 {
    if name.eq_ignore_ascii_case("none") {
        return u16::MAX;
    }
    version_of(name).unwrap_or(0)
}

/// The type of an attribute's value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Type {
    Text,
    Id,
    IdRef,
    Boolean,
    Integer,
    NonNegative,
    Positive,
    /// An integer from 1 to 9.
    UpToNine,
    Score,
    /// A resource role before schema 3.7, which added `Promoted` and `Unpromoted`.
    RoleOld,
    /// A resource role since schema 3.7.
    RoleNew,
    /// An action that a constraint can name.
    Action,
    DeviceList,
    PortRange,
    OneOf(&'static [&'static str]),
}

/// An attribute that is allowed in the versions `since..=until`.
#[derive(Clone, Copy, Debug)]
struct Attr {
    name: &'static str,
    since: Version,
    until: Version,
    required: bool,
    ty: Type,
}

/// How often a child may occur: exactly once (`One`), at most once (`Maybe`), any number of times
/// (`Any`), or at least once (`Many`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Occurs {
    One,
    Maybe,
    Any,
    Many,
}

/// A child element that is allowed in the versions `since..=until`.
#[derive(Clone, Copy, Debug)]
struct Child {
    name: &'static str,
    since: Version,
    until: Version,
    occurs: Occurs,
}

/// The attributes and children allowed in an element.
#[derive(Debug)]
struct Rule {
    name: &'static str,
    attrs: &'static [Attr],
    children: &'static [Child],
}

fn rule(name: &str) -> Option<&'static Rule> {
    static BY_NAME: OnceLock<BTreeMap<&'static str, &'static Rule>> = OnceLock::new();
    let by_name =
        BY_NAME.get_or_init(|| table::RULES.iter().map(|rule| (rule.name, rule)).collect());
    by_name.get(name).copied()
}

/// A validation error.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problem {
    /// Line of the element in the text it was read from.
    pub line: Option<u32>,
    pub column: Option<u32>,
    pub element: String,
    pub id: Option<String>,
    /// The message, without the location.
    pub what: String,
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(line) = self.line {
            write!(f, "line {line}")?;
            if let Some(column) = self.column {
                write!(f, ", column {column}")?;
            }
            write!(f, ": ")?;
        }
        write!(f, "element {}", self.element)?;
        if let Some(id) = &self.id {
            write!(f, " (id `{id}`)")?;
        }
        write!(f, ": {}", self.what)
    }
}

/// Validates a document against its `validate-with` schema. `none` accepts everything.
///
/// # Errors
/// All problems, in document order.
pub fn validate(cib: &Element) -> Result<(), Vec<Problem>> {
    let name = cib.get("validate-with").unwrap_or("");
    if name.eq_ignore_ascii_case("none") {
        return Ok(());
    }
    let Some(version) = version_of(name) else {
        let what = if name.is_empty() {
            "attribute `validate-with` is missing; set it to a schema, such as pacemaker-3.9"
                .to_owned()
        } else {
            format!("unknown schema `{name}`; expected pacemaker-1.0 to pacemaker-4.0, or none")
        };
        return Err(vec![problem(cib, what)]);
    };
    validate_as(cib, version)
}

/// Checks a document against a given version of the grammar.
///
/// # Errors
/// All problems, in document order.
pub fn validate_as(cib: &Element, version: Version) -> Result<(), Vec<Problem>> {
    let mut check = Check { version, ..Check::default() };
    if cib.name() == "cib" {
        check.element(cib, None);
    } else {
        check.fail(cib, "the root element must be `cib`".to_owned());
    }
    check.references();
    if check.problems.is_empty() { Ok(()) } else { Err(check.problems) }
}

pub fn is_valid_as(cib: &Element, version: Version) -> bool {
    validate_as(cib, version).is_ok()
}

fn problem(element: &Element, what: String) -> Problem {
    Problem {
        line: element.line(),
        column: element.column(),
        element: element.name().to_owned(),
        id: element.id().map(str::to_owned),
        what,
    }
}

#[derive(Default)]
struct Check<'a> {
    version: Version,
    problems: Vec<Problem>,
    ids: HashMap<&'a str, &'a Element>,
    /// Each IDREF found: its element, attribute name and value.
    refs: Vec<(&'a Element, &'static str, &'a str)>,
}

impl<'a> Check<'a> {
    fn fail(&mut self, element: &Element, what: String) {
        self.problems.push(problem(element, what));
    }

    fn has(&self, since: Version, until: Version) -> bool {
        since <= self.version && self.version <= until
    }

    fn element(&mut self, element: &'a Element, parent: Option<&'a Element>) {
        // The status section has no schema, and reuses ids.
        if element.name() == "status" {
            return;
        }
        let Some(rule) = rule(element.name()) else {
            return self.fail(element, "unknown element; correct its name or remove it".to_owned());
        };
        self.attributes(element, rule);
        self.children(element, rule);
        let version = self.version;
        conditions::check(element, parent, version, &mut |what| {
            self.problems.push(problem(element, what));
        });
        for child in element.children() {
            self.element(child, Some(element));
        }
    }

    fn attributes(&mut self, element: &'a Element, rule: &'static Rule) {
        for (name, value) in element.attrs() {
            let mut known = rule.attrs.iter().filter(|attr| attr.name == name);
            let Some(attr) = known.find(|attr| self.has(attr.since, attr.until)) else {
                let allowed: Vec<&str> = rule
                    .attrs
                    .iter()
                    .filter(|attr| self.has(attr.since, attr.until))
                    .map(|attr| attr.name)
                    .collect();
                let what = if allowed.is_empty() {
                    format!("attribute `{name}` is not allowed; this element takes no attributes")
                } else {
                    format!(
                        "attribute `{name}` is not allowed; expected one of {}",
                        allowed.join(", ")
                    )
                };
                self.fail(element, what);
                continue;
            };
            match attr.ty {
                Type::Id => {
                    if let Some(other) = self.ids.insert(value, element) {
                        let what = format!(
                            "id `{value}` is used more than once (first by `{}`)",
                            other.name()
                        );
                        self.fail(element, what);
                    }
                }
                Type::IdRef => self.refs.push((element, attr.name, value)),
                _ => {}
            }
            if let Err(expected) = types::check(attr.ty, value) {
                let what = format!("attribute `{name}` is `{value}`, expected {expected}");
                self.fail(element, what);
            }
        }
        for attr in rule.attrs {
            if attr.required && self.has(attr.since, attr.until) && !element.has(attr.name) {
                self.fail(element, format!("attribute `{}` is missing", attr.name));
            }
        }
    }

    fn children(&mut self, element: &'a Element, rule: &'static Rule) {
        let allowed = |check: &Check<'_>, name: &str| {
            rule.children
                .iter()
                .find(|child| child.name == name && check.has(child.since, child.until))
        };
        for node in element.nodes() {
            match node {
                Node::Element(child) if allowed(self, child.name()).is_none() => {
                    let names: Vec<&str> = rule
                        .children
                        .iter()
                        .filter(|child| self.has(child.since, child.until))
                        .map(|child| child.name)
                        .collect();
                    let what = if names.is_empty() {
                        format!("must be empty, but contains `{}`", child.name())
                    } else {
                        format!(
                            "must not contain `{}`; expected one of {}",
                            child.name(),
                            names.join(", ")
                        )
                    };
                    self.fail(element, what);
                }
                Node::Text(text) if !text.trim().is_empty() => {
                    self.fail(element, "must not contain text".to_owned());
                }
                _ => {}
            }
        }
        for child in rule.children {
            if !self.has(child.since, child.until) {
                continue;
            }
            let count = element.children_named(child.name).count();
            let name = child.name;
            match child.occurs {
                Occurs::One if count != 1 => {
                    self.fail(element, format!("needs exactly one `{name}`, has {count}"));
                }
                Occurs::Maybe if count > 1 => {
                    self.fail(element, format!("may contain only one `{name}`, has {count}"));
                }
                Occurs::Many if count == 0 => {
                    self.fail(element, format!("needs at least one `{name}`"));
                }
                _ => {}
            }
        }
    }

    /// Every IDREF must name an ID that exists.
    fn references(&mut self) {
        for (element, attr, value) in std::mem::take(&mut self.refs) {
            if !self.ids.contains_key(value) {
                self.fail(
                    element,
                    format!("attribute `{attr}` refers to `{value}`, but no element has that id"),
                );
            }
        }
    }
}

#[cfg(test)]
mod tests;
