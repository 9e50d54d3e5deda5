//! Detects configuration changes of running resources and schedules restarts, reloads or
//! cancellations.
//! Source: `spec/scheduler-actions.md` §4.

use std::sync::Arc;

use cib::history::Entry;
use ecow::{EcoString, eco_format};
use hashbrown::HashMap;
use xml::Element;

use crate::Scheduler;
use crate::action::{End, flag, rel};
use crate::deferred::ParamCheck;
use crate::digest::Change;
use crate::history::{active_window, sorted_ops};
use crate::ids::{ActIx, NodeIx, RscIx};
use crate::model::{AGENT, Variant};
use crate::scores::ScoreLine;
use crate::text::op_key;

/// The reason recorded for a restart or reload after a configuration change.
const DEFINITION_CHANGE: &str = "resource definition change";

impl Scheduler {
    /// Compares all histories with the configuration.
    pub(crate) fn handle_config_changes(&mut self) {
        let mut index: HashMap<EcoString, Vec<RscIx>> = HashMap::new();
        for rsc in self.cluster.top.iter().flat_map(|top| self.cluster.tree(*top)) {
            let r = &self.cluster.rscs[rsc];
            if r.variant != Variant::Primitive {
                continue;
            }
            index.entry(r.id.clone()).or_default().push(rsc);
            if let Some(history) = r.history_id.clone().filter(|h| *h != r.id) {
                index.entry(history).or_default().push(rsc);
            }
        }
        for node in self.cluster.node_order.clone() {
            if !self.cluster.nodes[node].maintenance && !self.cluster.available(node, None) {
                continue;
            }
            let Some(state) = self.cluster.nodes[node].state.clone() else { continue };
            let Some(histories) = state.at(&["lrm", "lrm_resources"]) else { continue };
            let absent = std::mem::take(&mut self.cluster.nodes[node].absent);
            let mut absent = absent.into_iter();
            for history in histories.children_named("lrm_resource") {
                // A probe found the resource stopped, and its agent is unchanged.
                if let Some(rsc) = absent.next().flatten()
                    && !self.cluster.rscs[rsc].active.contains(&node)
                {
                    continue;
                }
                let found = history.id().and_then(|id| index.get(id));
                for rsc in found.into_iter().flatten().rev().copied().collect::<Vec<_>>() {
                    if !history.is_leaf() {
                        self.check_history(history, rsc, node);
                    }
                }
            }
        }
    }

    fn check_history(&mut self, history: &Element, rsc: RscIx, node: NodeIx) {
        if self.cluster.rscs[rsc].removed {
            let outer = self.cluster.top_below_bundle(rsc);
            if !self.cluster.is_anonymous_clone(outer) {
                self.schedule_cleanup(rsc, node);
            }
            return;
        }
        if !self.cluster.rscs[rsc].active.contains(&node) {
            if self.agent_changed(rsc, node, history, false) {
                self.schedule_cleanup(rsc, node);
            }
            return;
        }
        if self.agent_changed(rsc, node, history, true) {
            self.schedule_cleanup(rsc, node);
        }
        let ops = sorted_ops(history);
        let (start, stop) = active_window(&ops);
        // The resource has stopped since its last start.
        if start < stop {
            return;
        }
        // A stop or a change of role cancels the recurring operations, even if it then fails.
        let expired_action = ops.iter().rposition(|op| {
            self.deferred.must_reschedule(node, op) && Entry(op).interval_ms() == 0
        });
        for (i, op) in ops.iter().enumerate() {
            if Some(i) < start {
                continue;
            }
            let is_unhandled = i + 1 == ops.len() && self.deferred.must_reschedule(node, op);
            self.check_op(rsc, node, op);
            if (is_unhandled || Some(i) < expired_action) && Entry(op).interval_ms() > 0 {
                self.reschedule(rsc, node, op);
            }
        }
    }

    /// Reschedules a recurring operation whose failure expired before it was handled. Executors
    /// report only changed results, so a continuing failure would otherwise go unnoticed.
    fn reschedule(&mut self, rsc: RscIx, node: NodeIx, op: &Element) {
        let (task, interval) = (op.get("operation").unwrap_or(""), Entry(op).interval_ms());
        let is_wanted = !self.cluster.rscs[rsc].maintenance
            && !self.cluster.nodes[node].maintenance
            && self.cluster.find_op(rsc, task, interval, false).is_some();
        if is_wanted {
            let key = op_key(&self.cluster.rscs[rsc].id, task, interval);
            let action = self.action(Some(rsc), &key, task, Some(node), true);
            self.actions[action].flags |= flag::FAILURE_UNHANDLED;
        }
    }

