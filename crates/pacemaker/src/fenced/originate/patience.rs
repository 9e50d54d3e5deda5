//! How long an operation may take, and who has to know: the clients that wait for its end without a
//! connection that waits with them. One that is not told gives up, and asks for a second switch.
//!
//! Source: `spec/remote-and-fencing.md` §10.5.

use base::Now;
use xml::Element;

use super::super::core::{Core, Output, ReplyTo};
use super::super::operation::Role;
use super::super::wire;

/// Seconds that clients add to what they are told.
const GRACE_S: u32 = 60;

impl Core {
    /// Tells all fencers: the client may be connected to another one, and others may have merged
    /// their requests with this one.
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

    /// A leader tells how long its operation may take.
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

    /// Tells the clients of this fencer that wait for an operation's end as an event.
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
