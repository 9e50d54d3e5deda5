//! Tests with several attribute managers, connected by a totally ordered queue.

use std::collections::VecDeque;
use std::time::Duration;

use base::{NodeId, Now, Time};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use xml::Element;

use super::core::{Attrd, Caller, Input, Output};
use crate::cluster::peers::{PeerCache, State};

struct Node {
    name: String,
    attrd: Attrd,
    peers: PeerCache,
    /// The CPU seconds that the process has used. Elections treat the highest as the oldest.
    age: u64,
}

struct Cluster {
    nodes: Vec<Node>,
    /// Undelivered messages: the sender's index, the receiver (`None` for all) and the message.
    wire: VecDeque<(usize, Option<String>, Element)>,
    /// Unfinished CIB writes: the writer's index, the request's tag and the update.
    writes: Vec<(usize, u64, Element)>,
    alerts: Vec<(usize, crate::alerts::Call)>,
    responses: Vec<Element>,
    /// The indexes of the nodes that have sent an event to a client.
    notified: Vec<usize>,
    erased: Vec<(usize, String)>,
    now: Time,
    n_delivered: usize,
}

impl Node {
    fn input(&mut self, mono: Time, input: Input<'_>) {
        for input in [Input::Peers(&self.peers), Input::CpuTime((self.age, 0)), input] {
            self.attrd.handle_input(Now { mono, unix_seconds: 1000 }, input);
        }
    }
}

impl Cluster {
    fn new(n: u32) -> Cluster {
        Cluster::with_ages(n, |id| u64::from(100 - id))
    }

    /// Managers that start together; the oldest wins elections.
    fn with_ages(n: u32, age: impl Fn(u32) -> u64) -> Cluster {
        let nodes = (1..=n).map(|id| {
            let mut peers = PeerCache::new(true);
            for other in 1..=n {
                peers.ensure(NodeId(other), Some(&format!("n{other}")));
                peers.set_online(NodeId(other), true);
            }
            peers.take_changes();
            let name = format!("n{id}");
            Node { attrd: Attrd::new(&name, NodeId(id)), name, peers, age: age(id) }
        });
        let nodes = nodes.collect();
        let mut cluster = Cluster {
            nodes,
            wire: VecDeque::new(),
            writes: Vec::new(),
            alerts: Vec::new(),
            responses: Vec::new(),
            notified: Vec::new(),
            erased: Vec::new(),
            now: Time::from_millis(10_000),
            n_delivered: 0,
        };
        for at in 0..cluster.nodes.len() {
            cluster.nodes[at].input(cluster.now, Input::Started);
        }
        cluster.run();
        cluster
    }

    fn drain(&mut self, at: usize) {
        while let Some(output) = self.nodes[at].attrd.poll_output() {
            match output {
                Output::Send { to, xml } => self.wire.push_back((at, to, xml)),
                Output::Write { tag, update, .. } => {
                    self.writes.push((at, tag, update.request().2))
                }
                Output::Alert(call) => self.alerts.push((at, call)),
                Output::Respond(_, xml) => self.responses.push(xml),
                Output::Notify(..) => self.notified.push(at),
                Output::Erase { node } => self.erased.push((at, node)),
                Output::Log(..) => {}
            }
        }
    }

    fn run(&mut self) {
        for at in 0..self.nodes.len() {
            self.drain(at);
        }
        let mut n = 0;
        let limit = 500.max(self.nodes.len().pow(2) * 4);
        while let Some((from, to, mut xml)) = self.wire.pop_front() {
            n += 1;
            assert!(n < limit, "message storm");
            self.n_delivered += 1;
            let src = self.nodes[from].name.clone();
            xml.set("src", src.as_str());
            for at in 0..self.nodes.len() {
                let node = &mut self.nodes[at];
                if node.peers.by_name(&src).is_none()
                    || to.as_ref().is_some_and(|to| *to != node.name)
                {
                    continue;
                }
                node.input(self.now, Input::Peer(&xml));
                self.drain(at);
            }
        }
    }

