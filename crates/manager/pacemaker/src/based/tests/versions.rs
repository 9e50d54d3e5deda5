//! Tests for mixed-version clusters. Source: `spec/versions.md` §3.

use super::*;
use crate::based::messages;

/// A transaction that changes the status. Option 1032 is `TRANSACTION | CAN_CREATE`.
const STATUS: &str = "<cib_transaction><cib_command t='cib' cib_op='cib_modify' \
     cib_section='status' cib_callopt='1032' cib_callid='25'><cib_calldata>\
     <node_state id='1' x='1'/></cib_calldata></cib_command></cib_transaction>";

/// Sets the CIB's feature set, as a DC would.
fn written_by(world: &mut World, set: &str) {
    let data = format!("<cib crm_feature_set='{set}'/>");
    let reply = world.call(0, 1, "cib_op='cib_modify'", &data);
    assert_eq!(reply.get("cib_rc"), Some("0"), "{set}");
}

/// Subscribes the node's client 1 to diff notifications.
pub(super) fn follow(world: &mut World, at: usize) {
    let follow = "<cib-callback cib_op='cib_notify' cib_notify_type='cib_diff_notify' \
                  cib_notify_activate='1'/>";
    world.request(at, 1, 2, follow);
    world.nodes[at].events.clear();
}

#[test]
fn a_transaction_is_applied_by_all_and_announced_once() {
    let mut world = World::new(3);
    (0..3).for_each(|at| world.connect(at, 1, "root"));
    written_by(&mut world, "3.20.0");
    follow(&mut world, 2);
    let version = world.version(1);
    let reply = world.call(0, 1, "cib_op='cib_commit_transact'", STATUS);
    assert_eq!((reply.get("cib_rc"), reply.get("cib_callid")), (Some("0"), Some("5")));
    world.assert_equal();
    assert_eq!((version.as_str(), world.version(1).as_str()), ("0.0.1", "0.0.3"));
    let events = std::mem::take(&mut world.nodes[2].events);
    let [(_, notify)] = &events[..] else { panic!("{events:?}") };
    assert_eq!(notify.get("cib_op"), Some("cib_commit_transact"));
    let names = ["cib_clientid", "cib_clientname", "cib_callid", "src"];
    let values = names.map(|name| notify.get(name).unwrap());
    assert_eq!(values, ["uuid-0-1", "test", "5", "node1"]);
    assert!(messages::field(notify, "cib_update_result").is_some());
    // A transaction without effect causes no notification.
    let reply = world.call(0, 1, "cib_op='cib_commit_transact'", STATUS);
    assert_eq!(reply.get("cib_rc"), Some("0"));
    assert!(world.nodes[2].events.is_empty());
    assert_eq!(world.version(1), "0.0.3");
}

/// Pacemaker 2.1.6 and older drop the request.
#[test]
fn members_that_do_not_know_transactions_get_a_copy() {
    for (set, copies) in [("3.16.1", 1), ("3.19.0", 0)] {
        let mut world = World::new(2);
        world.connect(0, 1, "root");
        written_by(&mut world, set);
        let request = format!(
            "<cib_command t='cib' cib_op='cib_commit_transact' cib_callid='9' \
             cib_callopt='{SYNC}'><cib_calldata>{STATUS}</cib_calldata></cib_command>"
        );
        world.nodes[0].responses.clear();
        world.request(0, 1, 7, &request);
        world.nodes[1].is_down = true;
        assert!(world.deliver_one());
        world.nodes[1].is_down = false;
        assert_eq!(world.group.len(), copies, "{set}");
        world.deliver_all();
        assert_eq!(world.digests()[0] == world.digests()[1], copies == 1, "{set}");
        assert_eq!(world.nodes[0].responses.len(), 1, "{set}");
    }
}

#[test]
fn parts_of_a_transaction_are_ignored_outside_of_one() {
    let mut world = World::new(1);
    world.connect(0, 1, "root");
    world.nodes[0].responses.clear();
    // Option 5120 is `SYNC | TRANSACTION`.
    world.request(0, 1, 7, "<cib_command cib_op='cib_bump' cib_callopt='5120' cib_callid='3'/>");
    world.deliver_all();
    assert!(world.nodes[0].responses.is_empty() && world.nodes[0].events.is_empty());
    assert_eq!(world.version(0), "0.0.0");
}

