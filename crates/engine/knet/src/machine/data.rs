//! The data path: turns messages into datagrams, and datagrams back into messages.
//!
//! Source: `spec/knet.md` §2, §4.

use super::{Knet, LINKS, Message, Output, Policy, To};
use crate::compress;
use crate::dedupe::Bitmap;
use crate::event::Event;
use crate::signs::Sign;
use crate::wire::{self, Body, DataHeader, MESSAGE_MAX, Malformed};
use base::Time;
use std::net::{IpAddr, SocketAddr};
use std::ops::Range;

/// After this many messages, all peers are pinged with the sequence number. Otherwise a peer that
/// received none of them would mistake the wraparound for a restart.
const ANNOUNCE_SEQ_EVERY: u16 = 8191;

const ALL_LINKS: [u8; LINKS as usize] = [0, 1, 2, 3, 4, 5, 6, 7];

/// The buffer that holds a complete message.
enum MessageBuffer {
    /// In the packet.
    Packet(Range<usize>),
    /// In the reassembly buffer.
    Assembled,
}

/// The buffer that holds the plaintext packet.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Source {
    /// The datagram itself, which is taken as unencrypted.
    Raw,
    Decrypted,
    /// The datagram was rejected.
    Dropped,
}

impl Knet {
    /// Sends a message. Returns false, and drops it, if it is empty or too large or no recipient is
    /// reachable.
    pub fn send(&mut self, now: Time, to: To, channel: i8, message: &[u8]) -> bool {
        if message.is_empty() || message.len() > MESSAGE_MAX {
            return false;
        }
        let me = self.config.me;
        let is_own = matches!(to, To::All) || to == To::Host(me);
        if is_own && let Some(link) = self.peers.get_mut(&me).and_then(|peer| peer.link_mut(0)) {
            link.stats.tx.data.add(message.len());
            link.stats.rx.data.add(message.len());
            if self.config.deliver_own {
                self.out.push_back(Output::Own { channel, data: message.to_vec() });
            }
        }
        let is_for = |host: u16| host != me && (to == To::All || to == To::Host(host));
        if !self.peers.iter().any(|(host, peer)| is_for(*host) && peer.is_reachable) {
            return to == To::Host(me);
        }
        let packed = self.pack(message);
        let (compress, data) = match &packed {
            Some(packed) => (self.config.compression.model as u8, packed.as_slice()),
            None => (0, message),
        };
        // If the MTU would need more than 255 fragments, send larger ones and rely on IP
        // fragmentation.
        let size = self.data_mtu.max(data.len().div_ceil(usize::from(u8::MAX)));
        let fragments = data.len().div_ceil(size) as u8;
        self.seq = self.seq.checked_add(1).unwrap_or(1);
        let seq = self.seq;
        if seq.is_multiple_of(ANNOUNCE_SEQ_EVERY) {
            self.announce_seq(now);
        }
        for (index, part) in data.chunks(size).enumerate() {
            let nth = if fragments == 1 { 0 } else { index as u8 + 1 };
            let broadcast = to == To::All;
            let header = DataHeader { seq, compress, broadcast, fragments, nth, channel };
            let mut packet = Vec::with_capacity(wire::DATA_HEADER + part.len() + 128);
            wire::put_data(&mut packet, me, &header, part);
            let packet = self.encrypt(packet);
            let bytes = packet.as_ref().len();
            let peers = self.peers.iter_mut().filter(|(host, _)| is_for(**host));
            for (host, peer) in peers {
                let used = match self.config.policy {
                    _ if now < peer.unsure_until => Some(&ALL_LINKS[..]),
                    Policy::RoundRobin => peer.active.get(..peer.active.len().min(1)),
                    Policy::Passive | Policy::Active => peer.active.get(..),
                };
                for number in used.unwrap_or_default() {
                    let slot = peer.links.get_mut(usize::from(*number));
                    let Some(link) = slot.and_then(Option::as_mut) else { continue };
                    let Some(to) = link.remote.filter(|_| link.carries_data()) else { continue };
                    link.stats.tx.data.add(bytes);
                    let packet = packet.clone();
                    self.out.push_back(Output::Transmit { host: *host, link: *number, to, packet });
                }
            }
        }
        if self.config.policy == Policy::RoundRobin {
            for (_, peer) in self.peers.iter_mut().filter(|(host, _)| is_for(**host)) {
                if !peer.active.is_empty() {
                    peer.active.rotate_left(1);
                }
            }
        }
        true
    }

