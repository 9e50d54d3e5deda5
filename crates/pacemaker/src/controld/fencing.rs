//! Requests fencing for graph actions and records fenced nodes in the CIB.
//!
//! Source: `spec/pacemaker-cluster.md` §9, `spec/pacemaker-ipc.md` §9.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use base::Time;
use base::log::Priority;
use cib::presence::MembershipAttr;
use pacemaker_client::fenced::Outcome;
use xml::Element;

use super::core::{CibCall, Controller};
use super::executor::history::status;
use super::nodes::{Expected, FencingEffect, Nodes, Phase};
use super::output::{Output, Service, cib_option};
use super::transition::action::GraphAction;
use super::transition::graph::{Completion, INFINITY};
use crate::alerts;
use crate::cluster::peers::{Change, PeerChange, State as PeerState};

/// Call options of the fencer.
const ALLOW_SELF: u32 = 0x2;
const TIMEOUT_UPDATES: u32 = 0x2000;
const SYNC_HISTORY: u32 = 0x0010_1000;

/// The purpose of a pending request to the fencer.
#[derive(Debug)]
enum Call {
    Action {
        transition: i32,
        action: i32,
        target: String,
        uuid: String,
        kind: String,
        /// The target rejoined after the request, so the result may not cover a later loss.
        outlived: bool,
    },
    History,
    /// Lists the fencing operations in progress.
    PendingQuery,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FencerReply {
    /// Execution status; 0 is done.
    pub status: i32,
    /// Exit status; 0 is success.
    pub rc: i32,
    pub reason: String,
    /// Whether the target may have rejoined between the fencing and this reply. Pacemaker's fencer
    /// does not report this.
    pub outlived: Option<bool>,
    /// For a history query: the targets of operations in progress.
    pub pending_targets: Vec<String>,
}

impl FencerReply {
    pub fn of(reply: &Element) -> FencerReply {
        let outcome = Outcome::of(reply);
        FencerReply {
            status: outcome.status,
            rc: outcome.rc,
            reason: outcome.reason.unwrap_or_default(),
            outlived: outlived(reply),
            pending_targets: reply.descendants().filter_map(pending_targets).collect(),
        }
    }

    /// A locally generated failure, for when the fencer cannot reply.
    pub fn failure(status: i32, reason: &str) -> FencerReply {
        FencerReply {
            status,
            rc: 1,
            reason: reason.to_owned(),
            outlived: None,
            pending_targets: Vec::new(),
        }
    }
}

/// The target of a history entry whose fencing is still in progress.
fn pending_targets(entry: &Element) -> Option<String> {
    let is_pending = matches!(entry.get("st_state"), Some("0" | "1"));
    let fences = entry.name() == "st_execute" && entry.get("st_device_action") != Some("on");
    (is_pending && fences).then(|| entry.get("st_target").map(str::to_owned)).flatten()
}

fn outlived(message: &Element) -> Option<bool> {
    message.get("st_outlived").map(|value| value == "true")
}

/// The first retry delay after giving up on fencing a node. It doubles each time;
/// `cluster-recheck-interval` may trigger a retry sooner.
const RETRY_MIN: Duration = Duration::from_secs(60);
const RETRY_MAX: Duration = Duration::from_secs(900);

#[derive(Debug, Default)]
pub(super) struct Fencing {
    calls: BTreeMap<u64, Call>,
    failures: BTreeMap<String, u32>,
    /// Nodes whose fencing was given up for now, with their retry delay.
    given_up: BTreeMap<String, Duration>,
    /// Fenced nodes that the next DC has to mark as down.
    cleanup: BTreeSet<String>,
    /// Fencing is needed as soon as the fencer reconnects.
    waiting_for_fencer: bool,
    /// The operation id in the fencer's latest notification.
    last_notified_op: String,
}

impl Fencing {
    /// When to run the scheduler even if nothing changes, so that failed fencing is retried without
    /// an administrator's help.
    pub(super) fn retry_delay(&self) -> Option<Duration> {
        self.given_up.values().copied().min()
    }

