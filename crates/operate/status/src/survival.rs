//! Gives the simulations of `survive` and `whatif` the facts of the problem list, so that they
//! cannot contradict it.

use std::sync::Arc;

use scheduler::Input;
use scheduler::survive::{Baseline, Quorum};
use scheduler::whatif::Unfenceable;
use xml::Element;

use crate::coverage::{Known, coverage};
use crate::{View, problems};

fn view(cib: &Arc<Element>, input: Input) -> View {
    View { sched: scheduler::status(cib, input), cib: cib.clone(), now: input.now, live: None }
}

/// The nodes that nothing can fence now.
pub fn unfenceable(cib: &Arc<Element>, input: Input) -> Vec<Unfenceable> {
    let nodes = coverage(&view(cib, input), &Known::default()).nodes.into_iter();
    nodes
        .filter(|it| !it.verdict().is_possible())
        .map(|it| Unfenceable { why: it.obstacles(), node: it.node })
        .collect()
}

/// The services that should be available, but are not.
pub fn unavailable(cib: &Arc<Element>, input: Input) -> Vec<String> {
    problems::unavailable(&view(cib, input))
}

/// The state against which `survive` simulates failures.
pub fn baseline(cib: &Arc<Element>, input: Input, quorum: Quorum) -> Baseline {
    let mut baseline = Baseline::with_fencing(cib, input, quorum, unfenceable);
    baseline.unavailable = unavailable(&baseline.cib, input);
    baseline
}
