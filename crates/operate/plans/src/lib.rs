//! The one way to change a cluster with a preview: an [`Op`] says what is wanted, [`propose`] applies
//! it to a copy of the CIB and predicts the cluster's reaction, and [`commit::write`] and
//! [`effects::perform`] carry it out. [`refusal`] decides whether a command may go ahead, and
//! [`comparison`] whether the cluster has done what the plan said. [`jobs`] has the work that a
//! commit can leave in the CIB, such as a trial.
//!
//! `crm` carries out the same operations without a preview, with the same functions. The cluster is "at
//! rest" once it has no action left to execute. The "complete" CIB, `real`, is the one that no ACLs
//! have filtered.

mod affected;
pub mod arrivals;
mod commands;
pub mod commit;
pub mod comparison;
mod configure;
pub mod declared;
mod draft;
pub mod effects;
pub mod error;
#[cfg(test)]
mod fixture;
mod host;
pub mod jobs;
mod number;
mod objects;
mod op;
mod pairs;
pub mod prediction;
mod propose;
pub mod refusal;
mod run;
pub mod service;
pub mod service_test;
mod staying;
mod store;
pub mod validate;
mod warnings;

pub use draft::{confirm_off_warning, fencing_warning, may_operate};
pub use effects::Effect;
pub use error::{Error, ErrorKind};
pub use host::{Host, Local, TOKEN_SET};
pub use jobs::ClusterSnapshot;
pub use number::ChangeNumber;
pub use objects::changed_objects;
pub use op::{Commit, FenceAction, NotRunning, Op, Outcome, Plan, Section};
pub use prediction::{Prediction, Summary};
pub use propose::{Proposal, propose};
pub use run::Options;

/// The client name in requests and messages.
const TOOL: &str = "plan";
