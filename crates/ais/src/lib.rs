//! The cores of the application services: members, locks, checkpoints, events, queues and
//! components.
//!
//! A [`node::Node`] is the core of one `quorate-ais` daemon. It answers its clients' requests
//! ([`protocol`]) and passes changes to its [`replica`]. The replicas of all nodes apply the same
//! changes in the same order to a [`state`], which has one module for each service.
//!
//! Nothing here reads a clock or a socket. [`simulation`] runs several nodes under faults.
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
pub mod simulation;
mod state;
#[cfg(test)]
mod tests;

pub use error::Error;
pub use ids::{Bytes, Clock, Id, Stamp};
pub use state::sessions::Fencing;
