//! Handles membership and quorum changes and writes node state to the CIB.
//!
//! Source: `spec/pacemaker-cluster.md` §4.7.

use base::NodeId;
use base::log::Priority;
use cib::presence::MembershipAttr;
use xml::Element;

use crate::alerts;
use crate::cluster::peers::{Change, Peer, PeerChange, State as PeerState};
use crate::controld::core::{CibCall, Controller};
use crate::controld::fsm::{Action, Actions, Cause, FsmInput, State};
use crate::controld::nodes::{Expected, Phase};
use crate::controld::output::{Output, Service, cib_option};
use crate::controld::transition::graph::{Completion, INFINITY};
use crate::controld::transition::planning::Blocker;

/// Selects the `<node_state>` attributes to write: `in_ccm`, `crmd`, `join` and `expected`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(in crate::controld) struct StateFields {
    pub cluster: bool,
    pub peer: bool,
    pub join: bool,
    pub expected: bool,
}

impl StateFields {
    pub(in crate::controld) const ALL: StateFields =
        StateFields { cluster: true, peer: true, join: true, expected: true };
}

/// How long a member has to restart its controller. Pacemaker's controller announces itself after
/// about 1 s, Quorate's after 0.1 s.
const GRACE: std::time::Duration = std::time::Duration::from_millis(2000);

impl Controller {
    /// Builds a peer's `<node_state>`; `None` if its name or state is unknown.
    pub(in crate::controld) fn node_state(
        &self,
        peer: &Peer,
        fields: StateFields,
        origin: &str,
    ) -> Option<Element> {
        let state = peer.state?;
        let name = peer.name.as_deref()?;
        let mut xml = Element::new("node_state").with("id", peer.uuid()).with("uname", name);
        if fields.cluster {
            let since =
                (state == PeerState::Member).then(|| self.membership_times.in_ring(peer.id));
            xml.set("in_ccm", MembershipAttr::Ring.value(self.feature_set.current(), since));
        }
        if fields.peer {
            let since = peer.online.then(|| self.membership_times.in_group(peer.id));
            xml.set("crmd", MembershipAttr::Controllers.value(self.feature_set.current(), since));
        }
        if fields.join {
            let joined = self.nodes.phase(peer.id) > Phase::None;
            xml.set("join", if joined { "member" } else { "down" });
        }
        if fields.expected
            && let Some(expected) = self.nodes.expected(peer.id)
        {
            xml.set("expected", expected.as_str());
        }
        xml.set("crm-debug-origin", origin);
        Some(xml)
    }

    fn write_node_state(&mut self, peer: &Peer, fields: StateFields, origin: &'static str) {
        let Some(state) = self.node_state(peer, fields, origin) else { return };
        let status = Element::new("status").with_child(state);
        let options = cib_option::CAN_CREATE;
        self.cib_modify(CibCall::Plain("node state"), "status", options, status);
    }

