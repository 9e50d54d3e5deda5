//! Links over SCTP (`knet_transport: sctp`), where the kernel does fragmentation and
//! retransmission.
//!
//! For each link, a node listens at its own address and port, and opens one association to each
//! peer. It sends on the associations that it opened and receives on those that it accepted, so
//! each pair of nodes has two. Each knet packet is one SCTP message.
//!
//! The sockets are in a nested epoll instance, so the daemon's loop sees one stable descriptor.
//! Nothing blocks: packets are dropped if there is no association or the buffer is full, and the
//! ring retransmits them.
//!
//! Source: `spec/knet.md` §8.5; RFC 6458; traces and packet captures of Debian's engine.

use super::MAX_DATAGRAM;
use super::sys_sctp;
use base::Time;
use rustix::event::epoll::{self, CreateFlags, EventData, EventFlags};
use rustix::net::{RecvAncillaryBuffer, RecvFlags, ReturnFlags};
use socket2::{SockAddr, Socket};
use std::collections::BTreeMap;
use std::io::{self, ErrorKind, IoSliceMut};
use std::net::{IpAddr, SocketAddr};
use std::os::fd::{AsRawFd, OwnedFd, RawFd};
use std::time::Duration;

/// The reconnect interval, as upstream.
const RETRY: Duration = Duration::from_secs(1);
/// The connect timeout. The kernel's own back-off would be slow to notice that the network is back.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// Maximum sockets served, and associations accepted, per loop iteration.
const SOCKETS_MAX: usize = 32;
/// Maximum messages read per association and iteration.
const MESSAGES_MAX: usize = 8;
/// Maximum associations per peer address: the current one and a stale one.
const PER_PEER_MAX: usize = 2;
/// Maximum associations from unlisted addresses, if those are allowed.
const UNLISTED_MAX: usize = 32;

/// Filters incoming associations and consumes their packets.
pub(super) trait Receiver {
    /// Whether a link accepts packets from an address. Logs a rejection.
    fn admits(&mut self, link: u8, from: IpAddr) -> bool;
    fn take(&mut self, from: IpAddr, packet: &[u8]);
}

/// All links over SCTP.
#[derive(Debug)]
pub(super) struct Sctp {
    epoll_fd: OwnedFd,
    links: Vec<SctpLink>,
    /// The last epoll key. Keys are never reused, so a stale event matches no socket.
    last_key: u64,
    buffer: Vec<u8>,
    /// Peers whose association has closed since the last `take_lost`.
    lost: Vec<SocketAddr>,
    is_drained: bool,
}

#[derive(Debug)]
struct SctpLink {
    number: u8,
    local: SocketAddr,
    key: u64,
    listener: Socket,
    /// The associations to send on, by host.
    outgoing: BTreeMap<u16, Outgoing>,
    /// The associations to receive on, oldest first.
    incoming: Vec<Incoming>,
}

/// The outgoing association to a peer.
#[derive(Debug)]
struct Outgoing {
    to: SocketAddr,
    state: State,
    /// The connection failure has been logged.
    is_logged: bool,
}

#[derive(Debug)]
enum State {
    Idle { retry_at: Time },
    Connecting { key: u64, socket: Socket, until: Time },
    Open { key: u64, socket: Socket },
}

/// An association that was accepted.
#[derive(Debug)]
struct Incoming {
    key: u64,
    socket: Socket,
    from: IpAddr,
    /// The start of a partially received message.
    part: Vec<u8>,
}

enum ReadResult {
    Empty,
    /// The read limit was reached; more messages may be pending.
    More,
    /// The association has closed or failed.
    Ended,
}

impl Sctp {
    pub(super) fn new() -> io::Result<Sctp> {
        Ok(Sctp {
            epoll_fd: epoll::create(CreateFlags::CLOEXEC)?,
            links: Vec::new(),
            last_key: 0,
            buffer: vec![0; MAX_DATAGRAM],
            lost: Vec::new(),
            is_drained: true,
        })
    }

    /// The epoll descriptor. It is readable when any of the sockets is ready.
    pub(super) fn fd(&self) -> RawFd {
        self.epoll_fd.as_raw_fd()
    }

