//! Finds, sets and deletes the name-value pairs that `crm_attribute` edits: cluster options,
//! resource and operation defaults, node attributes and ticket attributes.
//!
//! Source: `spec/cli-pacemaker.md` §7.2.

use base::CrmExit;
use base::text::escape_for_terminal;
use cib::ResultCode;
use regex_lite::Regex;
use xml::Element;

use crate::log::print_error;
use crate::nodes::{Kind, Node};
use crate::source::{Call, Source, call};

/// The part of the CIB that holds the pairs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Section {
    /// Cluster options.
    CrmConfig,
    RscDefaults,
    OpDefaults,
    /// Permanent attributes (or utilization) of a node.
    Nodes {
        node: Node,
        utilization: bool,
    },
    /// Transient attributes of a node.
    Status {
        node: Node,
    },
    Tickets,
}

/// A pair that matches a [`Selector`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Found {
    /// The id of the enclosing set.
    pub set: String,
    pub id: String,
    pub name: String,
    pub value: String,
}

/// Selects the pairs that match all fields that are set.
#[derive(Clone, Debug, Default)]
pub struct Selector {
    pub name: Option<String>,
    /// A regular expression for the name.
    pub pattern: Option<String>,
    pub id: Option<String>,
    /// The id of the enclosing set.
    pub set: Option<String>,
}

impl Section {
    /// The section's name as `crm_attribute` prints it.
    pub fn name(&self) -> &'static str {
        match self {
            Section::CrmConfig => "crm_config",
            Section::RscDefaults => "rsc_defaults",
            Section::OpDefaults => "op_defaults",
            Section::Nodes { .. } => "nodes",
            Section::Status { .. } => "status",
            Section::Tickets => "tickets",
        }
    }

    fn cib_section(&self) -> &'static str {
        match self {
            Section::Tickets => "status",
            other => other.name(),
        }
    }

    fn set_tag(&self) -> &'static str {
        match self {
            Section::CrmConfig => "cluster_property_set",
            Section::RscDefaults | Section::OpDefaults => "meta_attributes",
            Section::Nodes { utilization: true, .. } => "utilization",
            Section::Nodes { .. } | Section::Status { .. } | Section::Tickets => {
                "instance_attributes"
            }
        }
    }

    /// The id of the set that receives a new pair if the selector names no set.
    fn default_set(&self) -> String {
        match self {
            Section::CrmConfig => "cib-bootstrap-options".to_owned(),
            Section::RscDefaults => "rsc_defaults-options".to_owned(),
            Section::OpDefaults => "op_defaults-options".to_owned(),
            Section::Nodes { node, utilization: false } => format!("nodes-{}", node.id),
            Section::Nodes { node, utilization: true } => format!("nodes-{}-utilization", node.id),
            Section::Status { node } => format!("status-{}", node.id),
            Section::Tickets => "status-tickets".to_owned(),
        }
    }

    /// The attribute sets within `section_xml`, the section's element.
    fn sets<'a>(&self, section_xml: &'a Element) -> Vec<&'a Element> {
        let tag = self.set_tag();
        match self {
            Section::CrmConfig | Section::RscDefaults | Section::OpDefaults => {
                section_xml.children().filter(|child| child.name() == tag).collect()
            }
            Section::Nodes { node, .. } => section_xml
                .children()
                .filter(|child| child.id() == Some(&node.id))
                .flat_map(Element::children)
                .filter(|child| child.name() == tag)
                .collect(),
            Section::Status { node } => section_xml
                .children()
                .filter(|state| state.name() == "node_state" && state.id() == Some(&node.id))
                .flat_map(Element::children)
                .filter(|child| child.name() == "transient_attributes")
                .flat_map(Element::children)
                .filter(|child| child.name() == tag)
                .collect(),
            Section::Tickets => section_xml
                .children()
                .filter(|child| child.name() == "tickets")
                .flat_map(Element::children)
                .filter(|child| child.name() == tag)
                .collect(),
        }
    }

    /// Wraps a set so that it can be merged into the section.
    fn wrap(&self, set: Element) -> Element {
        match self {
            Section::CrmConfig | Section::RscDefaults | Section::OpDefaults => set,
            Section::Tickets => Element::new("tickets").with_child(set),
            // Remote and guest nodes may not have a `<node>` entry yet.
            Section::Nodes { node, .. } if node.kind != Kind::Cluster => Element::new("node")
                .with("type", "remote")
                .with("id", node.id.as_str())
                .with("uname", node.name.as_str())
                .with_child(set),
            Section::Nodes { node, .. } => {
                Element::new("node").with("id", node.id.as_str()).with_child(set)
            }
            Section::Status { node } => {
                let id = node.id.as_str();
                Element::new("node_state")
                    .with("id", id)
                    .with_child(Element::new("transient_attributes").with("id", id).with_child(set))
            }
        }
    }
}

