//! Finds the signs that a fence device has hit another node than its target, as with swapped plugs.

use std::collections::BTreeMap;

use events::{Clock, Event, EventData, FencingResult, NodeState};

use super::axis::last_alive_on_axis;
use super::finding::{CauseKind, IncidentCause, Placed, SLACK_MS, quote};

/// A device acts within this time after the request, and its agent replies within it.
const DEVICE_MS: i64 = 60_000;
/// An agent that has switched a node off replies within about this time.
const REPLY_MS: i64 = 10_000;
/// A node records its boot at most this long after the others have recorded its join.
const BOOT_MS: i64 = 60_000;
const REMEDY: &str = "Check its fence device, such as the plugs in pcmk_host_map";

struct Fencing<'a> {
    target: &'a str,
    begun: Placed<'a>,
    /// The first success of a device, or else of the whole operation.
    done: Option<Placed<'a>>,
    has_device: bool,
}

#[derive(Default)]
pub(super) struct Fencings<'a> {
    all: Vec<Fencing<'a>>,
    /// The events that each recorder has recorded.
    recorded: BTreeMap<u64, Vec<Placed<'a>>>,
    /// The joins, departures and boots of each node, and the ends of its daemons.
    changes: BTreeMap<&'a str, Vec<Placed<'a>>>,
}

fn is_join((_, event): &&Placed<'_>) -> bool {
    event.data == EventData::Node { state: NodeState::Online }
}

impl<'a> Fencings<'a> {
    pub(super) fn push(&mut self, event: &'a Event, time: i64) {
        self.recorded.entry(event.id.recorder()).or_default().push((time, event));
        match &event.data {
            EventData::Fencing { target, action, device, result, .. } if action != "on" => {
                let is_same = |it: &&mut Fencing<'_>| {
                    let last = it.done.unwrap_or(it.begun).0;
                    it.target == target && time - last <= DEVICE_MS
                };
                let done = (*result == FencingResult::Ok).then_some((time, event));
                let has_device = done.is_some() && device.is_some();
                let known = self.all.iter_mut().rev().take(16).find(is_same);
                match known.filter(|it| it.done.is_none() || *result != FencingResult::Requested) {
                    Some(it) => {
                        (it.done, it.has_device) = (it.done.or(done), it.has_device || has_device)
                    }
                    None => {
                        self.all.push(Fencing { target, begun: (time, event), done, has_device })
                    }
                }
            }
            EventData::Node { state: NodeState::Online | NodeState::Offline }
            | EventData::UncleanStart { .. }
            | EventData::DaemonEnded { .. }
            | EventData::EngineExit { .. } => {
                self.changes.entry(&event.node).or_default().push((time, event));
            }
            _ => {}
        }
    }

    fn changes(&self, node: &str) -> &[Placed<'a>] {
        self.changes.get(node).map_or(&[], Vec::as_slice)
    }

    /// A record that shows that the node ran on from before `time` until after it.
    fn sign_of_life(&self, node: &str, time: i64) -> Option<Placed<'a>> {
        let changes = self.changes(node);
        let (before, after) =
            changes.split_at(changes.iter().take_while(|it| it.0 <= time).count());
        let back = after.iter().find(is_join).map_or(i64::MAX, |it| it.0.saturating_add(BOOT_MS));
        let boot = after.iter().filter(|it| it.0 <= back);
        let boot = boot.filter_map(|it| Some((last_alive_on_axis(it.1, it.0)?, *it))).next();
        if let Some((alive, record)) = boot {
            return (alive > time + SLACK_MS).then_some(record);
        }
        // After an orderly end of its controller, a node does not record its next boot.
        let has_ended = |it: &Placed<'_>| !is_join(&it) && last_alive_on_axis(it.1, it.0).is_none();
        if before.last().is_some_and(has_ended) {
            return None;
        }
        let own = self.recorded.get(&Clock::new(node).latest().recorder())?;
        own.iter().copied().find(|it| it.0 > time + SLACK_MS)
    }

    /// The cause, if the node went down at `time` while a device was fencing another.
    pub(super) fn hit_instead(&self, node: &str, time: i64) -> Option<IncidentCause> {
        let is_during = |it: &&Fencing<'_>| {
            let end = it.done.map_or(it.begun.0 + DEVICE_MS, |done| done.0 + SLACK_MS);
            (it.begun.0 - SLACK_MS..=end).contains(&time)
        };
        let mut during = self.all.iter().filter(is_during);
        // A fencing of the node itself explains its end, unless that began because of the end.
        if during.clone().any(|it| it.target == node && it.begun.0 <= time + SLACK_MS) {
            return None;
        }
        during.find_map(|Fencing { target, begun, done, has_device }| {
            let end = done.map_or(time, |it| it.0.max(time));
            let life = self.sign_of_life(target, end).filter(|_| *target != node);
            let is_suspect = *has_device && time >= begun.0.max(end - REPLY_MS);
            let has_booted = self.changes(target).iter().any(|(at, event)| {
                last_alive_on_axis(event, *at).is_some_and(|it| (it - time).abs() <= SLACK_MS)
            });
            let text = match life {
                // A node that is fenced by its watchdog or at its storage keeps running, too.
                Some(_) if is_suspect || done.is_none() && begun.1.id.is_from(node) => format!(
                    "The fencing of {target} missed its target: {target} kept running, and {node} \
                     went down instead. {REMEDY}"
                ),
                None if is_suspect && !has_booted && *target != node => format!(
                    "{node} went down while {target} was being fenced, so that fencing may have \
                     missed its target. {REMEDY}"
                ),
                _ => return None,
            };
            let evidence = [done.unwrap_or(*begun)].into_iter().chain(life);
            let evidence = evidence.map(|it| quote(it.1)).collect();
            Some(IncidentCause {
                node: node.into(),
                kind: CauseKind::FencingMissed,
                text,
                evidence,
            })
        })
    }

    /// The cause, if the node has not stopped between its last fencing and `time`.
    pub(super) fn survived(&self, node: &str, time: i64) -> Option<IncidentCause> {
        let fencing = self.all.iter().rfind(|it| it.target == node && it.begun.0 < time)?;
        let done = fencing.done.filter(|it| it.0 < time)?;
        let since = self.changes(node).iter().filter(|it| (done.0..=time).contains(&it.0));
        // The probes that find the second copy follow the first join.
        let has_booted = since.clone().any(|it| last_alive_on_axis(it.1, it.0).is_some());
        let back = since.clone().find(is_join).map_or(time, |it| it.0);
        if has_booted || time - back > 10 * DEVICE_MS {
            return None;
        }
        let life = self.sign_of_life(node, done.0)?;
        let text =
            format!("The fencing of {node} missed its target: {node} kept running. {REMEDY}");
        let evidence = [done, life].map(|it| quote(it.1)).into();
        Some(IncidentCause { node: node.into(), kind: CauseKind::FencingMissed, text, evidence })
    }
}
