//! Schedules fencing and clean shutdowns of nodes. Source: `spec/scheduler-actions.md` §10.

use ecow::eco_format;

use crate::Scheduler;
use crate::action::{End, Needs, flag, rel};
use crate::ids::{ActIx, NodeIx, RscIx};
use crate::model::{Severity, Variant};
use crate::text::op_key;
use crate::trace::Origin;

impl Scheduler {
    pub(crate) fn schedule_fencing_and_shutdowns(&mut self) {
        let have_managed = self.state.top.iter().any(|rsc| self.state.rscs[*rsc].managed);
        let (mut fencings, mut shutdowns): (Vec<ActIx>, Vec<ActIx>) = (Vec::new(), Vec::new());
        let mut dc_action = None;
        for node in self.state.node_order.clone() {
            if self.state.is_guest(node) {
                if self.state.nodes[node].remote_reset
                    && have_managed
                    && self.state.can_fence(Some(node))
                {
                    self.fence_guest(node);
                }
                continue;
            }
            let unclean = self.state.nodes[node].unclean;
            if unclean && have_managed && self.state.can_fence(Some(node)) {
                let fence = self.fence_op(node, None, false, Some("node is unclean"), false);
                self.order_vs_fencing(node, fence);
                if self.state.nodes[node].is_dc {
                    dc_action = Some(fence);
                } else if self.state.options.concurrent_fencing {
                    fencings.push(fence);
                } else {
                    if let Some(previous) = fencings.last() {
                        self.relate(*previous, fence, rel::ORDERED);
                    }
                    fencings = vec![fence];
                }
            } else if self.state.nodes[node].online
                && self.state.nodes[node].shutdown
                && !self.state.is_remote_kind(node)
            {
                let shutdown =
                    self.with_reason(|| Origin::Shutdown, |sched| sched.shutdown_op(node));
                if self.state.nodes[node].is_dc {
                    dc_action = Some(shutdown);
                } else {
                    shutdowns.push(shutdown);
                }
            }
            if unclean && !(have_managed && self.state.can_fence(Some(node))) {
                let text =
                    format!("Node {} is unclean but cannot be fenced", self.state.nodes[node].name);
                self.add_message(Severity::ConfigWarning, "schedule_fencing_and_shutdowns", text);
            }
        }
        if let Some(dc) = dc_action {
            if self.actions[dc].task == "do_shutdown" {
                for shutdown in shutdowns.iter().rev() {
                    self.relate(*shutdown, dc, rel::ORDERED);
                }
            }
            for fencing in fencings.iter().rev() {
                self.relate(*fencing, dc, rel::ORDERED);
            }
        }
    }

    fn shutdown_op(&mut self, node: NodeIx) -> ActIx {
        let key = eco_format!("do_shutdown-{}", self.state.nodes[node].name);
        let shutdown = self.action(None, &key, "do_shutdown", Some(node), false);
        self.actions[shutdown].meta.insert("op_no_wait".into(), "true".into());
        let all: Vec<ActIx> = self.actions.ids().rev().collect();
        for ix in all {
            let action = &self.actions[ix];
            let Some(rsc) = action.rsc else { continue };
            if action.node != Some(node) || action.task != "stop" {
                continue;
            }
            let r = &self.state.rscs[rsc];
            if r.maintenance || (!r.managed && !r.blocked) {
                continue;
            }
            self.actions[ix].flags &= !flag::OPTIONAL;
            let stop = End { rsc: Some(rsc), key: None, action: Some(ix) };
            let end = End { action: Some(shutdown), ..End::default() };
            self.order(stop, end, rel::ORDERED | rel::FIRST_BLOCKS_THEN);
        }
        shutdown
    }

    /// A guest node is fenced by recovering its launcher, so the fencing action is a pseudo action.
    fn fence_guest(&mut self, node: NodeIx) {
        let Some(launcher) = self.state.guest_launcher(node) else { return };
        let id = self.state.rscs[launcher].id.clone();
        let stop = self.newest_action(launcher, Some(&op_key(&id, "stop", 0)), None, None);
        let start = self.newest_action(launcher, Some(&op_key(&id, "start", 0)), None, None);
        let op = if start.is_some() { "reboot" } else { "off" };
        let fence = self.fence_op(node, Some(op), false, Some("guest is unclean"), false);
        self.actions[fence].flags &= !flag::OPTIONAL;
        self.actions[fence].flags |= flag::PSEUDO | flag::RUNNABLE;
        match stop {
            Some(stop) if self.actions[stop].not(flag::PSEUDO) => {
                self.relate(stop, fence, rel::FIRST_BLOCKS_THEN | rel::FIRST_IMPLIES_THEN);
            }
            Some(stop) => {
                let host = self.actions[stop].node;
                let name = host.map(|host| {
                    let action = self.state.options.fencing_action.clone();
                    eco_format!("stonith-{}-{action}", self.state.nodes[host].name)
                });
                if let Some(host_fence) = name.and_then(|key| self.singletons.get(&key).copied()) {
                    self.relate(
                        host_fence,
                        fence,
                        rel::FIRST_BLOCKS_THEN | rel::FIRST_IMPLIES_THEN,
                    );
                }
            }
            None => {
                if let Some(connection) = self.state.nodes[node].connection {
                    let key = op_key(&self.state.rscs[connection].id, "stop", 0);
                    if let Some(stop) = self.newest_action(connection, Some(&key), None, None) {
                        self.relate(stop, fence, rel::ORDERED);
                    }
                }
            }
        }
        self.order_vs_fencing(node, fence);
        self.order_after_launcher_probes(node, launcher);
    }

