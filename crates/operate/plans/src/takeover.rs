//! Finishes the [jobs](crate::jobs) whose commands are gone.

use std::time::{Duration, Instant};

use admin::source::CibLocation;
use status::jobs::Job;
use status::turn::Turn;

use crate::error::{Error, Result};
use crate::jobs::{Step, Watch};
use crate::relocation::Relocation;
use crate::trial::Trial;
use crate::{Seen, turns};

/// How long [`serve`] leaves a step to the job's command: on the DC, and on the other nodes.
const DELAY_ON_DC: Duration = Duration::from_secs(3);
const DELAY: Duration = Duration::from_secs(8);

/// The first change that a job needs. An unreadable job is left to a node that can read it.
fn due(seen: &Seen, own: (&str, &str)) -> Option<Step> {
    let steps = [
        Trial::of(&seen.cib).ok().flatten().map(|job| job.next(seen)),
        Relocation::of(&seen.cib).ok().flatten().map(|job| job.next(seen)),
        Turn::of(&seen.cib).ok().flatten().map(|job| turns::next(&job, seen, own)),
    ];
    steps.into_iter().flatten().find(|step| matches!(step, Step::Change(..)))
}

/// Finishes the jobs whose commands are gone. Returns when the cluster has no job.
///
/// # Errors
/// The cluster has stopped on this node, or rejects a change.
pub fn serve() -> Result<()> {
    let mut watch = Watch::open(&CibLocation::local())?;
    let (node, boot) = (admin::nodes::local_name().map_err(Error::unreachable)?, turns::boot_id());
    let mut due_since: Option<Instant> = None;
    while status::jobs::has_any(&watch.seen.cib) {
        let is_dc = watch.seen.model.status.dc.as_ref() == Some(&node);
        let step = due(&watch.seen, (&node, &boot));
        due_since = step.as_ref().map(|_| due_since.unwrap_or_else(Instant::now));
        let delay = if is_dc { DELAY_ON_DC } else { DELAY };
        if let Some(step) = step.filter(|_| due_since.is_some_and(|it| it.elapsed() >= delay)) {
            watch.perform(step, &mut |_| {})?;
        }
        watch.update()?;
    }
    Ok(())
}
