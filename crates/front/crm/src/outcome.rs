//! The result of a shell command.

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    Done,
    /// The command failed and has printed the reason.
    Failed,
    /// Like `Failed`, for invalid options. The exit status is 2.
    UsageError,
    /// The user asked to exit.
    Quit {
        /// False if committing the pending changes failed.
        ok: bool,
    },
}

impl Outcome {
    /// `Done` if `ok`, otherwise `Failed`.
    pub fn of(ok: bool) -> Outcome {
        if ok { Outcome::Done } else { Outcome::Failed }
    }
}