    /// Call when the node has been fenced or has rejoined.
    pub(super) fn cancel_retry(&mut self, name: &str) {
        self.given_up.remove(name);
    }

    /// Whether a request to fence the node is pending.
    fn awaits(&self, name: &str) -> bool {
        let matches_target =
            |call: &Call| matches!(call, Call::Action { target, .. } if target == name);
        self.calls.values().any(matches_target)
    }

    pub(super) fn peer_changed(&mut self, nodes: &mut Nodes, now: Time, change: &PeerChange) {
        let peer = &change.peer;
        let left = match change.what {
            Change::Name => false,
            Change::State(was) => was == Some(PeerState::Member),
            Change::Online(was) => was,
        };
        if peer.is_active() {
            if !left && change.what != Change::Name {
                self.note_target_returned(peer.label());
            }
            nodes.rejoined(now, peer.id);
            self.cancel_retry(peer.label());
        } else if left {
            nodes.lost(now, peer.id);
        }
    }

    fn note_target_returned(&mut self, name: &str) {
        for call in self.calls.values_mut() {
            if let Call::Action { target, outlived, .. } = call {
                *outlived |= target.eq_ignore_ascii_case(name);
            }
        }
    }

    fn give_up(&mut self, name: &str) {
        self.given_up
            .entry(name.to_owned())
            .and_modify(|after| *after = after.saturating_mul(2).min(RETRY_MAX))
            .or_insert(RETRY_MIN);
    }

    pub(super) fn cancel_cleanup(&mut self, name: &str) {
        self.cleanup.remove(name);
    }

    pub(super) fn clear_cleanup(&mut self) {
        self.cleanup.clear();
    }

    pub(super) fn clear_failures(&mut self, name: Option<&str>) {
        match name {
            Some(name) => {
                self.failures.remove(name);
            }
            None => self.failures.clear(),
        }
    }
}

impl Controller {
    pub(super) fn start_fence_history_timer(&mut self) {
        let soon = self.after(Duration::from_secs(5));
        if self.timers.fence_history.is_none() && self.connected.contains(&Service::Fencer) {
            self.timers.fence_history = soon;
        }
    }

    fn fencer_command(
        &mut self,
        op: &str,
        options: u32,
        timeout: u64,
        data: Option<Element>,
        call: Call,
    ) {
        let tag = self.next_tag;
        self.next_tag += 1;
        self.fencing.calls.insert(tag, call);
        let mut command = Element::new("stonith_command")
            .with("__name__", "stonith_command")
            .with("t", "stonith-ng")
            .with("st_op", op)
            .with("st_callopt", options.to_string())
            .with("st_timeout", timeout.to_string());
        if let Some(data) = data {
            if let Some(delay) = data.get("st_delay") {
                let delay = delay.to_owned();
                command.set("st_delay", delay);
            }
            command.push(Element::new("st_calldata").with_child(data));
        }
        self.output(Output::Fencer(tag, command));
    }

    pub(super) fn sync_fence_history(&mut self) {
        if self.connected.contains(&Service::Fencer) {
            let data = Element::new("st_fence_history").with("st_origin", "controld");
            self.fencer_command("st_fence_history", SYNC_HISTORY, 5, Some(data), Call::History);
        }
    }

    pub(super) fn on_fencer_connected(&mut self) {
        self.timers.fence_history = self.after(Duration::from_secs(30));
        if std::mem::take(&mut self.fencing.waiting_for_fencer) && self.flags.is_dc {
            self.abort_transition(INFINITY, Completion::Restart, "Fencer reconnected");
        }
        self.query_pending_fencing();
    }

    /// The fencer may still be working for the previous DC, or for a previous instance of this
    /// controller whose CIB was lost. A remote node that reconnected before that operation ended
    /// would count as fenced although it is up.
    pub(super) fn query_pending_fencing(&mut self) {
        if self.flags.is_dc && self.connected.contains(&Service::Fencer) {
            let data = Element::new("st_fence_history").with("st_origin", "controld");
            self.fencer_command("st_fence_history", 0, 5, Some(data), Call::PendingQuery);
        }
    }

