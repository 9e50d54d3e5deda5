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
const TELL_AFTER: Duration = Duration::from_secs(5);
/// Minimum interval between further log messages.
const TELL_EVERY: Duration = Duration::from_secs(30);

/// Cumulative activity counters of a process.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Work {
    /// The progress counter ([`qb::progress`]). Upstream's daemons have none.
    pub steps: Option<u64>,
    pub cpu: Duration,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verdict {
    Busy,
    Hung,
}

/// How long a daemon has been unresponsive, and its activity during that time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Report {
    pub silent: Duration,
    /// `None` if the daemon has no progress counter.
    pub steps: Option<u64>,
    pub cpu: Duration,
}

/// Tracks a daemon from its first unanswered health check.
#[derive(Clone, Copy, Debug)]
pub(super) struct Silence {
    since: Time,
    before: Work,
    last: Work,
    /// When the progress counter (`stepped`) and the CPU time (`ran`) last increased.
    stepped: Time,
    ran: Time,
    tell_at: Time,
}

impl Silence {
    pub(super) fn new(now: Time, work: Work) -> Silence {
        Silence {
            since: now,
            before: work,
            last: work,
            stepped: now,
            ran: now,
            tell_at: now + TELL_AFTER,
        }
    }

    /// Records another unanswered health check.
    pub(super) fn look(&mut self, now: Time, work: Work) -> Verdict {
        if work.steps > self.last.steps {
            self.stepped = now;
        }
        if work.steps > self.last.steps || work.cpu > self.last.cpu {
            self.ran = now;
        }
        self.last = work;
        if now.since(self.ran) >= IDLE_MAX || now.since(self.stepped) >= SPIN_MAX {
            Verdict::Hung
        } else {
            Verdict::Busy
        }
    }

    pub(super) fn report(&self, now: Time) -> Report {
        let steps = |work: Work| work.steps.unwrap_or(0);
        Report {
            silent: now.since(self.since),
            steps: self.last.steps.map(|_| steps(self.last).saturating_sub(steps(self.before))),
            cpu: self.last.cpu.saturating_sub(self.before.cpu),
        }
    }

    pub(super) fn is_worth_telling(&mut self, now: Time) -> bool {
        let is_due = self.tell_at <= now;
        if is_due {
            self.tell_at = now + TELL_EVERY;
        }
        is_due
    }
}

impl std::fmt::Display for Report {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "no answer for {} s; meanwhile it ", self.silent.as_secs())?;
        if let Some(steps) = self.steps {
            write!(f, "made {steps} steps and ")?;
        }
        write!(f, "used {:.1} s of processor time", self.cpu.as_secs_f64())
    }
}