    /// The number and local address of each link.
    pub(super) fn links(&self) -> impl Iterator<Item = (u8, SocketAddr)> + '_ {
        self.links.iter().map(|link| (link.number, link.local))
    }

    /// Closes the links for which `keep` returns false.
    pub(super) fn retain(&mut self, keep: impl Fn(u8, SocketAddr) -> bool) {
        self.links.retain(|link| keep(link.number, link.local));
    }

    /// Listens on a link. Its address need not exist yet.
    pub(super) fn open(&mut self, number: u8, local: SocketAddr) -> io::Result<()> {
        let listener = sys_sctp::socket(local)?;
        // Associations of a previous engine process may still hold the port.
        listener.set_reuse_address(true)?;
        listener.bind(&local.into())?;
        listener.listen(SOCKETS_MAX as i32)?;
        let key = self.register(&listener, EventFlags::IN)?;
        let (outgoing, incoming) = (BTreeMap::new(), Vec::new());
        self.links.push(SctpLink { number, local, key, listener, outgoing, incoming });
        Ok(())
    }

    /// Sets a link's peers. Closes associations to removed peers and connects to new ones
    /// immediately.
    pub(super) fn set_peers(&mut self, now: Time, number: u8, peers: &BTreeMap<u16, SocketAddr>) {
        let Some(link) = self.links.iter_mut().find(|link| link.number == number) else { return };
        let is_wanted = |ip: IpAddr| peers.values().any(|to| to.ip() == ip);
        let gone = |peer: &&Outgoing| !is_wanted(peer.to.ip());
        let gone: Vec<IpAddr> =
            link.outgoing.values().filter(gone).map(|peer| peer.to.ip()).collect();
        link.outgoing.retain(|host, peer| peers.get(host) == Some(&peer.to));
        link.incoming.retain(|incoming| !gone.contains(&incoming.from));
        for (host, to) in peers {
            let state = State::Idle { retry_at: now };
            let peer = Outgoing { to: *to, state, is_logged: false };
            link.outgoing.entry(*host).or_insert(peer);
        }
        self.handle_timeout(now);
    }

    /// Registers a socket with epoll and returns its key.
    fn register(&mut self, socket: &Socket, flags: EventFlags) -> io::Result<u64> {
        self.last_key += 1;
        epoll::add(&self.epoll_fd, socket, EventData::new_u64(self.last_key), flags)?;
        Ok(self.last_key)
    }

    /// Sends a packet to a peer. Without an association it is silently dropped; the link is down
    /// then, so it can only be a ping.
    ///
    /// # Errors
    /// The kernel rejected the packet.
    pub(super) fn send(&mut self, now: Time, link: u8, host: u16, packet: &[u8]) -> io::Result<()> {
        let Some(peer) = self.outgoing_mut(link, host) else { return Ok(()) };
        let State::Open { socket, .. } = &peer.state else { return Ok(()) };
        match socket.send_with_flags(packet, libc::MSG_DONTWAIT | libc::MSG_NOSIGNAL) {
            Ok(_) => Ok(()),
            Err(error) => {
                let is_about_packet = matches!(
                    error.raw_os_error(),
                    Some(
                        libc::EAGAIN | libc::EINTR | libc::EMSGSIZE | libc::ENOBUFS | libc::ENOMEM
                    )
                );
                if !is_about_packet {
                    let to = peer.to;
                    peer.state = State::Idle { retry_at: now + RETRY };
                    self.lost.push(to);
                }
                Err(error)
            }
        }
    }

    fn outgoing_mut(&mut self, link: u8, host: u16) -> Option<&mut Outgoing> {
        self.links.iter_mut().find(|open| open.number == link)?.outgoing.get_mut(&host)
    }

    /// Reconnects after a link timed out. The kernel would otherwise keep retransmitting stale
    /// data.
    pub(super) fn reconnect(&mut self, now: Time, link: u8, host: u16) {
        if let Some(peer) = self.outgoing_mut(link, host)
            && let State::Open { socket, .. } = &peer.state
        {
            abort(socket);
            peer.state = State::Idle { retry_at: now };
        }
    }

    /// Returns the peers whose outgoing association has closed since the last call.
    pub(super) fn take_lost(&mut self) -> Vec<SocketAddr> {
        std::mem::take(&mut self.lost)
    }

    /// Whether the last read emptied all sockets.
    pub(super) fn is_drained(&self) -> bool {
        self.is_drained
    }

    /// Serves each ready socket once. Returns whether any packets arrived.
    pub(super) fn receive(&mut self, now: Time, to: &mut impl Receiver) -> bool {
        self.is_drained = true;
        let mut any = false;
        let mut events = Vec::with_capacity(SOCKETS_MAX);
        let at_once = rustix::event::Timespec { tv_sec: 0, tv_nsec: 0 };
        let spare = rustix::buffer::spare_capacity(&mut events);
        if epoll::wait(&self.epoll_fd, spare, Some(&at_once)).is_err() {
            return false;
        }
        self.is_drained &= events.len() < SOCKETS_MAX;
        for event in &events {
            let key = event.data.u64();
            for index in 0..self.links.len() {
                if self.links[index].key == key {
                    self.accept(index, to);
                    break;
                }
                let (link, buffer) = (&mut self.links[index], &mut self.buffer);
                if let Some(place) = link.incoming.iter().position(|incoming| incoming.key == key) {
                    let incoming = &mut link.incoming[place];
                    let read_result = incoming.read(buffer, |from, packet| {
                        any = true;
                        to.take(from, packet);
                    });
                    match read_result {
                        ReadResult::Empty => {}
                        ReadResult::More => self.is_drained = false,
                        ReadResult::Ended => drop(link.incoming.remove(place)),
                    }
                    break;
                }
                if let Some(peer) = link.outgoing.values_mut().find(|peer| peer.has_key(key)) {
                    if let Some(lost) = peer.handle_event(now, &self.epoll_fd, buffer) {
                        self.lost.push(lost);
                    }
                    break;
                }
            }
        }
        any
    }

    /// How many associations there are to receive on.
    #[cfg(test)]
    pub(super) fn incoming(&self) -> usize {
        self.links.iter().map(|link| link.incoming.len()).sum()
    }

    fn accept(&mut self, index: usize, to: &mut impl Receiver) {
        for _ in 0..SOCKETS_MAX {
            let link = &self.links[index];
            // No connection is pending, or descriptors have run out. The next call retries.
            let Ok((socket, from)) = link.listener.accept() else { return };
            let Some(from) = from.as_socket().map(|from| from.ip()) else { continue };
            if !to.admits(link.number, from) || socket.set_nonblocking(true).is_err() {
                abort(&socket);
                continue;
            }
            let Ok(key) = self.register(&socket, EventFlags::IN) else { continue };
            let link = &mut self.links[index];
            let is_peer = |ip: IpAddr| link.outgoing.values().any(|peer| peer.to.ip() == ip);
            let (same, limit): (Vec<usize>, usize) = if is_peer(from) {
                (indices_of(&link.incoming, |ip| ip == from), PER_PEER_MAX)
            } else {
                (indices_of(&link.incoming, |ip| !is_peer(ip)), UNLISTED_MAX)
            };
            // At the limit, the new association replaces the oldest.
            if same.len() >= limit {
                abort(&link.incoming.remove(same[0]).socket);
            }
            link.incoming.push(Incoming { key, socket, from, part: Vec::new() });
        }
        self.is_drained = false;
    }

    pub(super) fn next_deadline(&self) -> Option<Time> {
        let outgoing = self.links.iter().flat_map(|link| link.outgoing.values());
        outgoing
            .filter_map(|peer| match peer.state {
                State::Idle { retry_at: at } | State::Connecting { until: at, .. } => Some(at),
                State::Open { .. } => None,
            })
            .min()
    }

    /// Starts the connection attempts that are due.
    pub(super) fn handle_timeout(&mut self, now: Time) {
        for link in &mut self.links {
            for peer in link.outgoing.values_mut() {
                let is_due = match peer.state {
                    State::Idle { retry_at: at } | State::Connecting { until: at, .. } => at <= now,
                    State::Open { .. } => false,
                };
                if !is_due {
                    continue;
                }
                if let State::Connecting { .. } = peer.state {
                    // The usual cause is a firewall that allows only UDP and TCP.
                    peer.log_failure(&ErrorKind::TimedOut.into());
                }
                self.last_key += 1;
                let key = self.last_key;
                peer.state = match connect(&self.epoll_fd, key, link.local, peer.to) {
                    Ok(socket) => State::Connecting { key, socket, until: now + CONNECT_TIMEOUT },
                    // The local address does not exist yet, or the network is down.
                    Err(error) => {
                        peer.log_failure(&error);
                        State::Idle { retry_at: now + RETRY }
                    }
                };
            }
        }
    }
}

