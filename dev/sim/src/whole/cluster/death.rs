//! A host reports the death of its engine. This draws what the network does with the report.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::time::Duration;

use corosync::death::is_sent;
use rand::RngExt;

use super::{Cluster, Event};
use crate::transport::Datagram;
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
    report_with(cluster, at, |cluster, _| {
        // The known seeds rely on the sequence of `cluster.random`.
        let random = &mut cluster.world.random;
        let copies = 0..random.random_range(0..4);
        let delay = |_| {
            let most = pick(random, &[10, 10, 200, 5000, 90_000]);
            millis(random.random_range(0..most))
        };
        copies.map(delay).collect()
    });
}

/// `delays` has the delay of each copy for a recipient.
fn report_with(
    cluster: &mut Cluster,
    at: usize,
    delays: impl Fn(&mut Cluster, usize) -> Vec<Duration>,
) -> Option<Prepared> {
    let (prepared, mut arrivals) = (Prepared::read(cluster, at), BTreeMap::new());
    if let Some(prepared) = &prepared {
        for &to in &prepared.recipients {
            let delays = delays(cluster, to);
            delays.iter().for_each(|delay| prepared.send(cluster, to, *delay));
            arrivals.insert(to, delays.into_iter().min().map(|it| cluster.now() + it));
        }
    }
    cluster.events.push((at, Event::EngineDied(arrivals)));
    prepared
}

/// Some units start the engine again at once.
pub fn kill(cluster: &mut Cluster, at: usize) {
    report(cluster, at);
    cluster.end_engine(at);
    if cluster.world.random.random_bool(0.3) {
        cluster.machines[at].engine_at = cluster.now();
    }
}

/// Passes the reports that an engine has accepted to the judge.
pub(super) fn check(cluster: &mut Cluster, at: usize) {
    let deaths = cluster.world.nodes[at].deaths.drain(..);
    let events = deaths.map(|(node, ring)| (at, Event::AcceptsReport(node.0 as usize - 1, ring)));
    cluster.events.extend(events);
}
