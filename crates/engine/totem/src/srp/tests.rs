//! Scripted tests of small rings. The `sim` crate has the randomised ones.

use super::*;
use crate::Config;
use crate::pg::{Admission, QueueLevel};
use std::time::Duration;

mod delays;
mod early;
mod forged;
mod pauses;

/// Several nodes on a lossless network with a virtual clock.
struct TestRing {
    now: Time,
    nodes: Vec<Srp>,
    up: Vec<bool>,
    /// The outputs of the nodes that are up, each with the node's id.
    log: Vec<(u32, Output)>,
    /// Whether configuration changes are acknowledged at once (no services to synchronise).
    auto_ack: bool,
    /// This node gets no sequenced frames.
    deaf: Option<u32>,
    /// This node's hold cancel messages are dropped.
    mute: Option<u32>,
    /// So many of the next packets of this kind from this node are dropped.
    burst: Option<(u32, Kind, u32)>,
    /// One-way latency.
    hop: Duration,
}

impl TestRing {
    fn new(count: u32) -> TestRing {
        TestRing::with_token(count, 1000)
    }

    fn with_token(count: u32, token_ms: u32) -> TestRing {
        let nodes = (1..=count)
            .map(|id| Srp::new(Config::with_token(token_ms), NodeId(id), 0, u64::from(id)))
            .collect::<Vec<_>>();
        let up = vec![true; nodes.len()];
        let mut bench = TestRing {
            now: Time::from_millis(100),
            nodes,
            up,
            log: Vec::new(),
            auto_ack: true,
            deaf: None,
            mute: None,
            burst: None,
            hop: Duration::ZERO,
        };
        for index in 0..bench.nodes.len() {
            bench.nodes[index].interface_changed(bench.now);
            bench.drain();
        }
        bench
    }

    /// Logs all outputs and delivers all packets, until no node has any output left.
    fn drain(&mut self) {
        loop {
            let mut packets: Vec<(u32, Option<NodeId>, Bytes)> = Vec::new();
            for index in 0..self.nodes.len() {
                let id = index as u32 + 1;
                while let Some(output) = self.nodes[index].poll_output() {
                    match &output {
                        Output::Multicast(packet) => packets.push((id, None, packet.clone())),
                        Output::Unicast { to, packet } => {
                            packets.push((id, Some(*to), packet.clone()));
                        }
                        Output::Config(change)
                            if change.kind == ConfigKind::Regular && self.auto_ack =>
                        {
                            self.nodes[index].trans_ack(self.now);
                        }
                        _ => {}
                    }
                    if self.up[index] {
                        self.log.push((id, output));
                    }
                }
            }
            self.now = self.now + self.hop;
            if packets.is_empty() {
                return;
            }
            for (from, to, packet) in packets {
                if self.mute == Some(from) && packet[3] == Kind::HoldCancel as u8 {
                    continue;
                }
                if let Some((left @ 1.., kind, sender)) = &mut self.burst
                    && (*sender, *kind as u8) == (from, packet[3])
                {
                    *left -= 1;
                    continue;
                }
                for index in 0..self.nodes.len() {
                    let id = index as u32 + 1;
                    let deaf = self.deaf == Some(id) && packet[3] == Kind::Mcast as u8;
                    let reaches = id != from && to.is_none_or(|to| to.0 == id) && !deaf;
                    if reaches && self.up[index] && self.up[from as usize - 1] {
                        self.nodes[index].handle_packet(self.now, &packet).unwrap();
                    }
                }
            }
        }
    }

    fn run(&mut self, millis: u64) {
        self.run_for(Duration::from_millis(millis));
    }

    fn run_for(&mut self, time: Duration) {
        let end = self.now + time;
        loop {
            let up = self.up.clone();
            let next =
                self.nodes.iter().zip(up).filter(|(_, up)| *up).filter_map(|n| n.0.next_deadline());
            let Some(at) = next.min().filter(|at| *at <= end) else { break };
            self.now = self.now.max(at);
            for index in 0..self.nodes.len() {
                if self.up[index] {
                    self.nodes[index].handle_timeout(self.now);
                }
            }
            self.drain();
        }
        self.now = self.now.max(end);
    }

