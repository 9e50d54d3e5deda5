//! Explains a resource's score on each node, why it has no node, and whether it is promoted.

use super::words::{list, score_term, unusable, why_stopped};
use super::{NodeView, PromotionView, Term, rule};
use crate::ids::{NodeIx, RscIx};
use crate::score::{self, INFINITY};
use crate::trace::{
    Candidate, Decision, DecisionKind, PromotionOutcome, PromotionSource, Source, TieBreak,
};
use crate::{Cluster, Plan};

/// If all nodes are rejected for the same reason, at most this many are listed by name.
const MANY_NODES: usize = 3;

/// Rates each node for the resource, the best first. `on` limits the result to one node.
pub(super) fn node_views(plan: &Plan, rsc: RscIx, on: Option<NodeIx>) -> Vec<NodeView> {
    let decision = plan.trace.as_ref().and_then(|trace| trace.decision(rsc));
    let mut order: Vec<NodeIx> =
        decision.map(|d| d.candidates.iter().map(|c| c.node).collect()).unwrap_or_default();
    // List the chosen node first, even if a tie-break overrode the sort order.
    if let Some(chosen) = decision.and_then(|d| d.chosen)
        && let Some(at) = order.iter().position(|node| *node == chosen)
    {
        order[..=at].rotate_right(1);
    }
    for node in &plan.cluster.node_order {
        if !order.contains(node) {
            order.push(*node);
        }
    }
    order
        .into_iter()
        .filter(|node| match on {
            Some(on) => on == *node,
            // Most resources cannot run on remote or guest nodes, so list only real candidates.
            None => {
                !plan.cluster.is_remote_kind(*node)
                    || plan.cluster.rscs[rsc]
                        .allowed
                        .get(*node)
                        .is_some_and(|e| e.score > -INFINITY)
            }
        })
        .map(|node| node_view(plan, rsc, node, decision))
        .collect()
}

fn node_view(plan: &Plan, rsc: RscIx, node: NodeIx, decision: Option<&Decision>) -> NodeView {
    let candidate = decision.and_then(|d| d.candidates.iter().find(|c| c.node == node)).cloned();
    let chosen = plan.assignments.node(rsc);
    let table = plan.cluster.rscs[rsc].allowed.get(node).map(|entry| entry.score);
    let candidate = candidate.or_else(|| {
        table.map(|score| Candidate {
            node,
            score,
            unusable: plan.cluster.nodes[node].unusable(),
            load: plan.assignments.load(node),
            lost_by: None,
        })
    });
    let mut terms = score_terms(plan, rsc, node);
    let unmet = rule::unmet(plan, rsc, node, candidate.as_ref().map(|it| it.score));
    let (verdict, text) = match &candidate {
        _ if chosen == Some(node) => ("chosen", "chosen".to_owned()),
        None if plan.cluster.options.symmetric => {
            ("not-considered", "not considered for this resource".to_owned())
        }
        None => {
            let why = unmet.first().map(|it| format!(": {}", it.text)).unwrap_or_default();
            let text = format!("no location constraint allows it (symmetric-cluster=false){why}");
            ("not-considered", text)
        }
        Some(Candidate { unusable: Some(why), .. }) => {
            ("unusable", format!("the node {}", unusable(*why)))
        }
        Some(candidate) if candidate.score <= -INFINITY => ("banned", "not allowed".to_owned()),
        Some(candidate) if candidate.score < 0 => {
            ("banned", "not allowed, because the score is negative".to_owned())
        }
        Some(candidate) => ("possible", why_not_chosen(&plan.cluster, candidate, chosen, decision)),
    };
    terms.extend(unmet);
    NodeView {
        node: plan.cluster.node_name(node),
        score: candidate.map(|c| c.score),
        verdict,
        text,
        terms,
    }
}

