//! The methods with which the stages record the trace. While tracing is off, they do nothing and do
//! not allocate.

use super::{
    Candidate, Contribution, Decision, DecisionKind, Origin, Promotion, PromotionOutcome,
    PromotionSource, PromotionStep, Restart, Source, TieBreak, Trace, Unusable,
};
use crate::Scheduler;
use crate::action::flag;
use crate::ids::{ActIx, Id, NodeIx, NodeTable, RscIx};
use crate::model::Role;

impl Scheduler {
    /// Attributes all changes in a resource's scores since the last call to `source`.
    #[inline]
    pub(crate) fn trace_scores(&mut self, rsc: RscIx, source: impl FnOnce(&Scheduler) -> Source) {
        if self.trace.is_some() {
            let source = source(self);
            self.trace_changes(rsc, &source);
        }
    }

    fn trace_changes(&mut self, rsc: RscIx, source: &Source) {
        let Some(trace) = self.trace.as_deref_mut() else { return };
        let table = &self.cluster.rscs[rsc].allowed;
        if trace.shadow.len() <= rsc.index() {
            trace.shadow.resize_with(rsc.index() + 1, NodeTable::default);
            trace.scores.resize_with(rsc.index() + 1, Vec::new);
        }
        let shadow = &mut trace.shadow[rsc.index()];
        for node in self.cluster.nodes.ids() {
            let before = shadow.get(node).map(|entry| entry.score);
            let after = table.get(node).map(|entry| entry.score);
            if before != after {
                trace.scores[rsc.index()].push(Contribution {
                    rsc,
                    node,
                    source: source.clone(),
                    before,
                    after,
                    added: None,
                });
            }
        }
        *shadow = table.clone();
    }

    /// Records an addition to a score, even if it had no effect.
    #[inline]
    pub(crate) fn trace_addition(
        &mut self,
        rsc: RscIx,
        node: NodeIx,
        added: i32,
        source: impl FnOnce(&Scheduler) -> Source,
    ) {
        if self.trace.is_none() {
            return;
        }
        let source = source(self);
        let noted = |trace: &Trace| trace.scores.get(rsc.index()).map_or(0, Vec::len);
        let from = self.trace.as_deref().map_or(0, noted);
        self.trace_changes(rsc, &source);
        let score = self.cluster.rscs[rsc].allowed.get(node).map(|entry| entry.score);
        let Some(trace) = self.trace.as_deref_mut() else { return };
        let Some(scores) = trace.scores.get_mut(rsc.index()) else { return };
        match scores.get_mut(from) {
            Some(c) if c.node == node => c.added = Some(added),
            // Adding zero is not worth recording.
            _ if added == 0 => {}
            _ => scores.push(Contribution {
                rsc,
                node,
                source,
                before: score,
                after: score,
                added: Some(added),
            }),
        }
    }

    /// Returns a checkpoint for [`trace_rollback`](Self::trace_rollback).
    pub(crate) fn trace_checkpoint(&self, rscs: &[RscIx]) -> Vec<usize> {
        let Some(trace) = &self.trace else { return Vec::new() };
        rscs.iter().map(|rsc| trace.scores.get(rsc.index()).map_or(0, Vec::len)).collect()
    }

    /// Discards the score changes recorded since the checkpoint, after a tentative assignment.
    pub(crate) fn trace_rollback(&mut self, checkpoint: &[usize], rscs: &[RscIx]) {
        let Some(trace) = self.trace.as_deref_mut() else { return };
        for (rsc, checkpoint) in rscs.iter().zip(checkpoint) {
            if let Some(scores) = trace.scores.get_mut(rsc.index()) {
                scores.truncate(*checkpoint);
            }
            if let Some(shadow) = trace.shadow.get_mut(rsc.index()) {
                *shadow = self.cluster.rscs[*rsc].allowed.clone();
            }
        }
    }

    // --- decisions ----------------------------------------------------------------------------

    /// Records the choice among `nodes`, which are in order of preference.
    pub(crate) fn trace_decision(
        &mut self,
        rsc: RscIx,
        how: DecisionKind,
        nodes: &[NodeIx],
        chosen: Option<NodeIx>,
        active: Option<NodeIx>,
    ) {
        if self.trace.is_none() {
            return;
        }
        self.trace_changes(rsc, &Source::Unknown);
        let table = &self.cluster.rscs[rsc].allowed;
        let candidates = nodes
            .iter()
            .map(|node| Candidate {
                node: *node,
                score: table.get(*node).map_or(-crate::score::INFINITY, |entry| entry.score),
                unusable: self.cluster.nodes[*node].unusable(),
                load: self.assignments.load(*node),
                lost_by: chosen
                    .filter(|winner| winner != node)
                    .map(|winner| self.lost_by(table, winner, *node, active, how)),
            })
            .collect();
        if let Some(trace) = self.trace.as_deref_mut() {
            trace.decisions.push(Decision { rsc, how, candidates, chosen });
        }
    }

