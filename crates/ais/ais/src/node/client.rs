//! One client of this daemon, and its requests in progress.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use base::Time;

use super::interests::Interests;
use super::ledger::{Intent, Ledger};
use crate::protocol::{Notice, Outcome, Reply, Request};

/// The most requests of a client that are postponed or not yet *ordered*. A request is ordered once
/// CPG has delivered it and all members have confirmed it. At this limit the daemon stops reading
/// from the client, so a client that floods the daemon slows down only itself.
const IN_FLIGHT_MAX: usize = 8;

/// Where the outcome of a request goes.
#[derive(Clone, Copy)]
pub(super) enum Recipient {
    /// The outcome is the reply to the call with this number.
    Call(u64),
    /// The call is answered once the request is ordered. The outcome becomes a notice.
    Notice { call: u64, tag: u64 },
}

pub(super) struct Pending {
    pub recipient: Recipient,
    pub intent: Intent,
    pub deadline: Option<Time>,
    pub is_ordered: bool,
}

#[derive(Default)]
pub(super) struct Client {
    pub ledger: Ledger,
    pub interests: Interests,
    /// Requests that wait for a membership change to complete or for fencing, each with its call
    /// number and its time of arrival.
    pub postponed: VecDeque<(u64, Request, Time)>,
    /// By request id.
    pending: BTreeMap<u64, Pending>,
    /// The number of requests in `pending` that are not ordered yet.
    unordered: usize,
    /// The value of the last `Output::HasNotices`.
    pub is_signalled: bool,
}

impl Client {
    pub fn is_ready(&self, is_congested: bool) -> bool {
        self.unordered + self.postponed.len() < if is_congested { 1 } else { IN_FLIGHT_MAX }
    }

    pub fn count_pending(&self) -> usize {
        self.pending.len()
    }

    pub fn request_ids(&self) -> Vec<u64> {
        self.pending.keys().copied().collect()
    }

    pub fn add(&mut self, request_id: u64, recipient: Recipient, intent: Intent) {
        self.unordered += 1;
        self.pending
            .insert(request_id, Pending { recipient, intent, deadline: None, is_ordered: false });
    }

    pub fn pending(&mut self, request_id: u64) -> Option<&mut Pending> {
        self.pending.get_mut(&request_id)
    }

    /// Records that a request is ordered and now waits for a lock, a message or a reply. Returns
    /// the call number and the reply if one is due now.
    pub fn mark_waiting(&mut self, request_id: u64) -> Option<(u64, Outcome)> {
        let pending = self.pending.get_mut(&request_id).filter(|pending| !pending.is_ordered)?;
        pending.is_ordered = true;
        self.unordered -= 1;
        match pending.recipient {
            Recipient::Notice { call, .. } => Some((call, Ok(Reply::Done))),
            Recipient::Call(_) => None,
        }
    }

    /// Ends a request. Returns the call number and the reply if one is due now.
    pub fn finish(&mut self, request_id: u64, outcome: Outcome) -> Option<(u64, Outcome)> {
        let pending = self.pending.remove(&request_id)?;
        self.unordered -= usize::from(!pending.is_ordered);
        self.ledger.end(pending.intent, &outcome);
        let reply = self.answer(pending.recipient, outcome);
        Some(reply)
            .filter(|_| !pending.is_ordered || matches!(pending.recipient, Recipient::Call(_)))
    }

    /// Returns the call number and the reply. For [`Recipient::Notice`] it queues the outcome as a
    /// notice, and the reply only acknowledges the request.
    pub fn answer(&mut self, recipient: Recipient, outcome: Outcome) -> (u64, Outcome) {
        match recipient {
            Recipient::Call(call) => (call, outcome),
            Recipient::Notice { call, tag } => {
                self.interests.mailbox.push(Arc::new(Notice::Completed { tag, outcome }));
                (call, Ok(Reply::Done))
            }
        }
    }
}
