//! Decides when a sick node leaves the ring, and when it returns.
//!
//! A node that has made the ring lose its token twice in a minute stops its resources and leaves.
//! If it does not, or fails again meanwhile, the others exclude it. That requires that all of them
//! act, because one member that admits the node would break the ring again and again.
//!
//! The guards: one node at a time; only if the rest keeps quorum; not with two nodes; only if the
//! paths between the others are known to be good.

use std::time::Duration;

use base::Time;

use crate::judge::Reports;
use crate::verdict::{State, Symptom, Verdict};

const STALLS_MIN: u32 = 2;
/// How long the paths must be clean before the node returns. It doubles with each exclusion.
const CLEAN_FIRST: Duration = Duration::from_secs(30);
const CLEAN_LONGEST: Duration = Duration::from_secs(600);
/// After this time without an exclusion, the next one counts as the first.
const RELAPSE_TIME: Duration = Duration::from_secs(3600);

pub(crate) struct Facts<'a> {
    pub me: u32,
    pub members: &'a [u32],
    pub reports: &'a Reports,
    pub verdicts: &'a [Verdict],
    pub acts: bool,
    pub is_quorate: bool,
    /// The resource manager runs on this node.
    pub has_resources: bool,
    /// Whether the other members keep quorum without this one.
    pub can_spare: &'a dyn Fn(u32) -> bool,
    /// How long no link to a node has answered.
    pub silent_for: &'a dyn Fn(u32) -> Duration,
    /// Whether a link to a node is without fault now, and this node has not just paused.
    pub is_clean: &'a dyn Fn(u32) -> bool,
    /// A node that is silent for this long has failed.
    pub detection_time: Duration,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
enum Phase {
    #[default]
    Idle,
    Leaving {
        node: u32,
        stalls: u32,
        others: Vec<u32>,
    },
    Excluded {
        node: u32,
        clean_since: Time,
        others: Vec<u32>,
    },
}

#[derive(Debug, Default)]
pub(crate) struct Action {
    phase: Phase,
    clean_time: Duration,
    ended_at: Time,
}

/// A leaving node that is silent for this long is excluded at once.
const LEAVING_SILENCE: Duration = Duration::from_millis(400);

impl Facts<'_> {
    /// Whether all members except `node` act.
    pub fn can_exclude(&self, node: u32) -> bool {
        let acts = |it: &u32| self.reports.get(it).is_some_and(|report| report.acts);
        self.acts
            && self.is_quorate
            && self.others(node).len() >= 2
            && self.others(node).iter().all(acts)
    }

    fn others(&self, node: u32) -> Vec<u32> {
        self.members.iter().copied().filter(|it| *it != node).collect()
    }

    fn must_go(&self, verdict: &Verdict) -> bool {
        let node = verdict.place.node;
        let is_guilty = verdict.stalls >= STALLS_MIN
            && verdict.place.peer.is_none()
            && verdict.symptom != Symptom::Disk;
        // A path between two nodes that do not report may be bad, too.
        let unknown = self.others(node).iter().filter(|it| !self.reports.contains_key(it)).count();
        let may_leave = self.acts
            && self.members.len() >= 3
            && (unknown < 2 || matches!(verdict.symptom, Symptom::Pauses { .. }));
        is_guilty
            && (!self.members.contains(&node) || (self.can_spare)(node))
            && if node == self.me { may_leave } else { self.can_exclude(node) }
    }
}

impl Action {
    /// The node that is leaving or excluded.
    pub fn subject(&self) -> Option<(u32, State)> {
        match self.phase {
            Phase::Idle => None,
            Phase::Leaving { node, .. } => Some((node, State::Leaving)),
            Phase::Excluded { node, .. } => Some((node, State::Excluded)),
        }
    }

    /// `is_settled` is false while the members' reports for a new ring are still arriving.
    pub fn update(&mut self, now: Time, facts: &Facts<'_>, is_settled: bool) {
        if self.phase == Phase::Idle
            && is_settled
            && let Some(verdict) = facts.verdicts.iter().find(|it| facts.must_go(it))
        {
            let (node, stalls) = (verdict.place.node, verdict.stalls);
            self.phase = Phase::Leaving { node, stalls, others: facts.others(node) };
        }
        match &mut self.phase {
            Phase::Idle => {}
            Phase::Leaving { node, stalls, others } => {
                let node = *node;
                let verdict = facts.verdicts.iter().find(|it| it.place.node == node);
                let is_silent = |it: &u32| (facts.silent_for)(*it) >= LEAVING_SILENCE;
                let is_over = match node == facts.me {
                    true => !facts.has_resources || facts.members.len() == 1,
                    false => {
                        is_silent(&node)
                            || !facts.reports.get(&node).is_some_and(|it| it.acts) && is_settled
                    }
                };
                let has_lost_another =
                    facts.members.len() > 1 && facts.others(node).len() < others.len();
                if verdict.is_none() || !facts.acts || has_lost_another {
                    self.phase = Phase::Idle;
                } else if is_over || verdict.is_some_and(|it| it.stalls > *stalls) {
                    let is_relapse = now.since(self.ended_at) < RELAPSE_TIME;
                    let longer = if is_relapse { self.clean_time * 2 } else { Duration::ZERO };
                    self.clean_time = longer.clamp(CLEAN_FIRST, CLEAN_LONGEST);
                    let others = std::mem::take(others);
                    self.phase = Phase::Excluded { node, clean_since: now, others };
                }
            }
            Phase::Excluded { node, clean_since, others } => {
                let (is_clean, is_needed) = if *node == facts.me {
                    // If another node has failed, the rest may lack this node's vote.
                    let has_failed = |it: &u32| (facts.silent_for)(*it) >= facts.detection_time;
                    let answers = |it: &u32| (facts.silent_for)(*it) < LEAVING_SILENCE;
                    let is_needed = others.iter().any(has_failed) && others.iter().any(answers);
                    (others.iter().all(|it| (facts.is_clean)(*it)), is_needed)
                } else {
                    ((facts.is_clean)(*node), is_settled && !facts.can_exclude(*node))
                };
                if !is_clean {
                    *clean_since = now;
                }
                if is_needed || !facts.acts || now.since(*clean_since) >= self.clean_time {
                    (self.phase, self.ended_at) = (Phase::Idle, now);
                }
            }
        }
    }
}
