//! What the nodes can know about a node without Pacemaker, by what has happened in the world.

use std::collections::BTreeSet;

use super::cluster::{Cluster, Event};
use super::commands::{Setting, is_unmanaged};
use super::facts::{Nodes, configuration, has_joined, ring_of};
use super::faults::Fault;
use super::mix::SERVICE;

/// Whose probes the cluster must still have.
#[derive(Default)]
pub(super) struct Probes {
    /// The nodes that a calm ring had probed. Nothing has erased their history since.
    probed: Nodes,
    /// The nodes that have had a copy of that history in memory ever since.
    keepers: Nodes,
    /// A CIB without that history runs, and a change could make it the newest.
    has_rival: bool,
}

impl Probes {
    pub fn on_fault(&mut self, fault: &Fault) {
        match *fault {
            Fault::DaemonKilled(at, _) | Fault::DaemonAils(at, ..) => self.forget(at),
            Fault::Refresh => self.probed.clear(),
            Fault::Change if self.has_rival => self.probed.clear(),
            _ => {}
        }
    }

    pub fn on_event(&mut self, at: usize, event: &Event) {
        match *event {
            Event::Reset(_) | Event::PacemakerStarted | Event::KillsDaemon(_) => self.forget(at),
            Event::ReportsFenced(target) => _ = self.probed.remove(&target),
            Event::JobActs => self.probed.clear(),
            Event::SettingChanged if self.has_rival => self.probed.clear(),
            _ => {}
        }
    }

    fn forget(&mut self, at: usize) {
        self.probed.remove(&at);
        self.keepers.remove(&at);
    }

    pub fn on_calm(&mut self, cluster: &Cluster, ring: &Nodes) {
        if self.keepers.is_disjoint(ring) {
            self.probed.clear();
        }
        self.keepers = ring.iter().copied().filter(|at| has_joined(cluster, *at)).collect();
        self.probed.extend(&self.keepers);
    }

    pub fn follow(&mut self, cluster: &Cluster) {
        let has_cib = |at: &usize| cluster.hosts[*at].document().is_some();
        self.keepers.retain(has_cib);
        let rings = Vec::from_iter(self.keepers.iter().flat_map(|at| ring_of(cluster, *at)));
        self.keepers.extend(rings.into_iter().filter(|at| has_joined(cluster, *at)));
        self.has_rival = cluster.all().any(|at| has_cib(&at) && !self.keepers.contains(&at));
    }

    pub fn are_known_to(&self, nodes: &Nodes, at: usize) -> bool {
        self.probed.contains(&at) && !self.keepers.is_disjoint(nodes)
    }
}

/// Who cannot rule out that another node was stopped next to running resources, so that its sbd
/// does not reset it.
#[derive(Default)]
pub(super) struct Doubts {
    /// Each with the node that is in doubt.
    holders: BTreeSet<(usize, usize)>,
    /// The nodes whose daemons have started, and have not joined yet.
    started: Nodes,
}

/// Whether the CIB of `holder` has this node in maintenance.
pub(super) fn knows_maintenance(cluster: &Cluster, holder: usize, at: usize) -> bool {
    let cib = configuration(cluster, holder);
    Setting::Maintenance.is_on(cib) || Setting::NodeMaintenance(at).is_on(cib)
}

impl Doubts {
    pub fn on_fault(&mut self, fault: &Fault) {
        if let Fault::DaemonKilled(at, _) = *fault {
            self.started.insert(at);
        }
    }

    pub fn on_event(&mut self, at: usize, event: &Event) {
        match *event {
            Event::PacemakerStarted | Event::KillsDaemon(_) => _ = self.started.insert(at),
            Event::ReportsFenced(target) => _ = self.holders.remove(&(at, target)),
            _ => {}
        }
    }

    pub fn follow(&mut self, cluster: &Cluster) {
        let nodes = if cluster.mix.has_sbd() { cluster.mix.nodes } else { 0 };
        for (holder, at) in (0..nodes).flat_map(|a| (0..nodes).map(move |b| (a, b))) {
            let may_have_missed = cluster.responds(holder)
                && (self.started.contains(&holder) || !cluster.is_quorate(holder))
                && knows_maintenance(cluster, holder, at);
            let has_left_first = cluster.machines[holder].has_stopped_cleanly
                && is_unmanaged(configuration(cluster, holder), SERVICE, at);
            let is_member = ring_of(cluster, holder).contains(&at);
            let is_warned = is_member
                && !cluster.hosts[holder].runs_fencer()
                && cluster.responds(at)
                && is_unmanaged(configuration(cluster, at), SERVICE, at);
            let are_together =
                is_member && [holder, at].into_iter().all(|it| has_joined(cluster, it));
            if are_together {
                self.holders.remove(&(holder, at));
            } else if holder != at && (may_have_missed || has_left_first || is_warned) {
                self.holders.insert((holder, at));
            }
        }
        self.started.retain(|at| !has_joined(cluster, *at));
    }

    /// The nodes pass their doubts on, so any holder counts.
    pub fn contains(&self, at: usize) -> bool {
        self.holders.iter().any(|it| it.1 == at)
    }
}
