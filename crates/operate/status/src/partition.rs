//! What the witness's client reads from the CIB about its partition.

use cib::CibVersion;
use xml::Element;

use crate::View;

/// `admin_epoch` and `epoch`.
pub fn configuration_version(cib: &Element) -> (u64, u64) {
    let CibVersion { admin_epoch, epoch, .. } = CibVersion::of(cib);
    (admin_epoch.try_into().unwrap_or(0), epoch.try_into().unwrap_or(0))
}

/// Whether the members run at least as much as the other nodes.
/// Promoted instances count first, then all resources except fence devices.
pub fn outweighs(view: &View, members: &[String]) -> bool {
    let mut weights = [(0, 0); 2];
    let sched = &view.sched;
    for rsc in sched.rscs.iter().filter(|rsc| rsc.children.is_empty() && !rsc.fence_device) {
        for &node in &rsc.active {
            // A remote node goes with the node that holds its connection.
            let host = view.host_of(node).unwrap_or(node);
            let is_member = members.iter().any(|name| sched.nodes[host].name == **name);
            let (promoted, all) = &mut weights[usize::from(is_member)];
            *promoted += usize::from(rsc.orig_role == scheduler::model::Role::Promoted);
            *all += 1;
        }
    }
    weights[1] >= weights[0]
}
