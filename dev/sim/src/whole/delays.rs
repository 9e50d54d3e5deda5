//! How long a recovery may take, by the timeouts that the manual states.

use std::time::Duration;

use super::cluster::Cluster;
use super::coverage::Exception;
use super::facts::{Nodes, heavy_loss, membership_time};
use super::goals::Goal;
use super::mix::{Fencing, seconds};
use super::past::Past;
use crate::rule::Rule;
use crate::stack::agents::AgentFault;

/// `dc-deadtime`, the monitor's interval, and 5 s for the join and the agents.
const MANAGER_TIME: Duration = seconds(35);
const ACTION_TIMEOUT: Duration = seconds(20);
/// The DC also waits `cluster-delay` for an action on a node that does not answer.
const LOST_ACTION: Duration = seconds(80);
/// A node that hangs can delay an election and the join by this time.
const JOIN_DELAY: Duration = seconds(300);
/// A ring with heavy loss may keep its token and deliver nothing, not even the reports that would
/// exclude the node. No timeout ends that. It has lasted for up to 150 s.
const STALL_TIME: Duration = seconds(180);
/// `stonith-timeout`, and the fencer's margin of 20 %.
const DEVICE_TIMEOUT: Duration = seconds(72);
/// The DC waits up to this long before it repeats an action that keeps failing.
const BACKOFF_MAX: Duration = seconds(60);
/// After too many failures, the DC retries fencing at intervals that double, up to this one.
const RETRY_MAX: Duration = seconds(900);

/// What makes a recovery take longer than [`recovery_time`].
#[derive(Clone, Copy)]
pub(super) enum Delay {
    HungMember,
    HeavyLoss,
    Agent,
    HungDevice,
    FencingRetry,
}

impl Delay {
    fn exception(self, rule: Rule) -> Exception {
        let when = match self {
            Delay::HungMember => "more time for the timeouts of a member that hangs",
            Delay::HeavyLoss => "more time for a ring that heavy loss at one member has stalled",
            Delay::Agent => "more time for an agent that is slow, hangs or fails",
            Delay::HungDevice => "more time for a fence agent that hangs",
            Delay::FencingRetry => "more time for the retry of fencing that has failed",
        };
        Exception { rule, when }
    }
}

/// The stated timeouts from a fault to the recovery. A device fences one node at a time.
pub(super) fn recovery_time(cluster: &Cluster) -> Duration {
    let fencings =
        if cluster.mix.fencing == Fencing::Watchdog { 2 } else { cluster.mix.nodes as u32 };
    membership_time(cluster) * 2
        + cluster.mix.fencing_time(&cluster.timeouts) * fencings
        + MANAGER_TIME
}

impl Past {
    /// What the faults of these nodes add to the time for a goal, or for any action.
    pub fn delays(
        &self,
        cluster: &Cluster,
        nodes: &Nodes,
        goal: Option<Goal>,
    ) -> impl Iterator<Item = (Delay, Duration)> + use<> {
        let mut all = Vec::new();
        let targets = cluster.mix.nodes as u32;
        let of_nodes = || nodes.iter().filter_map(|at| self.slowness.get(at));
        let hung: Nodes = of_nodes().flat_map(|it| &it.hung).copied().collect();
        // An action is lost, and then the stop after it.
        all.extend(hung.iter().map(|_| (Delay::HungMember, JOIN_DELAY + LOST_ACTION * 2)));
        for slowness in of_nodes() {
            all.extend(
                slowness.devices_hung.then_some((Delay::HungDevice, DEVICE_TIMEOUT * targets)),
            );
            for ((resource, _), fault) in &slowness.agents {
                let takes = match *fault {
                    AgentFault::Slow(span) => span,
                    AgentFault::Hangs => ACTION_TIMEOUT,
                    AgentFault::Fails if goal.is_none() => BACKOFF_MAX,
                    AgentFault::Fails => seconds(1),
                };
                if goal.is_none_or(|it| it.is_ordered_with(&cluster.mix, resource)) {
                    all.push((Delay::Agent, takes));
                }
            }
        }
        all.extend(heavy_loss(cluster).map(|_| (Delay::HeavyLoss, STALL_TIME)));
        all.extend(self.unfenced.map(|(first, last)| {
            (Delay::FencingRetry, RETRY_MAX.min(last.since(first) + seconds(60)))
        }));
        all.into_iter()
    }
}

/// How long these nodes may take for a goal, or for any action. They have taken `waited` so far.
pub(super) fn limit(
    cluster: &mut Cluster,
    past: &Past,
    rule: Rule,
    nodes: &Nodes,
    goal: Option<Goal>,
    waited: Duration,
) -> Duration {
    let mut most = recovery_time(cluster);
    for (delay, span) in past.delays(cluster, nodes, goal) {
        cluster.found.excuses(delay.exception(rule), waited > most);
        most += span;
    }
    most
}
