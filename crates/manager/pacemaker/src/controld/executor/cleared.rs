//! Reports a cleared monitor failure again if it persists.
//!
//! The executor reports a monitor's result only when it changes. After a failure expires
//! (`failure-timeout`) or is cleared, the cluster would never learn that the resource is still
//! down. The failure is therefore recorded again after one monitor interval. (Pacemaker 2.1.5
//! leaves such a resource down.)

use std::collections::BTreeMap;
use std::time::Duration;

use base::Time;

use super::OpRecord;

/// By the monitor's call id: when to report the failure again, and the failure.
#[derive(Debug, Default)]
pub(super) struct ClearedFailures(BTreeMap<i32, (Time, OpRecord)>);

impl ClearedFailures {
    /// Adds a cleared failure that is still the monitor's latest result.
    pub(super) fn add(&mut self, failure: OpRecord, now: Time) {
        let next = now + Duration::from_millis(failure.interval_ms.into());
        self.0.insert(failure.call_id, (next, failure));
    }

    /// Call when the monitor reports another result or ends.
    pub(super) fn remove(&mut self, call: i32) {
        self.0.remove(&call);
    }

    pub(super) fn next_deadline(&self) -> Option<Time> {
        self.0.values().map(|(at, _)| *at).min()
    }

    /// Takes the next failure that is due.
    pub(super) fn next(&mut self, now: Time) -> Option<OpRecord> {
        let call = self.0.iter().find(|(_, (at, _))| *at <= now).map(|(call, _)| *call)?;
        self.0.remove(&call).map(|(_, failure)| failure)
    }
}
