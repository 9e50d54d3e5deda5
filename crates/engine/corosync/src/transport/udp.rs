//! The UDP multicast transport. Tokens are sent by unicast.
//!
//! As upstream, there are three sockets: one receives multicasts, one receives tokens, and one
//! sends everything from the configured port minus one. The multicast socket is drained before a
//! received token is handed to the ring, so that the token cannot overtake earlier messages.
//!
//! Without a nodelist, node addresses are learned from the packets that each node originates.
//!
//! Source: `spec/totem.md` §10.1.

use super::outbox::Outbox;
use super::sockets::{socket_addr, udp_socket};
use super::source_filter::SourceFilter;
use super::sys::RecvBatch;
use super::{Link, LocalAddress, Member, REJECTED_BATCHES_MAX, Route, find_interface, interfaces};
use base::NodeId;
use socket2::{SockAddr, Socket};
use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::os::fd::{AsFd, AsRawFd, RawFd};
use totem::Bytes;
use totem::wire::{Header, Kind};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UdpConfig {
    pub me: NodeId,
    /// The local address or its network.
    pub bindnet: IpAddr,
    /// The multicast group; 255.255.255.255 for broadcast.
    pub mcastaddr: IpAddr,
    /// The DSCP value; `None` keeps the system default.
    pub dscp: Option<u8>,
    /// The port for multicasts and tokens.
    pub port: u16,
    /// Hops a multicast may take.
    pub ttl: u32,
    /// Empty if there is no nodelist.
    pub members: Vec<Member>,
    /// Has no effect without a nodelist.
    pub block_unlisted_ips: bool,
}

#[derive(Debug)]
struct Sockets {
    mcast_recv: Socket,
    send: Socket,
    token: Socket,
    group: SockAddr,
    /// The interface index.
    index: u32,
}

/// Maximum number of learned addresses; more than any ring has.
const LEARNED_MAX: usize = 2 * totem::wire::MAX_PROCESSORS;

#[derive(Debug)]
pub struct Udp {
    config: UdpConfig,
    link: Link,
    sockets: Option<Sockets>,
    learned: BTreeMap<NodeId, IpAddr>,
    outbox: Outbox,
    mcasts: RecvBatch,
    mcast_count: usize,
    tokens: RecvBatch,
    /// Tokens that were received but not yet passed to the ring.
    token_count: usize,
    /// Indices of the accepted packets in the last batch, multicasts first.
    accepted: Vec<usize>,
    pub(super) source_filter: SourceFilter,
}

impl Udp {
    /// Binds to the interface that matches `bindnet`. If there is none, the link stays down until
    /// [`check_interface`](Self::check_interface) finds one.
    pub fn new(config: UdpConfig) -> io::Result<Udp> {
        let mut udp = Udp {
            config,
            link: Link::Down,
            sockets: None,
            learned: BTreeMap::new(),
            outbox: Outbox::default(),
            mcasts: RecvBatch::new(),
            mcast_count: 0,
            tokens: RecvBatch::new(),
            token_count: 0,
            accepted: Vec::new(),
            source_filter: SourceFilter::default(),
        };
        udp.check_interface()?;
        Ok(udp)
    }

    fn open(&self, found: &LocalAddress) -> io::Result<Sockets> {
        let (port, dscp) = (self.config.port, self.config.dscp);
        let index = found.index;
        let group = socket_addr(self.config.mcastaddr, port, index);
        let mcast_recv = udp_socket(&group, true, dscp)?;
        let send_addr = socket_addr(found.ip, port.wrapping_sub(1), index);
        let send = udp_socket(&send_addr, true, dscp)?;
        let token = udp_socket(&socket_addr(found.ip, port, index), true, dscp)?;
        match (self.config.mcastaddr, found.ip) {
            (IpAddr::V4(group), _) if group == Ipv4Addr::BROADCAST => {
                mcast_recv.set_broadcast(true)?;
                send.set_broadcast(true)?;
            }
            (IpAddr::V4(group), IpAddr::V4(own)) => {
                mcast_recv.join_multicast_v4(&group, &own)?;
                mcast_recv.set_multicast_if_v4(&own)?;
                send.set_multicast_if_v4(&own)?;
                send.set_multicast_loop_v4(false)?;
                send.set_multicast_ttl_v4(self.config.ttl)?;
            }
            (IpAddr::V6(group), _) => {
                mcast_recv.join_multicast_v6(&group, index)?;
                mcast_recv.set_multicast_if_v6(index)?;
                send.set_multicast_if_v6(index)?;
                send.set_multicast_loop_v6(false)?;
                send.set_multicast_hops_v6(self.config.ttl)?;
            }
            (IpAddr::V4(_), IpAddr::V6(_)) => {
                let text = "mcastaddr is an IPv4 address, but this node's address is IPv6; use one \
                            IP version for mcastaddr and bindnetaddr in corosync.conf";
                return Err(io::Error::new(io::ErrorKind::InvalidInput, text));
            }
        }
        Ok(Sockets { mcast_recv, send, token, group, index })
    }

