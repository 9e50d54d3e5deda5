//! The DC's side of the join protocol; [`client`] is the joining node's side.
//!
//! The DC sends offers. Each node replies with a request that carries its CIB version. When all
//! have replied, the DC distributes the best CIB and acknowledges the requests. Each node then
//! confirms with its operation history.
//!
//! Source: `spec/pacemaker-cluster.md` §5.

mod candidates;
mod client;

use base::NodeId;
use base::log::Priority;
use cib::{FeatureSet, ResultCode};
use xml::Element;

use crate::cluster::envelope;
use crate::cluster::peers::State as PeerState;
use crate::controld::core::{CibCall, Controller};
use crate::controld::fsm::{Action, Actions, Cause, FsmInput, State};
use crate::controld::nodes::{Expected, Phase};
use crate::controld::output::{CibRequest, Output, cib_option};
use crate::controld::transition::graph::{Completion, INFINITY};
use candidates::{CibCandidates, QuorumHistory, Winner};

/// The state of the join protocol.
#[derive(Debug, Default)]
pub(in crate::controld) struct Join {
    pub id: u32,
    candidates: CibCandidates,
    /// The CIB that was distributed last.
    winner: Option<Winner>,
    pub quorum_history: QuorumHistory,
    /// The ring id at the time of the last offers.
    offered_seq: u64,
    /// The ring id for which a new round has already been requested.
    rejoined_seq: u64,
    /// `PCMK_node_start_state` is applied only on the first join.
    start_state_applied: bool,
}

impl Join {
    pub fn new(last_quorum: Option<u64>) -> Join {
        Join { quorum_history: QuorumHistory::after_restart(last_quorum), ..Join::default() }
    }
}

impl Controller {
    /// Changes the quorum history and keeps its file up to date.
    pub(super) fn change_quorum_history(&mut self, change: impl FnOnce(&mut QuorumHistory)) {
        let before = self.join.quorum_history.ring_to_store();
        change(&mut self.join.quorum_history);
        let ring = self.join.quorum_history.ring_to_store();
        if ring != before {
            self.output(Output::StoreLastQuorum(ring));
        }
    }

    // --- the DC's side ------------------------------------------------------------------------

    pub(in crate::controld) fn join_offer_all(&mut self) {
        self.join.id += 1;
        self.nodes.reset_phases(|_| true);
        self.join.candidates = CibCandidates::default();
        self.flags.have_cib = false;
        self.dc_name = None;
        let peers: Vec<(NodeId, Option<String>, bool, Option<PeerState>)> = self
            .group
            .peers()
            .iter()
            .map(|peer| (peer.id, peer.name.clone(), peer.is_active(), peer.state))
            .collect();
        for (id, name, active, state) in peers {
            match name {
                Some(name) if active => self.join_offer(id, &name),
                _ => {
                    if state == Some(PeerState::Lost) {
                        self.nodes.expect_down_if_unknown(id);
                    }
                }
            }
        }
        self.join.offered_seq = self.ring_seq;
        let text = format!(
            "Waiting on join requests from {} outstanding nodes | join-{}",
            self.nodes.count(Phase::Welcomed),
            self.join.id
        );
        self.log(Priority::Info, text);
    }

    fn join_offer(&mut self, id: NodeId, name: &str) {
        let mut offer = self.request("join_offer", Some(name), "crmd", "dc", None);
        offer.set("join_id", self.join.id.to_string());
        offer.set("dc-leaving", if self.flags.shutdown { "true" } else { "false" });
        offer.set("crm_feature_set", self.feature_set.current().to_string());
        let text = format!("Sending join-{} offer to {name}", self.join.id);
        self.log(Priority::Info, text);
        self.send_peer(Some(name), &offer);
        self.nodes.set_phase(id, Phase::None);
        self.nodes.set_phase(id, Phase::Welcomed);
    }

