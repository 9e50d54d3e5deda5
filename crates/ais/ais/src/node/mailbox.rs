//! The queue of notices (asynchronous notifications) that one client has not fetched yet. Its size
//! is bounded, so a client that never reads harms only itself.

use std::collections::VecDeque;
use std::sync::Arc;

use crate::ids::Stamp;
use crate::limits;
use crate::protocol::events::Event;
use crate::protocol::{Notice, Reply};

/// An event for one open channel.
pub(super) struct Delivery {
    pub handle: u64,
    pub subscription: u32,
    pub event: Arc<Event>,
}

/// The approximate size of a notice's data.
fn bytes(notice: &Notice) -> usize {
    match notice {
        Notice::Section { name, id, data } => {
            name.len() + id.len() + data.as_ref().map_or(0, |data| data.len())
        }
        Notice::Revision { name, id, .. } => name.len() + id.len(),
        Notice::Members { changes, .. } => changes.len() * limits::NAME_LEN,
        Notice::Group { .. } | Notice::Protection { .. } => crate::wire::encode(notice).len(),
        Notice::Completed { outcome: Ok(Reply::Message(received)), .. } => {
            received.message.data.len()
        }
        _ => 0,
    }
}

#[derive(Default)]
pub(super) struct Mailbox {
    notices: VecDeque<Arc<Notice>>,
    bytes: usize,
    /// Whether a `SectionsMissed` is queued. The client then reads all sections again, so further
    /// `Section` notices are dropped.
    has_gap: bool,
    /// By priority.
    events: [VecDeque<Delivery>; 4],
    /// Set after an overflow. A new event is then queued only in place of a less important one.
    is_dropping_events: bool,
}

impl Mailbox {
    pub fn len(&self) -> usize {
        self.notices.len() + self.count_events()
    }

    fn count_events(&self) -> usize {
        self.events.iter().map(VecDeque::len).sum()
    }

    pub fn is_full(&self) -> bool {
        self.notices.len() >= limits::NOTICES || self.bytes >= limits::NOTICE_BYTES
    }

    pub fn push(&mut self, notice: Arc<Notice>) {
        match &*notice {
            Notice::Section { .. } | Notice::SectionsMissed if self.has_gap => return,
            Notice::Section { .. } if self.is_full() => {
                return self.push(Arc::new(Notice::SectionsMissed));
            }
            Notice::SectionsMissed => self.has_gap = true,
            // These are queued even if the mailbox is full: the client's requests and locks limit
            // their number.
            Notice::Completed { .. } | Notice::LockLost { .. } => {}
            _ if self.is_full() => return,
            _ => {}
        }
        self.bytes += bytes(&notice);
        self.notices.push_back(notice);
    }

    /// Queues an event by the rules for slow readers (`spec/ais.md` §4).
    pub fn push_event(&mut self, now: Stamp, delivery: Delivery) {
        let waiting = self.count_events();
        self.is_dropping_events &= waiting >= limits::QUEUED_EVENTS_RESUME;
        if !self.is_dropping_events && waiting >= limits::QUEUED_EVENTS {
            self.is_dropping_events = true;
            self.report_lost_events(now, delivery.handle, delivery.subscription);
        }
        let priority = usize::from(delivery.event.content.priority).min(self.events.len() - 1);
        let less_important = self.events[priority + 1..].iter_mut().rev();
        if !self.is_dropping_events || { less_important }.find_map(VecDeque::pop_back).is_some() {
            self.events[priority].push_back(delivery);
        }
    }

    /// Queues the event that reports lost events, unless it is already the last one of priority 0
    /// for this handle. Only that event has the serial 0.
    pub fn report_lost_events(&mut self, now: Stamp, handle: u64, subscription: u32) {
        let is_reported = |last: &Delivery| last.handle == handle && last.event.serial == 0;
        if !self.events[0].back().is_some_and(is_reported) {
            let event = Arc::new(Event::lost(now));
            self.events[0].push_back(Delivery { handle, subscription, event });
        }
    }

    pub fn retain_events(&mut self, mut keep: impl FnMut(&mut Delivery) -> bool) {
        self.events.iter_mut().for_each(|queue| queue.retain_mut(&mut keep));
    }

    pub fn retain_notices(&mut self, keep: impl Fn(&Notice) -> bool) {
        self.notices.retain(|notice| {
            let stays = keep(notice);
            self.bytes -= if stays { 0 } else { bytes(notice) };
            stays
        });
    }

    pub fn pop(&mut self) -> Option<Arc<Notice>> {
        if let Some(notice) = self.notices.pop_front() {
            self.bytes -= bytes(&notice);
            self.has_gap &= *notice != Notice::SectionsMissed;
            return Some(notice);
        }
        let Delivery { handle, subscription, event } =
            self.events.iter_mut().find_map(VecDeque::pop_front)?;
        Some(Arc::new(Notice::Event { handle, subscription, event }))
    }
}