    pub(in crate::controld) fn peer_changed(&mut self, change: &PeerChange) {
        let peer = &change.peer;
        self.flags.peer_data = true;
        self.membership_times.changed(self.epoch(), change);
        if !peer.online {
            self.feature_set.left(peer.id);
            self.nodes.set_sync_failed(peer.id, false);
        }
        let Some(name) = peer.name.clone() else { return };
        self.fencing.peer_changed(&mut self.nodes, self.now.mono, change);
        let own = self.is_own(&name);
        if matches!(change.what, Change::Online(_)) && peer.online && !self.flags.is_dc && !own {
            let hello = self.request("hello", Some(&name), "crmd", "crmd", None);
            self.send_peer(Some(&name), &hello);
        }
        let mut fields = StateFields { peer: true, ..StateFields::default() };
        let appeared;
        match change.what {
            Change::Name => return,
            Change::State(was) => {
                let now = peer.state.map_or("unset", PeerState::as_str);
                let was_word = was.map_or("unset", PeerState::as_str);
                self.log(
                    Priority::Notice,
                    format!(
                        "Node {name} state is now {now} | nodeid={} previous={was_word}",
                        peer.id
                    ),
                );
                self.alert(&alerts::Event::Node { name: &name, id: peer.id.0, state: now });
                if peer.state == Some(PeerState::Member) {
                    appeared = true;
                    self.fencing.cancel_cleanup(&name);
                } else {
                    appeared = false;
                    self.on_connection_host_lost(&name);
                    self.election.remove_voter(&name);
                    if self.dc_name.as_deref() == Some(name.as_str()) {
                        self.election.clear_dampening();
                    }
                    let dc = self.dc_name.as_deref();
                    if self.connected.contains(&Service::Cib)
                        && (self.flags.is_dc || dc.is_none_or(|dc| dc == name))
                    {
                        self.delete_transient_attributes(&name, cib_option::SCOPE_LOCAL);
                    }
                }
                fields.cluster = true;
            }
            Change::Online(_) => {
                appeared = peer.online;
                if !appeared {
                    self.election.remove_voter(&name);
                } else if !self.flags.is_dc {
                    // In case this node becomes DC: the peer is expected to be up until it
                    // announces a shutdown or is fenced.
                    self.nodes.set_expected(peer.id, Expected::Member);
                }
                if !self.connected.contains(&Service::Cib) || self.fsm.state() == State::Stopping {
                    return;
                }
                if own && !appeared {
                    self.log(Priority::Error, "We are no longer part of the cluster");
                    self.queue_input(FsmInput::Error, Cause::Callback, "peer_update_callback");
                    return;
                }
                // If only the controller exited, the node's attributes are still valid and its
                // attribute manager would not rewrite them. (Pacemaker deletes them anyway,
                // including promotion scores, which moves roles.)
                let node_left = peer.went_down
                    || peer.state != Some(PeerState::Member)
                    || self.nodes.expected(peer.id) == Some(Expected::Down);
                let was_dc = self.dc_name.as_deref() == Some(name.as_str());
                if was_dc && !peer.is_active() {
                    self.log(Priority::Notice, format!("Our peer on the DC ({name}) is dead"));
                    // An election lost to a dead node must not affect the next one.
                    self.election.clear_dampening();
                    self.queue_input(FsmInput::Election, Cause::Callback, "peer_update_callback");
                    if node_left {
                        self.delete_transient_attributes(&name, cib_option::SCOPE_LOCAL);
                    }
                } else if self.flags.is_dc || self.dc_name.is_none() || self.dc_is_leaving() {
                    if appeared {
                        self.start_fence_history_timer();
                    } else if node_left {
                        self.delete_transient_attributes(&name, cib_option::SCOPE_LOCAL);
                    }
                }
            }
        }
        if peer.online || peer.state != Some(PeerState::Member) {
            self.end_grace(peer.id);
        } else if self.may_restart(peer, change.what) {
            self.log(
                Priority::Warning,
                format!("Controller of {name} exited; waiting {GRACE:?} for it to restart"),
            );
            self.nodes.start_grace(peer.id, self.now.mono + GRACE);
            self.nodes.set_phase(peer.id, Phase::None);
            self.check_join_state("peer_update_callback");
            // The restarted controller will not report the results of pending actions.
            self.fail_incompletable(&peer.uuid(), &name);
            self.pass_requested = true;
            return;
        }
        if self.flags.is_dc {
            self.peer_changed_for_dc(peer, &name, appeared, fields, change.what);
        }
        self.pass_requested = true;
    }

    /// Whether a controller exited unexpectedly on a node that is still a Corosync member.
    /// pacemakerd will restart it and the resources keep running, so immediate recovery or fencing
    /// would only do harm.
    fn may_restart(&self, peer: &Peer, what: Change) -> bool {
        matches!(what, Change::Online(true))
            && peer.state == Some(PeerState::Member)
            && self.nodes.expected(peer.id) != Some(Expected::Down)
            && self.graph.down_action(&peer.uuid()).is_none()
    }

    fn end_grace(&mut self, id: NodeId) {
        if self.nodes.end_grace(id)
            && !self.nodes.any_restarting()
            && self.planning.unblock(Blocker::Controller)
        {
            self.plan_again();
        }
    }

    /// Treats nodes as failed if their controller did not restart in time.
    pub(in crate::controld) fn expire_grace_periods(&mut self) {
        let now = self.now.mono;
        for id in self.nodes.overdue(now) {
            self.end_grace(id);
            let Some(peer) = self.group.peers().get(id).filter(|peer| !peer.online).cloned() else {
                continue;
            };
            if self.flags.is_dc {
                let name = peer.label().to_owned();
                let fields = StateFields { peer: true, ..StateFields::default() };
                self.peer_changed_for_dc(&peer, &name, false, fields, Change::Online(true));
            }
        }
    }

    fn dc_is_leaving(&self) -> bool {
        self.dc_name
            .as_deref()
            .and_then(|dc| self.group.peers().by_name(dc))
            .is_some_and(|peer| self.leaving.contains(&peer.id))
    }

