//! Keeps the results of programs between rounds, so that they take a bounded share of a processor.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::hash::Hash;

use serde::{Deserialize, Serialize};
use status::readiness::{CheckResult, Note};

use crate::state;

/// A little less than the interval of the rounds.
const KEPT_MIN_S: u64 = 200;
/// The programs get one part in so many of a processor.
const SHARE: u64 = 250;
/// So many failed programs run in every round, so that a repair shows soon.
const RETRIES_MAX: usize = 5;

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Results {
    notes: RefCell<BTreeMap<u64, Note>>,
    /// When the oldest was obtained, in seconds since the boot.
    since_s: u64,
    cpu_ms: u64,
}

impl Results {
    pub fn get(&self, input: impl Hash, run: impl FnOnce() -> Note) -> Note {
        self.notes.borrow_mut().entry(state::key(input)).or_insert_with(run).clone()
    }

    /// Drops what is due again. Returns the age of the rest.
    pub fn begin_round(&mut self, now_s: u64) -> Option<u64> {
        let (age_s, notes) = (now_s.saturating_sub(self.since_s), self.notes.get_mut());
        let mut retries = 0..RETRIES_MAX;
        notes.retain(|_, it| it.verdict != CheckResult::Fails || retries.next().is_none());
        if notes.is_empty() || age_s >= KEPT_MIN_S.max(self.cpu_ms.saturating_mul(SHARE) / 1000) {
            *self = Results { since_s: now_s, ..Results::default() };
            return None;
        }
        Some(age_s)
    }

    /// Records the processor time of this process's children.
    pub fn end_round(&mut self) {
        let stat = std::fs::read_to_string("/proc/self/stat").unwrap_or_default();
        // cutime and cstime, in proc_pid_stat(5).
        let fields = stat.rsplit(") ").next().unwrap_or_default().split(' ').skip(13).take(2);
        let ticks: u64 = fields.filter_map(|it| it.parse::<u64>().ok()).sum();
        self.cpu_ms = self.cpu_ms.max(ticks * 1000 / rustix::param::clock_ticks_per_second());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn costly_programs_run_less_often_unless_they_have_failed() {
        for (cpu_ms, now_s, is_kept) in
            [(10, 60, true), (10, 240, false), (4000, 960, true), (4000, 1200, false)]
        {
            let mut results = Results { cpu_ms, ..Results::default() };
            results.get(1, || CheckResult::Passed.note("old"));
            results.get(2, || CheckResult::Fails.note("old"));
            assert_eq!(results.begin_round(now_s), is_kept.then_some(now_s));
            let kept =
                [1, 2].map(|it| results.get(it, || CheckResult::Passed.note("new")).text == "old");
            assert_eq!(kept, [is_kept, false]);
        }
    }
}
