//! Decides when to ask a fence device again. Management controllers lock an account after a few
//! rejected logins, and agents report those like a device that is unreachable.

use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Occasion {
    Regular,
    Request,
    /// An administrator has asked for another attempt.
    Retry,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Pace {
    /// Identifies the agent and the parameters of the last attempt.
    settings: u64,
    asked_s: u64,
    failures: u32,
}

impl Pace {
    pub fn is_for(&self, settings: u64) -> bool {
        self.settings == settings
    }

    pub fn is_due(&self, now_s: u64, settings: u64, occasion: Occasion) -> bool {
        let pause_s = match (occasion, self.failures) {
            _ if !self.is_for(settings) => 0,
            (Occasion::Retry, _) | (Occasion::Request, 0) => 0,
            (Occasion::Request, _) | (Occasion::Regular, 1) => 900,
            (Occasion::Regular, _) => 3600,
        };
        now_s.saturating_sub(self.asked_s) >= pause_s
    }

    /// An attempt counts as failed until it has succeeded, because it may be interrupted.
    pub fn begin(&mut self, now_s: u64, settings: u64) {
        let failures = if self.is_for(settings) { self.failures.saturating_add(1) } else { 1 };
        *self = Pace { settings, asked_s: now_s, failures };
    }

    pub fn succeed(&mut self) {
        self.failures = 0;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The minutes in which the device is asked, with a round in every minute.
    fn asked(minutes: u64, occasion: Occasion, works: bool, settings: fn(u64) -> u64) -> Vec<u64> {
        let mut pace = Pace::default();
        let asks = |minute: &u64| {
            let is_due = pace.is_due(minute * 60, settings(*minute), occasion);
            is_due.then(|| pace.begin(minute * 60, settings(*minute)));
            works.then(|| pace.succeed());
            is_due
        };
        (0..minutes).filter(asks).collect()
    }

    #[test]
    fn a_failed_login_is_repeated_soon_only_with_new_settings_or_on_demand() {
        assert_eq!(asked(130, Occasion::Regular, true, |_| 1), [0, 60, 120]);
        assert_eq!(asked(130, Occasion::Regular, false, |_| 1), [0, 15, 75]);
        assert_eq!(asked(40, Occasion::Request, false, |_| 1), [0, 15, 30]);
        assert_eq!(asked(9, Occasion::Regular, false, |minute| 1 + minute / 5), [0, 5]);
        assert_eq!(asked(2, Occasion::Retry, false, |_| 1), [0, 1]);
        assert_eq!(asked(2, Occasion::Request, true, |_| 1), [0, 1]);
    }
}
