//! The deadlines of the protocol timers. Source: `spec/totem.md` §4.

use base::Time;

/// Timers that are due together fire in this order.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(usize)]
pub(super) enum Timer {
    /// The token or commit token did not arrive in time.
    TokenLoss,
    /// The token is late: log a warning.
    TokenWarning,
    /// The successor may not have received the token.
    TokenRetransmit,
    /// The token is overdue; see `early`.
    EarlyRetransmit,
    /// A queued message still waits for the token.
    RequestToken,
    /// The token was held long enough.
    TokenHold,
    /// Resend the join message.
    Join,
    /// Send the first join message after its random delay.
    SendJoin,
    /// Mark nodes that have not agreed as failed.
    Consensus,
    /// Send a merge detect message, which announces the idle ring to other rings.
    Merge,
    /// Fires periodically; a late firing shows that this process was not scheduled.
    Pause,
    /// No token for several heartbeats.
    Heartbeat,
}

impl Timer {
    const ALL: [Timer; 12] = [
        Timer::TokenLoss,
        Timer::TokenWarning,
        Timer::TokenRetransmit,
        Timer::EarlyRetransmit,
        Timer::RequestToken,
        Timer::TokenHold,
        Timer::Join,
        Timer::SendJoin,
        Timer::Consensus,
        Timer::Merge,
        Timer::Pause,
        Timer::Heartbeat,
    ];
}

/// When each timer fires, if it runs.
#[derive(Clone, Debug, Default)]
pub(super) struct Timers([Option<Time>; Timer::ALL.len()]);

impl Timers {
    pub(super) fn set(&mut self, timer: Timer, at: Time) {
        self.0[timer as usize] = Some(at);
    }

    pub(super) fn cancel(&mut self, timer: Timer) {
        self.0[timer as usize] = None;
    }

    pub(super) fn is_running(&self, timer: Timer) -> bool {
        self.0[timer as usize].is_some()
    }

    pub(super) fn next(&self) -> Option<Time> {
        self.0.iter().flatten().min().copied()
    }

    /// Stops and returns one timer that is due.
    pub(super) fn pop(&mut self, now: Time) -> Option<Timer> {
        let due = |timer: &Timer| self.0[*timer as usize].is_some_and(|at| at <= now);
        let timer = Timer::ALL.into_iter().find(due)?;
        self.cancel(timer);
        Some(timer)
    }
}
