//! Configures sbd, which resets a node through its watchdog when the node loses quorum or finds a
//! fencing request on a shared disk.
//!
//! [`change`] asks each node for a report (`local`), lets [`member::sbd`] decide, and runs the job
//! in which one node at a time makes its `restart`. [`prepare`] and [`enable`] do the same for the
//! first node of a new cluster.

mod change;
pub(crate) mod local;
mod pending;
mod reload;
pub(crate) mod restart;

pub use change::{Progress, change, enable, is_used, prepare, purge, reports, write};
pub(crate) use change::{for_token, for_witness, plan_change};
pub use local::dump_headers;
pub use member::sbd::options::{OPTIONS, devices};
pub(crate) use member::sbd::with_node;
pub use member::sbd::{Disks, Question, Report, Request, Settings, State};
pub use pacemaker_client::sbd::settings_path;
pub(crate) use reload::check_reload;

pub(crate) const UNIT: &str = "sbd.service";
