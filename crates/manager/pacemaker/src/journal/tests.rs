//! Tests of how membership changes, CIB patches, plans and fencing results become journal events.

use base::{NodeId, Time};
use events::recorder::Input;
use events::{Draft, EventData, EventId};
use scheduler::summary::{Change, Item};
use xml::Element;

use super::drafts;
use super::observer::Observer;
use crate::cluster::group::{Address, Group};

fn address(node: u32) -> Address {
    Address { node: NodeId(node), pid: 7 }
}

fn group() -> Group {
    let mut group = Group::new(address(1), "n1", false);
    group.set_names((1..=3).map(|n| (NodeId(n), format!("n{n}"))).collect());
    group
}

/// The event's text, followed by its exit reason or error text if it has one.
fn sentence(draft: Draft) -> String {
    let event = draft.into_event(EventId::default(), "n1");
    event.data.says().map_or_else(|| event.text.clone(), |says| format!("{} {says}", event.text))
}

fn sentences(inputs: Vec<Input>) -> Vec<String> {
    let text = |input| match input {
        Input::Draft(draft) => sentence(draft),
        other => format!("{other:?}"),
    };
    inputs.into_iter().map(text).collect()
}

fn confchg(
    observer: &mut Observer,
    group: &mut Group,
    members: &[u32],
    left: &[u32],
) -> Vec<String> {
    let addresses = |ids: &[u32]| ids.iter().copied().map(address).collect::<Vec<_>>();
    let events = group.confchg(Time::ZERO, &addresses(members), &addresses(left));
    sentences(events.iter().flat_map(|event| observer.on_group(group, event)).collect())
}

#[test]
fn a_lost_node_is_recorded_before_the_loss_of_quorum() {
    let (mut observer, mut group) = (Observer::default(), group());
    let ids = [1, 2, 3].map(NodeId);
    let quorum = sentences(observer.on_quorum(&group, true, 4, &ids));
    assert_eq!(quorum, ["The partition of n1, n2, n3 has quorum."]);
    assert_eq!(confchg(&mut observer, &mut group, &[1, 2], &[]), ["n1 joined the cluster."]);
    let dc = "<diff><change operation='modify'><change-result><cib dc-uuid='2'/></change-result>\
              </change></diff>";
    observer.on_patch(&group, &xml::parse(dc).unwrap(), true);
    assert_eq!(confchg(&mut observer, &mut group, &[1, 2, 3], &[]), ["n3 joined the cluster."]);
    assert_eq!(confchg(&mut observer, &mut group, &[1, 2], &[3]), ["n3 left the cluster."]);
    assert!(observer.on_quorum(&group, true, 8, &ids[..2]).is_empty());
    assert!(observer.on_quorum(&group, false, 12, &ids[..1]).is_empty());
    group.nodes_down(&[NodeId(2)]);
    let lost = confchg(&mut observer, &mut group, &[1], &[2]);
    assert_eq!(lost, ["n2 is lost.", "The partition of n1 has no quorum."]);
    assert_eq!(sentences(observer.on_exit(&group)), ["n1 left the cluster."]);
}

#[test]
fn a_node_that_starts_alone_reports_only_its_own_join() {
    let (mut observer, mut group) = (Observer::default(), group());
    observer.on_quorum(&group, false, 4, &[NodeId(1)]);
    assert!(confchg(&mut observer, &mut group, &[1], &[]).is_empty());
    let merged = sentences(observer.on_quorum(&group, true, 8, &[1, 2, 3].map(NodeId)));
    assert_eq!(merged, ["The partition of n1, n2, n3 has quorum.", "n1 joined the cluster."]);
    assert!(confchg(&mut observer, &mut group, &[1, 2, 3], &[]).is_empty());
}

/// A history entry. `expected` is the exit code that the transition expects.
fn entry(op: &str, expected: i32, rc: i32, status: i32) -> String {
    format!(
        "<lrm_rsc_op id='x' operation_key='{op}' transition-key='3:9:{expected}:u' call-id='5' \
         rc-code='{rc}' op-status='{status}' exec-time='1500' exit-reason=''/>"
    )
}

fn observe(changes: &str, is_replacement: bool) -> Vec<String> {
    let patch = xml::parse(&format!("<diff format='2'>{changes}</diff>")).unwrap();
    sentences(Observer::default().on_patch(&group(), &patch, is_replacement))
}

#[test]
fn results_are_read_from_patches() {
    let create = |node: &str, below: &str, inner: &str| {
        let path = format!("/cib/status/node_state[@id='{node}']{below}");
        format!("<change operation='create' path=\"{path}\">{inner}</change>")
    };
    for (entry, expected) in [
        (entry("web_start_0", 0, 0, 0), Some("The start of web on n2 succeeded.")),
        (entry("web_start_0", 0, 5, 7), Some("The start of web on n2 failed.")),
        (entry("a_b_migrate_to_0", 0, 1, 2), Some("The migrate_to of a_b on n2 timed out.")),
        (entry("web_monitor_2000", 0, 7, 0), Some("The monitor of web on n2 failed.")),
        (entry("web_monitor_0", 7, 1, 0), Some("The monitor of web on n2 failed.")),
        (entry("web_monitor_0", 7, 0, 0), None),
        (entry("web_monitor_2000", 8, 8, 0), None),
        (entry("web_start_0", 0, 193, -1), None),
        (entry("web", 0, 0, 0), None),
    ] {
        let change =
            create("2", "/lrm/lrm_resources", &format!("<lrm_resource>{entry}</lrm_resource>"));
        assert_eq!(observe(&change, false), Vec::from_iter(expected), "{entry}");
        assert!(observe(&change, true).is_empty());
    }
    let start = entry("web_start_0", 0, 0, 0);
    assert_eq!(
        observe(&create("far", "/lrm", &start), false),
        ["The start of web on far succeeded."]
    );
    let history =
        format!("<lrm><lrm_resources><lrm_resource>{start}</lrm_resource></lrm_resources></lrm>");
    assert!(observe(&create("2", "", &history), false).is_empty());
}

