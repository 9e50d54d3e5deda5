//! Tracks the state of remote nodes. They are not Corosync members, do not join or vote, and have
//! no `crmd` or `join` attribute. The controller that holds the connection announces their state.
//!
//! Source: `spec/remote-and-fencing.md` §3.3, §6.

use std::time::Duration;

use cib::presence::MembershipAttr;
use pacemaker_client::remote::proxy::ToRemote;

use super::*;
use crate::controld::executor::connection::RemoteNodeEvent;
use crate::controld::transition::action::GraphAction;

/// `<node_state>` attribute: fencing of this remote node is in progress.
const FENCING: &str = "node_fencing";

/// The tolerance that Pacemaker applies to a remote daemon's uptime.
const UPTIME_TOLERANCE: Duration = Duration::from_secs(20);

/// The cluster node that holds, or last held, a remote node's connection.
#[derive(Debug)]
pub(super) struct ConnectionHost {
    name: String,
    /// When that cluster node left the ring.
    lost_at: Option<Time>,
}

impl OperationsHandler<'_> {
    /// Whether `name` is a remote or guest node. Cluster nodes have numeric ids; a remote node's id
    /// is its name.
    pub fn is_remote_node(&self, name: &str) -> bool {
        self.state.executors.remote(name).is_some()
            || self.engine.has_node(name) && self.cx.group.peers().by_name(name).is_none()
    }

    // --- the host of a connection -------------------------------------------------------------

    /// Handles a state change of a node whose connection this controller holds.
    pub(super) fn on_remote_node_event(&mut self, node: &str, event: RemoteNodeEvent) {
        let (now, is_leaving) = (self.cx.now, self.cx.flags.shutdown);
        let Some(remote) = self.state.executors.remote_mut(node) else { return };
        match event {
            RemoteNodeEvent::Up => {
                remote.executor.reset(false);
                self.drain_outputs();
                self.remote_node_up(node);
            }
            RemoteNodeEvent::Adopted => {
                remote.executor.reset(false);
                // Query the DC: the local CIB may still have the history from before the node
                // restarted.
                let dc = self.cx.dc_name.clone().unwrap_or_default();
                let request = self.history_query(node, &dc);
                self.cx.out.cib(CibCall::Adopted { node: node.to_owned() }, request);
            }
            RemoteNodeEvent::Down => {
                remote.executor.reset(true);
                self.drain_outputs();
                self.remote_node_down(node, "/transient_attributes");
            }
            RemoteNodeEvent::HandedOver => remote.executor.reset(true),
            RemoteNodeEvent::Broken if is_leaving => {}
            RemoteNodeEvent::Broken => remote.executor.handle_disconnect(now),
        }
    }

    /// After a join, fetches the history of our remote nodes from the DC. Recent results may have
    /// been written to a CIB that was discarded.
    pub fn catch_up_remote_nodes(&mut self, dc: &str) {
        let held: Vec<String> = self.state.executors.held().map(str::to_owned).collect();
        for node in held {
            let request = self.history_query(&node, dc);
            self.cx.out.cib(CibCall::Rejoined { node }, request);
        }
    }

    /// Handles the history of a remote node whose connection migrated here.
    pub fn on_adopted_history(&mut self, node: &str, lrm: Option<&Element>) {
        if let (Some(executor), Some(lrm)) = (self.state.executors.of(node), lrm) {
            executor.adopt(self.cx.now, lrm);
        }
        self.drain_outputs();
    }

    /// Handles the reply to a query of [`catch_up_remote_nodes`](Self::catch_up_remote_nodes).
    pub fn on_rejoined_history(&mut self, node: &str, lrm: Option<&Element>) {
        let remote = self.state.executors.remote_mut(node).filter(|r| r.connection.is_open());
        if let (Some(remote), Some(lrm)) = (remote, lrm) {
            remote.executor.catch_up(self.cx.now, lrm);
        }
        self.drain_outputs();
    }

    /// Closes the links to all remote nodes before the controller exits.
    pub fn close_connections(&mut self) {
        for node in self.state.executors.held() {
            self.cx.out.push(Output::Remote(node.to_owned(), RemoteAction::Close));
        }
    }

    /// A query for a remote node's history in the DC's CIB.
    fn history_query(&self, node: &str, dc: &str) -> CibRequest {
        let is_own = dc.is_empty() || self.cx.is_own(dc);
        CibRequest {
            op: "cib_query",
            section: Some(format!("/cib/status/node_state[@uname='{node}']/lrm")),
            options: cib_option::XPATH | if is_own { cib_option::SCOPE_LOCAL } else { 0 },
            data: None,
            host: (!is_own).then(|| dc.to_owned()),
            user: None,
        }
    }

    fn remote_node_up(&mut self, node: &str) {
        self.cx.log(Priority::Info, format!("Announcing Pacemaker Remote node {node}"));
        let keeps_attributes = self.survived_host_loss(node);
        if !keeps_attributes {
            self.purge_attributes(node);
        }
        self.apply_remote_start_state(node);
        let state = format!("/cib/status/node_state[@uname='{node}']");
        let unlocked = format!("{state}//lrm_rsc_op|{state}//lrm_resource[not(@shutdown-lock)]");
        let old = match (self.cx.options.shutdown_lock, keeps_attributes) {
            (true, true) => unlocked,
            (true, false) => format!("{unlocked}|{state}/transient_attributes"),
            (false, true) => format!("{state}/lrm"),
            (false, false) => format!("{state}/*"),
        };
        self.delete_state("earlier state of a remote node", old, 0);
        // This update marks the node as remote in the attribute managers.
        self.set_attribute(node, executor::PROBES_COMPLETE, None);
        self.announce_remote_state(node, true);
        let here =
            MembershipAttr::Ring.value(self.cx.feature_set.current(), Some(self.cx.unix_seconds()));
        let state = remote_state(node, "remote_node_up").with("in_ccm", here);
        let remote = self.state.executors.remote(node);
        let reads_records = remote.is_some_and(|it| it.connection.report().reads_job_records);
        let state = state.with(cib::jobs::REMOTE_SUPPORT, if reads_records { "1" } else { "0" });
        self.write_remote_state(node, state.with("node_fenced", "0").with(FENCING, "0"));
    }

    /// Whether the remote daemon has been running since before its connection's previous host was
    /// lost. Its transient attributes are then still valid (`spec/versions.md` §9).
    fn survived_host_loss(&self, node: &str) -> bool {
        let uptime =
            self.state.executors.remote(node).and_then(|remote| remote.connection.report().uptime);
        let lost_at = self.state.remote_hosts.get(node).and_then(|host| host.lost_at);
        self.cx.feature_set.current().has_shared_remote_hosts()
            && uptime.zip(lost_at).is_some_and(|(uptime, lost_at)| {
                uptime.saturating_add(UPTIME_TOLERANCE) >= self.cx.now.mono.since(lost_at)
            })
    }

    /// Records that a cluster node was lost with the remote connections that it held.
    pub fn on_connection_host_lost(&mut self, name: &str) {
        for host in self.state.remote_hosts.values_mut().filter(|host| host.name == name) {
            host.lost_at.get_or_insert(self.cx.now.mono);
        }
    }

    /// Applies the remote node's `PCMK_node_start_state`: standby or online.
    fn apply_remote_start_state(&mut self, node: &str) {
        let report = self.state.executors.remote(node).map(|remote| remote.connection.report());
        let standby = match report.and_then(|report| report.start_state.as_deref()) {
            Some("standby") => "true",
            Some("online") => "false",
            _ => return,
        };
        let element = Element::new("node").with("type", "remote");
        self.cx.out.write_standby(element.with("id", node).with("uname", node), standby);
    }

    /// Marks a remote node down and deletes `below`, an XPath relative to its `<node_state>`.
    fn remote_node_down(&mut self, node: &str, below: &str) {
        self.purge_attributes(node);
        let xpath = format!("/cib/status/node_state[@uname='{node}']{below}");
        self.delete_state("state of a remote node", xpath, 0);
        self.announce_remote_state(node, false);
        let gone = MembershipAttr::Ring.value(self.cx.feature_set.current(), None);
        let state = remote_state(node, "remote_node_down").with("in_ccm", gone);
        self.write_remote_state(node, state);
    }

    fn purge_attributes(&mut self, node: &str) {
        self.cx.out.push(Output::Attrd(
            Element::new("create_attrd_op")
                .with("t", "attrd")
                .with("src", "crmd")
                .with("task", "peer-remove")
                .with("attr_host", node),
        ));
    }

    /// Sends the state to the DC, or to all controllers if the feature set requires it.
    fn announce_remote_state(&mut self, node: &str, up: bool) {
        let state = if up { "member" } else { "lost" };
        self.cx.alert(&alerts::Event::Node { name: node, id: 0, state });
        let own = self.cx.own_name().to_owned();
        let is_shared = self.cx.feature_set.current().has_shared_remote_hosts();
        let to = self.cx.dc_name.clone().filter(|_| !is_shared);
        let mut message = self.cx.request("remote_state", to.as_deref(), "crmd", "crmd", None);
        message.set("id", node);
        message.set("in_ccm", if up { "true" } else { "false" });
        if is_shared && up {
            message.set("connection_host", own.as_str());
        }
        if is_shared || !self.cx.flags.is_dc {
            self.cx.send_peer(to.as_deref(), &message);
        }
        message.set("src", own);
        self.remote_node_changed(&message);
    }

    /// Answers a remote node's shutdown request.
    pub(super) fn remote_shutdown(&mut self, node: &str, granted: bool) {
        let answer = if granted {
            self.cx.log(Priority::Notice, format!("Remote node {node} requested shutdown"));
            let now = self.cx.now.unix_seconds.to_string();
            self.set_attribute(node, "shutdown", Some(&now));
            ToRemote::ShutdownAck
        } else {
            let text = format!("Remote node {node} is shutting down in maintenance mode");
            self.cx.log(Priority::Notice, text);
            ToRemote::ShutdownNack
        };
        self.cx.out.push(Output::Remote(node.to_owned(), RemoteAction::Proxy(answer)));
    }

    pub fn on_remote_shutdown_request(&mut self, node: &str) {
        if let Some(remote) = self.state.executors.remote_mut(node) {
            remote.connection.handle_shutdown_request();
        }
        self.drain_outputs();
    }

    /// Sends the watchdog timeout when a tool on a remote node connects. The remote daemon exits if
    /// its own watchdog does not match. Guest nodes have no watchdog.
    pub fn on_remote_session(&mut self, node: &str) {
        let is_guest = self.state.executors.remote(node).is_none_or(|r| r.connection.is_guest());
        let Some(timeout) = self.cx.options.watchdog_timeout.clone().filter(|_| !is_guest) else {
            return;
        };
        let check = Element::new("lrmd_command")
            .with("__name__", "lrmd_command")
            .with("t", "lrmd")
            .with("lrmd_op", "lrmd_check")
            .with("lrmd_timeout", "0")
            .with("lrmd_callopt", "0")
            .with_child(
                Element::new("lrmd_calldata")
                    .with_child(Element::new("lrmd_op").with("lrmd_watchdog", timeout)),
            );
        self.cx.out.push(Output::Remote(node.to_owned(), RemoteAction::Command(0, check)));
    }

    /// Applies a `maintenance_nodes` action to the connections held here.
    pub fn maintain_remote_nodes(&mut self, action: &Element) {
        let nodes = action.children_named("maintenance").flat_map(|m| m.children_named("node"));
        for node in nodes {
            let (Some(name), Some(value)) = (node.id(), node.get("node_in_maintenance")) else {
                continue;
            };
            let Some(remote) = self
                .state
                .executors
                .remote_mut(name)
                .filter(|remote| remote.connection.is_active())
            else {
                continue;
            };
            remote.connection.set_maintenance(matches!(value, "1" | "true"));
            let state = remote_state(name, "remote_ra_process_maintenance_nodes");
            self.write_remote_state(name, state.with("node_in_maintenance", value));
        }
    }

    // --- the DC -------------------------------------------------------------------------------

    /// Handles a `remote_state` message. The sender writes the node's state to the CIB.
    pub fn remote_node_changed(&mut self, message: &Element) {
        let Some(name) = message.get("id").filter(|name| !name.is_empty()) else { return };
        let up = message.get("in_ccm") == Some("true");
        let host = message.get("src").unwrap_or("").to_owned();
        if up {
            let connected = message.get("connection_host").unwrap_or(&host).to_owned();
            self.state
                .remote_hosts
                .insert(name.to_owned(), ConnectionHost { name: connected, lost_at: None });
        } else {
            self.state.remote_hosts.remove(name);
        }
        if !self.cx.flags.is_dc {
            return;
        }
        let state = if up { "member" } else { "lost" };
        if !self.cx.is_own(&host) {
            self.cx.alert(&alerts::Event::Node { name, id: 0, state });
        }
        self.cx.log(
            Priority::Notice,
            format!("Remote node {name} state is now {state} | connected by {host}"),
        );
        if up {
            self.engine().abort("Pacemaker Remote node integrated");
            return;
        }
        if self.engine.down_action(name).is_none() {
            self.engine().abort("Node failure");
        }
        self.engine().fail_on_remote_node(name);
    }

    /// Adds the host of each remote connection to a join acknowledgement.
    pub fn add_remote_hosts(&self, ack: &mut Element) {
        if self.state.remote_hosts.is_empty()
            || !self.cx.feature_set.current().has_shared_remote_hosts()
        {
            return;
        }
        let mut nodes = Element::new("nodes");
        for (node, host) in &self.state.remote_hosts {
            nodes.push(
                Element::new("node")
                    .with("id", node.as_str())
                    .with("node_state", "member")
                    .with("connection_host", host.name.as_str()),
            );
        }
        ack.push(nodes);
    }

    /// Reads the host of each remote connection from a join acknowledgement.
    pub fn read_remote_hosts(&mut self, ack: &Element) {
        let nodes = ack.children_named("nodes").flat_map(|nodes| nodes.children_named("node"));
        for node in nodes {
            if let (Some(name), Some(host)) = (node.id(), node.get("connection_host")) {
                self.state.remote_hosts.insert(
                    name.to_owned(),
                    ConnectionHost { name: host.to_owned(), lost_at: None },
                );
            }
        }
    }

    /// Records that fencing is in progress, in case the DC changes. The connection is stopped at
    /// the same time, so the next DC would otherwise see a clean stop.
    pub fn remote_fencing_begins(&mut self, name: &str) {
        let state = remote_state(name, "remote_fencing_begins").with(FENCING, "1");
        self.write_remote_state(name, state);
    }

    /// Records that a remote node was fenced and deletes its history and attributes.
    pub fn remote_node_fenced(&mut self, name: &str) {
        let now = self.cx.now.unix_seconds.to_string();
        let state = remote_state(name, "send_stonith_update").with("node_fenced", now);
        self.write_remote_state(name, state.with(FENCING, "0"));
        let xpath = format!("/cib/status/node_state[@uname='{name}']/*");
        self.delete_state("remote node's state", xpath, 0);
    }

    /// Marks guest nodes down after their virtual machine or container has stopped.
    pub fn guest_nodes_down(&mut self, action: &GraphAction) {
        let downed = action.xml.child("downed");
        let nodes = downed.into_iter().flat_map(|downed| downed.children_named("node"));
        let names: Vec<String> = nodes.filter_map(Element::id).map(str::to_owned).collect();
        for name in names {
            let text =
                format!("Guest node {name} is down: its virtual machine or container has stopped");
            self.cx.log(Priority::Notice, text);
            self.remote_node_down(&name, "/*");
        }
    }

    fn write_remote_state(&mut self, name: &str, state: Element) {
        let status = Element::new("status").with_child(state);
        let call = CibCall::Down { target: name.to_owned() };
        self.cx.out.cib_modify(call, "status", cib_option::CAN_CREATE, status);
    }

    /// Closes the link to a fenced remote node, unless the link was opened after the fencing ended.
    /// `ended` is by the local clock.
    pub fn drop_connection(&mut self, target: &str, ended: Option<Time>) {
        let now = self.cx.now;
        if let Some(remote) = self.state.executors.remote_mut(target) {
            remote.connection.fenced(now, ended);
            self.drain_outputs();
        }
    }
}

fn remote_state(name: &str, origin: &str) -> Element {
    Element::new("node_state")
        .with("remote_node", "true")
        .with("id", name)
        .with("uname", name)
        .with("crm-debug-origin", origin)
}
