//! Maps the way an agent process ended to an OCF exit code and an execution status.
//!
//! Source: `spec/agents.md` §2.3, §3; `spec/pacemaker-cluster.md` §16.2–16.4.

pub(crate) mod quote;

use std::time::Duration;

pub use base::ExecStatus;
pub use quote::split_last_lines;

/// OCF exit codes by name.
pub mod ocf {
    /// Success, or active.
    pub const OK: i32 = 0;
    /// Generic error.
    pub const UNKNOWN_ERROR: i32 = 1;
    /// Invalid parameter on this node.
    pub const INVALID_PARAM: i32 = 2;
    /// The action is not supported.
    pub const UNIMPLEMENTED: i32 = 3;
    /// Insufficient privileges.
    pub const INSUFFICIENT_PRIV: i32 = 4;
    /// Needed software is missing.
    pub const NOT_INSTALLED: i32 = 5;
    /// The configuration is invalid on every node.
    pub const NOT_CONFIGURED: i32 = 6;
    /// Cleanly inactive.
    pub const NOT_RUNNING: i32 = 7;
    /// Active in the promoted role.
    pub const RUNNING_PROMOTED: i32 = 8;
    /// Failed in the promoted role.
    pub const FAILED_PROMOTED: i32 = 9;
    /// Active, likely to fail soon.
    pub const DEGRADED: i32 = 190;
    /// Promoted, likely to fail soon.
    pub const DEGRADED_PROMOTED: i32 = 191;
}

/// How an action's process ended, or why it was not started.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Ended {
    /// It exited with this status.
    Exited(i32),
    /// This signal ended it.
    Signaled(i32),
    /// It was killed after its timeout.
    TimedOut,
    /// It could not be started.
    StartFailed {
        /// The program or file.
        path: String,
        errno: i32,
    },
    /// It was not started because a secret parameter could not be read. Holds the exit reason.
    NoSecrets(String),
}

/// The exit status and output of a process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finished {
    pub ended: Ended,
    /// Bytes that are not valid UTF-8 are escaped in octal.
    pub stdout: String,
    pub stderr: String,
}

/// How to interpret an exit code.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Rules {
    /// OCF agents.
    Ocf,
    /// The OCF agents that Quorate ships.
    Builtin,
    /// Init scripts, actions other than `status`.
    Lsb,
    /// Init scripts, `status`.
    LsbStatus,
    /// systemd resources: the exit code comes from the helper process in [`crate::unit`].
    Systemd,
    /// 0 is success, anything else an error (fence agents).
    Plain,
}

/// The result of an action.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Outcome {
    /// OCF exit code.
    pub rc: i32,
    pub status: ExecStatus,
    /// The exit reason shown to the administrator.
    pub reason: Option<String>,
}

impl Outcome {
    /// An outcome without a reason.
    pub const fn new(rc: i32, status: ExecStatus) -> Outcome {
        Outcome { rc, status, reason: None }
    }

    /// Sets the exit reason.
    #[must_use]
    pub fn with_reason(mut self, reason: impl Into<String>) -> Outcome {
        self.reason = Some(reason.into());
        self
    }
}

/// Marks an exit reason in an agent's stderr. Agents receive it in their environment.
pub const EXIT_REASON_PREFIX: &str = "ocf-exit-reason:";

/// Longest exit reason kept, in bytes.
const EXIT_REASON_MAX: usize = 128;
/// The same for our agents, whose reasons have advice, and for a unit, whose reason quotes its log.
const OWN_REASON_MAX: usize = 512;
/// How the exit reason of our agents begins if a user's command has failed.
pub(crate) const COMMAND_FAILED: &str = "command failed";

/// The last exit reason in an agent's error output.
pub fn exit_reason(stderr: &str) -> Option<String> {
    reason_up_to(stderr, EXIT_REASON_MAX)
}

fn reason_up_to(stderr: &str, bytes: usize) -> Option<String> {
    let at = stderr.rfind(EXIT_REASON_PREFIX)? + EXIT_REASON_PREFIX.len();
    let line = stderr[at..].lines().next().unwrap_or("");
    Some(cut(line, bytes).to_owned()).filter(|it| !it.is_empty())
}

