//! The rules for the wait for a watchdog, from `docs/fencing.md`.
//!
//! A lost node must count as fenced after twice its watchdog timeout. It may not earlier, and the
//! wait starts again when another node leaves or returns. By then, its sbd must have reset it.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::time::Duration;

use base::Time;

use super::{Round, Rules};
use crate::rule::{Behaviour, Rule};
use crate::stack::fenced::Attempt;
use crate::whole::cluster::{Cluster, Event};
use crate::whole::coverage::Exception;
use crate::whole::facts::{Nodes, has_joined, ring_of};
use crate::whole::mix::{Fencing, seconds};

const MUST: Rule = Rule::MustAct(Behaviour::WatchdogWait);
const MAY: Rule = Rule::MayAct(Behaviour::WatchdogWait);

const NOT_RESET: Exception =
    Exception { rule: MUST, when: "the target may have stopped Pacemaker, or its sbd has a flaw" };
const UNSTEADY: Exception =
    Exception { rule: MUST, when: "the ring changes, or a member's Pacemaker does not respond" };

/// For the query before the wait, and the rounds of the judge.
const SLACK: Duration = seconds(2);

/// A node has joined or left the ring of another.
#[derive(Clone, Copy)]
struct Change {
    node: usize,
    has_left: bool,
    /// It happened after this time.
    after: Time,
    /// From this time on, the fencer has surely received it.
    known: Option<Time>,
}

/// What one node has been through.
#[derive(Default)]
struct History {
    /// Its last working ring, and when it last had that.
    ring: (Nodes, Time),
    changes: Vec<Change>,
    /// When each node last was in its ring.
    met: BTreeMap<usize, Time>,
    /// When its ring last changed, or had a member that could not answer a query.
    unsteady: Time,
    reset: Option<Time>,
    /// Its fencer may have announced a flaw of its sbd.
    is_unreliable: bool,
}

#[derive(Default)]
pub(super) struct WatchdogWait {
    nodes: BTreeMap<usize, History>,
}

/// Twice the watchdog timeout, which must cover the detection and 3 s. With a witness, it must cover
/// the detection, the wait for the witness, and 2 s.
fn least_wait(cluster: &Cluster, by: usize, target: usize) -> Duration {
    let token = cluster.engine(by).and_then(|it| it.map().get_u32("totem.token")).unwrap_or(0);
    let witness = cluster.engine(by).and_then(|it| it.map().get("quorum.device.model"));
    let least_s = match witness {
        Some(_) => (token * 11 / 5 + (token * 4).max(6000)).div_ceil(1000) + 2,
        None => (token * 11 / 5).div_ceil(1000) + 3,
    };
    seconds(cluster.setups[target].watchdog_s.unwrap_or(0).max(least_s) * 2)
}

impl Rules for WatchdogWait {
    fn on_event(&mut self, cluster: &mut Cluster, at: usize, event: &Event) {
        match event {
            Event::Reset(_) => self.nodes.entry(at).or_default().reset = Some(cluster.now()),
            Event::ReportsFenced(_) => self.check_results(cluster),
            _ => {}
        }
    }

    fn on_round(&mut self, cluster: &mut Cluster, round: &Round<'_>) {
        let mut is_waiting = false;
        let mut is_owed = false;
        if cluster.mix.fencing == Fencing::Watchdog {
            cluster.all().for_each(|at| self.follow(cluster, round, at));
            self.check_results(cluster);
            for by in cluster.all() {
                for attempt in cluster.hosts[by].fencing_attempts().to_vec() {
                    is_waiting = true;
                    is_owed |= self.check_delay(cluster, by, &attempt);
                }
            }
        }
        cluster.found.applies(MAY, is_waiting);
        cluster.found.applies(MUST, is_owed);
    }
}

impl WatchdogWait {
    fn follow(&mut self, cluster: &Cluster, round: &Round<'_>, at: usize) {
        let (now, own, machine) =
            (cluster.now(), self.nodes.entry(at).or_default(), &cluster.machines[at]);
        let ring = round.facts.rings.iter().find(|it| it.contains(&at));
        if cluster.responds(at) && now.since(own.unsteady) >= seconds(1) {
            own.changes.iter_mut().for_each(|it| it.known = it.known.or(Some(now)));
        }
        let is_steady = ring.is_some_and(|ring| {
            let answers =
                |it: &usize| cluster.responds(*it) || cluster.machines[*it].pacemakerd.is_none();
            *ring == own.ring.0 && ring.iter().all(answers)
        });
        own.unsteady = if is_steady { own.unsteady } else { now };
        if let Some(ring) = ring {
            let (before, after) = std::mem::replace(&mut own.ring, (ring.clone(), now));
            let changed = before.symmetric_difference(ring);
            own.changes.extend(changed.map(|&node| Change {
                node,
                has_left: !ring.contains(&node),
                after,
                known: None,
            }));
            own.met.extend(ring.iter().map(|it| (*it, now)));
        }
        let oldest = cluster.hosts[at].fencing_attempts().iter().map(|it| it.asked).min();
        own.changes.retain(|it| oldest.is_some_and(|asked| it.after > asked));
        let has_flaw = machine.has_stopped_cleanly
            || round.past.doubts.contains(at)
            || machine.pacemakerd.as_ref().is_some_and(|it| it.is_stopping())
            || machine.sbd.as_ref().is_some_and(|it| it.defect.is_some());
        let has_told_all =
            has_joined(cluster, at) && ring.is_some_and(|it| it.len() == cluster.mix.nodes);
        own.is_unreliable = has_flaw || own.is_unreliable && !has_told_all;
    }

