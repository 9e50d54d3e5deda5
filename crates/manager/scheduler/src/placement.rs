//! Assigns a node and a role to each resource. Source: `spec/scheduler-placement.md`.
//!
//! Assigning a resource first assigns its colocation primaries, so the processing order affects
//! both the result and the score output.

mod bundle;
mod colocate;
mod hash_order;
mod indifferent;
mod instances;
mod lists;
mod primitive;
mod promotion;
mod propagate;
mod utilization;

use std::cmp::Ordering;

use self::lists::Colocations;
use crate::Scheduler;
use crate::assignments::Placed;
use crate::ids::{NodeIx, NodeTable, RscIx};
use crate::model::{Role, Variant};
use crate::options::Placement;
use crate::score::INFINITY;
use crate::scores::ScoreLine;
use crate::trace::Source;

/// A stable merge sort that, unlike the standard library's, tolerates an order that is not total.
pub(crate) fn stable_sort<T: Copy>(items: &mut [T], cmp: &mut dyn FnMut(T, T) -> Ordering) {
    merge_sort(items, &mut Vec::with_capacity(items.len() / 2), cmp);
}

/// `left` is scratch space for half of the items.
fn merge_sort<T: Copy>(items: &mut [T], left: &mut Vec<T>, cmp: &mut dyn FnMut(T, T) -> Ordering) {
    if items.len() < 2 {
        return;
    }
    let half = items.len() / 2;
    merge_sort(&mut items[..half], left, cmp);
    merge_sort(&mut items[half..], left, cmp);
    left.clear();
    left.extend_from_slice(&items[..half]);
    let (mut a, mut b, mut to) = (0, half, 0);
    while a < left.len() && b < items.len() {
        if cmp(left[a], items[b]).is_le() {
            items[to] = left[a];
            a += 1;
        } else {
            items[to] = items[b];
            b += 1;
        }
        to += 1;
    }
    // The rest of the right half is already in place.
    items[to..to + left.len() - a].copy_from_slice(&left[a..]);
}

impl Scheduler {
    /// Applies locations, stickiness, failure thresholds and exclusive discovery.
    /// Source: `spec/scheduler.md` §3.1–3.3.
    pub(crate) fn apply_node_criteria(&mut self) {
        if self.cluster.options.shutdown_lock {
            for rsc in self.cluster.top.clone() {
                self.shutdown_lock(rsc);
            }
        }
        self.apply_locations();
        for rsc in self.cluster.top.clone() {
            for leaf in self.cluster.leaves(rsc) {
                self.apply_stickiness(leaf);
            }
        }
        let all: Vec<(RscIx, Vec<RscIx>)> =
            self.cluster.top.iter().map(|top| (*top, self.cluster.leaves(*top))).collect();
        for node in self.cluster.node_order.clone() {
            for (rsc, leaves) in &all {
                for leaf in leaves {
                    self.check_threshold(*leaf, node);
                }
                self.apply_exclusive_probes(*rsc, node);
            }
        }
    }

    fn apply_stickiness(&mut self, rsc: RscIx) {
        let r = &self.cluster.rscs[rsc];
        if !r.managed || r.stickiness < 1 {
            return;
        }
        let [node] = r.active[..] else { return };
        if !self.cluster.options.symmetric && r.allowed.get(node).is_none() {
            return;
        }
        let stickiness = r.stickiness;
        self.add_score(rsc, node, stickiness, &Source::Stickiness);
    }

    /// Returns the resource to ban if `rsc` has reached its `migration-threshold` on the node.
    pub(crate) fn threshold_reached(&mut self, rsc: RscIx, node: NodeIx) -> Option<RscIx> {
        let threshold = self.cluster.rscs[rsc].ban_after_failures;
        if threshold == 0 || self.cluster.rscs[rsc].ignore_failure {
            return None;
        }
        let (count, _) = self.cluster.check_failcount(rsc, node, true);
        if count <= 0 || count < threshold {
            return None;
        }
        Some(if self.cluster.rscs[rsc].unique { rsc } else { self.cluster.top_below_bundle(rsc) })
    }

