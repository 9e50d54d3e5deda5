//! The record of the turn: the [job](crate::jobs) that lets only one node at a time be out for
//! planned work.
//!
//! Its decisions and steps are in `plans::jobs::turns`. They need the list of problems, and that
//! list reports the turn's node and stage, so the record must be in this lower crate.

use serde::{Deserialize, Serialize};

use crate::jobs::Job;
use crate::model::Time;

/// Release 0.3.0 takes a turn with any other stage for absent.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub enum Stage {
    /// An administrator works on the node by hand, without a time limit.
    #[default]
    Drained,
    Draining,
    /// The command of `quorate maintain` runs, or a job takes the node away.
    Working,
    /// `boot` is the kernel's boot id before the reboot.
    Rebooting {
        boot: String,
    },
    /// The standby has ended, and the node's instances are not healthy yet.
    Returning,
    Failed {
        why: String,
    },
}

/// What a clone had before the work, and must have again.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Replicas {
    pub resource: String,
    pub running: usize,
    /// The nodes with a positive promotion score.
    pub promotable: usize,
}

/// Identifies a process on the turn's node, even if its number is used again.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Process {
    /// The kernel's boot id.
    pub boot: String,
    pub pid: u32,
    /// In clock ticks since the boot.
    pub started: u64,
}

/// How a job of the node service takes a node away.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Absence {
    Restart,
    Removal,
}

/// The command or job that has taken the turn.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub enum Holder {
    /// Release 0.3.0 has written the turn last. Its commands perform their own steps.
    #[default]
    Unknown,
    /// `quorate drain`, whose turn outlasts the command.
    Hand,
    /// `quorate maintain`.
    Command { process: Process, reboots: bool },
    /// A job of the node service. `earlier` is the stage of a turn that it has taken over.
    Job { id: String, absence: Absence, earlier: Option<Stage> },
    /// `quorate service test`, which has a job of its own.
    Test,
}

/// What the work has done to the node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Progress {
    Untouched,
    /// The node may be half updated.
    #[default]
    Begun,
    Succeeded,
}

/// A service that must run elsewhere before the node counts as drained.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Expected {
    pub resource: String,
    pub is_promoted: bool,
}

/// Release 0.3.0 drops the fields that have a default.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Turn {
    pub node: String,
    pub since: Time,
    pub stage: Stage,
    pub stage_since: Time,
    /// How long each stage may take.
    pub timeout_s: u32,
    /// If the node is in standby, the turn has not set that, and does not end it.
    pub keeps_standby: bool,
    pub replicas: Vec<Replicas>,
    #[serde(default)]
    pub holder: Holder,
    #[serde(default)]
    pub progress: Progress,
    #[serde(default)]
    pub expected: Vec<Expected>,
    /// The node's votes, which only release 0.4.0 reads.
    #[serde(default)]
    pub votes: u32,
    /// The work continues although the cluster needs the node.
    #[serde(default)]
    pub is_forced: bool,
    /// When the cluster was last made to connect to the remote node.
    #[serde(default)]
    pub reconnected: Option<Time>,
}

impl Job for Turn {
    const KIND: cib::jobs::Kind = cib::jobs::Kind::Turn;

    fn summary(&self) -> String {
        format!("{} has the turn: {}.", self.node, self.activity())
    }
}

impl Turn {
    /// What the node does, as a clause.
    pub fn activity(&self) -> &str {
        match &self.stage {
            Stage::Drained => "it is drained for work by hand",
            Stage::Draining => "its services are moving away",
            Stage::Working => match (&self.holder, self.progress) {
                (Holder::Job { absence: Absence::Restart, .. }, _) => {
                    "its cluster services restart"
                }
                (Holder::Job { absence: Absence::Removal, .. }, _) => "it is being removed",
                (Holder::Test, _) => "one of its services is being tested",
                (Holder::Command { reboots: true, .. }, Progress::Succeeded) => {
                    "it waits to reboot"
                }
                (_, Progress::Succeeded) => "it has not joined the cluster again",
                _ => "it runs its command",
            },
            Stage::Rebooting { .. } => "it reboots",
            Stage::Returning => "its services and replicas are not healthy yet",
            Stage::Failed { why } => why,
        }
    }

    /// Whether an administrator must act before the next node can start. It trusts the clock of the
    /// node that began the stage, so only reports may use it.
    pub fn is_stuck(&self, now: Time) -> bool {
        // After a clock has stepped back, the age is unknown.
        self.is_stuck_after(now.s().abs_diff(self.stage_since.s()))
    }

    /// Whether the turn is stuck once its stage has lasted this long.
    pub fn is_stuck_after(&self, age_s: u64) -> bool {
        match self.stage {
            Stage::Drained => false,
            Stage::Failed { .. } => true,
            _ => age_s > u64::from(self.timeout_s),
        }
    }

    #[must_use]
    pub fn at(self, stage: Stage, now: Time) -> Turn {
        Turn { stage, stage_since: now, ..self }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_step_of_the_clock_does_not_hide_a_stuck_turn() {
        let (node, since, stage) = ("n1".into(), Time::from_s(50_000), Stage::Working);
        let turn =
            Turn { node, since, stage, stage_since: since, timeout_s: 60, ..Turn::default() };
        let are_stuck =
            [14_000, 49_990, 50_010, 50_061].map(|now| turn.is_stuck(Time::from_s(now)));
        assert_eq!(are_stuck, [true, false, false, true]);
    }
}
