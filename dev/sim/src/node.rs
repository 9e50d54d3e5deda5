//! A simulated node: the Totem state machine, persistent storage for the ring number, and the
//! engine's services. A run of the ring alone has a minimal service instead: as in corosync, the
//! members exchange barriers after each regular configuration before test messages flow again.

use crate::counters::Counters;
use crate::engine::{Services, map_of};
use crate::files::{Files, Loaded};
use crate::transport::{Datagram, Links, Transport};
use base::{NodeId, Time};
use corosync::daemon::RING_SEQ_AHEAD;
use corosync::death::Reports;
use corosync::health::{Host, check};
use corosync_conf::cmap::Map;
use health::death::{self, Runs};
use health::{Local, Monitor, Verdict};
use std::collections::BTreeSet;
use totem::{
    Admission, Config, ConfigChange, ConfigKind, Delivery, Guarantee, Output, RingId, Srp,
};

/// The Totem group of test messages.
const GROUP: &[u8] = b"t";

/// Identifies a message.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct MessageId {
    pub sender: u32,
    pub incarnation: u32,
    /// Counts from 0 in each incarnation.
    pub count: u32,
    /// Whether it was long enough to be cut into fragments.
    pub long: bool,
}

impl MessageId {
    fn encode(self, size: usize) -> Vec<u8> {
        let mut body = Vec::with_capacity(size.max(16));
        for word in [self.sender, self.incarnation, self.count, u32::from(self.long)] {
            body.extend(word.to_le_bytes());
        }
        while body.len() < size {
            body.push((body.len() as u32 ^ self.count) as u8);
        }
        body
    }

    fn decode(body: &[u8]) -> Option<MessageId> {
        let word = |at: usize| {
            body.get(at..at + 4).and_then(|b| b.try_into().ok()).map(u32::from_le_bytes)
        };
        let id = MessageId {
            sender: word(0)?,
            incarnation: word(4)?,
            count: word(8)?,
            long: word(12)? != 0,
        };
        let intact =
            body.iter().enumerate().skip(16).all(|(i, b)| *b == (i as u32 ^ id.count) as u8);
        intact.then_some(id)
    }
}

/// An entry in a node's delivery log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Seen {
    Message(MessageId),
    /// A corrupted message.
    Garbled,
    Config(ConfigChange),
}

/// The record of a node from one start to the next crash.
#[derive(Clone, Debug, Default)]
pub struct Incarnation {
    pub node: u32,
    /// Increases with each restart.
    pub number: u32,
    /// Messages the ring accepted from it.
    pub sent: u32,
    /// What it delivered.
    pub seen: Vec<Seen>,
    /// Whether it was still running at the end of the run.
    pub survived: bool,
}

/// What a node does about sick nodes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Policy {
    /// It neither reports nor judges, like an earlier release.
    None,
    Report,
    Exclude,
}

#[derive(Debug)]
pub struct Node {
    pub(crate) id: NodeId,
    /// The Totem state machine (single ring protocol); `None` while powered off.
    pub(crate) srp: Option<Srp>,
    pub(crate) transport: Option<Transport>,
    pub(crate) policy: Policy,
    pub(crate) monitor: Option<Monitor>,
    pub(crate) services: Option<Services>,
    /// `None` without services or a monitor.
    pub(crate) reports: Option<Reports>,
    /// The recipients that the engine has last stored with the report of its death.
    pub(crate) recipients: Vec<NodeId>,
    pub(crate) has_watchdog: bool,
    /// The nodes whose reported death it has accepted, each with the ring of that time.
    pub(crate) deaths: Vec<(NodeId, RingId)>,
    /// Its own files, which replace the settings of the `World`.
    pub(crate) files: Option<Files>,
    pub(crate) loaded: Option<Loaded>,
    /// Every verdict that the node has reached, with its time.
    pub(crate) verdicts: Vec<(Time, Verdict)>,
    /// When it delivered its own messages.
    pub(crate) own_deliveries: Vec<Time>,
    /// Nothing is stored while this is set.
    pub(crate) disk_hangs: bool,
    pub(crate) frozen: bool,
    /// Packets that arrived while the node was frozen: sender index, link, packet.
    pub(crate) inbox: Vec<(usize, u8, totem::Bytes)>,
    /// The time of the scheduled wakeup, used to recognize stale wakeup events.
    pub(crate) wakeup: Option<Time>,
    /// The ring sequence number on disk, which survives a crash.
    stored_seq: u64,
    unstored_seq: Option<u64>,
    counters: Option<Counters>,
    /// Messages that the ping-pong client has yet to send, each after the previous one is
    /// delivered.
    pub(crate) remaining_pings: u32,
    /// The ping-pong client's last message was delivered.
    pub(crate) is_ping_delivered: bool,
    /// Whether to print Totem's log.
    pub(crate) verbose: bool,
    incarnation: Incarnation,
    past: Vec<Incarnation>,
    sync_ring: RingId,
    sync_members: Vec<NodeId>,
    /// The members whose barrier for `sync_ring` has been delivered.
    sync_seen: BTreeSet<NodeId>,
}

