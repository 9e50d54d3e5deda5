//! Checks that the local clock is synchronised. [`super::peers`] compares clocks between nodes.

use crate::facts::Facts;
use crate::finding::{Kind, Problem};

const CHECK: Kind = Kind::Clock;

pub(super) fn check(facts: &Facts) -> Vec<Problem> {
    match facts.clock_synchronised {
        Some(true) => vec![Problem::good(CHECK, "the system clock is synchronised")],
        Some(false) => vec![Problem::warning(
            CHECK,
            "the system clock is not synchronised",
            "run chrony or systemd-timesyncd: date rules, failure timeouts and log timestamps \
             depend on the clock",
        )],
        None => Vec::new(),
    }
}
