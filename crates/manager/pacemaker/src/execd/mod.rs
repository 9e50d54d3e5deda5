//! The executor: runs resource agents on this node, for the controller.
//!
//! Clients register resources and request actions. Each resource runs one action at a time.
//! Recurring actions repeat until cancelled. Clients are notified of each completion.
//!
//! [`core`] is the pure state machine, with the parts [`queue`], [`resources`], [`units`], [`clients`].
//! [`triggers`] and [`copies`] are its reactions to a crash and to a unit's second copy.
//! [`wire`] builds and parses its messages. [`runner`] runs the agents, [`fencer`] passes actions
//! on fence devices to the fencer, and [`secrets`] reads parameters that are stored outside the
//! CIB. The event loop is [`shell`] on cluster nodes and [`crate::remoted`] on remote nodes.
//!
//! Source: `spec/pacemaker-ipc.md` §8, `spec/pacemaker-cluster.md` §16.

mod clients;
pub mod command;
mod copies;
pub mod core;
#[cfg(test)]
mod core_tests;
mod event_state;
pub mod fencer;
pub mod job;
mod queue;
mod resources;
pub mod runner;
pub use agents::secrets;
pub mod shell;
mod triggers;
mod unit_state;
mod units;
pub mod wire;
