//! Checks the invariants of the services during a simulation run.

use std::collections::{BTreeMap, BTreeSet};

use super::client::{Observation, STORE, key};
use super::daemon::Daemon;
use ais::ids::{Id, Process};
use ais::protocol::checkpoints::{CheckpointQuery, Target};
use ais::protocol::locks::Mode;
use ais::protocol::{Query, Reply};
use ais::replica::Version;
use ais::wire;

/// The value of a node's key in a daemon's copy of the state.
pub(super) fn stored(daemon: &Daemon, node: usize) -> u64 {
    let target = Target::Name(STORE.into());
    let query =
        Query::Checkpoint(CheckpointQuery::Read { target, id: key(node), offset: 0, len: 8 });
    match daemon.core.inspect(&query) {
        Some(Ok(Reply::Data(data))) => wire::decode(&data).unwrap_or(0),
        _ => 0,
    }
}

/// A daemon and its host's partition, if that partition has quorum.
pub(super) struct PlacedDaemon<'a> {
    pub daemon: &'a Daemon,
    pub quorate_in: Option<usize>,
}

/// A value whose write was acknowledged.
struct Acknowledged {
    value: u64,
    /// The daemons that must have it, whether or not they do.
    heirs: BTreeSet<Process>,
}

#[derive(Default)]
pub(super) struct Checker {
    has_fencing: bool,
    /// The first violation of each rule.
    pub violations: BTreeMap<&'static str, String>,
    /// The encoding of each version that a daemon has had.
    states: BTreeMap<Version, Vec<u8>>,
    /// By host index: the daemon's version at the last check, and whether it was up to date.
    checked: BTreeMap<usize, (Option<Version>, bool)>,
    /// By host index: the last value whose write was acknowledged, while the cluster has to keep
    /// it.
    acknowledged: BTreeMap<usize, Acknowledged>,
    /// The token of each resource's last exclusive grant.
    tokens: BTreeMap<u64, Id>,
    pub grants: u64,
    pub writes: u64,
}

impl Checker {
    pub fn new(has_fencing: bool) -> Checker {
        Checker { has_fencing, ..Checker::default() }
    }

    pub fn report(&mut self, rule: &'static str, what: String) {
        self.violations.entry(rule).or_insert(what);
    }

    /// Records a reply. One from a daemon that is not up to date belongs to an earlier membership,
    /// so it counts only if it is invalid, or acknowledges a write in a cluster with fencing.
    /// `rivals` are the daemons of other quorate partitions, which continue if this node is fenced.
    pub fn observe(
        &mut self,
        node: usize,
        is_up_to_date: bool,
        rivals: &BTreeSet<Process>,
        observed: Result<Observation, String>,
    ) {
        match observed {
            Err(what) => self.report("WrongReply", format!("n{}: {what}", node + 1)),
            Ok(Observation::Stored(value)) if is_up_to_date || self.has_fencing => {
                self.writes += 1;
                let has_heirs = is_up_to_date && self.has_fencing;
                let heirs = if has_heirs { rivals.clone() } else { BTreeSet::new() };
                self.acknowledged.insert(node, Acknowledged { value, heirs });
            }
            Ok(Observation::Stored(_)) => {}
            Ok(_) if !is_up_to_date => {}
            Ok(Observation::Granted { mode: Mode::Shared, .. }) => {}
            Ok(Observation::Granted { resource, token, .. }) => {
                self.grants += 1;
                if self.tokens.insert(resource, token).is_some_and(|last| last >= token) {
                    let what = format!(
                        "the fencing token of lock {resource} did not rise when n{} got the lock",
                        node + 1
                    );
                    self.report("TokenFell", what);
                }
            }
        }
    }

    /// Records that a daemon has stopped on request, while `heirs` were members with it.
    pub fn hand_over(&mut self, daemon: &Daemon, heirs: &BTreeSet<Process>) {
        for (node, acknowledged) in &mut self.acknowledged {
            if stored(daemon, *node) >= acknowledged.value {
                acknowledged.heirs.extend(heirs);
            }
        }
    }

    /// Stops tracking the values that the cluster may lose. With fencing, those are the values
    /// whose last copy has failed. Without it, they are those that one of the `quorate` partitions
    /// has no copy of, and all values if no partition has quorum.
    pub fn untrack_losable_values(&mut self, quorate: &[usize], daemons: &[PlacedDaemon<'_>]) {
        self.acknowledged.retain(|node, Acknowledged { value, heirs }| {
            let keeps = |PlacedDaemon { daemon, .. }: &PlacedDaemon<'_>| {
                heirs.contains(&daemon.process) || stored(daemon, *node) >= *value
            };
            let has_copy = |partition: &usize| {
                daemons.iter().any(|placed| placed.quorate_in == Some(*partition) && keeps(placed))
            };
            match self.has_fencing {
                true => daemons.iter().any(keeps),
                false => !quorate.is_empty() && quorate.iter().all(has_copy),
            }
        });
    }

    /// Checks a daemon's state after an event.
    pub fn check_state(&mut self, at: usize, daemon: &Daemon) {
        let now = (daemon.core.version(), daemon.is_up_to_date());
        if self.checked.insert(at, now) == Some(now) {
            return;
        }
        let Some((version, encoded)) = now.0.zip(daemon.core.encoded_state()) else { return };
        if *self.states.entry(version).or_insert_with(|| encoded.clone()) != encoded {
            self.report(
                "StatesDiffer",
                format!("the state of n{} differs from another copy with the same version", at + 1),
            );
        }
        // A daemon that waits for fencing marks its reads as stale.
        let is_fresh = daemon.is_up_to_date() && daemon.core.may_grant();
        let mut values = self.acknowledged.iter().map(|(node, it)| (*node, it.value));
        if is_fresh
            && let Some((node, value)) = values.find(|(node, value)| stored(daemon, *node) < *value)
        {
            let what = format!("n{} lacks the acknowledged value {value} of n{}", at + 1, node + 1);
            self.report("WriteLost", what);
        }
    }

    /// Checks the locks of the clients that can act.
    pub fn check_locks<'a>(&mut self, daemons: impl Iterator<Item = &'a Daemon>) {
        let mut held = [None; super::client::RESOURCES as usize];
        for daemon in daemons {
            let node = daemon.process.node;
            for terms in daemon.clients.iter().flat_map(|client| client.locks.values()) {
                let other = held[terms.resource as usize].replace((node, terms.mode));
                if let Some((other, _)) = other.filter(|(_, mode)| terms.mode.conflicts_with(*mode))
                {
                    let what = format!(
                        "n{other} and n{node} hold lock {} at the same time",
                        terms.resource
                    );
                    self.report("LockedTwice", what);
                }
            }
        }
    }
}
