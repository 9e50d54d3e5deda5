//! A simulated client that uses locks, checkpoints, events and queues. Its methods return requests,
//! each with its call number, for the caller to pass to the daemon.

use std::collections::BTreeMap;

use super::random::Random;
use ais::Error;
use ais::ids::{Bytes, Id, Nanos};
use ais::protocol::checkpoints::{
    Attributes, CheckpointCommand, Condition, SectionChange, Swap, Target,
};
use ais::protocol::events::{Content, EventCommand};
use ais::protocol::locks::{LockCommand, LockStatus, Mode, Queueing, Terms};
use ais::protocol::queues::{Message, Policy, QueueAttributes, QueueCommand};
use ais::protocol::{Command, Notice, Outcome, Reply, Request, Topic};

/// The number of lock resources. Their handles are 0 and 1; the constants below are the other
/// handles.
pub(super) const RESOURCES: u64 = 2;
const CHECKPOINT: u64 = 2;
const CHANNEL: u64 = 3;
const QUEUE: u64 = 4;

/// The key-value store in which each node writes rising values to its own key.
pub(super) const STORE: &str = "store";

const SECOND: Nanos = 1_000_000_000;

pub(super) fn key(node: usize) -> Bytes {
    Bytes(vec![node as u8])
}

/// What a call is for.
enum Purpose {
    Lock { lock: u64, terms: Terms },
    Put(u64),
    Other,
}

/// An outcome that the checker needs.
pub(crate) enum Observation {
    Granted { resource: u64, mode: Mode, token: Id },
    Stored(u64),
}

pub(crate) struct Client {
    pub serial: u64,
    /// The locks that it holds, by id.
    pub locks: BTreeMap<u64, Terms>,
    calls: BTreeMap<u64, Purpose>,
    last_number: u64,
}

impl Client {
    pub fn new(serial: u64) -> Client {
        Client { serial, locks: BTreeMap::new(), calls: BTreeMap::new(), last_number: QUEUE }
    }

    pub fn is_waiting(&self) -> bool {
        !self.calls.is_empty()
    }

    fn call(&mut self, purpose: Purpose, request: Request) -> (u64, Request) {
        self.last_number += 1;
        self.calls.insert(self.last_number, purpose);
        (self.last_number, request)
    }

    fn change(&mut self, command: Command) -> (u64, Request) {
        self.call(Purpose::Other, Request::Change { command, timeout: 2 * SECOND })
    }

    pub fn request(&mut self, request: Request) -> (u64, Request) {
        self.call(Purpose::Other, request)
    }

    /// Opens a resource if necessary, and requests its lock.
    pub fn lock(&mut self, terms: Terms, timeout: Nanos) -> Vec<(u64, Request)> {
        let (handle, name) = (terms.resource, Bytes(vec![terms.resource as u8]));
        let open = self.change(Command::Lock(LockCommand::Open { handle, name, create: true }));
        let watch = self.request(Request::Watch(Topic::Health));
        self.last_number += 1;
        let lock = self.last_number;
        let command = LockCommand::Acquire { lock, terms, queueing: Queueing::Blocking, signal: 0 };
        let request = Request::Change { command: Command::Lock(command), timeout };
        vec![open, watch, self.call(Purpose::Lock { lock, terms }, request)]
    }

    pub fn put(&mut self, node: usize, value: u64) -> (u64, Request) {
        let data = value.to_le_bytes()[..].into();
        let put = CheckpointCommand::Put {
            name: STORE.into(),
            id: key(node),
            data,
            lifetime: Nanos::MAX,
        };
        let request = Request::Change { command: Command::Checkpoint(put), timeout: Nanos::MAX };
        self.call(Purpose::Put(value), request)
    }

