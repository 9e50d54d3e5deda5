//! Why a program gave no result.

use std::process::ExitStatus;
use std::time::Duration;
use std::{fmt, io};

/// The text names the program, but not its arguments, which may contain secrets.
#[derive(Debug, thiserror::Error)]
pub struct Error {
    pub program: String,
    pub cause: Cause,
}

#[derive(Debug, thiserror::Error)]
pub enum Cause {
    /// The program could not be started or watched.
    #[error(transparent)]
    System(#[from] io::Error),
    /// The program was killed at this limit. It may have done a part of its work.
    #[error("it did not finish within {} s", .0.as_secs_f64())]
    TimedOut(Duration),
    /// Only [`Program::text`](crate::Program::text) treats an exit status as an error.
    #[error("{}", first_line(.stderr).map_or(.status.to_string(), str::to_owned))]
    Failed { status: ExitStatus, stderr: String },
}

fn first_line(text: &str) -> Option<&str> {
    text.lines().map(str::trim).find(|line| !line.is_empty())
}

impl Error {
    /// Whether the program is not installed.
    pub fn is_missing(&self) -> bool {
        matches!(&self.cause, Cause::System(error) if error.kind() == io::ErrorKind::NotFound)
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Error { program, cause } = self;
        match cause {
            Cause::System(_) => write!(f, "cannot run {program}: {cause}"),
            Cause::TimedOut(_) | Cause::Failed { .. } => write!(f, "{program} failed: {cause}"),
        }
    }
}

impl From<Error> for io::Error {
    fn from(error: Error) -> io::Error {
        let kind = match &error.cause {
            Cause::System(error) => error.kind(),
            Cause::TimedOut(_) => io::ErrorKind::TimedOut,
            Cause::Failed { .. } => io::ErrorKind::Other,
        };
        io::Error::new(kind, error)
    }
}
