//! The IPC server. It adds a single descriptor to the daemon's event loop, regardless of the number
//! of clients.
//!
//! [`Server::fd`] is an epoll descriptor that watches the listener, the clients and a retry timer.
//! When it is readable, call [`Server::next`] until it returns `None`; this is one *pass*. Events
//! are returned one at a time, so the daemon can respond, send events or disconnect clients in
//! between, and no request is copied twice.
//!
//! Nothing blocks. Clients are served round-robin, with at most [`REQUESTS_PER_TURN`] requests from
//! each per pass. If handling them takes long, the daemon calls [`Server::end_pass`] so that new
//! clients are not starved.
//!
//! Source: `spec/libqb-ipc.md` §3–§8.

mod pass;
mod types;

pub use types::{ConnId, Credentials, ServerConfig, ServerEvent, Transport};

use pass::ReadResult;

use super::address;
use super::conn::{Channel, ConnStats, FileOwner, Message, Open};
use super::peer;
use super::ring::RingError;
use super::wire;
use super::wire::ConnectRequest;
use crate::mainloop::{Event, Interest, Loop, Token};
use base::log::Priority;
use rustix::event::EventfdFlags;
use rustix::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd};
use rustix::io::Errno;
use rustix::net::{AddressFamily, SendFlags, SocketFlags, SocketType, sockopt};
use rustix::time::{TimerfdClockId, TimerfdFlags};
use std::collections::{BTreeMap, VecDeque};
use std::io;

/// The most requests read from one client in one pass (its *turn*). This is roughly the number of
/// wakeup bytes that a client's socket can buffer.
const REQUESTS_PER_TURN: usize = 256;
/// The limit on incomplete handshakes per user. Beyond it, the oldest is dropped.
const HANDSHAKES_MAX: usize = 128;
/// The number of clients that [`Server::try_next_recent`] checks.
const RECENT_MAX: usize = 4;
/// The shortest retry delay for queued messages, used while the client reads quickly.
const RETRY_MIN_NANOS: i64 = 100_000;
/// The longest retry delay, reached when the client is not reading.
const RETRY_MAX_NANOS: i64 = 5_000_000;

// The epoll tokens of the server's own descriptors.
const LISTENER: u64 = 0;
const TIMER: u64 = 1;
const KICK: u64 = 2;
/// The first connection id. A stream's token is id × 2; its request socket's is id × 2 + 1.
const FIRST_CONN: u64 = 2;

#[derive(Debug)]
enum State {
    /// The part of the 24-byte handshake received so far.
    Handshake(Vec<u8>),
    /// Waiting for the daemon to accept or reject.
    AwaitingAccept(ConnectRequest),
    Open(Box<Open>),
}

#[derive(Debug)]
struct Conn {
    stream: OwnedFd,
    credentials: Credentials,
    state: State,
    interest: Interest,
    /// How many more requests may be read in this pass.
    turn: usize,
    /// The stream was closed. Requests already sent are still read.
    hung_up: bool,
}

/// A service and its clients.
#[derive(Debug)]
pub struct Server {
    config: ServerConfig,
    epoll: Loop,
    listener: OwnedFd,
    timer: OwnedFd,
    /// The timer's current delay; 0 if it is stopped.
    retry_nanos: i64,
    /// An eventfd that makes [`Server::fd`] readable when there is work that epoll would not
    /// report.
    kick: OwnedFd,
    /// A spare descriptor, released to accept and close a connection when descriptors run out.
    reserve: Option<OwnedFd>,
    conns: BTreeMap<u64, Conn>,
    next_id: u64,
    /// Connections that may have requests to read, in round-robin order.
    ready: VecDeque<u64>,
    /// Clients that recently sent a request; see [`Server::try_next_recent`].
    recent: VecDeque<u64>,
    /// Connect and disconnect events that [`Server::next`] has yet to return.
    outbox: VecDeque<ServerEvent>,
    /// A reused buffer for epoll's results.
    events: Vec<Event>,
    in_pass: bool,
    closed: u64,
    /// Wakeups are deferred until [`Server::flush_wakeups`].
    defers_wakeups: bool,
    /// Connections with deferred wakeups.
    to_wake: Vec<u64>,
}

