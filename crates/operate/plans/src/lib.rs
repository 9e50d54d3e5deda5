//! The one way to change a cluster with a preview: an [`Op`] says what is wanted, [`propose`] applies
//! it to a copy of the CIB and predicts the cluster's reaction, and [`commit::write`] and
//! [`effects::perform`] carry it out. [`refusal`] decides whether a command may go ahead, and
//! [`comparison`] whether the cluster has done what the plan said.
//!
//! `crm` carries out the same operations without a preview, with the same functions. The cluster is "at
//! rest" once it has no action left to execute. The "complete" CIB, `real`, is the one that no ACLs
//! have filtered.

mod affected;
pub mod ages;
pub mod arrivals;
mod commands;
pub mod commit;
pub mod comparison;
mod configure;
pub mod declared;
mod deferred;
pub mod deletion;
mod draft;
pub mod effects;
pub mod error;
pub mod failover_test;
#[cfg(test)]
mod fixture;
mod host;
pub mod jobs;
mod number;
mod objects;
mod op;
mod pairs;
mod propose;
pub mod refusal;
pub mod relocation;
mod run;
mod seen;
pub mod service;
mod simulate;
mod staying;
pub mod stops;
mod store;
mod summary;
pub mod takeover;
pub mod trial;
pub mod turns;
pub mod unit_tasks;
pub mod validate;
mod warnings;
pub mod whole_cluster;

pub use draft::{confirm_off_warning, fencing_warning, may_operate};
pub use effects::Effect;
pub use error::{Error, ErrorKind};
pub use host::{Host, Local, TOKEN_SET};
pub use number::ChangeNumber;
pub use objects::changed_objects;
pub use op::{Commit, FenceAction, NotRunning, Op, Outcome, Plan, Section};
pub use propose::{Proposal, propose};
pub use run::Options;
pub use seen::Seen;
pub use simulate::Prediction;
pub use summary::Summary;

/// The client name in requests and messages.
const TOOL: &str = "plan";
