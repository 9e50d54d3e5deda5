//! A connection to the daemon that can send any request of the protocol. The other modules and the
//! C libraries are built on it. A *notice* is an asynchronous notification, which the daemon keeps
//! until the client fetches it.

use std::collections::BTreeMap;
use std::io::{BufReader, ErrorKind, IoSliceMut, Read};
use std::mem::MaybeUninit;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use ais::ids::Nanos;
use ais::protocol::members::View;
use ais::protocol::{Command, Level, Notice, Outcome, Reply, Request, VERSION};
use ais::{Error, limits, wire};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::{Errno, retry_on_intr};
use rustix::net::{RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendFlags, Shutdown};

use crate::transport::{HEADER, frame_len, put_frame, socket_path};

/// Locks a mutex and ignores poisoning. Its data must stay valid if a thread panics.
pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A number for a handle, a lock or a call that this process has not used yet.
pub fn next_number() -> u64 {
    // Small numbers stay invalid, so that an uninitialized handle is unlikely to be valid.
    static NEXT: AtomicU64 = AtomicU64::new(0x5a00_0000_0001);
    NEXT.fetch_add(1, Ordering::Relaxed)
}

/// A duration in the protocol's unit. `None` is unlimited.
pub fn nanos(span: Option<Duration>) -> Nanos {
    span.and_then(|span| span.as_nanos().try_into().ok()).unwrap_or(Nanos::MAX)
}

/// Waits until a descriptor is readable. Returns false at the deadline.
pub fn wait_readable(fd: BorrowedFd<'_>, deadline: Option<Instant>) -> Result<bool, Error> {
    let ready = retry_on_intr(|| {
        let left = deadline.map(|at| at.saturating_duration_since(Instant::now()));
        let timeout = left.and_then(|left| Timespec::try_from(left).ok());
        poll(&mut [PollFd::new(&fd, PollFlags::IN)], timeout.as_ref())
    });
    ready.map(|count| count > 0).map_err(|_| Error::Library)
}

/// What [`Connection::is_fresh`] relies on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Evidence {
    /// The last membership. A node that is cut off notices that only after the token timeout.
    Local,
    /// A message that all members confirm. This waits while the ring is broken.
    Confirmed,
}

/// The replies that have arrived. One waiting thread at a time reads for all of them.
struct Inbox {
    /// `None` while a thread reads.
    reader: Option<BufReader<UnixStream>>,
    /// By call number.
    outcomes: BTreeMap<u64, Outcome>,
    is_broken: bool,
}

/// A connection on which several threads can have calls in progress.
pub struct Connection {
    socket: UnixStream,
    sending: Mutex<()>,
    inbox: Mutex<Inbox>,
    arrival: Condvar,
    /// Received from the daemon, which makes it readable while notices wait.
    notices: OwnedFd,
    level: OnceLock<Level>,
}

impl Connection {
    /// Connects to the daemon of this node.
    ///
    /// # Errors
    /// [`Error::Library`] if it is not running, [`Error::Access`] if this user may not use it, and
    /// [`Error::NoResources`] if it has too many clients.
    pub fn open() -> Result<Connection, Error> {
        let socket = UnixStream::connect(socket_path()).map_err(|error| match error.kind() {
            ErrorKind::PermissionDenied => Error::Access,
            _ => Error::Library,
        })?;
        let notices = receive_greeting(&socket)?;
        let reader = Some(BufReader::new(socket.try_clone().map_err(|_| Error::NoResources)?));
        let inbox = Mutex::new(Inbox { reader, outcomes: BTreeMap::new(), is_broken: false });
        let (sending, arrival, level) = Default::default();
        Ok(Connection { socket, sending, inbox, arrival, notices, level })
    }

    /// What the daemon supports. It is older than this library until it restarts after an update.
    fn level(&self) -> Result<Level, Error> {
        if let Some(level) = self.level.get() {
            return Ok(*level);
        }
        let level = match self.call(&Request::ask_level()) {
            Ok(Reply::Number(number)) => Level { number: number.try_into().unwrap_or(u8::MAX) },
            Ok(_) | Err(Error::NotExist) => Level::FIRST,
            Err(error) => return Err(error),
        };
        Ok(*self.level.get_or_init(|| level))
    }

    /// The members of this node's partition.
    pub fn view(&self) -> Result<View, Error> {
        match self.call(&Request::View)? {
            Reply::View { view, .. } => Ok(view),
            _ => Err(Error::Library),
        }
    }

    /// Whether the reads that follow reflect every change that was acknowledged before this call.
    pub fn is_fresh(&self, evidence: Evidence) -> Result<bool, Error> {
        match self.call(&Request::CheckFresh { asks_members: evidence == Evidence::Confirmed }) {
            Err(Error::Version) => Ok(self.view()?.is_quorate),
            Err(Error::TryAgain) => Ok(false),
            other => other.map(|_| true),
        }
    }

