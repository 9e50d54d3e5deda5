//! A simulated host: the cores of its daemons (their state machines, without I/O), with a queue for
//! each connection.
//!
//! Each queue is FIFO and has its own random latency. This explores the event orders that process
//! scheduling, slow disks and late wakeups can produce.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use agents::Call;
use base::{Now, Time};
use cib::fencing::stop_warning::StopWarning;
use cib::fencing::watchdog::Sbd;
use pacemaker::based::core::{Based, Input as BasedInput, NewClient, Output as BasedOutput};
use pacemaker::cluster::group::{Address, Event as GroupEvent, Group};
use pacemaker::controld::core::Input as ControldInput;
use pacemaker::controld::output::{LastQuorum, Output as ControldOutput, RemoteAction, Service};
use pacemaker::execd::command::JobId;
use pacemaker::execd::core::Core as Executor;
use pacemaker::execd::fencer::Requests;
use pacemaker::pacemakerd::Daemon as Child;
use pacemaker::schedulerd::Core as Scheduler;
use pacemaker_client::cib::calls::{self, Calls, Event};
use rand::RngExt;
use rand::rngs::StdRng;
use xml::Element;

use super::agents::Running;
use super::attrd::AttrdSide;
use super::clock::Clock;
use super::controld::ControldSide;
use super::engine::{CpgRequest, Daemon, EngineEvent, id_of};
use super::fenced::{AgentEnd, FencedSide, Report};
use super::power::PowerAction;
use super::remotes::LinkEvent;
use crate::counters::Counters;

/// How long pacemakerd takes to see that a daemon died and to start it again.
const RESPAWN: Duration = Duration::from_millis(1000);

/// Client numbers, used for connections to the CIB manager and to the fencer.
pub(crate) const CONTROLD: u64 = 1;
pub(crate) const ATTRD: u64 = 2;
pub(crate) const ADMIN: u64 = 3;
pub(crate) const FENCER: u64 = 4;
/// The executor, which is a client of the fencer only.
pub(crate) const EXECD: u64 = 5;
/// The first client number for administrators who wait for a reply.
pub(crate) const WAITING: u64 = 100;
/// The clients from this number on are jobs, which send patches.
pub(crate) const PATCHING: u64 = 1 << 40;

/// Identifies a queue.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Port {
    /// A group's messages to its member.
    Group(Daemon),
    /// The quorum service to the controller.
    Quorum,
    /// A client to the CIB manager.
    ToCib(u64),
    /// The CIB manager to a client.
    FromCib(u64),
    /// The executor to the controller.
    FromExecutor,
    /// The controller to the scheduler.
    ToScheduler,
    /// The scheduler to the controller.
    FromScheduler,
    /// Resource agent metadata to the controller.
    Metadata,
    /// CIB writes to the disk.
    Disk,
    /// A resource agent's exit.
    Job(u64),
    /// A killed resource agent's exit.
    Killed(u64),
    /// A client to the fencer.
    ToFencer(u64),
    /// The fencer to a client.
    FromFencer(u64),
    /// A fence agent's power actions and exit.
    FenceAgent(u64),
    /// Fence agent metadata to the fencer.
    FenceMetadata,
    /// The fencer's next attempt to connect to the CIB manager.
    FencerReconnect,
    /// Remote nodes to the controller.
    FromRemote,
    /// pacemakerd starts a daemon.
    Respawn(Daemon),
    /// The attribute manager's next attempt to connect to the CIB manager.
    AttrdReconnect,
}

/// An entry in a queue.
pub(crate) enum Queued {
    Engine(EngineEvent),
    Xml(Element),
    Document(Arc<Element>),
    LastQuorum(Option<LastQuorum>),
    /// The resource agent call that ended.
    Ended(Box<Call>),
    /// Identifies the agent whose metadata was requested.
    Key(String),
    /// A power action, with the start time of its fence agent.
    PowerAction(Time, PowerAction),
    AgentEnd(Box<AgentEnd>),
    /// The remote node, the number of its link, and the event.
    Link(String, u64, LinkEvent),
    Nothing,
}

/// The simulation state that a host needs to handle an event.
pub(crate) struct Env<'a> {
    pub(crate) now: Time,
    pub(crate) clock: Clock,
    pub(crate) random: &'a mut StdRng,
    pub(crate) verbose: bool,
}

impl Env<'_> {
    pub(crate) fn clocks(&self) -> Now {
        self.clock.at(self.now)
    }
}

