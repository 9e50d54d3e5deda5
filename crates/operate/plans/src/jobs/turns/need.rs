//! Decides whether the cluster can do without a node.

use std::cell::LazyCell;
use std::fmt;

use forecast::harm::{self, Asked, Harm};
use forecast::{Facts, Forecaster};
use scheduler::whatif::Events;
use status::jobs::turn::Replicas;
use status::model::{Level, NodeKind, NodeState, Problem, Resource, build};
use status::problems::{self, Kind, Subject};
use status::readiness::{CheckResult, Readiness};

use super::standby;
use crate::ClusterSnapshot;
use crate::jobs::snapshot::Count;

/// Why a job cannot take a node away now. The text consists of sentences.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TurnRefusal {
    /// The cause, such as the turn of another node, ends by itself.
    #[error("{0}")]
    Busy(String),
    /// The cluster needs the node, so an administrator must act.
    #[error("{0}")]
    Needed(String),
}

pub fn is_online(snapshot: &ClusterSnapshot, node: &str) -> bool {
    snapshot.model.status.live
        && snapshot.model.node(node).is_some_and(|it| it.state == NodeState::Online)
}

/// Why planned work on a node must wait, and what to do about it. Both are sentences.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Obstacle {
    pub reason: String,
    pub way_out: Option<String>,
}

impl From<String> for Obstacle {
    fn from(reason: String) -> Obstacle {
        Obstacle { reason, way_out: None }
    }
}

impl From<Harm> for Obstacle {
    fn from(harm: Harm) -> Obstacle {
        Obstacle { reason: harm.reason(), way_out: Some(harm.way_out()) }
    }
}

impl fmt::Display for Obstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.reason)?;
        self.way_out.iter().try_for_each(|it| write!(f, " {it}"))
    }
}

pub fn obstacle(snapshot: &ClusterSnapshot, node: &str) -> Option<Obstacle> {
    (blocking_problem(snapshot, node).map(|it| it.text.clone()))
        .or_else(|| without_pacemaker(snapshot, node))
        .or_else(|| snapshot.idle_for.is_none().then(|| "The cluster is not idle.".into()))
        .map(Obstacle::from)
        .or_else(|| first_harm(snapshot, node, |_| true))
}

/// Ignores what the node's own standby causes.
fn blocking_problem<'a>(snapshot: &'a ClusterSnapshot, node: &str) -> Option<&'a Problem> {
    let with_node = LazyCell::new(|| standby::placement_with(snapshot, node).unwrap_or_default());
    snapshot.model.problems.iter().find(|it| match &it.typed {
        (Kind::PlannedWork | Kind::PlannedWorkStuck, Subject::Node(_)) => false,
        (Kind::NodeStandby, Subject::Node(name)) => name != node,
        (Kind::FenceDeviceDown, Subject::Resource(id)) => {
            !standby::is_on(snapshot, node) || with_node.of(id).is_empty()
        }
        (Kind::NodeOffline | Kind::NodeMaintenance | Kind::Maintenance, _) => true,
        _ => it.level != Level::Watch,
    })
}

/// Another node on which only the engine runs. It runs no service, like an offline one.
fn without_pacemaker(snapshot: &ClusterSnapshot, node: &str) -> Option<String> {
    let mut others = snapshot.model.nodes.iter().filter(|it| it.name != node);
    let other = others.find(|it| it.kind == NodeKind::Member && it.state == NodeState::Joining)?;
    Some(format!("Pacemaker is not online on {}.", other.name))
}

