//! Parses the configuration language into CIB elements (`spec/crmsh.md` §4 and §5).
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
pub use score::{parse_score, show_score};

/// A parsed definition.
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
    Monitor {
        resource: String,
        /// The `op` element.
        op: Element,
    },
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

/// The three kinds of default sets.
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

    /// The element name of a set.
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
pub trait World {
    /// Finds class and provider for an agent typed without them (`IPaddr2`, `ocf:IPaddr2`).
    fn resolve_agent(&self, agent: &str) -> Option<(String, Option<String>, String)>;
}

/// The words that begin a definition. `ms` and `master` are synonyms.
pub const KEYWORDS: &[&str] = &[
    "acl_group",
    "acl_target",
    "alert",
    "bundle",
    "clone",
    "collocation",
    "colocation",
    "fencing-topology",
    "fencing_topology",
    "group",
    "location",
    "master",
    "monitor",
    "ms",
    "node",
    "op_defaults",
    "order",
    "primitive",
    "property",
    "role",
    "rsc_defaults",
    "rsc_template",
    "rsc_ticket",
    "tag",
    "xml",
];

/// Parses one definition. Its keyword is case-insensitive.
pub fn parse(words: &[String], world: &dyn World) -> Result<Definition, SyntaxError> {
    let keyword = words.first().map(|word| word.to_ascii_lowercase()).unwrap_or_default();
    let mut cursor = Cursor::new(words);
    match keyword.as_str() {
        "primitive" | "rsc_template" => resource::primitive(&mut cursor, world),
        "group" => resource::group(&mut cursor),
        "bundle" => bundle::bundle(&mut cursor),
        "alert" => alert::alert(&mut cursor),
        "clone" => resource::clone(&mut cursor, "clone"),
        "ms" | "master" => resource::clone(&mut cursor, "master"),
        "monitor" => resource::monitor(&mut cursor),
        "location" => constraint::location(&mut cursor),
        "colocation" | "collocation" => constraint::colocation(&mut cursor),
        "order" => constraint::order(&mut cursor),
        "rsc_ticket" => constraint::ticket(&mut cursor),
        "property" => other::defaults(&mut cursor, DefaultsKind::Property),
        "rsc_defaults" => other::defaults(&mut cursor, DefaultsKind::Resources),
        "op_defaults" => other::defaults(&mut cursor, DefaultsKind::Operations),
        "node" => other::node(&mut cursor),
        "tag" => other::tag(&mut cursor),
        "fencing_topology" | "fencing-topology" => other::fencing(&mut cursor),
        "acl_target" | "acl_group" => other::acl_subject(&mut cursor),
        "role" => other::acl_role(&mut cursor),
        "xml" => other::raw_xml(&mut cursor),
        _ => Err(cursor.fail("Unknown command")),
    }
}

fn object(element: Element) -> Result<Definition, SyntaxError> {
    Ok(Definition::Object { element, members: Vec::new() })
}

#[cfg(test)]
mod tests;
