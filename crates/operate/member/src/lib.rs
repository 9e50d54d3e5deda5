//! The node service, `quorate-member`: the one way to ask or change all nodes.
//!
//! A command asks a [`Question`] through [`Cluster`], or submits a [`job`] with [`run_until`] and
//! then only watches. [`service`] is the state machine on each node, and [`daemon`] performs its
//! I/O, with a [`Host`] for what needs systemd, sbd or Pacemaker. `earlier` has the protocol of
//! releases up to 0.3.0.

mod cluster;
pub mod daemon;
mod earlier;
mod error;
pub mod files;
mod group;
mod host;
mod install;
pub mod job;
mod key_exchange;
pub mod message;
pub mod nodes;
pub mod published;
mod question;
mod rehearsal;
pub mod sbd;
pub mod service;
pub mod start;
pub mod stop;
mod stop_warnings;
mod watch;

pub use cluster::Cluster;
pub use earlier::{report_failed_removal, request_removal};
pub use error::Error;
pub use host::Host;
pub use install::check_files;
pub use job::Progress;
pub use question::{Answer, Question};
pub use rehearsal::{Rehearsed, rehearse};
pub use watch::{cancel, run_until, wait_for_other_job};
