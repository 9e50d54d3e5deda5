//! Cluster messages of votequorum, and its part in a synchronisation.
//!
//! In names, `us` is the local node, `wfa` is `wait_for_all`, `lms` is `last_man_standing`, and
//! `ev` is expected votes.
//!
//! Source: `spec/corosync-services.md` §9.6, §9.7.

use std::time::Duration;

use base::NodeId;
use base::log::Priority;

use super::wire::{self, flag, function, param};
use super::{Node, NodeState, SUBSYS, TieBreaker, Votequorum};
use crate::cmap::{Map, Value};
use crate::engine::{Ctx, ServiceId};
use crate::ring::RingId;
use crate::wire::Fields;

#[derive(Clone, Copy)]
struct NodeInfo {
    id: u32,
    votes: u32,
    expected: u32,
    flags: u32,
}

impl Votequorum {
    /// Handles a cluster message. Malformed messages are dropped.
    pub fn handle_delivery(
        &mut self,
        ctx: &mut Ctx<'_>,
        from: NodeId,
        function: u16,
        message: &Fields<'_>,
    ) {
        let done = match function {
            function::NODEINFO => self.nodeinfo(ctx, from, message),
            function::RECONFIGURE => self.reconfigure(ctx, message),
            function::QDEVICE_REG => self.device_registered(ctx, from, message),
            function::QDEVICE_RECONFIGURE => self.device_renamed(message),
            _ => Some(()),
        };
        if done.is_none() {
            ctx.log(Priority::Warning, SUBSYS, || {
                format!(
                    "Ignoring a malformed message of type {function} from node {from}. Please \
                     report this bug, with the output of `corosync -v` on both nodes"
                )
            });
        }
    }

    fn nodeinfo(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: &Fields<'_>) -> Option<()> {
        let info = NodeInfo {
            id: message.u32(16)?,
            votes: message.u32(20)?,
            expected: message.u32(24)?,
            flags: message.u32(28)?,
        };
        // Id 0 is the quorum device.
        if info.id == 0 {
            return self.nodeinfo_of_device(ctx, from, info);
        }
        let is_us = info.id == self.me.0;
        if is_us && info.flags & flag::LEAVING != 0 {
            // This message is for the other nodes. Clients of a leaving node must not see a loss of
            // quorum.
            return Some(());
        }
        let mut is_new = self.add_node(info.id);
        let us_expected_before = self.us_expected();
        let Some(at) = self.nodes.iter().position(|node| node.id == info.id) else {
            return Some(());
        };
        let before = self.nodes[at].clone();
        let node = &mut self.nodes[at];
        // This node's own message may be from an earlier ring, and must not restore a lost vote.
        let device = flag::QDEVICE_REGISTERED | flag::QDEVICE_ALIVE | flag::QDEVICE_CAST_VOTE;
        let kept = if is_us { device } else { 0 };
        let is_outdated = (info.flags ^ node.flags) & kept != 0;
        node.flags = info.flags & !kept | node.flags & kept;
        node.votes = info.votes;
        node.state = NodeState::Member;
        let (mut allow_decrease, mut by_current_nodes) = (false, false);
        if info.flags & flag::LEAVING != 0 {
            node.state = NodeState::Leaving;
            (allow_decrease, by_current_nodes) = (true, true);
        }
        if !self.is_quorate && info.flags & flag::QUORATE != 0 {
            allow_decrease = true;
            if let Some(us) = self.us() {
                us.expected = info.expected;
            }
        }
        let expected = if info.flags & flag::QUORATE != 0 || self.ev_tracking {
            info.expected
        } else {
            self.us_expected()
        };
        self.nodes[at].expected = expected;
        if self.last_man_standing && info.votes > 1 {
            ctx.log(Priority::Warning, SUBSYS, || {
                "Last Man Standing feature is supported only when all cluster nodes votes are set \
                 to 1. Disabling LMS."
                    .into()
            });
            self.last_man_standing = false;
            self.lms_deadline = None;
        }
        is_new |= self.us_expected() != us_expected_before;
        if is_new || is_us || info.flags & flag::FIRST != 0 || self.nodes[at] != before {
            self.recalculate(ctx, allow_decrease, by_current_nodes);
        }
        if self.wait_for_all
            && info.flags & flag::WFA_STATUS == 0
            && info.flags & flag::QUORATE != 0
        {
            self.set_wfa_status(ctx, false);
        }
        // The messages of a synchronisation overtake queued ones. So the other members may now count
        // a vote that this node has lost, and with `master_wins` that gives them quorum.
        if is_outdated {
            self.send_nodeinfo_us(ctx);
        }
        Some(())
    }

