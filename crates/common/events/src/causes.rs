//! Determines the cause of an event from the events before it.

use std::collections::BTreeMap;
use std::time::Duration;

use base::Time;

use crate::event::{ActionResult, Event, EventData, FencingResult};
use crate::id::EventId;

/// For how long an event counts as the cause of a scheduler decision. A later decision has another
/// cause, such as a timer.
const TRIGGER_TIMEOUT: Duration = Duration::from_secs(60);
/// The limit on the fencing targets that are tracked.
const TARGETS_MAX: usize = 1024;

/// The latest event that the scheduler reacts to.
#[derive(Debug)]
struct Trigger {
    id: EventId,
    until: Time,
    /// Whether the event is a node joining or leaving.
    is_membership: bool,
    /// The transition that was planned because of it.
    transition: Option<u32>,
}

#[derive(Debug, Default)]
pub(crate) struct Causes {
    trigger: Option<Trigger>,
    /// The number of the latest transition, and the id of the `Decision` event that planned it.
    decision: Option<(u32, EventId)>,
    /// For each target, the decision or request to fence it.
    fencing: BTreeMap<String, EventId>,
}

impl Causes {
    /// The id of the event that caused this new one, if it is known.
    pub(crate) fn of(&self, now: Time, data: &EventData) -> Option<EventId> {
        let trigger = self.trigger.as_ref().filter(|trigger| now < trigger.until);
        match data {
            EventData::Decision { .. } => trigger.map(|trigger| trigger.id),
            EventData::Quorum { .. } | EventData::Dc {} => {
                trigger.filter(|trigger| trigger.is_membership).map(|trigger| trigger.id)
            }
            // The transition that started a recurring monitor is not the cause of its failure.
            EventData::Action { transition, interval_s, .. } if *interval_s == 0.0 => {
                self.decision.filter(|(number, _)| Some(*number) == *transition).map(|(_, id)| id)
            }
            EventData::Fencing { target, .. } => self.fencing.get(target).copied(),
            _ => None,
        }
    }

    /// The scheduler found nothing to do.
    pub(crate) fn note_idle(&mut self) {
        self.trigger = None;
    }

    /// Stores the event as a possible cause of later ones.
    pub(crate) fn note(&mut self, now: Time, event: &Event) {
        let (id, until) = (event.id, now + TRIGGER_TIMEOUT);
        let trigger = |is_membership| Some(Trigger { id, until, is_membership, transition: None });
        if self.fencing.len() >= TARGETS_MAX {
            self.fencing.clear();
        }
        match &event.data {
            EventData::Node { .. } => self.trigger = trigger(true),
            // A new DC has its own transition numbers.
            EventData::Dc {} => self.decision = None,
            EventData::Decision { transition, steps, .. } => {
                self.decision = Some((*transition, id));
                if let Some(trigger) = &mut self.trigger {
                    trigger.transition = Some(*transition);
                }
                let fenced = steps.iter().filter(|step| step.action == "fence");
                self.fencing.extend(fenced.filter_map(|step| Some((step.node.clone()?, id))));
            }
            // Until an action succeeds, the transition may be planned again for the same cause.
            EventData::Action {
                result: ActionResult::Ok, transition: Some(transition), ..
            } => {
                self.trigger.take_if(|trigger| trigger.transition == Some(*transition));
            }
            EventData::Action { result: ActionResult::Failed | ActionResult::Timeout, .. }
            | EventData::RanTwice { .. } => self.trigger = trigger(false),
            _ if event.is_deliberate_change() => self.trigger = trigger(false),
            EventData::Fencing { target, result: FencingResult::Requested, .. } => {
                self.fencing.insert(target.clone(), id);
            }
            EventData::Fencing { target, device: None, .. } => {
                self.fencing.remove(target);
                self.trigger = trigger(false);
            }
            _ => {}
        }
    }
}
