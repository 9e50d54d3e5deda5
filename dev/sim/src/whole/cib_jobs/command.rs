//! The commands that begin or end a job in the CIB.

use super::change::Change;

/// What the program of `quorate maintain` does.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Work {
    Succeeds,
    Reboots,
    Fails,
    Hangs,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Command {
    Apply(Change),
    Move(usize),
    AddService {
        is_broken: bool,
    },
    RemoveService,
    TestService,
    Push {
        is_broken: bool,
    },
    Drain(usize),
    Maintain(Work),
    /// Of the node that has the turn.
    Undrain,
    /// Of any one job.
    Cancel,
}
