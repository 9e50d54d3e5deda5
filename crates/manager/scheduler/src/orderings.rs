//! Turns orderings into relations between actions, then propagates which actions are required and
//! runnable.
//!
//! An *ordering* says that `first` precedes `then`. Each side is an action, or a resource and an
//! operation key that may match several actions. A *relation* links two specific actions. Source:
//! `spec/scheduler-actions.md` §11.

mod collective;
mod flags;
mod limits;
mod probes;
mod update;

pub(crate) use flags::base_task;
pub(crate) use limits::Limits;

use crate::Scheduler;
use crate::action::{End, flag, rel};
use crate::deferred::LateOrdering;
use crate::ids::{ActIx, RscIx};
use crate::model::Role;
use crate::text::{op_key, parse_op_key};
use crate::trace::Origin;

/// The actions to which one side of an ordering refers.
#[derive(Clone, Copy)]
enum Ends {
    One(ActIx),
    /// A resource and an index into its [`by_key`](crate::Actions::by_key).
    Key(RscIx, usize),
}

impl Scheduler {
    /// Stage L of the pipeline (`spec/scheduler.md` §3).
    pub(crate) fn apply_orderings(&mut self) {
        let orderings = std::mem::take(&mut self.orderings);
        for (at, ordering) in orderings.iter().enumerate() {
            self.trace_applying(Some(at));
            self.apply_ordering(&ordering.first, &ordering.then, ordering.flags);
        }
        self.trace_applying(None);
        let all: Vec<ActIx> = self.actions.ids().rev().collect();
        for ix in &all {
            self.block_colocation_dependents(*ix);
        }
        self.with_origin(|| Origin::Probe, |sched| sched.order_probes(&orderings));
        self.orderings = orderings;
        for ix in &all {
            self.update_action(*ix);
        }
        for ordering in self.deferred.take_orderings() {
            self.apply_late_ordering(ordering);
        }
        self.disable_invalid_relations();
    }

    fn apply_late_ordering(&mut self, ordering: LateOrdering) {
        match ordering {
            LateOrdering::Precaution { first, then, origin } => {
                let [firsts, mut thens] = [first, then].map(|(rsc, task)| {
                    self.actions.find(rsc, &op_key(&self.cluster.rscs[rsc].id, task, 0), None)
                });
                thens.retain(|then| self.actions[*then].will_run());
                self.with_origin(
                    || origin,
                    |sched| {
                        for first in firsts {
                            for then in &thens {
                                sched.relate(first, *then, rel::ORDERED);
                            }
                        }
                    },
                );
            }
            LateOrdering::StartAfterFencing { fence, start } => {
                if !self.actions.runs_before(start, fence) {
                    let flags = rel::ORDERED | rel::FIRST_BLOCKS_THEN;
                    self.with_origin(|| Origin::Fencing, |sched| sched.relate(fence, start, flags));
                    self.update_action(start);
                }
            }
        }
    }

    /// Resolves an ordering's key to the resource's actions. If the key names another resource and
    /// has no match, its task and interval are looked up for `rsc`.
    fn actions_of(&self, rsc: RscIx, key: &str) -> Option<Ends> {
        let r = &self.cluster.rscs[rsc];
        let find = |key: &str| {
            let known =
                self.actions.by_key(rsc).iter().position(|same| same.key.eq_ignore_ascii_case(key));
            known
                .filter(|at| !self.actions.by_key(rsc)[*at].actions.is_empty())
                .map(|at| Ends::Key(rsc, at))
        };
        find(key).or_else(|| match parse_op_key(key) {
            Some((id, task, interval)) if id != r.id => find(&op_key(&r.id, task, interval)),
            _ => None,
        })
    }

    fn ends(&self, end: &End) -> Option<Ends> {
        match (end.action, end.rsc, &end.key) {
            (Some(action), ..) => Some(Ends::One(action)),
            (None, Some(rsc), Some(key)) => self.actions_of(rsc, key),
            _ => None,
        }
    }

    /// The action at index `at`, in creation order.
    fn end_at(&self, ends: &Option<Ends>, at: usize) -> Option<ActIx> {
        match ends.as_ref()? {
            Ends::One(action) => (at == 0).then_some(*action),
            Ends::Key(rsc, key) => self.actions.by_key(*rsc)[*key].actions.get(at).copied(),
        }
    }

    fn apply_ordering(&mut self, first: &End, then: &End, flags: u32) {
        let mut firsts = self.ends(first);
        if let (None, None, Some(rsc), Some(key)) = (&firsts, first.action, first.rsc, &first.key)
            && then.rsc != Some(rsc)
        {
            firsts = self.create_first(rsc, key).map(Ends::One);
        }
        let thens = firsts.as_ref().and_then(|_| self.ends(then));
        // `relate` creates no actions, so the indexes stay valid.
        let mut first_at = 0;
        while let Some(first) = self.end_at(&firsts, first_at) {
            first_at += 1;
            let mut flags = flags;
            let action = &self.actions[first];
            if action.is(flag::MIGRATION_ABORT) && action.rsc.is_some() && action.rsc == then.rsc {
                flags &= !rel::FIRST_IMPLIES_THEN;
            }
            let mut then_at = 0;
            while let Some(then) = self.end_at(&thens, then_at) {
                then_at += 1;
                self.relate(first, then, flags);
            }
        }
    }

