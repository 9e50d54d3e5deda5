//! Clients that send garbage, write garbage into the shared rings, truncate the files under the
//! server, or disconnect in the middle of a request. The server must keep serving the others.

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::*;
use crate::ipc::address;
use crate::ipc::client::receive_handshake;
use crate::ipc::wire::ConnectResponse;
use rustix::fd::OwnedFd;
use rustix::net::{AddressFamily, SendFlags, SocketFlags, SocketType};
use std::os::unix::fs::FileExt;
use std::path::PathBuf;

fn random_bytes(rng: &mut StdRng) -> Vec<u8> {
    (0..rng.random_range(0..64)).map(|_| rng.random()).collect()
}

/// A random word, biased towards values that are meaningful in the protocol.
fn random_word(rng: &mut StdRng) -> u32 {
    match rng.random_range(0..6) {
        // The magic number of a complete chunk.
        0 => 0xA1A1_A1A1,
        1 => 16,
        2 => u32::MAX,
        3 => rng.random_range(0..64),
        4 => rng.random_range(0..4000),
        _ => rng.random(),
    }
}

fn stream(name: &str) -> OwnedFd {
    let flags = SocketFlags::CLOEXEC;
    let stream = rustix::net::socket_with(AddressFamily::UNIX, SocketType::STREAM, flags, None);
    let stream = stream.unwrap();
    let address = address_of(name);
    rustix::net::connect(&stream, &address).unwrap();
    stream
}

fn send(stream: &OwnedFd, bytes: &[u8]) {
    // The server may already have closed the connection.
    let _ = rustix::net::send(stream, bytes, SendFlags::NOSIGNAL | SendFlags::DONTWAIT);
}

fn still_serves(echo: &Echo) {
    let mut client = Client::connect(&echo.name, 0).unwrap();
    let (request, mut response) = (message(b"still there?"), vec![]);
    client.call(&[&request], &mut response, TIMEOUT).unwrap();
    assert_eq!(response, request);
}

#[test]
fn garbage_instead_of_a_handshake() {
    let mut rng = StdRng::seed_from_u64(1);
    let echo = Echo::start(Transport::Shm);
    let mut half_open = vec![];
    for _ in 0..200 {
        let stream = stream(&echo.name);
        let mut bytes = match rng.random_range(0..3) {
            0 => wire::connect_request(rng.random_range(0..1 << 20)),
            _ => random_bytes(&mut rng),
        };
        let length = rng.random_range(0..=bytes.len());
        bytes.truncate(length);
        send(&stream, &bytes);
        if rng.random_range(0..4) == 0 {
            half_open.push(stream);
        }
    }
    still_serves(&echo);
    drop(half_open);
    still_serves(&echo);
    echo.finish();
}

/// Performs only the handshake, and returns the stream and the rings' files.
fn raw_connection(name: &str) -> (OwnedFd, Vec<PathBuf>) {
    let stream = stream(name);
    send(&stream, &wire::connect_request(20_000));
    let answer = ConnectResponse::parse(&receive_handshake(&stream).unwrap()).unwrap();
    let files = [&answer.request, &answer.response, &answer.event]
        .into_iter()
        .flat_map(|base| ring::Ring::files(address::path_of(base)))
        .collect();
    (stream, files)
}

#[test]
fn garbage_in_the_rings() {
    let mut rng = StdRng::seed_from_u64(2);
    let echo = Echo::start(Transport::Shm);
    for round in 0..150 {
        let (stream, paths) = raw_connection(&echo.name);
        for path in &paths {
            let Ok(file) = std::fs::File::options().write(true).read(true).open(path) else {
                continue;
            };
            let is_header = path.to_string_lossy().ends_with("-header");
            let length = file.metadata().unwrap().len();
            match rng.random_range(0..8) {
                0 => file.set_len(0).unwrap(),
                1 => file.set_len(rng.random_range(0..length)).unwrap(),
                // The server may already have removed it.
                2 => drop(std::fs::remove_file(path)),
                _ => {}
            }
            for _ in 0..rng.random_range(0..40) {
                let at = if is_header {
                    // The indices, the size, the reference count, the semaphore (three words) and
                    // the flow-control word.
                    [0, 4, 8, 8204, 8208, 8212, 8216, 8240][rng.random_range(0..8)]
                } else {
                    rng.random_range(0..64) * 4
                };
                file.write_all_at(&random_word(&mut rng).to_ne_bytes(), at).unwrap();
            }
            send(&stream, &[0; 8]);
        }
        send(&stream, &vec![0; rng.random_range(0..300)]);
        if round % 10 == 0 {
            still_serves(&echo);
        }
    }
    still_serves(&echo);
    echo.finish();
}

