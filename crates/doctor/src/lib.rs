//! `quorate doctor`: looks for what breaks clusters, on this node and between nodes, and says what
//! to do about it.
//!
//! Three steps, and only the first and second touch the machine: [`gather`] collects [`facts`]
//! (configuration, names, interfaces, key, clock, firewall, what the engine and the CIB say);
//! [`talk`] exchanges questions and answers with the doctors of other nodes through the machine in
//! [`session`], packets of [`packet`]; [`checks`] are pure functions from facts to [`finding`]s.

pub mod checks;
mod command;
pub mod facts;
pub mod finding;
mod gather;
pub mod packet;
mod probe;
#[cfg(test)]
mod recorded_tests;
pub mod session;
mod sys;

use base::Applet;
use std::path::Path;

/// The commands this crate contributes to the `quorate` executable.
pub fn applets() -> Vec<Applet> {
    vec![Applet { name: "doctor", dir: "", run: command::run }]
}

/// What is wrong with this machine for a node that runs with this `corosync.conf`: names, network,
/// clock. The file may be a draft.
pub fn machine(conf: &Path) -> Vec<finding::Finding> {
    checks::machine(&gather::facts(conf))
}

/// Whether this version can be a node of the cluster that is on this machine: what to say of it
/// (nothing where there is no cluster), or why not and what to do. Asks the daemons that run, of
/// whatever version, or reads the document on disk.
pub fn can_join() -> Result<Option<String>, String> {
    use checks::version::{Compatibility, compatibility};
    match gather::local_cluster().as_ref().map(compatibility) {
        Some(Compatibility::Compatible(what)) => Ok(Some(what)),
        Some(Compatibility::Incompatible { what, advice }) => Err(format!("{what}; {advice}")),
        Some(Compatibility::Unknown) | None => Ok(None),
    }
}
