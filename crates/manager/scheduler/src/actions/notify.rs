//! Notifies clone instances before and after instances start, stop or change role.
//! Source: `spec/scheduler-actions.md` §12.

use ecow::{EcoString, eco_format};

use crate::Scheduler;
use crate::action::{NotifySet, flag, rel};
use crate::ids::{ActIx, NodeIx, RscIx};
use crate::model::{Attrs, Role, Variant};
use crate::text::{notify_key, op_key};

/// An instance and the node on which it runs or its action is executed.
type Entry = (RscIx, Option<NodeIx>);

/// The lists from which the `notify_*` variables for agents are built.
#[derive(Default)]
struct NotifyLists {
    active: Vec<Entry>,
    inactive: Vec<Entry>,
    unpromoted: Vec<Entry>,
    promoted: Vec<Entry>,
    start: Vec<Entry>,
    stop: Vec<Entry>,
    promote: Vec<Entry>,
    demote: Vec<Entry>,
}

impl Scheduler {
    /// Creates a notification pseudo action for `base`. `kind` is `pre`, `confirmed-pre`, `post` or
    /// `confirmed-post`.
    fn notify_pseudo(&mut self, rsc: RscIx, base: ActIx, task: &str, kind: &str) -> ActIx {
        let base_task = self.actions[base].task.clone();
        let optional = self.actions[base].is(flag::OPTIONAL);
        let key = notify_key(&self.cluster.rscs[rsc].id, kind, &base_task);
        let ix = self.action(Some(rsc), &key, task, None, optional);
        let action = &mut self.actions[ix];
        action.flags |= flag::PSEUDO;
        action.meta.insert("notify_key_type".into(), kind.into());
        action.meta.insert("notify_key_operation".into(), base_task);
        ix
    }

    fn set_notify_meta(&mut self, ix: ActIx, kind: &str, operation: &str) {
        let meta = &mut self.actions[ix].meta;
        meta.insert("notify_type".into(), kind.into());
        meta.insert("notify_operation".into(), operation.into());
    }

    /// Creates the notification pseudo actions before an action and after its completion. Source:
    /// §12.1.
    pub(crate) fn notify_set(
        &mut self,
        rsc: RscIx,
        task: &str,
        action: Option<ActIx>,
        complete: Option<ActIx>,
    ) -> NotifySet {
        let mut set = NotifySet::default();
        if !self.cluster.rscs[rsc].notify {
            return set;
        }
        if let Some(action) = action {
            let pre = self.notify_pseudo(rsc, action, "notify", "pre");
            self.actions[pre].flags |= flag::RUNNABLE;
            self.set_notify_meta(pre, "pre", task);
            let done = self.notify_pseudo(rsc, action, "notified", "confirmed-pre");
            self.actions[done].flags |= flag::RUNNABLE;
            self.set_notify_meta(done, "pre", task);
            self.relate(pre, done, rel::ORDERED);
            self.relate(done, action, rel::ORDERED);
            set.pre = Some(pre);
            set.pre_done = Some(done);
        }
        if let Some(complete) = complete {
            let runnable = self.actions[complete].flags & flag::RUNNABLE;
            let post = self.notify_pseudo(rsc, complete, "notify", "post");
            self.actions.set_top_priority(post);
            self.actions[post].flags = (self.actions[post].flags & !flag::RUNNABLE) | runnable;
            self.set_notify_meta(post, "post", task);
            let done = self.notify_pseudo(rsc, complete, "notified", "confirmed-post");
            self.actions.set_top_priority(done);
            self.actions[done].flags = (self.actions[done].flags & !flag::RUNNABLE) | runnable;
            self.set_notify_meta(done, "post", task);
            self.relate(complete, post, rel::FIRST_IMPLIES_THEN);
            self.relate(post, done, rel::FIRST_IMPLIES_THEN);
            set.post = Some(post);
            set.post_done = Some(done);
        }
        if let (Some(pre_done), Some(post)) = (set.pre_done, set.post) {
            self.relate(pre_done, post, rel::ORDERED);
        }
        set
    }

