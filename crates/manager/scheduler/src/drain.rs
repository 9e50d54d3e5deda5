//! Decides whether the cluster can do without a sick node, and plans as if it were in standby.
//!
//! The test is that every service runs without the node, not that no more would run with it. An
//! absent node has lost its transient attributes, so what it could run is unknown.
//!
//! Source: `spec/sick-nodes.md`.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use ecow::EcoString;
use xml::Element;

use crate::ids::NodeIx;
use crate::model::{NodeKind, Role};
use crate::options::NoQuorum;
use crate::whatif::{SettleOptions, set_standby, settle};
use crate::{Cluster, Input, status};

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// Nothing runs on the node, and its services have started elsewhere.
    Empty,
    Moving,
    Needed(Need),
    /// The node has yet to be fenced, or is not in the CIB.
    Unknown,
}

/// Why the cluster cannot do without the node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Need {
    Maintenance,
    Unmanaged(EcoString),
    Quorum,
    IgnoresQuorum,
    Fencing(EcoString),
    Stopped(EcoString),
    Unpromoted(EcoString),
    Stuck(EcoString),
}

impl fmt::Display for Need {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Need::Maintenance => f.write_str("it is in maintenance"),
            Need::Unmanaged(id) => write!(f, "{id} is unmanaged"),
            Need::Quorum => f.write_str("too few other nodes stay online"),
            Need::IgnoresQuorum => f.write_str("no-quorum-policy is ignore"),
            Need::Fencing(node) => write!(f, "{node} has yet to be fenced"),
            Need::Stopped(id) => write!(f, "{id} cannot run on the other nodes"),
            Need::Unpromoted(id) => write!(f, "{id} cannot be promoted on the other nodes"),
            Need::Stuck(id) => write!(f, "{id} cannot be stopped there"),
        }
    }
}

/// Puts the node with this id into standby in `cib`, if the outcome is `Empty` or `Moving`.
pub fn drain(cib: &mut Arc<Element>, id: &str, input: Input) -> Outcome {
    let state = status(cib, input);
    let Some(node) = state.find_node(Some(id), None) else { return Outcome::Unknown };
    if let Some(need) = obstacle(&state, node) {
        return Outcome::Needed(need);
    }
    let sick = &state.nodes[node];
    let mut drained = cib.clone();
    set_standby(&mut drained, &state, &sick.name, "on");
    let settled = settle(&drained, SettleOptions { input, stop_when_placed: true, op_fail: &[] });
    let after = &settled.state;
    if let Some(need) = shortfall(after) {
        return Outcome::Needed(need);
    }
    if sick.unclean || settled.fenced.contains(&sick.name) {
        return Outcome::Unknown;
    }
    if let Some(rsc) = after.node_by_name(&sick.name).and_then(|it| after.nodes[it].running.first())
    {
        return Outcome::Needed(Need::Stuck(after.unit(*rsc)));
    }
    *cib = drained;
    // The node stays until the starts elsewhere have succeeded. It does not return for a recovery
    // that the other nodes can carry out.
    let has_left = !sick.online || sick.pending || sick.shutdown;
    let is_done = sick.running.is_empty() && (has_left || shortfall(&state).is_none());
    if is_done { Outcome::Empty } else { Outcome::Moving }
}

/// What keeps the node in the cluster, wherever the resources can run.
fn obstacle(state: &Cluster, node: NodeIx) -> Option<Need> {
    let sick = &state.nodes[node];
    if state.options.maintenance || sick.maintenance {
        return Some(Need::Maintenance);
    }
    // An administrator may have started it by hand on any node.
    let is_unmanaged = |rsc: &_| {
        let r = &state.rscs[*rsc];
        !(r.managed || r.removed && r.active.is_empty())
    };
    if let Some(rsc) = state.primitives().find(is_unmanaged) {
        return Some(Need::Unmanaged(state.unit(rsc)));
    }
    // Outside the ring, the node would run the services a second time after a boot.
    if state.options.no_quorum == NoQuorum::Ignore {
        return Some(Need::IgnoresQuorum);
    }
    let others = || state.nodes.iter().filter(|it| it.id != sick.id);
    // The node may be the only one whose fence device works.
    if let Some(unclean) = others().find(|it| it.unclean) {
        return Some(Need::Fencing(unclean.name.clone()));
    }
    // A node that shuts down is about to take its vote away.
    let voters = || others().filter(|it| it.kind == NodeKind::Cluster);
    let staying = voters().filter(|it| it.online && !it.shutdown).count();
    (!state.quorate || staying * 2 <= voters().count() + 1).then_some(Need::Quorum)
}

/// The first service that should run or be promoted, and is not. One instance of an anonymous clone
/// is enough.
fn shortfall(state: &Cluster) -> Option<Need> {
    #[derive(Default)]
    struct Instances {
        active: i32,
        promoted: i32,
        promoted_max: i32,
    }
    let mut services: BTreeMap<EcoString, Instances> = BTreeMap::new();
    for rsc in state.primitives().filter(|it| state.why_not_enabled(*it).is_none()) {
        let (r, clone) = (&state.rscs[rsc], state.instance_of(rsc));
        let is_active = !r.active.is_empty() && !r.start_pending;
        if !is_active && clone.is_some_and(|it| state.rscs[it].unique) {
            return Some(Need::Stopped(r.id.clone()));
        }
        let instances = services.entry(state.unit(rsc)).or_default();
        instances.active += i32::from(is_active);
        instances.promoted += i32::from(is_active && r.orig_role == Role::Promoted);
        if let Some(clone) = clone.map(|it| &state.rscs[it]).filter(|it| it.promotable)
            && state.target_role(rsc) != Some(Role::Unpromoted)
        {
            instances.promoted_max = clone.clone.promoted_max;
        }
    }
    services.into_iter().find_map(|(id, it)| match it.active {
        0 => Some(Need::Stopped(id)),
        _ => (it.promoted < it.promoted_max).then_some(Need::Unpromoted(id)),
    })
}
