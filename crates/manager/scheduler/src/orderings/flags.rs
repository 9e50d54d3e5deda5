//! Derives the flags of an action of a *collective* (a group, clone or bundle) from the actions of
//! its members.
//! Source: `spec/scheduler-actions.md` §11.4.

use ecow::EcoVec;

use crate::action::flag;
use crate::ids::{ActIx, NodeIx, RscIx};
use crate::model::Variant;
use crate::text::parse_op_key;
use crate::{Actions, Cluster};

/// Maps a completion such as `running` to its task, `start`.
pub(crate) fn base_task(task: &str) -> &str {
    match task {
        "running" => "start",
        "stopped" => "stop",
        "promoted" => "promote",
        "demoted" => "demote",
        other => other,
    }
}

/// Maps a task such as `start` to its completion, `running`.
pub(crate) fn completed_task(task: &str) -> Option<&'static str> {
    Some(match task {
        "start" | "running" => "running",
        "stop" | "stopped" => "stopped",
        "promote" | "promoted" => "promoted",
        "demote" | "demoted" => "demoted",
        _ => return None,
    })
}

impl Actions {
    /// The instances' task that corresponds to a collective's action. Primitives have no completion
    /// actions, so they use the base task.
    pub(crate) fn instance_task(&self, cluster: &Cluster, ix: ActIx) -> String {
        let action = &self[ix];
        let notified = matches!(action.task.as_str(), "notify" | "notified")
            .then(|| parse_op_key(&action.key))
            .flatten()
            .and_then(|(_, kind, _)| kind.split_once("_notify_"));
        let task = notified.map_or(action.task.as_str(), |(_, task)| task);
        let primitives = action.rsc.is_some_and(|rsc| {
            let r = &cluster.rscs[rsc];
            match r.variant {
                Variant::Bundle => true,
                _ => r.children.first().is_some_and(|child| cluster.is_primitive(*child)),
            }
        });
        if primitives { base_task(task).to_owned() } else { task.to_owned() }
    }

    /// The flags of an action, taking the members of a collective into account.
    pub(crate) fn effective_flags(
        &mut self,
        cluster: &Cluster,
        ix: ActIx,
        node: Option<NodeIx>,
    ) -> u32 {
        let Some(rsc) = self[ix].rsc else { return self[ix].flags };
        match cluster.rscs[rsc].variant {
            Variant::Primitive => self[ix].flags,
            Variant::Group => self.group_flags(cluster, rsc, ix, node),
            Variant::Clone => {
                let children = cluster.rscs[rsc].children.clone();
                self.collective_flags(cluster, &children, ix, node)
            }
            Variant::Bundle => {
                let task = self.instance_task(cluster, ix);
                let notify = matches!(self[ix].task.as_str(), "notify" | "notified");
                let inner = notify || matches!(task.as_str(), "promote" | "demote");
                let instances: EcoVec<RscIx> = match cluster.rscs[rsc].bundle.inner {
                    Some(clone) if inner => cluster.rscs[clone].children.clone(),
                    _ => cluster.rscs[rsc].bundle.replicas.iter().map(|r| r.container).collect(),
                };
                self.collective_flags(cluster, &instances, ix, node)
            }
        }
    }

    fn group_flags(
        &mut self,
        cluster: &Cluster,
        group: RscIx,
        ix: ActIx,
        node: Option<NodeIx>,
    ) -> u32 {
        let mut flags = flag::OPTIONAL | flag::RUNNABLE | flag::PSEUDO;
        let task = self[ix].task.clone();
        let base = base_task(&task).to_owned();
        for member in cluster.rscs[group].children.clone() {
            match self.newest(member, None, Some(&base), node) {
                Some(action) => {
                    let seen = self.effective_flags(cluster, action, node);
                    if flags & flag::OPTIONAL != 0 && seen & flag::OPTIONAL == 0 {
                        flags &= !flag::OPTIONAL;
                        self[ix].flags &= !flag::OPTIONAL;
                    }
                    if base != task && flags & flag::RUNNABLE != 0 && seen & flag::RUNNABLE == 0 {
                        flags &= !flag::RUNNABLE;
                        self[ix].flags &= !flag::RUNNABLE;
                    }
                }
                None if base != "stop" && base != "demote" => flags &= !flag::RUNNABLE,
                None => {}
            }
        }
        flags
    }

    /// The flags of a clone's or bundle's action: required if any instance's action is, and
    /// runnable if any instance's action is. Also clears flags of the action itself.
    pub(crate) fn collective_flags(
        &mut self,
        cluster: &Cluster,
        instances: &[RscIx],
        ix: ActIx,
        node: Option<NodeIx>,
    ) -> u32 {
        let mut flags = flag::OPTIONAL | flag::RUNNABLE | flag::PSEUDO;
        let task = self.instance_task(cluster, ix);
        let mut any_runnable = false;
        for instance in instances {
            let at = if cluster.is_primitive(*instance) { node } else { None };
            let Some(action) = self.newest(*instance, None, Some(&task), at) else {
                continue;
            };
            let seen = self.effective_flags(cluster, action, node);
            if flags & flag::OPTIONAL != 0 && seen & flag::OPTIONAL == 0 {
                flags &= !flag::OPTIONAL;
                self[ix].flags &= !flag::OPTIONAL;
            }
            any_runnable |= seen & flag::RUNNABLE != 0;
        }
        if !any_runnable {
            flags &= !flag::RUNNABLE;
            if node.is_none() {
                self[ix].flags &= !flag::RUNNABLE;
            }
        }
        flags
    }

    /// The flags to use in a relation with an action on `node`. A clone's action counts as runnable
    /// if it can run on any node.
    pub(crate) fn flags_for_relation(
        &mut self,
        cluster: &Cluster,
        ix: ActIx,
        node: Option<NodeIx>,
    ) -> u32 {
        let Some(rsc) = self[ix].rsc else { return self[ix].flags };
        let flags = self.effective_flags(cluster, ix, None);
        if node.is_none() || cluster.rscs[rsc].variant != Variant::Clone {
            return flags;
        }
        let on_node = self.effective_flags(cluster, ix, node);
        if flags & flag::RUNNABLE != 0 && on_node & flag::RUNNABLE == 0 {
            return on_node | flag::RUNNABLE;
        }
        on_node
    }
}
