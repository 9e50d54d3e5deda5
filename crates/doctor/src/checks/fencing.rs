//! Checks that fencing and the related cluster options are configured safely.

use cib::settings::NoQuorum;

use crate::facts::Facts;
use crate::finding::Finding;

const CHECK: &str = "fencing";

pub(super) fn check(facts: &Facts) -> Vec<Finding> {
    let Some(cluster) = &facts.cluster else {
        return vec![Finding::note(
            CHECK,
            "fencing was not checked: cannot read the CIB; run this as root on a node where \
             Pacemaker has been started",
        )];
    };
    let nodes = cluster.nodes.len().max(facts.listed().len());
    let mut found = Vec::new();
    let options = &cluster.options;
    let can_fence = !cluster.fencing_devices.is_empty() || options.watchdog;
    if options.fencing && !can_fence {
        found.push(Finding::problem(
            CHECK,
            "stonith-enabled is true, but there is no fencing device: no resource will start",
            "configure a fencing device (`stonith_admin -I` lists agents); on test clusters only: \
             crm configure property stonith-enabled=false",
        ));
    }
    if !options.fencing && nodes > 1 {
        let is_two_node = nodes == 2;
        let what = if is_two_node {
            "two nodes without fencing: if they lose contact, both run all resources"
        } else {
            "fencing is off: an unresponsive node may keep running resources and corrupt shared \
             data"
        };
        let advice = "configure fencing devices and set stonith-enabled=true before production use";
        found.push(if is_two_node {
            Finding::problem(CHECK, what, advice)
        } else {
            Finding::warning(CHECK, what, advice)
        });
    }
    if options.no_quorum == NoQuorum::Ignore && nodes > 2 {
        found.push(Finding::problem(
            CHECK,
            "no-quorum-policy=ignore with more than two nodes: after a split, every partition \
             runs all resources",
            "set no-quorum-policy=stop (the default)",
        ));
    }
    if options.maintenance {
        found.push(Finding::note(CHECK, "maintenance-mode is on: resources are not managed"));
    }
    if found.is_empty() {
        let devices = match &cluster.fencing_devices[..] {
            [] => "none".to_owned(),
            devices => devices.join(", "),
        };
        found.push(Finding::good(CHECK, format!("devices: {devices}")));
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checks::tests::{conf, facts, messages};
    use crate::facts::{Cluster, Options};

    #[test]
    fn fencing() {
        let device = vec!["f1".to_owned()];
        for (nodes, enabled, devices, no_quorum, expected) in [
            (3, true, device.clone(), NoQuorum::Stop, ""),
            (3, true, vec![], NoQuorum::Stop, "PROBLEM: stonith-enabled is true, but"),
            (3, false, vec![], NoQuorum::Stop, "warning: fencing is off"),
            (2, false, vec![], NoQuorum::Stop, "PROBLEM: two nodes without fencing"),
            (3, true, device, NoQuorum::Ignore, "PROBLEM: no-quorum-policy=ignore"),
        ] {
            let mut facts = facts(&conf(nodes, ""));
            facts.cluster = Some(Cluster {
                options: Options { fencing: enabled, no_quorum, ..Options::default() },
                fencing_devices: devices,
                ..Cluster::default()
            });
            let reported = messages(&check(&facts));
            let text = reported.first().map_or("", String::as_str);
            assert!(
                text.starts_with(expected) && text.is_empty() == expected.is_empty(),
                "{reported:?}"
            );
        }
    }
}
