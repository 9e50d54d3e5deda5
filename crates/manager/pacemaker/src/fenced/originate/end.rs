//! Completes operations: broadcasts and records the result, and notifies clients.

use agents::Outcome;
use base::Now;
use base::log::Priority;
use xml::Element;

use super::super::core::Core;
use super::super::operation::{Operation, Requester, Role, State, is_good};
use super::super::plan::Phase;
use super::super::wire;
use super::super::wire::why;

impl Core {
    /// Broadcasts the result. The operation completes on delivery, on this node too.
    pub(in crate::fenced) fn announce(&mut self, id: &str, outcome: Outcome) {
        let Some(op) = self.operations.get_mut(id) else { return };
        let was_split = op.plan().is_some_and(|plan| plan.phase != Phase::Whole);
        let (target, client) = (&op.target, &op.requester.client_name);
        let text = format!("Undoing remap of reboot targeting {target} for {client} | id={id}");
        // No steps remain to be coordinated.
        op.role = Role::FOLLOWER;
        op.outcome = outcome;
        let message = result_message(op, false);
        if was_split {
            self.log(Priority::Info, text);
        }
        self.send(None, message);
    }

    pub(super) fn on_result(&mut self, now: Now, from: &str, message: &Element) {
        match message.descendants().find(|element| element.name() == "st_notify_fence") {
            Some(result) => self.on_end(now, from, result, message.has("st_op_merged")),
            None => self.on_broadcast_step_result(now, from, message),
        }
    }

    /// Handles the originator's final result. `merged` means that it is for a request that was
    /// merged into another operation.
    fn on_end(&mut self, now: Now, from: &str, result: &Element, merged: bool) {
        let get = |name: &str| result.get(name).unwrap_or_default();
        let id = get("st_remote_op").to_owned();
        if id.is_empty() {
            return;
        }
        let outcome = wire::outcome_of(result);
        let delegate = result.get("st_delegate");
        // A merged result is only broadcast for its client; the original already has a record.
        if is_good(&outcome) && !merged && !self.operations.contains_key(&id) {
            let requester = Requester {
                client_id: get("st_clientid").to_owned(),
                client_name: get("st_clientname").to_owned(),
                node: from.to_owned(),
                ..Requester::default()
            };
            let originator = result.get("st_origin").unwrap_or(from);
            let (target, action) = (get("st_target"), get("st_device_action"));
            let mut op = Operation::new(id.clone(), target, action, originator, requester);
            op.unseen = true;
            self.operations.insert(id.clone(), op);
        }
        if let Some(op) = self.operations.get_mut(&id) {
            let is_orphan = matches!(op.role, Role::Follower { orphaned: Some(_), .. });
            op.off_after_rejoin = !is_orphan && result.get("st_struck_last") == Some("true");
        }
        self.finish(now, &id, &outcome, delegate);
        // A relayed request that the peer merged has no query that would link it to our record, so
        // match it by target and action.
        let is_relayed = |op: &&Operation| {
            matches!(op.role, Role::Relayed { .. })
                && op.target.eq_ignore_ascii_case(get("st_target"))
                && op.action == get("st_device_action")
                && (is_good(&outcome) || op.requester.client_id == get("st_clientid"))
        };
        let relayed_ids: Vec<String> =
            self.operations.values().filter(is_relayed).map(|op| op.id.clone()).collect();
        for id in relayed_ids {
            self.finish(now, &id, &outcome, delegate);
        }
    }

    /// Handles a step result that was broadcast because the originator may be down. If this fencer
    /// is the originator, it treats it like any other step result.
    fn on_broadcast_step_result(&mut self, now: Now, from: &str, message: &Element) {
        let Some(id) = wire::attr(message, "st_remote_op").map(str::to_owned) else { return };
        let Some(op) = self.operations.get_mut(&id) else { return };
        if op.plan().is_some() {
            return self.on_step_result(now, from, message);
        }
        let outcome = wire::outcome_of(message);
        if is_good(&outcome) {
            self.finish(now, &id, &outcome, Some(from));
        }
    }

    /// Completes an operation and those that wait for it.
    pub(super) fn finish(&mut self, now: Now, id: &str, outcome: &Outcome, delegate: Option<&str>) {
        let op = self.operations.get(id);
        let off_after_rejoin = op.is_some_and(|op| op.off_after_rejoin);
        let is_overtaken = op.is_some_and(|op| op.is_overtaken);
        for id in self.with_dependents(id) {
            if let Some(op) = self.operations.get_mut(&id) {
                (op.off_after_rejoin, op.is_overtaken) = (off_after_rejoin, is_overtaken);
            }
            self.finish_one(now, &id, outcome, delegate);
        }
        if let Some(op) = self.operations.get(id).filter(|op| op.has_fenced()) {
            self.mark_overtaken(&op.target.clone());
        }
        self.trim_history();
    }

    /// Marks the pending operations of a target as overtaken, if another operation has fenced it.
    ///
    /// After that fencing, the DC may reconnect a remote node and start resources there. A pending
    /// agent may have cut the power before that, so its result does not prove that those resources
    /// are stopped. Targets with a known incarnation are exempt, since the fencers see them rejoin.
    pub(in crate::fenced) fn mark_overtaken(&mut self, target: &str) {
        let is_target = |op: &Operation| op.target.eq_ignore_ascii_case(target);
        if self.incarnations.of(target).is_some()
            || !self.operations.values().any(|op| op.has_fenced() && is_target(op))
        {
            return;
        }
        for op in self.operations.values_mut().filter(|op| !op.state.is_final() && is_target(op)) {
            op.is_overtaken = true;
        }
    }

