//! GATHER: join and leave messages, agreement on the members, foreign rings.
//!
//! Source: `spec/totem.md` §5.2 to §5.4, §5.8, §5.9.

use super::exclusion::{LEAVE_COPIES, Standing};
use super::gathering::join_interval_max;
use super::{Event, GatherReason, Output, Srp, State, Timer};
use crate::wire::{self, Header, Join, Kind, McastHeader, Message};
use crate::{Bytes, RingId};
use base::{NodeId, Time};
use std::time::Duration;

/// After a process pause, join messages are dropped for this time to flush stale ones from the
/// socket.
const FLUSH_AFTER_PAUSE: Duration = Duration::from_millis(10);

impl Srp {
    pub(super) fn enter_gather(&mut self, now: Time, reason: GatherReason) {
        self.delays.ring_ended(now, self.config.token);
        self.discard_tokens = true;
        self.self_token = None;
        self.hold.discard_token();
        self.timers.cancel(Timer::TokenHold);
        self.gathering.start(&self.config);
        self.exclusion.has_yielded = false;
        self.fail_barred_nodes();
        if self.config.send_join.is_zero() {
            self.send_join();
        } else {
            let delay = self.gathering.join_delay(self.config.send_join);
            self.timers.set(Timer::SendJoin, now + delay);
        }
        self.timers.set(Timer::Join, now + self.config.join);
        self.start_consensus_timer(now);
        for timer in [
            Timer::TokenRetransmit,
            Timer::EarlyRetransmit,
            Timer::RequestToken,
            Timer::TokenLoss,
            Timer::TokenWarning,
            Timer::Merge,
            Timer::Heartbeat,
        ] {
            self.timers.cancel(timer);
        }
        self.event(Event::Gather(reason));
        self.state = State::Gather;
        self.stats.gather_entered += 1;
        if reason == GatherReason::ConsensusExpired {
            self.stats.continuous_gather += 1;
        }
    }

    fn start_consensus_timer(&mut self, now: Time) {
        let from = now.max(self.gathering.consensus_from);
        self.timers.set(Timer::Consensus, from + self.config.consensus);
    }

    /// Forms a ring without a member whose engine is known to have ended. To the other members and
    /// to the services, this is an ordinary failure. Returns false, and does nothing, if the node's
    /// next engine may be taking part already.
    pub fn fail_member(&mut self, now: Time, node: NodeId) -> bool {
        if !matches!(self.state, State::Operational | State::Gather)
            || node == self.me
            || !self.memb.contains(&node)
            || self.gathering.in_other_ring.contains(&node)
        {
            return false;
        }
        // Another member may be paused or cut off. It keeps both of its timeouts.
        self.gathering.consensus_from = self.visited_at.unwrap_or(now) + self.config.token;
        if !self.gathering.failed_list.contains(&node) {
            self.gathering.fail(node);
            self.enter_gather(now, GatherReason::Death);
            self.drain_loopback(now);
        } else if now < self.gathering.consensus_from {
            self.start_consensus_timer(now);
        }
        true
    }

    fn note_other_ring(&mut self, node: NodeId) {
        if self.memb.contains(&node) {
            self.gathering.in_other_ring.insert(node);
        }
    }

    /// Resends the join message in case it was lost.
    pub(super) fn repeat_join(&mut self, now: Time) {
        self.send_join();
        self.timers.set(Timer::Join, now + self.gathering.next_join_interval(&self.config));
    }

    pub(super) fn send_join(&mut self) {
        self.stats.memb_join_tx += 1;
        let message = Message::Join(self.gathering.join_message(self.ring_id.seq));
        self.multicast_control(&self.own_header(Kind::Join), &message);
    }

    pub(super) fn send_leave(&mut self, _now: Time) {
        self.stats.memb_join_tx += 1;
        let message = Message::Join(self.gathering.leave_message(self.ring_id.seq));
        let header = Header { nodeid: 0, ..self.own_header(Kind::Join) };
        self.multicast_control(&header, &message);
    }