    fn check_op(&mut self, rsc: RscIx, node: NodeIx, op: &Arc<Element>) {
        let interval = Entry(op).interval_ms();
        let task: EcoString = op.get("operation").unwrap_or("").into();
        if interval > 0
            && (self.cluster.rscs[rsc].maintenance || self.cluster.nodes[node].maintenance)
        {
            self.schedule_cancel(rsc, op.get("call-id"), &task, interval, node);
            return;
        }
        if interval == 0
            && !matches!(task.as_str(), "monitor" | "start" | "promote" | "migrate_from")
        {
            return;
        }
        if self.cluster.is_uname_connection(rsc) {
            self.deferred.check_params(ParamCheck { rsc, node, op: op.clone(), is_failure: false });
        } else if self.config_changed(rsc, node, op)
            && self.cluster.check_failcount(rsc, node, false).0 != 0
        {
            self.clear_failcount_action(rsc, node);
        }
    }

    /// Runs the parameter checks of bundle connections, which were deferred until the host was
    /// assigned.
    pub(crate) fn check_deferred_params(&mut self) {
        for ParamCheck { rsc, node, op, is_failure } in self.deferred.take_param_checks() {
            if is_failure {
                let digests = self.compare_digests(rsc, node, &op);
                if matches!(digests.change, Change::Restart | Change::Mismatch) {
                    self.clear_old_failure_action(rsc, node, &op);
                }
            } else if self.config_changed(rsc, node, &op)
                && self.cluster.check_failcount(rsc, node, false).0 != 0
            {
                self.clear_failcount_action(rsc, node);
            }
        }
    }

    /// Whether the history was recorded for the currently configured agent.
    pub(crate) fn has_agent(&self, rsc: RscIx, history: &Element) -> bool {
        let own = &self.cluster.rscs[rsc].agent;
        AGENT.into_iter().zip(own).all(|(name, own)| own.as_deref() == history.get(name))
    }

    /// Whether the agent differs from the history's. If so, this also schedules unfencing for a
    /// fence device, and a restart if the resource is `active`.
    fn agent_changed(&mut self, rsc: RscIx, node: NodeIx, history: &Element, active: bool) -> bool {
        let changed = !self.has_agent(rsc, history);
        if changed {
            self.trigger_unfencing(Some(rsc), node, "Device definition changed");
        }
        if changed && active {
            self.stop_action(rsc, node, false);
            self.cluster.rscs[rsc].start_pending = true;
        }
        changed
    }

    /// Whether the configuration of a recorded operation has changed. If so, this also schedules
    /// the restart, reload, rescheduling or cancellation.
    fn config_changed(&mut self, rsc: RscIx, node: NodeIx, op: &Arc<Element>) -> bool {
        let interval = Entry(op).interval_ms();
        let task: EcoString = op.get("operation").unwrap_or("").into();
        if interval > 0 && self.cluster.find_op(rsc, &task, interval, false).is_none() {
            if self.cluster.options.cancel_removed {
                self.schedule_cancel(rsc, op.get("call-id"), &task, interval, node);
            }
            return true;
        }
        // Probes, promotions and `migrate_from` use the parameters of the start.
        let task: EcoString = match task.as_str() {
            "monitor" | "migrate_from" | "promote" if interval == 0 => "start".into(),
            _ => task,
        };
        let digests = self.compare_digests(rsc, node, op);
        let change = digests.change;
        if self.sanitized
            && change != Change::Match
            && let (Some(now), Some(then)) = (&digests.secure, op.get("op-secure-digest"))
            && now.matches(then)
        {
            if self.show_scores || self.show_utilization {
                self.score_lines.push(ScoreLine::Info(format!(
                    "Only 'private' parameters to {}-interval {task} for {} on {} changed: {}",
                    crate::text::readable_interval(interval),
                    self.cluster.rscs[rsc].id,
                    self.cluster.nodes[node].name,
                    op.get("transition-magic").unwrap_or("")
                )));
            }
            return false;
        }
        match change {
            Change::Match => false,
            Change::Restart => {
                self.force_restart(rsc, &task, interval);
                self.trigger_unfencing(Some(rsc), node, "Device parameters changed");
                true
            }
            Change::Unknown | Change::Mismatch => {
                if interval > 0 {
                    self.trigger_unfencing(
                        Some(rsc),
                        node,
                        "Device parameters changed (reschedule)",
                    );
                    let key = op_key(&self.cluster.rscs[rsc].id, &task, interval);
                    let action = self.action(Some(rsc), &key, &task, Some(node), true);
                    self.actions[action].flags |= flag::RESCHEDULE;
                } else if op.has("op-restart-digest") {
                    self.trigger_unfencing(Some(rsc), node, "Device parameters changed (reload)");
                    self.schedule_reload(rsc, node);
                } else {
                    self.force_restart(rsc, &task, interval);
                    self.trigger_unfencing(Some(rsc), node, "Device parameters changed");
                }
                true
            }
        }
    }

