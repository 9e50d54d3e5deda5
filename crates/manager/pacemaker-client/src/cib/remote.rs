//! The connection to a CIB manager on another host, over `remote-tls-port` or
//! `remote-clear-port`.
//!
//! Upstream's library opens two connections, one for synchronous requests and one for the rest. The
//! server does not require that, so this client uses one.
//!
//! Source: `spec/pacemaker-ipc.md` §4.8, `spec/cli-pacemaker.md` §4 (variables).

use std::collections::VecDeque;
use std::fmt;
use std::io;
use std::net::{TcpStream, ToSocketAddrs};
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::rc::Rc;
use std::time::{Duration, Instant};

use qb::mainloop::{Interest, Loop, Token};
use rustix::event::{EventfdFlags, PollFd, PollFlags, Timespec, eventfd, poll};
use rustix::io::Errno;
use xml::Element;

use super::calls::Calls;
use crate::client::ClientError;
use crate::remote::channel::Channel;
use crate::remote::frame::{Decoder, HEADER_LEN, encode};
use crate::remote::gnutls::{Credentials, Files, Session, Side};
use crate::remote::key::Key;

/// Applies to each of the server's addresses.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// Covers the TLS handshake and the password check, which is deliberately slow for a wrong
/// password.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(60);
/// Bytes read at a time.
const CHUNK: usize = 64 * 1024;

/// A password that is hidden from logs and error messages.
#[derive(Clone, PartialEq, Eq)]
pub struct Password(String);

impl Password {
    /// Wraps a password.
    pub fn new(text: impl Into<String>) -> Password {
        Password(text.into())
    }

    /// Returns the plain text.
    pub fn reveal(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Password {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("*****")
    }
}

/// The address of a remote CIB manager, and the credentials for it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Target {
    /// The host's name or address.
    pub host: String,
    /// The port; `None` if the configured value is invalid.
    pub port: Option<u16>,
    /// The user to log in as.
    pub user: String,
    /// The password; if `None`, the caller should prompt for it.
    pub password: Option<Password>,
    /// Whether to use TLS.
    pub encrypted: bool,
    /// How a TLS connection is authenticated.
    pub security: Security,
}

/// How a TLS connection is authenticated.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Security {
    /// Certificates on both sides.
    Certificates(Files),
    /// The path of a file with the Pacemaker Remote key.
    Key(String),
    /// Encryption without authentication.
    Anonymous,
}

impl Security {
    /// `CIB_key_file` names a certificate's private key if `CIB_ca_file` or `CIB_cert_file` is set
    /// too. Otherwise it names the Pacemaker Remote key.
    fn from_environment(get: impl Fn(&str) -> Option<String>) -> Security {
        let filled = |name: &str| get(name).filter(|value| !value.is_empty());
        match filled("CIB_key_file") {
            Some(key) if filled("CIB_ca_file").or(filled("CIB_cert_file")).is_none() => {
                Security::Key(key)
            }
            _ => match Files::from_environment("CIB", &get) {
                Some(files) => Security::Certificates(files),
                None => Security::Anonymous,
            },
        }
    }

    fn credentials(&self) -> io::Result<Rc<Credentials>> {
        match self {
            Security::Certificates(files) => Credentials::certificate(files),
            Security::Key(path) => Key::read(path)
                .map_err(|error| io::Error::new(error.kind(), format!("{path}: {error}")))
                .and_then(|key| Credentials::key_client(&key)),
            Security::Anonymous => Credentials::anonymous_client(),
        }
    }
}

impl Target {
    /// Reads `CIB_port`, `CIB_server` and related variables. `None` if `CIB_port` is not set.
    pub fn from_environment(get: impl Fn(&str) -> Option<String>) -> Option<Target> {
        let port = get("CIB_port")?;
        let filled = |name: &str| get(name).filter(|value| !value.is_empty());
        let off = |value: &str| {
            ["false", "off", "no", "n", "0"].iter().any(|word| value.eq_ignore_ascii_case(word))
        };
        Some(Target {
            host: filled("CIB_server").unwrap_or_else(|| "localhost".to_owned()),
            port: port.parse().ok().filter(|port| *port != 0),
            user: filled("CIB_user").unwrap_or_else(|| crate::account::DAEMON_USER.to_owned()),
            password: filled("CIB_passwd").map(Password::new),
            encrypted: !get("CIB_encrypted").is_some_and(|value| off(&value)),
            security: Security::from_environment(&get),
        })
    }
}

/// A connection that is logged in.
#[derive(Debug)]
pub struct Remote {
    channel: Channel,
    decoder: Decoder,
    inbox: VecDeque<Element>,
    /// The number of messages sent, which is also the id of the latest one.
    sent: u64,
    connected: bool,
    /// Readable when the socket or `wakeup` is.
    watch: Loop,
    /// An eventfd that is readable while the inbox holds messages.
    wakeup: OwnedFd,
}

