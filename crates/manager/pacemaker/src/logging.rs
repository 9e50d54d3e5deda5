//! Sets up a daemon's logging from the environment (`spec/cli-pacemaker.md` §5).

use pacemaker_client::account;
use qb::log::{Config, Logger};

use crate::daemon::Options;

/// Opens the log and starts the flight recorder's signal thread. `env` looks up variables. Call
/// before any other thread is started.
pub(crate) fn open(
    daemon: &str,
    options: &Options,
    env: &dyn Fn(&str) -> Option<String>,
) -> Logger {
    let named = |name: &str| match (&options.logfile, name) {
        (Some(file), "PCMK_logfile") => Some(file.clone()),
        _ => env(name),
    };
    let config = Config::pacemaker_daemon(daemon, options.verbose, account::daemon_ids(), &named);
    let (logger, errors) = qb::log::install(config);
    for error in errors {
        base::warning!(
            "Cannot log to {}: {}. Continuing without this file; check its directory and \
             permissions, or change PCMK_logfile",
            error.path.display(),
            error.source
        );
    }
    let is_enabled = env("PCMK_blackbox").or_else(|| env("HA_blackbox"));
    crate::flight::start(daemon, &logger, qb::log::is_enabled(is_enabled, daemon));
    logger.write_in_background();
    logger
}
