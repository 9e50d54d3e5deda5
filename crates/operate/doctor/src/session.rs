//! The state machine that probes other nodes. `quorate doctor` on each node sends requests to all
//! peers, replies to theirs, and records what arrives. No I/O.
//!
//! It detects unreachable peers, one-way links, a reduced path MTU, blocked multicast, and
//! differences in key, settings and time.
//!
//! Unlike in other state machines, [`Time`] counts from 1970 here, because the nodes compare their
//! wall clocks. Internally, times are in microseconds, as in the packets.

use crate::packet::{MAX_LENGTH, MAX_SETTINGS, MIN_LENGTH, Packet, Signature, hash};
use base::{NodeId, Time};
use std::collections::{BTreeMap, VecDeque};
use std::net::{IpAddr, SocketAddr};

/// The time between two requests to the same peer, in microseconds.
const REQUEST_INTERVAL: u64 = 100_000;
/// Replies to unicast requests that take longer than this many microseconds are ignored.
const REPLY_TIMEOUT: u64 = 90_000;
/// A packet length counts as too long after this many unanswered requests.
const TRIES: u32 = 3;
/// The path MTU search ends when its bounds are this many bytes apart.
const MTU_PRECISION: usize = 8;
/// Added to the ring's port while corosync holds that port.
pub const FALLBACK_PORT_OFFSET: u16 = 10;

#[derive(Clone, Debug, Default)]
pub struct LocalNode {
    pub node: NodeId,
    pub name: String,
    /// Whether corosync is running.
    pub engine: bool,
    /// The authentication key, if the configuration uses one.
    pub key: Option<Vec<u8>>,
    /// Settings that must be the same everywhere.
    pub settings: Vec<(String, String)>,
    /// The ring's port.
    pub port: u16,
    /// The ring's multicast group.
    pub group: Option<IpAddr>,
    /// The largest payload that the interface sends without fragmenting.
    pub max_length: usize,
    /// Treat every sender as a peer. Used when the configuration has no nodelist.
    pub discover: bool,
}

/// Limits discovery, since any host can send packets.
const MAX_PEERS: usize = 128;

/// The measurements for one address of another node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PeerResult {
    pub node: NodeId,
    pub name: String,
    pub address: IpAddr,
    /// Replies received in time.
    pub replies: u32,
    /// Requests received from the peer.
    pub requests: u32,
    /// How many of those requests confirmed that the peer gets our replies.
    pub acknowledged: u32,
    /// The length of the longest request that was answered.
    pub largest: usize,
    /// The shortest request length that got no reply in repeated attempts, if any.
    pub too_long: Option<usize>,
    /// The peer replied to a multicast request.
    pub multicast: bool,
    pub signature: Signature,
    /// The peer's clock minus ours in microseconds, measured on the fastest reply.
    pub clock_offset: i64,
    /// The shortest round trip, in microseconds.
    pub round_trip: u64,
    /// The names of settings whose values differ.
    pub differing: Vec<String>,
    /// Settings that the peer lacks.
    pub only_local: Vec<String>,
    /// Settings that only the peer has, if their hashes match a known key name.
    pub only_on_peer: Vec<String>,
    /// The number of settings that only the peer has and whose hashes match no known key name.
    pub unnamed: usize,
    /// Corosync is running on the peer.
    pub engine: bool,
}

#[derive(Clone, Copy, Debug)]
pub enum Input<'a> {
    Packet {
        from: SocketAddr,
        bytes: &'a [u8],
    },
    /// Corosync was started on this node and now owns the ring's port and multicast group.
    EngineStarted,
}

/// A packet to be sent.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Output {
    pub to: SocketAddr,
    pub bytes: Vec<u8>,
}

/// The state of the binary search for the path MTU to one peer.
#[derive(Clone, Debug)]
struct MtuSearch {
    /// The request length being tried.
    length: usize,
    /// How many requests of this length were sent.
    tries: u32,
    /// The upper bound: the shortest length that got no reply, or initially `max_length + 1`.
    too_long: usize,
    /// The port from which the peer replied.
    port: Option<u16>,
    /// Until `port` is known, requests alternate between the ring's port and the fallback port.
    uses_ring_port: bool,
}

#[derive(Clone, Copy, Debug)]
struct PendingRequest {
    /// An index into `Session::peers`; `None` for a multicast.
    peer: Option<usize>,
    sent: u64,
    length: usize,
}

