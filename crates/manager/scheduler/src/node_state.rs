//! Unpacks tickets and node states from the status section, and marks nodes for fencing.
//! Source: `spec/scheduler-history.md` §1–3 and §5.

use std::sync::Arc;

use xml::Element;

use crate::Scheduler;
use crate::ids::{NodeIx, RscIx};
use crate::model::{NodeKind, Role, Severity};
use crate::options::NoQuorum;
use crate::score::INFINITY;
use crate::text::{is_true, parse_bool, scan_int};

impl Scheduler {
    /// Reads the status section.
    pub(crate) fn unpack_status(&mut self) {
        let cib = self.cluster.cib.clone();
        let Some(status) = cib.child("status") else {
            self.finish_remote_states();
            return;
        };
        let mut states: Vec<Arc<Element>> = Vec::new();
        for child in status.shared_children() {
            match child.name() {
                "tickets" => self.unpack_ticket_states(child),
                "node_state" => {
                    states.push(child.clone());
                    self.unpack_node_state(child);
                }
                _ => {}
            }
        }
        // A remote node's history can be read only once its connection is known to be active, so
        // repeat until nothing is new. With fencing, a last pass reads all remaining histories.
        while self.unpack_histories(&states, false) {}
        self.unpack_histories(&states, self.cluster.options.fencing);
        for container in self.deferred.take_stops() {
            if let Some(node) = self.cluster.current_node(container) {
                self.stop_action(container, node, false);
            }
        }
        self.finish_remote_states();
    }

    fn finish_remote_states(&mut self) {
        for node in self.cluster.node_order.clone() {
            if !self.cluster.is_remote_kind(node) {
                continue;
            }
            if self.cluster.nodes[node].shutdown
                && let Some(connection) = self.cluster.nodes[node].connection
            {
                self.cluster.rscs[connection].next_role = Role::Stopped;
            }
            if !self.cluster.nodes[node].unpacked {
                self.unpack_remote_state(node);
            }
            if self.is_being_fenced(node) {
                self.fence_node(node, "its fencing began and is not known to have ended", false);
            }
        }
    }

    /// Whether a DC requested fencing of this remote node and has not recorded its completion. The
    /// node's history and the failure of its connection may already have been erased.
    pub(crate) fn is_being_fenced(&self, node: NodeIx) -> bool {
        let state = self.cluster.nodes[node].state.as_ref();
        state
            .and_then(|state| state.get("node_fencing")?.parse::<u32>().ok())
            .is_some_and(|n| n > 0)
    }

    fn unpack_ticket_states(&mut self, tickets: &Element) {
        for state in tickets.children_named("ticket_state") {
            let Some(id) = state.id() else { continue };
            let ticket = self.cluster.tickets.entry(id.into()).or_default();
            for (name, value) in state.attrs() {
                match name {
                    "id" => {}
                    "granted" => ticket.granted = is_true(Some(value)),
                    "standby" => ticket.standby = is_true(Some(value)),
                    "last-granted" => ticket.last_granted = scan_int(value),
                    _ => {
                        ticket.state.insert(name.into(), value.into());
                    }
                }
            }
        }
    }

