//! Creates the actions that take a primitive from its current role to its next role.
//! Source: `spec/scheduler-actions.md` §7.1.

use crate::Scheduler;
use crate::action::{flag, rel};
use crate::ids::{NodeIx, RscIx};
use crate::model::{MultipleActive, Role};
use crate::trace::{Origin, Restart};

/// The next intermediate role on the way from `from` to `to`.
fn next_step(from: Role, to: Role) -> Role {
    use Role::{Promoted, Started, Stopped, Unknown, Unpromoted};
    match (from, to) {
        (Unknown, _) => Stopped,
        (Stopped, Started) => Started,
        (Stopped, Unpromoted | Promoted) => Unpromoted,
        (Stopped, _) => Stopped,
        (Started, Unpromoted) => Unpromoted,
        (Started, Promoted) => Promoted,
        (Started, Started) => Started,
        (Started, _) => Stopped,
        (Unpromoted, Promoted) => Promoted,
        (Unpromoted, Unpromoted) => Unpromoted,
        (Unpromoted, _) => Stopped,
        (Promoted, Promoted) => Promoted,
        (Promoted, Unknown) => Stopped,
        (Promoted, _) => Unpromoted,
    }
}

impl Scheduler {
    /// Creates the action for a single role change. Returns false if the change has no action.
    fn step(
        &mut self,
        rsc: RscIx,
        from: Role,
        to: Role,
        node: Option<NodeIx>,
        optional: bool,
    ) -> bool {
        match (from, to) {
            (Role::Unknown | Role::Started | Role::Unpromoted, Role::Stopped) => {
                self.step_stop(rsc, optional);
            }
            (Role::Stopped, Role::Started | Role::Unpromoted) => {
                self.step_start(rsc, node, optional);
            }
            (Role::Started | Role::Unpromoted, Role::Promoted) => {
                self.step_promote(rsc, node, optional);
            }
            (Role::Promoted, _) => self.step_demote(rsc, optional),
            _ => return false,
        }
        true
    }

    /// Whether a restart skips this node, because `multiple-active=stop_unexpected` keeps the
    /// resource running there.
    fn keeps_running_on(&self, rsc: RscIx, node: Option<NodeIx>) -> bool {
        let r = &self.cluster.rscs[rsc];
        self.recovery[rsc].stop_unexpected
            && self.recovery[rsc].restarting
            && r.next_role > Role::Stopped
            && node.is_some()
            && self.assignments.node(rsc) == node
    }

    fn step_stop(&mut self, rsc: RscIx, optional: bool) {
        let assigned = self.assignments.node(rsc);
        for node in self.cluster.rscs[rsc].active.clone() {
            if self.keeps_running_on(rsc, Some(node)) {
                continue;
            }
            let mut optional = optional;
            if let Some(target) = self.cluster.rscs[rsc].partial_target {
                if target == node && assigned == Some(node) {
                    continue;
                }
                optional = false;
            }
            let stop = self.stop_action(rsc, node, optional);
            if assigned.is_none() {
                self.actions.set_reason(stop, "node availability", true);
            } else if self.recovery[rsc].restarting && self.recovery[rsc].stop_unexpected {
                self.actions.set_reason(stop, "being multiply active", true);
            }
            if !self.cluster.rscs[rsc].managed {
                self.actions[stop].flags &= !flag::RUNNABLE;
            }
            if self.cluster.rscs[rsc].needs_unfencing {
                let unfence = self.fence_op(node, Some("on"), true, None, false);
                self.relate(stop, unfence, rel::THEN_IMPLIES_FIRST);
            }
        }
    }

    fn step_start(&mut self, rsc: RscIx, node: Option<NodeIx>, optional: bool) {
        let start = self.task_action(rsc, "start", node, true);
        if let Some(node) = node {
            self.order_after_unfencing(rsc, node, start, rel::FIRST_IMPLIES_THEN);
        }
        if self.actions[start].is(flag::RUNNABLE) && !optional {
            self.actions[start].flags &= !flag::OPTIONAL;
        }
        if self.keeps_running_on(rsc, node) {
            self.actions[start].flags |= flag::PSEUDO;
        }
    }

    fn step_promote(&mut self, rsc: RscIx, node: Option<NodeIx>, optional: bool) {
        let key = crate::text::op_key(&self.cluster.rscs[rsc].id, "start", 0);
        let startable = self
            .actions
            .find(rsc, &key, node)
            .into_iter()
            .all(|start| self.actions[start].is(flag::RUNNABLE));
        if startable {
            let promote = self.task_action(rsc, "promote", node, optional);
            if self.keeps_running_on(rsc, node) {
                self.actions[promote].flags |= flag::PSEUDO;
            }
            return;
        }
        let key = crate::text::op_key(&self.cluster.rscs[rsc].id, "promote", 0);
        for promote in self.actions.claim(rsc, &key, node) {
            self.actions[promote].flags &= !flag::RUNNABLE;
        }
    }

    fn step_demote(&mut self, rsc: RscIx, optional: bool) {
        for node in self.cluster.rscs[rsc].active.clone() {
            if !self.keeps_running_on(rsc, Some(node)) {
                self.task_action(rsc, "demote", Some(node), optional);
            }
        }
    }

