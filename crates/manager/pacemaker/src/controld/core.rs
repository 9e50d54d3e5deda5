//! The controller's core, without I/O. Events come in through [`Controller::handle_input`] and
//! [`Controller::handle_timeout`]; requests for the shell go out through
//! [`Controller::poll_output`].
//!
//! `Controller` is the state machine, the connections and the routing. Four modules extend it:
//! [`actions`](super::actions) (actions of the state machine), [`events`](super::events) (CIB
//! events), [`routing`](super::routing) (messages) and [`members`](super::members) (node events and
//! quorum).
//!
//! All other state belongs to *parts*, structs with private fields: [`nodes`](super::nodes),
//! [`engine`](super::engine) (the transition engine), [`operations`](super::operations),
//! [`fencing`](super::fencing) and [`join`](super::members::join). The last four each have a
//! *handler*, a short-lived struct whose methods do the work. A handler borrows its part, the parts
//! that it may call, and a [`Context`]. It cannot call the controller.

mod input;

use std::time::Duration;

use base::log::Priority;
use base::{Now, Time};
use xml::Element;

use super::clock::WallClock;
use super::connections::Connections;
pub use super::context::Setup;
use super::context::{Context, Flags};
use super::dc_watch::{self, DcWatch, Removal};
use super::engine::initiate::Delegated;
use super::engine::{Engine, EngineHandler};
use super::fencing::{Fencing, FencingHandler};
use super::fsm::{Cause, Event, Fsm, FsmInput, State, Step};
use super::heartbeat::{self, Heartbeats};
use super::members::feature_set::FeatureSetNegotiation;
use super::members::join::{Join, JoinHandler};
use super::members::quorum::Quorum;
use super::nodes::{Nodes, Phase};
use super::operations::{Operations, OperationsHandler};
use super::options::Options;
use super::outbox::Outbox;
use super::output::{Output, Service};
use super::timers::{Timers, due};
use super::transition::action::GraphAction;
use crate::alerts::Alerts;
use crate::cluster::election::{Age, Election};
use crate::cluster::envelope::References;
use crate::cluster::group::{Event as GroupEvent, Group};
pub use input::Input;

pub struct Controller {
    /// The CPG group and the peers.
    pub group: Group,
    pub(super) now: Now,
    pub(super) setup: Setup,
    pub(super) options: Options,
    pub(super) alerts: Alerts,

    // The state machine.
    pub(super) fsm: Fsm,
    /// The event whose actions are being executed.
    pub(super) current: Event,
    pub(super) flags: Flags,
    pub(super) timers: Timers,
    pub(super) election: Election,
    pub(super) cpu_time: Age,
    pub(super) dc_name: Option<String>,
    dc_watch: DcWatch,
    pub(super) heartbeats: Heartbeats,
    /// The last values of [`Output::SilentNodes`] and [`Output::Drain`].
    silent_nodes: Vec<String>,
    drain: Option<health::Answer>,
    pub(super) feature_set: FeatureSetNegotiation,
    pub(super) quorum: Quorum,
    pub(super) exit_code: i32,
    /// The DC timer has been shortened to [`FAST_START`].
    fast_start_armed: bool,
    wall_clock: WallClock,

    // Connections and messages.
    pub(super) connections: Connections,
    pub(super) out: Outbox,
    references: References,

    // The parts.
    pub(super) nodes: Nodes,
    pub(super) engine: Engine,
    pub(super) operations: Operations,
    pub(super) fencing: Fencing,
    pub(super) join: Join,
}

/// How long to wait for an existing DC to answer our announcement when all nodes are present. It
/// normally takes milliseconds; `dc-deadtime` is meant for nodes that are still booting.
const FAST_START: Duration = Duration::from_millis(800);
/// A timer that is handled later than this shows that the controller has not run.
const LATE_TIMER: Duration = Duration::from_secs(5);

/// Borrows the [`Context`]. Unlike a method, this leaves the parts free to be borrowed with it.
macro_rules! context {
    ($controller:ident) => {
        Context {
            now: $controller.now,
            setup: &$controller.setup,
            options: &$controller.options,
            alerts: &$controller.alerts,
            flags: &$controller.flags,
            quorum: &$controller.quorum,
            feature_set: &$controller.feature_set,
            connections: &$controller.connections,
            current: &$controller.current,
            dc_name: &mut $controller.dc_name,
            group: &mut $controller.group,
            references: &mut $controller.references,
            fsm: &mut $controller.fsm,
            out: &mut $controller.out,
        }
    };
}

