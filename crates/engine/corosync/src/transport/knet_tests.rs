//! Tests of the knet transport, with two nodes on loopback addresses.

use super::*;
use knet::{Cipher, Compression, Hash, Heartbeat, Policy};
use socket2::SockAddr;
use std::time::Duration;

fn config(me: u16) -> Config {
    Config {
        me,
        seed: [me as u8; 32],
        policy: Policy::Passive,
        pmtud_interval: Duration::from_secs(30),
        manual_mtu: 0,
        access_lists: true,
        compression: Compression::default(),
        deliver_own: false,
        stopwatch: Some(now),
    }
}

fn node(me: u16, other: u16, links: u8, port: u16) -> Knet {
    node_over(Carrier::Udp, me, other, links, port)
}

fn node_over(carrier: Carrier, me: u16, other: u16, links: u8, port: u16) -> Knet {
    let key: Vec<u8> = (0..=255).collect();
    let crypto = match carrier {
        Carrier::Udp => Crypto::new(Cipher::Aes256, Hash::Sha256, &key).unwrap(),
        Carrier::Sctp => None,
    };
    Knet::new(config(me), &links_over(carrier, me, other, 0..links, port), crypto).unwrap()
}

fn links_over(
    carrier: Carrier,
    me: u16,
    other: u16,
    numbers: Range<u8>,
    port: u16,
) -> Vec<KnetLink> {
    let at = |node: u16, number: u8| {
        SocketAddr::from(([127, 0, 1 + number, node as u8], port + u16::from(number)))
    };
    // The SCTP tests may run in a slow emulator.
    let slowdown = if carrier == Carrier::Sctp { 10 } else { 1 };
    let heartbeat = Heartbeat {
        interval: Duration::from_millis(10) * slowdown,
        // No test waits this long, so a link that goes down has not timed out.
        timeout: 2 * needs::DEADLINE,
        precision: 100,
        pong_count: 2,
    };
    let link = |remote| LinkConfig { remote, carrier, priority: 1, heartbeat };
    numbers
        .map(|number| KnetLink {
            number,
            local: at(me, number),
            carrier,
            dscp: None,
            peers: [(other, link(at(other, number)))].into(),
        })
        .collect()
}

/// Runs both nodes until `done` or a timeout. Returns what the second one received.
fn run(
    one: &mut Knet,
    two: &mut Knet,
    done: impl Fn(&Knet, &Knet, &[Vec<u8>]) -> bool,
) -> Vec<Vec<u8>> {
    let mut got = Vec::new();
    let end = now() + needs::DEADLINE;
    while !done(one, two, &got) {
        assert!(now() < end, "{:?}", one.core().links().collect::<Vec<_>>());
        for knet in [&mut *one, &mut *two] {
            let at = now();
            if knet.next_deadline().is_some_and(|deadline| deadline <= at) {
                knet.handle_timeout(at);
            }
        }
        while one.recv_batch() > 0 {}
        loop {
            let count = two.recv_batch();
            if count == 0 {
                break;
            }
            got.extend((0..count).map(|index| two.packet(index).0.to_vec()));
        }
        std::thread::sleep(Duration::from_millis(1));
    }
    got
}

/// A Totem message for node `target` (0 for all), with `len` bytes after its header.
fn message(target: u32, len: usize) -> Bytes {
    // The header: magic, version 3, type 1 (multicast), not encapsulated (2), sender, target.
    let mut bytes = 0xC070u16.to_ne_bytes().to_vec();
    bytes.extend_from_slice(&[3, 1, 2]);
    bytes.extend_from_slice(&1u32.to_ne_bytes());
    bytes.extend_from_slice(&target.to_ne_bytes());
    bytes.resize(13 + len, 7);
    Bytes::from(bytes)
}

#[test]
fn encrypted_messages_travel_over_two_links() {
    let (mut one, mut two) = (node(1, 2, 2, 45_505), node(2, 1, 2, 45_505));
    assert!(one.take_opened() == one.fds() && one.fds().len() == 2);
    let has_mtu = |one: &Knet, two: &Knet, _: &[Vec<u8>]| {
        [one, two].iter().all(|knet| knet.core().data_mtu() > 1000)
    };
    run(&mut one, &mut two, has_mtu);
    one.send_mcast(&message(0, 60_000));
    one.send_token(NodeId(2), &message(0, 50));
    assert_eq!(one.flush(), 0);
    let got = run(&mut one, &mut two, |_, _, got| got.len() >= 2);
    assert_eq!(got, [message(0, 60_000).to_vec(), message(2, 50).to_vec()]);
}

