//! Delays transitions that only repeat earlier actions, with exponential backoff.
//!
//! A transition makes progress if it runs at least one new action (another resource, another node).
//! A failing resource repeats the same few actions. That is normal recovery until
//! `migration-threshold` is reached, so the first repetitions are not delayed. The counts are reset
//! once the cluster has been idle for [`IDLE_RESET`].
//!
//! The backoff is local to the DC and not part of the protocol. Pacemaker has no equivalent.

use std::collections::BTreeMap;
use std::time::Duration;

use base::{NodeId, Time};

/// Repetitions allowed without delay. This exceeds any usual `migration-threshold`; a higher
/// threshold raises the limit.
const FREE_REPEATS: u32 = 10;
/// Higher thresholds are capped at this value.
const THRESHOLD_MAX: u32 = 100;
/// The first delay. It doubles on each retry.
const WAIT_MIN: Duration = Duration::from_secs(1);
/// The longest delay, and thus the longest time until a repair outside the cluster is noticed.
const WAIT_MAX: Duration = Duration::from_secs(60);
/// Idle time after which the last transition counts as successful. It is just below one second, the
/// shortest interval at which monitors and time rules can trigger a transition.
const IDLE_RESET: Duration = Duration::from_millis(900);

/// An action or event whose repetitions are counted.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Occurrence {
    /// A completed graph action.
    Action {
        /// The operation key.
        key: String,
        node: String,
        failed: bool,
    },
    /// Another reason to run the scheduler, such as an attribute change or an unexpected result.
    Event {
        /// The attribute, resource or operation that changed.
        what: String,
        node: String,
        /// The change was a deletion.
        removed: bool,
    },
}

/// Scheduler inputs other than the CIB. Any change resets the backoff.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ClusterConditions {
    pub members: Vec<NodeId>,
    pub quorate: bool,
}

/// An action that keeps being repeated, and its current retry delay.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RepeatedAction {
    /// The operation key.
    pub key: String,
    pub node: String,
    /// False if it succeeds but is scheduled again anyway.
    pub fails: bool,
    pub times: u32,
    pub wait: Duration,
    pub until: Time,
}

/// Whether a requested plan may be made now, or has to wait for the retry delay.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PlanTiming {
    Now,
    /// Ask again when [`RetryBackoff::next_deadline`] has passed.
    AfterDelay,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
enum Phase {
    /// No delay applies: a transition is being planned or executed, or none has run yet.
    #[default]
    Free,
    /// A transition ended; each of its actions had run at least `times` times.
    Ended {
        at: Time,
        times: u32,
    },
    /// The next transition has been requested. `times` is carried over from `Ended`.
    Requested {
        times: u32,
    },
    Delayed {
        until: Time,
    },
}

#[derive(Debug, Default)]
pub struct RetryBackoff {
    phase: Phase,
    /// How often each occurred since the last reset.
    seen: BTreeMap<Occurrence, u32>,
    conditions: ClusterConditions,
    repeated: Option<RepeatedAction>,
    /// The end of the delay that was reported last.
    reported: Option<Time>,
}

impl RetryBackoff {
    /// Counts the actions of a finished transition. The caller passes none for a transition with
    /// fencing, because fencing has its own retry limit.
    pub fn record_transition(&mut self, now: Time, occurrences: &[Occurrence]) {
        let counted: Vec<(u32, &Occurrence)> =
            occurrences.iter().map(|occurrence| (self.count(occurrence), occurrence)).collect();
        // One new action is enough to count as progress.
        let times = counted.iter().map(|(times, _)| *times).min().unwrap_or(0);
        self.phase = Phase::Ended { at: now, times };
        // Report a failing action if there is one, even if this transition was aborted before
        // reaching it. Otherwise report the most repeated action.
        let failures = self.seen.iter().filter(|(occurrence, times)| {
            FREE_REPEATS <= **times && matches!(occurrence, Occurrence::Action { failed: true, .. })
        });
        let failures = failures.map(|(occurrence, times)| (false, *times, occurrence));
        let worst = (counted.into_iter().map(|(times, occurrence)| (true, times, occurrence)))
            .chain(failures)
            .filter_map(|(is_current, times, occurrence)| match occurrence {
                Occurrence::Action { key, node, failed } => {
                    Some((*failed, is_current, times, key, node))
                }
                Occurrence::Event { .. } => None,
            })
            .max_by_key(|(failed, is_current, times, ..)| (*failed, *is_current, *times));
        if let Some((fails, _, n, key, node)) = worst.filter(|_| FREE_REPEATS < times) {
            let (wait, until) = self
                .repeated
                .as_ref()
                .map_or((Duration::ZERO, now), |last| (last.wait, last.until));
            let (key, node) = (key.clone(), node.clone());
            self.repeated = Some(RepeatedAction { key, node, fails, times: n, wait, until });
        }
    }

