//! A minimal blocking D-Bus client, sufficient to control systemd and to emit signals.
//!
//! Source: the D-Bus specification (dbus.freedesktop.org), "Message Protocol" and "Authentication".

use std::collections::VecDeque;
use std::io::{self, Read, Write};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixStream};
use std::path::Path;
use std::time::Duration;

/// Size limit for received messages. It is the protocol's: systemd lists all processes of a unit,
/// with their command lines, in one reply.
const MESSAGE_MAX: usize = 1 << 27;
/// Size limit for the authentication reply. "OK" and the bus id take 37 bytes.
const AUTH_REPLY_MAX: usize = 512;
/// How long systemd may take to accept a connection to its own socket.
const ACCEPT_TIMEOUT: Duration = Duration::from_secs(5);
const ADDRESS_VARIABLE: &str = "DBUS_SYSTEM_BUS_ADDRESS";
const BEGIN: &str = "BEGIN\r\n";

/// A D-Bus value. Each variant is documented with its type codes in a D-Bus signature.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Value {
    /// `s`.
    Str(String),
    /// `o`.
    Path(String),
    /// `u`, and all other numbers of at most 32 bits.
    U32(u32),
    /// `x`, `t`, `d`: the raw 64 bits.
    U64(u64),
    /// `g`.
    Signature(String),
    /// `v`.
    Variant(Box<Value>),
    /// `a…`.
    Array(Vec<Value>),
    /// `(…)` and `{…}`.
    Struct(Vec<Value>),
}

impl Value {
    /// The text of a string or path, looking inside variants.
    pub fn text(&self) -> Option<&str> {
        match self {
            Value::Str(text) | Value::Path(text) | Value::Signature(text) => Some(text),
            Value::Variant(inner) => inner.text(),
            _ => None,
        }
    }

    fn signature(&self) -> String {
        match self {
            Value::Str(_) => "s".into(),
            Value::Path(_) => "o".into(),
            Value::U32(_) => "u".into(),
            Value::U64(_) => "t".into(),
            Value::Signature(_) => "g".into(),
            Value::Variant(_) => "v".into(),
            Value::Array(items) => {
                format!("a{}", items.first().map_or_else(|| "s".into(), Value::signature))
            }
            Value::Struct(items) => {
                format!("({})", items.iter().map(Value::signature).collect::<String>())
            }
        }
    }
}

/// The message type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Call,
    Return,
    Error,
    Signal,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    pub kind: Kind,
    /// Assigned by the sender.
    pub serial: u32,
    pub path: String,
    pub interface: String,
    /// The method or signal.
    pub member: String,
    /// The error name, in a message of kind `Error`.
    pub error: String,
    /// The serial of the call that this message answers.
    pub reply_to: u32,
    pub destination: String,
    pub sender: String,
    pub body: Vec<Value>,
}

impl Message {
    pub fn new(kind: Kind) -> Message {
        Message {
            kind,
            serial: 1,
            path: String::new(),
            interface: String::new(),
            member: String::new(),
            error: String::new(),
            reply_to: 0,
            destination: String::new(),
            sender: String::new(),
            body: Vec::new(),
        }
    }

    pub fn encode(&self) -> Vec<u8> {
        let mut body = Vec::new();
        for value in &self.body {
            write_value(&mut body, value);
        }
        let kind = match self.kind {
            Kind::Call => 1,
            Kind::Return => 2,
            Kind::Error => 3,
            Kind::Signal => 4,
        };
        // Little-endian, message type, no flags, protocol version 1.
        let mut bytes = vec![b'l', kind, 0, 1];
        write_u32(&mut bytes, body.len() as u32);
        write_u32(&mut bytes, self.serial);
        let signature: String = self.body.iter().map(Value::signature).collect();
        let mut fields = Vec::new();
        // The header fields, with their codes from the specification.
        for (code, value, wanted) in [
            (1, Value::Path(self.path.clone()), !self.path.is_empty()),
            (2, Value::Str(self.interface.clone()), !self.interface.is_empty()),
            (3, Value::Str(self.member.clone()), !self.member.is_empty()),
            (4, Value::Str(self.error.clone()), !self.error.is_empty()),
            (5, Value::U32(self.reply_to), self.reply_to != 0),
            (6, Value::Str(self.destination.clone()), !self.destination.is_empty()),
            (7, Value::Str(self.sender.clone()), !self.sender.is_empty()),
            (8, Value::Signature(signature.clone()), !signature.is_empty()),
        ] {
            if wanted {
                // Offsets count from the array's beginning, which is a multiple of 8.
                pad(&mut fields, 8);
                fields.push(code);
                write_value(&mut fields, &Value::Variant(Box::new(value)));
            }
        }
        write_u32(&mut bytes, fields.len() as u32);
        bytes.extend(fields);
        pad(&mut bytes, 8);
        bytes.extend(body);
        bytes
    }

