//! Measures the delays that the token timeout must cover: silences of the token, its round trips,
//! and pauses of this process. The measurements never affect the protocol.
//!
//! A silence lasts from forwarding the token until it returns, less the time for which the
//! ring's representative may have held it. If the next ring lacks a member, a node has failed, and
//! the silence is not recorded.

use base::Time;
use std::time::Duration;

/// The engine wakes up at least this often, so a pause may be up to this much longer than measured.
const WAKE_INTERVAL: Duration = Duration::from_millis(200);
/// Today and seven full days, so that a maximum covers weekly jobs such as backups.
const DAYS: usize = 8;
const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// What one node has measured.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Delays {
    /// How long the token has rotated in a ring of two or more members.
    pub observed: Duration,
    /// The longest silence of the token in the last week.
    pub silence_max: Duration,
    /// The longest time in the last week for which this process did not run when it was due.
    pub pause_max: Duration,
    /// The mean time of the rotations in which no other member held the token.
    pub round_trip_mean: Duration,
    /// The number of these rotations.
    pub round_trips: u64,
    /// How often the token was lost although no member had failed.
    pub false_losses: u64,
}

/// The largest value of each of the last [`DAYS`] days, as (day number, value).
#[derive(Debug, Default)]
struct WeekMax([(u64, Duration); DAYS]);

impl WeekMax {
    fn note(&mut self, at: Time, value: Duration) {
        let day = at.as_millis() / DAY_MS;
        let slot = &mut self.0[(day % DAYS as u64) as usize];
        *slot = (*slot).max((day, value));
    }

    fn get(&self, now: Time) -> Duration {
        let today = now.as_millis() / DAY_MS;
        let recent = self.0.iter().filter(|(day, _)| today.saturating_sub(*day) < DAYS as u64);
        recent.map(|(_, value)| *value).max().unwrap_or_default()
    }
}

/// The time since this node last received or forwarded the token.
#[derive(Clone, Copy, Debug)]
struct Wait {
    since: Time,
    /// The part of the wait that may be a deliberate hold.
    hold: Duration,
}

impl Wait {
    fn silence(self, now: Time) -> Duration {
        now.since(self.since).saturating_sub(self.hold)
    }
}

#[derive(Debug, Default)]
pub(super) struct DelayRecorder {
    wait: Option<Wait>,
    /// The wait that ended the last ring. The next membership shows whether a node failed.
    lost: Option<Wait>,
    /// The end time and length of the longest recent silence. It moves to `silences` after one
    /// token timeout, unless a link failure is reported first.
    recent: Option<(Time, Duration)>,
    silences: WeekMax,
    pauses: WeekMax,
    woken_at: Option<Time>,
    observed: Duration,
    round_trip_sum: Duration,
    round_trips: u64,
    false_losses: u64,
}

impl DelayRecorder {
    /// The token arrived. This node may hold it for `hold`. `timeout` is the token timeout.
    pub(super) fn token_received(&mut self, now: Time, hold: Duration, timeout: Duration) {
        let Some(wait) = self.wait.replace(Wait { since: now, hold }) else { return };
        self.observed += now.since(wait.since);
        if wait.hold.is_zero() {
            self.round_trip_sum += now.since(wait.since);
            self.round_trips += 1;
        }
        if let Some((at, silence)) = self.recent.take_if(|(at, _)| now.since(*at) > timeout) {
            self.silences.note(at, silence);
        }
        let silence = wait.silence(now);
        if self.recent.is_none_or(|(_, longest)| silence > longest) {
            self.recent = Some((now, silence));
        }
    }

    /// The token was forwarded. Another member may hold it for `hold`.
    pub(super) fn token_forwarded(&mut self, now: Time, hold: Duration) {
        if let Some(held) = self.wait.replace(Wait { since: now, hold }) {
            self.observed += now.since(held.since);
        }
    }

    /// The ring ended. Only the first member to time out has waited for the whole `timeout`; its
    /// join message ends the wait of the others earlier.
    pub(super) fn ring_ended(&mut self, now: Time, timeout: Duration) {
        if let Some(wait) = self.wait.take() {
            self.lost = Some(wait).filter(|wait| wait.silence(now) >= timeout / 2);
        }
    }

    pub(super) fn ring_formed(&mut self, now: Time, has_all_old_members: bool) {
        if let Some(wait) = self.lost.take().filter(|_| has_all_old_members) {
            self.silences.note(now, wait.silence(now));
            self.false_losses += 1;
        }
    }

    /// Discards the current silence and the one that has just ended.
    pub(super) fn link_failed(&mut self) {
        (self.wait, self.lost, self.recent) = (None, None, None);
    }

    pub(super) fn wake_deadline(&self) -> Option<Time> {
        self.woken_at.map(|at| at + WAKE_INTERVAL)
    }

    pub(super) fn woken(&mut self, now: Time, deadline: Time) {
        if let Some(before) = self.woken_at.replace(now) {
            // A deadline in the past only means "at once".
            self.pauses.note(now, now.since(deadline.max(before)));
        }
    }

    pub(super) fn delays(&self, now: Time) -> Delays {
        let recent = self.recent.map_or(Duration::ZERO, |(_, silence)| silence);
        let mean = self.round_trip_sum.as_nanos() / u128::from(self.round_trips.max(1));
        Delays {
            observed: self.observed,
            silence_max: self.silences.get(now).max(recent),
            pause_max: self.pauses.get(now),
            round_trip_mean: Duration::from_nanos(u64::try_from(mean).unwrap_or(u64::MAX)),
            round_trips: self.round_trips,
            false_losses: self.false_losses,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(1);

    fn at(millis: u64) -> Time {
        Time::from_millis(millis)
    }

    #[test]
    fn a_pause_is_the_time_after_the_deadline() {
        let mut recorder = DelayRecorder::default();
        recorder.woken(at(5000), at(0));
        assert_eq!(recorder.wake_deadline(), Some(at(5200)));
        recorder.woken(at(5010), Time::ZERO);
        assert_eq!(recorder.delays(at(5010)).pause_max, Duration::from_millis(10));
        recorder.woken(at(5100), at(5210));
        recorder.woken(at(5900), at(5300));
        assert_eq!(recorder.delays(at(5900)).pause_max, Duration::from_millis(600));
    }

    #[test]
    fn a_maximum_expires_after_a_week() {
        let mut max = WeekMax::default();
        max.note(at(DAY_MS - 1), Duration::from_secs(9));
        max.note(at(3 * DAY_MS), Duration::from_secs(2));
        assert_eq!(max.get(at(8 * DAY_MS - 1)), Duration::from_secs(9));
        assert_eq!(max.get(at(8 * DAY_MS)), Duration::from_secs(2));
        max.note(at(8 * DAY_MS), Duration::from_secs(1));
        assert_eq!(max.get(at(11 * DAY_MS)), Duration::from_secs(1));
    }

    #[test]
    fn a_link_failure_explains_only_a_recent_silence() {
        let mut recorder = DelayRecorder::default();
        let mut rotate = |from, until| {
            recorder.token_forwarded(at(from), Duration::ZERO);
            recorder.token_received(at(until), Duration::ZERO, TIMEOUT);
        };
        rotate(0, 100);
        rotate(1200, 1201);
        rotate(1201, 1900);
        assert_eq!(recorder.delays(at(1900)).silence_max, Duration::from_millis(699));
        recorder.link_failed();
        assert_eq!(recorder.delays(at(1900)).silence_max, Duration::from_millis(100));
    }
}