    /// Visits of the token to a node so far.
    fn visits(&self, id: u32) -> u64 {
        self.nodes[id as usize - 1].stats(self.now).orf_token_rx
    }

    fn send(&mut self, id: u32, body: &[u8]) {
        let now = self.now;
        let node = &mut self.nodes[id as usize - 1];
        assert!(matches!(
            node.multicast(now, Guarantee::Agreed, b"a", &mut body.to_vec()),
            Admission::Room(_)
        ));
        self.drain();
    }

    fn delivered(&self, id: u32) -> Vec<Vec<u8>> {
        let of = |(node, output): &(u32, Output)| match output {
            Output::Deliver(delivery) if *node == id => Some(delivery.payload.to_vec()),
            _ => None,
        };
        self.log.iter().filter_map(of).collect()
    }

    fn events(&self, id: u32) -> Vec<String> {
        let of = |(node, output): &(u32, Output)| match output {
            Output::Event(event) if *node == id => Some(event.to_string()),
            _ => None,
        };
        self.log.iter().filter_map(of).collect()
    }
}

#[test]
fn a_lone_node_forms_its_ring() {
    let mut bench = TestRing::new(1);
    bench.run(500);
    assert_eq!(bench.nodes[0].state(), State::Operational);
    assert_eq!(bench.nodes[0].ring_id(), RingId::new(1, 5));
    assert!(
        bench
            .events(1)
            .contains(&"A new membership (1.5) was formed. Members joined: 1".to_string())
    );
    bench.send(1, b"to myself");
    bench.run(100);
    assert_eq!(bench.delivered(1), [b"to myself".to_vec()]);
    assert!(bench.log.iter().any(|(_, output)| *output == Output::Persist { ring_seq: 5 }));
}

#[test]
fn an_idle_ring_is_quiet() {
    let mut bench = TestRing::new(2);
    bench.run(2000);
    bench.log.clear();
    bench.run(1000);
    let tokens =
        bench.log.iter().filter(|(_, output)| matches!(output, Output::Unicast { .. })).count();
    // With a token timeout of 1000 ms, the token is held for 180 ms per rotation (two packets).
    assert!((8..=14).contains(&tokens), "{tokens} tokens in a second");
}

#[test]
fn two_nodes_deliver_in_one_order() {
    let mut bench = TestRing::new(2);
    bench.run(1000);
    assert_eq!(bench.nodes[0].members(), [NodeId(1), NodeId(2)]);
    assert_eq!(bench.nodes[1].ring_id(), bench.nodes[0].ring_id());
    for n in 0..200u32 {
        bench.send(1 + n % 2, &n.to_be_bytes());
    }
    let big: Vec<u8> = (0..900_000u32).map(|n| n as u8).collect();
    bench.send(2, &big);
    bench.run(2000);
    let (one, two) = (bench.delivered(1), bench.delivered(2));
    assert_eq!(one.len(), 201);
    assert!(one == two);
    assert!(one.contains(&big));
}

#[test]
fn a_dead_member_is_gone_after_token_and_consensus() {
    let mut bench = TestRing::new(3);
    bench.run(1000);
    assert_eq!(bench.nodes[0].members().len(), 3);
    bench.up[2] = false;
    let died = bench.now;
    while bench.nodes[0].members().len() == 3 {
        bench.run(10);
        assert!(bench.now.since(died) < Duration::from_millis(2400), "too late");
    }
    assert!(bench.now.since(died) > Duration::from_millis(1900));
    assert!(bench.events(1).iter().any(|text| text.ends_with("was formed. Members left: 3")));
    bench.up[2] = true;
    bench.run(4000);
    assert_eq!(bench.nodes[2].members().len(), 3);
}

