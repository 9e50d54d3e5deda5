//! Propagates action flags along relations until nothing changes.
//! Source: `spec/scheduler-actions.md` §11.1 and §11.5.

use crate::Scheduler;
use crate::action::{flag, rel};
use crate::ids::{ActIx, NodeIx, RscIx};
use crate::model::{Role, Severity, Variant};
use crate::orderings::flags::completed_task;
use crate::orderings::limits::Exceeded;
use crate::text::{notify_key, op_key, parse_op_key};

/// Result bit: the `first` action of a relation changed.
pub(crate) const FIRST: u8 = 1;
/// Result bit: the `then` action of a relation changed.
pub(crate) const THEN: u8 = 2;

impl Scheduler {
    /// Updates an action's flags from its predecessors and propagates any change.
    pub(crate) fn update_action(&mut self, then: ActIx) {
        match self.limits.begin_update(self.actions.len()) {
            Ok(()) => {
                self.update_from_predecessors(then);
                self.limits.end_update();
            }
            Err(Exceeded { is_first_time: true }) => {
                let text = format!(
                    "Could not order action {}: the calculation does not converge, so the \
                     transition may be wrong. Remove any cycle from the order constraints; if \
                     they have none, report this as a bug",
                    self.actions[then].key
                );
                self.cluster.add_message(Severity::Error, "update_action", text);
            }
            Err(Exceeded { is_first_time: false }) => {}
        }
    }

    fn update_from_predecessors(&mut self, then: ActIx) {
        let saved = self.actions[then].flags;
        let mut changed = 0;
        if self.actions[then].required_runnable_before > 0 {
            self.actions[then].runnable_before = 0;
            self.actions[then].flags &= !flag::RUNNABLE;
        }
        for at in (0..self.actions[then].before.len()).rev() {
            changed &= !FIRST;
            let (first, change) = self.update_from_predecessor_at(then, at);
            changed |= change;
            if changed & FIRST != 0 {
                self.update_following(first);
                self.update_action(first);
            }
        }
        if self.actions[then].required_runnable_before > 0 {
            if self.actions[then].flags == saved {
                changed &= !THEN;
            } else {
                changed |= THEN;
            }
        }
        if changed & THEN != 0 {
            if saved & flag::RUNNABLE != 0 && self.actions[then].not(flag::RUNNABLE) {
                self.block_colocation_dependents(then);
            }
            self.update_action(then);
            self.update_following(then);
        }
    }

    /// Updates the successors of an action, newest relation first.
    pub(crate) fn update_following(&mut self, ix: ActIx) {
        // The list only grows, and relations added during the loop are deliberately skipped.
        for at in (0..self.actions[ix].after.len()).rev() {
            self.update_action(self.actions[ix].after[at].action);
        }
    }

    /// The node of an action. For the start of a group, this is the group's assigned node.
    fn relation_node(&self, ix: ActIx) -> Option<NodeIx> {
        let action = &self.actions[ix];
        if let Some(rsc) = action.rsc
            && self.cluster.rscs[rsc].variant == Variant::Group
            && action.task == "start"
            && let Some(node) = self.assignments.single_node(&self.cluster, rsc)
        {
            return Some(node);
        }
        action.node
    }

