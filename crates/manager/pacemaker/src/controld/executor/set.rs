//! The executors of one controller: one for the local node and one per remote node.

use std::collections::BTreeMap;

use base::{Now, Time};
use cib::digest::Escaping;

use super::connection::{self, Connection};
use super::{Executor, NodeRef, Output};

/// A remote node and the connection to it.
#[derive(Debug)]
pub struct Remote {
    pub connection: Connection,
    pub executor: Executor,
}

#[derive(Debug)]
pub struct ExecutorSet {
    pub local: Executor,
    /// By lower-case node name. The first operation of a node's connection resource, usually a
    /// probe, adds the entry.
    remote: BTreeMap<String, Remote>,
    last_call: i32,
}

impl ExecutorSet {
    /// `uuid` and `name` identify the local node.
    pub fn new(uuid: String, name: String) -> ExecutorSet {
        let local = Executor::new(NodeRef { uuid, host: name.clone(), name });
        ExecutorSet { local, remote: BTreeMap::new(), last_call: 0 }
    }

    /// How the current DC expects special characters to be escaped in operation digests.
    pub fn escaping(&self) -> Escaping {
        self.local.escaping
    }

    pub fn set_escaping(&mut self, escaping: Escaping) {
        self.all().for_each(|executor| executor.escaping = escaping);
    }

    pub fn remote(&self, name: &str) -> Option<&Remote> {
        self.remote.get(&name.to_ascii_lowercase())
    }

    pub fn remote_mut(&mut self, name: &str) -> Option<&mut Remote> {
        self.remote.get_mut(&name.to_ascii_lowercase())
    }

    pub fn remotes_mut(&mut self) -> impl Iterator<Item = &mut Remote> {
        self.remote.values_mut()
    }

    /// The nodes whose connections were started here and not stopped since.
    pub fn held(&self) -> impl Iterator<Item = &str> {
        let active = self.remote.values().filter(|remote| remote.connection.is_active());
        active.map(|remote| remote.executor.node_ref().name.as_str())
    }

    /// Returns a remote node, adding it if necessary.
    pub fn ensure(&mut self, name: &str) -> &mut Remote {
        let host = &self.local.node_ref().name;
        self.remote.entry(name.to_ascii_lowercase()).or_insert_with(|| Remote {
            connection: Connection::new(name),
            executor: Executor {
                escaping: self.local.escaping,
                ..Executor::new(NodeRef {
                    uuid: name.to_owned(),
                    name: name.to_owned(),
                    host: host.clone(),
                })
            },
        })
    }

    pub fn remove(&mut self, name: &str) -> Option<Remote> {
        self.remote.remove(&name.to_ascii_lowercase())
    }

    /// The executor of the local node, or of a remote node in this set.
    pub fn of(&mut self, name: &str) -> Option<&mut Executor> {
        if name.eq_ignore_ascii_case(&self.local.node_ref().name) {
            return Some(&mut self.local);
        }
        self.remote_mut(name).map(|remote| &mut remote.executor)
    }

    pub fn all(&mut self) -> impl Iterator<Item = &mut Executor> {
        std::iter::once(&mut self.local)
            .chain(self.remote.values_mut().map(|remote| &mut remote.executor))
    }

    /// The next call id for a connection operation. All connections share the counter.
    pub fn next_call(&mut self) -> i32 {
        self.last_call = self.last_call.saturating_add(1);
        self.last_call
    }

    pub fn next_deadline(&self) -> Option<Time> {
        let remote = self.remote.values().flat_map(|remote| {
            [remote.connection.next_deadline(), remote.executor.next_deadline()]
        });
        remote.chain([self.local.next_deadline()]).flatten().min()
    }

    pub fn handle_timeout(&mut self, now: Now) {
        self.local.handle_timeout(now);
        for remote in self.remote.values_mut() {
            remote.connection.handle_timeout(now);
            remote.executor.handle_timeout(now);
        }
    }

    /// The next output of any executor, with its node.
    pub fn poll_output(&mut self) -> Option<(NodeRef, Output)> {
        self.all().find_map(|executor| {
            let output = executor.poll_output()?;
            Some((executor.node_ref().clone(), output))
        })
    }

    /// The next output of any connection, with the name of its node.
    pub fn poll_connection_output(&mut self) -> Option<(String, connection::Output)> {
        self.remote.values_mut().find_map(|remote| {
            let output = remote.connection.poll_output()?;
            Some((remote.executor.node_ref().name.clone(), output))
        })
    }
}