impl Server {
    /// Listens under the service's name.
    pub fn bind(config: ServerConfig) -> io::Result<Server> {
        let dir = config.socket_dir.as_deref();
        if let Some(dir) = dir.filter(|dir| !dir.is_dir()) {
            base::log!(Priority::Crit, sub: "QB", "Required directory not present {}", dir.display());
        }
        let flags = SocketFlags::CLOEXEC | SocketFlags::NONBLOCK;
        let listener =
            rustix::net::socket_with(AddressFamily::UNIX, SocketType::STREAM, flags, None)?;
        let address = address::service_address(&config.name, dir)?;
        if let Some(dir) = dir {
            // Remove a stale socket. If that fails, bind reports the error.
            let _ = std::fs::remove_file(dir.join(&config.name));
        }
        rustix::net::bind(&listener, &address)?;
        if let Some(dir) = dir {
            let mode = rustix::fs::Mode::from_raw_mode(0o777);
            rustix::fs::chmod(dir.join(&config.name), mode)?;
        }
        // The kernel then attaches the sender's credentials, which upstream's clients read.
        sockopt::set_socket_passcred(&listener, true)?;
        rustix::net::listen(&listener, 128)?;
        base::log!(Priority::Info, sub: "QB", "server name: {}", config.name);
        let timer_flags = TimerfdFlags::CLOEXEC | TimerfdFlags::NONBLOCK;
        let timer = rustix::time::timerfd_create(TimerfdClockId::Monotonic, timer_flags)?;
        let kick = rustix::event::eventfd(0, EventfdFlags::CLOEXEC | EventfdFlags::NONBLOCK)?;
        let epoll = Loop::new()?;
        epoll.add(&listener, Token(LISTENER), Interest::READ)?;
        epoll.add(&timer, Token(TIMER), Interest::READ)?;
        epoll.add(&kick, Token(KICK), Interest::READ)?;
        Ok(Server {
            config,
            epoll,
            listener,
            timer,
            retry_nanos: 0,
            kick,
            reserve: reserve_descriptor(),
            conns: BTreeMap::new(),
            next_id: FIRST_CONN,
            ready: VecDeque::new(),
            recent: VecDeque::new(),
            outbox: VecDeque::new(),
            events: Vec::new(),
            in_pass: false,
            closed: 0,
            defers_wakeups: false,
            to_wake: Vec::new(),
        })
    }

