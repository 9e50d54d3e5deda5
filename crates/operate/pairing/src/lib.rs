//! Lets two hosts that share no key yet authenticate each other: a cluster and a joining host, or a
//! witness and a cluster.
//!
//! One host prints a [`code`], and the administrator types it on the other. The code names the
//! certificate of the [`tls`] server, and has a secret for the client. [`frame`] sends a message.

pub mod code;
pub mod frame;
pub mod tls;
