//! What the kernel and systemd report to the executors about the service.

#[cfg(test)]
mod tests;

use agents::watch::Change;
use rand::RngExt;
use rand::rngs::StdRng;

use super::cluster::Cluster;
use super::mix::{Mix, SERVICE, pick};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum HostEvent {
    /// The service dies, and its host reports this change.
    Crash(Change),
    /// All hosts report this change, although nothing has happened.
    Spurious(Change),
    /// An administrator starts the unit on all hosts.
    Copies,
}

fn draw_change(random: &mut StdRng, mix: &Mix) -> Change {
    use Change::*;
    match mix.has_unit {
        true => pick(random, &[UnitFailed, UnitFailed, UnitInactive, UnitActive]),
        false => ProcessEnded,
    }
}

impl HostEvent {
    pub fn draw_crash(random: &mut StdRng, mix: &Mix) -> HostEvent {
        HostEvent::Crash(draw_change(random, mix))
    }

    pub fn draw_harmless(random: &mut StdRng, mix: &Mix) -> HostEvent {
        match mix.has_unit && random.random() {
            true => HostEvent::Copies,
            false => HostEvent::Spurious(draw_change(random, mix)),
        }
    }

    pub fn is_harmless(self) -> bool {
        !matches!(self, HostEvent::Crash(_))
    }

    pub fn happen(self, cluster: &mut Cluster) {
        for at in cluster.all() {
            let responds = cluster.responds(at);
            let running = &mut cluster.hosts[at].running;
            let change = match self {
                HostEvent::Crash(change) if running.kill(SERVICE) => change,
                HostEvent::Spurious(change) => change,
                HostEvent::Copies if responds && running.start_copy(SERVICE) => Change::UnitActive,
                _ => continue,
            };
            if responds {
                cluster.with_host(at, |host, env| host.report_change(env, SERVICE, change));
            }
        }
    }
}