impl Remote {
    /// Connects and logs in. `name` is the client name sent to the server.
    ///
    /// # Errors
    /// The same as upstream's: `ENOTCONN` if the server is unreachable, `EPERM` if TLS fails, and a
    /// protocol error if the login is rejected.
    pub fn connect(target: &Target, name: &str) -> Result<(Remote, Calls), ClientError> {
        let stream = dial(target).map_err(|error| {
            base::error!(
                "Cannot connect to {}: {error}. Check CIB_server, and that CIB_port is the \
                 cluster's remote-tls-port or remote-clear-port",
                target.host
            );
            ClientError::Rc(cib::ResultCode::ENOTCONN)
        })?;
        // Send short messages without delay.
        stream.set_nodelay(true)?;
        let channel = if target.encrypted {
            Channel::Tls(Session::new(Side::Client, stream, &target.security.credentials()?)?)
        } else {
            Channel::clear(stream)?
        };
        let watch = Loop::new()?;
        let wakeup =
            eventfd(0, EventfdFlags::CLOEXEC | EventfdFlags::NONBLOCK).map_err(io::Error::from)?;
        watch.add(&channel, Token(0), Interest::READ)?;
        watch.add(&wakeup, Token(1), Interest::READ)?;
        let mut remote = Remote {
            channel,
            decoder: Decoder::trusting(),
            inbox: VecDeque::new(),
            sent: 0,
            connected: true,
            watch,
            wakeup,
        };
        let deadline = Instant::now() + LOGIN_TIMEOUT;
        remote.handshake(deadline)?;
        let calls = remote.log_in(target, deadline)?.named(name);
        Ok((remote, calls))
    }

