//! The functions of `libSaMsg` for queue groups.

use std::ffi::c_void;

use ais::Error;
use ais::protocol::queues::{QueueCommand, QueueQuery};
use ais::protocol::{Query, Reply, Request, Topic};

use super::handles::{Items, Msg, change, items};
use crate::boundary::{Name, OK, Status, enumerated, guard, name, release};
use crate::session::Session;
use crate::tracking::{Buffer, Flags};

#[unsafe(no_mangle)]
extern "C" fn saMsgQueueGroupCreate(handle: u64, group: Option<&Name>, policy: u32) -> Status {
    change(handle, || {
        Ok(QueueCommand::CreateGroup { name: name(group)?, policy: enumerated(policy)? })
    })
}

#[unsafe(no_mangle)]
extern "C" fn saMsgQueueGroupInsert(
    handle: u64,
    group: Option<&Name>,
    queue: Option<&Name>,
) -> Status {
    change(handle, || Ok(QueueCommand::Insert { group: name(group)?, queue: name(queue)? }))
}

#[unsafe(no_mangle)]
extern "C" fn saMsgQueueGroupRemove(
    handle: u64,
    group: Option<&Name>,
    queue: Option<&Name>,
) -> Status {
    change(handle, || Ok(QueueCommand::Remove { group: name(group)?, queue: name(queue)? }))
}

#[unsafe(no_mangle)]
extern "C" fn saMsgQueueGroupDelete(handle: u64, group: Option<&Name>) -> Status {
    change(handle, || Ok(QueueCommand::DeleteGroup { name: name(group)? }))
}

#[unsafe(no_mangle)]
unsafe extern "C" fn saMsgQueueGroupTrack(
    handle: u64,
    group: Option<&Name>,
    flags: u8,
    buffer: Option<&mut Items>,
) -> Status {
    guard(|| {
        let name = name(group)?;
        let split = buffer.map(|Items { count, items, policy }| (policy, Buffer { count, items }));
        let flags = Flags::parse(flags, split.as_ref().map(|(_, buffer)| buffer))?;
        let session = Session::<Msg>::get(handle)?;
        let Msg { callbacks, tracks } = &session.service;
        Error::Init.when(flags.needs_callback(split.is_some()) && callbacks.track.is_none())?;
        let query = Request::Query(Query::Queue(QueueQuery::Group { name: name.clone() }));
        let Reply::Group(group) =
            tracks.start(&session, Topic::Group(name.clone()), query, flags)?
        else {
            return Err(Error::Library);
        };
        match split {
            _ if !flags.wants_current() => Ok(()),
            None => session.defer(move |msg| msg.report(&name, &group, items(&group, None), OK)),
            Some((policy, buffer)) => {
                *policy = group.policy as u32;
                // SAFETY: the contract in `lib.rs` covers these pointers.
                unsafe { buffer.fill(&items(&group, None)) }
            }
        }
    })
}

#[unsafe(no_mangle)]
extern "C" fn saMsgQueueGroupTrackStop(handle: u64, group: Option<&Name>) -> Status {
    guard(|| {
        let (topic, session) = (Topic::Group(name(group)?), Session::<Msg>::get(handle)?);
        session.service.tracks.stop(&session, topic)
    })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn saMsgQueueGroupNotificationFree(handle: u64, items: *mut c_void) -> Status {
    // SAFETY: by the contract in `lib.rs`, the library allocated it and it is freed only once.
    guard(|| Session::<Msg>::get(handle).and_then(|_| unsafe { release(items) }))
}
