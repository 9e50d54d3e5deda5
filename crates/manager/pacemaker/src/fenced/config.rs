//! Reads fence devices and topology levels from the CIB.
//!
//! Source: `spec/pacemaker-cluster.md` §15.4, §15.6.

use std::collections::BTreeMap;
use std::sync::Arc;

use base::value::is_true;
use cib::fencing::Topology;
use cib::settings::{MAINTENANCE_MODE, NO_QUORUM_POLICY, NoQuorum};
use pacemaker_client::cib::Event;
use scheduler::Input;
use scheduler::fence_devices::fence_devices;
use xml::Element;

use super::device::Device;
use super::names::Names;

/// The fencing configuration that applies to this node.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Config {
    /// Devices this node may use, by id.
    pub devices: BTreeMap<String, Device>,
    pub topology: Topology,
    /// The cluster nodes.
    pub names: Names,
    /// The partition has no quorum, and `no-quorum-policy` does not ignore that.
    pub lacks_quorum: bool,
    /// The cluster nodes that are in maintenance, alone or with the cluster.
    pub in_maintenance: Vec<String>,
    /// When date rules must be evaluated again, in seconds since 1970.
    pub changes_at: Option<i64>,
}

/// Whether a CIB event may affect the [`Config`]. A change of only the status does not.
pub fn is_affected_by(event: &Event) -> bool {
    match event {
        Event::Diff { notify, .. } => notify.descendants().any(|element| {
            element.get("path").is_some_and(|path| {
                ["/resources", "/constraints", "/fencing-topology", "/nodes", "/configuration"]
                    .iter()
                    .any(|part| path.contains(part))
                    && !path.contains("/status")
            }) || matches!(element.name(), "resources" | "fencing-topology" | "configuration")
                || matches!(element.get("name"), Some("validate-with" | "have-quorum"))
        }),
        Event::Reply { .. } => false,
        _ => true,
    }
}

/// Reads a CIB (its status does not matter). `own` is this node's name, `clock` the time for rules.
pub fn read(cib: &Arc<Element>, own: &str, clock: Input) -> Config {
    let mut config = Config::default();
    let Some(configuration) = cib.child("configuration") else { return config };
    let options = scheduler::rules::options(cib, clock);
    config.lacks_quorum =
        cib.get("have-quorum") == Some("0") && options.get(&NO_QUORUM_POLICY) != NoQuorum::Ignore;
    let found = fence_devices(cib, own, clock);
    config.changes_at = found.changes_at;
    for found in found.devices {
        let params = found.params.iter();
        let params = params.map(|(name, value)| (name.to_string(), value.to_string())).collect();
        let mut device = Device::new(&found.id, &found.agent, params);
        device.by_cib = true;
        device.provides_unfencing =
            found.meta.get("provides").is_some_and(|what| what == "unfencing");
        device.priority =
            found.meta.get("priority").and_then(|text| text.parse().ok()).unwrap_or(0);
        config.devices.insert(device.id.clone(), device);
    }
    config.topology = Topology::read(configuration);
    let nodes = configuration.child("nodes").into_iter().flat_map(|all| all.children_named("node"));
    // The id of a remote node is its name, which may be a number.
    let nodes = Vec::from_iter(nodes.filter(|node| node.get("type") != Some("remote")));
    let is_set =
        |pair: &Element| pair.get("name") == Some("maintenance") && is_true(pair.get("value"));
    config.in_maintenance = nodes
        .iter()
        .filter(|node| options.get(&MAINTENANCE_MODE) || node.descendants().any(is_set))
        .filter_map(|node| Some(node.get("uname")?.to_owned()))
        .collect();
    config.names = nodes
        .iter()
        .filter_map(|node| Some((node.id()?.parse().ok()?, node.get("uname")?.to_owned())))
        .collect();
    config
}

#[cfg(test)]
mod tests {
    use super::*;

    const CIB: &str = "<cib><configuration><nodes><node id='1' uname='a'><instance_attributes id='i'><nvpair id='n' name='rack' value='r1'/></instance_attributes></node><node id='2' uname='b'/><node id='7' uname='7' type='remote'/></nodes>
      <resources><primitive id='D' class='ocf' type='Dummy'/><group id='G'><primitive id='f1' class='stonith' type='fence_x'>
      <instance_attributes id='x'><nvpair id='y' name='pcmk_host_list' value='a b'/></instance_attributes></primitive></group>
      <primitive id='f2' class='stonith' type='fence_y'><meta_attributes id='m'><nvpair id='t' name='target-role' value='Stopped'/></meta_attributes></primitive>
      <primitive id='f3' class='stonith' type='fence_z'/></resources>
      <constraints><rsc_location id='l' rsc='f3' node='a' score='-INFINITY'/></constraints>
      <fencing-topology><fencing-level id='l1' target='b' index='1' devices='f1, f3'/><fencing-level id='l2' target-pattern='^a' index='2' devices='f1'/>
      <fencing-level id='l3' target='b' index='10' devices='f1'/></fencing-topology></configuration></cib>";

    #[test]
    fn a_partition_lacks_quorum_unless_its_policy_ignores_that() {
        for (quorum, policy, lacks_quorum) in
            [(1, "stop", false), (0, "stop", true), (0, "ignore", false)]
        {
            let text = format!(
                "<cib have-quorum='{quorum}'><configuration><crm_config><cluster_property_set id='o'>\
                 <nvpair id='p' name='no-quorum-policy' value='{policy}'/></cluster_property_set>\
                 </crm_config></configuration></cib>"
            );
            let cib = Arc::new(xml::parse(&text).unwrap());
            assert_eq!(read(&cib, "a", Input::default()).lacks_quorum, lacks_quorum, "{text}");
        }
    }

    #[test]
    fn devices_and_levels_are_read() {
        let cib = Arc::new(xml::parse(CIB).unwrap());
        let at = |node: &str| read(&cib, node, Input::default());
        let config = at("a");
        assert_eq!(config.devices.keys().collect::<Vec<_>>(), ["f1"]);
        assert_eq!(config.devices["f1"].params["pcmk_host_list"], "a b");
        assert_eq!(at("b").devices.len(), 2);
        assert_eq!(config.names, [(1, "a".to_owned()), (2, "b".to_owned())].into());
        assert_eq!(config.topology.levels.len(), 2);
        let nothing = Arc::new(Element::new("cib"));
        assert_eq!(read(&nothing, "a", Input::default()), Config::default());
    }
}
