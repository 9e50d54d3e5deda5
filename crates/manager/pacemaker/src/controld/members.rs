//! Cluster membership. This file passes node events and quorum changes on to the other parts of the
//! controller, and writes node state to the CIB. [`nodes`](super::nodes) decides what a change
//! means.
//!
//! [`join`] is the join protocol, and [`feature_set`] negotiates the feature set.
//!
//! Source: `spec/pacemaker-cluster.md` §4.7.

pub(super) mod feature_set;
pub(super) mod join;
pub(super) mod quorum;

use std::collections::BTreeMap;

use base::NodeId;
use base::log::Priority;
use cib::presence::MembershipAttr;
use xml::Element;

use super::core::Controller;
use super::fsm::{Action, Actions, Cause, FsmInput, State};
use super::nodes::events::{Circumstances, GRACE, NodeEvent, PresenceChange};
use super::nodes::node_state::StateFields;
use super::outbox::CibCall;
use super::output::{Output, Service, cib_option};
use crate::alerts;
use crate::cluster::peers::{Change, Peer, PeerChange, State as PeerState};

/// The origin that logs and the CIB show for inputs and updates caused by node events.
const ORIGIN: &str = "peer_update_callback";

impl Controller {
    /// Handles the changes that the controller itself has made to the peer cache.
    pub(super) fn handle_peer_changes(&mut self) {
        for change in self.group.peers_mut().take_changes() {
            self.peer_changed(&change);
        }
    }

    pub(super) fn peer_changed(&mut self, change: &PeerChange) {
        let peer = &change.peer;
        self.flags.peer_data = true;
        if !peer.online {
            self.feature_set.left(peer.id);
        }
        let circumstances = self.circumstances(peer);
        for event in self.nodes.peer_changed(self.now, change, circumstances) {
            match event {
                NodeEvent::Active { has_returned } => {
                    if has_returned {
                        self.fencing.note_target_returned(peer.label());
                    }
                    self.fencing.cancel_retry(peer.label());
                    // On a lossy ring, `dc-deadtime` may end before this controller can vote.
                    if has_returned && circumstances.is_own && self.fsm.state() == State::Election {
                        self.fsm.queue_actions(Actions::of(&[Action::ElectionVote]), None);
                    }
                }
                NodeEvent::RingChanged { was } => self.on_ring_changed(peer, was),
                NodeEvent::ControllerChanged { node_left } => {
                    self.on_controller_changed(peer, node_left, circumstances);
                }
                NodeEvent::RestartsEnded => self.engine().on_wait_ended(),
                NodeEvent::PresenceChanged(presence) => {
                    if presence != PresenceChange::Appeared {
                        self.expect_dc();
                    }
                    self.on_presence_changed(
                        peer,
                        presence,
                        matches!(change.what, Change::State(_)),
                    );
                    self.engine.request_pass();
                }
            }
        }
    }

    /// Treats nodes as lost if their controller did not restart in time.
    pub(super) fn expire_grace_periods(&mut self) {
        for id in self.nodes.overdue(self.now.mono) {
            if self.nodes.end_grace(id) {
                self.engine().on_wait_ended();
            }
            if let Some(peer) = self.group.peers().get(id).filter(|peer| !peer.online).cloned() {
                let circumstances = self.circumstances(&peer);
                let presence = self.nodes.departed(&peer, circumstances);
                self.on_presence_changed(&peer, presence, false);
            }
        }
    }

    fn circumstances(&self, peer: &Peer) -> Circumstances {
        Circumstances {
            is_dc: self.flags.is_dc,
            is_stopping: !self.connections.has(Service::Cib) || self.fsm.state() == State::Stopping,
            is_own: self.is_own(peer.label()),
            down_action: self.engine.down_action(&peer.uuid()),
        }
    }

