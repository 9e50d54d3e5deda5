//! Runs a job of the node service for a command, and compares the result with its plan.

use admin::source::CibLocation;
use member::job::{Job, Step};
use member::{Cluster, Error, Progress};
use plans::comparison::{Announced, Comparison, Reader};

use crate::host::ThisHost;
use crate::plan::{Plan, drains};
use crate::reaction::with_failures;

/// Passes the notes about finished steps to `note`. What the job waits for goes to standard error.
pub(crate) fn printer(note: &dyn Fn(&str)) -> impl Fn(Progress<'_>) {
    move |progress| match progress {
        Progress::Note(text) => note(text),
        Progress::Waiting(text) => eprintln!("{}", base::text::escape_line(text)),
    }
}

/// See [`member::run_until`]. Fails if an action of a drain has failed, even if the job has ended.
pub(crate) fn run_until(
    note: &dyn Fn(&str),
    mut plan: impl FnMut(&mut Cluster) -> Result<Job, Error>,
    is_enough: &dyn Fn(Option<&Step>) -> bool,
) -> Result<(), Error> {
    let mut followed = None;
    let mut plan = |cluster: &mut Cluster| {
        let job = plan(cluster)?;
        let all = Vec::from_iter(drains(&job).into_iter().map(|it| it.1.announced()));
        let returns = job.steps.iter().all(|(step, _)| !matches!(step, Step::Leave { .. }));
        let announced = all.into_iter().reduce(Announced::and);
        followed = announced.map(|it| (Reader::begin(&CibLocation::local(), it), returns));
        Ok(job)
    };
    let result = member::run_until(&ThisHost, &printer(note), &mut plan, is_enough).map(drop);
    let Some((reader, returns)) = followed else { return result };
    let Comparison { failures, differences } = reader.compare();
    // After a restart, the return of each node changes what the next drain does.
    if result.is_ok() && !returns {
        differences.iter().for_each(|it| note(&format!("differs from the plan: {it}")));
    }
    with_failures(result, &failures)
}

pub(crate) fn run_with_notes(
    note: &dyn Fn(&str),
    plan: impl FnMut(&mut Cluster) -> Result<Job, Error>,
) -> Result<(), Error> {
    run_until(note, plan, &|_| false)
}

pub(crate) fn run(plan: impl FnMut(&mut Cluster) -> Result<Job, Error>) -> Result<(), Error> {
    run_with_notes(&|text| eprintln!("{text}"), plan)
}

impl Plan {
    /// `job` is the function that the command passes to [`run`].
    pub fn of_job(mut job: impl FnMut(&mut Cluster) -> Result<Job, Error>) -> Result<Plan, Error> {
        Plan::of_jobs(|cluster| Ok(vec![job(cluster)?]))
    }

    pub fn of_jobs(
        mut jobs: impl FnMut(&mut Cluster) -> Result<Vec<Job>, Error>,
    ) -> Result<Plan, Error> {
        let all = member::rehearse(&ThisHost, &printer(&|_| {}), &mut jobs)?;
        let plan = Plan(all.iter().flat_map(|it| Plan::of_rehearsed(it).0).collect());
        let later = "Each later job is checked again when it begins, and may then be refused.";
        Ok(plan.and((all.len() > 1).then_some(later)))
    }
}
