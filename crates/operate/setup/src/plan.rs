//! `--plan`: what a command would do, after the command's own checks.

use corosync_conf::text;
use member::job::Job;
use member::{Cluster, Error, Rehearsed};

use crate::host::ThisHost;
use crate::jobs;

/// The lines of a plan.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Plan(pub Vec<String>);

impl Plan {
    /// For work that is not a job.
    pub fn of_steps(title: &str, steps: impl IntoIterator<Item = impl ToString>) -> Plan {
        let steps = (1..).zip(steps).map(|(number, it)| format!("  {number}. {}", it.to_string()));
        Plan([format!("Plan: {title}")].into_iter().chain(steps).collect())
    }

    /// `job` is the function that the command passes to [`jobs::run`].
    pub fn of_job(mut job: impl FnMut(&mut Cluster) -> Result<Job, Error>) -> Result<Plan, Error> {
        Plan::of_jobs(|cluster| Ok(vec![job(cluster)?]))
    }

    pub fn of_jobs(
        mut jobs: impl FnMut(&mut Cluster) -> Result<Vec<Job>, Error>,
    ) -> Result<Plan, Error> {
        let all = member::rehearse(&ThisHost, &jobs::printer(&|_| {}), &mut jobs)?;
        let plan = Plan(all.iter().flat_map(|it| Plan::of_rehearsed(it).0).collect());
        let later = "Each later job is checked again when it begins, and may then be refused.";
        Ok(plan.and((all.len() > 1).then_some(later)))
    }

    fn of_rehearsed(Rehearsed { job, notes }: &Rehearsed) -> Plan {
        let plan = Plan::of_steps(&job.title, job.steps.iter().map(|(step, _)| step));
        // Context lines could show a key that the file contains.
        let diff =
            job.confs.first().zip(job.confs.last()).map(|(old, new)| text::diff(old, new, 0));
        let changes = diff.iter().flat_map(|it| it.lines()).filter(|it| it.starts_with(['+', '-']));
        let changes = Vec::from_iter(changes.map(|it| format!("  {it}")));
        plan.and((!changes.is_empty()).then_some("Changes in corosync.conf:"))
            .and(changes)
            .and(notes)
    }

    #[must_use]
    pub fn and(mut self, lines: impl IntoIterator<Item = impl ToString>) -> Plan {
        self.0.extend(lines.into_iter().map(|it| it.to_string()));
        self
    }
}

#[cfg(test)]
mod tests {
    use member::job::recipes::{self, Start};

    use super::*;

    #[test]
    fn a_plan_has_the_steps_and_only_the_changed_lines() {
        let start = Start { nodes: Vec::new(), conf: b"key: secret\nname: a\n".to_vec() };
        let job = recipes::change("rename", start, b"key: secret\nname: b\n".to_vec());
        assert_eq!(
            Plan::of_rehearsed(&Rehearsed { job, notes: vec!["a note".into()] }).0.join("\n"),
            "Plan: rename\n  1. check all nodes\n  2. write the files\n  3. reload corosync\n\
             Changes in corosync.conf:\n  -name: a\n  +name: b\na note"
        );
    }
}