    /// The total length of a message, from its first 16 bytes; `None` if they are invalid.
    pub fn length(head: &[u8; 16]) -> Option<usize> {
        let big_endian = match head[0] {
            b'l' => false,
            b'B' => true,
            _ => return None,
        };
        let number = |at: usize| {
            let word = [head[at], head[at + 1], head[at + 2], head[at + 3]];
            if big_endian { u32::from_be_bytes(word) } else { u32::from_le_bytes(word) }
        };
        let (body, fields) = (number(4) as usize, number(12) as usize);
        let total = 16usize.checked_add(fields)?.next_multiple_of(8).checked_add(body)?;
        // Byte 3 is the protocol version.
        (head[3] == 1 && total <= MESSAGE_MAX).then_some(total)
    }

    /// Reads a whole message.
    pub fn decode(bytes: &[u8]) -> Option<Message> {
        let kind = match bytes.get(1)? {
            1 => Kind::Call,
            2 => Kind::Return,
            3 => Kind::Error,
            4 => Kind::Signal,
            _ => return None,
        };
        let mut reader = Reader { bytes, at: 4, big_endian: *bytes.first()? == b'B' };
        // Skip the body length.
        reader.u32()?;
        let mut message = Message { serial: reader.u32()?, ..Message::new(kind) };
        let Value::Array(fields) = reader.value(&mut Types(b"a(yv)"), 0)? else { return None };
        let mut signature = String::new();
        for field in fields {
            let Value::Struct(pair) = field else { return None };
            let [Value::U32(code), Value::Variant(value)] = pair.as_slice() else { return None };
            let text = value.text().unwrap_or_default().to_owned();
            match code {
                1 => message.path = text,
                2 => message.interface = text,
                3 => message.member = text,
                4 => message.error = text,
                5 => {
                    if let Value::U32(serial) = **value {
                        message.reply_to = serial;
                    }
                }
                6 => message.destination = text,
                7 => message.sender = text,
                8 => signature = text,
                _ => {}
            }
        }
        reader.align(8)?;
        // The body starts at a multiple of 8, so `reader` can go on aligning by message offset.
        let mut types = Types(signature.as_bytes());
        while !types.0.is_empty() {
            message.body.push(reader.value(&mut types, 0)?);
        }
        Some(message)
    }
}

fn pad(bytes: &mut Vec<u8>, to: usize) {
    bytes.resize(bytes.len().next_multiple_of(to), 0);
}

fn write_u32(bytes: &mut Vec<u8>, number: u32) {
    pad(bytes, 4);
    bytes.extend(number.to_le_bytes());
}

fn write_value(bytes: &mut Vec<u8>, value: &Value) {
    match value {
        Value::Str(text) | Value::Path(text) => {
            write_u32(bytes, text.len() as u32);
            bytes.extend(text.bytes());
            bytes.push(0);
        }
        Value::U32(number) => write_u32(bytes, *number),
        Value::U64(number) => {
            pad(bytes, 8);
            bytes.extend(number.to_le_bytes());
        }
        Value::Signature(text) => {
            bytes.push(text.len() as u8);
            bytes.extend(text.bytes());
            bytes.push(0);
        }
        Value::Variant(inner) => {
            write_value(bytes, &Value::Signature(inner.signature()));
            write_value(bytes, inner);
        }
        Value::Array(items) => {
            write_u32(bytes, 0);
            let length_at = bytes.len() - 4;
            if matches!(items.first(), Some(Value::Struct(_) | Value::U64(_))) {
                pad(bytes, 8);
            }
            let begin = bytes.len();
            for item in items {
                write_value(bytes, item);
            }
            let length = (bytes.len() - begin) as u32;
            bytes[length_at..length_at + 4].copy_from_slice(&length.to_le_bytes());
        }
        Value::Struct(items) => {
            pad(bytes, 8);
            for item in items {
                write_value(bytes, item);
            }
        }
    }
}

/// The unread rest of a type signature.
struct Types<'a>(&'a [u8]);

