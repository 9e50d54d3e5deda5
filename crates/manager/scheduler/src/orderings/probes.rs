//! Orders probes before the actions that depend on their results.
//! Source: `spec/scheduler-actions.md` §11.3.

use hashbrown::HashSet;

use crate::Scheduler;
use crate::action::{Ordering, flag, rel};
use crate::ids::{ActIx, Id, RscIx};
use crate::model::{Role, Variant};
use crate::text::op_key;

impl Scheduler {
    pub(crate) fn order_probes(&mut self, orderings: &[Ordering]) {
        let leaves: Vec<RscIx> =
            self.cluster.top.iter().flat_map(|top| self.cluster.leaves(*top)).collect();
        let mut relevant = None;
        for rsc in leaves {
            self.order_probes_of(rsc, &mut relevant);
        }
        for ordering in orderings {
            self.order_probe_as_stop(ordering);
        }
    }

    /// Marks, by action index, the actions of primitives that could restart and everything ordered
    /// before them. Searching only these keeps long chains of stopped resources cheap.
    fn actions_before_restarts(&self) -> Vec<bool> {
        let mut pending = Vec::new();
        for rsc in self.cluster.rscs.ids().filter(|rsc| self.cluster.is_primitive(*rsc)) {
            let id = &self.cluster.rscs[rsc].id;
            if ["stop", "demote"]
                .iter()
                .any(|task| self.actions.with_key(rsc, &op_key(id, task, 0)).is_some())
            {
                pending.extend_from_slice(self.actions.of(rsc));
            }
        }
        let mut marked = vec![false; self.actions.len()];
        while let Some(ix) = pending.pop() {
            if !std::mem::replace(&mut marked[ix.index()], true) {
                pending.extend(self.actions[ix].before.iter().map(|relation| relation.action));
            }
        }
        marked
    }

    /// Orders a resource's probes before the instance starts and the restarts that depend on them.
    /// `relevant` caches [`Self::actions_before_restarts`], which is only needed if there are
    /// probes.
    fn order_probes_of(&mut self, rsc: RscIx, relevant: &mut Option<Vec<bool>>) {
        let key = self.actions.task_key(rsc, "monitor");
        let mut visited = HashSet::new();
        for probe in self.actions.find(rsc, &key, None) {
            let relevant = relevant.get_or_insert_with(|| self.actions_before_restarts());
            let after = self.actions[probe].after.clone();
            for relation in after.iter().rev() {
                self.order_instance_starts(probe, relation.action, relation.flags);
                visited.clear();
                self.order_restarts(probe, relation.action, relevant, &mut visited);
            }
        }
    }

    /// If a clone's probe cannot run, its inactive instances must not start.
    fn order_instance_starts(&mut self, probe: ActIx, after: ActIx, flags: u32) {
        let action = &self.actions[after];
        let Some(clone) = action.rsc else { return };
        if self.cluster.rscs[clone].variant < Variant::Clone
            || action.task != "start"
            || self.actions[probe].rsc.is_none_or(|rsc| self.cluster.top_below_bundle(rsc) != clone)
            || self.actions[probe].is(flag::RUNNABLE)
            || flags & rel::FIRST_BLOCKS_THEN != 0
        {
            return;
        }
        let following: Vec<ActIx> = action.after.iter().rev().map(|r| r.action).collect();
        for then in following {
            let Some(rsc) = self.actions[then].rsc else { continue };
            if !self.cluster.rscs[rsc].active.is_empty()
                || self.cluster.top_below_bundle(rsc) != clone
                || self.actions[then].task != "start"
            {
                continue;
            }
            self.relate(probe, then, rel::ORDERED | rel::FIRST_BLOCKS_THEN);
        }
    }

