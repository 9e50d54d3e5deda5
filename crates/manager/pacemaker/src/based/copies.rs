//! Synchronizes full copies of the CIB while it keeps changing.
//!
//! A copy contains the CIB as it was when the sync request was delivered. Receivers record the
//! changes that are delivered between the request and the copy, and replay them on the copy.
//! Otherwise no node could join while the CIB changes continuously.

use std::sync::Arc;
use std::time::Duration;

use base::{Now, Time};
use cib::{CibVersion, Op, ResultCode, diff, digest, jobs};
use xml::{Element, Node};

use super::core::{Based, Output};
use super::messages;

/// How long a requested copy is expected.
const SYNC_TIMEOUT: Duration = Duration::from_secs(60);
/// Limit on the changes recorded per copy. Above it, the copy is handled without replay.
const CHANGES_MAX: usize = 10_000;
/// Limit on concurrent sync requests.
const PENDING_MAX: usize = 8;

#[derive(Debug, PartialEq, Eq)]
struct SyncRequestId {
    node: String,
    client: String,
    call: String,
}

impl SyncRequestId {
    fn new(node: &str, message: &Element) -> SyncRequestId {
        let text = |name: &str| message.get(name).unwrap_or("").to_owned();
        let node = node.to_ascii_lowercase();
        SyncRequestId { node, client: text("cib_clientid"), call: text("cib_callid") }
    }
}

/// A copy that was requested and has not arrived yet.
#[derive(Debug)]
struct PendingSync {
    request_id: SyncRequestId,
    until: Time,
    /// The CIB at the time of the request.
    document: Arc<Element>,
    /// Changes delivered since the request.
    changes: Vec<(Op, Element)>,
}

#[derive(Debug, Default)]
pub(super) struct PendingSyncs(Vec<PendingSync>);

impl PendingSyncs {
    /// Records a change for every copy that is still expected.
    pub(super) fn note(&mut self, now: Time, op: Op, message: &Element) {
        self.0.retain(|copy| copy.until > now && copy.changes.len() < CHANGES_MAX);
        for copy in &mut self.0 {
            copy.changes.push((op, message.clone()));
        }
    }
}

/// Checks the digest. A corrupt copy is rejected like any other invalid replacement.
fn is_intact(message: &Element, copy: &Element) -> bool {
    message.get("digest").is_none_or(|wanted| digest::is_v2(copy, wanted))
}

/// Whether `ours` is newer than `copy` only by updates of the nodes' status.
fn is_ahead_in_status(ours: &Element, copy: &Element) -> bool {
    let (own, theirs) = (CibVersion::of(ours), CibVersion::of(copy));
    own > theirs
        && own == CibVersion { num_updates: own.num_updates, ..theirs }
        && !diff::configuration_changed(ours, copy)
        && !jobs::differ(ours, copy)
}

/// Puts another document into the message of a copy, whose digest then no longer applies.
fn set_document(message: &mut Element, document: Arc<Element>) {
    message.unset("digest");
    if let Some(data) = message.child_mut("cib_calldata") {
        *data.nodes_mut() = vec![Node::Element(document)];
    }
}

impl Based {
    /// Starts recording changes for a sync request from `node`.
    pub(super) fn await_copy(&mut self, now: Time, node: &str, request: &Element) {
        let copies = &mut self.copies.0;
        copies.retain(|copy| copy.until > now);
        if copies.len() >= PENDING_MAX {
            copies.remove(0);
        }
        copies.push(PendingSync {
            request_id: SyncRequestId::new(node, request),
            until: now + SYNC_TIMEOUT,
            document: Arc::clone(&self.cib),
            changes: Vec::new(),
        });
    }

    /// Applies a full copy. With `answer`, the local client that requested it receives the result.
    pub(super) fn on_copy(&mut self, now: Now, mut message: Element, answer: bool) {
        let node = message.get("cib_isreplyto").unwrap_or("");
        let request_id = SyncRequestId::new(node, &message);
        let awaited = self.copies.0.iter().position(|copy| copy.request_id == request_id);
        let awaited = awaited.map(|at| self.copies.0.remove(at));
        let copy = messages::field(&message, "cib_calldata").cloned();
        // The DC has chosen this CIB in a join.
        let is_chosen =
            awaited.is_some() && !self.primary && message.get("cib_clientname") == Some("crmd");
        if let (Some(awaited), Some(copy)) = (awaited, copy)
            && !awaited.changes.is_empty()
            && (CibVersion::of(&copy) >= CibVersion::of(&awaited.document)
                || is_chosen && is_ahead_in_status(&awaited.document, &copy))
            && is_intact(&message, &copy)
        {
            // No replay is needed if our CIB already matched the copy.
            let document = if diff::same(&copy, &awaited.document) {
                Arc::clone(&self.cib)
            } else {
                awaited.changes.iter().fold(copy, |document, (op, change)| {
                    let input = messages::field(change, "cib_calldata");
                    let outcome = self.outcome(now, *op, change, input, &document, false);
                    outcome.document.unwrap_or(document)
                })
            };
            set_document(&mut message, document);
        }
        self.copies.note(now.mono, Op::Replace, &message);
        let overtaken = messages::field(&message, "cib_calldata").filter(|copy| {
            is_chosen && is_ahead_in_status(&self.cib, copy) && is_intact(&message, copy)
        });
        match overtaken.cloned() {
            Some(copy) => self.adopt_overtaken(now, message, copy, answer),
            None => self.execute(now, Op::Replace, &message, answer),
        }
    }

    /// Adopts a copy whose `num_updates` is below ours. A joining node also counts the updates that
    /// change nothing on the members. If it kept its own CIB, it would acknowledge patches that all
    /// other nodes reject.
    ///
    /// Clients ignore a patch that lowers the version. So they get the content under a higher
    /// version, and then a notification that makes them query the CIB.
    fn adopt_overtaken(
        &mut self,
        now: Now,
        mut message: Element,
        mut copy: Arc<Element>,
        answer: bool,
    ) {
        let (own, wanted) = (CibVersion::of(&self.cib), CibVersion::of(&copy));
        let above_own = |by| CibVersion { num_updates: own.num_updates.saturating_add(by), ..own };
        above_own(1).store(Arc::make_mut(&mut copy));
        set_document(&mut message, copy);
        let (rc, output) = self.perform(now, Op::Replace, &message);
        if rc == ResultCode::OK {
            wanted.store(Arc::make_mut(&mut self.cib));
            let xml = messages::redacted_notification(Op::Replace.as_str(), rc, above_own(2));
            self.push(Output::Notify { clients: self.subscribers("cib_diff_notify"), xml });
        }
        if answer {
            self.answer_client(&message, rc, output);
        }
    }
}
