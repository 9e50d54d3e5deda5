//! The transition engine: invokes the scheduler, executes the graph, and aborts it when the cluster
//! changes.
//!
//! Source: `spec/pacemaker-cluster.md` §6.1–6.5, §6.8.

mod initiate;
mod results;
mod retry;

use base::log::Priority;
use xml::Element;

use super::core::{CibCall, Controller};
use super::executor::CibRequestKind;
use super::executor::history::{OpRecord, is_recordable, status};
use super::fsm::{Action, Actions, Cause, FsmInput, State};
use super::nodes::Expected;
use super::output::{CibRequest, Output, Service, cib_option};
use super::transition::action::{GraphAction, Kind};
use super::transition::graph::{Completion, Graph, INFINITY, Pass};
use super::transition::key::Key;
use super::transition::planning::{Blocker, Reply};
use crate::cluster::envelope;

const SCHEDULER_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(120);

impl Controller {
    // --- the scheduler ------------------------------------------------------------------------

    pub(super) fn invoke_scheduler(&mut self) {
        if !self.flags.is_dc {
            self.log(Priority::Error, "Not invoking scheduler because not DC");
            return;
        }
        if !self.connected.contains(&Service::Scheduler) {
            if self.flags.shutdown {
                self.log(Priority::Error, "Cannot shut down gracefully without the scheduler");
                self.queue_input_first(FsmInput::Terminate, Cause::Internal, "do_pe_invoke");
            } else {
                self.stall(Action::PeInvoke);
                self.fsm.add(Actions::of(&[Action::PeStart]));
            }
            return;
        }
        if self.fsm.state() != State::PolicyEngine {
            return;
        }
        if !self.flags.have_cib {
            self.log(Priority::Error, "Attempted to invoke scheduler without consistent CIB");
            self.queue_input_first(FsmInput::Election, Cause::Internal, "do_pe_invoke");
            return;
        }
        self.backoff.plan_requested(self.now.mono);
        let blocker = if self.nodes.any_restarting() {
            Some(Blocker::Controller)
        } else {
            // Our pending CIB updates would invalidate the result at once. The reply to the last
            // one calls this function again.
            (self.n_cib_writes() > 0).then_some(Blocker::Updates)
        };
        if !self.planning.request_plan(blocker) {
            return;
        }
        self.cib(
            CibCall::Schedule,
            CibRequest {
                op: "cib_query",
                section: None,
                options: cib_option::SCOPE_LOCAL,
                data: None,
                host: None,
                user: None,
            },
        );
    }

    /// The number of pending CIB updates that scheduling and joins wait for.
    pub(super) fn n_cib_writes(&self) -> usize {
        self.cib_calls
            .values()
            .filter(|call| {
                matches!(
                    call,
                    CibCall::Plain(_)
                        | CibCall::Executor { kind: CibRequestKind::Plain(_), .. }
                        | CibCall::JoinConfirmed { .. }
                        | CibCall::Takeover
                        | CibCall::ClusterName
                )
            })
            .count()
    }

    /// Sends the fetched CIB to the scheduler.
    pub(super) fn on_scheduler_input(&mut self, rc: i32, cib: Option<&Element>) {
        let wanted = self.planning.fetched();
        if !wanted || !self.flags.is_dc || self.fsm.state() != State::PolicyEngine {
            return;
        }
        let Some(cib) = cib.filter(|_| rc == 0) else {
            self.log(Priority::Error, format!("Could not retrieve the CIB: error {rc}"));
            self.raise_error(FsmInput::Error, "do_pe_invoke_callback");
            return;
        };
        if self.n_cib_writes() > 0 {
            self.invoke_scheduler();
            return;
        }
        if !self.may_plan(cib) {
            return;
        }
        self.cache_node_names(cib);
        let mut cib = cib.clone();
        self.correct_members(&mut cib);
        cib.set("dc-uuid", self.own_uuid());
        cib.set("have-quorum", if self.quorate { "1" } else { "0" });
        force_option(
            &mut cib,
            ::cib::settings::HAVE_WATCHDOG.name(),
            if self.setup.have_watchdog { "true" } else { "false" },
        );
        if self.ever_quorate && !self.quorate {
            cib.set("no-quorum-panic", "1");
        }
        let request = self.request("pe_calc", None, "pengine", "dc", Some(cib));
        let deadline = self.now.mono + SCHEDULER_TIMEOUT;
        self.planning.request_sent(request.get("reference").unwrap_or(""), deadline);
        self.output(Output::Scheduler(request));
    }

