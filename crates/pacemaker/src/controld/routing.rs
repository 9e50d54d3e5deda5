//! Routes messages from peers and clients, and handles requests to the controller.
//!
//! Source: `spec/pacemaker-cluster.md` §4.11, `spec/pacemaker-ipc.md` §7.2–7.3.

use base::NodeId;
use base::log::Priority;
use xml::Element;

use super::core::Controller;
use super::fsm::{Action, Actions, Cause, FsmInput, State};
use super::nodes::Expected;
use super::output::{Output, cib_option};
use super::transition::graph::{Completion, INFINITY};
use super::transition::throttle::Mode;
use crate::cluster::envelope;
use crate::cluster::peers::State as PeerState;

impl Controller {
    // --- incoming messages --------------------------------------------------------------------

    pub(super) fn on_peer_message(&mut self, from: NodeId, name: &str, message: &Element) {
        let now = self.now.mono;
        if self.group.peers().get(from).is_some_and(|peer| !peer.online) {
            self.group.peers_mut().seen_in_group(now, from);
            for event in self.group.take_peer_events() {
                if let crate::cluster::group::Event::Peer(change) = event {
                    self.peer_changed(&change);
                }
            }
        }
        let own = self.is_own(name);
        let is_controllers = matches!(message.get("crm_sys_from"), Some("crmd" | "dc"));
        if !own && is_controllers && message.get("subt") == Some("request") {
            self.feature_set.observe_request(from, message);
        }
        if self.flags.is_dc && !own && message.get("crm_sys_from") == Some("dc") {
            if self.fsm.state() != State::Election {
                self.log(Priority::Error, format!("Another DC detected: {name}"));
                self.queue_input(FsmInput::Election, Cause::Message, "crmd_ha_msg_filter");
            }
            return;
        }
        if !self.flags.is_dc && message.get("crm_sys_to") == Some("dc") {
            return;
        }
        self.route(message, false);
    }

    pub(super) fn on_client_message(&mut self, client: &str, user: &str, message: &Element) {
        let mut message = message.clone();
        message.set("crm_user", user);
        message.set("acl_target", user);
        message.set("crm_sys_from", client);
        self.clients.insert(client.to_owned(), user.to_owned());
        self.route(&message, true);
    }

    pub(super) fn on_clients_remaining(&mut self, alive: &[String]) {
        self.clients.retain(|client, _| alive.contains(client));
    }

    // --- routing ------------------------------------------------------------------------------

    pub(super) fn route(&mut self, message: &Element, from_client: bool) {
        let task = message.get("crm_task").unwrap_or("");
        if task == "hello" {
            return;
        }
        let Some(to) = message.get("crm_sys_to").filter(|to| !to.is_empty()) else {
            self.log(
                Priority::Warning,
                format!("Cannot route {task:?} message without destination"),
            );
            return;
        };
        if message.get("t") != Some("crmd") {
            self.log(
                Priority::Warning,
                format!("Cannot route message of type {:?}", message.get("t")),
            );
            return;
        }
        let host = message.get("crm_host_to").filter(|host| !host.is_empty()).map(str::to_owned);
        let is_local = match &host {
            None => match to {
                "dc" | "tengine" => false,
                "crmd" => !from_client || matches!(task, "node-info" | "list-nodes"),
                _ => true,
            },
            Some(host) => self.is_own(host),
        };
        let from_cib = to == "crmd"
            && task == "lrm_delete"
            && envelope::data(message).is_some_and(|data| data.get("mode") == Some("cib"));
        let is_local = is_local || from_cib;
        match to {
            "dc" | "dcib" | "tengine" => {
                if self.flags.is_dc {
                    if to == "tengine" {
                        self.engine_message(message);
                    } else {
                        self.dispatch(message);
                    }
                } else if from_client
                    && !matches!(message.get("crm_sys_from"), Some("pengine" | "tengine"))
                {
                    self.send_peer(host.as_deref(), message);
                }
            }
            "crmd" | "cib" if is_local => self.dispatch(message),
            _ if is_local => self.deliver(to, message),
            _ => self.send_peer(host.as_deref(), message),
        }
    }

