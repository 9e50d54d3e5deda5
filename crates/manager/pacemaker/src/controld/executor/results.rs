//! Handles replies and results from the executor daemon, and writes them to the CIB or sends them
//! to the requester.
//!
//! Source: `spec/pacemaker-cluster.md` §7.3–7.4.

use cib::ResultCode;
use cib::history::Entry;

use super::history::is_recordable;
use super::*;

/// How long to wait for the DC's history update after confirming a join.
const JOIN_UPDATE_TIMEOUT: Duration = Duration::from_secs(10);

/// The `crm-debug-origin` of history updates.
const ORIGIN: &str = "do_update_resource";

/// A recurring operation with a longer start delay is confirmed as soon as the executor accepts it,
/// so that it does not block the transition.
const START_DELAY_MAX_MS: u32 = 5 * 60 * 1000;

impl Executor {
    // --- replies and results ------------------------------------------------------------------

    /// Handles a reply from the daemon of a remote node.
    pub fn handle_remote_reply(&mut self, now: Now, tag: u64, reply: &Element) {
        // -71 is EPROTO.
        let rc = reply.get("lrmd_rc").and_then(|text| text.parse().ok()).unwrap_or(-71);
        let text = |name: &str| reply.get(name).map(str::to_owned);
        if let Some(Call::Describe { op }) = self.calls.get(&tag)
            && let (Some(class), Some(agent)) = (text("lrmd_class"), text("lrmd_type"))
        {
            let state = self.resources.entry(op.rsc.clone()).or_default();
            let (id, provider) = (op.rsc.clone(), text("lrmd_provider"));
            state.info = RscInfo { id, class, provider, agent, container: None };
            state.registered = true;
        }
        self.handle_reply(now, tag, rc);
    }

    /// Handles the daemon's reply to a command. `rc` is a call id, 0, or a negative error code.
    pub fn handle_reply(&mut self, now: Now, tag: u64, rc: i32) {
        self.now = now;
        match self.calls.remove(&tag) {
            None | Some(Call::Plain) => {}
            Some(Call::Describe { op }) => self.process_result(op, None),
            Some(Call::Exec { op, lock }) if rc > 0 => self.accepted(op, lock, rc),
            Some(Call::Exec { mut op, .. }) => {
                op.status = status::NOT_CONNECTED;
                op.rc = 1;
                op.call_id = self.fake_call_id(&op.rsc);
                op.run_time = self.now.unix_seconds;
                op.rc_change = self.now.unix_seconds;
                op.exit_reason = format!(
                    "Executor did not accept the operation: {} (rc={rc})",
                    ResultCode::from_wire(rc)
                );
                self.process_result(op, None);
            }
            // An event reports the end of the operation.
            Some(Call::Cancel(_)) if rc == 0 => {}
            Some(Call::Cancel(call)) => self.forget(call),
            Some(Call::Reprobe { rsc }) => {
                if rc == EINPROGRESS {
                    // The running operation will write an entry; delete it when the operation ends.
                    self.deletions.entry(rsc).or_default();
                } else {
                    self.remove_resource(&rsc);
                }
            }
            Some(Call::Unregister { rsc, requester }) => {
                if rc == EINPROGRESS {
                    let waiting = self.deletions.entry(rsc).or_default();
                    waiting.extend(requester);
                } else {
                    self.deleted(&rsc, requester);
                }
            }
        }
    }

    /// Tracks an operation that was accepted with call id `call`.
    fn accepted(&mut self, mut op: OpRecord, lock: Option<String>, call: i32) {
        op.call_id = call;
        // The executor replaces an operation of the same key.
        if op.interval_ms > 0
            && let Some(replaced) = self.pending.remove_key(&op.rsc, &op.op_key())
        {
            self.confirm_cancellation(replaced);
        }
        let has_long_delay = op.interval_ms > 0 && op.start_delay_ms > START_DELAY_MAX_MS;
        let accepted = has_long_delay.then(|| OpRecord { rc: op.target_rc(), ..op.clone() });
        if records_pending(&op).is_none() {
            self.records.began(self.now.mono, call);
        }
        self.pending.insert(call, Pending::new(op, lock));
        if let Some(op) = accepted {
            self.output(Output::Acknowledge(Requester::default(), op));
        }
    }

    /// Tracks an operation of a connection resource. Its `call_id` must already be set.
    pub fn connection_op_accepted(&mut self, now: Now, op: OpRecord, lock: Option<String>) {
        self.now = now;
        let call = op.call_id;
        self.accepted(op, lock, call);
    }

