//! Failures that were recorded in the CIB while no transition engine processed results.
//!
//! The DC counts a failure when it sees its history entry. During an election or a join it does
//! not, and the history that nodes send for a join must not count again. So every controller keeps
//! the failures that it has not seen counted, in case it plans the next transition.
//!
//! The next plan is often made before the count is in the CIB. A failure that looks old, as under a
//! DC whose clock is ahead, must not expire in that plan.

use std::collections::BTreeMap;

use base::{Now, Time};
use cib::history::Entry;
use cib::patch;
use cib::task::Task;
use xml::Element;

use crate::controld::clock::TOLERANCE;
use crate::controld::transition::diff::{self, Reaction};

#[derive(Debug, Default)]
pub(super) struct UncountedFailures {
    /// History entries by the node's id and the operation's part of the attribute names,
    /// `RESOURCE#TASK_INTERVAL`.
    missed: BTreeMap<(String, String), Element>,
    /// The failures that looked old when this DC processed them, with that time. By the node's id
    /// and the operation's key.
    late: BTreeMap<(String, String), (Element, Time)>,
}

fn is_same(entry: &Element, op: &Element, names: &[&str]) -> bool {
    names.iter().all(|name| entry.get(name) == op.get(name))
}

/// Lets an operation end at this time.
fn prolong(cib: &mut Element, node: &str, op: &Element, end: i64) {
    let state = cib.child_mut("status").and_then(|it| it.child_with_id_mut("node_state", node));
    let Some((state, began)) = state.zip(Entry(op).changed()) else { return };
    let lasted_ms = end.saturating_sub(began).max(0).saturating_mul(1000).to_string();
    state.for_each_mut(&mut |entry| {
        let same = ["operation_key", "transition-magic", "last-rc-change"];
        if entry.name() == "lrm_rsc_op" && is_same(entry, op, &same) {
            entry.set("exec-time", &lasted_ms);
        }
    });
}

/// Sets the time of a resource's counted failures on a node, as the next count will.
fn renew_counts(cib: &mut Element, node: &str, rsc: &str, now: i64) {
    let state = cib.child_mut("status").and_then(|it| it.child_with_id_mut("node_state", node));
    let Some(attributes) = state.and_then(|it| it.child_mut("transient_attributes")) else {
        return;
    };
    let prefix = format!("last-failure-{rsc}#");
    attributes.for_each_mut(&mut |pair| {
        if pair.get("name").is_some_and(|name| name.starts_with(&prefix)) {
            pair.set("value", now.to_string());
        }
    });
}

impl UncountedFailures {
    /// Adds the new failures in a patch that the transition engine does not process.
    pub(super) fn note_failures(&mut self, diff: &Element) {
        // Another partition's CIB has failures that its DC has counted.
        let is_one_update = diff::is_one_update(diff);
        for reaction in diff::reactions(diff).into_iter().filter(|_| is_one_update) {
            if let Reaction::Event { node, op } = reaction
                && let Some(rsc) = op.id().and_then(|id| id.strip_suffix("_last_failure_0"))
                && op.get("crm-debug-origin") != Some("build_active_RAs")
                && let (Some(task), Some(interval)) = (op.get("operation"), op.get("interval"))
            {
                self.missed.insert((node, format!("{rsc}#{task}_{interval}")), op);
            }
        }
    }

    /// Removes the failures whose attributes a patch sets.
    pub(super) fn note_counts(&mut self, diff: &Element) {
        for change in patch::changes(diff) {
            if self.missed.is_empty() {
                return;
            }
            let Some(node) = diff::node_of(change.path) else { continue };
            let pairs = change.element.into_iter().flat_map(Element::descendants);
            for name in pairs.filter_map(|pair| pair.get("name")) {
                let prefixes = ["fail-count-", "last-failure-"];
                if let Some(operation) = prefixes.iter().find_map(|it| name.strip_prefix(it)) {
                    self.missed.remove(&(node.clone(), operation.to_owned()));
                }
            }
        }
    }

