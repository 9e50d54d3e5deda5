//! Describes the jobs in the CIB. That needs no access to a trial's objects.

use cib::jobs::{SUMMARY, value};
use xml::Element;

use super::{Job, OWNER, PREFIX, SINCE, STUCK_AT, entries};
use crate::job_summary::JobSummary;
use crate::model::Time;
use crate::turn::{Holder, Turn};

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
