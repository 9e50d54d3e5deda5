//! The transition engine: invokes the scheduler, executes the graph, and aborts it when the cluster
//! changes.
//!
//! [`Engine`] is its state. [`EngineHandler`] adds the means to log and send. It has no access to
//! the controller's other parts, such as fencing and the executors: the caller performs the actions
//! that involve them (see [`initiate::Delegated`]).
//!
//! The graph is executed in *passes*. Each pass initiates the actions that are ready. The
//! [`Planner`] decides when the scheduler runs, and [`schedule`] carries that out.
//!
//! Source: `spec/pacemaker-cluster.md` §6.1–6.5, §6.8.

mod drain;
pub(super) mod initiate;
mod notified;
mod results;
mod retry;
pub(super) mod schedule;
mod uncounted;

use std::collections::BTreeMap;
use std::time::Duration;

use base::Time;
use base::log::Priority;
use cib::task::Task;
use xml::Element;

use super::backoff::RetryBackoff;
use super::context::{Context, Setup};
use super::executor::history::{OpRecord, is_recordable, status};
use super::fsm::{FsmInput, State};
use super::nodes::events::DownAction;
use super::options::Options;
use super::outbox::CibCall;
use super::output::{Output, cib_option};
use super::planner::{Completion, Planner};
use super::timers::due;
use super::transition::action::{GraphAction, Kind};
use super::transition::graph::{Graph, INFINITY, Pass, Scope};
use super::transition::key::Key;
use super::transition::set::{ActionId, Transitions};
use super::transition::throttle::{Mode, Sample, Throttle};
use crate::cluster::envelope;
use crate::schedulerd::PARTIAL;
use drain::SickNode;
use notified::Notified;
use uncounted::UncountedFailures;

/// The time for this node's other daemons to deliver what has queued up while they did not run.
const CATCH_UP_TIME: Duration = Duration::from_secs(10);

pub(super) struct Engine {
    transitions: Transitions,
    pass_requested: bool,
    planner: Planner,
    backoff: RetryBackoff,
    throttle: Throttle,
    /// When to sample this host's load next.
    next_load_sample: Option<Time>,
    uncounted: UncountedFailures,
    notified: Notified,
    sick_node: SickNode,
    /// The names of all nodes in the latest scheduler input, including remote nodes, by id.
    node_names: BTreeMap<String, String>,
}

impl Engine {
    pub fn new(setup: &Setup) -> Engine {
        Engine {
            transitions: Transitions::default(),
            pass_requested: false,
            planner: Planner::default(),
            backoff: RetryBackoff::default(),
            throttle: Throttle::new(setup.n_cores, setup.node_action_limit),
            next_load_sample: None,
            uncounted: UncountedFailures::default(),
            notified: Notified::default(),
            sick_node: SickNode::default(),
            node_names: BTreeMap::new(),
        }
    }

    pub fn handler<'a>(&'a mut self, cx: Context<'a>) -> EngineHandler<'a> {
        EngineHandler { engine: self, cx }
    }

    /// The graph that started last. It may have ended.
    pub fn latest_graph(&self) -> &Graph {
        self.transitions.latest()
    }

    pub fn transitions(&self) -> &Transitions {
        &self.transitions
    }

    pub fn sick_node(&mut self) -> &mut SickNode {
        &mut self.sick_node
    }

    /// Requests a plan for when only slow actions run, or none. The transitions continue.
    pub fn plan_soon(&mut self) {
        self.planner.on_change_without_abort();
    }

    pub fn in_transition(&self) -> bool {
        !self.transitions.have_ended()
    }

    /// Whether the DC may plan, or complete a join, although a transition has not ended.
    pub fn awaits_only_slow_actions(&self, cx: &Context<'_>) -> bool {
        !self.pass_requested
            && self.planner.allows_overlap(cx.flags.shutdown)
            && self
                .transitions
                .have_only_slow_actions(cx.now.mono, cx.options.concurrent_transitions)
    }

    /// Whether the latest scheduler input had a node with this id.
    pub fn has_node(&self, uuid: &str) -> bool {
        self.node_names.contains_key(uuid)
    }

    /// The executed action that takes a node down, if there is one.
    pub fn down_action(&self, uuid: &str) -> Option<DownAction> {
        self.latest_graph().down_action(uuid).map(|action| match action.task {
            Task::Fence => DownAction::Fencing,
            _ => DownAction::Shutdown { id: action.id, is_confirmed: action.confirmed },
        })
    }

