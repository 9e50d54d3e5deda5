//! Placing the parts of a bundle. Source: `spec/scheduler-placement.md` §9.

use super::stable_sort;
use crate::Scheduler;
use crate::constraints::Colocation;
use crate::ids::{NodeIx, RscIx};
use crate::model::Role;
use crate::score::INFINITY;
use crate::trace::Source;

impl Scheduler {
    pub(crate) fn assign_bundle(
        &mut self,
        bundle: RscIx,
        _prefer: Option<NodeIx>,
        stop_if_fail: bool,
    ) -> Option<NodeIx> {
        // A repeated call keeps the assignments, but outputs the scores again. A cycle of
        // colocations ends at the containers, which are skipped while they are being assigned.
        self.assignments.set_assigning(bundle, true);
        self.show_scores(bundle, "pcmk__bundle_assign");
        let replicas = self.cluster.rscs[bundle].bundle.replicas.clone();
        let mut containers: Vec<RscIx> = replicas.iter().map(|r| r.container).collect();
        stable_sort(&mut containers, &mut |a, b| self.cmp_instances(a, b));
        let (max, per_host) = (
            self.cluster.rscs[bundle].bundle.replicas_max,
            self.cluster.rscs[bundle].bundle.replicas_per_host,
        );
        self.assign_instances(bundle, &containers, max, per_host);
        for replica in &replicas {
            if let Some(ip) = replica.ip {
                self.assign(ip, None, stop_if_fail);
            }
            let host = self.assignments.node(replica.container);
            if let Some(remote) = replica.remote {
                if let Some(host) = host
                    && self.cluster.is_remote_kind(host)
                    && let Some(connection) = self.cluster.nodes[host].connection
                {
                    self.new_colocation(Colocation {
                        id: "#replica-remote-with-host-remote".into(),
                        dependent: remote,
                        primary: connection,
                        score: INFINITY,
                        dependent_role: Role::Unknown,
                        primary_role: Role::Unknown,
                        node_attribute: "#uname".into(),
                        explicit: true,
                        influence: true,
                    });
                }
                self.assign(remote, None, stop_if_fail);
            }
            if let (Some(child), Some(own)) = (replica.child, replica.node) {
                self.assign_replica_child(child, own, stop_if_fail);
            }
        }
        if let Some(inner) = self.cluster.rscs[bundle].bundle.inner {
            for node in self.cluster.in_order(&self.cluster.rscs[inner].allowed) {
                let own = replicas.iter().any(|r| r.node == Some(node));
                if let Some(entry) = self.cluster.rscs[inner].allowed.get_mut(node) {
                    entry.score = if own { 0 } else { -INFINITY };
                }
            }
            self.trace_scores(inner, |_| Source::Container);
            self.assign(inner, None, stop_if_fail);
        }
        self.assignments.set_open(bundle, false);
        self.assignments.set_assigning(bundle, false);
        None
    }

    /// Assigns the resource inside a replica's container. It may run only on `own`, the replica's
    /// bundle node.
    fn assign_replica_child(&mut self, child: RscIx, own: NodeIx, stop_if_fail: bool) {
        for node in self.cluster.in_order(&self.cluster.rscs[child].allowed) {
            if node != own {
                if let Some(entry) = self.cluster.rscs[child].allowed.get_mut(node) {
                    entry.score = -INFINITY;
                }
            } else if self.threshold_reached(child, node).is_none()
                && let Some(entry) = self.cluster.rscs[child].allowed.get_mut(node)
            {
                entry.score = INFINITY;
            }
        }
        self.trace_scores(child, |_| Source::Container);
        let Some(inner) = self.cluster.rscs[child].parent else { return };
        self.assignments.set_assigning(inner, true);
        self.assign(child, Some(own), stop_if_fail);
        self.assignments.set_assigning(inner, false);
    }
}
