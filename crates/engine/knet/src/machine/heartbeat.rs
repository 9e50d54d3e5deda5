//! Pings, pongs and link state changes.
//!
//! Upstream polls every 200 ms; here each timer has an exact deadline.

use super::{Knet, LINKS, Output, Policy};
use crate::event::Event;
use crate::link::{Link, Pong};
use crate::wire::{self, PingBody};
use base::Time;
use std::net::SocketAddr;

impl Knet {
    /// When to call [`Knet::handle_timeout`] at the latest. A time in the past means at once.
    pub fn next_deadline(&self) -> Option<Time> {
        let links = self.peers.values().flat_map(|peer| peer.links.iter().flatten());
        let discovery = self.discovery.as_ref().map(|run| run.deadline);
        links
            .flat_map(|link| {
                let pmtud_deadline = link.pmtud_at.filter(|_| self.discovery.is_none());
                [link.ping_deadline(), link.miss_deadline(), link.pong_deadline(), pmtud_deadline]
            })
            .chain([discovery])
            .flatten()
            .min()
    }

    /// Runs the timers that are due.
    pub fn handle_timeout(&mut self, now: Time) {
        let hosts: Vec<u16> = self.peers.keys().copied().collect();
        for host in hosts {
            self.review(now, host);
            for number in 0..LINKS {
                let Some(link) = self.peers.get(&host).and_then(|peer| peer.link(number)) else {
                    continue;
                };
                let (silent, ping) = (link.has_timed_out(now), link.ping_deadline());
                if silent {
                    self.has_link_failed |= link.connected && self.responds_elsewhere(host, link);
                    self.take_down(now, host, number);
                }
                if ping.is_some_and(|at| at <= now) {
                    self.ping(now, host, number, true);
                }
            }
        }
        self.run_pmtud(now);
    }

    fn responds_elsewhere(&self, host: u16, silent: &Link) -> bool {
        let peer = self.peers.get(&host);
        peer.is_some_and(|peer| peer.each_link().any(|(_, link)| link.has_outlived(silent)))
    }

    /// Whether, since the last call, a link timed out while its peer responded on another link.
    pub fn take_link_failure(&mut self) -> bool {
        std::mem::take(&mut self.has_link_failed)
    }

    /// Takes a link down after an ICMP "unreachable" error, without waiting for the timeout.
    pub fn handle_unreachable(&mut self, now: Time, remote: SocketAddr) {
        let is_there = |at: Option<SocketAddr>| at == Some(remote);
        let found: Vec<(u16, u8)> = self
            .links()
            .filter(|(_, _, link)| link.connected && is_there(link.remote))
            .map(|(host, number, _)| (host, number))
            .collect();
        for (host, number) in found {
            self.take_down(now, host, number);
        }
    }

    /// Sends a ping. `timed` is true for the periodic ping, and false for the extra ping that
    /// announces our sequence number (see `ANNOUNCE_SEQ_EVERY`).
    pub(super) fn ping(&mut self, now: Time, host: u16, number: u8, timed: bool) {
        let Some(to) = self.remote(host, number) else { return };
        let beat = PingBody { link: number, time: wire::stamp(now), seq: self.seq, timed };
        let mut packet = Vec::with_capacity(96);
        wire::put_ping(&mut packet, self.config.me, &beat);
        let packet = self.encrypt(packet);
        let Some(link) = self.peers.get_mut(&host).and_then(|peer| peer.link_mut(number)) else {
            return;
        };
        if timed {
            link.pinged(now);
        }
        link.stats.tx.ping.add(packet.as_ref().len());
        self.out.push_back(Output::Transmit { host, link: number, to, packet });
    }

    pub(super) fn on_ping(&mut self, now: Time, host: u16, beat: &PingBody, bytes: usize) {
        let number = beat.link % LINKS;
        let Some(peer) = self.peers.get_mut(&host) else { return };
        let Some(link) = peer.link_mut(number) else { return };
        link.stats.rx.ping.add(bytes);
        link.quality.heard();
        // Only the first of several pings: two nodes must not answer each other's without end.
        if !link.quality.is_watched(now) {
            link.hurry(now);
        }
        peer.note_seq(beat);
        let Some(to) = self.remote(host, number) else { return };
        let mut packet = Vec::with_capacity(96);
        wire::put_pong(&mut packet, self.config.me, beat);
        let packet = self.encrypt(packet);
        if let Some(link) = self.peers.get_mut(&host).and_then(|peer| peer.link_mut(number)) {
            link.stats.tx.pong.add(packet.as_ref().len());
        }
        self.out.push_back(Output::Transmit { host, link: number, to, packet });
    }

