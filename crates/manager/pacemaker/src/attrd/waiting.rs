//! Tracks clients that wait until an update is applied locally or on all nodes
//! (`attrd_updater --wait`).
//!
//! Source: `spec/versions.md` §4.3.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use base::Time;

const SYNC_TIMEOUT: Duration = Duration::from_secs(15);

#[derive(Debug)]
struct Call {
    /// Names of the nodes that have not confirmed, in lower case.
    missing: BTreeSet<String>,
    deadline: Time,
}

/// Updates that clients wait for, by number.
#[derive(Debug, Default)]
pub(super) struct Waiting {
    last: u32,
    calls: BTreeMap<u32, Call>,
}

impl Waiting {
    /// Starts waiting for confirmations from `nodes`. Returns the call number to send with the
    /// update.
    pub(super) fn begin(&mut self, now: Time, nodes: impl Iterator<Item = String>) -> u32 {
        self.last = self.last.wrapping_add(1).max(1);
        let missing = nodes.map(|node| node.to_ascii_lowercase()).collect();
        self.calls.insert(self.last, Call { missing, deadline: now + SYNC_TIMEOUT });
        self.last
    }

    /// Records that `node` has applied an update. Returns whether all nodes have now confirmed it.
    pub(super) fn confirmed(&mut self, call: u32, node: &str) -> bool {
        let Some(known) = self.calls.get_mut(&call) else { return false };
        known.missing.remove(&node.to_ascii_lowercase());
        let is_over = known.missing.is_empty();
        if is_over {
            self.calls.remove(&call);
        }
        is_over
    }

    /// Stops waiting for a node that left. Returns the calls that this completes.
    pub(super) fn left(&mut self, node: &str) -> Vec<u32> {
        let calls: Vec<u32> = self.calls.keys().copied().collect();
        calls.into_iter().filter(|call| self.confirmed(*call, node)).collect()
    }

    /// Removes and returns the calls that were not confirmed in time.
    pub(super) fn expired(&mut self, now: Time) -> Vec<u32> {
        let late = self.calls.extract_if(.., |_, call| call.deadline <= now);
        late.map(|(call, _)| call).collect()
    }

    pub(super) fn next_deadline(&self) -> Option<Time> {
        self.calls.values().map(|call| call.deadline).min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_call_ends_with_the_last_confirmation() {
        let now = Time::from_millis(1000);
        let mut waiting = Waiting::default();
        let nodes = || ["n1", "N2"].map(str::to_owned).into_iter();
        let (first, second) = (waiting.begin(now, nodes()), waiting.begin(now, nodes()));
        assert!(!waiting.confirmed(first, "n1"));
        assert!(!waiting.confirmed(first, "stranger"));
        assert!(waiting.confirmed(first, "n2"));
        assert!(!waiting.confirmed(first, "n2"));
        assert!(!waiting.confirmed(second, "n2"));
        assert_eq!(waiting.left("n1"), [second]);
        let third = waiting.begin(now, nodes());
        assert_eq!(waiting.next_deadline(), Some(now + SYNC_TIMEOUT));
        assert!(waiting.expired(now).is_empty());
        assert_eq!(waiting.expired(now + SYNC_TIMEOUT), [third]);
        assert_eq!(waiting.next_deadline(), None);
    }
}