    /// Sends a request, delivers all messages, and returns the response if there is one yet.
    fn ask(&mut self, at: usize, text: &str) -> Option<Element> {
        self.responses.clear();
        self.nodes[at]
            .input(self.now, Input::Request(Caller::default(), &xml::parse(text).unwrap()));
        self.run();
        self.responses.pop()
    }

    fn finish_writes(&mut self) {
        for (at, tag, _) in self.writes.clone() {
            let node = &mut self.nodes[at];
            node.input(self.now, Input::Written { tag, rc: 0 });
        }
        self.writes.clear();
        self.run();
    }

    fn value(&mut self, at: usize, name: &str, host: &str) -> Option<String> {
        let query = format!("<q task='query' attr_name='{name}' attr_host='{host}'/>");
        let Some(reply) = self.ask(at, &query) else { panic!("no reply") };
        reply.children().next()?.get("attr_value").map(str::to_owned)
    }
}

#[test]
fn an_update_reaches_all_and_one_writes_it() {
    let mut cluster = Cluster::new(3);
    cluster.ask(1, "<u task='update' attr_name='pingd' attr_value='100'/>");
    for at in 0..3 {
        assert_eq!(cluster.value(at, "pingd", "n2").as_deref(), Some("100"), "node {at}");
    }
    let writers: Vec<usize> = cluster.writes.iter().map(|(at, ..)| *at).collect();
    assert_eq!(writers, [0], "the oldest process is the writer");
    assert_eq!(
        cluster.writes[0].2.to_text(),
        "<status><node_state id=\"2\"><transient_attributes id=\"2\"><instance_attributes \
         id=\"status-2\"><nvpair id=\"status-2-pingd\" name=\"pingd\" value=\"100\"/>\
         </instance_attributes></transient_attributes></node_state></status>"
    );
}

#[test]
fn the_writer_raises_matching_alerts() {
    let mut cluster = Cluster::new(2);
    let config = "<alerts><alert id='a' path='/x'><select><select_attributes><attribute id='i' \
                  name='pingd'/></select_attributes></select></alert></alerts>";
    for at in 0..2 {
        let node = &mut cluster.nodes[at];
        node.input(cluster.now, Input::Alerts(Some(&xml::parse(config).unwrap())));
    }
    cluster.ask(1, "<u task='update' attr_name='pingd' attr_value='100'/>");
    cluster.ask(1, "<u task='update' attr_name='other' attr_value='1'/>");
    let alerts: Vec<(usize, String)> = cluster
        .alerts
        .iter()
        .map(|(at, call)| (*at, call.request(Duration::from_secs(1)).to_text()))
        .collect();
    let [(0, text)] = alerts.as_slice() else { panic!("the writer, once: {alerts:?}") };
    for part in
        ["attribute_name=\"pingd\"", "attribute_value=\"100\"", "node=\"n2\"", "nodeid=\"2\""]
    {
        assert!(text.contains(&format!("CRM_alert_{part}")), "{part}: {text}");
    }
}

#[test]
fn increments_and_lists_and_failures() {
    let mut cluster = Cluster::new(2);
    let list = "<u task='update'><op task='update' attr_name='fail-count-D#start_0' \
                attr_value='value++'/><op task='update' attr_name='last-failure-D#start_0' \
                attr_value='77'/></u>";
    cluster.ask(0, list);
    cluster.ask(0, list);
    assert_eq!(cluster.value(1, "fail-count-D#start_0", "n1").as_deref(), Some("2"));
    assert_eq!(cluster.value(1, "last-failure-D#start_0", "n1").as_deref(), Some("77"));
    cluster.ask(1, "<u task='clear-failure' attr_resource='D' attr_host='n1'/>");
    assert_eq!(cluster.value(0, "fail-count-D#start_0", "n1"), None);
}

