//! The rule that a change is kept if it was acknowledged with quorum and without a warning.

use std::fmt;
use std::time::Duration;

use base::Time;
use pacemaker::controld::fsm::State;
use status::partition::configuration_version;
use xml::Element;

use super::cluster::Cluster;
use super::commands::Setting;
use super::coverage::{Exception, Rare};
use super::entitlement::version;
use super::facts::{Facts, Nodes, has_joined, names, ring_of};
use super::mix::{Fencing, NoQuorum, Votes, seconds};
use super::receipts::Version;
use crate::rule::Rule;
use crate::stack::admin::has_change;

const WARNED: Exception = Exception {
    rule: Rule::ChangeLost,
    when: "the command warned that another node may have a newer configuration",
};
/// The CIB manager answers before the disks have the change.
const UNSTORED: Exception = Exception {
    rule: Rule::ChangeLost,
    when: "its ring or Pacemaker failed before enough disks had it",
};
const DISPLACED: Exception = Exception {
    rule: Rule::ChangeLost,
    when: "despite the warning, an administrator changed a CIB with quorum that lacked it",
};
const FORKED: Exception = Exception {
    rule: Rule::ChangeLost,
    when: "the configuration lets two partitions go on, and the DC of the other one lacked it",
};

/// A member learns from the DC's next heartbeat that its CIB is current.
const NOTICE_TIME: Duration = seconds(6);

#[derive(Clone, PartialEq, Eq)]
enum Change {
    /// By its id.
    Constraint(String),
    Setting(Setting, bool),
}

impl Change {
    fn is_in(&self, cib: &Element) -> bool {
        match self {
            Change::Constraint(id) => has_change(cib, id),
            Change::Setting(setting, on) => setting.is_on(cib) == *on,
        }
    }
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Change::Constraint(id) => f.write_str(id),
            Change::Setting(setting, on) => write!(f, "change of {setting:?} to {on}"),
        }
    }
}

struct Promise {
    change: Change,
    /// An earlier configuration may have had the same value of a setting.
    version: Version,
    /// The ring that has acknowledged it, and the members that had it then, until it is stored.
    unstored: Option<(Nodes, Nodes)>,
    /// Why its loss would be allowed.
    excuse: Option<Exception>,
}

#[derive(Default)]
pub(super) struct Changes {
    /// The settings that a node's CIB does not show yet, each with that node and its process id.
    requested: Vec<(Change, usize, u32)>,
    promises: Vec<Promise>,
    /// Since when all nodes have been in one ring, and have joined.
    whole_since: Option<Time>,
}

/// Whether a command on a node with quorum prints a warning.
fn warns(cluster: &Cluster, at: usize) -> bool {
    cluster.hosts[at].controller().is_none_or(|it| it.may_have_outdated_cib())
}

impl Changes {
    pub fn on_acknowledged(&mut self, cluster: &mut Cluster, at: usize, client: u64) {
        self.accept(cluster, at, Change::Constraint(format!("change-{client}")));
    }

    /// Call it when the command is given. It replaces earlier changes of that setting.
    pub fn on_setting(&mut self, cluster: &mut Cluster, at: usize, setting: Setting, on: bool) {
        let is_other = |it: &Change| !matches!(it, Change::Setting(old, _) if *old == setting);
        self.promises.retain(|it| is_other(&it.change));
        let is_contested = self.requested.iter().any(|it| !is_other(&it.0));
        self.requested.retain(|it| is_other(&it.0));
        let (change, host) = (Change::Setting(setting, on), &cluster.hosts[at]);
        let is_new = host.document().is_some_and(|cib| !change.is_in(cib));
        // Jobs change these, too.
        let is_shared = cluster.has_jobs && matches!(setting, Setting::Standby(_) | Setting::Turn);
        if is_new && !is_contested && !is_shared {
            self.requested.push((change, at, host.next_pid));
        }
        self.note_fork(cluster, at);
    }

    /// A change of a CIB that lacks an earlier one leaves two configurations.
    fn note_fork(&mut self, cluster: &Cluster, at: usize) {
        let cib = cluster.hosts[at].document();
        if let Some(cib) = cib.filter(|_| cluster.is_quorate(at) && warns(cluster, at)) {
            let missed = self.promises.iter_mut().filter(|it| !it.change.is_in(cib));
            missed.for_each(|it| it.excuse_for_good(DISPLACED));
        }
    }

