//! Schedules path MTU discovery, one link at a time, and derives the MTU for all links.
//!
//! Source: `spec/knet.md` §5.3.

use super::{Knet, LINKS, Output};
use crate::event::Event;
use crate::mtu::overhead;
use crate::pmtud::{Discovery, Step};
use crate::wire;
use base::Time;
use std::time::Duration;

/// The longest wait for a probe reply is this plus four times the link's mean round trip.
const ANSWER_WAIT: Duration = Duration::from_millis(500);
/// Replaces [`ANSWER_WAIT`] in the search for a fault.
const QUICK_ANSWER_WAIT: Duration = Duration::from_millis(100);
/// Retry delay after a failed discovery.
const RETRY: Duration = Duration::from_secs(2);

impl Knet {
    /// The kernel rejected a probe. `mtu` is the limit that it reported.
    pub fn handle_refused(&mut self, now: Time, host: u16, link: u8, mtu: Option<usize>) {
        let Some(mut run) = self.discovery.take() else { return };
        if (run.host, run.link) != (host, link) {
            self.discovery = Some(run);
            return;
        }
        if let Some(link) = self.peers.get_mut(&host).and_then(|peer| peer.link_mut(link)) {
            link.stats.tx.pmtu.undo(run.probe_bytes);
        }
        let step = run.refused(now, mtu);
        self.step(now, run, step);
    }

    /// The kernel rejected a data packet as too large, so the path has changed.
    pub fn handle_too_big(&mut self, now: Time, host: u16, link: u8) {
        let is_running =
            self.discovery.as_ref().is_some_and(|run| (run.host, run.link) == (host, link));
        if !is_running {
            self.schedule_pmtud(now, host, link);
        }
    }

    pub(super) fn on_probe_reply(
        &mut self,
        now: Time,
        host: u16,
        link: u8,
        size: [u8; 2],
        bytes: usize,
    ) {
        let number = link % LINKS;
        if let Some(link) = self.peers.get_mut(&host).and_then(|peer| peer.link_mut(number)) {
            link.stats.rx.pmtu.add(bytes);
        }
        let Some(mut run) = self.discovery.take() else { return };
        let step = if (run.host, run.link) == (host, number) { run.reply(now, size) } else { None };
        match step {
            Some(step) => self.step(now, run, step),
            None => self.discovery = Some(run),
        }
    }

    /// Answers a probe.
    pub(super) fn on_probe(&mut self, host: u16, link: u8, size: [u8; 2], bytes: usize) {
        let number = link % LINKS;
        let Some(to) = self.remote(host, number) else { return };
        let mut packet = Vec::with_capacity(96);
        wire::put_probe_reply(&mut packet, self.config.me, link, size);
        let packet = self.encrypt(packet);
        if let Some(link) = self.peers.get_mut(&host).and_then(|peer| peer.link_mut(number)) {
            link.stats.rx.pmtu.add(bytes);
            link.stats.tx.pmtu.add(packet.as_ref().len());
        }
        self.out.push_back(Output::Transmit { host, link: number, to, packet });
    }

    /// Schedules discovery on a link as soon as possible.
    pub(super) fn schedule_pmtud(&mut self, now: Time, host: u16, number: u8) {
        let peer = self.peers.get_mut(&host);
        if let Some(link) = peer.and_then(|peer| peer.link_mut(number))
            && link.connected
            && link.remote.is_some()
        {
            link.pmtud_at = Some(now);
        }
    }

    pub(super) fn schedule_pmtud_on_all_links(&mut self, now: Time) {
        self.discovery = None;
        let all: Vec<(u16, u8)> = self.links().map(|(host, link, _)| (host, link)).collect();
        for (host, link) in all {
            self.schedule_pmtud(now, host, link);
        }
    }