/// The CIB manager with its group.
pub(crate) struct BasedSide {
    pub(crate) core: Based,
    pub(crate) group: Group,
    pid: u32,
}

/// The daemons of a running host.
pub(crate) struct Daemons {
    pub(crate) based: Option<BasedSide>,
    pub(crate) attrd: Option<AttrdSide>,
    pub(crate) controld: Option<ControldSide>,
    pub(crate) fenced: Option<FencedSide>,
    pub(crate) executor: Executor,
    /// The executor's pending requests to the fencer; `None` while disconnected.
    pub(crate) fencer_requests: Option<Requests>,
    /// Running agents with an injected fault.
    pub(crate) faulty_jobs: BTreeMap<u64, Call>,
    scheduler: Scheduler,
    /// The daemons that answer no health check.
    pub(crate) ailments: BTreeMap<Child, Ailment>,
    /// The number of events handled, which serves as CPU time in elections.
    work: u64,
}

/// Why a daemon answers no health check.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Ailment {
    /// It does all its other work.
    Busy,
    /// It does nothing until it is killed, and uses no processor time.
    Blocked,
    /// As `Blocked`, but it uses processor time.
    Spinning,
}

/// What restarts a daemon.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Supervision {
    /// The host does, after [`RESPAWN`].
    Fixed,
    Pacemakerd {
        has_respawned: bool,
    },
}

pub(crate) struct Host {
    /// This host's index, from 0.
    pub(crate) at: usize,
    /// The number of hosts in the cluster.
    pub(crate) hosts: usize,
    pub(crate) has_fencer: bool,
    pub(crate) name: String,
    pub(crate) clock: Clock,
    /// The CIB on disk.
    pub(crate) disk: Arc<Element>,
    /// The disk completes no write before this time.
    pub(crate) disk_busy_until: Time,
    /// The controller's file `last-quorum`.
    pub(crate) last_quorum: Option<LastQuorum>,
    /// What a power cut leaves of that file.
    pub(crate) synced_last_quorum: Option<LastQuorum>,
    /// The fencer's file of the nodes that have left resources active.
    pub(crate) left_active: String,
    /// What the fencer warns of, or the file in `/run` with its last warning.
    pub(crate) stop_warning: Option<StopWarning>,
    /// Without it, jobs are stored as alerts.
    pub(crate) finishes_jobs: bool,
    /// `None` if the run does not model sbd.
    pub(crate) sbd: Option<Sbd>,
    pub(crate) minority_may_have_quorum: bool,
    pub(crate) supervision: Supervision,
    pub(crate) counters: Option<Counters>,
    /// `None` while Pacemaker is not running.
    pub(crate) daemons: Option<Daemons>,
    pub(crate) running: Running,
    pub(crate) journal: super::journal::Journal,
    /// It does nothing before this time.
    pub(crate) frozen_until: Time,
    /// The earliest timer of all daemons. Cached, because every event asks every host for it.
    deadline: Option<Time>,
    queues: BTreeMap<Port, VecDeque<(Time, Queued)>>,
    /// Requests that the engine has yet to receive, each with its daemon and that daemon's PID.
    pub(crate) cpg_requests: Vec<(Daemon, u32, CpgRequest)>,
    /// Daemons whose death has yet to be reported to the engine.
    pub(crate) deaths: Vec<Daemon>,
    /// A daemon has requested a panic, so the cluster must crash this host.
    pub(crate) panicked: bool,
    /// The number of scheduler runs on this host.
    pub(crate) plans: u32,
    /// Daemon misbehavior, which fails the run.
    pub(crate) errors: Vec<String>,
    pub(crate) next_pid: u32,
    pub(crate) next_id: u64,
    /// Fence devices that this host cannot reach.
    pub(crate) unreachable_devices: BTreeSet<String>,
    /// Whether the agents of these devices time out. Otherwise they fail at once.
    pub(crate) devices_hang: bool,
    /// This field and the following ones hold effects that the cluster collects after each event.
    pub(crate) power_actions: Vec<(Time, PowerAction)>,
    pub(crate) reports: Vec<Report>,
    /// The hosts whose fencing the fencer has reported to its clients as successful.
    pub(crate) fenced_hosts: Vec<usize>,
    /// The resources whose start has begun.
    pub(crate) started: Vec<String>,
    pub(crate) failed_stops: u64,
    /// The client numbers of administrators whose CIB change succeeded.
    pub(crate) acknowledged: Vec<u64>,
    /// By client, whether its patch was applied.
    pub(crate) patch_replies: BTreeMap<u64, bool>,
    /// The exit status of the controller.
    pub(crate) exit_code: Option<i32>,
    /// The controller's outputs that need the real engine.
    pub(crate) engine_requests: Vec<ControldOutput>,
    /// The controller's requests for remote node connections.
    pub(crate) remote_requests: Vec<(String, RemoteAction)>,
}

