//! The IPC client. It works with both our daemons and upstream's.
//!
//! Calls block up to the caller's timeout. Events can be read without blocking when [`Client::fd`]
//! is readable. Errors carry the same errno as in libqb, because callers use it to distinguish "try
//! again" from "disconnected".
//!
//! Source: `spec/libqb-ipc.md` §4.1, §7, §12.

use super::address::{self, path_of};
use super::datagram::Datagrams;
use super::peer;
use super::ring::{Ring, RingError};
use super::server::Credentials;
use super::wire::{self, ConnectRequest, ConnectResponse};
use crate::access;
use rustix::event::{PollFd, PollFlags};
use rustix::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd};
use rustix::io::Errno;
use rustix::net::{
    AddressFamily, RecvFlags, SendFlags, SocketAddrUnix, SocketFlags, SocketType, sockopt,
};
use rustix::process::Pid;
use rustix::time::Timespec;
use std::io;
use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(60);
/// How often a blocking call checks that the server is still connected.
const LIVENESS_INTERVAL: Duration = Duration::from_millis(250);
/// Wakeup bytes are read in batches of up to this many, to save system calls.
const UNREAD_WAKEUPS_MAX: usize = 64;

#[derive(Debug)]
enum Channels {
    Shm { request: Ring, response: Ring, event: Ring },
    Socket(Datagrams),
}

/// A connection to a service.
#[derive(Debug)]
pub struct Client {
    channels: Channels,
    stream: OwnedFd,
    server: Credentials,
    is_own_server: bool,
    max_msg_size: u32,
    flow_control_max: u32,
    /// Set permanently once the connection has failed.
    broken: bool,
    /// The number of consumed events whose wakeup bytes have not been read from the stream.
    unread_wakeups: usize,
    /// The connection's files. The server removes them; the client only does if the server died.
    files: Vec<PathBuf>,
}

fn error(errno: Errno) -> io::Error {
    io::Error::from_raw_os_error(errno.raw_os_error())
}

/// Returns a non-blocking stream to the server. Waits while the server's backlog is full, so that a
/// burst of other clients does not make this one fail.
fn connect_stream(address: &SocketAddrUnix) -> io::Result<OwnedFd> {
    let flags = SocketFlags::CLOEXEC;
    let stream = rustix::net::socket_with(AddressFamily::UNIX, SocketType::STREAM, flags, None)?;
    sockopt::set_socket_timeout(&stream, sockopt::Timeout::Send, Some(HANDSHAKE_TIMEOUT))?;
    rustix::io::retry_on_intr(|| rustix::net::connect(&stream, address))?;
    rustix::io::ioctl_fionbio(&stream, true)?;
    Ok(stream)
}

impl Client {
    /// Connects to a service. `max_msg_size` is the requested message size limit; the server
    /// decides the [actual one](Self::max_msg_size).
    pub fn connect(service: &str, max_msg_size: u32) -> io::Result<Client> {
        Client::request(service, ConnectRequest { max_msg_size, splits: false })
    }

    /// Like [`connect`](Self::connect), for a client that exchanges long messages with Quorate's
    /// servers in parts of at most [`wire::PART_MAX`] bytes. Those give it small buffers.
    pub fn connect_splitting(service: &str, max_msg_size: u32) -> io::Result<Client> {
        Client::request(service, ConnectRequest { max_msg_size, splits: true })
    }

    fn request(service: &str, request: ConnectRequest) -> io::Result<Client> {
        // Upstream's daemons may accept the handshake and deny access through file permissions.
        Client::open(service, request).inspect_err(|error| {
            if error.kind() == io::ErrorKind::PermissionDenied {
                access::note_refusal(service);
            }
        })
    }

    fn open(service: &str, mut request: ConnectRequest) -> io::Result<Client> {
        let dir = address::forced_socket_dir();
        let address = address::service_address(service, dir.as_deref())?;
        let stream = connect_stream(&address)?;
        sockopt::set_socket_passcred(&stream, true)?;
        request.max_msg_size = request.max_msg_size.max(wire::CONNECT_RESPONSE as u32);
        rustix::net::send(&stream, &request.encode(), SendFlags::NOSIGNAL)?;
        let answer = receive_handshake(&stream)?;
        sockopt::set_socket_passcred(&stream, false)?;
        let answer = ConnectResponse::parse(&answer).map_err(io::Error::from_raw_os_error)?;
        let server = peer::credentials(&stream)?;
        let is_own_server = answer.is_of_own_server();
        // Connection type 1 is shared memory and 0 is sockets.
        let files = match answer.connection_type {
            1 => [&answer.request, &answer.response, &answer.event]
                .into_iter()
                .flat_map(|base| Ring::files(path_of(base)))
                .collect(),
            _ => vec![path_of(&answer.request).to_owned()],
        };
        let channels = match answer.connection_type {
            1 => Channels::Shm {
                request: Ring::open(path_of(&answer.request), true)?,
                response: Ring::open(path_of(&answer.response), false)?,
                event: Ring::open(path_of(&answer.event), false)?,
            },
            0 => {
                let control = super::shm::open_file(path_of(&answer.request))?;
                let max = answer.max_msg_size;
                Channels::Socket(Datagrams::client(&control, &answer.response, max)?)
            }
            // libqb's obsolete message queue transports.
            2 | 3 => return Err(error(Errno::NOTSUP)),
            _ => return Err(error(Errno::INVAL)),
        };
        Ok(Client {
            channels,
            stream,
            server,
            is_own_server,
            max_msg_size: answer.max_msg_size,
            flow_control_max: 1,
            broken: false,
            unread_wakeups: 0,
            files,
        })
    }

