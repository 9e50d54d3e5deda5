//! The witness's client on a node. It has its own thread in `quorate-member`, which never waits for
//! the disk, a name server or Pacemaker.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, TryRecvError, channel};
use std::sync::{Arc, LazyLock, Mutex};
use std::thread::JoinHandle;
use std::time::Duration;

use base::paths::WITNESS_CREDENTIALS;
use base::{NodeId, Time};
use corosync_client::cmap::{Cmap, Value};
use corosync_client::votequorum::{Event, Votequorum};
use corosync_client::{CsError, RingId, TRACK_CHANGES, TRACK_CURRENT, retry};
use corosync_conf::device_client::DeviceClient;
use corosync_conf::file;
use corosync_conf::text::Conf;
use qb::mainloop::now;
use rustix::event::{PollFd, PollFlags};
use witness::TROUBLE_KEY;
use witness::client::{Client, Input, Memory, Output, Settings, Tests};
use witness::conf::Device;
use witness::wire::{Heuristics, Node, Ring, Tls};

use super::control::{Control, Status};
use super::heuristics;
use super::revision::Watcher;
use super::settings::{Credentials, Nodes};
use super::stream::{self, Stream};
use crate::{sbd, tls};

/// corosync-qdevice uses the same name, so one cluster can have both clients.
const NAME: &str = "Qdevice";
/// The cmap key with the client's [`Memory`], which must end with the engine.
const MEMORY_KEY: &str = "quorate.witness_memory";
/// How often the thread looks for the results of other threads, and for new settings.
const BUSY_INTERVAL: Duration = Duration::from_millis(10);
const IDLE_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Clone, PartialEq, Eq)]
struct Wanted {
    device: Device,
    credentials: Credentials,
    nodes: Nodes,
}

impl Wanted {
    fn witness(&self) -> (&str, u16, &Credentials) {
        (&self.device.host, self.device.port, &self.credentials)
    }
}

/// What the files ask of this client.
#[derive(Clone, PartialEq, Eq)]
enum Duty {
    Vote(Box<Wanted>),
    /// End as soon as the engine has no quorum device either.
    Finish,
    /// The device is `corosync-qdevice`'s. End when no node is missing, or the engine has no device.
    Leave,
}

impl Duty {
    /// Whether the session that votes with `current` ends. Without its vote, a partition that lacks a
    /// node may lose quorum.
    fn ends(&self, current: &Wanted, members: usize, has_device: impl FnOnce() -> bool) -> bool {
        let is_whole = |wanted: &Wanted| members >= wanted.nodes.0.len();
        match self {
            Duty::Vote(next) => **next != *current && is_whole(next),
            Duty::Finish => !has_device(),
            Duty::Leave => is_whole(current) || !has_device(),
        }
    }
}

enum Update {
    Settings(Duty),
    Force(Vec<u32>),
}

/// The settings with which the thread has the vote.
type Voting = Arc<Mutex<Option<Wanted>>>;

/// Starts the thread when the node gets a witness, and passes the settings to it.
#[derive(Default)]
pub(crate) struct Voter {
    thread: Option<(JoinHandle<()>, Sender<Update>)>,
    voting: Voting,
    has_mixed_votes: Arc<AtomicBool>,
    known: Option<Result<Duty, String>>,
}

impl Voter {
    /// Whether the engine has the vote of the witness that the files name.
    pub fn has_vote(&self) -> bool {
        let Some(Ok(Duty::Vote(wanted))) = &self.known else { return false };
        self.voting.lock().is_ok_and(|it| it.as_ref() == Some(wanted))
    }

    /// Whether the files name a witness whose vote the engine does not have.
    pub fn lacks_vote(&self) -> bool {
        matches!(self.known, Some(Ok(Duty::Vote(_)))) && !self.has_vote()
    }

