//! A line of the journal, and the merging of several journals.

use std::collections::{BTreeMap, VecDeque};

use serde::{Deserialize, Serialize};

use crate::event::{Event, EventData, Key, Kind};
use crate::id::EventId;

/// The limit on a serialized record or [draft](crate::event::Draft), in bytes.
pub(crate) const RECORD_MAX: usize = 32 << 10;
/// The most subjects of [`Key`]s that [`Repeats`] stores. The one added first is dropped first.
const SUBJECTS_MAX: usize = 2048;

/// An event as it is stored and sent.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Record {
    #[serde(flatten)]
    pub event: Event,
    /// Names a fact that several nodes observe, so that it is listed once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<Key>,
}

impl Record {
    /// One line of JSON, without the line end. `None` if it exceeds the size limit.
    pub fn encode(&self) -> Option<String> {
        serde_json::to_string(self).ok().filter(|line| line.len() <= RECORD_MAX)
    }

    /// `None` if the line is incomplete or invalid.
    pub fn decode(line: &[u8]) -> Option<Record> {
        (line.len() <= RECORD_MAX).then(|| serde_json::from_slice(line).ok()).flatten()
    }
}

/// Reads the id of an encoded record without parsing the rest.
pub(crate) fn id_of(line: &[u8]) -> Option<EventId> {
    let id = line.strip_prefix(b"{\"id\":\"")?.get(..EventId::LENGTH)?;
    std::str::from_utf8(id).ok()?.parse().ok()
}

/// Reads the kind of an encoded record without parsing the rest. `None` if it is not a known one.
pub fn kind_of(line: &[u8]) -> Option<Kind> {
    // Quotes within a value are escaped, so this finds only the field.
    let (_, rest) = str::from_utf8(line).ok()?.split_once(",\"kind\":\"")?;
    Kind::parse(rest.split_once('"')?.0)
}

/// Recognizes a fact that another node has already reported.
#[derive(Debug, Default)]
pub(crate) struct Repeats {
    /// Each subject's latest state, and the id of the first event that reported this state.
    seen: BTreeMap<String, (String, EventId)>,
    /// The subjects in `seen`, oldest first.
    order: VecDeque<String>,
}

impl Repeats {
    pub(crate) fn contains(&self, Key(subject, state): &Key) -> bool {
        self.seen.get(subject).is_some_and(|(known, _)| known == state)
    }

    /// Notes the record. Returns the id of the earlier report if the record repeats one.
    pub(crate) fn note(&mut self, record: &Record) -> Option<EventId> {
        let of_problem = |id: &str, state: &str| Key(format!("problem {id}"), state.to_owned());
        let Key(subject, state) = match &record.event.data {
            EventData::Problem { problem, level, .. } => of_problem(problem, level),
            EventData::ProblemOver { problem, .. } => of_problem(problem, ""),
            _ => record.key.clone()?,
        };
        match self.seen.get_mut(&subject) {
            Some((known, first)) if *known == state => return Some(*first),
            Some(known) => *known = (state, record.event.id),
            None => {
                self.seen.insert(subject.clone(), (state, record.event.id));
                self.order.push_back(subject);
                if self.order.len() > SUBJECTS_MAX
                    && let Some(oldest) = self.order.pop_front()
                {
                    self.seen.remove(&oldest);
                }
            }
        }
        None
    }
}

/// Sorts the records of any number of journals into causal order, and lists each fact once.
pub fn merge(mut records: Vec<Record>) -> Vec<Event> {
    // An effect has a greater id than its cause.
    records.sort_unstable_by_key(|record| record.event.id);
    records.dedup_by_key(|record| record.event.id);
    let mut repeats = Repeats::default();
    // Maps each dropped repeat to the first report, which replaces it as the cause of other events.
    let mut replaced = BTreeMap::new();
    let keep = |record: Record| {
        if let Some(first) = repeats.note(&record) {
            replaced.insert(record.event.id, first);
            return None;
        }
        let because = record.event.because.map(|id| replaced.get(&id).copied().unwrap_or(id));
        Some(Event { because, ..record.event })
    };
    records.into_iter().filter_map(keep).collect()
}
