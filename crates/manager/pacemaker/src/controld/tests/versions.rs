//! Tests of mixed clusters with Pacemaker controllers, which support only one feature set.

use super::*;
use crate::cluster::message::{Kind, To};

/// A scripted Pacemaker controller on node 2.
struct Pacemaker {
    group: Group,
    set: &'static str,
}

const NODES: [Address; 2] =
    [Address { node: NodeId(1), pid: 101 }, Address { node: NodeId(2), pid: 202 }];

impl Pacemaker {
    /// Creates the peer and a Quorate node whose CIB has the feature set `document`.
    fn with_cluster(document: &'static str, set: &'static str) -> (Cluster, Pacemaker) {
        let mut cluster = Cluster::new(1);
        cluster.document_set = document;
        let mut group = Group::new(NODES[1], "n2", false);
        group.confchg(cluster.now, &NODES, &[]);
        (cluster, Pacemaker { group, set })
    }

    fn appears(&self, cluster: &mut Cluster) {
        let now = cluster.now();
        let node = &mut cluster.nodes[0];
        for event in node.core.group.confchg(now.mono, &NODES, &[]) {
            node.core.handle_input(now, Input::Group(&event));
        }
        node.core.handle_input(
            now,
            Input::Quorum { quorate: true, ring: 20, members: &NODES.map(|address| address.node) },
        );
        cluster.drain(0);
    }

    /// Sends a request and returns all messages that the Quorate controller sends in response.
    fn send(&mut self, cluster: &mut Cluster, task: &str, text: &str) -> Vec<Element> {
        let mut request = xml::parse(text).unwrap();
        for (name, value) in
            [("t", "crmd"), ("subt", "request"), ("crm_task", task), ("version", self.set)]
        {
            request.set(name, value);
        }
        self.group.send(&To::All, Kind::Crmd, &request);
        let mut sent = Vec::new();
        self.group.flush(cluster.now, |bytes| {
            sent.push(bytes.to_vec());
            true
        });
        for bytes in sent {
            let now = cluster.now();
            let node = &mut cluster.nodes[0];
            for event in node.core.group.deliver(NodeId(2), &bytes) {
                node.core.handle_input(now, Input::Group(&event));
            }
            cluster.drain(0);
        }
        self.receive(cluster)
    }

    fn receive(&mut self, cluster: &mut Cluster) -> Vec<Element> {
        let mut received = Vec::new();
        while let Some((_, bytes)) = cluster.wire.pop_front() {
            let now = cluster.now();
            for event in self.group.deliver(NodeId(1), &bytes) {
                if let Event::Message { xml, .. } = event {
                    received.push(xml);
                }
            }
            let node = &mut cluster.nodes[0];
            for event in node.core.group.deliver(NodeId(1), &bytes) {
                node.core.handle_input(now, Input::Group(&event));
            }
            cluster.drain(0);
        }
        received
    }
}

fn find<'a>(messages: &'a [Element], task: &str) -> Option<&'a Element> {
    messages.iter().rev().find(|message| message.get("crm_task") == Some(task))
}

/// Advances time and returns the messages that the Quorate controller sent.
fn wait(cluster: &mut Cluster, peer: &mut Pacemaker, seconds: u64) -> Vec<Element> {
    let mut received = peer.receive(cluster);
    for _ in 0..seconds * 10 {
        cluster.now = cluster.now + Duration::from_millis(100);
        let now = cluster.now();
        cluster.nodes[0].core.handle_timeout(now);
        cluster.drain(0);
        received.extend(peer.receive(cluster));
    }
    received
}

const ANNOUNCE: &str = "<m crm_sys_to='dc' crm_sys_from='crmd'/>";

#[test]
fn a_joining_node_adopts_the_feature_set_of_the_dc() {
    // With newer feature sets, `in_ccm` is the time at which the node became a member.
    for (dc, in_ccm) in [("3.16.1", "true"), ("3.17.4", "true"), ("3.20.0", "1001")] {
        let (mut cluster, mut peer) = Pacemaker::with_cluster("3.19.0", dc);
        let now = cluster.now();
        cluster.nodes[0].core.handle_input(now, Input::Start);
        cluster.drain(0);
        peer.appears(&mut cluster);
        peer.receive(&mut cluster);
        let offer = format!(
            "<m crm_sys_to='crmd' crm_sys_from='dc' join_id='3' dc-leaving='false' \
             crm_feature_set='{dc}'/>"
        );
        let received = peer.send(&mut cluster, "join_offer", &offer);
        let request = find(&received, "join_request").unwrap();
        assert_eq!((request.get("version"), request.get("crm_feature_set")), (Some(dc), Some(dc)));
        let ack = "<m crm_sys_to='crmd' crm_sys_from='dc' join_id='3' join_ack_nack='true'/>";
        let received = peer.send(&mut cluster, "join_ack_nack", ack);
        let state = envelope::data(find(&received, "join_confirm").unwrap()).unwrap();
        assert_eq!(state.get("in_ccm"), Some(in_ccm), "{dc}");
        let sent =
            cluster.nodes[0].attrd.iter().find(|u| u.get("attr_name") == Some("#feature-set"));
        assert_eq!(sent.unwrap().get("attr_value"), Some(dc));
    }
}

