//! Tracks the timeouts of asynchronous calls to the fencer.
//!
//! The fencer answers every command, but may exit before it does. Only the fencer can compute how
//! long a target's devices need, and it sends that as a timeout update. Such an update extends the
//! timeout that the client requested.
//!
//! Source: `spec/remote-and-fencing.md` §10.5, `spec/pacemaker-ipc.md` §9.5.

use std::collections::BTreeMap;
use std::time::Duration;

use base::Time;
use xml::Element;

/// Added to every timeout to allow for delivery of the reply.
const GRACE: Duration = Duration::from_secs(60);

/// The deadlines of outstanding calls.
#[derive(Debug, Default)]
pub struct CallTimeouts {
    calls: BTreeMap<u32, Time>,
}

impl CallTimeouts {
    /// Records a call with a timeout of `seconds`.
    pub fn sent(&mut self, now: Time, call: u32, seconds: u32) {
        self.calls.insert(call, now + Duration::from_secs(seconds.into()) + GRACE);
    }

    /// Handles a reply or a timeout update from the fencer.
    pub fn handle_event(&mut self, now: Time, event: &Element) {
        let number = |name: &str| event.get(name).and_then(|text| text.parse::<u32>().ok());
        let Some(call) = number("st_callid") else { return };
        if event.get("t") != Some("st-async-timeout-value") {
            if event.get("t") != Some("st_notify") {
                self.calls.remove(&call);
            }
            return;
        }
        if let (Some(until), Some(seconds)) = (self.calls.get_mut(&call), number("st_timeout")) {
            *until = (*until).max(now + Duration::from_secs(seconds.into()) + GRACE);
        }
    }

    /// Removes and returns the calls that have timed out.
    pub fn given_up(&mut self, now: Time) -> Vec<u32> {
        let over = self.calls.iter().filter(|(_, until)| **until <= now).map(|(call, _)| *call);
        let over: Vec<u32> = over.collect();
        for call in &over {
            self.calls.remove(call);
        }
        over
    }

    /// When the next call times out.
    pub fn next_deadline(&self) -> Option<Time> {
        self.calls.values().copied().min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> Time {
        Time::from_millis(seconds * 1000)
    }

    #[test]
    fn timeout_updates_extend_the_deadline() {
        let mut timeouts = CallTimeouts::default();
        timeouts.sent(at(0), 7, 60);
        timeouts.sent(at(0), 8, 60);
        let update = xml::parse(
            "<st-async-timeout-value t='st-async-timeout-value' st_callid='7' st_timeout='360'/>",
        )
        .unwrap();
        timeouts.handle_event(at(1), &update);
        assert_eq!(timeouts.given_up(at(119)), []);
        assert_eq!(timeouts.given_up(at(120)), [8], "this call got no timeout update");
        assert_eq!(timeouts.next_deadline(), Some(at(421)));
        let answer = xml::parse("<st-reply t='stonith-ng' st_callid='7' op-status='0'/>").unwrap();
        timeouts.handle_event(at(200), &answer);
        assert_eq!(timeouts.next_deadline(), None);
    }

    #[test]
    fn timeout_updates_never_shorten_the_deadline() {
        let mut timeouts = CallTimeouts::default();
        timeouts.sent(at(0), 7, 60);
        for text in [
            "<e t='st-async-timeout-value' st_callid='7' st_timeout='1'/>",
            "<e t='st-async-timeout-value' st_callid='7' st_timeout='-5'/>",
            "<e t='st-async-timeout-value' st_callid='9' st_timeout='1'/>",
            "<e t='st_notify' st_callid='7'/>",
            "<e/>",
        ] {
            timeouts.handle_event(at(2), &xml::parse(text).unwrap());
        }
        assert_eq!(timeouts.next_deadline(), Some(at(120)));
    }
}
