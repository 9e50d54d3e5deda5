//! The result of an external program, as `crm` reports it.

use std::os::unix::process::ExitStatusExt as _;
use std::time::Duration;

/// The limit for a program that normally ends within seconds.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(600);
/// The limit for a user's program, and for work that grows with the size of a disk or a graph.
pub(crate) const LONG_TIMEOUT: Duration = admin::ssh::TIMEOUT;

/// A program's exit status and captured output.
#[derive(Debug, Clone, Default)]
pub struct Output {
    /// Exit status; 128 + N for signal N.
    pub status: i32,
    pub stdout: String,
    pub stderr: String,
}

impl Output {
    pub fn is_ok(&self) -> bool {
        self.status == 0
    }

    /// A failure to run the program becomes status 1.
    pub fn of(result: Result<std::process::Output, programs::Error>) -> Output {
        match result {
            Ok(std::process::Output { status, stdout, stderr }) => Output {
                status: status.code().or(status.signal().map(|signal| 128 + signal)).unwrap_or(1),
                stdout: String::from_utf8_lossy(&stdout).into_owned(),
                stderr: String::from_utf8_lossy(&stderr).into_owned(),
            },
            Err(error) => Output { status: 1, stderr: error.to_string(), ..Output::default() },
        }
    }
}