    /// An operation on a connection ended, or its result changed.
    pub fn connection_result(&mut self, now: Now, op: OpRecord) {
        self.now = now;
        let known = self.pending.get(op.call_id).cloned();
        // A failure ends a connection's monitor.
        let broke = op.did_fail().then_some(op.call_id);
        self.ended(op, known);
        if let Some(call) = broke {
            self.pending.remove(call);
        }
    }

    /// Handles a finished operation or a changed result of a recurring one.
    pub fn handle_notification(&mut self, now: Now, event: &Element) {
        self.now = now;
        if event.get("lrmd_op") != Some("lrmd_rsc_exec") {
            return;
        }
        let text = |name: &str| event.get(name).unwrap_or("");
        let number = |name: &str| text(name).parse::<i64>().unwrap_or(0);
        let small = |name: &str| u32::try_from(number(name).max(0)).unwrap_or(u32::MAX);
        let big = |name: &str| number(name).max(0);
        let call_id = i32::try_from(number("lrmd_callid")).unwrap_or(-1);
        let known = self.pending.get(call_id).cloned();
        let op = OpRecord {
            rsc: text("lrmd_rsc_id").to_owned(),
            task: Task::from(text("lrmd_rsc_action")),
            interval_ms: small("lrmd_rsc_interval"),
            timeout_ms: small("lrmd_timeout"),
            start_delay_ms: small("lrmd_rsc_start_delay"),
            call_id,
            rc: i32::try_from(number("lrmd_exec_rc")).unwrap_or(1),
            status: i32::try_from(number("lrmd_exec_op_status")).unwrap_or(status::ERROR),
            key: Some(text("lrmd_rsc_userdata_str").to_owned()).filter(|key| !key.is_empty()),
            run_time: big("lrmd_run_time"),
            rc_change: big("lrmd_rcchange_time"),
            exec_time: small("lrmd_exec_time"),
            queue_time: small("lrmd_queue_time"),
            exit_reason: text("lrmd_rsc_exit_reason").to_owned(),
            output: text("lrmd_rsc_output").to_owned(),
            params: known
                .as_ref()
                .map(|pending| pending.op.params.clone())
                .filter(|params| !params.is_empty())
                .unwrap_or_else(|| parameters(event.child("attributes"))),
        };
        let deleted = event.get("lrmd_rsc_deleted") == Some("1");
        let rsc = op.rsc.clone();
        self.ended(op, known);
        if deleted && self.pending.of(&rsc).next().is_none() {
            let waiting = self.deletions.remove(&rsc).unwrap_or_default();
            if waiting.is_empty() {
                self.deleted(&rsc, None);
            }
            for requester in waiting {
                self.deleted(&rsc, Some(requester));
            }
        }
    }

    fn ended(&mut self, op: OpRecord, known: Option<Pending>) {
        if op.interval_ms == 0 || op.status == status::CANCELLED {
            self.pending.remove(op.call_id);
        } else if let Some(pending) = self.pending.get_mut(op.call_id) {
            pending.has_result = true;
            pending.fails = op.did_fail();
        }
        self.cleared.remove(op.call_id);
        if !self.resources.contains_key(&op.rsc) && self.node_ref.is_remote() && known.is_none() {
            let rsc = Element::new("lrmd_rsc")
                .with("lrmd_origin", "lrmd_api_get_rsc_info")
                .with("lrmd_rsc_id", op.rsc.as_str());
            return self.command("lrmd_rsc_info", 0, rsc, Call::Describe { op });
        }
        if self.waits_for_metadata(&op) {
            self.waiting.push((op, known));
        } else {
            self.process_result(op, known);
        }
    }

