//! Moves a service away from a node on which it is down, and which has no old files to return to.
//!
//! That is the node on which the administrator has edited them. The cluster would first restart the
//! service there, and wait for its check to fail again.

use admin::moves;
use status::model::{Resource, ResourceKind};
use xml::Element;

use crate::jobs::relocation::Relocation;
use crate::{ClusterSnapshot, Op};

/// `cib` with a move to the first of `nodes` for which the forecast has no harm.
pub(super) fn with_move<'a>(
    snapshot: &ClusterSnapshot,
    cib: &Element,
    (service, parts): (&str, &[&Resource]),
    mut nodes: impl Iterator<Item = &'a str>,
) -> Option<Element> {
    let resource = snapshot.model.resource(service)?;
    let is_movable = matches!(resource.kind, ResourceKind::Group | ResourceKind::Primitive)
        && snapshot.is_managed(service);
    // An administrator's own move must not be replaced.
    if !is_movable || moves::preference_of(cib, service).is_some() {
        return None;
    }
    nodes.find_map(|node| {
        let mut moved = cib.clone();
        moves::set_preference(&mut moved, service, Some(node), false);
        Relocation::begin(snapshot, &mut moved, service, "the push").ok()?;
        let op = Op::Relocate { resource: service.into(), to: Some(node.into()) };
        let predicted = snapshot.predict(&moved, &[op], &Default::default());
        let arrives =
            |it: &&Resource| predicted.forecast.placement.of(&it.id).iter().any(|at| at.0 == node);
        (predicted.harms.is_empty() && parts.iter().all(arrives)).then_some(moved)
    })
}