impl Types<'_> {
    fn next(&mut self) -> Option<u8> {
        let (first, rest) = self.0.split_first()?;
        self.0 = rest;
        Some(*first)
    }
}

struct Reader<'a> {
    bytes: &'a [u8],
    at: usize,
    big_endian: bool,
}

/// How deep values may be nested.
const DEPTH_MAX: usize = 32;

impl Reader<'_> {
    fn align(&mut self, to: usize) -> Option<()> {
        self.at = self.at.next_multiple_of(to);
        (self.at <= self.bytes.len()).then_some(())
    }

    fn take(&mut self, n: usize) -> Option<&[u8]> {
        let end = self.at.checked_add(n)?;
        let taken = self.bytes.get(self.at..end)?;
        self.at = end;
        Some(taken)
    }

    fn u32(&mut self) -> Option<u32> {
        self.align(4)?;
        let big_endian = self.big_endian;
        let word: [u8; 4] = self.take(4)?.try_into().ok()?;
        Some(if big_endian { u32::from_be_bytes(word) } else { u32::from_le_bytes(word) })
    }

    fn text(&mut self, n: usize) -> Option<String> {
        let text = std::str::from_utf8(self.take(n)?).ok()?.to_owned();
        self.take(1)?;
        Some(text)
    }

    fn value(&mut self, types: &mut Types<'_>, depth: usize) -> Option<Value> {
        if depth > DEPTH_MAX {
            return None;
        }
        Some(match types.next()? {
            b's' => {
                let n = self.u32()? as usize;
                Value::Str(self.text(n)?)
            }
            b'o' => {
                let n = self.u32()? as usize;
                Value::Path(self.text(n)?)
            }
            b'g' => {
                let n = usize::from(*self.take(1)?.first()?);
                Value::Signature(self.text(n)?)
            }
            b'y' => Value::U32(u32::from(*self.take(1)?.first()?)),
            b'n' | b'q' => {
                self.align(2)?;
                let big_endian = self.big_endian;
                let word: [u8; 2] = self.take(2)?.try_into().ok()?;
                let number =
                    if big_endian { u16::from_be_bytes(word) } else { u16::from_le_bytes(word) };
                Value::U32(u32::from(number))
            }
            b'b' | b'i' | b'u' | b'h' => Value::U32(self.u32()?),
            b'x' | b't' | b'd' => {
                self.align(8)?;
                let big_endian = self.big_endian;
                let word: [u8; 8] = self.take(8)?.try_into().ok()?;
                Value::U64(if big_endian {
                    u64::from_be_bytes(word)
                } else {
                    u64::from_le_bytes(word)
                })
            }
            b'v' => {
                let n = usize::from(*self.take(1)?.first()?);
                let signature = self.text(n)?;
                let inner = self.value(&mut Types(signature.as_bytes()), depth + 1)?;
                Value::Variant(Box::new(inner))
            }
            b'a' => {
                let n = self.u32()? as usize;
                if matches!(types.0.first()?, b'(' | b'{' | b'x' | b't' | b'd') {
                    self.align(8)?;
                }
                let end = self.at.checked_add(n).filter(|end| *end <= self.bytes.len())?;
                let mut items = Vec::new();
                let element = types.0;
                skip_type(types, depth + 1)?;
                while self.at < end {
                    let before = self.at;
                    items.push(self.value(&mut Types(element), depth + 1)?);
                    if self.at == before {
                        return None;
                    }
                }
                Value::Array(items)
            }
            open @ (b'(' | b'{') => {
                self.align(8)?;
                let close = if open == b'(' { b')' } else { b'}' };
                let mut items = Vec::new();
                while *types.0.first()? != close {
                    items.push(self.value(types, depth + 1)?);
                }
                types.next()?;
                Value::Struct(items)
            }
            _ => return None,
        })
    }
}

fn skip_type(types: &mut Types<'_>, depth: usize) -> Option<()> {
    if depth > DEPTH_MAX {
        return None;
    }
    match types.next()? {
        b'a' => skip_type(types, depth + 1),
        open @ (b'(' | b'{') => {
            let close = if open == b'(' { b')' } else { b'}' };
            while *types.0.first()? != close {
                skip_type(types, depth + 1)?;
            }
            types.next().map(|_| ())
        }
        _ => Some(()),
    }
}