#[derive(Debug)]
pub struct Session {
    local: LocalNode,
    /// The hashes of the key and value of each entry in `local.settings`.
    hashes: Vec<(u32, u32)>,
    peers: Vec<PeerResult>,
    /// One per entry in `peers`.
    searches: Vec<MtuSearch>,
    /// The requests that may still get a reply, by nonce.
    pending: BTreeMap<u64, PendingRequest>,
    next_nonce: u64,
    next_request_at: u64,
    outputs: VecDeque<Output>,
}

impl Session {
    /// `peers` has the id, name and address of each peer. `seed` makes the nonces hard to guess.
    pub fn new(mut local: LocalNode, peers: &[(NodeId, String, IpAddr)], seed: u64) -> Session {
        local.settings = merge_excess_settings(local.settings);
        let hashes = local.settings.iter().map(|(key, value)| (hash(key), hash(value))).collect();
        let max_length = local.max_length.clamp(MIN_LENGTH, MAX_LENGTH);
        let mut session = Session {
            hashes,
            peers: Vec::new(),
            searches: Vec::new(),
            pending: BTreeMap::new(),
            next_nonce: seed | 1,
            next_request_at: 0,
            outputs: VecDeque::new(),
            local: LocalNode { max_length, ..local },
        };
        for (node, name, address) in peers {
            session.add(*node, name, *address);
        }
        session
    }

    fn add(&mut self, node: NodeId, name: &str, address: IpAddr) {
        self.peers.push(PeerResult {
            node,
            name: name.to_owned(),
            address,
            replies: 0,
            requests: 0,
            acknowledged: 0,
            largest: 0,
            too_long: None,
            multicast: false,
            signature: Signature::None,
            clock_offset: 0,
            round_trip: u64::MAX,
            differing: Vec::new(),
            only_local: Vec::new(),
            only_on_peer: Vec::new(),
            unnamed: 0,
            engine: false,
        });
        self.searches.push(MtuSearch {
            length: MIN_LENGTH,
            tries: 0,
            too_long: self.local.max_length + 1,
            port: None,
            uses_ring_port: false,
        });
    }

    /// Without a nodelist, any sender of a valid packet becomes a peer.
    fn discover(&mut self, from: SocketAddr, packet: &Packet) {
        let known = self.peers.iter().any(|peer| peer.address == from.ip());
        if self.local.discover && !known && self.peers.len() < MAX_PEERS {
            let name =
                if packet.name.is_empty() { from.ip().to_string() } else { packet.name.clone() };
            self.add(NodeId(packet.node), &name, from.ip());
        }
    }

    pub fn next_deadline(&self) -> Option<Time> {
        Some(from_micros(self.next_request_at))
    }

    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    pub fn peers(&self) -> &[PeerResult] {
        &self.peers
    }

    /// Whether the path MTU to every peer is known.
    pub fn is_done(&self) -> bool {
        self.peers.iter().all(|peer| {
            peer.largest >= self.local.max_length
                || peer.too_long.is_some_and(|n| n <= search_end(peer))
        })
    }

    /// Encodes a request and records it as pending. `peer` is `None` for a multicast.
    fn request(&mut self, now: u64, peer: Option<usize>, length: usize) -> Vec<u8> {
        // The increment is odd, so no nonce repeats. The nonces are not cryptographic, but they are
        // enough against off-path spoofing, since replies are only used for diagnosis.
        self.next_nonce = self.next_nonce.wrapping_add(0x9E37_79B9_7F4A_7C15);
        self.pending.insert(self.next_nonce, PendingRequest { peer, sent: now, length });
        Packet {
            got_replies: peer.is_some_and(|at| self.peers[at].replies > 0),
            multicast: peer.is_none(),
            engine: self.local.engine,
            nonce: self.next_nonce,
            sent: now,
            node: self.local.node.0,
            name: self.local.name.clone(),
            settings: self.hashes.clone(),
            length,
            ..Packet::default()
        }
        .encode(self.local.key.as_deref())
    }

