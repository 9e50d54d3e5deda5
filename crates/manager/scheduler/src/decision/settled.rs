//! What runs when the scheduler has nothing left to change.

use std::collections::{BTreeMap, BTreeSet};

use events::EventData;

use crate::Plan;
use crate::model::Role;
use crate::summary::Item;
use crate::text::base_id;

/// `None` while something changes, or while the state of a node is unknown.
pub(super) fn event(plan: &Plan) -> Option<EventData> {
    let cluster = plan.cluster();
    if !cluster.quorate
        || plan.changes.iter().any(|it| !matches!(it, Item::Rsc(change) if change.blocked))
        || cluster.nodes.iter().any(|it| it.unclean || it.pending)
    {
        return None;
    }
    let mut running: BTreeMap<String, Vec<String>> = BTreeMap::new();
    let (mut wanted, mut up) = (BTreeSet::new(), BTreeSet::new());
    for rsc in cluster.primitives().filter(|it| !cluster.rscs[*it].fence_device) {
        let r = &cluster.rscs[rsc];
        if r.start_pending || r.pending_action.as_deref().is_some_and(|it| it != "monitor") {
            return None;
        }
        let id = base_id(&r.id);
        if !(r.removed
            || cluster.options.stop_all
            || cluster.is_disabled(rsc)
            || cluster.is_disabled_above(rsc)
            || r.active.is_empty() && cluster.why_dispensable(rsc).is_some())
        {
            wanted.insert(id);
        }
        let has_role = r.orig_role == Role::Promoted
            || !cluster.rscs[cluster.top_below_bundle(rsc)].promotable;
        if has_role && (!r.failed || r.ignore_failure) {
            for node in r.active.iter().map(|it| &cluster.nodes[*it]).filter(|it| it.online) {
                running.entry(node.name.to_string()).or_default().push(id.into());
                up.insert(id);
            }
        }
    }
    let down = wanted.difference(&up).map(|id| (*id).into()).collect();
    Some(EventData::Settled { running, down })
}
