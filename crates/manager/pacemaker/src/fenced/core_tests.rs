//! Tests of connected fencers with fake agents. [`operations`] has the end-to-end tests.
//!
//! Messages use numeric codes. `st_callopt`: 0x1000 (4096) synchronous, 0x2 allow self-fencing, 0x8
//! manual confirmation. `op-status`: 0 done, 4 error, 9 invalid, 10 no fence device.

mod messages;
mod net;
mod node_ids;
mod operations;
mod random;
mod watchdog;

use std::collections::BTreeMap;
use std::time::Duration;

use agents::exit_status::Ended;
use agents::fence::Capabilities;
use base::{Now, Time};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use xml::Element;

use super::core::{Core, Input, Output};

fn at(seconds: u64) -> Now {
    Now { mono: Time::from_millis(seconds * 1000), unix_seconds: 1_700_000_000 + seconds as i64 }
}

const ALL: Capabilities = Capabilities {
    list: true,
    status: true,
    reboot: true,
    on: true,
    plug: false,
    port: true,
    nodeid: false,
    automatic: false,
    on_target: false,
};

/// Fencers whose messages arrive and whose agents end immediately.
struct Net {
    nodes: BTreeMap<String, Core>,
    /// Messages to clients: node, client or ticket, message.
    client_messages: Vec<(String, String, Element)>,
    /// Runs of agents: node, agent's input.
    runs: Vec<(String, String)>,
    /// The timeout of the last run.
    timeout: Duration,
    /// The agents' exit status.
    exit: i32,
    /// The counter for operation ids.
    fresh: u32,
}

impl Net {
    fn new(n: usize) -> Net {
        let names: Vec<String> = (1..=n).map(|i| format!("n{i}")).collect();
        let mut nodes: BTreeMap<String, Core> =
            names.iter().map(|name| (name.clone(), Core::new(name, 7))).collect();
        let peers: BTreeMap<String, u32> =
            names.iter().enumerate().map(|(i, name)| (name.clone(), i as u32 + 1)).collect();
        for node in nodes.values_mut() {
            node.handle_input(at(0), Input::Peers(peers.clone()));
            let uuid = "client-1".to_owned();
            node.handle_input(
                at(0),
                Input::Connected { client: 1, uuid, pid: 42, privileged: true },
            );
        }
        Net {
            nodes,
            client_messages: Vec::new(),
            runs: Vec::new(),
            timeout: Duration::ZERO,
            exit: 0,
            fresh: 0,
        }
    }

    fn ask(&mut self, now: Now, node: &str, text: &str) {
        let request = xml::parse(text).unwrap();
        self.fresh += 1;
        let fresh_id = format!("op-{}", self.fresh);
        let sync = super::wire::number(&request, "st_callopt") & 0x1000 != 0;
        let input =
            Input::Request { client: 1, ticket: sync.then_some(9), request: &request, fresh_id };
        self.nodes.get_mut(node).unwrap().handle_input(now, input);
        self.settle(now);
    }

    fn time(&mut self, now: Now) {
        for node in self.nodes.values_mut() {
            node.handle_timeout(now);
        }
        self.settle(now);
    }

    /// Delivers messages and runs agents until no outputs remain.
    fn settle(&mut self, now: Now) {
        loop {
            let mut outputs = Vec::new();
            for (name, node) in &mut self.nodes {
                while let Some(output) = node.poll_output() {
                    outputs.push((name.clone(), output));
                }
            }
            if outputs.is_empty() {
                return;
            }
            for (from, output) in outputs {
                match output {
                    Output::Send { to, message } => {
                        for (name, node) in &mut self.nodes {
                            if to.as_ref().is_none_or(|to| to == name) {
                                let fresh_id = "relayed".to_owned();
                                let message = &message;
                                node.handle_input(
                                    now,
                                    Input::Peer { from: &from, message, fresh_id },
                                );
                            }
                        }
                    }
                    Output::Respond { ticket, message } => {
                        self.client_messages.push((from, format!("ticket {ticket}"), message));
                    }
                    Output::Notify { client, message } => {
                        self.client_messages.push((from, format!("client {client}"), message));
                    }
                    Output::Run { job, call, timeout, .. } => {
                        self.timeout = timeout;
                        self.runs.push((from.clone(), call.input()));
                        let ended = Ended::Exited(self.exit);
                        let (stdout, stderr) = ("n2\n".to_owned(), String::new());
                        let input = Input::Ended { job, ended, stdout, stderr };
                        self.nodes.get_mut(&from).unwrap().handle_input(now, input);
                    }
                    Output::ReadMetadata { agent } => {
                        let capabilities = match &*agent {
                            "fence_broken" => Capabilities::read(&Ended::Exited(1), "", ""),
                            _ => Ok(ALL),
                        };
                        let input = Input::MetadataRead { agent, capabilities };
                        self.nodes.get_mut(&from).unwrap().handle_input(now, input);
                    }
                    Output::Panic(_) | Output::Log(..) | Output::StoreLeftActive(_) => {}
                }
            }
        }
    }

