//! Converts priorities, weights and `nopreempt` to location constraints and stickiness.

use super::checks::{Effect, FILE_FAULT, Track};
use super::context::Context;
use super::instance::Instance;
use crate::ledger::{Ledger, List, Risk};
use crate::model::{Condition, Failback, Score};
use crate::rules::RANK;

/// keepalived keeps a priority with weights within these.
const LOWEST: i64 = 1;
const HIGHEST: i64 = 254;

/// A node that can have the service.
pub(super) struct Candidate<'a> {
    /// The instance that gives the priority.
    pub instance: &'a Instance<'a>,
    pub tracks: Vec<Track>,
}

impl Candidate<'_> {
    /// The lowest and the highest priority that the weights can give, without keepalived's limits.
    /// `file` is the most that a tracked file adds or subtracts.
    fn range(&self, file: i64) -> (i64, i64) {
        let priority = self.instance.priority;
        self.tracks.iter().fold((priority, priority), |(low, high), track| match track.effect {
            Effect::Fault(_) => (low, high),
            Effect::Weight { points, .. } => (low + points.min(0), high + points.max(0)),
            Effect::Score => (low - file, high + file),
        })
    }

    pub(super) fn has_weights(&self) -> bool {
        self.tracks.iter().any(|track| !matches!(track.effect, Effect::Fault(_)))
    }
}

/// Derives failback from `nopreempt`. In keepalived, each node decides for itself whether it takes
/// the addresses from a working master. Stickiness is one value for the service.
pub(super) fn failback(ledger: &mut Ledger, name: &str, all: &[Candidate<'_>]) -> Failback {
    let can_outrank = |one: &Candidate<'_>| {
        let mut others = all.iter().filter(|other| other.instance.host != one.instance.host);
        let highest = one.range(-FILE_FAULT).1;
        all.len() == 1 || others.any(|other| highest > other.range(-FILE_FAULT).0)
    };
    let waits = |one: &Candidate<'_>| {
        one.instance.tree.get("nopreempt").is_some() && !one.instance.is_master
    };
    let best = all.iter().rev().max_by_key(|one| one.instance.priority);
    let stays = best.is_some_and(waits);
    if all.iter().any(|one| can_outrank(one) && waits(one) != stays) {
        let result =
            if stays { "stay on a node until it has a fault" } else { "follow the priority" };
        let what = format!(
            "{name}: only some nodes have `nopreempt`, but the cluster has one setting for all. The \
             addresses always {result} now"
        );
        ledger.headline(Risk::Service, what);
    }
    for one in all {
        if let Some(line) = one.instance.tree.get("nopreempt") {
            if one.instance.is_master {
                let why = "with `state MASTER` it has no effect: the addresses go back to the node \
                           with the highest priority. To keep them where they are: `crm configure \
                           rsc_defaults resource-stickiness=1000`";
                ledger.no_effect(line.directive, why);
            } else if stays && best.is_some_and(|best| std::ptr::eq(best, one)) {
                line.carry(
                    ledger,
                    0,
                    "resource-stickiness: the addresses stay until their node fails",
                );
            } else if !can_outrank(one) {
                ledger.no_effect(line.directive, "this node's priority never exceeds another's");
            } else if stays {
                line.carry(ledger, 0, "resource-stickiness");
            } else {
                ledger.dropped(line.directive, Risk::Service, "see the top of this report");
            }
        }
        if let Some(line) = one.instance.tree.get("preempt_delay")
            && (one.instance.is_master || waits(one) || !can_outrank(one) || line.arg(0) == "0")
        {
            ledger.no_effect(line.directive, "this node never waited to take the addresses");
        }
    }
    match (stays, all.iter().any(Candidate::has_weights)) {
        (false, _) => Failback::Returns,
        (true, false) => Failback::Stays,
        (true, true) => Failback::AlwaysStays,
    }
}

