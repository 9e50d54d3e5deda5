//! Fuzzes a three-node ring with lost, duplicated, delayed and forged packets. Forged packets are
//! mutated copies of real ones, or are built from plausible numbers.
//!
//! Invariants: without forgery, all nodes deliver only sent messages, in the same order. After
//! forgery, the nodes form one ring again.
#![no_main]

mod script;

use std::collections::VecDeque;
use std::time::Duration;

use base::{NodeId, Time};
use libfuzzer_sys::fuzz_target;
use script::Script;
use totem::wire::{self, CommitEntry, CommitToken, Header, Join, Kind, McastHeader, Message};
use totem::wire::{Order, RtrItem, Token, seal_mcast};
use totem::{Bytes, Config, ConfigKind, Guarantee, Output, RingId, Srp, State};

const NODES: usize = 3;
/// How long a packet travels.
const HOP: Duration = Duration::from_micros(100);
/// More outputs than one packet can legitimately cause.
const OUTPUTS_MAX: usize = 100_000;
/// The steps in which the nodes must form a ring and send their messages.
const SETTLE_STEPS: u32 = 20_000;
/// More steps than one rotation of the token takes, with its repetitions and requests.
const ROTATION_STEPS: u32 = 32;

fn config() -> Config {
    Config { send_join: Duration::ZERO, ..Config::with_token(200) }
}

struct World {
    now: Time,
    nodes: Vec<Srp>,
    /// Packets in flight, with their destination.
    in_flight: VecDeque<(usize, Bytes)>,
    /// Recent packets, as material for forgery.
    seen: VecDeque<Bytes>,
    /// The messages that each node delivered in its current ring.
    received: Vec<(RingId, Vec<Vec<u8>>)>,
    sent: u32,
    is_forged: bool,
    has_jitter: bool,
    /// The state of the random number generator for jitter.
    steps: u32,
}

impl World {
    fn new(has_jitter: bool) -> World {
        let node = |id: u32| Srp::new(config(), NodeId(id), 0, u64::from(id));
        let mut world = World {
            now: Time::from_millis(100),
            nodes: (1..=NODES as u32).map(node).collect(),
            in_flight: VecDeque::new(),
            seen: VecDeque::new(),
            received: vec![(RingId::default(), Vec::new()); NODES],
            sent: 0,
            is_forged: false,
            has_jitter,
            steps: 1,
        };
        for at in 0..NODES {
            world.nodes[at].interface_changed(world.now);
            world.drain(at);
        }
        world.settle();
        assert!(world.nodes.iter().all(|node| node.members().len() == NODES), "no ring");
        world
    }

    fn drain(&mut self, at: usize) {
        let mut count = 0;
        while let Some(output) = self.nodes[at].poll_output() {
            count += 1;
            assert!(count < OUTPUTS_MAX, "one packet, and no end of outputs");
            match output {
                Output::Multicast(packet) => {
                    for to in (0..NODES).filter(|to| *to != at) {
                        self.in_flight.push_back((to, packet.clone()));
                    }
                    self.remember(packet);
                }
                Output::Unicast { to, packet } => {
                    if let Some(to) = (to.0 as usize).checked_sub(1).filter(|to| *to < NODES) {
                        self.in_flight.push_back((to, packet.clone()));
                    }
                    self.remember(packet);
                }
                Output::Config(change) if change.kind == ConfigKind::Regular => {
                    self.received[at] = (change.ring_id, Vec::new());
                    self.nodes[at].trans_ack(self.now);
                }
                Output::Deliver(delivery) => self.received[at].1.push(delivery.payload.to_vec()),
                _ => {}
            }
        }
    }

    fn remember(&mut self, packet: Bytes) {
        if self.seen.len() == 40 {
            self.seen.pop_front();
        }
        self.seen.push_back(packet);
    }