impl Node {
    pub(crate) fn new(id: u32) -> Node {
        Node {
            id: NodeId(id),
            srp: None,
            transport: None,
            policy: Policy::Report,
            monitor: None,
            services: None,
            reports: None,
            recipients: Vec::new(),
            has_watchdog: false,
            deaths: Vec::new(),
            files: None,
            loaded: None,
            verdicts: Vec::new(),
            own_deliveries: Vec::new(),
            disk_hangs: false,
            frozen: false,
            inbox: Vec::new(),
            wakeup: None,
            stored_seq: 0,
            unstored_seq: None,
            counters: None,
            remaining_pings: 0,
            is_ping_delivered: false,
            verbose: false,
            incarnation: Incarnation { node: id, ..Incarnation::default() },
            past: Vec::new(),
            sync_ring: RingId::default(),
            sync_members: Vec::new(),
            sync_seen: BTreeSet::new(),
        }
    }

    pub(crate) fn set_counters(&mut self, counters: Counters) {
        (self.counters, self.stored_seq) = (Some(counters), counters.ring);
    }

    pub(crate) fn start(
        &mut self,
        now: Time,
        config: Config,
        seed: u64,
        nodes: usize,
        links: Option<Links>,
        conf: Option<Map>,
    ) {
        let (config, nodes, conf) = match &self.files {
            Some(files) => (files.ring_config(), 0, Some(map_of(&files.conf))),
            None => (config, nodes, conf),
        };
        self.transport =
            Some(Transport::new(now, self.id.0 as usize - 1, nodes, links, config.token, seed));
        let knet = self.transport.as_mut().and_then(Transport::knet);
        self.loaded =
            self.files.as_ref().zip(knet).map(|(files, knet)| Loaded::new(now, files, knet));
        self.monitor = (self.policy != Policy::None).then(Monitor::default);
        self.services = conf.map(|map| Services::new(now, self.id, map));
        let secret = std::array::from_fn(|at| seed.to_le_bytes()[at % 8]);
        self.reports = (self.monitor.is_some() && self.services.is_some())
            .then(|| Reports::new(Runs::new(self.id, secret), self.has_watchdog));
        let mut srp = Srp::new(config, self.id, self.stored_seq, seed);
        if let Some(counters) = self.counters {
            srp.set_first_numbers(counters.totem);
            let knet = self.transport.as_mut().and_then(Transport::knet);
            if let Some(knet) = knet.filter(|_| self.past.is_empty()) {
                knet.set_last_sequence_number(counters.packet);
            }
        }
        srp.interface_changed(now);
        self.srp = Some(srp);
    }

    pub(crate) fn crash(&mut self) {
        if self.srp.take().is_none() {
            return;
        }
        (self.transport, self.monitor, self.services) = (None, None, None);
        (self.frozen, self.unstored_seq, self.loaded) = (false, None, None);
        (self.reports, self.recipients, self.has_watchdog) = (None, Vec::new(), false);
        self.inbox.clear();
        self.wakeup = None;
        self.remaining_pings = 0;
        let number = self.incarnation.number + 1;
        let next = Incarnation { node: self.id.0, number, ..Incarnation::default() };
        self.past.push(std::mem::replace(&mut self.incarnation, next));
    }

    /// The Totem state machine, while the node is powered on.
    pub fn srp(&self) -> Option<&Srp> {
        self.srp.as_ref()
    }

    pub(crate) fn seen(&self) -> &[Seen] {
        &self.incarnation.seen
    }

    pub(crate) fn sent(&self) -> u32 {
        self.incarnation.sent
    }

