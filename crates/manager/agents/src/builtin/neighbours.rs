//! Does for an IPv6 address what [`arp`](super::arp) does for an IPv4 address.
//!
//! Source: RFC 4861, §4.3, §4.4 and §7.2.6. The kernel adds the checksums.

use std::collections::BTreeSet;
use std::io;
use std::net::{Ipv6Addr, SocketAddrV6};
use std::time::Instant;

use socket2::{Domain, Protocol, Socket, Type};

use super::arp::REPLY_TIME;

const SOLICITATION: u8 = 135;
const ADVERTISEMENT: u8 = 136;
const OVERRIDE: u8 = 0x20;
/// The options that carry an Ethernet address.
const SOURCE: u8 = 1;
const TARGET: u8 = 2;
const ALL_NODES: Ipv6Addr = Ipv6Addr::new(0xff02, 0, 0, 0, 0, 0, 0, 1);
const SOLICITED_NODES: Ipv6Addr = Ipv6Addr::new(0xff02, 0, 0, 0, 0, 1, 0xff00, 0);

fn open() -> io::Result<Socket> {
    let socket = Socket::new(Domain::IPV6, Type::from(libc::SOCK_RAW), Some(Protocol::ICMPV6))?;
    // Receivers drop a message with another limit, because it may come from another network.
    socket.set_multicast_hops_v6(255)?;
    socket.set_multicast_loop_v6(false)?;
    socket.set_read_timeout(Some(REPLY_TIME / 4))?;
    Ok(socket)
}

fn message([kind, flags, option]: [u8; 3], address: Ipv6Addr, mac: [u8; 6]) -> Vec<u8> {
    [&[kind, 0, 0, 0, flags, 0, 0, 0][..], &address.octets(), &[option, 1], &mac].concat()
}

pub(super) fn announce(interface: u32, mac: [u8; 6], address: Ipv6Addr) -> io::Result<()> {
    let to = SocketAddrV6::new(ALL_NODES, 0, 0, interface).into();
    open()?.send_to(&message([ADVERTISEMENT, OVERRIDE, TARGET], address, mac), &to).map(drop)
}

/// Returns the hosts that answer for these addresses.
pub(super) fn probe(
    interface: u32,
    mac: [u8; 6],
    addresses: &[Ipv6Addr],
) -> io::Result<BTreeSet<(Ipv6Addr, [u8; 6])>> {
    let socket = open()?;
    for address in addresses {
        let group = SOLICITED_NODES.to_bits() | address.to_bits() & 0xff_ffff;
        let to = SocketAddrV6::new(group.into(), 0, 0, interface).into();
        socket.send_to(&message([SOLICITATION, 0, SOURCE], *address, mac), &to)?;
    }
    let (began, mut found, mut reply) = (Instant::now(), BTreeSet::new(), [0; 32]);
    while began.elapsed() < REPLY_TIME {
        if rustix::io::read(&socket, &mut reply) == Ok(32)
            && (reply[0], reply[24]) == (ADVERTISEMENT, TARGET)
            && let Some(address) = addresses.iter().find(|it| it.octets() == reply[8..24])
        {
            found.extend(reply[26..].try_into().map(|sender| (*address, sender)));
        }
    }
    Ok(found)
}
