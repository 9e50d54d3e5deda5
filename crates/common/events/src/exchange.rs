//! Reads events from the local journal, and fetches those that it lacks from other nodes' journals.
//!
//! Journals differ only while their nodes were offline or partitioned. The reader therefore sends a
//! checksum of the ids that it has for each period, and receives only the periods that differ.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::PathBuf;
use std::time::SystemTime;

use serde::{Deserialize, Serialize};

use crate::event::Event;
use crate::filter::Filter;
use crate::id::EventId;
use crate::record::{self, Record};
use crate::store::{Journal, scan_file};

/// A period is 2^30 ticks of an [`EventId`] (1,024 per millisecond), which is about 17 minutes.
const PERIOD_BITS: u32 = 30;
/// A request has checksums for at most this many periods. Later periods need another request.
const PERIODS_MAX: usize = 1000;
/// The limit on the records of one reply, in bytes.
const REPLY_MAX: usize = 64 << 10;

/// For each period, the checksum of its ids.
type Checksums = BTreeMap<u64, u64>;

/// Adds a hash of the id to its period's checksum. The order of the ids does not matter.
fn add(checksums: &mut Checksums, id: EventId) {
    let mixed = (id.tick ^ id.origin.rotate_left(34)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let sum = checksums.entry(id.tick >> PERIOD_BITS).or_default();
    *sum = sum.wrapping_add(mixed ^ mixed >> 29);
}

#[derive(Debug, Serialize, Deserialize)]
struct Request {
    from: EventId,
    /// The first id that is not asked for.
    until: Option<EventId>,
    checksums: Checksums,
}

#[derive(Debug, Serialize, Deserialize)]
struct Reply {
    /// The journal's lines, unparsed, so that a node can pass on records of a later release.
    records: Vec<String>,
    /// Where the next request begins, if the reply is incomplete.
    next: Option<EventId>,
}

impl Journal {
    /// The matching events, in causal order. Contacts no daemon.
    ///
    /// # Errors
    /// The journal cannot be read.
    pub fn read(&self, filter: &Filter) -> io::Result<Vec<Event>> {
        let mut collection = Collection::new(filter);
        collection.add_journal(self)?;
        Ok(collection.into_events())
    }
}

/// The ids in one file of a journal.
#[derive(Debug)]
struct Summary {
    /// The length and the time of the last change. A file only grows, or is replaced.
    version: (u64, Option<SystemTime>),
    /// The least and the greatest.
    bounds: Option<(EventId, EventId)>,
    checksums: Checksums,
}

/// Replies to the requests of other nodes. It reads a file again only if that has changed, or has
/// records to send: while a service keeps failing, each reader on each node asks every few seconds.
#[derive(Debug)]
pub struct Replier {
    journal: Journal,
    summaries: BTreeMap<PathBuf, Summary>,
}

impl Replier {
    pub fn new(journal: Journal) -> Replier {
        Replier { journal, summaries: BTreeMap::new() }
    }

    fn update(&mut self) -> io::Result<()> {
        let mut before = std::mem::take(&mut self.summaries);
        for path in self.journal.files()? {
            let version = path.metadata().map_or((0, None), |it| (it.len(), it.modified().ok()));
            let known = before.remove(&path).filter(|it| it.version == version);
            let is_known = known.is_some();
            let mut summary =
                known.unwrap_or(Summary { version, bounds: None, checksums: Checksums::new() });
            if !is_known {
                scan_file(&path, |id, _| {
                    let (least, most) = summary.bounds.unwrap_or((id, id));
                    summary.bounds = Some((least.min(id), most.max(id)));
                    add(&mut summary.checksums, id);
                })?;
            }
            self.summaries.insert(path, summary);
        }
        Ok(())
    }

    /// The checksums of the ids that a request asks for.
    fn checksums(&self, request: &Request) -> io::Result<Checksums> {
        let is_asked = |id| id >= request.from && request.until.is_none_or(|until| id < until);
        let mut all = Checksums::new();
        for (path, summary) in &self.summaries {
            match summary.bounds {
                Some((least, most)) if is_asked(least) && is_asked(most) => {
                    for (period, sum) in &summary.checksums {
                        let total = all.entry(*period).or_default();
                        *total = total.wrapping_add(*sum);
                    }
                }
                Some((_, most)) if most >= request.from => scan_file(path, |id, _| {
                    if is_asked(id) {
                        add(&mut all, id);
                    }
                })?,
                _ => {}
            }
        }
        Ok(all)
    }

    /// Replies to a [`Collection::request`].
    ///
    /// # Errors
    /// The request is invalid, or the journal cannot be read.
    pub fn reply(&mut self, request: &str) -> io::Result<String> {
        let request: Request = serde_json::from_str(request)
            .map_err(|error| io::Error::new(io::ErrorKind::InvalidInput, error))?;
        self.update()?;
        let mut differing = self.checksums(&request)?;
        differing.retain(|period, sum| request.checksums.get(period) != Some(sum));
        let (mut page, mut size, mut next) = (BTreeMap::new(), 0, request.until);
        for (path, summary) in &self.summaries {
            let is_late = summary.bounds.zip(next).is_some_and(|((least, _), next)| least >= next);
            if is_late || !summary.checksums.keys().any(|it| differing.contains_key(it)) {
                continue;
            }
            scan_file(path, |id, line| {
                let is_wanted = id >= request.from
                    && next.is_none_or(|next| id < next)
                    && differing.contains_key(&(id.tick >> PERIOD_BITS));
                if is_wanted && line.len() <= record::RECORD_MAX && !page.contains_key(&id) {
                    size += line.len();
                    page.insert(id, line.to_vec());
                }
                while size > REPLY_MAX
                    && let Some((id, line)) = page.pop_last()
                {
                    (size, next) = (size - line.len(), Some(id));
                }
            })?;
        }
        let records = page.into_values().filter_map(|line| String::from_utf8(line).ok()).collect();
        let reply = serde_json::to_string(&Reply { records, next })?;
        // The reply travels in XML, which does not allow these two characters.
        Ok(reply.replace('\u{fffe}', "\\ufffe").replace('\u{ffff}', "\\uffff"))
    }
}

/// The matching records of several journals.
#[derive(Debug)]
pub struct Collection<'a> {
    filter: &'a Filter,
    /// Includes the ids of records that do not match.
    ids: BTreeSet<EventId>,
    records: Vec<Record>,
}

