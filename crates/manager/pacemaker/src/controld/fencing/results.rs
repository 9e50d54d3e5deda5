//! Handles the fencer's notifications and records fenced nodes in the CIB.

use cib::presence::MembershipAttr;

use super::*;
use crate::alerts;
use crate::cluster::peers::State as PeerState;
use crate::controld::nodes::state::FencingEffect;
use crate::controld::outbox::CibCall;
use crate::controld::output::cib_option;

impl FencingHandler<'_> {
    /// `has_joined` says whether this controller has ever joined a DC.
    pub fn on_notification(&mut self, notification: &Element, has_joined: bool) {
        match notification.get("subt") {
            Some("st_notify_fence") => self.fence_notification(notification, has_joined),
            Some("st_notify_history_synced") => self.fencing.history_at = None,
            _ => {}
        }
    }

    fn fence_notification(&mut self, notification: &Element, has_joined: bool) {
        let Some(data) = notification.child("st_calldata").and_then(|d| d.children().next()) else {
            return;
        };
        let text = |name: &str| data.get(name).unwrap_or("").to_owned();
        let number = |name: &str| {
            data.get(name)
                .or_else(|| notification.get(name))
                .and_then(|text| text.parse::<i32>().ok())
        };
        let ok = number("op-status").unwrap_or(0) == status::DONE
            && number("rc-code").unwrap_or(0) == 0
            && number("st_rc").unwrap_or(0) == 0;
        self.fencing.last_notified_op = text("st_remote_op");
        let (target, action) = (text("st_target"), text("st_device_action"));
        let executioner = data.get("st_delegate").unwrap_or("the cluster").to_owned();
        let (origin, client) = (text("st_origin"), text("st_clientname"));
        let description = format!(
            "Operation {action} of {target} by {executioner} for {client}@{origin}: {} (ref={})",
            if ok { "OK" } else { "failed" },
            text("st_remote_op")
        );
        let rc = number("rc-code").or_else(|| number("st_rc")).unwrap_or(i32::from(!ok));
        let task = notification.get("subt").unwrap_or("st_notify_fence");
        self.cx.alert(&alerts::Event::Fencing { target: &target, task, text: &description, rc });
        if action == "on" {
            self.cx.log(
                Priority::Notice,
                format!(
                    "{target} was {}unfenced by {executioner} at the request of {client}@{origin}",
                    if ok { "" } else { "not " }
                ),
            );
            return;
        }
        // `st_unseen`: the local fencer did not see the operation begin. A node that never joined
        // has no resources to stop, so it is treated the same.
        let unseen = data.get("st_unseen") == Some("true") || !has_joined;
        if ok && self.cx.is_own(&target) && self.nodes.predates_start(unseen) {
            let text = "Ignoring a notification that this node was fenced: the fencing happened \
                        before this controller started";
            self.cx.log(Priority::Notice, text);
            return;
        }
        if ok && self.cx.is_own(&target) {
            self.cx.log(
                Priority::Crit,
                format!("We were allegedly just fenced by {executioner} for {origin}!"),
            );
            if self.cx.options.panic_when_fenced {
                self.cx.out.push(Output::Panic("we were fenced"));
            } else {
                // With exit status 100, pacemakerd does not restart the controller.
                self.cx.halt(100);
            }
            return;
        }
        self.cx.log(
            Priority::Notice,
            format!(
                "Peer {target} was {}terminated ({action}) by {executioner} on behalf of {client}@{origin}: {}",
                if ok { "" } else { "not " },
                if ok { "OK" } else { "failed" },
            ),
        );
        let is_own = client == format!("pacemaker-controld.{}", self.cx.setup.pid);
        // Our own request was handled when its reply arrived. The node may have reconnected since.
        let is_done = is_own && self.cx.flags.is_dc && !self.fencing.awaits(&target);
        if ok && is_done && self.operations().is_remote_node(&target) {
            // The scheduler can now plan a reconnect, which the failure had blocked.
            self.engine().abort("Remote node was fenced");
            return;
        }
        if ok && outlived(data) == Some(true) && self.operations().is_remote_node(&target) {
            // If the agent cut the power after the node reconnected, the connection fails anyway.
            let text =
                format!("Not marking {target} as down: it may have reconnected after this fencing");
            return self.cx.log(Priority::Notice, text);
        }
        if ok {
            let ended = data.get("st_ended").and_then(|text| text.parse().ok());
            self.operations().drop_connection(&target, ended.map(Time::from_millis));
        }
        if !self.cx.flags.is_dc {
            if ok {
                self.fencing.failures.remove(&target);
            } else {
                let n = self.fencing.failures.entry(target.clone()).or_default();
                *n = n.saturating_add(1);
            }
        }
        if ok && self.cx.flags.is_dc && self.operations().is_remote_node(&target) {
            self.mark_down(&target, &target);
            if !is_own {
                self.engine().abort("External Fencing Operation");
            }
            return;
        }
        if !ok {
            return;
        }
        let Some(peer) = self.cx.group.peers().by_name(&target) else {
            // The node was fenced before this controller (perhaps just restarted) saw it. Record
            // that, or as DC we would fence it again as an unseen node. A node that has rejoined
            // since may be running, so it does need to be fenced again.
            if outlived(data) == Some(true) {
                return;
            }
            if self.cx.flags.is_dc {
                self.nodes.add_unrecorded(target);
                self.record_unrecorded();
                self.engine().abort("External Fencing Operation");
            } else if self.cx.dc_name.is_none() {
                self.nodes.add_unrecorded(target);
            }
            return;
        };
        let (id, uuid) = (peer.id, peer.uuid());
        self.fencing.cancel_retry(&target);
        let now = self.cx.now.mono;
        let outlived =
            outlived(data).map(|outlived| outlived && self.nodes.rejoined_recently(now, id));
        if self.cx.flags.is_dc {
            if self.fenced(&target, &uuid, outlived) && !is_own {
                self.engine().abort("External Fencing Operation");
            }
        } else if self.nodes.fenced(now, id, outlived) == FencingEffect::AlreadyRejoined {
            // Do not mark it down: this node may be the next DC.
        } else if self.cx.dc_name.as_deref().is_none_or(|dc| dc.eq_ignore_ascii_case(&target)) {
            let own = self.cx.own_name().to_owned();
            if executioner.eq_ignore_ascii_case(&own) {
                self.mark_down(&target, &uuid);
            }
            self.nodes.expect_down(id);
            self.nodes.add_unrecorded(target);
        } else {
            // Remember that the loss is expected, in case this node becomes DC.
            self.nodes.expect_down(id);
        }
    }

    /// Marks a fenced node down unless it has already rejoined. Returns whether it is down.
    /// [`Nodes::fenced`] explains `outlived`.
    pub(super) fn fenced(&mut self, target: &str, uuid: &str, outlived: Option<bool>) -> bool {
        let verdict = match uuid.parse() {
            Ok(id) => self.nodes.fenced(self.cx.now.mono, id, outlived),
            Err(_) => FencingEffect::Down,
        };
        match verdict {
            FencingEffect::Down => self.mark_down(target, uuid),
            FencingEffect::AlreadyRejoined => {
                let text = format!(
                    "Not marking {target} as down: it has already rejoined after being fenced"
                );
                self.cx.log(Priority::Notice, text);
            }
        }
        verdict == FencingEffect::Down
    }

    /// Records in the peer cache and the CIB that a node is confirmed down, and ends its actions.
    fn mark_down(&mut self, target: &str, uuid: &str) {
        if self.operations().is_remote_node(target) {
            self.engine().fail_on_remote_node(target);
            self.operations().remote_node_fenced(target);
            return;
        }
        self.engine().fail_incompletable(uuid, target);
        let mut state = Element::new("node_state").with("id", uuid).with("uname", target);
        if let Ok(id) = uuid.parse() {
            self.nodes.mark_down(self.cx.group.peers_mut(), id, target);
            self.election.remove_voter(target);
            let member = self
                .cx
                .group
                .peers()
                .get(id)
                .is_some_and(|peer| peer.state == Some(PeerState::Member));
            let since = member.then(|| self.nodes.in_ring_since(id));
            state.set("in_ccm", MembershipAttr::Ring.value(self.cx.feature_set.current(), since));
        }
        state.set("crmd", MembershipAttr::Controllers.value(self.cx.feature_set.current(), None));
        state.set("join", "down");
        state.set("expected", "down");
        state.set("crm-debug-origin", "send_stonith_update");
        let status = Element::new("status").with_child(state);
        // The DC updates all nodes, so that the next DC does not fence the target again. Without a
        // DC, each node updates its own copy.
        let scope = if self.cx.flags.is_dc { 0 } else { cib_option::SCOPE_LOCAL };
        self.cx.out.cib_modify(
            CibCall::Down { target: target.to_owned() },
            "status",
            scope | cib_option::CAN_CREATE,
            status,
        );
        let xpath = format!("/cib/status/node_state[@uname='{target}']/*");
        self.operations().delete_state("fenced node's state", xpath, scope);
    }

    /// On the DC, marks down the fenced nodes that no DC has recorded yet.
    pub fn record_unrecorded(&mut self) {
        for target in self.nodes.take_unrecorded() {
            let Some(uuid) = self.cx.group.id_of(&target).map(|id| id.to_string()) else {
                continue;
            };
            self.cx.log(
                Priority::Notice,
                format!("Marking {target}, target of a previous fencing action, as clean"),
            );
            self.mark_down(&target, &uuid);
        }
    }
}