    pub(in crate::controld) fn join_offer_one(&mut self, message: Option<&Element>) {
        self.join.offered_seq = self.ring_seq;
        let announced = message.filter(|m| m.has("crm_task"));
        let Some(message) = announced else {
            let new: Vec<(NodeId, String)> = self
                .group
                .peers()
                .iter()
                .filter(|peer| peer.is_active() && self.nodes.phase(peer.id) == Phase::None)
                .filter_map(|peer| Some((peer.id, peer.name.clone()?)))
                .collect();
            for (id, name) in new {
                self.join_offer(id, &name);
            }
            self.abort_transition(INFINITY, Completion::Restart, "Node join");
            self.check_join_state("do_dc_join_offer_one");
            return;
        };
        let from = message.get("src").unwrap_or("").to_owned();
        let Some(peer) = self.group.peers().by_name(&from) else {
            self.log(
                Priority::Warning,
                format!("Cannot send a join offer to unknown node {from:?}"),
            );
            return;
        };
        let (id, active) = (peer.id, peer.is_active());
        self.nodes.set_phase(id, Phase::None);
        if active {
            self.join_offer(id, &from);
        }
        if !self.is_own(&from) {
            let (own, name) = (self.group.own_id(), self.own_name().to_owned());
            self.join_offer(own, &name);
        }
        self.abort_transition(INFINITY, Completion::Restart, "Node join");
    }

    fn message_join_id(message: &Element) -> u32 {
        message.get("join_id").and_then(|text| text.parse().ok()).unwrap_or(0)
    }

    pub(in crate::controld) fn join_process_request(&mut self, message: &Element) {
        let from = message.get("src").unwrap_or("").to_owned();
        let join_id = Self::message_join_id(message);
        let Some(peer) = self.group.peers().by_name(&from) else { return };
        let (id, active) = (peer.id, peer.is_active());
        if join_id != self.join.id {
            let text = format!(
                "Ignoring join-{join_id} request from {from}: current is join-{}",
                self.join.id
            );
            self.log(Priority::Info, text);
            self.check_join_state("do_dc_join_filter_offer");
            return;
        }
        if self.feature_set.locks_out(id) {
            let text = format!(
                "All nodes must rejoin: {from} only supports a feature set older than {}",
                self.feature_set.current()
            );
            self.log(Priority::Notice, text);
            self.queue_input_first(FsmInput::Election, Cause::Internal, "do_dc_join_filter_offer");
            return;
        }
        let data = envelope::data(message).cloned();
        let set = self.feature_set.current();
        let refusal = if !active {
            Some("it is not active".to_owned())
        } else if data.is_none() {
            Some("its request has no CIB version".to_owned())
        } else if !FeatureSet::of(message).is_some_and(|joiner| joiner.can_join(set)) {
            let theirs = message.get("crm_feature_set").unwrap_or("");
            Some(format!("its feature set {theirs:?} is not compatible with {set}"))
        } else if self.nodes.sync_failed(id) {
            Some("an earlier attempt to sync the CIB from it failed".to_owned())
        } else {
            None
        };
        if let Some(reason) = refusal {
            self.log(
                Priority::Error,
                format!("Rejecting join-{join_id} request from {from}: {reason}"),
            );
            self.nodes.set_phase(id, Phase::Nack);
            self.nodes.set_expected(id, Expected::Nack);
        } else {
            if let Some(version) = &data {
                self.join.candidates.add(&from, message, version);
            }
            self.nodes.set_phase(id, Phase::Integrated);
            self.nodes.set_expected(id, Expected::Member);
            self.log(Priority::Info, format!("Accepting join-{join_id} request from {from}"));
        }
        self.check_join_state("do_dc_join_filter_offer");
    }

    /// Advances the state machine if the current join step is complete.
    pub(in crate::controld) fn check_join_state(&mut self, origin: &'static str) {
        if !self.flags.is_dc {
            return;
        }
        let state = self.fsm.state();
        if self.ring_seq != self.join.offered_seq {
            if self.join.rejoined_seq != self.ring_seq
                && matches!(state, State::Integration | State::FinalizeJoin)
            {
                self.join.rejoined_seq = self.ring_seq;
                self.queue_input_first(FsmInput::NodeJoin, Cause::Internal, origin);
            }
            return;
        }
        if state == State::Integration {
            if self.nodes.count(Phase::Welcomed) == 0 {
                self.queue_input(FsmInput::Integrated, Cause::Internal, origin);
            }
        } else if state == State::FinalizeJoin
            && self.flags.have_cib
            && [Phase::Welcomed, Phase::Integrated, Phase::Finalized]
                .into_iter()
                .all(|phase| self.nodes.count(phase) == 0)
        {
            self.queue_input(FsmInput::Finalized, Cause::Internal, origin);
        }
    }

