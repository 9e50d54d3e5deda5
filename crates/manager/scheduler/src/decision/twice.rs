//! Finds the resources that run on several nodes. The scheduler also treats a failed probe or an
//! interrupted migration that way, but only an agent's result proves it.

use cib::history::{Code, Entry, ExecStatus, Task, cmp_calls};
use xml::Element;

use crate::Cluster;
use crate::ids::RscIx;

/// Each resource with its nodes.
pub(super) fn find(cluster: &Cluster, cib: &Element) -> Vec<(String, Vec<String>)> {
    cluster.primitives().filter_map(|rsc| copies(cluster, cib, rsc)).collect()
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
