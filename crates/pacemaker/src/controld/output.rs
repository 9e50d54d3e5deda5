//! What the parts of the controller want done outside of it, and what they are told with each call.

use std::time::Duration;

use base::log::Priority;
use pacemaker_client::remote::proxy::ToRemote;
use xml::Element;

use crate::alerts;

/// CIB call options (`spec/pacemaker-ipc.md` §4.2).
pub mod cib_option {
    /// The section is an XPath.
    pub const XPATH: u32 = 0x2;
    /// All matches, not only the first.
    pub const MULTIPLE: u32 = 0x4;
    /// Add what does not exist.
    pub const CAN_CREATE: u32 = 0x8;
    /// Nobody waits for the reply.
    pub const DISCARD_REPLY: u32 = 0x10;
    /// Without children.
    pub const NO_CHILDREN: u32 = 0x20;
    /// On this node's copy.
    pub const SCOPE_LOCAL: u32 = 0x100;
    /// Compute, but change nothing.
    pub const DRYRUN: u32 = 0x200;
    /// Obsolete but always sent.
    pub const QUORUM_OVERRIDE: u32 = 0x0010_0000;
}

/// A daemon that the controller is a client of.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Service {
    /// pacemaker-based.
    Cib,
    /// pacemaker-execd.
    Executor,
    /// pacemaker-schedulerd.
    Scheduler,
    /// pacemaker-fenced.
    Fencer,
    /// pacemaker-attrd. Waited for at the start; updates find their way to it later, too.
    Attributes,
}

/// A request to the CIB manager.
#[derive(Clone, PartialEq, Debug)]
pub struct CibRequest {
    /// Operation, e.g. `cib_modify`.
    pub op: &'static str,
    /// Section or XPath.
    pub section: Option<String>,
    /// Call options.
    pub options: u32,
    /// Call data.
    pub data: Option<Element>,
    /// The node whose CIB manager is meant.
    pub host: Option<String>,
    /// Whose permissions apply, if not ours.
    pub user: Option<String>,
}

impl CibRequest {
    /// Asks this node's copy for the root element without children.
    pub fn root() -> CibRequest {
        CibRequest {
            op: "cib_query",
            section: None,
            options: cib_option::SCOPE_LOCAL | cib_option::NO_CHILDREN,
            data: None,
            host: None,
            user: None,
        }
    }

    /// Deletes what an XPath finds.
    pub fn delete(xpath: String, options: u32) -> CibRequest {
        CibRequest {
            op: "cib_delete",
            section: Some(xpath),
            options: options | cib_option::XPATH | cib_option::QUORUM_OVERRIDE,
            data: None,
            host: None,
            user: None,
        }
    }

    /// Merges an element into a section.
    pub fn modify(section: &str, options: u32, data: Element) -> CibRequest {
        CibRequest {
            op: "cib_modify",
            section: Some(section.to_owned()),
            options: options | cib_option::QUORUM_OVERRIDE,
            data: Some(data),
            host: None,
            user: None,
        }
    }
}

/// What the shell has to do.
#[derive(Clone, PartialEq, Debug)]
pub enum Output {
    /// Connect to a daemon and report with [`Controller::connected`](super::core::Controller::connected).
    Connect(Service),
    /// Disconnect from it.
    Disconnect(Service),
    /// Join the CPG group and follow quorum.
    JoinGroup,
    /// Leave them.
    LeaveGroup,
    /// Ask the CIB manager; the answer goes to
    /// [`Controller::cib_reply`](super::core::Controller::cib_reply).
    Cib(u64, CibRequest),
    /// Send an update to the attribute manager.
    Attrd(Element),
    /// Send a command to the executor; its answer goes to
    /// [`Controller::executor_reply`](super::core::Controller::executor_reply).
    Executor(u64, Element),
    /// Do that about the remote node of that name.
    Remote(String, Order),
    /// Have the executor run an alert; nobody waits for it.
    Alert(alerts::Call),
    /// Send a request to the scheduler.
    Scheduler(Element),
    /// Send a command to the fencer; its answer goes to
    /// [`Controller::fencer_reply`](super::core::Controller::fencer_reply).
    Fencer(u64, Element),
    /// Find out an agent's meta-data and report with
    /// [`Controller::metadata`](super::core::Controller::metadata).
    Metadata {
        /// Its key in the cache.
        key: String,
        /// Standard.
        class: String,
        /// Provider.
        provider: Option<String>,
        /// Agent.
        agent: String,
    },
    /// Sample this host's load and return it as `Input::Load`.
    ReadLoad,
    /// Accept clients.
    OpenIpc,
    /// No more clients.
    CloseIpc,
    /// Send to a client.
    Client(String, Element),
    /// Something worth a log line.
    Log(Priority, String),
    /// Watchdog fencing is configured, with this timeout: end the process if sbd does not run here
    /// or cannot satisfy it.
    CheckWatchdog(String),
    /// Reset this host.
    Panic(&'static str),
    /// End the process.
    Exit(i32),
}

/// An attempt to connect to a node that runs Pacemaker Remote.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Attempt {
    /// Tells this link from earlier ones; what comes over it is reported with this number.
    pub link: u64,
    /// Name or address.
    pub host: String,
    /// Port, if one is configured.
    pub port: Option<u16>,
    /// How long it may take.
    pub timeout: Duration,
}

/// What is to be done about a node that runs Pacemaker Remote.
#[derive(Clone, PartialEq, Debug)]
pub enum Order {
    /// Connect and register; the answer goes to
    /// [`Controller::remote_opened`](super::core::Controller::remote_opened).
    Open(Attempt),
    /// End the link, or the attempt to make it.
    Close,
    /// Send a command to the node's executor. Unless the number is 0 its answer goes to
    /// [`Controller::remote_reply`](super::core::Controller::remote_reply).
    Command(u64, Element),
    /// Answer what the node itself, or a tool on it, said.
    Tell(ToRemote),
}

/// Who asked for something.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Requester {
    /// Its node; `None` is whoever is the DC.
    pub host: Option<String>,
    /// The part of a controller, or a client.
    pub sys: String,
    /// The transition key to answer with.
    pub key: Option<String>,
}