impl Host {
    pub(crate) fn new(at: usize, hosts: usize, document: Element, has_fencer: bool) -> Host {
        Host {
            at,
            hosts,
            has_fencer,
            name: format!("n{}", at + 1),
            clock: Clock::default(),
            disk: Arc::new(document),
            disk_busy_until: Time::ZERO,
            synced_last_quorum: None,
            left_active: String::new(),
            stop_warning: None,
            finishes_jobs: false,
            sbd: None,
            minority_may_have_quorum: false,
            supervision: Supervision::Fixed,
            counters: None,
            exit_code: None,
            engine_requests: Vec::new(),
            last_quorum: None,
            daemons: None,
            running: Running::default(),
            frozen_until: Time::ZERO,
            deadline: None,
            queues: BTreeMap::new(),
            cpg_requests: Vec::new(),
            deaths: Vec::new(),
            panicked: false,
            plans: 0,
            errors: Vec::new(),
            next_pid: 100,
            next_id: 0,
            unreachable_devices: BTreeSet::new(),
            devices_hang: false,
            power_actions: Vec::new(),
            reports: Vec::new(),
            fenced_hosts: Vec::new(),
            started: Vec::new(),
            failed_stops: 0,
            acknowledged: Vec::new(),
            journal: Default::default(),
            patch_replies: BTreeMap::new(),
            remote_requests: Vec::new(),
        }
    }

    pub(crate) fn log(&self, env: &Env<'_>, text: impl std::fmt::Display) {
        if env.verbose {
            crate::log(env.now, format_args!("{}: {text}", self.name));
        }
    }

    // --- queues -------------------------------------------------------------------------------

    /// Queues an entry with a random latency.
    pub(crate) fn put(&mut self, env: &mut Env<'_>, port: Port, entry: Queued) {
        let micros = match env.random.random_range(0..50) {
            0 => env.random.random_range(0..200_000),
            1..10 => env.random.random_range(0..10_000),
            _ => env.random.random_range(0..1000),
        };
        self.put_after(env.now + Duration::from_micros(micros), port, entry);
    }

    pub(crate) fn put_after(&mut self, ready: Time, port: Port, entry: Queued) {
        let queue = self.queues.entry(port).or_default();
        let ready = queue.back().map_or(ready, |(last, _)| ready.max(*last));
        queue.push_back((ready, entry));
    }

    pub(crate) fn write(&mut self, env: &mut Env<'_>, entry: Queued) {
        match env.now < self.disk_busy_until {
            true => self.put_after(self.disk_busy_until, Port::Disk, entry),
            false => self.put(env, Port::Disk, entry),
        }
    }

    pub(crate) fn has_unsynced_data(&self) -> bool {
        self.queues.contains_key(&Port::Disk)
    }

    /// Discards the contents of these queues.
    pub(crate) fn clear_queues(&mut self, ports: &[Port]) {
        for port in ports {
            self.queues.remove(port);
        }
    }

    /// The running resource agents that will end by themselves, each with that time.
    pub(crate) fn agent_calls(&self) -> impl Iterator<Item = (Time, &Call)> {
        let jobs = self.queues.range(Port::Job(0)..=Port::Job(u64::MAX)).flat_map(|it| it.1);
        jobs.filter_map(|(end, entry)| match entry {
            Queued::Ended(call) => Some((*end, &**call)),
            _ => None,
        })
    }

    /// The running resource agents that hang or are slow.
    pub(crate) fn faulty_calls(&self) -> impl Iterator<Item = &Call> {
        self.daemons.iter().flat_map(|it| it.faulty_jobs.values())
    }

    /// Discards the results of all resource agents.
    pub(crate) fn clear_jobs(&mut self) {
        self.queues.retain(|port, _| !matches!(port, Port::Job(_) | Port::Killed(_)));
    }

