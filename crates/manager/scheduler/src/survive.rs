//! Simulates node failures to find the resources that would not survive them.
//!
//! The cluster is first simulated until it is stable. Every resource that runs then should also run
//! after each failure, unless it is [`Exempt`]. [`FailureSimulator::try_set`] is a pure function,
//! so sets of nodes can be tried in parallel.
//!
//! Quorum is counted as by votequorum: one vote per cluster node, and a majority is required. In a
//! two-node cluster one vote is enough, as with `two_node`.

use std::collections::BTreeMap;
use std::sync::Arc;

use ecow::EcoString;
use xml::Element;

use crate::explain::{blocked_start, explain_resource, list, why_unassigned, why_unmanaged};
use crate::ids::{NodeIx, RscIx};
use crate::model::{NodeKind, Role};
use crate::options::NoQuorum;
use crate::whatif::{
    Events, Placement, SettleOptions, Settled, Unfenceable, apply, settle_with_fencing,
};
use crate::{Cluster, ClusterState, Input, Plan, PlanOptions, schedule, status};

/// Why a resource need not run after a failure.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Exempt {
    /// It is disabled by `target-role`.
    Disabled,
    Unmanaged,
    /// It is no longer configured.
    Removed,
    /// It does not run even without a failure.
    NotRunning,
}

impl Exempt {
    /// A human-readable reason.
    pub fn text(self) -> &'static str {
        match self {
            Exempt::Disabled => "it is disabled (target-role)",
            Exempt::Unmanaged => "the cluster does not manage it",
            Exempt::Removed => "it is no longer configured",
            Exempt::NotRunning => "it does not run even without a failure",
        }
    }

    /// A stable, machine-readable name.
    pub fn word(self) -> &'static str {
        match self {
            Exempt::Disabled => "disabled",
            Exempt::Unmanaged => "unmanaged",
            Exempt::Removed => "removed",
            Exempt::NotRunning => "not-running",
        }
    }
}

/// How quorum is determined after a failure.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum Quorum {
    /// By counting votes.
    #[default]
    Count,
    /// It is never lost.
    Always,
    /// It survives the loss of this many nodes.
    Spare(u32),
}

/// Finds the nodes that nothing can fence in a CIB.
pub type FencingRule = fn(&Arc<Element>, Input) -> Vec<Unfenceable>;

/// The stable state against which failures are simulated.
pub struct Baseline {
    input: Input,
    quorum: Quorum,
    fencing_rule: FencingRule,
    unfenceable: Vec<Unfenceable>,
    /// The services that should be available, but are not even without a failure. The caller sets
    /// them, because some of those in `idle` are stopped on purpose.
    pub unavailable: Vec<String>,
    pub cib: Arc<Element>,
    /// Cluster-wide conditions, such as maintenance mode.
    pub notes: Vec<String>,
    pub quorate: bool,
    /// The online cluster nodes, which are the candidates for failure.
    pub nodes: Vec<NodeIx>,
    /// The number of cluster nodes, which is the number of expected votes.
    members: usize,
    pub placement: Placement,
    /// False if the simulation did not reach a stable state.
    pub stable: bool,
    /// Resources that need not survive, with the reason.
    pub exempt: BTreeMap<EcoString, Exempt>,
    /// Resources that are stopped even without a failure, with an explanation.
    pub idle: BTreeMap<EcoString, String>,
    /// Cloned resources. They survive as long as one instance does; a promotable clone also needs
    /// a promoted one.
    pub cloned: Vec<EcoString>,
}

/// Simulates failures against a [`Baseline`]. Each thread needs its own.
pub struct FailureSimulator<'a> {
    baseline: &'a Baseline,
    state: ClusterState,
}

/// A resource that is stopped or no longer promoted after a failure.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Loss {
    pub resource: EcoString,
    /// Where it ran.
    pub was: Vec<EcoString>,
    /// Why it does not run.
    pub why: String,
    /// It still runs, but no instance is promoted.
    pub demoted: bool,
}

/// The outcome of one simulated failure.
#[derive(Clone, Debug)]
pub struct Verdict {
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
    pub lost: Vec<Loss>,
}

impl Verdict {
    /// Whether the cluster becomes stable again and no resource is lost.
    pub fn is_survived(&self) -> bool {
        self.stable && self.lost.is_empty()
    }
}

