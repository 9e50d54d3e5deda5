//! Runs the steps of an operation: selects their executors and handles results and timeouts.

use agents::Outcome;
use agents::exit_status::ExecStatus;
use base::Now;
use base::log::Priority;
use xml::Element;

use super::super::core::Core;
use super::super::operation::{Operation, State, is_good};
use super::super::plan::{Choice, Phase, Plan, Step, StepState, with_margin};
use super::super::watchdog;
use super::super::wire::why;
use super::super::wire::{self, options};

const ALL_FAILED: &str = "All nodes failed, or are unable, to fence target";

/// Names the device of a step in a log line.
fn using(step: &Step) -> String {
    step.device.as_ref().map(|device| format!(" using {device}")).unwrap_or_default()
}

/// The result of an operation that has no peer left to ask. `last` is the result of the last step.
fn final_failure(plan: &Plan, now: Now, last: Option<Outcome>) -> Outcome {
    let timeout = Outcome::new(1, ExecStatus::Timeout);
    match last {
        None if !plan.all_answered() => timeout.with_reason(ALL_FAILED),
        None => plan.obstacle.clone().unwrap_or(Outcome::new(1, ExecStatus::NoFenceDevice)),
        // Some devices of a level succeeded, but another is unavailable.
        Some(last) if is_good(&last) => {
            let cause = plan.obstacle.as_ref().map(|it| format!(": {}", why(it)));
            let reason = format!("All topology levels failed{}", cause.unwrap_or_default());
            Outcome::new(1, ExecStatus::Error).with_reason(reason)
        }
        // As upstream, report a timeout if the attempts took longer than the request allowed.
        Some(last) if last.status == ExecStatus::Error && plan.query_until <= now.mono => {
            timeout.with_reason(format!("{ALL_FAILED}: {}", why(&last)))
        }
        Some(last) => last,
    }
}

impl Core {
    /// Advances an operation until it ends or has to wait.
    pub(super) fn advance(&mut self, now: Now, id: &str) {
        loop {
            let Some(plan) = self.operations.get_mut(id).and_then(Operation::plan) else { return };
            if plan.step_state != StepState::Choosing || !plan.can_begin(now.mono) {
                return;
            }
            if plan.total_until.is_none() {
                plan.add_required();
                plan.split_reboot();
            }
            self.enter_phase(id);
            let Some(op) = self.operations.get_mut(id) else { return };
            let target = op.target.clone();
            let last = op.delegate.is_some().then(|| op.outcome.clone());
            let Some(plan) = op.plan() else { return };
            let Some(step) = plan.step().cloned() else { return };
            let device = step.device.as_ref().and_then(|id| self.devices.get(id));
            let only_off = device.is_some_and(|it| it.settings.command("reboot") == Some("off"));
            let skipped = if step.phase == Phase::On && only_off {
                Some("the device is configured to stay off (pcmk_reboot_action='off')")
            } else {
                plan.why_skipped()
            };
            let choice = if skipped.is_some() { Choice::NoPeer } else { plan.choose(now.mono) };
            match choice {
                Choice::Peer(peer) => return self.request_step(now, id, &peer),
                Choice::Wait => return,
                Choice::NoPeer => {}
            }
            // The target is already off, so an `on` step without an executor is skipped.
            if step.phase == Phase::On {
                let is_complete = plan.step_done();
                let why = skipped.unwrap_or("no other node can use the device");
                let text = format!("Not turning {target} back on{} because {why}", using(&step));
                self.log(Priority::Notice, text);
                if is_complete {
                    return self.announce(id, wire::done());
                }
                continue;
            }
            let by_watchdog = step.device.as_deref().is_none_or(|id| id == watchdog::DEVICE);
            let was_asked =
                self.peers.keys().any(|it| it.eq_ignore_ascii_case(&target) && plan.has_tried(it));
            if plan.all_answered() && by_watchdog && !was_asked && self.watchdog_resets(id) {
                // A member may have quorum, so it must reset itself.
                return match self.peer_named(&target).cloned() {
                    Some(member) => self.request_step(now, id, &member),
                    None => self.await_watchdog(now, id, None),
                };
            }
            let refusal = self.watchdog_refusal(&target).filter(|_| by_watchdog);
            let Some(plan) = self.operations.get_mut(id).and_then(Operation::plan) else { return };
            plan.obstacle = plan.obstacle.take().or(refusal);
            if plan.has_topology && plan.next_level() {
                continue;
            }
            let outcome = final_failure(plan, now, last);
            return self.announce(id, outcome);
        }
    }