    fn on_ring_changed(&mut self, peer: &Peer, was: Option<PeerState>) {
        let name = peer.label();
        let now = peer.state.map_or("unset", PeerState::as_str);
        let was = was.map_or("unset", PeerState::as_str);
        let text = format!("Node {name} state is now {now} | nodeid={} previous={was}", peer.id);
        self.out.log(Priority::Notice, text);
        self.cx().alert(&alerts::Event::Node { name, id: peer.id.0, state: now });
        if peer.state == Some(PeerState::Member) {
            return;
        }
        self.operations().on_connection_host_lost(name);
        self.election.remove_voter(name);
        let dc = self.dc_name.as_deref();
        if dc == Some(name) {
            self.election.clear_dampening();
        }
        if self.connections.has(Service::Cib)
            && (self.flags.is_dc || dc.is_none_or(|dc| dc == name))
        {
            self.delete_transient_attributes(name, cib_option::SCOPE_LOCAL);
        }
    }

    /// Handles the start or exit of a node's controller.
    ///
    /// If only the controller exited, the node's attributes are kept: its attribute manager would
    /// not rewrite them. (Pacemaker deletes them anyway, including promotion scores, which moves
    /// roles.)
    fn on_controller_changed(&mut self, peer: &Peer, node_left: bool, local: Circumstances) {
        let name = peer.label();
        if !peer.online {
            self.election.remove_voter(name);
            // An election may have waited only for this controller.
            self.fsm.queue_actions(Actions::of(&[Action::ElectionCheck]), None);
        } else if !local.is_dc && !local.is_own {
            let hello = self.cx().request("hello", Some(name), "crmd", "crmd", None);
            self.cx().send_peer(Some(name), &hello);
        }
        if local.is_stopping {
            return;
        }
        if local.is_own && !peer.online {
            self.out.log(
                Priority::Error,
                "This controller is no longer in the controllers' process group; exiting. Check \
                 `journalctl -u corosync`",
            );
            self.fsm.queue_input(FsmInput::Error, Cause::Callback, ORIGIN);
        } else if self.dc_name.as_deref() == Some(name) && !peer.is_active() {
            self.out.log(Priority::Notice, format!("Our peer on the DC ({name}) is dead"));
            // An election lost to a dead node must not affect the next one.
            self.election.clear_dampening();
            self.fsm.queue_input(FsmInput::Election, Cause::Callback, ORIGIN);
            if node_left {
                self.delete_transient_attributes(name, cib_option::SCOPE_LOCAL);
            }
        } else if local.is_dc || self.dc_name.is_none() || self.dc_is_leaving() {
            if peer.online {
                self.fencing().start_history_timer();
            } else if node_left {
                self.delete_transient_attributes(name, cib_option::SCOPE_LOCAL);
            }
        }
    }

    fn dc_is_leaving(&self) -> bool {
        self.dc_name
            .as_deref()
            .and_then(|dc| self.group.peers().by_name(dc))
            .is_some_and(|peer| self.nodes.is_leaving(peer.id))
    }

    /// Updates the join round, the transition and the node's state in the CIB.
    fn on_presence_changed(&mut self, peer: &Peer, presence: PresenceChange, ring_changed: bool) {
        self.apply_presence_change(peer, presence, ring_changed);
        // Whatever the reason, no controller will report the results of the node's actions.
        if presence != PresenceChange::Appeared {
            self.engine().fail_incompletable(&peer.uuid(), peer.label());
        }
    }

    fn apply_presence_change(&mut self, peer: &Peer, presence: PresenceChange, ring_changed: bool) {
        let name = peer.label();
        let mut fields =
            StateFields { cluster: ring_changed, peer: true, ..StateFields::default() };
        match presence {
            PresenceChange::Restarting => {
                let text =
                    format!("Controller of {name} exited; waiting {GRACE:?} for it to restart");
                self.out.log(Priority::Warning, text);
                return self.join().check_state(ORIGIN);
            }
            _ if !self.flags.is_dc => return,
            PresenceChange::Appeared if peer.is_active() => {
                self.fsm.queue_input_first(FsmInput::NodeJoin, Cause::Internal, ORIGIN);
            }
            // The scheduler's plan says when `node-pending-timeout` ends.
            PresenceChange::Appeared if self.options.has_pending_timeout => {
                self.engine().abort("Node pending");
            }
            PresenceChange::Appeared | PresenceChange::AwaitsFencing => {}
            PresenceChange::ShutDown { completes } => {
                (fields.join, fields.expected) = (true, true);
                if !peer.online {
                    self.join().check_state(ORIGIN);
                }
                if let Some(action) = completes {
                    self.out.log(Priority::Notice, format!("Shutdown of {name} is complete"));
                    self.engine.confirm_action(action);
                }
            }
            PresenceChange::Fenced => {
                self.out.log(Priority::Info, format!("{name} left because it was fenced"));
                (fields.join, fields.expected) = (true, true);
                self.join().check_state(ORIGIN);
                // Its engine may have returned first, so that starts wait for its probes.
                self.engine().plan_without_abort("Node left");
            }
            PresenceChange::Failed => {
                let text = format!("Stonith/shutdown of node {name} was not expected");
                self.out.log(Priority::Warning, text);
                fields.join = true;
                self.join().check_state(ORIGIN);
                self.engine().abort("Node failure");
            }
        }
        if let Some(state) = self.nodes.node_state(peer, fields, self.feature_set.current(), ORIGIN)
        {
            let status = Element::new("status").with_child(state);
            let options = cib_option::CAN_CREATE;
            self.out.cib_modify(CibCall::Plain("node state"), "status", options, status);
        }
        if self.nodes.is_unknown(peer) {
            self.forget_unless_joined(peer.id);
        }
    }

