//! The sockets and event loop around [`Session`], for `--peers` and `--answer`. Listens on the
//! ring's port. While corosync holds that, it uses the fallback port, which is
//! [`FALLBACK_PORT_OFFSET`] higher.

use crate::checks::ring_addresses;
use crate::checks::{HEADERS_V4, HEADERS_V6};
use crate::facts::Facts;
use crate::gather;
use crate::packet::MAX_LENGTH;
use crate::session::{FALLBACK_PORT_OFFSET, Input, LocalNode, PeerResult, Session};
use crate::sys;
use base::{NodeId, Time};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use socket2::{Domain, Socket, Type};
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

/// Assumed if the interface's MTU is unknown.
const DEFAULT_MTU: u32 = 1500;

pub(crate) struct Probe {
    session: Session,
    sockets: Vec<UdpSocket>,
    /// Without a nodelist more peers may appear, so the probe never ends early.
    discover: bool,
    /// The port that was bound; 0 for an ephemeral port.
    pub(crate) port: u16,
    config: SocketConfig,
}

struct SocketConfig {
    /// The ring's port.
    port: u16,
    /// One entry per socket: true for IPv6, false for IPv4.
    families: Vec<bool>,
    group: Option<IpAddr>,
    /// The address and index of the ring's local interface.
    own: Option<(IpAddr, u32)>,
}

impl SocketConfig {
    fn open(&self, port: u16) -> io::Result<Vec<UdpSocket>> {
        self.families.iter().map(|v6| self.socket(*v6, port)).collect()
    }

    fn socket(&self, v6: bool, port: u16) -> io::Result<UdpSocket> {
        let any: IpAddr =
            if v6 { Ipv6Addr::UNSPECIFIED.into() } else { Ipv4Addr::UNSPECIFIED.into() };
        let socket = bind(any, port)?;
        // Send multicasts on the ring's interface. If the network drops them, that shows up as
        // missing replies.
        match (self.group, self.own) {
            (Some(IpAddr::V4(group)), Some((IpAddr::V4(ip), _))) if !v6 => {
                let joined = socket.join_multicast_v4(&group, &ip);
                let sent = socket2::SockRef::from(&socket).set_multicast_if_v4(&ip);
                joined.and(sent)?;
            }
            (Some(IpAddr::V6(group)), Some((IpAddr::V6(_), index))) if v6 => {
                let joined = socket.join_multicast_v6(&group, index);
                let sent = socket2::SockRef::from(&socket).set_multicast_if_v6(index);
                joined.and(sent)?;
            }
            _ => {}
        }
        Ok(socket)
    }
}

/// Also true while corosync is starting: it writes its PID file before opening the ring's port.
fn is_engine_running() -> bool {
    let pid = std::fs::read_to_string(&base::paths::COROSYNC_PID).unwrap_or_default();
    let pid = pid.trim();
    !pid.is_empty() && std::path::Path::new("/proc").join(pid).exists()
}

fn now() -> Time {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Time::ZERO + since
}

fn bind(ip: IpAddr, port: u16) -> io::Result<UdpSocket> {
    let address = SocketAddr::new(ip, port);
    let socket = Socket::new(Domain::for_address(address), Type::DGRAM, None)?;
    if ip.is_ipv6() {
        // Otherwise it also claims the port for IPv4, which has its own socket.
        socket.set_only_v6(true)?;
    }
    socket.bind(&address.into())?;
    let socket = UdpSocket::from(socket);
    socket.set_nonblocking(true)?;
    sys::never_fragment(&socket, ip.is_ipv6())?;
    Ok(socket)
}

