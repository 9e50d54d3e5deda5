//! Tests for a node whose version overtakes the DC's during its join.

use super::*;
use crate::based::messages;

const STATUS: &str = "cib_op='cib_create' cib_section='status'";
const SYNC_REQUEST: &str =
    "<cib_command t='cib' cib_op='cib_sync' cib_host='node1' cib_callid='9'/>";

fn change_alone(world: &mut World, at: usize, attrs: &str, data: &str) {
    world.nodes[1 - at].is_down = true;
    assert_eq!(world.call(at, 1, attrs, data).get("cib_rc"), Some("0"));
    world.nodes[1 - at].is_down = false;
}

fn with_dc(client: &str) -> World {
    let mut world = World::new(2);
    world.connect_as(0, 1, "root", client);
    world.connect(1, 1, "root");
    world.call(0, 1, "cib_op='cib_master'", "");
    world
}

#[test]
fn the_node_adopts_the_status_of_the_dc_and_its_clients_follow() {
    for has_concurrent_change in [false, true] {
        let mut world = with_dc("crmd");
        change_alone(&mut world, 1, STATUS, "<node_state id='1'/>");
        versions::follow(&mut world, 1);
        let mut copy = Ok(Element::clone(world.nodes[1].based.document()));
        world.request(0, 1, 7, SYNC_REQUEST);
        if has_concurrent_change {
            let data = "<cib_calldata><node_state id='2'/></cib_calldata>";
            world.request(0, 1, 8, &format!("<cib_command t='cib' {STATUS}>{data}</cib_command>"));
        }
        world.deliver_all();
        world.assert_equal();
        assert_eq!(world.version(1), format!("0.0.{}", u8::from(has_concurrent_change)));
        for (_, notify) in &world.nodes[1].events {
            let patch = messages::field(notify, "cib_update_result").unwrap();
            copy = cib::patch::apply(&copy.unwrap(), patch);
        }
        assert_eq!(copy, Err(cib::ResultCode::DIFF_RESYNC));
    }
}

#[test]
fn an_older_copy_is_rejected_outside_a_join_or_with_another_configuration() {
    for (client, ids) in [("cibadmin", [1, 1]), ("crmd", [1, 2])] {
        let mut world = with_dc(client);
        for (at, id) in ids.into_iter().enumerate() {
            let node = format!("<node id='{id}' uname='node{id}'/>");
            change_alone(&mut world, at, "cib_op='cib_create' cib_section='nodes'", &node);
        }
        change_alone(&mut world, 1, STATUS, "<node_state id='1'/>");
        let before = world.digests();
        world.request(0, 1, 7, SYNC_REQUEST);
        world.deliver_all();
        assert_eq!(world.digests(), before, "{client}");
    }
}
