//! The state machine for remote CIB connections: authentication, framing and resource limits.
//!
//! [`RemoteSessions::next_request`] returns the requests of authenticated clients one at a time. It
//! skips clients with too many unread replies, which bounds the daemon's memory use.

use std::collections::{BTreeMap, VecDeque};
use std::net::IpAddr;
use std::time::Duration;

use base::Time;
use base::log::Priority;
use pacemaker_client::cib::remote::Password;
use pacemaker_client::remote::frame::{Decoder, HEADER_LEN, encode};
use xml::Element;

/// Message size limit before authentication; fits the longest user name and password.
const LOGIN_LEN_MAX: usize = 4096;
const LOGIN_TIMEOUT: Duration = Duration::from_secs(10);
/// The timeout of a password check. PAM delays its answer to a wrong password.
const CHECK_TIMEOUT: Duration = Duration::from_secs(30);
/// Limits on unauthenticated connections, in total and per address.
const PENDING_MAX: usize = 64;
const PENDING_PER_ADDRESS_MAX: usize = 16;
/// Limit on concurrent password checks.
const CHECKS_MAX: usize = 4;
/// Limit on authenticated clients.
const CLIENTS_MAX: usize = 500;
/// Rate limit for new connections. Each TLS handshake delays other clients by milliseconds.
const ACCEPT_BURST: u32 = 64;
const ACCEPTS_PER_SECOND: u32 = 32;
/// Rate limit for log lines about unauthenticated connections, which could flood the log.
const LOG_BURST: u32 = 100;
const LINES_PER_SECOND: u32 = 2;
/// A client's requests are paused while it has this many unread bytes.
const UNREAD_HIGH: usize = 1024 * 1024;
/// A client with more unread bytes, typically notifications, is evicted.
const UNREAD_MAX: usize = 64 * 1024 * 1024;

