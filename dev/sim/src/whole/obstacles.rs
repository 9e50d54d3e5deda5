//! What keeps a service from running in a partition. The facts are those of the simulated world,
//! and the configuration.

use xml::Element;

use super::cib_jobs::{keeps_off, may_end_standby, stays_broken};
use super::cluster::Cluster;
use super::commands::{Setting, is_unmanaged};
use super::coverage::Exception;
use super::facts::{Nodes, can_fence, configuration, ring_of, surely_keep_quorum};
use super::goals::{Goal, Need};
use super::mix::{BOUND, Fencing, SERVICE};
use super::past::Past;
use crate::rule::Rule;
use crate::stack::agents::AgentFault;
use crate::stack::document::{CLONED, REMOTE};
use crate::stack::power::host_of;

/// A true reason for a service to stay down. Those with a node apply to that node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Obstacle {
    NoQuorum,
    /// The node's ring is electing one.
    NoDc,
    /// Its `target-role`.
    Disabled,
    /// Maintenance of the cluster, of the service, or of a node.
    Unmanaged,
    /// Also a broken change that was kept.
    InvalidParameter,
    /// It is colocated with this service, which is down.
    Needs(&'static str),
    /// This node is lost, hangs or has failed to stop something, and no member can fence it.
    CannotFence(usize),
    /// Pacemaker hangs on this member, and the partition cannot get rid of it.
    Hangs(usize),
    /// Pacemaker does not run on this member, so the service's state there is unknown.
    AwaitsProbe(usize),
    /// `shutdown-lock` may hold it for this node.
    ShutdownLock(usize),
    /// Its stop has failed on this node, which was not fenced.
    StopFailed(usize),
    // The others only keep it off one node. They are obstacles if each node has one.
    /// The node is not in the partition.
    Away(usize),
    PacemakerStopped(usize),
    Standby(usize),
    /// By a constraint.
    Banned(usize),
    /// Its start or promotion fails there, or has failed and that failure has not expired.
    Failed(usize),
}

impl Obstacle {
    pub fn is_about_one_place(self) -> bool {
        self >= Obstacle::Away(0)
    }

    /// The obstacles that neither the administrator has chosen, nor a fault makes unavoidable.
    pub fn exception(self) -> Option<Exception> {
        let when = match self {
            Obstacle::AwaitsProbe(_) => "it waits for the probe of a member without Pacemaker",
            Obstacle::Hangs(_) => "a member hangs that has it, was not probed, or cannot be fenced",
            Obstacle::ShutdownLock(_) => "`shutdown-lock` holds it for its last node",
            Obstacle::StopFailed(_) => "without fencing, its stop may have failed",
            Obstacle::CannotFence(_) => {
                "a node may need fencing, and no member has a working device"
            }
            _ => return None,
        };
        Some(Exception { rule: Rule::ServiceDown, when })
    }
}

/// Any member's CIB may be the one that the partition uses.
fn is_configured(cluster: &Cluster, nodes: &Nodes, holds: impl Fn(&Element) -> bool) -> bool {
    nodes.iter().any(|at| holds(configuration(cluster, *at)))
}

fn lacks_pacemaker(cluster: &Cluster, at: usize) -> bool {
    let machine = &cluster.machines[at];
    machine.condition.is_stopped || machine.pacemaker_at > cluster.now()
}

/// All that keeps a goal from being met by these nodes, if they have quorum.
pub(super) fn obstacles(
    cluster: &Cluster,
    past: &Past,
    nodes: &Nodes,
    goal: Goal,
) -> Vec<Obstacle> {
    let mut all = Vec::new();
    let is_on = |setting: Setting| is_configured(cluster, nodes, |cib| setting.is_on(cib));
    if goal.id() == SERVICE {
        let is_broken =
            is_on(Setting::InvalidParameter) || is_configured(cluster, nodes, stays_broken);
        all.extend(is_on(Setting::Disabled).then_some(Obstacle::Disabled));
        let is_unmanaged = is_on(Setting::Unmanaged) || is_on(Setting::OnlyMonitored);
        all.extend(is_unmanaged.then_some(Obstacle::Unmanaged));
        all.extend(is_broken.then_some(Obstacle::InvalidParameter));
    }
    let is_held = |at| past.may_host(goal, at) && is_on(Setting::NodeMaintenance(at));
    all.extend(
        (is_on(Setting::Maintenance) || cluster.all().any(is_held)).then_some(Obstacle::Unmanaged),
    );
    if let Goal::Runs(_, Some(Need::With(id) | Need::After(id))) = goal
        && (!Goal::of(id).is_met(cluster, nodes)
            || has_copy_in_maintenance(cluster, nodes, id)
            || has_failed_unmanaged(cluster, past, nodes, id))
    {
        all.push(Obstacle::Needs(id));
    }
    all.extend((0..cluster.mix.nodes).flat_map(|at| blocks(cluster, past, nodes, goal, at)));
    if let Some(remote) = host_of(REMOTE).filter(|_| cluster.mix.has_remote) {
        all.extend((!can_fence(cluster, nodes, remote)).then_some(Obstacle::CannotFence(remote)));
    }
    let of_places =
        Vec::from_iter((0..cluster.mix.nodes).map(|at| keeps_away(cluster, past, nodes, goal, at)));
    if of_places.iter().all(|it| !it.is_empty()) {
        all.extend(of_places.concat());
    }
    all
}