#[test]
fn a_partner_that_met_a_third_node_does_not_cost_a_token_timeout() {
    let mut bench = TestRing::new(1);
    bench.run(500);
    let join = |proc_list: &[u32]| {
        let ids = |list: &[u32]| list.iter().copied().map(NodeId).collect();
        let message = Message::Join(wire::Join {
            system_from: NodeId(2),
            ring_seq: 1,
            proc_list: ids(proc_list),
            failed_list: Vec::new(),
        });
        wire::encode(&Header::own(Kind::Join, NodeId(2), 0), &message)
    };
    let now = bench.now;
    let one = &mut bench.nodes[0];
    one.handle_packet(now, &join(&[1, 2])).unwrap();
    one.handle_packet(now, &join(&[1, 2])).unwrap();
    assert_eq!(one.state(), State::Commit);
    // A join message without new nodes is stale: the commit token may still reach its sender.
    one.handle_packet(now, &join(&[1, 2])).unwrap();
    assert_eq!(one.state(), State::Commit);
    one.handle_packet(now, &join(&[1, 2, 3])).unwrap();
    assert_eq!(one.state(), State::Gather);
    assert!(one.processors().contains(&NodeId(3)));
}

/// Two nodes would otherwise answer each other's stale join messages indefinitely: see
/// `dev/sim/tests/all/lockstep.rs`.
#[test]
fn non_members_are_ignored_after_an_exclusion() {
    let mut bench = TestRing::new(1);
    bench.run(500);
    let receive_join = |bench: &mut TestRing, failed: &[NodeId]| {
        let message = Message::Join(wire::Join {
            system_from: NodeId(2),
            ring_seq: 1,
            proc_list: vec![NodeId(1), NodeId(2)],
            failed_list: failed.to_vec(),
        });
        let packet = wire::encode(&Header::own(Kind::Join, NodeId(2), 0), &message);
        let now = bench.now;
        bench.nodes[0].handle_packet(now, &packet).unwrap();
        bench.drain();
        bench.nodes[0].state()
    };
    for period in [50, 100, 200] {
        assert_eq!(receive_join(&mut bench, &[]), State::Gather, "invited");
        receive_join(&mut bench, &[NodeId(1)]);
        bench.run(1);
        assert_eq!(bench.nodes[0].state(), State::Operational, "rejected, so alone");
        bench.run(period - 2);
        assert_eq!(receive_join(&mut bench, &[]), State::Operational, "after {period} ms");
        bench.run(1);
    }
    // Without further exclusions, the period is reset.
    bench.run(2000);
    receive_join(&mut bench, &[]);
    receive_join(&mut bench, &[NodeId(1)]);
    bench.run(51);
    assert_eq!(receive_join(&mut bench, &[]), State::Gather);
}

#[test]
fn a_doubted_member_is_believed_about_a_newcomer_but_not_about_a_member() {
    for (count, failed) in [(2, 3), (3, 2)] {
        let mut bench = TestRing::new(count);
        bench.run(500);
        let (now, node) = (bench.now, &mut bench.nodes[0]);
        node.set_standing(now, Standing { doubted: vec![NodeId(2)], ..Standing::default() });
        node.enter_gather(now, GatherReason::MergeJoin);
        for (from, failed_list) in [(3, vec![]), (2, vec![NodeId(3)])] {
            let (system_from, proc_list) = (NodeId(from), (1..=3).map(NodeId).collect());
            let join =
                wire::Join { system_from, ring_seq: node.ring_id.seq, proc_list, failed_list };
            node.on_join(now, from, join);
        }
        assert_eq!(node.gathering.failed_list, [NodeId(failed)], "{count} members");
    }
}

#[test]
fn a_node_that_loses_packets_leaves_instead_of_blaming_a_live_node() {
    for (blameless, failed) in [(&[2, 3][..], &[2, 3][..]), (&[3], &[2])] {
        let ids = |ids: &[u32]| Vec::from_iter(ids.iter().copied().map(NodeId));
        let mut bench = TestRing::new(3);
        bench.run(500);
        let (now, node) = (bench.now, &mut bench.nodes[0]);
        let (doubted, blameless) = (ids(&[2, 3]), ids(blameless));
        node.set_standing(now, Standing { doubted, blameless, ..Standing::default() });
        node.enter_gather(now, GatherReason::MergeJoin);
        node.gathering.note_agreement(NodeId(3));
        assert!(node.fail_unresponsive(now));
        assert_eq!(node.gathering.failed_list, ids(failed));
    }
}

