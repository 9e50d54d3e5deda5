//! Decides how `quorate jobs cancel` ends each kind of job.

use status::jobs::Job;
use status::jobs::turn::Turn;

use super::deletion::Deletion;
use super::failover_test::FailoverTest;
use super::push::Push;
use super::relocation::Relocation;
use super::trial::Trial;
use super::unit_tasks::UnitTasks;
use super::{ClusterSnapshot, Step, turns};
use crate::error::{Error, ErrorKind, Result};

const NOT_MADE: &str = "The change is not made, and its resources may run again.";

/// The end of a job before its last step.
pub struct Cancellation {
    /// Undoes what the job has begun, or begins to undo it.
    pub step: Step,
    /// What the step achieves, in sentences for the administrator.
    pub result: String,
}

impl Cancellation {
    /// Cancels the job with this [name](Job::NAME).
    ///
    /// # Errors
    /// The job cannot be undone, or work on its node is in progress. With `is_forced`, it ends anyway.
    pub fn of(snapshot: &ClusterSnapshot, name: &str, is_forced: bool) -> Result<Cancellation> {
        let done = |step, result: &str| Ok(Cancellation { step, result: result.into() });
        let removal = |why| Cancellation::removal(snapshot, name, is_forced, why);
        if let (FailoverTest::NAME, Ok(Some(test))) = (name, FailoverTest::of(&snapshot.cib)) {
            let result =
                format!("The test ends, and {} returns to {}.", test.resource, test.origin);
            return done(test.finish(snapshot, None), &result);
        }
        if let (Deletion::NAME, Ok(Some(job))) = (name, Deletion::of(&snapshot.cib)) {
            return done(job.cancel(snapshot), NOT_MADE);
        }
        if let (Push::NAME, Ok(Some(job))) = (name, Push::of(&snapshot.cib)) {
            return match job.cancel(snapshot) {
                Some(step) => done(step, "The nodes restore their old files."),
                None if is_forced => done(
                    Step::edit(snapshot, Push::remove),
                    "The job is removed. The nodes that it waited for restore their old files.",
                ),
                None => removal("the push is already ending"),
            };
        }
        match (
            name,
            Turn::of(&snapshot.cib),
            Trial::of(&snapshot.cib),
            Relocation::of(&snapshot.cib),
        ) {
            (Turn::NAME, Ok(Some(turn)), ..) => {
                let step = Step::Change(Vec::new(), turns::cancel(&turn, snapshot, is_forced)?);
                let standby = if turn.keeps_standby { "" } else { ", and so has its standby" };
                let prospect = turns::prospect(snapshot, &turn.node, turn.keeps_standby);
                done(step, &format!("The turn of {} has ended{standby}.\n{prospect}", turn.node))
            }
            (Trial::NAME, _, Ok(Some(trial)), _) if !trial.is_committed() => {
                done(trial.cancel(snapshot), NOT_MADE)
            }
            (Trial::NAME, _, Ok(Some(trial)), _) if !trial.is_reverted() => {
                let step = trial.cancel(snapshot);
                if matches!(&step, Step::Change(_, cib) if matches!(Trial::of(cib), Ok(Some(_)))) {
                    return done(step, "The change is reverted.");
                }
                removal("a later change of the same settings prevents the revert")
            }
            (Trial::NAME, _, Ok(Some(_)), _) => removal("the change is already being reverted"),
            (Relocation::NAME, .., Ok(Some(job))) => {
                done(job.cancel(snapshot), "The constraints of the move are removed.")
            }
            (UnitTasks::NAME, ..) => removal("a unit may stay stopped, or enabled at boot"),
            _ => removal("this user or this release cannot read the job"),
        }
    }

    /// Removes a job that cannot be undone, for the reason `why`.
    fn removal(
        snapshot: &ClusterSnapshot,
        name: &str,
        is_forced: bool,
        why: &str,
    ) -> Result<Cancellation> {
        if !is_forced {
            let detail = format!("nothing was changed: {why}. --force removes the job as it is");
            return Err(Error::new(ErrorKind::Refused, detail));
        }
        let step = Step::edit(snapshot, |cib| status::jobs::remove(cib, name));
        Ok(Cancellation { step, result: "The job is removed. Nothing was undone.".into() })
    }
}
