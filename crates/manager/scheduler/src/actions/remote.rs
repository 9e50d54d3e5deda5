//! Orders actions on remote and guest nodes relative to the nodes' connections.
//! Source: `spec/scheduler-actions.md` §9.

use cib::presence::MembershipAttr;
use xml::Element;

use crate::Scheduler;
use crate::action::{End, flag, rel};
use crate::deferred::LateOrdering;
use crate::ids::{ActIx, NodeIx, RscIx};
use crate::model::{Role, Variant};
use crate::text::op_key;
use crate::trace::Origin;

#[derive(Clone, Copy, PartialEq, Eq)]
enum ConnectionState {
    /// It will start but is not active yet, or it is waiting for `reconnect_interval` after
    /// fencing.
    Unknown,
    /// It is active on a healthy cluster node.
    Alive,
    /// It is migrating, or will be recovered from a lost cluster node.
    Moving,
    /// It or its cluster node has failed, and it will not run anywhere.
    Failed,
    /// It is stopped or will stop, without a failure.
    Stopped,
}

impl Scheduler {
    fn connection_state(&self, node: NodeIx) -> ConnectionState {
        let Some(connection) = self.cluster.nodes[node].connection else {
            return ConnectionState::Unknown;
        };
        let c = &self.cluster.rscs[connection];
        let (current, count, _) = self.cluster.active_choice(connection);
        if c.next_role == Role::Stopped || self.assignments.node(connection).is_none() {
            if current.is_some_and(|host| self.cluster.nodes[host].unclean) {
                return ConnectionState::Failed;
            }
            if !c.failed {
                return ConnectionState::Stopped;
            }
            let n = &self.cluster.nodes[node];
            if c.next_role == Role::Stopped
                && c.remote_reconnect_ms != 0
                && n.remote_fenced
                && n.attrs.get("shutdown").is_none_or(|v| v == "0")
            {
                return ConnectionState::Unknown;
            }
            return ConnectionState::Failed;
        }
        let Some(host) = current else { return ConnectionState::Unknown };
        let host = &self.cluster.nodes[host];
        if host.unclean || !host.online {
            return ConnectionState::Moving;
        }
        if count > 1 && c.partial_source.is_some() && c.partial_target.is_some() {
            return ConnectionState::Moving;
        }
        ConnectionState::Alive
    }

    /// Whether a remote node's connection is unrecoverable.
    pub(crate) fn connection_failed(&self, node: NodeIx) -> bool {
        self.connection_state(node) == ConnectionState::Failed
    }

    /// Handles remote nodes that were last known to be up and are being reconnected. The previous
    /// controller may have started a resource there without recording it. Resources that appear
    /// stopped therefore start elsewhere only after the node is connected and can be probed.
    fn order_after_reconnecting(&mut self) {
        let primitives: Vec<RscIx> =
            self.cluster.top.iter().flat_map(|top| self.cluster.leaves(*top)).collect();
        for node in self.cluster.node_order.clone() {
            let Some(connection) = self.cluster.nodes[node].connection else { continue };
            let (n, c) = (&self.cluster.nodes[node], &self.cluster.rscs[connection]);
            let was_used = |state: &Element| {
                MembershipAttr::Ring.is_member(state) && state.child("lrm").is_some()
            };
            let was_up = n.state.as_deref().is_some_and(was_used);
            let is_lost = c.active.is_empty() && !c.failed && c.next_role == Role::Started;
            if self.cluster.is_guest(node) || !was_up || n.remote_fenced || !is_lost {
                continue;
            }
            for rsc in primitives.iter().copied() {
                let r = &self.cluster.rscs[rsc];
                let may_be_there = r.allowed.get(node).is_some_and(|entry| entry.score >= 0)
                    && self.cluster.rscs[self.cluster.top_below_bundle(rsc)].variant
                        < Variant::Clone;
                let is_elsewhere =
                    self.assignments.node(rsc).is_some_and(|assigned| assigned != node);
                if may_be_there && is_elsewhere && r.active.is_empty() && !r.is_connection {
                    let (first, then) = ((connection, "start"), (rsc, "start"));
                    self.deferred.order(LateOrdering::Precaution {
                        first,
                        then,
                        origin: Origin::Remote,
                    });
                }
            }
        }
    }

    pub(crate) fn order_remote_connections(&mut self) {
        if !self.have_remote_nodes {
            return;
        }
        self.order_after_reconnecting();
        let all: Vec<ActIx> = self.actions.ids().rev().collect();
        for ix in all {
            let action = &self.actions[ix];
            let Some(rsc) = action.rsc else { continue };
            if self.cluster.rscs[rsc].is_connection && action.task == "clear_failcount" {
                let id = self.cluster.rscs[rsc].id.clone();
                let clear = End { action: Some(ix), ..End::default() };
                let r = &self.cluster.rscs[rsc];
                if r.failed && r.launcher.is_some() && action.is(flag::CLEARS_MONITOR_FAILURE) {
                    // Clear the failure after the stop. Otherwise, if the transition is aborted in
                    // between, the lost connection would appear to be up.
                    self.order(End::key(rsc, op_key(&id, "stop", 0)), clear.clone(), rel::ORDERED);
                }
                self.order(clear, End::key(rsc, op_key(&id, "start", 0)), rel::ORDERED);
                continue;
            }
            let Some(node) = action.node else { continue };
            if !self.cluster.is_remote_kind(node) || action.is(flag::PSEUDO) {
                continue;
            }
            let Some(connection) = self.cluster.nodes[node].connection else { continue };
            if action.task == "start" {
                self.order_start_before_other_stops(rsc, node, connection);
            }
            if self.cluster.is_guest(node) {
                self.order_on_guest(ix, node, connection);
            } else {
                self.order_on_remote(ix, node, connection);
            }
        }
    }

