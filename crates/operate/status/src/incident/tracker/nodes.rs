//! Follows the losses, resets and fencing of nodes.

use events::{Event, EventData, FencingResult};
use scheduler::text::{NEVER_SEEN, NO_MEMBER};

use super::case::Case;
use super::outage::Since;
use super::{GAP_MS, SAME_LOSS_MS, Tracker};
use crate::incident::axis::unwatched_ms;
use crate::incident::cause::Loss;
use crate::incident::{FailureKind, IncidentFencing};

impl Tracker {
    pub(super) fn on_loss(&mut self, event: &Event, now: i64) {
        // A token that was lost before the node joined says nothing about this loss.
        let joined = self.joined.get(&event.node).copied();
        let stalls = self.stalls.iter().filter(|it| Some(it.recorded) >= joined);
        let tokens = stalls.map(|it| it.last_token).filter(|at| Some(at + SAME_LOSS_MS) > joined);
        let last = tokens.clone().max().filter(|at| now - at <= 3 * GAP_MS);
        let first = last.and_then(|last| tokens.filter(|at| last - at <= SAME_LOSS_MS).min());
        let since = first.map_or(Since::detection(now), Since::exactly);
        let since = since.unobserved_from(self.silent.get(&event.node).copied());
        let is_same = |it: &Case| it.has_loss() && it.is_going_on(now) && now - it.last <= GAP_MS;
        let related = self.case_of_node(&event.node).or_else(|| self.find(is_same));
        let at = self.enter(related, event, now);
        let case = &mut self.cases[at];
        // A node that was a member when its fencing began leaves the ring because of the fencing.
        let attempt = case.attempts.get(&event.node);
        if attempt.is_some_and(|begun| *begun < now.min(since.latest + SAME_LOSS_MS)) {
            case.note_node_down(event, now, since);
        } else {
            case.add_node_failure(FailureKind::Lost, event, now, since);
            let loss = Loss { last_token: first, noticed: now, id: event.id };
            case.losses.insert(event.node.clone(), loss);
        }
        self.absent.insert(event.node.clone(), now);
        self.apply_node_down(at, &event.node);
    }

    pub(super) fn on_return(&mut self, node: &str, now: i64) {
        self.joined.insert(node.into(), now);
        self.absent.remove(node);
        self.silent.remove(node);
        self.cases.iter_mut().for_each(|case| case.note_return(node));
    }

    /// Without fencing, no decision names a service that cannot run anywhere else.
    fn apply_node_down(&mut self, at: usize, node: &str) {
        let ran = self.services.iter().filter(|(_, it)| it.serving.contains(node));
        for id in Vec::from_iter(ran.map(|(id, _)| id.clone())) {
            self.apply_failures(at, &id);
        }
    }

    pub(super) fn on_unclean_start(
        &mut self,
        event: &Event,
        now: i64,
        alive: i64,
        watchdog: Option<bool>,
    ) {
        // A node that hangs is lost some time before its watchdog resets it.
        let (node, end) =
            (&event.node, Since::between(alive, now.min(alive + unwatched_ms(event))));
        let joined = self.joined.get(node).copied().filter(|at| *at <= alive);
        let is_its_end = |at: &i64| {
            Some(*at) > joined && (joined.is_some() || alive - at <= GAP_MS)
                || self.absent.contains_key(node)
                || *at >= alive
        };
        let at = match self.find(|case| case.node_times.get(node).is_some_and(is_its_end)) {
            Some(at) => {
                // It has booted before the others noticed its loss, or its fencing was confirmed.
                if self.cases[at].note_boot(event, now, end) {
                    self.apply_node_down(at, node);
                }
                at
            }
            None => {
                let is_same = |it: &Case| {
                    it.reset().is_some_and(|it| {
                        it.earliest - GAP_MS <= end.latest && end.earliest <= it.latest + GAP_MS
                    })
                };
                let at = self.enter(self.find(is_same), event, now);
                let case = &mut self.cases[at];
                case.add_node_failure(FailureKind::Reset, event, now, end);
                at
            }
        };
        self.cases[at].note_watchdog(node, watchdog);
    }

    pub(super) fn on_fencing(&mut self, event: &Event, now: i64) {
        let EventData::Fencing { target, action, device, result, .. } = &event.data else { return };
        // A node can be back before its fence agent has replied.
        let is_pending = |it: &Case| {
            let is_open = it.fencing.get(target).is_some_and(|it| it.at.is_none());
            it.is_fencing(target) || is_open && now - it.last <= 3 * GAP_MS
        };
        // A failure waits for the fencing of a silent DC, or of the nodes that have lost quorum.
        let silent = self.silent.get(target).copied();
        let waits = |it: &Case| {
            it.awaits_decision && silent.is_some_and(|since| it.last >= since)
                || it.has_kind(FailureKind::NoQuorum)
                    && it.is_going_on(now)
                    && now - it.last <= GAP_MS
        };
        let is_current = |at: &usize| {
            self.absent.contains_key(target)
                || self.cases[*at].fencing.get(target).is_none_or(|it| !it.abandoned)
        };
        let related =
            self.case_of_node(target).filter(is_current).or_else(|| self.find(is_pending));
        let at = self.enter(related.or_else(|| self.find(waits)), event, now);
        let case = &mut self.cases[at];
        case.node_times.entry(target.clone()).or_insert(now);
        let new = || IncidentFencing {
            target: target.clone(),
            action: action.clone(),
            devices: Vec::new(),
            at: None,
            failed_attempts: 0,
            abandoned: false,
            went_down: false,
            back: false,
        };
        let time = case.time(now);
        let begun = *case.fencing_begun.entry(target.clone()).or_insert(now);
        case.attempts.entry(target.clone()).or_insert(now);
        if let Some(reason) = self.reasons.remove(target) {
            case.reasons.entry(target.clone()).or_insert(reason);
        }
        let fencing = case.fencing.entry(target.clone()).or_insert_with(new);
        match (result, device) {
            (FencingResult::Ok, Some(device)) => fencing.devices.push(device.clone()),
            (FencingResult::Ok, None) => {
                (fencing.at, fencing.abandoned) = (Some(time), false);
                // No node may have run Pacemaker to record the loss.
                let reason = case.reasons.get(target).map(|it| it.0.as_str());
                let since = match reason {
                    Some(NEVER_SEEN | NO_MEMBER) => Since::detection(begun),
                    _ => Since::exactly(now),
                };
                case.nodes_down.entry(target.clone()).or_insert(since.unobserved_from(silent));
            }
            (FencingResult::Failed, None) => {
                fencing.failed_attempts += 1;
                case.attempts.remove(target);
            }
            (FencingResult::Requested, _) => (fencing.abandoned, fencing.back) = (false, false),
            _ => {}
        }
        // A node that was online until its fencing needs a decision, too.
        case.awaits_decision |= case.steps.is_empty();
        if case.fencing.get(target).is_some_and(|it| it.at.is_some() && !it.back) {
            self.apply_node_down(at, target);
        }
    }
}
