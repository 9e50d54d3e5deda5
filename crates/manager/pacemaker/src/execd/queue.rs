//! Queues, starts, repeats and cancels the actions of each resource.
//!
//! Source: `spec/pacemaker-cluster.md` §16.1.

use std::collections::VecDeque;
use std::time::Duration;

use agents::class::Class;
use agents::exit_status::{ExecStatus, ocf};
use agents::{Call, Outcome};
use base::{Now, Time};
use cib::task::Task;

use super::command::{Cause, Cmd, JobId};
use super::core::{Core, Output};
use super::resources::{DeviceState, Resource};

impl Core {
    pub(super) fn schedule(&mut self, now: Now, cmd: Cmd) {
        let id = cmd.rsc.clone();
        if cmd.action == Task::Stop {
            // A stop cancels all recurring actions of the resource.
            let repeated: Vec<(Task, u32)> = self.resources.get(&id).map_or_else(Vec::new, |rsc| {
                let waiting = rsc.pending.iter().chain(&rsc.recurring).chain(&rsc.active);
                waiting
                    .filter(|cmd| cmd.interval_ms > 0)
                    .map(|cmd| (cmd.action.clone(), cmd.interval_ms))
                    .collect()
            });
            for (action, interval_ms) in repeated {
                self.cancel(now, &id, &action, interval_ms);
            }
        }
        let Some(rsc) = self.resources.get_mut(&id) else { return };
        if matches!(cmd.action, Task::Start | Task::Stop | Task::Restart) {
            rsc.unit.end_watch();
        }
        match merge_recurring(rsc, &cmd) {
            true => self.handle_timeout(now),
            false => {
                rsc.pending.push_back(cmd);
                self.run_next(now, &id);
            }
        }
    }

    /// Starts the first waiting action of a resource if it may run.
    pub(super) fn run_next(&mut self, now: Now, id: &str) {
        let Some(rsc) = self.resources.get_mut(id) else { return };
        let ready =
            rsc.pending.front().is_some_and(|cmd| cmd.not_before.is_none_or(|due| due <= now.mono));
        if rsc.active.is_some() || !ready {
            return;
        }
        let Some(mut cmd) = rsc.pending.pop_front() else { return };
        self.last_job += 1;
        let job = JobId(self.last_job);
        cmd.begin(now, job);
        self.running.insert(job, id.to_owned());
        let is_device = rsc.agent.class == Class::Stonith;
        let is_recorded = cmd.interval_ms == 0 || rsc.device == DeviceState::Unknown;
        let known = (is_device && is_recorded && cmd.action.is_monitor_or_status())
            .then(|| probe_outcome(rsc.device));
        let call = Call {
            agent: rsc.agent.clone(),
            resource: id.to_owned(),
            action: cmd.action.to_string(),
            params: cmd.params.clone(),
            timeout: cmd.timeout(),
        };
        self.update_subjects(&cmd, &call);
        let Some(rsc) = self.resources.get_mut(id) else { return };
        rsc.active = Some(cmd);
        match known {
            Some(outcome) => self.on_ended(now, job, outcome, String::new()),
            None if is_device => self.outputs.push_back(Output::Fence { job, call }),
            None => self.outputs.push_back(Output::Start { job, call }),
        }
    }

    pub(super) fn on_ended(&mut self, now: Now, job: JobId, outcome: Outcome, output: String) {
        let id = self.running.remove(&job);
        if let Some(at) = self.orphans.iter().position(|cmd| cmd.job == Some(job)) {
            let mut cmd = self.orphans.remove(at);
            let cancelled = cmd.cancelled || cmd.cause == Cause::Copy;
            cmd.end(now, outcome, output);
            if cancelled {
                self.report_cancelled(now, &mut cmd, true);
            } else {
                self.notify_completion(&mut cmd, true);
            }
            return;
        }
        let Some(id) = id else { return };
        let Some(rsc) = self.resources.get_mut(&id) else { return };
        if rsc.unit.is_watched_by(job) {
            return self.on_watch_ended(now, &id, &outcome);
        }
        let Some(mut cmd) = rsc.active.take_if(|cmd| cmd.job == Some(job)) else {
            return self.on_copy_checked(now, &id, job, &outcome);
        };
        match std::mem::replace(&mut cmd.cause, Cause::Request) {
            Cause::Copy => {
                cmd.end(now, outcome, output);
                self.on_copy_stopped(now, cmd);
            }
            // An early run must not start the timeout for a unit that is restarting.
            Cause::Crash { regular } if outcome.status == ExecStatus::Pending && !cmd.cancelled => {
                (cmd.not_before, cmd.job) = (Some(regular), None);
                rsc.recurring.push(cmd);
            }
            Cause::Request | Cause::Crash { .. } => self.conclude(now, cmd, outcome, output),
        }
        self.follow_up(now, &id);
        self.run_next(now, &id);
    }