    pub(super) fn check_interface(&mut self) -> io::Result<Option<Link>> {
        let list = interfaces()?;
        let found = find_interface(&list, self.config.bindnet).filter(|i| i.is_up);
        let link = found.map_or(Link::Down, |i| Link::Up(i.ip));
        // A recreated interface has a new index, and the group must be joined again.
        let index = self.sockets.as_ref().map(|sockets| sockets.index);
        if link == self.link && index == found.map(|i| i.index) {
            return Ok(None);
        }
        self.sockets = None;
        self.outbox.clear();
        (self.mcast_count, self.token_count) = (0, 0);
        self.accepted.clear();
        self.link = Link::Down;
        if let Some(found) = found {
            self.sockets = Some(self.open(found)?);
            self.link = link;
        }
        self.link.announce();
        Ok(Some(self.link))
    }

    pub(super) fn has_lost_group(&self) -> bool {
        let (Some(sockets), Ok(list)) = (&self.sockets, interfaces()) else { return false };
        find_interface(&list, self.config.bindnet)
            .is_some_and(|found| found.is_up && found.index != sockets.index)
    }

    pub(super) fn set_members(&mut self, members: &[Member], block_unlisted_ips: bool) {
        if self.config.members != members {
            self.source_filter.reset();
        }
        self.config.block_unlisted_ips = block_unlisted_ips;
        self.config.members = members.to_vec();
    }

    pub(super) fn send_mcast(&mut self, packet: Bytes) {
        if let Some(sockets) = &self.sockets {
            self.outbox.push(sockets.group.clone(), packet);
        }
    }

    fn address_of(&self, node: NodeId) -> Option<IpAddr> {
        let listed = self.config.members.iter().find(|m| m.node == node).map(|m| m.addr);
        listed.or_else(|| self.learned(node))
    }

    pub(super) fn route(&self, node: NodeId) -> Option<Route> {
        let index = self.sockets.as_ref()?.index;
        let at = |addr| socket_addr(addr, self.config.port, index).as_socket();
        let (from, to) = (at(self.link.addr()?)?, at(self.address_of(node)?)?);
        Some(Route { carrier: knet::Carrier::Udp, from, to })
    }

    pub(super) fn send_token(&mut self, to: NodeId, packet: Bytes) {
        if let (Some(addr), Some(sockets)) = (self.address_of(to), &self.sockets) {
            self.outbox.push(socket_addr(addr, self.config.port, sockets.index), packet);
        }
    }

    /// A node's address as learned from its packets.
    pub(super) fn learned(&self, node: NodeId) -> Option<IpAddr> {
        self.learned.get(&node).copied()
    }

    pub(super) fn flush(&mut self) -> usize {
        match &self.sockets {
            Some(sockets) => self.outbox.flush(&sockets.send),
            None => {
                self.outbox.clear();
                0
            }
        }
    }

    pub(super) fn is_flushed(&self) -> bool {
        self.outbox.is_empty()
    }

    pub(super) fn recv_batch(&mut self) -> usize {
        // A batch of rejected packets must not be reported as "nothing to read".
        for _ in 0..REJECTED_BATCHES_MAX {
            let count = self.read_batch();
            self.filter(count);
            if count == 0 || !self.accepted.is_empty() {
                break;
            }
        }
        self.accepted.len()
    }

    fn read_batch(&mut self) -> usize {
        let Some(sockets) = &self.sockets else { return 0 };
        if !self.mcasts.is_full() {
            // The previous batch drained the multicast socket, so its tokens were passed on.
            self.token_count = 0;
        }
        if self.token_count == 0 {
            self.token_count = self.tokens.fill(sockets.token.as_fd());
        }
        self.mcast_count = self.mcasts.fill(sockets.mcast_recv.as_fd());
        // After a full batch there may be more multicasts, so hold the tokens back.
        let tokens = if self.mcasts.is_full() { 0 } else { self.token_count };
        self.mcast_count + tokens
    }

    /// Selects the accepted packets of a batch and learns their senders' addresses.
    fn filter(&mut self, count: usize) {
        // Move these two out of `self`, because `received` borrows all of it.
        let mut accepted = std::mem::take(&mut self.accepted);
        let mut source_filter = std::mem::take(&mut self.source_filter);
        accepted.clear();
        let (config, link) = (&self.config, self.link);
        let me = Member { node: config.me, addr: link.addr().unwrap_or(config.bindnet) };
        for index in 0..count {
            let (data, from) = self.received(index);
            if source_filter.admit(me, &config.members, config.block_unlisted_ips, from, data) {
                accepted.push(index);
            }
        }
        (self.accepted, self.source_filter) = (accepted, source_filter);
        self.learn();
    }

