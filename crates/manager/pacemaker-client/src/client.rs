//! The IPC connection underlying all daemon clients: framed XML requests, responses and events.
//!
//! The reply to a [`Client::call`] arrives on the response channel. Everything
//! else arrives as events, to be read when [`Client::fd`] is readable ([`Client::try_event`]) or
//! waited for ([`Client::event`]).
//!
//! Source: `spec/pacemaker-ipc.md` §1.5, §3.3.

use std::io;
use std::os::fd::BorrowedFd;
use std::sync::atomic::{AtomicI32, Ordering};
use std::time::{Duration, Instant};

use ::cib::ResultCode;
use xml::Element;

use crate::account;
use crate::frame::{self, Frame, FrameError, Inbox, Layout, Letter, flags};
use crate::release;

/// The default timeout for sending a request and for receiving its response.
pub const DEFAULT_TIMEOUT: Duration = Duration::from_secs(5);

/// How long a request without a response may wait for space. A busy daemon slows its client down.
pub(crate) const SEND_TIMEOUT: Duration = Duration::from_secs(60);

/// The initial and maximum retry delay when the request buffer is full.
const PAUSE_MIN: Duration = Duration::from_micros(100);
const PAUSE_MAX: Duration = Duration::from_millis(10);

/// Request ids start at 1 and are shared by all connections of the process.
static NEXT_ID: AtomicI32 = AtomicI32::new(1);

