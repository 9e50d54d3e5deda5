//! The transition engine: invokes the scheduler, executes the graph, and aborts it when the cluster
//! changes.
//!
//! [`Engine`] is its state. [`EngineHandler`] adds the means to log and send. It has no access to
//! the controller's other parts, such as fencing and the executors: the caller performs the actions
//! that involve them (see [`initiate::Delegated`]).
//!
//! The graph is executed in *passes*. Each pass initiates the actions that are ready.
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
use pacemaker_client::controld::QUORUM_DELAY;
use xml::Element;

use super::backoff::RetryBackoff;
use super::context::{Context, Setup};
use super::executor::history::{OpRecord, is_recordable, status};
use super::fsm::{Action, Actions, Cause, FsmInput, State};
use super::nodes::events::DownAction;
use super::options::Options;
use super::outbox::CibCall;
use super::output::{Output, cib_option};
use super::timers::due;
use super::transition::action::{GraphAction, Kind};
use super::transition::graph::{Completion, Graph, INFINITY, Pass, SCORES_CHANGED};
use super::transition::key::Key;
use super::transition::planning::Planning;
use super::transition::set::{ActionId, Transitions};
use super::transition::throttle::{Mode, Sample, Throttle};
use crate::cluster::envelope;
use crate::schedulerd::PARTIAL;
use drain::SickNode;
use notified::Notified;
use uncounted::UncountedFailures;

/// The time for this node's other daemons to deliver what has queued up while they did not run.
const CATCH_UP_TIME: Duration = Duration::from_secs(10);

#[derive(Debug, Default)]
struct Timers {
    /// `cluster-recheck-interval`, or an earlier time at which the plan may change.
    recheck: Option<Time>,
    /// `transition-delay`.
    transition: Option<Time>,
    /// The end of [`QUORUM_DELAY`].
    quorum_gained: Option<Time>,
    /// When changed promotion scores abort the current transition.
    scores: Option<Time>,
    /// See [`Transitions::next_pass`].
    slow: Option<Time>,
    /// The next load sample.
    load: Option<Time>,
}

pub(super) struct Engine {
    transitions: Transitions,
    pass_requested: bool,
    planning: Planning,
    backoff: RetryBackoff,
    throttle: Throttle,
    timers: Timers,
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
            planning: Planning::default(),
            backoff: RetryBackoff::default(),
            throttle: Throttle::new(setup.n_cores, setup.node_action_limit),
            timers: Timers::default(),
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

    pub fn plan_soon(&mut self) {
        self.transitions.plan_soon();
    }

    pub fn in_transition(&self) -> bool {
        !self.transitions.have_ended()
    }

    /// Whether the DC may plan, or complete a join, although a transition has not ended.
    pub fn awaits_only_slow_actions(&self, cx: &Context<'_>) -> bool {
        !self.pass_requested
            && self.transitions.slow_from(cx.now.mono).is_none()
            && self.allows_another_graph(cx)
    }

    fn allows_another_graph(&self, cx: &Context<'_>) -> bool {
        // Only a plan shows whether an inherited action has ended.
        (cx.options.concurrent_transitions || self.transitions.active().next().is_none())
            && self.transitions.allow_another(cx.flags.shutdown)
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
            self.timers.load = self.timers.load.map(|_| now);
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
        self.timers.load.get_or_insert(now + Duration::from_secs(1));
    }

    pub fn on_quorum_gained(&mut self, now: Time) {
        self.timers.quorum_gained = Some(now + QUORUM_DELAY);
    }

    /// Call when this controller has not run for a while, and while the ring delivers nothing. The
    /// results of actions and the scheduler's reply are not late then, but unread. A stop that
    /// counted as lost would get its node fenced.
    pub fn wait_for_unread(&mut self, now: Time) {
        let earliest = now + CATCH_UP_TIME;
        self.transitions.active_mut().for_each(|graph| graph.postpone_deadlines(earliest));
        self.planning.postpone_deadline(earliest);
    }

    /// The ring has delivered nothing for this time, so the running actions may only begin now.
    pub fn on_stall_ended(&mut self, stall: Duration) {
        self.transitions.active_mut().for_each(|graph| graph.extend_deadlines(stall));
    }

    pub fn stop_recheck_timer(&mut self) {
        self.timers.recheck = None;
    }