#[test]
fn dampening_waits_for_more() {
    let mut cluster = Cluster::new(1);
    cluster.ask(0, "<u task='update' attr_name='a' attr_value='1' attr_dampening='5s'/>");
    cluster.ask(0, "<u task='update' attr_name='x' attr_value='1'/>");
    cluster.finish_writes();
    cluster.ask(0, "<u task='update' attr_name='a' attr_value='2' attr_dampening='5s'/>");
    assert!(cluster.writes.is_empty());
    let deadline = cluster.nodes[0].attrd.next_deadline().unwrap();
    assert_eq!(deadline, cluster.now + Duration::from_secs(5));
    cluster.now = deadline;
    let node = &mut cluster.nodes[0];
    node.attrd.handle_timeout(Now { mono: cluster.now, unix_seconds: 1000 });
    cluster.run();
    assert!(cluster.writes[0].2.to_text().contains("value=\"2\""));
}

#[test]
fn private_attributes_stay_out_of_the_cib() {
    let mut cluster = Cluster::new(1);
    cluster.ask(0, "<u task='update' attr_name='p' attr_value='1' attr_is_private='1'/>");
    assert_eq!(cluster.value(0, "p", "localhost").as_deref(), Some("1"));
    assert!(cluster.writes.is_empty());
}

#[test]
fn the_next_writer_takes_over() {
    let mut cluster = Cluster::new(2);
    cluster.ask(0, "<u task='update' attr_name='a' attr_value='1'/>");
    cluster.ask(1, "<u task='update' attr_name='a' attr_value='1'/>");
    cluster.finish_writes();
    assert!(cluster.nodes[0].attrd.is_writer());
    let node = &mut cluster.nodes[1];
    node.peers.set_online(NodeId(1), false);
    for change in node.peers.take_changes() {
        node.input(cluster.now, Input::PeerChanged(&change));
    }
    cluster.nodes.swap(0, 1);
    cluster.nodes.pop();
    cluster.run();
    assert!(cluster.nodes[0].attrd.is_writer());
    assert_eq!(cluster.value(0, "a", "n1"), None);
    assert_eq!(cluster.value(0, "a", "n2").as_deref(), Some("1"));
}

#[test]
fn a_newcomer_learns_everything_and_keeps_its_own() {
    let mut cluster = Cluster::new(2);
    cluster.ask(0, "<u task='update' attr_name='a' attr_value='1'/>");
    cluster.finish_writes();
    let node = &mut cluster.nodes[1];
    node.attrd = Attrd::new("n2", NodeId(2));
    node.peers.set_state(NodeId(1), State::Member);
    node.input(cluster.now, Input::Started);
    cluster.run();
    cluster.ask(1, "<u task='update' attr_name='own' attr_value='7'/>");
    let node = &mut cluster.nodes[0];
    node.peers.set_online(NodeId(2), false);
    node.peers.take_changes();
    node.peers.ensure(NodeId(2), Some("n2"));
    node.peers.set_online(NodeId(2), true);
    for change in node.peers.take_changes() {
        node.input(cluster.now, Input::PeerChanged(&change));
    }
    cluster.run();
    assert_eq!(cluster.value(1, "a", "n1").as_deref(), Some("1"));
    assert_eq!(cluster.value(0, "own", "n2").as_deref(), Some("7"));
}

#[test]
fn invalid_requests_never_panic() {
    let mut cluster = Cluster::new(1);
    for text in [
        "<u/>",
        "<u task='update'/>",
        "<u task='update' attr_regex='('/>",
        "<u task='peer-remove'/>",
        "<u task='update-delay' attr_name='unknown'/>",
        "<u task='update-both' attr_name='a' attr_dampening='never'/>",
    ] {
        cluster.ask(0, text);
    }
    for text in ["<m src='n1' task='dance'/>", "<m src='n1' task='sync-response'><x/></m>"] {
        let node = &mut cluster.nodes[0];
        node.input(cluster.now, Input::Peer(&xml::parse(text).unwrap()));
        cluster.run();
    }
}

