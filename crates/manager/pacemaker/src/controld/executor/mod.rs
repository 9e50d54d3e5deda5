//! Tracks the resource operations of one node: pending operations, history, and agent metadata.
//!
//! A controller has one [`Executor`] for its own node and one for each remote node that it is
//! connected to. Each is the controller's view of an executor daemon (`pacemaker-execd` or
//! `pacemaker-remoted`). It does no I/O and is independent of the controller's state machine.
//!
//! [`request`] parses requests, [`results`] handles the daemon's replies, [`cleanup`] cancels and
//! deletes, [`catch_up`] repairs the CIB after a partition, and [`connection`] manages the
//! connection to a remote node.
//!
//! Source: `spec/pacemaker-cluster.md` §7, `spec/pacemaker-ipc.md` §8.

mod batch;
mod catch_up;
mod cleanup;
mod cleared;
pub mod connection;
pub mod history;
pub mod metadata;
mod pending;
pub mod request;
mod results;
pub mod set;
mod start_params;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use agents::class::Class;
use base::log::Priority;
use base::{Now, Time};
use cib::connections;
use cib::digest::Escaping;
use cib::history::cmp_calls;
use cib::task::{OpKey, Task};
use pacemaker_client::execd::attributes;
use xml::Element;

use super::output::{CibRequest, Requester, cib_option};
use batch::HistoryBatch;
use cleared::ClearedFailures;
use history::{OpRecord, RscInfo, status};
use metadata::{Cache, Metadata};
use pending::InProgress;
use request::{Request, RequestKind, meta_ms, parameters};
use start_params::StartParams;

/// A start re-reads the metadata in case the agent was replaced, unless the cached copy is newer
/// than this. Hundreds of resources may share an agent, and each read spawns a process.
const METADATA_FRESH: Duration = Duration::from_secs(30);

/// Call option of the daemon: stop the resource's recurring operations when we disconnect.
const DROP_RECURRING: u32 = 0x3;
/// Call option of the daemon: report a recurring operation only when its result changes.
const NOTIFY_CHANGES_ONLY: u32 = 0x4;
/// The daemon's reply when a resource to be unregistered still has a running operation.
const EINPROGRESS: i32 = -115;

/// The placeholder call id for results that did not come from the daemon.
const NO_CALL: i32 = 999_999_999;

/// The node attribute that is set once all probes of the node are complete.
pub const PROBES_COMPLETE: &str = "probe_complete";

const NO_OPERATION: &str =
    "Ignoring a resource request that names no operation. Report this as a bug in its sender";

/// Identifies the node on which operations run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeRef {
    /// The node's id in the CIB. For a remote node this is its name.
    pub uuid: String,
    pub name: String,
    /// The cluster node whose controller requests the operations.
    pub host: String,
}

impl NodeRef {
    /// Whether the node runs Pacemaker Remote.
    pub fn is_remote(&self) -> bool {
        self.name != self.host
    }

    /// Wraps `resources`, an `<lrm_resources>` element, in this node's `<node_state>`.
    pub fn state(&self, origin: &str, resources: Element) -> Element {
        let mut state = Element::new("node_state");
        if self.is_remote() {
            state.set("remote_node", "true");
        }
        state
            .with("id", self.uuid.as_str())
            .with("uname", self.name.as_str())
            .with("crm-debug-origin", origin)
            .with_child(self.lrm(resources))
    }

    fn lrm(&self, resources: Element) -> Element {
        Element::new("lrm").with("id", self.uuid.as_str()).with_child(resources)
    }
}

