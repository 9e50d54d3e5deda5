//! Finds or creates actions, and sets their failure policy and initial flags.
//! Source: `spec/scheduler-actions.md` §1–3.
//!
//! A task is an operation name such as `start`; a resource action's key is
//! `RESOURCE_TASK_INTERVAL`.

use std::sync::Arc;

use cib::digest::{Escaping, ParameterDigest};
use cib::history::{Code, Entry, Task};
use ecow::{EcoString, eco_format};
use xml::Element;

use crate::Scheduler;
use crate::action::{Action, ActionTemplate, Needs, OnFail, flag};
use crate::action_meta::action_meta;
use crate::ids::{ActIx, NodeIx, RscIx};
use crate::model::{Attrs, FailedOp, NodeKind, Role};
use crate::options::NoQuorum;
use crate::rules::{RuleInput, unpack_blocks};

use crate::scores::ScoreLine;
use crate::text::parse_op_key;

impl Scheduler {
    /// Finds or creates the action with this key, and re-evaluates its flags.
    pub(crate) fn action(
        &mut self,
        rsc: Option<RscIx>,
        key: &str,
        task: &str,
        node: Option<NodeIx>,
        optional: bool,
    ) -> ActIx {
        let action = match self.existing_action(rsc, key, node) {
            Some(action) => action,
            None => self.new_action(rsc, key, task, node, optional),
        };
        self.update_optional(action, optional);
        self.evaluate_extra(action);
        self.update_runnable(action);
        action
    }

    fn existing_action(
        &mut self,
        rsc: Option<RscIx>,
        key: &str,
        node: Option<NodeIx>,
    ) -> Option<ActIx> {
        let Some(rsc) = rsc else {
            return self.actions.singleton(key);
        };
        let found = self.actions.with_key(rsc, key)?.actions.iter().copied().find(|a| {
            let action = &self.actions[*a];
            node.is_none() || action.node.is_none() || action.node == node
        })?;
        if self.actions[found].node.is_none() {
            self.actions[found].node = node;
        }
        Some(found)
    }

    fn new_action(
        &mut self,
        rsc: Option<RscIx>,
        key: &str,
        task: &str,
        node: Option<NodeIx>,
        optional: bool,
    ) -> ActIx {
        let mut action = Action {
            rsc,
            node,
            task: task.into(),
            key: if rsc.is_none() { key.into() } else { EcoString::new() },
            cancel_task: None,
            reason: None,
            flags: flag::RUNNABLE,
            needs: Needs::Nothing,
            on_fail: OnFail::Ignore,
            fail_role: Role::Unknown,
            meta: Attrs::new(),
            extra: Attrs::new(),
            op_xml: None,
            priority: 0,
            required_runnable_before: 0,
            runnable_before: 0,
            before: Vec::new(),
            after: Vec::new(),
        };
        if task == "lrm_delete" {
            action.flags |= flag::ON_DC;
        }
        if optional {
            action.flags |= flag::OPTIONAL;
        }
        if let Some(rsc) = rsc {
            let interval = parse_op_key(key).map_or(0, |(_, _, interval)| interval);
            let same = self.actions.with_key_mut(rsc, key);
            action.key = if same.key == key { same.key.clone() } else { key.into() };
            match same.template.as_ref().filter(|template| template.task == task) {
                Some(template) => {
                    action.meta = template.meta.clone();
                    action.op_xml = template.op.clone();
                }
                None => {
                    let op = self.op_for(rsc, key, task, interval);
                    action.meta =
                        action_meta(&self.cluster, rsc, node, task, interval, op.as_deref());
                    if self.meta_is_same_everywhere(rsc, op.as_deref()) {
                        let (task, op, meta) = (task.into(), op.clone(), action.meta.clone());
                        let template = ActionTemplate { task, op, meta, expecting: None };
                        self.actions.with_key_mut(rsc, key).template = Some(template);
                    }
                    action.op_xml = op;
                }
            }
            action.needs = self.needs(rsc, task);
            let wanted = action.meta.get("on-fail").cloned();
            action.on_fail = self.failure_response(rsc, task, interval, wanted.as_deref());
            action.fail_role = self.role_after_failure(rsc, task, action.on_fail);
        }
        self.actions.add(action)
    }