    pub(in crate::controld) fn join_finalize(&mut self) {
        if self.fsm.state() != State::FinalizeJoin || self.nodes.count(Phase::Welcomed) > 0 {
            return;
        }
        if self.nodes.count(Phase::Integrated) == 0 {
            self.check_join_state("do_dc_join_finalize");
            return;
        }
        // A pending update would overtake the distributed CIB, which all nodes would then reject as
        // outdated.
        if self.flags.in_transition || self.n_cib_writes() > 0 {
            self.stall(Action::DcJoinFinalize);
            return;
        }
        let own = self.own_name().to_owned();
        let winner = self.join.candidates.winner(&own, self.join.quorum_history);
        let winner = winner.unwrap_or_else(|| Winner::unknown(own));
        let source = winner.node.clone();
        // A returning node's CIB lacks the members' recent history. Nodes send their history only
        // when they join, so all must rejoin. (In the specification only new nodes join.)
        if !self.is_own(&source) && self.nodes.count(Phase::Confirmed) > 0 {
            self.log(
                Priority::Notice,
                format!("All nodes must rejoin: joining node {source} has the newest CIB"),
            );
            self.queue_input_first(FsmInput::Election, Cause::Internal, "do_dc_join_finalize");
            return;
        }
        let mut changes = Element::new("cib");
        if let Some(epoch) = winner.epoch {
            changes.set("epoch", epoch.to_string());
            self.join.candidates.apply_epoch(&winner);
            let text = format!(
                "Keeping the configuration of {source}: it had quorum, and the nodes with a \
                 higher CIB version did not"
            );
            self.log(Priority::Notice, text);
        }
        // A member may discard a document whose set is above its own.
        let set = self.feature_set.current();
        if winner.feature_set.is_some_and(|theirs| theirs != set) {
            changes.set("crm_feature_set", set.to_string());
        }
        if changes.attrs().next().is_some() {
            // An update of a single host's CIB gets no reply. The sync request below takes the same
            // path and so arrives after it.
            self.cib_without_reply(CibRequest {
                op: "cib_modify",
                section: Some("cib".to_owned()),
                options: cib_option::QUORUM_OVERRIDE,
                data: Some(changes),
                host: Some(source.clone()),
                user: None,
            });
        }
        let text = format!(
            "Finalizing join-{} for {} nodes (sync'ing CIB from {source})",
            self.join.id,
            self.nodes.count(Phase::Integrated)
        );
        self.log(Priority::Notice, text);
        let join_id = self.join.id;
        self.join.winner = Some(winner);
        self.cib(
            CibCall::JoinSync { join_id },
            CibRequest {
                op: "cib_sync",
                section: None,
                options: cib_option::QUORUM_OVERRIDE,
                data: None,
                host: Some(source),
                user: None,
            },
        );
    }

