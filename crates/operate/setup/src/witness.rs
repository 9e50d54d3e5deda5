//! The I/O around the crate `witness`.
//!
//! On the witness's host, `command` is `quorate witness` and `daemon` is the service. On the nodes,
//! [`add`] and [`remove`] change the cluster, and `voter` is the shell of the client
//! (`member::voter`), which runs in `quorate-member`. `control` is what that client shares with the
//! distribution's, and `qdevice` sets the latter up.

mod change;
pub(crate) mod command;
mod control;
mod daemon;
mod disk;
mod force;
mod heuristics;
pub(crate) mod qdevice;
mod revision;
mod settings;
mod stream;
pub(crate) mod voter;

pub(crate) use change::{
    Change, fences_by_watchdog, install, plan_install, removal_job, with_timeouts,
};
pub use change::{add, remove};
pub(crate) use force::{force_quorum, plan_forced_quorum};
pub use settings::is_ours;
pub use witness::conf::Request;
pub(crate) use witness::conf::is_configured;
