//! Why a resource does not run at the end of a simulation.

use std::collections::BTreeMap;
use std::sync::Arc;

use ecow::EcoString;
use xml::Element;

use crate::explain::{blocked_start, explain_resource, list, why_unassigned, why_unmanaged};
use crate::ids::RscIx;
use crate::options::NoQuorum;
use crate::{Input, Plan, PlanOptions, schedule};

/// Explains in one sentence each why these resources do not run. `units` are keys for
/// [`Placement::of`](crate::whatif::Placement::of).
pub fn reasons(
    cib: &Arc<Element>,
    input: Input,
    units: &[EcoString],
) -> BTreeMap<EcoString, String> {
    if units.is_empty() {
        return BTreeMap::new();
    }
    let input = Input { trace: true, ..input };
    let plan = schedule(cib, PlanOptions { input, ..PlanOptions::default() });
    let state = &plan.cluster;
    let mut found: BTreeMap<EcoString, String> = BTreeMap::new();
    for rsc in state.primitives() {
        for unit in [state.unit(rsc)].into_iter().chain(state.service_of(rsc)) {
            if units.contains(&unit) {
                found.entry(unit).or_insert_with(|| why_not_running(&plan, rsc));
            }
        }
    }
    found
}

/// Why a resource does not run (or, running, is not promoted), in a sentence.
fn why_not_running(plan: &Plan, rsc: RscIx) -> String {
    let quorate = plan.cluster.quorate || plan.cluster.options.no_quorum == NoQuorum::Ignore;
    if !quorate && plan.cluster.rscs[rsc].managed && plan.assignments.node(rsc).is_some() {
        return "This partition has no quorum (no-quorum-policy).".into();
    }
    let lost: Vec<String> = plan.cluster.rscs[rsc]
        .active
        .iter()
        .filter(|node| plan.cluster.nodes[**node].unclean)
        .map(|node| plan.cluster.node_name(*node))
        .collect();
    if !lost.is_empty() && plan.cluster.rscs[rsc].managed {
        let why = if quorate { "cannot be fenced" } else { "may not be fenced without quorum" };
        return format!(
            "It may still run on {}, which {why}, so it cannot be started elsewhere.",
            list(&lost)
        );
    }
    match plan.assignments.placed(rsc) {
        _ if !plan.cluster.rscs[rsc].managed => {
            format!("The cluster does not manage it: {}.", why_unmanaged(&plan.cluster, rsc))
        }
        None => why_unassigned(plan, rsc),
        Some(placed) => match blocked_start(plan, rsc, placed.node) {
            Some(why) => {
                let node = &plan.cluster.nodes[placed.node].name;
                format!("It should start on {node}, but cannot: {why}.")
            }
            None => why_not_promoted(plan, rsc),
        },
    }
}

fn why_not_promoted(plan: &Plan, rsc: RscIx) -> String {
    let outcome = plan.trace.as_ref().and_then(|trace| {
        let own = |p: &&crate::trace::Promotion| plan.cluster.is_ancestor(p.rsc, rsc);
        trace.promoted.iter().rev().find(own)
    });
    match outcome {
        Some(outcome) => {
            let report = explain_resource(plan, outcome.rsc, None);
            report
                .promotion
                .map_or_else(String::new, |p| format!("It is not promoted: {}.", p.text))
        }
        None => "It would be started in the next transition.".into(),
    }
}
