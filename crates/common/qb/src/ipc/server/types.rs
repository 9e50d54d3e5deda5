//! The types of the server's public interface.

use crate::ipc::address;
use std::path::PathBuf;

/// Identifies a connection. A server never reuses an id.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct ConnId(pub u64);

/// A peer's identity, as reported by the kernel.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Credentials {
    /// Process id.
    pub pid: u32,
    /// Effective user.
    pub uid: u32,
    /// Effective primary group.
    pub gid: u32,
}

/// The message transport. Clients support both.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Transport {
    /// Rings in shared memory: fast, and supports the full negotiated message size.
    Shm,
    /// Datagram sockets: no shared memory, messages up to the kernel's socket buffer limits.
    Socket,
}

impl Transport {
    /// The connection type in the handshake response.
    pub(crate) fn wire(self) -> i32 {
        match self {
            Transport::Shm => 1,
            Transport::Socket => 0,
        }
    }
}

/// The settings of a server.
#[derive(Clone, Debug)]
pub struct ServerConfig {
    /// The service name, which is also the socket name.
    pub name: String,
    /// The transport for all connections.
    pub transport: Transport,
    /// The lower bound on a connection's message size limit; 0 uses what the client requests.
    pub min_msg_size: u32,
    /// The upper bound on that limit. A connection uses up to three times as much in `/dev/shm`.
    pub max_msg_size: u32,
    /// The most bytes of events to queue for a slow client. Beyond that it is disconnected: memory
    /// must stay bounded, and a client cannot continue after losing an event.
    pub queued_bytes_max: usize,
    /// Listen on `<dir>/<name>` instead of the abstract name.
    pub socket_dir: Option<PathBuf>,
}

impl ServerConfig {
    /// Upstream's defaults: shared memory, abstract name unless this host forces file-system
    /// sockets, the client's message limit.
    pub fn new(name: &str) -> ServerConfig {
        ServerConfig {
            name: name.to_owned(),
            transport: Transport::Shm,
            min_msg_size: 0,
            max_msg_size: 64 << 20,
            queued_bytes_max: 64 << 20,
            socket_dir: address::forced_socket_dir(),
        }
    }
}

/// An event returned by [`Server::next`](super::Server::next).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "some names need no comment")]
pub enum ServerEvent {
    /// A client requests a connection. Call [`Server::accept`](super::Server::accept) or
    /// [`Server::reject`](super::Server::reject), now or later.
    Connect {
        conn: ConnId,
        /// The client's identity.
        credentials: Credentials,
    },
    /// A request is in the buffer. It has a complete header, whose `size` equals the buffer's
    /// length.
    Request { conn: ConnId },
    /// Either side closed an accepted connection. This is its last event.
    Disconnect { conn: ConnId },
}
