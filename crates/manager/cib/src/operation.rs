//! CIB operation names and `cib_callopt` flags, as sent between clients and daemons.
//!
//! Source: `spec/pacemaker-ipc.md` §4.2.

/// Bits of `cib_callopt`.
pub mod call {
    /// More diagnostics.
    pub const VERBOSE: u32 = 0x1;
    /// The section is an XPath.
    pub const XPATH: u32 = 0x2;
    /// Act on all matches of the XPath.
    pub const MULTIPLE: u32 = 0x4;
    /// Modify may create a missing element.
    pub const CAN_CREATE: u32 = 0x8;
    pub const DISCARD_REPLY: u32 = 0x10;
    pub const NO_CHILDREN: u32 = 0x20;
    /// A query returns the XPath of each match instead of the element.
    pub const XPATH_ADDRESS: u32 = 0x40;
    /// After a modify, delete the elements that have a `__delete__` attribute.
    pub const MIXED_UPDATE: u32 = 0x80;
    /// Prefer the local copy.
    pub const SCOPE_LOCAL: u32 = 0x100;
    /// Compute the result, but do not change the CIB.
    pub const DRYRUN: u32 = 0x200;
    /// The request is part of a transaction.
    pub const TRANSACTION: u32 = 0x400;
    /// Evaluate `name++` and `name+=N`. Pacemaker 2.1.5 does so even without this flag.
    pub const SCORE_UPDATE: u32 = 0x800;
    /// Send the reply as the IPC response rather than as an event.
    pub const SYNC: u32 = 0x1000;
    /// Leave `cib-last-written` and `update-*` alone.
    pub const NO_MTIME: u32 = 0x2000;
    /// Upstream's internal hint; ignored.
    pub const ZERO_COPY: u32 = 0x4000;
    pub const INHIBIT_NOTIFY: u32 = 0x1_0000;
    /// Obsolete; ignored.
    pub const QUORUM_OVERRIDE: u32 = 0x10_0000;
    /// Do not send the change to peers or increment the counters.
    pub const INHIBIT_BCAST: u32 = 0x100_0000;
}

macro_rules! ops {
    ($($(#[$doc:meta])* $name:ident $wire:literal modifies $modifies:literal privileged $privileged:literal,)+) => {
        /// An operation on the CIB or on the CIB manager.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        pub enum Op { $($(#[$doc])* $name,)+ }

        impl Op {
            /// Parses a value of `cib_op`.
            pub fn parse(wire: &str) -> Option<Op> {
                match wire { $($wire => Some(Op::$name),)+ _ => None }
            }

            /// The value of `cib_op`.
            pub const fn as_str(self) -> &'static str {
                match self { $(Op::$name => $wire,)+ }
            }

            /// Whether it changes the document, and is therefore sent to all nodes.
            pub const fn modifies(self) -> bool {
                match self { $(Op::$name => $modifies,)+ }
            }

            /// Whether it is denied to clients of the read-only IPC service.
            pub const fn is_privileged(self) -> bool {
                match self { $(Op::$name => $privileged,)+ }
            }
        }
    };
}

ops! {
    Query "cib_query" modifies false privileged false,
    Modify "cib_modify" modifies true privileged true,
    Patch "cib_apply_diff" modifies true privileged true,
    /// Replaces an element or the document.
    Replace "cib_replace" modifies true privileged true,
    /// Adds new objects.
    Create "cib_create" modifies true privileged true,
    Delete "cib_delete" modifies true privileged true,
    /// Sends the local CIB to all peers.
    Sync "cib_sync" modifies false privileged true,
    /// Raises the epoch.
    Bump "cib_bump" modifies true privileged true,
    /// Empties the document.
    Erase "cib_erase" modifies true privileged true,
    Noop "noop" modifies false privileged false,
    /// Defined by the protocol, but never worked.
    DeleteAlt "cib_delete_alt" modifies true privileged true,
    /// Upgrades to a newer schema.
    Upgrade "cib_upgrade" modifies true privileged true,
    /// Makes this instance a secondary.
    Secondary "cib_slave" modifies false privileged true,
    /// Same as `Secondary`.
    AllSecondary "cib_slave_all" modifies false privileged true,
    /// Sends the local CIB to the requesting peer.
    SyncOne "cib_sync_one" modifies false privileged true,
    /// Makes this instance the primary.
    Primary "cib_master" modifies true privileged true,
    /// Asks whether this instance is the primary.
    IsPrimary "cib_ismaster" modifies false privileged true,
    /// Announces that a peer is shutting down.
    Shutdown "cib_shutdown_req" modifies false privileged true,
    /// Requests the version and digest of a CIB, so that nodes can compare their copies.
    Ping "ping" modifies false privileged false,
    /// Reads a node's saved scheduler inputs and logs. A Quorate extension.
    Kept "quorate_kept" modifies false privileged false,
    /// Sends the schemas that are newer than the requester's (since Pacemaker 2.1.8).
    Schemas "cib_schemas" modifies false privileged false,
    /// Applies several requests as one (since Pacemaker 2.1.7).
    Transaction "cib_commit_transact" modifies true privileged true,
}
