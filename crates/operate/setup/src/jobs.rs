//! Runs a job of the node service for a command.

use member::job::Job;
use member::{Cluster, Error, Progress};

use crate::host::ThisHost;

/// Passes the notes about finished steps to `note`. What the job waits for goes to standard error.
pub(crate) fn printer(note: &dyn Fn(&str)) -> impl Fn(Progress<'_>) {
    move |progress| match progress {
        Progress::Note(text) => note(text),
        Progress::Waiting(text) => eprintln!("{}", base::text::escape_line(text)),
    }
}

/// See [`member::run`].
pub(crate) fn run_with_notes(
    note: &dyn Fn(&str),
    mut plan: impl FnMut(&mut Cluster) -> Result<Job, Error>,
) -> Result<(), Error> {
    member::run(&ThisHost, &printer(note), &mut plan)
}

pub(crate) fn run(plan: impl FnMut(&mut Cluster) -> Result<Job, Error>) -> Result<(), Error> {
    run_with_notes(&|text| eprintln!("{text}"), plan)
}
