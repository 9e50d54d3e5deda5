//! Decides what this node does for the jobs in the CIB, and when. No I/O.

use std::time::Duration;

use base::Time;
use plans::ClusterSnapshot;
use plans::jobs::trial::Trial;
use plans::jobs::turns::DecidingHost;
use plans::jobs::unit_tasks::{Task, UnitTasks};
use plans::jobs::{Step, takeover};
use status::jobs::Job;
use xml::Element;

#[cfg(test)]
mod tests;

/// How long a step is left to the job's command: on the DC, and on the other nodes.
const DELAY_ON_DC: Duration = Duration::from_secs(3);
const DELAY: Duration = Duration::from_secs(8);

/// Which work on the jobs a process does. A *step* is a change of the CIB, which any node can make.
/// A *task* is a `systemctl` command for one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Responsibility {
    /// The worker of a cluster node.
    StepsAndTasks,
    /// The worker of a remote node.
    Tasks,
    /// The alert program, which does not run as root.
    Steps,
}

/// What to do now.
#[derive(Debug, PartialEq)]
pub enum Work {
    /// Perform this step, which the job's command has left undone.
    Step(Step),
    /// Run this task. Report its start and its end to the [`Decider`].
    RunTask(Task),
    /// Write this CIB, which records the result of a task.
    ReportTask(Element),
}

/// The last task that this node has started.
#[derive(Debug)]
struct StartedTask {
    /// It has a result once it has ended.
    task: Task,
    /// Identifies the request. The result of one reload says nothing about the next.
    job_deadline: Option<status::model::Time>,
}

/// The state that the work on jobs keeps between two snapshots. The daemon and the simulator both
/// drive it.
#[derive(Debug)]
pub struct Decider {
    responsibility: Responsibility,
    /// Since when a step has been due without interruption.
    step_due_since: Option<Time>,
    started: Option<StartedTask>,
}

impl Decider {
    pub fn new(responsibility: Responsibility) -> Decider {
        Decider { responsibility, step_due_since: None, started: None }
    }

    pub fn takes_over_steps(&self) -> bool {
        self.responsibility != Responsibility::Tasks
    }

    /// Call it before the first snapshot of each connection. A step that was due earlier must not
    /// shorten the time that the command gets for the next one.
    pub fn handle_connect(&mut self) {
        self.step_due_since = None;
    }

    /// `snapshot` is the one for which [`next`](Self::next) has returned the task.
    pub fn handle_task_start(&mut self, snapshot: &ClusterSnapshot, task: Task) {
        self.started = Some(StartedTask { task, job_deadline: tasks_deadline(&snapshot.cib) });
    }

    pub fn handle_task_end(&mut self, result: Result<(), String>) {
        if let Some(started) = &mut self.started {
            started.task.result = Some(result);
        }
    }

    /// Call it for each new snapshot. It returns the same work until that is done.
    pub fn next(
        &mut self,
        now: Time,
        snapshot: &ClusterSnapshot,
        here: &DecidingHost,
    ) -> Option<Work> {
        self.next_for_tasks(snapshot, &here.node)
            .or_else(|| self.next_step(now, snapshot, here).map(Work::Step))
    }

    fn next_for_tasks(&mut self, snapshot: &ClusterSnapshot, node: &str) -> Option<Work> {
        let is_running = self.started.as_ref().is_some_and(|it| it.task.result.is_none());
        if self.responsibility == Responsibility::Steps || is_running {
            return None;
        }
        let (cib, due) = (&snapshot.cib, UnitTasks::due(&snapshot.cib, node));
        // The result is kept until the job has it, so a write that fails does not repeat the command.
        self.started.take_if(|ended| {
            ended.job_deadline != tasks_deadline(cib)
                || due.as_ref().is_none_or(|task| !task.is_like(&ended.task))
        });
        // A node that has just booted may have an outdated job.
        let due = due.filter(|_| snapshot.can_decide())?;
        Some(match &self.started {
            Some(ended) => Work::ReportTask(UnitTasks::report(cib, &ended.task)),
            None => Work::RunTask(due),
        })
    }

    fn next_step(
        &mut self,
        now: Time,
        snapshot: &ClusterSnapshot,
        here: &DecidingHost,
    ) -> Option<Step> {
        let step = self.takes_over_steps().then(|| takeover::due(snapshot, here)).flatten();
        self.step_due_since = step.as_ref().map(|_| self.step_due_since.unwrap_or(now));
        let due_for = now.since(self.step_due_since?);
        step.filter(|_| due_for >= delay(snapshot, here))
    }
}

fn tasks_deadline(cib: &Element) -> Option<status::model::Time> {
    UnitTasks::of(cib).ok()??.deadline()
}

/// For how long a step must have been due before this node performs it.
fn delay(snapshot: &ClusterSnapshot, here: &DecidingHost) -> Duration {
    let trial = || Trial::of(&snapshot.cib).ok().flatten();
    match snapshot.model.status.dc.as_ref() == Some(&here.node) {
        // No other node can notice that, and a successor of the command may be waiting.
        _ if here.is_command_gone => Duration::ZERO,
        // A node of another release has joined, and does not see the job yet.
        _ if status::jobs::alerts::convert(&snapshot.cib).is_some() => Duration::ZERO,
        // Fencing would erase a failed stop before the delay ends.
        _ if trial().is_some_and(|trial| trial.is_urgent(snapshot)) => Duration::ZERO,
        true => DELAY_ON_DC,
        false => DELAY,
    }
}
