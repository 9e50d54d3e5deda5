//! The clients that wait for a change of an attribute.
//!
//! A private attribute is not in the CIB, so the CIB manager cannot notify a client of its changes.
//!
//! Source: `spec/pacemaker-ipc.md` §5.

use std::collections::{BTreeMap, BTreeSet};

/// The values of one attribute on all nodes, as pairs of a node and its value.
pub(super) type Values = Vec<(String, Option<String>)>;

struct Watched {
    /// What the clients have received.
    values: Values,
    clients: BTreeSet<u64>,
}

/// By the name of the attribute.
#[derive(Default)]
pub(super) struct Watchers(BTreeMap<String, Watched>);

impl Watchers {
    /// Lets a client wait for a change of `values`, instead of any other that it has waited for.
    /// Call [`take_outdated`](Self::take_outdated) first.
    pub fn add(&mut self, client: u64, name: &str, values: Values) {
        self.remove(client);
        let new = Watched { values, clients: BTreeSet::new() };
        self.0.entry(name.to_owned()).or_insert(new).clients.insert(client);
    }

    pub fn remove(&mut self, client: u64) {
        self.0.retain(|_, watched| {
            watched.clients.remove(&client);
            !watched.clients.is_empty()
        });
    }

    /// Removes and returns the clients whose attribute has changed, with its name. Each client thus
    /// gets one event for each query, so one that hangs cannot make events accumulate.
    pub fn take_outdated(&mut self, current: impl Fn(&str) -> Values) -> Vec<(u64, String)> {
        let changed = self.0.extract_if(.., |name, watched| current(name) != watched.values);
        let each = changed.flat_map(|(name, watched)| {
            watched.clients.into_iter().map(move |client| (client, name.clone()))
        });
        each.collect()
    }
}
