//! `quorate witness run`: the sockets and files around [`witness::server::Server`].

mod disk;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Write as _};
use std::net::{IpAddr, TcpListener};
use std::os::unix::fs::DirBuilderExt as _;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use base::Time;
use base::os_error::with_remedy;
use base::paths::{RUN, WITNESS_STATE};
use qb::mainloop::now;
use ring::rand::{SystemRandom, generate};
use rustix::event::{PollFd, PollFlags};
use serde::{Deserialize, Serialize};
use witness::lease::Lease;
use witness::server::{ClusterId, Id, Input, Output, Server};
use witness::wire::{Denial, Fault, Kind, Message, Tls};

use self::disk::Disk;
use crate::stream::{self, Stream};
use pairing::code::{Fingerprint, JoinCode, Secret};
use pairing::frame;
use pairing::tls::{self, Identity};

const CODE_LIFETIME: Duration = Duration::from_secs(600);
/// Beyond this many connections without a session, the host with the most loses its oldest.
const GREETINGS_MAX: usize = 128;
/// How long the daemon and `quorate witness` wait for each other.
pub const CONTROL_TIMEOUT: Duration = Duration::from_secs(1);

/// What `quorate witness` asks the daemon.
#[derive(Serialize, Deserialize)]
pub enum Request {
    Code,
    Status,
    /// The name or id of a cluster.
    Forget(String),
}

/// The daemon's answer to a [`Request`].
#[derive(Serialize, Deserialize)]
pub enum Reply {
    /// There is no code without TLS.
    Code {
        code: Option<String>,
        port: u16,
    },
    Status(Vec<Cluster>),
    Forgotten,
    LeaseForgotten,
    Failed(String),
}

/// A cluster in `quorate witness status`. The fields are those of its JSON.
#[derive(Serialize, Deserialize)]
pub struct Cluster {
    pub name: String,
    /// `None` for a cluster without TLS.
    pub id: Option<String>,
    pub clients: Vec<ClientStatus>,
    /// The members of the partition that got the vote last.
    #[serde(default)]
    pub holders: Vec<u32>,
    /// Those of them that have not received the configuration yet.
    #[serde(default)]
    pub newcomers: Vec<u32>,
    /// Why the witness cannot pass the vote on.
    #[serde(default)]
    pub hindrance: Option<String>,
}

/// A node that is connected to the witness.
#[derive(Serialize, Deserialize)]
pub struct ClientStatus {
    pub node: u32,
    pub members: Vec<u32>,
    /// `None` while the witness decides.
    pub has_vote: Option<bool>,
    /// Why it does not have the vote.
    pub reason: Option<String>,
}

/// Everything that survives a restart.
#[derive(Clone, Serialize, Deserialize)]
struct State {
    identity: Identity,
    /// The names of the enrolled clusters, by the fingerprint of their certificate.
    clusters: BTreeMap<String, String>,
    #[serde(default)]
    leases: Vec<(ClusterId, Lease)>,
}

impl State {
    fn path() -> PathBuf {
        WITNESS_STATE.path().join("state.json")
    }

    /// Only a new witness needs a disk that works.
    fn open() -> Result<(State, Disk), String> {
        let read = fs::read(State::path()).and_then(|bytes| Ok(serde_json::from_slice(&bytes)?));
        let is_new = read.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::NotFound);
        let state = if is_new {
            State {
                identity: Identity::generate().map_err(|error| error.to_string())?,
                clusters: BTreeMap::new(),
                leases: Vec::new(),
            }
        } else {
            read.map_err(|error| {
                format!("cannot read {}: {}", State::path().display(), with_remedy(&error))
            })?
        };
        let mut disk = Disk::new(State::path(), state.bytes()?);
        Ok((if is_new { state.saved(&mut disk)? } else { state }, disk))
    }

    fn bytes(&self) -> Result<Vec<u8>, String> {
        serde_json::to_vec(self).map_err(|error| error.to_string())
    }

    fn with_lease(&self, cluster: &ClusterId, lease: Option<Lease>) -> State {
        let mut state = self.clone();
        state.leases.retain(|(other, _)| other != cluster);
        state.leases.extend(lease.map(|lease| (cluster.clone(), lease)));
        state
    }

    fn saved(self, disk: &mut Disk) -> Result<State, String> {
        disk.save(self.bytes()?).map_err(|error| {
            format!("cannot write {}: {}", State::path().display(), with_remedy(&error))
        })?;
        Ok(self)
    }
}

