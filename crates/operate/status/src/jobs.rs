//! Stores jobs in the CIB. A job is work that must be finished even if its command or node is lost.
//!
//! Each job is an entry of the `alerts` section, because every controller starts the program of
//! such an entry when it reads the configuration. That program finishes the job.

use serde::Serialize;
use serde::de::DeserializeOwned;
use xml::Element;

use crate::model::Time;

pub const PROGRAM: &str = "quorate-alert-jobs";
const PREFIX: &str = "quorate-job-";
const SUMMARY: &str = "summary";
const OWNER: &str = "owner";
const SINCE: &str = "since";
const STUCK_AT: &str = "stuck_at";
const ALERTS: [&str; 2] = ["configuration", "alerts"];

/// A job that is stored, but damaged, written by a later release, or hidden by access control. Its
/// work may be in progress.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unreadable {
    pub id: String,
}

impl Unreadable {
    pub const HELP: &str = "Look as root, on a node with the latest release. If no planned work is \
                            in progress, remove the job with crm configure delete and its id.";
}

impl std::fmt::Display for Unreadable {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Cannot read the job {}, so planned work may be in progress.", self.id)
    }
}

/// A cluster has at most one job of each type.
pub trait Job: Serialize + DeserializeOwned {
    const NAME: &str;
    /// The attribute that holds the job as JSON.
    const ATTRIBUTE: &str = "state";

    /// One line for `quorate changes`, without secrets.
    fn summary(&self) -> String;

    /// When the job counts as stuck, unless it has been stored again or has ended.
    fn stuck_at(&self) -> Option<Time> {
        None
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
        remove_if(cib, |entry| entry.id() == Some(&id_of::<Self>()));
    }
}

fn write<J: Job>(job: &J, cib: &mut Element, owner: Option<String>, since: Option<String>) {
    let id = id_of::<J>();
    let values = [
        (SUMMARY, Some(job.summary())),
        (J::ATTRIBUTE, serde_json::to_string(job).ok()),
        (OWNER, owner),
        (SINCE, since),
        (STUCK_AT, job.stuck_at().map(|it| it.s().to_string())),
    ];
    let pairs = values.into_iter().filter_map(|(name, value)| {
        let pair = Element::new("nvpair").with("id", format!("{id}-{name}"));
        Some(pair.with("name", name).with("value", base::text::for_xml(&value?)))
    });
    write_alert(cib, &id, pairs);
}

fn write_alert(cib: &mut Element, id: &str, pairs: impl Iterator<Item = Element>) {
    let set = Element::new("meta_attributes").with("id", format!("{id}-meta"));
    let entry = Element::new("alert")
        .with("id", id)
        .with("path", base::program::path().with_file_name(PROGRAM).to_string_lossy())
        .with_child(Element::new("select").with_child(Element::new("select_nodes")))
        .with_child(pairs.fold(set, Element::with_child));
    let alerts = cib.child_or_new(ALERTS[0]).child_or_new(ALERTS[1]);
    match alerts.child_with_id_mut("alert", id) {
        Some(old) => *old = entry,
        None => alerts.push(entry),
    }
}

fn entry<'a>(cib: &'a Element, id: &str) -> Option<&'a Element> {
    entries(cib).find(|it| it.id() == Some(id))
}

fn value<'a>(entry: &'a Element, name: &str) -> Option<&'a str> {
    entry.descendants().find(|it| it.get("name") == Some(name))?.get("value")
}

fn id_of<J: Job>() -> String {
    format!("{PREFIX}{}", J::NAME)
}

fn is_job(entry: &Element) -> bool {
    entry.id().is_some_and(|id| id.starts_with(PREFIX))
}

fn entries(cib: &Element) -> impl Iterator<Item = &Element> {
    cib.at(&ALERTS).into_iter().flat_map(Element::children).filter(|it| is_job(it))
}

pub fn has_any(cib: &Element) -> bool {
    entries(cib).next().is_some()
}

/// Also removes the section if that leaves it empty, so that a job leaves no trace.
fn remove_if(cib: &mut Element, is_selected: impl Fn(&Element) -> bool) {
    if !entries(cib).any(&is_selected) {
        return;
    }
    let configuration = cib.child_or_new(ALERTS[0]);
    configuration.child_or_new(ALERTS[1]).retain_children(|entry| !is_selected(entry));
    configuration.retain_children(|it| it.name() != ALERTS[1] || !it.nodes().is_empty());
}

/// A copy of a CIB without jobs.
pub fn without(cib: &Element) -> Element {
    let mut copy = cib.clone();
    remove_if(&mut copy, is_job);
    copy
}

/// A copy of a CIB whose jobs have only their summaries.
pub fn summarized(cib: &Element) -> Element {
    let mut copy = cib.clone();
    if has_any(cib) {
        let all = copy.at_mut(&ALERTS).into_iter().flat_map(Element::children_mut);
        for set in all.filter(|it| is_job(it)).filter_map(|it| it.child_mut("meta_attributes")) {
            set.retain_children(|pair| pair.get("name") == Some(SUMMARY));
        }
    }
    copy
}

/// Gives `new` the jobs of `old`. A loaded file or an undo must neither end nor repeat a job.
pub fn keep(old: &Element, new: &mut Element) {
    if entries(old).eq(entries(new)) {
        return;
    }
    remove_if(new, is_job);
    for entry in entries(old) {
        new.child_or_new(ALERTS[0]).child_or_new(ALERTS[1]).push(entry.clone());
    }
}