    fn nodeinfo_of_device(
        &mut self,
        ctx: &mut Ctx<'_>,
        from: NodeId,
        info: NodeInfo,
    ) -> Option<()> {
        let sender_is_quorate =
            self.nodes.iter().any(|node| node.id == from.0 && node.flags & flag::QUORATE != 0);
        let before = self.device.votes;
        if !self.is_quorate && sender_is_quorate {
            self.device.votes = info.votes;
        } else {
            self.device.votes = self.device.votes.max(info.votes);
        }
        if self.device.votes != before {
            self.recalculate(ctx, false, false);
        }
        Some(())
    }

    /// Inserts a node at the same position as upstream; the order is visible in notifications.
    /// Returns whether the node is new.
    fn add_node(&mut self, id: u32) -> bool {
        if self.nodes.iter().any(|node| node.id == id) {
            return false;
        }
        let last = self.nodes.len().saturating_sub(1);
        let at = self.nodes.iter().position(|node| node.id > id).unwrap_or(last);
        let node = Node { id, state: NodeState::Dead, votes: 0, expected: 0, flags: 0 };
        self.nodes.insert(at, node);
        true
    }

    fn reconfigure(&mut self, ctx: &mut Ctx<'_>, message: &Fields<'_>) -> Option<()> {
        let (id, value, what) = (message.u32(16)?, message.u32(20)?, message.u8(24)?);
        match what {
            param::EXPECTED_VOTES => {
                if value != 0 {
                    let members =
                        self.nodes.iter_mut().filter(|node| node.state == NodeState::Member);
                    for node in members {
                        node.expected = value;
                    }
                }
                self.notify_expected(ctx);
                self.ev_barrier = value;
                ctx.map.put("runtime.votequorum.ev_barrier", Value::U32(value));
                if self.ev_tracking {
                    let barrier = self.ev_tracking_barrier;
                    if let Some(us) = self.us() {
                        us.expected = us.expected.max(barrier);
                    }
                }
                self.recalculate(ctx, true, false);
            }
            param::NODE_VOTES => {
                if let Some(record) = self.record(id) {
                    record.votes = value;
                    self.recalculate(ctx, true, false);
                }
            }
            param::CANCEL_WFA => {
                self.set_wfa_status(ctx, false);
                ctx.log(Priority::Info, SUBSYS, || {
                    format!("wait_for_all_status reset by user on node {id}.")
                });
                self.recalculate(ctx, false, false);
            }
            _ => {}
        }
        Some(())
    }