    /// Sends the next round of requests if it is due.
    pub fn handle_timeout(&mut self, now: Time) {
        let now = micros(now);
        if now < self.next_request_at {
            return;
        }
        self.next_request_at = now + REQUEST_INTERVAL;
        self.pending.retain(|_, request| request.sent + 10 * REQUEST_INTERVAL > now);
        for at in 0..self.peers.len() {
            self.choose_length(at);
            let length = self.searches[at].length;
            let search = &mut self.searches[at];
            search.tries += 1;
            search.uses_ring_port = !search.uses_ring_port;
            let offset = if search.uses_ring_port { 0 } else { FALLBACK_PORT_OFFSET };
            let port = search.port.unwrap_or(self.local.port.saturating_add(offset));
            let to = SocketAddr::new(self.peers[at].address, port);
            let bytes = self.request(now, Some(at), length);
            self.outputs.push_back(Output { to, bytes });
        }
        // Send as few multicasts as possible: upstream corosync receives and logs each one.
        let skip_multicast = self.local.engine || self.peers.iter().all(|peer| peer.multicast);
        if let Some(group) = self.local.group.filter(|_| self.local.discover || !skip_multicast) {
            let bytes = self.request(now, None, MIN_LENGTH);
            self.outputs.push_back(Output { to: SocketAddr::new(group, self.local.port), bytes });
        }
    }

    /// Performs one step of the binary search for the path MTU.
    fn choose_length(&mut self, at: usize) {
        let (peer, search) = (&mut self.peers[at], &mut self.searches[at]);
        let max_length = self.local.max_length;
        if peer.largest == 0 || peer.largest >= max_length {
            search.length = MIN_LENGTH.min(max_length);
            search.tries = 0;
            return;
        }
        if search.length > peer.largest && search.tries >= TRIES {
            search.too_long = search.too_long.min(search.length);
            peer.too_long = Some(search.too_long);
        }
        let next = if search.too_long > max_length {
            max_length
        } else if search.too_long > search_end(peer) {
            peer.largest.midpoint(search.too_long)
        } else {
            MIN_LENGTH
        };
        if next != search.length {
            search.length = next;
            search.tries = 0;
        }
    }

    pub fn handle_input(&mut self, now: Time, input: Input<'_>) {
        match input {
            Input::Packet { from, bytes } => {
                let reply = self.on_packet(micros(now), from, bytes);
                self.outputs.extend(reply);
            }
            Input::EngineStarted => self.local.engine = true,
        }
    }

    /// Returns the reply if the packet is a request.
    fn on_packet(&mut self, now: u64, from: SocketAddr, bytes: &[u8]) -> Option<Output> {
        let (packet, signature) = Packet::decode(bytes, self.local.key.as_deref())?;
        if packet.is_reply {
            self.on_reply(now, from, &packet, signature);
            return None;
        }
        if packet.node == self.local.node.0 && packet.name == self.local.name {
            return None; // our own multicast
        }
        self.discover(from, &packet);
        let known = self.peers.iter_mut().find(|peer| peer.address == from.ip());
        if let Some(peer) = known.filter(|_| !packet.multicast) {
            peer.requests = peer.requests.saturating_add(1);
            peer.acknowledged = peer.acknowledged.saturating_add(u32::from(packet.got_replies));
        }
        let reply = Packet {
            is_reply: true,
            multicast: packet.multicast,
            engine: self.local.engine,
            nonce: packet.nonce,
            sent: now,
            echoed: packet.sent,
            node: self.local.node.0,
            name: self.local.name.clone(),
            settings: self.hashes.clone(),
            length: packet.length,
            ..Packet::default()
        };
        let bytes = reply.encode(self.local.key.as_deref());
        // Never send more than was received, to prevent amplification attacks.
        (bytes.len() <= packet.length).then_some(Output { to: from, bytes })
    }

    fn on_reply(&mut self, now: u64, from: SocketAddr, packet: &Packet, signature: Signature) {
        let Some(request) = self.pending.get(&packet.nonce).copied() else { return };
        let at = match request.peer {
            Some(at) => at,
            None => {
                self.discover(from, packet);
                let found = self.peers.iter().position(|peer| peer.address == from.ip());
                if let Some(peer) = found.map(|at| &mut self.peers[at]) {
                    peer.multicast = true;
                }
                return;
            }
        };
        if from.ip() != self.peers[at].address {
            return;
        }
        self.pending.remove(&packet.nonce);
        let elapsed = now.saturating_sub(request.sent);
        if elapsed > REPLY_TIMEOUT {
            return;
        }
        self.searches[at].port = Some(from.port());
        let peer = &mut self.peers[at];
        peer.replies = peer.replies.saturating_add(1);
        peer.largest = peer.largest.max(request.length);
        peer.signature = signature;
        peer.engine = packet.engine;
        if elapsed < peer.round_trip {
            peer.round_trip = elapsed;
            let middle = request.sent + elapsed / 2;
            peer.clock_offset = packet.sent.cast_signed().wrapping_sub(middle.cast_signed());
        }
        let mut theirs: BTreeMap<u32, u32> = packet.settings.iter().copied().collect();
        (peer.differing, peer.only_local) = (Vec::new(), Vec::new());
        for ((name, _), (key, value)) in self.local.settings.iter().zip(&self.hashes) {
            match theirs.remove(key) {
                Some(other) if other != *value => peer.differing.push(name.clone()),
                Some(_) => {}
                None => peer.only_local.push(name.clone()),
            }
        }
        let known = corosync_conf::keys::names();
        peer.only_on_peer = known.filter(|name| theirs.remove(&hash(name)).is_some()).collect();
        peer.unnamed = theirs.len();
    }
}

