//! Unpacks resource histories: matches each to a resource and derives the resource's state from its
//! operations.
//! Source: `spec/scheduler-history.md` §4 and §7.
//!
//! A *history* is the `lrm_resource` element of one resource on one node, and an *entry* is one of
//! its `lrm_rsc_op` children.

use std::cmp::Ordering;
use std::sync::Arc;

use cib::history::{Entry, cmp_calls, last_start_and_stop};
use ecow::EcoString;
use hashbrown::HashMap;
use xml::Element;

use crate::Scheduler;
use crate::action::{OnFail, flag};
use crate::ids::{NodeIx, RscIx};
use crate::model::{MultipleActive, NodeKind, Role, Variant};
use crate::placement::stable_sort;
use crate::score::INFINITY;
use crate::text::{base_id, is_true, scan_int};
use crate::trace::Source;

/// A node's `lrm_resource` elements by resource id.
pub type HistoriesOfNode = HashMap<EcoString, Vec<Arc<Element>>>;

/// Order of two history entries of one resource on one node: the older one first.
pub(crate) fn cmp_ops(a: &Element, b: &Element) -> Ordering {
    cmp_ops_on(a, b, true)
}

/// Like [`cmp_ops`], but also handles entries from different nodes, whose call ids are not
/// comparable.
pub(crate) fn cmp_ops_on(a: &Element, b: &Element, same_node: bool) -> Ordering {
    if same_node && a.id() == b.id() {
        return Ordering::Equal;
    }
    let change = |op: &Element| Entry(op).changed().unwrap_or(-1);
    let call = |op: &Element| Entry(op).call().unwrap_or(-1);
    let (call_a, call_b) = (call(a), call(b));
    if call_a == -1 && call_b == -1 {
        return Ordering::Equal;
    }
    let by_call = same_node || change(a) < 0 || change(b) < 0;
    if by_call && call_a >= 0 && call_b >= 0 && call_a != call_b {
        return cmp_calls(call_a, call_b);
    }
    if call_a >= 0 && call_b >= 0 {
        return change(a).cmp(&change(b));
    }
    let pending = |a_pending: bool| if a_pending { Ordering::Greater } else { Ordering::Less };
    match (transition_of(a), transition_of(b)) {
        (Some((id_a, uuid_a)), Some((id_b, uuid_b))) => {
            if uuid_a != uuid_b || id_a == id_b {
                pending(call_a == -1)
            } else {
                // Events outside of any transition have the number -1, which the cast sorts last.
                (id_a as u32).cmp(&(id_b as u32))
            }
        }
        _ => Ordering::Equal,
    }
}

/// The transition number and the controller's UUID, from `STATUS:RC;ACTION:TRANSITION:TARGET_RC:UUID`.
fn transition_of(op: &Element) -> Option<(i64, &str)> {
    let key = op.get("transition-magic")?.split_once(';')?.1;
    let mut fields = key.split(':');
    let id = fields.nth(1).and_then(scan_int)?;
    Some((id, fields.nth(1)?.trim()))
}

/// Whether one DC has initiated both operations, and `op` in a later transition.
pub(crate) fn is_in_later_transition(op: &Element, than: &Element) -> bool {
    let both = transition_of(op).zip(transition_of(than));
    both.is_some_and(|(op, than)| op.1 == than.1 && than.0 >= 0 && op.0 > than.0)
}

/// The operations of a history, oldest first.
pub(crate) fn sorted_ops(history: &Element) -> Vec<Arc<Element>> {
    let mut ops: Vec<Arc<Element>> =
        history.shared_children().rev().filter(|op| op.name() == "lrm_rsc_op").cloned().collect();
    // Most histories have one or two entries.
    if let [a, b] = &ops[..] {
        if cmp_ops(a, b).is_gt() {
            ops.reverse();
        }
    } else if ops.len() > 2 {
        // Pending operations make the order non-transitive, so the standard sort could panic.
        let mut order: Vec<usize> = (0..ops.len()).collect();
        stable_sort(&mut order, &mut |a, b| cmp_ops(&ops[a], &ops[b]));
        ops = order.into_iter().map(|at| ops[at].clone()).collect();
    }
    correct_clock_step(&mut ops);
    ops
}

