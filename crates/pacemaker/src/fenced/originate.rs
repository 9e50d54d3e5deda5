//! Coordinates a fencing operation: accepts the request, queries the peers, tries them in turn, and
//! broadcasts the result.
//!
//! [`steps`] runs the steps, [`end`] distributes the result, [`peers`] handles membership changes,
//! and [`timeouts`] announces timeouts to clients.
//!
//! Source: `spec/pacemaker-cluster.md` §15.2, §15.3; `spec/remote-and-fencing.md` §10.

mod end;
mod patience;
mod peers;
mod steps;

use base::Now;
use base::log::Priority;
use xml::Element;

use super::core::{Core, ReplyTo};
use super::lead::{Lead, patience};
use super::offer::Offer;
use super::operation::{Asker, Operation, Role, State};
use super::wire::{self, options};

/// The timeout per device if the request has none.
const DEFAULT_TIMEOUT_S: u32 = 60;

/// A parsed fencing request.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Wish {
    target: String,
    action: String,
    /// The timeout per device.
    timeout_s: u32,
    /// The delay before the first device; -1 disables all delays.
    delay_s: i64,
    /// The same fencing within this many past seconds satisfies the request.
    tolerance_s: u32,
    options: u32,
}

impl Wish {
    fn read(core: &Core, request: &Element) -> Result<Wish, String> {
        let data = wire::with_attr(request, "st_target");
        let get = |name: &str| data.and_then(|data| data.get(name)).or_else(|| request.get(name));
        let options = wire::number(request, "st_callopt");
        let target = get("st_target").unwrap_or_default();
        let action = get("st_device_action").unwrap_or_default();
        if target.is_empty() || !matches!(action, "off" | "reboot" | "on") {
            return Err(format!("Cannot '{action}' target '{target}'"));
        }
        Ok(Wish {
            target: core.name_of(target, options),
            action: action.to_owned(),
            timeout_s: match wire::number(request, "st_timeout") {
                0 => DEFAULT_TIMEOUT_S,
                seconds => seconds,
            },
            delay_s: get("st_delay").and_then(|text| text.trim().parse().ok()).unwrap_or(0),
            tolerance_s: wire::number(request, "st_tolerance"),
            options,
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
        let wish = match Wish::read(self, request) {
            Ok(wish) => wish,
            Err(reason) => return self.answer(to, request, &wire::invalid(2, reason), None),
        };
        let (target, action) = (wish.target.as_str(), wish.action.as_str());
        let get = |name: &str| request.get(name).unwrap_or_default().to_owned();
        let (client_name, node) = match to {
            ReplyTo::Client { .. } => (get("st_clientname"), self.own.clone()),
            ReplyTo::Peer(peer) => (format!("pacemaker-fenced.{}", self.pid), peer.clone()),
        };
        let asker = Asker {
            client_id: get("st_clientid"),
            client_name,
            call_id: request.get("st_callid").unwrap_or("0").to_owned(),
            options: wish.options,
            node,
        };
        let text = match to {
            ReplyTo::Client { .. } => format!(
                "Client {} wants to fence ({action}) {target} using any device",
                asker.client_name
            ),
            ReplyTo::Peer(peer) => {
                format!(
                    "Received forwarded fencing request from peer {peer} to fence ({action}) {target}"
                )
            }
        };
        self.log(Priority::Notice, text);
        let mut op = Operation::new(id.clone(), target, action, &self.own, asker);
        if wish.options & options::MANUAL_ACK != 0 {
            op.action = "off".into();
            op.state = State::Exec;
            op.delegate = Some("a human".into());
            self.operations.insert(id.clone(), op);
            self.await_end(&id, to, request);
            return self.announce(&id, wire::done());
        }
        if wish.tolerance_s > 0
            && self.was_fenced_since(target, action, now.epoch - i64::from(wish.tolerance_s))
        {
            let text = format!(
                "Target {target} was fenced ({action}) less than {}s ago",
                wish.tolerance_s
            );
            self.log(Priority::Notice, text);
            return self.answer(to, request, &wire::done(), None);
        }
        if self.is_news_to(to, request, &op) {
            let text = format!(
                "{target} was fenced ({action}) just now: {} has yet to hear it",
                op.asker.client_name
            );
            self.log(Priority::Notice, text);
            return self.answer(to, request, &wire::done(), None);
        }
        let twin = self.twin_of(now, &op);
        self.operations.insert(id.clone(), op);
        self.await_end(&id, to, request);
        let is_handed_on = matches!(to, ReplyTo::Peer(_));
        if !is_handed_on && self.hand_on(now, &id, request) {
            return;
        }
        if let Some(twin) = twin {
            return self.join_twin(&id, twin, request);
        }
        let relayed = request.get("st_remote_op").filter(|_| is_handed_on);
        self.lead(now, &id, request, relayed);
    }

    /// Registers a local client for the result. Other fencers reply to their clients on the
    /// broadcast.
    fn await_end(&mut self, id: &str, to: &ReplyTo, request: &Element) {
        if matches!(to, ReplyTo::Client { .. }) {
            self.awaiting.push((id.to_owned(), to.clone(), request.clone()));
        }
    }

    /// Relays a request that targets this node to a peer that will survive it. Returns false if
    /// there is none.
    fn hand_on(&mut self, now: Now, id: &str, request: &Element) -> bool {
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
        let until = now.mono + patience(wire::number(request, "st_timeout")) + patience(60);
        let (to, request) = (peer.clone(), request.clone());
        op.role = Role::HandedOn { to, request: request.clone(), until, led_as: None };
        let relay = request
            .with("st_op", "st_relay")
            .with("st_remote_op", id)
            .with("st_clientnode", own.as_str());
        let text = format!(
            "Forwarding complex self fencing request to peer {peer} | id={id}, target={own}"
        );
        self.log(Priority::Notice, text);
        self.tell("st_notify_history", &wire::done(), None);
        self.peer(Some(&peer), relay);
        true
    }

    /// Finds another client's pending operation that satisfies `new`.
    fn twin_of(&mut self, now: Now, new: &Operation) -> Option<String> {
        let mut forgotten = false;
        let mut found = None;
        for other in self.operations.values_mut() {
            let is_same = matches!(other.state, State::Query | State::Exec)
                && other.target.eq_ignore_ascii_case(&new.target)
                && new.is_done_by(&other.action)
                && !other.asker.is_same(&new.asker)
                && !other.originator.eq_ignore_ascii_case(&new.target);
            if !is_same {
                continue;
            }
            let is_orphan = matches!(other.role, Role::Follower { orphaned: Some(_), .. });
            if is_orphan || !self.peers.contains_key(&other.originator) {
                // Its originator is lost and will never report a result.
                other.end(wire::lost_originator(), now.epoch);
                forgotten = true;
            } else {
                found = Some(other.id.clone());
            }
        }
        if forgotten {
            self.tell("st_notify_history", &wire::done(), None);
        }
        found
    }

    /// Merges an operation into a pending one, whose result it will share.
    fn join_twin(&mut self, id: &str, twin: String, request: &Element) {
        let told_s = self.operations.get(&twin).and_then(Operation::told_s);
        let Some(op) = self.operations.get_mut(id) else { return };
        let text = format!(
            "Merging fencing action '{}' targeting {} for client {} with an existing one | id={id} \
             with={twin}",
            op.action, op.target, op.asker.client_name
        );
        op.state = State::Duplicate;
        op.role = Role::Twin { of: twin, request: request.clone() };
        let is_remote = op.asker.node != self.own;
        self.log(Priority::Notice, text);
        match told_s {
            Some(seconds) if is_remote => self.spread_patience(id, seconds),
            Some(seconds) => self.tell_patience(id, seconds),
            None => {}
        }
    }

    /// Starts an operation by querying all fencers. `relayed` is the id of the target's own record,
    /// which this operation replaces.
    pub(super) fn lead(&mut self, now: Now, id: &str, request: &Element, relayed: Option<&str>) {
        let Ok(wish) = Wish::read(self, request) else { return };
        let levels = self.levels_of(&wish.target);
        let asked = self.peers.keys().cloned().collect();
        let mut lead = Lead::new(
            now.mono,
            &wish.target,
            &wish.action,
            &levels,
            asked,
            wish.timeout_s,
            wish.delay_s,
        );
        let last = self.operations.values().filter(|op| {
            op.state == State::Done
                && op.action != "on"
                && op.target.eq_ignore_ascii_case(&wish.target)
        });
        lead.in_halves = last.max_by_key(|op| op.completed).is_some_and(Operation::is_outlived);
        let Some(op) = self.operations.get_mut(id) else { return };
        op.role = Role::Leader(Box::new(lead));
        op.state = State::Query;
        let mut query = Element::new("stonith_command")
            .with("__name__", "stonith_command")
            .with("t", "stonith-ng")
            .with("st_async_id", id)
            .with("st_op", "st_query")
            .with("st_callid", op.asker.call_id.as_str())
            .with("st_callopt", wish.options.to_string())
            .with("st_timeout", wish.timeout_s.to_string())
            .with("st_remote_op", id)
            .with("st_target", wish.target.as_str())
            .with("st_device_action", wish.action.as_str())
            .with("st_origin", self.own.as_str())
            .with("st_clientid", op.asker.client_id.as_str())
            .with("st_clientname", op.asker.client_name.as_str());
        if let Some(relayed) = relayed {
            query.set("st_remote_op_relay", relayed);
        }
        let text = format!(
            "Requesting peer fencing ({}) targeting {} | id={id}",
            wish.action, wish.target
        );
        self.log(Priority::Notice, text);
        self.tell("st_notify_history", &wire::done(), None);
        self.peer(None, query);
        self.advance(now, id);
    }

    /// Whether the target was already fenced, and the client has not read that notification yet.
    fn is_news_to(&mut self, to: &ReplyTo, request: &Element, new: &Operation) -> bool {
        let data = wire::with_attr(request, "st_heard");
        let heard = data.and_then(|data| data.get("st_heard"));
        let (ReplyTo::Client { client, .. }, Some(heard)) = (to, heard) else { return false };
        if new.action == "on" {
            return false;
        }
        let Some(client) = self.clients.get_mut(client) else { return false };
        let unknown = if client.is_controller() { self.down.tell(&new.target) } else { None };
        let unheard = client.told.after(heard).chain(unknown);
        unheard.filter_map(|id| self.operations.get(id)).any(|op| {
            op.state == State::Done
                && op.target.eq_ignore_ascii_case(&new.target)
                && op.action != "on"
                && !op.is_outlived()
        })
    }

    fn was_fenced_since(&self, target: &str, action: &str, since: i64) -> bool {
        self.operations.values().any(|op| {
            op.state == State::Done
                && op.target.eq_ignore_ascii_case(target)
                && op.action == action
                && op.completed >= since
        })
    }

    // --- peers ----------------------------------------------------------------------------------

    pub(super) fn on_peer(&mut self, now: Now, from: &str, message: &Element, fresh_id: String) {
        let is_reply = message.descendants().any(|element| element.name() == "st-reply");
        let op = message.get("st_op").unwrap_or_default();
        if is_reply {
            match op {
                "st_query" => self.on_offer(now, from, message),
                "st_notify" => self.on_result(now, from, message),
                "st_fence" => self.on_step_result(now, from, message),
                _ => {}
            }
            return;
        }
        let to = ReplyTo::Peer(from.to_owned());
        match op {
            "st_query" => {
                self.remember(from, message);
                self.on_query(now, &to, message);
            }
            "st_fence" => self.on_fence_order(now, from, message),
            "st_relay" => self.on_fence_request(now, &to, message, fresh_id),
            "st_fence_history" => self.on_history_message(now, from, message),
            "st_timeout_update" => self.on_patience(now, message),
            "poke" => self.on_hello(from, message),
            // `rm_node_cache` only concerns cached names.
            _ => {}
        }
    }

    /// Records an operation that a peer originates.
    fn remember(&mut self, from: &str, message: &Element) {
        let get = |name: &str| message.get(name).unwrap_or_default();
        let id = get("st_remote_op");
        if id.is_empty() || self.operations.contains_key(id) {
            return;
        }
        let relayed = message.get("st_remote_op_relay").and_then(|id| self.operations.get_mut(id));
        if let Some(Role::HandedOn { led_as, .. }) = relayed.map(|op| &mut op.role) {
            // Link the relayed request to the operation that the peer started for it.
            *led_as = Some(id.to_owned());
        }
        let asker = Asker {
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
            asker,
        );
        self.operations.insert(id.to_owned(), op);
        self.tell("st_notify_history", &wire::done(), None);
    }

    /// Handles a peer's reply to the query.
    fn on_offer(&mut self, now: Now, from: &str, message: &Element) {
        let id = wire::attr(message, "st_remote_op").unwrap_or_default().to_owned();
        let Some(lead) = self.operations.get_mut(&id).and_then(Operation::lead) else { return };
        let list = wire::with_attr(message, "st-available-devices");
        let devices = list.into_iter().flat_map(Element::children);
        let offers = devices.filter(|element| element.has("agent")).filter_map(Offer::read);
        lead.heard(from, offers.collect());
        self.advance(now, &id);
    }
}
