//! Builds and sends requests on the kernel's routing socket, and parses the replies. Callers supply
//! the fixed headers and attributes for links, addresses and routes.
//!
//! Source: netlink(7), rtnetlink(7).

use std::io;
use std::os::fd::OwnedFd;

use rustix::net::{AddressFamily, RecvFlags, SendFlags, SocketFlags, SocketType};

const NLMSG_ERROR: u16 = 2;
const NLMSG_DONE: u16 = 3;
const NLM_F_REQUEST: u16 = 1;
/// Request an acknowledgement.
const NLM_F_ACK: u16 = 4;
/// Return all entries.
const NLM_F_DUMP: u16 = 0x300;
const NLM_F_EXCL: u16 = 0x200;
const NLM_F_CREATE: u16 = 0x400;
/// `struct nlmsghdr`: length, kind, flags, sequence, port.
const HEADER: usize = 16;

/// What to do with the object that a message describes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Operation {
    /// List all objects of this kind.
    List,
    /// Read one object.
    Get,
    /// Change or remove an existing object.
    Change,
    /// Create the object, which may already exist.
    Create,
    /// Create the object, and fail if it exists.
    CreateNew,
}

#[derive(Debug)]
pub struct Message {
    bytes: Vec<u8>,
}

impl Message {
    /// Starts a message of type `kind` (`RTM_…`) with its fixed header.
    pub fn new(kind: u16, operation: Operation, fixed: &[u8]) -> Message {
        let flags = match operation {
            Operation::List => NLM_F_DUMP,
            Operation::Get | Operation::Change => NLM_F_ACK,
            Operation::Create => NLM_F_ACK | NLM_F_CREATE,
            Operation::CreateNew => NLM_F_ACK | NLM_F_CREATE | NLM_F_EXCL,
        };
        let mut bytes = vec![0; HEADER];
        bytes[4..6].copy_from_slice(&kind.to_ne_bytes());
        bytes[6..8].copy_from_slice(&(flags | NLM_F_REQUEST).to_ne_bytes());
        bytes.extend(fixed);
        Message { bytes }
    }

    pub fn attribute(&mut self, kind: u16, value: &[u8]) {
        self.nest(kind, |inner| inner.bytes.extend(value));
    }

    /// Adds a NUL-terminated string attribute.
    pub fn text(&mut self, kind: u16, value: &str) {
        self.attribute(kind, &[value.as_bytes(), &[0]].concat());
    }

    /// Adds a nested attribute whose content `fill` writes.
    pub fn nest(&mut self, kind: u16, fill: impl FnOnce(&mut Message)) {
        let start = self.bytes.len();
        self.bytes.extend([0, 0]);
        self.bytes.extend(kind.to_ne_bytes());
        fill(self);
        // The kernel rejects oversized messages long before this length overflows.
        let length = u16::try_from(self.bytes.len() - start).unwrap_or(u16::MAX);
        self.bytes[start..start + 2].copy_from_slice(&length.to_ne_bytes());
        self.bytes.resize(self.bytes.len().next_multiple_of(4), 0);
    }

    /// Adds a fixed header inside [`Message::nest`].
    pub fn fixed(&mut self, bytes: &[u8]) {
        self.bytes.extend(bytes);
    }

    /// Returns the encoded message, with its length and sequence number filled in.
    fn numbered(mut self, sequence: u32) -> Vec<u8> {
        let length = u32::try_from(self.bytes.len()).unwrap_or(u32::MAX);
        self.bytes[0..4].copy_from_slice(&length.to_ne_bytes());
        self.bytes[8..12].copy_from_slice(&sequence.to_ne_bytes());
        self.bytes
    }
}

/// A routing socket. It stays bound to the network namespace in which it was opened, even when used
/// from another.
#[derive(Debug)]
pub struct Netlink {
    socket: OwnedFd,
    sequence: u32,
}

impl Netlink {
    /// Opens a socket in the network namespace of the calling thread.
    ///
    /// # Errors
    /// The socket cannot be created.
    pub fn open() -> io::Result<Netlink> {
        let socket = rustix::net::socket_with(
            AddressFamily::NETLINK,
            SocketType::RAW,
            SocketFlags::CLOEXEC,
            // Protocol 0 is `NETLINK_ROUTE`.
            None,
        )?;
        Ok(Netlink { socket, sequence: 0 })
    }

