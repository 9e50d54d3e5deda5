//! Notices controllers that are still members but do not run. Their nodes report no failures, so
//! the CIB looks healthy.
//!
//! Time is counted in this controller's own heartbeats that have come back through the group, so a
//! node whose messages are stuck accuses no peer. A controller that has never sent one is watched
//! only from a vote, which it must answer, to its next message. So is one that has sent heartbeats,
//! from its return to the group.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use base::{NodeId, Time};
use xml::Element;

/// Marks the `noop` requests of a controller that repeats them. Other implementations ignore it.
pub(super) const ATTRIBUTE: &str = "quorate-heartbeat";
/// Lists the peers whose heartbeats have stopped, for controllers that have started since.
const SILENT: &str = "quorate-silent";
/// Says that the sender is the DC, and that no node has a newer configuration.
pub(super) const CURRENT: &str = "quorate-current";
const INTERVAL: Duration = Duration::from_secs(5);
/// A controller may wait 10 s for another daemon.
const MISSED_TO_REPORT: u32 = 4;
/// By then, its pacemakerd has had the time to restart a controller that hangs.
const MISSED_TO_SKIP: u32 = 12;
/// A ring that works returns a message within this time.
const DELIVERY_MAX: Duration = Duration::from_secs(1);
/// How long a peer has been silent when it is reported, at most.
pub(super) const REPORTED_AFTER: Duration = INTERVAL.saturating_mul(MISSED_TO_REPORT);

#[derive(Debug, Default)]
pub(super) struct Heartbeats {
    /// `None` while this controller's heartbeat is on its way.
    send_at: Option<Time>,
    /// When it sent the oldest heartbeat that has not come back.
    sent_at: Option<Time>,
    /// Earlier heartbeats were caused by changes of the group, and do not count.
    count_at: Time,
    missed: BTreeMap<NodeId, u32>,
    /// The peers in `missed` that have sent no heartbeat.
    asked: BTreeSet<NodeId>,
    /// The peers that sent heartbeats until they left the group.
    away: BTreeSet<NodeId>,
    /// The DC's last heartbeat in this group had [`CURRENT`].
    pub(super) is_dc_current: bool,
}

impl Heartbeats {
    /// Call when the group has changed, so that a new member watches this controller at once.
    pub(super) fn on_membership(&mut self, now: Time, is_member: impl Fn(NodeId) -> bool) {
        for node in self.away.extract_if(.., |node| is_member(*node)) {
            self.missed.insert(node, 0);
            self.asked.insert(node);
        }
        let left = self.missed.extract_if(.., |node, _| !is_member(*node));
        self.away.extend(left.map(|(node, _)| node).filter(|node| !self.asked.contains(node)));
        self.asked.retain(|node| is_member(*node));
        (self.send_at, self.is_dc_current) = (Some(now), false);
    }

    pub(super) fn next_deadline(&self) -> Option<Time> {
        self.send_at
    }

    pub(super) fn is_due(&mut self, now: Time) -> bool {
        let is_due = super::timers::due(&mut self.send_at, now);
        self.sent_at = self.sent_at.or(is_due.then_some(now));
        is_due
    }

    /// For how long the ring has not delivered this controller's heartbeat, if that is unusual.
    pub(super) fn stall(&self, now: Time) -> Option<Duration> {
        self.sent_at.map(|at| now.since(at)).filter(|it| *it > DELIVERY_MAX)
    }

    pub(super) fn on_own(&mut self, now: Time) {
        self.sent_at = None;
        self.send_at.get_or_insert(now + INTERVAL);
        if now >= self.count_at {
            self.count_at = now + INTERVAL;
            self.missed.values_mut().for_each(|count| *count = count.saturating_add(1));
        }
    }

    /// Turns a `noop` into a heartbeat.
    pub(super) fn mark(&self, noop: Element) -> Element {
        let silent = self.silent().filter(|it| !self.asked.contains(it));
        let silent = Vec::from_iter(silent.map(|it| it.to_string()));
        let heartbeat = noop.with(ATTRIBUTE, "1");
        if silent.is_empty() { heartbeat } else { heartbeat.with(SILENT, silent.join(" ")) }
    }

    pub(super) fn on_peer(
        &mut self,
        node: NodeId,
        heartbeat: &Element,
        is_peer: impl Fn(NodeId) -> bool,
    ) {
        self.missed.insert(node, 0);
        self.asked.remove(&node);
        let silent = heartbeat.get(SILENT).unwrap_or_default().split(' ');
        // A controller that counted from zero would first say that the problem is over.
        for node in silent.filter_map(|id| id.parse().ok()).filter(|it| is_peer(*it)) {
            self.missed.entry(node).or_insert(MISSED_TO_REPORT);
        }
    }

    /// Call when the group has delivered this controller's vote.
    pub(super) fn on_vote(&mut self, peers: impl Iterator<Item = NodeId>) {
        self.asked.extend(peers.filter(|node| !self.missed.contains_key(node)));
        self.asked.iter().for_each(|node| _ = self.missed.entry(*node).or_default());
    }

    /// Call for each message that is not a heartbeat.
    pub(super) fn on_message(&mut self, from: NodeId) {
        if self.asked.remove(&from) {
            self.missed.remove(&from);
        }
    }

    /// False for Pacemaker, and for Quorate 0.3.0 or earlier.
    pub(super) fn come_from(&self, node: NodeId) -> bool {
        self.missed.contains_key(&node) && !self.asked.contains(&node)
    }

    pub(super) fn is_long_silent(&self, node: NodeId) -> bool {
        self.missed.get(&node).is_some_and(|count| *count >= MISSED_TO_SKIP)
    }

    pub(super) fn silent(&self) -> impl Iterator<Item = NodeId> {
        self.missed.iter().filter(|(_, count)| **count >= MISSED_TO_REPORT).map(|(node, _)| *node)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_controller_adopts_the_silent_peers_of_the_others_at_once() {
        let (mut it, heartbeat) = (Heartbeats::default(), Element::new("noop"));
        it.on_peer(NodeId(2), &heartbeat.clone().with(SILENT, "3"), |_| true);
        assert_eq!(Vec::from_iter(it.silent()), [NodeId(3)]);
        it.on_peer(NodeId(3), &heartbeat, |_| true);
        it.on_peer(NodeId(2), &heartbeat.with(SILENT, "3"), |_| true);
        assert_eq!(it.silent().count(), 0);
    }

    #[test]
    fn a_peer_that_returns_frozen_from_a_partition_is_silent() {
        // Its node may have been changed to Pacemaker, which answers without a heartbeat.
        for answers in [false, true] {
            let (mut it, peer) = (Heartbeats::default(), NodeId(2));
            it.on_peer(peer, &Element::new("noop"), |_| true);
            it.on_membership(Time::ZERO, |_| false);
            it.on_membership(Time::ZERO, |_| true);
            if answers {
                it.on_message(peer);
                it.on_membership(Time::ZERO, |_| true);
            }
            (0..MISSED_TO_REPORT).for_each(|n| it.on_own(Time::ZERO + INTERVAL * n));
            assert_eq!(it.silent().count(), usize::from(!answers));
        }
    }
}
