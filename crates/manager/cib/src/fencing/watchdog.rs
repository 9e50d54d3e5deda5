//! Whether a node's sbd satisfies `stonith-watchdog-timeout`.
//!
//! Source: `spec/pacemaker-cluster.md` §19, `spec/remote-and-fencing.md` §10.6.

use std::fmt;

/// The id of the device that resets its own node.
pub const DEVICE: &str = "watchdog";
/// The agent of the resource that lists the participating nodes.
pub const AGENT: &str = "fence_watchdog";
/// The transient attribute in which a node publishes its [`Sbd`].
pub const ATTRIBUTE: &str = "#sbd";
/// The setting with the last timeout that Quorate derived from the token timeout.
pub const DERIVED: &str = "QUORATE_DERIVED_TIMEOUT";
/// What sbd uses if `SBD_WATCHDOG_TIMEOUT` is not set.
const DEFAULT_MS: i64 = 5000;

/// A value in the text of sbd's configuration file. The last assignment wins.
pub fn setting<'a>(settings: &'a str, name: &str) -> Option<&'a str> {
    settings.trim_start_matches('\u{feff}').lines().rev().find_map(|line| {
        let value = line.trim().strip_prefix(name)?.strip_prefix('=')?.split('#').next()?;
        Some(value.trim().trim_matches(['"', '\'']))
    })
}

/// The disks in the text of sbd's configuration file.
pub fn disks(settings: &str) -> Vec<String> {
    let list = setting(settings, "SBD_DEVICE").unwrap_or_default().split(';').map(str::trim);
    list.filter(|disk| !disk.is_empty()).map(str::to_owned).collect()
}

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

    /// Reads the text of sbd's configuration file.
    pub fn of_settings(settings: &str) -> SbdTimeout {
        SbdTimeout::read(setting(settings, "SBD_WATCHDOG_TIMEOUT"))
    }

    /// Reads the timeout from the environment, which is loaded from sbd's configuration file.
    pub fn of_environment() -> SbdTimeout {
        SbdTimeout::read(std::env::var("SBD_WATCHDOG_TIMEOUT").ok().as_deref())
    }

    /// The timeout in ms, or sbd's default.
    pub fn ms_or_default(&self) -> i64 {
        match self {
            SbdTimeout::Ms(ms) => *ms,
            SbdTimeout::Unset | SbdTimeout::Unreadable(_) => DEFAULT_MS,
        }
    }

    /// As [`SbdTimeout::ms_or_default`], rounded up to seconds.
    pub fn seconds(&self) -> u32 {
        u32::try_from(self.ms_or_default().unsigned_abs().div_ceil(1000)).unwrap_or(u32::MAX)
    }

    /// `derived` is the value of [`DERIVED`]. Any other timeout is the administrator's.
    pub fn is_derived(&self, derived: Option<&str>) -> bool {
        derived == Some(&self.seconds().to_string())
    }

    /// How long a node with this setting waits for another node's watchdog; 0 means not at all. A
    /// negative `configured_ms` selects twice sbd's timeout.
    pub fn wait_ms(&self, configured_ms: i64) -> i64 {
        match self {
            _ if configured_ms >= 0 => configured_ms,
            SbdTimeout::Ms(ms) => ms.saturating_mul(2),
            SbdTimeout::Unset | SbdTimeout::Unreadable(_) => 0,
        }
    }
}

/// Whether sbd runs on a node. Its text is the value of [`ATTRIBUTE`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Sbd {
    Absent,
    Runs(SbdTimeout),
}

impl Sbd {
    pub fn parse(text: &str) -> Sbd {
        match text {
            "absent" => Sbd::Absent,
            "default" => Sbd::Runs(SbdTimeout::Unset),
            timeout => Sbd::Runs(SbdTimeout::read(Some(timeout))),
        }
    }

    /// The watchdog timeout in effect on this node; 0 disables watchdog fencing.
    pub fn effective_timeout_ms(&self, configured_ms: i64) -> Result<i64, TimeoutError> {
        match self {
            _ if configured_ms == 0 => Ok(0),
            Sbd::Absent => Err(TimeoutError::NoSbd),
            Sbd::Runs(SbdTimeout::Unreadable(text)) => Err(TimeoutError::Unreadable(text.clone())),
            Sbd::Runs(own) if (1..own.ms_or_default()).contains(&configured_ms) => {
                Err(TimeoutError::TooShort {
                    wanted_ms: configured_ms,
                    sbd_ms: own.ms_or_default(),
                })
            }
            Sbd::Runs(own) => Ok(own.wait_ms(configured_ms)),
        }
    }
}

