//! The SOCKET transport: one datagram is one message.
//!
//! Each side has one socket for requests and responses and one for events, with abstract names
//! derived from the connection's base name. A shared control file holds three pairs of counters
//! (messages in flight, flow control). Any process can send to an abstract name, so both sides
//! discard datagrams that do not come from their peer.
//!
//! Source: `spec/libqb-ipc.md` §6.

use super::address::DatagramNames;
use super::map::Mapping;
use super::ring::RingError;
use rustix::fd::{AsFd, BorrowedFd, OwnedFd};
use rustix::io::Errno;
use rustix::net::{
    AddressFamily, RecvFlags, SendAncillaryBuffer, SendFlags, SocketAddrUnix, SocketFlags,
    SocketType, sockopt,
};
use std::fs::File;
use std::io::IoSlice;
use std::sync::atomic::{AtomicU32, Ordering};

/// Length of the control file: three pairs of {messages in flight, flow control}.
pub(crate) const CONTROL_FILE: usize = 24;
// The byte offset of each channel's pair in the control file.
const REQUEST: usize = 0;
const RESPONSE: usize = 8;
const EVENT: usize = 16;
/// The most datagrams from other senders that one receive call discards.
const FOREIGN_DATAGRAMS_MAX: usize = 16;

/// One side's sockets.
#[derive(Debug)]
pub(crate) struct Datagrams {
    control: Mapping,
    max_msg_size: u32,
    /// Carries requests and responses.
    calls: Socket,
    events: Socket,
}

#[derive(Debug)]
struct Socket {
    fd: OwnedFd,
    peer: SocketAddrUnix,
}

impl Socket {
    fn bind(own: &SocketAddrUnix, peer: SocketAddrUnix, max: u32) -> Result<Socket, Errno> {
        let flags = SocketFlags::CLOEXEC | SocketFlags::NONBLOCK;
        let fd = rustix::net::socket_with(AddressFamily::UNIX, SocketType::DGRAM, flags, None)?;
        rustix::net::bind(&fd, own)?;
        let max = max as usize;
        if sockopt::socket_send_buffer_size(&fd)? <= max {
            sockopt::set_socket_send_buffer_size(&fd, max)?;
        }
        if sockopt::socket_recv_buffer_size(&fd)? <= max {
            sockopt::set_socket_recv_buffer_size(&fd, max)?;
        }
        Ok(Socket { fd, peer })
    }

    fn send(&self, parts: &[&[u8]]) -> Result<(), RingError> {
        let parts: Vec<IoSlice<'_>> = parts.iter().map(|part| IoSlice::new(part)).collect();
        let flags = SendFlags::NOSIGNAL | SendFlags::DONTWAIT;
        let mut no_control = SendAncillaryBuffer::default();
        match rustix::net::sendmsg_addr(&self.fd, &self.peer, &parts, &mut no_control, flags) {
            Ok(_) => Ok(()),
            // ECONNREFUSED: the client has not bound its socket yet, or has exited, which is
            // detected on the stream.
            Err(Errno::AGAIN | Errno::INTR | Errno::NOBUFS | Errno::NOMEM | Errno::CONNREFUSED) => {
                Err(RingError::Full)
            }
            Err(Errno::MSGSIZE) => Err(RingError::TooBig),
            Err(_) => Err(RingError::Corrupt),
        }
    }

    /// Receives the peer's next datagram, replacing the buffer's content.
    fn recv(&self, buffer: &mut Vec<u8>, max: u32) -> Result<bool, RingError> {
        // Bound the loop so that a flood from another process cannot stall us.
        for _ in 0..FOREIGN_DATAGRAMS_MAX {
            buffer.clear();
            buffer.reserve(max as usize);
            let room = rustix::buffer::spare_capacity(buffer);
            match rustix::net::recvfrom(&self.fd, room, RecvFlags::DONTWAIT) {
                Ok((_, _, from)) => {
                    let from = from.and_then(|from| SocketAddrUnix::try_from(from).ok());
                    if from.as_ref() == Some(&self.peer) {
                        return Ok(true);
                    }
                }
                // ECONNREFUSED is a delayed error from an earlier send.
                Err(Errno::INTR | Errno::CONNREFUSED) => {}
                Err(Errno::AGAIN) => {
                    buffer.clear();
                    return Ok(false);
                }
                Err(_) => return Err(RingError::Corrupt),
            }
        }
        buffer.clear();
        Ok(false)
    }
}

