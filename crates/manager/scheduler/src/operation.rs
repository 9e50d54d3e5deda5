//! Interprets one history entry and applies it to the state of the resource.
//! Source: `spec/scheduler-history.md` §6 and §8.

mod messages;

use std::sync::Arc;

use cib::history::{Code, Entry, ExecStatus, Task};
use ecow::EcoString;
use xml::Element;

use crate::Scheduler;
use crate::action::OnFail;
use crate::action_meta::action_meta;
use crate::deferred::ParamCheck;
use crate::digest::Change;
use crate::history::{cmp_ops_on, is_in_later_transition};
use crate::ids::{Allowed, NodeIx, RscIx};
use crate::model::{FailedOp, Role, Severity};
use crate::score::INFINITY;
use crate::text::ms_to_s;
use crate::trace::Source;

/// A history entry, with its result as the scheduler interprets it.
struct Unpacked {
    rsc: RscIx,
    node: NodeIx,
    xml: Arc<Element>,
    task: Task,
    /// In milliseconds.
    interval: u32,
    rc: Code,
    status: ExecStatus,
    /// The exit status that the transition expected. If none is recorded, it equals no valid `rc`.
    expected: Code,
    /// The entry is older than `failure-timeout`.
    expired: bool,
    /// A probe failed with "not installed" or "invalid parameter". It counts as "not running", and
    /// bans the resource from the node.
    masked: bool,
}

impl Unpacked {
    fn id(&self) -> &str {
        self.xml.id().unwrap_or("")
    }
    fn recorded(&self) -> Entry<'_> {
        Entry(&self.xml)
    }
    fn task_name(&self) -> &str {
        self.recorded().task_name().unwrap_or("")
    }
    fn is_probe(&self) -> bool {
        self.task == Task::Monitor && self.interval == 0
    }
    fn source(&self) -> Source {
        // Report the recorded status, because a masked "not installed" has been remapped to "not
        // running".
        let rc = self.recorded().code().unwrap_or(self.rc).number().into();
        let reason = self.recorded().reason().unwrap_or("").into();
        Source::Failure { op: self.id().into(), rc, reason }
    }
    fn key(&self) -> EcoString {
        self.recorded().key().unwrap_or("").into()
    }
}

impl Scheduler {
    /// Unpacks one operation. `last_failure` and `on_fail` carry the latest failed entry and the
    /// most severe outstanding failure response from one entry of a history to the next. Source:
    /// §6.
    pub(crate) fn unpack_op(
        &mut self,
        rsc: RscIx,
        node: NodeIx,
        xml: &Arc<Element>,
        last_failure: &mut Option<Arc<Element>>,
        on_fail: &mut OnFail,
    ) {
        let recorded = Entry(xml);
        let task = recorded.task();
        let (Some(status), Some(rc)) = (recorded.status(), recorded.code()) else { return };
        if !affects_state(&task)
            || matches!(status, ExecStatus::Unknown | ExecStatus::Cancelled)
            || matches!(rc, Code::Other(..0 | 256..))
        {
            return;
        }
        let mut entry = Unpacked {
            rsc,
            node,
            task,
            interval: recorded.interval_ms(),
            rc,
            status,
            expected: recorded.expected().unwrap_or(Code::from_number(-1)),
            expired: false,
            masked: false,
            xml: xml.clone(),
        };
        let original_rc = rc;
        if entry.status != ExecStatus::NotInstalled {
            entry.expired = self.check_expiry(&entry);
        }
        self.remap(&mut entry, on_fail);
        if entry.expired && self.handle_expired(&entry, original_rc) {
            return;
        }
        if entry.masked {
            self.update_state(&entry, entry.expected, last_failure, on_fail);
            self.record_failure(&entry, original_rc);
            let banned = self.ban_target(rsc);
            self.add_score(banned, node, -INFINITY, &entry.source());
            return;
        }
        match entry.status {
            ExecStatus::Pending => self.unpack_pending(&entry, last_failure),
            ExecStatus::Done => self.update_state(&entry, entry.rc, last_failure, on_fail),
            ExecStatus::NotInstalled => {
                let (mut wanted, role) = self.failure_response_of(&entry);
                if wanted == OnFail::Ignore {
                    wanted = OnFail::Ban;
                }
                let banned = self.ban_target(rsc);
                self.add_score(banned, node, -INFINITY, &entry.source());
                self.unpack_failure(&entry, wanted, role, last_failure, on_fail);
            }
            ExecStatus::NotConnected
            | ExecStatus::Error
            | ExecStatus::ErrorHard
            | ExecStatus::ErrorFatal
            | ExecStatus::Timeout
            | ExecStatus::NotSupported
            | ExecStatus::Invalid
            | ExecStatus::NoFenceDevice
            | ExecStatus::NoSecrets => {
                if entry.status == ExecStatus::NotConnected
                    && self.cluster.is_remote_kind(node)
                    && let Some(connection) = self.cluster.nodes[node].connection
                    && self.cluster.rscs[connection].managed
                {
                    self.cluster.rscs[connection].failed = true;
                    self.cluster.rscs[connection].stop_if_failed = true;
                }
                self.unpack_error(&entry, last_failure, on_fail);
            }
            _ => {}
        }
    }