    pub(in crate::controld) fn on_join_sync_reply(&mut self, join_id: u32, rc: i32) {
        if join_id != self.join.id {
            return;
        }
        if rc != 0 {
            self.log(Priority::Error, format!("Could not sync CIB for join-{join_id}: error {rc}"));
            // A CIB that was merely outdated is retried in the next round.
            let source = self.join.winner.as_ref().map(|winner| winner.node.clone());
            let source =
                source.filter(|node| rc != ResultCode::OLD_DATA.wire() && !self.is_own(node));
            if let Some(id) = source.and_then(|node| Some(self.group.peers().by_name(&node)?.id)) {
                self.nodes.set_sync_failed(id, true);
            }
            self.queue_input_first(FsmInput::ElectionDc, Cause::Internal, "finalize_sync_callback");
            return;
        }
        if !self.flags.is_dc || self.fsm.state() != State::FinalizeJoin {
            return;
        }
        self.flags.have_cib = true;
        let integrated: Vec<(NodeId, String, bool)> = self
            .group
            .peers()
            .iter()
            .filter(|peer| self.nodes.phase(peer.id) == Phase::Integrated)
            .filter_map(|peer| Some((peer.id, peer.name.clone()?, peer.is_active())))
            .collect();
        for (id, name, active) in integrated {
            let node = Element::new("node").with("id", id.to_string()).with("uname", name.as_str());
            let nodes = Element::new("nodes").with_child(node);
            self.cib_modify(CibCall::Plain("node entry"), "nodes", cib_option::CAN_CREATE, nodes);
            if !active {
                self.nodes.set_expected(id, Expected::Pending);
                continue;
            }
            let mut ack = self.request("join_ack_nack", Some(&name), "crmd", "dc", None);
            ack.set("join_id", join_id.to_string());
            ack.set("dc-leaving", if self.flags.shutdown { "true" } else { "false" });
            ack.set("join_ack_nack", "true");
            if let Some(winner) = &self.join.winner {
                winner.write_to(&mut ack);
            }
            self.add_remote_hosts(&mut ack);
            self.log(Priority::Info, format!("Acknowledging join-{join_id} request from {name}"));
            self.send_peer(Some(&name), &ack);
            self.nodes.set_phase(id, Phase::Finalized);
            self.nodes.set_expected(id, Expected::Member);
        }
        self.send_nacks(join_id);
        self.check_join_state("finalize_sync_callback");
    }

    /// Notifies rejected nodes that support it, so that they stay down instead of retrying.
    fn send_nacks(&mut self, join_id: u32) {
        let refused: Vec<String> = self
            .group
            .peers()
            .iter()
            .filter(|peer| self.nodes.phase(peer.id) == Phase::Nack && peer.is_active())
            .filter(|peer| self.feature_set.expects_nack(peer.id))
            .filter_map(|peer| peer.name.clone())
            .collect();
        for name in refused {
            let mut nack = self.request("join_ack_nack", Some(&name), "crmd", "dc", None);
            nack.set("join_id", join_id.to_string());
            nack.set("dc-leaving", if self.flags.shutdown { "true" } else { "false" });
            nack.set("join_ack_nack", "false");
            self.send_peer(Some(&name), &nack);
        }
    }

    pub(in crate::controld) fn join_process_confirm(&mut self, message: &Element) {
        if message.get("crm_task") != Some("join_confirm") {
            return;
        }
        let from = message.get("src").unwrap_or("").to_owned();
        let Some(id) = self.group.peers().by_name(&from).map(|peer| peer.id) else { return };
        if self.nodes.phase(id) != Phase::Finalized {
            let text = format!(
                "Ignoring out-of-sequence join-{} confirmation from {from} (currently {:?})",
                self.join.id,
                self.nodes.phase(id)
            );
            self.log(Priority::Info, text);
            return;
        }
        let join_id = Self::message_join_id(message);
        if join_id != self.join.id {
            self.nodes.set_phase(id, Phase::Nack);
            return;
        }
        self.nodes.set_phase(id, Phase::Confirmed);
        self.log(
            Priority::Info,
            format!("Updating node state to member for {from} | join-{join_id}"),
        );
        let xpath = if self.options.shutdown_lock {
            format!(
                "//node_state[@uname='{from}']//lrm_rsc_op|//node_state[@uname='{from}']\
                 //lrm_resource[not(@shutdown-lock)]"
            )
        } else {
            format!("//node_state[@uname='{from}']/lrm")
        };
        self.cib_delete_xpath("operation history", xpath, cib_option::SCOPE_LOCAL);
        let state = if self.is_own(&from) {
            Some(self.executor_state("do_dc_join_ack"))
        } else {
            envelope::data(message).cloned()
        };
        let Some(state) = state else { return };
        let status = Element::new("status").with_child(state);
        self.cib_modify(
            CibCall::JoinConfirmed { join_id },
            "status",
            cib_option::SCOPE_LOCAL | cib_option::CAN_CREATE,
            status,
        );
    }

    /// Whether the membership changed since offers were made.
    pub(in crate::controld) fn join_is_outdated(&self) -> bool {
        self.ring_seq != self.join.offered_seq
    }

    /// Completes the round by writing the DC's id and the quorum state to the CIB.
    pub(in crate::controld) fn join_final(&mut self) {
        self.write_quorum(true);
    }
}
