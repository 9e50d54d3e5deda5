//! A change on trial: the job that reverts it if a service stops running against the plan.

mod begin;
mod judge;
mod scope;
mod stopping;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use cib::merge;
use serde::{Deserialize, Serialize};
use status::jobs::Job;
use status::model::Time;
use xml::Element;

use self::judge::Judge;
use self::scope::{Run, Scope};
use self::stopping::Preparation;
use crate::error::{Error, ErrorKind, Result};
use crate::jobs::deferred::Next;
use crate::jobs::snapshot::Count;
use crate::jobs::stops::Stops;
use crate::jobs::{OVERDUE_S, QUIET, Step, Watch, after};
use crate::{ClusterSnapshot, Effect, NotRunning, Proposal, pairs};

/// An agent may need a few monitors before it allows a promotion.
const PROMOTION_WAIT: Duration = Duration::from_secs(30);
/// A cleanup is sent again if its sender was lost, but not without end.
const CLEANUPS_MAX: u32 = 3;
/// How long the services get to start again after their failures were cleared.
const RESTART_WAIT: Duration = Duration::from_secs(3);
/// How long the nodes may need to take over a step, in each of the [`STAGES`].
const TAKEOVER_S: u32 = 30;
const STAGES: u32 = 3;

pub const REPLACED: &str = "A later change of the same objects has replaced this one on trial.";

/// How long a trial lasts.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Limits {
    /// The change is kept once the cluster has been idle for this time.
    pub settle_s: u32,
    /// The change is judged after this time, even if the cluster is not idle.
    pub timeout_s: u32,
    /// Extends `settle_s` until a monitor has checked each affected service.
    #[serde(skip)]
    pub covers_monitors: bool,
}

impl Default for Limits {
    fn default() -> Limits {
        Limits { settle_s: 5, timeout_s: 600, covers_monitors: true }
    }
}

/// Releases up to 0.4.0 cannot read the stages that wait for stops, and so leave them alone.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum Stage {
    /// The change is not committed yet, because it deletes running resources.
    Preparing(Box<Preparation>),
    /// The new resources of a service stay stopped until no copy of its units runs.
    Holding(Stops),
    Checking,
    /// The revert is decided, and deletes resources that may run.
    Reverting(Stops),
    Reverted,
    /// The failures that the change caused are cleared, too.
    Cleared,
}

/// Release 0.3.0 must be able to read this, and writes it without the fields that have a default.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Trial {
    stage: Stage,
    limits: Limits,
    deadline: Time,
    /// What ran before the change, and should still run according to the plan.
    expected: Vec<Count>,
    /// The resource, node and fail count of each earlier failure.
    failures: Vec<(String, String, i32)>,
    /// The changed objects, as XML. The change journal would not restore a password.
    before: String,
    after: String,
    /// Why the change was reverted.
    lost: Vec<NotRunning>,
    /// Without it, all services count as affected.
    #[serde(default)]
    scope: Option<Scope>,
    /// The failures that a reverted or replaced change has caused.
    #[serde(default)]
    to_clear: BTreeSet<Run>,
    /// How often their cleanup was requested.
    #[serde(default)]
    cleanups: u32,
    /// Whether it has replaced another trial.
    #[serde(default)]
    is_correction: bool,
    /// Whether its time was up once, before a service had started.
    #[serde(default)]
    is_extended: bool,
    /// The new resources. Release 0.4.0 stops them before its revert.
    #[serde(default)]
    added: Vec<String>,
    /// Release 0.4.0 has decided on the revert, and has disabled those.
    #[serde(default)]
    stopping: bool,
}

impl Job for Trial {
    const KIND: cib::jobs::Kind = cib::jobs::Kind::Trial;
    // The tools of all releases mask a value whose name begins with `passw`.
    const ATTRIBUTE: &str = "password_state";

    fn stuck_at(&self) -> Option<Time> {
        Some(after(self.stops().map_or(self.deadline, |it| it.deadline), OVERDUE_S))
    }

    fn adopted(&self) -> &[String] {
        match &self.stage {
            Stage::Holding(stops) | Stage::Reverting(stops) => &stops.resources,
            _ => &[],
        }
    }

    fn summary(&self) -> String {
        let reasons =
            self.lost.iter().map(|it| format!(" {} did not run. {}", it.resource, it.why));
        match &self.stage {
            Stage::Preparing(it) => it.change.summary(),
            Stage::Holding(_) => "The service starts once no copy of its units runs.".into(),
            _ if self.stops().is_some() => "The change is being reverted.".into(),
            Stage::Checking => "The change is on trial.".into(),
            _ => format!("The change was reverted.{}", String::from_iter(reasons)),
        }
    }
}

/// How a trial has ended. The lists name the services that the change stopped.
#[derive(Clone, Debug, PartialEq)]
pub enum TrialOutcome {
    Kept,
    /// `lost` caused the revert, and `still_lost` do not run after it either.
    Reverted {
        lost: Vec<NotRunning>,
        still_lost: Vec<NotRunning>,
    },
    /// A later change of the same settings prevented the revert.
    NotReverted(Vec<NotRunning>),
    /// The trial of a correction continues this one.
    Replaced,
    /// The change was not made, for the reason in these sentences.
    Abandoned(String),
}