    /// The next random requests. `value` exceeds all values that this node has stored.
    pub fn act(&mut self, random: &mut Random, node: usize, value: u64) -> Vec<(u64, Request)> {
        let resource = random.below(RESOURCES as usize) as u64;
        let command = match random.below(16) {
            // Only one client of a node writes, so that the values arrive in rising order.
            0..=2 if self.serial.is_multiple_of(2) => return vec![self.put(node, value)],
            0..=7 if !self.locks.is_empty() && random.one_in(2) => {
                let lock = self.locks.pop_first().map_or(0, |(lock, _)| lock);
                Command::Lock(LockCommand::Release { lock })
            }
            0..=7 => {
                let mode = if random.one_in(4) { Mode::Shared } else { Mode::Exclusive };
                let terms = Terms { resource, mode, becomes_orphan: false, reports_waiters: false };
                return self.lock(terms, random.below(20) as Nanos * SECOND);
            }
            8 => {
                let handle = random.below(QUEUE as usize + 1) as u64;
                self.locks.retain(|_, terms| terms.resource != handle);
                // Closing the handle releases its locks, so ignore grants that still arrive.
                for purpose in self.calls.values_mut() {
                    if matches!(purpose, Purpose::Lock { terms, .. } if terms.resource == handle) {
                        *purpose = Purpose::Other;
                    }
                }
                Command::Close { handle }
            }
            9 if random.one_in(2) => Command::Swap(swap(random)),
            10 if random.one_in(4) => {
                return vec![self.request(Request::CheckFresh { asks_members: true })];
            }
            9 | 10 => Command::Checkpoint(checkpoint_command(random)),
            11 if random.one_in(3) => {
                return vec![self.request(Request::Subscribe {
                    handle: CHANNEL,
                    id: 1,
                    filters: vec![],
                })];
            }
            11 | 12 => Command::Event(event_command(random)),
            _ => Command::Queue(queue_command(random)),
        };
        vec![self.change(command)]
    }

    pub fn on_reply(&mut self, call: u64, outcome: Outcome) -> Result<Option<Observation>, String> {
        let purpose = self.calls.remove(&call).ok_or("a call was answered twice")?;
        Ok(match (purpose, outcome) {
            (Purpose::Lock { lock, terms }, Ok(Reply::Lock(LockStatus::Granted { token }))) => {
                self.locks.insert(lock, terms);
                Some(Observation::Granted { resource: terms.resource, mode: terms.mode, token })
            }
            (Purpose::Put(value), Ok(_)) => Some(Observation::Stored(value)),
            (Purpose::Put(_), Err(error)) if !matches!(error, Error::TryAgain | Error::Timeout) => {
                return Err(format!("storing a value failed: {error}"));
            }
            (_, Ok(Reply::Notice { notice, .. })) => {
                if let Notice::LockLost { lock } = *notice {
                    self.locks.remove(&lock);
                }
                None
            }
            _ => None,
        })
    }
}

fn span(random: &mut Random) -> Nanos {
    random.below(4) as Nanos * SECOND
}

fn swap(random: &mut Random) -> Swap {
    let condition = match random.below(3) {
        0 => Condition::Absent,
        _ => Condition::Value(key(random.below(2))),
    };
    let data = (!random.one_in(3)).then(|| key(random.below(2)));
    let (name, conditions) = ("checkpoint".into(), vec![condition]);
    Swap { name, id: key(random.below(2)), conditions, data, lifetime: span(random) }
}

fn checkpoint_command(random: &mut Random) -> CheckpointCommand {
    let (name, id) = (Bytes::from("checkpoint"), key(random.below(2)));
    let data = Bytes(vec![7; random.below(16)]);
    match random.below(6) {
        0 | 1 => {
            let create = Some(Attributes { retention: span(random), ..Attributes::STORE });
            CheckpointCommand::Open { handle: CHECKPOINT, name, create }
        }
        2 => CheckpointCommand::Unlink { name },
        3 => {
            let change = SectionChange::Write { offset: random.below(8) as u64, data };
            CheckpointCommand::Section { target: Target::Name(name), id, change }
        }
        _ => CheckpointCommand::Put { name, id, data, lifetime: span(random) },
    }
}

fn event_command(random: &mut Random) -> EventCommand {
    let (handle, name) = (CHANNEL, Bytes::from("channel"));
    match random.below(7) {
        0..=2 => EventCommand::Open { handle, name, create: true },
        3 => EventCommand::Unlink { name },
        _ => {
            let content = Content { retention: span(random), ..Content::default() };
            EventCommand::Publish { handle, content }
        }
    }
}

fn queue_command(random: &mut Random) -> QueueCommand {
    let (handle, name, group) = (QUEUE, key(random.below(2)), Bytes::from("group"));
    let message = Message { data: Bytes(vec![7; random.below(8)]), ..Message::default() };
    match random.below(10) {
        0..=2 => {
            let attributes =
                QueueAttributes { is_persistent: false, sizes: [16; 4], retention: span(random) };
            let create = Some(attributes);
            QueueCommand::Open { handle, name, create, notifies: true, empties: false }
        }
        3 => QueueCommand::CreateGroup { name: group, policy: Policy::LocalRoundRobin },
        4 => QueueCommand::Insert { group, queue: name },
        5 => QueueCommand::Send { to: group, message, reply_capacity: Some(8) },
        6 | 7 => QueueCommand::Send { to: name, message, reply_capacity: None },
        _ => QueueCommand::Get { handle, capacity: 6 },
    }
}
