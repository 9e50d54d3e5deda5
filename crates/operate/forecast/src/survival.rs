//! Asks the forecast about the failure of each node, for `survive` and the status.
//!
//! The cluster is first simulated until it is idle. [`FailureSimulator::try_set`] is a pure
//! function, so sets of nodes can be tried in parallel.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ecow::EcoString;
use scheduler::model::{NodeKind, Role};
use scheduler::not_running::reasons;
use scheduler::services::Exempt;
use scheduler::unready::Unready;
use scheduler::whatif::{Events, Placement, Unfenceable};
use scheduler::{ClusterState, Input};
use status::model::{ReadyState, Time, build};
use status::problems::NotSurvived;
use status::readings::Survival;
use xml::Element;

use crate::forecaster::{self, Facts, Forecast, Forecaster, Loss};

#[cfg(test)]
mod tests;

/// The idle cluster against which failures are simulated.
pub struct Baseline {
    input: Input,
    facts: Facts,
    cib: Arc<Element>,
    /// Assume that quorum is never lost.
    pub keeps_quorum: bool,
    /// The services that should be available, but are not even without a failure.
    pub unavailable: Vec<String>,
    pub unready: Vec<Unready>,
    /// The resources for which the readiness of a node is unknown.
    pub unchecked: Vec<String>,
    /// Cluster-wide conditions, such as maintenance mode.
    pub notes: Vec<String>,
    pub quorate: bool,
    /// The online cluster nodes, which are the candidates for failure.
    pub nodes: Vec<EcoString>,
    pub placement: Placement,
    /// False if the simulation did not reach a stable state.
    pub stable: bool,
    /// The services that need not survive, with the reason. Fence devices are left out.
    pub exempt: BTreeMap<EcoString, Exempt>,
    /// Resources that are stopped even without a failure, with an explanation.
    pub idle: BTreeMap<EcoString, String>,
    /// Clones and bundles. They survive as long as one instance does; a promotable one also needs
    /// a promoted instance.
    pub cloned: Vec<EcoString>,
}

/// Simulates failures against a [`Baseline`]. Each thread needs its own.
pub struct FailureSimulator<'a> {
    baseline: &'a Baseline,
    forecaster: Forecaster<'a>,
}

/// The outcome of one simulated failure.
#[derive(Clone, Debug)]
pub struct FailureOutcome {
    /// The nodes that failed.
    pub failed: Vec<EcoString>,
    /// Whether the remaining nodes have quorum.
    pub quorate: bool,
    /// Nodes that were fenced.
    pub fenced: Vec<EcoString>,
    /// Nodes that had to be fenced, but could not be.
    pub not_fenced: Vec<Unfenceable>,
    /// The number of operations needed for recovery.
    pub operations: usize,
    /// False if the simulation did not reach a stable state.
    pub stable: bool,
    /// The placement after recovery.
    pub placement: Placement,
    /// The number of resources and instances that run on a node where they did not run before.
    pub moved: usize,
    /// Clones that lost some instances but not all.
    pub degraded: Vec<EcoString>,
    pub given_up: Vec<EcoString>,
    pub lost: Vec<Loss>,
}

impl FailureOutcome {
    /// Whether the cluster becomes stable again and no service is lost.
    pub fn is_survived(&self) -> bool {
        self.stable && self.lost.is_empty()
    }
}

impl Baseline {
    pub fn new(cib: &Arc<Element>, input: Input, facts: Facts) -> Baseline {
        let now = scheduler::status(cib, input);
        let forecaster = Forecaster::new(&now, input, &facts);
        let Forecast { end, placement, .. } = forecaster.after_change(cib);
        let (state, mut unready) = (&end.state, forecaster.unready);
        let exempt = BTreeMap::from_iter(state.services().into_iter().filter_map(|(id, why)| {
            let is_idle = placement.of(&id).is_empty().then_some(Exempt::NotRunning);
            Some((id, why.or(is_idle).filter(|it| *it != Exempt::FenceDevice)?))
        }));
        let idle = exempt.iter().filter(|it| *it.1 == Exempt::NotRunning).map(|it| it.0.clone());
        unready.retain(|it| exempt.get(&it.resource).is_none_or(|it| *it == Exempt::NotRunning));
        let mut unchecked = unchecked(&now, &facts, input);
        unchecked.retain(|id| !exempt.contains_key(id.as_str()));
        let nodes = state.node_order.iter().map(|it| &state.nodes[*it]);
        let nodes = nodes.filter(|it| it.kind == NodeKind::Cluster && it.online && !it.unclean);
        Baseline {
            input,
            keeps_quorum: false,
            unavailable: forecaster::unavailable(&end.cib, input),
            unready,
            unchecked,
            notes: state.cluster_notes(),
            quorate: state.quorate,
            nodes: nodes.map(|it| it.name.clone()).collect(),
            placement,
            stable: end.stable,
            idle: reasons(&end.cib, input, &Vec::from_iter(idle)),
            exempt,
            cloned: state.cloned_services(),
            cib: end.cib,
            facts,
        }
    }

