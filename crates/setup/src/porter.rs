//! `quorate cluster door`: lets machines in. The shell of [`crate::door::Door`];
//! `quorate-join.service` runs it for as long as a code is good.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::time::{Duration, Instant};

use base::Time;
use corosync::daemon::Machine;
use corosync_conf::file;
use corosync_conf::host::Host as _;
use ring::rand::{SecureRandom, SystemRandom};
use rustls::{ServerConfig, ServerConnection, StreamOwned};

use crate::code::{Fingerprint, JoinCode, Secret};
use crate::door::{Caller, Deed, Door, Input, Obstacle, Plan, STARTING};
use crate::group::Group;
use crate::message::{self, Address, Answer, Files, Joiner, QUESTION_MAX, Question, Role};
use crate::{layout, machine, remote, remove, tls};

/// The TCP port; the ring has the same number of UDP.
pub(crate) const PORT: u16 = 5405;
/// Where the first code lies for who started the service.
pub(crate) use base::paths::JOIN_CODE as CODE_FILE;
/// Is there while a machine is coming in, with its name.
pub(crate) use base::paths::JOIN_GUEST as GUEST_FILE;
/// Strangers may be so many.
const CALLERS_MAX: usize = 16;
/// How long one may take to say what it wants.
const SHYNESS: Duration = Duration::from_secs(15);
/// How long an invited one may be silent; the door's own patience ends before.
const SILENCE: Duration = Duration::from_secs(300);

/// What a connection's thread tells.
enum Call {
    Came(Caller, TcpStream),
    Asked(Caller, IpAddr, Question, Sender<Answer>),
    Gone(Caller),
}

struct Porter {
    door: Door,
    fingerprint: Fingerprint,
    zero: Instant,
    waiting: BTreeMap<Caller, (TcpStream, Instant)>,
    answers: BTreeMap<Caller, Sender<Answer>>,
}

/// Serves until nobody can come in any more.
///
/// # Errors
/// Why it cannot.
pub(crate) fn run() -> Result<(), String> {
    let (config, fingerprint) = tls::server()?;
    let any: [IpAddr; 2] = [Ipv6Addr::UNSPECIFIED.into(), Ipv4Addr::UNSPECIFIED.into()];
    let any = any.map(|ip| SocketAddr::new(ip, PORT));
    let listener =
        TcpListener::bind(&any[..]).map_err(|error| format!("TCP port {PORT}: {error}"))?;
    let mut porter = Porter {
        door: Door::default(),
        fingerprint,
        zero: Instant::now(),
        waiting: BTreeMap::new(),
        answers: BTreeMap::new(),
    };
    let code = porter.new_code()?;
    write_code(&code.to_string()).map_err(|error| format!("{CODE_FILE}: {error}"))?;
    let (calls, heard) = channel();
    std::thread::spawn(move || accept(&listener, &config, &calls));
    corosync::daemon::notify_ready();
    porter.serve(&heard)
}

fn write_code(code: &str) -> std::io::Result<()> {
    use std::os::unix::fs::OpenOptionsExt as _;
    let mut options = std::fs::OpenOptions::new();
    options.write(true).create(true).truncate(true).mode(0o600);
    options.open(&CODE_FILE)?.write_all(code.as_bytes())
}

fn accept(listener: &TcpListener, config: &Arc<ServerConfig>, calls: &Sender<Call>) {
    let count = Arc::new(());
    for (caller, stream) in (0..).zip(listener.incoming()) {
        let Ok(stream) = stream else {
            // Out of descriptors: some will be free soon.
            std::thread::sleep(Duration::from_millis(100));
            continue;
        };
        if Arc::strong_count(&count) > CALLERS_MAX {
            continue;
        }
        let Ok(copy) = stream.try_clone() else { continue };
        if calls.send(Call::Came(caller, copy)).is_err() {
            return;
        }
        let (config, calls, held) = (Arc::clone(config), calls.clone(), Arc::clone(&count));
        std::thread::spawn(move || {
            let _held = held;
            // What strangers do wrong ends their connection, and nothing else.
            let _ = converse(caller, stream, config, &calls);
            let _ = calls.send(Call::Gone(caller));
        });
    }
}

fn converse(
    caller: Caller,
    stream: TcpStream,
    config: Arc<ServerConfig>,
    calls: &Sender<Call>,
) -> Result<(), Box<dyn std::error::Error>> {
    let from = stream.peer_addr()?.ip().to_canonical();
    stream.set_read_timeout(Some(SILENCE))?;
    stream.set_write_timeout(Some(SHYNESS))?;
    let mut stream = StreamOwned::new(ServerConnection::new(config)?, stream);
    loop {
        let question = message::receive(&mut stream, QUESTION_MAX)?;
        let (answer, answered) = channel();
        calls.send(Call::Asked(caller, from, question, answer))?;
        let answer = answered.recv()?;
        message::send(&mut stream, &answer)?;
        if !matches!(answer, Answer::Take(_) | Answer::Start) {
            stream.conn.send_close_notify();
            stream.flush()?;
            return Ok(());
        }
    }
}

impl Porter {
    fn now(&self) -> Time {
        Time::ZERO + self.zero.elapsed()
    }

    fn feed(&mut self, input: Input<'_>) {
        self.door.handle_input(self.now(), input);
    }