/// An event on the connection with the given number.
#[derive(Clone, Copy)]
pub enum Input<'a> {
    Received(u64, &'a [u8]),
    /// The result of [`Output::Check`].
    Checked(u64, AuthResult),
    /// An I/O or TLS error, with its text.
    Failed(u64, &'a str),
    Disconnected(u64),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Output {
    /// Check the password and report [`Input::Checked`].
    Check {
        conn: u64,
        user: String,
        password: Password,
    },
    Authenticated {
        conn: u64,
        /// The new client's id.
        uuid: String,
        user: String,
    },
    Close {
        conn: u64,
        /// The connection was authenticated.
        was_client: bool,
    },
    Log(Priority, String),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AuthResult {
    /// The password is correct and the account is usable.
    Accepted,
    Rejected,
    /// The check could not be performed.
    Unavailable,
}

#[derive(Debug)]
enum State {
    /// The TLS handshake or the login message is incomplete.
    Unauthenticated,
    /// Queued for a password check.
    Waiting {
        user: String,
        password: Password,
    },
    Checking {
        user: String,
    },
    /// Authenticated.
    Client,
}

#[derive(Debug)]
struct Conn {
    uuid: String,
    address: IpAddr,
    state: State,
    deadline: Option<Time>,
    decoder: Decoder,
    /// The decoder may hold a complete message.
    has_input: bool,
    /// The send queue. Header and body are separate entries, because upstream's clients expect them
    /// in separate TLS records.
    out: VecDeque<Vec<u8>>,
    /// Bytes already written from the first entry.
    written: usize,
    /// Bytes in `out` that are not written yet, because the client has not read the earlier ones.
    unread: usize,
    /// The number of messages queued so far, which is the id in the latest header.
    sent: u64,
}

impl Conn {
    /// Whether to try decoding a request.
    fn is_ready(&self) -> bool {
        matches!(self.state, State::Client) && self.has_input && self.unread < UNREAD_HIGH
    }
}

/// A rate limiter.
#[derive(Debug)]
struct TokenBucket {
    burst: u32,
    per_second: u32,
    /// Available tokens, in thousandths.
    left: u64,
    refilled_at: Option<Time>,
}

impl TokenBucket {
    fn new(burst: u32, per_second: u32) -> TokenBucket {
        TokenBucket { burst, per_second, left: u64::from(burst) * 1000, refilled_at: None }
    }

    /// Takes a token if one is available.
    fn take(&mut self, now: Time) -> bool {
        // Refill only after a whole millisecond, or frequent calls would round every refill to
        // zero.
        let millis = self.refilled_at.map_or(0, |refilled_at| now.since(refilled_at).as_millis());
        let millis = u64::try_from(millis).unwrap_or(u64::MAX);
        if millis > 0 || self.refilled_at.is_none() {
            let gained = millis.saturating_mul(u64::from(self.per_second));
            self.left = self.left.saturating_add(gained).min(u64::from(self.burst) * 1000);
            self.refilled_at = Some(now);
        }
        match self.left.checked_sub(1000) {
            Some(left) => {
                self.left = left;
                true
            }
            None => false,
        }
    }
}

#[derive(Debug)]
pub struct RemoteSessions {
    conns: BTreeMap<u64, Conn>,
    /// Whether a user may administer the cluster at all.
    is_authorized: fn(&str) -> bool,
    /// The connections that are queued for a password check.
    waiting: VecDeque<u64>,
    /// The round-robin position of `next_request`.
    last_served: u64,
    accept_limit: TokenBucket,
    log_limit: TokenBucket,
    /// Log lines that `log_limit` has dropped since the last logged one.
    n_suppressed: u64,
    out: VecDeque<Output>,
}

/// Truncates and escapes untrusted text for the log.
fn printable(text: &str) -> String {
    text.chars().take(64).flat_map(char::escape_debug).collect()
}

impl RemoteSessions {
    /// `is_authorized` decides which users may log in.
    pub fn new(is_authorized: fn(&str) -> bool) -> RemoteSessions {
        RemoteSessions {
            conns: BTreeMap::new(),
            is_authorized,
            waiting: VecDeque::new(),
            last_served: 0,
            accept_limit: TokenBucket::new(ACCEPT_BURST, ACCEPTS_PER_SECOND),
            log_limit: TokenBucket::new(LOG_BURST, LINES_PER_SECOND),
            n_suppressed: 0,
            out: VecDeque::new(),
        }
    }

    pub fn handle_input(&mut self, now: Time, input: Input<'_>) {
        match input {
            Input::Received(conn, bytes) => self.on_received(now, conn, bytes),
            Input::Checked(conn, auth_result) => self.on_checked(now, conn, auth_result),
            Input::Failed(conn, why) => self.on_failed(now, conn, why),
            Input::Disconnected(conn) => self.on_disconnected(now, conn),
        }
    }

    pub fn poll_output(&mut self) -> Option<Output> {
        self.out.pop_front()
    }

    fn log(&mut self, priority: Priority, text: String) {
        self.out.push_back(Output::Log(priority, text));
    }

    /// Logs a line about an unauthenticated connection, subject to the rate limit.
    fn log_limited(&mut self, now: Time, priority: Priority, text: String) {
        if !self.log_limit.take(now) {
            self.n_suppressed += 1;
            return;
        }
        let n_suppressed = std::mem::take(&mut self.n_suppressed);
        if n_suppressed > 0 {
            self.log(
                Priority::Warning,
                format!(
                    "{n_suppressed} log messages about unauthenticated remote CIB clients were \
                     suppressed by the rate limit"
                ),
            );
        }
        self.log(priority, text);
    }

    /// Registers a new connection. Returns false if a limit is reached; the caller must then close
    /// it.
    pub fn accept(&mut self, now: Time, conn: u64, uuid: String, address: IpAddr) -> bool {
        let pending = || self.conns.values().filter(|conn| !matches!(conn.state, State::Client));
        let n_pending = pending().count();
        let n_from_there = pending().filter(|other| other.address == address).count();
        let n_clients = self.conns.len() - n_pending;
        if n_pending >= PENDING_MAX
            || n_from_there >= PENDING_PER_ADDRESS_MAX
            || n_clients >= CLIENTS_MAX
            || !self.accept_limit.take(now)
        {
            let text = format!(
                "Refusing remote CIB client from {address}: connection limit reached with \
                 {n_clients} clients and {n_pending} pending authentication ({n_from_there} from \
                 this address). The limits are {CLIENTS_MAX} clients, {PENDING_MAX} pending \
                 ({PENDING_PER_ADDRESS_MAX} per address) and {ACCEPTS_PER_SECOND} new connections \
                 per second. Close unused clients, or allow only trusted hosts to reach this port"
            );
            self.log_limited(now, Priority::Warning, text);
            return false;
        }
        let text = format!("Remote CIB client pending authentication | {address} id: {uuid}");
        self.log_limited(now, Priority::Info, text);
        let state = Conn {
            uuid,
            address,
            state: State::Unauthenticated,
            deadline: Some(now + LOGIN_TIMEOUT),
            decoder: Decoder::strict(LOGIN_LEN_MAX),
            has_input: false,
            out: VecDeque::new(),
            written: 0,
            unread: 0,
            sent: 0,
        };
        self.conns.insert(conn, state);
        true
    }

    /// Whether the caller should read from this connection.
    pub fn wants_bytes(&self, conn: u64) -> bool {
        self.conns.get(&conn).is_some_and(|conn| match conn.state {
            State::Unauthenticated => true,
            State::Waiting { .. } | State::Checking { .. } => false,
            // Process buffered requests first.
            State::Client => conn.unread < UNREAD_HIGH && !conn.has_input,
        })
    }

    fn on_received(&mut self, now: Time, number: u64, bytes: &[u8]) {
        let Some(conn) = self.conns.get_mut(&number) else { return };
        conn.decoder.push(bytes);
        conn.has_input = true;
        if matches!(conn.state, State::Unauthenticated) {
            self.read_login(now, number);
        }
    }

    fn read_login(&mut self, now: Time, number: u64) {
        let Some(conn) = self.conns.get_mut(&number) else { return };
        let text = match conn.decoder.next() {
            Ok(Some(text)) => text,
            Ok(None) => {
                conn.has_input = false;
                return;
            }
            Err(error) => {
                return self.on_failed(now, number, &error.to_string());
            }
        };
        let login = xml::parse(&text).ok().filter(|login| {
            login.name() == "cib_command" && login.get("op") == Some("authenticate")
        });
        let given = |name: &str| {
            let value = login.as_ref()?.get(name)?;
            (!value.is_empty() && !value.contains('\0')).then(|| value.to_owned())
        };
        let (Some(user), Some(password)) = (given("user"), given("password")) else {
            return self.on_failed(now, number, "missing auth credentials");
        };
        if !(self.is_authorized)(&user) {
            let why = format!("user '{}' is not in the group haclient", printable(&user));
            return self.on_failed(now, number, &why);
        }
        conn.state = State::Waiting { user, password: Password::new(password) };
        conn.deadline = Some(now + CHECK_TIMEOUT);
        self.waiting.push_back(number);
        self.start_checks(now);
    }

    /// Starts queued password checks, up to [`CHECKS_MAX`].
    fn start_checks(&mut self, now: Time) {
        let checking =
            self.conns.values().filter(|conn| matches!(conn.state, State::Checking { .. }));
        let mut free = CHECKS_MAX.saturating_sub(checking.count());
        while free > 0
            && let Some(number) = self.waiting.pop_front()
        {
            let Some(conn) = self.conns.get_mut(&number) else { continue };
            if let State::Waiting { user, password } = &conn.state {
                let (user, password) = (user.clone(), password.clone());
                conn.state = State::Checking { user: user.clone() };
                conn.deadline = Some(now + CHECK_TIMEOUT);
                self.out.push_back(Output::Check { conn: number, user, password });
                free -= 1;
            }
        }
    }

    fn on_checked(&mut self, now: Time, number: u64, auth_result: AuthResult) {
        let Some(conn) = self.conns.get_mut(&number) else { return };
        let State::Checking { user } = &conn.state else { return };
        let (user, address, uuid) = (user.clone(), conn.address, conn.uuid.clone());
        match auth_result {
            AuthResult::Accepted => {
                conn.state = State::Client;
                conn.deadline = None;
                conn.decoder.trust();
                let welcome = Element::new("cib_result")
                    .with("cib_op", "register")
                    .with("cib_clientid", uuid.as_str());
                self.log(
                    Priority::Notice,
                    format!(
                        "Remote CIB client connection accepted | {address} user: {} id: {uuid}",
                        printable(&user)
                    ),
                );
                self.out.push_back(Output::Authenticated { conn: number, uuid, user });
                self.send(number, &welcome);
            }
            AuthResult::Rejected | AuthResult::Unavailable => {
                let why = format!("authentication of user '{}' failed", printable(&user));
                self.on_failed(now, number, &why);
            }
        }
        self.start_checks(now);
    }

    /// Whether [`next_request`](Self::next_request) may return a request.
    pub fn has_request(&self) -> bool {
        self.conns.values().any(Conn::is_ready)
    }

    /// Returns the next request, serving clients round-robin.
    pub fn next_request(&mut self) -> Option<(u64, Element)> {
        loop {
            let after = self.conns.range(self.last_served.saturating_add(1)..);
            let number = *after.chain(&self.conns).find(|(_, conn)| conn.is_ready())?.0;
            self.last_served = number;
            let conn = self.conns.get_mut(&number)?;
            let problem = match conn.decoder.next() {
                Ok(Some(text)) => match xml::parse(&text) {
                    Ok(request) => return Some((number, request)),
                    Err(error) => error.to_string(),
                },
                Ok(None) => {
                    conn.has_input = false;
                    continue;
                }
                Err(error) => error.to_string(),
            };
            let uuid = conn.uuid.clone();
            let text = format!(
                "Disconnecting remote CIB client {uuid} after an invalid request: {problem}. \
                 Report this as a bug in the client"
            );
            self.log(Priority::Warning, text);
            self.close(number);
        }
    }

    pub fn send(&mut self, number: u64, message: &Element) {
        let Some(conn) = self.conns.get_mut(&number) else { return };
        conn.sent += 1;
        let mut header = encode(conn.sent, &message.to_text());
        let body = header.split_off(HEADER_LEN.min(header.len()));
        conn.unread += header.len() + body.len();
        conn.out.extend([header, body]);
        // A single reply may exceed the limit, since it can contain the whole CIB.
        if conn.unread > UNREAD_MAX && conn.out.len() > 2 {
            let text = format!(
                "Evicting remote CIB client {} due to {} bytes that it did not read. Check whether \
                 the client hangs or its network is slow",
                conn.uuid, conn.unread
            );
            self.log(Priority::Warning, text);
            self.close(number);
        }
    }

    /// The bytes to write next.
    pub fn to_write(&self, conn: u64) -> Option<&[u8]> {
        let conn = self.conns.get(&conn)?;
        conn.out.front()?.get(conn.written..)
    }

    /// Consumes `n` bytes of [`to_write`](Self::to_write).
    pub fn wrote(&mut self, conn: u64, n: usize) {
        let Some(conn) = self.conns.get_mut(&conn) else { return };
        conn.written += n;
        conn.unread = conn.unread.saturating_sub(n);
        if conn.out.front().is_some_and(|piece| piece.len() <= conn.written) {
            conn.out.pop_front();
            conn.written = 0;
        }
    }

    pub fn close(&mut self, number: u64) {
        if let Some(conn) = self.conns.remove(&number) {
            let was_client = matches!(conn.state, State::Client);
            self.out.push_back(Output::Close { conn: number, was_client });
        }
    }

    fn on_failed(&mut self, now: Time, number: u64, why: &str) {
        if let Some(conn) = self.conns.get(&number) {
            let text =
                format!("Remote CIB client from {}: {why}; closing the connection", conn.address);
            match conn.state {
                // Tools often disconnect abruptly.
                State::Client => self.log(Priority::Info, text),
                _ => self.log_limited(now, Priority::Error, text),
            }
        }
        self.on_disconnected(now, number);
    }

    fn on_disconnected(&mut self, now: Time, number: u64) {
        self.close(number);
        self.start_checks(now);
    }

    pub fn next_deadline(&self) -> Option<Time> {
        self.conns.values().filter_map(|conn| conn.deadline).min()
    }

    /// Closes connections that did not authenticate in time.
    pub fn handle_timeout(&mut self, now: Time) {
        let late: Vec<(u64, IpAddr)> = self
            .conns
            .iter()
            .filter(|(_, conn)| conn.deadline.is_some_and(|deadline| deadline <= now))
            .map(|(number, conn)| (*number, conn.address))
            .collect();
        for (number, address) in &late {
            let text = format!("Remote client authentication timed out | {address}");
            self.log_limited(now, Priority::Error, text);
            self.on_disconnected(now, *number);
        }
    }
}
