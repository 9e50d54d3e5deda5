//! Selects the records that outlast their segment, because they are about something still open: a
//! service that is down, a node that has not returned, or a resource that ran twice.
//!
//! The selection looks only at the records that are being deleted, and at the earlier selection. If
//! a later segment ends an outage, the beginning therefore stays as long as that end.

use std::collections::{BTreeMap, BTreeSet};

use crate::event::{ActionResult, Event, EventData, Kind, NodeState, Provision};
use crate::id::EventId;
use crate::record::{Record, kind_of};

/// The limit on the records of one episode's beginning, in bytes.
const BEGINNING_MAX: usize = 64 << 10;
/// The limit on all episodes, in bytes. The oldest are dropped first.
const EPISODES_MAX: usize = 512 << 10;
/// The limit on the latest `ran_twice` events, and on the latest `cleanup` events, in bytes.
const LATEST_MAX: usize = 128 << 10;
/// A lost token or quorum belongs to a failure that follows within this time.
const LEAD_MS: u64 = 180_000;

/// What an episode waits for.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Open {
    Start(String),
    Return(String),
    Cleanup(String),
}

/// A failure with the cluster's first reaction, and the records that have ended its parts since.
#[derive(Default)]
struct Episode {
    /// Positions in the input.
    records: Vec<usize>,
    open: BTreeSet<Open>,
    /// The size of its beginning.
    size: usize,
}

#[derive(Default)]
struct Selection {
    episodes: Vec<Episode>,
    /// Whether the last episode's beginning goes on. It ends when the cluster has settled.
    is_beginning: bool,
    /// The latest change by an administrator.
    change: Option<usize>,
    promotable: BTreeSet<String>,
    /// Each resource's latest `ran_twice`, until its cleanup.
    twice: BTreeMap<String, usize>,
    /// The latest cleanup of each set of resources. Another node may have missed it.
    cleanups: BTreeMap<Vec<String>, usize>,
}

/// The lines to keep, each with its line end.
pub(crate) fn select<'a>(lines: impl Iterator<Item = &'a [u8]>) -> Vec<u8> {
    let is_derived =
        |line: &&[u8]| matches!(kind_of(line), Some(Kind::Problem | Kind::ProblemOver));
    let records = lines.filter(|it| !is_derived(it));
    let mut all = Vec::from_iter(records.filter_map(|it| Some((Record::decode(it)?.event, it))));
    all.sort_by_key(|it| it.0.id);
    all.dedup_by_key(|it| it.0.id);
    let mut selection = Selection::default();
    (0..all.len()).for_each(|at| selection.note(&all, at));
    let mut kept = Vec::new();
    for at in selection.into_positions(&all) {
        kept.extend(all[at].1);
        kept.push(b'\n');
    }
    kept
}

/// Without the number of a clone's instance.
fn base_id(resource: &str) -> String {
    resource.split(':').next().unwrap_or(resource).to_owned()
}

/// What the event opens. `None` if it is neither a failure nor the first sign of one.
fn opened_by(event: &Event) -> Option<Vec<Open>> {
    Some(match &event.data {
        EventData::Action { resource, result, .. } if *result != ActionResult::Ok => {
            vec![Open::Start(base_id(resource))]
        }
        EventData::Decision { ran, .. } if ran.iter().any(|it| it.cause.is_some()) => {
            let interrupted = ran.iter().filter(|it| it.cause.is_some());
            interrupted.map(|it| Open::Start(it.resource.clone())).collect()
        }
        EventData::Node { state: NodeState::Lost } => vec![Open::Return(event.node.clone())],
        EventData::Fencing { target, action, .. } if action != "on" => {
            vec![Open::Return(target.clone())]
        }
        EventData::RanTwice { resource, .. } => vec![Open::Cleanup(base_id(resource))],
        EventData::TokenLost { .. }
        | EventData::Quorum { quorate: false, .. }
        | EventData::DaemonEnded { .. }
        | EventData::Unresponsive { .. }
        | EventData::UncleanStart { .. } => Vec::new(),
        _ => return None,
    })
}

type Line<'a> = (Event, &'a [u8]);

