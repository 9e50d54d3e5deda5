//! The sockets and threads around [`crate::join_server::JoinServer`]. `quorate-join.service` runs
//! this while a join code is valid, as the internal subcommand `quorate cluster door`.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::io::Write as _;
use std::net::{IpAddr, Shutdown, TcpListener, TcpStream};
use std::ops::ControlFlow::{Break, Continue};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::time::{Duration, Instant};

use base::Time;
use corosync_conf::file;
use corosync_conf::host::Host as _;
use corosync_conf::machine::Machine;
use member::Error;
use member::job::JobId;
use ring::rand::{SecureRandom, SystemRandom};
use rustls::{ServerConfig, ServerConnection, StreamOwned};

use crate::join_lock::{self, JoinLock};
use crate::join_server::{ConnectionId, Input, JoinServer, Output, Plan, Rejection};
use crate::message::{Address, Files, JoinRequest, Reply, Request, Role};
use crate::reaction::{Follower, Reaction};
use crate::{admission, layout, machine, remote};
use pairing::code::{Fingerprint, JoinCode, Secret};
use pairing::frame::{self, REQUEST_MAX};
use pairing::tls;

/// The TCP port. It has the same number as the ring's UDP port.
pub(crate) const PORT: u16 = 5405;
/// This file passes the first join code to the command that started the service.
pub(crate) use base::paths::JOIN_CODE as CODE_FILE;
/// This file exists during a join and contains the joining host's name.
pub(crate) use base::paths::JOIN_PENDING_NODE as PENDING_FILE;
const CONNECTIONS_MAX: usize = 16;
/// How long a client may take to send its first request.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(15);
/// Read timeout after the first request. Longer than the state machine's own timeouts.
const IDLE_TIMEOUT: Duration = Duration::from_secs(300);

/// Sent from the connection threads to the main thread.
enum ConnectionEvent {
    Opened(ConnectionId, TcpStream),
    Request(ConnectionId, IpAddr, Request, Sender<Reply>),
    Closed(ConnectionId),
}

struct JoinListener {
    server: JoinServer,
    fingerprint: Fingerprint,
    started: Instant,
    /// The job that adds the pending host.
    job: Option<JobId>,
    /// The forecast for the pending host, if it has asked for one.
    reaction: Option<Reaction>,
    /// Reads the events since the cluster began to add the pending host.
    follower: Option<Follower>,
    /// Held from a host's first request until its last reply is sent.
    lock: Option<JoinLock>,
    /// The connections that have not sent a request yet, and when each was opened.
    handshaking: BTreeMap<ConnectionId, (TcpStream, Instant)>,
    /// For each unanswered request, the channel to its connection's thread.
    replies: BTreeMap<ConnectionId, Sender<Reply>>,
}

/// Serves until the join code has expired or is invalidated.
pub(crate) fn run() -> Result<(), Error> {
    let (config, fingerprint) = tls::server().map_err(Error::refused)?;
    let listener = base::listen::everywhere(PORT).map_err(|error| {
        Error::Refused(format!(
            "cannot listen on TCP port {PORT}: {error}. Stop the program that `ss -tlnp` shows on \
             that port, then run `quorate cluster code`"
        ))
    })?;
    let mut join_listener = JoinListener {
        server: JoinServer::default(),
        fingerprint,
        started: Instant::now(),
        job: None,
        reaction: None,
        follower: None,
        lock: None,
        handshaking: BTreeMap::new(),
        replies: BTreeMap::new(),
    };
    let code = join_listener.new_code()?;
    write_code(&code.to_string())
        .map_err(|error| Error::Refused(format!("{CODE_FILE}: {error}")))?;
    let (events, receiver) = channel();
    std::thread::spawn(move || accept(&listener, &config, &events));
    base::systemd::notify_ready();
    join_listener.serve(&receiver)
}

fn write_code(code: &str) -> std::io::Result<()> {
    use std::os::unix::fs::OpenOptionsExt as _;
    let mut options = std::fs::OpenOptions::new();
    options.write(true).create(true).truncate(true).mode(0o600);
    options.open(&CODE_FILE)?.write_all(code.as_bytes())
}

