//! `--wait` and `--restart`: until the cluster is where it was told to go.

use std::time::{Duration, Instant};

use admin::error::AdminError;
use admin::restart::{self, Restart};
use admin::source::CibLocation;
use admin::wait_idle;
use base::CrmExit;
use base::options::Parsed;
use qb::mainloop::Signals;

use super::{Job, say};
use crate::output::{Fail, Out};

fn timeout(parsed: &Parsed) -> Result<Option<Duration>, Fail> {
    match parsed.value("timeout") {
        None => Ok(None),
        Some(text) => base::interval::parse(text)
            .map(Some)
            .map_err(|_| Fail::usage(format!("Invalid timeout '{text}'"))),
    }
}

/// Says what the cluster has still to do when the time is over.
fn say_pending(out: &mut Out, result: Result<(), AdminError>) -> Result<CrmExit, Fail> {
    if let Err(AdminError::Unsettled(pending)) = &result
        && !pending.is_empty()
    {
        out.line("Pending actions:");
        pending.iter().for_each(|action| out.line(action));
    }
    result?;
    Ok(CrmExit::Ok)
}

/// `--wait`: waits until the cluster settles; an hour unless told otherwise.
pub(super) fn run(location: &CibLocation, parsed: &Parsed, out: &mut Out) -> Result<CrmExit, Fail> {
    let span = timeout(parsed)?.unwrap_or(wait_idle::DEFAULT_TIMEOUT);
    say_pending(out, wait_idle::wait(location, "crm_resource", span))
}

/// What ends a restart early, but not before the resource may start again.
const INTERRUPTS: [i32; 3] = [libc::SIGINT, libc::SIGTERM, libc::SIGHUP];

/// `--restart`: stops a resource and what needs it, and has the cluster start them again.
pub(super) fn restart(job: &mut Job<'_>) -> Result<CrmExit, Fail> {
    if !job.cluster.source.is_live() {
        return Err(Fail::usage("--restart is only possible in a running cluster"));
    }
    let span = timeout(job.parsed)?.unwrap_or(wait_idle::DEFAULT_TIMEOUT);
    let signals = Signals::new(&INTERRUPTS)
        .map_err(|error| Fail::new(CrmExit::Error, format!("cannot watch signals: {error}")))?;
    let wish = Restart {
        resource: job.needed_name()?,
        node: job.parsed.value("node"),
        deadline: Instant::now() + span,
        is_interrupted: &|| signals.read().is_some(),
    };
    let out = &mut *job.out;
    let restarted = restart::restart(&mut job.cluster, &wish, &mut |told| say(out, &told));
    signals.release(&INTERRUPTS);
    say_pending(job.out, restarted)
}
