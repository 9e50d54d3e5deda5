//! The event loop of `pacemaker-based`.
//!
//! It polls the IPC endpoints `cib_ro`, `cib_rw` and `cib_shm`, the CPG group `cib`, signals, and
//! the descriptors of [remote access](super::remote).

use std::io;
use std::sync::Arc;
use std::sync::{LazyLock, Mutex, PoisonError};

use base::options::{self, Opt, Parsed, UsageError, flag, value};
use base::{CrmExit, Time};
use cib::store::{DIRECTORY, Source, Store};
use cib::{CibVersion, ResultCode};
use pacemaker_client::account;
use pacemaker_client::cib::kept::Question;
use pacemaker_client::cib::unit_log;
use qb::access::IpcService;
use qb::background::{Background, Results};
use qb::mainloop::{Interest, Loop, Signals, Token};

use super::core::{Based, Input, NewClient, Output};
use super::disk::{Disk, format_date};
use super::messages;
use super::remote::listeners::{ClientEvent, FIRST_TOKEN, RemoteListeners};
use super::remote::login;
use crate::cluster::group::{Event as GroupEvent, Group};
use crate::cluster::message::Kind;
use crate::cluster::wire::{self, Wire, host_name};
use crate::daemon;
use crate::journal::drafts;
use crate::service::{Event, Service};
use cib::settings::Daemon;

const SERVICES: [IpcService; 3] = [IpcService::CibRo, IpcService::CibRw, IpcService::CibShm];
/// The IPC endpoints plus TCP. A client's number is `connection * N_ENDPOINTS + endpoint`.
const N_ENDPOINTS: u64 = SERVICES.len() as u64 + 1;
/// The endpoint number of TCP clients.
const REMOTE: u64 = SERVICES.len() as u64;
/// Limit on remote requests per pass of the event loop.
const REMOTE_BATCH: usize = 64;
const CLUSTER: Token = Token(10);
const SIGNALS: Token = Token(11);
const HISTORY: Token = Token(12);

/// Reads logs and events for clients.
static READER: Background = Background::new("history", 256);
/// Waits for the lines of units, so that a slow journal delays no request for events.
static UNIT_LOG_READER: Background = Background::new("unit-log", 8);
/// The node that asked, its request, and the answer.
type HistoryRead = (Option<String>, xml::Element, Result<xml::Element, ResultCode>);

/// Reads the requested logs, scheduler inputs or events of this node.
fn read_history(request: &xml::Element) -> Result<xml::Element, ResultCode> {
    let data = messages::field(request, "cib_calldata").ok_or(ResultCode::EINVAL)?;
    if data.name() == unit_log::NAME {
        return super::unit_log::answer(data);
    }
    let answer = if data.name() == "events" {
        static REPLIER: LazyLock<Mutex<events::Replier>> =
            LazyLock::new(|| Mutex::new(events::Replier::new(events::Journal::local())));
        REPLIER.lock().unwrap_or_else(PoisonError::into_inner).reply(&data.text()).map(|answer| {
            let mut reply = xml::Element::new("events");
            reply.push_text(answer);
            reply
        })
    } else {
        let log = std::env::var("PCMK_logfile").ok().map(|log| base::paths::resolve(&log));
        Question::read(data).ok_or(ResultCode::EINVAL)?.answer(base::paths::root(), log.as_deref())
    };
    answer.map_err(|error| match error.kind() {
        io::ErrorKind::InvalidInput => ResultCode::EINVAL,
        io::ErrorKind::NotFound => ResultCode::ENXIO,
        _ => ResultCode::EACCES,
    })
}

const OPTIONS: &[Opt] = &[
    flag("stand-alone", 's', "", "Run without a cluster"),
    flag("disk-writes", 'w', "", "Write the CIB to disk (the default)"),
    value("cib-root", 'r', "DIR", "", "Directory of the CIB"),
    flag("verbose", 'V', "common", ""),
    value("logfile", 'l', "FILE", "common", ""),
];