impl Controller {
    pub fn new(group: Group, setup: Setup) -> Controller {
        let own_name = group.own_name().to_owned();
        let own_uuid = group.own_id().to_string();
        Controller {
            election: Election::new(&own_name, &own_uuid, Duration::from_secs(60)),
            nodes: Nodes::default(),
            engine: Engine::new(&setup),
            operations: Operations::new(own_uuid, own_name),
            fencing: Fencing::default(),
            join: Join::new(setup.last_quorum),
            group,
            now: Now::default(),
            setup,
            options: Options::default(),
            alerts: Alerts::default(),
            fsm: Fsm::default(),
            current: Event::internal(FsmInput::Null, "startup"),
            flags: Flags::default(),
            timers: Timers::default(),
            cpu_time: Age::default(),
            dc_name: None,
            dc_watch: DcWatch::default(),
            heartbeats: Heartbeats::default(),
            silent_nodes: Vec::new(),
            drain: None,
            feature_set: FeatureSetNegotiation::default(),
            quorum: Quorum::default(),
            exit_code: 0,
            fast_start_armed: false,
            wall_clock: WallClock::default(),
            connections: Connections::default(),
            out: Outbox::default(),
            references: References::default(),
        }
    }

    /// Only tests call this, to reach the wraps.
    pub fn set_rounds(&mut self, election: u32, join: u32) {
        self.election.set_round(election);
        self.join.set_round(join);
    }

    pub fn state(&self) -> State {
        self.fsm.state()
    }

    /// On the DC: whether a join may still replace the CIB of this node. A change made there could
    /// be lost, or could displace a newer one.
    pub fn may_replace_cib_of(&self, node: &str, now: Time) -> bool {
        let other = self.group.peers().by_name(node).filter(|_| !self.is_own(node));
        other.is_some_and(|it| self.nodes.phase(it.id) != Phase::Confirmed)
            || self.join.expects_newer_cib(&self.nodes, now)
    }

