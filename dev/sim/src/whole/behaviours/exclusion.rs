//! The rules for the exclusion of a sick node. `outages` has its cause, and `obstacles` what
//! forbids it.
//!
//! Source: `docs/sick-nodes.md`, "Exclude a sick node".

mod obstacles;
mod outages;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::time::Duration;

use base::Time;
use health::State;

use self::obstacles::Obstacle;
use self::outages::Outages;
use super::Round;
use crate::rule::{Behaviour, Rule};
use crate::whole::cluster::{Cause, Cluster, Event};
use crate::whole::coverage::Exception;
use crate::whole::facts::ring_of;
use crate::whole::faults::{Fault, Planned};
use crate::whole::mix::{Older, seconds};

const MUST: Rule = Rule::MustAct(Behaviour::Exclusion);
const MAY: Rule = Rule::MayAct(Behaviour::Exclusion);

/// From the end of an outage until the node is empty and has left, with quick agents.
const LEAVE_MAX: Duration = seconds(15);
/// The manual's waits for the first return and for later ones, and 10 s for the merge.
const RETURN_FIRST: Duration = seconds(50);
const RETURN_MAX: Duration = seconds(620);

const NOT_ADMITTED: Exception =
    Exception { rule: MAY, when: "a needed node is not admitted while only some members reach it" };
const OTHER_FAULT: Exception =
    Exception { rule: MUST, when: "another fault or a job meets the outages of a sick node" };
const LOSS_MEASURED: Exception =
    Exception { rule: MUST, when: "a path is not yet clean for 30 s after it has lost packets" };
const OLDER: Exception = Exception { rule: MUST, when: "a sick node has an older one next to it" };
const MAY_BE_NEEDED: Exception = Exception {
    rule: MUST,
    when: "a sick node is promoted or connects a remote node, or a resource has a fail count",
};

#[derive(Default)]
pub(super) struct Exclusion {
    outages: Outages,
    was_calm: bool,
    /// The node whose outages are the only faults since the cluster was calm.
    only_sick: Option<usize>,
    /// The start of the time in which that node must leave.
    owed: Option<Time>,
    /// What forbids the exclusion of each node that has had an outage, and since when.
    obstacles: BTreeMap<usize, (Obstacle, Time)>,
    /// The nodes that are drained or kept out.
    taken: BTreeMap<usize, Taken>,
    /// How often each node has been taken.
    counts: BTreeMap<usize, u32>,
}

struct Taken {
    /// Since when it has been out of the ring, and no node or link has had a fault.
    clean_since: Time,
}

/// Whether a member drains a node, or keeps it out. Only one in a working ring is up to date.
fn is_taken(cluster: &Cluster, round: &Round<'_>, node: usize) -> bool {
    round.facts.rings.iter().flatten().filter(|at| **at != node).any(|at| {
        let suspect = cluster.world.nodes[*at].monitor.as_ref().and_then(|it| it.suspect());
        suspect.is_some_and(|it| it.0 as usize == node + 1)
            && cluster.verdicts(*at).iter().any(|it| {
                it.place.node as usize == node + 1
                    && matches!(it.state, State::Leaving | State::Excluded)
            })
    })
}

/// Whether a node has stopped Pacemaker, and is in no ring with another one.
fn has_left(cluster: &Cluster, node: usize) -> bool {
    cluster.machines[node].has_stopped_cleanly
        && cluster.all().all(|at| at == node || !ring_of(cluster, at).contains(&node))
}

impl Exclusion {
    fn check_may(&mut self, cluster: &mut Cluster, round: &Round<'_>, node: usize) {
        let (now, is_taken) = (cluster.now(), is_taken(cluster, round, node));
        let outages = self.outages.count(node);
        let is_watched = is_taken || outages > 0;
        cluster.found.applies(MAY, is_taken || is_watched && cluster.mix.may_exclude());
        let obstacle = is_watched.then(|| Obstacle::find(cluster, node)).flatten();
        let before = self.obstacles.remove(&node).filter(|it| Some(it.0) == obstacle);
        let obstacle = before.or(obstacle.map(|it| (it, now)));
        self.obstacles.extend(obstacle.map(|it| (node, it)));
        if !is_taken {
            // A ring that is forming again goes on with the exclusion.
            if round.facts.excluded.iter().all(|it| *it != node) {
                self.taken.remove(&node);
            }
            return;
        }
        if let Some((obstacle, since)) = obstacle
            && now.since(since) >= obstacle.reaction_time(cluster)
        {
            let is_outside =
                round.facts.rings.iter().all(|it| it.len() == 1 || !it.contains(&node));
            let is_unreachable = is_outside && self.outages.is_partly_reached(cluster, node);
            if !cluster.found.excuses(NOT_ADMITTED, is_unreachable) {
                cluster.found.report(MAY, format!("n{} is excluded although {obstacle}", node + 1));
            }
        }
        if let Entry::Vacant(entry) = self.taken.entry(node) {
            entry.insert(Taken { clean_since: now });
            *self.counts.entry(node).or_default() += 1;
            if outages < 2 {
                let what = format!("n{} is excluded after {outages} outages in a minute", node + 1);
                cluster.found.report(MAY, what);
            }
        }
    }

