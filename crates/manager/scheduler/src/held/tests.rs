//! Three nodes. Unless a test says otherwise, `slow` is busy on n1, and `it` has failed on n2.

use std::collections::BTreeSet;
use std::sync::Arc;

use xml::Element;

use super::*;
use crate::whatif::{Events, SettleOptions, apply, settle};
use crate::{Input, PlanOptions, schedule, status};

const SLOW: Busy<'_> = Busy { resource: "slow", node: "n1", stops: false };
const RECOVERY: [&str; 2] = ["start it", "stop it"];
const IGNORED: [&str; 3] = ["monitor", "cancel", "clear_failcount"];
const NOTHING: [&str; 0] = [];

fn input() -> Input {
    Input { now: 1000, ..Input::default() }
}

fn primitive(id: &str, inner: &str) -> String {
    format!("<primitive id='{id}' class='ocf' provider='x' type='y'>{inner}</primitive>")
}

fn primitives(ids: &str) -> String {
    ids.split(' ').map(|id| primitive(id, "")).collect()
}

fn pair(tag: &str, id: &str, name: &str, value: &str) -> String {
    format!("<{tag} id='{id}-s'><nvpair id='{id}-p' name='{name}' value='{value}'/></{tag}>")
}

fn clone(id: &str, option: &str) -> String {
    let meta = pair("meta_attributes", id, option, "true");
    format!("<clone id='{id}-c'>{meta}{}</clone>", primitives(id))
}

fn order(first: &str, then: &str, more: &str) -> String {
    format!("<rsc_order id='{first}-{then}' first='{first}' then='{then}' {more}/>")
}

fn location(id: &str, node: &str, score: &str) -> String {
    format!("<rsc_location id='{id}-{node}' rsc='{id}' node='{node}' score='{score}'/>")
}

/// A cluster in which everything runs.
fn running(resources: &str, constraints: &str) -> Arc<Element> {
    let (mut nodes, mut states) = (String::new(), String::new());
    for id in 1..=3 {
        let capacity = pair("utilization", &format!("u{id}"), "cpu", "4");
        nodes += &format!("<node id='{id}' uname='n{id}'>{capacity}</node>");
        states += &format!(
            "<node_state id='{id}' uname='n{id}' in_ccm='true' crmd='online' join='member' \
             expected='member'/>"
        );
    }
    let options = pair("cluster_property_set", "o", "placement-strategy", "utilization");
    let homes = [("slow", "n1"), ("it", "n2"), ("power", "n1")];
    let homes = homes.map(|(id, node)| location(id, node, "100")).concat();
    let defaults = pair("meta_attributes", "d", "resource-stickiness", "1");
    let text = format!(
        "<cib validate-with='pacemaker-3.9' have-quorum='1' dc-uuid='3'><configuration>\
         <crm_config>{options}</crm_config><nodes>{nodes}</nodes><resources>{resources}\
         <primitive id='power' class='stonith' type='fence_x'/></resources>\
         <constraints>{homes}{constraints}</constraints><rsc_defaults>{defaults}</rsc_defaults>\
         </configuration><status>{states}</status></cib>"
    );
    settle(
        &Arc::new(xml::parse(&text).unwrap()),
        SettleOptions { input: input(), ..SettleOptions::default() },
    )
    .cib
}

/// The actions that run at once, without [`IGNORED`] ones.
fn free(mut cib: Arc<Element>, events: &Events, busy: Busy<'_>) -> Vec<String> {
    let state = status(&cib, input());
    apply(&mut cib, events, &state, input().now).unwrap();
    let mut plan = schedule(&cib, PlanOptions { input: input(), ..PlanOptions::default() });
    assert!(!plan.graph.is_empty());
    Held::find(&plan, &[busy]).remove_from(&mut plan);
    let kept: BTreeSet<ActIx> = plan.graph.steps().map(|it| it.action).collect();
    assert!(plan.graph.steps().flat_map(|it| it.inputs).all(|it| kept.contains(it)));
    let actions = kept.iter().map(|it| &plan.actions[*it]);
    let names =
        actions.filter(|it| it.not(flag::PSEUDO) && !IGNORED.contains(&&*it.task)).map(|it| {
            let node = &plan.cluster().nodes[it.node.unwrap()].name;
            format!(
                "{} {}",
                it.task,
                base_id(it.rsc.map_or(node, |rsc| &plan.cluster().rscs[rsc].id))
            )
        });
    BTreeSet::from_iter(names).into_iter().collect()
}