    /// Call it for each failure that the transition engine processes.
    pub(super) fn note_processed(&mut self, node: &str, op: &Element, now: Now) {
        let exec_s = Entry(op).exec_ms().unwrap_or(0) / 1000;
        let end = Entry(op).changed().map(|began| began.saturating_add(exec_s));
        if end.is_some_and(|end| now.unix_seconds.saturating_sub(end) > TOLERANCE)
            && let Some(key) = op.get("operation_key")
        {
            self.late.insert((node.to_owned(), key.to_owned()), (op.clone(), now.mono));
        }
    }

    /// Removes the failures that are no longer in the CIB, for example after a cleanup.
    pub(super) fn retain_recorded(&mut self, cib: &Element) {
        let is_recorded = |node: &str, op: &Element, same: &[&str]| {
            let states = cib.child("status").into_iter().flat_map(Element::children);
            let mut entries =
                states.filter(|state| state.id() == Some(node)).flat_map(Element::descendants);
            entries.any(|entry| is_same(entry, op, same))
        };
        let same = ["id", "call-id", "transition-magic"];
        self.missed.retain(|(node, _), op| is_recorded(node, op, &same));
        self.late.retain(|(node, _), (op, _)| is_recorded(node, op, &same[1..]));
    }

    /// In the scheduler's input, lets the late failures end when they were processed, and the missed
    /// stops `now`. After a long election these would otherwise expire before they are counted, and
    /// their resources would count as running. Nor may an earlier failure expire, because clearing it
    /// also deletes the record of a missed one.
    pub(super) fn keep_unexpired(&self, cib: &mut Element, now: Now) {
        for (node, operation) in self.missed.keys() {
            let rsc = operation.rsplit_once('#').map_or(&**operation, |it| it.0);
            renew_counts(cib, node, rsc, now.unix_seconds);
        }
        for ((node, _), (op, at)) in &self.late {
            let age = now.mono.since(*at).as_secs();
            prolong(cib, node, op, now.unix_seconds.saturating_sub_unsigned(age));
        }
        for ((node, _), op) in self.missed.iter().filter(|(_, op)| Entry(op).task() == Task::Stop) {
            prolong(cib, node, op, now.unix_seconds);
        }
    }

    /// Takes each failure with its node's id.
    pub(super) fn take(&mut self) -> impl Iterator<Item = (String, Element)> + use<> {
        std::mem::take(&mut self.missed).into_iter().map(|((node, _), op)| (node, op))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_earlier_failure_does_not_expire_before_a_missed_one_is_counted() {
        let pairs = ["last-failure-a#start_0", "last-failure-ab#start_0", "fail-count-a#start_0"]
            .map(|name| format!("<nvpair name='{name}' value='1'/>"))
            .concat();
        let mut cib = xml::parse(&format!(
            "<cib><status><node_state id='2'><transient_attributes>{pairs}</transient_attributes>\
             </node_state></status></cib>"
        ))
        .unwrap();
        let key = ("2".to_owned(), "a#monitor_10000".to_owned());
        let missed = [(key, Element::new("lrm_rsc_op"))].into();
        UncountedFailures { missed, ..UncountedFailures::default() }
            .keep_unexpired(&mut cib, Now { mono: Time::ZERO, unix_seconds: 190 });
        assert_eq!(
            Vec::from_iter(cib.descendants().filter_map(|it| it.get("value"))),
            ["190", "1", "1"]
        );
    }

    #[test]
    fn only_the_uncounted_stop_ends_now() {
        let op = "<lrm_rsc_op operation='stop' operation_key='a_stop_0' transition-magic='2:1;k' \
                  last-rc-change='100'/>";
        let other = op.replace("a_stop", "b_stop");
        let mut cib = xml::parse(&format!(
            "<cib><status><node_state id='1'>{op}</node_state>\
             <node_state id='2'>{op}{other}</node_state></status></cib>"
        ))
        .unwrap();
        let key = ("2".to_owned(), "a#stop_0".to_owned());
        let missed = [(key, xml::parse(op).unwrap())].into();
        UncountedFailures { missed, ..UncountedFailures::default() }
            .keep_unexpired(&mut cib, Now { mono: Time::ZERO, unix_seconds: 190 });
        let entries = cib.descendants().filter(|it| it.name() == "lrm_rsc_op");
        assert_eq!(
            Vec::from_iter(entries.map(|it| Entry(it).exec_ms())),
            [None, Some(90_000), None]
        );
    }
}
