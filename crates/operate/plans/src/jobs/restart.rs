//! Restarts a resource with a [deletion](super::deletion) that changes nothing. The nodes end that
//! job if the command is killed or its node loses power, so the resource does not stay stopped.

use std::time::Duration;

use admin::cluster::Cluster;
use admin::error::AdminError;
use admin::restart::{self, Plan, Restart};
use admin::review::Force;
use admin::wait_idle::POLL_INTERVAL;
use status::jobs::Job;
use xml::Element;

use super::Watch;
use super::deletion::Deletion;
use crate::store::store;
use crate::{Host, commit};

/// A cluster has only one deletion at a time.
const OTHER_JOB_TIMEOUT: Duration = Duration::from_secs(600);

/// The error is a message for the user.
pub(crate) fn perform(
    host: &dyn Host,
    cluster: &mut Cluster,
    request: &Restart<'_>,
) -> Result<(), String> {
    let text = |error: AdminError| error.to_string();
    await_other_job(cluster, request)?;
    let plan = Plan::of(cluster, request).map_err(text)?;
    let real = Element::clone(&cluster.view.cib);
    let parts = plan.stopping_parts.clone();
    let (begun, cib) = commit::first_write(host, parts, (&real, &real), Force::No);
    // A role may allow nothing but the resource's target role. And the configuration has no element
    // to mark for a part that a bundle implies.
    if !begun.is_stored || !host.is_live() || plan.stopping_parts.is_empty() {
        return restart::restart(cluster, request, &mut |_| {}).map_err(text);
    }
    let stopped = store(host, &real, (&real, &cib)).and_then(|_| {
        begun.follow_until(&mut Watch::open(&host.location())?, &mut |_| {}, request.is_interrupted)
    });
    match stopped {
        Err(_) if (request.is_interrupted)() => Err(text(AdminError::Interrupted)),
        Err(error) => Err(error.detail.trim_end_matches('.').to_owned()),
        Ok(()) => plan.await_start(cluster, request).map_err(text),
    }
}

fn await_other_job(cluster: &mut Cluster, request: &Restart<'_>) -> Result<(), String> {
    // Roles may hide the job, which then stays unreadable for this user.
    let is_busy = |cluster: &Cluster| matches!(Deletion::of(&cluster.view.cib), Ok(Some(_)));
    let has_ended =
        || !is_busy(cluster) || (request.is_interrupted)() || cluster.refresh().is_err();
    programs::wait::until_true(OTHER_JOB_TIMEOUT, POLL_INTERVAL, has_ended);
    match is_busy(cluster) {
        true => Err("another job is stopping resources; `quorate jobs` shows it".into()),
        false => Ok(()),
    }
}
