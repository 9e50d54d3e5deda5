//! Decides whether a node may stop a copy of a resource that the cluster has not started.

use crate::Cluster;
use crate::action_meta::{action_meta, quickest_monitor};
use crate::model::{MultipleActive, Role, Variant};

#[derive(Debug, PartialEq, Eq)]
pub struct Stop {
    /// The node whose copy stays.
    pub active_node: String,
    pub timeout_ms: u32,
}

/// `None` unless the cluster manages and monitors a healthy copy on one other node. In any other
/// state, the new copy may be intended, or the only one that works.
pub fn stop(state: &Cluster, resource: &str, node: &str) -> Option<Stop> {
    let (rsc, here) = (state.find_resource(resource)?, state.node_by_name(node)?);
    let r = &state.rscs[rsc];
    let [active] = r.active[..] else { return None };
    let is_in_service = |node| {
        let node = &state.nodes[node];
        node.online && !node.unclean && !node.maintenance
    };
    let top = state.rscs[state.top_of(rsc, true)].variant;
    let is_allowed = state.quorate
        && matches!(top, Variant::Primitive | Variant::Group)
        && r.managed
        && !r.failed
        && r.orig_role == Role::Started
        && r.multiple_active != MultipleActive::Block
        && active != here
        && [active, here].into_iter().all(is_in_service)
        && quickest_monitor(state, rsc).is_some();
    let op = state.find_op(rsc, "stop", 0, false);
    let meta = action_meta(state, rsc, Some(here), "stop", 0, op.as_deref());
    let timeout_ms = meta.get("timeout")?.parse().ok()?;
    is_allowed.then(|| Stop { active_node: state.nodes[active].name.to_string(), timeout_ms })
}