    /// The configured `op` element for an action, even if it is disabled.
    fn op_for(&self, rsc: RscIx, key: &str, task: &str, interval: u32) -> Option<Arc<Element>> {
        self.cluster.find_op(rsc, task, interval, true).or_else(|| {
            if matches!(task, "migrate_to" | "migrate_from") {
                self.cluster.find_op(rsc, "migrate", 0, true)
            } else if key.contains("_notify_") {
                self.cluster.find_op(rsc, "notify", 0, true)
            } else {
                None
            }
        })
    }

    fn update_optional(&mut self, ix: ActIx, optional: bool) {
        let action = &self.actions[ix];
        let unmanaged = action.rsc.is_some_and(|rsc| !self.cluster.rscs[rsc].managed);
        if unmanaged
            && action.node.is_some()
            && action.not(flag::PSEUDO)
            && !action.meta.contains_key("interval")
        {
            self.actions[ix].flags |= flag::OPTIONAL;
        } else if !optional {
            self.actions[ix].flags &= !flag::OPTIONAL;
        }
    }

    /// Evaluates the operation's own instance attributes, as soon as the action has a node.
    fn evaluate_extra(&mut self, ix: ActIx) {
        let action = &self.actions[ix];
        let (Some(node), Some(rsc), Some(op)) = (action.node, action.rsc, action.op_xml.clone())
        else {
            return;
        };
        if action.is(flag::ATTRS_EVALUATED) {
            return;
        }
        let mut extra = Attrs::new();
        let input = RuleInput {
            node_attrs: Some(&self.cluster.nodes[node].attrs),
            agent: Some(self.cluster.agent(rsc)),
            ..self.cluster.rule_input()
        };
        unpack_blocks(&op, "instance_attributes", None, &input, false, &mut extra);
        self.cluster.recheck_at(input.next_change.get());
        self.actions[ix].extra = extra;
        self.actions[ix].flags |= flag::ATTRS_EVALUATED;
    }

    fn update_runnable(&mut self, ix: ActIx) {
        let action = &self.actions[ix];
        let Some(rsc) = action.rsc else { return };
        if action.is(flag::PSEUDO) {
            return;
        }
        let Some(node) = action.node else {
            self.actions[ix].flags &= !flag::RUNNABLE;
            return;
        };
        let on_dc = action.is(flag::ON_DC);
        let n = &self.cluster.nodes[node];
        if !on_dc && !n.online && (!self.cluster.is_guest(node) || n.remote_reset) {
            let is_stop = action.task == "stop";
            let fence = self.cluster.rscs[rsc].managed && is_stop && !n.unclean;
            self.actions[ix].flags &= !flag::RUNNABLE;
            if fence {
                self.fence_node(node, "stop is unrunnable", false);
            }
        } else if !on_dc && n.pending {
            self.actions[ix].flags &= !flag::RUNNABLE;
        } else if action.needs == Needs::Nothing {
            self.actions[ix].reason = None;
            if self.cluster.is_guest(node) && !self.cluster.can_fence(Some(node)) {
                self.actions[ix].flags &= !flag::RUNNABLE;
            } else {
                self.actions[ix].flags |= flag::RUNNABLE;
            }
        } else {
            self.apply_quorum_policy(ix, rsc);
        }
    }

