//! Builds and sends requests on the kernel's routing socket, and parses the replies. Callers supply
//! the fixed headers and attributes for links, addresses and routes.
//!
//! Source: netlink(7), rtnetlink(7).

use std::io;
use std::os::fd::OwnedFd;
use std::time::{Duration, Instant};

use rustix::net::{AddressFamily, RecvFlags, SendFlags, SocketFlags, SocketType};

const NLMSG_ERROR: u16 = 2;
const NLMSG_DONE: u16 = 3;
const NLM_F_REQUEST: u16 = 1;
/// Request an acknowledgement.
const NLM_F_ACK: u16 = 4;
/// In a reply: the list has changed between two of its parts, so entries may be missing.
const NLM_F_DUMP_INTR: u16 = 0x10;
/// Return all entries.
const NLM_F_DUMP: u16 = 0x300;
const NLM_F_EXCL: u16 = 0x200;
const NLM_F_CREATE: u16 = 0x400;
/// `struct nlmsghdr`: length, kind, flags, sequence, port.
const HEADER: usize = 16;
/// How long to repeat a request whose list keeps changing. An error would fail a monitor or a stop,
/// so this exceeds their usual timeouts.
const REPEAT_TIME: Duration = Duration::from_secs(60);
const REPEAT_DELAY: Duration = Duration::from_millis(1);

/// The type and body of each reply to a request.
type Replies = Vec<(u16, Vec<u8>)>;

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
    fn numbered(&self, sequence: u32) -> Vec<u8> {
        let mut bytes = self.bytes.clone();
        let length = u32::try_from(bytes.len()).unwrap_or(u32::MAX);
        bytes[0..4].copy_from_slice(&length.to_ne_bytes());
        bytes[8..12].copy_from_slice(&sequence.to_ne_bytes());
        bytes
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

    /// Sends a request and returns the type and body of each reply. Repeats it until the kernel
    /// has sent a list without an interruption.
    ///
    /// # Errors
    /// The kernel rejected the request, or the list keeps changing.
    pub fn request(&mut self, message: Message) -> io::Result<Replies> {
        let began = Instant::now();
        loop {
            if let Some(replies) = self.request_once(&message)? {
                return Ok(replies);
            }
            if began.elapsed() >= REPEAT_TIME {
                return Err(io::Error::other(
                    "the kernel's list of addresses or links keeps changing; find the cause with \
                     `ip monitor`",
                ));
            }
            std::thread::sleep(REPEAT_DELAY);
        }
    }

    /// `None` if the list was interrupted.
    fn request_once(&mut self, message: &Message) -> io::Result<Option<Replies>> {
        self.sequence = self.sequence.wrapping_add(1);
        rustix::net::send(&self.socket, &message.numbered(self.sequence), SendFlags::empty())?;
        let (mut replies, mut is_complete) = (Vec::new(), true);
        let mut buffer = vec![0; 64 * 1024];
        // The socket accepts no new request for a list before this one is read to its end.
        loop {
            let (read, _) = rustix::net::recv(&self.socket, &mut buffer[..], RecvFlags::empty())?;
            let mut rest = &buffer[..read];
            while let Some((kind, sequence, body, after)) = next_message(rest) {
                let flags = u16_at(rest, 6).unwrap_or(0);
                rest = after;
                if sequence != self.sequence {
                    continue;
                }
                is_complete &= flags & NLM_F_DUMP_INTR == 0;
                if !matches!(kind, NLMSG_DONE | NLMSG_ERROR) {
                    replies.push((kind, body.to_vec()));
                    continue;
                }
                // Both carry a negated errno, or else mean success.
                return match u32_at(body, 0).map(u32::cast_signed) {
                    Some(0..) => Ok(is_complete.then_some(replies)),
                    Some(errno) => Err(io::Error::from_raw_os_error(errno.wrapping_neg())),
                    None => Err(io::Error::from(io::ErrorKind::InvalidData)),
                };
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

    /// Requests a list from a mock kernel. Each part is sequence number, type, flags and body.
    fn list(parts: &[(u32, u16, u16, i32)]) -> io::Result<Replies> {
        let (socket, kernel) = std::os::unix::net::UnixDatagram::pair().unwrap();
        for (sequence, kind, flags, body) in parts {
            let mut part = Message::new(*kind, Operation::Get, &body.to_ne_bytes());
            part.bytes[6..8].copy_from_slice(&flags.to_ne_bytes());
            kernel.send(&part.numbered(*sequence)).unwrap();
        }
        let mut netlink = Netlink { socket: socket.into(), sequence: 0 };
        netlink.request(Message::new(22, Operation::List, &[0; 8]))
    }

    #[test]
    fn an_interrupted_list_is_requested_again() {
        let replies = list(&[
            (1, 20, NLM_F_DUMP_INTR, 1),
            (1, 20, 0, 2),
            (1, NLMSG_DONE, 0, 0),
            (2, 20, 0, 3),
            (2, NLMSG_DONE, NLM_F_DUMP_INTR, 0),
            (3, 20, 0, 4),
            (3, NLMSG_DONE, 0, 0),
        ]);
        assert_eq!(replies.unwrap(), [(20, 4_i32.to_ne_bytes().to_vec())]);
    }

    #[test]
    fn a_list_that_ends_with_an_error_is_not_complete() {
        let error = list(&[(1, 20, 0, 1), (1, NLMSG_DONE, 0, -libc::ENOMEM)]).unwrap_err();
        assert_eq!(error.raw_os_error(), Some(libc::ENOMEM));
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
