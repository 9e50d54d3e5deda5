//! The server's side of an accepted connection: its transport and its send queues.
//!
//! libqb itself does not queue. As in corosync's layer above it, messages that do not fit into the
//! ring buffer are queued here in order, and the server retries on a timer.
//!
//! Source: `spec/libqb-ipc.md` §5–§8, §13.

use super::datagram::{CONTROL_FILE, Datagrams};
use super::ring::{Ring, RingError};
use super::server::{Credentials, Transport};
use super::shm::{self, ConnectionDir};
use super::wire::{self, ConnectRequest, ConnectResponse};
use rustix::fd::{AsFd, OwnedFd};
use rustix::io::Errno;
use rustix::net::SendFlags;
use std::borrow::Cow;
use std::collections::VecDeque;
use std::fs::File;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering};

/// The ownership and mode of a connection's files. Their directory belongs to the client's user and
/// this group.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FileOwner {
    /// Owner; by default the client.
    pub uid: u32,
    /// Group; by default the client's.
    pub gid: u32,
    /// Mode of the files; by default 0600.
    pub mode: u32,
}

impl FileOwner {
    /// Gives access to the client's user only.
    pub fn client(credentials: Credentials) -> FileOwner {
        FileOwner { uid: credentials.uid, gid: credentials.gid, mode: 0o600 }
    }
}

/// The statistics of a connection.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[allow(missing_docs, reason = "some names need no comment")]
pub struct ConnStats {
    pub requests: u64,
    pub responses: u64,
    pub events: u64,
    /// How often a response or event had to be queued.
    pub send_retries: u64,
    /// Wakeups without a request.
    pub recv_retries: u64,
    /// The current flow-control value.
    pub flow_control_state: u32,
    /// How often the flow-control value changed.
    pub flow_control_count: u64,
    /// Events the client has not read yet.
    pub event_q_length: u32,
    /// Events queued in the server because the transport is full.
    pub queued: usize,
    /// The memory used by queued events, in bytes.
    pub queued_bytes: usize,
}

/// The estimated bookkeeping cost of a queued event, in bytes.
const QUEUED_OVERHEAD: usize = 48;

/// An empty event queue shrinks to this capacity.
const QUEUE_CAPACITY_KEPT: usize = 1024;

/// Deferred wakeups are sent at the latest after this many events.
const WAKE_AFTER: u64 = 64;

/// The bytes that a datagram socket buffers with the kernel's default limits.
const SOCKET_CAPACITY: usize = 128 * 1024;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Channel {
    Response,
    Event,
}

/// A message to send. If it has to be queued, a borrowed one is copied and an owned one is moved.
pub(crate) type Message<'a> = Cow<'a, [u8]>;

#[derive(Debug)]
enum Channels {
    Shm { request: Ring, response: Ring, event: Ring },
    Socket(Datagrams),
}

/// An accepted connection.
#[derive(Debug)]
pub(crate) struct Open {
    // Declared before `dir`, so that the files are unmapped before they are removed.
    channels: Channels,
    dir: ConnectionDir,
    pub(crate) max_msg_size: u32,
    responses: VecDeque<Vec<u8>>,
    events: VecDeque<Vec<u8>>,
    /// The memory used by `events`.
    queued_bytes: usize,
    pub(super) queued_bytes_max: usize,
    /// Flow control is signalled to the client, but its requests are still read.
    pub(crate) is_advisory: bool,
    /// Wakeup bytes not yet sent for events that are already in the ring.
    pub(crate) pending_wakeups: u64,
    /// Batch the wakeup bytes of several events into one system call.
    pub(crate) defers_wakeups: bool,
    pub(crate) stats: ConnStats,
}

