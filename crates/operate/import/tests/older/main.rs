//! Tests that the results of cman, Heartbeat and Corosync 1 do what the report says.
#![allow(clippy::unwrap_used, reason = "a test that cannot be set up fails")]

mod carried;
mod fencing;
mod heartbeat;
mod placement;
mod resources;
mod support;