    fn handshake(&mut self, deadline: Instant) -> Result<(), ClientError> {
        loop {
            match self.channel.handshake() {
                Ok(()) => return Ok(()),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    let flags =
                        if self.channel.wants_write() { PollFlags::OUT } else { PollFlags::IN };
                    self.wait(flags, deadline)?;
                }
                Err(error) => {
                    base::error!(
                        "TLS handshake failed: {error} (CIB_port must be the cluster's \
                         remote-tls-port, and CIB_ca_file, CIB_cert_file and CIB_key_file must \
                         match the server's certificates or key)"
                    );
                    return Err(ClientError::Rc(cib::ResultCode::EPERM));
                }
            }
        }
    }

    fn log_in(&mut self, target: &Target, deadline: Instant) -> Result<Calls, ClientError> {
        let password = target.password.as_ref().map_or("", Password::reveal);
        let login = Element::new("cib_command")
            .with("op", "authenticate")
            .with("user", target.user.as_str())
            .with("password", password)
            .with("hidden", "password");
        let refused = || {
            ClientError::Protocol(
                "the login was rejected (the password must be correct, and the user must be in \
                 the group haclient)"
                    .to_owned(),
            )
        };
        self.send(&login, deadline)?;
        let answer = match self.receive(deadline) {
            Ok(Some(answer)) => answer,
            Ok(None) => return Err(ClientError::Rc(cib::ResultCode::ETIME)),
            // Upstream's server rejects a login by closing the connection.
            Err(ClientError::Io(_)) => return Err(refused()),
            Err(error) => return Err(error),
        };
        Calls::registered(&answer).ok_or_else(refused)
    }

    /// Readable when a message is pending or the server has disconnected.
    pub fn fd(&self) -> BorrowedFd<'_> {
        self.watch.as_fd()
    }

    /// Whether the server is still connected, as far as is known.
    pub fn is_connected(&self) -> bool {
        self.connected
    }

    /// Sends a message. Keeps reading meanwhile, so that the two sides cannot deadlock.
    ///
    /// # Errors
    /// The server disconnected, or sending blocked until the deadline.
    pub fn send(&mut self, message: &Element, deadline: Instant) -> Result<(), ClientError> {
        self.sent += 1;
        let bytes = encode(self.sent, &message.to_text());
        // The header needs its own TLS record, see `encode`.
        let (header, body) = bytes.split_at_checked(HEADER_LEN).unwrap_or((&bytes, &[]));
        self.write_all(header, deadline)?;
        self.write_all(body, deadline)
    }

    fn write_all(&mut self, mut rest: &[u8], deadline: Instant) -> Result<(), ClientError> {
        while !rest.is_empty() {
            match self.channel.write(rest) {
                Ok(0) => return Err(self.lost(io::ErrorKind::WriteZero.into())),
                Ok(n) => rest = rest.get(n..).unwrap_or(&[]),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    self.wait(PollFlags::OUT | PollFlags::IN, deadline)?;
                    self.fill_inbox()?;
                }
                Err(error) => return Err(self.lost(error)),
            }
        }
        Ok(())
    }

    /// Waits for a call's reply; other messages are kept for [`try_next`](Self::try_next).
    ///
    /// # Errors
    /// The server disconnected, did not reply in time, or sent an invalid message.
    pub fn wait_for_reply(&mut self, call: u32, deadline: Instant) -> Result<Element, ClientError> {
        let call = call.to_string();
        let is_match = |message: &Element| {
            message.get("t") == Some("cib") && message.get("cib_callid") == Some(call.as_str())
        };
        loop {
            if let Some(at) = self.inbox.iter().position(is_match)
                && let Some(found) = self.inbox.remove(at)
            {
                self.update_wakeup();
                return Ok(found);
            }
            if !self.connected {
                return Err(disconnected());
            }
            self.wait(PollFlags::IN, deadline)?;
            self.fill_inbox()?;
        }
    }

    /// The next pending message.
    ///
    /// # Errors
    /// The server disconnected or sent an invalid message.
    pub fn try_next(&mut self) -> Result<Option<Element>, ClientError> {
        if self.inbox.is_empty() {
            self.fill_inbox()?;
        }
        let next = self.inbox.pop_front();
        self.update_wakeup();
        Ok(next)
    }

    /// Waits for the next message; `None` if there is none in time.
    ///
    /// # Errors
    /// Same as [`try_next`](Self::try_next).
    pub fn receive(&mut self, deadline: Instant) -> Result<Option<Element>, ClientError> {
        loop {
            if let Some(next) = self.try_next()? {
                return Ok(Some(next));
            }
            match self.wait(PollFlags::IN, deadline) {
                Err(ClientError::Io(error)) if error.kind() == io::ErrorKind::TimedOut => {
                    return Ok(None);
                }
                other => other?,
            }
        }
    }

    /// Reads all available messages. A closed connection is an error only once the inbox is empty.
    fn fill_inbox(&mut self) -> Result<(), ClientError> {
        let mut buffer = vec![0; CHUNK];
        let end = loop {
            match self.channel.read(&mut buffer) {
                Ok(0) => break Some(disconnected()),
                Ok(n) => self.decoder.push(buffer.get(..n).unwrap_or(&[])),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => break None,
                Err(error) => break Some(ClientError::Io(error)),
            }
            loop {
                match self.decoder.next() {
                    Ok(Some(text)) => self.inbox.push_back(xml::parse(&text)?),
                    Ok(None) => break,
                    Err(error) => {
                        self.connected = false;
                        return Err(ClientError::Protocol(error.to_string()));
                    }
                }
            }
        };
        match end {
            Some(error) => {
                self.connected = false;
                if self.inbox.is_empty() { Err(error) } else { Ok(()) }
            }
            None => Ok(()),
        }
    }

    fn lost(&mut self, error: io::Error) -> ClientError {
        self.connected = false;
        ClientError::Io(error)
    }

    /// Makes `wakeup` readable if and only if the inbox holds messages.
    fn update_wakeup(&self) {
        // These calls fail only if the eventfd is already in the right state.
        if self.inbox.is_empty() {
            let _ = rustix::io::read(&self.wakeup, &mut [0; 8]);
        } else {
            let _ = rustix::io::write(&self.wakeup, &1_u64.to_ne_bytes());
        }
    }

    fn wait(&self, flags: PollFlags, deadline: Instant) -> Result<(), ClientError> {
        let left = deadline.saturating_duration_since(Instant::now());
        if left.is_zero() {
            return Err(ClientError::Io(Errno::TIMEDOUT.into()));
        }
        let timeout = Timespec {
            tv_sec: i64::try_from(left.as_secs()).unwrap_or(i64::MAX),
            tv_nsec: i64::from(left.subsec_nanos()),
        };
        let mut fds = [PollFd::new(&self.channel, flags)];
        match poll(&mut fds, Some(&timeout)) {
            Ok(_) | Err(Errno::INTR) => Ok(()),
            Err(error) => Err(ClientError::Io(error.into())),
        }
    }
}

impl Drop for Remote {
    fn drop(&mut self) {
        self.channel.bye();
    }
}

fn disconnected() -> ClientError {
    ClientError::Io(Errno::CONNRESET.into())
}

/// Connects to the first reachable address of the host.
fn dial(target: &Target) -> io::Result<TcpStream> {
    let port =
        target.port.ok_or_else(|| io::Error::other("CIB_port is not a valid port (1 to 65535)"))?;
    let mut last = io::Error::from(io::ErrorKind::NotFound);
    for address in (target.host.as_str(), port).to_socket_addrs()? {
        match TcpStream::connect_timeout(&address, CONNECT_TIMEOUT) {
            Ok(stream) => return Ok(stream),
            Err(error) => last = error,
        }
    }
    Err(last)
}

#[cfg(test)]
mod tests;
