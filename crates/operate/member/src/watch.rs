//! Submits, follows and cancels jobs. A job does not depend on the command that follows it.

use std::ops::ControlFlow::{Break, Continue};
use std::time::{Duration, Instant};

use corosync_client::quorum::Quorum;
use programs::wait;
use status::jobs::JobSummary;
use status::model::Time;

use crate::cluster::Cluster;
use crate::error::Error;
use crate::group::random;
use crate::host::Host;
use crate::job::{Job, JobId, Progress, Record, Step};
use crate::message::{Force, JobMessage};
use crate::nodes::names;
use crate::published::Published;
use crate::service::{ABSENCE_MAX, RESTART_MAX, STEP_MAX};
use crate::{earlier, install};

const POLL_INTERVAL: Duration = Duration::from_millis(25);
/// A shorter delay is not reported. A new link needs that long to connect.
const QUIET: Duration = Duration::from_secs(8);
/// For the local service to receive a message, even if a new ring has to form.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(60);
/// For a cancelled job to get past the step in which it was stuck.
const CANCEL_TIMEOUT: Duration = Duration::from_secs(5);

/// Waits for the current job, submits the one that `plan` returns, and follows it to its end. If
/// another command submits its job first, `plan` is called again after that one.
/// Also returns when `is_enough` holds for the job's step.
pub fn run_until(
    host: &dyn Host,
    progress: &dyn Fn(Progress<'_>),
    plan: &mut dyn FnMut(&mut Cluster) -> Result<Job, Error>,
    is_enough: &dyn Fn(Option<&Step>) -> bool,
) -> Result<JobId, Error> {
    loop {
        let serial = wait_for_other_job(progress)?.rank.serial.saturating_add(1);
        let id = JobId(u32::from_ne_bytes(random()?));
        let planned = prepare(plan).and_then(|(mut cluster, job)| {
            require_for(&cluster, &job)?;
            let user = std::env::var("SUDO_USER").unwrap_or_else(|_| "root".into());
            let record = Record::new(id, serial, user, cluster.own(), Time::now(), job);
            if cluster.has_earlier_release() {
                return Ok(Some(record));
            }
            cluster.submit(&record)?;
            await_delivery(serial).map(|()| None)
        });
        match planned {
            // The plan may have seen the other job's files.
            Err(_) if Published::read()?.rank.serial >= serial => {}
            Err(error) => return Err(error),
            Ok(Some(record)) => return earlier::run(host, record, progress).map(|()| id),
            Ok(None) => {}
        }
        if let Some(result) = follow(id, progress, is_enough)? {
            return result.map(|()| id);
        }
    }
}

pub(crate) fn prepare<T>(
    plan: &mut dyn FnMut(&mut Cluster) -> Result<T, Error>,
) -> Result<(Cluster, T), Error> {
    let mut cluster = Cluster::connect()?;
    install::require_loaded()?;
    plan(&mut cluster).map(|planned| (cluster, planned))
}

pub(crate) fn require_for(cluster: &Cluster, job: &Job) -> Result<(), Error> {
    let changes = job.confs.iter().skip(1);
    changes
        .rev()
        .try_for_each(|it| corosync_conf::proxmox::check_change(Some(it)))
        .map_err(Error::refused)?;
    cluster.require(&job.nodes)?;
    cluster.require(&[cluster.own()])
}

fn await_delivery(serial: u64) -> Result<(), Error> {
    let has_arrived = || Published::read().is_ok_and(|it| it.rank.serial >= serial);
    let has_arrived = wait::until_true(DELIVERY_TIMEOUT, POLL_INTERVAL, has_arrived);
    has_arrived.then_some(()).ok_or_else(cannot_follow)
}

fn cannot_follow() -> Error {
    Error::Unknown(
        "cannot follow the job, because quorate-member on this node does not report it. Check \
         `systemctl status corosync quorate-member`; `quorate jobs` on another node shows the job"
            .into(),
    )
}

fn describe_stuck(job: &JobSummary) -> String {
    let JobSummary { id, title, step, delay, .. } = job;
    let why = delay.as_deref().unwrap_or("it takes too long").trim_end_matches('.');
    format!(
        "the job {id} ({title}) waits at {step}: {why}. It continues by itself when that is \
         fixed. To end it now, run `quorate jobs cancel --force {id}`"
    )
}

/// Returns when the cluster has no job.
pub fn wait_for_other_job(progress: &dyn Fn(Progress<'_>)) -> Result<Published, Error> {
    loop {
        let published = Published::read()?;
        let Some(JobSummary { id, title, owner, .. }) = &published.current else {
            return Ok(published);
        };
        progress(Progress::Waiting(&format!("waiting for the job {id} of {owner}: {title}")));
        follow(published.rank.id, &|_| {}, &|_| false)
            .map_err(|why| Error::NotYet(format!("nothing was changed: {why}")))?;
    }
}

/// The job's result; `None` if the service has no such job.
///
/// # Errors
/// The job is stuck, or the local service has stopped.
fn follow(
    id: JobId,
    progress: &dyn Fn(Progress<'_>),
    is_enough: &dyn Fn(Option<&Step>) -> bool,
) -> Result<Option<Result<(), Error>>, Error> {
    let (mut shown, mut waits_for) = (0, None);
    let (mut rank, mut step_since, mut served_at) = (None, Instant::now(), Instant::now());
    let mut poll = || {
        let published = Published::read()?;
        let ended = published.ended.iter().find(|it| it.id == id);
        let current = published.current.as_ref().filter(|_| published.rank.id == id);
        let notes = ended.map(|it| &it.notes).or(current.map(|_| &published.notes));
        for note in notes.into_iter().flatten().skip(shown) {
            progress(Progress::Note(note));
            shown += 1;
        }
        if is_enough(current.and(published.step.as_ref())) {
            return Ok(Break(Some(Ok(()))));
        }
        let Some(job) = current else { return Ok(Break(ended.map(|it| it.result.clone()))) };
        if rank.replace(published.rank) != Some(published.rank) {
            step_since = Instant::now();
        }
        if published.has_service() {
            served_at = Instant::now();
        }
        let restarts = published.step.as_ref().and_then(Step::restarts).is_some();
        let limit = if restarts { RESTART_MAX } else { ABSENCE_MAX };
        if served_at.elapsed() > limit || step_since.elapsed() > STEP_MAX + ABSENCE_MAX {
            return Err(cannot_follow());
        }
        if job.stuck {
            return Err(Error::PartlyDone(describe_stuck(job)));
        }
        if let Some(why) = job.delay.as_ref().filter(|_| step_since.elapsed() > QUIET)
            && waits_for.replace(why.clone()).as_ref() != Some(why)
        {
            progress(Progress::Waiting(&format!("job {id}, {}: {why}", job.step)));
        }
        Ok(Continue(()))
    };
    let attempt = || poll().map_or_else(|error| Break(Err(error)), |it| it.map_break(Ok));
    wait::until(Duration::MAX, POLL_INTERVAL, attempt).unwrap_or_else(|()| Err(cannot_follow()))
}

/// Undoes the job if it still can be undone, and says how it has ended. With `force`, the job no
/// longer waits for absent nodes; if it is stuck for another reason, it gives up its step.
pub fn cancel(id: &str, force: bool, progress: &dyn Fn(&str)) -> Result<String, Error> {
    let published = Published::read()?;
    let job = published.current.as_ref().filter(|it| it.id == id);
    let job = job.ok_or_else(|| {
        Error::Refused(format!("there is no job {id}; `quorate jobs` lists them"))
    })?;
    let (rank, skipped) = (published.rank, names(&published.absent).filter(|_| force));
    if let Some(names) = &skipped
        && Quorum::connect().and_then(|mut it| it.is_quorate()) != Ok(true)
    {
        return Err(Error::Refused(format!(
            "nothing was changed: this partition has no quorum, so it could lock itself out from \
             {names}. Start the missing nodes, or cancel the job there. If they are lost, `quorate \
             status` shows how to continue without them"
        )));
    }
    let force = match () {
        () if skipped.is_some() => Force::Without(published.absent.clone()),
        () if force && job.stuck => Force::GiveUp(rank),
        () => Force::No,
    };
    let mut cluster = Cluster::connect()?;
    cluster.require(&[cluster.own()])?;
    cluster.send(JobMessage::Cancel(rank.id, force))?;
    let has_moved = || Published::read().is_ok_and(|it| it.rank != rank);
    wait::until_true(CANCEL_TIMEOUT, POLL_INTERVAL, has_moved);
    drop(cluster);
    let report = |(Progress::Note(text) | Progress::Waiting(text)): Progress<'_>| progress(text);
    let result = follow(rank.id, &report, &|_| false)
        .map_err(|why| Error::Unknown(format!("the cancellation is recorded, but {why}")))?;
    if let Some(names) = skipped {
        progress(&format!(
            "{names} may have other files, and catches up when it returns. If it cannot join, or \
             another job has run since, copy /etc/corosync to it, delete \
             /var/lib/corosync/quorate-* there, and restart it."
        ));
    }
    match result.ok_or_else(cannot_follow)? {
        Ok(()) => Err(Error::Refused(format!(
            "the job {id} ({}) could no longer be undone, and has finished",
            job.title
        ))),
        Err(why) => Ok(format!("The job {id} ({}) has ended: {why}.", job.title)),
    }
}