impl Datagrams {
    /// The server's end.
    pub(crate) fn server(control: &File, base: &[u8], max: u32) -> Result<Datagrams, Errno> {
        let names = DatagramNames::new(base)?;
        Ok(Datagrams {
            control: Mapping::new(control, CONTROL_FILE)?,
            max_msg_size: max,
            calls: Socket::bind(&names.request, names.response, max)?,
            events: Socket::bind(&names.event_tx, names.event, max)?,
        })
    }

    /// The client's end.
    pub(crate) fn client(control: &File, base: &[u8], max: u32) -> Result<Datagrams, Errno> {
        let names = DatagramNames::new(base)?;
        if super::shm::length(control)? < CONTROL_FILE as u64 {
            return Err(Errno::INVAL);
        }
        Ok(Datagrams {
            control: Mapping::new(control, CONTROL_FILE)?,
            max_msg_size: max,
            calls: Socket::bind(&names.response, names.request, max)?,
            events: Socket::bind(&names.event, names.event_tx, max)?,
        })
    }

    pub(crate) fn calls_fd(&self) -> BorrowedFd<'_> {
        self.calls.fd.as_fd()
    }

    pub(crate) fn events_fd(&self) -> BorrowedFd<'_> {
        self.events.fd.as_fd()
    }

    pub(crate) fn flow_control(&self) -> &AtomicU32 {
        self.control.u32_at(REQUEST + 4)
    }

    /// The number of events in flight. A misbehaving peer can falsify it.
    pub(crate) fn events_unread(&self) -> u32 {
        self.control.u32_at(EVENT).load(Ordering::Relaxed)
    }

    fn send(&self, socket: &Socket, pair: usize, parts: &[&[u8]]) -> Result<(), RingError> {
        // Increment before sending, or a fast receiver could decrement first.
        let sent = self.control.u32_at(pair);
        sent.fetch_add(1, Ordering::AcqRel);
        let done = socket.send(parts);
        if done.is_err() {
            sent.fetch_sub(1, Ordering::AcqRel);
        }
        done
    }

    fn recv(&self, socket: &Socket, pair: usize, buffer: &mut Vec<u8>) -> Result<bool, RingError> {
        let received = socket.recv(buffer, self.max_msg_size)?;
        if received {
            self.control.u32_at(pair).fetch_sub(1, Ordering::AcqRel);
        }
        Ok(received)
    }

    pub(crate) fn send_request(&self, parts: &[&[u8]]) -> Result<(), RingError> {
        self.send(&self.calls, REQUEST, parts)
    }

    pub(crate) fn recv_request(&self, buffer: &mut Vec<u8>) -> Result<bool, RingError> {
        self.recv(&self.calls, REQUEST, buffer)
    }

    pub(crate) fn send_response(&self, parts: &[&[u8]]) -> Result<(), RingError> {
        self.send(&self.calls, RESPONSE, parts)
    }

    pub(crate) fn recv_response(&self, buffer: &mut Vec<u8>) -> Result<bool, RingError> {
        self.recv(&self.calls, RESPONSE, buffer)
    }

    pub(crate) fn send_event(&self, parts: &[&[u8]]) -> Result<(), RingError> {
        self.send(&self.events, EVENT, parts)
    }

    pub(crate) fn recv_event(&self, buffer: &mut Vec<u8>) -> Result<bool, RingError> {
        self.recv(&self.events, EVENT, buffer)
    }
}
