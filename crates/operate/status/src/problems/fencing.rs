//! Finds the nodes that nothing can fence, and fencing that is unsafe.

use super::services::Service;
use super::table::Finding;
use super::{Observed, Problem};
use crate::View;
use crate::coverage::{Known, coverage};

pub(super) fn problems(view: &View, observed: &Observed, services: &[Service]) -> Vec<Problem> {
    let sched = &view.sched;
    // Until a DC is elected, the nodes have not published their state.
    if sched.dc.is_none() {
        return Vec::new();
    }
    let coverage = coverage(view, &Known { votes: observed.votes, sbd: None });
    let mut found: Vec<Problem> =
        coverage.risks.iter().map(|risk| Finding::FencingUnsafe(risk).problem()).collect();
    // Without any device, one problem covers all nodes.
    if coverage.is_enabled && sched.have_fencing {
        let has_resources = services.iter().any(|service| !service.is_fence_device(sched));
        for node in coverage.nodes.iter().filter(|node| !node.verdict().is_possible()) {
            let problem = Finding::NotFenceable { node: &node.node, has_resources }.problem();
            found.push(Problem { reason: Some(node.obstacles()), ..problem });
        }
    }
    found
}
