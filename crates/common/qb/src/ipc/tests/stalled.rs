//! Clients that stop reading must use bounded memory and must not delay other clients.

use super::*;
use crate::ipc::conn::{Channel, Message, Open};
use crate::ipc::ring::Ring;
use crate::ipc::wire::ConnectResponse;
use rustix::net::{AddressFamily, RecvFlags, SocketFlags, SocketType, recv, socketpair};

/// The number of requests that a client sends without reading.
const REQUESTS: usize = 180;

/// The event queue limit, in bytes.
const QUEUE_MAX: usize = 40_000;

fn service(transport: Transport) -> (Server, Loop, String) {
    let number = COUNTER.fetch_add(1, Ordering::Relaxed);
    let name = format!("qb-stalled-{}-{number}", std::process::id());
    let config =
        ServerConfig { transport, queued_bytes_max: QUEUE_MAX, ..ServerConfig::new(&name) };
    let server = Server::bind(config).unwrap();
    let lp = Loop::new().unwrap();
    lp.add(server.fd(), Token(1), Interest::READ).unwrap();
    (server, lp, name)
}

fn connect(server: &mut Server, lp: &Loop, name: String, size: u32) -> (Client, ConnId) {
    let client = std::thread::spawn(move || Client::connect(&name, size).unwrap());
    let mut connected = None;
    assert!(eventually(|| {
        serve(server, lp, |event| {
            if let ServerEvent::Connect { conn, .. } = event {
                connected = Some(*conn);
            }
            false
        });
        connected.is_some()
    }));
    (client.join().unwrap(), connected.unwrap())
}

/// Serves until `enough` returns true, without waiting. Returns the number of requests read.
fn serve(server: &mut Server, lp: &Loop, mut enough: impl FnMut(&ServerEvent) -> bool) -> usize {
    let (mut events, mut request, mut taken) = (vec![], vec![], 0);
    for _ in 0..200 {
        lp.wait(Some(crate::mainloop::now()), &mut events).unwrap();
        while let Some(event) = server.next(&mut request) {
            match event {
                ServerEvent::Connect { conn, .. } => server.accept(conn),
                ServerEvent::Request { conn } => {
                    taken += 1;
                    let mut answer = wire::response(3, 0, 24);
                    answer.resize(4000, 0);
                    wire::set_size(&mut answer);
                    server.respond(conn, &answer);
                }
                ServerEvent::Disconnect { .. } => {}
            }
            if enough(&event) {
                return taken;
            }
        }
    }
    taken
}

#[test]
fn a_client_that_reads_no_events_is_disconnected_when_its_queue_is_full() {
    // The last case extends the queue limit.
    for (transport, more) in [(Transport::Shm, 0), (Transport::Socket, 0), (Transport::Shm, 30_000)]
    {
        let (mut server, lp, name) = service(transport);
        let (stalled, conn) = connect(&mut server, &lp, name, 12_328);
        server.extend_queue_limit(conn, more);
        let mut event = wire::response(9, 1, 24);
        event.resize(1000, 0);
        wire::set_size(&mut event);
        let mut sent = 0;
        while server.event(conn, &event) {
            sent += 1;
            assert!(server.queued_bytes(conn) <= QUEUE_MAX + more);
            assert!(sent < 100_000, "no end for {transport:?}");
        }
        // The transport holds some events in addition to the full queue. A queued event counts as
        // its 1000 bytes plus 48 of overhead.
        assert!(sent >= (QUEUE_MAX + more) / 1048, "{transport:?}: {sent}");
        assert!(server.stats(conn).is_none(), "{transport:?}");
        let mut ended = false;
        serve(&mut server, &lp, |event| {
            ended |= matches!(event, ServerEvent::Disconnect { conn: who } if *who == conn);
            ended
        });
        assert!(ended, "{transport:?}: no Disconnect event");
        drop(stalled);
    }
}

#[test]
fn unread_responses_pause_a_clients_requests() {
    let (mut server, lp, name) = service(Transport::Shm);
    let (mut client, _) = connect(&mut server, &lp, name, 60_000);
    // Stay below the roughly 270 unread wakeups that the socket holds, or the client would block.
    let sent = (0..REQUESTS).filter(|_| client.send(&[&message(b"more")]).is_ok()).count();
    let taken = serve(&mut server, &lp, |_| false);
    assert!(sent == REQUESTS && (1..100).contains(&taken), "{taken} of {sent} answered");
    // Once the client reads, every request gets its response.
    let reader = std::thread::spawn(move || {
        let mut answer = vec![];
        (0..sent).filter(|_| client.recv(&mut answer, TIMEOUT).is_ok()).count()
    });
    let mut total = taken;
    assert!(eventually(|| {
        total += serve(&mut server, &lp, |_| false);
        reader.is_finished()
    }));
    assert_eq!((total, reader.join().unwrap()), (sent, sent));
}

