//! The event loop of `pacemaker-fenced`.
//!
//! Descriptors in the loop: the IPC endpoint `stonith-ng`, the CPG group of the same name, the
//! connection to the CIB manager, signals, and for each running agent its pidfd and outputs.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use agents::AgentDirs;
use agents::call::Command;
use agents::exit_status::Ended;
use agents::fence::{Capabilities, FenceCall};
use agents::process::Process;
use base::log::Priority;
use base::{CrmExit, Time};
use cib::fencing::stop_warning::StopWarning;
use corosync_client::CsError;
use pacemaker_client::cib::Live;
use qb::access::IpcService;
use qb::mainloop::{Interest, Loop, Signals, Token};
use xml::Element;

use super::core::{Core, Input, Output};
use super::left_active_file;
use super::sbd_watch::{Configuration, SbdWatch};
use super::stop_warnings::StopWarnings;
use super::watchdog::Settings;
use super::{config, sbd_check, sbd_library};
use crate::cluster::cib_link::CibLink;
use crate::cluster::group::{Event as GroupEvent, Group};
use crate::cluster::message::Kind;
use crate::cluster::peers::Change;
use crate::cluster::wire::{NodeList, Wire, host_name, now};
use crate::daemon;
use crate::execd::secrets::{self, SECRETS_DIR};
use crate::journal::drafts::DeviceAttempt;
use crate::service::{Event, Request, Service, uuid};
use crate::watchdog as sbd;

const IPC: Token = Token(1);
const SIGNALS: Token = Token(2);
const CLUSTER: Token = Token(3);
const CIB: Token = Token(4);
const SBD: Token = Token(5);
const WARNINGS: Token = Token(6);
/// The event loop token of a running agent is this value plus its run number.
const RUNS: u64 = 1000;
/// Metadata calls have run numbers above this value. Other runs use the core's job number.
const METADATA_RUNS: u64 = 1 << 48;

const CIB_RETRY: Duration = Duration::from_millis(200);
/// How long the last message may wait for a membership to form.
const FAREWELL_TIMEOUT: Duration = Duration::from_secs(60);
const METADATA_TIMEOUT: Duration = Duration::from_secs(30);

/// A running agent process.
struct Run {
    process: Process,
    deadline: Option<Time>,
    /// The agent's name, if this is a metadata call.
    metadata_of: Option<String>,
}

struct Shell {
    lp: Loop,
    service: Service,
    /// `None` in a stand-alone fencer without Corosync.
    cluster: Option<(Wire, Group)>,
    /// This node's name.
    own: String,
    core: Core,
    agent_dirs: AgentDirs,
    runs: BTreeMap<u64, Run>,
    /// The runs that are recorded in the journal when they end.
    attempts: BTreeMap<u64, DeviceAttempt>,
    /// The secret values that each running agent received, to mask them in its errors.
    secret_values: BTreeMap<u64, Vec<String>>,
    last_metadata_run: u64,
    /// Unanswered requests by ticket number: client, IPC request id, IPC flags.
    tickets: BTreeMap<u64, (u64, i32, u32)>,
    last_ticket: u64,
    cib: CibLink,
    /// `None` without sbd.
    sbd_watch: Option<SbdWatch>,
    /// Also only with sbd.
    warnings: Option<StopWarnings>,
    /// The configuration has changed since it was read.
    stale: bool,
    /// The daemon ends with this status.
    exit: Option<CrmExit>,
    /// When date rules in the configuration must be evaluated again.
    stale_at: Option<Time>,
}

