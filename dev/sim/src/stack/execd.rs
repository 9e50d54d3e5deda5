//! Runs the executor's core (its state machine) on a simulated host, and simulates the real
//! daemon's I/O. The controller is its only client, with the number 1.

use std::io;
use std::time::Duration;

use agents::exit_status::{ExecStatus, ocf};
use agents::watch::Change;
use agents::{Call, Outcome};
use pacemaker::controld::core::Input as ControldInput;
use pacemaker::controld::output::Service;
use pacemaker::execd::command::JobId;
use pacemaker::execd::core::{Core, Input, Output};
use pacemaker::execd::fencer::{Next, Requests, not_connected};
use rand::RngExt;
use xml::Element;

use super::admin;
use super::agents::AgentFault;
use super::host::{EXECD, Env, Host, Port, Queued};
use super::steps::Step;

impl Host {
    /// Handles a command from the controller and returns the reply.
    pub(crate) fn ask_executor(&mut self, env: &mut Env<'_>, request: &Element) -> Option<Element> {
        let daemons = self.daemons.as_mut()?;
        self.running.steps.note_request(request);
        daemons.executor.handle_input(env.clocks(), Input::Request { client: 1, request });
        self.drain_executor(env)
    }

    pub(crate) fn connect_executor(&mut self, env: &mut Env<'_>) {
        if let Some(daemons) = &mut self.daemons {
            let connected = Input::Connected {
                client: 1,
                uuid: format!("executor-{}", self.next_pid),
                privileged: true,
            };
            daemons.executor.handle_input(env.clocks(), connected);
        }
        let hello = Element::new("lrmd_command")
            .with("t", "lrmd")
            .with("lrmd_op", "register")
            .with("lrmd_clientname", "crmd")
            .with("lrmd_protocol_version", pacemaker_client::execd::PROTOCOL);
        self.ask_executor(env, &hello);
    }

    pub(crate) fn executor_loses_client(&mut self, env: &mut Env<'_>) {
        if let Some(daemons) = &mut self.daemons {
            daemons.executor.handle_input(env.clocks(), Input::Disconnected { client: 1 });
        }
    }

    /// Kills the executor with its agents, and starts another.
    pub(crate) fn restart_executor(&mut self, env: &mut Env<'_>) {
        let Some(daemons) = &mut self.daemons else { return };
        (daemons.executor, daemons.fencer_requests) = (Core::new().following_changes(), None);
        daemons.faulty_jobs.clear();
        self.clear_jobs();
        self.clear_queues(&[Port::FromExecutor, Port::ToFencer(EXECD), Port::FromFencer(EXECD)]);
        self.fencer_client_gone(env, EXECD);
        self.controld_input(env, ControldInput::Disconnected(Service::Executor));
    }

    pub(crate) fn executor_timeout(&mut self, env: &mut Env<'_>) {
        if let Some(daemons) = &mut self.daemons {
            daemons.executor.handle_timeout(env.clocks());
        }
        self.drain_executor(env);
    }

    /// Passes a change to the executor, if that has asked for it.
    pub(crate) fn report_change(&mut self, env: &mut Env<'_>, resource: &str, change: Change) {
        self.running.steps.note(resource, Step::Changes(change));
        if let Some(daemons) = self.daemons.as_mut().filter(|_| self.running.is_watched(resource)) {
            daemons.executor.handle_input(env.clocks(), Input::Changed { resource, change });
        }
        self.drain_executor(env);
    }

    /// Performs the executor's outputs, and returns its reply to the controller, if any.
    pub(crate) fn drain_executor(&mut self, env: &mut Env<'_>) -> Option<Element> {
        let mut answer = None;
        while let Some(output) =
            self.daemons.as_mut().and_then(|daemons| daemons.executor.poll_output())
        {
            match output {
                Output::Respond { reply, .. } => answer = Some(reply),
                Output::Notify { event, .. } => {
                    self.running.steps.note_report(&event);
                    self.put(env, Port::FromExecutor, Queued::Xml(event));
                }
                Output::Start { job, call } => self.run_agent(env, job, call),
                Output::Fence { job, call } => self.forward_to_fencer(env, job, call),
                Output::Kill { job, .. } => self.kill_agent(env, job),
                Output::Watch { resource, subjects } => {
                    self.running.set_watched(resource, !subjects.is_empty());
                }
                Output::Alert { .. }
                | Output::CheckWatchdog { .. }
                // These only occur on remote nodes.
                | Output::ProviderRegistered { .. }
                | Output::Forward { .. } => {}
            }
        }
        answer
    }

    // --- agents ---------------------------------------------------------------------------------

