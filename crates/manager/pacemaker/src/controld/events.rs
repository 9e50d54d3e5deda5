//! Handles CIB notifications, CIB replies, and lost connections to other daemons.

use ::cib::settings::{CLUSTER_NAME, Reader};
use ::cib::{FeatureSet, ResultCode};
use base::log::Priority;
use xml::Element;

use super::core::Controller;
use super::engine::schedule::Readiness;
use super::fsm::{Cause, FsmInput, State};
use super::options::{Options, watchdog_nodes};
use super::outbox::CibCall;
use super::output::{CibRequest, Output, Service, cib_option};
use super::planner::Completion;
use super::transition::diff;
use super::transition::graph::INFINITY;
use crate::alerts::Alerts;

/// The configuration that the controller reads: options, alerts, jobs, and the watchdog fence device
/// wherever a resource can appear. The paths are absolute because the query runs on every change.
const CONFIG: &str = "/cib/configuration/crm_config|/cib/configuration/alerts\
     |/cib/status/quorate_jobs\
     |/cib/configuration/resources/primitive[@id='watchdog']\
     |/cib/configuration/resources/clone/primitive[@id='watchdog']\
     |/cib/configuration/resources/group/primitive[@id='watchdog']\
     |/cib/configuration/resources/clone/group/primitive[@id='watchdog']";

impl Controller {
    pub(super) fn on_cib_changed(&mut self, diff: &Element) {
        if diff::touches(diff, "crm_config")
            || diff::touches(diff, "alerts")
            || diff::touches_jobs(diff)
        {
            self.read_config();
        }
        self.engine().process_patch(diff);
        if !self.flags.is_dc {
            self.record_expected_down(diff);
        }
        if diff::brings_history(diff, &self.group.own_id().to_string()) {
            self.operations().release_history();
        }
    }

    /// Remembers fenced nodes in case this node becomes DC. The local fencer reports them too, but
    /// only if it was running at the time.
    fn record_expected_down(&mut self, diff: &Element) {
        for id in diff::expected_down(diff).filter_map(|id| id.parse().ok()) {
            if self.group.peers().get(id).is_some_and(|peer| !peer.is_active()) {
                self.nodes.expect_down(id);
            }
        }
    }

    /// After a replacement of the CIB, the status section may be incomplete. The DC therefore
    /// starts an election, so that all nodes rejoin and resend their history.
    pub(super) fn on_cib_replaced(&mut self, sections: u32) {
        let settled =
            matches!(self.fsm.state(), State::Idle | State::PolicyEngine | State::TransitionEngine);
        // 0x5: the nodes (1) or the status section (4) changed.
        if self.flags.is_dc && settled && sections & 0x5 != 0 {
            self.out.log(Priority::Notice, "The CIB was replaced; all nodes must rejoin");
            self.populate_nodes();
            self.fsm.queue_input(FsmInput::Election, Cause::Internal, "do_cib_replaced");
        }
    }

    // --- CIB replies --------------------------------------------------------------------------

    pub(super) fn on_cib_reply(&mut self, call: CibCall, rc: i32, output: Option<&Element>) {
        match call {
            CibCall::Plain(what) => {
                // ENXIO: there was nothing to delete.
                if rc != 0 && rc != -6 {
                    let text = format!(
                        "Update of the CIB ({what}) failed: {}. Check the log of pacemaker-based",
                        ResultCode::from_wire(rc)
                    );
                    self.out.log(Priority::Warning, text);
                }
            }
            CibCall::FeatureSet => {
                self.flags.cib_is_new = output.is_some_and(|cib| cib.get("epoch") == Some("0"));
                if let Some(found) = output.and_then(FeatureSet::of) {
                    self.feature_set.read_from_cib(found);
                }
            }
            CibCall::Config => self.on_config(rc, output),
            CibCall::JoinQuery { offer } => self.join().on_query_reply(&offer, rc, output),
            CibCall::JoinFetch { offer } => {
                let call = CibCall::JoinQueryAgain { offer, has_copy: rc == 0 };
                self.out.cib(call, CibRequest::whole());
            }
            CibCall::JoinQueryAgain { offer, has_copy } => {
                if let Some(cib) = output.filter(|_| has_copy) {
                    self.join().on_fetched(&offer, cib);
                }
                self.join().send_request(&offer, rc, output);
            }
            CibCall::JoinCompare { join_id } => {
                self.join().on_own_cib(join_id, output.filter(|_| rc == 0))
            }
            CibCall::JoinSync { join_id } => self.join().on_sync_reply(join_id, rc),
            CibCall::JoinConfirmed { join_id } => {
                if rc == 0 {
                    self.out.log(
                        Priority::Debug,
                        format!("join-{join_id} node history update complete"),
                    );
                    self.join().check_state("join_update_complete_callback");
                } else {
                    let text = format!(
                        "join-{join_id} node history update failed: {}; exiting. Check the log of \
                         pacemaker-based",
                        ResultCode::from_wire(rc)
                    );
                    self.out.log(Priority::Error, text);
                    self.fsm.raise_error(FsmInput::Error, "join_update_complete_callback");
                }
            }
            CibCall::Schedule => {
                let readiness = self.readiness();
                if let Some(mut cib) = self.engine().accept_input(rc, output, readiness) {
                    self.correct_members(&mut cib);
                    self.date_pending_nodes(&mut cib);
                    self.correct_future_times(&cib);
                    let must_stop = self.fencing.must_stop_instead();
                    self.engine().send_input(cib, must_stop);
                }
            }
            CibCall::Takeover => {
                if rc != 0 {
                    let text = format!(
                        "Could not update feature set: {}; exiting. Check the log of \
                         pacemaker-based",
                        ResultCode::from_wire(rc)
                    );
                    self.out.log(Priority::Error, text);
                    self.fsm.raise_error(FsmInput::Error, "feature_update_callback");
                }
            }
            CibCall::ClusterName => self.on_cluster_name_reply(rc),
            CibCall::Down { target } => {
                if rc != 0 {
                    let text = format!(
                        "Could not record the state of fenced or remote node {target} in the CIB: \
                         {}. Check the log of pacemaker-based",
                        ResultCode::from_wire(rc)
                    );
                    self.out.log(Priority::Crit, text);
                    self.engine().abort_with(INFINITY, Completion::ShutDown, "CIB update failed");
                }
            }
            CibCall::Adopted { node } => self.operations().on_adopted_history(&node, output),
            CibCall::Rejoined { node } => {
                self.operations().on_rejoined_history(&node, output.filter(|_| rc == 0))
            }
            CibCall::SecondCopy { node, rsc } => {
                self.operations().judge_copy(&node, &rsc, output.filter(|_| rc == 0))
            }
            CibCall::Crashes => self.operations().judge_crashes(output.filter(|_| rc == 0)),
            CibCall::Executor { node, kind } => self.operations().on_cib_reply(&node, kind, rc),
        }
        let readiness = self.readiness();
        self.engine().on_cib_replied(readiness);
    }

