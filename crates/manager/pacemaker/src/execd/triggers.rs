//! Runs a recurring monitor early after a crash: a process has ended, or a unit has failed.
//!
//! Only the CIB shows whether the resource is managed and what its failure causes, and both can
//! change while the monitor recurs. So the executor reports each crash to its controller, and
//! advances the monitor only on that controller's request. Other controllers than ours send none.
//! The monitor's result is reported as usual.

use std::time::Duration;

use agents::Call;
use agents::exit_status::ocf;
use agents::watch::{Change, Subject};
use base::Now;
use cib::task::Task;

use super::command::{Cause, Cmd, Crash};
use super::core::{Core, Output};
use super::event_state::{RESOURCE_RATE, Rate};
use super::wire;

/// For all processes of a node, and for all its units.
const NODE_RATE: Rate = Rate { burst: 20, period: Duration::from_millis(100) };
/// Lets the parent reap a process, and a successor write its pid file. The controller answers
/// during this time.
const SHORT_DELAY: Duration = Duration::from_millis(50);
/// systemd has finished with a failed unit, and only repeats its signal during this time.
const UNIT_DELAY: Duration = Duration::from_millis(10);
/// For a crash that the monitor may have missed, or that the cluster itself may have caused.
const LONG_DELAY: Duration = Duration::from_secs(1);

impl Core {
    /// Updates what the shell watches, before the first run of `cmd`.
    pub(super) fn update_subjects(&mut self, cmd: &Cmd, call: &Call) {
        if !self.follows_changes || cmd.last_rc.is_some() {
            return;
        }
        let unit = Subject::unit(&call.agent);
        let is_unmonitored = self.resources.get(&cmd.rsc).is_some_and(|it| it.recurring.is_empty());
        let subjects = if cmd.is_recurring_monitor() {
            Subject::all_of(call)
        } else if cmd.action == Task::Stop || unit.is_some() && is_unmonitored {
            Vec::from_iter(unit)
        } else {
            return;
        };
        self.outputs.push_back(Output::Watch { resource: cmd.rsc.clone(), subjects });
    }

    pub(super) fn on_change(&mut self, now: Now, id: &str, change: Change) {
        let Some(rsc) = self.resources.get_mut(id).filter(|_| self.follows_changes) else { return };
        if rsc.active.is_some() {
            rsc.events.missed = Some(change);
            return;
        }
        if rsc.events.standby.is_some() {
            return self.on_standby_change(now, id, change);
        }
        match change {
            Change::ProcessEnded | Change::UnitFailed => {
                rsc.events.has_lost_process |= change == Change::ProcessEnded;
                // A stop can take a neighbour down whose own stop is about to be requested.
                let delay = match change {
                    _ if self.is_stopping_any() => LONG_DELAY,
                    Change::UnitFailed => UNIT_DELAY,
                    _ => SHORT_DELAY,
                };
                self.note_crash(now, id, change, delay);
            }
            // A monitor that polls a restarting unit could otherwise meet one restart after the
            // other.
            Change::UnitActive => {
                if let Some(polling) = rsc.pending.front_mut().filter(|cmd| cmd.is_polling()) {
                    polling.not_before = polling.not_before.min(Some(now.mono + SHORT_DELAY));
                }
            }
            // An administrator or a package has stopped it, and may be about to start it again.
            Change::UnitInactive => {}
        }
    }

    /// Call when a run has ended, and a recurring action is waiting again.
    pub(super) fn follow_up(&mut self, now: Now, id: &str) {
        let Some(rsc) = self.resources.get_mut(id) else { return };
        let missed = rsc.events.missed.take();
        // The agent may still have seen the process, its workers, or a container's old state.
        if std::mem::take(&mut rsc.events.has_lost_process) {
            self.note_crash(now, id, Change::ProcessEnded, LONG_DELAY);
        }
        if let Some(change) = missed {
            self.on_change(now, id, change);
        }
    }

    fn is_stopping_any(&self) -> bool {
        let mut active =
            self.running.values().filter_map(|id| self.resources.get(id)?.active.as_ref());
        active.any(|cmd| cmd.action.is_stopping())
    }

    /// Of several monitors, only the most frequent one runs: the others are usually expensive.
    fn note_crash(&mut self, now: Now, id: &str, change: Change, delay: Duration) {
        let Some(rsc) = self.resources.get_mut(id) else { return };
        // Any other queued monitor is due, or waits for its `start-delay`.
        let polling = rsc.pending.front_mut().filter(|cmd| cmd.is_polling());
        let waiting = rsc.recurring.iter_mut().filter(|cmd| cmd.is_recurring_monitor());
        let Some(monitor) = polling.or(waiting.min_by_key(|cmd| cmd.interval_ms)) else { return };
        let node_budget = self.budgets.entry(change).or_default();
        let wait = rsc.events.budget.wait(now.mono, RESOURCE_RATE);
        let wait = delay.max(wait).max(node_budget.wait(now.mono, NODE_RATE));
        let due = now.mono + wait;
        let is_known = monitor.last_rc.is_some_and(|rc| !is_running(rc));
        if is_known || monitor.not_before.is_none_or(|at| at <= due) {
            return;
        }
        // An earlier answer could be outdated when the monitor runs.
        let crash = Crash { report_at: Some(now.mono + wait.saturating_sub(SHORT_DELAY)), due };
        match monitor.crash.filter(|it| it.report_at.is_some() || it.due > now.mono) {
            Some(earlier) if earlier.due <= due => return,
            Some(_) => {}
            None => {
                rsc.events.budget.spend(now.mono, RESOURCE_RATE);
                node_budget.spend(now.mono, NODE_RATE);
            }
        }
        monitor.crash = Some(crash);
    }

    /// Reports the resource's crash to the controller, if that is due.
    pub(super) fn report_crash(&mut self, now: Now, id: &str) {
        let Some(rsc) = self.resources.get_mut(id) else { return };
        let mut all = rsc.recurring.iter_mut().chain(rsc.pending.front_mut());
        let due = all.find_map(|cmd| {
            cmd.crash.as_mut()?.report_at.take_if(|at| *at <= now.mono).map(|_| cmd.interval_ms)
        });
        if let Some(interval_ms) = due {
            self.broadcast(&wire::crash(id, interval_ms));
        }
    }

    /// Handles the controller's request. It is void if the monitor has run since the crash.
    pub(super) fn advance_monitor(&mut self, id: &str, interval_ms: u32) {
        let Some(rsc) = self.resources.get_mut(id) else { return };
        let waiting = rsc.recurring.iter_mut().map(|cmd| (cmd, true));
        for (monitor, is_waiting) in waiting.chain(rsc.pending.front_mut().map(|cmd| (cmd, false)))
        {
            if monitor.interval_ms == interval_ms
                && let Some(Crash { due, .. }) = monitor.crash.take()
                && let Some(regular) = monitor.not_before.filter(|at| due < *at)
            {
                monitor.not_before = Some(due);
                if is_waiting && monitor.cause == Cause::Request {
                    monitor.cause = Cause::Crash { regular };
                }
            }
        }
    }
}

/// Whether a monitor's exit code means that the resource runs. 190 and 191 mean "degraded".
pub(super) fn is_running(rc: i32) -> bool {
    matches!(rc, ocf::OK | ocf::RUNNING_PROMOTED | 190 | 191)
}
