//! Batches operation results into CIB updates.
//!
//! Every update goes to all nodes, so updates are expensive. While one is pending, further results
//! are queued and then sent together. This adds no delay under low load. A short operation records
//! only its result, without a pending entry first.

use std::collections::VecDeque;
use std::time::Duration;

use base::Time;
use xml::Element;

/// An operation that runs longer than this is recorded as pending.
pub(super) const RECORD_PENDING_AFTER: Duration = Duration::from_millis(300);
/// How long an unanswered update holds back the next one.
const REPLY_TIMEOUT: Duration = Duration::from_millis(1000);

/// Records per update, to stay below the message size limit.
const UPDATE_MAX: usize = 50;

#[derive(Debug, Default)]
pub(super) struct HistoryBatch {
    /// Unsent `<lrm_resource>` elements, oldest first.
    waiting: Vec<Element>,
    /// Set while an update is pending.
    reply_deadline: Option<Time>,
    /// When to record each operation as pending, with its call id.
    begun: VecDeque<(Time, i32)>,
}

impl HistoryBatch {
    pub(super) fn add(&mut self, resource: Element) {
        self.waiting.push(resource);
    }

    pub(super) fn may_send(&self, now: Time) -> bool {
        !self.waiting.is_empty() && self.reply_deadline.is_none_or(|end| end <= now)
    }

    /// Takes the queued records as one `<lrm_resources>` per update. An update never has two
    /// records of one resource, because the second would overwrite the first.
    pub(super) fn take(&mut self, now: Time) -> Vec<Element> {
        let mut updates: Vec<Element> = Vec::new();
        for resource in std::mem::take(&mut self.waiting) {
            let fits = |update: &&mut Element| {
                update.children().count() < UPDATE_MAX
                    && update.children().all(|other| other.id() != resource.id())
            };
            match updates.last_mut().filter(fits) {
                Some(update) => update.push(resource),
                None => updates.push(Element::new("lrm_resources").with_child(resource)),
            }
        }
        if !updates.is_empty() {
            self.reply_deadline = Some(now + REPLY_TIMEOUT);
        }
        updates
    }

    pub(super) fn handle_cib_reply(&mut self) {
        self.reply_deadline = None;
    }

    /// Notes that the executor accepted an operation.
    pub(super) fn began(&mut self, now: Time, call: i32) {
        self.begun.push_back((now + RECORD_PENDING_AFTER, call));
    }

    /// Takes the call id of the next operation that was accepted at least [`RECORD_PENDING_AFTER`]
    /// ago. It may have finished already.
    pub(super) fn long_running(&mut self, now: Time) -> Option<i32> {
        let (_, call) = self.begun.pop_front_if(|(at, _)| *at <= now)?;
        Some(call)
    }

    pub(super) fn next_deadline(&self) -> Option<Time> {
        let answer = self.reply_deadline.filter(|_| !self.waiting.is_empty());
        self.begun.front().map(|(at, _)| *at).into_iter().chain(answer).min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(rsc: &str, op: &str) -> Element {
        Element::new("lrm_resource").with("id", rsc).with_child(Element::new(op))
    }

    #[test]
    fn results_during_an_update_are_batched() {
        let mut records = HistoryBatch::default();
        let now = Time::from_millis(10);
        assert!(!records.may_send(now));
        records.add(record("a", "x"));
        assert!(records.may_send(now));
        assert_eq!(records.take(now).len(), 1);
        for (rsc, op) in [("a", "y"), ("b", "x"), ("a", "z"), ("c", "x")] {
            records.add(record(rsc, op));
            assert!(!records.may_send(now));
        }
        assert_eq!(records.next_deadline(), Some(now + REPLY_TIMEOUT));
        assert!(records.may_send(now + REPLY_TIMEOUT));
        records.handle_cib_reply();
        assert!(records.may_send(now));
        let sent: Vec<String> = records.take(now).iter().map(Element::to_text).collect();
        assert_eq!(sent.len(), 2, "{sent:?}");
        assert!(sent[0].contains("<y/>") && sent[0].contains("\"b\""));
        assert!(sent[1].contains("<z/>") && sent[1].contains("\"c\""));
    }

    #[test]
    fn only_long_operations_are_recorded_as_pending() {
        let mut records = HistoryBatch::default();
        let now = Time::from_millis(10);
        records.began(now, 1);
        records.began(now + RECORD_PENDING_AFTER, 2);
        assert_eq!(records.long_running(now), None);
        assert_eq!(records.next_deadline(), Some(now + RECORD_PENDING_AFTER));
        assert_eq!(records.long_running(now + RECORD_PENDING_AFTER), Some(1));
        assert_eq!(records.long_running(now + RECORD_PENDING_AFTER), None);
    }
}