    /// The scheduler takes a lost node without `expected` for one that was shut down. Without its
    /// `<node_state>` it is unseen, and `startup-fencing` applies.
    fn forget_unless_joined(&mut self, id: NodeId) {
        let xpath = format!("/cib/status/node_state[@id='{id}'][not(@expected)]");
        self.operations().delete_state("unknown node's state", xpath, 0);
    }

    fn delete_transient_attributes(&mut self, name: &str, options: u32) {
        let xpath = format!("/cib/status/node_state[@uname='{name}']/transient_attributes");
        self.operations().delete_state("transient attributes", xpath, options);
    }

    // --- quorum -------------------------------------------------------------------------------

    pub(super) fn on_quorum(&mut self, quorate: bool, ring_id: u64, members: &[NodeId]) {
        let was = self.quorum.is_quorate;
        self.quorum.is_quorate = quorate;
        self.join().on_quorum(ring_id, quorate, members);
        if quorate {
            self.fencing.on_quorum_gained();
        }
        if quorate != was {
            let text = if quorate { "Quorum acquired" } else { "Quorum lost" };
            let priority = if quorate { Priority::Notice } else { Priority::Warning };
            let text = format!("{text} | membership={ring_id} members={}", members.len());
            self.out.log(priority, text);
        }
        let is_new = |id: &NodeId| {
            self.group.peers().get(*id).is_none_or(|peer| peer.state != Some(PeerState::Member))
        };
        let has_grown = members.iter().any(is_new);
        let names = self.group.names().clone();
        for id in members {
            let name = names.get(id).cloned();
            self.group.peers_mut().ensure(*id, name.as_deref());
        }
        if !self.group.peers_mut().set_members(ring_id, members) {
            self.update_quorum();
            return;
        }
        self.handle_peer_changes();
        self.update_quorum();
        self.quorum.ring = ring_id;
        self.nodes.ring_changed(self.group.peers());
        let peers = self.group.peers().iter().filter(|peer| !peer.is_active());
        let inactive: Vec<(NodeId, String)> =
            peers.filter_map(|peer| Some((peer.id, peer.name.clone()?))).collect();
        for (id, name) in inactive {
            if self.is_own(&name) {
                // The group may report this controller's own join after the ring.
                if self.flags.started && !members.contains(&id) {
                    self.out.log(Priority::Error, "We're not part of the cluster anymore");
                    self.fsm.queue_input(FsmInput::Error, Cause::Internal, "check_dead_member");
                }
            } else if !self.flags.is_dc && self.dc_name.as_deref() == Some(name.as_str()) {
                self.out.log(Priority::Warning, format!("Our DC node ({name}) left the cluster"));
                self.fsm.queue_input(FsmInput::Election, Cause::Internal, "check_dead_member");
            }
            if self.flags.is_dc {
                self.engine().fail_incompletable(&id.to_string(), &name);
            }
        }
        if matches!(self.fsm.state(), State::Integration | State::FinalizeJoin) {
            self.join().check_state("post_cache_update");
        }
        self.flags.membership = true;
        if self.flags.is_dc {
            let fields = StateFields { join: false, ..StateFields::ALL };
            self.populate_status(fields, "post_cache_update");
        }
        self.fsm.queue_actions(Actions::of(&[Action::ElectionCheck]), None);
        let from = if self.flags.is_dc { "dc" } else { "crmd" };
        let noop = self.cx().request("noop", None, "crmd", from, None);
        if has_grown && self.flags.is_dc {
            self.quorum.barrier = noop.get("reference").map(str::to_owned);
        }
        self.cx().send_peer(None, &noop);
    }

