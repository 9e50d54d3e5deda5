//! Applies a colocation to its dependent, based on where the primary was assigned.
//! Source: `spec/scheduler-placement.md` §4 and §7.

use ecow::{EcoString, EcoVec};
use hashbrown::HashSet;

use super::propagate::{Mode, same_value};
use crate::Scheduler;
use crate::ids::{ColIx, NodeIx, RscIx};
use crate::model::{Role, Variant};
use crate::score::{self, INFINITY};
use crate::trace::{DecisionKind, Source};

/// What a colocation changes for the dependent.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Affects {
    Nothing,
    Location,
    Role,
}

impl Scheduler {
    /// Applies a colocation; returns what it adds to the dependent's priority.
    ///
    /// With `for_dependent`, this first resolves the dependent to primitives. Without it, that has
    /// been done, and this resolves the primary.
    pub(crate) fn apply_colocation(
        &mut self,
        dependent: RscIx,
        primary: RscIx,
        ix: ColIx,
        for_dependent: bool,
    ) -> i32 {
        if for_dependent {
            return match self.cluster.rscs[dependent].variant {
                Variant::Primitive => self.apply_colocation(dependent, primary, ix, false),
                Variant::Group => self.apply_dependent_group(dependent, primary, ix),
                Variant::Clone | Variant::Bundle => 0,
            };
        }
        match self.cluster.rscs[primary].variant {
            Variant::Primitive => match self.colocation_affects(dependent, primary, ix, false) {
                Affects::Nothing => 0,
                Affects::Location => {
                    self.apply_primary_scores(dependent, primary, ix);
                    0
                }
                Affects::Role => self.apply_primary_priority(dependent, primary, ix),
            },
            Variant::Group => self.apply_primary_group(dependent, primary, ix),
            Variant::Clone => self.apply_primary_clone(dependent, primary, ix),
            Variant::Bundle => self.apply_primary_bundle(dependent, primary, ix),
        }
    }

    /// Adds a dependent's node preferences to the primary that is being assigned.
    pub(crate) fn add_dependent_scores(&mut self, ix: ColIx, primary: RscIx) {
        if !self.colocations().has_influence(ix, None) {
            return;
        }
        let colocation = &self.constraints[ix];
        let factor = colocation.score as f32 / INFINITY as f32;
        let mode = Mode {
            active: true,
            nonnegative: self.cluster.rscs[primary].variant == Variant::Clone,
            this_with: false,
        };
        let dependent = colocation.dependent;
        let mut nodes = std::mem::take(&mut self.cluster.rscs[primary].allowed);
        // Work on a copy, because propagation may also read the primary's own table.
        self.cluster.rscs[primary].allowed = nodes.clone();
        let guard = &mut HashSet::new();
        self.colocations().add_colocated(
            dependent,
            primary,
            Some(&mut nodes),
            Some(ix),
            factor,
            mode,
            guard,
        );
        self.cluster.rscs[primary].allowed = nodes;
        self.trace_scores(primary, |_| Source::Dependents(ix));
    }

    /// Applies a colocation whose dependent is a group.
    fn apply_dependent_group(&mut self, group: RscIx, primary: RscIx, ix: ColIx) -> i32 {
        if self.cluster.rscs[group].colocated {
            let Some(first) = self.cluster.rscs[group].children.first().copied() else { return 0 };
            let delta = self.apply_colocation(first, primary, ix, true);
            if delta != 0 {
                self.cluster.rscs[group].priority =
                    score::add(self.cluster.rscs[group].priority, delta);
            }
            return delta;
        }
        if self.constraints[ix].score >= INFINITY {
            return 0;
        }
        let mut sum = 0;
        for member in self.cluster.rscs[group].children.clone() {
            let delta = self.apply_colocation(member, primary, ix, false);
            sum = score::add(sum, delta);
        }
        if sum != 0 {
            self.cluster.rscs[group].priority = score::add(self.cluster.rscs[group].priority, sum);
        }
        sum
    }