    /// Handles a join message, or a leave message if `header_nodeid` is 0.
    pub(super) fn on_join(&mut self, now: Time, header_nodeid: u32, mut join: Join) {
        let zero = NodeId(0);
        if join.system_from == zero
            || join.proc_list.contains(&zero)
            || join.failed_list.contains(&zero)
        {
            self.stats.rx_msg_dropped += 1;
            return;
        }
        if !self.gathering.is_plausible_ring_seq(join.ring_seq) {
            self.stats.rx_msg_dropped += 1;
            return;
        }
        self.check_pause(now);
        if now < self.flush_until && join.system_from != self.me {
            self.stats.rx_msg_dropped += 1;
            return;
        }
        self.gathering.highest_ring_seq = self.gathering.highest_ring_seq.max(join.ring_seq);
        // In OPERATIONAL, a lower number is a late message from the forming of this ring.
        if join.ring_seq > self.old_ring_id.seq
            || (join.ring_seq < self.old_ring_id.seq && self.state == State::Gather)
        {
            self.note_other_ring(join.system_from);
        }
        self.review_join(now, header_nodeid == 0, &mut join);
        let committed =
            self.new_memb.contains(&join.system_from) && join.ring_seq >= self.ring_id.seq;
        // A member of the ring being formed that has since discovered another node will reject the
        // commit token and gather again, so we must too. (Upstream waits for the token timeout
        // here, which can delay a new ring by seconds.)
        let found_more_nodes = header_nodeid != 0
            && self.new_memb.contains(&join.system_from)
            && self.gathering.lacks_processors_of(&join);
        match self.state {
            State::Operational => {
                let member = self.memb.contains(&join.system_from);
                let stale = member && join.ring_seq < self.ring_id.seq;
                // A non-member that lists any of our members as failed cannot merge with us until
                // it has formed its own ring and cleared that list. Gathering now would make us
                // mark it as failed in turn, and two large rings could repeat that indefinitely.
                // (Upstream checks only for its own id.)
                let excludes_member = join.failed_list.iter().any(|id| self.memb.contains(id));
                let is_uninvited =
                    self.exclusion.standing.is_waiting() && !join.proc_list.contains(&self.me);
                let is_ignored = !member
                    && (excludes_member
                        || is_uninvited
                        || !self.merge_guard.allows_merge(now, self.memb.len()));
                if !join.failed_list.contains(&self.me) && !stale && !is_ignored {
                    self.process_join(now, header_nodeid, &join);
                }
            }
            State::Gather => self.process_join(now, header_nodeid, &join),
            State::Commit if committed || found_more_nodes => {
                self.note_leave(header_nodeid, &join);
                self.gathering.merge_lists(&join, &self.memb);
                self.enter_gather(now, GatherReason::JoinCommit);
            }
            State::Recovery if committed => {
                self.note_leave(header_nodeid, &join);
                self.gathering.merge_lists(&join, &self.memb);
                self.abort_recovery();
                self.enter_gather(now, GatherReason::JoinRecovery);
            }
            State::Commit | State::Recovery => {}
        }
    }

    /// Records the sender of a leave message: a join message with node id 0 in its header.
    fn note_leave(&mut self, header_nodeid: u32, join: &Join) {
        if header_nodeid == 0
            && let Some(leaver) = join.failed_list.last()
        {
            // Only members can be reported as having left.
            if self.memb.contains(leaver) {
                self.gathering.leavers.insert(*leaver);
            }
            self.event(Event::LeaveReceived(*leaver));
        }
    }

    fn process_join(&mut self, now: Time, header_nodeid: u32, join: &Join) {
        self.note_leave(header_nodeid, join);
        let is_trusted = self.memb.contains(&join.system_from) && !self.prevents_merge(join);
        if !is_trusted {
            self.gathering.note_foreign_list(join);
        }
        if self.gathering.has_same_lists(join) {
            if header_nodeid != 0 {
                self.gathering.note_agreement(join.system_from);
            }
            if self.gathering.consensus_agreed() && self.gathering.conclude() {
                self.create_commit_token(now);
                return;
            }
        } else if self.gathering.merge_lists(join, if is_trusted { &self.memb } else { &[] }) {
            self.enter_gather(now, GatherReason::MergeJoin);
            return;
        }
        if self.state == State::Operational {
            self.enter_gather(now, GatherReason::JoinOperational);
        }
    }

    /// Whether a member again lists as failed only nodes of other rings that this node hears.
    ///
    /// If each of two rings sided with its own end of a cut, they would never merge. A ring without
    /// quorum has nothing to lose, so its members treat both ends alike.
    fn prevents_merge(&self, join: &Join) -> bool {
        let mut new = join.failed_list.iter().filter(|it| !self.gathering.failed_list.contains(it));
        let is_heard =
            |node: &NodeId| !self.memb.contains(node) && self.gathering.has_list_of(*node);
        self.exclusion.standing.lacks_quorum
            && self.merge_guard.has_failed_merge
            && new.next().is_some_and(is_heard)
            && new.all(is_heard)
    }

    /// Restarts GATHER with the nodes that agreed, or waits for the commit token if all did.
    /// Source: §5.7.
    pub(super) fn consensus_expired(&mut self, now: Time) {
        if self.gathering.consensus_agreed() {
            self.gathering.reset_consensus();
            self.start_token_timers(now);
        } else if self.fail_unresponsive(now) {
            self.enter_gather(now, GatherReason::ConsensusTimeout);
        }
    }