    /// Reports the result of a run, and schedules the next run.
    fn conclude(&mut self, now: Now, mut cmd: Cmd, outcome: Outcome, output: String) {
        let id = cmd.rsc.clone();
        let Some(rsc) = self.resources.get_mut(&id) else { return };
        let mut outcome = rsc.unit.correct(&cmd.action, outcome);
        if rsc.agent.class == Class::Stonith {
            if cmd.action == Task::Stop && outcome.status == ExecStatus::NotConnected {
                // The device's registration ended with the fencer. Report success, because a failed
                // stop would get the node fenced.
                outcome = Outcome::new(ocf::OK, ExecStatus::Done);
            }
            rsc.device = device_after(rsc.device, &cmd, &outcome);
        }
        if outcome.status == ExecStatus::Pending
            && !cmd.cancelled
            && cmd.action.is_monitor_or_status()
        {
            // A systemd unit is starting or stopping: poll until it settles or the action times
            // out.
            if let Some(again) = next_poll_at(now, &cmd) {
                cmd.not_before = Some(again);
                cmd.job = None;
                rsc.pending.push_front(cmd);
                return;
            }
        }
        let outcome = match outcome.status {
            ExecStatus::Pending => Outcome::new(ocf::UNKNOWN_ERROR, ExecStatus::Timeout)
                .with_reason(
                    "Service was still starting or stopping at the timeout; check its log or raise \
                     the operation's timeout",
                ),
            _ => outcome,
        };
        let cancelled = cmd.cancelled;
        cmd.end(now, outcome, output);
        if cancelled {
            self.report_cancelled(now, &mut cmd, false);
        } else {
            self.notify_completion(&mut cmd, false);
            self.follow_unit(now, &cmd);
            self.note_standby(&cmd);
            if cmd.interval_ms > 0
                && let Some(rsc) = self.resources.get_mut(&id)
            {
                cmd.not_before = Some(now.mono + Duration::from_millis(cmd.interval_ms.into()));
                rsc.recurring.push(cmd);
            }
        }
    }

    // --- cancelling -------------------------------------------------------------------------

    /// Cancels a queued action, or a recurring one in any state. Returns whether it was found.
    pub(super) fn cancel(&mut self, now: Now, id: &str, action: &Task, interval_ms: u32) -> bool {
        let Some(rsc) = self.resources.get_mut(id) else { return false };
        // In maintenance mode, an administrator may stop the unit.
        rsc.unit.end_watch();
        let waiting =
            rsc.pending.iter().position(|cmd| cmd.has_action_and_interval(action, interval_ms));
        if let Some(mut cmd) = waiting.and_then(|at| rsc.pending.remove(at)) {
            self.report_cancelled(now, &mut cmd, false);
            self.run_next(now, id);
            return true;
        }
        if let Some(at) =
            rsc.recurring.iter().position(|cmd| cmd.has_action_and_interval(action, interval_ms))
        {
            let mut cmd = rsc.recurring.remove(at);
            self.report_cancelled(now, &mut cmd, false);
            return true;
        }
        let running = rsc
            .active
            .take_if(|cmd| cmd.interval_ms > 0 && cmd.has_action_and_interval(action, interval_ms));
        let Some(mut cmd) = running else { return false };
        self.kill_cancelled(&mut cmd);
        if let Some(rsc) = self.resources.get_mut(id) {
            rsc.active = Some(cmd);
        }
        true
    }

    pub(super) fn kill_cancelled(&mut self, cmd: &mut Cmd) {
        if let (Some(job), false) = (cmd.job, cmd.cancelled) {
            self.outputs.push_back(Output::Kill { job, group: true, is_late: false });
        }
        cmd.cancelled = true;
        cmd.deadline = None;
    }

