//! The turn: the [job](crate::jobs) that lets only one node at a time be out for planned work.

use serde::{Deserialize, Serialize};

use crate::jobs::Job;
use crate::model::Time;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Stage {
    /// An administrator works on the node by hand, without a time limit.
    Drained,
    Draining,
    /// The command of `quorate maintain` runs.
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

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Turn {
    pub node: String,
    pub since: Time,
    pub stage: Stage,
    pub stage_since: Time,
    /// How long each stage may take.
    pub timeout_s: u32,
    /// The node was in standby before its turn, and stays so.
    pub keeps_standby: bool,
    pub replicas: Vec<Replicas>,
}

impl Job for Turn {
    const NAME: &str = "turn";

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
            Stage::Working => "it runs its command",
            Stage::Rebooting { .. } => "it reboots",
            Stage::Returning => "its services and replicas are not healthy yet",
            Stage::Failed { why } => why,
        }
    }

    /// Whether an administrator must act before the next node can start.
    pub fn is_stuck(&self, now: Time) -> bool {
        match self.stage {
            Stage::Drained => false,
            Stage::Failed { .. } => true,
            // After a clock has stepped back, the age is unknown.
            _ => now.s().abs_diff(self.stage_since.s()) > u64::from(self.timeout_s),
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
        let turn = Turn {
            node,
            since,
            stage,
            stage_since: since,
            timeout_s: 60,
            keeps_standby: false,
            replicas: Vec::new(),
        };
        let are_stuck =
            [14_000, 49_990, 50_010, 50_061].map(|now| turn.is_stuck(Time::from_s(now)));
        assert_eq!(are_stuck, [true, false, false, true]);
    }
}
