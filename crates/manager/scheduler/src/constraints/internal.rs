//! Implicit orderings and colocations, such as those between the members of a group.
//! Source: `spec/scheduler-constraints.md` §7.

use cib::connections;

use super::Colocation;
use crate::Scheduler;
use crate::action::{End, flag, rel};
use crate::ids::{NodeIx, RscIx};
use crate::model::{Role, Variant};
use crate::options::Placement;
use crate::score::INFINITY;
use crate::text::op_key;
use crate::trace::{Origin, Source};

impl Scheduler {
    /// Creates the implicit constraints of a resource and its descendants, depth first.
    pub(crate) fn internal_constraints(&mut self, rsc: RscIx) {
        match self.cluster.rscs[rsc].variant {
            Variant::Primitive => {
                self.with_origin(|| Origin::Own(rsc), |s| s.primitive_internal(rsc))
            }
            Variant::Group => self.with_origin(|| Origin::Group(rsc), |s| s.group_internal(rsc)),
            Variant::Clone => self.with_origin(|| Origin::Clone(rsc), |s| s.clone_internal(rsc)),
            Variant::Bundle => self.with_origin(|| Origin::Bundle(rsc), |s| s.bundle_internal(rsc)),
        }
    }

    fn order_own_tasks(&mut self, rsc: RscIx, first: &str, then: &str, flags: u32) {
        self.order_tasks(rsc, first, rsc, then, flags);
    }

    fn primitive_internal(&mut self, rsc: RscIx) {
        if !self.cluster.rscs[rsc].managed {
            return;
        }
        let check_unfencing = !self.cluster.rscs[rsc].fence_device
            && self.unfencing_enabled
            && self.cluster.rscs[rsc].needs_unfencing;
        let check_utilization = !self.cluster.rscs[rsc].utilization.is_empty()
            && self.cluster.options.placement != Placement::Default;
        self.order_own_tasks(
            rsc,
            "stop",
            "start",
            rel::ORDERED | rel::FIRST_IMPLIES_THEN | rel::INTERMEDIATE_STOP,
        );
        let top = self.cluster.top_below_bundle(rsc);
        if self.cluster.rscs[top].promotable || self.cluster.rscs[rsc].orig_role > Role::Unpromoted
        {
            self.order_own_tasks(rsc, "demote", "stop", rel::PROMOTED_THEN_IMPLIES_FIRST);
            self.order_own_tasks(rsc, "start", "promote", rel::FIRST_BLOCKS_THEN);
        }
        self.order_own_tasks(
            rsc,
            "lrm_delete",
            "monitor",
            rel::IF_ON_SAME_NODE | rel::THEN_CANCELS_FIRST,
        );
        let allowed = self.cluster.in_order(&self.cluster.rscs[rsc].allowed);
        if check_unfencing {
            self.order_unfencing(rsc, &allowed);
        }
        if check_utilization {
            self.order_load(rsc, &allowed);
        }
        if let Some(launcher) = self.cluster.rscs[rsc].launcher {
            self.launched_internal(rsc, launcher);
        }
        let r = &self.cluster.rscs[rsc];
        if r.is_connection || r.fence_device {
            for node in self.cluster.in_order(&self.cluster.rscs[rsc].allowed) {
                if self.cluster.nodes[node].connection.is_some()
                    && let Some(entry) = self.cluster.rscs[rsc].allowed.get_mut(node)
                {
                    entry.score = -INFINITY;
                }
            }
            self.trace_scores(rsc, |_| Source::NotOnRemote);
        }
        if self.cluster.rscs[rsc].is_connection {
            self.ban_unsupported_hosts(rsc);
        }
    }

    /// Bans a connection from nodes whose controller does not support remote connections. Relying
    /// on probes would be too late: until all nodes were probed, a virtual machine would be moved
    /// from node to node in search of one that can run its guest connection.
    fn ban_unsupported_hosts(&mut self, rsc: RscIx) {
        for node in self.cluster.in_order(&self.cluster.rscs[rsc].allowed) {
            let support = self.cluster.nodes[node].attrs.get(connections::ATTRIBUTE);
            if support.is_some_and(|support| support == connections::NONE)
                && let Some(entry) = self.cluster.rscs[rsc].allowed.get_mut(node)
            {
                entry.score = -INFINITY;
            }
        }
        self.trace_scores(rsc, |_| Source::CannotConnect);
    }

    fn order_unfencing(&mut self, rsc: RscIx, allowed: &[NodeIx]) {
        for node in allowed {
            let unfence = self.fence_op(*node, Some("on"), true, None, false);
            let stop = End::key(rsc, op_key(&self.cluster.rscs[rsc].id, "stop", 0));
            let start = End::key(rsc, op_key(&self.cluster.rscs[rsc].id, "start", 0));
            let end = End { action: Some(unfence), ..End::default() };
            self.order(stop, end.clone(), rel::ORDERED | rel::IF_ON_SAME_NODE);
            self.order(end, start, rel::FIRST_IMPLIES_SAME_NODE_THEN | rel::IF_ON_SAME_NODE);
        }
    }

