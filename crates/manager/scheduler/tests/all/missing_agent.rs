//! The explanation for a missing agent or a failed start includes the recorded result and exit reason.
#![allow(clippy::unwrap_used, reason = "test fixtures are valid")]

use std::sync::Arc;

use scheduler::{Input, PlanOptions, explain};

fn explanation(task: &str, status: u8, rc: u8, attributes: &str) -> String {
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
         operation_key='a_{task}_0' operation='{task}' transition-key='{key}' \
         transition-magic='{status}:{rc};{key}' call-id='5' rc-code='{rc}' op-status='{status}' \
         interval='0' \
         exit-reason='there is no such script'/></lrm_resource></lrm_resources></lrm>\
         {attributes}</node_state>\
         </status></cib>"
    );
    let cib = Arc::new(xml::parse(&document).unwrap());
    let input = Input { now: 1_700_000_000, trace: true, ..Input::default() };
    let plan = scheduler::schedule(&cib, PlanOptions { input, ..PlanOptions::default() });
    let rsc = plan.cluster().find_resource("a").unwrap();
    explain::text::resource(&explain::explain_resource(&plan, rsc, None), true)
}

#[test]
fn a_general_error_has_its_exit_reason() {
    let count = "<transient_attributes id='1'><instance_attributes id='s'><nvpair id='f' \
                 name='fail-count-a#start_0' value='INFINITY'/></instance_attributes>\
                 </transient_attributes>";
    let text = explanation("start", 0, 1, count);
    assert!(text.contains("(fail count INFINITY) (\"there is no such script\"); once"), "{text}");
}

#[test]
fn explanation_has_result_and_exit_reason() {
    let text = explanation("monitor", 7, 5, "");
    assert!(
        text.contains("failed there with exit status 5 (Not installed): there is no such script"),
        "{text}"
    );
}
