//! Requests fencing for graph actions; [`results`] records fenced nodes.
//!
//! A fencing result is *outlived* if its target may have rejoined since it was fenced. Such a
//! result does not show that the node is down now.
//!
//! Source: `spec/pacemaker-cluster.md` §9, `spec/pacemaker-ipc.md` §9.

mod results;

use std::collections::BTreeMap;
use std::time::Duration;

use base::Time;
use base::log::Priority;

use pacemaker_client::fenced::Outcome;
use xml::Element;

use super::context::Context;
use super::engine::{Engine, EngineHandler};
use super::executor::history::status;

use super::nodes::{Nodes, Phase};
use super::operations::{Operations, OperationsHandler};

use super::output::{Output, Service};
use super::planner::Completion;
use super::timers::due;
use super::transition::action::GraphAction;
use super::transition::graph::INFINITY;

use crate::cluster::election::Election;

/// Call options of the fencer.
const ALLOW_SELF: u32 = 0x2;
const TIMEOUT_UPDATES: u32 = 0x2000;
/// Synchronous call (0x1000) and broadcast (0x10_0000).
const SYNC_HISTORY: u32 = 0x0010_1000;

/// The purpose of a pending request to the fencer.
#[derive(Debug)]
enum Call {
    Action {
        transition: i32,
        action: i32,
        target: String,
        uuid: String,
        /// `off`, `reboot`, or `on` for unfencing.
        kind: String,
        /// The target rejoined after the request, so the result may not cover a later loss.
        outlived: bool,
    },
    /// Synchronizes the fencing history between the nodes.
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
            pending_targets: reply.descendants().filter_map(pending_target).collect(),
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
fn pending_target(entry: &Element) -> Option<String> {
    // State 0 is "querying devices", 1 is "executing".
    let is_pending = matches!(entry.get("st_state"), Some("0" | "1"));
    let fences = entry.name() == "st_execute" && entry.get("st_device_action") != Some("on");
    (is_pending && fences).then(|| entry.get("st_target").map(str::to_owned)).flatten()
}

/// Whether the fencer marked a result as outlived. `None` with Pacemaker's fencer.
fn outlived(message: &Element) -> Option<bool> {
    message.get("st_outlived").map(|value| value == "true")
}

/// The first retry delay after giving up on fencing a node. It doubles each time;
/// `cluster-recheck-interval` may trigger a retry sooner.
const RETRY_MIN: Duration = Duration::from_secs(60);
const RETRY_MAX: Duration = Duration::from_secs(900);

#[derive(Debug, Default)]
pub(super) struct Fencing {
    /// Pending requests, by tag.
    calls: BTreeMap<u64, Call>,
    /// The number of failed fencing attempts, by node name.
    failures: BTreeMap<String, u32>,
    /// Nodes whose fencing was given up for now, with their retry delay and last failure.
    given_up: BTreeMap<String, (Duration, Time)>,
    /// When to synchronize the fencing history.
    history_at: Option<Time>,
    /// Fencing is needed as soon as the fencer reconnects.
    waiting_for_fencer: bool,
    /// The operation id in the fencer's latest notification. Requests carry it as `st_heard`, so
    /// that the fencer can determine which results this controller had not read yet.
    last_notified_op: String,
    /// With `no-quorum-policy=suicide`, the partition has failed to fence itself, as when each device
    /// is banned from its target. It stops its resources instead.
    has_failed_without_quorum: bool,
}

impl Fencing {
    pub fn handler<'a>(
        &'a mut self,
        nodes: &'a mut Nodes,
        election: &'a mut Election,
        operations: &'a mut Operations,
        engine: &'a mut Engine,
        cx: Context<'a>,
    ) -> FencingHandler<'a> {
        FencingHandler { fencing: self, nodes, election, operations, engine, cx }
    }

    pub fn next_deadline(&self) -> Option<Time> {
        self.history_at
    }

    /// How long until the scheduler must run even if nothing changes, so that failed fencing is
    /// retried without an administrator's help.
    pub fn retry_delay(&self) -> Option<Duration> {
        self.given_up.values().map(|(delay, _)| *delay).min()
    }

    pub fn must_stop_instead(&self) -> bool {
        self.has_failed_without_quorum
    }

    pub fn on_quorum_gained(&mut self) {
        self.has_failed_without_quorum = false;
    }

    /// Call when the node has been fenced or has rejoined.
    pub fn cancel_retry(&mut self, name: &str) {
        self.given_up.remove(name);
    }

    /// Whether a request to fence the node is pending.
    fn awaits(&self, name: &str) -> bool {
        let matches_target =
            |call: &Call| matches!(call, Call::Action { target, .. } if target == name);
        self.calls.values().any(matches_target)
    }

    /// Call when the node has rejoined: the results of its pending requests may not cover a later
    /// loss.
    pub fn note_target_returned(&mut self, name: &str) {
        for call in self.calls.values_mut() {
            if let Call::Action { target, outlived, .. } = call {
                *outlived |= target.eq_ignore_ascii_case(name);
            }
        }
    }

    /// Each change in the cluster causes an attempt too. Only a full wait doubles the delay, or a
    /// few changes would postpone the next attempt by [`RETRY_MAX`].
    fn give_up(&mut self, name: &str, now: Time) {
        let (delay, since) = self.given_up.entry(name.to_owned()).or_insert((RETRY_MIN, now));
        if now.since(std::mem::replace(since, now)) >= *delay {
            *delay = delay.saturating_mul(2).min(RETRY_MAX);
        }
    }

    /// Resets the count of failed attempts for one node, or with `None` for all nodes.
    pub fn reset_failed_attempts(&mut self, name: Option<&str>) {
        match name {
            Some(name) => {
                self.failures.remove(name);
            }
            None => self.failures.clear(),
        }
    }
}

