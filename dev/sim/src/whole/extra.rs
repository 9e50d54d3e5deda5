//! The kinds of runs.

/// What a run has in addition to the faults.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum Extra {
    #[default]
    None,
    Jobs,
    SlowAgents,
}

impl Extra {
    /// What to append to the command line.
    pub fn option(self) -> &'static str {
        match self {
            Extra::None => "",
            Extra::Jobs => " --jobs",
            Extra::SlowAgents => " --slow",
        }
    }
}
