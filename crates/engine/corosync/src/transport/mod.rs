//! The transports for Totem packets: redundant, encrypted links ([`Knet`]), UDP multicast ([`Udp`])
//! and UDP unicast ([`Udpu`]).
//!
//! A transport is a thin layer over sockets. It is configured with plain structs and reads no more
//! of a packet than its header. The daemon queues the ring's packets, calls [`Transport::flush`]
//! and polls the descriptors.
//!
//! Transports need not loop packets back; the ring does that itself ([`totem::Output::Multicast`]).
//!
//! Source: `spec/totem.md` §10.

pub mod ethernet;
mod knet;
mod node_id;
mod outbox;
mod route;
mod sctp;
mod sockets;
mod source_filter;
mod sys;
mod sys_errors;
mod sys_sctp;
mod udp;
mod udpu;

pub use self::knet::{Knet, KnetLink, is_for};
use corosync_conf::host::LocalAddress;
use corosync_conf::interfaces::{find_interface, interfaces};
pub use node_id::node_id_from_address;
pub(crate) use route::Route;
pub use udp::{Udp, UdpConfig};
pub use udpu::{Udpu, UdpuConfig};

use base::{NodeId, Time};
use std::io;
use std::net::IpAddr;
use std::os::fd::RawFd;
use totem::Bytes;

pub(crate) const MAX_DATAGRAM: usize = 65536;
/// Datagrams taken from the kernel in one call.
pub(crate) const BATCH: usize = 32;
/// Maximum number of consecutive batches with only rejected datagrams. A flood on the port must not
/// starve clients and timers.
pub(crate) const REJECTED_BATCHES_MAX: usize = 64;
/// The requested size of the receive and send buffers: upstream's 16 × 136192 bytes.
pub(crate) const SOCKET_BUFFER: usize = 16 * 136_192;

/// A nodelist entry.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Member {
    pub node: NodeId,
    pub addr: IpAddr,
}

/// Whether the local interface can be used. This is not a knet link: see [`KnetLink`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Link {
    /// The address is configured on an interface that is up.
    Up(IpAddr),
    /// The address is missing or its interface is down, so the node is isolated.
    Down,
}

impl Link {
    fn addr(self) -> Option<IpAddr> {
        match self {
            Link::Up(addr) => Some(addr),
            Link::Down => None,
        }
    }

    fn announce(self) {
        match self {
            Link::Up(addr) => {
                base::notice!(sub: "TOTEM", "The network interface [{addr}] is now up.");
            }
            Link::Down => base::notice!(sub: "TOTEM", "The network interface is down."),
        }
    }
}

// The size of the variants does not matter: there is one value per process.
#[allow(clippy::large_enum_variant)]
#[derive(Debug)]
pub enum Transport {
    Knet(Knet),
    Udp(Udp),
    /// UDP unicast.
    Udpu(Udpu),
}

impl Transport {
    /// Queues a packet to all other nodes.
    pub fn send_mcast(&mut self, packet: Bytes) {
        match self {
            Transport::Knet(knet) => knet.send_mcast(&packet),
            Transport::Udp(udp) => udp.send_mcast(packet),
            Transport::Udpu(udpu) => udpu.send_mcast(packet),
        }
    }

    /// Queues a packet to one node. If the node's address is unknown, the packet is dropped, and
    /// the ring's timers detect the loss.
    pub fn send_token(&mut self, to: NodeId, packet: Bytes) {
        match self {
            Transport::Knet(knet) => knet.send_token(to, &packet),
            Transport::Udp(udp) => udp.send_token(to, packet),
            Transport::Udpu(udpu) => udpu.send_token(to, packet),
        }
    }

    /// Sends all queued datagrams in order. Returns how many the kernel rejected; these count as
    /// packet loss.
    pub fn flush(&mut self) -> usize {
        match self {
            Transport::Knet(knet) => knet.flush(),
            Transport::Udp(udp) => udp.flush(),
            Transport::Udpu(udpu) => udpu.flush(),
        }
    }

    /// Whether nothing is queued.
    pub fn is_flushed(&self) -> bool {
        match self {
            Transport::Knet(knet) => knet.is_flushed(),
            Transport::Udp(udp) => udp.is_flushed(),
            Transport::Udpu(udpu) => udpu.is_flushed(),
        }
    }

    /// Receives a batch without blocking; [`packet`](Self::packet) returns each datagram. Call
    /// until it returns 0.
    pub fn recv_batch(&mut self) -> usize {
        match self {
            Transport::Knet(knet) => knet.recv_batch(),
            Transport::Udp(udp) => udp.recv_batch(),
            Transport::Udpu(udpu) => udpu.recv_batch(),
        }
    }

    /// Whether the last batch emptied the sockets. Later packets make the descriptors readable
    /// again.
    pub fn is_drained(&self) -> bool {
        match self {
            Transport::Knet(knet) => knet.is_drained(),
            // `Udp` reads two sockets in a fixed order, so only another read shows that both are
            // empty.
            Transport::Udp(_) => false,
            Transport::Udpu(udpu) => udpu.is_drained(),
        }
    }

