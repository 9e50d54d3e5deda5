//! What is true of a cluster at one time, and what has happened to it.

use std::collections::{BTreeMap, BTreeSet};

use super::plan::{Cut, Daemon, Layout, Nodes, Service, Step};

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum State {
    Running,
    Paused,
    /// Only Pacemaker is paused.
    Hung,
}

/// The membership that a node's engine has logged last.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct Ring {
    pub members: Nodes,
    pub is_quorate: bool,
    /// Distinguishes it from a later one with the same members.
    pub serial: usize,
}

/// A process of a service.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Instance {
    pub service: Service,
    pub node: usize,
    pub pid: i32,
}

#[derive(Clone, PartialEq, Debug)]
pub(super) struct Facts {
    pub layout: Layout,
    /// The hosts that are on.
    pub hosts: BTreeMap<usize, State>,
    pub cuts: Vec<Cut>,
    pub rings: BTreeMap<usize, Ring>,
    pub instances: BTreeSet<Instance>,
}

#[derive(Clone, PartialEq, Debug)]
pub(super) enum Event {
    Step(Step),
    /// It comes with the facts from before the power cut.
    Fenced {
        by: usize,
        target: usize,
    },
    /// The status is that of a shell: 128 and more for a signal.
    Exited {
        host: usize,
        daemon: Daemon,
        status: i32,
    },
    Panicked {
        host: usize,
        line: String,
    },
    /// A node has acknowledged a new attribute. `ring` is the one in which the command began.
    Written {
        node: usize,
        name: String,
        ring: Ring,
    },
    /// The output of `quorate status`.
    Status {
        node: usize,
        text: String,
    },
    /// No duty is open, and the facts have stopped changing.
    Settled,
    /// The faults have ended.
    Repaired,
    /// The administrator's changes are taken back.
    Restored,
    /// Each node's CIB, if that node sees all nodes online and nothing left to do.
    Surveyed(Vec<Option<String>>),
}

impl Facts {
    /// All hosts are off.
    pub(super) fn new(layout: Layout) -> Facts {
        let (hosts, cuts, rings, instances) = Default::default();
        Facts { layout, hosts, cuts, rings, instances }
    }

    pub(super) fn is_running(&self, host: usize) -> bool {
        self.hosts.get(&host) == Some(&State::Running)
    }

    pub(super) fn running_nodes(&self) -> Nodes {
        self.layout.nodes().into_iter().filter(|n| self.is_running(*n)).collect()
    }

    pub(super) fn nodes_of(&self, service: Service) -> Nodes {
        self.instances.iter().filter(|it| it.service == service).map(|it| it.node).collect()
    }

    pub(super) fn members(&self, node: usize) -> Nodes {
        self.rings.get(&node).map_or_else(|| [node].into(), |ring| ring.members.clone())
    }

    pub(super) fn loss(&self, from: usize, to: usize) -> u8 {
        self.cuts.iter().map(|cut| cut.loss(self.layout, from, to)).max().unwrap_or(0)
    }

    fn all_reach(&self, nodes: &Nodes, host: usize) -> bool {
        nodes.iter().all(|n| self.loss(*n, host) == 0 && self.loss(host, *n) == 0)
    }

    pub(super) fn reach_witness(&self, nodes: &Nodes) -> bool {
        self.layout.witness().is_some_and(|it| self.is_running(it) && self.all_reach(nodes, it))
    }

    /// The largest sets of running nodes with faultless paths among them. They may overlap.
    pub(super) fn partitions(&self) -> Vec<Nodes> {
        let mut sets = vec![Nodes::new()];
        for node in self.running_nodes() {
            let joined = sets.iter().filter(|set| self.all_reach(set, node));
            let joined: Vec<Nodes> = joined.map(|set| set | &[node].into()).collect();
            sets.extend(joined);
        }
        let is_largest = |set: &&Nodes| sets.iter().all(|it| it == *set || !it.is_superset(set));
        sets.iter().filter(is_largest).cloned().collect()
    }

    /// Whether each of the nodes reports quorum in a ring of exactly these nodes.
    pub(super) fn is_quorate_ring(&self, nodes: &Nodes) -> bool {
        let agrees = |n| self.rings.get(n).is_some_and(|it| it.is_quorate && it.members == *nodes);
        !nodes.is_empty() && nodes.iter().all(agrees)
    }

    /// Whether the network rules quorum out for a node, whatever its engine reports. A ring may
    /// keep the vote of a witness that it no longer reaches.
    pub(super) fn is_cut_off(&self, node: usize) -> bool {
        let reaches = |host: &usize| {
            self.hosts.contains_key(host)
                && self.loss(node, *host).min(self.loss(*host, node)) < 100
        };
        let peers = self.layout.nodes().into_iter().filter(reaches).collect();
        !self.layout.has_votes(&peers, true)
    }
}