impl Open {
    /// Creates the transport's files and sockets. Also returns the handshake response.
    pub(crate) fn create(
        transport: Transport,
        service: &str,
        stream_fd: i32,
        ConnectRequest { max_msg_size, splits }: ConnectRequest,
        credentials: Credentials,
        owner: &FileOwner,
        id: u64,
        queued_bytes_max: usize,
    ) -> Result<(Open, Vec<u8>), Errno> {
        let ring_size = if splits { max_msg_size.min(wire::PART_MAX) } else { max_msg_size };
        let mut dir = ConnectionDir::create(credentials.pid, stream_fd)?;
        let prepare = |file: &File| shm::set_owner(file, owner);
        let bytes = |path: &Path| path.as_os_str().as_bytes().to_vec();
        let (channels, names) = match transport {
            Transport::Shm => {
                let mut ring = |direction: &str| -> Result<(Ring, PathBuf), Errno> {
                    let base = dir.object(&format!("qb-{direction}-{service}"))?;
                    dir.remove_on_drop(Ring::files(&base));
                    Ok((Ring::create(&base, ring_size, &prepare)?, base))
                };
                let (request, request_base) = ring("request")?;
                let (response, response_base) = ring("response")?;
                let (event, event_base) = ring("event")?;
                let names = [bytes(&request_base), bytes(&response_base), bytes(&event_base)];
                (Channels::Shm { request, response, event }, names)
            }
            Transport::Socket => {
                let control_path = dir.object(&format!("qb-control-{service}"))?;
                let base = bytes(&dir.object(&format!("qb-{service}"))?);
                dir.remove_on_drop([control_path.clone()]);
                let control = shm::create_file(&control_path, CONTROL_FILE)?;
                prepare(&control)?;
                let datagrams = Datagrams::server(&control, &base, max_msg_size)?;
                (Channels::Socket(datagrams), [bytes(&control_path), base, Vec::new()])
            }
        };
        dir.hand_over(credentials.uid, owner.gid)?;
        let [request, response, event] = names;
        let answer = ConnectResponse {
            connection_type: transport.wire(),
            max_msg_size,
            connection: wire::own_connection(id),
            request,
            response,
            event,
        };
        let open = Open {
            channels,
            dir,
            max_msg_size,
            responses: VecDeque::new(),
            events: VecDeque::new(),
            queued_bytes: 0,
            queued_bytes_max,
            is_advisory: false,
            pending_wakeups: 0,
            defers_wakeups: false,
            stats: ConnStats::default(),
        };
        Ok((open, answer.encode()))
    }

    /// Roughly how many bytes of events the transport holds.
    pub(crate) fn event_capacity(&self) -> usize {
        match &self.channels {
            Channels::Shm { event, .. } => event.capacity(),
            Channels::Socket(_) => SOCKET_CAPACITY,
        }
    }

    pub(crate) fn description(&self) -> String {
        self.dir.description()
    }

    /// The request socket, if this transport has one.
    pub(crate) fn datagrams(&self) -> Option<&Datagrams> {
        match &self.channels {
            Channels::Shm { .. } => None,
            Channels::Socket(datagrams) => Some(datagrams),
        }
    }

    pub(crate) fn recv_request(&mut self, buffer: &mut Vec<u8>) -> Result<bool, RingError> {
        match &mut self.channels {
            Channels::Shm { request, .. } => request.read(buffer),
            Channels::Socket(datagrams) => datagrams.recv_request(buffer),
        }
    }

    fn flow_word(&self) -> &AtomicU32 {
        match &self.channels {
            Channels::Shm { request, .. } => request.flow_control(),
            Channels::Socket(datagrams) => datagrams.flow_control(),
        }
    }

    /// Publishes the flow-control value and returns the previous one.
    pub(crate) fn set_flow_control(&mut self, word: u32) -> u32 {
        let before = self.stats.flow_control_state;
        if before != word {
            self.flow_word().store(word, Ordering::Release);
            self.stats.flow_control_state = word;
            self.stats.flow_control_count += 1;
        }
        before
    }

    pub(crate) fn stats(&self) -> ConnStats {
        let event_q_length = match &self.channels {
            Channels::Shm { event, .. } => event.chunks(),
            Channels::Socket(datagrams) => datagrams.events_unread(),
        };
        let (queued, queued_bytes) = (self.events.len(), self.queued_bytes);
        ConnStats { event_q_length, queued, queued_bytes, ..self.stats }
    }

    /// Whether reading requests is paused: by flow control, or because the client is not reading
    /// its responses, which would otherwise queue without bound.
    pub(crate) fn is_stopped(&self) -> bool {
        (self.stats.flow_control_state != 0 && !self.is_advisory) || !self.responses.is_empty()
    }

    pub(crate) fn has_backlog(&self) -> bool {
        !self.responses.is_empty() || !self.events.is_empty()
    }

    /// Sends or queues a message. Fails if the connection is broken, the message is too big, or the
    /// event queue is full.
    pub(crate) fn send(
        &mut self,
        channel: Channel,
        message: Message<'_>,
        stream: &OwnedFd,
    ) -> Result<(), RingError> {
        if message.len() > self.max_msg_size as usize {
            return Err(RingError::TooBig);
        }
        let queue_is_empty = match channel {
            Channel::Response => self.responses.is_empty(),
            Channel::Event => self.events.is_empty(),
        };
        let sent =
            if queue_is_empty { self.put(channel, &[&message]) } else { Err(RingError::Full) };
        match sent {
            Ok(()) => self.sent(channel, stream),
            Err(RingError::Full) => {
                self.stats.send_retries += 1;
                let message = message.into_owned();
                match channel {
                    Channel::Response => self.responses.push_back(message),
                    Channel::Event => {
                        let size = message.len() + QUEUED_OVERHEAD;
                        if self.queued_bytes + size > self.queued_bytes_max {
                            return Err(RingError::Full);
                        }
                        self.queued_bytes += size;
                        self.events.push_back(message);
                    }
                }
                Ok(())
            }
            Err(error) => Err(error),
        }
    }

