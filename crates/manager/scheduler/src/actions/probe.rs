//! Schedules probes wherever the state of a resource on a node is unknown.
//! Source: `spec/scheduler-actions.md` §5.
//!
//! A *launcher* is the virtual machine or container resource that provides a guest node.

use crate::Scheduler;
use crate::action::{End, flag, rel};
use crate::deferred::LateOrdering;
use crate::ids::{ActIx, NodeIx, ProbeMode, RscIx};
use crate::model::{Resource, Role, Variant};
use crate::text::op_key;
use crate::trace::Origin;

impl Scheduler {
    pub(crate) fn schedule_probes(&mut self) {
        // Most actions of a large transition are probes, so reserve space for them up front.
        let missing =
            self.cluster.node_order.iter().filter(|node| self.cluster.nodes[**node].online).map(
                |node| {
                    let unknown = |r: &&Resource| {
                        r.variant == Variant::Primitive && r.probed.get(*node).is_none()
                    };
                    self.cluster.rscs.iter().filter(unknown).count()
                },
            );
        let missing = missing.sum();
        self.actions.reserve(missing);
        self.orderings.reserve(2 * missing);
        for node in self.cluster.node_order.clone() {
            if !self.cluster.nodes[node].online {
                if self.cluster.is_remote_node(node) && self.connection_failed(node) {
                    self.fence_node(node, "the connection is unrecoverable", false);
                }
                continue;
            }
            if self.cluster.nodes[node].unclean || !self.cluster.nodes[node].probes_allowed {
                continue;
            }
            for rsc in self.cluster.top.clone() {
                self.probe(rsc, node);
            }
        }
    }

    /// Returns true if a probe was created for the resource or a descendant.
    fn probe(&mut self, rsc: RscIx, node: NodeIx) -> bool {
        match self.cluster.rscs[rsc].variant {
            Variant::Primitive => self.create_probe(rsc, node),
            Variant::Group => self.probe_all(rsc, node),
            Variant::Clone => self.probe_clone(rsc, node),
            Variant::Bundle => self.probe_bundle(rsc, node),
        }
    }

    fn probe_all(&mut self, rsc: RscIx, node: NodeIx) -> bool {
        let mut any = false;
        for child in self.cluster.rscs[rsc].children.clone() {
            any |= self.probe(child, node);
        }
        any
    }

    fn probe_clone(&mut self, clone: RscIx, node: NodeIx) -> bool {
        if self.cluster.rscs[clone].exclusive_probes {
            let exclusive = self.cluster.rscs[clone]
                .allowed
                .get(node)
                .is_some_and(|entry| entry.probe_mode == ProbeMode::Exclusive);
            if !exclusive {
                self.cluster.rscs[clone].allowed.remove(node);
                return false;
            }
        }
        self.sort_children_by_number(clone);
        if self.cluster.rscs[clone].unique {
            return self.probe_all(clone, node);
        }
        let children = self.cluster.rscs[clone].children.clone();
        let known = |child: &RscIx| {
            self.cluster.tree(*child).iter().any(|r| {
                self.cluster.rscs[*r].variant == Variant::Primitive
                    && self.cluster.rscs[*r].probed.get(node).is_some()
            })
        };
        // One instance of an anonymous clone is probed on behalf of all.
        let chosen = children
            .iter()
            .find(|child| known(child))
            .or_else(|| {
                children
                    .iter()
                    .find(|c| self.assignments.single_node(&self.cluster, **c) == Some(node))
            })
            .or(children.first())
            .copied();
        chosen.is_some_and(|child| self.probe(child, node))
    }

