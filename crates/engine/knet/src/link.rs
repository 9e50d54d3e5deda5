//! One link to one peer: its state, latency and MTU.
//!
//! A link comes up after `pong_count` + 1 timely pongs, and goes down when no pong arrives within
//! the timeout. When the link is created or goes down, the timeout is multiplied by ten; the factor
//! then drops by one per second.
//!
//! Source: `spec/knet.md` §3.1–§3.4.

use crate::mtu::Envelope;
use crate::quality::{Evidence, HoldDown, Quality, watch_interval};
use crate::stats::LinkStats;
use base::Time;
use std::net::SocketAddr;
use std::time::Duration;

/// The initial multiplier of the pong timeout.
const BACKOFF: u32 = 10;
/// The multiplier drops by one at this interval.
const BACKOFF_STEP: Duration = Duration::from_secs(1);
/// The longest ping interval of a link that has never been up. The configured interval grows with
/// the number of nodes. In a large cluster, every node would otherwise elect itself DC before its
/// links are up.
const FIRST_INTERVAL_MAX: Duration = Duration::from_secs(1);
/// The peer's pong timeout is longer for ten seconds after a link went down, so an earlier second
/// attempt to take it down would fail.
const MUTE_INTERVAL: Duration = Duration::from_secs(15);

/// The link's heartbeat settings.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Heartbeat {
    /// Time between two pings.
    pub interval: Duration,
    /// Time without a pong after which the link is down.
    pub timeout: Duration,
    /// The number of samples in the mean latency.
    pub precision: u32,
    /// The link comes up after `pong_count` + 1 pongs.
    pub pong_count: u32,
}

impl Default for Heartbeat {
    fn default() -> Heartbeat {
        Heartbeat {
            interval: Duration::from_secs(1),
            timeout: Duration::from_secs(2),
            precision: 2048,
            pong_count: 5,
        }
    }
}

/// The transport protocol of a link.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Carrier {
    /// UDP.
    #[default]
    Udp,
    /// SCTP, which fragments packets itself.
    Sctp,
}

/// The settings of a link.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LinkConfig {
    /// The peer's address.
    pub remote: SocketAddr,
    /// The transport protocol.
    pub carrier: Carrier,
    /// With the passive policy, the link with the highest priority is used.
    pub priority: u8,
    /// The link's heartbeat settings.
    pub heartbeat: Heartbeat,
}

/// A snapshot of a link's state.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LinkStatus {
    /// Packets get through in both directions.
    pub connected: bool,
    /// Maximum payload per packet.
    pub mtu: usize,
    /// The peer's address; `None` for the loopback link.
    pub remote: Option<SocketAddr>,
    /// With the passive policy, the link with the highest priority is used.
    pub priority: u8,
    /// Its counters.
    pub stats: LinkStats,
}

/// The effect of a pong.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Pong {
    /// It does not count: it took too long, or its timestamp is invalid.
    Late,
    /// The link is still down, and has now received this many pongs.
    Counted(u32),
    /// The link came up.
    Up,
    /// The link was already up.
    Refreshed,
}

#[derive(Debug)]
pub(crate) struct Link {
    /// `None` for the loopback link.
    pub(crate) remote: Option<SocketAddr>,
    pub(crate) carrier: Carrier,
    pub(crate) priority: u8,
    pub(crate) heartbeat: Heartbeat,
    pub(crate) connected: bool,
    pub(crate) mtu: usize,
    pub(crate) has_valid_mtu: bool,
    /// When path MTU discovery is due next.
    pub(crate) pmtud_at: Option<Time>,
    /// The packet size found by the last discovery whose larger probes were lost, and whether the
    /// discovery before it had the same result.
    pub(crate) mtu_limit: Option<(usize, bool)>,
    /// The next discovery looks for a fault, so its probes follow each other quickly.
    pub(crate) is_mtu_in_doubt: bool,
    pub(crate) stats: LinkStats,
    pub(crate) quality: Quality,
    pub(crate) hold_down: HoldDown,
    /// When the peer's last ping was answered, and until when its pings are not.
    answered_at: Time,
    mute_until: Option<Time>,
    has_been_up: bool,
    pinged_at: Option<Time>,
    ponged_at: Option<Time>,
    pongs: u32,
    backoff_since: Time,
    /// Mean round trip in microseconds.
    latency: u64,
}

