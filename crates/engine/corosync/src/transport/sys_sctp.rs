//! Creates SCTP sockets and sets the options that the standard library lacks.
//!
//! Source: RFC 6458; `linux/sctp.h`.
#![allow(unsafe_code)]

use super::sys;
use socket2::{Domain, Protocol, Socket, Type};
use std::io;
use std::net::SocketAddr;
use std::os::fd::{AsFd, AsRawFd};

/// The socket buffer size that upstream requests.
const BUFFER: usize = 8_388_608;
/// The `SO_PRIORITY` of the ring's packets: the highest that needs no privileges.
const PRIORITY: u32 = 6;

// Options, from `linux/sctp.h`.
const SCTP_RTOINFO: libc::c_int = 0;
const SCTP_NODELAY: libc::c_int = 3;
const SCTP_DEFAULT_SNDINFO: libc::c_int = 34;
const SCTP_UNORDERED: u16 = 1;

/// The initial and maximum retransmission timeout in milliseconds. The default maximum of one
/// minute would delay recovery after an outage.
const RTO_MS: u32 = 1000;

/// A nonblocking socket with large buffers and high priority. Its address need not exist yet.
pub(super) fn socket(local: SocketAddr) -> io::Result<Socket> {
    let kind = Type::STREAM.nonblocking().cloexec();
    let socket = Socket::new(Domain::for_address(local), kind, Some(Protocol::SCTP))?;
    if local.is_ipv6() {
        socket.set_only_v6(true)?;
    }
    // The kernel silently caps these sizes; exceeding the cap needs privileges.
    socket.set_recv_buffer_size(BUFFER)?;
    socket.set_send_buffer_size(BUFFER)?;
    sys::force_buffers(socket.as_fd(), BUFFER);
    // Not permitted in every container, and only an optimisation.
    let _ = socket.set_priority(PRIORITY);
    set(&socket, libc::SOL_IP, libc::IP_FREEBIND, &[1])?;
    set(&socket, libc::IPPROTO_SCTP, SCTP_NODELAY, &[1])?;
    // struct sctp_rtoinfo: association, initial, maximum, minimum (0 keeps the current value).
    let timers = [0, RTO_MS, RTO_MS, 0];
    set(&socket, libc::IPPROTO_SCTP, SCTP_RTOINFO, &timers)?;
    Ok(socket)
}

/// Enables unordered delivery. The ring orders messages itself, and a lost packet must not block
/// the next token.
pub(super) fn send_as_datagrams(socket: &Socket) -> io::Result<()> {
    let [low, high] = SCTP_UNORDERED.to_ne_bytes();
    // struct sctp_sndinfo: stream and flags (16 bits each), payload protocol id, context,
    // association.
    let info = [u32::from_ne_bytes([0, 0, low, high]), 0, 0, 0];
    set(socket, libc::IPPROTO_SCTP, SCTP_DEFAULT_SNDINFO, &info)
}

fn set(socket: &Socket, level: i32, name: i32, value: &[u32]) -> io::Result<()> {
    // SAFETY: the option's value is read from a slice that lives through the call, with its length.
    let failed = unsafe {
        libc::setsockopt(
            socket.as_raw_fd(),
            level,
            name,
            value.as_ptr().cast(),
            size_of_val(value) as libc::socklen_t,
        )
    };
    if failed == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}