    /// The pseudo action that marks when all stops have freed their capacity on the node.
    fn load_stopped(&mut self, node: NodeIx) -> crate::ids::ActIx {
        let name = format!("load_stopped_{}", self.cluster.nodes[node].name);
        let ix = self.pseudo_op(&name);
        if self.actions[ix].node.is_none() {
            self.actions[ix].node = Some(node);
            self.actions[ix].flags &= !flag::OPTIONAL;
        }
        ix
    }

    /// Orders stops before starts and migrations on each node, so that its capacity is not
    /// exceeded.
    fn order_load(&mut self, rsc: RscIx, allowed: &[NodeIx]) {
        let flags = rel::IF_ON_SAME_NODE_OR_TARGET;
        for node in self.cluster.rscs[rsc].active.clone() {
            let load = self.load_stopped(node);
            let stop = End::key(rsc, op_key(&self.cluster.rscs[rsc].id, "stop", 0));
            self.order(stop, End { action: Some(load), ..End::default() }, flags);
        }
        for node in allowed {
            let load = self.load_stopped(*node);
            for task in ["start", "migrate_to"] {
                let then = End::key(rsc, op_key(&self.cluster.rscs[rsc].id, task, 0));
                self.order(End { action: Some(load), ..End::default() }, then, flags);
            }
        }
    }

    /// Constrains a resource relative to its launcher: the virtual machine or container that it
    /// runs in or connects to.
    fn launched_internal(&mut self, rsc: RscIx, launcher: RscIx) {
        let nesting = self.cluster.rscs[rsc].remote_nesting_allowed;
        let is_connection = self.cluster.rscs[rsc].is_connection;
        if is_connection {
            if !nesting {
                let remotes: Vec<NodeIx> = self
                    .cluster
                    .in_order(&self.cluster.rscs[launcher].allowed)
                    .into_iter()
                    .filter(|n| self.cluster.is_remote_kind(*n))
                    .collect();
                for node in remotes {
                    if let Some(entry) = self.cluster.rscs[launcher].allowed.get_mut(node) {
                        entry.score = -INFINITY;
                    }
                }
                self.trace_scores(launcher, |_| Source::Container);
            }
            self.order_tasks(launcher, "monitor", rsc, "stop", rel::ORDERED);
        }
        let remote = if is_connection {
            None
        } else if self.cluster.rscs[launcher].is_connection {
            Some(launcher)
        } else {
            self.cluster.rscs[launcher]
                .launched
                .iter()
                .copied()
                .find(|r| self.cluster.rscs[*r].is_connection)
        };
        if let Some(remote) = remote {
            for node in self.cluster.in_order(&self.cluster.rscs[rsc].allowed) {
                if self.cluster.nodes[node].connection != Some(remote)
                    && let Some(entry) = self.cluster.rscs[rsc].allowed.get_mut(node)
                {
                    entry.score = -INFINITY;
                }
            }
            self.trace_scores(rsc, |_| Source::Container);
            return;
        }
        self.order_tasks(
            launcher,
            "start",
            rsc,
            "start",
            rel::FIRST_IMPLIES_THEN | rel::FIRST_BLOCKS_THEN,
        );
        self.order_tasks(rsc, "stop", launcher, "stop", rel::THEN_IMPLIES_FIRST);
        self.new_colocation(Colocation {
            id: "#resource-with-container".into(),
            dependent: rsc,
            primary: launcher,
            // A bundle's container may run on a remote node, where its connection cannot follow, so
            // that colocation is only a preference.
            score: if nesting { 10_000 } else { INFINITY },
            dependent_role: Role::Unknown,
            primary_role: Role::Unknown,
            node_attribute: "#uname".into(),
            explicit: false,
            influence: true,
        });
    }

