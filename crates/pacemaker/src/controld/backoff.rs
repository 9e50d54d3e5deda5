//! The brake: a transition that does again what was done before, without anything being gained,
//! waits before the next try, longer each time.
//!
//! What counts is what transitions *did*. As long as each does something that none did before (the
//! next resource, the next node), the cluster gets on. A resource that fails goes through the same
//! few actions again; that is normal recovery, and `migration-threshold` ends it, so the first
//! repetitions are free. After a pause the account is blank: something held for a while.
//!
//! Pure: [`RetryBackoff::record_transition`] is told what a transition did, [`RetryBackoff::record_event`] what came from
//! elsewhere, and [`RetryBackoff::may_plan`] says whether to plan now. Nothing of it can be seen by other
//! nodes; upstream's controllers have no brake.

use std::collections::BTreeMap;
use std::time::Duration;

use base::{NodeId, Time};

/// How often the same may be done before it is called a circle. More than any usual
/// `migration-threshold`; a higher one is respected.
const FREE_REPEATS: u32 = 10;
/// A threshold above this is as good as none.
const THRESHOLD_MAX: u32 = 100;
/// The first wait. It doubles each time.
const WAIT_MIN: Duration = Duration::from_secs(1);
/// The longest: what was repaired outside of the cluster is found out this late.
const WAIT_MAX: Duration = Duration::from_secs(60);
/// A pause of this length means that the last transition gained something: the shortest interval
/// at which monitors and time rules bring up something by themselves is a second.
const IDLE_RESET: Duration = Duration::from_millis(900);

/// Something that was done or that happened, as far as repetitions of it are the same.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Occurrence {
    /// An action of a transition has ended.
    Action {
        /// Its operation key.
        key: String,
        /// Where.
        node: String,
        /// Whether the result was bad.
        failed: bool,
    },
    /// Something else that calls for a plan: an attribute, a result that nobody waited for.
    Event {
        /// What it is about.
        what: String,
        /// Where.
        node: String,
        /// Whether it is gone by this.
        removed: bool,
    },
}

/// What a plan depends on beside the status. When it changes, everything may go differently.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ClusterConditions {
    /// Version of the configuration: `admin_epoch` and `epoch`.
    pub configuration: (u64, u64),
    /// The nodes that take part.
    pub members: Vec<NodeId>,
    /// Whether they have quorum.
    pub quorate: bool,
}

/// An action that goes round, and the wait before it is tried again.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RepeatedAction {
    /// Its operation key.
    pub key: String,
    /// Where.
    pub node: String,
    /// Whether it fails (or succeeds, and is wanted again).
    pub fails: bool,
    /// How often it was done.
    pub times: u32,
    /// How long the wait is.
    pub wait: Duration,
    /// When it ends.
    pub until: Time,
}

/// What [`RetryBackoff::may_plan`] says.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// Plan.
    Now,
    /// Ask again when [`RetryBackoff::next_deadline`] has passed.
    Wait,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
enum Phase {
    /// A plan was allowed and is being made or executed, or there was none yet.
    #[default]
    Free,
    /// A transition ended then; everything it did had been done so often.
    Ended { at: Time, times: u32 },
    /// The next one is wanted already.
    Requested { times: u32 },
    /// It waits.
    Delayed { until: Time },
}

/// The brake.
#[derive(Debug, Default)]
pub struct RetryBackoff {
    phase: Phase,
    seen: BTreeMap<Occurrence, u32>,
    conditions: ClusterConditions,
    repeated: Option<RepeatedAction>,
    /// The wait that was told last.
    reported: Option<Time>,
}

impl RetryBackoff {
    /// A transition has ended. `deeds` are the actions it did; one with fencing has none, since
    /// attempts at fencing have a limit of their own.
    pub fn record_transition(&mut self, now: Time, occurrences: &[Occurrence]) {
        let counted: Vec<(u32, &Occurrence)> =
            occurrences.iter().map(|occurrence| (self.count(occurrence), occurrence)).collect();
        // One thing done for the first time is enough to have gained something.
        let times = counted.iter().map(|(times, _)| *times).min().unwrap_or(0);
        self.phase = Phase::Ended { at: now, times };
        // What fails is what interests, also if this transition was given up before it came to that; if
        // nothing does, what was done most often.
        let failures = self.seen.iter().filter(|(occurrence, times)| {
            FREE_REPEATS <= **times && matches!(occurrence, Occurrence::Action { failed: true, .. })
        });
        let failures = failures.map(|(occurrence, times)| (false, *times, occurrence));
        let worst = (counted.into_iter().map(|(times, occurrence)| (true, times, occurrence)))
            .chain(failures)
            .filter_map(|(is_new, times, occurrence)| match occurrence {
                Occurrence::Action { key, node, failed } => {
                    Some((*failed, is_new, times, key, node))
                }
                Occurrence::Event { .. } => None,
            })
            .max_by_key(|(failed, is_new, times, ..)| (*failed, *is_new, *times));
        if let Some((fails, _, n, key, node)) = worst.filter(|_| FREE_REPEATS < times) {
            let (wait, until) = self
                .repeated
                .as_ref()
                .map_or((Duration::ZERO, now), |last| (last.wait, last.until));
            let (key, node) = (key.clone(), node.clone());
            self.repeated = Some(RepeatedAction { key, node, fails, times: n, wait, until });
        }
    }

