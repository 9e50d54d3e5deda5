//! The knet transport: one UDP socket for each link of a [`knet::Knet`]. SCTP links are in
//! [`sctp`](super::sctp).
//!
//! Each Totem packet is one knet message. The token's destination is also written into the Totem
//! header, where receivers check it. Outgoing UDP packets, including pings, are queued per socket
//! so that one system call sends many. MTU probes bypass the queue.
//!
//! Frames of the nozzle device bypass the ring on a separate channel, with the same redundancy and
//! encryption.
//!
//! Source: `spec/knet.md` §8, §9.

use super::ethernet::destination;
use super::outbox::Outbox;
use super::sctp::{Receiver, Sctp};
use super::sockets::{set_dscp, socket_addr, udp_socket_with};
use super::sys::RecvBatch;
use super::sys_errors::{self, Report};
use super::{Link, Route};
use base::{NodeId, Time};
use knet::{Carrier, Config, Crypto, Knet as Core, LinkConfig, Message, Output, Packet, Slot, To};
use qb::mainloop::now;
use socket2::{SockAddr, Socket};
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::ops::Range;
use std::os::fd::{AsFd, AsRawFd, RawFd};
use totem::Bytes;

/// The destination field, which ends the Totem header.
const TARGET: Range<usize> = 9..13;
/// The socket buffer size that upstream requests.
const SOCKET_BUFFER: usize = 8_388_608;
/// The knet channel of Totem's packets.
const RING: i8 = 0;
/// The knet channel of the nozzle device's frames.
const FRAMES: i8 = 1;
/// Maximum number of batches that one `recv_batch` call reads while they contain only pings or
/// fragments, and no complete message.
const FILLS_MAX: usize = 16;

/// A local link and its peers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct KnetLink {
    pub number: u8,
    /// The address to send from and to listen at.
    pub local: SocketAddr,
    pub carrier: Carrier,
    /// The DSCP value; `None` keeps the system default.
    pub dscp: Option<u8>,
    /// By node id.
    pub peers: BTreeMap<u16, LinkConfig>,
}

#[derive(Debug)]
struct LinkSocket {
    number: u8,
    local: SocketAddr,
    socket: Socket,
    outbox: Outbox<Packet>,
}

/// The messages from the last batch.
#[derive(Debug, Default)]
struct Inbox {
    /// The bytes of all messages, concatenated.
    arena: Vec<u8>,
    /// The range in `arena` and the sender of each Totem packet.
    messages: Vec<(Range<usize>, IpAddr)>,
    /// The ranges of nozzle frames in `arena`.
    frames: Vec<Range<usize>>,
}

#[derive(Debug)]
pub struct Knet {
    /// The knet protocol, without I/O.
    core: Core,
    /// The links over UDP.
    links: Vec<LinkSocket>,
    /// The links over SCTP, when there are any.
    sctp: Option<Sctp>,
    /// The slot of the most recently loaded crypto configuration.
    slot: Slot,
    batch: RecvBatch,
    inbox: Inbox,
    /// Unhandled entries of the sockets' error queues, each with its link number.
    reports: Vec<(u8, Report)>,
    /// A reused buffer in which a token gets its destination.
    scratch: Vec<u8>,
    /// The last read emptied all sockets.
    is_drained: bool,
    /// Descriptors not yet registered with the event loop.
    opened: Vec<RawFd>,
    /// Packets that SCTP failed to send since the last flush.
    refused: usize,
    link_changes: Vec<(u16, u8, bool)>,
}

impl Knet {
    /// Opens the links' sockets.
    ///
    /// # Errors
    /// A socket cannot be opened. A local address that does not exist yet is not an error.
    pub fn new(config: Config, links: &[KnetLink], crypto: Option<Crypto>) -> io::Result<Knet> {
        let now = now();
        let mut core = Core::new(config);
        let is_encrypted = crypto.is_some();
        core.set_crypto(now, Slot::One, crypto);
        core.use_crypto(now, Some(Slot::One));
        core.allow_clear(!is_encrypted);
        core.add_loopback(now);
        let mut knet = Knet {
            core,
            links: Vec::new(),
            sctp: None,
            slot: Slot::One,
            batch: RecvBatch::new(),
            inbox: Inbox::default(),
            reports: Vec::new(),
            scratch: Vec::new(),
            is_drained: false,
            opened: Vec::new(),
            refused: 0,
            link_changes: Vec::new(),
        };
        knet.set_links(links)?;
        Ok(knet)
    }

