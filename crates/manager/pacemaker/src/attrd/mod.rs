//! pacemaker-attrd: the manager of transient node attributes.
//!
//! [`core`] is the state machine, [`values`] holds the data, and [`write`] updates the CIB. Source:
//! `spec/pacemaker-cluster.md` §13, `spec/pacemaker-ipc.md` §5.

pub mod core;
mod deleted;
pub mod shell;
#[cfg(test)]
mod tests;
pub mod update;
pub mod values;
mod waiting;
mod watchers;
pub mod write;
