//! The witness and its client, with the protocol of corosync-qnetd and corosync-qdevice.
//!
//! A witness runs outside the cluster. On each node a [`client`] reports the membership to it, and
//! passes its vote to the engine. The [`server`] gives the vote to one partition, which `choice`
//! selects. Both are state machines without I/O.
//!
//! Source: `spec/witness.md`.

mod choice;
pub mod client;
pub mod conf;
pub mod server;
pub mod wire;

/// The cmap key with the reason why this node cannot use the witness. It is empty while it can.
pub const TROUBLE_KEY: &str = "quorate.witness_trouble";
