//! Pings, pongs and link state changes.
//!
//! Upstream polls every 200 ms; here each timer has an exact deadline.

use super::{Knet, LINKS, Output, Policy};
use crate::event::Event;
use crate::link::{Link, Pong};
use crate::quality::Evidence;
use crate::wire::{self, PingBody};
use base::Time;
use std::net::SocketAddr;
use std::time::Duration;

/// After a missed answer, data is sent on all links for this long.
const UNSURE_TIME: Duration = Duration::from_secs(3);
/// The shortest time between two searches for an MTU fault.
const MTU_DOUBT_INTERVAL: Duration = Duration::from_secs(5);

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
        link.quality.heard(now);
        // Only the first of several pings: two nodes must not answer each other's without end.
        if !link.quality.is_watched(now) {
            link.hurry(now);
        }
        let answers = link.answers(now);
        peer.note_seq(now, beat);
        peer.signs.pinged(now, beat);
        let Some(to) = self.remote(host, number).filter(|_| answers) else { return };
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
        let Some(peer) = self.peers.get_mut(&host) else { return };
        peer.signs.answered();
        let Some(link) = peer.link_mut(number) else { return };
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
    fn note_seq(&mut self, now: Time, beat: &PingBody) {
        if beat.timed {
            if self.window.shows_restart(now, beat.seq) {
                self.reset(0);
            }
            // A run can be so short that all its pings have the number 0.
            if beat.seq == 0 && (std::mem::take(&mut self.has_sent_data) || self.timed_seq != 0) {
                // Its absence was not a fault of the links.
                self.links.iter_mut().flatten().for_each(|link| link.quality.forget());
            }
            if beat.seq != self.timed_seq {
                self.timed_seq = beat.seq;
                if beat.seq == 0 {
                    self.reset(0);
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

/// Reacts to the [quality](crate::quality) of the links, and to what the layer above suspects.
impl Knet {
    /// The evidence about each link to another host: host, link, evidence. `pause_min` is the
    /// shortest pause of a peer that counts.
    ///
    /// A link that is down and was never measured shows no fault, and would pass for a good path.
    /// It is omitted if the host has a better one.
    pub fn evidence(
        &self,
        now: Time,
        pause_min: Duration,
    ) -> impl Iterator<Item = (u16, u8, Evidence)> + '_ {
        let others = self.peers.iter().filter(|(host, _)| **host != self.config.me);
        others.flat_map(move |(host, peer)| {
            let is_known = |link: &Link| link.connected || link.quality.is_measured();
            let has_known = peer.each_link().any(|(_, it)| is_known(it));
            let links = peer.each_link().filter(move |(_, it)| is_known(it) || !has_known);
            links.map(move |(number, it)| (*host, number, it.evidence(now, pause_min)))
        })
    }

    /// A message is missing or late. Watches all links, to find the one that loses packets.
    pub fn suspect_loss(&mut self, now: Time) {
        let links = self.peers.values_mut().flat_map(|peer| peer.links.iter_mut().flatten());
        links.filter(|link| link.connected).for_each(|link| link.quality.watch(now));
    }

    /// A message does not arrive although it is repeated. Sends the smallest packets until the MTU
    /// of each link is known again.
    pub fn suspect_mtu(&mut self, now: Time) {
        if self.mtu_doubted_at.is_some_and(|at| now.since(at) < MTU_DOUBT_INTERVAL) {
            return;
        }
        self.mtu_doubted_at = Some(now);
        let minimum = self.envelope().minimum();
        let links = self.peers.values_mut().flat_map(|peer| peer.links.iter_mut().flatten());
        for link in links.filter(|link| link.remote.is_some()) {
            (link.mtu, link.is_mtu_in_doubt) = (minimum, true);
        }
        self.update_data_mtu();
        self.schedule_pmtud_on_all_links(now);
    }

    /// A peer goes on sending packets that a link drops, because it measures the MTU only every
    /// 30 s. Makes it take that link down for a moment: it then uses another link, and starts again
    /// with the smallest packets when this one is up.
    pub fn reset_mtu_of_peer(&mut self, now: Time, host: u16) {
        let links = self.peers.get_mut(&host).into_iter().flat_map(|peer| &mut peer.links);
        links.flatten().for_each(|link| link.mute_if_too_small(now));
    }

    /// Notes the missed answers of a peer, and keeps data off its poor links.
    pub(super) fn review(&mut self, now: Time, host: u16) {
        let Some(peer) = self.peers.get_mut(&host) else { return };
        let has_choice = peer.each_link().nth(1).is_some() && self.config.policy != Policy::Active;
        let (mut has_missed, mut changes) = (false, Vec::new());
        for (number, link) in (0..).zip(&mut peer.links) {
            let Some(link) = link else { continue };
            link.excuse_own_pause(now);
            if link.miss_deadline().is_some_and(|at| at <= now) {
                link.quality.missed(now);
                has_missed |= peer.active.contains(&number);
            }
            let is_due = has_choice && link.ping_deadline().is_some_and(|at| at <= now);
            if is_due && link.hold_down.update(now, &link.evidence(now, Duration::MAX)) {
                let is_poor = link.hold_down.is_active;
                changes.push(Event::Quality { host, link: number, is_poor });
            }
        }
        if has_missed && has_choice {
            peer.unsure_until = now + UNSURE_TIME;
        }
        if !changes.is_empty() {
            changes.into_iter().for_each(|event| self.event(event));
            self.refresh(host);
        }
    }
}