fn accept(listener: &TcpListener, config: &Arc<ServerConfig>, events: &Sender<ConnectionEvent>) {
    // Each connection thread holds a clone, so the reference count limits the connections.
    let count = Arc::new(());
    for conn in 0.. {
        // Without a free descriptor, this waits for connections to close.
        let accept = || listener.accept().map_or_else(Continue, Break);
        let Ok((stream, _)) =
            programs::wait::until(Duration::MAX, Duration::from_millis(100), accept)
        else {
            return;
        };
        if Arc::strong_count(&count) > CONNECTIONS_MAX {
            continue;
        }
        let Ok(copy) = stream.try_clone() else { continue };
        if events.send(ConnectionEvent::Opened(conn, copy)).is_err() {
            return;
        }
        let (config, events, held) = (Arc::clone(config), events.clone(), Arc::clone(&count));
        std::thread::spawn(move || {
            let _held = held;
            // An error only ends this connection.
            let _ = serve_connection(conn, stream, config, &events);
            let _ = events.send(ConnectionEvent::Closed(conn));
        });
    }
}

fn serve_connection(
    conn: ConnectionId,
    stream: TcpStream,
    config: Arc<ServerConfig>,
    events: &Sender<ConnectionEvent>,
) -> Result<(), Box<dyn std::error::Error>> {
    let from = stream.peer_addr()?.ip().to_canonical();
    stream.set_read_timeout(Some(IDLE_TIMEOUT))?;
    stream.set_write_timeout(Some(HANDSHAKE_TIMEOUT))?;
    let mut stream = StreamOwned::new(ServerConnection::new(config)?, stream);
    loop {
        let request = frame::receive(&mut stream, REQUEST_MAX)?;
        let (reply, reply_receiver) = channel();
        events.send(ConnectionEvent::Request(conn, from, request, reply))?;
        let reply = reply_receiver.recv()?;
        frame::send(&mut stream, &reply)?;
        if !matches!(reply, Reply::Offer(_) | Reply::Start) {
            stream.conn.send_close_notify();
            stream.flush()?;
            return Ok(());
        }
    }
}

impl JoinListener {
    fn now(&self) -> Time {
        Time::ZERO + self.started.elapsed()
    }

    fn feed(&mut self, input: Input<'_>) {
        self.server.handle_input(self.now(), input);
    }

    fn new_code(&mut self) -> Result<JoinCode, Error> {
        let mut random = [0; 8];
        SystemRandom::new()
            .fill(&mut random)
            .map_err(|_| {
                "cannot generate a join code: the kernel returned no random data. Check that \
             getrandom(2) is permitted"
            })
            .map_err(Error::refused)?;
        let secret = Secret::new(random);
        self.feed(Input::NewCode(secret));
        Ok(JoinCode { fingerprint: self.fingerprint, secret })
    }

    fn serve(&mut self, receiver: &Receiver<ConnectionEvent>) -> Result<(), Error> {
        loop {
            let event = receiver.recv_timeout(Duration::from_secs(1));
            let is_request = matches!(event, Ok(ConnectionEvent::Request(..)));
            match event {
                Ok(ConnectionEvent::Opened(conn, stream)) => {
                    self.handshaking.insert(conn, (stream, Instant::now()));
                }
                Ok(ConnectionEvent::Request(conn, from, request, reply)) => {
                    self.handshaking.remove(&conn);
                    // Otherwise the connection is closed, and the host retries.
                    if self.prevent_restart() {
                        self.replies.insert(conn, reply);
                        self.on_request(conn, from, request);
                    }
                }
                Ok(ConnectionEvent::Closed(conn)) => {
                    self.handshaking.remove(&conn);
                    self.replies.remove(&conn);
                    self.feed(Input::Disconnected(conn));
                }
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => {
                    return Err(Error::unknown(
                        "the join server stopped because its listener thread exited. This is a \
                         bug; please report it. `quorate cluster code` starts the server again",
                    ));
                }
            }
            let is_expired = |since: &Instant| since.elapsed() > HANDSHAKE_TIMEOUT;
            for (stream, _) in self.handshaking.values().filter(|(_, since)| is_expired(since)) {
                // The connection may already be closed.
                let _ = stream.shutdown(Shutdown::Both);
            }
            self.handshaking.retain(|_, (_, since)| !is_expired(since));
            let mut should_exit = self.perform()?;
            self.update_pending_file();
            self.server.handle_timeout(self.now());
            should_exit |= self.perform()?;
            if !is_request && self.server.pending_name().is_none() {
                self.lock = None;
            }
            if should_exit {
                // A connection's thread reports when it has sent the last reply.
                let _ = receiver.recv_timeout(Duration::from_millis(500));
                return Ok(());
            }
        }
    }