    /// Applies the relation between `then` and its predecessor at index `at`. Returns the `first`
    /// action that was used, and the [`FIRST`] and [`THEN`] bits.
    fn update_from_predecessor_at(&mut self, then: ActIx, at: usize) -> (ActIx, u8) {
        let relation = self.actions[then].before[at];
        let mut first = relation.action;
        let first_node = self.relation_node(first);
        let then_node = self.relation_node(then);
        if relation.flags & rel::IF_ON_SAME_NODE != 0
            && first_node.is_some()
            && then_node.is_some()
            && first_node != then_node
        {
            self.actions[then].before[at].flags = rel::NONE;
            return (first, 0);
        }
        if relation.flags & rel::THEN_CANCELS_FIRST != 0 && self.actions[then].not(flag::OPTIONAL) {
            self.actions[first].flags |= flag::OPTIONAL;
            if self.actions[first].task == "reload-agent"
                && let Some(rsc) = self.actions[first].rsc
            {
                self.recovery[rsc].reload = false;
            }
        }
        if let (Some(a), Some(b)) = (self.actions[first].rsc, self.actions[then].rsc)
            && a != b
            && !self.cluster.is_ancestor(a, b)
        {
            first = self.completion_action(first);
        }
        if first != relation.action {
            self.trace_relation_moved((relation.action, then), (first, then));
            if self.relate(first, then, relation.flags) {
                self.actions[then].before[at].flags = rel::NONE;
                return (first, THEN);
            }
            return (first, 0);
        }
        let first_flags = self.actions.flags_for_relation(&self.cluster, first, then_node);
        let then_flags = self.actions.flags_for_relation(&self.cluster, then, first_node);
        let change = self.apply_relation(first, then, first_flags, then_flags, at);
        (first, change)
    }

    /// Maps an action of a group, clone or bundle to its completion (`start` to `running`), which
    /// is what other resources wait for.
    fn completion_action(&self, ix: ActIx) -> ActIx {
        let action = &self.actions[ix];
        let Some(rsc) = action.rsc else { return ix };
        if self.cluster.rscs[rsc].variant == Variant::Primitive || action.key.contains("notify") {
            return ix;
        }
        let Some((_, task, 0)) = parse_op_key(&action.key) else { return ix };
        let Some(completed) = completed_task(task) else { return ix };
        let id = &self.cluster.rscs[rsc].id;
        let key = if self.notifies(rsc) {
            notify_key(id, "confirmed-post", completed)
        } else {
            op_key(id, completed, 0)
        };
        self.actions.newest(rsc, Some(&key), None, None).unwrap_or(ix)
    }

