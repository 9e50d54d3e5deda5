//! The server side of Pacemaker's IPC: framing, client identity, access control ([`qb::access`]),
//! acknowledgements, and eviction of clients that do not read. Clients of every Pacemaker release
//! are supported: each connection keeps the [`Layout`] of its first message.
//!
//! A [`Service`] is one descriptor in the daemon's loop. When it is readable, call
//! [`Service::next`] until it gives `None`; answer with [`respond`](Service::respond) (on the
//! response channel, to a request with [`wants_response`](Request::wants_response)) or
//! [`event`](Service::event).
//!
//! Source: `spec/pacemaker-ipc.md` §1–§3, §3A.1.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, Hasher, RandomState};
use std::io;
use std::os::fd::BorrowedFd;
use std::time::Duration;

use base::Time;
use pacemaker_client::account;
use pacemaker_client::frame::{self, Frame, FrameError, Inbox, Layout, Letter, flags};
use qb::access::{CallerRole, ClusterIds, IpcService};
use qb::ipc::{ConnId, Credentials, FileOwner, Server, ServerConfig, ServerEvent, Transport};
use xml::Element;

/// The default number of events a client may leave unread before it risks eviction.
const BACKLOG_MAX: usize = 500;

/// The number of events a daemon may leave unread. The controller may send a request for every
/// resource on every node before it reads any result.
pub(crate) const DAEMON_BACKLOG: usize = 50_000;

/// How long to process requests before yielding to other descriptors and new connections.
const TIME_SLICE: Duration = Duration::from_millis(20);

/// A client that requests at least this buffer size expects whole CIBs, see
/// [`Service::expect_documents`].
const DOCUMENT_BUFFER: usize = 512 * 1024;

/// Shared memory budget for uncompressed documents, across all clients. Beyond it, new buffers are
/// sized for compressed documents.
const DOCUMENT_MEMORY_MAX: usize = 1 << 30;

/// The identity of a connected client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Client {
    /// The id used in messages (`st_clientid`, `lrmd_clientid`, …).
    pub uuid: String,
    /// Login name of its user; `#unprivileged` if the user is unknown.
    pub user: String,
    pub pid: u32,
    pub uid: u32,
    /// The client runs as root or as the cluster user, and may send any request.
    pub privileged: bool,
}

#[derive(Debug)]
struct Connection {
    client: Client,
    /// `None` until the first request, which determines the layout.
    inbox: Option<Inbox>,
    /// The length of the longest text sent to the client.
    longest: usize,
    /// The number of unread events at the last warning; 0 if the client is keeping up.
    backlog: usize,
    /// How many events the client may leave unread.
    limit: usize,
}

impl Connection {
    fn layout(&self) -> Layout {
        self.inbox.as_ref().map(Inbox::layout).unwrap_or_default()
    }

    /// Decodes received bytes; `None` if the request is still incomplete.
    fn take(&mut self, bytes: &[u8]) -> Result<Option<Frame>, FrameError> {
        if self.inbox.is_none() {
            self.inbox = Layout::of(bytes).map(Inbox::new);
        }
        match &mut self.inbox {
            Some(inbox) => inbox.take(bytes),
            None => frame::decode(bytes).map(Some),
        }
    }
}

impl Client {
    /// The user whose permissions apply to a request. A privileged client may name another user in
    /// the attribute `field`.
    pub fn acting_user(&self, message: &Element, field: &str) -> String {
        account::acting_user(&self.user, message.get(field).or(message.get("acl_target")))
    }
}

/// A decoded request.
#[derive(Debug)]
pub struct Request {
    /// Echoed in the response.
    pub id: i32,
    pub flags: u32,
    /// `None` if the body was not valid XML. Acknowledge such a request with status 76
    /// (`CrmExit::Protocol`).
    pub xml: Option<Element>,
}

impl Request {
    /// Whether the client waits for a message on the response channel.
    pub fn wants_response(&self) -> bool {
        self.flags & flags::CLIENT_RESPONSE != 0
    }
}

#[derive(Debug)]
pub enum Event {
    Connected(u64),
    Request(u64, Request),
    Disconnected(u64),
}

