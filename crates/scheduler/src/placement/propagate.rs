//! Accumulates the node preferences of resources along chains of colocations.
//! Source: `spec/scheduler-placement.md` §5.3–5.5.

use std::borrow::Cow;

use ecow::EcoString;
use hashbrown::HashSet;

use crate::Scheduler;
use crate::ids::{ColIx, NodeIx, NodeTable, RscIx};
use crate::model::Variant;
use crate::score::{self, INFINITY, SENTINEL};
use crate::trace::Source;

#[derive(Clone, Copy, Default)]
pub(crate) struct Mode {
    /// Never turn a usable node into an unusable one.
    pub nonnegative: bool,
    /// Do nothing if no node would be left.
    pub active: bool,
    /// Follow colocations towards primaries instead of dependents.
    pub this_with: bool,
}

impl Scheduler {
    /// The value of a colocation's node attribute for a resource on a node.
    pub(crate) fn colocation_attr(
        &self,
        node: NodeIx,
        name: &str,
        rsc: RscIx,
    ) -> Option<&EcoString> {
        // For colocations, a bundled resource is located on the host of its container.
        let outer = self.state.top_below_bundle(rsc);
        let inner = self.state.rscs[outer]
            .parent
            .is_some_and(|bundle| self.state.rscs[bundle].bundle.inner == Some(outer));
        if inner && self.state.is_bundle_node(node) {
            return self.node_attr(node, name, Some("host"), true);
        }
        let target = self.state.rscs[rsc].meta.get("container-attribute-target");
        self.node_attr(node, name, target.map(EcoString::as_str), true)
    }

    /// Adds a dependent's node preferences to the primary that is being assigned.
    pub(crate) fn add_dependent_scores(&mut self, ix: ColIx, primary: RscIx) {
        if !self.has_influence(ix, None) {
            return;
        }
        let colocation = &self.colocations[ix];
        let factor = colocation.score as f32 / INFINITY as f32;
        let mode = Mode {
            active: true,
            nonnegative: self.state.rscs[primary].variant == Variant::Clone,
            this_with: false,
        };
        let dependent = colocation.dependent;
        let mut nodes = std::mem::take(&mut self.state.rscs[primary].allowed);
        // Work on a copy, because propagation may also read the primary's own table.
        self.state.rscs[primary].allowed = nodes.clone();
        let guard = &mut HashSet::new();
        self.add_colocated(dependent, primary, Some(&mut nodes), Some(ix), factor, mode, guard);
        self.state.rscs[primary].allowed = nodes;
        self.trace_scores(primary, |_| Source::Dependents(ix));
    }

    /// Adds the preferences of `source` and its colocated resources to `nodes`. If `nodes` is
    /// `None`, starts from the table of `source` and returns the result. `guard` holds the
    /// resources on the current path, to break cycles.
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
        let r = &self.state.rscs[source];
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
        if self.any_available(&work) {
            // The factor shrinks with every optional colocation. Once it has underflowed to zero,
            // the rest of the chain cannot change any score.
            let list = if factor == 0.0 {
                Vec::new()
            } else if mode.this_with {
                self.this_with(source)
            } else {
                self.with_this(source)
            };
            mode.active = true;
            for ix in list {
                let other = if mode.this_with {
                    self.colocations[ix].primary
                } else {
                    if !self.has_influence(ix, None) {
                        continue;
                    }
                    self.colocations[ix].dependent
                };
                let nested = factor * self.colocations[ix].score as f32 / INFINITY as f32;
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

    fn add_matching(
        &self,
        work: &mut NodeTable,
        source: RscIx,
        target: RscIx,
        ix: ColIx,
        factor: f32,
        only_positive: bool,
    ) {
        let colocation = &self.colocations[ix];
        let attribute = colocation.node_attribute.as_str();
        let table = self.source_table(source, ix);
        for (node, entry) in work.iter_mut() {
            let current = entry.score;
            let score = self.best_matching(&table, source, target, node, attribute);
            if factor < 0.0 && score < 0 {
                let primary_sticks = self.state.rscs[colocation.primary].stickiness >= -score;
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
        let r = &self.state.rscs[source];
        let colocation = &self.colocations[ix];
        if let Some(parent) = r.parent
            && self.state.rscs[parent].variant == Variant::Group
            && colocation.dependent == source
            && colocation.explicit
            && self.state.rscs[parent].children.first() != Some(&source)
        {
            let mut table = r.allowed.clone();
            for location in self.state.rscs[parent].locations.iter().rev() {
                for (node, score) in &self.locations[*location].nodes {
                    if let Some(entry) = table.get_mut(*node) {
                        entry.score = score::add(entry.score, *score);
                    }
                }
            }
            return Cow::Owned(table);
        }
        Cow::Borrowed(&r.allowed)
    }

    fn best_matching(
        &self,
        table: &NodeTable,
        source: RscIx,
        target: RscIx,
        node: NodeIx,
        attribute: &str,
    ) -> i32 {
        let bundled = self.state.is_bundled(source) || self.state.is_bundled(target);
        let named = self.state.nodes[node].attrs.contains_key("#uname");
        if attribute == "#uname" && named && !bundled && !self.state.is_guest(node) {
            let own = table.get(node).filter(|_| self.state.available(node, None, false));
            return own.map_or(-INFINITY, |entry| entry.score.max(-INFINITY));
        }
        let value = self.colocation_attr(node, attribute, target);
        let mut best = -INFINITY;
        for (other, entry) in table.iter() {
            if entry.score > best
                && self.state.available(other, None, false)
                && same_value(value, self.colocation_attr(other, attribute, source))
            {
                best = entry.score;
            }
        }
        best
    }

    fn allowed_on_one(&self, rsc: RscIx) -> bool {
        self.state.rscs[rsc].allowed.iter().filter(|(_, entry)| entry.score >= 0).count() == 1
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
