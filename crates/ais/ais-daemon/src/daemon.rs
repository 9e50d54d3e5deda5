//! The main loop of `quorate-ais`. It passes the input from the engine, the clients and the
//! resource manager to [`Node`], and carries out its outputs.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::Duration;

use ais::ids::client_serial;
use ais::node::{Input, Node, Output};
use ais::protocol::Request;
use ais::replica::{Availability, ClusterInput};
use ais::{Clock, Error, Stamp, limits};
use base::Time;
use base::log::Priority;
use corosync_client::CsError;
use qb::access::ClusterIds;
use qb::mainloop::{self, Event, Interest, Loop, Signals, Token};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use rustix::time::ClockId;

use crate::access::Rights;
use crate::clients::{self, Client};
use crate::engine::{Engine, read_clock};
use crate::listener::Listener;
use crate::processes::{self, Processes};
use crate::sources::{Sources, Update};

/// The main loop's token for the listener. Tokens 0 to 2 are the connections to the engine.
const LISTENER: u64 = 3;
const SIGNALS: u64 = 4;
/// Updates from the resource manager: the state of fencing and the cluster's events. A
/// client's token is its number, which is greater.
const SOURCES: u64 = 5;

/// The most requests of one client in one turn of the loop.
const REQUESTS_PER_TURN: usize = 16;
/// A client with this many bytes of unread replies is not served until it reads them.
const BACKLOG_MAX: usize = 256 << 10;
/// The pause before a message is offered to a busy engine again.
const SEND_RETRY: Duration = Duration::from_millis(2);
/// The interval of the notifications for systemd's watchdog.
const HEARTBEAT: Duration = Duration::from_secs(5);
/// Asks systemd for 30 s more to start or stop.
const EXTEND_TIMEOUT: &str = "EXTEND_TIMEOUT_USEC=30000000";
/// How long the daemon waits for the engine to start.
const ENGINE_START: Duration = Duration::from_secs(30);

fn clock() -> Clock {
    Clock { mono: mainloop::now(), wall: Stamp(read_clock(ClockId::Realtime)) }
}

fn system_error(error: io::Error) -> String {
    format!(
        "Exiting because a system call failed: {error}. Check that the node has enough memory, \
         threads and file descriptors"
    )
}

fn engine_error(error: CsError) -> String {
    format!("The connection to corosync is lost ({error}). Start corosync, then this daemon")
}

fn connect_engine() -> Result<Engine, String> {
    let deadline = mainloop::now() + ENGINE_START;
    loop {
        match Engine::connect() {
            Err(error) if error != CsError::ACCESS && mainloop::now() < deadline => {
                std::thread::sleep(Duration::from_millis(100));
            }
            other => {
                let advice = "Check that it is running, and that this daemon runs as root";
                return other
                    .map_err(|error| format!("Cannot connect to corosync ({error}). {advice}"));
            }
        }
    }
}

pub(crate) fn run(max_locks: usize, max_clients: usize) -> Result<(), String> {
    // Each client needs three descriptors. If raising the limit fails, fewer clients are accepted.
    let maximum = getrlimit(Resource::Nofile).maximum;
    let _ = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum });
    let listener = Listener::bind()?;
    let (sources, fencing) = mainloop::without_signals(Sources::start).map_err(system_error)?;
    let mut engine = connect_engine()?;
    let signals = Signals::new(&[libc::SIGTERM, libc::SIGINT]).map_err(system_error)?;
    let configuration = engine.configuration().map_err(engine_error)?;
    let mut node = Node::new(clock(), engine.process, configuration, max_locks);
    engine.publish_fencing(fencing.is_enabled()).map_err(engine_error)?;
    fencing.inputs(engine.process.node).for_each(|it| node.handle_input(clock(), it));

    let events = Loop::new().map_err(system_error)?;
    let others = [&listener.socket as &dyn std::os::fd::AsFd, &signals].map(|it| it.as_fd());
    for (token, fd) in (0..).zip(engine.fds().into_iter().chain(others).chain([sources.fd()])) {
        events.add(fd, Token(token), Interest::READ).map_err(system_error)?;
    }
    base::log!(Priority::Notice, sub: "AIS", "Started on node {}", engine.process.node);
    Daemon {
        node,
        engine,
        listener,
        sources,
        events,
        signals,
        stage: Stage::Starting,
        cluster: pacemaker_client::account::cluster_ids(),
        max_clients,
        clients: BTreeMap::new(),
        accepted: 0,
        touched: BTreeSet::new(),
        processes: Processes::default(),
        is_full: false,
    }
    .serve()
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// Until the daemon has the state.
    Starting,
    Ready,
    /// Until another daemon has the state.
    Stopping,
    Stopped,
}

