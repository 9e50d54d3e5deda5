//! What the executor remembers about a systemd unit between its actions.

use agents::Outcome;
use agents::exit_status::ocf;
use cib::task::Task;

use super::command::{Cmd, JobId};

#[derive(Debug, Default)]
pub(super) enum UnitState {
    #[default]
    Settled,
    Watched {
        job: JobId,
        start: Box<Cmd>,
    },
    /// systemd calls the unit stopped, although its mount, for example, remains. Only a cleanup or
    /// a start ends this state: after `failure-timeout`, the resource must not start elsewhere.
    StopFailed(Outcome),
}

impl UnitState {
    pub(super) fn end_watch(&mut self) {
        if matches!(self, UnitState::Watched { .. }) {
            *self = UnitState::Settled;
        }
    }

    pub(super) fn is_watched_by(&self, id: JobId) -> bool {
        matches!(self, UnitState::Watched { job, .. } if *job == id)
    }

    /// Replaces a result that says "stopped" after a failed stop.
    pub(super) fn correct(&self, action: &Task, outcome: Outcome) -> Outcome {
        match (self, action, outcome.rc) {
            (UnitState::StopFailed(failure), Task::Stop, ocf::OK)
            | (UnitState::StopFailed(failure), Task::Monitor, ocf::NOT_RUNNING) => failure.clone(),
            _ => outcome,
        }
    }
}
