//! A minimal etcd client for the benchmark: small gRPC calls, one at a time, without TLS.
//!
//! etcd's JSON gateway would be simpler, but it adds a hop that its own clients do not have.

use std::io::{self, BufReader, Read, Write};
use std::net::TcpStream;
use std::time::Duration;

pub(super) const ADDRESS: &str = "127.0.0.1:2379";

// Frame types and flags of HTTP/2 (RFC 9113 §6).
const DATA: u8 = 0;
const HEADERS: u8 = 1;
const SETTINGS: u8 = 4;
const PING: u8 = 6;
const WINDOW_UPDATE: u8 = 8;
const END_STREAM: u8 = 1;
const ACK: u8 = 1;
const END_HEADERS: u8 = 4;

fn frame(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    let len = (payload.len() as u32).to_be_bytes();
    [&len[1..], &[kind, flags], &stream.to_be_bytes(), payload].concat()
}

fn varint(mut number: u64) -> Vec<u8> {
    let mut bytes = Vec::new();
    while number >= 0x80 {
        bytes.push(number as u8 | 0x80);
        number >>= 7;
    }
    bytes.push(number as u8);
    bytes
}

/// Encodes a length-delimited protobuf field (wire type 2).
fn bytes_field(number: u8, bytes: &[u8]) -> Vec<u8> {
    [&[number << 3 | 2], &varint(bytes.len() as u64)[..], bytes].concat()
}

fn number_field(number: u8, value: u64) -> Vec<u8> {
    [vec![number << 3], varint(value)].concat()
}

pub(super) struct Etcd {
    socket: BufReader<TcpStream>,
    next_stream: u32,
    lease: u64,
}

impl Etcd {
    /// Connects, and creates the lease (valid for 600 s) that locks need.
    pub fn connect() -> io::Result<Etcd> {
        let mut socket = TcpStream::connect(ADDRESS)?;
        socket.set_nodelay(true)?;
        socket.set_read_timeout(Some(Duration::from_secs(20)))?;
        // A 1 GiB flow control window is never exhausted, so it needs no updates.
        let window = frame(WINDOW_UPDATE, 0, 0, &(1_u32 << 30).to_be_bytes());
        let preface = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".to_vec();
        socket.write_all(&[preface, frame(SETTINGS, 0, 0, &[]), window].concat())?;
        let lease = std::time::UNIX_EPOCH.elapsed().unwrap_or_default().as_micros() as u64;
        let mut etcd = Etcd { socket: BufReader::new(socket), next_stream: 1, lease };
        etcd.call(
            "/etcdserverpb.Lease/LeaseGrant",
            &[number_field(1, 600), number_field(2, lease)],
        )?;
        Ok(etcd)
    }

    pub fn put(&mut self, key: &str, value: &[u8]) -> io::Result<()> {
        self.call("/etcdserverpb.KV/Put", &[bytes_field(1, key.as_bytes()), bytes_field(2, value)])
    }

    pub fn get(&mut self, key: &str) -> io::Result<()> {
        self.call("/etcdserverpb.KV/Range", &[bytes_field(1, key.as_bytes())])
    }

    pub fn lock_and_unlock(&mut self, name: &str) -> io::Result<()> {
        self.call(
            "/v3lockpb.Lock/Lock",
            &[bytes_field(1, name.as_bytes()), number_field(2, self.lease)],
        )?;
        // etcd stores the lock under this key. A wrong key would be noticed: the lock would stay
        // held and block the next run, which has another lease.
        let key = format!("{name}/{:x}", self.lease);
        self.call("/v3lockpb.Lock/Unlock", &[bytes_field(1, key.as_bytes())])
    }

    fn call(&mut self, path: &str, fields: &[Vec<u8>]) -> io::Result<()> {
        let stream = self.next_stream;
        self.next_stream += 2;
        let headers = [
            (":method", "POST"),
            (":scheme", "http"),
            (":path", path),
            (":authority", ADDRESS),
            ("content-type", "application/grpc"),
            ("te", "trailers"),
        ];
        // HPACK literals, each shorter than 127 bytes.
        let literal = |text: &str| [&[text.len() as u8], text.as_bytes()].concat();
        let headers =
            headers.map(|(name, value)| [vec![0], literal(name), literal(value)].concat());
        let message = fields.concat();
        // A gRPC message: compression flag, length, payload.
        let body = [&[0], &(message.len() as u32).to_be_bytes()[..], &message].concat();
        let head = frame(HEADERS, END_HEADERS, stream, &headers.concat());
        self.socket
            .get_mut()
            .write_all(&[head, frame(DATA, END_STREAM, stream, &body)].concat())?;
        // A call that fails ends without data.
        match self.read_response()? {
            true => Ok(()),
            false => Err(io::Error::other(format!("etcd rejected the gRPC call {path}"))),
        }
    }

    /// Reads until the current stream ends. Returns whether it had data.
    fn read_response(&mut self) -> io::Result<bool> {
        let mut has_data = false;
        loop {
            let mut header = [0; 9];
            self.socket.read_exact(&mut header)?;
            let [high, middle, low, kind, flags, ..] = header;
            let mut payload = vec![0; u32::from_be_bytes([0, high, middle, low]) as usize];
            self.socket.read_exact(&mut payload)?;
            // `ACK` and `END_STREAM` are the same bit.
            match (kind, flags & ACK) {
                (DATA, _) => has_data = true,
                (HEADERS, END_STREAM) => return Ok(has_data),
                (SETTINGS, 0) => self.socket.get_mut().write_all(&frame(SETTINGS, ACK, 0, &[]))?,
                (PING, 0) => self.socket.get_mut().write_all(&frame(PING, ACK, 0, &payload))?,
                _ => {}
            }
        }
    }
}
