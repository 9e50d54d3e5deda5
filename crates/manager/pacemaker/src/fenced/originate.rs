//! Coordinates a fencing operation: accepts the request, queries the peers, tries them in turn, and
//! broadcasts the result.
//!
//! [`steps`] runs the steps, [`end`] distributes the result, [`peers`] handles membership changes,
//! and [`timeouts`] announces timeouts to clients.
//!
//! Source: `spec/pacemaker-cluster.md` §15.2, §15.3; `spec/remote-and-fencing.md` §10.

mod end;
mod peers;
mod steps;
mod timeouts;

use base::Now;
use base::log::Priority;
use xml::Element;

use super::core::{Core, ReplyTo};
use super::operation::{Operation, Requester, Role, State};
use super::plan::{Plan, with_margin};
use super::query::{self, QueryResult};
use super::wire::{self, options};

/// The timeout per device if the request has none.
const DEFAULT_TIMEOUT_S: u32 = 60;

#[derive(Clone, PartialEq, Eq, Debug)]
struct FenceRequest {
    target: String,
    action: String,
    /// The timeout per device.
    timeout_s: u32,
    /// The delay before the first device; -1 disables all delays.
    delay_s: i64,
    /// The request succeeds at once if the same action on the target succeeded at most this many
    /// seconds ago.
    tolerance_s: u32,
    options: u32,
}

impl FenceRequest {
    fn read(core: &Core, request: &Element) -> Result<FenceRequest, String> {
        let data = wire::with_attr(request, "st_target");
        let get = |name: &str| data.and_then(|data| data.get(name)).or_else(|| request.get(name));
        let options = wire::number(request, "st_callopt");
        let target = get("st_target").unwrap_or_default();
        let action = get("st_device_action").unwrap_or_default();
        if target.is_empty() || !matches!(action, "off" | "reboot" | "on") {
            return Err(format!(
                "Invalid fencing request (action '{action}', target '{target}'): expected off, \
                 reboot or on, and a node name"
            ));
        }
        // A device would take an unresolved id for the number of an outlet.
        let target = core.names.resolve(target, options).ok_or_else(|| {
            format!(
                "Cannot fence node ID {target}: neither Corosync's nodelist nor the CIB has a node \
                 with this ID"
            )
        })?;
        Ok(FenceRequest {
            target: target.to_owned(),
            action: action.to_owned(),
            timeout_s: match wire::number(request, "st_timeout") {
                0 => DEFAULT_TIMEOUT_S,
                seconds => seconds,
            },
            delay_s: get("st_delay").and_then(|text| text.trim().parse().ok()).unwrap_or(0),
            tolerance_s: wire::number(request, "st_tolerance"),
            // The target is a name now. The fencer of Pacemaker 3.0.3 crashes if it receives a name
            // with this flag.
            options: options & !options::NODE_ID,
        })
    }
}

impl Core {
    // --- requests ------------------------------------------------------------------------------

