//! The votequorum service: a partition is quorate if it has a majority of the expected votes. It
//! supports `two_node`, `wait_for_all`, `last_man_standing`, `auto_tie_breaker`, `allow_downscale`
//! and a quorum device.
//!
//! This file: state and requests; [`settings`]: configuration; [`count`]: arithmetic; [`exec`]:
//! cluster messages and synchronisation; [`device`]: the quorum device's requests.
//!
//! In names, `us` is the local node, `wfa` is `wait_for_all`, `lms` is `last_man_standing`, and
//! `ev` is expected votes.
//!
//! Source: `spec/corosync-services.md` §9.

mod count;
mod device;
mod exec;
mod settings;
pub mod wire;

use base::{NodeId, Time};
use corosync_client::request::votequorum as request;
use std::collections::VecDeque;

use crate::cmap::Value;
use crate::engine::{ConnId, Ctx, ServiceId};
use crate::ring::RingId;
use crate::wire::{CsError, Fields};
use settings::Phase;
use wire::{flag, function, info_flag, param};

const SUBSYS: &str = "VOTEQ";

const TRACK_CURRENT: u32 = 1;
const TRACK_CHANGES: u32 = 2;
const TRACK_CHANGES_ONLY: u32 = 4;

/// Keys that take effect only at startup. They are read-only afterwards.
const FIXED_KEYS: &[&str] = &[
    "quorum.allow_downscale",
    "quorum.wait_for_all",
    "quorum.last_man_standing",
    "quorum.last_man_standing_window",
    "quorum.expected_votes_tracking",
    "quorum.auto_tie_breaker",
    "quorum.auto_tie_breaker_node",
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u32)]
pub enum NodeState {
    /// Not known yet (a quorum device that never registered).
    None = 0,
    Member = 1,
    /// Not in the partition.
    Dead = 2,
    /// The node is shutting down cleanly.
    Leaving = 3,
}

/// The vote state of a node, or of the quorum device (id 0).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Node {
    pub id: u32,
    pub state: NodeState,
    pub votes: u32,
    /// The votes it expects in the whole cluster.
    pub expected: u32,
    /// Flags of its last NODEINFO.
    pub flags: u32,
}

/// Selects the winner of an even split.
#[derive(Clone, Debug, PartialEq, Eq)]
enum TieBreaker {
    None,
    Lowest,
    Highest,
    List(Vec<u32>),
}

/// A quorum decision for the quorum service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QuorumUpdate {
    pub members: Vec<NodeId>,
    pub is_quorate: bool,
    pub ring: RingId,
}

#[derive(Debug)]
struct Tracker {
    conn: ConnId,
    /// The client's own value, which is sent back in each event.
    context: u64,
}

#[derive(Debug)]
pub struct Votequorum {
    me: NodeId,
    nodes: Vec<Node>,
    device: Node,
    device_name: Vec<u8>,
    /// False if the configuration conflicts with a quorum device.
    device_can_operate: bool,
    /// The partition is quorate if the device of any member has `master_wins` set and votes.
    device_master_wins: bool,
    device_timeout_ms: u32,
    device_sync_timeout_ms: u32,
    device_deadline: Option<Time>,
    /// A synchronisation is waiting for the device to poll.
    wait_for_poll: bool,
    /// The client that has last registered or polled, while it is connected.
    device_client: Option<ConnId>,
    /// The client whose device registration is in progress.
    registering: Option<ConnId>,
    /// The votes needed for quorum.
    quorum: u32,
    is_quorate: bool,
    two_node: bool,
    wait_for_all: bool,
    /// `wait_for_all` is currently blocking quorum.
    wfa_status: bool,
    /// `wait_for_all` is not configured, so it follows `two_node`.
    wfa_autoset: bool,
    tie_breaker: TieBreaker,
    /// The tie breaker as configured at startup. `tie_breaker` is the one in effect.
    start_tie_breaker: TieBreaker,
    last_man_standing: bool,
    lms_window_ms: u32,
    lms_deadline: Option<Time>,
    allow_downscale: bool,
    /// The expected votes as configured or set at run time. `allow_downscale` never goes lower.
    ev_barrier: u32,
    ev_tracking: bool,
    /// With `expected_votes_tracking`, the highest expected votes so far. It is stored on disk.
    ev_tracking_barrier: u32,
    /// The lowest and highest member ids of the last membership that had enough votes for quorum.
    lowest: u32,
    highest: u32,
    members: Vec<NodeId>,
    previous_members: Vec<NodeId>,
    ring: RingId,
    is_syncing: bool,
    /// This node's state has been sent in the current synchronisation.
    nodeinfo_sent: bool,
    trackers: Vec<Tracker>,
    updates: VecDeque<QuorumUpdate>,
}

