//! A controller among Pacemaker's, which speak the feature set of their release and no other.

use super::*;
use crate::cluster::message::{Kind, To};

/// A controller of Pacemaker on node 2: it says what the test wants.
struct Pacemaker {
    group: Group,
    set: &'static str,
}

const NODES: [Address; 2] =
    [Address { node: NodeId(1), pid: 101 }, Address { node: NodeId(2), pid: 202 }];

impl Pacemaker {
    /// Appears beside a controller of ours whose document has the set `document`.
    fn beside(document: &'static str, set: &'static str) -> (Room, Pacemaker) {
        let mut room = Room::new(1);
        room.document_set = document;
        let mut group = Group::new(NODES[1], "n2", false);
        group.confchg(room.now, &NODES, &[]);
        (room, Pacemaker { group, set })
    }

    fn appears(&self, room: &mut Room) {
        let now = room.now();
        let node = &mut room.nodes[0];
        for event in node.core.group.confchg(now.mono, &NODES, &[]) {
            node.core.handle_input(now, Input::Group(&event));
        }
        node.core.handle_input(
            now,
            Input::Quorum { quorate: true, ring: 20, members: &NODES.map(|address| address.node) },
        );
        room.drain(0);
    }

    /// Sends a request; returns what our controller says until it is silent.
    fn says(&mut self, room: &mut Room, task: &str, text: &str) -> Vec<Element> {
        let mut request = xml::parse(text).unwrap();
        for (name, value) in
            [("t", "crmd"), ("subt", "request"), ("crm_task", task), ("version", self.set)]
        {
            request.set(name, value);
        }
        self.group.send(&To::All, Kind::Crmd, &request);
        let mut sent = Vec::new();
        self.group.flush(room.now, |bytes| {
            sent.push(bytes.to_vec());
            true
        });
        for bytes in sent {
            let now = room.now();
            let node = &mut room.nodes[0];
            for event in node.core.group.deliver(NodeId(2), &bytes) {
                node.core.handle_input(now, Input::Group(&event));
            }
            room.drain(0);
        }
        self.hears(room)
    }

    fn hears(&mut self, room: &mut Room) -> Vec<Element> {
        let mut heard = Vec::new();
        while let Some((_, bytes)) = room.wire.pop_front() {
            let now = room.now();
            for event in self.group.deliver(NodeId(1), &bytes) {
                if let Event::Message { xml, .. } = event {
                    heard.push(xml);
                }
            }
            let node = &mut room.nodes[0];
            for event in node.core.group.deliver(NodeId(1), &bytes) {
                node.core.handle_input(now, Input::Group(&event));
            }
            room.drain(0);
        }
        heard
    }
}

fn find<'a>(messages: &'a [Element], task: &str) -> Option<&'a Element> {
    messages.iter().rev().find(|message| message.get("crm_task") == Some(task))
}

/// Waits, and returns what our controller said meanwhile.
fn wait(room: &mut Room, peer: &mut Pacemaker, seconds: u64) -> Vec<Element> {
    let mut heard = peer.hears(room);
    for _ in 0..seconds * 10 {
        room.now = room.now + Duration::from_millis(100);
        let now = room.now();
        room.nodes[0].core.handle_timeout(now);
        room.drain(0);
        heard.extend(peer.hears(room));
    }
    heard
}

const ANNOUNCE: &str = "<m crm_sys_to='dc' crm_sys_from='crmd'/>";

#[test]
fn a_node_speaks_as_the_dc_that_takes_it() {
    for (dc, in_ccm) in [("3.16.1", "true"), ("3.17.4", "true"), ("3.20.0", "1001")] {
        let (mut room, mut peer) = Pacemaker::beside("3.19.0", dc);
        let now = room.now();
        room.nodes[0].core.handle_input(now, Input::Start);
        room.drain(0);
        peer.appears(&mut room);
        peer.hears(&mut room);
        let offer = format!(
            "<m crm_sys_to='crmd' crm_sys_from='dc' join_id='3' dc-leaving='false' \
             crm_feature_set='{dc}'/>"
        );
        let heard = peer.says(&mut room, "join_offer", &offer);
        let request = find(&heard, "join_request").unwrap();
        assert_eq!((request.get("version"), request.get("crm_feature_set")), (Some(dc), Some(dc)));
        let ack = "<m crm_sys_to='crmd' crm_sys_from='dc' join_id='3' join_ack_nack='true'/>";
        let heard = peer.says(&mut room, "join_ack_nack", ack);
        let state = envelope::data(find(&heard, "join_confirm").unwrap()).unwrap();
        assert_eq!(state.get("in_ccm"), Some(in_ccm), "{dc}");
        let told = room.nodes[0].attrd.iter().find(|u| u.get("attr_name") == Some("#feature-set"));
        assert_eq!(told.unwrap().get("attr_value"), Some(dc));
    }
}