    /// The descriptor to watch for reading. Level-triggered: readable as long as there is work.
    pub fn fd(&self) -> BorrowedFd<'_> {
        self.epoll.as_fd()
    }

    /// The service's name.
    pub fn name(&self) -> &str {
        &self.config.name
    }

    /// Returns the next event, or `None` at the end of the pass. For a request, its bytes replace
    /// the content of `request`. Reuse that buffer across calls.
    #[allow(clippy::should_implement_trait)]
    pub fn next(&mut self, request: &mut Vec<u8>) -> Option<ServerEvent> {
        if !self.in_pass {
            self.in_pass = true;
            self.poll();
        }
        loop {
            if let Some(event) = self.outbox.pop_front() {
                return Some(event);
            }
            let Some(id) = self.ready.front().copied() else {
                self.in_pass = false;
                self.rearm_if_pending();
                return None;
            };
            match self.take_request(id, request) {
                ReadResult::Request => {
                    // Serve another client next.
                    self.ready.rotate_left(1);
                    self.mark_recent(id);
                    return Some(ServerEvent::Request { conn: ConnId(id) });
                }
                ReadResult::Nothing => {
                    self.ready.pop_front();
                }
                ReadResult::End => {
                    self.ready.pop_front();
                    self.end(id);
                }
            }
        }
    }

    /// Reads a request from a recently active client, if one is pending. This only checks shared
    /// memory and makes no system call, so it is cheap to call in a loop. The wakeup bytes are left
    /// for the next pass.
    pub fn try_next_recent(&mut self, request: &mut Vec<u8>) -> Option<ConnId> {
        for at in 0..self.recent.len() {
            let id = self.recent[at];
            let Some(conn) = self.conns.get_mut(&id) else { continue };
            let is_shared = matches!(&conn.state, State::Open(open) if open.datagrams().is_none());
            if !is_shared || self.ready.contains(&id) {
                continue;
            }
            conn.turn = 1;
            match self.take_request(id, request) {
                ReadResult::Request => return Some(ConnId(id)),
                ReadResult::Nothing => {}
                ReadResult::End => self.end(id),
            }
        }
        None
    }

    /// Ends the pass early. Remaining work makes [`fd`](Self::fd) readable again.
    pub fn end_pass(&mut self) {
        self.in_pass = false;
        self.rearm_if_pending();
    }

    /// Accepts a client. Only the client's user can access the connection's files.
    pub fn accept(&mut self, conn: ConnId) {
        if let Some(owner) = self.conns.get(&conn.0).map(|conn| FileOwner::client(conn.credentials))
        {
            self.accept_as(conn, owner);
        }
    }

    /// Accepts a client, with the given owner and mode for the files. Pacemaker's daemons use the
    /// cluster's group and mode 0660.
    pub fn accept_as(&mut self, conn: ConnId, owner: FileOwner) {
        let Some(client) = self.conns.get_mut(&conn.0) else { return };
        let State::AwaitingAccept(wanted) = client.state else { return };
        let max = wanted.max_msg_size.max(self.config.min_msg_size).min(self.config.max_msg_size);
        let made = Open::create(
            self.config.transport,
            &self.config.name,
            client.stream.as_raw_fd(),
            ConnectRequest { max_msg_size: max, ..wanted },
            client.credentials,
            &owner,
            conn.0,
            self.config.queued_bytes_max,
        );
        let watched = made.and_then(|(open, answer)| match open.datagrams() {
            Some(datagrams) => {
                let token = Token(conn.0 * 2 + 1);
                match self.epoll.add(datagrams.calls_fd(), token, Interest::READ) {
                    Ok(()) => Ok((open, answer)),
                    Err(_) => Err(Errno::NOMEM),
                }
            }
            None => Ok((open, answer)),
        });
        let (open, answer) = match watched {
            Ok(made) => made,
            Err(error) => {
                self.reject(conn, error.raw_os_error());
                // The daemon already treats the client as connected.
                self.outbox.push_back(ServerEvent::Disconnect { conn });
                return self.kick();
            }
        };
        let description = open.description();
        client.state = State::Open(Box::new(open));
        // Use a single send, because the client reads once. 12 kB always fit into an empty socket
        // buffer.
        let sent = rustix::net::send(&client.stream, &answer, SendFlags::NOSIGNAL);
        if sent != Ok(answer.len()) {
            return self.end(conn.0);
        }
        base::log!(Priority::Debug, sub: "QB", "IPC credentials authenticated ({description})");
        // Requests may already be there.
        self.wake(conn.0);
    }

    /// Raises a client's message size limit to `max_msg_size` if it requested at least `from`,
    /// which suggests that it expects large messages. Call this before accepting it.
    pub fn raise_msg_size(&mut self, conn: ConnId, from: usize, max_msg_size: usize) {
        if let Some(State::AwaitingAccept(wanted)) =
            self.conns.get_mut(&conn.0).map(|conn| &mut conn.state)
            && wanted.max_msg_size as usize >= from
        {
            let raised = u32::try_from(max_msg_size).unwrap_or(u32::MAX);
            wanted.max_msg_size = wanted.max_msg_size.max(raised);
        }
    }

    /// Rejects a client with an errno (`libc::EACCES`, `libc::EAGAIN`, …) and logs that.
    pub fn reject(&mut self, conn: ConnId, errno: i32) {
        let Some(client) = self.conns.get(&conn.0) else { return };
        if !matches!(client.state, State::AwaitingAccept(_)) {
            return;
        }
        let pid = client.credentials.pid;
        match errno {
            libc::EACCES => {
                base::log!(Priority::Error, sub: "QB", "Invalid IPC credentials (process {pid}).");
            }
            libc::EAGAIN => base::log!(
                Priority::Warning, sub: "QB", "Denied connection, is not ready (process {pid})"
            ),
            _ => base::log!(
                Priority::Error, sub: "QB", "Error in connection setup (process {pid}): {} ({errno})",
                Errno::from_raw_os_error(errno)
            ),
        }
        self.reject_silently(conn, errno);
    }

    /// Like [`reject`](Self::reject), but leaves logging to the caller.
    pub fn reject_silently(&mut self, conn: ConnId, errno: i32) {
        let Some(client) = self.conns.get(&conn.0) else { return };
        if !matches!(client.state, State::AwaitingAccept(_)) {
            return;
        }
        let answer = wire::connect_denial(errno);
        // The client may already have disconnected.
        let _ = rustix::net::send(&client.stream, &answer, SendFlags::NOSIGNAL);
        self.conns.remove(&conn.0);
    }

    /// Sends a response. Returns false if the client is gone or the response exceeds its size
    /// limit.
    pub fn respond(&mut self, conn: ConnId, response: &[u8]) -> bool {
        self.send(conn, Channel::Response, Message::Borrowed(response))
    }

    /// Sends an event, or queues it if the client is slow. Exceeding
    /// [`ServerConfig::queued_bytes_max`] disconnects the client. Returns false if the client is
    /// gone or the event exceeds its size limit.
    pub fn event(&mut self, conn: ConnId, event: &[u8]) -> bool {
        self.send(conn, Channel::Event, Message::Borrowed(event))
    }

    /// Like [`event`](Self::event), but avoids a copy if the event has to be queued.
    pub fn event_owned(&mut self, conn: ConnId, event: Vec<u8>) -> bool {
        self.send(conn, Channel::Event, Message::Owned(event))
    }

    /// Defers waking clients until [`flush_wakeups`](Self::flush_wakeups). This saves system calls
    /// when sending many events in a row.
    pub fn defer_wakeups(&mut self) {
        self.defers_wakeups = true;
    }

    /// Sends the wakeups held back since [`defer_wakeups`](Self::defer_wakeups), and stops
    /// deferring.
    pub fn flush_wakeups(&mut self) {
        self.defers_wakeups = false;
        for id in std::mem::take(&mut self.to_wake) {
            let Some(client) = self.conns.get_mut(&id) else { continue };
            let State::Open(open) = &mut client.state else { continue };
            open.defers_wakeups = false;
            if open.send_wakeups(&client.stream).is_err() {
                self.end(id);
            } else if open.pending_wakeups > 0 {
                self.update_interest(id);
            }
        }
    }

    /// Closes a connection. A [`ServerEvent::Disconnect`] follows as usual.
    pub fn disconnect(&mut self, conn: ConnId) {
        self.end(conn.0);
    }

    /// Sets the flow-control value: 0 allows requests, 1 blocks all, 2 blocks CPG multicasts. While
    /// it is not 0, the client's requests are not read.
    pub fn set_flow_control(&mut self, conn: ConnId, word: u32) {
        let Some(client) = self.conns.get_mut(&conn.0) else { return };
        let State::Open(open) = &mut client.state else { return };
        open.is_advisory = false;
        let before = open.set_flow_control(word);
        if before != 0 && word == 0 {
            self.wake(conn.0);
        }
        self.update_interest(conn.0);
    }

    /// Sets the flow-control value but keeps reading the client's requests. This throttles a client
    /// that must still be able to make queries.
    pub fn advise_flow_control(&mut self, conn: ConnId, word: u32) {
        let Some(client) = self.conns.get_mut(&conn.0) else { return };
        let State::Open(open) = &mut client.state else { return };
        if open.stats.flow_control_state == 0 {
            open.is_advisory = true;
            open.set_flow_control(word);
        }
    }

    /// Lets this client's queue exceed [`ServerConfig::queued_bytes_max`] by `bytes`. Use it while
    /// the client cannot read events because it must finish other work first.
    pub fn extend_queue_limit(&mut self, conn: ConnId, bytes: usize) {
        let max = self.config.queued_bytes_max.saturating_add(bytes);
        let Some(client) = self.conns.get_mut(&conn.0) else { return };
        if let State::Open(open) = &mut client.state {
            open.queued_bytes_max = max;
        }
    }

    /// The number of events queued for a slow client.
    pub fn queued(&self, conn: ConnId) -> usize {
        self.stats(conn).map_or(0, |stats| stats.queued)
    }

    /// The memory used by a client's queued events, in bytes.
    pub fn queued_bytes(&self, conn: ConnId) -> usize {
        self.stats(conn).map_or(0, |stats| stats.queued_bytes)
    }

    /// A connection's statistics.
    pub fn stats(&self, conn: ConnId) -> Option<ConnStats> {
        self.open(conn).map(Open::stats)
    }

    /// A client's credentials.
    pub fn credentials(&self, conn: ConnId) -> Option<Credentials> {
        self.conns.get(&conn.0).map(|conn| conn.credentials)
    }

    /// A client's supplementary groups.
    pub fn groups(&self, conn: ConnId) -> Vec<u32> {
        self.conns.get(&conn.0).map(|conn| peer::groups(&conn.stream)).unwrap_or_default()
    }

    /// The largest message a connection carries.
    pub fn max_msg_size(&self, conn: ConnId) -> Option<u32> {
        self.open(conn).map(|open| open.max_msg_size)
    }

    /// The accepted connections, oldest first.
    pub fn connections(&self) -> impl Iterator<Item = ConnId> + '_ {
        self.conns
            .iter()
            .filter(|(_, conn)| matches!(conn.state, State::Open(_)))
            .map(|(id, _)| ConnId(*id))
    }

    /// The number of accepted connections that have closed so far.
    pub fn closed_connections(&self) -> u64 {
        self.closed
    }

    fn mark_recent(&mut self, id: u64) {
        if !self.recent.contains(&id) {
            self.recent.truncate(RECENT_MAX - 1);
            self.recent.push_front(id);
        }
    }

    fn open(&self, conn: ConnId) -> Option<&Open> {
        match &self.conns.get(&conn.0)?.state {
            State::Open(open) => Some(open),
            State::Handshake(_) | State::AwaitingAccept(_) => None,
        }
    }

    fn send(&mut self, conn: ConnId, channel: Channel, message: Message<'_>) -> bool {
        let size = message.len();
        let Some(client) = self.conns.get_mut(&conn.0) else { return false };
        let State::Open(open) = &mut client.state else { return false };
        open.defers_wakeups = self.defers_wakeups;
        let pending_before = open.pending_wakeups;
        match open.send(channel, message, &client.stream) {
            Ok(()) if self.defers_wakeups && channel == Channel::Event => {
                if pending_before == 0 && open.pending_wakeups > 0 {
                    self.to_wake.push(conn.0);
                }
                if self.retry_nanos == 0 && open.has_backlog() {
                    self.set_timer(RETRY_MIN_NANOS);
                }
                true
            }
            Ok(()) => {
                // Queued messages are retried by the timer, and pending wakeups when the socket
                // becomes writable. Both are rare, so keep the common case cheap.
                if self.retry_nanos == 0 && open.has_backlog() {
                    self.set_timer(RETRY_MIN_NANOS);
                }
                if self.conns.get(&conn.0).is_some_and(Conn::needs_interest_update) {
                    self.update_interest(conn.0);
                }
                true
            }
            Err(RingError::TooBig) => {
                base::log!(
                    Priority::Error, sub: "QB",
                    "dropped a message of {size} bytes to process {}, too big for its {} \
                     connection ({}); for a Pacemaker client, raise PCMK_ipc_buffer in its \
                     environment",
                    client.credentials.pid, self.config.name, open.description()
                );
                false
            }
            Err(error) => {
                if error == RingError::Full {
                    let stats = open.stats();
                    base::log!(
                        Priority::Error, sub: "QB",
                        "disconnecting a client that is not reading: {} events ({} bytes) are \
                         queued ({}); check whether process {} is stopped or overloaded",
                        stats.queued, stats.queued_bytes, open.description(),
                        client.credentials.pid
                    );
                }
                self.disconnect(conn);
                false
            }
        }
    }
}

impl Conn {
    fn needs_interest_update(&self) -> bool {
        self.wants_write() || matches!(&self.state, State::Open(open) if open.is_stopped())
    }

    fn wants_write(&self) -> bool {
        matches!(&self.state, State::Open(open) if open.pending_wakeups > 0)
    }
}

fn reserve_descriptor() -> Option<OwnedFd> {
    rustix::event::eventfd(0, EventfdFlags::CLOEXEC).ok()
}

impl Drop for Server {
    fn drop(&mut self) {
        if let Some(dir) = &self.config.socket_dir {
            let _ = std::fs::remove_file(dir.join(&self.config.name));
        }
    }
}
