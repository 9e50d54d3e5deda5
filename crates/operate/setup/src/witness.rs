//! Sets up the witness. The crate `witness-daemons` runs it and its client.
//!
//! On the witness's host, `command` is `quorate witness`. On the nodes, [`add`] and [`remove`] change
//! the cluster, and `force` gives quorum without the witness. `qdevice` sets up the distribution's
//! client.

mod change;
pub(crate) mod command;
mod force;
pub(crate) mod qdevice;

use corosync_conf::device_client::DeviceClient;

pub(crate) use change::{
    Change, fences_by_watchdog, install, plan_install, removal_job, with_timeouts,
};
pub use change::{add, remove};
pub(crate) use force::{force_quorum, plan_forced_quorum};
pub use witness::conf::Request;
pub(crate) use witness::conf::is_configured;

/// Whether `quorate-member` is the client of the quorum device on this node.
pub fn is_ours() -> bool {
    DeviceClient::current() == Some(DeviceClient::Ours)
}
