//! A host reports the death of its engine. This draws what the network does with the report.

#[cfg(test)]
mod tests;

use std::time::Duration;

use corosync::death::is_sent;
use rand::RngExt;

use super::Cluster;
use crate::node::Seen;
use crate::rule::Rule;
use crate::transport::Datagram;
use crate::whole::coverage::Rare;
use crate::whole::mix::{millis, pick};

/// What a host would send if its engine died now.
struct Prepared {
    from: usize,
    report: Vec<u8>,
    recipients: Vec<usize>,
}

impl Prepared {
    fn read(cluster: &Cluster, from: usize) -> Option<Prepared> {
        let node = &cluster.world.nodes[from];
        let report = node.reports.as_ref()?.report().to_vec();
        let recipients = node.recipients.iter().map(|id| id.0 as usize - 1).collect();
        Some(Prepared { from, report, recipients })
            .filter(|it| is_sent(&it.recipients, || cluster.machines[from].sbd.is_some()))
    }

    fn send(&self, cluster: &mut Cluster, to: usize, delay: Duration) {
        for link in 0..cluster.mix.links {
            let datagram = Datagram { to, link, packet: self.report.clone().into() };
            cluster.world.post_late(self.from, datagram, delay);
        }
    }
}

/// Call it just before the engine ends. Each peer gets up to three copies, some of them late.
pub(super) fn report(cluster: &mut Cluster, at: usize) {
    let Some(prepared) = Prepared::read(cluster, at) else { return };
    for &to in &prepared.recipients {
        // The known seeds rely on the sequence of `cluster.random`.
        for _ in 0..cluster.world.random.random_range(0..4) {
            let most = pick(&mut cluster.world.random, &[10, 10, 200, 5000, 90_000]);
            let delay = millis(cluster.world.random.random_range(0..most));
            prepared.send(cluster, to, delay);
        }
    }
}

/// Some units start the engine again at once.
pub fn kill(cluster: &mut Cluster, at: usize) {
    report(cluster, at);
    cluster.end_engine(at);
    if cluster.world.random.random_bool(0.3) {
        cluster.machines[at].engine_at = cluster.now();
    }
}

/// A report must not have ended a ring with the node's current engine.
pub(super) fn check(cluster: &mut Cluster, at: usize) {
    for (node, ring) in std::mem::take(&mut cluster.world.nodes[at].deaths) {
        cluster.found.reach(Rare::DeathReported, true);
        let seen = cluster.world.nodes[node.0 as usize - 1].seen();
        if seen.iter().any(|it| matches!(it, Seen::Config(change) if change.ring_id == ring)) {
            let what =
                format!("n{} accepts a report against the running engine of n{node}", at + 1);
            cluster.found.report(Rule::HealthyFenced, what);
        }
    }
}
