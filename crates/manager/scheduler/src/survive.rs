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

use crate::ids::NodeIx;
use crate::model::{NodeKind, Role};
use crate::not_running::exemption;
pub use crate::not_running::{Exempt, reasons};
use crate::unready::{self, Unready};
use crate::whatif::{
    Events, Placement, SettleOptions, Settled, Unfenceable, apply, settle_with_fencing,
};
use crate::{Cluster, ClusterState, Input, status};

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
pub type FencingRule = Box<dyn Fn(&Arc<Element>, Input) -> Vec<Unfenceable> + Send + Sync>;

/// The stable state against which failures are simulated.
pub struct Baseline {
    input: Input,
    quorum: Quorum,
    fencing_rule: FencingRule,
    unfenceable: Vec<Unfenceable>,
    /// The services that should be available, but are not even without a failure. The caller sets
    /// them, because some of those in `idle` are stopped on purpose.
    pub unavailable: Vec<String>,
    /// The caller sets these, and has added their [bans](unready::with_bans) to the CIB.
    pub unready: Vec<Unready>,
    /// The resources for which the readiness of a node is unknown.
    pub unchecked: Vec<String>,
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
        Baseline::with_fencing(cib, input, quorum, Box::new(|_, _| Vec::new()))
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
            unready: Vec::new(),
            unchecked: Vec::new(),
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
        let reasons = reasons(cib, self.input, &missing);
        for loss in &mut verdict.lost {
            if let Some(why) = reasons.get(&loss.resource) {
                loss.why.clone_from(why);
                unready::explain(&self.unready, &loss.resource, &mut loss.why);
            }
        }
        for it in self.unready.iter().filter(|it| it.is_used(&self.placement, &verdict.placement)) {
            let was = self.placement.of(&it.resource).iter().map(|at| at.0.clone()).collect();
            let (resource, why) = (it.resource.clone(), it.to_string());
            verdict.lost.push(Loss { resource, was, why, demoted: false });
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
