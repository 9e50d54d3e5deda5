//! Fetches the CIB and asks the scheduler for a transition.
//!
//! Source: `spec/pacemaker-cluster.md` §6.1–6.5.

use super::*;
use crate::controld::output::{CibRequest, Service};
use crate::controld::transition::planning::{Blocker, Reply};
use crate::schedulerd::add_busy;

pub(super) const SCHEDULER_TIMEOUT: Duration = Duration::from_secs(120);

/// The state outside the transition engine that determines whether the scheduler may run.
#[derive(Clone, Copy, Debug)]
pub struct Readiness {
    /// The join protocol has distributed the CIB.
    pub have_cib: bool,
    /// A peer's controller is restarting, or the group may be about to report one.
    pub awaits_controller: bool,
}

impl EngineHandler<'_> {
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
            Some(Blocker::Controller)
        } else {
            // Our pending CIB updates would invalidate the result at once. The reply to the last
            // one calls this function again.
            (self.cx.out.n_cib_writes() > 0).then_some(Blocker::Updates)
        };
        if !self.engine.planning.request_plan(blocker) {
            return;
        }
        self.cx.out.cib(CibCall::Schedule, CibRequest::whole());
    }

    /// Returns the fetched CIB if it is to be passed to [`send_input`](Self::send_input).
    pub fn accept_input(
        &mut self,
        rc: i32,
        cib: Option<&Element>,
        readiness: Readiness,
    ) -> Option<Element> {
        let wanted = self.engine.planning.fetched();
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
        if self.engine.allows_another_graph(&self.cx) {
            self.engine.transitions.clear_plan_due();
            self.engine.transitions.busy().into_iter().for_each(|it| add_busy(&mut request, it));
        }
        let deadline = self.cx.now.mono + SCHEDULER_TIMEOUT;
        self.engine.planning.request_sent(request.get("reference").unwrap_or(""), deadline);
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
            match self.engine.planning.handle_reply(message.get("reference")) {
                Reply::Plan if !readiness.awaits_controller => {
                    self.cx.fsm.queue_message_input(
                        FsmInput::PeSuccess,
                        message,
                        "handle_response",
                    );
                }
                Reply::Plan => {
                    // Actions sent to the restarting controller would be lost.
                    self.cx.log(
                        Priority::Info,
                        "Ignoring scheduler reply: waiting for a peer's controller",
                    );
                    self.engine.planning.request_plan(Some(Blocker::Controller));
                }
                Reply::Outdated { again } => {
                    self.cx.log(Priority::Info, "Superseded scheduler reply ignored");
                    if again {
                        self.plan_again();
                    }
                }
                Reply::Unexpected => {
                    self.cx.log(Priority::Info, "Unexpected scheduler reply ignored")
                }
            }
        }
    }

    /// Invokes the scheduler again after a blocker has cleared.
    fn plan_again(&mut self) {
        self.cx.fsm.queue_actions(Actions::of(&[Action::PeInvoke]), None);
    }

    /// Call when a reason for [`Readiness::awaits_controller`] has ended.
    pub fn on_wait_ended(&mut self) {
        if self.engine.planning.unblock(Blocker::Controller) {
            self.plan_again();
        }
    }

    /// Call after each reply of the CIB manager.
    pub fn on_cib_replied(&mut self, readiness: Readiness) {
        if self.cx.out.n_cib_writes() == 0 && self.engine.planning.unblock(Blocker::Updates) {
            self.invoke_scheduler(readiness);
        }
    }

    pub fn on_cib_lost(&mut self) {
        self.engine.planning.cancel_fetch();
    }

    /// Abandons the pending scheduler request, and repeats it if the scheduler is still required.
    pub fn on_scheduler_lost(&mut self) {
        let waiting = self.engine.planning.cancel_request();
        if self.cx.flags.pe_required {
            self.cx.log(Priority::Error, "Lost connection to the scheduler");
            if waiting || self.cx.fsm.state() == State::PolicyEngine {
                self.plan_again();
            }
        }
    }

    pub fn cancel_scheduler_request(&mut self) {
        self.engine.planning.cancel_request();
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