    /// Sends as many queued messages as fit. Returns the bytes sent on the busier channel.
    pub(crate) fn flush(&mut self, stream: &OwnedFd) -> Result<usize, RingError> {
        let mut most = 0;
        // Wake the client once for the whole batch.
        self.defers_wakeups = true;
        for channel in [Channel::Response, Channel::Event] {
            let mut sent = 0;
            loop {
                let queue = match channel {
                    Channel::Response => &mut self.responses,
                    Channel::Event => &mut self.events,
                };
                let Some(message) = queue.pop_front() else { break };
                let put = self.put(channel, &[&message]);
                if put != Err(RingError::Full) {
                    sent += message.len() + QUEUED_OVERHEAD;
                }
                match put {
                    Ok(()) => self.sent(channel, stream)?,
                    Err(RingError::Full) => {
                        match channel {
                            Channel::Response => self.responses.push_front(message),
                            Channel::Event => self.events.push_front(message),
                        }
                        break;
                    }
                    // The kernel rejects a datagram of this size, so retrying is pointless.
                    Err(RingError::TooBig) => base::log!(
                        base::log::Priority::Error, sub: "QB",
                        "dropped a message of {} bytes to a client, too big for the socket \
                         transport ({}); remove `qb_ipc_type: socket` from corosync.conf or \
                         PCMK_ipc_type=socket from Pacemaker's environment, and restart the daemon",
                        message.len(), self.dir.description()
                    ),
                    Err(error) => return Err(error),
                }
            }
            if channel == Channel::Event {
                self.queued_bytes -= sent;
            }
            most = most.max(sent);
        }
        if self.events.is_empty() && self.events.capacity() > QUEUE_CAPACITY_KEPT {
            self.events.shrink_to(QUEUE_CAPACITY_KEPT);
        }
        self.defers_wakeups = false;
        self.send_wakeups(stream)?;
        Ok(most)
    }

    /// Writes a message to the transport, bypassing the queue.
    fn put(&mut self, channel: Channel, parts: &[&[u8]]) -> Result<(), RingError> {
        match (&mut self.channels, channel) {
            (Channels::Shm { response, .. }, Channel::Response) => response.write(parts),
            (Channels::Shm { event, .. }, Channel::Event) => event.write(parts),
            (Channels::Socket(datagrams), Channel::Response) => datagrams.send_response(parts),
            (Channels::Socket(datagrams), Channel::Event) => datagrams.send_event(parts),
        }
    }

    /// Counts a message that was written, and wakes the client for an event unless that is
    /// deferred.
    fn sent(&mut self, channel: Channel, stream: &OwnedFd) -> Result<(), RingError> {
        match channel {
            Channel::Response => self.stats.responses += 1,
            Channel::Event => {
                self.stats.events += 1;
                if matches!(self.channels, Channels::Shm { .. }) {
                    self.pending_wakeups += 1;
                    if !self.defers_wakeups || self.pending_wakeups >= WAKE_AFTER {
                        self.send_wakeups(stream)?;
                    }
                }
            }
        }
        Ok(())
    }

    /// Sends as many pending wakeup bytes as the socket accepts. Each event gets exactly one.
    pub(crate) fn send_wakeups(&mut self, stream: &OwnedFd) -> Result<(), RingError> {
        const BYTES: [u8; 256] = [0; 256];
        while self.pending_wakeups > 0 {
            let count =
                usize::try_from(self.pending_wakeups).unwrap_or(BYTES.len()).min(BYTES.len());
            let flags = SendFlags::NOSIGNAL | SendFlags::DONTWAIT;
            match rustix::net::send(stream.as_fd(), &BYTES[..count], flags) {
                Ok(sent) => self.pending_wakeups -= sent as u64,
                Err(Errno::AGAIN | Errno::NOBUFS) => break,
                Err(Errno::INTR) => {}
                Err(_) => return Err(RingError::Corrupt),
            }
        }
        Ok(())
    }
}

impl Drop for Open {
    fn drop(&mut self) {
        // Clients check the reference count to detect that the server has detached.
        if let Channels::Shm { request, response, event } = &self.channels {
            for ring in [request, response, event] {
                ring.ref_count().store(0, Ordering::Release);
            }
        }
    }
}
