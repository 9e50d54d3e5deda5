//! The I/O for [`sessions`](super::sessions): the listeners configured in the CIB, their
//! connections, and the processes that check passwords.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::rc::Rc;
use std::time::Duration;

use base::Time;
use base::log::Priority;
use pacemaker_client::account;
use pacemaker_client::remote::channel::Channel;
use pacemaker_client::remote::gnutls::{Credentials, Files, Session, Side};
use pacemaker_client::remote::key::Key;
use qb::mainloop::{Event, Interest, Loop, Token};
use xml::Element;

use super::login::Check;
use super::sessions::{AuthResult, Input, Output, RemoteSessions};

/// This module owns all event loop tokens from this value up.
pub const FIRST_TOKEN: u64 = 1000;
/// After the two listeners, each connection has two tokens: its socket and its password check.
const FIRST_CONN: u64 = FIRST_TOKEN + 2;
/// The delay before retrying a port that could not be opened.
const RETRY: Duration = Duration::from_secs(10);
/// Bytes read at a time.
const CHUNK: usize = 64 * 1024;
/// Limit on accepts, and on reads per connection, in one pass of the event loop.
const BATCH_MAX: usize = 16;

#[derive(Debug)]
pub enum ClientEvent {
    Connected { conn: u64, uuid: String, user: String },
    Disconnected(u64),
}

/// A configured port and its socket.
#[derive(Debug)]
struct Port {
    /// The attribute of `<cib>` that names the port.
    attribute: &'static str,
    is_tls: bool,
    /// The attribute's text, as last seen.
    configured: Option<String>,
    listener: Option<TcpListener>,
    retry_at: Option<Time>,
    failure_logged: bool,
}

#[derive(Debug)]
struct Conn {
    channel: Channel,
    in_handshake: bool,
    interest: Interest,
}

/// The sockets and sessions of remote access.
#[derive(Debug)]
pub struct RemoteListeners {
    sessions: RemoteSessions,
    ports: [Port; 2],
    conns: BTreeMap<u64, Conn>,
    checks: BTreeMap<u64, Check>,
    /// Connections that may have buffered input even if their descriptor is not readable.
    pending_reads: BTreeSet<u64>,
    changes: Vec<ClientEvent>,
    /// The number for the next connection.
    next: u64,
    is_shut_down: bool,
}

/// Whether the user is in the group `haclient`.
fn is_authorized(user: &str) -> bool {
    account::groups_of_user(user).iter().any(|group| group == account::DAEMON_GROUP)
}

fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok()
}

/// Uses certificates if the host has them. Otherwise offers the cluster's pre-shared key, if
/// present, and anonymous TLS.
fn credentials() -> io::Result<Rc<Credentials>> {
    match Files::from_environment("PCMK", variable) {
        Some(files) => Credentials::certificate(&files),
        None => {
            let bits = variable("PCMK_dh_min_bits").and_then(|text| text.parse().ok());
            let bits = bits.unwrap_or(0);
            match Key::find(variable) {
                Ok(key) => Credentials::key_or_anonymous_server(&key, bits),
                Err(_) => Credentials::anonymous_server(bits),
            }
        }
    }
}

impl Default for RemoteListeners {
    fn default() -> RemoteListeners {
        let entry = |attribute, is_tls| Port {
            attribute,
            is_tls,
            configured: None,
            listener: None,
            retry_at: None,
            failure_logged: false,
        };
        RemoteListeners {
            sessions: RemoteSessions::new(is_authorized),
            ports: [entry("remote-tls-port", true), entry("remote-clear-port", false)],
            conns: BTreeMap::new(),
            checks: BTreeMap::new(),
            pending_reads: BTreeSet::new(),
            changes: Vec::new(),
            next: 0,
            is_shut_down: false,
        }
    }
}

impl RemoteListeners {
    /// Opens and closes ports to match the CIB.
    pub fn configure(&mut self, lp: &Loop, now: Time, document: &Element) {
        if self.is_shut_down {
            return;
        }
        for (at, entry) in self.ports.iter_mut().enumerate() {
            let configured = document.get(entry.attribute).filter(|text| !text.is_empty());
            let is_new = configured != entry.configured.as_deref();
            let is_due = entry.retry_at.is_some_and(|at| at <= now);
            if !is_new && !is_due {
                continue;
            }
            if is_new {
                entry.close(lp);
                entry.failure_logged = false;
                entry.configured = configured.map(str::to_owned);
            }
            entry.retry_at = None;
            if let Some(text) = &entry.configured {
                match open(text, entry.is_tls) {
                    Ok(listener) => {
                        let token = Token(FIRST_TOKEN + at as u64);
                        match lp.add(&listener, token, Interest::READ) {
                            Ok(()) => entry.listener = Some(listener),
                            Err(error) => entry.failed(now, &error),
                        }
                    }
                    Err(error) => entry.failed(now, &error),
                }
            }
        }
    }

    /// Closes the listeners permanently.
    pub fn shut_down(&mut self, lp: &Loop) {
        self.is_shut_down = true;
        for entry in &mut self.ports {
            entry.close(lp);
            entry.retry_at = None;
        }
    }

