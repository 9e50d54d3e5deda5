//! Counts the votes and decides whether the partition is quorate.
//!
//! Source: `spec/corosync-services.md` §9.5.

use base::NodeId;
use base::log::Priority;

use super::wire::{self, flag};
use super::{NodeState, QuorumUpdate, SUBSYS, TieBreaker, Votequorum};
use crate::cmap::Value;
use crate::engine::Ctx;

impl Votequorum {
    /// Returns the votes needed for quorum and the votes present. Unless `max_expected` is 0, it
    /// replaces the members' expected votes. Without `allow_decrease`, the current quorum is the
    /// minimum, except with `two_node`.
    pub(super) fn needed(&self, allow_decrease: bool, max_expected: u32) -> (u32, u32) {
        let mut max_expected = max_expected;
        if self.allow_downscale && allow_decrease && max_expected > 0 {
            max_expected = max_expected.max(self.ev_barrier);
        }
        let (mut highest, mut total, mut nodes) = (0u32, 0u32, 0u32);
        for node in self.nodes.iter().filter(|node| node.state == NodeState::Member) {
            highest = highest.max(node.expected);
            total = total.saturating_add(node.votes);
            nodes += 1;
        }
        if self.us_flags() & flag::QDEVICE_CAST_VOTE != 0 {
            total = total.saturating_add(self.device.votes);
            nodes += 1;
        }
        if max_expected > 0 {
            highest = max_expected;
        }
        let majority = |votes: u32| (u64::from(votes) + 2) / 2;
        let mut new = u32::try_from(majority(highest).max(majority(total))).unwrap_or(u32::MAX);
        if !allow_decrease {
            new = new.max(self.quorum);
        }
        if self.two_node && nodes <= 2 {
            new = 1;
        }
        (new, total)
    }