    fn unpack_node_state(&mut self, state: &Arc<Element>) {
        let Some(node) = self.cluster.find_node(state.id(), state.get("uname")) else { return };
        self.cluster.nodes[node].state = Some(state.clone());
        if self.cluster.is_remote_kind(node) {
            self.cluster.nodes[node].remote_fenced =
                state.get("node_fenced").and_then(scan_int).is_some_and(|n| n != 0);
            return;
        }
        if let Some(attrs) = state.child("transient_attributes") {
            self.overwrite_node_attrs(node, attrs);
        }
        let attr =
            |sched: &Scheduler, name: &str| sched.cluster.nodes[node].attrs.get(name).cloned();
        if is_true(attr(self, "standby").as_deref()) {
            self.cluster.nodes[node].standby = true;
        }
        if is_true(attr(self, "maintenance").as_deref()) {
            self.cluster.nodes[node].maintenance = true;
        }
        let shutdown = attr(self, "shutdown").is_some_and(|value| value != "0");
        let n = &mut self.cluster.nodes[node];
        n.unclean = false;
        n.seen = true;
        let expected = state.get("expected").unwrap_or("");
        n.never_joined = expected.is_empty();
        if shutdown {
            n.shutdown = true;
        } else if expected.eq_ignore_ascii_case("member") {
            n.expected_up = true;
        }
        // `in_ccm` is a boolean or a timestamp. The result is the time at which the node joined the
        // membership, 0 if it is not a member, or -1 if it was never seen.
        let member_since = match state.get("in_ccm") {
            None => -1,
            Some(text) => {
                match parse_bool(text).filter(|_| scan_int(text).is_none() || text.len() == 1) {
                    Some(true) => self.cluster.now,
                    Some(false) => 0,
                    None => scan_int(text).filter(|when| *when >= 0).unwrap_or(-1),
                }
            }
        };
        // The time at which its controller came online, or 0 if it is offline.
        let online_since = match state.get("crmd") {
            None => 0,
            Some(text) if text.eq_ignore_ascii_case("offline") => 0,
            Some(text) if text.eq_ignore_ascii_case("online") => self.cluster.now.max(1),
            Some(text) => scan_int(text).filter(|when| *when >= 0).unwrap_or(0),
        };
        let online = if self.cluster.options.fencing {
            self.online_with_fencing(node, state, member_since, online_since)
        } else {
            self.online_without_fencing(node, state, member_since, online_since)
        };
        let n = &mut self.cluster.nodes[node];
        n.online = online;
        if !n.online || n.shutdown {
            n.base.score = -INFINITY;
        }
        if online && !self.cluster.quorate && self.cluster.options.no_quorum == NoQuorum::Fence {
            self.fence_node(node, "cluster does not have quorum", false);
        }
    }

    /// Like [`online_with_fencing`](Self::online_with_fencing), for a cluster with fencing
    /// disabled.
    fn online_without_fencing(
        &mut self,
        node: NodeIx,
        state: &Element,
        member_since: i64,
        online_since: i64,
    ) -> bool {
        if member_since <= 0 {
            return false;
        }
        if online_since > 0 {
            return state.get("join").is_some_and(|join| join.eq_ignore_ascii_case("member"));
        }
        if self.cluster.nodes[node].expected_up {
            self.fence_node(node, "peer is unexpectedly down", false);
        }
        false
    }

    /// Returns whether a cluster node is online, and marks it as pending or for fencing if needed.
    /// `member_since` and `online_since` are positive if the node is a member and if its controller
    /// is online, respectively. A negative `member_since` means that the node was never seen.
    fn online_with_fencing(
        &mut self,
        node: NodeIx,
        state: &Element,
        member_since: i64,
        online_since: i64,
    ) -> bool {
        let join = state.get("join").unwrap_or("down");
        let expected = state.get("expected").unwrap_or("down");
        let join_is = |word: &str| join.eq_ignore_ascii_case(word);
        let terminate = self.cluster.nodes[node].attrs.get("terminate").is_some_and(|value| {
            parse_bool(value).unwrap_or_else(|| scan_int(value).is_some_and(|n| n > 0))
        });
        let timeout = self.cluster.options.node_pending_timeout_s;
        if self.cluster.nodes[node].shutdown {
            return online_since > 0;
        }
        if member_since < 0 {
            self.fence_node(node, crate::text::NEVER_SEEN, false);
            return false;
        }
        if join_is("banned") || join_is("nack") {
            self.fence_node(node, "peer failed Pacemaker membership criteria", false);
        } else if terminate {
            if !(member_since <= 0 && online_since <= 0 && join_is("down")) {
                self.fence_node(node, "fencing was requested", false);
            }
        } else if expected == "down" {
            if timeout > 0 && member_since > 0 && online_since <= 0 {
                if self.cluster.now >= member_since.saturating_add(timeout) {
                    self.fence_node(
                        node,
                        "peer pending timed out on joining the process group",
                        false,
                    );
                } else {
                    self.cluster.recheck_at(member_since.saturating_add(timeout));
                    self.cluster.nodes[node].standby = true;
                    self.cluster.nodes[node].pending = true;
                }
            } else if member_since > 0 || online_since > 0 {
                self.cluster.nodes[node].standby = true;
                self.cluster.nodes[node].pending = true;
            }
        } else if member_since <= 0 {
            self.fence_node(node, crate::text::NO_MEMBER, true);
        } else if online_since <= 0 {
            self.fence_node(node, "peer process is no longer available", false);
        } else if join_is("member") {
            // The node is a healthy member.
        } else if join_is("pending") || join_is("down") {
            self.cluster.nodes[node].standby = true;
            self.cluster.nodes[node].pending = true;
        } else {
            self.fence_node(node, "peer was in an unknown state", false);
        }
        member_since > 0
    }

