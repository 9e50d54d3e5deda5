//! Compares the token timeout with the delays that the engine has measured.

use corosync_conf::timeouts::Timeouts;

use crate::facts::Facts;
use crate::finding::{Kind, Problem};
use crate::token::{self, Advice, Measurements, OBSERVED_MIN_MS, SAFETY_FACTOR, seconds};

pub(crate) const CHECK: Kind = Kind::Token;
const TOLERANT_MS: u64 = token::DEFAULT_MS as u64;
const HOUR_MS: u64 = 3_600_000;

pub(crate) fn check(facts: &Facts) -> Vec<Problem> {
    let Some(engine) = &facts.engine else { return Vec::new() };
    let Some(measurements) = &engine.measurements else {
        let what = "the token timeout was not checked: the running engine measures no delays (it \
                    is Corosync or an earlier release of Quorate)";
        return vec![Problem::note(CHECK, what)];
    };
    let mut found = vec![judge_timeout(facts, measurements)];
    found.extend(scheduling(measurements));
    found.extend(virtualization(facts.is_virtual, measurements.timeout_ms));
    found
}

/// Reports the margin between the timeout in use and the longest delay, and recommends another
/// timeout if necessary.
pub(crate) fn judge_timeout(facts: &Facts, measurements: &Measurements) -> Problem {
    let measured = measured(measurements, facts.node_count());
    match token::advise(measurements, facts) {
        Advice::TooFewMeasurements => Problem::note(
            CHECK,
            format!(
                "too few measurements to judge the timeout of {} ms: the ring has been measured \
                 with two or more nodes for {}, and {} are needed",
                measurements.timeout_ms,
                span(measurements.observed_ms),
                span(OBSERVED_MIN_MS)
            ),
        ),
        // The warning about the virtual machine follows.
        Advice::Keep if virtualization(facts.is_virtual, measurements.timeout_ms).is_some() => {
            Problem::note(CHECK, measured)
        }
        Advice::Keep => Problem::note(CHECK, format!("{measured}; no change is needed")),
        Advice::Shorten(ms) => {
            let what = format!(
                "{measured}; with {ms} ms, a failed node is detected after {} instead of {}",
                seconds(Timeouts::of_token(ms).detection),
                seconds(measurements.timeout_ms.saturating_add(measurements.consensus_ms))
            );
            let first = match measurements.observed_ms < 24 * HOUR_MS {
                true => "wait until the measurements include your busiest hours; then ",
                false => "",
            };
            let advice = format!("{first}{}", how_to_apply(facts, ms));
            Problem { help: advice, ..Problem::note(CHECK, what) }
        }
        Advice::Raise(ms) => {
            let first = token::blocking_limit(facts, ms).map(|limit| format!("{limit}; then "));
            let advice = format!("{}{}", first.unwrap_or_default(), how_to_apply(facts, ms));
            Problem::warning(CHECK, too_short(&measured), advice)
        }
        Advice::FixLink => Problem::warning(
            CHECK,
            "the token timeout was not judged, because a link loses or delays packets",
            "repair the link that `quorate status` names; a longer timeout does not help",
        ),
        Advice::FixDelay => Problem::warning(
            CHECK,
            too_short(&measured),
            "a delay this long is a fault: check for suspended hosts, snapshots and swapping. Then \
             reset the measurements on all nodes with `corosync-cmapctl -C totem`",
        ),
    }
}

fn too_short(measured: &str) -> String {
    format!(
        "{measured}; with a timeout below {SAFETY_FACTOR} times that delay, a working node may be \
         declared lost and fenced"
    )
}

/// Describes the ratio of the timeout to the longest delay. "Silence" is the longest wait for the
/// token, and "pause" the longest time for which the engine was not scheduled.
pub(crate) fn measured(measurements: &Measurements, nodes: usize) -> String {
    let tenths =
        measurements.timeout_ms.saturating_mul(10) / token::longest_delay_ms(measurements, nodes);
    let times = match tenths {
        0..100 => format!("{}.{}", tenths / 10, tenths % 10),
        _ => (tenths / 10).to_string(),
    };
    let round_trip = measurements.round_trip_mean_us.max(measurements.link_round_trip_us);
    let losses = match measurements.false_losses {
        0 => String::new(),
        count => format!(", tokens lost without a node failure: {count}"),
    };
    format!(
        "the timeout of {} ms is {times} times the longest delay in {} (silence while waiting for \
         the token {} ms, pause of the corosync process {} ms, round trip {}.{} ms{losses})",
        measurements.timeout_ms,
        // The maximums cover only the last week.
        span(measurements.observed_ms.min(7 * 24 * HOUR_MS)),
        measurements.silence_max_ms,
        measurements.pause_max_ms,
        round_trip / 1000,
        round_trip % 1000 / 100
    )
}