    pub fn next_deadline(&self) -> Option<Time> {
        let Timers { recheck, transition, quorum_gained, scores, slow, load } = self.timers;
        [recheck, transition, quorum_gained, scores, slow, load]
            .into_iter()
            .flatten()
            .chain(self.transitions.active().filter_map(Graph::next_deadline))
            .chain(self.planning.next_deadline())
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
            self.cx.fsm.queue_input(FsmInput::PeCalc, Cause::Internal, "do_te_invoke");
            return;
        };
        if self.engine.timers.transition.is_some() {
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
        graph.is_partial = message.has(PARTIAL);
        if !self.engine.transitions.may_start(&graph) {
            self.abort("Transition Active");
            // A scheduler that has ignored the busy resources would do so again.
            if !graph.is_partial && self.engine.transitions.active().all(|it| it.is_awaited) {
                self.engine.transitions.clear_plan_due();
            }
            return;
        }
        if let Some(slow) = self.engine.transitions.running().next() {
            let text = format!(
                "Transition {} leaves out what depends on running actions, such as {} on {}",
                graph.id,
                slow.full_key(),
                slow.on_node()
            );
            self.cx.log(Priority::Notice, text);
        } else {
            self.engine.timers.scores = None;
        }
        let text = format!(
            "Processing graph {} (ref={}) derived from {source}",
            graph.id,
            message.get("reference").unwrap_or("")
        );
        self.cx.log(Priority::Info, text);
        let has_work = graph.actions().any(|action| action.kind != Kind::Pseudo);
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

    /// Each action requests another pass when it completes.
    /// [`start_recheck_timer`](Self::start_recheck_timer) explains `fencing_retry`.
    pub fn end_pass(&mut self, fencing_retry: Option<Duration>) {
        for (transition, pass) in self.engine.transitions.end_pass(self.cx.now.mono) {
            self.graph_done(transition, pass);
        }
        let (now, state) = (self.cx.now.mono, self.cx.fsm.state());
        let Engine { transitions, timers, .. } = &mut *self.engine;
        timers.slow = transitions.next_pass(now);
        if transitions.have_ended() {
            self.all_graphs_done();
        } else if transitions.is_plan_due() {
            if self.engine.awaits_only_slow_actions(&self.cx) {
                self.request_next_plan();
            }
        } else if timers.recheck.is_none()
            && state == State::TransitionEngine
            && self.engine.awaits_only_slow_actions(&self.cx)
        {
            self.start_recheck_timer(fencing_retry);
        }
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

    fn all_graphs_done(&mut self) {
        let graph = self.engine.transitions.latest_mut();
        match std::mem::replace(&mut graph.completion, Completion::Done) {
            Completion::Done | Completion::Wait => {
                self.engine.notified = Notified::default();
                if self.cx.fsm.state() == State::TransitionEngine {
                    self.cx.fsm.queue_input(FsmInput::TeSuccess, Cause::Internal, "notify_crmd");
                }
            }
            Completion::Restart => self.request_next_plan(),
            Completion::Shutdown => {
                let input =
                    if self.cx.flags.shutdown { FsmInput::Stop } else { FsmInput::Terminate };
                self.cx.fsm.queue_input(input, Cause::Internal, "notify_crmd");
            }
        }
    }

    fn request_next_plan(&mut self) {
        self.engine.transitions.clear_plan_due();
        let delay = self.cx.options.transition_delay;
        match self.cx.fsm.state() {
            State::TransitionEngine if delay.is_zero() => {
                self.cx.fsm.queue_input(FsmInput::PeCalc, Cause::Internal, "notify_crmd");
            }
            State::TransitionEngine => self.engine.timers.transition = self.cx.after(delay),
            State::PolicyEngine => {
                self.cx.fsm.queue_actions(Actions::of(&[Action::PeInvoke]), None);
            }
            // An election or a join ends with a plan.
            _ => {}
        }
    }

    /// Starts no further actions of the current transitions, and plans a new one.
    pub fn abort(&mut self, reason: &str) {
        self.abort_with(INFINITY, Completion::Restart, reason);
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
        self.engine.planning.invalidate();
        if !self.engine.in_transition() {
            // One CIB change can cause hundreds of aborts.
            if self.cx.fsm.is_queued(FsmInput::PeCalc) {
                return;
            }
            let text = format!(
                "Transition {} aborted: {reason} | complete=true",
                self.engine.latest_graph().id
            );
            self.cx.log(Priority::Info, text);
            if self.cx.options.transition_delay.is_zero() {
                self.cx.fsm.queue_input(
                    FsmInput::PeCalc,
                    Cause::Internal,
                    "abort_transition_graph",
                );
            } else {
                self.engine.timers.transition = self.cx.after(self.cx.options.transition_delay);
            }
            return;
        }
        self.abort_graphs(completion, reason, |it| it.abort(priority, completion, reason));
    }

    /// Logs the graphs that `abort` changes, and requests a pass.
    fn abort_graphs(
        &mut self,
        completion: Completion,
        reason: &str,
        abort: impl Fn(&mut Graph) -> bool,
    ) {
        for transition in self.engine.transitions.abort(completion, abort) {
            let text = format!(
                "Transition {transition} aborted: {reason} | complete=false, action on completion: {}",
                self.engine.latest_graph().completion.as_str()
            );
            self.cx.log(Priority::Notice, text);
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
        let graphs = self.engine.transitions.active_mut().filter(|it| is_affected(it));
        let n: usize = graphs.map(|it| it.fail_node(uuid, router_uuid)).sum();
        if n > 0 {
            let text = format!(
                "{n} actions on lost node {name} will never complete; treating them as failed"
            );
            self.cx.log(Priority::Notice, text);
            self.abort("Node failure");
            self.engine.request_pass();
        }
    }

    /// Schedules the next scheduler run while the DC is idle or waits for slow actions: after
    /// `cluster-recheck-interval`, at the graph's `recheck_by` time, or after `fencing_retry` (the
    /// delay until failed fencing has to be retried), whichever is first.
    pub fn start_recheck_timer(&mut self, fencing_retry: Option<Duration>) {
        let mut period = self.cx.options.recheck_interval;
        if let Some(recheck_by) = self.engine.latest_graph().recheck_by {
            let left = recheck_by.saturating_sub(self.cx.unix_seconds());
            let until =
                if left == 0 { Duration::from_millis(500) } else { Duration::from_secs(left) };
            period = if period.is_zero() { until } else { period.min(until) };
        }
        if let Some(again) = fencing_retry {
            period = if period.is_zero() { again } else { period.min(again) };
        }
        self.engine.timers.recheck = if period.is_zero() { None } else { self.cx.after(period) };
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

    /// Handles the timers that start the next transition.
    pub fn on_planning_timeout(&mut self) {
        let (timers, now) = (&mut self.engine.timers, self.cx.now.mono);
        let must_recheck = due(&mut timers.recheck, now);
        if due(&mut timers.transition, now) || must_recheck && self.cx.fsm.state() == State::Idle {
            self.cx.fsm.queue_input(FsmInput::PeCalc, Cause::Timer, "crm_timer_popped");
        }
        if due(&mut timers.slow, now) {
            self.engine.request_pass();
        }
        if must_recheck && self.engine.in_transition() {
            self.engine.transitions.plan_soon();
            self.engine.request_pass();
        }
    }

    /// Handles the timers for quorum, the scheduler's reply and load samples.
    pub fn on_timeout(&mut self) {
        let now = self.cx.now.mono;
        if due(&mut self.engine.timers.quorum_gained, now) {
            self.abort("Quorum gained");
        }
        if due(&mut self.engine.timers.scores, now) && self.engine.in_transition() {
            self.abort(SCORES_CHANGED);
        }
        if self.engine.planning.next_deadline().is_some_and(|at| at <= now) {
            self.engine.planning.cancel_request();
            if self.cx.flags.is_dc {
                let text = format!(
                    "The scheduler did not answer within {}s; stopping pacemaker on this node. \
                     Check the log of pacemaker-schedulerd, then run `systemctl start pacemaker`",
                    schedule::SCHEDULER_TIMEOUT.as_secs()
                );
                self.cx.log(Priority::Crit, text);
                // `CrmExit::Fatal`: pacemakerd does not respawn the daemon.
                self.cx.halt(100);
            }
        }
        if due(&mut self.engine.timers.load, now) {
            self.engine.timers.load = self.cx.after(Duration::from_secs(30));
            self.cx.out.request_load();
        }
    }
}