    fn register(&mut self, node: &str, id: &str, params: &str) {
        let text = format!(
            "<stonith_command st_op='st_device_register' st_callid='3' st_callopt='4096'><st_calldata>\
             <st_device_id id='{id}' agent='fence_x'><attributes {params}/></st_device_id></st_calldata></stonith_command>"
        );
        self.ask(at(1), node, &text);
        let (_, _, reply) = self.client_messages.pop().unwrap();
        assert_eq!(reply.get("rc-code"), Some("0"));
    }

    fn fence(&mut self, now: Now, node: &str, target: &str, action: &str, callopt: u32) {
        let text = format!(
            "<stonith_command st_op='st_fence' st_callid='5' st_callopt='{callopt}' st_timeout='60'><st_calldata>\
             <st_fence st_target='{target}' st_device_action='{action}' st_timeout='60' st_tolerance='0'/></st_calldata></stonith_command>"
        );
        self.ask(now, node, &text);
    }

    /// The last message to a client: node, recipient, `op-status`, `rc-code`.
    fn last(&self) -> (&str, &str, Option<&str>, Option<&str>) {
        let (node, to, message) = self.client_messages.last().unwrap();
        (node, to, message.get("op-status"), message.get("rc-code"))
    }
}

#[test]
fn without_a_device_a_request_fails_at_once() {
    let mut net = Net::new(3);
    net.fence(at(1), "n1", "n2", "reboot", 0x1000);
    assert_eq!(net.last(), ("n1", "ticket 9", Some("10"), Some("1")));
    assert_eq!(net.client_messages.last().unwrap().2.get("st_rc"), Some("-19"));
    assert!(net.nodes.values().all(|node| !node.is_busy()));
}

#[test]
fn a_peer_executes_and_all_nodes_record_it() {
    let mut net = Net::new(3);
    net.register("n3", "dev", "pcmk_host_list='n2' ip='1'");
    for node in ["n1", "n2", "n3"] {
        net.ask(at(1), node, "<stonith_command st_op='st_notify' st_notify_activate='st_notify_fence' st_callopt='4096'/>");
    }
    net.client_messages.clear();
    net.fence(at(2), "n1", "n2", "off", 0);
    assert_eq!(net.runs.len(), 1);
    assert_eq!(net.runs[0].0, "n3");
    assert!(net.runs[0].1.contains("action=off\nnodename=n2\n"), "{}", net.runs[0].1);
    let replies: Vec<_> =
        net.client_messages.iter().filter(|(.., m)| m.name() == "st-reply").collect();
    assert_eq!(replies.len(), 1);
    assert_eq!((replies[0].0.as_str(), replies[0].2.get("st_callid")), ("n1", Some("5")));
    let notifications: Vec<_> =
        net.client_messages.iter().filter(|(.., m)| m.name() == "notify").collect();
    assert_eq!(notifications.len(), 3);
    let data = notifications[2].2.child("st_calldata").unwrap().children().next().unwrap();
    assert_eq!(data.get("st_delegate"), Some("n3"));
    for node in ["n1", "n2", "n3"] {
        net.ask(at(3), node, "<stonith_command st_op='st_fence_history' st_callopt='4096' st_callid='7'><st_calldata><st_fence_history/></st_calldata></stonith_command>");
        let (_, _, reply) = net.client_messages.last().unwrap();
        let entry = super::wire::with_attr(reply, "st_state").unwrap();
        assert_eq!((entry.get("st_state"), entry.get("st_target")), (Some("2"), Some("n2")));
    }
}

#[test]
fn failures_are_retried_on_all_peers_and_reported() {
    let mut net = Net::new(3);
    net.register("n1", "dev", "pcmk_host_list='n2'");
    net.register("n3", "dev", "pcmk_host_list='n2'");
    net.exit = 1;
    net.fence(at(2), "n1", "n2", "off", 0x1000);
    for second in 3..20 {
        net.time(at(second));
    }
    // Two tries on each of two nodes.
    assert_eq!(net.runs.len(), 4);
    assert_eq!(net.last(), ("n1", "ticket 9", Some("4"), Some("1")));
}