/// The obstacles that the status on a node may name. They include what keeps its CIB outdated.
pub(super) fn obstacles_at(cluster: &Cluster, past: &Past, at: usize, goal: Goal) -> Vec<Obstacle> {
    let ring = ring_of(cluster, at);
    let mut all = obstacles(cluster, past, &ring, goal);
    let is_dc = |it: &usize| cluster.hosts[*it].is_dc();
    all.extend(ring.iter().any(|it| !cluster.is_quorate(*it)).then_some(Obstacle::NoQuorum));
    let lacks_dc = !ring.iter().any(is_dc);
    all.extend(lacks_dc.then_some(Obstacle::NoDc));
    let hung =
        ring.iter().filter(|it| cluster.hangs(**it) && (**it == at || lacks_dc || is_dc(it)));
    all.extend(hung.map(|it| Obstacle::Hangs(*it)));
    let is_left = |it: &&usize| past.left_active.contains(it) || past.may_host(goal, **it);
    let left = ring.intersection(&past.stopped).filter(is_left);
    all.extend(left.map(|it| Obstacle::PacemakerStopped(*it)));
    // The service that it needs runs, but cannot move.
    if let Goal::Runs(_, Some(Need::With(id))) = goal
        && ring.intersection(&past.left_active).any(|it| Goal::of(id).is_met_on(cluster, *it))
    {
        all.push(Obstacle::Needs(id));
    }
    all
}

/// The scheduler may then take that copy for the service.
fn has_copy_in_maintenance(cluster: &Cluster, nodes: &Nodes, id: &str) -> bool {
    nodes.iter().any(|at| {
        cluster.hosts[*at].running.has_copy(id)
            && is_configured(cluster, nodes, |cib| Setting::NodeMaintenance(*at).is_on(cib))
    })
}

/// The cluster must not restart it, so it counts as failed although it runs.
fn has_failed_unmanaged(cluster: &Cluster, past: &Past, nodes: &Nodes, id: &str) -> bool {
    nodes.iter().any(|at| {
        cluster.runs(*at, id)
            && past.unrecovered.contains(&(*at, id.to_owned()))
            && is_configured(cluster, nodes, |cib| is_unmanaged(cib, id, *at))
    })
}

/// The nodes of a partition on which a goal could be met.
pub(super) fn places(cluster: &Cluster, past: &Past, nodes: &Nodes, goal: Goal) -> Nodes {
    let is_place = |at: &usize| keeps_away(cluster, past, nodes, goal, *at).is_empty();
    nodes.iter().copied().filter(is_place).collect()
}

