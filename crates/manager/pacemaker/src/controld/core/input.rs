//! The controller's inputs.

use base::NodeId;
use xml::Element;

use crate::cluster::election::Age;
use crate::cluster::group::Event as GroupEvent;
use crate::controld::executor::connection::{Failure, Report};
use crate::controld::fencing::FencerReply;
use crate::controld::output::Service;
use crate::controld::transition::throttle::Sample;

/// An event for the controller.
pub enum Input<'a> {
    /// The CPU time that this process has used, which decides elections. The shell sends it before
    /// every other input and before every timeout.
    CpuTime(Age),
    /// The process has started.
    Start,
    /// The result of [`Output::Connect`](super::Output::Connect).
    ConnectResult { service: Service, ok: bool },
    /// The connection to a daemon was lost.
    Disconnected(Service),
    /// The process received SIGTERM or SIGINT.
    Shutdown,
    /// The result of [`Output::ReadLoad`](super::Output::ReadLoad).
    Load(Sample),
    /// A message or membership change in the controllers' CPG group.
    Group(&'a GroupEvent),
    /// The nodes that leave in a CPG membership change. Precedes the `Group` inputs of that change.
    GroupLeaving(&'a [NodeId]),
    /// A notification from Corosync's quorum service.
    Quorum { quorate: bool, ring: u64, members: &'a [NodeId] },
    /// The value of [`health::SUSPECT_KEY`], after the start and after each change.
    Suspect(Option<NodeId>),
    /// A request from the IPC client with id `client`, running as `user`.
    ClientMessage { client: &'a str, user: &'a str, message: &'a Element },
    /// A client disconnected; these ids are still connected.
    ClientsRemaining(&'a [String]),
    /// The reply to [`Output::Cib`](super::Output::Cib).
    CibReply { tag: u64, rc: i32, output: Option<&'a Element> },
    /// A patch set was applied to the CIB.
    CibChanged(&'a Element),
    /// The CIB was replaced. Bit mask of changed sections: 1 nodes, 2 alerts, 4 status.
    CibReplaced(u32),
    /// The reply to [`Output::Scheduler`](super::Output::Scheduler).
    SchedulerMessage(&'a Element),
    /// The reply to [`Output::Fencer`](super::Output::Fencer).
    FencerReply { tag: u64, reply: &'a FencerReply },
    /// A fencing operation ended, or the fencing history was synchronized.
    FencerNotification(&'a Element),
    /// The reply to [`Output::Executor`](super::Output::Executor): a call id, 0, or a negative
    /// error code.
    ExecutorReply { tag: u64, rc: i32 },
    /// A local operation finished, or a recurring one changed its result.
    ExecutorNotification(&'a Element),
    /// The result of [`Output::Metadata`](super::Output::Metadata); `None` if the agent returned
    /// none.
    Metadata { key: &'a str, text: Option<&'a str> },
    /// The result of an attempt to connect to a remote node. Here and below, `link` is the number
    /// of the attempt, which identifies the connection.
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