/// `pacemaker-fenced`.
pub fn main(args: &[String]) -> i32 {
    if args.get(1).is_some_and(|word| word == "metadata") {
        print!("{}", daemon::fencer_metadata());
        return CrmExit::Ok.code();
    }
    if let [_, command, library] = args
        && command == sbd_library::COMMAND
    {
        return sbd_library::main(library).code();
    }
    let stand_alone = args.iter().any(|arg| matches!(arg.as_str(), "-s" | "--stand-alone"));
    let args: Vec<String> = args
        .iter()
        .filter(|arg| {
            !matches!(arg.as_str(), "-s" | "--stand-alone" | "-c" | "--stand-alone-w-cpg")
        })
        .cloned()
        .collect();
    if let Err(exit) = daemon::start("pacemaker-fenced", &args) {
        return exit;
    }
    match run(stand_alone) {
        Ok(exit) => exit.code(),
        Err(error) => {
            base::error!("{}", daemon::fatal_error(&error));
            CrmExit::Fatal.code()
        }
    }
}

fn join_cluster() -> io::Result<(Wire, Group)> {
    let (mut wire, group) = Wire::connect("stonith-ng", true).map_err(|error| {
        io::Error::other(format!(
            "cannot connect to Corosync: {error}. Check `systemctl status corosync`"
        ))
    })?;
    wire.follow_rings();
    wire.join().map_err(cannot_join)?;
    Ok((wire, group))
}

fn cannot_join(error: CsError) -> io::Error {
    io::Error::other(format!(
        "cannot join the corosync process group: {error}. Check `systemctl status corosync`"
    ))
}

/// With `stand_alone`, which is for tests of agents, the fencer also runs without Corosync.
fn run(stand_alone: bool) -> io::Result<CrmExit> {
    let signals = Signals::new(&[libc::SIGTERM, libc::SIGINT, libc::SIGHUP, libc::SIGPIPE])?;
    let cluster = match join_cluster() {
        Err(_) if stand_alone => None,
        joined => Some(joined?),
    };
    let service = Service::bind(IpcService::Fencer)?;
    let lp = Loop::new()?;
    lp.add(service.fd(), IPC, Interest::READ)?;
    lp.add(&signals, SIGNALS, Interest::READ)?;
    let (own, own_id, nodelist) = match &cluster {
        Some((wire, group)) => {
            lp.add(wire.fd(), CLUSTER, Interest::READ)?;
            (group.own_name().to_owned(), group.own_id().0, NodeList::read().unwrap_or_default())
        }
        None => (host_name(), 0, NodeList::default()),
    };
    let sbd_watch = sbd::sbd_pid().map(|_| SbdWatch::start(own.clone())).transpose()?;
    if let Some(watch) = &sbd_watch {
        lp.add(&watch.results, SBD, Interest::READ)?;
    }
    let warnings = (sbd_watch.is_some() && cluster.is_some()).then(StopWarnings::join);
    let warnings = warnings.transpose().map_err(cannot_join)?;
    if let Some(warnings) = &warnings {
        lp.add(warnings.fd(), WARNINGS, Interest::READ)?;
    }
    let seed = qb::mainloop::now().as_nanos() ^ u64::from(own_id).rotate_left(32);
    let mut shell = Shell {
        lp,
        service,
        cluster,
        core: Core::new(&own, seed)
            .with_pid(std::process::id())
            .with_incarnation(uuid())
            .with_sbd(sbd::local_sbd())
            .with_left_active(left_active_file::read()),
        own,
        agent_dirs: AgentDirs::system(),
        runs: BTreeMap::new(),
        attempts: BTreeMap::new(),
        secret_values: BTreeMap::new(),
        last_metadata_run: METADATA_RUNS,
        tickets: BTreeMap::new(),
        last_ticket: 0,
        cib: CibLink::new(None, CIB_RETRY),
        sbd_watch,
        warnings,
        stale: false,
        exit: None,
        stale_at: None,
    };
    shell.input(Input::Names(nodelist.names.into_iter().map(|(id, name)| (id.0, name)).collect()));
    shell.peers_changed();
    base::notice!("Pacemaker fencer successfully started and accepting connections");
    let mut events = Vec::new();
    let mut trimmer = qb::heap::Trimmer::default();
    loop {
        let deadline = shell.next_deadline();
        trimmer.wait(&shell.lp, deadline, &mut events)?;
        for event in &events {
            match event.token {
                IPC => shell.on_ipc(),
                CLUSTER => shell.on_cluster(),
                CIB => shell.on_cib(),
                SBD => shell.on_sbd(),
                WARNINGS => shell.on_warnings(),
                SIGNALS => {
                    while let Some((signal, _)) = signals.read() {
                        if matches!(signal, libc::SIGTERM | libc::SIGINT) {
                            base::notice!(
                                "Shutting down ({})",
                                agents::exit_status::signal_name(signal)
                            );
                            shell.service.refuse_new_clients();
                            shell.announce_active_resources();
                            if let Some((wire, _)) = &mut shell.cluster {
                                wire.leave();
                            }
                            left_active_file::flush();
                            return Ok(CrmExit::Ok);
                        }
                    }
                }
                Token(token) if token >= RUNS => shell.on_run(token - RUNS),
                Token(_) => {}
            }
        }
        if shell.cluster.as_ref().is_some_and(|(wire, _)| wire.is_lost()) {
            base::crit!("Lost connection to cluster layer, shutting down");
            return Ok(CrmExit::Disconnect);
        }
        shell.stale |= shell.cib.reconnect(&shell.lp, CIB, connect_cib);
        shell.read_config();
        shell.warnings.iter_mut().for_each(|it| it.send(qb::mainloop::now()));
        shell.expire();
        shell.core.handle_timeout(now());
        shell.drain();
        if let Some(exit) = shell.exit {
            left_active_file::flush();
            return Ok(exit);
        }
    }
}

