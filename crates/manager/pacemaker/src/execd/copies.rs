//! Stops a second copy of a systemd unit that was started outside the cluster.
//!
//! The scheduler cannot determine which of two copies is new, and restarts both. So the copy
//! never enters the CIB. The executor confirms it and reports it to its controller, which checks
//! the CIB and requests the stop. That request is void once the cluster has requested an action
//! here. A failed stop is retried and not recorded, because it would get the node fenced.

use std::time::Duration;

use agents::exit_status::{ExecStatus, ocf};
use agents::watch::{Change, Subject};
use agents::{Call, Outcome, systemd};
use base::Now;
use cib::task::Task;

use super::command::{Cause, Cmd, JobId};
use super::core::{Core, Output};
use super::event_state::{CopyState, RESOURCE_RATE, Standby};
use super::wire::{self, UNEXPECTED_EVENT_KEY};

/// A copy that stays is checked again, because maintenance or the unit that uses it may end.
const RETRY_MIN: Duration = Duration::from_secs(1);
const RETRY_MAX: Duration = Duration::from_secs(60);

impl Core {
    /// Notes whether the reported result of `cmd` says that a unit is stopped.
    pub(super) fn note_standby(&mut self, cmd: &Cmd) {
        let Some(rsc) = self.resources.get_mut(&cmd.rsc) else { return };
        let is_stopped = match (&cmd.action, cmd.outcome.rc) {
            (Task::Stop, ocf::OK) => true,
            // A monitor for the role `Stopped` changes nothing.
            (Task::Monitor, ocf::NOT_RUNNING) if cmd.interval_ms > 0 => return,
            (Task::Monitor, ocf::NOT_RUNNING) => true,
            _ => false,
        };
        let is_standby = is_stopped
            && cmd.outcome.status == ExecStatus::Done
            && Subject::unit(&rsc.agent).is_some();
        rsc.events.standby = is_standby.then(|| {
            Box::new(Standby { last: cmd.clone(), copy: CopyState::Absent, retry_delay: RETRY_MIN })
        });
    }

    pub(super) fn on_standby_change(&mut self, now: Now, id: &str, change: Change) {
        let Some(events) = self.resources.get_mut(id).map(|rsc| &mut rsc.events) else { return };
        let Some(standby) = &mut events.standby else { return };
        let check_at = now.mono + events.budget.wait(now.mono, RESOURCE_RATE);
        if let CopyState::Checking { is_outdated, .. } = &mut standby.copy {
            *is_outdated |= change == Change::UnitActive;
        } else if change != Change::UnitActive {
            standby.copy = CopyState::Absent;
        } else if standby.copy == CopyState::Absent {
            events.budget.spend(now.mono, RESOURCE_RATE);
            standby.copy = CopyState::Suspected { check_at };
            standby.retry_delay = RETRY_MIN;
        }
    }

    /// Starts the check if it is due. It runs outside the queue, and so delays no action.
    pub(super) fn check_copy(&mut self, now: Now, id: &str) {
        let Some(rsc) = self.resources.get_mut(id) else { return };
        let Some(standby) = &mut rsc.events.standby else { return };
        if standby.due().is_none_or(|due| due > now.mono) {
            return;
        }
        self.last_job += 1;
        let job = JobId(self.last_job);
        standby.copy = CopyState::Checking { job, is_outdated: false };
        let call = Call {
            agent: rsc.agent.clone(),
            resource: id.to_owned(),
            action: systemd::FIND_COPY.into(),
            params: Default::default(),
            timeout: standby.last.timeout(),
        };
        self.running.insert(job, id.to_owned());
        self.outputs.push_back(Output::Start { job, call });
    }

    /// Ignores other jobs than the current check.
    pub(super) fn on_copy_checked(&mut self, now: Now, id: &str, ended: JobId, outcome: &Outcome) {
        let may_stop = self.is_unit_unused(id);
        let Some(standby) = self.standby(id) else { return };
        let CopyState::Checking { job, is_outdated } = standby.copy else { return };
        if job != ended {
            return;
        }
        let check_at = now.mono + standby.retry_delay;
        standby.retry_delay = RETRY_MAX.min(standby.retry_delay * 2);
        match outcome.rc {
            ocf::OK if may_stop => {
                standby.copy = CopyState::Reported { check_at };
                self.broadcast(&wire::copy_found(id));
            }
            ocf::OK | ocf::UNKNOWN_ERROR => standby.copy = CopyState::Suspected { check_at },
            _ if is_outdated => standby.copy = CopyState::Suspected { check_at },
            _ => standby.copy = CopyState::Absent,
        }
    }

    /// Handles the controller's request. `stop` has only its resource and its timeout.
    pub(super) fn stop_copy(&mut self, now: Now, mut stop: Cmd) {
        let id = stop.rsc.clone();
        let may_stop = self.is_unit_unused(&id);
        let Some(standby) = self.standby(&id) else { return };
        if !may_stop || !matches!(standby.copy, CopyState::Reported { .. }) {
            return;
        }
        standby.copy = CopyState::Absent;
        stop.params = standby.last.params.clone();
        stop.userdata = UNEXPECTED_EVENT_KEY.into();
        (stop.action, stop.interval_ms, stop.cause) = (Task::Stop, 0, Cause::Copy);
        if let Some(rsc) = self.resources.get_mut(&id) {
            rsc.pending.push_back(stop);
        }
        self.run_next(now, &id);
    }

    pub(super) fn on_copy_stopped(&mut self, now: Now, mut stop: Cmd) {
        if (stop.outcome.rc, stop.outcome.status) != (ocf::OK, ExecStatus::Done) {
            if let Some(standby) = self.standby(&stop.rsc) {
                standby.copy = CopyState::Suspected { check_at: now.mono + RETRY_MAX };
            }
        } else if self.resources.get(&stop.rsc).is_some_and(|rsc| rsc.pending.is_empty()) {
            // Otherwise this result would replace the CIB's record of the pending action.
            self.notify_completion(&mut stop, false);
        }
    }

    fn standby(&mut self, id: &str) -> Option<&mut Standby> {
        self.resources.get_mut(id)?.events.standby.as_deref_mut()
    }

    /// Whether all resources with the unit of `id` are stopped here, and have no action to run.
    fn is_unit_unused(&self, id: &str) -> bool {
        let rsc = self.resources.get(id).filter(|rsc| rsc.events.standby.is_some());
        let Some(unit) = rsc.map(|rsc| Subject::unit(&rsc.agent)) else { return false };
        let mut users = self.resources.iter().filter(|(_, rsc)| Subject::unit(&rsc.agent) == unit);
        users.all(|(_, it)| {
            it.events.standby.is_some() && it.active.is_none() && it.pending.is_empty()
        })
    }
}
