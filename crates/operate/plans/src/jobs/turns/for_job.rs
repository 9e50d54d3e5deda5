//! The turn of a job of the node service that restarts or removes a node.

use std::cell::LazyCell;

use forecast::harm::{Harm, quorum_loss};
use scheduler::services::Exempt;
use status::jobs::turn::{Absence, Holder, Stage, Turn};
use status::jobs::{Job, Unreadable};
use status::model::{NodeKind, NodeState};
use status::problems::Kind;
use xml::Element;

use super::need::{self, TurnRefusal};
use super::standby;
use super::taking::DEFAULT_TIMEOUT_S;
use crate::jobs::trial::Trial;
use crate::{ClusterSnapshot, staying};

/// The CIB in which `job` holds the turn for the node.
///
/// Removing a node whose Pacemaker does not run stops no service. That needs no turn, so the CIB
/// stays as it is if another node has the turn.
pub fn take_for_job(
    snapshot: &ClusterSnapshot,
    node: &str,
    job: &str,
    absence: Absence,
) -> Result<Element, TurnRefusal> {
    if !snapshot.can_decide() {
        return Err(TurnRefusal::Busy("The cluster has no quorum or no DC yet.".into()));
    }
    let current = Turn::of(&snapshot.cib)
        .map_err(|it| TurnRefusal::Needed(format!("{it} {}", Unreadable::HELP)))?;
    let is_harmless = absence == Absence::Removal && is_off(snapshot, node);
    let holder = |earlier| Holder::Job { id: job.to_owned(), absence, earlier };
    let may_pass = |it: &Turn| {
        it.stage == Stage::Drained || absence == Absence::Removal && snapshot.is_stuck(it)
    };
    let mut cib = snapshot.cib.clone();
    match current {
        Some(turn) if turn.node == node && is_held_by(&turn, job) => {}
        Some(turn) if turn.node == node && may_pass(&turn) => {
            let holder = holder(Some(turn.stage.clone()));
            let turn = turn.at(Stage::Working, snapshot.now);
            Turn { holder, timeout_s: DEFAULT_TIMEOUT_S, ..turn }.store(&mut cib);
        }
        Some(turn) if turn.node != node && is_harmless => {}
        Some(turn) => return Err(occupied(&turn, snapshot)),
        None if snapshot.model.node(node).is_none() => {}
        None => {
            let turn = Turn {
                node: node.to_owned(),
                since: snapshot.now,
                timeout_s: DEFAULT_TIMEOUT_S,
                keeps_standby: true,
                replicas: need::replicas_on(snapshot, node),
                holder: holder(None),
                ..Turn::default()
            };
            turn.at(Stage::Working, snapshot.now).store_as(
                &mut cib,
                &format!("job {job}"),
                snapshot.now,
            );
        }
    }
    if !is_harmless {
        check(snapshot, node, absence)?;
    }
    if absence == Absence::Removal {
        check_votes_of_removal(snapshot, node)?;
    }
    Ok(cib)
}

fn check_votes_of_removal(snapshot: &ClusterSnapshot, node: &str) -> Result<(), TurnRefusal> {
    let leaving = snapshot.voters.as_ref().zip(snapshot.voter_name(node));
    if let Some(harm) = leaving.and_then(|(all, name)| quorum_loss(&all.during_removal(), &[name]))
    {
        return Err(TurnRefusal::Needed(format!("{} {}", harm.reason(), harm.way_out())));
    }
    Ok(())
}

/// Why the node cannot be removed, whether it runs or not: a resource that belongs to it would start
/// on another node.
pub fn removal_obstacle(snapshot: &ClusterSnapshot, node: &str) -> Option<String> {
    let mut cib = snapshot.cib.clone();
    standby::set(&mut cib, node, true).ok()?;
    let drained = staying::reaction(&cib, snapshot.now).end;
    let mut own = drained.state.services();
    own.retain(|_, why| *why == Some(Exempt::OwnNodeAway));
    let mut cib = Element::clone(&drained.cib);
    let stays = |it: &Element| it.get("uname") != Some(node);
    cib.child_or_new("configuration").child_or_new("nodes").retain_children(stays);
    cib.child_or_new("status").retain_children(stays);
    let removed = LazyCell::new(|| staying::reaction(&cib, snapshot.now).placement);
    let (id, other) = own.keys().find_map(|id| Some((id, &removed.of(id).first()?.0)))?;
    Some(format!(
        "{id} belongs to {node}, but would start on {other}, because a constraint does not apply \
         without its node. Stop or delete {id} first."
    ))
}

