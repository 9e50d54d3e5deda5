//! Passes drafts (events that have no id yet) from any process to this node's recorder, which runs
//! in the controller and writes the journal.
//!
//! Each draft is sent on a stream connection of its own, not as a datagram: the kernel queues
//! thousands of connections, but by default only ten datagrams.

use std::collections::VecDeque;
use std::io::{self, Read};
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::Path;
use std::time::{Duration, Instant};

use base::paths;
use rustix::net::{self, AddressFamily, SendFlags, SocketAddrUnix, SocketFlags, SocketType};

use crate::event::Draft;
use crate::id::Clock;
use crate::record::{RECORD_MAX, Record, Repeats};
use crate::store::Journal;

/// A direct write to the journal first reads this many of its last records, to skip an event that
/// is already recorded and to issue an id later than theirs.
const TAIL_RECORDS: usize = 256;
const NODE_FILE: &str = "node";
/// A sender must complete its draft within this time after connecting.
const SENDER_TIMEOUT: Duration = Duration::from_secs(10);
/// The most connections that stay open because their draft has not arrived completely.
const SENDERS_MAX: usize = 16;

fn too_large() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidInput, format!("the event exceeds {RECORD_MAX} bytes"))
}

pub(crate) fn send(path: &Path, draft: &Draft) -> io::Result<()> {
    let mut line = serde_json::to_vec(draft)?;
    if line.len() > RECORD_MAX {
        return Err(too_large());
    }
    line.push(b'\n');
    let flags = SocketFlags::NONBLOCK | SocketFlags::CLOEXEC;
    let socket = net::socket_with(AddressFamily::UNIX, SocketType::STREAM, flags, None)?;
    net::connect(&socket, &SocketAddrUnix::new(path)?)?;
    let sent = net::send(&socket, &line, SendFlags::NOSIGNAL)?;
    if sent == line.len() { Ok(()) } else { Err(io::ErrorKind::WriteZero.into()) }
}

/// Adds an event without ever blocking. It is dropped if the recorder is absent or overloaded.
pub fn submit(draft: &Draft) {
    if let Err(error) = send(paths::EVENTS_SOCKET.path(), draft) {
        base::debug!("Could not pass a {} event to the journal: {error}", draft.data.kind().name());
    }
}

/// Adds an event. The caller must be root or the cluster user. While the controller is down, writes
/// to the journal directly, and may then block for the disk.
///
/// # Errors
/// The event is too large, or neither the recorder nor the journal accepts it.
pub fn append(draft: Draft) -> io::Result<()> {
    send(paths::EVENTS_SOCKET.path(), &draft)
        .or_else(|_| Journal::local().append(draft, &paths::host_name()))
}

impl Journal {
    /// Stores the node's name for [`Journal::append_synced`]. It may differ from the host name.
    ///
    /// # Errors
    /// The journal's folder cannot be written.
    pub fn store_node_name(&self, node: &str) -> io::Result<()> {
        let _lock = self.writer()?;
        if self.node_name().is_ok_and(|stored| stored == node) {
            return Ok(());
        }
        std::fs::write(self.folder.join(NODE_FILE), format!("{node}\n"))
    }

    fn node_name(&self) -> io::Result<String> {
        use rustix::fs::{Mode, OFlags};
        // Root reads here too, and must not follow a link that the cluster user made.
        let flags = OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
        let file = rustix::fs::open(self.folder.join(NODE_FILE), flags, Mode::empty())?;
        let text = io::read_to_string(std::fs::File::from(file).take(1024))?;
        Ok(text.strip_suffix('\n').ok_or(io::ErrorKind::UnexpectedEof)?.to_owned())
    }

    /// Writes an event to this journal only, and waits for the disk. For the last events of a node
    /// whose recorder is ending, and that may be fenced next.
    ///
    /// # Errors
    /// No recorder has ever run on this node, or the journal cannot be written.
    pub fn append_synced(&self, draft: Draft) -> io::Result<()> {
        let node = self.node_name()?;
        let (mut writer, mut clock) = (self.writer()?, Clock::new(&node));
        self.tail(TAIL_RECORDS)?.iter().for_each(|record| clock.observe(record.event.id));
        let id = clock.issue_apart(draft.at.0);
        let record = Record { key: None, event: draft.into_event(id, &node) };
        let file = writer.append(&[record.encode().ok_or_else(too_large)?])?;
        drop(writer);
        file.sync_data()
    }

    /// Writes an event of `node` to this journal only.
    ///
    /// # Errors
    /// The event is too large, or the journal cannot be written.
    pub fn append(&self, draft: Draft, node: &str) -> io::Result<()> {
        let mut writer = self.writer()?;
        let (mut clock, mut repeats) = (Clock::new(node), Repeats::default());
        for record in self.tail(TAIL_RECORDS)? {
            clock.observe(record.event.id);
            repeats.note(&record);
        }
        let id = clock.issue(draft.at.0);
        let record = Record { key: draft.key.clone(), event: draft.into_event(id, node) };
        if repeats.note(&record).is_none() {
            writer.append(&[record.encode().ok_or_else(too_large)?])?;
        }
        Ok(())
    }
}

#[derive(Debug)]
struct Sender {
    stream: UnixStream,
    received: Vec<u8>,
    since: Instant,
}

impl Sender {
    /// Reads what has arrived. Returns whether more is expected.
    fn read_and_expect_more(&mut self) -> bool {
        let room = (RECORD_MAX + 1).saturating_sub(self.received.len());
        let read = (&self.stream).take(room as u64).read_to_end(&mut self.received);
        read.is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock)
            && !self.received.ends_with(b"\n")
            && self.since.elapsed() < SENDER_TIMEOUT
    }
}

/// The recorder's socket.
#[derive(Debug)]
pub struct Inbox {
    listener: UnixListener,
    incomplete: VecDeque<Sender>,
}

impl Inbox {
    /// Listens at `path`, replacing the socket of an earlier process.
    ///
    /// # Errors
    /// The socket cannot be created.
    pub fn bind(path: &Path) -> io::Result<Inbox> {
        let _ = std::fs::remove_file(path);
        let listener = UnixListener::bind(path)?;
        std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o600))?;
        listener.set_nonblocking(true)?;
        Ok(Inbox { listener, incomplete: VecDeque::new() })
    }

    /// Readable when a sender has connected.
    pub fn fd(&self) -> BorrowedFd<'_> {
        self.listener.as_fd()
    }

    /// Whether a draft is incomplete. [`fd`](Self::fd) does not become readable when the rest
    /// arrives, so the caller must call [`receive`](Self::receive) again after a delay.
    pub fn expects_more(&self) -> bool {
        !self.incomplete.is_empty()
    }

    /// The valid drafts that have arrived, in the order of sending. Does not block.
    pub fn receive(&mut self) -> Vec<Draft> {
        let accept = || {
            let (stream, _) = self.listener.accept().ok()?;
            stream.set_nonblocking(true).ok()?;
            Some(Sender { stream, received: Vec::new(), since: Instant::now() })
        };
        let earlier = std::mem::take(&mut self.incomplete);
        let mut drafts = Vec::new();
        // Limit the connections per call, so that a flood of senders cannot block the caller.
        for mut sender in earlier.into_iter().chain(std::iter::from_fn(accept).take(4096)) {
            if !sender.read_and_expect_more() {
                drafts.extend(serde_json::from_slice::<Draft>(&sender.received).ok());
            } else if self.incomplete.len() < SENDERS_MAX {
                self.incomplete.push_back(sender);
            }
        }
        drafts
    }
}