#[derive(Debug, Clone, PartialEq)]
pub enum Output {
    Log(Priority, String),
    /// Send a command to the daemon. Pass its reply, with this tag, to [`Executor::handle_reply`].
    Command(u64, Element),
    /// Run an operation of a remote connection resource and pass the result to
    /// [`Executor::connection_result`]. The string is the action's `shutdown-lock`.
    Connection(OpRecord, Option<String>),
    /// Cancel a connection's recurring operation: node name and operation key.
    CancelConnection(String, OpKey),
    /// The connection resource was deleted.
    RemoveConnection(String),
    Cib(CibRequestKind, CibRequest),
    /// Send a result directly to the requester, bypassing the CIB.
    Acknowledge(Requester, OpRecord),
    /// An operation finished; run the alerts.
    Ended(OpRecord),
    /// Set an attribute of the node; `None` deletes it.
    Attribute(&'static str, Option<&'static str>),
    /// Read an agent's metadata and pass it to [`Executor::handle_metadata`]. The string is
    /// [`RscInfo::agent_key`].
    Metadata(String, RscInfo),
    /// An administrator deleted resource history; update `last-lrm-refresh` to trigger probes.
    Refreshed,
}

/// The purpose of a CIB request. Replies go to [`Executor::handle_cib_reply`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CibRequestKind {
    /// An update without follow-up. The text names it in the log if it fails.
    Plain(&'static str),
    /// Writes operation results.
    History,
    /// A dry run that checks whether a user may delete a resource's history.
    DeleteAllowed { rsc: String, requester: Requester },
    /// Removes the entry of a cancelled operation. Without `is_recorded`, there may be none.
    Erased { key: OpKey, rsc: String, requester: Requester, is_recorded: bool },
}

#[derive(Debug, Default)]
struct ResourceState {
    info: RscInfo,
    registered: bool,
    /// The latest non-recurring operation.
    last: Option<OpRecord>,
    /// The latest failure.
    failed: Option<OpRecord>,
    /// The latest successful result of each recurring operation, by operation key.
    recurring: BTreeMap<OpKey, OpRecord>,
    start_params: StartParams,
    /// The highest call id so far.
    last_call: i32,
}

impl ResourceState {
    fn note_call(&mut self, call: i32) {
        if cmp_calls(self.last_call.into(), call.into()).is_lt() {
            self.last_call = call;
        }
    }

    /// The last operation, the last failure, and the recurring operations, in that order.
    fn completed_ops(&self) -> impl Iterator<Item = &OpRecord> {
        self.last.iter().chain(&self.failed).chain(self.recurring.values())
    }

    /// Dates `op` after the entries from which the scheduler can distinguish it only by time: other
    /// results of the same monitor and, if `op` is pending, an earlier failure of that operation.
    /// Otherwise a new failure would look outdated after the clock has stepped back.
    fn keep_order(&self, op: &mut OpRecord) {
        let is_pending = op.status == status::PENDING;
        let earlier = self.failed.iter().chain(self.recurring.values()).filter(|known| {
            known.op_key() == op.op_key()
                && (is_pending || op.interval_ms > 0 && known.call_id == op.call_id)
        });
        if let Some(latest) = earlier.map(OpRecord::time).max().filter(|at| *at >= op.time()) {
            op.rc_change = latest.saturating_add(1);
            op.run_time = op.rc_change;
        }
    }
}

/// An operation that the daemon has accepted.
#[derive(Debug, Clone)]
struct Pending {
    op: OpRecord,
    /// The requester of a cancellation, if any. The history entry is then removed as well.
    remove: Option<Requester>,
    /// The daemon has been asked to cancel it.
    is_cancelling: bool,
    /// The action's `shutdown-lock`.
    lock: Option<String>,
    /// A recurring operation stays pending after its first result.
    has_result: bool,
    /// The latest result was a failure.
    fails: bool,
}

impl Pending {
    fn new(op: OpRecord, lock: Option<String>) -> Pending {
        Pending { op, remove: None, is_cancelling: false, lock, has_result: false, fails: false }
    }
}

/// The operation's `record-pending` setting, if any. The scheduler sets it for migrations.
fn records_pending(op: &OpRecord) -> Option<bool> {
    op.params.get("CRM_meta_record_pending").map(|text| text != "false")
}

