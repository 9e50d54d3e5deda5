//! Routes resource operations to the local or a remote executor, and performs the outputs of the
//! executors.
//!
//! Source: `spec/pacemaker-cluster.md` §7, `spec/remote-and-fencing.md` §4.

mod cleanup;
mod copies;
mod crashes;
mod remote;

use std::collections::BTreeMap;

use base::Time;
use base::log::Priority;
use cib::digest::Escaping;
use cib::task::Task;
use xml::Element;

use super::context::{AttributeFlags, Context, Recipient};
use super::engine::{Engine, EngineHandler};
use super::executor::connection::{self, Failure, Report};
use super::executor::history::{OpRecord, status};
use super::executor::metadata::Metadata;
use super::executor::request::{Request, RequestKind};
use super::executor::set::ExecutorSet;
use super::executor::{self, CibRequestKind, Executor, NodeRef};
use super::fsm::State;
use super::outbox::CibCall;
use super::output::{CibRequest, Output, RemoteAction, Requester, cib_option};
use crate::alerts;
use crate::cluster::envelope;
use crashes::Crashes;
use remote::ConnectionHost;

/// The executors of this controller, and what it knows about remote nodes.
pub(super) struct Operations {
    executors: ExecutorSet,
    /// Maps each remote node to the cluster node that holds its connection.
    remote_hosts: BTreeMap<String, ConnectionHost>,
    /// Set while an output of a remote connection is performed, to prevent re-entry.
    in_connection_output: bool,
    monitors_stopped: bool,
    crashes: Crashes,
}

impl Operations {
    /// `uuid` and `name` identify the local node.
    pub fn new(uuid: String, name: String) -> Operations {
        Operations {
            executors: ExecutorSet::new(uuid, name),
            remote_hosts: BTreeMap::new(),
            in_connection_output: false,
            monitors_stopped: false,
            crashes: Crashes::default(),
        }
    }

    pub fn handler<'a>(
        &'a mut self,
        engine: &'a mut Engine,
        cx: Context<'a>,
    ) -> OperationsHandler<'a> {
        OperationsHandler { state: self, engine, cx }
    }

    /// How the current DC expects special characters to be escaped in operation digests.
    pub fn escaping(&self) -> Escaping {
        self.executors.escaping()
    }

    pub fn set_escaping(&mut self, escaping: Escaping) {
        self.executors.set_escaping(escaping);
    }

    /// This node's complete `<lrm>` element, for a join.
    pub fn full_history(&self) -> Element {
        self.executors.local.full_history()
    }

    /// Whether a local operation is still running.
    pub fn is_busy(&self) -> bool {
        self.executors.local.is_busy()
    }

    /// Whether this controller has a connection to the remote node that is not open.
    pub fn is_disconnected(&self, name: &str) -> bool {
        self.executors.remote(name).is_some_and(|remote| !remote.connection.is_open())
    }

    pub fn next_deadline(&self) -> Option<Time> {
        self.executors.next_deadline()
    }
}

pub(super) struct OperationsHandler<'a> {
    state: &'a mut Operations,
    engine: &'a mut Engine,
    cx: Context<'a>,
}

