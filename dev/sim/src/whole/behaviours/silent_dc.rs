//! The rules for the removal of a silent DC.
//!
//! Source: `docs/sick-nodes.md`, "What the engine does by itself".

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::time::Duration;

use base::Time;
use cib::CibVersion;
use pacemaker::controld::fsm::State;
use pacemaker::pacemakerd::Daemon;

use super::Round;
use crate::rule::{Behaviour, Rule};
use crate::whole::cluster::{Cluster, Event};
use crate::whole::commands::Setting;
use crate::whole::coverage::Exception;
use crate::whole::facts::{
    Claim, Nodes, claim, has_joined, reaches_witness, ring_of, surely_keep_quorum,
};
use crate::whole::mix::{millis, seconds};

const MUST: Rule = Rule::MustAct(Behaviour::SilentDc);
const MAY: Rule = Rule::MayAct(Behaviour::SilentDc);

const SILENCE_MIN: Duration = seconds(60);
/// From a change of the CIB to the end of the DC's engine: 70 s, and the delays of the messages.
const REMOVAL_MAX: Duration = seconds(75);
/// A controller that continues has answered after so many rounds in a working ring.
const ROUNDS_TO_ANSWER: u32 = 4;

const ELECTION: Exception =
    Exception { rule: MUST, when: "an election begins while the DC is silent" };

/// A controller that does not run.
struct Silence {
    since: Time,
    was_dc: bool,
    rounds_awake: u32,
}

/// A member of the ring of a silent DC.
struct Watcher {
    dc: usize,
    version: CibVersion,
    /// The members on which a controller ran.
    peers: Nodes,
    changed: Option<Time>,
}

#[derive(Default)]
pub(super) struct SilentDc {
    dcs: Nodes,
    silences: BTreeMap<usize, Silence>,
    watchers: BTreeMap<usize, Watcher>,
    /// The nodes whose CIB had `maintenance-mode` in the last round with a silent controller.
    in_maintenance: Nodes,
    /// When each node last reached the witness.
    reached: BTreeMap<usize, Time>,
}

fn is_silent(cluster: &Cluster, at: usize) -> bool {
    let host = &cluster.hosts[at];
    host.frozen_until > cluster.now() || host.hangs(Daemon::Controld)
}

fn is_in_maintenance(cluster: &Cluster, at: usize) -> bool {
    cluster.hosts[at].document().is_some_and(|cib| Setting::Maintenance.is_on(cib))
}

/// The other members of the ring of `at`.
fn without(cluster: &Cluster, at: usize, dc: usize) -> Nodes {
    ring_of(cluster, at).into_iter().filter(|it| *it != dc).collect()
}

impl SilentDc {
    /// A client notices the loss of the witness only after its timeout.
    fn may_keep_quorum(&self, cluster: &Cluster, others: &Nodes) -> bool {
        let limit = millis(cluster.timeouts.witness) * 2;
        let has_vote = |at| self.reached.get(at).is_some_and(|it| cluster.now().since(*it) < limit);
        match claim(cluster, others) {
            Claim::Quorum | Claim::Unknown => true,
            Claim::Perhaps => !cluster.mix.has_witness() || others.iter().any(has_vote),
            Claim::None => false,
        }
    }

    fn objection(&self, cluster: &Cluster, at: usize, dc: usize) -> Option<String> {
        let silence = self.silences.get(&dc).map(|it| cluster.now().since(it.since));
        if silence < Some(SILENCE_MIN) {
            Some(format!("which has been silent for {} s", silence.unwrap_or_default().as_secs()))
        } else if !cluster.mix.has_fencing() {
            Some("although fencing is off".into())
        } else if self.in_maintenance.contains(&at) && is_in_maintenance(cluster, at) {
            Some("although the cluster is in maintenance".into())
        } else if !self.may_keep_quorum(cluster, &without(cluster, at, dc)) {
            Some("whose vote the others need".into())
        } else {
            None
        }
    }

