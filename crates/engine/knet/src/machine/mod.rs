//! The knet state machine, which owns all peers and links.
//!
//! After every `send`, `handle_*` or configuration change, drain [`Knet::poll_output`]. Call
//! [`Knet::handle_timeout`] at [`Knet::next_deadline`].

mod configure;
mod data;
mod discovery;
mod heartbeat;
mod peer;

use crate::compress::Compression;
use crate::crypto::Crypto;
use crate::event::Event;
use crate::link::LinkStatus;
use crate::mtu::Envelope;
use crate::pmtud::Discovery;
use crate::stats::HandleStats;
use base::Time;
use peer::Peer;
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};
use std::collections::{BTreeMap, VecDeque};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

/// Maximum number of links per peer.
pub const LINKS: u8 = 8;
/// Minimum interval between log lines about bad packets. All of them are counted.
const BAD_PACKET_LOG_INTERVAL: Duration = Duration::from_secs(1);

/// How several links to one peer are used.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Policy {
    /// Only the link with the highest priority is used.
    #[default]
    Passive,
    /// Every message is sent on all links.
    Active,
    /// Each message is sent on the next link in turn.
    RoundRobin,
}

impl Policy {
    /// Parses the name used in `corosync.conf`.
    pub fn parse(word: &str) -> Option<Policy> {
        match word {
            "passive" => Some(Policy::Passive),
            "active" => Some(Policy::Active),
            "rr" => Some(Policy::RoundRobin),
            _ => None,
        }
    }
}

/// Settings shared by all links.
#[derive(Clone, Debug)]
pub struct Config {
    /// This host's id.
    pub me: u16,
    /// Seed for the encryption salts (IVs). It must come from the system's random source and never
    /// be reused.
    pub seed: [u8; 32],
    /// How several links are used.
    pub policy: Policy,
    /// The interval of path MTU discovery.
    pub pmtud_interval: Duration,
    /// A fixed MTU including the IP header; 0 enables discovery.
    pub manual_mtu: u32,
    /// Whether packets from addresses that no peer has are dropped (`block_unlisted_ips`).
    pub access_lists: bool,
    /// How messages are compressed.
    pub compression: Compression,
    /// Whether this host's messages are looped back as [`Output::Own`].
    pub deliver_own: bool,
    /// A clock for the encryption and compression statistics. It does not affect behaviour.
    pub stopwatch: Option<fn() -> Time>,
}

/// The recipients of a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum To {
    /// Every host.
    All,
    /// One host.
    Host(u16),
}

/// A datagram. The same one may go to several peers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Packet(Arc<Vec<u8>>);

impl AsRef<[u8]> for Packet {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

/// An action for the caller, which performs all I/O. Outputs must be performed in order.
#[derive(Clone, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "some names need no comment")]
pub enum Output {
    /// Send a datagram.
    Transmit {
        host: u16,
        /// Which link's socket to use.
        link: u8,
        to: SocketAddr,
        packet: Packet,
    },
    /// Send an MTU probe immediately, and call [`Knet::handle_refused`] if the kernel rejects it.
    Probe {
        host: u16,
        /// Which link's socket to use.
        link: u8,
        to: SocketAddr,
        packet: Packet,
    },
    /// A message from this host, looped back.
    Own {
        channel: i8,
        data: Vec<u8>,
    },
    Event(Event),
}

/// A peer's message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Message<'a> {
    /// The sender.
    pub from: u16,
    /// The channel it belongs to.
    pub channel: i8,
    /// The message body.
    pub data: &'a [u8],
}

/// One of two crypto configurations. Having two allows changing the key at run time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Slot {
    /// The first.
    One,
    /// The second.
    Two,
}

impl Slot {
    /// The other one.
    pub fn other(self) -> Slot {
        match self {
            Slot::One => Slot::Two,
            Slot::Two => Slot::One,
        }
    }
}

/// The state of all links of one host.
#[derive(Debug)]
pub struct Knet {
    config: Config,
    rng: StdRng,
    peers: BTreeMap<u16, Peer>,
    crypto: [Option<Crypto>; 2],
    /// See [`Knet::also_accept`].
    accepted: Vec<Option<Crypto>>,
    /// The crypto slot used for sending.
    in_use: Option<Slot>,
    /// Whether unencrypted packets are accepted.
    is_clear_allowed: bool,
    /// The last message's number; 0 before the first.
    seq: u16,
    /// The largest payload per packet that fits every link.
    data_mtu: usize,
    /// The path MTU discovery in progress.
    discovery: Option<Discovery>,
    out: VecDeque<Output>,
    stats: HandleStats,
    bad_packet_logged_at: Option<Time>,
    /// See [`Knet::take_link_failure`].
    has_link_failed: bool,
    /// See [`Knet::suspect_mtu`].
    mtu_doubted_at: Option<Time>,
    /// The last packet decrypted.
    clear: Vec<u8>,
    /// The last reassembled or decompressed message.
    assembled: Vec<u8>,
}