impl OperationsHandler<'_> {
    fn engine(&mut self) -> EngineHandler<'_> {
        self.engine.handler(self.cx.reborrow())
    }

    // --- requests -----------------------------------------------------------------------------

    /// Passes a request to the executor of its target node.
    pub fn lrm_invoke(&mut self, message: &Element) {
        let task = message.get("crm_task").unwrap_or("");
        if task == "lrm_refresh" {
            return;
        }
        // `tengine` is the transition engine, `pengine` the scheduler; any other is a client.
        let sys = message.get("crm_sys_from").unwrap_or("tengine").to_owned();
        let data = envelope::data(message).cloned().unwrap_or_else(|| Element::new("none"));
        let src = message.get("src").filter(|src| !src.is_empty());
        if sys == "tengine" && (src.is_none() || src == self.cx.dc_name.as_deref()) {
            // The DC sends actions only after it has written the history of all joined nodes.
            self.release_history();
        }
        let requester = Requester {
            host: src.filter(|_| sys != "tengine").map(str::to_owned),
            sys,
            key: data.get("transition-key").map(str::to_owned),
        };
        let user = message.get("crm_user").unwrap_or("").to_owned();
        let is_privileged = matches!(user.as_str(), "" | "root" | "hacluster");
        let is_allowed = match task {
            "lrm_fail" => qb::access::IpcService::Controller.allows(is_privileged, task),
            _ => is_privileged,
        };
        let node = data.get("on_node").filter(|node| !node.is_empty()).map(str::to_owned);
        let request = Request::read(task, data, requester, (!is_allowed).then_some(user));
        let is_reprobe = request.kind == RequestKind::Reprobe;
        let for_tool = !matches!(request.requester.sys.as_str(), "pengine" | "tengine");
        match node.filter(|node| !self.cx.is_own(node)) {
            Some(node) => self.request_remote(&node, request),
            None => {
                let refusal = self.refusal(&request.kind);
                let now = self.cx.now;
                if is_reprobe {
                    let held = self.state.executors.remotes_mut();
                    for remote in held.filter(|remote| remote.connection.is_open()) {
                        remote.executor.handle_request(now, request.clone(), None);
                    }
                }
                self.state.executors.local.handle_request(now, request, refusal);
                self.drain_outputs();
            }
        }
        if is_reprobe && for_tool {
            let reply = envelope::reply("controld", message, None);
            self.route(&reply, true);
        }
    }

    fn request_remote(&mut self, node: &str, request: Request) {
        let now = self.cx.now;
        let refusal = self.refusal(&request.kind);
        match self.state.executors.remote_mut(node) {
            Some(remote) if remote.connection.is_open() => {
                remote.executor.handle_request(now, request, refusal);
            }
            Some(remote) => {
                let reason = "Not connected to remote executor";
                remote.executor.request_unreachable(now, &request, reason);
                remote.connection.report_loss_again(now);
            }
            None => {
                let uuid = request.data.get("on_node_uuid").unwrap_or(node).to_owned();
                let host = self.cx.own_name().to_owned();
                let node_ref = NodeRef { uuid, name: node.to_owned(), host };
                let mut unknown = Executor::new(node_ref.clone());
                let reason = "This controller has no connection to the remote node";
                unknown.request_unreachable(now, &request, reason);
                while let Some(output) = unknown.poll_output() {
                    self.perform(&node_ref, output);
                }
            }
        }
        self.drain_outputs();
    }

    /// The reason to reject this operation in the current state, if any.
    fn refusal(&self, kind: &RequestKind) -> Option<&'static str> {
        let RequestKind::Run(task) = kind else { return None };
        let ready = matches!(
            self.cx.fsm.state(),
            State::NotDc | State::PolicyEngine | State::TransitionEngine
        );
        if self.cx.flags.shutdown && *task == Task::Start {
            Some("Not attempting start due to shutdown in progress")
        } else if !ready && *task != Task::Stop {
            Some("Controller cannot attempt actions at this time")
        } else {
            None
        }
    }

    // --- replies and events -------------------------------------------------------------------

    pub fn on_executor_reply(&mut self, tag: u64, rc: i32) {
        self.state.executors.local.handle_reply(self.cx.now, tag, rc);
        self.drain_outputs();
    }

    pub fn on_executor_notification(&mut self, event: &Element) {
        let node = self.cx.own_name().to_owned();
        self.check_for_copy(&node, event);
        self.pass_on_or_judge(&node, event);
        self.drain_outputs();
    }

    pub fn on_remote_opened(&mut self, node: &str, link: u64, result: Result<Report, Failure>) {
        if let Some(remote) = self.state.executors.remote_mut(node) {
            remote.connection.handle_connect_result(self.cx.now, link, result);
        }
        self.drain_outputs();
    }

    pub fn on_remote_reply(&mut self, node: &str, link: u64, tag: u64, reply: &Element) {
        if let Some(remote) =
            self.state.executors.remote_mut(node).filter(|r| r.connection.is_link(link))
        {
            remote.executor.handle_remote_reply(self.cx.now, tag, reply);
        }
        self.drain_outputs();
    }

    pub fn on_remote_event(&mut self, node: &str, link: u64, event: &Element) {
        let remote = self.state.executors.remote_mut(node);
        if let Some(remote) = remote.filter(|remote| remote.connection.is_link(link)) {
            match event.get("lrmd_op") {
                Some("lrmd_rsc_poke") => remote.connection.handle_poke_reply(self.cx.now),
                Some("lrmd_rsc_new_client") => remote.connection.taken_over(self.cx.now),
                _ if remote.connection.is_handed_over() => {}
                _ => {
                    self.pass_on_or_judge(node, event);
                    self.check_for_copy(node, event);
                }
            }
        }
        self.drain_outputs();
    }

    pub fn on_remote_lost(&mut self, node: &str, link: u64) {
        if let Some(remote) =
            self.state.executors.remote_mut(node).filter(|r| r.connection.is_link(link))
        {
            remote.connection.handle_disconnect(self.cx.now);
        }
        self.drain_outputs();
    }

    pub fn on_metadata(&mut self, key: &str, text: Option<&str>) {
        let found = text.and_then(Metadata::parse);
        if found.is_none() {
            let text = format!(
                "Could not get valid meta-data of agent {key}. Check that the agent is installed \
                 on this node with `crm_resource --show-metadata {key}`"
            );
            self.cx.log(Priority::Warning, text);
        }
        for executor in self.state.executors.all() {
            executor.handle_metadata(self.cx.now, key, found.as_ref());
        }
        self.drain_outputs();
    }

    pub fn on_timeout(&mut self) {
        self.state.executors.handle_timeout(self.cx.now);
        self.drain_outputs();
    }

    /// Handles the reply to a CIB request of a node's executor.
    pub fn on_cib_reply(&mut self, node: &str, kind: CibRequestKind, rc: i32) {
        if let Some(executor) = self.state.executors.of(node) {
            executor.handle_cib_reply(self.cx.now, kind, rc);
        }
        self.drain_outputs();
    }

    /// Cancels the local recurring operations, once, before the controller exits.
    pub fn stop_monitors(&mut self) {
        if !std::mem::replace(&mut self.state.monitors_stopped, true) {
            self.state.executors.local.stop_monitors(self.cx.now);
            self.drain_outputs();
        }
    }

    // --- executor outputs ---------------------------------------------------------------------

    /// Performs all outputs of executors and connections. Each connection output completes before
    /// the next begins, so a remote node is announced before its start is recorded.
    fn drain_outputs(&mut self) {
        loop {
            if let Some((node_ref, output)) = self.state.executors.poll_output() {
                self.perform(&node_ref, output);
            } else if !self.state.in_connection_output
                && let Some((node, output)) = self.state.executors.poll_connection_output()
            {
                self.state.in_connection_output = true;
                self.perform_for_connection(&node, output);
                self.state.in_connection_output = false;
            } else {
                return;
            }
        }
    }

    fn perform(&mut self, node_ref: &NodeRef, output: executor::Output) {
        let now = self.cx.now;
        match output {
            executor::Output::Log(priority, text) => self.cx.log(priority, text),
            executor::Output::Command(tag, command) if node_ref.is_remote() => {
                self.cx.out.push(Output::Remote(
                    node_ref.name.clone(),
                    RemoteAction::Command(tag, command),
                ));
            }
            executor::Output::Command(tag, command) => {
                self.cx.out.push(Output::Executor(tag, command))
            }
            executor::Output::Connection(op, lock) => {
                let op = OpRecord { call_id: self.state.executors.next_call(), ..op };
                self.state.executors.local.connection_op_accepted(now, op.clone(), lock);
                self.state.executors.ensure(&op.rsc).connection.handle_request(now, op);
            }
            executor::Output::CancelConnection(node, key) => {
                if let Some(remote) = self.state.executors.remote_mut(&node) {
                    remote.connection.cancel(now, &key);
                }
            }
            executor::Output::RemoveConnection(node) => {
                // This also aborts a connection attempt.
                if self.state.executors.remove(&node).is_some() {
                    self.cx.out.push(Output::Remote(node, RemoteAction::Close));
                }
            }
            executor::Output::Cib(kind, mut request) => {
                let settled = !matches!(self.cx.fsm.state(), State::Election | State::Pending);
                if kind == CibRequestKind::History && !settled {
                    request.options |= cib_option::SCOPE_LOCAL;
                }
                self.cx.out.cib(CibCall::Executor { node: node_ref.name.clone(), kind }, request);
            }
            executor::Output::Acknowledge(requester, op) => {
                self.acknowledge(&requester, &op, node_ref)
            }
            executor::Output::Ended(op) => self.alert_result(node_ref, &op),
            executor::Output::Attribute(name, value) => {
                self.set_attribute(&node_ref.name, name, value)
            }
            executor::Output::Metadata(key, info) => self.cx.out.push(Output::Metadata {
                key,
                class: info.class,
                provider: info.provider,
                agent: info.agent,
            }),
            executor::Output::Refreshed => {
                let now = now.unix_seconds.to_string();
                self.cx.out.set_option("last-lrm-refresh", &now);
            }
        }
    }

    fn perform_for_connection(&mut self, node: &str, output: connection::Output) {
        let on_link = |action| Output::Remote(node.to_owned(), action);
        match output {
            connection::Output::Log(priority, text) => self.cx.log(priority, text),
            connection::Output::Open(attempt) => {
                self.cx.out.push(on_link(RemoteAction::Open(attempt)))
            }
            connection::Output::Close => self.cx.out.push(on_link(RemoteAction::Close)),
            connection::Output::Poke => {
                let poke = Element::new("lrmd_command")
                    .with("__name__", "lrmd_command")
                    .with("t", "lrmd")
                    .with("lrmd_op", "lrmd_rsc_poke")
                    .with("lrmd_timeout", "0")
                    .with("lrmd_callopt", "0")
                    // Empty, but Pacemaker 3.0.3 logs an error without it.
                    .with_child(Element::new("lrmd_calldata").with_child(
                        Element::new("lrmd_rsc").with("lrmd_origin", "lrmd_api_poke_connection"),
                    ));
                // Tag 0: no reply is passed back.
                self.cx.out.push(on_link(RemoteAction::Command(0, poke)));
            }
            connection::Output::Result(mut op) => {
                if op.call_id == 0 {
                    op.call_id = self.state.executors.next_call();
                }
                self.state.executors.local.connection_result(self.cx.now, op);
            }
            connection::Output::NodeEvent(event) => self.on_remote_node_event(node, event),
            connection::Output::Shutdown { granted } => self.remote_shutdown(node, granted),
        }
    }

    /// Runs the alerts for a result, unless it is the expected result of a probe.
    fn alert_result(&mut self, node_ref: &NodeRef, op: &OpRecord) {
        let target_rc = op.target_rc();
        if op.is_probe() && op.status == status::DONE && op.rc == target_rc {
            return;
        }
        let exec_time = match op.status {
            status::TIMEOUT if op.exec_time == 0 => op.timeout_ms,
            _ => op.exec_time,
        };
        let text = if op.status == status::DONE {
            base::agent_status_text(op.rc)
        } else {
            status::word(op.status)
        };
        self.cx.alert(&alerts::Event::Resource {
            node: &node_ref.name,
            rsc: &op.rsc,
            task: op.task.as_str(),
            interval_ms: op.interval_ms,
            target_rc,
            status: op.status,
            rc: op.rc,
            exec_time,
            text,
        });
    }

    /// Sends a result directly to the requester, bypassing the CIB.
    fn acknowledge(&mut self, requester: &Requester, op: &OpRecord, node_ref: &NodeRef) {
        const ORIGIN: &str = "controld_ack_event_directly";
        let mut resource = Element::new("lrm_resource").with("id", op.rsc.as_str());
        if let Some(entry) = op
            .to_xml(&node_ref.host, ORIGIN, None, self.state.executors.escaping())
            .into_iter()
            .next()
        {
            resource.push(entry);
        }
        let state = node_ref.state(ORIGIN, Element::new("lrm_resources").with_child(resource));
        let sys = if requester.sys.is_empty() { "tengine" } else { requester.sys.as_str() };
        let host = requester.host.clone();
        let message = self.cx.request("lrm_invoke", host.as_deref(), sys, "lrmd", Some(state));
        let is_local = host.as_deref().is_some_and(|host| self.cx.is_own(host));
        if sys == "tengine" && self.cx.flags.is_dc
            || is_local
            || self.cx.connections.has_client(sys)
        {
            self.route(&message, false);
        } else {
            self.cx.send_peer(host.as_deref(), &message);
        }
    }

    /// Routes a result or a reply. The controller itself handles neither.
    fn route(&mut self, message: &Element, from_client: bool) {
        match self.cx.route(message, from_client) {
            Some(Recipient::Engine) => self.engine().on_message(message),
            Some(Recipient::Executors(message)) => self.lrm_invoke(&message),
            Some(Recipient::Controller) if message.get("subt") == Some("request") => {
                let [task, from] = ["crm_task", "src"].map(|name| message.get(name).unwrap_or(""));
                let text = format!(
                    "Unexpected request ({task}) from {from}; ignoring it. If this repeats, report \
                     it as a bug"
                );
                self.cx.log(Priority::Error, text);
            }
            Some(Recipient::Controller) | None => {}
        }
    }

    /// Updates an attribute of a cluster node or a remote node; `None` deletes it.
    pub fn set_attribute(&mut self, node: &str, name: &str, value: Option<&str>) {
        let flags = AttributeFlags { is_remote: self.is_remote_node(node), is_private: false };
        self.cx.update_attribute(node, name, value, flags);
    }

    // --- the history --------------------------------------------------------------------------

    /// Sends all queued results. Call this before deleting history, or a queued result could
    /// recreate a deleted entry.
    pub fn flush_history(&mut self) {
        self.state.executors.all().for_each(Executor::flush);
        self.drain_outputs();
    }

    /// Deletes what `xpath` finds in the status section. `what` names it in the log if that fails.
    pub fn delete_state(&mut self, what: &'static str, xpath: String, options: u32) {
        self.flush_history();
        let request = CibRequest::delete(xpath, options | cib_option::MULTIPLE);
        self.cx.out.cib(CibCall::Plain(what), request);
    }

    /// Holds back local results until the DC has written the history from the join confirmation.
    pub fn hold_history(&mut self) {
        self.state.executors.local.hold_history(self.cx.now);
    }

    /// Writes the results that were held back during a join.
    pub fn release_history(&mut self) {
        self.state.executors.local.release_history(self.cx.now);
        self.drain_outputs();
    }
}
