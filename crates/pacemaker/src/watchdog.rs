//! Detects the watchdog daemon sbd and validates `stonith-watchdog-timeout` against it.
//!
//! Source: `spec/pacemaker-cluster.md` §19.

use std::fs;

use base::paths;
use cib::settings::{Timeout, Value};

/// The watchdog timeout from sbd's configuration.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub enum SbdTimeout {
    #[default]
    Unset,
    Ms(i64),
    /// The value is not a valid duration.
    Unreadable(String),
}

impl SbdTimeout {
    /// Reads the value of `SBD_WATCHDOG_TIMEOUT`: a number of seconds, or a time with its unit.
    pub fn read(text: Option<&str>) -> SbdTimeout {
        let Some(text) = text.map(str::trim).filter(|text| !text.is_empty()) else {
            return SbdTimeout::Unset;
        };
        match base::value::parse_ms(text) {
            Some(ms) if ms >= 0 => SbdTimeout::Ms(ms),
            _ => SbdTimeout::Unreadable(text.to_owned()),
        }
    }

    /// Reads the timeout from the environment, which is loaded from sbd's configuration file.
    pub fn of_environment() -> SbdTimeout {
        SbdTimeout::read(std::env::var("SBD_WATCHDOG_TIMEOUT").ok().as_deref())
    }
}

/// The process id of a running sbd, if there is one.
pub fn sbd_pid() -> Option<u32> {
    let from_file =
        fs::read_to_string(&paths::SBD_PID).ok().and_then(|text| text.trim().parse().ok());
    if let Some(pid) = from_file
        && fs::read_link(format!("/proc/{pid}/exe")).is_ok_and(|exe| exe.ends_with("sbd"))
    {
        return Some(pid);
    }
    if paths::is_relocated() {
        // Any other sbd belongs to the real machine, not to this simulated host.
        return None;
    }
    fs::read_dir("/proc").ok()?.flatten().find_map(|entry| {
        let pid: u32 = entry.file_name().to_str()?.parse().ok()?;
        let name = fs::read_to_string(entry.path().join("comm")).ok()?;
        (name.trim_end() == "sbd").then_some(pid)
    })
}

/// Why a watchdog timeout cannot be relied on. A daemon that detects this must exit.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TimeoutError {
    /// Nothing would reset this node.
    #[error(
        "stonith-watchdog-timeout is configured but sbd is not running. Set up sbd on this node, \
         or set stonith-watchdog-timeout=0 to disable watchdog fencing"
    )]
    NoSbd,
    #[error(
        "SBD_WATCHDOG_TIMEOUT is '{0}', which is not a valid duration, so \
         stonith-watchdog-timeout cannot be compared with it. Write seconds or a time with its unit \
         (30s) into sbd's configuration file"
    )]
    Unreadable(String),
    /// The watchdog would fire too late.
    #[error(
        "stonith-watchdog-timeout {wanted_ms} ms is shorter than sbd's watchdog timeout {sbd_ms} \
         ms. Set stonith-watchdog-timeout to twice SBD_WATCHDOG_TIMEOUT"
    )]
    TooShort { wanted_ms: i64, sbd_ms: i64 },
}

/// The watchdog timeout in effect; 0 disables watchdog fencing. A negative `configured_ms` selects
/// twice sbd's timeout.
pub fn effective_timeout_ms(
    configured_ms: i64,
    sbd: &SbdTimeout,
    sbd_runs: bool,
) -> Result<i64, TimeoutError> {
    let own = match sbd {
        SbdTimeout::Unreadable(text) if sbd_runs && configured_ms != 0 => {
            return Err(TimeoutError::Unreadable(text.clone()));
        }
        SbdTimeout::Ms(ms) => *ms,
        SbdTimeout::Unset | SbdTimeout::Unreadable(_) => 0,
    };
    match configured_ms {
        0 => Ok(0),
        ms if ms < 0 => Ok(own.saturating_mul(2)),
        _ if !sbd_runs => Err(TimeoutError::NoSbd),
        ms if ms < own => Err(TimeoutError::TooShort { wanted_ms: ms, sbd_ms: own }),
        ms => Ok(ms),
    }
}

/// Returns an error message if the configured timeout is unsafe. Unless the watchdog resets this
/// node in time, other nodes would take over resources that are still running here.
pub fn timeout_error(configured: &str, sbd: &SbdTimeout, sbd_runs: bool) -> Option<String> {
    // An invalid value falls back to the default, which disables the timeout.
    let Timeout(configured_ms) = Timeout::read(configured).unwrap_or_default();
    match effective_timeout_ms(configured_ms, sbd, sbd_runs) {
        Ok(_) => None,
        // Upstream's wording, which users search for.
        Err(TimeoutError::NoSbd) => Some(format!(
            "Shutting down: stonith-watchdog-timeout configured ({}) but SBD not active",
            configured.trim()
        )),
        Err(error) => Some(format!("Shutting down: {error}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sbds_timeout_is_read_as_sbd_reads_it() {
        for (text, want) in [
            ("5", SbdTimeout::Ms(5000)),
            ("30s", SbdTimeout::Ms(30_000)),
            (" 30 sec ", SbdTimeout::Ms(30_000)),
            ("1min", SbdTimeout::Ms(60_000)),
            ("30000ms", SbdTimeout::Ms(30_000)),
            ("", SbdTimeout::Unset),
            ("soon", SbdTimeout::Unreadable("soon".into())),
            ("-5", SbdTimeout::Unreadable("-5".into())),
            ("5 parsecs", SbdTimeout::Unreadable("5 parsecs".into())),
        ] {
            assert_eq!(SbdTimeout::read(Some(text)), want, "{text:?}");
        }
        assert_eq!(SbdTimeout::read(None), SbdTimeout::Unset);
    }

    #[test]
    fn timeouts_are_validated() {
        let soon = || SbdTimeout::Unreadable("soon".into());
        let unreadable = || Err(TimeoutError::Unreadable("soon".into()));
        for (configured, sbd, runs, want) in [
            (0, SbdTimeout::Unset, false, Ok(0)),
            (-1, SbdTimeout::Ms(5000), false, Ok(10_000)),
            (-1, SbdTimeout::Unset, false, Ok(0)),
            (10_000, SbdTimeout::Ms(5000), true, Ok(10_000)),
            (10_000, SbdTimeout::Ms(5000), false, Err(TimeoutError::NoSbd)),
            (
                10_000,
                SbdTimeout::read(Some("30s")),
                true,
                Err(TimeoutError::TooShort { wanted_ms: 10_000, sbd_ms: 30_000 }),
            ),
            (0, soon(), true, Ok(0)),
            (10_000, soon(), true, unreadable()),
            (-1, soon(), true, unreadable()),
            (-1, soon(), false, Ok(0)),
        ] {
            assert_eq!(effective_timeout_ms(configured, &sbd, runs), want, "{configured} {sbd:?}");
        }
    }

    #[test]
    fn unsafe_timeouts_are_rejected() {
        for (configured, runs, refused) in [
            ("10", false, Some("configured (10) but SBD not active")),
            ("10s", true, None),
            ("1000ms", true, Some("1000 ms is shorter than")),
            ("0", false, None),
            ("-1", false, None),
            ("", false, None),
            ("soon", false, None),
        ] {
            let why = timeout_error(configured, &SbdTimeout::Ms(5000), runs);
            assert_eq!(why.is_some(), refused.is_some(), "{configured}: {why:?}");
            assert!(refused.is_none_or(|part| why.is_some_and(|why| why.contains(part))));
        }
    }
}
