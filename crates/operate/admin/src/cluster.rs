//! An open CIB and the cluster state derived from it, with lookups of resources and nodes.

use std::fmt::{self, Display};
use std::sync::Arc;

use cib::ResultCode;
use scheduler::ids::{NodeIx, RscIx};
use scheduler::model::{Role, Variant};
use status::View;
use status::clock::now;
use xml::Element;

use crate::agent_values::Agent;
use crate::error::AdminError;
use crate::log;
use crate::review::{Consent, Force, Rehearsal};
use crate::source::{Call, CibLocation, OpenMode, Source};

pub struct Cluster {
    pub source: Source,
    /// The state when the CIB was last read.
    pub view: View,
    /// The client name used in requests to daemons.
    pub(crate) tool: &'static str,
    /// Set by [`Cluster::guard`].
    rehearsal: Option<Rehearsal>,
}

impl Cluster {
    /// Opens the CIB for writing and reads the state.
    pub fn open(location: &CibLocation, tool: &'static str) -> Result<Cluster, AdminError> {
        let mut source = location.open(tool, OpenMode::ReadWrite).map_err(AdminError::NoCib)?;
        let view = read(&mut source)?;
        log::scheduler_messages(&view);
        Ok(Cluster { source, view, tool, rehearsal: None })
    }

    /// Reads the state from a CIB that is already open.
    pub fn of_source(mut source: Source, tool: &'static str) -> Result<Cluster, AdminError> {
        let view = read(&mut source)?;
        Ok(Cluster { source, view, tool, rehearsal: None })
    }

    /// An in-memory copy of the CIB as last read, for trying out changes.
    pub(crate) fn in_memory(&self) -> Result<Cluster, AdminError> {
        Cluster::of_document(self.view.cib.clone(), self.tool)
    }

    /// A cluster backed only by an in-memory CIB.
    pub fn of_document(document: Arc<Element>, tool: &'static str) -> Result<Cluster, AdminError> {
        Cluster::of_source(Source::in_memory(document), tool)
    }

    /// Reads the CIB again and updates `view`.
    pub fn refresh(&mut self) -> Result<(), AdminError> {
        self.view = read(&mut self.source)?;
        Ok(())
    }

    /// Finds a resource by id. Instances of an anonymous clone also match the id that they share.
    pub fn find(&self, name: &str) -> Option<RscIx> {
        let sched = &self.view.sched;
        sched
            .find_resource(name)
            .or_else(|| sched.rscs.ids().find(|rsc| sched.rscs[*rsc].id == name))
            .or_else(|| {
                let named = |rsc: &RscIx| sched.rscs[*rsc].xml.id() == Some(name);
                sched.rscs.ids().find(|rsc| named(rsc) && !sched.rscs[*rsc].unique)
            })
    }

    /// Like [`find`](Self::find), but a missing resource is an error.
    pub fn resource(&self, name: &str) -> Result<RscIx, AdminError> {
        self.find(name).ok_or_else(|| AdminError::NoResource(name.to_owned()))
    }

    /// Like [`resource`](Self::resource), but also accepts the id shared by the instances of a
    /// unique clone, since they all have the same configuration.
    pub fn configured_as(&self, name: &str) -> Result<RscIx, AdminError> {
        let sched = &self.view.sched;
        let inner = || sched.rscs.ids().find(|rsc| sched.rscs[*rsc].xml.id() == Some(name));
        self.find(name).or_else(inner).ok_or_else(|| AdminError::NoResource(name.to_owned()))
    }

    pub fn node(&self, name: &str) -> Result<NodeIx, AdminError> {
        self.view.sched.node_by_name(name).ok_or_else(|| AdminError::NoNode(name.to_owned()))
    }

    pub fn name_of(&self, node: NodeIx) -> String {
        self.view.sched.nodes[node].name.to_string()
    }

    /// Whether `name` refers to a single clone instance, such as `x:0`.
    pub fn is_instance_name(&self, rsc: RscIx, name: &str) -> bool {
        self.view.sched.rscs[rsc].xml.id() != Some(name)
    }

    /// The id a resource is configured under.
    pub fn config_id(&self, rsc: RscIx) -> String {
        self.view.sched.rscs[rsc].xml.id().unwrap_or("").to_owned()
    }

    /// A resource's element in the configuration.
    pub fn configured(&self, id: &str) -> Option<&Element> {
        self.view.cib.at(&["configuration", "resources"])?.find_id(id)
    }

