//! What is still wrong after an incident.

use std::collections::BTreeSet;

use scheduler::model::Variant;
use scheduler::text::base_id;

use super::Incident;
use crate::model::build;
use crate::{Show, View};

/// The nodes that are away, the failed instances of clones, and the stopped services with the
/// reason. `view` is the current state.
pub fn still_wrong(incident: &Incident, view: &View) -> Vec<String> {
    let sched = &view.sched;
    let absent = sched.nodes.iter().filter(|node| {
        !node.online && (node.expected_up || incident.nodes.iter().any(|it| node.name == *it))
    });
    let mut wrong: Vec<String> =
        absent.map(|node| format!("{} is still away", node.name)).collect();
    wrong.extend((!sched.quorate).then(|| "there is no quorum".to_owned()));
    wrong.extend(missing_instances(view));
    let (placement, services) = (sched.placement(), sched.services().into_iter());
    let stopped = services.filter(|(id, exempt)| exempt.is_none() && placement.of(id).is_empty());
    let name = |id: &str| {
        let group = sched.find_resource(id).and_then(|rsc| sched.group_of(rsc));
        group.map_or(id, |it| it.as_str()).to_owned()
    };
    // The first stopped part of a service keeps the later ones from running.
    let mut stopped = Vec::from_iter(stopped.map(|(id, _)| id));
    stopped.sort_by_cached_key(|id| {
        let is_own = incident.service == Some(name(id));
        (!is_own, name(id), sched.find_resource(id))
    });
    stopped.dedup_by_key(|id| name(id));
    // The earlier incident has reported the reason.
    let (earlier, stopped): (Vec<_>, Vec<_>) =
        stopped.into_iter().partition(|id| incident.down_before.iter().any(|it| *id == **it));
    if !stopped.is_empty() {
        let reasons =
            scheduler::not_running::reasons(&view.cib, build::input(&view.cib, view.now), &stopped);
        let line = |id| Some(format!("{} does not run: {}", name(id), reasons.get(id)?));
        wrong.extend(stopped.iter().filter_map(|id| line(id.as_str())));
    }
    let earlier = earlier.iter().map(|id| name(id));
    wrong.extend(earlier.map(|name| format!("{name} is still down from an earlier incident")));
    for open in incident.services.iter().filter(|it| it.down_s.is_none()) {
        let r = sched.find_resource(&open.resource).map(|rsc| &sched.rscs[rsc]);
        if r.is_some_and(|r| !r.managed && (r.failed || r.active.is_empty())) {
            wrong.push(format!(
                "{} is down, and the cluster does not manage it",
                name(&open.resource)
            ));
        }
    }
    if wrong.is_empty() {
        // These have a place, but may still be starting, or lack a promoted instance.
        let unavailable = crate::problems::unavailable(view).into_iter();
        wrong.extend(unavailable.map(|id| format!("{} is not available", name(&id))));
    }
    wrong.dedup();
    wrong
}

/// Failed clone instances that have not been restarted, even if the clone runs elsewhere.
fn missing_instances(view: &View) -> Vec<String> {
    let sched = &view.sched;
    let (mut seen, mut missing) = (BTreeSet::new(), Vec::new());
    for failure in view.failures(&Show::everything()) {
        let Some(rsc) = sched.find_resource(base_id(&failure.rsc)) else { continue };
        let Some(place) = sched.node_by_name(&failure.node) else { continue };
        let (clone, node) = (sched.top_below_bundle(rsc), &sched.nodes[place]);
        let can_run = node.online && !node.standby && !node.maintenance;
        let runs = view.parts_of(clone).iter().any(|it| sched.rscs[*it].active.contains(&place));
        let id = &sched.rscs[clone].id;
        let is_clone = sched.rscs[clone].variant == Variant::Clone;
        if is_clone && can_run && !runs && sched.should_run(id) && seen.insert((id, place)) {
            let (task, outcome) = (&failure.task, view.outcome(&failure));
            missing.push(format!("{id} does not run on {}: {task}: {outcome}", node.name));
        }
    }
    missing
}