    fn run_agent(&mut self, env: &mut Env<'_>, job: JobId, call: Call) {
        self.running.steps.note_begin(&call);
        if call.action == "start" {
            self.started.push(call.resource.clone());
        }
        let mut takes = Duration::from_millis(env.random.random_range(5..300));
        let fault = self.running.fault(&call);
        if fault.is_some()
            && let Some(daemons) = &mut self.daemons
        {
            daemons.faulty_jobs.insert(job.0, call.clone());
        }
        match fault {
            Some(AgentFault::Hangs) => return,
            Some(AgentFault::Slow(span)) => takes += span,
            Some(AgentFault::Fails) | None => {}
        }
        self.put_after(env.now + takes, Port::Job(job.0), Queued::Ended(Box::new(call)));
    }

    /// Kills a slow or hanging agent. Others are left to finish, which they do quickly.
    fn kill_agent(&mut self, env: &mut Env<'_>, job: JobId) {
        let Some(call) =
            self.daemons.as_mut().and_then(|daemons| daemons.faulty_jobs.remove(&job.0))
        else {
            return;
        };
        self.clear_queues(&[Port::Job(job.0)]);
        self.running.killed(&call);
        self.put(env, Port::Killed(job.0), Queued::Ended(Box::new(call)));
    }

    pub(crate) fn job_ended(&mut self, env: &mut Env<'_>, job: JobId, call: &Call) {
        let outcome = self.running.act(call);
        self.running.steps.note_end(call, &outcome);
        if call.action != "monitor" {
            self.log(env, format!("{} {}: {}", call.action, call.resource, outcome.rc));
        }
        if let Some(daemons) = &mut self.daemons {
            daemons.faulty_jobs.remove(&job.0);
        }
        self.failed_stops += u64::from(call.action == "stop" && outcome.rc != ocf::OK);
        self.running.note_result(env.now, call, &outcome);
        if let Some(score) = self.running.score(call) {
            admin::set_attribute(self, env, &format!("master-{}", call.resource), score);
        }
        self.finish_job(env, job, outcome);
    }

    pub(crate) fn job_killed(&mut self, env: &mut Env<'_>, job: JobId, call: &Call) {
        self.log(env, format!("{} {}: killed", call.action, call.resource));
        self.failed_stops += u64::from(call.action == "stop");
        let outcome = Outcome::new(ocf::UNKNOWN_ERROR, ExecStatus::Timeout);
        self.running.note_result(env.now, call, &outcome);
        self.running.steps.note_end(call, &outcome);
        self.finish_job(env, job, outcome);
    }

    fn finish_job(&mut self, env: &mut Env<'_>, job: JobId, outcome: Outcome) {
        if let Some(daemons) = &mut self.daemons {
            let ended = Input::Ended { job, outcome, output: String::new() };
            daemons.executor.handle_input(env.clocks(), ended);
        }
        self.drain_executor(env);
    }

    // --- fence devices --------------------------------------------------------------------------

    /// Passes an action of a fence device resource to the fencer.
    fn forward_to_fencer(&mut self, env: &mut Env<'_>, job: JobId, call: Call) {
        let is_connected =
            self.daemons.as_ref().is_some_and(|daemons| daemons.fencer_requests.is_some())
                || self.connect_fencer(env, EXECD, "pacemaker-execd", 1, &[]);
        let Some(daemons) = &mut self.daemons else { return };
        if !is_connected {
            let outcome = not_connected(&io::Error::from(io::ErrorKind::NotConnected));
            return self.finish_job(env, job, outcome);
        }
        match daemons.fencer_requests.get_or_insert_with(Requests::default).start(job, call) {
            Ok(request) => self.put(env, Port::ToFencer(EXECD), Queued::Xml(request)),
            Err(outcome) => self.finish_job(env, job, outcome),
        }
    }

    pub(crate) fn executor_on_fencer_reply(&mut self, env: &mut Env<'_>, reply: &Element) {
        let requests = self.daemons.as_mut().and_then(|daemons| daemons.fencer_requests.as_mut());
        match requests.and_then(|requests| requests.handle_reply(reply)) {
            Some(Next::Ended(job, outcome)) => self.finish_job(env, job, outcome),
            Some(Next::Send(request)) => self.put(env, Port::ToFencer(EXECD), Queued::Xml(request)),
            None => {}
        }
    }

    pub(crate) fn executor_lost_fencer(&mut self, env: &mut Env<'_>) {
        let Some(daemons) = &mut self.daemons else { return };
        let Some(requests) = daemons.fencer_requests.take() else { return };
        daemons.executor.handle_input(env.clocks(), Input::FencerLost);
        for job in requests.abandoned() {
            let outcome = not_connected(&io::Error::from(io::ErrorKind::NotConnected));
            self.finish_job(env, job, outcome);
        }
    }
}
