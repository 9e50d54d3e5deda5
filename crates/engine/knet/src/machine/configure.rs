//! Changes links and settings, at startup and at run time.

use super::{Knet, LINKS, Slot};
use crate::compress::Compression;
use crate::crypto::Crypto;
use crate::event::Event;
use crate::link::{Heartbeat, Link, LinkConfig};
use base::Time;
use std::time::Duration;

impl Knet {
    /// Adds a link to a peer, or replaces it. It is pinged from now on.
    pub fn add_link(&mut self, now: Time, host: u16, number: u8, config: &LinkConfig) {
        if number >= LINKS || host == self.config.me {
            return;
        }
        self.remove_link(now, host, number);
        let link = Link::new(now, config, self.envelope());
        self.peers.entry(host).or_default().links[usize::from(number)] = Some(link);
        self.event(Event::LinkEnabled { host, link: number });
        self.refresh(host);
    }

    /// Adds the loopback link.
    pub fn add_loopback(&mut self, now: Time) {
        let me = self.config.me;
        let peer = self.peers.entry(me).or_default();
        peer.links[0] = Some(Link::loopback(now));
        peer.is_reachable = true;
    }

    /// Removes a link. A peer is removed with its last link.
    pub fn remove_link(&mut self, now: Time, host: u16, number: u8) {
        let Some(peer) = self.peers.get_mut(&host) else { return };
        let Some(slot) = peer.links.get_mut(usize::from(number)) else { return };
        let Some(mut link) = slot.take() else { return };
        if link.down(now) {
            self.event(Event::LinkDown { host, link: number });
        }
        self.event(Event::LinkDisabled { host, link: number });
        if self.discovery.as_ref().is_some_and(|run| (run.host, run.link) == (host, number)) {
            self.discovery = None;
        }
        self.refresh(host);
        if self.peers.get(&host).is_some_and(|peer| peer.each_link().next().is_none()) {
            self.peers.remove(&host);
        }
        self.update_data_mtu();
    }

    /// Sets a link's timers.
    pub fn set_heartbeat(&mut self, now: Time, host: u16, number: u8, heartbeat: Heartbeat) {
        if let Some(link) = self.peers.get_mut(&host).and_then(|peer| peer.link_mut(number)) {
            link.set_heartbeat(now, heartbeat);
        }
    }

    /// Sets a link's priority.
    pub fn set_priority(&mut self, host: u16, number: u8, priority: u8) {
        let link = self.peers.get_mut(&host).and_then(|peer| peer.link_mut(number));
        if let Some(link) = link.filter(|link| link.priority != priority) {
            link.priority = priority;
            self.refresh(host);
        }
    }

    /// Sets how messages are compressed.
    pub fn set_compression(&mut self, compression: Compression) {
        if self.config.compression != compression {
            self.config.compression = compression;
            self.log_compression();
        }
    }

    pub(super) fn log_compression(&mut self) {
        let Compression { model, threshold, level } = self.config.compression;
        self.event(Event::Compression { model: model.as_str(), level, threshold });
    }

    /// Sets whether packets from unlisted addresses are dropped.
    pub fn set_access_lists(&mut self, on: bool) {
        self.config.access_lists = on;
    }

    /// Sets the interval of path MTU discovery.
    pub fn set_pmtud_interval(&mut self, interval: Duration) {
        self.config.pmtud_interval = interval;
    }

    /// Sets a fixed MTU; 0 enables discovery.
    pub fn set_manual_mtu(&mut self, now: Time, mtu: u32) {
        if self.config.manual_mtu != mtu {
            self.config.manual_mtu = mtu;
            self.event(Event::ManualMtu { mtu });
            self.schedule_pmtud_on_all_links(now);
        }
    }

    /// Fills or clears a crypto slot. It is used for receiving immediately.
    pub fn set_crypto(&mut self, now: Time, slot: Slot, crypto: Option<Crypto>) {
        self.crypto[slot as usize] = crypto;
        if self.in_use == Some(slot) {
            if self.crypto[slot as usize].is_none() {
                self.in_use = None;
            }
            self.reset_mtu(now);
        }
    }

    /// Selects the slot for sending. With `None` or an empty slot, packets are sent unencrypted.
    pub fn use_crypto(&mut self, now: Time, slot: Option<Slot>) {
        let slot = slot.filter(|slot| self.crypto[*slot as usize].is_some());
        if self.in_use != slot {
            self.in_use = slot;
            self.reset_mtu(now);
        }
    }

    /// Sets further configurations for receiving, whatever the slots hold. `None` admits
    /// unencrypted packets.
    pub fn also_accept(&mut self, accepted: Vec<Option<Crypto>>) {
        self.accepted = accepted;
    }

    /// Sets whether unencrypted packets are accepted while a key is configured.
    pub fn allow_clear(&mut self, allowed: bool) {
        self.is_clear_allowed = allowed;
        self.event(Event::ClearTraffic { allowed });
    }

    /// Discards all MTUs because the packet overhead changed.
    fn reset_mtu(&mut self, now: Time) {
        self.data_mtu = self.envelope().minimum();
        self.event(Event::PmtudReset);
        self.schedule_pmtud_on_all_links(now);
    }
}
