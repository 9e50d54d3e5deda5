//! Routes resource operations to the local or a remote executor, and performs the outputs of the
//! executors.
//!
//! Source: `spec/pacemaker-cluster.md` §7, `spec/remote-and-fencing.md` §4.

use base::log::Priority;
use pacemaker_client::remote::executor::Report;
use xml::Element;

use super::core::{CibCall, Controller};
use super::executor::connection::{self, Failure};
use super::executor::history::{OpRecord, status};
use super::executor::metadata::Metadata;
use super::executor::request::{Request, Task};
use super::executor::{self, CibRequestKind, Executor, NodeRef};
use super::fsm::{Action, State};
use super::members::status::StateFields;
use super::output::{Output, Service, cib_option};
use super::output::{RemoteAction, Requester};
use crate::alerts;
use crate::cluster::envelope;

impl Controller {
    // --- requests -----------------------------------------------------------------------------

    /// Passes a request to the executor of its target node.
    pub(super) fn lrm_invoke(&mut self, message: &Element) {
        let task = message.get("crm_task").unwrap_or("");
        if task == "lrm_refresh" {
            return;
        }
        let sys = message.get("crm_sys_from").unwrap_or("tengine").to_owned();
        let data = envelope::data(message).cloned().unwrap_or_else(|| Element::new("none"));
        let src = message.get("src").filter(|src| !src.is_empty());
        if sys == "tengine" && (src.is_none() || src == self.dc_name.as_deref()) {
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
        match node.filter(|node| !self.is_own(node)) {
            Some(node) => self.request_remote(&node, request),
            None => {
                let is_reprobe = request.task == Task::Reprobe;
                let for_tool = !matches!(request.requester.sys.as_str(), "pengine" | "tengine");
                let refusal = self.refusal(&request.task);
                let now = self.now;
                if is_reprobe {
                    let held = self.executors.remotes_mut();
                    for remote in held.filter(|remote| remote.connection.is_open()) {
                        remote.executor.handle_request(now, request.clone(), None);
                    }
                }
                self.executors.local.handle_request(now, request, refusal);
                self.drain_executor_outputs();
                if is_reprobe && for_tool {
                    let reply = envelope::reply("controld", message, None);
                    self.route(&reply, true);
                }
            }
        }
    }

    fn request_remote(&mut self, node: &str, request: Request) {
        let now = self.now;
        let refusal = self.refusal(&request.task);
        match self.executors.remote_mut(node) {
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
                let host = self.own_name().to_owned();
                let node_ref = NodeRef { uuid, name: node.to_owned(), host };
                let mut unknown = Executor::new(node_ref.clone());
                let reason = "This controller has no connection to the node";
                unknown.request_unreachable(now, &request, reason);
                while let Some(output) = unknown.poll_output() {
                    self.perform(&node_ref, output);
                }
            }
        }
        self.drain_executor_outputs();
    }

