//! Finds the events of nodes that were cut off. Such a node records the others as lost, although
//! they kept the services running.

use std::collections::BTreeSet;

use events::{Clock, Event, EventData, FencingResult, NodeState};

/// Both sides record a split within this time, and within this many events.
const NEAR_MS: u64 = 600_000;
const NEAR_EVENTS: usize = 1000;
/// A new ring forms within this time after a freeze.
const THAW_MS: u64 = 15_000;

/// For each event, whether a node recorded it while it was cut off.
pub(super) fn cut_off(events: &[Event]) -> Vec<bool> {
    let mut recorders = BTreeSet::new();
    let mut judge = |(index, event): (usize, &Event)| {
        let recorder = event.id.recorder();
        match event.data {
            EventData::Node { state: NodeState::Lost } if is_minority(events, index) => {
                recorders.insert(recorder);
            }
            // Another node may be the one that records the return.
            EventData::Node { state: NodeState::Online } => {
                let returned = Clock::new(&event.node).latest().recorder();
                recorders.retain(|it| ![recorder, returned].contains(it));
            }
            EventData::Quorum { quorate: true, .. } | EventData::UncleanStart { .. } => {
                _ = recorders.remove(&recorder)
            }
            _ => {}
        }
        recorders.contains(&recorder)
    };
    events.iter().enumerate().map(&mut judge).collect()
}

/// Whether the node that recorded the loss `events[index]` was the one that failed.
fn is_minority(events: &[Event], index: usize) -> bool {
    let loss = &events[index];
    let window = &events[index.saturating_sub(NEAR_EVENTS)..events.len().min(index + NEAR_EVENTS)];
    let near = || window.iter().filter(|it| it.at.0.abs_diff(loss.at.0) <= NEAR_MS);
    let counterparts = near().filter(|it| {
        it.data == EventData::Node { state: NodeState::Lost } && loss.id.is_from(&it.node)
    });
    let Some(counterpart) = counterparts.min_by_key(|it| it.at.0.abs_diff(loss.at.0)) else {
        return false;
    };
    // A node that continues after a freeze loses the others, and rejoins them at once.
    let has_thawed = near().any(|it| {
        let EventData::Paused { for_s } = it.data else { return false };
        it.node == counterpart.node
            && it.at.0.abs_diff(loss.at.0) <= THAW_MS
            && (it.at.0.saturating_sub(super::axis::ms(for_s))..=it.at.0)
                .contains(&counterpart.at.0)
    });
    if has_thawed {
        return true;
    }
    // Neither node has joined in between, so both losses belong to one split.
    let (first, second) = (loss.id.min(counterpart.id), loss.id.max(counterpart.id));
    let is_join = |it: &&Event| it.data == EventData::Node { state: NodeState::Online };
    let end = near().filter(is_join).map(|it| it.id).find(|id| *id > first);
    let split = || near().filter(|it| it.id >= first && end.is_none_or(|end| it.id < end));
    let was_fenced = |node: &str| {
        split().any(|it| {
            matches!(&it.data, EventData::Fencing { target, result: FencingResult::Ok, .. }
                if target == node)
        })
    };
    let lost_quorum = |node: &str| {
        split().any(|it| {
            matches!(&it.data, EventData::Quorum { quorate: false, members }
                if members.iter().any(|it| it == node))
        })
    };
    let has_failed = |node: &str| was_fenced(node) || lost_quorum(node);
    end.is_none_or(|end| second < end) && has_failed(&counterpart.node) && !has_failed(&loss.node)
}