impl Votequorum {
    /// Loads the service. `barrier` is the highest expected votes that `expected_votes_tracking`
    /// has stored.
    pub fn load(ctx: &mut Ctx<'_>, barrier: u32) -> Result<Votequorum, String> {
        let node = |id: u32, state: NodeState, votes: u32, flags: u32| Node {
            id,
            state,
            votes,
            expected: 1,
            flags,
        };
        let mut service = Votequorum {
            me: ctx.me,
            nodes: vec![node(ctx.me.0, NodeState::Member, 1, flag::FIRST)],
            device: node(0, NodeState::None, 0, 0),
            device_name: Vec::new(),
            device_can_operate: true,
            device_master_wins: false,
            device_timeout_ms: 10_000,
            device_sync_timeout_ms: 30_000,
            device_deadline: None,
            device_client: None,
            wait_for_poll: false,
            registering: None,
            quorum: 0,
            is_quorate: false,
            two_node: false,
            wait_for_all: false,
            wfa_status: false,
            wfa_autoset: false,
            tie_breaker: TieBreaker::None,
            start_tie_breaker: TieBreaker::None,
            last_man_standing: false,
            lms_window_ms: 10_000,
            lms_deadline: None,
            allow_downscale: false,
            ev_barrier: 0,
            ev_tracking: false,
            ev_tracking_barrier: barrier,
            lowest: 0,
            highest: 0,
            members: Vec::new(),
            previous_members: Vec::new(),
            ring: RingId::default(),
            is_syncing: false,
            nodeinfo_sent: false,
            trackers: Vec::new(),
            updates: VecDeque::new(),
        };
        ctx.map.put("runtime.votequorum.this_node_id", Value::U32(ctx.me.0));
        service.read_config(ctx, Phase::Start)?;
        for key in FIXED_KEYS {
            ctx.map.make_read_only(key);
        }
        service.recalculate(ctx, false, false);
        service.send_nodeinfo_us(ctx);
        Ok(service)
    }

    pub fn poll_output(&mut self) -> Option<QuorumUpdate> {
        self.updates.pop_front()
    }

    /// The highest expected votes so far, to be stored. `None` if `expected_votes_tracking` is off.
    pub fn tracked_expected_votes(&self) -> Option<u32> {
        self.ev_tracking.then_some(self.ev_tracking_barrier)
    }

    pub fn next_deadline(&self) -> Option<Time> {
        [self.lms_deadline, self.device_deadline].into_iter().flatten().min()
    }

    pub fn handle_timeout(&mut self, ctx: &mut Ctx<'_>) {
        if self.lms_deadline.is_some_and(|at| at <= ctx.now) {
            self.lms_deadline = None;
            if self.is_quorate {
                self.recalculate(ctx, true, true);
            }
        }
        if self.device_deadline.is_some_and(|at| at <= ctx.now) {
            self.device_deadline = None;
            // On a lossy ring, the client may not have been notified of the ring yet.
            if !self.wait_for_poll || self.nodeinfo_sent || self.device_client.is_none() {
                self.device_timed_out(ctx);
            }
        }
    }

    pub fn handle_disconnect(&mut self, conn: ConnId) {
        self.trackers.retain(|tracker| tracker.conn != conn);
        self.registering.take_if(|it| *it == conn);
        self.device_client.take_if(|it| *it == conn);
    }

    fn us(&mut self) -> Option<&mut Node> {
        let me = self.me.0;
        self.nodes.iter_mut().find(|node| node.id == me)
    }

    fn us_ref(&self) -> Option<&Node> {
        self.nodes.iter().find(|node| node.id == self.me.0)
    }

    fn us_flags(&self) -> u32 {
        self.us_ref().map_or(0, |us| us.flags)
    }

    fn us_expected(&self) -> u32 {
        self.us_ref().map_or(0, |us| us.expected)
    }

    fn set_us_flag(&mut self, flag: u32, on: bool) {
        if let Some(us) = self.us() {
            if on {
                us.flags |= flag;
            } else {
                us.flags &= !flag;
            }
        }
    }

