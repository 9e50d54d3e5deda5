//! Access to the CIB from outside of the cluster, over TCP: `remote-tls-port` and
//! `remote-clear-port`.
//!
//! Until a connection is authenticated, strict limits apply to its lifetime and message size, and
//! to the number of such connections. [`sessions`] is the state machine that enforces them, and
//! [`listeners`] does its I/O. Passwords are checked in a child process ([`login`]),
//! because PAM blocks and runs third-party code.
//!
//! Source: `spec/pacemaker-ipc.md` §4.8.

pub mod listeners;
pub mod login;
pub mod sessions;
#[cfg(test)]
mod tests;
