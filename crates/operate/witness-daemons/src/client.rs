//! The I/O of the witness's client on a node. It has its own thread in `quorate-member`, which never
//! waits for the disk, a name server or Pacemaker. `witness::voter` makes the decisions.

mod heuristics;
pub mod qdevice_socket;
mod revision;

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, TryRecvError, channel};
use std::sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError};
use std::thread::JoinHandle;
use std::time::Duration;

use base::NodeId;
use base::paths::WITNESS_CREDENTIALS;
use corosync_client::cmap::{Cmap, Value};
use corosync_client::votequorum::Votequorum;
use corosync_client::{CsError, TRACK_CHANGES, TRACK_CURRENT, retry};
use corosync_conf::device_client::DeviceClient;
use corosync_conf::file;
use qb::mainloop::now;
use rustix::event::{PollFd, PollFlags};
use witness::voter::{AcceptedState, DEVICE_KEY, DEVICE_NAME, Input, Output, Session, Test};
use witness::wire::Tls;
use witness::{MEMORY_KEY, TROUBLE_KEY};

use self::qdevice_socket::{Control, Status};
use self::revision::Watcher;
use crate::credentials::Credentials;
use crate::stream::{self, Stream};
use pairing::tls;

/// The client name in requests to the CIB manager.
const TOOL: &str = "quorate";
/// How often the thread looks for the results of other threads, and for new settings.
const BUSY_INTERVAL: Duration = Duration::from_millis(10);
const IDLE_INTERVAL: Duration = Duration::from_millis(500);

type DesiredState = witness::voter::DesiredState<Credentials>;
type VoteSettings = witness::voter::VoteSettings<Credentials>;

/// A message from the node service to the client's thread.
enum Update {
    Settings(DesiredState),
    Force(Vec<u32>),
}

/// The settings with which the thread has the vote.
type Voting = Arc<Mutex<Option<VoteSettings>>>;

fn lock(voting: &Voting) -> MutexGuard<'_, Option<VoteSettings>> {
    voting.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The client of this process. Only the node service calls [`Voter::update`], which starts the thread.
pub fn voter() -> MutexGuard<'static, Voter> {
    static VOTER: LazyLock<Mutex<Voter>> = LazyLock::new(Mutex::default);
    VOTER.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Starts the thread when the node gets a witness, and passes the settings to it.
#[derive(Default)]
pub struct Voter {
    thread: Option<(JoinHandle<()>, Sender<Update>)>,
    voting: Voting,
    has_mixed_votes: Arc<AtomicBool>,
    accepted: AcceptedState<Credentials>,
}

impl Voter {
    /// Whether the engine has the vote of the witness that the files name.
    pub fn has_vote(&self) -> bool {
        self.accepted.has_vote(lock(&self.voting).as_ref())
    }

    /// Whether the files name a witness whose vote the engine does not have.
    pub fn lacks_vote(&self) -> bool {
        self.accepted.lacks_vote(lock(&self.voting).as_ref())
    }

    /// An administrator has confirmed that all nodes except these are off.
    pub fn force(&self, members: Vec<u32>) {
        if let Some((_, sender)) = &self.thread {
            eprintln!("an administrator confirms that all nodes except {members:?} are off");
            // If the thread has ended, `force-quorum` times out and reports the missing vote.
            let _ = sender.send(Update::Force(members));
        }
    }

    /// Reads the files, and follows them. `is_final` is false while other nodes may lack their change.
    /// `changing` is the `corosync.conf` with the witness, while a job adds or removes it.
    /// `watchdog_s` returns the time that sbd needs to reset a node, or 0 without sbd.
    pub fn update(&mut self, is_final: bool, changing: Option<&[u8]>, watchdog_s: fn() -> u32) {
        self.has_mixed_votes.store(changing.is_some(), Ordering::Relaxed);
        if self.thread.take_if(|(thread, _)| thread.is_finished()).is_some() {
            self.accepted = AcceptedState::default();
        }
        let read = read_desired_state(changing, watchdog_s);
        if !self.accepted.accepts(&read, is_final) {
            return;
        }
        match (read, &self.thread) {
            (Err(why), _) => eprintln!("cannot read the settings of the witness: {why}"),
            // If the thread has just ended, the next call starts another.
            (Ok(desired), Some((_, sender))) => drop(sender.send(Update::Settings(desired))),
            (Ok(desired @ DesiredState::Vote(_)), None) => {
                let ((sender, updates), voting) = (channel(), self.voting.clone());
                let has_mixed_votes = self.has_mixed_votes.clone();
                let thread = std::thread::spawn(move || {
                    if let Err(error) = run(desired, &updates, &voting, &has_mixed_votes) {
                        eprintln!("cannot pass the witness's vote to corosync: {error}");
                    }
                });
                self.thread = Some((thread, sender));
            }
            (Ok(DesiredState::Finish | DesiredState::Leave), None) => {}
        }
    }
}