    /// Sends a request and waits for its outcome.
    ///
    /// # Errors
    /// [`Error::Version`] if the request needs a newer daemon, on this node or on another.
    pub fn call(&self, request: &Request) -> Outcome {
        let (call, mut frame) = (next_number(), Vec::with_capacity(128));
        put_frame(&mut frame, call, request);
        let len = frame.len() - HEADER;
        Error::TooBig.when(len > limits::FRAME_LEN)?;
        Error::TooBig.when(len > limits::REQUEST_LEN && self.level()? == Level::FIRST)?;
        Error::Version.when(request.level() > Level::FIRST && request.level() > self.level()?)?;
        self.send(&frame).map_err(|_| Error::Library)?;
        let mut inbox = lock(&self.inbox);
        loop {
            if let Some(outcome) = inbox.outcomes.remove(&call) {
                return outcome;
            }
            Error::Library.when(inbox.is_broken)?;
            let Some(mut reader) = inbox.reader.take() else {
                inbox = self.arrival.wait(inbox).unwrap_or_else(PoisonError::into_inner);
                continue;
            };
            drop(inbox);
            let reply = read_reply(&mut reader);
            inbox = lock(&self.inbox);
            (inbox.reader, inbox.is_broken) = (Some(reader), reply.is_none());
            inbox.outcomes.extend(reply);
            self.arrival.notify_all();
        }
    }

    /// Applies a command without a timeout. Use it only for commands that never wait for another
    /// client's lock, message or reply.
    pub fn change(&self, command: Command) -> Outcome {
        self.call(&Request::Change { command, timeout: Nanos::MAX })
    }

    fn send(&self, mut frame: &[u8]) -> Result<(), Errno> {
        let _sending = lock(&self.sending);
        while !frame.is_empty() {
            // Without `NOSIGNAL`, SIGPIPE would kill a C program once the daemon has ended.
            let sent =
                retry_on_intr(|| rustix::net::send(&self.socket, frame, SendFlags::NOSIGNAL))?;
            frame = &frame[sent..];
        }
        Ok(())
    }

    /// The next notice, with the number of those that still wait. It does not block.
    pub fn try_notice(&self) -> Result<Option<(Notice, u64)>, Error> {
        Ok(match self.call(&Request::NextNotice)? {
            Reply::Notice { notice, left } => Some((Arc::unwrap_or_clone(notice), left)),
            _ => None,
        })
    }

    /// Waits for the next notice. Returns `None` after the timeout.
    pub fn notice(&self, timeout: Option<Duration>) -> Result<Option<Notice>, Error> {
        let deadline = timeout.and_then(|timeout| Instant::now().checked_add(timeout));
        while wait_readable(self.fd(), deadline)? {
            // Another thread may have taken it.
            if let Some((notice, _)) = self.try_notice()? {
                return Ok(Some(notice));
            }
        }
        Ok(None)
    }

    /// Readable while notices wait, and once the connection has ended.
    pub fn fd(&self) -> BorrowedFd<'_> {
        self.notices.as_fd()
    }

    /// The socket for requests. The daemon keeps this client's locks until all copies of this
    /// descriptor are closed.
    pub fn socket(&self) -> BorrowedFd<'_> {
        self.socket.as_fd()
    }

    /// Ends the connection, and wakes all threads that wait on it.
    pub fn shut_down(&self) {
        for fd in [self.socket(), self.fd()] {
            // It fails only if the connection has ended already.
            let _ = rustix::net::shutdown(fd, Shutdown::Both);
        }
    }
}

/// Reads the daemon's first message (see [`crate::transport`]). Returns the descriptor that signals
/// notices.
fn receive_greeting(socket: &UnixStream) -> Result<OwnedFd, Error> {
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let (mut control, mut greeting) = (RecvAncillaryBuffer::new(&mut space), [0; 2]);
    let received = retry_on_intr(|| {
        let data = &mut [IoSliceMut::new(&mut greeting)];
        rustix::net::recvmsg(socket, data, &mut control, RecvFlags::CMSG_CLOEXEC)
    });
    Error::Library.when(!received.is_ok_and(|received| received.bytes == greeting.len()))?;
    Error::Version.when(greeting[0] != VERSION)?;
    let descriptor = control.drain().find_map(|message| match message {
        RecvAncillaryMessage::ScmRights(mut descriptors) => descriptors.next(),
        _ => None,
    });
    descriptor.ok_or(wire::decode(&greeting[1..]).unwrap_or(Error::NoResources))
}

fn read_reply(reader: &mut impl Read) -> Option<(u64, Outcome)> {
    let mut header = [0; HEADER];
    reader.read_exact(&mut header).ok()?;
    let mut frame = vec![0; frame_len(&header).filter(|len| *len <= limits::REPLY_LEN)?];
    reader.read_exact(&mut frame).ok()?;
    wire::decode(&frame)
}
