//! The event queue, virtual time and faulty network of a ring simulation.

use crate::engine::Services;
use crate::node::{Incarnation, Node};
use crate::transport::{Datagram, Links, UDP_PAYLOAD_MAX};
use base::Time;
use corosync_conf::cmap::Map;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;
use totem::{Bytes, Config};

/// The capacity of a frozen node's socket buffer, in packets.
const INBOX: usize = 500;
/// How many recent packets are kept for tests that corrupt them.
const RECENT: usize = 64;
/// Limit on the links between two nodes.
const LINKS: usize = knet::LINKS as usize;
/// More events per virtual second indicate a livelock. The run then stops, and fails to converge.
const EVENTS_PER_SECOND_MAX: u64 = 2_000_000;
/// The delay between a delivery and the ping-pong client's next message.
const PING_DELAY: Duration = Duration::from_micros(15);
/// The minimum delay before a timer fires, which models process scheduling.
const WAKEUP_LATENCY: Duration = Duration::from_micros(20);

/// How the network behaves.
#[derive(Clone, Debug)]
pub struct Network {
    /// Lost packets per thousand.
    pub loss: u32,
    /// Duplicated packets per thousand.
    pub duplicates: u32,
    /// The minimum latency in microseconds.
    pub delay_min: u64,
    /// The maximum latency in microseconds. A value above the minimum causes reordering.
    pub delay_max: u64,
    /// `blocked[a][b]`: nothing gets from a to b.
    pub blocked: Vec<Vec<bool>>,
    /// `unplugged[link][node]`: the node is disconnected from that link.
    pub unplugged: Vec<Vec<bool>>,
    pub sick: Option<SickLink>,
}

/// One node's connection to one link, which works badly.
#[derive(Clone, Copy, Debug, Default)]
pub struct SickLink {
    pub node: usize,
    /// If set, only the path to this node is affected.
    pub peer: Option<usize>,
    pub link: u8,
    /// Lost packets per thousand, to the node and from it.
    pub loss: [u32; 2],
    /// The shortest and the longest additional delay in each direction, in microseconds.
    pub delay: (u64, u64),
    /// Longer packets are dropped.
    pub payload_max: Option<usize>,
}

impl Network {
    /// A network of `count` nodes without loss, duplicates or partitions.
    pub fn good(count: usize) -> Network {
        Network {
            loss: 0,
            duplicates: 0,
            delay_min: 300,
            delay_max: 500,
            blocked: vec![vec![false; count]; count],
            unplugged: vec![vec![false; count]; LINKS],
            sick: None,
        }
    }
}

#[derive(Debug)]
enum Event {
    Arrival {
        from: usize,
        to: usize,
        link: u8,
        packet: Bytes,
    },
    Wakeup {
        node: usize,
    },
    /// The ping-pong client sends its next message.
    NextPing {
        node: usize,
    },
}

/// The simulated cluster.
#[derive(Debug)]
pub struct World {
    /// May be changed at any time.
    pub network: Network,
    pub(crate) random: StdRng,
    now: Time,
    pub(crate) nodes: Vec<Node>,
    events: BTreeMap<(Time, u64), Event>,
    next_event: u64,
    config: Config,
    links: Option<Links>,
    /// The keys of `corosync.conf`. Without them, the nodes run only the ring.
    pub(crate) conf: Option<Map>,
    /// The number of events handled and their checksum. Both are equal for equal seeds.
    trace: (u64, u64),
    /// The latest packets, for tests that corrupt them.
    recent: VecDeque<Bytes>,
}

impl World {
    /// Creates `count` nodes with ids from 1, all powered off.
    pub fn new(seed: u64, count: usize, config: Config) -> World {
        World {
            network: Network::good(count),
            random: StdRng::seed_from_u64(seed),
            now: Time::from_millis(1),
            nodes: (1..=count as u32).map(Node::new).collect(),
            events: BTreeMap::new(),
            next_event: 0,
            config,
            links: None,
            conf: None,
            trace: (0, 0),
            recent: VecDeque::new(),
        }
    }

    /// Uses knet instead of the plain network. Call this before the first node starts.
    pub fn link(&mut self, links: Links) {
        self.links = Some(Links { count: links.count.clamp(1, knet::LINKS), ..links });
    }

    pub fn now(&self) -> Time {
        self.now
    }

    /// Events handled so far and their checksum.
    pub fn trace(&self) -> (u64, u64) {
        self.trace
    }