/// A command that the daemon has not answered.
#[derive(Debug)]
enum Call {
    Plain,
    Exec {
        op: OpRecord,
        lock: Option<String>,
    },
    /// Cancels the operation with this call id.
    Cancel(i32),
    Unregister {
        rsc: String,
        requester: Option<Requester>,
    },
    /// Like `Unregister`, but the history has already been deleted.
    Reprobe {
        rsc: String,
    },
    /// Looks up the resource for a result of an operation that another controller started.
    Describe {
        op: OpRecord,
    },
}

/// The resources and operations of one node.
#[derive(Debug)]
pub struct Executor {
    node_ref: NodeRef,
    now: Now,
    resources: BTreeMap<String, ResourceState>,
    pending: InProgress,
    calls: BTreeMap<u64, Call>,
    next_call: u64,
    records: HistoryBatch,
    metadata: Cache,
    metadata_pending: BTreeSet<String>,
    /// When each agent's metadata was last read.
    metadata_read: BTreeMap<String, Time>,
    /// Results that wait for their agent's meta-data.
    waiting: Vec<(OpRecord, Option<Pending>)>,
    /// Set while waiting for the DC to write the history from our join confirmation.
    hold_until: Option<Time>,
    /// Results held back during that wait, each with its `shutdown-lock`.
    held: Vec<(OpRecord, Option<String>)>,
    /// How the DC escapes special characters in parameter digests.
    escaping: Escaping,
    cleared: ClearedFailures,
    /// Resources to delete once their last operation ends.
    deletions: BTreeMap<String, Vec<Requester>>,
    /// Resources that were cleaned up and have not been probed or started since.
    unprobed: BTreeSet<String>,
    outputs: VecDeque<Output>,
}

impl Executor {
    pub fn new(node_ref: NodeRef) -> Executor {
        Executor {
            node_ref,
            now: Now::default(),
            resources: BTreeMap::new(),
            pending: InProgress::default(),
            calls: BTreeMap::new(),
            next_call: 1,
            records: HistoryBatch::default(),
            metadata: Cache::new(),
            metadata_pending: BTreeSet::new(),
            metadata_read: BTreeMap::new(),
            waiting: Vec::new(),
            hold_until: None,
            held: Vec::new(),
            escaping: Escaping::Old,
            cleared: ClearedFailures::default(),
            deletions: BTreeMap::new(),
            unprobed: BTreeSet::new(),
            outputs: VecDeque::new(),
        }
    }

    pub fn node_ref(&self) -> &NodeRef {
        &self.node_ref
    }

    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    pub fn next_deadline(&self) -> Option<Time> {
        let of_records = self.records.next_deadline();
        let of_cleared = self.cleared.next_deadline();
        self.hold_until.into_iter().chain(of_records).chain(of_cleared).min()
    }

    fn output(&mut self, output: Output) {
        self.outputs.push_back(output);
    }

    fn log(&mut self, priority: Priority, text: impl Into<String>) {
        self.output(Output::Log(priority, text.into()));
    }

    /// Drops all resource state after the node connected or disconnected.
    pub fn reset(&mut self, keep_metadata: bool) {
        self.flush();
        self.resources.clear();
        for pending in std::mem::take(&mut self.pending).into_all() {
            self.confirm_cancellation(pending);
        }
        self.calls.clear();
        self.records = HistoryBatch::default();
        self.waiting.clear();
        self.cleared = ClearedFailures::default();
        self.deletions.clear();
        self.unprobed.clear();
        if !keep_metadata {
            self.metadata.clear();
            self.metadata_pending.clear();
            self.metadata_read.clear();
        }
    }

    // --- requests -----------------------------------------------------------------------------

