//! ARP: updates the neighbours' caches as soon as an address moves, so that they do not have to
//! wait for a timeout, and finds other hosts that use an address.
#![allow(unsafe_code)]

use std::collections::BTreeSet;
use std::io;
use std::net::Ipv4Addr;
use std::ops::Range;
use std::os::fd::{AsRawFd, OwnedFd};
use std::time::{Duration, Instant};

use rustix::net::sockopt::{Timeout, set_socket_timeout};
use rustix::net::{AddressFamily, Protocol, SocketFlags, SocketType};

const BROADCAST: [u8; 6] = [0xff; 6];
const ETHERTYPE_ARP: u16 = 0x0806;
const SENDER_MAC: Range<usize> = 22..28;
const SENDER_ADDRESS: Range<usize> = 28..32;
pub(super) const REPLY_TIME: Duration = Duration::from_millis(100);

/// An Ethernet frame that announces an address. `operation` is 1 for a request, 2 for a reply.
fn frame(address: Ipv4Addr, mac: [u8; 6], operation: u16) -> Vec<u8> {
    let mut frame = Vec::with_capacity(42);
    frame.extend_from_slice(&BROADCAST);
    frame.extend_from_slice(&mac);
    frame.extend_from_slice(&ETHERTYPE_ARP.to_be_bytes());
    // Ethernet, IPv4, lengths 6 and 4.
    frame.extend_from_slice(&[0, 1, 8, 0, 6, 4]);
    frame.extend_from_slice(&operation.to_be_bytes());
    frame.extend_from_slice(&mac);
    frame.extend_from_slice(&address.octets());
    frame.extend_from_slice(if operation == 2 { &BROADCAST } else { &[0; 6] });
    frame.extend_from_slice(&address.octets());
    frame
}

/// Announces an address as both a request and a reply, since neighbours may accept only one.
/// Returns the socket, whose closing takes the kernel about 10 ms.
pub(super) fn announce(interface: u32, mac: [u8; 6], address: Ipv4Addr) -> io::Result<OwnedFd> {
    let flags = SocketFlags::CLOEXEC;
    // Protocol 0: this socket only sends.
    let socket =
        rustix::net::socket_with(AddressFamily::PACKET, SocketType::RAW, flags, None::<Protocol>)?;
    [1, 2].into_iter().try_for_each(|it| send(&socket, interface, &frame(address, mac, it)))?;
    Ok(socket)
}

/// Returns the hosts that answer for these addresses. The requests have no sender address, so they
/// change no cache (RFC 5227).
pub(super) fn probe(
    interface: u32,
    mac: [u8; 6],
    addresses: &[Ipv4Addr],
) -> io::Result<BTreeSet<(Ipv4Addr, [u8; 6])>> {
    let (flags, arp) = (SocketFlags::CLOEXEC, Some(rustix::net::eth::ARP));
    let socket = rustix::net::socket_with(AddressFamily::PACKET, SocketType::RAW, flags, arp)?;
    for address in addresses {
        let mut request = frame(*address, mac, 1);
        request[SENDER_ADDRESS].fill(0);
        send(&socket, interface, &request)?;
    }
    set_socket_timeout(&socket, Timeout::Recv, Some(REPLY_TIME / 4))?;
    let (began, mut found, mut reply) = (Instant::now(), BTreeSet::new(), [0; 42]);
    while began.elapsed() < REPLY_TIME {
        if rustix::io::read(&socket, &mut reply) == Ok(42)
            && (&reply[..6], reply[21]) == (&mac[..], 2)
            && let Some(address) = addresses.iter().find(|it| it.octets() == reply[SENDER_ADDRESS])
        {
            found.extend(reply[SENDER_MAC].try_into().map(|sender| (*address, sender)));
        }
    }
    Ok(found)
}

fn send(socket: &impl AsRawFd, interface: u32, frame: &[u8]) -> io::Result<()> {
    // SAFETY: the zeroed structure is a valid sockaddr_ll; both pointers are to live locals
    // and carry their own lengths.
    let sent = unsafe {
        let mut to = std::mem::zeroed::<libc::sockaddr_ll>();
        to.sll_family = libc::AF_PACKET as u16;
        to.sll_protocol = ETHERTYPE_ARP.to_be();
        to.sll_ifindex = interface as i32;
        to.sll_halen = 6;
        to.sll_addr[..6].copy_from_slice(&BROADCAST);
        libc::sendto(
            socket.as_raw_fd(),
            frame.as_ptr().cast(),
            frame.len(),
            0,
            std::ptr::from_ref(&to).cast(),
            size_of::<libc::sockaddr_ll>() as u32,
        )
    };
    if sent < 0 { Err(io::Error::last_os_error()) } else { Ok(()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_address_is_both_sender_and_target() {
        let frame = frame(Ipv4Addr::new(10, 0, 0, 9), [2, 0, 0, 0, 0, 1], 2);
        assert_eq!(frame.len(), 42);
        assert_eq!(frame[12..22], [8, 6, 0, 1, 8, 0, 6, 4, 0, 2]);
        assert_eq!(frame[28..32], frame[38..42]);
    }
}
