//! Applies the relations of clones and bundles (*collectives*) to their instances, pairwise if they
//! are interleaved.
//! Source: `spec/scheduler-actions.md` §11.5, last paragraph.

use ecow::EcoVec;

use super::update::{FIRST, THEN};
use crate::Scheduler;
use crate::action::{flag, rel};
use crate::ids::{ActIx, NodeIx, RscIx};
use crate::model::{Role, Variant};
use crate::trace::DecisionKind;

impl Scheduler {
    fn collective_instances(&self, rsc: RscIx) -> EcoVec<RscIx> {
        match self.cluster.rscs[rsc].variant {
            Variant::Bundle => {
                self.cluster.rscs[rsc].bundle.replicas.iter().map(|r| r.container).collect()
            }
            _ => self.cluster.rscs[rsc].children.clone(),
        }
    }

    fn relation_interleaves(&self, first: ActIx, then: ActIx) -> bool {
        let (Some(a), Some(b)) = (self.actions[first].rsc, self.actions[then].rsc) else {
            return false;
        };
        if a == b
            || self.cluster.rscs[a].variant < Variant::Clone
            || self.cluster.rscs[b].variant < Variant::Clone
        {
            return false;
        }
        let rsc = if matches!(self.actions[then].task.as_str(), "stop" | "demote") { a } else { b };
        self.meta_is_true(rsc, "interleave")
    }

    /// [`Self::update_pair`] for a clone or bundle, with the same parameters and result.
    pub(crate) fn update_collective(
        &mut self,
        first: ActIx,
        then: ActIx,
        node: Option<NodeIx>,
        flags: u32,
        filter: u32,
        kind: u32,
    ) -> u8 {
        if self.relation_interleaves(first, then) {
            return self.update_interleaved(first, then, node, filter, kind);
        }
        let Some(rsc) = self.actions[then].rsc else { return 0 };
        let mut changed = self.update_base(first, then, flags, filter, kind);
        let task = self.actions[then].task.clone();
        for instance in self.collective_instances(rsc) {
            let Some(action) = self.actions.newest(instance, None, Some(&task), node) else {
                continue;
            };
            if self.actions.effective_flags(&self.cluster, action, node) & flag::RUNNABLE == 0 {
                continue;
            }
            let change = self.update_pair(instance, first, action, node, flags, filter, kind);
            if change & THEN != 0 {
                self.update_following(action);
            }
            changed |= change;
        }
        changed
    }

    /// Maps a replica's container to the resource inside it, for tasks that this resource performs.
    /// `is_first` is true for the `first` side of the relation.
    fn acting_resource(&self, instance: RscIx, task: &str, is_first: bool) -> RscIx {
        if !self.cluster.rscs[instance].replica_container {
            return instance;
        }
        let inner = if is_first {
            // Successors wait for the service inside the container, except when it stops.
            !matches!(task, "stop" | "stopped")
        } else {
            matches!(task, "promote" | "promoted" | "demote" | "demoted")
        };
        if !inner {
            return instance;
        }
        self.cluster.rscs[instance]
            .parent
            .and_then(|bundle| {
                self.cluster.rscs[bundle].bundle.replicas.iter().find(|r| r.container == instance)
            })
            .and_then(|replica| replica.child)
            .unwrap_or(instance)
    }

    fn instance_action(
        &self,
        ix: ActIx,
        instance: RscIx,
        task: &str,
        node: Option<NodeIx>,
        is_first: bool,
    ) -> Option<ActIx> {
        let rsc = self.acting_resource(instance, &self.actions[ix].task, is_first);
        self.actions.newest(rsc, None, Some(task), node)
    }

    /// Relates each instance of the `then` resource to the instance of the `first` resource on the
    /// same node. An instance that requires such a partner and has none is unassigned.
    fn update_interleaved(
        &mut self,
        first: ActIx,
        then: ActIx,
        node: Option<NodeIx>,
        filter: u32,
        kind: u32,
    ) -> u8 {
        let (Some(first_rsc), Some(then_rsc)) = (self.actions[first].rsc, self.actions[then].rsc)
        else {
            return 0;
        };
        let key = &self.actions[first].key;
        // After a stop or demotion, instances are paired by their current node, not the next.
        let current = key.ends_with("_stopped_0") || key.ends_with("_demoted_0");
        let first_task = self.actions.instance_task(&self.cluster, first);
        let then_task = self.actions[then].task.clone();
        let mut changed = 0;
        for then_instance in self.collective_instances(then_rsc) {
            let found = self.compatible_instance(then_instance, first_rsc, Role::Unknown, current);
            let Some(first_instance) = found else {
                if !current
                    && kind & (rel::FIRST_BLOCKS_THEN | rel::FIRST_IMPLIES_THEN) != 0
                    && self.assign_to(then_instance, None, true, true)
                {
                    self.trace_decision(
                        then_instance,
                        DecisionKind::NoInterleavedInstance(first_rsc),
                        &[],
                        None,
                        None,
                    );
                    changed |= THEN;
                }
                continue;
            };
            let Some(a) = self.instance_action(first, first_instance, &first_task, None, true)
            else {
                continue;
            };
            let Some(b) = self.instance_action(then, then_instance, &then_task, None, false) else {
                continue;
            };
            self.trace_relation_moved((first, then), (a, b));
            if self.relate(a, b, kind) {
                changed |= FIRST | THEN;
            }
            let seen = self.actions.effective_flags(&self.cluster, a, node);
            changed |= self.update_pair(then_instance, a, b, node, seen, filter, kind);
        }
        changed
    }
}