    pub(crate) fn create_start_stop_notifications(
        &mut self,
        clone: RscIx,
        start: ActIx,
        started: ActIx,
        stop: ActIx,
        stopped: ActIx,
    ) {
        let starts = self.notify_set(clone, "start", Some(start), Some(started));
        let stops = self.notify_set(clone, "stop", Some(stop), Some(stopped));
        if let (Some(first), Some(then)) = (stops.post_done, starts.pre) {
            self.relate(first, then, rel::ORDERED);
        }
        let sets = self.notify_sets.entry(clone).or_default();
        (sets[0], sets[1]) = (starts, stops);
    }

    /// Notifies the remaining instances when fencing has stopped one of them. Source: §12.4.
    pub(crate) fn notify_after_fencing(&mut self, rsc: RscIx, node: NodeIx, fence: ActIx) {
        let set = self.notify_set(rsc, "stop", None, Some(fence));
        let outer = self.cluster.top_below_bundle(rsc);
        // Only this stop is listed here. The clone's own notifications carry the full lists.
        let keys = Attrs::from([
            ("notify_stop_resource".into(), self.cluster.rscs[rsc].id.clone()),
            ("notify_stop_uname".into(), self.cluster.nodes[node].name.clone()),
        ]);
        self.notify_instances(outer, "stop", set, &keys, false);
    }

    fn notify_lists(&self, rsc: RscIx) -> NotifyLists {
        let mut notify_lists = NotifyLists::default();
        for leaf in self.cluster.leaves(rsc) {
            let r = &self.cluster.rscs[leaf];
            if r.orig_role == Role::Stopped
                && r.next_role == Role::Stopped
                && self.actions.of(leaf).is_empty()
            {
                notify_lists.inactive.push((leaf, None));
                continue;
            }
            let node = r.active.first().copied();
            match r.orig_role {
                Role::Stopped | Role::Unknown => notify_lists.inactive.push((leaf, None)),
                Role::Started => notify_lists.active.push((leaf, node)),
                Role::Unpromoted => {
                    notify_lists.unpromoted.push((leaf, node));
                    notify_lists.active.push((leaf, node));
                }
                Role::Promoted => {
                    notify_lists.promoted.push((leaf, node));
                    notify_lists.active.push((leaf, node));
                }
            }
            for ix in self.actions.of(leaf).iter().rev() {
                let action = &self.actions[*ix];
                // An action implied by fencing takes effect even if it is optional.
                let happens = action.not(flag::OPTIONAL) || action.is(flag::PSEUDO);
                if !happens || action.node.is_none() {
                    continue;
                }
                let on_unclean = action.node.is_some_and(|n| self.cluster.nodes[n].unclean);
                let entry = (leaf, action.node);
                if action.not(flag::RUNNABLE) && !(action.task == "stop" && on_unclean) {
                    continue;
                }
                match action.task.as_str() {
                    "start" => notify_lists.start.push(entry),
                    "stop" => notify_lists.stop.push(entry),
                    "promote" => notify_lists.promote.push(entry),
                    "demote" => notify_lists.demote.push(entry),
                    _ => {}
                }
            }
        }
        notify_lists
    }

    /// Formats entries as space-separated lists of resource ids and node names. An empty list is a
    /// single space. Entries without a node are skipped unless `keep_nodeless` is set.
    fn format_entries(
        &self,
        mut entries: Vec<Entry>,
        keep_nodeless: bool,
    ) -> (EcoString, EcoString) {
        let id_of = |entry: &Entry| self.cluster.rscs[entry.0].id.clone();
        entries.sort_by(|a, b| {
            let node =
                |e: &Entry| e.1.map(|n| self.cluster.nodes[n].id.clone()).unwrap_or_default();
            self.cluster.rscs[a.0]
                .id
                .cmp(&self.cluster.rscs[b.0].id)
                .then_with(|| node(a).cmp(&node(b)))
        });
        let (mut resources, mut names) = (String::new(), String::new());
        let mut last: Option<EcoString> = None;
        for entry in &entries {
            let id = id_of(entry);
            if last.as_ref() == Some(&id) {
                continue;
            }
            if !keep_nodeless && entry.1.is_none() {
                continue;
            }
            if !resources.is_empty() {
                resources.push(' ');
            }
            resources.push_str(&id);
            last = Some(id);
            if let Some(node) = entry.1 {
                if !names.is_empty() {
                    names.push(' ');
                }
                names.push_str(&self.cluster.nodes[node].name);
            }
        }
        let or_blank = |text: String| if text.is_empty() { " ".into() } else { text.into() };
        (or_blank(resources), or_blank(names))
    }

