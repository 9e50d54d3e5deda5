//! Damaged requests and messages must not make a daemon panic.

use std::time::Duration;

use ais::ids::Process;
use ais::node::{Input, Node, Output};
use ais::protocol::checkpoints::{Attributes, CheckpointCommand};
use ais::protocol::{Command, Request};
use ais::replica::{Availability, ClusterInput, Configuration, Ring};
use ais::{Clock, wire};
use base::NodeId;

use super::client::Client;
use super::random::Random;

const PROCESS: Process = Process { node: NodeId(1), pid: 1 };

/// Passes an input to a node that is alone, and then its own messages. Adds those to `sent`.
fn handle(node: &mut Node, now: Clock, input: Input<'_>, sent: &mut Vec<Vec<u8>>) {
    node.handle_input(now, input);
    node.handle_timeout(now);
    while let Some(output) = node.poll_output() {
        if let Output::Send(bytes) = output {
            let message = ClusterInput::Message { from: PROCESS, bytes: &bytes };
            node.handle_input(now, Input::Cluster(message));
            sent.push(bytes);
        }
    }
}

fn damage(random: &mut Random, mut bytes: Vec<u8>) -> Vec<u8> {
    for _ in 0..random.below(3) {
        let at = random.below(bytes.len());
        bytes[at] = [0, 1, 2, 255, random.below(256) as u8][random.below(5)];
    }
    bytes
}

#[test]
fn damaged_requests_and_messages_never_panic() {
    let (random, sent, mut now) = (&mut Random::new(1), &mut Vec::new(), Clock::default());
    let nodes = [PROCESS.node].into();
    let configuration = Configuration {
        identity: Default::default(),
        nodes,
        has_quorum_provider: true,
        is_two_node: false,
    };
    let node = &mut Node::new(now, PROCESS, configuration, 4);
    let start = [
        ClusterInput::Group([PROCESS].into()),
        ClusterInput::Ring(Ring { number: 4, members: [PROCESS.node].into() }),
        ClusterInput::Quorum { ring: 4, is_quorate: true },
    ];
    for input in start.into_iter().map(Input::Cluster).chain((0..4).map(Input::Connected)) {
        handle(node, now, input, sent);
    }
    assert_eq!(node.availability(), Availability::Serving);
    let create = Some(Attributes { max_section_size: 1 << 16, ..Attributes::STORE });
    let command =
        Command::Checkpoint(CheckpointCommand::Open { handle: 1, name: "s".into(), create });
    let request = Request::Change { command, timeout: i64::MAX };
    let mut call = 1;
    handle(node, now, Input::Request { client: 0, call, request }, sent);

    let mut client = Client::new(0);
    for step in 0..6000 {
        for (_, request) in client.act(random, 0, step) {
            let Some(request) = wire::decode(&damage(random, wire::encode(&request))) else {
                continue;
            };
            call += 1;
            let client = random.below(4) as u64;
            handle(node, now, Input::Request { client, call, request }, sent);
        }
        if step > 3000 {
            let earlier = sent[random.below(sent.len())].clone();
            let bytes = damage(random, earlier);
            let message = ClusterInput::Message { from: PROCESS, bytes: &bytes };
            handle(node, now, Input::Cluster(message), sent);
        }
        if random.one_in(50) {
            now.mono = now.mono + Duration::from_secs(1);
            now.wall = now.wall.after(1_000_000_000);
        }
    }
    assert!(call > 3000, "only {call} requests were valid");
}