fn not_installed(agent: &str) -> Ended {
    Ended::StartFailed { path: format!("/usr/sbin/{agent}"), errno: libc::ENOENT }
}

fn connect_cib() -> Option<Live> {
    let connected = Live::connect("cib_rw", "stonith-ng").and_then(|mut cib| {
        cib.keep_configuration()?;
        Ok(cib)
    });
    connected
        .inspect_err(|error| base::debug!("The CIB manager cannot be reached yet: {error}"))
        .ok()
}

impl Shell {
    fn next_deadline(&self) -> Option<Time> {
        let runs = self.runs.values().filter_map(|run| run.deadline);
        self.core
            .next_deadline()
            .into_iter()
            .chain(self.cluster.as_ref().and_then(|(_, group)| group.next_deadline()))
            .chain(self.cib.next_deadline())
            .chain(self.warnings.as_ref().and_then(StopWarnings::next_deadline))
            .chain(self.stale_at)
            .chain(runs)
            .min()
    }

    fn input(&mut self, input: Input<'_>) {
        self.core.handle_input(now(), input);
        self.drain();
    }

    fn drain(&mut self) {
        while let Some(output) = self.core.poll_output() {
            match output {
                Output::Respond { ticket, message } => {
                    if let Some((client, id, flags)) = self.tickets.remove(&ticket) {
                        self.service.respond(client, id, flags, &message);
                    }
                }
                Output::Notify { client, message } => self.service.event(client, &message),
                Output::Send { to, message } => self.send(to.as_deref(), &message),
                Output::Run { job, device, agent, call, timeout } => {
                    self.start(job, &device, &agent, call, timeout);
                }
                Output::ReadMetadata { agent } => self.read_metadata(agent),
                Output::StoreLeftActive(text) => left_active_file::write(text),
                Output::Panic(why) => {
                    base::log!(Priority::Emerg, "Signaling parent to panic: {why}");
                    self.exit = Some(CrmExit::Panic);
                }
                Output::Log(priority, text) => base::log!(priority, "{text}"),
            }
        }
        if let Some((wire, group)) = &mut self.cluster {
            wire.flush(group);
        }
    }

    // --- clients --------------------------------------------------------------------------------