    fn follow_silence(&mut self, cluster: &Cluster, at: usize, is_in_ring: bool) {
        let now = cluster.now();
        if is_silent(cluster, at) {
            let new = Silence { since: now, was_dc: self.dcs.contains(&at), rounds_awake: 0 };
            let silence = self.silences.entry(at).or_insert(new);
            if std::mem::take(&mut silence.rounds_awake) > 0 {
                silence.was_dc = self.dcs.contains(&at);
            }
            return;
        }
        if let Some(silence) = self.silences.get_mut(&at) {
            silence.rounds_awake += u32::from(is_in_ring || silence.rounds_awake == 0);
            if silence.rounds_awake > ROUNDS_TO_ANSWER {
                self.silences.remove(&at);
            }
        }
        match cluster.hosts[at].is_dc() {
            true => self.dcs.insert(at),
            false => self.dcs.remove(&at),
        };
    }

    /// The silent DC that a member must remove, if the CIB changes or a node is lost.
    fn culprit(&self, cluster: &Cluster, at: usize, ring: &Nodes) -> Option<usize> {
        let is_culprit = |dc: &usize| {
            self.silences.get(dc).is_some_and(|it| it.was_dc && it.rounds_awake == 0)
                && surely_keep_quorum(cluster, &without(cluster, at, *dc))
        };
        let can_act = cluster.mix.has_fencing()
            && cluster.is_quorate(at)
            && !cluster.hangs(at)
            && !self.in_maintenance.contains(&at)
            // The others have elected or met another DC.
            && !ring.iter().any(|it| cluster.hosts[*it].is_dc() && !is_silent(cluster, *it));
        ring.iter().copied().find(is_culprit).filter(|_| can_act)
    }

    fn check_member(&mut self, cluster: &mut Cluster, at: usize, ring: Option<&Nodes>) {
        let (now, host, before) = (cluster.now(), &cluster.hosts[at], self.watchers.remove(&at));
        let Some(ring) = ring else {
            return self.watchers.extend(before.map(|it| (at, Watcher { changed: None, ..it })));
        };
        let Some(dc) = self.culprit(cluster, at, ring) else { return };
        let Some((cib, controller)) = host.document().zip(host.controller()) else { return };
        let (version, before) = (CibVersion::of(cib), before.filter(|it| it.dc == dc));
        if controller.state() != State::NotDc {
            cluster.found.excuses(ELECTION, before.is_some());
            return;
        }
        let has_changed = |it: &Watcher| it.version != version || !it.peers.is_subset(ring);
        let changed = before.and_then(|it| it.changed.or(has_changed(&it).then_some(now)));
        let peers = ring.iter().copied().filter(|it| has_joined(cluster, *it)).collect();
        self.watchers.insert(at, Watcher { dc, version, peers, changed });
        if cluster.found.applies(MUST, changed.is_some())
            && changed.is_some_and(|it| now.since(it) > REMOVAL_MAX)
        {
            let what = format!("n{} does not remove the silent DC n{}", at + 1, dc + 1);
            cluster.found.report(MUST, what);
        }
    }
}

impl super::Rules for SilentDc {
    fn on_event(&mut self, cluster: &mut Cluster, at: usize, event: &Event) {
        if let Event::RemovesDc(dc) = *event
            && let Some(why) = self.objection(cluster, at, dc)
        {
            cluster.found.report(MAY, format!("n{} removes the DC n{}, {why}", at + 1, dc + 1));
        }
    }

    fn on_round(&mut self, cluster: &mut Cluster, round: &Round<'_>) {
        let ring = |at: usize| round.facts.rings.iter().find(|it| it.contains(&at));
        for at in cluster.all() {
            self.reached.extend(reaches_witness(cluster, at).then_some((at, cluster.now())));
            self.follow_silence(cluster, at, ring(at).is_some());
        }
        cluster.found.applies(MAY, self.silences.values().any(|it| it.was_dc));
        cluster.found.applies(MUST, false);
        cluster.found.excuses(ELECTION, false);
        if self.silences.is_empty() {
            return self.watchers.clear();
        }
        self.in_maintenance = cluster.all().filter(|at| is_in_maintenance(cluster, *at)).collect();
        cluster.all().for_each(|at| self.check_member(cluster, at, ring(at)));
    }
}
