//! Remembers when each node could have made the ring lose its token.

use std::collections::BTreeMap;
use std::time::Duration;

use base::Time;

use crate::whole::cluster::Cluster;
use crate::whole::facts::membership_time;
use crate::whole::faults::{Fault, Planned};
use crate::whole::mix::{millis, seconds};

const MEMORY: Duration = seconds(60);
/// The engine names a node that has had two outages of one kind in 30 s.
const NAMING_TIME: Duration = seconds(30);

/// A time in which a node was out of the reach of at least half of the others.
struct Outage {
    from: Time,
    until: Option<Time>,
    /// The node was partly reachable, so the token may have been lost any number of times.
    is_partial: bool,
}

#[derive(Default)]
pub(super) struct Outages {
    /// Oldest first.
    all: BTreeMap<usize, Vec<Outage>>,
    /// When each node was last in the reach of only some others, or lost packets.
    partly_reached: BTreeMap<usize, Time>,
    /// When a node last lost packets.
    lossy_at: Option<Time>,
    now: Time,
    token: Duration,
    /// The faults that surely have made the ring lose its token.
    stalls: Vec<Planned>,
}

/// The node that a fault takes away from all others.
pub(super) fn victim(fault: &Fault) -> Option<usize> {
    match fault {
        Fault::Pause(at) => Some(*at),
        Fault::Split { side, is_one_way: false } if side.len() == 1 => side.first().copied(),
        _ => None,
    }
}

/// Whether a fault ends before the others form a ring without its node.
pub(super) fn is_short(cluster: &Cluster, planned: &Planned) -> bool {
    let span = planned.until.since(planned.from);
    !planned.is_open_ended() && span <= millis(cluster.timeouts.token) * 18 / 10
}

/// `None` if a node is in reach, or else whether its outage is partial.
fn outage(cluster: &Cluster, at: usize) -> Option<bool> {
    let (network, others) = (&cluster.world.network, || cluster.all().filter(move |it| *it != at));
    let (sends, receives) =
        (|it: usize| !network.blocked[at][it], |it: usize| !network.blocked[it][at]);
    let cut = others().filter(|it| !sends(*it) || !receives(*it)).count();
    let is_lossy = network.sick.is_some_and(|it| it.node == at);
    let is_away = !cluster.machines[at].is_awake() || cluster.engine(at).is_none();
    let is_cut_off = cut > 0 && cut * 2 >= others().count();
    let is_partial = is_lossy || is_cut_off && others().any(|it| sends(it) || receives(it));
    (is_away || is_cut_off || is_lossy).then_some(is_partial)
}

impl Outages {
    pub fn on_fault(&mut self, cluster: &Cluster, planned: &Planned) {
        let is_long = planned.until.since(planned.from) >= millis(cluster.timeouts.token) * 11 / 10;
        if is_long && victim(&planned.fault).is_some() {
            self.stalls.push(planned.clone());
        }
    }

    pub fn forget_stalls(&mut self) {
        self.stalls.clear();
    }

    pub fn on_round(&mut self, cluster: &Cluster) {
        let now = cluster.now();
        (self.now, self.token) = (now, millis(cluster.timeouts.token));
        self.stalls.retain(|it| now.since(it.from) < NAMING_TIME);
        if cluster.world.network.sick.is_some() {
            self.lossy_at = Some(now);
        }
        for at in cluster.all() {
            let network = &cluster.world.network;
            let is_cut = |it: &usize| network.blocked[at][*it] || network.blocked[*it][at];
            if (1..cluster.hosts.len() - 1).contains(&cluster.all().filter(is_cut).count())
                || network.sick.is_some_and(|it| it.node == at)
            {
                self.partly_reached.insert(at, now);
            }
            // The time before the first start is not an outage.
            if cluster.engine(at).is_none() && !self.all.contains_key(&at) {
                continue;
            }
            let all = self.all.entry(at).or_default();
            all.retain(|it| now.since(it.until.unwrap_or(now)) < MEMORY + membership_time(cluster));
            let lasting = all.last_mut().filter(|it| it.until.is_none());
            let outage = outage(cluster, at);
            // The members notice the start and the end of an outage at different times.
            if lasting.is_some() != outage.is_some() {
                self.partly_reached.insert(at, now);
            }
            match (lasting, outage) {
                (Some(it), Some(is_partial)) => it.is_partial |= is_partial,
                (Some(it), None) => it.until = Some(now),
                (None, Some(is_partial)) => all.push(Outage { from: now, until: None, is_partial }),
                (None, None) => {}
            }
        }
    }

    /// Whether one member may still find a node unreachable although another one reaches it.
    pub fn is_partly_reached(&self, cluster: &Cluster, node: usize) -> bool {
        self.partly_reached
            .get(&node)
            .is_some_and(|at| self.now.since(*at) < membership_time(cluster))
    }

    /// Whether the members may still have measured a past loss of packets this long ago.
    pub fn was_loss_measured(&self, ago: Duration) -> bool {
        self.lossy_at.is_some_and(|at| self.now.since(at) < ago + NAMING_TIME)
    }

    pub fn is_any_lasting(&self) -> bool {
        self.all.values().filter_map(|it| it.last()).any(|it| it.until.is_none())
    }

    /// How often a node may have made the ring lose its token in the last minute. The token
    /// waits at a member for less than half of its timeout.
    pub fn count(&self, node: usize) -> u32 {
        let count = |it: &Outage| match it.is_partial {
            true => 2,
            false => u32::from(it.until.unwrap_or(self.now).since(it.from) >= self.token / 2),
        };
        self.all.get(&node).into_iter().flatten().map(count).sum()
    }

    /// Whether two faults of one kind surely have made the ring lose its token.
    pub fn has_named(&self, cluster: &Cluster, node: usize) -> bool {
        let ended = |it: &&Planned| victim(&it.fault) == Some(node) && it.until <= cluster.now();
        let stalls: Vec<_> = self.stalls.iter().filter(ended).collect();
        stalls
            .windows(2)
            .any(|it| it[0].fault == it[1].fault && it[1].from > it[0].until + seconds(1))
    }
}
