//! The controller's entry points and the loop that drives the state machine.

use super::*;
use crate::controld::transition::throttle::Mode;

impl Controller {
    /// Handles one event and runs the state machine until it needs more input.
    pub fn handle_input(&mut self, now: Now, input: Input<'_>) {
        self.now = now;
        // Arms that return early cannot unblock a stalled action.
        match input {
            Input::CpuTime(used) => {
                self.cpu_time = used;
                return;
            }
            Input::Start => self.on_start(),
            Input::ConnectResult { service, ok } => self.on_connect_result(service, ok),
            Input::Disconnected(service) => {
                if !self.connected.remove(&service) {
                    return;
                }
                self.on_disconnected(service);
            }
            Input::Shutdown => self.begin_shutdown(),
            Input::Load(sample) => self.on_load(sample),
            Input::Group(event) => self.on_group(event),
            Input::GroupLeaving(nodes) => return nodes.clone_into(&mut self.leaving),
            Input::Quorum { quorate, ring, members } => self.on_quorum(quorate, ring, members),
            Input::ClientMessage { client, user, message } => {
                self.on_client_message(client, user, message)
            }
            Input::ClientsRemaining(clients) => return self.on_clients_remaining(clients),
            Input::CibReply { tag, rc, output } => {
                let Some(call) = self.cib_calls.remove(&tag) else { return };
                self.on_cib_reply(call, rc, output);
            }
            Input::CibChanged(patch) => self.on_cib_changed(patch),
            Input::CibReplaced(sections) => self.on_cib_replaced(sections),
            Input::SchedulerMessage(message) => self.on_scheduler_message(message),
            Input::FencerReply { tag, reply } => self.on_fencer_reply(tag, reply),
            Input::FencerNotification(event) => self.on_fencer_notification(event),
            Input::ExecutorReply { tag, rc } => self.on_executor_reply(tag, rc),
            Input::ExecutorNotification(event) => self.on_executor_notification(event),
            Input::Metadata { key, text } => self.on_metadata(key, text),
            Input::RemoteOpened { node, link, result } => self.on_remote_opened(node, link, result),
            Input::RemoteReply { node, link, tag, reply } => {
                self.on_remote_reply(node, link, tag, reply)
            }
            Input::RemoteEvent { node, link, event } => self.on_remote_event(node, link, event),
            Input::RemoteLost { node, link } => self.on_remote_lost(node, link),
            Input::RemoteShutdownRequest(node) => self.on_remote_shutdown_request(node),
            Input::RemoteSession(node) => return self.on_remote_session(node),
        }
        self.run();
    }

    fn on_start(&mut self) {
        self.log(Priority::Notice, "Starting Pacemaker cluster node agent (Quorate controller)");
        if self.setup.respawned {
            self.nodes.note_ran_alone();
        }
        self.queue_input(FsmInput::Startup, Cause::Startup, "crmd_init");
    }

    fn on_connect_result(&mut self, service: Service, ok: bool) {
        self.connecting.remove(&service);
        if ok {
            self.connected.insert(service);
            self.connect_tries.remove(&service);
            if service == Service::Fencer {
                self.on_fencer_connected();
            } else {
                self.timers.wait = None;
            }
        } else if service == Service::Fencer {
            self.timers.fencer = self.after(CONNECT_RETRY);
        } else {
            *self.connect_tries.entry(service).or_default() += 1;
            if self.timers.wait.is_none() {
                self.timers.wait = self.after(CONNECT_RETRY);
            }
        }
    }

    fn on_group(&mut self, event: &GroupEvent) {
        match event {
            GroupEvent::Message { name, xml, from } => self.on_peer_message(*from, name, xml),
            GroupEvent::Peer(change) => self.peer_changed(change),
            GroupEvent::Membership { .. } => self.leaving.clear(),
            GroupEvent::Refused { from, why: reason } => {
                self.log(Priority::Error, format!("Dropped message of node {from}: {reason}"));
            }
            GroupEvent::Evicted => {
                self.log(Priority::Crit, "Lost connection to cluster layer, shutting down");
                self.exit_code = 102;
                self.halt(102);
            }
        }
    }