    fn on_request(&mut self, conn: ConnectionId, from: IpAddr, request: Request) {
        let predicted = Cell::new(None);
        let plan = |joiner: &JoinRequest, role, from| {
            let mut plan = plan(joiner, role, from)?;
            let reaction = admission::reaction(joiner, role, from, &plan.files.conf)?;
            plan.reaction = reaction.iter().flat_map(Reaction::lines).collect();
            predicted.set(Some(reaction));
            Ok(plan)
        };
        self.feed(Input::Request { conn, from, request, plan: &plan });
        // The server plans only while no other host is pending.
        if let Some(reaction) = predicted.take() {
            self.reaction = reaction;
        }
    }

    fn begin_to_follow(&mut self) {
        self.follower = self.reaction.take().map(|it| it.begin());
    }

    /// Returns `false` if `quorate cluster code` is already restarting the server.
    fn prevent_restart(&mut self) -> bool {
        if self.lock.is_none() {
            // A single join also works without the lock.
            let Ok(lock) = JoinLock::take(&join_lock::path()) else { return true };
            self.lock = lock;
        }
        self.lock.is_some()
    }

    /// Lets `quorate cluster code` name the host that it waits for.
    fn update_pending_file(&self) {
        // Best effort: joining also works without the name.
        let _ = match self.server.pending_name() {
            Some(name) => std::fs::write(&PENDING_FILE, name),
            None => std::fs::remove_file(&PENDING_FILE),
        };
    }

    fn reply(&mut self, conn: ConnectionId, reply: Reply) {
        if let Some(to) = self.replies.remove(&conn) {
            // If the connection is closed, its thread reports that.
            let _ = to.send(reply);
        }
    }

    /// Carries out the pending outputs. Returns whether the server should exit.
    fn perform(&mut self) -> Result<bool, Error> {
        let mut should_exit = false;
        while let Some(output) = self.server.poll_output() {
            match output {
                Output::Reply(conn, reply) => self.reply(conn, reply),
                Output::AddNode { name, old, new } => {
                    self.begin_to_follow();
                    let result = admission::add(&old, &new).map(|job| self.job = Some(job));
                    if result.is_ok() {
                        eprintln!("added {name} to corosync.conf");
                    }
                    self.feed(Input::NodeAdded(result));
                }
                Output::ConnectRemote(name, address) => {
                    self.begin_to_follow();
                    self.feed(Input::RemoteConnected(
                        remote::connect(&name, address).map_err(String::from),
                    ));
                }
                Output::RemoveNode(name, conn) => {
                    let text = match admission::take_back(self.job.take(), &name) {
                        Ok(()) => format!(
                            "{name} did not finish joining and was removed again; the cluster is \
                             unchanged"
                        ),
                        Err(reason) => format!(
                            "{name} did not finish joining, but is still in corosync.conf: \
                             {reason}. Run `quorate cluster remove {name}` on a cluster node"
                        ),
                    };
                    eprintln!("{text}");
                    if let Some(conn) = conn {
                        self.reply(conn, Reply::Refused(text));
                    }
                }
                Output::Welcome(conn) => {
                    // The next host waits meanwhile, so its actions do not count as these.
                    let report = self.follower.take().map(Follower::finish);
                    let next = self.new_code().map_err(Error::after_change)?.to_string();
                    self.reply(conn, Reply::Welcome { next, report });
                }
                Output::Log(text) => eprintln!("{}", base::text::escape_for_terminal(&text)),
                Output::Close => should_exit = true,
            }
        }
        Ok(should_exit)
    }
}

/// Computes the files for a joining host.
fn plan(joiner: &JoinRequest, role: Role, from: IpAddr) -> Result<Plan, Rejection> {
    if role == Role::Remote {
        let files = machine::files_for_remote().map_err(|why| Rejection::Refused(why.into()))?;
        return Ok(Plan { old: Vec::new(), files, reaction: Vec::new() });
    }
    admission::check_free(&joiner.name)?;
    plan_node(joiner, from).map_err(|why| Rejection::Refused(why.into()))
}

fn plan_node(joiner: &JoinRequest, from: IpAddr) -> Result<Plan, Error> {
    let files = machine::files()?;
    if files.qdevice.is_some() && !joiner.sets_up_qdevice {
        return Err(Error::refused(
            "the cluster uses corosync-qdevice, which the joining host's release does not \
                    set up. Update Quorate there; nothing was changed",
        ));
    }
    let addresses: Vec<Address> = machine::addresses().iter().map(Address::from).collect();
    let resolve = |name: &str| Machine.resolve(name).first().copied();
    let here = layout::LocalNode { addresses: &addresses, resolve: &resolve };
    let old = file::read().map_err(Error::refused)?;
    let conf = layout::with_node(&old, &here, joiner, from).map_err(Error::refused)?;
    Ok(Plan { old, files: Files { conf, ..files }, reaction: Vec::new() })
}
