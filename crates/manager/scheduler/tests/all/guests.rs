//! Tests guest nodes whose virtual machine has not been probed or whose connection was lost.
#![allow(clippy::unwrap_used, reason = "test fixtures are valid")]

use std::sync::Arc;

use scheduler::{Input, PlanOptions};
use xml::Element;

/// The history of a resource: one operation.
fn history(rsc: &str, task: &str, rc: u32) -> String {
    format!(
        "<lrm_resource id='{rsc}' class='ocf' provider='heartbeat' type='Dummy'><lrm_rsc_op \
         id='{rsc}_last_0' operation='{task}' operation_key='{rsc}_{task}_0' interval='0' \
         call-id='3' rc-code='{rc}' op-status='0' transition-key='4:1:7:x' \
         transition-magic='0:{rc};4:1:7:x'/></lrm_resource>"
    )
}

const PRIMITIVE: &str = "<primitive id='b' class='ocf' provider='heartbeat' type='Dummy'/>";

/// What the start of `b`, which prefers the second node, waits for.
fn awaited(histories: [&str; 2], guest: &str) -> Vec<String> {
    awaited_by("b_start_0", PRIMITIVE, histories, guest)
}

/// The operation keys of the actions that `action` waits for. `resource` defines `b`, which has a
/// promotion score on the second node. `histories` are those of the two cluster nodes, and `guest`
/// is the guest node's `node_state`, or empty.
fn awaited_by(action: &str, resource: &str, histories: [&str; 2], guest: &str) -> Vec<String> {
    let member = |id: u32, history: &str| {
        format!(
            "<node_state id='{id}' uname='n{id}' in_ccm='true' crmd='online' join='member' \
             expected='member'><lrm id='{id}'><lrm_resources>{history}</lrm_resources></lrm>\
             </node_state>"
        )
    };
    let text = format!(
        "<cib crm_feature_set='3.16.1' validate-with='pacemaker-3.9' have-quorum='1' \
         admin_epoch='0' epoch='1' num_updates='1'><configuration><crm_config/><nodes>\
         <node id='1' uname='n1'/><node id='2' uname='n2'><instance_attributes id='a'>\
         <nvpair id='a1' name='master-b' value='5'/></instance_attributes></node></nodes><resources>\
         <primitive id='f' class='stonith' type='fence_ipmilan'/>\
         <primitive id='vm' class='ocf' provider='heartbeat' type='Dummy'><meta_attributes id='m'>\
         <nvpair id='m1' name='remote-node' value='inside'/></meta_attributes></primitive>\
         {resource}</resources><constraints>\
         <rsc_location id='l' rsc='b' node='n2' score='50'/></constraints></configuration>\
         <status>{}{}{guest}</status></cib>",
        member(1, histories[0]),
        member(2, histories[1])
    );
    let cib = Arc::new(xml::parse(&text).unwrap());
    let input = Input { now: 1_700_000_000, ..Input::default() };
    let plan = scheduler::schedule(&cib, PlanOptions { input, ..PlanOptions::default() });
    let graph = plan.graph_element();
    let keys = |part: &Element| -> Vec<String> {
        let keys = part.descendants().filter_map(|element| element.get("operation_key"));
        keys.map(str::to_owned).collect()
    };
    let mut synapses = graph.children_named("synapse");
    let synapse = synapses.find(|synapse| keys(synapse.child("action_set").unwrap()) == [action]);
    keys(synapse.expect("the action is planned").child("inputs").unwrap())
}

#[test]
fn start_waits_for_virtual_machine_probes() {
    let inside = |state: &str, more: &str| {
        format!(
            "<node_state remote_node='true' id='inside' uname='inside' {state}>{more}</node_state>"
        )
    };
    let runs = history("b", "start", 0);
    let runs = format!("<lrm id='inside'><lrm_resources>{runs}</lrm_resources></lrm>");
    let b = history("b", "monitor", 7);
    let both = history("vm", "monitor", 7) + &b;
    // One node is unprobed: either the one where the virtual machine would start, or the other.
    for histories in [[&b, &both], [&both, &b]] {
        for guest in [
            String::new(),
            inside("in_ccm='false'", ""),
            inside("in_ccm='true'", ""),
            // The guest and its virtual machine are considered lost.
            inside("in_ccm='true'", &runs),
        ] {
            let awaited = awaited(histories.map(String::as_str), &guest);
            assert!(awaited.iter().any(|key| key == "vm_monitor_0"), "{guest}: {awaited:?}");
        }
    }
}

