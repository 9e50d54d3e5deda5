//! Finds trees of mandatory colocations whose resources have no node preferences.
//!
//! Every primary collects the preferences of all its direct and indirect dependents, which takes
//! quadratic time in a chain. In such a tree, only the first dependent can change a score.

use hashbrown::HashMap;

use crate::Scheduler;
use crate::constraint_table::Side;
use crate::ids::RscIx;
use crate::model::Variant;
use crate::score::INFINITY;

impl Scheduler {
    /// Marks each indifferent resource whose direct and indirect dependents are also indifferent
    /// and allowed on the same nodes. It works upwards from the leaves, so it marks no cycle.
    pub(super) fn mark_indifferent_dependents(&mut self) {
        let dependents = |rsc: RscIx| self.constraints.colocations_of(rsc, Side::WithThis).len();
        let mut ready = self.cluster.top.to_vec();
        ready.retain(|rsc| dependents(*rsc) == 0);
        let mut marked_dependents: HashMap<RscIx, usize> = HashMap::new();
        while let Some(rsc) = ready.pop() {
            let Some(primary) = self.primary_of_indifferent(rsc) else { continue };
            self.assignments.set_indifferent_dependents(rsc);
            let nodes = |rsc: RscIx| self.cluster.rscs[rsc].allowed.keys();
            if nodes(rsc).eq(nodes(primary)) {
                let marked = marked_dependents.entry(primary).or_default();
                *marked += 1;
                if *marked == dependents(primary) {
                    ready.push(primary);
                }
            }
        }
    }

    /// The primary of a plain primitive that has a score of 0 on all its nodes, and whose only
    /// colocation as a dependent requires the same node.
    fn primary_of_indifferent(&self, rsc: RscIx) -> Option<RscIx> {
        let [ix] = self.constraints.colocations_of(rsc, Side::ThisWith) else { return None };
        let (colocation, r) = (&self.constraints[*ix], &self.cluster.rscs[rsc]);
        let is_indifferent = colocation.score == INFINITY
            && colocation.node_attribute == "#uname"
            && r.variant == Variant::Primitive
            && r.parent.is_none()
            && !r.is_connection
            && !r.meta.contains_key("container-attribute-target")
            && r.allowed.iter().all(|(_, entry)| entry.score == 0);
        is_indifferent.then_some(colocation.primary)
    }
}