    pub fn core(&self) -> &Core {
        &self.core
    }

    /// Call [`apply_outputs`](Self::apply_outputs) after changing settings through this.
    pub fn core_mut(&mut self) -> &mut Core {
        &mut self.core
    }

    /// Handles the core's pending outputs and sends all queued packets.
    pub fn apply_outputs(&mut self) {
        self.drain();
        self.flush();
    }

    /// Opens, closes and updates links to match `links`.
    ///
    /// # Errors
    /// A socket cannot be opened. The other links are still configured.
    pub fn set_links(&mut self, links: &[KnetLink]) -> io::Result<()> {
        let now = now();
        let mut result = Ok(());
        let wanted: BTreeSet<(u16, u8)> = links
            .iter()
            .flat_map(|link| link.peers.keys().map(|host| (*host, link.number)))
            .collect();
        let me = self.core.me();
        let present: Vec<(u16, u8)> =
            self.core.links().map(|(host, number, _)| (host, number)).collect();
        for (host, number) in present {
            if host != me && !wanted.contains(&(host, number)) {
                self.core.remove_link(now, host, number);
            }
        }
        let is_wanted = |number: u8, local: SocketAddr, carrier: Carrier| {
            let is_match = |link: &KnetLink| {
                (link.number, link.local, link.carrier) == (number, local, carrier)
            };
            links.iter().any(is_match)
        };
        self.links.retain(|open| is_wanted(open.number, open.local, Carrier::Udp));
        if let Some(sctp) = &mut self.sctp {
            sctp.retain(|number, local| is_wanted(number, local, Carrier::Sctp));
        }
        if !links.iter().any(|link| link.carrier == Carrier::Sctp) {
            self.sctp = None;
        }
        for link in links {
            // Logged on every reload, even for unchanged links.
            base::info!(sub: "TOTEM", "Configuring link {}", link.number);
            if let Err(error) = self.open_link(now, link) {
                result = Err(error);
                continue;
            }
            base::info!(
                sub: "TOTEM",
                "Configured link number {}: local addr: {}, port={}",
                link.number, link.local.ip(), link.local.port()
            );
            for (host, config) in &link.peers {
                match self.core.link(*host, link.number) {
                    Some(status) if status.remote == Some(config.remote) => {
                        self.core.set_heartbeat(now, *host, link.number, config.heartbeat);
                        self.core.set_priority(*host, link.number, config.priority);
                    }
                    _ => self.core.add_link(now, *host, link.number, config),
                }
            }
        }
        self.apply_outputs();
        result
    }

    fn open_link(&mut self, now: Time, link: &KnetLink) -> io::Result<()> {
        let (number, local) = (link.number, link.local);
        match link.carrier {
            Carrier::Udp => {
                if !self.links.iter().any(|open| open.number == number) {
                    let socket = open(local, link.dscp)?;
                    self.opened.push(socket.as_raw_fd());
                    let outbox = Outbox::default();
                    self.links.push(LinkSocket { number, local, socket, outbox });
                }
            }
            Carrier::Sctp => {
                let sctp = match &mut self.sctp {
                    Some(sctp) => sctp,
                    none => {
                        let sctp = none.insert(Sctp::new()?);
                        self.opened.push(sctp.fd());
                        sctp
                    }
                };
                if !sctp.links().any(|(open, _)| open == number) {
                    sctp.open(number, local)?;
                }
                let remote = |(host, config): (&u16, &LinkConfig)| (*host, config.remote);
                sctp.set_peers(now, number, &link.peers.iter().map(remote).collect());
            }
        }
        Ok(())
    }

    /// Returns the descriptors opened since the last call, which the caller must poll.
    pub fn take_opened(&mut self) -> Vec<RawFd> {
        std::mem::take(&mut self.opened)
    }

    /// The links that went up or down since the last call: host, link, and whether it is up.
    pub fn take_link_changes(&mut self) -> Vec<(u16, u8, bool)> {
        std::mem::take(&mut self.link_changes)
    }

