//! Notices a DC that is still a member but does not respond.
//!
//! A change of the CIB may need the DC. If no message of the DC follows, this node pings it. A ping
//! counts as unanswered only when the next one has come back through the group, so a node whose own
//! messages are stuck accuses nobody.

use std::time::Duration;

use base::Time;

const PING_INTERVAL: Duration = Duration::from_secs(10);
/// The DC is reported with the second ping. It is fenced with the seventh: after a minute, when its
/// pacemakerd has had the time to restart a controller that hangs.
const PINGS_TO_REPORT: u32 = 2;
const PINGS_TO_FENCE: u32 = 7;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Step {
    Wait,
    Report,
    Fence,
}

#[derive(Debug, Default)]
pub(super) struct DcWatch {
    /// The DC from which a message is expected.
    dc: Option<String>,
    ping_at: Option<Time>,
    pings: u32,
}

impl DcWatch {
    pub(super) fn expect_message(&mut self, now: Time, dc: &str) {
        if self.dc.is_none() {
            *self =
                DcWatch { dc: Some(dc.to_owned()), ping_at: Some(now + PING_INTERVAL), pings: 0 };
        }
    }

    pub(super) fn dc(&self) -> Option<&str> {
        self.dc.as_deref()
    }

    /// The DC has sent a message, or is not the DC any more. Returns whether it was reported.
    pub(super) fn end(&mut self) -> bool {
        std::mem::take(self).pings >= PINGS_TO_REPORT
    }

    pub(super) fn next_deadline(&self) -> Option<Time> {
        self.ping_at
    }

    pub(super) fn is_ping_due(&mut self, now: Time) -> bool {
        super::timers::due(&mut self.ping_at, now)
    }

    pub(super) fn ping_delivered(&mut self, now: Time) -> Step {
        if self.dc.is_none() || self.ping_at.is_some() {
            return Step::Wait;
        }
        (self.ping_at, self.pings) = (Some(now + PING_INTERVAL), self.pings + 1);
        match self.pings {
            PINGS_TO_REPORT => Step::Report,
            pings if pings % PINGS_TO_FENCE == 0 => Step::Fence,
            _ => Step::Wait,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_delivered_pings_count() {
        let (mut watch, mut now) = (DcWatch::default(), Time::ZERO);
        watch.expect_message(now, "n1");
        let steps: Vec<Step> = (0..7)
            .map(|_| {
                now = watch.next_deadline().unwrap();
                assert!(watch.is_ping_due(now) && watch.next_deadline().is_none());
                watch.ping_delivered(now)
            })
            .collect();
        assert_eq!((steps[1], steps[6], now.as_millis()), (Step::Report, Step::Fence, 70_000));
        assert_eq!(steps.iter().filter(|step| **step == Step::Wait).count(), 5);
        assert!(watch.end());
        assert_eq!(watch.ping_delivered(now), Step::Wait);
    }
}