impl Selection {
    fn note(&mut self, all: &[Line<'_>], at: usize) {
        let event = &all[at].0;
        match &event.data {
            EventData::Change { .. } => {
                self.change = Some(at).filter(|_| event.is_deliberate_change()).or(self.change);
                return;
            }
            EventData::Alert { delivered, incidents, .. } => {
                return self.note_alert(all, at, if *delivered { incidents } else { &[] });
            }
            EventData::Decision { ran, .. } => {
                let promoted = ran.iter().filter(|it| it.provision == Provision::Promoted);
                self.promotable.extend(promoted.map(|it| it.resource.clone()));
            }
            EventData::RanTwice { resource, .. } => _ = self.twice.insert(base_id(resource), at),
            EventData::Cleanup { resources } => {
                self.twice.retain(|id, _| !cleans(resources, id));
                self.cleanups.insert(resources.clone(), at);
            }
            _ => {}
        }
        self.close(event, at);
        self.extend_beginning(all, at);
        let beginning = self.episodes.len().checked_sub(1).filter(|_| self.is_beginning);
        let mut numbers = 0..;
        self.episodes.retain(|it| numbers.next() == beginning || !it.open.is_empty());
    }

    /// An alert would send an incident again without the record that it has.
    fn note_alert(&mut self, all: &[Line<'_>], at: usize, incidents: &[EventId]) {
        for episode in &mut self.episodes {
            if episode.records.iter().any(|it| incidents.contains(&all[*it].0.id)) {
                episode.records.push(at);
            }
        }
    }

    fn close(&mut self, event: &Event, at: usize) {
        let is_closed = |open: &Open| match (open, &event.data) {
            (Open::Start(id), EventData::Action { resource, task, result, .. }) => {
                let last = if self.promotable.contains(id) { "promote" } else { "start" };
                *result == ActionResult::Ok && task == last && base_id(resource) == *id
            }
            (Open::Start(id), EventData::Settled { down, .. }) => !down.contains(id),
            (Open::Return(node), EventData::Node { state: NodeState::Online }) => {
                event.node == *node
            }
            // This node may have missed the join.
            (Open::Return(node), EventData::Settled { running, .. }) => running.contains_key(node),
            (Open::Cleanup(id), EventData::Cleanup { resources }) => cleans(resources, id),
            _ => false,
        };
        for episode in &mut self.episodes {
            let count = episode.open.len();
            episode.open.retain(|it| !is_closed(it));
            episode.records.extend((episode.open.len() < count).then_some(at));
        }
    }

    fn is_new(&self, open: &Open) -> bool {
        self.episodes.iter().all(|it| !it.open.contains(open))
    }

    fn extend_beginning(&mut self, all: &[Line<'_>], at: usize) {
        let (event, line) = &all[at];
        let is_over = |it: &Episode| {
            let last = it.records.last().map(|at| all[*at].0.at.0);
            it.open.is_empty() && last.is_none_or(|last| last.abs_diff(event.at.0) > LEAD_MS)
        };
        self.is_beginning &= !self.episodes.last().is_some_and(is_over);
        let opened = opened_by(event);
        let begins = |all: &Vec<Open>| all.is_empty() || all.iter().any(|it| self.is_new(it));
        if !self.is_beginning {
            if !opened.as_ref().is_some_and(begins) {
                return;
            }
            self.is_beginning = true;
            self.episodes
                .push(Episode { records: self.change.into_iter().collect(), ..Episode::default() });
        }
        let affected = match &event.data {
            EventData::Decision { ran, .. } => Vec::from_iter(ran.iter().map(|it| &it.resource)),
            EventData::Settled { down, .. } => Vec::from_iter(down),
            _ => Vec::new(),
        };
        let affected = affected.into_iter().map(|id| Open::Start(id.clone()));
        let new = opened.into_iter().flatten().chain(affected).filter(|it| self.is_new(it));
        let new = Vec::from_iter(new);
        let Some(episode) = self.episodes.last_mut() else { return };
        episode.open.extend(new);
        episode.records.extend(self.change.filter(|it| event.because == Some(all[*it].0.id)));
        episode.records.push(at);
        episode.size += line.len();
        self.is_beginning = episode.size < BEGINNING_MAX && event.kind() != Kind::Settled;
    }

    fn into_positions(self, all: &[Line<'_>]) -> BTreeSet<usize> {
        // Takes whole groups of records, the newest first.
        let newest = |mut groups: Vec<Vec<usize>>, limit: usize| {
            groups.sort_by_key(|group| std::cmp::Reverse(group.iter().take(2).max().copied()));
            let mut size = 0;
            let fits = move |group: &Vec<usize>| {
                size += group.iter().map(|at| all[*at].1.len()).sum::<usize>();
                size <= limit
            };
            groups.into_iter().take_while(fits).flatten()
        };
        let episodes = self.episodes.into_iter().map(|it| it.records).collect();
        let twice = self.twice.into_values().map(|at| vec![at]).collect();
        let cleanups = self.cleanups.into_values().map(|at| vec![at]).collect();
        let latest = newest(twice, LATEST_MAX).chain(newest(cleanups, LATEST_MAX));
        newest(episodes, EPISODES_MAX).chain(latest).collect()
    }
}

/// Whether a cleanup of `resources` includes the resource `id`.
fn cleans(resources: &[String], id: &str) -> bool {
    resources.is_empty() || resources.iter().any(|it| base_id(it) == id)
}
