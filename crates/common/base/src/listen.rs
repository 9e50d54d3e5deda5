//! Opens TCP ports whose address families do not depend on `net.ipv6.bindv6only`.

use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener};

use rustix::net::{self, AddressFamily, SocketFlags, SocketType, sockopt};

const BACKLOG: i32 = 512;

/// Listens on all addresses of both families, or of IPv4 if the host lacks IPv6.
pub fn everywhere(port: u16) -> io::Result<TcpListener> {
    match at((Ipv6Addr::UNSPECIFIED, port).into(), false) {
        // With only one family, some hosts would reach the other program.
        Err(error) if error.kind() != io::ErrorKind::AddrInUse => {
            at((Ipv4Addr::UNSPECIFIED, port).into(), false)
        }
        result => result,
    }
}

/// Listens on one address. Unless `is_only_ipv6`, `[::]` also takes connections over IPv4.
pub fn at(address: SocketAddr, is_only_ipv6: bool) -> io::Result<TcpListener> {
    let family = if address.is_ipv6() { AddressFamily::INET6 } else { AddressFamily::INET };
    let socket = net::socket_with(family, SocketType::STREAM, SocketFlags::CLOEXEC, None)?;
    sockopt::set_socket_reuseaddr(&socket, true)?;
    if address.is_ipv6() {
        sockopt::set_ipv6_v6only(&socket, is_only_ipv6)?;
    }
    net::bind(&socket, &address)?;
    net::listen(&socket, BACKLOG)?;
    Ok(socket.into())
}