    /// Delivers one packet, or advances the clock to the next deadline.
    fn step(&mut self) {
        if self.has_jitter {
            // Packets of different nodes overtake each other at times.
            self.steps = self.steps.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
            let jitter = (self.steps >> 24) as usize;
            self.pass(HOP * (1 + jitter as u32 % 8));
            if jitter < 32 && self.in_flight.len() > 1 {
                let at = jitter % self.in_flight.len();
                self.in_flight.swap(0, at);
            }
        } else {
            self.pass(HOP);
        }
        if let Some((to, packet)) = self.in_flight.pop_front() {
            // A forged packet may fail to decode.
            let _ = self.nodes[to].handle_packet(self.now, &packet);
            return self.drain(to);
        }
        let Some(next) = self.nodes.iter().filter_map(Srp::next_deadline).min() else { return };
        self.pass(next.since(self.now).max(Duration::from_micros(10)));
    }

    fn pass(&mut self, time: Duration) {
        self.now = self.now + time;
        for at in 0..NODES {
            if self.nodes[at].next_deadline().is_some_and(|due| due <= self.now) {
                self.nodes[at].handle_timeout(self.now);
                self.drain(at);
            }
        }
    }

    /// Runs until all nodes are in one ring and have sent all their messages.
    fn settle(&mut self) -> bool {
        // A forged token can count frames that no node has. The members treat them as lost,
        // and request them for `fail_recv_const` rotations.
        let rotations = if self.is_forged { config().fail_recv_const } else { 0 };
        for _ in 0..SETTLE_STEPS + rotations * ROTATION_STEPS {
            let is_done = self.nodes.iter().all(|node| {
                let is_up = node.state() == State::Operational && node.members().len() == NODES;
                is_up && node.ring_id() == self.nodes[0].ring_id() && !node.has_unsent()
            });
            let counts = self.received.iter().map(|(_, received)| received.len());
            let have_all = self.is_forged || counts.clone().min() == counts.max();
            if is_done && have_all && self.in_flight.len() <= NODES {
                return true;
            }
            self.step();
        }
        false
    }

    fn check(&self) {
        for (ring, received) in &self.received {
            for (other_ring, other) in &self.received {
                assert!(
                    ring != other_ring || received.iter().zip(other).all(|(a, b)| a == b),
                    "two orders"
                );
            }
            for message in received {
                let number = message.first_chunk::<4>().map(|word| u32::from_le_bytes(*word));
                assert!(number.is_some_and(|number| number < self.sent), "message was never sent");
            }
        }
    }

    /// A ring id for a forged packet: usually a node's current one, sometimes modified.
    fn ring(&self, script: &mut Script<'_>) -> RingId {
        let ring = self.nodes[script.below(NODES)].ring_id();
        let rep = if script.byte() < 240 { ring.rep } else { NodeId(script.number()) };
        match script.byte() {
            0..160 => RingId { rep, ..ring },
            160..250 => RingId { rep, seq: ring.seq.wrapping_add(u64::from(script.byte() & 12)) },
            _ => RingId { rep, seq: u64::MAX - u64::from(script.byte()) },
        }
    }

