//! Lets a unit read its configuration again, and quotes the program if that fails.

use std::ops::ControlFlow::{Break, Continue};
use std::time::Duration;

use programs::Program;

use super::{log, monotonic_us, read_properties};

/// A reload is not urgent, so a busy journal gets more time than during a recovery.
const LOG_TIMEOUT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Runs `systemctl reload`, and waits for it. The error is a clause without the unit's secrets.
pub fn reload(unit: &str, limit: Duration) -> Result<(), String> {
    let began_us = monotonic_us();
    if let Err(error) = Program::new("systemctl").args(["reload", "--", unit]).text(limit) {
        let why = error.cause.to_string().trim_end_matches('.').to_owned();
        return Err(with_log(why, unit, began_us));
    }
    // A unit such as Postfix's only passes the reload on. systemctl does not wait for the result.
    for part in show(unit, "PropagatesReloadTo")?.split([' ', '=', '\n']).skip(1) {
        if part.ends_with(".service") {
            await_reload(part, limit).map_err(|why| with_log(why, part, began_us))?;
        }
    }
    Ok(())
}

fn show(unit: &str, properties: &str) -> Result<String, String> {
    let program = Program::new("systemctl").args(["show", "--property", properties, "--", unit]);
    program.text(LOG_TIMEOUT).map_err(|it| format!("its result is unknown: {}", it.cause))
}

fn await_reload(unit: &str, limit: Duration) -> Result<(), String> {
    let result = programs::wait::until(limit, POLL_INTERVAL, || {
        match show(unit, "ActiveState,Job,ReloadResult").map(|it| has_reloaded(&it)) {
            Ok(None) => Continue(()),
            Ok(Some(true)) => Break(Ok(())),
            Ok(Some(false)) => Break(Err(format!("the reload of {unit} has failed"))),
            Err(why) => Break(Err(why)),
        }
    });
    result.unwrap_or_else(|()| Err(format!("the reload of {unit} has not ended")))
}

/// Judges the output of `systemctl show`. `None` while the reload is in progress.
fn has_reloaded(shown: &str) -> Option<bool> {
    let get = |name: &str| shown.lines().find_map(|it| it.strip_prefix(name)?.strip_prefix('='));
    match get("ActiveState")? {
        _ if get("Job").is_some_and(|it| !it.is_empty()) => None,
        "reloading" => None,
        "active" => Some(get("ReloadResult").is_none_or(|it| it == "success")),
        // systemd passes a reload on only to units that run.
        _ => Some(true),
    }
}

fn with_log(why: String, unit: &str, began_us: u64) -> String {
    // The journal may not have stored the last lines yet. If this fails, the quote may be shorter.
    _ = Program::new("journalctl").arg("--sync").output(LOG_TIMEOUT);
    let quote = |properties| log::lines_since(unit, &properties, began_us, LOG_TIMEOUT);
    match read_properties(unit).ok().and_then(quote) {
        Some(lines) if !lacks_reload(&why) => format!("{why}; log: {lines}"),
        _ => why,
    }
}

/// Whether this error of [`reload`] says that the unit has no reload at all.
pub fn lacks_reload(why: &str) -> bool {
    why.contains("Job type reload is not applicable")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reload_that_was_passed_on_counts_once_its_job_has_ended() {
        let judge = |state, job, result| {
            has_reloaded(&format!("ReloadResult={result}\nActiveState={state}\nJob={job}\n"))
        };
        assert_eq!(judge("active", "12", "exit-code"), None);
        assert_eq!(judge("reloading", "", "success"), None);
        assert_eq!(judge("active", "", "exit-code"), Some(false));
        assert_eq!(judge("active", "", "success"), Some(true));
        assert_eq!(judge("inactive", "", "exit-code"), Some(true));
    }
}