#[test]
fn a_topology_runs_all_devices_of_a_level() {
    let mut net = Net::new(3);
    for id in ["p1", "p2"] {
        net.register("n3", id, "pcmk_host_list='n2'");
    }
    let level = "<stonith_command st_op='st_level_add' st_callopt='4096'><st_calldata><fencing-level index='1' target='n2' devices='p1,p2'/></st_calldata></stonith_command>";
    net.ask(at(1), "n1", level);
    assert_eq!(net.last(), ("n1", "ticket 9", Some("0"), Some("0")));
    net.fence(at(2), "n1", "n2", "reboot", 0x1000);
    let actions: Vec<_> = net.runs.iter().map(|(_, input)| input.lines().next().unwrap()).collect();
    assert_eq!(actions, ["action=off", "action=off", "action=on", "action=on"]);
    assert_eq!(net.last(), ("n1", "ticket 9", Some("0"), Some("0")));
}

#[test]
fn self_fencing_must_be_allowed() {
    let mut net = Net::new(2);
    net.register("n2", "dev", "pcmk_host_list='n2'");
    net.fence(at(2), "n1", "n2", "off", 0x1000);
    assert_eq!(net.last().2, Some("10"));
    net.fence(at(3), "n1", "n2", "off", 0x1002);
    assert_eq!(net.last().2, Some("0"));
    assert_eq!(net.runs.last().unwrap().0, "n2");
}

#[test]
fn manual_confirmation_succeeds_without_a_device() {
    let mut net = Net::new(2);
    net.fence(at(2), "n1", "n2", "off", 0x1008);
    assert_eq!(net.last(), ("n1", "ticket 9", Some("0"), Some("0")));
    assert!(net.runs.is_empty());
}

#[test]
fn dynamic_lists_are_asked_for_once_a_minute() {
    let mut net = Net::new(2);
    net.register("n1", "dev", "ip='1'");
    let query = "<stonith_command st_op='st_query' st_callopt='4096'><st_calldata><st_device_id st_target='n2' st_device_action='off'/></st_calldata></stonith_command>";
    for _ in 0..3 {
        net.ask(at(2), "n1", query);
        let (_, _, reply) = net.client_messages.last().unwrap();
        assert_eq!(super::wire::attr(reply, "st-available-devices"), Some("1"));
    }
    assert_eq!(net.runs.len(), 1);
    assert_eq!(net.timeout.as_secs(), 60, "the default of pcmk_list_timeout");
    net.ask(at(70), "n1", query);
    assert_eq!(net.runs.len(), 2);
}

#[test]
fn invalid_and_unprivileged_requests_are_rejected() {
    let mut net = Net::new(1);
    for (text, status, rc) in [
        ("<stonith_command st_op='odd' st_callopt='4096'/>", "9", "76"),
        ("<stonith_command st_op='st_fence' st_callopt='4096'/>", "9", "2"),
        ("<stonith_command st_op='st_execute' st_callopt='4096'/>", "9", "76"),
        ("<stonith_command st_op='st_device_register' st_callopt='4096'/>", "9", "2"),
        (
            "<stonith_command st_op='st_level_add' st_callopt='4096'><x index='10' target='a'/></stonith_command>",
            "9",
            "2",
        ),
        (
            "<stonith_command st_op='st_level_remove' st_callopt='4096'><x index='0' target='a'/></stonith_command>",
            "0",
            "0",
        ),
    ] {
        net.ask(at(1), "n1", text);
        assert_eq!(net.last(), ("n1", "ticket 9", Some(status), Some(rc)), "{text}");
    }
    let node = net.nodes.get_mut("n1").unwrap();
    let uuid = "u".to_owned();
    node.handle_input(at(1), Input::Connected { client: 2, uuid, pid: 1, privileged: false });
    let request =
        xml::parse("<stonith_command st_op='st_device_remove' st_callopt='4096'/>").unwrap();
    let fresh_id = String::new();
    node.handle_input(
        at(1),
        Input::Request { client: 2, ticket: Some(3), request: &request, fresh_id },
    );
    let Some(Output::Respond { message, .. }) = node.poll_output() else { panic!("an answer") };
    assert_eq!(message.get("rc-code"), Some("4"));
}

