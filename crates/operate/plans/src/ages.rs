//! Measures for how long each job has been in its stage.
//!
//! A stored time comes from the clock of the node that wrote it, which may be wrong. So it only
//! identifies the stage, and each node measures on its monotonic clock from when it first saw that.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use status::jobs::Job;
use status::model::Time;
use status::turn::Turn;

use crate::Seen;
use crate::deletion::Deletion;
use crate::failover_test::FailoverTest;
use crate::relocation::Relocation;
use crate::trial::Trial;
use crate::unit_tasks::UnitTasks;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Sighting {
    /// A digest of the stage. Two clocks can give successive stages the same time.
    id: u64,
    stored: Time,
    /// When it was first seen, on the monotonic clock.
    at_ms: u64,
}

/// The stages that a node has seen.
#[derive(Clone, Debug, Default)]
pub struct Ages {
    sightings: Vec<Sighting>,
    now_ms: u64,
}

/// The id and the stored time of everything that a job measures from.
fn stages(seen: &Seen) -> Vec<(u64, Time)> {
    fn read<J: Job>(seen: &Seen) -> Option<J> {
        J::of(&seen.cib).ok()?
    }
    let mut all = Vec::new();
    let mut add = |stage: &dyn std::fmt::Debug, times: &[Option<Time>]| {
        let mut hasher = DefaultHasher::new();
        format!("{stage:?}").hash(&mut hasher);
        all.extend(times.iter().flatten().map(|it| (hasher.finish(), *it)));
    };
    if let Some(it) = read::<Trial>(seen) {
        add(&it, &it.times());
        let failures = seen.model.resources.iter().flat_map(|it| &it.failures);
        failures.for_each(|it| add(&(&it.resource, &it.node), &[it.at]));
    }
    if let Some(it) = read::<Turn>(seen) {
        add(&(&it.node, &it.stage), &[Some(it.stage_since)]);
        add(&it.node, &[it.reconnected]);
    }
    read::<Deletion>(seen).inspect(|it| add(it, &[Some(it.since())]));
    read::<Relocation>(seen).inspect(|it| add(it, &[Some(it.since())]));
    read::<FailoverTest>(seen).inspect(|it| add(it, &[Some(it.since)]));
    read::<UnitTasks>(seen).inspect(|it| add(&UnitTasks::NAME, &[it.since()]));
    all
}

impl Ages {
    /// Notes the stages in `seen`, and makes it measure from them. Returns whether they have changed.
    pub fn observe(&mut self, now: base::Time, seen: &mut Seen) -> bool {
        self.now_ms = now.as_millis();
        let sighting = |(id, stored)| {
            let known = self.sightings.iter().find(|it| (it.id, it.stored) == (id, stored));
            Sighting { id, stored, at_ms: known.map_or(self.now_ms, |it| it.at_ms) }
        };
        let sightings = Vec::from_iter(stages(seen).into_iter().map(sighting));
        let has_changed = std::mem::replace(&mut self.sightings, sightings) != self.sightings;
        seen.ages = self.clone();
        has_changed
    }

    /// What this node's [`serve`](crate::takeover::serve) has seen. Without it, a command would
    /// take a stage that is stuck for one that has just begun.
    pub(crate) fn load() -> Ages {
        let stored = std::fs::read(path()).ok().and_then(|it| serde_json::from_slice(&it).ok());
        Ages { sightings: stored.unwrap_or_default(), now_ms: 0 }
    }

    pub(crate) fn store(&self) {
        // Without the file, a command measures from its own start.
        let _ = serde_json::to_vec(&self.sightings).map(|it| std::fs::write(path(), it));
    }
}

/// A boot clears its folder, and restarts the monotonic clock.
fn path() -> PathBuf {
    base::paths::CRM_RUN.path().join("job-stages")
}

impl Seen {
    /// For how long the stage with this stored time has lasted. The wall clock measures a time that
    /// was not [observed](Ages::observe): one of this process, or one in a file.
    pub(crate) fn age(&self, stored: Time) -> Duration {
        let by_wall_clock = u64::try_from(self.now.s().saturating_sub(stored.s())).unwrap_or(0);
        self.observed_age(stored).unwrap_or(Duration::from_secs(by_wall_clock))
    }

    fn observed_age(&self, stored: Time) -> Option<Duration> {
        let Ages { sightings, now_ms } = &self.ages;
        let last = sightings.iter().filter(|it| it.stored == stored).map(|it| it.at_ms).max()?;
        Some(Duration::from_millis(now_ms.saturating_sub(last)))
    }

    pub(crate) fn has_lasted(&self, stored: Time, seconds: u32) -> bool {
        self.age(stored) >= Duration::from_secs(seconds.into())
    }

    /// [`Turn::is_stuck`], independent of the wall clocks.
    pub fn is_stuck(&self, turn: &Turn) -> bool {
        match self.observed_age(turn.stage_since) {
            Some(age) => turn.is_stuck_after(age.as_secs()),
            None => turn.is_stuck(self.now),
        }
    }
}

#[cfg(test)]
mod tests {
    use status::turn::Stage;

    use super::*;
    use crate::fixture::{empty, seen};

    #[test]
    fn a_stage_begins_when_it_is_first_seen() {
        let mut ages = Ages::default();
        let mut is_stuck = |stage: Stage, second: u64| {
            let turn = Turn { timeout_s: 60, ..Turn::default() }.at(stage, Time::from_s(5));
            let mut cib = empty();
            turn.store(&mut cib);
            let mut seen = seen(&cib);
            ages.observe(base::Time::from_millis(second * 1000), &mut seen);
            seen.is_stuck(&turn)
        };
        assert_eq!([100, 160, 161].map(|it| is_stuck(Stage::Draining, it)), [false, false, true]);
        assert_eq!([162, 223].map(|it| is_stuck(Stage::Working, it)), [false, true]);
    }
}