/// Random requests and peer messages must not cause a panic or break later updates.
#[test]
fn random_messages_are_survived() {
    const NAMES: [&str; 17] = [
        "task",
        "attr_name",
        "attr_regex",
        "attr_value",
        "attr_host",
        "attr_host_id",
        "attr_set",
        "attr_dampening",
        "attr_is_private",
        "attr_is_remote",
        "attr_writer",
        "attr_version",
        "attr_resource",
        "attr_clear_operation",
        "attr_clear_interval",
        "crm_task",
        "election-id",
    ];
    const VALUES: [&str; 28] = [
        "update",
        "update-both",
        "update-delay",
        "query",
        "refresh",
        "clear-failure",
        "peer-remove",
        "sync",
        "sync-response",
        "flush",
        "vote",
        "no-vote",
        "a",
        "fail-count-D#start_0",
        ".*",
        "(",
        "value++",
        "value+=99999999999999999999",
        "INFINITY",
        "n1",
        "n2",
        "stranger",
        "0",
        "3",
        "-1",
        "5s",
        "99999999999",
        "",
    ];
    let mut cluster = Cluster::new(2);
    let mut rng = StdRng::seed_from_u64(1);
    let mut below = |bound: usize| rng.random_range(0..bound);
    for _ in 0..5_000 {
        let mut message = Element::new("op");
        for depth in 0..=below(3) {
            let mut outer = Element::new(["op", "attrd_peer_sync"][below(2)]);
            for _ in 0..below(7) {
                outer.set(NAMES[below(NAMES.len())], VALUES[below(VALUES.len())]);
            }
            if depth > 0 {
                outer.push(message);
            }
            message = outer;
        }
        message.set("task", VALUES[below(10)]);
        let node = &mut cluster.nodes[0];
        if below(2) == 0 {
            node.input(cluster.now, Input::Request(Caller::default(), &message));
        } else {
            message.set("src", ["n1", "n2", "stranger"][below(3)]);
            node.input(cluster.now, Input::Peer(&message));
        }
        cluster.run();
        if below(10) == 0 {
            cluster.now = cluster.now + Duration::from_secs(below(200) as u64);
            for at in 0..cluster.nodes.len() {
                let node = &mut cluster.nodes[at];
                node.attrd.handle_timeout(Now { mono: cluster.now, unix_seconds: 1000 });
            }
            cluster.finish_writes();
        }
    }
    cluster.ask(0, "<u task='update' attr_name='last' attr_value='1'/>");
    assert_eq!(cluster.value(0, "last", "n1").as_deref(), Some("1"));
    assert_eq!(cluster.value(1, "last", "n1").as_deref(), Some("1"));
}

#[test]
fn a_respawned_manager_restores_its_attributes() {
    let mut cluster = Cluster::new(2);
    cluster.ask(1, "<u task='update' attr_name='master-s' attr_value='10'/>");
    cluster.finish_writes();
    let node = &mut cluster.nodes[0];
    node.peers.set_online(NodeId(2), false);
    for change in node.peers.take_changes() {
        node.input(cluster.now, Input::PeerChanged(&change));
    }
    assert_eq!(cluster.value(0, "master-s", "n2"), None);
    let node = &mut cluster.nodes[0];
    node.peers.ensure(NodeId(2), Some("n2"));
    node.peers.set_online(NodeId(2), true);
    let node = &mut cluster.nodes[1];
    node.attrd = Attrd::new("n2", NodeId(2));
    node.input(cluster.now, Input::Started);
    node.input(
        cluster.now,
        Input::Restore(
            &xml::parse(
                "<transient_attributes id='2'><instance_attributes id='status-2'><nvpair \
             id='status-2-master-s' name='master-s' value='10'/></instance_attributes>\
             </transient_attributes>",
            )
            .unwrap(),
        ),
    );
    cluster.run();
    assert_eq!(cluster.value(0, "master-s", "n2").as_deref(), Some("10"));
}