    fn probe_bundle(&mut self, bundle: RscIx, node: NodeIx) -> bool {
        let mut any = false;
        let replicas = self.cluster.rscs[bundle].bundle.replicas.clone();
        for replica in &replicas {
            if let Some(ip) = replica.ip {
                any |= self.probe(ip, node);
            }
            if let Some(child) = replica.child
                && replica.node == Some(node)
            {
                any |= self.probe(child, node);
            }
            if self.probe(replica.container, node) {
                any = true;
                if self.cluster.rscs[bundle].bundle.replicas_per_host == 1 {
                    for other in &replicas {
                        if other.container != replica.container {
                            self.order_tasks(
                                replica.container,
                                "monitor",
                                other.container,
                                "start",
                                rel::ORDERED | rel::IF_ON_SAME_NODE,
                            );
                        }
                    }
                }
            }
            if let Some(remote) = replica.remote
                && self.probe(remote, node)
            {
                any = true;
                let key = op_key(&self.cluster.rscs[remote].id, "monitor", 0);
                if let Some(probe) = self.actions.newest(remote, Some(&key), None, Some(node)) {
                    let start = op_key(&self.cluster.rscs[replica.container].id, "start", 0);
                    self.order(
                        End::key(replica.container, start),
                        End { action: Some(probe), ..End::default() },
                        rel::NESTED_REMOTE_PROBE,
                    );
                }
            }
        }
        any
    }

    /// Whether some online cluster node has not been probed for the resource yet.
    pub(crate) fn has_unprobed_node(&self, rsc: RscIx) -> bool {
        let probed = &self.cluster.rscs[rsc].probed;
        let is_probed =
            |node: NodeIx| self.cluster.is_remote_kind(node) || probed.get(node).is_some();
        self.cluster.nodes.ids().any(|node| self.cluster.nodes[node].online && !is_probed(node))
    }