    fn check_return(&mut self, cluster: &mut Cluster) {
        let now = cluster.now();
        for (node, taken) in &mut self.taken {
            let limit = if self.counts[node] > 1 { RETURN_MAX } else { RETURN_FIRST };
            let is_clean = !self.outages.is_any_lasting()
                && !cluster.world.network.blocked[*node].contains(&true)
                && has_left(cluster, *node);
            if !cluster.found.applies(MUST, is_clean) {
                taken.clean_since = now;
            } else if now.since(taken.clean_since) > limit
                && !cluster.found.excuses(LOSS_MEASURED, self.outages.was_loss_measured(limit))
            {
                let what = format!("n{} does not return within {} s", node + 1, limit.as_secs());
                cluster.found.report(MUST, what);
            }
        }
    }

    fn check_leave(&mut self, cluster: &mut Cluster, round: &Round<'_>) {
        let (now, owed) = (cluster.now(), self.owed.take());
        let Some(node) = self.only_sick else { return };
        // An earlier outage has made the others fence the node, and a slow device still acts.
        let is_fenced =
            owed.is_none() && cluster.hosts.iter().any(|it| it.targets().contains(&node));
        if is_fenced || has_left(cluster, node) {
            self.only_sick = None;
            return;
        }
        let is_due = owed.is_some() || self.outages.has_named(cluster, node);
        if !is_due || self.obstacles.contains_key(&node) {
            return;
        }
        let has_other = round.active.iter().any(|it| is_other_fault(it, node));
        let (has_older, may_be_needed) = (
            cluster.mix.older != Older::None && cluster.mix.older != Older::Witness,
            obstacles::may_be_needed(cluster, node),
        );
        let found = &mut cluster.found;
        if found.excuses(OTHER_FAULT, has_other)
            || found.excuses(OLDER, has_older)
            || found.excuses(MAY_BE_NEEDED, may_be_needed)
        {
            self.only_sick = None;
            return;
        }
        let is_delayed = self.outages.is_any_lasting()
            || cluster.hosts.iter().any(|it| it.faulty_calls().next().is_some());
        let since = *self.owed.insert(owed.filter(|_| !is_delayed).unwrap_or(now));
        if cluster.found.applies(MUST, true) && now.since(since) > LEAVE_MAX {
            let what = format!("n{} stays although it has stalled the ring twice", node + 1);
            cluster.found.report(MUST, what);
        }
    }

    fn on_other_fault(&mut self, cluster: &mut Cluster) {
        cluster.found.excuses(OTHER_FAULT, self.owed.take().is_some());
        (self.only_sick, self.was_calm) = (None, false);
    }
}

fn is_other_fault(planned: &Planned, node: usize) -> bool {
    planned.may_harm && outages::victim(&planned.fault) != Some(node)
}

impl super::Rules for Exclusion {
    fn on_fault(&mut self, cluster: &mut Cluster, planned: &Planned) {
        let victim =
            outages::victim(&planned.fault).filter(|_| outages::is_short(cluster, planned));
        if self.was_calm && victim.is_some() {
            (self.only_sick, self.was_calm) = (victim, false);
            self.outages.forget_stalls();
        } else if planned.fault != Fault::Change && (victim.is_none() || victim != self.only_sick) {
            self.on_other_fault(cluster);
        }
        self.outages.on_fault(cluster, planned);
    }

    fn on_event(&mut self, cluster: &mut Cluster, at: usize, event: &Event) {
        match *event {
            Event::Reset(cause)
                if cause != Cause::Fault && self.only_sick == Some(at) && self.owed.is_some() =>
            {
                cluster.found.report(MUST, format!("n{} is reset instead of drained", at + 1));
            }
            Event::Reset(_)
            | Event::Booted
            | Event::PacemakerStarted
            | Event::JobActs
            | Event::VotesChanged => self.on_other_fault(cluster),
            _ => {}
        }
    }

    fn on_round(&mut self, cluster: &mut Cluster, round: &Round<'_>) {
        self.outages.on_round(cluster);
        cluster.all().for_each(|node| self.check_may(cluster, round, node));
        cluster.found.applies(MUST, false);
        self.check_return(cluster);
        self.check_leave(cluster, round);
        self.was_calm = round.calm.is_some_and(|it| it.len() == cluster.mix.nodes)
            && cluster.all().all(|at| cluster.responds(at) && self.outages.count(at) == 0);
    }
}
