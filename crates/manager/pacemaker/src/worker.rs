//! Keeps `quorate-worker` running, for pacemakerd and pacemaker-remoted.
//!
//! The worker is not one of Pacemaker's daemons: no service depends on it, so its failure never
//! stops the node. It ends when its standard input is closed, and so with the daemon. Each line of
//! its standard error is a message for the daemon's log, as `PRIORITY: TEXT`.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::process::{Command, ExitStatus, Stdio};
use std::sync::Once;
use std::thread;
use std::time::Duration;

use base::log::Priority;
use cib::jobs::WORKER;

/// Also the time that the other daemons get to start before the worker connects to them.
const START_DELAY: Duration = Duration::from_secs(2);
const CONSEQUENCE: &str = "this node does not finish jobs, and its readiness is unknown";

/// Call it after the daemon has blocked its signals. `env` is added to the worker's environment.
pub(crate) fn start(args: &'static [&'static str], env: BTreeMap<String, String>) {
    static STARTED: Once = Once::new();
    let supervise = move || {
        loop {
            thread::sleep(START_DELAY);
            let end = match run(args, &env) {
                Ok(status) => format!("has ended ({status})"),
                Err(error) => format!("cannot start: {error}"),
            };
            base::warning!("{WORKER} {end}; retrying. Until it runs, {CONSEQUENCE}");
        }
    };
    STARTED.call_once(|| {
        if let Err(error) = thread::Builder::new().name("worker".into()).spawn(supervise) {
            base::warning!("Cannot start a thread: {error}. Until a restart, {CONSEQUENCE}");
        }
    });
}

/// Returns when the worker has ended.
fn run(args: &[&str], env: &BTreeMap<String, String>) -> io::Result<ExitStatus> {
    // If it ran the daemon's own file, `pidof` and `start-stop-daemon` would take it for the daemon.
    let path = base::program::path();
    let mut command = if path.exists() { Command::new(path) } else { base::program::command(path) };
    command.arg0(WORKER).args(args).envs(env).current_dir("/");
    command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped());
    agents::start::with_default_signals(&mut command);
    agents::start::in_own_session(&mut command);
    let mut worker = command.spawn()?;
    if let Some(messages) = worker.stderr.take() {
        for line in BufReader::new(messages).split(b'\n').map_while(Result::ok) {
            let line = String::from_utf8_lossy(&line);
            let (priority, text) = parse_message(&line);
            base::log!(priority, "{WORKER}: {text}");
        }
    }
    worker.wait()
}

/// A line without a priority comes from a panic, or from a failed start.
fn parse_message(line: &str) -> (Priority, &str) {
    let message =
        line.split_once(": ").and_then(|(word, text)| Some((Priority::parse(word)?, text)));
    message.unwrap_or((Priority::Error, line))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_without_a_priority_is_an_error() {
        assert_eq!(parse_message("info: a: b"), (Priority::Info, "a: b"));
        assert_eq!(parse_message("quorate: a"), (Priority::Error, "quorate: a"));
    }
}