impl Link {
    pub(crate) fn new(now: Time, config: &LinkConfig, envelope: Envelope) -> Link {
        Link {
            remote: Some(config.remote),
            carrier: config.carrier,
            priority: config.priority,
            heartbeat: config.heartbeat,
            connected: false,
            mtu: envelope.initial(config.remote.ip(), config.carrier),
            ..Link::loopback(now)
        }
    }

    pub(crate) fn loopback(now: Time) -> Link {
        Link {
            remote: None,
            carrier: Carrier::default(),
            priority: 0,
            heartbeat: Heartbeat::default(),
            connected: true,
            mtu: crate::wire::MESSAGE_MAX,
            has_valid_mtu: true,
            pmtud_at: None,
            mtu_limit: None,
            is_mtu_in_doubt: false,
            stats: LinkStats::default(),
            quality: Quality::default(),
            hold_down: HoldDown::default(),
            answered_at: Time::ZERO,
            mute_until: None,
            has_been_up: false,
            pinged_at: None,
            ponged_at: None,
            pongs: 0,
            backoff_since: now,
            latency: 0,
        }
    }

    pub(crate) fn status(&self) -> LinkStatus {
        LinkStatus {
            connected: self.connected,
            mtu: self.mtu,
            remote: self.remote,
            priority: self.priority,
            stats: self.stats,
        }
    }

    pub(crate) fn carries_data(&self) -> bool {
        self.connected && self.has_valid_mtu
    }

    pub(crate) fn ping_deadline(&self) -> Option<Time> {
        self.remote?;
        let interval = match self.has_been_up {
            true if self.pinged_at.is_some_and(|at| self.quality.is_watched(at)) => {
                watch_interval(self.heartbeat.interval)
            }
            true => self.heartbeat.interval,
            false => self.heartbeat.interval.min(FIRST_INTERVAL_MAX),
        };
        Some(self.pinged_at.map_or(Time::ZERO, |at| at + interval))
    }

    /// Changes the timers. A shorter timeout starts now, with a ping: the last pong may be as old
    /// as the previous interval.
    pub(crate) fn set_heartbeat(&mut self, now: Time, heartbeat: Heartbeat) {
        if heartbeat.timeout < self.heartbeat.timeout {
            self.ponged_at = self.ponged_at.map(|_| now);
            self.pinged_at = None;
        }
        self.heartbeat = heartbeat;
    }

    /// Whether this link received a pong at least one ping interval after the last one on `other`.
    /// Then only `other` has failed, because a peer that stops or pauses ceases to respond on all
    /// links within one interval. The factor 7/8 allows for jitter.
    pub(crate) fn has_outlived(&self, other: &Link) -> bool {
        let times = self.ponged_at.zip(other.ponged_at);
        times.is_some_and(|(own, last)| own.since(last) >= other.heartbeat.interval * 7 / 8)
    }

    pub(crate) fn pinged(&mut self, now: Time) {
        self.pinged_at = Some(now);
        self.quality.pinged(now);
    }

    /// When the answer to a ping is late.
    pub(crate) fn miss_deadline(&self) -> Option<Time> {
        self.quality.miss_deadline(watch_interval(self.heartbeat.interval))
    }

    pub(crate) fn evidence(&self, now: Time, pause_min: Duration) -> Evidence {
        let mtu_limit = self.mtu_limit.filter(|(_, is_sure)| *is_sure).map(|(size, _)| size);
        let interval = watch_interval(self.heartbeat.interval);
        Evidence { mtu_limit, ..self.quality.evidence(now, interval, pause_min) }
    }

    /// If the link drops large packets, stops answering pings until the peer has taken it down.
    pub(crate) fn mute_if_too_small(&mut self, now: Time) {
        let is_due = self.mute_until.is_none_or(|end| now.since(end) >= MUTE_INTERVAL);
        if is_due && matches!(self.mtu_limit, Some((_, true))) {
            let Heartbeat { timeout, interval, .. } = self.heartbeat;
            self.mute_until = Some(self.answered_at + timeout + interval / 2);
        }
    }

    /// Notes a ping of the peer. Returns whether to answer it.
    pub(crate) fn answers(&mut self, now: Time) -> bool {
        let answers = self.mute_until.is_none_or(|end| now >= end);
        if answers {
            self.answered_at = now;
        }
        answers
    }

