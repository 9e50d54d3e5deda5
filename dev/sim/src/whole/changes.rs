//! The rule that an acknowledged change is kept.
//!
//! The CIB manager answers before the disks have the change. So a change counts once the only
//! partition with quorum has stored it: on all its nodes, or on a majority of the cluster's. With `lms`, a
//! majority does not suffice, because one node can go on without it.

use super::cluster::Cluster;
use super::coverage::Rare;
use super::facts::{Facts, Nodes, has_joined, names, ring_of};
use super::mix::{Fencing, NoQuorum, Votes};
use crate::rule::Rule;
use crate::stack::admin::has_change;

#[derive(Default)]
pub(super) struct Changes {
    /// All changes that had quorum, each with the nodes that had joined then.
    acknowledged: Vec<(String, Nodes)>,
    /// With the ring that has acknowledged each.
    unstored: Vec<(String, Nodes)>,
    stored: Vec<String>,
}

impl Changes {
    pub fn on_acknowledged(&mut self, cluster: &Cluster, at: usize, client: u64) {
        let mix = &cluster.mix;
        // These let two partitions go on, and only one configuration can remain.
        let may_fork = mix.no_quorum == NoQuorum::Ignore
            || (mix.votes, mix.fencing) == (Votes::TwoNode, Fencing::None);
        let Some(cib) =
            cluster.hosts[at].document().filter(|_| cluster.is_quorate(at) && !may_fork)
        else {
            return;
        };
        // So does a change on a node that has quorum, but has missed an earlier change.
        let has_missed = self.acknowledged.iter().any(|(id, present)| {
            !has_change(cib, id) && !present.contains(&at) && exists(cluster, id)
        });
        let (id, ring) = (format!("change-{client}"), ring_of(cluster, at));
        let present = ring.iter().copied().filter(|it| has_joined(cluster, *it));
        self.acknowledged.push((id.clone(), present.collect()));
        if self.stored.iter().any(|id| !has_change(cib, id)) {
            self.stored.retain(|id| has_change(cib, id));
        } else if !has_missed
            || ring.iter().filter(|it| has_joined(cluster, **it)).count() * 2 > mix.nodes
                && mix.votes != Votes::Lms
        {
            self.unstored.push((id, ring));
        }
    }

    /// A setting, too, can change a CIB that has missed a change.
    pub fn on_setting(&mut self, cluster: &Cluster, at: usize) {
        if let Some(cib) = cluster.hosts[at].document().filter(|_| cluster.is_quorate(at)) {
            self.stored.retain(|id| has_change(cib, id));
        }
    }

    pub fn check(&mut self, cluster: &mut Cluster, facts: &Facts) {
        for (id, ring) in std::mem::take(&mut self.unstored) {
            if !facts.quorate_rings(cluster).any(|it| *it == ring) {
                continue;
            }
            let copies =
                ring.iter().filter(|at| has_change(&cluster.hosts[**at].disk, &id)).count();
            let has_rival = cluster.all().any(|at| !ring.contains(&at) && cluster.is_quorate(at));
            if !has_rival
                && (copies == ring.len()
                    || cluster.mix.votes != Votes::Lms && copies * 2 > cluster.mix.nodes)
            {
                cluster.log(format_args!("{} has stored {id}", names(&ring)));
                cluster.found.reach(Rare::ChangeWithoutAll, ring.len() < cluster.mix.nodes);
                self.stored.push(id);
            } else {
                self.unstored.push((id, ring));
            }
        }
        if let Some(id) = self.stored.iter().find(|id| !exists(cluster, id)) {
            cluster
                .found
                .report(Rule::ChangeLost, format!("the acknowledged {id} is gone from every node"));
        }
    }
}

fn exists(cluster: &Cluster, id: &str) -> bool {
    cluster
        .hosts
        .iter()
        .any(|it| has_change(&it.disk, id) || it.document().is_some_and(|cib| has_change(cib, id)))
}

#[cfg(test)]
mod tests;