    /// Makes one pass over the node histories. Returns true if any was unpacked. `all` includes the
    /// nodes that would otherwise be skipped, such as disconnected remote nodes. Source: §1 items 2
    /// and 3.
    fn unpack_histories(&mut self, states: &[Arc<Element>], all: bool) -> bool {
        let mut found = false;
        for state in states {
            let (id, name) = (state.id(), state.get("uname"));
            if id.is_none() || name.is_none() {
                continue;
            }
            let Some(node) = self.cluster.find_node(id, name) else { continue };
            if self.cluster.nodes[node].unpacked || !(all || self.can_unpack_history(node)) {
                continue;
            }
            if self.cluster.is_remote_kind(node) {
                self.unpack_remote_state(node);
                self.unpack_remote_attrs(node, state);
            }
            self.cluster.nodes[node].unpacked = true;
            found = true;
            self.unpack_node_history(node, state);
        }
        found
    }

    /// Whether the node's history can be unpacked, given the resource states known so far.
    fn can_unpack_history(&self, node: NodeIx) -> bool {
        let n = &self.cluster.nodes[node];
        if n.kind == NodeKind::Cluster {
            return n.online || self.cluster.options.fencing || self.cluster.options.shutdown_lock;
        }
        let Some(connection) = n.connection else { return false };
        let started = |rsc: RscIx| self.cluster.rscs[rsc].orig_role == Role::Started;
        match self.cluster.rscs[connection].launcher {
            Some(launcher) => started(connection) && started(launcher),
            None => self.cluster.options.shutdown_lock || started(connection),
        }
    }

    /// Derives the state of a remote or guest node from its connection and its launcher (the
    /// guest's virtual machine or container).
    fn unpack_remote_state(&mut self, node: NodeIx) {
        let Some(connection) = self.cluster.nodes[node].connection else {
            self.cluster.nodes[node].online = false;
            return;
        };
        let c = &self.cluster.rscs[connection];
        let launcher = c.launcher;
        // Use the connection's node, because the container may appear active on several.
        let host = match c.active.as_slice() {
            [only] if launcher.is_some() => Some(*only),
            _ => None,
        };
        let (started, stopped) = (c.orig_role == Role::Started, c.orig_role == Role::Stopped);
        let (failed, stopping) = (c.failed, c.next_role == Role::Stopped);
        let launcher_failed = launcher.is_some_and(|l| self.cluster.rscs[l].failed);
        let launcher_stopped =
            launcher.is_some_and(|l| self.cluster.rscs[l].orig_role == Role::Stopped);
        let host_lost =
            host.is_some_and(|h| !self.cluster.nodes[h].online && self.cluster.nodes[h].unclean);
        let n = &mut self.cluster.nodes[node];
        if started {
            n.online = true;
            if stopping {
                n.shutdown = true;
            }
        }
        if launcher_failed {
            n.online = false;
            n.remote_reset = true;
        } else if failed {
            n.online = false;
        } else if stopped || launcher_stopped {
            n.online = false;
            n.remote_reset = false;
        } else if host_lost {
            n.online = false;
            n.remote_reset = true;
        }
    }

