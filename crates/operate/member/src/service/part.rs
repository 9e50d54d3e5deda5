//! Decides what one node has to do in the current step of a job.

use base::NodeId;

use super::peers::Peers;
use crate::job::{Attempt, HostStep, Record, Step, StepResult};
use crate::nodes::{Node, names};

#[derive(Debug, PartialEq)]
pub(super) enum Part {
    /// Nothing, until another node has returned or reported.
    Wait,
    Try(Step),
    /// The result needs no I/O.
    Known(Attempt),
}

/// Whether the job takes this node out of the cluster. A node that was down may boot later.
pub(super) fn must_leave(own: NodeId, record: &Record) -> bool {
    match record.step() {
        Some(Step::Leave { node, .. }) if node.id == own => true,
        Some(_) => record.removed.iter().any(|it| it.id == own),
        None => false,
    }
}

/// `is_interrupted` says that this node may have missed messages of the ring during the job.
pub(super) fn of(own: NodeId, record: &Record, peers: &Peers, is_interrupted: bool) -> Part {
    let Some(step) = record.step() else {
        let is_behind = record.skipped.iter().any(|it| it.id == own);
        return if is_behind { Part::Try(Step::CatchUp(record.installed)) } else { Part::Wait };
    };
    // Without all participants, the record may be outdated.
    if !record.participants().all(|it| peers.has(it.id)) || peers.is_any_ahead(record.rank()) {
        return Part::Wait;
    }
    if must_leave(own, record) {
        return Part::Try(Step::Host(HostStep::StopServices));
    }
    if record.participants().all(|it| it.id != own) {
        return Part::Wait;
    }
    if let Some(names) = names(record.removed.iter().filter(|it| peers.ring.contains(&it.id))) {
        return Part::Known(Attempt::Busy(format!("{names} has started again, and must leave")));
    }
    match (step, record.performer().filter(|it| *it != own)) {
        // A reload reaches all engines of the ring, and precedes the verdict of its node.
        (Step::Reload, Some(other)) if !is_interrupted => {
            peers.verdict(other, record.rank()).map_or(Part::Wait, |_| Part::Known(Attempt::DONE))
        }
        (_, Some(_)) if step.is_for_one_node() => Part::Known(Attempt::DONE),
        (Step::Leave { node, is_confirmed_off }, None) => {
            let known = departure(node, *is_confirmed_off, record, peers);
            known.map_or_else(|| Part::Try(step.clone()), Part::Known)
        }
        (Step::Host(HostStep::Restart(node, _)), None) if node.id != own => {
            Part::Known(Attempt::Failed(format!("{} is not running", node.name)))
        }
        _ => Part::Try(step.clone()),
    }
}

/// `None` if only Pacemaker can say whether the node is off.
fn departure(
    node: &Node,
    is_confirmed_off: bool,
    record: &Record,
    peers: &Peers,
) -> Option<Attempt> {
    let name = &node.name;
    Some(match (peers.verdict(node.id, record.rank()), peers.ring.contains(&node.id)) {
        (Some(StepResult::Failed(why)), _) => Attempt::Failed(format!("{name}: {why}")),
        (_, true) if peers.has(node.id) => Attempt::Busy(format!("{name} stops its resources")),
        (_, true) => Attempt::NotYet(format!(
            "{name} runs corosync, but not quorate-member of this release. Run `quorate cluster \
             leave --force` there, and then `quorate cluster remove {name}` on another node"
        )),
        (Some(StepResult::Done(_)), false) => Attempt::DONE,
        (_, false) if is_confirmed_off => Attempt::lost(node),
        (_, false) => return None,
    })
}