struct Daemon {
    node: Node,
    engine: Engine,
    listener: Listener,
    sources: Sources,
    events: Loop,
    signals: Signals,
    stage: Stage,
    cluster: ClusterIds,
    /// The most clients of one process.
    max_clients: usize,
    clients: BTreeMap<u64, Client>,
    /// The number of connections so far.
    accepted: u64,
    /// The clients that may have requests to handle or replies to send.
    touched: BTreeSet<u64>,
    /// The processes that AMF components have asked the daemon to monitor.
    processes: Processes,
    /// Whether the last connection was rejected. Of consecutive rejections, only the first is
    /// logged.
    is_full: bool,
}

impl Daemon {
    fn serve(mut self) -> Result<(), String> {
        let (mut events, mut heartbeat, mut retry) = (Vec::new(), Time::ZERO, None);
        loop {
            let at_once = (!self.touched.is_empty()).then_some(Time::ZERO);
            let deadlines = [self.node.next_deadline(), Some(heartbeat), retry, at_once];
            self.events
                .wait(deadlines.into_iter().flatten().min(), &mut events)
                .map_err(system_error)?;
            // CPG messages come first, so that a request sees all changes that have arrived.
            events.sort_by_key(|event| event.token);
            for event in &events {
                self.on_event(event)?;
            }
            let now = clock();
            if self.node.next_deadline().is_some_and(|at| at <= now.mono) {
                self.node.handle_timeout(now);
            }
            if heartbeat <= now.mono {
                heartbeat = now.mono + HEARTBEAT;
                base::systemd::notify("WATCHDOG=1");
                if self.stage != Stage::Ready && self.node.is_transferring() {
                    base::systemd::notify(EXTEND_TIMEOUT);
                }
            }
            self.serve_clients()?;
            match self.stage {
                Stage::Starting if self.node.is_ready() => self.report_ready(),
                Stage::Stopped => return Ok(()),
                _ => {}
            }
            let is_sent = self.engine.flush().map_err(engine_error)?;
            retry = (!is_sent).then_some(now.mono + SEND_RETRY);
        }
    }

    fn report_ready(&mut self) {
        // Waiting for quorum would delay the resource manager, which starts after this daemon.
        if self.node.availability() == Availability::ReadOnly {
            let text = "This node has no quorum, so it has not received the shared data yet. Do not \
                        stop quorate-ais on the other nodes until it has";
            base::log!(Priority::Notice, sub: "AIS", "{text}");
        }
        self.stage = Stage::Ready;
        base::systemd::notify_ready();
    }

    fn on_signal(&mut self) {
        if self.stage == Stage::Stopping {
            let text = "Stopping on a second request, without handing over the shared data";
            base::log!(Priority::Warning, sub: "AIS", "{text}");
            self.stage = Stage::Stopped;
        } else if self.stage != Stage::Stopped {
            base::log!(Priority::Notice, sub: "AIS", "Stopping on request");
            self.stage = Stage::Stopping;
            self.node.handle_input(clock(), Input::Stop);
        }
    }

