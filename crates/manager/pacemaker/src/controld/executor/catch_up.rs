//! Repairs a remote node's history after the host of its connection was partitioned.
//!
//! A joining controller sends only its own node's history. Results from its remote nodes were
//! written to a CIB that has since been discarded. Without this repair, a resource stopped there
//! would count as running indefinitely, because no monitor checks it any more.

use std::collections::BTreeMap;

use base::Now;
use cib::history::cmp_calls;
use xml::Element;

use super::Executor;
use super::history::OpRecord;

impl Executor {
    /// Reconciles `lrm`, the node's history in the cluster's CIB, with the local state: records
    /// missing results and removes ended monitors. Resources that only the CIB lists predate this
    /// connection; their history is deleted so that the DC probes them.
    pub fn catch_up(&mut self, now: Now, lrm: &Element) {
        self.now = now;
        let resources = lrm.descendants().filter(|element| element.name() == "lrm_resource");
        let known: BTreeMap<&str, &Element> =
            resources.filter_map(|resource| Some((resource.id()?, resource))).collect();
        let (mut missing, mut stale) = (Vec::new(), Vec::new());
        for (rsc, state) in &self.resources {
            // Skip operations of another controller: they are only known from the CIB.
            let Some(last) = state.last.as_ref().filter(|op| is_ours(op)) else { continue };
            let entries: Vec<&Element> =
                known.get(rsc.as_str()).into_iter().flat_map(|r| r.children()).collect();
            let mut resource = state.info.to_xml();
            for entry in self.entries(state.completed_ops().filter(|op| is_ours(op))) {
                let is_same = |known: &&Element| {
                    known.id() == entry.id() && known.get("call-id") == entry.get("call-id")
                };
                if !entries.iter().any(is_same) {
                    resource.push(entry);
                }
            }
            if !resource.is_leaf() {
                missing.push(resource);
            }
            let ended =
                entries.iter().map(|entry| OpRecord::from_history(rsc, entry)).filter(|op| {
                    let is_wanted = state.recurring.contains_key(&op.op_key());
                    let is_older = cmp_calls(op.call_id.into(), last.call_id.into()).is_lt();
                    op.interval_ms > 0 && !op.did_fail() && is_older && !is_wanted
                });
            stale.extend(ended.map(|op| (rsc.clone(), op.op_key())));
        }
        let unknown: Vec<String> = (known.keys())
            .filter(|rsc| !self.resources.contains_key(**rsc))
            .map(|rsc| self.path_of(rsc))
            .collect();
        missing.into_iter().for_each(|resource| self.records.add(resource));
        self.flush();
        for (rsc, key) in stale {
            self.erase_entry(&rsc, &key, None);
        }
        for resource in unknown {
            self.erase("history of an earlier connection", resource);
        }
    }
}

/// Whether this controller ran the operation. Only then are its parameters known.
fn is_ours(op: &OpRecord) -> bool {
    !op.params.is_empty()
}