    /// Applies each kind that is set in the relation to predecessor `at` of `then`. Returns the
    /// [`FIRST`] and [`THEN`] bits.
    fn apply_relation(
        &mut self,
        first: ActIx,
        then: ActIx,
        first_flags: u32,
        then_flags: u32,
        at: usize,
    ) -> u8 {
        let mut changed = 0;
        let mut node = self.actions[then].node;
        let mut flags = self.actions[then].before[at].flags;
        let then_rsc = self.actions[then].rsc;
        let first_rsc = self.actions[first].rsc;
        if flags & rel::FIRST_IMPLIES_SAME_NODE_THEN != 0 {
            flags = (flags & !rel::FIRST_IMPLIES_SAME_NODE_THEN) | rel::FIRST_IMPLIES_THEN;
            self.actions[then].before[at].flags = flags;
            node = self.actions[first].node;
        }
        let required = first_flags & flag::OPTIONAL == 0;
        if flags & rel::FIRST_IMPLIES_THEN != 0 {
            if let Some(rsc) = then_rsc {
                changed |= self.update_pair(
                    rsc,
                    first,
                    then,
                    node,
                    first_flags & flag::OPTIONAL,
                    flag::OPTIONAL,
                    rel::FIRST_IMPLIES_THEN,
                );
            } else if required && self.actions[then].is(flag::OPTIONAL) {
                self.actions[then].flags &= !flag::OPTIONAL;
                self.trace_cleared(then, flag::OPTIONAL, first);
                changed |= THEN;
            }
        }
        if flags & rel::INTERMEDIATE_STOP != 0
            && let Some(rsc) = then_rsc
        {
            let filter = flag::OPTIONAL | flag::RUNNABLE;
            changed |= self.update_pair(
                rsc,
                first,
                then,
                node,
                first_flags,
                filter,
                rel::INTERMEDIATE_STOP,
            );
        }
        if flags & rel::THEN_IMPLIES_FIRST != 0 {
            if let Some(rsc) = first_rsc {
                changed |= self.update_pair(
                    rsc,
                    first,
                    then,
                    self.actions[first].node,
                    first_flags,
                    flag::OPTIONAL,
                    rel::THEN_IMPLIES_FIRST,
                );
            } else if required && self.actions[first].is(flag::RUNNABLE) {
                self.actions[first].flags &= !flag::RUNNABLE;
                self.trace_cleared(first, flag::RUNNABLE, then);
                changed |= FIRST;
            }
        }
        if flags & rel::PROMOTED_THEN_IMPLIES_FIRST != 0
            && let Some(rsc) = then_rsc
        {
            changed |= self.update_pair(
                rsc,
                first,
                then,
                node,
                first_flags & flag::OPTIONAL,
                flag::OPTIONAL,
                rel::PROMOTED_THEN_IMPLIES_FIRST,
            );
        }
        if flags & rel::MIN_RUNNABLE != 0 {
            if let Some(rsc) = then_rsc {
                changed |= self.update_pair(
                    rsc,
                    first,
                    then,
                    node,
                    first_flags,
                    flag::RUNNABLE,
                    rel::MIN_RUNNABLE,
                );
            } else if first_flags & flag::RUNNABLE != 0 {
                let action = &mut self.actions[then];
                action.runnable_before += 1;
                if action.runnable_before >= action.required_runnable_before
                    && action.not(flag::RUNNABLE)
                {
                    action.flags |= flag::RUNNABLE;
                    changed |= THEN;
                }
            }
        }
        if flags & rel::NESTED_REMOTE_PROBE != 0
            && let Some(rsc) = then_rsc
        {
            let active = first_rsc.is_some_and(|r| !self.cluster.rscs[r].active.is_empty());
            if first_flags & flag::RUNNABLE == 0 && active {
                self.actions[then].before[at].flags = rel::NONE;
            } else {
                changed |= self.update_pair(
                    rsc,
                    first,
                    then,
                    node,
                    first_flags,
                    flag::RUNNABLE,
                    rel::FIRST_BLOCKS_THEN,
                );
            }
        }
        if flags & rel::FIRST_BLOCKS_THEN != 0 {
            if let Some(rsc) = then_rsc {
                changed |= self.update_pair(
                    rsc,
                    first,
                    then,
                    node,
                    first_flags,
                    flag::RUNNABLE,
                    rel::FIRST_BLOCKS_THEN,
                );
            } else if first_flags & flag::RUNNABLE == 0 && self.actions[then].is(flag::RUNNABLE) {
                self.actions[then].flags &= !flag::RUNNABLE;
                self.trace_cleared(then, flag::RUNNABLE, first);
                changed |= THEN;
            }
        }
        if let Some(rsc) = then_rsc {
            for (kind, filter) in [
                (rel::UNMIGRATABLE_THEN_BLOCKS, flag::OPTIONAL),
                (rel::FIRST_ELSE_THEN, flag::OPTIONAL),
                (rel::ORDERED, flag::RUNNABLE),
                (rel::ASYMMETRIC, flag::RUNNABLE),
            ] {
                if flags & kind != 0 {
                    changed |= self.update_pair(rsc, first, then, node, first_flags, filter, kind);
                }
            }
        }
        self.finish_relation(first, then, first_flags, then_flags, flags) | changed
    }

    /// The last step of [`Self::apply_relation`]: forces actions into the graph, and makes `then`
    /// unrunnable if it depends on the stop of a blocked, unmanaged resource.
    fn finish_relation(
        &mut self,
        first: ActIx,
        then: ActIx,
        first_flags: u32,
        then_flags: u32,
        flags: u32,
    ) -> u8 {
        if self.actions[first].is(flag::RUNNABLE)
            && flags & rel::FIRST_GRAPHS_THEN != 0
            && first_flags & flag::OPTIONAL == 0
        {
            self.actions[then].flags |= flag::ALWAYS;
        }
        if flags & rel::THEN_GRAPHS_FIRST != 0 && then_flags & flag::OPTIONAL == 0 {
            self.actions[first].flags |= flag::ALWAYS;
        }
        let blocked_stop = self.actions[first].task == "stop"
            && self.actions[first].not(flag::RUNNABLE)
            && self.actions[first]
                .rsc
                .is_some_and(|r| !self.cluster.rscs[r].managed && self.cluster.rscs[r].blocked);
        if flags & (rel::FIRST_IMPLIES_THEN | rel::THEN_IMPLIES_FIRST | rel::INTERMEDIATE_STOP) != 0
            && blocked_stop
            && self.actions[then].is(flag::RUNNABLE)
        {
            self.actions[then].flags &= !flag::RUNNABLE;
            self.trace_cleared(then, flag::RUNNABLE, first);
            return THEN;
        }
        0
    }

