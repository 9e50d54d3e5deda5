//! Carries out the decisions of the [`Planner`]: fetches the CIB and asks the scheduler for a
//! transition.
//!
//! Source: `spec/pacemaker-cluster.md` §6.1–6.5.

use super::*;
use crate::controld::fsm::{Action, Actions, Cause};
use crate::controld::output::{CibRequest, Service};
use crate::controld::planner::{
    Blocker, DcActivity, Decision, RecheckAfter, Reply, SCHEDULER_TIMEOUT, Situation, Trigger,
};
use crate::schedulerd::add_busy;

/// The state outside the transition engine that determines whether the scheduler may run.
#[derive(Clone, Copy, Debug)]
pub struct Readiness {
    /// The join protocol has distributed the CIB.
    pub have_cib: bool,
    /// A peer's controller is restarting, or the group may be about to report one.
    pub awaits_controller: bool,
}

impl EngineHandler<'_> {
    pub(super) fn situation(&self) -> Situation {
        Situation {
            now: self.cx.now.mono,
            dc: match self.cx.fsm.state() {
                State::Idle => DcActivity::Idle,
                State::PolicyEngine => DcActivity::Planning,
                State::TransitionEngine => DcActivity::Executing,
                _ => DcActivity::Other,
            },
            in_transition: self.engine.in_transition(),
            is_plan_queued: self.cx.fsm.is_queued(FsmInput::PeCalc),
            is_shutdown_requested: self.cx.flags.shutdown,
            transition_delay: self.cx.options.transition_delay,
        }
    }

    /// `fencing_retry` is the time until failed fencing has to be retried.
    pub(super) fn recheck_after(&self, fencing_retry: Option<Duration>) -> RecheckAfter {
        let until = |unix_seconds: u64| {
            Duration::from_secs(unix_seconds.saturating_sub(self.cx.unix_seconds()))
        };
        RecheckAfter {
            interval: self.cx.options.recheck_interval,
            plan_expiry: self.engine.latest_graph().recheck_by.map(until),
            fencing_retry,
        }
    }

    /// Carries out the planner's decisions, in order. Strings such as `"notify_crmd"` are the origin
    /// of an input, which appears in the log.
    pub(super) fn carry_out(&mut self, decisions: impl IntoIterator<Item = Decision>) {
        for decision in decisions {
            match decision {
                Decision::Plan(trigger) => {
                    let (cause, origin) = match trigger {
                        Trigger::TransitionProgress => (Cause::Internal, "notify_crmd"),
                        Trigger::Change => (Cause::Internal, "abort_transition_graph"),
                        Trigger::Timer => (Cause::Timer, "crm_timer_popped"),
                        Trigger::MissingGraph => (Cause::Internal, "do_te_invoke"),
                    };
                    self.cx.fsm.queue_input(FsmInput::PeCalc, cause, origin);
                }
                Decision::RepeatRequest => {
                    self.cx.fsm.queue_actions(Actions::of(&[Action::PeInvoke]), None);
                }
                Decision::FetchCib => self.cx.out.cib(CibCall::Schedule, CibRequest::whole()),
                Decision::Abort(reason) => self.abort(reason),
                Decision::RunPass => self.engine.request_pass(),
                Decision::BecomeIdle => {
                    self.engine.notified = Notified::default();
                    if self.cx.fsm.state() == State::TransitionEngine {
                        self.cx.fsm.queue_input(
                            FsmInput::TeSuccess,
                            Cause::Internal,
                            "notify_crmd",
                        );
                    }
                }
                Decision::ShutDown => {
                    let input =
                        if self.cx.flags.shutdown { FsmInput::Stop } else { FsmInput::Terminate };
                    self.cx.fsm.queue_input(input, Cause::Internal, "notify_crmd");
                }
                Decision::GiveUpOnScheduler => self.give_up_on_scheduler(),
            }
        }
    }

    fn give_up_on_scheduler(&mut self) {
        if self.cx.flags.is_dc {
            let text = format!(
                "The scheduler did not answer within {}s; stopping pacemaker on this node. Check \
                 the log of pacemaker-schedulerd, then run `systemctl start pacemaker`",
                SCHEDULER_TIMEOUT.as_secs()
            );
            self.cx.log(Priority::Crit, text);
            // `CrmExit::Fatal`: pacemakerd does not respawn the daemon.
            self.cx.halt(100);
        }
    }

    /// Call when the controller enters [`State::Idle`].
    pub fn on_idle(&mut self, fencing_retry: Option<Duration>) {
        let recheck = self.recheck_after(fencing_retry);
        self.engine.planner.on_dc_became_idle(self.cx.now.mono, recheck);
    }

    /// Handles the timers that start the next transition.
    pub fn on_planning_timeout(&mut self) {
        let decisions = self.engine.planner.on_plan_timeout(self.situation());
        self.carry_out(decisions);
    }

    /// Requests a plan. The steps that follow are [`accept_input`](Self::accept_input),
    /// [`send_input`](Self::send_input) and [`on_scheduler_message`](Self::on_scheduler_message).
    pub fn invoke_scheduler(&mut self, readiness: Readiness) {
        if !self.cx.flags.is_dc {
            self.cx.log(Priority::Error, "Not invoking scheduler because not DC");
            return;
        }
        if !self.cx.connections.has(Service::Scheduler) {
            // During a shutdown, pacemakerd does not restart the scheduler.
            if self.cx.flags.shutdown && self.cx.connections.has_failed(Service::Scheduler) {
                self.cx.log(Priority::Error, "Cannot shut down gracefully without the scheduler");
                self.cx.fsm.queue_input_first(FsmInput::Terminate, Cause::Internal, "do_pe_invoke");
            } else {
                self.cx.stall(Action::PeInvoke);
                self.cx.fsm.add(Actions::of(&[Action::PeStart]));
            }
            return;
        }
        if self.cx.fsm.state() != State::PolicyEngine {
            return;
        }
        if !readiness.have_cib {
            self.cx.log(Priority::Error, "Attempted to invoke scheduler without consistent CIB");
            self.cx.fsm.queue_input_first(FsmInput::Election, Cause::Internal, "do_pe_invoke");
            return;
        }
        self.engine.backoff.plan_requested(self.cx.now.mono);
        let blocker = if readiness.awaits_controller {
            Some(Blocker::PeerRestart)
        } else {
            // The reply to the last update calls this function again.
            (self.cx.out.n_cib_writes() > 0).then_some(Blocker::CibUpdates)
        };
        let decision = self.engine.planner.on_plan_requested(blocker);
        self.carry_out(decision);
    }

    /// Returns the fetched CIB if it is to be passed to [`send_input`](Self::send_input).
    pub fn accept_input(
        &mut self,
        rc: i32,
        cib: Option<&Element>,
        readiness: Readiness,
    ) -> Option<Element> {
        let wanted = self.engine.planner.on_cib_fetched();
        if !wanted || !self.cx.flags.is_dc || self.cx.fsm.state() != State::PolicyEngine {
            return None;
        }
        let Some(cib) = cib.filter(|_| rc == 0) else {
            let text = format!(
                "Could not retrieve the CIB for the scheduler: {}; exiting. Check the log of \
                 pacemaker-based",
                cib::ResultCode::from_wire(rc)
            );
            self.cx.log(Priority::Error, text);
            self.cx.fsm.raise_error(FsmInput::Error, "do_pe_invoke_callback");
            return None;
        };
        if self.cx.out.n_cib_writes() > 0 {
            self.invoke_scheduler(readiness);
            return None;
        }
        if !self.may_plan(cib) {
            return None;
        }
        self.cache_node_names(cib);
        self.engine.uncounted.retain_recorded(cib);
        let inherits = self.cx.options.concurrent_transitions;
        self.engine.transitions.inherit(self.cx.now, inherits.then_some(cib));
        Some(cib.clone())
    }

    /// `must_stop` replaces `no-quorum-policy` by `stop`.
    pub fn send_input(&mut self, mut cib: Element, must_stop: bool) {
        if must_stop {
            force_option(&mut cib, ::cib::settings::NO_QUORUM_POLICY.name(), "stop");
        }
        self.engine.uncounted.keep_unexpired(&mut cib, self.cx.now);
        cib.set("dc-uuid", self.cx.own_uuid());
        cib.set("have-quorum", if self.cx.quorum.is_quorate { "1" } else { "0" });
        force_option(
            &mut cib,
            ::cib::settings::HAVE_WATCHDOG.name(),
            if self.cx.setup.have_watchdog { "true" } else { "false" },
        );
        if self.cx.quorum.ever_quorate && !self.cx.quorum.is_quorate {
            cib.set("no-quorum-panic", "1");
        }
        let mut request = self.cx.request("pe_calc", None, "pengine", "dc", Some(cib));
        self.engine.sick_node.add_question(&mut request);
        let Engine { planner, transitions, .. } = &mut *self.engine;
        let is_overlap_allowed = planner.allows_overlap(self.cx.flags.shutdown)
            && transitions.allow_another(self.cx.options.concurrent_transitions);
        if is_overlap_allowed {
            transitions.busy().into_iter().for_each(|busy| add_busy(&mut request, busy));
        }
        let reference = request.get("reference").unwrap_or("");
        planner.on_input_sent(self.cx.now.mono, reference, is_overlap_allowed);
        self.cx.out.push(Output::Scheduler(request));
    }

    /// Caches the names of all nodes in the CIB, including remote nodes.
    fn cache_node_names(&mut self, cib: &Element) {
        self.engine.node_names.clear();
        if let Some(nodes) = cib.at(&["configuration", "nodes"]) {
            for node in nodes.children_named("node") {
                if let (Some(id), Some(name)) = (node.id(), node.get("uname")) {
                    self.engine.node_names.insert(id.to_owned(), name.to_owned());
                }
            }
        }
        if let Some(status) = cib.child("status") {
            for node in status.children_named("node_state") {
                if let (Some(id), Some(name)) = (node.id(), node.get("uname")) {
                    self.engine.node_names.entry(id.to_owned()).or_insert_with(|| name.to_owned());
                }
            }
        }
    }

    pub fn on_scheduler_message(&mut self, message: &Element, readiness: Readiness) {
        if message.get("crm_task") == Some("pe_calc") && message.get("subt") == Some("response") {
            match self
                .engine
                .planner
                .on_reply(message.get("reference"), readiness.awaits_controller)
            {
                Reply::Execute => {
                    self.cx.fsm.queue_message_input(
                        FsmInput::PeSuccess,
                        message,
                        "handle_response",
                    );
                }
                Reply::AwaitsPeerRestart => {
                    self.cx.log(
                        Priority::Info,
                        "Ignoring scheduler reply: waiting for a peer's controller",
                    );
                }
                Reply::Outdated(decision) => {
                    self.cx.log(Priority::Info, "Superseded scheduler reply ignored");
                    self.carry_out(decision);
                }
                Reply::Unexpected => {
                    self.cx.log(Priority::Info, "Unexpected scheduler reply ignored")
                }
            }
        }
    }

    /// Call when a reason for [`Readiness::awaits_controller`] has ended.
    pub fn on_wait_ended(&mut self) {
        let decision = self.engine.planner.on_blocker_ended(Blocker::PeerRestart);
        self.carry_out(decision);
    }

    /// Call after each reply of the CIB manager.
    pub fn on_cib_replied(&mut self, readiness: Readiness) {
        if self.cx.out.n_cib_writes() > 0 {
            return;
        }
        // The request is repeated at once, ahead of the inputs that the reply has queued.
        if self.engine.planner.on_blocker_ended(Blocker::CibUpdates)
            == Some(Decision::RepeatRequest)
        {
            self.invoke_scheduler(readiness);
        }
    }

    pub fn on_cib_lost(&mut self) {
        self.engine.planner.on_cib_lost();
    }

    /// Abandons the pending scheduler request, and repeats it if the scheduler is still required.
    pub fn on_scheduler_lost(&mut self) {
        if !self.cx.flags.pe_required {
            return self.cancel_scheduler_request();
        }
        self.cx.log(Priority::Error, "Lost connection to the scheduler");
        let decision = self.engine.planner.on_scheduler_lost(self.situation());
        self.carry_out(decision);
    }

    pub fn cancel_scheduler_request(&mut self) {
        self.engine.planner.on_scheduler_released();
    }
}

/// Sets a cluster option in a copy of the CIB, in the first property set that has it.
fn force_option(cib: &mut Element, name: &str, value: &str) {
    let Some(config) = cib.at_mut(&["configuration", "crm_config"]) else { return };
    for set in config.children_mut() {
        for nvpair in set.children_mut() {
            if nvpair.get("name") == Some(name) {
                nvpair.set("value", value);
                return;
            }
        }
    }
    if config.child("cluster_property_set").is_none() {
        config.push(Element::new("cluster_property_set").with("id", "cib-bootstrap-options"));
    }
    if let Some(set) = config.child_mut("cluster_property_set") {
        let id = format!("{}-{name}", set.id().unwrap_or("cib-bootstrap-options"));
        set.push(Element::new("nvpair").with("id", id).with("name", name).with("value", value));
    }
}