impl Baseline {
    /// Whether the cluster runs its services without a failure, and survives every failure tried.
    pub fn survives(&self, verdicts: &[Verdict]) -> bool {
        self.stable && self.unavailable.is_empty() && verdicts.iter().all(Verdict::is_survived)
    }

    /// Simulates the cluster until it is stable. Assumes that a fence device can fence any node.
    pub fn new(cib: &Arc<Element>, input: Input, quorum: Quorum) -> Baseline {
        Baseline::with_fencing(cib, input, quorum, |_, _| Vec::new())
    }

    /// Like [`Baseline::new`], without that assumption.
    pub fn with_fencing(
        cib: &Arc<Element>,
        input: Input,
        quorum: Quorum,
        fencing_rule: FencingRule,
    ) -> Baseline {
        let unfenceable = fencing_rule(cib, input);
        let Settled { cib, state, stable, .. } = settle_with_fencing(
            cib,
            SettleOptions { input, ..SettleOptions::default() },
            &unfenceable,
        );
        let is_member = |node: &NodeIx| state.nodes[*node].kind == NodeKind::Cluster;
        let is_up = |node: &NodeIx| state.nodes[*node].online && !state.nodes[*node].unclean;
        let members: Vec<NodeIx> = state.node_order.iter().copied().filter(is_member).collect();
        let mut baseline = Baseline {
            input,
            quorum,
            fencing_rule,
            unfenceable,
            unavailable: Vec::new(),
            notes: state.cluster_notes(),
            quorate: state.quorate,
            members: members.len(),
            nodes: members.into_iter().filter(is_up).collect(),
            placement: state.placement(),
            cib,
            stable,
            exempt: BTreeMap::new(),
            idle: BTreeMap::new(),
            cloned: Vec::new(),
        };
        baseline.classify_resources(&state);
        baseline
    }

    /// Finds the exempt and the cloned resources.
    fn classify_resources(&mut self, state: &Cluster) {
        // A unit is a primitive, or all instances of a cloned primitive.
        // A clone is exempt only if all of its instances are.
        let mut units: BTreeMap<EcoString, Option<Exempt>> = BTreeMap::new();
        for rsc in state.primitives() {
            let unit = state.unit(rsc);
            if state.instance_of(rsc).is_some() && !self.cloned.contains(&unit) {
                self.cloned.push(unit.clone());
            }
            let why = exemption(state, rsc);
            units.entry(unit).and_modify(|known| *known = known.and(why)).or_insert(why);
        }
        let mut idle = Vec::new();
        for (unit, why) in units {
            if let Some(why) = why {
                self.exempt.insert(unit, why);
            } else if self.placement.of(&unit).is_empty() {
                self.exempt.insert(unit.clone(), Exempt::NotRunning);
                idle.push(unit);
            }
        }
        self.idle = reasons(&self.cib, self.input, &idle);
    }

    pub fn simulator(&self) -> FailureSimulator<'_> {
        FailureSimulator { baseline: self, state: status(&self.cib, self.input) }
    }

    /// All sets of up to `failures` nodes, smallest first. At least one node always remains.
    pub fn sets(&self, failures: usize) -> Vec<Vec<NodeIx>> {
        let nodes = &self.nodes;
        let mut all: Vec<Vec<NodeIx>> = Vec::new();
        let mut last: Vec<Vec<NodeIx>> = vec![Vec::new()];
        for _ in 0..failures.min(nodes.len().saturating_sub(1)) {
            let mut next = Vec::new();
            for set in &last {
                let from = set.last().and_then(|last| nodes.iter().position(|n| n == last));
                for node in &nodes[from.map_or(0, |at| at + 1)..] {
                    let mut longer = set.clone();
                    longer.push(*node);
                    next.push(longer);
                }
            }
            all.extend(next.iter().cloned());
            last = next;
        }
        all
    }

    fn has_quorum_without(&self, failed: &[NodeIx]) -> bool {
        if self.quorum == Quorum::Always || !self.quorate {
            return self.quorate;
        }
        if let Quorum::Spare(spare) = self.quorum {
            return failed.len() <= spare as usize;
        }
        let left = self.nodes.iter().filter(|node| !failed.contains(node)).count();
        if self.members == 2 { left > 0 } else { left * 2 > self.members }
    }

    fn find_losses(&self, verdict: &mut Verdict, cib: &Arc<Element>) {
        let mut missing = Vec::new();
        for (unit, before) in &self.placement.0 {
            if self.exempt.contains_key(unit) {
                continue;
            }
            let after = verdict.placement.of(unit);
            let promoted = |places: &[(EcoString, Role)]| {
                places.iter().any(|(_, role)| *role == Role::Promoted)
            };
            let demoted = promoted(before) && !promoted(after);
            if after.is_empty() || demoted {
                missing.push(unit.clone());
                verdict.lost.push(Loss {
                    resource: unit.clone(),
                    was: before.iter().map(|(node, _)| node.clone()).collect(),
                    why: String::new(),
                    demoted: !after.is_empty(),
                });
                continue;
            }
            if after.len() < before.len() {
                verdict.degraded.push(unit.clone());
            }
            let elsewhere = |(node, _): &&(EcoString, Role)| !before.iter().any(|(n, _)| n == node);
            verdict.moved += after.iter().filter(elsewhere).count();
        }
        if missing.is_empty() {
            return;
        }
        let reasons = reasons(cib, self.input, &missing);
        for loss in &mut verdict.lost {
            if let Some(why) = reasons.get(&loss.resource) {
                loss.why.clone_from(why);
            }
        }
    }
}