/// The worst harm that `counts`, if the node is drained and then stops the cluster.
pub(super) fn first_harm(
    snapshot: &ClusterSnapshot,
    node: &str,
    counts: impl Fn(&Harm) -> bool,
) -> Option<Obstacle> {
    let mut drained = snapshot.cib.clone();
    if let Err(error) = standby::begin(&mut drained, node, snapshot.now) {
        return Some(error.detail.into());
    }
    let input = build::input(&snapshot.cib, snapshot.now.s());
    let (before, facts) = (
        scheduler::status(&snapshot.cib.clone().into(), input),
        Facts::of_voters(snapshot.voters.clone()),
    );
    let (forecaster, absent) = (Forecaster::new(&before, input, &facts), vec![node.to_owned()]);
    let events = Events { leaving: absent.clone(), ..Events::default() };
    let forecast = match forecaster.predict(&drained.into(), &events) {
        Ok(forecast) => forecast,
        Err(error) => return Some(format!("{error}.").into()),
    };
    let asked = Asked { absent, ..Asked::default() };
    let mut harms = harm::harms((&before, &facts), &forecaster, &forecast, &asked).into_iter();
    harms.find(counts).map(Obstacle::from)
}

/// A service that stays down only because the node is in standby.
pub(super) fn stranded<'a>(snapshot: &'a ClusterSnapshot, node: &str) -> Option<&'a str> {
    let is_any_down = snapshot.model.problems.iter().any(|it| !it.away.is_empty());
    if !is_any_down || !is_online(snapshot, node) || !standby::is_on(snapshot, node) {
        return None;
    }
    let with = standby::placement_with(snapshot, node).ok()?;
    let without = standby::placement_without(snapshot, node).ok()?;
    // A resource that belongs to the node is not among the unavailable ones.
    let mut ids = snapshot.model.problems.iter().flat_map(|it| &it.away).map(String::as_str);
    let is_stranded =
        |id: &str| Count::planned(id, &without).is_down_compared_with(&Count::planned(id, &with));
    ids.find(|id| {
        let members = snapshot.model.resource(id).into_iter().flat_map(|it| &it.members);
        is_stranded(id) || members.into_iter().any(|it| is_stranded(it))
    })
}

/// The risks that do not prevent a drain, because a cluster of two nodes always has them.
pub fn warnings(snapshot: &ClusterSnapshot, node: &str) -> Vec<String> {
    let placement = standby::placement_without(snapshot, node).unwrap_or_default();
    let loses_last = |it: &&Resource| {
        let now = Count::of(it);
        now.promoted > 0 && now.running > 1 && placement.of(&it.id).len() == 1
    };
    let text = |it: &Resource| format!("{} has no replica until {node} is back.", it.id);
    snapshot.services().filter(loses_last).map(text).collect()
}

/// What the nodes' checks say against a drain, and against a reboot if one follows.
pub fn unready(
    snapshot: &ClusterSnapshot,
    node: &str,
    reboots: bool,
    readiness: Readiness,
) -> Vec<problems::Problem> {
    let placement = standby::placement_without(snapshot, node).unwrap_or_default();
    let rejoin =
        problems::rules::of_rejoin(&readiness, node, CheckResult::Fails).filter(|_| reboots);
    let mut found =
        crate::arrivals::check(readiness, (&snapshot.cib, &snapshot.cib), &placement, &[]);
    found.extend(rejoin);
    found
}

/// Whether the agent has given the node a positive promotion score.
pub(crate) fn is_promotable_on(snapshot: &ClusterSnapshot, service: &Resource, node: &str) -> bool {
    let score = snapshot
        .model
        .node(node)
        .and_then(|it| it.attributes.get(&format!("master-{}", service.id)));
    score.is_some_and(|text| !text.starts_with('-') && text != "0")
}

pub(crate) fn replicas(snapshot: &ClusterSnapshot, service: &Resource) -> Replicas {
    Replicas {
        resource: service.id.clone(),
        running: Count::of(service).running,
        promotable: service
            .instances
            .iter()
            .filter(|it| is_promotable_on(snapshot, service, &it.node))
            .count(),
    }
}

/// The replicas of the services that run on the node. An expendable one may never return.
pub(super) fn replicas_on(snapshot: &ClusterSnapshot, node: &str) -> Vec<Replicas> {
    let is_here =
        |it: &&Resource| !it.is_expendable && it.instances.iter().any(|at| at.node == node);
    snapshot.services().filter(is_here).map(|it| replicas(snapshot, it)).collect()
}