fn why_not_chosen(
    state: &Cluster,
    candidate: &Candidate,
    chosen: Option<NodeIx>,
    decision: Option<&Decision>,
) -> String {
    let Some(winner) = chosen else { return "possible, but not chosen".into() };
    let name = &state.nodes[winner].name;
    let best = decision.and_then(|d| d.candidates.iter().find(|c| c.node == winner));
    match (candidate.lost_by, best) {
        (Some(TieBreak::Score), Some(best)) => format!(
            "possible, but {name} is better ({} against {})",
            score::text(best.score),
            score::text(candidate.score)
        ),
        (Some(TieBreak::Load), Some(best)) => format!(
            "equally good, but {name} has fewer resources ({} against {})",
            best.load, candidate.load
        ),
        (Some(TieBreak::Capacity), _) => format!("equally good, but {name} has more free capacity"),
        (Some(TieBreak::Running), _) => {
            format!("equally good, but the resource already runs on {name}")
        }
        (Some(TieBreak::Preferred), _) => {
            format!("equally good, but choosing {name} lets a clone instance stay on its node")
        }
        (Some(TieBreak::Name), _) => format!("equally good, but {name} comes first by name"),
        _ => format!("possible, but {name} was chosen"),
    }
}

fn score_terms(plan: &Plan, rsc: RscIx, node: NodeIx) -> Vec<Term> {
    let Some(trace) = &plan.trace else { return Vec::new() };
    // One cause often fails several operations, and each bans the node again.
    let mut failures = std::collections::HashSet::new();
    trace
        .contributions(rsc, node)
        .filter(|c| match &c.source {
            Source::Failure { rc, reason, .. } => failures.insert((*rc, reason.clone())),
            _ => true,
        })
        .filter(|c| c.source != Source::Base || c.after != Some(0))
        .map(|c| score_term(plan, c))
        .collect()
}

// --- promotion ----------------------------------------------------------------------------

pub(super) fn promotion_view(plan: &Plan, rsc: RscIx) -> Option<PromotionView> {
    let trace = plan.trace.as_ref()?;
    let outcome = trace.promoted.iter().rev().find(|p| p.rsc == rsc)?;
    let clone = plan.cluster.rscs[rsc].parent?;
    let clone_id = &plan.cluster.rscs[clone].id;
    let text = match outcome.verdict {
        PromotionOutcome::Promoted if outcome.max == 1 => "it is the best candidate".into(),
        PromotionOutcome::Promoted => format!("it is one of the {} best candidates", outcome.max),
        PromotionOutcome::Negative => "its promotion score is negative".into(),
        PromotionOutcome::Max => format!(
            "other instances of {clone_id} rank higher, and only {} may be promoted (promoted-max)",
            outcome.max
        ),
        PromotionOutcome::Frozen => "there is no quorum (no-quorum-policy=freeze)".into(),
        PromotionOutcome::NoPlace => "it runs nowhere, or it cannot be promoted on its node".into(),
    };
    let steps = trace.promotion.iter().filter(|step| step.rsc == rsc);
    let terms = steps
        .map(|step| {
            let (source, id, text) = match &step.source {
                PromotionSource::Attribute => (
                    "promotion-score",
                    None,
                    "promotion score of the node (its agent sets it)".into(),
                ),
                PromotionSource::NoAttribute => (
                    "no-promotion-score",
                    None,
                    "its agent has set no promotion score for the node".into(),
                ),
                PromotionSource::Role => {
                    ("target-role", None, "it is not to be promoted (target-role)".into())
                }
                PromotionSource::Location(ix) => {
                    let id = plan.constraints[*ix].id.to_string();
                    let found = plan
                        .assignments
                        .node(rsc)
                        .map(|node| rule::of_location(&plan.cluster, &plan.constraints[*ix], node));
                    let why = rule::because(&found.unwrap_or_default());
                    let text = format!("location constraint {id} for the promoted role{why}");
                    ("location", Some(id), text)
                }
                PromotionSource::Colocation(ix) => {
                    let id = plan.constraints[*ix].id.to_string();
                    let text = format!("colocation constraint {id} for the promoted role");
                    ("colocation", Some(id), text)
                }
                PromotionSource::Clone => (
                    "clone",
                    None,
                    "after adding the clone's score for the node and the preferences of dependent \
                     resources"
                        .into(),
                ),
            };
            Term { source, id, with: None, change: None, score: Some(step.after), text }
        })
        .collect();
    Some(PromotionView {
        score: outcome.score,
        promoted: outcome.verdict == PromotionOutcome::Promoted,
        text,
        terms,
    })
}

