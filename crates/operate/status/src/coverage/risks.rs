//! Whether the means of fencing are safe when the cluster is split.

use scheduler::ClusterState;
use scheduler::ids::RscIx;
use scheduler::model::Role;
use scheduler::options::NoQuorum;

use super::{Effect, NodeCoverage, Risk, is_member};
use crate::View;
use crate::problems::Votes;

pub(super) fn of_partitions(view: &View, all: &[NodeCoverage], votes: Option<Votes>) -> Vec<Risk> {
    let sched = &view.sched;
    let is_cluster_node =
        |it: &&NodeCoverage| sched.node_by_name(&it.node).is_some_and(|at| is_member(view, at));
    let nodes: Vec<&NodeCoverage> = all.iter().filter(is_cluster_node).collect();
    let ignores_quorum = sched.options.no_quorum_configured == NoQuorum::Ignore;
    let votes_known = votes.is_some();
    let mut found = Vec::new();
    if nodes.len() > 1 && nodes.iter().any(|it| it.relies_on_watchdog()) {
        if votes.map_or(nodes.len() == 2, |votes| votes.expected <= 2) {
            found.push(Risk::WatchdogWithTwoVotes { votes_known });
        } else if ignores_quorum {
            found.push(Risk::WatchdogIgnoresQuorum);
        }
    }
    let both_act = ignores_quorum || votes.is_none_or(|it| it.needed <= it.expected / 2);
    if let [first, second] = nodes[..]
        && both_act
        && !has_priority_delay(sched, [first, second])
        && let (Some((device, one)), Some((_, other))) = (fixed_delay(first), fixed_delay(second))
        && one == other
    {
        let (device, node) = (device.to_owned(), first.node.clone());
        found.push(Risk::Race { device, node, votes_known: votes_known || ignores_quorum });
    }
    found
}

/// Whether `priority-fencing-delay` protects one of the two nodes. Equal priorities protect neither.
/// They may still change while a resource with a priority has yet to start or be promoted.
fn has_priority_delay(sched: &ClusterState, nodes: [&NodeCoverage; 2]) -> bool {
    let [one, other] =
        nodes.map(|it| sched.node_by_name(&it.node).map(|at| sched.nodes[at].priority));
    let is_awaited = |top: &RscIx| {
        let leaves = sched.leaves(*top);
        let all = || leaves.iter().map(|it| &sched.rscs[*it]);
        let needs_promotion =
            sched.rscs[*top].promotable && all().all(|it| it.orig_role != Role::Promoted);
        all().any(|it| it.priority != 0)
            && !sched.is_disabled(*top)
            && (all().all(|it| it.active.is_empty()) || needs_promotion)
    };
    sched.options.priority_fencing_delay_s > 0 && (one != other || sched.top.iter().any(is_awaited))
}

/// The device that is tried first, and its delay in ms. `None` if there is no race: the delay is
/// random, or the storage accepts only one of two simultaneous requests.
fn fixed_delay(node: &NodeCoverage) -> Option<(&str, u128)> {
    let means = node.possible().next()?.means.first()?;
    match means.effect {
        Ok(Effect::Device { delays, unfences: false, .. }) if delays.max == delays.base => {
            Some((&means.id, delays.base.as_millis()))
        }
        _ => None,
    }
}