    /// Handles a request from a client, or one that the target relayed.
    pub(super) fn on_fence_request(
        &mut self,
        now: Now,
        to: &ReplyTo,
        request: &Element,
        id: String,
    ) {
        let parsed = match FenceRequest::read(self, request) {
            Ok(parsed) => parsed,
            Err(reason) => {
                self.log(Priority::Warning, reason.as_str());
                return self.answer(to, request, &wire::invalid(2, reason), None);
            }
        };
        let (target, action) = (parsed.target.as_str(), parsed.action.as_str());
        let get = |name: &str| request.get(name).unwrap_or_default().to_owned();
        let (client_name, node) = match to {
            ReplyTo::Client { .. } => (get("st_clientname"), self.own.clone()),
            ReplyTo::Peer(peer) => (format!("pacemaker-fenced.{}", self.pid), peer.clone()),
        };
        let requester = Requester {
            client_id: get("st_clientid"),
            client_name,
            call_id: request.get("st_callid").unwrap_or("0").to_owned(),
            options: parsed.options,
            node,
        };
        let text = match to {
            ReplyTo::Client { .. } => format!(
                "Client {} wants to fence ({action}) {target} using any device",
                requester.client_name
            ),
            ReplyTo::Peer(peer) => {
                format!(
                    "Received forwarded fencing request from peer {peer} to fence ({action}) {target}"
                )
            }
        };
        self.log(Priority::Notice, text);
        let mut op = Operation::new(id.clone(), target, action, &self.own, requester);
        if parsed.options & options::MANUAL_ACK != 0 {
            op.action = "off".into();
            op.state = State::Exec;
            op.delegate = Some("a human".into());
            self.operations.insert(id.clone(), op);
            self.await_end(&id, to, request);
            return self.announce(&id, wire::done());
        }
        if parsed.tolerance_s > 0
            && self.was_fenced_within(target, action, now, i64::from(parsed.tolerance_s))
        {
            let text = format!(
                "Target {target} was fenced ({action}) less than {}s ago",
                parsed.tolerance_s
            );
            self.log(Priority::Notice, text);
            return self.answer(to, request, &wire::done(), None);
        }
        if self.has_unread_result(to, request, &op) {
            let text = format!(
                "{target} was fenced ({action}) already; not fencing it again for client {}",
                op.requester.client_name
            );
            self.log(Priority::Notice, text);
            return self.answer(to, request, &wire::done(), None);
        }
        let original = self.find_original(now, &op);
        self.operations.insert(id.clone(), op);
        self.await_end(&id, to, request);
        let is_relayed = matches!(to, ReplyTo::Peer(_));
        if !is_relayed && self.relay(now, &id, request) {
            return;
        }
        if let Some(original) = original {
            return self.merge_into(&id, original, request);
        }
        let relayed = request.get("st_remote_op").filter(|_| is_relayed);
        self.originate(now, &id, request, relayed);
    }

    /// Registers a local client for the result. A relayed request needs no entry: the relaying
    /// fencer replies to its client when the result is broadcast.
    fn await_end(&mut self, id: &str, to: &ReplyTo, request: &Element) {
        if matches!(to, ReplyTo::Client { .. }) {
            self.awaiting.push((id.to_owned(), to.clone(), request.clone()));
        }
    }

    /// Relays a request that targets this node to a peer, which will survive the fencing. Returns
    /// false if the target is another node or this node has no peers.
    fn relay(&mut self, now: Now, id: &str, request: &Element) -> bool {
        let own = self.own.clone();
        let Some(op) = self.operations.get_mut(id) else { return false };
        let Some(peer) = self.peers.keys().find(|peer| !peer.eq_ignore_ascii_case(&own)) else {
            return false;
        };
        if !op.target.eq_ignore_ascii_case(&own) {
            return false;
        }
        let peer = peer.clone();
        // Clients wait one minute longer than the requested or announced timeout.
        let until = now.mono + with_margin(wire::number(request, "st_timeout")) + with_margin(60);
        let (to, request) = (peer.clone(), request.clone());
        op.role = Role::Relayed { to, request: request.clone(), until, peer_operation: None };
        let relay = request
            .with("st_op", "st_relay")
            .with("st_remote_op", id)
            .with("st_clientnode", own.as_str());
        let text = format!(
            "Forwarding complex self fencing request to peer {peer} | id={id}, target={own}"
        );
        self.log(Priority::Notice, text);
        self.notify("st_notify_history", &wire::done(), None);
        self.send(Some(&peer), relay);
        true
    }

