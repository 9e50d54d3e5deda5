//! Failures that were recorded in the CIB while no transition engine processed results.
//!
//! The DC counts a failure when it sees its history entry. During an election or a join it does
//! not, and the history that nodes send for a join must not count again. So every controller keeps
//! the failures that it has not seen counted, in case it plans the next transition.

use std::collections::BTreeMap;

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

    /// Takes each failure with its node's id.
    pub(super) fn take(&mut self) -> impl Iterator<Item = (String, Element)> + use<> {
        std::mem::take(&mut self.0).into_iter().map(|((node, _), op)| (node, op))
    }
}
