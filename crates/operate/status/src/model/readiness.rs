//! Adds the nodes' readiness to the resources of the model.

use std::collections::HashMap;

use super::{NodeReadiness, ReadyState, Resource};
use crate::View;

/// In `all`, a group or clone precedes its members. It gets their worst answer.
pub(super) fn fill(all: &mut [Resource], view: &View) {
    if view.readiness.hosts.is_empty() {
        return;
    }
    let (sched, placement) = (&view.sched, view.sched.placement());
    let judge = view.readiness.judge(&placement, view.now);
    let nodes = sched.node_order.iter().map(|it| &sched.nodes[*it]);
    let nodes = nodes.filter(|it| it.online && !it.unclean).map(|it| it.name.as_str());
    let mut of_members: HashMap<String, Vec<NodeReadiness>> = HashMap::new();
    for resource in all.iter_mut().rev().filter(|it| !it.fence_device) {
        let id = &resource.id;
        let is_allowed = |node: &&str| match view.readiness.hosts.contains_key(*node) {
            true => !view.readiness.is_banned(id, node),
            false => resource.may_run.iter().any(|it| it == node),
        };
        let own = || nodes.clone().filter(is_allowed).map(|node| judge.answer(id, node)).collect();
        resource.readiness = of_members.remove(id).unwrap_or_else(own);
        for it in resource.readiness.iter_mut().filter(|it| it.state != ReadyState::NotReady) {
            let has_failed =
                resource.failures.iter().any(|at| at.node == it.node && at.task == "start");
            if has_failed && !resource.may_run.contains(&it.node) {
                (it.state, it.reason) = (ReadyState::NotReady, Some("its start has failed".into()));
            }
        }
        let Some(parent) = resource.parent.clone() else { continue };
        of_members.entry(parent).or_insert_with(|| resource.readiness.clone()).retain_mut(
            |worst| {
                let own = resource.readiness.iter().find(|it| it.node == worst.node);
                own.filter(|it| it.state <= worst.state)
                    .into_iter()
                    .for_each(|it| worst.clone_from(it));
                own.is_some()
            },
        );
    }
}
