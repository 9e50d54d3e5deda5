//! Path MTU discovery for one link.
//!
//! The first probe is as large as IP allows. The kernel rejects probes that exceed the interface's
//! MTU and usually reports that MTU. A smaller limit along the path is found by bisection. An
//! unanswered probe is repeated once to allow for packet loss. (Upstream instead increases the
//! timeout when packets are encrypted.)
//!
//! Source: `spec/knet.md` §5.2.

use crate::mtu::Envelope;
use crate::wire::PING_SIZE;
use base::Time;
use std::time::Duration;

/// Largest IP packet.
const IP_PACKET_MAX: usize = 65_535;
/// Sizes tried before giving up.
const ROUNDS: u32 = 30;
/// How often a size is tried.
const ATTEMPTS: u32 = 2;

/// A probe to be sent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Probe {
    /// Length of the plaintext packet.
    pub(crate) clear: usize,
    /// The size on the wire, IP header included, as it is written into the probe.
    pub(crate) size: [u8; 2],
}

/// What to do next.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Step {
    Send(Probe),
    /// The data MTU that was found.
    Done(usize),
    /// No usable size was found: the path's MTU is below the minimum, or [`ROUNDS`] was exceeded.
    Failed,
}

/// A discovery in progress.
#[derive(Debug)]
pub(crate) struct Discovery {
    pub(crate) host: u16,
    pub(crate) link: u8,
    pub(crate) deadline: Time,
    /// How long to wait for the reply to a probe.
    wait: Duration,
    envelope: Envelope,
    /// Size of the IP and transport headers.
    overhead: usize,
    /// The largest IP packet size known to arrive; initially that of a ping.
    good: usize,
    /// The smallest IP packet size known to fail; 0 if none has failed.
    bad: usize,
    /// The IP packet size being probed.
    onwire: usize,
    /// How many sizes have been probed.
    rounds: u32,
    /// How many probes of the current size have been sent.
    attempt: u32,
    /// The interface MTU reported by the kernel.
    kernel_mtu: Option<usize>,
    /// Size of the last probe's datagram.
    pub(crate) probe_bytes: usize,
    /// The MTU that the kernel reported, if a probe of that size got no reply; logged once.
    pub(crate) unanswered_kernel_mtu: Option<usize>,
    /// Whether a size that the kernel accepts got no reply.
    has_lost_probes: bool,
}

impl Discovery {
    pub(crate) fn new(
        host: u16,
        link: u8,
        envelope: Envelope,
        overhead: usize,
        wait: Duration,
    ) -> Discovery {
        Discovery {
            host,
            link,
            deadline: Time::ZERO,
            wait,
            envelope,
            overhead,
            good: envelope.out_len(PING_SIZE) + overhead,
            bad: 0,
            onwire: IP_PACKET_MAX,
            rounds: 0,
            attempt: 0,
            kernel_mtu: None,
            probe_bytes: 0,
            unanswered_kernel_mtu: None,
            has_lost_probes: false,
        }
    }

    pub(crate) fn probe(&mut self, now: Time) -> Step {
        if self.attempt == 0 {
            self.rounds += 1;
        }
        let data = self.envelope.max_data(self.onwire.saturating_sub(self.overhead));
        if self.rounds > ROUNDS || data == 0 {
            return Step::Failed;
        }
        let clear = data + PING_SIZE;
        self.onwire = self.envelope.out_len(clear) + self.overhead;
        self.deadline = now + self.wait;
        self.attempt += 1;
        let size = u16::try_from(self.onwire).unwrap_or(u16::MAX).to_ne_bytes();
        Step::Send(Probe { clear, size })
    }

    /// The kernel rejected a probe. `mtu` is the limit that it reported.
    pub(crate) fn refused(&mut self, now: Time, mtu: Option<usize>) -> Step {
        let mtu = mtu.filter(|mtu| (1..self.onwire).contains(mtu));
        self.bad = mtu.map_or(self.onwire, |mtu| mtu + 1);
        self.kernel_mtu = mtu.or(self.kernel_mtu);
        let next = mtu.unwrap_or((self.good + self.bad) / 2);
        self.next(now, next)
    }

