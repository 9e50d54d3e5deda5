//! Combines the instances of each configured resource into one [`Service`], because users ask
//! whether `db` runs, not `db:2`.

use std::collections::HashMap;

use scheduler::ClusterState;
use scheduler::ids::{NodeIx, RscIx};
use scheduler::model::{Role, Variant};
use scheduler::services::Exempt;
use scheduler::text::base_id;

use crate::View;
use crate::facts::Failure;

/// A configured primitive with all its instances, or a bundle with all its replicas.
pub struct Service {
    /// The id in the configuration.
    pub id: String,
    /// Never empty. For a bundle, the innermost resource of each replica.
    pub instances: Vec<RscIx>,
    /// The failed operations, oldest first.
    pub failures: Vec<Failure>,
}

/// The services in the order of the configuration.
pub fn services(view: &View) -> Vec<Service> {
    let sched = &view.sched;
    let mut all: Vec<Service> = Vec::new();
    let mut positions: HashMap<&str, usize> = HashMap::new();
    for top in sched.top.iter().copied().filter(|top| !sched.rscs[*top].removed) {
        let r = &sched.rscs[top];
        if r.variant == Variant::Bundle && !r.bundle.replicas.is_empty() {
            let parts = view.parts_of(top).into_iter();
            positions.extend(parts.map(|part| (base_id(&sched.rscs[part].id), all.len())));
            let replicas = r.bundle.replicas.iter();
            let instances = replicas.map(|one| one.child.unwrap_or(one.container)).collect();
            all.push(Service { id: r.id.to_string(), instances, failures: Vec::new() });
            continue;
        }
        for leaf in sched.leaves(top).into_iter().filter(|leaf| !sched.rscs[*leaf].removed) {
            let id = base_id(&sched.rscs[leaf].id);
            let at = *positions.entry(id).or_insert_with(|| {
                all.push(Service { id: id.into(), instances: Vec::new(), failures: Vec::new() });
                all.len() - 1
            });
            all[at].instances.push(leaf);
        }
    }
    let mut failures = view.failures_and_causes();
    failures.sort_by_key(|failure| failure.last_rc_change);
    for failure in failures {
        if let Some(at) = positions.get(base_id(&failure.rsc)) {
            all[*at].failures.push(failure);
        }
    }
    all
}

/// Whether a primitive has started on an online node, has not failed and is not stopping.
pub fn is_serving(sched: &ClusterState, rsc: RscIx, node: NodeIx) -> bool {
    let r = &sched.rscs[rsc];
    let is_changing = matches!(r.pending_action.as_deref(), Some("start" | "stop"));
    r.active.contains(&node)
        && sched.nodes[node].online
        && (!r.failed || r.ignore_failure)
        && !r.start_pending
        && !is_changing
}

impl Service {
    fn serving<'a>(&'a self, sched: &'a ClusterState) -> impl Iterator<Item = RscIx> + 'a {
        self.instances
            .iter()
            .copied()
            .filter(|rsc| sched.rscs[*rsc].active.iter().any(|node| is_serving(sched, *rsc, *node)))
    }

    /// The first instance, from which to read the settings that all instances share.
    pub(super) fn first(&self) -> RscIx {
        self.instances[0]
    }

    pub(super) fn runs(&self, sched: &ClusterState) -> bool {
        self.serving(sched).next().is_some()
    }

    pub(super) fn is_fence_device(&self, sched: &ClusterState) -> bool {
        sched.rscs[self.first()].fence_device
    }

    pub(super) fn is_blocked(&self, sched: &ClusterState) -> bool {
        self.instances.iter().any(|rsc| sched.rscs[*rsc].blocked)
    }

    fn has_target(&self, sched: &ClusterState, role: Role) -> bool {
        sched.lineage(self.first()).any(|rsc| sched.target_role(rsc) == Some(role))
    }

    pub(super) fn is_disabled(&self, sched: &ClusterState) -> bool {
        sched.options.stop_all || self.has_target(sched, Role::Stopped)
    }

    /// Whether it is enabled, and either managed or blocked.
    pub fn should_run(&self, sched: &ClusterState) -> bool {
        let is_managed = self.instances.iter().any(|rsc| sched.rscs[*rsc].managed);
        !self.is_disabled(sched) && (is_managed || self.is_blocked(sched))
    }

    fn lacks_promoted(&self, sched: &ClusterState) -> bool {
        let clone = &sched.rscs[sched.top_below_bundle(self.first())];
        clone.promotable
            && clone.clone.promoted_max > 0
            && !self.has_target(sched, Role::Unpromoted)
            && self.serving(sched).all(|rsc| sched.rscs[rsc].orig_role != Role::Promoted)
    }

    /// Why it need not run, although it may be enabled and managed.
    pub(super) fn why_dispensable(&self, sched: &ClusterState) -> Option<Exempt> {
        sched.why_dispensable(self.first())
    }

    /// Whether it should run, but runs nowhere or lacks its promoted instance.
    pub(super) fn is_down(&self, sched: &ClusterState) -> bool {
        self.should_run(sched) && (!self.runs(sched) || self.lacks_promoted(sched))
    }

    /// Whether it is down, and [must keep running](scheduler::services).
    pub(super) fn is_unavailable(&self, sched: &ClusterState) -> bool {
        self.is_down(sched) && self.why_dispensable(sched).is_none()
    }

    /// Its failures, and those of the resources that name it as their `container`, as the check of a
    /// service does. The scheduler counts both against it. Oldest first.
    pub(super) fn counted_failures<'a>(
        &'a self,
        sched: &ClusterState,
        all: &'a [Service],
    ) -> Vec<&'a Failure> {
        let launched = &sched.rscs[self.first()].launched;
        let mut failures = Vec::from_iter(&self.failures);
        for rsc in launched.iter().filter(|it| !sched.rscs[**it].is_connection) {
            failures.extend(all.iter().filter(|it| it.first() == *rsc).flat_map(|it| &it.failures));
        }
        failures.sort_by_key(|it| it.last_rc_change);
        failures
    }

    /// The nodes on which the history shows an instance as active.
    pub(super) fn active<'a>(
        &'a self,
        sched: &'a ClusterState,
    ) -> impl Iterator<Item = NodeIx> + 'a {
        self.instances.iter().flat_map(|rsc| sched.rscs[*rsc].active.iter().copied())
    }

    /// The lost nodes that must be fenced before the service can recover.
    pub(super) fn lost_hosts<'a>(
        &'a self,
        sched: &'a ClusterState,
    ) -> impl Iterator<Item = NodeIx> + 'a {
        let host = |node| {
            sched.guest_launcher(node).and_then(|guest| sched.current_node(guest)).unwrap_or(node)
        };
        let hosts = self.active(sched).map(host);
        let is_lost = |node: &NodeIx| sched.nodes[*node].unclean && !sched.is_guest(*node);
        hosts.filter(move |node| sched.options.fencing && is_lost(node))
    }
}