    fn apply_primary_group(&mut self, dependent: RscIx, group: RscIx, ix: ColIx) -> i32 {
        if self.assignments.is_open(group) {
            return 0;
        }
        let mandatory = self.constraints[ix].score >= INFINITY;
        let members = self.cluster.rscs[group].children.clone();
        if self.cluster.rscs[group].colocated {
            let member = if mandatory { members.last() } else { members.first() };
            return member.map_or(0, |m| self.apply_colocation(dependent, *m, ix, false));
        }
        if mandatory {
            return 0;
        }
        members
            .into_iter()
            .fold(0, |sum, m| score::add(sum, self.apply_colocation(dependent, m, ix, false)))
    }

    fn per_node_max(&self, rsc: RscIx) -> i32 {
        match self.cluster.rscs[rsc].variant {
            Variant::Bundle => self.cluster.rscs[rsc].bundle.replicas_per_host,
            _ => self.cluster.rscs[rsc].clone.clone_node_max,
        }
    }

    fn interleaves(&self, ix: ColIx) -> bool {
        let colocation = &self.constraints[ix];
        let dependent = colocation.dependent;
        matches!(self.cluster.rscs[dependent].variant, Variant::Clone | Variant::Bundle)
            && self.meta_is_true(dependent, "interleave")
            && self.per_node_max(dependent) == self.per_node_max(colocation.primary)
    }

    fn apply_primary_clone(&mut self, dependent: RscIx, clone: RscIx, ix: ColIx) -> i32 {
        if self.assignments.is_open(clone) {
            return 0;
        }
        let colocation = self.constraints[ix].clone();
        if self.cluster.rscs[clone].promotable && colocation.primary_role != Role::Unknown {
            if self.assignments.is_open(dependent) {
                self.apply_promoted_location(dependent, clone, ix);
                return 0;
            }
            if colocation.dependent_role == Role::Promoted {
                return self.apply_promoted_priority(dependent, clone, ix);
            }
        }
        if self.interleaves(ix) {
            match self.compatible_instance(dependent, clone, Role::Unknown, false) {
                Some(instance) => return self.apply_colocation(dependent, instance, ix, true),
                None if colocation.score >= INFINITY => {
                    self.trace_decision(
                        dependent,
                        DecisionKind::NoColocatedInstance(ix),
                        &[],
                        None,
                        None,
                    );
                    self.assign_to(dependent, None, true, true);
                    return 0;
                }
                None => return 0,
            }
        }
        if colocation.score >= INFINITY {
            let mut nodes = Vec::new();
            for instance in self.cluster.rscs[clone].children.clone() {
                if let Some(node) = self.assignments.single_node(&self.cluster, instance)
                    && !self.cluster.any_in(instance, &|r| r.blocked)
                {
                    nodes.push(node);
                }
            }
            self.restrict_to_nodes(dependent, &nodes, ix);
            return 0;
        }
        self.cluster.rscs[clone]
            .children
            .clone()
            .into_iter()
            .fold(0, |sum, i| score::add(sum, self.apply_colocation(dependent, i, ix, false)))
    }

    /// Bans the dependent from every node that matches none of `nodes`.
    fn restrict_to_nodes(&mut self, dependent: RscIx, nodes: &[NodeIx], ix: ColIx) {
        let colocation = self.constraints[ix].clone();
        let attribute = colocation.node_attribute.as_str();
        // Pacemaker 3 ignores the attribute here and requires the node of an instance.
        let by_attribute = attribute != "#uname" && self.cluster.is_pacemaker_2();
        for node in self.cluster.in_order(&self.cluster.rscs[dependent].allowed) {
            // Nodes without the attribute match only themselves. Seen with Pacemaker 2.1.5.
            let value = self.colocations().attr(node, attribute, dependent);
            let matches = nodes.iter().any(|other| {
                let theirs = || self.colocations().attr(*other, attribute, colocation.primary);
                *other == node || (by_attribute && value.is_some() && same_value(value, theirs()))
            });
            if !matches && let Some(entry) = self.cluster.rscs[dependent].allowed.get_mut(node) {
                entry.score = -INFINITY;
            }
        }
        self.trace_scores(dependent, |_| Source::With(ix));
    }

