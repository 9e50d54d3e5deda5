//! Gives the votes of one cluster: withdraws the vote, stores the lease, and then grants it.
//!
//! Source: `spec/witness.md` §4, §8.

use std::collections::VecDeque;
use std::fmt;
use std::time::Duration;

use base::Time;

use super::{Id, Output, Session};
use crate::lease::Lease;
use crate::partition::{Nodes, Partition, Report};
use crate::wire::{Denial, Kind, Message, Vote};
use crate::{choice, removed};

const STORE_RETRY_DELAY: Duration = Duration::from_secs(1);

type Sessions<'a> = [(Id, &'a mut Session)];

/// Why no new ring would get the vote.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum VoteBlocker {
    /// With the system's error, if that is known.
    Disk(Option<String>),
    /// The ids of two nodes whose reports contradict each other, or twice that of a node without one.
    Disagreement(u32, u32),
    /// The lease has no members yet.
    NeverWhole,
}

impl fmt::Display for VoteBlocker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            VoteBlocker::Disk(None) => write!(f, "it cannot write to its disk"),
            VoteBlocker::Disk(Some(error)) => write!(f, "it cannot write to its disk: {error}"),
            VoteBlocker::Disagreement(one, other) if one == other => {
                write!(f, "the node with the id {one} does not report its membership")
            }
            VoteBlocker::Disagreement(one, other) => write!(
                f,
                "the nodes with the ids {one} and {other} report different node lists or rings; \
                 compare their corosync.conf"
            ),
            VoteBlocker::NeverWhole => {
                write!(f, "all nodes must first be connected at the same time")
            }
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct Record {
    /// The lease on the disk.
    pub lease: Option<Lease>,
    /// The lease that is being written. Nothing is decided meanwhile.
    storing: Option<Lease>,
    next_store: Time,
    has_failed_store: bool,
    /// What the reports lack, and from when that is more than a change in progress.
    stall: Option<(VoteBlocker, Time)>,
    pub last_closed: Time,
    /// When to decide again.
    pub deadline: Option<Time>,
}

impl Record {
    pub fn is_blank(&self) -> bool {
        self.lease.is_none() && self.storing.is_none()
    }

    pub fn hindrance(&self, now: Time) -> Option<VoteBlocker> {
        let stall = self.stall.as_ref().filter(|(_, from)| *from <= now).map(|it| it.0.clone());
        stall.or(self.has_failed_store.then_some(VoteBlocker::Disk(None)))
    }

    pub fn on_stored(&mut self, now: Time, is_stored: bool) {
        self.has_failed_store = !is_stored;
        match self.storing.take() {
            Some(lease) if is_stored => self.lease = Some(lease),
            _ => self.next_store = now + STORE_RETRY_DELAY,
        }
    }

    pub fn decide(&mut self, now: Time, sessions: &mut Sessions<'_>, out: &mut VecDeque<Output>) {
        self.deadline = None;
        let stalled_from = self.stall.take().map(|it| it.1);
        let Some((_, any)) = sessions.first() else { return };
        let (cluster, algorithm, lease) = (any.cluster.clone(), any.algorithm, self.lease.as_ref());
        let (tie_breaker, stalled_from) =
            (any.tie_breaker, stalled_from.unwrap_or(now + any.silence_max()));
        let all = Vec::from_iter(sessions.iter().map(|(_, it)| it.report.clone()));
        let removed = removed::find(lease, &all);
        let (ignored, reports): (Vec<Report>, _) =
            all.into_iter().partition(|it| removed.contains(&it.node));
        let conflict = choice::conflict(algorithm, &reports);
        let stall = conflict.map(|(one, other)| VoteBlocker::Disagreement(one, other));
        let is_new = lease.is_some_and(|it| it.members.is_empty());
        self.stall =
            stall.or(is_new.then_some(VoteBlocker::NeverWhole)).map(|it| (it, stalled_from));
        if conflict.is_some() || self.storing.is_some() {
            return;
        }
        mark_removed(&removed, sessions, out);
        for partition in Partition::all(&ignored).iter().filter(|it| !it.members.is_empty()) {
            // Clients of earlier releases reject a new reason.
            send_vote(partition, Err(Denial::Outdated), sessions, out);
        }
        let partitions = Partition::all(&reports);
        let winner = choice::choose(algorithm, tie_breaker, lease, &partitions);
        self.deadline = winner.and_then(|it| self.rivals_due(it, sessions)).filter(|at| now < *at);
        if self.deadline.is_some() {
            return;
        }
        for loser in partitions.iter().filter(|it| winner.is_none_or(|w| !std::ptr::eq(w, *it))) {
            let obstacle = choice::obstacle(algorithm, lease, loser).filter(|_| winner.is_none());
            send_vote(loser, Err(obstacle.unwrap_or(Denial::OtherPartition)), sessions, out);
        }
        let is_withdrawn = sessions.iter().all(|(_, it)| it.unconfirmed.is_none());
        let Some(winner) = winner.filter(|_| is_withdrawn) else { return };
        let next = lease.unwrap_or(&Lease::first(winner)).passed_to(winner);
        if lease.is_some_and(|it| it.is_held_by(winner) || *it == next) {
            send_vote(winner, Ok(()), sessions, out);
        } else if now < self.next_store {
            send_vote(winner, Err(Denial::NotStored), sessions, out);
        }
        if lease == Some(&next) {
            self.has_failed_store = false;
            return;
        }
        if now < self.next_store {
            self.deadline = Some(self.next_store);
        } else {
            self.storing = Some(next.clone());
            out.push_back(Output::Store(cluster, next));
        }
    }