/// An IPC endpoint and its clients.
#[derive(Debug)]
pub struct Service {
    server: Server,
    connections: BTreeMap<u64, Connection>,
    buffer: Vec<u8>,
    /// The id of the last event sent.
    last_event: i32,
    cluster: ClusterIds,
    /// If set, new connections are rejected with this errno.
    reject_errno: Option<i32>,
    /// When the current batch of requests began, see `TIME_SLICE`.
    slice_start: Option<Time>,
    /// The expected size of a CIB document in bytes; 0 if none is expected.
    document: usize,
}

/// The buffer size that `PCMK_ipc_buffer` asks for.
pub fn buffer_size() -> usize {
    let wanted = std::env::var("PCMK_ipc_buffer").ok().and_then(|text| text.trim().parse().ok());
    match wanted {
        Some(0) | None => frame::DEFAULT_BUFFER,
        Some(size) => std::cmp::max(size, frame::MIN_BUFFER),
    }
}

/// A random UUID (version 4). The randomness comes from the keys of [`RandomState`].
pub fn uuid() -> String {
    let word = || RandomState::new().build_hasher().finish();
    let (a, b) = (word(), word());
    let high = (a & 0xffff_ffff_ffff_0fff) | 0x4000;
    let low = (b & 0x3fff_ffff_ffff_ffff) | 0x8000_0000_0000_0000;
    format!(
        "{:08x}-{:04x}-{:04x}-{:04x}-{:012x}",
        high >> 32,
        (high >> 16) & 0xffff,
        high & 0xffff,
        low >> 48,
        low & 0xffff_ffff_ffff
    )
}

impl Service {
    pub fn bind(endpoint: IpcService) -> io::Result<Service> {
        let name = endpoint.service();
        Service::listen(name).map_err(|error| {
            let hint = match error.kind() {
                io::ErrorKind::AddrInUse => " (is Pacemaker already running on this host?)",
                _ => "",
            };
            let text = format!("cannot listen on IPC endpoint {name}: {error}{hint}");
            io::Error::new(error.kind(), text)
        })
    }

    fn listen(name: &str) -> io::Result<Service> {
        let mut config = ServerConfig::new(name);
        config.min_msg_size = u32::try_from(buffer_size()).unwrap_or(u32::MAX);
        if std::env::var("PCMK_ipc_type").is_ok_and(|kind| kind == "socket") {
            config.transport = Transport::Socket;
        }
        Ok(Service {
            server: Server::bind(config)?,
            connections: BTreeMap::new(),
            buffer: Vec::new(),
            last_event: 0,
            cluster: account::cluster_ids(),
            reject_errno: None,
            slice_start: None,
            document: 0,
        })
    }

    /// Sizes the buffers of future clients for documents of `length` bytes, regardless of
    /// `PCMK_ipc_buffer`. This avoids compression, which would dominate the time of a reply.
    pub fn expect_documents(&mut self, length: usize) {
        self.document = length;
    }

