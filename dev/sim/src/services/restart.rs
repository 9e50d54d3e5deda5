//! Restarts the daemons on request, one after the other.

use super::World;
use ais::ids::Process;
use ais::node::Input;

/// When the next daemon receives SIGTERM.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Pace {
    /// Once the previous one is ready again, as with `systemctl restart`.
    Ready,
    /// Once the previous one has started again.
    Started,
    AllAtOnce,
}

pub(super) struct RollingRestart {
    pace: Pace,
    /// The host that restarts now, and its previous daemon.
    at: usize,
    previous: Process,
}

impl World {
    /// Restarts the daemons of the hosts from `first` on. Hosts without one are skipped.
    pub(super) fn restart_from(&mut self, first: usize, pace: Pace) {
        self.restart = None;
        for at in first..self.hosts.len() {
            let host = &self.hosts[at];
            let daemon = host.daemon.as_ref().filter(|_| host.frozen_until <= self.now);
            let Some(previous) = daemon.map(|daemon| daemon.process) else { continue };
            self.with_daemon(at, |daemon, clock, _| daemon.core.handle_input(clock, Input::Stop));
            if pace != Pace::AllAtOnce {
                self.restart = Some(RollingRestart { pace, at, previous });
                return;
            }
        }
    }

    pub(super) fn continue_restart(&mut self) {
        if let Some(RollingRestart { pace, at, previous }) = self.restart
            && let Some(daemon) = &self.hosts[at].daemon
            && daemon.process != previous
            && (pace == Pace::Started || daemon.core.is_ready())
        {
            self.restart_from(at + 1, pace);
        }
    }

    /// Ends a daemon that has stopped on request, and starts the next within 100 ms.
    pub(super) fn end_stopped_daemon(&mut self, at: usize) {
        let host = &self.hosts[at];
        let daemon = host.daemon.as_ref().filter(|it| it.is_up_to_date() && !host.is_unresponsive);
        if let Some(daemon) = daemon {
            self.checker.hand_over(daemon, &daemon.group);
        }
        self.kill_daemon(at);
        self.hosts[at].start = Some(self.now + self.random.micros(100_000));
    }
}
