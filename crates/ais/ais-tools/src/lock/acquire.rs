//! Waits for a job's lock, within its timeout.

use std::time::Duration;

use ais::protocol::locks::Mode;
use ais_client::connection::Evidence;
use ais_client::{Error, Held, Locks, Store, Wait};
use base::CrmExit;

use super::Job;
use crate::arguments::bytes;
use crate::deadline::within;
use crate::failure::Failure;

/// How long a request that does not wait for the lock still waits for the daemon's answer.
pub(super) const ANSWER_TIME: Duration = Duration::from_secs(2);
/// The pause before a standby asks again.
const RETRY: Duration = Duration::from_millis(250);
/// The store of `--once-per`. For each lock it has the time of the last start, in milliseconds.
const STARTS: &str = "quorate.once-per";

pub(super) enum Admission {
    Granted(Locks, Held),
    /// A command has started under this lock in the current period.
    Skipped,
}

pub(super) fn acquire(job: &Job) -> Result<Admission, Failure> {
    let limit = match job.wait {
        Wait::Indefinitely => None,
        Wait::For(timeout) if !timeout.is_zero() => Some(timeout),
        Wait::For(_) | Wait::Never => Some(ANSWER_TIME),
    };
    let (name, own) = (&job.name, job.clone());
    let (status, message) = match (within(limit, move || keep_asking(&own))?, job.wait) {
        (Some(Ok(admission)), _) => return Ok(admission),
        (Some(Err(Error::Busy)), _) => (
            CrmExit::Tempfail,
            format!(
                "the lock `{name}` is not free. Omit --no-wait to wait for it; `quorate lock \
                 --list` shows why"
            ),
        ),
        (None, Wait::Never) => (
            CrmExit::Tempfail,
            format!(
                "the lock `{name}` was not granted within {} s. The membership may be changing, \
                 or quorate-ais hangs. Omit --no-wait to wait for it",
                ANSWER_TIME.as_secs()
            ),
        ),
        (None, _) | (Some(Err(Error::Timeout)), Wait::For(_)) => (
            CrmExit::Timeout,
            format!(
                "the lock `{name}` was not granted in time. Another client may hold it, or a lost \
                 node may not be fenced yet. Raise --timeout to wait longer"
            ),
        ),
        (Some(Err(error)), _) => return Err(error.into()),
    };
    Err(match job.conflict_status {
        // A script that chooses the status handles this case, and flock(1) is silent, too.
        Some(status) => Failure { status: status.into(), message: String::new() },
        None => Failure::new(status, message),
    })
}

/// Repeats the request after interruptions, if the job is to wait through them.
fn keep_asking(job: &Job) -> Result<Admission, Error> {
    let (started, mut had_quorum) = (events::At::now().0, false);
    loop {
        let result = Locks::connect().and_then(|locks| {
            had_quorum |= locks.connection().view()?.is_quorate;
            ask(job, locks, started)
        });
        match result {
            Err(Error::TryAgain | Error::Library) if job.is_standby => {}
            Err(Error::TryAgain) if had_quorum && job.wait == Wait::Indefinitely => {}
            other => return other,
        }
        std::thread::sleep(RETRY);
    }
}

fn ask(job: &Job, locks: Locks, started: i64) -> Result<Admission, Error> {
    let name = bytes(&job.name);
    let starts = job.period.map(|period| Store::open(STARTS).map(|store| (store, period)));
    let starts = starts.transpose()?;
    let has_run = || {
        let Some((store, period)) = &starts else { return Ok(false) };
        let last = store.get(&name)?.and_then(|text| String::from_utf8(text).ok()?.parse().ok());
        Ok::<_, Error>(last.is_some_and(|last| is_same_or_later_period(last, started, *period)))
    };
    // Do not wait for a command that is still running in this period.
    if starts.is_some() && locks.connection().is_fresh(Evidence::Local)? && has_run()? {
        return Ok(Admission::Skipped);
    }
    let held = match job.mode {
        Mode::Shared => locks.shared(&name, job.wait),
        Mode::Exclusive => locks.exclusive(&name, job.wait),
    }?;
    if has_run()? {
        return Ok(Admission::Skipped);
    } else if let Some((store, period)) = &starts {
        let now = events::At::now().0.max(started);
        store.put_for(&name, now.to_string(), period.checked_mul(2))?;
    }
    held.check().map_err(|error| if error == Error::NotExist { Error::TryAgain } else { error })?;
    Ok(Admission::Granted(locks, held))
}

/// Compares two times in milliseconds. With fixed periods, the next run of a cron job is not skipped
/// because it starts a little earlier in its period than the last one did.
fn is_same_or_later_period(time: i64, other: i64, period: Duration) -> bool {
    let period = i64::try_from(period.as_millis()).unwrap_or(i64::MAX).max(1);
    time / period >= other / period
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_late_start_does_not_suppress_the_next_period() {
        let minute = Duration::from_secs(60);
        assert!(is_same_or_later_period(60_900, 60_100, minute));
        assert!(is_same_or_later_period(60_000, 119_999, minute));
        assert!(!is_same_or_later_period(60_900, 120_100, minute));
    }
}
