//! The event loop of `pacemaker-attrd`.
//!
//! Descriptors in the loop: the IPC endpoint `attrd`, the CPG group `attrd`, the connection to
//! the CIB manager, signals.
//!
//! If the CIB manager restarts, this daemon reconnects and rewrites all attributes. (Upstream's
//! daemon exits, which loses the node's attributes.)

use std::io;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use base::CrmExit;
use base::log::Priority;
use pacemaker_client::cib::{self, Live, Op};
use pacemaker_client::client::ClientError;
use pacemaker_client::execd::Execd;
use qb::access::IpcService;
use qb::mainloop::{Interest, Loop, Signals, Token};
use xml::Element;

use super::core::{Attrd, Caller, Input, Output};
use super::update::Update;
use crate::alerts;
use crate::cluster::cib_link::CibLink;
use crate::cluster::group::{Event as GroupEvent, Group};
use crate::cluster::message::Kind;
use crate::cluster::wire::{Wire, cpu_time, now};
use crate::daemon;
use crate::service::{Event, Request, Service};

const IPC: Token = Token(1);
const CLUSTER: Token = Token(2);
const CIB: Token = Token(3);
const SIGNALS: Token = Token(4);
const EXECUTOR: Token = Token(5);

/// The delay between attempts to connect to the CIB manager.
const CIB_RETRY: Duration = Duration::from_millis(20);
/// Attempts at startup: seven minutes in total, as in Pacemaker. The CIB manager may be reading a
/// large CIB or waiting for corosync.
const CIB_TRIES: u32 = 21_000;

struct Shell {
    lp: Loop,
    service: Service,
    wire: Wire,
    group: Group,
    core: Attrd,
    cib: CibLink,
    /// There is no CIB manager to connect to.
    stand_alone: bool,
    /// Writes in flight: the CIB call id and the core's tag.
    writes: Vec<(u32, u64)>,
    /// The call id of a pending query for the alerts.
    alerts_query: Option<u32>,
    /// Connected on demand, to run alerts.
    executor: Option<Execd>,
}

/// `pacemaker-attrd`.
pub fn main(args: &[String]) -> i32 {
    let (stand_alone, args): (Vec<String>, Vec<String>) =
        args.iter().cloned().partition(|arg| matches!(arg.as_str(), "-s" | "--stand-alone"));
    if let Err(exit) = daemon::start("pacemaker-attrd", &args) {
        return exit;
    }
    match run(!stand_alone.is_empty()) {
        Ok(exit) => exit.code(),
        Err(error) => {
            base::error!("{}", daemon::fatal_error(&error));
            CrmExit::Fatal.code()
        }
    }
}

fn connect_cib() -> Option<Live> {
    let mut cib = match Live::connect("cib_rw", "attrd") {
        Ok(cib) => cib,
        Err(error) => {
            base::debug!("The CIB manager cannot be reached yet: {error}");
            return None;
        }
    };
    // Newer CIB managers do not support refresh notifications.
    if let Err(error) = cib.notify("cib_refresh_notify", true) {
        base::debug!("Cannot subscribe to CIB refresh notifications: {error}");
    }
    if let Err(error) = cib.subscribe_without_history() {
        base::debug!("Cannot subscribe to CIB change notifications: {error}");
    }
    Some(cib)
}

/// The XPath of a node's attributes.
fn transient_attributes(node: &str) -> String {
    format!("/cib/status/node_state[@uname='{node}']/transient_attributes")
}

/// Queries this node's attributes.
fn own_attributes(cib: &mut Live, xpath: &str) -> Option<Element> {
    let query = cib::Request {
        section: Some(xpath),
        options: cib::call::XPATH | cib::call::SCOPE_LOCAL,
        ..cib::Request::default()
    };
    cib.call(Op::Query, &query, Duration::from_secs(10)).ok().flatten()
}

/// Ids of the nodes whose attributes a patch erased as a whole.
pub fn erased_nodes(patch: &Element) -> Vec<String> {
    patch
        .children_named("change")
        .filter(|change| change.get("operation") == Some("delete"))
        .filter_map(|change| change.get("path"))
        .filter(|path| path.ends_with(']') && !path.contains("/instance_attributes"))
        .filter(|path| path.contains("/transient_attributes["))
        .filter_map(crate::controld::transition::diff::node_of)
        .collect()
}

