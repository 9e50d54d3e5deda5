//! The quality of one link, from the answers to its pings in the last [`WINDOW`].
//!
//! A link is pinged about once a second. After a missing or late answer it is *watched*: it is
//! pinged twenty times as often, until it has been without fault for a while. Every kronosnet peer
//! answers these pings, so the evidence needs nothing from the other node.

use base::Time;
use std::collections::VecDeque;
use std::time::Duration;

/// How long a fault counts as evidence.
pub const WINDOW: Duration = Duration::from_secs(30);
/// How long a link is watched after a sign of a fault.
const WATCH_TIME: Duration = Duration::from_secs(15);
/// A peer that has not answered for this long is probably off, and is not watched.
const WATCH_SILENCE_MAX: Duration = Duration::from_secs(60);
const WATCH_INTERVAL_MIN: Duration = Duration::from_millis(50);
/// Unanswered pings over this time are an outage instead of lost packets.
const OUTAGE_MIN: Duration = Duration::from_millis(500);
/// A link is slow if all of these latest pings were late.
const SLOW_PINGS: usize = 40;
/// A peer that is heard but has not answered for this long loses the packets in one direction.
const ONE_WAY_MIN: Duration = Duration::from_millis(3500);
/// The usual round trip is measured again after this time, because a route can change for good.
const USUAL_TRIP_LIFETIME: Duration = Duration::from_secs(3600);

/// What the pings of the last [`WINDOW`] show.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Evidence {
    /// The pings outside of outages.
    pub pings: u32,
    /// Those of them that got no answer.
    pub lost: u32,
    /// The series of consecutive lost pings.
    pub gaps: u32,
    /// How often the link carried nothing for a while, and then worked again.
    pub outages: u32,
    /// How often the peer answered a series of pings all at once.
    pub pauses: u32,
    /// The mean round trip, if it is far longer than usual.
    pub delay: Option<Duration>,
    /// The largest packet that arrives, if the path drops larger ones that the interface accepts.
    pub mtu_limit: Option<usize>,
    /// How long the pings have been unanswered.
    pub silent_for: Duration,
    /// The time of the last lost ping, outage, pause or delay.
    pub faulty_at: Option<Time>,
}

impl Evidence {
    /// Whether a link without these faults should be preferred.
    pub fn is_poor(&self) -> bool {
        self.gaps >= 2 || self.outages >= 2 || self.delay.is_some() || self.mtu_limit.is_some()
    }
}

#[derive(Clone, Copy, Debug)]
struct Ping {
    sent: Time,
    trip: Option<Duration>,
}

#[derive(Debug, Default)]
pub(crate) struct Quality {
    /// Oldest first. It stays empty until the peer has answered once.
    pings: VecDeque<Ping>,
    /// The shortest round trip, and since when it is measured.
    usual: Option<(Duration, Time)>,
    answered_at: Time,
    /// The oldest ping whose answer is neither there nor late yet.
    awaited: Option<Time>,
    /// When an answer was last late.
    missed_at: Option<Time>,
    watched_until: Time,
    /// The peer's pings that arrived since its last answer.
    heard: u32,
    heard_at: Time,
}

/// The ping interval of a watched link. It grows with the usual one, and so with the cluster.
pub(crate) fn watch_interval(usual: Duration) -> Duration {
    (usual / 18).max(WATCH_INTERVAL_MIN).min(usual)
}

impl Quality {
    pub(crate) fn watch(&mut self, now: Time) {
        self.watched_until = now + WATCH_TIME;
    }

    pub(crate) fn is_watched(&self, at: Time) -> bool {
        at < self.watched_until
            && self.usual.is_some()
            && at.since(self.answered_at) < WATCH_SILENCE_MAX
    }

    pub(crate) fn pinged(&mut self, now: Time) {
        while self.pings.front().is_some_and(|ping| now.since(ping.sent) > WINDOW) {
            self.pings.pop_front();
        }
        if self.usual.is_some() {
            self.pings.push_back(Ping { sent: now, trip: None });
            self.awaited.get_or_insert(now);
        }
        if self.pings.capacity() > 4 * self.pings.len().max(16) {
            self.pings.shrink_to_fit();
        }
    }