/// An undetected instance on the guest does no harm, unless the clone allows only one instance or
/// an instance would be promoted.
#[test]
fn clone_waits_for_virtual_machine_probes_only_if_instances_conflict() {
    let b = history("b", "monitor", 7);
    let both = history("vm", "monitor", 7) + &b;
    // Whether one of the actions waits, whichever node is the unprobed one.
    let waits = |actions: &[&str], name: &str, value: &str| {
        let clone = format!(
            "<clone id='c'><meta_attributes id='cm'><nvpair id='cm1' name='{name}' \
             value='{value}'/></meta_attributes>{PRIMITIVE}</clone>"
        );
        [[&b, &both], [&both, &b]].into_iter().all(|histories| {
            let awaited =
                |action: &&str| awaited_by(action, &clone, histories.map(String::as_str), "");
            actions.iter().flat_map(awaited).any(|key| key == "vm_monitor_0")
        })
    };
    assert!(waits(&["c_start_0"], "clone-max", "1"));
    assert!(!waits(&["c_start_0"], "clone-max", "3"));
    assert!(!waits(&["c_start_0"], "promotable", "true"));
    assert!(waits(&["c_start_0", "c_promote_0"], "promotable", "true"));
}

#[test]
fn running_guest_is_probed() {
    let b = history("b", "monitor", 7);
    let (found, not) = (history("vm", "monitor", 0) + &b, history("vm", "monitor", 7) + &b);
    assert_eq!(awaited([&found, &not], ""), ["b_monitor_0"]);
}

/// Each action's id, with the ids of its inputs.
fn waits(graph: &Element) -> Vec<(String, Vec<String>)> {
    let ids = |part: Option<&Element>| -> Vec<String> {
        let actions = part.into_iter().flat_map(Element::descendants);
        let actions = actions.filter(|element| element.has("operation"));
        actions.filter_map(|action| action.id().map(str::to_owned)).collect()
    };
    let synapses = graph.children_named("synapse");
    let pairs = synapses.map(|s| (ids(s.child("action_set")), ids(s.child("inputs"))));
    pairs.filter_map(|(set, inputs)| Some((set.first()?.clone(), inputs))).collect()
}

/// A virtual machine must be stopped because its connection was lost, and must also be probed on a
/// remote node that is being connected. In Pacemaker's graph these actions deadlock.
#[test]
fn remote_probe_does_not_wait_for_virtual_machine_stop() {
    let remote = |id: &str, task: &str, rc: u32| {
        let history = history(id, task, rc).replace("heartbeat", "pacemaker");
        history.replace("type='Dummy'", "type='remote'")
    };
    let started = history("vm", "start", 0) + &history("b", "monitor", 7);
    let failed = remote("inside", "monitor", 1)
        .replace(":7:x", ":0:x")
        .replace("_last_0'", "_last_failure_0'");
    let connection = remote("inside", "start", 0).replace("</lrm_resource>", "");
    let failed = failed.split_once("<lrm_rsc_op").unwrap().1;
    let failed = failed.replace("call-id", "op-digest='of other parameters' call-id");
    let text = format!(
        "<cib crm_feature_set='3.16.1' validate-with='pacemaker-3.9' have-quorum='1' \
         admin_epoch='0' epoch='1' num_updates='1'><configuration><crm_config/><nodes>\
         <node id='1' uname='n1'/></nodes><resources>\
         <primitive id='f' class='stonith' type='fence_ipmilan'/>\
         <primitive id='rem' class='ocf' provider='pacemaker' type='remote'/>\
         <primitive id='vm' class='ocf' provider='heartbeat' type='Dummy'><meta_attributes id='m'>\
         <nvpair id='m1' name='remote-node' value='inside'/></meta_attributes></primitive>\
         <primitive id='b' class='ocf' provider='heartbeat' type='Dummy'/></resources><constraints/>\
         </configuration><status><node_state id='1' uname='n1' in_ccm='true' crmd='online' \
         join='member' expected='member'><lrm id='1'><lrm_resources>{started}{}{connection}\
         <lrm_rsc_op{failed}</lrm_resources></lrm></node_state><node_state remote_node='true' \
         id='inside' uname='inside' in_ccm='true'><lrm id='inside'><lrm_resources>{}</lrm_resources>\
         </lrm></node_state></status></cib>",
        remote("rem", "monitor", 7),
        history("b", "start", 0),
    );
    let cib = Arc::new(xml::parse(&text).unwrap());
    let input = Input { now: 1_700_000_000, ..Input::default() };
    let plan = scheduler::schedule(&cib, PlanOptions { input, ..PlanOptions::default() });
    let graph = plan.graph_element();
    let mut left = waits(&graph);
    let text = plan.graph_text();
    assert!(text.contains("vm_stop_0") && text.contains("vm_monitor_0"), "{text}");
    // The fail count is cleared only after the connection has been stopped.
    let mut synapses = graph.children_named("synapse").map(Element::to_text);
    let clear_failcount = synapses
        .find(|s| s.contains("inside_clear_failcount_0\" on_node"))
        .expect("the fail count is cleared");
    assert!(
        clear_failcount.contains("<trigger>") && clear_failcount.contains("inside_stop_0"),
        "{clear_failcount}"
    );
    while !left.is_empty() {
        let before = left.len();
        let open: Vec<String> = left.iter().map(|(id, _)| id.clone()).collect();
        left.retain(|(_, inputs)| inputs.iter().any(|input| open.contains(input)));
        assert_ne!(left.len(), before, "these wait for each other: {left:?}\n{text}");
    }
}
