//! Handles group messages: changes, full copies, digest comparisons, schema upgrades and shutdown.
//!
//! The *primary* is the DC's CIB manager. A request is *delegated* if this node sent it to the
//! group on behalf of a local client, which then receives the result from this node.
//!
//! Source: `spec/pacemaker-cluster.md` §14.

use std::sync::Arc;
use std::time::Duration;

use base::log::Priority;
use base::{CrmExit, Now, Time};
use cib::presence::MembershipAttr;
use cib::{FeatureSet, Op, ResultCode, digest, schema};
use xml::Element;

use super::core::{Based, Output};
use super::messages;

/// How long the CIB must be unchanged before digests are compared.
const PING_AFTER: Duration = Duration::from_secs(5);

/// How long to wait for a peer to acknowledge our shutdown.
const EXIT_AFTER: Duration = Duration::from_secs(10);

/// After rejecting this many patches, stop waiting for a full copy so that it can be requested
/// again.
const REFUSED_MAX: u32 = 5;

/// The state of the primary's digest comparison with its peers.
#[derive(Debug, Default)]
pub(super) struct Ping {
    due: Option<Time>,
    sequence: u32,
    /// The document changed since the last ping was sent.
    stale: bool,
}

impl Ping {
    pub(super) fn document_changed(&mut self, now: Time) {
        self.due = Some(now + PING_AFTER);
        self.stale = true;
    }
}

/// Whether the DC has recorded that the node's controller is online and has joined.
fn has_joined(cib: &Element, node: &str) -> bool {
    let mut states = cib.child("status").into_iter().flat_map(Element::children);
    states.any(|state| {
        state.get("uname").is_some_and(|name| name.eq_ignore_ascii_case(node))
            && state.get("join") == Some("member")
            && MembershipAttr::Controllers.is_member(state)
    })
}

impl Based {
    pub(super) fn on_peer_message(&mut self, now: Now, from: &str, mut message: Element) {
        let Some(op) = message.get("cib_op").and_then(Op::parse) else {
            let op = message.get("cib_op").unwrap_or("").to_owned();
            let text = format!(
                "Ignoring unknown operation `{op}` from {from}; that node may run a newer version"
            );
            return self.log(Priority::Error, text);
        };
        message.set("src", from);
        if !message.has("cib_clientname") {
            message.set("cib_clientname", from);
        }
        let is_self =
            |name: Option<&str>| name.is_some_and(|name| name.eq_ignore_ascii_case(&self.node));
        let is_reply = is_self(message.get("cib_isreplyto"));
        let delegated = is_self(message.get("cib_delegated_from"));
        let host = message.get("cib_host").filter(|host| !host.is_empty());
        let for_us = is_self(host);
        match op {
            Op::Replace => {
                let ours = if message.has("cib_isreplyto") { is_reply } else { delegated };
                self.waiting_for_copy = None;
                if message.get("cib_update") == Some("true") {
                    return self.on_copy(now, message, ours);
                }
                self.copies.note(now.mono, op, &message);
                self.execute(now, op, &message, ours);
            }
            Op::Sync => {
                let answers = host.is_none() || for_us;
                self.await_copy(
                    now.mono,
                    message.get("cib_delegated_from").unwrap_or(from),
                    &message,
                );
                if answers {
                    self.execute(now, op, &message, false);
                }
            }
            Op::SyncOne if delegated => self.await_copy(now.mono, from, &message),
            Op::Ping if is_reply => self.on_ping_reply(from, &message),
            Op::Upgrade => self.upgrade(now, message, delegated, is_reply),
            _ if message.get("cib_update") == Some("true") => self.ask_for_copy(None),
            _ if is_reply && op.modifies() => {}
            // A peer has acknowledged a shutdown.
            Op::Shutdown if message.has("cib_isreplyto") => {
                if is_reply && self.stopping {
                    self.push(Output::Exit(CrmExit::Ok.code()));
                }
            }
            Op::Shutdown => {
                self.log(Priority::Info, format!("Peer {from} is shutting down"));
                self.answer_peer(from, &message, ResultCode::OK, None);
            }
            _ if is_reply => self.deliver(message),
            _ if host.is_some() && !for_us => {}
            _ => self.on_peer_request(now, op, from, &message, delegated),
        }
    }