    pub fn force(&self, members: Vec<u32>) {
        if let Some((_, sender)) = &self.thread {
            eprintln!("an administrator confirms that all nodes except {members:?} are off");
            // If the thread has ended, `force-quorum` times out and reports the missing vote.
            let _ = sender.send(Update::Force(members));
        }
    }

    /// `is_final` is false while other nodes may lack the change of the files.
    pub fn update(&mut self, is_final: bool, changing: Option<&[u8]>) {
        self.has_mixed_votes.store(changing.is_some(), Ordering::Relaxed);
        if self.thread.take_if(|(thread, _)| thread.is_finished()).is_some() {
            self.known = None;
        }
        let read = read_duty(changing);
        // A new witness takes a connection as proof that this node has left the old one.
        if let (Some(Ok(Duty::Vote(old))), Ok(Duty::Vote(new))) = (&self.known, &read)
            && !is_final
            && old.witness() != new.witness()
        {
            return;
        }
        if self.known.replace(read.clone()).as_ref() == Some(&read) {
            return;
        }
        match (read, &self.thread) {
            (Err(why), _) => eprintln!("cannot read the settings of the witness: {why}"),
            // If the thread has just ended, the next call starts another.
            (Ok(duty), Some((_, sender))) => drop(sender.send(Update::Settings(duty))),
            (Ok(duty @ Duty::Vote(_)), None) => {
                let ((sender, updates), voting) = (channel(), self.voting.clone());
                let has_mixed_votes = self.has_mixed_votes.clone();
                let thread = std::thread::spawn(move || {
                    if let Err(error) = run(duty, &updates, &voting, &has_mixed_votes) {
                        eprintln!("cannot pass the witness's vote to corosync: {error}");
                    }
                });
                self.thread = Some((thread, sender));
            }
            (Ok(Duty::Finish | Duty::Leave), None) => {}
        }
    }
}

/// `None` without sbd. systemd is asked only once, because this service restarts whenever sbd does.
static SBD_SETTINGS: LazyLock<Option<String>> = LazyLock::new(|| {
    let is_used = pacemaker_client::sbd::pid().is_some() || sbd::local::is_enabled();
    is_used.then(sbd::settings_path)
});

fn read_duty(changing: Option<&[u8]>) -> Result<Duty, String> {
    // A job may remove the credentials while the engine still counts on the vote.
    let end = if changing.is_some() { Duty::Finish } else { Duty::Leave };
    let credentials = match std::fs::read(WITNESS_CREDENTIALS.path()) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(end),
        Ok(bytes) if bytes.is_empty() => return Ok(end),
        read => read,
    };
    let text = file::read()?;
    let text = changing.unwrap_or(&text);
    if DeviceClient::of(text) == Some(DeviceClient::Qdevice) {
        return Ok(end);
    }
    let credentials = credentials.and_then(|bytes| Ok(serde_json::from_slice(&bytes)?));
    let credentials = credentials.map_err(|error| format!("{WITNESS_CREDENTIALS}: {error}"))?;
    let conf = Conf::parse(text).map_err(|error| error.to_string())?;
    let names = member::nodes::from_conf(text)?.into_iter().map(|it| (it.id.0, it.name));
    let version = conf.last("totem.config_version").and_then(|it| it.parse().ok());
    let nodes = (names.collect(), version);
    let settings = SBD_SETTINGS.as_ref().map(|path| std::fs::read(path).unwrap_or_default());
    let watchdog_s = settings.map_or(0, |it| sbd::Settings::read(&it).reset_s());
    let vote = |device| Duty::Vote(Box::new(Wanted { device, credentials, nodes }));
    Ok(Device::read(&conf, watchdog_s)?.map_or(Duty::Finish, vote))
}

