//! Pseudo actions of groups, clones and bundles. Source: `spec/scheduler-actions.md` §7.2.

use crate::Scheduler;
use crate::action::{NotifySet, flag, rel};
use crate::ids::RscIx;
use crate::model::Variant;

/// The combined activity of all instances of a clone or bundle.
#[derive(Default)]
struct InstanceActivity {
    starting: bool,
    stopping: bool,
    active: bool,
    restarting: bool,
}

impl Scheduler {
    pub(crate) fn create_group(&mut self, group: RscIx) {
        for member in self.cluster.rscs[group].children.clone() {
            self.create_actions(member);
        }
        for task in ["start", "running", "stop", "stopped"] {
            self.pseudo_action(group, task, true, true);
        }
        if self.meta_is_true(group, "promotable") {
            for task in ["demote", "demoted", "promote", "promoted"] {
                self.pseudo_action(group, task, true, true);
            }
        }
    }

    fn add_instance_activity(&self, instance: RscIx, activity: &mut InstanceActivity) {
        for leaf in self.cluster.leaves(instance) {
            let (mut starting, mut stopping) = (false, false);
            activity.active |= !self.cluster.rscs[leaf].active.is_empty();
            for ix in self.actions.of(leaf) {
                let action = &self.actions[*ix];
                if action.is(flag::OPTIONAL) {
                    continue;
                }
                match action.task.as_str() {
                    "start" if action.is(flag::RUNNABLE) => starting = true,
                    "stop" if action.is(flag::PSEUDO | flag::RUNNABLE) => stopping = true,
                    _ => {}
                }
            }
            activity.starting |= starting;
            activity.stopping |= stopping;
            activity.restarting |= starting && stopping;
        }
    }

    /// Creates the actions of the instances, and the start and stop pseudo actions of their clone
    /// or bundle.
    fn create_instances(&mut self, collective: RscIx, instances: &[RscIx]) {
        let mut activity = InstanceActivity::default();
        for instance in instances {
            self.create_actions(*instance);
            self.add_instance_activity(*instance, &mut activity);
        }
        let start = self.pseudo_action(collective, "start", !activity.starting, true);
        let started = self.pseudo_action(collective, "running", !activity.starting, false);
        self.actions.set_top_priority(started);
        if activity.active || activity.starting {
            self.actions[started].flags |= flag::RUNNABLE;
        }
        let stop = self.pseudo_action(collective, "stop", !activity.stopping, true);
        let stopped = self.pseudo_action(collective, "stopped", !activity.stopping, true);
        self.actions.set_top_priority(stopped);
        if !activity.restarting {
            self.actions[stop].flags |= flag::MIGRATABLE;
        }
        if self.cluster.rscs[collective].variant == Variant::Clone {
            self.create_start_stop_notifications(collective, start, started, stop, stopped);
        }
    }

    pub(crate) fn create_clone(&mut self, clone: RscIx) {
        let children = self.cluster.rscs[clone].children.clone();
        self.create_instances(clone, &children);
        if self.cluster.rscs[clone].promotable {
            self.create_promotable(clone);
        }
    }

    /// Creates the promote and demote pseudo actions of a clone, and orders its notifications.
    fn create_promotable(&mut self, clone: RscIx) {
        let (mut promoting, mut demoting) = (false, false);
        for child in self.cluster.rscs[clone].children.clone() {
            self.create_actions(child);
            for leaf in self.cluster.leaves(child) {
                for ix in self.actions.of(leaf) {
                    let action = &self.actions[*ix];
                    if action.not(flag::OPTIONAL) {
                        promoting |= action.task == "promote";
                        demoting |= action.task == "demote";
                    }
                }
            }
        }
        let promote = self.pseudo_action(clone, "promote", !promoting, true);
        let promoted = self.pseudo_action(clone, "promoted", !promoting, true);
        self.actions.set_top_priority(promoted);
        let promotes = self.notify_set(clone, "promote", Some(promote), Some(promoted));
        let demote = self.pseudo_action(clone, "demote", !demoting, true);
        let demoted = self.pseudo_action(clone, "demoted", !demoting, true);
        self.actions.set_top_priority(demoted);
        let demotes = self.notify_set(clone, "demote", Some(demote), Some(demoted));
        let sets = self.notify_sets.entry(clone).or_default();
        (sets[2], sets[3]) = (promotes, demotes);
        let [start, stop, promote, demote] = *sets;
        let mut order = |first: NotifySet, then: NotifySet| {
            if let (Some(first), Some(then)) = (first.post_done, then.pre) {
                self.relate(first, then, rel::ORDERED);
            }
        };
        order(stop, promote);
        order(start, promote);
        order(demote, promote);
        order(demote, start);
        order(demote, stop);
        let priority = self.cluster.rscs[clone].priority;
        for child in self.cluster.rscs[clone].children.clone() {
            self.cluster.rscs[child].priority = priority;
        }
    }

    pub(crate) fn create_bundle(&mut self, bundle: RscIx) {
        let replicas = self.cluster.rscs[bundle].bundle.replicas.clone();
        for replica in &replicas {
            for part in [replica.ip, Some(replica.container), replica.remote].into_iter().flatten()
            {
                self.create_actions(part);
            }
        }
        let containers: Vec<RscIx> = replicas.iter().map(|r| r.container).collect();
        self.create_instances(bundle, &containers);
        let Some(inner) = self.cluster.rscs[bundle].bundle.inner else { return };
        self.create_actions(inner);
        if self.cluster.rscs[inner].promotable {
            for (task, completed) in [("promote", "promoted"), ("demote", "demoted")] {
                self.pseudo_action(bundle, task, true, true);
                let completed = self.pseudo_action(bundle, completed, true, true);
                self.actions.set_top_priority(completed);
            }
        }
    }
}