impl Trial {
    pub fn next(&self, snapshot: &ClusterSnapshot) -> Step {
        // A partition without quorum knows nothing about the services.
        if !snapshot.can_decide() {
            return Step::Wait(snapshot.activity());
        }
        if let Some(stops) = self.stops() {
            return self.after_stops(snapshot, &stops);
        }
        let judge = Judge::new(self, snapshot);
        let is_late = snapshot.has_passed(self.deadline, self.limits.timeout_s);
        let settle = Duration::from_secs(self.limits.settle_s.into()).max(QUIET);
        // The cluster may have been idle before this stage, and a quick restart can pass unobserved.
        let age = snapshot.age_before(self.deadline, self.limits.timeout_s);
        let has_lasted = |idle: Duration, is_idle: bool| {
            let mut failed = judge.failed.iter().filter_map(|it| it.failure.at);
            is_late || is_idle && age >= idle && failed.all(|at| snapshot.age(at) >= idle)
        };
        // Only the end of the trial waits for the slow actions of other services.
        let is_due = |idle| has_lasted(idle, snapshot.is_idle_for(idle) || judge.is_stalled());
        let wait = |what: String| {
            Step::Wait(if snapshot.idle_for.is_some() { what } else { snapshot.activity() })
        };
        let revert = || {
            let (lost, cib) = judge.revert(is_late)?;
            Some(self.reverting(snapshot, lost, cib))
        };
        if self.stage == Stage::Reverted {
            if !is_due(Duration::ZERO) {
                return Step::Wait(snapshot.activity());
            }
            let mut next = Trial { stage: Stage::Cleared, cleanups: 0, ..self.clone() };
            next.to_clear.extend(judge.failed.iter().map(|it| it.run.clone()));
            return next.clearing(snapshot);
        }
        let is_checking = self.stage == Stage::Checking;
        if is_checking
            && judge.is_urgent()
            && let Some(step) = revert()
        {
            return step;
        }
        if self.cleanups < CLEANUPS_MAX && !self.uncleared(snapshot).is_empty() {
            return match is_due(RESTART_WAIT * self.cleanups) {
                true => self.clone().clearing(snapshot),
                false => wait("the cleanup of the failures".into()),
            };
        }
        if let Some(id) = judge.unpromoted()
            && !is_due(if is_checking { settle.max(PROMOTION_WAIT) } else { PROMOTION_WAIT })
        {
            return wait(format!("the agent of {id} to allow a promotion"));
        }
        if let Some(node) = judge.awaited_node().filter(|_| is_checking && !is_late) {
            return Step::Wait(format!("Pacemaker to be online on {node}"));
        }
        // Without a failure, an agent may still set the attribute that a service waits for.
        let grace = if judge.failed.is_empty() { settle.min(PROMOTION_WAIT) } else { QUIET };
        if is_checking
            && is_due(grace)
            && let Some(step) = revert()
        {
            return step;
        }
        // While no DC could decide, the failures may have expired. Only the next start shows
        // whether the change works.
        if is_checking && is_late && judge.is_starting() && !self.is_extended {
            let next = Trial { is_extended: true, ..self.clone() };
            return next.advanced(snapshot, snapshot.cib.clone(), Vec::new());
        }
        let rest = match is_checking {
            _ if judge.is_starting() => settle.max(PROMOTION_WAIT),
            // Waiting longer cannot change the verdict.
            true if !judge.still_lost().is_empty() && self.reverted(&snapshot.cib).is_none() => {
                grace
            }
            true => settle,
            false if judge.has_lost() => RESTART_WAIT,
            false => QUIET,
        };
        match has_lasted(rest, snapshot.is_idle_for(rest)) {
            true => Step::edit(snapshot, Trial::remove),
            false if is_checking => {
                wait(format!("the services to keep running for {} s", self.limits.settle_s))
            }
            false => Step::Wait(snapshot.activity()),
        }
    }

    /// Reverts the change now; [`next`](Self::next) then clears its failures. If a later change
    /// conflicts, the trial only ends.
    pub fn cancel(&self, snapshot: &ClusterSnapshot) -> Step {
        if self.is_reverted() || !snapshot.model.status.live {
            return self.next(snapshot);
        }
        match self.reverted(&snapshot.cib).filter(|_| self.is_committed()) {
            Some(cib) => self.reverting(snapshot, Vec::new(), cib),
            None => self.abandon(snapshot),
        }
    }

    /// Whether a revert must not wait for the command. Fencing erases the record of a failed stop,
    /// and the next node would then fail in the same way.
    pub fn is_urgent(&self, snapshot: &ClusterSnapshot) -> bool {
        self.stage == Stage::Checking && !self.stopping && Judge::new(self, snapshot).is_urgent()
    }

