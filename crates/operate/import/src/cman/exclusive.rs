//! Converts exclusive services, which need a node to themselves. Each gets a utilization that fills
//! a node. A negative colocation would not do, because it always favours one of its two resources.

use crate::draft::Draft;
use crate::ledger::{List, Risk};
use crate::model::pair;

/// Sets the utilization of each service, given its resource ID and whether it is exclusive.
pub(super) fn import(draft: &mut Draft, services: &[(String, bool)]) {
    if !services.iter().any(|(_, is_exclusive)| *is_exclusive) || services.len() < 2 {
        return;
    }
    let others = services.iter().filter(|(_, is_exclusive)| !is_exclusive).count();
    let room = u32::try_from(others.max(1)).unwrap_or(u32::MAX);
    let Draft { cluster, ledger, .. } = draft;
    cluster.resources.capacity = Some(room);
    cluster.resources.properties.push(pair("placement-strategy", "utilization"));
    for (target, is_exclusive) in services {
        let group = cluster.resources.groups.iter().find(|group| group.id == *target);
        let first = group.and_then(|group| group.members.first()).cloned();
        let first = first.unwrap_or_else(|| target.clone());
        if let Some(member) = cluster.primitive(&first) {
            member.load = Some(if *is_exclusive { room } else { 1 });
        }
    }
    ledger.note(
        List::Carried,
        Risk::Low,
        "exclusive services use placement-strategy=utilization: each node's capacity is the number \
         of non-exclusive services. For each service that you add, set `utilization services=1` \
         and raise each node's capacity by 1",
    );
}
