//! Decides whether the cluster can do without a node.

use std::cell::LazyCell;

use status::model::{Level, NodeKind, NodeState, Problem, Resource};
use status::problems::{self, Kind, Subject};
use status::readiness::{Readiness, Verdict};
use status::turn::Replicas;

use super::standby;
use crate::Seen;
use crate::seen::Count;

/// Why a job cannot take a node away now. The text consists of sentences.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Hindrance {
    /// It ends by itself.
    #[error("{0}")]
    Busy(String),
    /// An administrator must act.
    #[error("{0}")]
    Needed(String),
}

pub fn is_online(seen: &Seen, node: &str) -> bool {
    seen.model.status.live && seen.model.node(node).is_some_and(|it| it.state == NodeState::Online)
}

/// Why planned work on the node must wait. `votes` are those of the node.
pub fn obstacle(seen: &Seen, node: &str, votes: u32) -> Option<String> {
    (blocking_problem(seen, node).map(|it| it.text.clone()))
        .or_else(|| without_pacemaker(seen, node))
        .or_else(|| seen.idle_for.is_none().then(|| "The cluster is not idle.".into()))
        .or_else(|| for_quorum(seen, node, votes))
        .or_else(|| for_services(seen, node))
}

/// Ignores what the node's own standby causes.
fn blocking_problem<'a>(seen: &'a Seen, node: &str) -> Option<&'a Problem> {
    let with_node = LazyCell::new(|| standby::placement_with(seen, node).unwrap_or_default());
    seen.model.problems.iter().find(|it| match &it.typed {
        (Kind::PlannedWork | Kind::PlannedWorkStuck, Subject::Node(_)) => false,
        (Kind::NodeStandby, Subject::Node(name)) => name != node,
        (Kind::FenceDeviceDown, Subject::Resource(id)) => {
            !standby::is_on(seen, node) || with_node.of(id).is_empty()
        }
        (Kind::NodeOffline | Kind::NodeMaintenance | Kind::Maintenance, _) => true,
        _ => it.level != Level::Watch,
    })
}

/// Another node on which only the engine runs. It runs no service, like an offline one.
fn without_pacemaker(seen: &Seen, node: &str) -> Option<String> {
    let mut others = seen.model.nodes.iter().filter(|it| it.name != node);
    let other = others.find(|it| it.kind == NodeKind::Member && it.state == NodeState::Joining)?;
    Some(format!("Pacemaker is not online on {}.", other.name))
}

/// Why quorum needs the node.
pub(super) fn for_quorum(seen: &Seen, node: &str, votes: u32) -> Option<String> {
    let is_member = seen.model.node(node)?.kind == NodeKind::Member;
    let quorum = &seen.model.status.quorum;
    (is_member && quorum.votes?.saturating_sub(votes) < quorum.needed?)
        .then(|| format!("The cluster would lose quorum without {node}."))
}

/// Why a service needs the node.
pub(super) fn for_services(seen: &Seen, node: &str) -> Option<String> {
    let placement = match standby::placement_without(seen, node) {
        Ok(placement) => placement,
        Err(error) => return Some(error.detail),
    };
    seen.services().find_map(|service| {
        let (id, planned) = (&service.id, Count::planned(&service.id, &placement));
        // The cluster does not stop an unmanaged service, which may be active after a failure.
        let may_stay = !service.managed
            && (service.instances.iter().any(|it| it.node == node)
                || service.failures.iter().any(|it| it.node == node));
        if may_stay || placement.of(id).iter().any(|(at, _)| at == node) {
            Some(format!("{id} would stay on {node}."))
        } else if service.fence_device || !planned.is_down_compared_with(&Count::of(service)) {
            None
        } else if planned.running > 0 {
            Some(format!("No other node can promote {id}."))
        } else {
            // A bundle without a primitive is not in the placement.
            placement.0.contains_key(id.as_str()).then(|| format!("No other node can run {id}."))
        }
    })
}

/// A service that stays down only because the node is in standby.
pub(super) fn stranded<'a>(seen: &'a Seen, node: &str) -> Option<&'a str> {
    let is_any_down = seen.model.problems.iter().any(|it| !it.away.is_empty());
    if !is_any_down || !is_online(seen, node) || !standby::is_on(seen, node) {
        return None;
    }
    let with = standby::placement_with(seen, node).ok()?;
    let without = standby::placement_without(seen, node).ok()?;
    let mut ids = seen.services().filter(|it| !it.fence_device).map(|it| it.id.as_str());
    ids.find(|id| Count::planned(id, &without).is_down_compared_with(&Count::planned(id, &with)))
}

/// The risks that do not prevent a drain, because a cluster of two nodes always has them.
pub fn warnings(seen: &Seen, node: &str) -> Vec<String> {
    let placement = standby::placement_without(seen, node).unwrap_or_default();
    let loses_last = |it: &&Resource| {
        let now = Count::of(it);
        now.promoted > 0 && now.running > 1 && placement.of(&it.id).len() == 1
    };
    let text = |it: &Resource| format!("{} has no replica until {node} is back.", it.id);
    seen.services().filter(loses_last).map(text).collect()
}

/// What the nodes' checks say against a drain, and against a reboot if one follows.
pub fn unready(
    seen: &Seen,
    node: &str,
    reboots: bool,
    readiness: Readiness,
) -> Vec<problems::Problem> {
    let placement = standby::placement_without(seen, node).unwrap_or_default();
    let rejoin = problems::rules::of_rejoin(&readiness, node, Verdict::Fails).filter(|_| reboots);
    let mut found = crate::arrivals::check(readiness, (&seen.cib, &seen.cib), &placement);
    found.extend(rejoin);
    found
}

/// Whether the agent has given the node a positive promotion score.
pub(crate) fn is_promotable_on(seen: &Seen, service: &Resource, node: &str) -> bool {
    let score =
        seen.model.node(node).and_then(|it| it.attributes.get(&format!("master-{}", service.id)));
    score.is_some_and(|text| !text.starts_with('-') && text != "0")
}

pub(crate) fn replicas(seen: &Seen, service: &Resource) -> Replicas {
    Replicas {
        resource: service.id.clone(),
        running: Count::of(service).running,
        promotable: service
            .instances
            .iter()
            .filter(|it| is_promotable_on(seen, service, &it.node))
            .count(),
    }
}

/// The replicas of the services that run on the node.
pub(super) fn replicas_on(seen: &Seen, node: &str) -> Vec<Replicas> {
    let is_here = |it: &&Resource| it.instances.iter().any(|at| at.node == node);
    seen.services().filter(is_here).map(|it| replicas(seen, it)).collect()
}
