//! The result of one check.

use std::fmt;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Verdict {
    Fails,
    Unchecked,
    Passed,
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Verdict::Fails => "would fail",
            Verdict::Unchecked => "not checked",
            Verdict::Passed => "ok",
        })
    }
}

/// A verdict, and what it is about.
pub type Finding = (Verdict, String);
