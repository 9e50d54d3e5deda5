//! What the executor remembers in order to act on changes of its host.

use std::time::Duration;

use agents::watch::Change;
use base::Time;

use super::command::{Cmd, JobId};

/// Allows `burst` runs at once, and then one in each `period`.
#[derive(Clone, Copy)]
pub(super) struct Rate {
    pub burst: u32,
    pub period: Duration,
}

/// For each resource. It outlasts restarts, and so also slows down a service that keeps crashing.
pub(super) const RESOURCE_RATE: Rate = Rate { burst: 5, period: Duration::from_secs(2) };

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Budget {
    full_at: Time,
}

impl Budget {
    /// The time until the next run is allowed.
    pub(super) fn wait(self, now: Time, rate: Rate) -> Duration {
        self.full_at.since(now).saturating_sub(rate.period * (rate.burst - 1))
    }

    pub(super) fn spend(&mut self, now: Time, rate: Rate) {
        self.full_at = self.full_at.max(now) + rate.period;
    }
}

#[derive(Debug, Default)]
pub(super) struct EventState {
    pub budget: Budget,
    /// The last change during the running action, whose result may be older.
    pub missed: Option<Change>,
    /// A process has ended since the last result of the monitor.
    pub has_lost_process: bool,
    pub standby: Option<Box<Standby>>,
}

/// A unit that the executor has last reported as stopped.
#[derive(Debug)]
pub(super) struct Standby {
    /// The action with that result.
    pub last: Cmd,
    pub copy: CopyState,
    /// The time between two checks of a copy that stays.
    pub retry_delay: Duration,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum CopyState {
    Absent,
    Suspected {
        check_at: Time,
    },
    /// `is_outdated`: the unit has become active again since the job began.
    Checking {
        job: JobId,
        is_outdated: bool,
    },
    /// The controller may request its stop.
    Reported {
        check_at: Time,
    },
}

impl Standby {
    pub(super) fn due(&self) -> Option<Time> {
        match self.copy {
            CopyState::Suspected { check_at } | CopyState::Reported { check_at } => Some(check_at),
            CopyState::Absent | CopyState::Checking { .. } => None,
        }
    }
}
