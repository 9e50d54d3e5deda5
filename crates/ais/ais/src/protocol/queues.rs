//! Requests and replies of the message service. Each array has one entry per priority.

use crate::ids::{Bytes, Id, Nanos, Stamp};

wire! {
    #[derive(Copy)]
    pub struct QueueAttributes {
        pub is_persistent: bool,
        /// The capacity for each priority, in bytes of message data.
        pub sizes: [u64; 4],
        /// How long a queue that is not persistent remains after it is closed.
        pub retention: Nanos,
    }
}

wire! {
    #[derive(Default)]
    pub struct Message {
        pub kind: u32,
        pub version: u32,
        pub sender: Bytes,
        /// From 0, the most important, to 3.
        pub priority: u8,
        pub data: Bytes,
    }
}

wire! {
    pub struct Received {
        pub message: Message,
        pub sent: Stamp,
        /// Identifies the sender, if it waits for a reply.
        pub requester: Option<Id>,
    }
}

wire! {
    /// How a group selects the queue for a message. The numbers are those of
    /// `SaMsgQueueGroupPolicyT`.
    #[derive(Copy)]
    pub enum Policy {
        RoundRobin = 1,
        LocalRoundRobin = 2,
        LocalBestQueue = 3,
        Broadcast = 4,
    }
}

wire! {
    /// Fill levels in bytes. Once a queue's level for a priority exceeds `reached`, groups do not
    /// select the queue for that priority until the level falls below `available` or to 0.
    #[derive(Copy)]
    pub struct Thresholds {
        pub reached: [u64; 4],
        pub available: [u64; 4],
    }
}

wire! {
    pub enum QueueCommand {
        /// `notifies` requests a notice for each message. `empties` discards the queued messages.
        Open {
            handle: u64,
            name: Bytes,
            create: Option<QueueAttributes>,
            notifies: bool,
            empties: bool,
        } = 0,
        Unlink { name: Bytes } = 1,
        SetRetention { handle: u64, retention: Nanos } = 2,
        SetThresholds { handle: u64, thresholds: Thresholds } = 3,
        /// Sends to a queue or a group. With `reply_capacity`, the request waits for a reply of at
        /// most that many bytes.
        Send { to: Bytes, message: Message, reply_capacity: Option<u64> } = 4,
        /// Takes the next message, and waits for one if necessary. `capacity` is the size of the
        /// client's buffer.
        Get { handle: u64, capacity: u64 } = 5,
        /// Interrupts the waiting `Get`s of a queue.
        Interrupt { handle: u64 } = 6,
        Reply { requester: Id, message: Message } = 7,
        CreateGroup { name: Bytes, policy: Policy } = 8,
        DeleteGroup { name: Bytes } = 9,
        Insert { group: Bytes, queue: Bytes } = 10,
        Remove { group: Bytes, queue: Bytes } = 11,
    }
}

wire! {
    pub enum QueueQuery {
        Status { name: Bytes } = 0,
        Thresholds { handle: u64 } = 1,
        Group { name: Bytes } = 2,
    }
}

wire! {
    pub struct QueueStatus {
        pub attributes: QueueAttributes,
        /// When the queue was closed. `None` while it is open.
        pub closed: Option<Stamp>,
        pub used: [u64; 4],
        pub messages: [u64; 4],
    }
}

wire! {
    pub struct GroupInfo {
        pub policy: Policy,
        pub queues: Vec<Bytes>,
    }
}

wire! {
    /// `group` is the group after the change.
    pub enum GroupChange {
        Added { queue: Bytes, group: GroupInfo } = 0,
        Removed { queue: Bytes, group: GroupInfo } = 1,
        Deleted = 2,
    }
}