    fn force_restart(&mut self, rsc: RscIx, task: &str, interval: u32) {
        let key = op_key(&self.cluster.rscs[rsc].id, task, interval);
        let action = self.action(Some(rsc), &key, task, None, false);
        self.actions.set_reason(action, DEFINITION_CHANGE, true);
    }

    fn schedule_reload(&mut self, rsc: RscIx, node: NodeIx) {
        let r = &self.cluster.rscs[rsc];
        if !r.managed || r.failed {
            return;
        }
        if r.start_pending {
            self.stop_action(rsc, node, false);
            return;
        }
        self.recovery[rsc].reload = true;
        let reload = self.task_action(rsc, "reload-agent", Some(node), false);
        self.actions.set_reason(reload, DEFINITION_CHANGE, false);
        for task in ["stop", "demote"] {
            let then = End::key(rsc, op_key(&self.cluster.rscs[rsc].id, task, 0));
            let first = End { action: Some(reload), ..End::default() };
            self.order(first, then, rel::ORDERED | rel::THEN_CANCELS_FIRST);
        }
    }

    /// Schedules deletion of the resource from the node's executor and history.
    fn schedule_cleanup(&mut self, rsc: RscIx, node: NodeIx) {
        let n = &self.cluster.nodes[node];
        if self.cluster.rscs[rsc].failed || n.unclean || !n.online {
            return;
        }
        self.task_action(rsc, "delete", Some(node), false);
        self.order_tasks(rsc, "stop", rsc, "delete", rel::ORDERED);
        self.order_tasks(rsc, "delete", rsc, "start", rel::ORDERED);
    }

    /// Turns a recurring operation into its cancellation.
    pub(crate) fn cancel_action(
        &mut self,
        rsc: RscIx,
        task: &str,
        interval: u32,
        node: NodeIx,
    ) -> ActIx {
        let key = op_key(&self.cluster.rscs[rsc].id, task, interval);
        let ix = self.action(Some(rsc), &key, "cancel", Some(node), false);
        self.actions.with_key_mut(rsc, &key).task_hash = None;
        let action = &mut self.actions[ix];
        action.task = "cancel".into();
        action.cancel_task = Some(task.into());
        action.meta.insert("operation".into(), task.into());
        action.meta.insert("interval".into(), eco_format!("{interval}"));
        ix
    }

    fn schedule_cancel(
        &mut self,
        rsc: RscIx,
        call_id: Option<&str>,
        task: &str,
        interval: u32,
        node: NodeIx,
    ) {
        let cancel = self.cancel_action(rsc, task, interval, node);
        if let Some(call_id) = call_id {
            self.actions[cancel].meta.insert("call-id".into(), call_id.into());
        }
        let stop = End::key(rsc, op_key(&self.cluster.rscs[rsc].id, "stop", 0));
        self.order(stop, End { action: Some(cancel), ..End::default() }, rel::ORDERED);
    }

    /// Requires unfencing of a node. `rsc` is the device whose change is the cause, if any.
    pub(crate) fn trigger_unfencing(&mut self, rsc: Option<RscIx>, node: NodeIx, reason: &str) {
        if !self.unfencing_enabled || rsc.is_some_and(|rsc| !self.cluster.rscs[rsc].fence_device) {
            return;
        }
        let suitable = |sched: &Scheduler, n: NodeIx| {
            let n = &sched.cluster.nodes[n];
            n.online && !n.unclean && !n.shutdown
        };
        if suitable(self, node) && rsc.is_none() {
            self.fence_op(node, Some("on"), false, Some(reason), false);
            return;
        }
        if let Some(rsc) = rsc {
            if suitable(self, node) {
                self.fence_op(node, Some("on"), false, Some(reason), false);
                return;
            }
            for other in self.cluster.in_order(&self.cluster.rscs[rsc].allowed) {
                if suitable(self, other) {
                    self.fence_op(other, Some("on"), false, Some(reason), false);
                }
            }
        }
    }
}
