//! Requests and replies of the checkpoint service. A checkpoint is a named set of sections, each
//! with an id and data. A key-value store is a checkpoint whose section ids are the keys.

use crate::ids::{Bytes, Id, Nanos, Stamp};
use crate::limits;

/// Bits of [`Attributes::flags`], as in `SaCkptCheckpointCreationFlagsT`.
pub mod flags {
    pub const ALL_REPLICAS: u32 = 1;
    pub const ACTIVE_REPLICA: u32 = 2;
    pub const ACTIVE_REPLICA_WEAK: u32 = 4;
    pub const COLLOCATED: u32 = 8;
}

wire! {
    #[derive(Copy)]
    pub struct Attributes {
        pub flags: u32,
        pub size: u64,
        /// How long the checkpoint remains after its last close.
        pub retention: Nanos,
        pub max_sections: u32,
        pub max_section_size: u64,
        pub max_id_size: u64,
    }
}

impl Attributes {
    /// The attributes of a checkpoint that [`CheckpointCommand::Put`] creates.
    pub const STORE: Attributes = Attributes {
        flags: flags::ALL_REPLICAS,
        size: limits::CHECKPOINT_BYTES,
        retention: i64::MAX,
        max_sections: u32::MAX,
        max_section_size: limits::CHECKPOINT_BYTES,
        max_id_size: limits::SECTION_ID_LEN as u64,
    };

    /// Whether its sections can be used only after [`CheckpointCommand::Activate`].
    pub fn needs_activation(&self) -> bool {
        self.flags & flags::COLLOCATED != 0
            && self.flags & (flags::ACTIVE_REPLICA | flags::ACTIVE_REPLICA_WEAK) != 0
    }
}

wire! {
    /// Selects a checkpoint.
    pub enum Target {
        /// An open checkpoint. This works even after its name was unlinked.
        Id(Id) = 0,
        Name(Bytes) = 1,
    }
}

wire! {
    pub enum SectionChange {
        /// With an empty id, the service chooses one and replies with it.
        Create { data: Bytes, expires: Stamp } = 0,
        Delete = 1,
        /// Sets the time at which the section is deleted.
        Expire(Stamp) = 2,
        Write { offset: u64, data: Bytes } = 3,
        Overwrite(Bytes) = 4,
    }
}

wire! {
    pub enum CheckpointCommand {
        Open { handle: u64, name: Bytes, create: Option<Attributes> } = 0,
        Unlink { name: Bytes } = 1,
        SetRetention { checkpoint: Id, retention: Nanos } = 2,
        Activate { checkpoint: Id } = 3,
        Synchronize { checkpoint: Id } = 4,
        Section { target: Target, id: Bytes, change: SectionChange } = 5,
        /// Sets a section. Creates it and the checkpoint if necessary.
        Put { name: Bytes, id: Bytes, data: Bytes, lifetime: Nanos } = 6,
    }
}

wire! {
    /// What must be true for a [`Swap`].
    pub enum Condition {
        /// The key does not exist.
        Absent = 0,
        Value(Bytes) = 1,
        Revision(u64) = 2,
        /// The lock that was granted with this fencing token is still held.
        Token(Id) = 3,
    }
}

wire! {
    /// Sets or deletes a key if all conditions hold.
    pub struct Swap {
        pub name: Bytes,
        pub id: Bytes,
        pub conditions: Vec<Condition>,
        /// `None` deletes the key.
        pub data: Option<Bytes>,
        pub lifetime: Nanos,
    }
}

/// The nanoseconds between two revisions.
pub(crate) const REVISION_STEP: Nanos = 1000;

/// A section's *revision* rises with each change of its data. It is the time of that change in
/// microseconds, so it needs no room in the state, and JSON readers keep it exactly.
pub fn revision(updated: Stamp) -> u64 {
    u64::try_from(updated.0 / REVISION_STEP).unwrap_or(0)
}

wire! {
    pub enum CheckpointQuery {
        Status(Target) = 0,
        Read { target: Target, id: Bytes, offset: u64, len: u64 } = 1,
        Describe { target: Target, id: Bytes } = 2,
        /// One page of the sections whose ids start with `prefix`, in the order of their ids.
        /// `after` is the last id of the previous page. An empty reply ends the list.
        List { target: Target, prefix: Bytes, after: Option<Bytes>, with_data: bool } = 3,
    }
}

wire! {
    pub struct CheckpointStatus {
        pub attributes: Attributes,
        pub sections: u64,
        /// The sum of the sections' sizes.
        pub bytes: u64,
    }
}

wire! {
    pub struct SectionInfo {
        pub id: Bytes,
        pub size: u64,
        pub expires: Stamp,
        pub updated: Stamp,
        pub data: Option<Bytes>,
    }
}
