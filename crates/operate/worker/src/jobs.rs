//! Performs the steps of the jobs in the CIB, and this node's `systemctl` commands and pushes.
//!
//! [`Decider`] says what to do, without I/O. `JobRunner` does it, in a thread that sleeps while the
//! CIB has no job.

mod decider;
mod pushes;

use std::panic::{self, AssertUnwindSafe};
use std::sync::Arc;
use std::sync::mpsc::{self, Receiver, TryRecvError};
use std::thread;
use std::time::{Duration, Instant};

use admin::readiness::Scope;
use admin::source::CibLocation;
use pacemaker_client::account::DAEMON_USER;
use plans::jobs::Watch;
use plans::jobs::turns::DecidingHost;
use plans::jobs::unit_tasks::{Action, Task, UnitTasks};
use plans::{Error, ErrorKind};
use qb::mainloop::now;

pub use decider::{Decider, Responsibility, Work};
use pushes::Pushes;

/// Time limits, the state of the DC and the end of a command change nothing in the CIB. So while a
/// job is open, the worker also decides at this interval.
const DECISION_INTERVAL: Duration = Duration::from_millis(250);
/// The shortest time between two attempts, if the CIB manager is gone or rejects a step.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// The CIB may have changed.
pub(crate) struct CibChange {
    pub has_jobs: bool,
}

/// The result of a `systemctl` command. The error is a clause.
type TaskResult = Result<(), String>;

/// Performs the I/O for a [`Decider`].
pub(crate) struct JobRunner {
    decider: Decider,
    /// Each task has a thread, because `systemctl` must not delay a revert.
    running_task: Option<Receiver<TaskResult>>,
    /// `None` in a process that takes no part in pushes.
    pushes: Option<Pushes>,
    on_task_end: Arc<dyn Fn() + Send + Sync>,
}

impl JobRunner {
    pub fn new(
        responsibility: Responsibility,
        on_task_end: impl Fn() + Send + Sync + 'static,
    ) -> JobRunner {
        let decider = Decider::new(responsibility);
        let pushes = (responsibility == Responsibility::StepsAndTasks).then(Pushes::new);
        JobRunner { decider, running_task: None, pushes, on_task_end: Arc::new(on_task_end) }
    }

    /// A node may have to restore its files after the job has ended without it.
    fn has_open_push(&self) -> bool {
        self.pushes.as_ref().is_some_and(Pushes::is_open)
    }

    /// Finishes the jobs whenever the CIB has any. Returns when `changes` is closed.
    pub fn serve(mut self, changes: &Receiver<CibChange>) {
        while changes.iter().any(|change| change.has_jobs || self.has_open_push()) {
            let mut last_error = None;
            loop {
                let began = Instant::now();
                // A fault in one job must end neither this thread nor the checks of readiness.
                let attempt = AssertUnwindSafe(|| self.finish_when_notified(changes));
                match panic::catch_unwind(attempt) {
                    Ok(Ok(())) => break,
                    Ok(Err(error)) => log_once(error, &mut last_error),
                    Err(_already_logged) => {}
                }
                let has_paused = || began.elapsed() >= RETRY_INTERVAL;
                programs::wait::until_true(RETRY_INTERVAL, DECISION_INTERVAL, has_paused);
                // The next attempt reads the CIB anyway.
                changes.try_iter().for_each(drop);
            }
            admin::secrets::forget_agents();
            qb::heap::trim();
        }
    }

    fn finish_when_notified(&mut self, changes: &Receiver<CibChange>) -> Result<(), Error> {
        self.finish(|watch| {
            let first = changes.recv_timeout(DECISION_INTERVAL).ok();
            let is_notified = first.into_iter().chain(changes.try_iter()).count() > 0;
            // A request for checks also wakes this thread, and so does its own step.
            let has_cib_changed = is_notified && !watch.is_current()?;
            watch.update_now(has_cib_changed)
        })
    }

    /// For a process that is not notified of changes. Returns when the cluster has no job.
    pub fn finish_by_polling(&mut self) -> Result<(), Error> {
        self.finish(Watch::update)
    }

    /// Decides and acts after each `update`, until the cluster has no job.
    fn finish(&mut self, update: impl Fn(&mut Watch) -> Result<(), Error>) -> Result<(), Error> {
        // The list of changes must not attribute a step of the cluster to the administrator root.
        let location = CibLocation { user: Some(DAEMON_USER.into()), ..CibLocation::local() };
        let mut watch = Watch::open(&location)?;
        let node = admin::nodes::local_name().map_err(Error::unreachable)?;
        if self.decider.takes_over_steps() {
            watch.share_ages();
        }
        self.decider.handle_connect();
        while status::jobs::has_any(&watch.snapshot.cib) || self.has_open_push() {
            if let Some(pushes) = &mut self.pushes {
                pushes.advance(&mut watch, &node, &self.on_task_end)?;
            }
            self.collect_task();
            let here = DecidingHost::read(&node, &watch.snapshot.cib);
            match self.decider.next(now(), &watch.snapshot, &here) {
                Some(Work::Step(step)) => watch.perform(step, &mut |_| {})?,
                Some(Work::ReportTask(cib)) => _ = watch.write(&cib)?,
                // A join may have replaced an outdated job since the CIB was read. The CIB manager
                // would reject a step that is based on it, but nothing would stop `systemctl`.
                Some(Work::RunTask(task)) if watch.is_current()? => self.start_task(task, &watch),
                Some(Work::RunTask(_)) | None => {}
            }
            update(&mut watch)?;
        }
        Ok(())
    }

    fn start_task(&mut self, task: Task, watch: &Watch) {
        self.decider.handle_task_start(&watch.snapshot, task.clone());
        let (cib, on_end) = (watch.snapshot.cib.clone(), self.on_task_end.clone());
        let (sender, result) = mpsc::channel();
        let run = move || {
            let result = task.run(&cib);
            // Once the job has ended, the status would show a report that still has the unit enabled.
            let done = Task { result: Some(Ok(())), ..task };
            let is_last = UnitTasks::due(&UnitTasks::report(&cib, &done), &done.node).is_none();
            if done.action == Action::Disable && is_last {
                admin::readiness::refresh(&CibLocation::local(), Scope::Hosts);
            }
            // The receiver is dropped only with the worker.
            let _ = sender.send(result);
            on_end();
        };
        match thread::Builder::new().name("systemctl".into()).spawn(run) {
            Ok(_) => self.running_task = Some(result),
            Err(error) => self.decider.handle_task_end(Err(format!("cannot start it: {error}"))),
        }
    }

    fn collect_task(&mut self) {
        let result = match self.running_task.as_ref().map(Receiver::try_recv) {
            None | Some(Err(TryRecvError::Empty)) => return,
            Some(Ok(result)) => result,
            Some(Err(TryRecvError::Disconnected)) => Err("its result is unknown".into()),
        };
        self.running_task = None;
        self.decider.handle_task_end(result);
    }
}

fn log_once(error: Error, last: &mut Option<String>) {
    if last.as_ref() != Some(&error.detail) {
        match error.kind {
            // That is normal while Pacemaker stops.
            ErrorKind::Unreachable => base::info!("Cannot follow the jobs; retrying. {error}"),
            _ => base::warning!("Cannot perform the step of a job; retrying. {error}"),
        }
        *last = Some(error.detail);
    }
}
