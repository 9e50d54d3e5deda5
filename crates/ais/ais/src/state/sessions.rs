//! Decides when the locks of a lost daemon are released, and when granting locks is safe. A
//! *session* is one run of a daemon.
//!
//! Source: `spec/ais.md` §9.

use std::collections::{BTreeMap, BTreeSet};

use base::NodeId;

use crate::ids::{Nanos, Session, Stamp};

/// The time (1 s) that the clients of a lost daemon get to stop using their locks.
const GRACE: Nanos = 1_000_000_000;

wire! {
    /// What the resource manager on one node reports about fencing.
    #[derive(Default)]
    pub struct Fencing {
        pub is_enabled: bool,
        /// The nodes that are fenced or were shut down.
        pub down: BTreeSet<NodeId>,
    }
}

/// How a daemon enters a new membership.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Arrival {
    /// It has the state and has missed no result.
    Continues,
    /// It has missed results, and will report what its clients hold.
    Returns,
    /// It has never had a state, so its clients hold nothing.
    New,
}

/// A quorate membership.
#[derive(Debug)]
pub(crate) struct Membership {
    pub daemons: BTreeMap<Session, (Arrival, Fencing)>,
    /// The nodes in the ring on which no daemon runs.
    pub without_daemon: BTreeSet<NodeId>,
    /// The nodes whose daemon was excluded because it does not respond.
    pub excluded_nodes: BTreeSet<NodeId>,
    /// The nodes that are in a daemon's node list or in the ring.
    pub configured: BTreeSet<NodeId>,
    /// A daemon has received changes that are missing from the state.
    pub is_state_outdated: bool,
}

wire! {
    #[derive(Default)]
    pub(crate) struct Sessions {
        /// The daemons in the membership, each with its last report on fencing.
        present: BTreeMap<Session, Fencing>,
        /// Lost daemons, with the time at which their locks are released. `None` while their
        /// clients may still use the locks.
        absent: BTreeMap<Session, Option<Stamp>>,
        /// Nodes that may hold locks which are missing from the state.
        unreported_nodes: BTreeSet<NodeId>,
        without_daemon: BTreeSet<NodeId>,
        excluded_nodes: BTreeSet<NodeId>,
    }
}

impl Sessions {
    /// Starts a new membership. Returns the sessions that have left or missed results; their
    /// waiting requests must be withdrawn.
    pub fn enter(&mut self, now: Stamp, membership: Membership) -> Vec<Session> {
        let Membership {
            daemons,
            without_daemon,
            excluded_nodes,
            mut configured,
            is_state_outdated,
        } = membership;
        // Without a node list, only the last membership shows which nodes exist.
        configured.extend(self.present.keys().map(|session| session.node));
        let arrival = |session: &Session| daemons.get(session).map(|(arrival, _)| *arrival);
        // If a majority of the nodes has kept its daemon since the last membership, any other
        // quorate partition included one of them. Otherwise such a partition may have granted locks
        // that the state lacks, or may be granting them now.
        let surviving_daemons =
            self.present.keys().filter(|session| daemons.contains_key(session)).count();
        if is_state_outdated || surviving_daemons * 2 <= configured.len() {
            let continues = |node: &NodeId| {
                let mut sessions = daemons.keys().filter(|session| session.node == *node);
                sessions.any(|session| arrival(session) == Some(Arrival::Continues))
            };
            self.unreported_nodes.extend(configured.into_iter().filter(|node| !continues(node)));
        }
        let is_interrupted = |session: &Session| arrival(session) != Some(Arrival::Continues);
        let interrupted: Vec<Session> =
            self.present.keys().copied().filter(is_interrupted).collect();
        self.absent.extend(interrupted.iter().map(|session| (*session, None)));
        self.absent.retain(|session, _| !daemons.contains_key(session));
        for (session, _) in daemons.iter().filter(|(_, (arrival, _))| *arrival == Arrival::New) {
            self.unreported_nodes.remove(&session.node);
        }
        self.present =
            daemons.into_iter().map(|(session, (_, report))| (session, report)).collect();
        (self.without_daemon, self.excluded_nodes) = (without_daemon, excluded_nodes);
        self.schedule_releases(now);
        interrupted
    }

    pub fn report(&mut self, now: Stamp, session: Session, fencing: Fencing) {
        self.present.insert(session, fencing);
        self.schedule_releases(now);
    }

    /// Records that a daemon has reported its clients' locks. Returns true if granting was paused
    /// for this report, so that its locks can be added to the state.
    pub fn restored(&mut self, session: Session) -> bool {
        self.unreported_nodes.remove(&session.node)
    }

    /// False while another partition may grant locks or acknowledge writes.
    pub fn may_grant(&self) -> bool {
        self.unreported_nodes.is_empty()
    }

    pub fn is_present(&self, session: Session) -> bool {
        self.present.contains_key(&session)
    }

    /// The nodes whose fencing delays locks.
    pub fn awaited(&self) -> BTreeSet<NodeId> {
        let unreleased = self.absent.iter().filter(|(_, at)| at.is_none());
        let nodes = unreleased
            .map(|(session, _)| session.node)
            .chain(self.unreported_nodes.iter().copied());
        nodes.filter(|node| !self.has_daemon(*node)).collect()
    }

    pub fn next_expiry(&self) -> Option<Stamp> {
        self.absent.values().flatten().min().copied()
    }

    /// Removes the lost sessions whose locks are due for release.
    pub fn expire(&mut self, now: Stamp) -> Vec<Session> {
        let due = self.absent.extract_if(.., |_, at| at.is_some_and(|at| at <= now));
        due.map(|(session, _)| session).collect()
    }

    fn has_daemon(&self, node: NodeId) -> bool {
        self.present.keys().any(|session| session.node == node)
    }

    /// Whether a node without a daemon in the membership can no longer use its locks.
    fn cannot_use_locks(&self, node: NodeId) -> bool {
        let reports = || self.present.values().filter(|report| report.is_enabled);
        !self.excluded_nodes.contains(&node)
            && (self.without_daemon.contains(&node)
                || reports().next().is_none()
                || reports().any(|report| report.down.contains(&node)))
    }

    /// Stops waiting for the nodes that can no longer use their locks, and schedules the release of
    /// their lost daemons' locks. The same release is scheduled if the node has a new daemon.
    fn schedule_releases(&mut self, now: Stamp) {
        let mut unreported_nodes = std::mem::take(&mut self.unreported_nodes);
        unreported_nodes.retain(|node| !self.cannot_use_locks(*node));
        self.unreported_nodes = unreported_nodes;
        let mut absent = std::mem::take(&mut self.absent);
        for (session, at) in &mut absent {
            if at.is_none()
                && (self.has_daemon(session.node) || self.cannot_use_locks(session.node))
            {
                *at = Some(now.after(GRACE));
            }
        }
        self.absent = absent;
    }
}