    pub fn handle_request(&mut self, ctx: &mut Ctx<'_>, conn: ConnId, message: &Fields<'_>) {
        let id = message.i32(0).unwrap_or(-1);
        let answer = match id {
            request::GET_INFO => {
                self.get_info(ctx, conn, message);
                return;
            }
            request::SET_EXPECTED => self.set_expected(ctx, message),
            request::SET_VOTES => self.set_node_votes(ctx, message),
            request::TRACK_START => self.track_start(ctx, conn, message),
            request::TRACK_STOP => {
                let before = self.trackers.len();
                self.trackers.retain(|tracker| tracker.conn != conn);
                let found = self.trackers.len() < before;
                Some(if found { CsError::Ok } else { CsError::NotExist })
            }
            request::QDEVICE_REGISTER => {
                let Some(answer) = self.device_register(ctx, conn, message) else { return };
                Some(answer)
            }
            request::QDEVICE_UNREGISTER => self.device_unregister(ctx, message),
            request::QDEVICE_UPDATE => self.device_update(ctx, message),
            request::QDEVICE_POLL => self.device_poll(ctx, conn, message),
            request::QDEVICE_MASTER_WINS => self.device_set_master_wins(ctx, message),
            _ => None,
        };
        ctx.reply_status(conn, 0, answer.unwrap_or(CsError::InvalidParam));
    }

    fn get_info(&mut self, ctx: &mut Ctx<'_>, conn: ConnId, message: &Fields<'_>) {
        let wanted = match message.u32(16) {
            None | Some(0) => self.me.0,
            Some(id) => id,
        };
        let Some(node) = self.nodes.iter().find(|node| node.id == wanted) else {
            ctx.reply(conn, wire::info(CsError::NotExist, &wire::Info::default()));
            return;
        };
        let members = || self.nodes.iter().filter(|node| node.state == NodeState::Member);
        let mut total = members().fold(0u32, |sum, node| sum.saturating_add(node.votes));
        if node.flags & flag::QDEVICE_CAST_VOTE != 0 {
            total = total.saturating_add(self.device.votes);
        }
        let mut flags = 0;
        for (set, flag) in [
            (self.two_node, info_flag::TWONODE),
            (self.is_quorate, info_flag::QUORATE),
            (self.wait_for_all, info_flag::WAIT_FOR_ALL),
            (self.last_man_standing, info_flag::LAST_MAN_STANDING),
            (self.tie_breaker != TieBreaker::None, info_flag::AUTO_TIE_BREAKER),
            (self.allow_downscale, info_flag::ALLOW_DOWNSCALE),
            (node.flags & flag::QDEVICE_REGISTERED != 0, info_flag::QDEVICE_REGISTERED),
            (node.flags & flag::QDEVICE_ALIVE != 0, info_flag::QDEVICE_ALIVE),
            (node.flags & flag::QDEVICE_CAST_VOTE != 0, info_flag::QDEVICE_CAST_VOTE),
            (node.flags & flag::QDEVICE_MASTER_WINS != 0, info_flag::QDEVICE_MASTER_WINS),
        ] {
            if set {
                flags |= flag;
            }
        }
        let info = wire::Info {
            node: node.id,
            state: node.state as u32,
            votes: node.votes,
            expected: node.expected,
            highest_expected: members().map(|node| node.expected).max().unwrap_or(0),
            total,
            quorum: self.quorum,
            flags,
            qdevice_votes: self.device.votes,
            qdevice_name: self.device_name.clone(),
        };
        ctx.reply(conn, wire::info(CsError::Ok, &info));
    }

    fn set_expected(&mut self, ctx: &mut Ctx<'_>, message: &Fields<'_>) -> Option<CsError> {
        let value = message.u32(16)?;
        // The lower bound of `allow_downscale` does not apply to an administrator's request.
        let downscale = std::mem::replace(&mut self.allow_downscale, false);
        let (quorum, total) = self.needed(true, value);
        self.allow_downscale = downscale;
        if value < total || (self.is_quorate && quorum > total) {
            return Some(CsError::InvalidParam);
        }
        for node in self.nodes.iter_mut().filter(|node| node.state == NodeState::Member) {
            node.expected = value;
        }
        self.send_reconfigure(ctx, self.me.0, value, param::EXPECTED_VOTES);
        Some(CsError::Ok)
    }

