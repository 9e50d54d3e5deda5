//! Finishes the [jobs](crate::jobs) whose commands are gone.

use std::time::{Duration, Instant};

use admin::source::CibLocation;
use status::jobs::Job;
use status::jobs::turn::Turn;

use crate::Seen;
use crate::error::{Error, Result};
use crate::jobs::deletion::Deletion;
use crate::jobs::failover_test::FailoverTest;
use crate::jobs::relocation::Relocation;
use crate::jobs::trial::Trial;
use crate::jobs::turns::Here;
use crate::jobs::unit_tasks::UnitTasks;
use crate::jobs::{Step, Watch, turns};

/// How long [`serve`] leaves a step to the job's command: on the DC, and on the other nodes.
const DELAY_ON_DC: Duration = Duration::from_secs(3);
const DELAY: Duration = Duration::from_secs(8);

/// The first change that a job needs. An unreadable job is left to a node that can read it.
pub fn due(seen: &Seen, here: &Here) -> Option<Step> {
    let converted = status::jobs::alerts::convert(&seen.cib).filter(|_| seen.can_decide());
    let steps = [
        converted.map(|cib| Step::Change(Vec::new(), cib)),
        Trial::of(&seen.cib).ok().flatten().map(|job| job.next(seen)),
        Deletion::of(&seen.cib).ok().flatten().map(|job| job.next(seen)),
        Relocation::of(&seen.cib).ok().flatten().map(|job| job.next(seen)),
        FailoverTest::of(&seen.cib).ok().flatten().map(|job| job.next(seen)),
        UnitTasks::of(&seen.cib).ok().flatten().map(|job| job.next(seen)),
        Turn::of(&seen.cib).ok().flatten().map(|job| turns::next(&job, seen, here)),
    ];
    steps.into_iter().flatten().find(|step| matches!(step, Step::Change(..)))
}

/// For how long a step must have been due before this node performs it.
pub fn delay(seen: &Seen, here: &Here) -> Duration {
    match seen.model.status.dc.as_ref() == Some(&here.node) {
        // No other node can notice that, and a successor of the command may be waiting.
        _ if here.is_command_gone => Duration::ZERO,
        // A node of another release has joined, and does not see the job yet.
        _ if status::jobs::alerts::convert(&seen.cib).is_some() => Duration::ZERO,
        // Fencing would erase a failed stop before the delay ends.
        _ if Trial::of(&seen.cib).ok().flatten().is_some_and(|it| it.is_urgent(seen)) => {
            Duration::ZERO
        }
        true => DELAY_ON_DC,
        false => DELAY,
    }
}

/// Finishes the jobs whose commands are gone. Returns when the cluster has no job.
///
/// # Errors
/// The cluster has stopped on this node, or rejects a change.
pub fn serve() -> Result<()> {
    let mut watch = Watch::open(&CibLocation::local())?;
    let node = admin::nodes::local_name().map_err(Error::unreachable)?;
    watch.share_ages();
    let mut due_since: Option<Instant> = None;
    while status::jobs::has_any(&watch.seen.cib) {
        let here = Here::read(&node, &watch.seen.cib);
        let step = due(&watch.seen, &here);
        due_since = step.as_ref().map(|_| due_since.unwrap_or_else(Instant::now));
        let delay = delay(&watch.seen, &here);
        if let Some(step) = step.filter(|_| due_since.is_some_and(|it| it.elapsed() >= delay)) {
            watch.perform(step, &mut |_| {})?;
        }
        watch.update()?;
    }
    Ok(())
}