    fn on_peer_request(
        &mut self,
        now: Now,
        op: Op,
        from: &str,
        message: &Element,
        delegated: bool,
    ) {
        if op.modifies() {
            self.copies.note(now.mono, op, message);
        }
        match op {
            _ if op == Op::Patch => {
                let rc = self.patch(now, message, delegated);
                if matches!(rc, ResultCode::DIFF_FAILED | ResultCode::DIFF_RESYNC) && !self.primary
                {
                    self.ask_for_copy(None);
                }
            }
            Op::Transaction => self.transaction(now, message, delegated),
            _ if op.modifies() => self.execute(now, op, message, delegated),
            // Only the local controller may change this instance's role.
            Op::Secondary | Op::AllSecondary | Op::Noop => {}
            Op::SyncOne => self.execute(now, op, message, false),
            Op::Ping => {
                let response = messages::ping_response(message, &self.cib);
                self.answer_peer(from, message, ResultCode::OK, Some(Arc::new(response)));
            }
            Op::Kept => self.read_history(Some(from), message),
            Op::IsPrimary => {
                let rc = if self.primary { ResultCode::OK } else { ResultCode::EPERM };
                self.answer_peer(from, message, rc, None);
            }
            _ => {
                let (rc, output) = self.perform(now, op, message);
                self.answer_peer(from, message, rc, output);
            }
        }
    }

    /// Applies a patch, or rejects it while a full copy is outstanding.
    fn patch(&mut self, now: Now, message: &Element, answer: bool) -> ResultCode {
        let waits = self.waiting_for_copy.filter(|refused| !self.primary && *refused < REFUSED_MAX);
        let (rc, output) = match waits {
            Some(refused) => {
                self.waiting_for_copy = Some(refused + 1);
                (ResultCode::DIFF_RESYNC, None)
            }
            None => {
                self.waiting_for_copy = None;
                self.perform(now, Op::Patch, message)
            }
        };
        if answer {
            self.answer_client(message, rc, output);
        }
        rc
    }

    /// Applies a transaction. If some members do not support transactions, the client's node also
    /// sends the result as a full copy.
    fn transaction(&mut self, now: Now, message: &Element, delegated: bool) {
        let before = Arc::clone(&self.cib);
        self.execute(now, Op::Transaction, message, delegated);
        let is_supported = messages::cluster_feature_set(&self.cib).has_transactions();
        if delegated && !is_supported && !Arc::ptr_eq(&before, &self.cib) {
            let request = Element::new("copy").with("cib_op", Op::Transaction.as_str());
            self.send_copy(&request, true);
        }
    }

    pub(super) fn answer_peer(
        &mut self,
        to: &str,
        request: &Element,
        rc: ResultCode,
        output: Option<Arc<Element>>,
    ) {
        let reply = messages::reply(request, rc, output, Some(to));
        self.push(Output::Send { to: Some(to.to_owned()), xml: reply });
    }

    // --- full copies --------------------------------------------------------------------------

    /// Sends our CIB to all nodes, or only to the requester.
    pub(super) fn send_copy(&mut self, request: &Element, to_all: bool) {
        let requester = request
            .get("cib_delegated_from")
            .or_else(|| request.get("src"))
            .unwrap_or(&self.node)
            .to_owned();
        self.log(
            Priority::Info,
            format!("Syncing CIB to {}", if to_all { "all peers" } else { &requester }),
        );
        let copy = messages::full_copy(request, &requester, &self.cib);
        let to = (!to_all).then_some(requester);
        self.push(Output::Send { to, xml: copy });
    }

