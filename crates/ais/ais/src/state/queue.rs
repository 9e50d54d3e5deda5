//! The content of one message queue.

use std::collections::VecDeque;

use crate::error::Error;
use crate::ids::{Call, Stamp};
use crate::limits;
use crate::protocol::queues::{Message, QueueAttributes, QueueStatus, Received, Thresholds};

/// The bytes that a queued message counts towards [`limits::MESSAGE_BYTES`].
pub(super) fn cost(message: &Message) -> u64 {
    (message.data.len() + message.sender.len()) as u64 + limits::OVERHEAD
}

wire! {
    /// The messages of one priority.
    #[derive(Default)]
    struct Area {
        messages: VecDeque<Received>,
        /// The bytes of their data.
        used: u64,
        is_above_threshold: bool,
    }
}

wire! {
    pub(super) struct Queue {
        pub attributes: QueueAttributes,
        thresholds: Thresholds,
        areas: [Area; 4],
        /// When the queue was closed. `None` while it is open.
        pub closed: Option<Stamp>,
        /// Whether its reader gets a notice for each message.
        pub notifies: bool,
        /// The requests that wait for a message, each with the size of its client's buffer.
        pub getters: VecDeque<(Call, u64)>,
    }
}

impl Queue {
    pub fn new(attributes: QueueAttributes) -> Queue {
        Queue {
            attributes,
            thresholds: Thresholds { reached: attributes.sizes, available: attributes.sizes },
            areas: Default::default(),
            closed: None,
            notifies: false,
            getters: VecDeque::new(),
        }
    }

    /// The free bytes for a message's priority. `None` if the message does not fit.
    pub fn room_for(&self, message: &Message) -> Option<u64> {
        let at = usize::from(message.priority);
        let (area, size) = (self.areas.get(at)?, self.attributes.sizes[at]);
        let room = size.saturating_sub(area.used);
        // Limit the number of messages, too: each one costs `OVERHEAD`, so many small ones could
        // use up the total of all queues.
        let count: usize = self.areas.iter().map(|area| area.messages.len()).sum();
        let is_full = count >= limits::QUEUE_MESSAGES || area.messages.len() as u64 >= size;
        (message.data.len() as u64 <= room && !is_full).then_some(room)
    }

    /// Whether a group may select this queue for a message.
    pub fn accepts(&self, message: &Message) -> bool {
        self.room_for(message).is_some()
            && !self.areas[usize::from(message.priority)].is_above_threshold
    }

    /// Adds a message that [fits](Self::room_for).
    pub fn push(&mut self, received: Received) {
        let area = &mut self.areas[usize::from(received.message.priority)];
        area.used += received.message.data.len() as u64;
        area.messages.push_back(received);
        self.compare_thresholds();
    }

    /// All messages, in the order of their delivery.
    pub fn messages(&self) -> impl Iterator<Item = &Message> {
        self.areas.iter().flat_map(|area| &area.messages).map(|received| &received.message)
    }

    pub fn pop(&mut self) -> Option<Received> {
        let area = self.areas.iter_mut().find(|area| !area.messages.is_empty())?;
        let received = area.messages.pop_front()?;
        area.used = area.used.saturating_sub(received.message.data.len() as u64);
        self.compare_thresholds();
        Some(received)
    }

    /// Discards all messages. Returns their cost.
    pub fn clear(&mut self) -> u64 {
        let freed = self.messages().map(cost).sum();
        self.areas = Default::default();
        freed
    }

    pub fn thresholds(&self) -> Thresholds {
        self.thresholds
    }

    pub fn set_thresholds(&mut self, thresholds: Thresholds) -> Result<(), Error> {
        let Thresholds { reached, available } = thresholds;
        let is_valid =
            |at: usize| available[at] <= reached[at] && reached[at] <= self.attributes.sizes[at];
        Error::InvalidParam.when(!(0..4).all(is_valid))?;
        self.thresholds = thresholds;
        self.compare_thresholds();
        Ok(())
    }

    fn compare_thresholds(&mut self) {
        for (at, area) in self.areas.iter_mut().enumerate() {
            if area.used > self.thresholds.reached[at] {
                area.is_above_threshold = true;
            } else if area.used < self.thresholds.available[at] || area.used == 0 {
                area.is_above_threshold = false;
            }
        }
    }

    pub fn status(&self) -> QueueStatus {
        QueueStatus {
            attributes: self.attributes,
            closed: self.closed,
            used: self.areas.each_ref().map(|area| area.used),
            messages: self.areas.each_ref().map(|area| area.messages.len() as u64),
        }
    }
}