#[test]
fn erased_attributes_are_written_again_unless_their_node_leaves() {
    let mut cluster = Cluster::new(2);
    cluster.ask(1, "<u task='update' attr_name='a' attr_value='1'/>");
    cluster.finish_writes();
    let node = &mut cluster.nodes[0];
    node.input(cluster.now, Input::Erased("2"));
    cluster.run();
    assert_eq!(cluster.writes.len(), 1);
    cluster.finish_writes();
    cluster.ask(1, "<u task='update' attr_name='shutdown' attr_value='1234'/>");
    cluster.finish_writes();
    let node = &mut cluster.nodes[0];
    node.input(cluster.now, Input::Erased("2"));
    cluster.run();
    assert!(cluster.writes.is_empty());
}

#[test]
fn simultaneous_starts_cause_a_bounded_number_of_votes() {
    let oldest_first = |id| u64::from(100 - id);
    for n in [8, 16, 32] {
        for cluster in [Cluster::with_ages(n, oldest_first), Cluster::with_ages(n, u64::from)] {
            let writers = cluster.nodes.iter().filter(|node| node.attrd.is_writer()).count();
            assert_eq!(writers, 1);
            // Each node answers each vote once.
            let (n, n_delivered) = (n as usize, cluster.n_delivered);
            assert!(n_delivered <= n * n + 4 * n, "{n} managers sent {n_delivered} messages");
        }
    }
}

/// Injects a message as an upstream peer would send it.
fn inject(cluster: &mut Cluster, at: usize, text: &str) {
    let node = &mut cluster.nodes[at];
    node.input(cluster.now, Input::Peer(&xml::parse(text).unwrap()));
    cluster.run();
}

#[test]
fn a_client_may_wait_until_all_nodes_know() {
    let mut cluster = Cluster::new(3);
    let ask = |point: &str| {
        format!("<u task='update' attr_name='a' attr_value='{point}' attr_sync_point='{point}'/>")
    };
    // Status 112 means that the update was accepted; 124, that the wait for peers timed out.
    let status = |ack: Option<Element>| ack?.get("status")?.parse::<i32>().ok();
    for point in ["local", "cluster"] {
        assert_eq!(status(cluster.ask(1, &ask(point))), Some(112), "{point}");
    }
    // Node 3 announces the protocol of Pacemaker 2.1.5, which does not confirm updates, so it is
    // not waited for. A node with an empty peer cache receives no messages in this test.
    inject(
        &mut cluster,
        1,
        "<p src='n3' task='update' attr_name='#attrd-protocol' attr_value='4'/>",
    );
    cluster.nodes[2].peers = PeerCache::new(true);
    assert_eq!(status(cluster.ask(1, &ask("cluster"))), Some(112));
    // The wait for a silent peer ends with the timeout, or when the peer leaves.
    cluster.nodes[0].peers = PeerCache::new(true);
    assert_eq!(cluster.ask(1, &ask("cluster")), None);
    cluster.now = cluster.now + Duration::from_secs(15);
    let node = &mut cluster.nodes[1];
    node.attrd.handle_timeout(Now { mono: cluster.now, unix_seconds: 1000 });
    cluster.run();
    assert_eq!(status(cluster.responses.pop()), Some(124));
    assert_eq!(cluster.ask(1, &ask("cluster")), None);
    leaves(&mut cluster, 1, 1);
    assert_eq!(status(cluster.responses.pop()), Some(112));
}

/// Reports to the node at index `at` that node `id` has left.
fn leaves(cluster: &mut Cluster, at: usize, id: u32) {
    let node = &mut cluster.nodes[at];
    node.peers.set_online(NodeId(id), false);
    for change in node.peers.take_changes() {
        node.input(cluster.now, Input::PeerChanged(&change));
    }
    cluster.run();
}

