//! Tests for clients with restricted ACLs, small buffers or TCP connections.

use super::*;
use crate::based::messages;

/// A full patch would reveal data that ACLs hide.
#[test]
fn notifications_are_redacted_under_acls() {
    let mut world = World::new(1);
    world.connect(0, 1, "root");
    world.connect(0, 2, "ann");
    let follow = "<cib-callback cib_op='cib_notify' cib_notify_type='cib_diff_notify' \
                  cib_notify_activate='1'/>";
    world.request(0, 1, 2, follow);
    world.request(0, 2, 2, follow);
    let change = |world: &mut World, attrs: &str, data: &str| {
        world.nodes[0].events.clear();
        assert_eq!(world.call(0, 1, attrs, data).get("cib_rc"), Some("0"));
        let mut events = std::mem::take(&mut world.nodes[0].events);
        events.sort_by_key(|(client, _)| *client);
        let clients: Vec<u64> = events.iter().map(|(client, _)| *client).collect();
        assert_eq!(clients, [1, 2]);
        events.pop().unwrap().1
    };
    let before = change(&mut world, "cib_op='cib_create' cib_section='nodes'", NODE);
    assert!(before.to_text().contains("node1"), "without access control there is nothing to hide");
    let option = "<cluster_property_set id='o'><nvpair id='e' name='enable-acl' value='true'/>\
                  </cluster_property_set>";
    change(&mut world, "cib_op='cib_create' cib_section='crm_config'", option);
    let copy = Element::clone(world.nodes[0].based.document());
    let secret = "<cluster_property_set id='s'><nvpair id='n' name='n' value='hush'/>\
                  </cluster_property_set>";
    let notify = change(&mut world, "cib_op='cib_create' cib_section='crm_config'", secret);
    let text = notify.to_text();
    assert!(!text.contains("hush") && !text.contains("nvpair"), "{text}");
    // A client with an older copy must resync; the patch reveals nothing to a current one.
    let patch = messages::field(&notify, "cib_update_result").unwrap();
    assert_eq!(cib::patch::apply(&copy, patch).unwrap_err(), cib::ResultCode::DIFF_RESYNC);
    let new = world.nodes[0].based.document();
    assert_eq!(cib::patch::apply(new, patch).unwrap_err(), cib::ResultCode::OLD_DATA);
}

#[test]
fn a_subscriber_can_do_without_the_history() {
    let mut world = World::new(1);
    for (client, wish) in [(1, ""), (2, "quorate_without_history='1'")] {
        world.connect(0, client, "root");
        let follow = format!(
            "<cib-callback cib_op='cib_notify' cib_notify_type='cib_diff_notify' \
             cib_notify_activate='1' {wish}/>"
        );
        world.request(0, client, 2, &follow);
    }
    for (inner, notified) in [
        ("<lrm id='1'/>", &[1, 2][..]),
        ("<lrm id='1'><lrm_resources/></lrm>", &[1]),
        ("<lrm id='1' x='1'/><transient_attributes id='1'/>", &[1, 2]),
    ] {
        world.nodes[0].events.clear();
        let status = format!("<status><node_state id='1'>{inner}</node_state></status>");
        world.call(0, 1, "cib_op='cib_modify' cib_section='status'", &status);
        let clients: Vec<u64> = world.nodes[0].events.iter().map(|(client, _)| *client).collect();
        assert_eq!(clients, notified, "{inner}");
    }
}