/// Random messages from clients and peers must not cause a panic, and all operations must end.
#[test]
fn random_messages_are_survived() {
    const NAMES: [&str; 16] = [
        "st_op",
        "st_target",
        "st_device_action",
        "st_device_id",
        "st_callopt",
        "st_callid",
        "st_remote_op",
        "st_timeout",
        "st_delay",
        "index",
        "target",
        "devices",
        "agent",
        "id",
        "st_clientid",
        "st-available-devices",
    ];
    const VALUES: [&str; 24] = [
        "st_execute",
        "st_query",
        "st_fence",
        "st_relay",
        "st_fence_history",
        "st_device_register",
        "st_device_remove",
        "st_level_add",
        "st_level_remove",
        "st_notify",
        "st_timeout_update",
        "poke",
        "n1",
        "n2",
        "off",
        "reboot",
        "monitor",
        "0",
        "4096",
        "1048576",
        "-7",
        "99999999999",
        "op-1",
        "",
    ];
    const TAGS: [&str; 6] = [
        "stonith_command",
        "st_calldata",
        "st-reply",
        "st_device_id",
        "fencing-level",
        "st_history",
    ];
    let mut net = Net::new(2);
    net.register("n2", "dev", "pcmk_host_list='n1'");
    let mut rng = StdRng::seed_from_u64(1);
    let mut below = |bound: usize| rng.random_range(0..bound);
    for round in 0..5_000u64 {
        let mut element = Element::new(TAGS[below(TAGS.len())]);
        for _ in 0..3 {
            let mut outer = Element::new(TAGS[below(TAGS.len())]);
            for _ in 0..below(6) {
                outer.set(NAMES[below(NAMES.len())], VALUES[below(VALUES.len())]);
            }
            outer.push(element);
            element = outer;
        }
        // The first 12 values are request types.
        element.set("st_op", VALUES[below(12)]);
        net.exit = below(3) as i32;
        let now = at(round);
        let fresh_id = format!("random-{round}");
        let node = net.nodes.get_mut("n1").unwrap();
        let message = &element;
        if below(2) == 0 {
            let ticket = (below(2) == 0).then_some(9);
            node.handle_input(
                now,
                Input::Request { client: 1, ticket, request: message, fresh_id },
            );
        } else {
            node.handle_input(now, Input::Peer { from: "n2", message, fresh_id });
        }
        net.settle(now);
        if below(10) == 0 {
            net.time(now);
        }
        net.client_messages.clear();
        net.runs.clear();
    }
    for later in 0..2000 {
        net.time(at(10_000 + later * 60));
    }
    // Operations that the random peer claimed to originate end when it leaves.
    let alone: BTreeMap<String, u32> = [("n1".to_owned(), 1)].into();
    let node = net.nodes.get_mut("n1").unwrap();
    node.handle_input(at(200_000), Input::Peers(alone));
    net.settle(at(200_000));
    for later in 0..100 {
        net.time(at(200_000 + later * 60));
    }
    assert!(!net.nodes["n1"].is_busy());
}

#[test]
fn metadata_is_not_retried_for_a_removed_device() {
    let mut net = Net::new(1);
    let request = |op: &str| {
        format!(
            "<stonith_command st_op='{op}' st_callopt='4096'><st_calldata>\
             <st_device_id id='d' agent='fence_broken'/></st_calldata></stonith_command>"
        )
    };
    net.ask(at(1), "n1", &request("st_device_register"));
    net.time(at(11));
    assert!(net.nodes["n1"].next_deadline().is_some());
    net.ask(at(12), "n1", &request("st_device_remove"));
    net.time(at(31));
    assert_eq!(net.nodes["n1"].next_deadline(), None);
}

#[test]
fn fencing_that_is_dated_in_the_future_does_not_satisfy_a_tolerance() {
    for (step, runs) in [(0, 1), (-3600, 2)] {
        let mut net = Net::new(1);
        net.register("n1", "dev", "pcmk_host_list='n2'");
        net.fence(at(1), "n1", "n2", "off", 0x1000);
        let request = "<stonith_command st_op='st_fence' st_callid='6' st_callopt='4096' \
                       st_timeout='60'><st_calldata><st_fence st_target='n2' st_timeout='60' \
                       st_device_action='off' st_tolerance='30'/></st_calldata></stonith_command>";
        net.ask(Now { unix_seconds: at(9).unix_seconds + step, ..at(9) }, "n1", request);
        assert_eq!(net.runs.len(), runs, "{step}");
    }
}
