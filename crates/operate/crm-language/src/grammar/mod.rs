//! Parses the configuration language into CIB elements (`spec/crmsh.md` §4 and §5).
//!
//! A *definition* is one statement of that language, such as `primitive …` or `order …`.
//!
//! Each parser returns one element that has only the ids given by the user; [`ids`](crate::ids)
//! generates the others once the rest of the document is known. Members of groups and clones are
//! returned by id, because the [`session`](crate::session) *moves* them into the container.

mod alert;
mod attrs;
mod bundle;
mod constraint;
mod cursor;
mod other;
mod resource;
mod rule;
mod score;
mod set;

use cib::settings::{CLONE, CLUSTER, GROUP, OPERATION, PRIMITIVE, Setting};
use xml::Element;

pub use cursor::{Cursor, SyntaxError};
pub use resource::OP_ATTRIBUTES;
pub use score::{parse_score, show_score};

#[derive(Debug, Clone, PartialEq)]
pub enum Definition {
    /// Any object that the other variants do not cover.
    Object {
        /// The element, without generated ids.
        element: Element,
        /// For containers: the ids of the resources that move into it.
        members: Vec<String>,
    },
    /// `property`, `rsc_defaults`, `op_defaults`: pairs that are merged into a set.
    Defaults {
        kind: DefaultsKind,
        /// The attribute set, with the given id or the default one.
        set: Element,
    },
    /// `fencing_topology`: replaces the whole topology.
    Fencing {
        /// The levels, in the order given.
        levels: Vec<FencingLevel>,
        /// The topology's comment lines.
        comments: Vec<String>,
    },
    /// `monitor RSC[:ROLE] INTERVAL[:TIMEOUT]`: adds an operation to an existing primitive.
    Monitor { resource: String, op: Element },
}

/// One level of a fencing topology as typed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FencingLevel {
    /// `(attribute, value)` pairs that name the target; empty for "every node".
    pub target: Vec<(String, String)>,
    /// 1-based position among the levels of this target.
    pub index: usize,
    /// Devices, joined by commas.
    pub devices: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DefaultsKind {
    /// `property`: cluster options.
    Property,
    /// `rsc_defaults`: meta-attributes of resources.
    Resources,
    /// `op_defaults`: attributes of operations.
    Operations,
}

impl DefaultsKind {
    pub fn keyword(self) -> &'static str {
        match self {
            DefaultsKind::Property => "property",
            DefaultsKind::Resources => "rsc_defaults",
            DefaultsKind::Operations => "op_defaults",
        }
    }

    /// The settings that are valid in this kind of set.
    pub fn options(self) -> impl Iterator<Item = &'static Setting> {
        let tables: Vec<&'static [Setting]> = match self {
            DefaultsKind::Property => vec![CLUSTER],
            DefaultsKind::Resources => vec![PRIMITIVE, GROUP, CLONE],
            DefaultsKind::Operations => vec![OPERATION],
        };
        tables.into_iter().flatten()
    }

    /// The section of the configuration that holds the sets.
    pub fn section(self) -> &'static str {
        match self {
            DefaultsKind::Property => "crm_config",
            DefaultsKind::Resources => "rsc_defaults",
            DefaultsKind::Operations => "op_defaults",
        }
    }

    /// The XML element name of the sets.
    pub fn set_name(self) -> &'static str {
        match self {
            DefaultsKind::Property => "cluster_property_set",
            DefaultsKind::Resources | DefaultsKind::Operations => "meta_attributes",
        }
    }

    /// The id of the set that is used if none is given.
    pub fn default_id(self) -> &'static str {
        match self {
            DefaultsKind::Property => "cib-bootstrap-options",
            DefaultsKind::Resources => "rsc-options",
            DefaultsKind::Operations => "op-options",
        }
    }
}

/// Lets the parsers look up installed agents.
pub trait AgentResolver {
    /// Finds class and provider for an agent typed without them (`IPaddr2`, `ocf:IPaddr2`).
    /// Returns `(class, provider, type)`.
    fn resolve_agent(&self, agent: &str) -> Option<(String, Option<String>, String)>;
}

