//! The failure of one attempt to deliver a message.

use std::time::Duration;

/// Why an attempt failed, and whether to make another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Undelivered {
    pub why: String,
    pub retry: Retry,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Retry {
    /// The receiver has rejected the message itself.
    Useless,
    NotBefore(Duration),
}

impl From<String> for Undelivered {
    fn from(why: String) -> Undelivered {
        Undelivered { why, retry: Retry::NotBefore(Duration::ZERO) }
    }
}
