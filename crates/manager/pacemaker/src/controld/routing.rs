//! Routes messages from peers and clients, and handles requests to the controller.
//!
//! Source: `spec/pacemaker-cluster.md` §4.11, `spec/pacemaker-ipc.md` §7.2–7.3.

use base::NodeId;
use base::log::Priority;
use cib::FeatureSet;
use xml::Element;

use super::context::Recipient;
use super::core::Controller;
use super::fsm::{Action, Actions, Cause, FsmInput, State};
use super::members::feature_set::FeatureSetNegotiation;
use super::nodes::Phase;
use crate::cluster::envelope;
use crate::cluster::peers::State as PeerState;

impl Controller {
    // --- incoming messages --------------------------------------------------------------------

    pub(super) fn on_peer_message(&mut self, from: NodeId, name: &str, message: &Element) {
        let now = self.now.mono;
        if self.group.peers().get(from).is_some_and(|peer| !peer.online) {
            self.group.peers_mut().seen_in_group(now, from);
            self.handle_peer_changes();
        }
        let own = self.is_own(name);
        let is_controllers = matches!(message.get("crm_sys_from"), Some("crmd" | "dc"));
        if !own && is_controllers && message.get("subt") == Some("request") {
            self.feature_set.observe_request(from, message);
        }
        if self.flags.is_dc && !own && message.get("crm_sys_from") == Some("dc") {
            if self.fsm.state() != State::Election {
                self.out.log(Priority::Error, format!("Another DC detected: {name}"));
                self.fsm.queue_input(FsmInput::Election, Cause::Message, "crmd_ha_msg_filter");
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
        self.connections.add_client(client);
        self.route(&message, true);
    }

    pub(super) fn route(&mut self, message: &Element, from_client: bool) {
        match self.cx().route(message, from_client) {
            Some(Recipient::Controller) => self.dispatch(message),
            Some(Recipient::Engine) => self.engine().on_message(message),
            Some(Recipient::Executors(message)) => self.operations().lrm_invoke(&message),
            None => {}
        }
    }

    // --- requests -----------------------------------------------------------------------------

    fn dispatch(&mut self, message: &Element) {
        match message.get("subt") {
            Some("request") => self.on_request(message),
            Some("response") => {}
            other => {
                let kind = other.unwrap_or("");
                let text = format!(
                    "Unknown message type '{kind}' (expected request or response); ignoring the \
                     message. Report this as a bug in its sender"
                );
                self.out.log(Priority::Error, text);
            }
        }
    }

    fn on_request(&mut self, message: &Element) {
        let task = message.get("crm_task").unwrap_or("").to_owned();
        let from = message.get("src").unwrap_or("").to_owned();
        if self.flags.is_dc {
            match task.as_str() {
                "req_shutdown" => return self.shutdown_requested(&from),
                "join_announce" => {
                    return self.fsm.queue_message_input(
                        FsmInput::NodeJoin,
                        message,
                        "handle_request",
                    );
                }
                "join_request" => {
                    return self.fsm.queue_message_input(
                        FsmInput::JoinRequest,
                        message,
                        "handle_request",
                    );
                }
                "join_confirm" => {
                    return self.fsm.queue_message_input(
                        FsmInput::JoinResult,
                        message,
                        "handle_request",
                    );
                }
                "do_shutdown" => {
                    if self.flags.shutdown && self.is_own(&from) {
                        self.fsm.queue_input_first(
                            FsmInput::Stop,
                            Cause::Message,
                            "handle_shutdown_self_ack",
                        );
                    } else if self.is_own(&from) || self.fsm.state() == State::Stopping {
                        self.fsm.queue_input_first(
                            FsmInput::Terminate,
                            Cause::Message,
                            "handle_shutdown_self_ack",
                        );
                    } else {
                        self.fsm.queue_input_first(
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
                self.fsm.queue_actions(actions, Some(message));
            }
            "throttle" => self.engine.on_peer_load(&from, message),
            "join_offer" => self.on_join_offer(message),
            "join_ack_nack" => {
                self.fsm.queue_message_input(FsmInput::JoinResult, message, "handle_request")
            }
            "clear_failcount" => self.operations().clear_failcount(message),
            "lrm_delete"
                if envelope::data(message).is_some_and(|d| d.get("mode") == Some("cib")) =>
            {
                self.operations().delete_history_from_cib(message);
            }
            "lrm_delete" | "lrm_fail" | "lrm_refresh" | "probe_again" => {
                let mut message = message.clone().with("crm_sys_to", "lrmd");
                if task == "probe_again" && envelope::data(&message).is_some() {
                    message.unset("crm_host_to");
                }
                self.operations().lrm_invoke(&message);
            }
            "ping" => self.on_ping(message),
            "node-info" => self.on_node_info(message),
            "list-nodes" => self.on_list_nodes(message),
            "rm_node_cache" => self.remove_node(message),
            "start_shutdown" => self.begin_shutdown(),
            "do_shutdown" => self.on_shutdown_order(&from),
            "req_shutdown" => {
                if let Some(id) = self.group.peers().by_name(&from).map(|peer| peer.id) {
                    self.nodes.expect_down(id);
                }
            }
            // Our own broadcast was handled when it was sent.
            "remote_state" if !self.is_own(&from) => self.operations().remote_node_changed(message),
            "remote_state" => {}
            "maintenance_nodes" => {
                if let Some(action) = envelope::data(message).cloned() {
                    self.operations().maintain_remote_nodes(&action);
                }
            }
            "noop" | "join_announce" | "join_request" | "join_confirm" | "hello" => {}
            other => {
                self.out.log(
                    Priority::Error,
                    format!(
                        "Unexpected request ({other}) from {from}: this version does not support \
                         it; ignoring it"
                    ),
                );
            }
        }
    }

    /// Accepts a join offer, or exits if the DC's feature set is unsupported.
    fn on_join_offer(&mut self, message: &Element) {
        if FeatureSet::of(message).is_none_or(FeatureSetNegotiation::can_follow) {
            self.fsm.queue_message_input(FsmInput::JoinOffer, message, "handle_request");
            return;
        }
        let text = format!(
            "This node cannot join: the DC {} uses feature set {}, but this version of Quorate \
             supports only up to {}. Upgrade this node.",
            message.get("src").unwrap_or(""),
            message.get("crm_feature_set").unwrap_or(""),
            FeatureSet::MAX
        );
        self.out.log(Priority::Error, text);
        self.flags.stay_down = true;
        // With exit status 100, pacemakerd does not restart the controller.
        self.cx().halt(100);
    }

    fn shutdown_requested(&mut self, from: &str) {
        let Some(id) = self.group.peers().by_name(from).map(|peer| peer.id) else { return };
        self.out.log(Priority::Info, format!("Creating shutdown request for {from}"));
        self.nodes.expect_down(id);
        let now = self.now.unix_seconds.to_string();
        self.operations().set_attribute(from, "shutdown", Some(&now));
    }

    fn on_shutdown_order(&mut self, from: &str) {
        if self.dc_name.as_deref().is_some_and(|dc| !dc.eq_ignore_ascii_case(from)) {
            let text = format!("Ignoring shutdown order from {from}: that node is not the DC");
            self.out.log(Priority::Warning, text);
            return;
        }
        if !self.flags.shutdown {
            self.out.log(
                Priority::Error,
                format!(
                    "Shutting down as ordered by {from}, although this node did not request it. \
                     Look for the reason in the log of {from}, then start Pacemaker here again"
                ),
            );
            self.flags.stay_down = true;
        }
        self.fsm.queue_input_first(FsmInput::Stop, Cause::Message, "handle_shutdown_request");
    }

    fn respond(&mut self, message: &Element, data: Element) {
        let reply = envelope::reply("controld", message, Some(data));
        self.route(&reply, true);
    }

    fn on_ping(&mut self, message: &Element) {
        let mut data = Element::new("ping_response")
            .with("crm_subsystem", message.get("crm_sys_to").unwrap_or("crmd"))
            .with("crmd_state", self.fsm.state().as_str())
            .with("result", "ok");
        let from = message.get("src").unwrap_or("");
        if self.flags.is_dc && self.may_replace_cib_of(from, self.now.mono) {
            data.set(pacemaker_client::controld::JOIN_PENDING, "true");
        }
        self.respond(message, data);
    }

    /// Whether another node may have a newer configuration. The next join keeps only one of them.
    pub fn may_have_outdated_cib(&self) -> bool {
        // No join follows if quorum returns to the same members, or for this node if others join.
        let has_compared = match self.flags.is_dc {
            true => self.nodes.count(Phase::Confirmed) >= self.setup.n_to_compare(),
            false => self.state() == State::NotDc && self.heartbeats.is_dc_current,
        };
        let is_current = self.join.has_current_cib() || self.quorum.is_quorate && has_compared;
        !is_current && self.setup.n_configured != Some(1)
    }

    fn on_node_info(&mut self, message: &Element) {
        let id = message.get("id").and_then(|id| id.parse::<u32>().ok()).filter(|id| *id != 0);
        let name = message.get("uname").map(str::to_owned);
        let mut data = Element::new("node")
            .with("crm_subsystem", "crmd")
            .with("have-quorum", if self.quorum.is_quorate { "true" } else { "false" });
        if self.may_have_outdated_cib() {
            data.set(pacemaker_client::controld::MAY_BE_OUTDATED, "true");
        }
        let remote =
            name.as_deref().filter(|name| id.is_none() && self.operations().is_remote_node(name));
        if let Some(name) = remote {
            data.set("id", name);
            data.set("uname", name);
            data.set("crmd", if self.operations.is_disconnected(name) { "lost" } else { "member" });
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
        // A client's request has no `src`. Broadcast it; each controller then removes the node.
        if !message.has("src") {
            let mut broadcast = self.cx().request("rm_node_cache", None, "crmd", "crmd", None);
            if let Some(id) = id {
                broadcast.set("id", id.to_string());
            }
            if let Some(name) = &name {
                broadcast.set("uname", name.as_str());
            }
            self.cx().send_peer(None, &broadcast);
            return;
        }
        if id.is_none() && name.is_none() {
            return;
        }
        self.group.forget(id, name.as_deref());
        self.fencing.reset_failed_attempts(name.as_deref());
    }
}
