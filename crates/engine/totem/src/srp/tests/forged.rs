//! On an unencrypted network, the ring must recover from any single forged or corrupt packet. The
//! `ring` fuzz target searches for more cases.

use super::*;

/// Injects a token that claims to come from node 2.
fn take_token(node: &mut Srp, now: Time, token: wire::Token) {
    let header = Header::own(Kind::Token, NodeId(2), 0);
    node.handle_packet(now, &wire::encode(&header, &Message::Token(token))).unwrap();
}

/// Without encryption, any sender id can be forged. The state kept per sender must be bounded.
#[test]
fn forged_sender_ids_use_no_memory() {
    let mut bench = TestRing::new(2);
    bench.run(1000);
    let now = bench.now;
    let one = &mut bench.nodes[0];
    for name in 1000..3000u32 {
        // The first half of a message that never ends.
        let mut packet = vec![0; wire::MCAST_LEN];
        packet.extend([0, 0, 0, 0, 1, 0, 1, 0, 4, 0, b'l', b'o', b'n', b'g']);
        let mcast = wire::McastHeader {
            system_from: NodeId(name),
            seq: one.store.high_delivered().wrapping_add(1),
            this_seqno: 0,
            ring_id: one.ring_id,
            node_id: 0,
            guarantee: 0,
        };
        wire::seal_mcast(&mut packet, wire::McastHeader::PLAIN, &mcast);
        one.handle_packet(now, &packet).unwrap();
        while one.poll_output().is_some() {}
    }
    assert!(one.delivery.assemblers.len() <= 2, "{} senders", one.delivery.assemblers.len());
    for name in 1000..3000u32 {
        let leave = Message::Join(wire::Join {
            system_from: NodeId(name),
            ring_seq: 1,
            proc_list: Vec::new(),
            failed_list: vec![NodeId(name)],
        });
        let header = Header { nodeid: 0, ..Header::own(Kind::Join, NodeId(0), 0) };
        one.handle_packet(now, &wire::encode(&header, &leave)).unwrap();
        let (proc_list, failed_list) =
            (one.gathering.proc_list.clone(), one.gathering.failed_list.clone());
        let system_from = NodeId(name);
        let join = wire::Join { system_from, ring_seq: 1, proc_list, failed_list };
        let header = Header::own(Kind::Join, system_from, 0);
        one.handle_packet(now, &wire::encode(&header, &Message::Join(join))).unwrap();
        while one.poll_output().is_some() {}
    }
    assert!(one.gathering.leavers.len() <= 2, "{} leavers", one.gathering.leavers.len());
    let most = wire::MAX_PROCESSORS;
    assert!(one.gathering.consensus.len() <= most, "{} agree", one.gathering.consensus.len());
}

/// Ring sequence numbers only grow and are stored on disk, so one packet must not exhaust them.
#[test]
fn an_implausible_ring_seq_is_rejected() {
    for ring_seq in [u64::MAX, u64::MAX - 3, 1 << 63] {
        let mut bench = TestRing::new(2);
        bench.run(1000);
        let (system_from, proc_list) = (NodeId(9), vec![NodeId(9)]);
        let join = wire::Join { system_from, ring_seq, proc_list, failed_list: Vec::new() };
        let packet = wire::encode(&Header::own(Kind::Join, system_from, 0), &Message::Join(join));
        let now = bench.now;
        bench.nodes[0].handle_packet(now, &packet).unwrap();
        bench.drain();
        bench.run(6000);
        let ring = bench.nodes[0].ring_id();
        assert_eq!(bench.nodes[0].members(), [NodeId(1), NodeId(2)], "{ring_seq:#x}");
        assert_eq!(bench.nodes[1].ring_id(), ring);
        assert!(ring.seq < 1 << 32, "{ring}");
        let damaged = Srp::new(Config::with_token(1000), NodeId(3), ring_seq, 1);
        assert_eq!(damaged.ring_id(), RingId::new(3, 1));
    }
}

/// Wrong flow control sums in the token must not block the ring permanently.
#[test]
fn wrong_flow_control_sums_are_reset() {
    for (fcc, backlog) in [(u32::MAX - 2, 4), (1000, 0), (50, 400)] {
        let mut bench = TestRing::new(2);
        bench.run(1000);
        let now = bench.now;
        let one = &mut bench.nodes[0];
        let token = wire::Token {
            seq: one.store.high_seq,
            token_seq: one.rotation.token_seq.wrapping_add(5),
            aru: one.store.aru,
            ring_id: one.ring_id,
            fcc,
            backlog,
            ..wire::Token::default()
        };
        take_token(one, now, token);
        bench.drain();
        bench.send(1, b"at last");
        bench.send(2, b"me too");
        bench.run(8000);
        assert_eq!(bench.delivered(2).len(), 2, "fcc {fcc} backlog {backlog}");
        assert!(!bench.events(1).iter().any(|text| text.contains("left")), "the same ring");
    }
}

#[test]
fn a_token_with_a_lower_seq_is_dropped() {
    let mut bench = TestRing::new(2);
    bench.run(1000);
    bench.send(1, b"before");
    bench.run(1000);
    let now = bench.now;
    let one = &mut bench.nodes[0];
    let token = wire::Token {
        token_seq: one.rotation.token_seq.wrapping_add(1000),
        ring_id: one.ring_id,
        ..wire::Token::default()
    };
    take_token(one, now, token);
    bench.drain();
    bench.send(1, b"after");
    bench.send(2, b"as well");
    bench.run(1000);
    assert_eq!(bench.delivered(1).len(), 3);
    assert!(bench.delivered(1) == bench.delivered(2));
}

