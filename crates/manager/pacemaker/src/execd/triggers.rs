//! Runs a recurring monitor early when its resource may have failed.
//!
//! A change of the host only moves the monitor's next run. The result is reported as usual, so
//! controllers of any release act on it.

use std::time::Duration;

use agents::Call;
use agents::exit_status::ocf;
use agents::watch::{Change, Subject};
use base::Now;

use super::command::{Cause, Cmd};
use super::core::{Core, Output};
use super::event_state::{RESOURCE_RATE, Rate};

/// For each kind of change on a node. A link with many addresses must not delay other recoveries.
const NODE_RATE: Rate = Rate { burst: 20, period: Duration::from_millis(100) };
/// Lets the parent reap a process, and a successor write its pid file.
const SHORT_DELAY: Duration = Duration::from_millis(50);
/// For states that an administrator's next command often ends, as in `umount; mount`.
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
        } else if cmd.action == "stop" || unit.is_some() && is_unmonitored {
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
        // A monitor that polls a restarting unit could otherwise meet one restart after the other.
        if let Some(polling) = rsc.pending.front_mut().filter(|cmd| cmd.started_at.is_some()) {
            polling.not_before = polling.not_before.min(Some(now.mono + SHORT_DELAY));
            return;
        }
        rsc.events.has_lost_process |= change == Change::ProcessEnded;
        let is_final = !matches!(change, Change::Link | Change::Unmounted | Change::UnitInactive);
        // A stop can take a neighbour down whose own stop is about to be requested.
        let delay = if is_final && !self.is_stopping_any() { SHORT_DELAY } else { LONG_DELAY };
        self.advance_monitor(now, id, change, delay);
    }

    /// Call when a run has ended, and a recurring action is waiting again.
    pub(super) fn follow_up(&mut self, now: Now, id: &str) {
        let Some(rsc) = self.resources.get_mut(id) else { return };
        let missed = rsc.events.missed.take();
        // The agent may still have seen the process, its workers, or a container's old state.
        if std::mem::take(&mut rsc.events.has_lost_process) {
            self.advance_monitor(now, id, Change::ProcessEnded, LONG_DELAY);
        }
        if let Some(change) = missed {
            self.on_change(now, id, change);
        }
    }

    fn is_stopping_any(&self) -> bool {
        let mut active =
            self.running.values().filter_map(|id| self.resources.get(id)?.active.as_ref());
        active.any(|cmd| matches!(cmd.action.as_str(), "stop" | "demote" | "migrate_to"))
    }

    /// Of several monitors, only the most frequent one runs: the others are usually expensive.
    fn advance_monitor(&mut self, now: Now, id: &str, change: Change, delay: Duration) {
        let Some(rsc) = self.resources.get_mut(id) else { return };
        // A queued monitor is due, or waits for its `start-delay`.
        let monitors = rsc.recurring.iter_mut().filter(|cmd| cmd.is_recurring_monitor());
        let Some(monitor) = monitors.min_by_key(|cmd| cmd.interval_ms) else { return };
        let is_known = match (change, monitor.last_rc) {
            (Change::Link, _) | (_, None) => false,
            (Change::UnitActive, Some(rc)) => rc == ocf::OK,
            (_, Some(rc)) => !is_running(rc),
        };
        let node_budget = self.budgets.entry(change).or_default();
        let wait = rsc.events.budget.wait(now.mono, RESOURCE_RATE);
        let due = now.mono + delay.max(wait).max(node_budget.wait(now.mono, NODE_RATE));
        let Some(regular) = monitor.not_before.filter(|at| due < *at && !is_known) else { return };
        monitor.not_before = Some(due);
        if monitor.cause == Cause::Request {
            monitor.cause = Cause::Change { regular };
            rsc.events.budget.spend(now.mono, RESOURCE_RATE);
            node_budget.spend(now.mono, NODE_RATE);
        }
    }
}

/// Whether a monitor's exit code means that the resource runs. 190 and 191 mean "degraded".
pub(super) fn is_running(rc: i32) -> bool {
    matches!(rc, ocf::OK | ocf::RUNNING_PROMOTED | 190 | 191)
}
