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
use checkpoints::{CheckpointCommand, CheckpointQuery, CheckpointStatus, SectionInfo, Swap};
use components::{
    Callback, ComponentRequest, ComponentStatus, ProtectionChange, ProtectionMember, Response,
};
use events::{Event, EventCommand, Filter, is_cluster_channel};
use locks::{LockCommand, LockList, LockStatus, Mode};
use members::{MemberChange, View};
use queues::{GroupChange, GroupInfo, QueueCommand, QueueQuery, QueueStatus, Received, Thresholds};

/// The version of the protocols between clients and daemons, and among daemons.
pub const VERSION: u8 = 1;

wire! {
    /// What a daemon supports within [`VERSION`]. Daemons of different levels work in one cluster:
    /// they all follow the rules of the lowest level among them, and encode the state alike.
    #[derive(Copy, Default, PartialOrd, Ord)]
    pub struct Level {
        pub number: u8,
    }
}

impl Level {
    /// Release 0.2.0.
    pub const FIRST: Level = Level { number: 0 };
    /// Adds [`Command::Swap`], the lists of locks and stores, and [`Request::CheckFresh`].
    /// Revisions rise, and empty stores are freed.
    pub const SECOND: Level = Level { number: 1 };
    pub const OWN: Level = Level::SECOND;
}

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
        /// Fails with [`Error::Exist`] if a condition does not hold, and with [`Error::Version`]
        /// while a daemon of [`Level::FIRST`] is a member.
        Swap(Swap) = 5,
    }
}

impl Command {
    /// The level that all daemons need for it.
    pub fn level(&self) -> Level {
        if let Command::Swap(_) = self { Level::SECOND } else { Level::FIRST }
    }

    /// Whether it changes a store or checkpoint, and therefore waits for fencing.
    pub(crate) fn is_write(&self) -> bool {
        match self {
            Command::Checkpoint(command) => !matches!(command, CheckpointCommand::Open { .. }),
            Command::Swap(_) => true,
            Command::Close { .. } | Command::Lock(_) | Command::Event(_) | Command::Queue(_) => {
                false
            }
        }
    }
}

wire! {
    /// A question that the local copy of the state answers.
    pub enum Query {
        Checkpoint(CheckpointQuery) = 0,
        Queue(QueueQuery) = 1,
        /// The locks whose names start with the prefix.
        Locks { prefix: Bytes } = 2,
        /// All stores and checkpoints that have a name.
        Stores = 3,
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
        /// [`Notice::Revision`], in addition to the same [`Topic::Sections`].
        Revisions { name: Bytes, prefix: Bytes } = 5,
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
        /// Fails with [`Error::TryAgain`] if reads may be stale: without quorum, and while writes
        /// wait for fencing. With `asks_members`, all members must first confirm a message, which
        /// exposes a partition that the engine has not noticed yet.
        CheckFresh { asks_members: bool } = 14,
    }
}

impl Request {
    /// The request for the daemon's level, which [`Reply::Number`] answers. A daemon of
    /// [`Level::FIRST`] disconnects a client for an unknown request, but fails this one with
    /// [`Error::NotExist`].
    pub fn ask_level() -> Request {
        Request::Unwatch(Topic::Sections { name: Bytes::default(), prefix: "\0level".into() })
    }

    /// The level that the client's own daemon needs to decode it.
    pub fn level(&self) -> Level {
        match self {
            Request::Change { command, .. } | Request::Submit { command, .. } => command.level(),
            Request::Query(Query::Locks { .. } | Query::Stores)
            | Request::Watch(Topic::Revisions { .. })
            | Request::Unwatch(Topic::Revisions { .. })
            | Request::CheckFresh { .. } => Level::SECOND,
            _ => Level::FIRST,
        }
    }

    pub(crate) fn is_write(&self) -> bool {
        matches!(self, Request::Change { command, .. } | Request::Submit { command, .. } if command.is_write())
    }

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
        Locks(LockList) = 16,
        Stores(Vec<(Bytes, CheckpointStatus)>) = 17,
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
        /// The revision of the section in the next [`Notice::Section`].
        Revision { name: Bytes, id: Bytes, revision: u64 } = 12,
    }
}
