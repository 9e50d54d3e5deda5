//! How long the ring stops at every round for programs that do not keep up with their events.
//!
//! Three things slow it down, each for its own reason: so many bytes wait for a program that it would
//! soon be disconnected; the engines keep the processors from it; or it drowns in short messages and
//! comes to say nothing itself. The ring keeps the stop: `totem::Srp::set_brake`.

use std::time::Duration;

use base::Time;
use qb::ipc::ConnStats;

/// From so many bytes on the whole ring is slowed down for a client, as others send, too; with so many
/// as much as possible. (`quorate bench engine udpu:3`, the flood without a bound.)
const DELAY_START_BYTES: usize = 16 << 20;
const DELAY_FULL_BYTES: usize = 48 << 20;
/// With so many events before it, a client that takes none for a moment is waiting for a processor:
/// the engines have them, each with a token to pass on. The ring then leaves it some time. (`quorate
/// bench engine udpu:8 ordinary`, 64 B: a fifth more messages for two thirds of the processor time.)
const BEHIND_EVENTS: u32 = 256;
const STARVED_AFTER: Duration = Duration::from_micros(200);
const STARVED_DELAY: Duration = Duration::from_millis(8);
/// One that takes none for so long has something else to do.
const BUSY_AFTER: Duration = Duration::from_millis(100);
/// So many events that do not even fit before it are a good part of a second's work, in which it says
/// nothing itself, however short they are: it gets its turn although it is running. The ring waits
/// the longer the more there are, with twice as many for so long. (`quorate bench engine udpu:8`, 64 B:
/// without it some programs send nothing for seconds.)
const BACKLOG_EVENTS: usize = 3500;
const BACKLOG_DELAY: Duration = Duration::from_millis(25);
/// A client that took nothing for so long is not slow but stuck: the ring does not wait for it.
const STUCK_AFTER: Duration = Duration::from_secs(2);
/// The longest the ring is stopped at a time.
const DELAY_MAX: Duration = Duration::from_millis(500);
/// How often the ring's stop is thought over: all may have caught up.
pub(super) const RECHECK_INTERVAL: Duration = Duration::from_millis(1);

/// How far a client that lags has come.
#[derive(Debug, Default, Clone, Copy)]
pub(super) struct Progress {
    /// Events it has taken, and when that number changed.
    taken: u64,
    at: Option<Time>,
    /// It may not multicast.
    pub(super) is_muted: bool,
}

impl Progress {
    /// How long the ring should stop at every round for this client.
    pub(super) fn token_delay(&mut self, now: Time, stats: &ConnStats) -> Duration {
        let taken = stats.events.saturating_sub(u64::from(stats.event_q_length));
        if self.taken != taken {
            (self.taken, self.at) = (taken, None);
        }
        delay_for(stats, now.since(*self.at.get_or_insert(now)))
    }
}

/// Whether so many events lie before a client that the ring looks after it. (Of long ones there is
/// not room for so many: they are work for the processors that no token's rest would spare.)
pub(super) fn is_behind(stats: &ConnStats) -> bool {
    stats.event_q_length >= BEHIND_EVENTS
}

/// Whether a client that has not taken its events for so long is waiting for a processor.
fn is_starved(idle: Duration) -> bool {
    (STARVED_AFTER..BUSY_AFTER).contains(&idle)
}

/// How long the ring stops at every round for a client that has taken nothing for so long.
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

    /// Milliseconds, for what waits and what lies before the client, idle for so many microseconds.
    fn token_delay(queued: usize, queued_bytes: usize, event_q_length: u32, idle: u64) -> u128 {
        let stats = ConnStats { queued, queued_bytes, event_q_length, ..ConnStats::default() };
        delay_for(&stats, Duration::from_micros(idle)).as_millis()
    }

    #[test]
    fn the_delay_grows_with_the_queue() {
        let brakes = [0, 8, 16, 28, 48, 64].map(|mib| token_delay(10, mib << 20, 20, 0));
        assert_eq!(brakes, [0, 0, 0, 70, 500, 500]);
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