impl Knet {
    /// Creates an instance without links or encryption.
    pub fn new(config: Config) -> Knet {
        let rng = StdRng::from_seed(config.seed);
        let mut knet = Knet {
            rng,
            peers: BTreeMap::new(),
            crypto: [None, None],
            accepted: Vec::new(),
            in_use: None,
            is_clear_allowed: true,
            seq: 0,
            data_mtu: Envelope::default().minimum(),
            discovery: None,
            out: VecDeque::new(),
            stats: HandleStats::default(),
            bad_packet_logged_at: None,
            has_link_failed: false,
            mtu_doubted_at: None,
            clear: Vec::new(),
            assembled: Vec::new(),
            config,
        };
        knet.event(Event::ManualMtu { mtu: knet.config.manual_mtu });
        knet.log_compression();
        knet
    }

    /// Only tests call this, to reach the wrap: before the first packet is sent.
    pub fn set_last_sequence_number(&mut self, seq: u16) {
        self.seq = seq;
    }

    /// Returns the next output, or `None` when there are no more.
    pub fn poll_output(&mut self) -> Option<Output> {
        self.out.pop_front()
    }

    /// This host's id.
    pub fn me(&self) -> u16 {
        self.config.me
    }

    /// The state of a link.
    pub fn link(&self, host: u16, link: u8) -> Option<LinkStatus> {
        let link = self.peers.get(&host)?.links.get(usize::from(link))?.as_ref()?;
        Some(link.status())
    }

    /// All links: host, link, state.
    pub fn links(&self) -> impl Iterator<Item = (u16, u8, LinkStatus)> + '_ {
        self.peers.iter().flat_map(|(host, peer)| {
            peer.each_link().map(move |(number, link)| (*host, number, link.status()))
        })
    }

    /// The host with this address on a link.
    pub fn host_at(&self, link: u8, remote: SocketAddr) -> Option<u16> {
        let found = self
            .peers
            .iter()
            .find(|(_, peer)| peer.link(link).is_some_and(|link| link.remote == Some(remote)));
        found.map(|(host, _)| *host)
    }

    /// Whether a host has a usable link.
    pub fn is_reachable(&self, host: u16) -> bool {
        self.peers.get(&host).is_some_and(|peer| peer.is_reachable)
    }

    /// The largest payload per packet that fits every link.
    pub fn data_mtu(&self) -> usize {
        self.data_mtu
    }

    /// Counters over all links.
    pub fn stats(&self) -> &HandleStats {
        &self.stats
    }

    /// Resets the counters.
    pub fn clear_stats(&mut self) {
        self.stats = HandleStats::default();
        for peer in self.peers.values_mut() {
            for link in peer.links.iter_mut().flatten() {
                link.stats = crate::stats::LinkStats::default();
            }
        }
    }

    /// The number of incomplete messages from all peers.
    pub fn fragments_held(&self) -> usize {
        self.peers.values().map(|peer| peer.defrag.len()).sum()
    }

    fn envelope(&self) -> Envelope {
        self.active_crypto().map_or_else(Envelope::default, Crypto::envelope)
    }

    fn active_crypto(&self) -> Option<&Crypto> {
        self.in_use.and_then(|slot| self.crypto[slot as usize].as_ref())
    }

    fn event(&mut self, event: Event) {
        self.out.push_back(Output::Event(event));
    }

    /// Logs a bad packet, subject to the rate limit.
    fn log_bad_packet(&mut self, now: Time, event: Event) {
        if self.bad_packet_logged_at.is_none_or(|at| now.since(at) >= BAD_PACKET_LOG_INTERVAL) {
            self.bad_packet_logged_at = Some(now);
            self.event(event);
        }
    }

    /// Encrypts a packet if encryption is enabled.
    fn encrypt(&mut self, mut packet: Vec<u8>) -> Packet {
        if let Some(crypto) = self.in_use.and_then(|slot| self.crypto[slot as usize].as_ref()) {
            let mut salt = [0; 16];
            self.rng.fill_bytes(&mut salt);
            let clear = packet.len();
            let started = self.config.stopwatch.map(|clock| clock());
            crypto.seal(salt, &mut packet);
            if let (Some(clock), Some(started)) = (self.config.stopwatch, started) {
                self.stats.tx_crypt.add(clock().since(started));
            }
            self.stats.tx_crypt_packets += 1;
            self.stats.tx_crypt_byte_overhead += (packet.len() - clear) as u64;
        }
        Packet(Arc::new(packet))
    }

    fn remote(&self, host: u16, link: u8) -> Option<SocketAddr> {
        self.peers.get(&host)?.links.get(usize::from(link))?.as_ref()?.remote
    }

    /// Whether some peer has this address on this link.
    fn is_listed(&self, link: u8, ip: IpAddr) -> bool {
        self.peers.values().any(|peer| peer.link(link).is_some_and(|link| link.is_at(ip)))
    }
}