    /// Logs a result, and writes it to the history or sends it directly to the DC.
    pub(super) fn process_result(&mut self, mut op: OpRecord, pending: Option<Pending>) {
        // Not running (7), promoted (8), degraded (190) and degraded promoted (191) are states of
        // the resource, not execution errors.
        if op.status == status::ERROR && matches!(op.rc, 7 | 8 | 190 | 191) {
            op.status = status::DONE;
        }
        let removing = pending.as_ref().and_then(|pending| pending.remove.clone());
        let lock = pending.and_then(|pending| pending.lock);
        self.log_result(&op);
        self.output(Output::Ended(op.clone()));
        if op.status == status::CANCELLED {
            if op.interval_ms == 0 {
                // Its exit status is 0, so the DC would take a cancelled stop for a successful one.
                let reason = match std::mem::take(&mut op.exit_reason) {
                    reason if reason.is_empty() => cleanup::BEING_CLEANED_UP.to_owned(),
                    reason => reason,
                };
                self.refuse(op, &Requester::default(), (status::INVALID, &reason));
            } else if removing.is_some() {
                let key = op.op_key();
                self.erase_entry(&op.rsc.clone(), &key, removing);
            } else if let Some(state) = self.resources.get_mut(&op.rsc) {
                state.recurring.remove(&op.op_key());
            }
            return;
        }
        if !is_recordable(&op.task) || self.is_stopped_again(&op) {
            self.output(Output::Acknowledge(Requester::default(), op.clone()));
        } else if let Some(state) = self.resources.get(&op.rsc) {
            state.keep_order(&mut op);
            self.write_history(&op, lock.as_deref());
        } else {
            // The reply to a cleanup has overtaken this result, for which the DC may be waiting.
            let refusal = (status::INVALID, cleanup::BEING_CLEANED_UP);
            return self.refuse(op, &Requester::default(), refusal);
        }
        self.remember(op);
    }

    /// Whether `op` is a successful stop, and another follows: the DC repeats its request to a node
    /// that hangs. The history must not end the stop while the agent runs again.
    fn is_stopped_again(&self, op: &OpRecord) -> bool {
        let is_stop = |op: &OpRecord| op.task == Task::Stop;
        is_stop(op) && !op.did_fail() && self.pending.of(&op.rsc).any(|it| is_stop(&it.op))
    }

    fn log_result(&mut self, op: &OpRecord) {
        let (outcome, priority) = match op.status {
            status::DONE => {
                let priority = if op.interval_ms > 0 && op.rc == op.target_rc() {
                    Priority::Info
                } else {
                    Priority::Notice
                };
                (base::agent_status_text(op.rc).to_owned(), priority)
            }
            status::CANCELLED => (status::word(op.status).to_owned(), Priority::Info),
            status::TIMEOUT => {
                (format!("{} after {}ms", status::word(op.status), op.timeout_ms), Priority::Error)
            }
            other => (status::word(other).to_owned(), Priority::Error),
        };
        let reason = match op.exit_reason.as_str() {
            "" => String::new(),
            reason => format!(" ({reason})"),
        };
        self.log(
            priority,
            format!(
                "Result of {} operation for {} on {}: {outcome}{reason} | graph action {}; call={} key={} rc={}",
                op.describe(),
                op.rsc,
                self.node_ref.name,
                if op.interval_ms == 0 { "confirmed" } else { "unconfirmed" },
                op.call_id,
                op.op_key(),
                op.rc
            ),
        );
        if !op.output.is_empty() && (op.rc != op.target_rc() || op.status != status::DONE) {
            for line in op.output.lines().take(20) {
                let text = format!("{}_{} output [ {line} ]", op.rsc, op.task);
                self.log(Priority::Notice, text);
            }
        }
    }

    /// Stores a result in the resource's local state.
    fn remember(&mut self, op: OpRecord) {
        let Some(state) = self.resources.get_mut(&op.rsc) else { return };
        state.note_call(op.call_id);
        state.start_params.record_result(&op);
        if op.task == Task::Notify {
            return;
        }
        if op.did_fail() {
            if op.interval_ms == 0 {
                state.last = Some(op.clone());
            }
            state.failed = Some(op);
            return;
        }
        if op.interval_ms > 0 {
            state.recurring.insert(op.op_key(), op);
            return;
        }
        if op.task != Task::Monitor {
            state.recurring.clear();
        }
        state.last = Some(op);
    }

    // --- the history --------------------------------------------------------------------------

    /// Writes a result to the node's history in the CIB.
    ///
    /// Results are held back between a join confirmation and the DC's update for it. That update
    /// replaces the whole history, so a result written in between would be lost, and the DC could
    /// start the resource a second time elsewhere. (The join protocol in the specification has this
    /// race; `quorate sim --stack` found it.)
    pub(super) fn write_history(&mut self, op: &OpRecord, lock: Option<&str>) {
        if self.hold_until.is_some() {
            self.held.push((op.clone(), lock.map(str::to_owned)));
            return;
        }
        let Some(state) = self.resources.get(&op.rsc) else { return };
        let mut resource = state.info.to_xml();
        // A shutdown lock is kept only if the resource was stopped, or a probe found it not running
        // (7). Any other final result clears it.
        let is_stopped = op.status == status::DONE
            && ((op.task == Task::Stop && op.rc == 0) || (op.is_probe() && op.rc == 7));
        match lock {
            Some(lock) if is_stopped => resource.set("shutdown-lock", lock),
            Some(_) if op.status != status::PENDING => resource.set("shutdown-lock", "0"),
            _ => {}
        }
        for entry in
            op.to_xml(&self.node_ref.host, ORIGIN, self.metadata_of(&op.rsc), self.escaping)
        {
            resource.push(entry);
        }
        self.records.add(resource);
        self.send_history();
        // The failure has other ids than the pending entry, for which a later recovery would wait.
        if op.did_fail() && op.task.is_migration() {
            self.erase_entry(&op.rsc, &op.op_key(), None);
        }
    }