/// Moves a monitor's failure behind its success if their times do not show that it came first.
///
/// Both entries have one call id, so they were sorted by time. A failure that is dated before an
/// earlier call, such as the start, happened after the clock stepped back. (Pacemaker takes the
/// resource for healthy.)
fn correct_clock_step(ops: &mut [Arc<Element>]) {
    let is_failure = |op: &Arc<Element>| Entry(op).is_last_failure();
    let Some(at) = ops.iter().position(is_failure) else { return };
    let (failure, Some(success)) = (&ops[at], ops.get(at + 1)) else { return };
    let call = |op: &Element| Entry(op).call().filter(|call| *call >= 0);
    let time = |op: &Element| Entry(op).changed().filter(|at| *at > 0);
    if Entry(failure).interval_ms() == 0
        || call(failure).is_none()
        || call(failure) != call(success)
    {
        return;
    }
    let (Some(failed), Some(passed)) = (time(failure), time(success)) else { return };
    let mut earlier = ops[..at].iter().filter(|op| call(op).is_some()).filter_map(|op| time(op));
    if failed == passed || earlier.any(|time| failed < time && time <= passed) {
        ops.swap(at, at + 1);
    }
}

/// Whether the history consists of a single probe that found the resource stopped. Most histories
/// in a large cluster do, so they have a fast path.
fn is_stopped_probe(history: &Element) -> bool {
    let mut ops = history.children();
    let (Some(op), None) = (ops.next(), ops.next()) else { return false };
    op.name() == "lrm_rsc_op" && Entry(op).is_usual_stopped_probe()
}

/// The indexes of the last start (or equivalent) and the last completed stop.
pub(crate) fn active_window(ops: &[Arc<Element>]) -> (Option<usize>, Option<usize>) {
    last_start_and_stop(ops.iter().map(|op| Entry(op)))
}

impl Scheduler {
    pub(crate) fn unpack_node_history(&mut self, node: NodeIx, state: &Element) {
        let histories: Vec<Arc<Element>> = state
            .child("lrm")
            .and_then(|lrm| lrm.child("lrm_resources"))
            .map(|all| {
                all.shared_children().filter(|c| c.name() == "lrm_resource").cloned().collect()
            })
            .unwrap_or_default();
        // Whether the node has the history of an orphan that ran inside a launcher: a virtual
        // machine or container, named by the attribute `container`.
        let mut has_launched_orphan = false;
        let mut absent = Vec::with_capacity(histories.len());
        for history in &histories {
            let only_probed = is_stopped_probe(history);
            let rsc = self.unpack_history(node, history, only_probed);
            has_launched_orphan |= rsc.is_some_and(|rsc| self.cluster.rscs[rsc].removed_launched);
            let is_settled = |rsc: &RscIx| only_probed && self.is_as_configured(*rsc, history);
            absent.push(rsc.filter(is_settled));
        }
        let n = &mut self.cluster.nodes[node];
        if n.state.as_deref().is_some_and(|own| std::ptr::eq(own, state)) {
            n.absent = absent;
        }
        if has_launched_orphan {
            for history in &histories {
                let (Some(container), Some(id)) = (history.get("container"), history.id()) else {
                    continue;
                };
                let Some(rsc) = self.cluster.find_resource(id) else { continue };
                if !self.cluster.rscs[rsc].removed_launched
                    || self.cluster.rscs[rsc].launcher.is_some()
                {
                    continue;
                }
                if let Some(launcher) = self.cluster.find_resource(container) {
                    self.cluster.rscs[rsc].launcher = Some(launcher);
                    self.cluster.rscs[launcher].launched.push(rsc);
                }
            }
        }
    }