    fn apply_quorum_policy(&mut self, ix: ActIx, rsc: RscIx) {
        let mut policy = self.cluster.options.no_quorum;
        if self.cluster.quorate {
            policy = NoQuorum::Ignore;
        } else if policy == NoQuorum::Demote {
            policy = NoQuorum::Stop;
            let r = &mut self.cluster.rscs[rsc];
            if matches!(r.orig_role, Role::Promoted | Role::Unpromoted) {
                if r.next_role > Role::Unpromoted {
                    r.next_role = Role::Unpromoted;
                }
                policy = NoQuorum::Ignore;
            }
        }
        let frozen = policy == NoQuorum::Freeze && {
            let r = &self.cluster.rscs[rsc];
            // A failed probe does not show that the resource ran here and not in another partition.
            let is_probe = |op: &&FailedOp| {
                (op.xml.get("operation"), op.xml.get("interval")) == (Some("monitor"), Some("0"))
            };
            let mut failed_probes = self.cluster.failed_ops.iter().filter(is_probe);
            // The partition with quorum counts such a node as fenced, too, and recovers the resource.
            let is_being_fenced = |node: &NodeIx| {
                self.cluster.nodes[*node].unclean && self.cluster.nodes[*node].online
            };
            !self.cluster.is_active(rsc, true)
                || r.active.iter().any(is_being_fenced)
                || r.next_role > r.orig_role
                || r.failed && failed_probes.any(|op| op.rsc == r.id)
        };
        let action = &mut self.actions[ix];
        match policy {
            NoQuorum::Stop | NoQuorum::Demote => {
                action.flags &= !flag::RUNNABLE;
                action.reason = Some("no quorum".into());
            }
            NoQuorum::Freeze => {
                if frozen {
                    action.flags &= !flag::RUNNABLE;
                    action.reason = Some("quorum freeze".into());
                }
            }
            NoQuorum::Ignore | NoQuorum::Fence => action.flags |= flag::RUNNABLE,
        }
    }

    /// Finds or creates a pseudo action that belongs to no resource.
    pub(crate) fn pseudo_op(&mut self, name: &str) -> ActIx {
        if let Some(known) = self.actions.singleton(name) {
            return known;
        }
        let ix = self.action(None, name, name, None, true);
        self.actions[ix].flags |= flag::PSEUDO | flag::RUNNABLE;
        ix
    }

    /// Finds or creates a pseudo action of a group, clone or bundle.
    pub(crate) fn pseudo_action(
        &mut self,
        rsc: RscIx,
        task: &str,
        optional: bool,
        runnable: bool,
    ) -> ActIx {
        let key = self.actions.task_key(rsc, task);
        let ix = self.action(Some(rsc), &key, task, None, optional);
        self.actions[ix].flags |= flag::PSEUDO;
        if runnable {
            self.actions[ix].flags |= flag::RUNNABLE;
        }
        ix
    }

    pub(crate) fn stop_action(&mut self, rsc: RscIx, node: NodeIx, optional: bool) -> ActIx {
        self.task_action(rsc, "stop", Some(node), optional)
    }

    /// Finds or creates a non-recurring action of a resource.
    pub(crate) fn task_action(
        &mut self,
        rsc: RscIx,
        task: &str,
        node: Option<NodeIx>,
        optional: bool,
    ) -> ActIx {
        let key = self.actions.task_key(rsc, task);
        self.action(Some(rsc), &key, task, node, optional)
    }

    /// Schedules clearing of a resource's fail count on a node.
    pub(crate) fn clear_failcount_action(&mut self, rsc: RscIx, node: NodeIx) -> ActIx {
        let ix = self.task_action(rsc, "clear_failcount", Some(node), false);
        self.actions[ix].meta.insert("op_no_wait".into(), "true".into());
        ix
    }

    /// Like [`clear_failcount_action`](Self::clear_failcount_action), for a failure that has
    /// expired or was recorded with other parameters.
    pub(crate) fn clear_old_failure_action(
        &mut self,
        rsc: RscIx,
        node: NodeIx,
        entry: &Element,
    ) -> ActIx {
        let ix = self.clear_failcount_action(rsc, node);
        if Entry(entry).task() == Task::Monitor && Entry(entry).expected() == Some(Code::Ok) {
            self.actions[ix].flags |= flag::CLEARS_MONITOR_FAILURE;
        }
        ix
    }

    /// Schedules deletion of a resource's history on a node.
    pub(crate) fn clear_history_action(&mut self, rsc: RscIx, node: NodeIx) -> ActIx {
        self.task_action(rsc, "lrm_delete", Some(node), false)
    }

    /// Adds a relation between two actions. Returns false if they are already related by any of
    /// these flags.
    pub(crate) fn relate(&mut self, first: ActIx, then: ActIx, flags: u32) -> bool {
        let is_new = self.actions.relate(first, then, flags);
        if is_new {
            self.trace_relation(first, then);
        }
        is_new
    }

