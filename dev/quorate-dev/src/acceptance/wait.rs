//! How scenarios wait. A verdict must not depend on the speed of the machine, so all waits have one
//! deadline, and only the benchmarks check limits on time.

use std::time::{Duration, Instant};

/// Seconds that any wait may take. It is reached only if a test fails.
pub(super) const DEADLINE: u64 = lab::DEADLINE.as_secs();

/// The deadline in a scenario that has already failed, whose other steps often cannot pass.
pub(super) const DEADLINE_AFTER_FAILURE: u64 = 40;

/// Whether this run is a benchmark: an optimized build, alone on its machine.
pub(super) fn checks_time_limits() -> bool {
    std::env::var_os("QUORATE_TIME_LIMITS").is_some_and(|value| value == "1")
}

/// A command that succeeds if a TCP port is in the state LISTEN. Not every test system has `ss`.
pub(crate) fn listens(port: u16) -> String {
    format!("grep -qs ':{port:04X} .* 0A ' /proc/net/tcp /proc/net/tcp6")
}

/// Polls `done` until it is true. Returns the elapsed time, or `None` at the [`DEADLINE`].
pub(super) fn wait_for(mut done: impl FnMut() -> bool) -> Option<Duration> {
    let begun = Instant::now();
    while !done() {
        if begun.elapsed().as_secs() >= DEADLINE {
            return None;
        }
        // Some callers are a power switch, whose delay counts as downtime.
        std::thread::sleep(Duration::from_millis(100));
    }
    Some(begun.elapsed())
}