    fn update_quorum(&mut self) {
        if self.quorum.is_quorate {
            self.quorum.ever_quorate = true;
        } else if self.quorum.ever_quorate
            && self.options.suicide_without_quorum
            && self.setup.have_watchdog
        {
            self.out.push(Output::Panic("quorum lost, no-quorum-policy=suicide"));
        }
        self.write_quorum_for_sbd();
        self.write_quorum(false);
    }

    /// sbd reads the quorum from the CIB, and the other partition counts on its reset. So a loss
    /// must not wait for a DC, which may hang or have yet to be elected.
    fn write_quorum_for_sbd(&mut self) {
        // A DC without heartbeats also lacks `correct_quorum`.
        let dc = self.dc_name.as_deref().and_then(|name| self.group.peers().by_name(name));
        let is_unsafe = dc.is_some_and(|dc| dc.is_active() && !self.heartbeats.come_from(dc.id));
        let may_have_had_it = self.quorum.ever_quorate || self.setup.respawned;
        let is_lost = self.setup.have_watchdog && may_have_had_it && !self.quorum.is_quorate;
        let was_lost = std::mem::replace(&mut self.quorum.is_loss_written, is_lost);
        if (is_lost || was_lost) && !self.flags.is_dc && !is_unsafe {
            let cib = Element::new("cib").with("have-quorum", if is_lost { "0" } else { "1" });
            self.out.cib_modify(CibCall::Plain("quorum"), "cib", 0, cib);
        }
    }

