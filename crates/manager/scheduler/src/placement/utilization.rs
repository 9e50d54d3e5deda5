//! Placement by node capacity and resource utilization. Source: `spec/scheduler-placement.md` §10.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use ecow::EcoString;
use hashbrown::HashSet;

use super::colocate::Affects;
use super::propagate::Mode;
use super::stable_sort;
use crate::Scheduler;
use crate::ids::{NodeIx, NodeTable, RscIx};
use crate::model::Variant;
use crate::options::Placement;
use crate::score::INFINITY;
use crate::scores::ScoreLine;

/// Required amounts by utilization attribute.
type Demand = BTreeMap<EcoString, i64>;

impl Scheduler {
    /// Sorts the node with more free capacity first. Each utilization attribute has one vote.
    pub(crate) fn compare_capacity(&self, a: NodeIx, b: NodeIx) -> Ordering {
        let (of_a, of_b) = (&self.cluster.nodes[a].utilization, &self.cluster.nodes[b].utilization);
        let mut sum = 0;
        for (name, value) in of_a {
            match value.cmp(&of_b.get(name).copied().unwrap_or(0)) {
                Ordering::Greater => sum -= 1,
                Ordering::Less => sum += 1,
                Ordering::Equal => {}
            }
        }
        for (name, value) in of_b {
            if !of_a.contains_key(name) {
                match value.cmp(&0) {
                    Ordering::Greater => sum += 1,
                    Ordering::Less => sum -= 1,
                    Ordering::Equal => {}
                }
            }
        }
        sum.cmp(&0)
    }

    pub(crate) fn consume_capacity(&mut self, rsc: RscIx, node: NodeIx) {
        self.change_capacity(rsc, node, -1);
    }

    pub(crate) fn release_capacity(&mut self, rsc: RscIx, node: NodeIx) {
        self.change_capacity(rsc, node, 1);
    }

    fn change_capacity(&mut self, rsc: RscIx, node: NodeIx, sign: i64) {
        if self.cluster.options.placement == Placement::Default && !self.show_utilization {
            return;
        }
        let demand = self.cluster.rscs[rsc].utilization.clone();
        let is_pacemaker_2 = self.cluster.is_pacemaker_2();
        let capacities = &mut self.cluster.nodes[node].utilization;
        for (name, value) in &demand {
            // An unspecified capacity is zero. In Pacemaker 2 it does not become negative.
            if !is_pacemaker_2 {
                capacities.entry(name.clone()).or_default();
            }
            if let Some(capacity) = capacities.get_mut(name) {
                *capacity = capacity.saturating_add(value.saturating_mul(sign));
            }
        }
        if sign < 0 && self.show_utilization {
            self.score_lines.push(ScoreLine::Utilization {
                function: "pcmk__assign_resource",
                rsc: self.cluster.rscs[rsc].id.clone(),
                node: self.cluster.nodes[node].name.clone(),
                values: demand.into_iter().collect(),
            });
        }
    }

    pub(crate) fn show_capacities(&mut self, comment: &'static str) {
        if !self.show_utilization {
            return;
        }
        for node in self.cluster.node_order.clone() {
            // Bundle nodes have no capacity of their own.
            if self.cluster.is_bundle_node(node) {
                continue;
            }
            let n = &self.cluster.nodes[node];
            self.score_lines.push(ScoreLine::Capacity {
                comment,
                node: n.name.clone(),
                values: n.utilization.iter().map(|(name, value)| (name.clone(), *value)).collect(),
            });
        }
    }

    /// Sorts resources by priority and score, so that the most important are placed first. Source:
    /// §10.1.
    pub(crate) fn sort_by_placement(&mut self) {
        let mut all = NodeTable::default();
        for node in self.cluster.node_order.iter().copied() {
            all.insert(node, self.cluster.nodes[node].base);
        }
        // Capacities have no total order, so it matters that this sort starts in name order.
        let mut nodes = self.cluster.in_order(&all);
        stable_sort(&mut nodes, &mut |a, b| self.compare_nodes(&all, a, b, None));
        // Each resource with its priority, its score on its current node, and its score on each of
        // `nodes`.
        let mut keyed: Vec<(RscIx, i32, Option<i32>, Vec<i32>)> = Vec::new();
        for rsc in self.cluster.top.iter().copied() {
            let mode = Mode { this_with: true, ..Mode::default() };
            let table = self
                .colocations()
                .add_colocated(rsc, rsc, None, None, 1.0, mode, &mut HashSet::new())
                .unwrap_or_default();
            let score = |node: NodeIx| table.get(node).map_or(-INFINITY, |entry| entry.score);
            let current = self.cluster.current_node(rsc).map(score);
            keyed.push((
                rsc,
                self.cluster.rscs[rsc].priority,
                current,
                nodes.iter().map(|n| score(*n)).collect(),
            ));
        }
        let mut order: Vec<usize> = (0..keyed.len()).collect();
        stable_sort(&mut order, &mut |a, b| {
            let (a, b) = (&keyed[a], &keyed[b]);
            b.1.cmp(&a.1)
                .then_with(|| b.2.unwrap_or(-INFINITY).cmp(&a.2.unwrap_or(-INFINITY)))
                .then_with(|| b.3.cmp(&a.3))
        });
        self.cluster.top = order.into_iter().map(|at| keyed[at].0).collect();
    }

