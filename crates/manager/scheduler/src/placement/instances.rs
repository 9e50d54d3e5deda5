//! Distributes clone instances and bundle containers across nodes.
//! Source: `spec/scheduler-placement.md` §6.

use std::cmp::Ordering;

use hashbrown::HashSet;

use super::propagate::Mode;
use super::stable_sort;
use crate::Scheduler;
use crate::ids::{Allowed, NodeIx, NodeTable, RscIx};
use crate::resource::instance_number;
use crate::score::{self, INFINITY};
use crate::trace::Source;

impl Scheduler {
    pub(crate) fn assign_clone(
        &mut self,
        clone: RscIx,
        prefer: Option<NodeIx>,
        _stop_if_fail: bool,
    ) -> Option<NodeIx> {
        if !self.assignments.is_open(clone) || self.assignments.is_assigning(clone) {
            return None;
        }
        self.assignments.set_assigning(clone, true);
        if self.cluster.rscs[clone].promotable {
            self.add_promotion_scores(clone);
        }
        for ix in self.colocations().this_with(clone) {
            let primary = self.constraints[ix].primary;
            self.assign(primary, prefer, true);
        }
        for ix in self.colocations().with_this(clone) {
            self.add_dependent_scores(ix, clone);
        }
        self.show_scores(clone, "pcmk__clone_assign");
        let mut children = self.cluster.rscs[clone].children.clone();
        stable_sort(children.make_mut(), &mut |a, b| self.cmp_instances(a, b));
        self.cluster.rscs[clone].children = children.clone();
        let (max, per_node) = (
            self.cluster.rscs[clone].clone.clone_max,
            self.cluster.rscs[clone].clone.clone_node_max,
        );
        self.assign_instances(clone, &children, max, per_node);
        if self.cluster.rscs[clone].promotable {
            self.set_instance_roles(clone);
        }
        self.assignments.set_open(clone, false);
        self.assignments.set_assigning(clone, false);
        None
    }

    /// Assigns the instances of a clone or bundle (`collective`) in two passes. The first keeps
    /// active instances on their nodes, and the second assigns the rest. Source: §6.2.
    pub(crate) fn assign_instances(
        &mut self,
        collective: RscIx,
        instances: &[RscIx],
        max_total: i32,
        max_per_node: i32,
    ) {
        let mut usable = 0;
        for node in self.cluster.in_order(&self.cluster.rscs[collective].allowed) {
            usable += i32::from(self.cluster.available(node, None));
            if let Some(entry) = self.cluster.rscs[collective].allowed.get_mut(node) {
                entry.count = 0;
            }
        }
        // The number of instances per node in an even distribution.
        let optimal = if usable == 0 { 1 } else { (max_total / usable).max(1) };
        let mut assigned = 0;
        for instance in instances.iter().copied() {
            if assigned >= max_total {
                break;
            }
            if !self.assignments.is_open(instance) {
                continue;
            }
            if let Some(node) = self.preferred_node(collective, instance, optimal)
                && self.assign_early(collective, instance, node, max_total - assigned, max_per_node)
            {
                assigned += 1;
            }
        }
        for instance in instances.iter().copied() {
            if !self.assignments.is_open(instance) {
                continue;
            }
            if assigned >= max_total {
                self.ban_everywhere(instance, &Source::InstanceMax);
            } else if self.assign_instance(collective, instance, None, max_per_node).is_some() {
                assigned += 1;
            }
        }
    }

    /// The current node of an instance that has not failed, if that node is available and has fewer
    /// than `optimal` instances.
    fn preferred_node(&self, collective: RscIx, instance: RscIx, optimal: i32) -> Option<NodeIx> {
        let r = &self.cluster.rscs[instance];
        if r.active.is_empty() || r.failed {
            return None;
        }
        let node = self.cluster.current_node(instance)?;
        if !self.cluster.available(node, Some(self.cluster.nodes[node].base.score)) {
            return None;
        }
        let count = self.cluster.rscs[collective].allowed.get(node).map_or(0, |entry| entry.count);
        (count < optimal).then_some(node)
    }

    fn cannot_run(
        &self,
        collective: RscIx,
        instance: RscIx,
        node: NodeIx,
        max_per_node: i32,
    ) -> bool {
        if self.cluster.rscs[instance].removed || !self.cluster.available(node, None) {
            return true;
        }
        match self.cluster.rscs[collective].allowed.get(node) {
            None => true,
            Some(entry) => entry.score < 0 || entry.count >= max_per_node,
        }
    }

    fn assign_instance(
        &mut self,
        collective: RscIx,
        instance: RscIx,
        prefer: Option<NodeIx>,
        max_per_node: i32,
    ) -> Option<NodeIx> {
        if self.assignments.is_assigning(instance) {
            return None;
        }
        for node in self.cluster.in_order(&self.cluster.rscs[instance].allowed) {
            if !self.cannot_run(collective, instance, node, max_per_node) {
                continue;
            }
            let members = self.cluster.rscs[instance].children.clone();
            for r in std::iter::once(instance).chain(members) {
                if let Some(entry) = self.cluster.rscs[r].allowed.get_mut(node) {
                    entry.score = -INFINITY;
                    self.trace_scores(r, |_| Source::Instance);
                }
            }
        }
        let chosen = self.assign(instance, prefer, prefer.is_none())?;
        if let Some(entry) = self.cluster.rscs[collective].allowed.get_mut(chosen) {
            entry.count += 1;
        }
        Some(chosen)
    }