impl Outgoing {
    fn has_key(&self, wanted: u64) -> bool {
        match self.state {
            State::Idle { .. } => false,
            State::Connecting { key, .. } | State::Open { key, .. } => key == wanted,
        }
    }

    /// Logs a connection failure, once per outage.
    fn log_failure(&mut self, error: &io::Error) {
        if !std::mem::replace(&mut self.is_logged, true) {
            let (ip, port) = (self.to.ip(), self.to.port());
            base::info!(
                sub: "KNET",
                "sctp: SCTP connect to {ip} port {port} failed: {error}. Retrying every second"
            );
        }
    }

    /// Handles a socket event. Returns the peer's address if the association has closed.
    fn handle_event(
        &mut self,
        now: Time,
        epoll_fd: &OwnedFd,
        buffer: &mut [u8],
    ) -> Option<SocketAddr> {
        let idle = State::Idle { retry_at: now + RETRY };
        match std::mem::replace(&mut self.state, idle) {
            State::Idle { .. } => None,
            State::Connecting { key, socket, .. } => {
                let event_data = EventData::new_u64(key);
                let result = match socket.take_error() {
                    Ok(Some(error)) | Err(error) => Err(error),
                    Ok(None) => epoll::modify(epoll_fd, &socket, event_data, EventFlags::IN)
                        .map_err(io::Error::from),
                };
                match result {
                    Ok(()) => {
                        base::debug!(sub: "KNET", "sctp: Connected to {}", self.to);
                        self.is_logged = false;
                        self.state = State::Open { key, socket };
                    }
                    Err(error) => self.log_failure(&error),
                }
                None
            }
            State::Open { key, socket } => {
                // Peers send nothing in this direction. Read only to detect the close.
                match recv(&socket, buffer) {
                    Ok((1.., _)) => {}
                    Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                    _ => {
                        base::debug!(sub: "KNET", "sctp: Connection to {} ended", self.to);
                        return Some(self.to);
                    }
                }
                self.state = State::Open { key, socket };
                None
            }
        }
    }
}

