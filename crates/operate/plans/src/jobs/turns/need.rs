//! Decides whether the cluster can do without a node.

use std::cell::LazyCell;
use std::fmt;

use forecast::harm::{self, Asked, Harm};
use forecast::{Facts, Forecaster};
use scheduler::whatif::Events;
use status::jobs::turn::Replicas;
use status::model::{Level, NodeKind, NodeState, Problem, Resource, build};
use status::problems::{self, Kind, Subject};
use status::readiness::{Readiness, Verdict};

use super::standby;
use crate::Seen;
use crate::jobs::seen::Count;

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

pub fn obstacle(seen: &Seen, node: &str) -> Option<Obstacle> {
    (blocking_problem(seen, node).map(|it| it.text.clone()))
        .or_else(|| without_pacemaker(seen, node))
        .or_else(|| seen.idle_for.is_none().then(|| "The cluster is not idle.".into()))
        .map(Obstacle::from)
        .or_else(|| first_harm(seen, node, |_| true))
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

/// The worst harm that `counts`, if the node is drained and then stops the cluster.
pub(super) fn first_harm(
    seen: &Seen,
    node: &str,
    counts: impl Fn(&Harm) -> bool,
) -> Option<Obstacle> {
    let mut drained = seen.cib.clone();
    if let Err(error) = standby::begin(&mut drained, node, seen.now) {
        return Some(error.detail.into());
    }
    let input = build::input(&seen.cib, seen.now.s());
    let (before, facts) =
        (scheduler::status(&seen.cib.clone().into(), input), Facts::of_voters(seen.voters.clone()));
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
pub(super) fn stranded<'a>(seen: &'a Seen, node: &str) -> Option<&'a str> {
    let is_any_down = seen.model.problems.iter().any(|it| !it.away.is_empty());
    if !is_any_down || !is_online(seen, node) || !standby::is_on(seen, node) {
        return None;
    }
    let with = standby::placement_with(seen, node).ok()?;
    let without = standby::placement_without(seen, node).ok()?;
    // A resource that belongs to the node is not among the unavailable ones.
    let mut ids = seen.model.problems.iter().flat_map(|it| &it.away).map(String::as_str);
    let is_stranded =
        |id: &str| Count::planned(id, &without).is_down_compared_with(&Count::planned(id, &with));
    ids.find(|id| {
        let members = seen.model.resource(id).into_iter().flat_map(|it| &it.members);
        is_stranded(id) || members.into_iter().any(|it| is_stranded(it))
    })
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

/// The replicas of the services that run on the node. An expendable one may never return.
pub(super) fn replicas_on(seen: &Seen, node: &str) -> Vec<Replicas> {
    let is_here =
        |it: &&Resource| !it.is_expendable && it.instances.iter().any(|at| at.node == node);
    seen.services().filter(is_here).map(|it| replicas(seen, it)).collect()
}