impl Section {
    /// Formats a pair. Scripts have relied on the two spaces after the scope since Pacemaker 1.x.
    pub fn line(&self, name: &str, value: &str) -> String {
        format!(
            "scope={}  name={} value={}",
            self.name(),
            escape_for_terminal(name),
            escape_for_terminal(value)
        )
    }

    /// Formats a deleted pair. If it was selected by id, the id is printed as `(null)`; scripts
    /// compare this line.
    pub fn deleted_line(&self, found: &Found, selector: &Selector) -> String {
        let shown = if selector.id.is_some() { "(null)" } else { found.id.as_str() };
        let kind = match self {
            Section::Nodes { .. } | Section::Status { .. } => "attribute",
            Section::CrmConfig | Section::RscDefaults | Section::OpDefaults | Section::Tickets => {
                "option"
            }
        };
        format!("Deleted {} {kind}: id={shown} name={}", self.name(), found.name)
    }
}

/// Returns the selected pairs in document order, including those nested deeper in a set. A missing
/// section counts as empty.
pub fn find(
    source: &mut Source,
    section: &Section,
    selector: &Selector,
) -> Result<Vec<Found>, ResultCode> {
    let answer = source.call(&Call {
        op: "cib_query",
        section: Some(section.cib_section()),
        ..Call::default()
    })?;
    match answer.rc {
        ResultCode::OK => {}
        ResultCode::ENXIO => return Ok(Vec::new()),
        other => return Err(other),
    }
    let Some(section_xml) = answer.output else { return Ok(Vec::new()) };
    select(&section_xml, section, selector)
}

fn select(
    section_xml: &Element,
    section: &Section,
    selector: &Selector,
) -> Result<Vec<Found>, ResultCode> {
    let pattern = match &selector.pattern {
        Some(pattern) => Some(Regex::new(pattern).map_err(|error| {
            print_error(&format!("invalid regular expression `{pattern}`: {error}"));
            ResultCode::ENXIO
        })?),
        None => None,
    };
    let mut found = Vec::new();
    for set in section.sets(section_xml) {
        let set_id = set.id().unwrap_or("");
        if selector.set.as_deref().is_some_and(|wanted| wanted != set_id) {
            continue;
        }
        for pair in set.descendants().filter(|pair| pair.name() == "nvpair") {
            let (id, name) = (pair.id().unwrap_or(""), pair.get("name").unwrap_or(""));
            let fits = selector.id.as_deref().is_none_or(|wanted| wanted == id)
                && selector.name.as_deref().is_none_or(|wanted| wanted == name)
                && pattern.as_ref().is_none_or(|pattern| pattern.is_match(name));
            if fits {
                let value = pair.get("value").unwrap_or("").to_owned();
                found.push(Found {
                    set: set_id.to_owned(),
                    id: id.to_owned(),
                    name: name.to_owned(),
                    value,
                });
            }
        }
    }
    Ok(found)
}

#[derive(Debug, thiserror::Error)]
pub enum AttributeError {
    #[error("several attributes match; select one by its id")]
    MultipleMatches(Vec<Found>),
    #[error("Could not connect to the CIB: {0}")]
    NoCib(ResultCode),
    /// Reading the CIB or updating the attribute manager failed.
    #[error("Error performing operation: {0}")]
    Cib(ResultCode),
    /// The CIB manager rejected the change.
    #[error("Error performing operation: {0}")]
    Refused(ResultCode),
    #[error("Could not get local node name: {0}")]
    NoLocalName(ResultCode),
    #[error("Could not map name={0} to a UUID")]
    NoNode(String),
}

impl AttributeError {
    pub fn exit(&self) -> CrmExit {
        match self {
            AttributeError::MultipleMatches(_) => CrmExit::Multiple,
            AttributeError::NoNode(_) => CrmExit::Nosuch,
            AttributeError::NoCib(rc)
            | AttributeError::Cib(rc)
            | AttributeError::Refused(rc)
            | AttributeError::NoLocalName(rc) => rc.exit(),
        }
    }
}