impl fmt::Display for Sbd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Sbd::Absent => f.write_str("absent"),
            Sbd::Runs(SbdTimeout::Unset) => f.write_str("default"),
            Sbd::Runs(SbdTimeout::Ms(ms)) => write!(f, "{ms}ms"),
            Sbd::Runs(SbdTimeout::Unreadable(text)) => f.write_str(text),
        }
    }
}

/// Why a watchdog timeout cannot be relied on. A daemon that detects this must exit.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TimeoutError {
    /// Nothing would reset this node.
    #[error("stonith-watchdog-timeout is configured but sbd is not running")]
    NoSbd,
    #[error(
        "SBD_WATCHDOG_TIMEOUT is '{0}', which is not a valid duration, so \
         stonith-watchdog-timeout cannot be compared with it"
    )]
    Unreadable(String),
    /// The watchdog would fire too late.
    #[error(
        "stonith-watchdog-timeout {wanted_ms} ms is shorter than sbd's watchdog timeout {sbd_ms} ms"
    )]
    TooShort { wanted_ms: i64, sbd_ms: i64 },
}

/// What to do after a [`TimeoutError`] has stopped Pacemaker, when no tool can connect to it. The
/// command deletes the option under both of its names.
pub fn way_out() -> String {
    format!(
        "Run sbd with half of that timeout as SBD_WATCHDOG_TIMEOUT. Or disable watchdog fencing: \
         set stonith-watchdog-timeout=0 if a cluster node still runs Pacemaker, and on each one \
         that does not, run `CIB_file={} cibadmin --force --delete-all --xpath \
         \"//nvpair[contains(@name,'-watchdog-timeout')]\"`. Then start Pacemaker",
        base::paths::CIB.path().join("cib.xml").display()
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sbds_timeout_is_read_as_sbd_reads_it() {
        for (text, want) in [
            ("5", SbdTimeout::Ms(5000)),
            (" 30 sec ", SbdTimeout::Ms(30_000)),
            ("1min", SbdTimeout::Ms(60_000)),
            ("30000ms", SbdTimeout::Ms(30_000)),
            ("", SbdTimeout::Unset),
            ("soon", SbdTimeout::Unreadable("soon".into())),
            ("-5", SbdTimeout::Unreadable("-5".into())),
        ] {
            assert_eq!(SbdTimeout::read(Some(text)), want, "{text:?}");
            let file = format!("SBD_WATCHDOG_TIMEOUT=9\r\nSBD_WATCHDOG_TIMEOUT=\"{text}\" # s\r\n");
            assert_eq!(SbdTimeout::of_settings(&file), want, "{text:?}");
            assert_eq!(Sbd::parse(&Sbd::Runs(want.clone()).to_string()), Sbd::Runs(want));
        }
        assert_eq!(SbdTimeout::of_settings("#SBD_WATCHDOG_TIMEOUT=9"), SbdTimeout::Unset);
    }

    #[test]
    fn every_timeout_but_zero_needs_a_fitting_sbd() {
        let too_short = |wanted_ms, sbd_ms| Err(TimeoutError::TooShort { wanted_ms, sbd_ms });
        for (configured, sbd, want) in [
            (0, "absent", Ok(0)),
            (-1000, "absent", Err(TimeoutError::NoSbd)),
            (10_000, "absent", Err(TimeoutError::NoSbd)),
            (-1000, "5", Ok(10_000)),
            (-1000, "default", Ok(0)),
            (10_000, "5", Ok(10_000)),
            (10_000, "30s", too_short(10_000, 30_000)),
            (2000, "default", too_short(2000, 5000)),
            (0, "soon", Ok(0)),
            (-1000, "soon", Err(TimeoutError::Unreadable("soon".into()))),
        ] {
            assert_eq!(
                Sbd::parse(sbd).effective_timeout_ms(configured),
                want,
                "{configured} {sbd}"
            );
        }
    }
}
