//! The DC's side of the join protocol; [`client`] is the joining node's side.
//!
//! The DC sends offers. Each node replies with a request that carries its CIB version. When all
//! have replied, the DC distributes the best CIB and acknowledges the requests. Each node then
//! confirms with its operation history.
//!
//! Source: `spec/pacemaker-cluster.md` §5.

mod candidates;
mod client;
mod history;

use std::time::Duration;

use base::log::Priority;
use base::{NodeId, Time};
use cib::{FeatureSet, ResultCode};
use pacemaker_client::controld::DISCARDED_ATTRIBUTE;
use xml::Element;

use crate::cluster::envelope;
use crate::controld::context::Context;
use crate::controld::engine::{Engine, EngineHandler};
use crate::controld::fsm::{Action, Actions, Cause, FsmInput, State};
use crate::controld::nodes::{JoinStep, Nodes, Phase};
use crate::controld::operations::{Operations, OperationsHandler};
use crate::controld::outbox::CibCall;
use crate::controld::output::{CibRequest, LastQuorum, Output, cib_option};
use candidates::{CibCandidates, Winner};
use history::{QuorumHistory, QuorumRank};

/// How often the DC asks for new requests in one join. The CIB may never stop changing.
const REPEATS_MAX: u8 = 2;
/// How long planned work waits for Pacemaker on a member of the ring. sbd may delay its start for
/// minutes, but an administrator may also have left it stopped.
const START_WAIT: Duration = Duration::from_secs(300);

/// The state of the join protocol.
#[derive(Debug, Default)]
pub(in crate::controld) struct Join {
    /// The number of the current round (`join_id`).
    id: u32,
    /// The CIB of the current round has been distributed.
    have_cib: bool,
    has_joined: bool,
    candidates: CibCandidates,
    /// A node has sent its request after the round's CIB was distributed. That CIB may have changed
    /// since the DC's own request.
    is_own_outdated: bool,
    /// The epoch has changed while a node answered its offer, or since. Requests from before and
    /// after a change cannot be compared.
    has_mixed_requests: bool,
    /// How often that has made the DC repeat its offers.
    repeats: u8,
    /// When the ring or its quorum last changed.
    quorum_changed_at: Time,
    /// The CIB that was distributed last.
    winner: Option<Winner>,
    quorum_history: QuorumHistory,
    /// The ring id at the time of the last offers.
    offered_ring: u64,
    /// The ring id for which a new round has already been requested.
    rejoined_ring: u64,
    /// `PCMK_node_start_state` is applied only on the first join.
    start_state_applied: bool,
}

impl Join {
    pub fn new(last_quorum: Option<LastQuorum>) -> Join {
        Join { quorum_history: QuorumHistory::after_restart(last_quorum), ..Join::default() }
    }

    pub fn handler<'a>(
        &'a mut self,
        nodes: &'a mut Nodes,
        operations: &'a mut Operations,
        engine: &'a mut Engine,
        cx: Context<'a>,
    ) -> JoinHandler<'a> {
        JoinHandler { join: self, nodes, operations, engine, cx }
    }

    pub fn set_round(&mut self, id: u32) {
        self.id = id;
    }

    pub fn have_cib(&self) -> bool {
        self.have_cib
    }

    /// Whether this controller has ever joined a DC or been one.
    pub fn has_joined(&self) -> bool {
        self.has_joined
    }

    /// On the DC: whether a member of the ring that has not joined may still bring a newer CIB.
    pub fn expects_newer_cib(&self, nodes: &Nodes, now: Time) -> bool {
        let is_missing = |id: &u32| nodes.phase(NodeId(*id)) != Phase::Confirmed;
        self.quorum_history.quorum_rank() != QuorumRank::Member
            && self.quorum_history.members().iter().any(is_missing)
            && now.since(self.quorum_changed_at) < START_WAIT
    }

    pub fn has_current_cib(&self) -> bool {
        self.quorum_history.is_current()
    }

    pub fn became_dc(&mut self) {
        self.has_joined = true;
    }
}

pub(in crate::controld) struct JoinHandler<'a> {
    join: &'a mut Join,
    nodes: &'a mut Nodes,
    operations: &'a mut Operations,
    engine: &'a mut Engine,
    cx: Context<'a>,
}