    fn unpack_error(
        &mut self,
        entry: &Unpacked,
        last_failure: &mut Option<Arc<Element>>,
        on_fail: &mut OnFail,
    ) {
        let (wanted, role) = self.failure_response_of(entry);
        if wanted == OnFail::Ignore
            || (wanted == OnFail::RestartContainer && entry.task == Task::Stop)
        {
            messages::log_ignored_failure(&mut self.cluster, entry);
            self.update_state(entry, entry.expected, last_failure, on_fail);
            self.record_failure(entry, entry.rc);
            self.cluster.rscs[entry.rsc].ignore_failure = true;
            if wanted == OnFail::RestartContainer && *on_fail <= OnFail::Restart {
                *on_fail = wanted;
            }
            return;
        }
        self.unpack_failure(entry, wanted, role, last_failure, on_fail);
        let banned = self.ban_target(entry.rsc);
        match entry.status {
            ExecStatus::ErrorHard => {
                let text = self.hard_failure_message(entry, banned);
                self.cluster.add_message(Severity::Error, "unpack_rsc_op", text);
                self.add_score(banned, entry.node, -INFINITY, &entry.source());
            }
            ExecStatus::ErrorFatal => self.ban_everywhere(banned, &entry.source()),
            _ => {}
        }
    }

    /// The message for a failure that bans a resource from a node.
    fn hard_failure_message(&self, entry: &Unpacked, banned: RscIx) -> String {
        let reason = entry.recorded().reason();
        let code = base::CrmExit::from_code(entry.rc.number());
        let reason = reason.or(code.map(base::CrmExit::description)).unwrap_or("unknown");
        format!(
            "Preventing {} from restarting on {} because of hard failure ({reason}) | {}",
            self.cluster.rscs[banned].id,
            self.cluster.nodes[entry.node].name,
            entry.id()
        )
    }

    /// Banning an anonymous instance bans the whole clone.
    fn ban_target(&self, rsc: RscIx) -> RscIx {
        if self.cluster.rscs[rsc].unique { rsc } else { self.cluster.top_below_bundle(rsc) }
    }

    // --- expiry -------------------------------------------------------------------------------

