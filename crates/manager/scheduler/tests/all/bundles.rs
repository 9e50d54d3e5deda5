//! A failed bundle connection must not affect the container.
#![allow(clippy::unwrap_used, reason = "test fixtures are valid")]

use std::sync::Arc;

use scheduler::{Input, PlanOptions};

/// A transition key: action, transition, expected exit status, and the DC's UUID.
const KEY: &str = "1:-1:0:6786b6a2-3f80-428f-b0a3-a1a9af40dbae";

/// A node that runs the given (resource, agent) pairs and on which the bundle's connection failed
/// fatally.
fn node(id: u32, running: &[(&str, &str)]) -> String {
    let history: String = running
        .iter()
        .map(|(rsc, agent)| {
            format!(
                "<lrm_resource id='{rsc}' class='ocf' provider='heartbeat' type='{agent}'>\
                 <lrm_rsc_op id='{rsc}_last_0' operation_key='{rsc}_start_0' operation='start' \
                 transition-key='{KEY}' transition-magic='0:0;{KEY}' call-id='5' rc-code='0' \
                 op-status='0' interval='0'/></lrm_resource>"
            )
        })
        .collect();
    format!(
        "<node_state id='{id}' uname='n{id}' in_ccm='true' crmd='online' join='member' \
         expected='member'><transient_attributes id='{id}'><instance_attributes id='s{id}'>\
         <nvpair id='f{id}' name='fail-count-web-0#start_0' value='INFINITY'/>\
         </instance_attributes></transient_attributes><lrm id='{id}'><lrm_resources>{history}\
         </lrm_resources></lrm></node_state>"
    )
}

#[test]
fn failures_of_a_bundles_connection_do_not_stop_its_container() {
    let document = format!(
        "<cib crm_feature_set='3.16.1' validate-with='pacemaker-3.9' have-quorum='1' \
         admin_epoch='0' epoch='1' num_updates='1'><configuration><crm_config>\
         <cluster_property_set id='o'><nvpair id='o1' name='stonith-enabled' value='false'/>\
         </cluster_property_set></crm_config><nodes><node id='1' uname='n1'/>\
         <node id='2' uname='n2'/></nodes><resources><bundle id='web'><podman image='x'/>\
         <network ip-range-start='10.0.0.9'/><primitive id='inner' class='ocf' \
         provider='heartbeat' type='apache'/></bundle></resources><constraints/></configuration>\
         <status>{}{}</status></cib>",
        node(1, &[("web-ip-10.0.0.9", "IPaddr2"), ("web-podman-0", "podman")]),
        node(2, &[])
    );
    let cib = Arc::new(xml::parse(&document).unwrap());
    let input = Input { now: 1_700_000_000, ..Input::default() };
    let plan = scheduler::schedule(&cib, PlanOptions { input, ..PlanOptions::default() });
    // The monitor shows that the container stays on n1.
    let graph = plan.graph_text();
    assert!(
        graph.contains("operation_key=\"web-podman-0_monitor_60000\" on_node=\"n1\""),
        "{graph}"
    );
}