    /// Discards the evidence.
    pub(crate) fn forget(&mut self) {
        *self = Quality { watched_until: self.watched_until, ..Quality::default() };
    }

    /// Pings count only from the first answer on.
    pub(crate) fn is_measured(&self) -> bool {
        self.usual.is_some()
    }

    pub(crate) fn heard(&mut self, now: Time) {
        (self.heard, self.heard_at) = (self.heard.saturating_add(1), now);
    }

    pub(crate) fn answered(&mut self, now: Time, sent: Time) {
        let trip = now.since(sent);
        (self.answered_at, self.heard) = (now, 0);
        self.usual = match self.usual {
            Some((usual, since)) if now.since(since) < USUAL_TRIP_LIFETIME => {
                Some((usual.min(trip), since))
            }
            _ => Some((trip, now)),
        };
        self.awaited.take_if(|awaited| *awaited == sent);
        let at = self.pings.partition_point(|ping| ping.sent < sent);
        let same = self.pings.range_mut(at..).take_while(|ping| ping.sent == sent);
        same.for_each(|ping| ping.trip = Some(trip));
    }

    /// An answer is late after this time. `interval` is that of a watched link.
    fn late_after(&self, interval: Duration) -> Duration {
        self.usual.map_or(Duration::ZERO, |(usual, _)| usual * 2) + interval * 4 / 5
    }

    pub(crate) fn miss_deadline(&self, interval: Duration) -> Option<Time> {
        self.awaited.map(|sent| sent + self.late_after(interval))
    }

    pub(crate) fn missed(&mut self, now: Time) {
        (self.awaited, self.missed_at) = (None, Some(now));
        self.watch(now);
    }

    /// `pause_min` is the shortest pause that counts.
    pub(crate) fn evidence(&self, now: Time, interval: Duration, pause_min: Duration) -> Evidence {
        let mut found = Evidence::default();
        if self.missed_at.is_none_or(|at| now.since(at) > WINDOW) {
            return found;
        }
        let late = self.late_after(interval);
        let all: Vec<Ping> = self.pings.iter().copied().collect();
        let latest = || all.iter().rev().filter_map(|ping| ping.trip).take(SLOW_PINGS);
        // Answers overtake each other on a slow path.
        let overdue = latest().max().unwrap_or_default() * 2 + late;
        let kind = |ping: &Ping| ping.trip.map(|trip| trip > late);
        let mut runs = all.chunk_by(|a, b| kind(a) == kind(b)).peekable();
        while let Some(run @ ([first @ last] | [first, .., last])) = runs.next() {
            let (count, span) = (run.len() as u32, last.sent.since(first.sent));
            let is_open = runs.peek().is_none();
            match first.trip.zip(last.trip) {
                None if is_open => {
                    found.silent_for = now.since(first.sent);
                    // A peer that has died may have sent several pings after its last answer.
                    let is_alive = self.heard >= 3 && self.heard_at.since(first.sent) >= OUTAGE_MIN;
                    if is_alive && found.silent_for >= ONE_WAY_MIN {
                        (found.pings, found.lost) = (count, count);
                        found.gaps += count / 4;
                        found.faulty_at = Some(now);
                    }
                    continue;
                }
                None if span >= OUTAGE_MIN => found.outages += 1,
                None if now.since(last.sent) < overdue => continue,
                None => {
                    (found.pings, found.lost) = (found.pings + count, found.lost + count);
                    found.gaps += 1;
                }
                Some((longest, shortest)) => {
                    found.pings += count;
                    // Its span shows that this node was running meanwhile.
                    let is_pause = longest >= pause_min && span >= pause_min / 2;
                    if !is_pause || is_open || shortest > longest / 4 {
                        continue;
                    }
                    found.pauses += 1;
                }
            }
            found.faulty_at = Some(last.sent);
        }
        let is_slow = latest().filter(|trip| *trip > late).count() == SLOW_PINGS;
        if is_slow && found.pauses == 0 && found.silent_for < overdue {
            found.delay = Some(latest().sum::<Duration>() / SLOW_PINGS as u32);
            found.faulty_at = Some(now);
        }
        found
    }
}