#[test]
fn a_copy_of_the_cib_names_the_dc_without_an_event() {
    let change = "<change operation='modify' path='/cib'><change-list>\
                  <change-attr name='dc-uuid' operation='set' value='2'/></change-list>\
                  <change-result><cib dc-uuid='2'/></change-result></change>";
    let dc = format!("{:?}", Input::Dc(Some(NodeId(2))));
    assert_eq!(observe(change, false), [&dc, "n2 is the DC."]);
    assert_eq!(observe(change, true), [dc]);
}

#[test]
fn a_change_names_objects_and_author_but_no_value() {
    let document = |epoch: u32, option: &str, password: &str, more: &str| {
        let text = format!(
            "<cib admin_epoch='0' epoch='{epoch}' num_updates='0' update-user='alice'><configuration>\
             <crm_config><cluster_property_set id='s'>{option}</cluster_property_set></crm_config>\
             <resources><group id='shop'><primitive id='db'><instance_attributes id='i'>\
             <nvpair id='p' name='password' value='{password}'/></instance_attributes></primitive>\
             </group>{more}</resources></configuration><status/></cib>"
        );
        xml::parse(&text).unwrap()
    };
    let option = "<nvpair id='o' name='maintenance-mode' value='true'/>";
    let (old, new) =
        (document(6, "", "a", ""), document(7, option, "hunter2", "<primitive id='web'/>"));
    let change = |client: &str, old: &Element| {
        let patch =
            Element::new("cib_update_result").with_child(cib::diff::diff(old, &new).unwrap());
        let notification = Element::new("notify").with("cib_clientname", client).with("src", "n2");
        drafts::change(&notification.with("cib_rc", "0").with_child(patch), &new)
    };
    let draft = change("crm", &old).unwrap();
    let EventData::Change { number: 7, by: Some(by), objects, .. } = &draft.data else {
        panic!("{draft:?}")
    };
    let mut objects = objects.clone();
    objects.sort();
    assert_eq!(
        (by.as_str(), objects.join(" ").as_str()),
        ("alice", "db maintenance-mode shop web")
    );
    assert!(!format!("{draft:?}").contains("hunter2"));
    assert_eq!(draft.node.as_deref(), Some("n2"));
    assert_eq!(change("crmd", &old), None);
    assert_eq!(change("crm", &new.clone().with("epoch", "6")), None);
}

#[test]
fn a_large_decision_fits_into_a_record() {
    let start = |n: usize| {
        Item::Rsc(Change {
            verb: "Move",
            rsc: format!("vm-{n}"),
            from: Some("n2".into()),
            to: Some("n3".into()),
            roles: ("Started", "Started"),
            show_roles: false,
            reason: None,
            blocked: false,
        })
    };
    let fence = Item::Node { task: "Fence (off)".into(), node: "n2".into(), reason: "lost".into() };
    let items: Vec<Item> = std::iter::once(fence).chain((0..1000).map(start)).collect();
    let draft = Draft::new(
        scheduler::decision::Decision::of_items(&items).event(4, Some("/somewhere/pe-warn-3.bz2")),
    );
    assert!(
        matches!(&draft.data, EventData::Decision { input: Some(name), .. } if name == "pe-warn-3")
    );
    let event = draft.into_event(EventId::default(), "n1");
    assert_eq!(
        event.text,
        "Transition 4: fence n2 (lost), move vm-0 from n2 to n3, move vm-1 from n2 to n3 and 998 more."
    );
    assert!(events::Record { event, key: None }.encode().is_some());
}

#[test]
fn fencing_results_are_read_from_notifications() {
    let result = |attributes: &str| {
        let text = format!(
            "<notify subt='st_notify_fence'><st_calldata><st_notify_fence st_target='n2' \
             st_device_action='off' st_remote_op='u' {attributes}/></st_calldata></notify>"
        );
        sentence(drafts::fencing_result(&xml::parse(&text).unwrap()).unwrap())
    };
    assert_eq!(result("op-status='0' rc-code='0'"), "n2 was fenced (off).");
    let failed = result("op-status='10' rc-code='1' exit-reason='no device'");
    assert_eq!(failed, "Fencing (off) of n2 failed. no device");
}

#[test]
fn a_step_of_the_wall_clock_is_an_event() {
    let (start, later) = (Time::ZERO, Time::ZERO + std::time::Duration::from_secs(9));
    let step = |wall| super::thread::clock_step((start, events::At(0)), (later, events::At(wall)));
    assert_eq!(step(9040), None);
    assert_eq!(step(-1000), Some(EventData::ClockStep { by_s: -10.0 }));
}