    fn unpack_remote_attrs(&mut self, node: NodeIx, state: &Element) {
        let maintenance = state.get("node_in_maintenance").and_then(scan_int);
        self.cluster.nodes[node].remote_maint = maintenance.is_some_and(|n| n != 0);
        if !self.cluster.nodes[node].remote_reset {
            self.cluster.nodes[node].unclean = false;
            self.cluster.nodes[node].seen = true;
        }
        self.set_builtin_attrs(node);
        if let Some(attrs) = state.child("transient_attributes") {
            self.overwrite_node_attrs(node, attrs);
        }
        let attr =
            |sched: &Scheduler, name: &str| sched.cluster.nodes[node].attrs.get(name).cloned();
        if attr(self, "shutdown").is_some_and(|value| value != "0") {
            self.cluster.nodes[node].shutdown = true;
        }
        if is_true(attr(self, "standby").as_deref()) {
            self.cluster.nodes[node].standby = true;
        }
        let connection_unmanaged =
            self.cluster.nodes[node].connection.is_some_and(|c| !self.cluster.rscs[c].managed);
        if is_true(attr(self, "maintenance").as_deref()) || connection_unmanaged {
            self.cluster.nodes[node].maintenance = true;
        }
        if let Some(value) = attr(self, "resource-discovery-enabled")
            && !is_true(Some(&value))
            && (!self.cluster.is_remote_node(node) || self.cluster.options.fencing)
        {
            self.cluster.nodes[node].probes_allowed = false;
        }
    }

    /// Marks a node for fencing. For a guest node, this marks its virtual machine or container as
    /// failed instead. `priority_delay` applies `priority-fencing-delay`. Source: §5.
    pub(crate) fn fence_node(&mut self, node: NodeIx, reason: &str, priority_delay: bool) {
        if let Some(launcher) = self.cluster.guest_launcher(node) {
            if !self.cluster.rscs[launcher].failed && self.cluster.rscs[launcher].managed {
                self.cluster.nodes[node].remote_reset = true;
                self.cluster.rscs[launcher].failed = true;
                self.cluster.rscs[launcher].stop_if_failed = true;
            }
            return;
        }
        let connection = self.cluster.nodes[node].connection;
        if self.cluster.is_remote_kind(node)
            && let Some(c) = connection
        {
            if self.cluster.rscs[c].removed_launched {
                self.cluster.rscs[c].failed = true;
                self.cluster.rscs[c].stop_if_failed = true;
                return;
            }
            if self.cluster.rscs[c].managed && !self.cluster.nodes[node].remote_reset {
                self.cluster.nodes[node].remote_reset = true;
            }
            self.cluster.nodes[node].unclean = true;
            self.fence_op(node, None, true, Some(reason), priority_delay);
            return;
        }
        if self.cluster.nodes[node].unclean {
            return;
        }
        if !self.cluster.can_fence(Some(node)) {
            let text =
                format!("Cluster node {} is unclean: {reason}", self.cluster.nodes[node].name);
            self.cluster.add_message(Severity::Warning, "pe_fence_node", text);
        } else {
            let text =
                format!("Cluster node {} will be fenced: {reason}", self.cluster.nodes[node].name);
            self.cluster.add_message(Severity::Warning, "pe_fence_node", text);
        }
        self.cluster.nodes[node].unclean = true;
        self.fence_op(node, None, true, Some(reason), priority_delay);
    }

    /// Adds the priority of an active resource to its node and, for a guest, to the guest's hosts.
    /// A promoted instance counts one more, unless its priority is 0. Source: §5.
    pub(crate) fn add_node_priority(&mut self, rsc: RscIx, node: NodeIx, failed: bool) {
        if failed {
            return;
        }
        let r = &self.cluster.rscs[rsc];
        let promoted = i32::from(r.orig_role == Role::Promoted);
        let priority = crate::score::add(r.priority, 0);
        if priority == 0 && promoted == 0 {
            return;
        }
        let priority = if priority == 0 { 0 } else { priority + promoted };
        let hosts = match self.cluster.guest_launcher(node) {
            Some(launcher) => self.cluster.rscs[launcher].active.clone(),
            None => Vec::new(),
        };
        for n in std::iter::once(node).chain(hosts) {
            let sum = self.cluster.nodes[n].priority.saturating_add(priority);
            self.cluster.nodes[n].priority = sum;
        }
    }
}