#[test]
fn a_node_that_cannot_join_stays_down() {
    for (dc, task, more) in [
        ("3.21.0", "join_offer", "crm_feature_set='3.21.0'"),
        ("3.20.6", "join_offer", "crm_feature_set='3.20.6'"),
        ("3.20.0", "join_ack_nack", "join_ack_nack='false'"),
    ] {
        let (mut cluster, mut peer) = Pacemaker::with_cluster("3.16.1", dc);
        let now = cluster.now();
        cluster.nodes[0].core.handle_input(now, Input::Start);
        cluster.drain(0);
        peer.appears(&mut cluster);
        peer.receive(&mut cluster);
        peer.send(
            &mut cluster,
            task,
            &format!("<m crm_sys_to='crmd' crm_sys_from='dc' join_id='3' {more}/>"),
        );
        wait(&mut cluster, &mut peer, 5);
        assert_eq!(cluster.nodes[0].exit, Some(100), "{dc}: {:#?}", cluster.nodes[0].log);
    }
}

/// Pacemaker 3.0.0 (feature set 3.20.0) would accept an offer with the feature set of 3.0.3
/// (3.20.5) and then discard the DC's CIB.
#[test]
fn the_dc_lowers_the_feature_set_for_an_older_node() {
    let (mut cluster, mut peer) = Pacemaker::with_cluster("3.20.5", "3.20.0");
    cluster.start();
    cluster.wait(Duration::from_secs(2));
    assert_eq!(cluster.dcs(), [0]);
    peer.appears(&mut cluster);
    let received = peer.send(&mut cluster, "join_announce", ANNOUNCE);
    let offer = find(&received, "join_offer").unwrap();
    assert_eq!(offer.get("crm_feature_set"), Some("3.20.5"));
    let request = format!(
        "<m crm_sys_to='dc' crm_sys_from='crmd' join_id='{}' crm_feature_set='3.20.0'><crm_xml>\
         <generation_tuple epoch='1' crm_feature_set='3.20.0'/></crm_xml></m>",
        offer.get("join_id").unwrap()
    );
    let mut received = peer.send(&mut cluster, "join_request", &request);
    assert!(find(&received, "vote").is_some(), "{:#?}", cluster.nodes[0].log);
    // The peer never votes, so the election has to time out.
    received.extend(wait(&mut cluster, &mut peer, 130));
    let offer = find(&received, "join_offer").unwrap();
    assert_eq!(offer.get("crm_feature_set"), Some("3.20.0"));
    let written = cluster.nodes[0].cib.iter().rev().find_map(|request| {
        request.data.as_ref().filter(|data| data.name() == "cib")?.get("crm_feature_set")
    });
    assert_eq!(written, Some("3.20.0"));
}

#[test]
fn a_rejected_node_gets_a_nack_if_it_supports_it() {
    for (set, is_reported) in [("3.16.1", false), ("3.17.4", true)] {
        let (mut cluster, mut peer) = Pacemaker::with_cluster("3.20.0", set);
        cluster.start();
        cluster.wait(Duration::from_secs(2));
        peer.appears(&mut cluster);
        let received = peer.send(&mut cluster, "join_announce", ANNOUNCE);
        let id = find(&received, "join_offer").unwrap().get("join_id").unwrap().to_owned();
        let request = format!(
            "<m crm_sys_to='dc' crm_sys_from='crmd' join_id='{id}' crm_feature_set='{set}'>\
             <crm_xml><generation_tuple epoch='1'/></crm_xml></m>"
        );
        let mut received = peer.send(&mut cluster, "join_request", &request);
        received.extend(wait(&mut cluster, &mut peer, 2));
        let to_it = received.iter().filter(|message| message.get("crm_host_to") == Some("n2"));
        let nack = to_it.filter_map(|message| message.get("join_ack_nack")).next();
        assert_eq!(nack, is_reported.then_some("false"), "{set}");
    }
}

#[test]
fn a_member_leaves_the_quorum_to_a_dc_that_would_not_correct_it() {
    let (mut cluster, mut peer) = Pacemaker::with_cluster("3.16.1", "3.16.1");
    let now = cluster.now();
    cluster.nodes[0].core.setup.have_watchdog = true;
    cluster.nodes[0].core.handle_input(now, Input::Start);
    cluster.drain(0);
    peer.appears(&mut cluster);
    peer.receive(&mut cluster);
    let offer = "<m crm_sys_to='crmd' crm_sys_from='dc' join_id='3' crm_feature_set='3.16.1'/>";
    peer.send(&mut cluster, "join_offer", offer);
    let mut writes_loss = |ring, members: &[NodeId]| {
        cluster.nodes[0].core.handle_input(now, Input::Quorum { quorate: false, ring, members });
        cluster.drain(0);
        let mut written = cluster.nodes[0].cib.iter().filter_map(|it| it.data.as_ref());
        written.any(|it| it.get("have-quorum") == Some("0"))
    };
    assert!(!writes_loss(20, &[NodeId(1), NodeId(2)]));
    assert!(writes_loss(24, &[NodeId(1)]), "the DC has left");
}
