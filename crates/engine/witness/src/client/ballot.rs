//! Decides which vote the engine gets.
//!
//! A lease lasts as long as its ring. The vote of a witness without leases ends with the
//! connection, and could go back and forth until both halves survive and count each other as reset.
//! So a half that loses such a vote early is barred until its own watchdog has expired.
//!
//! Source: `spec/witness.md` §8.

use std::time::Duration;

use base::Time;
use serde::{Deserialize, Serialize};

use super::Settings;
use crate::wire::{Algorithm, Denial, Heuristics, Ring};

/// What a client leaves for the next one on the same engine.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Memory {
    /// The ring of the last ACK, unless a NACK has followed.
    granted: Option<Ring>,
    /// Whether the last ACK came from a witness with leases.
    is_leased: bool,
    /// The members, while an administrator's command replaces the witness.
    forced: Option<Vec<u32>>,
    /// The ring whose missing nodes an administrator has confirmed to be off.
    confirmed: Option<Ring>,
    /// Whether the node is barred, or would be if it lost the vote now.
    is_unsettled: bool,
}

impl Memory {
    pub fn is_leased(&self) -> bool {
        self.is_leased
    }
}

/// The witness's answer for this ring, on this connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Answer {
    None,
    /// The witness may still reject the administrator's command.
    Requested,
    Granted,
    Denied(Option<Denial>),
}

#[derive(Debug)]
pub(super) struct Ballot {
    timeout: Duration,
    settled: Duration,
    /// Upstream's rule for `lms` with `wait_for_all`.
    always_keeps: bool,
    memory: Memory,
    ring: Option<Ring>,
    answer: Answer,
    /// The last vote for this ring.
    last: Option<bool>,
    /// Until this time, a new ring waits for a witness that may only be restarting.
    waits_until: Time,
    settles_at: Time,
    barred_until: Time,
    /// Whether the missing nodes may have quorum without the witness.
    pub may_have_rival: bool,
}

impl Ballot {
    pub fn new(settings: &Settings, memory: Memory) -> Ballot {
        Ballot {
            timeout: settings.timeout,
            settled: settings.settled,
            always_keeps: settings.algorithm == Algorithm::Lms && settings.waits_for_all,
            memory,
            ring: None,
            answer: Answer::None,
            last: None,
            waits_until: Time::ZERO,
            settles_at: Time::ZERO,
            barred_until: Time::ZERO,
            may_have_rival: false,
        }
    }

    pub fn memory(&self) -> &Memory {
        &self.memory
    }

    pub fn had_vote(&self) -> bool {
        self.memory.granted.is_some()
    }

    pub fn is_forced(&self) -> bool {
        self.memory.forced.is_some()
    }

    pub fn has_answer(&self) -> bool {
        matches!(self.answer, Answer::Granted | Answer::Denied(_))
    }

    pub fn is_granted(&self) -> bool {
        self.answer == Answer::Granted
    }

    fn was_granted(&self) -> bool {
        self.had_vote() && self.memory.granted == self.ring
    }

    pub fn must_abstain(&self) -> bool {
        self.may_have_rival && self.memory.confirmed != self.ring
    }

    /// Whether this node may pass its vote to other members, or use theirs. Only a lease belongs to
    /// the whole ring.
    pub fn may_share(&self, now: Time) -> bool {
        (self.memory.is_leased || !self.had_vote())
            && !matches!(self.answer, Answer::Denied(_))
            && !self.is_forced()
            && now >= self.barred_until
    }

    /// Whether the partition runs the services, if the votes say more about that than the CIB.
    pub fn runs_services(&self) -> Option<Heuristics> {
        let has_stopped = self.last == Some(false) && !self.memory.is_leased;
        if self.was_granted() || (self.is_forced() && self.answer != Answer::Requested) {
            Some(Heuristics::Pass)
        } else {
            (has_stopped || !self.had_vote()).then_some(Heuristics::Fail)
        }
    }

