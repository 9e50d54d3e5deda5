//! The controller's core: everything that happens comes in through a method here, everything it
//! wants done goes out through [`Controller::poll_output`].
//!
//! The parts that own their state: [`executor`](super::executor) (what a node runs),
//! [`transition`](super::transition) (the graph), [`backoff`](super::backoff), [`proxy`](super::proxy).
//! What connects them, an `impl Controller` in a module each: [`actions`](super::actions) (what the
//! state machine does), [`members`](super::members) (who belongs to the cluster),
//! [`engine`](super::engine) (the transition engine), [`executors`](super::executors) (operations),
//! [`events`](super::events) (results), [`routing`](super::routing) (messages),
//! [`fencing`](super::fencing).

mod helpers;
mod inputs;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use base::log::Priority;
use base::{NodeId, Now, Time};
use pacemaker_client::remote::executor::Report;
use xml::Element;

use super::backoff::RetryBackoff;
use super::executor::CibRequestKind;
use super::executor::connection::Failure;
use super::executor::set::ExecutorSet;
use super::fencing::{FencerReply, Fencing};
use super::fsm::{Action, Actions, Cause, Event, Fsm, FsmInput, State, Step};
use super::members::feature_set::FeatureSetNegotiation;
use super::members::join::Join;
use super::members::timestamps::MembershipTimes;
use super::options::Options;
pub use super::output::{Attempt, Order, Service};
use super::output::{CibRequest, Output, cib_option};
use super::transition::graph::Graph;
use super::transition::planning::Planning;
use super::transition::throttle::{Sample, Throttle};
use crate::alerts::{self, Alerts};
use crate::cluster::election::{Age, Election};
use crate::cluster::envelope::{self, References, Request};
use crate::cluster::group::{Event as GroupEvent, Group};
use crate::cluster::message::Kind;