/// Why a connection or a message failed.
#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    /// The daemon is not running, disconnected, or did not answer in time.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The server is not a cluster daemon.
    #[error(
        "the IPC server `{service}` is not trusted: it runs as user {uid}, not as root or \
         hacluster. Find its process with `ss -xlp` and stop it"
    )]
    Untrusted {
        /// The service connected to.
        service: String,
        /// The user it runs as.
        uid: u32,
    },
    /// A message has invalid framing.
    #[error(transparent)]
    Frame(#[from] FrameError),
    /// A message is not valid XML.
    #[error("the daemon sent invalid XML: {0}")]
    Xml(#[from] xml::ParseError),
    /// A message violates the protocol, or a request was rejected. Holds the complete message.
    #[error("{0}")]
    Protocol(String),
    /// The daemon answered with an error.
    #[error("{0}")]
    Rc(ResultCode),
}

impl ClientError {
    /// The equivalent Pacemaker result code, which maps to an exit code.
    pub fn rc(&self) -> ResultCode {
        match self {
            ClientError::Io(error) if error.kind() == io::ErrorKind::NotFound => {
                ResultCode::ENOTCONN
            }
            ClientError::Io(error) => ResultCode::of_io(error),
            ClientError::Untrusted { .. } => ResultCode::ECONNABORTED,
            ClientError::Frame(FrameError::TooBig { .. }) => ResultCode::EMSGSIZE,
            ClientError::Frame(_) | ClientError::Xml(_) => ResultCode::EBADMSG,
            ClientError::Protocol(_) => ResultCode::EPROTO,
            ClientError::Rc(rc) => *rc,
        }
    }

    /// Whether the connection is permanently lost.
    pub fn is_disconnect(&self) -> bool {
        matches!(
            self.rc(),
            ResultCode::ENOTCONN
                | ResultCode::ECONNRESET
                | ResultCode::ECONNREFUSED
                | ResultCode::ECONNABORTED
        ) || self.rc() == ResultCode::EPIPE
    }
}

/// Whether a connection error means that the daemon is still starting. A daemon that is not
/// listening counts as starting while `pacemakerd` is running.
fn is_starting(service: &str, error: io::ErrorKind) -> bool {
    const PARENT: &str = "pacemakerd";
    match error {
        io::ErrorKind::WouldBlock => true,
        io::ErrorKind::ConnectionRefused | io::ErrorKind::NotFound => {
            service != PARENT && Client::connect(PARENT).is_ok()
        }
        _ => false,
    }
}

/// A connection to one service of a daemon.
#[derive(Debug)]
pub struct Client {
    ipc: qb::ipc::Client,
    service: String,
    buffer: Vec<u8>,
    responses: Inbox,
    events: Inbox,
    /// Whether a request must fit the negotiated buffer when compressed, although it travels in
    /// parts. The daemon passes requests on to nodes that may run Pacemaker 2.
    limits_requests: bool,
}

impl Client {
    /// Connects with the default buffer.
    ///
    /// # Errors
    /// No server is listening, or the server is not trusted.
    pub fn connect(service: &str) -> Result<Client, ClientError> {
        Client::connect_with(service, 0)
    }

    /// Connects with a buffer of at least that size.
    ///
    /// # Errors
    /// Same as [`connect`](Self::connect).
    pub fn connect_with(service: &str, buffer: usize) -> Result<Client, ClientError> {
        let size = u32::try_from(buffer.max(default_buffer())).unwrap_or(u32::MAX);
        let ipc = qb::ipc::Client::connect_splitting(service, size)?;
        let server = ipc.server();
        if !account::is_trusted_server(server.uid, server.gid) {
            return Err(ClientError::Untrusted { service: service.to_owned(), uid: server.uid });
        }
        let layout = release::layout(&ipc, &program_name());
        Ok(Client {
            limits_requests: ipc.is_own_server(),
            ipc,
            service: service.to_owned(),
            buffer: Vec::new(),
            responses: Inbox::new(layout),
            events: Inbox::new(layout),
        })
    }

    /// Like [`connect`](Self::connect), but retries until the timeout while no server is listening.
    ///
    /// # Errors
    /// The error of the last attempt.
    pub fn connect_within(service: &str, timeout: Duration) -> Result<Client, ClientError> {
        let deadline = Instant::now() + timeout;
        loop {
            match Client::connect(service) {
                Err(ClientError::Io(_)) if Instant::now() < deadline => {
                    std::thread::sleep(Duration::from_millis(100));
                }
                other => return other,
            }
        }
    }

    /// Like [`connect_with`](Self::connect_with), but retries while the daemon is starting or being
    /// respawned. Otherwise an agent's stop action could fail during a respawn and get the node
    /// fenced.
    ///
    /// # Errors
    /// The error of the last attempt.
    pub fn connect_patiently(
        service: &str,
        buffer: usize,
        timeout: Duration,
    ) -> Result<Client, ClientError> {
        let deadline = Instant::now() + timeout;
        loop {
            match Client::connect_with(service, buffer) {
                Err(ClientError::Io(error))
                    if Instant::now() < deadline && is_starting(service, error.kind()) =>
                {
                    std::thread::sleep(Duration::from_millis(100));
                }
                other => return other,
            }
        }
    }

    /// Readable when an event is pending or the daemon has disconnected.
    pub fn fd(&self) -> BorrowedFd<'_> {
        self.ipc.fd()
    }

    /// Allows requests of any length where the daemon can read them.
    pub fn lift_request_limit(&mut self) {
        self.limits_requests = false;
    }

    /// The service's name.
    pub fn service(&self) -> &str {
        &self.service
    }

    /// Process id of the daemon.
    pub fn server_pid(&self) -> u32 {
        self.ipc.server().pid
    }

    /// Whether the daemon is still connected.
    pub fn is_connected(&self) -> bool {
        self.ipc.is_connected()
    }

    /// Sends a request with these flags ([`flags`]) and returns its id.
    ///
    /// # Errors
    /// The daemon disconnected, sending blocked for a minute, or the request is too large.
    pub fn send(&mut self, request: &Element, flags: u32) -> Result<i32, ClientError> {
        self.send_text(&request.to_text(), flags, SEND_TIMEOUT)
    }

    fn send_text(&mut self, text: &str, flags: u32, timeout: Duration) -> Result<i32, ClientError> {
        let id = NEXT_ID.fetch_add(1, Ordering::Relaxed);
        let mut letter = Letter::new(id, flags, text);
        let max_size = self.ipc.max_msg_size() as usize;
        if self.limits_requests && frame::HEADER_LEN + text.len() >= max_size {
            letter.fit(Layout::Whole, max_size)?;
        }
        let deadline = Instant::now() + timeout;
        for bytes in letter.fit(self.responses.layout(), max_size)? {
            let mut pause = PAUSE_MIN;
            loop {
                match self.ipc.send(&[bytes]) {
                    Ok(()) => break,
                    Err(error)
                        if error.kind() == io::ErrorKind::WouldBlock
                            && Instant::now() < deadline =>
                    {
                        qb::progress::step();
                        std::thread::sleep(pause);
                        pause = PAUSE_MAX.min(pause * 2);
                    }
                    Err(error) => return Err(error.into()),
                }
            }
        }
        Ok(id)
    }

    /// Sends a request and waits for its response.
    ///
    /// # Errors
    /// Those of [`send`](Self::send), a timeout, or an invalid response.
    pub fn call(&mut self, request: &Element, timeout: Duration) -> Result<Element, ClientError> {
        let id = self.send_text(&request.to_text(), flags::CLIENT_RESPONSE, timeout)?;
        let deadline = Instant::now() + timeout;
        loop {
            let left = deadline.saturating_duration_since(Instant::now());
            let mut buffer = std::mem::take(&mut self.buffer);
            let received = self.ipc.recv(&mut buffer, Some(left));
            let decoded = received.map(|()| self.responses.take(&buffer));
            self.buffer = frame::reusable(buffer);
            let Some(Frame { id: answered, text, .. }) = decoded?? else { continue };
            // A late response to an earlier request that timed out.
            if answered < id {
                continue;
            }
            return Ok(xml::parse(&text)?);
        }
    }

    /// The next event, without blocking.
    ///
    /// # Errors
    /// The daemon disconnected or sent an invalid message.
    pub fn try_event(&mut self) -> Result<Option<Element>, ClientError> {
        Ok(self.try_message()?.map(|(_, event)| event))
    }

    /// The next event and its flags, without blocking.
    ///
    /// # Errors
    /// Same as [`try_event`](Self::try_event).
    pub fn try_message(&mut self) -> Result<Option<(u32, Element)>, ClientError> {
        self.event_within(Duration::ZERO)
    }

    /// Waits for the next event; `None` if there was none in time.
    ///
    /// # Errors
    /// Same as [`try_event`](Self::try_event).
    pub fn event(&mut self, timeout: Duration) -> Result<Option<Element>, ClientError> {
        Ok(self.event_within(timeout)?.map(|(_, event)| event))
    }

    fn event_within(&mut self, timeout: Duration) -> Result<Option<(u32, Element)>, ClientError> {
        let deadline = Instant::now() + timeout;
        loop {
            let mut buffer = std::mem::take(&mut self.buffer);
            let left = deadline.saturating_duration_since(Instant::now());
            let received = self.ipc.event(&mut buffer, Some(left));
            let decoded = received.map(|arrived| arrived.then(|| self.events.take(&buffer)));
            self.buffer = frame::reusable(buffer);
            let Some(decoded) = decoded? else { return Ok(None) };
            if let Some(frame) = decoded? {
                return Ok(Some((frame.flags, xml::parse(&frame.text)?)));
            }
        }
    }
}

/// The default buffer size: `PCMK_ipc_buffer`, or 128 KiB.
pub fn default_buffer() -> usize {
    let wanted = std::env::var("PCMK_ipc_buffer").ok().and_then(|text| text.parse().ok());
    match wanted {
        Some(0) | None => frame::DEFAULT_BUFFER,
        Some(size) => std::cmp::max(size, frame::MIN_BUFFER),
    }
}

/// The name of this program, which is sent to servers as the client name.
pub fn program_name() -> String {
    let name = std::env::args().next().unwrap_or_default();
    name.rsplit('/').next().unwrap_or("").to_owned()
}