    /// The hosts that running fence agents have yet to power off.
    pub(crate) fn targets(&self) -> BTreeSet<usize> {
        let entries = self.queues.values().flatten().map(|(_, entry)| entry);
        let power_actions = entries.filter_map(|entry| {
            if let Queued::PowerAction(_, power_action) = entry { Some(power_action) } else { None }
        });
        power_actions
            .filter(|power_action| !power_action.on)
            .map(|power_action| power_action.target)
            .collect()
    }

    pub(crate) fn take(&mut self, port: Port) -> Option<Queued> {
        let entry = self.queues.get_mut(&port)?.pop_front();
        if self.queues.get(&port).is_some_and(VecDeque::is_empty) {
            self.queues.remove(&port);
        }
        entry.map(|(_, entry)| entry)
    }

    /// The queues whose first entry is due.
    pub(crate) fn ready(&self, now: Time) -> Vec<Port> {
        if self.frozen_until > now {
            return Vec::new();
        }
        self.queues
            .iter()
            .filter(|(_, queue)| queue.front().is_some_and(|(ready, _)| *ready <= now))
            .map(|(port, _)| *port)
            .collect()
    }

    /// The time of the next queue entry or timer.
    pub(crate) fn next_event(&self) -> Option<Time> {
        let queued =
            self.queues.values().filter_map(|queue| queue.front()).map(|(ready, _)| *ready);
        let next = queued.chain(self.deadline).min()?;
        Some(next.max(self.frozen_until))
    }

    // --- starting and stopping -----------------------------------------------------------------

    /// Starts the daemons, unless pacemakerd does. Corosync is already running.
    pub(crate) fn boot(&mut self, env: &mut Env<'_>) {
        self.daemons = Some(Daemons {
            based: None,
            attrd: None,
            controld: None,
            fenced: None,
            executor: Executor::new().following_changes(),
            fencer_requests: None,
            faulty_jobs: BTreeMap::new(),
            scheduler: Scheduler::default(),
            ailments: BTreeMap::new(),
            work: 0,
        });
        if let Some((daemons, counters)) = self.daemons.as_mut().zip(self.counters) {
            daemons.executor.set_last_call_id(counters.executor_call);
            daemons.scheduler.set_next_transition(counters.transition);
        }
        self.frozen_until = Time::ZERO;
        for daemon in Daemon::ALL {
            if self.supervision == Supervision::Fixed
                && (daemon != Daemon::Fenced || self.has_fencer)
            {
                self.start(env, daemon);
            }
        }
    }

    /// Cuts the power. Pending disk writes are lost.
    pub(crate) fn crash(&mut self) {
        self.stop_warning = None;
        self.running = Running::default();
        self.journal.was_reset = true;
        self.end_daemons();
    }

    /// The resources keep running.
    pub(crate) fn end_daemons(&mut self) {
        (self.daemons, self.deadline) = (None, None);
        if self.supervision != Supervision::Fixed {
            self.last_quorum = self.synced_last_quorum;
        }
        self.queues.clear();
        self.cpg_requests.clear();
        self.deaths.clear();
        self.remote_requests.clear();
        self.panicked = false;
    }

    fn start(&mut self, env: &mut Env<'_>, daemon: Daemon) {
        self.next_pid += 1;
        let pid = self.next_pid;
        let names = (0..self.hosts).map(|host| (id_of(host), format!("n{}", host + 1))).collect();
        let mut group = Group::new(
            Address { node: id_of(self.at), pid },
            &self.name,
            daemon != Daemon::Controld,
        );
        group.set_names(names);
        match daemon {
            Daemon::Based => {
                // The status section is not restored from disk.
                let mut document = (*self.disk).clone();
                cib::store::normalize_loaded(&mut document);
                let core =
                    Based::new(&self.name, document, |_| Vec::new(), |epoch| format!("at {epoch}"));
                if let Some(daemons) = &mut self.daemons {
                    daemons.based = Some(BasedSide { core, group, pid });
                }
                self.cpg_requests.push((Daemon::Based, pid, CpgRequest::Join));
                self.connect_cib(env, ADMIN, "cibadmin", &[]);
            }
            Daemon::Attrd => self.start_attrd(env, group, pid),
            Daemon::Controld => self.start_controld(env, group, pid, self.hosts),
            Daemon::Fenced => self.start_fenced(env, group, pid),
        }
    }