    fn apply_primary_bundle(&mut self, dependent: RscIx, bundle: RscIx, ix: ColIx) -> i32 {
        if self.assignments.is_open(bundle) {
            return 0;
        }
        let colocation = self.constraints[ix].clone();
        if matches!(
            self.cluster.rscs[colocation.dependent].variant,
            Variant::Clone | Variant::Bundle
        ) {
            match self.compatible_container(dependent, bundle) {
                Some(container) => {
                    return self.apply_colocation(dependent, container, ix, true);
                }
                None if colocation.score >= INFINITY => {
                    self.trace_decision(
                        dependent,
                        DecisionKind::NoColocatedInstance(ix),
                        &[],
                        None,
                        None,
                    );
                    self.assign_to(dependent, None, true, true);
                }
                None => {}
            }
            return 0;
        }
        let mut nodes = Vec::new();
        let mut sum = 0;
        for replica in self.cluster.rscs[bundle].bundle.replicas.clone() {
            if colocation.score < INFINITY {
                let delta = self.apply_colocation(dependent, replica.container, ix, false);
                sum = score::add(sum, delta);
                continue;
            }
            let promoted_only = colocation.primary_role == Role::Promoted;
            let promoted = replica
                .child
                .is_some_and(|child| self.cluster.role(child, false) >= Role::Promoted);
            if let Some(node) = self.assignments.single_node(&self.cluster, replica.container)
                && !self.cluster.any_in(replica.container, &|r| r.blocked)
                && (!promoted_only || promoted)
            {
                nodes.push(node);
            }
        }
        if colocation.score >= INFINITY {
            self.restrict_to_nodes(dependent, &nodes, ix);
        }
        sum
    }

    /// The bundle's container on the dependent's assigned node or, if it has none, on the best of
    /// its allowed nodes that has a container.
    fn compatible_container(&self, dependent: RscIx, bundle: RscIx) -> Option<RscIx> {
        let container_on = |node: NodeIx| {
            // A bundle node stands for the host of its container.
            let host = match self.cluster.guest_launcher(node) {
                Some(container) if self.cluster.is_bundle_node(node) => {
                    self.assignments.node(container)?
                }
                _ => node,
            };
            self.cluster.rscs[bundle]
                .bundle
                .replicas
                .iter()
                .map(|r| r.container)
                .filter(|c| !self.cluster.rscs[*c].blocked)
                .find(|c| self.assignments.single_node(&self.cluster, *c) == Some(host))
        };
        if let Some(node) = self.assignments.single_node(&self.cluster, dependent) {
            return container_on(node);
        }
        self.sorted_nodes(&self.cluster.rscs[dependent].allowed, None)
            .into_iter()
            .find_map(container_on)
    }

    /// Finds the instance of a clone or bundle to pair with `match_rsc`. `Role::Unknown` matches
    /// any role. `current` selects current nodes and roles instead of planned ones. Source: §7.
    pub(crate) fn compatible_instance(
        &self,
        match_rsc: RscIx,
        collective: RscIx,
        role: Role,
        current: bool,
    ) -> Option<RscIx> {
        if let Some(node) = self.assignments.location(&self.cluster, match_rsc, current) {
            return self.instance_on(collective, node, role, current, None);
        }
        self.sorted_nodes(&self.cluster.rscs[match_rsc].allowed, None)
            .into_iter()
            .find_map(|node| self.instance_on(collective, node, role, current, None))
    }

    fn instances_of(&self, collective: RscIx) -> EcoVec<RscIx> {
        match self.cluster.rscs[collective].variant {
            Variant::Bundle => {
                self.cluster.rscs[collective].bundle.replicas.iter().map(|r| r.container).collect()
            }
            _ => self.cluster.rscs[collective].children.clone(),
        }
    }

    /// An unblocked instance in `role` on `node`, or on a node with the same value of `attribute`.
    fn instance_on(
        &self,
        collective: RscIx,
        node: NodeIx,
        role: Role,
        current: bool,
        attribute: Option<&str>,
    ) -> Option<RscIx> {
        self.instances_of(collective).into_iter().find(|instance| {
            if role != Role::Unknown && self.cluster.role(*instance, current) != role {
                return false;
            }
            if self.cluster.any_in(*instance, &|r| r.blocked) {
                return false;
            }
            let Some(there) = self.assignments.location(&self.cluster, *instance, current) else {
                return false;
            };
            there == node
                || attribute.is_some_and(|name| {
                    name != "#uname"
                        && same_value(
                            self.colocations().attr(there, name, *instance),
                            self.colocations().attr(node, name, *instance),
                        )
                })
        })
    }