    /// A frame from another ring starts a merge.
    pub(super) fn on_foreign_mcast(&mut self, now: Time, mcast: &McastHeader) {
        let from = mcast.system_from;
        // Ignore a member's delayed frame from an earlier ring.
        let late = self.memb.contains(&from) && mcast.ring_id.seq < self.ring_id.seq;
        if self.state == State::Operational && late {
            return;
        }
        self.on_foreign_node(
            now,
            from,
            GatherReason::ForeignOperational,
            GatherReason::ForeignGather,
        );
    }

    pub(super) fn on_merge_detect(&mut self, now: Time, from: NodeId, ring_id: RingId) {
        if ring_id == self.ring_id {
            return;
        }
        let late = self.memb.contains(&from) && ring_id.seq < self.ring_id.seq;
        if self.state == State::Operational && late {
            return;
        }
        self.on_foreign_node(now, from, GatherReason::MergeOperational, GatherReason::MergeGather);
    }

    /// Starts a merge with a node that sent from another ring. `operational` and `gathering` are
    /// the reasons to log in these two states.
    fn on_foreign_node(
        &mut self,
        now: Time,
        from: NodeId,
        operational: GatherReason,
        gathering: GatherReason,
    ) {
        if from == self.me || from == NodeId(0) || self.is_barred(from) {
            return;
        }
        self.note_other_ring(from);
        match self.state {
            State::Operational if self.exclusion.standing.is_waiting() => {}
            State::Operational
                if !self.memb.contains(&from)
                    && !self.merge_guard.allows_merge(now, self.memb.len()) => {}
            State::Operational => {
                self.gathering.add_processor(from);
                self.enter_gather(now, operational);
            }
            State::Gather if !self.gathering.processors().contains(&from) => {
                self.gathering.add_processor(from);
                self.enter_gather(now, gathering);
            }
            State::Gather | State::Commit | State::Recovery => {}
        }
    }

    /// Restarts the periodic timer that [`Self::check_pause`] relies on.
    pub(super) fn restart_pause(&mut self, now: Time) {
        self.pause_stamp = now;
        self.timers.set(Timer::Pause, now + self.config.token / 5);
    }

    /// Detects that this process was not scheduled, in which case queued join messages are stale.
    pub(super) fn check_pause(&mut self, now: Time) {
        if !self.timers.is_running(Timer::Pause) {
            return;
        }
        let gap = now.since(self.pause_stamp);
        if gap > self.config.token / 2 {
            self.event(Event::ProcessPause { ms: gap.as_millis() as u64 });
            self.flush_until = now + FLUSH_AFTER_PAUSE;
            self.pause_stamp = now;
        }
    }

    /// A node that has just paused could not hear its only partner. Before it lists that one as
    /// failed, it waits for two of its join messages. It waits only once, because a node that is cut
    /// off must lose quorum in time. Returns whether the timer was set again.
    pub(super) fn defer_after_pause(&mut self, now: Time, timer: Timer) -> bool {
        // In a larger ring, the node loses against the others if it is alone. By waiting, it could
        // meet a second paused node, and the two could win a tie.
        if self.memb.len() != 2 {
            return false;
        }
        self.check_pause(now);
        let heard_by = self.flush_until + join_interval_max(&self.config) * 2;
        if self.flush_until == Time::ZERO || now >= heard_by {
            return false;
        }
        let until = *self.gathering.listens_until.get_or_insert(heard_by);
        if now < until {
            self.timers.set(timer, until);
        }
        now < until
    }

    pub(super) fn send_merge_detect(&mut self) {
        if self.state != State::Operational || !self.is_rep() {
            return;
        }
        self.stats.memb_merge_detect_tx += 1;
        let message = Message::MergeDetect { system_from: self.me, ring_id: self.ring_id };
        let packet = wire::encode(&self.own_header(Kind::MergeDetect), &message);
        self.outputs.push_back(Output::Multicast(packet.into()));
    }

    pub(super) fn on_token_loss(&mut self, now: Time) {
        self.timers.cancel(Timer::TokenWarning);
        match self.state {
            State::Operational => {
                self.event(Event::TokenLostOperational);
                self.event(Event::TokenTimedOut {
                    token_ms: self.config.token.as_millis() as u64,
                    consensus_ms: self.config.consensus.as_millis() as u64,
                });
                self.outputs.push_back(Output::CheckInterface);
                self.stats.operational_token_lost += 1;
                self.enter_gather(now, GatherReason::TokenLostOperational);
            }
            State::Gather => {
                let ms = self.config.consensus.as_millis() as u64;
                self.event(Event::ConsensusExpired { ms });
                self.stats.gather_token_lost += 1;
                self.consensus_expired(now);
                self.enter_gather(now, GatherReason::ConsensusExpired);
            }
            State::Commit => {
                self.stats.commit_token_lost += 1;
                self.enter_gather(now, GatherReason::TokenLostCommit);
            }
            State::Recovery => {
                self.abort_recovery();
                self.stats.recovery_token_lost += 1;
                self.enter_gather(now, GatherReason::TokenLostRecovery);
            }
        }
    }
}