    /// Sends SIGTERM to a daemon.
    pub(crate) fn terminate(&mut self, env: &mut Env<'_>, daemon: Daemon) {
        match daemon {
            Daemon::Controld if self.controld().is_some() => {
                return self.controld_input(env, ControldInput::Shutdown);
            }
            Daemon::Based if self.based().is_some() => {
                return drop(self.based_input(env, BasedInput::Shutdown));
            }
            Daemon::Fenced => self.announce_active_resources(env),
            _ => {}
        }
        self.die(env, daemon);
    }

    /// Handles a daemon's exit or kill.
    pub(crate) fn die(&mut self, env: &mut Env<'_>, daemon: Daemon) {
        let Some(daemons) = &mut self.daemons else { return };
        match daemon {
            Daemon::Based => {
                daemons.based = None;
                self.clear_queues(&[Port::ToCib(CONTROLD), Port::ToCib(ATTRD), Port::ToCib(ADMIN)]);
                self.clear_queues(&[
                    Port::FromCib(CONTROLD),
                    Port::FromCib(ATTRD),
                    Port::FromCib(ADMIN),
                ]);
                self.clear_queues(&[Port::ToCib(FENCER), Port::FromCib(FENCER)]);
            }
            Daemon::Attrd => {
                daemons.attrd = None;
                self.clear_queues(&[
                    Port::ToCib(ATTRD),
                    Port::FromCib(ATTRD),
                    Port::AttrdReconnect,
                ]);
                self.client_gone(env, ATTRD);
            }
            Daemon::Controld => {
                daemons.controld = None;
                self.executor_loses_client(env);
                self.clear_queues(&[Port::ToCib(CONTROLD), Port::FromCib(CONTROLD), Port::Quorum]);
                self.clear_queues(&[Port::FromExecutor, Port::ToScheduler, Port::FromScheduler]);
                self.clear_queues(&[
                    Port::Metadata,
                    Port::FromRemote,
                    Port::ToFencer(CONTROLD),
                    Port::FromFencer(CONTROLD),
                ]);
                self.client_gone(env, CONTROLD);
                self.fencer_client_gone(env, CONTROLD);
                self.drain_executor(env);
            }
            Daemon::Fenced => {
                daemons.fenced = None;
                for client in [CONTROLD, EXECD, ADMIN] {
                    self.clear_queues(&[Port::ToFencer(client), Port::FromFencer(client)]);
                }
                self.clear_queues(&[
                    Port::FromCib(FENCER),
                    Port::FenceMetadata,
                    Port::FencerReconnect,
                ]);
                self.client_gone(env, FENCER);
            }
        }
        self.clear_queues(&[Port::Group(daemon), Port::Respawn(daemon)]);
        self.deaths.push(daemon);
        if self.supervision == Supervision::Fixed {
            self.cpg_requests.retain(|(whose, ..)| *whose != daemon);
            self.put_after(env.now + RESPAWN, Port::Respawn(daemon), Queued::Nothing);
        }
        if daemon == Daemon::Based {
            self.controld_lost_cib(env);
            self.attrd_lost_cib(env);
            self.fenced_lost_cib(env);
        }
        if daemon == Daemon::Fenced {
            self.controld_input(env, ControldInput::Disconnected(Service::Fencer));
            self.executor_lost_fencer(env);
        }
    }

    pub(crate) fn ailment(&self, child: Child) -> Option<Ailment> {
        self.daemons.as_ref()?.ailments.get(&child).copied()
    }

    pub(crate) fn hangs(&self, child: Child) -> bool {
        self.ailment(child).is_some_and(|it| it != Ailment::Busy)
    }

    /// Does nothing unless the daemon runs and is well. One that hangs never continues, so its state
    /// is dropped. Its group and its clients do not notice that.
    pub(crate) fn afflict(&mut self, child: Child, ailment: Ailment) {
        let Some(daemons) = self.daemons.as_mut().filter(|it| !it.ailments.contains_key(&child))
        else {
            return;
        };
        let hangs = ailment != Ailment::Busy;
        fn runs<T>(side: &mut Option<T>, hangs: bool) -> bool {
            side.take_if(|_| hangs).is_some() || side.is_some()
        }
        let runs = match child {
            Child::Based => runs(&mut daemons.based, hangs),
            Child::Fenced => runs(&mut daemons.fenced, hangs),
            Child::Attrd => runs(&mut daemons.attrd, hangs),
            Child::Controld => runs(&mut daemons.controld, hangs),
            Child::Execd if hangs => {
                (daemons.executor, daemons.fencer_requests) = (Executor::new(), None);
                true
            }
            Child::Execd | Child::Schedulerd => true,
        };
        daemons.ailments.extend(runs.then_some((child, ailment)));
    }