#[test]
fn a_chunk_that_lies_about_its_size_ends_the_connection() {
    let echo = Echo::start(Transport::Shm);
    for (chunk, size) in [(15u32, 15i32), (16, 17), (16, 15), (24, -1), (20_001, 16), (16, 16)] {
        let (stream, paths) = raw_connection(&echo.name);
        let file = |index: usize| std::fs::File::options().write(true).open(&paths[index]).unwrap();
        let (header, data) = (file(0), file(1));
        // The chunk's length and magic number, then the request's id and size.
        for (at, word) in [(0, chunk), (4, 0xA1A1_A1A1), (8, 3), (16, size as u32)] {
            data.write_all_at(&word.to_ne_bytes(), at).unwrap();
        }
        // Post the semaphore, which is at offset 8208.
        header.write_all_at(&1u32.to_ne_bytes(), 8208).unwrap();
        send(&stream, &[0]);
        let mut end = [0; 1];
        let is_honest = chunk == 16 && size == 16;
        if is_honest {
            // The request gets a response and the connection stays open.
            let mut semaphore = [0; 4];
            let response = std::fs::File::open(&paths[2]).unwrap();
            assert!(eventually(|| {
                response.read_exact_at(&mut semaphore, 8208).unwrap();
                u32::from_ne_bytes(semaphore) == 1
            }));
        } else {
            // We get a reset instead of EOF if the server did not read our byte.
            let end = rustix::net::recv(&stream, &mut end, rustix::net::RecvFlags::empty());
            let ended = matches!(end, Ok((0, _)) | Err(rustix::io::Errno::CONNRESET));
            assert!(ended, "chunk {chunk} size {size}: {end:?}");
        }
    }
    echo.finish();
}

#[test]
fn garbage_datagrams() {
    let mut rng = StdRng::seed_from_u64(3);
    let echo = Echo::start(Transport::Socket);
    let foreign = std::os::unix::net::UnixDatagram::unbound().unwrap();
    for round in 0..40 {
        let stream = stream(&echo.name);
        send(&stream, &wire::connect_request(20_000));
        let answer = ConnectResponse::parse(&receive_handshake(&stream).unwrap()).unwrap();
        let names = address::DatagramNames::new(&answer.response).unwrap();
        let flags = SocketFlags::CLOEXEC;
        let own = rustix::net::socket_with(AddressFamily::UNIX, SocketType::DGRAM, flags, None);
        let own = own.unwrap();
        if round % 2 == 0 {
            rustix::net::bind(&own, &names.response).unwrap();
        }
        for _ in 0..8 {
            let mut bytes = random_bytes(&mut rng);
            if rng.random_range(0..2) == 0 {
                bytes.splice(..bytes.len().min(12), wire::request(1, 16)[..12].to_vec());
            }
            let flags = SendFlags::DONTWAIT;
            let _ = rustix::net::sendto(&own, &bytes, flags, &names.request);
            let _ = rustix::net::sendto(&foreign, &bytes, flags, &names.request);
        }
    }
    still_serves(&echo);
    echo.finish();
}

#[test]
fn an_event_flood_to_a_client_that_does_not_read_does_not_block_the_others() {
    for transport in [Transport::Shm, Transport::Socket] {
        let echo = Echo::start(transport);
        let mut stalled = Client::connect(&echo.name, 0).unwrap();
        let mut request = message(b"e...");
        wire::put_u32(&mut request, 20, 5_000);
        wire::set_size(&mut request);
        stalled.send(&[&request]).unwrap();
        still_serves(&echo);
        drop(stalled);
        still_serves(&echo);
        echo.finish();
    }
}

#[test]
fn a_client_waits_while_the_backlog_is_full() {
    let name = format!("qb-test-{}-backlog", std::process::id());
    let mut server = Server::bind(ServerConfig::new(&name)).unwrap();
    let address = address_of(&name);
    let queue_one = || {
        let (family, flags) = (AddressFamily::UNIX, SocketFlags::CLOEXEC | SocketFlags::NONBLOCK);
        let stream = rustix::net::socket_with(family, SocketType::STREAM, flags, None).unwrap();
        rustix::net::connect(&stream, &address).ok().map(|()| stream)
    };
    let _backlog: Vec<OwnedFd> = std::iter::from_fn(queue_one).collect();
    let client = std::thread::spawn(move || Client::connect(&name, 0).map(drop));
    std::thread::sleep(Duration::from_millis(100));
    while !client.is_finished() {
        if let Some(ServerEvent::Connect { conn, .. }) = server.next(&mut vec![]) {
            server.accept(conn);
        }
        std::thread::sleep(Duration::from_millis(1));
    }
    client.join().unwrap().unwrap();
}

#[test]
fn half_open_connections_make_room_for_others() {
    let echo = Echo::start(Transport::Shm);
    let half_open: Vec<OwnedFd> = (0..200).map(|_| stream(&echo.name)).collect();
    still_serves(&echo);
    let ended = |stream: &&OwnedFd| {
        let flags = rustix::net::RecvFlags::DONTWAIT;
        matches!(rustix::net::recv(stream, &mut [0u8; 1], flags), Ok((0, _)))
    };
    // The limit is 128, and the well-behaved client displaced one more.
    assert_eq!(half_open.iter().filter(ended).count(), 200 - 128 + 1);
    assert!(ended(&&half_open[0]) && !ended(&&half_open[199]));
    echo.finish();
}
