//! Generates one RELAX NG file per schema version. `xmllint`, `crmsh`, `pcs` and other tools read
//! them from `/usr/share/pacemaker`.
//!
//! The files are generated from the validator's table. The rules in [`super::conditions`] are
//! repeated as patterns in [`content`]. A test checks that `xmllint` and the validator agree.
//!
//! Source: `spec/cib.md` §3, §11.1.

mod content;
pub mod pattern;

use xml::Element;

use super::{Attr, Child, DEFAULT, NEWEST, Occurs, Rule, Type, VERSIONS, Version, name_of, table};
use pattern::{
    all, any_element, anything, attribute, choice, empty_grammar, named, one_or_more, optional,
    reference, zero_or_more,
};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct File {
    /// Name without directory.
    pub name: String,
    pub text: String,
}

/// The self-contained schema file for one version.
pub fn file(version: Version) -> File {
    File { name: format!("{}.rng", name_of(version)), text: text(&grammar(version)) }
}

/// The files for all versions up to `newest`: one per version, `pacemaker.rng` for the newest,
/// and `versions.rng` with the names that `validate-with` may have.
pub fn files(newest: Version) -> Vec<File> {
    let mut files: Vec<File> = Vec::new();
    files.extend(VERSIONS.into_iter().filter(|version| *version <= newest).map(file));
    if let Some(last) = files.last() {
        let text = last.text.clone();
        files.push(File { name: "pacemaker.rng".to_owned(), text });
    }
    files.push(versions_file(newest));
    files
}

/// A file set that works with all Pacemaker releases: [`files`] for 2.1.5, plus the later schemas.
///
/// Pacemaker's libraries since 2.1.8 need a file for the document's version. Those of 2.1.5 stop
/// loading schemas at 3.10, which has no stylesheet for them. `pacemaker.rng` stays at [`DEFAULT`],
/// which they support.
pub fn files_for_all() -> Vec<File> {
    let mut files = files(DEFAULT);
    files.retain(|file| file.name != VERSIONS_FILE);
    files.push(versions_file(NEWEST));
    files.push(File { name: format!("{}.rng", super::NEXT), ..file(DEFAULT) });
    files.push(file_with_any_names(310));
    files.extend(VERSIONS.into_iter().filter(|version| *version > 310).map(file));
    files
}

/// The libraries of 2.1.5 read a 4.0 document only if it is valid in a schema that they load. And
/// 4.0 allows the nvpair names again that 3.0 removed.
fn file_with_any_names(version: Version) -> File {
    let mut grammar = grammar(version);
    grammar.for_each_mut(&mut |part| {
        if part.name() == "ref" && part.get("name").is_some_and(|name| name.ends_with(".nvpair")) {
            part.set("name", definition("nvpair", ""));
        }
    });
    File { text: text(&grammar), ..file(version) }
}

const VERSIONS_FILE: &str = "versions.rng";

fn versions_file(newest: Version) -> File {
    File { name: VERSIONS_FILE.to_owned(), text: text(&versions(newest)) }
}

fn text(grammar: &Element) -> String {
    format!("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n{}", grammar.to_pretty())
}

pub fn grammar(version: Version) -> Element {
    let mut grammar =
        empty_grammar().with_child(Element::new("start").with_child(reference("element-cib")));
    for rule in table::RULES {
        if !exists(rule, version) {
            continue;
        }
        for variant in content::variants(rule.name) {
            let scope = Scope { version, rule, parent: variant };
            let mut element = Element::new("element").with("name", rule.name);
            for part in content::of(&scope) {
                element.push(part);
            }
            if element.is_leaf() {
                element.push(Element::new("empty"));
            }
            grammar.push(named(&definition(rule.name, variant), element));
        }
    }
    grammar.push(named("element-status", anything("status", "element-any")));
    grammar.push(named("element-any", any_element("element-any")));
    let unusual = r".*(\P{IsBasicLatin}|[0-9]{19}).*";
    grammar.push(named(UNUSUAL_VALUE, pattern::limited("token", "pattern", unusual)));
    grammar
}

/// An element exists in a version if it is the root or an allowed child of some element.
fn exists(rule: &Rule, version: Version) -> bool {
    rule.name == "cib"
        || table::RULES.iter().any(|parent| {
            parent.children.iter().any(|child| child.name == rule.name && child.in_version(version))
        })
}

/// The name of an element's `<define>`. If its content depends on the parent, it has one for each
/// kind of parent.
fn definition(name: &str, parent: &str) -> String {
    if parent.is_empty() { format!("element-{name}") } else { format!("element-{parent}.{name}") }
}

/// The element and version that a pattern is generated for.
struct Scope {
    version: Version,
    rule: &'static Rule,
    /// One of the element's [`content::variants`].
    parent: &'static str,
}