    /// If `refusal` is set, new operations are rejected with that reason.
    pub fn handle_request(&mut self, now: Now, request: Request, refusal: Option<&'static str>) {
        self.now = now;
        let Request { kind, data, info, requester, user } = request;
        let Some(info) = info else {
            let text = match &kind {
                RequestKind::Complete => {
                    return self.output(Output::Attribute(PROBES_COMPLETE, Some("true")));
                }
                RequestKind::Reprobe => return self.reprobe_all(),
                RequestKind::Nothing => NO_OPERATION.to_owned(),
                kind => format!(
                    "Ignoring a {} request with an invalid resource definition. Report this as a \
                     bug in its sender",
                    kind.task()
                ),
            };
            return self.log(Priority::Error, text);
        };
        match kind {
            RequestKind::Fail if user.is_some() => self.deny(&data, &info, Task::Fail, &requester),
            RequestKind::Fail => self.simulate_failure(&data, info, &requester),
            RequestKind::Complete => self.output(Output::Attribute(PROBES_COMPLETE, Some("true"))),
            RequestKind::Reprobe => self.reprobe_all(),
            RequestKind::Delete => match user {
                None => self.delete_resource(&info, Some(requester)),
                Some(user) => self.check_delete_permission(&info, user, requester),
            },
            RequestKind::Cancel => self.cancel(&data, &info, requester),
            RequestKind::Run(task) => {
                let op = self.new_op(&data, &info, task);
                match refusal.or_else(|| self.resolve_cleanup_conflict(&op)) {
                    Some(reason) => self.refuse(op, &requester, (status::INVALID, reason)),
                    None => self.execute(op, &data, info),
                }
            }
            RequestKind::Nothing => {
                self.log(Priority::Error, NO_OPERATION);
            }
        }
    }

    /// Fails a request because the node is unreachable.
    pub fn request_unreachable(&mut self, now: Now, request: &Request, reason: &'static str) {
        self.now = now;
        let Some(info) = &request.info else { return };
        let op = self.new_op(&request.data, info, request.kind.task());
        self.refuse(op, &request.requester, (status::NOT_CONNECTED, reason));
    }

    fn new_op(&self, data: &Element, info: &RscInfo, task: Task) -> OpRecord {
        let mut params = parameters(data.child("attributes"));
        params.remove("CRM_meta_op_target_rc");
        let interval_ms = meta_ms(&params, "CRM_meta_interval");
        let mut timeout_ms = meta_ms(&params, "CRM_meta_timeout");
        if info.class == Class::Stonith.as_str()
            && interval_ms > 0
            && let Some(ms) = params
                .get("pcmk_monitor_timeout")
                .and_then(|text| base::interval::parse_ms(text).ok())
        {
            timeout_ms = ms;
        }
        if timeout_ms == 0 {
            timeout_ms = interval_ms;
        }
        OpRecord {
            rsc: info.id.clone(),
            task,
            interval_ms,
            timeout_ms,
            start_delay_ms: meta_ms(&params, "CRM_meta_start_delay"),
            key: data.get("transition-key").map(str::to_owned),
            params,
            ..OpRecord::default()
        }
    }

    /// Answers that an operation was not (and will not be) executed. `refusal` is the execution
    /// status and the exit reason.
    fn refuse(&mut self, mut op: OpRecord, requester: &Requester, refusal: (i32, &str)) {
        let (op_status, reason) = refusal;
        op.status = op_status;
        op.rc = 1;
        op.call_id = self.fake_call_id(&op.rsc);
        op.run_time = self.now.unix_seconds;
        op.rc_change = self.now.unix_seconds;
        op.exit_reason = reason.to_owned();
        self.log(Priority::Notice, format!("Not executing {} of {}: {reason}", op.task, op.rsc));
        self.output(Output::Acknowledge(requester.clone(), op));
    }

    /// A call id for a result that did not come from the daemon. It sorts after the resource's
    /// earlier results.
    fn fake_call_id(&mut self, rsc: &str) -> i32 {
        match self.resources.get_mut(rsc) {
            Some(state) => {
                state.last_call = state.last_call.checked_add(1).unwrap_or(1);
                state.last_call
            }
            None => NO_CALL,
        }
    }