#[test]
fn a_clean_leave_needs_no_timeout() {
    let mut bench = TestRing::new(3);
    bench.run(1000);
    let now = bench.now;
    bench.nodes[2].leave(now);
    bench.drain();
    bench.up[2] = false;
    bench.run(150);
    assert_eq!(bench.nodes[0].members(), [NodeId(1), NodeId(2)]);
    assert!(!bench.events(1).iter().any(|text| text.contains("Failed to receive the leave")));
}

#[test]
fn sync_messages_overtake_application_messages() {
    let mut bench = TestRing::new(2);
    bench.auto_ack = false;
    bench.run(1000);
    for index in 0..2 {
        assert!(bench.nodes[index].waiting_trans_ack());
        bench.nodes[index].trans_ack(bench.now);
    }
    bench.send(1, b"before");
    bench.run(100);
    // Force a new membership. The application message is queued in the GATHER state, and the
    // synchronisation message after it.
    bench.nodes[0].interface_changed(bench.now);
    let now = bench.now;
    assert!(matches!(
        bench.nodes[0].multicast(now, Guarantee::Agreed, b"a", &mut b"application".to_vec()),
        Admission::Room(_)
    ));
    bench.drain();
    bench.run(300);
    assert!(bench.nodes[0].waiting_trans_ack());
    bench.send(1, b"sync");
    bench.run(100);
    assert_eq!(bench.delivered(2), [b"before".to_vec(), b"sync".to_vec()]);
    for index in 0..2 {
        bench.nodes[index].trans_ack(bench.now);
    }
    bench.drain();
    bench.run(100);
    assert_eq!(bench.delivered(2).last().unwrap(), b"application");
}

#[test]
fn a_full_queue_refuses_and_drains() {
    let mut bench = TestRing::new(1);
    bench.run(500);
    let now = bench.now;
    let node = &mut bench.nodes[0];
    assert_eq!(node.admit(8 << 20), Admission::TooBig);
    let mut queued = 0;
    while let Admission::Room(_) =
        node.multicast(now, Guarantee::Agreed, b"a", &mut vec![0; 60_000])
    {
        queued += 1;
    }
    assert!((60..=75).contains(&queued), "{queued} of 60000 bytes fit 4 MiB");
    assert_eq!(node.queue_level(), QueueLevel::Critical);
    bench.run(1000);
    assert_eq!(bench.delivered(1).len(), queued);
    assert_eq!(bench.nodes[0].queue_level(), QueueLevel::Low);
}

#[test]
fn idle_is_reported_once_per_busy_period() {
    let mut bench = TestRing::new(3);
    let quiet = |bench: &TestRing, id| {
        bench.log.iter().filter(|(node, output)| *node == id && *output == Output::Idle).count()
    };
    bench.run(3000);
    assert_eq!([1, 2, 3].map(|id| quiet(&bench, id)), [1, 1, 1]);
    for _ in 0..10 {
        bench.send(2, &[7; 200_000]);
        bench.run(200);
    }
    assert_eq!([1, 2, 3].map(|id| quiet(&bench, id)), [1, 1, 1], "the ring was never idle");
    bench.run(3000);
    assert_eq!([1, 2, 3].map(|id| quiet(&bench, id)), [2, 2, 2]);
    assert_eq!(bench.delivered(3).len(), 10);
}

#[test]
fn a_node_that_cannot_receive_leaves_and_rejoins() {
    let mut bench = TestRing::new(2);
    for node in &mut bench.nodes {
        node.set_config(bench.now, Config { fail_recv_const: 20, ..Config::with_token(1000) });
    }
    bench.run(1000);
    bench.deaf = Some(2);
    bench.send(1, b"unheard");
    // An idle rotation takes 180 ms.
    bench.run(6000);
    assert!(bench.events(2).contains(&"FAILED TO RECEIVE".to_string()));
    assert_eq!(bench.delivered(1), [b"unheard".to_vec()]);
    bench.deaf = None;
    bench.run(3000);
    assert_eq!(bench.nodes[1].members(), [NodeId(1), NodeId(2)]);
    bench.send(1, b"heard");
    bench.run(100);
    assert_eq!(bench.delivered(2).last().unwrap(), b"heard");
}