    fn notify_variables(&self, rsc: RscIx, notify_lists: NotifyLists) -> Attrs {
        let mut keys = Attrs::new();
        let mut both = |names: &[&str], entries: Vec<Entry>| {
            let (resources, nodes) = self.format_entries(entries, false);
            for name in names {
                keys.insert(eco_format!("notify_{name}_resource"), resources.clone());
                keys.insert(eco_format!("notify_{name}_uname"), nodes.clone());
            }
        };
        both(&["stop"], notify_lists.stop);
        both(&["start"], notify_lists.start);
        both(&["demote"], notify_lists.demote);
        both(&["promote"], notify_lists.promote);
        both(&["active"], notify_lists.active);
        both(&["unpromoted", "slave"], notify_lists.unpromoted);
        both(&["promoted", "master"], notify_lists.promoted);
        let (inactive, _) = self.format_entries(notify_lists.inactive, true);
        keys.insert("notify_inactive_resource".into(), inactive);
        let names = |nodes: Vec<NodeIx>| {
            let names: Vec<&str> =
                nodes.iter().map(|n| self.cluster.nodes[*n].name.as_str()).collect();
            if names.is_empty() { EcoString::from(" ") } else { names.join(" ").into() }
        };
        let available = self.cluster.in_order(&self.cluster.rscs[rsc].allowed);
        keys.insert("notify_available_uname".into(), names(available));
        keys.insert("notify_all_uname".into(), names(self.cluster.node_order.clone()));
        let target = self.cluster.rscs[rsc].meta.get("container-attribute-target");
        if target.is_some_and(|t| t.eq_ignore_ascii_case("host")) {
            let hosts: Vec<NodeIx> = self
                .cluster
                .node_order
                .iter()
                .map(|n| match self.cluster.guest_launcher(*n) {
                    Some(l) => self.cluster.rscs[l].active.first().copied().unwrap_or(*n),
                    None => *n,
                })
                .collect();
            keys.insert("notify_all_hosts".into(), names(hosts));
        }
        keys
    }

    /// Creates the notifications of a clone's instances. Called while the graph is built. Source:
    /// §12.2.
    pub(crate) fn create_notifications(&mut self, clone: RscIx) {
        if !self.cluster.rscs[clone].notify {
            return;
        }
        let sets = self.notify_sets.get(&clone).copied().unwrap_or_default();
        for (set, task) in sets.into_iter().zip(["start", "stop", "promote", "demote"]) {
            if set.pre.is_some() || set.post.is_some() {
                self.create_set_notifications(clone, task, set);
            }
        }
    }

    fn create_set_notifications(&mut self, clone: RscIx, task: &str, set: NotifySet) {
        if !self.cluster.rscs[clone].notify {
            return;
        }
        let notify_lists = self.notify_lists(clone);
        let none_performs = match task {
            "start" => notify_lists.start.is_empty(),
            "stop" => notify_lists.stop.is_empty(),
            "promote" => notify_lists.promote.is_empty(),
            _ => notify_lists.demote.is_empty(),
        };
        let keys = self.notify_variables(clone, notify_lists);
        self.notify_instances(clone, task, set, &keys, none_performs);
    }

    /// Creates the notifications of a set for all instances. `keys` are the `notify_*` variables.
    /// `none_performs` means that no instance performs `task`.
    fn notify_instances(
        &mut self,
        clone: RscIx,
        task: &str,
        set: NotifySet,
        keys: &Attrs,
        none_performs: bool,
    ) {
        let required = if task == "stop" {
            keys.get("notify_stop_resource").is_some_and(|resources| resources != " ")
        } else {
            !none_performs
        };
        for ix in [set.pre, set.pre_done, set.post, set.post_done].into_iter().flatten() {
            if required {
                self.actions[ix].flags &= !flag::OPTIONAL;
            }
        }
        for leaf in self.cluster.leaves(clone) {
            self.notify_leaf(leaf, task, set, keys, none_performs);
        }
    }