/// The CIB in which a node that `job` restarts or removes is in standby, or `None` once it runs nothing.
///
/// Stopping Pacemaker is not enough. If maintenance began meanwhile, the node would keep its
/// services, and the cluster would later start them a second time.
pub fn drain_for_job(
    snapshot: &ClusterSnapshot,
    node: &str,
    job: &str,
) -> Result<Option<Element>, TurnRefusal> {
    if is_off(snapshot, node) {
        return Ok(None);
    }
    let absence = match Turn::of(&snapshot.cib).ok().flatten().map(|it| it.holder) {
        Some(Holder::Job { id, absence, .. }) if id == job => absence,
        _ => Absence::Removal,
    };
    let mut cib = take_for_job(snapshot, node, job, absence)?;
    if absence == Absence::Restart && (is_alone(snapshot, node) || lacks_fence_device(snapshot)) {
        return Ok(None);
    }
    if standby::is_on(snapshot, node) {
        let may_return = Turn::of(&cib).ok().flatten().is_some_and(|it| drains_for_job(&it));
        return match need::stranded(snapshot, node).filter(|_| may_return) {
            Some(id) => Err(TurnRefusal::Needed(format!(
                "{id} did not run on another node; `quorate explain {id}` shows why."
            ))),
            None => Ok(None),
        };
    }
    standby::begin(&mut cib, node, snapshot.now).map_err(|it| TurnRefusal::Needed(it.detail))?;
    if let Ok(Some(turn)) = Turn::of(&cib) {
        Turn { keeps_standby: false, ..turn }.store(&mut cib);
    }
    Ok(Some(cib))
}

/// Whether the node is in standby only for a job, and may return for a service that needs it.
pub(super) fn drains_for_job(turn: &Turn) -> bool {
    !turn.keeps_standby
        && !turn.is_forced
        && matches!(turn.holder, Holder::Job { earlier: None, .. })
}

fn is_alone(snapshot: &ClusterSnapshot, node: &str) -> bool {
    snapshot.model.nodes.iter().all(|it| it.kind != NodeKind::Member || it.name == node)
}

fn lacks_fence_device(snapshot: &ClusterSnapshot) -> bool {
    snapshot.model.problems.iter().any(|it| it.typed.0 == Kind::NoFenceDevice)
}

pub(super) fn is_off(snapshot: &ClusterSnapshot, node: &str) -> bool {
    snapshot
        .model
        .node(node)
        .is_none_or(|it| matches!(it.state, NodeState::Offline | NodeState::Lost))
}

pub(super) fn is_held_by(turn: &Turn, job: &str) -> bool {
    turn.stage == Stage::Working && matches!(&turn.holder, Holder::Job { id, .. } if id == job)
}

fn occupied(turn: &Turn, snapshot: &ClusterSnapshot) -> TurnRefusal {
    let (summary, node) = (turn.summary(), &turn.node);
    match turn.stage == Stage::Drained || snapshot.is_stuck(turn) {
        true => TurnRefusal::Needed(format!(
            "{summary} Finish the work there, then run `quorate undrain {node}`."
        )),
        false => TurnRefusal::Busy(summary),
    }
}

fn check(snapshot: &ClusterSnapshot, node: &str, absence: Absence) -> Result<(), TurnRefusal> {
    let model = &snapshot.model;
    let is_frozen = model.status.maintenance || model.node(node).is_some_and(|it| it.maintenance);
    if is_frozen {
        let why = format!("In maintenance, resources cannot move off {node}. End it first.");
        return Err(TurnRefusal::Needed(why));
    }
    if !matches!(Trial::of(&snapshot.cib), Ok(None)) {
        return Err(TurnRefusal::Busy("A change is on trial.".into()));
    }
    if snapshot.idle_for.is_none() {
        return Err(TurnRefusal::Busy("The cluster is not idle.".into()));
    }
    let counts = |harm: &Harm| match absence {
        Absence::Restart if is_alone(snapshot, node) => false,
        // The services then keep running where they are. Setting up sbd must be able to end that state.
        Absence::Restart if lacks_fence_device(snapshot) => matches!(harm, Harm::QuorumLoss { .. }),
        Absence::Restart | Absence::Removal => true,
    };
    need::first_harm(snapshot, node, counts)
        .map_or(Ok(()), |it| Err(TurnRefusal::Needed(it.to_string())))
}

/// The CIB in which `job` no longer holds the turn. After a restart, the next node still waits for
/// the replicas. A turn that the job has taken over continues.
pub fn end_for_job(snapshot: &ClusterSnapshot, job: &str) -> Element {
    let mut cib = snapshot.cib.clone();
    let Some(turn) = Turn::of(&cib).ok().flatten().filter(|it| is_held_by(it, job)) else {
        return cib;
    };
    match turn.holder.clone() {
        _ if snapshot.model.node(&turn.node).is_none() => Turn::remove(&mut cib),
        Holder::Job { earlier: Some(stage), .. } => {
            let stage = match stage {
                Stage::Drained | Stage::Failed { .. } => stage,
                _ => Stage::Failed { why: "its work did not end in time".into() },
            };
            Turn { holder: Holder::Hand, ..turn.at(stage, snapshot.now) }.store(&mut cib);
        }
        Holder::Job { absence: Absence::Restart, .. } => {
            // If this fails, the turn stays stuck, and `quorate undrain` ends the standby.
            let keeps_standby =
                turn.keeps_standby || standby::set(&mut cib, &turn.node, false).is_ok();
            Turn { keeps_standby, ..turn.at(Stage::Returning, snapshot.now) }.store(&mut cib);
        }
        _ => {
            cib = standby::ended_with(snapshot, &turn).unwrap_or(cib);
            Turn::remove(&mut cib);
        }
    }
    cib
}