    /// Applies one kind of relation to two actions, and to the actions of the members of `rsc`.
    ///
    /// `kind` is the [`rel`] bit to apply. `flags` are the [`flag`] bits to assume for `first`, and
    /// `filter` selects the ones to propagate. `node`, if given, limits the members' actions to
    /// that node. Returns the [`FIRST`] and [`THEN`] bits.
    pub(crate) fn update_pair(
        &mut self,
        rsc: RscIx,
        first: ActIx,
        then: ActIx,
        node: Option<NodeIx>,
        flags: u32,
        filter: u32,
        kind: u32,
    ) -> u8 {
        match self.cluster.rscs[rsc].variant {
            Variant::Primitive => self.update_base(first, then, flags, filter, kind),
            Variant::Group => {
                let mut changed = self.update_base(first, then, flags, filter, kind);
                let task = self.actions[then].task.clone();
                for member in self.cluster.rscs[rsc].children.clone() {
                    if let Some(action) = self.actions.newest(member, None, Some(&task), node) {
                        changed |=
                            self.update_pair(member, first, action, node, flags, filter, kind);
                    }
                }
                changed
            }
            Variant::Clone | Variant::Bundle => {
                self.update_collective(first, then, node, flags, filter, kind)
            }
        }
    }

    /// Clears a flag of `action` because of `cause`.
    fn clear_because(&mut self, action: ActIx, which: u32, cause: ActIx) {
        if self.actions[action].not(which) {
            return;
        }
        self.actions[action].flags &= !which;
        self.trace_cleared(action, which, cause);
        if self.actions[action].rsc == self.actions[cause].rsc {
            return;
        }
        let word = match which {
            flag::RUNNABLE => "unrunnable",
            flag::MIGRATABLE => "unmigrateable",
            _ => "required",
        };
        let cause = &self.actions[cause];
        let reason = match cause.rsc {
            Some(rsc) => format!("{word} {} {}", self.cluster.rscs[rsc].id, cause.task),
            None => format!("{word} {}", cause.task),
        };
        self.actions.set_reason(action, reason, false);
    }

