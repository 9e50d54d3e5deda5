//! Stores jobs in the CIB. A job is work that must be finished even if its command or node is lost.
//!
//! Each job is a [record](cib::jobs) in the status section, or else one of the [`alerts`]. This
//! module reads and writes the records of all kinds, for the status and for the commands that must
//! keep them. `plans::jobs` has each kind of job.

pub mod alerts;
mod summaries;
pub mod turn;

use cib::jobs::{ADOPTED, RECORD, SECTIONS, SUMMARY, value};
use serde::Serialize;
use serde::de::DeserializeOwned;
use xml::Element;

use crate::model::Time;

pub use alerts::summarized;
pub use summaries::{JobSummary, summaries};

/// With a job's name, the id of its element.
pub use cib::jobs::PREFIX;
const OWNER: &str = "owner";
const SINCE: &str = "since";
const STUCK_AT: &str = "stuck_at";

/// A job that is stored, but damaged, written by a later release, or hidden by access control. Its
/// work may be in progress.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unreadable {
    pub id: String,
}

impl Unreadable {
    pub const HELP: &str = "Look as root, on a node with the latest release. If no planned work is \
                            in progress, run quorate jobs cancel --force with its id.";
}

impl std::fmt::Display for Unreadable {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Cannot read the job {}, so planned work may be in progress.", self.id)
    }
}

/// A cluster has at most one job of each type.
pub trait Job: Serialize + DeserializeOwned {
    const KIND: cib::jobs::Kind;
    const NAME: &str = Self::KIND.name();
    /// The attribute that holds the job as JSON.
    const ATTRIBUTE: &str = "state";

    /// One line for `quorate changes`, without secrets.
    fn summary(&self) -> String;

    /// When the job counts as stuck, unless it has been stored again or has ended.
    fn stuck_at(&self) -> Option<Time> {
        None
    }

    /// See [`ADOPTED`].
    fn adopted(&self) -> &[String] {
        &[]
    }

    fn of(cib: &Element) -> Result<Option<Self>, Unreadable> {
        let id = id_of::<Self>();
        let Some(entry) = entry(cib, &id) else { return Ok(None) };
        let job = value(entry, Self::ATTRIBUTE).and_then(|it| serde_json::from_str(it).ok());
        job.map(Some).ok_or(Unreadable { id })
    }

    /// Adds or replaces the job, and records the user and node that started it.
    fn store_as(&self, cib: &mut Element, owner: &str, since: Time) {
        write(self, cib, Some(owner.to_owned()), Some(since.s().to_string()));
    }

    /// Adds or replaces the job. It keeps its owner.
    fn store(&self, cib: &mut Element) {
        let old = entry(cib, &id_of::<Self>());
        let [owner, since] = [OWNER, SINCE].map(|name| Some(value(old?, name)?.to_owned()));
        write(self, cib, owner, since);
    }

    fn remove(cib: &mut Element) {
        remove(cib, Self::NAME);
    }

    /// Whether the roles of the user who has written the job cover this section.
    fn may_write(cib: &Element, section: &str) -> bool {
        let sections = entry(cib, &id_of::<Self>()).and_then(|it| it.get(SECTIONS));
        sections.is_none_or(|all| all.split(' ').any(|it| it == section))
    }

    /// Takes back what a step from `old` to `new` changes beyond the roles of the user who has
    /// written the job. Call it on each step whose effect depends on the job's state.
    fn confine(old: &Element, new: &mut Element) {
        let sections = entry(old, &id_of::<Self>()).and_then(|it| it.get(SECTIONS));
        let (Some(_), Some(was)) = (sections, old.child("configuration")) else { return };
        let is_allowed = |it: &Element| Self::may_write(old, it.name());
        let mut confined = was.clone();
        let wanted = new.child_or_new("configuration");
        confined.retain_children(|it| !is_allowed(it) || wanted.child(it.name()).is_some());
        for section in wanted.children().filter(|it| is_allowed(it)) {
            confined.child_or_new(section.name()).clone_from(section);
        }
        *wanted = confined;
        old.attrs().for_each(|(name, value)| new.set(name, value));
    }
}

fn write<J: Job>(job: &J, cib: &mut Element, owner: Option<String>, since: Option<String>) {
    let id = id_of::<J>();
    let values = [
        (SUMMARY, Some(job.summary())),
        (J::ATTRIBUTE, serde_json::to_string(job).ok()),
        (ADOPTED, Some(job.adopted().join(" ")).filter(|it| !it.is_empty())),
        (OWNER, owner),
        (SINCE, since),
        (STUCK_AT, job.stuck_at().map(|it| it.s().to_string())),
    ];
    let pairs = values.into_iter().filter_map(|(name, value)| {
        let pair = Element::new("nvpair").with("id", format!("{id}-{name}"));
        Some(pair.with("name", name).with("value", base::text::for_xml(&value?)))
    });
    if alerts::is_needed(cib, &id) {
        cib::jobs::put(cib, &id, None);
        return alerts::write(cib, &id, pairs);
    }
    let record = cib::jobs::record(cib, &id).map(Element::without_children);
    let record = record.unwrap_or_else(|| Element::new(RECORD).with("id", &id));
    cib::jobs::put(cib, &id, Some(pairs.fold(record, Element::with_child)));
}

fn entry<'a>(cib: &'a Element, id: &str) -> Option<&'a Element> {
    entries(cib).find(|it| it.id() == Some(id))
}

fn id_of<J: Job>() -> String {
    J::KIND.id()
}

/// An alert comes first: a command of release 0.3.0 may have written it later.
fn entries(cib: &Element) -> impl Iterator<Item = &Element> {
    alerts::entries(cib).chain(cib::jobs::records(cib))
}

/// The [name](Job::NAME) and the summary of each job, and its state as JSON.
pub fn states(cib: &Element) -> impl Iterator<Item = (&str, &str, &str)> {
    entries(cib).filter_map(|entry| {
        let state = value(entry, "state").or_else(|| value(entry, "password_state"))?;
        Some((entry.id()?.strip_prefix(PREFIX)?, value(entry, SUMMARY).unwrap_or_default(), state))
    })
}

pub fn has_any(cib: &Element) -> bool {
    entries(cib).next().is_some()
}

pub fn differ(old: &Element, new: &Element) -> bool {
    !entries(old).eq(entries(new))
}

/// Whether a patch creates, changes or removes a job.
pub fn is_in_patch(patch: &Element) -> bool {
    let mut places = patch.descendants().filter_map(|it| it.id().or(it.get("path")));
    places.any(|it| it.contains(PREFIX) || it.ends_with(cib::jobs::ELEMENT))
}

/// Removes the job with this [name](Job::NAME), even if it is unreadable.
pub fn remove(cib: &mut Element, name: &str) {
    let id = format!("{PREFIX}{name}");
    alerts::remove_if(cib, |entry| entry.id() == Some(&id));
    cib::jobs::put(cib, &id, None);
}

/// A copy of a CIB without jobs.
pub fn without(cib: &Element) -> Element {
    let mut copy = cib.clone();
    keep(&Element::default(), &mut copy);
    copy
}

/// Gives `new` the jobs of `old`. A loaded file or an undo must neither end nor repeat a job.
pub fn keep(old: &Element, new: &mut Element) {
    alerts::keep(old, new);
    cib::jobs::keep(old, new);
}

#[cfg(test)]
mod tests;
