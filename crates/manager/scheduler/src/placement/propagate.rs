//! Accumulates the node preferences of resources along chains of colocations.
//! Source: `spec/scheduler-placement.md` §5.3–5.5.

use std::borrow::Cow;

use ecow::EcoString;
use hashbrown::HashSet;

use super::lists::Colocations;
use crate::ids::{ColIx, NodeIx, NodeTable, RscIx};
use crate::model::{Role, Variant};
use crate::score::{self, INFINITY, SENTINEL};

/// Options for [`Colocations::add_colocated`].
#[derive(Clone, Copy, Default)]
pub(crate) struct Mode {
    /// Never turn a usable node into an unusable one.
    pub nonnegative: bool,
    /// Skip a resource whose preferences would leave no usable node.
    pub active: bool,
    /// Follow colocations towards primaries instead of dependents.
    pub this_with: bool,
}

impl<'a> Colocations<'a> {
    /// The value of a colocation's node attribute for a resource on a node.
    pub(crate) fn attr(&self, node: NodeIx, name: &str, rsc: RscIx) -> Option<&'a EcoString> {
        // For colocations, a bundled resource is located on the host of its container.
        let outer = self.cluster.top_below_bundle(rsc);
        let inner = self.cluster.rscs[outer]
            .parent
            .is_some_and(|bundle| self.cluster.rscs[bundle].bundle.inner == Some(outer));
        if inner && self.cluster.is_bundle_node(node) {
            return self.assignments.node_attr(self.cluster, node, name, Some("host"), true);
        }
        let target = self.cluster.rscs[rsc].meta.get("container-attribute-target");
        self.assignments.node_attr(self.cluster, node, name, target.map(EcoString::as_str), true)
    }

    /// Adds the preferences of `source` and its colocated resources, scaled by `factor`, to
    /// `nodes`, the scores of `target`. If `nodes` is `None`, starts from the table of `source` and
    /// returns the result. `guard` holds the resources on the current path, to break cycles.
    pub(crate) fn add_colocated(
        &self,
        source: RscIx,
        target: RscIx,
        nodes: Option<&mut NodeTable>,
        colocation: Option<ColIx>,
        factor: f32,
        mut mode: Mode,
        guard: &mut HashSet<RscIx>,
    ) -> Option<NodeTable> {
        let r = &self.cluster.rscs[source];
        if r.variant == Variant::Group {
            let member = if nodes.as_ref().is_none_or(|n| n.is_empty()) {
                r.children.last()
            } else {
                r.children.first()
            };
            let member = *member?;
            return self.add_colocated(member, target, nodes, colocation, factor, mode, guard);
        }
        if !guard.insert(source) {
            return None;
        }
        let target = if nodes.is_none() { source } else { target };
        let mut work = match (&nodes, colocation) {
            (Some(nodes), Some(colocation)) => {
                let mut work = (**nodes).clone();
                let only_positive = mode.nonnegative;
                self.add_matching(&mut work, source, target, colocation, factor, only_positive);
                work
            }
            _ => r.allowed.clone(),
        };
        if self.cluster.any_available(&work) {
            // The rest of the chain cannot change any score if the dependents have no node
            // preferences, or if the factor, which shrinks with every optional colocation, has
            // underflowed to zero.
            let is_complete = factor == 1.0
                && !mode.nonnegative
                && !mode.this_with
                && self.assignments.has_indifferent_dependents(source);
            let list = if factor == 0.0 || is_complete {
                Vec::new()
            } else if mode.this_with {
                self.this_with(source)
            } else {
                self.with_this(source)
            };
            mode.active = true;
            for ix in list {
                let other = if mode.this_with {
                    self.constraints[ix].primary
                } else {
                    if !self.has_influence(ix, None) {
                        continue;
                    }
                    self.constraints[ix].dependent
                };
                let nested = factor * self.constraints[ix].score as f32 / INFINITY as f32;
                self.add_colocated(other, target, Some(&mut work), Some(ix), nested, mode, guard);
            }
        } else if mode.active {
            guard.remove(&source);
            return None;
        }
        if mode.nonnegative {
            for entry in work.values_mut() {
                if entry.score == SENTINEL {
                    entry.score = 1;
                }
            }
        }
        guard.remove(&source);
        match nodes {
            Some(nodes) => {
                *nodes = work;
                None
            }
            None => Some(work),
        }
    }

    /// Adds to each node in `work` the [`Self::best_matching`] score of `source`, scaled by
    /// `factor`. With `only_positive`, a positive score that would become negative is set to
    /// [`SENTINEL`], and a score of zero does not become negative.
    fn add_matching(
        &self,
        work: &mut NodeTable,
        source: RscIx,
        target: RscIx,
        ix: ColIx,
        factor: f32,
        only_positive: bool,
    ) {
        let colocation = &self.constraints[ix];
        let attribute = colocation.node_attribute.as_str();
        let table = self.source_table(source, ix);
        for (node, entry) in work.iter_mut() {
            let current = entry.score;
            let score = self.best_matching(&table, source, target, node, attribute);
            if factor < 0.0 && score < 0 {
                let primary_sticks = self.cluster.rscs[colocation.primary].stickiness >= -score;
                if primary_sticks
                    || !self.has_influence(ix, None)
                    || !self.allowed_on_one(colocation.dependent)
                {
                    continue;
                }
            }
            if current == SENTINEL {
                continue;
            }
            let new = score::add(score::share(factor, score), current);
            if only_positive && new < 0 {
                if current > 0 {
                    entry.score = SENTINEL;
                    continue;
                }
                if current == 0 {
                    continue;
                }
            }
            entry.score = new;
        }
    }

    /// The node scores of `source`. Only the first member of a group has the group's location
    /// scores, so they are added here for the other members.
    fn source_table(&self, source: RscIx, ix: ColIx) -> Cow<'_, NodeTable> {
        let r = &self.cluster.rscs[source];
        let colocation = &self.constraints[ix];
        if let Some(parent) = r.parent
            && self.cluster.rscs[parent].variant == Variant::Group
            && colocation.dependent == source
            && colocation.explicit
            && self.cluster.rscs[parent].children.first() != Some(&source)
        {
            let mut table = r.allowed.clone();
            for location in self.constraints.locations_of(parent).iter().rev() {
                let location = &self.constraints[*location];
                if location.role != Role::Unknown && location.role != r.next_role {
                    continue;
                }
                for (node, score) in &location.nodes {
                    if let Some(entry) = table.get_mut(*node) {
                        entry.score = score::add(entry.score, *score);
                    }
                }
            }
            return Cow::Owned(table);
        }
        Cow::Borrowed(&r.allowed)
    }

    /// The highest score in `table` among the available nodes that have the same value of
    /// `attribute` as `node`.
    fn best_matching(
        &self,
        table: &NodeTable,
        source: RscIx,
        target: RscIx,
        node: NodeIx,
        attribute: &str,
    ) -> i32 {
        let bundled = self.cluster.is_bundled(source) || self.cluster.is_bundled(target);
        let named = self.cluster.nodes[node].attrs.contains_key("#uname");
        let uses_hosts = self.cluster.rscs[source].meta.contains_key("container-attribute-target");
        if attribute == "#uname" && named && !bundled && !uses_hosts && !self.cluster.is_guest(node)
        {
            let own = table.get(node).filter(|_| self.cluster.available(node, None));
            return own.map_or(-INFINITY, |entry| entry.score.max(-INFINITY));
        }
        let value = self.attr(node, attribute, target);
        let mut best = -INFINITY;
        for (other, entry) in table.iter() {
            if entry.score > best
                && self.cluster.available(other, None)
                && same_value(value, self.attr(other, attribute, source))
            {
                best = entry.score;
            }
        }
        best
    }

    fn allowed_on_one(&self, rsc: RscIx) -> bool {
        self.cluster.rscs[rsc].allowed.iter().filter(|(_, entry)| entry.score >= 0).count() == 1
    }
}

/// Compares node attribute values case-insensitively. Two missing values are equal.
pub(crate) fn same_value(a: Option<&EcoString>, b: Option<&EcoString>) -> bool {
    match (a, b) {
        (None, None) => true,
        (Some(a), Some(b)) => a.eq_ignore_ascii_case(b),
        _ => false,
    }
}
