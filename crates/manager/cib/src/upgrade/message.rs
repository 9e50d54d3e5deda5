//! The messages that a schema upgrade reports, prefixed with their level. Scripts match them.
//!
//! Source: `spec/cib.md` §11.4; the texts are those that Pacemaker prints.

use std::fmt;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Level {
    /// The cluster's behaviour changes.
    Warning,
    /// A dropped construct had no effect or has a replacement.
    Info,
    /// Only the syntax changes.
    Debug,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Message {
    pub level: Level,
    pub text: String,
}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let level = match self.level {
            Level::Warning => "WARNING",
            Level::Info => "INFO",
            Level::Debug => "DEBUG",
        };
        write!(f, "{level}: {}", self.text)
    }
}

#[derive(Default, Debug)]
pub(super) struct Log(pub(super) Vec<Message>);

impl Log {
    pub(super) fn warn(&mut self, text: String) {
        self.0.push(Message { level: Level::Warning, text });
    }

    pub(super) fn info(&mut self, text: String) {
        self.0.push(Message { level: Level::Info, text });
    }

    pub(super) fn debug(&mut self, text: String) {
        self.0.push(Message { level: Level::Debug, text });
    }
}