/// Waits while `corosync-qdevice` runs. Returns `None` if our client is no longer needed.
fn take_control(duty: &mut Duty, updates: &Receiver<Update>) -> Result<Option<Control>, CsError> {
    let publish = |why: &str| Cmap::connect()?.set(TROUBLE_KEY, &Value::Str(why.into()));
    let mut is_reported = false;
    while matches!(duty, Duty::Vote(_)) {
        if let Ok(control) = Control::take() {
            return Ok(Some(control));
        }
        if !is_reported {
            let why = "corosync-qdevice runs instead of Quorate's client; stop it";
            eprintln!("{why}");
            is_reported = publish(why).is_ok();
        }
        match updates.recv_timeout(IDLE_INTERVAL) {
            Ok(Update::Settings(next)) => *duty = next,
            Ok(Update::Force(_)) | Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => break,
        }
    }
    publish("").map(|()| None)
}

fn run(
    mut duty: Duty,
    updates: &Receiver<Update>,
    voting: &Voting,
    has_mixed_votes: &AtomicBool,
) -> Result<(), CsError> {
    let Some(control) = take_control(&mut duty, updates)? else { return Ok(()) };
    while let Duty::Vote(current) = duty.clone() {
        let mut session = Session::start(*current)?;
        loop {
            session.handle(Input::MixedVotes(has_mixed_votes.load(Ordering::Relaxed)))?;
            session.step(&control)?;
            control.serve(|| session.status());
            if let Ok(mut voting) = voting.lock() {
                // The engine may still have the vote of the previous witness.
                let has_vote = session.has_vote && session.client.is_granted();
                *voting = has_vote.then(|| session.wanted.clone());
            }
            for update in updates.try_iter() {
                match update {
                    Update::Settings(next) => duty = next,
                    Update::Force(members) => session.handle(Input::Force(members))?,
                }
            }
            if session.is_replaced_by(&duty)? {
                break;
            }
        }
        // Like a restart of the client: a ring that forms meanwhile waits for the vote. This ring has
        // all nodes, so it may keep its vote until another witness answers. A single node needs that.
        if matches!(duty, Duty::Vote(_)) {
            continue;
        }
        patiently(|| session.engine.qdevice_unregister(NAME))?;
        session.remember(&Memory::default())?;
        session.publish(None);
    }
    Ok(())
}

fn patiently(call: impl FnMut() -> Result<(), CsError>) -> Result<(), CsError> {
    retry(600, Duration::from_millis(100), call)
}

/// The result of another thread.
fn spawn<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Receiver<T> {
    let (sender, result) = channel();
    // A result that comes too late is dropped.
    std::thread::spawn(move || drop(sender.send(work())));
    result
}

/// The client with one set of settings.
struct Session {
    wanted: Wanted,
    client: Client,
    engine: Votequorum,
    cmap: Cmap,
    node: u32,
    membership: Option<(Ring, Vec<u32>)>,
    has_vote: bool,
    revision: Watcher,
    stream: Option<Stream>,
    connecting: Option<Receiver<std::io::Result<Stream>>>,
    /// The running test, and when it counts as failed.
    testing: Option<(Ring, Time, Receiver<bool>)>,
    trouble: Option<String>,
    is_published: bool,
}

impl Session {
    fn start(wanted: Wanted) -> Result<Session, CsError> {
        let mut engine = Votequorum::connect()?;
        let node = engine.info(NodeId(0))?.node.0;
        patiently(|| engine.qdevice_register(NAME))?;
        engine.track_start(0, TRACK_CURRENT | TRACK_CHANGES)?;
        let tls = if wanted.credentials.tls.is_some() { Tls::Required } else { Tls::Off };
        let mut cmap = Cmap::connect()?;
        let memory = cmap.get_str(MEMORY_KEY)?.and_then(|it| serde_json::from_str(&it).ok());
        let settings = Settings { node, tls, ..wanted.device.client.clone() };
        let mut session = Session {
            client: Client::resume(settings, memory.unwrap_or_default()),
            wanted,
            engine,
            cmap,
            node,
            membership: None,
            has_vote: false,
            revision: Watcher::start(),
            stream: None,
            connecting: None,
            testing: None,
            trouble: None,
            is_published: false,
        };
        session.report_nodes()?;
        Ok(session)
    }