    /// The nodes; index 0 has id 1.
    pub fn nodes(&self) -> &[Node] {
        &self.nodes
    }

    /// The records of all incarnations of all nodes.
    pub fn incarnations(&self) -> Vec<Incarnation> {
        self.nodes.iter().flat_map(Node::incarnations).collect()
    }

    /// Prints every node's log with time stamps.
    pub fn verbose(&mut self) {
        self.nodes.iter_mut().for_each(|node| node.verbose = true);
    }

    /// Powers a node on.
    pub fn start(&mut self, index: usize) {
        if self.nodes[index].srp.is_none() {
            let seed = self.random.random();
            let (now, config, count) = (self.now, self.config.clone(), self.nodes.len());
            self.nodes[index].start(now, config, seed, count, self.links, self.conf.clone());
            self.process_outputs(index);
        }
    }

    /// Cuts a node's power.
    pub fn crash(&mut self, index: usize) {
        self.nodes[index].crash();
    }

    /// Shuts a node down cleanly.
    pub fn leave(&mut self, index: usize) {
        let now = self.now;
        if !self.nodes[index].frozen
            && let Some(srp) = &mut self.nodes[index].srp
        {
            srp.leave(now);
            self.process_outputs(index);
        }
        self.nodes[index].crash();
    }

    /// Stops a node's process (as SIGSTOP does).
    pub fn freeze(&mut self, index: usize) {
        if self.nodes[index].srp.is_some() {
            self.nodes[index].frozen = true;
        }
    }

    /// Resumes a frozen node, which then handles expired timers and buffered packets.
    pub fn thaw(&mut self, index: usize) {
        if !std::mem::take(&mut self.nodes[index].frozen) {
            return;
        }
        // Its wakeup was discarded while it was frozen.
        self.nodes[index].wakeup = None;
        if self.random.random_bool(0.5) {
            self.wake(index);
        }
        for (from, link, packet) in std::mem::take(&mut self.nodes[index].inbox) {
            self.arrive(from, index, link, &packet);
        }
        self.wake(index);
    }

    /// One node multicasts a message. Returns whether the ring has accepted it.
    pub fn send(&mut self, index: usize, size: usize) -> bool {
        let before = self.nodes[index].sent();
        if !self.nodes[index].frozen {
            let now = self.now;
            self.nodes[index].send(now, size);
            self.process_outputs(index);
        }
        self.nodes[index].sent() > before
    }

    /// Sends a series of messages, each as soon as the previous one is delivered.
    pub fn ping_pong(&mut self, index: usize, remaining_pings: u32) {
        self.nodes[index].remaining_pings = remaining_pings;
        self.send(index, 100);
    }

    /// Simulates slow clients by setting the minimum interval between a node's token sends. Zero
    /// removes the delay.
    pub fn slow_down(&mut self, index: usize, interval: Duration) {
        if let Some(srp) = &mut self.nodes[index].srp {
            srp.set_token_delay(interval);
        }
    }

    /// Delivers a forged packet that appears to come from the next node.
    pub fn inject(&mut self, index: usize, packet: &[u8]) {
        self.arrive((index + 1) % self.nodes.len(), index, 0, packet);
    }

    /// Sends a datagram from another process of a host. The network delays it by `delay`.
    pub(crate) fn post_late(&mut self, from: usize, datagram: Datagram, delay: Duration) {
        let now = self.now;
        self.now = now + delay;
        self.post(from, datagram);
        self.now = now;
    }

    /// Runs a node's due timers.
    fn wake(&mut self, index: usize) {
        let now = self.now;
        for datagram in self.nodes[index].handle_timeout(now) {
            self.post(index, datagram);
        }
        self.process_outputs(index);
    }

    /// The latest packets of all nodes.
    pub fn recent(&self) -> &VecDeque<Bytes> {
        &self.recent
    }

    /// Advances virtual time by `span` and handles the events that become due.
    pub fn run(&mut self, span: Duration) {
        self.run_until(self.now + span);
    }

    /// Lets a client call a node's services, if they run.
    pub(crate) fn with_services<T>(
        &mut self,
        index: usize,
        call: impl FnOnce(&mut Services) -> T,
    ) -> Option<T> {
        let result = call(self.nodes[index].services.as_mut()?);
        self.process_outputs(index);
        Some(result)
    }

