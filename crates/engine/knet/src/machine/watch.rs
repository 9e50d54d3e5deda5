//! Reacts to the [quality](crate::quality) of the links, and to what the layer above suspects.

use super::{Knet, Policy};
use crate::event::Event;
use crate::quality::Evidence;
use base::Time;
use std::time::Duration;

/// After a missed answer, data is sent on all links for this long.
const UNSURE_TIME: Duration = Duration::from_secs(3);
/// The shortest time between two searches for an MTU fault.
const MTU_DOUBT_INTERVAL: Duration = Duration::from_secs(5);

impl Knet {
    /// The evidence about each link to another host: host, link, evidence. `pause_min` is the
    /// shortest pause of a peer that counts.
    pub fn evidence(
        &self,
        now: Time,
        pause_min: Duration,
    ) -> impl Iterator<Item = (u16, u8, Evidence)> + '_ {
        let others = self.peers.iter().filter(|(host, _)| **host != self.config.me);
        others.flat_map(move |(host, peer)| {
            peer.each_link().map(move |(number, it)| (*host, number, it.evidence(now, pause_min)))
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