    pub(super) fn report_cancelled(&mut self, now: Now, cmd: &mut Cmd, deleted: bool) {
        if cmd.run_epoch == 0 {
            cmd.run_epoch = now.unix_seconds;
        }
        let rc = cmd.reported.map_or(ocf::OK, |(rc, _)| rc);
        cmd.outcome = Outcome::new(rc, ExecStatus::Cancelled);
        cmd.output.clear();
        self.notify_completion(cmd, deleted);
    }

    /// Fails the recurring monitors of started devices at once. Their registration ended with the
    /// fencer, so only a new start makes them active again.
    pub(super) fn on_fencer_lost(&mut self, now: Now) {
        let is_active =
            |rsc: &Resource| rsc.agent.class == Class::Stonith && rsc.device == DeviceState::Active;
        let devices = self.resources.iter().filter(|(_, rsc)| is_active(rsc));
        for id in devices.map(|(id, _)| id.clone()).collect::<Vec<_>>() {
            let Some(rsc) = self.resources.get_mut(&id) else { continue };
            rsc.device = DeviceState::Unknown;
            rsc.recurring.iter_mut().for_each(|cmd| cmd.not_before = None);
        }
        self.handle_timeout(now);
    }
}

/// Kills an action that has timed out.
pub(super) fn expire(now: Now, cmd: &mut Cmd, outputs: &mut VecDeque<Output>) {
    if let (Some(job), Some(deadline)) = (cmd.job, cmd.deadline)
        && deadline <= now.mono
    {
        cmd.deadline = None;
        // With `on-fail=block`, leave the agent's children for the administrator to inspect.
        let group = cmd.params.get("CRM_meta_on_fail").is_none_or(|value| value != "block");
        outputs.push_back(Output::Kill { job, group, is_late: true });
    }
}

/// Merges a recurring action into an existing duplicate, which then runs at once. Returns whether
/// there was one.
fn merge_recurring(rsc: &mut Resource, cmd: &Cmd) -> bool {
    if cmd.interval_ms == 0 {
        return false;
    }
    let all = rsc.pending.iter_mut().chain(&mut rsc.recurring).chain(&mut rsc.active);
    let mut same = all.filter(|known| {
        !known.cancelled && known.has_action_and_interval(&cmd.action, cmd.interval_ms)
    });
    let Some(known) = same.next() else { return false };
    known.call_id = cmd.call_id;
    known.client = cmd.client;
    known.options = cmd.options;
    known.userdata = cmd.userdata.clone();
    known.params = cmd.params.clone();
    known.timeout_ms = cmd.timeout_ms;
    known.reported = None;
    known.cause = Cause::Request;
    if known.job.is_none() {
        known.not_before = None;
    }
    true
}

/// Answers a probe of a fence device from its recorded state. A device has no process to check.
fn probe_outcome(device: DeviceState) -> Outcome {
    match device {
        DeviceState::Inactive => Outcome::new(ocf::NOT_RUNNING, ExecStatus::Done),
        DeviceState::Active => Outcome::new(ocf::OK, ExecStatus::Done),
        DeviceState::Unknown => Outcome::new(ocf::UNKNOWN_ERROR, ExecStatus::NotConnected)
            .with_reason("Lost connection to fencer"),
    }
}

fn device_after(before: DeviceState, cmd: &Cmd, outcome: &Outcome) -> DeviceState {
    let good = outcome.rc == ocf::OK && outcome.status == ExecStatus::Done;
    match cmd.action {
        Task::Start if good => DeviceState::Active,
        Task::Start if outcome.status == ExecStatus::NotConnected => DeviceState::Unknown,
        Task::Start => DeviceState::Inactive,
        Task::Stop if good => DeviceState::Inactive,
        _ => before,
    }
}

/// When to poll a pending service again; `None` if the action would time out first.
fn next_poll_at(now: Now, cmd: &Cmd) -> Option<Time> {
    let timeout = cmd.timeout();
    let delay = Duration::from_secs(2).min(timeout / 10).max(Duration::from_millis(10));
    let again = now.mono + delay;
    (again.since(cmd.queued_at) < timeout).then_some(again)
}
