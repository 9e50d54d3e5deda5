//! Finishes the [jobs](crate::jobs) whose commands are gone.

use std::time::{Duration, Instant};

use admin::source::CibLocation;
use status::jobs::Job;
use status::jobs::turn::Turn;

use crate::ClusterSnapshot;
use crate::error::{Error, Result};
use crate::jobs::deletion::Deletion;
use crate::jobs::failover_test::FailoverTest;
use crate::jobs::relocation::Relocation;
use crate::jobs::trial::Trial;
use crate::jobs::turns::DecidingHost;
use crate::jobs::unit_tasks::UnitTasks;
use crate::jobs::{Step, Watch, turns};

/// How long [`serve`] leaves a step to the job's command: on the DC, and on the other nodes.
const DELAY_ON_DC: Duration = Duration::from_secs(3);
const DELAY: Duration = Duration::from_secs(8);

/// The first change that a job needs. An unreadable job is left to a node that can read it.
pub fn due(snapshot: &ClusterSnapshot, here: &DecidingHost) -> Option<Step> {
    let converted = status::jobs::alerts::convert(&snapshot.cib).filter(|_| snapshot.can_decide());
    let steps = [
        converted.map(|cib| Step::Change(Vec::new(), cib)),
        Trial::of(&snapshot.cib).ok().flatten().map(|job| job.next(snapshot)),
        Deletion::of(&snapshot.cib).ok().flatten().map(|job| job.next(snapshot)),
        Relocation::of(&snapshot.cib).ok().flatten().map(|job| job.next(snapshot)),
        FailoverTest::of(&snapshot.cib).ok().flatten().map(|job| job.next(snapshot)),
        UnitTasks::of(&snapshot.cib).ok().flatten().map(|job| job.next(snapshot)),
        Turn::of(&snapshot.cib).ok().flatten().map(|job| turns::next(&job, snapshot, here)),
    ];
    steps.into_iter().flatten().find(|step| matches!(step, Step::Change(..)))
}

/// For how long a step must have been due before this node performs it.
pub fn delay(snapshot: &ClusterSnapshot, here: &DecidingHost) -> Duration {
    match snapshot.model.status.dc.as_ref() == Some(&here.node) {
        // No other node can notice that, and a successor of the command may be waiting.
        _ if here.is_command_gone => Duration::ZERO,
        // A node of another release has joined, and does not see the job yet.
        _ if status::jobs::alerts::convert(&snapshot.cib).is_some() => Duration::ZERO,
        // Fencing would erase a failed stop before the delay ends.
        _ if Trial::of(&snapshot.cib).ok().flatten().is_some_and(|it| it.is_urgent(snapshot)) => {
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
    while status::jobs::has_any(&watch.snapshot.cib) {
        let here = DecidingHost::read(&node, &watch.snapshot.cib);
        let step = due(&watch.snapshot, &here);
        due_since = step.as_ref().map(|_| due_since.unwrap_or_else(Instant::now));
        let delay = delay(&watch.snapshot, &here);
        if let Some(step) = step.filter(|_| due_since.is_some_and(|it| it.elapsed() >= delay)) {
            watch.perform(step, &mut |_| {})?;
        }
        watch.update()?;
    }
    Ok(())
}
