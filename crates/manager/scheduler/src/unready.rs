//! Lets a simulation take into account that a node is not ready to run a resource. The cluster's own
//! plans never do.

use std::sync::Arc;

use ecow::EcoString;
use xml::Element;

use crate::Cluster;
use crate::model::Role;
use crate::whatif::Placement;

/// Begins the ids of the bans that exist only in the simulation.
pub(crate) const BAN_PREFIX: &str = "quorate-not-ready-";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unready {
    pub resource: EcoString,
    pub node: EcoString,
    pub why: String,
    /// Otherwise it would start, but with the wrong files.
    pub fails_to_start: bool,
}

impl std::fmt::Display for Unready {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} cannot run {}: {}.", self.node, self.resource, self.why)
    }
}

impl Unready {
    fn role_in(&self, placement: &Placement) -> Option<Role> {
        placement.of(&self.resource).iter().find(|it| it.0 == self.node).map(|it| it.1)
    }

    /// Whether the resource is started or promoted on the node.
    pub fn is_used(&self, before: &Placement, after: &Placement) -> bool {
        self.role_in(before) < self.role_in(after)
    }
}

/// Adds the bans that the failed starts would lead to. `state` is the cluster before any event.
pub fn with_bans(cib: &Arc<Element>, state: &Cluster, all: &[Unready]) -> Arc<Element> {
    let (mut cib, placement) = (cib.clone(), state.placement());
    let moves_on = |it: &Unready| {
        let has_limit = |rsc| state.rscs[rsc].ban_after_failures < crate::score::INFINITY;
        state.options.start_failure_fatal
            || state.find_resource(&it.resource).is_some_and(has_limit)
    };
    for it in all
        .iter()
        .filter(|it| it.fails_to_start && it.role_in(&placement).is_none() && moves_on(it))
    {
        let ban = Element::new("rsc_location")
            .with("id", format!("{BAN_PREFIX}{}-{}", it.node, it.resource))
            .with("rsc", it.resource.clone())
            .with("node", it.node.clone())
            .with("score", "-INFINITY");
        Arc::make_mut(&mut cib).child_or_new("configuration").child_or_new("constraints").push(ban);
    }
    cib
}

/// Puts the nodes' reasons before the scheduler's `reason` why the resource does not run.
pub fn explain(all: &[Unready], resource: &str, reason: &mut String) {
    let causes = all.iter().filter(|it| it.resource == resource && it.fails_to_start);
    reason.insert_str(0, &String::from_iter(causes.map(|it| format!("{it} "))));
}
