//! Builds the logging configuration from Pacemaker's environment variables.
//!
//! Source: `spec/cli-pacemaker.md` §5.

use super::{Config, Facility, Format, Targets, host_name};
use base::log::Priority;
use base::paths;
use std::collections::BTreeMap;

pub use base::paths::DETAIL_LOG;

/// Reads `PCMK_<name>`, falling back to `HA_<name>`.
fn option(env: &dyn Fn(&str) -> Option<String>, name: &str) -> Option<String> {
    env(&format!("PCMK_{name}")).or_else(|| env(&format!("HA_{name}")))
}

fn is_true(word: &str) -> bool {
    ["true", "on", "yes", "y", "1"].iter().any(|yes| yes.eq_ignore_ascii_case(word))
}

/// Whether an option, which is a boolean or a list of daemon names, applies to this daemon.
pub fn is_enabled(value: Option<String>, daemon: &str) -> bool {
    value.is_some_and(|value| is_true(&value) || value.split(',').any(|name| name == daemon))
}

impl Config {
    /// The configuration of a Pacemaker daemon: detail log and syslog, as set in the environment.
    /// `verbosity` is the number of `-V` options, which add detail and enable stderr. `file_owner`
    /// is the user and group for new log files.
    pub fn pacemaker_daemon(
        name: &str,
        verbosity: u8,
        file_owner: Option<(u32, u32)>,
        env: &dyn Fn(&str) -> Option<String>,
    ) -> Config {
        let debug = is_enabled(option(env, "debug"), name) || verbosity > 0;
        let detail = if verbosity > 1 {
            Priority::Trace
        } else if debug {
            Priority::Debug
        } else {
            Priority::Info
        };
        let to_stderr = is_enabled(option(env, "stderr"), name) || verbosity > 0;
        let logfile = option(env, "logfile").unwrap_or_else(|| DETAIL_LOG.to_owned());
        let logfile = (logfile != "none" && logfile != "/dev/null" && !logfile.is_empty())
            .then(|| paths::resolve(&logfile));
        let facility = option(env, "logfacility").unwrap_or_else(|| "daemon".to_owned());
        let syslog = (!facility.eq_ignore_ascii_case("none")).then(|| {
            let word = option(env, "logpriority");
            word.and_then(|word| Priority::parse(&word)).unwrap_or(Priority::Notice)
        });
        let mode = option(env, "logfile_mode")
            .and_then(|mode| u32::from_str_radix(&mode, 8).ok())
            .filter(|mode| (1..=0o777).contains(mode));
        Config {
            ident: name.to_owned(),
            host: host_name(),
            format: Format::Pacemaker,
            targets: Targets {
                stderr: to_stderr.then_some(detail),
                syslog,
                file: logfile.map(|path| (path, detail)),
            },
            subsystems: BTreeMap::new(),
            facility: Facility::parse(&facility).unwrap_or(Facility::DAEMON),
            file_owner,
            file_mode: mode.unwrap_or(0o660),
        }
    }
}
