//! What was done on a remote node while its controller was apart from the cluster.
//!
//! A controller that joins tells what its own executor knows. What was done meanwhile behind the
//! connections that it holds stands in a copy of the CIB that has been given up: a resource that was
//! stopped there would count as running for ever, since nobody monitors it any more.

use std::collections::BTreeMap;

use base::Now;
use xml::Element;

use super::Executor;
use super::history::OpRecord;

impl Executor {
    /// `lrm` is the node's history as the cluster has it. What was done here and is not in it is
    /// recorded again; monitors that have ended are taken out. What this controller never heard of is
    /// from before it connected, when it had the history deleted: that is done again, and the DC asks
    /// anew.
    pub fn catch_up(&mut self, now: Now, lrm: &Element) {
        self.now = now;
        let resources = lrm.descendants().filter(|element| element.name() == "lrm_resource");
        let known: BTreeMap<&str, &Element> =
            resources.filter_map(|resource| Some((resource.id()?, resource))).collect();
        let (mut missing, mut stale) = (Vec::new(), Vec::new());
        for (rsc, state) in &self.resources {
            // What another controller has done is known from the CIB alone.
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
                    op.interval_ms > 0 && !op.did_fail() && op.call_id < last.call_id && !is_wanted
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

/// Whether this controller has had it done: then it knows what the operation was given.
fn is_ours(op: &OpRecord) -> bool {
    !op.params.is_empty()
}