/// Election messages have the controller's message type.
pub fn message_kind(xml: &Element) -> Kind {
    if xml.has("crm_task") { Kind::Crmd } else { Kind::Attrd }
}

fn wait_for_cib() -> io::Result<Live> {
    for _ in 0..CIB_TRIES {
        qb::progress::step();
        if let Some(cib) = connect_cib() {
            return Ok(cib);
        }
        std::thread::sleep(CIB_RETRY);
    }
    Err(io::Error::other("the CIB manager is not running; check the log of pacemaker-based"))
}

fn run(stand_alone: bool) -> io::Result<CrmExit> {
    let signals = Signals::new(&[libc::SIGTERM, libc::SIGINT, libc::SIGHUP, libc::SIGPIPE])?;
    let mut cib = if stand_alone { None } else { Some(wait_for_cib()?) };
    let (mut wire, group) = Wire::connect("attrd", true).map_err(|error| {
        io::Error::other(format!(
            "cannot connect to Corosync: {error}; check `systemctl status corosync`"
        ))
    })?;
    let own = group.own_name().to_owned();
    base::info!("Cluster connection active, local node is {own}");
    let mine = transient_attributes(&own);
    let respawned = std::env::var("PCMK_respawned").is_ok_and(|value| value == "true");
    let known = cib.as_mut().filter(|_| respawned).and_then(|cib| own_attributes(cib, &mine));
    if let (None, Some(cib)) = (&known, &mut cib) {
        let erase = cib::Request {
            section: Some(&mine),
            options: cib::call::XPATH | cib::call::QUORUM_OVERRIDE | cib::call::DISCARD_REPLY,
            ..cib::Request::default()
        };
        if let Err(error) = cib.send(Op::Delete, &erase) {
            base::warning!(
                "Could not erase this node's old transient attributes from the CIB: {error}. Check \
                 the log of pacemaker-based"
            );
        }
    }
    wire.join().map_err(|error| {
        io::Error::other(format!(
            "cannot join the corosync process group: {error}; check `journalctl -u corosync`"
        ))
    })?;
    let service = Service::bind(IpcService::Attributes)?;
    let lp = Loop::new()?;
    lp.add(service.fd(), IPC, Interest::READ)?;
    lp.add(wire.fd(), CLUSTER, Interest::READ)?;
    if let Some(cib) = &cib {
        lp.add(cib.fd(), CIB, Interest::READ)?;
    }
    lp.add(&signals, SIGNALS, Interest::READ)?;
    let mut core = Attrd::new(&own, group.own_id());
    if stand_alone {
        base::notice!("Starting Pacemaker node attribute manager in standalone mode");
        core.set_stand_alone();
    }
    core.handle_input(now(), Input::Peers(group.peers()));
    core.handle_input(now(), Input::Started);
    if let Some(known) = known {
        base::notice!("Restoring this node's attributes from the CIB after a respawn");
        core.handle_input(now(), Input::Restore(&known));
    }
    let mut shell = Shell {
        lp,
        service,
        wire,
        group,
        core,
        cib: CibLink::new(cib, CIB_RETRY),
        stand_alone,
        writes: Vec::new(),
        alerts_query: None,
        executor: None,
    };
    shell.read_alerts();
    shell.drain();
    base::notice!(
        "Pacemaker node attribute manager successfully started and accepting connections"
    );
    let mut events = Vec::new();
    let mut trimmer = qb::heap::Trimmer::default();
    loop {
        let deadline = shell
            .core
            .next_deadline()
            .into_iter()
            .chain(shell.group.next_deadline())
            .chain(shell.cib.next_deadline().filter(|_| !stand_alone))
            .min();
        trimmer.wait(&shell.lp, deadline, &mut events)?;
        for event in &events {
            match event.token {
                IPC => shell.on_ipc(),
                CLUSTER => shell.on_cluster(),
                CIB => shell.on_cib(),
                EXECUTOR => shell.on_executor(),
                SIGNALS => {
                    while let Some((signal, _)) = signals.read() {
                        if matches!(signal, libc::SIGTERM | libc::SIGINT) {
                            base::notice!("Shutting down");
                            shell.core.handle_input(now(), Input::Shutdown);
                            shell.service.refuse_new_clients();
                            shell.wire.leave();
                            return Ok(CrmExit::Ok);
                        }
                    }
                }
                Token(_) => {}
            }
        }
        if shell.wire.is_lost() {
            base::crit!("Lost connection to cluster layer, shutting down");
            return Ok(CrmExit::Disconnect);
        }
        shell.reconnect_cib();
        shell.handle_timeout();
    }
}