    /// Counts an event that no transition caused. A new event ends the delay. An event that recurs
    /// with every transition (a fail count, a promotion score) ends it only the first
    /// [`FREE_REPEATS`] times.
    pub fn record_event(&mut self, now: Time, occurrence: &Occurrence) {
        self.reset_if_idle(now);
        if self.count(occurrence) <= FREE_REPEATS {
            self.phase = Phase::Free;
        }
    }

    fn count(&mut self, occurrence: &Occurrence) -> u32 {
        let times = self.seen.entry(occurrence.clone()).or_default();
        *times = times.saturating_add(1);
        *times
    }

    fn reset_if_idle(&mut self, now: Time) {
        if matches!(self.phase, Phase::Ended { at, .. } if IDLE_RESET <= now.since(at)) {
            self.reset();
        }
    }

    /// Ends the idle time. Call [`may_plan`](Self::may_plan) once the CIB has been fetched.
    pub fn plan_requested(&mut self, now: Time) {
        self.reset_if_idle(now);
        if let Phase::Ended { times, .. } = self.phase {
            self.phase = Phase::Requested { times };
        }
    }

    /// Whether to run the scheduler now. `threshold` returns the highest `migration-threshold` in
    /// use and is called only when needed.
    pub fn may_plan(
        &mut self,
        now: Time,
        conditions: ClusterConditions,
        threshold: impl FnOnce() -> u32,
    ) -> PlanTiming {
        self.plan_requested(now);
        if self.conditions != conditions {
            self.reset();
            self.conditions = conditions;
        }
        match self.phase {
            Phase::Delayed { until } if now < until => return PlanTiming::AfterDelay,
            Phase::Requested { times } if FREE_REPEATS < times => {
                let free = FREE_REPEATS.max(threshold().min(THRESHOLD_MAX));
                if let Some(repeated) = self.repeated.as_mut().filter(|_| free < times) {
                    repeated.wait = repeated.wait.saturating_mul(2).clamp(WAIT_MIN, WAIT_MAX);
                    repeated.until = now + repeated.wait;
                    self.phase = Phase::Delayed { until: repeated.until };
                    return PlanTiming::AfterDelay;
                }
            }
            _ => {}
        }
        self.phase = Phase::Free;
        PlanTiming::Now
    }

    /// Whether the action has failed since the last reset.
    pub fn has_failed(&self, key: &str, node: &str) -> bool {
        let (key, node) = (key.to_owned(), node.to_owned());
        self.seen.contains_key(&Occurrence::Action { key, node, failed: true })
    }

    pub fn reset(&mut self) {
        self.phase = Phase::Free;
        self.seen.clear();
        self.repeated = None;
    }

    /// Returns true when a delay has ended and the scheduler should run.
    pub fn handle_timeout(&mut self, now: Time) -> bool {
        self.reset_if_idle(now);
        let due = matches!(self.phase, Phase::Delayed { until } if until <= now);
        if due {
            self.phase = Phase::Free;
        }
        due
    }

    pub fn next_deadline(&self) -> Option<Time> {
        match self.phase {
            Phase::Delayed { until } => Some(until),
            // Reset if no further transition follows.
            Phase::Ended { at, .. } if self.repeated.is_some() => Some(at + IDLE_RESET),
            _ => None,
        }
    }

    /// The repeated action, from its first delay until the next reset.
    pub fn repeated(&self) -> Option<&RepeatedAction> {
        self.repeated.as_ref().filter(|repeated| !repeated.wait.is_zero())
    }

    /// Returns any change since the last call: whether this is the first delay, and the repeated
    /// action (`None` once the backoff has ended).
    pub fn take_change(&mut self) -> Option<(bool, Option<RepeatedAction>)> {
        let until = self.repeated().map(|repeated| repeated.until);
        let reported = std::mem::replace(&mut self.reported, until);
        (reported != until).then(|| (reported.is_none(), self.repeated().cloned()))
    }
}

#[cfg(test)]
mod tests;
