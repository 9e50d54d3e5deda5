//! Cancels recurring operations, deletes resource history, and simulates failures.
//!
//! Source: `spec/pacemaker-cluster.md` §7.1.

use agents::exit_status::ocf;

use super::*;

pub(super) const BEING_CLEANED_UP: &str = "The resource is being cleaned up";

impl Executor {
    // --- cancelling ---------------------------------------------------------------------------

    pub(super) fn cancel_recurring(&mut self, rsc: &str) {
        let recurring = self.pending.of(rsc).filter(|pending| pending.op.interval_ms > 0);
        let keys: Vec<OpKey> = recurring.map(|pending| pending.op.op_key()).collect();
        for key in keys {
            self.end_recurring(rsc, &key);
        }
    }

    /// Cancels a recurring operation in the executor daemon or on a remote connection.
    pub(super) fn end_recurring(&mut self, rsc: &str, key: &OpKey) {
        let Some(pending) = self.pending.find_mut(rsc, key) else { return };
        // A second request would fail, possibly before the events of the operation have arrived.
        if std::mem::replace(&mut pending.is_cancelling, true) {
            return;
        }
        let op = pending.op.clone();
        if self.is_connection(rsc) {
            self.output(Output::CancelConnection(rsc.to_owned(), key.clone()));
            // A connection sends no cancellation result.
            return self.forget(op.call_id);
        }
        let cancel = Element::new("lrmd_rsc")
            .with("lrmd_origin", "lrmd_api_cancel")
            .with("lrmd_rsc_action", op.task.as_str())
            .with("lrmd_rsc_id", op.rsc.as_str())
            .with("lrmd_rsc_interval", op.interval_ms.to_string());
        self.command("lrmd_rsc_cancel", 0, cancel, Call::Cancel(op.call_id));
    }

    /// Stops tracking an operation whose cancellation will not be reported.
    pub(super) fn forget(&mut self, call: i32) {
        if let Some(pending) = self.pending.remove(call) {
            self.confirm_cancellation(pending);
        }
    }

    /// Call for each operation that is no longer tracked: the DC may wait for its cancellation.
    pub(super) fn confirm_cancellation(&mut self, pending: Pending) {
        if pending.remove.is_some() {
            self.erase_entry(&pending.op.rsc, &pending.op.op_key(), pending.remove);
        }
    }

    fn is_connection(&self, rsc: &str) -> bool {
        self.resources.get(rsc).is_some_and(|state| state.info.is_connection())
    }

    pub(super) fn cancel(&mut self, data: &Element, info: &RscInfo, requester: Requester) {
        let params = parameters(data.child("attributes"));
        let Some(task) = params.get("CRM_meta_operation") else {
            let text = format!(
                "Ignoring a cancel request for {}: it names no operation. This is a bug; please \
                 report it",
                info.id
            );
            self.log(Priority::Error, text);
            return;
        };
        let interval = meta_ms(&params, "CRM_meta_interval");
        let key = OpKey::new(&info.id, &Task::from(task.as_str()), interval);
        let Some(pending) = self.pending.find_mut(&info.id, &key) else {
            let text = format!("Operation {key} is not active; treating it as cancelled");
            self.log(Priority::Info, text);
            return self.erase_entry(&info.id, &key, Some(requester));
        };
        pending.remove = Some(requester);
        self.end_recurring(&info.id, &key);
    }

    /// Removes an operation's entry from the CIB, and that of a recurring one also from memory.
    pub(super) fn erase_entry(&mut self, rsc: &str, key: &OpKey, requester: Option<Requester>) {
        let state = self.resources.get_mut(rsc);
        let is_recorded = state.is_some_and(|state| state.recurring.remove(key).is_some());
        let xpath = format!("{}/lrm_rsc_op[@id='{key}']", self.path_of(rsc));
        let kind = match requester {
            Some(requester) => {
                let (key, rsc) = (key.clone(), rsc.to_owned());
                CibRequestKind::Erased { key, rsc, requester, is_recorded }
            }
            None => CibRequestKind::Plain("cancelled operation"),
        };
        self.flush();
        self.output(Output::Cib(kind, CibRequest::delete(xpath, 0)));
    }

    pub(super) fn path_of(&self, rsc: &str) -> String {
        format!(
            "/cib/status/node_state[@uname='{}']/lrm/lrm_resources/lrm_resource[@id='{rsc}']",
            self.node_ref.name
        )
    }