impl JoinHandler<'_> {
    fn engine(&mut self) -> EngineHandler<'_> {
        self.engine.handler(self.cx.reborrow())
    }

    fn operations(&mut self) -> OperationsHandler<'_> {
        self.operations.handler(self.engine, self.cx.reborrow())
    }

    pub fn on_quorum(&mut self, ring: u64, quorate: bool, members: &[NodeId]) {
        let members = Vec::from_iter(members.iter().map(|id| id.0));
        self.join.quorum_changed_at = self.cx.now.mono;
        self.change_quorum_history(|history| history.update(ring, quorate, &members));
    }

    pub fn on_cib_changed(&mut self, patch: &Element) {
        if let Some((before, after)) = cib::patch::versions(patch) {
            let (before, after) = (before.epoch.unsigned_abs(), after.epoch.unsigned_abs());
            let is_joining = self.cx.fsm.state() == State::Pending && self.cx.dc_name.is_some();
            let has_joiner = self.cx.flags.is_dc
                && self.cx.group.peers().iter().any(|it| {
                    it.id != self.cx.group.own_id() && self.nodes.phase(it.id) == Phase::Integrated
                });
            let n_asked = self.nodes.count(Phase::Welcomed) + self.nodes.count(Phase::Integrated);
            self.join.has_mixed_requests |= before != after && n_asked > 0;
            let is_unproven = has_joiner || !self.join.has_joined;
            self.change_quorum_history(|history| match (is_joining, is_unproven) {
                (true, _) => history.on_epoch_before_join(before, after),
                (_, true) => history.on_epoch_unproven(before, after),
                _ => history.on_epoch(before, after),
            });
        }
    }

    /// The nodes of this round, unless they prove that the winner has all acknowledged changes.
    fn compared_nodes(&self) -> Option<Vec<u32>> {
        let has_joined = |id: &NodeId| {
            matches!(self.nodes.phase(*id), Phase::Integrated | Phase::Finalized | Phase::Confirmed)
        };
        let ids = self.cx.group.peers().iter().map(|peer| peer.id).filter(has_joined);
        let ids = Vec::from_iter(ids.map(|id| id.0));
        (ids.len() < self.cx.setup.n_to_compare()).then_some(ids)
    }

    /// Changes the quorum history and keeps its file up to date.
    fn change_quorum_history(&mut self, change: impl FnOnce(&mut QuorumHistory)) {
        let before = self.join.quorum_history.to_store();
        change(&mut self.join.quorum_history);
        let ring = self.join.quorum_history.to_store();
        if ring != before {
            self.cx.out.push(Output::StoreLastQuorum(ring));
        }
    }

    // --- the DC's side ------------------------------------------------------------------------

    /// Starts a new round and sends an offer to every active node.
    pub fn offer_all(&mut self) {
        self.join.id = crate::cluster::election::next_round(self.join.id);
        self.nodes.round_started();
        self.join.candidates = CibCandidates::default();
        self.join.have_cib = false;
        self.join.is_own_outdated = false;
        self.join.has_mixed_requests = false;
        *self.cx.dc_name = None;
        let peers = self.cx.group.peers().iter().filter(|peer| peer.is_active());
        let active: Vec<(NodeId, String)> =
            peers.filter_map(|peer| Some((peer.id, peer.name.clone()?))).collect();
        for (id, name) in active {
            self.offer(id, &name);
        }
        self.join.offered_ring = self.cx.quorum.ring;
        let text = format!(
            "Waiting on join requests from {} outstanding nodes | join-{}",
            self.nodes.count(Phase::Welcomed),
            self.join.id
        );
        self.cx.log(Priority::Info, text);
    }

    fn offer(&mut self, id: NodeId, name: &str) {
        let mut offer = self.cx.request("join_offer", Some(name), "crmd", "dc", None);
        offer.set("join_id", self.join.id.to_string());
        offer.set("dc-leaving", if self.cx.flags.shutdown { "true" } else { "false" });
        offer.set("crm_feature_set", self.cx.feature_set.current().to_string());
        if self.engine.in_transition() {
            self.join.quorum_history.write_offer(&mut offer);
        }
        let text = format!("Sending join-{} offer to {name}", self.join.id);
        self.cx.log(Priority::Info, text);
        self.cx.send_peer(Some(name), &offer);
        self.nodes.join_step(id, JoinStep::Offered);
    }

    /// Sends an offer to the sender of `message` and to the DC itself. Without a message, sends one
    /// to every active node that is not in the round yet.
    pub fn offer_one(&mut self, message: Option<&Element>) {
        self.join.offered_ring = self.cx.quorum.ring;
        let announced = message.filter(|m| m.has("crm_task"));
        let Some(message) = announced else {
            let new: Vec<(NodeId, String)> = self
                .cx
                .group
                .peers()
                .iter()
                .filter(|peer| peer.is_active() && self.nodes.phase(peer.id) == Phase::None)
                .filter_map(|peer| Some((peer.id, peer.name.clone()?)))
                .collect();
            for (id, name) in new {
                self.offer(id, &name);
            }
            self.engine().abort("Node join");
            self.check_state("do_dc_join_offer_one");
            return;
        };
        let from = message.get("src").unwrap_or("").to_owned();
        let Some(peer) = self.cx.group.peers().by_name(&from) else {
            self.cx.log(
                Priority::Warning,
                format!(
                    "Cannot send a join offer to unknown node {from:?}; ignoring its announcement. \
                     Check that the nodelist in corosync.conf is the same on all nodes"
                ),
            );
            return;
        };
        let (id, active) = (peer.id, peer.is_active());
        self.nodes.join_step(id, JoinStep::Announced);
        if active {
            self.offer(id, &from);
        }
        if !self.cx.is_own(&from) {
            let (own, name) = (self.cx.group.own_id(), self.cx.own_name().to_owned());
            self.offer(own, &name);
        }
        self.engine().abort("Node join");
    }

    fn message_join_id(message: &Element) -> u32 {
        message.get("join_id").and_then(|text| text.parse().ok()).unwrap_or(0)
    }

    pub fn process_request(&mut self, message: &Element) {
        let from = message.get("src").unwrap_or("").to_owned();
        let join_id = Self::message_join_id(message);
        let Some(peer) = self.cx.group.peers().by_name(&from) else { return };
        let (id, active) = (peer.id, peer.is_active());
        if join_id != self.join.id {
            let text = format!(
                "Ignoring join-{join_id} request from {from}: current is join-{}",
                self.join.id
            );
            self.cx.log(Priority::Info, text);
            self.check_state("do_dc_join_filter_offer");
            return;
        }
        if self.cx.feature_set.locks_out(id) {
            let text = format!(
                "All nodes must rejoin: {from} only supports a feature set older than {}",
                self.cx.feature_set.current()
            );
            self.cx.log(Priority::Notice, text);
            self.cx.fsm.queue_input_first(
                FsmInput::Election,
                Cause::Internal,
                "do_dc_join_filter_offer",
            );
            return;
        }
        let data = envelope::data(message).cloned();
        let set = self.cx.feature_set.current();
        let refusal = if !active {
            Some("the node is not an active cluster member".to_owned())
        } else if data.is_none() {
            Some("the request has no CIB version. Report this as a bug".to_owned())
        } else if !FeatureSet::of(message).is_some_and(|joiner| joiner.can_join(set)) {
            let theirs = message.get("crm_feature_set").unwrap_or("");
            Some(format!(
                "its feature set {theirs:?} is not compatible with the cluster's ({set}). Install \
                 a version on that node that supports {set}"
            ))
        } else if self.nodes.sync_failed(id) {
            Some(
                "an earlier attempt to sync the CIB from that node failed. Check the log of \
                 pacemaker-based, then restart pacemaker on that node"
                    .to_owned(),
            )
        } else {
            None
        };
        if let Some(reason) = refusal {
            self.cx.log(
                Priority::Error,
                format!("Rejecting join-{join_id} request from {from}: {reason}"),
            );
            self.nodes.join_step(id, JoinStep::Rejected);
        } else {
            if let Some(version) = &data {
                self.join.candidates.add(&from, message, version);
                self.join.is_own_outdated = self.join.have_cib && !self.cx.is_own(&from);
            }
            self.nodes.join_step(id, JoinStep::Accepted);
            self.cx.log(Priority::Info, format!("Accepting join-{join_id} request from {from}"));
        }
        self.check_state("do_dc_join_filter_offer");
    }

    /// Advances the state machine if the current join step is complete.
    pub fn check_state(&mut self, origin: &'static str) {
        if !self.cx.flags.is_dc {
            return;
        }
        let state = self.cx.fsm.state();
        if self.cx.quorum.ring != self.join.offered_ring {
            if self.join.rejoined_ring != self.cx.quorum.ring
                && matches!(state, State::Integration | State::FinalizeJoin)
            {
                self.join.rejoined_ring = self.cx.quorum.ring;
                self.cx.fsm.queue_input_first(FsmInput::NodeJoin, Cause::Internal, origin);
            }
            return;
        }
        if state == State::Integration {
            if self.nodes.count(Phase::Welcomed) == 0 {
                self.cx.fsm.queue_input(FsmInput::Integrated, Cause::Internal, origin);
            }
        } else if state == State::FinalizeJoin
            && self.join.have_cib
            && [Phase::Welcomed, Phase::Integrated, Phase::Finalized]
                .into_iter()
                .all(|phase| self.nodes.count(phase) == 0)
        {
            self.cx.fsm.queue_input(FsmInput::Finalized, Cause::Internal, origin);
        }
    }

    /// Chooses the CIB to keep and starts distributing it, once all offers are answered.
    pub fn finalize(&mut self) {
        if self.cx.fsm.state() != State::FinalizeJoin || self.nodes.count(Phase::Welcomed) > 0 {
            return;
        }
        if self.nodes.count(Phase::Integrated) == 0 {
            self.check_state("do_dc_join_finalize");
            return;
        }
        // A pending update would overtake the distributed CIB, which all nodes would then reject as
        // outdated.
        let is_busy =
            self.engine.in_transition() && !self.engine.awaits_only_slow_actions(&self.cx);
        if is_busy || self.cx.out.n_cib_writes() > 0 {
            self.cx.stall(Action::DcJoinFinalize);
            return;
        }
        // Only an acknowledgement shows a node that its CIB is current. Those that have joined
        // before that was known need another.
        let history = &self.join.quorum_history;
        let learns_more = history.quorum_rank() != QuorumRank::Member
            || !history.is_proven() && self.compared_nodes().is_none();
        if self.nodes.count(Phase::Confirmed) > 0 && self.cx.quorum.is_quorate && learns_more {
            return self.cx.fsm.queue_input_first(
                FsmInput::Election,
                Cause::Internal,
                "do_dc_join_finalize",
            );
        }
        if self.join.is_own_outdated {
            self.cx.out.cib(CibCall::JoinCompare { join_id: self.join.id }, CibRequest::whole());
            return;
        }
        self.join.candidates.retain(|node| self.cx.group.peers().is_active(node));
        if std::mem::take(&mut self.join.has_mixed_requests)
            && self.join.repeats < REPEATS_MAX
            && self.join.candidates.differ()
        {
            return self.repeat_offers();
        }
        let own = self.cx.own_name().to_owned();
        let winner = self.join.candidates.winner(&own, &self.join.quorum_history);
        let winner = winner.unwrap_or_else(|| Winner::unknown(own));
        let source = winner.node.clone();
        // A returning node's CIB lacks the members' recent history. Nodes send their history only
        // when they join, so all must rejoin. (In the specification only new nodes join.)
        if !self.cx.is_own(&source) && self.nodes.count(Phase::Confirmed) > 0 {
            self.cx.log(
                Priority::Notice,
                format!("All nodes must rejoin: joining node {source} has the newest CIB"),
            );
            self.cx.fsm.queue_input_first(
                FsmInput::Election,
                Cause::Internal,
                "do_dc_join_finalize",
            );
            return;
        }
        for (node, epoch) in self.join.candidates.discarded(&winner) {
            self.report_discarded(node, epoch, &source);
        }
        let mut changes = Element::new("cib");
        if let Some(epoch) = winner.epoch {
            changes.set("epoch", epoch.to_string());
            self.join.candidates.apply_epoch(&winner);
            let text = format!(
                "Keeping the configuration of {source}: it had quorum, and the nodes with a \
                 higher CIB version did not"
            );
            self.cx.log(Priority::Notice, text);
        }
        // A member may discard a CIB whose feature set is above its own.
        let set = self.cx.feature_set.current();
        if winner.feature_set.is_some_and(|theirs| theirs != set) {
            changes.set("crm_feature_set", set.to_string());
        }
        if changes.attrs().next().is_some() {
            // An update of a single host's CIB gets no reply. The sync request below takes the same
            // path and so arrives after it.
            self.cx.out.cib_without_reply(CibRequest {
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
        self.cx.log(Priority::Notice, text);
        let join_id = self.join.id;
        self.join.winner = Some(winner);
        self.cx.out.cib(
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

    fn repeat_offers(&mut self) {
        self.join.repeats += 1;
        self.cx.log(Priority::Info, "Repeating the join offers: the configuration has changed");
        for peer in self.cx.group.peers().iter() {
            if self.nodes.phase(peer.id) == Phase::Integrated {
                self.nodes.join_step(peer.id, JoinStep::Announced);
            }
        }
        self.cx.fsm.queue_input_first(FsmInput::NodeJoin, Cause::Internal, "do_dc_join_finalize");
    }

    /// Renews the DC's own request, and continues to finalize the join.
    pub fn on_own_cib(&mut self, join_id: u32, cib: Option<&Element>) {
        if join_id != self.join.id || !std::mem::take(&mut self.join.is_own_outdated) {
            return;
        }
        if let Some(cib) = cib {
            let mut request = Element::new("join_request");
            self.join.quorum_history.write_to(&mut request);
            candidates::write_digest(&mut request, cib);
            self.join.candidates.add(self.cx.own_name(), &request, cib);
        }
        self.cx.fsm.queue_actions(Actions::of(&[Action::DcJoinFinalize]), None);
    }

    /// Reports that the configuration of `kept` replaces a different one on `node`.
    fn report_discarded(&mut self, node: String, epoch: u64, kept: &str) {
        // A node that joined earlier in this round has the cluster's configuration by now.
        let id = self.cx.group.peers().by_name(&node).map(|peer| peer.id);
        if id.is_none_or(|id| self.nodes.phase(id) != Phase::Integrated) {
            return;
        }
        let text = format!(
            "Discarding the configuration of {node} (epoch {epoch}), which differs from that of \
             {kept}. Check with `quorate timeline` whether a change has to be repeated"
        );
        self.cx.log(Priority::Warning, text);
        self.operations().set_attribute(&node, DISCARDED_ATTRIBUTE, Some(&epoch.to_string()));
        self.cx.out.push(Output::Discarded { node, epoch, kept: kept.to_owned() });
    }

    /// Acknowledges the accepted requests once the chosen CIB has been distributed.
    pub fn on_sync_reply(&mut self, join_id: u32, rc: i32) {
        if join_id != self.join.id {
            return;
        }
        if rc != 0 {
            let text = format!(
                "Could not sync CIB for join-{join_id}: {}; starting a new join round",
                ResultCode::from_wire(rc)
            );
            self.cx.log(Priority::Error, text);
            // A CIB that was merely outdated is retried in the next round.
            let source = self.join.winner.as_ref().map(|winner| winner.node.clone());
            let source =
                source.filter(|node| rc != ResultCode::OLD_DATA.wire() && !self.cx.is_own(node));
            if let Some(id) = source.and_then(|node| Some(self.cx.group.peers().by_name(&node)?.id))
            {
                self.nodes.join_step(id, JoinStep::SyncFailed);
            }
            self.cx.fsm.queue_input_first(
                FsmInput::ElectionDc,
                Cause::Internal,
                "finalize_sync_callback",
            );
            return;
        }
        if !self.cx.flags.is_dc || self.cx.fsm.state() != State::FinalizeJoin {
            return;
        }
        self.join.have_cib = true;
        (self.join.has_mixed_requests, self.join.repeats) = (false, 0);
        let integrated: Vec<(NodeId, String, bool)> = self
            .cx
            .group
            .peers()
            .iter()
            .filter(|peer| self.nodes.phase(peer.id) == Phase::Integrated)
            .filter_map(|peer| Some((peer.id, peer.name.clone()?, peer.is_active())))
            .collect();
        for (id, name, active) in integrated {
            let node = Element::new("node").with("id", id.to_string()).with("uname", name.as_str());
            let nodes = Element::new("nodes").with_child(node);
            self.cx.out.cib_modify(
                CibCall::Plain("node entry"),
                "nodes",
                cib_option::CAN_CREATE,
                nodes,
            );
            if !active {
                self.nodes.join_step(id, JoinStep::Missed);
                continue;
            }
            let mut ack = self.cx.request("join_ack_nack", Some(&name), "crmd", "dc", None);
            ack.set("join_id", join_id.to_string());
            ack.set("dc-leaving", if self.cx.flags.shutdown { "true" } else { "false" });
            ack.set("join_ack_nack", "true");
            if let Some(winner) = &self.join.winner {
                let compared = self.compared_nodes().filter(|_| !winner.is_proven);
                winner.record.write_ack(&mut ack, compared.as_deref());
            }
            self.operations().add_remote_hosts(&mut ack);
            self.cx
                .log(Priority::Info, format!("Acknowledging join-{join_id} request from {name}"));
            self.cx.send_peer(Some(&name), &ack);
            self.nodes.join_step(id, JoinStep::Acknowledged);
        }
        self.send_nacks(join_id);
        self.check_state("finalize_sync_callback");
    }

    /// Sends the rejection to those rejected nodes that support it, so that they stay down instead
    /// of retrying.
    fn send_nacks(&mut self, join_id: u32) {
        let refused: Vec<String> = self
            .cx
            .group
            .peers()
            .iter()
            .filter(|peer| self.nodes.phase(peer.id) == Phase::Nack && peer.is_active())
            .filter(|peer| self.cx.feature_set.expects_nack(peer.id))
            .filter_map(|peer| peer.name.clone())
            .collect();
        for name in refused {
            let mut nack = self.cx.request("join_ack_nack", Some(&name), "crmd", "dc", None);
            nack.set("join_id", join_id.to_string());
            nack.set("dc-leaving", if self.cx.flags.shutdown { "true" } else { "false" });
            nack.set("join_ack_nack", "false");
            self.cx.send_peer(Some(&name), &nack);
        }
    }

    pub fn process_confirm(&mut self, message: &Element) {
        if message.get("crm_task") != Some("join_confirm") {
            return;
        }
        let from = message.get("src").unwrap_or("").to_owned();
        let Some(id) = self.cx.group.peers().by_name(&from).map(|peer| peer.id) else { return };
        if self.nodes.phase(id) != Phase::Finalized {
            let text = format!(
                "Ignoring out-of-sequence join-{} confirmation from {from} (currently {})",
                self.join.id,
                format!("{:?}", self.nodes.phase(id)).to_lowercase()
            );
            self.cx.log(Priority::Info, text);
            return;
        }
        let join_id = Self::message_join_id(message);
        if join_id != self.join.id {
            self.nodes.join_step(id, JoinStep::Outdated);
            return;
        }
        self.nodes.join_step(id, JoinStep::Confirmed);
        self.cx.log(
            Priority::Info,
            format!("Updating node state to member for {from} | join-{join_id}"),
        );
        let xpath = if self.cx.options.shutdown_lock {
            format!(
                "/cib/status/node_state[@uname='{from}']//lrm_rsc_op|/cib/status/node_state[@uname='{from}']\
                 //lrm_resource[not(@shutdown-lock)]"
            )
        } else {
            format!("/cib/status/node_state[@uname='{from}']/lrm")
        };
        self.operations().delete_state("operation history", xpath, cib_option::SCOPE_LOCAL);
        let state = if self.cx.is_own(&from) {
            Some(self.own_node_state("do_dc_join_ack"))
        } else {
            envelope::data(message).cloned()
        };
        let Some(state) = state else { return };
        let status = Element::new("status").with_child(state);
        self.cx.out.cib_modify(
            CibCall::JoinConfirmed { join_id },
            "status",
            cib_option::SCOPE_LOCAL | cib_option::CAN_CREATE,
            status,
        );
    }

    /// Before scheduling, repeats the round if it does not match the membership.
    pub fn check_confirmed(&mut self) {
        let n_active = self.cx.group.peers().n_active();
        let n_confirmed = self.nodes.count(Phase::Confirmed);
        let n_finalized = self.nodes.count(Phase::Finalized);
        if n_finalized > 0 {
            let text = format!("{n_finalized} cluster nodes failed to confirm their join");
            self.cx.log(Priority::Error, text);
        }
        if n_confirmed > n_active {
            let text = format!(
                "{n_confirmed} nodes confirmed their join, but only {n_active} are active; \
                 starting a new election"
            );
            self.cx.log(Priority::Warning, text);
            self.cx.fsm.queue_input(FsmInput::Election, Cause::Internal, "do_state_transition");
        } else if n_confirmed < n_active && self.cx.quorum.ring != self.join.offered_ring {
            self.cx.fsm.queue_input(FsmInput::NodeJoin, Cause::Internal, "do_state_transition");
        }
    }
}
