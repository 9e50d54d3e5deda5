//! Announces an operation's timeout to asynchronous clients. Without the update, a client would
//! time out early and request fencing again.
//!
//! Source: `spec/remote-and-fencing.md` §10.5.

use base::Now;
use xml::Element;

use super::super::core::{Core, Output, ReplyTo};
use super::super::operation::Role;
use super::super::wire;

/// Seconds that clients add to the announced timeout.
const GRACE_S: u32 = 60;

impl Core {
    /// All fencers need the timeout: the client may be connected to another node, and other
    /// requests may have been merged with this one.
    pub(super) fn spread_patience(&mut self, id: &str, seconds: u32) {
        let Some(op) = self.operations.get_mut(id) else { return };
        if let Some(lead) = op.lead() {
            lead.told_s = Some(seconds);
        }
        let update = Element::new("stonith_command")
            .with("__name__", "stonith_command")
            .with("t", "stonith-ng")
            .with("st_op", "st_timeout_update")
            .with("st_clientid", op.asker.client_id.as_str())
            .with("st_callid", op.asker.call_id.as_str())
            .with("st_timeout", seconds.to_string())
            .with("st_remote_op", id);
        self.peer(None, update);
    }

    /// Handles the originator's announcement.
    pub(in crate::fenced) fn on_patience(&mut self, now: Now, message: &Element) {
        let id = message.get("st_remote_op").unwrap_or_default();
        let seconds = wire::number(message, "st_timeout");
        let wait = std::time::Duration::from_secs((seconds.saturating_add(GRACE_S)).into());
        let (client, call) = (message.get("st_clientid"), message.get("st_callid"));
        let mut heirs = vec![id.to_owned()];
        for op in self.operations.values_mut() {
            let is_handed_on = Some(op.asker.client_id.as_str()) == client
                && Some(op.asker.call_id.as_str()) == call;
            match &mut op.role {
                Role::Follower { told_s, .. } if op.id == id => *told_s = Some(seconds),
                Role::Twin { of, .. } if of == id => heirs.push(op.id.clone()),
                Role::HandedOn { until, .. } if is_handed_on => {
                    *until = (*until).max(now.mono + wait);
                    heirs.push(op.id.clone());
                }
                _ => {}
            }
        }
        for heir in heirs {
            self.tell_patience(&heir, seconds);
        }
    }

    /// Notifies the local asynchronous clients that wait for the operation.
    pub(super) fn tell_patience(&mut self, id: &str, seconds: u32) {
        for (waited, to, request) in &self.awaiting {
            let ReplyTo::Client { client, ticket: None } = to else { continue };
            if waited == id && self.clients.contains_key(client) {
                let message = Element::new("st-async-timeout-value")
                    .with("t", "st-async-timeout-value")
                    .with("st_callid", request.get("st_callid").unwrap_or_default())
                    .with("st_timeout", seconds.to_string());
                self.outputs.push_back(Output::Notify { client: *client, message });
            }
        }
    }
}
