//! What a client and its daemon exchange.
//!
//! A client sends [`Request`]s and gets one [`Outcome`] for each, in any order. The daemon keeps
//! [`Notice`]s until the client fetches them.

pub mod checkpoints;
pub mod components;
pub mod events;
pub mod locks;
pub mod members;
pub mod queues;

use std::sync::Arc;

use base::NodeId;

use crate::error::Error;
use crate::ids::{Bytes, Id, Nanos};
use checkpoints::{CheckpointCommand, CheckpointQuery, CheckpointStatus, SectionInfo};
use components::{
    Callback, ComponentRequest, ComponentStatus, ProtectionChange, ProtectionMember, Response,
};
use events::{Event, EventCommand, Filter, is_cluster_channel};
use locks::{LockCommand, LockStatus, Mode};
use members::{MemberChange, View};
use queues::{GroupChange, GroupInfo, QueueCommand, QueueQuery, QueueStatus, Received, Thresholds};

/// The version of the protocols between clients and daemons, and among daemons.
pub const VERSION: u8 = 1;

pub type Outcome = Result<Reply, Error>;

wire! {
    /// A change of the replicated state.
    pub enum Command {
        /// Closes an object of any kind.
        Close { handle: u64 } = 0,
        Lock(LockCommand) = 1,
        Checkpoint(CheckpointCommand) = 2,
        Event(EventCommand) = 3,
        Queue(QueueCommand) = 4,
    }
}

wire! {
    /// A question that the local copy of the state answers.
    pub enum Query {
        Checkpoint(CheckpointQuery) = 0,
        Queue(QueueQuery) = 1,
    }
}

wire! {
    /// A source of notices.
    #[derive(PartialOrd, Ord)]
    pub enum Topic {
        /// [`Notice::Members`]
        Members = 0,
        /// [`Notice::Group`] for this queue group.
        Group(Bytes) = 1,
        /// [`Notice::Section`] for the sections of a checkpoint whose ids have this prefix.
        Sections { name: Bytes, prefix: Bytes } = 2,
        /// [`Notice::Quorum`] and [`Notice::LockLost`]
        Health = 3,
        /// [`Notice::Protection`] for this component service instance (`csi`).
        Protection(Bytes) = 4,
    }
}

wire! {
    pub enum Request {
        /// Runs a command and replies with its outcome. The timeout limits the wait for a lock, a
        /// message or a reply.
        Change { command: Command, timeout: Nanos } = 0,
        /// Runs a command asynchronously. The reply is sent once all daemons have received the
        /// command. Its outcome follows as [`Notice::Completed`] with the same `tag`.
        Submit { command: Command, tag: u64 } = 1,
        Query(Query) = 2,
        /// The current membership.
        View = 3,
        /// Replies with the current value of the topic, if it has one.
        Watch(Topic) = 4,
        Unwatch(Topic) = 5,
        /// Subscribes to events on the open channel `handle`. The client chooses the `id`.
        Subscribe { handle: u64, id: u32, filters: Vec<Filter> } = 6,
        Unsubscribe { handle: u64, id: u32 } = 7,
        /// Queues a [`Notice::Completed`] with [`Reply::Done`], after the notices that wait now.
        Echo { tag: u64 } = 8,
        /// Removes the next notice. Replies with [`Reply::Done`] if none waits.
        NextNotice = 9,
        /// How many locks a client may have.
        LockLimit = 10,
        Component { name: Bytes, request: ComponentRequest } = 11,
        /// An AMF component's response to a [`Notice::Callback`].
        Respond(Response) = 12,
        /// The protection group of the component service instance `csi`: the components that have
        /// this instance.
        ProtectionMembers { csi: Bytes } = 13,
    }
}

impl Request {
    /// Whether only root and `hacluster` may send it. That includes opening
    /// [`events::CLUSTER_CHANNEL`], which carries the cluster's own events: ACLs do not filter
    /// them.
    pub fn is_privileged(&self) -> bool {
        match self {
            Request::Component { request, .. } => matches!(request, ComponentRequest::Control(_)),
            Request::Change { command, .. } | Request::Submit { command, .. } => {
                matches!(command, Command::Event(EventCommand::Open { name, .. }) if is_cluster_channel(name))
            }
            _ => false,
        }
    }
}

wire! {
    pub enum Reply {
        Done = 0,
        Opened(Id) = 1,
        Number(u64) = 2,
        Data(Bytes) = 3,
        Lock(LockStatus) = 4,
        CheckpointStatus(CheckpointStatus) = 5,
        Sections(Vec<SectionInfo>) = 6,
        QueueStatus(QueueStatus) = 7,
        Thresholds(Thresholds) = 8,
        Group(GroupInfo) = 9,
        Message(Received) = 10,
        /// The next message has this many bytes, more than the `capacity` of
        /// [`QueueCommand::Get`]. It stays queued.
        TooLarge(u64) = 11,
        View { local: NodeId, view: View } = 12,
        /// `left` counts the notices that still wait.
        Notice { notice: Arc<Notice>, left: u64 } = 13,
        Component(ComponentStatus) = 14,
        ProtectionMembers(Vec<ProtectionMember>) = 15,
    }
}

wire! {
    pub enum Notice {
        /// The outcome of [`Request::Submit`].
        Completed { tag: u64, outcome: Outcome } = 0,
        /// Another request waits for this lock. `signal` is the value that it passed in
        /// [`LockCommand::Acquire`].
        Waiter { lock: u64, signal: u64, held: Mode, requested: Mode } = 1,
        /// The cluster released this lock while this node was not a member.
        LockLost { lock: u64 } = 2,
        /// This node has gained or lost quorum.
        Quorum(bool) = 3,
        Members { view: u64, changes: Vec<MemberChange> } = 4,
        /// A section has this data now, or is deleted.
        Section { name: Bytes, id: Bytes, data: Option<Bytes> } = 5,
        /// Changes of watched sections were missed. The client has to read them again.
        SectionsMissed = 6,
        Event { handle: u64, subscription: u32, event: Arc<Event> } = 7,
        /// A message has arrived in this open queue.
        Received { handle: u64 } = 8,
        Group { name: Bytes, change: GroupChange } = 9,
        Callback { invocation: u64, component: Bytes, callback: Callback } = 10,
        Protection { csi: Bytes, members: Vec<(ProtectionMember, ProtectionChange)> } = 11,
    }
}
