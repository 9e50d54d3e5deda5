//! What the engine and the resource manager exchange about a sick node, through cmap.

use serde::{Deserialize, Serialize};

/// The id of the node that the members have agreed to exclude, until it may return.
pub const SUSPECT_KEY: &str = "runtime.quorate.suspect";
/// The local controller's [`Answer`], if it has one.
pub const ANSWER_KEY: &str = "quorate.drain";

/// How far the resource manager has drained a node. Of several answers, the greatest counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Drain {
    /// Nothing runs on the node, and all services run elsewhere.
    Empty,
    Moving,
    /// The node must stay in the ring, or return.
    Needed,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Answer {
    pub node: u32,
    pub drain: Drain,
}

impl Answer {
    /// Reads the value of [`ANSWER_KEY`].
    pub fn parse(text: &str) -> Option<Answer> {
        serde_json::from_str(text).ok()
    }

    /// The value of [`ANSWER_KEY`].
    pub fn format(self) -> String {
        serde_json::to_string(&self).unwrap_or_default()
    }
}
