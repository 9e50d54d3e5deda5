//! The event loop of `pacemaker-controld`. It does all I/O for the core, [`Controller`]: it passes
//! events in and performs the core's outputs.
//!
//! Descriptors in the loop: the IPC endpoint `crmd`, corosync's CPG and quorum services, the
//! connections to the CIB manager, the executor, the fencer and the scheduler, the helper thread
//! for agents' meta-data, and signals.

mod connections;
mod incoming;
mod last_quorum;
mod outgoing;
mod remote;
mod sick;

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::os::fd::BorrowedFd;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use ::cib::settings::Daemon;
use agents::AgentName;
use base::log::Priority;
use base::{CrmExit, Now, Time};
use corosync_client::cmap::Cmap;
use corosync_client::quorum::{self, Quorum};
use corosync_client::{CsError, TRACK_CHANGES, TRACK_CURRENT};
use events::recorder::Input as RecorderInput;
use events::{Draft, EventData};
use pacemaker_client::cib::{self, Live, Op};
use pacemaker_client::client::{Client, ClientError};
use pacemaker_client::controld::{SILENT_DC_KEY, SILENT_NODES_KEY};
use pacemaker_client::fenced::Fenced;
use qb::mainloop::{Interest, Loop, Signals, Token};
use xml::Element;

use super::core::{Controller, Input, Setup};
use super::metadata_reader::MetadataReader;
use super::output::{CibRequest, Output, Service};
use super::transition::throttle::Sample;
use crate::alerts;
use crate::cluster::group::{self, Event as GroupEvent, Group};
use crate::cluster::wire::{NodeList, Wire, cpu_time, unix_seconds};
use crate::journal::thread::RecorderThread;
use crate::journal::{drafts, observer::Observer};
use crate::service::{self, Event, Service as Endpoint};
use crate::{daemon, watchdog};

const IPC: Token = Token(1);
const CLUSTER: Token = Token(2);
const QUORUM: Token = Token(3);
const CIB: Token = Token(4);
const EXECUTOR: Token = Token(5);
const FENCER: Token = Token(6);
const SCHEDULER: Token = Token(7);
const METADATA: Token = Token(8);
const SIGNALS: Token = Token(9);
const SUSPECT: Token = Token(10);

/// Scheduler requests contain the whole CIB.
const SCHEDULER_BUFFER: usize = 5 * 1024 * 1024;
/// The delay before reconnecting to the attribute manager.
const ATTRD_RETRY: Duration = Duration::from_millis(200);
const CALL_TIMEOUT: Duration = Duration::from_secs(10);

struct Shell {
    lp: Loop,
    /// The CPG connection to Corosync.
    wire: Wire,
    core: Controller,
    quorum: Option<Quorum>,
    /// Tracks the node that the engine would exclude.
    cmap: Option<Cmap>,
    endpoint: Option<Endpoint>,
    cib: Option<Live>,
    /// Maps the call id of each pending CIB request to the core's tag.
    cib_calls: BTreeMap<u32, u64>,
    executor: Option<Client>,
    /// The client id that the executor assigned at registration.
    executor_client_id: String,
    fencer: Option<Fenced>,
    /// Like `cib_calls`, for the fencer.
    fencer_calls: BTreeMap<u32, u64>,
    scheduler: Option<Client>,
    attrd: Option<Client>,
    attrd_queue: VecDeque<Element>,
    attrd_retry: Option<Time>,
    metadata: MetadataReader,
    remotes: remote::RemoteChannels,
    /// Derives the events for the journal.
    observer: Observer,
    /// `None` if it could not be started.
    recorder: Option<RecorderThread>,
    exit: Option<i32>,
}

/// `pacemaker-controld`.
pub fn main(args: &[String]) -> i32 {
    if args.get(1).is_some_and(|word| word == "metadata") {
        print!("{}", daemon::metadata(Daemon::Controld));
        return CrmExit::Ok.code();
    }
    if args.get(1).is_some_and(|word| word == "version") {
        println!("CRM Version: {} ({})", base::options::VERSION, daemon::BUILD);
        return CrmExit::Ok.code();
    }
    if let Err(exit) = daemon::start("pacemaker-controld", args) {
        return exit;
    }
    match run() {
        Ok(exit) => exit,
        Err(error) => {
            base::error!("{}", daemon::fatal_error(&error));
            CrmExit::Error.code()
        }
    }
}

/// Whether our pacemakerd runs the worker, which replaces the alert program for jobs.
fn has_worker() -> bool {
    std::env::var_os(::cib::jobs::HAS_WORKER).is_some()
}