    /// Returns whether the entry has expired. Also schedules clearing of the fail count if the
    /// failure has expired or the parameters have changed since.
    fn check_expiry(&mut self, entry: &Unpacked) -> bool {
        let rsc = entry.rsc;
        let last_change = entry.recorded().changed();
        let mut expired = false;
        let mut clear = false;
        let mut unexpired_count = 0;
        let had_timeout = self.cluster.rscs[rsc].failure_timeout_ms > 0;
        if had_timeout && let Some(mut changed) = last_change {
            // The time is that of the action's beginning. A long action would expire as it fails,
            // before the DC has counted the failure.
            if entry.rc != entry.expected && self.cluster.feature_set.is_some() {
                changed =
                    changed.saturating_add(entry.recorded().exec_ms().unwrap_or(0).max(0) / 1000);
            }
            // A time in the future comes from a clock that is ahead or has stepped back. The DC
            // keeps `last-failure` by its own clock.
            if changed > self.cluster.now
                && let (_, last @ 1..) = self.cluster.raw_failcount(rsc, entry.node)
            {
                changed = changed.min(last);
            }
            let timeout = ms_to_s(self.cluster.rscs[rsc].failure_timeout_ms);
            if self.cluster.now >= changed.saturating_add(timeout) {
                expired = !self.remote_monitor_pending_fence(entry);
            }
            let (count, last) =
                self.cluster.check_failcount_for(rsc, entry.node, false, Some(&entry.xml));
            unexpired_count = count;
            if count != 0 {
                // This applies even if a blocking failure has just disabled the timeout.
                self.cluster.recheck_at(last.saturating_add(timeout).saturating_add(1));
            } else if entry.rc != entry.expected && self.cluster.feature_set.is_some() {
                // In a running cluster, the fail count may have been lost when the attribute
                // manager restarted. The entry still expires.
                self.cluster.recheck_at(changed.saturating_add(timeout));
            }
        }
        let is_last_failure = entry.recorded().is_last_failure();
        if expired {
            let (raw, _) = self.cluster.raw_failcount(rsc, entry.node);
            if raw != 0 {
                if unexpired_count == 0 {
                    clear = true;
                } else {
                    // A cleared stop would otherwise block the recovery from each later failure.
                    expired = entry.task == Task::Stop
                        && !is_last_failure
                        && self.cluster.feature_set.is_some()
                        && !self.cluster.counts_failed_stop(rsc, entry.node);
                }
            } else if is_last_failure && self.cluster.rscs[rsc].remote_reconnect_ms != 0 {
                clear = true;
            }
        }
        // An agent can reject a parameter in any action. After a failed stop, the resource may still
        // run, so that failure must stay.
        let checks_parameters = matches!(entry.task, Task::Start | Task::Monitor)
            || matches!(entry.rc, Code::InvalidParameter | Code::NotConfigured)
                && entry.task != Task::Stop
                && self.cluster.feature_set.is_some();
        if !expired && is_last_failure && checks_parameters {
            if self.cluster.is_uname_connection(rsc) {
                let (node, op) = (entry.node, entry.xml.clone());
                self.deferred.check_params(ParamCheck { rsc, node, op, is_failure: true });
            } else {
                let digests = self.compare_digests(rsc, entry.node, &entry.xml.clone());
                clear |= matches!(digests.change, Change::Restart | Change::Mismatch);
            }
        }
        if clear {
            self.clear_failcount_after_fencing(entry);
        }
        if expired
            && entry.is_probe()
            && matches!(
                entry.rc,
                Code::Ok
                    | Code::NotRunning
                    | Code::Promoted
                    | Code::Degraded
                    | Code::DegradedPromoted
            )
        {
            return false;
        }
        expired
    }

    /// Schedules clearing of the fail count. For a connection with `reconnect_interval`, this waits
    /// for any fencing of the remote node.
    fn clear_failcount_after_fencing(&mut self, entry: &Unpacked) {
        let rsc = entry.rsc;
        let clear = self.clear_old_failure_action(rsc, entry.node, &entry.xml);
        if self.cluster.options.fencing && self.cluster.rscs[rsc].remote_reconnect_ms != 0 {
            let id = self.cluster.rscs[rsc].id.clone();
            if let Some(remote) = self.cluster.node_by_name(&id) {
                let fence = self.fence_op(remote, None, true, None, false);
                self.relate(fence, clear, crate::action::rel::FIRST_IMPLIES_THEN);
            }
        }
    }

    /// Whether the entry is a recurring monitor of a connection with `reconnect_interval` whose
    /// node has not been fenced yet. Such an entry does not expire.
    fn remote_monitor_pending_fence(&self, entry: &Unpacked) -> bool {
        let r = &self.cluster.rscs[entry.rsc];
        if r.remote_reconnect_ms == 0
            || !self.cluster.options.fencing
            || entry.interval == 0
            || entry.task != Task::Monitor
        {
            return false;
        }
        let remote = self.cluster.node_by_name(&r.id);
        remote.is_some_and(|remote| !self.cluster.nodes[remote].remote_fenced)
    }

