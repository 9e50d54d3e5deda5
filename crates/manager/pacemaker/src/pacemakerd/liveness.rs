//! Decides whether an unresponsive daemon is busy or hung.
//!
//! A daemon responds late when its machine is overloaded or its queue is long. Killing it would not
//! help: the new process would have to start the same work from scratch. Upstream kills a daemon
//! after five failed checks, which take 40 seconds.

use std::time::Duration;

use base::Time;

/// A daemon is hung after this time without any activity.
const IDLE_MAX: Duration = Duration::from_secs(40);
/// A daemon is also hung after using the CPU for this time without making progress.
const SPIN_MAX: Duration = Duration::from_secs(240);
/// Delay before an unresponsive daemon is first logged.
const LOG_DELAY: Duration = Duration::from_secs(5);
/// Minimum interval between further log messages.
const LOG_INTERVAL: Duration = Duration::from_secs(30);

/// Cumulative activity counters of a process.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Activity {
    /// The progress counter ([`qb::progress`]). Upstream's daemons have none.
    pub steps: Option<u64>,
    pub cpu: Duration,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Liveness {
    Busy,
    Hung,
}

/// How long a daemon has been unresponsive, and its activity during that time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Report {
    pub duration: Duration,
    /// `None` if the daemon has no progress counter.
    pub steps: Option<u64>,
    pub cpu: Duration,
}

/// Tracks a daemon from its first unanswered health check.
#[derive(Clone, Copy, Debug)]
pub(super) struct Unresponsive {
    since: Time,
    /// The counters at the first unanswered check.
    before: Activity,
    last: Activity,
    /// When the progress counter last increased.
    stepped: Time,
    /// When the progress counter or the CPU time last increased.
    ran: Time,
    log_at: Time,
}

impl Unresponsive {
    pub(super) fn new(now: Time, activity: Activity) -> Unresponsive {
        Unresponsive {
            since: now,
            before: activity,
            last: activity,
            stepped: now,
            ran: now,
            log_at: now + LOG_DELAY,
        }
    }

    /// Records another unanswered health check.
    pub(super) fn check(&mut self, now: Time, activity: Activity) -> Liveness {
        if activity.steps > self.last.steps {
            self.stepped = now;
        }
        if activity.steps > self.last.steps || activity.cpu > self.last.cpu {
            self.ran = now;
        }
        self.last = activity;
        if now.since(self.ran) >= IDLE_MAX || now.since(self.stepped) >= SPIN_MAX {
            Liveness::Hung
        } else {
            Liveness::Busy
        }
    }

    pub(super) fn report(&self, now: Time) -> Report {
        let steps = |activity: Activity| activity.steps.unwrap_or(0);
        Report {
            duration: now.since(self.since),
            steps: self.last.steps.map(|_| steps(self.last).saturating_sub(steps(self.before))),
            cpu: self.last.cpu.saturating_sub(self.before.cpu),
        }
    }

    pub(super) fn should_log(&mut self, now: Time) -> bool {
        let is_due = self.log_at <= now;
        if is_due {
            self.log_at = now + LOG_INTERVAL;
        }
        is_due
    }
}

impl std::fmt::Display for Report {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "no answer to health checks for {} s; meanwhile it ", self.duration.as_secs())?;
        if let Some(steps) = self.steps {
            write!(f, "advanced its progress counter by {steps} and ")?;
        }
        write!(f, "used {:.1} s of processor time", self.cpu.as_secs_f64())
    }
}
