//! What the status, the page and `quorate jobs` show of any job.

use cib::jobs::{SUMMARY, value};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use xml::Element;

use super::{Job, OWNER, PREFIX, SINCE, STUCK_AT, entries};
use crate::jobs::turn::{Holder, Turn};
use crate::model::Time;

/// Work with several steps that the cluster finishes or undoes by itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct JobSummary {
    /// The argument of `quorate jobs cancel`.
    pub id: String,
    /// What the job does, such as "replace the cluster key".
    pub title: String,
    /// The user and the node that started it, such as "root on m1".
    pub owner: String,
    pub since: Time,
    /// The current step, such as "step 2 of 7: write the files".
    pub step: String,
    /// Why the step has not ended, such as "m3 is not running".
    pub delay: Option<String>,
    /// An administrator must act before the job can continue.
    pub stuck: bool,
}

impl JobSummary {
    /// The step, and why it has not ended.
    pub fn progress(&self) -> String {
        match &self.delay {
            Some(delay) => format!("{} ({})", self.step, delay.trim_end_matches('.')),
            None => self.step.clone(),
        }
    }
}

/// Describes the jobs in the CIB. That needs no access to a trial's objects.
pub fn summaries(cib: &Element, now: Time) -> Vec<JobSummary> {
    let summary = |entry: &Element| {
        let name = entry.id()?.strip_prefix(PREFIX)?;
        let time = |name| value(entry, name)?.parse::<u32>().ok().map(|it| Time::from_s(it.into()));
        let title = match name {
            "trial" => "try a change",
            "deletion" => "stop resources before a change",
            "move" => "move a resource",
            "units" => "run systemctl",
            "test" => "test a service",
            "push" => "copy the files of a service",
            _ => "planned work",
        };
        // Release 0.3.0 records neither the owner nor the time.
        let written = || crate::clock::from_ctime(cib.get("cib-last-written")?).map(Time::from_s);
        let job = JobSummary {
            id: name.to_owned(),
            title: title.into(),
            owner: value(entry, OWNER).unwrap_or("an unknown user").into(),
            since: time(SINCE).or_else(written).unwrap_or(now),
            step: value(entry, SUMMARY).unwrap_or("unknown").trim_end_matches('.').into(),
            delay: None,
            stuck: time(STUCK_AT).is_some_and(|it| now > it),
        };
        Some(match (name == Turn::NAME).then(|| Turn::of(cib)) {
            Some(Ok(Some(turn))) => of_turn(&turn, job, now),
            Some(_) => {
                JobSummary { delay: Some("its state is unreadable".into()), stuck: true, ..job }
            }
            None => job,
        })
    };
    entries(cib).filter_map(summary).collect()
}

fn of_turn(turn: &Turn, job: JobSummary, now: Time) -> JobSummary {
    let (verb, owner) = match &turn.holder {
        Holder::Hand => ("drain", job.owner),
        Holder::Command { process, .. } => {
            ("maintain", format!("{}, process {}", job.owner, process.pid))
        }
        Holder::Job { id, .. } => ("work on", format!("job {id}")),
        Holder::Unknown | Holder::Test => ("work on", job.owner),
    };
    let (title, step) = (format!("{verb} {}", turn.node), turn.activity().into());
    JobSummary { title, owner, step, since: turn.since, stuck: turn.is_stuck(now), ..job }
}
