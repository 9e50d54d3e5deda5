//! The I/O of the witness and of its client. The crate `witness` makes their decisions.
//!
//! [`server`] is the daemon on the witness's host. [`client`] is a thread of `quorate-member` on each
//! node. They talk through a [`stream`].

pub mod client;
pub mod credentials;
pub mod server;
pub mod stream;
