//! The turn of a job of the node service that restarts or removes a node.

use std::cell::LazyCell;

use forecast::harm::{Harm, quorum_loss};
use scheduler::services::Exempt;
use status::jobs::turn::{Absence, Holder, Stage, Turn};
use status::jobs::{Job, Unreadable};
use status::model::{NodeKind, NodeState};
use status::problems::Kind;
use xml::Element;

use super::need::{self, Hindrance};
use super::standby;
use super::taking::DEFAULT_TIMEOUT_S;
use crate::jobs::trial::Trial;
use crate::{Seen, staying};

/// The CIB in which `job` holds the turn for the node.
///
/// Removing a node whose Pacemaker does not run stops no service. That needs no turn, so the CIB
/// stays as it is if another node has the turn.
pub fn take_for_job(
    seen: &Seen,
    node: &str,
    job: &str,
    absence: Absence,
) -> Result<Element, Hindrance> {
    if !seen.can_decide() {
        return Err(Hindrance::Busy("The cluster has no quorum or no DC yet.".into()));
    }
    let current = Turn::of(&seen.cib)
        .map_err(|it| Hindrance::Needed(format!("{it} {}", Unreadable::HELP)))?;
    let is_harmless = absence == Absence::Removal && is_off(seen, node);
    let holder = |earlier| Holder::Job { id: job.to_owned(), absence, earlier };
    let may_pass =
        |it: &Turn| it.stage == Stage::Drained || absence == Absence::Removal && seen.is_stuck(it);
    let mut cib = seen.cib.clone();
    match current {
        Some(turn) if turn.node == node && is_held_by(&turn, job) => {}
        Some(turn) if turn.node == node && may_pass(&turn) => {
            let holder = holder(Some(turn.stage.clone()));
            let turn = turn.at(Stage::Working, seen.now);
            Turn { holder, timeout_s: DEFAULT_TIMEOUT_S, ..turn }.store(&mut cib);
        }
        Some(turn) if turn.node != node && is_harmless => {}
        Some(turn) => return Err(occupied(&turn, seen)),
        None if seen.model.node(node).is_none() => {}
        None => {
            let turn = Turn {
                node: node.to_owned(),
                since: seen.now,
                timeout_s: DEFAULT_TIMEOUT_S,
                keeps_standby: true,
                replicas: need::replicas_on(seen, node),
                holder: holder(None),
                ..Turn::default()
            };
            turn.at(Stage::Working, seen.now).store_as(&mut cib, &format!("job {job}"), seen.now);
        }
    }
    if !is_harmless {
        check(seen, node, absence)?;
    }
    if absence == Absence::Removal {
        check_votes_of_removal(seen, node)?;
    }
    Ok(cib)
}

fn check_votes_of_removal(seen: &Seen, node: &str) -> Result<(), Hindrance> {
    let leaving = seen.voters.as_ref().zip(seen.voter_name(node));
    if let Some(harm) = leaving.and_then(|(all, name)| quorum_loss(&all.during_removal(), &[name]))
    {
        return Err(Hindrance::Needed(format!("{} {}", harm.reason(), harm.way_out())));
    }
    Ok(())
}