    fn peer_changed_for_dc(
        &mut self,
        peer: &Peer,
        name: &str,
        appeared: bool,
        mut fields: StateFields,
        what: Change,
    ) {
        let member = peer.state == Some(PeerState::Member);
        let alive = match (member, peer.online) {
            (true, true) => 1,
            (false, false) => -1,
            _ => 0,
        };
        if appeared && alive > 0 {
            self.queue_input_first(FsmInput::NodeJoin, Cause::Internal, "peer_update_callback");
        }
        let uuid = peer.uuid();
        let down = self
            .graph
            .down_action(&uuid)
            .map(|action| (action.id, action.task().to_owned(), action.confirmed));
        let lost_process = matches!(what, Change::Online(_)) && !appeared;
        match down {
            Some((_, task, _)) if task == "stonith" => {}
            Some((id, _, confirmed)) if !appeared => {
                fields.join = true;
                fields.expected = true;
                if lost_process || alive < 0 {
                    self.nodes.set_phase(peer.id, Phase::None);
                    self.nodes.set_expected(peer.id, Expected::Down);
                    self.check_join_state("peer_update_callback");
                }
                if alive < 0 && !confirmed {
                    self.log(Priority::Notice, format!("Shutdown of {name} is complete"));
                    self.confirm_action(id);
                }
            }
            Some(_) => {}
            None if !appeared && self.nodes.is_fenced(peer.id) => {
                self.log(Priority::Info, format!("{name} left because it was fenced"));
                fields.join = true;
                fields.expected = true;
                self.nodes.set_phase(peer.id, Phase::None);
                self.check_join_state("peer_update_callback");
                self.fail_incompletable(&uuid, name);
            }
            None if !appeared => {
                let text = format!("Stonith/shutdown of node {name} was not expected");
                self.log(Priority::Warning, text);
                fields.join = true;
                self.nodes.set_phase(peer.id, Phase::None);
                self.check_join_state("peer_update_callback");
                self.abort_transition(INFINITY, Completion::Restart, "Node failure");
                self.fail_incompletable(&uuid, name);
            }
            None => {}
        }
        self.write_node_state(peer, fields, "peer_update_callback");
    }

    /// Fails the actions that a lost node can no longer complete.
    pub(in crate::controld) fn fail_incompletable(&mut self, uuid: &str, name: &str) {
        if self.graph.complete {
            return;
        }
        let by_name: std::collections::BTreeMap<String, String> = self
            .group
            .peers()
            .iter()
            .filter_map(|peer| Some((peer.name.clone()?.to_ascii_lowercase(), peer.uuid())))
            .collect();
        let n =
            self.graph.fail_node(uuid, |router| by_name.get(&router.to_ascii_lowercase()).cloned());
        if n > 0 {
            let text = format!("{n} actions on lost node {name} will never complete");
            self.log(Priority::Notice, text);
            self.abort_transition(INFINITY, Completion::Restart, "Node failure");
            self.pass_requested = true;
        }
    }

    fn delete_transient_attributes(&mut self, name: &str, options: u32) {
        let xpath = format!("//node_state[@uname='{name}']/transient_attributes");
        self.cib_delete_xpath("transient attributes", xpath, options);
    }

    // --- quorum -------------------------------------------------------------------------------

    pub(in crate::controld) fn on_quorum(
        &mut self,

        quorate: bool,
        ring_id: u64,
        members: &[NodeId],
    ) {
        let was = self.quorate;
        self.quorate = quorate;
        self.change_quorum_history(|history| history.update(ring_id, quorate));
        if quorate != was {
            let text = if quorate { "Quorum acquired" } else { "Quorum lost" };
            let priority = if quorate { Priority::Notice } else { Priority::Warning };
            self.log(priority, format!("{text} | membership={ring_id} members={}", members.len()));
        }
        let names = self.group.names().clone();
        for id in members {
            let name = names.get(id).cloned();
            self.group.peers_mut().ensure(*id, name.as_deref());
        }
        if !self.group.peers_mut().set_members(ring_id, members) {
            self.update_quorum();
            return;
        }
        for event in self.group.take_peer_events() {
            if let crate::cluster::group::Event::Peer(change) = event {
                self.peer_changed(&change);
            }
        }
        self.update_quorum();
        self.ring_seq = ring_id;
        let inactive: Vec<(NodeId, Option<String>)> = self
            .group
            .peers()
            .iter()
            .filter(|peer| !peer.is_active())
            .map(|peer| (peer.id, peer.name.clone()))
            .collect();
        let started = self.flags.started;
        for (id, name) in inactive {
            self.nodes.set_phase(id, Phase::None);
            let Some(name) = name else { continue };
            if self.is_own(&name) {
                if started {
                    self.log(Priority::Error, "We're not part of the cluster anymore");
                    self.queue_input(FsmInput::Error, Cause::Internal, "check_dead_member");
                }
            } else if !self.flags.is_dc && self.dc_name.as_deref() == Some(name.as_str()) {
                self.log(Priority::Warning, format!("Our DC node ({name}) left the cluster"));
                self.queue_input(FsmInput::Election, Cause::Internal, "check_dead_member");
            }
            if self.flags.is_dc {
                self.fail_incompletable(&id.to_string(), &name);
            }
        }
        if matches!(self.fsm.state(), State::Integration | State::FinalizeJoin) {
            self.check_join_state("post_cache_update");
        }
        self.flags.membership = true;
        if self.flags.is_dc {
            let fields = StateFields { join: false, ..StateFields::ALL };
            self.populate_status(fields, "post_cache_update");
        }
        self.queue_actions(Actions::of(&[Action::ElectionCheck]), None);
        let from = if self.flags.is_dc { "dc" } else { "crmd" };
        let noop = self.request("noop", None, "crmd", from, None);
        self.send_peer(None, &noop);
    }