fn read_desired_state(
    changing: Option<&[u8]>,
    watchdog_s: fn() -> u32,
) -> Result<DesiredState, String> {
    let end = DesiredState::without_credentials(changing.is_some());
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
    DesiredState::read(text, credentials, watchdog_s())
}

/// Waits while `corosync-qdevice` runs. Returns `None` if our client is no longer needed.
fn take_control(
    desired: &mut DesiredState,
    updates: &Receiver<Update>,
) -> Result<Option<Control>, CsError> {
    let publish = |why: &str| Cmap::connect()?.set(TROUBLE_KEY, &Value::Str(why.into()));
    let mut is_reported = false;
    while matches!(desired, DesiredState::Vote(_)) {
        if let Ok(control) = Control::take() {
            return Ok(Some(control));
        }
        if !is_reported {
            let why = "corosync-qdevice runs instead of Quorate's client; stop it";
            eprintln!("{why}");
            is_reported = publish(why).is_ok();
        }
        match updates.recv_timeout(IDLE_INTERVAL) {
            Ok(Update::Settings(next)) => *desired = next,
            Ok(Update::Force(_)) | Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => break,
        }
    }
    publish("").map(|()| None)
}

fn run(
    mut desired: DesiredState,
    updates: &Receiver<Update>,
    voting: &Voting,
    has_mixed_votes: &AtomicBool,
) -> Result<(), CsError> {
    let Some(control) = take_control(&mut desired, updates)? else { return Ok(()) };
    while let DesiredState::Vote(current) = desired.clone() {
        let mut shell = Shell::start(*current)?;
        let mut has_ended = false;
        while !has_ended {
            shell.handle(Input::MixedVotes(has_mixed_votes.load(Ordering::Relaxed)))?;
            shell.step(&control)?;
            control.serve(|| shell.status());
            *lock(voting) = shell.session.voting().cloned();
            for update in updates.try_iter() {
                match update {
                    Update::Settings(next) => desired = next,
                    Update::Force(members) => shell.handle(Input::Force(members))?,
                }
            }
            let has_device = || shell.cmap.get_str(DEVICE_KEY) != Ok(None);
            has_ended = shell.session.follow(now(), &desired, has_device);
            shell.perform()?;
        }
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

/// The connections and threads of one session.
struct Shell {
    session: Session<Credentials>,
    engine: Votequorum,
    cmap: Cmap,
    node: NodeId,
    revision: Watcher,
    stream: Option<Stream>,
    connecting: Option<Receiver<std::io::Result<Stream>>>,
    testing: Option<Receiver<bool>>,
    trouble: Option<String>,
    is_published: bool,
}

impl Shell {
    fn start(wanted: VoteSettings) -> Result<Shell, CsError> {
        let mut engine = Votequorum::connect()?;
        let node = engine.info(NodeId(0))?.node;
        patiently(|| engine.qdevice_register(DEVICE_NAME))?;
        engine.track_start(0, TRACK_CURRENT | TRACK_CHANGES)?;
        let tls = if wanted.credentials.tls.is_some() { Tls::Required } else { Tls::Off };
        let mut cmap = Cmap::connect()?;
        let memory = cmap.get_str(MEMORY_KEY)?.and_then(|it| serde_json::from_str(&it).ok());
        Ok(Shell {
            session: Session::new(now(), wanted, node, tls, memory.unwrap_or_default()),
            engine,
            cmap,
            node,
            revision: Watcher::start(),
            stream: None,
            connecting: None,
            testing: None,
            trouble: None,
            is_published: false,
        })
    }

    fn status(&self) -> Status {
        let (session, wanted) = (&self.session, self.session.wanted());
        Status {
            device: wanted.device.clone(),
            node: self.node.0,
            configured: wanted.nodes.keys().copied().collect(),
            membership: session.membership().cloned(),
            has_tls: wanted.credentials.tls.is_some(),
            is_connected: session.is_connected(),
            has_vote: session.has_vote(),
            trouble: self.trouble.clone(),
        }
    }

    fn step(&mut self, control: &Control) -> Result<(), CsError> {
        while let Some(event) = self.engine.dispatch()? {
            self.handle(Input::Engine(event))?;
        }
        self.collect_results()?;
        if let Some(Err(error)) = self.stream.as_mut().map(Stream::transfer) {
            self.handle(Input::Closed(error.to_string()))?;
        }
        while let Some(message) = self.stream.as_mut().and_then(Stream::next_message) {
            self.handle(Input::Message(message.map(Box::new)))?;
        }
        self.session.handle_timeout(now());
        self.perform()?;
        if !self.is_published {
            self.publish(self.trouble.clone());
        }
        let is_busy =
            self.connecting.is_some() || self.testing.is_some() || self.revision.is_renewing();
        let interval = if is_busy { BUSY_INTERVAL } else { IDLE_INTERVAL };
        let limit =
            self.session.next_deadline().map_or(interval, |at| at.since(now()).min(interval));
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
        while let Some(input) = self.revision.poll() {
            self.handle(input)?;
        }
        match self.testing.as_ref().map(Receiver::try_recv) {
            None | Some(Err(TryRecvError::Empty)) => Ok(()),
            Some(result) => {
                self.testing = None;
                self.handle(Input::Tested(result == Ok(true)))
            }
        }
    }

    fn handle(&mut self, input: Input) -> Result<(), CsError> {
        self.session.handle_input(now(), input);
        self.perform()
    }

    fn perform(&mut self) -> Result<(), CsError> {
        while let Some(output) = self.session.poll_output() {
            let VoteSettings { device, credentials, .. } = self.session.wanted();
            let mut sent = Ok(());
            match (output, &mut self.stream) {
                (Output::Send(message), Some(stream)) => sent = stream.send(&message),
                (Output::StartTls, Some(stream)) => {
                    if let Some((witness, own)) = &credentials.tls {
                        sent = tls::connect_as(own, *witness).and_then(|it| stream.start_tls(it));
                    }
                }
                (Output::Send(_) | Output::StartTls, None) => {}
                (Output::Connect(limit), _) => {
                    let (host, port) = (device.host.clone(), device.port);
                    self.connecting = Some(spawn(move || Stream::connect(&host, port, limit)));
                }
                (Output::Close, _) => (self.stream, self.connecting) = (None, None),
                (Output::Renew, _) => self.revision.renew(),
                (Output::Test(test), _) => self.testing = Some(spawn(move || passes(&test))),
                (Output::CancelTest, _) => self.testing = None,
                (Output::Remember(memory), _) => {
                    self.cmap
                        .set(MEMORY_KEY, &Value::Str(serde_json::json!(memory).to_string()))?;
                }
                (Output::Share(shares), _) => {
                    patiently(|| self.engine.qdevice_master_wins(DEVICE_NAME, shares))?;
                }
                (Output::Poll(ring, vote), _) => {
                    match self.engine.qdevice_poll(DEVICE_NAME, vote, ring) {
                        // The engine has a newer ring, and reports it next.
                        Ok(()) | Err(CsError::MESSAGE_ERROR | CsError::TRY_AGAIN) => {}
                        Err(error) => return Err(error),
                    }
                }
                (Output::Trouble(why), _) => {
                    eprintln!("witness {}: {}", device.host, why.as_deref().unwrap_or("connected"));
                    (self.trouble, self.is_published) = (why, false);
                }
                (Output::Unregister, _) => {
                    patiently(|| self.engine.qdevice_unregister(DEVICE_NAME))?;
                    self.publish(None);
                }
            }
            if let Err(error) = sent {
                self.stream = None;
                self.session.handle_input(now(), Input::Closed(error.to_string()));
            }
        }
        Ok(())
    }

    /// Leaves the reason where `quorate status` finds it.
    fn publish(&mut self, trouble: Option<String>) {
        let value = Value::Str(trouble.unwrap_or_default());
        self.is_published = self.cmap.set(TROUBLE_KEY, &value).is_ok();
    }
}

fn passes(test: &Test) -> bool {
    match test {
        Test::Commands(commands, limit) => heuristics::commands_pass(commands, *limit),
        Test::Services(members) => heuristics::runs_the_services(members),
    }
}