    /// Valid between two synchronisations. `published` is the quorum that clients see.
    pub fn broken_invariant(&self, published: bool) -> Option<&'static str> {
        let mut counted = self.nodes.iter().filter(|node| node.state == NodeState::Member);
        if counted.any(|node| !self.members.contains(&NodeId(node.id))) {
            Some("only the votes of members count")
        } else {
            (published != self.is_quorate).then_some("clients see the current quorum")
        }
    }

    /// Whether the other members have enough votes without this node. The quorum device does not
    /// count: its failure would end quorum before the node could return.
    pub fn can_spare(&self, spared: NodeId) -> bool {
        let others =
            self.nodes.iter().filter(|it| it.state == NodeState::Member && it.id != spared.0);
        others.map(|it| it.votes).fold(0, u32::saturating_add) >= self.needed(false, 0).0
    }

    /// Recomputes the quorum and whether this partition has it. `allow_decrease` lets the quorum
    /// fall. `by_current_nodes` sets the expected votes to the number of current members.
    pub(super) fn recalculate(
        &mut self,
        ctx: &mut Ctx<'_>,
        allow_decrease: bool,
        by_current_nodes: bool,
    ) {
        let members = self.nodes.iter().filter(|node| node.state == NodeState::Member);
        let (mut total, mut count) = (0u32, 0u32);
        for node in members {
            total = total.saturating_add(node.votes);
            count += 1;
        }
        if self.device.votes != 0 {
            total = total.saturating_add(self.device.votes);
            count += 1;
        }
        let cluster_members = if by_current_nodes { count } else { 0 };
        if total > self.us_expected() {
            if let Some(us) = self.us() {
                us.expected = total;
            }
            self.notify_expected(ctx);
        }
        self.grow_tracking_barrier(ctx);
        let (quorum, total) = self.needed(allow_decrease, cluster_members);
        self.quorum = quorum;
        if cluster_members != 0 {
            for node in self.nodes.iter_mut().filter(|node| node.state == NodeState::Member) {
                node.expected = cluster_members;
            }
        }
        self.decide(ctx, total);
    }

    /// With `expected_votes_tracking`, records the expected votes if they are the highest so far.
    pub(super) fn grow_tracking_barrier(&mut self, ctx: &mut Ctx<'_>) {
        if !self.ev_tracking {
            return;
        }
        self.ev_tracking_barrier = self.ev_tracking_barrier.max(self.us_expected());
        let barrier = Value::U32(self.ev_tracking_barrier);
        ctx.map.put("runtime.votequorum.ev_tracking_barrier", barrier);
    }

    /// Decides whether the partition is quorate with `total` votes.
    fn decide(&mut self, ctx: &mut Ctx<'_>, total: u32) {
        let expected = self.us_expected();
        if self.wait_for_all && self.wfa_status {
            if total != expected {
                ctx.notice(
                    SUBSYS,
                    format!(
                        "Waiting for all cluster members. Current votes: {total} expected_votes: \
                         {expected}"
                    ),
                );
                return;
            }
            self.set_wfa_status(ctx, false);
        }
        let mut quorate = self.quorum <= total;
        if quorate {
            self.record_lowest_and_highest_id(ctx);
        }
        if self.tie_breaker != TieBreaker::None && total == expected / 2 {
            let lost = self.previous_members.len() as i64 - self.members.len() as i64;
            if lost < i64::from(self.quorum) && self.breaks_tie() {
                quorate = true;
            }
        }
        if self.device_master_wins && !quorate {
            let both = flag::QDEVICE_MASTER_WINS | flag::QDEVICE_CAST_VOTE;
            quorate = self
                .nodes
                .iter()
                .any(|node| node.state == NodeState::Member && node.flags & both == both);
        }
        let changed = quorate != self.is_quorate;
        if changed {
            ctx.log(Priority::Debug, SUBSYS, || {
                if quorate {
                    "quorum regained, resuming activity".into()
                } else {
                    "quorum lost, blocking activity".into()
                }
            });
        }
        self.is_quorate = quorate;
        self.set_us_flag(flag::QUORATE, quorate);
        if self.wait_for_all {
            self.set_wfa_status(ctx, !quorate);
        }
        if changed && !self.is_syncing {
            self.publish_update(ctx);
        }
    }

    /// Notifies the quorum service and the trackers.
    pub(super) fn publish_update(&mut self, ctx: &mut Ctx<'_>) {
        self.updates.push_back(QuorumUpdate {
            members: self.members.clone(),
            is_quorate: self.is_quorate,
            ring: self.ring,
        });
        self.notify_quorum(ctx);
    }

    /// Records the lowest and highest member ids for the tie breaker, and publishes them in cmap.
    fn record_lowest_and_highest_id(&mut self, ctx: &mut Ctx<'_>) {
        let ids =
            || self.nodes.iter().filter(|node| node.state == NodeState::Member).map(|node| node.id);
        let (Some(lowest), Some(highest)) = (ids().min(), ids().max()) else { return };
        self.lowest = lowest;
        self.highest = highest;
        ctx.map.put("runtime.votequorum.lowest_node_id", Value::U32(lowest));
        ctx.map.put("runtime.votequorum.highest_node_id", Value::U32(highest));
    }

    /// Whether this partition wins an even split.
    fn breaks_tie(&self) -> bool {
        match &self.tie_breaker {
            TieBreaker::None => false,
            TieBreaker::Lowest => self.is_member(self.lowest),
            TieBreaker::Highest => self.is_member(self.highest),
            TieBreaker::List(ids) => {
                for id in ids {
                    let id = NodeId(*id);
                    if self.members.contains(&id) {
                        return true;
                    }
                    if self.previous_members.contains(&id) {
                        return false;
                    }
                }
                false
            }
        }
    }

    pub(super) fn is_member(&self, id: u32) -> bool {
        self.nodes.iter().any(|node| node.id == id && node.state == NodeState::Member)
    }

    pub(super) fn set_wfa_status(&mut self, ctx: &mut Ctx<'_>, waiting: bool) {
        self.wfa_status = waiting;
        self.set_us_flag(flag::WFA_STATUS, waiting);
        ctx.map.put("runtime.votequorum.wait_for_all_status", Value::U8(u8::from(waiting)));
    }

    pub(super) fn notify_expected(&self, ctx: &mut Ctx<'_>) {
        for tracker in &self.trackers {
            let event = wire::expected_event(tracker.context, self.us_expected());
            ctx.event(tracker.conn, event);
        }
    }

    pub(super) fn notify_quorum(&self, ctx: &mut Ctx<'_>) {
        for tracker in &self.trackers {
            ctx.event(tracker.conn, self.quorum_event(tracker.context));
        }
    }

    pub(super) fn quorum_event(&self, context: u64) -> crate::wire::Message {
        let registered = self.us_flags() & flag::QDEVICE_REGISTERED != 0;
        let device = registered.then_some(&self.device);
        wire::quorum_event(self.is_quorate, context, &self.nodes, device)
    }
}