/// Adds the constraints of the service `target`. `name` begins their IDs.
pub(super) fn place(context: &mut Context<'_>, name: &str, target: &str, all: &[Candidate<'_>]) {
    priorities(context, name, target, all);
    let hosts: Vec<usize> = all.iter().map(|one| one.instance.host).collect();
    context.limit(target, &hosts);
    let mut done: Vec<&Track> = Vec::new();
    for track in all.iter().flat_map(|one| &one.tracks) {
        if done.contains(&track) {
            continue;
        }
        if done.iter().all(|known| known.id != track.id) {
            let clone = context.clone_of(&track.id);
            // The first placement then knows the results of all nodes that start together.
            context.draft.cluster.add_optional_order(&clone, target);
        }
        done.push(track);
        let users = all.iter().filter(|one| one.tracks.contains(track));
        let nodes: Vec<&str> = users.map(|one| &*context.hosts[one.instance.host].name).collect();
        let nodes = (nodes.len() < all.len()).then_some(nodes);
        let mut add = |suffix: &str, score: Score, test: Condition| {
            let id = format!("{name}-{}{suffix}", track.name);
            let cluster = &mut context.draft.cluster;
            let Some(nodes) = &nodes else {
                return cluster.add_location_rule(&id, target, score, test);
            };
            for node in nodes {
                let here = Condition::Is("#uname".to_owned(), "eq", (*node).to_owned());
                let test = Condition::All(vec![here, test.clone()]);
                cluster.add_location_rule(&format!("{id}-{node}"), target, score.clone(), test);
            }
        };
        let is = |value: i64| Condition::Is(track.id.clone(), "eq", value.to_string());
        let no_result = Condition::NotDefined(track.id.clone());
        match track.effect.fault() {
            Some(value) if nodes.is_none() => {
                add("", Score::Never, Condition::Any(vec![no_result, is(value)]));
            }
            fault => {
                add("-no-result", Score::Never, no_result);
                fault.into_iter().for_each(|value| add("", Score::Never, is(value)));
            }
        }
        match track.effect {
            Effect::Fault(_) => {}
            Effect::Weight { value, points } => add("", Score::Points(RANK * points), is(value)),
            Effect::Score => {
                let id = &track.id;
                add("-weight", Score::Attribute(id.clone()), Condition::Defined(id.clone()));
            }
        }
    }
    report_weights(context.ledger(), name, all);
}

/// With weights, the scores are proportional to the priorities, so that weights can be added.
/// Otherwise only the order of the priorities matters.
fn priorities(context: &mut Context<'_>, name: &str, target: &str, all: &[Candidate<'_>]) {
    let has_weights = all.iter().any(Candidate::has_weights);
    let mut ranks: Vec<i64> = all.iter().map(|one| one.instance.priority).collect();
    ranks.sort_unstable();
    ranks.dedup();
    // A node with a negative score runs nothing, whereas the lowest priority can still be master.
    let offset = all.iter().map(|one| LOWEST - one.range(-FILE_FAULT).0).max().unwrap_or(0).max(0);
    for Candidate { instance, .. } in all {
        let rank = ranks.iter().take_while(|rank| **rank < instance.priority).count();
        let score = match has_weights {
            true if instance.is_owner() => Score::Always,
            true => Score::Points(RANK * (instance.priority + offset)),
            false => Score::Points(RANK * i64::try_from(rank).unwrap_or(0)),
        };
        let node = &context.hosts[instance.host].name;
        context.draft.cluster.add_location(&format!("{name}-priority"), target, score, node);
        if let Some(line) = instance.tree.get("priority") {
            line.carry(context.ledger(), 1, "the node's rank in the location constraints");
        }
    }
}

/// Reports weights that are too small to move anything, or so large that keepalived cut them off.
fn report_weights(ledger: &mut Ledger, name: &str, all: &[Candidate<'_>]) {
    let ranges = all.iter().filter(|one| !one.instance.is_owner()).map(|one| one.range(0));
    let lows: Vec<i64> = ranges.clone().map(|(low, _)| low).filter(|low| *low <= LOWEST).collect();
    let highs: Vec<i64> = ranges.map(|(_, high)| high).filter(|high| *high >= HIGHEST).collect();
    for (cut, limit) in [(lows, LOWEST), (highs, HIGHEST)] {
        if cut.len() > 1 && cut.iter().any(|priority| *priority != limit) {
            let what = format!(
                "{name}: the weights can take the priorities of several nodes to keepalived's \
                 limit of {limit}. keepalived then left the addresses where they were. Now they go \
                 to the node with the highest sum of priority and weights"
            );
            ledger.headline(Risk::Service, what);
        }
    }
    let Some(best) = all.iter().max_by_key(|one| one.instance.priority) else { return };
    let others = all.iter().filter(|one| !std::ptr::eq(*one, best));
    let Some(highest) = others.map(|one| one.range(-FILE_FAULT).1).max() else { return };
    let lowest = best.range(-FILE_FAULT).0;
    if all.iter().any(Candidate::has_weights) && highest < lowest {
        let what = format!(
            "{name}: a weight never moves anything: the best node's priority is at least {lowest}, \
             and the others reach at most {highest}. To move the addresses, raise the weights"
        );
        ledger.note(List::NoEffect, Risk::Service, what);
    }
}