/// The [exclusion](super::exclusion) of sick nodes.
impl Srp {
    /// Replaces what is known about the other nodes. Forms a new ring if a member must go.
    pub fn set_standing(&mut self, now: Time, standing: Standing) {
        if standing.is_isolated() && !self.exclusion.standing.is_isolated() {
            let proc_list = self.memb.iter().copied().filter(|id| *id != self.me).collect();
            let (system_from, ring_seq) = (self.me, self.ring_id.seq);
            let leave = Join { system_from, ring_seq, proc_list, failed_list: vec![self.me] };
            let header = Header { nodeid: 0, ..self.own_header(Kind::Join) };
            let packet = Bytes::from(wire::encode(&header, &Message::Join(leave)));
            self.exclusion.farewell = vec![packet; LEAVE_COPIES];
        }
        self.exclusion.standing = standing;
        if self.gathering.candidates().into_iter().any(|node| self.is_barred(node)) {
            self.abort_recovery();
            self.enter_gather(now, GatherReason::Exclusion);
            self.drain_loopback(now);
        }
    }

    /// Whether the token is lost, and no new ring has formed yet.
    pub fn is_stalled(&self, now: Time) -> bool {
        self.visited_at.is_some_and(|at| now.since(at) >= self.config.token)
    }

    pub(super) fn is_barred(&self, node: NodeId) -> bool {
        let standing = &self.exclusion.standing;
        node != self.me && (standing.is_isolated() || standing.barred.contains(&node))
    }

    pub(super) fn fail_barred_nodes(&mut self) {
        for node in self.gathering.candidates() {
            if self.is_barred(node) {
                self.gathering.fail(node);
            }
        }
    }

    /// If a doubted node lists as failed a node that is evidently well, the sender is the one that
    /// has failed. The result is the same as if it had listed this node.
    pub(super) fn review_join(&mut self, now: Time, is_leave: bool, join: &mut Join) {
        let memory = self.config.token + self.config.consensus;
        // While links come up, a member may bar a node that the others already reach.
        let is_member = |node: &NodeId| self.memb.contains(node);
        let bars_newcomer = is_member(&join.system_from) && !join.failed_list.iter().any(is_member);
        if self.exclusion.blames_healthy_node(now, memory, join, &self.gathering.failed_list)
            && !bars_newcomer
        {
            join.failed_list = vec![self.me];
        }
        if !is_leave && self.state != State::Operational {
            self.exclusion.note_join(now, join.system_from);
        }
    }

    /// Marks the nodes that have not agreed as failed; the doubted ones alone, if there are any.
    /// A node that has missed them by its own fault marks all, and so leaves the ring.
    /// Returns false if the consensus timeout was extended instead.
    pub(super) fn fail_unresponsive(&mut self, now: Time) -> bool {
        let mut silent = self.gathering.unresponsive();
        let Standing { doubted, blameless, .. } = &self.exclusion.standing;
        let others = || self.gathering.candidates().into_iter().filter(|node| *node != self.me);
        // The loss of a member must not wait for another round.
        let are_foreign = silent
            .iter()
            .all(|node| !self.memb.contains(node) || self.gathering.has_list_of(*node));
        if let Some(fewer) = self.gathering.compromise(&silent).filter(|_| are_foreign) {
            silent = fewer;
        } else if silent.iter().all(|node| blameless.contains(node))
            && others().all(|node| doubted.contains(&node))
        {
            // Corosync would believe this node, and drop the healthy one.
            silent = others().collect();
        } else if silent.iter().any(|node| doubted.contains(node)) {
            silent.retain(|node| doubted.contains(node));
            // Two nodes that cannot reach each other time out together. If some members heard one
            // first and some the other, both would be excluded.
            let yields =
                self.gathering.candidates().len() > 3 && silent.iter().all(|it| *it < self.me);
            if yields && !std::mem::replace(&mut self.exclusion.has_yielded, true) {
                self.timers.set(Timer::Consensus, now + self.config.join);
                return false;
            }
        }
        silent.into_iter().for_each(|node| self.gathering.fail(node));
        true
    }
}