    /// Whether the history unambiguously belongs to this configured resource and its current agent.
    fn is_as_configured(&self, rsc: RscIx, history: &Element) -> bool {
        let r = &self.cluster.rscs[rsc];
        !r.removed
            && history.id() == Some(r.id.as_str())
            && !self.cluster.is_anonymous_clone(self.cluster.top_below_bundle(rsc))
            && self.has_agent(rsc, history)
    }

    /// Applies one history to its resource, and returns that resource. `only_probed` is the result
    /// of [`is_stopped_probe`].
    fn unpack_history(
        &mut self,
        node: NodeIx,
        history: &Arc<Element>,
        only_probed: bool,
    ) -> Option<RscIx> {
        let id = history.id()?;
        let is_empty = !history.children().any(|op| op.name() == "lrm_rsc_op");
        if is_empty && !self.cluster.options.shutdown_lock {
            return None;
        }
        let rsc = match self.find_for_history(node, id) {
            Some(rsc) => rsc,
            None => {
                if is_empty {
                    return None;
                }
                self.create_removed(history)?
            }
        };
        if self.cluster.options.shutdown_lock {
            self.unpack_shutdown_lock(rsc, node, history);
        }
        if is_empty {
            return None;
        }
        let saved = self.cluster.rscs[rsc].orig_role;
        self.cluster.rscs[rsc].orig_role = Role::Unknown;
        let mut on_fail = OnFail::Ignore;
        if only_probed && self.cluster.rscs[rsc].failure_timeout_ms == 0 {
            // Fast path with the same result as `unpack_op`.
            let r = &mut self.cluster.rscs[rsc];
            (r.orig_role, r.next_role) = (Role::Stopped, Role::Unknown);
        } else {
            let ops = sorted_ops(history);
            let mut last_failure = None;
            for op in &ops {
                self.unpack_op(rsc, node, op, &mut last_failure, &mut on_fail);
            }
            self.add_active_recurring(rsc, node, &ops);
        }
        self.process_state(rsc, node, on_fail);
        if let Some(target) = self.cluster.target_role(rsc) {
            let r = &mut self.cluster.rscs[rsc];
            if r.next_role == Role::Unknown || target < r.next_role {
                r.next_role = target;
            }
        }
        let r = &mut self.cluster.rscs[rsc];
        r.orig_role = saved.max(r.orig_role);
        Some(rsc)
    }

    fn unpack_shutdown_lock(&mut self, rsc: RscIx, node: NodeIx, history: &Element) {
        let Some(time) = history.get("shutdown-lock").and_then(scan_int).filter(|t| *t != 0) else {
            return;
        };
        let limit = self.cluster.options.shutdown_lock_limit_s;
        if limit > 0 && self.cluster.now > time.saturating_add(limit) {
            self.clear_history_action(rsc, node);
        } else {
            self.cluster.rscs[rsc].lock_node = Some(node);
            self.cluster.rscs[rsc].lock_time = time;
        }
    }

    /// Creates optional actions for the recurring operations that are already running.
    fn add_active_recurring(&mut self, rsc: RscIx, node: NodeIx, ops: &[Arc<Element>]) {
        let (start, stop) = active_window(ops);
        for (i, op) in ops.iter().enumerate() {
            let i = Some(i);
            if !self.cluster.nodes[node].online {
                break;
            }
            if (start < stop && i <= stop) || i < start {
                continue;
            }
            let interval = Entry(op).interval_ms();
            if interval == 0 || Entry(op).is_pending() {
                continue;
            }
            let task = op.get("operation").unwrap_or("");
            let key = crate::text::op_key(&self.cluster.rscs[rsc].id, task, interval);
            self.action(Some(rsc), &key, task, Some(node), true);
        }
    }