impl<'a> Collection<'a> {
    pub fn new(filter: &'a Filter) -> Collection<'a> {
        Collection { filter, ids: BTreeSet::new(), records: Vec::new() }
    }

    fn add_line(&mut self, id: EventId, line: &[u8]) {
        if id < self.filter.first_id() || self.ids.contains(&id) {
            return;
        }
        // Parsing is what makes a full journal slow to read.
        let kinds = &self.filter.kinds;
        if !kinds.is_empty() && record::kind_of(line).is_some_and(|it| !kinds.contains(&it)) {
            self.ids.insert(id);
        } else if let Some(record) = Record::decode(line) {
            self.ids.insert(id);
            self.records.extend(Some(record).filter(|record| self.filter.matches(&record.event)));
        }
    }

    /// Adds the records of a journal on this host.
    ///
    /// # Errors
    /// The journal cannot be read.
    pub fn add_journal(&mut self, journal: &Journal) -> io::Result<()> {
        journal.scan(|id, line| self.add_line(id, line))
    }

    /// Builds a request for the records of another journal that this collection lacks. `from` is
    /// `None` at first, and then what [`add_reply`](Self::add_reply) returned.
    pub fn request(&self, from: Option<EventId>) -> String {
        let from = from.unwrap_or_else(|| self.filter.first_id());
        let mut request = Request { from, until: None, checksums: Checksums::new() };
        for id in self.ids.range(from..) {
            let period = id.tick >> PERIOD_BITS;
            if request.checksums.len() == PERIODS_MAX && !request.checksums.contains_key(&period) {
                request.until = Some(EventId { tick: period << PERIOD_BITS, origin: 0 });
                break;
            }
            add(&mut request.checksums, *id);
        }
        serde_json::to_string(&request).unwrap_or_default()
    }

    /// Adds the records of a reply. Returns where to continue, if that journal has more.
    ///
    /// # Errors
    /// The reply is invalid.
    pub fn add_reply(&mut self, reply: &str) -> io::Result<Option<EventId>> {
        let reply: Reply = serde_json::from_str(reply)?;
        for line in reply.records.iter().map(String::as_bytes) {
            if let Some(id) = record::id_of(line) {
                self.add_line(id, line);
            }
        }
        Ok(reply.next)
    }

    /// The events in causal order.
    pub fn into_events(self) -> Vec<Event> {
        record::merge(self.records)
    }
}