    /// The descriptor that becomes readable when an event arrives or the server disconnects.
    pub fn fd(&self) -> BorrowedFd<'_> {
        match &self.channels {
            Channels::Shm { .. } => self.stream.as_fd(),
            Channels::Socket(datagrams) => datagrams.events_fd(),
        }
    }

    /// The server's credentials.
    pub fn server(&self) -> Credentials {
        self.server
    }

    /// Whether the server is Quorate's. False for upstream's, and for early releases that do not
    /// identify themselves.
    pub fn is_own_server(&self) -> bool {
        self.is_own_server
    }

    /// The largest message this connection carries.
    pub fn max_msg_size(&self) -> u32 {
        self.max_msg_size
    }

    /// The server publishes a flow-control value; this makes the values from 1 to `word` block
    /// sending. CPG multicasts use 2, all other requests 1.
    pub fn set_flow_control_max(&mut self, word: u32) {
        self.flow_control_max = word;
    }

    /// Whether the connection is still open.
    pub fn is_connected(&self) -> bool {
        !self.broken && !poll(&self.stream, PollFlags::RDHUP, Duration::ZERO).hung_up
    }

    fn mark_disconnected(&mut self) -> io::Error {
        self.broken = true;
        error(Errno::NOTCONN)
    }

    /// Sends the parts as one request. Fails with EAGAIN if the buffer is full or flow control is
    /// on.
    pub fn send(&mut self, parts: &[&[u8]]) -> io::Result<()> {
        let length: usize = parts.iter().map(|part| part.len()).sum();
        if length > self.max_msg_size as usize {
            return Err(error(Errno::MSGSIZE));
        }
        if self.broken {
            return Err(error(Errno::NOTCONN));
        }
        // A reference count of 2 means that both the server and this client have the ring mapped.
        let (flow_control, attached) = match &self.channels {
            Channels::Shm { request, .. } => (
                request.flow_control().load(Ordering::Acquire),
                request.ref_count().load(Ordering::Acquire) == 2,
            ),
            Channels::Socket(d) => (d.flow_control().load(Ordering::Acquire), true),
        };
        if !attached {
            return Err(self.mark_disconnected());
        }
        if flow_control > 0 && flow_control <= self.flow_control_max {
            return Err(error(Errno::AGAIN));
        }
        let sent = match &mut self.channels {
            Channels::Shm { request, .. } => request.write(parts),
            Channels::Socket(datagrams) => datagrams.send_request(parts),
        };
        match sent {
            Ok(()) => {}
            Err(RingError::Full) if self.is_connected() => return Err(error(Errno::AGAIN)),
            Err(RingError::TooBig) => return Err(error(Errno::MSGSIZE)),
            Err(RingError::Full | RingError::Corrupt) => return Err(self.mark_disconnected()),
        }
        if matches!(self.channels, Channels::Shm { .. }) {
            self.send_wakeup()?;
        }
        Ok(())
    }

    /// Sends the request's wakeup byte. Retries until it succeeds, because the request is already
    /// in the ring.
    fn send_wakeup(&mut self) -> io::Result<()> {
        loop {
            match rustix::net::send(&self.stream, &[0], SendFlags::NOSIGNAL) {
                Ok(_) => return Ok(()),
                Err(Errno::AGAIN | Errno::NOBUFS | Errno::INTR) => {
                    if poll(&self.stream, PollFlags::OUT, LIVENESS_INTERVAL).hung_up {
                        return Err(self.mark_disconnected());
                    }
                }
                Err(_) => return Err(self.mark_disconnected()),
            }
        }
    }

    /// Waits for the next response and stores it in the buffer. Fails with ETIMEDOUT after the
    /// timeout; without one, waits until the server disconnects.
    pub fn recv(&mut self, response: &mut Vec<u8>, timeout: Option<Duration>) -> io::Result<()> {
        let deadline = timeout.map(|timeout| Instant::now() + timeout);
        loop {
            if self.broken {
                return Err(error(Errno::NOTCONN));
            }
            let left = deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()));
            let slice = left.unwrap_or(LIVENESS_INTERVAL).min(LIVENESS_INTERVAL);
            let got = match &mut self.channels {
                Channels::Shm { response: ring, .. } => ring.read_wait(response, slice),
                Channels::Socket(datagrams) => match datagrams.recv_response(response) {
                    Ok(false) => {
                        // With this transport, the stream only becomes readable on disconnect.
                        poll_two(datagrams.calls_fd(), self.stream.as_fd(), slice);
                        datagrams.recv_response(response)
                    }
                    got => got,
                },
            };
            match got {
                Ok(true) => return Ok(()),
                Ok(false) => {}
                Err(_) => return Err(self.mark_disconnected()),
            }
            if !self.is_connected() {
                return Err(self.mark_disconnected());
            }
            if left.is_some_and(|left| left <= slice) {
                return Err(error(Errno::TIMEDOUT));
            }
        }
    }

    /// Sends a request and waits for its response, as [`send`](Self::send) and
    /// [`recv`](Self::recv).
    pub fn call(
        &mut self,
        request: &[&[u8]],
        response: &mut Vec<u8>,
        timeout: Option<Duration>,
    ) -> io::Result<()> {
        self.send(request)?;
        self.recv(response, timeout)
    }

    /// Reads the next event without blocking, and returns whether there was one. Fails with
    /// ENOTCONN if the server has disconnected.
    pub fn try_event(&mut self, event: &mut Vec<u8>) -> io::Result<bool> {
        if self.broken {
            return Err(error(Errno::NOTCONN));
        }
        let got = match &mut self.channels {
            Channels::Shm { event: ring, .. } => match ring.read(event) {
                // Drain the wakeups of consumed events; any further bytes belong to new events.
                Ok(false) if self.unread_wakeups > 0 => {
                    self.take_wakeups();
                    Ok(false)
                }
                // A wakeup byte is sent after its event, so a byte without an event is spurious.
                // Discard it, or the descriptor would stay readable and the caller would spin.
                Ok(false) => match peek(&self.stream) {
                    Peeked::Byte => match ring.read(event) {
                        Ok(false) => {
                            self.unread_wakeups = 1;
                            self.take_wakeups();
                            Ok(false)
                        }
                        got => got,
                    },
                    Peeked::Nothing => Ok(false),
                    Peeked::End => {
                        self.broken = true;
                        Ok(false)
                    }
                },
                got => got,
            },
            Channels::Socket(datagrams) => match datagrams.recv_event(event) {
                Ok(false) => {
                    self.broken = !self.is_connected();
                    Ok(false)
                }
                got => got,
            },
        };
        match got {
            Ok(true) => {
                if matches!(self.channels, Channels::Shm { .. }) {
                    self.unread_wakeups += 1;
                    if self.unread_wakeups >= UNREAD_WAKEUPS_MAX {
                        self.take_wakeups();
                    }
                }
                Ok(true)
            }
            Ok(false) if !self.broken => Ok(false),
            Ok(false) | Err(_) => Err(self.mark_disconnected()),
        }
    }

    /// Waits for the next event. Returns `Ok(false)` after the timeout; without one, waits until
    /// the server disconnects.
    pub fn event(&mut self, event: &mut Vec<u8>, timeout: Option<Duration>) -> io::Result<bool> {
        let deadline = timeout.map(|timeout| Instant::now() + timeout);
        loop {
            if self.try_event(event)? {
                return Ok(true);
            }
            let left = deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()));
            if left.is_some_and(|left| left.is_zero()) {
                return Ok(false);
            }
            poll_two(
                self.fd(),
                self.stream.as_fd(),
                left.unwrap_or(LIVENESS_INTERVAL).min(LIVENESS_INTERVAL),
            );
        }
    }

    /// Waits for an event or a disconnect. Returns false on timeout.
    pub fn wait_readable(&mut self, deadline: Option<Instant>) -> io::Result<bool> {
        let left = deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()));
        Ok(poll_two(self.fd(), self.stream.as_fd(), left.unwrap_or(LIVENESS_INTERVAL)))
    }

    /// Reads the wakeup bytes of the events consumed so far. A byte is sent after its event, so
    /// some may not have arrived yet; those are read later. Never reads more bytes than events were
    /// consumed, which keeps the stream readable while an event is pending.
    fn take_wakeups(&mut self) {
        let mut bytes = [0u8; UNREAD_WAKEUPS_MAX];
        while self.unread_wakeups > 0 {
            let wanted = self.unread_wakeups.min(bytes.len());
            match rustix::net::recv(&self.stream, &mut bytes[..wanted], RecvFlags::DONTWAIT) {
                Ok((0, _)) => {
                    self.broken = true;
                    return;
                }
                Ok((got, _)) => self.unread_wakeups = self.unread_wakeups.saturating_sub(got),
                Err(Errno::INTR) => {}
                Err(Errno::AGAIN) => return,
                Err(_) => {
                    self.broken = true;
                    return;
                }
            }
        }
    }
}