#[test]
fn old_peers_get_no_lists() {
    let list = "<u task='update'><op task='update' attr_name='x1' attr_value='1'/>\
                <op task='update' attr_name='x2' attr_value='2'/></u>";
    // A peer with a protocol version below 4 needs a separate message for each attribute.
    for (protocol, messages) in [(7, 1), (4, 1), (3, 2)] {
        let mut cluster = Cluster::new(1);
        let announce = format!(
            "<p src='n2' task='update' attr_name='#attrd-protocol' attr_value='{protocol}' \
             attr_host='n2'/>"
        );
        inject(&mut cluster, 0, &announce);
        let count = |cluster: &mut Cluster, text: &str| {
            let before = cluster.n_delivered;
            cluster.finish_writes();
            cluster.ask(0, text);
            cluster.n_delivered - before
        };
        cluster.ask(0, "<u task='update' attr_name='first' attr_value='1'/>");
        assert_eq!(count(&mut cluster, list), messages, "{protocol}");
        let pattern = "<u task='update' attr_regex='^x' attr_value='value++'/>";
        assert_eq!(count(&mut cluster, pattern), messages, "{protocol}");
        assert_eq!(cluster.value(0, "x1", "n1").as_deref(), Some("2"));
        assert_eq!(cluster.value(0, "x2", "n1").as_deref(), Some("3"));
    }
}

#[test]
fn a_utilization_attribute_has_its_own_place() {
    let mut cluster = Cluster::new(1);
    cluster.ask(0, "<u task='update' attr_name='cpu' attr_value='4' attr_set_type='utilization'/>");
    let text = cluster.writes[0].2.to_text();
    assert!(text.contains("<utilization id=\"status-1\"><nvpair"), "{text}");
}

#[test]
fn the_writer_erases_lost_nodes_with_newer_feature_sets() {
    for (set, erased) in [("3.20.5", 1), ("3.20.1", 0)] {
        let mut cluster = Cluster::new(2);
        cluster.ask(0, &format!("<u task='update' attr_name='#feature-set' attr_value='{set}'/>"));
        cluster.finish_writes();
        leaves(&mut cluster, 0, 2);
        assert_eq!(cluster.erased, [], "it may only have been killed");
        cluster.now = cluster.now + Duration::from_secs(3);
        let node = &mut cluster.nodes[0];
        node.attrd.handle_timeout(Now { mono: cluster.now, unix_seconds: 1000 });
        cluster.run();
        assert_eq!(cluster.erased.len(), erased, "{set}");
    }
}

#[test]
fn updates_and_delays_are_logged_with_their_sender() {
    for (stand_alone, set) in [(false, ""), (true, " in instance_attributes")] {
        let mut attrd = Attrd::new("n1", NodeId(1));
        if stand_alone {
            attrd.set_stand_alone();
        }
        for (task, name, value, delay) in [
            ("update", "a", "1", "0"),
            ("update-both", "a", "2", "1500ms"),
            ("update-delay", "b", "", "5"),
        ] {
            let update = format!(
                "<m src='n2' task='{task}' attr_host='n3' attr_name='{name}' attr_value='{value}' \
                 attr_dampening='{delay}'/>"
            );
            attrd.handle_input(Now::default(), Input::Peer(&xml::parse(&update).unwrap()));
        }
        let outputs = std::iter::from_fn(|| attrd.poll_output());
        let log: Vec<String> = outputs
            .filter_map(|output| if let Output::Log(_, text) = output { Some(text) } else { None })
            .collect();
        let expected = [
            format!("Setting a[n3]{set}: (unset) -> 1 | from n2 with no write delay"),
            "Update attribute a delay to 1500ms (1500ms)".to_owned(),
            format!("Setting a[n3]{set}: 1 -> 2 | from n2 with 1.500s write delay"),
        ];
        assert_eq!(log[..3], expected);
        assert!(log[3].starts_with("Could not update the delay of b"), "{log:?}");
    }
}