fn cut(line: &str, bytes: usize) -> &str {
    let mut end = line.len().min(bytes);
    while !line.is_char_boundary(end) {
        end -= 1;
    }
    &line[..end]
}

/// Formats a duration as upstream does: `20s`, `1m30s`, `1h`, `0.500s`, `1d2h`.
pub fn format_duration(span: Duration) -> String {
    let ms = span.as_millis();
    let (days, hours, minutes) = (ms / 86_400_000, ms / 3_600_000 % 24, ms / 60_000 % 60);
    let (seconds, rest) = (ms / 1000 % 60, ms % 1000);
    let mut text = String::new();
    for (amount, unit) in [(days, 'd'), (hours, 'h'), (minutes, 'm')] {
        if amount > 0 {
            text.push_str(&format!("{amount}{unit}"));
        }
    }
    if rest > 0 {
        text.push_str(&format!("{seconds}.{rest:03}s"));
    } else if seconds > 0 || text.is_empty() {
        text.push_str(&format!("{seconds}s"));
    }
    text
}

/// Derives the outcome of an action. `timeout` is used only in the exit reason.
pub fn outcome_of(rules: Rules, ended: &Ended, stderr: &str, timeout: Duration) -> Outcome {
    match ended {
        Ended::Exited(code) => exited(rules, *code, stderr),
        Ended::Signaled(signal) => Outcome::new(ocf::UNKNOWN_ERROR, ExecStatus::Error)
            .with_reason(format!("Resource agent interrupted by {} signal", signal_name(*signal))),
        Ended::TimedOut => Outcome::new(ocf::UNKNOWN_ERROR, ExecStatus::Timeout).with_reason(
            format!("Resource agent did not complete within {}", format_duration(timeout)),
        ),
        Ended::StartFailed { path, errno } => unstartable(path, *errno),
        Ended::NoSecrets(why) => no_secrets(why),
    }
}

fn exited(rules: Rules, code: i32, stderr: &str) -> Outcome {
    let rc = match rules {
        Rules::Ocf | Rules::Builtin => match code {
            0..=9 | 190 | 191 => code,
            _ => ocf::UNKNOWN_ERROR,
        },
        Rules::Lsb => match code {
            0..=7 => code,
            _ => ocf::UNKNOWN_ERROR,
        },
        // 150 and 151 are Pacemaker's additions to LSB's status codes.
        Rules::LsbStatus => match code {
            0 => ocf::OK,
            1..=3 => ocf::NOT_RUNNING,
            150 => ocf::NOT_INSTALLED,
            151 => ocf::INSUFFICIENT_PRIV,
            _ => ocf::UNKNOWN_ERROR,
        },
        Rules::Systemd => {
            return crate::systemd::outcome_of(code, reason_up_to(stderr, OWN_REASON_MAX));
        }
        Rules::Plain => {
            if code == 0 {
                ocf::OK
            } else {
                ocf::UNKNOWN_ERROR
            }
        }
    };
    let reason = match rules {
        Rules::Ocf => exit_reason(stderr),
        Rules::Builtin => reason_up_to(stderr, OWN_REASON_MAX),
        _ => None,
    };
    Outcome { rc, status: ExecStatus::Done, reason }
}

/// The outcome of an action that was not run because a secret is unavailable.
pub(crate) fn no_secrets(why: &str) -> Outcome {
    Outcome::new(ocf::UNKNOWN_ERROR, ExecStatus::NoSecrets).with_reason(why)
}

