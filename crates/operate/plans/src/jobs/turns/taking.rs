//! Begins the turn of `quorate drain` or `quorate maintain`.

use std::time::Duration;

use status::jobs::Job;
use status::jobs::turn::{Expected, Holder, Progress, Stage, Turn};
use status::model::{Resource, ResourceRole};
use xml::Element;

use super::{need, standby};
use crate::ClusterSnapshot;
use crate::error::{Error, ErrorKind, Result};
use crate::jobs::snapshot::Count;

pub const DEFAULT_TIMEOUT_S: u32 = 1800;

/// A command's request for the turn of a node.
#[derive(Clone, Debug)]
pub struct Request {
    pub node: String,
    pub holder: Holder,
    /// The user and the node that ask.
    pub owner: String,
    pub timeout_s: u32,
    pub is_forced: bool,
}

/// Whether a request gets the turn now.
#[derive(Debug, PartialEq)]
pub enum Answer {
    /// The text says what the request waits for.
    Wait(String),
    /// The CIB in which the request has the turn.
    Take(Element),
}

impl Request {
    /// Work that has failed or was interrupted may be repeated, and so may a drain. Nothing else changes its holder.
    fn may_continue(&self, turn: &Turn, snapshot: &ClusterSnapshot) -> bool {
        turn.node == self.node
            && match turn.stage {
                Stage::Failed { .. } => true,
                Stage::Drained => self.holder == Holder::Hand,
                // The reply to the write may have been lost.
                Stage::Draining | Stage::Working => self.holder == turn.holder,
                Stage::Returning => {
                    self.holder == Holder::Hand
                        || turn.progress == Progress::Untouched && turn.holder != Holder::Hand
                        || snapshot.is_stuck(turn)
                }
                Stage::Rebooting { .. } => snapshot.is_stuck(turn),
            }
    }
}

/// Decides whether the request gets the turn now.
///
/// # Errors
/// The current turn is stuck or unreadable.
pub fn ask(snapshot: &ClusterSnapshot, request: &Request) -> Result<Answer> {
    let node = &request.node;
    if let Some(turn) = Turn::of(&snapshot.cib)?.filter(|it| !request.may_continue(it, snapshot)) {
        let (other, activity) = (&turn.node, turn.activity());
        if snapshot.is_stuck(&turn) {
            let detail = format!(
                "{node} does not start, because the work on {other} has failed or takes too long: \
                 {activity}. `quorate status` shows what to do"
            );
            return Err(Error::new(ErrorKind::Refused, detail));
        }
        return Ok(Answer::Wait(format!("the turn, which {other} has: {activity}")));
    }
    match (!request.is_forced).then(|| need::obstacle(snapshot, node)).flatten() {
        Some(why) => {
            Ok(Answer::Wait(format!("the cluster to be able to do without {node}. {why}")))
        }
        None => take(snapshot, request).map(Answer::Take),
    }
}

/// For how long the turn must be free before the node takes it. Among nodes that wait together,
/// those without services go first and one with a promoted instance last, so that services move as
/// rarely as possible.
pub fn delay(snapshot: &ClusterSnapshot, node: &str) -> Duration {
    let delay = |service: &Resource| match service.instances.iter().find(|it| it.node == node) {
        Some(instance) if instance.role == ResourceRole::Promoted => 10,
        Some(_) if service.instances.len() == 1 && !service.fence_device => 3,
        _ => 0,
    };
    Duration::from_secs(snapshot.services().map(delay).max().unwrap_or(0))
}

/// The CIB in which the node has the turn and is in standby, whether or not the cluster needs it.
pub fn take(snapshot: &ClusterSnapshot, request: &Request) -> Result<Element> {
    let (node, is_by_hand) = (&request.node, request.holder == Holder::Hand);
    let earlier = match Turn::of(&snapshot.cib)? {
        Some(turn) if request.may_continue(&turn, snapshot) => turn,
        Some(turn) => {
            let error = Error::new(ErrorKind::Refused, turn.summary());
            return Err(error.with_help("Only one node at a time can be drained."));
        }
        None => Turn {
            node: node.clone(),
            since: snapshot.now,
            stage: Stage::Draining,
            keeps_standby: !is_by_hand,
            replicas: need::replicas_on(snapshot, node),
            progress: Progress::Untouched,
            ..Turn::default()
        },
    };
    let is_in_standby = standby::is_on(snapshot, node);
    // An administrator may already be at work, so a second drain must never end the standby.
    if earlier.stage == Stage::Drained && is_in_standby {
        return Ok(snapshot.cib.clone());
    }
    let placement = standby::placement_without(snapshot, node)?;
    let needed = snapshot.services().filter(|it| !it.is_expendable);
    let planned = needed.map(|it| Count::planned(&it.id, &placement));
    let expect = |it: Count| Expected { resource: it.resource, is_promoted: it.promoted > 0 };
    let turn = Turn {
        keeps_standby: earlier.keeps_standby && is_in_standby,
        holder: request.holder.clone(),
        timeout_s: request.timeout_s,
        votes: snapshot.votes_of(node).unwrap_or(1),
        is_forced: request.is_forced,
        expected: planned.filter(|it| it.running > 0).map(expect).collect(),
        ..earlier.at(Stage::Draining, snapshot.now)
    };
    let mut cib = snapshot.cib.clone();
    if !turn.keeps_standby {
        standby::begin(&mut cib, node, snapshot.now)?;
    }
    turn.store_as(&mut cib, &request.owner, turn.since);
    Ok(cib)
}
