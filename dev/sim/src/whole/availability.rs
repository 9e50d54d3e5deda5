//! The rules that a service runs if it can, also during a fault, and that the status says so if it
//! does not.

use std::collections::BTreeMap;
use std::time::Duration;

use base::Time;

use super::cluster::Cluster;
use super::commands::is_unmanaged;
use super::coverage::Rare;
use super::delays::{limit, recovery_time};
use super::entitlement::Entitlement;
use super::facts::{Claim, Facts, Nodes, claim, configuration, membership_time, names};
use super::goals::{Goal, Need};
use super::mix::seconds;
use super::obstacles::{obstacles, obstacles_at, places};
use super::past::Past;
use super::status_rules::StatusRules;
use crate::rule::Rule;

/// After the deadline, the rules about the status need this long to fail.
pub(super) const STATUS_TIME: Duration = seconds(22);

pub(super) struct Availability {
    entitlement: Entitlement,
    goals: Vec<Goal>,
    /// Since when each goal has been missed although nothing prevents it.
    owed_since: BTreeMap<Goal, Time>,
    /// When each goal was last met on any node, or was about to be.
    met_at: BTreeMap<Goal, Time>,
    /// Whether `ServiceDown` is in force: the deadline has passed, and nothing prevents some goal.
    pub is_due: bool,
    status: StatusRules,
}

/// The sets of nodes of which one must provide the services.
enum Providers {
    /// Each has quorum or a right to it.
    Partitions(Vec<Nodes>),
    /// The network has no clear partitions. Each of these majorities could form a ring.
    AnyOf(Vec<Nodes>),
}

impl Availability {
    pub fn new(goals: Vec<Goal>) -> Availability {
        Availability {
            entitlement: Entitlement::default(),
            goals,
            owed_since: BTreeMap::new(),
            met_at: BTreeMap::new(),
            is_due: false,
            status: StatusRules::default(),
        }
    }

    /// Whether a service is down although it could run.
    pub fn owes(&self) -> bool {
        !self.owed_since.is_empty()
    }

    pub fn owes_goal(&self, goal: Goal) -> bool {
        self.owed_since.contains_key(&goal)
    }

    pub fn expects_service(&self, cluster: &Cluster, facts: &Facts, past: &Past) -> bool {
        let providers = self.providers(cluster, facts);
        self.goals.iter().any(|goal| able(cluster, facts, past, &providers, *goal).is_some())
    }

    pub fn deserves_quorum(&self, cluster: &Cluster, nodes: &Nodes) -> bool {
        self.entitlement.deserves_quorum(cluster, nodes)
    }

    fn providers(&self, cluster: &Cluster, facts: &Facts) -> Providers {
        let mut all: Vec<Nodes> = facts.quorate_rings(cluster).cloned().collect();
        let has_lost = |nodes: &Nodes| {
            claim(cluster, nodes) != Claim::Quorum && all.iter().any(|it| it.is_disjoint(nodes))
        };
        let deserving = facts
            .partitions
            .iter()
            .filter(|it| !all.contains(it) && self.deserves_quorum(cluster, it) && !has_lost(it));
        all.extend(deserving.cloned().collect::<Vec<_>>());
        match all.is_empty() {
            true => Providers::AnyOf(facts.majorities(cluster)),
            false => Providers::Partitions(all),
        }
    }

    /// The faults have been as they are since `from`.
    pub fn check(&mut self, cluster: &mut Cluster, facts: &Facts, past: &Past, from: Time) {
        self.entitlement.on_round(cluster, facts);
        let (now, providers) = (cluster.now(), self.providers(cluster, facts));
        let (Providers::Partitions(sets) | Providers::AnyOf(sets)) = &providers;
        let awake: Nodes = cluster.all().filter(|at| cluster.machines[*at].is_awake()).collect();
        let is_late = now.since(from) > recovery_time(cluster);
        self.is_due = false;
        for goal in self.goals.clone() {
            let is_met = sets.iter().any(|it| goal.is_met(cluster, it));
            let able = (!is_met || is_late && !self.is_due)
                .then(|| able(cluster, facts, past, &providers, goal))
                .flatten();
            self.is_due |= is_late && able.is_some();
            let debtor = able.filter(|_| !is_met);
            if let Some(nodes) = debtor {
                let since = from.max(*self.owed_since.entry(goal).or_insert(now));
                check_recovery(cluster, facts, past, goal, nodes, since);
            } else {
                self.owed_since.remove(&goal);
            }
            if debtor.is_some() || goal.is_met(cluster, &awake) {
                self.met_at.insert(goal, now);
            }
            let since = self.met_at.get(&goal).map_or(from, |at| from.max(*at));
            if now.since(since) > recovery_time(cluster) {
                for obstacle in sets
                    .iter()
                    .flat_map(|it| obstacles(cluster, past, it, goal))
                    .collect::<Vec<_>>()
                {
                    obstacle
                        .exception()
                        .into_iter()
                        .for_each(|it| _ = cluster.found.excuses(it, true));
                }
                if !matches!(goal, Goal::Instance(_)) {
                    self.status.check(cluster, goal.id(), &|cluster, at| {
                        obstacles_at(cluster, past, at, goal)
                    });
                }
            }
            count_sick_host(cluster, past, goal);
        }
        cluster.found.applies(Rule::ServiceDown, self.is_due);
        let has_excluded = cluster.found.applies(Rule::ExclusionHarms, !facts.excluded.is_empty());
        let lacks_excluded = |ring: &Nodes| {
            ring.is_disjoint(&facts.excluded) && ring.iter().all(|at| !cluster.is_quorate(*at))
        };
        let is_needed = has_excluded && facts.rings.iter().any(lacks_excluded);
        cluster.found.reach(Rare::ExcludedNeeded, is_needed);
        self.status.on_round(cluster, facts, &self.goals, from);
    }

