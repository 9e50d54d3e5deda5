//! Stores a job as an entry of the `alerts` section, while a node may run another release.
//!
//! Release 0.3.0 reads only this form, and Pacemaker saves only the configuration. Every controller
//! of Quorate starts the program of such an entry.

use cib::jobs::{PROGRAM, SECTIONS, SUMMARY, SUPPORT_ATTRIBUTE, value};
use xml::Element;

use super::{PREFIX, id_of};
use crate::turn::Turn;

const ALERTS: [&str; 2] = ["configuration", "alerts"];

/// For each cluster node, whether it supports records. That is known only while it has joined.
fn support(cib: &Element) -> impl Iterator<Item = Option<bool>> {
    let nodes = cib.at(&["configuration", "nodes"]).into_iter().flat_map(Element::children);
    nodes.filter(|it| it.get("type") != Some("remote")).map(|node| {
        let state = cib.child("status")?.child_with_id("node_state", node.id()?)?;
        let attributes = state.child("transient_attributes")?;
        value(attributes, "#feature-set").map(|_| value(attributes, SUPPORT_ATTRIBUTE).is_some())
    })
}

fn has_remote_nodes(cib: &Element) -> bool {
    let resources = cib.at(&["configuration", "resources"]).into_iter();
    resources.flat_map(Element::descendants).any(|it| {
        (it.get("provider"), it.get("type")) == (Some("pacemaker"), Some("remote"))
            || it.get("name") == Some("remote-node")
    })
}

/// A job keeps its form, so that a running command of 0.3.0 still finds it.
pub(super) fn is_needed(cib: &Element, id: &str) -> bool {
    if entries(cib).any(|it| it.id() == Some(id)) {
        return true;
    }
    let is_supported = || support(cib).min().flatten() == Some(true);
    // Remote nodes take turns too, and do not report their release.
    cib::jobs::record(cib, id).is_none()
        && (!is_supported() || id == id_of::<Turn>() && has_remote_nodes(cib))
}

/// The CIB in which a record has become an alert, if a node of another release has joined. A job
/// that is limited to a user's roles stays, because that node would not limit it.
pub fn convert(cib: &Element) -> Option<Element> {
    let record = cib::jobs::records(cib).find(|it| !it.has(SECTIONS))?;
    support(cib).find(|it| *it == Some(false))?;
    let (id, mut converted) = (record.id()?, cib.clone());
    cib::jobs::put(&mut converted, id, None);
    if entries(cib).all(|it| it.id() != Some(id)) {
        write(&mut converted, id, record.children().cloned());
    }
    Some(converted)
}

pub(super) fn write(cib: &mut Element, id: &str, pairs: impl Iterator<Item = Element>) {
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

fn is_job(entry: &Element) -> bool {
    entry.id().is_some_and(|id| id.starts_with(PREFIX))
}

pub(super) fn entries(cib: &Element) -> impl Iterator<Item = &Element> {
    cib.at(&ALERTS).into_iter().flat_map(Element::children).filter(|it| is_job(it))
}

/// Also removes the section if that leaves it empty, so that a job leaves no trace.
pub(super) fn remove_if(cib: &mut Element, is_selected: impl Fn(&Element) -> bool) {
    if !entries(cib).any(&is_selected) {
        return;
    }
    let configuration = cib.child_or_new(ALERTS[0]);
    configuration.child_or_new(ALERTS[1]).retain_children(|entry| !is_selected(entry));
    configuration.retain_children(|it| it.name() != ALERTS[1] || !it.nodes().is_empty());
}

/// A copy of a CIB whose alerts for jobs have only their summaries.
pub fn summarized(cib: &Element) -> Element {
    let mut copy = cib.clone();
    if entries(cib).next().is_some() {
        let all = copy.at_mut(&ALERTS).into_iter().flat_map(Element::children_mut);
        for set in all.filter(|it| is_job(it)).filter_map(|it| it.child_mut("meta_attributes")) {
            set.retain_children(|pair| pair.get("name") == Some(SUMMARY));
        }
    }
    copy
}

pub(super) fn keep(old: &Element, new: &mut Element) {
    if entries(old).eq(entries(new)) {
        return;
    }
    remove_if(new, is_job);
    for entry in entries(old) {
        new.child_or_new(ALERTS[0]).child_or_new(ALERTS[1]).push(entry.clone());
    }
}