    /// Orders a probe before the stops and demotions that its result could cause. Searches
    /// recursively from `after`, an action that is ordered after the probe.
    fn order_restarts(
        &mut self,
        probe: ActIx,
        after: ActIx,
        relevant: &[bool],
        visited: &mut HashSet<ActIx>,
    ) {
        let Some(probed) = self.actions[probe].rsc else { return };
        if !relevant[after.index()] || !visited.insert(after) {
            return;
        }
        let rsc = self.actions[after].rsc;
        let mut compatible = None;
        let mut interleaved = false;
        if let Some(rsc) = rsc {
            if self.cluster.rscs[rsc].variant == Variant::Primitive && rsc != probed {
                let reverse = match self.actions[after].task.as_str() {
                    "start" => Some("stop"),
                    "promote" => Some("demote"),
                    _ => None,
                };
                if let Some(reverse) = reverse {
                    let key = self.actions.task_key(rsc, reverse);
                    for then in self.actions.find(rsc, &key, None) {
                        if self.actions[then].not(flag::PSEUDO) {
                            self.relate(probe, then, rel::ORDERED);
                        }
                    }
                }
            }
            if self.cluster.rscs[rsc].variant >= Variant::Clone
                && self.meta_is_true(rsc, "interleave")
            {
                interleaved = true;
                compatible = self.compatible_instance(probed, rsc, Role::Unknown, false);
            }
        }
        // The list only grows, and relations added during the loop are deliberately skipped.
        for at in (0..self.actions[after].after.len()).rev() {
            let relation = self.actions[after].after[at];
            let next = relation.action;
            let follows = if relation.flags & rel::FIRST_IMPLIES_THEN != 0 {
                true
            } else if let (Some(rsc), Some(child)) = (rsc, self.actions[next].rsc) {
                // The clone inside a bundle is reached only through the containers.
                self.cluster.rscs[child].variant != Variant::Clone
                    && self.cluster.rscs[probed].parent != Some(rsc)
                    && self.cluster.rscs[child].parent == Some(rsc)
                    && (!interleaved || compatible == Some(child))
            } else {
                false
            };
            if follows {
                self.order_restarts(probe, next, relevant, visited);
            }
        }
    }

    /// Actions ordered after a stop also wait for the probe, which may show that the stop is
    /// needed.
    fn order_probe_as_stop(&mut self, ordering: &Ordering) {
        let Some(first) = ordering.first.rsc else { return };
        if ordering.flags == rel::NONE || ordering.then.rsc == Some(first) {
            return;
        }
        // Comparing in place avoids building a key for each ordering.
        let is_stop_of = |key: &str, rsc: RscIx| {
            key.strip_prefix(&*self.cluster.rscs[rsc].id) == Some("_stop_0")
        };
        let is_stop = match (ordering.first.action, &ordering.first.key) {
            (Some(action), _) => self.actions[action].task == "stop",
            (None, Some(key)) => is_stop_of(key, first),
            (None, None) => false,
        };
        if !is_stop {
            return;
        }
        let then_stops = match (ordering.then.action, ordering.then.rsc, &ordering.then.key) {
            (Some(action), ..) => self.actions[action].task == "stop",
            (None, Some(rsc), Some(key)) => is_stop_of(key, rsc),
            _ => false,
        };
        let launcher = self.cluster.rscs[first].launcher;
        if launcher.is_some() && launcher == ordering.then.rsc && then_stops {
            return;
        }
        let monitor = self.actions.task_key(first, "monitor");
        let probes = self.actions.find(first, &monitor, None);
        if probes.is_empty() {
            return;
        }
        // Orderings of exactly these kinds are copied unchanged.
        let exact = [rel::IF_REQUIRED_ON_SAME_NODE, rel::IF_ON_SAME_NODE_OR_TARGET];
        let flags = if exact.contains(&ordering.flags) {
            ordering.flags
        } else {
            rel::ORDERED | (ordering.flags & (rel::IF_FIRST_UNMIGRATABLE | rel::IF_ON_SAME_NODE))
        };
        let thens = match (ordering.then.action, ordering.then.rsc, &ordering.then.key) {
            (Some(action), ..) => vec![action],
            (None, Some(rsc), Some(key)) => self.actions.find(rsc, key, None),
            _ => Vec::new(),
        };
        for probe in &probes {
            for then in &thens {
                let (p, t) = (&self.actions[*probe], &self.actions[*then]);
                let same_node = p.node == t.node;
                // Unfencing a node precedes its probes.
                if t.task == "stonith"
                    && t.meta.get("stonith_action").is_some_and(|a| a == "on")
                    && same_node
                {
                    continue;
                }
                if t.task == "do_shutdown" && !same_node {
                    continue;
                }
                self.relate(*probe, *then, flags);
            }
        }
    }
}