    fn learn(&mut self) {
        for index in 0..self.accepted.len() {
            let (data, from) = self.packet(index);
            let Ok(header) = Header::decode(data) else { continue };
            // Other nodes may retransmit multicasts, but these types always come from the node in
            // the header.
            if matches!(header.kind, Kind::Join | Kind::MergeDetect | Kind::Token | Kind::Commit)
                && header.nodeid != 0
                && header.nodeid != self.config.me.0
            {
                record_address(&mut self.learned, NodeId(header.nodeid), from);
            }
        }
    }

    pub(super) fn packet(&self, index: usize) -> (&[u8], IpAddr) {
        self.accepted.get(index).map_or((&[], self.config.bindnet), |at| self.received(*at))
    }

    fn received(&self, index: usize) -> (&[u8], IpAddr) {
        let found = if index < self.mcast_count {
            self.mcasts.get(index)
        } else {
            self.tokens.get(index - self.mcast_count)
        };
        found.unwrap_or((&[], self.config.bindnet))
    }

    pub(super) fn fds(&self) -> Vec<RawFd> {
        let all = self.sockets.iter().flat_map(|s| [&s.mcast_recv, &s.token]);
        all.map(AsRawFd::as_raw_fd).collect()
    }

    pub(super) fn link(&self) -> Link {
        self.link
    }

    pub(super) fn rejected(&self) -> u64 {
        self.source_filter.refused()
    }
}

/// Records a node's address. Ids can be forged, so the table is cleared when it is full; real nodes
/// are soon learned again.
fn record_address(learned: &mut BTreeMap<NodeId, IpAddr>, node: NodeId, from: IpAddr) {
    if learned.len() >= LEARNED_MAX && !learned.contains_key(&node) {
        learned.clear();
    }
    learned.insert(node, from);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_recreated_interface_rejoins_the_group() {
        let localhost: IpAddr = "127.0.0.1".parse().unwrap();
        let mut udp = Udp::new(UdpConfig {
            me: NodeId(1),
            bindnet: localhost,
            mcastaddr: "239.255.1.1".parse().unwrap(),
            dscp: None,
            port: 45_413,
            ttl: 1,
            members: Vec::new(),
            block_unlisted_ips: true,
        })
        .unwrap();
        assert_eq!((udp.check_interface().unwrap(), udp.has_lost_group()), (None, false));
        let index = std::mem::replace(&mut udp.sockets.as_mut().unwrap().index, 9999);
        assert!(udp.has_lost_group());
        assert_eq!(udp.check_interface().unwrap(), Some(Link::Up(localhost)));
        assert_eq!(udp.sockets.as_ref().unwrap().index, index);
    }

    #[test]
    fn forged_ids_are_bounded_and_block_no_node() {
        let (mut learned, honest) = (BTreeMap::new(), IpAddr::from([10, 0, 0, 2]));
        for forged_id in 1000..100_000 {
            record_address(&mut learned, NodeId(forged_id), IpAddr::from([10, 0, 0, 66]));
            assert!(learned.len() <= LEARNED_MAX);
        }
        record_address(&mut learned, NodeId(2), honest);
        assert_eq!(learned.get(&NodeId(2)), Some(&honest));
    }

    #[test]
    fn tokens_come_after_the_multicasts_sent_before_them() {
        let localhost: IpAddr = "127.0.0.1".parse().unwrap();
        let mut udp = Udp::new(UdpConfig {
            me: NodeId(1),
            bindnet: localhost,
            mcastaddr: "239.255.1.1".parse().unwrap(),
            dscp: None,
            port: 45_409,
            ttl: 1,
            members: vec![Member { node: NodeId(2), addr: localhost }],
            block_unlisted_ips: true,
        })
        .unwrap();
        // Own multicasts are not looped back, so another socket plays the other node.
        let other = udp_socket(&socket_addr(localhost, 45_411, 0), false, None).unwrap();
        other.set_multicast_if_v4(&Ipv4Addr::LOCALHOST).unwrap();
        for n in 0..80u8 {
            let group: SockAddr = udp.sockets.as_ref().unwrap().group.clone();
            other.send_to(&[n], &group).unwrap();
        }
        udp.send_token(NodeId(2), Bytes::copy_of(b"token"));
        assert_eq!(udp.flush(), 0);
        let mut got = Vec::new();
        loop {
            let count = udp.recv_batch();
            if count == 0 {
                break;
            }
            got.extend((0..count).map(|index| udp.packet(index).0.to_vec()));
        }
        assert_eq!(got.len(), 81);
        assert_eq!(got[80], b"token");
    }
}