    fn on_pending_fencing(&mut self, targets: &[String]) {
        if !self.flags.is_dc {
            return;
        }
        for name in targets {
            let mut members = self.group.names().values();
            let is_member = members.any(|member| member.eq_ignore_ascii_case(name))
                || self.group.peers().by_name(name).is_some();
            if !is_member {
                self.log(
                    Priority::Notice,
                    format!("{name} is being fenced; waiting for the result"),
                );
                self.remote_fencing_begins(name);
            }
        }
    }

    /// Executes a fencing action of the graph.
    pub(super) fn fence(&mut self, action: &GraphAction) {
        let kind = action.meta("CRM_meta_stonith_action").unwrap_or("reboot").to_owned();
        let target = action.on_node().to_owned();
        let uuid = action.on_node_uuid().to_owned();
        if target.is_empty() || uuid.is_empty() {
            self.log(Priority::Error, "Corrupt fencing action in the graph");
            if let Some(action) = self.graph.action_mut(action.id) {
                action.failed = true;
            }
            self.confirm_action(action.id);
            return;
        }
        // Write the mark even if fencing is already in progress: after a partition heals, the other
        // side's status may have replaced it.
        if kind != "on" && self.is_remote_node(&target) {
            self.remote_fencing_begins(&target);
        }
        // The fencer never merges two requests from one client, so reuse a pending request of an
        // earlier transition. Its reply handler checks whether the target rejoined meanwhile.
        let open = self.fencing.calls.values_mut().find_map(|call| match call {
            Call::Action { transition, action, target: call_target, kind: how, .. }
                if *call_target == target && *how == kind =>
            {
                Some((transition, action))
            }
            _ => None,
        });
        if let Some((transition, number)) = open {
            (*transition, *number) = (self.graph.id, action.id);
            let text =
                format!("Fencing ({kind}) of {target} is already in progress; waiting for it");
            self.log(Priority::Notice, text);
            return;
        }
        if !self.connected.contains(&Service::Fencer) {
            // Do not count this as an attempt: all attempts would be used up before the fencer is
            // back.
            self.log(
                Priority::Warning,
                format!("Cannot fence {target} until the fencer is connected"),
            );
            self.fencing.waiting_for_fencer = true;
            return self.fail_fencing(action.id, Completion::Wait, "No connection to the fencer");
        }
        let timeout = self.graph.stonith_timeout.as_secs();
        let delay = action
            .meta("CRM_meta_priority_fencing_delay")
            .or_else(|| action.meta("priority-fencing-delay"))
            .and_then(|text| base::interval::parse(text).ok())
            .map_or(0, |span| span.as_secs());
        let alone = self.nodes.count(Phase::Confirmed) == 1;
        let options = TIMEOUT_UPDATES | if alone { ALLOW_SELF } else { 0 };
        let how = if alone { " (self-fencing allowed)" } else { "" };
        self.log(
            Priority::Notice,
            format!(
                "Requesting fencing ({kind}) targeting node {target}{how} | action={} timeout={timeout}s",
                action.id
            ),
        );
        // No `st_origin`: Pacemaker's fencer would read it as the name of the requesting node.
        let data = Element::new("st_fence")
            .with("st_target", target.as_str())
            .with("st_device_action", kind.as_str())
            .with("st_timeout", timeout.to_string())
            // Never accept an earlier fencing: it may have ended in the same second in which the
            // node was lost again, or been timed by a clock that is ahead of ours.
            .with("st_tolerance", "0")
            .with("st_delay", delay.to_string())
            .with("st_heard", self.fencing.last_notified_op.as_str());
        let call = Call::Action {
            transition: self.graph.id,
            action: action.id,
            target,
            uuid,
            kind,
            outlived: false,
        };
        // The action has no deadline here, because only the fencer has the device timeouts. It
        // sends them to the client library, which fails the call if no reply arrives.
        self.fencer_command("st_fence", options, timeout, Some(data), call);
    }

    pub(super) fn on_fencer_reply(&mut self, tag: u64, reply: &FencerReply) {
        self.finish_fencing(tag, reply);
    }

