//! Decides when a daemon that has the data may stop.
//!
//! It announces the stop in a new round, so that daemons which stop together agree on the one that
//! stays: that with the lowest node id. A daemon leaves once all members have the state.

use std::time::Duration;

use super::election::{Statuses, Supplements};
use crate::ids::Process;

/// How long the daemon with the last copy waits for a daemon to start on another node of the ring.
pub(super) const SUCCESSOR_WAIT: Duration = Duration::from_secs(5);

/// The state transfer of a round.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Transfer {
    Running,
    /// Its last piece has this position. It is 0 if all members had the state.
    EndsAt(u64),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    Wait,
    Stop,
    /// No other member keeps the state.
    LastCopy,
}

/// What one quorate round means for a stop of this daemon.
pub(super) struct Handover {
    transfer: Transfer,
    /// The verdict once the transfer is complete.
    verdict: Verdict,
}

impl Handover {
    pub fn new(own: Process, statuses: &Statuses, supplements: &Supplements) -> Handover {
        let is_stopping = |process| supplements.get(process).is_some_and(|it| it.is_stopping);
        let verdict = if !is_stopping(&own) {
            Verdict::Wait
        } else if statuses.keys().any(|other| *other < own || !is_stopping(other)) {
            Verdict::Stop
        } else {
            Verdict::LastCopy
        };
        let version = statuses.get(&own).and_then(|status| status.version);
        let is_needed = statuses.values().any(|status| status.version != version);
        Handover {
            transfer: if is_needed { Transfer::Running } else { Transfer::EndsAt(0) },
            verdict,
        }
    }

    pub fn on_last_piece(&mut self, position: u64) {
        self.transfer = Transfer::EndsAt(position);
    }

    /// `stable` is the position that all members have confirmed.
    pub fn is_transferring(&self, stable: u64) -> bool {
        !matches!(self.transfer, Transfer::EndsAt(position) if position <= stable)
    }

    pub fn verdict(&self, stable: u64) -> Verdict {
        if self.is_transferring(stable) { Verdict::Wait } else { self.verdict }
    }
}
