//! Adds the nodes' readiness to the resources of the model.

use std::collections::HashMap;

use super::{NodeReadiness, ReadyState, Resource};
use crate::View;
use crate::last_test::{TestResult, TestedNodes};
use crate::readiness::TOO_OLD;

const UNTESTED: &str = "no problem found, but no failover test has passed there";
const NO_QUORUM: &str = "the cluster has no quorum, and no new results have arrived";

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
    let tops =
        view.cib.at(&["configuration", "resources"]).into_iter().flat_map(xml::Element::children);
    let tests: HashMap<&str, TestedNodes> = tops
        .flat_map(|top| {
            cib::document::primitives(top)
                .filter_map(move |it| Some((it.id()?, TestedNodes::of(top))))
        })
        .collect();
    for resource in all.iter_mut().rev().filter(|it| !it.fence_device) {
        let id = &resource.id;
        let is_allowed = |node: &&str| match view.readiness.hosts.contains_key(*node) {
            true => !view.readiness.is_banned(id, node),
            false => resource.may_run.iter().any(|it| it == node),
        };
        let answer = |node| {
            let mut it = judge.answer(id, node);
            let has_worked = placement.of(id).iter().any(|at| at.0 == node)
                || tests.get(&**id).and_then(|it| it.get(node)) == Some(TestResult::Passed);
            if it.state == ReadyState::Ready && !has_worked {
                it.reason = Some(UNTESTED.into());
            } else if !sched.quorate && it.reason.as_deref() == Some(TOO_OLD) {
                it.reason = Some(NO_QUORUM.into());
            }
            it
        };
        let own = || nodes.clone().filter(is_allowed).map(answer).collect();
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