/// An event for the controller.
pub enum Input<'a> {
    /// The CPU time that this process has used, which decides elections. The shell sends it before
    /// every other input and before every timeout.
    CpuTime(Age),
    /// The process has started.
    Start,
    /// The result of [`Output::Connect`].
    ConnectResult { service: Service, ok: bool },
    /// The connection to a daemon was lost.
    Disconnected(Service),
    /// The process received SIGTERM or SIGINT.
    Shutdown,
    /// The result of [`Output::ReadLoad`].
    Load(Sample),
    /// A message or membership change in the controllers' CPG group.
    Group(&'a GroupEvent),
    /// The nodes that leave in the CPG membership change whose events follow.
    GroupLeaving(&'a [NodeId]),
    /// A notification from Corosync's quorum service.
    Quorum { quorate: bool, ring: u64, members: &'a [NodeId] },
    /// A request from the IPC client with id `client`, running as `user`.
    ClientMessage { client: &'a str, user: &'a str, message: &'a Element },
    /// A client disconnected; these ids are still connected.
    ClientsRemaining(&'a [String]),
    /// The reply to [`Output::Cib`].
    CibReply { tag: u64, rc: i32, output: Option<&'a Element> },
    /// A patch set was applied to the CIB.
    CibChanged(&'a Element),
    /// The CIB was replaced. Bit mask of changed sections: 1 nodes, 2 alerts, 4 status.
    CibReplaced(u32),
    /// The reply to [`Output::Scheduler`].
    SchedulerMessage(&'a Element),
    /// The reply to [`Output::Fencer`].
    FencerReply { tag: u64, reply: &'a FencerReply },
    /// A fencing operation ended, or the fencing history was synchronized.
    FencerNotification(&'a Element),
    /// The reply to [`Output::Executor`]: a call id, 0, or a negative error code.
    ExecutorReply { tag: u64, rc: i32 },
    /// A local operation finished, or a recurring one changed its result.
    ExecutorNotification(&'a Element),
    /// The result of [`Output::Metadata`]; `None` if the agent returned none.
    Metadata { key: &'a str, text: Option<&'a str> },
    /// The result of an attempt to connect to a remote node.
    RemoteOpened { node: &'a str, link: u64, result: Result<Report, Failure> },
    /// A remote node's executor replied to a command.
    RemoteReply { node: &'a str, link: u64, tag: u64, reply: &'a Element },
    /// A notification from a remote node's executor.
    RemoteEvent { node: &'a str, link: u64, event: &'a Element },
    /// The link to a remote node broke.
    RemoteLost { node: &'a str, link: u64 },
    /// A remote node requests permission to shut down.
    RemoteShutdownRequest(&'a str),
    /// A tool on a remote node opened a proxy session.
    RemoteSession(&'a str),
}

/// What an answer of the CIB manager is for.
#[derive(Clone, Debug)]
pub(super) enum CibCall {
    /// Nothing depends on it; the text names it in the log.
    Plain(&'static str),
    /// The feature set of the document that was here when we started.
    FeatureSet,
    /// The cluster options.
    Config,
    /// Our own version, wanted for the request of that offer.
    JoinQuery { offer: Element },
    /// The best CIB was distributed.
    JoinSync { join_id: u32 },
    /// A joined node's state was written.
    JoinConfirmed { join_id: u32 },
    /// The whole CIB, for the scheduler.
    Schedule,
    /// The feature set of the new DC.
    Takeover,
    /// The cluster's name, to be set if there is none.
    ClusterName,
    /// A fenced node's state.
    Down { target: String },
    /// The history of a remote node whose connection has moved here.
    Adopted { node: String },
    /// The same, after we have joined again.
    Rejoined { node: String },
    /// What the executor of a node asked.
    Executor { node: String, kind: CibRequestKind },
}

/// Timers, by what they are for.
#[derive(Debug, Default)]
pub(super) struct Timers {
    pub dc: Option<Time>,
    pub integrate: Option<Time>,
    pub finalize: Option<Time>,
    pub recheck: Option<Time>,
    pub shutdown: Option<Time>,
    pub transition: Option<Time>,
    pub quorum_gained: Option<Time>,
    /// Until then nothing that waits for a connection is tried again.
    pub wait: Option<Time>,
    /// When the fencer is looked for again. Nothing waits for that, so it has a time of its own.
    pub fencer: Option<Time>,
    pub throttle: Option<Time>,
    pub fence_history: Option<Time>,
}

impl Timers {
    fn all(&self) -> [Option<Time>; 11] {
        [
            self.dc,
            self.integrate,
            self.finalize,
            self.recheck,
            self.shutdown,
            self.transition,
            self.quorum_gained,
            self.wait,
            self.fencer,
            self.throttle,
            self.fence_history,
        ]
    }
}

/// The state machine's registers.
#[derive(Debug, Default)]
pub(super) struct Flags {
    pub is_dc: bool,
    pub shutdown: bool,
    pub stay_down: bool,
    pub join_ok: bool,
    pub read_config: bool,
    pub have_cib: bool,
    pub membership: bool,
    pub peer_data: bool,
    pub in_recovery: bool,
    pub in_transition: bool,
    pub pe_required: bool,
    pub started: bool,
    pub sent_stops: bool,
}

/// What a controller is told at its birth.
#[derive(Clone, Debug)]
pub struct Setup {
    /// A random UUID: the transition engine's name in this life.
    pub te_uuid: String,
    /// Our version, for `dc-version`.
    pub version: String,
    /// Corosync's `totem.cluster_name`.
    pub cluster_name: Option<String>,
    /// How many nodes the configuration promises, if it does.
    pub n_configured: Option<usize>,
    /// Whether an sbd process runs here.
    pub have_watchdog: bool,
    /// `PCMK_node_start_state`.
    pub start_state: Option<String>,
    /// `PCMK_node_action_limit`.
    pub node_action_limit: Option<u32>,
    /// Number of cores.
    pub n_cores: u32,
    /// The process id, for the name under which the fencer knows us.
    pub pid: u32,
    /// pacemakerd has started this daemon again: resources may be running.
    pub respawned: bool,
}

/// The controller.
pub struct Controller {
    /// The CPG group and the peers.
    pub group: Group,
    pub(super) setup: Setup,
    pub(super) now: Now,
    pub(super) fsm: Fsm,
    /// The event whose actions are executed.
    pub(super) current: Event,
    pub(super) flags: Flags,
    pub(super) timers: Timers,
    pub(super) options: Options,
    pub(super) alerts: Alerts,
    pub(super) election: Election,
    pub(super) references: References,
    pub(super) connected: BTreeSet<Service>,
    pub(super) connect_tries: BTreeMap<Service, u32>,
    /// Attempts that the shell has not reported on.
    pub(super) connecting: BTreeSet<Service>,
    pub(super) cib_calls: BTreeMap<u64, CibCall>,
    pub(super) next_tag: u64,
    pub(super) dc_name: Option<String>,
    /// Which feature set we speak.
    pub(super) feature_set: FeatureSetNegotiation,
    pub(super) membership_times: MembershipTimes,
    /// Which member is connected to a remote node.
    pub(super) remote_hosts: BTreeMap<String, String>,
    pub(super) quorate: bool,
    pub(super) ever_quorate: bool,
    pub(super) quorum_written: Option<bool>,
    pub(super) ring_seq: u64,
    /// Nodes whose daemon left in the configuration change being handled.
    pub(super) leaving: Vec<NodeId>,
    /// Living nodes whose controller died a moment ago, and until when it may come back before
    /// the node counts as failed.
    pub(super) grace: BTreeMap<NodeId, Time>,
    pub(super) join: Join,
    pub(super) graph: Graph,
    pub(super) backoff: RetryBackoff,
    pub(super) pass_requested: bool,
    pub(super) planning: Planning,
    pub(super) executors: ExecutorSet,
    /// What a connection wants is being done.
    pub(super) in_connection_output: bool,
    pub(super) fencing: Fencing,
    pub(super) throttle: Throttle,
    pub(super) clients: BTreeMap<String, String>,
    pub(super) node_cache: BTreeMap<String, String>,
    pub(super) exit_code: i32,
    pub(super) cpu_time: Age,
    fast_start_armed: bool,
    /// The process is about to end: nothing more is done.
    halted: bool,
    outputs: VecDeque<Output>,
}

/// How long an existing DC gets to answer our announcement when nobody is missing. (It takes
/// milliseconds; waiting `dc-deadtime` is for nodes that are still booting.)
const FAST_START: Duration = Duration::from_millis(800);

impl Controller {
    /// A controller that has not started.
    pub fn new(group: Group, setup: Setup) -> Controller {
        let own_name = group.own_name().to_owned();
        let own_uuid = group.own_id().to_string();
        let throttle = Throttle::new(setup.n_cores, setup.node_action_limit);
        Controller {
            election: Election::new(&own_name, &own_uuid, Duration::from_secs(60)),
            group,
            setup,
            now: Now::default(),
            fsm: Fsm::default(),
            current: internal(FsmInput::Null, "startup"),
            flags: Flags::default(),
            timers: Timers::default(),
            options: Options::default(),
            alerts: Alerts::default(),
            references: References::default(),
            connected: BTreeSet::new(),
            connect_tries: BTreeMap::new(),
            connecting: BTreeSet::new(),
            cib_calls: BTreeMap::new(),
            next_tag: 1,
            dc_name: None,
            feature_set: FeatureSetNegotiation::default(),
            membership_times: MembershipTimes::default(),
            remote_hosts: BTreeMap::new(),
            quorate: false,
            ever_quorate: false,
            quorum_written: None,
            ring_seq: 0,
            leaving: Vec::new(),
            grace: BTreeMap::new(),
            join: Join::default(),
            graph: Graph::default(),
            backoff: RetryBackoff::default(),
            pass_requested: false,
            planning: Planning::default(),
            executors: ExecutorSet::new(own_uuid, own_name),
            in_connection_output: false,
            fencing: Fencing::default(),
            throttle,
            clients: BTreeMap::new(),
            node_cache: BTreeMap::new(),
            exit_code: 0,
            cpu_time: Age::default(),
            fast_start_armed: false,
            halted: false,
            outputs: VecDeque::new(),
        }
    }

    /// The next thing to do.
    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// The state machine's state.
    pub fn state(&self) -> State {
        self.fsm.state()
    }

    /// Whether this node is the DC.
    pub fn is_dc(&self) -> bool {
        self.flags.is_dc
    }
}

/// How long to wait before connecting to a daemon is tried again.
const CONNECT_RETRY: Duration = Duration::from_millis(50);
/// How often, before it counts as broken: for a minute.
pub(super) const CONNECT_TRIES_MAX: u32 = 1200;

pub(super) fn internal(input: FsmInput, origin: &'static str) -> Event {
    Event { input, cause: Cause::Internal, actions: Actions::NONE, message: None, origin }
}