    fn check_threshold(&mut self, rsc: RscIx, node: NodeIx) {
        if !self.actions.of(rsc).is_empty() {
            let key = self.actions.task_key(rsc, "clear_failcount");
            if !self.actions.find(rsc, &key, Some(node)).is_empty() {
                return;
            }
        }
        if let Some(banned) = self.threshold_reached(rsc, node) {
            let source = self.threshold_source(rsc, node);
            self.add_score(banned, node, -INFINITY, &source);
        }
    }

    fn threshold_source(&mut self, rsc: RscIx, node: NodeIx) -> Source {
        if self.trace.is_none() {
            return Source::Unknown;
        }
        let (count, _) = self.cluster.check_failcount(rsc, node, true);
        Source::Threshold { failed: rsc, count, limit: self.cluster.rscs[rsc].ban_after_failures }
    }

    fn apply_exclusive_probes(&mut self, rsc: RscIx, node: NodeIx) {
        let top = self.cluster.top_below_bundle(rsc);
        if !self.cluster.rscs[rsc].exclusive_probes && !self.cluster.rscs[top].exclusive_probes {
            return;
        }
        for child in self.cluster.rscs[rsc].children.clone() {
            self.apply_exclusive_probes(child, node);
        }
        if let Some(entry) = self.cluster.rscs[rsc].allowed.get_mut(node)
            && entry.probe_mode != crate::ids::ProbeMode::Exclusive
        {
            entry.score = -INFINITY;
            self.trace_scores(rsc, |_| Source::Discovery);
        }
    }

    /// Locks a resource to its node when that node shuts down cleanly. Source: §11.
    fn shutdown_lock(&mut self, rsc: RscIx) {
        let r = &self.cluster.rscs[rsc];
        match r.variant {
            Variant::Group => {
                for member in r.children.clone() {
                    self.shutdown_lock(member);
                }
                return;
            }
            Variant::Clone | Variant::Bundle => return,
            Variant::Primitive => {}
        }
        if r.fence_device || r.is_connection {
            return;
        }
        if let Some(locked) = r.lock_node
            && !r.active.is_empty()
        {
            self.clear_history_action(rsc, locked);
            self.cluster.rscs[rsc].lock_node = None;
            self.cluster.rscs[rsc].lock_time = 0;
            return;
        }
        if r.lock_node.is_none()
            && let [node] = r.active[..]
            && self.cluster.nodes[node].shutdown
            && !self.cluster.nodes[node].unclean
        {
            let time = self.cluster.nodes[node]
                .attrs
                .get("shutdown")
                .and_then(|v| crate::text::scan_int(v))
                .unwrap_or(0);
            let r = &mut self.cluster.rscs[rsc];
            r.lock_node = Some(node);
            r.lock_time = if time > 0 { time } else { self.cluster.now };
        }
        let Some(locked) = self.cluster.rscs[rsc].lock_node else { return };
        let limit = self.cluster.options.shutdown_lock_limit_s;
        if limit > 0 {
            self.cluster.recheck_at(
                self.cluster.rscs[rsc].lock_time.saturating_add(limit).saturating_add(1),
            );
        }
        for node in self.cluster.node_order.clone() {
            if node != locked {
                self.add_score(rsc, node, -INFINITY, &Source::ShutdownLock(locked));
            }
        }
    }

    /// Assigns all resources. Source: §1.
    pub(crate) fn assign_resources(&mut self) {
        if self.cluster.options.placement != Placement::Default {
            self.sort_by_placement();
        }
        for rsc in indifferent::find(&self.cluster, &self.constraints) {
            self.assignments.set_indifferent_dependents(rsc);
        }
        self.show_capacities("Original");
        let connections: Vec<RscIx> = if self.have_remote_nodes {
            self.cluster
                .top
                .iter()
                .copied()
                .filter(|rsc| self.cluster.rscs[*rsc].is_connection)
                .collect()
        } else {
            Vec::new()
        };
        for rsc in connections.iter().copied() {
            let prefer = self.cluster.rscs[rsc].partial_target;
            self.assign(rsc, prefer, true);
        }
        for rsc in self.cluster.top.clone() {
            if !connections.contains(&rsc) {
                self.assign(rsc, None, true);
            }
        }
        self.show_capacities("Remaining");
    }