    /// No answer came in time.
    pub(crate) fn timeout(&mut self, now: Time) -> Step {
        if self.attempt < ATTEMPTS {
            return self.probe(now);
        }
        if let Some(mtu) = self.kernel_mtu.take() {
            self.unanswered_kernel_mtu = Some(mtu);
        }
        (self.bad, self.has_lost_probes) = (self.onwire, true);
        self.next(now, (self.good + self.bad) / 2)
    }

    /// Handles a probe reply. Returns `None` if it is not for the current size.
    pub(crate) fn reply(&mut self, now: Time, size: [u8; 2]) -> Option<Step> {
        if usize::from(u16::from_ne_bytes(size)) != self.onwire {
            return None;
        }
        // Encrypted packets grow in steps of a block.
        let step = if self.envelope.cipher { 16 } else { 1 };
        let finished = self.onwire + step >= IP_PACKET_MAX
            || (self.bad != 0 && self.bad <= self.onwire + step)
            || self.bad == self.good;
        if finished {
            return Some(self.done());
        }
        self.good = self.onwire;
        let next = if self.bad == 0 { IP_PACKET_MAX } else { (self.good + self.bad) / 2 };
        Some(self.next(now, next))
    }

    /// After [`Step::Done`]: the size that was found, if the path drops larger packets silently.
    pub(crate) fn silent_limit(&self) -> Option<usize> {
        self.has_lost_probes.then_some(self.onwire)
    }

    fn done(&self) -> Step {
        let mtu = self.envelope.max_data(self.onwire - self.overhead);
        if mtu < self.envelope.minimum() { Step::Failed } else { Step::Done(mtu) }
    }

    fn next(&mut self, now: Time, onwire: usize) -> Step {
        if self.bad <= self.good {
            // Not even a ping's size got through.
            return Step::Failed;
        }
        self.onwire = onwire;
        self.attempt = 0;
        self.probe(now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs a discovery. The kernel rejects packets above `kernel` and may report that limit.
    /// Packets above `path` are lost. Returns the result and the number of sizes probed.
    fn run_pmtud(envelope: Envelope, kernel: usize, reports_mtu: bool, path: usize) -> (Step, u32) {
        let mut run = Discovery::new(2, 0, envelope, 28, Duration::from_millis(100));
        let mut now = Time::ZERO;
        let mut step = run.probe(now);
        while let Step::Send(probe) = step {
            let size = usize::from(u16::from_ne_bytes(probe.size));
            assert_eq!(size, envelope.out_len(probe.clear) + 28);
            step = if size > kernel {
                run.refused(now, reports_mtu.then_some(kernel))
            } else if size > path {
                now = run.deadline;
                run.timeout(now)
            } else {
                run.reply(now, probe.size).unwrap()
            };
        }
        (step, run.rounds)
    }

    #[test]
    fn the_size_is_found() {
        let clear = Envelope::default();
        let full = Envelope { cipher: true, hash: 32 };
        for (envelope, kernel, reports_mtu, path, wanted) in [
            (clear, 1500, true, 65_535, Step::Done(1446)),
            (full, 1500, true, 65_535, Step::Done(1397)),
            (clear, 9000, true, 1500, Step::Done(1446)),
            (clear, 1500, false, 65_535, Step::Done(1446)),
            (full, 1500, false, 65_535, Step::Done(1397)),
            (full, 65_535, true, 1400, Step::Done(1285)),
            (clear, 65_535, true, 65_535, Step::Done(65_481)),
            (clear, 1500, true, 300, Step::Failed),
            (full, 1500, true, 0, Step::Failed),
        ] {
            let (step, rounds) = run_pmtud(envelope, kernel, reports_mtu, path);
            assert_eq!(step, wanted, "{envelope:?} {kernel} {reports_mtu} {path}");
            assert!(rounds <= ROUNDS + 1, "{rounds}");
        }
        assert_eq!(run_pmtud(clear, 1500, true, 65_535).1, 2);
    }

    #[test]
    fn a_lost_probe_is_not_a_small_path() {
        let mut run = Discovery::new(2, 0, Envelope::default(), 28, Duration::from_millis(100));
        let first = run.probe(Time::ZERO);
        assert!(matches!(first, Step::Send(_)));
        let Step::Send(probe) = run.timeout(run.deadline) else { panic!("gave up") };
        assert_eq!(first, Step::Send(probe));
        assert_eq!(run.reply(run.deadline, [1, 1]), None);
        assert_eq!(run.reply(run.deadline, probe.size), Some(Step::Done(65_481)));
    }
}
