//! Performs a job's checks without submitting it.

use std::ops::ControlFlow::{Break, Continue};
use std::time::Duration;

use programs::wait;

use crate::cluster::Cluster;
use crate::error::Error;
use crate::host::Host;
use crate::job::{Attempt, Condition, HostStep, Job, Step};
use crate::question::{Answer, Question};
use crate::watch::{prepare, require_for};
use crate::{Progress, wait_for_other_job};

/// A service of release 0.4.0 ignores the question, and so causes the full wait.
const REPLY_TIMEOUT: Duration = Duration::from_secs(15);
/// A job waits longer for an obstacle to end. This covers a short transition.
const RETRY_LIMIT: Duration = Duration::from_secs(5);
const RETRY_INTERVAL: Duration = Duration::from_millis(500);

/// A job whose checks have passed.
#[derive(Clone, Debug)]
pub struct Rehearsed {
    pub job: Job,
    /// Lines for the user from the checks.
    pub notes: Vec<String>,
}

/// Like [`run_until`](crate::run_until) up to the first step that changes something. `plan` returns
/// the jobs that a command would run one after another.
///
/// # Errors
/// The command would fail for the same reason.
pub fn rehearse(
    host: &dyn Host,
    progress: &dyn Fn(Progress<'_>),
    plan: &mut dyn FnMut(&mut Cluster) -> Result<Vec<Job>, Error>,
) -> Result<Vec<Rehearsed>, Error> {
    wait_for_other_job(progress)?;
    let (mut cluster, jobs) = prepare(plan)?;
    let mut all = Vec::new();
    for job in jobs {
        require_for(&cluster, &job)?;
        // The files of a later job do not exist yet.
        let mut notes = if all.is_empty() { check_files(&mut cluster, &job)? } else { Vec::new() };
        for (step, _) in &job.steps {
            match step {
                Step::Await(Condition::AllVotes) => retry(|| all_votes(&mut cluster, &job)),
                Step::Host(it @ (HostStep::CheckTurn(_) | HostStep::TakeTurn(..))) => {
                    retry(|| host.rehearse(it))
                }
                Step::Leave { node, is_confirmed_off: false } if !cluster.has_node(node) => {
                    retry(|| host.rehearse(&HostStep::AwaitOffline(node.clone())))
                }
                Step::Check | Step::Leave { .. } => continue,
                // The later checks depend on this step.
                _ => break,
            }
            .map(|note| notes.extend(note))?;
        }
        all.push(Rehearsed { job, notes });
    }
    Ok(all)
}

/// Returns a note for each node that has not answered.
fn check_files(cluster: &mut Cluster, job: &Job) -> Result<Vec<String>, Error> {
    let answers =
        cluster.ask_some(&job.nodes, &Question::Check(job.confs.clone()), REPLY_TIMEOUT)?;
    let mut notes = Vec::new();
    for node in &job.nodes {
        match answers.iter().find(|(it, _)| it == node) {
            Some((_, Answer::Check(Ok(())))) => {}
            Some((_, Answer::Check(Err(why)))) => {
                return Err(Error::Refused(format!("{}: {why}", node.name)));
            }
            _ => notes.push(format!(
                "the files on {} were not checked: its quorate-member has not replied, and may \
                 belong to an earlier release",
                node.name
            )),
        }
    }
    Ok(notes)
}

fn all_votes(cluster: &mut Cluster, job: &Job) -> Attempt {
    let condition = Condition::AllVotes;
    match cluster.ask(&job.nodes, &condition.question(), REPLY_TIMEOUT) {
        Ok(answers) => condition.judge_all(&answers),
        Err(error) => Attempt::NotYet(error.into()),
    }
}

fn retry(mut attempt: impl FnMut() -> Attempt) -> Result<Option<String>, Error> {
    let ended = wait::until(RETRY_LIMIT, RETRY_INTERVAL, || match attempt() {
        Attempt::Done(note) => Break(Ok(note)),
        Attempt::Failed(why) => Break(Err(Error::Refused(why))),
        Attempt::NotYet(why) | Attempt::Blocked(why) => Continue(Error::NotYet(why)),
        Attempt::Busy(why) => Continue(Error::NotYet(format!(
            "cannot check the plan, because the command would have to wait first. {why} Retry later"
        ))),
    });
    ended.flatten()
}
