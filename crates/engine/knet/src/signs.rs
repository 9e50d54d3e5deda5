//! What a host's packets show about why it is unreachable.
//!
//! Any machine can send the packets that are rejected here. So a [`Sign`] is only reported, and no
//! decision may depend on it.

use std::net::IpAddr;
use std::time::Duration;

use base::Time;

use crate::wire::{self, PingBody};

/// The prefix of the packets with which `quorate doctor` probes the ring's port.
pub const DOCTOR: &[u8] = b"QDOC";
/// A series ends after this time without a packet. That is two pings at a token timeout of 30 s.
const GAP_MAX: Duration = Duration::from_secs(15);
/// A stray packet is not a sign.
const PACKETS_MIN: u32 = 3;
/// A host that has just started may ping before it answers.
const ONE_WAY_MIN: Duration = Duration::from_secs(4);
/// A restart is one step back.
const STEPS_BACK_MIN: u32 = 8;
/// The network lets no ping overtake another by this much.
const OVERTAKING_MAX: Duration = Duration::from_secs(10);
/// A sequence number continues an earlier one if it is at most this much higher.
const SEQ_STEP_MAX: u16 = 4096;

/// An observation about a host.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Sign {
    /// Packets from this address of the host fail authentication.
    Undecryptable(IpAddr),
    /// Packets from this address of the host are not plain knet packets.
    Unreadable(IpAddr),
    /// Packets with the host's id come from this address, which is not one of its own.
    OtherAddress(IpAddr),
    /// Its pings arrive, but it answers none.
    OneWay,
    /// Its pings alternate between two senders.
    TwoSenders,
}

/// Packets of one sort that follow each other.
#[derive(Clone, Copy, Debug, Default)]
pub struct Series {
    first: Time,
    last: Time,
    count: u32,
}

impl Series {
    /// Counts a packet.
    pub fn add(&mut self, now: Time) {
        if !self.has(1, now) {
            (self.first, self.count) = (now, 0);
        }
        (self.last, self.count) = (now, self.count.saturating_add(1));
    }

    /// Whether such packets keep arriving.
    pub fn lasts(&self, now: Time) -> bool {
        self.has(PACKETS_MIN, now)
    }

    fn has(&self, count: u32, now: Time) -> bool {
        self.count >= count && now.since(self.last) <= GAP_MAX
    }
}

/// Detects two senders behind one link. Each has its own clock and its own sequence numbers, so
/// these keep stepping back. Containers, and hosts that booted together, differ only in the numbers.
#[derive(Debug, Default)]
struct Senders {
    previous: Option<(Time, u16)>,
    /// The sequence numbers before and after their last step back.
    step: (u16, u16),
    clock_steps: Series,
    seq_steps: Series,
}

impl Senders {
    fn note(&mut self, now: Time, sent: Time, seq: u16) {
        let Some((sent_before, seq_before)) = self.previous.replace((sent, seq)) else { return };
        let seq_order = seq.wrapping_sub(seq_before).cast_signed().cmp(&0);
        if sent_before.since(sent) > OVERTAKING_MAX {
            self.clock_steps.add(now);
        } else if seq_order.is_lt() && sent > sent_before {
            let (high, low) = std::mem::replace(&mut self.step, (seq_before, seq));
            match seq_before.wrapping_sub(high).max(seq.wrapping_sub(low)) {
                // An engine that keeps restarting may reach the same number each time.
                0 if !self.seq_steps.has(STEPS_BACK_MIN, now) => {}
                0..=SEQ_STEP_MAX => self.seq_steps.add(now),
                _ => self.seq_steps = Series::default(),
            }
        }
    }

    fn are_two(&self, now: Time) -> bool {
        [self.clock_steps, self.seq_steps].iter().any(|it| it.has(STEPS_BACK_MIN, now))
    }
}

/// The observations about one host. Their size is fixed.
#[derive(Debug, Default)]
pub(crate) struct Signs {
    rejected: Option<(Sign, Series)>,
    /// Its pings since its last answer.
    pings: Series,
    senders: [Senders; crate::LINKS as usize],
}

impl Signs {
    pub(crate) fn rejected(&mut self, now: Time, sign: Sign) {
        // The first sign stays, or it would alternate between the links.
        self.rejected.take_if(|(_, series)| !series.has(1, now));
        let (first, series) = self.rejected.get_or_insert((sign, Series::default()));
        if *first == sign {
            series.add(now);
        }
    }

    pub(crate) fn pinged(&mut self, now: Time, ping: &PingBody) {
        self.pings.add(now);
        self.rejected.take_if(|(sign, _)| !matches!(sign, Sign::OtherAddress(_)));
        if let Some(sent) = wire::unstamp(ping.time) {
            self.senders[usize::from(ping.link % crate::LINKS)].note(now, sent, ping.seq);
        }
    }

    pub(crate) fn answered(&mut self) {
        self.pings = Series::default();
    }

    /// The most specific sign.
    pub(crate) fn current(&self, now: Time) -> Option<Sign> {
        let Series { first, last, .. } = self.pings;
        let is_one_way = self.pings.lasts(now) && last.since(first) >= ONE_WAY_MIN;
        let rejected = self.rejected.filter(|(_, series)| series.lasts(now));
        let two = self.senders.iter().any(|it| it.are_two(now)).then_some(Sign::TwoSenders);
        two.or(rejected.map(|(sign, _)| sign)).or(is_one_way.then_some(Sign::OneWay))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> Time {
        Time::ZERO + Duration::from_secs(seconds)
    }

    /// `ping` gives the clock and the sequence number of the ping that arrives in each second.
    fn finds_two(ping: fn(u64) -> (u64, u64)) -> bool {
        let mut senders = Senders::default();
        (0..200).any(|n| {
            senders.note(at(n), at(ping(n).0), ping(n).1 as u16);
            senders.are_two(at(n))
        })
    }

    #[test]
    fn two_senders_differ_in_their_clocks_or_numbers() {
        assert!(finds_two(|n| (n + n % 2 * 600, 0)));
        assert!(finds_two(|n| (n, n % 2 * (500 + n))));
    }

    #[test]
    fn one_sender_is_not_taken_for_two() {
        assert!(!finds_two(|n| (n % 20, n % 20)), "reboots");
        assert!(!finds_two(|n| (n, n % 3 * 7)), "restarts");
        assert!(!finds_two(|n| (n ^ 1, (n ^ 1) * 9)), "reordering");
        assert!(!finds_two(|n| (n, n * 40_000)), "wraparound");
    }

    #[test]
    fn a_sign_needs_several_packets_and_ends_with_them() {
        let (mut signs, sign) = (Signs::default(), Sign::Undecryptable([10, 0, 0, 2].into()));
        for second in [1, 100, 101, 102] {
            assert_eq!(signs.current(at(second)), None);
            signs.rejected(at(second), sign);
        }
        assert_eq!((signs.current(at(103)), signs.current(at(120))), (Some(sign), None));
    }
}