const APOSTROPHE: &str = "<node id='1' uname='node1' description=\"it&apos;s\"/>";

/// Pacemaker 2.1.8 changed the digest of documents that contain an apostrophe. A peer rejects a
/// copy with the wrong digest, but accepts one without a digest.
#[test]
fn digests_are_compared_and_sent_so_that_all_releases_agree() {
    for set in ["3.16.1", "3.20.0"] {
        let mut world = World::new(2);
        world.connect(0, 1, "root");
        written_by(&mut world, set);
        world.call(0, 1, "cib_op='cib_master'", "<x/>");
        world.call(0, 1, "cib_op='cib_create' cib_section='nodes'", APOSTROPHE);
        let document = Element::clone(world.nodes[0].based.document());
        for (requester, escaping) in [
            ("3.16.1", digest::Escaping::Old),
            ("3.19.0", digest::Escaping::Old),
            ("3.19.5", digest::Escaping::New),
            ("3.20.5", digest::Escaping::New),
        ] {
            let ping = Element::new("ping").with("crm_feature_set", requester);
            let response = messages::ping_response(&ping, &document);
            let expected = digest::v2_as(&document, escaping);
            assert_eq!(response.get("digest"), Some(expected.as_str()), "{requester}");
            // The primary accepts either digest.
            world.now = world.now + std::time::Duration::from_secs(6);
            world.timeout(0);
            let (_, _, sent) = world.group.pop_front().unwrap_or_default();
            let id =
                xml::parse(&sent).ok().and_then(|ping| ping.get("cib_ping_id").map(str::to_owned));
            let mut response = response;
            response.set("cib_ping_id", id.unwrap_or_else(|| "1".to_owned()));
            let reply = Element::new("cib-reply")
                .with("cib_op", "ping")
                .with("cib_isreplyto", "node1")
                .with_child(Element::new("cib_calldata").with_child(response));
            world.input(0, Input::Peer("node2", reply));
            assert!(world.group.is_empty(), "{requester}: {:?}", world.group);
        }
        let copy = messages::full_copy(&Element::new("x"), "node2", &document.into());
        assert_eq!((copy.get("digest"), copy.get("crm_feature_set")), (None, Some(set)));
    }
}

/// The DC has the feature set of the oldest member.
#[test]
fn an_upgrade_ends_at_the_newest_schema_that_all_members_know() {
    for (set, reached) in [
        ("3.16.1", "pacemaker-3.9"),
        ("3.19.0", "pacemaker-3.9"),
        ("3.19.6", "pacemaker-3.10"),
        ("3.20.0", "pacemaker-4.0"),
    ] {
        let mut world = World::new(2);
        world.connect(0, 1, "root");
        written_by(&mut world, set);
        world.call(0, 1, "cib_op='cib_master'", "<x/>");
        let old = Element::clone(world.nodes[0].based.document());
        let old = old.with("validate-with", "pacemaker-3.0").with("admin_epoch", "5");
        world.call(0, 1, "cib_op='cib_replace'", &old.to_text());
        let reply = world.call(0, 1, "cib_op='cib_upgrade'", "");
        assert_eq!(reply.get("cib_rc"), Some("0"), "{set}");
        world.assert_equal();
        assert_eq!(world.nodes[1].based.document().get("validate-with"), Some(reached), "{set}");
        assert_eq!(world.call(0, 1, "cib_op='cib_upgrade'", "").get("cib_rc"), Some("-211"));
    }
}

#[test]
fn remote_nodes_get_the_schemas_they_lack() {
    let mut world = World::new(1);
    world.connect(0, 1, "root");
    let mut names = |known: &str| -> Vec<String> {
        let data = format!("<schema version='{known}'/>");
        let reply = world.call(0, 1, "cib_op='cib_schemas'", &data);
        assert_eq!(reply.get("cib_rc"), Some("0"));
        let schemas = messages::field(&reply, "cib_calldata").unwrap();
        for file in schemas.children().flat_map(Element::children) {
            assert!(xml::parse(&file.text()).unwrap().name() == "grammar");
        }
        schemas.children().map(|schema| schema.get("version").unwrap().to_owned()).collect()
    };
    assert_eq!(names("pacemaker-3.9"), ["pacemaker-3.10", "pacemaker-4.0"]);
    assert!(names("pacemaker-4.0").is_empty());
}