    /// The descriptor to watch for reading.
    pub fn fd(&self) -> BorrowedFd<'_> {
        self.server.fd()
    }

    /// Rejects all new connections, for shutdown.
    pub fn refuse_new_clients(&mut self) {
        self.reject_errno = Some(libc::EPERM);
    }

    /// Rejects new connections with `errno`, or accepts them again if it is `None`.
    pub fn set_reject_errno(&mut self, errno: Option<i32>) {
        self.reject_errno = errno;
    }

    pub fn client(&self, client: u64) -> Option<&Client> {
        self.connections.get(&client).map(|connection| &connection.client)
    }

    pub fn clients(&self) -> impl Iterator<Item = (u64, &Client)> {
        self.connections.iter().map(|(number, connection)| (*number, &connection.client))
    }

    /// Raises the number of events a client may leave unread before it is evicted.
    pub fn set_backlog_limit(&mut self, client: u64, limit: usize) {
        if let Some(connection) = self.connections.get_mut(&client) {
            connection.limit = limit.max(BACKLOG_MAX);
        }
    }

    /// The next event. Returns `None` if nothing is pending or the time slice is used up. In the
    /// latter case the descriptor stays readable.
    #[allow(clippy::should_implement_trait)]
    pub fn next(&mut self) -> Option<Event> {
        qb::progress::step();
        loop {
            let now = qb::mainloop::now();
            if self.slice_start.is_some_and(|began| now.since(began) >= TIME_SLICE) {
                self.slice_start = None;
                self.server.end_pass();
                return None;
            }
            let Some(event) = self.server.next(&mut self.buffer) else {
                self.slice_start = None;
                return None;
            };
            self.slice_start.get_or_insert(now);
            match event {
                ServerEvent::Connect { conn, credentials } => {
                    if self.admit(conn, credentials) {
                        return Some(Event::Connected(conn.0));
                    }
                }
                ServerEvent::Request { conn } => {
                    let Some(connection) = self.connections.get_mut(&conn.0) else { continue };
                    let request = match connection.take(&self.buffer) {
                        Ok(None) => continue,
                        Ok(Some(Frame { id, flags, text })) => {
                            Request { id, flags, xml: xml::parse(&text).ok() }
                        }
                        Err(error) => {
                            base::warning!(
                                "Ignoring unreadable IPC message from process {}: {error}. If this \
                                 repeats, report it as a bug and name that program",
                                connection.client.pid
                            );
                            // The header says whether the client waits for an answer.
                            let (id, flags) = connection.layout().id_and_flags(&self.buffer);
                            Request { id, flags, xml: None }
                        }
                    };
                    self.buffer = frame::reusable(std::mem::take(&mut self.buffer));
                    return Some(Event::Request(conn.0, request));
                }
                ServerEvent::Disconnect { conn } => {
                    self.connections.remove(&conn.0);
                    return Some(Event::Disconnected(conn.0));
                }
            }
        }
    }

    /// Accepts or rejects a new connection.
    fn admit(&mut self, conn: ConnId, credentials: Credentials) -> bool {
        if let Some(errno) = self.reject_errno {
            if errno == libc::EREMOTEIO {
                // Not an error: this is how tools detect a remote node.
                base::debug!("Process {} cannot reach {} now", credentials.pid, self.server.name());
                self.server.reject_silently(conn, errno);
            } else {
                self.server.reject(conn, errno);
            }
            return false;
        }
        let Credentials { uid, gid, pid } = credentials;
        let role = CallerRole::of(self.cluster, uid, gid, &self.server.groups(conn));
        let user = account::user_name(uid);
        if !role.may_connect() {
            base::warning!(
                "Refused process {pid} of user {} at IPC endpoint {}: not a member of group {}. To \
                 allow access, add the user to that group",
                user.unwrap_or_else(|| uid.to_string()),
                self.server.name(),
                account::DAEMON_GROUP
            );
            self.server.reject_silently(conn, libc::EACCES);
            return false;
        }
        let client = Client {
            uuid: uuid(),
            user: user.unwrap_or_else(|| "#unprivileged".to_owned()),
            pid,
            uid,
            privileged: role.is_privileged(),
        };
        let new = Connection { client, inbox: None, longest: 0, backlog: 0, limit: BACKLOG_MAX };
        self.connections.insert(conn.0, new);
        if self.document > 0 {
            // Each connection has three buffers: requests, responses and events.
            let total = (self.document * 3).saturating_mul(self.connections.len());
            let compressed = total > DOCUMENT_MEMORY_MAX;
            // Assume that compression shrinks a document to a sixth. Add a quarter for growth, plus
            // space for the enclosing message.
            let capacity =
                self.document / if compressed { 6 } else { 1 } * 5 / 4 + DOCUMENT_BUFFER / 8;
            self.server.raise_msg_size(conn, DOCUMENT_BUFFER, capacity);
        }
        let owner = match role {
            CallerRole::Root => FileOwner::client(credentials),
            CallerRole::ClusterUser | CallerRole::Member | CallerRole::Unauthorized => FileOwner {
                uid: rustix::process::geteuid().as_raw(),
                gid: self.cluster.gid,
                mode: 0o660,
            },
        };
        self.server.accept_as(conn, owner);
        true
    }

    /// Answers a request on the response channel. `request_flags` are echoed, as upstream does.
    /// Returns false if the answer was not sent because it is too long for the client, even
    /// compressed.
    pub fn respond(&mut self, client: u64, id: i32, request_flags: u32, message: &Element) -> bool {
        if request_flags & flags::PROXIED != 0 {
            // A proxy for a remote tool does not block, so it receives responses as events.
            return self.send_event(&[client], flags::PROXIED_RELAY_RESPONSE, message).is_empty();
        }
        let flags = (request_flags & !flags::COMPRESSED) | flags::SERVER_FREE;
        let text = message.to_text();
        let Some((layout, capacity)) = self.prepare(client, &text) else { return true };
        match Letter::new(id, flags, &text).fit(layout, capacity) {
            Ok(messages) => {
                for bytes in messages {
                    self.server.respond(ConnId(client), bytes);
                }
                true
            }
            Err(error) => {
                base::warning!(
                    "The reply to {} is too long and was not sent: {error}. Run that program with \
                     a larger PCMK_ipc_buffer",
                    self.describe(client)
                );
                false
            }
        }
    }

    /// The layout in which a client gets `text`, and how long a frame may be; `None` if the client
    /// is gone. A long text does not count against the limit of the client's queue.
    fn prepare(&mut self, client: u64, text: &str) -> Option<(Layout, usize)> {
        let size = self.server.max_msg_size(ConnId(client))? as usize;
        let connection = self.connections.get_mut(&client)?;
        if text.len() > connection.longest {
            connection.longest = text.len();
            self.server.extend_queue_limit(ConnId(client), text.len());
        }
        Some((connection.layout(), size))
    }

    fn describe(&self, client: u64) -> String {
        let pid = self.client(client).map_or(0, |client| client.pid);
        format!("process {pid} at IPC endpoint {}", self.server.name())
    }

    /// Acknowledges a request with a status, if the client waits for one.
    pub fn acknowledge(&mut self, client: u64, request: &Request, function: &str, status: i32) {
        if request.wants_response() {
            let ack = acknowledgement("ack", function, status);
            self.respond(client, request.id, request.flags, &ack);
        }
    }

    pub fn event(&mut self, client: u64, message: &Element) {
        self.event_to(&[client], message);
    }

    /// Sends an event to several clients, encoding it once per format. Returns the clients that did
    /// not get it because it exceeds their buffer even when compressed.
    pub fn event_to(&mut self, clients: &[u64], message: &Element) -> Vec<u64> {
        self.send_event(clients, 0, message)
    }

    fn send_event(&mut self, clients: &[u64], more_flags: u32, message: &Element) -> Vec<u64> {
        self.last_event = self.last_event.wrapping_add(1).max(1);
        let flags = flags::SERVER_EVENT | flags::SERVER_FREE | more_flags;
        let text = message.to_text();
        let mut letter = Letter::new(self.last_event, flags, &text);
        let mut skipped = Vec::new();
        for client in clients {
            let Some((layout, capacity)) = self.prepare(*client, &text) else { continue };
            match letter.fit(layout, capacity) {
                Ok(messages) => {
                    for bytes in messages {
                        self.server.event(ConnId(*client), bytes);
                    }
                    self.check_backlog(*client);
                }
                Err(error) => {
                    base::warning!(
                        "An event for {} is too long and was not sent: {error}. Run that program \
                         with a larger PCMK_ipc_buffer",
                        self.describe(*client)
                    );
                    skipped.push(*client);
                }
            }
        }
        skipped
    }

    pub fn disconnect(&mut self, client: u64) {
        self.server.disconnect(ConnId(client));
    }

    /// Warns when a client's backlog exceeds its limit. Evicts the client if the backlog then
    /// doubles without first falling back to the limit.
    fn check_backlog(&mut self, number: u64) {
        let queued = self.server.queued(ConnId(number));
        // A client with small rings may fall as far behind as the buffer that it asked for allows.
        let size = self.server.max_msg_size(ConnId(number)).unwrap_or(0) as usize;
        let fits_buffer = self.server.queued_bytes(ConnId(number)) + frame::DEFAULT_BUFFER < size;
        let Some(connection) = self.connections.get_mut(&number) else { return };
        let Client { uuid, pid, .. } = &connection.client;
        if queued <= connection.limit || fits_buffer {
            connection.backlog = 0;
        } else if connection.backlog == 0 {
            base::warning!(
                "Client {uuid} (process {pid}) has a backlog of {queued} messages that it has not \
                 read. It will be disconnected if the backlog doubles"
            );
            connection.backlog = queued;
        } else if connection.backlog >= connection.limit
            && queued >= connection.backlog.saturating_mul(2)
        {
            base::warning!(
                "Evicting client {uuid} (process {pid}) due to backlog of {queued} messages"
            );
            self.disconnect(number);
        }
    }
}

