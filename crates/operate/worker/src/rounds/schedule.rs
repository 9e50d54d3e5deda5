//! Decides when a round of checks begins.

use std::time::Duration;

use base::Time;
use cib::CibVersion;
use pacemaker_client::readiness::Part;

const INTERVAL: Duration = Duration::from_secs(240);
/// The pause after a round is at least this multiple of its duration, up to [`INTERVAL_MAX`].
const SHARE: u32 = 200;
/// Well below the age at which a report counts as unknown.
const INTERVAL_MAX: Duration = Duration::from_secs(480);
/// After a change, a round waits for the CIB to be quiet, but no longer than this.
const WAIT_MAX: Duration = Duration::from_secs(30);
/// Rounds that fail at once must not follow each other without a pause.
const PAUSE_MIN: Duration = Duration::from_millis(500);
/// The shortest time until a round confirms a new failure.
const RECHECK_MIN: Duration = Duration::from_secs(2);
/// The time limit of one round.
pub(super) const ROUND_MAX: Duration = Duration::from_secs(600);

/// The part of the CIB that has changed. The later variant gets a round sooner.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Change {
    Status,
    Configuration,
}

/// The timing of the rounds for one part of the checks. No I/O.
#[derive(Debug)]
pub(super) struct Schedule {
    /// For how long the CIB must not have changed before a round begins.
    quiet_time: Duration,
    version: Option<CibVersion>,
    /// When `version` was first seen.
    updated: Time,
    /// What has changed since the last round began, and since when.
    change: Option<(Change, Time)>,
    /// The counter that commands raise to get a new round.
    request: u64,
    is_requested: bool,
    /// The beginning and the duration of the last round.
    began: Time,
    took: Duration,
    /// Identifies the failures in the last report, and says since when they exist.
    failures: Option<(String, Time)>,
}

impl Schedule {
    pub fn new(part: Part) -> Schedule {
        Schedule {
            // A new fence device is still being probed and started, and may allow only one session.
            quiet_time: Duration::from_secs(if part == Part::Fencing { 5 } else { 1 }),
            version: None,
            updated: Time::ZERO,
            change: None,
            request: 0,
            is_requested: false,
            began: Time::ZERO,
            took: Duration::ZERO,
            failures: None,
        }
    }

    pub fn observe(&mut self, now: Time, version: CibVersion, request: u64) {
        // The counter falls when the node that stores it leaves.
        self.is_requested |= std::mem::replace(&mut self.request, request) < request;
        let change = match self.version.replace(version) {
            Some(old) if old == version => return,
            Some(old) if CibVersion { num_updates: old.num_updates, ..version } == old => {
                Change::Status
            }
            _ => Change::Configuration,
        };
        self.updated = now;
        self.change = Some(self.change.map_or((change, now), |(it, at)| (it.max(change), at)));
    }

    /// The attribute manager may have lost the report.
    pub fn handle_disconnect(&mut self) {
        self.version = None;
    }

    /// Makes the next round due at once.
    pub fn request(&mut self) {
        self.is_requested = true;
    }

    /// Whether to begin a round now. Call it while none runs.
    pub fn begin(&mut self, now: Time) -> bool {
        let is_due = self.due_at() <= now;
        if is_due {
            (self.began, self.change, self.is_requested) = (now, None, false);
        }
        is_due
    }

    /// When the next round begins, unless something changes before.
    pub fn due_at(&self) -> Time {
        if self.is_requested {
            return self.began;
        }
        let pause = match self.change {
            None => (self.took * SHARE).clamp(INTERVAL, INTERVAL_MAX),
            Some((Change::Configuration, _)) => INTERVAL.min(self.took * 5),
            // Some agents change an attribute in every monitor.
            Some((Change::Status, _)) => INTERVAL.min(self.took * 60),
        };
        // A round may have met a link that was down for a second. The CIB does not show its return.
        let recheck = self.failures.as_ref().map_or(pause, |(_, since)| {
            self.began.since(*since).max(RECHECK_MIN).max(self.took * 5)
        });
        let quiet_at =
            self.change.map(|(_, since)| (self.updated + self.quiet_time).min(since + WAIT_MAX));
        (self.began + pause.min(recheck).max(PAUSE_MIN)).max(quiet_at.unwrap_or(Time::ZERO))
    }

    pub fn handle_end(&mut self, now: Time, has_failed: bool) {
        if has_failed {
            self.change.get_or_insert((Change::Status, now));
        }
        self.took = now.since(self.began);
    }

    /// `failures` is empty if the round has published none.
    pub fn handle_report(&mut self, failures: &str) {
        if self.failures.as_ref().is_none_or(|(known, _)| known != failures) {
            self.failures = (!failures.is_empty()).then(|| (failures.to_owned(), self.began));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rounds(seconds: u16, at: fn(u16) -> (u16, u16, u16)) -> Vec<u16> {
        rounds_of(1, seconds, at)
    }

    /// The seconds at which rounds begin. `at` gives epoch, updates and request.
    fn rounds_of(length_s: u64, seconds: u16, at: fn(u16) -> (u16, u16, u16)) -> Vec<u16> {
        let mut schedule = Schedule::new(Part::Host);
        let begins = |second: &u16| {
            let now = Time::ZERO + Duration::from_secs((*second).into());
            let (epoch, updates, request) = at(*second);
            let version =
                CibVersion { admin_epoch: 0, epoch: epoch.into(), num_updates: updates.into() };
            schedule.observe(now, version, request.into());
            schedule
                .begin(now)
                .then(|| schedule.handle_end(now + Duration::from_secs(length_s), false))
                .is_some()
        };
        (0..seconds).filter(begins).collect()
    }

    #[test]
    fn a_round_follows_a_change_a_request_and_the_interval() {
        assert_eq!(rounds(500, |_| (0, 0, 0)), [1, 241, 481]);
        assert_eq!(rounds(50, |s| (s / 20, 0, 0)), [1, 21, 41]);
        assert_eq!(rounds(50, |s| (0, 0, (3..9).contains(&s).into())), [1, 3]);
    }

    #[test]
    fn a_failure_is_checked_again_soon_and_then_less_often() {
        let rounds = |failures: fn(u64) -> &'static str| {
            let mut schedule = Schedule::new(Part::Host);
            let begins = |second: &u64| {
                let now = Time::ZERO + Duration::from_secs(*second);
                schedule.begin(now).then(|| schedule.handle_report(failures(*second))).is_some()
            };
            Vec::from_iter((240..740).filter(begins).map(|it| it - 240))
        };
        assert_eq!(rounds(|s| if s == 240 { "ip" } else { "" }), [0, 2, 242, 482]);
        assert_eq!(rounds(|_| "ip"), [0, 2, 4, 8, 16, 32, 64, 128, 256, 496]);
        assert_eq!(rounds(|s| if s < 256 { "db" } else { "db ip" })[4..7], [16, 18, 20]);
    }

    #[test]
    fn long_rounds_are_less_frequent() {
        assert_eq!(rounds_of(2, 1000, |_| (0, 0, 0)), [1, 401, 801]);
        assert_eq!(rounds_of(60, 1000, |_| (0, 0, 0)), [1, 481, 961]);
    }

    #[test]
    fn constant_updates_neither_prevent_rounds_nor_multiply_them() {
        assert_eq!(rounds(200, |s| (0, s, 0)), [30, 90, 150]);
    }
}