    fn deliver(&mut self, to: &str, message: &Element) {
        match to {
            "tengine" => self.engine_message(message),
            "lrmd" => {
                let mut message = message.clone();
                if !message.has("src") {
                    let own = self.own_name().to_owned();
                    message.set("src", own);
                }
                self.lrm_invoke(&message);
            }
            client if self.clients.contains_key(client) => {
                let mut message = message.clone();
                if !message.has("src") {
                    let own = self.own_name().to_owned();
                    message.set("src", own);
                }
                self.output(Output::Client(client.to_owned(), message));
            }
            _ => self.log(Priority::Debug, format!("Dropped message to unknown {to:?}")),
        }
    }

    fn engine_message(&mut self, message: &Element) {
        if message.get("crm_task") == Some("lrm_invoke")
            && message.get("crm_sys_from") == Some("lrmd")
            && let Some(data) = envelope::data(message).cloned()
        {
            self.direct_results(&data);
        }
    }

    // --- requests -----------------------------------------------------------------------------

    fn dispatch(&mut self, message: &Element) {
        match message.get("subt") {
            Some("request") => self.on_request(message),
            Some("response") => {}
            other => self.log(Priority::Error, format!("Unknown message type {other:?}")),
        }
    }

    fn on_request(&mut self, message: &Element) {
        let task = message.get("crm_task").unwrap_or("").to_owned();
        let from = message.get("src").unwrap_or("").to_owned();
        if self.flags.is_dc {
            match task.as_str() {
                "req_shutdown" => return self.shutdown_requested(&from),
                "join_announce" => {
                    return self.queue_message_input(FsmInput::NodeJoin, message, "handle_request");
                }
                "join_request" => {
                    return self.queue_message_input(
                        FsmInput::JoinRequest,
                        message,
                        "handle_request",
                    );
                }
                "join_confirm" => {
                    return self.queue_message_input(
                        FsmInput::JoinResult,
                        message,
                        "handle_request",
                    );
                }
                "do_shutdown" => {
                    if self.flags.shutdown && self.is_own(&from) {
                        self.queue_input_first(
                            FsmInput::Stop,
                            Cause::Message,
                            "handle_shutdown_self_ack",
                        );
                    } else if self.is_own(&from) || self.fsm.state() == State::Stopping {
                        self.queue_input_first(
                            FsmInput::Terminate,
                            Cause::Message,
                            "handle_shutdown_self_ack",
                        );
                    } else {
                        self.queue_input_first(
                            FsmInput::Election,
                            Cause::Message,
                            "handle_shutdown_self_ack",
                        );
                    }
                    return;
                }
                _ => {}
            }
        }
        match task.as_str() {
            "vote" | "no-vote" => {
                let actions = Actions::of(&[Action::ElectionCount, Action::ElectionCheck]);
                self.queue_actions(actions, Some(message));
            }
            "throttle" => {
                let number = |name: &str| message.get(name).and_then(|text| text.parse().ok());
                let mode = Mode::of(number("crm-limit-mode").unwrap_or(0));
                self.throttle.set_node_load(&from, mode, number("crm-limit-max").unwrap_or(0));
                self.pass_requested = true;
            }
            "join_offer" => self.join_check_offer(message),
            "join_ack_nack" => {
                self.queue_message_input(FsmInput::JoinResult, message, "handle_request")
            }
            "clear_failcount" => self.clear_failcount(message),
            "lrm_delete"
                if envelope::data(message).is_some_and(|d| d.get("mode") == Some("cib")) =>
            {
                self.delete_history_from_cib(message);
            }
            "lrm_delete" | "lrm_fail" | "lrm_refresh" | "probe_again" => {
                let mut message = message.clone().with("crm_sys_to", "lrmd");
                if task == "probe_again" && envelope::data(&message).is_some() {
                    message.unset("crm_host_to");
                }
                self.lrm_invoke(&message);
            }
            "ping" => self.on_ping(message),
            "node-info" => self.on_node_info(message),
            "list-nodes" => self.on_list_nodes(message),
            "rm_node_cache" => self.remove_node(message),
            "start_shutdown" => self.begin_shutdown(),
            "do_shutdown" => self.on_shutdown_order(&from),
            "req_shutdown" => {
                if let Some(id) = self.group.peers().by_name(&from).map(|peer| peer.id) {
                    self.nodes.set_expected(id, Expected::Down);
                }
            }
            // Our own broadcast was handled when it was sent.
            "remote_state" if !self.is_own(&from) => self.remote_node_changed(message),
            "remote_state" => {}
            "maintenance_nodes" => {
                if let Some(action) = envelope::data(message).cloned() {
                    self.maintain_remote_nodes(&action);
                }
            }
            "noop" | "join_announce" | "join_request" | "join_confirm" | "hello" => {}
            other => {
                self.log(Priority::Error, format!("Unexpected request ({other}) from {from}"));
            }
        }
    }

