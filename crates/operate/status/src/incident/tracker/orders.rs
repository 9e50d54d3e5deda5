//! Decides whether a step that interrupts a healthy resource follows an administrator's order.

use std::collections::{BTreeMap, BTreeSet};

use events::{Cause, Event, EventData, EventId, NodeState, Step};
use scheduler::text::base_id;

/// A resource that moves to a node this soon after its join returns there by its preference.
const FAILBACK_MS: i64 = 180_000;
/// A step without a known cause continues any work that was recorded this recently.
const QUIET_MS: i64 = 10_000;
/// How many changes are remembered as the possible causes of a decision.
const CHANGES_MAX: usize = 16;

#[derive(Default)]
pub(super) struct Orders {
    /// The administrators' latest changes.
    changes: Vec<EventId>,
    /// The resources whose ordered stop, demotion or move has not begun. The DC may plan it again.
    pending: BTreeSet<String>,
    joined: BTreeMap<String, i64>,
    /// When a node, the configuration or a resource last changed.
    busy: Option<i64>,
}

impl Orders {
    /// Call it after the tracker has read the event.
    pub fn note(&mut self, event: &Event, now: i64) {
        match &event.data {
            EventData::Decision { steps, .. } => {
                let is_ordered = self.is_change(event);
                let ids = steps.iter().filter_map(|it| it.resource.as_deref().map(base_id));
                let ids = ids.filter(|id| is_ordered || self.pending.contains(*id));
                self.pending = ids.map(Into::into).collect();
                return;
            }
            EventData::Settled { .. } => return self.pending.clear(),
            EventData::Action { resource, .. } => _ = self.pending.remove(base_id(resource)),
            EventData::Node { state: NodeState::Online } => {
                self.joined.insert(event.node.clone(), now);
            }
            EventData::Node { .. } | EventData::Dc {} | EventData::Cleanup { .. } => {}
            _ if event.is_deliberate_change() => {
                self.changes.drain(..self.changes.len().saturating_sub(CHANGES_MAX));
                self.changes.push(event.id);
            }
            _ => return,
        }
        self.busy = Some(now);
    }

    fn is_change(&self, decision: &Event) -> bool {
        decision.because.is_some_and(|id| self.changes.contains(&id))
    }

    /// Whether the step of this decision is routine.
    pub fn includes(&self, decision: &Event, step: &Step, cause: Cause, now: i64) -> bool {
        let joined = step.from.as_ref().and(step.node.as_ref()).and_then(|to| self.joined.get(to));
        let is_failback = joined.is_some_and(|at| now - at <= FAILBACK_MS);
        self.is_change(decision)
            || step.resource.as_deref().is_some_and(|id| self.pending.contains(base_id(id)))
            || cause == Cause::Unknown
                && (is_failback
                    || decision.because.is_some()
                    || self.busy.is_some_and(|at| now - at <= QUIET_MS))
    }
}
