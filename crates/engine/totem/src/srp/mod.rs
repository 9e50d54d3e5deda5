//! The single ring protocol: the state machine of one node.
//!
//! There are four states. OPERATIONAL: the token rotates. GATHER: the ring broke or a new node
//! appeared, and nodes exchange join messages until they agree on the members. COMMIT: the node
//! with the lowest id sends a commit token around the new ring twice. RECOVERY: members exchange
//! the old ring's missing messages, then return to OPERATIONAL.
//!
//! Call [`Srp::handle_packet`] for each packet and [`Srp::handle_timeout`] at
//! [`Srp::next_deadline`]. After each call, drain [`Srp::poll_output`] and act on each output
//! *before* polling the next. A delivered message may complete the synchronisation of the services
//! that follows each membership change ([`Srp::trans_ack`]), which changes how the next frame is
//! reassembled.
//!
//! The protocol steps are methods of [`Srp`] in `gather`, `install`, `token` and `messages`. The
//! other modules each own one part of the state and have no access to `Srp`.
//!
//! Source: `spec/totem.md` §3 to §8.

mod delays;
mod deliver;
mod early;
mod event;
mod exclusion;
mod gather;
mod gathering;
mod hold;
mod install;
mod merge_guard;
mod messages;
mod output;
mod recovery;
mod rotation;
mod send;
mod stats;
mod store;
mod timers;
mod token;

#[cfg(test)]
mod tests;

pub use delays::Delays;
pub use event::{Event, GatherReason};
pub use exclusion::{Contact, Standing};
pub use output::{ConfigChange, ConfigKind, Delivery, Guarantee, Output, Suspicion};
pub use stats::Stats;

use crate::wire::{self, DecodeError, Header, Kind, Message};
use crate::{Bytes, Config, RingId};
use base::{NodeId, Time};
use delays::DelayRecorder;
use deliver::DeliveryQueue;
use early::Early;
use exclusion::Exclusion;
use gathering::Gathering;
use hold::Hold;
use merge_guard::MergeGuard;
use recovery::Recovery;
use rotation::Rotation;
use send::SendSide;
use stats::TokenTimes;
use std::collections::VecDeque;
use std::time::Duration;
use store::FrameStore;
use timers::{Timer, Timers};

/// The state of the membership protocol.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum State {
    /// The ring is established.
    Operational = 1,
    /// Looking for members.
    Gather = 2,
    /// A new ring is being agreed on.
    Commit = 3,
    /// The new ring exchanges what was missed in the old ones.
    Recovery = 4,
}

/// The sequence numbers in the first token of each ring. The protocol has 0 for both.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct FirstNumbers {
    /// The first message has the next number.
    pub message: u32,
    /// The token's hop counter.
    pub token: u32,
}

/// Upper bound for a plausible stored ring sequence number.
const STORED_RING_SEQ_MAX: u64 = 1 << 48;

/// The last operational ring's counters, saved while a new ring forms.
#[derive(Clone, Copy, Debug)]
struct SavedRing {
    /// "All received up to": no frame up to this number was missing.
    aru: u32,
    /// The highest sequence number received.
    high_seq: u32,
}

/// The protocol state machine of one node.
#[derive(Debug)]
pub struct Srp {
    config: Config,
    me: NodeId,
    state: State,

    ring_id: RingId,
    /// The last operational ring, whose frames are in the regular queue.
    old_ring_id: RingId,
    /// Members of the last operational ring.
    memb: Vec<NodeId>,
    /// Members of the ring being formed or in use.
    new_memb: Vec<NodeId>,
    /// Nodes that move from the old ring to the new one together.
    trans_memb: Vec<NodeId>,
    saved: Option<SavedRing>,

    gathering: Gathering,
    merge_guard: MergeGuard,
    recovery: Recovery,
    rotation: Rotation,
    hold: Hold,
    early: Early,
    exclusion: Exclusion,
    send: SendSide,
    store: FrameStore,
    delivery: DeliveryQueue,
    timers: Timers,

    first: FirstNumbers,
    /// The number of new frames that this node has sent; each frame's header carries it.
    this_seqno: u32,
    /// Regular tokens are ignored from entering GATHER until entering RECOVERY.
    discard_tokens: bool,
    /// The last token or commit token sent, kept for retransmission.
    stored_token: Option<Bytes>,
    /// When the pause timer last fired. A long gap means that this process was not scheduled.
    pause_stamp: Time,
    /// After a process pause, other nodes' join messages are dropped until this time.
    flush_until: Time,
    is_idle: bool,
    /// When the token that this node forwarded should be back.
    token_due: Time,
    /// When the last ring's token was last here.
    visited_at: Option<Time>,
    /// See [`Srp::set_receive_grace`].
    receive_grace: Duration,