    /// Names an invariant that does not hold. Only tests call this.
    pub fn broken_invariant(&self) -> Option<&'static str> {
        let has_actions = self.transition().is_some_and(|(_, mut all)| all.next().is_some());
        match self.state() {
            State::Idle | State::PolicyEngine | State::TransitionEngine if !self.is_dc() => {
                Some("only the DC schedules")
            }
            State::NotDc if self.is_dc() => Some("the DC does not join another one"),
            State::Idle if has_actions => Some("an idle DC waits for no action"),
            _ => None,
        }
    }

    pub fn is_dc(&self) -> bool {
        self.flags.is_dc
    }

    /// The number of the oldest transition that this controller executes, and all running actions.
    pub fn transition(&self) -> Option<(i32, impl Iterator<Item = &GraphAction>)> {
        let transitions = self.engine.transitions();
        let oldest = transitions.active().next().filter(|_| self.flags.is_dc)?;
        Some((oldest.id, transitions.running()))
    }

    pub(super) fn is_own(&self, name: &str) -> bool {
        name.eq_ignore_ascii_case(self.group.own_name())
    }

    pub fn poll_output(&mut self) -> Option<Output> {
        self.out.pop()
    }

    /// Handles one event and runs the state machine until it needs more input.
    pub fn handle_input(&mut self, now: Now, input: Input<'_>) {
        self.now = now;
        // Arms that return early cannot unblock a stalled action.
        match input {
            Input::CpuTime(used) => {
                self.cpu_time = used;
                return;
            }
            Input::Start => self.on_start(),
            Input::ConnectResult { service, ok } => {
                self.connections.handle_result(now.mono, service, ok);
                if ok && service == Service::Fencer {
                    self.fencing().on_connected();
                }
            }
            Input::Disconnected(service) => {
                if !self.connections.remove(service) {
                    return;
                }
                self.on_disconnected(service);
            }
            Input::Shutdown => self.begin_shutdown(),
            Input::Load(sample) => self.engine().on_load(sample),
            Input::Group(event) => self.on_group(event),
            Input::GroupLeaving(nodes) => return self.nodes.set_leaving(nodes),
            Input::Quorum { quorate, ring, members } => {
                let is_new = ring != self.quorum.ring;
                self.on_quorum(quorate, ring, members);
                if is_new && self.engine.sick_node().on_new_ring() {
                    self.reconsider_sick_node();
                }
            }
            Input::Suspect(node) => {
                if self.engine.sick_node().set_suspect(node) {
                    self.reconsider_sick_node();
                }
            }
            Input::ClientMessage { client, user, message } => {
                self.on_client_message(client, user, message)
            }
            Input::ClientsRemaining(clients) => return self.connections.retain_clients(clients),
            Input::CibReply { tag, rc, output } => {
                let Some(call) = self.out.take_cib_call(tag) else { return };
                self.on_cib_reply(call, rc, output);
            }
            Input::CibChanged(patch) => {
                self.expect_dc();
                self.join().on_cib_changed(patch);
                self.correct_quorum(patch);
                self.on_cib_changed(patch);
            }
            Input::CibReplaced(sections) => self.on_cib_replaced(sections),
            Input::SchedulerMessage(message) => {
                let readiness = self.readiness();
                self.engine().on_scheduler_message(message, readiness);
            }
            Input::FencerReply { tag, reply } => self.fencing().on_reply(tag, reply),
            Input::FencerNotification(event) => {
                let has_joined = self.join.has_joined();
                self.fencing().on_notification(event, has_joined);
            }
            Input::ExecutorReply { tag, rc } => self.operations().on_executor_reply(tag, rc),
            Input::ExecutorNotification(event) => self.operations().on_executor_notification(event),
            Input::Metadata { key, text } => self.operations().on_metadata(key, text),
            Input::RemoteOpened { node, link, result } => {
                self.operations().on_remote_opened(node, link, result)
            }
            Input::RemoteReply { node, link, tag, reply } => {
                self.operations().on_remote_reply(node, link, tag, reply)
            }
            Input::RemoteEvent { node, link, event } => {
                self.operations().on_remote_event(node, link, event)
            }
            Input::RemoteLost { node, link } => self.operations().on_remote_lost(node, link),
            Input::RemoteShutdownRequest(node) => {
                self.operations().on_remote_shutdown_request(node)
            }
            Input::RemoteSession(node) => return self.operations().on_remote_session(node),
        }
        self.run();
    }

    /// Handles all expired timers.
    pub fn handle_timeout(&mut self, now: Now) {
        self.now = now;
        let is_late = self.next_deadline().is_some_and(|at| now.mono.since(at) > LATE_TIMER);
        if is_late || self.heartbeats.stall(now.mono).is_some() {
            self.engine.wait_for_unread(now.mono);
        }
        if let Some(step) = self.wall_clock.step(now) {
            self.out.log(Priority::Notice, format!("The system clock has stepped by {step:+}s"));
            if self.flags.is_dc {
                // Rules and expiry times have to be evaluated again.
                self.engine().abort("Clock step");
            }
        }
        let now = now.mono;
        if self.connections.handle_timeout(now) && self.flags.started && !self.flags.shutdown {
            self.out.push(Output::Connect(Service::Fencer));
        }
        if due(&mut self.timers.dc, now) {
            self.out.log(Priority::Info, "Election trigger: no DC answered");
            self.fsm.queue_input(FsmInput::DcTimeout, Cause::Timer, "crm_timer_popped");
        }
        if due(&mut self.timers.integrate, now) {
            let input = if self.nodes.count(Phase::Welcomed) == 0 {
                FsmInput::Election
            } else {
                FsmInput::Integrated
            };
            self.nodes.offers_expired();
            self.fsm.queue_input(input, Cause::Timer, "crm_timer_popped");
        }
        if due(&mut self.timers.finalize, now) && self.fsm.state() == State::FinalizeJoin {
            self.fsm.queue_input(FsmInput::Election, Cause::Timer, "crm_timer_popped");
        }
        if self.dc_watch.is_ping_due(now) {
            let ping = self.cx().request("ping", None, "dc", "crmd", None);
            self.cx().send_peer(None, &ping);
        }
        if self.heartbeats.is_due(now) && !self.flags.left_group {
            let noop = self.cx().request("noop", None, "crmd", "crmd", None);
            let mut heartbeat = self.heartbeats.mark(noop);
            if self.flags.is_dc && !self.may_have_outdated_cib() {
                heartbeat.set(heartbeat::CURRENT, "1");
            }
            self.cx().send_peer(None, &heartbeat);
        }
        self.engine().on_planning_timeout();
        if due(&mut self.timers.shutdown, now) {
            let text = format!(
                "Shutdown did not finish within {}s (shutdown-escalation); stopping the controller \
                 now. Check whether resources are still running on this node",
                self.options.shutdown_escalation.as_secs()
            );
            self.out.log(Priority::Error, text);
            self.fsm.queue_input(FsmInput::Stop, Cause::Timer, "crm_timer_popped");
        }
        self.engine().on_timeout();
        self.fencing().on_timeout();
        self.engine().on_backoff_timeout();
        let outcome = self.election.handle_timeout(now);
        self.apply_election_outcome(outcome);
        self.expire_grace_periods();
        // Handle the executors' timers first, so that a result that they produce now does not count
        // as overdue.
        self.operations().on_timeout();
        let escaping = self.operations.escaping();
        self.engine().fail_overdue_actions(escaping);
        self.run();
    }

    /// When to call [`handle_timeout`](Self::handle_timeout) next.
    pub fn next_deadline(&self) -> Option<Time> {
        [
            self.timers.next_deadline(),
            self.connections.next_deadline(),
            self.dc_watch.next_deadline(),
            self.heartbeats.next_deadline(),
            self.election.next_deadline(),
            self.nodes.next_deadline(),
            self.engine.next_deadline(),
            self.operations.next_deadline(),
            self.fencing.next_deadline(),
        ]
        .into_iter()
        .flatten()
        .min()
    }

    // --- handlers -----------------------------------------------------------------------------

    pub(super) fn cx(&mut self) -> Context<'_> {
        context!(self)
    }

    pub(super) fn engine(&mut self) -> EngineHandler<'_> {
        self.engine.handler(context!(self))
    }

    pub(super) fn operations(&mut self) -> OperationsHandler<'_> {
        self.operations.handler(&mut self.engine, context!(self))
    }

    pub(super) fn fencing(&mut self) -> FencingHandler<'_> {
        self.fencing.handler(
            &mut self.nodes,
            &mut self.election,
            &mut self.operations,
            &mut self.engine,
            context!(self),
        )
    }

    pub(super) fn join(&mut self) -> JoinHandler<'_> {
        self.join.handler(&mut self.nodes, &mut self.operations, &mut self.engine, context!(self))
    }

    pub(super) fn correct_future_times(&mut self, cib: &Element) {
        self.wall_clock.correct_future_times(&mut context!(self), cib);
    }

    // --- the state machine --------------------------------------------------------------------

    /// Runs until nothing is left to do without new input.
    fn run(&mut self) {
        self.fsm.resume();
        loop {
            while let Some(step) = if self.out.has_exited() { None } else { self.fsm.step() } {
                match step {
                    Step::Took(event, change) => {
                        self.current = event;
                        if let Some(change) = change {
                            self.on_state_change(change.from, change.to);
                        }
                    }
                    Step::Do(action) => self.execute(action),
                }
            }
            if !self.engine.take_pass_request() || self.out.has_exited() {
                break;
            }
            self.graph_pass();
            // Stalled actions may be waiting for the transition to end.
            self.fsm.resume();
        }
        self.maybe_start_fast();
        if self.dc_watch.dc().is_some() && self.dc_watch.dc() != self.dc_name.as_deref() {
            self.end_dc_watch();
        }
        self.publish_health();
    }

    fn reconsider_sick_node(&mut self) {
        // In the other states of a DC, a scheduler run follows anyway.
        if matches!(self.state(), State::Idle | State::PolicyEngine | State::TransitionEngine) {
            self.engine().abort("Sick node");
        }
    }

    fn publish_health(&mut self) {
        let peers = self.heartbeats.silent().filter_map(|id| self.group.peers().get(id));
        let silent: Vec<String> = peers.map(|peer| peer.label().to_owned()).collect();
        debug_assert!(!silent.iter().any(|it| self.is_own(it)), "reports itself as silent");
        let drain = self.engine.sick_node().answer(self.flags.is_dc, !silent.is_empty());
        if std::mem::replace(&mut self.drain, drain) != drain {
            self.out.push(Output::Drain(drain));
        }
        if silent != self.silent_nodes {
            for node in silent.iter().filter(|it| !self.silent_nodes.contains(it)) {
                let text = format!(
                    "Pacemaker on {node} does not respond. Check its daemons and its disks"
                );
                self.out.log(Priority::Error, text);
            }
            self.silent_nodes.clone_from(&silent);
            self.out.push(Output::SilentNodes(silent));
        }
    }

    /// A partition without quorum needs a DC to stop its resources. It cannot fence a DC that
    /// hangs, and the timeouts of the election and the join take five minutes.
    fn skip_silent_peers(&mut self) {
        if self.quorum.is_quorate || !self.options.stops_without_quorum {
            return;
        }
        let active = self.group.peers().iter().filter(|it| it.is_active());
        let (silent, others): (Vec<_>, Vec<_>) =
            active.partition(|it| self.heartbeats.is_long_silent(it.id));
        let is_awaited = |id| self.nodes.phase(id) == Phase::Welcomed;
        match self.fsm.state() {
            State::NotDc if silent.iter().any(|it| Some(it.label()) == self.dc_name.as_deref()) => {
                self.fsm.queue_input(FsmInput::Election, Cause::Timer, "skip_silent_peers");
            }
            State::Election if !silent.is_empty() => {
                self.election.wait_only_for(self.now.mono, others.iter().map(|it| it.label()));
            }
            State::Integration
                if silent.iter().any(|it| is_awaited(it.id))
                    && !others.iter().any(|it| is_awaited(it.id)) =>
            {
                self.timers.integrate = Some(self.now.mono);
            }
            _ => {}
        }
    }

    /// Call it after a change to which the DC may have to react.
    pub(super) fn expect_dc(&mut self) {
        if let Some(dc) = self.dc_name.as_ref().filter(|_| self.state() == State::NotDc) {
            self.dc_watch.expect_message(self.now.mono, dc);
        }
    }

    fn end_dc_watch(&mut self) {
        if self.dc_watch.end() {
            self.out.push(Output::SilentDc(None));
        }
    }

    /// Reports, and in the end fences, a DC that answers no ping.
    fn watch_dc(&mut self, sender: &str, message: &Element) {
        let Some(dc) = self.dc_watch.dc().map(str::to_owned) else { return };
        if sender.eq_ignore_ascii_case(&dc) {
            return self.end_dc_watch();
        }
        let is_ping =
            message.get("crm_task") == Some("ping") && message.get("crm_sys_from") == Some("crmd");
        if !is_ping || !self.is_own(sender) {
            return;
        }
        match self.dc_watch.ping_delivered(self.now.mono) {
            dc_watch::Step::Report => {
                let text = format!("The DC {dc} does not respond. Check its daemons and its disks");
                self.out.log(Priority::Error, text);
                self.out.push(Output::SilentDc(Some(dc)));
            }
            dc_watch::Step::Fence if self.options.may_fence && self.quorum.is_quorate => {
                if let Some(node) = self.group.peers().by_name(&dc).map(|it| it.id) {
                    self.out.push(Output::FenceDc(Removal { dc, node }));
                }
            }
            dc_watch::Step::Wait | dc_watch::Step::Fence => {}
        }
    }

    /// Initiates the graph's actions that are ready, and hands those that the transition engine
    /// delegates to the responsible part.
    fn graph_pass(&mut self) {
        let Some(ready) = self.engine().begin_pass() else { return };
        for id in ready {
            let initiated = self.engine().initiate(id);
            match initiated.delegated {
                None => {}
                Some(Delegated::Fence(action)) => self.fencing().fence(&action),
                Some(Delegated::GuestsDown(action)) => self.operations().guest_nodes_down(&action),
                Some(Delegated::ExpectDown(node)) => self.nodes.expect_down(node),
                Some(Delegated::Controller(request)) => self.route(&request, false),
                Some(Delegated::Executors(request)) => self.operations().lrm_invoke(&request),
            }
            if initiated.is_done {
                self.engine.confirm(id);
            }
        }
        let fencing_retry = self.fencing.retry_delay();
        self.engine().end_pass(fencing_retry);
    }

    /// Shortens `dc-deadtime` when all configured nodes are present and quorate: no DC can still be
    /// booting, and a running one answers at once.
    fn maybe_start_fast(&mut self) {
        if self.fsm.state() != State::Pending || self.dc_name.is_some() {
            self.fast_start_armed = false;
            return;
        }
        let Some(deadline) = self.timers.dc else { return };
        let wanted = self.setup.n_configured.unwrap_or(usize::MAX);
        // A node that has joined before has just lost its DC and need not wait for missing nodes.
        let complete = self.join.has_joined() || self.group.peers().n_active() >= wanted;
        if self.fast_start_armed || !self.quorum.is_quorate || !complete {
            return;
        }
        self.fast_start_armed = true;
        self.timers.dc = Some(deadline.min(self.now.mono + FAST_START));
    }

    fn on_start(&mut self) {
        self.out.log(Priority::Notice, "Starting Pacemaker controller (Quorate)");
        if self.setup.respawned {
            self.nodes.note_ran_alone();
        }
        // The engine still has what the previous controller published.
        for output in [Output::Drain(None), Output::SilentDc(None), Output::SilentNodes(Vec::new())]
        {
            self.out.push(output);
        }
        self.fsm.queue_input(FsmInput::Startup, Cause::Startup, "crmd_init");
    }

    pub(super) fn begin_shutdown(&mut self) {
        if self.flags.shutdown {
            self.out.log(Priority::Error, "Escalating shutdown");
            self.fsm.queue_input_first(FsmInput::Error, Cause::Shutdown, "crm_shutdown");
            return;
        }
        self.out.log(Priority::Notice, "Shutting down cluster resource manager");
        self.flags.shutdown = true;
        self.fsm.shutting_down = true;
        self.fsm.queue_input(FsmInput::Shutdown, Cause::Shutdown, "crm_shutdown");
        self.timers.shutdown = Some(self.now.mono + self.options.shutdown_escalation);
    }

    fn on_own_message(&mut self, message: &Element) {
        if message.get("crm_task") == Some("vote") {
            let peers = self.group.peers().iter().filter(|peer| peer.is_active());
            self.heartbeats.on_vote(peers.map(|it| it.id).filter(|id| *id != self.group.own_id()));
        }
        if self.quorum.barrier.take_if(|it| message.get("reference") == Some(it)).is_some() {
            self.engine().on_wait_ended();
        }
    }

    fn on_group(&mut self, event: &GroupEvent) {
        match event {
            // Corosync reports this controller's own departure like a failure.
            _ if self.flags.left_group => {}
            GroupEvent::Message { name, xml, from } if xml.has(heartbeat::ATTRIBUTE) => {
                self.watch_dc(name, xml);
                if self.dc_name.as_ref() == Some(name) {
                    self.heartbeats.is_dc_current = xml.has(heartbeat::CURRENT);
                }
                match self.is_own(name) {
                    true => {
                        if let Some(stall) = self.heartbeats.stall(self.now.mono) {
                            self.engine.on_stall_ended(stall);
                        }
                        self.heartbeats.on_own(self.now.mono);
                        self.skip_silent_peers();
                    }
                    false => self.heartbeats.on_peer(*from, xml, |id| {
                        id != self.group.own_id()
                            && self.group.peers().get(id).is_some_and(|it| it.online)
                    }),
                }
            }
            GroupEvent::Message { name, xml, from } => {
                self.watch_dc(name, xml);
                match self.is_own(name) {
                    true => self.on_own_message(xml),
                    false => self.heartbeats.on_message(*from),
                }
                self.on_peer_message(*from, name, xml);
            }
            GroupEvent::Peer(change) => self.peer_changed(change),
            GroupEvent::Membership { .. } => {
                self.nodes.set_leaving(&[]);
                let is_member = |id| self.group.peers().get(id).is_some_and(|peer| peer.online);
                self.heartbeats.on_membership(self.now.mono, is_member);
            }
            GroupEvent::Refused { from, why: reason } => {
                let text = format!(
                    "Dropped a message from node ID {from}: {reason}. If this repeats, report it \
                     as a bug with the logs of both nodes"
                );
                self.out.log(Priority::Error, text);
            }
            GroupEvent::Evicted => {
                self.out.log(Priority::Crit, "Lost connection to cluster layer, shutting down");
                // `CrmExit::Disconnect`.
                self.exit_code = 102;
                self.cx().halt(102);
            }
        }
    }
}
