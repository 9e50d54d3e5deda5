//! Converts exclusive services, which need a node to themselves. This uses utilization, because a
//! colocation always favours one of its two resources.

use crate::draft::Draft;
use crate::ledger::{List, Risk};
use crate::model::pair;

/// Sets the utilization of each service, given its resource ID and whether it is exclusive.
pub(super) fn import(draft: &mut Draft, services: &[(&str, bool)]) {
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
        let first = first.unwrap_or_else(|| (*target).to_owned());
        if let Some(member) = cluster.primitive(&first) {
            member.load = Some(if *is_exclusive { room } else { 1 });
        }
    }
    ledger.note(
        List::Carried,
        Risk::Low,
        "exclusive services: each node has room for as many shares as there are other services \
         (placement-strategy=utilization). A service that you add needs `utilization services=1`, \
         and each node \
         one more",
    );
}