fn unstartable(path: &str, errno: i32) -> Outcome {
    use rustix::io::Errno;
    let reason = format!("{path}: {}", error_text(errno));
    let is = |candidates: &[Errno]| candidates.iter().any(|e| e.raw_os_error() == errno);
    let outcome = if is(&[Errno::NOENT, Errno::ISDIR, Errno::NOTDIR, Errno::INVAL, Errno::NOEXEC]) {
        Outcome::new(ocf::NOT_INSTALLED, ExecStatus::NotInstalled)
    } else if is(&[Errno::ACCESS, Errno::PERM]) {
        Outcome::new(ocf::INSUFFICIENT_PRIV, ExecStatus::Error)
    } else {
        Outcome::new(ocf::UNKNOWN_ERROR, ExecStatus::Error)
    };
    outcome.with_reason(reason)
}

/// The `strerror` text, without Rust's "(os error N)" suffix.
pub fn error_text(errno: i32) -> String {
    base::text::strerror(&std::io::Error::from_raw_os_error(errno))
}

/// The `strsignal` text of a signal.
pub fn signal_name(signal: i32) -> String {
    let name = match signal {
        1 => "Hangup",
        2 => "Interrupt",
        3 => "Quit",
        4 => "Illegal instruction",
        6 => "Aborted",
        7 => "Bus error",
        8 => "Floating point exception",
        9 => "Killed",
        10 => "User defined signal 1",
        11 => "Segmentation fault",
        12 => "User defined signal 2",
        13 => "Broken pipe",
        14 => "Alarm clock",
        15 => "Terminated",
        _ => return format!("Unknown signal {signal}"),
    };
    name.to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exit_codes_are_mapped_by_the_rules_of_the_class() {
        for (rules, code, want) in [
            (Rules::Ocf, 0, 0),
            (Rules::Ocf, 7, 7),
            (Rules::Ocf, 9, 9),
            (Rules::Ocf, 10, 1),
            (Rules::Ocf, 190, 190),
            (Rules::Ocf, 255, 1),
            (Rules::Lsb, 5, 5),
            (Rules::Lsb, 8, 1),
            (Rules::LsbStatus, 0, 0),
            (Rules::LsbStatus, 1, 7),
            (Rules::LsbStatus, 3, 7),
            (Rules::LsbStatus, 4, 1),
            (Rules::LsbStatus, 150, 5),
            (Rules::Plain, 3, 1),
        ] {
            let outcome = outcome_of(rules, &Ended::Exited(code), "", Duration::ZERO);
            assert_eq!((outcome.rc, outcome.status), (want, ExecStatus::Done), "{rules:?} {code}");
        }
    }

    #[test]
    fn timeouts_signals_and_start_failures_have_reasons() {
        let late = outcome_of(Rules::Ocf, &Ended::TimedOut, "", Duration::from_secs(20));
        assert_eq!(late.status, ExecStatus::Timeout);
        assert_eq!(late.reason.as_deref(), Some("Resource agent did not complete within 20s"));
        let killed = outcome_of(Rules::Ocf, &Ended::Signaled(9), "", Duration::ZERO);
        assert_eq!((killed.rc, killed.status), (1, ExecStatus::Error));
        assert_eq!(killed.reason.as_deref(), Some("Resource agent interrupted by Killed signal"));
        let gone = Ended::StartFailed { path: "/x".into(), errno: 2 };
        let gone = outcome_of(Rules::Ocf, &gone, "", Duration::ZERO);
        assert_eq!((gone.rc, gone.status), (5, ExecStatus::NotInstalled));
        assert_eq!(gone.reason.as_deref(), Some("/x: No such file or directory"));
    }

    #[test]
    fn the_last_exit_reason_wins_and_is_short() {
        assert_eq!(
            exit_reason("a\nocf-exit-reason:one\nx ocf-exit-reason:two\nb").as_deref(),
            Some("two")
        );
        assert_eq!(exit_reason("nothing"), None);
        let long = format!("ocf-exit-reason:{}é", "x".repeat(127));
        assert_eq!(exit_reason(&long).map(|text| text.len()), Some(127));
    }

    #[test]
    fn durations_are_formatted_like_upstream() {
        for (ms, want) in
            [(0, "0s"), (20_000, "20s"), (90_000, "1m30s"), (3_600_000, "1h"), (500, "0.500s")]
        {
            assert_eq!(format_duration(Duration::from_millis(ms)), want);
        }
    }
}
