//! The result of a shell command.

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    Done,
    /// The command failed and has printed the reason.
    Failed,
    /// Like `Failed`, for invalid options. The exit status is 2.
    Misused,
    /// The user asked to exit.
    Quit {
        /// False if committing the pending changes failed.
        well: bool,
    },
}

impl Verdict {
    /// `Done` if `ok`, otherwise `Failed`.
    pub fn of(ok: bool) -> Verdict {
        if ok { Verdict::Done } else { Verdict::Failed }
    }
}
