//! Follows a systemd unit after its start or its failed stop.
//!
//! For most units, systemd reports a start as soon as it has created the process. Waiting for that
//! process to prove itself would delay everything that is ordered after it. So the start succeeds
//! at once, and a job outside the queue watches the unit. If the unit dies, the start gets a second
//! result, a failure. The controller drops that result if the resource is unmanaged by then.

use agents::class::Class;
use agents::exit_status::{ExecStatus, ocf};
use agents::{Call, Outcome, systemd};
use base::Now;
use cib::task::Task;

use super::command::{Cmd, JobId};
use super::core::{Core, Output};
use super::unit_state::UnitState;
use super::wire::UNEXPECTED_EVENT_KEY;

impl Core {
    /// Updates the state after the result of `cmd` was reported.
    pub(super) fn follow_unit(&mut self, now: Now, cmd: &Cmd) {
        let Some(rsc) = self.resources.get_mut(&cmd.rsc) else { return };
        if !matches!(rsc.agent.class, Class::Systemd | Class::Service)
            || cmd.outcome.status != ExecStatus::Done
        {
            return;
        }
        let counts = cmd.params.get("CRM_meta_on_fail").is_none_or(|it| it != "ignore");
        match (&cmd.action, cmd.outcome.rc) {
            (Task::Start, ocf::OK)
                if counts && rsc.pending.iter().all(|queued| queued.action == Task::Monitor) =>
            {
                self.last_job += 1;
                let job = JobId(self.last_job);
                let call = Call {
                    agent: rsc.agent.clone(),
                    resource: cmd.rsc.clone(),
                    action: systemd::WATCH.into(),
                    params: Default::default(),
                    timeout: cmd.timeout(),
                };
                rsc.unit = UnitState::Watched { job, start: Box::new(cmd.clone()) };
                self.running.insert(job, cmd.rsc.clone());
                self.outputs.push_back(Output::Start { job, call });
            }
            (Task::Start, _) => rsc.unit = UnitState::Settled,
            (Task::Stop, _) if counts && systemd::has_stop_command_failed(&cmd.outcome) => {
                rsc.unit = UnitState::StopFailed(cmd.outcome.clone());
            }
            // The stop that follows this result would end the watch before its own result.
            (Task::Monitor, ocf::NOT_RUNNING) if matches!(rsc.unit, UnitState::Watched { .. }) => {
                self.on_watch_ended(now, &cmd.rsc, &cmd.outcome);
            }
            _ => {}
        }
    }

    pub(super) fn on_watch_ended(&mut self, now: Now, id: &str, outcome: &Outcome) {
        let state = self.resources.get_mut(id).map(|rsc| std::mem::take(&mut rsc.unit));
        if let Some(UnitState::Watched { mut start, .. }) = state
            && outcome.rc == ocf::NOT_RUNNING
        {
            let state = outcome.reason.as_deref().unwrap_or("not running");
            let failure = Outcome::new(ocf::UNKNOWN_ERROR, ExecStatus::Done)
                .with_reason(format!("ended just after its start: {state}"));
            // The scheduler orders the history by call id.
            start.call_id = self.next_call_id();
            start.userdata = UNEXPECTED_EVENT_KEY.into();
            start.run_epoch = now.unix_seconds;
            start.end(now, failure, String::new());
            self.notify_completion(&mut start, false);
        }
    }
}
