//! `--plan`: what a command would do, after the command's own checks.

use admin::source::CibLocation;
use corosync_conf::text;
use member::Rehearsed;
use member::job::{HostStep, Job, Step};
use plans::Summary;
use plans::jobs::{Watch, turns};

/// The lines of a plan.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Plan(pub Vec<String>);

impl Plan {
    /// For work that is not a job.
    pub fn of_steps(title: &str, steps: impl IntoIterator<Item = impl ToString>) -> Plan {
        let steps = (1..).zip(steps).map(|(number, it)| format!("  {number}. {}", it.to_string()));
        Plan([format!("Plan: {title}")].into_iter().chain(steps).collect())
    }

    pub fn of_rehearsed(Rehearsed { job, notes }: &Rehearsed) -> Plan {
        let plan = Plan::of_steps(&job.title, job.steps.iter().map(|(step, _)| step));
        // Context lines could show a key that the file contains.
        let diff =
            job.confs.first().zip(job.confs.last()).map(|(old, new)| text::diff(old, new, 0));
        let changes = diff.iter().flat_map(|it| it.lines()).filter(|it| it.starts_with(['+', '-']));
        let changes = Vec::from_iter(changes.map(|it| format!("  {it}")));
        plan.and((!changes.is_empty()).then_some("Changes in corosync.conf:"))
            .and(changes)
            .and(drains(job).iter().flat_map(drain_lines))
            .and(notes)
    }

    #[must_use]
    pub fn and(mut self, lines: impl IntoIterator<Item = impl ToString>) -> Plan {
        self.0.extend(lines.into_iter().map(|it| it.to_string()));
        self
    }
}

/// Each node that the job drains, with what the cluster would do if that began now.
pub(crate) fn drains(job: &Job) -> Vec<(&str, Summary)> {
    let nodes = Vec::from_iter(job.steps.iter().filter_map(|(step, _)| match step {
        Step::Host(HostStep::Drain(node)) => Some(node.name.as_str()),
        _ => None,
    }));
    // Without Pacemaker, no resource moves.
    let watch = (!nodes.is_empty()).then(|| Watch::open(&CibLocation::local()).ok()).flatten();
    let predict = |node| Some((node, turns::plan_of_drain(&watch.as_ref()?.snapshot, node)?));
    nodes.into_iter().filter_map(predict).collect()
}

fn drain_lines((node, summary): &(&str, Summary)) -> Vec<String> {
    summary_lines(&format!("To drain {node} now, the cluster will:"), summary)
}

/// Empty if the cluster does nothing.
pub(crate) fn summary_lines(title: &str, summary: &Summary) -> Vec<String> {
    let down =
        summary.not_running.iter().map(|it| format!("leave {} stopped: {}", it.resource, it.why));
    let lines =
        Vec::from_iter(summary.steps.iter().cloned().chain(down).map(|it| format!("  {it}")));
    let title = (!lines.is_empty()).then(|| title.to_owned());
    title.into_iter().chain(lines).collect()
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