    fn execute(&mut self, mut op: OpRecord, data: &Element, info: RscInfo) {
        let rsc = info.id.clone();
        let agent_key = info.agent_key();
        if op.interval_ms == 0 && history::is_recordable(&op.task) {
            self.unprobed.remove(&rsc);
        }
        let lock = data.get("shutdown-lock").map(str::to_owned);
        if op.task.is_reload() {
            let legacy = self
                .metadata
                .get(&agent_key)
                .and_then(Option::as_ref)
                .is_some_and(|metadata| metadata.reload_legacy && !metadata.reload_agent);
            op.task = if legacy { Task::Reload } else { Task::ReloadAgent };
        }
        self.request_metadata(&info, &op.task, &agent_key);
        let is_connection = info.is_connection();
        let state = self.resources.entry(rsc.clone()).or_default();
        state.info = info.clone();
        let registered = std::mem::replace(&mut state.registered, true);
        state.start_params.prepare(&mut op);
        if !registered && !is_connection {
            self.register(&info);
        }
        // Keep monitoring a connection while it migrates, so that a failure is noticed.
        let keeps_running = matches!(op.task, Task::Monitor | Task::Notify)
            || is_connection && op.task == Task::MigrateTo;
        if op.interval_ms == 0 && !keeps_running {
            self.cancel_recurring(&rsc);
        }
        self.log(
            Priority::Notice,
            format!(
                "Requesting {} execution of {} operation for {rsc} on {} | transition_key={} op_key={}",
                if self.node_ref.is_remote() { "remote" } else { "local" },
                op.describe(),
                self.node_ref.name,
                op.key.as_deref().unwrap_or(""),
                op.op_key()
            ),
        );
        if records_pending(&op) == Some(true) {
            self.record_pending(&op);
        }
        if is_connection {
            self.output(Output::Connection(op, lock));
            return;
        }
        let exec = Element::new("lrmd_rsc")
            .with("lrmd_origin", "lrmd_api_exec")
            .with("lrmd_rsc_id", rsc)
            .with("lrmd_rsc_action", op.task.as_str())
            .with("lrmd_rsc_userdata_str", op.key.as_deref().unwrap_or(""))
            .with("lrmd_rsc_interval", op.interval_ms.to_string())
            .with("lrmd_timeout", op.timeout_ms.to_string())
            .with("lrmd_rsc_start_delay", op.start_delay_ms.to_string())
            .with_child(attributes(&op.params));
        self.command("lrmd_rsc_exec", NOTIFY_CHANGES_ONLY, exec, Call::Exec { op, lock });
    }

    /// Lets the daemon stop the second copy that it has reported.
    pub fn stop_copy(&mut self, rsc: &str, timeout_ms: u32) {
        let stop = Element::new("lrmd_rsc")
            .with("lrmd_rsc_id", rsc)
            .with("lrmd_timeout", timeout_ms.to_string());
        self.command(crate::execd::wire::STOP_COPY, 0, stop, Call::Plain);
    }

    /// Lets the daemon run a monitor early after the crash that it has reported.
    pub fn advance_monitor(&mut self, rsc: &str, interval_ms: u32) {
        let monitor = Element::new("lrmd_rsc")
            .with("lrmd_rsc_id", rsc)
            .with("lrmd_rsc_interval", interval_ms.to_string());
        self.command(crate::execd::wire::ADVANCE_MONITOR, 0, monitor, Call::Plain);
    }

    fn register(&mut self, info: &RscInfo) {
        let mut register = Element::new("lrmd_rsc")
            .with("lrmd_origin", "lrmd_api_register_rsc")
            .with("lrmd_rsc_id", info.id.as_str())
            .with("lrmd_class", info.class.as_str());
        if let Some(provider) = &info.provider {
            register.set("lrmd_provider", provider.as_str());
        }
        register.set("lrmd_type", info.agent.as_str());
        self.command("lrmd_rsc_register", DROP_RECURRING, register, Call::Plain);
    }

    /// The history entry for a running operation; `None` if it is not recorded. As in Pacemaker, it
    /// has call id -1 and result 193 ("pending").
    fn pending_record(&self, op: &OpRecord) -> Option<OpRecord> {
        if records_pending(op) == Some(false) || !history::is_recordable(&op.task) {
            return None;
        }
        let mut op = OpRecord {
            call_id: -1,
            rc: 193,
            status: status::PENDING,
            run_time: self.now.unix_seconds,
            rc_change: self.now.unix_seconds,
            ..op.clone()
        };
        self.resources.get(&op.rsc)?.keep_order(&mut op);
        Some(op)
    }

