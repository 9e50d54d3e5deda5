//! Chooses a token timeout from the engine's measurements. No I/O.

pub use corosync_client::measurements::Measurements;

use corosync_conf::timeouts::Timeouts;

use crate::facts::Facts;

/// The timeout of a new cluster, as with Corosync. It tolerates loaded hosts and virtual machines.
pub const DEFAULT_MS: u32 = 3000;
/// The timeout for a quiet LAN, and the shortest that is recommended.
pub(crate) const LAN_MS: u32 = 1000;
/// The timeouts that `--token` accepts. With a shorter one, the timers that the engine derives from
/// it are too short.
const ACCEPTED_MS: std::ops::RangeInclusive<u32> = 200..=300_000;
/// The longest timeout that is recommended. A delay that needs more is a fault to fix.
const RECOMMENDED_MAX_MS: u32 = 30_000;
/// The timeout must be this many times the longest delay. knet pings every quarter of the timeout
/// and takes a link down after half of it, so a delay of more than a quarter can take links down.
pub(crate) const SAFETY_FACTOR: u64 = 4;
/// Recommendations are rounded up to a multiple of this, so that a slightly longer delay does not
/// change them.
const STEP_MS: u64 = 500;
/// A shorter timeout is recommended only after the token was observed for at least this time.
pub(crate) const OBSERVED_MIN_MS: u64 = 60_000;

/// Settings that override a timer which is otherwise derived from the token timeout.
pub const DERIVED_KEYS: [&str; 5] = [
    "totem.consensus",
    "totem.token_retransmit",
    "totem.hold",
    "totem.interface.knet_ping_interval",
    "totem.interface.knet_ping_timeout",
];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Advice {
    TooFewMeasurements,
    Keep,
    Shorten(u32),
    Raise(u32),
    /// No reasonable timeout covers the longest delay.
    FixDelay,
    /// A link loses or delays packets. A longer timeout would make each stall longer.
    FixLink,
}

impl Advice {
    /// The timeout to change to.
    pub(crate) fn timeout(self) -> Option<u32> {
        match self {
            Advice::Shorten(ms) | Advice::Raise(ms) => Some(ms),
            Advice::TooFewMeasurements | Advice::Keep | Advice::FixDelay | Advice::FixLink => None,
        }
    }
}

/// Parses the value of `--token`.
pub fn parse_timeout(text: &str) -> Result<u32, String> {
    text.parse().ok().filter(|ms| ACCEPTED_MS.contains(ms)).ok_or_else(|| {
        let (min, max) = ACCEPTED_MS.into_inner();
        format!("invalid --token `{text}`: expected milliseconds from {min} to {max}")
    })
}

/// The longest delay that the timeout must cover, at least 1 ms. It includes a rotation over the
/// slowest link, which may be a spare one that has not carried the token yet.
pub(crate) fn longest_delay_ms(measurements: &Measurements, nodes: usize) -> u64 {
    // One hop per node, each half a round trip, converted to milliseconds.
    let rotation = measurements.link_round_trip_us.saturating_mul(nodes as u64) / 2000;
    measurements.silence_max_ms.max(measurements.pause_max_ms).max(rotation).max(1)
}

pub(crate) fn advise(measurements: &Measurements, facts: &Facts) -> Advice {
    // No measurement predicts the next snapshot or migration.
    let least_ms = if facts.is_virtual { DEFAULT_MS } else { LAN_MS };
    let needed = longest_delay_ms(measurements, facts.node_count()).saturating_mul(SAFETY_FACTOR);
    let rounded = needed.div_ceil(STEP_MS).saturating_mul(STEP_MS);
    let recommended = u32::try_from(rounded).unwrap_or(u32::MAX).max(least_ms);
    if measurements.has_bad_link {
        Advice::FixLink
    } else if needed > measurements.timeout_ms {
        if recommended > RECOMMENDED_MAX_MS { Advice::FixDelay } else { Advice::Raise(recommended) }
    } else if measurements.observed_ms < OBSERVED_MIN_MS {
        Advice::TooFewMeasurements
    } else if u64::from(recommended) < measurements.timeout_ms {
        Advice::Shorten(recommended)
    } else {
        Advice::Keep
    }
}

/// Combines the measurements of two nodes, taking the less favourable value of each field.
pub(crate) fn worst(a: Measurements, b: Measurements) -> Measurements {
    Measurements {
        timeout_ms: a.timeout_ms.min(b.timeout_ms),
        has_bad_link: a.has_bad_link || b.has_bad_link,
        consensus_ms: a.consensus_ms.min(b.consensus_ms),
        observed_ms: a.observed_ms.min(b.observed_ms),
        silence_max_ms: a.silence_max_ms.max(b.silence_max_ms),
        pause_max_ms: a.pause_max_ms.max(b.pause_max_ms),
        false_losses: a.false_losses.max(b.false_losses),
        round_trip_mean_us: a.round_trip_mean_us.max(b.round_trip_mean_us),
        round_trips: a.round_trips.min(b.round_trips),
        link_round_trip_us: a.link_round_trip_us.max(b.link_round_trip_us),
        is_real_time: a.is_real_time && b.is_real_time,
        is_memory_locked: a.is_memory_locked && b.is_memory_locked,
    }
}

