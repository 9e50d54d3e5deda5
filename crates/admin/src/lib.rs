//! Looks at a cluster and changes it: a function for each thing an administrator does, with typed
//! arguments and a typed answer. Commands, the shell and whatever else people use stand on it.
//!
//! [`source`] is where the document is: the cluster, a file, a shadow copy. [`look`] reads the state.

pub mod attributes;
pub mod change;
pub mod cluster;
pub mod file_cib;
pub mod forget;
mod heap;
pub mod history;
mod in_place;
pub mod log;
pub mod look;
pub mod moves;
pub mod nodes;
pub mod nvpairs;
pub mod params;
pub mod password;
pub mod past;
pub mod plan;
pub mod remote_key;
pub mod restart;
pub mod settle;
pub mod shadow;
pub mod source;
pub mod stale;
pub mod told;
pub mod trouble;
pub mod verify;