    pub(super) fn erase(&mut self, what: &'static str, xpath: String) {
        self.flush();
        let request = CibRequest::delete(xpath, cib_option::MULTIPLE);
        self.output(Output::Cib(CibRequestKind::Plain(what), request));
    }

    /// Acknowledges a cancellation directly, for a requester that may see no CIB change.
    pub(super) fn acknowledge_cancellation(&mut self, rsc: &str, requester: &Requester) {
        let op = OpRecord {
            rsc: rsc.to_owned(),
            task: Task::Cancel,
            call_id: self.fake_call_id(rsc),
            key: requester.key.clone(),
            run_time: self.now.unix_seconds,
            ..OpRecord::default()
        };
        self.output(Output::Acknowledge(requester.clone(), op));
    }

    // --- deleting -----------------------------------------------------------------------------

    pub(super) fn delete_resource(&mut self, info: &RscInfo, requester: Option<Requester>) {
        let rsc = info.id.clone();
        let by_administrator = requester.as_ref().is_some_and(|it| it.sys != "tengine");
        if by_administrator {
            self.unprobed.insert(rsc.clone());
        }
        if !info.is_connection() && !self.is_connection(&rsc) {
            return self.unregister(&rsc, Call::Unregister { rsc: rsc.clone(), requester });
        }
        // A cleanup by an administrator must not close the connection.
        if !by_administrator {
            self.output(Output::RemoveConnection(rsc.clone()));
            return self.deleted(&rsc, requester);
        }
        if let Some(state) = self.resources.get_mut(&rsc) {
            (state.last, state.failed) = (None, None);
            state.recurring.clear();
        }
        self.erase("resource history", self.path_of(&rsc));
        self.acknowledge_deletion(&rsc, requester);
    }

