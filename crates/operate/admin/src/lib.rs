//! Administrative operations on a cluster, shared by the command line tools and the crm shell.
//!
//! [`source`] selects and opens the CIB: a cluster, a file or a shadow CIB. [`query`] reads the
//! cluster state. Operations report [`progress`] through a callback and return a typed
//! [`error`](mod@error). A `tool` parameter is the client name used in requests to daemons.

mod agent_values;
pub mod attributes;
pub mod change;
pub mod cleanup;
pub mod cluster;
pub mod daemons;
pub mod describe;
pub mod error;
pub mod fail_counts;
pub mod file_cib;
mod heap;
pub mod history;
pub mod idle;
mod in_place;
pub mod leftovers;
pub mod log;
pub mod moves;
pub mod node_job;
pub mod nodes;
pub mod nvpairs;
mod option_names;
pub mod params;
pub mod password;
pub mod plan;
pub mod problems;
pub mod progress;
pub mod query;
pub mod readiness;
pub mod remote_key;
pub mod restart;
pub mod review;
pub mod secrets;
pub mod shadow;
pub mod source;
pub mod ssh;
pub mod stale;
pub mod stop_marks;
pub mod undo;
pub mod validate_all;
pub mod verify;
pub mod wait_idle;