#[test]
fn a_closed_port_takes_the_link_down_at_once() {
    let (mut one, mut two) = (node(1, 2, 1, 45_515), node(2, 1, 1, 45_515));
    run(&mut one, &mut two, |one, two, _| one.core().is_reachable(2) && two.core().is_reachable(1));
    two.links.clear();
    run(&mut one, &mut two, |one, _, _| !one.core().is_reachable(2));
}

#[test]
fn removing_all_links_closes_their_sockets() {
    let (mut one, mut two) = (node(1, 2, 2, 45_525), node(2, 1, 2, 45_525));
    run(&mut one, &mut two, |one, _, _| one.core().link(2, 1).is_some_and(|link| link.connected));
    one.set_links(&[]).unwrap();
    assert!(one.fds().is_empty());
    assert!(!one.core().is_reachable(2));
    assert_eq!(one.link(), Link::Down);
}

/// If a send consumes the pending error code, the error queue must still be drained, or the socket
/// stays ready.
#[test]
fn reports_do_not_keep_a_socket_ready() {
    use rustix::event::{PollFd, PollFlags, Timespec, poll};
    let mut one = node(1, 2, 1, 45_535);
    one.drain();
    one.flush();
    let closed: SockAddr = SocketAddr::from(([127, 0, 1, 2], 45_535)).into();
    let zero = Timespec::try_from(Duration::ZERO).unwrap();
    let is_ready = |one: &Knet| {
        let mut fds = [PollFd::new(&one.links[0].socket, PollFlags::IN)];
        poll(&mut fds, Some(&zero)).unwrap() > 0
    };
    for _ in 0..4 {
        // Every second send fails with the error of the one before it.
        let _ = one.links[0].socket.send_to(b"x", &closed);
    }
    assert!(is_ready(&one), "the loopback reports refusals at once");
    for _ in 0..3 {
        assert_eq!(one.recv_batch(), 0);
    }
    assert!(!is_ready(&one));
}

#[test]
fn nozzle_frames_bypass_the_ring() {
    let (mut one, mut two) = (node(1, 2, 1, 45_545), node(2, 1, 1, 45_545));
    run(&mut one, &mut two, |one, two, _| one.core().is_reachable(2) && two.core().is_reachable(1));
    let frame = |address: [u8; 6]| {
        let mut frame = address.to_vec();
        frame.resize(3000, address[0]);
        frame
    };
    let (to_two, to_all) = (frame([0x54, 0x54, 1, 0, 0, 2]), frame([0xff; 6]));
    // The third frame is for an unknown node.
    for frame in [&to_two, &to_all, &frame([0x54, 0x54, 1, 0, 0, 3])] {
        one.send_frame(frame);
    }
    one.send_mcast(&message(0, 100));
    one.flush();
    let (mut frames, mut messages) = (Vec::new(), 0);
    let end = now() + needs::DEADLINE;
    while messages == 0 {
        assert!(now() < end);
        messages += two.recv_batch();
        frames.extend(two.frames().map(<[u8]>::to_vec));
    }
    assert_eq!((messages, frames), (1, vec![to_two, to_all]));
}

/// These tests need a kernel with SCTP; `tests/sctp/sctp` runs them.
mod sctp {
    use super::*;
    use socket2::{Domain, Protocol, Socket, Type};

    fn pair(port: u16) -> (Knet, Knet) {
        let node = |me, other| node_over(Carrier::Sctp, me, other, 1, port);
        let (mut one, mut two) = (node(1, 2), node(2, 1));
        let together =
            |one: &Knet, two: &Knet| one.core().is_reachable(2) && two.core().is_reachable(1);
        run(&mut one, &mut two, |one, two, _| together(one, two));
        (one, two)
    }

