//! `--wait` and `--restart`, which block until the cluster is idle.

use std::time::{Duration, Instant};

use admin::error::AdminError;
use admin::restart::{self, Restart};
use admin::source::CibLocation;
use admin::wait_idle;
use base::CrmExit;
use base::options::Parsed;
use qb::mainloop::Signals;

use super::{Job, print_progress};
use crate::output::{Fail, Out};

fn timeout(parsed: &Parsed) -> Result<Option<Duration>, Fail> {
    match parsed.value("timeout") {
        None => Ok(None),
        Some(text) => base::interval::parse(text).map(Some).map_err(|_| {
            Fail::usage(format!(
                "Invalid timeout '{text}': expected a number with an optional unit, such as 30s \
                 or 2min"
            ))
        }),
    }
}

/// Converts the result of waiting. After a timeout, also prints the pending actions.
fn print_pending(out: &mut Out, result: Result<(), AdminError>) -> Result<CrmExit, Fail> {
    if let Err(AdminError::NotIdle(pending)) = &result
        && !pending.is_empty()
    {
        out.line("Pending actions:");
        pending.iter().for_each(|action| out.line(action));
    }
    result?;
    Ok(CrmExit::Ok)
}

/// `--wait`: waits until the cluster is idle, by default for up to an hour.
pub(super) fn run(location: &CibLocation, parsed: &Parsed, out: &mut Out) -> Result<CrmExit, Fail> {
    let span = timeout(parsed)?.unwrap_or(wait_idle::DEFAULT_TIMEOUT);
    print_pending(out, wait_idle::wait(location, "crm_resource", span))
}

/// These signals are caught, so that an interrupted restart does not leave the resource stopped.
pub(crate) const INTERRUPTS: [i32; 3] = [libc::SIGINT, libc::SIGTERM, libc::SIGHUP];

/// `--restart`: stops a resource and its dependents, then starts them again.
pub(super) fn restart(job: &mut Job<'_>) -> Result<CrmExit, Fail> {
    if !job.cluster.source.is_live() {
        return Err(Fail::usage(
            "--restart is only possible in a running cluster; unset CIB_file and CIB_shadow",
        ));
    }
    let span = timeout(job.parsed)?.unwrap_or(wait_idle::DEFAULT_TIMEOUT);
    let signals = Signals::new(&INTERRUPTS).map_err(|error| {
        Fail::new(
            CrmExit::Error,
            format!(
                "cannot set up signal handling: {error}; nothing was restarted. Check the limit \
                 of open files (ulimit -n)"
            ),
        )
    })?;
    let request = Restart {
        resource: job.required_name()?,
        node: job.parsed.value("node"),
        deadline: Instant::now() + span,
        is_interrupted: &|| signals.read().is_some(),
    };
    let out = &mut *job.out;
    let restarted = restart::restart(&mut job.cluster, &request, &mut |progress| {
        print_progress(out, &progress)
    });
    signals.release(&INTERRUPTS);
    print_pending(job.out, restarted)
}
