//! The events that the shell passes to the engine. The shell is the code that drives the engine and
//! does its I/O.

use base::NodeId;

use super::{Admission, ConnId, Environment, Membership, Sample, ServiceId};
use crate::cmap::{Map, Value};
use crate::config::parse::Parsed;

/// One event for the engine. Messages are borrowed, so passing them in copies nothing.
pub enum Input<'a> {
    /// The ring changed. `ip_text` returns the value for a member's key `runtime.members.ID.ip`.
    Membership {
        change: &'a Membership,
        ip_text: &'a dyn Fn(NodeId) -> String,
    },
    /// The ring delivered a message. `swapped` is set if the sender has the other byte order.
    Delivery {
        from: NodeId,
        group: &'a [u8],
        payload: &'a [u8],
        swapped: bool,
    },
    /// A client connected, after the shell checked `is_permitted` and `is_ipc_allowed`.
    Connect {
        conn: ConnId,
        service: ServiceId,
    },
    Disconnect(ConnId),
    /// A client sent a request. `admission` is whether the ring has room for its size.
    Request {
        env: &'a dyn Environment,
        conn: ConnId,
        bytes: &'a [u8],
        admission: Admission,
    },
    /// A client asks to multicast a message from shared memory.
    ZeroCopy {
        conn: ConnId,
        bytes: &'a [u8],
        admission: Admission,
    },
    /// The result of `Output::ReadConfig`. `check` validates the new keys as at startup and adds
    /// the derived values; its error is logged.
    Reload {
        read: Result<Parsed, String>,
        check: &'a dyn Fn(&mut Map) -> Result<(), String>,
    },
    /// The transport has loaded a new encryption key after a reload.
    CryptoLoaded,
    /// The result of `Output::ReopenLogs`.
    LogsReopened {
        conn: ConnId,
        succeeded: bool,
    },
    /// The result of `Output::ReadStats`.
    Stats(&'a dyn Environment),
    /// A key was added to the statistics map or removed from it.
    StatsKey {
        key: &'a str,
        value: &'a Value,
        is_new: bool,
    },
    /// The result of `Output::ReadLoad`.
    Sample(&'a Sample),
    /// The shell changed the map through `map_mut`.
    MapChanged,
    /// The node is about to shut down cleanly.
    Exit,
}
