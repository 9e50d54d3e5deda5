//! What a node publishes about its readiness. Nodes of different releases exchange these as JSON.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

/// The result of one check. The worst sorts first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    Fails,
    /// It works, but can do harm.
    Risk,
    /// It works, and may be intended.
    Hint,
    Unchecked,
    Passed,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Note {
    pub verdict: Verdict,
    /// A clause. For [`Verdict::Unchecked`], it says what was not checked.
    pub text: String,
    /// The resource may not need what is missing. So the note counts only if other nodes have that.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_guess: bool,
}

impl Note {
    /// What remains of it if no other node confirms a guess.
    #[must_use]
    pub fn unconfirmed(self) -> Note {
        match (self.is_guess, self.verdict) {
            (true, Verdict::Fails) => {
                Verdict::Unchecked.note(format!("whether this matters: {}", self.text))
            }
            _ => self,
        }
    }
}

impl Verdict {
    pub fn note(self, text: impl Into<String>) -> Note {
        Note { verdict: self, text: text.into(), is_guess: false }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub struct Report<T> {
    /// When the round began, in seconds since 1970.
    pub at: i64,
    /// The request counter at that time.
    pub answers: u64,
    pub found: T,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub struct Host {
    /// When the oldest result of a program was obtained, if an earlier round did that.
    pub programs_at: Option<i64>,
    /// By id, without the checks that have passed.
    pub resources: BTreeMap<String, Vec<Note>>,
    /// The resources that the constraints keep off the node.
    pub banned: BTreeSet<String>,
    /// By resource and path, the digests of the files that must be equal.
    pub files: BTreeMap<String, BTreeMap<String, String>>,
    /// Identifies the key of those digests.
    pub key: String,
    /// What would keep the node from joining after a reboot.
    pub rejoin: Vec<Note>,
    /// The daemons whose executable an update has replaced.
    pub outdated: Vec<String>,
}

/// By device.
pub type Fencing = BTreeMap<String, Device>;

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub struct Device {
    pub asked_at: i64,
    pub targets: BTreeMap<String, Note>,
}
