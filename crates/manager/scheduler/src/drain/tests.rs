//! Three nodes, of which n3 is sick. The resource `it` prefers n3.

use super::*;
use crate::whatif::{Events, apply};

const SERVICE: &str = "<primitive id='it' class='ocf' provider='x' type='y'/>";

fn input() -> Input {
    Input { now: 1000, ..Input::default() }
}

fn set(tag: &str, id: &str, pairs: &str) -> String {
    let pairs = pairs.split(' ').filter_map(|it| it.split_once('='));
    let pair = |(name, value)| format!("<nvpair id='{id}-{name}' name='{name}' value='{value}'/>");
    format!("<{tag} id='{id}'>{}</{tag}>", pairs.map(pair).collect::<String>())
}

fn configuration(options: &str, attributes: [&str; 3], resources: &str) -> Arc<Element> {
    let (mut nodes, mut states) = (String::new(), String::new());
    for (id, pairs) in (1..).zip(attributes) {
        let pairs = set("instance_attributes", &format!("a{id}"), pairs);
        nodes += &format!("<node id='{id}' uname='n{id}'>{pairs}</node>");
        states += &format!(
            "<node_state id='{id}' uname='n{id}' in_ccm='true' crmd='online' join='member' \
             expected='member'/>"
        );
    }
    let options = set("cluster_property_set", "o", options);
    let text = format!(
        "<cib validate-with='pacemaker-3.9' have-quorum='1' dc-uuid='1'><configuration>\
         <crm_config>{options}</crm_config><nodes>{nodes}</nodes><resources>{resources}\
         <primitive id='power' class='stonith' type='fence_x'/></resources><constraints>\
         <rsc_location id='l' rsc='it' node='n3' score='INFINITY'/></constraints>\
         </configuration><status>{states}</status></cib>"
    );
    Arc::new(xml::parse(&text).unwrap())
}

fn settled(cib: &Arc<Element>) -> Arc<Element> {
    settle(cib, SettleOptions { input: input(), ..SettleOptions::default() }).cib
}

fn after(cib: &Arc<Element>, events: &Events) -> Arc<Element> {
    let mut changed = cib.clone();
    apply(&mut changed, events, &status(cib, input()), input().now).unwrap();
    changed
}

fn outcome(cib: &Arc<Element>) -> Outcome {
    let mut planned = cib.clone();
    let outcome = drain(&mut planned, "3", input());
    assert!(matches!(outcome, Outcome::Empty | Outcome::Moving) || planned == *cib);
    outcome
}

fn drained(cib: &Arc<Element>) -> Arc<Element> {
    let mut cib = settled(cib);
    assert_eq!(drain(&mut cib, "3", input()), Outcome::Moving);
    settled(&cib)
}

fn clone(meta: &str) -> String {
    let (meta, primitive) = (set("meta_attributes", "m", meta), SERVICE.replace("'it'", "'db'"));
    format!("<clone id='it'>{meta}{primitive}</clone>")
}

#[test]
fn what_can_run_elsewhere_moves_in_spite_of_a_shutdown_lock() {
    let remote = "<primitive id='it' class='ocf' provider='pacemaker' type='remote'/>\
                  <primitive id='other' class='ocf' provider='x' type='y'/>";
    let device = "<primitive id='it' class='stonith' type='fence_x'/>";
    for resource in [SERVICE, remote, device, &clone(""), &clone("promotable=true")] {
        let cib = configuration("shutdown-lock=true", ["master-db=1", "", "master-db=9"], resource);
        assert_eq!(outcome(&drained(&cib)), Outcome::Empty, "{resource}");
    }
}

#[test]
fn a_node_stays_for_what_cannot_move() {
    let unmanaged = format!(">{}</primitive>", set("meta_attributes", "m", "is-managed=false"));
    let running = settled(&configuration("", [""; 3], SERVICE));
    for (options, attributes, resource, need) in [
        ("maintenance-mode=true", [""; 3], SERVICE, Need::Maintenance),
        ("", ["", "", "maintenance=true"], SERVICE, Need::Maintenance),
        ("", [""; 3], &SERVICE.replace("/>", &unmanaged), Need::Unmanaged("it".into())),
        ("", ["standby=on", "standby=on", ""], SERVICE, Need::Stopped("it".into())),
        ("no-quorum-policy=ignore", [""; 3], SERVICE, Need::IgnoresQuorum),
        ("", ["", "shutdown=1", ""], SERVICE, Need::Quorum),
    ] {
        let configuration = Some(configuration(options, attributes, resource));
        let cib = after(&running, &Events { configuration, ..Events::default() });
        assert_eq!(outcome(&cib), Outcome::Needed(need));
    }
}

#[test]
fn a_node_stays_for_an_instance_without_a_replacement() {
    let of = |meta| outcome(&settled(&configuration("", ["", "", "master-db=9"], &clone(meta))));
    assert_eq!(of("promotable=true"), Outcome::Needed(Need::Unpromoted("db".into())));
    assert!(matches!(of("globally-unique=true"), Outcome::Needed(Need::Stopped(_))));
}

#[test]
fn an_absent_node_is_needed_when_the_others_cannot_run_a_service() {
    let names = |all: &str| all.split(' ').map(str::to_owned).collect();
    let empty = drained(&configuration("", [""; 3], SERVICE));
    let lost = after(&empty, &Events { node_fail: names("n3"), ..Events::default() });
    assert_eq!(outcome(&lost), Outcome::Unknown);
    let out = after(&empty, &Events { node_down: names("n3"), ..Events::default() });
    let with = |events: Events| outcome(&after(&out, &events));
    assert_eq!(with(Events { standby: names("n1"), ..Events::default() }), Outcome::Empty);
    let both = with(Events { standby: names("n1 n2"), ..Events::default() });
    assert_eq!(both, Outcome::Needed(Need::Stopped("it".into())));
    let failed = with(Events { node_fail: names("n2"), ..Events::default() });
    assert_eq!(failed, Outcome::Needed(Need::Fencing("n2".into())));
}