    /// When a resource moves to a remote node, connects that node before stopping the resource
    /// elsewhere.
    fn order_start_before_other_stops(&mut self, rsc: RscIx, node: NodeIx, connection: RscIx) {
        for other in self.actions.of(rsc).to_vec() {
            let action = &self.actions[other];
            if action.node.is_none() || action.node == Some(node) || action.task != "stop" {
                continue;
            }
            let start = End::key(connection, op_key(&self.cluster.rscs[connection].id, "start", 0));
            self.order(start, End { action: Some(other), ..End::default() }, rel::ORDERED);
        }
    }

    fn is_recurring(&self, ix: ActIx) -> bool {
        self.actions[ix].meta_int("interval").is_some_and(|ms| ms > 0)
    }

    /// Orders the start of the connection before the action.
    fn connection_start_first(&mut self, connection: RscIx, ix: ActIx, flags: u32) {
        let start = End::key(connection, op_key(&self.cluster.rscs[connection].id, "start", 0));
        self.order(
            start,
            End { action: Some(ix), ..End::default() },
            flags | rel::FIRST_BLOCKS_THEN | rel::ORDERED,
        );
    }

    /// Orders the stop of the connection after the action.
    fn connection_stop_last(&mut self, connection: RscIx, ix: ActIx, flags: u32) {
        let stop = End::key(connection, op_key(&self.cluster.rscs[connection].id, "stop", 0));
        self.order(End { action: Some(ix), ..End::default() }, stop, flags | rel::ORDERED);
    }

    /// Orders an action on a guest node relative to the connection and the launcher (the guest's
    /// virtual machine or container).
    fn order_on_guest(&mut self, ix: ActIx, node: NodeIx, connection: RscIx) {
        let Some(launcher) = self.cluster.rscs[connection].launcher else { return };
        let launcher_failed = self.cluster.rscs[launcher].failed;
        if launcher_failed {
            self.fence_node(node, "container failed", false);
        }
        let task = self.actions[ix].task.clone();
        let as_stop = matches!(task.as_str(), "stop" | "demote" | "migrate_to" | "migrate_from");
        if matches!(task.as_str(), "start" | "promote") {
            let start = End::key(launcher, op_key(&self.cluster.rscs[launcher].id, "start", 0));
            let then = End { action: Some(ix), ..End::default() };
            self.order(
                start,
                then.clone(),
                rel::FIRST_IMPLIES_THEN | rel::FIRST_BLOCKS_THEN | rel::GUEST_ALLOWED,
            );
            let start = End::key(connection, op_key(&self.cluster.rscs[connection].id, "start", 0));
            self.order(start, then, rel::FIRST_BLOCKS_THEN | rel::GUEST_ALLOWED);
        } else if as_stop {
            if !launcher_failed {
                let stop =
                    End::key(connection, op_key(&self.cluster.rscs[connection].id, "stop", 0));
                let first = End { action: Some(ix), ..End::default() };
                self.order(first, stop, rel::GUEST_ALLOWED);
            }
        } else if self.is_recurring(ix) {
            // Recurring operations restart with the connection. Cancellations need not wait for it.
            if task != "cancel" {
                self.connection_start_first(connection, ix, rel::FIRST_IMPLIES_THEN);
            }
        } else {
            self.connection_start_first(connection, ix, rel::NONE);
        }
    }

    fn order_on_remote(&mut self, ix: ActIx, node: NodeIx, connection: RscIx) {
        let state = self.connection_state(node);
        let mut task = self.actions[ix].task.clone();
        if matches!(task.as_str(), "migrate_to" | "migrate_from") {
            // Migration is ordered against the connection in the same way as a stop.
            task = "stop".into();
        }
        match task.as_str() {
            "start" | "promote" => {
                let flags = if state == ConnectionState::Failed {
                    rel::FIRST_IMPLIES_THEN
                } else {
                    rel::NONE
                };
                self.connection_start_first(connection, ix, flags);
            }
            "stop" => {
                if state == ConnectionState::Alive
                    && self.cluster.rscs[connection].failed
                    && self.cluster.nodes[node].unclean
                    && !self.cluster.options.fencing
                {
                    // The resource cannot be stopped, and without fencing it is never assumed to
                    // be. Pacemaker waits for the stop indefinitely. Omitting the ordering lets the
                    // connection recover.
                } else if state == ConnectionState::Alive {
                    self.connection_stop_last(connection, ix, rel::THEN_IMPLIES_FIRST);
                } else if state == ConnectionState::Failed {
                    self.fence_node(
                        node,
                        "resources are active but connection is unrecoverable",
                        false,
                    );
                } else if self.cluster.rscs[connection].next_role == Role::Stopped {
                    self.connection_stop_last(connection, ix, rel::THEN_IMPLIES_FIRST);
                } else {
                    self.connection_start_first(connection, ix, rel::NONE);
                }
            }
            "demote" => {
                if matches!(state, ConnectionState::Moving | ConnectionState::Unknown) {
                    self.connection_start_first(connection, ix, rel::NONE);
                }
            }
            _ if self.is_recurring(ix) => {
                self.connection_start_first(connection, ix, rel::FIRST_IMPLIES_THEN)
            }
            _ => {
                if task == "monitor" && state == ConnectionState::Failed {
                    self.fence_node(
                        node,
                        "resources are in unknown state and connection is unrecoverable",
                        false,
                    );
                }
                let host = self.cluster.current_node(connection);
                if host.is_some() && state == ConnectionState::Stopped {
                    self.connection_stop_last(connection, ix, rel::FIRST_BLOCKS_THEN);
                } else {
                    self.connection_start_first(connection, ix, rel::NONE);
                }
            }
        }
    }
}
