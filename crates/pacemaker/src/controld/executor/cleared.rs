//! Failures that were cleared while they last.
//!
//! The executor tells a monitor's result when it changes. Once a failure is forgotten, because it is
//! older than `failure-timeout` or somebody cleared it, nobody would hear again that the resource is
//! dead. So what the monitor still finds at its next run is news again. (2.1.5 leaves such a
//! resource dead.)

use std::collections::BTreeMap;
use std::time::Duration;

use base::Time;

use super::OpRecord;

/// By the executor's number for the monitor: the failure, and when it is news again.
#[derive(Debug, Default)]
pub(super) struct ClearedFailures(BTreeMap<i32, (Time, OpRecord)>);

impl ClearedFailures {
    /// The last that the monitor told was this failure, which is forgotten now.
    pub(super) fn add(&mut self, failure: OpRecord, now: Time) {
        let next = now + Duration::from_millis(failure.interval_ms.into());
        self.0.insert(failure.call_id, (next, failure));
    }

    /// The monitor has told something else, or ended.
    pub(super) fn remove(&mut self, call: i32) {
        self.0.remove(&call);
    }

    pub(super) fn next_deadline(&self) -> Option<Time> {
        self.0.values().map(|(at, _)| *at).min()
    }

    /// A failure that its monitor has found again by now.
    pub(super) fn next(&mut self, now: Time) -> Option<OpRecord> {
        let call = self.0.iter().find(|(_, (at, _))| *at <= now).map(|(call, _)| *call)?;
        self.0.remove(&call).map(|(_, failure)| failure)
    }
}