impl Client {
    /// Whether the server process has exited. Checks several times, because it may still be exiting
    /// after closing the connection.
    fn server_is_dead(&self) -> bool {
        if self.is_connected() {
            return false;
        }
        let pid = i32::try_from(self.server.pid).ok().and_then(Pid::from_raw);
        (0..4).any(|attempt| {
            if attempt > 0 {
                std::thread::sleep(Duration::from_millis(10));
            }
            pid.is_some_and(|pid| rustix::process::test_kill_process(pid) == Err(Errno::SRCH))
        })
    }

    /// Removes the files that a dead server left behind.
    fn remove_files(&self) {
        for file in &self.files {
            let _ = std::fs::remove_file(file);
        }
        if let Some(dir) = self.files.first().and_then(|file| file.parent()) {
            let _ = std::fs::remove_dir(dir);
        }
    }
}

impl Drop for Client {
    fn drop(&mut self) {
        if self.server_is_dead() {
            self.remove_files();
        }
        let _ = rustix::net::shutdown(&self.stream, rustix::net::Shutdown::Both);
        if let Channels::Shm { request, response, event } = &self.channels {
            // libqb's clients do the same; servers only test for the value 2.
            for ring in [request, response, event] {
                ring.ref_count().store(0, Ordering::Release);
            }
        }
    }
}

