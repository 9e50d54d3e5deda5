//! Handles state changes of the state machine and expired timers.
//!
//! Source: `spec/pacemaker-cluster.md` §4.5, §4.10.

use super::*;

impl Controller {
    // --- state changes ------------------------------------------------------------------------

    pub(in crate::controld) fn on_state_change(&mut self, from: State, to: State) {
        let text = format!(
            "State transition {} -> {} | input={} cause={} origin={}",
            from.as_str(),
            to.as_str(),
            self.current.input.as_str(),
            self.current.cause.as_str(),
            self.current.origin
        );
        self.log(Priority::Notice, text);
        if to != State::Election && from != State::ReleaseDc {
            self.election.stop_timer();
        }
        let mut actions = vec![
            if to == State::Integration {
                Action::IntegrateTimerStart
            } else {
                Action::IntegrateTimerStop
            },
            if to == State::FinalizeJoin {
                Action::FinalizeTimerStart
            } else {
                Action::FinalizeTimerStop
            },
        ];
        if to != State::Pending {
            actions.push(Action::DcTimerStop);
        }
        if to != State::Idle {
            self.timers.recheck = None;
        }
        if from == State::FinalizeJoin && to == State::PolicyEngine {
            self.populate_nodes();
            self.populate_status(StateFields::ALL, "do_state_transition");
        }
        match to {
            State::Pending => {
                self.cib_primary(false);
                self.unset_dc();
                self.feature_set.clear_dc();
            }
            State::Election => {
                self.unset_dc();
                self.feature_set.clear_dc();
            }
            State::NotDc => {
                self.fencing.clear_cleanup();
                if self.flags.shutdown {
                    actions.push(Action::ShutdownReq);
                }
            }
            State::Recovery => actions.push(Action::Recover),
            State::PolicyEngine => self.check_confirmed(),
            State::Stopping | State::Terminate => {
                self.flags.shutdown = true;
                self.fsm.shutting_down = true;
            }
            State::Idle => {
                if self.flags.shutdown {
                    actions.push(Action::ShutdownReq);
                }
                self.start_recheck_timer();
            }
            _ => {}
        }
        if !matches!(to, State::Recovery | State::Pending) {
            self.fsm.remove(Actions::of(&[Action::Recover]));
        }
        self.fsm.add(Actions::of(&actions));
    }

    pub(super) fn check_confirmed(&mut self) {
        let n_active = self.group.peers().n_active();
        let n_confirmed = self.nodes.count(Phase::Confirmed);
        let n_finalized = self.nodes.count(Phase::Finalized);
        if n_finalized > 0 {
            let text = format!("{n_finalized} cluster nodes failed to confirm their join");
            self.log(Priority::Error, text);
        }
        if n_confirmed > n_active {
            self.log(Priority::Warning, "More join confirmations than active peers");
            self.queue_input(FsmInput::Election, Cause::Internal, "do_state_transition");
        } else if n_confirmed < n_active && self.join_is_outdated() {
            self.queue_input(FsmInput::NodeJoin, Cause::Internal, "do_state_transition");
        }
    }

    pub(super) fn start_recheck_timer(&mut self) {
        let mut period = self.options.recheck_interval;
        if let Some(recheck_by) = self.graph.recheck_by {
            let left = recheck_by.saturating_sub(self.epoch());
            let until = if left == 0 {
                std::time::Duration::from_millis(500)
            } else {
                std::time::Duration::from_secs(left)
            };
            period = if period.is_zero() { until } else { period.min(until) };
        }
        if let Some(again) = self.fencing.retry_delay() {
            period = if period.is_zero() { again } else { period.min(again) };
        }
        self.timers.recheck = if period.is_zero() { None } else { self.after(period) };
    }

    // --- timers -------------------------------------------------------------------------------

    pub(in crate::controld) fn pop_timers(&mut self) {
        let now = self.now.mono;
        fn due(timer: &mut Option<base::Time>, now: base::Time) -> bool {
            let due = timer.is_some_and(|at| at <= now);
            if due {
                *timer = None;
            }
            due
        }
        // Clearing the timer is enough: stalled actions are retried after every event.
        due(&mut self.timers.wait, now);
        if due(&mut self.timers.fencer, now)
            && self.flags.started
            && !self.flags.shutdown
            && !self.connected.contains(&Service::Fencer)
        {
            self.output(Output::Connect(Service::Fencer));
        }
        if due(&mut self.timers.dc, now) {
            self.log(Priority::Info, "Election trigger: no DC answered");
            self.queue_input(FsmInput::DcTimeout, Cause::Timer, "crm_timer_popped");
        }
        if due(&mut self.timers.integrate, now) {
            let input = if self.nodes.count(Phase::Welcomed) == 0 {
                FsmInput::Election
            } else {
                FsmInput::Integrated
            };
            // Nodes that sent no join request in time are left out of this round.
            self.nodes.reset_phases(|phase| phase == Phase::Welcomed);
            self.queue_input(input, Cause::Timer, "crm_timer_popped");
        }
        if due(&mut self.timers.finalize, now) && self.fsm.state() == State::FinalizeJoin {
            self.queue_input(FsmInput::Election, Cause::Timer, "crm_timer_popped");
        }
        if due(&mut self.timers.recheck, now) && self.fsm.state() == State::Idle {
            self.queue_input(FsmInput::PeCalc, Cause::Timer, "crm_timer_popped");
        }
        if due(&mut self.timers.transition, now) {
            self.queue_input(FsmInput::PeCalc, Cause::Timer, "crm_timer_popped");
        }
        if due(&mut self.timers.shutdown, now) {
            self.log(Priority::Error, "Shutdown took too long, escalating");
            self.queue_input(FsmInput::Stop, Cause::Timer, "crm_timer_popped");
        }
        if due(&mut self.timers.quorum_gained, now) {
            self.abort_transition(INFINITY, Completion::Restart, "Quorum gained");
        }
        if self.planning.next_deadline().is_some_and(|at| at <= now) {
            self.planning.cancel_request();
            if self.flags.is_dc {
                self.log(Priority::Crit, "The scheduler did not answer in time; exiting");
                self.halt(100);
            }
        }
        if due(&mut self.timers.throttle, now) {
            self.timers.throttle = self.after(std::time::Duration::from_secs(30));
            self.request_load();
        }
        if due(&mut self.timers.fence_history, now) {
            self.sync_fence_history();
        }
        self.on_backoff_timeout();
        let outcome = self.election.handle_timeout(now);
        self.apply_election_outcome(outcome);
        self.expire_grace_periods();
        self.on_executor_timeout();
        self.fail_overdue_actions();
    }
}
