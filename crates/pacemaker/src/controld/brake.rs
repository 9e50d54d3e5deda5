//! The brake: a transition that does again what was done before, without anything being gained,
//! waits before the next try, longer each time.
//!
//! What counts is what transitions *did*. As long as each does something that none did before (the
//! next resource, the next node), the cluster gets on. A resource that fails goes through the same
//! few actions again; that is normal recovery, and `migration-threshold` ends it, so the first
//! repetitions are free. After a pause the account is blank: something held for a while.
//!
//! Pure: [`Brake::ended`] is told what a transition did, [`Brake::happened`] what came from
//! elsewhere, and [`Brake::ask`] says whether to plan now. Nothing of it can be seen by other
//! nodes; upstream's controllers have no brake.

use std::collections::BTreeMap;
use std::time::Duration;

use base::{NodeId, Time};

/// How often the same may be done before it is called a circle. More than any usual
/// `migration-threshold`; a higher one is respected.
const FREE: u32 = 10;
/// A threshold above this is as good as none.
const THRESHOLD_MAX: u32 = 100;
/// The first wait. It doubles each time.
const WAIT_MIN: Duration = Duration::from_secs(1);
/// The longest: what was repaired outside of the cluster is found out this late.
const WAIT_MAX: Duration = Duration::from_secs(60);
/// A pause of this length means that the last transition gained something: the shortest interval
/// at which monitors and time rules bring up something by themselves is a second.
const PAUSE: Duration = Duration::from_millis(900);

/// Something that was done or that happened, as far as repetitions of it are the same.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Deed {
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
pub struct Surroundings {
    /// Version of the configuration: `admin_epoch` and `epoch`.
    pub configuration: (u64, u64),
    /// The nodes that take part.
    pub members: Vec<NodeId>,
    /// Whether they have quorum.
    pub quorate: bool,
}

/// An action that goes round, and the wait before it is tried again.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Circle {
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

/// What [`Brake::ask`] says.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// Plan.
    Now,
    /// Ask again when [`Brake::next_deadline`] has passed.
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
    Wanted { times: u32 },
    /// It waits.
    Held { until: Time },
}

/// The brake.
#[derive(Debug, Default)]
pub struct Brake {
    phase: Phase,
    seen: BTreeMap<Deed, u32>,
    surroundings: Surroundings,
    circle: Option<Circle>,
    /// The wait that was told last.
    told: Option<Time>,
}

impl Brake {
    /// A transition has ended. `deeds` are the actions it did; one with fencing has none, since
    /// attempts at fencing have a limit of their own.
    pub fn ended(&mut self, now: Time, deeds: &[Deed]) {
        let counted: Vec<(u32, &Deed)> =
            deeds.iter().map(|deed| (self.count(deed), deed)).collect();
        // One thing done for the first time is enough to have gained something.
        let times = counted.iter().map(|(times, _)| *times).min().unwrap_or(0);
        self.phase = Phase::Ended { at: now, times };
        // What fails is what interests, also if this transition was given up before it came to that; if
        // nothing does, what was done most often.
        let failures = self.seen.iter().filter(|(deed, times)| {
            FREE <= **times && matches!(deed, Deed::Action { failed: true, .. })
        });
        let failures = failures.map(|(deed, times)| (false, *times, deed));
        let worst = (counted.into_iter().map(|(times, deed)| (true, times, deed)))
            .chain(failures)
            .filter_map(|(is_new, times, deed)| match deed {
                Deed::Action { key, node, failed } => Some((*failed, is_new, times, key, node)),
                Deed::Event { .. } => None,
            })
            .max_by_key(|(failed, is_new, times, ..)| (*failed, *is_new, *times));
        if let Some((fails, _, n, key, node)) = worst.filter(|_| FREE < times) {
            let (wait, until) =
                self.circle.as_ref().map_or((Duration::ZERO, now), |last| (last.wait, last.until));
            let (key, node) = (key.clone(), node.clone());
            self.circle = Some(Circle { key, node, fails, times: n, wait, until });
        }
    }

    /// Something happened that no transition did. News ends a wait; what comes with each round
    /// (a fail count, a promotion score) soon is none any more.
    pub fn happened(&mut self, now: Time, deed: &Deed) {
        self.pause(now);
        if self.count(deed) <= FREE {
            self.phase = Phase::Free;
        }
    }

    fn count(&mut self, deed: &Deed) -> u32 {
        let times = self.seen.entry(deed.clone()).or_default();
        *times = times.saturating_add(1);
        *times
    }

    /// After a pause everything is new.
    fn pause(&mut self, now: Time) {
        if matches!(self.phase, Phase::Ended { at, .. } if PAUSE <= now.since(at)) {
            self.release();
        }
    }

    /// A plan is wanted. What it is made from may take a moment to arrive; then [`ask`](Self::ask).
    pub fn wanted(&mut self, now: Time) {
        self.pause(now);
        if let Phase::Ended { times, .. } = self.phase {
            self.phase = Phase::Wanted { times };
        }
    }

    /// Whether to plan now. `threshold` gives the highest `migration-threshold` in use; it is
    /// asked only when it matters.
    pub fn ask(
        &mut self,
        now: Time,
        surroundings: Surroundings,
        threshold: impl FnOnce() -> u32,
    ) -> Verdict {
        self.wanted(now);
        if self.surroundings != surroundings {
            self.release();
            self.surroundings = surroundings;
        }
        match self.phase {
            Phase::Held { until } if now < until => return Verdict::Wait,
            Phase::Wanted { times } if FREE < times => {
                let free = FREE.max(threshold().min(THRESHOLD_MAX));
                if let Some(circle) = self.circle.as_mut().filter(|_| free < times) {
                    circle.wait = circle.wait.saturating_mul(2).clamp(WAIT_MIN, WAIT_MAX);
                    circle.until = now + circle.wait;
                    self.phase = Phase::Held { until: circle.until };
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
        self.seen.contains_key(&Deed::Action { key, node, failed: true })
    }

    /// Forgets everything: what is done next is done for the first time.
    pub fn release(&mut self) {
        self.phase = Phase::Free;
        self.seen.clear();
        self.circle = None;
    }

    /// Time passes. Returns true when a wait is over: a plan is due.
    pub fn handle_timeout(&mut self, now: Time) -> bool {
        self.pause(now);
        let due = matches!(self.phase, Phase::Held { until } if until <= now);
        if due {
            self.phase = Phase::Free;
        }
        due
    }

    /// When [`handle_timeout`](Self::handle_timeout) is wanted.
    pub fn next_deadline(&self) -> Option<Time> {
        match self.phase {
            Phase::Held { until } => Some(until),
            // The story is over if nothing follows.
            Phase::Ended { at, .. } if self.circle.is_some() => Some(at + PAUSE),
            _ => None,
        }
    }

    /// The action that goes round, from its first wait until something changes.
    pub fn circle(&self) -> Option<&Circle> {
        self.circle.as_ref().filter(|circle| !circle.wait.is_zero())
    }

    /// What others should know now: whether it is the first they hear of it, and the circle, or
    /// `None` when it is over. Nothing if they know.
    pub fn news(&mut self) -> Option<(bool, Option<Circle>)> {
        let until = self.circle().map(|circle| circle.until);
        let told = std::mem::replace(&mut self.told, until);
        (told != until).then(|| (told.is_none(), self.circle().cloned()))
    }
}

#[cfg(test)]
mod tests;
