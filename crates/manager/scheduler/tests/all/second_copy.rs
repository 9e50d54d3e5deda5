//! No plan starts or promotes what may still be active on a node that is out of reach.
#![allow(clippy::unwrap_used, reason = "test fixtures are valid")]

use std::sync::Arc;

use scheduler::action::flag;
use scheduler::{Input, PlanOptions};

/// At the time 0, no node counts as online.
fn options() -> PlanOptions {
    let input = Input { now: 1_700_000_000, ..Input::default() };
    PlanOptions { input, ..PlanOptions::default() }
}

#[test]
fn a_frozen_partition_restarts_after_a_failed_monitor_but_not_after_a_failed_probe() {
    for (interval, starts) in [(10_000, true), (0, false)] {
        let key = "1:1:0:6786b6a2-3f80-428f-b0a3-a1a9af40dbae";
        let document = format!(
            "<cib crm_feature_set='3.16.1' validate-with='pacemaker-3.9' have-quorum='0' \
             admin_epoch='0' epoch='1' num_updates='1'><configuration><crm_config>\
             <cluster_property_set id='o'><nvpair id='o1' name='stonith-enabled' value='false'/>\
             <nvpair id='o2' name='no-quorum-policy' value='freeze'/></cluster_property_set>\
             </crm_config><nodes><node id='1' uname='n1'/></nodes><resources>\
             <primitive id='a' class='ocf' provider='x' type='y'/></resources><constraints/>\
             </configuration><status><node_state id='1' uname='n1' in_ccm='true' crmd='online' \
             join='member' expected='member'><lrm id='1'><lrm_resources><lrm_resource id='a' \
             class='ocf' provider='x' type='y'><lrm_rsc_op id='a_last_failure_0' \
             operation_key='a_monitor_{interval}' operation='monitor' transition-key='{key}' \
             transition-magic='2:1;{key}' call-id='5' rc-code='1' op-status='2' \
             interval='{interval}'/></lrm_resource></lrm_resources></lrm></node_state></status></cib>"
        );
        let cib = Arc::new(xml::parse(&document).unwrap());
        let plan = scheduler::schedule(&cib, options());
        let actions = plan.actions.of(plan.cluster().find_resource("a").unwrap());
        let runs = |task: &str| {
            let mut all = actions.iter().map(|it| &plan.actions[*it]);
            all.any(|it| it.task == task && it.is(flag::RUNNABLE) && it.not(flag::OPTIONAL))
        };
        assert_eq!((runs("stop"), runs("start")), (true, starts), "{interval}");
    }
}

#[test]
fn a_frozen_partition_does_not_recover_from_a_member_that_it_fences() {
    for (have_quorum, starts) in [(1, true), (0, false)] {
        let state = |id: u32, membership: &str, rc: u32| {
            let key = format!("1:1:{rc}:6786b6a2-3f80-428f-b0a3-a1a9af40dbae");
            format!(
                "<node_state id='{id}' uname='n{id}' in_ccm='true' {membership} expected='member'>\
                 <lrm id='{id}'><lrm_resources><lrm_resource id='a' class='ocf' provider='x' \
                 type='y'><lrm_rsc_op id='a_last_0' operation_key='a_monitor_0' \
                 operation='monitor' transition-key='{key}' transition-magic='0:{rc};{key}' \
                 call-id='5' rc-code='{rc}' op-status='0' interval='0'/></lrm_resource>\
                 </lrm_resources></lrm></node_state>"
            )
        };
        let document = format!(
            "<cib crm_feature_set='3.16.1' validate-with='pacemaker-3.9' \
             have-quorum='{have_quorum}' admin_epoch='0' epoch='1' num_updates='1'><configuration>\
             <crm_config><cluster_property_set id='o'><nvpair id='o1' name='have-watchdog' \
             value='true'/><nvpair id='o2' name='no-quorum-policy' value='freeze'/>\
             </cluster_property_set></crm_config><nodes><node id='1' uname='n1'/>\
             <node id='2' uname='n2'/></nodes><resources><primitive id='a' class='ocf' \
             provider='x' type='y'/></resources><constraints/></configuration><status>{}{}\
             </status></cib>",
            state(1, "crmd='online' join='member'", 7),
            state(2, "crmd='offline' join='down'", 0),
        );
        let plan = scheduler::schedule(&Arc::new(xml::parse(&document).unwrap()), options());
        let actions = plan.actions.of(plan.cluster().find_resource("a").unwrap());
        let mut all = actions.iter().map(|it| &plan.actions[*it]);
        assert_eq!(all.any(|it| it.task == "start" && it.is(flag::RUNNABLE)), starts);
    }
}

