//! Says why a plan interrupts healthy resources.

use std::collections::BTreeMap;

use events::{Cause, Step};

use crate::Plan;
use crate::explain::cause;
use crate::summary::Item;
use crate::text::base_id;

/// Pacemaker's reason for every stop of a resource that has no node.
const NO_NODE: &str = "node availability";

/// Adds the causes to the reasons of `steps`, which are the first of the plan's changes. Returns
/// the cause for each resource.
pub(super) fn add(plan: &Plan, steps: &mut [Step]) -> BTreeMap<String, Cause> {
    let state = plan.cluster();
    let (mut causes, mut unexplained) = (BTreeMap::new(), Vec::new());
    // A failure or an order can also move resources that it does not name.
    let mut has_other_cause = !state.quorate || state.options.stop_all;
    for (item, step) in plan.changes.iter().zip(steps) {
        let Item::Rsc(change) = item else {
            has_other_cause = true;
            continue;
        };
        let node = |name: &Option<String>| state.node_by_name(name.as_deref()?);
        let (Some(rsc), Some(from)) = (state.find_resource(&change.rsc), node(&change.from)) else {
            continue;
        };
        has_other_cause |= state.rscs[rsc].failed
            || state.nodes[from].unusable().is_some()
            || state.why_not_enabled(rsc).is_some();
        if change.blocked || !matches!(change.verb, "Stop" | "Move" | "Demote" | "Migrate") {
            continue;
        }
        let id = base_id(&change.rsc).to_owned();
        match cause::find(plan, rsc, from, node(&change.to)) {
            Some((cause, why)) => {
                let other = step.reason.take().filter(|it| it != NO_NODE);
                step.reason = Some(why + &other.map(|it| format!("; {it}")).unwrap_or_default());
                causes.entry(id).or_insert(cause);
            }
            None => unexplained.push(id),
        }
    }
    if causes.is_empty() && !has_other_cause {
        causes.extend(unexplained.into_iter().map(|id| (id, Cause::Unknown)));
    }
    causes
}
