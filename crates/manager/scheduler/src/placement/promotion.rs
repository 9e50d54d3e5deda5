//! Choosing which instances are promoted. Source: `spec/scheduler-placement.md` §8.

use std::cmp::Ordering;

use ecow::eco_format;
use hashbrown::HashSet;

use super::propagate::Mode;
use super::stable_sort;
use crate::Scheduler;
use crate::ids::{NodeIx, RscIx};
use crate::model::{Role, Variant};
use crate::options::NoQuorum;
use crate::score::{self, INFINITY};
use crate::scores::ScoreLine;
use crate::text::base_id;
use crate::trace::{PromotionSource, Source};

impl Scheduler {
    /// Adds each instance's positive promotion scores to its node scores, and raises its priority
    /// to the highest of them. Source: §8.1.
    pub(crate) fn add_promotion_scores(&mut self, clone: RscIx) {
        if !self.assignments.begin_promotion_scores(clone) {
            return;
        }
        for child in self.cluster.rscs[clone].children.clone() {
            for node in self.cluster.in_order(&self.cluster.rscs[child].allowed) {
                if !self.cluster.available(node, None) {
                    continue;
                }
                let (value, _) = self.promotion_score(child, node);
                if value > 0 {
                    if let Some(entry) = self.cluster.rscs[child].allowed.get_mut(node) {
                        entry.score = score::add(entry.score, value);
                    }
                    self.trace_addition(child, node, value, |_| Source::Promotion);
                }
                let r = &mut self.cluster.rscs[child];
                r.priority = r.priority.max(value);
            }
        }
    }

    /// The promotion score of an instance on a node, and whether that is only the default.
    /// Source: §8.3.
    pub(crate) fn promotion_score(&self, rsc: RscIx, node: NodeIx) -> (i32, bool) {
        let r = &self.cluster.rscs[rsc];
        if r.variant != Variant::Primitive {
            let mut sum = 0;
            let mut is_default = true;
            for child in &r.children {
                let (value, default) = self.promotion_score(*child, node);
                sum = score::add(sum, value);
                is_default &= default;
            }
            return (sum, is_default);
        }
        if !self.promotion_score_applies(rsc, node) {
            return (0, true);
        }
        let value = self.promotion_attr(rsc, node, self.cluster.history_name(rsc)).or_else(|| {
            (!r.unique).then(|| self.promotion_attr(rsc, node, base_id(&r.id))).flatten()
        });
        match value {
            Some(value) => (value, false),
            None => (0, true),
        }
    }

    fn promotion_attr(&self, rsc: RscIx, node: NodeIx, name: &str) -> Option<i32> {
        let r = &self.cluster.rscs[rsc];
        let target = r.meta.get("container-attribute-target");
        let assigned = !self.assignments.is_open(rsc);
        let value = self.assignments.node_attr(
            &self.cluster,
            node,
            &eco_format!("master-{name}"),
            target.map(|t| t.as_str()),
            assigned,
        )?;
        Some(score::parse(value, self.cluster.options.health).unwrap_or(0))
    }

    /// Whether the node's promotion score counts for this instance. The instance must be allowed
    /// there, and be active or probed there unless it has no history at all. In an anonymous clone,
    /// another instance's probe also counts if no instance is active on the node.
    fn promotion_score_applies(&self, rsc: RscIx, node: NodeIx) -> bool {
        let r = &self.cluster.rscs[rsc];
        let applies = || {
            if !r.unique {
                let instances: Vec<RscIx> = self
                    .cluster
                    .leaves(self.cluster.top_below_bundle(rsc))
                    .into_iter()
                    .filter(|t| self.cluster.rscs[*t].xml.id() == r.xml.id())
                    .collect();
                match instances.iter().find(|t| self.cluster.rscs[**t].active.contains(&node)) {
                    Some(active) if *active == rsc => return true,
                    None if instances
                        .iter()
                        .any(|t| self.cluster.rscs[*t].probed.get(node).is_some()) =>
                    {
                        return true;
                    }
                    _ => {}
                }
            }
            if r.active.is_empty() && r.probed.is_empty() {
                return true;
            }
            r.probed.get(node).is_some() || r.active.contains(&node)
        };
        applies() && r.allowed.get(node).is_some_and(|entry| entry.score >= 0)
    }

    /// Chooses the instances to promote, after all have been assigned. Source: §8.2.
    pub(crate) fn set_instance_roles(&mut self, clone: RscIx) {
        for entry in self.cluster.rscs[clone].allowed.values_mut() {
            entry.count = 0;
        }
        for child in self.cluster.rscs[clone].children.clone() {
            self.set_promotion_priority(clone, child);
        }
        self.sort_for_promotion(clone);
        self.promote_instances(clone);
    }