    /// Finds the resource to which a history belongs. Source: §4.1.
    fn find_for_history(&mut self, node: NodeIx, id: &str) -> Option<RscIx> {
        let mut found =
            self.cluster.find_resource(id).or_else(|| self.cluster.find_by_history_id(id));
        if found.is_none() {
            let first = format!("{}:0", base_id(id));
            found =
                self.cluster.find_resource(&first).filter(|rsc| !self.cluster.rscs[*rsc].unique);
        }
        let found = found?;
        if self.cluster.rscs[found].variant != Variant::Primitive {
            return None;
        }
        let outer = self.cluster.top_below_bundle(found);
        let mut rsc = found;
        if self.cluster.is_anonymous_clone(outer) {
            rsc = if self.cluster.is_bundled(found) {
                self.replica_child_on(outer, node)?
            } else {
                self.anonymous_instance(outer, node, base_id(id))?
            };
        }
        let r = &self.cluster.rscs[rsc];
        if r.id != id && r.history_id.as_deref() != Some(id) {
            self.set_history_id(rsc, Some(id.into()));
        }
        Some(rsc)
    }

    fn set_history_id(&mut self, rsc: RscIx, id: Option<EcoString>) {
        if let Some(id) = &id {
            self.cluster.by_history_id.entry(id.clone()).or_default().insert(rsc);
        }
        if let Some(old) = std::mem::replace(&mut self.cluster.rscs[rsc].history_id, id)
            && self.cluster.rscs[rsc].history_id.as_ref() != Some(&old)
            && let Some(known) = self.cluster.by_history_id.get_mut(&old)
        {
            known.remove(&rsc);
        }
    }

    fn replica_child_on(&self, inner: RscIx, node: NodeIx) -> Option<RscIx> {
        let bundle = self.cluster.rscs[inner].parent?;
        self.cluster.rscs[bundle]
            .bundle
            .replicas
            .iter()
            .find(|r| r.node == Some(node))
            .and_then(|r| r.child)
    }

    /// The primitive in a clone instance whose id, without the instance number, is `base`.
    fn member_named(&self, instance: RscIx, base: &str) -> Option<RscIx> {
        self.cluster.tree(instance).into_iter().find(|r| {
            self.cluster.rscs[*r].variant == Variant::Primitive
                && base_id(&self.cluster.rscs[*r].id) == base
        })
    }

    /// Chooses the instance of an anonymous clone to which a node's history belongs, and returns
    /// its primitive named `base`. Prefers an instance that is already on the node, then an
    /// inactive one, and otherwise creates one.
    fn anonymous_instance(&mut self, clone: RscIx, node: NodeIx, base: &str) -> Option<RscIx> {
        let (mut chosen, mut inactive, mut skip_inactive) = (None, None, false);
        for instance in self.cluster.rscs[clone].children.clone() {
            let mut locations = self.cluster.active_nodes(instance);
            if let Some(pending) = self.cluster.rscs[instance].pending_node
                && !locations.contains(&pending)
            {
                locations.push(pending);
            }
            if locations.contains(&node) {
                let Some(member) = self.member_named(instance, base) else { continue };
                if self.cluster.rscs[member].active.is_empty() {
                    chosen = Some(member);
                    break;
                }
                skip_inactive = true;
            } else if locations.is_empty()
                && !skip_inactive
                && inactive.is_none()
                && !self.cluster.rscs[instance].blocked
            {
                inactive = self.member_named(instance, base).filter(|member| {
                    self.cluster.rscs[*member].pending_node.is_none_or(|pending| pending == node)
                });
            }
        }
        if chosen.is_none() && !skip_inactive {
            chosen = inactive;
        }
        if let Some(rsc) = chosen {
            let n = &self.cluster.nodes[node];
            let lost = !n.online || n.unclean;
            if !self.cluster.rscs[rsc].needs_fencing
                && lost
                && !self.cluster.is_guest(node)
                && !self.is_universal(clone)
            {
                chosen = None;
            }
        }
        if chosen.is_none() {
            let instance = self.create_instance(clone)?;
            self.register_tree(instance);
            chosen = self.member_named(instance, base);
        }
        chosen
    }