/// The first needs no disk. The second serves users who cannot create it, and earlier releases.
pub fn control_sockets() -> [PathBuf; 2] {
    [RUN.path().join("quorate-witness/socket"), WITNESS_STATE.path().join("socket")]
}

fn listen_for_commands() -> io::Result<UnixListener> {
    let [first, second] = control_sockets();
    // An earlier run may have left them.
    let _ = (fs::remove_file(&first), fs::remove_file(&second));
    let folder = first.parent().map_or(Ok(()), create_folder);
    folder.and_then(|()| UnixListener::bind(&first)).or_else(|_| UnixListener::bind(second))
}

fn create_folder(path: &Path) -> io::Result<()> {
    fs::DirBuilder::new().recursive(true).mode(0o700).create(path)
}

/// Unlike `eprintln!`, it survives a log on a full disk.
fn log(line: &str) {
    let _ = writeln!(io::stderr(), "{}", base::text::escape_for_terminal(line));
}

struct Daemon {
    server: Server,
    state: State,
    disk: Disk,
    /// The disk's failure that the core and the log have.
    failure: Option<String>,
    port: u16,
    /// `None` without TLS.
    tls: Option<Arc<rustls::ServerConfig>>,
    connections: BTreeMap<Id, (IpAddr, Stream)>,
    last_id: Id,
    /// The unused codes, and when they expire.
    codes: Vec<(Secret, Time)>,
}

/// Serves the clusters. Returns only if it cannot start.
pub fn run(port: u16, tls: Tls) -> Result<(), String> {
    let in_folder = |error| format!("cannot use {WITNESS_STATE}: {}", with_remedy(&error));
    create_folder(WITNESS_STATE.path()).map_err(in_folder)?;
    let lock = File::open(WITNESS_STATE.path()).map_err(in_folder)?;
    lock.try_lock().map_err(|_| "a witness is already running on this host")?;
    let (state, disk) = State::open()?;
    let listener = base::listen::everywhere(port)
        .and_then(|listener| listener.set_nonblocking(true).map(|()| listener))
        .map_err(|error| format!("cannot listen on TCP port {port}: {}", with_remedy(&error)))?;
    let control = listen_for_commands().map_err(in_folder)?;
    let mut server = Server::new(tls);
    state.leases.iter().cloned().for_each(|(cluster, lease)| server.restore(cluster, lease));
    let mut daemon = Daemon {
        server,
        tls: (tls != Tls::Off)
            .then(|| tls::server_for_any_client(&state.identity))
            .transpose()
            .map_err(|error| error.to_string())?,
        state,
        disk,
        failure: None,
        port,
        connections: BTreeMap::new(),
        last_id: 0,
        codes: Vec::new(),
    };
    daemon.check_disk();
    base::systemd::notify_ready();
    loop {
        let mut fds =
            vec![PollFd::new(&listener, PollFlags::IN), PollFd::new(&control, PollFlags::IN)];
        fds.extend(daemon.connections.values().map(|(_, stream)| stream.poll_fd()));
        let limit = daemon.server.next_deadline().map_or(Duration::MAX, |at| at.since(now()));
        stream::wait(&mut fds, Some(limit.min(disk::RETRY_DELAY)));
        let is_ready: Vec<bool> = fds.iter().map(|fd| !fd.revents().is_empty()).collect();
        daemon.check_disk();
        let ready =
            daemon.connections.keys().zip(&is_ready[2..]).filter(|(_, is_ready)| **is_ready);
        for id in Vec::from_iter(ready.map(|(id, _)| *id)) {
            daemon.receive(id);
        }
        if is_ready[0] {
            daemon.accept(&listener);
        }
        if is_ready[1]
            && let Err(error) = control.accept().and_then(|(it, _)| daemon.control(it))
        {
            log(&format!("cannot answer `quorate witness`: {error}"));
        }
        daemon.server.handle_timeout(now());
        daemon.perform();
    }
}

impl Daemon {
    fn check_disk(&mut self) {
        self.disk.check(now());
        if self.failure.as_deref() == self.disk.failure() {
            return;
        }
        self.failure = self.disk.failure().map(str::to_owned);
        let path = State::path();
        log(&match &self.failure {
            Some(error) => format!(
                "cannot write {}: {error}. No new partition gets the vote until that is repaired",
                path.display()
            ),
            None => format!("{} can be written again", path.display()),
        });
        self.server.handle_input(now(), Input::DiskFailure(self.failure.clone()));
    }