    /// Loads the next crypto configuration, for receiving only. Returns its slot, 1 or 2.
    pub fn prepare_crypto(&mut self, crypto: Option<Crypto>) -> u8 {
        self.slot = self.slot.other();
        if crypto.is_none() {
            self.core.allow_clear(true);
        }
        self.core.set_crypto(now(), self.slot, crypto);
        self.apply_outputs();
        match self.slot {
            Slot::One => 1,
            Slot::Two => 2,
        }
    }

    /// Starts sending with the most recently loaded crypto configuration.
    pub fn activate_crypto(&mut self) {
        self.core.use_crypto(now(), Some(self.slot));
        self.apply_outputs();
    }

    /// Drops the previous crypto configuration.
    pub fn clean_up_crypto(&mut self, is_encrypted: bool) {
        self.core.set_crypto(now(), self.slot.other(), None);
        if is_encrypted {
            self.core.allow_clear(false);
        }
        self.apply_outputs();
    }

    pub(super) fn send_mcast(&mut self, packet: &Bytes) {
        // Totem has already set the destination field to 0 (all nodes).
        self.core.send(now(), To::All, RING, packet);
        self.drain();
    }

    pub(super) fn send_token(&mut self, to: NodeId, packet: &Bytes) {
        let Ok(host) = u16::try_from(to.0) else { return };
        self.scratch.clear();
        self.scratch.extend_from_slice(packet);
        if let Some(target) = self.scratch.get_mut(TARGET) {
            target.copy_from_slice(&to.0.to_ne_bytes());
        }
        self.core.send(now(), To::Host(host), RING, &self.scratch);
        self.drain();
    }

    /// Queues a frame from the nozzle device.
    pub fn send_frame(&mut self, frame: &[u8]) {
        let Some(to) = destination(frame) else { return };
        self.core.send(now(), to, FRAMES, frame);
        self.drain();
    }

    /// Frames for the nozzle device in the last batch.
    pub fn frames(&self) -> impl Iterator<Item = &[u8]> {
        self.inbox.frames.iter().filter_map(|range| self.inbox.arena.get(range.clone()))
    }

    /// Handles the core's pending outputs: queues packets, sends MTU probes and logs events.
    fn drain(&mut self) {
        while let Some(output) = self.core.poll_output() {
            match output {
                Output::Transmit { host, link, to, packet } => {
                    if let Some(open) = self.links.iter_mut().find(|open| open.number == link) {
                        open.outbox.push(to.into(), packet);
                    } else if let Some(sctp) = &mut self.sctp
                        && sctp.send(now(), link, host, packet.as_ref()).is_err()
                    {
                        self.refused += 1;
                        self.core.handle_send_error(link, to);
                    }
                }
                Output::Probe { host, link, to, packet } => self.probe(host, link, to, &packet),
                // The ring loops its own packets back itself.
                Output::Own { .. } => {}
                Output::Event(event) => {
                    if let knet::Event::LinkDown { host, link } = event
                        && let Some(sctp) = &mut self.sctp
                    {
                        sctp.reconnect(now(), link, host);
                    }
                    if let knet::Event::LinkUp { host, link }
                    | knet::Event::LinkDown { host, link } = event
                    {
                        self.link_changes.push((
                            host,
                            link,
                            matches!(event, knet::Event::LinkUp { .. }),
                        ));
                    }
                    if let knet::Event::Reachable { .. } = event {
                        base::debug!(sub: "TOTEM", "{event}");
                    } else {
                        base::log!(event.priority(), sub: "KNET", "{}: {event}", event.part());
                    }
                }
            }
        }
    }

    /// Sends an MTU probe at once, bypassing the queue, and informs the core if the kernel rejects
    /// it.
    fn probe(&mut self, host: u16, link: u8, to: SocketAddr, packet: &Packet) {
        if let Some(sctp) = &mut self.sctp
            && let Err(error) = sctp.send(now(), link, host, packet.as_ref())
            && error.raw_os_error() == Some(libc::EMSGSIZE)
        {
            self.core.handle_refused(now(), host, link, None);
            return;
        }
        let Some(open) = self.links.iter_mut().find(|open| open.number == link) else { return };
        for _ in 0..3 {
            match open.socket.send_to(packet.as_ref(), &to.into()) {
                Ok(_) => return,
                Err(error) => {
                    let mut mtu = None;
                    while let Some(report) = sys_errors::next_report(open.socket.as_fd()) {
                        if report.errno == libc::EMSGSIZE && report.mtu > 0 {
                            mtu = Some(report.mtu);
                        } else {
                            self.reports.push((link, report));
                        }
                    }
                    match error.raw_os_error() {
                        Some(libc::EMSGSIZE | libc::EPERM) => {
                            self.core.handle_refused(now(), host, link, mtu);
                            return;
                        }
                        // The error belongs to an earlier datagram: retry.
                        Some(libc::ECONNREFUSED | libc::EHOSTUNREACH | libc::ENETUNREACH) => {}
                        _ => return,
                    }
                }
            }
        }
    }