    /// Whether the cluster runs its services without a failure, and survives every failure tried.
    pub fn survives(&self, verdicts: &[FailureOutcome]) -> bool {
        self.stable
            && self.unavailable.is_empty()
            && verdicts.iter().all(FailureOutcome::is_survived)
    }

    /// Calls `work` with a simulator for this thread.
    pub fn simulate<T>(&self, work: impl FnOnce(&FailureSimulator<'_>) -> T) -> T {
        let state = scheduler::status(&self.cib, self.input);
        let forecaster = Forecaster::new(&state, self.input, &self.facts).brief();
        work(&FailureSimulator { baseline: self, forecaster })
    }

    /// The verdicts for [`sets`](Self::sets). `None` if it was cancelled.
    pub fn try_all(
        &self,
        failures: usize,
        is_cancelled: impl Fn() -> bool,
    ) -> Option<Vec<FailureOutcome>> {
        self.simulate(|simulator| {
            let sets = self.sets(failures);
            sets.iter().map(|set| (!is_cancelled()).then(|| simulator.try_set(set))).collect()
        })
    }

    /// All sets of up to `failures` nodes, smallest first. At least one node always remains.
    pub fn sets(&self, failures: usize) -> Vec<Vec<EcoString>> {
        let nodes = &self.nodes;
        let mut all: Vec<Vec<EcoString>> = Vec::new();
        let mut last: Vec<Vec<EcoString>> = vec![Vec::new()];
        for _ in 0..failures.min(nodes.len().saturating_sub(1)) {
            let mut next = Vec::new();
            for set in &last {
                let from = set.last().and_then(|last| nodes.iter().position(|n| n == last));
                for node in &nodes[from.map_or(0, |at| at + 1)..] {
                    let mut longer = set.clone();
                    longer.push(node.clone());
                    next.push(longer);
                }
            }
            all.extend(next.iter().cloned());
            last = next;
        }
        all
    }
}

/// Simulates the failure of each online node, for the status. `None` if it was cancelled.
pub fn of_each_node(
    cib: &Arc<Element>,
    facts: Facts,
    is_cancelled: impl Fn() -> bool,
) -> Option<Survival> {
    let input = build::input(cib, Time::now().s());
    let mut survival = Survival::default();
    for outcome in Baseline::new(cib, input, facts).try_all(1, is_cancelled)? {
        let node = outcome.failed.first()?.to_string();
        survival.survived.insert(node.clone(), outcome.is_survived());
        if !outcome.is_survived() {
            let resources = outcome.lost.iter().map(|loss| loss.resource.to_string()).collect();
            survival.not_survived.push(NotSurvived { node, resources });
        }
    }
    Some(survival)
}

/// The resources of which it is unknown whether another online node could run them.
fn unchecked(state: &ClusterState, Facts { readiness, .. }: &Facts, input: Input) -> Vec<String> {
    let placement = state.placement();
    let judge = readiness.judge(&placement, input.now);
    let is_unchecked = |id: &&String| {
        let nodes = state.nodes.iter().filter(|it| it.online).map(|it| &it.name);
        let mut others = nodes.filter(|node| placement.of(id).iter().all(|it| it.0 != **node));
        others.any(|node| {
            !readiness.is_banned(id, node) && judge.answer(id, node).state == ReadyState::Unknown
        })
    };
    let ids =
        BTreeSet::from_iter(readiness.hosts.values().flat_map(|it| it.found.resources.keys()));
    ids.into_iter().filter(is_unchecked).cloned().collect()
}

impl FailureSimulator<'_> {
    /// Simulates the simultaneous failure of these nodes of the baseline, and the recovery.
    pub fn try_set(&self, failed: &[EcoString]) -> FailureOutcome {
        let baseline = self.baseline;
        let events = Events {
            node_fail: failed.iter().map(ToString::to_string).collect(),
            quorum: baseline.keeps_quorum.then_some(baseline.quorate),
            ..Events::default()
        };
        let predicted = self.forecaster.after_events(&events);
        debug_assert!(predicted.is_ok(), "the node names come from the same state");
        let Forecast { quorate, lost, given_up, placement, end, .. } =
            predicted.unwrap_or_else(|_| self.forecaster.after_change(&baseline.cib));
        let is_counted = |id: &EcoString| {
            lost.iter().all(|it| it.resource != *id)
                && baseline.exempt.get(id).is_none_or(|it| *it == Exempt::Expendable)
        };
        let moves = |(id, before): (&EcoString, &Vec<(EcoString, Role)>)| {
            placement.of(id).iter().filter(|to| before.iter().all(|at| at.0 != to.0)).count()
        };
        let has_fewer = |id: &&EcoString| {
            is_counted(id) && (1..baseline.placement.of(id).len()).contains(&placement.of(id).len())
        };
        let mut degraded = Vec::from_iter(baseline.cloned.iter().filter(has_fewer).cloned());
        degraded.sort();
        FailureOutcome {
            failed: failed.to_vec(),
            quorate,
            fenced: end.fenced,
            not_fenced: end.not_fenced,
            operations: end.operations,
            stable: end.stable,
            moved: baseline.placement.0.iter().filter(|it| is_counted(it.0)).map(moves).sum(),
            degraded,
            placement,
            given_up,
            lost,
        }
    }
}