    fn finish_fencing(&mut self, tag: u64, reply: &FencerReply) {
        let (transition, action, target, uuid, kind, outlived) =
            match self.fencing.calls.remove(&tag) {
                Some(Call::Action { transition, action, target, uuid, kind, outlived }) => {
                    (transition, action, target, uuid, kind, outlived)
                }
                Some(Call::PendingQuery) => return self.on_pending_fencing(&reply.pending_targets),
                Some(Call::History) | None => return,
            };
        let ok = reply.status == status::DONE && reply.rc == 0;
        let current = transition == self.graph.id && !self.graph.complete;
        if ok {
            self.log(Priority::Notice, format!("Fence operation {tag} for {target} passed"));
            self.fencing.failures.remove(&target);
            self.fencing.cancel_retry(&target);
            let is_old = kind != "on" && outlived && reply.outlived != Some(false);
            if kind != "on" && self.flags.is_dc {
                self.drop_connection(&target, None);
                self.fenced(&target, &uuid, Some(is_old));
            }
            if !current {
                return;
            }
            if is_old {
                let text =
                    format!("{target} may have rejoined after this fencing and been lost again");
                self.log(Priority::Notice, text);
                return self.fail_fencing(action, Completion::Restart, "Fencing target rejoined");
            }
            if kind == "on" {
                let now = self.now.epoch.to_string();
                self.set_attribute(&target, "#node-unfenced", Some(&now));
                for (name, meta) in [
                    ("#digests-all", "CRM_meta_digests_all"),
                    ("#digests-secure", "CRM_meta_digests_secure"),
                ] {
                    let value = self
                        .graph
                        .action(action)
                        .and_then(|action| action.meta(meta))
                        .map(str::to_owned);
                    if let Some(value) = value {
                        self.set_attribute(&target, name, Some(&value));
                    }
                }
            }
            self.confirm_action(action);
            return;
        }
        let n = self.fencing.failures.entry(target.clone()).or_default();
        *n = n.saturating_add(1);
        let too_many = *n >= self.options.stonith_max_attempts;
        let reason = match reply.reason.as_str() {
            "" => status::word(reply.status),
            reason => reason,
        };
        let no_device = reply.status == status::NO_FENCE_DEVICE;
        let completion = if no_device || too_many { Completion::Wait } else { Completion::Restart };
        self.log(
            Priority::Warning,
            format!(
                "Fence operation {tag} for {target} failed: {reason} (aborting transition{})",
                if completion == Completion::Wait { " and giving up for now" } else { "" }
            ),
        );
        if completion == Completion::Wait {
            self.fencing.give_up(&target);
        }
        if !current {
            return;
        }
        self.fail_fencing(action, completion, "Stonith failed");
    }

    /// Fails a fencing action and aborts the transition.
    fn fail_fencing(&mut self, action: i32, completion: Completion, reason: &'static str) {
        if let Some(action) = self.graph.action_mut(action) {
            action.failed = true;
        }
        self.abort_transition(INFINITY, completion, reason);
        self.confirm_action(action);
    }

    pub(super) fn on_fencer_lost(&mut self) {
        if self.flags.shutdown {
            return;
        }
        self.log(Priority::Error, "Lost fencer connection (will attempt to reconnect)");
        let open: Vec<u64> = self.fencing.calls.keys().copied().collect();
        let reply = FencerReply::failure(status::NOT_CONNECTED, "fencer connection was lost");
        for tag in open {
            self.finish_fencing(tag, &reply);
        }
        self.fencing.calls.clear();
        self.timers.fencer = self.after(Duration::from_millis(500));
    }

    pub(super) fn on_fencer_notification(&mut self, notification: &Element) {
        match notification.get("subt") {
            Some("st_notify_fence") => self.fence_notification(notification),
            Some("st_notify_history_synced") => self.timers.fence_history = None,
            _ => {}
        }
    }

