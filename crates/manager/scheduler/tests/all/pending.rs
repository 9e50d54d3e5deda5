//! Tests promotions while Pacemaker does not run on a member.
#![allow(clippy::unwrap_used, reason = "test fixtures are valid")]

use std::sync::Arc;

use scheduler::{Input, PlanOptions};

/// Whether the instance on n1 is promoted. n2 has these attributes in its state, and no history.
fn promotes(attributes: &str) -> bool {
    let text = format!(
        "<cib crm_feature_set='3.16.1' validate-with='pacemaker-3.9' have-quorum='1'>\
         <configuration><crm_config/><nodes><node id='1' uname='n1'><instance_attributes id='a'>\
         <nvpair id='a1' name='master-db' value='5'/></instance_attributes></node>\
         <node id='2' uname='n2'/></nodes><resources>\
         <primitive id='f' class='stonith' type='fence_ipmilan'/><clone id='c'>\
         <meta_attributes id='m'><nvpair id='m1' name='promotable' value='true'/></meta_attributes>\
         <primitive id='db' class='ocf' provider='pacemaker' type='Stateful'/></clone></resources>\
         <constraints/></configuration><status>\
         <node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' expected='member'>\
         <lrm id='1'><lrm_resources>\
         <lrm_resource id='db' class='ocf' provider='pacemaker' type='Stateful'><lrm_rsc_op \
         id='db_last_0' operation='start' operation_key='db_start_0' interval='0' call-id='3' \
         rc-code='0' op-status='0' transition-key='4:1:0:x' transition-magic='0:0;4:1:0:x'/>\
         </lrm_resource></lrm_resources></lrm></node_state>\
         <node_state id='2' uname='n2' in_ccm='true' crmd='offline' join='down' {attributes}/>\
         </status></cib>"
    );
    let cib = Arc::new(xml::parse(&text).unwrap());
    let input = Input { now: 1_700_000_000, ..Input::default() };
    let plan = scheduler::schedule(&cib, PlanOptions { input, ..PlanOptions::default() });
    let graph = plan.graph_element();
    graph.descendants().any(|it| it.get("operation_key") == Some("db_promote_0"))
}

#[test]
fn a_promotion_waits_for_a_member_that_has_never_joined() {
    assert!(!promotes(""));
}

#[test]
fn a_promotion_does_not_wait_for_a_member_that_was_fenced_or_stopped() {
    assert!(promotes("expected='down'"));
}