    fn ask_for_copy(&mut self, from: Option<&str>) {
        if self.primary || self.stand_alone || self.waiting_for_copy.is_some() {
            return;
        }
        // Pacemaker 3.0.2 dropped this request. The primary's next ping finds the difference.
        if messages::cluster_feature_set(&self.cib) >= FeatureSet::new(3, 20, 5) {
            return self.log(Priority::Notice, "Waiting for the DC to send a full copy of the CIB");
        }
        self.waiting_for_copy = Some(0);
        self.log(Priority::Notice, "Requesting a full copy of the CIB from peers");
        let request = Element::new("sync-me")
            .with("t", "cib")
            .with("cib_op", Op::SyncOne.as_str())
            .with("cib_delegated_from", self.node.as_str());
        self.push(Output::Send { to: from.map(str::to_owned), xml: request });
    }

    // --- comparing copies ---------------------------------------------------------------------

    fn send_ping(&mut self) {
        self.ping.due = None;
        if !self.primary || self.stand_alone || self.stopping {
            return;
        }
        self.ping.sequence = self.ping.sequence.wrapping_add(1);
        self.ping.stale = false;
        let ping = Element::new("ping")
            .with("t", "cib")
            .with("cib_op", Op::Ping.as_str())
            .with("cib_ping_id", self.ping.sequence.to_string())
            .with("crm_feature_set", messages::cluster_feature_set(&self.cib).to_string());
        self.push(Output::Send { to: None, xml: ping });
    }

    fn on_ping_reply(&mut self, from: &str, reply: &Element) {
        if !self.primary || self.ping.stale || from.eq_ignore_ascii_case(&self.node) {
            return;
        }
        let Some(response) = messages::field(reply, "cib_calldata") else { return };
        if response.get("cib_ping_id") != Some(self.ping.sequence.to_string().as_str()) {
            return;
        }
        let Some(theirs) = response.get("digest") else { return };
        let set = FeatureSet::of(response).unwrap_or(messages::cluster_feature_set(&self.cib));
        if digest::is_for_feature_set(&self.cib, set, theirs) {
            return;
        }
        let ours = digest::for_feature_set(&self.cib, set);
        let version = cib::CibVersion::of(&self.cib);
        self.log(
            Priority::Notice,
            format!("Local CIB {version}.{ours} differs from {from}: {theirs}"),
        );
        // A peer that has not joined yet may have the configuration that the join will keep.
        let has_joined = has_joined(&self.cib, from);
        if !has_joined && self.cib.has("dc-uuid") {
            return;
        }
        let request = Element::new("ping").with("cib_op", Op::Ping.as_str());
        let theirs = response.at(&["cib_calldata", "cib"]).map(cib::CibVersion::of);
        let epochs = |version: &cib::CibVersion| (version.admin_epoch, version.epoch);
        let same_epoch = |theirs: &cib::CibVersion| epochs(theirs) == epochs(&version);
        // A change from the peer's old partition can reach its CIB after its join request, and
        // raise its epoch above ours. The DC chose our configuration during the join, but the peer
        // would reject it as too old.
        if let Some(theirs) = theirs.filter(|theirs| epochs(theirs) > epochs(&version))
            && has_joined
        {
            let text = format!("Raising the CIB's epoch so that {from} accepts the DC's copy");
            self.log(Priority::Notice, text);
            // This change causes another ping, which then repairs the peer.
            return self.push(Output::Send { to: None, xml: messages::epoch_update(theirs) });
        }
        // During a join, an update may change the peer's CIB but not ours, leaving the peer ahead.
        // It would always reject our copy as too old (as happens upstream), so broadcast a copy
        // with a version above both.
        if let Some(theirs) = theirs.filter(same_epoch)
            && theirs.num_updates > version.num_updates
        {
            let mut document = Element::clone(&self.cib);
            let num_updates = theirs.num_updates.saturating_add(1);
            cib::CibVersion { num_updates, ..version }.store(&mut document);
            let copy = messages::full_copy(&request, &self.node, &Arc::new(document));
            self.push(Output::Send { to: None, xml: copy });
            return;
        }
        let copy = messages::full_copy(&request, from, &self.cib);
        self.push(Output::Send { to: Some(from.to_owned()), xml: copy });
    }

    // --- upgrades -----------------------------------------------------------------------------