    fn report_nodes(&mut self) -> Result<(), CsError> {
        let (nodes, version) = &self.wanted.nodes;
        self.handle(Input::Configuration(nodes.keys().copied().collect(), *version))
    }

    fn is_replaced_by(&mut self, duty: &Duty) -> Result<bool, CsError> {
        if let Duty::Vote(next) = duty
            && next.nodes != self.wanted.nodes
        {
            self.wanted.nodes = next.nodes.clone();
            self.report_nodes()?;
        }
        let members = self.membership.as_ref().map_or(0, |it| it.1.len());
        let has_device = || self.cmap.get_str("quorum.device.model") != Ok(None);
        Ok(duty.ends(&self.wanted, members, has_device))
    }

    fn status(&self) -> Status {
        Status {
            device: self.wanted.device.clone(),
            node: self.node,
            configured: self.wanted.nodes.0.keys().copied().collect(),
            membership: self.membership.clone(),
            has_tls: self.wanted.credentials.tls.is_some(),
            is_connected: self.client.is_connected(),
            has_vote: self.has_vote,
            trouble: self.trouble.clone(),
        }
    }

    fn step(&mut self, control: &Control) -> Result<(), CsError> {
        while let Some(event) = self.engine.dispatch()? {
            match event {
                Event::NodeList { ring, nodes, .. } => {
                    let ring = Ring { node: ring.node.0, seq: ring.seq };
                    let members = Vec::from_iter(nodes.iter().map(|id| id.0));
                    self.membership = Some((ring, members.clone()));
                    self.handle(Input::Membership(ring, members))?;
                }
                Event::Quorum { quorate, nodes, .. } => {
                    // The id 0 is the device itself.
                    let nodes = nodes.into_iter().filter(|(id, _)| id.0 != 0);
                    let node = |(id, state): (NodeId, u32)| Node {
                        id: id.0,
                        state: state.try_into().ok(),
                    };
                    self.handle(Input::Quorum(quorate, nodes.map(node).collect()))?;
                }
                Event::ExpectedVotes { .. } => {}
            }
        }
        self.collect_results()?;
        if let Some(Err(error)) = self.stream.as_mut().map(Stream::transfer) {
            self.handle(Input::Closed(error.to_string()))?;
        }
        while let Some(message) = self.stream.as_mut().and_then(Stream::next_message) {
            self.handle(Input::Message(message.map(Box::new)))?;
        }
        self.client.handle_timeout(now());
        self.perform()?;
        if !self.is_published {
            self.publish(self.trouble.clone());
        }
        let is_busy = self.connecting.is_some() || self.testing.is_some();
        let interval = if is_busy { BUSY_INTERVAL } else { IDLE_INTERVAL };
        let limit =
            self.client.next_deadline().map_or(interval, |at| at.since(now()).min(interval));
        let mut fds = vec![PollFd::from_borrowed_fd(self.engine.fd(), PollFlags::IN)];
        fds.extend(self.stream.as_ref().map(Stream::poll_fd));
        fds.extend(control.poll_fd());
        stream::wait(&mut fds, Some(limit));
        Ok(())
    }

    fn collect_results(&mut self) -> Result<(), CsError> {
        if let Some(result) = self.connecting.as_ref().and_then(|it| it.try_recv().ok()) {
            self.connecting = None;
            let input = result.map(|stream| self.stream = Some(stream));
            self.handle(
                input.map_or_else(|it| Input::Closed(it.to_string()), |()| Input::Connected),
            )?;
        }
        while let Some(revision) = self.revision.poll() {
            self.handle(Input::Revision(revision))?;
        }
        let testing = self.testing.as_ref().filter(|_| !self.revision.is_renewing());
        let Some((ring, until, result)) = testing else { return Ok(()) };
        let result = match result.try_recv() {
            Err(TryRecvError::Empty) if now() < *until => return Ok(()),
            Ok(true) => Heuristics::Pass,
            _ => Heuristics::Fail,
        };
        let input = Input::Tested(*ring, result);
        self.testing = None;
        self.handle(input)
    }