/// How one node holds up a goal on all others.
fn blocks(cluster: &Cluster, past: &Past, nodes: &Nodes, goal: Goal, at: usize) -> Vec<Obstacle> {
    let (mix, is_member) = (&cluster.mix, nodes.contains(&at));
    let hangs = is_member && cluster.hangs(at);
    let related = mix.services().chain([goal.id()]).filter(|id| goal.is_ordered_with(mix, id));
    let has_failed_stop = related.into_iter().any(|id| past.has_failed_stop(cluster, at, id));
    let mut all = Vec::new();
    if !can_fence(cluster, nodes, at) {
        all.extend(hangs.then_some(Obstacle::Hangs(at)));
        all.extend((has_failed_stop && is_member).then_some(Obstacle::StopFailed(at)));
        let may_need_fencing = !is_member || hangs || has_failed_stop || !cluster.responds(at);
        all.extend((may_need_fencing && mix.has_fencing()).then_some(Obstacle::CannotFence(at)));
    }
    // sbd does not reset a node on which Pacemaker has stopped cleanly.
    let is_gone = !is_member || !cluster.responds(at) || past.left_active.contains(&at);
    all.extend(
        (is_gone && past.may_be_unwatched(cluster, at)).then_some(Obstacle::CannotFence(at)),
    );
    if is_member && lacks_pacemaker(cluster, at) && awaits_probe(cluster, past, nodes, goal, at) {
        all.push(Obstacle::AwaitsProbe(at));
    }
    // Nothing fences a member that hangs unless an action on it times out, or it is the DC and the
    // others keep quorum without it.
    let others = Nodes::from_iter(nodes.iter().copied().filter(|it| *it != at));
    let is_needed_dc = || cluster.hosts[at].is_dc() && !surely_keep_quorum(cluster, &others);
    // A member that has missed the join is pending. As in Pacemaker 2.1.5, the scheduler plans the
    // stop of its instance, which cannot run and blocks the starts of the others.
    let blocks_clone = matches!(goal, Goal::Instance(_))
        && cluster.runs(at, CLONED)
        && past.missed_join.contains(&at);
    if hangs
        && (past.may_host(goal, at)
            || blocks_clone
            || is_needed_dc()
            || awaits_probe(cluster, past, nodes, goal, at))
    {
        all.push(Obstacle::Hangs(at));
    }
    // Only fencing ends the history of an absent node.
    // The stop of its instance then blocks the whole clone.
    let may_host = past.may_host(goal, at) || goal.id() == CLONED;
    let is_kept = !is_member && mix.fencing == Fencing::None && may_host;
    let cannot_start =
        || past.stopped.contains(&at) || !keeps_away(cluster, past, nodes, goal, at).is_empty();
    if mix.shutdown_lock && (is_kept || past.may_lock(goal, at) && cannot_start()) {
        all.push(Obstacle::ShutdownLock(at));
    }
    all
}

/// Without `node-pending-timeout`, the DC waits for the probes of a member without Pacemaker.
/// Only an event of the world excuses their lack. A CIB that has them all the same ends the excuse.
fn awaits_probe(cluster: &Cluster, past: &Past, nodes: &Nodes, goal: Goal, at: usize) -> bool {
    let lacks_history = |cib: &Element| {
        let mut states = cib.child("status").into_iter().flat_map(Element::children);
        let state = states.find(|it| it.get("uname").and_then(host_of) == Some(at));
        let mut all = state.into_iter().flat_map(Element::descendants);
        !all.any(|it| it.name() == "lrm_resource" && it.id() == Some(goal.id()))
    };
    !past.probes.are_known_to(nodes, at)
        && nodes.iter().filter_map(|it| cluster.hosts[*it].document()).any(lacks_history)
}

/// What keeps a goal off one node.
fn keeps_away(
    cluster: &Cluster,
    past: &Past,
    nodes: &Nodes,
    goal: Goal,
    at: usize,
) -> Vec<Obstacle> {
    let (id, host) = (goal.id(), &cluster.hosts[at]);
    let is_banned = match goal {
        Goal::Instance(own) => own != at,
        Goal::Runs(BOUND, _) => cluster.mix.only_node != Some(at),
        Goal::Runs(SERVICE, _) => is_configured(cluster, nodes, |cib| keeps_off(cib, at)),
        Goal::Runs(_, Some(Need::With(leader))) => !Goal::of(leader).is_met_on(cluster, at),
        Goal::Runs(..) | Goal::Promoted => false,
    };
    // A job ends its standby for a service, but not for one instance.
    let is_in_standby = |cib: &Element| {
        Setting::Standby(at).is_on(cib) && (goal == Goal::Instance(at) || !may_end_standby(cib, at))
    };
    let is_in_maintenance = |cib: &Element| Setting::NodeMaintenance(at).is_on(cib);
    let actions: &[&str] = match goal {
        Goal::Promoted => &["start", "promote"],
        _ => &["start", "migrate_from"],
    };
    let fails = |(resource, action, fault): (&str, &str, AgentFault)| {
        resource == id && actions.contains(&action) && !matches!(fault, AgentFault::Slow(_))
    };
    let has_failed = host.running.faults().any(fails) || past.has_failed(cluster, at, id, actions);
    [
        (is_banned, Obstacle::Banned(at)),
        (!nodes.contains(&at), Obstacle::Away(at)),
        (lacks_pacemaker(cluster, at), Obstacle::PacemakerStopped(at)),
        (cluster.hangs(at), Obstacle::Hangs(at)),
        (is_configured(cluster, nodes, is_in_standby), Obstacle::Standby(at)),
        (is_configured(cluster, nodes, is_in_maintenance), Obstacle::Unmanaged),
        (has_failed, Obstacle::Failed(at)),
    ]
    .into_iter()
    .filter_map(|(holds, obstacle)| holds.then_some(obstacle))
    .collect()
}
