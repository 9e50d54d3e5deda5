//! Runs IPC clients that violate the protocol: partial handshakes, corrupt rings, truncated files,
//! spurious wakeups and arbitrary datagrams.
//!
//! The server must only return requests with a correct size within the limit, and must keep serving
//! a well-behaved client.
#![no_main]

mod script;

use std::fs::File;
use std::io::{ErrorKind, Read, Write};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::FileExt;
use std::os::unix::net::{SocketAddr, UnixDatagram, UnixStream};
use std::path::PathBuf;

use libfuzzer_sys::fuzz_target;
use qb::ipc::{ConnId, Server, ServerConfig, ServerEvent, Transport, wire};
use script::Script;

/// Marks a chunk of a ring buffer as written.
const MAGIC: u32 = 0xA1A1_A1A1;
/// The offsets of the write index and of the semaphore in a ring buffer's header.
const WRITE_PT: u64 = 0;
const SEMAPHORE: u64 = 8208;
/// Offsets of the ring header's fields: indices, size, reference count, semaphore, flow control.
const HEADER_WORDS: [u64; 9] = [0, 4, 8, 8204, 8208, 8212, 8216, 8236, 8240];
/// The maximum message size in bytes.
const LIMIT: u32 = 12_328;

/// An abstract socket address, padded as libqb does.
fn address(name: &[u8]) -> SocketAddr {
    let mut padded = [0; 107];
    padded[..name.len()].copy_from_slice(name);
    SocketAddr::from_abstract_name(padded).expect("a short name")
}

struct World {
    server: Server,
    name: String,
    request: Vec<u8>,
    /// The requests that the server returned.
    got: Vec<(ConnId, Vec<u8>)>,
}

/// A client that bypasses the library.
struct Raw {
    stream: UnixStream,
    /// Header and data of the request, response and event rings; or the control file.
    files: Vec<File>,
    /// With the socket transport: the request socket and its destination.
    datagrams: Option<(UnixDatagram, SocketAddr)>,
    /// The position of the next request in the ring buffer, in 32-bit words.
    at: u32,
    count: u32,
}

impl World {
    fn new(transport: Transport) -> World {
        let name = format!("fuzz-ipc-{}", std::process::id());
        let config = ServerConfig {
            transport,
            max_msg_size: LIMIT,
            queued_bytes_max: 100_000,
            socket_dir: None,
            ..ServerConfig::new(&name)
        };
        let server = Server::bind(config).expect("a free name");
        World { server, name, request: Vec::new(), got: Vec::new() }
    }

    /// Runs one pass: accepts all clients, and sends a response and an event for each request.
    fn serve(&mut self) {
        for _ in 0..10_000 {
            let Some(event) = self.server.next(&mut self.request) else { return };
            match event {
                ServerEvent::Connect { conn, .. } => self.server.accept(conn),
                ServerEvent::Request { conn } => {
                    let size = wire::size(&self.request);
                    assert_eq!(size, i32::try_from(self.request.len()).ok(), "lies about its size");
                    assert!(self.request.len() <= LIMIT as usize);
                    let answer = wire::response(1, 0, 24 + self.request.len() % 500);
                    self.server.respond(conn, &answer);
                    self.server.event(conn, &answer);
                    self.got.push((conn, self.request.clone()));
                }
                ServerEvent::Disconnect { .. } => {}
            }
        }
        panic!("a pass without end");
    }

    fn stream(&self) -> UnixStream {
        let stream = UnixStream::connect_addr(&address(self.name.as_bytes())).expect("it listens");
        stream.set_nonblocking(true).expect("a socket");
        stream
    }

    fn connect(&mut self) -> Option<Raw> {
        let mut stream = self.stream();
        let mut hello = wire::request(wire::ID_AUTHENTICATE, wire::CONNECT_REQUEST);
        wire::put_u32(&mut hello, 16, LIMIT);
        stream.write_all(&hello).expect("room");
        self.serve();
        let mut answer = vec![0; wire::CONNECT_RESPONSE];
        stream.read_exact(&mut answer).expect("an answer");
        let path = |field: usize| {
            let field = &answer[40 + field * 4096..][..4096];
            field.split(|byte| *byte == 0).next().unwrap_or_default().to_vec()
        };
        let open = |path: Vec<u8>| {
            let path = PathBuf::from(std::ffi::OsStr::from_bytes(&path));
            File::options().read(true).write(true).open(path).ok()
        };
        let is_shared = wire::get_i32(&answer, 24) == Some(1);
        let names: Vec<Vec<u8>> = if is_shared {
            let parts = [b"-header".as_slice(), b"-data"];
            (0..3).flat_map(|nth| parts.map(|part| [path(nth).as_slice(), part].concat())).collect()
        } else {
            vec![path(0)]
        };
        let files = names.into_iter().map(open).collect::<Option<Vec<File>>>()?;
        let datagrams = (!is_shared).then(|| {
            let name = |suffix: &[u8]| address(&[path(1).as_slice(), suffix].concat());
            let socket = UnixDatagram::bind_addr(&name(b"-response")).expect("our own name");
            socket.set_nonblocking(true).expect("a socket");
            (socket, name(b"-request"))
        });
        Some(Raw { stream, files, datagrams, at: 0, count: 0 })
    }
}