    pub(super) fn flush(&mut self) -> usize {
        let mut failures = std::mem::take(&mut self.refused);
        for open in &mut self.links {
            let (socket, number, reports) = (&open.socket, open.number, &mut self.reports);
            if !open.outbox.is_empty() {
                failures += open.outbox.flush_with(socket, &mut || {
                    let before = reports.len();
                    collect_reports(socket, number, reports);
                    reports[before..].iter().any(|(_, report)| report.errno != libc::EMSGSIZE)
                });
                for to in open.outbox.lost().iter().filter_map(SockAddr::as_socket) {
                    self.core.handle_send_error(number, to);
                }
            }
        }
        let lost = self.sctp.as_mut().map(Sctp::take_lost).unwrap_or_default();
        if !lost.is_empty() {
            lost.into_iter().for_each(|to| self.core.handle_unreachable(now(), to));
            self.drain();
        }
        self.handle_reports();
        failures
    }

    /// Handles the errors that the kernel reported for earlier datagrams.
    fn handle_reports(&mut self) {
        if self.reports.is_empty() {
            return;
        }
        let now = now();
        for (link, report) in std::mem::take(&mut self.reports) {
            let Some(to) = report.to else { continue };
            match report.errno {
                libc::EMSGSIZE => {
                    if let Some(host) = self.core.host_at(link, to) {
                        self.core.handle_too_big(now, host, link);
                    }
                }
                libc::ECONNREFUSED
                | libc::ECONNABORTED
                | libc::ENONET
                | libc::ENETUNREACH
                | libc::EHOSTUNREACH
                | libc::EHOSTDOWN
                | libc::ENETDOWN => self.core.handle_unreachable(now, to),
                _ => {}
            }
        }
        self.drain();
    }

    pub(super) fn is_flushed(&self) -> bool {
        self.links.iter().all(|open| open.outbox.is_empty())
    }

    pub(super) fn recv_batch(&mut self) -> usize {
        self.inbox.clear();
        for round in 0..FILLS_MAX {
            let mut any = false;
            self.is_drained = true;
            for open in &self.links {
                let count = self.batch.fill(open.socket.as_fd());
                any |= count > 0;
                self.is_drained &= !self.batch.is_full() && !self.batch.is_failed();
                if self.batch.is_failed() || (count == 0 && round == 0) {
                    // A socket stays ready until its error queue is read. A send may already have
                    // consumed the pending error code, so also check the queue when there is
                    // nothing to receive.
                    any |= collect_reports(&open.socket, open.number, &mut self.reports) > 0;
                }
                let at = now();
                for index in 0..count {
                    let Some((datagram, from)) = self.batch.get(index) else { continue };
                    self.inbox.take(&mut self.core, at, from, datagram);
                }
            }
            any |= self.receive_sctp();
            self.drain();
            if !any || !self.inbox.is_empty() {
                break;
            }
        }
        self.flush();
        self.inbox.messages.len()
    }

    fn receive_sctp(&mut self) -> bool {
        let Some(sctp) = &mut self.sctp else { return false };
        let now = now();
        let any = sctp
            .receive(now, &mut SctpReceiver { core: &mut self.core, inbox: &mut self.inbox, now });
        self.is_drained &= sctp.is_drained();
        any
    }

    pub(super) fn is_drained(&self) -> bool {
        self.is_drained
    }

    pub(super) fn packet(&self, index: usize) -> (&[u8], IpAddr) {
        let Inbox { arena, messages, .. } = &self.inbox;
        let found = messages.get(index);
        match found.and_then(|(range, from)| Some((arena.get(range.clone())?, *from))) {
            Some(found) => found,
            None => (&[], IpAddr::from([0, 0, 0, 0])),
        }
    }

    pub(super) fn fds(&self) -> Vec<RawFd> {
        let sctp = self.sctp.iter().map(Sctp::fd);
        self.links.iter().map(|open| open.socket.as_raw_fd()).chain(sctp).collect()
    }

