//! What a service needs while it applies a change, and what it produces.

use crate::ids::{Bytes, Call, ClientId, Id, Session, Stamp};
use crate::protocol::locks::Terms;
use crate::protocol::{Notice, Outcome};

/// A result for the clients of this node.
#[derive(Debug)]
pub(crate) enum Effect {
    Reply(Call, Outcome),
    /// The request is queued. Its reply follows later.
    Waiting(Call),
    Notice(ClientId, Notice),
    /// A notice for every client that watches its topic.
    Broadcast(Notice),
    /// The claims of this node are restored, except these locks.
    Restored {
        lost: Vec<(ClientId, u64)>,
    },
}

wire! {
    /// An object that a client has opened, or a lock that it holds.
    pub(crate) enum Claim {
        Resource { name: Bytes } = 0,
        Lock { terms: Terms, token: Id } = 1,
        Checkpoint(Id) = 2,
        Channel { id: Id, name: Bytes } = 3,
        Queue { id: Id, notifies: bool } = 4,
    }
}

/// The node that applies a change. The resulting state must not depend on it.
pub(crate) struct Observer {
    pub session: Session,
    /// Whether a client watches sections. If none does, their data is not copied into notices.
    pub watches_sections: bool,
    pub effects: Vec<Effect>,
}

pub(crate) struct Context<'a> {
    /// The time on the node that sent the change.
    pub now: Stamp,
    pub last_id: &'a mut Id,
    pub observer: &'a mut Observer,
}

impl Context<'_> {
    /// Ids follow the clock in microseconds, so that they keep rising after the state is lost.
    pub fn next_id(&mut self) -> Id {
        let micros = u64::try_from(self.now.0 / 1000).unwrap_or(0);
        *self.last_id = self.last_id.saturating_add(1).max(micros);
        *self.last_id
    }

    pub fn emit(&mut self, session: Session, effect: Effect) {
        if session == self.observer.session {
            self.observer.effects.push(effect);
        }
    }

    pub fn reply(&mut self, call: Call, outcome: Outcome) {
        self.emit(call.client.session, Effect::Reply(call, outcome));
    }

    pub fn notify(&mut self, client: ClientId, notice: Notice) {
        self.emit(client.session, Effect::Notice(client, notice));
    }

    pub fn broadcast(&mut self, notice: Notice) {
        self.observer.effects.push(Effect::Broadcast(notice));
    }
}