    /// Continues the running discovery or starts the next.
    pub(super) fn run_pmtud(&mut self, now: Time) {
        if let Some(mut run) = self.discovery.take_if(|run| run.deadline <= now) {
            let step = run.timeout(now);
            if let Some(mtu) = run.unanswered_kernel_mtu.take() {
                let (host, link) = (run.host, run.link);
                self.event(Event::MtuMisconfigured { host, link, mtu });
            }
            self.step(now, run, step);
        }
        while self.discovery.is_none() {
            let due = self.peers.iter().find_map(|(host, peer)| {
                let is_due = |at: Option<Time>| at.is_some_and(|at| at <= now);
                let (number, link) = peer.each_link().find(|(_, link)| is_due(link.pmtud_at))?;
                let overhead = overhead(link.remote?.ip(), link.carrier);
                let wait = if link.is_mtu_in_doubt { QUICK_ANSWER_WAIT } else { ANSWER_WAIT };
                Some((
                    *host,
                    number,
                    overhead,
                    link.pong_timeout(now).min(wait + link.latency() * 4),
                ))
            });
            let Some((host, number, overhead, wait)) = due else { return };
            self.event(Event::PmtudStarted { host, link: number });
            if self.config.manual_mtu != 0 {
                let payload = (self.config.manual_mtu as usize).saturating_sub(overhead);
                self.finish_pmtud(now, host, number, Some(self.envelope().max_data(payload)));
                continue;
            }
            let mut run = Discovery::new(host, number, self.envelope(), overhead, wait);
            let step = run.probe(now);
            self.step(now, run, step);
        }
    }

    /// Sends the next probe of a discovery, or records its result.
    fn step(&mut self, now: Time, mut run: Discovery, step: Step) {
        let (host, number) = (run.host, run.link);
        match step {
            Step::Done(mtu) => {
                self.finish_pmtud(now, host, number, Some(mtu));
                self.note_mtu_limit(now, &run);
            }
            Step::Failed => self.finish_pmtud(now, host, number, None),
            Step::Send(probe) => {
                let Some(to) = self.remote(host, number) else { return };
                let mut packet = Vec::with_capacity(probe.clear + 128);
                wire::put_probe(&mut packet, self.config.me, number, probe.size, probe.clear);
                let packet = self.encrypt(packet);
                run.probe_bytes = packet.as_ref().len();
                let peer = self.peers.get_mut(&host);
                if let Some(link) = peer.and_then(|peer| peer.link_mut(number)) {
                    link.stats.tx.pmtu.add(packet.as_ref().len());
                }
                self.discovery = Some(run);
                self.out.push_back(Output::Probe { host, link: number, to, packet });
            }
        }
    }

    /// Lost probes look like a small MTU, so a new limit is measured a second time.
    fn note_mtu_limit(&mut self, now: Time, run: &Discovery) {
        let peer = self.peers.get_mut(&run.host);
        let Some(link) = peer.and_then(|peer| peer.link_mut(run.link)) else { return };
        let before = link.mtu_limit.map(|(size, _)| size);
        link.mtu_limit = run.silent_limit().map(|size| (size, before == Some(size)));
        link.is_mtu_in_doubt = before.is_none() && link.mtu_limit.is_some();
        if link.is_mtu_in_doubt {
            link.pmtud_at = Some(now + QUICK_ANSWER_WAIT);
        }
    }

    fn finish_pmtud(&mut self, now: Time, host: u16, number: u8, found: Option<usize>) {
        let interval = self.config.pmtud_interval;
        let peer = self.peers.get_mut(&host);
        let Some(link) = peer.and_then(|peer| peer.link_mut(number)) else { return };
        let was_valid = link.has_valid_mtu;
        let from = link.mtu;
        link.has_valid_mtu = found.is_some();
        link.pmtud_at = Some(now + if found.is_some() { interval } else { interval.min(RETRY) });
        match found {
            Some(mtu) => {
                link.mtu = mtu;
                if from != mtu {
                    self.event(Event::PmtudChanged { host, link: number, from, to: mtu });
                }
                self.event(Event::PmtudDone { host, link: number, mtu });
            }
            None if was_valid => self.event(Event::PmtudFailed { host, link: number }),
            None => {}
        }
        if was_valid != found.is_some() {
            self.refresh(host);
        }
        // Keep the MTU small while other links are still waiting for discovery.
        let mut others = self.peers.values().flat_map(|peer| peer.links.iter().flatten());
        if !others.any(|link| link.pmtud_at.is_some_and(|at| at <= now)) {
            self.update_data_mtu();
        }
    }

    /// Sets the data MTU to the minimum over all links.
    pub(super) fn update_data_mtu(&mut self) {
        let links = self.peers.values().flat_map(|peer| peer.links.iter().flatten());
        let smallest = links
            .filter(|link| link.remote.is_some() && link.carries_data())
            .map(|link| link.mtu)
            .min();
        let mtu = smallest.unwrap_or_else(|| self.envelope().minimum());
        if mtu != self.data_mtu {
            self.data_mtu = mtu;
            self.event(Event::GlobalMtu { mtu });
        }
    }
}