fn how_to_apply(facts: &Facts, timeout_ms: u32) -> String {
    let removes = match token::overridden_keys(facts).join(", ") {
        keys if keys.is_empty() => keys,
        keys => format!(", and removes {keys}"),
    };
    format!("run `quorate doctor --apply`, which sets {timeout_ms} ms on all nodes{removes}")
}

fn span(ms: u64) -> String {
    match ms / 1000 {
        seconds @ 0..120 => format!("{seconds} s"),
        seconds @ 120..7200 => format!("{} min", seconds / 60),
        seconds => format!("{} h", seconds / 3600),
    }
}

/// Without real-time priority and locked memory, load on the host delays the engine.
pub(crate) fn scheduling(measurements: &Measurements) -> Option<Problem> {
    let (what, advice) = if !measurements.is_real_time {
        (
            "corosync runs without real-time priority, so processor load can delay the token",
            "remove system.sched_rr from corosync.conf, or give corosync's container CAP_SYS_NICE; \
             then restart corosync",
        )
    } else if !measurements.is_memory_locked {
        (
            "corosync's memory is not locked, so a lack of memory can delay the token",
            "give corosync (or its container) the capability CAP_IPC_LOCK, then restart corosync",
        )
    } else {
        return None;
    };
    Some(if measurements.timeout_ms < TOLERANT_MS {
        Problem::warning(CHECK, what, advice)
    } else {
        Problem { help: advice.into(), ..Problem::note(CHECK, what) }
    })
}

/// Warns that a hypervisor can pause a virtual machine for longer than a short timeout.
pub(crate) fn virtualization(is_virtual: bool, timeout_ms: u64) -> Option<Problem> {
    (is_virtual && timeout_ms < TOLERANT_MS).then(|| {
        let what = format!(
            "this host is a virtual machine: snapshots and live migrations can pause it for longer \
             than {timeout_ms} ms, and so get it fenced"
        );
        Problem::warning(CHECK, what, format!("run `quorate doctor --apply --token {TOLERANT_MS}`"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checks::tests::{conf, facts, messages};
    use crate::facts::Engine;
    use crate::token::tests::measurements;

    fn running(measurements: Option<Measurements>) -> Facts {
        Facts { engine: Some(Engine { measurements, ..Engine::default() }), ..facts(&conf(3, "")) }
    }

    #[test]
    fn the_margin_and_the_recommendation_are_reported() {
        let found = check(&running(Some(measurements(3650, 12))));
        assert_eq!(
            messages(&found),
            ["note: the timeout of 3650 ms is 304 times the longest delay in 60 min (silence \
              while waiting for the token 12 ms, pause of the corosync process 0 ms, round \
              trip 0.4 ms); with 1000 ms, a failed node is detected after 2.2 s instead of 8.0 s"]
        );
        assert!(found[0].help.starts_with("wait until"), "{found:?}");
        let slow = running(Some(measurements(1000, 600)));
        let found = check(&slow);
        assert!(messages(&found)[0].starts_with("warning: the timeout of 1000 ms is 1.6 times"));
        assert!(found[0].help.ends_with("sets 2500 ms on all nodes"), "{found:?}");
    }

    #[test]
    fn missing_measurements_are_reported() {
        let barely_observed = Measurements { observed_ms: 5000, ..measurements(3650, 1) };
        assert!(
            messages(&check(&running(Some(barely_observed))))[0].contains("too few measurements")
        );
        assert!(messages(&check(&running(None)))[0].contains("was not checked"));
        assert_eq!(check(&facts(&conf(3, ""))), []);
    }

    #[test]
    fn load_and_virtualization_matter_with_a_short_timeout() {
        let second = |facts: &Facts| messages(&check(facts)).get(1).cloned().unwrap_or_default();
        let normal = |timeout| Measurements { is_real_time: false, ..measurements(timeout, 1) };
        assert!(second(&running(Some(normal(1000)))).starts_with("warning: corosync runs without"));
        assert!(second(&running(Some(normal(3000)))).starts_with("note: corosync runs without"));
        let unlocked = Measurements { is_memory_locked: false, ..measurements(1000, 1) };
        assert!(second(&running(Some(unlocked))).contains("not locked"));
        let guest = |measurements| Facts { is_virtual: true, ..running(Some(measurements)) };
        for delay in [1, 800] {
            let found = second(&guest(measurements(1000, delay)));
            assert!(found.starts_with("warning: this host is a virtual machine"), "{found}");
        }
        assert_eq!(second(&guest(measurements(3000, 1))), "");
    }
}
