//! The controller's core, without I/O. Events come in through [`Controller::handle_input`] and
//! [`Controller::handle_timeout`]; requests for the shell go out through
//! [`Controller::poll_output`].
//!
//! These parts own their state: [`executor`](super::executor) (operations of one node),
//! [`transition`](super::transition) (the graph), [`backoff`](super::backoff),
//! [`nodes`](super::nodes) (one record per node) and
//! [`proxy`](super::proxy).
//!
//! These modules extend `Controller` and connect the parts: [`actions`](super::actions) (state
//! machine actions), [`members`](super::members) (membership and joins), [`engine`](super::engine)
//! (the transition engine), [`operations`](super::operations) (resource operations),
//! [`events`](super::events) (CIB events), [`routing`](super::routing) (messages) and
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
use super::nodes::{ConnectionHost, Nodes};
use super::options::Options;
use super::output::{CibRequest, Output, Service, cib_option};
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

/// The purpose of a pending CIB request, which determines how its reply is handled.
#[derive(Clone, Debug)]
pub(super) enum CibCall {
    /// An update without follow-up. The text names it in the log if it fails.
    Plain(&'static str),
    /// Reads the feature set of the local CIB at start-up.
    FeatureSet,
    /// Reads the cluster options.
    Config,
    /// Reads the local CIB version in order to answer this join offer.
    JoinQuery { offer: Element },
    /// Distributes the chosen CIB.
    JoinSync { join_id: u32 },
    /// Writes a joined node's state.
    JoinConfirmed { join_id: u32 },
    /// Reads the whole CIB for the scheduler.
    Schedule,
    /// Writes the feature set of the new DC.
    Takeover,
    /// Checks whether the cluster name is set.
    ClusterName,
    /// Writes the state of a fenced node or a remote node.
    Down { target: String },
    /// Reads the history of a remote node whose connection migrated here.
    Adopted { node: String },
    /// Reads a remote node's history after this node rejoined.
    Rejoined { node: String },
    /// A request on behalf of a node's executor.
    Executor { node: String, kind: CibRequestKind },
}

#[derive(Debug, Default)]
pub(super) struct Timers {
    pub dc: Option<Time>,
    pub integrate: Option<Time>,
    pub finalize: Option<Time>,
    pub recheck: Option<Time>,
    pub shutdown: Option<Time>,
    pub transition: Option<Time>,
    pub quorum_gained: Option<Time>,
    /// The retry delay after a failed connection attempt.
    pub wait: Option<Time>,
    /// The next attempt to connect to the fencer. Separate from `wait` because no action stalls on
    /// the fencer.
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

/// Settings that are fixed at start-up.
#[derive(Clone, Debug)]
pub struct Setup {
    /// A random UUID that identifies this process in transition keys.
    pub te_uuid: String,
    /// Our version, for `dc-version`.
    pub version: String,
    /// Corosync's `totem.cluster_name`.
    pub cluster_name: Option<String>,
    /// The number of nodes in Corosync's configuration, if known.
    pub n_configured: Option<usize>,
    /// Whether an sbd process runs here.
    pub have_watchdog: bool,
    /// The value of the last `Output::StoreLastQuorum` before this start.
    pub last_quorum: Option<u64>,
    /// `PCMK_node_start_state`.
    pub start_state: Option<String>,
    /// `PCMK_node_action_limit`.
    pub node_action_limit: Option<u32>,
    pub n_cores: u32,
    /// Part of the client name that the fencer reports for this controller.
    pub pid: u32,
    /// pacemakerd restarted this daemon, so resources may be running.
    pub respawned: bool,
}

pub struct Controller {
    /// The CPG group and the peers.
    pub group: Group,
    pub(super) setup: Setup,
    pub(super) now: Now,
    pub(super) fsm: Fsm,
    /// The event whose actions are being executed.
    pub(super) current: Event,
    pub(super) flags: Flags,
    pub(super) timers: Timers,
    pub(super) options: Options,
    pub(super) alerts: Alerts,
    pub(super) election: Election,
    pub(super) references: References,
    pub(super) connected: BTreeSet<Service>,
    pub(super) connect_tries: BTreeMap<Service, u32>,
    /// Connection attempts without a result yet.
    pub(super) connecting: BTreeSet<Service>,
    pub(super) cib_calls: BTreeMap<u64, CibCall>,
    pub(super) next_tag: u64,
    pub(super) dc_name: Option<String>,
    pub(super) feature_set: FeatureSetNegotiation,
    pub(super) membership_times: MembershipTimes,
    /// Maps each remote node to the cluster node that holds its connection.
    pub(super) remote_hosts: BTreeMap<String, ConnectionHost>,
    pub(super) quorate: bool,
    pub(super) ever_quorate: bool,
    pub(super) quorum_written: Option<bool>,
    pub(super) ring_seq: u64,
    /// Nodes whose daemon left in the configuration change being handled.
    pub(super) leaving: Vec<NodeId>,
    pub(super) nodes: Nodes,
    pub(super) join: Join,
    pub(super) graph: Graph,
    pub(super) backoff: RetryBackoff,
    pub(super) pass_requested: bool,
    pub(super) planning: Planning,
    pub(super) executors: ExecutorSet,
    /// Set while an output of a remote connection is performed, to prevent re-entry.
    pub(super) in_connection_output: bool,
    pub(super) fencing: Fencing,
    pub(super) throttle: Throttle,
    pub(super) clients: BTreeMap<String, String>,
    pub(super) node_cache: BTreeMap<String, String>,
    pub(super) exit_code: i32,
    pub(super) cpu_time: Age,
    fast_start_armed: bool,
    /// The process is exiting; no further actions run.
    halted: bool,
    outputs: VecDeque<Output>,
}

/// How long an existing DC has to answer our announcement when all nodes are present. It normally
/// takes milliseconds; `dc-deadtime` is meant for nodes that are still booting.
const FAST_START: Duration = Duration::from_millis(800);

impl Controller {
    pub fn new(group: Group, setup: Setup) -> Controller {
        let own_name = group.own_name().to_owned();
        let own_uuid = group.own_id().to_string();
        let join = Join::new(setup.last_quorum);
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
            nodes: Nodes::default(),
            join,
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

    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    pub fn state(&self) -> State {
        self.fsm.state()
    }

    pub fn is_dc(&self) -> bool {
        self.flags.is_dc
    }
}

/// The delay between attempts to connect to a daemon.
const CONNECT_RETRY: Duration = Duration::from_millis(50);
/// Attempts before giving up: one minute in total.
pub(super) const CONNECT_TRIES_MAX: u32 = 1200;

pub(super) fn internal(input: FsmInput, origin: &'static str) -> Event {
    Event { input, cause: Cause::Internal, actions: Actions::NONE, message: None, origin }
}
