//! Lets a unit read its configuration again, and quotes the program if that fails.

use std::time::Duration;

use programs::Program;

use super::{log, monotonic_us, read_properties};

/// A reload is not urgent, so a busy journal gets more time than during a recovery.
const LOG_TIMEOUT: Duration = Duration::from_secs(5);

/// Runs `systemctl reload`, and waits for it. The error is a clause without the unit's secrets.
pub fn reload(unit: &str, limit: Duration) -> Result<(), String> {
    let began_us = monotonic_us();
    let Err(error) = Program::new("systemctl").args(["reload", "--", unit]).text(limit) else {
        return Ok(());
    };
    let why = error.cause.to_string().trim_end_matches('.').to_owned();
    // The journal may not have stored the last lines yet. If this fails, the quote may be shorter.
    _ = Program::new("journalctl").arg("--sync").output(LOG_TIMEOUT);
    let quote = |properties| log::lines_since(unit, &properties, began_us, LOG_TIMEOUT);
    Err(match read_properties(unit).ok().and_then(quote) {
        Some(lines) if !lacks_reload(&why) => format!("{why}; log: {lines}"),
        _ => why,
    })
}

/// Whether this error of [`reload`] says that the unit has no reload at all.
pub fn lacks_reload(why: &str) -> bool {
    why.contains("Job type reload is not applicable")
}
