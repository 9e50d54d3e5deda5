//! The transport of a simulated node: the plain network, or knet over several links.

use base::{NodeId, Time};
use knet::{
    Carrier, Cipher, Compression, Config, Crypto, Hash, Heartbeat, Knet, LinkConfig, Output,
    Packet, Policy, Slot, To,
};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;
use totem::Bytes;

const INTERFACE_MTU: usize = 1500;
/// The longest UDP payload that the interfaces accept.
pub(crate) const UDP_PAYLOAD_MAX: usize = INTERFACE_MTU - 28;

/// The knet configuration.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Links {
    /// Links between any two nodes, 1 to 8.
    pub count: u8,
    pub policy: Policy,
    /// Whether packets are encrypted (AES-256, SHA-256).
    pub encrypted: bool,
}

/// A packet to send; `to` is a node index.
#[derive(Debug)]
pub(crate) struct Datagram {
    pub to: usize,
    pub link: u8,
    pub packet: Bytes,
}

/// One node's transport.
#[derive(Debug)]
pub(crate) enum Transport {
    /// Packets are sent unchanged. `me` is this node's index, and `nodes` the number of nodes.
    Bare { me: usize, nodes: usize },
    /// Packets pass through the knet state machine.
    Knet(Box<Knet>),
}

fn address(node: u32, link: u8) -> SocketAddr {
    SocketAddr::from(([10, link, (node >> 8) as u8, node as u8], 5405))
}

/// The address of the node with index `position` on a link.
fn source(position: usize, link: u8) -> IpAddr {
    address(position as u32 + 1, link).ip()
}

/// The values that the daemon derives from the token timeout.
pub(crate) fn heartbeat(token: Duration) -> Heartbeat {
    Heartbeat { interval: token / 4, timeout: token / 2, precision: 2048, pong_count: 2 }
}

impl Transport {
    pub(crate) fn new(
        now: Time,
        me: usize,
        nodes: usize,
        links: Option<Links>,
        token: Duration,
        seed: u64,
    ) -> Transport {
        let Some(links) = links else { return Transport::Bare { me, nodes } };
        let mut random = StdRng::seed_from_u64(seed);
        let mut knet = Knet::new(Config {
            me: me as u16 + 1,
            seed: random.random(),
            policy: links.policy,
            pmtud_interval: Duration::from_secs(30),
            manual_mtu: 0,
            access_lists: true,
            compression: Compression::default(),
            deliver_own: false,
            stopwatch: None,
        });
        if links.encrypted {
            // This cannot fail with a valid key size. If it did, every run would fail.
            let crypto = Crypto::new(Cipher::Aes256, Hash::Sha256, &[7; 256]).ok().flatten();
            knet.set_crypto(now, Slot::One, crypto);
            knet.use_crypto(now, Some(Slot::One));
            knet.allow_clear(false);
        }
        let heartbeat = heartbeat(token);
        for peer in (0..nodes).filter(|peer| *peer != me) {
            for link in 0..links.count {
                let remote = address(peer as u32 + 1, link);
                let config =
                    LinkConfig { remote, carrier: Carrier::Udp, priority: link, heartbeat };
                knet.add_link(now, peer as u16 + 1, link, &config);
            }
        }
        Transport::Knet(Box::new(knet))
    }

    pub(crate) fn knet(&mut self) -> Option<&mut Knet> {
        match self {
            Transport::Bare { .. } => None,
            Transport::Knet(knet) => Some(knet),
        }
    }

    /// Sends a Totem packet to one node or to all.
    pub(crate) fn send(
        &mut self,
        now: Time,
        to: Option<NodeId>,
        packet: &Bytes,
        out: &mut Vec<Datagram>,
    ) {
        match self {
            Transport::Bare { me, nodes } => match to {
                None => out.extend((0..*nodes).filter(|to| to != me).map(|to| Datagram {
                    to,
                    link: 0,
                    packet: packet.clone(),
                })),
                Some(to) => {
                    let to = to.0 as usize - 1;
                    out.push(Datagram { to, link: 0, packet: packet.clone() });
                }
            },
            Transport::Knet(knet) => {
                let to = to.map_or(To::All, |to| To::Host(to.0 as u16));
                // Ignore unreachable destinations, as a real network does.
                knet.send(now, to, 0, packet);
                self.drain(now, out);
            }
        }
    }

    /// Handles a datagram, and returns the Totem packet that it completes.
    pub(crate) fn receive(
        &mut self,
        now: Time,
        from: usize,
        link: u8,
        packet: &[u8],
        out: &mut Vec<Datagram>,
    ) -> Option<Vec<u8>> {
        let Transport::Knet(knet) = self else { return Some(packet.to_vec()) };
        let message = knet.handle_packet(now, source(from, link), packet);
        let message = message.map(|message| message.data.to_vec());
        self.drain(now, out);
        message
    }

    pub(crate) fn next_deadline(&self) -> Option<Time> {
        match self {
            Transport::Bare { .. } => None,
            Transport::Knet(knet) => knet.next_deadline(),
        }
    }

    pub(crate) fn handle_timeout(&mut self, now: Time, out: &mut Vec<Datagram>) {
        if let Transport::Knet(knet) = self {
            knet.handle_timeout(now);
            self.drain(now, out);
        }
    }

    fn drain(&mut self, now: Time, out: &mut Vec<Datagram>) {
        let Transport::Knet(knet) = self else { return };
        while let Some(output) = knet.poll_output() {
            match output {
                Output::Probe { host, link, packet, .. }
                    if packet.as_ref().len() > UDP_PAYLOAD_MAX =>
                {
                    knet.handle_refused(now, host, link, Some(INTERFACE_MTU));
                }
                Output::Transmit { host, link, packet, .. }
                | Output::Probe { host, link, packet, .. } => {
                    let packet: &Packet = &packet;
                    let bytes = Bytes::from(packet.as_ref().to_vec());
                    out.push(Datagram { to: usize::from(host) - 1, link, packet: bytes });
                }
                Output::Own { .. } | Output::Event(_) => {}
            }
        }
    }
}
