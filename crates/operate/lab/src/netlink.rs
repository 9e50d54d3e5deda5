//! Minimal rtnetlink support for bridges, veth pairs, addresses and link state, so that the demo
//! does not need `iproute2`.
//!
//! Source: rtnetlink(7), `linux/rtnetlink.h`, `linux/if_link.h`.

use std::io;
use std::net::Ipv4Addr;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd};

use agents::netlink::{self, Message, Operation};

const RTM_NEWLINK: u16 = 16;
const RTM_DELLINK: u16 = 17;
const RTM_SETLINK: u16 = 19;
const RTM_NEWADDR: u16 = 20;
const RTM_NEWROUTE: u16 = 24;
const IFLA_ADDRESS: u16 = 1;
const IFLA_IFNAME: u16 = 3;
const IFLA_MASTER: u16 = 10;
const IFLA_LINKINFO: u16 = 18;
const IFLA_NET_NS_FD: u16 = 28;
const IFLA_INFO_KIND: u16 = 1;
const IFLA_INFO_DATA: u16 = 2;
const IFLA_BR_FORWARD_DELAY: u16 = 1;
const IFLA_BR_STP_STATE: u16 = 5;
const IFLA_BR_MCAST_SNOOPING: u16 = 23;
const VETH_INFO_PEER: u16 = 1;
const IFA_ADDRESS: u16 = 1;
const IFA_LOCAL: u16 = 2;
const IFA_BROADCAST: u16 = 4;
const RTA_GATEWAY: u16 = 5;
const IFF_UP: u32 = 1;

/// All bridges can have this MAC address, because they are not connected to each other.
const BRIDGE_MAC: [u8; 6] = [0x52, 0x54, 0x00, 0x9b, 0xd4, 0x01];

/// A socket that configures the interfaces and routes of the network namespace it was opened in.
#[derive(Debug)]
pub struct Netlink(netlink::Netlink);

/// A message about a link (`struct ifinfomsg`). `change` is the mask of the `flags` to apply.
fn link(kind: u16, action: Operation, index: u32, flags: u32, change: u32) -> Message {
    let mut fixed = [0; 16];
    for (at, number) in [(4, index), (8, flags), (12, change)] {
        fixed[at..at + 4].copy_from_slice(&number.to_ne_bytes());
    }
    Message::new(kind, action, &fixed)
}

impl Netlink {
    /// Opens a socket in the network namespace of the calling thread.
    pub fn open() -> io::Result<Netlink> {
        netlink::Netlink::open().map(Netlink)
    }

    fn send(&mut self, message: Message) -> io::Result<()> {
        self.0.request(message).map(drop)
    }

    /// Creates a bridge and brings it up. Disables forwarding delay, spanning tree and multicast
    /// snooping (which blocks multicast if there is no querier).
    ///
    /// Without a MAC address of its own, a bridge uses the lowest MAC address among its ports.
    /// Powering that port's host off would then change the address, and stall the open connections
    /// from the bridge's own namespace to all other hosts.
    pub fn add_bridge(&mut self, name: &str) -> io::Result<()> {
        let mut message = link(RTM_NEWLINK, Operation::CreateNew, 0, IFF_UP, IFF_UP);
        message.text(IFLA_IFNAME, name);
        message.attribute(IFLA_ADDRESS, &BRIDGE_MAC);
        message.nest(IFLA_LINKINFO, |info| {
            info.text(IFLA_INFO_KIND, "bridge");
            info.nest(IFLA_INFO_DATA, |data| {
                data.attribute(IFLA_BR_FORWARD_DELAY, &0u32.to_ne_bytes());
                data.attribute(IFLA_BR_STP_STATE, &0u32.to_ne_bytes());
                data.attribute(IFLA_BR_MCAST_SNOOPING, &[0]);
            });
        });
        self.send(message)
    }

    /// Creates a veth pair: `name` here, and `peer` with the address `mac` in the namespace
    /// `there`.
    pub fn add_veth(
        &mut self,
        name: &str,
        peer: &str,
        mac: [u8; 6],
        there: BorrowedFd<'_>,
    ) -> io::Result<()> {
        let mut message = link(RTM_NEWLINK, Operation::CreateNew, 0, IFF_UP, IFF_UP);
        message.text(IFLA_IFNAME, name);
        message.nest(IFLA_LINKINFO, |info| {
            info.text(IFLA_INFO_KIND, "veth");
            info.nest(IFLA_INFO_DATA, |data| {
                data.nest(VETH_INFO_PEER, |inner| {
                    inner.fixed(&[0; 16]);
                    inner.text(IFLA_IFNAME, peer);
                    inner.attribute(IFLA_ADDRESS, &mac);
                    inner.attribute(IFLA_NET_NS_FD, &there.as_fd().as_raw_fd().to_ne_bytes());
                });
            });
        });
        self.send(message)
    }

    /// Plugs an interface into a bridge, or with 0 into none.
    pub fn set_master(&mut self, index: u32, bridge: u32) -> io::Result<()> {
        let mut message = link(RTM_SETLINK, Operation::Change, index, 0, 0);
        message.attribute(IFLA_MASTER, &bridge.to_ne_bytes());
        self.send(message)
    }

    /// Deletes an interface and its veth peer.
    pub fn remove(&mut self, index: u32) -> io::Result<()> {
        self.send(link(RTM_DELLINK, Operation::Change, index, 0, 0))
    }

    /// Takes an interface up or down.
    pub fn set_up(&mut self, index: u32, up: bool) -> io::Result<()> {
        self.send(link(RTM_NEWLINK, Operation::Change, index, u32::from(up), IFF_UP))
    }

    pub fn add_address(&mut self, index: u32, address: Ipv4Addr, prefix: u8) -> io::Result<()> {
        // struct ifaddrmsg: family (2 is AF_INET), prefix length, flags, scope, interface
        let [a, b, c, d] = index.to_ne_bytes();
        let fixed = [2, prefix, 0, 0, a, b, c, d];
        let mut message = Message::new(RTM_NEWADDR, Operation::CreateNew, &fixed);
        let mask = u32::MAX.checked_shl(32 - u32::from(prefix)).unwrap_or(0);
        let broadcast = Ipv4Addr::from(u32::from(address) | !mask);
        message.attribute(IFA_LOCAL, &address.octets());
        message.attribute(IFA_ADDRESS, &address.octets());
        message.attribute(IFA_BROADCAST, &broadcast.octets());
        self.send(message)
    }

    pub fn add_default_route(&mut self, gateway: Ipv4Addr) -> io::Result<()> {
        // struct rtmsg: AF_INET, destination and source prefix lengths, TOS, RT_TABLE_MAIN,
        // RTPROT_STATIC, RT_SCOPE_UNIVERSE, RTN_UNICAST, four bytes of flags
        let fixed = [2, 0, 0, 0, 254, 4, 0, 1, 0, 0, 0, 0];
        let mut message = Message::new(RTM_NEWROUTE, Operation::Create, &fixed);
        message.attribute(RTA_GATEWAY, &gateway.octets());
        self.send(message)
    }

    /// The index of an interface of this socket's namespace.
    pub fn index(&self, name: &str) -> io::Result<u32> {
        self.0.index(name)
    }
}
