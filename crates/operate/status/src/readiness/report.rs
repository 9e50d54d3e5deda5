//! What a node publishes about its readiness. Nodes of different releases exchange these as JSON.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use serde::{Deserialize, Serialize};

use super::{Listing, Usage};

const FAILED_TEST: &str = "the failover test has failed there";

/// The result of one check. The worst sorts first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CheckResult {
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
    pub verdict: CheckResult,
    /// A clause. For [`CheckResult::Unchecked`], it says what was not checked.
    pub text: String,
    /// The resource may not need what is missing. So the note counts only if other nodes have that.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_guess: bool,
}

impl Note {
    pub fn of_failed_test(service: &str) -> Note {
        let advice = format!("repair that, then run `quorate service test {service}`");
        CheckResult::Fails.note(format!("{FAILED_TEST}; {advice}"))
    }

    pub(super) fn is_of_failed_test(&self) -> bool {
        self.text.starts_with(FAILED_TEST)
    }

    /// Makes the answer unknown, for something that may keep the resource from working.
    #[must_use]
    pub fn doubt(&self) -> Note {
        CheckResult::Unchecked.note(format!("whether this matters: {}", self.text))
    }

    /// What remains of it if no other node confirms a guess.
    #[must_use]
    pub fn unconfirmed(self) -> Note {
        match (self.is_guess, self.verdict) {
            (true, CheckResult::Fails) => self.doubt(),
            _ => self,
        }
    }
}

impl CheckResult {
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
    /// By resource, the serial number of the last `quorate service push` that has reached the node.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub pushes: BTreeMap<String, u64>,
    /// With the same keys as `files`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub listings: BTreeMap<String, BTreeMap<String, Listing>>,
    /// By resource and path, the digests of its unit's files in `/etc`, unless `files` has them.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub unit_files: BTreeMap<String, BTreeMap<String, String>>,
    /// By resource, for the units that run on the node.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub usage: BTreeMap<String, Usage>,
    /// By the id of a service's check.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub lost_answers: BTreeMap<String, LostAnswer>,
    /// The alerts whose program the node cannot run.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub alerts: Vec<Note>,
    /// Identifies the key of the digests.
    pub key: String,
    /// What would keep the node from joining after a reboot.
    pub rejoin: Vec<Note>,
    /// The daemons whose executable an update has replaced.
    pub outdated: Vec<String>,
    /// By the id of the question.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub surveys: BTreeMap<String, Survey>,
}

/// A service no longer answers this standby at its address.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct LostAnswer {
    /// The node that ran the service then.
    pub server: String,
    pub note: Note,
}

impl Host {
    /// In the keys of `files`, it separates a path from its exclusions.
    pub const WITHOUT: &str = " without ";

    /// Release 0.4.0 reports an exclusion as an invalid path, and its digests include those files.
    pub(super) fn drop_digests_of_own_files(&mut self) {
        let is_exclusion = |it: &Note| it.verdict == CheckResult::Risk && it.text.starts_with("`!");
        for (id, notes) in self.resources.iter_mut().filter(|it| it.1.iter().any(is_exclusion)) {
            self.files.remove(id);
            notes.retain(|it| !is_exclusion(it));
            let text = "whether its files are equal: that node's release cannot exclude files";
            notes.push(CheckResult::Unchecked.note(text));
        }
    }

    /// Identifies how many checks of which resources have failed; `None` if no check has. The texts
    /// do not count, because a program may print another one each time.
    pub fn failures_key(&self) -> Option<u64> {
        let of_resources = self.resources.iter().map(|(id, notes)| (Some(id), notes));
        let failed = of_resources.chain([(None, &self.rejoin)]).flat_map(|(id, notes)| {
            notes.iter().filter(|it| it.verdict == CheckResult::Fails).map(move |_| id)
        });
        let (failed, mut hasher) = (Vec::from_iter(failed), DefaultHasher::new());
        failed.hash(&mut hasher);
        (!failed.is_empty()).then(|| hasher.finish())
    }
}

/// The answer about a service that is not committed yet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub struct Survey {
    /// The report on its members.
    pub found: Host,
    /// Why no node may run it.
    pub refusals: Vec<Note>,
    /// Why this node may start a unit or mount the file system outside the cluster. `found` has the
    /// same notes, but does not count if the node is banned from the service.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub second_copies: Vec<Note>,
    pub units: BTreeMap<String, Unit>,
    /// Whether the node's health check knows `accept_status`. That of 0.4.0 ignores it.
    pub accepts_statuses: bool,
}

/// The flags are unset for a unit that the service has already.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub struct Unit {
    pub is_active: bool,
    pub is_enabled: bool,
    pub limits: UnitLimits,
}

/// systemd's timeouts for a unit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct UnitLimits {
    pub start_s: u32,
    pub stop_s: u32,
    /// The start timeout, if the unit sets one itself.
    pub own_start_s: Option<u32>,
}

impl Default for UnitLimits {
    fn default() -> UnitLimits {
        UnitLimits { start_s: 90, stop_s: 90, own_start_s: None }
    }
}

impl UnitLimits {
    #[must_use]
    pub fn longest(self, other: UnitLimits) -> UnitLimits {
        UnitLimits {
            start_s: self.start_s.max(other.start_s),
            stop_s: self.stop_s.max(other.stop_s),
            own_start_s: self.own_start_s.max(other.own_start_s),
        }
    }
}

/// By device.
pub type Fencing = BTreeMap<String, Device>;

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub struct Device {
    pub asked_at: i64,
    pub targets: BTreeMap<String, Note>,
}