    /// Bans nodes that lack the capacity for a resource and its mandatory colocations. If no node
    /// can hold them all, returns the node with the most capacity. Source: §10.2.
    pub(crate) fn ban_insufficient_capacity(&mut self, rsc: RscIx) -> Option<NodeIx> {
        if self.cluster.options.placement == Placement::Default {
            return None;
        }
        let mut set = Vec::new();
        self.collect_mandatory(rsc, &mut set);
        if !set.contains(&rsc) {
            set.insert(0, rsc);
        }
        let mut together = Demand::new();
        self.sum_unassigned(&set, &mut together);
        let alone = self.cluster.rscs[rsc].utilization.clone();
        let mut any_capable = false;
        let (mut most_capable, mut incapable) = (None, Vec::new());
        let mut incapable_alone = Vec::new();
        // Among equal capacities, the node in the first slot of Pacemaker's hash table wins.
        // `nodes_in_hash_order` starts at the last slot.
        for node in self.nodes_in_hash_order(&self.cluster.rscs[rsc].allowed).into_iter().rev() {
            let Some(entry) = self.cluster.rscs[rsc].allowed.get(node) else { continue };
            if !self.cluster.available(node, Some(entry.score)) {
                continue;
            }
            if self.has_capacity(node, &together) {
                any_capable = true;
            } else {
                incapable.push(node);
            }
            if !self.has_capacity(node, &alone) {
                incapable_alone.push(node);
            }
            if most_capable.is_none_or(|best| self.compare_capacity(node, best).is_lt()) {
                most_capable = Some(node);
            }
        }
        let banned = if any_capable { &incapable } else { &incapable_alone };
        for node in banned.iter().copied() {
            self.add_score(rsc, node, -INFINITY, &crate::trace::Source::Capacity);
        }
        if any_capable { None } else { most_capable }
    }

    fn has_capacity(&self, node: NodeIx, demand: &Demand) -> bool {
        // An unspecified capacity is zero.
        demand.iter().all(|(name, value)| {
            *value <= self.cluster.nodes[node].utilization.get(name).copied().unwrap_or(0)
        })
    }

    /// Adds `rsc` and all resources that mandatory colocations tie to it, in either direction.
    fn collect_mandatory(&self, rsc: RscIx, set: &mut Vec<RscIx>) {
        if set.contains(&rsc) {
            return;
        }
        set.push(rsc);
        for ix in self.colocations().this_with(rsc) {
            let colocation = &self.constraints[ix];
            if colocation.score < INFINITY || set.contains(&colocation.primary) {
                continue;
            }
            if self.colocation_affects(rsc, colocation.primary, ix, true) == Affects::Location {
                self.collect_mandatory(colocation.primary, set);
            }
        }
        for ix in self.colocations().with_this(rsc) {
            let colocation = &self.constraints[ix];
            let dependent = colocation.dependent;
            if colocation.score < INFINITY || set.contains(&dependent) {
                continue;
            }
            if self.cluster.rscs[rsc].variant == Variant::Clone
                && self.cluster.rscs[dependent].variant != Variant::Clone
            {
                continue;
            }
            if self.colocation_affects(dependent, rsc, ix, true) == Affects::Location {
                self.collect_mandatory(dependent, set);
            }
        }
    }

    fn sum_unassigned(&self, set: &[RscIx], total: &mut Demand) {
        for rsc in set.iter().copied() {
            if !self.assignments.is_open(rsc) {
                continue;
            }
            self.add_demand(rsc, set, total);
        }
    }

    /// Adds a resource's utilization to `total`. A clone or bundle counts as one instance. Members
    /// and instances that are in `set` are counted separately.
    fn add_demand(&self, rsc: RscIx, set: &[RscIx], total: &mut Demand) {
        let r = &self.cluster.rscs[rsc];
        match r.variant {
            Variant::Primitive => {
                for (name, value) in &r.utilization {
                    let sum = total.entry(name.clone()).or_insert(0);
                    *sum = sum.saturating_add(*value);
                }
            }
            Variant::Group => {
                for member in &r.children {
                    if self.assignments.is_open(*member) && !set.contains(member) {
                        self.add_demand(*member, set, total);
                    }
                }
            }
            Variant::Clone => {
                let counted = r.children.iter().any(|child| {
                    set.contains(child)
                        || self.cluster.rscs[*child].children.iter().any(|m| set.contains(m))
                });
                if !counted && let Some(first) = r.children.first() {
                    self.add_demand(*first, set, total);
                }
            }
            Variant::Bundle => {
                if let Some(replica) = r.bundle.replicas.first() {
                    self.add_demand(replica.container, set, total);
                }
            }
        }
    }
}
