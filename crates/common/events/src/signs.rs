//! Decides when a node writes its sign of life to the disk. No I/O.
//!
//! After a crash, the last sign shows until when the node ran. The other nodes know that from their
//! last token, unless the node ran on without them, or all nodes went down. So an idle node writes
//! rarely, and one that knows of a lost node or a fencing, or whose engine hangs, writes often.

use std::time::Duration;

use base::Time;

use crate::event::{EventData, Kind, NodeState};
use crate::record::{Record, kind_of};

/// A sign costs the disk about 5 KB.
const IDLE_INTERVAL: Duration = Duration::from_secs(60);
const SHORT_INTERVAL: Duration = Duration::from_secs(1);
/// The short interval lasts this long after the latest trouble. A watchdog has reset a node that was
/// cut off by then, and a fence device has acted.
const TROUBLE: Duration = Duration::from_secs(120);

/// An engine that hangs records no lost token. It is asked every second.
const ENGINE_SILENCE: Duration = Duration::from_secs(2);

/// What an event means for the signs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Urgency {
    Routine,
    /// This node may be cut off or fenced next, also by a device that misses its target.
    Trouble,
}

impl Urgency {
    /// Of an encoded record. Most are not parsed.
    pub fn of(record: &str) -> Urgency {
        let data = || Record::decode(record.as_bytes()).map(|it| it.event.data);
        let is_trouble = match kind_of(record.as_bytes()) {
            Some(Kind::TokenLost | Kind::Paused | Kind::Unresponsive) => true,
            Some(Kind::Node) => data() == Some(EventData::Node { state: NodeState::Lost }),
            Some(Kind::Fencing) => {
                matches!(data(), Some(EventData::Fencing { action, .. }) if action != "on")
            }
            _ => false,
        };
        if is_trouble { Urgency::Trouble } else { Urgency::Routine }
    }
}

#[derive(Debug, Default)]
pub struct Signs {
    /// When the last sign was written, and when the next one is due.
    written: Option<Time>,
    due: Time,
    trouble_until: Time,
    /// When the engine's next answer is overdue.
    engine_due: Option<Time>,
}

impl Signs {
    /// Call for each event that the node stores. No event may be much later than the last sign.
    pub fn handle_input(&mut self, now: Time, urgency: Urgency) {
        if urgency == Urgency::Trouble {
            // The last sign may announce a long interval, and this node may be fenced at once.
            if self.trouble_until <= now + SHORT_INTERVAL {
                self.written = None;
            }
            self.trouble_until = now + TROUBLE;
        }
        self.due = self.due.min(self.written.map_or(now, |at| at + SHORT_INTERVAL));
    }

    pub fn handle_engine_answer(&mut self, now: Time) {
        self.engine_due = Some(now + ENGINE_SILENCE);
    }

    /// If a sign is due, returns the longest time until the next one.
    pub fn handle_timeout(&mut self, now: Time) -> Option<Duration> {
        if self.engine_due.is_some_and(|due| due <= now) {
            self.engine_due = Some(now + ENGINE_SILENCE);
            self.handle_input(now, Urgency::Trouble);
        }
        (self.due <= now).then(|| {
            let interval = if now < self.trouble_until { SHORT_INTERVAL } else { IDLE_INTERVAL };
            (self.written, self.due) = (Some(now), now + interval);
            interval
        })
    }

    pub fn next_deadline(&self) -> Time {
        self.engine_due.map_or(self.due, |it| it.min(self.due))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::event::Event;

    /// The tenth of a second of each sign in an hour, with the seconds that it announces.
    fn signs(events: &[(u64, EventData)]) -> Vec<(u64, u64)> {
        let mut core = Signs::default();
        let step = |tenth: u64| {
            let now = Time::from_millis(tenth * 100);
            for (_, data) in events.iter().filter(|it| it.0 == tenth) {
                let (id, at, node, text) = Default::default();
                let event = Event { id, at, node, text, because: None, data: data.clone() };
                core.handle_input(now, Urgency::of(&Record { event, key: None }.encode().unwrap()));
            }
            Some((tenth, core.handle_timeout(now)?.as_secs()))
        };
        (0..36_000).filter_map(step).collect()
    }

    #[test]
    fn an_idle_node_writes_once_a_minute_and_once_after_routine_events() {
        assert_eq!(signs(&[]).len(), 60);
        let online = || EventData::Node { state: NodeState::Online };
        let all = signs(&[(50, online()), (51, online()), (52, online())]);
        assert_eq!(all[..4], [(0, 60), (50, 60), (60, 60), (660, 60)]);
    }

    #[test]
    fn a_node_whose_engine_hangs_writes_each_second() {
        let (mut core, mut written) = (Signs::default(), Vec::new());
        for second in 0..14 {
            let now = Time::from_millis(second * 1000);
            if second < 10 {
                core.handle_engine_answer(now);
            }
            written.extend(core.handle_timeout(now).map(|it| (second, it.as_secs())));
        }
        assert_eq!(written, [(0, 60), (11, 1), (12, 1), (13, 1)]);
    }

    #[test]
    fn trouble_gets_a_sign_at_once_and_then_each_second_for_two_minutes() {
        let lost = || EventData::TokenLost { after_s: 3.0 };
        let all = signs(&[(2, lost()), (3, lost())]);
        assert_eq!(all[..3], [(0, 60), (2, 1), (12, 1)]);
        assert_eq!(all[121..124], [(1202, 1), (1212, 60), (1812, 60)]);
        assert!(all.windows(2).all(|it| it[1].0 <= it[0].0 + it[0].1 * 10));
    }
}
