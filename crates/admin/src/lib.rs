//! Looks at a cluster and changes it: a function for each thing an administrator does, with typed
//! arguments and a typed answer. Commands, the shell and whatever else people use stand on it.
//!
//! [`source`] is where the document is: the cluster, a file, a shadow copy. [`query`] reads the state.

pub mod attributes;
pub mod change;
pub mod cleanup;
pub mod cluster;
pub mod error;
pub mod file_cib;
mod heap;
pub mod history;
mod in_place;
pub mod log;
pub mod moves;
pub mod nodes;
pub mod nvpairs;
pub mod params;
pub mod password;
pub mod plan;
pub mod progress;
pub mod query;
pub mod remote_key;
pub mod restart;
pub mod shadow;
pub mod source;
pub mod stale;
pub mod undo;
pub mod verify;
pub mod wait_idle;
