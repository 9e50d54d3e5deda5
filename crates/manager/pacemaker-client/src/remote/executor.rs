//! The connection of a controller to the executor of a remote node.
//!
//! Nothing here blocks. [`RemoteExecutor::begin`] starts connecting. Call [`RemoteExecutor::next`]
//! whenever [`RemoteExecutor::fd`] is readable or [`RemoteExecutor::next_deadline`] has passed.
//!
//! Source: `spec/pacemaker-cluster.md` §17, `spec/remote-and-fencing.md` §2.2.

use std::io;
use std::net::TcpStream;
use std::os::fd::{AsFd, BorrowedFd};
use std::time::Duration;

use base::Time;
use qb::mainloop::{Interest, Loop, Token};
use xml::Element;

use super::channel::Channel;
use super::dial::{Dial, DialError};
use super::gnutls::{Session, Side};
use super::identity::Identity;
use super::key::KeyError;
use super::link::{Link, LinkError};
use super::proxy::{FORWARD, TAG, ToCluster, ToRemote};

pub use base::REMOTE_PORT as PORT;

/// From this version of the protocol on, remote nodes ask the cluster for schemas that they lack.
const PROTOCOL: &str = "1.2";

/// What a remote node reports of itself when it accepts a controller. Releases before 2.1.6 report
/// nothing.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Report {
    /// How long its daemon has been running.
    pub uptime: Option<Duration>,
    /// Its `PCMK_node_start_state`.
    pub start_state: Option<String>,
}

/// A message from the remote node.
#[derive(Debug, Clone, PartialEq)]
pub enum Event {
    /// The remote node accepted this controller. Commands can now be sent.
    Registered(Report),
    /// The answer to a command.
    Reply {
        /// The number that [`RemoteExecutor::send`] returned.
        command: u32,
        /// The reply, in the same format as a local executor's.
        reply: Element,
    },
    /// An action result or another notification from the executor.
    Notify(Element),
    /// An IPC proxy message from the remote node.
    Proxy(ToCluster),
}

/// Why the connection failed or was lost.
#[derive(Debug, thiserror::Error)]
pub enum Failure {
    /// This host has no key. Trying again does not help.
    #[error(transparent)]
    Key(#[from] KeyError),
    /// The remote node has a different key, an untrusted certificate or a different protocol.
    /// Retrying does not help.
    #[error("{error} ({requirement})")]
    Tls {
        /// What TLS reports.
        error: io::Error,
        /// The configuration that both hosts need.
        requirement: &'static str,
    },
    /// The host name cannot be resolved.
    #[error(
        "cannot resolve the host name: {0}; add the name to DNS or /etc/hosts, or correct \
         `server` (`remote-addr` for a guest node)"
    )]
    Lookup(io::Error),
    /// The host is unreachable. Retrying may help.
    #[error(transparent)]
    Connect(io::Error),
    /// The remote node rejected the registration with this result code.
    #[error(
        "the remote node rejected this controller (result {0}; check that both hosts run \
         compatible versions)"
    )]
    Refused(i32),
    /// An established connection was lost.
    #[error("lost the connection: {0}")]
    Lost(LinkError),
}

#[derive(Debug)]
enum State {
    Dialing(Dial),
    Handshaking(Link),
    Registering { link: Link, command: u32 },
    Registered(Link),
    Closed,
}

/// A connection to a remote node's executor. Closed on drop.
#[derive(Debug)]
pub struct RemoteExecutor {
    state: State,
    name: String,
    identity: Identity,
    /// Wraps the underlying descriptor, which changes while connecting.
    watch: Loop,
    /// The interest that is registered with `watch`; `None` if no descriptor is registered.
    waiting_for: Option<Interest>,
    /// The deadline for connecting and registering; `None` once registered.
    deadline: Option<Time>,
    /// The number of the latest command.
    commands: u32,
    /// The client id that the remote node assigned at registration.
    token: String,
    reads_job_records: bool,
}

impl RemoteExecutor {
    /// Starts connecting. Registration must complete by `deadline`. `get` looks up environment
    /// variables such as `PCMK_authkey_location`.
    ///
    /// # Errors
    /// There is no key, or connecting fails immediately.
    pub fn begin(
        host: &str,
        port: u16,
        deadline: Time,
        get: impl Fn(&str) -> Option<String>,
    ) -> Result<RemoteExecutor, Failure> {
        RemoteExecutor::begin_as(Identity::find(get)?, host, port, deadline)
    }