    /// Finds another client's pending operation that satisfies `new`.
    fn find_original(&mut self, now: Now, new: &Operation) -> Option<String> {
        let mut has_failed_orphan = false;
        let mut found = None;
        for other in self.operations.values_mut() {
            let is_same = matches!(other.state, State::Query | State::Exec)
                && other.target.eq_ignore_ascii_case(&new.target)
                && new.is_done_by(&other.action)
                && !other.requester.is_same(&new.requester)
                && !other.originator.eq_ignore_ascii_case(&new.target);
            if !is_same {
                continue;
            }
            let is_orphan = matches!(other.role, Role::Follower { orphaned: Some(_), .. });
            if is_orphan || !self.peers.contains_key(&other.originator) {
                // Its originator is lost and will never report a result.
                other.end(wire::lost_originator(), now.unix_seconds);
                has_failed_orphan = true;
            } else {
                found = Some(other.id.clone());
            }
        }
        if has_failed_orphan {
            self.notify("st_notify_history", &wire::done(), None);
        }
        found
    }

    /// Merges an operation into a pending one, whose result it will share.
    fn merge_into(&mut self, id: &str, original: String, request: &Element) {
        let Some(first) = self.operations.get(&original) else { return };
        let announced_timeout_s = first.announced_timeout_s();
        let first_client = format!("{}@{}", first.requester.client_name, first.originator);
        let Some(op) = self.operations.get_mut(id) else { return };
        let text = format!(
            "Merging fencing action '{}' targeting {} originating from client {} with identical \
             request from {first_client} | original={original} duplicate={id}",
            op.action, op.target, op.requester.client_name
        );
        op.state = State::Duplicate;
        op.role = Role::Duplicate { of: original, request: request.clone() };
        let is_remote = op.requester.node != self.own;
        self.log(Priority::Notice, text);
        match announced_timeout_s {
            Some(seconds) if is_remote => self.broadcast_timeout(id, seconds),
            Some(seconds) => self.notify_timeout(id, seconds),
            None => {}
        }
    }

    /// Starts an operation by querying all fencers. `relayed` is the id of the target's own record,
    /// which this operation replaces.
    pub(super) fn originate(
        &mut self,
        now: Now,
        id: &str,
        request: &Element,
        relayed: Option<&str>,
    ) {
        let Ok(parsed) = FenceRequest::read(self, request) else { return };
        let levels = self.levels_of(&parsed.target);
        let asked = self.peers.keys().cloned().collect();
        let mut plan = Plan::new(
            now.mono,
            &parsed.target,
            &parsed.action,
            &levels,
            asked,
            parsed.timeout_s,
            parsed.delay_s,
        );
        let last = self
            .operations
            .values()
            .filter(|op| op.has_fenced() && op.target.eq_ignore_ascii_case(&parsed.target));
        plan.needs_split =
            last.max_by_key(|op| op.completed).is_some_and(Operation::target_may_have_rejoined);
        let Some(op) = self.operations.get_mut(id) else { return };
        op.role = Role::Originator(Box::new(plan));
        op.state = State::Query;
        let mut query = Element::new("stonith_command")
            .with("__name__", "stonith_command")
            .with("t", "stonith-ng")
            .with("st_async_id", id)
            .with("st_op", "st_query")
            .with("st_callid", op.requester.call_id.as_str())
            .with("st_callopt", parsed.options.to_string())
            .with("st_timeout", parsed.timeout_s.to_string())
            .with("st_remote_op", id)
            .with("st_target", parsed.target.as_str())
            .with("st_device_action", parsed.action.as_str())
            .with("st_origin", self.own.as_str())
            .with("st_clientid", op.requester.client_id.as_str())
            .with("st_clientname", op.requester.client_name.as_str());
        if let Some(relayed) = relayed {
            query.set("st_remote_op_relay", relayed);
        }
        let text = format!(
            "Requesting peer fencing ({}) targeting {} | id={id}",
            parsed.action, parsed.target
        );
        self.log(Priority::Notice, text);
        self.notify("st_notify_history", &wire::done(), None);
        self.send(None, query);
        self.advance(now, id);
    }