    fn on_ipc(&mut self) {
        while let Some(event) = self.service.next() {
            match event {
                Event::Connected(client) => {
                    let Some(known) = self.service.client(client) else { continue };
                    let (uuid, pid) = (known.uuid.clone(), known.pid);
                    let privileged = known.privileged;
                    self.input(Input::Connected { client, uuid, pid, privileged });
                }
                Event::Disconnected(client) => {
                    self.tickets.retain(|_, (owner, ..)| *owner != client);
                    self.input(Input::Disconnected { client });
                }
                Event::Request(client, request) => self.on_request(client, &request),
            }
        }
    }

    fn on_request(&mut self, client: u64, request: &Request) {
        let Some(message) = &request.xml else {
            if request.wants_response() {
                let nack = crate::service::acknowledgement("nack", "st_ipc_dispatch", 76);
                self.service.respond(client, request.id, request.flags, &nack);
            }
            return;
        };
        let ticket = request.wants_response().then(|| {
            self.last_ticket += 1;
            self.tickets.insert(self.last_ticket, (client, request.id, request.flags));
            self.last_ticket
        });
        self.input(Input::Request { client, ticket, request: message, fresh_id: uuid() });
    }

    // --- peers ----------------------------------------------------------------------------------

    /// Sends a message to one fencer or to all. A stand-alone fencer is its own only peer.
    fn send(&mut self, to: Option<&str>, message: &Element) {
        match &mut self.cluster {
            Some((_, group)) => group.send_to(to, Kind::StonithNg, message),
            None => {
                let input = Input::Peer { from: &self.own, message, fresh_id: uuid() };
                self.core.handle_input(now(), input);
            }
        }
    }

    fn on_cluster(&mut self) {
        let Some((wire, group)) = &mut self.cluster else { return };
        let events = match wire.dispatch(group) {
            Ok(events) => events,
            Err(error) => {
                base::error!(
                    "Cluster connection failed: {error}. Check `systemctl status corosync`"
                );
                return;
            }
        };
        let (rings, mut peers) = (wire.take_rings(), false);
        for event in events {
            match event {
                GroupEvent::Message { name, xml, .. } => {
                    if std::mem::take(&mut peers) {
                        self.peers_changed();
                    }
                    self.input(Input::Peer { from: &name, message: &xml, fresh_id: uuid() });
                }
                GroupEvent::Peer(change) => {
                    peers = true;
                    if !matches!(change.what, Change::Online(_)) {
                        // Announce our name, as upstream's fencers do.
                        self.send(None, &self.core.hello());
                    }
                }
                GroupEvent::Membership { .. } => peers = true,
                GroupEvent::Refused { from, why } => {
                    base::warning!(
                        "Dropped a message from node ID {from}: {why}. If this repeats, report it \
                         as a bug with the logs of both nodes"
                    );
                }
                GroupEvent::Evicted => {
                    if let Some((wire, _)) = &mut self.cluster {
                        wire.evicted();
                    }
                }
            }
        }
        if peers {
            self.peers_changed();
        }
        for members in rings {
            self.input(Input::Ring(members.iter().map(|id| id.0).collect()));
        }
        self.drain();
    }

    fn peers_changed(&mut self) {
        let Some((_, group)) = &self.cluster else {
            return self.input(Input::Peers([(self.own.clone(), 0)].into()));
        };
        let peers = || group.peers().iter();
        let named = peers().filter_map(|peer| Some((peer.id.0, peer.name.clone()?))).collect();
        let active = peers().filter(|peer| peer.is_active());
        let active = active.map(|peer| (peer.label().to_owned(), peer.id.0)).collect();
        self.input(Input::Names(named));
        self.input(Input::Peers(active));
    }

    // --- agents ---------------------------------------------------------------------------------