    pub fn incarnations(&self) -> Vec<Incarnation> {
        let mut all = self.past.clone();
        if self.srp.is_some() {
            all.push(Incarnation { survived: true, ..self.incarnation.clone() });
        }
        all
    }

    /// Whether service synchronization has finished in the current ring.
    pub fn synced(&self) -> bool {
        self.srp.as_ref().is_some_and(|srp| !srp.waiting_trans_ack())
    }

    /// Multicasts one message of about `size` bytes, if Totem has room for it.
    pub(crate) fn send(&mut self, now: Time, size: usize) {
        let Some(srp) = &mut self.srp else { return };
        // As in corosync, applications wait while services synchronize.
        if srp.waiting_trans_ack() {
            return;
        }
        let long = size > 1000;
        let id = MessageId {
            sender: self.id.0,
            incarnation: self.incarnation.number,
            count: self.incarnation.sent,
            long,
        };
        let mut body = id.encode(size);
        if let Admission::Room(_) = srp.multicast(now, Guarantee::Agreed, GROUP, &mut body) {
            self.incarnation.sent += 1;
        }
    }

    /// Performs Totem's outputs, and returns the packets to send.
    pub(crate) fn drain(&mut self, now: Time) -> Vec<Datagram> {
        let mut packets = Vec::new();
        while let Some(output) = self.next_output(now) {
            if let Some(services) = &mut self.services {
                services.on_ring_output(now, &output);
            }
            if let Some(reports) = &mut self.reports {
                reports.handle_input(&output);
            }
            if let Some(monitor) = &mut self.monitor {
                monitor.handle_input(
                    now,
                    &output,
                    self.transport.as_mut().and_then(Transport::knet),
                );
            }
            match output {
                Output::Multicast(packet) => self.post(now, None, &packet, &mut packets),
                Output::Unicast { to, packet } => self.post(now, Some(to), &packet, &mut packets),
                Output::Persist { ring_seq } if self.services.is_none() => {
                    self.stored_seq = ring_seq
                }
                Output::Persist { ring_seq } => self.unstored_seq = Some(ring_seq + RING_SEQ_AHEAD),
                Output::Deliver(delivery) => self.deliver(now, &delivery),
                Output::Config(change) => {
                    if change.kind == ConfigKind::Regular && self.services.is_none() {
                        self.begin_sync(now, &change);
                    }
                    self.incarnation.seen.push(Seen::Config(change));
                }
                Output::Event(event) if self.verbose => {
                    let micros = now.as_nanos() / 1000;
                    let (seconds, micros) = (micros / 1_000_000, micros % 1_000_000);
                    println!("{seconds:3}.{micros:06} node {}: {event}", self.id);
                }
                _ => {}
            }
        }
        self.stored_seq =
            self.unstored_seq.take_if(|_| !self.disk_hangs).unwrap_or(self.stored_seq);
        packets
    }

    /// The services act between two outputs of the ring, and clients when it has none.
    fn next_output(&mut self, now: Time) -> Option<Output> {
        let srp = self.srp.as_mut()?;
        let Some(services) = &mut self.services else { return srp.poll_output() };
        loop {
            services.drain(now, srp, self.verbose);
            if let Some(step) = services.reloads.pop_front()
                && let (Some(loaded), Some(files)) = (&mut self.loaded, &self.files)
                && let Some(knet) = self.transport.as_mut().and_then(Transport::knet)
            {
                loaded.perform(now, &step, files, (services, srp, knet));
                continue;
            }
            let output = srp.poll_output();
            if output.is_some() || !services.serve_next(now) {
                return output;
            }
        }
    }

    /// Passes a Totem packet to the transport. If `to` is `None`, it goes to all other nodes.
    fn post(
        &mut self,
        now: Time,
        to: Option<NodeId>,
        packet: &totem::Bytes,
        out: &mut Vec<Datagram>,
    ) {
        if let Some(transport) = &mut self.transport {
            transport.send(now, to, packet, out);
        }
    }