    /// Sends queued results unless an update is pending.
    fn send_history(&mut self) {
        if self.records.may_send(self.now.mono) {
            self.flush();
        }
    }

    /// Sends all queued results. Call this before deleting history, or a queued result could
    /// recreate a deleted entry.
    pub fn flush(&mut self) {
        for resources in self.records.take(self.now.mono) {
            let status = Element::new("status").with_child(self.node_ref.state(ORIGIN, resources));
            let request = CibRequest::modify("status", cib_option::CAN_CREATE, status);
            self.output(Output::Cib(CibRequestKind::History, request));
        }
    }

    pub fn handle_cib_reply(&mut self, now: Now, kind: CibRequestKind, rc: i32) {
        self.now = now;
        match kind {
            // ENXIO: there was nothing to delete.
            CibRequestKind::Plain(what) if rc != 0 && rc != -6 => {
                let text = format!(
                    "Update of the CIB ({what}) failed: {}. Check the log of pacemaker-based",
                    ResultCode::from_wire(rc)
                );
                self.log(Priority::Warning, text);
            }
            CibRequestKind::Plain(_) => {}
            CibRequestKind::History => {
                if rc != 0 {
                    let text = format!(
                        "Could not write the resource history of {} to the CIB: {}. Check the log \
                         of pacemaker-based",
                        self.node_ref.name,
                        ResultCode::from_wire(rc)
                    );
                    self.log(Priority::Error, text);
                }
                self.records.handle_cib_reply();
                self.send_history();
            }
            CibRequestKind::DeleteAllowed { rsc, requester } => {
                self.on_delete_checked(&rsc, rc, requester)
            }
            CibRequestKind::Erased { key, rsc, requester, is_recorded } => {
                if rc != 0 && rc != -6 {
                    let text = format!(
                        "Could not erase the history of {key} from the CIB: {}. Check the log of \
                         pacemaker-based",
                        ResultCode::from_wire(rc)
                    );
                    self.log(Priority::Error, text);
                }
                // Deleting an entry that does not exist also succeeds.
                if rc != 0 || !is_recorded {
                    self.acknowledge_cancellation(&rsc, &requester);
                }
            }
        }
    }

    /// Releases held results, repeats cleared failures, and records long operations as pending.
    pub fn handle_timeout(&mut self, now: Now) {
        self.now = now;
        if self.hold_until.is_some_and(|end| end <= now.mono) {
            self.release_history(now);
        }
        while let Some(mut failure) = self.cleared.next(now.mono) {
            if self.pending.get(failure.call_id).is_none() {
                continue;
            }
            self.log(
                Priority::Notice,
                format!(
                    "{} on {} is still failing after its failure was cleared",
                    failure.op_key(),
                    self.node_ref.name
                ),
            );
            (failure.run_time, failure.rc_change) = (now.unix_seconds, now.unix_seconds);
            if let Some(state) = self.resources.get(&failure.rsc) {
                state.keep_order(&mut failure);
            }
            self.write_history(&failure, None);
            self.remember(failure);
        }
        while let Some(call) = self.records.long_running(now.mono) {
            let long_running = self.pending.get(call).filter(|pending| !pending.has_result);
            if let Some(op) = long_running.map(|pending| pending.op.clone()) {
                self.record_pending(&op);
            }
        }
        self.send_history();
    }

    // --- the node joins, or leaves ------------------------------------------------------------

    /// Holds back results until the DC has written the history from our join confirmation. The
    /// timeout covers the loss of that DC.
    pub fn hold_history(&mut self, now: Now) {
        self.hold_until = Some(now.mono + JOIN_UPDATE_TIMEOUT);
    }

    /// Writes the results that were held back.
    pub fn release_history(&mut self, now: Now) {
        self.now = now;
        if self.hold_until.take().is_none() {
            return;
        }
        for (op, lock) in std::mem::take(&mut self.held) {
            self.write_history(&op, lock.as_deref());
        }
    }

