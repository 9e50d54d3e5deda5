//! Matches CIB changes and direct acknowledgements to graph actions, and updates fail counts.
//!
//! Source: `spec/pacemaker-cluster.md` §6.7.

use cib::history::Entry;
use cib::task::{OpKey, OpKeyParts};

use super::*;
use crate::controld::planner::ScoreChange;
use crate::controld::transition::action::{Removal, Removed};
use crate::controld::transition::diff::{self, Attribute, Reaction};
use crate::controld::transition::result::{Record, RecordError, ResultKind};

impl EngineHandler<'_> {
    pub fn process_patch(&mut self, diff: &Element) {
        let state = self.cx.fsm.state();
        let is_settled =
            matches!(state, State::Idle | State::TransitionEngine | State::PolicyEngine);
        self.engine.uncounted.note_counts(diff);
        if !self.cx.flags.is_dc || !self.engine.in_transition() && !is_settled {
            return self.engine.uncounted.note_failures(diff);
        }
        // A failed operation is recorded twice: as the last operation and as the last failure.
        let mut seen = std::collections::BTreeSet::new();
        // Set by an abort that supersedes the rest of the patch. From then on, only results of
        // running actions matter. A joining node's CIB has failures that its DC has counted.
        let mut only_awaited = state == State::FinalizeJoin && !diff::is_one_update(diff);
        for reaction in diff::reactions(diff) {
            match reaction {
                Reaction::OpRemoved { node, rsc, op } => {
                    // The entry of a recurring operation has its operation key as id.
                    let op_key = OpKey::from(op.as_str());
                    match self.engine.transitions.cancellation(&node, &op_key) {
                        Some(cancellation) => self.on_cancelled(cancellation, &node, &op_key),
                        None if only_awaited => {}
                        None => self.on_entry_removed(node, rsc, &op),
                    }
                }
                Reaction::Event { op, .. } if only_awaited && !self.awaits(&op) => {}
                Reaction::Abort { .. }
                | Reaction::AbortUnlessDown { .. }
                | Reaction::HistoryRemoved { .. }
                | Reaction::HistoryRefresh
                    if only_awaited => {}
                Reaction::HistoryRemoved { node, rsc } => {
                    let removal = Removal { node, rsc, what: Removed::History };
                    let is_known =
                        self.engine.transitions.latest_mut().take_expected_removal(&removal);
                    if is_known {
                        // A resource whose agent has changed must be probed again.
                        self.plan_without_abort("Resource history removed");
                    } else if self.engine.latest_graph().down_action(&removal.node).is_none() {
                        self.count_event(&removal.rsc, &removal.node, true);
                        self.abort("Resource state removal");
                    }
                }
                Reaction::Abort { reason, last } => {
                    // An agent may set a permanent node attribute in each attempt.
                    if let Some(path) = diff::node_change(diff).filter(|_| last) {
                        self.count_event(path, "", false);
                    } else if last {
                        self.engine.backoff.reset();
                    }
                    self.abort(reason);
                    only_awaited = last;
                }
                Reaction::AbortUnlessDown { reason, node, what, removed, last } => {
                    if !removed || self.engine.latest_graph().down_action(&node).is_none() {
                        match &what {
                            Attribute::None => self.count_event(reason, &node, removed),
                            Attribute::Other(id) | Attribute::PromotionScore(id) => {
                                self.count_event(id, &node, removed)
                            }
                            Attribute::FailureRecord => {}
                        }
                        match what {
                            Attribute::PromotionScore(_) => self.on_promotion_score_changed(reason),
                            _ => self.abort(reason),
                        }
                    }
                    only_awaited = last;
                }
                Reaction::HistoryRefresh => {
                    if self.engine.transitions.running().next().is_none() {
                        self.abort("History refresh");
                    }
                }
                Reaction::Event { node, op } => {
                    let text = |name: &str| op.get(name).unwrap_or("").to_owned();
                    let identity = (
                        node.clone(),
                        text("operation_key"),
                        text("call-id"),
                        text("transition-magic"),
                    );
                    if seen.insert(identity) {
                        self.process_event(&node, &op);
                    }
                }
            }
        }
    }

    fn on_promotion_score_changed(&mut self, reason: &str) {
        let n_actions_left = self.engine.latest_graph().counts().incomplete;
        match self.engine.planner.on_promotion_score_changed(self.cx.now.mono, n_actions_left) {
            ScoreChange::AbortNow => self.abort(reason),
            ScoreChange::AbortLater => self.engine.transitions.latest_mut().outdate_scores(),
        }
    }

    /// Whether a history entry is the result of a running graph action.
    fn awaits(&self, op: &Element) -> bool {
        let key = op.get("transition-key").and_then(Key::parse);
        let (transitions, te_uuid) = (&self.engine.transitions, &self.cx.setup.te_uuid);
        key.is_some_and(|key| transitions.awaits(te_uuid, &key))
    }

    /// Confirms a cancellation, because the operation's history entry has been removed.
    fn on_cancelled(&mut self, cancellation: ActionId, node: &str, op_key: &OpKey) {
        let text = format!(
            "Cancellation of {op_key} on {} confirmed | action {}",
            self.name_of_uuid(node),
            cancellation.action
        );
        self.cx.log(Priority::Info, text);
        self.engine.confirm(cancellation);
    }

    /// Handles the removal of a history entry that no running action cancels.
    fn on_entry_removed(&mut self, node: String, rsc: String, entry_id: &str) {
        let is_failure = entry_id.strip_prefix(rsc.as_str()) == Some("_last_failure_0");
        let removal = Removal { node, rsc, what: Removed::Failure };
        if !is_failure || !self.engine.transitions.latest_mut().take_expected_removal(&removal) {
            self.count_event(entry_id, &removal.node, true);
            self.abort("Resource operation removal");
        } else {
            // The last plan may have read the CIB before this removal.
            self.plan_without_abort("Failure cleared");
        }
    }

    /// Processes results that were sent directly instead of through the CIB.
    fn direct_results(&mut self, data: &Element) {
        for state in std::iter::once(data)
            .chain(data.descendants().skip(1))
            .filter(|element| element.name() == "node_state")
        {
            let node = state.id().unwrap_or("").to_owned();
            let ops: Vec<Element> =
                state.descendants().filter(|e| e.name() == "lrm_rsc_op").cloned().collect();
            for op in ops {
                self.process_event(&node, &op);
            }
        }
    }

    fn process_event(&mut self, node: &str, op: &Element) {
        let record = match Record::read(op) {
            Ok(record) => record,
            Err(RecordError::NoResult) => return,
            Err(RecordError::BadKey(key)) => {
                let text = format!(
                    "Ignoring an operation result with the malformed transition key {key:?}; \
                     planning a new transition"
                );
                self.cx.log(Priority::Warning, text);
                self.abort("Bad event");
                return;
            }
        };
        let kind = self.engine.transitions.classify(&self.cx.setup.te_uuid, &record);
        // The removal of the operation's entry may have confirmed its cancellation already.
        if Entry(op).task() == Task::Cancel && !self.awaits(op) {
            return;
        }
        if matches!(kind, ResultKind::Unexpected(_) | ResultKind::Cancelled) {
            self.count_event(record.op_key.as_str(), node, false);
        }
        let mut ignores = false;
        match kind {
            ResultKind::AlreadyConfirmed => return,
            ResultKind::Cancelled => {
                if let Some(id) = self.engine.transitions.cancellation(node, &record.op_key) {
                    self.engine.confirm(id);
                }
                return;
            }
            ResultKind::NotInGraph => {
                self.abort("Unknown event");
                return;
            }
            ResultKind::Unexpected(reason) => {
                self.abort(reason);
                // This origin marks history that a node sent again, such as for a join.
                if op.get("crm-debug-origin") == Some("build_active_RAs") {
                    return;
                }
            }
            ResultKind::CompletesAction { ignores_failure } => {
                ignores = ignores_failure;
                self.action_ended(&record, ignores);
            }
        }
        // An operation that was not attempted (`INVALID`) does not count as a failure.
        if record.status != status::INVALID && record.is_failure() {
            self.engine.uncounted.note_processed(node, op, self.cx.now);
            self.count_failure(node, &record, ignores);
        }
    }

    fn action_ended(&mut self, record: &Record, ignores_failure: bool) {
        let (transition, id) = (record.key.transition, record.key.action);
        let Some(graph) = self.engine.transitions.graph_mut(transition) else { return };
        let priority = graph.priority_of(id).saturating_add(1);
        let Some(action) = graph.action_mut(id) else { return };
        // Executors of Quorate 0.3.0 report failed notifications. The CIB does not record them, so
        // the next transition would be the same.
        let has_notified = action.task == Task::Notify
            && !matches!(record.status, status::INVALID | status::NOT_CONNECTED);
        action.failed |= record.is_failure() && !ignores_failure && !has_notified;
        let (failed, node) = (action.failed, action.on_node().to_owned());
        if !failed && self.cx.options.concurrent_transitions {
            self.engine.notified.on_success(action);
        }
        // 0 is "running", 8 is "running promoted".
        let finds_it_active = action.is_probe() && matches!(record.rc, 0 | 8);
        self.engine.confirm(ActionId { transition, action: id });
        let text = format!(
            "Transition {transition} action {id} ({} on {node}): expected '{}' and got '{}'",
            record.op_key,
            base::agent_status_text(record.key.target_rc),
            base::agent_status_text(record.rc)
        );
        self.cx.log(Priority::Info, text);
        if failed {
            let (completion, reason) = (Completion::PlanAgain, "Event failed");
            if finds_it_active {
                self.abort_graphs(completion, reason, |graph| graph.abort_except_probes(priority));
            } else {
                self.abort_with(priority, completion, reason);
            }
        }
    }

    /// Counts the failures from the time of an election or a join. Needs the graph's fail count
    /// offsets.
    pub(super) fn count_missed_failures(&mut self) {
        for (node, op) in self.engine.uncounted.take() {
            if let Ok(record) = Record::read(&op)
                && record.status != status::INVALID
                && record.is_failure()
            {
                self.count_failure(&node, &record, false);
            }
        }
    }

    /// Updates the fail count and the last-failure time after a failed operation. With `ignore`
    /// (`on-fail=ignore`), only the time is updated.
    fn count_failure(&mut self, node: &str, record: &Record, ignore: bool) {
        let Some(OpKeyParts { resource: rsc, task, .. }) = record.op_key.parts() else { return };
        let (rc, interval) = (record.rc, record.interval_ms);
        let value = match task {
            _ if interval != 0 => "value++",
            Task::Promote | Task::Demote => "value++",
            Task::Start => offset(&self.engine.latest_graph().failed_start_offset),
            Task::Stop => offset(&self.engine.latest_graph().failed_stop_offset),
            _ if record.key.transition == -1 => "value++",
            _ => return,
        };
        let host = self.name_of_uuid(node);
        let text = format!(
            "Updating failcount for {rsc} on {host} after failed {task}: rc={rc} (update={value}, time={})",
            self.cx.now.unix_seconds
        );
        self.cx.log(if ignore { Priority::Info } else { Priority::Notice }, text);
        let mut list = Element::new("create_attrd_op")
            .with("t", "attrd")
            .with("src", "crmd")
            .with("task", "update");
        let op = |name: String, value: &str| {
            Element::new("op")
                .with("task", "update")
                .with("attr_name", name)
                .with("attr_value", value)
                .with("attr_host", host.as_str())
                .with("attr_is_remote", if node.parse::<u32>().is_ok() { "0" } else { "1" })
        };
        if !ignore {
            list.push(op(format!("fail-count-{rsc}#{task}_{interval}"), value));
        }
        let now = self.cx.now.unix_seconds.to_string();
        list.push(op(format!("last-failure-{rsc}#{task}_{interval}"), &now));
        self.cx.out.push(Output::Attrd(list));
    }

    /// Handles a message for the `tengine` subsystem.
    pub fn on_message(&mut self, message: &Element) {
        if message.get("crm_task") == Some("lrm_invoke")
            && message.get("crm_sys_from") == Some("lrmd")
            && let Some(data) = envelope::data(message).cloned()
        {
            self.direct_results(&data);
        }
    }

    fn name_of_uuid(&self, uuid: &str) -> String {
        uuid.parse()
            .ok()
            .and_then(|id| self.cx.group.name_of(id))
            .map(str::to_owned)
            .or_else(|| self.engine.node_names.get(uuid).cloned())
            .unwrap_or_else(|| uuid.to_owned())
    }
}

/// Converts the graph's `failed-start-offset` or `failed-stop-offset` to the fail count value to
/// send to the attribute manager.
fn offset(text: &str) -> &'static str {
    match text {
        "1" => "value++",
        "0" => "0",
        _ => "INFINITY",
    }
}