pub(super) struct FencingHandler<'a> {
    fencing: &'a mut Fencing,
    nodes: &'a mut Nodes,
    /// A fenced node no longer votes.
    election: &'a mut Election,
    operations: &'a mut Operations,
    engine: &'a mut Engine,
    cx: Context<'a>,
}

impl FencingHandler<'_> {
    fn engine(&mut self) -> EngineHandler<'_> {
        self.engine.handler(self.cx.reborrow())
    }

    fn operations(&mut self) -> OperationsHandler<'_> {
        self.operations.handler(self.engine, self.cx.reborrow())
    }

    pub fn start_history_timer(&mut self) {
        let soon = self.cx.after(Duration::from_secs(5));
        if self.fencing.history_at.is_none() && self.cx.connections.has(Service::Fencer) {
            self.fencing.history_at = soon;
        }
    }

    /// Sends a request to the fencer. `timeout` is in seconds.
    fn fencer_command(
        &mut self,
        op: &str,
        options: u32,
        timeout: u64,
        data: Option<Element>,
        call: Call,
    ) {
        let tag = self.cx.out.next_tag();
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
        self.cx.out.push(Output::Fencer(tag, command));
    }

    /// Synchronizes the fencing history when that is due.
    pub fn on_timeout(&mut self) {
        if due(&mut self.fencing.history_at, self.cx.now.mono)
            && self.cx.connections.has(Service::Fencer)
        {
            let data = Element::new("st_fence_history").with("st_origin", "controld");
            self.fencer_command("st_fence_history", SYNC_HISTORY, 5, Some(data), Call::History);
        }
    }

    pub fn on_connected(&mut self) {
        self.cx.log(Priority::Notice, "Fencer successfully connected");
        self.fencing.history_at = self.cx.after(Duration::from_secs(30));
        if std::mem::take(&mut self.fencing.waiting_for_fencer) && self.cx.flags.is_dc {
            self.engine().abort("Fencer reconnected");
        }
        self.query_pending_fencing();
    }

    /// On the DC, queries the fencing operations in progress.
    ///
    /// The fencer may still be working for the previous DC, or for a previous instance of this
    /// controller whose CIB was lost. A remote node that reconnected before that operation ended
    /// would count as fenced although it is up.
    pub fn query_pending_fencing(&mut self) {
        if self.cx.flags.is_dc && self.cx.connections.has(Service::Fencer) {
            let data = Element::new("st_fence_history").with("st_origin", "controld");
            self.fencer_command("st_fence_history", 0, 5, Some(data), Call::PendingQuery);
        }
    }

    /// Marks as being fenced those targets that are not known as cluster nodes.
    fn on_pending_fencing(&mut self, targets: &[String]) {
        if !self.cx.flags.is_dc {
            return;
        }
        for name in targets {
            if self.cx.group.id_of(name).is_none() {
                self.cx.log(
                    Priority::Notice,
                    format!("{name} is being fenced; waiting for the result"),
                );
                self.operations().remote_fencing_begins(name);
            }
        }
    }

    /// Executes a fencing action of the graph.
    pub fn fence(&mut self, action: &GraphAction) {
        let kind = action.meta("CRM_meta_stonith_action").unwrap_or("reboot").to_owned();
        let target = action.on_node().to_owned();
        let uuid = action.on_node_uuid().to_owned();
        if target.is_empty() || uuid.is_empty() {
            let text = format!(
                "Cannot execute fencing action {}: the transition graph lacks the name or ID of \
                 its target. This is a bug; please report it",
                action.id
            );
            self.cx.log(Priority::Error, text);
            self.engine.fail_action(action.id);
            self.engine.confirm_action(action.id);
            return;
        }
        // Mark a remote node as being fenced even if the request is already pending: after a
        // partition heals, the other side's status section may have replaced the mark.
        if kind != "on" && self.operations().is_remote_node(&target) {
            self.operations().remote_fencing_begins(&target);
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
            (*transition, *number) = (self.engine.latest_graph().id, action.id);
            let text =
                format!("Fencing ({kind}) of {target} is already in progress; waiting for it");
            self.cx.log(Priority::Notice, text);
            return;
        }
        if !self.cx.connections.has(Service::Fencer) {
            // Do not count this as an attempt: all attempts would be used up before the fencer is
            // back.
            self.cx.log(
                Priority::Warning,
                format!(
                    "Cannot fence {target}: no connection to pacemaker-fenced; retrying once \
                     connected"
                ),
            );
            self.fencing.waiting_for_fencer = true;
            return self.fail_fencing(
                action.id,
                Completion::AwaitChange,
                "No connection to the fencer",
            );
        }
        if kind != "on"
            && let Some(id) = self.cx.group.id_of(&target)
            && self.cx.group.peers().get(id).is_none_or(|peer| !peer.is_active())
        {
            self.nodes.note_absent(self.cx.now.mono, id);
        }
        let timeout = self.engine.latest_graph().stonith_timeout.as_secs();
        let delay = action
            .meta("CRM_meta_priority_fencing_delay")
            .or_else(|| action.meta("priority-fencing-delay"))
            .and_then(|text| base::interval::parse(text).ok())
            .map_or(0, |span| span.as_secs());
        let alone = self.nodes.count(Phase::Confirmed) == 1;
        let options = TIMEOUT_UPDATES | if alone { ALLOW_SELF } else { 0 };
        let how = if alone { " (self-fencing allowed)" } else { "" };
        self.cx.log(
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
            transition: self.engine.latest_graph().id,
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

    pub fn on_reply(&mut self, tag: u64, reply: &FencerReply) {
        let (transition, action, target, uuid, kind, outlived) =
            match self.fencing.calls.remove(&tag) {
                Some(Call::Action { transition, action, target, uuid, kind, outlived }) => {
                    (transition, action, target, uuid, kind, outlived)
                }
                Some(Call::PendingQuery) => return self.on_pending_fencing(&reply.pending_targets),
                Some(Call::History) | None => return,
            };
        let ok = reply.status == status::DONE && reply.rc == 0;
        let current =
            transition == self.engine.latest_graph().id && !self.engine.latest_graph().complete;
        if ok {
            self.cx.log(Priority::Notice, format!("Fence operation {tag} for {target} passed"));
            self.fencing.failures.remove(&target);
            self.fencing.cancel_retry(&target);
            let is_old_for_remote =
                reply.outlived == Some(true) && self.operations().is_remote_node(&target);
            let is_old =
                kind != "on" && (is_old_for_remote || outlived && reply.outlived != Some(false));
            if kind != "on" && self.cx.flags.is_dc && !is_old_for_remote {
                self.operations().drop_connection(&target, None);
                self.fenced(&target, &uuid, Some(is_old));
            }
            if !current {
                return;
            }
            if is_old {
                let text = format!(
                    "{target} may have rejoined after this fencing and been lost again; planning a \
                     new transition"
                );
                self.cx.log(Priority::Notice, text);
                return self.fail_fencing(action, Completion::PlanAgain, "Fencing target rejoined");
            }
            if kind == "on" {
                let now = self.cx.now.unix_seconds.to_string();
                self.operations().set_attribute(&target, "#node-unfenced", Some(&now));
                for (name, meta) in [
                    ("#digests-all", "CRM_meta_digests_all"),
                    ("#digests-secure", "CRM_meta_digests_secure"),
                ] {
                    let value = self
                        .engine
                        .latest_graph()
                        .action(action)
                        .and_then(|action| action.meta(meta))
                        .map(str::to_owned);
                    if let Some(value) = value {
                        self.operations().set_attribute(&target, name, Some(&value));
                    }
                }
            } else {
                // The plan could not recover what was unmanaged on the target, as in maintenance.
                self.engine.plan_soon();
            }
            self.engine.confirm_action(action);
            return;
        }
        let n = self.fencing.failures.entry(target.clone()).or_default();
        *n = n.saturating_add(1);
        let too_many = *n >= self.cx.options.stonith_max_attempts;
        let reason = match reply.reason.as_str() {
            "" => status::word(reply.status),
            reason => reason,
        };
        let no_device = reply.status == status::NO_FENCE_DEVICE;
        let mut completion =
            if no_device || too_many { Completion::AwaitChange } else { Completion::PlanAgain };
        self.cx.log(
            Priority::Warning,
            format!(
                "Fence operation {tag} for {target} failed: {reason} (aborting transition{})",
                if completion == Completion::AwaitChange { " and giving up for now" } else { "" }
            ),
        );
        if completion == Completion::AwaitChange {
            self.fencing.give_up(&target, self.cx.now.mono);
            if self.cx.options.suicide_without_quorum
                && !self.cx.quorum.is_quorate
                && !std::mem::replace(&mut self.fencing.has_failed_without_quorum, true)
            {
                let text = "Stopping all resources: this partition has no quorum, and cannot fence \
                            itself as no-quorum-policy demands. Check its fence devices with \
                            `quorate doctor`";
                self.cx.log(Priority::Error, text);
                completion = Completion::PlanAgain;
            }
        }
        if !current {
            return;
        }
        self.fail_fencing(action, completion, "Stonith failed");
    }

    /// Fails a fencing action and aborts the transition.
    fn fail_fencing(&mut self, action: i32, completion: Completion, reason: &'static str) {
        self.engine.fail_action(action);
        self.engine().abort_with(INFINITY, completion, reason);
        self.engine.confirm_action(action);
    }

    pub fn on_disconnected(&mut self) {
        self.cx.log(Priority::Error, "Lost fencer connection (will attempt to reconnect)");
        let open: Vec<u64> = self.fencing.calls.keys().copied().collect();
        let reply = FencerReply::failure(status::NOT_CONNECTED, "fencer connection was lost");
        for tag in open {
            self.on_reply(tag, &reply);
        }
        self.fencing.calls.clear();
    }
}
