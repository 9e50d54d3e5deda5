//! Reads and changes permanent and transient node attributes.

use cib::ResultCode;
use pacemaker_client::attrd::{Attrd, Update, Which};
use regex_lite::Regex;

use crate::nodes;
use crate::nvpairs::{self, AttributeError, Found, Section, Selector};
use crate::source::{CibLocation, OpenMode, STARTUP_TIMEOUT, Source, result_code};
use crate::stale;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Lifetime {
    /// Permanent: stored in the configuration.
    Forever,
    /// Transient: held by the attribute managers (`pacemaker-attrd`) until the node leaves the
    /// cluster, as on a reboot or a restart of its cluster services.
    Reboot,
}

/// The permanent attributes, transient attributes or utilization of one node.
pub struct Attributes {
    source: Source,
    section: Section,
    tool: &'static str,
}

/// The CIB section that holds a node's attributes. [`nodes::attribute_target`] resolves `node`.
/// `utilization` selects the utilization instead, and is ignored with [`Lifetime::Reboot`].
pub fn section_of(
    source: &mut Source,
    node: Option<&str>,
    lifetime: Lifetime,
    utilization: bool,
) -> Result<Section, AttributeError> {
    let name = nodes::named_or_local(nodes::attribute_target(node).as_deref())
        .map_err(AttributeError::NoLocalName)?;
    let known = nodes::of_name(source, &name).map_err(AttributeError::Cib)?;
    let node = known.ok_or(AttributeError::NoNode(name))?;
    Ok(match lifetime {
        Lifetime::Forever => Section::Nodes { node, utilization },
        Lifetime::Reboot => Section::Status { node },
    })
}

impl Attributes {
    pub fn open(
        location: &CibLocation,
        tool: &'static str,
        node: &str,
        lifetime: Lifetime,
        utilization: bool,
    ) -> Result<Attributes, AttributeError> {
        let mut source = location.open(tool, OpenMode::ReadWrite).map_err(AttributeError::NoCib)?;
        let section = section_of(&mut source, Some(node), lifetime, utilization)?;
        Ok(Attributes { source, section, tool })
    }

    pub fn section(&self) -> &Section {
        &self.section
    }

    /// All attributes with this name. Fails with `ENXIO` if none exists.
    pub fn get(&mut self, name: &str) -> Result<Vec<Found>, AttributeError> {
        let found = nvpairs::find(&mut self.source, &self.section, &named(name));
        match found.map_err(AttributeError::Cib)? {
            none if none.is_empty() => Err(AttributeError::Cib(ResultCode::ENXIO)),
            found => Ok(found),
        }
    }

    pub fn has(&mut self, name: &str) -> Result<bool, AttributeError> {
        let found = nvpairs::find(&mut self.source, &self.section, &named(name));
        found.map(|found| !found.is_empty()).map_err(AttributeError::Cib)
    }

    pub fn set(&mut self, name: &str, value: &str) -> Result<(), AttributeError> {
        set(&mut self.source, self.tool, &self.section, &named(name), value, 0)
    }

    /// Deletes an attribute. See [`delete`] for the return value.
    pub fn delete(&mut self, name: &str) -> Result<Vec<Found>, AttributeError> {
        delete(&mut self.source, self.tool, &self.section, &named(name))
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NodeMode {
    /// The node may not run resources; they move elsewhere.
    Standby,
    /// The node's resources keep running, but the cluster does not manage or monitor them.
    Maintenance,
}

impl NodeMode {
    /// The node attribute that enables this mode.
    pub fn attribute(self) -> &'static str {
        match self {
            NodeMode::Standby => "standby",
            NodeMode::Maintenance => "maintenance",
        }
    }
}

fn named(name: &str) -> Selector {
    Selector { name: Some(name.to_owned()), ..Selector::default() }
}

/// Sets the selected attribute. In a live cluster, transient attributes go through the attribute
/// manager; all others are written to the CIB, with the call flags in `options`.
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
            update_through_attrd(tool, selector, &node.name, Some(value))
        }
        _ => nvpairs::set(source, section, selector, value, options),
    }
}

/// Deletes the selected attributes and returns them. The list is empty if the deletion goes through
/// the attribute manager.
pub fn delete(
    source: &mut Source,
    tool: &'static str,
    section: &Section,
    selector: &Selector,
) -> Result<Vec<Found>, AttributeError> {
    match section {
        Section::Status { node } if source.is_live() => {
            let pattern = selector.pattern.as_deref().and_then(|text| Regex::new(text).ok());
            let is_selected = |name: &str| match &pattern {
                Some(pattern) => pattern.is_match(name),
                None => selector.name.as_deref() == Some(name),
            };
            stale::remove(source, tool, node, &is_selected)?;
            update_through_attrd(tool, selector, &node.name, None).map(|()| Vec::new())
        }
        _ => nvpairs::delete(source, section, selector),
    }
}

/// Deletes matching transient attributes that are in the CIB but unknown to the attribute managers.
/// `node` defaults to the local node.
pub fn delete_stale(
    location: &CibLocation,
    tool: &'static str,
    node: Option<&str>,
    is_selected: &dyn Fn(&str) -> bool,
) -> Result<(), AttributeError> {
    let mut source = location.open(tool, OpenMode::ReadWrite).map_err(AttributeError::NoCib)?;
    match section_of(&mut source, node, Lifetime::Reboot, false)? {
        Section::Status { node } => stale::remove(&mut source, tool, &node, is_selected),
        _ => Ok(()),
    }
}

/// Sets an attribute through the attribute manager, or deletes it if `value` is `None`.
fn update_through_attrd(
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
    Attrd::connect_patiently(tool, STARTUP_TIMEOUT)
        .and_then(|mut attrd| attrd.update(which, &change))
        .map_err(|error| AttributeError::Cib(result_code(error)))
}