/// Explains in a clause why the cluster does not manage a resource.
pub(crate) fn why_unmanaged(state: &Cluster, rsc: RscIx) -> String {
    let r = &state.rscs[rsc];
    if state.options.maintenance {
        return "the cluster is in maintenance mode".into();
    }
    if let Some(node) = r.active.iter().find(|node| state.nodes[**node].maintenance) {
        return format!("node {} is in maintenance mode", state.nodes[*node].name);
    }
    if r.blocked {
        let retry = match state.group_of(rsc) {
            Some(service) => format!("quorate service retry {service}"),
            None => format!("crm resource cleanup {}", state.printable_id(rsc)),
        };
        return format!(
            "it is blocked by a failure (on-fail=block, or a failed stop on a node that cannot \
             be fenced), by multiple-active=block, or by a lost ticket (loss-policy=freeze); \
             after a failure, fix the cause, then run {retry}"
        );
    }
    let mut at = Some(rsc);
    while let Some(current) = at {
        let meta = &state.rscs[current].meta;
        let meta_is = |name: &str, value: bool| {
            meta.get(name).and_then(|v| crate::text::parse_bool(v)) == Some(value)
        };
        let id = state.printable_id(current);
        if meta_is("is-managed", false) {
            return format!("{id} is not managed (is-managed=false)");
        }
        if meta_is("maintenance", true) {
            return format!("{id} is in maintenance mode");
        }
        at = state.rscs[current].parent;
    }
    if state.options.fencing && !state.have_fencing {
        return "fencing is enabled (stonith-enabled), but there is no fence device".into();
    }
    if r.removed {
        return "it is no longer configured, and stop-orphan-resources=false".into();
    }
    "it is not managed".into()
}

/// Explains in one sentence why a resource was not assigned to any node.
pub(crate) fn why_unassigned(plan: &Plan, rsc: RscIx) -> String {
    let r = &plan.cluster.rscs[rsc];
    if plan.cluster.options.stop_all {
        return "It is stopped, like all resources (stop-all-resources=true).".into();
    }
    let decision = plan.trace.as_ref().and_then(|trace| trace.decision(rsc));
    match decision.map(|d| d.how) {
        Some(DecisionKind::NoColocatedInstance(ix)) => {
            let c = &plan.constraints[ix];
            return format!(
                "It must run with an instance of {} (colocation constraint {}), and none is \
                 left for it.",
                plan.cluster.rscs[c.primary].id, c.id
            );
        }
        Some(DecisionKind::NoInterleavedInstance(first)) => {
            return format!(
                "It is ordered after an instance of {} on the same node (interleave=true), and \
                 there is none.",
                plan.cluster.rscs[first].id
            );
        }
        _ => {}
    }
    if plan.cluster.is_disabled_above(rsc) {
        return format!("It is stopped: {}.", why_stopped(&plan.cluster, rsc));
    }
    if r.removed {
        return "It is stopped: it is no longer configured.".into();
    }
    let mut reasons: Vec<(String, Vec<String>)> = Vec::new();
    for view in node_views(plan, rsc, None) {
        let short = view.short();
        match reasons.iter_mut().find(|(text, _)| *text == short) {
            Some((_, nodes)) => nodes.push(view.node),
            None => reasons.push((short, vec![view.node])),
        }
    }
    if reasons.is_empty() {
        return "It cannot run: no node may run it.".into();
    }
    let all: Vec<String> =
        reasons.iter().map(|(text, nodes)| format!("{}: {text}", list(nodes))).collect();
    if let [(text, nodes)] = reasons.as_slice()
        && nodes.len() > MANY_NODES
    {
        return format!("It cannot run on any node. On every node: {text}.");
    }
    format!("It cannot run on any node. {}.", all.join("; "))
}

impl NodeView {
    /// The main reason why the node was not chosen.
    pub fn short(&self) -> String {
        if self.verdict != "banned" {
            return self.text.clone();
        }
        let decisive = self.terms.iter().find(|term| {
            term.score.is_some_and(|score| score < 0) && term.change.is_none_or(|c| c < 0)
        });
        decisive.map_or_else(|| self.text.clone(), |term| term.text.clone())
    }
}