    fn notify_leaf(
        &mut self,
        leaf: RscIx,
        task: &str,
        set: NotifySet,
        keys: &Attrs,
        none_performs: bool,
    ) {
        for ix in self.actions.of(leaf).to_vec() {
            let action = &mut self.actions[ix];
            if action.not(flag::OPTIONAL)
                && matches!(action.task.as_str(), "start" | "stop" | "promote" | "demote")
            {
                for (name, value) in keys {
                    action.meta.insert(name.clone(), value.clone());
                }
            }
        }
        match task {
            "start" | "promote" | "demote" if none_performs => return,
            _ => {}
        }
        let r = &self.cluster.rscs[leaf];
        if matches!(task, "stop" | "demote") {
            if r.orig_role == Role::Stopped {
                return;
            }
            for node in r.active.clone() {
                let stop = self.actions.newest(leaf, None, Some("stop"), None);
                let n = &self.cluster.nodes[node];
                if (n.unclean || n.remote_reset)
                    && stop.is_some_and(|s| self.actions[s].is(flag::PSEUDO))
                {
                    continue;
                }
                self.notify_action(leaf, node, set.pre, set.pre_done, false, set, keys);
                let staying = stop.is_none_or(|s| self.actions[s].is(flag::OPTIONAL));
                if task == "demote" || staying {
                    self.notify_action(leaf, node, set.post, set.post_done, true, set, keys);
                }
            }
            return;
        }
        if r.next_role == Role::Stopped {
            return;
        }
        let start = self.actions.newest(leaf, None, Some("start"), None);
        let Some(node) = self.assignments.node(leaf) else { return };
        if self.cluster.is_remote_kind(node)
            && let Some(connection) = self.cluster.nodes[node].connection
        {
            let key = op_key(&self.cluster.rscs[connection].id, "start", 0);
            let lost = self
                .actions
                .find(connection, &key, None)
                .into_iter()
                .any(|s| self.actions[s].not(flag::RUNNABLE));
            if lost {
                return;
            }
        }
        let starting =
            task == "start" && start.is_some_and(|s| self.actions[s].not(flag::OPTIONAL));
        if !starting {
            self.notify_action(leaf, node, set.pre, set.pre_done, false, set, keys);
        }
        self.notify_action(leaf, node, set.post, set.post_done, true, set, keys);
    }

    /// Notifies one instance between the pseudo actions `pseudo` and `done`. For a `post`
    /// notification, the instance's recurring operations also wait for the end of the set.
    fn notify_action(
        &mut self,
        leaf: RscIx,
        node: NodeIx,
        pseudo: Option<ActIx>,
        done: Option<ActIx>,
        post: bool,
        set: NotifySet,
        keys: &Attrs,
    ) {
        let (Some(pseudo), Some(done)) = (pseudo, done) else { return };
        if !self.cluster.nodes[node].online {
            return;
        }
        if self.actions[pseudo].is(flag::RUNNABLE) {
            let notification = self.notification(leaf, node, pseudo, keys);
            self.relate(pseudo, notification, rel::ORDERED);
            self.relate(notification, done, rel::ORDERED);
            if post {
                self.actions.set_top_priority(notification);
            }
        }
        let Some(post_done) = set.post_done.filter(|_| post) else { return };
        for other in self.actions.of(leaf).to_vec().into_iter().rev() {
            let recurring = self.actions[other].meta_int("interval").is_some_and(|ms| ms != 0);
            if recurring && self.actions[other].task != "cancel" {
                self.relate(post_done, other, rel::ORDERED);
            }
        }
    }

    /// Creates the notification for one instance.
    fn notification(&mut self, leaf: RscIx, node: NodeIx, pseudo: ActIx, keys: &Attrs) -> ActIx {
        let inherited = self.actions[pseudo].meta.clone();
        let word = |name: &str| inherited.get(name).cloned().unwrap_or_default();
        let key = notify_key(
            &self.cluster.rscs[leaf].id,
            &word("notify_type"),
            &word("notify_operation"),
        );
        let optional = self.actions[pseudo].is(flag::OPTIONAL);
        let task = self.actions[pseudo].task.clone();
        let ix = self.action(Some(leaf), &key, &task, Some(node), optional);
        let meta = &mut self.actions[ix].meta;
        for (name, value) in inherited {
            meta.insert_new(name, value);
        }
        for (name, value) in keys {
            meta.insert(name.clone(), value.clone());
        }
        ix
    }

    /// Whether the resource's actions are complete only after their notifications.
    pub(crate) fn notifies(&self, rsc: RscIx) -> bool {
        let r = &self.cluster.rscs[rsc];
        r.notify
            && (matches!(r.variant, Variant::Clone | Variant::Bundle)
                || self.cluster.is_bundled(rsc))
    }
}