    /// Whether the target was already fenced, and the client has not read that notification yet.
    fn has_unread_result(&mut self, to: &ReplyTo, request: &Element, new: &Operation) -> bool {
        let data = wire::with_attr(request, "st_heard");
        let acknowledged = data.and_then(|data| data.get("st_heard"));
        let (ReplyTo::Client { client, .. }, Some(acknowledged)) = (to, acknowledged) else {
            return false;
        };
        if new.action == "on" {
            return false;
        }
        let Some(client) = self.clients.get_mut(client) else { return false };
        let unreported =
            if client.is_controller() { self.down.take_unreported(&new.target) } else { None };
        let unread = client.unacknowledged.after(acknowledged).chain(unreported);
        unread.filter_map(|id| self.operations.get(id)).any(|op| {
            op.has_fenced()
                && op.target.eq_ignore_ascii_case(&new.target)
                && !op.target_may_have_rejoined()
        })
    }

    fn was_fenced_within(&self, target: &str, action: &str, now: Now, seconds: i64) -> bool {
        // A time in the future says nothing about the age: a clock has stepped back, or is ahead.
        let recent = now.unix_seconds - seconds..=now.unix_seconds;
        self.operations.values().any(|op| {
            op.state == State::Done
                && op.target.eq_ignore_ascii_case(target)
                && op.action == action
                && recent.contains(&op.completed)
        })
    }

    // --- peers ----------------------------------------------------------------------------------

    pub(super) fn on_peer(&mut self, now: Now, from: &str, message: &Element, fresh_id: String) {
        let is_reply = message.descendants().any(|element| element.name() == "st-reply");
        let op = message.get("st_op").unwrap_or_default();
        if is_reply {
            match op {
                "st_query" => self.on_query_reply(now, from, message),
                "st_notify" => self.on_result(now, from, message),
                "st_fence" => self.on_step_result(now, from, message),
                _ => {}
            }
            return;
        }
        let to = ReplyTo::Peer(from.to_owned());
        match op {
            "st_query" => {
                self.record_peer_operation(from, message);
                self.on_query(now, &to, message);
            }
            "st_fence" => self.on_step_request(now, from, message),
            "st_relay" => self.on_fence_request(now, &to, message, fresh_id),
            "st_fence_history" => self.on_history_message(now, from, message),
            "st_timeout_update" => self.on_timeout_update(now, message),
            "poke" => self.on_hello(from, message),
            // This includes `rm_node_cache`, which only concerns cached node names.
            _ => {}
        }
    }

    /// Records an operation that a peer originates.
    fn record_peer_operation(&mut self, from: &str, message: &Element) {
        let get = |name: &str| message.get(name).unwrap_or_default();
        let id = get("st_remote_op");
        if id.is_empty() || self.operations.contains_key(id) {
            return;
        }
        let relayed = message.get("st_remote_op_relay").and_then(|id| self.operations.get_mut(id));
        if let Some(Role::Relayed { peer_operation, .. }) = relayed.map(|op| &mut op.role) {
            // Link the relayed request to the operation that the peer started for it.
            *peer_operation = Some(id.to_owned());
        }
        let requester = Requester {
            client_id: get("st_clientid").to_owned(),
            client_name: get("st_clientname").to_owned(),
            call_id: get("st_callid").to_owned(),
            options: wire::number(message, "st_callopt"),
            node: from.to_owned(),
        };
        let originator = message.get("st_origin").unwrap_or(from);
        let op = Operation::new(
            id.to_owned(),
            get("st_target"),
            get("st_device_action"),
            originator,
            requester,
        );
        self.operations.insert(id.to_owned(), op);
        self.notify("st_notify_history", &wire::done(), None);
    }

    fn on_query_reply(&mut self, now: Now, from: &str, message: &Element) {
        let id = wire::attr(message, "st_remote_op").unwrap_or_default().to_owned();
        let Some(plan) = self.operations.get_mut(&id).and_then(Operation::plan) else { return };
        let list = wire::with_attr(message, "st-available-devices");
        let devices = list.into_iter().flat_map(Element::children);
        let candidates =
            devices.filter(|element| element.has("agent")).filter_map(QueryResult::read);
        plan.record(from, candidates.collect());
        plan.obstacle = plan.obstacle.take().or_else(|| list.and_then(query::obstacle_of));
        self.advance(now, &id);
    }
}