    pub(super) fn on_pong(&mut self, now: Time, host: u16, beat: &PingBody, bytes: usize) {
        let number = beat.link % LINKS;
        let Some(link) = self.peers.get_mut(&host).and_then(|peer| peer.link_mut(number)) else {
            return;
        };
        link.stats.rx.pong.add(bytes);
        match link.pong(now, wire::unstamp(beat.time)) {
            Pong::Refreshed => {}
            Pong::Late => self.event(Event::PongLate { host, link: number }),
            Pong::Counted(count) => self.event(Event::Pong { host, link: number, count }),
            Pong::Up => {
                self.event(Event::LinkUp { host, link: number });
                self.event(Event::MtuReset { host, link: number });
                self.data_mtu = self.envelope().minimum();
                self.schedule_pmtud(now, host, number);
                self.refresh(host);
            }
        }
    }

    pub(super) fn take_down(&mut self, now: Time, host: u16, number: u8) {
        let Some(link) = self.peers.get_mut(&host).and_then(|peer| peer.link_mut(number)) else {
            return;
        };
        if link.down(now) {
            self.event(Event::LinkDown { host, link: number });
            if self.discovery.as_ref().is_some_and(|run| (run.host, run.link) == (host, number)) {
                self.discovery = None;
            }
            self.refresh(host);
            self.update_data_mtu();
        }
    }

    /// Selects the links that carry data to a peer.
    pub(super) fn refresh(&mut self, host: u16) {
        let policy = self.config.policy;
        if host == self.config.me {
            return;
        }
        let Some(peer) = self.peers.get_mut(&host) else { return };
        let usable = || peer.each_link().filter(|(_, link)| link.carries_data());
        let has_choice =
            policy != Policy::Active && usable().any(|(_, it)| !it.hold_down.is_active);
        let candidates: Vec<(u8, u8)> = usable()
            .filter(|(_, link)| !has_choice || !link.hold_down.is_active)
            .map(|(number, link)| (number, link.priority))
            .collect();
        if policy == Policy::Passive {
            // The first link with the highest priority.
            let best = candidates.iter().copied().reduce(|a, b| if b.1 > a.1 { b } else { a });
            peer.active = best.iter().map(|(number, _)| *number).collect();
            peer.best = best.unwrap_or(peer.best);
        } else {
            peer.active = candidates.iter().map(|(number, _)| *number).collect();
        }
        let (count, best) = (peer.active.len(), peer.best);
        let was_reachable = std::mem::replace(&mut peer.is_reachable, count > 0);
        if count == 0 {
            peer.reset(0);
        }
        if policy == Policy::Passive {
            self.event(Event::BestLink { host, link: best.0, priority: best.1 });
        } else if count > 0 {
            self.event(Event::ActiveLinks { host, count });
        }
        if count == 0 {
            self.event(Event::NoActiveLinks { host });
        }
        if was_reachable != (count > 0) {
            self.event(Event::Reachable { host, reachable: count > 0 });
        }
    }
}

impl super::peer::Peer {
    /// Uses the sequence number in a ping to detect that the peer has restarted.
    fn note_seq(&mut self, beat: &PingBody) {
        if beat.timed {
            if beat.seq != self.timed_seq {
                self.timed_seq = beat.seq;
                if beat.seq == 0 {
                    self.reset(0);
                    // Its absence was not a fault of the links.
                    self.links.iter_mut().flatten().for_each(|link| link.quality.forget());
                }
            }
        } else if beat.seq != self.untimed_seq {
            self.untimed_seq = beat.seq;
            if !std::mem::take(&mut self.got_data) {
                self.reset(beat.seq);
            }
            if beat.seq != 0 {
                self.window.is_new(beat.seq, crate::dedupe::Bitmap::Delivered);
                self.defrag.expire(&self.window);
            }
        }
    }
}