    /// Caches the names of all nodes in the CIB, including remote nodes.
    fn cache_node_names(&mut self, cib: &Element) {
        self.node_cache.clear();
        if let Some(nodes) = cib.at(&["configuration", "nodes"]) {
            for node in nodes.children_named("node") {
                if let (Some(id), Some(name)) = (node.id(), node.get("uname")) {
                    self.node_cache.insert(id.to_owned(), name.to_owned());
                }
            }
        }
        if let Some(status) = cib.child("status") {
            for node in status.children_named("node_state") {
                if let (Some(id), Some(name)) = (node.id(), node.get("uname")) {
                    self.node_cache.entry(id.to_owned()).or_insert_with(|| name.to_owned());
                }
            }
        }
    }

    pub(super) fn on_scheduler_message(&mut self, message: &Element) {
        if message.get("crm_task") == Some("pe_calc") && message.get("subt") == Some("response") {
            match self.planning.handle_reply(message.get("reference")) {
                Reply::Plan if !self.nodes.any_restarting() => {
                    self.queue_message_input(FsmInput::PeSuccess, message, "handle_response");
                }
                Reply::Plan => {
                    // Actions sent to the restarting controller would be lost.
                    self.log(
                        Priority::Info,
                        "Ignoring scheduler reply: a peer's controller exited",
                    );
                    self.planning.request_plan(Some(Blocker::Controller));
                }
                Reply::Outdated { again } => {
                    self.log(Priority::Info, "Superseded scheduler reply ignored");
                    if again {
                        self.plan_again();
                    }
                }
                Reply::Unexpected => self.log(Priority::Info, "Unexpected scheduler reply ignored"),
            }
        }
    }

    /// Invokes the scheduler again after a blocker has cleared.
    pub(super) fn plan_again(&mut self) {
        self.queue_actions(Actions::of(&[Action::PeInvoke]), None);
    }

    pub(super) fn invoke_engine(&mut self, message: &Element) {
        if !self.flags.is_dc || self.fsm.state() != State::TransitionEngine {
            return;
        }
        let source = message.get("crm-tgraph-in").unwrap_or("unknown").to_owned();
        let Some(xml) = envelope::data(message) else {
            self.log(Priority::Error, "No graph in the scheduler's reply");
            self.queue_input(FsmInput::PeCalc, Cause::Internal, "do_te_invoke");
            return;
        };
        if !self.graph.complete {
            self.abort_transition(INFINITY, Completion::Restart, "Transition Active");
            return;
        }
        if self.timers.transition.is_some() {
            self.log(Priority::Debug, "Discarding new graph: transition-delay has not elapsed");
            return;
        }
        // Run previously failed actions last. Another failure aborts the transition, which would
        // starve the other actions when the job limit is low.
        let failed = |a: &GraphAction| self.backoff.has_failed(a.full_key(), a.on_node());
        let Some(graph) = Graph::unpack(xml, &source, failed) else {
            self.log(Priority::Error, "The scheduler returned an invalid transition graph");
            self.raise_error(FsmInput::Error, "do_te_invoke");
            return;
        };
        let text = format!(
            "Processing graph {} (ref={}) derived from {source}",
            graph.id,
            message.get("reference").unwrap_or("")
        );
        self.log(Priority::Info, text);
        self.graph = graph;
        self.flags.in_transition = true;
        self.pass_requested = true;
    }

