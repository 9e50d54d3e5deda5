//! Creates UDP sockets with the options that the transports share.

use super::{SOCKET_BUFFER, sys};
use socket2::{Domain, Protocol, SockAddr, Socket, Type};
use std::io;
use std::net::{IpAddr, Ipv6Addr, SocketAddr, SocketAddrV6};
use std::os::fd::AsFd;

/// The `SO_PRIORITY` of the ring's packets: the highest that needs no privileges.
const PRIORITY: u32 = 6;

fn is_link_local(addr: Ipv6Addr) -> bool {
    addr.segments()[0] & 0xffc0 == 0xfe80 || addr.is_multicast()
}

/// An address with a port; link-local ones get the interface's index.
pub(super) fn socket_addr(addr: IpAddr, port: u16, index: u32) -> SockAddr {
    SockAddr::from(match addr {
        IpAddr::V6(v6) if is_link_local(v6) => {
            SocketAddr::V6(SocketAddrV6::new(v6, port, 0, index))
        }
        _ => SocketAddr::new(addr, port),
    })
}

/// A nonblocking UDP socket bound to `addr`, with large buffers and high priority.
pub(super) fn udp_socket(addr: &SockAddr, reuse: bool, dscp: Option<u8>) -> io::Result<Socket> {
    let prepare = |socket: &Socket| set_dscp(socket, addr.is_ipv6(), dscp);
    udp_socket_with(addr, reuse, SOCKET_BUFFER, prepare)
}

/// Sets the DSCP value of all packets that a socket sends. `None` changes nothing.
pub(super) fn set_dscp(socket: &Socket, is_ipv6: bool, dscp: Option<u8>) -> io::Result<()> {
    // The two lowest bits of the TOS or traffic class byte are for congestion notification (ECN).
    match dscp.map(|dscp| u32::from(dscp) << 2) {
        None => Ok(()),
        Some(byte) if is_ipv6 => socket.set_tclass_v6(byte),
        Some(byte) => socket.set_tos_v4(byte),
    }
}

/// Like `udp_socket`, with a custom buffer size and extra options.
pub(super) fn udp_socket_with(
    addr: &SockAddr,
    reuse: bool,
    buffer: usize,
    prepare: impl FnOnce(&Socket) -> io::Result<()>,
) -> io::Result<Socket> {
    let domain = Domain::from(i32::from(addr.family()));
    let socket = Socket::new(domain, Type::DGRAM.nonblocking().cloexec(), Some(Protocol::UDP))?;
    socket.set_reuse_address(reuse)?;
    if domain == Domain::IPV6 {
        socket.set_only_v6(true)?;
    }
    // The kernel silently caps these sizes; exceeding the cap needs privileges.
    socket.set_recv_buffer_size(buffer)?;
    socket.set_send_buffer_size(buffer)?;
    sys::force_buffers(socket.as_fd(), buffer);
    sys::enable_gro(socket.as_fd());
    // Not permitted in every container, and only an optimisation.
    let _ = socket.set_priority(PRIORITY);
    prepare(&socket)?;
    socket.bind(addr)?;
    Ok(socket)
}