    /// Creates an orphan: a resource that has a history but is not configured. Source: §4.2.
    fn create_removed(&mut self, history: &Element) -> Option<RscIx> {
        let mut xml = Element::new("primitive");
        for (name, value) in history.attrs() {
            xml.set(name, value);
        }
        let rsc = self.unpack_resource(&Arc::new(xml), None, None)?;
        self.cluster.top.push(rsc);
        self.register_tree(rsc);
        self.cluster.rscs[rsc].removed = true;
        if self.cluster.rscs[rsc].is_connection {
            let id = self.cluster.rscs[rsc].id.clone();
            let remote = match self.cluster.find_node(Some(&id), Some(&id)) {
                Some(remote) => remote,
                None => self.create_node(&id, &id, NodeKind::Remote, 0),
            };
            // Its launcher, if any, is linked later.
            self.link_connections(rsc);
            self.cluster.nodes[remote].shutdown = true;
        }
        if history.has("container") {
            self.cluster.rscs[rsc].removed_launched = true;
        }
        if self.cluster.options.stop_removed {
            self.ban_everywhere(rsc, &Source::Removed);
        } else {
            self.cluster.rscs[rsc].managed = false;
        }
        Some(rsc)
    }

    /// Applies the combined result of a resource's operations on a node. Source: §7.
    fn process_state(&mut self, rsc: RscIx, node: NodeIx, original_on_fail: OnFail) {
        let mut on_fail = original_on_fail;
        let known_active = self.cluster.rscs[rsc].orig_role > Role::Stopped;
        if self.cluster.rscs[rsc].orig_role != Role::Unknown {
            self.mark_probed(rsc, node);
        }
        let n = &self.cluster.nodes[node];
        if known_active && !n.online && !n.maintenance && self.cluster.rscs[rsc].managed {
            self.fence_offline_node(rsc, node);
        }
        if self.cluster.nodes[node].unclean {
            on_fail = OnFail::Ignore;
        }
        self.apply_on_fail(rsc, node, on_fail, known_active);
        if self.cluster.rscs[rsc].is_connection && self.cluster.rscs[rsc].failed {
            let id = self.cluster.rscs[rsc].id.clone();
            if let Some(remote) = self.cluster.node_by_name(&id)
                && self.cluster.nodes[remote].unclean
            {
                self.cluster.nodes[remote].seen = true;
            }
        }
        if known_active {
            self.add_active(rsc, node, original_on_fail != OnFail::Ignore);
            if on_fail != OnFail::Ignore {
                self.cluster.rscs[rsc].failed = true;
                if !matches!(on_fail, OnFail::Demote | OnFail::Block) {
                    self.cluster.rscs[rsc].stop_if_failed = true;
                }
            }
        } else if self.cluster.rscs[rsc].history_id.as_deref().is_some_and(|id| id.contains(':')) {
            self.set_history_id(rsc, None);
        } else if !self.actions.by_key(rsc).is_empty() {
            let key = self.actions.task_key(rsc, "stop");
            for action in self.actions.find(rsc, &key, Some(node)) {
                self.actions[action].flags |= flag::OPTIONAL;
            }
        }
        let r = &mut self.cluster.rscs[rsc];
        if r.orig_role == Role::Stopped
            && !r.active.is_empty()
            && r.partial_target.is_some()
            && r.partial_source == Some(node)
        {
            r.orig_role = Role::Started;
        }
    }

    fn mark_probed(&mut self, rsc: RscIx, node: NodeIx) {
        let mut at = Some(rsc);
        while let Some(current) = at {
            let base = self.cluster.nodes[node].base;
            self.cluster.rscs[current].probed.insert(node, base);
            if self.cluster.rscs[current].unique {
                break;
            }
            at = self.cluster.rscs[current].parent;
        }
    }