    /// Why the engine has no vote although the witness has answered.
    pub fn explanation(&self) -> Option<&'static str> {
        match self.answer {
            Answer::Denied(denial) => denial.map(Denial::explanation),
            Answer::Granted if self.last == Some(false) => Some(
                "this node lost the vote during a split, and other nodes may count it as reset",
            ),
            _ => None,
        }
    }

    pub fn on_ring(&mut self, now: Time, ring: Ring, members: &[u32]) {
        if self.ring.replace(ring).is_none() {
            self.waits_until = now + self.timeout;
            if self.memory.is_unsettled {
                self.barred_until = now + self.settled;
            }
        }
        // The administrator has not confirmed that a node which leaves now is off.
        let stays = |old: &Vec<u32>| {
            self.answer != Answer::Requested && old.iter().all(|node| members.contains(node))
        };
        self.memory.forced = self.memory.forced.take().filter(stays).map(|_| members.to_vec());
        (self.answer, self.last) = (Answer::None, None);
    }

    /// `alive` is the witness's last sign of life, if the connection was ready.
    pub fn on_disconnected(&mut self, alive: Option<Time>) {
        self.answer = Answer::None;
        self.waits_until = alive.map_or(self.waits_until, |at| at + self.timeout);
    }

    pub fn on_granted(&mut self, is_leased: bool) {
        self.answer = Answer::Granted;
        self.memory = Memory { granted: self.ring, is_leased, forced: None, ..self.memory };
    }

    pub fn on_denied(&mut self, denial: Option<Denial>) {
        self.answer = Answer::Denied(denial);
        if denial != Some(Denial::NotStored) {
            (self.memory.granted, self.memory.forced) = (None, None);
        }
    }

    /// The witness no longer has a record of the vote.
    pub fn end_lease(&mut self) {
        self.memory.is_leased = false;
    }

    pub fn force(&mut self, members: Vec<u32>, asks_witness: bool) {
        if self.last != Some(true) {
            (self.memory.forced, self.memory.confirmed) = (Some(members), self.ring);
            self.answer = if asks_witness { Answer::Requested } else { Answer::None };
            self.barred_until = Time::ZERO;
        }
    }

    /// The vote for the engine. With `None`, the engine keeps its vote, and a new ring waits.
    ///
    /// A partition that has quorum by itself keeps no lease, so that its votes show a lost witness.
    pub fn cast(&mut self, now: Time, is_needed: bool, expects_answer: bool) -> Option<bool> {
        if !is_needed {
            (self.memory.forced, self.settles_at) = (None, Time::ZERO);
        }
        let uses_lease = self.memory.is_leased && is_needed;
        let may_wait = expects_answer || (uses_lease && now < self.waits_until);
        let vote = match self.answer {
            _ if is_needed && now < self.barred_until => Some(false),
            _ if self.must_abstain() => Some(false),
            Answer::Granted => Some(true),
            Answer::Requested => Some(false),
            _ if self.is_forced() => Some(true),
            Answer::Denied(_) => Some(false),
            Answer::None if self.was_granted() && (uses_lease || self.always_keeps) => Some(true),
            Answer::None if may_wait && self.last != Some(false) => None,
            Answer::None => Some(false),
        };
        if vote == Some(true) && self.last != vote && is_needed && !self.memory.is_leased {
            self.settles_at = now + self.settled;
        } else if vote == Some(false) && now < self.settles_at {
            (self.settles_at, self.barred_until) = (Time::ZERO, now + self.settled);
        }
        self.last = vote.or(self.last);
        self.memory.is_unsettled = now < self.barred_until
            || (now < self.settles_at && !self.is_forced() && !self.memory.is_leased);
        debug_assert!(
            vote != Some(true) || self.was_granted() || self.is_forced(),
            "a vote for a ring that has got none: {self:?}"
        );
        vote
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::{Tests, Tls};

    #[test]
    fn a_forced_minority_keeps_its_vote_when_the_client_restarts() {
        let settings = Settings {
            cluster: "c".into(),
            node: 1,
            tls: Tls::Required,
            algorithm: Algorithm::Lms,
            tie_breaker: Default::default(),
            keeps_active: true,
            timeout: Duration::from_secs(10),
            settled: Duration::ZERO,
            tests: Tests::None,
            waits_for_all: false,
            votes: None,
        };
        let start = |memory| {
            let mut ballot = Ballot { may_have_rival: true, ..Ballot::new(&settings, memory) };
            ballot.on_ring(Time::ZERO, Ring { node: 1, seq: 4 }, &[1]);
            ballot
        };
        let mut first = start(Memory::default());
        assert_eq!(first.cast(Time::ZERO, true, false), Some(false));
        first.force(vec![1], false);
        assert_eq!(start(first.memory().clone()).cast(Time::ZERO, true, false), Some(true));
    }
}
