//! Follows the tests for one set of members, which can outlast their ring.
//!
//! The engine does not complete a ring before the tests have ended. A cut between two nodes makes
//! the same members form a new ring every few seconds. If each waited for slow tests of its own,
//! none would be completed.

use base::Time;

use crate::wire::{Heuristics, Ring};

#[derive(Debug, Default)]
pub(super) struct TestRun {
    /// The ring in which the running tests began, and when.
    running: Option<(Ring, Time)>,
    /// The last result. A new ring may use it for as long as the tests took.
    last: Option<(Heuristics, Time)>,
}

impl TestRun {
    /// Returns false if tests are running already.
    pub fn begin(&mut self, now: Time, ring: Ring) -> bool {
        let is_new = self.running.is_none();
        self.running.get_or_insert((ring, now));
        is_new
    }

    /// Returns false if the result is for other members.
    pub fn end(&mut self, now: Time, ring: Ring, result: Heuristics) -> bool {
        let Some((_, began)) = self.running.take_if(|it| it.0 == ring) else { return false };
        self.last = Some((result, now + now.since(began)));
        true
    }

    pub fn recent_result(&self, now: Time) -> Option<Heuristics> {
        self.last.filter(|(_, until)| now < *until).map(|it| it.0)
    }
}
