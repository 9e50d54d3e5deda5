//! Creates clusters and changes their membership: `quorate cluster create`, `join`, `leave`,
//! `remove`.
//!
//! Each command that changes all nodes makes a job for the node service (the crate `member`).
//! [`host`] performs that service's steps on this host.
//!
//! For a joining host, [`join_server`] is the state machine, [`join_listener`] owns the sockets, and
//! [`join`] is the client. They exchange [`message`]s over a connection of the crate `pairing`.
//!
//! [`fence`] suggests and tests fence devices. [`layout`] edits `corosync.conf`. [`machine`] sets
//! up the local host as a node, and [`remote`] as a remote node. [`witness`] adds and removes
//! the witness.

mod admission;
pub mod booth;
mod cib_backup;
mod command;
pub mod create;
mod existing;
pub mod fence;
mod firewall;
pub mod health;
mod host;
pub mod imported;
mod interfaces;
mod jobs;
pub mod join;
mod join_listener;
mod join_lock;
pub mod join_server;
pub mod layout;
pub mod links;
mod machine;
pub mod message;
mod plan;
mod reaction;
#[cfg(test)]
mod recorded_tests;
mod remote;
pub mod remove;
pub mod rename;
mod rotate;
pub mod sbd;
mod start;
pub mod stop;
mod token;
mod unfinished;
mod units;
pub mod witness;

use base::Applet;
pub use doctor::finding;
pub use member::Error;

/// The commands this crate contributes to the `quorate` executable. `doctor` is among them because
/// its `--apply` changes `corosync.conf` on all nodes.
pub fn applets() -> Vec<Applet> {
    vec![
        Applet { name: "doctor", dir: "", run: token::run_doctor },
        Applet { name: "cluster", dir: "", run: command::run },
        Applet { name: "witness", dir: "", run: witness::command::run },
        Applet {
            name: "corosync-cfgtool",
            dir: "sbin",
            run: |args| corosync_tools::cfgtool::run(args, sbd::check_reload),
        },
    ]
}

/// The descriptions of the commands that only Quorate has.
pub fn commands() -> Vec<cli::Command> {
    vec![command::command(), witness::command::command(), doctor::command()]
}