    /// Marks an action of the latest graph as failed. It still has to be confirmed.
    pub fn fail_action(&mut self, id: i32) {
        if let Some(action) = self.transitions.latest_mut().action_mut(id) {
            action.failed = true;
        }
    }

    /// Completes an action of the latest graph.
    pub fn confirm_action(&mut self, action: i32) {
        self.confirm(ActionId { transition: self.latest_graph().id, action });
    }

    /// Completes an action. A failed action must be marked as failed first.
    pub fn confirm(&mut self, id: ActionId) {
        self.transitions.finish(id);
        if self.transitions.graph(id.transition).is_some_and(|graph| graph.abort_priority > 0) {
            self.planner.on_action_ended_after_abort(id.transition);
        }
        self.request_pass();
    }

    /// Requests a pass over the graph. It runs once the state machine has no more work.
    pub fn request_pass(&mut self) {
        self.pass_requested = true;
    }

    pub fn take_pass_request(&mut self) -> bool {
        std::mem::take(&mut self.pass_requested)
    }

    pub fn configure(&mut self, now: Time, options: &Options) {
        self.throttle.set_limit(options.node_action_limit);
        let target = f64::from(options.load_threshold) / 100.0;
        if std::mem::replace(&mut self.throttle.target, target) != target {
            self.next_load_sample = self.next_load_sample.map(|_| now);
        }
        self.request_pass();
    }

    /// Handles a peer's `throttle` message.
    pub fn on_peer_load(&mut self, from: &str, message: &Element) {
        let number = |name: &str| message.get(name).and_then(|text| text.parse().ok());
        let mode = Mode::of(number("crm-limit-mode").unwrap_or(0));
        self.throttle.set_node_load(from, mode, number("crm-limit-max").unwrap_or(0));
        self.request_pass();
    }

    /// Starts sampling this host's load, unless that has already started.
    pub fn start_sampling(&mut self, now: Time) {
        self.next_load_sample.get_or_insert(now + Duration::from_secs(1));
    }

    pub fn on_quorum_gained(&mut self, now: Time) {
        self.planner.on_quorum_gained(now);
    }

    /// Call when this controller has not run for a while, and while the ring delivers nothing. The
    /// results of actions and the scheduler's reply are not late then, but unread. A stop that
    /// counted as lost would get its node fenced.
    pub fn wait_for_unread(&mut self, now: Time) {
        let earliest = now + CATCH_UP_TIME;
        self.transitions.active_mut().for_each(|graph| graph.postpone_deadlines(earliest));
        self.planner.on_controller_stalled(earliest);
    }

    /// The ring has delivered nothing for this time, so the running actions may only begin now.
    pub fn on_stall_ended(&mut self, stall: Duration) {
        self.transitions.active_mut().for_each(|graph| graph.extend_deadlines(stall));
    }

    /// Call when the controller enters any other state than [`State::Idle`].
    pub fn on_busy(&mut self) {
        self.planner.on_dc_became_busy();
    }

    pub fn next_deadline(&self) -> Option<Time> {
        self.next_load_sample
            .into_iter()
            .chain(self.transitions.active().filter_map(Graph::next_deadline))
            .chain(self.planner.next_deadline())
            .chain(self.backoff.next_deadline())
            .min()
    }
}

pub(super) struct EngineHandler<'a> {
    engine: &'a mut Engine,
    cx: Context<'a>,
}