/// Advice to raise the timeout of `corosync-qdevice`, if it would run out before a membership has
/// formed. `--apply` cannot change it.
pub(crate) fn blocking_limit(facts: &Facts, timeout_ms: u32) -> Option<String> {
    let detection = Timeouts::of_token(timeout_ms).detection;
    let limit =
        facts.timeouts().filter(|_| facts.has_witness() && !facts.is_own_witness)?.witness_sync;
    (limit <= detection).then(|| {
        format!(
            "first raise quorum.device.sync_timeout from {} to more than {} on all nodes",
            seconds(limit),
            seconds(detection)
        )
    })
}

/// The [`DERIVED_KEYS`] that the configuration sets.
pub(crate) fn overridden_keys(facts: &Facts) -> Vec<&'static str> {
    let is_set = |path: &&str| match path.strip_prefix("totem.interface.") {
        Some(name) => {
            (0..8).any(|link| facts.text(&format!("totem.interface.{link}.{name}")).is_some())
        }
        None => facts.text(path).is_some(),
    };
    DERIVED_KEYS.into_iter().filter(is_set).collect()
}

/// Formats milliseconds as `2.2 s`.
pub(crate) fn seconds(ms: impl Into<u64>) -> String {
    let ms = ms.into();
    format!("{}.{} s", ms / 1000, ms % 1000 / 100)
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::checks::tests::{conf, facts};

    /// The measurements of one hour on a LAN.
    pub(crate) fn measurements(timeout_ms: u64, silence_max_ms: u64) -> Measurements {
        Measurements {
            timeout_ms,
            consensus_ms: timeout_ms * 6 / 5,
            observed_ms: 3_600_000,
            silence_max_ms,
            round_trip_mean_us: 400,
            round_trips: 1000,
            link_round_trip_us: 200,
            is_real_time: true,
            is_memory_locked: true,
            ..Measurements::default()
        }
    }

    #[test]
    fn the_timeout_is_four_times_the_longest_delay() {
        let barely_observed = |measurements| Measurements { observed_ms: 59_999, ..measurements };
        for (measurements, nodes, advice) in [
            (measurements(3650, 12), 3, Advice::Shorten(1000)),
            (measurements(22_500, 40), 32, Advice::Shorten(1000)),
            (measurements(3650, 400), 3, Advice::Shorten(2000)),
            (measurements(1000, 250), 3, Advice::Keep),
            (measurements(1200, 260), 3, Advice::Keep),
            (measurements(500, 10), 3, Advice::Keep),
            (measurements(1000, 251), 3, Advice::Raise(1500)),
            (Measurements { pause_max_ms: 700, ..measurements(1000, 5) }, 3, Advice::Raise(3000)),
            (
                Measurements { link_round_trip_us: 100_000, ..measurements(1000, 5) },
                8,
                Advice::Raise(2000),
            ),
            (barely_observed(measurements(3650, 12)), 3, Advice::TooFewMeasurements),
            (barely_observed(measurements(1000, 300)), 3, Advice::Raise(1500)),
            (measurements(1000, 7501), 3, Advice::FixDelay),
            (
                Measurements { link_round_trip_us: u64::MAX, ..measurements(1000, u64::MAX) },
                3,
                Advice::FixDelay,
            ),
        ] {
            assert_eq!(advise(&measurements, &facts(&conf(nodes, ""))), advice, "{measurements:?}");
        }
    }

    #[test]
    fn a_virtual_machine_gets_no_less_than_the_default() {
        let guest = Facts { is_virtual: true, ..facts(&conf(3, "")) };
        assert_eq!(advise(&measurements(3000, 12), &guest), Advice::Keep);
        assert_eq!(advise(&measurements(5000, 12), &guest), Advice::Shorten(3000));
        assert_eq!(advise(&measurements(1000, 300), &guest), Advice::Raise(3000));
    }

    #[test]
    fn only_a_foreign_quorum_device_limits_the_timeout() {
        assert_eq!(blocking_limit(&facts(&conf(3, "")), 30_000), None);
        let device = facts(&conf(2, "quorum {\ndevice {\nmodel: net\n}\n}\n"));
        assert_eq!(blocking_limit(&device, 13_500), None);
        assert!(blocking_limit(&device, 14_000).unwrap().contains("sync_timeout from 30.0 s"));
        assert_eq!(blocking_limit(&Facts { is_own_witness: true, ..device }, 14_000), None);
    }

    #[test]
    fn explicit_timers_are_found() {
        let conf =
            "totem {\nconsensus: 9000\ninterface {\nlinknumber: 1\nknet_ping_timeout: 9\n}\n}\n";
        assert_eq!(
            overridden_keys(&facts(conf)),
            ["totem.consensus", "totem.interface.knet_ping_timeout"]
        );
    }

    #[test]
    fn invalid_timeouts_are_rejected() {
        assert_eq!(parse_timeout("1500"), Ok(1500));
        for text in ["", "1", "1s", "-5", "300001"] {
            assert!(parse_timeout(text).is_err(), "{text}");
        }
    }
}
