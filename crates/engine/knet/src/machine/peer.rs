//! The state per peer: links, duplicate detection and reassembly.

use crate::dedupe::Window;
use crate::defrag::Defrag;
use crate::link::Link;
use crate::signs::Signs;
use base::Time;
use std::net::IpAddr;

use super::LINKS;

#[derive(Debug, Default)]
pub(super) struct Peer {
    pub(super) links: [Option<Link>; LINKS as usize],
    /// The links that carry data, in the order they are used.
    pub(super) active: Vec<u8>,
    pub(super) is_reachable: bool,
    pub(super) window: Window,
    pub(super) defrag: Defrag,
    /// The sequence numbers in the peer's last periodic ("timed") ping and its last untimed ping.
    /// Untimed pings announce the sequence number at fixed steps, so that its wraparound is not
    /// mistaken for a restart.
    pub(super) timed_seq: u16,
    pub(super) untimed_seq: u16,
    /// Data has arrived since the last untimed ping.
    pub(super) got_data: bool,
    /// The number and priority of the best link, as last logged.
    pub(super) best: (u8, u8),
    /// Until then, data is sent on all links, because one in use has missed an answer.
    pub(super) unsure_until: Time,
    pub(super) signs: Signs,
    /// Data has arrived since its last restart.
    pub(super) has_sent_data: bool,
}

impl Peer {
    pub(super) fn link(&self, number: u8) -> Option<&Link> {
        self.links.get(usize::from(number))?.as_ref()
    }

    pub(super) fn link_mut(&mut self, number: u8) -> Option<&mut Link> {
        self.links.get_mut(usize::from(number))?.as_mut()
    }

    pub(super) fn each_link(&self) -> impl Iterator<Item = (u8, &Link)> {
        (0..LINKS).filter_map(|number| Some((number, self.link(number)?)))
    }

    /// The link whose other end has this address.
    pub(super) fn link_from(&self, ip: IpAddr) -> Option<u8> {
        self.each_link().find(|(_, link)| link.is_at(ip)).map(|(number, _)| number)
    }

    /// Resets the receive state after the peer restarted or became unreachable.
    pub(super) fn reset(&mut self, seq: u16) {
        self.window.reset(seq);
        self.defrag.clear();
    }
}

impl Link {
    pub(super) fn is_at(&self, ip: IpAddr) -> bool {
        self.remote.is_some_and(|remote| remote.ip() == ip)
    }
}