impl Shell {
    fn handle_input(&mut self, input: Input<'_>) {
        self.core.handle_input(now(), Input::CpuTime(cpu_time()));
        self.core.handle_input(now(), input);
        self.drain();
    }

    fn handle_timeout(&mut self) {
        self.core.handle_input(now(), Input::CpuTime(cpu_time()));
        self.core.handle_timeout(now());
        self.drain();
    }

    fn drain(&mut self) {
        while let Some(output) = self.core.poll_output() {
            match output {
                Output::Send { to, xml } => {
                    self.group.send_to(to.as_deref(), message_kind(&xml), &xml)
                }
                Output::Write { tag, user, update } => self.write(tag, user.as_deref(), update),
                Output::Erase { node } => self.erase(&node),
                Output::Respond(caller, xml) => {
                    // Send an update to the group before acknowledging it.
                    self.wire.flush(&mut self.group);
                    self.service.respond(caller.client, caller.id, caller.flags, &xml);
                }
                Output::Notify(client, xml) => self.service.event(client, &xml),
                Output::Alert(call) => self.run_alert(&call),
                Output::Log(priority, text) => base::log!(priority, "{text}"),
            }
        }
        self.wire.flush(&mut self.group);
    }

    fn write(&mut self, tag: u64, user: Option<&str>, update: Update) {
        let (op, section, data, options) = update.request();
        let request = cib::Request { section, data: Some(data), options, user, host: None };
        let sent = self.cib.connection().map(|cib| cib.send(op, &request));
        match sent {
            Some(Ok(call)) => self.writes.push((call, tag)),
            Some(Err(error)) => {
                base::warning!(
                    "Could not write attributes to the CIB: {error}; retrying after reconnecting"
                );
                self.lose_cib();
            }
            // The core repeats the write after reconnecting.
            None => {}
        }
    }

    /// Deletes a lost node's attributes.
    fn erase(&mut self, node: &str) {
        let xpath = transient_attributes(node);
        let request = cib::Request {
            section: Some(&xpath),
            options: cib::call::XPATH | cib::call::MULTIPLE | cib::call::DISCARD_REPLY,
            ..cib::Request::default()
        };
        if let Some(Err(error)) = self.cib.connection().map(|cib| cib.send(Op::Delete, &request)) {
            base::warning!(
                "Could not erase the attributes of lost node {node} from the CIB: {error}. Check \
                 the log of pacemaker-based"
            );
        }
    }

    // --- alerts -------------------------------------------------------------------------------

    fn read_alerts(&mut self) {
        let query = cib::Request {
            section: Some("/cib/configuration/alerts"),
            options: cib::call::XPATH | cib::call::SCOPE_LOCAL,
            ..cib::Request::default()
        };
        match self.cib.connection().map(|cib| cib.send(Op::Query, &query)) {
            Some(Ok(call)) => self.alerts_query = Some(call),
            Some(Err(error)) => base::warning!(
                "Could not query the alert configuration: {error}; keeping the previous alerts. \
                 Check the log of pacemaker-based"
            ),
            None => {}
        }
    }

    fn run_alert(&mut self, call: &alerts::Call) {
        let wall = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let data = call.request(wall);
        let options = pacemaker_client::execd::NOTIFY_ORIGINATOR_ONLY;
        let sent = self
            .executor()
            .and_then(|executor| executor.command("lrmd_alert_exec", Some(data), 0, options));
        if let Err(error) = sent {
            base::warning!(
                "Alert {} could not be sent to the executor: {error}; dropping this notification. \
                 Check the log of pacemaker-execd",
                call.id()
            );
            self.lose_executor();
        }
    }

    fn executor(&mut self) -> Result<&mut Execd, ClientError> {
        if self.executor.is_none() {
            let executor = Execd::connect("attrd")?;
            self.lp.add(executor.fd(), EXECUTOR, Interest::READ)?;
            self.executor = Some(executor);
        }
        self.executor.as_mut().ok_or_else(|| io::Error::from(io::ErrorKind::NotConnected).into())
    }

    fn lose_executor(&mut self) {
        if let Some(executor) = self.executor.take()
            && let Err(error) = self.lp.remove(executor.fd())
        {
            base::debug!("Closing the connection to the executor: {error}");
        }
    }

