//! Handles CIB notifications, CIB replies, and lost connections to other daemons.

use ::cib::FeatureSet;
use base::log::Priority;
use xml::Element;

use super::core::{CibCall, Controller};
use super::fsm::{Action, Actions, Cause, FsmInput, State};
use super::nodes::Expected;
use super::output::Service;
use super::transition::diff;
use super::transition::graph::{Completion, INFINITY};
use super::transition::planning::Blocker;

impl Controller {
    pub(super) fn on_cib_changed(&mut self, diff: &Element) {
        if diff::touches(diff, "crm_config") || diff::touches(diff, "alerts") {
            self.read_config();
        }
        if self.flags.is_dc {
            self.process_patch(diff);
        } else {
            self.record_expected_down(diff);
        }
        if diff::brings_history(diff, &self.own_uuid()) {
            self.release_history();
        }
    }

    /// Remembers fenced nodes in case this node becomes DC. The local fencer reports them too, but
    /// only if it was running at the time.
    fn record_expected_down(&mut self, diff: &Element) {
        for id in diff::expected_down(diff).filter_map(|id| id.parse().ok()) {
            if self.group.peers().get(id).is_some_and(|peer| !peer.is_active()) {
                self.nodes.set_expected(id, Expected::Down);
            }
        }
    }

    /// The new status section may be incomplete, so all nodes rejoin and resend their history.
    pub(super) fn on_cib_replaced(&mut self, sections: u32) {
        let settled =
            matches!(self.fsm.state(), State::Idle | State::PolicyEngine | State::TransitionEngine);
        if self.flags.is_dc && settled && sections & 0x5 != 0 {
            self.log(Priority::Notice, "The CIB was replaced; all nodes must rejoin");
            self.populate_nodes();
            self.queue_input(FsmInput::Election, Cause::Internal, "do_cib_replaced");
        }
    }

    pub(super) fn name_of_uuid(&self, uuid: &str) -> String {
        uuid.parse()
            .ok()
            .and_then(|id| self.group.name_of(id))
            .map(str::to_owned)
            .or_else(|| self.node_cache.get(uuid).cloned())
            .unwrap_or_else(|| uuid.to_owned())
    }

    // --- CIB replies --------------------------------------------------------------------------

    pub(super) fn on_cib_reply(&mut self, call: CibCall, rc: i32, output: Option<&Element>) {
        match call {
            CibCall::Plain(what) => {
                // ENXIO: there was nothing to delete.
                if rc != 0 && rc != -6 {
                    let text = format!("Update of the CIB ({what}) failed: error {rc}");
                    self.log(Priority::Warning, text);
                }
            }
            CibCall::FeatureSet => {
                if let Some(found) = output.and_then(FeatureSet::of) {
                    self.feature_set.read_from_cib(found);
                }
            }
            CibCall::Config => self.on_config(rc, output),
            CibCall::JoinQuery { offer } => self.on_join_query_reply(&offer, rc, output),
            CibCall::JoinSync { join_id } => self.on_join_sync_reply(join_id, rc),
            CibCall::JoinConfirmed { join_id } => {
                if rc == 0 {
                    self.log(
                        Priority::Debug,
                        format!("join-{join_id} node history update complete"),
                    );
                    self.check_join_state("join_update_complete_callback");
                } else {
                    let text = format!("join-{join_id} node history update failed: error {rc}");
                    self.log(Priority::Error, text);
                    self.raise_error(FsmInput::Error, "join_update_complete_callback");
                }
            }
            CibCall::Schedule => self.on_scheduler_input(rc, output),
            CibCall::Takeover => {
                if rc != 0 {
                    self.log(Priority::Error, format!("Could not update feature set: error {rc}"));
                    self.raise_error(FsmInput::Error, "feature_update_callback");
                }
            }
            CibCall::ClusterName => self.on_cluster_name_reply(rc),
            CibCall::Down { target } => {
                if rc != 0 {
                    let text = format!("Could not record that {target} was fenced: error {rc}");
                    self.log(Priority::Crit, text);
                    self.abort_transition(INFINITY, Completion::Shutdown, "CIB update failed");
                }
            }
            CibCall::Adopted { node } => {
                if let (Some(executor), Some(found)) = (self.executors.of(&node), output) {
                    executor.adopt(self.now, found);
                }
                self.drain_executor_outputs();
            }
            CibCall::Rejoined { node } => {
                let remote = self.executors.remote_mut(&node).filter(|r| r.connection.is_open());
                if let (Some(remote), Some(lrm)) = (remote, output.filter(|_| rc == 0)) {
                    remote.executor.catch_up(self.now, lrm);
                }
                self.drain_executor_outputs();
            }
            CibCall::Executor { node, kind } => {
                if let Some(executor) = self.executors.of(&node) {
                    executor.handle_cib_reply(self.now, kind, rc);
                }
                self.drain_executor_outputs();
            }
        }
        if self.n_cib_writes() == 0 && self.planning.unblock(Blocker::Updates) {
            self.invoke_scheduler();
        }
    }

    pub(super) fn on_disconnected(&mut self, service: Service) {
        match service {
            Service::Cib => {
                self.cib_calls.clear();
                self.planning.cancel_fetch();
                if !self.flags.shutdown {
                    self.log(Priority::Crit, "Lost connection to the CIB manager, shutting down");
                }
                self.queue_input(FsmInput::Error, Cause::Internal, "handle_cib_disconnect");
            }
            Service::Executor => {
                if !self.flags.shutdown {
                    self.log(Priority::Crit, "Lost connection to local executor");
                }
                self.queue_input(FsmInput::Error, Cause::Internal, "lrm_connection_destroy");
            }
            Service::Scheduler => {
                let waiting = self.planning.cancel_request();
                if self.flags.pe_required {
                    // A pending reply is lost, so repeat the request after reconnecting.
                    self.log(Priority::Error, "Lost connection to the scheduler");
                    if waiting || self.fsm.state() == State::PolicyEngine {
                        self.queue_actions(Actions::of(&[Action::PeInvoke]), None);
                    }
                }
            }
            Service::Fencer => self.on_fencer_lost(),
            Service::Attributes => {}
        }
    }
}