impl EngineHandler<'_> {
    /// Starts the graph in a scheduler reply.
    pub fn start_graph(&mut self, message: &Element) {
        if !self.cx.flags.is_dc || self.cx.fsm.state() != State::TransitionEngine {
            return;
        }
        let source = message.get("crm-tgraph-in").unwrap_or("unknown").to_owned();
        let Some(xml) = envelope::data(message) else {
            self.cx.log(
                Priority::Error,
                "The scheduler's reply has no transition graph; invoking the scheduler again. If \
                 this repeats, report it as a bug",
            );
            return self.carry_out([self.engine.planner.on_graph_missing()]);
        };
        if self.engine.planner.is_in_transition_delay() {
            self.cx.log(Priority::Debug, "Discarding new graph: transition-delay has not elapsed");
            return;
        }
        // Run previously failed actions last. Another failure aborts the transition, which would
        // starve the other actions when the job limit is low.
        let failed = |a: &GraphAction| self.engine.backoff.has_failed(a.full_key(), a.on_node());
        let Some(mut graph) = Graph::unpack(xml, &source, failed) else {
            let text = format!(
                "The scheduler returned an invalid transition graph; exiting. This is a bug; \
                 please report it with the scheduler input ({source})"
            );
            self.cx.log(Priority::Error, text);
            self.cx.fsm.raise_error(FsmInput::Error, "do_te_invoke");
            return;
        };
        graph.scope = if message.has(PARTIAL) { Scope::Partial } else { Scope::Whole };
        if !self.engine.transitions.may_start(&graph) {
            self.abort("Transition Active");
            return self.engine.planner.on_graph_rejected(graph.scope);
        }
        let slow = self.engine.transitions.running().next();
        if let Some(slow) = slow {
            let text = format!(
                "Transition {} leaves out what depends on running actions, such as {} on {}",
                graph.id,
                slow.full_key(),
                slow.on_node()
            );
            self.cx.log(Priority::Notice, text);
        }
        let text = format!(
            "Processing graph {} (ref={}) derived from {source}",
            graph.id,
            message.get("reference").unwrap_or("")
        );
        self.cx.log(Priority::Info, text);
        let has_work = graph.actions().any(|action| action.kind != Kind::Pseudo);
        self.engine.planner.on_transition_started(graph.id, graph.scope, slow.is_some());
        self.engine.transitions.start(graph);
        if self.engine.sick_node.read_reply(message) && has_work {
            // Only the next run can confirm that the node is empty.
            self.engine.plan_soon();
        }
        self.count_missed_failures();
        self.engine.request_pass();
    }

    pub fn reset_graph(&mut self) {
        self.engine.transitions = Transitions::default();
        self.engine.planner.on_dc_role_changed();
        self.engine.notified = Notified::default();
        self.engine.sick_node.forget_answer();
        self.engine.backoff.reset();
        self.report_backoff();
    }

    /// Whether the controller is in a state in which it executes no transitions.
    fn is_inactive(&self) -> bool {
        matches!(
            self.cx.fsm.state(),
            State::Starting
                | State::Pending
                | State::NotDc
                | State::Halt
                | State::Stopping
                | State::Terminate
        )
    }

    /// Returns the actions to [`initiate`](Self::initiate) before [`end_pass`](Self::end_pass), or
    /// `None` if no graph is being executed.
    pub fn begin_pass(&mut self) -> Option<Vec<ActionId>> {
        if self.is_inactive() || !self.engine.in_transition() {
            return None;
        }
        let Engine { transitions, throttle, .. } = &mut *self.engine;
        let n_peers = self.cx.group.peers().n_active();
        let batch_limit = throttle.batch_limit(transitions.latest().batch_limit, n_peers);
        Some(transitions.fire(batch_limit, |node| throttle.limit(node)))
    }

    /// Each action requests another pass when it completes. `fencing_retry` is the time until failed
    /// fencing has to be retried.
    pub fn end_pass(&mut self, fencing_retry: Option<Duration>) {
        let now = self.cx.now.mono;
        for (transition, pass) in self.engine.transitions.end_pass() {
            self.engine.planner.on_transition_ended(transition);
            self.graph_done(transition, pass);
        }
        if self.engine.transitions.expire_inherited(now) {
            self.engine.plan_soon();
        }
        let (situation, recheck) = (self.situation(), self.recheck_after(fencing_retry));
        let Engine { planner, transitions, pass_requested, .. } = &mut *self.engine;
        let are_concurrent_allowed = self.cx.options.concurrent_transitions;
        let decision =
            planner.on_pass_ended(situation, transitions.next_pass(now), recheck, || {
                !*pass_requested && transitions.have_only_slow_actions(now, are_concurrent_allowed)
            });
        self.carry_out(decision);
    }

    fn graph_done(&mut self, transition: i32, pass: Pass) {
        let Some(graph) = self.engine.transitions.graph(transition) else { return };
        let counts = graph.counts();
        let (word, priority) = match pass {
            Pass::Terminated => ("Terminated", Priority::Warning),
            _ if counts.skipped > 0 => ("Stopped", Priority::Notice),
            _ => ("Complete", Priority::Notice),
        };
        let text = format!(
            "Transition {transition} (Complete={}, Pending={}, Fired={}, Skipped={}, Incomplete={}, Source={}): {word}",
            counts.completed,
            counts.pending,
            counts.fired,
            counts.skipped,
            counts.incomplete,
            graph.source
        );
        self.cx.log(priority, text);
        self.count_transition(transition);
    }

    /// Starts no further actions of the current transitions, and plans a new one.
    pub fn abort(&mut self, reason: &str) {
        self.abort_with(INFINITY, Completion::PlanAgain, reason);
    }

    /// Plans again, but lets the current transitions go on.
    pub fn plan_without_abort(&mut self, reason: &str) {
        if self.engine.in_transition() {
            self.engine.plan_soon();
            self.engine.request_pass();
        } else {
            self.abort(reason);
        }
    }

    /// Aborts the current transition and invalidates any pending scheduler request. Actions below
    /// `priority` no longer start. `completion` is what follows the transition.
    pub fn abort_with(&mut self, priority: i32, completion: Completion, reason: &str) {
        if self.is_inactive() {
            return;
        }
        if self.engine.in_transition() {
            return self.abort_graphs(completion, reason, |graph| graph.abort(priority));
        }
        let situation = self.situation();
        if !situation.is_plan_queued {
            let latest = self.engine.latest_graph().id;
            let text = format!("Transition {latest} aborted: {reason} | complete=true");
            self.cx.log(Priority::Info, text);
        }
        let decision = self.engine.planner.on_change_between_transitions(situation);
        self.carry_out(decision);
    }

    /// Applies `abort` to each running graph, and requests a pass. Logs the transitions for which
    /// `abort` returns true, or whose completion changes.
    fn abort_graphs(
        &mut self,
        completion: Completion,
        reason: &str,
        abort: impl Fn(&mut Graph) -> bool,
    ) {
        let with_new_completion = self.engine.planner.on_transitions_aborted(completion);
        for graph in self.engine.transitions.active_mut() {
            if abort(graph) || with_new_completion.contains(&graph.id) {
                let text = format!(
                    "Transition {} aborted: {reason} | complete=false, action on completion: {}",
                    graph.id,
                    self.engine.planner.completion().as_str()
                );
                self.cx.log(Priority::Notice, text);
            }
        }
        self.engine.request_pass();
    }

    /// Fails the actions that a lost cluster node can no longer complete, in every graph.
    pub fn fail_incompletable(&mut self, uuid: &str, name: &str) {
        self.fail_in_graphs(uuid, name, |_| true);
    }

    /// Likewise for a remote or guest node. A graph that has taken the node down itself continues,
    /// because its remaining actions there follow the next connection.
    pub fn fail_on_remote_node(&mut self, name: &str) {
        self.fail_in_graphs(name, name, |graph| graph.down_action(name).is_none());
    }

    fn fail_in_graphs(&mut self, uuid: &str, name: &str, is_affected: impl Fn(&Graph) -> bool) {
        if !self.engine.in_transition() {
            return;
        }
        let by_name: BTreeMap<String, String> = self
            .cx
            .group
            .peers()
            .iter()
            .filter_map(|peer| Some((peer.name.clone()?.to_ascii_lowercase(), peer.uuid())))
            .collect();
        let router_uuid = |router: &str| by_name.get(&router.to_ascii_lowercase()).cloned();
        let graphs = self.engine.transitions.active_mut().filter(|graph| is_affected(graph));
        let n: usize = graphs.map(|graph| graph.fail_node(uuid, router_uuid)).sum();
        if n > 0 {
            let text = format!(
                "{n} actions on lost node {name} will never complete; treating them as failed"
            );
            self.cx.log(Priority::Notice, text);
            self.abort("Node failure");
            self.engine.request_pass();
        }
    }

    pub fn on_load(&mut self, sample: Sample) {
        if let Some(mode) = self.engine.throttle.update_mode(sample) {
            if mode >= Mode::High {
                let text = format!(
                    "High CPU load detected: {:.2}; running one action at a time",
                    sample.load
                );
                self.cx.log(Priority::Notice, text);
            }
            let max = self.engine.throttle.job_max();
            let mut message = self.cx.request("throttle", None, "crmd", "crmd", None);
            message.set("crm-limit-mode", (mode as u32).to_string());
            message.set("crm-limit-max", max.to_string());
            self.cx.send_peer(None, &message);
        }
    }

    /// Handles the planner's timers that abort, and the timer for load samples.
    pub fn on_timeout(&mut self) {
        let decisions = self.engine.planner.on_abort_timeout(self.situation());
        self.carry_out(decisions);
        let now = self.cx.now.mono;
        if due(&mut self.engine.next_load_sample, now) {
            self.engine.next_load_sample = self.cx.after(Duration::from_secs(30));
            self.cx.out.request_load();
        }
    }
}