/// If even the compressed message is too large, the client must neither hang nor miss the change.
#[test]
fn oversized_messages_are_shortened() {
    let mut world = World::new(1);
    world.connect(0, 1, "root");
    let follow = "<cib-callback cib_op='cib_notify' cib_notify_type='cib_diff_notify' \
                  cib_notify_activate='1'/>";
    world.request(0, 1, 2, follow);
    let copy = Element::clone(world.nodes[0].based.document());
    world.call(0, 1, "cib_op='cib_create' cib_section='nodes'", NODE);
    let notify = messages::shortened(&world.nodes[0].events.pop().unwrap().1);
    let patch = messages::field(&notify, "cib_update_result").unwrap();
    // A client with a copy must resync; others still see which sections changed.
    assert_eq!(cib::patch::apply(&copy, patch).unwrap_err(), cib::ResultCode::DIFF_RESYNC);
    let parts: Vec<&str> = cib::patch::changes(patch).map(|change| change.path).collect();
    assert_eq!(parts, ["/cib", "/cib/configuration/nodes"]);
    assert!(!notify.to_text().contains("uname="));
    let query = world.call(0, 1, "cib_op='cib_query'", "");
    let short = messages::shortened(&query);
    // -90 is `EMSGSIZE`. A reply that is already an error keeps its code.
    assert_eq!((short.get("cib_rc"), short.get("cib_callid")), (Some("-90"), Some("5")));
    assert!(short.is_leaf());
    let refused =
        world.call(0, 1, "cib_op='cib_create' cib_section='resources'", "<primitive id='x'/>");
    assert_eq!(messages::shortened(&refused).get("cib_rc"), Some("-203"));
}

/// Like upstream's library, this uses one synchronous and one asynchronous connection.
#[test]
fn tcp_clients_get_only_operation_replies_and_obey_acls() {
    let mut world = World::new(2);
    world.connect(0, 1, "root");
    for (client, user) in [(3, "hacluster"), (7, "hacluster"), (11, "ann")] {
        let new = NewClient {
            uuid: format!("uuid-{client}"),
            user: user.to_owned(),
            pid: 0,
            privileged: user == "hacluster",
            is_remote: true,
        };
        world.input(0, Input::Connected(client, new));
    }
    world.nodes[0].responses.clear();
    let send_text = |world: &mut World, client: u64, text: &str| {
        let request = xml::parse(text).ok();
        world.input(0, Input::Request { client, id: 0, flags: 0, xml: request });
        world.deliver_all();
        assert!(world.nodes[0].responses.is_empty(), "{text}");
        std::mem::take(&mut world.nodes[0].events)
    };
    let register = "<cib_command cib_op='register' cib_clientname='tool' cib_async_id='uuid-7' cib_callid='0'/>";
    assert_eq!(send_text(&mut world, 3, register), []);
    let follow = "<cib_command cib_op='cib_notify' cib_notify_type='cib_diff_notify' \
                  cib_notify_activate='1'/>";
    assert_eq!(send_text(&mut world, 7, follow), []);
    // Remote clients cannot choose the user or the node. Both concurrent requests get a reply.
    let change = |id: u32| {
        format!(
            "<cib_command cib_op='cib_modify' cib_section='nodes' cib_callid='{id}' \
             cib_callopt='{SYNC}' cib_host='node2' cib_update='true'><cib_calldata>\
             <nodes><node id='{id}' uname='n{id}'/></nodes></cib_calldata></cib_command>"
        )
    };
    for call in [4, 5] {
        world.input(
            0,
            Input::Request { client: 7, id: 0, flags: 0, xml: xml::parse(&change(call)).ok() },
        );
    }
    world.deliver_all();
    let events = std::mem::take(&mut world.nodes[0].events);
    let replies: Vec<_> = events
        .iter()
        .filter(|(client, event)| *client == 7 && event.name() == "cib-reply")
        .map(|(_, event)| (event.get("cib_callid"), event.get("cib_rc")))
        .collect();
    assert_eq!(replies, [(Some("4"), Some("0")), (Some("5"), Some("0"))]);
    assert_eq!(events.iter().filter(|(_, event)| event.name() == "notify").count(), 2);
    world.assert_equal();
    let document = world.nodes[1].based.document();
    assert_eq!(document.get("update-client"), Some("tool"));
    assert_eq!(document.get("update-user"), Some("hacluster"));
    // ACLs also apply to remote clients.
    let option = "<cluster_property_set id='o'><nvpair id='e' name='enable-acl' value='true'/>\
                  </cluster_property_set>";
    world.call(0, 1, "cib_op='cib_create' cib_section='crm_config'", option);
    world.nodes[0].events.clear();
    for op in ["cib_query", "cib_bump"] {
        let text = format!("<cib_command cib_op='{op}' cib_callid='6' cib_user='root'/>");
        let answer = send_text(&mut world, 11, &text);
        assert_eq!(answer[0].1.get("cib_rc"), Some("-13"), "{op}");
    }
}