    /// The complete `<lrm>` element for a join confirmation.
    pub fn full_history(&self) -> Element {
        let mut resources = Element::new("lrm_resources");
        // Include running operations so that the DC waits for them.
        let pending = self.pending.all().map(|pending| &pending.op);
        let running: Vec<OpRecord> = pending
            .chain(self.waiting.iter().map(|(op, _)| op))
            .filter(|op| op.interval_ms == 0)
            .filter_map(|op| self.pending_record(op))
            .collect();
        for (rsc, state) in &self.resources {
            let mut resource = state.info.to_xml();
            let running = running.iter().filter(|op| op.rsc == *rsc);
            for entry in self.entries(running.chain(state.completed_ops())) {
                resource.push(entry);
            }
            if !resource.is_leaf() {
                resources.push(resource);
            }
        }
        self.node_ref.lrm(resources)
    }

    /// Builds the history entries of one resource, one per id.
    pub(super) fn entries<'a>(&self, ops: impl Iterator<Item = &'a OpRecord>) -> Vec<Element> {
        // A failure yields two entries. `_last_0` belongs to the running or most recent operation.
        // `_last_failure_0` belongs to the latest failure, which may be a different operation.
        let mut entries: Vec<Element> = Vec::new();
        for op in ops {
            let is_latest =
                self.resources.get(&op.rsc).is_some_and(|m| m.failed.as_ref() == Some(op));
            for entry in op.to_xml(
                &self.node_ref.host,
                "build_active_RAs",
                self.metadata_of(&op.rsc),
                self.escaping,
            ) {
                let is_failure = Entry(&entry).is_last_failure();
                match entries.iter_mut().find(|known| known.id() == entry.id()) {
                    Some(known) if is_latest && is_failure => *known = entry,
                    Some(_) => {}
                    None => entries.push(entry),
                }
            }
        }
        entries
    }

    /// Takes over resources and monitors from another controller after the node's connection
    /// migrated here. `lrm` is the node's history in the CIB.
    pub fn adopt(&mut self, now: Now, lrm: &Element) {
        self.now = now;
        let resources = lrm.descendants().filter(|element| element.name() == "lrm_resource");
        for resource in resources {
            let Some(info) = RscInfo::from_history(resource) else { continue };
            let rsc = info.id.clone();
            let state = self.resources.entry(rsc.clone()).or_default();
            if state.registered {
                continue;
            }
            (state.info, state.registered) = (info, true);
            for entry in resource.children_named("lrm_rsc_op") {
                let op = OpRecord::from_history(&rsc, entry);
                state.note_call(op.call_id);
                if op.interval_ms > 0 && op.status == status::DONE && !op.did_fail() {
                    state.recurring.insert(op.op_key(), op.clone());
                    let call = op.call_id;
                    let keeps_running = Pending { has_result: true, ..Pending::new(op, None) };
                    self.pending.insert(call, keeps_running);
                }
            }
        }
    }

    /// Cancels all recurring operations at shutdown.
    pub fn stop_monitors(&mut self, now: Now) {
        self.now = now;
        let recurring = self.pending.all().filter(|pending| pending.op.interval_ms > 0);
        let all: Vec<(String, OpKey)> =
            recurring.map(|pending| (pending.op.rsc.clone(), pending.op.op_key())).collect();
        for (rsc, key) in all {
            self.end_recurring(&rsc, &key);
        }
    }

    /// Whether a non-recurring operation is pending.
    pub fn is_busy(&self) -> bool {
        self.pending.all().any(|pending| pending.op.interval_ms == 0)
    }

    /// Fails all pending operations after the connection to the daemon broke.
    pub fn handle_disconnect(&mut self, now: Now) {
        self.now = now;
        let accepted = std::mem::take(&mut self.pending).into_all();
        let asked = std::mem::take(&mut self.calls).into_values().filter_map(|call| match call {
            Call::Exec { op, lock } => Some(Pending::new(op, lock)),
            _ => None,
        });
        for pending in accepted.into_iter().chain(asked.collect::<Vec<_>>()) {
            if pending.remove.is_some() {
                self.confirm_cancellation(pending);
                continue;
            }
            let op = OpRecord {
                rc: 1,
                status: status::NOT_CONNECTED,
                run_time: now.unix_seconds,
                rc_change: now.unix_seconds,
                exit_reason: "Action was pending when executor connection was dropped".to_owned(),
                ..pending.op.clone()
            };
            self.process_result(op, Some(pending));
        }
    }
}
