//! Stores a job as an entry of the `alerts` section, while a node of another release is online.
//!
//! Release 0.3.0 reads only this form, and Pacemaker saves only the configuration. The controller of
//! that release runs the entry's program, which finishes the job.

use std::collections::HashSet;

use cib::jobs::{ALERT_PROGRAM, REMOTE_SUPPORT, SECTIONS, SUMMARY, SUPPORT_ATTRIBUTE, value};
use cib::presence::MembershipAttr;
use xml::Element;

use super::{PREFIX, id_of};
use crate::jobs::turn::Turn;

const ALERTS: [&str; 2] = ["configuration", "alerts"];

/// For each online node that takes part in this job, whether it supports records. A node says so
/// when it joins. Remote nodes only take turns.
fn support<'a>(cib: &'a Element, id: &str) -> impl Iterator<Item = Option<bool>> + use<'a> {
    let remote_nodes = if id == id_of::<Turn>() { remote_nodes(cib) } else { HashSet::new() };
    let states = cib.child("status").into_iter().flat_map(|it| it.children_named("node_state"));
    states.filter_map(move |state| {
        if remote_nodes.contains(state.id()?) {
            let answer = state.get(REMOTE_SUPPORT).map(|it| it == "1");
            return MembershipAttr::Ring.is_member(state).then_some(answer);
        }
        let has = |name| state.child("transient_attributes").and_then(|it| value(it, name));
        let answer = has("#feature-set").map(|_| has(SUPPORT_ATTRIBUTE).is_some());
        (answer.is_some() || MembershipAttr::Controllers.is_member(state)).then_some(answer)
    })
}

/// Whether the CIB is that of a running cluster whose online nodes all support records.
pub fn all_support_records(cib: &Element) -> bool {
    support(cib, "").min().flatten() == Some(true)
}

/// The remote and guest nodes, without those of bundles.
fn remote_nodes(cib: &Element) -> HashSet<&str> {
    let resources = cib.at(&["configuration", "resources"]).into_iter();
    let names = resources.flat_map(Element::descendants).filter_map(|it| {
        match (it.get("provider"), it.get("type"), it.get("name")) {
            (Some("pacemaker"), Some("remote"), _) => it.id(),
            (.., Some("remote-node")) => it.get("value"),
            _ => None,
        }
    });
    names.collect()
}

/// A job keeps its form, so that a running command of 0.3.0 still finds it.
pub(super) fn is_needed(cib: &Element, id: &str) -> bool {
    entries(cib).any(|it| it.id() == Some(id))
        || cib::jobs::record(cib, id).is_none() && support(cib, id).min().flatten() != Some(true)
}

/// The CIB in which a record has become an alert, if a node of another release has joined. A job
/// that is limited to a user's roles stays, because that node would not limit it.
pub fn convert(cib: &Element) -> Option<Element> {
    let is_unsupported = |id| support(cib, id).any(|it| it == Some(false));
    let record = cib::jobs::records(cib)
        .find(|it| !it.has(SECTIONS) && it.id().is_some_and(is_unsupported))?;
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
        .with("path", base::program::path().with_file_name(ALERT_PROGRAM).to_string_lossy())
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