    /// Returns true if the expired entry is to be ignored.
    fn handle_expired(&mut self, entry: &Unpacked, original_rc: Code) -> bool {
        if entry.masked && original_rc != entry.expected {
            let r = &mut self.cluster.rscs[entry.rsc];
            if r.orig_role <= Role::Stopped {
                r.orig_role = Role::Unknown;
            }
            return true;
        }
        if entry.rc == entry.expected {
            return false;
        }
        if entry.interval == 0 {
            let has_cancelled_monitors =
                matches!(entry.task, Task::Stop | Task::Promote | Task::Demote | Task::MigrateTo);
            if has_cancelled_monitors && self.cluster.feature_set.is_some() {
                self.deferred.reschedule(entry.node, entry.id());
            }
            return true;
        }
        let n = &self.cluster.nodes[entry.node];
        if n.online && !n.unclean {
            self.deferred.reschedule(entry.node, entry.id());
            return true;
        }
        false
    }

    // --- remapping ----------------------------------------------------------------------------

    /// Adjusts `rc` and `status` to what the result means for this operation. For example, a probe
    /// that finds the resource running has not failed. Some results also set the role.
    fn remap(&mut self, entry: &mut Unpacked, on_fail: &mut OnFail) {
        let rc = entry.rc.without_degradation();
        if rc != entry.rc {
            let n = &self.cluster.nodes[entry.node];
            if !entry.expired && (!n.shutdown || n.online) {
                self.record_failure(entry, entry.rc);
            }
            entry.rc = rc;
        }
        if !self.cluster.is_bundled(entry.rsc)
            && entry.is_probe()
            && (matches!(entry.rc, Code::NotInstalled | Code::InvalidParameter)
                || entry.status == ExecStatus::NotInstalled)
        {
            entry.masked = true;
            entry.status = ExecStatus::Done;
            entry.rc = Code::NotRunning;
        }
        if entry.status != ExecStatus::Done && entry.status != ExecStatus::Error {
            if matches!(entry.status, ExecStatus::NoFenceDevice | ExecStatus::NoSecrets) {
                entry.status = ExecStatus::ErrorHard;
            }
            return;
        }
        entry.status =
            if entry.rc != entry.expected { ExecStatus::Error } else { ExecStatus::Done };
        let probe = entry.is_probe();
        match entry.rc {
            Code::Ok => {
                if probe && entry.expected == Code::NotRunning {
                    entry.status = ExecStatus::Done;
                }
            }
            Code::NotRunning => {
                if probe
                    || entry.expected == Code::NotRunning
                    || !self.cluster.rscs[entry.rsc].managed
                {
                    entry.status = ExecStatus::Done;
                    self.cluster.rscs[entry.rsc].orig_role = Role::Stopped;
                    *on_fail = OnFail::Ignore;
                    self.cluster.rscs[entry.rsc].next_role = Role::Unknown;
                }
            }
            Code::Promoted => {
                if probe && entry.rc != entry.expected {
                    entry.status = ExecStatus::Done;
                }
                if !entry.expired || entry.rc == entry.expected {
                    self.cluster.rscs[entry.rsc].orig_role = Role::Promoted;
                }
            }
            Code::FailedPromoted => {
                if !entry.expired || entry.rc == entry.expected {
                    self.cluster.rscs[entry.rsc].orig_role = Role::Promoted;
                }
                entry.status = ExecStatus::Error;
            }
            Code::NotConfigured => entry.status = ExecStatus::ErrorFatal,
            Code::Unimplemented => {
                if entry.interval == 0 {
                    self.block_if_unrecoverable(entry);
                    entry.status = ExecStatus::ErrorHard;
                } else {
                    entry.status = ExecStatus::NotSupported;
                }
            }
            Code::NotInstalled | Code::InvalidParameter | Code::InsufficientPrivileges => {
                if !entry.expired {
                    self.block_if_unrecoverable(entry);
                }
                entry.status = ExecStatus::ErrorHard;
            }
            _ => {
                if entry.status == ExecStatus::Done {
                    entry.status = ExecStatus::Error;
                }
            }
        }
    }

