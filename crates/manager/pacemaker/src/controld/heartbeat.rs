//! Notices controllers that are still members but do not run. Their nodes report no failures, so
//! the CIB looks healthy.
//!
//! Time is counted in this controller's own heartbeats that have come back through the group, so a
//! node whose messages are stuck accuses no peer. Controllers that never send one are not watched.

use std::collections::BTreeMap;
use std::time::Duration;

use base::{NodeId, Time};

/// Marks the `noop` requests of a controller that repeats them. Other implementations ignore it.
pub(super) const ATTRIBUTE: &str = "quorate-heartbeat";
const INTERVAL: Duration = Duration::from_secs(5);
/// A controller may wait 10 s for another daemon.
const MISSED_TO_REPORT: u32 = 4;

#[derive(Debug, Default)]
pub(super) struct Heartbeats {
    /// `None` while this controller's heartbeat is on its way.
    send_at: Option<Time>,
    /// Earlier heartbeats were caused by changes of the group, and do not count.
    count_at: Time,
    missed: BTreeMap<NodeId, u32>,
}

impl Heartbeats {
    /// Call when the group has changed, so that a new member watches this controller at once.
    pub(super) fn on_membership(&mut self, now: Time, is_member: impl Fn(NodeId) -> bool) {
        self.missed.retain(|node, _| is_member(*node));
        self.send_at = Some(now);
    }

    pub(super) fn next_deadline(&self) -> Option<Time> {
        self.send_at
    }

    pub(super) fn is_due(&mut self, now: Time) -> bool {
        super::timers::due(&mut self.send_at, now)
    }

    pub(super) fn on_own(&mut self, now: Time) {
        self.send_at.get_or_insert(now + INTERVAL);
        if now >= self.count_at {
            self.count_at = now + INTERVAL;
            self.missed.values_mut().for_each(|count| *count = count.saturating_add(1));
        }
    }

    pub(super) fn on_peer(&mut self, node: NodeId) {
        self.missed.insert(node, 0);
    }

    pub(super) fn silent(&self) -> impl Iterator<Item = NodeId> {
        self.missed.iter().filter(|(_, count)| **count >= MISSED_TO_REPORT).map(|(node, _)| *node)
    }
}
