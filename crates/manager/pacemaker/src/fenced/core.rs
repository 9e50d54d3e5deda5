//! The fencer's state machine and request dispatch. [`execute`](super::execute) runs local devices,
//! [`originate`](super::originate) coordinates operations, and [`history`](super::history) shares
//! their records.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use agents::Outcome;
use agents::exit_status::Ended;
use agents::fence::{Capabilities, FenceCall};
use base::log::Priority;
use base::{Now, Time};
use cib::fencing::{Level, Topology};
use xml::Element;

use super::config::Config;
use super::device::Device;
use super::down::FencedNodes;
use super::execute::{Job, Search};
use super::incarnations::PeerIncarnations;
use super::names::{Names, NodeNames};
use super::operation::{self, Operation};
use super::unacknowledged::UnacknowledgedResults;
use super::watchdog::{self, Watchdog};
use super::wire::{self, options};
use crate::service::acknowledgement;

/// What the daemon passes to [`Core::handle_input`].
#[derive(Debug)]
pub enum Input<'a> {
    Connected {
        client: u64,
        /// The client id used in messages.
        uuid: String,
        pid: u32,
        /// The client runs as root or as the cluster user.
        privileged: bool,
    },
    Disconnected {
        client: u64,
    },
    Request {
        client: u64,
        /// Identifies the request, if the client waits on the response channel.
        ticket: Option<u64>,
        request: &'a Element,
        /// A unique id, in case the request starts an operation.
        fresh_id: String,
    },
    /// A message from the fencers' CPG, which may be our own broadcast.
    Peer {
        /// The peer's name.
        from: &'a str,
        message: &'a Element,
        /// A unique id, in case the message starts an operation.
        fresh_id: String,
    },
    /// The active fencers: node ids by name.
    Peers(BTreeMap<String, u32>),
    /// The ids of the ring's members, with or without a fencer.
    Ring(BTreeSet<u32>),
    /// Node names from Corosync's nodelist or from peers. They remain valid if the nodes are lost.
    Names(Names),
    /// The agent of an [`Output::Run`] has ended.
    Ended {
        job: u64,
        ended: Ended,
        stdout: String,
        stderr: String,
    },
    /// An agent's metadata was read, or the error says why it could not be.
    MetadataRead {
        agent: String,
        capabilities: Result<Capabilities, Outcome>,
    },
    /// The devices and topology levels were read from the CIB.
    Configured(Config),
    /// The effective watchdog settings changed.
    Watchdog(Watchdog),
    /// This node's sbd was checked.
    SbdChecked(Option<cib::fencing::sbd_flaw::Flaw>),
    /// The other nodes must wait this many seconds longer for this node's reset.
    ExtraWait(u32),
    /// This fencer exits next. These nodes have active resources that the cluster does not manage.
    Exits(Vec<String>),
    Warned(cib::fencing::stop_warning::StopWarning),
}

#[derive(Debug, PartialEq)]
pub enum Output {
    /// Answer a request on the IPC response channel, where the client waits for it.
    Respond {
        ticket: u64,
        message: Element,
    },
    /// Send a message on a client's IPC event channel.
    Notify {
        client: u64,
        message: Element,
    },
    /// Send a message to other fencers.
    Send {
        /// `None` sends to all peers.
        to: Option<String>,
        message: Element,
    },
    /// Keep this text for [`LeftActive::parse`](cib::fencing::left_active::LeftActive::parse).
    StoreLeftActive(String),
    /// Run a fence agent and report [`Input::Ended`].
    Run {
        job: u64,
        /// The device's id, for looking up its secrets.
        device: String,
        agent: String,
        call: FenceCall,
        timeout: Duration,
    },
    /// Read an agent's metadata and report [`Input::MetadataRead`].
    ReadMetadata {
        agent: String,
    },
    /// Reset this host immediately: it is the target of watchdog fencing.
    Panic(&'static str),
    Log(Priority, String),
}

/// The recipient of a reply. A client without a `ticket` receives it as an event.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum ReplyTo {
    Client { client: u64, ticket: Option<u64> },
    Peer(String),
}

#[derive(Debug)]
pub(super) struct Client {
    pub(super) uuid: String,
    /// `NAME.PID`, set by the client's first request.
    pub(super) name: Option<String>,
    pub(super) pid: u32,
    pub(super) privileged: bool,
    /// The notification types that it receives, such as `st_notify_fence`.
    pub(super) subscriptions: BTreeSet<String>,
    pub(super) unacknowledged: UnacknowledgedResults,
}

