//! What the clients of a cluster have reported, grouped by ring.

use std::collections::{BTreeMap, BTreeSet};

use crate::wire::{Heuristics, Revision, Ring};

pub(crate) type Nodes = BTreeSet<u32>;

/// What a client has reported.
#[derive(Clone, Debug, Default)]
pub(crate) struct Report {
    pub node: u32,
    pub configured: Nodes,
    pub ring: Ring,
    /// Empty before the first membership.
    pub members: Nodes,
    pub heuristics: Option<Heuristics>,
    pub keeps_active: bool,
    /// Whether its last vote was an ACK.
    pub had_vote: bool,
    pub is_forced: bool,
    pub revision: Option<Revision>,
}

/// The clients that report one ring.
#[derive(Debug)]
pub(crate) struct Partition<'a> {
    pub ring: Ring,
    pub members: &'a Nodes,
    pub configured: &'a Nodes,
    pub clients: Vec<&'a Report>,
}

impl<'a> Partition<'a> {
    pub fn all(reports: &'a [Report]) -> Vec<Partition<'a>> {
        let mut all = BTreeMap::new();
        for report @ Report { ring, members, configured, .. } in reports {
            let new = Partition { ring: *ring, members, configured, clients: Vec::new() };
            all.entry((ring, members)).or_insert(new).clients.push(report);
        }
        all.into_values().collect()
    }

    pub fn client(&self, node: u32) -> Option<&Report> {
        self.clients.iter().copied().find(|it| it.node == node)
    }

    pub fn size(&self) -> usize {
        self.members.intersection(self.configured).count()
    }

    pub fn is_majority(&self) -> bool {
        self.size() * 2 > self.configured.len()
    }

    /// Whether every configured node reports this ring.
    pub fn is_whole(&self) -> bool {
        self.configured.iter().all(|node| self.client(*node).is_some())
    }

    pub fn had_vote(&self) -> bool {
        self.clients.iter().any(|it| it.had_vote)
    }

    pub fn is_forced(&self) -> bool {
        self.clients.iter().any(|it| it.is_forced)
    }
}
