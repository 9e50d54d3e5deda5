//! What a service needs while it applies a change, and what it produces.

use std::collections::BTreeMap;

use crate::ids::{Bytes, Call, ClientId, Id, Session, Stamp};
use crate::protocol::locks::Terms;
use crate::protocol::{Level, Notice, Outcome, Topic};

/// A result for the clients of this node.
#[derive(Debug)]
pub(crate) enum Effect {
    Reply(Call, Outcome),
    /// The request is queued. Its reply follows later.
    Waiting(Call),
    /// An `Operation::Cancel` found no waiting request.
    NotWaiting(Call),
    Notice(ClientId, Notice),
    /// A notice for every client that watches its topic.
    Broadcast(Notice),
    /// The state has the [`Claim`]s of this node's clients again, except for the `lost` locks, each
    /// given by its client and its number.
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

/// The local daemon, which collects the results for its own clients while it applies a change. The
/// resulting state must not depend on it.
pub(crate) struct Observer {
    pub session: Session,
    /// The number of watches on each checkpoint, by name. Unwatched checkpoints cause no notices,
    /// which saves copying their data.
    pub watched: BTreeMap<Bytes, usize>,
    pub effects: Vec<Effect>,
}

impl Observer {
    pub fn watch(&mut self, topic: &Topic) {
        if let Topic::Sections { name, .. } = topic {
            *self.watched.entry(name.clone()).or_default() += 1;
        }
    }

    pub fn unwatch(&mut self, topic: &Topic) {
        if let Topic::Sections { name, .. } = topic
            && let Some(count @ 2..) = self.watched.remove(name)
        {
            self.watched.insert(name.clone(), count - 1);
        }
    }
}

pub(crate) struct Context<'a> {
    /// The time on the node that sent the change.
    pub now: Stamp,
    /// The lowest level among the members.
    pub level: Level,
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

    /// Records a result if `session` is the local daemon. Each daemon produces only its own
    /// results.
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