    /// Assigns a resource. Returns its node if it has exactly one.
    ///
    /// `prefer` is chosen if it is usable and no node has a higher score. With `stop_if_fail`, a
    /// resource that gets no node is to be stopped; without it, the attempt is only tentative.
    pub(crate) fn assign(
        &mut self,
        rsc: RscIx,
        prefer: Option<NodeIx>,
        stop_if_fail: bool,
    ) -> Option<NodeIx> {
        match self.cluster.rscs[rsc].variant {
            Variant::Primitive => self.assign_primitive(rsc, prefer, stop_if_fail),
            Variant::Group => self.assign_group(rsc, prefer, stop_if_fail),
            Variant::Clone => self.assign_clone(rsc, prefer, stop_if_fail),
            Variant::Bundle => self.assign_bundle(rsc, prefer, stop_if_fail),
        }
    }

    fn assign_group(
        &mut self,
        group: RscIx,
        prefer: Option<NodeIx>,
        stop_if_fail: bool,
    ) -> Option<NodeIx> {
        if !self.assignments.is_open(group) {
            return self.assignments.node(group);
        }
        if self.assignments.is_assigning(group) {
            return None;
        }
        self.assignments.set_assigning(group, true);
        let members = self.cluster.rscs[group].children.clone();
        if let Some(first) = members.first() {
            self.cluster.rscs[group].orig_role = self.cluster.rscs[*first].orig_role;
        }
        self.show_scores(group, "pcmk__group_assign");
        let mut chosen = None;
        for member in &members {
            let node = self.assign(*member, prefer, stop_if_fail);
            chosen = chosen.or(node);
        }
        if let Some(first) = members.first() {
            self.cluster.rscs[group].next_role = self.cluster.rscs[*first].next_role;
        }
        self.assignments.set_assigning(group, false);
        self.assignments.set_open(group, false);
        // A non-colocated group has no node, so as a clone instance it does not use a slot on its
        // first member's node. The specification leaves this open; it matches Pacemaker 2.1.5.
        chosen.filter(|_| self.cluster.rscs[group].colocated)
    }

    /// Nodes in order of preference. `active`, the resource's current node, can break a tie.
    /// Source: §2.
    pub(crate) fn sorted_nodes(&self, table: &NodeTable, active: Option<NodeIx>) -> Vec<NodeIx> {
        // With other strategies, the result does not depend on the initial order.
        let mut nodes = if self.cluster.options.placement == Placement::Balanced {
            self.nodes_in_hash_order(table)
        } else {
            self.cluster.in_order(table)
        };
        stable_sort(&mut nodes, &mut |a, b| self.compare_nodes(table, a, b, active));
        nodes
    }

    fn nodes_in_hash_order(&self, table: &NodeTable) -> Vec<NodeIx> {
        let nodes = self.cluster.in_order(table);
        let ids: Vec<&str> =
            nodes.iter().map(|node| self.cluster.nodes[*node].id.as_str()).collect();
        hash_order::hash_order(&ids).into_iter().map(|at| nodes[at]).collect()
    }

    fn compare_nodes(
        &self,
        table: &NodeTable,
        a: NodeIx,
        b: NodeIx,
        active: Option<NodeIx>,
    ) -> Ordering {
        let key = |node: NodeIx| {
            let score = table.get(node).map_or(-INFINITY, |entry| entry.score);
            if self.cluster.available(node, None) { score } else { -INFINITY }
        };
        let by_score = key(b).cmp(&key(a));
        if by_score.is_ne() {
            return by_score;
        }
        if self.cluster.options.placement != Placement::Minimal {
            if self.cluster.options.placement == Placement::Balanced {
                let by_capacity = self.compare_capacity(a, b);
                if by_capacity.is_ne() {
                    return by_capacity;
                }
            }
            let by_load = self.assignments.load(a).cmp(&self.assignments.load(b));
            if by_load.is_ne() {
                return by_load;
            }
            match active {
                Some(active) if active == a => return Ordering::Less,
                Some(active) if active == b => return Ordering::Greater,
                _ => {}
            }
        }
        self.cluster.nodes[a].name.as_bytes().cmp(self.cluster.nodes[b].name.as_bytes())
    }