/// Reads the next message of a stream; `None` at its end.
///
/// # Errors
/// An I/O error, or an invalid message.
pub fn read_message(stream: &mut impl Read) -> io::Result<Option<Message>> {
    let mut head = [0u8; 16];
    match stream.read_exact(&mut head) {
        Ok(()) => {}
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(None),
        Err(error) => return Err(error),
    }
    let invalid_message = || {
        io::Error::new(io::ErrorKind::InvalidData, "received an invalid or oversized D-Bus message")
    };
    let length = Message::length(&head).ok_or_else(invalid_message)?;
    let mut bytes = head.to_vec();
    stream.take((length - head.len()) as u64).read_to_end(&mut bytes)?;
    if bytes.len() < length {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    Message::decode(&bytes).map(Some).ok_or_else(invalid_message)
}

#[derive(Debug, thiserror::Error)]
pub enum CallError {
    /// The bus is unavailable or has disconnected.
    #[error("No DBus connection: {0}")]
    Io(#[from] io::Error),
    /// The peer returned an error, with this name and message.
    #[error("{1} ({0})")]
    Refused(String, String),
}

#[derive(Debug)]
pub struct Bus {
    stream: UnixStream,
    serial: u32,
    /// Signals received while waiting for a reply.
    signals: VecDeque<Message>,
    /// The sender of the last reply.
    answered_by: String,
    is_direct: bool,
}

impl Bus {
    fn new(stream: UnixStream, is_direct: bool) -> Bus {
        Bus { stream, serial: 0, signals: VecDeque::new(), answered_by: String::new(), is_direct }
    }

    /// Connects to systemd. Like `systemctl`, root prefers systemd's own socket, which also works
    /// while the system bus is full, hangs or restarts.
    ///
    /// # Errors
    /// Neither that socket nor the system bus is available.
    pub fn systemd() -> Result<Bus, CallError> {
        if !rustix::process::geteuid().is_root() || std::env::var_os(ADDRESS_VARIABLE).is_some() {
            return Bus::system();
        }
        Bus::direct(&base::paths::RUN.path().join("systemd/private")).or_else(|direct| {
            Bus::system().map_err(|error| match error {
                // Without a bus, only the first error shows whether systemd will return.
                CallError::Io(error) if error.kind() == io::ErrorKind::NotFound => direct.into(),
                error => error,
            })
        })
    }

    /// Connects to the socket of a program, without a bus in between.
    ///
    /// # Errors
    /// The program does not accept the connection.
    pub fn direct(socket: &Path) -> io::Result<Bus> {
        let mut stream = UnixStream::connect(socket)?;
        stream.set_read_timeout(Some(ACCEPT_TIMEOUT))?;
        // If systemd reads BEGIN together with the first call, it may leave that call unanswered.
        stream.write_all((auth_request(rustix::process::geteuid().as_raw()) + BEGIN).as_bytes())?;
        read_auth_reply(&mut stream)?;
        stream.set_read_timeout(None)?;
        Ok(Bus::new(stream, true))
    }

    /// Whether there is no bus in between. Only one program then sends signals, and no rule selects
    /// them.
    pub fn is_direct(&self) -> bool {
        self.is_direct
    }

    /// Connects to the system bus.
    ///
    /// # Errors
    /// The bus is unavailable or rejects the authentication.
    pub fn system() -> Result<Bus, CallError> {
        let address = std::env::var(ADDRESS_VARIABLE);
        let default_address = || format!("unix:path={}", base::paths::SYSTEM_BUS);
        Bus::connect(&address.unwrap_or_else(|_| default_address()))
    }

    /// Connects to the first reachable address of a list in `DBUS_SYSTEM_BUS_ADDRESS` format.
    ///
    /// # Errors
    /// Same as [`system`](Self::system).
    pub fn connect(addresses: &str) -> Result<Bus, CallError> {
        let mut last =
            io::Error::new(io::ErrorKind::NotFound, "no usable address in DBUS_SYSTEM_BUS_ADDRESS");
        for address in addresses.split(';') {
            match open(address) {
                Ok(mut stream) => {
                    authenticate(&mut stream, rustix::process::geteuid().as_raw())?;
                    let mut bus = Bus::new(stream, false);
                    bus.call("org.freedesktop.DBus", "/org/freedesktop/DBus", None, "Hello", &[])?;
                    return Ok(bus);
                }
                Err(error) => last = error,
            }
        }
        Err(last.into())
    }

    /// Calls a method and waits for its answer.
    ///
    /// # Errors
    /// The bus disconnected, or the method failed.
    pub fn call(
        &mut self,
        to: &str,
        path: &str,
        interface: Option<&str>,
        method: &str,
        args: &[Value],
    ) -> Result<Vec<Value>, CallError> {
        self.serial += 1;
        let message = Message {
            serial: self.serial,
            path: path.to_owned(),
            interface: interface.unwrap_or(to).to_owned(),
            member: method.to_owned(),
            destination: to.to_owned(),
            body: args.to_vec(),
            ..Message::new(Kind::Call)
        };
        self.stream.write_all(&message.encode())?;
        loop {
            let answer = self.read()?;
            match answer.kind {
                Kind::Signal => self.signals.push_back(answer),
                Kind::Return if answer.reply_to == self.serial => {
                    self.answered_by = answer.sender;
                    return Ok(answer.body);
                }
                Kind::Error if answer.reply_to == self.serial => {
                    let words = answer.body.first().and_then(Value::text).unwrap_or_default();
                    return Err(CallError::Refused(answer.error, words.to_owned()));
                }
                _ => {}
            }
        }
    }

    /// The unique bus name that sent the last reply. Use it to verify signals: any client can emit
    /// a lookalike signal, but cannot forge the sender.
    pub fn answered_by(&self) -> &str {
        &self.answered_by
    }

    /// Sets the read and write timeout.
    ///
    /// # Errors
    /// The timeout is zero.
    pub fn set_timeout(&mut self, timeout: Duration) -> io::Result<()> {
        self.stream.set_read_timeout(Some(timeout))?;
        self.stream.set_write_timeout(Some(timeout))
    }

    /// Broadcasts a signal.
    ///
    /// # Errors
    /// The bus disconnected.
    pub fn emit_signal(
        &mut self,
        path: &str,
        interface: &str,
        member: &str,
        args: Vec<Value>,
    ) -> io::Result<()> {
        self.serial += 1;
        let signal = Message {
            serial: self.serial,
            path: path.to_owned(),
            interface: interface.to_owned(),
            member: member.to_owned(),
            body: args,
            ..Message::new(Kind::Signal)
        };
        self.stream.write_all(&signal.encode())?;
        // Discard incoming messages so that they do not pile up.
        self.stream.set_nonblocking(true)?;
        let mut unread = [0; 4096];
        while matches!(self.stream.read(&mut unread), Ok(count) if count > 0) {}
        self.stream.set_nonblocking(false)
    }

    /// Waits for the next signal.
    ///
    /// # Errors
    /// The bus disconnected.
    pub fn signal(&mut self) -> io::Result<Message> {
        if let Some(signal) = self.signals.pop_front() {
            return Ok(signal);
        }
        loop {
            let message = self.read()?;
            if message.kind == Kind::Signal {
                return Ok(message);
            }
        }
    }

    fn read(&mut self) -> io::Result<Message> {
        read_message(&mut self.stream)?.ok_or_else(|| {
            io::Error::new(io::ErrorKind::NotConnected, "the bus closed the connection")
        })
    }
}

/// Authenticates to the bus as `uid`, with the EXTERNAL mechanism.
///
/// # Errors
/// An I/O error, a rejection, or an invalid reply.
pub fn authenticate(bus: &mut (impl Read + Write), uid: u32) -> io::Result<()> {
    bus.write_all(auth_request(uid).as_bytes())?;
    read_auth_reply(bus)?;
    bus.write_all(BEGIN.as_bytes())
}

fn auth_request(uid: u32) -> String {
    format!("\0AUTH EXTERNAL {}\r\n", hex::encode(uid.to_string()))
}

fn read_auth_reply(bus: &mut impl Read) -> io::Result<()> {
    let mut answer = Vec::new();
    let mut byte = [0];
    // Read byte by byte, so as not to consume the message that follows the line.
    while !answer.ends_with(b"\r\n") && answer.len() < AUTH_REPLY_MAX {
        bus.read_exact(&mut byte)?;
        answer.push(byte[0]);
    }
    if !(answer.starts_with(b"OK ") && answer.ends_with(b"\r\n")) {
        let answer = answer.trim_ascii().escape_ascii();
        return Err(io::Error::other(format!(
            "D-Bus authentication failed: {answer}; see `journalctl -u dbus`"
        )));
    }
    Ok(())
}

fn open(address: &str) -> io::Result<UnixStream> {
    let unusable = || {
        let text = format!(
            "unsupported address `{address}` in DBUS_SYSTEM_BUS_ADDRESS: expected unix:path=PATH \
             or unix:abstract=NAME"
        );
        io::Error::new(io::ErrorKind::Unsupported, text)
    };
    let keys = address.strip_prefix("unix:").ok_or_else(unusable)?;
    for key in keys.split(',') {
        if let Some(path) = key.strip_prefix("path=") {
            return UnixStream::connect(path);
        }
        if let Some(name) = key.strip_prefix("abstract=") {
            return UnixStream::connect_addr(&SocketAddr::from_abstract_name(name)?);
        }
    }
    Err(unusable())
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    #[test]
    fn messages_round_trip() {
        let message = Message {
            serial: 7,
            path: "/a/b".into(),
            interface: "x.y".into(),
            member: "M".into(),
            destination: ":1.2".into(),
            body: vec![
                Value::U32(3),
                Value::Str("text".into()),
                Value::Variant(Box::new(Value::Path("/p".into()))),
                Value::Array(vec![Value::Struct(vec![Value::U64(1), Value::Str("é".into())])]),
                Value::Array(vec![Value::Str("a".into()), Value::Str("bc".into())]),
                Value::U32(9),
            ],
            ..Message::new(Kind::Signal)
        };
        let bytes = message.encode();
        let head: [u8; 16] = bytes[..16].try_into().unwrap();
        assert_eq!(Message::length(&head), Some(bytes.len()));
        assert_eq!(Message::decode(&bytes).as_ref(), Some(&message));
        assert_eq!(read_message(&mut bytes.as_slice()).unwrap(), Some(message));
    }

    #[test]
    fn a_reply_of_megabytes_is_read() {
        let body = vec![Value::Str("x".repeat(4 << 20))];
        let message = Message { body, ..Message::new(Kind::Return) };
        assert!(read_message(&mut message.encode().as_slice()).unwrap() == Some(message));
    }

    #[test]
    fn damaged_messages_never_panic() {
        let good = Message {
            member: "M".into(),
            body: vec![Value::Array(vec![Value::Struct(vec![Value::Variant(Box::new(
                Value::Str("x".into()),
            ))])])],
            ..Message::new(Kind::Return)
        }
        .encode();
        let mut rng = StdRng::seed_from_u64(1);
        for _ in 0..20_000 {
            let mut bytes = good.clone();
            for _ in 0..3 {
                let at = rng.random_range(0..bytes.len());
                bytes[at] = rng.random();
            }
            bytes.truncate(rng.random_range(1..=bytes.len()));
            let _ = Message::decode(&bytes);
            let _ = read_message(&mut bytes.as_slice());
        }
    }

    /// A mock bus daemon with a fixed reply.
    struct Daemon<'a> {
        reply: &'a [u8],
        received: Vec<u8>,
    }

    impl Read for Daemon<'_> {
        fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
            self.reply.read(buffer)
        }
    }

    impl Write for Daemon<'_> {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.received.write(bytes)
        }
        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn authentication_requires_an_ok_reply() {
        let greet = |reply| {
            let mut daemon = Daemon { reply, received: Vec::new() };
            let answer = authenticate(&mut daemon, 10).map_err(|error| error.to_string());
            (answer, daemon.received, daemon.reply.len())
        };
        let (answer, received, left) = greet(b"OK 1234deadbeef\r\nl\x02");
        assert_eq!((answer, left), (Ok(()), 2), "the following bytes belong to a message");
        assert_eq!(received, b"\0AUTH EXTERNAL 3130\r\nBEGIN\r\n");
        let endless = [b"OK ".as_slice(), &[b'x'; 600]].concat();
        for (reply, words) in [
            (b"REJECTED EXTERNAL\r\n".as_slice(), "D-Bus authentication failed: REJECTED EXTERNAL"),
            (b"OKAY\r\n", "D-Bus authentication failed: OKAY"),
            (b"\xff\x1b[2J\r\n", "D-Bus authentication failed: \\xff\\x1b[2J"),
            (b"OK 12", "failed to fill whole buffer"),
            (b"", "failed to fill whole buffer"),
            (&endless, "D-Bus authentication failed: OK xxx"),
        ] {
            let (answer, received, _) = greet(reply);
            assert!(answer.unwrap_err().starts_with(words));
            assert!(!received.ends_with(b"BEGIN\r\n"));
        }
    }

    #[test]
    fn addresses_of_other_kinds_are_refused() {
        assert!(open("tcp:host=x").is_err());
        assert!(open("unix:guid=1").is_err());
        assert!(open("unix:path=/nonexistent/bus").is_err());
    }
}