    fn set_promotion_priority(&mut self, clone: RscIx, child: RscIx) {
        // A group has the highest role of its members, so if one is already unpromoted, the others
        // are left unchanged.
        if self.cluster.role(child, true) == Role::Started {
            for r in self.cluster.tree(child) {
                if self.cluster.rscs[r].orig_role == Role::Started {
                    self.cluster.rscs[r].orig_role = Role::Unpromoted;
                }
            }
        }
        let Some(node) = self.assignments.single_node(&self.cluster, child) else {
            self.assignments.set_promotion_priority(child, self.cluster.rscs[child].priority);
            return;
        };
        match self.cluster.role(child, false) {
            Role::Started | Role::Unknown => {
                let (value, is_default) = self.promotion_score(child, node);
                // A negative priority prevents promotion.
                self.cluster.rscs[child].priority = if is_default { -1 } else { value };
                let source = if is_default {
                    PromotionSource::NoAttribute
                } else {
                    PromotionSource::Attribute
                };
                self.trace_promotion(child, source, self.cluster.rscs[child].priority);
            }
            Role::Unpromoted | Role::Stopped => {
                self.cluster.rscs[child].priority = -INFINITY;
                self.trace_promotion(child, PromotionSource::Role, -INFINITY);
            }
            Role::Promoted => {}
        }
        let own = self.constraints.locations_of(child).to_vec();
        let of_clone = self.constraints.locations_of(clone).to_vec();
        for ix in own.into_iter().rev().chain(of_clone.into_iter().rev()) {
            let location = &self.constraints[ix];
            if location.role != Role::Promoted {
                continue;
            }
            if let Some((_, value)) = location.nodes.iter().find(|(n, _)| *n == node) {
                let value = *value;
                let sum = score::add(self.cluster.rscs[child].priority, value);
                self.cluster.rscs[child].priority = sum;
                self.trace_promotion(child, PromotionSource::Location(ix), sum);
            }
        }
        for ix in self.colocations().this_with(child) {
            let primary = self.constraints[ix].primary;
            let before = self.cluster.rscs[child].priority;
            self.apply_colocation(child, primary, ix, true);
            let after = self.cluster.rscs[child].priority;
            if after != before {
                self.trace_promotion(child, PromotionSource::Colocation(ix), after);
            }
        }
        self.assignments.set_promotion_priority(child, self.cluster.rscs[child].priority);
        if self.cluster.role(child, false) == Role::Promoted {
            self.assignments.set_promotion_priority(child, INFINITY);
        }
    }

    /// Combines the promotion priorities with the clone's node scores, its dependents' preferences
    /// and its tickets. Then sorts the instances, best candidate first.
    fn sort_for_promotion(&mut self, clone: RscIx) {
        if !self.assignments.begin_promotion_order(clone) {
            return;
        }
        for child in self.cluster.rscs[clone].children.clone() {
            let priority = self.assignments.promotion_priority(child);
            if priority < 0 {
                continue;
            }
            if let Some(node) = self.assignments.single_node(&self.cluster, child)
                && let Some(entry) = self.cluster.rscs[clone].allowed.get_mut(node)
            {
                entry.score = score::add(entry.score, priority);
            }
        }
        self.trace_scores(clone, |_| Source::Promotion);
        let mut nodes = self.cluster.rscs[clone].allowed.clone();
        for ix in self.colocations().with_this(clone) {
            let colocation = &self.constraints[ix];
            if colocation.primary_role != Role::Promoted
                || !self.colocations().has_influence(ix, None)
            {
                continue;
            }
            let factor = colocation.score as f32 / INFINITY as f32;
            let mode = Mode { active: true, nonnegative: true, this_with: false };
            let dependent = colocation.dependent;
            let mut guard = HashSet::from([clone]);
            let nodes = Some(&mut nodes);
            self.colocations().add_colocated(
                dependent,
                clone,
                nodes,
                Some(ix),
                factor,
                mode,
                &mut guard,
            );
        }
        self.cluster.rscs[clone].allowed = nodes;
        self.trace_scores(clone, |_| Source::Promotion);
        let no_ticket = self.constraints.tickets_of(clone).iter().find(|constraint| {
            constraint.role == Role::Promoted
                && self
                    .cluster
                    .tickets
                    .get(&constraint.ticket)
                    .is_some_and(|ticket| !ticket.granted || ticket.standby)
        });
        if let Some(constraint) = no_ticket {
            let source = Source::Ticket(constraint.ticket.clone());
            self.ban_everywhere(clone, &source);
        }
        for child in self.cluster.rscs[clone].children.clone() {
            let node = self.assignments.single_node(&self.cluster, child);
            let r = &self.cluster.rscs[child];
            let priority = if !r.managed && r.next_role == Role::Promoted {
                INFINITY
            } else if let Some(node) = node {
                if self.assignments.promotion_priority(child) < 0 {
                    continue;
                }
                self.cluster.rscs[clone].allowed.get(node).map_or(-INFINITY, |entry| entry.score)
            } else {
                -INFINITY
            };
            if self.assignments.promotion_priority(child) != priority {
                self.trace_promotion(child, PromotionSource::Clone, priority);
            }
            self.assignments.set_promotion_priority(child, priority);
        }
        let mut children = self.cluster.rscs[clone].children.clone();
        stable_sort(children.make_mut(), &mut |a, b| self.cmp_promotion(a, b));
        self.cluster.rscs[clone].children = children;
    }

