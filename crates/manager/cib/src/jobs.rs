//! The records of planned work, which only Quorate has: `<status><quorate_jobs><job id><nvpair/>`.
//!
//! They are in the status section, because it has no schema and is not the administrator's. Unlike
//! the rest of it, they are saved to disk, and changing them raises the epoch. Only a patch changes
//! them, so restoring a backup neither ends nor repeats a job.

use xml::Element;

use crate::authors;

pub const ELEMENT: &str = "quorate_jobs";
pub const RECORD: &str = "job";
/// The id of a record is this, followed by the name of its [`Kind`].
pub const PREFIX: &str = "quorate-job-";
/// A controller sets this node attribute if its node keeps the records and finishes their jobs.
pub const SUPPORT_ATTRIBUTE: &str = "#job-records";
/// Is `1` in the registration reply and in the `node_state` of a remote node that reads the records.
pub const REMOTE_SUPPORT: &str = "job_records";
/// The process that finishes jobs on each node.
pub const WORKER: &str = "quorate-worker";
/// The argument of the [`WORKER`] on a remote node.
pub const WORKER_ON_REMOTE_NODE: &str = "--remote";
/// pacemakerd sets this environment variable for the controller, to say that it runs the [`WORKER`].
/// After an update without a restart, a pacemakerd of release 0.4.0 can start a later controller.
pub const HAS_WORKER: &str = "QUORATE_HAS_WORKER";
/// The alert program that finishes jobs on a node without the [`WORKER`]. It is installed next to
/// the executable.
pub const ALERT_PROGRAM: &str = "quorate-alert-jobs";
/// The name of the pair that describes a job without secrets.
pub const SUMMARY: &str = "summary";
/// The attribute of a record that lists the sections which its job may change. Without it, the job
/// may change all.
pub const SECTIONS: &str = "sections";
/// The name of the pair that lists the resources which a job takes over from the hosts.
pub const ADOPTED: &str = "adopted";

/// The types of jobs. A cluster has at most one job of each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Turn,
    Move,
    Trial,
    Deletion,
    Units,
    Test,
    Push,
}

/// What a user's roles must allow, to write the record of a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Needs {
    /// To write these sections completely.
    Sections(&'static [&'static str]),
    /// To write each section that the job's change has touched.
    ChangedSections,
}

impl Kind {
    const ALL: [Kind; 7] =
        [Kind::Turn, Kind::Move, Kind::Trial, Kind::Deletion, Kind::Units, Kind::Test, Kind::Push];

    pub const fn name(self) -> &'static str {
        match self {
            Kind::Turn => "turn",
            Kind::Move => "move",
            Kind::Trial => "trial",
            Kind::Deletion => "deletion",
            Kind::Units => "units",
            Kind::Test => "test",
            Kind::Push => "push",
        }
    }

    pub fn needs(self) -> Needs {
        match self {
            Kind::Turn => Needs::Sections(&["nodes"]),
            Kind::Move => Needs::Sections(&["constraints"]),
            Kind::Trial | Kind::Deletion => Needs::ChangedSections,
            Kind::Units | Kind::Push => Needs::Sections(&["resources"]),
            Kind::Test => Needs::Sections(&["constraints", "resources"]),
        }
    }

    /// The id of its record.
    pub fn id(self) -> String {
        format!("{PREFIX}{}", self.name())
    }

    pub fn of_id(id: &str) -> Option<Kind> {
        Kind::ALL.into_iter().find(|it| id.strip_prefix(PREFIX) == Some(it.name()))
    }
}

/// Whether the resource is expected to run on several nodes, because the cluster is only taking it
/// over. Next to older nodes, a job is an alert.
pub fn is_being_adopted(cib: &Element, id: &str) -> bool {
    let alerts = cib.at(&["configuration", "alerts"]).into_iter().flat_map(Element::children);
    let mut lists = records(cib).chain(alerts).filter_map(|it| value(it, ADOPTED));
    lists.any(|all| all.split(' ').any(|it| it == id))
}

pub fn records(cib: &Element) -> impl Iterator<Item = &Element> {
    cib.at(&["status", ELEMENT]).into_iter().flat_map(Element::children)
}

pub fn record<'a>(cib: &'a Element, id: &str) -> Option<&'a Element> {
    records(cib).find(|it| it.id() == Some(id))
}

/// The value of one of a record's pairs.
pub fn value<'a>(record: &'a Element, name: &str) -> Option<&'a str> {
    record.descendants().find(|it| it.get("name") == Some(name))?.get("value")
}

fn lists(cib: &Element) -> impl Iterator<Item = &Element> {
    cib.child("status").into_iter().flat_map(|it| it.children_named(ELEMENT))
}

pub fn differ(old: &Element, new: &Element) -> bool {
    !lists(old).eq(lists(new))
}

/// Replaces all records. Without any, no trace is left.
pub fn set(cib: &mut Element, all: Vec<Element>) {
    let list =
        (!all.is_empty()).then(|| all.into_iter().fold(Element::new(ELEMENT), Element::with_child));
    if lists(cib).eq(&list) {
        return;
    }
    let status = cib.child_or_new("status");
    let mut has_room = list.is_some();
    status.retain_children(|it| it.name() != ELEMENT || std::mem::take(&mut has_room));
    if let Some(list) = list {
        *status.child_or_new(ELEMENT) = list;
    }
}

/// Adds, replaces or removes the record with this id.
pub fn put(cib: &mut Element, id: &str, mut new: Option<Element>) {
    let replace = |it: &Element| if it.id() == Some(id) { new.take() } else { Some(it.clone()) };
    let mut all: Vec<Element> = records(cib).filter_map(replace).collect();
    all.extend(new);
    set(cib, all);
}

/// Gives `new` the records of `old`.
pub fn keep(old: &Element, new: &mut Element) {
    set(new, records(old).cloned().collect());
}

/// Removes the status section, except for the records, and that of [`authors`].
pub fn drop_other_status(cib: &mut Element) {
    let all = records(cib).cloned().collect();
    let written = authors::text(cib).map(str::to_owned);
    cib.retain_children(|it| it.name() != "status");
    set(cib, all);
    if written.is_some() {
        cib.child_or_new("status");
        authors::set_text(cib, written.as_deref());
    }
}

/// The ids of the records that were added, changed or removed.
pub fn changed<'a>(old: &'a Element, new: &'a Element) -> impl Iterator<Item = &'a str> {
    let added = records(new).filter_map(Element::id).filter(|id| record(old, id).is_none());
    let all = records(old).filter_map(Element::id).chain(added);
    all.filter(|id| record(old, id) != record(new, id))
}

/// Applies to `now` what has changed from `read` to `wanted`. Returns false if one of these records
/// has changed in `now`, too.
#[must_use]
pub fn merge(read: &Element, wanted: &Element, now: &mut Element) -> bool {
    changed(read, wanted).all(|id| {
        let is_current = record(read, id) == record(now, id);
        put(now, id, record(wanted, id).cloned());
        is_current
    })
}

#[cfg(test)]
mod tests;