    fn update_quorum(&mut self) {
        if self.quorate {
            self.ever_quorate = true;
        } else if self.ever_quorate
            && self.options.suicide_without_quorum
            && self.setup.have_watchdog
        {
            self.output(Output::Panic("quorum lost, no-quorum-policy=suicide"));
        }
        self.write_quorum(false);
    }

    /// On the DC, writes the quorum state to the CIB if it changed or `force` is set.
    pub(in crate::controld) fn write_quorum(&mut self, force: bool) {
        if !self.flags.is_dc {
            self.quorum_written = None;
            return;
        }
        if !force && self.quorum_written == Some(self.quorate) {
            return;
        }
        let changed = self.quorum_written.is_some_and(|was| was != self.quorate);
        self.quorum_written = Some(self.quorate);
        let cib = Element::new("cib")
            .with("have-quorum", if self.quorate { "1" } else { "0" })
            .with("dc-uuid", self.own_uuid());
        self.cib_modify(CibCall::Plain("quorum"), "cib", 0, cib);
        if changed && self.quorate {
            // More nodes usually follow the one that restores quorum, so wait for them.
            self.timers.quorum_gained = self.after(std::time::Duration::from_millis(5000));
        } else if changed {
            self.abort_transition(INFINITY, Completion::Restart, "Quorum lost");
        }
    }

    // --- nodes in the CIB ---------------------------------------------------------------------

    /// Writes the CIB's node list from Corosync's configuration and the peer cache.
    pub(in crate::controld) fn populate_nodes(&mut self) {
        let mut nodes = Element::new("nodes");
        let mut all: std::collections::BTreeMap<NodeId, String> = self.group.names().clone();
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
            self.cib_modify(CibCall::Plain("node list"), "nodes", options, nodes);
        }
    }

    /// Marks nodes as lost that are members in the CIB but not in the ring. This happens when no
    /// controller saw the loss: the DC's host died, and all other controllers restarted before one
    /// took over. Corrects both the scheduler's input and the CIB.
    pub(in crate::controld) fn correct_members(&mut self, cib: &mut Element) {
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
        for (id, name) in lost {
            let text =
                format!("Node {name} is lost: it is a member in the CIB but not in Corosync");
            self.log(Priority::Warning, text);
            self.nodes.lost(self.now.mono, id);
            let mut state =
                Element::new("node_state").with("id", id.to_string()).with("uname", name.as_str());
            self.set_absent(&mut state);
            state.set("join", "down");
            state.set("crm-debug-origin", "correct_members");
            let status = Element::new("status").with_child(state);
            self.cib_modify(CibCall::Plain("lost node"), "status", 0, status);
            self.delete_transient_attributes(&name, 0);
        }
    }

    fn set_absent(&self, state: &mut Element) {
        for place in [MembershipAttr::Ring, MembershipAttr::Controllers] {
            state.set(place.attribute(), place.value(self.feature_set.current(), None));
        }
    }

    /// Writes the state of all nodes, except those whose controller is restarting.
    pub(in crate::controld) fn populate_status(
        &mut self,
        fields: StateFields,
        origin: &'static str,
    ) {
        let mut status = Element::new("status");
        for peer in self.group.peers().iter().filter(|peer| !self.nodes.is_restarting(peer.id)) {
            if let Some(state) = self.node_state(peer, fields, origin) {
                status.push(state);
            }
        }
        if !status.is_leaf() {
            self.cib_modify(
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
