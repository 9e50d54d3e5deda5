//! Schedules fencing and clean shutdowns of nodes. Source: `spec/scheduler-actions.md` §10.
//!
//! A *launcher* is the virtual machine or container resource that provides a guest node.

use ecow::eco_format;

use crate::Scheduler;
use crate::action::{End, Needs, flag, rel};
use crate::deferred::LateOrdering;
use crate::ids::{ActIx, NodeIx, RscIx};
use crate::model::{Severity, Variant};
use crate::options::NoQuorum;
use crate::text::op_key;
use crate::trace::Origin;

impl Scheduler {
    pub(crate) fn schedule_fencing_and_shutdowns(&mut self) {
        let have_managed = self.cluster.manages_any();
        if !have_managed {
            let text = "No fencing will be done until there are resources to manage";
            self.cluster.add_message(Severity::Notice, "schedule_fencing_and_shutdowns", text);
        }
        let (mut fencings, mut shutdowns): (Vec<ActIx>, Vec<ActIx>) = (Vec::new(), Vec::new());
        let mut dc_action = None;
        for node in self.cluster.node_order.clone() {
            if self.cluster.is_guest(node) {
                if self.cluster.nodes[node].remote_reset
                    && have_managed
                    && self.cluster.can_fence(Some(node))
                {
                    self.fence_guest(node);
                }
                continue;
            }
            let unclean = self.cluster.nodes[node].unclean;
            if unclean && have_managed && self.cluster.can_fence(Some(node)) {
                let fence = self.fence_op(node, None, false, Some("node is unclean"), false);
                self.order_vs_fencing(node, fence);
                if self.cluster.nodes[node].is_dc {
                    dc_action = Some(fence);
                } else if self.cluster.options.concurrent_fencing {
                    fencings.push(fence);
                } else {
                    if let Some(previous) = fencings.last() {
                        self.relate(*previous, fence, rel::ORDERED);
                    }
                    fencings = vec![fence];
                }
            } else if self.cluster.nodes[node].online
                && self.cluster.nodes[node].shutdown
                && !self.cluster.is_remote_kind(node)
            {
                if self.must_stay_for_sbd(node) {
                    let text = format!(
                        "Not shutting down {} until it has quorum or is reset: sbd would stop, and \
                         its unmanaged resources could run twice. Stop them and refresh them, or \
                         confirm that the lost nodes are off",
                        self.cluster.nodes[node].name
                    );
                    let origin = "schedule_fencing_and_shutdowns";
                    self.cluster.add_message(Severity::Notice, origin, text);
                    continue;
                }
                let shutdown =
                    self.with_origin(|| Origin::Shutdown, |sched| sched.shutdown_op(node));
                if self.cluster.nodes[node].is_dc {
                    dc_action = Some(shutdown);
                } else {
                    shutdowns.push(shutdown);
                }
            }
            if unclean && !(have_managed && self.cluster.can_fence(Some(node))) {
                let text = format!(
                    "Node {} is unclean but cannot be fenced",
                    self.cluster.nodes[node].name
                );
                self.cluster.add_message(
                    Severity::ConfigWarning,
                    "schedule_fencing_and_shutdowns",
                    text,
                );
            }
        }
        // The DC is fenced or shut down last, because it runs the transition.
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

    /// sbd does not reset a node after a clean shutdown. Lost nodes may have quorum and rely on
    /// that reset, and cannot learn that unmanaged resources would stay active.
    fn must_stay_for_sbd(&self, node: NodeIx) -> bool {
        let cluster = &self.cluster;
        let is_lost = |it: NodeIx| {
            let other = &cluster.nodes[it];
            other.expected_up && !other.online && !cluster.is_remote_kind(it)
        };
        let stays_active = |rsc: &RscIx| {
            let r = &cluster.rscs[*rsc];
            !r.fence_device && (r.maintenance || !r.managed)
        };
        cluster.options.have_watchdog
            && cluster.options.fencing
            && !cluster.quorate
            && cluster.options.no_quorum != NoQuorum::Ignore
            && cluster.nodes.ids().any(is_lost)
            && cluster.nodes[node].running.iter().any(stays_active)
    }

    /// Creates the shutdown action of a node, ordered after the stops of its resources.
    fn shutdown_op(&mut self, node: NodeIx) -> ActIx {
        let key = eco_format!("do_shutdown-{}", self.cluster.nodes[node].name);
        let shutdown = self.action(None, &key, "do_shutdown", Some(node), false);
        self.actions[shutdown].meta.insert("op_no_wait".into(), "true".into());
        let all: Vec<ActIx> = self.actions.ids().rev().collect();
        for ix in all {
            let action = &self.actions[ix];
            let Some(rsc) = action.rsc else { continue };
            if action.node != Some(node) || action.task != "stop" {
                continue;
            }
            let r = &self.cluster.rscs[rsc];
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
        let Some(launcher) = self.cluster.guest_launcher(node) else { return };
        let id = self.cluster.rscs[launcher].id.clone();
        let stop = self.actions.newest(launcher, Some(&op_key(&id, "stop", 0)), None, None);
        let start = self.actions.newest(launcher, Some(&op_key(&id, "start", 0)), None, None);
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
                    let action = self.cluster.options.fencing_action.clone();
                    eco_format!("stonith-{}-{action}", self.cluster.nodes[host].name)
                });
                if let Some(host_fence) = name.and_then(|key| self.actions.singleton(&key)) {
                    self.relate(
                        host_fence,
                        fence,
                        rel::FIRST_BLOCKS_THEN | rel::FIRST_IMPLIES_THEN,
                    );
                }
            }
            None => {
                if let Some(connection) = self.cluster.nodes[node].connection {
                    let key = op_key(&self.cluster.rscs[connection].id, "stop", 0);
                    if let Some(stop) = self.actions.newest(connection, Some(&key), None, None) {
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
        for rsc in self.cluster.nodes[guest].running.clone() {
            let moves_away = self.assignments.node(rsc).is_some_and(|assigned| assigned != guest);
            if moves_away {
                let (first, then) = ((launcher, "monitor"), (rsc, "start"));
                self.deferred.order(LateOrdering::Precaution {
                    first,
                    then,
                    origin: Origin::Probe,
                });
            }
        }
    }

    /// Orders the actions of all managed resources relative to the fencing of a node. Source:
    /// §10.1.
    fn order_vs_fencing(&mut self, node: NodeIx, fence: ActIx) {
        for top in self.cluster.top.clone() {
            self.order_tree_vs_fencing(top, node, fence);
        }
    }

    fn order_tree_vs_fencing(&mut self, rsc: RscIx, node: NodeIx, fence: ActIx) {
        if self.cluster.rscs[rsc].variant != Variant::Primitive {
            for child in self.cluster.rscs[rsc].children.clone() {
                self.order_tree_vs_fencing(child, node, fence);
            }
            return;
        }
        if !self.cluster.rscs[rsc].managed {
            return;
        }
        self.order_starts_vs_fencing(rsc, node, fence);
        self.order_stops_vs_fencing(rsc, node, fence);
    }

    fn order_starts_vs_fencing(&mut self, rsc: RscIx, node: NodeIx, fence: ActIx) {
        for ix in self.actions.of(rsc).to_vec().into_iter().rev() {
            match self.actions[ix].needs {
                Needs::Nothing => {}
                Needs::Fencing => {
                    self.relate(fence, ix, rel::ORDERED);
                }
                Needs::Quorum => {
                    let r = &self.cluster.rscs[rsc];
                    let may_be_there = self.actions[ix].task == "start"
                        && r.allowed.get(node).is_some()
                        && !self.is_known_on(rsc, node);
                    if may_be_there && self.probes_launcher_through(rsc, node) {
                        self.deferred.order(LateOrdering::StartAfterFencing { fence, start: ix });
                    } else if may_be_there {
                        self.relate(fence, ix, rel::ORDERED | rel::FIRST_BLOCKS_THEN);
                    }
                }
            }
        }
    }

    /// Whether the guest's launcher will be probed on the remote node of this connection. The
    /// fencing of the guest may have to wait for that probe, so the connection's start must not
    /// wait for the fencing.
    fn probes_launcher_through(&self, connection: RscIx, guest: NodeIx) -> bool {
        let launcher = self.cluster.guest_launcher(guest);
        let Some(launcher) = launcher.filter(|it| self.cluster.rscs[*it].managed) else {
            return false;
        };
        let behind = self
            .cluster
            .nodes
            .ids()
            .find(|node| self.cluster.nodes[*node].connection == Some(connection));
        let probe = op_key(&self.cluster.rscs[launcher].id, "monitor", 0);
        behind.is_some_and(|node| !self.actions.find(launcher, &probe, Some(node)).is_empty())
    }

    /// Whether the resource's state on the node is known. Instances of an anonymous clone share
    /// probe results. Members of a cloned group do not, because the group may be only partly
    /// probed. This matches Pacemaker 2.1.5.
    fn is_known_on(&self, rsc: RscIx, node: NodeIx) -> bool {
        let known = |rsc: &RscIx| self.cluster.rscs[*rsc].probed.get(node).is_some();
        let siblings = self.cluster.rscs[rsc].parent.filter(|parent| {
            self.cluster.rscs[*parent].variant == Variant::Clone
                && !self.cluster.rscs[*parent].unique
        });
        known(&rsc)
            || siblings.is_some_and(|clone| self.cluster.rscs[clone].children.iter().any(known))
    }

    /// Turns stops and demotions on the fenced node into pseudo actions, because fencing implies
    /// them.
    fn order_stops_vs_fencing(&mut self, rsc: RscIx, node: NodeIx, fence: ActIx) {
        let id = self.cluster.rscs[rsc].id.clone();
        // The stop counts as complete only after the fencing.
        let implicit = self.cluster.rscs[rsc].needs_fencing || self.cluster.is_guest(node);
        let bundled = self.cluster.is_bundled(rsc);
        let outer = self.cluster.top_below_bundle(rsc);
        let parent_stop = self.actions.newest(outer, None, Some("stop"), None);
        for stop in self.actions.find(rsc, &op_key(&id, "stop", 0), Some(node)) {
            self.actions[stop].flags |= flag::PSEUDO | flag::RUNNABLE;
            if implicit {
                if !bundled {
                    self.relate(fence, stop, rel::GUEST_ALLOWED);
                }
                if let Some(parent_stop) = parent_stop {
                    self.relate(fence, parent_stop, rel::GUEST_ALLOWED);
                }
            }
            if self.cluster.rscs[rsc].notify {
                self.notify_after_fencing(rsc, node, fence);
            }
        }
        let n = &self.cluster.nodes[node];
        let lost = !n.online || n.unclean || self.cluster.rscs[rsc].failed;
        for demote in self.actions.find(rsc, &op_key(&id, "demote", 0), Some(node)) {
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