    /// Marks an offline node for fencing, because the resource is still recorded as active there.
    fn fence_offline_node(&mut self, rsc: RscIx, node: NodeIx) {
        let id = self.cluster.rscs[rsc].id.clone();
        let mut fence = self.cluster.options.fencing;
        let mut reason = format!("{id} is thought to be active there");
        if self.cluster.is_guest(node) {
            self.cluster.rscs[rsc].failed = true;
            self.cluster.rscs[rsc].stop_if_failed = true;
            fence = true;
        } else if fence && self.cluster.is_remote_node(node) {
            let connection = self.cluster.nodes[node].connection;
            if connection.is_some_and(|c| !self.cluster.rscs[c].failed) {
                reason = format!(
                    "{id} is active there (fencing will be revoked if remote connection can be re-established elsewhere)"
                );
                self.cluster.nodes[node].seen = false;
            }
        }
        if fence {
            self.fence_node(node, &reason, false);
        }
    }

    fn apply_on_fail(&mut self, rsc: RscIx, node: NodeIx, on_fail: OnFail, known_active: bool) {
        let id = self.cluster.rscs[rsc].id.clone();
        match on_fail {
            OnFail::Ignore => {}
            OnFail::Demote => {
                self.cluster.rscs[rsc].failed = true;
                let key = crate::text::op_key(&id, "demote", 0);
                self.action(Some(rsc), &key, "demote", Some(node), false);
            }
            OnFail::Fence => self.fence_node(node, &format!("{id} failed there"), false),
            OnFail::Standby => {
                self.cluster.nodes[node].standby = true;
                self.cluster.nodes[node].fail_standby = true;
            }
            OnFail::Block => {
                self.cluster.rscs[rsc].managed = false;
                self.cluster.rscs[rsc].blocked = true;
            }
            OnFail::Ban => self.add_score(rsc, node, -INFINITY, &Source::OnFail),
            OnFail::Stop => self.cluster.rscs[rsc].next_role = Role::Stopped,
            OnFail::Restart => {
                if known_active {
                    self.cluster.rscs[rsc].failed = true;
                    self.cluster.rscs[rsc].stop_if_failed = true;
                    self.stop_action(rsc, node, false);
                }
            }
            OnFail::RestartContainer => {
                self.cluster.rscs[rsc].failed = true;
                self.cluster.rscs[rsc].stop_if_failed = true;
                let launcher = self.cluster.rscs[rsc].launcher;
                if self.cluster.is_bundled(rsc) {
                    if let Some(container) = launcher.or_else(|| self.container_of_child(rsc)) {
                        self.deferred.stop(container);
                    }
                } else if let Some(launcher) = launcher {
                    self.stop_action(launcher, node, false);
                } else if known_active {
                    self.stop_action(rsc, node, false);
                }
            }
            OnFail::ResetRemote => {
                self.cluster.rscs[rsc].failed = true;
                self.cluster.rscs[rsc].stop_if_failed = true;
                if self.cluster.options.fencing {
                    let remote = self.cluster.find_node(Some(&id), Some(&id));
                    if let Some(remote) = remote
                        && self.cluster.is_remote_node(remote)
                        && !self.cluster.nodes[remote].remote_fenced
                    {
                        self.fence_node(remote, "remote connection is unrecoverable", false);
                    }
                }
                if known_active {
                    self.stop_action(rsc, node, false);
                }
                if self.cluster.rscs[rsc].remote_reconnect_ms != 0 {
                    self.cluster.rscs[rsc].next_role = Role::Stopped;
                }
            }
        }
    }

    /// The container of a bundled primitive's replica.
    pub(crate) fn container_of_child(&self, rsc: RscIx) -> Option<RscIx> {
        let top = self.cluster.top_of(rsc, true);
        self.cluster.rscs[top]
            .bundle
            .replicas
            .iter()
            .find(|r| r.child.is_some_and(|child| self.cluster.is_ancestor(child, rsc)))
            .map(|r| r.container)
    }

