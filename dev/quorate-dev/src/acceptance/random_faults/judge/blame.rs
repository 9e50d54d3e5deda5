//! Which nodes the faults so far have given the cluster a reason to act against.
//!
//! A cluster may react to a fault long after it has ended, so the present facts cannot decide this.

use std::collections::BTreeMap;

use super::super::facts::{Event, Facts};
use super::super::plan::{Cut, Daemon, Nodes, Step};

#[derive(Default)]
pub(super) struct Blame {
    /// Hosts that had a fault of their own in this round.
    faulty: Nodes,
    /// Nodes that may rightly have lost quorum. A node leaves this set when it has won.
    at_risk: Nodes,
    /// Nodes that were fenced and have not rejoined, each with the nodes that survived it.
    fenced: BTreeMap<usize, Nodes>,
    /// Nodes that may have missed a quorate ring or a change. The witness may refuse them its vote.
    outdated: Nodes,
}

impl Blame {
    /// The nodes that must keep their power and their services.
    pub(super) fn healthy(&self, facts: &Facts) -> Nodes {
        &(&facts.layout.nodes() - &self.faulty) - &self.at_risk
    }

    pub(super) fn has_survived(&self, survivor: usize, fenced: usize) -> bool {
        self.fenced.get(&fenced).is_some_and(|survivors| survivors.contains(&survivor))
    }

    pub(super) fn outdated(&self) -> &Nodes {
        &self.outdated
    }

    pub(super) fn handle_event(&mut self, facts: &Facts, event: &Event) {
        match event {
            Event::Step(step) => self.handle_step(facts, step),
            Event::Fenced { by, target } => {
                self.fenced.insert(*target, facts.members(*by));
                self.add_fault(*target);
            }
            Event::Settled => {
                for nodes in facts.partitions() {
                    if facts.is_quorate_ring(&nodes) && self.has_no_rival(facts, &nodes) {
                        self.at_risk = &self.at_risk - &nodes;
                    }
                }
            }
            _ => {}
        }
    }

    fn handle_step(&mut self, facts: &Facts, step: &Step) {
        // The others in its ring may store a change that it misses.
        if let Step::PowerCut(n)
        | Step::Reboot(n)
        | Step::Hang(n)
        | Step::Kill(n, Daemon::Engine | Daemon::Based) = step
            && facts.members(*n).len() > 1
        {
            self.outdated.insert(*n);
        }
        match step {
            // A short restart at either end of the witness's connection must change nothing.
            Step::Kill(_, Daemon::Member | Daemon::Witness) => {}
            Step::Cut(Cut::Pair(_, host)) if facts.layout.witness() == Some(*host) => {}
            Step::Cut(Cut::Pair(a, b)) => self.at_risk.extend([a, b]),
            Step::Cut(Cut::Split(side)) => self.at_risk.extend(side),
            Step::Cut(Cut::NoSending(n) | Cut::NoReceiving(n) | Cut::Loss(n, _))
            | Step::PowerCut(n)
            | Step::Reboot(n)
            | Step::Pause(n, _)
            | Step::Hang(n)
            | Step::Kill(n, _) => self.add_fault(*n),
            // The fencing of a node that returns may still be pending.
            Step::Heal => self.faulty.extend(&self.at_risk),
            Step::Boot(_)
            | Step::KillService(_)
            | Step::Change(..)
            | Step::Wait(_)
            | Step::Settle => {}
        }
    }

    fn add_fault(&mut self, host: usize) {
        self.faulty.insert(host);
        for survivors in self.fenced.values_mut() {
            survivors.remove(&host);
        }
    }

    pub(super) fn handle_facts(&mut self, facts: &Facts) {
        let (layout, fenced) = (facts.layout, self.fenced.keys().copied().collect());
        self.fenced.retain(|node, _| facts.members(*node).is_subset(&fenced));
        for ring in facts.rings.values().filter(|ring| facts.is_quorate_ring(&ring.members)) {
            self.outdated.extend(&layout.nodes() - &ring.members);
        }
        let healthy = self.healthy(facts);
        let must_win = layout.is_majority(&healthy) || self.has_no_rival(facts, &healthy);
        if !(must_win && layout.has_votes(&healthy, facts.reach_witness(&healthy))) {
            self.at_risk.extend(healthy);
        }
    }

    /// Whether all other nodes are off or fenced.
    fn has_no_rival(&self, facts: &Facts, nodes: &Nodes) -> bool {
        let is_out = |n| !facts.hosts.contains_key(n) || self.fenced.contains_key(n);
        (&facts.layout.nodes() - nodes).iter().all(is_out)
    }
}