impl Raw {
    fn word(&self, file: usize, at: u64) -> u32 {
        let mut word = [0; 4];
        let _ = self.files[file].read_exact_at(&mut word, at);
        u32::from_ne_bytes(word)
    }

    fn put(&self, file: usize, at: u64, word: u32) {
        let _ = self.files[file].write_all_at(&word.to_ne_bytes(), at);
    }

    fn wake(&mut self, count: usize) {
        // The socket may be full or closed.
        let _ = self.stream.write(&[0; 300][..count.min(300)]);
    }

    /// Writes a request that is well-formed except possibly for its declared length.
    fn send(&mut self, bytes: &[u8], length: u32) {
        if let Some((socket, to)) = &self.datagrams {
            // The server may have hung up.
            let _ = socket.send_to_addr(bytes, to);
            return;
        }
        let words = self.word(0, 8).clamp(4, 1 << 20);
        for (nth, chunk) in bytes.chunks(4).enumerate() {
            let mut word = [0; 4];
            word[..chunk.len()].copy_from_slice(chunk);
            let at = (self.at + 2 + nth as u32) % words;
            self.put(1, u64::from(at) * 4, u32::from_ne_bytes(word));
        }
        self.put(1, u64::from(self.at % words) * 4, length);
        self.put(1, u64::from((self.at + 1) % words) * 4, MAGIC);
        self.at = (self.at + 2 + bytes.len().div_ceil(4) as u32) % words;
        self.count += 1;
        self.put(0, WRITE_PT, self.at);
        self.put(0, SEMAPHORE, self.word(0, SEMAPHORE).wrapping_add(1));
        self.wake(1);
    }
}

fn act(world: &mut World, evil: &mut Vec<Raw>, script: &mut Script<'_>) {
    let at = script.below(evil.len().max(1));
    let action = script.below(12);
    let Some(raw) = evil.get_mut(at).filter(|_| action < 10) else {
        match action {
            10 => {
                let mut stream = world.stream();
                let len = script.below(40);
                let _ = stream.write_all(script.bytes(len));
                world.serve();
            }
            _ if evil.len() < 3 => evil.extend(world.connect()),
            _ => drop(evil.remove(at)),
        }
        return;
    };
    match action {
        0..4 => {
            let body = script.below(60);
            let mut request = wire::request(i32::from(script.byte() % 12) - 3, 16);
            request.extend_from_slice(script.bytes(body));
            let honest = request.len() as u32;
            let lies = script.byte();
            wire::put_u32(&mut request, 8, if lies & 3 == 3 { script.number() } else { honest });
            raw.send(&request, if lies & 12 == 12 { script.number() } else { honest });
        }
        4 | 5 => {
            let file = script.below(raw.files.len());
            let at = if file.is_multiple_of(2) {
                script.pick(&HEADER_WORDS)
            } else {
                4 * script.below(5000) as u64
            };
            let word = if script.byte() < 60 { MAGIC } else { script.number() };
            raw.put(file, at, word);
        }
        6 => {
            let file = &raw.files[script.below(raw.files.len())];
            let _ = file.set_len(script.below(20_000) as u64);
        }
        7 => match &raw.datagrams {
            // A datagram from an unrelated socket.
            Some((_, to)) => {
                let socket = UnixDatagram::unbound().expect("a socket");
                let _ = socket.set_nonblocking(true);
                let _ = socket.send_to_addr(&wire::request(1, 16), to);
            }
            None => raw.wake(script.below(300)),
        },
        8 => {
            let mut bytes = [0; 64];
            let _ = raw.stream.read(&mut bytes);
        }
        _ => world.serve(),
    }
}

fuzz_target!(|data: &[u8]| {
    let mut script = Script(data);
    let transport = if script.byte() & 7 == 7 { Transport::Socket } else { Transport::Shm };
    let mut world = World::new(transport);
    let mut honest = world.connect().expect("the first client");
    let mut evil: Vec<Raw> = world.connect().into_iter().collect();
    for _ in 0..60 {
        if script.is_over() {
            break;
        }
        act(&mut world, &mut evil, &mut script);
    }
    world.serve();
    world.got.clear();
    let mut request = wire::request(5, 16);
    request.extend_from_slice(b"still there?");
    wire::set_size(&mut request);
    honest.send(&request, request.len() as u32);
    // The hostile clients' backlog may take several passes.
    for _ in 0..20 {
        world.serve();
    }
    let heard = world.got.iter().filter(|(_, got)| *got == request).count();
    assert!(heard >= 1, "an honest client is not heard");
    if transport == Transport::Shm {
        let mut byte = [0];
        let woken = honest.stream.read(&mut byte).map_err(|error| error.kind());
        assert_ne!(woken, Err(ErrorKind::WouldBlock), "an honest client's event did not come");
        assert_eq!(honest.word(2, SEMAPHORE), 1, "an honest client's answer did not come");
    }
});