    /// The guest and its resources may be running on a node that has not been probed yet. Those
    /// resources must not start elsewhere until the launcher has been probed.
    fn order_after_launcher_probes(&mut self, guest: NodeIx, launcher: RscIx) {
        if !self.has_unprobed_node(launcher) {
            return;
        }
        for rsc in self.state.nodes[guest].running.clone() {
            let leaves = self.state.rscs[rsc].assigned.is_some_and(|placed| placed.node != guest);
            if leaves {
                self.order_tasks(launcher, "monitor", rsc, "start", rel::ORDERED);
            }
        }
    }

    /// Source: §10.1.
    fn order_vs_fencing(&mut self, node: NodeIx, fence: ActIx) {
        for top in self.state.top.clone() {
            self.order_tree_vs_fencing(top, node, fence);
        }
    }

    fn order_tree_vs_fencing(&mut self, rsc: RscIx, node: NodeIx, fence: ActIx) {
        if self.state.rscs[rsc].variant != Variant::Primitive {
            for child in self.state.rscs[rsc].children.clone() {
                self.order_tree_vs_fencing(child, node, fence);
            }
            return;
        }
        if !self.state.rscs[rsc].managed {
            return;
        }
        self.order_starts_vs_fencing(rsc, node, fence);
        self.order_stops_vs_fencing(rsc, node, fence);
    }

    fn order_starts_vs_fencing(&mut self, rsc: RscIx, node: NodeIx, fence: ActIx) {
        for ix in self.state.rscs[rsc].actions.clone().into_iter().rev() {
            match self.actions[ix].needs {
                Needs::Nothing => {}
                Needs::Fencing => {
                    self.relate(fence, ix, rel::ORDERED);
                }
                Needs::Quorum => {
                    let r = &self.state.rscs[rsc];
                    if self.actions[ix].task == "start"
                        && r.allowed.get(node).is_some()
                        && !self.is_known_on(rsc, node)
                        && !self.probes_launcher_through(rsc, node)
                    {
                        self.relate(fence, ix, rel::ORDERED | rel::FIRST_BLOCKS_THEN);
                    }
                }
            }
        }
    }

    /// Whether the guest's launcher will be probed through this connection. The probe precedes the
    /// fencing of the guest, so the connection must not wait for that fencing.
    fn probes_launcher_through(&self, connection: RscIx, guest: NodeIx) -> bool {
        let Some(launcher) = self.state.guest_launcher(guest) else { return false };
        let behind = self
            .state
            .nodes
            .ids()
            .find(|node| self.state.nodes[*node].connection == Some(connection));
        let probe = op_key(&self.state.rscs[launcher].id, "monitor", 0);
        behind.is_some_and(|node| !self.find_actions(launcher, &probe, Some(node)).is_empty())
    }

    /// Whether the resource's state on the node is known. Instances of an anonymous clone share
    /// probe results. Members of a cloned group do not, because the group may be only partly
    /// probed. This matches Pacemaker 2.1.5.
    fn is_known_on(&self, rsc: RscIx, node: NodeIx) -> bool {
        let known = |rsc: &RscIx| self.state.rscs[*rsc].probed.get(node).is_some();
        let siblings = self.state.rscs[rsc].parent.filter(|parent| {
            self.state.rscs[*parent].variant == Variant::Clone && !self.state.rscs[*parent].unique
        });
        known(&rsc)
            || siblings.is_some_and(|clone| self.state.rscs[clone].children.iter().any(known))
    }

    fn order_stops_vs_fencing(&mut self, rsc: RscIx, node: NodeIx, fence: ActIx) {
        let id = self.state.rscs[rsc].id.clone();
        let implicit = self.state.rscs[rsc].needs_fencing || self.state.is_guest(node);
        let bundled = self.state.is_bundled(rsc);
        let outer = self.state.top_below_bundle(rsc);
        let parent_stop = self.newest_action(outer, None, Some("stop"), None);
        for stop in self.find_actions(rsc, &op_key(&id, "stop", 0), Some(node)) {
            self.actions[stop].flags |= flag::PSEUDO | flag::RUNNABLE;
            if implicit {
                if !bundled {
                    self.relate(fence, stop, rel::GUEST_ALLOWED);
                }
                if let Some(parent_stop) = parent_stop {
                    self.relate(fence, parent_stop, rel::GUEST_ALLOWED);
                }
            }
            if self.state.rscs[rsc].notify {
                self.notify_after_fencing(rsc, fence);
            }
        }
        let n = &self.state.nodes[node];
        let lost = !n.online || n.unclean || self.state.rscs[rsc].failed;
        for demote in self.find_actions(rsc, &op_key(&id, "demote", 0), Some(node)) {
            if !lost {
                continue;
            }
            self.actions[demote].flags |= flag::PSEUDO | flag::RUNNABLE;
            if implicit && !bundled {
                self.relate(fence, demote, rel::ORDERED | rel::GUEST_ALLOWED);
            }
        }
    }
}
