//! The timers of the state machine. Each part of the controller keeps its own timers.

use base::Time;

#[derive(Debug, Default)]
pub(super) struct Timers {
    pub dc: Option<Time>,
    pub integrate: Option<Time>,
    pub finalize: Option<Time>,
    pub shutdown: Option<Time>,
}

impl Timers {
    pub(super) fn next_deadline(&self) -> Option<Time> {
        [self.dc, self.integrate, self.finalize, self.shutdown].into_iter().flatten().min()
    }
}

/// Clears a timer that has expired, and returns whether it had.
pub(super) fn due(timer: &mut Option<Time>, now: Time) -> bool {
    timer.take_if(|at| *at <= now).is_some()
}