    /// Tries to keep an active instance on its node, and returns whether it stays. If another node
    /// ranks higher, a slot there is reserved for a later instance and the assignment is retried.
    /// `available` is the number of instances that may still be assigned.
    fn assign_early(
        &mut self,
        collective: RscIx,
        instance: RscIx,
        current: NodeIx,
        available: i32,
        max_per_node: i32,
    ) -> bool {
        let usable = self.cluster.rscs[instance]
            .allowed
            .get(current)
            .is_some_and(|entry| self.cluster.available(current, Some(entry.score)));
        if !usable {
            return false;
        }
        let tree = self.cluster.tree(instance);
        let saved: Vec<NodeTable> =
            tree.iter().map(|r| self.cluster.rscs[*r].allowed.clone()).collect();
        let saved_counts = self.cluster.rscs[collective].allowed.clone();
        let checkpoint = self.trace_checkpoint(&tree);
        let mut reserved = 0;
        let mut kept = false;
        while reserved < available {
            let chosen = self.assign_instance(collective, instance, Some(current), max_per_node);
            if chosen == Some(current) {
                kept = true;
                break;
            }
            for (r, table) in tree.iter().zip(&saved) {
                self.cluster.rscs[*r].allowed = table.clone();
            }
            self.trace_rollback(&checkpoint, &tree);
            if chosen.is_none() {
                // Unlike `unassign`, this leaves the members of a cloned group unchanged.
                self.assignments.set_open(instance, true);
                break;
            }
            reserved += 1;
            self.unassign(instance);
        }
        self.cluster.rscs[collective].allowed = saved_counts;
        if kept && let Some(entry) = self.cluster.rscs[collective].allowed.get_mut(current) {
            entry.count += 1;
        }
        kept
    }

    /// The order in which instances are assigned: `Less` means that `a` goes first. Source: §6.3.
    pub(crate) fn cmp_instances(&self, a: RscIx, b: RscIx) -> Ordering {
        let active = |rsc: RscIx| self.cluster.active_choice(rsc);
        let ((node_a, count_a, _), (node_b, count_b, _)) = (active(a), active(b));
        if count_a > 0 && count_b > 0 && count_a != count_b {
            return count_a.cmp(&count_b);
        }
        let allowed = |rsc: RscIx, node: Option<NodeIx>| {
            node.is_none_or(|n| {
                self.cluster.rscs[rsc].allowed.get(n).is_some_and(|entry| entry.score >= 0)
            })
        };
        let (can_a, can_b) = (allowed(a, node_a), allowed(b, node_b));
        if can_a != can_b {
            return can_b.cmp(&can_a);
        }
        let node_a = node_a.filter(|_| can_a);
        let node_b = node_b.filter(|_| can_b);
        let by_priority = self.cluster.rscs[b].priority.cmp(&self.cluster.rscs[a].priority);
        if by_priority.is_ne() {
            return by_priority;
        }
        let (node_a, node_b) = match (node_a, node_b) {
            (None, None) => return Ordering::Equal,
            (Some(_), None) => return Ordering::Less,
            (None, Some(_)) => return Ordering::Greater,
            (Some(a), Some(b)) => (a, b),
        };
        let usable = |node: NodeIx| self.cluster.available(node, None);
        let by_use = usable(node_b).cmp(&usable(node_a));
        if by_use.is_ne() {
            return by_use;
        }
        let in_parent = |rsc: RscIx, node: NodeIx| {
            self.cluster.rscs[rsc]
                .parent
                .and_then(|p| self.cluster.rscs[p].allowed.get(node).copied())
        };
        let (entry_a, entry_b) = (in_parent(a, node_a), in_parent(b, node_b));
        let by_presence = entry_b.is_some().cmp(&entry_a.is_some());
        if by_presence.is_ne() {
            return by_presence;
        }
        let count = |entry: Option<Allowed>| entry.map_or(0, |entry| entry.count);
        let by_count = count(entry_a).cmp(&count(entry_b));
        if by_count.is_ne() {
            return by_count;
        }
        let failed = |rsc: RscIx| self.cluster.any_in(rsc, &|r| r.failed);
        failed(a)
            .cmp(&failed(b))
            .then_with(|| self.colocated_score(b, node_b).cmp(&self.colocated_score(a, node_a)))
            .then_with(|| {
                instance_number(&self.cluster.rscs[a].id)
                    .cmp(&instance_number(&self.cluster.rscs[b].id))
            })
    }

    /// The combined preference of colocated resources for an instance's node.
    fn colocated_score(&self, instance: RscIx, node: NodeIx) -> i32 {
        let mut nodes = NodeTable::default();
        nodes.insert(node, self.cluster.nodes[node].base);
        let factor = |score: i32| score as f32 / INFINITY as f32;
        for ix in self.colocations().this_with(instance) {
            let colocation = &self.constraints[ix];
            let (primary, factor) = (colocation.primary, factor(colocation.score));
            let mode = Mode::default();
            let guard = &mut HashSet::new();
            self.colocations().add_colocated(
                primary,
                instance,
                Some(&mut nodes),
                Some(ix),
                factor,
                mode,
                guard,
            );
        }
        for ix in self.colocations().with_this(instance) {
            if !self.colocations().has_influence(ix, Some(instance)) {
                continue;
            }
            let colocation = &self.constraints[ix];
            let (dependent, factor) = (colocation.dependent, factor(colocation.score));
            let mode = Mode { nonnegative: true, ..Mode::default() };
            let guard = &mut HashSet::new();
            self.colocations().add_colocated(
                dependent,
                instance,
                Some(&mut nodes),
                Some(ix),
                factor,
                mode,
                guard,
            );
        }
        nodes.get(node).map_or(0, |entry| score::add(entry.score, 0))
    }
}
