//! The functions of `libSaMsg` for queues, and the limits of the service.

use ais::protocol::queues::{QueueAttributes, QueueCommand, QueueQuery, Thresholds};
use ais::protocol::{Command, Query, Reply, Request};
use ais::{Error, limits};
use ais_client::connection::next_number;

use super::handles::{Msg, QUEUES, change};
use crate::boundary::{
    Name, Out, Status, answer, assert_sizes, check_flags, guard, name, required, status,
};
use crate::session::Session;

/// `SA_MSG_QUEUE_PERSISTENT`, a creation flag.
const PERSISTENT: u32 = 1;
// Bits of `SaMsgQueueOpenFlagsT`.
const CREATE: u32 = 1;
const RECEIVE_CALLBACK: u32 = 2;
const EMPTY: u32 = 4;

/// In the order of `SaMsgLimitIdT`.
const LIMITS: [u64; 7] = [
    limits::PRIORITY_AREA,
    limits::PRIORITY_AREA * 4,
    limits::QUEUES as u64,
    limits::QUEUE_GROUPS as u64,
    limits::GROUP_QUEUES as u64,
    limits::MESSAGE_LEN as u64,
    limits::MESSAGE_LEN as u64,
];

/// `SaMsgQueueCreationAttributesT`
#[repr(C)]
struct Creation {
    flags: u32,
    sizes: [u64; 4],
    retention: i64,
}

/// `SaMsgQueueUsageT`
#[repr(C)]
struct Usage {
    size: u64,
    used: u64,
    messages: u32,
}

/// `SaMsgQueueStatusT`
#[repr(C)]
struct Descriptor {
    flags: u32,
    retention: i64,
    closed: i64,
    usage: [Usage; 4],
}

/// `SaMsgQueueThresholdsT`: `capacityReached`, then `capacityAvailable`, each by priority.
type Levels = [[u64; 4]; 2];

assert_sizes!(Creation = 48, Usage = 24, Descriptor = 120, Levels = 64);

/// The session, the new handle, and the command that opens it.
fn open(
    session: u64,
    queue: Option<&Name>,
    creation: Option<&Creation>,
    flags: u32,
) -> Result<(std::sync::Arc<Session<Msg>>, u64, Command), Error> {
    let (handle, name) = (next_number(), name(queue)?);
    check_flags(flags, CREATE | RECEIVE_CALLBACK | EMPTY)?;
    Error::InvalidParam.when(creation.is_some() != (flags & CREATE != 0))?;
    check_flags(creation.map_or(0, |creation| creation.flags), PERSISTENT)?;
    let create = creation.map(|&Creation { flags, sizes, retention }| QueueAttributes {
        is_persistent: flags == PERSISTENT,
        sizes,
        retention,
    });
    let (notifies, empties) = (flags & RECEIVE_CALLBACK != 0, flags & EMPTY != 0);
    let session = Session::<Msg>::get(session)?;
    Error::Init.when(notifies && session.service.callbacks.received.is_none())?;
    Ok((
        session,
        handle,
        Command::Queue(QueueCommand::Open { handle, name, create, notifies, empties }),
    ))
}

#[unsafe(no_mangle)]
extern "C" fn saMsgQueueOpen(
    session: u64,
    name: Option<&Name>,
    creation: Option<&Creation>,
    flags: u32,
    _timeout: i64,
    queue: Out<'_, u64>,
) -> Status {
    guard(|| {
        let (out, (session, handle, command)) =
            (required(queue)?, open(session, name, creation, flags)?);
        // Register the handle first: another thread can dispatch a callback for a queued message
        // before this call returns.
        QUEUES.insert(*out.write(handle), session.clone());
        session.change(command).map(drop).inspect_err(|_| drop(QUEUES.remove(handle)))
    })
}

#[unsafe(no_mangle)]
extern "C" fn saMsgQueueOpenAsync(
    session: u64,
    invocation: u64,
    name: Option<&Name>,
    creation: Option<&Creation>,
    flags: u32,
) -> Status {
    guard(|| {
        let (session, handle, command) = open(session, name, creation, flags)?;
        let callback = session.service.callbacks.open.ok_or(Error::Init)?;
        session.submit(command, move |session, outcome| {
            if outcome.is_ok() {
                QUEUES.insert(handle, session.clone());
            }
            callback(invocation, handle, status(&outcome));
        })
    })
}

#[unsafe(no_mangle)]
extern "C" fn saMsgQueueClose(handle: u64) -> Status {
    guard(|| QUEUES.remove(handle)?.change(Command::Close { handle }).map(drop))
}

#[unsafe(no_mangle)]
extern "C" fn saMsgQueueUnlink(session: u64, queue: Option<&Name>) -> Status {
    change(session, || Ok(QueueCommand::Unlink { name: name(queue)? }))
}

#[unsafe(no_mangle)]
extern "C" fn saMsgQueueStatusGet(
    session: u64,
    queue: Option<&Name>,
    out: Out<'_, Descriptor>,
) -> Status {
    answer(out, || {
        let query = Request::Query(Query::Queue(QueueQuery::Status { name: name(queue)? }));
        let Reply::QueueStatus(found) = Session::<Msg>::get(session)?.call(query)? else {
            return Err(Error::Library);
        };
        let QueueAttributes { is_persistent, sizes, retention } = found.attributes;
        let usage = std::array::from_fn(|at| Usage {
            size: sizes[at],
            used: found.used[at],
            messages: found.messages[at] as u32,
        });
        let closed = found.closed.unwrap_or_default().0;
        Ok(Descriptor { flags: is_persistent.into(), retention, closed, usage })
    })
}

#[unsafe(no_mangle)]
extern "C" fn saMsgQueueRetentionTimeSet(handle: u64, retention: Option<&i64>) -> Status {
    guard(|| {
        let command = QueueCommand::SetRetention { handle, retention: *required(retention)? };
        QUEUES.get(handle)?.change(Command::Queue(command)).map(drop)
    })
}

#[unsafe(no_mangle)]
extern "C" fn saMsgQueueCapacityThresholdsSet(handle: u64, levels: Option<&Levels>) -> Status {
    guard(|| {
        let [reached, available] = *required(levels)?;
        let command =
            QueueCommand::SetThresholds { handle, thresholds: Thresholds { reached, available } };
        QUEUES.get(handle)?.change(Command::Queue(command)).map(drop)
    })
}

#[unsafe(no_mangle)]
extern "C" fn saMsgQueueCapacityThresholdsGet(handle: u64, levels: Out<'_, Levels>) -> Status {
    answer(levels, || {
        match QUEUES
            .get(handle)?
            .call(Request::Query(Query::Queue(QueueQuery::Thresholds { handle })))?
        {
            Reply::Thresholds(Thresholds { reached, available }) => Ok([reached, available]),
            _ => Err(Error::Library),
        }
    })
}

/// The size is 0, because only a message's data counts against the size of its queue.
#[unsafe(no_mangle)]
extern "C" fn saMsgMetadataSizeGet(session: u64, size: Out<'_, u32>) -> Status {
    answer(size, || Session::<Msg>::get(session).map(|_| 0))
}

#[unsafe(no_mangle)]
extern "C" fn saMsgLimitGet(session: u64, limit: u32, value: Out<'_, u64>) -> Status {
    answer(value, || {
        let value = *required(LIMITS.get(limit.wrapping_sub(1) as usize))?;
        Session::<Msg>::get(session).map(|_| value)
    })
}
