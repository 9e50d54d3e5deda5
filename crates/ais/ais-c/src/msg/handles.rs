//! The handles and callbacks of the message service.

use std::sync::Arc;

use ais::Error;
use ais::protocol::queues::{GroupChange, GroupInfo, Policy, QueueCommand};
use ais::protocol::{Command, Notice, Topic};

use crate::boundary::{Name, OK, Out, Status, Version, assert_sizes, guard};
use crate::session::{Service, Session, export_life_cycle};
use crate::table::Table;
use crate::tracking::Tracks;

// Values of `SaMsgQueueGroupChangesT`.
const NO_CHANGE: u32 = 1;
const ADDED: u32 = 2;
const REMOVED: u32 = 3;

/// `SaMsgQueueGroupNotificationT`
#[repr(C)]
#[derive(Clone, Copy)]
pub struct Item {
    queue: Name,
    change: u32,
}

/// `SaMsgQueueGroupNotificationBufferT`
#[repr(C)]
pub struct Items {
    pub count: u32,
    pub items: *mut Item,
    pub policy: u32,
}

/// `SaMsgCallbacksT`
#[repr(C)]
#[derive(Clone, Copy, Default)]
pub struct Callbacks {
    pub open: Option<extern "C" fn(u64, u64, Status)>,
    pub track: Option<extern "C" fn(&Name, &Items, u32, Status)>,
    pub delivered: Option<extern "C" fn(u64, Status)>,
    pub received: Option<extern "C" fn(u64)>,
}

assert_sizes!(Item = 264, Items = 24, Callbacks = 32);

/// The members of a group. `added` is marked as new.
pub fn items(group: &GroupInfo, added: Option<&[u8]>) -> Vec<Item> {
    let change = |queue: &[u8]| if added == Some(queue) { ADDED } else { NO_CHANGE };
    group
        .queues
        .iter()
        .map(|queue| Item { queue: Name::new(queue), change: change(queue) })
        .collect()
}

pub struct Msg {
    pub callbacks: Callbacks,
    pub tracks: Tracks,
}

impl From<Callbacks> for Msg {
    fn from(callbacks: Callbacks) -> Msg {
        Msg { callbacks, tracks: Tracks::default() }
    }
}

impl Msg {
    pub fn report(&self, name: &[u8], group: &GroupInfo, mut items: Vec<Item>, status: Status) {
        let (count, policy) = (items.len() as u32, group.policy as u32);
        let buffer = Items { count, items: items.as_mut_ptr(), policy };
        if let Some(callback) = self.callbacks.track {
            callback(&Name::new(name), &buffer, group.queues.len() as u32, status);
        }
    }
}

pub static QUEUES: Table<Arc<Session<Msg>>> = Table::new();

/// The body of a function that applies one command.
pub fn change(handle: u64, command: impl FnOnce() -> Result<QueueCommand, Error>) -> Status {
    guard(|| {
        let command = Command::Queue(command()?);
        Session::<Msg>::get(handle)?.change(command).map(drop)
    })
}

impl Service for Msg {
    const VERSION: Version = Version { release: b'B', major: 3, minor: 1 };

    fn sessions() -> &'static Table<Session<Msg>> {
        static SESSIONS: Table<Session<Msg>> = Table::new();
        &SESSIONS
    }

    fn deliver(session: &Arc<Session<Msg>>, notice: Notice) {
        let msg = &session.service;
        let (name, change) = match (notice, msg.callbacks.received) {
            (Notice::Received { handle }, Some(callback)) if QUEUES.get(handle).is_ok() => {
                return callback(handle);
            }
            (Notice::Group { name, change }, _) => (name, change),
            _ => return,
        };
        let topic = Topic::Group(name.clone());
        let (all, group) = match change {
            GroupChange::Added { queue, group } => (items(&group, Some(&queue)), group),
            GroupChange::Removed { queue, group } => {
                let removed = Item { queue: Name::new(&queue), change: REMOVED };
                ([items(&group, None), vec![removed]].concat(), group)
            }
            GroupChange::Deleted => {
                msg.tracks.forget(&topic);
                let empty = GroupInfo { policy: Policy::RoundRobin, queues: Vec::new() };
                return msg.report(&name, &empty, Vec::new(), Error::NotExist as Status);
            }
        };
        if let Some(items) = msg.tracks.select(&topic, all, |item| item.change != NO_CHANGE) {
            msg.report(&name, &group, items, OK);
        }
    }

    fn forget(session: u64) -> Vec<u64> {
        QUEUES.remove_if(|owner| owner.handle == session)
    }
}

export_life_cycle!(Msg, Callbacks: saMsgInitialize, saMsgSelectionObjectGet, saMsgDispatch, saMsgFinalize);
