//! Tracks fencing results that were sent to a client but may not have been read yet.
//!
//! A controller requests fencing when it loses a node. If fencing caused the loss, that
//! notification may still be in transit. The controller therefore names the last result it has read
//! (`st_heard`), and a later result can satisfy the request. Requests without `st_heard` are not
//! affected.

use std::collections::VecDeque;

/// How many results are kept per client.
const RESULTS_MAX: usize = 100;

/// The operation ids of the results sent to a client, oldest first.
#[derive(Debug, Default)]
pub(super) struct UnacknowledgedResults(VecDeque<String>);

impl UnacknowledgedResults {
    pub(super) fn add(&mut self, operation: &str) {
        if self.0.len() == RESULTS_MAX {
            self.0.pop_front();
        }
        self.0.push_back(operation.to_owned());
    }

    /// Drops the results up to and including `acknowledged`, and returns the rest.
    pub(super) fn after(&mut self, acknowledged: &str) -> impl Iterator<Item = &str> {
        if let Some(at) = self.0.iter().position(|sent| sent == acknowledged) {
            self.0.drain(..=at);
        }
        self.0.iter().map(String::as_str)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_after_the_acknowledged_one_remain() {
        let mut sent = UnacknowledgedResults::default();
        for id in ["1", "2", "3"] {
            sent.add(id);
        }
        assert_eq!(sent.after("").collect::<Vec<_>>(), ["1", "2", "3"], "nothing yet");
        assert_eq!(sent.after("2").collect::<Vec<_>>(), ["3"]);
        assert_eq!(sent.after("of another fencer").collect::<Vec<_>>(), ["3"]);
        assert_eq!(sent.after("3").count(), 0);
    }
}