    pub fn next_deadline(&self, now: Time) -> Option<Time> {
        let more = self.pending_reads.iter().any(|number| self.sessions.wants_bytes(*number));
        let pending_reads = (more || self.sessions.has_request()).then_some(now);
        let retries = self.ports.iter().filter_map(|entry| entry.retry_at);
        self.sessions.next_deadline().into_iter().chain(pending_reads).chain(retries).min()
    }

    /// Expires pending logins and resumes interrupted reads.
    pub fn handle_timeout(&mut self, lp: &Loop, now: Time) {
        self.sessions.handle_timeout(now);
        let more: Vec<u64> = self
            .pending_reads
            .iter()
            .copied()
            .filter(|number| self.sessions.wants_bytes(*number))
            .collect();
        for number in more {
            self.pending_reads.remove(&number);
            self.read(now, number);
        }
        self.flush(lp, now);
    }

    pub fn on_event(&mut self, lp: &Loop, now: Time, event: &Event) {
        let Some(ours) = event.token.0.checked_sub(FIRST_TOKEN) else { return };
        match ours {
            0 | 1 => self.accept(lp, now, ours as usize),
            _ => {
                let (number, is_check) = ((ours - 2) / 2, ours % 2 == 1);
                let is_paused = self.conns.get(&number).is_some_and(|conn| !conn.interest.read);
                if is_check {
                    self.on_check(lp, now, number);
                } else if is_paused && (event.hangup || event.error) {
                    // epoll keeps reporting hangups regardless of the interest set, so handle them
                    // even while reading is paused.
                    self.sessions.handle_input(now, Input::Disconnected(number));
                } else {
                    self.read(now, number);
                }
            }
        }
        self.flush(lp, now);
    }

    pub fn next_request(&mut self) -> Option<(u64, Element)> {
        self.sessions.next_request()
    }

    /// Takes the connects and disconnects since the last call.
    pub fn changes(&mut self) -> Vec<ClientEvent> {
        std::mem::take(&mut self.changes)
    }

    /// Queues a message. Call [`flush`](Self::flush) afterwards.
    pub fn send(&mut self, conn: u64, message: &Element) {
        self.sessions.send(conn, message);
    }

    pub fn disconnect(&mut self, conn: u64) {
        self.sessions.close(conn);
    }

    fn accept(&mut self, lp: &Loop, now: Time, at: usize) {
        for _ in 0..BATCH_MAX {
            let Some(entry) = self.ports.get_mut(at) else { return };
            let Some(listener) = &entry.listener else { return };
            let (stream, address) = match listener.accept() {
                Ok(accepted) => accepted,
                Err(error) => match error.kind() {
                    io::ErrorKind::WouldBlock => return,
                    io::ErrorKind::Interrupted | io::ErrorKind::ConnectionAborted => continue,
                    // Typically no descriptors are left, and an immediate retry would busy-loop.
                    _ => {
                        entry.close(lp);
                        return entry.failed(now, &error);
                    }
                },
            };
            let is_tls = entry.is_tls;
            let number = self.next;
            self.next += 1;
            if !self.sessions.accept(now, number, crate::service::uuid(), address.ip()) {
                continue;
            }
            let token = Token(FIRST_CONN + 2 * number);
            let made = channel(stream, is_tls)
                .and_then(|channel| lp.add(&channel, token, Interest::READ).map(|()| channel));
            match made {
                Ok(channel) => {
                    let conn = Conn { channel, in_handshake: is_tls, interest: Interest::READ };
                    self.conns.insert(number, conn);
                }
                Err(error) => {
                    self.sessions.handle_input(now, Input::Failed(number, &error.to_string()))
                }
            }
        }
    }

    fn on_check(&mut self, lp: &Loop, now: Time, number: u64) {
        let Some(check) = self.checks.get_mut(&number) else { return };
        let Some((auth_result, reason)) = check.auth_result() else { return };
        if auth_result != AuthResult::Accepted && !reason.is_empty() {
            base::error!("PAM: {reason}");
        }
        if let Some(check) = self.checks.remove(&number) {
            // Errors are harmless: closing the descriptor also removes it.
            let _ = lp.remove(check.watch());
        }
        self.sessions.handle_input(now, Input::Checked(number, auth_result));
    }

    /// Continues the TLS handshake, or reads.
    fn read(&mut self, now: Time, number: u64) {
        let Some(conn) = self.conns.get_mut(&number) else { return };
        if conn.in_handshake {
            match conn.channel.handshake() {
                Ok(()) => conn.in_handshake = false,
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return,
                Err(error) => {
                    return self
                        .sessions
                        .handle_input(now, Input::Failed(number, &error.to_string()));
                }
            }
        }
        let mut buffer = vec![0; CHUNK];
        for _ in 0..BATCH_MAX {
            if !self.sessions.wants_bytes(number) {
                break;
            }
            match conn.channel.read(&mut buffer) {
                Ok(0) => return self.sessions.handle_input(now, Input::Disconnected(number)),
                Ok(n) => self
                    .sessions
                    .handle_input(now, Input::Received(number, buffer.get(..n).unwrap_or(&[]))),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return,
                Err(error) => {
                    return self
                        .sessions
                        .handle_input(now, Input::Failed(number, &error.to_string()));
                }
            }
        }
        // Data buffered by TLS does not make the descriptor readable.
        self.pending_reads.insert(number);
    }