    /// Handles all expired timers.
    pub fn handle_timeout(&mut self, now: Now) {
        self.now = now;
        self.pop_timers();
        self.run();
    }

    /// When to call [`handle_timeout`](Self::handle_timeout) next.
    pub fn next_deadline(&self) -> Option<Time> {
        self.timers
            .all()
            .into_iter()
            .flatten()
            .chain(self.election.next_deadline())
            .chain(self.graph.next_deadline())
            .chain(self.planning.next_deadline())
            .chain(self.backoff.next_deadline())
            .chain(self.nodes.next_deadline())
            .chain(self.executors.next_deadline())
            .min()
    }

    pub(in crate::controld) fn begin_shutdown(&mut self) {
        if self.flags.shutdown {
            self.log(Priority::Error, "Escalating shutdown");
            self.queue_input_first(FsmInput::Error, Cause::Shutdown, "crm_shutdown");
            return;
        }
        self.log(Priority::Notice, "Shutting down cluster resource manager");
        self.flags.shutdown = true;
        self.fsm.shutting_down = true;
        self.queue_input(FsmInput::Shutdown, Cause::Shutdown, "crm_shutdown");
        self.timers.shutdown = self.after(self.options.shutdown_escalation);
    }

    pub(in crate::controld) fn halt(&mut self, code: i32) {
        let code = if self.flags.stay_down && code == 0 { 100 } else { code };
        let code = if self.flags.in_recovery && code == 0 { 1 } else { code };
        self.halted = true;
        self.output(Output::Exit(code));
    }

    /// Runs until nothing is left to do without new input.
    fn run(&mut self) {
        self.fsm.resume();
        loop {
            while let Some(step) = if self.halted { None } else { self.fsm.step() } {
                match step {
                    Step::Took(event, change) => {
                        self.current = event;
                        if let Some(change) = change {
                            self.on_state_change(change.from, change.to);
                        }
                    }
                    Step::Do(action) => self.execute(action),
                }
            }
            if !std::mem::take(&mut self.pass_requested) || self.halted {
                break;
            }
            self.graph_pass();
            // Stalled actions may be waiting for the transition to end.
            self.fsm.resume();
        }
        self.maybe_start_fast();
    }

    /// Shortens `dc-deadtime` when all configured nodes are present and quorate: no DC can still be
    /// booting, and a running one answers at once.
    pub(super) fn maybe_start_fast(&mut self) {
        if self.fsm.state() != State::Pending || self.dc_name.is_some() {
            self.fast_start_armed = false;
            return;
        }
        let Some(deadline) = self.timers.dc else { return };
        let wanted = self.setup.n_configured.unwrap_or(usize::MAX);
        // A node that has joined before has just lost its DC and need not wait for missing nodes.
        let complete = self.flags.join_ok || self.group.peers().n_active() >= wanted;
        if self.fast_start_armed || !self.quorate || !complete {
            return;
        }
        self.fast_start_armed = true;
        self.timers.dc = Some(deadline.min(self.now.mono + FAST_START));
    }

    fn on_load(&mut self, sample: Sample) {
        if let Some(mode) = self.throttle.update_mode(sample) {
            if mode >= Mode::High {
                let text = format!(
                    "High CPU load detected: {:.2} (CIB manager: {:.2}); running one action at a time",
                    sample.load, sample.cib
                );
                self.log(Priority::Notice, text);
            }
            let max = self.throttle.job_max();
            let mut message = self.request("throttle", None, "crmd", "crmd", None);
            message.set("crm-limit-mode", (mode as u32).to_string());
            message.set("crm-limit-max", max.to_string());
            self.send_peer(None, &message);
        }
    }

    /// Postpones `action` and the remaining actions of the current event.
    pub(in crate::controld) fn stall(&mut self, action: Action) {
        let current = self.current.clone();
        self.fsm.stall(action, &current);
    }
}
