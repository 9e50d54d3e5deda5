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
    /// Announces the operation's total timeout. All fencers need it: the client may be connected to
    /// another node, and other requests may have been merged with this one.
    pub(super) fn broadcast_timeout(&mut self, id: &str, seconds: u32) {
        let Some(op) = self.operations.get_mut(id) else { return };
        if let Some(plan) = op.plan() {
            plan.announced_timeout_s = Some(seconds);
        }
        let update = Element::new("stonith_command")
            .with("__name__", "stonith_command")
            .with("t", "stonith-ng")
            .with("st_op", "st_timeout_update")
            .with("st_clientid", op.requester.client_id.as_str())
            .with("st_callid", op.requester.call_id.as_str())
            .with("st_timeout", seconds.to_string())
            .with("st_remote_op", id);
        self.send(None, update);
    }

    /// Handles the originator's announcement.
    pub(in crate::fenced) fn on_timeout_update(&mut self, now: Now, message: &Element) {
        let id = message.get("st_remote_op").unwrap_or_default();
        let seconds = wire::number(message, "st_timeout");
        let wait = std::time::Duration::from_secs((seconds.saturating_add(GRACE_S)).into());
        let (client, call) = (message.get("st_clientid"), message.get("st_callid"));
        let mut waiting = vec![id.to_owned()];
        for op in self.operations.values_mut() {
            let is_relayed = Some(op.requester.client_id.as_str()) == client
                && Some(op.requester.call_id.as_str()) == call;
            match &mut op.role {
                Role::Follower { announced_timeout_s, .. } if op.id == id => {
                    *announced_timeout_s = Some(seconds)
                }
                Role::Duplicate { of, .. } if of == id => waiting.push(op.id.clone()),
                Role::Relayed { until, .. } if is_relayed => {
                    *until = (*until).max(now.mono + wait);
                    waiting.push(op.id.clone());
                }
                _ => {}
            }
        }
        for waiter in waiting {
            self.notify_timeout(&waiter, seconds);
        }
    }

    /// Notifies the local asynchronous clients that wait for the operation.
    pub(super) fn notify_timeout(&mut self, id: &str, seconds: u32) {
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