/// Why the node cannot be removed, whether it runs or not: a resource that belongs to it would start
/// on another node.
pub fn removal_obstacle(seen: &Seen, node: &str) -> Option<String> {
    let mut cib = seen.cib.clone();
    standby::set(&mut cib, node, true).ok()?;
    let drained = staying::reaction(&cib, seen.now).end;
    let mut own = drained.state.services();
    own.retain(|_, why| *why == Some(Exempt::OwnNodeAway));
    let mut cib = Element::clone(&drained.cib);
    let stays = |it: &Element| it.get("uname") != Some(node);
    cib.child_or_new("configuration").child_or_new("nodes").retain_children(stays);
    cib.child_or_new("status").retain_children(stays);
    let removed = LazyCell::new(|| staying::reaction(&cib, seen.now).placement);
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
pub fn drain_for_job(seen: &Seen, node: &str, job: &str) -> Result<Option<Element>, Hindrance> {
    if is_off(seen, node) {
        return Ok(None);
    }
    let absence = match Turn::of(&seen.cib).ok().flatten().map(|it| it.holder) {
        Some(Holder::Job { id, absence, .. }) if id == job => absence,
        _ => Absence::Removal,
    };
    let mut cib = take_for_job(seen, node, job, absence)?;
    if absence == Absence::Restart && (is_alone(seen, node) || lacks_fence_device(seen)) {
        return Ok(None);
    }
    if standby::is_on(seen, node) {
        let may_return = Turn::of(&cib).ok().flatten().is_some_and(|it| drains_for_job(&it));
        return match need::stranded(seen, node).filter(|_| may_return) {
            Some(id) => Err(Hindrance::Needed(format!(
                "{id} did not run on another node; `quorate explain {id}` shows why."
            ))),
            None => Ok(None),
        };
    }
    standby::begin(&mut cib, node, seen.now).map_err(|it| Hindrance::Needed(it.detail))?;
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

fn is_alone(seen: &Seen, node: &str) -> bool {
    seen.model.nodes.iter().all(|it| it.kind != NodeKind::Member || it.name == node)
}

fn lacks_fence_device(seen: &Seen) -> bool {
    seen.model.problems.iter().any(|it| it.typed.0 == Kind::NoFenceDevice)
}

pub(super) fn is_off(seen: &Seen, node: &str) -> bool {
    seen.model.node(node).is_none_or(|it| matches!(it.state, NodeState::Offline | NodeState::Lost))
}

pub(super) fn is_held_by(turn: &Turn, job: &str) -> bool {
    turn.stage == Stage::Working && matches!(&turn.holder, Holder::Job { id, .. } if id == job)
}

fn occupied(turn: &Turn, seen: &Seen) -> Hindrance {
    let (summary, node) = (turn.summary(), &turn.node);
    match turn.stage == Stage::Drained || seen.is_stuck(turn) {
        true => Hindrance::Needed(format!(
            "{summary} Finish the work there, then run `quorate undrain {node}`."
        )),
        false => Hindrance::Busy(summary),
    }
}

fn check(seen: &Seen, node: &str, absence: Absence) -> Result<(), Hindrance> {
    let model = &seen.model;
    let is_frozen = model.status.maintenance || model.node(node).is_some_and(|it| it.maintenance);
    if is_frozen {
        let why = format!("In maintenance, resources cannot move off {node}. End it first.");
        return Err(Hindrance::Needed(why));
    }
    if !matches!(Trial::of(&seen.cib), Ok(None)) {
        return Err(Hindrance::Busy("A change is on trial.".into()));
    }
    if seen.idle_for.is_none() {
        return Err(Hindrance::Busy("The cluster is not idle.".into()));
    }
    let counts = |harm: &Harm| match absence {
        Absence::Restart if is_alone(seen, node) => false,
        // The services then keep running where they are. Setting up sbd must be able to end that state.
        Absence::Restart if lacks_fence_device(seen) => matches!(harm, Harm::QuorumLoss { .. }),
        Absence::Restart | Absence::Removal => true,
    };
    need::first_harm(seen, node, counts).map_or(Ok(()), |it| Err(Hindrance::Needed(it.to_string())))
}

/// The CIB in which `job` no longer holds the turn. After a restart, the next node still waits for
/// the replicas. A turn that the job has taken over continues.
pub fn end_for_job(seen: &Seen, job: &str) -> Element {
    let mut cib = seen.cib.clone();
    let Some(turn) = Turn::of(&cib).ok().flatten().filter(|it| is_held_by(it, job)) else {
        return cib;
    };
    match turn.holder.clone() {
        _ if seen.model.node(&turn.node).is_none() => Turn::remove(&mut cib),
        Holder::Job { earlier: Some(stage), .. } => {
            let stage = match stage {
                Stage::Drained | Stage::Failed { .. } => stage,
                _ => Stage::Failed { why: "its work did not end in time".into() },
            };
            Turn { holder: Holder::Hand, ..turn.at(stage, seen.now) }.store(&mut cib);
        }
        Holder::Job { absence: Absence::Restart, .. } => {
            // If this fails, the turn stays stuck, and `quorate undrain` ends the standby.
            let keeps_standby =
                turn.keeps_standby || standby::set(&mut cib, &turn.node, false).is_ok();
            Turn { keeps_standby, ..turn.at(Stage::Returning, seen.now) }.store(&mut cib);
        }
        _ => {
            cib = standby::ended_with(seen, &turn).unwrap_or(cib);
            Turn::remove(&mut cib);
        }
    }
    cib
}