    /// A datagram of the last batch and the address it came from.
    pub fn packet(&self, index: usize) -> (&[u8], IpAddr) {
        match self {
            Transport::Knet(knet) => knet.packet(index),
            Transport::Udp(udp) => udp.packet(index),
            Transport::Udpu(udpu) => udpu.packet(index),
        }
    }

    /// The descriptors to poll for input. They change when
    /// [`check_interface`](Self::check_interface) returns `Some`.
    pub fn fds(&self) -> Vec<RawFd> {
        match self {
            Transport::Knet(knet) => knet.fds(),
            Transport::Udp(udp) => udp.fds(),
            Transport::Udpu(udpu) => udpu.fds(),
        }
    }

    /// Reopens the sockets if the interface went up or down. Call it when the token is lost, and
    /// every `downcheck` milliseconds while the node is alone in its ring or the interface is down.
    /// On `Some`, poll the new [`fds`](Self::fds) and call the ring's `interface_changed`.
    pub fn check_interface(&mut self) -> io::Result<Option<Link>> {
        match self {
            // knet has its own heartbeats and can bind to addresses that appear later.
            Transport::Knet(_) => Ok(None),
            Transport::Udp(udp) => udp.check_interface(),
            Transport::Udpu(udpu) => udpu.check_interface(),
        }
    }

    /// Whether the interface was recreated, which drops the multicast membership. The token still
    /// arrives, so the ring would not notice until a node sends a message.
    pub fn has_lost_group(&self) -> bool {
        match self {
            Transport::Udp(udp) => udp.has_lost_group(),
            Transport::Knet(_) | Transport::Udpu(_) => false,
        }
    }

    /// The state of the interface as last seen.
    pub fn link(&self) -> Link {
        match self {
            Transport::Knet(knet) => knet.link(),
            Transport::Udp(udp) => udp.link(),
            Transport::Udpu(udpu) => udpu.link(),
        }
    }

    /// Replaces the nodelist, which may include this node, and `block_unlisted_ips`. For knet, use
    /// [`Knet::set_links`] instead.
    pub fn set_members(&mut self, members: &[Member], block_unlisted_ips: bool) {
        match self {
            Transport::Knet(_) => {}
            Transport::Udp(udp) => udp.set_members(members, block_unlisted_ips),
            Transport::Udpu(udpu) => udpu.set_members(members, block_unlisted_ips),
        }
    }

    /// When to call [`handle_timeout`](Self::handle_timeout).
    pub fn next_deadline(&self) -> Option<Time> {
        match self {
            Transport::Knet(knet) => knet.next_deadline(),
            Transport::Udp(_) | Transport::Udpu(_) => None,
        }
    }

    pub fn handle_timeout(&mut self, now: Time) {
        match self {
            Transport::Knet(knet) => knet.handle_timeout(now),
            Transport::Udp(_) | Transport::Udpu(_) => {}
        }
    }

    /// A node's address as learned from its packets.
    pub fn learned(&self, node: NodeId) -> Option<IpAddr> {
        match self {
            Transport::Udp(udp) => udp.learned(node),
            Transport::Knet(_) | Transport::Udpu(_) => None,
        }
    }

    /// One route to a node for each link.
    pub(crate) fn routes(&self, node: NodeId) -> Vec<Route> {
        match self {
            Transport::Knet(knet) => knet.routes(node),
            Transport::Udp(udp) => Vec::from_iter(udp.route(node)),
            Transport::Udpu(udpu) => Vec::from_iter(udpu.route(node)),
        }
    }

    pub fn knet(&self) -> Option<&Knet> {
        match self {
            Transport::Knet(knet) => Some(knet),
            Transport::Udp(_) | Transport::Udpu(_) => None,
        }
    }

    pub fn knet_mut(&mut self) -> Option<&mut Knet> {
        match self {
            Transport::Knet(knet) => Some(knet),
            Transport::Udp(_) | Transport::Udpu(_) => None,
        }
    }

    /// What the packets show about why nodes are unreachable.
    pub fn signs(&self, now: Time) -> Vec<(NodeId, ::knet::Sign)> {
        match self {
            Transport::Knet(knet) => {
                knet.core().signs(now).map(|(host, sign)| (NodeId(host.into()), sign)).collect()
            }
            Transport::Udp(udp) => udp.source_filter.signs(now),
            Transport::Udpu(udpu) => udpu.source_filter.signs(now),
        }
    }

    /// Datagrams rejected because their sender is not listed (`block_unlisted_ips`), or has the id
    /// of another node.
    pub fn rejected(&self) -> u64 {
        match self {
            Transport::Knet(_) => 0,
            Transport::Udp(udp) => udp.rejected(),
            Transport::Udpu(udpu) => udpu.rejected(),
        }
    }
}