    pub fn sync_init(&mut self, ctx: &mut Ctx<'_>, members: &[NodeId], ring: RingId) {
        self.is_syncing = true;
        self.nodeinfo_sent = false;
        if members.len() > 1 {
            self.set_us_flag(flag::FIRST, false);
        }
        let (mut any_left, mut listed_node_left) = (false, false);
        for gone in self.members.iter().filter(|node| !members.contains(node)) {
            any_left = true;
            listed_node_left |= is_listed(ctx.map, *gone);
            if let Some(node) = self.nodes.iter_mut().find(|node| node.id == gone.0) {
                node.state = NodeState::Dead;
            }
        }
        if self.last_man_standing {
            let count = members.len() as u32;
            let tie_breaker = self.tie_breaker != TieBreaker::None && self.is_member(self.lowest);
            if (count >= self.quorum && any_left) || (count <= self.quorum && tie_breaker) {
                self.lms_deadline =
                    Some(ctx.now + Duration::from_millis(self.lms_window_ms.into()));
            }
        }
        self.previous_members = std::mem::replace(&mut self.members, members.to_vec());
        self.ring = ring;
        if any_left && !listed_node_left {
            self.stop_expecting_unlisted(ctx);
        }
        let alive = flag::QDEVICE_REGISTERED | flag::QDEVICE_ALIVE;
        // Without a client, rings in quick succession would prolong the wait indefinitely, and the node
        // would keep its old quorum.
        let may_wait = !self.wait_for_poll || self.device_client.is_some();
        if self.us_flags() & alive == alive && may_wait {
            let wait = self.device_sync_timeout_ms;
            self.device_deadline = Some(ctx.now + Duration::from_millis(wait.into()));
            self.wait_for_poll = true;
            let name = String::from_utf8_lossy(&self.device_name).into_owned();
            ctx.log(Priority::Info, SUBSYS, || {
                format!("waiting for quorum device {name} poll (but maximum for {wait} ms)")
            });
        }
    }

    /// Lowers the expected votes when nodes that a reload removed from the nodelist leave the ring.
    /// Until then their votes were still expected. (Corosync 3.1.7 may expect them until the next
    /// reload.)
    ///
    /// The caller must not do this if a listed node has left too, because that node could form a
    /// larger partition with the removed ones. It is also skipped if `block_unlisted_ips` is off,
    /// because the removed nodes could then join a listed node later.
    fn stop_expecting_unlisted(&mut self, ctx: &mut Ctx<'_>) {
        if ctx.map.get_u32("runtime.config.totem.block_unlisted_ips") == Some(0) {
            return;
        }
        let barrier = if self.ev_tracking { self.ev_tracking_barrier } else { 0 };
        // The configured value, or the one set at run time.
        let expected = self.ev_barrier.max(barrier);
        if expected >= self.us_expected() {
            return;
        }
        for node in self.nodes.iter_mut().filter(|node| node.state == NodeState::Member) {
            node.expected = expected;
        }
        self.recalculate(ctx, true, false);
        self.notify_expected(ctx);
    }

    /// Sends this node's state. Returns false while still waiting for the quorum device to poll.
    pub fn sync_process(&mut self, ctx: &mut Ctx<'_>) -> bool {
        if !self.nodeinfo_sent {
            self.nodeinfo_sent = true;
            if self.wait_for_poll
                && (self.device_client.is_some() || self.device_deadline.is_none())
            {
                let least = self.device_timeout_ms.min(self.device_sync_timeout_ms);
                let least = ctx.now + Duration::from_millis(least.into());
                self.device_deadline = self.device_deadline.max(Some(least));
            }
            self.send_nodeinfo_us(ctx);
            self.send_nodeinfo_device(ctx);
            if !self.device_name.is_empty() {
                let message = wire::qdevice_reg(true, &self.device_name);
                ctx.mcast(ServiceId::Votequorum, function::QDEVICE_REG, message);
            }
            for tracker in &self.trackers {
                let event = wire::nodelist_event(tracker.context, self.ring, &self.members);
                ctx.event(tracker.conn, event);
            }
        }
        !(self.us_flags() & flag::QDEVICE_REGISTERED != 0 && self.wait_for_poll)
    }

    /// Decides on quorum once all members have sent their state.
    pub fn sync_activate(&mut self, ctx: &mut Ctx<'_>) {
        self.recalculate(ctx, false, false);
        self.publish_update(ctx);
        self.is_syncing = false;
    }
}

/// Whether a node is in the nodelist. Without a nodelist, every node counts as listed.
fn is_listed(map: &Map, node: NodeId) -> bool {
    let mut ids = map.iter("nodelist.node.").filter(|(key, _)| key.ends_with(".nodeid")).peekable();
    ids.peek().is_none() || ids.any(|(_, id)| *id == Value::U32(node.0))
}