impl Client {
    /// Whether it is this node's controller.
    pub(super) fn is_controller(&self) -> bool {
        self.name.as_deref().is_some_and(operation::is_controller)
    }
}

#[derive(Debug)]
pub struct Core {
    /// This node's name.
    pub(super) own: String,
    /// Part of the client name in relayed requests.
    pub(super) pid: u32,
    pub(super) clients: BTreeMap<u64, Client>,
    pub(super) devices: BTreeMap<String, Device>,
    /// What each agent supports, according to its metadata.
    pub(super) capabilities: BTreeMap<String, Capabilities>,
    /// The agents whose metadata is being read.
    pub(super) reading_metadata: BTreeSet<String>,
    /// Per agent: when to retry a failed metadata read, and the next retry delay.
    pub(super) metadata_retries: BTreeMap<String, (Time, Duration)>,
    /// Per agent: why its metadata could not be read.
    pub(super) metadata_errors: BTreeMap<String, Outcome>,
    /// Registrations whose answer waits for the agent's metadata: device id, client, request.
    pub(super) registering: Vec<(String, ReplyTo, Element)>,
    /// The levels in the CIB.
    pub(super) topology: Topology,
    /// Topology levels that clients registered.
    pub(super) api_levels: Vec<Level>,
    /// The active fencers, including this one: node ids by name.
    pub(super) peers: BTreeMap<String, u32>,
    /// The ids of the ring's members, which give their votes also without a fencer.
    pub(super) ring: BTreeSet<u32>,
    /// See [`Config::lacks_quorum`].
    pub(super) lacks_quorum: bool,
    /// See [`Config::in_maintenance`]. `None` until the CIB was read.
    pub(super) in_maintenance: Option<Vec<String>>,
    pub(super) names: NodeNames,
    pub(super) incarnations: PeerIncarnations,
    pub(super) jobs: BTreeMap<u64, Job>,
    pub(super) last_job: u64,
    pub(super) searches: BTreeMap<u64, Search>,
    pub(super) last_search: u64,
    /// Pending and finished operations by id. This is also the fencing history.
    pub(super) operations: BTreeMap<String, Operation>,
    pub(super) down: FencedNodes,
    /// Local clients that wait for a result: operation id, client, request.
    pub(super) awaiting: Vec<(String, ReplyTo, Element)>,
    pub(super) watchdog: Watchdog,
    /// The state of the xorshift generator for random delays; never 0.
    pub(super) random: u64,
    pub(super) outputs: VecDeque<Output>,
}

impl Core {
    /// `own` is this node's name. `seed` randomizes fencing delays and must differ between nodes.
    pub fn new(own: &str, seed: u64) -> Core {
        Core {
            own: own.to_owned(),
            pid: 0,
            clients: BTreeMap::new(),
            devices: BTreeMap::new(),
            capabilities: BTreeMap::new(),
            reading_metadata: BTreeSet::new(),
            metadata_retries: BTreeMap::new(),
            metadata_errors: BTreeMap::new(),
            registering: Vec::new(),
            topology: Topology::default(),
            api_levels: Vec::new(),
            peers: BTreeMap::new(),
            ring: BTreeSet::new(),
            lacks_quorum: false,
            in_maintenance: None,
            names: NodeNames::default(),
            incarnations: PeerIncarnations::default(),
            jobs: BTreeMap::new(),
            last_job: 0,
            searches: BTreeMap::new(),
            last_search: 0,
            operations: BTreeMap::new(),
            down: FencedNodes::default(),
            awaiting: Vec::new(),
            watchdog: Watchdog::default(),
            random: seed | 1,
            outputs: VecDeque::new(),
        }
    }

    /// Sets the process id that peers see in the client name of relayed requests.
    #[must_use]
    pub fn with_pid(mut self, pid: u32) -> Core {
        self.pid = pid;
        self
    }

    /// Sets the id of this fencer process, which must be unique.
    #[must_use]
    pub fn with_incarnation(mut self, id: String) -> Core {
        self.incarnations = PeerIncarnations::new(id);
        self
    }

    /// The message to broadcast when peers join or leave.
    pub fn hello(&self) -> Element {
        self.incarnations.hello()
    }