    fn on_event(&mut self, event: &Event) -> Result<(), String> {
        match event.token.0 {
            index @ ..LISTENER => {
                let handle = |input: ClusterInput<'_>| {
                    self.node.handle_input(clock(), Input::Cluster(input))
                };
                self.engine.dispatch(index, handle).map_err(engine_error)?;
            }
            LISTENER => self.accept(),
            SIGNALS => {
                if self.signals.read().is_some() {
                    self.on_signal();
                }
            }
            SOURCES => {
                for update in self.sources.take() {
                    let mut handle = |input| self.node.handle_input(clock(), input);
                    match update {
                        Update::Fencing(it) => {
                            self.engine.publish_fencing(it.is_enabled()).map_err(engine_error)?;
                            it.inputs(self.engine.process.node).for_each(handle);
                        }
                        Update::Event(content) => handle(Input::ClusterEvent(content)),
                    }
                }
            }
            token @ processes::TOKENS.. => {
                self.report_exit((token - processes::TOKENS) as u32);
                self.watch_processes();
            }
            number => {
                let Some(client) = self.clients.get_mut(&number) else { return Ok(()) };
                if event.hangup || event.error || event.readable && client.receive().is_err() {
                    self.disconnect(number);
                } else {
                    self.touched.insert(number);
                }
            }
        }
        Ok(())
    }

    fn accept(&mut self) {
        let Ok((socket, _)) = self.listener.socket.accept() else { return };
        let Ok(peer) = rustix::net::sockopt::socket_peercred(&socket) else { return };
        let pid = peer.pid.as_raw_pid();
        let limit = self.reached_limit(pid);
        let was_full = std::mem::replace(&mut self.is_full, limit.is_some());
        if let Some(limit) = limit {
            if !was_full {
                base::log!(Priority::Warning, sub: "AIS", "Rejecting new clients: {limit}");
            }
            return clients::reject(&socket, Error::NoResources);
        }
        self.accepted += 1;
        let number = client_serial(self.accepted, pid.unsigned_abs());
        let rights = Rights::of(&socket, peer, self.cluster);
        if let Ok(client) = Client::accept(socket, pid, rights)
            && self.events.add(client.fd(), Token(number), client.interest).is_ok()
        {
            self.clients.insert(number, client);
            self.node.handle_input(clock(), Input::Connected(number));
        }
    }

    /// Describes the limit that another connection of this process would exceed, with advice.
    fn reached_limit(&self, pid: i32) -> Option<String> {
        let of_process = self.clients.values().filter(|client| client.pid == pid).count();
        if of_process >= self.max_clients {
            return Some(format!(
                "process {pid} has {of_process} connections, the limit for one process. Check \
                 that it closes those that it no longer uses, or raise --max-clients"
            ));
        }
        let all = self.clients.len();
        (all >= limits::CLIENTS).then(|| {
            format!(
                "{all} clients are connected, the limit for one node. `ss -xp` lists their \
                 processes"
            )
        })
    }

    fn disconnect(&mut self, number: u64) {
        self.clients.remove(&number);
        self.node.handle_input(clock(), Input::Disconnected(number));
    }

    fn report_exit(&mut self, pid: u32) {
        self.node
            .handle_input(clock(), Input::ProcessEnded { pid, exits: processes::exit_kind(pid) });
    }

    fn watch_processes(&mut self) {
        for pid in self.processes.watch(&self.events, &self.node.monitored()) {
            self.report_exit(pid);
        }
    }

    fn serve_clients(&mut self) -> Result<(), String> {
        self.handle_outputs()?;
        for number in std::mem::take(&mut self.touched) {
            self.handle_requests(number)?;
            // The `for` loop below must flush this client, too.
            self.touched.insert(number);
        }
        for number in std::mem::take(&mut self.touched) {
            if self.flush(number).is_err() {
                self.disconnect(number);
            }
        }
        self.handle_outputs()
    }

    fn may_serve(&self, number: u64) -> bool {
        self.node.is_ready_for(number)
            && self.clients.get(&number).is_some_and(|client| client.backlog() < BACKLOG_MAX)
    }

    fn handle_requests(&mut self, number: u64) -> Result<(), String> {
        for _ in 0..REQUESTS_PER_TURN {
            let may_serve = self.may_serve(number);
            let client = self.clients.get_mut(&number);
            let Some(client) = client.filter(|client| may_serve && client.has_request()) else {
                break;
            };
            match client.next_request() {
                None => {
                    let pid = client.pid;
                    base::log!(
                        Priority::Info,
                        sub: "AIS",
                        "Disconnecting process {pid}: invalid request. Check that the process uses \
                         the client libraries of this version of Quorate"
                    );
                    self.disconnect(number);
                }
                Some((call, request)) if !client.rights.allow(&request) => {
                    client.reply(call, &Err(Error::Access));
                }
                Some((call, request)) => {
                    let is_for_component = matches!(request, Request::Component { .. });
                    self.node
                        .handle_input(clock(), Input::Request { client: number, call, request });
                    if is_for_component {
                        self.watch_processes();
                    }
                }
            }
            self.handle_outputs()?;
        }
        Ok(())
    }

    /// Sends a client's replies, and reads from it again only if it can be served.
    fn flush(&mut self, number: u64) -> io::Result<()> {
        self.clients.get_mut(&number).map_or(Ok(()), Client::flush)?;
        let may_serve = self.may_serve(number);
        let Some(client) = self.clients.get_mut(&number) else { return Ok(()) };
        if may_serve && client.has_request() {
            self.touched.insert(number);
        }
        let interest =
            Interest { read: may_serve && !client.has_request(), write: client.backlog() > 0 };
        if std::mem::replace(&mut client.interest, interest) != interest {
            self.events.modify(client.fd(), Token(number), interest)?;
        }
        Ok(())
    }

    /// Carries out the pending outputs of `node`.
    fn handle_outputs(&mut self) -> Result<(), String> {
        while let Some(output) = self.node.poll_output() {
            match output {
                Output::Send(message) => self.engine.send(message),
                Output::Reply { client, call, outcome } => {
                    self.clients.entry(client).and_modify(|client| client.reply(call, &outcome));
                    self.touched.insert(client);
                }
                Output::Ready(client) => drop(self.touched.insert(client)),
                Output::HasNotices { client, any } => {
                    self.clients.entry(client).and_modify(|client| client.signal(any));
                }
                Output::Log(priority, text) => base::log!(priority, sub: "AIS", "{text}"),
                Output::Failed(text) => return Err(text),
                Output::Stopped => self.stage = Stage::Stopped,
            }
        }
        Ok(())
    }
}
