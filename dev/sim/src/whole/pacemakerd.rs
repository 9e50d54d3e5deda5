//! Runs pacemakerd's core on a simulated host. It mirrors `pacemaker::pacemakerd::shell`.

use base::{CrmExit, Time};
use pacemaker::controld::core::Input as ControldInput;
use pacemaker::controld::output::Service;
use pacemaker::pacemakerd::Daemon as Child;
use pacemaker::pacemakerd::core::{Core, ExitStatus, HealthCheck, Input, Output, State};
use rand::RngExt;

use super::mix::millis;
use crate::stack::engine::Daemon;
use crate::stack::host::{Env, Host, Port, Queued, Supervision};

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
}

impl Pacemakerd {
    pub fn start(env: &mut Env<'_>, host: &mut Host) -> Pacemakerd {
        host.log(env, "Pacemaker starts");
        host.supervision = Supervision::Pacemakerd { has_respawned: false };
        host.boot(env);
        let mut new = Pacemakerd { core: Core::new(false), exit: None };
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
            self.input(
                env,
                host,
                Input::Ended(*child, code.map_or(ExitStatus::Gone, ExitStatus::Code)),
            );
        }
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
        self.input(env, host, Input::Ended(child, ExitStatus::Gone));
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
                Output::Terminate(child) => match daemon_of(child) {
                    Some(daemon) => host.terminate(env, daemon),
                    None => self.kill(env, host, child),
                },
                Output::Kill(child) | Output::Abort(child) => self.kill(env, host, child),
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
