//! The protocol of releases up to 0.3.0, for clusters in which a node still runs one.
//!
//! Those releases store no record. The command therefore performs the job's steps itself
//! ([`run`]), and changes the files with a two-phase [`commit`]. The service of this release
//! takes part in that commit, too ([`serve`]).

mod commit;
mod coordinator;
mod participant;
mod steps;

pub(crate) use commit::GROUP;
pub(crate) use coordinator::{ask, has_question};
pub use coordinator::{report_failed_removal, request_removal};
pub(crate) use participant::serve;
pub(crate) use steps::run;