    /// Completes an operation from a peer's history. Waiting clients get a reply. Subscribers are
    /// not notified, since the result is old and the target may have rejoined.
    pub(in crate::fenced) fn finish_from_history(&mut self, theirs: &Operation) {
        for id in self.with_dependents(&theirs.id) {
            let Some(op) = self.operations.get_mut(&id).filter(|op| !op.state.is_final()) else {
                continue;
            };
            let merged = op.state == State::Duplicate;
            op.end(theirs.outcome.clone(), theirs.completed);
            op.delegate.clone_from(&theirs.delegate);
            let message = result_message(op, merged);
            self.reply_to_waiters(&id, &theirs.outcome, &message);
        }
    }

    /// `id`, followed by the ids of the merged and relayed requests that share its result.
    fn with_dependents(&self, id: &str) -> Vec<String> {
        let is_duplicate = |op: &&Operation| match &op.role {
            Role::Duplicate { of, .. } => of == id,
            Role::Relayed { peer_operation: Some(peer_operation), .. } => peer_operation == id,
            _ => false,
        };
        let duplicates = self.operations.values().filter(is_duplicate).map(|op| op.id.clone());
        std::iter::once(id.to_owned()).chain(duplicates).collect()
    }

    fn reply_to_waiters(&mut self, id: &str, outcome: &Outcome, message: &Element) {
        let op = self.operations.get(id);
        let delegate = op.and_then(|op| op.delegate.clone());
        let target_may_have_rejoined = op.is_some_and(Operation::target_may_have_rejoined);
        let (ours, others): (Vec<_>, Vec<_>) =
            std::mem::take(&mut self.awaiting).into_iter().partition(|(waited, ..)| waited == id);
        self.awaiting = others;
        for (_, to, request) in ours {
            let data = Some(message.clone());
            let mut reply = wire::reply("fenced_construct_reply", &request, outcome, data);
            if let Some(delegate) = &delegate {
                reply.set("st_delegate", delegate.as_str());
            }
            reply.set("st_outlived", target_may_have_rejoined.to_string());
            self.deliver(&to, reply);
        }
    }

    fn finish_one(&mut self, now: Now, id: &str, outcome: &Outcome, delegate: Option<&str>) {
        let Some(op) = self.operations.get_mut(id) else { return };
        if op.state == State::Failed && is_good(outcome) {
            // This node had presumed a failure. Its clients have already reacted to that, so only
            // the record changes.
            op.end(outcome.clone(), now.unix_seconds);
            op.delegate = delegate.map(str::to_owned);
            return self.notify("st_notify_history", &wire::done(), None);
        }
        if op.state.is_final() {
            return;
        }
        let merged = op.state == State::Duplicate;
        // The peer has its own record of a relayed request, unless the relay failed.
        let is_shadow =
            op.is_shadow() || (matches!(op.role, Role::Relayed { .. }) && is_good(outcome));
        op.end(outcome.clone(), now.unix_seconds);
        if let Some(delegate) = delegate {
            op.delegate = Some(delegate.to_owned());
        }
        let text = format!(
            "Operation '{}' targeting {} by {} for {}@{}: {}{} | id={id}",
            op.action,
            op.target,
            op.delegate.as_deref().unwrap_or("unknown node"),
            op.requester.client_name,
            op.originator,
            if is_good(outcome) { "OK" } else { why(outcome) },
            if merged { " (merged)" } else { "" },
        );
        let message = result_message(op, merged);
        let mut data = op.result_element();
        if op.unseen {
            data.set("st_unseen", "true");
        }
        data.set("st_outlived", op.target_may_have_rejoined().to_string());
        // Local monotonic time, for clients that read the notification late.
        data.set("st_ended", now.mono.as_millis().to_string());
        let is_remote = merged && op.requester.node != self.own;
        let target = op.target.clone();
        // The result may have waited for the ring in which the target has rejoined.
        let is_down =
            is_good(outcome) && op.action != "on" && !op.is_overtaken && !op.target_is_back;
        if is_good(outcome) && op.action != "on" {
            self.incarnations.left_active.end(&target);
            self.store_left_active();
        }
        self.reply_to_waiters(id, outcome, &message);
        if is_shadow {
            self.operations.remove(id);
            return;
        }
        let priority = if is_good(outcome) { Priority::Notice } else { Priority::Error };
        self.log(priority, text);
        self.notify("st_notify_fence", outcome, Some(data));
        let mut has_controller = false;
        for client in
            self.clients.values_mut().filter(|c| c.subscriptions.contains("st_notify_fence"))
        {
            client.unacknowledged.add(id);
            has_controller |= client.is_controller();
        }
        // Without a known incarnation, as for remote nodes, the target could return unnoticed.
        if is_down && self.incarnations.of(&target).is_some() {
            self.down.fenced(&target, id, has_controller);
        } else {
            self.down.forget(&target);
        }
        self.notify("st_notify_history", &wire::done(), None);
        if is_remote {
            // The client is connected to the fencer that relayed the request.
            self.send(None, message);
        }
    }
}

/// Builds the broadcast of the final result.
fn result_message(op: &Operation, merged: bool) -> Element {
    let mut finished = op.clone();
    finished.state = if is_good(&op.outcome) { State::Done } else { State::Failed };
    let mut message = Element::new("st-reply")
        .with("t", "st_notify")
        .with("subt", "broadcast")
        .with("st_op", "st_notify")
        .with("count", "1");
    if merged {
        message.set("st_op_merged", "true");
    }
    message.with_child(Element::new("st_calldata").with_child(finished.result_element()))
}