    fn fence_notification(&mut self, notification: &Element) {
        let Some(data) = notification.child("st_calldata").and_then(|d| d.children().next()) else {
            return;
        };
        let text = |name: &str| data.get(name).unwrap_or("").to_owned();
        let number = |name: &str| {
            data.get(name)
                .or_else(|| notification.get(name))
                .and_then(|text| text.parse::<i32>().ok())
        };
        let ok = number("op-status").unwrap_or(0) == status::DONE
            && number("rc-code").unwrap_or(0) == 0
            && number("st_rc").unwrap_or(0) == 0;
        self.fencing.last_notified_op = text("st_remote_op");
        let (target, action) = (text("st_target"), text("st_device_action"));
        let executioner = data.get("st_delegate").unwrap_or("the cluster").to_owned();
        let (origin, client) = (text("st_origin"), text("st_clientname"));
        let description = format!(
            "Operation {action} of {target} by {executioner} for {client}@{origin}: {} (ref={})",
            if ok { "OK" } else { "failed" },
            text("st_remote_op")
        );
        let rc = number("rc-code").or_else(|| number("st_rc")).unwrap_or(i32::from(!ok));
        let task = notification.get("subt").unwrap_or("st_notify_fence");
        self.alert(&alerts::Event::Fencing { target: &target, task, text: &description, rc });
        if action == "on" {
            self.log(
                Priority::Notice,
                format!(
                    "{target} was {}unfenced by {executioner} at the request of {client}@{origin}",
                    if ok { "" } else { "not " }
                ),
            );
            return;
        }
        // A node that never joined has no resources to stop, whatever its fencer saw.
        let unseen = data.get("st_unseen") == Some("true") || !self.flags.join_ok;
        if ok && self.is_own(&target) && self.nodes.predates_start(unseen) {
            let text = "Ignoring fencing of this node that happened before it started";
            self.log(Priority::Notice, text);
            return;
        }
        if ok && self.is_own(&target) {
            self.log(
                Priority::Crit,
                format!("We were allegedly just fenced by {executioner} for {origin}!"),
            );
            if self.options.panic_when_fenced {
                self.output(Output::Panic("we were fenced"));
            } else {
                self.halt(100);
            }
            return;
        }
        self.log(
            Priority::Notice,
            format!(
                "Peer {target} was {}terminated ({action}) by {executioner} on behalf of {client}@{origin}: {}",
                if ok { "" } else { "not " },
                if ok { "OK" } else { "failed" },
            ),
        );
        let is_own = client == format!("pacemaker-controld.{}", self.setup.pid);
        // Our own request was handled when its reply arrived. The node may have reconnected since.
        let is_done = is_own && self.flags.is_dc && !self.fencing.awaits(&target);
        if ok && is_done && self.is_remote_node(&target) {
            // The scheduler can now plan a reconnect, which the failure had blocked.
            self.abort_transition(INFINITY, Completion::Restart, "Remote node was fenced");
            return;
        }
        if ok {
            let ended = data.get("st_ended").and_then(|text| text.parse().ok());
            self.drop_connection(&target, ended.map(Time::from_millis));
        }
        if !self.flags.is_dc {
            if ok {
                self.fencing.failures.remove(&target);
            } else {
                let n = self.fencing.failures.entry(target.clone()).or_default();
                *n = n.saturating_add(1);
            }
        }
        if ok && self.flags.is_dc && self.is_remote_node(&target) {
            self.mark_down(&target, &target);
            if !is_own {
                self.abort_transition(INFINITY, Completion::Restart, "External Fencing Operation");
            }
            return;
        }
        if !ok {
            return;
        }
        let Some(peer) = self.group.peers().by_name(&target) else {
            // The node was fenced before this controller (perhaps just restarted) saw it. Remember
            // that, or as DC we would fence it again as an unseen node.
            if !self.flags.is_dc && self.dc_name.is_none() {
                self.fencing.cleanup.insert(target);
            }
            return;
        };
        let (id, uuid) = (peer.id, peer.uuid());
        self.fencing.cancel_retry(&target);
        let now = self.now.mono;
        let outlived =
            outlived(data).map(|outlived| outlived && self.nodes.rejoined_recently(now, id));
        if self.flags.is_dc {
            if self.fenced(&target, &uuid, outlived) && !is_own {
                self.abort_transition(INFINITY, Completion::Restart, "External Fencing Operation");
            }
        } else if self.nodes.fenced(now, id, outlived) == FencingEffect::AlreadyRejoined {
            // Do not mark it down: this node may be the next DC.
        } else if self.dc_name.as_deref().is_none_or(|dc| dc.eq_ignore_ascii_case(&target)) {
            let own = self.own_name().to_owned();
            if executioner.eq_ignore_ascii_case(&own) {
                self.mark_down(&target, &uuid);
            }
            self.nodes.set_expected(id, Expected::Down);
            self.fencing.cleanup.insert(target);
        } else {
            // Remember that the loss is expected, in case this node becomes DC.
            self.nodes.set_expected(id, Expected::Down);
        }
    }

