//! What the conversions of addresses, checks, scripts and priorities share.

use std::collections::{BTreeMap, BTreeSet};

use super::Host;
use super::grammar::{Include, Statement};
use super::instance::Instance;
use crate::draft::Draft;
use crate::ledger::Ledger;
use crate::model::{Primitive, Score, Settings};

/// What one node's file says about a service.
pub(super) struct Side<'a> {
    pub host: usize,
    /// Never empty.
    pub instances: Vec<&'a Instance<'a>>,
    pub sync: Option<&'a Statement>,
}

impl<'a> Side<'a> {
    /// The instance that gives the node its priority: a service has only one.
    pub(super) fn lead(&self) -> &'a Instance<'a> {
        self.instances[0]
    }
}

/// What the conversions of all services share.
pub(super) struct Context<'a> {
    pub draft: &'a mut Draft,
    pub hosts: &'a [Host],
    pub include: Include<'a>,
    /// The addresses, and the destinations of routes, that have a resource.
    pub addresses: BTreeSet<String>,
    pub destinations: BTreeSet<String>,
    /// For each cloned resource, the nodes whose files need it.
    pub clones: BTreeMap<String, Vec<usize>>,
}

impl Context<'_> {
    pub(super) fn ledger(&mut self) -> &mut Ledger {
        &mut self.draft.ledger
    }

    /// Lets the clone of a resource run on a node.
    pub(super) fn needs_clone(&mut self, id: &str, host: usize) {
        self.clones.entry(id.to_owned()).or_default().push(host);
    }

    pub(super) fn clone_of(&self, id: &str) -> String {
        let mut clones = self.draft.cluster.resources.clones.iter();
        clones.find(|clone| clone.members == [id]).map_or(id, |clone| &clone.id).to_owned()
    }

    /// Keeps a resource away from the nodes with a file, except for `allowed`.
    pub(super) fn limit(&mut self, id: &str, allowed: &[usize]) {
        for (_, host) in self.hosts.iter().enumerate().filter(|(at, _)| !allowed.contains(at)) {
            let name = format!("{id}-not-on-{}", host.name);
            self.draft.cluster.add_location(&name, id, Score::Never, &host.name);
        }
    }

    /// A resource with these parameters on these nodes. A node whose file was not given gets those
    /// of the first node.
    pub(super) fn for_each_node(&self, agent: &str, all: Vec<(usize, Settings)>) -> Primitive {
        let mut resource = Primitive::new(agent);
        let Some((_, first)) = all.first() else { return resource };
        let is_common = |one: &(String, String)| all.iter().all(|(_, own)| own.contains(one));
        resource.params = first.iter().filter(|one| is_common(one)).cloned().collect();
        let known = all.iter().map(|(host, own)| (&self.hosts[*host].name, own));
        let unknown = self.draft.cluster.nodes.iter().skip(self.hosts.len());
        for (node, own) in known.chain(unknown.map(|node| (&node.name, first))) {
            let own: Settings = own.iter().filter(|one| !is_common(one)).cloned().collect();
            if !own.is_empty() {
                resource.node_params.push((node.clone(), own));
            }
        }
        resource
    }
}