    /// Records that a resource is active on a node. Source: §7.1.
    pub(crate) fn add_active(&mut self, rsc: RscIx, node: NodeIx, failed: bool) {
        if self.cluster.rscs[rsc].active.contains(&node) {
            return;
        }
        self.cluster.rscs[rsc].active.push(node);
        let primitive = self.cluster.rscs[rsc].variant == Variant::Primitive;
        if primitive {
            self.cluster.nodes[node].running.push(rsc);
            self.add_node_priority(rsc, node, failed);
            if self.cluster.nodes[node].maintenance {
                self.cluster.rscs[rsc].managed = false;
                self.cluster.rscs[rsc].maintenance = true;
            }
        }
        if !self.cluster.rscs[rsc].managed {
            self.add_score(rsc, node, INFINITY, &Source::Unmanaged);
            let mut at = self.cluster.rscs[rsc].parent;
            while let Some(parent) = at {
                self.cluster.rscs[parent].active.push(node);
                at = self.cluster.rscs[parent].parent;
            }
            return;
        }
        if primitive {
            let (_, all, clean) = self.cluster.active_choice(rsc);
            let count = if self.cluster.rscs[rsc].needs_fencing { all } else { clean };
            if count > 1 {
                self.multiply_active(rsc);
            }
        }
        if let Some(parent) = self.cluster.rscs[rsc].parent {
            self.add_active(parent, node, false);
        }
    }

    /// Applies the `multiple-active` policies that affect placement: `stop_only` and `block`.
    fn multiply_active(&mut self, rsc: RscIx) {
        match self.cluster.rscs[rsc].multiple_active {
            MultipleActive::StopStart | MultipleActive::StopUnexpected => {}
            MultipleActive::StopOnly => {
                self.cluster.rscs[rsc].allowed = Default::default();
                for node in self.cluster.node_order.clone() {
                    let entry =
                        crate::ids::Allowed { score: -INFINITY, ..self.cluster.nodes[node].base };
                    self.cluster.rscs[rsc].allowed.insert(node, entry);
                }
                self.trace_scores(rsc, |_| Source::MultiplyActive);
            }
            MultipleActive::Block => {
                self.cluster.rscs[rsc].managed = false;
                self.cluster.rscs[rsc].blocked = true;
                if let Some(parent) = self.cluster.rscs[rsc].parent
                    && matches!(self.cluster.rscs[parent].variant, Variant::Group | Variant::Bundle)
                    && self.cluster.rscs[parent].multiple_active == MultipleActive::Block
                {
                    for sibling in self.cluster.rscs[parent].children.clone() {
                        self.cluster.rscs[sibling].managed = false;
                        self.cluster.rscs[sibling].blocked = true;
                    }
                }
            }
        }
    }

    /// Finds the history entry of an operation. `source` and `target` filter by the nodes of a
    /// migration. Returns `None` unless exactly one matches.
    pub(crate) fn find_history_op(
        &self,
        rsc: &str,
        node: &str,
        op: &str,
        source: Option<&str>,
        target: Option<&str>,
    ) -> Option<Arc<Element>> {
        let histories = self.cluster.histories().get(node)?.get(rsc)?;
        let mut found = histories.iter().flat_map(|h| h.shared_children()).filter(|entry| {
            entry.get("operation") == Some(op)
                && source.is_none_or(|s| entry.get("migrate_source") == Some(s))
                && target.is_none_or(|t| entry.get("migrate_target") == Some(t))
        });
        let first = found.next()?;
        found.next().is_none().then(|| first.clone())
    }

    /// All operations recorded for a resource on a node.
    pub(crate) fn history_ops(&self, rsc: &str, node: &str) -> Vec<Arc<Element>> {
        self.cluster
            .histories()
            .get(node)
            .and_then(|of_node| of_node.get(rsc))
            .into_iter()
            .flatten()
            .flat_map(|h| h.shared_children())
            .filter(|op| op.name() == "lrm_rsc_op")
            .cloned()
            .collect()
    }

    pub(crate) fn meta_is_true(&self, rsc: RscIx, name: &str) -> bool {
        is_true(self.cluster.rscs[rsc].meta.get(name).map(EcoString::as_str))
    }
}