    fn start(
        &mut self,
        job: u64,
        device: &str,
        agent: &str,
        mut call: FenceCall,
        timeout: Duration,
    ) {
        self.attempts.extend(DeviceAttempt::of(device, &call).map(|attempt| (job, attempt)));
        let names = secrets::names(&call.params);
        let secrets = secrets::substitute(SECRETS_DIR.path(), device, &mut call.params);
        let values = names.iter().filter_map(|name| call.params.get(name).cloned());
        self.secret_values.insert(job, values.collect());
        match (secrets, self.agent_dirs.fence_program(agent)) {
            (Err(error), _) => {
                base::error!("Not running {agent} for {device}: {error}");
                let ended = Ended::NoSecrets(error.to_string());
                self.ended(job, None, ended, String::new(), String::new());
            }
            (Ok(()), Some(program)) => self.run(job, &program.command(&call), timeout, None),
            (Ok(()), None) => {
                self.ended(job, None, not_installed(agent), String::new(), String::new());
            }
        }
    }

    fn read_metadata(&mut self, agent: String) {
        let Some(program) = self.agent_dirs.fence_program(&agent) else {
            let ended = not_installed(&agent);
            return self.ended(METADATA_RUNS, Some(agent), ended, String::new(), String::new());
        };
        self.last_metadata_run += 1;
        self.run(
            self.last_metadata_run,
            &program.metadata_command(),
            METADATA_TIMEOUT,
            Some(agent),
        );
    }

    fn run(
        &mut self,
        number: u64,
        command: &Command,
        timeout: Duration,
        metadata_of: Option<String>,
    ) {
        match Process::start(command) {
            Ok(process) => {
                let token = Token(RUNS + number);
                let deadline = Some(qb::mainloop::now() + timeout);
                let mut run = Run { process, deadline, metadata_of };
                let watched = run
                    .process
                    .wakers()
                    .into_iter()
                    .try_for_each(|fd| self.lp.add(fd, token, Interest::READ));
                if let Err(error) = watched {
                    base::error!(
                        "Killing a fence agent: cannot add its process to the event loop: {error}. \
                         Check that the node has enough memory and file descriptors"
                    );
                    run.process.kill(true);
                }
                self.runs.insert(number, run);
                self.on_run(number);
            }
            Err(ended) => self.ended(number, metadata_of, ended, String::new(), String::new()),
        }
    }

    fn on_run(&mut self, number: u64) {
        let Some(run) = self.runs.get_mut(&number) else { return };
        let Some(finished) = run.process.advance() else { return };
        let metadata_of = self.runs.remove(&number).and_then(|run| run.metadata_of);
        self.ended(number, metadata_of, finished.ended, finished.stdout, finished.stderr);
        self.drain();
    }

    fn ended(
        &mut self,
        number: u64,
        metadata_of: Option<String>,
        ended: Ended,
        stdout: String,
        stderr: String,
    ) {
        let values = self.secret_values.remove(&number).unwrap_or_default();
        let stderr = base::secrets::redact(&stderr, &values);
        if let Some(attempt) = self.attempts.remove(&number) {
            events::submit(&attempt.ended(&ended, &stderr));
        }
        let input = match metadata_of {
            Some(agent) => {
                let capabilities = Capabilities::read(&ended, &stdout, &stderr);
                Input::MetadataRead { agent, capabilities }
            }
            None => Input::Ended { job: number, ended, stdout, stderr },
        };
        self.core.handle_input(now(), input);
    }

    fn expire(&mut self) {
        let now = qb::mainloop::now();
        for run in self.runs.values_mut() {
            if run.deadline.is_some_and(|at| at <= now) {
                run.deadline = None;
                run.process.kill(true);
            }
        }
    }

    // --- sbd ------------------------------------------------------------------------------------

    fn on_sbd(&mut self) {
        while let Some(Ok(result)) = self.sbd_watch.as_ref().map(SbdWatch::next_result) {
            self.input(result);
        }
    }

