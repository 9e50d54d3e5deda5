//! Decides whether a node may stop a copy of a resource that the cluster has not started.

use crate::Cluster;
use crate::action_meta::{quickest_monitor, timeout_ms};
use crate::model::{MultipleActive, Role, Variant};

#[derive(Debug, PartialEq, Eq)]
pub struct Stop {
    /// The node whose copy stays.
    pub active_node: String,
    pub timeout_ms: u32,
}

/// `None` unless the cluster manages and monitors a healthy copy on one other node. In any other
/// state, the new copy may be intended, or the only one that works.
pub fn stop(state: &Cluster, resource: &str, node: &str) -> Option<Stop> {
    let (rsc, here) = (state.find_resource(resource)?, state.node_by_name(node)?);
    let r = &state.rscs[rsc];
    let [active] = r.active[..] else { return None };
    let is_in_service = |node| {
        let node = &state.nodes[node];
        node.online && !node.unclean && !node.maintenance
    };
    let top = state.rscs[state.top_of(rsc, true)].variant;
    let is_allowed = state.quorate
        && matches!(top, Variant::Primitive | Variant::Group)
        && r.managed
        && !r.failed
        && r.orig_role == Role::Started
        && r.multiple_active != MultipleActive::Block
        && active != here
        && [active, here].into_iter().all(is_in_service)
        && quickest_monitor(state, rsc).is_some();
    let timeout_ms = timeout_ms(state, rsc, here, "stop")?;
    is_allowed.then(|| Stop { active_node: state.nodes[active].name.to_string(), timeout_ms })
}

#[cfg(test)]
mod tests {
    use super::*;

    const CIB: &str = "<cib have-quorum='1'><configuration>
        <crm_config><cluster_property_set id='o'>
          <nvpair id='f' name='stonith-enabled' value='false'/></cluster_property_set></crm_config>
        <nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes>
        <resources><group id='g'><primitive id='web' class='systemd' type='nginx'>
          <meta_attributes id='m'><nvpair id='v' name='multiple-active' value='stop_start'/></meta_attributes>
          <operations>
            <op id='a' name='monitor' interval='10s'/><op id='b' name='stop' interval='0' timeout='90s'/>
          </operations>
        </primitive></group></resources></configuration><status>
        <node_state id='2' uname='n2' in_ccm='true' crmd='online' join='member' expected='member'/>
        <node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' expected='member'>
          <lrm><lrm_resources><lrm_resource id='web' class='systemd' type='nginx'>
            <lrm_rsc_op id='web_last_0' operation='start' call-id='2' rc-code='0' op-status='0'
              interval='0' transition-key='1:1:0:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx'/>
          </lrm_resource></lrm_resources></lrm>
        </node_state></status></cib>";

    fn decide(cib: &str, node: &str) -> Option<Stop> {
        let cib = std::sync::Arc::new(xml::parse(cib).unwrap());
        stop(&crate::status(&cib, crate::Input { now: 1000, ..Default::default() }), "web", node)
    }

    #[test]
    fn a_copy_is_stopped_only_next_to_a_healthy_monitored_one() {
        assert_eq!(decide(CIB, "n2"), Some(Stop { active_node: "n1".into(), timeout_ms: 90_000 }));
        assert_eq!(decide(CIB, "n1"), None);
        for (from, to) in [
            ("have-quorum='1'", "have-quorum='0'"),
            ("group", "clone"),
            ("stop_start", "block"),
            ("interval='10s'", "interval='10s' enabled='false'"),
            ("rc-code='0'", "rc-code='1'"),
            ("'n1' in_ccm='true'", "'n1' in_ccm='false'"),
        ] {
            assert_eq!(decide(&CIB.replace(from, to), "n2"), None, "{to}");
        }
    }
}
