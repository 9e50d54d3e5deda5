//! Computes how long to delay the token for clients that cannot keep up with their events.
//!
//! There are three reasons for a delay: a client's queue is so large that it would soon be
//! disconnected; the engines are starving it of CPU time; or it is too busy receiving short
//! messages to send its own. `totem::Srp::set_token_delay` applies the result.

use std::time::Duration;

use base::Time;
use qb::ipc::ConnStats;

/// The delay grows from zero to its maximum between these two queue sizes. The whole ring must slow
/// down, because other nodes send too. (`quorate bench engine udpu:3`, unlimited flood.)
const DELAY_START_BYTES: usize = 16 << 20;
const DELAY_FULL_BYTES: usize = 48 << 20;
/// A client with this many unread events that reads none for `STARVED_AFTER` is probably waiting
/// for a CPU that the engines occupy. The token is then delayed by `STARVED_DELAY`.
/// (`quorate bench engine udpu:8 ordinary`, 64 B: 20 % more messages for two thirds of the CPU
/// time.)
const BEHIND_EVENTS: u32 = 256;
const STARVED_AFTER: Duration = Duration::from_micros(200);
const STARVED_DELAY: Duration = Duration::from_millis(8);
/// A client that reads nothing for this long is busy with other work, not starved.
const BUSY_AFTER: Duration = Duration::from_millis(100);
/// This many events queued outside a client's ring buffer take most of a second to process, during
/// which the client sends nothing. The delay starts here and reaches `BACKLOG_DELAY` at twice as
/// many. (`quorate bench engine udpu:8`, 64 B: without it, some clients send nothing for seconds.)
const BACKLOG_EVENTS: usize = 3500;
const BACKLOG_DELAY: Duration = Duration::from_millis(25);
/// The ring does not wait for a client that has read nothing for this long.
const STUCK_AFTER: Duration = Duration::from_secs(2);
const DELAY_MAX: Duration = Duration::from_millis(500);
/// How often an active delay is recomputed, since the clients may have caught up.
pub(super) const RECHECK_INTERVAL: Duration = Duration::from_millis(1);

/// How a lagging client progresses in reading its events.
#[derive(Debug, Default, Clone, Copy)]
pub(super) struct Progress {
    /// The number of events that the client has read, and when that number last changed.
    taken: u64,
    at: Option<Time>,
    /// The client may not multicast until it has caught up.
    pub(super) is_muted: bool,
}

impl Progress {
    pub(super) fn token_delay(&mut self, now: Time, stats: &ConnStats) -> Duration {
        let taken = stats.events.saturating_sub(u64::from(stats.event_q_length));
        if self.taken != taken {
            (self.taken, self.at) = (taken, None);
        }
        delay_for(stats, now.since(*self.at.get_or_insert(now)))
    }
}

/// Whether a client has enough unread events to be tracked as lagging. Large events never reach
/// this count, and delaying the token would not reduce their CPU cost.
pub(super) fn is_behind(stats: &ConnStats) -> bool {
    stats.event_q_length >= BEHIND_EVENTS
}

/// Whether a client that has read nothing for `idle` is probably waiting for a CPU.
fn is_starved(idle: Duration) -> bool {
    (STARVED_AFTER..BUSY_AFTER).contains(&idle)
}

/// The token delay for a client that has read nothing for `idle`.
fn delay_for(stats: &ConnStats, idle: Duration) -> Duration {
    if idle >= STUCK_AFTER {
        return Duration::ZERO;
    }
    let share = |value: usize, from: usize, full: usize| {
        (value.saturating_sub(from) as f64 / (full - from) as f64).min(1.0)
    };
    let for_bytes =
        DELAY_MAX.mul_f64(share(stats.queued_bytes, DELAY_START_BYTES, DELAY_FULL_BYTES).powi(2));
    let for_number = BACKLOG_DELAY.mul_f64(share(stats.queued, BACKLOG_EVENTS, 2 * BACKLOG_EVENTS));
    let needs_cpu = is_behind(stats) && is_starved(idle);
    for_bytes.max(for_number).max(if needs_cpu { STARVED_DELAY } else { Duration::ZERO })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The delay in milliseconds. `idle` is in microseconds.
    fn token_delay(queued: usize, queued_bytes: usize, event_q_length: u32, idle: u64) -> u128 {
        let stats = ConnStats { queued, queued_bytes, event_q_length, ..ConnStats::default() };
        delay_for(&stats, Duration::from_micros(idle)).as_millis()
    }

    #[test]
    fn the_delay_grows_with_the_queue() {
        let delays = [0, 8, 16, 28, 48, 64].map(|mib| token_delay(10, mib << 20, 20, 0));
        assert_eq!(delays, [0, 0, 0, 70, 500, 500]);
        assert_eq!(token_delay(10, 48 << 20, 20, 2_000_000), 0, "stuck");
    }

    #[test]
    fn a_starved_client_delays_the_token() {
        let idle = [0, 100, 300, 90_000, 200_000, 3_000_000];
        assert_eq!(idle.map(|idle| token_delay(0, 0, 300, idle)), [0, 0, 8, 8, 0, 0]);
        assert_eq!(idle.map(|idle| token_delay(0, 0, 200, idle)), [0; 6], "next to nothing waits");
        let starved = idle.map(|idle| is_starved(Duration::from_micros(idle)));
        assert_eq!(starved, [false, false, true, true, false, false], "independent of the count");
    }

    #[test]
    fn a_backlog_of_short_messages_delays_the_token() {
        assert_eq!(
            [3000, 5250, 50_000].map(|queued| token_delay(queued, 300 * queued, 3000, 0)),
            [0, 12, 25]
        );
    }
}