    pub(super) fn readiness(&self) -> Readiness {
        let awaits_controller = self.nodes.any_restarting() || self.quorum.barrier.is_some();
        Readiness { have_cib: self.join.have_cib(), awaits_controller }
    }

    pub(super) fn on_disconnected(&mut self, service: Service) {
        match service {
            Service::Cib => {
                self.out.clear_cib_calls();
                self.engine().on_cib_lost();
                if !self.flags.shutdown {
                    let text = "Lost connection to the CIB manager, shutting down";
                    self.out.log(Priority::Crit, text);
                }
                self.fsm.queue_input(FsmInput::Error, Cause::Internal, "handle_cib_disconnect");
            }
            Service::Executor => {
                if !self.flags.shutdown {
                    self.out.log(Priority::Crit, "Lost connection to local executor");
                }
                self.fsm.queue_input(FsmInput::Error, Cause::Internal, "lrm_connection_destroy");
            }
            Service::Scheduler => self.engine().on_scheduler_lost(),
            Service::Fencer if self.flags.shutdown => {}
            Service::Fencer => {
                self.fencing().on_disconnected();
                self.connections.reconnect_fencer(self.now.mono);
            }
            Service::Attributes => {}
        }
    }

    // --- the configuration --------------------------------------------------------------------

    pub(super) fn read_config(&mut self) {
        self.engine.start_sampling(self.now.mono);
        self.out.cib(
            CibCall::Config,
            CibRequest {
                op: "cib_query",
                section: Some(CONFIG.to_owned()),
                options: cib_option::SCOPE_LOCAL | cib_option::XPATH,
                data: None,
                host: None,
                user: None,
            },
        );
    }

    /// Applies the result of the configuration query.
    fn on_config(&mut self, rc: i32, output: Option<&Element>) {
        if rc == ResultCode::SCHEMA_VALIDATION.wire() {
            let schema = output.and_then(|cib| cib.get("validate-with"));
            let text = format!(
                "The CIB of this node{} is unusable: {}; stopping pacemaker on this node. The log \
                 of pacemaker-based says how to repair it",
                schema.map(|name| format!(" (schema {name})")).unwrap_or_default(),
                ResultCode::from_wire(rc)
            );
            self.out.log(Priority::Crit, text);
            // `CrmExit::Fatal`: a restarted controller would find the same CIB.
            return self.cx().halt(100);
        }
        // ENXIO: nothing is configured.
        if rc != 0 && rc != -6 {
            let text =
                format!("Local CIB query resulted in an error: {}", ResultCode::from_wire(rc));
            self.out.log(Priority::Error, text);
            self.fsm.raise_error(FsmInput::Error, "config_query_callback");
            return;
        }
        let now = self.now.unix_seconds;
        self.alerts = output.map(|found| Alerts::read(found, now)).unwrap_or_default();
        self.cx().alert(&crate::alerts::Event::Configured);
        let context = scheduler::Input { now, ..scheduler::Input::default() };
        let options = output.map(|found| scheduler::rules::options(found, context));
        let options = options.unwrap_or_default();
        for text in options.warnings(Reader::Controller) {
            self.out.log(Priority::Error, text);
        }
        self.options = Options::read(&options);
        self.election.set_period(self.options.election_timeout);
        self.engine.configure(self.now.mono, &self.options);
        self.flags.read_config = true;
        if let Some(timeout) = self.options.watchdog_timeout.clone()
            && output
                .and_then(watchdog_nodes)
                .is_none_or(|nodes| nodes.iter().any(|name| self.is_own(name)))
        {
            self.out.push(Output::CheckWatchdog(timeout));
        }
    }

    /// Sets the cluster name if the query found none in the CIB.
    fn on_cluster_name_reply(&mut self, rc: i32) {
        if rc != 0
            && self.flags.is_dc
            && let Some(name) = self.setup.cluster_name.clone()
        {
            self.out.set_option(CLUSTER_NAME.name(), &name);
        }
    }
}
