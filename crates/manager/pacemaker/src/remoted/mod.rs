//! The daemon of a remote node: a host that runs resources without being a member of the cluster.
//!
//! It is an executor ([`crate::execd`]) that controllers reach over the network ([`controllers`]).
//! It also serves the IPC endpoints of the daemons that a remote node lacks, and proxies the
//! requests of local tools to a controller. [`proxy`] is the state machine for that and for the
//! shutdown handshake. [`schemas`] downloads newer CIB schemas, [`pid1`] acts as a container's init
//! process, [`options`] reads the settings, and [`shell`] is the event loop.
//!
//! Source: `spec/pacemaker-cluster.md` §17.4, `spec/pacemaker-ipc.md` §10,
//! `spec/remote-and-fencing.md` §5, §8.

pub mod controllers;
pub mod options;
pub mod pid1;
pub mod proxy;
pub mod schemas;
pub mod shell;