fn setup() -> Setup {
    let list = NodeList::read().unwrap_or_default();
    let env = |name: &str| std::env::var(name).ok().filter(|value| !value.is_empty());
    Setup {
        te_uuid: service::uuid(),
        version: format!("{}-{}", base::options::VERSION, daemon::BUILD),
        cluster_name: list.cluster_name,
        n_configured: list.n_configured,
        minority_may_have_quorum: list.minority_may_have_quorum,
        finishes_jobs: has_worker()
            || base::program::path().with_file_name(::cib::jobs::ALERT_PROGRAM).exists(),
        have_watchdog: watchdog::sbd_pid().is_some(),
        sbd: Some(watchdog::local_sbd()),
        last_quorum: last_quorum::read(),
        start_state: env("PCMK_node_start_state"),
        node_action_limit: env("PCMK_node_action_limit").and_then(|text| text.parse().ok()),
        n_cores: std::thread::available_parallelism()
            .map_or(1, |n| u32::try_from(n.get()).unwrap_or(1)),
        pid: std::process::id(),
        respawned: env("PCMK_respawned").is_some_and(|value| value == "true"),
        local_offset: crate::schedulerd::shell::local_offset,
    }
}

fn run() -> io::Result<i32> {
    let signals = Signals::new(&[libc::SIGTERM, libc::SIGINT, libc::SIGHUP, libc::SIGPIPE])?;
    let metadata = MetadataReader::start()?;
    base::notice!("Connecting to corosync cluster infrastructure");
    let (wire, group) = Wire::connect("crmd", false).map_err(|error| {
        io::Error::other(format!(
            "cannot connect to Corosync: {error}. Check `systemctl status corosync`"
        ))
    })?;
    let lp = Loop::new()?;
    lp.add(&signals, SIGNALS, Interest::READ)?;
    lp.add(metadata.fd(), METADATA, Interest::READ)?;
    let recorder = RecorderThread::start(group.own_id(), group.own_name())
        .inspect_err(|error| {
            base::warning!(
                "Cannot start the journal of events: {error}. The controller continues, but \
                 records no events until it restarts"
            )
        })
        .ok();
    let mut shell = Shell {
        lp,
        wire,
        core: Controller::new(group, setup()),
        quorum: None,
        cmap: None,
        endpoint: None,
        cib: None,
        cib_calls: BTreeMap::new(),
        executor: None,
        executor_client_id: String::new(),
        fencer: None,
        fencer_calls: BTreeMap::new(),
        scheduler: None,
        attrd: None,
        attrd_queue: VecDeque::new(),
        attrd_retry: None,
        metadata,
        remotes: remote::RemoteChannels::default(),
        observer: Observer::default(),
        recorder,
        exit: None,
    };
    shell.input(Input::Start);
    shell.drain();
    shell.track_suspect();
    let mut events = Vec::new();
    let mut trimmer = qb::heap::Trimmer::default();
    loop {
        if let Some(code) = shell.exit {
            return Ok(shell.finish(code));
        }
        let deadline = shell
            .core
            .next_deadline()
            .into_iter()
            .chain(shell.core.group.next_deadline())
            .chain(shell.attrd_retry)
            .chain(shell.remotes.next_deadline())
            .chain(shell.fencer.as_ref().and_then(Fenced::next_deadline))
            .min();
        trimmer.wait(&shell.lp, deadline, &mut events)?;
        for event in &events {
            match event.token {
                IPC => shell.on_ipc(),
                CLUSTER => shell.on_cluster(),
                QUORUM => shell.on_quorum(),
                CIB => shell.on_cib(),
                EXECUTOR => shell.on_executor(),
                FENCER => shell.on_fencer(),
                SCHEDULER => shell.on_scheduler(),
                METADATA => shell.on_metadata(),
                SUSPECT => shell.on_suspect(),
                SIGNALS => {
                    while let Some((signal, _)) = signals.read() {
                        if matches!(signal, libc::SIGTERM | libc::SIGINT) {
                            shell.input(Input::Shutdown);
                            shell.drain();
                        }
                    }
                }
                Token(channel) => shell.on_channel(channel),
            }
        }
        if shell.wire.is_lost() && shell.exit.is_none() {
            base::crit!("Lost connection to cluster layer, shutting down");
            return Ok(shell.finish(CrmExit::Disconnect.code()));
        }
        shell.expire_fencer_calls();
        shell.on_link_timeouts();
        shell.core.handle_input(now(), Input::CpuTime(cpu_time()));
        shell.core.handle_timeout(now());
        shell.drain();
        shell.send_attributes();
    }
}

fn now() -> Now {
    Now { mono: qb::mainloop::now(), unix_seconds: unix_seconds().cast_signed() }
}

/// This host's load average. The CIB manager's CPU use is not measured.
fn load() -> Sample {
    let load = std::fs::read_to_string("/proc/loadavg")
        .ok()
        .and_then(|text| text.split_whitespace().next()?.parse().ok())
        .unwrap_or(0.0);
    Sample { cib: 0.0, load }
}

impl Shell {
    fn input(&mut self, input: Input<'_>) {
        let now = now();
        self.core.handle_input(now, Input::CpuTime(cpu_time()));
        self.core.handle_input(now, input);
    }

    /// Passes events to the journal. Call before the core reacts, so that causes come first.
    fn observe(&mut self, derive: impl FnOnce(&mut Observer, &Group) -> Vec<RecorderInput>) {
        if let Some(recorder) = &self.recorder {
            recorder.send(derive(&mut self.observer, &self.core.group));
        }
    }

