//! Checks that a step of a node's clock neither hides a failure nor keeps it from expiring.
#![allow(clippy::unwrap_used, reason = "test fixtures are valid")]

use std::sync::Arc;

use scheduler::{Input, PlanOptions};

/// The graph at time 5000 for a resource with these times of its start, of its monitor's success
/// and of that monitor's failure. `meta` and `attributes` are `<nvpair>` elements.
fn graph((start, success, failure): (i64, i64, i64), meta: &str, attributes: &str) -> String {
    let entry = |id: &str, task: &str, interval: u32, call: u32, rc: u32, time: i64| {
        let digest = match interval {
            0 => "f2317cad3d54cec5d7d7aa7d0bf35cf8",
            _ => "4811cef7f7f94e3a35a70be7916cb2fd",
        };
        format!(
            "<lrm_rsc_op id='a_{id}' operation='{task}' operation_key='a_{task}_{interval}' \
             interval='{interval}' call-id='{call}' rc-code='{rc}' op-status='0' \
             transition-key='1:1:0:u' transition-magic='0:{rc};1:1:0:u' last-rc-change='{time}' \
             op-digest='{digest}'/>"
        )
    };
    let history = entry("last_0", "start", 0, 7, 0, start)
        + &entry("monitor_30000", "monitor", 30_000, 8, 0, success)
        + &entry("last_failure_0", "monitor", 30_000, 8, 7, failure);
    let cib = format!(
        "<cib crm_feature_set='3.16.1' validate-with='pacemaker-3.9' have-quorum='1' dc-uuid='1' \
         admin_epoch='0' epoch='1' num_updates='1'><configuration><crm_config>\
         <cluster_property_set id='o'><nvpair id='o1' name='stonith-enabled' value='false'/>\
         </cluster_property_set></crm_config><nodes><node id='1' uname='n1'/></nodes><resources>\
         <primitive id='a' class='ocf' provider='pacemaker' type='Dummy'>\
         <meta_attributes id='a-m'>{meta}</meta_attributes><operations>\
         <op id='m' name='monitor' interval='30s'/></operations></primitive></resources>\
         <constraints/></configuration><status><node_state id='1' uname='n1' in_ccm='true' \
         crmd='online' join='member' expected='member'><transient_attributes id='1'>\
         <instance_attributes id='s'>{attributes}</instance_attributes></transient_attributes>\
         <lrm id='1'><lrm_resources><lrm_resource id='a' class='ocf' provider='pacemaker' \
         type='Dummy'>{history}</lrm_resource></lrm_resources></lrm></node_state></status></cib>"
    );
    let input = Input { now: 5000, ..Input::default() };
    let options = PlanOptions { input, transition_id: 0, compat_2_1: true };
    scheduler::schedule(&Arc::new(xml::parse(&cib).unwrap()), options).graph_element().to_text()
}

#[test]
fn a_failure_that_is_dated_before_the_start_is_recovered() {
    for (times, is_recovered) in [
        ((100, 100, 130), true),
        ((100, 100, 70), true),
        ((100, 160, 99), true),
        ((100, 101, 101), true),
        // The monitor failed, and has passed again since.
        ((100, 160, 130), false),
        ((100, 160, 100), false),
        ((100, 70, 40), false),
    ] {
        assert_eq!(graph(times, "", "").contains("a_stop_0"), is_recovered, "{times:?}");
    }
}

#[test]
fn a_failure_that_is_dated_in_the_future_expires_with_its_fail_count() {
    let timeout = "<nvpair id='t' name='failure-timeout' value='60s'/>";
    for (last, has_expired) in [(4900, true), (4990, false)] {
        let attributes = format!(
            "<nvpair id='c' name='fail-count-a#monitor_30000' value='1'/>\
             <nvpair id='l' name='last-failure-a#monitor_30000' value='{last}'/>"
        );
        let graph = graph((40_000, 40_000, 40_001), timeout, &attributes);
        assert_eq!(graph.contains("clear_failcount"), has_expired, "{last}");
    }
}
