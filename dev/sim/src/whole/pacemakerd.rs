//! Runs pacemakerd's core on a simulated host, with a model of its children's processes.

use std::collections::BTreeSet;

use base::{CrmExit, Time};
use pacemaker::controld::core::Input as ControldInput;
use pacemaker::controld::output::Service;
use pacemaker::pacemakerd::Daemon as Child;
use pacemaker::pacemakerd::core::{Activity, Core, ExitStatus, HealthCheck, Input, Output, State};
use rand::RngExt;

use super::mix::{millis, seconds};
use crate::stack::engine::Daemon;
use crate::stack::host::{Ailment, Env, Host, Port, Queued, Supervision};

/// The children that have a CPG group. The executor and the scheduler start without delay.
const IN_GROUPS: [(Child, Daemon); 4] = [
    (Child::Based, Daemon::Based),
    (Child::Fenced, Daemon::Fenced),
    (Child::Attrd, Daemon::Attrd),
    (Child::Controld, Daemon::Controld),
];

fn daemon_of(child: Child) -> Option<Daemon> {
    IN_GROUPS.iter().find(|it| it.0 == child).map(|it| it.1)
}

pub(super) struct Pacemakerd {
    core: Core,
    pub exit: Option<CrmExit>,
    /// The children that have not answered their health check yet.
    unanswered: BTreeSet<Child>,
    /// How often its timer has expired. It stands for the time in which the children could run.
    ticks: u32,
    /// The children that it has killed because of their health checks.
    pub killed: Vec<Child>,
}

impl Pacemakerd {
    pub fn start(env: &mut Env<'_>, host: &mut Host) -> Pacemakerd {
        host.log(env, "Pacemaker starts");
        host.supervision = Supervision::Pacemakerd { has_respawned: false };
        host.boot(env);
        let mut new = Pacemakerd {
            core: Core::new(false),
            exit: None,
            unanswered: BTreeSet::new(),
            ticks: 0,
            killed: Vec::new(),
        };
        new.input(env, host, Input::Begin { adopted: Vec::new(), wait_for_sbd: false });
        new
    }

    pub fn is_stopping(&self) -> bool {
        self.core.state() == State::ShuttingDown
    }

    pub fn is_due(&self, now: Time) -> bool {
        self.core.next_deadline().is_some_and(|at| at <= now)
    }

    pub fn handle_timeout(&mut self, env: &mut Env<'_>, host: &mut Host) {
        self.ticks += 1;
        for child in self.unanswered.extract_if(.., |it| host.ailment(*it).is_none()) {
            self.core.handle_input(env.now, Input::HealthChecked(child, HealthCheck::Healthy));
        }
        self.core.handle_timeout(env.now);
        self.drain(env, host);
    }

    pub fn input(&mut self, env: &mut Env<'_>, host: &mut Host, input: Input) {
        self.core.handle_input(env.now, input);
        self.drain(env, host);
    }

    pub fn on_death(&mut self, env: &mut Env<'_>, host: &mut Host, daemon: Daemon) {
        host.supervision = Supervision::Pacemakerd { has_respawned: true };
        let code = host.exit_code.take_if(|_| daemon == Daemon::Controld);
        for (child, _) in IN_GROUPS.iter().filter(|it| it.1 == daemon) {
            self.on_end(env, host, *child, code.map_or(ExitStatus::Gone, ExitStatus::Code));
        }
    }

    fn on_end(&mut self, env: &mut Env<'_>, host: &mut Host, child: Child, status: ExitStatus) {
        host.daemons.iter_mut().for_each(|it| _ = it.ailments.remove(&child));
        self.input(env, host, Input::Ended(child, status));
    }

    /// The end of an ailment. The administrator kills a daemon that still hangs.
    pub fn cure(&mut self, env: &mut Env<'_>, host: &mut Host, child: Child, ailment: Ailment) {
        match ailment {
            _ if host.ailment(child) != Some(ailment) => {}
            Ailment::Busy => host.daemons.iter_mut().for_each(|it| _ = it.ailments.remove(&child)),
            Ailment::Blocked | Ailment::Spinning => self.kill(env, host, child),
        }
    }

    fn activity(&self, ailment: Option<Ailment>) -> Activity {
        let (steps, cpu) = match ailment {
            // On an overloaded host, the processor time may not show the progress.
            Some(Ailment::Busy) | None => (self.ticks, 0),
            Some(Ailment::Blocked) => (0, 0),
            Some(Ailment::Spinning) => (0, self.ticks),
        };
        Activity { steps: Some(steps.into()), cpu: seconds(cpu) }
    }

    pub fn kill(&mut self, env: &mut Env<'_>, host: &mut Host, child: Child) {
        match daemon_of(child) {
            _ if self.core.pid(child).is_none() => return,
            Some(daemon) => return host.die(env, daemon),
            None if child == Child::Execd => host.restart_executor(env),
            None if host.is_dc() => {
                host.clear_queues(&[Port::ToScheduler, Port::FromScheduler]);
                host.controld_input(env, ControldInput::Disconnected(Service::Scheduler));
            }
            None => {}
        }
        self.on_end(env, host, child, ExitStatus::Gone);
    }

    fn drain(&mut self, env: &mut Env<'_>, host: &mut Host) {
        while let Some(output) = self.core.poll_output() {
            match output {
                Output::Spawn(child) => {
                    if let Some(daemon) = daemon_of(child) {
                        // The others wait for the CIB manager.
                        let takes = if daemon == Daemon::Based {
                            30
                        } else {
                            env.random.random_range(40..300)
                        };
                        host.put_after(
                            env.now + millis(takes),
                            Port::Respawn(daemon),
                            Queued::Nothing,
                        );
                    }
                    self.core.handle_input(env.now, Input::Spawned(child, host.next_pid));
                }
                // The daemons handle signals in their loops.
                Output::Terminate(child) if host.hangs(child) => {}
                Output::Terminate(child) => match daemon_of(child) {
                    Some(daemon) => host.terminate(env, daemon),
                    None => self.kill(env, host, child),
                },
                Output::Kill(child) => {
                    self.killed.push(child);
                    self.kill(env, host, child);
                }
                Output::Abort(child) => self.kill(env, host, child),
                Output::CheckHealth(child) if host.ailment(child).is_some() => {
                    self.unanswered.insert(child);
                }
                Output::ReadActivity(child, _) => {
                    let activity = self.activity(host.ailment(child));
                    self.core.handle_input(env.now, Input::Activity(child, activity));
                }
                Output::CheckHealth(child) => self
                    .core
                    .handle_input(env.now, Input::HealthChecked(child, HealthCheck::Healthy)),
                Output::Panic => host.panicked = true,
                Output::Exit(exit) => self.exit = Some(exit),
                Output::Event(event) => host.log(env, format_args!("pacemakerd: {event:?}")),
                // The exit status shows whether the engine must stop.
                Output::FirstStartDone | Output::StopCluster => {}
            }
        }
    }
}