struct Args {
    stand_alone: bool,
    directory: String,
    /// The remaining command line, for [`daemon::start`].
    rest: Vec<String>,
}

fn parse_args(args: &[String]) -> Args {
    let words = args.get(1..).unwrap_or_default();
    let parsed = match options::parse(OPTIONS, words) {
        Ok(parsed) => parsed,
        // A final option that lacks its value is ignored.
        Err(UsageError::MissingArgument(_)) => return parse_args(&args[..words.len()]),
        // `daemon::start` handles `--help` and `--version`, and rejects other options.
        Err(UsageError::Unknown(option) | UsageError::UnexpectedArgument(option)) => {
            let command = words.first().filter(|word| !word.starts_with('-')).cloned();
            let typed = words.iter().find(|word| word.starts_with(&format!("{option}=")));
            let rest = command.into_iter().chain([typed.cloned().unwrap_or(option)]).collect();
            Parsed { items: Vec::new(), rest }
        }
    };
    let mut rest: Vec<String> = args.iter().take(1).chain(&parsed.rest).cloned().collect();
    rest.extend(std::iter::repeat_n("-V".to_owned(), parsed.count("verbose")));
    rest.extend(parsed.value("logfile").map(|file| format!("--logfile={file}")));
    let directory = parsed.value("cib-root").map_or_else(|| DIRECTORY.to_owned(), str::to_owned);
    Args { stand_alone: parsed.has("stand-alone"), directory, rest }
}

/// `pacemaker-based`.
pub fn main(args: &[String]) -> i32 {
    let args = parse_args(args);
    if args.rest.get(1).is_some_and(|word| word == "metadata") {
        print!("{}", daemon::metadata(Daemon::Based));
        return CrmExit::Ok.code();
    }
    // Internal: the daemon re-executes itself to check a password.
    if args.rest.get(1).is_some_and(|word| word == login::SUBCOMMAND) {
        return login::main();
    }
    if let Err(exit) = daemon::start("pacemaker-based", &args.rest) {
        return exit;
    }
    base::notice!("Starting Pacemaker CIB manager");
    match run(&args) {
        Ok(exit) => exit,
        Err(error) => {
            base::crit!("{}", daemon::fatal_error(&error));
            CrmExit::Fatal.code()
        }
    }
}

struct Shell {
    lp: Loop,
    services: Vec<Service>,
    cluster: Option<(Wire, Group)>,
    core: Based,
    disk: Disk,
    history: Results<HistoryRead>,
    listeners: RemoteListeners,
    length: CachedSize,
    exit: Option<i32>,
}

/// The size of the serialized CIB. It is cached because measuring costs more than a change.
#[derive(Debug, Default)]
struct CachedSize {
    bytes: usize,
    version: Option<CibVersion>,
    not_before: Time,
}

/// After measuring, wait for this multiple of the time it took.
const MEASURE_PAUSE_FACTOR: u32 = 500;

impl CachedSize {
    /// The size of `document`. It may be outdated during the pause after a measurement.
    fn of(&mut self, document: &xml::Element) -> usize {
        let (now, version) = (qb::mainloop::now(), Some(CibVersion::of(document)));
        if self.version != version && now >= self.not_before {
            self.bytes = document.to_text().len();
            self.version = version;
            let end = qb::mainloop::now();
            self.not_before = end + end.since(now) * MEASURE_PAUSE_FACTOR;
        }
        self.bytes
    }
}

