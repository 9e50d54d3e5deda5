//! The explanation for a missing agent includes the recorded result and exit reason.
#![allow(clippy::unwrap_used, reason = "test fixtures are valid")]

use std::sync::Arc;

use scheduler::{Input, PlanOptions, explain};

#[test]
fn explanation_has_result_and_exit_reason() {
    let key = "1:1:7:6786b6a2-3f80-428f-b0a3-a1a9af40dbae";
    let document = format!(
        "<cib crm_feature_set='3.16.1' validate-with='pacemaker-3.9' have-quorum='1' \
         admin_epoch='0' epoch='1' num_updates='1'><configuration><crm_config>\
         <cluster_property_set id='o'><nvpair id='o1' name='stonith-enabled' value='false'/>\
         </cluster_property_set></crm_config><nodes><node id='1' uname='n1'/></nodes><resources>\
         <primitive id='a' class='ocf' provider='lab' type='none'/></resources><constraints/>\
         </configuration><status><node_state id='1' uname='n1' in_ccm='true' crmd='online' \
         join='member' expected='member'><lrm id='1'><lrm_resources><lrm_resource id='a' \
         class='ocf' provider='lab' type='none'><lrm_rsc_op id='a_last_0' \
         operation_key='a_monitor_0' operation='monitor' transition-key='{key}' \
         transition-magic='7:5;{key}' call-id='5' rc-code='5' op-status='7' interval='0' \
         exit-reason='there is no such script'/></lrm_resource></lrm_resources></lrm></node_state>\
         </status></cib>"
    );
    let cib = Arc::new(xml::parse(&document).unwrap());
    let input = Input { now: 1_700_000_000, trace: true, ..Input::default() };
    let plan = scheduler::schedule(&cib, PlanOptions { input, ..PlanOptions::default() });
    let rsc = plan.cluster().find_resource("a").unwrap();
    let text = explain::text::resource(&explain::explain_resource(&plan, rsc, None), true);
    assert!(
        text.contains("failed there with exit status 5 (Not installed): there is no such script"),
        "{text}"
    );
}