    fn group_internal(&mut self, group: RscIx) {
        self.order_own_tasks(group, "stop", "stopped", rel::FIRST_BLOCKS_THEN);
        self.order_own_tasks(group, "stopped", "start", rel::ORDERED);
        self.order_own_tasks(group, "start", "running", rel::FIRST_BLOCKS_THEN);
        let (ordered, colocated) =
            (self.cluster.rscs[group].ordered, self.cluster.rscs[group].colocated);
        let promotable = self.cluster.rscs[self.cluster.top_below_bundle(group)].promotable;
        let mut previous: Option<RscIx> = None;
        let mut last_active: Option<RscIx> = None;
        for member in self.cluster.rscs[group].children.clone() {
            self.internal_constraints(member);
            if let Some(previous) = previous.filter(|_| colocated) {
                self.new_colocation(Colocation {
                    id: "#group-members".into(),
                    dependent: member,
                    primary: previous,
                    score: INFINITY,
                    dependent_role: Role::Unknown,
                    primary_role: Role::Unknown,
                    node_attribute: "#uname".into(),
                    explicit: false,
                    influence: self.cluster.rscs[member].critical,
                });
            }
            // `down` orders the group's stop or demote before the member's. `post_down` orders the
            // member's before the group's completion, and `up` does so for start and promote.
            let (mut down, mut post_down) = (rel::THEN_GRAPHS_FIRST, rel::FIRST_GRAPHS_THEN);
            if previous.is_none() && ordered {
                down |= rel::ORDERED;
                post_down = rel::FIRST_IMPLIES_THEN;
            }
            let up = rel::FIRST_BLOCKS_THEN | rel::FIRST_IMPLIES_THEN | rel::FIRST_GRAPHS_THEN;
            if promotable {
                self.order_tasks(group, "demote", member, "demote", down);
                self.order_tasks(member, "demote", group, "demoted", post_down);
                self.order_tasks(member, "promote", group, "promoted", up);
                self.order_tasks(group, "promote", member, "promote", rel::THEN_GRAPHS_FIRST);
            }
            self.order_tasks(group, "stop", member, "stop", down);
            self.order_tasks(member, "stop", group, "stopped", post_down);
            self.order_tasks(group, "start", member, "start", rel::THEN_GRAPHS_FIRST);
            self.order_tasks(member, "start", group, "running", up);
            if !ordered {
                let flags =
                    rel::FIRST_IMPLIES_THEN | rel::FIRST_BLOCKS_THEN | rel::THEN_GRAPHS_FIRST;
                self.order_tasks(group, "start", member, "start", flags);
                if promotable {
                    self.order_tasks(group, "promote", member, "promote", flags);
                }
            } else if let Some(previous) = previous {
                self.order_member(previous, member, promotable);
            }
            let active = !self.cluster.rscs[member].active.is_empty();
            if active
                && ordered
                && let Some(previous) = previous
                && self.cluster.rscs[previous].active.is_empty()
                && let Some(last) = last_active
            {
                self.order_tasks(member, "stop", last, "stop", rel::ORDERED);
            }
            if active {
                last_active = Some(member);
            }
            previous = Some(member);
        }
    }

    fn order_member(&mut self, previous: RscIx, member: RscIx, promotable: bool) {
        self.order_tasks(
            previous,
            "start",
            member,
            "start",
            rel::FIRST_IMPLIES_THEN | rel::FIRST_BLOCKS_THEN,
        );
        self.order_tasks(member, "stop", previous, "stop", rel::ORDERED | rel::INTERMEDIATE_STOP);
        if !self.cluster.rscs[member].active.is_empty()
            && self.cluster.rscs[previous].active.is_empty()
        {
            self.order_tasks(
                member,
                "stop",
                previous,
                "start",
                rel::THEN_IMPLIES_FIRST | rel::FIRST_BLOCKS_THEN,
            );
        }
        if promotable {
            self.order_tasks(
                previous,
                "promote",
                member,
                "promote",
                rel::FIRST_IMPLIES_THEN | rel::FIRST_BLOCKS_THEN,
            );
            self.order_tasks(member, "demote", previous, "demote", rel::ORDERED);
        }
    }

    fn clone_internal(&mut self, clone: RscIx) {
        self.order_own_tasks(clone, "stopped", "start", rel::ORDERED);
        self.order_own_tasks(clone, "start", "running", rel::FIRST_BLOCKS_THEN);
        self.order_own_tasks(clone, "stop", "stopped", rel::FIRST_BLOCKS_THEN);
        let promotable = self.cluster.rscs[clone].promotable;
        let ordered = self.cluster.rscs[clone].clone.ordered;
        if promotable {
            self.order_own_tasks(clone, "demoted", "stop", rel::ORDERED);
            self.order_own_tasks(clone, "running", "promote", rel::FIRST_BLOCKS_THEN);
        }
        if ordered {
            self.sort_children_by_number(clone);
        }
        let children = self.cluster.rscs[clone].children.clone();
        for (n, child) in children.iter().copied().enumerate() {
            self.internal_constraints(child);
            self.order_tasks(
                clone,
                "start",
                child,
                "start",
                rel::FIRST_BLOCKS_THEN | rel::THEN_GRAPHS_FIRST,
            );
            self.order_tasks(child, "start", clone, "running", rel::FIRST_GRAPHS_THEN);
            self.order_tasks(clone, "stop", child, "stop", rel::THEN_GRAPHS_FIRST);
            self.order_tasks(child, "stop", clone, "stopped", rel::FIRST_GRAPHS_THEN);
            if ordered {
                for later in &children[n + 1..] {
                    self.order_tasks(child, "start", *later, "start", rel::ORDERED);
                    self.order_tasks(*later, "stop", child, "stop", rel::ORDERED);
                }
            }
        }
        if promotable {
            self.promotable_internal(clone, &children, ordered);
        }
    }