    /// Returns the reason to reject `op` if the DC planned it before it learned of a cleanup. A
    /// rejection is not a failure: the DC plans again, beginning with a probe. This also erases
    /// history that would prevent that probe.
    pub(super) fn resolve_cleanup_conflict(&mut self, op: &OpRecord) -> Option<&'static str> {
        let unregisters = |call: &Call| match call {
            Call::Unregister { rsc, .. } | Call::Reprobe { rsc } => *rsc == op.rsc,
            _ => false,
        };
        // The resource is being unregistered from the daemon. The operation would fail, and a
        // failed stop causes fencing.
        if self.deletions.contains_key(&op.rsc) || self.calls.values().any(unregisters) {
            return Some(BEING_CLEANED_UP);
        }
        // With only a monitor in the history, the scheduler would neither probe the resource nor
        // know its parameters, and would miss a later change.
        let expects_active = op.interval_ms > 0 && op.target_rc() != ocf::NOT_RUNNING;
        if expects_active && self.unprobed.contains(&op.rsc) {
            // A join may have written the old history again.
            self.erase("resource history", self.path_of(&op.rsc));
            return Some("The resource was cleaned up and must be probed first");
        }
        None
    }

    fn unregister(&mut self, rsc: &str, call: Call) {
        // Unregistering cancels the monitors. Reject those without a first result, or the DC would
        // wait for it until its timeout.
        let accepted = self.pending.of(rsc).filter(|it| !it.has_result).map(|it| &it.op);
        let requested = self.calls.values().filter_map(|call| match call {
            Call::Exec { op, .. } if op.rsc == rsc => Some(op),
            _ => None,
        });
        let monitors = accepted.chain(requested).filter(|op| op.interval_ms > 0);
        for op in monitors.cloned().collect::<Vec<_>>() {
            self.refuse(op, &Requester::default(), (status::INVALID, BEING_CLEANED_UP));
        }
        self.log(Priority::Info, format!("Removing resource {rsc} from executor"));
        let unregister = Element::new("lrmd_rsc")
            .with("lrmd_origin", "lrmd_api_unregister_rsc")
            .with("lrmd_rsc_id", rsc);
        self.command("lrmd_rsc_unregister", 0, unregister, call);
    }

    /// Drops the local state of a resource.
    pub(super) fn remove_resource(&mut self, rsc: &str) {
        self.resources.remove(rsc);
        for pending in self.pending.remove_resource(rsc) {
            self.confirm_cancellation(pending);
        }
    }

    /// Completes a deletion: drops the local state, erases the history, and answers the requester.
    pub(super) fn deleted(&mut self, rsc: &str, requester: Option<Requester>) {
        self.remove_resource(rsc);
        self.erase("resource history", self.path_of(rsc));
        self.acknowledge_deletion(rsc, requester);
    }

    fn acknowledge_deletion(&mut self, rsc: &str, requester: Option<Requester>) {
        let Some(requester) = requester else { return };
        let by_administrator = requester.sys != "tengine";
        let op = self.deletion_result(rsc, &requester);
        self.output(Output::Acknowledge(requester, op));
        if by_administrator {
            self.output(Output::Refreshed);
        }
    }

    /// The successful result of a deletion.
    fn deletion_result(&self, rsc: &str, requester: &Requester) -> OpRecord {
        OpRecord {
            rsc: rsc.to_owned(),
            task: Task::Delete,
            call_id: NO_CALL,
            key: requester.key.clone(),
            run_time: self.now.unix_seconds,
            ..OpRecord::default()
        }
    }

    pub(super) fn reprobe_all(&mut self) {
        // Delete the whole history first, in one update: each deletion makes the DC run the
        // scheduler, and all nodes are about to do the same.
        let path = format!("/cib/status/node_state[@uname='{}']/lrm", self.node_ref.name);
        self.erase("operation history", path);
        self.resources.values_mut().for_each(|state| state.recurring.clear());
        let all: Vec<String> = self.resources.keys().cloned().collect();
        self.unprobed.extend(all.iter().cloned());
        for rsc in all {
            if self.is_connection(&rsc) {
                // Keep the connection open so that the remote node stays up.
                self.remove_resource(&rsc);
            } else {
                self.unregister(&rsc, Call::Reprobe { rsc: rsc.clone() });
            }
        }
        self.output(Output::Attribute(PROBES_COMPLETE, None));
    }

    /// Clears a resource's last failure. If its monitor still fails, the failure is reported again.
    pub fn clear_failure(&mut self, now: Now, rsc: &str) {
        self.now = now;
        let state = self.resources.get_mut(rsc);
        let Some(failure) = state.and_then(|state| state.failed.take()) else { return };
        if self.pending.get(failure.call_id).is_some_and(|monitor| monitor.fails) {
            self.cleared.add(failure, now.mono);
        }
    }

    pub(super) fn simulate_failure(
        &mut self,
        data: &Element,
        info: RscInfo,
        requester: &Requester,
    ) {
        let mut op = self.new_op(data, &info, Task::Asyncmon);
        op.interval_ms = 0;
        let state = self.resources.entry(info.id.clone()).or_default();
        state.info = info.clone();
        op.call_id = self.fake_call_id(&info.id);
        op.rc = 1;
        op.run_time = self.now.unix_seconds;
        op.rc_change = self.now.unix_seconds;
        op.exit_reason = "Simulated failure".to_owned();
        op.key = None;
        self.process_result(op.clone(), None);
        op.rc = 0;
        op.key.clone_from(&requester.key);
        op.exit_reason.clear();
        self.output(Output::Acknowledge(requester.clone(), op));
    }

    // --- permissions --------------------------------------------------------------------------

    /// Rejects a request from an unprivileged user with result 4 (insufficient privileges).
    pub(super) fn deny(
        &mut self,
        data: &Element,
        info: &RscInfo,
        task: Task,
        requester: &Requester,
    ) {
        let mut op = self.new_op(data, info, task);
        op.rc = 4;
        op.status = status::ERROR;
        op.call_id = self.fake_call_id(&info.id);
        op.run_time = self.now.unix_seconds;
        op.exit_reason = "Permission denied for unprivileged user".to_owned();
        self.output(Output::Acknowledge(requester.clone(), op));
    }

    /// Checks with a dry run whether a user may delete a resource's history.
    pub(super) fn check_delete_permission(
        &mut self,
        info: &RscInfo,
        user: String,
        requester: Requester,
    ) {
        let request = CibRequest::delete(self.path_of(&info.id), cib_option::DRYRUN);
        let request = CibRequest { user: Some(user), ..request };
        let kind = CibRequestKind::DeleteAllowed { rsc: info.id.clone(), requester };
        self.output(Output::Cib(kind, request));
    }

    pub(super) fn on_delete_checked(&mut self, rsc: &str, rc: i32, requester: Requester) {
        // ENXIO: there is nothing to delete, which any user may learn.
        if rc == 0 || rc == -6 {
            let known = self.resources.get(rsc).map(|state| state.info.clone());
            let info =
                known.unwrap_or_else(|| RscInfo { id: rsc.to_owned(), ..RscInfo::default() });
            return self.delete_resource(&info, Some(requester));
        }
        // Result 4 is "insufficient privileges".
        let op = OpRecord { rc: 4, status: status::ERROR, ..self.deletion_result(rsc, &requester) };
        self.output(Output::Acknowledge(requester, op));
    }
}