    pub fn handle_input(&mut self, now: Now, input: Input<'_>) {
        match input {
            Input::Connected { client, uuid, pid, privileged } => {
                let (subscriptions, unacknowledged) =
                    (BTreeSet::new(), UnacknowledgedResults::default());
                let known =
                    Client { uuid, name: None, pid, privileged, subscriptions, unacknowledged };
                self.clients.insert(client, known);
            }
            Input::Disconnected { client } => {
                if self.clients.remove(&client).is_some_and(|client| client.is_controller()) {
                    self.down.controller_ended();
                }
                // The client number may be reused, and the next client must not get this reply.
                self.awaiting.retain(|(_, to, _)| match to {
                    ReplyTo::Client { client: waiting, .. } => *waiting != client,
                    ReplyTo::Peer(_) => true,
                });
            }
            Input::Request { client, ticket, request, fresh_id } => {
                self.on_request(now, client, ticket, request, fresh_id);
            }
            Input::Peer { from, message, fresh_id } => self.on_peer(now, from, message, fresh_id),
            Input::Peers(peers) => {
                let before = std::mem::replace(&mut self.peers, peers);
                self.review_doubts(false);
                self.mark_rejoined_targets(&before);
                self.sync_new_peers(&before);
                self.review_watchdog_waits(now, &before);
                self.peers_changed(now);
            }
            Input::Ring(members) => self.on_ring(now, members),
            Input::Names(names) => self.names.report(names),
            Input::Ended { job, ended, stdout, stderr } => {
                self.on_ended(now, job, &ended, &stdout, &stderr);
            }
            Input::MetadataRead { agent, capabilities } => {
                self.on_metadata(now, &agent, capabilities)
            }
            Input::Configured(mut config) => {
                self.lacks_quorum = config.lacks_quorum;
                let before =
                    self.in_maintenance.replace(std::mem::take(&mut config.in_maintenance));
                self.review_doubts(before.is_none());
                // The watchdog resource only lists nodes; its agent is never run.
                config
                    .devices
                    .retain(|id, device| id != watchdog::DEVICE && device.agent != watchdog::AGENT);
                let own_device = self.devices.remove(watchdog::DEVICE);
                self.on_config(config);
                self.devices.extend(own_device.map(|device| (device.id.clone(), device)));
            }
            Input::Watchdog(watchdog) => self.on_watchdog(watchdog),
            Input::SbdChecked(flaw) => self.on_sbd_checked(flaw),
            Input::ExtraWait(seconds) => self.on_extra_wait(seconds),
            Input::Exits(nodes) => self.doubt(nodes),
            Input::Warned(warning) => self.on_stop_warning(warning),
        }
    }

    pub fn handle_timeout(&mut self, now: Now) {
        let is_in_use = |agent: &String| self.devices.values().any(|device| device.agent == *agent);
        self.metadata_retries.retain(|agent, _| is_in_use(agent));
        self.metadata_errors.retain(|agent, _| is_in_use(agent));
        let due: Vec<String> = self
            .metadata_retries
            .iter()
            .filter(|(agent, (at, _))| *at <= now.mono && !self.reading_metadata.contains(*agent))
            .map(|(agent, _)| agent.clone())
            .collect();
        for agent in due {
            self.read_metadata(&agent);
        }
        self.start_waiting_jobs(now);
        self.operations_timed_out(now);
    }

    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    pub fn next_deadline(&self) -> Option<Time> {
        let metadata_retries = self
            .metadata_retries
            .iter()
            .filter(|(agent, _)| !self.reading_metadata.contains(*agent))
            .map(|(_, (at, _))| *at);
        let jobs = self.jobs.values().filter_map(|job| job.not_before);
        let operations = self.operations.values().filter_map(Operation::next_deadline);
        metadata_retries.chain(jobs).chain(operations).min()
    }

    /// Whether an agent job or an operation of this fencer is pending.
    pub fn is_busy(&self) -> bool {
        !self.jobs.is_empty() || self.operations.values().any(Operation::is_ours)
    }

    pub(super) fn log(&mut self, priority: Priority, text: impl Into<String>) {
        self.outputs.push_back(Output::Log(priority, text.into()));
    }

    pub(super) fn send(&mut self, to: Option<&str>, message: Element) {
        self.outputs.push_back(Output::Send { to: to.map(str::to_owned), message });
    }

    pub(super) fn deliver(&mut self, to: &ReplyTo, message: Element) {
        match to {
            ReplyTo::Client { client, ticket } => match ticket {
                Some(ticket) => {
                    self.outputs.push_back(Output::Respond { ticket: *ticket, message });
                }
                None if self.clients.contains_key(client) => {
                    self.outputs.push_back(Output::Notify { client: *client, message });
                }
                None => {}
            },
            ReplyTo::Peer(peer) => {
                let peer = peer.clone();
                self.send(Some(&peer), message);
            }
        }
    }

    pub(super) fn answer(
        &mut self,
        to: &ReplyTo,
        request: &Element,
        outcome: &Outcome,
        data: Option<Element>,
    ) {
        let reply = wire::reply("stonith_construct_reply", request, outcome, data);
        self.deliver(to, reply);
    }