    /// Handles a received packet, and returns the packets to send.
    pub(crate) fn receive(
        &mut self,
        now: Time,
        from: usize,
        link: u8,
        packet: &[u8],
    ) -> Vec<Datagram> {
        let mut out = Vec::new();
        if let (Some(reports), Some(srp), Some(_)) =
            (&mut self.reports, &mut self.srp, death::subject(packet))
        {
            let ring = srp.ring_id();
            self.deaths.extend(reports.handle_packet(now, srp, packet).map(|node| (node, ring)));
            return out;
        }
        let Some(transport) = &mut self.transport else { return out };
        let message = transport.receive(now, from, link, packet, &mut out);
        if let (Some(srp), Some(message)) = (&mut self.srp, message) {
            // Only injected packets are invalid, and Totem counts them.
            let _ = srp.handle_packet(now, &message);
        }
        out
    }

    pub(crate) fn next_deadline(&self) -> Option<Time> {
        let ring = self.srp.as_ref().and_then(Srp::next_deadline);
        let transport = self.transport.as_ref().and_then(Transport::next_deadline);
        let services = self.services.as_ref().and_then(|it| it.core.next_deadline());
        [ring, transport, services, self.monitor.as_ref().map(Monitor::next_deadline)]
            .into_iter()
            .flatten()
            .min()
    }

    /// Runs due timers, and returns the packets to send.
    pub(crate) fn handle_timeout(&mut self, now: Time) -> Vec<Datagram> {
        let mut out = Vec::new();
        if let Some(transport) = &mut self.transport {
            transport.handle_timeout(now, &mut out);
            if let (Some(srp), Some(_)) = (&mut self.srp, &self.services)
                && transport.knet().is_some_and(|it| it.take_link_failure())
            {
                srp.note_link_failure();
            }
        }
        if let Some(srp) = &mut self.srp {
            srp.handle_timeout(now);
        }
        if let Some(services) = &mut self.services
            && services.core.next_deadline().is_some_and(|at| at <= now)
        {
            services.core.handle_timeout(now);
        }
        self.check_health(now);
        out
    }

    fn check_health(&mut self, now: Time) {
        let (Some(monitor), Some(srp)) = (&mut self.monitor, &mut self.srp) else { return };
        if now < monitor.next_deadline() {
            return;
        }
        if let (Some(reports), Some(it)) = (&mut self.reports, &self.services) {
            reports.check(now, &it.core, srp, self.has_watchdog);
            self.recipients.clear();
            self.recipients.extend(reports.recipients());
        }
        let (acts, disk_hangs) = (self.policy == Policy::Exclude, self.disk_hangs);
        let links = self.transport.as_mut().and_then(Transport::knet).map(|it| &*it);
        let before = match &mut self.services {
            Some(it) => check(now, monitor, &mut it.core, srp, links, Host { acts, disk_hangs }),
            None => {
                let never = &|_| false;
                let local = Local {
                    acts,
                    disk_hangs,
                    is_quorate: false,
                    answer: None,
                    has_manager: never,
                    can_spare: never,
                };
                monitor.handle_timeout(now, srp, links, &local);
                monitor.poll_output()
            }
        };
        if before.is_some() {
            self.verdicts.extend(monitor.verdicts().iter().map(|it| (now, it.clone())));
            if self.verbose {
                crate::log(now, format_args!("n{}: health: {:?}", self.id, monitor.verdicts()));
            }
        }
    }

    fn begin_sync(&mut self, now: Time, change: &ConfigChange) {
        self.sync_ring = change.ring_id;
        self.sync_members = change.members.clone();
        self.sync_seen.clear();
        let barrier = change.ring_id.to_string();
        if let Some(srp) = &mut self.srp {
            srp.multicast(now, Guarantee::Agreed, b"sync", &mut barrier.into_bytes());
        }
    }

    fn deliver(&mut self, now: Time, delivery: &Delivery) {
        if delivery.groups.contains(GROUP) {
            self.own_deliveries.extend((delivery.from == self.id).then_some(now));
            if delivery.from == self.id && self.remaining_pings > 0 {
                self.remaining_pings -= 1;
                self.is_ping_delivered = true;
            }
            let seen = MessageId::decode(&delivery.payload).map_or(Seen::Garbled, Seen::Message);
            self.incarnation.seen.push(seen);
            return;
        }
        if self.services.is_some() || *delivery.payload != *self.sync_ring.to_string().as_bytes() {
            return;
        }
        self.sync_seen.insert(delivery.from);
        if self.sync_members.iter().all(|id| self.sync_seen.contains(id))
            && let Some(srp) = &mut self.srp
        {
            srp.trans_ack(now);
        }
    }
}
