//! Failures that were recorded in the CIB while no transition engine processed results.
//!
//! The DC counts a failure when it sees its history entry. During an election or a join it does
//! not, and the history that nodes send for a join must not count again. So every controller keeps
//! the failures that it has not seen counted, in case it plans the next transition.

use std::collections::BTreeMap;

use cib::history::Entry;
use cib::patch;
use xml::Element;

use crate::controld::transition::diff::{self, Reaction};

/// History entries by the node's id and the operation's part of the attribute names,
/// `RESOURCE#TASK_INTERVAL`.
#[derive(Debug, Default)]
pub(super) struct UncountedFailures(BTreeMap<(String, String), Element>);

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
                self.0.insert((node, format!("{rsc}#{task}_{interval}")), op);
            }
        }
    }

    /// Removes the failures whose attributes a patch sets.
    pub(super) fn note_counts(&mut self, diff: &Element) {
        for change in patch::changes(diff) {
            if self.0.is_empty() {
                return;
            }
            let Some(node) = diff::node_of(change.path) else { continue };
            let pairs = change.element.into_iter().flat_map(Element::descendants);
            for name in pairs.filter_map(|pair| pair.get("name")) {
                let prefixes = ["fail-count-", "last-failure-"];
                if let Some(operation) = prefixes.iter().find_map(|it| name.strip_prefix(it)) {
                    self.0.remove(&(node.clone(), operation.to_owned()));
                }
            }
        }
    }

    /// Removes the failures that are no longer in the CIB, for example after a cleanup.
    pub(super) fn retain_recorded(&mut self, cib: &Element) {
        self.0.retain(|(node, _), op| {
            let states = cib.child("status").into_iter().flat_map(Element::children);
            let mut entries =
                states.filter(|state| state.id() == Some(node)).flat_map(Element::descendants);
            let same = ["id", "call-id", "transition-magic"];
            entries.any(|entry| same.iter().all(|name| entry.get(name) == op.get(name)))
        });
    }

    /// Lets the failed stops end `now` in the scheduler's input. After a long election they would
    /// otherwise expire before they are counted, and their resources would count as running.
    pub(super) fn keep_stops_unexpired(&self, cib: &mut Element, now: i64) {
        for ((node, _), op) in self.0.iter().filter(|it| it.1.get("operation") == Some("stop")) {
            let state =
                cib.child_mut("status").and_then(|it| it.child_with_id_mut("node_state", node));
            let Some((state, began)) = state.zip(Entry(op).changed()) else { continue };
            let lasted_ms = now.saturating_sub(began).max(0).saturating_mul(1000).to_string();
            state.for_each_mut(&mut |entry| {
                let same = ["operation_key", "transition-magic"];
                if same.iter().all(|name| entry.has(name) && entry.get(name) == op.get(name)) {
                    entry.set("exec-time", &lasted_ms);
                }
            });
        }
    }

    /// Takes each failure with its node's id.
    pub(super) fn take(&mut self) -> impl Iterator<Item = (String, Element)> + use<> {
        std::mem::take(&mut self.0).into_iter().map(|((node, _), op)| (node, op))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
        UncountedFailures([(key, xml::parse(op).unwrap())].into())
            .keep_stops_unexpired(&mut cib, 190);
        let entries = cib.descendants().filter(|it| it.name() == "lrm_rsc_op");
        assert_eq!(
            Vec::from_iter(entries.map(|it| Entry(it).exec_ms())),
            [None, Some(90_000), None]
        );
    }
}