fn run(args: &Args) -> io::Result<i32> {
    let signals = Signals::new(&[libc::SIGTERM, libc::SIGINT, libc::SIGHUP, libc::SIGPIPE])?;
    let store = Store::new(&args.directory, account::daemon_ids());
    let mut loaded = store.load().map_err(|error| {
        let text = format!(
            "cannot use {}: {error}; this daemon needs write access to the file, its signature and \
             their directory",
            store.path().display()
        );
        io::Error::new(error.kind(), text)
    })?;
    for note in &loaded.notes {
        base::error!("{note}");
    }
    match &loaded.source {
        Source::File => {
            base::info!("Reading cluster configuration file {}", store.path().display())
        }
        Source::Backup(path) => base::warning!(
            "Using the backup {}; it may lack the latest configuration changes. Review the \
             configuration with `crm configure show`",
            path.display()
        ),
        Source::Nothing => {
            base::warning!("Continuing with an empty configuration.");
            if base::distribution::Distribution::current().has_default_stickiness() {
                cib::document::add_default_stickiness(&mut loaded.document);
            }
        }
    }
    let cluster = if args.stand_alone {
        None
    } else {
        let connected = Wire::connect("cib", true);
        Some(connected.map_err(|error| {
            io::Error::other(format!(
                "cannot connect to Corosync: {error}; check `systemctl status corosync`"
            ))
        })?)
    };
    let node = cluster.as_ref().map_or_else(host_name, |(_, group)| group.own_name().to_owned());
    let disk = Disk::new(store, Arc::new(loaded.document.clone()))?;
    let mut core = Based::new(&node, loaded.document, account::groups_of_user, format_date);
    if args.stand_alone {
        core.set_stand_alone();
    }
    let lp = Loop::new()?;
    lp.add(&signals, SIGNALS, Interest::READ)?;
    let history = Results::new()?;
    lp.add(&history, HISTORY, Interest::READ)?;
    let mut shell = Shell {
        lp,
        services: Vec::new(),
        cluster,
        core,
        disk,
        history,
        listeners: RemoteListeners::default(),
        length: CachedSize::default(),
        exit: None,
    };
    if let Some((wire, _)) = &mut shell.cluster {
        wire.join().map_err(|error| {
            io::Error::other(format!(
                "cannot join the corosync process group: {error}; check `journalctl -u corosync`"
            ))
        })?;
        shell.lp.add(wire.fd(), CLUSTER, Interest::READ)?;
    }
    for (at, endpoint) in SERVICES.into_iter().enumerate() {
        let service = Service::bind(endpoint)?;
        shell.lp.add(service.fd(), Token(at as u64), Interest::READ)?;
        shell.services.push(service);
    }
    shell.drain();
    base::notice!("Pacemaker CIB manager successfully started and accepting connections");
    shell.serve(&signals)
}

impl Shell {
    fn serve(mut self, signals: &Signals) -> io::Result<i32> {
        let mut events = Vec::new();
        let mut trimmer = qb::heap::Trimmer::default();
        loop {
            let group = self.cluster.as_ref().and_then(|(_, group)| group.next_deadline());
            let remote = self.listeners.next_deadline(qb::mainloop::now());
            let deadline = self.core.next_deadline().into_iter().chain(group).chain(remote).min();
            trimmer.wait(&self.lp, deadline, &mut events)?;
            for event in &events {
                match event.token {
                    CLUSTER => self.on_cluster(),
                    SIGNALS => self.on_signals(signals),
                    HISTORY => {
                        for (to, request, result) in self.history.take() {
                            let input = Input::HistoryRead { to, request, result };
                            self.core.handle_input(wire::now(), input);
                        }
                        self.drain();
                    }
                    token if token.0 >= FIRST_TOKEN => {
                        self.listeners.on_event(&self.lp, qb::mainloop::now(), event);
                    }
                    Token(at) => self.on_ipc(at as usize),
                }
            }
            self.core.handle_timeout(wire::now());
            self.drain();
            self.on_remote();
            if let Some(exit) = self.exit {
                if let Some((wire, _)) = &mut self.cluster {
                    wire.leave();
                }
                return Ok(exit);
            }
            if self.cluster.as_ref().is_some_and(|(wire, _)| wire.is_lost()) {
                base::crit!("Exiting immediately after losing connection to cluster layer");
                return Ok(CrmExit::Disconnect.code());
            }
        }
    }

