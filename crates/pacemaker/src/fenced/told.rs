//! Tracks fencing results that were sent to a client but may not have been read yet.
//!
//! A controller requests fencing when it loses a node. If fencing caused the loss, that
//! notification may still be in transit. The controller therefore names the last result it has read
//! (`st_heard`), and a later result can satisfy the request. Requests without `st_heard` are not
//! affected.

use std::collections::VecDeque;

/// How many results are kept per client.
const KEPT: usize = 100;

/// The operation ids of the results sent to a client, oldest first.
#[derive(Debug, Default)]
pub(super) struct Told(VecDeque<String>);

impl Told {
    pub(super) fn add(&mut self, operation: &str) {
        if self.0.len() == KEPT {
            self.0.pop_front();
        }
        self.0.push_back(operation.to_owned());
    }

    /// Drops the results up to and including `acknowledged`, and returns the rest.
    pub(super) fn after(&mut self, heard: &str) -> impl Iterator<Item = &str> {
        if let Some(at) = self.0.iter().position(|told| told == heard) {
            self.0.drain(..=at);
        }
        self.0.iter().map(String::as_str)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_told_after_the_last_news_is_unheard() {
        let mut told = Told::default();
        for id in ["1", "2", "3"] {
            told.add(id);
        }
        assert_eq!(told.after("").collect::<Vec<_>>(), ["1", "2", "3"], "nothing yet");
        assert_eq!(told.after("2").collect::<Vec<_>>(), ["3"]);
        assert_eq!(told.after("of another fencer").collect::<Vec<_>>(), ["3"]);
        assert_eq!(told.after("3").count(), 0);
    }
}