/// Keeps data off a poor link for a time that doubles with each relapse.
#[derive(Debug, Default)]
pub(crate) struct HoldDown {
    pub(crate) is_active: bool,
    until: Time,
    time: Duration,
}

impl HoldDown {
    const FIRST: Duration = Duration::from_secs(30);
    const LONGEST: Duration = Duration::from_secs(600);

    /// Returns whether [`Self::is_active`] has changed.
    pub(crate) fn update(&mut self, now: Time, evidence: &Evidence) -> bool {
        let was_active = self.is_active;
        if evidence.is_poor() {
            if !was_active {
                let is_relapse = now.since(self.until) < Self::LONGEST;
                let longer = if is_relapse { self.time * 2 } else { Duration::ZERO };
                self.time = longer.clamp(Self::FIRST, Self::LONGEST);
            }
            self.until = evidence.faulty_at.unwrap_or(now) + self.time;
        }
        self.is_active = evidence.is_poor() || now < self.until;
        self.is_active != was_active
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const INTERVAL: Duration = Duration::from_millis(50);

    /// Pings for ten seconds. `trip` returns the round trip for the time of a ping, both in ms.
    fn evidence(trip: impl Fn(u64) -> Option<u64>) -> Evidence {
        let mut quality = Quality::default();
        quality.answered(Time::from_millis(1), Time::ZERO);
        for sent in (50..10_000).step_by(50) {
            quality.pinged(Time::from_millis(sent));
            if let Some(trip) = trip(sent) {
                quality.answered(Time::from_millis(sent + trip), Time::from_millis(sent));
            }
        }
        quality.missed(Time::from_millis(9000));
        quality.evidence(Time::from_millis(10_000), INTERVAL, Duration::from_millis(700))
    }

    #[test]
    fn a_silent_peer_loses_packets_only_while_its_own_pings_arrive() {
        let gaps = |last_ping: u64| {
            let mut quality = Quality::default();
            quality.answered(Time::from_millis(1), Time::ZERO);
            (50..=last_ping).step_by(50).for_each(|at| quality.heard(Time::from_millis(at)));
            (900..10_000).step_by(50).for_each(|at| quality.pinged(Time::from_millis(at)));
            quality.missed(Time::from_millis(9000));
            quality.evidence(Time::from_millis(10_000), INTERVAL, Duration::from_millis(700)).gaps
        };
        assert_eq!(gaps(850), 0);
        assert!(gaps(9950) > 8);
    }

    #[test]
    fn each_fault_gives_its_own_evidence() {
        let counts = |it: Evidence| (it.gaps, it.outages, it.pauses, it.delay.is_some());
        assert_eq!(evidence(|_| Some(1)).faulty_at, None);
        let lossy = evidence(|at| (at % 1000 != 0).then_some(1));
        assert_eq!((counts(lossy), lossy.lost, lossy.pings), ((9, 0, 0, false), 9, 199));
        assert_eq!(counts(evidence(|at| (at % 4000 < 2000).then_some(1))), (0, 2, 0, false));
        let paused = evidence(|at| Some(if at % 4000 < 2000 { 1 } else { 4000 - at % 4000 }));
        assert_eq!(counts(paused), (0, 0, 2, false));
        let slow = evidence(|at| Some(if at < 3000 { 1 } else { 100 }));
        assert_eq!((counts(slow), slow.delay), ((0, 0, 0, true), Some(INTERVAL * 2)));
    }

    #[test]
    fn a_dead_peer_is_only_silent() {
        let dead = evidence(|at| (at < 4000).then_some(1));
        assert_eq!((dead.silent_for.as_secs(), dead.faulty_at, dead.is_poor()), (6, None, false));
    }

    #[test]
    fn a_relapse_doubles_the_hold_down() {
        let second = |count: u64| Time::from_millis(count * 1000);
        let mut hold = HoldDown::default();
        for (start, time) in [(1000, 30), (1100, 60), (1200, 120), (5000, 30)] {
            let poor = Evidence { gaps: 2, faulty_at: Some(second(start)), ..Evidence::default() };
            assert!(hold.update(second(start), &poor));
            assert!(!hold.update(second(start + time - 1), &Evidence::default()));
            assert!(hold.update(second(start + time), &Evidence::default()));
        }
    }
}