    /// Logs when a reboot continues as `off` or as `on`.
    fn enter_phase(&mut self, id: &str) {
        let Some(op) = self.operations.get_mut(id) else { return };
        let (target, client) = (op.target.clone(), op.requester.client_name.clone());
        let Some(plan) = op.plan() else { return };
        let text = match plan.enter_phase() {
            Some(Phase::Off) if plan.has_several_devices() => {
                format!("Remapping multiple-device reboot targeting {target} to 'off'")
            }
            Some(Phase::Off) => format!(
                "Remapping reboot targeting {target} to 'off' because the node rejoined during \
                 its last fencing"
            ),
            Some(Phase::On) => {
                format!(
                    "Remapped 'off' targeting {target} complete, remapping to 'on' for {client}"
                )
            }
            Some(Phase::Whole) | None => return,
        };
        self.log(Priority::Notice, format!("{text} | id={id}"));
    }

    /// Asks a peer to execute the current step.
    fn request_step(&mut self, now: Now, id: &str, peer: &str) {
        let is_watchdog_self_fencing = self
            .operations
            .get(id)
            .is_some_and(|op| peer.eq_ignore_ascii_case(&op.target) && self.watchdog_resets(id));
        let Some(op) = self.operations.get_mut(id) else { return };
        let Some(plan) = op.plan() else { return };
        let Some(step) = plan.step().cloned() else { return };
        let delay_s = plan.delay_s;
        let action = plan.action_of(step.phase).to_owned();
        let timeout_s = match &step.device {
            Some(_) => plan.step_time_s(peer),
            // The peer applies its devices' timeouts itself.
            None => plan.base_timeout_s,
        };
        // The first step sets the total timeout; an unplanned step extends it.
        let total = match plan.total_until {
            None => Some(plan.total_time_s(peer)),
            Some(until) => {
                let more = plan.step_time_s(peer);
                (until < now.mono + with_margin(more)).then_some(more)
            }
        };
        plan.start_step(now.mono, peer);
        if let Some(seconds) = total {
            plan.total_until = Some(now.mono + with_margin(seconds));
        }
        op.delegate = Some(peer.to_owned());
        op.state = State::Exec;
        let topology = if step.device.is_some() { options::TOPOLOGY } else { 0 };
        let mut request = Element::new("stonith_command")
            .with("__name__", "stonith_command")
            .with("t", "stonith-ng")
            .with("st_async_id", id)
            .with("st_op", "st_fence")
            .with("st_callid", op.requester.call_id.as_str())
            .with("st_callopt", (op.requester.options | topology).to_string())
            .with("st_remote_op", id)
            .with("st_target", op.target.as_str())
            .with("st_device_action", action.as_str())
            .with("st_origin", self.own.as_str())
            .with("st_clientid", op.requester.client_id.as_str())
            .with("st_clientname", op.requester.client_name.as_str())
            .with("st_timeout", timeout_s.to_string())
            .with("st_delay", delay_s.to_string());
        if let Some(device) = &step.device {
            request.set("st_device_id", device.as_str());
        } else if is_watchdog_self_fencing && op.requester.options & options::ALLOW_SELF == 0 {
            request.set("st_device_id", watchdog::DEVICE);
        }
        let using = using(&step);
        let (target, client) = (op.target.clone(), op.requester.client_name.clone());
        let text = format!(
            "Requesting that {peer} perform '{action}' action targeting {target}{using} | for \
             client {client} ({timeout_s}s, {delay_s}s)"
        );
        self.log(Priority::Notice, text);
        if let Some(seconds) = total {
            let seconds = u32::try_from(with_margin(seconds).as_secs()).unwrap_or(u32::MAX);
            let text = format!(
                "Total timeout set to {seconds} for peer's fencing targeting {target} for \
                 {client}|id={id}"
            );
            self.log(Priority::Info, text);
            self.broadcast_timeout(id, seconds);
        }
        self.send(Some(peer), request);
        if is_watchdog_self_fencing {
            self.await_watchdog(now, id, Some(peer));
        }
    }

    pub(super) fn on_step_result(&mut self, now: Now, from: &str, message: &Element) {
        let id = wire::attr(message, "st_remote_op").unwrap_or_default().to_owned();
        let device = message.get("st_device_id");
        let outcome = wire::outcome_of(message);
        let Some(plan) = self.operations.get_mut(&id).and_then(Operation::plan) else { return };
        let expected = match &plan.step_state {
            StepState::Executing { peer, .. } | StepState::Watchdog { peer: Some(peer), .. } => {
                peer.eq_ignore_ascii_case(from)
            }
            _ => false,
        };
        // Ignore a late result for an earlier device.
        let outdated = plan.step().is_none_or(|step| {
            step.device.as_deref().is_some_and(|id| device.is_some_and(|device| device != id))
        });
        let switches_off = plan.step().is_some_and(|step| step.phase != Phase::On);
        if expected && !outdated {
            if switches_off && let Some(op) = self.operations.get_mut(&id) {
                op.off_after_rejoin = message.get("st_struck_last") == Some("true");
            }
            self.step_ended(now, &id, outcome, false);
        }
    }

