//! Defines what must keep running. The status, the forecast and the events all ask here.
//!
//! A *service* is a primitive with all its instances, or a bundle with all its replicas. It is
//! available while one instance runs, and one is promoted if it can be.

use std::collections::BTreeMap;
use std::sync::Arc;

use ecow::EcoString;

use crate::ids::{NodeIx, ProbeMode, RscIx};
use crate::model::Variant;
use crate::text::parse_bool;
use crate::whatif::{Placement, normalize_role};
use crate::{Cluster, Input, Scheduler};

/// The meta attribute with which an administrator accepts that a resource stops.
pub const EXPENDABLE: &str = "quorate-expendable";

/// Why a resource need not run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Exempt {
    /// It is disabled by `target-role`.
    Disabled,
    Unmanaged,
    /// It is no longer configured.
    Removed,
    /// It does not run even without a failure.
    NotRunning,
    /// Fencing does not depend on whether its resource runs.
    FenceDevice,
    /// It has [`EXPENDABLE`].
    Expendable,
    /// It may not even be probed on another node than its own, which is away or in standby.
    OwnNodeAway,
}

impl Exempt {
    /// A human-readable reason.
    pub fn text(self) -> &'static str {
        match self {
            Exempt::Disabled => "it is disabled (target-role)",
            Exempt::Unmanaged => "the cluster does not manage it",
            Exempt::Removed => "it is no longer configured",
            Exempt::NotRunning => "it does not run even without a failure",
            Exempt::FenceDevice => "it is a fence device",
            Exempt::Expendable => "it is expendable (quorate-expendable)",
            Exempt::OwnNodeAway => "it belongs to a node that is away or in standby",
        }
    }

    /// A stable, machine-readable name.
    pub fn word(self) -> &'static str {
        match self {
            Exempt::Disabled => "disabled",
            Exempt::Unmanaged => "unmanaged",
            Exempt::Removed => "removed",
            Exempt::NotRunning => "not-running",
            Exempt::FenceDevice => "fence-device",
            Exempt::Expendable => "expendable",
            Exempt::OwnNodeAway => "own-node-away",
        }
    }
}

/// The resources that belong to one node, each with the name of that node.
type OwnNodes = BTreeMap<EcoString, EcoString>;

impl Cluster {
    /// The key of a primitive in a [`Placement`]. All instances of a cloned primitive share one.
    pub(crate) fn unit(&self, rsc: RscIx) -> EcoString {
        let cloned = self.instance_of(rsc).is_some();
        let r = &self.rscs[rsc];
        match r.xml.id() {
            Some(id) if cloned => id.into(),
            _ => r.id.clone(),
        }
    }

    /// Whether a resource in a [`Placement`] should run: it is configured, managed and not
    /// disabled.
    pub fn should_run(&self, unit: &str) -> bool {
        self.primitives().any(|rsc| self.unit(rsc) == unit && self.why_not_enabled(rsc).is_none())
    }

    /// The clone that a primitive belongs to.
    pub(crate) fn instance_of(&self, rsc: RscIx) -> Option<RscIx> {
        let mut at = self.rscs[rsc].parent;
        while let Some(parent) = at {
            if self.rscs[parent].variant == Variant::Clone {
                return Some(parent);
            }
            at = self.rscs[parent].parent;
        }
        None
    }

    /// The current placement. Offline and unclean nodes are left out, because their state is
    /// unknown.
    pub fn placement(&self) -> Placement {
        let mut placement = Placement::default();
        for rsc in self.primitives() {
            let r = &self.rscs[rsc];
            let places = placement.0.entry(self.unit(rsc)).or_default();
            for node in &r.active {
                let n = &self.nodes[*node];
                if n.online && !n.unclean {
                    places.push((n.name.clone(), normalize_role(r.orig_role)));
                }
            }
            if let Some(bundle) = r.replica_container.then(|| self.service_of(rsc)).flatten() {
                placement.1.entry(bundle).or_default().extend(places.iter().cloned());
            }
        }
        placement.sorted()
    }

    /// Why a primitive need not run in this state.
    pub fn exemption(&self, rsc: RscIx) -> Option<Exempt> {
        self.why_not_enabled(rsc).or_else(|| self.why_dispensable(rsc))
    }

    pub(crate) fn why_not_enabled(&self, rsc: RscIx) -> Option<Exempt> {
        let r = &self.rscs[rsc];
        if r.removed {
            Some(Exempt::Removed)
        } else if self.is_disabled_above(rsc) {
            Some(Exempt::Disabled)
        } else {
            (!r.managed).then_some(Exempt::Unmanaged)
        }
    }

