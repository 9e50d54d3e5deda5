//! The nodes that placement has chosen, and how far it has got with each resource.

use ecow::EcoString;

use crate::Cluster;
use crate::ids::{Allowed, Arena, Id, NodeIx, RscIx};
use crate::model::Variant;

/// The node to which a resource is assigned.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Placed {
    pub node: NodeIx,
    /// The score and count at the time of the assignment.
    pub entry: Allowed,
}

#[derive(Clone, Default)]
struct Progress {
    /// Placement has chosen a node, or has found that the resource cannot run.
    is_decided: bool,
    is_assigning: bool,
    placed: Option<Placed>,
    promotion_priority: i32,
    has_promotion_scores: bool,
    has_promotion_order: bool,
    has_indifferent_dependents: bool,
}

#[derive(Clone, Default)]
pub(crate) struct Assignments {
    rscs: Arena<RscIx, Progress>,
    /// The number of primitives assigned to each node, by index.
    load: Vec<i32>,
}

impl Assignments {
    pub(crate) fn add_resource(&mut self) {
        self.rscs.push(Progress::default());
    }

    /// Whether placement has yet to decide on the resource. A resource that cannot run counts as
    /// decided, although it has no node.
    pub(crate) fn is_open(&self, rsc: RscIx) -> bool {
        !self.rscs[rsc].is_decided
    }

    pub(crate) fn set_open(&mut self, rsc: RscIx, is_open: bool) {
        self.rscs[rsc].is_decided = !is_open;
    }

    /// Whether the resource is being assigned further up the call stack.
    pub(crate) fn is_assigning(&self, rsc: RscIx) -> bool {
        self.rscs[rsc].is_assigning
    }

    pub(crate) fn set_assigning(&mut self, rsc: RscIx, is_assigning: bool) {
        self.rscs[rsc].is_assigning = is_assigning;
    }

    /// Whether the resources colocated with this one cannot add anything to its node preferences.
    /// They are placed after it, so this holds until the resource is decided.
    pub(crate) fn has_indifferent_dependents(&self, rsc: RscIx) -> bool {
        self.rscs[rsc].has_indifferent_dependents && self.is_open(rsc)
    }

    pub(crate) fn set_indifferent_dependents(&mut self, rsc: RscIx) {
        self.rscs[rsc].has_indifferent_dependents = true;
    }

    /// The assignment of a primitive.
    pub(crate) fn placed(&self, rsc: RscIx) -> Option<Placed> {
        self.rscs[rsc].placed
    }

    /// The node of a primitive.
    pub(crate) fn node(&self, rsc: RscIx) -> Option<NodeIx> {
        self.placed(rsc).map(|placed| placed.node)
    }

    /// Assigns a primitive that has no node.
    pub(crate) fn place(&mut self, rsc: RscIx, placed: Placed) {
        let at = placed.node.index();
        if self.load.len() <= at {
            self.load.resize(at + 1, 0);
        }
        self.load[at] += 1;
        self.rscs[rsc].placed = Some(placed);
    }

    /// Removes the assignment of a primitive and returns it.
    pub(crate) fn release(&mut self, rsc: RscIx) -> Option<Placed> {
        let placed = self.rscs[rsc].placed.take()?;
        self.load[placed.node.index()] -= 1;
        Some(placed)
    }

    /// The number of primitives assigned to a node.
    pub(crate) fn load(&self, node: NodeIx) -> i32 {
        self.load.get(node.index()).copied().unwrap_or(0)
    }

    pub(crate) fn promotion_priority(&self, instance: RscIx) -> i32 {
        self.rscs[instance].promotion_priority
    }

    pub(crate) fn set_promotion_priority(&mut self, instance: RscIx, priority: i32) {
        self.rscs[instance].promotion_priority = priority;
    }

    /// Returns true only the first time, because a clone's promotion scores are added once.
    pub(crate) fn begin_promotion_scores(&mut self, clone: RscIx) -> bool {
        !std::mem::replace(&mut self.rscs[clone].has_promotion_scores, true)
    }

    /// Returns true only the first time, because a clone is sorted for promotion once.
    pub(crate) fn begin_promotion_order(&mut self, clone: RscIx) -> bool {
        !std::mem::replace(&mut self.rscs[clone].has_promotion_order, true)
    }

    pub(crate) fn has_promotion_order(&self, clone: RscIx) -> bool {
        self.rscs[clone].has_promotion_order
    }

    /// The nodes of a resource and its descendants, without duplicates.
    pub(crate) fn nodes(&self, cluster: &Cluster, rsc: RscIx) -> Vec<NodeIx> {
        let mut all = Vec::new();
        self.add_nodes(cluster, rsc, &mut all);
        all
    }

    fn add_nodes(&self, cluster: &Cluster, rsc: RscIx, all: &mut Vec<NodeIx>) {
        all.extend(self.node(rsc).filter(|node| !all.contains(node)));
        for child in &cluster.rscs[rsc].children {
            self.add_nodes(cluster, *child, all);
        }
    }

    /// The only one of [`nodes`](Self::nodes); `None` for none or several.
    pub(crate) fn single_node(&self, cluster: &Cluster, rsc: RscIx) -> Option<NodeIx> {
        if cluster.rscs[rsc].variant == Variant::Primitive {
            return self.node(rsc);
        }
        match self.nodes(cluster, rsc)[..] {
            [only] => Some(only),
            _ => None,
        }
    }

    /// The only node to which a resource is assigned or, with `current`, on which it is active.
    pub(crate) fn location(&self, cluster: &Cluster, rsc: RscIx, current: bool) -> Option<NodeIx> {
        if current { cluster.single_active_node(rsc) } else { self.single_node(cluster, rsc) }
    }

    /// The assigned or else current host of a resource's container. A bundle connection with
    /// `addr="#uname"` connects to this node.
    pub(crate) fn bundle_remote_host(&self, cluster: &Cluster, rsc: RscIx) -> Option<NodeIx> {
        let launcher = cluster.rscs[rsc].launcher?;
        self.node(launcher).or_else(|| cluster.current_node(launcher))
    }

    /// A node attribute. `target` is the value of `container-attribute-target`. If it is `host`, a
    /// guest node has the attributes of its host: the assigned one if `assigned` is set, otherwise
    /// the current one. Source: `spec/scheduler-unpack.md` §9.
    pub(crate) fn node_attr<'a>(
        &self,
        cluster: &'a Cluster,
        node: NodeIx,
        name: &str,
        target: Option<&str>,
        assigned: bool,
    ) -> Option<&'a EcoString> {
        let host = target.is_some_and(|t| t.eq_ignore_ascii_case("host"));
        if host && let Some(launcher) = cluster.guest_launcher(node) {
            let current = cluster.rscs[launcher].active.first().copied();
            let host = if assigned { self.node(launcher) } else { current };
            return cluster.nodes[host?].attrs.get(name);
        }
        cluster.nodes[node].attrs.get(name)
    }
}