impl Scope {
    fn attr(&self, name: &str) -> Option<&'static Attr> {
        self.rule.attrs.iter().find(|attr| attr.name == name && attr.in_version(self.version))
    }

    /// A required attribute, if the version has it.
    fn must(&self, name: &str) -> Vec<Element> {
        self.attr(name).map(|attr| attribute(name, value(attr.ty))).into_iter().collect()
    }

    /// An optional attribute, if the version has it.
    fn may(&self, name: &str) -> Vec<Element> {
        self.must(name).into_iter().map(optional).collect()
    }

    /// Exactly one of the listed attributes that exist in this version.
    fn one_of(&self, names: &[&str]) -> Vec<Element> {
        choice(names.iter().flat_map(|name| self.must(name)).collect())
    }

    /// All attributes except `names`, optional or required according to the table.
    fn attributes_except(&self, names: &[&str]) -> Vec<Element> {
        let attrs = self.rule.attrs.iter();
        attrs
            .filter(|attr| attr.in_version(self.version) && !names.contains(&attr.name))
            .map(|attr| {
                let pattern = attribute(attr.name, value(attr.ty));
                if attr.required { pattern } else { optional(pattern) }
            })
            .collect()
    }

    fn has_child(&self, name: &str) -> bool {
        self.rule.children.iter().any(|c| c.name == name && c.in_version(self.version))
    }

    /// A reference to a child's definition, if the version has the child.
    fn child(&self, name: &str) -> Vec<Element> {
        if !self.has_child(name) {
            return Vec::new();
        }
        let variants = content::variants(name);
        let own = content::kind(self.rule.name);
        let variant = variants.iter().find(|variant| **variant == own).copied().unwrap_or("");
        vec![reference(&definition(name, variant))]
    }

    /// All children except `names`, with the cardinality from the table.
    fn children_except(&self, names: &[&str]) -> Vec<Element> {
        let children = self.rule.children.iter();
        children
            .filter(|child| child.in_version(self.version) && !names.contains(&child.name))
            .flat_map(|child| self.child(child.name).into_iter().map(|r| occurs(r, child.occurs)))
            .collect()
    }
}

impl Attr {
    fn in_version(&self, version: Version) -> bool {
        self.since <= version && version <= self.until
    }
}

impl Child {
    fn in_version(&self, version: Version) -> bool {
        self.since <= version && version <= self.until
    }
}

fn occurs(pattern: Element, occurs: Occurs) -> Element {
    match occurs {
        Occurs::One => pattern,
        Occurs::Maybe => optional(pattern),
        Occurs::Any => zero_or_more(pattern),
        Occurs::Many => one_or_more(pattern),
    }
}

/// Values that only the validator judges. It accepts more letters, blanks and digits than libxml2,
/// and sbd resets its node if these files reject the cluster's CIB.
const UNUSUAL_VALUE: &str = "unusual-value";

fn value(ty: Type) -> Element {
    let usual = usual_value(ty);
    match usual.name() {
        "text" => usual,
        "choice" => usual.with_child(reference(UNUSUAL_VALUE)),
        _ => all("choice", vec![usual, reference(UNUSUAL_VALUE)]),
    }
}

fn usual_value(ty: Type) -> Element {
    match ty {
        Type::Text => Element::new("text"),
        Type::Id => pattern::data("ID"),
        Type::IdRef => pattern::data("IDREF"),
        Type::Boolean => pattern::data("boolean"),
        Type::Integer => pattern::data("integer"),
        Type::NonNegative => pattern::data("nonNegativeInteger"),
        Type::Positive => pattern::data("positiveInteger"),
        Type::UpToNine => pattern::limited("positiveInteger", "maxInclusive", "9"),
        Type::Score => {
            let mut score = vec![pattern::data("integer")];
            score.extend(["INFINITY", "+INFINITY", "-INFINITY"].map(pattern::value));
            all("choice", score)
        }
        Type::RoleOld => pattern::values(super::types::ROLES_OLD),
        Type::RoleNew => pattern::values(super::types::ROLES_NEW),
        Type::Action => pattern::values(super::types::ACTIONS),
        Type::DeviceList => {
            let device = r"[a-zA-Z0-9_\.\-]+";
            pattern::limited("string", "pattern", &format!("{device}(,{device})*"))
        }
        Type::PortRange => pattern::limited("string", "pattern", r"[0-9\-]+"),
        Type::OneOf(values) => pattern::values(values),
    }
}

/// The grammar of `versions.rng`, where tools look up the values of `validate-with` and the version
/// counters.
fn versions(newest: Version) -> Element {
    let exists = |name: &str| super::version_of(name).is_none_or(|version| version <= newest);
    let names = table::SCHEMA_NAMES.iter().filter(|name| exists(name));
    let names: Vec<Element> = names.map(|name| pattern::value(name)).collect();
    let mut parts = vec![optional(attribute("validate-with", all("choice", names)))];
    for counter in crate::version::COUNTERS {
        parts.push(optional(attribute(counter, pattern::data("nonNegativeInteger"))));
    }
    let start = Element::new("start").with_child(reference("attribute-options"));
    let mut define = Element::new("define").with("name", "attribute-options");
    parts.into_iter().for_each(|part| define.push(part));
    empty_grammar().with_child(start).with_child(define)
}
