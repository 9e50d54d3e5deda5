//! The logic of the application services, which implement the SA Forum's Application Interface
//! Specification (AIS): membership, locks, checkpoints, events, message queues and availability
//! management.
//!
//! A [`node::Node`] is the *core* of one `quorate-ais` daemon: a state machine without I/O. It
//! answers its clients' requests ([`protocol`]) and passes changes to its [`replica`]. The replicas
//! of all nodes apply the same changes in the same order to a [`state`], which has one module for
//! each service.
//!
//! Nothing here reads a clock or a socket. The crate `sim` runs several nodes under faults.
//!
//! Source: `spec/ais.md`.

#[macro_use]
pub mod wire;

mod components;
mod error;
pub mod ids;
pub mod limits;
mod members;
pub mod node;
pub mod protocol;
pub mod replica;
mod state;
#[cfg(test)]
mod tests;

pub use error::Error;
pub use ids::{Bytes, Clock, Id, Stamp};
pub use state::sessions::Fencing;
