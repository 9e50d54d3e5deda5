//! Validates `stonith-watchdog-timeout` against the local sbd, for the daemons that must exit if
//! sbd cannot meet it.
//!
//! Source: `spec/pacemaker-cluster.md` §19.

pub use cib::fencing::watchdog::SbdTimeout;
use cib::fencing::watchdog::{Sbd, TimeoutError, way_out};
use cib::settings::{Timeout, Value};
pub use pacemaker_client::sbd::pid as sbd_pid;

/// Why this node cannot be relied on to reset itself, and what to do about it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}. {way_out}", way_out = way_out())]
pub struct Unreliable(TimeoutError);

fn state(timeout: &SbdTimeout, sbd_runs: bool) -> Sbd {
    if sbd_runs { Sbd::Runs(timeout.clone()) } else { Sbd::Absent }
}

/// The state of sbd on this node.
pub fn local_sbd() -> Sbd {
    state(&SbdTimeout::of_environment(), sbd_pid().is_some())
}

/// The watchdog timeout in effect; 0 disables watchdog fencing. A negative `configured_ms` selects
/// twice sbd's timeout.
pub fn effective_timeout_ms(
    configured_ms: i64,
    sbd: &SbdTimeout,
    sbd_runs: bool,
) -> Result<i64, Unreliable> {
    state(sbd, sbd_runs).effective_timeout_ms(configured_ms).map_err(Unreliable)
}

/// Returns an error message if the configured timeout is unsafe. Unless the watchdog resets this
/// node in time, other nodes would take over resources that are still running here.
pub fn timeout_error(configured: &str, sbd: &SbdTimeout, sbd_runs: bool) -> Option<String> {
    // An invalid value falls back to the default, which disables the timeout.
    let Timeout(configured_ms) = Timeout::read(configured).unwrap_or_default();
    match effective_timeout_ms(configured_ms, sbd, sbd_runs) {
        Ok(_) => None,
        // It starts with upstream's wording, which users search for.
        Err(Unreliable(TimeoutError::NoSbd)) => Some(format!(
            "Shutting down: stonith-watchdog-timeout configured ({}) but SBD not active. {}",
            configured.trim(),
            way_out()
        )),
        Err(error) => Some(format!("Shutting down: {error}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unsafe_timeouts_are_rejected_with_a_way_out() {
        for (configured, runs, refused) in [
            ("10", false, Some("configured (10) but SBD not active")),
            ("-1", false, Some("configured (-1) but SBD not active")),
            ("1000ms", true, Some("1000 ms is shorter than")),
            ("10s", true, None),
            ("-1", true, None),
            ("0", false, None),
            ("", false, None),
            ("soon", false, None),
        ] {
            let why = timeout_error(configured, &SbdTimeout::Ms(5000), runs);
            assert_eq!(why.is_some(), refused.is_some(), "{configured}: {why:?}");
            if let (Some(why), Some(part)) = (why, refused) {
                assert!(why.contains(part) && why.contains("CIB_file="), "{why}");
            }
        }
    }
}