/// `retrans_flg` is normally cleared by the node that set it. A corrupted flag has no such owner.
#[test]
fn a_damaged_flag_does_not_keep_a_ring_from_becoming_operational() {
    const FLAG: std::ops::Range<usize> = wire::HEADER_LEN + 36..wire::HEADER_LEN + 40;
    for flag in [1u32, 18] {
        let mut bench = TestRing::new(2);
        let mut flying: VecDeque<(usize, Vec<u8>)> = VecDeque::new();
        let mut is_damaged = false;
        for _ in 0..2000 {
            match flying.pop_front() {
                Some((to, mut packet)) => {
                    if !is_damaged
                        && packet[3] == Kind::Token as u8
                        && bench.nodes[to].state == State::Recovery
                    {
                        packet[FLAG].copy_from_slice(&flag.to_ne_bytes());
                        is_damaged = true;
                    }
                    bench.nodes[to].handle_packet(bench.now, &packet).unwrap();
                }
                None => {
                    let next = bench.nodes.iter().filter_map(Srp::next_deadline).min();
                    bench.now = bench.now.max(next.unwrap());
                    bench.nodes.iter_mut().for_each(|node| node.handle_timeout(bench.now));
                }
            }
            for (from, node) in bench.nodes.iter_mut().enumerate() {
                while let Some(output) = node.poll_output() {
                    if let Output::Multicast(packet) | Output::Unicast { packet, .. } = output {
                        flying.push_back((1 - from, packet.to_vec()));
                    }
                }
            }
        }
        assert!(is_damaged);
        for node in &bench.nodes {
            assert_eq!(node.state(), State::Operational, "flag {flag}");
            assert_eq!(node.members(), [NodeId(1), NodeId(2)]);
        }
    }
}

/// If such a token were accepted, no member could send again.
#[test]
fn an_implausible_token_is_dropped() {
    for (ahead, aru_addr) in [(1 << 31, 0), (1 << 20, 1), (3, 77), (1 << 31, u32::MAX)] {
        let mut bench = TestRing::new(2);
        bench.run(1000);
        let now = bench.now;
        let one = &mut bench.nodes[0];
        let token = wire::Token {
            seq: one.store.high_seq.wrapping_add(ahead),
            token_seq: one.rotation.token_seq.wrapping_add(5),
            aru: u32::MAX,
            aru_addr,
            ring_id: one.ring_id,
            ..wire::Token::default()
        };
        take_token(one, now, token);
        bench.drain();
        bench.send(1, b"still here");
        bench.send(2, b"me too");
        bench.run(1000);
        assert_eq!(bench.delivered(2).len(), 2, "{ahead} ahead, lowered by {aru_addr}");
        assert!(!bench.events(1).iter().any(|text| text.contains("left")), "the same ring");
    }
}

/// A retransmit request is normally removed from the token by a node that has the message, so a
/// request for a nonexistent message would stay.
#[test]
fn requests_for_unsent_messages_are_dropped() {
    let mut bench = TestRing::new(2);
    bench.run(1000);
    bench.send(1, b"the only one");
    bench.run(1000);
    let now = bench.now;
    let one = &mut bench.nodes[0];
    let (seq, ring_id) = (one.store.high_seq, one.ring_id);
    let request = |seq| wire::RtrItem { ring_id, seq };
    let token = wire::Token {
        seq,
        token_seq: one.rotation.token_seq.wrapping_add(5),
        aru: seq,
        ring_id,
        rtr: vec![request(seq.wrapping_add(19)), request(seq.wrapping_sub(19))],
        ..wire::Token::default()
    };
    take_token(one, now, token);
    let stored = one.stored_token.as_deref().map(wire::decode);
    let Some(Ok((_, Message::Token(passed_on)))) = stored else { panic!("no token") };
    assert_eq!(passed_on.rtr, []);
}

/// To the members, such frames look like lost ones, so only `fail_recv_const` ends the wait.
#[test]
fn a_token_that_counts_unsent_frames_leads_to_a_new_ring() {
    for fcc in [0, 129] {
        let mut bench = TestRing::new(3);
        bench.run(1000);
        let now = bench.now;
        let one = &mut bench.nodes[0];
        let (ring_id, config) = (one.ring_id, one.config.clone());
        let token = wire::Token {
            seq: one.store.high_seq.wrapping_add(29),
            token_seq: one.rotation.token_seq.wrapping_add(5),
            aru: one.store.aru,
            ring_id,
            fcc,
            ..wire::Token::default()
        };
        take_token(one, now, token);
        bench.drain();
        bench.send(2, b"behind the gap");
        bench.run(1000);
        assert_eq!(bench.delivered(2).len(), 0, "fcc {fcc}");
        bench.run_for(config.hold * config.fail_recv_const + config.token * 10);
        bench.send(3, b"in the new ring");
        bench.run(1000);
        assert_eq!(bench.delivered(2).len(), 2, "fcc {fcc}");
        for node in &bench.nodes {
            assert_eq!(node.members(), [NodeId(1), NodeId(2), NodeId(3)], "fcc {fcc}");
            assert!(node.ring_id().seq > ring_id.seq, "fcc {fcc}");
        }
    }
}