    /// Ends the current step. `silent` means that the peer timed out or was lost without a result.
    pub(super) fn step_ended(&mut self, now: Now, id: &str, outcome: Outcome, silent: bool) {
        if !is_good(&outcome) {
            self.log_failed_step(id, &outcome);
        }
        let Some(op) = self.operations.get_mut(id) else { return };
        op.outcome = outcome.clone();
        let Some(plan) = op.plan() else { return };
        plan.step_state = StepState::Choosing;
        let good = is_good(&outcome);
        if good || plan.step().is_some_and(|step| step.phase == Phase::On) {
            if plan.step_done() {
                return self.announce(id, wire::done());
            }
        } else if silent {
            // Stay on this step: another peer may be able to use the device.
        } else if plan.has_topology {
            if !plan.next_level() {
                return self.announce(id, outcome);
            }
        } else if outcome.status == ExecStatus::Timeout {
            return self.announce(id, outcome);
        }
        self.advance(now, id);
    }

    fn log_failed_step(&mut self, id: &str, outcome: &Outcome) {
        let Some(op) = self.operations.get_mut(id) else { return };
        let (target, peer) = (op.target.clone(), op.delegate.clone().unwrap_or_default());
        let Some(plan) = op.plan() else { return };
        let Some(step) = plan.step() else { return };
        let result = match step.phase {
            Phase::On => ". The node counts as fenced, and may still be off",
            Phase::Whole | Phase::Off => "",
        };
        let text = format!(
            "Action '{}' targeting {target}{} failed on {peer}: {}{result} | id={id}",
            plan.action_of(step.phase),
            using(step),
            why(outcome)
        );
        self.log(Priority::Warning, text);
    }

    /// Handles expired deadlines.
    pub(in crate::fenced) fn operations_timed_out(&mut self, now: Now) {
        let due = |op: &&Operation| op.next_deadline().is_some_and(|at| at <= now.mono);
        let late: Vec<String> =
            self.operations.values().filter(due).map(|op| op.id.clone()).collect();
        for id in late {
            self.operation_timed_out(now, &id);
        }
    }

    fn operation_timed_out(&mut self, now: Now, id: &str) {
        let Some(op) = self.operations.get_mut(id) else { return };
        let Some(plan) = op.plan() else {
            // The relayed request got no result.
            let outcome = Outcome::new(1, ExecStatus::Timeout).with_reason(
                "The peer that was asked to fence the target reported no result in time",
            );
            return self.finish(now, id, &outcome, None);
        };
        match plan.step_state.clone() {
            StepState::Watchdog { until, incarnation, peer: asked } if until <= now.mono => {
                let (has_left, target) = (plan.has_lost_target, op.target.clone());
                // If only its fencer has restarted, the node has stayed in the ring.
                let has_stayed = !has_left
                    && self.names.id_of(&target).is_some_and(|it| self.ring.contains(&it));
                // Pacemaker's fencers have no incarnation.
                let has_restarted = op.target_is_back
                    && !has_stayed
                    && incarnation.is_none_or(|it| self.incarnations.of(&target) != Some(&it));
                if self.peer_named(&target).is_some() && !has_restarted {
                    return self.step_ended(now, id, watchdog::not_reset(&target), false);
                }
                if self.lacks_quorum && asked.is_none() {
                    return self.announce(id, watchdog::may_have_quorum(&target));
                }
                // The target may have shut down during the wait.
                if let Some(outcome) = self.watchdog_refusal(&target) {
                    return self.step_ended(now, id, outcome, false);
                }
                let text = format!(
                    "Target {target} is considered fenced: its watchdog timeout has expired | id={id}"
                );
                self.log(Priority::Notice, text);
                self.step_ended(now, id, wire::done(), false);
            }
            StepState::Executing { until, .. } if until <= now.mono => {
                let outcome = Outcome::new(1, ExecStatus::Timeout)
                    .with_reason("Peer did not return fence result within timeout");
                self.step_ended(now, id, outcome, true);
            }
            _ if plan.total_until.is_some_and(|until| until <= now.mono) => {
                let is_already_off = plan.step().is_some_and(|step| step.phase == Phase::On);
                let outcome = if is_already_off {
                    wire::done()
                } else {
                    Outcome::new(1, ExecStatus::Timeout)
                        .with_reason("Fencing did not complete within a total timeout")
                };
                self.announce(id, outcome);
            }
            _ => self.advance(now, id),
        }
    }
}