    // --- events --------------------------------------------------------------------------------

    /// Handles the first entry of a queue.
    pub(crate) fn handle(&mut self, env: &mut Env<'_>, port: Port) {
        let Some(entry) = self.take(port) else { return };
        if let Some(daemons) = &mut self.daemons {
            daemons.work += 1;
        }
        match (port, entry) {
            (Port::Group(Daemon::Based), Queued::Engine(engine_event)) => {
                self.based_on_group(env, engine_event)
            }
            (Port::Group(Daemon::Attrd), Queued::Engine(engine_event)) => {
                self.attrd_on_group(env, engine_event)
            }
            (Port::Group(Daemon::Controld), Queued::Engine(engine_event)) => {
                self.on_controld_group_event(env, engine_event)
            }
            (Port::Group(Daemon::Fenced), Queued::Engine(engine_event)) => {
                self.fenced_on_group(env, engine_event)
            }
            (Port::Quorum, Queued::Engine(engine_event)) => {
                self.on_controld_quorum(env, engine_event)
            }
            (Port::ToCib(client), Queued::Xml(xml)) => {
                self.based_input(
                    env,
                    BasedInput::Request { client, id: 0, flags: 0, xml: Some(xml) },
                );
            }
            (Port::FromCib(CONTROLD), Queued::Xml(xml)) => self.on_controld_cib_event(env, xml),
            (Port::FromCib(ATTRD), Queued::Xml(xml)) => self.attrd_on_cib(env, xml),
            (Port::FromCib(FENCER), Queued::Xml(xml)) => self.fenced_on_cib(env, xml),
            (Port::FromCib(client), Queued::Xml(xml)) => self.on_admin_reply(client, &xml),
            (Port::ToFencer(client), Queued::Xml(xml)) => self.fenced_on_request(env, client, &xml),
            (Port::FromFencer(CONTROLD), Queued::Xml(xml)) => {
                self.on_controld_fencer_event(env, &xml)
            }
            (Port::FromFencer(EXECD), Queued::Xml(xml)) => self.executor_on_fencer_reply(env, &xml),
            (Port::FromExecutor, Queued::Xml(xml)) => {
                self.controld_input(env, ControldInput::ExecutorNotification(&xml));
            }
            (Port::ToScheduler, Queued::Xml(xml)) => self.schedule(env, &xml),
            (Port::FromScheduler, Queued::Xml(xml)) => {
                self.controld_input(env, ControldInput::SchedulerMessage(&xml));
            }
            (Port::Metadata, Queued::Key(key)) => {
                self.controld_input(
                    env,
                    ControldInput::Metadata { key: &key, text: Some(METADATA) },
                );
            }
            (Port::Disk, Queued::Document(document)) => self.disk = document,
            (Port::Disk, Queued::LastQuorum(last)) => self.synced_last_quorum = last,
            (Port::Job(job), Queued::Ended(call)) => self.job_ended(env, JobId(job), &call),
            (Port::Killed(job), Queued::Ended(call)) => self.job_killed(env, JobId(job), &call),
            (Port::FenceAgent(_), Queued::PowerAction(begun, power_action)) => {
                self.queue_power_action(env, begun, power_action)
            }
            (Port::FenceAgent(_), Queued::AgentEnd(end)) => self.fence_agent_ended(env, *end),
            (Port::FenceMetadata, Queued::Key(agent)) => self.fenced_on_metadata(env, agent),
            (Port::FromRemote, Queued::Link(node, link, event)) => {
                self.on_remote_link_event(env, &node, link, &event)
            }
            (Port::FencerReconnect, _) => self.fenced_connect_cib(env),
            (Port::Respawn(daemon), _) => {
                self.log(env, format!("pacemakerd starts {daemon:?}").to_lowercase());
                self.start(env, daemon);
            }
            (Port::AttrdReconnect, _) => self.attrd_connect_cib(env),
            _ => {}
        }
    }