    fn set_node_votes(&mut self, ctx: &mut Ctx<'_>, message: &Fields<'_>) -> Option<CsError> {
        let (votes, id) = (message.u32(16)?, message.u32(20)?);
        // Id 0 is the device.
        let Some(record) = self.record(id) else { return Some(CsError::NameNotFound) };
        let before = std::mem::replace(&mut record.votes, votes);
        let (quorum, total) = self.needed(true, 0);
        if quorum < total / 2 || quorum > total {
            if let Some(record) = self.record(id) {
                record.votes = before;
            }
            return Some(CsError::InvalidParam);
        }
        self.send_reconfigure(ctx, id, votes, param::NODE_VOTES);
        Some(CsError::Ok)
    }

    /// The record of a node, or of the device, which is number 0.
    pub(super) fn record(&mut self, id: u32) -> Option<&mut Node> {
        if id == 0 {
            return Some(&mut self.device);
        }
        self.nodes.iter_mut().find(|node| node.id == id)
    }

    fn track_start(
        &mut self,
        ctx: &mut Ctx<'_>,
        conn: ConnId,
        message: &Fields<'_>,
    ) -> Option<CsError> {
        let (context, flags) = (message.u64(16)?, message.u32(24)?);
        if flags & (TRACK_CURRENT | TRACK_CHANGES) != 0 {
            ctx.event(conn, wire::nodelist_event(context, self.ring, &self.members));
            ctx.event(conn, self.quorum_event(context));
        }
        if self.trackers.iter().any(|tracker| tracker.conn == conn) {
            return Some(CsError::Exist);
        }
        if flags & (TRACK_CHANGES | TRACK_CHANGES_ONLY) != 0 {
            self.trackers.push(Tracker { conn, context });
        }
        Some(CsError::Ok)
    }

    fn send_reconfigure(&self, ctx: &mut Ctx<'_>, node: u32, value: u32, param: u8) {
        let message = wire::reconfigure(node, value, param);
        ctx.mcast(ServiceId::Votequorum, function::RECONFIGURE, message);
    }

    fn send_nodeinfo_us(&self, ctx: &mut Ctx<'_>) {
        if let Some(us) = self.us_ref() {
            let message = wire::nodeinfo(us.id, us.votes, us.expected, us.flags);
            ctx.mcast(ServiceId::Votequorum, function::NODEINFO, message);
        }
    }

    fn send_nodeinfo_device(&self, ctx: &mut Ctx<'_>) {
        let message = wire::nodeinfo(0, self.device.votes, self.device.expected_on_wire(), 0);
        ctx.mcast(ServiceId::Votequorum, function::NODEINFO, message);
    }

    /// Applies changed keys below `quorum.` or `nodelist.`, from a client or from a reload.
    pub fn config_changed(&mut self, ctx: &mut Ctx<'_>, is_reload: bool) {
        if ctx.map.get_u8("quorum.cancel_wait_for_all").is_some_and(|value| value >= 1) {
            ctx.map.put("quorum.cancel_wait_for_all", Value::U8(0));
            self.send_reconfigure(ctx, self.me.0, 0, param::CANCEL_WFA);
        }
        let (votes, expected) = self.us_ref().map_or((0, 0), |us| (us.votes, us.expected));
        let before = (self.two_node, self.device.votes, self.ev_barrier);
        // Conflicts have been logged and are not fatal at run time.
        let _ = self.read_config(ctx, Phase::Running);
        let after = self.us_ref().map_or((0, 0), |us| (us.votes, us.expected));
        if (votes, expected) == after
            && before == (self.two_node, self.device.votes, self.ev_barrier)
            && is_reload
        {
            // Nothing changed here. Resending the old values would undo a change just made by
            // another node.
            return;
        }
        self.send_nodeinfo_us(ctx);
        self.send_nodeinfo_device(ctx);
        let now = self.us_ref().map_or((0, 0), |us| (us.votes, us.expected));
        if now.0 != votes {
            self.send_reconfigure(ctx, self.me.0, now.0, param::NODE_VOTES);
        }
        if now.1 != expected {
            self.send_reconfigure(ctx, self.me.0, now.1, param::EXPECTED_VOTES);
        }
    }

    /// With `allow_downscale`, announces a clean leave so that the others lower their expected
    /// votes.
    pub fn handle_exit(&mut self, ctx: &mut Ctx<'_>) {
        if self.allow_downscale {
            self.set_us_flag(flag::LEAVING, true);
            self.send_nodeinfo_us(ctx);
        }
    }
}

impl Node {
    /// The device has no expected votes, which is sent as 0.
    fn expected_on_wire(&self) -> u32 {
        if self.id == 0 { 0 } else { self.expected }
    }
}

#[cfg(test)]
#[path = "tests.rs"]
mod tests;
