//! Synchronizes startup and shutdown with sbd. When enabled, no daemon starts before sbd's first
//! ping, and pacemakerd does not exit until sbd has seen that shutdown is complete. Without that
//! confirmation, sbd would reset the host.
//!
//! `SBD_SYNC_RESOURCE_STARTUP` enables it. The two programs have different defaults, and pcs does
//! not set the variable. If it is unset, shutdown waits for sbd only if sbd has been pinging.

use std::time::Duration;

use base::Time;

/// With the variable unset, how long after sbd's last ping to wait for another.
const PATIENCE: Duration = Duration::from_secs(30);

#[derive(Debug)]
pub struct Agreement {
    /// `SBD_SYNC_RESOURCE_STARTUP`, if set. Always `Some(false)` when sbd is not running.
    setting: Option<bool>,
    asked: Option<Time>,
    /// sbd has seen that shutdown is complete.
    is_told: bool,
}

impl Agreement {
    /// `setting` is `SBD_SYNC_RESOURCE_STARTUP`.
    pub fn new(sbd_runs: bool, setting: Option<bool>) -> Agreement {
        let setting = if sbd_runs { setting } else { Some(false) };
        Agreement { setting, asked: None, is_told: false }
    }

    /// Whether startup waits for sbd's first ping.
    pub fn waits_for_question(&self) -> bool {
        self.setting == Some(true)
    }

    pub fn on_question(&mut self, now: Time) {
        self.asked = Some(now);
    }

    /// sbd has seen that shutdown is complete.
    pub fn on_told(&mut self) {
        self.is_told = true;
    }

    /// Whether pacemakerd may exit, once all daemons have stopped.
    pub fn may_end(&self, now: Time, sbd_runs: impl Fn() -> bool) -> bool {
        let expects_word = match (self.setting, self.asked) {
            (Some(setting), _) => setting,
            (None, None) => false,
            (None, Some(asked)) => now < asked + PATIENCE,
        };
        self.is_told || !expects_word || !sbd_runs()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> Time {
        Time::ZERO + Duration::from_secs(seconds)
    }

    #[test]
    fn sbd_is_told_that_all_is_stopped() {
        let runs = || true;
        for (sbd, setting, asks, start_waits, end_waits) in [
            (true, Some(true), true, true, true),
            (true, Some(false), true, false, false),
            // With the variable unset, an sbd that pings expects the shutdown confirmation.
            (true, None, true, false, true),
            (true, None, false, false, false),
            (false, Some(true), false, false, false),
        ] {
            let mut agreement = Agreement::new(sbd, setting);
            assert_eq!(agreement.waits_for_question(), start_waits, "{setting:?}");
            if asks {
                agreement.on_question(at(1));
            }
            assert_eq!(!agreement.may_end(at(2), runs), end_waits, "{setting:?}");
            assert!(agreement.may_end(at(2), || false), "sbd is gone");
            agreement.on_told();
            assert!(agreement.may_end(at(2), runs));
        }
    }

    #[test]
    fn an_sbd_that_asks_no_more_does_not_hold_the_stop_up() {
        let mut agreement = Agreement::new(true, None);
        agreement.on_question(at(1));
        assert!(!agreement.may_end(at(30), || true));
        assert!(agreement.may_end(at(31), || true));
    }
}