    /// Closes the link to a fenced remote node unless it was opened after `ended` (local clock).
    fn drop_connection(&mut self, target: &str, ended: Option<Time>) {
        let now = self.now;
        if let Some(remote) = self.executors.remote_mut(target) {
            remote.connection.fenced(now, ended);
            self.drain_executor_outputs();
        }
    }

    /// Marks a fenced node down unless it has already rejoined. Returns whether it is down.
    fn fenced(&mut self, target: &str, uuid: &str, outlived: Option<bool>) -> bool {
        let verdict = match uuid.parse() {
            Ok(id) => self.nodes.fenced(self.now.mono, id, outlived),
            Err(_) => FencingEffect::Down,
        };
        match verdict {
            FencingEffect::Down => self.mark_down(target, uuid),
            FencingEffect::AlreadyRejoined => {
                let text = format!("{target} was fenced and has already come back");
                self.log(Priority::Notice, text);
            }
        }
        verdict == FencingEffect::Down
    }

    /// Records in the peer cache and the CIB that a node is confirmed down.
    pub(super) fn mark_down(&mut self, target: &str, uuid: &str) {
        if self.is_remote_node(target) {
            self.remote_node_fenced(target);
            return;
        }
        let mut state = Element::new("node_state").with("id", uuid).with("uname", target);
        if let Ok(id) = uuid.parse() {
            let was_unknown = self.group.peers().get(id).is_none_or(|peer| peer.state.is_none());
            self.group.peers_mut().ensure(id, Some(target));
            if was_unknown {
                self.group.peers_mut().set_state(id, PeerState::Lost);
            }
            self.group.peers_mut().set_online(id, false);
            // Discard the change events: their handler would write the state below a second time.
            self.group.peers_mut().take_changes();
            self.nodes.set_phase(id, Phase::None);
            self.nodes.set_expected(id, Expected::Down);
            self.election.remove_voter(target);
            let member = self
                .group
                .peers()
                .get(id)
                .is_some_and(|peer| peer.state == Some(PeerState::Member));
            let since = member.then(|| self.membership_times.in_ring(id));
            state.set("in_ccm", MembershipAttr::Ring.value(self.feature_set.current(), since));
        }
        state.set("crmd", MembershipAttr::Controllers.value(self.feature_set.current(), None));
        state.set("join", "down");
        state.set("expected", "down");
        state.set("crm-debug-origin", "send_stonith_update");
        let status = Element::new("status").with_child(state);
        // The DC updates all nodes, so that the next DC does not fence the target again. Without a
        // DC, each node updates its own copy.
        let scope = if self.flags.is_dc { 0 } else { cib_option::SCOPE_LOCAL };
        self.cib_modify(
            CibCall::Down { target: target.to_owned() },
            "status",
            scope | cib_option::CAN_CREATE,
            status,
        );
        let xpath = format!("//node_state[@uname='{target}']/*");
        self.cib_delete_xpath("fenced node's state", xpath, scope);
    }

    /// On takeover, marks down the nodes that were fenced while no DC could record it.
    pub(super) fn fencing_cleanup(&mut self) {
        for target in std::mem::take(&mut self.fencing.cleanup) {
            let Some(uuid) = self.group.id_of(&target).map(|id| id.to_string()) else { continue };
            self.log(
                Priority::Notice,
                format!("Marking {target}, target of a previous fencing action, as clean"),
            );
            self.mark_down(&target, &uuid);
        }
    }
}