#[test]
fn a_node_that_cannot_join_stays_down() {
    for (dc, task, more) in [
        ("3.21.0", "join_offer", "crm_feature_set='3.21.0'"),
        ("3.20.6", "join_offer", "crm_feature_set='3.20.6'"),
        ("3.20.0", "join_ack_nack", "join_ack_nack='false'"),
    ] {
        let (mut room, mut peer) = Pacemaker::beside("3.16.1", dc);
        let now = room.now();
        room.nodes[0].core.handle_input(now, Input::Start);
        room.drain(0);
        peer.appears(&mut room);
        peer.hears(&mut room);
        peer.says(
            &mut room,
            task,
            &format!("<m crm_sys_to='crmd' crm_sys_from='dc' join_id='3' {more}/>"),
        );
        wait(&mut room, &mut peer, 5);
        assert_eq!(room.nodes[0].exit, Some(100), "{dc}: {:#?}", room.nodes[0].log);
    }
}

/// Pacemaker 3.0.0 would take the offer of a DC that speaks 3.0.3's set, and then discard its CIB.
#[test]
fn the_dc_speaks_lower_for_a_node_that_would_discard_its_documents() {
    let (mut room, mut peer) = Pacemaker::beside("3.20.5", "3.20.0");
    room.start();
    room.wait(Duration::from_secs(2));
    assert_eq!(room.dcs(), [0]);
    peer.appears(&mut room);
    let heard = peer.says(&mut room, "join_announce", ANNOUNCE);
    let offer = find(&heard, "join_offer").unwrap();
    assert_eq!(offer.get("crm_feature_set"), Some("3.20.5"));
    let request = format!(
        "<m crm_sys_to='dc' crm_sys_from='crmd' join_id='{}' crm_feature_set='3.20.0'><crm_xml>\
         <generation_tuple epoch='1' crm_feature_set='3.20.0'/></crm_xml></m>",
        offer.get("join_id").unwrap()
    );
    let mut heard = peer.says(&mut room, "join_request", &request);
    assert!(find(&heard, "vote").is_some(), "{:#?}", room.nodes[0].log);
    // It has no say: its vote does not come.
    heard.extend(wait(&mut room, &mut peer, 130));
    let offer = find(&heard, "join_offer").unwrap();
    assert_eq!(offer.get("crm_feature_set"), Some("3.20.0"));
    let written = room.nodes[0].cib.iter().rev().find_map(|request| {
        request.data.as_ref().filter(|data| data.name() == "cib")?.get("crm_feature_set")
    });
    assert_eq!(written, Some("3.20.0"));
}

#[test]
fn a_refused_node_is_told_so_if_it_knows_what_that_means() {
    for (set, is_told) in [("3.16.1", false), ("3.17.4", true)] {
        let (mut room, mut peer) = Pacemaker::beside("3.20.0", set);
        room.start();
        room.wait(Duration::from_secs(2));
        peer.appears(&mut room);
        let heard = peer.says(&mut room, "join_announce", ANNOUNCE);
        let id = find(&heard, "join_offer").unwrap().get("join_id").unwrap().to_owned();
        let request = format!(
            "<m crm_sys_to='dc' crm_sys_from='crmd' join_id='{id}' crm_feature_set='{set}'>\
             <crm_xml><generation_tuple epoch='1'/></crm_xml></m>"
        );
        let mut heard = peer.says(&mut room, "join_request", &request);
        heard.extend(wait(&mut room, &mut peer, 2));
        let to_it = heard.iter().filter(|message| message.get("crm_host_to") == Some("n2"));
        let nack = to_it.filter_map(|message| message.get("join_ack_nack")).next();
        assert_eq!(nack, is_told.then_some("false"), "{set}");
    }
}
