//! This daemon's copy of the state, and the results that it withholds from its clients until all
//! members have confirmed the operations that caused them.

use std::collections::{BTreeMap, VecDeque};

use super::message::{Settled, Version};
use crate::ids::{Session, Stamp};
use crate::protocol::locks::LockStatus;
use crate::protocol::{Level, Reply};
use crate::state::context::{Effect, Observer};
use crate::state::sessions::Membership;
use crate::state::{Operation, State};
use crate::wire;

/// A snapshot that is arriving, and the operations that follow it.
struct Transfer {
    /// The version of the snapshot.
    start: Version,
    /// The sender's [`Store::settled`].
    settled: Settled,
    snapshot: Vec<u8>,
    backlog: Vec<(Stamp, Session, Operation)>,
}

pub(super) struct Store {
    /// During a transfer this is the previous state, which is needed if all daemons with the newer
    /// state are lost.
    copy: Option<(Version, State)>,
    /// The copy as it was when it could last acknowledge writes.
    settled: Settled,
    /// The level of the last quorate round.
    level: Level,
    received: Version,
    transfer: Option<Transfer>,
    observer: Observer,
    /// Results, each with the position that all members must have received.
    held: VecDeque<(u64, Effect)>,
}

impl Store {
    pub fn new(session: Session) -> Store {
        let observer = Observer { session, watched: BTreeMap::new(), effects: Vec::new() };
        let (copy, settled, level, received, transfer, held) = Default::default();
        Store { copy, settled, level, received, transfer, observer, held }
    }

    pub fn state(&self) -> Option<&State> {
        self.copy.as_ref().map(|(_, state)| state)
    }

    pub fn version(&self) -> Option<Version> {
        self.copy.as_ref().map(|(version, _)| *version)
    }

    /// The version that the group has reached.
    pub fn received(&self) -> Version {
        self.received
    }

    pub fn is_current(&self) -> bool {
        self.version() == Some(self.received)
    }

    pub fn settled(&self) -> Settled {
        self.settled
    }

    pub fn level(&self) -> Level {
        self.level
    }

    /// The version of the snapshot that has not arrived completely, if clients had used its state.
    pub fn missing_data(&self) -> Option<Version> {
        self.transfer.as_ref().filter(|it| it.settled.is_used).map(|it| it.start)
    }

    pub fn observer(&mut self) -> &mut Observer {
        &mut self.observer
    }

    /// Begins a quorate round with this daemon's state, or with an empty one if it has none.
    pub fn enter(&mut self, start: Version, level: Level, now: Stamp, membership: Membership) {
        let (version, state) = self.copy.get_or_insert_default();
        (*version, self.received, self.transfer) = (start, start, None);
        self.level = level;
        state.enter(&mut self.observer, level, now, membership);
        self.hold_effects();
        self.settle();
    }

    /// Begins a quorate round whose state another daemon sends.
    pub fn await_snapshot(&mut self, start: Version, level: Level, settled: Settled) {
        let transfer = Transfer { start, settled, snapshot: Vec::new(), backlog: Vec::new() };
        (self.received, self.level, self.transfer) = (start, level, Some(transfer));
    }

    pub fn apply(&mut self, stamp: Stamp, from: Session, operation: Operation) {
        self.received = self.received.next(from.node.0.into());
        match (&mut self.transfer, &mut self.copy) {
            (Some(transfer), _) => transfer.backlog.push((stamp, from, operation)),
            (None, Some((version, state))) => {
                *version = self.received;
                state.apply(&mut self.observer, self.level, stamp, from, operation);
                self.hold_effects();
                self.settle();
            }
            (None, None) => {}
        }
    }

    /// Returns false if the snapshot is complete but invalid.
    pub fn add_piece(&mut self, data: &[u8], is_last: bool) -> bool {
        self.received = self.received.next(0);
        match (&mut self.transfer, &mut self.copy) {
            (Some(transfer), _) => transfer.snapshot.extend_from_slice(data),
            (None, Some((version, _))) => {
                *version = self.received;
                self.settle();
            }
            (None, None) => {}
        }
        let Some(transfer) = self.transfer.take_if(|_| is_last) else { return true };
        let Some(mut state) = wire::decode::<State>(&transfer.snapshot) else { return false };
        for (stamp, from, operation) in transfer.backlog {
            state.apply(&mut self.observer, self.level, stamp, from, operation);
        }
        // Drop the results of these operations. The clients have missed earlier results, too, and
        // are notified of the whole gap.
        self.observer.effects.clear();
        (self.copy, self.settled) = (Some((self.received, state)), transfer.settled);
        self.settle();
        true
    }

    fn settle(&mut self) {
        if let Some((version, state)) = self.copy.as_ref().filter(|(_, state)| state.may_grant()) {
            self.settled = Settled { is_used: state.is_used(), version: *version };
        }
    }

    fn hold_effects(&mut self) {
        let position = self.received.position();
        self.held.extend(self.observer.effects.drain(..).map(|effect| (position, effect)));
    }

    /// Holds a result until all members have received what it is based on.
    pub fn hold(&mut self, effect: Effect) {
        self.held.push_back((self.received.position(), effect));
    }

    /// Whether a lock was granted without the confirmation of a node that may now be in another
    /// quorate partition. That partition may have granted the same lock at the same moment.
    pub fn holds_unconfirmed_grant(&self) -> bool {
        let is_grant = |(_, effect): &(u64, Effect)| {
            matches!(effect, Effect::Reply(_, Ok(Reply::Lock(LockStatus::Granted { .. }))))
        };
        self.state().is_some_and(|state| !state.may_grant()) && self.held.iter().any(is_grant)
    }

    /// Takes the next held result, if its position is at most `stable`, the position that all
    /// members have confirmed.
    pub fn release(&mut self, stable: u64) -> Option<Effect> {
        self.held.pop_front_if(|(position, _)| *position <= stable).map(|(_, effect)| effect)
    }

    pub fn discard_results(&mut self) {
        self.held.clear();
    }
}
