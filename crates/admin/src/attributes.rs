//! Attributes of nodes: those in the configuration, and those that go with a node's next start.

use cib::Rc;
use pacemaker_client::attrd::{Attrd, Update, Which};
use regex_lite::Regex;

use crate::nodes;
use crate::nvpairs::{self, AttributeError, Found, Section, Selector};
use crate::source::{CibLocation, OpenMode, PATIENCE, Source, result_code};
use crate::stale;

/// Until when an attribute counts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Lifetime {
    /// Until somebody takes it back: it is in the configuration.
    Forever,
    /// Until the node's next start: the attribute managers have it.
    Reboot,
}

/// The attributes of one node.
pub struct Attributes {
    source: Source,
    section: Section,
    tool: &'static str,
}

/// Where the attributes of a node are; without a name those of the node that we are on.
///
/// # Errors
/// [`AttributeError::NoLocalName`], [`AttributeError::NoNode`], [`AttributeError::Cib`].
pub fn section_of(
    source: &mut Source,
    node: Option<&str>,
    until: Lifetime,
    utilization: bool,
) -> Result<Section, AttributeError> {
    let name = match node {
        Some(node) if !nodes::is_here(node) => node.to_owned(),
        _ => nodes::local_name().map_err(AttributeError::NoLocalName)?,
    };
    let known = nodes::of_name(source, &name).map_err(AttributeError::Cib)?;
    let node = known.ok_or(AttributeError::NoNode(name))?;
    Ok(match until {
        Lifetime::Forever => Section::Nodes { node, utilization },
        Lifetime::Reboot => Section::Status { node },
    })
}

impl Attributes {
    /// Opens those of a node.
    ///
    /// # Errors
    /// [`AttributeError::NoCib`], and as [`section_of`].
    pub fn open(
        location: &CibLocation,
        tool: &'static str,
        node: &str,
        until: Lifetime,
        utilization: bool,
    ) -> Result<Attributes, AttributeError> {
        let mut source = location.open(tool, OpenMode::ReadWrite).map_err(AttributeError::NoCib)?;
        let section = section_of(&mut source, Some(node), until, utilization)?;
        Ok(Attributes { source, section, tool })
    }

    /// Where they are.
    pub fn section(&self) -> &Section {
        &self.section
    }

    /// Those of a name.
    ///
    /// # Errors
    /// [`AttributeError::Cib`]; also when there is none.
    pub fn get(&mut self, name: &str) -> Result<Vec<Found>, AttributeError> {
        let found = nvpairs::find(&mut self.source, &self.section, &named(name));
        match found.map_err(AttributeError::Cib)? {
            none if none.is_empty() => Err(AttributeError::Cib(Rc::ENXIO)),
            found => Ok(found),
        }
    }

    /// Whether there is one of this name.
    ///
    /// # Errors
    /// [`AttributeError::Cib`].
    pub fn has(&mut self, name: &str) -> Result<bool, AttributeError> {
        let found = nvpairs::find(&mut self.source, &self.section, &named(name));
        found.map(|found| !found.is_empty()).map_err(AttributeError::Cib)
    }

    /// Sets one.
    ///
    /// # Errors
    /// As [`set`].
    pub fn set(&mut self, name: &str, value: &str) -> Result<(), AttributeError> {
        set(&mut self.source, self.tool, &self.section, &named(name), value, 0)
    }

    /// Takes one back, and tells which it was if it was in the configuration.
    ///
    /// # Errors
    /// As [`delete`].
    pub fn delete(&mut self, name: &str) -> Result<Vec<Found>, AttributeError> {
        delete(&mut self.source, self.tool, &self.section, &named(name))
    }
}

/// What a node can be excused from.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NodeMode {
    /// From running resources: they go elsewhere.
    Standby,
    /// From the cluster's care: what runs there stays, and nobody looks after it.
    Maintenance,
}

impl NodeMode {
    /// The attribute that says so.
    pub fn attribute(self) -> &'static str {
        match self {
            NodeMode::Standby => "standby",
            NodeMode::Maintenance => "maintenance",
        }
    }
}

