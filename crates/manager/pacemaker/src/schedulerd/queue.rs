//! Pending scheduling requests. Only the newest request of each client is kept, because a
//! controller that sends a new CIB would discard the result for the previous one.

use std::collections::VecDeque;

use xml::Element;

/// Requests in order of arrival.
#[derive(Debug, Default)]
pub(super) struct Queue {
    waiting: VecDeque<(u64, Element)>,
    is_working: bool,
}

impl Queue {
    /// Adds a request. Returns true if it replaces an older one from the same client.
    pub(super) fn put(&mut self, client: u64, request: Element) -> bool {
        match self.waiting.iter_mut().find(|(waiting, _)| *waiting == client) {
            Some((_, older)) => {
                *older = request;
                true
            }
            None => {
                self.waiting.push_back((client, request));
                false
            }
        }
    }

    /// Drops the request of a disconnected client.
    pub(super) fn remove_client(&mut self, client: u64) {
        self.waiting.retain(|(waiting, _)| *waiting != client);
    }

    /// The next request; `None` until [`done`](Self::done) is called for the previous one.
    pub(super) fn next(&mut self) -> Option<(u64, Element)> {
        if self.is_working {
            return None;
        }
        let next = self.waiting.pop_front();
        self.is_working = next.is_some();
        next
    }

    pub(super) fn done(&mut self) {
        self.is_working = false;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_newest_document_of_a_client_is_scheduled() {
        let mut queue = Queue::default();
        let request = |name: &str| Element::new(name);
        assert!(!queue.put(1, request("a")));
        assert_eq!(queue.next(), Some((1, request("a"))));
        // These arrive while the first request is being processed.
        assert!(!queue.put(1, request("b")));
        assert!(!queue.put(2, request("x")));
        assert!(queue.put(1, request("c")));
        assert_eq!(queue.next(), None);
        queue.done();
        assert_eq!(queue.next(), Some((1, request("c"))));
        queue.done();
        queue.remove_client(2);
        assert_eq!(queue.next(), None);
    }
}
