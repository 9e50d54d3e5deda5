//! Makes clusters out of machines: `quorate cluster create`, `join`, `leave`, `remove`.
//!
//! Two conversations, each with a pure core and a thin shell:
//!
//! * A machine joins: [`door`] decides who may come in, [`porter`] holds the sockets, [`join`] is the
//!   other side. They speak [`message`]s over [`tls`], and find each other by a [`code`].
//! * All nodes change their `corosync.conf` together, or none does: [`pact`], with [`group`] for who
//!   wants a change and [`member`] for each node.
//!
//! [`fence`] finds devices that can switch a machine off, and tries them. [`layout`] knows what
//! stands in the file, [`machine`] makes this machine a node and back, [`remote`] a remote node.

pub mod booth;
mod cib_backup;
pub mod code;
mod command;
pub mod conf_commit;
pub mod create;
pub mod fence;
mod files;
mod group;
pub mod imported;
mod interfaces;
pub mod join;
mod join_listener;
pub mod join_server;
pub mod layout;
mod machine;
mod member;
pub mod message;
mod nodes;
#[cfg(test)]
mod recorded_tests;
mod remote;
pub mod remove;
pub mod rename;
pub mod sbd;
mod tls;
mod unfinished;
mod units;

use base::Applet;

/// The commands this crate contributes to the `quorate` executable.
pub fn applets() -> Vec<Applet> {
    vec![Applet { name: "cluster", dir: "", run: command::run }]
}
