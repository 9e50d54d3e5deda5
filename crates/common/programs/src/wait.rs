//! Waits for a condition.

use std::ops::ControlFlow::{self, Break, Continue};
use std::time::{Duration, Instant};

/// Repeats `attempt` until it breaks, with `interval` between attempts. The error is the value of
/// the last attempt, which ends at the limit or later. [`Duration::MAX`] means no limit.
pub fn until<T, W>(
    limit: Duration,
    interval: Duration,
    mut attempt: impl FnMut() -> ControlFlow<T, W>,
) -> Result<T, W> {
    let started = Instant::now();
    loop {
        match (attempt(), limit.saturating_sub(started.elapsed())) {
            (Break(value), _) => return Ok(value),
            (Continue(waiting), Duration::ZERO) => return Err(waiting),
            (Continue(_), left) => std::thread::sleep(interval.min(left)),
        }
    }
}

/// Like [`until`], for a plain condition. Returns whether it became true.
pub fn until_true(limit: Duration, interval: Duration, mut holds: impl FnMut() -> bool) -> bool {
    until(limit, interval, || if holds() { Break(()) } else { Continue(()) }).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn count_to_three(limit: Duration, interval: Duration) -> Result<u32, u32> {
        let mut count = 0;
        until(limit, interval, || {
            count += 1;
            if count == 3 { Break(count) } else { Continue(count) }
        })
    }

    #[test]
    fn any_limit_allows_one_attempt_and_shortens_the_interval() {
        assert_eq!(count_to_three(Duration::ZERO, Duration::MAX), Err(1));
        assert_eq!(count_to_three(Duration::MAX, Duration::ZERO), Ok(3));
        assert!(count_to_three(Duration::from_millis(20), Duration::MAX).is_err());
    }
}
