//! The rules for the report of a dead engine. Their tests are in `cluster::death`.
//!
//! Source: `docs/recovery.md`, "A host reports its dead engine".

use std::collections::BTreeMap;
use std::time::Duration;

use base::Time;
use corosync_conf::cmap::Map;
use totem::{ConfigKind, RingId};

use super::Round;
use crate::node::Seen;
use crate::rule::{Behaviour, Rule};
use crate::whole::cluster::{Cluster, Event};
use crate::whole::coverage::{Exception, Rare};
use crate::whole::facts::Nodes;
use crate::whole::mix::{Older, millis, seconds};

const MUST: Rule = Rule::MustAct(Behaviour::DeathReport);
const MAY: Rule = Rule::MayAct(Behaviour::DeathReport);

/// From the arrival of a report to the new ring.
const AT_ONCE: Duration = millis(300);
/// An engine has noticed a new ring or a new process after this time.
const NOTICE_TIME: Duration = seconds(1);

const LOST: Exception =
    Exception { rule: MUST, when: "no copy of a report reaches a node that may accept it" };
const UNSTEADY: Exception =
    Exception { rule: MUST, when: "the ring has another fault or change when an engine dies" };

/// What is known about one run of an engine.
struct Run {
    /// sbd has run since the engine's start.
    has_watchdog: bool,
    /// Whether the manual demands the timeouts, and since when that is unchanged.
    keeps_timeouts: (bool, Time),
    /// Its working ring, and since when it has that.
    ring: Option<(RingId, Nodes, Time)>,
}

/// A ring that must end because of a report.
struct Doomed {
    ring: RingId,
    survivors: Nodes,
    dead: usize,
    due: Time,
}

#[derive(Default)]
pub(super) struct DeathReport {
    runs: BTreeMap<usize, Run>,
    doomed: Vec<Doomed>,
}

/// Whether the settings demand the timeouts.
fn is_ruled_out(map: &Map) -> bool {
    let timeout = map.get_u32("quorum.device.timeout").unwrap_or(10_000);
    map.get_text("totem.report_engine_death").as_deref() == Some("no")
        || map.get_u32("quorum.device.sync_timeout").is_some_and(|it| it * 10 <= timeout * 12)
}

fn rings_of(cluster: &Cluster, at: usize) -> impl DoubleEndedIterator<Item = RingId> {
    cluster.world.nodes[at].seen().iter().filter_map(|it| match it {
        Seen::Config(change) if change.kind == ConfigKind::Regular => Some(change.ring_id),
        _ => None,
    })
}

/// Whether exactly these engines run, apart from that of `dead`, and all reach each other.
fn is_undisturbed(cluster: &Cluster, survivors: &Nodes, dead: usize) -> bool {
    let network = &cluster.world.network;
    network.sick.is_none()
        && network.blocked.iter().all(|it| !it.contains(&true))
        && cluster.all().filter(|at| *at != dead).all(|at| {
            !cluster.machines[at].condition.is_paused
                && cluster.engine(at).is_some() == survivors.contains(&at)
        })
}

impl DeathReport {
    /// `None` if that has just changed.
    fn keeps_timeouts(&self, at: usize, now: Time) -> Option<bool> {
        let (keeps, since) = self.runs.get(&at)?.keeps_timeouts;
        (now.since(since) >= NOTICE_TIME).then_some(keeps)
    }

