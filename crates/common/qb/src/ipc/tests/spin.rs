//! A waiting client must not busy-loop, whatever the server does.

use super::*;
use crate::ipc::ring::Ring;
use crate::ipc::wire::ConnectResponse;
use rustix::net::{AddressFamily, RecvFlags, SendFlags, SocketFlags, SocketType};
use rustix::time::{ClockId, clock_gettime};
use std::path::PathBuf;
use std::time::Instant;

/// What the server does after a client connects.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Behavior {
    Nothing,
    /// Wakeup bytes without events.
    Bytes(usize),
    /// An event without its wakeup byte.
    EventWithoutByte,
    ShutdownWrite,
    ShutdownBoth,
    Close,
    /// Closes with an unread request, which resets the stream.
    Reset,
    EventThenClose,
    /// Sends only part of the handshake response.
    HalfAnswer,
    NoAnswer,
    Refusal,
}

/// A minimal server for one client that can violate the protocol. If it keeps the connection, the
/// thread returns it.
fn serve(name: &str, behavior: Behavior) -> std::thread::JoinHandle<Option<std::os::fd::OwnedFd>> {
    let flags = SocketFlags::CLOEXEC;
    let listener = rustix::net::socket_with(AddressFamily::UNIX, SocketType::STREAM, flags, None);
    let listener = listener.unwrap();
    rustix::net::bind(&listener, &address_of(name)).unwrap();
    rustix::net::listen(&listener, 1).unwrap();
    let base = format!("{SHARED_MEMORY}/{name}");
    std::thread::spawn(move || {
        let stream = rustix::net::accept(&listener).unwrap();
        let send = |bytes: &[u8]| {
            let _ = rustix::net::send(&stream, bytes, SendFlags::NOSIGNAL);
        };
        rustix::net::recv(&stream, &mut [0u8; 24][..], RecvFlags::WAITALL).unwrap();
        let paths =
            ["request", "response", "event"].map(|what| PathBuf::from(format!("{base}-{what}")));
        let mut rings = paths.clone().map(|path| Ring::create(&path, 12_328, &|_| Ok(())).unwrap());
        let name_of = |at: usize| paths[at].as_os_str().as_encoded_bytes().to_vec();
        let answer = ConnectResponse {
            connection_type: 1,
            max_msg_size: 12_328,
            connection: 1,
            request: name_of(0),
            response: name_of(1),
            event: name_of(2),
        }
        .encode();
        match behavior {
            Behavior::NoAnswer => {}
            Behavior::HalfAnswer => send(&answer[..100]),
            Behavior::Refusal => send(&wire::connect_denial(libc::EACCES)),
            _ => {
                send(&answer);
                // Wait until the client has mapped the rings.
                while rings[2].ref_count().load(Ordering::Acquire) < 2 {
                    std::thread::sleep(Duration::from_millis(1));
                }
            }
        }
        let event = wire::response(9, 1, 24);
        match behavior {
            Behavior::Bytes(count) => send(&vec![0; count]),
            Behavior::EventWithoutByte => rings[2].write(&[&event]).unwrap(),
            Behavior::ShutdownWrite => {
                rustix::net::shutdown(&stream, rustix::net::Shutdown::Write).unwrap();
            }
            Behavior::ShutdownBoth => {
                rustix::net::shutdown(&stream, rustix::net::Shutdown::Both).unwrap();
            }
            Behavior::EventThenClose => {
                rings[2].write(&[&event]).unwrap();
                send(&[0]);
            }
            Behavior::Reset => _ = rustix::net::recv(&stream, &mut [0u8; 1], RecvFlags::PEEK),
            _ => {}
        }
        let stays = matches!(
            behavior,
            Behavior::Nothing
                | Behavior::Bytes(_)
                | Behavior::EventWithoutByte
                | Behavior::ShutdownWrite
                | Behavior::ShutdownBoth
        );
        for path in paths.iter().flat_map(|path| Ring::files(path)) {
            let _ = std::fs::remove_file(path);
        }
        stays.then_some(stream)
    })
}

fn cpu() -> Duration {
    let time = clock_gettime(ClockId::ThreadCPUTime);
    Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}

#[test]
fn a_waiting_client_sleeps_whatever_the_server_does() {
    let cases = [
        (Behavior::Nothing, true, false),
        (Behavior::Bytes(1), true, false),
        (Behavior::Bytes(500), true, false),
        (Behavior::EventWithoutByte, false, true),
        (Behavior::ShutdownWrite, false, false),
        (Behavior::ShutdownBoth, false, false),
        (Behavior::Close, false, false),
        (Behavior::Reset, false, false),
        (Behavior::EventThenClose, false, true),
        (Behavior::HalfAnswer, false, false),
        (Behavior::NoAnswer, false, false),
        (Behavior::Refusal, false, false),
    ];
    for (at, (behavior, times_out, gets_event)) in cases.into_iter().enumerate() {
        let name = format!("qb-spin-{}-{at}", std::process::id());
        let server = serve(&name, behavior);
        let before = cpu();
        let Ok(mut client) = Client::connect(&name, 0) else {
            let expected =
                matches!(behavior, Behavior::HalfAnswer | Behavior::NoAnswer | Behavior::Refusal);
            assert!(expected, "{behavior:?}");
            server.join().unwrap();
            continue;
        };
        if behavior == Behavior::Reset {
            let _ = client.send(&[&message(b"unread")]);
        }
        let mut connection = server.join().unwrap();
        let mut event = vec![];
        let wait = Some(Duration::from_millis(200));
        let got = client.event(&mut event, if times_out { wait } else { TIMEOUT });
        assert_eq!(matches!(got, Ok(true)), gets_event, "{behavior:?} {got:?}");
        assert_eq!(matches!(got, Ok(false)), times_out, "{behavior:?} {got:?}");
        if times_out {
            // The spurious bytes were consumed, so polling the descriptor blocks too.
            let deadline = Some(Instant::now() + Duration::from_millis(50));
            assert!(!client.wait_readable(deadline).unwrap(), "{behavior:?}");
            let error = client.recv(&mut event, wait).unwrap_err();
            assert_eq!(error.raw_os_error(), Some(libc::ETIMEDOUT), "{behavior:?}");
        } else {
            connection.take_if(|_| behavior == Behavior::EventWithoutByte);
            let error = client.recv(&mut event, TIMEOUT).unwrap_err();
            assert_eq!(error.raw_os_error(), Some(libc::ENOTCONN), "{behavior:?}");
            let error = client.event(&mut event, TIMEOUT).unwrap_err();
            assert_eq!(error.raw_os_error(), Some(libc::ENOTCONN), "{behavior:?}");
        }
        assert!(
            cpu() - before < Duration::from_millis(60),
            "{behavior:?} used {:?}",
            cpu() - before
        );
    }
}