    /// Until when a better partition may still connect. A decision is final, so after an outage of
    /// the witness it must not go to the first node that is back.
    fn rivals_due(&self, winner: &Partition<'_>, sessions: &Sessions<'_>) -> Option<Time> {
        let lease = self.lease.as_ref();
        let is_holder =
            |it: &Lease| it.is_held_by(winner) || (it.is_within(winner) && winner.had_vote());
        let connected = sessions.iter().filter(|(_, it)| !it.is_removed).count();
        let are_all_here = connected >= winner.configured.len();
        if are_all_here || winner.is_majority() || lease.is_some_and(is_holder) {
            return None;
        }
        // A half does not wait for a closed connection, which is how an orderly shutdown looks.
        let is_outnumbered = lease.is_some_and(|it| winner.size() * 2 < it.members.len());
        let closed = if is_outnumbered { self.last_closed } else { Time::ZERO };
        let own = sessions.iter().filter(|(_, it)| winner.client(it.report.node).is_some());
        own.map(|(_, it)| it.since.max(closed) + it.silence_max()).min()
    }

    pub fn check_invariants(&self, sessions: &Sessions<'_>) {
        let granted = || sessions.iter().filter(|(_, it)| it.vote == Some(Ok(())));
        debug_assert!(
            granted().zip(granted().skip(1)).all(|(a, b)| a.1.report.ring == b.1.report.ring),
            "two partitions have the vote: {sessions:?}"
        );
        let is_stored = |ring| self.lease.iter().any(|it| it.ring == ring || it.members.is_empty());
        debug_assert!(
            granted().all(|(_, it)| is_stored(it.report.ring)),
            "a vote is not on the disk: {self:?}, {sessions:?}"
        );
        debug_assert!(self.lease.iter().all(|it| it.newcomers.is_subset(&it.members)));
    }
}

fn mark_removed(removed: &Nodes, sessions: &mut Sessions<'_>, out: &mut VecDeque<Output>) {
    for (_, session) in sessions {
        let is_removed = removed.contains(&session.report.node);
        if !std::mem::replace(&mut session.is_removed, is_removed) && is_removed {
            out.push_back(session.log("is ignored: the other nodes no longer list it"));
        }
    }
}

/// Sends the vote to each client of the partition that does not have it yet.
fn send_vote(
    partition: &Partition<'_>,
    vote: Result<(), Denial>,
    sessions: &mut Sessions<'_>,
    out: &mut VecDeque<Output>,
) {
    let is_due = |it: &Session| partition.client(it.report.node).is_some() && it.vote != Some(vote);
    for (id, session) in sessions.iter_mut().filter(|(_, it)| is_due(it)) {
        let report = &mut session.report;
        session.votes_sent = session.votes_sent.wrapping_add(1);
        if vote.is_err() && (report.had_vote || report.is_forced) {
            session.unconfirmed = Some(session.votes_sent);
        }
        let text = match vote {
            Ok(()) if report.is_forced => "gets the vote by an administrator's command".to_owned(),
            Ok(()) => "gets the vote".to_owned(),
            Err(denial) => format!("gets no vote: {}", denial.explanation()),
        };
        (session.vote, report.had_vote) = (Some(vote), vote.is_ok());
        report.is_forced &= vote == Err(Denial::NotStored);
        let members = Vec::from_iter(partition.members.iter().map(u32::to_string)).join(", ");
        out.push_back(session.log(&format!("{text}; its partition: {members}")));
        let message = Message {
            vote: Some(if vote.is_ok() { Vote::Ack } else { Vote::Nack }),
            ring: Some(partition.ring),
            denial: vote.err().filter(|_| session.has_leases),
            ..Message::new(Kind::Vote, Some(session.votes_sent))
        };
        out.push_back(Output::Send(*id, message.into()));
    }
}