    /// Blocks the resource if a stop has failed and the node cannot be fenced.
    fn block_if_unrecoverable(&mut self, entry: &Unpacked) {
        if entry.task == Task::Stop && !self.cluster.can_fence(Some(entry.node)) {
            self.cluster.rscs[entry.rsc].managed = false;
            self.cluster.rscs[entry.rsc].blocked = true;
        }
    }

    // --- effects ------------------------------------------------------------------------------

    fn active_role(&self, rsc: RscIx) -> Role {
        if self.cluster.rscs[self.cluster.top_below_bundle(rsc)].promotable {
            Role::Unpromoted
        } else {
            Role::Started
        }
    }

    fn set_active(&mut self, rsc: RscIx) {
        let role = self.active_role(rsc);
        self.cluster.rscs[rsc].orig_role = role;
    }

    fn unpack_pending(&mut self, entry: &Unpacked, last_failure: &Option<Arc<Element>>) {
        let rsc = entry.rsc;
        let superseded = last_failure.as_ref().is_some_and(|failure| {
            let failure = Entry(failure);
            let times = failure.changed().zip(entry.recorded().changed());
            failure.task() == entry.task
                && failure.interval_ms() == entry.interval
                && times.is_some_and(|(failed, started)| failed >= started)
        });
        if superseded {
            return;
        }
        match entry.task {
            Task::Start => {
                self.cluster.rscs[rsc].start_pending = true;
                self.set_active(rsc);
            }
            Task::Promote => self.cluster.rscs[rsc].orig_role = Role::Promoted,
            Task::MigrateTo if self.cluster.nodes[entry.node].unclean => {
                if let Some(target) = entry.xml.get("migrate_target")
                    && let Some(target) = self.cluster.node_by_name(target)
                {
                    self.stop_action(rsc, target, false);
                }
            }
            _ => {}
        }
        if self.cluster.rscs[rsc].pending_action.is_none() {
            if entry.is_probe() {
                // Pending probes are not displayed.
                return;
            }
            self.cluster.rscs[rsc].pending_action = Some(entry.task_name().into());
            self.cluster.rscs[rsc].pending_node = Some(entry.node);
        }
    }

    /// Applies a result that counts as a success: sets the role, and resets the response to an
    /// earlier failure if the result supersedes it.
    fn update_state(
        &mut self,
        entry: &Unpacked,
        rc: Code,
        last_failure: &Option<Arc<Element>>,
        on_fail: &mut OnFail,
    ) {
        let rsc = entry.rsc;
        let mut clears = false;
        if rc == Code::NotInstalled || entry.masked {
            self.cluster.rscs[rsc].orig_role = Role::Stopped;
        } else if rc == Code::NotRunning {
            clears = true;
        } else {
            match entry.task {
                Task::Monitor => {
                    clears = last_failure.as_ref().is_some_and(|failure| {
                        let key = Entry(failure).key();
                        key == Some(entry.key().as_str())
                    });
                    if self.cluster.rscs[rsc].orig_role < Role::Started {
                        self.set_active(rsc);
                    }
                }
                Task::Start => {
                    self.cluster.rscs[rsc].orig_role = Role::Started;
                    clears = true;
                }
                Task::Stop => {
                    self.cluster.rscs[rsc].orig_role = Role::Stopped;
                    clears = true;
                }
                Task::Promote => {
                    self.cluster.rscs[rsc].orig_role = Role::Promoted;
                    clears = true;
                }
                Task::Demote => {
                    clears = *on_fail == OnFail::Demote;
                    self.cluster.rscs[rsc].orig_role = Role::Unpromoted;
                }
                Task::MigrateFrom => {
                    self.cluster.rscs[rsc].orig_role = Role::Started;
                    clears = true;
                }
                Task::MigrateTo => self.migrate_to_succeeded(entry),
                _ => {
                    if self.cluster.rscs[rsc].orig_role < Role::Started {
                        self.set_active(rsc);
                    }
                }
            }
        }
        if clears {
            self.clear_past_failure(rsc, on_fail);
        }
    }