    fn check_results(&mut self, cluster: &mut Cluster) {
        for by in cluster.all() {
            for (attempt, ended, is_good) in cluster.hosts[by].take_fencing_results() {
                if cluster.mix.fencing != Fencing::Watchdog {
                    continue;
                } else if is_good {
                    self.check_success(cluster, by, &attempt, ended);
                } else if self.must_succeed(cluster, by, &attempt) {
                    let what =
                        format!("n{} fails to fence the lost n{}", by + 1, attempt.target + 1);
                    cluster.found.report(MUST, what);
                }
            }
        }
    }

    fn check_success(&self, cluster: &mut Cluster, by: usize, attempt: &Attempt, ended: Time) {
        let (Some(own), Some(other)) = (self.nodes.get(&by), self.nodes.get(&attempt.target))
        else {
            return;
        };
        let (target, met) = (attempt.target, own.met.get(&attempt.target).copied());
        let others = own.changes.iter().filter(|it| it.node != target && it.after > attempt.asked);
        // While the target is a member, no other node can share a quorum with it alone.
        let restarts = others
            .skip_while(|it| !it.has_left)
            .filter(|it| it.known.is_some_and(|it| it <= ended) && met < Some(it.after));
        let began = restarts.map(|it| it.after).fold(attempt.asked, Time::max);
        let (waited, least) = (ended.since(began), least_wait(cluster, by, target));
        let what = format!("n{} counts n{} as fenced", by + 1, target + 1);
        if waited < least {
            cluster.found.report(MAY, format!("{what} after {waited:.1?} instead of {least:?}"));
        }
        let is_armed = cluster.machines[target].sbd.as_ref().is_some_and(|it| it.is_armed());
        if is_armed && other.reset < Some(attempt.asked) {
            cluster.found.report(MAY, format!("{what} before its sbd has reset it"));
        }
    }

    /// Whether the target has stayed lost since the request, and all members could answer that.
    fn must_succeed(&self, cluster: &mut Cluster, by: usize, attempt: &Attempt) -> bool {
        let (Some(own), Some(other)) = (self.nodes.get(&by), self.nodes.get(&attempt.target))
        else {
            return false;
        };
        let is_lost = own.met.get(&attempt.target).is_none_or(|at| *at < attempt.asked)
            && !ring_of(cluster, by).contains(&attempt.target);
        let was_steady = own.unsteady <= attempt.asked + SLACK
            && ring_of(cluster, by)
                .iter()
                .all(|at| cluster.hosts[*at].frozen_until < attempt.asked);
        is_lost
            && cluster.is_quorate(by)
            && !cluster.found.excuses(NOT_RESET, other.is_unreliable)
            && !cluster.found.excuses(UNSTEADY, !was_steady)
    }

    /// From when the wait must have run without a break. `None` if it need not succeed.
    fn owed_since(&self, cluster: &mut Cluster, by: usize, attempt: &Attempt) -> Option<Time> {
        let (own, other) = (self.nodes.get(&by)?, self.nodes.get(&attempt.target)?);
        let (now, host) = (cluster.now(), &cluster.hosts[by]);
        let since = attempt.asked.max(own.unsteady).max(host.fencers_changed()?);
        let is_lost = !own.ring.0.contains(&attempt.target);
        (is_lost
            && !cluster.found.excuses(NOT_RESET, other.is_unreliable)
            && !cluster.found.excuses(UNSTEADY, own.unsteady == now))
        .then_some(since)
    }

    /// Returns whether the rule applies.
    fn check_delay(&self, cluster: &mut Cluster, by: usize, attempt: &Attempt) -> bool {
        let Some(since) = self.owed_since(cluster, by, attempt) else { return false };
        let limit = seconds(cluster.timeouts.watchdog_s * 2) + SLACK;
        if cluster.now().since(since) > limit {
            let (by, target) = (by + 1, attempt.target + 1);
            cluster
                .found
                .report(MUST, format!("n{by} waits more than {limit:?} for the lost n{target}"));
        }
        true
    }
}