    /// If this node has not run for a while, the peer could not answer and gets more time.
    pub(crate) fn excuse_own_pause(&mut self, now: Time) {
        let grace = self.heartbeat.timeout / 4;
        let is_overdue = self.pinged_at.is_some()
            && self.ping_deadline().is_some_and(|at| now.since(at) > grace);
        if let Some(at) = self.ponged_at.as_mut().filter(|_| is_overdue) {
            let late = now.since(*at + (self.heartbeat.timeout - grace));
            *at = *at + late;
        }
    }

    /// The peer has shown that it runs. A link that is down is pinged at once.
    pub(crate) fn hurry(&mut self, now: Time) {
        if self.has_been_up && !self.connected {
            self.quality.watch(now);
            self.pinged_at = None;
        }
    }

    /// The current pong timeout, including the multiplier.
    pub(crate) fn pong_timeout(&self, now: Time) -> Duration {
        self.pong_timeout_with(self.backoff(now))
    }

    fn backoff(&self, now: Time) -> u32 {
        let steps = now.since(self.backoff_since).as_secs() / BACKOFF_STEP.as_secs();
        BACKOFF.saturating_sub(u32::try_from(steps).unwrap_or(u32::MAX)).max(1)
    }

    fn pong_timeout_with(&self, backoff: u32) -> Duration {
        self.heartbeat.timeout.saturating_mul(backoff) + Duration::from_micros(self.latency * 2)
    }

    /// When the link goes down unless a pong arrives. The multiplier drops once per second, so the
    /// timeout expires either under one multiplier or at the instant when the multiplier drops.
    pub(crate) fn pong_deadline(&self) -> Option<Time> {
        let since = self.ponged_at?;
        // Fast path, since this runs for every packet: the multiplier has usually reached 1.
        let least = since + self.pong_timeout_with(1);
        if self.backoff_since + BACKOFF_STEP * (BACKOFF - 1) <= least {
            return Some(least);
        }
        (1..=BACKOFF)
            .map(|backoff| {
                let begins = self.backoff_since + BACKOFF_STEP * (BACKOFF - backoff);
                (since + self.pong_timeout_with(backoff)).max(begins)
            })
            .min()
    }

    pub(crate) fn has_timed_out(&self, now: Time) -> bool {
        self.ponged_at.is_some_and(|at| now.since(at) >= self.pong_timeout(now))
    }

    /// Handles a pong whose ping was sent at `sent`.
    pub(crate) fn pong(&mut self, now: Time, sent: Option<Time>) -> Pong {
        let pong_timeout = self.pong_timeout(now);
        self.ponged_at = Some(now);
        let Some(trip) = sent.filter(|at| *at <= now).map(|at| now.since(at)) else {
            return Pong::Late;
        };
        self.quality.answered(now, sent.unwrap_or(now));
        if trip > self.heartbeat.timeout {
            return Pong::Late;
        }
        self.measure(trip);
        if self.connected {
            Pong::Refreshed
        } else if trip >= pong_timeout {
            Pong::Late
        } else if self.pongs >= self.heartbeat.pong_count {
            (self.connected, self.has_been_up) = (true, true);
            self.stats.up_count = self.stats.up_count.saturating_add(1);
            Pong::Up
        } else {
            self.pongs += 1;
            self.hurry(now);
            Pong::Counted(self.pongs)
        }
    }

    fn measure(&mut self, trip: Duration) {
        let micros = u64::try_from(trip.as_micros()).unwrap_or(u64::MAX).min(u32::MAX.into());
        let stats = &mut self.stats;
        if stats.latency_samples < self.heartbeat.precision.max(1) {
            stats.latency_samples += 1;
        }
        let n = u64::from(stats.latency_samples);
        self.latency = (self.latency * (n - 1) + micros) / n;
        let micros = micros as u32;
        stats.latency_min = if n == 1 { micros } else { stats.latency_min.min(micros) };
        stats.latency_max = stats.latency_max.max(micros);
        stats.latency_ave = u32::try_from(self.latency).unwrap_or(u32::MAX);
    }