    pub(super) fn routes(&self, node: NodeId) -> Vec<Route> {
        let udp = self.links.iter().map(|open| (Carrier::Udp, (open.number, open.local)));
        let sctp = self.sctp.iter().flat_map(Sctp::links).map(|link| (Carrier::Sctp, link));
        let route = |(carrier, (number, from))| {
            let to = self.core.link(node.0.try_into().ok()?, number)?.remote?;
            Some(Route { carrier, from, to })
        };
        udp.chain(sctp).filter_map(route).collect()
    }

    pub(super) fn link(&self) -> Link {
        let udp = self.links.iter().map(|open| (open.number, open.local));
        match udp.chain(self.sctp.iter().flat_map(Sctp::links)).min() {
            Some((_, local)) => Link::Up(local.ip()),
            None => Link::Down,
        }
    }

    pub(super) fn next_deadline(&self) -> Option<Time> {
        let sctp = self.sctp.as_ref().and_then(Sctp::next_deadline);
        self.core.next_deadline().into_iter().chain(sctp).min()
    }

    pub(super) fn handle_timeout(&mut self, now: Time) {
        if let Some(sctp) = &mut self.sctp {
            sctp.handle_timeout(now);
        }
        self.core.handle_timeout(now);
        self.apply_outputs();
    }
}

impl Inbox {
    fn clear(&mut self) {
        self.arena.clear();
        self.messages.clear();
        self.frames.clear();
    }

    fn is_empty(&self) -> bool {
        self.messages.is_empty() && self.frames.is_empty()
    }

    /// Hands a packet to the core, and keeps the message that is now complete.
    fn take(&mut self, core: &mut Core, now: Time, from: IpAddr, packet: &[u8]) {
        let me = core.me();
        // The report of a dead engine is not a knet packet. The daemon verifies it.
        let (channel, data) = if health::death::subject(packet).is_some() {
            (RING, packet)
        } else {
            match core.handle_packet(now, from, packet) {
                Some(message) if is_for(&message, me) => (message.channel, message.data),
                _ => return,
            }
        };
        let start = self.arena.len();
        self.arena.extend_from_slice(data);
        let place = start..self.arena.len();
        match channel {
            FRAMES => self.frames.push(place),
            _ => self.messages.push((place, from)),
        }
    }
}

/// Passes packets from SCTP associations to the core.
struct SctpReceiver<'a> {
    core: &'a mut Core,
    inbox: &'a mut Inbox,
    now: Time,
}

impl Receiver for SctpReceiver<'_> {
    fn admits(&mut self, link: u8, from: IpAddr) -> bool {
        self.core.admits(self.now, link, from)
    }

    fn take(&mut self, from: IpAddr, packet: &[u8]) {
        self.inbox.take(self.core, self.now, from, packet);
    }
}

/// Whether a message is a broadcast or is addressed to this node.
pub fn is_for(message: &Message<'_>, me: u16) -> bool {
    match message.channel {
        RING => {}
        FRAMES => {
            let to = destination(message.data);
            return to.is_some_and(|to| to == To::All || to == To::Host(me));
        }
        _ => return false,
    }
    let Ok(header) = totem::wire::Header::decode(message.data) else {
        // Pass it on so that the ring logs the error.
        return true;
    };
    header.target == 0 || header.target == u32::from(me)
}

/// Moves the entries of a socket's error queue to `reports`. Returns how many there were.
fn collect_reports(socket: &Socket, number: u8, reports: &mut Vec<(u8, Report)>) -> usize {
    let before = reports.len();
    // Bounded: a long error queue holds mostly duplicates.
    for _ in 0..64 {
        match sys_errors::next_report(socket.as_fd()) {
            Some(report) => reports.push((number, report)),
            None => break,
        }
    }
    reports.len() - before
}

fn open(local: SocketAddr, dscp: Option<u8>) -> io::Result<Socket> {
    let prepare = |socket: &Socket| {
        sys_errors::prepare(socket.as_fd(), local.is_ipv6())?;
        set_dscp(socket, local.is_ipv6(), dscp)
    };
    udp_socket_with(&socket_addr(local.ip(), local.port(), 0), false, SOCKET_BUFFER, prepare)
}

#[cfg(test)]
#[path = "knet_tests.rs"]
mod tests;