    outputs: VecDeque<Output>,
    /// Our own control multicasts, waiting to be processed locally.
    loopback: VecDeque<Bytes>,
    /// The token in a single-node ring, waiting to be processed locally.
    self_token: Option<Bytes>,
    stats: Stats,
    token_times: TokenTimes,
    delays: DelayRecorder,
}

impl Srp {
    /// Names an invariant that does not hold. Only tests call this: a faulty peer can break one,
    /// and that must not end the daemon.
    pub fn broken_invariant(&self) -> Option<&'static str> {
        if self.state != State::Operational || self.memb.is_empty() {
            None
        } else if !self.memb.contains(&self.me) || !self.memb.contains(&self.ring_id.rep) {
            Some("a ring includes this node and its representative")
        } else if self.trans_memb.iter().any(|node| !self.memb.contains(node)) {
            Some("the transitional members are members")
        } else {
            self.next_deadline().is_none().then_some("a member always has a timer")
        }
    }

    /// Creates a node that has not started yet. `stored_ring_seq` is the value of the last
    /// [`Output::Persist`], or 0 on the first start. `seed` randomises the join delays.
    pub fn new(config: Config, me: NodeId, stored_ring_seq: u64, seed: u64) -> Srp {
        // A larger number means that the file is corrupt; other nodes would reject it.
        let stored_ring_seq =
            if stored_ring_seq < STORED_RING_SEQ_MAX { stored_ring_seq } else { 0 };
        let seq = stored_ring_seq + 1;
        let ring_id = RingId { rep: me, seq };
        let max_frame = config.net_mtu;
        let mut srp = Srp {
            config,
            me,
            state: State::Operational,
            ring_id,
            old_ring_id: ring_id,
            memb: Vec::new(),
            new_memb: Vec::new(),
            trans_memb: Vec::new(),
            saved: None,
            gathering: Gathering::new(me, seq, seed),
            merge_guard: MergeGuard::default(),
            recovery: Recovery::default(),
            rotation: Rotation::default(),
            hold: Hold::default(),
            early: Early::default(),
            exclusion: Exclusion::default(),
            send: SendSide::new(max_frame),
            store: FrameStore::default(),
            delivery: DeliveryQueue::new(me),
            timers: Timers::default(),
            first: FirstNumbers::default(),
            this_seqno: 0,
            discard_tokens: true,
            stored_token: None,
            pause_stamp: Time::ZERO,
            flush_until: Time::ZERO,
            is_idle: false,
            token_due: Time::ZERO,
            visited_at: None,
            receive_grace: Duration::ZERO,
            outputs: VecDeque::new(),
            loopback: VecDeque::new(),
            self_token: None,
            stats: Stats::default(),
            token_times: TokenTimes::default(),
            delays: DelayRecorder::default(),
        };
        srp.event(Event::LoadedRingId(ring_id));
        srp
    }

    /// Only tests call this, to reach the wrap: on all nodes alike, before they start.
    pub fn set_first_numbers(&mut self, first: FirstNumbers) {
        self.first = first;
    }

    /// Starts gathering members. Call this once the transport can send (upstream: about 100 ms
    /// after startup), and whenever the local interface goes up or down.
    pub fn interface_changed(&mut self, now: Time) {
        if !self.timers.is_running(Timer::Pause) {
            self.restart_pause(now);
        }
        self.abort_recovery();
        self.enter_gather(now, GatherReason::InterfaceChange);
        self.drain_loopback(now);
    }

    /// Processes a packet. On error, the packet was not a valid Totem message and was dropped.
    pub fn handle_packet(&mut self, now: Time, packet: &[u8]) -> Result<(), DecodeError> {
        let result = self.dispatch(now, packet, false);
        self.drain_loopback(now);
        result
    }

    fn drain_loopback(&mut self, now: Time) {
        while let Some(packet) = self.loopback.pop_front() {
            // Decoding our own packet cannot fail.
            let _ = self.dispatch(now, &packet, true);
        }
    }

    /// Decodes and handles a packet. `own` is true for packets from `loopback` and `self_token`.
    fn dispatch(&mut self, now: Time, packet: &[u8], own: bool) -> Result<(), DecodeError> {
        let (header, message) = match wire::decode(packet) {
            Ok(decoded) => decoded,
            Err(error) => {
                self.stats.rx_msg_dropped += 1;
                return Err(error);
            }
        };
        match message {
            Message::Token(token) => {
                self.stats.orf_token_rx += 1;
                self.on_token(now, token);
            }
            Message::Mcast(mcast) => {
                self.stats.mcast_rx += 1;
                self.on_mcast(now, NodeId(header.nodeid), &mcast, packet);
            }
            Message::MergeDetect { system_from, ring_id } => {
                self.stats.memb_merge_detect_rx += 1;
                if !own {
                    self.on_merge_detect(now, system_from, ring_id);
                }
            }
            Message::Join(join) => {
                self.stats.memb_join_rx += 1;
                if own || (join.system_from != self.me && !self.is_barred(join.system_from)) {
                    self.on_join(now, header.nodeid, join);
                }
            }
            Message::Commit(token) => {
                self.stats.memb_commit_token_rx += 1;
                self.on_commit_token(now, token);
            }
            Message::HoldCancel { ring_id } => {
                self.stats.token_hold_cancel_rx += 1;
                // Upstream does not byte-swap this message, so in the other byte order its ring id
                // never matches.
                if ring_id == self.ring_id && !header.order.is_foreign() {
                    self.on_hold_cancel(now);
                }
            }
        }
        Ok(())
    }

    /// Runs the timers that are due. Early, late and repeated calls are harmless.
    pub fn handle_timeout(&mut self, now: Time) {
        if let Some(token) = self.self_token.take() {
            // Decoding our own packet cannot fail.
            let _ = self.dispatch(now, &token, true);
        }
        while let Some(timer) = self.timers.pop(now) {
            self.on_timer(now, timer);
        }
        self.drain_loopback(now);
    }

    fn on_timer(&mut self, now: Time, timer: Timer) {
        let fails_nodes =
            self.state == State::Gather && matches!(timer, Timer::Consensus | Timer::TokenLoss);
        if fails_nodes && self.defer_after_pause(now, timer) {
            return;
        }
        match timer {
            Timer::TokenLoss | Timer::Heartbeat => self.on_token_loss(now),
            Timer::TokenWarning => {
                let span = self.config.token * self.config.token_warning / 100;
                self.event(Event::TokenWarning { ms: span.as_millis() as u64 });
                self.timers.set(Timer::TokenWarning, now + span);
            }
            Timer::TokenRetransmit => {
                if self.state != State::Gather && !self.release_token(now) {
                    self.send_stored_token();
                    self.timers.set(Timer::TokenRetransmit, now + self.config.token_retransmit);
                }
            }
            Timer::EarlyRetransmit => self.retransmit_early(now),
            Timer::RequestToken => self.repeat_token_request(now),
            Timer::TokenHold => self.release_token_if_due(now),
            Timer::Join => {
                if matches!(self.state, State::Gather | State::Commit) {
                    self.repeat_join(now);
                }
            }
            Timer::SendJoin => {
                if self.state == State::Gather {
                    self.send_join();
                }
            }
            Timer::Consensus => {
                if self.state == State::Gather {
                    self.stats.consensus_timeouts += 1;
                    self.consensus_expired(now);
                }
            }
            Timer::Merge => self.send_merge_detect(),
            Timer::Pause => {
                self.check_pause(now);
                self.restart_pause(now);
            }
        }
    }

    /// When to call [`handle_timeout`](Self::handle_timeout) next. A time in the past means
    /// immediately.
    pub fn next_deadline(&self) -> Option<Time> {
        if self.self_token.is_some() { Some(Time::ZERO) } else { self.timers.next() }
    }

    /// Returns the next output, or `None` when there are no more.
    pub fn poll_output(&mut self) -> Option<Output> {
        if self.exclusion.standing.is_isolated() {
            if let Some(leave) = self.exclusion.farewell.pop() {
                return Some(Output::Multicast(leave));
            }
            self.outputs.retain(|output| !matches!(output, Output::Multicast(_)));
        }
        self.outputs
            .pop_front()
            .or_else(|| self.delivery.poll_output(&mut self.send, &mut self.hold, &mut self.stats))
    }

    /// Sends a leave message, so that other members need not wait for a timeout. Afterwards, flush
    /// the transport and stop.
    pub fn leave(&mut self, now: Time) {
        self.send_leave(now);
        self.loopback.clear();
    }

    /// Applies new settings, except for the frame size. Protocol timers keep their deadline.
    pub fn set_config(&mut self, now: Time, config: Config) {
        let is_shorter = config.token < self.config.token;
        let net_mtu = self.config.net_mtu;
        self.config = Config { net_mtu, ..config };
        // The pause timer still runs with the old, longer interval, which would count as a pause
        // under the new token timeout.
        if is_shorter && self.timers.is_running(Timer::Pause) {
            self.restart_pause(now);
        }
    }

    /// The current settings.
    pub fn config(&self) -> &Config {
        &self.config
    }

    /// This node.
    pub fn me(&self) -> NodeId {
        self.me
    }

    /// The state of the membership protocol.
    pub fn state(&self) -> State {
        self.state
    }

    /// The id of the current ring, or of the ring being formed.
    pub fn ring_id(&self) -> RingId {
        self.ring_id
    }

    /// Whether messages of ours still wait for the token.
    pub fn has_unsent(&self) -> bool {
        self.send.has_unsent()
    }

    /// The members of the last operational ring.
    pub fn members(&self) -> &[NodeId] {
        &self.memb
    }

    /// All known nodes, including failed ones. The cfg service reports these as "reachable".
    pub fn processors(&self) -> &[NodeId] {
        self.gathering.processors()
    }

    /// The counters.
    pub fn stats(&self, now: Time) -> Stats {
        let (between, work, backlog) = self.token_times.averages();
        Stats {
            mtt_rx_token: between,
            avg_token_workload: work,
            avg_backlog_calc: backlog,
            time_since_token_last_received: self
                .token_times
                .last()
                .map_or(0, |last| now.since(last).as_millis() as u64),
            ..self.stats
        }
    }

    /// The delays that the token timeout must cover.
    pub fn delays(&self, now: Time) -> Delays {
        self.delays.delays(now)
    }

    /// When to wake up at the latest, so that [`note_wakeup`](Self::note_wakeup) detects pauses.
    pub fn wake_deadline(&self) -> Option<Time> {
        self.delays.wake_deadline()
    }

    /// Measures pauses of the process. Call it after each wait, with that wait's deadline.
    pub fn note_wakeup(&mut self, now: Time, deadline: Time) {
        self.delays.woken(now, deadline);
    }

    /// Reports that one of several links to a node has failed. The transport needs a fixed share of
    /// the token timeout to detect that, so the resulting wait for the token does not show which
    /// timeout is needed. It is left out of [`delays`](Self::delays).
    pub fn note_link_failure(&mut self) {
        self.delays.link_failed();
    }

    /// Discards the measured delays.
    pub fn clear_delays(&mut self) {
        self.delays = DelayRecorder::default();
    }

    /// Sets the counters and the delays back to 0 (`stats.clear.totem`).
    pub fn clear_stats(&mut self) {
        self.stats = Stats::default();
        self.token_times = TokenTimes::default();
        self.delays = DelayRecorder::default();
    }

    fn event(&mut self, event: Event) {
        self.outputs.push_back(Output::Event(event));
    }

    /// Whether this node is the ring's representative: the member with the lowest id.
    fn is_rep(&self) -> bool {
        self.ring_id.rep == self.me
    }

    /// The next member of the ring being formed or used.
    fn successor(&self) -> NodeId {
        let next = self.new_memb.iter().position(|id| *id == self.me).map_or(0, |at| at + 1);
        self.new_memb.get(next).or(self.new_memb.first()).copied().unwrap_or(self.me)
    }

    fn multicast_control(&mut self, header: &Header, message: &Message) {
        let packet = Bytes::from(wire::encode(header, message));
        self.loopback.push_back(packet.clone());
        self.outputs.push_back(Output::Multicast(packet));
    }

    fn own_header(&self, kind: Kind) -> Header {
        Header::own(kind, self.me, 0)
    }

    /// Keeps a token for retransmission.
    fn store_token(&mut self, message: &Message, kind: Kind) {
        let header = Header::own(kind, self.me, self.successor().0);
        self.stored_token = Some(Bytes::from(wire::encode(&header, message)));
    }

    fn send_stored_token(&mut self) {
        let Some(packet) = self.stored_token.clone() else { return };
        let to = self.successor();
        if to == self.me {
            self.self_token = Some(packet);
        } else {
            self.outputs.push_back(Output::Unicast { to, packet });
        }
    }
}

// `loopback` and `self_token` go through the normal decoder, so even the largest commit token must
// fit into a packet. It has 41 fixed bytes and 28 per member.
const _: () = assert!(wire::MAX_PROCESSORS * 28 + 41 < wire::MAX_PACKET);