    /// Something happened that no transition did. News ends a wait; what comes with each round
    /// (a fail count, a promotion score) soon is none any more.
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

    /// After a pause everything is new.
    fn reset_if_idle(&mut self, now: Time) {
        if matches!(self.phase, Phase::Ended { at, .. } if IDLE_RESET <= now.since(at)) {
            self.reset();
        }
    }

    /// A plan is wanted. What it is made from may take a moment to arrive; then [`ask`](Self::ask).
    pub fn plan_requested(&mut self, now: Time) {
        self.reset_if_idle(now);
        if let Phase::Ended { times, .. } = self.phase {
            self.phase = Phase::Requested { times };
        }
    }

    /// Whether to plan now. `threshold` gives the highest `migration-threshold` in use; it is
    /// asked only when it matters.
    pub fn may_plan(
        &mut self,
        now: Time,
        conditions: ClusterConditions,
        threshold: impl FnOnce() -> u32,
    ) -> Verdict {
        self.plan_requested(now);
        if self.conditions != conditions {
            self.reset();
            self.conditions = conditions;
        }
        match self.phase {
            Phase::Delayed { until } if now < until => return Verdict::Wait,
            Phase::Requested { times } if FREE_REPEATS < times => {
                let free = FREE_REPEATS.max(threshold().min(THRESHOLD_MAX));
                if let Some(repeated) = self.repeated.as_mut().filter(|_| free < times) {
                    repeated.wait = repeated.wait.saturating_mul(2).clamp(WAIT_MIN, WAIT_MAX);
                    repeated.until = now + repeated.wait;
                    self.phase = Phase::Delayed { until: repeated.until };
                    return Verdict::Wait;
                }
            }
            _ => {}
        }
        self.phase = Phase::Free;
        Verdict::Now
    }

    /// Whether an action has failed lately. It should not stand in the way of others.
    pub fn has_failed(&self, key: &str, node: &str) -> bool {
        let (key, node) = (key.to_owned(), node.to_owned());
        self.seen.contains_key(&Occurrence::Action { key, node, failed: true })
    }

    /// Forgets everything: what is done next is done for the first time.
    pub fn reset(&mut self) {
        self.phase = Phase::Free;
        self.seen.clear();
        self.repeated = None;
    }

    /// Time passes. Returns true when a wait is over: a plan is due.
    pub fn handle_timeout(&mut self, now: Time) -> bool {
        self.reset_if_idle(now);
        let due = matches!(self.phase, Phase::Delayed { until } if until <= now);
        if due {
            self.phase = Phase::Free;
        }
        due
    }

    /// When [`handle_timeout`](Self::handle_timeout) is wanted.
    pub fn next_deadline(&self) -> Option<Time> {
        match self.phase {
            Phase::Delayed { until } => Some(until),
            // The story is over if nothing follows.
            Phase::Ended { at, .. } if self.repeated.is_some() => Some(at + IDLE_RESET),
            _ => None,
        }
    }

    /// The action that goes round, from its first wait until something changes.
    pub fn repeated(&self) -> Option<&RepeatedAction> {
        self.repeated.as_ref().filter(|repeated| !repeated.wait.is_zero())
    }

    /// What others should know now: whether it is the first they hear of it, and the circle, or
    /// `None` when it is over. Nothing if they know.
    pub fn take_change(&mut self) -> Option<(bool, Option<RepeatedAction>)> {
        let until = self.repeated().map(|repeated| repeated.until);
        let reported = std::mem::replace(&mut self.reported, until);
        (reported != until).then(|| (reported.is_none(), self.repeated().cloned()))
    }
}

#[cfg(test)]
mod tests;