fn failures(ids: &str) -> Events {
    Events {
        resource_fail: ids.split(' ').map(|it| (it.into(), None)).collect(),
        ..Events::default()
    }
}

fn recovery(resources: &str, constraints: &str) -> Vec<String> {
    free(running(resources, constraints), &failures("it"), SLOW)
}

fn loss_of_n2(resources: &str, constraints: &str, busy: Busy<'_>) -> Vec<String> {
    let events = Events { node_fail: vec!["n2".into()], ..Events::default() };
    free(running(resources, constraints), &events, busy)
}

#[test]
fn an_unrelated_resource_recovers_and_a_busy_one_does_not() {
    assert_eq!(free(running(&primitives("slow it"), ""), &failures("slow it"), SLOW), RECOVERY);
}

#[test]
fn each_kind_of_constraint_holds_in_both_directions() {
    for (a, b) in [("slow", "it"), ("it", "slow")] {
        let with =
            |score| format!("<rsc_colocation id='c' rsc='{a}' with-rsc='{b}' score='{score}'/>");
        for constraint in [
            order(a, b, ""),
            order(a, b, "kind='Optional'"),
            order(a, b, "kind='Serialize'"),
            order(a, b, "first-action='stop' then-action='start' symmetrical='false'"),
            order(a, "x", "kind='Optional'") + &order("x", b, "kind='Optional'"),
            with("1"),
            with("-INFINITY"),
            format!(
                "<rsc_order id='any'><resource_set id='s1' sequential='false' require-all='false'>\
                 <resource_ref id='{a}'/><resource_ref id='x'/></resource_set>\
                 <resource_set id='s2'><resource_ref id='{b}'/></resource_set></rsc_order>"
            ),
        ] {
            assert_eq!(recovery(&primitives("slow it x"), &constraint), NOTHING, "{constraint}");
        }
    }
}

#[test]
fn a_group_or_a_clone_waits_as_a_whole() {
    assert_eq!(recovery(&format!("<group id='g'>{}</group>", primitives("slow it")), ""), NOTHING);
    for (option, resource) in [("interleave", "slow"), ("globally-unique", "slow:0")] {
        let events = Events { standby: vec!["n2".into()], ..Events::default() };
        let cib = running(&(clone("slow", option) + &primitives("it")), "");
        assert_eq!(free(cib, &events, Busy { resource, ..SLOW }), RECOVERY);
    }
}

#[test]
fn users_of_one_storage_are_independent_while_it_stays() {
    let resources = primitives("slow it") + &clone("disk", "notify");
    let orders = order("disk-c", "slow", "") + &order("disk-c", "it", "");
    assert_eq!(recovery(&resources, &orders), RECOVERY);
    assert_eq!(loss_of_n2(&resources, &orders, SLOW), ["notify disk", "start it", "stonith n2"]);
    let events = Events { standby: vec!["n2".into()], ..Events::default() };
    assert_eq!(free(running(&resources, &orders), &events, SLOW), NOTHING);
}

#[test]
fn utilization_holds_what_shares_a_node() {
    let sized =
        ["slow", "it"].map(|id| primitive(id, &pair("utilization", id, "cpu", "1"))).concat();
    assert_eq!(recovery(&sized, ""), RECOVERY);
    assert_eq!(recovery(&sized, &location("it", "n1", "INFINITY")), NOTHING);
}

#[test]
fn a_guest_node_waits_for_the_actions_in_it_and_they_wait_for_it() {
    let machine = |id| primitive(id, &pair("meta_attributes", id, "remote-node", "guest"));
    let cib = running(&(machine("it") + &primitives("slow")), "");
    assert_eq!(free(cib, &failures("it"), Busy { node: "guest", ..SLOW }), NOTHING);
    let inside = location("it", "guest", "INFINITY");
    assert_eq!(recovery(&(machine("slow") + &primitives("it")), &inside), NOTHING);
}