impl Probe {
    /// Opens the sockets. If both the ring's port and the fallback port are in use, `--peers` uses
    /// an ephemeral port, and `--answer` (`is_responder`) fails.
    pub(crate) fn open(facts: &Facts, is_responder: bool) -> io::Result<Probe> {
        let port = crate::checks::ring_port(facts);
        let own = ring_addresses(facts);
        let listed = facts.listed();
        let address = |text: &str| -> Option<IpAddr> {
            text.parse().ok().or_else(|| facts.names.get(text)?.first().copied())
        };
        let mut peers: Vec<(NodeId, String, IpAddr)> = listed
            .iter()
            .flat_map(|node| {
                node.addresses.iter().filter_map(move |(link, text)| {
                    let ip = address(text).filter(|ip| !facts.is_local(*ip))?;
                    let name = if node.addresses.len() > 1 {
                        format!("{} (link {link})", node.name)
                    } else {
                        node.name.clone()
                    };
                    Some((node.id, name, ip))
                })
            })
            .collect();
        if let Some(engine) = facts.engine.as_ref().filter(|_| listed.is_empty()) {
            let others = engine.addresses.iter().filter(|(_, ip)| !facts.is_local(*ip));
            peers.extend(others.map(|(id, ip)| (*id, format!("node {id} ({ip})"), *ip)));
        }
        let discover = peers.is_empty() && listed.is_empty();
        let group = facts.group;
        let wanted = |v6: &bool| {
            peers.iter().any(|(_, _, ip)| ip.is_ipv6() == *v6) || (peers.is_empty() && !*v6)
        };
        let families: Vec<bool> = [false, true].into_iter().filter(wanted).collect();
        let headers = if families.contains(&true) { HEADERS_V6 } else { HEADERS_V4 };
        let own_address = own.first().map(|own| (own.ip, own.index));
        let config = SocketConfig { port, families, group, own: own_address };
        let (sockets, bound) = match config.open(port) {
            Err(error) if error.kind() == io::ErrorKind::AddrInUse => {
                let fallback = port.saturating_add(FALLBACK_PORT_OFFSET);
                match config.open(fallback) {
                    Err(error) if error.kind() == io::ErrorKind::AddrInUse && !is_responder => {
                        (config.open(0)?, 0)
                    }
                    other => (other?, fallback),
                }
            }
            other => (other?, port),
        };
        let mtu = own.iter().filter_map(|a| facts.mtus.get(&a.interface)).min().copied();
        let local = LocalNode {
            node: facts
                .validated_node_id
                .as_ref()
                .and_then(|validated| validated.clone().ok())
                .unwrap_or_default(),
            name: facts.node.clone(),
            engine: facts.engine.is_some(),
            key: gather::key(facts),
            settings: crate::checks::common_settings(facts),
            port,
            group,
            max_length: mtu.unwrap_or(DEFAULT_MTU).saturating_sub(headers as u32) as usize,
            discover,
        };
        let seed = now().as_nanos() ^ u64::from(std::process::id()).rotate_left(32);
        Ok(Probe {
            session: Session::new(local, &peers, seed),
            sockets,
            discover,
            port: bound,
            config,
        })
    }

    fn send(&mut self) {
        while let Some(packet) = self.session.poll_output() {
            for socket in &self.sockets {
                let same =
                    socket.local_addr().is_ok_and(|own| own.is_ipv6() == packet.to.is_ipv6());
                if same {
                    // A send error shows up as a missing reply.
                    let _ = socket.send_to(&packet.bytes, packet.to);
                }
            }
        }
    }

    fn receive(&mut self, on_peer: &mut impl FnMut(&PeerResult)) {
        let mut buffer = vec![0; MAX_LENGTH];
        let mut packets: Vec<(SocketAddr, Vec<u8>)> = Vec::new();
        for socket in &self.sockets {
            while let Ok((length, from)) = socket.recv_from(&mut buffer) {
                packets.push((from, buffer[..length].to_vec()));
                if packets.len() > 1000 {
                    break; // answer some before reading more
                }
            }
        }
        for (from, bytes) in packets {
            self.session.handle_input(now(), Input::Packet { from, bytes: &bytes });
            self.send();
            if let Some(peer) = self.session.peers().iter().find(|p| p.address == from.ip()) {
                on_peer(peer);
            }
        }
    }

    /// Moves to the fallback port so that corosync can start.
    fn release_ring_port(&mut self) -> io::Result<()> {
        self.sockets.clear();
        self.port = self.config.port.saturating_add(FALLBACK_PORT_OFFSET);
        self.sockets = self.config.open(self.port)?;
        self.session.handle_input(now(), Input::EngineStarted);
        Ok(())
    }

    /// Runs for `duration`, or with `until_done` until all peers are measured. Calls `on_peer` for
    /// each packet from a peer.
    pub(crate) fn run(
        &mut self,
        duration: Duration,
        until_done: bool,
        mut on_peer: impl FnMut(&PeerResult),
    ) -> io::Result<()> {
        let end = Instant::now() + duration;
        while Instant::now() < end {
            if self.port == self.config.port && is_engine_running() {
                self.release_ring_port()?;
            }
            self.session.handle_timeout(now());
            self.send();
            let peers = self.session.peers();
            let all_replied = !self.discover && peers.iter().all(|peer| peer.replies > 5);
            if until_done && all_replied && self.session.is_done() {
                break;
            }
            let wait = self.session.next_deadline().map_or(duration, |at| at.since(now()));
            let wait = wait.min(end.saturating_duration_since(Instant::now()));
            let wait = Timespec::try_from(wait).unwrap_or_default();
            let mut ready: Vec<PollFd<'_>> =
                self.sockets.iter().map(|s| PollFd::new(s, PollFlags::IN)).collect();
            match poll(&mut ready, Some(&wait)) {
                Ok(_) | Err(rustix::io::Errno::INTR) => {}
                Err(error) => return Err(error.into()),
            }
            self.receive(&mut on_peer);
        }
        Ok(())
    }

    pub(crate) fn peers(&self) -> Vec<PeerResult> {
        self.session.peers().to_vec()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_address_families_can_use_one_port() {
        let v4 = bind(Ipv4Addr::UNSPECIFIED.into(), 0).unwrap();
        let v6 = bind(Ipv6Addr::UNSPECIFIED.into(), v4.local_addr().unwrap().port());
        // A host without IPv6 reports another error.
        assert_ne!(v6.err().map(|error| error.kind()), Some(io::ErrorKind::AddrInUse));
    }
}