    fn shutdown_requested(&mut self, from: &str) {
        let Some(id) = self.group.peers().by_name(from).map(|peer| peer.id) else { return };
        self.log(Priority::Info, format!("Creating shutdown request for {from}"));
        self.nodes.set_expected(id, Expected::Down);
        let now = self.now.epoch.to_string();
        self.set_attribute(from, "shutdown", Some(&now));
    }

    fn on_shutdown_order(&mut self, from: &str) {
        if self.dc_name.as_deref().is_some_and(|dc| !dc.eq_ignore_ascii_case(from)) {
            self.log(Priority::Warning, format!("Ignoring shutdown order from {from}: not our DC"));
            return;
        }
        if !self.flags.shutdown {
            self.log(Priority::Error, format!("Shutting ourselves down because of {from}"));
            self.flags.stay_down = true;
        }
        self.queue_input_first(FsmInput::Stop, Cause::Message, "handle_shutdown_request");
    }

    fn respond(&mut self, message: &Element, data: Element) {
        let reply = envelope::reply("controld", message, Some(data));
        self.route(&reply, true);
    }

    fn on_ping(&mut self, message: &Element) {
        let data = Element::new("ping_response")
            .with("crm_subsystem", message.get("crm_sys_to").unwrap_or("crmd"))
            .with("crmd_state", self.fsm.state().as_str())
            .with("result", "ok");
        self.respond(message, data);
    }

    fn on_node_info(&mut self, message: &Element) {
        let id = message.get("id").and_then(|id| id.parse::<u32>().ok()).filter(|id| *id != 0);
        let name = message.get("uname").map(str::to_owned);
        let mut data = Element::new("node")
            .with("crm_subsystem", "crmd")
            .with("have-quorum", if self.quorate { "true" } else { "false" });
        let remote = name.as_deref().filter(|name| id.is_none() && self.is_remote_node(name));
        if let Some(name) = remote {
            data.set("id", name);
            data.set("uname", name);
            let here = self.executors.remote(name).is_none_or(|r| r.connection.is_open());
            data.set("crmd", if here { "member" } else { "lost" });
            data.set("remote_node", "true");
            return self.respond(message, data);
        }
        let peers = self.group.peers();
        let peer = match (id, name) {
            (Some(id), _) => peers.get(NodeId(id)),
            (None, Some(name)) => peers.by_name(&name),
            (None, None) => peers.get(self.group.own_id()),
        };
        if let Some(peer) = peer {
            data.set("id", peer.uuid());
            if let Some(name) = &peer.name {
                data.set("uname", name.as_str());
            }
            data.set("crmd", peer.state.map_or("lost", PeerState::as_str));
            data.set("remote_node", "false");
        }
        self.respond(message, data);
    }