    fn clear_past_failure(&mut self, rsc: RscIx, on_fail: &mut OnFail) {
        match *on_fail {
            OnFail::Stop | OnFail::Ban | OnFail::Standby | OnFail::Fence => {}
            OnFail::ResetRemote if self.cluster.rscs[rsc].remote_reconnect_ms != 0 => {}
            _ => {
                *on_fail = OnFail::Ignore;
                self.cluster.rscs[rsc].next_role = Role::Unknown;
            }
        }
    }

    /// The operation's `on-fail` response, and the role that the resource must take after a
    /// failure.
    fn failure_response_of(&mut self, entry: &Unpacked) -> (OnFail, Role) {
        let op = self.cluster.find_op(entry.rsc, entry.task_name(), entry.interval, true);
        let meta = action_meta(
            &self.cluster,
            entry.rsc,
            Some(entry.node),
            entry.task_name(),
            entry.interval,
            op.as_deref(),
        );
        let on_fail = self.failure_response(
            entry.rsc,
            entry.task_name(),
            entry.interval,
            meta.get("on-fail").map(EcoString::as_str),
        );
        let role = self.role_after_failure(entry.rsc, entry.task_name(), on_fail);
        (on_fail, role)
    }

    fn unpack_failure(
        &mut self,
        entry: &Unpacked,
        wanted: OnFail,
        fail_role: Role,
        last_failure: &mut Option<Arc<Element>>,
        on_fail: &mut OnFail,
    ) {
        let rsc = entry.rsc;
        *last_failure = Some(entry.xml.clone());
        if self.cluster.options.symmetric || entry.rc != Code::NotInstalled {
            messages::log_unexpected_result(&mut self.cluster, entry);
            self.record_failure(entry, entry.rc);
        }
        *on_fail = (*on_fail).max(wanted);
        match entry.task {
            Task::Stop => self.add_score(rsc, entry.node, -INFINITY, &entry.source()),
            Task::MigrateTo => self.migrate_to_failed(entry),
            Task::MigrateFrom => self.migrate_from_failed(entry),
            Task::Promote => self.cluster.rscs[rsc].orig_role = Role::Promoted,
            Task::Demote => {
                if wanted == OnFail::Block {
                    self.cluster.rscs[rsc].orig_role = Role::Promoted;
                    self.cluster.rscs[rsc].next_role = Role::Stopped;
                } else if entry.rc == Code::NotRunning {
                    self.cluster.rscs[rsc].orig_role = Role::Stopped;
                } else {
                    self.cluster.rscs[rsc].orig_role = Role::Unpromoted;
                }
            }
            _ => {}
        }
        if entry.is_probe() && entry.rc == Code::NotInstalled {
            self.cluster.rscs[rsc].orig_role = Role::Stopped;
        } else if self.cluster.rscs[rsc].orig_role < Role::Started {
            self.set_active(rsc);
        }
        if fail_role != Role::Started && self.cluster.rscs[rsc].next_role < fail_role {
            self.cluster.rscs[rsc].next_role = fail_role;
        }
        if fail_role == Role::Stopped {
            let outer = self.cluster.top_below_bundle(rsc);
            let banned = if self.cluster.is_anonymous_clone(outer) { outer } else { rsc };
            self.cluster.rscs[banned].allowed = Default::default();
            for node in self.cluster.node_order.clone() {
                let entry = Allowed { score: -INFINITY, ..self.cluster.nodes[node].base };
                self.cluster.rscs[banned].allowed.insert(node, entry);
            }
            self.trace_scores(banned, |_| entry.source());
        }
    }

    fn record_failure(&mut self, entry: &Unpacked, rc: Code) {
        if !self.cluster.nodes[entry.node].online {
            return;
        }
        let name = self.cluster.nodes[entry.node].name.clone();
        let key = entry.key();
        let known = self.cluster.failed_ops.iter().any(|failed| {
            let failed_key = Entry(&failed.xml).key();
            failed.node.eq_ignore_ascii_case(&name) && failed_key == Some(key.as_str())
        });
        if !known {
            self.cluster.failed_ops.push(FailedOp {
                xml: entry.xml.clone(),
                node: name,
                rsc: self.cluster.rscs[entry.rsc].id.clone(),
                rc: rc.number(),
            });
        }
    }

    // --- migration ----------------------------------------------------------------------------