/// Excuses a node.
///
/// # Errors
/// As [`Attributes::open`] and [`set`].
pub fn enter_mode(
    location: &CibLocation,
    tool: &'static str,
    node: &str,
    what: NodeMode,
    until: Lifetime,
) -> Result<(), AttributeError> {
    Attributes::open(location, tool, node, until, false)?.set(what.attribute(), "on")
}

/// Takes a node back to work: also where the excuse was to end with its next start, which would go
/// before what the configuration says.
///
/// # Errors
/// As [`enter_mode`].
pub fn leave_mode(
    location: &CibLocation,
    tool: &'static str,
    node: &str,
    what: NodeMode,
) -> Result<(), AttributeError> {
    let name = what.attribute();
    let mut transient = Attributes::open(location, tool, node, Lifetime::Reboot, false)?;
    let was_until_reboot = transient.has(name)?;
    if was_until_reboot {
        transient.delete(name)?;
    }
    let mut lasting = Attributes::open(location, tool, node, Lifetime::Forever, false)?;
    if was_until_reboot && !lasting.has(name)? {
        return Ok(());
    }
    lasting.set(name, "off")
}

fn named(name: &str) -> Selector {
    Selector { name: Some(name.to_owned()), ..Selector::default() }
}

/// Sets what is selected, where it lives: transient attributes in the attribute managers, all others
/// in the document.
///
/// # Errors
/// As [`nvpairs::set`].
pub fn set(
    source: &mut Source,
    tool: &'static str,
    section: &Section,
    selector: &Selector,
    value: &str,
    options: u32,
) -> Result<(), AttributeError> {
    match section {
        Section::Status { node } if source.is_live() => {
            through_attrd(tool, selector, &node.name, Some(value))
        }
        _ => nvpairs::set(source, section, selector, value, options),
    }
}

/// Removes what is selected, where it lives, and tells what was removed from the document.
///
/// # Errors
/// As [`nvpairs::delete`].
pub fn delete(
    source: &mut Source,
    tool: &'static str,
    section: &Section,
    selector: &Selector,
) -> Result<Vec<Found>, AttributeError> {
    match section {
        Section::Status { node } if source.is_live() => {
            let pattern = selector.pattern.as_deref().and_then(|text| Regex::new(text).ok());
            let is_meant = |name: &str| match &pattern {
                Some(pattern) => pattern.is_match(name),
                None => selector.name.as_deref() == Some(name),
            };
            stale::remove(source, tool, node, &is_meant)?;
            through_attrd(tool, selector, &node.name, None).map(|()| Vec::new())
        }
        _ => nvpairs::delete(source, section, selector),
    }
}

/// Removes a transient attribute that no attribute manager knows on a node (without one: here) and
/// the document has all the same.
///
/// # Errors
/// As [`section_of`] and [`delete`].
pub fn delete_forgotten(
    location: &CibLocation,
    tool: &'static str,
    node: Option<&str>,
    is_meant: &dyn Fn(&str) -> bool,
) -> Result<(), AttributeError> {
    let mut source = location.open(tool, OpenMode::ReadWrite).map_err(AttributeError::NoCib)?;
    match section_of(&mut source, node, Lifetime::Reboot, false)? {
        Section::Status { node } => stale::remove(&mut source, tool, &node, is_meant),
        _ => Ok(()),
    }
}

fn through_attrd(
    tool: &'static str,
    selector: &Selector,
    node: &str,
    value: Option<&str>,
) -> Result<(), AttributeError> {
    let which = match (&selector.name, &selector.pattern) {
        (_, Some(pattern)) => Which::Regex(pattern),
        (name, None) => Which::Name(name.as_deref().unwrap_or("")),
    };
    let change =
        Update { value, node: Some(node), set: selector.set.as_deref(), ..Update::default() };
    Attrd::connect_patiently(tool, PATIENCE)
        .and_then(|mut attrd| attrd.update(which, &change))
        .map_err(|error| AttributeError::Cib(result_code(error)))
}
