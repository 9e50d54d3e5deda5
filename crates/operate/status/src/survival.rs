//! Gives the simulations of `survive` and `whatif` the facts of the problem list, so that they
//! cannot contradict it.

use std::collections::BTreeSet;
use std::sync::Arc;

use scheduler::Input;
use scheduler::survive::{Baseline, Exempt, Quorum};
use scheduler::unready::with_bans;
use scheduler::whatif::Unfenceable;
use xml::Element;

use crate::coverage::{Known, coverage};
use crate::model::ReadyState;
use crate::readiness::Readiness;
use crate::{View, problems};

fn view(cib: &Arc<Element>, input: Input) -> View {
    let (sched, readiness) = (scheduler::status(cib, input), Arc::default());
    View { sched, cib: cib.clone(), now: input.now, live: None, readiness }
}

/// The nodes that nothing can fence now.
pub fn unfenceable(
    cib: &Arc<Element>,
    input: Input,
    readiness: &Arc<Readiness>,
) -> Vec<Unfenceable> {
    let view = View { readiness: readiness.clone(), ..view(cib, input) };
    let nodes = coverage(&view, &Known::default()).nodes.into_iter();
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
pub fn baseline(
    cib: &Arc<Element>,
    input: Input,
    quorum: Quorum,
    readiness: &Arc<Readiness>,
) -> Baseline {
    let state = scheduler::status(cib, input);
    let (placement, own) = (state.placement(), readiness.clone());
    let judge = readiness.judge(&placement, input.now);
    let mut unready = judge.unready();
    let rule = Box::new(move |cib: &_, input| unfenceable(cib, input, &own));
    let mut baseline =
        Baseline::with_fencing(&with_bans(cib, &state, &unready), input, quorum, rule);
    baseline.unavailable = unavailable(&baseline.cib, input);
    unready
        .retain(|it| baseline.exempt.get(&it.resource).is_none_or(|it| *it == Exempt::NotRunning));
    baseline.unready = unready;
    let is_unchecked = |id: &&String| {
        let nodes = state.nodes.iter().filter(|it| it.online).map(|it| &it.name);
        let mut others = nodes.filter(|node| placement.of(id).iter().all(|it| it.0 != **node));
        !baseline.exempt.contains_key(id.as_str())
            && others.any(|node| {
                !readiness.is_banned(id, node)
                    && judge.answer(id, node).state == ReadyState::Unknown
            })
    };
    let ids =
        BTreeSet::from_iter(readiness.hosts.values().flat_map(|it| it.found.resources.keys()));
    baseline.unchecked = ids.into_iter().filter(is_unchecked).cloned().collect();
    baseline
}
