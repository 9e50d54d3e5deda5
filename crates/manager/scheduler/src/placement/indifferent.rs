//! Finds trees of mandatory colocations whose resources are *indifferent*: they have no node
//! preferences.
//!
//! Every primary collects the preferences of all its direct and indirect dependents, which takes
//! quadratic time in a chain. In such a tree, only the first dependent can change a score.

use hashbrown::HashMap;

use crate::Cluster;
use crate::constraint_table::{Constraints, Side};
use crate::ids::RscIx;
use crate::model::Variant;
use crate::score::INFINITY;

/// Finds each indifferent resource whose direct and indirect dependents are also indifferent and
/// allowed on the same nodes. The search starts at resources without dependents, so resources in a
/// cycle are never returned.
pub(super) fn find(cluster: &Cluster, constraints: &Constraints) -> Vec<RscIx> {
    let mut found = Vec::new();
    let dependents = |rsc: RscIx| constraints.colocations_of(rsc, Side::WithThis).len();
    let mut ready = cluster.top.to_vec();
    ready.retain(|rsc| dependents(*rsc) == 0);
    let mut found_dependents: HashMap<RscIx, usize> = HashMap::new();
    while let Some(rsc) = ready.pop() {
        let Some(primary) = primary_of_indifferent(cluster, constraints, rsc) else { continue };
        found.push(rsc);
        let nodes = |rsc: RscIx| cluster.rscs[rsc].allowed.keys();
        if nodes(rsc).eq(nodes(primary)) {
            let count = found_dependents.entry(primary).or_default();
            *count += 1;
            if *count == dependents(primary) {
                ready.push(primary);
            }
        }
    }
    found
}

/// The primary of a plain primitive that has a score of 0 on all its nodes, and whose only
/// colocation as a dependent requires the same node.
fn primary_of_indifferent(
    cluster: &Cluster,
    constraints: &Constraints,
    rsc: RscIx,
) -> Option<RscIx> {
    let [ix] = constraints.colocations_of(rsc, Side::ThisWith) else { return None };
    let (colocation, r) = (&constraints[*ix], &cluster.rscs[rsc]);
    let is_indifferent = colocation.score == INFINITY
        && colocation.node_attribute == "#uname"
        && r.variant == Variant::Primitive
        && r.parent.is_none()
        && !r.is_connection
        && !r.meta.contains_key("container-attribute-target")
        && r.allowed.iter().all(|(_, entry)| entry.score == 0);
    is_indifferent.then_some(colocation.primary)
}
