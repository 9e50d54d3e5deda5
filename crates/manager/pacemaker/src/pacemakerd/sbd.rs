//! Synchronizes startup and shutdown with sbd. When enabled, no daemon starts before sbd's first
//! ping, and pacemakerd does not exit until sbd has seen that shutdown is complete. Without that
//! confirmation, sbd would reset the host.
//!
//! `SBD_SYNC_RESOURCE_STARTUP` enables it. sbd and Pacemaker have different defaults for this
//! variable, and pcs does not set it. So if it is unset, startup does not wait, and shutdown waits
//! only while sbd's last ping is more recent than `PING_TIMEOUT`.

use std::time::Duration;

use base::Time;

/// With `SBD_SYNC_RESOURCE_STARTUP` unset, how long after sbd's last ping to wait for another.
const PING_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Debug)]
pub struct SbdSync {
    /// `SBD_SYNC_RESOURCE_STARTUP`, if set. Always `Some(false)` when sbd is not running.
    setting: Option<bool>,
    last_ping: Option<Time>,
    /// sbd has seen that shutdown is complete.
    shutdown_seen: bool,
}

impl SbdSync {
    /// `setting` is `SBD_SYNC_RESOURCE_STARTUP`.
    pub fn new(sbd_runs: bool, setting: Option<bool>) -> SbdSync {
        let setting = if sbd_runs { setting } else { Some(false) };
        SbdSync { setting, last_ping: None, shutdown_seen: false }
    }

    /// Whether startup waits for sbd's first ping.
    pub fn waits_for_ping(&self) -> bool {
        self.setting == Some(true)
    }

    pub fn on_ping(&mut self, now: Time) {
        self.last_ping = Some(now);
    }

    /// sbd has seen that shutdown is complete.
    pub fn on_shutdown_seen(&mut self) {
        self.shutdown_seen = true;
    }

    /// Whether pacemakerd may exit, once all daemons have stopped.
    pub fn may_exit(&self, now: Time, sbd_runs: impl Fn() -> bool) -> bool {
        let expects_confirmation = match (self.setting, self.last_ping) {
            (Some(setting), _) => setting,
            (None, None) => false,
            (None, Some(last_ping)) => now < last_ping + PING_TIMEOUT,
        };
        self.shutdown_seen || !expects_confirmation || !sbd_runs()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> Time {
        Time::ZERO + Duration::from_secs(seconds)
    }

    #[test]
    fn exit_waits_until_sbd_has_seen_the_shutdown() {
        let runs = || true;
        for (sbd, setting, pings, start_waits, exit_waits) in [
            (true, Some(true), true, true, true),
            (true, Some(false), true, false, false),
            // With the variable unset, an sbd that pings expects the shutdown confirmation.
            (true, None, true, false, true),
            (true, None, false, false, false),
            (false, Some(true), false, false, false),
        ] {
            let mut sync = SbdSync::new(sbd, setting);
            assert_eq!(sync.waits_for_ping(), start_waits, "{setting:?}");
            if pings {
                sync.on_ping(at(1));
            }
            assert_eq!(!sync.may_exit(at(2), runs), exit_waits, "{setting:?}");
            assert!(sync.may_exit(at(2), || false), "sbd is gone");
            sync.on_shutdown_seen();
            assert!(sync.may_exit(at(2), runs));
        }
    }

    #[test]
    fn exit_proceeds_when_sbd_stops_pinging() {
        let mut sync = SbdSync::new(true, None);
        sync.on_ping(at(1));
        assert!(!sync.may_exit(at(30), || true));
        assert!(sync.may_exit(at(31), || true));
    }
}
