//! What the nodes report about sbd, and the [`Change`] that follows from a [`Request`]. No I/O.

mod change;
pub mod options;
mod plan;
mod report;
mod settings;

pub use change::{Change, Edit, WantedHeader};
pub use plan::{Disks, Plan, Reports, Request, check_growth, check_votes, is_too_short};
pub use report::{Header, Question, Reload, Report, State, TooShort, why_sbd_must_run};
pub use settings::{Settings, Watchdog, with_node};
