//! Checks that the local clock is synchronised. [`super::peers`] compares clocks between nodes.

use crate::facts::Facts;
use crate::finding::Finding;

const CHECK: &str = "clock";

pub(super) fn check(facts: &Facts) -> Vec<Finding> {
    match facts.clock_synchronised {
        Some(true) => vec![Finding::good(CHECK, "the system clock is synchronised")],
        Some(false) => vec![Finding::warning(
            CHECK,
            "the system clock is not synchronised",
            "run chrony or systemd-timesyncd: date rules, failure timeouts and log timestamps \
             depend on the clock",
        )],
        None => Vec::new(),
    }
}