    /// sbd does not reset a node after a clean shutdown. The peers must know if that matters.
    fn announce_active_resources(&mut self) {
        if self.sbd_watch.is_none() {
            return;
        }
        let cib = Live::connect("cib_ro", "stonith-ng").ok().and_then(|mut it| it.document().ok());
        self.input(Input::Exits(
            cib.iter().flat_map(sbd_check::nodes_with_unmanaged_resources).collect(),
        ));
        let flaw = sbd_check::flaw_at_shutdown(cib.as_ref(), &self.own);
        if let Some(warnings) = &mut self.warnings {
            let last = StopWarning { node: self.own.clone(), may_leave_active: flaw.is_some() };
            warnings.set_last(qb::mainloop::now(), last);
        }
        let Some(flaw) = flaw else { return };
        self.input(Input::SbdChecked(Some(flaw)));
        let Some((wire, group)) = &mut self.cluster else { return };
        let until = qb::mainloop::now() + FAREWELL_TIMEOUT;
        while let Some(at) = group.next_deadline().filter(|at| *at < until && !wire.is_lost()) {
            std::thread::sleep(at.since(qb::mainloop::now()));
            wire.flush(group);
        }
    }

    fn on_warnings(&mut self) {
        let Some(warnings) = &mut self.warnings else { return };
        match warnings.receive(qb::mainloop::now()) {
            Ok(all) => all.into_iter().for_each(|it| self.input(Input::Warned(it))),
            Err(error) => {
                base::crit!("Lost connection to cluster layer ({error}), shutting down");
                self.exit = Some(CrmExit::Disconnect);
            }
        }
    }

    // --- the CIB --------------------------------------------------------------------------------

    fn on_cib(&mut self) {
        loop {
            let Some(cib) = self.cib.connection() else { return };
            match cib.try_event() {
                Ok(Some(event)) => self.stale |= config::is_affected_by(&event),
                Ok(None) => return,
                Err(error) => {
                    base::debug!("Reading from the CIB manager: {error}");
                    return self.cib.close(&self.lp, Priority::Warning);
                }
            }
        }
    }

    /// Applies the watchdog settings. Exits if the local sbd cannot meet them, because peers would
    /// rely on a reset that never happens.
    fn read_watchdog(&mut self, cib: &Arc<Element>, clock: scheduler::Input) {
        let settings = Settings::read(cib, &scheduler::rules::options(cib, clock));
        for text in &settings.ignored {
            base::error!("{text}");
        }
        let (sbd, runs) = (sbd::SbdTimeout::of_environment(), sbd::sbd_pid().is_some());
        let own = &self.own;
        let watchdog = match settings.validate(own, &sbd, runs) {
            Ok(watchdog) => watchdog,
            Err(error) => {
                base::log!(Priority::Emerg, "Shutting down: {error}");
                self.exit = Some(CrmExit::Fatal);
                return;
            }
        };
        if let Some(watch) = &self.sbd_watch {
            watch.configure(Configuration { cib: Arc::clone(cib), wait: watchdog.wait_for(own) });
        }
        self.input(Input::Watchdog(watchdog));
    }

    /// Rereads the configuration if it may have changed.
    fn read_config(&mut self) {
        self.stale |= self.stale_at.is_some_and(|at| at <= qb::mainloop::now());
        if !std::mem::take(&mut self.stale) {
            return;
        }
        let Some(cib) = self.cib.connection() else { return };
        match cib.document() {
            Ok(root) => {
                let now = now();
                let clock = scheduler::Input {
                    now: now.unix_seconds,
                    local_offset: crate::schedulerd::shell::local_offset(now.unix_seconds),
                    ..scheduler::Input::default()
                };
                self.read_watchdog(&root, clock);
                let config = config::read(&root, &self.own, clock);
                self.stale_at = config.changes_at.map(|at| {
                    let seconds = u64::try_from(at - now.unix_seconds).unwrap_or(0).max(1);
                    now.mono + Duration::from_secs(seconds)
                });
                if let Some(warnings) = &mut self.warnings {
                    warnings.set(now.mono, sbd_check::stop_warning(&root, &config, &self.own));
                }
                self.input(Input::Configured(config));
            }
            Err(failure) => {
                base::warning!(
                    "Could not read the CIB: {}; retrying after reconnecting to the CIB manager",
                    failure.rc
                );
                self.cib.close(&self.lp, Priority::Warning);
            }
        }
    }
}
