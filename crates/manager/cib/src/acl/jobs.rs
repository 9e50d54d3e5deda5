//! Decides who may write the [records of jobs](crate::jobs).
//!
//! The cluster performs a job's steps with full rights. So a record needs the permission for all
//! that its steps can change, whatever the permissions for the status section are.

use xml::{Element, Node};

use super::{Kind, entries, marks, may_write};
use crate::document::find_or_make_section;
use crate::jobs::{self, Needs, RECORD, SECTIONS};

const ALL_SECTIONS: [&str; 10] = [
    "crm_config",
    "nodes",
    "resources",
    "constraints",
    "rsc_defaults",
    "op_defaults",
    "acls",
    "fencing-topology",
    "tags",
    "alerts",
];

/// The sections in which the user may write everything.
fn writable(cib: &Element, entries: &[(Kind, String)]) -> Vec<&'static str> {
    let mut complete = cib.clone();
    let paths = ALL_SECTIONS.map(|name| (name, find_or_make_section(&mut complete, name)));
    let marked = marks(&complete, entries);
    let has_deny = |section| marked.iter().any(|(path, it)| it.deny && path.is_within(section));
    let whole = paths.iter().filter(|(_, path)| may_write(&marked, path) && !has_deny(path));
    whole.map(|(name, _)| *name).collect()
}

/// Anything else could be mistaken for a part of the configuration or the status.
fn is_well_formed(cib: &Element) -> bool {
    let is_record = |record: &Element| {
        let Some(id) = record.id() else { return false };
        let is_pair = |it: &Node| {
            matches!(it, Node::Element(it) if it.name() == "nvpair"
                && it.nodes().is_empty()
                && it.id().is_some_and(|own| own.starts_with(id)))
        };
        let is_unique = jobs::records(cib).filter(|it| it.id() == Some(id)).count() == 1;
        record.name() == RECORD && is_unique && record.nodes().iter().all(is_pair)
    };
    let mut rebuilt = Element::new("cib");
    jobs::keep(cib, &mut rebuilt);
    !jobs::differ(cib, &rebuilt) && jobs::records(cib).all(is_record)
}

pub(super) fn may_change(old: &Element, new: &Element, entries: &[(Kind, String)]) -> bool {
    let writable = writable(old, entries);
    let may_write_changed_sections = |id: &str| {
        let is_touched = |name: &str| {
            let is_listed = |it: &Element| {
                it.get(SECTIONS).is_none_or(|all| all.split(' ').any(|it| it == name))
            };
            jobs::record(old, id).is_some_and(is_listed)
                || old.at(&["configuration", name]) != new.at(&["configuration", name])
        };
        // A revert could create an object that a `deny` matches only then.
        entries.iter().all(|(kind, _)| *kind != Kind::Deny)
            && !writable.is_empty()
            && ALL_SECTIONS.iter().all(|name| writable.contains(name) || !is_touched(name))
    };
    let may_write_job = |kind: jobs::Kind| match kind.needs() {
        Needs::Sections(all) => all.iter().all(|name| writable.contains(name)),
        Needs::ChangedSections => may_write_changed_sections(&kind.id()),
    };
    is_well_formed(new)
        && jobs::changed(old, new).map(jobs::Kind::of_id).all(|kind| match kind {
            Some(jobs::Kind::Turn)
                if may_write_job(jobs::Kind::Test) && is_turn_of_test(old, new) =>
            {
                true
            }
            Some(kind) => may_write_job(kind),
            None => false,
        })
}

/// A failover test holds the turn from its first write to its last, and changes no node.
fn is_turn_of_test(old: &Element, new: &Element) -> bool {
    let has = |cib, kind: jobs::Kind| jobs::record(cib, &kind.id()).is_some();
    [old, new].into_iter().all(|cib| has(cib, jobs::Kind::Turn) == has(cib, jobs::Kind::Test))
}

/// Limits the jobs whose records the user has written to the sections that the user may write.
pub fn limit_jobs(old: &Element, new: &mut Element, user: &str, groups: &[String]) {
    let sections = writable(old, &entries(old, user, groups)).join(" ");
    let limit = |it: &Element| match jobs::records(old).any(|known| known == it) {
        true => it.clone(),
        false => it.clone().with(SECTIONS, &sections),
    };
    jobs::set(new, jobs::records(new).map(limit).collect());
}
