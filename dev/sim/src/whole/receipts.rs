//! What a node has received from the witness. The judge reads this instead of the client's core.

use corosync_client::RingId;
use witness::wire::{Denial, Message, Ring, Vote};

use super::nodes::Nodes;

/// `admin_epoch` and `epoch`.
pub(super) type Version = (u64, u64);

/// What one node has received.
#[derive(Default)]
pub(super) struct Receipts {
    /// The ring of the last ACK, unless a NACK has followed. Without leases, it ends with the connection.
    pub granted: Option<Ring>,
    /// The ring of the last NACK, unless an ACK has followed.
    pub refused: Option<Ring>,
    /// The members in which an administrator has replaced the witness, until that answers.
    pub forced: Option<Nodes>,
    /// The highest version that the node's CIB has had.
    pub highest_version: Version,
    /// A ring for which the client has cast a vote that it did not have.
    pub unearned: Option<Ring>,
}

impl Receipts {
    pub fn on_message(&mut self, message: &Message) {
        if let Some(vote @ (Vote::Ack | Vote::Nack)) = message.vote {
            self.refused = message.ring.filter(|_| vote == Vote::Nack);
        }
        match message.vote {
            Some(Vote::Ack) => (self.granted, self.forced) = (message.ring, None),
            // The witness has not given the vote to another ring then.
            Some(Vote::Nack) if message.denial == Some(Denial::NotStored) => {}
            Some(Vote::Nack) => _ = self.granted.take_if(|it| Some(*it) == message.ring),
            _ => {}
        }
    }

    pub fn on_cast(&mut self, ring: RingId, members: &[u32]) {
        let ring = Ring { node: ring.node.0, seq: ring.seq };
        let stays = |at: &usize| members.contains(&(*at as u32 + 1));
        if self.granted != Some(ring)
            && !self.forced.as_ref().is_some_and(|it| it.iter().all(stays))
        {
            self.unearned = Some(ring);
        }
    }
}