/// The kinds of definitions, each with its own parser.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Keyword {
    /// `acl_target` or `acl_group`.
    AclSubject,
    Alert,
    Bundle,
    Clone,
    Colocation,
    FencingTopology,
    Group,
    Location,
    Master,
    Monitor,
    Node,
    OpDefaults,
    Order,
    Primitive,
    Property,
    Role,
    RscDefaults,
    Tag,
    Ticket,
    Xml,
}

impl Keyword {
    /// Looks up the first word of a definition, ignoring case.
    pub fn parse(word: &str) -> Option<Keyword> {
        Some(match word.to_ascii_lowercase().as_str() {
            "acl_group" | "acl_target" => Keyword::AclSubject,
            "alert" => Keyword::Alert,
            "bundle" => Keyword::Bundle,
            "clone" => Keyword::Clone,
            "collocation" | "colocation" => Keyword::Colocation,
            "fencing_topology" | "fencing-topology" => Keyword::FencingTopology,
            "group" => Keyword::Group,
            "location" => Keyword::Location,
            "master" | "ms" => Keyword::Master,
            "monitor" => Keyword::Monitor,
            "node" => Keyword::Node,
            "op_defaults" => Keyword::OpDefaults,
            "order" => Keyword::Order,
            "primitive" | "rsc_template" => Keyword::Primitive,
            "property" => Keyword::Property,
            "role" => Keyword::Role,
            "rsc_defaults" => Keyword::RscDefaults,
            "tag" => Keyword::Tag,
            "rsc_ticket" => Keyword::Ticket,
            "xml" => Keyword::Xml,
            _ => return None,
        })
    }
}

/// Parses one definition. Its keyword is case-insensitive.
pub fn parse(words: &[String], resolver: &dyn AgentResolver) -> Result<Definition, SyntaxError> {
    match words.first().and_then(|word| Keyword::parse(word)) {
        Some(keyword) => parse_as(keyword, words, resolver),
        None => Err(Cursor::new(words).fail("Unknown command")),
    }
}

/// Parses a definition whose keyword, `words[0]`, has already been looked up.
pub fn parse_as(
    keyword: Keyword,
    words: &[String],
    resolver: &dyn AgentResolver,
) -> Result<Definition, SyntaxError> {
    let words = set::with_separate_brackets(words, keyword);
    let mut cursor = Cursor::new(&words);
    match keyword {
        Keyword::Primitive => resource::primitive(&mut cursor, resolver),
        Keyword::Group => resource::group(&mut cursor),
        Keyword::Bundle => bundle::bundle(&mut cursor),
        Keyword::Alert => alert::alert(&mut cursor),
        Keyword::Clone => resource::clone(&mut cursor, "clone"),
        Keyword::Master => resource::clone(&mut cursor, "master"),
        Keyword::Monitor => resource::monitor(&mut cursor),
        Keyword::Location => constraint::location(&mut cursor),
        Keyword::Colocation => constraint::colocation(&mut cursor),
        Keyword::Order => constraint::order(&mut cursor),
        Keyword::Ticket => constraint::ticket(&mut cursor),
        Keyword::Property => other::defaults(&mut cursor, DefaultsKind::Property),
        Keyword::RscDefaults => other::defaults(&mut cursor, DefaultsKind::Resources),
        Keyword::OpDefaults => other::defaults(&mut cursor, DefaultsKind::Operations),
        Keyword::Node => other::node(&mut cursor),
        Keyword::Tag => other::tag(&mut cursor),
        Keyword::FencingTopology => other::fencing(&mut cursor),
        Keyword::AclSubject => other::acl_subject(&mut cursor),
        Keyword::Role => other::acl_role(&mut cursor),
        Keyword::Xml => other::raw_xml(&mut cursor),
    }
}

fn object(element: Element) -> Result<Definition, SyntaxError> {
    Ok(Definition::Object { element, members: Vec::new() })
}

#[cfg(test)]
mod tests;