/// Builds an acknowledgement. `tag` is `ack` or `nack`, `function` is the name of upstream's
/// handler, and `status` is a `CrmExit` code.
pub fn acknowledgement(tag: &str, function: &str, status: i32) -> Element {
    Element::new(tag)
        .with("function", function)
        .with("line", line!().to_string())
        .with("status", status.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A client of some release of Pacemaker.
    struct Caller {
        ipc: qb::ipc::Client,
        layout: Layout,
        responses: Inbox,
        events: Inbox,
    }

    impl Caller {
        fn connect(name: &str, layout: Layout) -> Caller {
            let ipc = qb::ipc::Client::connect(name, frame::DEFAULT_BUFFER as u32).unwrap();
            Caller { ipc, layout, responses: Inbox::new(layout), events: Inbox::new(layout) }
        }

        fn call(&mut self, id: i32, message: &Element) -> Frame {
            let text = message.to_text();
            let mut letter = Letter::new(id, flags::CLIENT_RESPONSE, &text);
            for bytes in letter.fit(self.layout, frame::DEFAULT_BUFFER).unwrap() {
                while let Err(error) = self.ipc.send(&[bytes]) {
                    assert_eq!(error.kind(), io::ErrorKind::WouldBlock);
                }
            }
            let mut buffer = Vec::new();
            loop {
                self.ipc.recv(&mut buffer, Some(needs::DEADLINE)).unwrap();
                if let Some(frame) = self.responses.take(&buffer).unwrap() {
                    return frame;
                }
            }
        }

        fn event(&mut self) -> String {
            let mut buffer = Vec::new();
            loop {
                assert!(self.ipc.event(&mut buffer, Some(needs::DEADLINE)).unwrap());
                if let Some(frame) = self.events.take(&buffer).unwrap() {
                    return frame.text;
                }
            }
        }
    }

    /// Echoes each request, and broadcasts it and a short event. Returns when the last client
    /// leaves.
    fn echo(mut service: Service) {
        let lp = qb::mainloop::Loop::new().unwrap();
        lp.add(service.fd(), qb::mainloop::Token(1), qb::mainloop::Interest::READ).unwrap();
        let mut events = Vec::new();
        loop {
            lp.wait(None, &mut events).unwrap();
            while let Some(event) = service.next() {
                match event {
                    Event::Connected(_) => {}
                    Event::Disconnected(_) if service.clients().next().is_none() => return,
                    Event::Disconnected(_) => {}
                    Event::Request(client, request) => match &request.xml {
                        Some(message) => {
                            assert!(service.respond(client, request.id, request.flags, message));
                            let all: Vec<u64> =
                                service.clients().map(|(client, _)| client).collect();
                            assert!(service.event_to(&all, message).is_empty());
                            assert!(service.event_to(&all, &Element::new("short")).is_empty());
                        }
                        None => service.acknowledge(client, &request, "echo", 76),
                    },
                }
            }
        }
    }

    /// Runs [`echo`] for documents of 100 MB, and returns the service's name.
    fn start_echo(test: &str) -> (String, std::thread::JoinHandle<()>) {
        let name = format!("quorate-{test}-{}", std::process::id());
        let mut service = Service::listen(&name).unwrap();
        let id = rustix::process::geteuid().as_raw();
        service.cluster = ClusterIds { uid: id, gid: rustix::process::getegid().as_raw() };
        service.expect_documents(100 << 20);
        (name, std::thread::spawn(move || echo(service)))
    }

    #[test]
    fn a_client_that_splits_gets_small_buffers_and_messages_of_any_length() {
        let (name, server) = start_echo("parts");
        let mut caller = Caller::connect(&name, Layout::Parts);
        let other = qb::ipc::Client::connect_splitting(&name, DOCUMENT_BUFFER as u32);
        caller.ipc = other.unwrap();
        let rings: Vec<u64> = (std::fs::read_dir(base::paths::SHARED_MEMORY.path()).unwrap())
            .filter_map(|folder| std::fs::read_dir(folder.ok()?.path()).ok())
            .flatten()
            .filter_map(Result::ok)
            .filter(|file| file.file_name().to_string_lossy().ends_with(&format!("{name}-data")))
            .filter_map(|file| Some(file.metadata().ok()?.len()))
            .collect();
        assert!(rings.len() >= 3 && rings.iter().all(|ring| *ring <= 192 << 10), "{rings:?}");
        // Longer than the queue of a client may be.
        let long = Element::new("cib").with("text", "long ".repeat(14 << 20));
        assert!(caller.call(1, &long).text == long.to_text());
        assert!(caller.event() == long.to_text());
        drop(caller);
        server.join().unwrap();
    }

    #[test]
    fn clients_of_all_releases_are_served_at_once_with_long_messages() {
        let (name, server) = start_echo("service");
        let mut callers = [Layout::Whole, Layout::Parts].map(|layout| {
            let mut caller = Caller::connect(&name, layout);
            // The server learns the layout from the client's first message.
            caller.call(1, &Element::new("hello"));
            caller
        });
        let text: String = (0..6000).map(|n| format!("line {n} of a long text, ")).collect();
        let long = Element::new("cib").with("text", text);
        for (at, caller) in callers.iter_mut().enumerate() {
            let frame = caller.call(7, &long);
            // 0x200 is the echoed `CLIENT_RESPONSE`; 1 is `COMPRESSED`, for `Layout::Whole` only.
            assert_eq!((frame.id, frame.flags & 0xffff), (7, 0x200 | u32::from(at == 0)));
            assert!(frame.text == long.to_text());
        }
        for caller in &mut callers {
            let got: Vec<String> = std::iter::repeat_with(|| caller.event())
                .skip_while(|text| !text.starts_with("<cib"))
                .take(4)
                .collect();
            let (long, short) = (long.to_text(), "<short/>".to_owned());
            assert!(got == [long.clone(), short.clone(), long, short]);
        }
        // An unreadable request is answered, too.
        for caller in &mut callers {
            let mut letter = Letter::new(9, flags::CLIENT_RESPONSE, "<a");
            let mut bad = letter.fit(caller.layout, 1000).unwrap()[0].clone();
            // Replace the text after the header with invalid UTF-8.
            bad.splice(40..42, *b"\xff\xff");
            caller.ipc.send(&[&bad]).unwrap();
            let mut buffer = Vec::new();
            caller.ipc.recv(&mut buffer, Some(needs::DEADLINE)).unwrap();
            let answer = caller.responses.take(&buffer).unwrap().unwrap();
            assert!(answer.id == 9 && answer.text.contains("status=\"76\""), "{answer:?}");
        }
        drop(callers);
        server.join().unwrap();
    }

    #[test]
    fn uuids_have_their_form_and_differ() {
        let (a, b) = (uuid(), uuid());
        assert_ne!(a, b);
        let parts: Vec<usize> = a.split('-').map(str::len).collect();
        assert_eq!(parts, [8, 4, 4, 4, 12]);
        assert_eq!(a.as_bytes()[14], b'4');
    }

    #[test]
    fn acknowledgements_carry_a_status() {
        let ack = acknowledgement("ack", "f", 112);
        assert_eq!((ack.name(), ack.get("status")), ("ack", Some("112")));
    }
}