    /// Returns early if a client of the services has an event to receive.
    pub(crate) fn run_until(&mut self, end: Time) {
        let events_max = EVENTS_PER_SECOND_MAX * (1 + end.as_nanos() / 1_000_000_000);
        while let Some(entry) = self.events.first_entry() {
            if entry.key().0 > end || self.trace.0 > events_max {
                break;
            }
            let ((at, _), event) = entry.remove_entry();
            self.now = self.now.max(at);
            let (Event::Arrival { to: node, .. }
            | Event::Wakeup { node }
            | Event::NextPing { node }) = event;
            self.handle(event);
            if self.nodes[node].services.as_ref().is_some_and(|it| !it.events.is_empty()) {
                return;
            }
        }
        self.now = end;
    }

    fn handle(&mut self, event: Event) {
        let mark = match &event {
            Event::Arrival { to, packet, .. } => (*to as u64) << 32 | packet.len() as u64,
            Event::Wakeup { node } => *node as u64,
            Event::NextPing { node } => !(*node as u64),
        };
        let mixed = self.trace.1.rotate_left(7) ^ mark ^ self.now.as_nanos();
        self.trace = (self.trace.0 + 1, mixed.wrapping_mul(0x9E37_79B9_7F4A_7C15));
        match event {
            Event::Arrival { from, to, link, packet } if self.nodes[to].frozen => {
                let inbox = &mut self.nodes[to].inbox;
                if inbox.len() < INBOX {
                    inbox.push((from, link, packet));
                }
            }
            Event::Arrival { from, to, link, packet } => self.arrive(from, to, link, &packet),
            Event::NextPing { node } => _ = self.send(node, 100),
            Event::Wakeup { node } => {
                let due = self.nodes[node].wakeup.is_some_and(|at| at <= self.now);
                if due && !self.nodes[node].frozen {
                    self.nodes[node].wakeup = None;
                    self.wake(node);
                }
            }
        }
    }

    fn arrive(&mut self, from: usize, to: usize, link: u8, packet: &[u8]) {
        let now = self.now;
        for datagram in self.nodes[to].receive(now, from, link, packet) {
            self.post(to, datagram);
        }
        self.process_outputs(to);
    }

    /// Acts on a node's outputs and arranges for its next deadline.
    fn process_outputs(&mut self, index: usize) {
        let now = self.now;
        for datagram in self.nodes[index].drain(now) {
            self.post(index, datagram);
        }
        let node = &mut self.nodes[index];
        if std::mem::take(&mut node.is_ping_delivered) {
            self.schedule(now + PING_DELAY, Event::NextPing { node: index });
        }
        let node = &mut self.nodes[index];
        let Some(at) = node.next_deadline() else { return };
        let at = at.max(now + WAKEUP_LATENCY);
        if node.wakeup.is_none_or(|scheduled| at < scheduled) {
            node.wakeup = Some(at);
            self.schedule(at, Event::Wakeup { node: index });
        }
    }

    /// Puts a datagram on the network, which may drop, duplicate or delay it.
    fn post(&mut self, from: usize, datagram: Datagram) {
        let Datagram { to, link, packet } = datagram;
        if to >= self.nodes.len() || (self.links.is_some() && packet.len() > UDP_PAYLOAD_MAX) {
            return;
        }
        if self.recent.len() == RECENT {
            self.recent.pop_front();
        }
        self.recent.push_back(packet.clone());
        let ends = &self.network.unplugged[usize::from(link) % LINKS];
        if self.network.blocked[from][to] || ends[from] || ends[to] {
            return;
        }
        let mut extra_delay = 0;
        if let Some(sick) = self.network.sick.filter(|sick| sick.link == link)
            && let Some(way) = [to, from].iter().position(|end| *end == sick.node)
            && sick.peer.is_none_or(|peer| [to, from].contains(&peer))
        {
            let is_too_long = sick.payload_max.is_some_and(|max| packet.len() > max);
            if is_too_long || self.random.random_range(0..1000) < sick.loss[way] {
                return;
            }
            extra_delay = self.random.random_range(sick.delay.0..=sick.delay.1);
        }
        let twice = self.random.random_range(0..1000) < self.network.duplicates;
        for _ in 0..=u32::from(twice) {
            if self.random.random_range(0..1000) < self.network.loss {
                continue;
            }
            let delay = self.random.random_range(self.network.delay_min..=self.network.delay_max);
            let at = self.now + Duration::from_micros(delay + extra_delay);
            self.schedule(at, Event::Arrival { from, to, link, packet: packet.clone() });
        }
    }

    fn schedule(&mut self, at: Time, event: Event) {
        self.events.insert((at, self.next_event), event);
        self.next_event += 1;
    }
}
