//! The administrator's cleanup after the last fault.

use std::collections::BTreeSet;

use base::Time;
use xml::Element;

use super::cluster::Cluster;
use super::facts::{configuration, has_joined, ring_of};
use super::past::Past;
use crate::stack::admin;

/// Cleans up the failures that have really happened and never expire, so that any other fail count
/// remains. Returns whether there were any. `cleaned` has those of earlier calls.
pub(super) fn clean_up_failures(
    cluster: &mut Cluster,
    past: &Past,
    cleaned: &mut BTreeSet<(usize, String, Time)>,
) -> bool {
    let nodes = 0..cluster.mix.nodes;
    if cluster.mix.expires
        || !nodes
            .clone()
            .all(|at| has_joined(cluster, at) && ring_of(cluster, at).len() == nodes.end)
    {
        return false;
    }
    let mut has_cleaned = false;
    for at in nodes {
        let running = &cluster.hosts[at].running;
        let mut failed = Vec::from_iter(running.failures().map(|it| (it.0.to_owned(), it.2)));
        if past.was_interrupted(at) {
            let resources = configuration(cluster, at).at(&["configuration", "resources"]);
            let all = resources.into_iter().flat_map(Element::descendants);
            let ids = all.filter(|it| it.name() == "primitive").filter_map(Element::id);
            failed.extend(ids.map(|id| (id.to_owned(), Time::ZERO)));
        }
        for (id, when) in failed.into_iter().filter(|it| cleaned.insert((at, it.0.clone(), it.1))) {
            cluster
                .log(format_args!("the administrator cleans up {id} on n{}, of {when:?}", at + 1));
            cluster.with_host(at, |host, env| admin::clean_up(host, env, &id, &host.name.clone()));
            has_cleaned = true;
        }
    }
    has_cleaned
}