    fn accept(&mut self, listener: &TcpListener) {
        let Ok((stream, peer)) =
            listener.accept().and_then(|(it, peer)| Ok((Stream::new(it)?, peer)))
        else {
            #[expect(
                clippy::disallowed_methods,
                reason = "without a free descriptor, the listener stays readable"
            )]
            return std::thread::sleep(Duration::from_millis(1));
        };
        self.last_id += 1;
        self.connections.insert(self.last_id, (peer.ip().to_canonical(), stream));
        self.server.handle_input(now(), Input::Connected(self.last_id));
        let mut greetings: BTreeMap<IpAddr, Vec<Id>> = BTreeMap::new();
        for (id, (ip, _)) in
            self.connections.iter().filter(|(id, _)| !self.server.has_session(**id))
        {
            greetings.entry(*ip).or_default().push(*id);
        }
        let most = greetings.values().max_by_key(|ids| (ids.len(), std::cmp::Reverse(ids[0])));
        if let Some(ids) = most.filter(|_| greetings.values().flatten().count() > GREETINGS_MAX) {
            self.close(ids[0]);
        }
    }

    fn close(&mut self, id: Id) {
        self.connections.remove(&id);
        self.server.handle_input(now(), Input::Closed(id));
    }

    fn receive(&mut self, id: Id) {
        let mut is_open = self.connections.get_mut(&id).is_some_and(|it| it.1.transfer().is_ok());
        while is_open
            && let Some((_, stream)) = self.connections.get_mut(&id)
            && let Some(message) = stream.next_message()
        {
            let peer = stream.peer();
            is_open = message != Err(Fault::TooLong);
            match message {
                Ok(request) if request.kind == Kind::Enrol => {
                    let fault = Some(self.enrol(id, peer, &request).err().unwrap_or(Fault::None));
                    self.send(
                        id,
                        &Message { fault, ..Message::new(Kind::Enrolled, request.number) },
                    );
                }
                message => {
                    let peer = peer.map(|it| it.to_string());
                    if let Some(peer) = peer.filter(|it| self.state.clusters.contains_key(it)) {
                        self.server.handle_input(now(), Input::Authenticated(id, peer));
                    }
                    self.server.handle_input(now(), Input::Message(id, message.map(Box::new)));
                    self.perform();
                }
            }
        }
        if !is_open {
            self.close(id);
        }
    }

    fn send(&mut self, id: Id, message: &Message) {
        if self.connections.get_mut(&id).is_some_and(|(_, stream)| stream.send(message).is_err()) {
            self.close(id);
        }
    }

    fn perform(&mut self) {
        while let Some(output) = self.server.poll_output() {
            match output {
                Output::Send(id, message) => self.send(id, &message),
                Output::Close(id) => drop(self.connections.remove(&id)),
                Output::Log(line) => log(&line),
                Output::Store(cluster, lease) => {
                    let saved = self.state.with_lease(&cluster, Some(lease)).saved(&mut self.disk);
                    let saved = saved.map(|state| self.state = state);
                    self.server.handle_input(now(), Input::Stored(cluster, saved.is_ok()));
                }
                Output::StartTls(id) => {
                    let tls =
                        self.tls.clone().and_then(|it| rustls::ServerConnection::new(it).ok());
                    let both = self.connections.get_mut(&id).zip(tls);
                    if both.is_none_or(|((_, stream), tls)| stream.start_tls(tls).is_err()) {
                        self.close(id);
                    }
                }
            }
        }
    }

    fn enrol(&mut self, id: Id, peer: Option<Fingerprint>, request: &Message) -> Result<(), Fault> {
        let peer = peer.ok_or(Fault::TlsRequired)?;
        let name = self.server.name_of(id).ok_or(Fault::PreinitRequired)?;
        let secret = Secret::new(request.secret.ok_or(Fault::MissingOption)?.to_be_bytes());
        self.codes.retain(|(_, until)| now() < *until);
        let code = self.codes.iter().position(|(it, _)| it.matches(&secret));
        self.codes.remove(code.ok_or(Fault::InvalidCode)?);
        let cluster = (name.to_owned(), Some(peer.to_string()));
        let mut state = self.state.with_lease(&cluster, Some(Lease::default()));
        state.clusters.insert(peer.to_string(), name.to_owned());
        self.state = state.saved(&mut self.disk).map_err(|why| {
            log(&why.to_string());
            Fault::Internal
        })?;
        log(&format!("the cluster {name} is enrolled"));
        self.server.restore(cluster, Lease::default());
        Ok(())
    }

    /// Only root and the daemon's user can reach the socket.
    fn control(&mut self, mut socket: UnixStream) -> io::Result<()> {
        socket.set_read_timeout(Some(CONTROL_TIMEOUT))?;
        socket.set_write_timeout(Some(CONTROL_TIMEOUT))?;
        let reply = match frame::receive(&mut socket, frame::REQUEST_MAX)? {
            Request::Code => self.new_code(),
            Request::Status => Ok(Reply::Status(self.status())),
            Request::Forget(word) => self.forget(&word),
        };
        frame::send(&mut socket, &reply.unwrap_or_else(Reply::Failed))
    }

    fn new_code(&mut self) -> Result<Reply, String> {
        let random = generate(&SystemRandom::new()).map_err(|_| "the kernel has no random data")?;
        let (fingerprint, secret) =
            (self.state.identity.fingerprint(), Secret::new(random.expose()));
        self.codes.push((secret, now() + CODE_LIFETIME));
        let code = self.tls.as_ref().map(|_| JoinCode { fingerprint, secret }.to_string());
        Ok(Reply::Code { code, port: self.port })
    }

    fn status(&self) -> Vec<Cluster> {
        let enrolled = self.state.clusters.iter();
        let mut all: BTreeMap<_, Vec<_>> =
            enrolled.map(|(id, name)| ((name.clone(), Some(id.clone())), Vec::new())).collect();
        let leases = BTreeMap::from_iter(self.server.leases());
        all.extend(leases.keys().map(|cluster| ((*cluster).clone(), Vec::new())));
        for it in self.server.status() {
            let removed = it.is_removed.then_some("the other nodes no longer list it");
            let reason = removed.or(it.denial.map(Denial::explanation)).map(str::to_owned);
            let client =
                ClientStatus { node: it.node, members: it.members, has_vote: it.has_vote, reason };
            all.entry((it.cluster, it.certificate)).or_default().push(client);
        }
        let cluster = |(key, clients): (ClusterId, _)| {
            let lease = leases.get(&key).copied().cloned().unwrap_or_default();
            let [holders, newcomers] = [lease.members, lease.newcomers].map(Vec::from_iter);
            let hindrance = self.server.hindrance(now(), &key).map(|it| it.to_string());
            Cluster { name: key.0, id: key.1, clients, holders, newcomers, hindrance }
        };
        all.into_iter().map(cluster).collect()
    }

    /// A cluster without TLS is not enrolled, and loses only its lease.
    fn forget(&mut self, word: &str) -> Result<Reply, String> {
        let mut state = self.state.clone();
        let removed = state.clusters.extract_if(.., |id, name| id == word || name == word);
        let mut found = Vec::from_iter(removed.map(|(id, _)| Some(id)));
        if found.is_empty() && state.leases.iter().any(|(it, _)| *it == (word.to_owned(), None)) {
            found.push(None);
        }
        let [gone] = <[_; 1]>::try_from(found).map_err(|all| {
            format!(
                "{} enrolled clusters have the name or id `{word}`; `quorate witness status` lists \
                 the ids",
                all.len()
            )
        })?;
        // A renamed cluster has a lease under each name.
        let leases = Vec::from_iter(
            state
                .leases
                .extract_if(.., |((name, id), _)| *id == gone && (id.is_some() || name == word)),
        );
        self.state = state.saved(&mut self.disk)?;
        leases.iter().for_each(|(cluster, _)| self.server.forget(cluster));
        let Some(gone) = gone else { return Ok(Reply::LeaseForgotten) };
        let is_gone = |stream: &Stream| stream.peer().is_some_and(|it| it.to_string() == gone);
        let ids = self.connections.iter().filter(|(_, (_, it))| is_gone(it)).map(|(id, _)| *id);
        Vec::from_iter(ids).into_iter().for_each(|id| self.close(id));
        Ok(Reply::Forgotten)
    }
}
