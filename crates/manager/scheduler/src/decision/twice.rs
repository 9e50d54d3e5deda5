//! Finds the resources that run on several nodes. The scheduler also treats a failed probe or an
//! interrupted migration that way, but only an agent's result proves it.

use std::collections::BTreeMap;

use cib::history::{Code, Entry, ExecStatus, Task, cmp_calls};
use xml::Element;

use crate::Cluster;
use crate::ids::RscIx;
use crate::model::Role;
use crate::text::base_id;

/// Each resource with its nodes.
pub(super) fn find(cluster: &Cluster, cib: &Element) -> Vec<(String, Vec<String>)> {
    let promoted = cluster.rscs.ids().flat_map(|rsc| promoted_copies(cluster, cib, rsc));
    cluster.primitives().filter_map(|rsc| copies(cluster, cib, rsc)).chain(promoted).collect()
}

/// The primitives of an anonymous clone that are promoted on more nodes than it allows.
fn promoted_copies(cluster: &Cluster, cib: &Element, rsc: RscIx) -> Vec<(String, Vec<String>)> {
    let clone = &cluster.rscs[rsc];
    if !clone.promotable || !cluster.is_anonymous_clone(rsc) {
        return Vec::new();
    }
    let mut all: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    let leaves = cluster.leaves(rsc);
    for r in leaves.iter().map(|it| &cluster.rscs[*it]).filter(|it| it.orig_role == Role::Promoted)
    {
        let nodes = r.active.iter().map(|it| &cluster.nodes[*it]).filter(|it| it.online);
        all.entry(base_id(&r.id)).or_default().extend(nodes.map(|it| it.name.to_string()));
    }
    // The cluster itself may have promoted them all, under a higher `promoted-max`.
    let is_unexpected =
        |it: &Entry<'_>| it.code() == Some(Code::Promoted) && it.expected() != it.code();
    all.retain(|id, nodes| {
        nodes.sort();
        nodes.len() > usize::try_from(clone.clone.promoted_max).unwrap_or(0).max(1)
            && nodes
                .iter()
                .filter_map(|it| history(cib, it, id))
                .flatten()
                .any(|it| is_unexpected(&it))
    });
    all.into_iter().map(|(id, nodes)| (id.into(), nodes)).collect()
}

fn copies(cluster: &Cluster, cib: &Element, rsc: RscIx) -> Option<(String, Vec<String>)> {
    let r = &cluster.rscs[rsc];
    // A removed resource may have been a clone.
    if r.active.len() < 2
        || r.fence_device
        || r.is_remote
        || r.removed
        || cluster.is_anonymous_clone(cluster.top_below_bundle(rsc))
    {
        return None;
    }
    let mut nodes = Vec::new();
    for node in r.active.iter().map(|it| &cluster.nodes[*it]).filter(|it| it.online) {
        let entries = history(cib, &node.name, &r.id).unwrap_or_default();
        let last = entries.iter().filter_map(|it| it.call()).max_by(|a, b| cmp_calls(*a, *b));
        let mut latest = entries.iter().filter(|it| it.call() == last || it.is_pending());
        if latest.clone().any(|it| matches!(it.task(), Task::MigrateTo)) {
            return None;
        }
        if last >= Some(0) && latest.all(|it| it.is_pending() || shows_running(*it)) {
            nodes.push(node.name.to_string());
        }
    }
    nodes.sort();
    (nodes.len() > 1).then(|| (r.id.to_string(), nodes))
}

fn history<'a>(cib: &'a Element, node: &str, id: &str) -> Option<Vec<Entry<'a>>> {
    let state = cib.child("status")?.children().find(|it| it.get("uname") == Some(node))?;
    let resource =
        state.at(&["lrm", "lrm_resources"])?.children().find(|it| it.id() == Some(id))?;
    Some(resource.children().map(Entry).collect())
}

fn shows_running(entry: Entry<'_>) -> bool {
    entry.task() != Task::Stop
        && entry.status() == Some(ExecStatus::Done)
        && matches!(entry.code().map(Code::without_degradation), Some(Code::Ok | Code::Promoted))
}
