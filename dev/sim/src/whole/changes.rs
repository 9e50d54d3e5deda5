//! The rule that an acknowledged change is kept.
//!
//! The CIB manager answers before the disks have the change. So a change counts once the only
//! partition with quorum has stored it: on all its nodes, or on a majority of the cluster's. With `lms`, a
//! majority does not suffice, because one node can go on without it.

use super::cluster::Cluster;
use super::coverage::Rare;
use super::facts::{Facts, Nodes, names, ring_of};
use super::mix::{Fencing, NoQuorum, Votes};
use crate::rule::Rule;
use crate::stack::admin::has_change;

#[derive(Default)]
pub(super) struct Changes {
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
        if cluster.is_quorate(at) && !may_fork {
            self.unstored.push((format!("change-{client}"), ring_of(cluster, at)));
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
        if let Some(id) = self.stored.iter().find(|id| {
            !cluster.hosts.iter().any(|it| {
                has_change(&it.disk, id) || it.document().is_some_and(|cib| has_change(cib, id))
            })
        }) {
            cluster
                .found
                .report(Rule::ChangeLost, format!("the acknowledged {id} is gone from every node"));
        }
    }
}