    /// Sends a request and returns the type and body of each reply.
    ///
    /// # Errors
    /// The kernel rejected the request.
    pub fn request(&mut self, message: Message) -> io::Result<Vec<(u16, Vec<u8>)>> {
        self.sequence = self.sequence.wrapping_add(1);
        let message = message.numbered(self.sequence);
        rustix::net::send(&self.socket, &message, SendFlags::empty())?;
        let mut answers = Vec::new();
        let mut buffer = vec![0; 64 * 1024];
        loop {
            let (read, _) = rustix::net::recv(&self.socket, &mut buffer[..], RecvFlags::empty())?;
            let mut rest = &buffer[..read];
            while let Some((kind, sequence, body, after)) = next_message(rest) {
                rest = after;
                if sequence != self.sequence {
                    continue;
                }
                match kind {
                    NLMSG_DONE => return Ok(answers),
                    // Error code 0 is the acknowledgement; others are a negated errno.
                    NLMSG_ERROR => {
                        return match u32_at(body, 0).map(u32::cast_signed) {
                            Some(0) => Ok(answers),
                            Some(errno) => Err(io::Error::from_raw_os_error(errno.wrapping_neg())),
                            None => Err(io::Error::from(io::ErrorKind::InvalidData)),
                        };
                    }
                    kind => answers.push((kind, body.to_vec())),
                }
            }
        }
    }

    /// The index of an interface of this socket's namespace.
    ///
    /// # Errors
    /// No interface has that name.
    pub fn index(&self, name: &str) -> io::Result<u32> {
        rustix::net::netdevice::name_to_index(&self.socket, name).map_err(io::Error::from)
    }
}

/// Reads a native-endian `u32` at an offset.
pub fn u32_at(bytes: &[u8], at: usize) -> Option<u32> {
    bytes.get(at..at.checked_add(4)?)?.try_into().ok().map(u32::from_ne_bytes)
}

fn u16_at(bytes: &[u8], at: usize) -> Option<u16> {
    bytes.get(at..at.checked_add(2)?)?.try_into().ok().map(u16::from_ne_bytes)
}

/// Kind, sequence and body of the first message, and what follows it.
fn next_message(bytes: &[u8]) -> Option<(u16, u32, &[u8], &[u8])> {
    let length = u32_at(bytes, 0)? as usize;
    let body = bytes.get(HEADER..length)?;
    let after = bytes.get(length.next_multiple_of(4)..).unwrap_or(&[]);
    Some((u16_at(bytes, 4)?, u32_at(bytes, 8)?, body, after))
}

/// Parses the attributes that follow a message's fixed header into their types and values.
pub fn attributes(mut bytes: &[u8]) -> Vec<(u16, &[u8])> {
    let mut found = Vec::new();
    while let (Some(length), Some(kind)) = (u16_at(bytes, 0), u16_at(bytes, 2)) {
        let length = usize::from(length);
        let Some(value) = bytes.get(4..length) else { break };
        found.push((kind, value));
        bytes = bytes.get(length.next_multiple_of(4)..).unwrap_or(&[]);
    }
    found
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    #[test]
    fn attributes_nest_and_are_aligned() {
        let mut message = Message::new(16, Operation::CreateNew, &[1, 2, 3, 4]);
        message.text(3, "ab");
        message.nest(18, |inner| {
            inner.attribute(1, &[9]);
            inner.attribute(2, &[8; 4]);
        });
        let bytes = message.numbered(7);
        let (kind, sequence, body, after) = next_message(&bytes).unwrap();
        assert_eq!((kind, sequence, after), (16, 7, &[][..]));
        let found = attributes(&body[4..]);
        assert_eq!(found[0], (3, &b"ab\0"[..]));
        assert_eq!(found[1].0, 18);
        assert_eq!(attributes(found[1].1), [(1, &[9][..]), (2, &[8; 4][..])]);
    }

    #[test]
    fn random_bytes_never_panic() {
        let mut rng = StdRng::seed_from_u64(1);
        for length in 0..200 {
            let bytes: Vec<u8> = (0..length).map(|_| rng.random_range(0..32)).collect();
            let _ = next_message(&bytes);
            let _ = attributes(&bytes);
        }
    }
}