    /// Call it in each round in which a ring is calm.
    pub fn check_colocations(&self, cluster: &mut Cluster, past: &Past, ring: &Nodes) {
        for goal in &self.goals {
            let Goal::Runs(id, Some(Need::With(leader))) = *goal else { continue };
            let leader = Goal::of(leader);
            let is_blocked = |it: Goal| {
                obstacles(cluster, past, ring, it).iter().any(|it| !it.is_about_one_place())
            };
            let stray = ring
                .iter()
                .find(|at| goal.is_met_on(cluster, **at) && !leader.is_met_on(cluster, **at));
            let stray = stray.filter(|_| !is_blocked(leader));
            cluster.found.applies(Rule::ColocationBroken, true);
            if let Some(at) = stray {
                let what = format!("{id} runs on n{} without {leader}", at + 1);
                cluster.found.lasts(Rule::ColocationBroken, Time::ZERO, seconds(15), what);
            }
        }
    }
}

/// A provider in which nothing prevents the goal.
fn able<'a>(
    cluster: &Cluster,
    facts: &Facts,
    past: &Past,
    providers: &'a Providers,
    goal: Goal,
) -> Option<&'a Nodes> {
    let is_able = |nodes: &&Nodes| obstacles(cluster, past, nodes, goal).is_empty();
    match (providers, goal) {
        // One instance is not a service, so an exclusion may stop it.
        (Providers::Partitions(sets), Goal::Instance(at)) => sets
            .iter()
            .filter(is_able)
            .find(|it| facts.rings.contains(it) && !facts.excluded.contains(&at)),
        (Providers::AnyOf(_), Goal::Instance(_)) => None,
        (Providers::Partitions(sets), _) => sets.iter().find(is_able),
        (Providers::AnyOf(sets), _) => sets.first().filter(|_| sets.iter().all(|it| is_able(&it))),
    }
}

fn check_recovery(
    cluster: &mut Cluster,
    facts: &Facts,
    past: &Past,
    goal: Goal,
    nodes: &Nodes,
    since: Time,
) {
    let what = format!("{goal} is down although {} could run it", names(nodes));
    let is_only_excluded = !nodes.is_disjoint(&facts.excluded)
        && nodes.len() == cluster.mix.nodes
        && cluster.hosts.iter().all(|it| !it.is_fencing() && it.running.crashed().is_empty());
    if is_only_excluded {
        let plain = membership_time(cluster) + seconds(10);
        let what = format!("{what} without the exclusion of {}", names(&facts.excluded));
        let most = plain + past.delays(cluster, nodes, Some(goal)).map(|it| it.1).sum();
        cluster.found.lasts(Rule::ExclusionHarms, since, most, what);
    }
    let waited = cluster.now().since(since);
    let most = limit(cluster, past, Rule::ServiceDown, nodes, Some(goal), waited);
    if waited > most {
        let what = format!("for more than {} s, {what}", most.as_secs());
        cluster.found.report(Rule::ServiceDown, what);
    }
}

fn count_sick_host(cluster: &mut Cluster, past: &Past, goal: Goal) {
    let is_sick = |at: &usize| {
        goal.is_met_on(cluster, *at)
            && cluster
                .verdicts(*at)
                .iter()
                .any(|it| it.place.node as usize == at + 1 && it.stalls >= 2)
    };
    let is_service = cluster.mix.may_exclude() && matches!(goal, Goal::Runs(..));
    if let Some(at) = cluster.all().find(is_sick).filter(|_| is_service) {
        let is_only = places(cluster, past, &cluster.all().collect(), goal) == Nodes::from([at]);
        let is_unmanaged = is_unmanaged(configuration(cluster, at), goal.id(), at);
        cluster.found.reach(Rare::SickOnlyNode, is_only);
        cluster.found.reach(Rare::SickInMaintenance, is_unmanaged);
    }
}
