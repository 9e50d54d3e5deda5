//! Selects the state with which the daemons continue after a membership change, if they have
//! quorum.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::group::Group;
use super::message::{Status, Supplement, Version};
use crate::ids::{Process, Session};
use crate::protocol::Level;
use crate::state::sessions::{Arrival, Membership};

pub(super) type Statuses = BTreeMap<Process, Status>;
pub(super) type Supplements = BTreeMap<Process, Supplement>;

/// The lowest level among the daemons.
pub(super) fn level(statuses: &Statuses, supplements: &Supplements) -> Level {
    let level = |process| supplements.get(process).map_or(Level::FIRST, |it| it.level);
    statuses.keys().map(level).fold(Level::OWN, Level::min)
}

/// The version of the state to continue with. `None` if no daemon has a state.
///
/// A state that no client has changed never wins against one with data: daemons that start together
/// can gain quorum before the node with the data joins them.
///
/// A state does not become newer while it waits for fencing. It acknowledges no write then, and may
/// lack those that the awaited node has acknowledged.
pub(super) fn elect(statuses: &Statuses, supplements: &Supplements) -> Option<Version> {
    let has_settled = level(statuses, supplements) >= Level::SECOND;
    let holders = |version| statuses.values().filter(|status| status.version == version).count();
    let candidates = statuses.iter().filter(|(_, status)| status.version.is_some());
    let has_provider = statuses.values().all(|status| status.has_quorum_provider);
    let best = candidates.max_by_key(|(process, status)| {
        // Without a quorum provider every partition changes its state, and none is newer.
        let recency = status.version.filter(|_| has_provider);
        let settled = supplements.get(*process).filter(|_| has_settled).map(|it| it.settled);
        let settled = settled.map(|it| (it.is_used, has_provider.then_some(it.version)));
        (settled, status.is_used, recency, holders(status.version), Reverse(**process))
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
