//! The witness and its client, with the protocol of corosync-qnetd and corosync-qdevice.
//!
//! A witness runs outside the cluster. On each node a [`client`] reports the membership to it, and
//! passes its vote to the engine. The [`server`] gives the vote to one partition, which `choice`
//! selects among those that the stored [`lease`] admits. [`voter`] connects the client to the
//! engine, and decides when the node gives the vote up. All are state machines without I/O.
//!
//! Source: `spec/witness.md`.

mod choice;
pub mod client;
pub mod conf;
pub mod lease;
mod partition;
mod removed;
pub mod server;
#[cfg(test)]
mod tests;
pub mod voter;
pub mod wire;

/// The cmap key with the reason why the witness does not serve this node. It is empty otherwise.
pub const TROUBLE_KEY: &str = "quorate.witness_trouble";
/// The cmap key in which the client leaves its [`Memory`](client::Memory), as JSON.
pub const MEMORY_KEY: &str = "quorate.witness_memory";