    /// Compresses the message if compression is enabled and makes it smaller.
    fn pack(&mut self, message: &[u8]) -> Option<Vec<u8>> {
        let started = self.config.stopwatch.map(|clock| clock());
        let packed = self.config.compression.compress(message);
        match &packed {
            Some(packed) => {
                if let (Some(clock), Some(started)) = (self.config.stopwatch, started) {
                    self.stats.tx_compress.add(clock().since(started));
                }
                self.stats.tx_compressed_packets += 1;
                self.stats.tx_compressed_original_bytes += message.len() as u64;
                self.stats.tx_compressed_size_bytes += packed.len() as u64;
            }
            None => self.stats.tx_uncompressed_packets += 1,
        }
        packed
    }

    fn announce_seq(&mut self, now: Time) {
        let hosts: Vec<u16> = self.peers.keys().copied().collect();
        for host in hosts {
            for number in 0..LINKS {
                self.ping(now, host, number, false);
            }
        }
    }

    /// Records that the kernel rejected a datagram.
    pub fn handle_send_error(&mut self, link: u8, to: SocketAddr) {
        let Some(host) = self.host_at(link, to) else { return };
        if let Some(link) = self.peers.get_mut(&host).and_then(|peer| peer.link_mut(link)) {
            // The packet type is not known here; nearly all packets are data.
            let errors = &mut link.stats.tx_errors;
            errors.data = errors.data.saturating_add(1);
        }
    }