    /// Same as [`begin`](Self::begin), with this key or certificate.
    ///
    /// # Errors
    /// Same as [`begin`](Self::begin).
    pub fn begin_as(
        identity: Identity,
        host: &str,
        port: u16,
        deadline: Time,
    ) -> Result<RemoteExecutor, Failure> {
        let mut new = RemoteExecutor {
            state: State::Dialing(Dial::begin(host, port)?),
            name: format!("pacemaker-remote-{host}:{port}"),
            identity,
            watch: Loop::new().map_err(Failure::Connect)?,
            waiting_for: None,
            deadline: Some(deadline),
            commands: 0,
            token: String::new(),
            reads_job_records: false,
        };
        new.update_interest().map_err(Failure::Connect)?;
        Ok(new)
    }

    /// Readable when [`next`](Self::next) should be called. The descriptor never changes.
    pub fn fd(&self) -> BorrowedFd<'_> {
        self.watch.as_fd()
    }

    /// When to call [`next`](Self::next) even if the descriptor is not readable.
    pub fn next_deadline(&self) -> Option<Time> {
        self.deadline
    }

    /// Whether commands can be sent.
    pub fn is_registered(&self) -> bool {
        matches!(self.state, State::Registered(_))
    }

    /// Sends a command (`<lrmd_command …>`) and returns the number that its reply will carry.
    /// Commands sent before registration or after a failure are dropped.
    ///
    /// Data is queued if the socket is full. [`next`](Self::next) reports a broken connection.
    pub fn send(&mut self, command: Element) -> u32 {
        let (number, command) = self.numbered(command);
        if let State::Registered(link) = &mut self.state {
            link.send(&command);
            // The next read will report any error.
            let _ = link.advance();
            let _ = self.update_interest();
        }
        number
    }

    /// Sends a proxy message to a tool on the remote node. The reply can be ignored.
    pub fn forward(&mut self, message: &ToRemote) -> u32 {
        self.send(message.to_xml().with("lrmd_op", FORWARD))
    }

    /// The next event; `None` if nothing is pending.
    ///
    /// # Errors
    /// The connection failed or was lost. This is reported only once.
    pub fn next(&mut self, now: Time) -> Result<Option<Event>, Failure> {
        let result = self.step(now).and_then(|event| {
            self.update_interest().map_err(|error| Failure::Lost(error.into()))?;
            Ok(event)
        });
        if result.is_err() {
            self.state = State::Closed;
            self.deadline = None;
        }
        result
    }

    fn step(&mut self, now: Time) -> Result<Option<Event>, Failure> {
        loop {
            match std::mem::replace(&mut self.state, State::Closed) {
                State::Closed => return Ok(None),
                State::Dialing(dial) => {
                    // The next state may use a different descriptor.
                    self.waiting_for = None;
                    self.watch.remove(&dial).map_err(Failure::Connect)?;
                    match dial.advance()? {
                        Ok(stream) => self.state = State::Handshaking(self.start_tls(stream)?),
                        Err(dial) => {
                            self.state = State::Dialing(dial);
                            return self.check_deadline(now);
                        }
                    }
                }
                State::Handshaking(mut link) => {
                    link.advance().map_err(|error| self.tls_failure(io::Error::other(error)))?;
                    if !link.is_open() {
                        self.state = State::Handshaking(link);
                        return self.check_deadline(now);
                    }
                    let hello = Element::new("lrmd_command")
                        .with("t", "lrmd")
                        .with("lrmd_op", "register")
                        .with("lrmd_clientname", self.name.as_str())
                        .with("lrmd_protocol_version", PROTOCOL)
                        .with("lrmd_is_ipc_provider", "true");
                    let (command, hello) = self.numbered(hello);
                    link.send(&hello);
                    self.state = State::Registering { link, command };
                }
                State::Registering { mut link, command } => {
                    link.advance().map_err(Failure::Lost)?;
                    let Some(message) = link.next().map_err(Failure::Lost)? else {
                        self.state = State::Registering { link, command };
                        return self.check_deadline(now);
                    };
                    match read(message) {
                        Some(Event::Reply { command: its, reply }) if its == command => {
                            let report = self.registered(&reply)?;
                            self.deadline = None;
                            self.state = State::Registered(link);
                            return Ok(Some(Event::Registered(report)));
                        }
                        _ => self.state = State::Registering { link, command },
                    }
                }
                State::Registered(mut link) => {
                    link.advance().map_err(Failure::Lost)?;
                    let message = link.next().map_err(Failure::Lost)?;
                    self.state = State::Registered(link);
                    match message.map(read) {
                        None => return Ok(None),
                        Some(Some(event)) => return Ok(Some(event)),
                        Some(None) => {}
                    }
                }
            }
        }
    }

    /// Whether the registered node's commands find jobs in the CIB's status section.
    pub fn reads_job_records(&self) -> bool {
        self.reads_job_records
    }

    fn check_deadline(&self, now: Time) -> Result<Option<Event>, Failure> {
        match self.deadline {
            Some(deadline) if deadline <= now => {
                Err(Failure::Connect(io::ErrorKind::TimedOut.into()))
            }
            _ => Ok(None),
        }
    }

    fn start_tls(&self, stream: TcpStream) -> Result<Link, Failure> {
        let credentials = self.identity.credentials(Side::Client, 0);
        let session =
            credentials.and_then(|credentials| Session::new(Side::Client, stream, &credentials));
        Ok(Link::new(Channel::Tls(session.map_err(|error| self.tls_failure(error))?)))
    }

    fn tls_failure(&self, error: io::Error) -> Failure {
        Failure::Tls { error, requirement: self.identity.requirement() }
    }

    /// Reads the answer to the registration.
    fn registered(&mut self, reply: &Element) -> Result<Report, Failure> {
        let rc = reply.get("lrmd_rc").and_then(|rc| rc.parse().ok()).unwrap_or(0);
        match reply.get("lrmd_clientid") {
            Some(token) if rc >= 0 => {
                self.token = token.to_owned();
                self.reads_job_records = reply.has(::cib::jobs::REMOTE_SUPPORT);
                let seconds = reply.get("uptime").and_then(|text| text.parse().ok());
                Ok(Report {
                    uptime: seconds.map(Duration::from_secs),
                    start_state: reply.get("node_start_state").map(str::to_owned),
                })
            }
            _ => Err(Failure::Refused(rc)),
        }
    }

    fn numbered(&mut self, mut command: Element) -> (u32, Element) {
        // 0 is reserved for notifications.
        self.commands = self.commands.checked_add(1).unwrap_or(1);
        if command.name() != TAG && command.get("lrmd_async_id").is_none() && !self.token.is_empty()
        {
            command.set("lrmd_async_id", self.token.as_str());
        }
        command.set("lrmd_remote_msg_id", self.commands.to_string());
        command.set("lrmd_remote_msg_type", "request");
        (self.commands, command)
    }

    /// Updates the epoll registration for the current state.
    fn update_interest(&mut self) -> io::Result<()> {
        let (fd, wanted) = match &self.state {
            State::Dialing(dial) => (dial.as_fd(), dial.interest()),
            State::Handshaking(link)
            | State::Registering { link, .. }
            | State::Registered(link) => (link.as_fd(), link.interest()),
            State::Closed => return Ok(()),
        };
        match self.waiting_for {
            None => self.watch.add(fd, Token(0), wanted)?,
            Some(before) if before != wanted => self.watch.modify(fd, Token(0), wanted)?,
            Some(_) => {}
        }
        self.waiting_for = Some(wanted);
        Ok(())
    }
}

impl From<DialError> for Failure {
    fn from(error: DialError) -> Failure {
        match error {
            DialError::Lookup(error) => Failure::Lookup(error),
            DialError::Connect(error) => Failure::Connect(error),
        }
    }
}

/// Parses a message; `None` if it should be ignored.
fn read(message: Element) -> Option<Event> {
    if message.name() == TAG {
        return ToCluster::parse(&message).map(Event::Proxy);
    }
    if message.get("lrmd_remote_msg_type") == Some("reply") {
        let command = message.get("lrmd_remote_msg_id")?.parse().ok()?;
        return Some(Event::Reply { command, reply: message });
    }
    Some(Event::Notify(message))
}

#[cfg(test)]
mod tests;