    fn on_death(
        &mut self,
        cluster: &mut Cluster,
        dead: usize,
        sent: &BTreeMap<usize, Option<Time>>,
    ) {
        let now = cluster.now();
        let keeps_timeouts = self.keeps_timeouts(dead, now);
        let is_older = |at: usize| cluster.mix.older == Older::Node(at);
        let wrong = sent.keys().find(|at| keeps_timeouts == Some(true) || is_older(**at));
        let ring = self.runs.remove(&dead).and_then(|it| it.ring);
        let mut survivors = ring.as_ref().map(|it| it.1.clone()).unwrap_or_default();
        survivors.remove(&dead);
        let missing = survivors.iter().find(|at| !sent.contains_key(at) && !is_older(**at));
        cluster.found.applies(MAY, true);
        if let Some(to) = wrong {
            let what = format!("n{} reports its death to n{} against the manual", dead + 1, to + 1);
            cluster.found.report(MAY, what);
        }
        if keeps_timeouts != Some(false) {
            return;
        }
        let ring = ring.filter(|it| {
            now.since(it.2) >= NOTICE_TIME && is_undisturbed(cluster, &survivors, dead)
        });
        cluster.found.excuses(UNSTEADY, ring.is_none());
        let Some((ring, ..)) = ring.filter(|_| !survivors.is_empty()) else { return };
        cluster.found.applies(MUST, true);
        if let Some(to) = missing {
            let what = format!("n{} does not report its death to n{}", dead + 1, to + 1);
            cluster.found.report(MUST, what);
        }
        let accepting = sent.iter().filter(|it| self.keeps_timeouts(*it.0, now) == Some(false));
        let arrival = accepting.filter_map(|it| *it.1).min();
        cluster.found.excuses(LOST, arrival.is_none());
        self.doomed.extend(arrival.map(|at| Doomed { ring, survivors, dead, due: at + AT_ONCE }));
    }

    fn on_acceptance(&self, cluster: &mut Cluster, at: usize, dead: usize, ring: RingId) {
        cluster.found.reach(Rare::DeathReported, true);
        cluster.found.applies(MAY, true);
        let what = format!("n{} accepts a report against n{}", at + 1, dead + 1);
        if rings_of(cluster, dead).any(|it| it == ring) {
            cluster.found.report(MAY, format!("{what}, whose engine runs"));
        } else if self.keeps_timeouts(at, cluster.now()) == Some(true) {
            cluster.found.report(MAY, format!("{what} instead of keeping the timeouts"));
        }
    }

    fn follow_run(&mut self, cluster: &Cluster, at: usize, members: Option<&Nodes>) {
        let (now, machine) = (cluster.now(), &cluster.machines[at]);
        let new = || Run { has_watchdog: false, keeps_timeouts: (false, now), ring: None };
        let run = self.runs.entry(at).or_insert_with(new);
        run.has_watchdog |= machine.sbd.is_some();
        // `quorate-ais` learns from the CIB that fencing is enabled.
        let has_locks = machine.locks.is_some();
        let keeps = run.has_watchdog
            || cluster.engine(at).is_some_and(|it| is_ruled_out(it.map()))
            || has_locks && !cluster.mix.has_fencing()
            || cluster.mix.older == Older::Node(at);
        let is_unclear = !keeps && has_locks && cluster.hosts[at].document().is_none();
        if keeps != run.keeps_timeouts.0 || is_unclear || members.is_none() && !keeps {
            run.keeps_timeouts = (keeps, now);
        }
        let ring = members.and_then(|it| Some((rings_of(cluster, at).next_back()?, it)));
        if ring.map(|it| it.0) != run.ring.as_ref().map(|it| it.0) {
            run.ring = ring.map(|(id, members)| (id, members.clone(), now));
        }
    }
}

impl super::Rules for DeathReport {
    fn on_event(&mut self, cluster: &mut Cluster, at: usize, event: &Event) {
        match event {
            Event::EngineDied(sent) => self.on_death(cluster, at, sent),
            Event::AcceptsReport(dead, ring) => self.on_acceptance(cluster, at, *dead, *ring),
            Event::Reset(_) => _ = self.runs.remove(&at),
            _ => {}
        }
    }

    fn on_round(&mut self, cluster: &mut Cluster, round: &Round<'_>) {
        let now = cluster.now();
        for at in cluster.all() {
            match cluster.engine(at) {
                Some(_) => self.follow_run(
                    cluster,
                    at,
                    round.facts.rings.iter().find(|it| it.contains(&at)),
                ),
                None => _ = self.runs.remove(&at),
            }
        }
        self.doomed.retain(|it| {
            let stays = |at: &usize| rings_of(cluster, *at).next_back() == Some(it.ring);
            it.survivors.iter().any(stays) && is_undisturbed(cluster, &it.survivors, it.dead)
        });
        cluster.found.applies(MAY, false);
        cluster.found.applies(MUST, !self.doomed.is_empty());
        if let Some(Doomed { dead, .. }) = self.doomed.iter().find(|it| now > it.due) {
            let what = format!("the ring keeps n{} although its report has arrived", dead + 1);
            cluster.found.report(MUST, what);
        }
    }
}
