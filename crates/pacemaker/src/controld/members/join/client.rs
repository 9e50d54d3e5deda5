//! The joining node's side: announce, request, confirm.
//!
//! Source: `spec/pacemaker-cluster.md` §5 (client).

use super::*;
use crate::controld::members::feature_set::{FeatureSetNegotiation, digest_escaping};

impl Controller {
    // --- the joining node's side --------------------------------------------------------------

    /// Broadcasts that this node is ready to join.
    pub(in crate::controld) fn join_announce(&mut self) {
        self.unset_dc();
        let announce = self.request("join_announce", None, "dc", "crmd", None);
        self.send_peer(None, &announce);
    }

    /// Accepts a join offer, or exits if the DC's feature set is unsupported.
    pub(in crate::controld) fn join_check_offer(&mut self, message: &Element) {
        if FeatureSet::of(message).is_none_or(FeatureSetNegotiation::can_follow) {
            self.queue_message_input(FsmInput::JoinOffer, message, "handle_request");
            return;
        }
        let text = format!(
            "This node cannot join: the DC {} uses feature set {}, but this version of Quorate \
             supports only up to {}. Upgrade this node.",
            message.get("src").unwrap_or(""),
            message.get("crm_feature_set").unwrap_or(""),
            FeatureSet::MAX
        );
        self.log(Priority::Error, text);
        self.flags.stay_down = true;
        self.halt(100);
    }

    /// Accepts the sender as DC unless there already is a different one.
    pub(super) fn update_dc(&mut self, message: &Element) -> bool {
        let from = message.get("src").unwrap_or("").to_owned();
        let known = self.dc_name.clone();
        let wrong = if self.flags.is_dc {
            !self.is_own(&from)
        } else {
            known.as_deref().is_some_and(|dc| !dc.eq_ignore_ascii_case(&from))
        };
        if wrong {
            let text = format!(
                "Not updating DC to {from}: we are using {}",
                known.as_deref().unwrap_or("ourselves")
            );
            self.log(Priority::Warning, text);
            let actions = Actions::of(&[Action::ClJoinQuery, Action::DcTimerStart]);
            self.queue_actions(actions, None);
            return false;
        }
        if known.is_none() {
            let version = message.get("version").unwrap_or("");
            self.log(Priority::Info, format!("Set DC to {from} ({version})"));
        }
        self.dc_name = Some(from.clone());
        if let Some(id) = self.group.peers().by_name(&from).map(|peer| peer.id) {
            let leaving = message.get("dc-leaving") == Some("true");
            self.nodes.set_expected(id, if leaving { Expected::Down } else { Expected::Member });
        }
        true
    }

    pub(in crate::controld) fn unset_dc(&mut self) {
        if let Some(dc) = self.dc_name.take() {
            self.log(Priority::Info, format!("Unset DC {dc}"));
        }
    }

    pub(in crate::controld) fn join_request(&mut self, offer: &Element) {
        if !self.update_dc(offer) {
            return;
        }
        self.timers.dc = None;
        self.feature_set.follow_dc(FeatureSet::of(offer).unwrap_or(FeatureSet::MIN));
        self.executors.set_escaping(digest_escaping(offer));
        self.cib(CibCall::JoinQuery { offer: offer.clone() }, CibRequest::root());
    }

    /// Sends the join request with the local CIB version.
    pub(in crate::controld) fn on_join_query_reply(
        &mut self,
        offer: &Element,
        rc: i32,
        output: Option<&Element>,
    ) {
        let from = offer.get("src").unwrap_or("").to_owned();
        let Some(cib) = output.filter(|_| rc == 0) else {
            self.log(Priority::Error, format!("Could not query CIB for a join: error {rc}"));
            self.raise_error(FsmInput::Error, "join_query_callback");
            return;
        };
        if self.dc_name.as_deref() != Some(from.as_str()) {
            return;
        }
        let mut tuple = Element::new("generation_tuple");
        for (name, value) in cib.attrs() {
            tuple.set(name, value);
        }
        let join_id = offer.get("join_id").unwrap_or("").to_owned();
        let mut request = self.request("join_request", Some(&from), "dc", "crmd", Some(tuple));
        request.set("join_id", join_id);
        request.set("crm_feature_set", self.feature_set.current().to_string());
        self.join.quorum_history.write_to(&mut request);
        self.send_peer(Some(&from), &request);
    }

    /// Handles the DC's acknowledgement or rejection.
    pub(in crate::controld) fn join_result(&mut self, message: &Element) {
        if message.get("crm_task") != Some("join_ack_nack") {
            return;
        }
        let from = message.get("src").unwrap_or("").to_owned();
        if message.get("join_ack_nack") != Some("true") {
            self.log(
                Priority::Error,
                format!("The DC {from} rejected the join request; not retrying. See the DC's log"),
            );
            self.flags.stay_down = true;
            self.raise_error(FsmInput::Error, "do_cl_join_finalize_respond");
            return;
        }
        if self.is_own(&from) && !self.flags.is_dc {
            return;
        }
        if !self.update_dc(message) {
            return;
        }
        self.read_remote_hosts(message);
        self.join_confirm(message);
    }

    /// Sends the join confirmation with the full operation history.
    fn join_confirm(&mut self, ack: &Element) {
        let from = ack.get("src").unwrap_or("").to_owned();
        let join_id = ack.get("join_id").unwrap_or("").to_owned();
        if self.dc_name.as_deref() != Some(from.as_str()) {
            return;
        }
        let own = self.own_name().to_owned();
        let feature_set = self.feature_set.current().to_string();
        self.set_attribute(&own, "#feature-set", Some(&feature_set));
        let state = self.executor_state("do_cl_join_finalize_respond");
        let mut confirm = self.request("join_confirm", Some(&from), "dc", "crmd", Some(state));
        confirm.set("join_id", join_id);
        if !self.join.start_state_applied {
            self.join.start_state_applied = true;
            self.apply_start_state();
        }
        self.flags.join_ok = true;
        self.change_quorum_history(|history| history.joined(ack));
        self.send_peer(Some(&from), &confirm);
        self.executors.local.hold_history(self.now);
        self.catch_up_remote_nodes(&from);
        if !self.flags.is_dc {
            self.queue_input(FsmInput::NotDc, Cause::Internal, "do_cl_join_finalize_respond");
        }
    }

    /// Applies `PCMK_node_start_state`: standby or online.
    pub(super) fn apply_start_state(&mut self) {
        let standby = match self.setup.start_state.as_deref() {
            Some("standby") => "on",
            Some("online") => "off",
            _ => return,
        };
        let (uuid, name) = (self.own_uuid(), self.own_name().to_owned());
        self.write_standby(Element::new("node").with("id", uuid).with("uname", name), standby);
    }

    /// Sets the permanent `standby` attribute. `node` is a `<node>` element with an `id`.
    pub(in crate::controld) fn write_standby(&mut self, node: Element, value: &str) {
        let set = format!("nodes-{}", node.id().unwrap_or_default());
        let attribute = Element::new("nvpair")
            .with("id", format!("{set}-standby"))
            .with("name", "standby")
            .with("value", value);
        let attributes = Element::new("instance_attributes").with("id", set).with_child(attribute);
        let nodes = Element::new("nodes").with_child(node.with_child(attributes));
        self.cib_modify(CibCall::Plain("start state"), "nodes", cib_option::CAN_CREATE, nodes);
    }
}