#[test]
fn heartbeats_find_a_loss_before_the_token_timeout() {
    let mut bench = TestRing::new(2);
    let config = Config { heartbeat_failures_allowed: 2, ..Config::with_token(1000) };
    assert_eq!(config.heartbeat(), Some(Duration::from_millis(2 * 238 + 50)));
    for node in &mut bench.nodes {
        node.set_config(bench.now, config.clone());
    }
    bench.run(1000);
    // The representative dies. As upstream, a node that holds the token runs no heartbeat timer.
    bench.up[0] = false;
    // Detection takes 526 ms of heartbeats, up to one rotation, and 1200 ms of consensus. With the
    // token timeout alone it would take 2200 ms.
    bench.run(1950);
    assert_eq!(bench.nodes[1].members(), [NodeId(2)]);
}

#[test]
fn a_token_delay_slows_the_ring_until_cleared() {
    let mut bench = TestRing::new(3);
    bench.run(2000);
    let tokens = |bench: &TestRing| bench.nodes[0].stats(bench.now).orf_token_rx;
    // Busy, so that the token is not held.
    let spin = |bench: &mut TestRing, ms: u64| {
        let (end, before) = (bench.now + Duration::from_millis(ms), tokens(bench));
        while bench.now < end {
            bench.send(2, b"x");
            bench.run(1);
        }
        tokens(bench) - before
    };
    let free = spin(&mut bench, 200);
    bench.nodes[2].set_token_delay(Duration::from_millis(20));
    let slow = spin(&mut bench, 200);
    assert!(free > 100 && (5..=12).contains(&slow), "{free} {slow}");
    // The delay is capped, so the token is not considered lost.
    bench.nodes[2].set_token_delay(Duration::from_secs(9));
    let ring = bench.nodes[0].ring_id();
    assert!(spin(&mut bench, 2000) >= 10);
    assert_eq!(bench.nodes[0].ring_id(), ring);
    bench.nodes[2].set_token_delay(Duration::ZERO);
    assert!(spin(&mut bench, 200) > 100);
}

#[test]
fn the_cap_of_a_token_delay_follows_the_size_of_the_ring() {
    let mut bench = TestRing::new(5);
    assert!(bench.nodes[2].members().len() < 2);
    bench.nodes[2].set_token_delay(Duration::from_secs(9));
    bench.run(10_000);
    assert_eq!(bench.nodes[2].members().len(), 5);
    // Each member may use a fifth of half the token timeout: 100 ms.
    for sent in 1..=10 {
        bench.send(2, b"x");
        bench.run(110);
        assert_eq!(bench.delivered(2).len(), sent);
    }
}

#[test]
fn a_token_delay_does_not_slow_the_recovery() {
    let mut bench = TestRing::new(3);
    bench.run(2000);
    bench.nodes[1].set_token_delay(Duration::from_millis(150));
    bench.up[2] = false;
    let mut recovering_ms = 0;
    for _ in 0..5000 {
        bench.run(1);
        recovering_ms += u32::from(bench.nodes[1].state() == State::Recovery);
    }
    assert_eq!(bench.nodes[1].members(), [NodeId(1), NodeId(2)]);
    assert!(recovering_ms < 50, "{recovering_ms}");
}

/// A flood is batched; single messages are not delayed.
#[test]
fn only_a_flood_is_batched() {
    let mut bench = TestRing::new(2);
    bench.run(2000);
    for _ in 0..20 {
        bench.send(2, b"one");
        bench.run(1);
    }
    assert!(!bench.nodes[1].is_flooded(bench.now));
    let now = bench.now;
    for _ in 0..20 {
        bench.nodes[1].multicast(now, Guarantee::Agreed, b"a", &mut b"many".to_vec());
    }
    assert!(bench.nodes[1].is_flooded(now));
    bench.drain();
    bench.run(3);
    assert_eq!(bench.delivered(1).len(), 40);
    assert!(bench.nodes[1].is_flooded(bench.now));
    bench.run(10);
    assert!(!bench.nodes[1].is_flooded(bench.now));
}