    /// Meta attributes depend on the node only through rules, and through the parameters of fence
    /// devices.
    fn meta_is_same_everywhere(&self, rsc: RscIx, op: Option<&Element>) -> bool {
        let plain =
            |xml: &Element| xml.descendants().all(|e| e.name() != "rule" && !e.has("id-ref"));
        !self.cluster.rscs[rsc].fence_device
            && op.is_none_or(plain)
            && self.cluster.op_defaults.as_deref().is_none_or(plain)
    }

    fn needs(&self, rsc: RscIx, task: &str) -> Needs {
        let r = &self.cluster.rscs[rsc];
        match task {
            "start" | "promote" if r.needs_fencing => Needs::Fencing,
            "start" | "promote" if r.needs_quorum => Needs::Quorum,
            _ => Needs::Nothing,
        }
    }

    // --- failure policy -----------------------------------------------------------------------

    /// What happens when the operation fails. `value` is its `on-fail` setting. Source: §3.1 and
    /// §3.2.
    pub(crate) fn failure_response(
        &self,
        rsc: RscIx,
        task: &str,
        interval: u32,
        value: Option<&str>,
    ) -> OnFail {
        let r = &self.cluster.rscs[rsc];
        let probe = task == "monitor" && interval == 0;
        let needs_reset = r.is_connection && r.is_remote && !probe && task != "start";
        let value = if needs_reset && !r.managed { None } else { value };
        let explicit = value.map(str::to_ascii_lowercase).and_then(|value| {
            Some(match value.as_str() {
                "block" => OnFail::Block,
                "fence" if self.cluster.options.fencing => OnFail::Fence,
                "fence" => OnFail::Stop,
                "standby" => OnFail::Standby,
                "ignore" | "nothing" => OnFail::Ignore,
                "migrate" => OnFail::Ban,
                "stop" => OnFail::Stop,
                "restart" => OnFail::Restart,
                "restart-container" if r.launcher.is_some() => OnFail::RestartContainer,
                "demote" => OnFail::Demote,
                _ => return None,
            })
        });
        if let Some(explicit) = explicit {
            return explicit;
        }
        if r.launcher.is_some() {
            OnFail::RestartContainer
        } else if needs_reset {
            if r.managed { OnFail::ResetRemote } else { OnFail::Stop }
        } else if task == "stop" {
            if self.cluster.options.fencing { OnFail::Fence } else { OnFail::Block }
        } else {
            OnFail::Restart
        }
    }

    /// The role a resource must take after the failure. Source: §3.3.
    pub(crate) fn role_after_failure(&self, rsc: RscIx, task: &str, on_fail: OnFail) -> Role {
        match on_fail {
            OnFail::Stop => Role::Stopped,
            OnFail::ResetRemote if self.cluster.rscs[rsc].remote_reconnect_ms != 0 => Role::Stopped,
            _ if task == "promote" => Role::Unpromoted,
            _ => Role::Started,
        }
    }

    // --- fencing ------------------------------------------------------------------------------

    /// Fence devices that must unfence nodes, in the order in which their digests are listed.
    pub(crate) fn unfencing_devices(&self) -> Vec<RscIx> {
        let mut devices: Vec<RscIx> = self
            .cluster
            .top
            .iter()
            .flat_map(|top| self.cluster.leaves(*top))
            .filter(|rsc| {
                let r = &self.cluster.rscs[*rsc];
                r.fence_device
                    && (r.needs_unfencing
                        || r.meta
                            .get("provides")
                            .is_some_and(|p| p.eq_ignore_ascii_case("unfencing")))
            })
            .collect();
        devices.reverse();
        devices
    }