    /// Orders the phases of a promotable clone or bundle: demote, stop, start, promote.
    fn order_promotable_phases(&mut self, rsc: RscIx) {
        for (first, then) in [
            ("stopped", "start"),
            ("stopped", "promote"),
            ("demoted", "stop"),
            ("demoted", "start"),
            ("demoted", "promote"),
            ("running", "promote"),
            ("demote", "demoted"),
        ] {
            self.order_own_tasks(rsc, first, then, rel::ORDERED);
        }
    }

    fn promotable_internal(&mut self, clone: RscIx, children: &[RscIx], ordered: bool) {
        self.order_promotable_phases(clone);
        let mut previous: Option<RscIx> = None;
        for child in children.iter().copied() {
            self.order_tasks(child, "demote", child, "promote", rel::ORDERED);
            self.order_tasks(clone, "promote", child, "promote", rel::ORDERED);
            self.order_tasks(child, "promote", clone, "promoted", rel::ORDERED);
            if let Some(previous) = previous.filter(|_| ordered) {
                self.order_tasks(previous, "promote", child, "promote", rel::ORDERED);
            }
            self.order_tasks(clone, "demote", child, "demote", rel::THEN_GRAPHS_FIRST);
            self.order_tasks(child, "demote", clone, "demoted", rel::FIRST_GRAPHS_THEN);
            if let Some(previous) = previous.filter(|_| ordered) {
                self.order_tasks(child, "demote", previous, "demote", rel::ORDERED);
            }
            previous = Some(child);
        }
    }

    fn bundle_internal(&mut self, bundle: RscIx) {
        for replica in self.cluster.rscs[bundle].bundle.replicas.clone() {
            let container = replica.container;
            self.internal_constraints(container);
            self.order_tasks(
                bundle,
                "start",
                container,
                "start",
                rel::FIRST_BLOCKS_THEN | rel::THEN_GRAPHS_FIRST,
            );
            if let Some(child) = replica.child {
                self.order_tasks(bundle, "stop", child, "stop", rel::THEN_GRAPHS_FIRST);
            }
            self.order_tasks(bundle, "stop", container, "stop", rel::THEN_GRAPHS_FIRST);
            self.order_tasks(container, "start", bundle, "running", rel::FIRST_GRAPHS_THEN);
            self.order_tasks(container, "stop", bundle, "stopped", rel::FIRST_GRAPHS_THEN);
            if let Some(ip) = replica.ip {
                self.internal_constraints(ip);
                self.order_tasks(
                    ip,
                    "start",
                    container,
                    "start",
                    rel::FIRST_BLOCKS_THEN | rel::GUEST_ALLOWED,
                );
                self.order_tasks(
                    container,
                    "stop",
                    ip,
                    "stop",
                    rel::THEN_IMPLIES_FIRST | rel::GUEST_ALLOWED,
                );
                self.new_colocation(Colocation {
                    id: "#ip-with-container".into(),
                    dependent: ip,
                    primary: container,
                    score: INFINITY,
                    dependent_role: Role::Unknown,
                    primary_role: Role::Unknown,
                    node_attribute: "#uname".into(),
                    explicit: false,
                    influence: true,
                });
            }
            if let Some(remote) = replica.remote {
                self.internal_constraints(remote);
            }
        }
        let Some(inner) = self.cluster.rscs[bundle].bundle.inner else { return };
        self.order_tasks(bundle, "start", inner, "start", rel::THEN_GRAPHS_FIRST);
        self.order_tasks(inner, "running", bundle, "running", rel::FIRST_GRAPHS_THEN);
        self.order_tasks(bundle, "stop", inner, "stop", rel::THEN_GRAPHS_FIRST);
        self.order_tasks(inner, "stopped", bundle, "stopped", rel::FIRST_GRAPHS_THEN);
        self.internal_constraints(inner);
        if self.cluster.rscs[inner].promotable {
            self.order_promotable_phases(bundle);
            self.order_tasks(bundle, "demote", inner, "demote", rel::THEN_GRAPHS_FIRST);
            self.order_tasks(inner, "demoted", bundle, "demoted", rel::FIRST_GRAPHS_THEN);
            self.order_tasks(bundle, "promote", inner, "promote", rel::THEN_GRAPHS_FIRST);
            self.order_tasks(inner, "promoted", bundle, "promoted", rel::FIRST_GRAPHS_THEN);
        }
    }
}