    /// Discards the executor's notifications, so that they do not queue up.
    fn on_executor(&mut self) {
        while let Some(executor) = self.executor.as_mut() {
            match executor.try_event() {
                Ok(Some(_)) => {}
                Ok(None) => return,
                Err(error) if error.is_disconnect() => return self.lose_executor(),
                Err(error) => base::debug!("Invalid message from the executor: {error}"),
            }
        }
    }

    // --- the CIB manager ----------------------------------------------------------------------

    fn lose_cib(&mut self) {
        self.cib.close(&self.lp, Priority::Error);
        self.writes.clear();
        self.alerts_query = None;
        self.core.handle_input(now(), Input::CibLost);
    }

    fn reconnect_cib(&mut self) {
        if !self.stand_alone && self.cib.reconnect(&self.lp, CIB, connect_cib) {
            base::notice!("Connected to the CIB manager again");
            self.read_alerts();
            self.handle_input(Input::CibReconnected);
        }
    }

    fn on_cib(&mut self) {
        loop {
            let Some(cib) = self.cib.connection() else { return };
            match cib.try_event() {
                Ok(Some(cib::Event::Reply { call, output, .. }))
                    if self.alerts_query == Some(call) =>
                {
                    self.alerts_query = None;
                    self.handle_input(Input::Alerts(output.as_ref()));
                }
                Ok(Some(cib::Event::Reply { call, rc, .. })) => {
                    let Some(at) = self.writes.iter().position(|(known, _)| *known == call) else {
                        continue;
                    };
                    let (_, tag) = self.writes.swap_remove(at);
                    self.handle_input(Input::Written { tag, rc: rc.wire() });
                }
                Ok(Some(cib::Event::Diff { rc, patch: Some(patch), .. })) if rc.is_ok() => {
                    if crate::controld::transition::diff::touches(&patch, "alerts") {
                        self.read_alerts();
                    }
                    for node in erased_nodes(&patch) {
                        self.handle_input(Input::Erased(&node));
                    }
                }
                Ok(Some(cib::Event::Refresh { .. })) => {
                    self.read_alerts();
                    self.handle_input(Input::CibReplaced);
                }
                Ok(Some(_)) => {}
                Ok(None) => return,
                Err(error) if error.is_disconnect() => return self.lose_cib(),
                Err(error) => base::warning!(
                    "Ignoring an invalid message from the CIB manager: {error}. If this repeats, \
                     report it as a bug"
                ),
            }
        }
    }

    // --- peers --------------------------------------------------------------------------------

    fn on_cluster(&mut self) {
        let events = match self.wire.dispatch(&mut self.group) {
            Ok(events) => events,
            Err(error) => {
                base::debug!("The cluster connection failed: {error}");
                return;
            }
        };
        self.core.handle_input(now(), Input::Peers(self.group.peers()));
        for event in events {
            match event {
                GroupEvent::Message { xml, .. } => {
                    self.handle_input(Input::Peer(&xml));
                }
                GroupEvent::Peer(change) => {
                    self.handle_input(Input::PeerChanged(&change));
                }
                GroupEvent::Membership { .. } => {}
                GroupEvent::Refused { from, why } => {
                    base::error!(
                        "Dropped a message from node ID {from}: {why}. If this repeats, report it \
                         as a bug with the logs of both nodes"
                    );
                }
                GroupEvent::Evicted => self.wire.evicted(),
            }
        }
    }

    // --- clients ------------------------------------------------------------------------------

    fn on_ipc(&mut self) {
        while let Some(event) = self.service.next() {
            match event {
                Event::Connected(_) => {}
                Event::Disconnected(client) => self.handle_input(Input::ClientGone(client)),
                Event::Request(client, request) => self.on_request(client, &request),
            }
        }
    }

    fn on_request(&mut self, client: u64, request: &Request) {
        let Some(message) = &request.xml else {
            // 76 is `CrmExit::Protocol`.
            self.service.acknowledge(client, request, "attrd_ipc_dispatch", 76);
            return;
        };
        let Some(known) = self.service.client(client) else { return };
        let user = known.acting_user(message, "attr_user");
        let message = message.clone().with("attr_user", user.as_str()).with("acl_target", user);
        let caller = Caller { client, id: request.id, flags: request.flags };
        self.handle_input(Input::Request(caller, &message));
    }
}
