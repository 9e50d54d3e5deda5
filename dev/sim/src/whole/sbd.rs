//! A model of sbd and its watchdog, as they behave on virtual machines.
//!
//! sbd judges by the local CIB. It resets a node that was healthy once and then has no quorum, but
//! up to 4.3 s later than its timeout, and not at all if quorum returns before. After a clean
//! shutdown of Pacemaker it feeds the watchdog, whatever still runs. While it has its disk, only a
//! request on that disk resets the node.

use std::time::Duration;

use base::Time;
use corosync_conf::timeouts::Timeouts;
use pacemaker::fenced::sbd_check::{Derived, Facts};
use pacemaker_client::sbd::running::{Device, Start};

pub(super) const LATE_MAX_MS: u32 = 4300;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Sight {
    Healthy,
    /// No quorum, or no answer from Pacemaker.
    Unhealthy,
    CleanlyStopped,
    /// sbd itself does not run, so the watchdog expires on time.
    Paused,
}

/// A wrong setting, with which sbd does not reset a node that has lost quorum in time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[cfg_attr(not(test), expect(dead_code, reason = "only scripted runs have defects"))]
pub(super) enum Defect {
    NoDevice,
    /// The device has ten times the timeout.
    SlowDevice,
    IgnoresPacemaker,
}

pub(super) struct Sbd {
    pub defect: Option<Defect>,
    timeout: Duration,
    late: Duration,
    has_disk: bool,
    pub has_request: bool,
    was_healthy: bool,
    ran_at: Time,
    content_at: Time,
}

impl Sbd {
    pub fn new(now: Time, timeout: Duration, late: Duration, has_disk: bool) -> Sbd {
        Sbd {
            defect: None,
            timeout,
            late,
            has_disk,
            has_request: false,
            was_healthy: false,
            ran_at: now,
            content_at: now,
        }
    }

    /// Whether it has seen Pacemaker with quorum, and no clean shutdown since.
    pub fn is_armed(&self) -> bool {
        self.was_healthy
    }

    fn device_timeout(&self) -> Option<Duration> {
        match self.defect {
            Some(Defect::NoDevice) => None,
            Some(Defect::SlowDevice) => Some(self.timeout * 10),
            Some(Defect::IgnoresPacemaker) | None => Some(self.timeout),
        }
    }

    /// What an inspection of the process finds. `engine` has the values of the node's engine.
    pub fn facts(&self, node: &str, engine: Option<Timeouts>) -> Facts {
        let watches_pacemaker = self.defect != Some(Defect::IgnoresPacemaker);
        let device =
            |it: Duration| Device { timeout_s: Some(it.as_secs() as u32), stays_armed: false };
        Facts {
            start: Some(Start { node: node.into(), watches_pacemaker }),
            device: Ok(self.device_timeout().map(device)),
            reads_cib: Some(true),
            derived: engine
                .map(|engine| Derived { watchdog_s: self.timeout.as_secs() as u32, engine }),
        }
    }

    pub fn resets(&mut self, now: Time, sight: Sight) -> bool {
        if sight != Sight::Paused {
            self.ran_at = now;
            self.was_healthy =
                sight == Sight::Healthy || self.was_healthy && sight == Sight::Unhealthy;
            let is_content = self.has_disk || self.defect == Some(Defect::IgnoresPacemaker);
            if is_content || !self.was_healthy || sight == Sight::Healthy {
                self.content_at = now;
            }
        }
        let expires = |timeout| {
            now.since(self.ran_at) >= timeout || now.since(self.content_at) >= timeout + self.late
        };
        (self.has_request && sight != Sight::Paused) || self.device_timeout().is_some_and(expires)
    }
}

#[cfg(test)]
mod tests {
    use super::Sight::*;
    use super::*;

    #[test]
    fn the_second_of_the_reset() {
        for (first, then, has_disk, reset) in [
            (Healthy, Unhealthy, false, Some(14)),
            (Healthy, Paused, true, Some(10)),
            (Healthy, Unhealthy, true, None),
            (Healthy, CleanlyStopped, false, None),
            (Unhealthy, Unhealthy, false, None),
        ] {
            let mut sbd =
                Sbd::new(Time::ZERO, Duration::from_secs(10), Duration::from_secs(4), has_disk);
            assert!(!sbd.resets(Time::ZERO, first));
            assert_eq!((1..60).find(|s| sbd.resets(Time::from_millis(s * 1000), then)), reset);
        }
    }
}