    // --- primitives ---------------------------------------------------------------------------

    /// What a colocation changes at this point of placement. With `preview`, the primary need not
    /// be assigned yet, and the dependent may be assigned already. Source: §4.1.
    pub(crate) fn colocation_affects(
        &self,
        dependent: RscIx,
        primary: RscIx,
        ix: ColIx,
        preview: bool,
    ) -> Affects {
        let colocation = &self.constraints[ix];
        if !preview && self.assignments.is_open(primary) {
            return Affects::Nothing;
        }
        let dependent_rsc = self.role_holder(dependent);
        let primary_rsc = self.role_holder(primary);
        if colocation.dependent_role >= Role::Unpromoted
            && self.cluster.rscs[dependent_rsc]
                .parent
                .is_some_and(|p| self.cluster.rscs[p].promotable)
            && !self.assignments.is_open(dependent_rsc)
        {
            return Affects::Role;
        }
        if !preview && !self.assignments.is_open(dependent) {
            return Affects::Nothing;
        }
        let role_fits = |role: Role, rsc: RscIx| {
            role == Role::Unknown || role == self.cluster.rscs[rsc].next_role
        };
        if !role_fits(colocation.dependent_role, dependent_rsc)
            || !role_fits(colocation.primary_role, primary_rsc)
        {
            return Affects::Nothing;
        }
        Affects::Location
    }

    /// The resource whose role applies. For a replica's container, this is the resource inside.
    fn role_holder(&self, rsc: RscIx) -> RscIx {
        if self.cluster.rscs[rsc].replica_container {
            self.child_of_container(rsc).unwrap_or(rsc)
        } else {
            rsc
        }
    }

    fn child_of_container(&self, container: RscIx) -> Option<RscIx> {
        let bundle = self.cluster.rscs[container].parent?;
        self.cluster.rscs[bundle].bundle.replicas.iter().find(|r| r.container == container)?.child
    }

    /// Changes the dependent's node scores according to the primary's node. An optional colocation
    /// is ignored if it would leave no usable node. Source: §4.2.
    fn apply_primary_scores(&mut self, dependent: RscIx, primary: RscIx, ix: ColIx) {
        let colocation = self.constraints[ix].clone();
        let attribute = colocation.node_attribute.as_str();
        let place = self.assignments.node(primary);
        if place.is_none() && colocation.score < 0 {
            return;
        }
        let value: Option<EcoString> =
            place.and_then(|node| self.colocations().attr(node, attribute, primary).cloned());
        let mut work = self.cluster.rscs[dependent].allowed.clone();
        let nodes: Vec<NodeIx> = work.keys().collect();
        for node in nodes {
            let here = self.colocations().attr(node, attribute, dependent);
            let same = same_value(here, value.as_ref());
            let Some(entry) = work.get_mut(node) else { continue };
            if place.is_none() {
                entry.score = score::add(-colocation.score, entry.score);
            } else if same {
                if colocation.score < INFINITY {
                    entry.score = score::add(colocation.score, entry.score);
                }
            } else if colocation.score >= INFINITY {
                entry.score = score::add(-INFINITY, entry.score);
            }
        }
        if colocation.score.abs() >= INFINITY || self.cluster.any_available(&work) {
            self.cluster.rscs[dependent].allowed = work;
            self.trace_scores(dependent, |_| Source::With(ix));
        }
    }