#[test]
fn fencing_waits_only_if_a_notification_would_be_lost() {
    let plain = primitives("slow it");
    assert_eq!(loss_of_n2(&plain, "", SLOW), ["start it", "stonith n2"]);
    assert_eq!(loss_of_n2(&plain, &order("slow", "it", ""), SLOW), ["stonith n2"]);
    assert_eq!(loss_of_n2(&plain, "", Busy { resource: "removed", ..SLOW }), ["stonith n2"]);
    let with = |option| loss_of_n2(&(clone("slow", option) + &primitives("it")), "", SLOW);
    assert_eq!(with("interleave"), ["start it", "stonith n2"]);
    assert_eq!(with("notify"), NOTHING);
}

/// Changes the state of a node.
fn set_state(cib: &mut Arc<Element>, id: &str, change: impl Fn(&mut Element)) {
    let status = Arc::make_mut(cib).child_or_new("status");
    change(status.child_with_id_mut("node_state", id).unwrap());
}

fn request_fencing(state: &mut Element) {
    let request = xml::parse(&pair("instance_attributes", "t", "terminate", "1")).unwrap();
    state.child_or_new("transient_attributes").push(request);
}

#[test]
fn fencing_waits_for_a_stop_on_its_target_unless_that_is_lost() {
    let guest = primitive("it", &pair("meta_attributes", "it", "remote-node", "guest"));
    for (node, stops, crmd, waits) in [
        ("n2", true, "online", true),
        ("guest", true, "online", true),
        ("n2", false, "online", false),
        ("n1", true, "online", false),
        ("n2", true, "offline", false),
        ("guest", true, "offline", false),
    ] {
        let resources = if node == "guest" { guest.clone() } else { primitives("it") };
        let mut cib = running(&(resources + &primitives("slow")), "");
        set_state(&mut cib, "2", request_fencing);
        set_state(&mut cib, "2", |it| it.set("crmd", crmd));
        let free = free(cib, &Events::default(), Busy { node, stops, ..SLOW });
        assert_eq!(!free.contains(&"stonith n2".to_owned()), waits, "{node} {stops} {crmd}");
    }
}

#[test]
fn a_lost_node_is_fenced_while_the_fencing_of_a_member_waits() {
    for is_concurrent in ["true", "false"] {
        let mut cib = running(&primitives("slow it"), "");
        let option = pair("cluster_property_set", "c", "concurrent-fencing", is_concurrent);
        let configuration = Arc::make_mut(&mut cib).child_or_new("configuration");
        configuration.child_or_new("crm_config").push(xml::parse(&option).unwrap());
        set_state(&mut cib, "1", request_fencing);
        let events = Events { node_fail: vec!["n2".into()], ..Events::default() };
        let mut free = free(cib, &events, Busy { stops: true, ..SLOW });
        free.retain(|it| it != "start power");
        assert_eq!(free, ["stonith n2"], "{is_concurrent}");
    }
}

#[test]
fn neither_the_dc_nor_a_busy_node_shuts_down() {
    for (node, busy, shuts_down) in [("2", "n1", true), ("2", "n2", false), ("3", "n1", false)] {
        let mut cib = running(&primitives("slow it"), "");
        let status = Arc::make_mut(&mut cib).child_or_new("status");
        let request = xml::parse(&pair("instance_attributes", "t", "shutdown", "1")).unwrap();
        let state = status.child_with_id_mut("node_state", node).unwrap();
        state.child_or_new("transient_attributes").push(request);
        let free = free(cib, &Events::default(), Busy { node: busy, ..SLOW });
        assert_eq!(free.contains(&format!("do_shutdown n{node}")), shuts_down, "{free:?}");
    }
}

#[test]
fn a_held_probe_does_not_hold_a_new_remote_node() {
    let mut cib = running(&primitives("slow it"), "");
    let remote = "<primitive id='far' class='ocf' provider='pacemaker' type='remote'/>";
    let configuration = Arc::make_mut(&mut cib).child_or_new("configuration");
    configuration.child_or_new("resources").push(xml::parse(remote).unwrap());
    assert_eq!(free(cib, &failures("it"), SLOW), ["start far", "start it", "stop it"]);
}
