//! Configures sbd, which resets a node through its watchdog when the node loses quorum or finds a
//! fencing request on a shared disk.
//!
//! [`change`] asks each node's `quorate-member` for a report (`local`), lets `plan` decide, and has
//! one node at a time `restart` with its new `settings`. `options` edits the CIB. [`prepare`] and
//! [`enable`] do the same for the first node of a new cluster.

mod change;
pub(crate) mod local;
mod options;
mod plan;
pub(crate) mod restart;
mod settings;

pub use change::{Progress, change, enable, prepare, purge, reports, write};
pub(crate) use change::{follow, is_used};
pub use local::{Question, Report, State, dump_headers};
pub use options::{OPTIONS, devices};
pub use pacemaker_client::sbd::settings_path;
pub use plan::{Disks, Request};
pub use settings::Settings;
pub(crate) use settings::with_node;

pub(crate) const UNIT: &str = "sbd.service";