    fn on_list_nodes(&mut self, message: &Element) {
        let mut data = Element::new("nodes");
        for peer in self.group.peers().iter() {
            let mut node = Element::new("node").with("id", peer.id.to_string());
            if let Some(name) = &peer.name {
                node.set("uname", name.as_str());
            }
            node.set("in_ccm", peer.state.map_or("lost", PeerState::as_str));
            data.push(node);
        }
        self.respond(message, data);
    }

    fn remove_node(&mut self, message: &Element) {
        let id = message.get("id").and_then(|id| id.parse().ok()).filter(|id: &NodeId| id.0 != 0);
        let name = message.get("uname").map(str::to_owned);
        if !message.has("src") {
            let mut broadcast = self.request("rm_node_cache", None, "crmd", "crmd", None);
            if let Some(id) = id {
                broadcast.set("id", id.to_string());
            }
            if let Some(name) = &name {
                broadcast.set("uname", name.as_str());
            }
            self.send_peer(None, &broadcast);
            return;
        }
        if id.is_none() && name.is_none() {
            return;
        }
        self.group.forget(id, name.as_deref());
        self.fencing.clear_failures(name.as_deref());
    }

    fn clear_failcount(&mut self, message: &Element) {
        let Some(data) = envelope::data(message) else { return };
        let Some(rsc) = data.children().find(|child| child.has("type")).and_then(Element::id)
        else {
            return;
        };
        let (rsc, node) = (rsc.to_owned(), data.get("on_node").unwrap_or("").to_owned());
        let meta = |name: &str| data.child("attributes").and_then(|a| a.get(name));
        let operation = meta("CRM_meta_clear_failure_op").map(str::to_owned);
        let interval = meta("CRM_meta_clear_failure_interval").map(str::to_owned);
        let mut clear = Element::new("create_attrd_op")
            .with("t", "attrd")
            .with("src", "crmd")
            .with("task", "clear-failure")
            .with("attr_host", node.as_str())
            .with("attr_is_remote", if self.is_remote_node(&node) { "1" } else { "0" })
            .with("attr_resource", rsc.as_str());
        if let Some(operation) = &operation {
            clear.set("attr_clear_operation", operation.as_str());
        }
        if let Some(interval) = &interval {
            clear.set("attr_clear_interval", interval.as_str());
        }
        self.output(Output::Attrd(clear));
        let which = match (&operation, &interval) {
            (Some(operation), Some(interval)) => {
                let ms = base::interval::parse_ms(interval).unwrap_or(0);
                format!("@id='{rsc}_last_failure_0' and @operation_key='{rsc}_{operation}_{ms}'")
            }
            _ => format!("@id='{rsc}_last_failure_0'"),
        };
        let xpath =
            format!("//node_state[@uname='{node}']//lrm_resource[@id='{rsc}']/lrm_rsc_op[{which}]");
        self.cib_delete_xpath("failure record", xpath, 0);
        let now = self.now;
        if let Some(executor) = self.executors.of(&node) {
            executor.clear_failure(now, &rsc);
        }
        // Confirm the action here, because no result will arrive through the CIB.
        if let Some(key) =
            message.get("transition-key").and_then(super::transition::key::Key::parse)
            && self.flags.is_dc
            && key.uuid == self.setup.te_uuid
            && key.transition == self.graph.id
        {
            self.confirm_action(key.action);
        }
    }

    fn delete_history_from_cib(&mut self, message: &Element) {
        let Some(data) = envelope::data(message).cloned() else { return };
        let Some(rsc) = data.children().find(|c| c.has("type")).and_then(Element::id) else {
            return;
        };
        let (rsc, node) = (rsc.to_owned(), data.get("on_node").unwrap_or("").to_owned());
        let xpath = format!("//node_state[@uname='{node}']//lrm_resource[@id='{rsc}']");
        self.cib_delete_xpath("resource history", xpath, cib_option::QUORUM_OVERRIDE);
        self.acknowledge_delete(message, &data, &rsc, &node, 0);
        if self.flags.is_dc && message.get("crm_sys_from") != Some("tengine") {
            self.abort_transition(INFINITY, Completion::Restart, "Resource history deleted");
        }
    }
}