pub(super) fn receive_handshake(stream: &OwnedFd) -> io::Result<Vec<u8>> {
    let deadline = Instant::now() + HANDSHAKE_TIMEOUT;
    let mut answer = vec![0u8; wire::CONNECT_RESPONSE];
    let mut filled = 0;
    while filled < answer.len() {
        match rustix::net::recv(stream, &mut answer[filled..], RecvFlags::DONTWAIT) {
            Ok((0, _)) => return Err(error(Errno::NOTCONN)),
            Ok((got, _)) => filled += got,
            Err(Errno::INTR) => {}
            Err(Errno::AGAIN) => {
                let left = deadline.saturating_duration_since(Instant::now());
                if left.is_zero() {
                    return Err(error(Errno::TIMEDOUT));
                }
                poll(stream, PollFlags::IN, left);
            }
            Err(errno) => return Err(error(errno)),
        }
    }
    Ok(answer)
}

/// What a read from the stream would return: a wakeup byte, nothing yet, or end of file.
enum Peeked {
    Byte,
    Nothing,
    End,
}

fn peek(stream: &OwnedFd) -> Peeked {
    let flags = RecvFlags::DONTWAIT | RecvFlags::PEEK;
    match rustix::net::recv(stream, &mut [0u8; 1], flags) {
        Ok((1.., _)) => Peeked::Byte,
        Err(Errno::AGAIN | Errno::INTR) => Peeked::Nothing,
        Ok((0, _)) | Err(_) => Peeked::End,
    }
}

struct Polled {
    hung_up: bool,
}

fn timespec(timeout: Duration) -> Timespec {
    Timespec {
        tv_sec: i64::try_from(timeout.as_secs()).unwrap_or(i64::MAX),
        tv_nsec: i64::from(timeout.subsec_nanos()),
    }
}

/// Waits for a socket. An interrupted or failed wait counts as a timeout.
fn poll(fd: impl AsFd, flags: PollFlags, timeout: Duration) -> Polled {
    let fd = fd.as_fd();
    let mut fds = [PollFd::from_borrowed_fd(fd, flags)];
    let done = rustix::event::poll(&mut fds, Some(&timespec(timeout)));
    let gone = PollFlags::HUP | PollFlags::RDHUP | PollFlags::ERR | PollFlags::NVAL;
    Polled { hung_up: done.is_ok() && fds[0].revents().intersects(gone) }
}

/// Waits until either socket is readable. They may be the same descriptor.
fn poll_two(a: BorrowedFd<'_>, b: BorrowedFd<'_>, timeout: Duration) -> bool {
    let flags = PollFlags::IN;
    let mut fds = [PollFd::from_borrowed_fd(a, flags), PollFd::from_borrowed_fd(b, flags)];
    let number = if a.as_raw_fd() == b.as_raw_fd() { 1 } else { 2 };
    rustix::event::poll(&mut fds[..number], Some(&timespec(timeout))).is_ok_and(|ready| ready > 0)
}
