//! The limits of the services. `docs/reference.md` lists them for users.
//!
//! The limits for the whole cluster are part of the protocol: all nodes must reject the same
//! changes.

/// Bytes of a name.
pub const NAME_LEN: usize = 256;
/// Bytes of a key with its value. A daemon of [`Level::FIRST`](crate::protocol::Level::FIRST)
/// accepts no longer request.
pub const REQUEST_LEN: usize = (1 << 20) - 2048;
/// Bytes of a request, with room for the name of a store and the other fields. With our headers it
/// still fits into one CPG message.
pub const FRAME_LEN: usize = REQUEST_LEN + 512;
/// Bytes that one read of a section returns. Clients read larger sections in pieces.
pub const READ_LEN: u64 = 1 << 20;
/// Bytes of a reply, which can list a section that was written in pieces.
pub const REPLY_LEN: usize = CHECKPOINT_BYTES as usize + (1 << 20);

/// Clients of one daemon.
pub const CLIENTS: usize = 1024;
/// Clients of one process, so that a program that leaks handles does not lock out the others. This
/// is the default of `--max-clients`.
pub const PROCESS_CLIENTS: usize = 256;
/// Bytes of one daemon's *backlog*: its changes that the CPG group has not delivered yet. Those of
/// disconnected clients count, too.
pub const BACKLOG_BYTES: usize = 64 << 20;
/// With a backlog of this size or more, only changes of at most [`SMALL_CHANGE_LEN`] bytes are
/// accepted.
pub const BACKLOG_BYTES_LARGE: usize = 48 << 20;
pub const SMALL_CHANGE_LEN: usize = 4096;
/// With a backlog of this size or more, each client may have only one request in progress.
pub const BACKLOG_BYTES_CONGESTED: usize = 1 << 20;
/// Open objects of one client, and likewise its subscriptions and its waiting requests.
pub const HANDLES: usize = 4096;
/// Locks of one client, granted and waiting. This is the default of `--max-locks`.
pub const CLIENT_LOCKS: usize = 4096;
/// Notices that wait for one client, not counting events.
pub const NOTICES: usize = 16_384;
/// Bytes of data in these notices.
pub const NOTICE_BYTES: usize = 16 << 20;
/// Events that wait for one client.
pub const QUEUED_EVENTS: usize = 1000;
/// After an overflow, events are queued again once fewer than this many wait.
pub const QUEUED_EVENTS_RESUME: usize = 500;

/// Locks in the cluster, granted, waiting and orphaned.
pub const LOCKS: usize = 262_144;

/// Checkpoints in the cluster, and likewise channels.
pub const OBJECTS: usize = 16_384;
/// Bytes of a section id.
pub const SECTION_ID_LEN: usize = 65_535;
/// Conditions of one change.
pub const CONDITIONS: usize = 8;
/// Bytes of all checkpoints.
pub const CHECKPOINT_BYTES: u64 = 128 << 20;
/// Bytes that each section, retained event or message counts towards the total of its service, in
/// addition to its content.
pub const OVERHEAD: u64 = 128;

/// Bytes of an event's data, and likewise of its patterns and of a subscription's filters.
pub const EVENT_LEN: usize = 65_536;
/// Patterns of an event, and likewise filters of a subscription.
pub const PATTERNS: usize = 256;
/// Retained events of one channel.
pub const RETAINED_EVENTS: usize = 16_384;
/// Bytes of all retained events.
pub const RETAINED_BYTES: u64 = 32 << 20;

/// Bytes of a message or a reply to it.
pub const MESSAGE_LEN: usize = 65_536;
/// Bytes of message data that a queue can hold for one priority.
pub const PRIORITY_AREA: u64 = 128_000;
/// Messages in one queue.
pub const QUEUE_MESSAGES: usize = NOTICES;
pub const QUEUES: usize = 1024;
pub const QUEUE_GROUPS: usize = 256;
/// Queues in one queue group.
pub const GROUP_QUEUES: usize = 256;
/// Bytes of the messages in all queues.
pub const MESSAGE_BYTES: u64 = 64 << 20;

/// Components on one node.
pub const COMPONENTS: usize = 1024;
/// Watched processes of one component.
pub const MONITORED_PROCESSES: usize = 256;