/// A single node holds its token after each message, and still sends merge detect messages in
/// between.
#[test]
fn a_single_node_holds_the_token_and_sends_merge_detect() {
    let mut bench = TestRing::new(1);
    bench.run(3000);
    bench.log.clear();
    let before = bench.nodes[0].stats(bench.now).orf_token_rx;
    for _ in 0..10 {
        bench.send(1, b"word");
        bench.run(250);
    }
    let visits = bench.nodes[0].stats(bench.now).orf_token_rx - before;
    assert!((10..=30).contains(&visits), "{visits}");
    let is_call = |(_, output): &&(u32, Output)| matches!(output, Output::Multicast(packet) if packet[3] == Kind::MergeDetect as u8);
    assert_eq!(bench.log.iter().filter(is_call).count(), 10);
}

/// The representative holds the token of an idle ring, so it sends without waiting for a rotation.
#[test]
fn the_token_holder_sends_immediately() {
    let mut bench = TestRing::new(3);
    bench.run(2000);
    bench.log.clear();
    let now = bench.now;
    bench.nodes[0].multicast(now, Guarantee::Agreed, b"a", &mut b"at once".to_vec());
    assert_eq!(drain_kinds(&mut bench.nodes[0]), [Kind::Mcast as u8, Kind::Token as u8, 99]);
}

/// Drains a node's outputs: the kind of each packet sent, and 99 for a delivery.
fn drain_kinds(node: &mut Srp) -> Vec<u8> {
    let mut kinds = Vec::new();
    while let Some(output) = node.poll_output() {
        match output {
            Output::Multicast(packet) | Output::Unicast { packet, .. } => kinds.push(packet[3]),
            Output::Deliver(_) => kinds.push(99),
            _ => {}
        }
    }
    kinds
}

/// The token of an idle ring slows down and is then held until a node requests it.
#[test]
fn the_token_backs_off_until_requested() {
    let mut bench = TestRing::new(3);
    bench.run(3000);
    bench.hop = Duration::from_micros(20);
    let calls = |bench: &TestRing| bench.nodes[2].stats(bench.now).token_hold_cancel_tx;
    for silence in [0, 1, 30, 3000] {
        bench.run(silence);
        let (visits, called, begun) = (bench.visits(1), calls(&bench), bench.now);
        bench.send(3, b"word");
        bench.run_for(Duration::from_micros(300));
        assert!(bench.visits(1) - visits <= 5, "after {silence} ms");
        assert_eq!(calls(&bench) - called, 1, "after {silence} ms");
        let count = bench.delivered(1).len();
        bench.run(1);
        assert_eq!(count, bench.delivered(1).len(), "{:?}", bench.now.since(begun));
    }
    assert_eq!(bench.delivered(1).len(), 4);
    let visits = bench.visits(1);
    bench.run(100);
    let rounds = bench.visits(1) - visits;
    assert!((5..=10).contains(&rounds), "{rounds} rounds in 100 ms of silence");
}

/// Upstream nodes do not request the token before `seqno_unchanged_const` is reached. Their wait is
/// bounded by the time since the last message and by the maximum back-off.
#[test]
fn back_off_is_bounded_without_hold_cancel() {
    let mut bench = TestRing::new(3);
    bench.run(3000);
    bench.hop = Duration::from_micros(20);
    bench.mute = Some(3);
    for (silence, most) in [(1, 2), (5, 6), (10, 11), (100, 21), (200, 21)] {
        bench.mute = None;
        bench.send(3, b"called for");
        bench.mute = Some(3);
        bench.run(silence);
        let before = bench.delivered(3).len();
        bench.send(3, b"the token was not requested");
        bench.run(most);
        assert_eq!(bench.delivered(3).len(), before + 1, "after {silence} ms");
    }
}