    /// Whether the node has no completed operation of the resource.
    fn state_unknown_on(&self, rsc: &str, node: &str) -> bool {
        !self.history_ops(rsc, node).iter().any(|op| Entry(op).code() != Some(Code::Pending))
    }

    /// Whether the node's history has a start, stop or migration that is newer than `than`.
    fn non_monitor_after(&self, rsc: &str, node: &str, than: &Element) -> bool {
        self.history_ops(rsc, node).iter().any(|op| {
            matches!(
                Entry(op).task(),
                Task::Start | Task::Stop | Task::MigrateTo | Task::MigrateFrom
            ) && cmp_ops_on(op, than, happened_on(than, node)).is_gt()
        })
    }

    /// Whether both ends have acted since a migration, whatever their clocks say. If the clock of its
    /// own node was ahead, each transition would otherwise recover from it again.
    ///
    /// The numbers alone are not enough, because a scheduler that restarts counts from 0.
    fn was_recovered_after(&self, rsc: &str, node: &str, migration: &Element) -> bool {
        let is_later = |op: &Arc<Element>| {
            matches!(
                Entry(op).task(),
                Task::Start | Task::Stop | Task::MigrateTo | Task::MigrateFrom
            ) && !Entry(op).is_pending()
                && is_in_later_transition(op, migration)
        };
        place_of(migration).is_some_and(|own| self.non_monitor_after(rsc, own, migration))
            && self.history_ops(rsc, node).iter().any(is_later)
    }

    /// Whether the node's history has only monitors, which found the resource running. A cleanup
    /// leaves that, and the missing `migrate_from` must not restart the resource. The plan for a file
    /// stays as specified.
    fn was_found_running(&self, rsc: &str, node: &str) -> bool {
        let history = self.history_ops(rsc, node);
        self.cluster.feature_set.is_some()
            && history.iter().all(|op| Entry(op).task() == Task::Monitor)
            && history.iter().any(|op| Entry(op).ended_with(Code::Ok))
    }

    /// Whether the resource's history on the node has a state change after the migration.
    fn newer_after_migrate(
        &self,
        rsc: &str,
        node: &str,
        migrate_to: Option<&Element>,
        migrate_from: Option<&Element>,
    ) -> bool {
        let mut than = migrate_from.or(migrate_to);
        if migrate_to.and_then(|op| op.get("migrate_source")) == Some(node) {
            than = migrate_to;
        }
        let Some(than) = than else { return false };
        if self.non_monitor_after(rsc, node, than) || self.was_recovered_after(rsc, node, than) {
            return true;
        }
        self.history_ops(rsc, node).iter().any(|op| {
            Entry(op).task() == Task::Monitor
                && Entry(op).ended_with(Code::NotRunning)
                && cmp_ops_on(op, than, happened_on(than, node)).is_gt()
        })
    }

    /// The names of the source and target nodes. Returns `None` if one is missing, or if the entry
    /// was recorded on the wrong node.
    fn migration_ends(&self, entry: &Unpacked) -> Option<(EcoString, EcoString)> {
        let source = entry.xml.get("migrate_source").map(EcoString::from);
        let target = entry.xml.get("migrate_target").map(EcoString::from);
        let here = &self.cluster.nodes[entry.node].name;
        let (source, target) = (source?, target?);
        let mine = if entry.task == Task::MigrateTo { &source } else { &target };
        (mine.eq_ignore_ascii_case(here)).then_some((source, target))
    }

