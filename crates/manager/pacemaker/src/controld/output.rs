//! The controller's outputs: the I/O that its event loop, the [`shell`](super::shell), performs for
//! it.

use std::time::Duration;

use base::log::Priority;
use pacemaker_client::remote::proxy::ToRemote;
use xml::Element;

pub use super::dc_watch::{NeededVote, Removal};
use crate::alerts;

/// The last quorate ring that had the local CIB.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LastQuorum {
    pub ring: u64,
    /// The CIB's epoch in that ring. Earlier releases store none.
    pub epoch: Option<u64>,
}

/// CIB call options (`spec/pacemaker-ipc.md` §4.2).
pub mod cib_option {
    /// The section is an XPath.
    pub const XPATH: u32 = 0x2;
    /// All matches, not only the first.
    pub const MULTIPLE: u32 = 0x4;
    /// Add what does not exist.
    pub const CAN_CREATE: u32 = 0x8;
    /// Do not send a reply.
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
    /// pacemaker-attrd. Required at start-up; afterwards the shell reconnects on demand.
    Attributes,
}

impl Service {
    /// The name of the daemon's process, as in the log.
    pub fn daemon(self) -> &'static str {
        match self {
            Service::Cib => "pacemaker-based",
            Service::Executor => "pacemaker-execd",
            Service::Scheduler => "pacemaker-schedulerd",
            Service::Fencer => "pacemaker-fenced",
            Service::Attributes => "pacemaker-attrd",
        }
    }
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
    pub data: Option<Element>,
    /// The node whose CIB manager handles the request.
    pub host: Option<String>,
    /// The user whose ACLs apply, if not the controller's own.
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

    /// Asks this node's copy for the whole document.
    pub fn whole() -> CibRequest {
        CibRequest { options: cib_option::SCOPE_LOCAL, ..CibRequest::root() }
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
    /// Record in the journal that a resource runs on these nodes at once.
    RanTwice {
        resource: String,
        nodes: Vec<String>,
    },
    /// Connect to a daemon and return `Input::ConnectResult`.
    Connect(Service),
    Disconnect(Service),
    /// Join the CPG and subscribe to quorum notifications.
    JoinGroup,
    /// Leave the CPG.
    LeaveGroup,
    /// Store the last quorate ring that had the local CIB. `None` means unknown.
    StoreLastQuorum(Option<LastQuorum>),
    /// Record the event that a join replaced the configuration of `node` by that of `kept`.
    Discarded {
        node: String,
        epoch: u64,
        kept: String,
    },
    /// Send a CIB request and return `Input::CibReply` with the same tag.
    Cib(u64, CibRequest),
    /// Send an update to the attribute manager.
    Attrd(Element),
    /// Send a command to the executor and return `Input::ExecutorReply` with the same tag.
    Executor(u64, Element),
    /// Act on the link to the named remote node.
    Remote(String, RemoteAction),
    /// Run an alert through the executor, without waiting for its result.
    Alert(alerts::Call),
    /// Send a request to the scheduler.
    Scheduler(Element),
    /// Send a command to the fencer and return `Input::FencerReply` with the same tag.
    Fencer(u64, Element),
    /// Read an agent's metadata and return `Input::Metadata`.
    Metadata {
        /// Its key in the cache.
        key: String,
        class: String,
        provider: Option<String>,
        agent: String,
    },
    /// Sample this host's load and return it as `Input::Load`.
    ReadLoad,
    /// Accept clients.
    OpenIpc,
    /// Stop accepting clients.
    CloseIpc,
    /// Send a message to the client with this id.
    Client(String, Element),
    Log(Priority, String),
    /// Watchdog fencing is configured, with this timeout: end the process if sbd does not run here
    /// or cannot satisfy it.
    CheckWatchdog(String),
    /// Publish the name of the DC while it does not respond.
    SilentDc(Option<String>),
    /// Publish the names of the nodes whose controllers have stopped sending heartbeats.
    SilentNodes(Vec<String>),
    /// Set or delete [`health::ANSWER_KEY`].
    Drain(Option<health::Answer>),
    /// Follow [`Removal::decide`], which asks the engine for the votes.
    FenceDc(Removal),
    /// Reset this host.
    Panic(&'static str),
    /// End the process.
    Exit(i32),
}

/// An attempt to connect to a node that runs Pacemaker Remote.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConnectAttempt {
    /// Distinguishes this link from earlier ones. All inputs from the link carry this number.
    pub link: u64,
    /// Name or address.
    pub host: String,
    /// Port, if one is configured.
    pub port: Option<u16>,
    pub timeout: Duration,
}

/// An action on the link to a remote node.
#[derive(Clone, PartialEq, Debug)]
pub enum RemoteAction {
    /// Connect, register, and return `Input::RemoteOpened`.
    Open(ConnectAttempt),
    /// Close the link or abort the connection attempt.
    Close,
    /// Send a command to the node's executor. Return `Input::RemoteReply` unless the tag is 0.
    Command(u64, Element),
    /// Send a proxy message to the node or to a tool on it.
    Proxy(ToRemote),
}

/// The sender of a request, to which the result is addressed.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Requester {
    /// `None` means the current DC.
    pub host: Option<String>,
    /// A controller subsystem or a client id.
    pub sys: String,
    /// The transition key to answer with.
    pub key: Option<String>,
}
