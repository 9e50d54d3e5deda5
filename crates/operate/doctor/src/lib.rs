//! `quorate doctor`: finds common causes of cluster failures, on the local node and between nodes,
//! and suggests fixes.
//!
//! * [`gather`] collects [`facts`]: configuration, names, interfaces, key, clock, firewall,
//!   corosync's state and the CIB.
//! * [`probe`] exchanges [`packet`]s with `quorate doctor` on other nodes. [`session`] is its state
//!   machine.
//! * [`checks`] turns the facts into [`finding`]s, without any I/O.
//! * `scale` gives them the levels of the problem list.
//! * [`token`] chooses a token timeout from the engine's measurements, and [`apply`] sets it.
//! * [`problems`] reads the problem list of the running cluster.

pub mod apply;
pub mod checks;
mod command;
mod dlm;
pub mod facts;
pub mod finding;
mod gather;
mod loaded;
pub mod packet;
mod probe;
#[cfg(test)]
mod recorded_tests;
mod replaced_engine;
pub mod report;
mod scale;
pub mod session;
mod sys;
pub mod token;

pub use command::{command, run};
pub use gather::measurements_keys;
pub use loaded::{differences_from_engine, keys_of_engine};

use std::path::Path;

use status::readiness::{CheckResult, Note};

/// All checks of a plain `quorate doctor`, for another node.
pub fn findings() -> Vec<report::Sent> {
    let mut facts = gather::facts(base::paths::COROSYNC_CONF.path());
    command::add_problems(&mut facts, None);
    checks::all(&facts).into_iter().map(Into::into).collect()
}

/// The folders of the cluster that have little space left.
pub fn free_space() -> Vec<Note> {
    let facts = facts::Facts { disks: gather::disks(), ..Default::default() };
    let low =
        checks::disk::check(&facts).into_iter().filter(|it| it.severity > finding::Severity::Note);
    low.map(|it| CheckResult::Risk.note(it.text)).collect()
}

/// Checks the token timeout of the engine that runs on this host.
pub fn token_findings() -> Vec<finding::Problem> {
    checks::token::check(&gather::facts(base::paths::COROSYNC_CONF.path()))
}

/// Checks names, network, clock and disk space for a host that is to run with this `corosync.conf`.
/// The file need not be installed yet.
pub fn machine(conf: &Path) -> Vec<finding::Problem> {
    checks::machine(&gather::facts(conf))
}

/// Checks that DLM, if it is installed on this host, can request fencing.
pub fn dlm_can_fence() -> Result<(), String> {
    let explain =
        |error: String| format!("{}; {}", checks::dlm::describe(&error), checks::dlm::ADVICE);
    dlm::load_library().unwrap_or(Ok(())).map_err(explain)
}

/// Checks that this release can join the local host's cluster, whatever version runs there now.
/// Returns a confirmation to print, or `None` if the CIB does not decide this: it is unreadable,
/// has no valid feature set, or has an old one while the cluster is not running here.
pub fn can_join() -> Result<Option<String>, String> {
    use checks::version::{Compatibility, compatibility};
    replaced_engine::check()?;
    match gather::local_cluster().as_ref().map(compatibility) {
        Some(Compatibility::Compatible(what)) => Ok(Some(what)),
        Some(Compatibility::Incompatible { what, advice }) => Err(format!("{what}; {advice}")),
        Some(Compatibility::Unknown) | None => Ok(None),
    }
}

/// The agents of the provider `pacemaker` in the local host's CIB.
pub fn agents_in_use() -> Vec<String> {
    let Some(cluster) = gather::local_cluster() else { return Vec::new() };
    let all = cluster.cib.at(&["configuration"]).into_iter().flat_map(|it| it.descendants());
    let ours = all.filter(|it| it.get("provider") == Some("pacemaker"));
    ours.filter_map(|it| it.get("type")).map(str::to_owned).collect()
}
