//! Tests that the results of cman, Heartbeat and Corosync 1 do what the report says.

mod carried;
mod fencing;
mod heartbeat;
mod placement;
mod resources;
mod support;