    /// Records a running operation in the history, so that a new DC waits for it.
    fn record_pending(&mut self, op: &OpRecord) {
        if let Some(op) = self.pending_record(op) {
            self.write_history(&op, None);
        }
    }

    fn command(&mut self, op: &str, options: u32, rsc: Element, call: Call) {
        let tag = self.next_call;
        self.next_call += 1;
        self.calls.insert(tag, call);
        let command = Element::new("lrmd_command")
            .with("__name__", "lrmd_command")
            .with("t", "lrmd")
            .with("lrmd_op", op)
            .with("lrmd_timeout", "0")
            .with("lrmd_callopt", options.to_string())
            .with_child(Element::new("lrmd_calldata").with_child(rsc));
        self.output(Output::Command(tag, command));
    }

    // --- agents' meta-data --------------------------------------------------------------------

    fn request_metadata(&mut self, info: &RscInfo, task: &Task, key: &str) {
        let wanted = task.is_reload()
            || task.is_migration()
            || matches!(
                task,
                Task::Start | Task::Monitor | Task::Promote | Task::Demote | Task::Notify
            );
        let read = self.metadata_read.get(key);
        if !wanted
            || read.is_some_and(|at| self.now.mono.since(*at) < METADATA_FRESH)
            || ![Class::Ocf, Class::Stonith].iter().any(|class| info.class == class.as_str())
            || (*task != Task::Start && self.metadata.contains_key(key))
            || !self.metadata_pending.insert(key.to_owned())
        {
            return;
        }
        self.output(Output::Metadata(key.to_owned(), info.clone()));
    }

    /// Caches an agent's metadata (`None` if unavailable) and processes results that waited for it.
    pub fn handle_metadata(&mut self, now: Now, key: &str, found: Option<&Metadata>) {
        self.now = now;
        if !self.metadata_pending.remove(key) {
            return;
        }
        if found.is_some() {
            self.metadata_read.insert(key.to_owned(), now.mono);
        }
        let known = self.metadata.get(key).is_some_and(Option::is_some);
        if found.is_some() || !known {
            self.metadata.insert(key.to_owned(), found.cloned());
        }
        for (op, pending) in std::mem::take(&mut self.waiting) {
            self.process_result(op, pending);
        }
    }

    fn metadata_of(&self, rsc: &str) -> Option<&Metadata> {
        let key = self.resources.get(rsc)?.info.agent_key();
        self.metadata.get(&key)?.as_ref()
    }

    fn waits_for_metadata(&self, op: &OpRecord) -> bool {
        self.resources.get(&op.rsc).is_some_and(|state| {
            let key = state.info.agent_key();
            self.metadata_pending.contains(&key)
                && self.metadata.get(&key).is_none_or(Option::is_none)
        })
    }
}

impl RscInfo {
    /// Whether this is a remote connection resource, which the controller implements itself.
    pub fn is_connection(&self) -> bool {
        connections::is_agent(&self.class, self.provider.as_deref(), &self.agent)
    }

    /// Reads an `<lrm_resource>`.
    fn from_history(element: &Element) -> Option<RscInfo> {
        let text = |name: &str| element.get(name).map(str::to_owned);
        Some(RscInfo {
            id: element.id()?.to_owned(),
            class: text("class")?,
            provider: text("provider"),
            agent: text("type")?,
            container: text("container"),
        })
    }

    fn to_xml(&self) -> Element {
        let mut element = Element::new("lrm_resource")
            .with("id", self.id.as_str())
            .with("type", self.agent.as_str())
            .with("class", self.class.as_str());
        if let Some(provider) = &self.provider {
            element.set("provider", provider.as_str());
        }
        if let Some(container) = &self.container {
            element.set("container", container.as_str());
        }
        element
    }
}
