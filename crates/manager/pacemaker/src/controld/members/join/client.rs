//! The joining node's side: announce, request, confirm.
//!
//! Source: `spec/pacemaker-cluster.md` §5 (client).

use super::*;
use crate::controld::nodes::node_state::StateFields;

/// The DC rejected the join request.
pub struct Rejected;

fn epoch_of(cib: &Element) -> u64 {
    cib::CibVersion::of(cib).epoch.unsigned_abs()
}

impl JoinHandler<'_> {
    /// Broadcasts that this node is ready to join.
    pub fn announce(&mut self) {
        self.cx.unset_dc();
        let announce = self.cx.request("join_announce", None, "dc", "crmd", None);
        self.cx.send_peer(None, &announce);
    }

    /// Accepts the sender as DC unless there already is a different one. Returns whether it was
    /// accepted.
    pub fn update_dc(&mut self, message: &Element) -> bool {
        let from = message.get("src").unwrap_or("").to_owned();
        let known = self.cx.dc_name.clone();
        let wrong = if self.cx.flags.is_dc {
            !self.cx.is_own(&from)
        } else {
            known.as_deref().is_some_and(|dc| !dc.eq_ignore_ascii_case(&from))
        };
        if wrong {
            let text = format!(
                "Not updating DC to {from}: the current DC is {}; asking to join again",
                known.as_deref().unwrap_or("this node")
            );
            self.cx.log(Priority::Warning, text);
            let actions = Actions::of(&[Action::ClJoinQuery, Action::DcTimerStart]);
            self.cx.fsm.queue_actions(actions, None);
            return false;
        }
        if known.is_none() {
            let version = message.get("version").unwrap_or("");
            self.cx.log(Priority::Info, format!("Set DC to {from} ({version})"));
        }
        *self.cx.dc_name = Some(from.clone());
        if let Some(id) = self.cx.group.peers().by_name(&from).map(|peer| peer.id) {
            let leaving = message.get("dc-leaving") == Some("true");
            self.nodes.dc_accepted(id, leaving);
        }
        true
    }

    /// Answers an offer. If the join must wait for a transition, an outdated node first fetches the
    /// DC's CIB: its vote already counts, so its disk may be needed to keep the next change.
    pub fn on_query_reply(&mut self, offer: &Element, rc: i32, output: Option<&Element>) {
        if !output.is_some_and(|cib| self.join.quorum_history.is_behind(offer, epoch_of(cib))) {
            return self.send_request(offer, rc, output);
        }
        let host = offer.get("src").map(str::to_owned);
        let options = cib_option::QUORUM_OVERRIDE;
        let request = CibRequest { op: "cib_sync_one", options, host, ..CibRequest::whole() };
        self.cx.out.cib(CibCall::JoinFetch { offer: offer.clone() }, request);
    }

    pub fn on_fetched(&mut self, offer: &Element, cib: &Element) {
        self.change_quorum_history(|history| history.fetched(offer, epoch_of(cib)));
    }

    /// Sends the join request with the local CIB version.
    pub fn send_request(&mut self, offer: &Element, rc: i32, output: Option<&Element>) {
        let from = offer.get("src").unwrap_or("").to_owned();
        let Some(cib) = output.filter(|_| rc == 0) else {
            let text = format!(
                "Could not query the local CIB to join DC {from}: {}; exiting. Check the log of \
                 pacemaker-based",
                ResultCode::from_wire(rc)
            );
            self.cx.log(Priority::Error, text);
            self.cx.fsm.raise_error(FsmInput::Error, "join_query_callback");
            return;
        };
        if self.cx.dc_name.as_deref() != Some(from.as_str()) {
            return;
        }
        let mut tuple = Element::new("generation_tuple");
        for (name, value) in cib.attrs() {
            tuple.set(name, value);
        }
        let join_id = offer.get("join_id").unwrap_or("").to_owned();
        let mut request = self.cx.request("join_request", Some(&from), "dc", "crmd", Some(tuple));
        request.set("join_id", join_id);
        request.set("crm_feature_set", self.cx.feature_set.current().to_string());
        self.join.quorum_history.write_to(&mut request);
        candidates::write_digest(&mut request, cib);
        self.cx.send_peer(Some(&from), &request);
    }

    /// Handles the DC's acknowledgement or rejection.
    pub fn on_result(&mut self, message: &Element) -> Result<(), Rejected> {
        if message.get("crm_task") != Some("join_ack_nack") {
            return Ok(());
        }
        let from = message.get("src").unwrap_or("").to_owned();
        if message.get("join_ack_nack") != Some("true") {
            self.cx.log(
                Priority::Error,
                format!(
                    "The DC {from} rejected the join request; stopping pacemaker on this node. See \
                     the DC's log for the reason"
                ),
            );
            return Err(Rejected);
        }
        if self.cx.is_own(&from) && !self.cx.flags.is_dc {
            return Ok(());
        }
        if !self.update_dc(message) {
            return Ok(());
        }
        self.operations().read_remote_hosts(message);
        self.confirm(message);
        Ok(())
    }

    /// Sends the join confirmation with the full operation history.
    fn confirm(&mut self, ack: &Element) {
        let from = ack.get("src").unwrap_or("").to_owned();
        let join_id = ack.get("join_id").unwrap_or("").to_owned();
        if self.cx.dc_name.as_deref() != Some(from.as_str()) {
            return;
        }
        let own = self.cx.own_name().to_owned();
        let feature_set = self.cx.feature_set.current().to_string();
        // A node that has only the second attribute counts as one of another release.
        if self.cx.setup.finishes_jobs {
            self.operations().set_attribute(&own, ::cib::jobs::SUPPORT_ATTRIBUTE, Some("1"));
        }
        self.operations().set_attribute(&own, "#feature-set", Some(&feature_set));
        if let Some(sbd) = self.cx.setup.sbd.as_ref().map(ToString::to_string) {
            self.operations().set_attribute(&own, ::cib::fencing::watchdog::ATTRIBUTE, Some(&sbd));
        }
        let state = self.own_node_state("do_cl_join_finalize_respond");
        let mut confirm = self.cx.request("join_confirm", Some(&from), "dc", "crmd", Some(state));
        confirm.set("join_id", join_id);
        if !self.join.start_state_applied {
            self.join.start_state_applied = true;
            self.apply_start_state();
        }
        self.join.has_joined = true;
        self.change_quorum_history(|history| history.joined(ack));
        self.cx.send_peer(Some(&from), &confirm);
        self.operations().hold_history();
        self.operations().catch_up_remote_nodes(&from);
        if !self.cx.flags.is_dc {
            self.cx.fsm.queue_input(
                FsmInput::NotDc,
                Cause::Internal,
                "do_cl_join_finalize_respond",
            );
        }
    }

    /// Applies `PCMK_node_start_state`: standby or online.
    fn apply_start_state(&mut self) {
        let standby = match self.cx.setup.start_state.as_deref() {
            Some("standby") => "on",
            Some("online") => "off",
            _ => return,
        };
        let (uuid, name) = (self.cx.own_uuid(), self.cx.own_name().to_owned());
        let node = Element::new("node").with("id", uuid).with("uname", name);
        self.cx.out.write_standby(node, standby);
    }

    /// This node's `<node_state>` with its full history, for a join.
    pub(super) fn own_node_state(&mut self, origin: &str) -> Element {
        let (uuid, own) = (self.cx.own_uuid(), self.cx.own_name().to_owned());
        let fields = StateFields { cluster: true, peer: true, ..StateFields::default() };
        self.cx
            .group
            .peers()
            .get(self.cx.group.own_id())
            .cloned()
            .and_then(|peer| {
                self.nodes.node_state(&peer, fields, self.cx.feature_set.current(), origin)
            })
            .unwrap_or_else(|| Element::new("node_state").with("id", uuid).with("uname", own))
            .with_child(self.operations.full_history())
    }
}