    /// Marks the link as down. Returns whether it was up.
    pub(crate) fn down(&mut self, now: Time) -> bool {
        self.pongs = 0;
        self.ponged_at = None;
        self.backoff_since = now;
        self.pmtud_at = None;
        self.mtu_limit = None;
        if self.connected {
            self.stats.down_count = self.stats.down_count.saturating_add(1);
        }
        std::mem::take(&mut self.connected)
    }

    pub(crate) fn latency(&self) -> Duration {
        Duration::from_micros(self.latency)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn link() -> Link {
        let heartbeat = Heartbeat {
            interval: Duration::from_millis(750),
            timeout: Duration::from_millis(1500),
            precision: 2048,
            pong_count: 2,
        };
        let remote = "10.0.0.2:5405".parse().unwrap();
        let config = LinkConfig { remote, carrier: Carrier::Udp, priority: 1, heartbeat };
        Link::new(Time::ZERO, &config, Envelope::default())
    }

    fn ms(millis: u64) -> Time {
        Time::from_millis(millis)
    }

    #[test]
    fn the_third_pong_brings_it_up_and_silence_down() {
        let mut link = link();
        assert_eq!(link.pong(ms(1), Some(ms(0))), Pong::Counted(1));
        assert_eq!(link.pong(ms(751), Some(ms(750))), Pong::Counted(2));
        assert_eq!(link.pong(ms(1501), Some(ms(1500))), Pong::Up);
        assert_eq!(link.pong(ms(12_000), Some(ms(11_999))), Pong::Refreshed);
        assert_eq!((link.stats.latency_ave, link.stats.latency_samples), (1000, 4));
        // Twice the mean latency is added to the timeout.
        assert_eq!(link.pong_deadline(), Some(ms(13_502)));
        assert!(!link.has_timed_out(ms(13_501)) && link.has_timed_out(ms(13_502)));
        assert!(link.down(ms(13_502)));
        assert_eq!((link.stats.up_count, link.stats.down_count), (1, 1));
        assert_eq!(link.pong_deadline(), None);
    }

    #[test]
    fn a_long_ping_interval_applies_only_after_the_link_was_up() {
        let mut link = link();
        link.heartbeat.interval = Duration::from_secs(11);
        for second in 0..3 {
            let now = ms(second * 1000);
            assert_eq!(link.ping_deadline(), Some(now));
            link.pinged(now);
            link.pong(now, Some(now));
        }
        assert_eq!(link.ping_deadline(), Some(ms(13_000)));
        assert!(link.down(ms(3000)));
        assert_eq!(link.ping_deadline(), Some(ms(13_000)));
    }

    #[test]
    fn a_new_link_is_given_more_time() {
        let mut link = link();
        link.pong(ms(0), Some(ms(0)));
        assert_eq!(link.pong_timeout(ms(0)), Duration::from_millis(15_000));
        assert_eq!(link.pong_timeout(ms(3_000)), Duration::from_millis(10_500));
        // For any time of the last pong, the link times out exactly at the deadline.
        for pong_at in (0..20_000).step_by(137).map(ms) {
            link.pong(pong_at, Some(pong_at));
            let deadline = link.pong_deadline().unwrap();
            assert!(link.has_timed_out(deadline), "{deadline:?}");
            let before = Time::from_nanos(deadline.as_nanos() - 1);
            assert!(!link.has_timed_out(before), "{deadline:?}");
        }
    }

    #[test]
    fn a_shorter_timeout_starts_when_it_is_set() {
        let mut link = link();
        link.pinged(ms(20_000));
        link.pong(ms(20_000), Some(ms(20_000)));
        let (interval, timeout) = (Duration::from_millis(250), Duration::from_millis(500));
        link.set_heartbeat(ms(20_700), Heartbeat { interval, timeout, ..link.heartbeat });
        assert_eq!(link.ping_deadline(), Some(Time::ZERO));
        assert_eq!(link.pong_deadline(), Some(ms(21_200)));
    }

    #[test]
    fn late_and_strange_pongs_do_not_count() {
        let mut link = link();
        assert_eq!(link.pong(ms(5_000), Some(ms(0))), Pong::Late);
        assert_eq!(link.pong(ms(5_000), Some(ms(6_000))), Pong::Late);
        assert_eq!(link.pong(ms(5_000), None), Pong::Late);
        assert_eq!(link.stats.latency_samples, 0);
    }
}
