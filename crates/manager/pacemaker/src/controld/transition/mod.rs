//! The data structures behind the transition engine. They are independent of the controller and its
//! messages; `engine` does the sending and logging.
//!
//! [`graph`] tracks actions, [`result`] classifies their results, [`diff`] reads CIB changes, and
//! [`throttle`] limits jobs per node. [`set`] has the graphs that run at the same time.
//!
//! The cost of an event depends on the actions that it affects, not on the size of the graph.
//! `controld/tests/growth.rs` checks this.

pub mod action;
pub(super) mod cost;
pub mod diff;
pub mod graph;
mod inherited;
mod job_slots;
pub mod key;
pub mod result;
pub mod set;
pub mod throttle;