    fn next_deadline(&self) -> Option<Time> {
        let daemons = self.daemons.as_ref()?;
        let based = daemons.based.iter().flat_map(|side| {
            side.core.next_deadline().into_iter().chain(side.group.next_deadline())
        });
        let attrd = daemons.attrd.iter().filter_map(AttrdSide::next_deadline);
        let controld = daemons.controld.iter().filter_map(ControldSide::next_deadline);
        let fenced = daemons.fenced.iter().filter_map(FencedSide::next_deadline);
        let executor = daemons.executor.next_deadline();
        based.chain(attrd).chain(controld).chain(fenced).chain(executor).min()
    }

    /// Whether a deadline has passed.
    pub(crate) fn is_due(&self, now: Time) -> bool {
        self.frozen_until <= now && self.deadline.is_some_and(|at| at <= now)
    }

    /// Call after any daemon has run.
    pub(crate) fn update_deadline(&mut self) {
        self.deadline = self.next_deadline();
    }

    /// Runs the timers of all daemons.
    pub(crate) fn handle_timeout(&mut self, env: &mut Env<'_>) {
        if let Some(side) = self.based() {
            side.core.handle_timeout(env.clocks());
        }
        self.drain_based(env);
        self.attrd_timeout(env);
        self.on_controld_timeout(env);
        self.fenced_timeout(env);
        self.executor_timeout(env);
    }

    /// The simulated CPU time for elections, as seconds and microseconds: 100 µs per event.
    pub(crate) fn cpu_time(&self) -> (u64, u64) {
        let work = self.daemons.as_ref().map_or(0, |daemons| daemons.work);
        (work / 10_000, work % 10_000 * 100)
    }

    // --- the CIB manager ----------------------------------------------------------------------

    /// Connects a client and subscribes it to the notifications `kinds`. Returns `None` if the CIB
    /// manager is not running.
    pub(crate) fn connect_cib(
        &mut self,
        env: &mut Env<'_>,
        client: u64,
        name: &str,
        kinds: &[&str],
    ) -> Option<Calls> {
        let uuid = format!("{client:08}-0000-4000-8000-{:012}", self.next_pid);
        let new = NewClient {
            uuid,
            user: "hacluster".into(),
            pid: self.next_pid,
            privileged: true,
            is_remote: false,
        };
        self.daemons.as_ref()?.based.as_ref()?;
        let response = pacemaker_client::frame::flags::CLIENT_RESPONSE;
        self.based_input(env, BasedInput::Connected(client, new));
        let answers = self.based_input(
            env,
            BasedInput::Request {
                client,
                id: 1,
                flags: response,
                xml: Some(calls::registration(name)),
            },
        );
        for kind in kinds {
            let subscription = calls::subscription(kind, true);
            self.based_input(
                env,
                BasedInput::Request { client, id: 2, flags: response, xml: Some(subscription) },
            );
        }
        let mut calls = answers.iter().find_map(Calls::registered)?;
        self.counters.inspect(|it| calls.set_next_number(it.cib_call));
        Some(calls)
    }

    pub(crate) fn client_gone(&mut self, env: &mut Env<'_>, client: u64) {
        self.based_input(env, BasedInput::Disconnected(client));
    }

    /// Records that an administrator's change was acknowledged.
    fn on_admin_reply(&mut self, client: u64, xml: &Element) {
        let Event::Reply { rc, .. } = calls::read_event(xml.clone()) else { return };
        if client >= PATCHING {
            self.patch_replies.insert(client, rc.is_ok());
        } else if rc.is_ok() {
            self.acknowledged.push(client);
        }
    }

    /// Passes one input to the CIB manager, and returns its responses to synchronous requests.
    fn based_input(&mut self, env: &mut Env<'_>, input: BasedInput<'_>) -> Vec<Element> {
        if let Some(side) = self.based() {
            side.core.handle_input(env.clocks(), input);
        }
        self.drain_based(env)
    }

    fn based(&mut self) -> Option<&mut BasedSide> {
        self.daemons.as_mut()?.based.as_mut()
    }

