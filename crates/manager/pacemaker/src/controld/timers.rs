//! The timers of the controller's state machine. The other parts of the controller keep their own.

use base::Time;

#[derive(Debug, Default)]
pub(super) struct Timers {
    /// The end of the wait for a DC.
    pub dc: Option<Time>,
    /// The end of the wait for join requests.
    pub integrate: Option<Time>,
    /// The end of the wait for join confirmations.
    pub finalize: Option<Time>,
    /// When `shutdown-escalation` expires.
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