    /// Processes a datagram, and returns a message if this completes one.
    pub fn handle_packet<'a>(
        &'a mut self,
        now: Time,
        from: IpAddr,
        datagram: &'a [u8],
    ) -> Option<Message<'a>> {
        let mut clear = std::mem::take(&mut self.clear);
        let source = self.open(now, from, datagram, &mut clear);
        let found = match source {
            Source::Raw => self.handle_cleartext(now, from, datagram, datagram.len()),
            Source::Decrypted => self.handle_cleartext(now, from, &clear, datagram.len()),
            Source::Dropped => None,
        };
        self.clear = clear;
        let (host, channel, place) = found?;
        let data = match (place, source) {
            (MessageBuffer::Packet(range), Source::Raw) => datagram.get(range)?,
            (MessageBuffer::Packet(range), _) => self.clear.get(range)?,
            (MessageBuffer::Assembled, _) => &self.assembled,
        };
        Some(Message { from: host, channel, data })
    }

    /// Whether a link accepts packets from an address (`block_unlisted_ips`). Rejections are
    /// counted and logged.
    pub fn admits(&mut self, now: Time, link: u8, from: IpAddr) -> bool {
        let is_admitted = !self.config.access_lists || self.is_listed(link, from);
        if !is_admitted {
            self.stats.rx_dropped += 1;
            self.log_bad_packet(now, Event::Rejected { from });
        }
        is_admitted
    }

    /// Decrypts a datagram into `clear`, trying the slot used for sending first.
    fn open(&mut self, now: Time, from: IpAddr, datagram: &[u8], clear: &mut Vec<u8>) -> Source {
        let first = self.in_use.map_or(0, |slot| slot as usize);
        let slots = [&self.crypto[first], &self.crypto[1 - first]];
        for crypto in slots.into_iter().chain(&self.accepted).flatten() {
            let started = self.config.stopwatch.map(|clock| clock());
            if crypto.open(datagram, clear) {
                if let (Some(clock), Some(started)) = (self.config.stopwatch, started) {
                    self.stats.rx_crypt.add(clock().since(started));
                }
                self.stats.rx_crypt_packets += 1;
                return Source::Decrypted;
            }
        }
        if self.is_clear_allowed || self.accepted.iter().any(Option::is_none) {
            return Source::Raw;
        }
        if self.crypto.iter().any(Option::is_some) {
            self.stats.rx_crypt_failures += 1;
            self.note_rejected(now, from, datagram, Sign::Undecryptable(from));
            let (size, count) = (datagram.len(), self.stats.rx_crypt_failures);
            self.log_bad_packet(now, Event::Undecryptable { from, size, count });
        } else {
            self.stats.rx_dropped += 1;
        }
        Source::Dropped
    }

    /// What the packets of each host show. This host is included: another machine may use its id.
    pub fn signs(&self, now: Time) -> impl Iterator<Item = (u16, Sign)> + '_ {
        self.peers.iter().filter_map(move |(host, peer)| Some((*host, peer.signs.current(now)?)))
    }

    fn note_rejected(&mut self, now: Time, from: IpAddr, packet: &[u8], sign: Sign) {
        let peer = self.peers.values_mut().find(|peer| peer.link_from(from).is_some());
        if let Some(peer) = peer.filter(|_| !packet.starts_with(crate::signs::DOCTOR)) {
            peer.signs.rejected(now, sign);
        }
    }

    fn drop_packet(&mut self, now: Time, from: IpAddr, reason: &'static str) {
        self.stats.rx_dropped += 1;
        self.log_bad_packet(now, Event::Malformed { from, reason });
    }

    /// Processes a plaintext packet that was `bytes` long on the wire. If it completes a message,
    /// returns the sender, the channel and where the message is.
    fn handle_cleartext(
        &mut self,
        now: Time,
        from: IpAddr,
        packet: &[u8],
        bytes: usize,
    ) -> Option<(u16, i8, MessageBuffer)> {
        let (host, body) = match wire::decode(packet) {
            Ok(found) => found,
            Err(error) => {
                let reason = match error {
                    Malformed::Short => "Packet is too short",
                    Malformed::Version => "Packet version does not match",
                    Malformed::Type => "Packet type is not known",
                    Malformed::Fields => "Packet has inconsistent header fields",
                };
                self.drop_packet(now, from, reason);
                self.note_rejected(now, from, packet, Sign::Unreadable(from));
                return None;
            }
        };
        if matches!(body, Body::Ping(_))
            && self.config.access_lists
            && let Some(peer) = self.peers.get_mut(&host).filter(|it| it.link_from(from).is_none())
        {
            peer.signs.rejected(now, Sign::OtherAddress(from));
        }
        let Some(peer) = self.peers.get(&host).filter(|_| host != self.config.me) else {
            self.drop_packet(now, from, "Unable to find source host for this packet");
            return None;
        };
        let number = match &body {
            Body::Ping(beat) | Body::Pong(beat) => beat.link % LINKS,
            Body::Probe { link, .. } | Body::ProbeReply { link, .. } => link % LINKS,
            Body::Data(..) => match peer.link_from(from) {
                Some(number) => number,
                None => {
                    let text =
                        "Unable to determine source link for data packet. Discarding packet.";
                    self.drop_packet(now, from, text);
                    return None;
                }
            },
        };
        if !self.admits(now, number, from) {
            return None;
        }
        match body {
            Body::Ping(beat) => self.on_ping(now, host, &beat, bytes),
            Body::Pong(beat) => self.on_pong(now, host, &beat, bytes),
            Body::Probe { link, size } => self.on_probe(host, link, size, bytes),
            Body::ProbeReply { link, size } => {
                self.on_probe_reply(now, host, link, size, bytes);
            }
            Body::Data(header, data) => {
                let link = self.peers.get_mut(&host).and_then(|peer| peer.link_mut(number));
                if let Some(link) = link {
                    link.stats.rx.data.add(bytes);
                }
                let start = packet.len() - data.len();
                let place = self.on_data(now, host, &header, data, start)?;
                return Some((host, header.channel, place));
            }
        }
        None
    }

    /// Handles a data packet whose payload `data` begins at offset `start`. If it completes a
    /// message, returns where the message is.
    fn on_data(
        &mut self,
        now: Time,
        host: u16,
        header: &DataHeader,
        data: &[u8],
        start: usize,
    ) -> Option<MessageBuffer> {
        let peer = self.peers.get_mut(&host)?;
        if !peer.is_reachable {
            self.stats.rx_dropped += 1;
            return None;
        }
        (peer.got_data, peer.has_sent_data) = (true, true);
        let is_new = peer.window.is_new(header.seq, Bitmap::Delivered);
        if !is_new {
            self.stats.rx_duplicates += 1;
            return None;
        }
        peer.defrag.expire(&peer.window);
        let whole = if header.fragments > 1 {
            self.assembled = peer.defrag.add_fragment(now, &mut peer.window, header, data)?;
            None
        } else {
            Some(data)
        };
        if header.compress != 0 {
            let packed = whole.unwrap_or(&self.assembled);
            let started = self.config.stopwatch.map(|clock| clock());
            let Some(unpacked) = compress::decompress(header.compress, packed) else {
                self.stats.rx_dropped += 1;
                let event = Event::Undecompressable { host, model: header.compress };
                self.log_bad_packet(now, event);
                return None;
            };
            if let (Some(clock), Some(started)) = (self.config.stopwatch, started) {
                self.stats.rx_compress.add(clock().since(started));
            }
            self.stats.rx_compressed_packets += 1;
            self.stats.rx_compressed_size_bytes += packed.len() as u64;
            self.stats.rx_compressed_original_bytes += unpacked.len() as u64;
            self.assembled = unpacked;
        }
        let peer = self.peers.get_mut(&host)?;
        peer.window.mark(header.seq, Bitmap::Delivered);
        let is_in_packet = whole.is_some() && header.compress == 0;
        Some(if is_in_packet {
            MessageBuffer::Packet(start..start + data.len())
        } else {
            MessageBuffer::Assembled
        })
    }
}