    /// The reason to reject this operation in the current state, if any.
    fn refusal(&self, task: &Task) -> Option<&'static str> {
        let Task::Run(operation) = task else { return None };
        let ready = matches!(
            self.fsm.state(),
            State::NotDc | State::PolicyEngine | State::TransitionEngine
        );
        if self.flags.shutdown && operation == "start" {
            Some("Not attempting start due to shutdown in progress")
        } else if !ready && operation != "stop" {
            Some("Controller cannot attempt actions at this time")
        } else {
            None
        }
    }

    // --- replies and events -------------------------------------------------------------------

    pub(super) fn on_executor_reply(&mut self, tag: u64, rc: i32) {
        self.executors.local.handle_reply(self.now, tag, rc);
        self.drain_executor_outputs();
    }

    pub(super) fn on_executor_notification(&mut self, event: &Element) {
        self.executors.local.handle_notification(self.now, event);
        self.drain_executor_outputs();
    }

    pub(super) fn on_remote_opened(
        &mut self,

        node: &str,
        link: u64,
        result: Result<Report, Failure>,
    ) {
        if let Some(remote) = self.executors.remote_mut(node) {
            remote.connection.handle_connect_result(self.now, link, result);
        }
        self.drain_executor_outputs();
    }

    pub(super) fn on_remote_reply(&mut self, node: &str, link: u64, tag: u64, reply: &Element) {
        if let Some(remote) = self.executors.remote_mut(node).filter(|r| r.connection.is_link(link))
        {
            remote.executor.handle_remote_reply(self.now, tag, reply);
        }
        self.drain_executor_outputs();
    }

    pub(super) fn on_remote_event(&mut self, node: &str, link: u64, event: &Element) {
        let remote = self.executors.remote_mut(node);
        if let Some(remote) = remote.filter(|remote| remote.connection.is_link(link)) {
            match event.get("lrmd_op") {
                Some("lrmd_rsc_poke") => remote.connection.handle_poke_reply(self.now),
                Some("lrmd_rsc_new_client") => remote.connection.taken_over(self.now),
                _ if remote.connection.is_handed_over() => {}
                _ => remote.executor.handle_notification(self.now, event),
            }
        }
        self.drain_executor_outputs();
    }

    pub(super) fn on_remote_lost(&mut self, node: &str, link: u64) {
        if let Some(remote) = self.executors.remote_mut(node).filter(|r| r.connection.is_link(link))
        {
            remote.connection.handle_disconnect(self.now);
        }
        self.drain_executor_outputs();
    }

    pub(super) fn on_metadata(&mut self, key: &str, text: Option<&str>) {
        let found = text.and_then(Metadata::parse);
        if found.is_none() {
            self.log(Priority::Warning, format!("Could not get meta-data of {key}"));
        }
        for executor in self.executors.all() {
            executor.handle_metadata(self.now, key, found.as_ref());
        }
        self.drain_executor_outputs();
    }

    pub(super) fn on_executor_timeout(&mut self) {
        self.executors.handle_timeout(self.now);
        self.drain_executor_outputs();
    }

    // --- executor outputs ---------------------------------------------------------------------

    /// Performs all outputs of executors and connections. Each connection output completes before
    /// the next begins, so a remote node is announced before its start is recorded.
    pub(super) fn drain_executor_outputs(&mut self) {
        loop {
            if let Some((node_ref, output)) = self.executors.poll_output() {
                self.perform(&node_ref, output);
            } else if !self.in_connection_output
                && let Some((node, output)) = self.executors.poll_connection_output()
            {
                self.in_connection_output = true;
                self.perform_for_connection(&node, output);
                self.in_connection_output = false;
            } else {
                return;
            }
        }
    }

    fn perform(&mut self, node_ref: &NodeRef, output: executor::Output) {
        let now = self.now;
        match output {
            executor::Output::Log(priority, text) => self.log(priority, text),
            executor::Output::Command(tag, command) if node_ref.is_remote() => {
                self.output(Output::Remote(
                    node_ref.name.clone(),
                    RemoteAction::Command(tag, command),
                ));
            }
            executor::Output::Command(tag, command) => self.output(Output::Executor(tag, command)),
            executor::Output::Connection(op, lock) => {
                let op = OpRecord { call_id: self.executors.next_call(), ..op };
                self.executors.local.connection_op_accepted(now, op.clone(), lock);
                self.executors.ensure(&op.rsc).connection.handle_request(now, op);
            }
            executor::Output::CancelConnection(node, key) => {
                if let Some(remote) = self.executors.remote_mut(&node) {
                    remote.connection.cancel(now, &key);
                }
            }
            executor::Output::RemoveConnection(node) => {
                // This also aborts a connection attempt.
                if self.executors.remove(&node).is_some() {
                    self.output(Output::Remote(node, RemoteAction::Close));
                }
            }
            executor::Output::Cib(kind, mut request) => {
                let settled = !matches!(self.fsm.state(), State::Election | State::Pending);
                if kind == CibRequestKind::History && !settled {
                    request.options |= cib_option::SCOPE_LOCAL;
                }
                self.cib(CibCall::Executor { node: node_ref.name.clone(), kind }, request);
            }
            executor::Output::Acknowledge(requester, op) => {
                self.acknowledge(&requester, &op, node_ref)
            }
            executor::Output::Ended(op) => self.alert_result(node_ref, &op),
            executor::Output::Attribute(name, value) => {
                self.set_attribute(&node_ref.name, name, value)
            }
            executor::Output::Metadata(key, info) => self.output(Output::Metadata {
                key,
                class: info.class,
                provider: info.provider,
                agent: info.agent,
            }),
            executor::Output::Refreshed => {
                let now = now.epoch.to_string();
                self.set_option("last-lrm-refresh", &now);
            }
        }
    }

    fn perform_for_connection(&mut self, node: &str, output: connection::Output) {
        let order = |order| Output::Remote(node.to_owned(), order);
        match output {
            connection::Output::Log(priority, text) => self.log(priority, text),
            connection::Output::Open(attempt) => self.output(order(RemoteAction::Open(attempt))),
            connection::Output::Close => self.output(order(RemoteAction::Close)),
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
                self.output(order(RemoteAction::Command(0, poke)));
            }
            connection::Output::Result(mut op) => {
                if op.call_id == 0 {
                    op.call_id = self.executors.next_call();
                }
                self.executors.local.connection_result(self.now, op);
            }
            connection::Output::NodeEvent(event) => self.on_remote_node_event(node, event),
            connection::Output::Shutdown { granted } => self.remote_shutdown(node, granted),
        }
    }

    fn alert_result(&mut self, node_ref: &NodeRef, op: &OpRecord) {
        let target_rc = op.target_rc();
        let is_probe = op.task == "monitor" && op.interval_ms == 0;
        if is_probe && op.status == status::DONE && op.rc == target_rc {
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
        self.alert(&alerts::Event::Resource {
            node: &node_ref.name,
            rsc: &op.rsc,
            task: &op.task,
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
        if let Some(entry) =
            op.to_xml(&node_ref.host, ORIGIN, None, self.executors.escaping()).into_iter().next()
        {
            resource.push(entry);
        }
        let state = node_ref.state(ORIGIN, Element::new("lrm_resources").with_child(resource));
        let sys = if requester.sys.is_empty() { "tengine" } else { requester.sys.as_str() };
        let host = requester.host.clone();
        let message = self.request("lrm_invoke", host.as_deref(), sys, "lrmd", Some(state));
        let is_local = host.as_deref().is_some_and(|host| self.is_own(host));
        if sys == "tengine" && self.flags.is_dc || is_local || self.clients.contains_key(sys) {
            self.route(&message, false);
        } else {
            self.send_peer(host.as_deref(), &message);
        }
    }

    /// Acknowledges a deletion that did not involve an executor.
    pub(super) fn acknowledge_delete(
        &mut self,
        message: &Element,
        data: &Element,
        rsc: &str,
        node: &str,
        rc: i32,
    ) {
        let sys = message.get("crm_sys_from").unwrap_or("tengine").to_owned();
        let requester = Requester {
            host: message.get("src").filter(|_| sys != "tengine").map(str::to_owned),
            sys,
            key: message
                .get("transition-key")
                .or_else(|| data.get("transition-key"))
                .map(str::to_owned),
        };
        let op = OpRecord {
            rsc: rsc.to_owned(),
            task: "delete".to_owned(),
            call_id: 999_999_999,
            rc,
            key: requester.key.clone(),
            run_time: self.now.epoch,
            ..OpRecord::default()
        };
        let uuid = data
            .get("on_node_uuid")
            .map(str::to_owned)
            .or_else(|| self.group.peers().by_name(node).map(|peer| peer.uuid()))
            .unwrap_or_else(|| node.to_owned());
        let host = if self.is_remote_node(node) { self.own_name() } else { node }.to_owned();
        self.acknowledge(&requester, &op, &NodeRef { uuid, name: node.to_owned(), host });
    }

    // --- the history --------------------------------------------------------------------------

    /// Sends all queued results. Call this before deleting history, or a queued result could
    /// recreate a deleted entry.
    pub(super) fn flush_history(&mut self) {
        self.executors.all().for_each(Executor::flush);
        self.drain_executor_outputs();
    }

    /// Writes the results that were held back during a join.
    pub(super) fn release_history(&mut self) {
        self.executors.local.release_history(self.now);
        self.drain_executor_outputs();
    }

    /// This node's `<node_state>` with its full history, for a join.
    pub(super) fn executor_state(&mut self, origin: &str) -> Element {
        let (uuid, own) = (self.own_uuid(), self.own_name().to_owned());
        let fields = StateFields { cluster: true, peer: true, ..StateFields::default() };
        self.group
            .peers()
            .get(self.group.own_id())
            .cloned()
            .and_then(|peer| self.node_state(&peer, fields, origin))
            .unwrap_or_else(|| Element::new("node_state").with("id", uuid).with("uname", own))
            .with_child(self.executors.local.full_history())
    }

    pub(super) fn executor_disconnect(&mut self) {
        if !self.connected.contains(&Service::Executor) {
            return;
        }
        if !self.flags.sent_stops {
            self.flags.sent_stops = true;
            let now = self.now;
            self.executors.local.stop_monitors(now);
            self.drain_executor_outputs();
        }
        if self.executors.local.is_busy() && self.fsm.state() != State::Terminate {
            self.stall(Action::LrmDisconnect);
            return;
        }
        let held: Vec<String> = self.executors.held().map(str::to_owned).collect();
        for node in held {
            self.output(Output::Remote(node, RemoteAction::Close));
        }
        self.connected.remove(&Service::Executor);
        self.output(Output::Disconnect(Service::Executor));
    }
}