#[test]
fn a_promoted_instance_on_a_pending_node_prevents_another_promotion() {
    for (rc_on_n2, promotes) in [(0, true), (8, false)] {
        let state = |id: u32, membership: &str, rc: u32| {
            let key = format!("1:1:{rc}:6786b6a2-3f80-428f-b0a3-a1a9af40dbae");
            format!(
                "<node_state id='{id}' uname='n{id}' in_ccm='true' {membership}><lrm id='{id}'>\
                 <lrm_resources><lrm_resource id='a' class='ocf' provider='x' type='y'>\
                 <lrm_rsc_op id='a_last_0' operation_key='a_monitor_0' operation='monitor' \
                 transition-key='{key}' transition-magic='0:{rc};{key}' call-id='5' rc-code='{rc}' \
                 op-status='0' interval='0'/></lrm_resource></lrm_resources></lrm></node_state>"
            )
        };
        let document = format!(
            "<cib crm_feature_set='3.16.1' validate-with='pacemaker-3.9' have-quorum='1' \
             admin_epoch='0' epoch='1' num_updates='1'><configuration><crm_config/><nodes>\
             <node id='1' uname='n1'><instance_attributes id='i'>\
             <nvpair id='i1' name='master-a' value='5'/></instance_attributes></node>\
             <node id='2' uname='n2'/></nodes><resources><clone id='c'><meta_attributes id='m'>\
             <nvpair id='m1' name='promotable' value='true'/></meta_attributes>\
             <primitive id='a' class='ocf' provider='x' type='y'/></clone>\
             <primitive id='f' class='stonith' type='fence_x'/></resources><constraints/>\
             </configuration><status>{}{}</status></cib>",
            state(1, "crmd='online' join='member' expected='member'", 0),
            state(2, "crmd='offline' join='down' expected='down'", rc_on_n2),
        );
        let cib = Arc::new(xml::parse(&document).unwrap());
        let plan = scheduler::schedule(&cib, options());
        let instance = plan.cluster().find_resource("a:0").unwrap();
        let mut actions = plan.actions.of(instance).iter().map(|it| &plan.actions[*it]);
        let is_planned = actions.any(|it| it.task == "promote" && it.not(flag::OPTIONAL));
        assert_eq!(is_planned, promotes, "{rc_on_n2}");
    }
}

#[test]
fn a_resource_in_maintenance_that_runs_twice_does_not_stop_what_follows_it() {
    let history = |id: &str| {
        format!(
            "<lrm_resource id='{id}' class='ocf' provider='x' type='y'><lrm_rsc_op id='{id}_last_0' \
             operation_key='{id}_start_0' operation='start' transition-key='1:1:0:x' call-id='5' \
             rc-code='0' op-status='0' interval='0' op-digest='f2317cad3d54cec5d7d7aa7d0bf35cf8'/>\
             </lrm_resource>"
        )
    };
    let node = |id: u32, resources: String| {
        format!(
            "<node_state id='{id}' uname='n{id}' in_ccm='true' crmd='online' join='member' \
             expected='member'><lrm id='{id}'><lrm_resources>{resources}</lrm_resources></lrm>\
             </node_state>"
        )
    };
    for in_maintenance in [false, true] {
        let document = format!(
            "<cib crm_feature_set='3.16.1' validate-with='pacemaker-3.9' have-quorum='1' \
             admin_epoch='0' epoch='1' num_updates='1'><configuration><crm_config>\
             <cluster_property_set id='o'><nvpair id='o1' name='stonith-enabled' value='false'/>\
             </cluster_property_set></crm_config><nodes><node id='1' uname='n1'/>\
             <node id='2' uname='n2'/></nodes><resources><primitive id='a' class='ocf' provider='x' \
             type='y'><meta_attributes id='m'><nvpair id='m1' name='maintenance' \
             value='{in_maintenance}'/></meta_attributes></primitive><primitive id='b' class='ocf' \
             provider='x' type='y'/></resources><constraints><rsc_order id='c' first='a' then='b'/>\
             <rsc_location id='l' rsc='b' node='n1' score='100'/></constraints></configuration>\
             <status>{}{}</status></cib>",
            node(1, history("a") + &history("b")),
            node(2, history("a"))
        );
        let cib = Arc::new(xml::parse(&document).unwrap());
        let input = options().input.in_cluster(&cib);
        let plan = scheduler::schedule(&cib, PlanOptions { input, ..options() });
        assert_eq!(plan.graph_element().to_text().contains("b_stop_0"), !in_maintenance);
    }
}