/// Updates the selected pair, or creates it. With a pattern, updates all pairs that match.
/// `options` are flags from [`call`].
///
/// # Errors
/// [`AttributeError::MultipleMatches`] if more than one pair matches a name. Nothing is written.
pub fn set(
    source: &mut Source,
    section: &Section,
    selector: &Selector,
    value: &str,
    options: u32,
) -> Result<(), AttributeError> {
    let mut matches = find(source, section, selector).map_err(AttributeError::Cib)?;
    if matches.len() > 1 && selector.pattern.is_none() {
        return Err(AttributeError::MultipleMatches(matches));
    }
    if matches.is_empty() {
        let name = match (&selector.name, &selector.pattern) {
            (Some(name), _) => name.clone(),
            (None, Some(_)) => return Err(AttributeError::Cib(ResultCode::ENXIO)),
            (None, None) => return Err(AttributeError::Cib(ResultCode::EINVAL)),
        };
        let set = selector.set.clone().unwrap_or_else(|| section.default_set());
        let id = selector.id.clone().unwrap_or_else(|| sanitized_id(&format!("{set}-{name}")));
        matches.push(Found { set, id, name, value: String::new() });
    }
    for found in matches {
        let pair = Element::new("nvpair")
            .with("id", found.id.as_str())
            .with("name", found.name.as_str())
            .with("value", value);
        let set = Element::new(section.set_tag()).with("id", found.set.as_str()).with_child(pair);
        let data = section.wrap(set);
        let call = Call {
            op: "cib_modify",
            section: Some(section.cib_section()),
            data: Some(&data),
            options: options | call::CAN_CREATE,
            host: None,
        };
        let answer = source.call(&call).map_err(AttributeError::Cib)?;
        if answer.rc != ResultCode::OK {
            return Err(AttributeError::Refused(answer.rc));
        }
    }
    Ok(())
}

/// Deletes the selected pairs, if any, and returns them.
///
/// # Errors
/// [`AttributeError::MultipleMatches`] if more than one pair matches a name. Nothing is deleted.
pub fn delete(
    source: &mut Source,
    section: &Section,
    selector: &Selector,
) -> Result<Vec<Found>, AttributeError> {
    let matches = find(source, section, selector).map_err(AttributeError::Cib)?;
    if matches.len() > 1 && selector.pattern.is_none() {
        return Err(AttributeError::MultipleMatches(matches));
    }
    for found in &matches {
        let data = Element::new("nvpair")
            .with("id", found.id.as_str())
            .with("name", found.name.as_str())
            .with("value", found.value.as_str());
        let call = Call {
            op: "cib_delete",
            section: Some(section.cib_section()),
            data: Some(&data),
            ..Call::default()
        };
        let answer = source.call(&call).map_err(AttributeError::Cib)?;
        if answer.rc != ResultCode::OK {
            return Err(AttributeError::Refused(answer.rc));
        }
    }
    Ok(matches)
}

/// Makes a valid XML id by replacing invalid characters with `.`, or with `_` at the start.
pub fn sanitized_id(text: &str) -> String {
    let mut id = String::with_capacity(text.len());
    for (at, c) in text.chars().enumerate() {
        let fits = c.is_alphanumeric() || c == '_' || (at > 0 && matches!(c, '-' | '.'));
        id.push(match (fits, at) {
            (true, _) => c,
            (false, 0) => '_',
            (false, _) => '.',
        });
    }
    id
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pairs_are_found_by_name_set_id_and_pattern() {
        let section_xml = xml::parse(
            "<crm_config><cluster_property_set id='a'><nvpair id='a-x' name='x' value='1'/>\
             <nvpair id='a-xy' name='xy' value='2'/></cluster_property_set>\
             <cluster_property_set id='b'><nvpair id='b-x' name='x' value='3'/></cluster_property_set></crm_config>",
        )
        .unwrap();
        let ids = |selector: Selector| -> Vec<String> {
            select(&section_xml, &Section::CrmConfig, &selector)
                .unwrap()
                .into_iter()
                .map(|found| found.id)
                .collect()
        };
        let name = |name: &str| Some(name.to_owned());
        assert_eq!(ids(Selector { name: name("x"), ..Selector::default() }), ["a-x", "b-x"]);
        assert_eq!(
            ids(Selector { name: name("x"), set: name("b"), ..Selector::default() }),
            ["b-x"]
        );
        assert_eq!(
            ids(Selector { pattern: name("x.*"), ..Selector::default() }),
            ["a-x", "a-xy", "b-x"]
        );
        assert_eq!(ids(Selector { id: name("a-xy"), ..Selector::default() }), ["a-xy"]);
        assert!(
            select(
                &section_xml,
                &Section::CrmConfig,
                &Selector { pattern: name("("), ..Selector::default() }
            )
            .is_err()
        );
    }

    #[test]
    fn ids_are_sanitized() {
        for (text, id) in [
            ("a b", "a.b"),
            ("#health", "_health"),
            ("1-x:y", "1-x.y"),
            ("status-1-fail-count-d#start_0", "status-1-fail-count-d.start_0"),
        ] {
            assert_eq!(sanitized_id(text), id);
        }
    }
}