    fn drain_based(&mut self, env: &mut Env<'_>) -> Vec<Element> {
        let mut answers = Vec::new();
        let Some(side) = self.daemons.as_mut().and_then(|daemons| daemons.based.as_mut()) else {
            return answers;
        };
        let mut outputs = Vec::new();
        while let Some(output) = side.core.poll_output() {
            match output {
                BasedOutput::Send { to, xml } => {
                    side.group.send_to(to.as_deref(), pacemaker::cluster::message::Kind::Cib, &xml);
                }
                other => outputs.push(other),
            }
        }
        let (pid, requests) = (side.pid, &mut self.cpg_requests);
        side.group.flush(env.now, |bytes| {
            requests.push((Daemon::Based, pid, CpgRequest::Message(bytes.to_vec())));
            true
        });
        for output in outputs {
            match output {
                BasedOutput::Respond { xml, .. } => answers.push(xml),
                BasedOutput::Notify { clients, xml } => {
                    for client in clients.into_iter().filter(|client| *client != ADMIN) {
                        self.put(env, Port::FromCib(client), Queued::Xml(xml.clone()));
                    }
                }
                BasedOutput::Persist(document) => self.write(env, Queued::Document(document)),
                BasedOutput::Exit(code) => {
                    while self.has_unsynced_data() {
                        self.handle(env, Port::Disk);
                    }
                    self.log(env, format!("the CIB manager exits with status {code}"));
                    self.die(env, Daemon::Based);
                }
                BasedOutput::Log(_, text) => self.log(env, format!("based: {text}")),
                // Simulated hosts have no log files, and no client requests them.
                BasedOutput::ReadHistory { .. }
                | BasedOutput::Send { .. }
                | BasedOutput::Limit { .. } => {}
                BasedOutput::Disconnect(client) => self.client_gone(env, client),
            }
        }
        answers
    }

    fn based_on_group(&mut self, env: &mut Env<'_>, engine_event: EngineEvent) {
        let Some(side) = self.daemons.as_mut().and_then(|daemons| daemons.based.as_mut()) else {
            return;
        };
        let events = super::apply_to_group(&mut side.group, env.now, engine_event);
        side.core
            .handle_input(env.clocks(), BasedInput::ActivePeers(side.group.peers().n_active()));
        for event in events {
            match event {
                GroupEvent::Message { name, xml, .. } => {
                    self.based_input(env, BasedInput::Peer(&name, xml));
                }
                GroupEvent::Refused { why, .. } => {
                    self.errors.push(format!("{}: based rejected a message: {why}", self.name));
                }
                GroupEvent::Evicted => self.die(env, Daemon::Based),
                GroupEvent::Peer(_) | GroupEvent::Membership { .. } => {}
            }
        }
    }

    // --- the scheduler ------------------------------------------------------------------------

    fn schedule(&mut self, env: &mut Env<'_>, request: &Element) {
        if self.hangs(Child::Schedulerd) {
            return;
        }
        let Some(daemons) = &mut self.daemons else { return };
        let Some(cib) = pacemaker::cluster::envelope::data(request) else { return };
        let answer = daemons.scheduler.calculate(request, cib, env.clocks().unix_seconds, 0);
        self.plans += 1;
        if env.verbose {
            for state in cib.child("status").into_iter().flat_map(Element::children) {
                let facts = ["uname", "in_ccm", "crmd", "join", "expected", "crm-debug-origin"];
                let facts = facts.map(|name| format!("{name}={}", state.get(name).unwrap_or("-")));
                self.log(env, format!("scheduler input: {}", facts.join(" ")));
            }
            if let Some(dir) = std::env::var_os("QUORATE_SIM_INPUTS") {
                let path = Path::new(&dir).join(format!("{}-{}.xml", self.name, self.plans));
                if let Err(error) = fs::write(&path, cib.to_pretty()) {
                    self.log(
                        env,
                        format!(
                            "cannot save the scheduler input {} (QUORATE_SIM_INPUTS): {error}",
                            path.display()
                        ),
                    );
                }
            }
        }
        for line in &answer.summary {
            self.log(env, format!("plan {}: {line}", self.plans));
        }
        self.record_decision(env, answer.decision, answer.transition);
        let mut reply = answer.reply;
        reply.set("crm-tgraph-in", "none");
        self.put(env, Port::FromScheduler, Queued::Xml(reply));
    }

    /// This host's copy of the CIB.
    pub(crate) fn document(&self) -> Option<&Element> {
        Some(self.daemons.as_ref()?.based.as_ref()?.core.document())
    }
}

/// The metadata of every resource agent.
const METADATA: &str = "<resource-agent name=\"Dummy\" version=\"1.0\"><parameters/><actions>\
    <action name=\"start\" timeout=\"20s\"/><action name=\"stop\" timeout=\"20s\"/>\
    <action name=\"monitor\" timeout=\"20s\" interval=\"10s\"/></actions></resource-agent>";