impl Incoming {
    /// Reads up to `MESSAGES_MAX` packets.
    fn read(&mut self, buffer: &mut [u8], mut take: impl FnMut(IpAddr, &[u8])) -> ReadResult {
        for _ in 0..MESSAGES_MAX {
            match recv(&self.socket, buffer) {
                Ok((0, _)) => return ReadResult::Ended,
                Ok((len, is_whole)) => {
                    let bytes = &buffer[..len];
                    if self.part.len() + len > MAX_DATAGRAM {
                        // No valid knet packet is this long.
                        abort(&self.socket);
                        return ReadResult::Ended;
                    }
                    if is_whole && self.part.is_empty() {
                        take(self.from, bytes);
                        continue;
                    }
                    self.part.extend_from_slice(bytes);
                    if is_whole {
                        take(self.from, &std::mem::take(&mut self.part));
                    }
                }
                Err(error) if error.kind() == ErrorKind::WouldBlock => return ReadResult::Empty,
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(_) => return ReadResult::Ended,
            }
        }
        ReadResult::More
    }
}

/// The indices of the associations whose address matches.
fn indices_of(incoming: &[Incoming], is_match: impl Fn(IpAddr) -> bool) -> Vec<usize> {
    let each = incoming.iter().enumerate();
    each.filter(|(_, incoming)| is_match(incoming.from)).map(|(place, _)| place).collect()
}

/// Aborts an association and discards its unsent data.
fn abort(socket: &Socket) {
    // If this fails, the association is closed gracefully instead.
    let _ = socket.set_linger(Some(Duration::ZERO));
}

/// Begins to connect; the socket is writable when that is done.
fn connect(epoll_fd: &OwnedFd, key: u64, local: SocketAddr, to: SocketAddr) -> io::Result<Socket> {
    let socket = sys_sctp::socket(local)?;
    sys_sctp::send_as_datagrams(&socket)?;
    socket.bind(&SocketAddr::new(local.ip(), 0).into())?;
    match socket.connect(&SockAddr::from(to)) {
        Err(error) if error.raw_os_error() != Some(libc::EINPROGRESS) => return Err(error),
        _ => {}
    }
    epoll::add(epoll_fd, &socket, EventData::new_u64(key), EventFlags::OUT)?;
    Ok(socket)
}

/// Reads all or part of a message. Returns the length and whether the message is complete.
fn recv(socket: &Socket, buffer: &mut [u8]) -> io::Result<(usize, bool)> {
    let mut control = RecvAncillaryBuffer::default();
    let mut vectors = [IoSliceMut::new(buffer)];
    let got = rustix::net::recvmsg(socket, &mut vectors, &mut control, RecvFlags::DONTWAIT)?;
    Ok((got.bytes, got.flags.contains(ReturnFlags::EOR)))
}