    fn forge(&self, script: &mut Script<'_>) -> Vec<u8> {
        let node = |script: &mut Script<'_>| match script.byte() {
            small @ 0..230 => NodeId(u32::from(small % 5)),
            _ => NodeId(script.number()),
        };
        let nodes = |script: &mut Script<'_>| -> Vec<NodeId> {
            (0..script.below(6)).map(|_| node(script)).collect()
        };
        let ring_id = self.ring(script);
        let (kind, message) = match script.below(7) {
            0 => {
                let rtr = (0..script.below(8))
                    .map(|_| RtrItem { ring_id: self.ring(script), seq: script.number() })
                    .collect();
                let token = Token {
                    seq: script.number(),
                    token_seq: script.number(),
                    aru: script.number(),
                    aru_addr: node(script).0,
                    ring_id,
                    backlog: script.number(),
                    fcc: script.number(),
                    retrans_flg: script.number(),
                    rtr,
                };
                (Kind::Token, Message::Token(token))
            }
            1 => {
                let (proc_list, failed_list) = (nodes(script), nodes(script));
                let system_from = node(script);
                let join = Join { system_from, ring_seq: ring_id.seq, proc_list, failed_list };
                (Kind::Join, Message::Join(join))
            }
            2 => {
                let members = nodes(script);
                let entry = |_: &NodeId| CommitEntry {
                    ring_id: self.ring(script),
                    aru: script.number(),
                    high_delivered: script.number(),
                    received_flg: script.number(),
                };
                let entries = members.iter().map(entry).collect();
                let (token_seq, memb_index) = (script.number(), script.byte() as u32 % 5);
                let retrans_flg = 0;
                let token =
                    CommitToken { token_seq, ring_id, retrans_flg, memb_index, members, entries };
                (Kind::Commit, Message::Commit(token))
            }
            3 => (Kind::MergeDetect, Message::MergeDetect { system_from: node(script), ring_id }),
            4 => (Kind::HoldCancel, Message::HoldCancel { ring_id }),
            _ => {
                let system_from = node(script);
                let mcast = McastHeader {
                    system_from,
                    seq: script.number(),
                    this_seqno: 0,
                    ring_id,
                    node_id: 0,
                    guarantee: 0,
                };
                let mut packet = vec![0; wire::MCAST_LEN];
                let pieces = script.below(3);
                packet.extend([0, 0, 0, 0, script.byte() % 3, script.byte() % 3, pieces as u8, 0]);
                packet.extend((0..pieces).flat_map(|_| [6, 0]));
                packet.extend((0..pieces).flat_map(|_| [1, 0, 1, 0, b'a', b'x']));
                seal_mcast(&mut packet, script.byte() % 3, &mcast);
                return packet;
            }
        };
        let from = if script.flag() { node(script) } else { NodeId(0) };
        let order = if script.byte() < 220 { Order::NATIVE } else { Order::Big };
        wire::encode(&Header { order, ..Header::own(kind, from, 0) }, &message)
    }

    fn act(&mut self, script: &mut Script<'_>) {
        match script.below(12) {
            0 | 1 => {
                let (at, len) = (script.below(NODES), script.below(6000));
                let mut body = self.sent.to_le_bytes().to_vec();
                body.resize(4 + len, 7);
                self.sent += 1;
                self.nodes[at].multicast(self.now, Guarantee::Agreed, b"a", &mut body);
                self.drain(at);
            }
            2 | 3 => (0..=script.below(40)).for_each(|_| self.step()),
            4 if !self.in_flight.is_empty() => {
                let at = script.below(self.in_flight.len());
                self.in_flight.remove(at);
            }
            5 if !self.in_flight.is_empty() => {
                let at = script.below(self.in_flight.len());
                let again = self.in_flight[at].clone();
                self.in_flight.push_back(again);
            }
            6 => self.pass(Duration::from_millis(script.below(300) as u64)),
            7 | 8 if !self.seen.is_empty() => {
                self.is_forged = true;
                let mut packet = self.seen[script.below(self.seen.len())].to_vec();
                for _ in 0..=script.below(3) {
                    let at = script.below(packet.len().min(200));
                    packet[at] = script.byte();
                }
                if script.byte() > 200 {
                    packet.truncate(script.below(packet.len()));
                }
                self.in_flight.push_front((script.below(NODES), Bytes::from(packet)));
                self.step();
            }
            _ => {
                self.is_forged = true;
                let packet = Bytes::from(self.forge(script));
                self.in_flight.push_front((script.below(NODES), packet));
                self.step();
            }
        }
    }
}

fuzz_target!(|data: &[u8]| {
    let mut script = Script(data);
    let mut world = World::new(script.flag());
    for _ in 0..60 {
        if script.is_over() {
            break;
        }
        world.act(&mut script);
        if !world.is_forged {
            world.check();
        }
    }
    // The ring must recover from any forgery.
    assert!(world.settle(), "the ring does not come together again");
    if !world.is_forged {
        world.check();
    }
});