    /// Whether the revert is decided.
    pub fn is_reverted(&self) -> bool {
        matches!(self.stage, Stage::Reverting(_) | Stage::Reverted | Stage::Cleared)
            || self.stopping
    }

    /// False while resources stop before the change.
    pub fn is_committed(&self) -> bool {
        !matches!(self.stage, Stage::Preparing(_))
    }

    /// Whether the cluster may be idle although the change has yet to start its resources.
    pub(crate) fn delays_starts(&self) -> bool {
        matches!(self.stage, Stage::Preparing(_) | Stage::Holding(_))
    }

    /// As release 0.4.0 does before its revert.
    fn disable_added(&self, cib: &mut Element) {
        cib.child_or_new("configuration").child_or_new("resources").for_each_mut(&mut |it| {
            if self.added.iter().any(|id| it.id() == Some(id)) {
                pairs::put(it, pairs::META, "target-role", Some("Stopped"));
            }
        });
    }

    /// A new failure of the same resource is another run, so it is not cleared again.
    fn uncleared(&self, snapshot: &ClusterSnapshot) -> Vec<Effect> {
        let left =
            scope::failed(&snapshot.cib).map(|it| it.0).filter(|it| self.to_clear.contains(it));
        left.map(|it| Effect::Cleanup { resource: Some(it.resource), node: Some(it.node) })
            .collect()
    }

    fn clearing(self, snapshot: &ClusterSnapshot) -> Step {
        let requests = self.uncleared(snapshot);
        Trial { cleanups: self.cleanups + 1, ..self }.advanced(
            snapshot,
            snapshot.cib.clone(),
            requests,
        )
    }

    fn advanced(self, snapshot: &ClusterSnapshot, mut cib: Element, requests: Vec<Effect>) -> Step {
        Trial { deadline: after(snapshot.now, self.limits.timeout_s), ..self }.store(&mut cib);
        Step::Change(requests, cib)
    }
}

/// Carries out the trial that the commit of `proposal` began. `waiting` receives the progress.
///
/// # Errors
/// The connection to the cluster is lost, or a resource does not stop. The nodes then finish the
/// trial.
pub fn follow(
    watch: &mut Watch,
    proposal: &Proposal,
    waiting: &mut dyn FnMut(&str),
) -> Result<TrialOutcome> {
    let (mut last, mut why): (Option<Trial>, _) = (None, None);
    let is_same = |a: &Trial, b: &Trial| (&a.before, &a.after) == (&b.before, &b.after);
    let timeout_s = proposal.trial.unwrap_or_default().timeout_s;
    let (began, limit_s) =
        (Instant::now(), timeout_s.saturating_add(TAKEOVER_S).saturating_mul(STAGES));
    loop {
        match Trial::of(&watch.snapshot.cib) {
            Ok(Some(trial)) if last.as_ref().is_none_or(|last| is_same(&trial, last)) => {
                if let Some(why) = trial.obstacle(&watch.snapshot) {
                    return Err(Error::new(ErrorKind::Busy, why));
                }
                if let Stage::Preparing(it) = &trial.stage
                    && let Next::Abandon(it) = it.change.next(&watch.snapshot)
                {
                    why = Some(it);
                }
                watch.perform(trial.next(&watch.snapshot), waiting)?;
                last = Some(trial);
            }
            Ok(Some(other))
                if other.is_correction
                    && last.as_ref().is_some_and(|it| it.is_committed() && !it.is_reverted()) =>
            {
                return Ok(TrialOutcome::Replaced);
            }
            Ok(_) => break,
            // Access control hides the trial from a user who may not read all objects.
            Err(_) if began.elapsed().as_secs() < limit_s.into() => {
                waiting("the cluster to finish the trial")
            }
            Err(job) => return Err(job.into()),
        }
        watch.update()?;
    }
    let snapshot = &watch.snapshot;
    if let Some(Stage::Preparing(it)) = last.as_ref().map(|it| &it.stage)
        && !it.change.is_committed(&snapshot.cib)
    {
        return Ok(TrialOutcome::Abandoned(it.change.failure(why)));
    }
    let is_reverted = last.as_ref().is_some_and(|it| it.is_reverted() && it.stops().is_none());
    let is_abandoned = last.as_ref().is_some_and(Trial::is_reverted);
    let has_conflict = last.as_ref().is_some_and(|it| it.reverted(&snapshot.cib).is_none());
    let (still_lost, lost) =
        last.map(|it| (Judge::new(&it, snapshot).still_lost(), it.lost)).unwrap_or_default();
    // Another node may have done all steps while this process was suspended.
    let is_gone = merge::merge(&proposal.wanted, &proposal.read, &snapshot.cib)
        .is_ok_and(|reverted| cib::diff::same(&reverted, &snapshot.cib));
    Ok(match () {
        () if is_gone || is_reverted => TrialOutcome::Reverted { lost, still_lost },
        () if is_abandoned => TrialOutcome::NotReverted(lost),
        () if still_lost.is_empty() || !has_conflict => TrialOutcome::Kept,
        () => TrialOutcome::NotReverted(still_lost),
    })
}