    /// Records the exit and returns `code`. A panic of the host must not wait for the disk.
    fn finish(mut self, code: i32) -> i32 {
        self.observe(Observer::on_exit);
        if let Some(recorder) = self.recorder.filter(|_| code != CrmExit::Panic.code()) {
            last_quorum::flush();
            recorder.finish();
        }
        code
    }

    fn record(&mut self, draft: Option<Draft>) {
        self.observe(|_, _| draft.map(RecorderInput::Draft).into_iter().collect());
    }

    fn drain(&mut self) {
        while let Some(output) = self.core.poll_output() {
            self.perform(output);
        }
        self.wire.flush(&mut self.core.group);
    }

    fn perform(&mut self, output: Output) {
        match output {
            Output::Log(priority, text) => base::log!(priority, "{text}"),
            Output::Connect(service) => {
                let ok = self.connect(service);
                self.input(Input::ConnectResult { service, ok });
            }
            Output::Disconnect(service) => self.disconnect(service),
            Output::JoinGroup => self.join(),
            Output::LeaveGroup => {
                self.wire.flush(&mut self.core.group);
                self.wire.leave();
            }
            Output::Cib(tag, request) => self.send_to_cib(tag, &request),
            Output::RanTwice { resource, nodes } => {
                self.record(Some(Draft::new(EventData::RanTwice { resource, nodes })))
            }
            Output::Attrd(update) => {
                self.attrd_queue.push_back(update);
                self.send_attributes();
            }
            Output::Executor(tag, command) => self.send_to_executor(tag, command),
            Output::Remote(node, action) => self.perform_remote(node, action),
            Output::Alert(call) if call.finishes_jobs() && has_worker() => {}
            Output::Alert(call) => self.run_alert(&call.next_to(&base::program::path())),
            Output::Scheduler(request) => self.send_to_scheduler(&request),
            Output::Fencer(tag, command) => self.send_to_fencer(tag, &command),
            Output::Metadata { key, class, provider, agent } => {
                match agents::Class::parse(&class) {
                    Some(class) => {
                        let agent = AgentName::new(class, provider.as_deref(), &agent);
                        self.metadata.request(key, agent);
                    }
                    None => self.input(Input::Metadata { key: &key, text: None }),
                }
            }
            Output::ReadLoad => self.input(Input::Load(load())),
            Output::OpenIpc => self.open_ipc(),
            Output::CloseIpc => {
                if let Some(endpoint) = self.endpoint.take() {
                    self.unwatch(endpoint.fd());
                }
            }
            Output::Client(uuid, message) => {
                if let Some(endpoint) = &mut self.endpoint {
                    let client =
                        endpoint.clients().find(|(_, known)| known.uuid == uuid).map(|(id, _)| id);
                    match client {
                        Some(client) => endpoint.event(client, &message),
                        None => self.send_to_session(&uuid, &message),
                    }
                }
            }
            Output::CheckWatchdog(timeout) => {
                let sbd = watchdog::SbdTimeout::of_environment();
                let runs = watchdog::sbd_pid().is_some();
                if let Some(reason) = watchdog::timeout_error(&timeout, &sbd, runs) {
                    base::log!(Priority::Emerg, "{reason}");
                    self.exit = Some(CrmExit::Fatal.code());
                }
            }
            Output::Panic(reason) => {
                base::log!(Priority::Emerg, "Signaling parent to panic: {reason}");
                self.exit = Some(CrmExit::Panic.code());
            }
            Output::Discarded { node, epoch, kept } => {
                let data = EventData::Discarded { number: epoch, kept };
                self.record(Some(Draft::new(data).on(node)));
            }
            Output::SilentDc(dc) => sick::publish(SILENT_DC_KEY, dc),
            Output::SilentNodes(nodes) => {
                self.observe(|it, group| {
                    it.on_silent(group, &nodes, super::heartbeat::REPORTED_AFTER)
                });
                sick::publish(SILENT_NODES_KEY, (!nodes.is_empty()).then(|| nodes.join(" ")))
            }
            Output::Drain(answer) => {
                sick::publish(health::ANSWER_KEY, answer.map(health::Answer::format))
            }
            Output::FenceDc(removal) => sick::fence(removal),
            Output::StoreLastQuorum(ring) => last_quorum::write(ring),
            Output::Exit(code) => {
                self.wire.flush(&mut self.core.group);
                base::info!("Exiting with status {code}");
                self.exit.get_or_insert(code);
            }
        }
    }

    fn watch(&self, fd: BorrowedFd<'_>, token: Token) -> bool {
        match self.lp.add(fd, token, Interest::READ) {
            Ok(()) => true,
            Err(error) => {
                base::error!(
                    "Cannot add a connection to the event loop: {error}. Its messages will not be \
                     read; restart Pacemaker on this node"
                );
                false
            }
        }
    }

    fn unwatch(&self, fd: BorrowedFd<'_>) {
        if let Err(error) = self.lp.remove(fd) {
            base::debug!("Cannot remove a connection from the event loop: {error}");
        }
    }
}