/// The exit status of a private update by `user`.
fn write_as(cluster: &mut Cluster, user: &str, attributes: &str) -> String {
    let update = format!("<u task='update' attr_is_private='1' attr_user='{user}' {attributes}/>");
    cluster.ask(0, &update).unwrap().get("status").unwrap().to_owned()
}

#[test]
fn only_root_and_hacluster_write_the_state_of_our_programs() {
    let mut cluster = Cluster::new(2);
    for name in ["#readiness-host", "#readiness-asking", "quorate-alert-mail", "#transition-brake"]
    {
        let set = |value: &str| format!("attr_name='{name}' attr_host='n2' attr_value='{value}'");
        assert_eq!(write_as(&mut cluster, "hacluster", &set("real")), "112");
        assert_eq!(write_as(&mut cluster, "reader", &set("forged")), "4");
        assert_eq!(
            write_as(&mut cluster, "reader", &format!("attr_name='{name}' attr_host='n2'")),
            "4"
        );
        write_as(&mut cluster, "reader", "attr_regex='.*' attr_host='n2' attr_value='forged'");
        let list = format!(
            "<u task='update' attr_user='reader'><op task='update' attr_name='own' attr_value='1'/>\
             <op task='update' attr_user='root' {}/></u>",
            set("forged")
        );
        cluster.ask(0, &list);
        assert_eq!(cluster.value(1, name, "n2").as_deref(), Some("real"), "{name}");
    }
    assert_eq!(write_as(&mut cluster, "reader", "attr_name='own' attr_value='1'"), "112");
}

#[test]
fn a_remote_node_writes_only_its_own_readiness() {
    let mut cluster = Cluster::new(2);
    for (host, status) in [("rem1", "112"), ("n2", "4")] {
        let report = format!(
            "attr_name='#readiness-host' attr_host='{host}' attr_is_remote='1' attr_value='x'"
        );
        assert_eq!(write_as(&mut cluster, "rem1", &report), status);
    }
}

#[test]
fn any_user_may_ask_for_new_reports_but_cannot_exhaust_the_counter() {
    let mut cluster = Cluster::new(2);
    for (count, status) in [(1, "112"), (1000, "112"), (1001, "112"), (1003, "4"), (u64::MAX, "4")]
    {
        let request = format!("attr_name='#readiness-requests' attr_value='0,{count},0'");
        assert_eq!(write_as(&mut cluster, "reader", &request), status, "{count}");
    }
}

#[test]
fn a_watching_client_gets_one_event_for_each_query() {
    let mut cluster = Cluster::new(2);
    let watch = |cluster: &mut Cluster| {
        let reply = cluster.ask(1, "<op task='query' attr_name='a' quorate_watch='1'/>").unwrap();
        assert!(reply.has(pacemaker_client::attrd::WATCH));
    };
    let events_after = |cluster: &mut Cluster, name: &str, value: &str| {
        let fields = format!("attr_name='{name}' attr_value='{value}' attr_is_private='1'");
        cluster.ask(0, &format!("<op task='update' {fields}/>"));
        std::mem::take(&mut cluster.notified)
    };
    cluster.ask(1, "<op task='query' attr_name='a'/>");
    assert!(events_after(&mut cluster, "a", "1").is_empty());
    watch(&mut cluster);
    assert!(events_after(&mut cluster, "b", "2").is_empty());
    assert!(events_after(&mut cluster, "a", "1").is_empty());
    assert_eq!(events_after(&mut cluster, "a", "2"), [1]);
    assert!(events_after(&mut cluster, "a", "3").is_empty());
    watch(&mut cluster);
    cluster.nodes[1].input(cluster.now, Input::ClientGone(Caller::default().client));
    assert!(events_after(&mut cluster, "a", "4").is_empty());
}