    /// Records the score lines of a resource and its descendants. `source` is the name of the
    /// Pacemaker function with which each line starts.
    pub(crate) fn show_scores(&mut self, rsc: RscIx, source: &'static str) {
        if !self.show_scores || self.cluster.rscs[rsc].removed {
            return;
        }
        for node in self.cluster.in_order(&self.cluster.rscs[rsc].allowed) {
            let score = self.cluster.rscs[rsc].allowed.get(node).map_or(0, |entry| entry.score);
            self.score_lines.push(ScoreLine::Allocation {
                function: source,
                rsc: self.cluster.rscs[rsc].id.clone(),
                node: self.cluster.nodes[node].name.clone(),
                score,
            });
        }
        for child in self.cluster.rscs[rsc].children.clone() {
            self.show_scores(child, source);
        }
    }

    /// Assigns a resource and its descendants to a node, or to none. Returns whether that is a
    /// change. Without `force`, a banned or unavailable node counts as none. Source: §3.2.
    pub(crate) fn assign_to(
        &mut self,
        rsc: RscIx,
        node: Option<NodeIx>,
        force: bool,
        stop_if_fail: bool,
    ) -> bool {
        if self.cluster.rscs[rsc].variant != Variant::Primitive {
            let mut changed = false;
            for child in self.cluster.rscs[rsc].children.clone() {
                changed |= self.assign_to(child, node, force, stop_if_fail);
            }
            return changed;
        }
        let mut node = node;
        if let Some(wanted) = node
            && !force
        {
            let score = self.cluster.rscs[rsc].allowed.get(wanted).map_or(0, |entry| entry.score);
            if score < 0
                || (!self.cluster.available(wanted, Some(score)) && !self.cluster.is_guest(wanted))
            {
                node = None;
                if stop_if_fail {
                    self.cluster.rscs[rsc].next_role = Role::Stopped;
                }
            }
        }
        self.trace_assignment(rsc, node);
        let before = self.assignments.node(rsc);
        let changed = before != node;
        self.unassign(rsc);
        self.assignments.set_open(rsc, false);
        let Some(node) = node else {
            self.assigned_nowhere(rsc, stop_if_fail);
            return changed;
        };
        let entry = match self.cluster.rscs[rsc].allowed.get_mut(node) {
            Some(entry) => {
                entry.count += 1;
                *entry
            }
            None => self.cluster.nodes[node].base,
        };
        // An unmanaged resource stays on its node, whatever its own score there.
        let entry = if force { self.cluster.nodes[node].base } else { entry };
        self.assignments.place(rsc, Placed { node, entry });
        self.consume_capacity(rsc, node);
        changed
    }

    /// With `stop_if_fail`, makes the resource's stops required, and its starts and monitors
    /// unrunnable.
    fn assigned_nowhere(&mut self, rsc: RscIx, stop_if_fail: bool) {
        use crate::action::flag;
        if !stop_if_fail {
            return;
        }
        self.cluster.rscs[rsc].next_role = Role::Stopped;
        for ix in self.actions.of(rsc).to_vec() {
            let recurring = self.actions[ix].meta_int("interval").is_some_and(|ms| ms > 0);
            let target = self.actions[ix].meta_int("op_target_rc");
            let action = &mut self.actions[ix];
            match action.task.as_str() {
                "stop" => action.flags &= !flag::OPTIONAL,
                "start" => action.flags &= !flag::RUNNABLE,
                // A monitor that expects "not running" (7) can still run.
                _ if recurring && target != Some(7) => action.flags &= !flag::RUNNABLE,
                _ => {}
            }
        }
    }

    pub(crate) fn unassign(&mut self, rsc: RscIx) {
        self.assignments.set_open(rsc, true);
        if self.cluster.rscs[rsc].variant != Variant::Primitive {
            for child in self.cluster.rscs[rsc].children.clone() {
                self.unassign(child);
            }
            return;
        }
        let Some(placed) = self.assignments.release(rsc) else { return };
        if let Some(entry) = self.cluster.rscs[rsc].allowed.get_mut(placed.node) {
            entry.count -= 1;
        }
        self.release_capacity(rsc, placed.node);
    }

    pub(crate) fn colocations(&self) -> Colocations<'_> {
        let Scheduler { cluster, constraints, assignments, .. } = self;
        Colocations { cluster, constraints, assignments }
    }
}