    /// The task that would conflict with a copy of the resource that is running undetected in the
    /// guest.
    fn task_unsafe_until_probed(&self, rsc: RscIx, guest: NodeIx) -> Option<&'static str> {
        let outer = self.cluster.top_below_bundle(rsc);
        let o = &self.cluster.rscs[outer];
        if o.variant == Variant::Clone && !o.unique {
            // Instances are made to run on several nodes, unless the clone allows only one.
            if o.clone.clone_max <= 1 {
                return Some("start");
            }
            let will_be_promoted =
                |leaf: RscIx| self.cluster.rscs[leaf].next_role == Role::Promoted;
            let promotes =
                o.promotable && self.cluster.leaves(outer).into_iter().any(will_be_promoted);
            return promotes.then_some("promote");
        }
        let is_healthy = |node: &NodeIx| {
            let node = &self.cluster.nodes[*node];
            node.online && !node.unclean
        };
        let starts_elsewhere = self.assignments.node(rsc).is_some_and(|assigned| assigned != guest)
            && !self.cluster.rscs[rsc].active.iter().any(is_healthy);
        starts_elsewhere.then_some("start")
    }

    /// Whether the guest's launcher will be stopped, recovered or moved.
    fn guest_will_stop(&self, node: NodeIx, launcher: RscIx) -> bool {
        let n = &self.cluster.nodes[node];
        let l = &self.cluster.rscs[launcher];
        let moving =
            self.assignments.node(launcher).is_some_and(|assigned| !l.active.contains(&assigned));
        n.remote_reset || n.unclean || l.failed || l.next_role == Role::Stopped || moving
    }

    fn create_probe(&mut self, rsc: RscIx, node: NodeIx) -> bool {
        let outer = self.cluster.top_below_bundle(rsc);
        let top = if self.cluster.rscs[outer].variant == Variant::Clone { outer } else { rsc };
        let r = &self.cluster.rscs[rsc];
        if self.cluster.is_remote_kind(node) {
            let guest_on_guest = self.cluster.is_guest(node)
                && r.launched.iter().any(|l| self.cluster.rscs[*l].is_connection);
            if r.fence_device || guest_on_guest || r.is_connection {
                return false;
            }
        }
        if (r.launcher.is_some() && !r.is_connection) || r.removed || r.probed.get(node).is_some() {
            return false;
        }
        let entry = r.allowed.get(node).copied();
        if r.exclusive_probes || self.cluster.rscs[outer].exclusive_probes {
            let Some(entry) = entry else { return false };
            if entry.probe_mode != ProbeMode::Exclusive {
                return false;
            }
        }
        if entry.unwrap_or(self.cluster.nodes[node].base).probe_mode == ProbeMode::Never {
            return false;
        }
        if let Some(launcher) = self.cluster.guest_launcher(node) {
            if self.cluster.rscs[launcher].orig_role == Role::Stopped {
                let unprobed = self.assignments.node(launcher).is_some_and(|assigned| {
                    self.cluster.rscs[launcher].probed.get(assigned).is_none()
                });
                if unprobed {
                    self.order_tasks(launcher, "monitor", outer, "start", rel::ORDERED);
                } else if !self.cluster.is_bundle_node(node)
                    && self.has_unprobed_node(launcher)
                    && let Some(task) = self.task_unsafe_until_probed(rsc, node)
                {
                    let (first, then) = ((launcher, "monitor"), (outer, task));
                    self.deferred.order(LateOrdering::Precaution {
                        first,
                        then,
                        origin: Origin::Probe,
                    });
                }
                return false;
            }
            if self.guest_will_stop(node, launcher) {
                self.order_tasks(launcher, "stop", outer, "start", rel::ORDERED);
                return false;
            }
        }
        let probe = self.task_action(rsc, "monitor", Some(node), false);
        self.actions[probe].flags &= !flag::OPTIONAL;
        self.order_after_unfencing(rsc, node, probe, rel::ORDERED);
        let r = &self.cluster.rscs[rsc];
        // The expected exit status: 7 is "not running", 8 is "promoted", and the default is 0.
        let target = if !r.active.contains(&node) {
            Some("7")
        } else if r.orig_role == Role::Promoted {
            Some("8")
        } else {
            None
        };
        if let Some(target) = target {
            self.actions.expect_result(rsc, probe, target);
        }
        let mut flags = rel::ORDERED;
        if self.actions[probe].not(flag::RUNNABLE) && self.cluster.rscs[top].active.is_empty() {
            flags |= rel::FIRST_BLOCKS_THEN;
        }
        let start = self.actions.task_key(top, "start");
        let reload = self.actions.task_key(top, "reload-agent");
        let first = End { action: Some(probe), ..End::default() };
        self.order(first.clone(), End::key(top, start), flags);
        self.order(first, End::key(top, reload), rel::ORDERED);
        let member = &self.cluster.nodes[node];
        if member.pending && member.never_joined && self.cluster.rscs[top].promotable {
            self.hold_promotions(top, probe);
        }
        true
    }

    /// The member of this probe may have a promoted instance, for example from a stop of all nodes
    /// in maintenance. Pacemaker holds only the starts.
    fn hold_promotions(&mut self, clone: RscIx, probe: ActIx) {
        let instances = self.cluster.leaves(clone);
        for rsc in instances.into_iter().chain([clone]) {
            if self.cluster.rscs[rsc].orig_role != Role::Promoted {
                let first = End { action: Some(probe), ..End::default() };
                let promote = op_key(&self.cluster.rscs[rsc].id, "promote", 0);
                self.order(first, End::key(rsc, promote), rel::ORDERED | rel::FIRST_BLOCKS_THEN);
            }
        }
    }

    /// Orders unfencing of a node before an action that needs it.
    pub(crate) fn order_after_unfencing(
        &mut self,
        rsc: RscIx,
        node: NodeIx,
        action: ActIx,
        flags: u32,
    ) {
        let r = &self.cluster.rscs[rsc];
        if !((r.fence_device && self.unfencing_enabled) || r.needs_unfencing) {
            return;
        }
        let unfence = self.fence_op(node, Some("on"), true, None, false);
        self.relate(unfence, action, flags);
        let fenced = self.cluster.nodes[node].attrs.get("#node-unfenced").is_none_or(|v| v == "0");
        if fenced {
            let reason =
                format!("required by {} {}", self.cluster.rscs[rsc].id, self.actions[action].task);
            self.trigger_unfencing(None, node, &reason);
        }
    }
}
