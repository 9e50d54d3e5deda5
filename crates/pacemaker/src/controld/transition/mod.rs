//! The transition that the DC executes, as a part of its own: it knows neither the controller nor
//! messages.
//!
//! In go the scheduler's graph, results, aborts, lost nodes, and the time; out come the actions
//! whose turn it is, what a result means, and what to do when all is done. [`graph`] keeps the
//! books, [`result`] reads the history, [`diff`] the changes of the CIB, [`planning`] knows when to
//! ask the scheduler, [`throttle`] how many jobs a node takes. The controller's side, which sends
//! and logs, is `engine`.
//!
//! Work is bounded by what a change concerns, never by the size of the graph: a transition of twice
//! the actions takes twice the time (`tests/growth.rs` counts).

pub mod action;
pub(super) mod cost;
pub mod diff;
pub mod graph;
mod job_slots;
pub mod key;
pub mod planning;
pub mod result;
pub mod throttle;