    /// Notifies the clients that subscribed to `kind`.
    pub(super) fn notify(&mut self, kind: &str, outcome: &Outcome, data: Option<Element>) {
        let message = wire::notification(kind, outcome, data);
        for (client, known) in &self.clients {
            if known.subscriptions.contains(kind) {
                let message = message.clone();
                self.outputs.push_back(Output::Notify { client: *client, message });
            }
        }
    }

    // --- requests ---------------------------------------------------------------------------

    fn on_request(
        &mut self,
        now: Now,
        client: u64,
        ticket: Option<u64>,
        request: &Element,
        fresh_id: String,
    ) {
        let Some(known) = self.clients.get_mut(&client) else { return };
        if known.name.is_none() {
            let name = request.get("st_clientname").unwrap_or("unknown");
            known.name = Some(format!("{name}.{}", known.pid));
        }
        let (uuid, privileged) = (known.uuid.clone(), known.privileged);
        let name = known.name.clone().unwrap_or_default();
        if request.get("crm_task") == Some("rm_node_cache") {
            let message = request.clone().with("t", "stonith-ng").with("st_op", "rm_node_cache");
            return self.send(None, message);
        }
        let op = request.get("st_op").unwrap_or_default();
        let respond = |core: &mut Core, message: Element| {
            let to = ReplyTo::Client { client, ticket };
            core.deliver(&to, message);
        };
        match op {
            "register" => {
                let reply =
                    Element::new("reply").with("st_op", "register").with("st_clientid", uuid);
                return respond(self, reply);
            }
            "st_notify" => {
                if let Some(known) = self.clients.get_mut(&client) {
                    if let Some(kind) = request.get("st_notify_activate") {
                        known.subscriptions.insert(kind.to_owned());
                    }
                    if let Some(kind) = request.get("st_notify_deactivate") {
                        known.subscriptions.remove(kind);
                    }
                }
                if ticket.is_some() {
                    respond(self, acknowledgement("ack", "handle_request", 0));
                }
                return;
            }
            _ => {}
        }
        // Overwrite the client's identity, so that a client cannot forge it.
        let mut stamped = request.clone();
        stamped.set("st_clientid", uuid);
        stamped.set("st_clientname", name);
        stamped.set("st_clientnode", self.own.as_str());
        let sync = wire::number(request, "st_callopt") & options::SYNC != 0;
        let to = ReplyTo::Client { client, ticket: ticket.filter(|_| sync) };
        if ticket.is_some() && !sync {
            // The result is sent as an event, but the client also waits for a response.
            respond(self, acknowledgement("ack", "handle_request", 0));
        }
        self.command(now, &to, &stamped, privileged, fresh_id);
    }

    /// Handles a client's command.
    pub(super) fn command(
        &mut self,
        now: Now,
        to: &ReplyTo,
        request: &Element,
        privileged: bool,
        fresh_id: String,
    ) {
        let op = request.get("st_op").unwrap_or_default();
        let description = match op {
            "st_device_register" => "register device",
            "st_device_remove" => "delete device",
            "st_level_add" => "add level",
            "st_level_remove" => "delete level",
            _ => "",
        };
        if !qb::access::IpcService::Fencer.allows(privileged, op) {
            let reason = format!("Unprivileged users must {description} via CIB");
            return self.answer(to, request, &wire::invalid(4, reason), None);
        }
        match op {
            "st_execute" => self.on_execute(now, to, request),
            "st_query" => self.on_query(now, to, request),
            "st_fence" | "st_relay" => self.on_fence_request(now, to, request, fresh_id),
            "st_fence_history" => self.on_history_request(to, request),
            // The executor sends these for the watchdog resource, but the fencer manages that
            // device itself.
            "st_device_register" | "st_device_remove"
                if wire::data_id(request) == watchdog::DEVICE =>
            {
                self.answer(to, request, &wire::done(), None);
            }
            "st_device_register" => self.on_register(to, request),
            "st_device_remove" => {
                let id = wire::data_id(request);
                let outcome = self.remove_device(&id, true);
                self.device_changed("st_device_remove", &id, &outcome);
                self.answer(to, request, &outcome, None);
            }
            "st_level_add" | "st_level_remove" => {
                let outcome = self.change_levels(request, op == "st_level_add");
                self.answer(to, request, &outcome, None);
            }
            "st_timeout_update" => self.on_timeout_update(now, request),
            other => {
                let reason = format!("Unknown IPC request type '{other}' (bug?)");
                self.answer(to, request, &wire::invalid(76, reason), None);
            }
        }
    }
}
