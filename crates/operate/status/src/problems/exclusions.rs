//! Quotes the scheduler's explanation of why the configuration keeps a resource off its nodes.

use scheduler::Plan;
use scheduler::explain::{NodeView, Term, explain_resource};
use scheduler::ids::RscIx;
use scheduler::model::Role;

use super::table::names;

/// What has ruled a node out. The advice is for the one that sorts first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Barrier {
    Health,
    Capacity,
    Constraint,
}

#[derive(Debug, Default)]
pub(super) struct Exclusions {
    /// `None` if the explanation names none.
    pub barrier: Option<Barrier>,
    /// Sentences. Empty if the scheduler has no explanation.
    pub text: String,
}

fn barrier_of(term: &Term) -> Option<Barrier> {
    let is_ban = term.score.is_some_and(|it| it < 0) && term.change.is_none_or(|it| it < 0);
    match term.source {
        _ if !is_ban => None,
        "node-health" => Some(Barrier::Health),
        "capacity" => Some(Barrier::Capacity),
        "location" | "discovery" | "colocation" => Some(Barrier::Constraint),
        _ => None,
    }
}

/// `is_only_cause` is false if failures or the states of nodes are known causes. A colocation then
/// only repeats those.
fn first_ban(terms: &[Term], is_only_cause: bool) -> Option<(Barrier, String)> {
    let mut terms = terms.iter().filter(|it| is_only_cause || it.source != "colocation");
    terms.find_map(|it| Some((barrier_of(it)?, it.text.clone())))
}

impl Exclusions {
    /// Why the `instances` do not get the `role`. The plan must have a trace.
    pub fn of(plan: &Plan, instances: &[RscIx], role: Role, is_only_cause: bool) -> Exclusions {
        let Some(first) = instances.first() else { return Exclusions::default() };
        let (report, cluster) = (explain_resource(plan, *first, None), plan.cluster());
        let of_node = |view: &NodeView| {
            let is_unlisted = view.verdict == "not-considered" && !cluster.options.symmetric;
            let unlisted = is_unlisted.then(|| (Barrier::Constraint, view.text.clone()));
            Some((view.node.clone(), unlisted.or_else(|| first_ban(&view.terms, is_only_cause))?))
        };
        let of_instance = |rsc: &RscIx| {
            let report = explain_resource(plan, *rsc, None);
            Some((report.next_node?, first_ban(&report.promotion?.terms, is_only_cause)?))
        };
        let bans: Vec<(String, (Barrier, String))> = match role {
            Role::Promoted => instances.iter().filter_map(of_instance).collect(),
            // It has a node, so the bans from the others have not decided.
            _ if instances.iter().any(|it| plan.assigned_node(*it).is_some()) => Vec::new(),
            _ => report.nodes.iter().filter_map(of_node).collect(),
        };
        let mut by_text: Vec<(&str, Vec<String>)> = Vec::new();
        for (node, (_, text)) in &bans {
            match by_text.iter_mut().find(|it| it.0 == text) {
                Some((_, nodes)) => nodes.push(node.clone()),
                None => by_text.push((text, vec![node.clone()])),
            }
        }
        let sentence = |(text, mut nodes): (&str, Vec<String>)| {
            nodes.sort();
            format!("On {}: {text}.", names(&nodes))
        };
        let mut sentences = Vec::from_iter(by_text.into_iter().map(sentence));
        if sentences.is_empty() && is_only_cause && role != Role::Promoted {
            // The first sentence only says that it does not run.
            sentences.extend(report.summary.into_iter().skip(1).take(1));
        }
        Exclusions { barrier: bans.iter().map(|it| it.1.0).min(), text: sentences.join(" ") }
    }
}
