//! Decides when one node changes its files for a push. No I/O.

use std::time::Duration;

use xml::Element;

use super::{Push, PushId, Task, TaskResult};
use crate::ClusterSnapshot;

/// A node that cannot restore its files keeps trying.
const RETRY_INTERVAL: Duration = Duration::from_secs(30);

/// What to do now.
#[derive(Debug, PartialEq)]
pub enum Work {
    /// Run this task. Report its start and its end to the [`Participant`].
    Run(Task),
    /// Write this CIB, which records the result of a task.
    Report(Element),
}

#[derive(Debug, Default)]
enum State {
    #[default]
    Idle,
    Running(Task),
    /// The result is kept until the record has it, so a write that fails does not repeat a reload.
    Ended(Task, TaskResult),
}

#[derive(Debug, Default)]
pub struct Participant {
    state: State,
    last_failure: Option<(Task, base::Time)>,
}

impl Participant {
    pub fn is_running(&self) -> bool {
        matches!(self.state, State::Running(_))
    }

    pub fn handle_task_start(&mut self, task: Task) {
        self.state = State::Running(task);
    }

    pub fn handle_task_end(&mut self, now: base::Time, result: TaskResult) {
        if let State::Running(task) = self.state {
            self.last_failure = result.is_err().then_some((task, now));
            self.state = State::Ended(task, result);
        }
    }

    /// Call it for each new snapshot. `saved` is the push for which this node has saved old files.
    pub fn next(
        &mut self,
        now: base::Time,
        snapshot: &ClusterSnapshot,
        node: &str,
        saved: Option<PushId>,
    ) -> Option<Work> {
        if self.is_running() || !snapshot.can_decide() {
            return None;
        }
        if let State::Ended(task, result) = &self.state
            && let Some(cib) = Push::report(snapshot, node, *task, result)
        {
            return Some(Work::Report(cib));
        }
        self.state = State::Idle;
        let has_just_failed = |task: &Task| {
            self.last_failure.is_some_and(|(it, at)| it == *task && now.since(at) < RETRY_INTERVAL)
        };
        Push::due(snapshot, node, saved).filter(|it| !has_just_failed(it)).map(Work::Run)
    }
}
