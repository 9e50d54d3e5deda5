//! The configuration of fencing: a device's parameters, the levels, and the watchdog timeout.
//!
//! The fencer acts on these rules, and the tools use them to say what the fencer would do.

mod hosts;
pub mod left_active;
mod levels;
mod parameters;
pub mod sbd_flaw;
pub mod stop_warning;
pub mod watchdog;

pub use hosts::{host_map, is_host_name, is_map_value, targets};
pub use levels::{Level, NodeAttributes, Selector, Topology, levels_of};
pub(crate) use parameters::check_time;
pub use parameters::{Delays, HostCheck, InvalidParameter, Parameters};
