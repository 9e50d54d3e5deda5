//! Tests remote nodes whose controller was lost while operations or fencing were in progress.
#![allow(clippy::unwrap_used, reason = "test fixtures are valid")]

use std::sync::Arc;

use scheduler::{Input, PlanOptions};

const NOW: i64 = 1_700_000_000;

/// One cluster node, one resource, and a remote node whose connection was stopped cleanly.
/// `state` holds additional attributes for the remote node's `node_state`.
fn document(state: &str) -> String {
    format!(
        "<cib crm_feature_set='3.16.1' validate-with='pacemaker-3.9' have-quorum='1' admin_epoch='0' \
         epoch='1' num_updates='1'><configuration><crm_config/><nodes><node id='1' uname='n1'/></nodes>\
         <resources><primitive id='f' class='stonith' type='fence_ipmilan'/>\
         <primitive id='rem1' class='ocf' provider='pacemaker' type='remote'/>\
         <primitive id='a' class='ocf' provider='pacemaker' type='Dummy'/></resources><constraints/>\
         </configuration><status><node_state id='1' uname='n1' in_ccm='true' crmd='online' \
         join='member' expected='member'><lrm id='1'><lrm_resources>\
         <lrm_resource id='rem1' class='ocf' provider='pacemaker' type='remote'>\
         <lrm_rsc_op id='rem1_last_0' operation='stop' operation_key='rem1_stop_0' interval='0' \
         call-id='4' rc-code='0' op-status='0' transition-key='4:1:0:x' \
         transition-magic='0:0;4:1:0:x' last-rc-change='{NOW}'/></lrm_resource></lrm_resources></lrm>\
         </node_state><node_state remote_node='true' id='rem1' uname='rem1' in_ccm='false' \
         {state}/></status></cib>"
    )
}

fn summary(text: &str) -> Vec<String> {
    let cib = Arc::new(xml::parse(text).unwrap());
    let input = Input { now: NOW, ..Input::default() };
    let options = PlanOptions { input, transition_id: 1, compat_2_1: false };
    let lines = scheduler::schedule(&cib, options).summary;
    lines.iter().map(|l| l.text.split_whitespace().collect::<Vec<_>>().join(" ")).collect()
}

#[test]
fn unfinished_fencing_is_requested_again() {
    let fence = "Fence (reboot) rem1 'its fencing began and is not known to have ended'";
    for (state, expected) in [
        ("", false),
        ("node_fencing='0'", false),
        ("node_fencing='1'", true),
        ("node_fencing='soon'", false),
    ] {
        let lines = summary(&document(state));
        assert_eq!(lines.iter().any(|line| line.contains(fence)), expected, "{state}: {lines:#?}");
    }
}

/// If the node were reconnected first, the late fencing result would be mistaken for a new one.
#[test]
fn reconnect_waits_for_fencing() {
    // The node's history is still present.
    let history = "node_fencing='1'><lrm id='rem1'><lrm_resources><lrm_resource id='a' class='ocf' \
        provider='pacemaker' type='Dummy'><lrm_rsc_op id='a_last_0' operation='start' \
        operation_key='a_start_0' interval='0' call-id='3' rc-code='0' op-status='0' \
        transition-key='3:1:0:x' transition-magic='0:0;3:1:0:x'/></lrm_resource></lrm_resources>\
        </lrm></node_state>";
    let text = document("node_fencing='1'").replace("node_fencing='1'/>", history);
    let lines = summary(&text);
    assert!(lines.iter().any(|line| line.starts_with("Fence (reboot) rem1")), "{lines:#?}");
}

/// The controller that held the connection may have started a resource just before it died.
#[test]
fn start_waits_for_remote_reconnect() {
    let history = "><lrm id='rem1'><lrm_resources><lrm_resource id='a' class='ocf' \
        provider='pacemaker' type='Dummy'><lrm_rsc_op id='a_last_0' operation='monitor' \
        operation_key='a_monitor_0' interval='0' call-id='3' rc-code='7' op-status='0' \
        transition-key='3:1:7:x' transition-magic='0:7;3:1:7:x'/></lrm_resource></lrm_resources>\
        </lrm></node_state>";
    let here = "<rsc_location id='l' rsc='a' node='n1' score='50'/></constraints>";
    for (state, waits) in [
        ("in_ccm='true'", true),
        ("in_ccm='false'", false),
        ("in_ccm='true' node_fenced='1'", false),
    ] {
        let text = document("").replace("<constraints/>", &format!("<constraints>{here}"));
        let (before, after) = text.split_once("in_ccm='false'").unwrap();
        let after = after.split_once("/>").unwrap().1;
        let cib = Arc::new(xml::parse(&format!("{before}{state}{history}{after}")).unwrap());
        let input = Input { now: NOW, ..Input::default() };
        let options = PlanOptions { input, transition_id: 1, compat_2_1: false };
        let graph = scheduler::schedule(&cib, options).graph_element();
        let has = |part: Option<&xml::Element>, key: &str| {
            let mut all = part.into_iter().flat_map(xml::Element::descendants);
            all.any(|element| element.get("operation_key") == Some(key))
        };
        let mut synapses = graph.children_named("synapse");
        let start = synapses.find(|s| has(s.child("action_set"), "a_start_0")).expect("it starts");
        assert_eq!(has(start.child("inputs"), "rem1_start_0"), waits, "{state}");
    }
}

#[test]
fn a_simulation_fences_a_failed_remote_node_once() {
    use scheduler::whatif::{Events, SettleOptions, apply, settle};
    for parameters in ["", "<nvpair id='r' name='reconnect_interval' value='60'/>"] {
        let connection = format!(
            "type='remote'><instance_attributes id='p'>{parameters}</instance_attributes></primitive>"
        );
        // The state that `crm_simulate` writes for a remote node lacks that attribute.
        let text = document("").replace("remote_node='true' ", "");
        let cib = xml::parse(&text.replace("type='remote'/>", &connection)).unwrap();
        let input = Input { now: NOW, ..Input::default() };
        let options = SettleOptions { input, ..SettleOptions::default() };
        let mut running = settle(&Arc::new(cib), options);
        let events = Events { node_fail: vec!["rem1".into()], ..Events::default() };
        apply(&mut running.cib, &events, &running.state, NOW).unwrap();
        let after = settle(&running.cib, options);
        assert_eq!((&after.fenced[..], after.stable), (&["rem1".into()][..], true), "{parameters}");
    }
}