    /// The tag of a resource's element. A promotable clone may use the legacy `<master>`.
    pub fn element_name(&self, rsc: RscIx) -> String {
        let r = &self.view.sched.rscs[rsc];
        let configured = r.xml.id().and_then(|id| self.configured(id));
        let by_default = match r.variant {
            Variant::Primitive => "primitive",
            Variant::Group => "group",
            Variant::Clone => "clone",
            Variant::Bundle => "bundle",
        };
        configured.map_or(by_default, Element::name).to_owned()
    }

    /// The nodes on which a resource is active, sorted by name. For a group, only the node of its
    /// first active member.
    pub fn running_on(&self, name: &str) -> Result<Vec<Place>, AdminError> {
        let rsc = self.resource(name)?;
        let sched = &self.view.sched;
        // The id of the child of an anonymous or promotable clone refers to all its instances.
        let outermost = sched.top_below_bundle(rsc);
        let instance = self.is_instance_name(rsc, name);
        let is_whole =
            !instance && (sched.is_anonymous_clone(outermost) || sched.rscs[outermost].promotable);
        let what = if is_whole { outermost } else { rsc };
        let mut found: Vec<Place> = Vec::new();
        for part in self.view.parts_of(what) {
            let promoted = sched.role(part, true) == Role::Promoted;
            for node in &sched.rscs[part].active {
                let place = Place { node: self.name_of(*node), promoted };
                if !found.contains(&place) {
                    found.push(place);
                }
            }
        }
        if sched.rscs[what].variant == Variant::Group {
            found.truncate(1);
        }
        found.sort();
        Ok(found)
    }

    /// The nodes on which a resource is active or, with `promoted_only`, promoted. For a group,
    /// only the first such node.
    pub(crate) fn places(&self, rsc: RscIx, promoted_only: bool) -> Vec<NodeIx> {
        let sched = &self.view.sched;
        let mut nodes: Vec<NodeIx> = Vec::new();
        for part in self.view.parts_of(rsc) {
            if promoted_only && sched.role(part, true) != Role::Promoted {
                continue;
            }
            for node in &sched.rscs[part].active {
                if !nodes.contains(node) {
                    nodes.push(*node);
                }
            }
        }
        if sched.rscs[rsc].variant == Variant::Group {
            nodes.truncate(1);
        }
        nodes
    }

    /// Makes [`Cluster::change`] refuse what [`crate::review`] refuses. That is worth its cost
    /// only if `resource` contains a fence device or an agent whose parameters are checked, or if
    /// the attribute `name` is a time, or can end a maintenance.
    pub fn guard(&mut self, resource: &str, name: Option<&str>, consent: Consent) {
        let sched = &self.view.sched;
        let is_checked =
            |it: &RscIx| sched.rscs[*it].fence_device || Agent::of(&sched.rscs[*it].xml).is_some();
        let has_checked = self
            .configured_as(resource)
            .is_ok_and(|rsc| sched.leaves(sched.top_of(rsc, true)).iter().any(is_checked));
        let is_time = name.is_some_and(|name| cib::invalid::TIMES.contains(&name));
        let manages = matches!(name, Some("maintenance" | "is-managed"));
        self.rehearsal = ((has_checked || is_time || manages)
            && !matches!(consent, Consent::Force(Force::Yes)))
        .then(|| Rehearsal::new(self.view.cib.clone(), consent));
    }

    /// Performs a CIB operation. Any result other than OK is an error.
    pub fn change(&mut self, call: &Call<'_>) -> Result<(), AdminError> {
        if let Some(rehearsal) = &mut self.rehearsal {
            rehearsal.try_call(call)?;
        }
        let answer = self.source.call(call).map_err(AdminError::Refused)?;
        if answer.rc == ResultCode::OK { Ok(()) } else { Err(AdminError::Refused(answer.rc)) }
    }
}

/// A node on which a resource is active.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    pub node: String,
    /// Whether the resource is promoted there.
    pub promoted: bool,
}

impl Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let has_old_names = base::distribution::Distribution::current().has_old_role_names();
        match self.promoted {
            true => {
                write!(f, "{} {}", self.node, Role::Promoted.shown(has_old_names))
            }
            false => write!(f, "{}", self.node),
        }
    }
}

fn read(source: &mut Source) -> Result<View, AdminError> {
    let document = source.document().map_err(AdminError::ReadFailed)?;
    Ok(View::new(document, now(), None))
}