    pub(super) fn reset_graph(&mut self) {
        self.graph = Graph::default();
        self.flags.in_transition = false;
        self.backoff.reset();
        self.report_backoff();
    }

    fn engine_is_off(&self) -> bool {
        matches!(
            self.fsm.state(),
            State::Starting
                | State::Pending
                | State::NotDc
                | State::Halt
                | State::Stopping
                | State::Terminate
        )
    }

    // --- one pass -----------------------------------------------------------------------------

    pub(super) fn graph_pass(&mut self) {
        if self.engine_is_off() || self.graph.complete {
            return;
        }
        let n_peers = self.group.peers().n_active();
        let batch_limit = self.throttle.batch_limit(self.graph.batch_limit, n_peers);
        for id in self.graph.fire(batch_limit, |node| self.throttle.limit(node)) {
            self.initiate(id);
        }
        match self.graph.outcome() {
            // Each action requests another pass when it completes.
            Pass::Active | Pass::Pending => {}
            pass @ (Pass::Complete | Pass::Terminated) => self.graph_done(pass),
        }
    }

    fn graph_done(&mut self, pass: Pass) {
        let counts = self.graph.counts();
        let (word, priority) = match pass {
            Pass::Terminated => ("Terminated", Priority::Warning),
            _ if counts.skipped > 0 => ("Stopped", Priority::Notice),
            _ => ("Complete", Priority::Notice),
        };
        let text = format!(
            "Transition {} (Complete={}, Pending={}, Fired={}, Skipped={}, Incomplete={}, Source={}): {word}",
            self.graph.id,
            counts.completed,
            counts.pending,
            counts.fired,
            counts.skipped,
            counts.incomplete,
            self.graph.source
        );
        self.log(priority, text);
        self.count_transition();
        self.flags.in_transition = false;
        let completion = std::mem::replace(&mut self.graph.completion, Completion::Done);
        let state = self.fsm.state();
        match completion {
            Completion::Done | Completion::Wait => {
                if state == State::TransitionEngine {
                    self.queue_input(FsmInput::TeSuccess, Cause::Internal, "notify_crmd");
                }
            }
            Completion::Restart => {
                if state == State::TransitionEngine {
                    if self.options.transition_delay.is_zero() {
                        self.queue_input(FsmInput::PeCalc, Cause::Internal, "notify_crmd");
                    } else {
                        self.timers.transition = self.after(self.options.transition_delay);
                    }
                } else if state == State::PolicyEngine {
                    self.queue_actions(Actions::of(&[Action::PeInvoke]), None);
                }
            }
            Completion::Shutdown => {
                let input = if self.flags.shutdown { FsmInput::Stop } else { FsmInput::Terminate };
                self.queue_input(input, Cause::Internal, "notify_crmd");
            }
        }
    }

    /// Aborts the current transition and invalidates any pending scheduler request.
    pub(super) fn abort_transition(&mut self, priority: i32, completion: Completion, reason: &str) {
        if self.engine_is_off() {
            return;
        }
        self.planning.invalidate();
        if self.graph.complete {
            // One CIB change can cause hundreds of aborts.
            if self.fsm.is_queued(FsmInput::PeCalc) {
                return;
            }
            let text = format!("Transition {} aborted: {reason} | complete=true", self.graph.id);
            self.log(Priority::Info, text);
            if self.options.transition_delay.is_zero() {
                self.queue_input(FsmInput::PeCalc, Cause::Internal, "abort_transition_graph");
            } else {
                self.timers.transition = self.after(self.options.transition_delay);
            }
            return;
        }
        let changed = self.graph.abort(priority, completion, reason);
        self.graph_aborted(changed, reason);
    }

    pub(super) fn graph_aborted(&mut self, changed: bool, reason: &str) {
        if changed {
            let text = format!(
                "Transition {} aborted: {reason} | complete=false, action on completion: {}",
                self.graph.id,
                self.graph.completion.as_str()
            );
            self.log(Priority::Notice, text);
        }
        self.pass_requested = true;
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
