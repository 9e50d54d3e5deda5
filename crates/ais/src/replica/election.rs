//! Selects the state with which the daemons continue after a membership change, if they have
//! quorum.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::group::Group;
use super::message::{Status, Version};
use crate::ids::{Process, Session};
use crate::state::sessions::{Arrival, Membership};

pub(super) type Statuses = BTreeMap<Process, Status>;

/// The version of the state to continue with. `None` if no daemon has a state.
///
/// A state that no client has changed never wins against one with data: daemons that start together
/// can gain quorum before the node with the data joins them.
pub(super) fn elect(statuses: &Statuses) -> Option<Version> {
    let holders = |version| statuses.values().filter(|status| status.version == version).count();
    let candidates = statuses.iter().filter(|(_, status)| status.version.is_some());
    let has_provider = statuses.values().all(|status| status.has_quorum_provider);
    let best = candidates.max_by_key(|(process, status)| {
        // Without a quorum provider every partition changes its state, and none is newer.
        let recency = status.version.filter(|_| has_provider);
        (status.is_used, recency, holders(status.version), Reverse(**process))
    });
    best.and_then(|(_, status)| status.version)
}

pub(super) fn session(process: Process, status: &Status) -> Session {
    Session { node: process.node, started: status.started }
}

pub(super) fn arrival(status: &Status, elected: Option<Version>) -> Arrival {
    match status.version {
        None => Arrival::New,
        version if version == elected && !status.was_reset => Arrival::Continues,
        Some(_) => Arrival::Returns,
    }
}

pub(super) fn membership(
    statuses: &Statuses,
    elected: Option<Version>,
    group: &Group,
) -> Membership {
    let daemons = statuses.iter().map(|(process, status)| {
        (session(*process, status), (arrival(status, elected), status.fencing.clone()))
    });
    let configured = statuses.values().flat_map(|status| status.configured.iter().copied());
    let configured: BTreeSet<_> = configured.chain(group.ring_nodes()).collect();
    Membership {
        daemons: daemons.collect(),
        without_daemon: group.without_daemon(),
        excluded_nodes: group.excluded_nodes(),
        configured,
        is_state_outdated: statuses.values().any(|status| Some(status.received) > elected),
    }
}
