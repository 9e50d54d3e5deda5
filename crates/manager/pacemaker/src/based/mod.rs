//! pacemaker-based: the manager of the CIB, the replicated document of configuration and status.
//!
//! Every node holds a full copy. A modifying request is broadcast to the CPG group `cib`, and all
//! nodes apply it in delivery order. The node that received it replies to the client. [`core`]
//! handles clients, [`peers`] handles group messages, [`copies`] synchronizes full copies,
//! [`messages`] builds the XML, [`disk`] stores the CIB, and [`shell`] is the daemon.
//!
//! Source: `spec/pacemaker-ipc.md` §4, `spec/pacemaker-cluster.md` §14, `spec/cib.md`.

mod copies;
pub mod core;
pub mod disk;
pub mod messages;
pub mod peers;
pub mod remote;
pub mod shell;
#[cfg(test)]
mod tests;
mod unit_log;