    /// Writes queued data, performs the sessions' outputs, and updates the poll interests.
    pub fn flush(&mut self, lp: &Loop, now: Time) {
        let numbers: Vec<u64> = self.conns.keys().copied().collect();
        for number in &numbers {
            self.write(now, *number);
        }
        while let Some(output) = self.sessions.poll_output() {
            match output {
                Output::Check { conn, user, password } => {
                    let started = Check::start(&user, password.reveal()).and_then(|check| {
                        lp.add(check.watch(), Token(FIRST_CONN + 2 * conn + 1), Interest::READ)?;
                        Ok(check)
                    });
                    match started {
                        Ok(check) => {
                            self.checks.insert(conn, check);
                        }
                        Err(error) => {
                            base::error!(
                                "Cannot start the password check for a remote CIB client: {error}; \
                                 rejecting the login"
                            );
                            self.sessions
                                .handle_input(now, Input::Checked(conn, AuthResult::Unavailable));
                        }
                    }
                }
                Output::Authenticated { conn, uuid, user } => {
                    self.changes.push(ClientEvent::Connected { conn, uuid, user });
                    self.write(now, conn);
                }
                Output::Close { conn, was_client } => {
                    self.checks.remove(&conn);
                    self.pending_reads.remove(&conn);
                    if let Some(mut closed) = self.conns.remove(&conn) {
                        closed.channel.bye();
                    }
                    if was_client {
                        self.changes.push(ClientEvent::Disconnected(conn));
                    }
                }
                Output::Log(priority, text) => base::log!(priority, "{text}"),
            }
        }
        for number in numbers {
            self.watch(lp, number);
        }
    }

    fn write(&mut self, now: Time, number: u64) {
        let Some(conn) = self.conns.get_mut(&number) else { return };
        if conn.in_handshake {
            return;
        }
        while let Some(bytes) = self.sessions.to_write(number) {
            match conn.channel.write(bytes) {
                Ok(0) => break,
                Ok(n) => self.sessions.wrote(number, n),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => break,
                Err(error) => {
                    return self
                        .sessions
                        .handle_input(now, Input::Failed(number, &error.to_string()));
                }
            }
        }
    }

    /// Updates the events that the loop polls a connection for.
    fn watch(&mut self, lp: &Loop, number: u64) {
        let Some(conn) = self.conns.get_mut(&number) else { return };
        let interest = if conn.in_handshake {
            let write = conn.channel.wants_write();
            Interest { read: !write, write }
        } else {
            Interest {
                read: self.sessions.wants_bytes(number),
                write: self.sessions.to_write(number).is_some(),
            }
        };
        if interest != conn.interest {
            match lp.modify(&conn.channel, Token(FIRST_CONN + 2 * number), interest) {
                Ok(()) => conn.interest = interest,
                Err(error) => base::error!(
                    "Cannot poll the connection of a remote CIB client: {error}; retrying"
                ),
            }
        }
    }
}

impl Port {
    fn close(&mut self, lp: &Loop) {
        if let Some(listener) = self.listener.take() {
            base::notice!("Closing the listener of {}", self.attribute);
            // Errors are harmless: closing the descriptor also removes it.
            let _ = lp.remove(&listener);
        }
    }

    fn failed(&mut self, now: Time, error: &io::Error) {
        self.listener = None;
        self.retry_at = Some(now + RETRY);
        let priority = if self.failure_logged { Priority::Debug } else { Priority::Error };
        self.failure_logged = true;
        let port = self.configured.as_deref().unwrap_or("");
        base::log!(
            priority,
            "Cannot listen on {} {port}: {error}; retrying every {}s",
            self.attribute,
            RETRY.as_secs()
        );
    }
}

fn open(port: &str, is_tls: bool) -> io::Result<TcpListener> {
    let number: Option<u16> = port.trim().parse().ok().filter(|number| *number != 0);
    let number =
        number.ok_or_else(|| io::Error::other("invalid port; use a number from 1 to 65535"))?;
    if is_tls {
        // Report missing TLS credentials now, not at the first connection.
        credentials()?;
        base::notice!("Starting TLS listener on port {number}");
    } else {
        base::warning!("Starting plain-text listener on port {number}");
    }
    let listener = TcpListener::bind((Ipv4Addr::UNSPECIFIED, number))?;
    listener.set_nonblocking(true)?;
    Ok(listener)
}

fn channel(stream: TcpStream, is_tls: bool) -> io::Result<Channel> {
    stream.set_nodelay(true)?;
    // Keepalive frees the connection slots of dead peers.
    rustix::net::sockopt::set_socket_keepalive(&stream, true)?;
    rustix::net::sockopt::set_tcp_keepidle(&stream, Duration::from_secs(60))?;
    if is_tls {
        Ok(Channel::Tls(Session::new(Side::Server, stream, &credentials()?)?))
    } else {
        Channel::clear(stream)
    }
}
