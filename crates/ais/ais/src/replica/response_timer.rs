//! Decides when to exclude daemons that do not respond.
//!
//! While the ring is broken, no daemon can respond. So after half of the timeout this daemon sends
//! a probe message to the group. The second half starts only once the probe has been delivered back
//! to it.

use std::time::Duration;

use base::Time;

use super::message::Message;

/// How long the group waits for a daemon before it continues without it.
pub const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Clone, Copy)]
enum Stage {
    ProbeAt(Time),
    Probing,
    ExcludeAt(Time),
}

/// The wait for the other daemons to confirm the messages up to `position`. With position 0, it is
/// the wait for their statuses after a membership change.
pub(super) struct ResponseTimer {
    pub position: u64,
    stage: Stage,
}

impl ResponseTimer {
    pub fn start(now: Time, position: u64) -> ResponseTimer {
        ResponseTimer { position, stage: Stage::ProbeAt(now + RESPONSE_TIMEOUT / 2) }
    }

    pub fn next_deadline(&self) -> Option<Time> {
        match self.stage {
            Stage::ProbeAt(at) | Stage::ExcludeAt(at) => Some(at),
            Stage::Probing => None,
        }
    }

    /// Returns the message to send.
    pub fn handle_timeout(&mut self, now: Time) -> Option<Message> {
        self.next_deadline().filter(|at| *at <= now)?;
        if let Stage::ProbeAt(_) = self.stage {
            self.stage = Stage::Probing;
            return Some(Message::Probe);
        }
        *self = ResponseTimer::start(now, self.position);
        Some(Message::Exclude { position: self.position })
    }

    pub fn on_probe(&mut self, now: Time) {
        if let Stage::Probing = self.stage {
            self.stage = Stage::ExcludeAt(now + RESPONSE_TIMEOUT / 2);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_daemon_is_excluded_while_the_ring_is_broken() {
        let at = |seconds: u64| Time::from_millis(seconds * 1000);
        let mut timer = ResponseTimer::start(at(0), 7);
        assert_eq!(timer.handle_timeout(at(5)), Some(Message::Probe));
        assert_eq!(timer.handle_timeout(at(60)), None);
        timer.on_probe(at(60));
        assert_eq!(timer.handle_timeout(at(64)), None);
        assert_eq!(timer.handle_timeout(at(65)), Some(Message::Exclude { position: 7 }));
    }
}
