use std::time::Duration;

use crate::client::Memory;
use crate::wire::{Heuristics, Kind, Message, Revision, Tls};
use base::{NodeId, Time};
use corosync_client::RingId;
use corosync_client::votequorum::Event;

use super::*;

fn desired(host: &str, timeout_ms: u32, nodes: u32) -> DesiredState<u8> {
    let nodes = (1..=nodes).map(|id| format!("node {{\nnodeid: {id}\nname: n{id}\n}}\n"));
    let text = format!(
        "totem {{\ncluster_name: c\n}}\nnodelist {{\n{}}}\nquorum {{\ndevice {{\nmodel: net\n\
         timeout: {timeout_ms}\nsync_timeout: 6000\nnet {{\nhost: {host}\n}}\n}}\n}}\n",
        String::from_iter(nodes)
    );
    DesiredState::read(text.as_bytes(), 0, 0).unwrap()
}

fn outputs(session: &mut Session<u8>) -> Vec<Output> {
    Vec::from_iter(std::iter::from_fn(|| session.poll_output()))
}

/// Node 1 of two is connected, and has begun the test for a ring with so many members.
fn session(members: u32) -> Session<u8> {
    let wanted = desired("a", 30_000, 2).wanted().unwrap().clone();
    // A node that has had no vote reports a failure, whatever its test says.
    let memory = serde_json::from_str(r#"{"granted": {"node": 1, "seq": 2}}"#).unwrap();
    let mut session = Session::new(Time::ZERO, wanted, NodeId(1), Tls::Off, memory);
    let (ring, nodes) = (RingId { node: NodeId(1), seq: 4 }, (1..=members).map(NodeId).collect());
    session.handle_input(Time::ZERO, Input::Engine(Event::NodeList { context: 0, ring, nodes }));
    session.handle_timeout(Time::ZERO);
    assert!(outputs(&mut session).contains(&Output::Connect(Duration::from_secs(15))));
    for kind in [Kind::PreinitReply, Kind::InitReply] {
        session.handle_input(Time::ZERO, Input::Message(Ok(Message::new(kind, None).into())));
    }
    session.handle_timeout(Time::ZERO);
    outputs(&mut session);
    session
}

#[test]
fn a_partition_that_lacks_a_node_keeps_its_session() {
    // For one and two members: whether the session ends, and whether it withdraws its vote then.
    for (next, has_device, ends, withdraws) in [
        (desired("a", 30_000, 2), true, [false, false], false),
        (desired("a", 30_000, 1), true, [false, false], false),
        (desired("a", 4000, 2), true, [false, true], false),
        (desired("b", 30_000, 3), true, [false, false], false),
        (DesiredState::without_credentials(true), true, [false, false], true),
        (DesiredState::without_credentials(true), false, [true, true], true),
        (DesiredState::without_credentials(false), true, [false, true], true),
        (DesiredState::without_credentials(false), false, [true, true], true),
    ] {
        for (members, ends) in [1, 2].into_iter().zip(ends) {
            let mut session = session(members);
            assert_eq!(session.follow(Time::ZERO, &next, || has_device), ends, "{next:?}");
            let last = [Output::Unregister, Output::Remember(Memory::default())];
            assert_eq!(outputs(&mut session) == last, ends && withdraws, "{next:?}");
        }
    }
}

#[test]
fn the_report_waits_for_the_test_and_briefly_for_the_revision() {
    let renewed = || Input::Renewed(Revision::default());
    for (members, inputs, at_ms, result) in [
        (1, vec![Input::Tested(true), renewed()], 0, Heuristics::Pass),
        (1, vec![renewed(), Input::Tested(false)], 0, Heuristics::Fail),
        (1, vec![Input::Tested(true)], 500, Heuristics::Pass),
        (1, vec![], 2000, Heuristics::Fail),
        (2, vec![renewed()], 0, Heuristics::Pass),
    ] {
        let mut session = session(members);
        inputs.into_iter().for_each(|it| session.handle_input(Time::ZERO, it));
        let mut now = Time::ZERO;
        let report = |it: Output| if let Output::Send(it) = it { it.heuristics } else { None };
        let reported = loop {
            if let Some(result) = outputs(&mut session).into_iter().find_map(report) {
                break result;
            }
            now = session.next_deadline().unwrap();
            session.handle_timeout(now);
        };
        assert_eq!((now, reported), (Time::from_millis(at_ms), result));
    }
}

#[test]
fn another_witness_waits_until_all_nodes_have_its_files() {
    let (mut accepted, old, new) =
        (AcceptedState::default(), desired("a", 3000, 2), desired("b", 3000, 2));
    assert!(!accepted.has_vote(None) && !accepted.lacks_vote(None));
    assert!(accepted.accepts(&Ok(old.clone()), false) && !accepted.accepts(&Ok(old.clone()), true));
    assert!(!accepted.accepts(&Ok(new.clone()), false) && accepted.has_vote(old.wanted()));
    assert!(accepted.accepts(&Ok(new.clone()), true) && accepted.lacks_vote(old.wanted()));
    assert!(accepted.has_vote(new.wanted()) && !accepted.lacks_vote(new.wanted()));
    assert!(accepted.accepts(&Ok(desired("b", 4000, 2)), false));
}
