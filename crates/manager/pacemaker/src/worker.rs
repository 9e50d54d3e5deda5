//! Keeps `quorate-worker` running, for pacemakerd and pacemaker-remoted.
//!
//! The worker is not one of Pacemaker's daemons: no service depends on it, so its failure never
//! stops the node. The daemon stops it before it exits. If the daemon is killed, the worker ends
//! because its standard input is closed. Each line of its standard error is a message for the
//! daemon's log, as `PRIORITY: TEXT`.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader};
use std::mem;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::{Mutex, MutexGuard, Once, PoisonError};
use std::thread;
use std::time::Duration;

use base::log::Priority;
use cib::jobs::WORKER;

/// Also the time that the other daemons get to start before the worker connects to them.
const START_DELAY: Duration = Duration::from_secs(2);
/// A worker that waits for a disk must not delay the shutdown for longer.
const STOP_TIME: Duration = Duration::from_secs(1);
const CONSEQUENCE: &str = "this node does not finish jobs, and its readiness is unknown";

static STATE: Mutex<State> = Mutex::new(State::Absent);

enum State {
    /// The worker has not started yet, or has ended.
    Absent,
    Running(Child),
    /// The daemon is about to exit, so no worker may start.
    Stopped,
}

fn state() -> MutexGuard<'static, State> {
    STATE.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Call it after the daemon has blocked its signals. `env` is added to the worker's environment.
pub(crate) fn start(args: &'static [&'static str], env: BTreeMap<String, String>) {
    static STARTED: Once = Once::new();
    let supervise = move || {
        loop {
            thread::sleep(START_DELAY);
            let end = match run(args, &env) {
                Ok(Some(status)) => format!("has ended ({status})"),
                Ok(None) => return,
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

/// Kills the worker, which has nothing to save. systemd would report one that outlives the daemon,
/// and one that hangs would run next to the worker of the next start.
pub(crate) fn stop() {
    let State::Running(mut worker) = mem::replace(&mut *state(), State::Stopped) else { return };
    // It may have just ended.
    let _ = worker.kill();
    let has_ended = || !matches!(worker.try_wait(), Ok(None));
    programs::wait::until_true(STOP_TIME, Duration::from_millis(2), has_ended);
}

/// Returns when the worker has ended. Returns `None` after [`stop`].
fn run(args: &[&str], env: &BTreeMap<String, String>) -> io::Result<Option<ExitStatus>> {
    let messages = {
        let mut state = state();
        if matches!(*state, State::Stopped) {
            return Ok(None);
        }
        let mut worker = command(args, env).spawn()?;
        let messages = worker.stderr.take();
        *state = State::Running(worker);
        messages
    };
    for line in
        messages.into_iter().flat_map(|it| BufReader::new(it).split(b'\n').map_while(Result::ok))
    {
        let line = String::from_utf8_lossy(&line);
        let (priority, text) = parse_message(&line);
        base::log!(priority, "{WORKER}: {text}");
    }
    take_running().map(|mut worker| worker.wait()).transpose()
}

fn take_running() -> Option<Child> {
    let mut state = state();
    match mem::replace(&mut *state, State::Absent) {
        State::Running(worker) => Some(worker),
        other => {
            *state = other;
            None
        }
    }
}

fn command(args: &[&str], env: &BTreeMap<String, String>) -> Command {
    // If it ran the daemon's own file, `pidof` and `start-stop-daemon` would take it for the daemon.
    let path = base::program::path();
    let mut command = if path.exists() { Command::new(path) } else { base::program::command(path) };
    command.arg0(WORKER).args(args).envs(env).current_dir("/");
    command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped());
    agents::start::with_default_signals(&mut command);
    agents::start::in_own_session(&mut command);
    command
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