    /// Handles the three messages of a schema upgrade: the primary's rejection (`cib_upgrade_rc`),
    /// the primary's order to upgrade (`cib_schema_max`), and the initial request.
    fn upgrade(&mut self, now: Now, mut message: Element, delegated: bool, is_reply: bool) {
        if let Some(rc) = message.get("cib_upgrade_rc").map(str::to_owned) {
            if is_reply || delegated {
                message.set("cib_rc", rc);
                self.deliver(message);
            }
        } else if message.has("cib_schema_max") {
            self.copies.note(now.mono, Op::Upgrade, &message);
            self.execute(now, Op::Upgrade, &message, delegated);
        } else if self.primary {
            self.decide_upgrade(&message);
        }
    }

    /// On the primary: chooses the target schema and asks all nodes to upgrade to it.
    fn decide_upgrade(&mut self, request: &Element) {
        let origin = request.get("cib_delegated_from").or_else(|| request.get("src"));
        let origin = origin.unwrap_or(&self.node).to_owned();
        let level =
            |document: &Element| schema::index_of(document.get("validate-with").unwrap_or(""));
        let limit = schema::name_of(schema::newest_for(messages::cluster_feature_set(&self.cib)));
        let upgraded = cib::upgrade::upgrade(&self.cib, Some(&limit));
        let (tag, result) = match &upgraded {
            Ok(new) if level(new) > level(&self.cib) => ("cib", Ok(new)),
            Ok(_) => ("cib", Err(ResultCode::SCHEMA_UNCHANGED)),
            Err(rc) => ("cib", Err(*rc)),
        };
        let mut message = Element::new(tag)
            .with("t", "cib")
            .with("cib_op", Op::Upgrade.as_str())
            .with("cib_delegated_from", origin.as_str());
        for name in ["cib_clientid", "cib_callopt", "cib_callid"] {
            if let Some(value) = request.get(name) {
                message.set(name, value);
            }
        }
        match result {
            Ok(new) => {
                message.set("cib_schema_max", new.get("validate-with").unwrap_or(""));
                self.push(Output::Send { to: None, xml: message });
            }
            Err(rc) => {
                message.set("cib_isreplyto", origin.as_str());
                message.set("cib_upgrade_rc", rc.wire().to_string());
                self.push(Output::Send { to: Some(origin), xml: message });
            }
        }
    }

    // --- timers and shutdown -------------------------------------------------------------------

    pub fn next_deadline(&self) -> Option<Time> {
        self.ping.due.into_iter().chain(self.exit_at).min()
    }

    pub fn handle_timeout(&mut self, now: Now) {
        if self.ping.due.is_some_and(|due| due <= now.mono) {
            self.send_ping();
        }
        if self.exit_at.is_some_and(|at| at <= now.mono) {
            self.exit_at = None;
            self.log(
                Priority::Warning,
                "Exiting although no peer acknowledged the shutdown in time. If other nodes are \
                 still running, check the log of pacemaker-based there",
            );
            self.push(Output::Exit(CrmExit::Error.code()));
        }
    }

    /// Disconnects all clients, then notifies the peers.
    pub(super) fn on_shutdown(&mut self, now: Now) {
        if self.stopping {
            return;
        }
        self.stopping = true;
        let clients: Vec<u64> = self.clients.keys().copied().collect();
        for client in clients {
            self.push(Output::Disconnect(client));
        }
        self.leave_when_idle(now);
    }

    /// Announces the shutdown once the last client has disconnected.
    pub(super) fn leave_when_idle(&mut self, now: Now) {
        if !self.clients.is_empty() || self.exit_at.is_some() {
            return;
        }
        if self.stand_alone || self.n_active < 2 {
            return self.push(Output::Exit(CrmExit::Ok.code()));
        }
        self.exit_at = Some(now.mono + EXIT_AFTER);
        let notification = Element::new("exit-notification")
            .with("t", "cib")
            .with("cib_op", Op::Shutdown.as_str());
        self.push(Output::Send { to: None, xml: notification });
    }
}