    fn cmp_promotion(&self, a: RscIx, b: RscIx) -> Ordering {
        let priority = |rsc: RscIx| self.assignments.promotion_priority(rsc);
        priority(b)
            .cmp(&priority(a))
            .then_with(|| self.cluster.role(b, true).cmp(&self.cluster.role(a, true)))
            .then_with(|| self.cmp_instances(a, b))
    }

    fn promote_instances(&mut self, clone: RscIx) {
        // No controller can demote these, and their node is not fenced.
        let is_stranded = |child: &&RscIx| {
            let r = &self.cluster.rscs[**child];
            r.managed
                && r.active.iter().any(|node| self.cluster.nodes[*node].pending)
                && self.cluster.role(**child, true) == Role::Promoted
        };
        let stranded = self.cluster.rscs[clone].children.iter().filter(is_stranded).count() as i32;
        let mut promoted = 0;
        for child in self.cluster.rscs[clone].children.clone() {
            if self.show_scores {
                let node = self.assignments.single_node(&self.cluster, child);
                let r = &self.cluster.rscs[child];
                let line = ScoreLine::Promotion {
                    rsc: r.id.clone(),
                    node: node.map(|node| self.cluster.nodes[node].name.clone()),
                    score: self.assignments.promotion_priority(child),
                };
                self.score_lines.push(line);
            }
            let is_new = stranded > 0 && self.cluster.role(child, true) < Role::Promoted;
            let taken = if is_new { promoted + stranded } else { promoted };
            let done = self.promote_if_possible(clone, child, taken);
            self.trace_verdict(clone, child, taken, done);
            promoted += i32::from(done);
        }
    }

    /// Sets an instance's next role, and returns whether it is promoted. `promoted` is the number
    /// of instances chosen so far.
    fn promote_if_possible(&mut self, clone: RscIx, child: RscIx, promoted: i32) -> bool {
        let wanted = self.assignments.promotion_priority(child) >= 0
            && (promoted < self.cluster.rscs[clone].clone.promoted_max
                || !self.cluster.rscs[clone].managed);
        let frozen = !self.cluster.quorate
            && self.cluster.options.no_quorum == NoQuorum::Freeze
            && self.cluster.role(child, true) < Role::Promoted;
        if wanted
            && !frozen
            && let Some(node) = self.promotable_on(clone, child)
        {
            if let Some(entry) = self.cluster.rscs[clone].allowed.get_mut(node) {
                entry.count += 1;
            }
            for r in self.cluster.tree(child) {
                if self.cluster.rscs[r].next_role == Role::Unknown {
                    self.cluster.rscs[r].next_role = Role::Promoted;
                }
            }
            return true;
        }
        self.set_unpromoted(child);
        false
    }

    fn set_unpromoted(&mut self, rsc: RscIx) {
        for r in self.cluster.tree(rsc) {
            let assigned = self.assignments.node(r).is_some()
                || (self.cluster.rscs[r].variant != Variant::Primitive
                    && !self.assignments.nodes(&self.cluster, r).is_empty());
            self.cluster.rscs[r].next_role =
                if assigned { Role::Unpromoted } else { Role::Stopped };
        }
    }

    /// The instance's node, if the instance and all its members can be promoted.
    fn promotable_on(&self, clone: RscIx, child: RscIx) -> Option<NodeIx> {
        for descendant in self.cluster.tree(child) {
            if descendant != child && self.promotable_here(clone, descendant).is_none() {
                return None;
            }
        }
        self.promotable_here(clone, child)
    }

    /// Like [`Self::promotable_on`], but without checking the members.
    fn promotable_here(&self, clone: RscIx, rsc: RscIx) -> Option<NodeIx> {
        let node = self.assignments.single_node(&self.cluster, rsc)?;
        let r = &self.cluster.rscs[rsc];
        if !r.managed {
            if self.cluster.role(rsc, true) < Role::Promoted {
                return None;
            }
        } else {
            if r.priority < 0 {
                return None;
            }
            let launcher = self.cluster.guest_launcher(node);
            if !self.cluster.available(node, None)
                || launcher.is_some_and(|launcher| self.assignments.node(launcher).is_none())
            {
                return None;
            }
        }
        let entry = self.cluster.rscs[clone].allowed.get(node)?;
        (entry.count < self.cluster.rscs[clone].clone.promoted_node_max || !r.managed)
            .then_some(node)
    }
}