    /// Opens an SCTP association to node 1 from this address, without knet.
    fn connect_from(from: [u8; 4], port: u16) -> Socket {
        let socket = Socket::new(Domain::IPV4, Type::STREAM, Some(Protocol::SCTP)).unwrap();
        socket.bind(&SocketAddr::from((from, 0)).into()).unwrap();
        socket.connect(&SocketAddr::from(([127, 0, 1, 1], port)).into()).unwrap();
        socket
    }

    fn incoming(knet: &Knet) -> usize {
        knet.sctp.as_ref().map_or(0, Sctp::incoming)
    }

    #[test]
    #[ignore = "needs a kernel with SCTP"]
    fn messages_arrive_unchanged() {
        let (mut one, mut two) = pair(45_605);
        assert_eq!(one.fds().len(), 1, "one descriptor, whatever comes and goes");
        one.send_mcast(&message(0, 60_000));
        one.send_token(NodeId(2), &message(0, 50));
        assert_eq!(one.flush(), 0);
        let mut got = run(&mut one, &mut two, |_, _, got| got.len() >= 2);
        // SCTP delivery is unordered.
        got.sort_by_key(Vec::len);
        assert_eq!(got, [message(2, 50).to_vec(), message(0, 60_000).to_vec()]);
    }

    #[test]
    #[ignore = "needs a kernel with SCTP"]
    fn a_stopped_peer_is_detected_and_reconnected() {
        let (mut one, mut two) = pair(45_615);
        two.sctp = None;
        run(&mut one, &mut two, |one, _, _| !one.core().is_reachable(2));
        let mut two = node_over(Carrier::Sctp, 2, 1, 1, 45_615);
        run(&mut one, &mut two, |one, _, _| one.core().is_reachable(2));
    }

    #[test]
    #[ignore = "needs a kernel with SCTP"]
    fn links_change_next_to_a_udp_link() {
        let port = 45_635;
        let links = |me: u16, other: u16, sctp: u8| {
            let mut links = links_over(Carrier::Udp, me, other, 0..1, port);
            links.extend(links_over(Carrier::Sctp, me, other, 1..1 + sctp, port));
            links
        };
        let mut one = Knet::new(config(1), &links(1, 2, 0), None).unwrap();
        let mut two = Knet::new(config(2), &links(2, 1, 0), None).unwrap();
        one.take_opened();
        for _ in 0..2 {
            one.set_links(&links(1, 2, 1)).unwrap();
            two.set_links(&links(2, 1, 1)).unwrap();
            assert_eq!(one.take_opened().len(), 1);
            run(&mut one, &mut two, |one, two, _| {
                let is_up = |knet: &Knet, host| knet.core().link(host, 1).unwrap().connected;
                is_up(one, 2) && is_up(two, 1)
            });
            one.set_links(&links(1, 2, 0)).unwrap();
            two.set_links(&links(2, 1, 0)).unwrap();
            assert_eq!((one.fds().len(), one.core().link(2, 1)), (1, None));
        }
    }

    #[test]
    #[ignore = "needs a kernel with SCTP"]
    fn unlisted_and_excess_associations_are_closed() {
        let (mut one, mut two) = pair(45_625);
        let dropped = one.core().stats().rx_dropped;
        let unlisted: Vec<Socket> = (0..20).map(|_| connect_from([127, 0, 9, 9], 45_625)).collect();
        run(&mut one, &mut two, |one, _, _| one.core().stats().rx_dropped >= dropped + 20);
        assert_eq!(incoming(&one), 1);
        drop(unlisted);
        // These come from a peer's address, but not from its engine.
        let crowd: Vec<Socket> = (0..20).map(|_| connect_from([127, 0, 1, 2], 45_625)).collect();
        run(&mut one, &mut two, |one, _, _| incoming(one) == 2);
        assert!(crowd[19].send(&[7; 100]).is_ok());
        run(&mut one, &mut two, |one, two, _| {
            one.core().is_reachable(2) && two.core().is_reachable(1)
        });
        // Without access lists any address may connect, up to a limit.
        one.core_mut().set_access_lists(false);
        let mut unlisted: Vec<Socket> = Vec::new();
        for most in [22, 34, 34] {
            unlisted.extend((0..20).map(|_| connect_from([127, 0, 9, 9], 45_625)));
            run(&mut one, &mut two, |one, _, _| incoming(one) >= most.min(33));
            assert!(incoming(&one) <= most);
        }
    }
}