    /// On the DC, corrects what another member has written for sbd. One node that lacks the witness's
    /// vote must not have all nodes reset.
    pub(super) fn correct_quorum(&mut self, patch: &Element) {
        let Some(written) = self.quorum.written else { return };
        let contradicts = |change: ::cib::patch::Change<'_>| {
            let mut attrs = change.raw.child("change-list").into_iter().flat_map(Element::children);
            attrs.any(|it| it.get("name") == Some("have-quorum"))
                && change.element.is_some_and(|cib| {
                    cib.get("have-quorum") == Some(if written { "0" } else { "1" })
                        && cib.get("dc-uuid") == Some(&self.group.own_id().to_string())
                })
        };
        if ::cib::patch::changes(patch).find(|it| it.path == "/cib").is_some_and(contradicts) {
            self.write_quorum(true);
        }
    }

    /// On the DC, writes the quorum state to the CIB if it changed or `force` is set.
    pub(super) fn write_quorum(&mut self, force: bool) {
        if !self.flags.is_dc {
            self.quorum.written = None;
            return;
        }
        if !force && self.quorum.written == Some(self.quorum.is_quorate) {
            return;
        }
        let changed = self.quorum.written.is_some_and(|was| was != self.quorum.is_quorate);
        self.quorum.written = Some(self.quorum.is_quorate);
        let cib = Element::new("cib")
            .with("have-quorum", if self.quorum.is_quorate { "1" } else { "0" })
            .with("dc-uuid", self.group.own_id().to_string());
        self.out.cib_modify(CibCall::Plain("quorum"), "cib", 0, cib);
        if changed && self.quorum.is_quorate {
            self.engine.on_quorum_gained(self.now.mono);
        } else if changed {
            self.engine().abort("Quorum lost");
        }
    }

    // --- nodes in the CIB ---------------------------------------------------------------------

    /// Writes the CIB's node list from Corosync's configuration and the peer cache.
    pub(super) fn populate_nodes(&mut self) {
        let mut nodes = Element::new("nodes");
        let mut all: BTreeMap<NodeId, String> = self.group.names().clone();
        for peer in self.group.peers().iter() {
            if let Some(name) = &peer.name {
                all.insert(peer.id, name.clone());
            }
        }
        for (id, name) in all {
            nodes.push(Element::new("node").with("id", id.to_string()).with("uname", name));
        }
        if !nodes.is_leaf() {
            let options = cib_option::SCOPE_LOCAL;
            self.out.cib_modify(CibCall::Plain("node list"), "nodes", options, nodes);
        }
    }

    /// Marks nodes as lost that are members in the CIB but not in the ring. This happens when no
    /// controller saw the loss: the DC's host died, and all other controllers restarted before one
    /// took over. Corrects both the scheduler's input and the CIB.
    pub(super) fn correct_members(&mut self, cib: &mut Element) {
        let states = cib.child_mut("status").into_iter().flat_map(Element::children_mut);
        let mut lost = Vec::new();
        for state in states.filter(|state| is_listed_as_member(state)) {
            let id = state.id().and_then(|id| id.parse::<NodeId>().ok());
            let peer = id.and_then(|id| self.group.peers().get(id));
            let is_here = peer.is_some_and(|p| p.online || p.state == Some(PeerState::Member));
            let (Some(id), false) = (id, is_here) else { continue };
            self.set_absent(state);
            state.set("join", "down");
            lost.push((id, state.get("uname").unwrap_or("").to_owned()));
        }
        if let Some(status) = cib.child_mut("status") {
            let is_lost = |id: &str| lost.iter().any(|it| it.0.to_string() == id);
            status.retain_children(|it| it.has("expected") || !it.id().is_some_and(is_lost));
        }
        for (id, name) in lost {
            let text = format!(
                "Marking node {name} as lost: it is a member in the CIB but not in Corosync"
            );
            self.out.log(Priority::Warning, text);
            self.nodes.lost(self.now.mono, id);
            let mut state =
                Element::new("node_state").with("id", id.to_string()).with("uname", name.as_str());
            self.set_absent(&mut state);
            state.set("join", "down");
            state.set("crm-debug-origin", "correct_members");
            let status = Element::new("status").with_child(state);
            self.out.cib_modify(CibCall::Plain("lost node"), "status", 0, status);
            self.delete_transient_attributes(&name, 0);
            self.forget_unless_joined(id);
        }
    }

    /// Writes into a scheduler input since when each member has been without a controller, for
    /// `node-pending-timeout`. Most feature sets allow no times in the CIB itself.
    pub(super) fn date_pending_nodes(&self, cib: &mut Element) {
        if !self.options.has_pending_timeout {
            return;
        }
        let states = cib.child_mut("status").into_iter().flat_map(Element::children_mut);
        for state in states.filter(|state| is_listed_as_member(state)) {
            let id = state.id().and_then(|id| id.parse().ok());
            if let Some(since) = id.and_then(|id| self.nodes.pending_since(id)) {
                let waited = self.now.mono.since(since).as_secs();
                let joined = self.now.unix_seconds.saturating_sub_unsigned(waited).max(1);
                state.set(MembershipAttr::Ring.attribute(), joined.to_string());
            }
        }
    }

    /// Marks a `<node_state>` as neither in the ring nor in the controllers' CPG.
    fn set_absent(&self, state: &mut Element) {
        for place in [MembershipAttr::Ring, MembershipAttr::Controllers] {
            state.set(place.attribute(), place.value(self.feature_set.current(), None));
        }
    }

    /// Writes the state of all nodes, except unknown ones and those whose controller is restarting.
    pub(super) fn populate_status(&mut self, fields: StateFields, origin: &'static str) {
        let mut status = Element::new("status");
        let is_known =
            |peer: &&Peer| !self.nodes.is_restarting(peer.id) && !self.nodes.is_unknown(peer);
        for peer in self.group.peers().iter().filter(is_known) {
            if let Some(state) =
                self.nodes.node_state(peer, fields, self.feature_set.current(), origin)
            {
                status.push(state);
            }
        }
        if !status.is_leaf() {
            self.out.cib_modify(
                CibCall::Plain("node states"),
                "status",
                cib_option::CAN_CREATE,
                status,
            );
        }
    }
}

/// Whether a `<node_state>` describes a cluster node that is in the ring.
fn is_listed_as_member(state: &Element) -> bool {
    state.name() == "node_state"
        && state.get("remote_node") != Some("true")
        && MembershipAttr::Ring.is_member(state)
}