    fn new_code(&mut self) -> Result<JoinCode, String> {
        let mut random = [0; 8];
        SystemRandom::new().fill(&mut random).map_err(|_| "the system has no random numbers")?;
        let secret = Secret::new(random);
        self.feed(Input::NewCode(secret));
        Ok(JoinCode { fingerprint: self.fingerprint, secret })
    }

    fn serve(&mut self, heard: &Receiver<Call>) -> Result<(), String> {
        loop {
            match heard.recv_timeout(Duration::from_secs(1)) {
                Ok(Call::Came(caller, stream)) => {
                    self.waiting.insert(caller, (stream, Instant::now()));
                }
                Ok(Call::Asked(caller, from, question, answer)) => {
                    self.waiting.remove(&caller);
                    self.answers.insert(caller, answer);
                    self.feed(Input::Request { caller, from, question, plan: &plan });
                }
                Ok(Call::Gone(caller)) => {
                    self.waiting.remove(&caller);
                    self.answers.remove(&caller);
                    self.feed(Input::Disconnected(caller));
                }
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return Err("nobody listens".into()),
            }
            let late = |since: &Instant| since.elapsed() > SHYNESS;
            for (stream, _) in self.waiting.values().filter(|(_, since)| late(since)) {
                // It may be gone already.
                let _ = stream.shutdown(Shutdown::Both);
            }
            self.waiting.retain(|_, (_, since)| !late(since));
            let mut closed = self.perform()?;
            self.show_guest();
            self.door.handle_timeout(self.now());
            closed |= self.perform()?;
            if closed {
                // Whoever was answered last should hear it.
                std::thread::sleep(Duration::from_millis(500));
                return Ok(());
            }
        }
    }

    /// For who wants a new code: that would end the conversation.
    fn show_guest(&self) {
        // Without the file a guest is only less safe.
        let _ = match self.door.guest() {
            Some(name) => std::fs::write(&GUEST_FILE, name),
            None => std::fs::remove_file(&GUEST_FILE),
        };
    }

    fn answer(&mut self, caller: Caller, answer: Answer) {
        if let Some(to) = self.answers.remove(&caller) {
            // It may be gone; its thread tells.
            let _ = to.send(answer);
        }
    }

    /// Whether the door is closed now.
    fn perform(&mut self) -> Result<bool, String> {
        let mut closed = false;
        while let Some(deed) = self.door.poll_output() {
            match deed {
                Deed::Answer(caller, answer) => self.answer(caller, answer),
                Deed::Add { name, old, new } => {
                    let result = Group::join().and_then(|mut group| {
                        remove::amend(&mut group, &old, &new, None, &mut |_| Ok(()))
                    });
                    // While this was worked out, another node may have accepted a machine.
                    let result = result.map_err(|why| match joining_elsewhere() {
                        Some(other) => Obstacle::Joining(other),
                        None => Obstacle::Refused(why),
                    });
                    if result.is_ok() {
                        eprintln!("{name} is in corosync.conf");
                    }
                    self.feed(Input::NodeAdded(result));
                }
                Deed::Connect(name, address) => {
                    self.feed(Input::RemoteConnected(remote::connect(&name, address)));
                }
                Deed::Remove(name, caller) => {
                    let text = match remove::take_out(&name, false) {
                        Ok(_) => format!("the cluster is as it was, without {name}"),
                        Err(why) => format!("{name} is still in corosync.conf: {why}"),
                    };
                    eprintln!("{text}");
                    if let Some(caller) = caller {
                        self.answer(caller, Answer::Refused(text));
                    }
                }
                Deed::Welcome(caller) => {
                    let next = self.new_code()?.to_string();
                    self.answer(caller, Answer::Welcome { next });
                }
                Deed::Note(text) => eprintln!("{}", base::text::shown(&text)),
                Deed::Close => closed = true,
            }
        }
        Ok(closed)
    }
}

/// A machine that another node has accepted and that is still starting: it is in a `corosync.conf` that
/// was written a short time ago, and not in the ring.
fn joining_elsewhere() -> Option<String> {
    let changed = std::fs::metadata(&*file::PATH).and_then(|meta| meta.modified()).ok()?;
    if changed.elapsed().is_ok_and(|age| age > STARTING) {
        return None;
    }
    let listed = crate::nodes::of(&file::read().ok()?, None).ok()?;
    let group = Group::join().ok()?;
    listed.into_iter().find(|(id, _)| !group.has_node(*id)).map(|(_, name)| name)
}

/// The files of a machine that joins.
fn plan(joiner: &Joiner, role: Role, from: IpAddr) -> Result<Plan, Obstacle> {
    if role == Role::Remote {
        let files = machine::files_for_remote().map_err(Obstacle::Refused)?;
        return Ok(Plan { old: Vec::new(), files });
    }
    match joining_elsewhere() {
        // It had begun to join, and is here again.
        Some(other) if other != joiner.name => Err(Obstacle::Joining(other)),
        _ => plan_node(joiner, from).map_err(Obstacle::Refused),
    }
}

fn plan_node(joiner: &Joiner, from: IpAddr) -> Result<Plan, String> {
    let files = machine::files()?;
    let addresses: Vec<Address> = machine::addresses().iter().map(Address::from).collect();
    let resolve = |name: &str| Machine.resolve(name).first().copied();
    let here = layout::Here { addresses: &addresses, resolve: &resolve };
    let old = file::read()?;
    let conf = layout::with(&old, &here, joiner, from).map_err(|error| error.to_string())?;
    Ok(Plan { old, files: Files { conf, ..files } })
}