    fn accept(&mut self, cluster: &mut Cluster, at: usize, change: Change) {
        self.note_fork(cluster, at);
        if !cluster.is_quorate(at) {
            return;
        }
        let (ring, is_warned) = (ring_of(cluster, at), warns(cluster, at));
        if is_warned && self.whole_since.is_some_and(|it| cluster.now().since(it) > NOTICE_TIME) {
            let what = format!("n{} warns about a change although all nodes have joined", at + 1);
            cluster.found.report(Rule::StatusUntrue, what);
        }
        let holders = ring.iter().copied().filter(|it| cluster.hosts[*it].document().is_some());
        let unstored = Some((ring.clone(), holders.collect()));
        let (version, excuse) = (version(cluster, at), is_warned.then_some(WARNED));
        self.promises.push(Promise { change, version, unstored, excuse });
    }

    pub fn check(&mut self, cluster: &mut Cluster, facts: &Facts) {
        let nodes = cluster.mix.nodes;
        let is_whole = facts.quorate_rings(cluster).any(|it| it.len() == nodes)
            && (0..nodes).all(|at| has_joined(cluster, at));
        self.whole_since = is_whole.then(|| self.whole_since.unwrap_or(cluster.now()));
        for (change, at, pid) in std::mem::take(&mut self.requested) {
            match cluster.hosts[at].document().filter(|_| cluster.hosts[at].next_pid == pid) {
                Some(cib) if change.is_in(cib) => self.accept(cluster, at, change),
                Some(_) => self.requested.push((change, at, pid)),
                None => {}
            }
        }
        self.promises.iter_mut().for_each(|it| it.follow(cluster, facts));
        let is_in_force = self.promises.iter().any(|it| it.excuse.is_none());
        cluster.found.applies(Rule::ChangeLost, is_in_force);
        let is_idle = |at: &usize| {
            cluster.hosts[*at].controller().is_some_and(|it| it.state() == State::Idle)
        };
        let dc = (0..nodes).find(is_idle).filter(|_| is_whole);
        for mut promise in std::mem::take(&mut self.promises) {
            let change = &promise.change;
            let is_used = dc.and_then(|at| cluster.hosts[at].document()).map(|it| change.is_in(it));
            let is_live =
                cluster.hosts.iter().filter_map(|it| it.document()).any(|it| change.is_in(it));
            // The ring may not have delivered it to the DC yet. `CibsDiffer` limits that time.
            if is_live || dc.is_none() && cluster.hosts.iter().any(|it| change.is_in(&it.disk)) {
                // No other configuration is left.
                promise.excuse.take_if(|_| is_used == Some(true) && promise.unstored.is_none());
                self.promises.push(promise);
            } else if let Some(excuse) = promise.excuse {
                cluster.found.excuses(excuse, true);
            } else {
                cluster
                    .found
                    .report(Rule::ChangeLost, format!("the acknowledged {change} is gone"));
            }
        }
        [WARNED, UNSTORED, DISPLACED, FORKED]
            .into_iter()
            .for_each(|it| _ = cluster.found.excuses(it, false));
    }
}

impl Promise {
    /// Unlike [`UNSTORED`], this does not end when the disks have the change.
    fn excuse_for_good(&mut self, why: Exception) {
        self.excuse = self.excuse.filter(|it| *it != UNSTORED).or(Some(why));
    }

    fn follow(&mut self, cluster: &mut Cluster, facts: &Facts) {
        let (mix, change) = (cluster.mix, &self.change);
        let may_fork = mix.no_quorum == NoQuorum::Ignore
            || (mix.votes, mix.fencing) == (Votes::TwoNode, Fencing::None);
        let mut dcs = cluster.hosts.iter().filter(|it| it.is_dc()).filter_map(|it| it.document());
        if may_fork && dcs.any(|cib| !change.is_in(cib)) {
            self.excuse_for_good(FORKED);
        }
        let (change, Some((ring, holders))) = (&self.change, &self.unstored) else { return };
        let has_it =
            |disk: &Element| change.is_in(disk) && configuration_version(disk) >= self.version;
        // With `lms`, a majority does not suffice, because one node can go on without it.
        let copies = ring.iter().filter(|at| has_it(&cluster.hosts[**at].disk)).count();
        let is_enough = copies == ring.len() || mix.votes != Votes::Lms && copies * 2 > mix.nodes;
        let has_rival = cluster.all().any(|at| !ring.contains(&at) && cluster.is_quorate(at));
        let lasts = facts.quorate_rings(cluster).any(|it| it == ring);
        if lasts && is_enough && !has_rival {
            cluster.log(format_args!("{} has stored the {change}", names(ring)));
            cluster.found.reach(Rare::ChangeWithoutAll, ring.len() < mix.nodes);
            self.excuse.take_if(|it| *it == UNSTORED);
            self.unstored = None;
        } else if !lasts || holders.iter().any(|at| !cluster.responds(*at) || cluster.hangs(*at)) {
            self.excuse.get_or_insert(UNSTORED);
        }
    }
}

#[cfg(test)]
mod tests;