    /// Changes the priority by which an assigned dependent is chosen for promotion, and returns the
    /// amount added. Source: §4.3.
    fn apply_primary_priority(&mut self, dependent: RscIx, primary: RscIx, ix: ColIx) -> i32 {
        let colocation = self.constraints[ix].clone();
        let attribute = colocation.node_attribute.as_str();
        let Some(here) = self.assignments.node(dependent) else { return 0 };
        let there = self.assignments.node(primary);
        if there.is_some()
            && colocation.primary_role != Role::Unknown
            && colocation.primary_role != self.cluster.rscs[self.role_holder(primary)].next_role
        {
            return 0;
        }
        let own = self.colocations().attr(here, attribute, dependent);
        let other = there.and_then(|node| self.colocations().attr(node, attribute, primary));
        let delta = if same_value(own, other) {
            if colocation.dependent_role == Role::Unpromoted {
                -colocation.score
            } else {
                colocation.score
            }
        } else if colocation.score >= INFINITY && colocation.dependent_role == Role::Promoted {
            -INFINITY
        } else {
            return 0;
        };
        self.cluster.rscs[dependent].priority =
            score::add(delta, self.cluster.rscs[dependent].priority);
        delta
    }

    // --- promotable primaries -----------------------------------------------------------------

    /// Changes the dependent's node scores according to the nodes of the clone's instances in the
    /// colocation's primary role. Source: §4.4.
    fn apply_promoted_location(&mut self, dependent: RscIx, clone: RscIx, ix: ColIx) {
        let colocation = self.constraints[ix].clone();
        let attribute = colocation.node_attribute.as_str();
        let mut collected: Vec<(NodeIx, i32)> = Vec::new();
        for instance in self.cluster.rscs[clone].children.clone() {
            let Some(node) = self.assignments.single_node(&self.cluster, instance) else {
                continue;
            };
            if self.cluster.role(instance, false) != colocation.primary_role {
                continue;
            }
            if colocation.score < INFINITY {
                let value = self.colocations().attr(node, attribute, colocation.primary).cloned();
                for other in self.cluster.in_order(&self.cluster.rscs[dependent].allowed) {
                    let same = same_value(
                        self.colocations().attr(other, attribute, dependent),
                        value.as_ref(),
                    );
                    if same && let Some(entry) = self.cluster.rscs[dependent].allowed.get_mut(other)
                    {
                        entry.score = score::add(entry.score, colocation.score);
                    }
                }
            }
            let entry = self
                .cluster
                .leaves(instance)
                .first()
                .and_then(|leaf| self.assignments.placed(*leaf));
            self.trace_scores(dependent, |_| Source::With(ix));
            collected.push((node, entry.map_or(0, |placed| placed.entry.score)));
        }
        if colocation.score < INFINITY
            || (colocation.dependent_role == Role::Promoted
                && colocation.primary_role == Role::Promoted)
        {
            return;
        }
        // As in `restrict_to_nodes`, Pacemaker 3 requires the node of an instance.
        let by_attribute = attribute != "#uname" && self.cluster.is_pacemaker_2();
        for node in self.cluster.in_order(&self.cluster.rscs[dependent].allowed) {
            let found = collected.iter().find(|(other, _)| {
                *other == node
                    || (by_attribute
                        && same_value(
                            self.colocations().attr(*other, attribute, colocation.primary),
                            self.colocations().attr(node, attribute, dependent),
                        ))
            });
            let found = found.copied();
            if let Some(entry) = self.cluster.rscs[dependent].allowed.get_mut(node) {
                entry.score = match found {
                    Some((_, score)) => score::add(entry.score, score),
                    None => -INFINITY,
                };
            }
        }
        self.trace_scores(dependent, |_| Source::With(ix));
    }

    /// Changes the dependent's priority for promotion, according to whether the clone has a
    /// matching instance in the primary role. Returns the amount added. Source: §4.5.
    fn apply_promoted_priority(&mut self, dependent: RscIx, clone: RscIx, ix: ColIx) -> i32 {
        let colocation = self.constraints[ix].clone();
        let attribute = colocation.node_attribute.as_str();
        let role = colocation.primary_role;
        let found = match self.assignments.single_node(&self.cluster, dependent) {
            Some(node) => self.instance_on(clone, node, role, false, Some(attribute)),
            None => self
                .sorted_nodes(&self.cluster.rscs[dependent].allowed, None)
                .into_iter()
                .find_map(|node| self.instance_on(clone, node, role, false, Some(attribute))),
        };
        let delta = if found.is_some() {
            colocation.score
        } else if colocation.score >= INFINITY {
            -INFINITY
        } else {
            return 0;
        };
        self.cluster.rscs[dependent].priority =
            score::add(self.cluster.rscs[dependent].priority, delta);
        delta
    }
}
