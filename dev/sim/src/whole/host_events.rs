//! What happens to the service on its hosts, and what the kernel and systemd report about that.

#[cfg(test)]
mod tests;

use std::time::Duration;

use agents::watch::Change;
use base::Time;
use rand::RngExt;
use rand::rngs::StdRng;

use super::cluster::Cluster;
use super::mix::{Mix, SERVICE, millis, pick};
use crate::stack::agents::Gap;

/// Well below the monitor's timeout.
const GAP_MAX_MS: u32 = 8000;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum HostEvent {
    /// The service dies, and its host reports this change.
    Crash(Change),
    /// All hosts report this change, although nothing has happened.
    Spurious(Change),
    /// An administrator starts the unit on all hosts.
    Copies,
    /// An administrator begins a command, and the host of the unit reports this change.
    GapBegins(Gap, Option<Change>),
    GapEnds,
}

fn draw_change(random: &mut StdRng, mix: &Mix) -> Change {
    use Change::*;
    match mix.has_unit {
        true => pick(random, &[UnitFailed, UnitFailed, UnitInactive, UnitActive]),
        false => ProcessEnded,
    }
}

/// Draws everyday work on the hosts, or a crash. It begins after `delay`.
pub(super) fn draw_routine(cluster: &mut Cluster, delay: Duration) -> Vec<(HostEvent, Time)> {
    use Change::*;
    let (from, mix, random) = (cluster.now() + delay, &cluster.mix, &mut cluster.random);
    let event = match random.random_range(0..10) {
        8 | 9 => HostEvent::draw_crash(random, mix),
        _ if !mix.has_unit => HostEvent::Spurious(ProcessEnded),
        0 => HostEvent::Spurious(draw_change(random, mix)),
        // A unit whose process exits with an error is `failed` in the middle of its restart.
        1 | 2 => {
            HostEvent::GapBegins(Gap::Restart, Some(pick(random, &[UnitInactive, UnitFailed])))
        }
        3 => HostEvent::GapBegins(Gap::Stop, Some(UnitInactive)),
        4 => HostEvent::GapBegins(Gap::Silence, None),
        _ => HostEvent::Copies,
    };
    let end = matches!(event, HostEvent::GapBegins(..))
        .then(|| (HostEvent::GapEnds, from + millis(random.random_range(100..GAP_MAX_MS))));
    [(event, from)].into_iter().chain(end).collect()
}

/// A copy that a monitor has found becomes the service once no other host has that. From then on,
/// the cluster is to blame for a second one.
pub(super) fn adopt_copy(cluster: &mut Cluster) {
    let has_service = |at: usize| {
        let host = &cluster.hosts[at];
        let mut calls = host.agent_calls().map(|it| it.1).chain(host.faulty_calls());
        cluster.runs(at, SERVICE) || calls.any(|it| it.resource == SERVICE && it.action == "start")
    };
    if cluster.hosts.iter().any(|it| it.running.has_copy(SERVICE))
        && !cluster.all().any(has_service)
    {
        // The nodes with quorum cannot learn of a copy in another partition.
        let known = Vec::from_iter(cluster.all().filter(|at| cluster.is_quorate(*at)));
        _ = known.into_iter().any(|at| cluster.hosts[at].running.adopt_copy(SERVICE));
    }
}

impl HostEvent {
    pub fn draw_crash(random: &mut StdRng, mix: &Mix) -> HostEvent {
        HostEvent::Crash(draw_change(random, mix))
    }

    /// A unit that is stopped at the regular time of its monitor has failed.
    pub fn is_harmless(self) -> bool {
        !matches!(self, HostEvent::Crash(_) | HostEvent::GapBegins(Gap::Stop, _))
    }

    pub fn happen(self, cluster: &mut Cluster) {
        for at in cluster.all() {
            let (responds, runs) = (cluster.responds(at), cluster.runs(at, SERVICE));
            let running = &mut cluster.hosts[at].running;
            let change = match self {
                HostEvent::Crash(change) if running.kill(SERVICE) => Some(change),
                // systemd repeats only the true state of a copy.
                HostEvent::Spurious(_) if running.has_copy(SERVICE) => Some(Change::UnitActive),
                HostEvent::Spurious(change) => Some(change),
                HostEvent::Copies if responds && running.start_copy(SERVICE) => {
                    Some(Change::UnitActive)
                }
                HostEvent::GapBegins(gap, change) if responds && (runs || gap == Gap::Silence) => {
                    running.gaps.insert(SERVICE.into(), gap);
                    change
                }
                HostEvent::GapEnds => {
                    running.gaps.remove(SERVICE).filter(|_| runs).map(|_| Change::UnitActive)
                }
                _ => None,
            };
            if let Some(change) = change.filter(|_| responds) {
                cluster.with_host(at, |host, env| host.report_change(env, SERVICE, change));
            }
        }
    }
}