    /// Why a primitive need not run, even if it is enabled and managed.
    pub fn why_dispensable(&self, rsc: RscIx) -> Option<Exempt> {
        let r = &self.rscs[rsc];
        // The connection to a guest node only serves its machine.
        let rsc = r.launcher.filter(|_| r.is_connection).unwrap_or(rsc);
        if r.fence_device {
            return Some(Exempt::FenceDevice);
        }
        let declared = self.lineage(rsc).find_map(|it| self.rscs[it].meta.get(EXPENDABLE));
        if declared.and_then(|it| parse_bool(it)) == Some(true) {
            return Some(Exempt::Expendable);
        }
        let own = self.own_nodes.get_or_init(|| own_nodes(self)).get(&self.unit(rsc))?;
        let node = &self.nodes[self.node_by_name(own)?];
        let is_away = !node.online || node.unclean || node.standby || node.shutdown || node.pending;
        is_away.then_some(Exempt::OwnNodeAway)
    }

    /// The service whose availability a primitive decides, as a key for
    /// [`Placement::of`](crate::whatif::Placement::of). The other parts of a bundle have none.
    pub(crate) fn service_of(&self, rsc: RscIx) -> Option<EcoString> {
        let r = &self.rscs[rsc];
        match r.parent.map(|it| &self.rscs[it]).filter(|it| it.variant == Variant::Bundle) {
            None => Some(self.unit(rsc)),
            Some(bundle) => {
                (r.replica_container && bundle.bundle.inner.is_none()).then(|| bundle.id.clone())
            }
        }
    }

    /// Each service, and why it need not run. A clone is exempt only if all its instances are.
    pub fn services(&self) -> BTreeMap<EcoString, Option<Exempt>> {
        let mut all: BTreeMap<EcoString, Option<Exempt>> = BTreeMap::new();
        for (id, rsc) in self.primitives().filter_map(|it| Some((self.service_of(it)?, it))) {
            let why = self.exemption(rsc);
            all.entry(id).and_modify(|known| *known = known.and(why)).or_insert(why);
        }
        all
    }

    /// The services that can have several instances.
    pub fn cloned_services(&self) -> Vec<EcoString> {
        let is_cloned = |rsc: &RscIx| self.instance_of(*rsc).is_some() || self.is_bundled(*rsc);
        let mut seen = hashbrown::HashSet::new();
        let all = self.primitives().filter(is_cloned).filter_map(|it| self.service_of(it));
        all.filter(|id| seen.insert(id.clone())).collect()
    }

    /// Whether the configuration lets the cluster promote an instance of the service.
    pub fn should_promote(&self, service: &str) -> bool {
        self.primitives().filter(|it| self.unit(*it) == service).any(|rsc| {
            self.rscs[self.top_below_bundle(rsc)].promotable
                && !self.lineage(rsc).any(|it| self.is_disabled(it))
        })
    }

    /// The id of the top-level group that a resource is, or is a part of. `quorate service` manages
    /// such a group, and reports name it in place of its parts.
    pub fn group_of(&self, rsc: RscIx) -> Option<&EcoString> {
        let top = &self.rscs[self.lineage(rsc).last()?];
        (top.variant == Variant::Group).then_some(&top.id)
    }

    /// A resource and its ancestors.
    pub fn lineage(&self, rsc: RscIx) -> impl Iterator<Item = RscIx> + Clone {
        std::iter::successors(Some(rsc), |it| self.rscs[*it].parent)
    }
}

/// Ignores the status. A service whose rule finds a transient attribute on only one node has lost
/// its other nodes, and does not belong to that one.
fn own_nodes(state: &Cluster) -> OwnNodes {
    let constraints = state.cib.at(&["configuration", "constraints"]);
    if !constraints.is_some_and(|all| all.children().any(|it| it.has("resource-discovery"))) {
        return OwnNodes::new();
    }
    let mut cib = xml::Element::clone(&state.cib);
    cib.child_or_new("status").retain_children(|_| false);
    let Cluster { now, local_offset, feature_set, .. } = *state;
    let input = Input { now, local_offset, feature_set, ..Input::default() };
    let mut sched = Scheduler::new(&Arc::new(cib), input);
    sched.unpack_configuration();
    sched.unpack_status();
    sched.unpack_constraints();
    sched.apply_locations();
    let cluster = &sched.cluster;
    let nodes = Vec::from_iter(cluster.nodes.ids().filter(|it| !cluster.is_bundle_node(*it)));
    let own = |rsc: RscIx| {
        let mut possible = nodes.iter().filter(|node| !is_foreign(cluster, rsc, **node));
        let only = possible.next().filter(|_| nodes.len() > 1 && possible.next().is_none())?;
        Some((cluster.unit(rsc), cluster.nodes[*only].name.clone()))
    };
    cluster.primitives().filter_map(own).collect()
}

/// Whether the resource may neither run nor be probed on the node.
fn is_foreign(cluster: &Cluster, rsc: RscIx, node: NodeIx) -> bool {
    let lineage = || cluster.lineage(rsc).map(|it| &cluster.rscs[it]);
    let entries = || lineage().filter_map(|it| it.allowed.get(node));
    let has_mode = |mode| entries().any(|it| it.probe_mode == mode);
    match lineage().any(|it| it.exclusive_probes) {
        true => !has_mode(ProbeMode::Exclusive),
        false => has_mode(ProbeMode::Never) && entries().any(|it| it.score < 0),
    }
}