/// Reads requests without responding, and returns their number. After `enough` of them, ends the
/// pass (the series of `Server::next` calls) early.
fn take(server: &mut Server, lp: &Loop, enough: usize) -> usize {
    let (mut events, mut request, mut taken) = (vec![], vec![], 0);
    for _ in 0..20 {
        lp.wait(Some(crate::mainloop::now()), &mut events).unwrap();
        if events.is_empty() {
            continue;
        }
        while let Some(event) = server.next(&mut request) {
            match event {
                ServerEvent::Connect { conn, .. } => server.accept(conn),
                ServerEvent::Request { .. } => taken += 1,
                ServerEvent::Disconnect { .. } => {}
            }
            if taken == enough {
                server.end_pass();
                return taken;
            }
        }
    }
    taken
}

#[test]
fn an_interrupted_pass_loses_no_requests() {
    let (mut server, lp, name) = service(Transport::Shm);
    let (mut client, _) = connect(&mut server, &lp, name, 60_000);
    let mut taken = 0;
    // Together the batches exceed the 256 requests that one pass reads from a client, but each
    // one's wakeups fit into the socket.
    for (count, enough) in [(150, 3), (200, usize::MAX)] {
        (0..count).for_each(|_| client.send(&[&message(b"more")]).unwrap());
        taken += take(&mut server, &lp, enough);
    }
    assert_eq!(taken, 350);
}

/// `try_next_recent` must not lose or duplicate requests, or leave the descriptor readable.
#[test]
fn recent_clients_can_be_read_without_polling() {
    let (mut server, lp, name) = service(Transport::Shm);
    let (mut client, _) = connect(&mut server, &lp, name, 60_000);
    let mut send = |count: u8| (0..count).for_each(|n| client.send(&[&message(&[n; 9])]).unwrap());
    // The first request marks the client as recently active.
    send(1);
    assert_eq!(take(&mut server, &lp, usize::MAX), 1);
    send(5);
    let mut request = Vec::new();
    let mut numbers = Vec::new();
    while server.try_next_recent(&mut request).is_some() {
        numbers.push(request[16]);
        if numbers.len() == 3 {
            break;
        }
    }
    assert_eq!(numbers, [0, 1, 2]);
    assert_eq!(take(&mut server, &lp, usize::MAX), 2);
    let mut events = Vec::new();
    lp.wait(Some(crate::mainloop::now() + Duration::from_millis(5)), &mut events).unwrap();
    assert!(events.is_empty(), "{events:?}");
    send(2);
    assert_eq!(take(&mut server, &lp, usize::MAX), 2);
}

#[test]
fn queued_events_share_one_wakeup_call() {
    // SEQPACKET preserves message boundaries, so the send calls can be counted.
    let packets = |ends| socketpair(AddressFamily::UNIX, SocketType::SEQPACKET, ends, None);
    let (server, client) = packets(SocketFlags::NONBLOCK).unwrap();
    let (pid, uid, gid) =
        (std::process::id(), rustix::process::getuid(), rustix::process::getgid());
    let credentials = Credentials { pid, uid: uid.as_raw(), gid: gid.as_raw() };
    let owner = FileOwner { uid: credentials.uid, gid: credentials.gid, mode: 0o600 };
    let name = format!("qb-waited-{pid}");
    let (mut open, answer) = Open::create(
        Transport::Shm,
        &name,
        0,
        wire::ConnectRequest { max_msg_size: 12_328, splits: false },
        credentials,
        &owner,
        1,
        usize::MAX,
    )
    .unwrap();
    let answer = ConnectResponse::parse(&answer).unwrap();
    let mut ring = Ring::open(address::path_of(&answer.event), true).unwrap();

    // The ring grows with the page size, but the socket holds only about 300 wakeups.
    let length = ring.capacity() / 160;
    while !open.has_backlog() {
        open.send(Channel::Event, Message::Owned(vec![1; length]), &server).unwrap();
    }
    for _ in 0..50 {
        open.send(Channel::Event, Message::Owned(vec![2; length]), &server).unwrap();
    }
    let wakeups = |events: u32| {
        let (mut bytes, mut packets, mut buffer) = (0, 0, [0; 256]);
        while let Ok((count, _)) = recv(&client, &mut buffer, RecvFlags::DONTWAIT) {
            (bytes, packets) = (bytes + count, packets + 1);
        }
        assert_eq!(bytes, events as usize, "one byte for each event");
        packets
    };
    wakeups(ring.chunks());
    let mut event = vec![];
    while ring.read(&mut event).unwrap() {}
    open.flush(&server).unwrap();
    assert_eq!((open.has_backlog(), ring.chunks()), (false, 51));
    assert_eq!(wakeups(51), 1);
}