    fn on_signals(&mut self, signals: &Signals) {
        while let Some((signal, _)) = signals.read() {
            if matches!(signal, libc::SIGTERM | libc::SIGINT) {
                base::notice!("Shutting down CIB manager");
                for service in &mut self.services {
                    service.refuse_new_clients();
                }
                self.listeners.shut_down(&self.lp);
                self.handle_input(Input::Shutdown);
            }
        }
    }

    /// Handles the requests of TCP clients and flushes their output.
    fn on_remote(&mut self) {
        let number = |conn: u64| conn * N_ENDPOINTS + REMOTE;
        let now = qb::mainloop::now();
        self.listeners.configure(&self.lp, now, self.core.document());
        self.listeners.handle_timeout(&self.lp, now);
        let mut requests_left = REMOTE_BATCH;
        loop {
            let changes = self.listeners.changes();
            let nothing_new = changes.is_empty();
            for change in changes {
                match change {
                    ClientEvent::Connected { conn, uuid, user } => {
                        let privileged = account::is_privileged(&user);
                        let new = NewClient { uuid, user, pid: 0, privileged, is_remote: true };
                        self.handle_input(Input::Connected(number(conn), new));
                    }
                    ClientEvent::Disconnected(conn) => {
                        self.handle_input(Input::Disconnected(number(conn)));
                    }
                }
            }
            let request = if requests_left > 0 { self.listeners.next_request() } else { None };
            let Some((conn, xml)) = request else {
                self.listeners.flush(&self.lp, now);
                if nothing_new {
                    return;
                }
                continue;
            };
            requests_left -= 1;
            self.handle_input(Input::Request {
                client: number(conn),
                id: 0,
                flags: 0,
                xml: Some(xml),
            });
        }
    }

    fn on_ipc(&mut self, at: usize) {
        let number = |conn: u64| conn * N_ENDPOINTS + at as u64;
        let length = self.length.of(self.core.document());
        if let Some(service) = self.services.get_mut(at) {
            service.expect_documents(length);
        }
        loop {
            let Some(service) = self.services.get_mut(at) else { return };
            let Some(event) = service.next() else { return };
            match event {
                Event::Connected(conn) => {
                    if let Some(client) = service.client(conn) {
                        let new = NewClient {
                            uuid: client.uuid.clone(),
                            user: client.user.clone(),
                            pid: client.pid,
                            privileged: client.privileged,
                            is_remote: false,
                        };
                        self.handle_input(Input::Connected(number(conn), new));
                    }
                }
                Event::Request(conn, request) => self.handle_input(Input::Request {
                    client: number(conn),
                    id: request.id,
                    flags: request.flags,
                    xml: request.xml,
                }),
                Event::Disconnected(conn) => {
                    self.handle_input(Input::Disconnected(number(conn)));
                }
            }
        }
    }

    fn on_cluster(&mut self) {
        let Some((wire, group)) = &mut self.cluster else { return };
        let events = match wire.dispatch(group) {
            Ok(events) => events,
            Err(error) => {
                base::error!(
                    "Connection to Corosync failed: {error}; check `systemctl status corosync`"
                );
                return;
            }
        };
        self.core.handle_input(wire::now(), Input::ActivePeers(group.peers().n_active()));
        for event in events {
            match event {
                GroupEvent::Message { name, xml, .. } => {
                    self.handle_input(Input::Peer(&name, xml));
                }
                GroupEvent::Refused { from, why } => {
                    base::error!(
                        "Dropped a message from node ID {from}: {why}. If this repeats, report it \
                         as a bug with the logs of both nodes"
                    );
                }
                GroupEvent::Evicted => {
                    if let Some((wire, _)) = &mut self.cluster {
                        wire.evicted();
                    }
                }
                GroupEvent::Peer(_) | GroupEvent::Membership { .. } => {}
            }
        }
        self.drain();
    }

