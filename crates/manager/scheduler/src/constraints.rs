//! Constraint types, and the parsing that all constraints share.
//! Source: `spec/scheduler-constraints.md`.

mod colocation;
mod internal;
mod location;
mod order;
mod ticket;

use std::sync::Arc;

use ecow::EcoString;
use xml::Element;

use crate::Scheduler;
use crate::ids::{NodeIx, ProbeMode, RscIx};
use crate::model::{Attrs, Role};
use crate::trace::Origin;

/// A resource's preference for or against nodes.
#[derive(Clone, Debug)]
pub struct Location {
    pub id: EcoString,
    pub rsc: RscIx,
    /// Nodes with scores.
    pub nodes: Vec<(NodeIx, i32)>,
    /// The role to which it applies; `Unknown` for any.
    pub role: Role,
    /// `resource-discovery`
    pub probe_mode: ProbeMode,
    /// Derived from node health. `id` is then the name of the health strategy.
    pub health: bool,
    pub(crate) rule: Option<Arc<LocationRule>>,
}

/// The rule that selected the nodes of a [`Location`]. Only explanations evaluate it again.
#[derive(Debug)]
pub(crate) struct LocationRule {
    pub xml: Element,
    /// The captures of `rsc-pattern`.
    pub submatches: Vec<EcoString>,
}

impl Location {
    /// `None` if it does not apply to the node.
    pub(crate) fn score_on(&self, node: NodeIx) -> Option<i32> {
        self.nodes.iter().find(|it| it.0 == node).map(|it| it.1)
    }
}

/// A preference for running two resources together or apart.
#[derive(Clone, Debug)]
pub struct Colocation {
    pub id: EcoString,
    /// The resource that is placed relative to the primary (`rsc`).
    pub dependent: RscIx,
    /// The resource that is placed first (`with-rsc`).
    pub primary: RscIx,
    pub score: i32,
    /// The dependent's role; `Unknown` for any.
    pub dependent_role: Role,
    /// The primary's role; `Unknown` for any.
    pub primary_role: Role,
    /// The node attribute whose value must be equal.
    pub node_attribute: EcoString,
    /// Configured by the user rather than implied, for example by a group.
    pub explicit: bool,
    /// The dependent's preferences affect the placement of the primary.
    pub influence: bool,
}

/// The state of a ticket.
#[derive(Clone, Debug, Default)]
pub struct Ticket {
    /// Held by this cluster.
    pub granted: bool,
    /// Held, but not to be used.
    pub standby: bool,
    /// Seconds since the epoch.
    pub last_granted: Option<i64>,
    /// Other attributes.
    pub state: Attrs,
}

/// What to do with a resource when its ticket is lost.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LossPolicy {
    Stop,
    Demote,
    Fence,
    Freeze,
}

/// A resource's dependency on a ticket.
#[derive(Clone, Debug)]
pub struct TicketConstraint {
    pub ticket: EcoString,
    /// The role it is needed for; `Unknown` for any.
    pub role: Role,
    pub loss: LossPolicy,
}

/// What an id in a constraint refers to.
pub(crate) enum Target {
    Resource(RscIx),
    /// Members of a tag or of a template.
    Several(Vec<EcoString>),
    Missing,
}

impl Scheduler {
    /// Reads all constraints in document order.
    pub(crate) fn unpack_constraints(&mut self) {
        let cib = self.cluster.cib.clone();
        let Some(constraints) = cib.at(&["configuration", "constraints"]) else { return };
        for xml in constraints.children() {
            if xml.id().is_none() {
                continue;
            }
            match xml.name() {
                "rsc_location" => self.unpack_location(xml),
                "rsc_colocation" => self.unpack_colocation(xml),
                "rsc_order" => {
                    let origin = || Origin::Constraint(xml.id().unwrap_or("").into());
                    self.with_origin(origin, |sched| sched.unpack_order(xml));
                }
                "rsc_ticket" => self.unpack_ticket(xml),
                _ => {}
            }
        }
    }

    pub(crate) fn constraint_target(&self, id: &str) -> Target {
        if let Some(rsc) = self.cluster.constraint_rsc(id) {
            return Target::Resource(rsc);
        }
        match self.tagged(id) {
            Some(members) => Target::Several(members),
            None => Target::Missing,
        }
    }

    /// Members of a template or tag.
    pub(crate) fn tagged(&self, id: &str) -> Option<Vec<EcoString>> {
        if let Some(members) = self.templates.users(id) {
            return (!members.is_empty()).then(|| members.to_vec());
        }
        self.cluster.tags.get(id).cloned()
    }

    /// A constraint's sets with tags replaced by their members.
    pub(crate) fn expanded_sets(&self, xml: &Element) -> Vec<Element> {
        xml.children_named("resource_set")
            .map(|set| {
                let mut expanded = set.clone();
                expanded.clear_children();
                for reference in set.children_named("resource_ref") {
                    let id = reference.id().unwrap_or("");
                    let members = match self.cluster.constraint_rsc(id) {
                        Some(_) => None,
                        None => self.tagged(id),
                    };
                    match members {
                        Some(members) => members.into_iter().for_each(|member| {
                            expanded.push(Element::new("resource_ref").with("id", member));
                        }),
                        None => expanded.push(reference.clone()),
                    }
                }
                expanded
            })
            .collect()
    }

    /// Builds a resource set to replace a constraint attribute such as `rsc` or `first`.
    pub(crate) fn set_of(id: &str, members: &[EcoString], sequential: bool) -> Element {
        let mut set = Element::new("resource_set").with("id", id);
        if !sequential {
            set.set("sequential", "false");
        }
        for member in members {
            set.push(Element::new("resource_ref").with("id", member.clone()));
        }
        set
    }

    /// Resolves the members of a set. Unknown ids yield `None`.
    pub(crate) fn set_members(&self, set: &Element) -> Vec<Option<RscIx>> {
        set.children_named("resource_ref")
            .map(|reference| reference.id().and_then(|id| self.cluster.constraint_rsc(id)))
            .collect()
    }
}

/// Parses the role in a constraint. Returns `Unknown`, which matches any role, if the role is
/// absent or `Started`, and `None` if it is invalid.
pub(crate) fn constraint_role(text: Option<&str>) -> Option<Role> {
    match text {
        None => Some(Role::Unknown),
        Some(text) => match Role::parse(text)? {
            Role::Started => Some(Role::Unknown),
            role => Some(role),
        },
    }
}