    /// [`Self::update_pair`] for the two actions alone, without members. Source: §11.5, "Base
    /// function".
    pub(crate) fn update_base(
        &mut self,
        first: ActIx,
        then: ActIx,
        flags: u32,
        filter: u32,
        kind: u32,
    ) -> u8 {
        let first_flags = self.actions[first].flags;
        let then_flags = self.actions[then].flags;
        let then_required = then_flags & flag::OPTIONAL == 0;
        let then_migratable = then_flags & flag::MIGRATABLE != 0;
        if kind & rel::ASYMMETRIC != 0 {
            self.update_asymmetric(first, then);
        }
        if kind & rel::THEN_IMPLIES_FIRST != 0 && then_required {
            if filter & flag::OPTIONAL != 0
                && flags & flag::OPTIONAL == 0
                && first_flags & flag::OPTIONAL != 0
            {
                self.clear_because(first, flag::OPTIONAL, then);
            }
            if flags & flag::MIGRATABLE != 0 && !then_migratable {
                self.clear_because(first, flag::MIGRATABLE, then);
            }
        }
        if kind & rel::PROMOTED_THEN_IMPLIES_FIRST != 0
            && filter & flag::OPTIONAL != 0
            && then_required
            && self.actions[then]
                .rsc
                .is_some_and(|r| self.cluster.rscs[r].orig_role == Role::Promoted)
        {
            self.clear_because(first, flag::OPTIONAL, then);
            if first_flags & flag::MIGRATABLE != 0 && !then_migratable {
                self.clear_because(first, flag::MIGRATABLE, then);
            }
        }
        if kind & rel::UNMIGRATABLE_THEN_BLOCKS != 0 && filter & flag::OPTIONAL != 0 {
            let both = flag::MIGRATABLE | flag::RUNNABLE;
            if self.actions[then].flags & both != both {
                self.clear_because(first, flag::RUNNABLE, then);
            }
            if self.actions[then].not(flag::OPTIONAL) {
                self.clear_because(first, flag::OPTIONAL, then);
            }
        }
        if kind & rel::FIRST_ELSE_THEN != 0
            && filter & flag::OPTIONAL != 0
            && first_flags & flag::RUNNABLE == 0
        {
            self.clear_because(then, flag::MIGRATABLE, first);
            self.actions[then].flags &= !flag::PSEUDO;
        }
        if kind & rel::FIRST_BLOCKS_THEN != 0
            && filter & flag::RUNNABLE != 0
            && then_flags & flag::RUNNABLE != 0
            && flags & flag::RUNNABLE == 0
        {
            self.clear_because(then, flag::RUNNABLE, first);
            self.clear_because(then, flag::MIGRATABLE, first);
        }
        if kind & rel::FIRST_IMPLIES_THEN != 0
            && filter & flag::OPTIONAL != 0
            && then_flags & flag::OPTIONAL != 0
            && flags & flag::OPTIONAL == 0
            && first_flags & flag::MIGRATABLE == 0
        {
            self.clear_because(then, flag::OPTIONAL, first);
        }
        if kind & rel::INTERMEDIATE_STOP != 0 {
            self.update_restart(first, then, filter);
        }
        let mut changed = 0;
        if self.actions[then].flags != then_flags {
            changed |= THEN;
            if self.actions[then].rsc.is_some_and(|r| self.cluster.rscs[r].parent.is_some()) {
                self.update_action(then);
            }
        }
        if self.actions[first].flags != first_flags {
            changed |= FIRST;
        }
        changed
    }

    /// Applies `symmetrical=false`: if `first` cannot run, `then` becomes required but unrunnable,
    /// unless it is optional and its resource is already in the resulting state.
    fn update_asymmetric(&mut self, first: ActIx, then: ActIx) {
        let Some(rsc) = self.actions[then].rsc else { return };
        if self.actions[first].is(flag::RUNNABLE) {
            return;
        }
        let action = &self.actions[then];
        if action.is(flag::OPTIONAL) {
            let role = self.cluster.role(rsc, true);
            if role == Role::Stopped && action.task == "stop" {
                return;
            }
            if role >= Role::Started
                && action.task == "start"
                && action.node.is_some()
                && self.cluster.rscs[rsc].active.len() == 1
                && self.cluster.rscs[rsc].active.first().copied() == action.node
            {
                return;
            }
        }
        self.clear_because(then, flag::OPTIONAL, first);
        self.clear_because(then, flag::RUNNABLE, first);
    }

    /// Applies [`rel::INTERMEDIATE_STOP`]: the stop `first` is required if `then` is, or if `then`
    /// belongs to the same managed resource and cannot run.
    fn update_restart(&mut self, first: ActIx, then: ActIx, filter: u32) {
        let t = &self.actions[then];
        let required = filter & flag::OPTIONAL != 0 && t.not(flag::OPTIONAL);
        let impossible = filter & flag::RUNNABLE != 0
            && t.not(flag::RUNNABLE)
            && t.rsc.is_some_and(|r| self.cluster.rscs[r].managed)
            && t.rsc == self.actions[first].rsc;
        if !required && !impossible {
            return;
        }
        if self.actions[first].is(flag::RUNNABLE) {
            self.clear_because(first, flag::OPTIONAL, then);
        }
        if self.actions[then].not(flag::OPTIONAL) {
            self.clear_because(first, flag::OPTIONAL, then);
        }
        if self.actions[then].not(flag::MIGRATABLE) {
            self.clear_because(first, flag::MIGRATABLE, then);
        }
        if self.actions[first].not(flag::OPTIONAL) && self.actions[first].not(flag::RUNNABLE) {
            self.clear_because(then, flag::RUNNABLE, first);
        }
    }
}