    /// Creates the missing `first` action of an ordering, unless the resource is already in the
    /// resulting role.
    fn create_first(&mut self, rsc: RscIx, key: &str) -> Option<ActIx> {
        let (_, task, interval) = parse_op_key(key)?;
        let role = self.cluster.role(rsc, true);
        if (role == Role::Stopped && task == "stop")
            || (role == Role::Unpromoted && task == "demote")
        {
            return None;
        }
        let key = op_key(&self.cluster.rscs[rsc].id, task, interval);
        Some(self.action(Some(rsc), &key, task, None, true))
    }

    /// If a start or promotion cannot run, blocks the resources that must be colocated with it.
    /// Source: §11.2.
    pub(crate) fn block_colocation_dependents(&mut self, ix: ActIx) {
        let action = &self.actions[ix];
        let is_promote = action.task == "promote";
        let Some(own) = action.rsc else { return };
        if action.is(flag::RUNNABLE) || !(is_promote || action.task == "start") {
            return;
        }
        let task = action.task.clone();
        let outer = self.cluster.top_below_bundle(own);
        let rsc = self.cluster.rscs[outer].parent.unwrap_or(outer);
        for child in &self.cluster.rscs[rsc].children {
            match self.actions.newest(*child, None, Some(&task), None) {
                Some(other) if self.actions[other].not(flag::RUNNABLE) => {}
                _ => return,
            }
        }
        let reason = format!("colocation with {}", self.cluster.rscs[own].id);
        for colocation in self.colocations().with_this(rsc) {
            let c = &self.constraints[colocation];
            if c.score < crate::score::INFINITY || (is_promote && c.primary_role != Role::Promoted)
            {
                continue;
            }
            let task = if c.dependent_role == Role::Promoted { "promote" } else { "start" };
            let dependent = c.dependent;
            self.block_task(dependent, task, &reason);
        }
    }

    /// Makes all actions with this task unrunnable, for the resource and its descendants.
    fn block_task(&mut self, rsc: RscIx, task: &str, reason: &str) {
        for ix in self.actions.of(rsc).to_vec().into_iter().rev() {
            let action = &self.actions[ix];
            if action.not(flag::RUNNABLE) || action.task != task {
                continue;
            }
            self.actions[ix].flags &= !flag::RUNNABLE;
            self.actions.set_reason(ix, reason, false);
            self.block_colocation_dependents(ix);
            self.update_action(ix);
        }
        for child in self.cluster.rscs[rsc].children.clone() {
            self.block_task(child, task, reason);
        }
    }

    /// Disables the relations for which [`Self::relation_is_invalid`] holds. Source: §11 step 5.
    fn disable_invalid_relations(&mut self) {
        let all: Vec<ActIx> = self.actions.ids().rev().collect();
        for ix in all {
            for at in (0..self.actions[ix].before.len()).rev() {
                if self.relation_is_invalid(ix, at) {
                    self.actions[ix].before[at].flags = rel::NONE;
                }
            }
        }
    }

    /// Whether the relation to predecessor `at` of action `ix` must be disabled. It must if a guest
    /// node's launcher would wait for an action inside that guest, or if it puts a `migrate_to`
    /// into a cycle.
    fn relation_is_invalid(&mut self, ix: ActIx, at: usize) -> bool {
        let input = self.actions[ix].before[at];
        let first = &self.actions[input.action];
        if input.flags & rel::GUEST_ALLOWED == 0
            && first.rsc.is_some()
            && let (Some(rsc), Some(node)) = (self.actions[ix].rsc, first.node)
            && self.cluster.guest_launcher(node) == Some(rsc)
        {
            return true;
        }
        input.flags == rel::IF_ON_SAME_NODE_OR_TARGET
            && self.actions[ix].rsc.is_some()
            && self.actions[ix].task == "migrate_to"
            && self.makes_loop(ix, ix, at)
    }

    /// Whether predecessor `at` of action `ix` is `start`, or waits for it directly or indirectly.
    fn makes_loop(&mut self, start: ActIx, ix: ActIx, at: usize) -> bool {
        let input = self.actions[ix].before[at];
        if !self.limits.count_loop_step() || self.actions[input.action].is(flag::DETECT_LOOP) {
            return false;
        }
        if !self.accept_input(ix, at) {
            return false;
        }
        if input.action == start {
            return true;
        }
        self.actions[input.action].flags |= flag::DETECT_LOOP;
        let mut found = false;
        for next in (0..self.actions[input.action].before.len()).rev() {
            if self.makes_loop(start, input.action, next) {
                found = true;
                break;
            }
        }
        self.actions[input.action].flags &= !flag::DETECT_LOOP;
        found
    }
}