    fn handle(&mut self, input: Input) -> Result<(), CsError> {
        self.client.handle_input(now(), input);
        self.perform()
    }

    fn perform(&mut self) -> Result<(), CsError> {
        while let Some(output) = self.client.poll_output() {
            let device = &self.wanted.device;
            let sent = match (output, &mut self.stream) {
                (Output::Send(message), Some(stream)) => stream.send(&message),
                (Output::StartTls, Some(stream)) => match &self.wanted.credentials.tls {
                    Some((witness, own)) => {
                        tls::connect_as(own, *witness).and_then(|it| stream.start_tls(it))
                    }
                    None => Ok(()),
                },
                (Output::Send(_) | Output::StartTls, None) => Ok(()),
                (Output::Connect, _) => {
                    let (host, port, limit) =
                        (device.host.clone(), device.port, device.client.timeout);
                    self.connecting = Some(spawn(move || Stream::connect(&host, port, limit / 2)));
                    Ok(())
                }
                (Output::Close, _) => {
                    (self.stream, self.connecting) = (None, None);
                    Ok(())
                }
                (Output::Test(ring, members), _) => {
                    self.test(ring, &members);
                    Ok(())
                }
                (Output::Remember(memory), _) => {
                    self.remember(&memory)?;
                    Ok(())
                }
                (Output::Share(shares), _) => {
                    patiently(|| self.engine.qdevice_master_wins(NAME, shares))?;
                    Ok(())
                }
                (Output::Poll(ring, vote), _) => {
                    self.has_vote = vote;
                    let ring = RingId { node: NodeId(ring.node), seq: ring.seq };
                    match self.engine.qdevice_poll(NAME, vote, ring) {
                        // The engine has a newer ring, and reports it next.
                        Ok(()) | Err(CsError::MESSAGE_ERROR | CsError::TRY_AGAIN) => Ok(()),
                        Err(error) => return Err(error),
                    }
                }
                (Output::Trouble(why), _) => {
                    if self.trouble != why {
                        let state = why.as_deref().unwrap_or("connected");
                        eprintln!("witness {}: {state}", device.host);
                        (self.trouble, self.is_published) = (why, false);
                    }
                    Ok(())
                }
            };
            if let Err(error) = sent {
                self.stream = None;
                self.client.handle_input(now(), Input::Closed(error.to_string()));
            }
        }
        Ok(())
    }

    fn test(&mut self, ring: Ring, members: &[u32]) {
        let (Device { client, commands, test_timeout, .. }, (all, _)) =
            (self.wanted.device.clone(), &self.wanted.nodes);
        let names: Vec<String> = members.iter().filter_map(|id| all.get(id).cloned()).collect();
        let is_whole = names.len() == all.len();
        let result = spawn(move || match client.tests {
            Tests::Commands(_) => heuristics::commands_pass(&commands, test_timeout),
            Tests::None => true,
            Tests::Services => is_whole || heuristics::runs_the_services(&names),
        });
        self.revision.renew();
        self.testing = Some((ring, now() + test_timeout, result));
    }

    fn remember(&mut self, memory: &Memory) -> Result<(), CsError> {
        self.cmap.set(MEMORY_KEY, &Value::Str(serde_json::json!(memory).to_string()))
    }

    /// Leaves the reason where `quorate status` finds it.
    fn publish(&mut self, trouble: Option<String>) {
        let value = Value::Str(trouble.unwrap_or_default());
        self.is_published = self.cmap.set(TROUBLE_KEY, &value).is_ok();
    }
}