    pub(crate) fn create_primitive(&mut self, rsc: RscIx) {
        let assigned = self.assignments.node(rsc);
        if self.cluster.rscs[rsc].next_role == Role::Unknown {
            self.cluster.rscs[rsc].next_role =
                if assigned.is_none() { Role::Stopped } else { Role::Started };
        }
        // `all` counts the active nodes, and `clean` those that are online and not unclean.
        let (current, all, clean) = self.cluster.active_choice(rsc);
        for node in self.cluster.rscs[rsc].dangling_sources.clone() {
            let stop = self.stop_action(rsc, node, false);
            self.actions[stop].flags |= flag::MIGRATION_ABORT;
        }
        let (mut need_stop, mut need_promote, mut moving, mut migrate) =
            (false, false, false, false);
        if current.is_some()
            && assigned.is_some()
            && current != assigned
            && self.cluster.rscs[rsc].next_role >= Role::Started
        {
            moving = true;
            need_stop = true;
            migrate = self.can_migrate(rsc, current);
            self.trace_restart(rsc, if migrate { Restart::Migrate } else { Restart::Move });
        }
        let r = &self.cluster.rscs[rsc];
        if r.partial_source.is_some()
            && r.partial_target.is_some()
            && migrate
            && all == 2
            && current == r.partial_source
            && assigned == r.partial_target
        {
            // Let the partial migration finish.
        } else if r.partial_source.is_some() || r.partial_target.is_some() {
            need_stop = true;
            migrate = false;
            self.trace_restart(rsc, Restart::PartialMigration);
            let r = &mut self.cluster.rscs[rsc];
            r.partial_source = None;
            r.partial_target = None;
        } else {
            let multiply_active = if r.needs_fencing { all } else { clean } > 1;
            let mut unexpected = false;
            if multiply_active {
                match r.multiple_active {
                    MultipleActive::StopStart => need_stop = true,
                    MultipleActive::StopUnexpected => {
                        need_stop = true;
                        unexpected = true;
                    }
                    MultipleActive::StopOnly | MultipleActive::Block => {}
                }
            }
            self.recovery[rsc].stop_unexpected = unexpected;
            if multiply_active && need_stop {
                self.trace_restart(rsc, Restart::MultiplyActive);
            }
        }
        if self.cluster.rscs[rsc].start_pending {
            let start = self.task_action(rsc, "start", assigned, true);
            self.actions[start].flags |= flag::ALWAYS;
        }
        let r = &self.cluster.rscs[rsc];
        if moving {
            // The move restarts it anyway.
        } else if r.failed {
            if r.stop_if_failed {
                need_stop = true;
                self.trace_restart(rsc, Restart::Failed);
            } else if r.next_role == Role::Promoted {
                need_promote = true;
            }
        } else if r.blocked {
            need_stop = true;
            self.trace_restart(rsc, Restart::Blocked);
        } else if r.orig_role > Role::Started && current.is_some() && assigned.is_some() {
            let start = self.task_action(rsc, "start", assigned, true);
            if self.actions[start].not(flag::OPTIONAL) {
                need_stop = true;
                self.trace_restart(rsc, Restart::StartAgain);
            }
        }
        // The restart of an unmanaged resource would never run, but would stop what is ordered after
        // it. The plan for a file stays that of Pacemaker.
        let r = &self.cluster.rscs[rsc];
        let is_left_alone = !r.managed && !r.blocked && all > 1;
        need_stop &= !(is_left_alone && self.cluster.feature_set.is_some());
        self.restart_steps(rsc, current, assigned, need_stop, need_promote);
        self.role_steps(rsc, assigned);
        self.with_origin(|| Origin::Recurring, |sched| sched.create_recurring(rsc));
        if migrate && let (Some(current), Some(assigned)) = (current, assigned) {
            self.with_origin(
                || Origin::Migration,
                |sched| sched.create_migration(rsc, current, assigned),
            );
        }
    }

    /// Creates the actions that stop the resource and restore its role. They are optional unless it
    /// must restart. With `need_promote`, the promotion is required even without a restart.
    fn restart_steps(
        &mut self,
        rsc: RscIx,
        current: Option<NodeIx>,
        assigned: Option<NodeIx>,
        need_stop: bool,
        need_promote: bool,
    ) {
        self.recovery[rsc].restarting = true;
        let mut role = self.cluster.rscs[rsc].orig_role;
        while role != Role::Stopped {
            let next = next_step(role, Role::Stopped);
            if !self.step(rsc, role, next, current, !need_stop) {
                break;
            }
            role = next;
        }
        while self.cluster.rscs[rsc].orig_role <= self.cluster.rscs[rsc].next_role
            && role != self.cluster.rscs[rsc].orig_role
            && !self.cluster.rscs[rsc].blocked
        {
            let next = next_step(role, self.cluster.rscs[rsc].orig_role);
            let required = need_stop || (next == Role::Promoted && need_promote);
            if next == role || !self.step(rsc, role, next, assigned, !required) {
                break;
            }
            role = next;
        }
        self.recovery[rsc].restarting = false;
    }

    /// Creates the required actions that lead from the current role to the next role.
    fn role_steps(&mut self, rsc: RscIx, assigned: Option<NodeIx>) {
        let mut role = self.cluster.rscs[rsc].orig_role;
        while role != self.cluster.rscs[rsc].next_role {
            let next = next_step(role, self.cluster.rscs[rsc].next_role);
            if next == role || !self.step(rsc, role, next, assigned, false) {
                break;
            }
            role = next;
        }
    }
}