impl FailureSimulator<'_> {
    /// Simulates the simultaneous failure of these nodes and the recovery.
    pub fn try_set(&self, failed: &[NodeIx]) -> Verdict {
        let baseline = self.baseline;
        let names: Vec<EcoString> =
            failed.iter().map(|node| self.state.nodes[*node].name.clone()).collect();
        let quorate = baseline.has_quorum_without(failed);
        let mut cib = baseline.cib.clone();
        let events = Events {
            node_fail: names.iter().map(ToString::to_string).collect(),
            quorum: (quorate != baseline.quorate).then_some(quorate),
            ..Events::default()
        };
        let applied = apply(&mut cib, &events, &self.state, baseline.input.now);
        debug_assert!(applied.is_ok(), "the node names come from the same state");
        self.replace_failed_dc(&mut cib, failed);
        let mut unfenceable = baseline.unfenceable.clone();
        if failed.len() > 1 {
            // One of the failed nodes may be the only one that can fence another.
            unfenceable.extend((baseline.fencing_rule)(&cib, baseline.input));
        }
        let end = settle_with_fencing(
            &cib,
            SettleOptions {
                input: baseline.input,
                stop_when_placed: true,
                ..SettleOptions::default()
            },
            &unfenceable,
        );
        let mut verdict = Verdict {
            failed: names,
            quorate,
            placement: end.placement(),
            fenced: end.fenced,
            not_fenced: end.not_fenced,
            operations: end.operations,
            stable: end.stable,
            moved: 0,
            degraded: Vec::new(),
            lost: Vec::new(),
        };
        baseline.find_losses(&mut verdict, &end.cib);
        verdict
    }

    /// If the DC has failed, makes the first remaining node the DC.
    fn replace_failed_dc(&self, cib: &mut Arc<Element>, failed: &[NodeIx]) {
        let lost = self.state.dc.is_some_and(|dc| failed.contains(&dc));
        let next = self.baseline.nodes.iter().find(|node| !failed.contains(node));
        if let Some(next) = next.filter(|_| lost) {
            let id = self.state.nodes[*next].id.clone();
            Arc::make_mut(cib).set("dc-uuid", id);
        }
    }
}

/// Explains in one sentence each why these resources do not run. `units` are keys of a
/// [`Placement`].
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
        let unit = state.unit(rsc);
        if units.contains(&unit) && !found.contains_key(&unit) {
            let why = why_not_running(&plan, rsc);
            found.insert(unit, why);
        }
    }
    found
}

/// Why the cluster need not run a resource.
pub(crate) fn exemption(state: &Cluster, rsc: RscIx) -> Option<Exempt> {
    let r = &state.rscs[rsc];
    if r.removed {
        Some(Exempt::Removed)
    } else if state.is_disabled_above(rsc) {
        Some(Exempt::Disabled)
    } else if !r.managed {
        Some(Exempt::Unmanaged)
    } else {
        None
    }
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