fn micros(time: Time) -> u64 {
    time.as_nanos() / 1000
}

fn from_micros(micros: u64) -> Time {
    Time::from_nanos(micros.saturating_mul(1000))
}

/// Merges the settings that do not fit into a packet into one last entry.
fn merge_excess_settings(mut settings: Vec<(String, String)>) -> Vec<(String, String)> {
    if settings.len() > MAX_SETTINGS {
        let rest = settings.split_off(MAX_SETTINGS - 1);
        let rest = rest.iter().map(|(key, value)| format!("{key}: {value}\n")).collect();
        settings.push(("further settings".into(), rest));
    }
    settings
}

/// The path MTU search is finished once its upper bound is at or below this.
fn search_end(peer: &PeerResult) -> usize {
    peer.largest + MTU_PRECISION
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::Ipv4Addr;

    impl Session {
        fn advance_to(&mut self, now: u64) -> Vec<Output> {
            self.handle_timeout(from_micros(now));
            std::iter::from_fn(|| self.poll_output()).collect()
        }

        fn deliver(&mut self, now: u64, from: SocketAddr, bytes: &[u8]) -> Option<Output> {
            self.handle_input(from_micros(now), Input::Packet { from, bytes });
            self.poll_output()
        }
    }

    fn ip(last: u8) -> IpAddr {
        IpAddr::V4(Ipv4Addr::new(10, 0, 0, last))
    }

    fn local(number: u8) -> LocalNode {
        LocalNode {
            node: NodeId(number.into()),
            name: format!("n{number}"),
            settings: vec![("totem.token".into(), "1000".into())],
            port: 5405,
            group: Some(IpAddr::V4(Ipv4Addr::new(239, 255, 1, 1))),
            max_length: 1472,
            ..LocalNode::default()
        }
    }

    /// Runs two sessions against each other. `pass(from, length, multicast)` decides which packets
    /// are delivered. The second node's clock is an hour ahead. Returns each node's result for the
    /// other, and whether the first node is done.
    fn exchange(
        one: LocalNode,
        two: LocalNode,
        pass: impl Fn(u8, usize, bool) -> bool,
    ) -> (PeerResult, PeerResult, bool) {
        let mut sides = [
            Session::new(one, &[(NodeId(2), "n2".into(), ip(2))], 1),
            Session::new(two, &[(NodeId(1), "n1".into(), ip(1))], 2),
        ];
        let clock = |side: usize, now: u64| now + side as u64 * 3_600_000_000;
        for step in 0..80u64 {
            let now = 1_000_000_000 + step * REQUEST_INTERVAL;
            for side in 0..2 {
                let from = |side: usize| SocketAddr::new(ip(side as u8 + 1), 5405);
                for sent in sides[side].advance_to(clock(side, now)) {
                    let multicast = sent.to.ip().is_multicast();
                    if !pass(side as u8 + 1, sent.bytes.len(), multicast) || sent.to.port() != 5405
                    {
                        continue;
                    }
                    let other = 1 - side;
                    let reply =
                        sides[other].deliver(clock(other, now + 100), from(side), &sent.bytes);
                    if let Some(reply) = reply
                        && pass(other as u8 + 1, reply.bytes.len(), false)
                    {
                        let now = clock(side, now + 200);
                        assert_eq!(sides[side].deliver(now, from(other), &reply.bytes), None);
                    }
                }
            }
        }
        (sides[0].peers()[0].clone(), sides[1].peers()[0].clone(), sides[0].is_done())
    }

    #[test]
    fn a_good_network() {
        let (result, _, done) = exchange(local(1), local(2), |_, _, _| true);
        assert!(done && result.multicast && result.replies > 20);
        assert_eq!((result.largest, result.too_long), (1472, None));
        assert_eq!((result.clock_offset, result.round_trip), (3_600_000_000, 200));
        assert_eq!((result.differing, result.only_local, result.unnamed), (vec![], vec![], 0));
    }

    #[test]
    fn a_one_way_link_is_seen_from_both_sides() {
        let (one, two, done) = exchange(local(1), local(2), |from, _, _| from == 1);
        assert_eq!((one.replies, one.requests, done), (0, 0, false));
        assert_eq!((two.replies, two.acknowledged), (0, 0));
        assert!(two.requests > 20, "{two:?}");
    }

    #[test]
    fn the_largest_packet_is_found() {
        let (result, _, done) = exchange(local(1), local(2), |_, length, _| length <= 1300);
        assert!(done);
        assert!((1300 - MTU_PRECISION..=1300).contains(&result.largest), "{result:?}");
        assert!(
            result.too_long.is_some_and(|n| (1301..=1300 + MTU_PRECISION).contains(&n)),
            "{result:?}"
        );
    }

    #[test]
    fn multicast_key_and_settings() {
        let (result, _, _) = exchange(local(1), local(2), |_, _, multicast| !multicast);
        assert!(!result.multicast && result.replies > 0);
        let keyed = |number, key: &[u8]| LocalNode { key: Some(key.to_vec()), ..local(number) };
        let (result, _, _) = exchange(keyed(1, b"a"), keyed(2, b"a"), |_, _, _| true);
        assert_eq!(result.signature, Signature::SameKey);
        let (result, _, _) = exchange(keyed(1, b"a"), keyed(2, b"b"), |_, _, _| true);
        assert_eq!(result.signature, Signature::DifferentKey);
        let setting = |key: &str, value: &str| (key.to_owned(), value.to_owned());
        let other = LocalNode {
            settings: vec![
                setting("totem.token", "3000"),
                setting("totem.join", "1"),
                setting("nodelist.node.9.name", "n9"),
            ],
            ..local(2)
        };
        let (result, back, _) = exchange(local(1), other, |_, _, _| true);
        assert_eq!(
            (result.differing, result.only_on_peer),
            (vec!["totem.token".to_owned()], vec!["totem.join".to_owned()])
        );
        assert_eq!((result.unnamed, back.only_local.len()), (1, 2));
    }

    #[test]
    fn large_clusters_have_more_settings_than_a_packet() {
        let many = |number, last: &str| {
            let mut settings: Vec<(String, String)> =
                (0..200).map(|n| (format!("nodelist.node.{n}.nodeid"), n.to_string())).collect();
            settings.push(("totem.token".into(), last.into()));
            LocalNode { settings, ..local(number) }
        };
        let (result, _, _) = exchange(many(1, "1000"), many(2, "1000"), |_, _, _| true);
        assert_eq!((result.differing, result.only_local, result.unnamed), (vec![], vec![], 0));
        let (result, _, _) = exchange(many(1, "1000"), many(2, "3000"), |_, _, _| true);
        assert_eq!(result.differing, ["further settings"]);
    }

    #[test]
    fn without_a_nodelist_peers_find_each_other() {
        let discover = |n| LocalNode { discover: true, ..local(n) };
        let mut one = Session::new(discover(1), &[], 1);
        let mut two = Session::new(discover(2), &[], 2);
        let at = |n| SocketAddr::new(ip(n), 5405);
        let request = one.advance_to(REQUEST_INTERVAL).remove(0);
        let reply = two.deliver(REQUEST_INTERVAL, at(1), &request.bytes).expect("an answer");
        assert_eq!(one.deliver(REQUEST_INTERVAL, at(2), &reply.bytes), None);
        assert_eq!((one.peers()[0].name.as_str(), one.peers()[0].multicast), ("n2", true));
        assert_eq!(two.peers()[0].node, NodeId(1));
    }

    #[test]
    fn noise_is_ignored() {
        let mut session = Session::new(local(1), &[(NodeId(2), "n2".into(), ip(2))], 1);
        let mut state = 1u64;
        for length in 0..2000 {
            let noise: Vec<u8> = (0..length)
                .map(|_| {
                    state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
                    (state >> 56) as u8
                })
                .collect();
            let from = SocketAddr::new(ip(2), 9);
            assert_eq!(session.deliver(5, from, &noise), None);
        }
        assert_eq!(session.peers()[0].replies, 0);
    }
}