    /// The first criterion by which `winner` ranks above `other`.
    fn lost_by(
        &self,
        table: &NodeTable,
        winner: NodeIx,
        other: NodeIx,
        active: Option<NodeIx>,
        how: DecisionKind,
    ) -> TieBreak {
        use crate::options::Placement;
        let score = |node| table.get(node).map_or(-crate::score::INFINITY, |entry| entry.score);
        if self.cluster.nodes[other].unusable().is_some_and(|why| why != Unusable::Pending) {
            return TieBreak::Unusable;
        }
        if score(other) < 0 {
            return TieBreak::Banned;
        }
        if score(other) != score(winner) {
            return TieBreak::Score;
        }
        match how {
            DecisionKind::Preferred => return TieBreak::Preferred,
            DecisionKind::Stays => return TieBreak::Running,
            _ => {}
        }
        let strategy = self.cluster.options.placement;
        if strategy == Placement::Balanced && self.compare_capacity(winner, other).is_ne() {
            return TieBreak::Capacity;
        }
        if strategy != Placement::Minimal
            && self.assignments.load(winner) != self.assignments.load(other)
        {
            return TieBreak::Load;
        }
        if active == Some(winner) { TieBreak::Running } else { TieBreak::Name }
    }

    /// Records the final assignment, which may differ from the choice.
    pub(crate) fn trace_assignment(&mut self, rsc: RscIx, node: Option<NodeIx>) {
        let Some(trace) = self.trace.as_deref_mut() else { return };
        if let Some(decision) = trace.decisions.iter_mut().rev().find(|d| d.rsc == rsc) {
            decision.chosen = node;
        }
    }

    // --- promotion ----------------------------------------------------------------------------

    pub(crate) fn trace_promotion(&mut self, rsc: RscIx, source: PromotionSource, after: i32) {
        if let Some(trace) = self.trace.as_deref_mut() {
            trace.promotion.push(PromotionStep { rsc, source, after });
        }
    }

    /// Records whether an instance was promoted (`done`), and why. `promoted` is the number of
    /// instances chosen before it.
    pub(crate) fn trace_verdict(&mut self, clone: RscIx, rsc: RscIx, promoted: i32, done: bool) {
        if self.trace.is_none() {
            return;
        }
        let score = self.assignments.promotion_priority(rsc);
        let max = self.cluster.rscs[clone].clone.promoted_max;
        let verdict = if done {
            PromotionOutcome::Promoted
        } else if score < 0 {
            PromotionOutcome::Negative
        } else if promoted >= max {
            PromotionOutcome::Max
        } else if !self.cluster.quorate
            && self.cluster.options.no_quorum == crate::options::NoQuorum::Freeze
            && self.cluster.role(rsc, true) < Role::Promoted
        {
            PromotionOutcome::Frozen
        } else {
            PromotionOutcome::NoPlace
        };
        if let Some(trace) = self.trace.as_deref_mut() {
            trace.promoted.push(Promotion { rsc, score, verdict, max });
        }
    }

    // --- orderings ----------------------------------------------------------------------------

    /// Runs `work` and attributes all orderings that it creates to `origin`.
    pub(crate) fn with_origin<R>(
        &mut self,
        origin: impl FnOnce() -> Origin,
        work: impl FnOnce(&mut Scheduler) -> R,
    ) -> R {
        let Some(trace) = self.trace.as_deref_mut() else { return work(self) };
        let saved = trace.origin.replace(origin());
        let result = work(self);
        if let Some(trace) = self.trace.as_deref_mut() {
            trace.origin = saved;
        }
        result
    }

    /// Records the current origin for a new ordering. It must be called once per ordering, so that
    /// the indexes match.
    pub(crate) fn trace_ordering(&mut self) {
        if let Some(trace) = self.trace.as_deref_mut() {
            trace.ordering_origins.push(trace.origin.clone());
        }
    }

    /// Attributes subsequent relations to the ordering with this index.
    pub(crate) fn trace_applying(&mut self, ordering: Option<usize>) {
        if let Some(trace) = self.trace.as_deref_mut() {
            trace.origin =
                ordering.and_then(|at| trace.ordering_origins.get(at).cloned()).flatten();
        }
    }

    pub(crate) fn trace_relation(&mut self, first: ActIx, then: ActIx) {
        if let Some(trace) = self.trace.as_deref_mut()
            && let Some(origin) = trace.origin.clone()
        {
            let known = trace.relations.entry((first, then)).or_default();
            if !known.contains(&origin) {
                known.push(origin);
            }
        }
    }

    /// Copies a relation's origins when it is redirected to a collective's completion or instances.
    pub(crate) fn trace_relation_moved(&mut self, old: (ActIx, ActIx), new: (ActIx, ActIx)) {
        if let Some(trace) = self.trace.as_deref_mut()
            && let Some(origins) = trace.relations.get(&old).cloned()
        {
            let known = trace.relations.entry(new).or_default();
            for origin in origins {
                if !known.contains(&origin) {
                    known.push(origin);
                }
            }
        }
    }

    /// Records that `cause` cleared a flag of `action`.
    pub(crate) fn trace_cleared(&mut self, action: ActIx, which: u32, cause: ActIx) {
        if let Some(trace) = self.trace.as_deref_mut() {
            match which {
                flag::OPTIONAL => {
                    trace.required_by.entry(action).or_insert(cause);
                }
                flag::RUNNABLE => {
                    trace.blocked_by.entry(action).or_insert(cause);
                }
                _ => {}
            }
        }
    }

    pub(crate) fn trace_restart(&mut self, rsc: RscIx, why: Restart) {
        if let Some(trace) = self.trace.as_deref_mut() {
            trace.restarts.entry(rsc).or_insert(why);
        }
    }
}
