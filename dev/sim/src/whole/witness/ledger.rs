//! What was on the wire at both ends of the witness's connections, and what its disk has synced. The
//! judge reads this instead of the cores.

use std::collections::BTreeMap;

use witness::server::Id;
use witness::wire::{Kind, ListKind, Message, Ring, Vote};

use crate::whole::nodes::{Nodes, names};
use crate::whole::receipts::Version;
use crate::whole::tcp::host_of;

/// The reports of one ring.
#[derive(Clone, Default)]
pub(in crate::whole) struct Reported {
    pub ring: Ring,
    pub members: Nodes,
    /// The members that have reported it. A client without leases sends no version.
    pub connected: BTreeMap<usize, Option<Version>>,
}

impl Reported {
    pub fn is_complete(&self) -> bool {
        self.members.iter().all(|at| self.connected.contains_key(at))
    }
}

/// A write to the disk, with the reports at its start.
#[derive(Clone)]
pub(in crate::whole) struct Decision {
    pub winner: Reported,
    pub rivals: Vec<Reported>,
    /// [`Ledger::newest`] before it.
    pub newest: Version,
}

#[derive(Default)]
struct Client {
    ring: Ring,
    members: Nodes,
    version: Option<Version>,
    vote: Holding,
}

#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum Holding {
    #[default]
    No,
    Yes,
    /// Until the client confirms the NACK with this number.
    Until(Option<u32>),
}

#[derive(Default)]
pub(in crate::whole) struct Ledger {
    /// Rises when the witness forgets the cluster.
    pub enrolment: u32,
    /// Those that have given the vote to another ring, since the enrolment.
    pub decisions: Vec<Decision>,
    /// The highest version among the reports of the holders, when the witness last wrote.
    pub newest: Version,
    /// The ring of the last ACK, and its members.
    pub granted: Option<(Ring, Nodes)>,
    /// The first ACK that came before its time.
    pub too_early: Option<String>,
    clients: BTreeMap<Id, Client>,
}

impl Ledger {
    pub fn holders(&self) -> Option<&Reported> {
        self.decisions.last().map(|it| &it.winner)
    }

    pub(super) fn forget(&mut self) {
        *self = Ledger { enrolment: self.enrolment + 1, ..Ledger::default() };
    }

    pub(super) fn on_closed(&mut self, id: Id) {
        self.clients.remove(&id);
    }

    pub(super) fn on_received(&mut self, id: Id, message: &Message) {
        let client = self.clients.entry(id).or_default();
        if message.list == Some(ListKind::Membership) {
            client.ring = message.ring.unwrap_or_default();
            client.members = message.nodes.iter().map(|it| it.id as usize - 1).collect();
            match (message.had_vote, client.vote) {
                (Some(true), Holding::No) => client.vote = Holding::Yes,
                // The ACK came for a ring that had ended.
                (Some(false), _) => client.vote = Holding::No,
                _ => {}
            }
        }
        client.version = message.revision.map(|it| it.version).or(client.version);
        if message.kind == Kind::VoteReply && client.vote == Holding::Until(message.number) {
            client.vote = Holding::No;
        }
    }

    pub(super) fn on_sent(&mut self, id: Id, message: &Message) {
        let Some(client) = self.clients.get_mut(&id) else { return };
        match (message.vote, client.vote) {
            (Some(Vote::Nack), Holding::Yes) => client.vote = Holding::Until(message.number),
            (Some(Vote::Ack), _) => {
                client.vote = Holding::Yes;
                let members = client.members.clone();
                self.on_granted(message.ring.unwrap_or_default(), members);
            }
            _ => {}
        }
    }

    fn on_granted(&mut self, ring: Ring, members: Nodes) {
        let is_rival = |it: &(&Id, &Client)| it.1.vote != Holding::No && it.1.ring != ring;
        let why = match self.clients.iter().find(is_rival) {
            Some((id, _)) => {
                Some(format!("n{} has confirmed that it has lost it", host_of(*id) + 1))
            }
            None if self.holders().is_some_and(|it| it.ring != ring) => {
                Some("the disk has that decision".into())
            }
            None => None,
        };
        let what = why.map(|why| format!("{} gets the vote before {why}", names(&members)));
        self.too_early = self.too_early.take().or(what);
        self.granted = Some((ring, members));
    }

    /// The witness begins to write the lease of this ring.
    pub(super) fn decide(&self, ring: Ring) -> Decision {
        let mut all: BTreeMap<Ring, Reported> = BTreeMap::new();
        for (id, client) in self.clients.iter().filter(|it| !it.1.members.is_empty()) {
            let reported = all.entry(client.ring).or_default();
            (reported.ring, reported.members) = (client.ring, client.members.clone());
            reported.connected.insert(host_of(*id), client.version);
        }
        let winner = all.remove(&ring).unwrap_or(Reported { ring, ..Reported::default() });
        Decision { winner, rivals: all.into_values().collect(), newest: self.newest }
    }

    pub(super) fn on_synced(&mut self, decision: Decision) {
        let winner = &decision.winner;
        let versions = winner.members.iter().map(|at| winner.connected.get(at).copied().flatten());
        self.newest = versions.map(|it| it.unwrap_or(self.newest)).max().unwrap_or(self.newest);
        if self.holders().is_none_or(|it| (it.ring, &it.members) != (winner.ring, &winner.members))
        {
            self.decisions.push(decision);
        }
    }
}