    fn migrate_to_succeeded(&mut self, entry: &Unpacked) {
        let rsc = entry.rsc;
        let Some((source, target)) = self.migration_ends(entry) else { return };
        let id: EcoString = entry.history_id(self);
        let target_node = self.cluster.node_by_name(&target);
        let source_node = entry.node;
        let source_newer = self.non_monitor_after(&id, &source, &entry.xml);
        let from = self.find_history_op(&id, &target, "migrate_from", Some(&source), None);
        if from.is_some() && source_newer {
            return;
        }
        let target_newer =
            self.newer_after_migrate(&id, &target, Some(&entry.xml), from.as_deref());
        if source_newer && (target_newer || self.was_found_running(&id, &target)) {
            return;
        }
        let arrival = from.as_deref().map(Entry);
        let from_rc = arrival.and_then(Entry::code).unwrap_or(Code::Ok);
        let from_status = arrival.and_then(Entry::status).unwrap_or(ExecStatus::Pending);
        if from.is_some() && from_rc == Code::Ok && from_status == ExecStatus::Done {
            self.cluster.rscs[rsc].orig_role = Role::Stopped;
            self.cluster.rscs[rsc].dangling_sources.insert(0, source_node);
            return;
        }
        self.cluster.rscs[rsc].orig_role = Role::Started;
        let target_online = target_node.is_some_and(|t| self.cluster.nodes[t].online);
        let active_on_target = !target_newer && target_online;
        if from.is_some() && from_status != ExecStatus::Pending {
            if active_on_target && let Some(target) = target_node {
                self.add_active(rsc, target, true);
            } else {
                self.migration_failed(rsc);
            }
            return;
        }
        // `migrate_from` is pending or has not been recorded.
        if target_online && self.state_unknown_on(&id, &target) {
            return;
        }
        if active_on_target && let Some(target) = target_node {
            self.add_active(rsc, target, false);
            if self.cluster.nodes[source_node].online {
                self.cluster.rscs[rsc].partial_target = Some(target);
                self.cluster.rscs[rsc].partial_source = Some(source_node);
            }
        } else if !source_newer {
            self.migration_failed(rsc);
        }
    }

    fn migration_failed(&mut self, rsc: RscIx) {
        let r = &mut self.cluster.rscs[rsc];
        r.failed = true;
        r.stop_if_failed = true;
        r.migratable = false;
    }

    fn migrate_to_failed(&mut self, entry: &Unpacked) {
        let rsc = entry.rsc;
        let Some((source, target)) = self.migration_ends(entry) else { return };
        let id = entry.history_id(self);
        self.cluster.rscs[rsc].orig_role = Role::Started;
        let from = self.find_history_op(&id, &target, "migrate_from", Some(&source), None);
        if !self.state_unknown_on(&id, &target)
            && !self.newer_after_migrate(&id, &target, Some(&entry.xml), from.as_deref())
        {
            if let Some(target) = self.cluster.node_by_name(&target)
                && self.cluster.nodes[target].online
            {
                self.add_active(rsc, target, false);
            }
        } else if !self.non_monitor_after(&id, &source, &entry.xml) {
            self.cluster.rscs[rsc].dangling_sources.insert(0, entry.node);
        }
    }

    fn migrate_from_failed(&mut self, entry: &Unpacked) {
        let rsc = entry.rsc;
        let Some((source, target)) = self.migration_ends(entry) else { return };
        let id = entry.history_id(self);
        self.cluster.rscs[rsc].orig_role = Role::Started;
        let to = self.find_history_op(&id, &source, "migrate_to", None, Some(&target));
        if !self.state_unknown_on(&id, &source)
            && !self.newer_after_migrate(&id, &source, to.as_deref(), Some(&entry.xml))
            && let Some(source) = self.cluster.node_by_name(&source)
            && self.cluster.nodes[source].online
        {
            self.add_active(rsc, source, true);
        }
    }
}

/// Whether entries with this task determine a resource's state. The scheduler skips the others, such
/// as notifications and custom actions.
fn affects_state(task: &Task) -> bool {
    use Task::{Asyncmon, Demote, MigrateFrom, MigrateTo, Monitor, Promote, Start, Stop};
    matches!(task, Monitor | Start | Stop | Promote | Demote | MigrateTo | MigrateFrom | Asyncmon)
}

/// The node on which a migration operation ran.
fn place_of(op: &Element) -> Option<&str> {
    match Entry(op).task() {
        Task::MigrateTo => op.get("migrate_source"),
        Task::MigrateFrom => op.get("migrate_target"),
        _ => None,
    }
}

/// Whether a migration operation ran on this node. True for all other operations.
fn happened_on(op: &Element, node: &str) -> bool {
    place_of(op).is_none_or(|place| place.eq_ignore_ascii_case(node))
}

impl Unpacked {
    /// The resource id used in the status section.
    fn history_id(&self, sched: &Scheduler) -> EcoString {
        sched.cluster.history_name(self.rsc).into()
    }
}
