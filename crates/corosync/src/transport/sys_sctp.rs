//! Sockets for SCTP, and what the standard library does not say to them.
//!
//! Source: RFC 6458; `linux/sctp.h`.
#![allow(unsafe_code)]

use super::sys;
use socket2::{Domain, Protocol, Socket, Type};
use std::io;
use std::net::SocketAddr;
use std::os::fd::{AsFd, AsRawFd};

/// Buffers asked for, as upstream does.
const BUFFER: usize = 8_388_608;
/// Priority of the ring's packets in the queues of this host.
const PRIORITY: u32 = 6;

// Options, from `linux/sctp.h`.
const SCTP_RTOINFO: libc::c_int = 0;
const SCTP_NODELAY: libc::c_int = 3;
const SCTP_DEFAULT_SNDINFO: libc::c_int = 34;
const SCTP_UNORDERED: u16 = 1;

/// Milliseconds until the kernel repeats what was not acknowledged, at first and at most. By itself
/// it would wait up to a minute, and find a network that came back late.
const RTO_MS: u32 = 1000;

/// Whether the kernel speaks SCTP. Asking loads the module, where there is one and it is allowed.
pub(crate) fn is_supported() -> bool {
    Socket::new(Domain::IPV4, Type::STREAM.cloexec(), Some(Protocol::SCTP)).is_ok()
}

/// A nonblocking socket for one association, or to listen, with large buffers and high priority.
/// Its address may come later.
pub(super) fn socket(local: SocketAddr) -> io::Result<Socket> {
    let kind = Type::STREAM.nonblocking().cloexec();
    let socket = Socket::new(Domain::for_address(local), kind, Some(Protocol::SCTP))?;
    if local.is_ipv6() {
        socket.set_only_v6(true)?;
    }
    // The kernel caps these silently; more is only for the privileged.
    socket.set_recv_buffer_size(BUFFER)?;
    socket.set_send_buffer_size(BUFFER)?;
    sys::force_buffers(socket.as_fd(), BUFFER);
    // Not permitted in every container, and only an optimisation.
    let _ = socket.set_priority(PRIORITY);
    set(&socket, libc::SOL_IP, libc::IP_FREEBIND, &[1])?;
    set(&socket, libc::IPPROTO_SCTP, SCTP_NODELAY, &[1])?;
    // struct sctp_rtoinfo: association, first, longest, shortest (0 leaves it).
    let timers = [0, RTO_MS, RTO_MS, 0];
    set(&socket, libc::IPPROTO_SCTP, SCTP_RTOINFO, &timers)?;
    Ok(socket)
}

/// Messages need not wait for those before them: the ring orders them itself, and its next token
/// must not stand behind a lost one.
pub(super) fn send_as_datagrams(socket: &Socket) -> io::Result<()> {
    let [low, high] = SCTP_UNORDERED.to_ne_bytes();
    // struct sctp_sndinfo: stream and flags (16 bits each), payload's kind, context, association.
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
