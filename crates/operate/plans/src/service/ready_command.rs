//! Runs the command of the operation `readiness`, for the checks of a node and for a push.

use std::time::Duration;

use agents::Ended;
use agents::call::Command;
use xml::Element;

const DEFAULT_TIMEOUT: Duration = Duration::from_secs(20);

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    Passed,
    /// It has tried to listen on the service's address, which another node has.
    NeedsAddress,
    /// Such as "fails with status 1".
    Failed(String),
    TimedOut,
}

pub struct Ran {
    pub outcome: Outcome,
    /// They may contain secrets.
    pub stdout: String,
    pub stderr: String,
}

/// The limit that the operation sets for its programs.
pub fn timeout_of(operation: Option<&Element>) -> Duration {
    let ms =
        operation.and_then(|it| u32::try_from(scheduler::text::parse_ms(it.get("timeout")?)?).ok());
    ms.filter(|it| *it > 0).map_or(DEFAULT_TIMEOUT, |it| Duration::from_millis(it.into()))
}

pub fn run(line: &str, timeout: Duration) -> Ran {
    let ran = agents::run::command(&Command::new("/bin/sh", &["-c", line]), timeout);
    let outcome = match ran.ended {
        Ended::Exited(0) => Outcome::Passed,
        Ended::Exited(_) if ran.stderr.contains("Cannot assign requested address") => {
            Outcome::NeedsAddress
        }
        Ended::Exited(status) => Outcome::Failed(format!("fails with status {status}")),
        Ended::Signaled(signal) => Outcome::Failed(format!("ends by signal {signal}")),
        _ => Outcome::TimedOut,
    };
    Ran { outcome, stdout: ran.stdout, stderr: ran.stderr }
}