    /// Finds or creates the action that fences a node. `op` defaults to the cluster's fencing
    /// action; `on` unfences. `priority_delay` applies `priority-fencing-delay`. Source:
    /// `spec/scheduler-history.md` §5.
    pub(crate) fn fence_op(
        &mut self,
        node: NodeIx,
        op: Option<&str>,
        mut optional: bool,
        reason: Option<&str>,
        priority_delay: bool,
    ) -> ActIx {
        let op: EcoString =
            op.map_or_else(|| self.cluster.options.fencing_action.clone(), EcoString::from);
        let key = eco_format!("stonith-{}-{op}", self.cluster.nodes[node].name);
        let ix = match self.actions.singleton(&key) {
            Some(known) => known,
            None => {
                let ix = self.action(None, &key, "stonith", Some(node), true);
                let (name, id) =
                    (self.cluster.nodes[node].name.clone(), self.cluster.nodes[node].id.clone());
                let meta = &mut self.actions[ix].meta;
                meta.insert("on_node".into(), name);
                meta.insert("on_node_uuid".into(), id);
                meta.insert("stonith_action".into(), op);
                if self.unfencing_enabled {
                    optional &= !self.add_unfencing_digests(ix, node);
                }
                ix
            }
        };
        if self.cluster.options.priority_fencing_delay_s > 0
            && (priority_delay || self.actions[ix].meta.contains_key("priority-fencing-delay"))
        {
            let delay = self.fencing_delay(node);
            self.actions[ix].meta.insert("priority-fencing-delay".into(), eco_format!("{delay}"));
        }
        if !optional && self.cluster.can_fence(Some(node)) {
            self.actions[ix].flags &= !flag::OPTIONAL;
        }
        if let Some(reason) = reason
            && self.actions[ix].reason.is_none()
        {
            self.actions[ix].reason = Some(reason.into());
        }
        ix
    }

    /// The `priority-fencing-delay` for a target, in seconds. It applies only to a lost cluster
    /// node with the highest priority, and only if priorities differ and at most half of the nodes
    /// are online.
    fn fencing_delay(&self, node: NodeIx) -> i64 {
        let n = &self.cluster.nodes[node];
        if n.kind != NodeKind::Cluster || n.online {
            return 0;
        }
        let members: Vec<_> = self
            .cluster
            .node_order
            .iter()
            .map(|n| &self.cluster.nodes[*n])
            .filter(|n| n.kind == NodeKind::Cluster)
            .collect();
        let online = members.iter().filter(|n| n.online).count();
        if online > members.len() / 2 {
            return 0;
        }
        let lowest = members.iter().map(|n| n.priority).min().unwrap_or(0);
        let highest = members.iter().map(|n| n.priority).max().unwrap_or(0);
        if lowest == highest || n.priority < highest {
            return 0;
        }
        self.cluster.options.priority_fencing_delay_s
    }

    /// Adds the digests of all unfencing devices to the action. Returns true if any has changed.
    fn add_unfencing_digests(&mut self, ix: ActIx, node: NodeIx) -> bool {
        let (mut all, mut secure, mut changed) = (EcoString::new(), EcoString::new(), false);
        let escaping = self.cluster.digest_escaping();
        for device in self.unfencing_devices() {
            let digests = self.digests(device, node, "on", 0, None, true);
            let agent = self.cluster.rscs[device].meta.get("type").cloned().unwrap_or_default();
            let id = self.cluster.rscs[device].id.clone();
            let entry = |digest: Option<&ParameterDigest>, escaping| {
                let digest = digest.map_or("", |digest| digest.escaped(escaping));
                eco_format!("{id}:{agent}:{digest},")
            };
            // The DC that wrote the attributes may have used either escaping.
            let known = |name: &str, digest: Option<&ParameterDigest>| {
                self.cluster.nodes[node].attrs.get(name).map(|value| {
                    let mut either = [Escaping::Old, Escaping::New].into_iter();
                    either.any(|escaping| value.contains(entry(digest, escaping).as_str()))
                })
            };
            let same_all = known("#digests-all", Some(&digests.all));
            let same_secure = known("#digests-secure", digests.secure.as_ref());
            if same_all == Some(false) && same_secure != Some(true) {
                changed = true;
            } else if same_all == Some(false) && (self.show_scores || self.show_utilization) {
                self.score_lines.push(ScoreLine::Info(format!(
                    "Only 'private' parameters to {id} for unfencing {} changed",
                    self.cluster.nodes[node].name
                )));
            }
            all.push_str(&entry(Some(&digests.all), escaping));
            secure.push_str(&entry(digests.secure.as_ref(), escaping));
        }
        let meta = &mut self.actions[ix].meta;
        meta.insert("digests-all".into(), all);
        meta.insert("digests-secure".into(), secure);
        changed
    }
}