    fn handle_input(&mut self, input: Input<'_>) {
        self.core.handle_input(wire::now(), input);
        self.drain();
    }

    /// A client's IPC endpoint and its connection number there; `None` for a TCP client.
    fn service_of(&mut self, client: u64) -> Option<(&mut Service, u64)> {
        let service = self.services.get_mut((client % N_ENDPOINTS) as usize)?;
        Some((service, client / N_ENDPOINTS))
    }

    fn drain(&mut self) {
        while let Some(output) = self.core.poll_output() {
            match output {
                Output::Respond { client, xml, .. } if client % N_ENDPOINTS == REMOTE => {
                    self.listeners.send(client / N_ENDPOINTS, &xml);
                }
                Output::Respond { client, id, flags, xml } => {
                    if let Some((service, conn)) = self.service_of(client)
                        && !service.respond(conn, id, flags, &xml)
                    {
                        service.respond(conn, id, flags, &messages::shortened(&xml));
                    }
                }
                Output::Notify { clients, xml } => {
                    // Record the change in the journal of events before the DC is notified, so that
                    // it appears there before its effects.
                    if let Some(change) = drafts::change(&xml, self.core.document()) {
                        events::submit(&change);
                    }
                    for client in clients.iter().filter(|client| **client % N_ENDPOINTS == REMOTE) {
                        self.listeners.send(client / N_ENDPOINTS, &xml);
                    }
                    for (at, service) in self.services.iter_mut().enumerate() {
                        let own: Vec<u64> = clients
                            .iter()
                            .filter(|client| **client % N_ENDPOINTS == at as u64)
                            .map(|client| client / N_ENDPOINTS)
                            .collect();
                        if own.is_empty() {
                            continue;
                        }
                        let left_out = service.event_to(&own, &xml);
                        if !left_out.is_empty() {
                            service.event_to(&left_out, &messages::shortened(&xml));
                        }
                    }
                }
                Output::Limit { client, limit } => {
                    if let Some((service, conn)) = self.service_of(client) {
                        service.set_backlog_limit(conn, limit);
                    }
                }
                Output::Disconnect(client) if client % N_ENDPOINTS == REMOTE => {
                    self.listeners.disconnect(client / N_ENDPOINTS);
                }
                Output::Disconnect(client) => {
                    if let Some((service, conn)) = self.service_of(client) {
                        service.disconnect(conn);
                    }
                }
                Output::Send { to, xml } => {
                    if let Some((_, group)) = &mut self.cluster {
                        group.send_to(to.as_deref(), Kind::Cib, &xml);
                    }
                }
                Output::Persist(document) => self.disk.write(document),
                Output::ReadHistory { to, request } => {
                    let (results, asked) = (self.history.clone(), (to.clone(), request.clone()));
                    let read = move || {
                        let result = read_history(&asked.1);
                        results.put((asked.0, asked.1, result));
                    };
                    let data = messages::field(&request, "cib_calldata");
                    let is_of_units = data.is_some_and(|it| it.name() == unit_log::NAME);
                    let reader = if is_of_units { &UNIT_LOG_READER } else { &READER };
                    if !reader.run(read) {
                        self.history.put((to, request, Err(ResultCode::ETIMEDOUT)));
                    }
                }
                Output::Exit(code) => self.exit = Some(code),
                Output::Log(priority, text) => base::log!(priority, "{text}"),
            }
        }
        if let Some((wire, group)) = &mut self.cluster {
            wire.flush(group);
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn common_options_are_passed_on() {
        for (line, rest) in [
            ("d -s -VV -r x -l y", "d -V -V --logfile=y"),
            ("d -w metadata", "d metadata"),
            ("d -s --help", "d --help"),
            ("d --verbose=1", "d --verbose=1"),
            ("d -r", "d"),
        ] {
            let args: Vec<String> = line.split(' ').map(str::to_owned).collect();
            assert_eq!(super::parse_args(&args).rest.join(" "), rest);
        }
    }
}
